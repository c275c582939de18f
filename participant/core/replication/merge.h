/* Multi-master replication: the masters of a prefix exchange their commits. */
#ifndef PARTICIPANT_CORE_REPLICATION_MERGE_H
#define PARTICIPANT_CORE_REPLICATION_MERGE_H

#include "participant/core/branch.h"

/* Another master of some of the keys here: what both have committed; or, as a relay, what both have
 * of a third one. */
struct master {
    TAILQ_ENTRY(master) link;
    node_id node;
    node_id of;          /* the third one; 0: it is no relay */
    bool covers;         /* the relay is told all that the third one would tell here */
    bool partial;        /* the third one is gone, and may have had prefixes that the relay lacks */
    struct blob *ranges; /* operations that read what both write */

    /* what it has committed */
    uint64_t request; /* that it has not answered; 0: none */
    uint64_t asked_us;
    uint64_t answered_us;
    bool drained;     /* its last answer had nothing */
    bool answered;    /* since this start, and the clock here is as far as its own was */
    hlc_ts had_all;   /* when it last had nothing new; `settled` stands still while nobody writes */
    hlc_ts settled;   /* nothing that is not here will be from up to then */
    struct blob *ops; /* what has come and is not durable; NULL: nothing */
    uint64_t upto;    /* with that, all up to this number is here */
    hlc_ts settles;   /* and `settled` becomes this */
    hlc_ts ts;        /* its clock */
    bool taking;      /* as this transaction: */
    struct txid txid;
    uint32_t refusals;
    assent_status refusal; /* the last one */
    uint64_t again_us;     /* then it is tried again */
    uint64_t came_ms;

    /* of one that was removed (removed.c) */
    bool left;
    bool refused;  /* its last answer was not admitted */
    hlc_ts closed; /* writes up to then are not admitted */

    /* what it asks for */
    uint64_t question; /* that has no answer yet; 0: none */
    uint64_t taken;    /* it has all up to this number of what was committed here */
    uint64_t told;     /* and was told all up to this one */
    uint64_t quiet_us; /* then it is answered, news or not */
    bool news;         /* there may be more */
    uint64_t token;    /* of the read; 0: none */
    hlc_ts told_settled;
    hlc_ts heard;                       /* it has what all masters have committed up to then */
    uint64_t base_question, base_token; /* for a piece of its base, and the read of that */
};

struct merges {
    TAILQ_HEAD(, master) masters;
    uint64_t merged[NODES_MAX + 1]; /* by master: all up to this number is durable here */
    uint64_t request;               /* the last request number used */
    struct blob *alone; /* reads of what no other one is a master of; NULL: there are any, or
                           nothing */
    bool master_is_new; /* by the map one of them is not full yet, be it this one */
    struct timer timer;
};

void merge_free(struct participant *p);
void merge_map_came(struct participant *p);
void merge_timer(struct participant *p);
void merge_peer_down(struct participant *p, node_id node);
void merge_ask_message(struct participant *p, const struct event *e);
void merge_message(struct participant *p, const struct event *e);
void merge_read_done(struct participant *p, const struct event_read_done *d);
/* Its writes are durable, and it still has its claim. */
void merge_applied(struct participant *p, const struct branch *b);
/* What this participant answers to a PREPARE of its own. */
void merge_voted(struct participant *p, const struct msg *vote);
/* Whether this prefix of the cluster file has several masters. */
bool merge_has_masters(const struct participant *p, int placement);
/* NULL: it is none of those that share a prefix with this one. */
struct master *merge_master(const struct participant *p, node_id node);
bool merge_has_answered(const struct participant *p, node_id node);
/* Whether another master may still have writes of this one that a rollback has removed here. */
bool merge_awaits_own_writes(const struct participant *p);
/* Whether writes of that node are asked for, of itself or of others. */
bool merge_asks_for(const struct participant *p, node_id node);

#endif
