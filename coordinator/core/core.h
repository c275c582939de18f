/* The coordinator's core: leader, acceptor and recovering coordinator of every transaction
 * (docs/internals/commit-protocol.md). A pure state machine: events in, effects out; no clock,
 * socket, thread, disk or random source inside. The daemon and the simulator drive the same
 * code. */
#ifndef COORDINATOR_CORE_CORE_H
#define COORDINATOR_CORE_CORE_H

#include "lib/protocol/admission/refusals.h"
#include "lib/protocol/effects.h"
#include "lib/protocol/map.h"
#include "lib/protocol/ops.h"

struct coordinator;
struct observed;

/* What the core must ask about cluster files: it does not know what is in them. */
struct coordinator_files {
    void *arg;
    /* The map that begins the change from `now` to the cluster file `text`: its prefixes only.
     * NULL: refused, with status and the reason. */
    struct map *(*plan)(void *arg, const struct map *now, struct bytes text, assent_status *status,
                        char *why, size_t why_size);
    /* From now on map->text counts; tells the core what that changes (coordinator_members). False:
     * this build cannot read it. */
    bool (*describe)(void *arg, struct coordinator *c, const struct map *map, char *why,
                     size_t why_size);
    /* Of a node of the file in force; NULL: it has none such. */
    const char *(*name)(void *arg, node_id node);
    /* now->history, and in it what `next` changes (lib/protocol/map_history.h). `restore` has the
     * lines of a restore that the map records, or is empty. */
    struct blob *(*history)(void *arg, const struct map *now, const struct map *next,
                            struct bytes restore);
    /* Whether this prefix of the file in force has several masters. NULL: none has. */
    bool (*merges)(void *arg, int placement);
    /* Whether the file in force has both nodes, in one datacenter. NULL: no two nodes share one. */
    bool (*are_neighbors)(void *arg, node_id a, node_id b);
    /* Whether the active file has a target. If the function is NULL, the next one is too. */
    bool (*has_target)(void *arg, const struct map *now);
    /* Lends the next file to activate for that target, or returns NULL. *empty is the index of a
     * prefix to start empty instead, or -1. */
    struct blob *(*next_step)(void *arg, const struct map *now, const struct observed *observed,
                              int *empty);
};

/* Answers a MAP_ORDER or FAILOVER for which the client lacks the right, and changes no state. The
 * answer is DENIED with `why`, except in two cases. A coordinator whose file may be outdated
 * sends the client to another one. An order of the active file succeeds, because it may repeat the
 * order with which the client gave up its right. */
void coordinator_deny_order(struct coordinator *c, const struct event *e, const char *why,
                            struct effects *effects);

/* Returns why this coordinator cannot propose the planner's next file, or "". */
const char *coordinator_step_refusal(const struct coordinator *c);

struct coordinator_config {
    node_id self;
    uint32_t incarnation; /* of this start; already durable */
    uint32_t epoch;
    uint64_t set_hash;
    int coordinators;                      /* 2F+1 */
    node_id coordinator[COORDINATORS_MAX]; /* ascending, self among them */
    int participants;
    const node_id *participant; /* every participant of the cluster; copied */
    struct node_set databases;  /* The votes of these participants have manifests. */
    struct node_set services;
    /* These are ops_decode() and ops_free(). If they are NULL, keys have no queues. */
    assent_status (*decode)(struct blob *encoded, struct ops *out, char *why, size_t why_size);
    void (*free_ops)(struct ops *ops);
    uint32_t places; /* A simulator can set the size of the node's queue. Otherwise it is 0. */
    uint32_t retention_ms;
    uint32_t txid_skew_ms;
    uint32_t clock_ahead_ms;
    uint32_t lease_ms;
    uint32_t slow_replica_ms; /* as in struct cluster */
    /* It came to a cluster that worked, and takes part when it has the map that says so. */
    bool joins;
    const struct map *map;                 /* the first one; copied. NULL: one without prefixes */
    const struct coordinator_files *files; /* borrowed. NULL: the cluster file never changes */
    uint64_t seed;                         /* for back-off, and for what no client may foresee */
};

struct coordinator_stats {
    uint32_t in_memory, leading, recovering, undecided, unsettled;
    /* The unsettled transactions whose participants this coordinator does not know. It has nobody
     * to tell, so if the decider is lost, they remain until the retention time has passed. */
    uint32_t unaddressed;
    uint32_t forgetting; /* finished, and the others not told yet */
    uint64_t committed, aborted, recoveries, answered;
    uint64_t detours, votes_asked; /* DETOUR and VOTE_ASK messages sent */
    hlc_ts watermark;
    uint32_t map;           /* its number */
    uint32_t replicas_away; /* that are not full */
};

struct coordinator *coordinator_new(const struct coordinator_config *config);
void coordinator_free(struct coordinator *c);

/* Who takes part from now on, and the times of the cluster file. Transactions do not wait for one
 * that is gone to settle. */
struct coordinator_members {
    bool self; /* false: it is none of the coordinators, or does not know yet that it is */
    int coordinators;
    const node_id *coordinator; /* ascending; copied */
    int participants;
    const node_id *participant; /* copied */
    struct node_set databases, services;
    uint32_t txid_skew_ms, clock_ahead_ms, retention_ms, lease_ms, slow_replica_ms;
};
void coordinator_members(struct coordinator *c, const struct coordinator_members *m);

/* After a restart, before coordinator_start: every record that is not settled, in log order, and
 * the WATERMARK. False: the body is damaged. */
bool coordinator_restore(struct coordinator *c, const struct record *record);
/* Txids with a time below this may have outcomes on the disk that are not in memory. */
void coordinator_restored_until(struct coordinator *c, uint64_t newest_txid_ms);
/* Begins: with one coordinator, decisions that were durable are sent again. */
void coordinator_start(struct coordinator *c, uint64_t now_us, uint64_t wall_ms,
                       struct effects *effects);

/* Lends the counts of the COMMITs that its queues have refused. */
const struct refusals *coordinator_refusals(const struct coordinator *c);

/* From now on refuses new transactions (STOPPING) and goes on deciding. */
void coordinator_stop(struct coordinator *c);

void coordinator_step(struct coordinator *c, const struct event *event, struct effects *effects);
/* When it wants EVENT_TICK, in microseconds; TIMERS_NEVER if not at all. */
uint64_t coordinator_deadline(const struct coordinator *c);
void coordinator_stats(const struct coordinator *c, struct coordinator_stats *out);
/* The map in force. */
const struct map *coordinator_map(const struct coordinator *c);
/* The rollback of this coordinator, or the one that another node reports. It is never NULL. */
const struct rollback *coordinator_rollback(const struct coordinator *c, node_id node);
/* For how long nothing was heard of a participant; 0: it is there, or nobody asks for leases. */
uint64_t coordinator_silent_us(const struct coordinator *c, node_id participant, uint64_t now_us);
/* Whether the participant is heard, and reports that its disk is full. */
bool coordinator_hears_no_room(const struct coordinator *c, node_id participant);
/* Whether the participant has reported a hung disk since it was last heard. */
bool coordinator_hears_hung_disk(const struct coordinator *c, node_id participant);
/* Returns whether the participant is stopping, and another one is fit to have its database. */
bool coordinator_hears_handover(const struct coordinator *c, node_id participant, uint64_t now_us);
/* The participants that have never asked for a lease, where all must before the map can change. */
struct node_set coordinator_unleased(const struct coordinator *c);

enum trouble_kind {
    TROUBLE_NONE,
    TROUBLE_UNHEARD,      /* nothing arrives from the node, or nothing that answers */
    TROUBLE_UNANSWERED,   /* the participant receives nothing from this coordinator */
    TROUBLE_STALLED_DISK, /* its log completes no writes */
    TROUBLE_SLOW_DISK,
    TROUBLE_SLOW_LINK,
    TROUBLE_INTERRUPTED, /* it pauses repeatedly, or its link flaps */
    TROUBLE_NO_ACCEPTOR, /* its votes take a detour, because the disk of its coordinator hangs */
};

struct node_trouble {
    enum trouble_kind kind;
    uint32_t delay_ms; /* the latest delay of a slow node, or how long a failure has lasted */
};

/* Why this coordinator cannot use a node, which may be itself. */
struct node_trouble coordinator_trouble(const struct coordinator *c, node_id node, uint64_t now_us);

/* Calls back for every transaction in memory, for status and invariant checks. */
struct coordinator_view {
    struct tx_head head;
    const char *state;
    struct outcome outcome;
    struct ballot promised;
    const struct participants *participants;
    const struct accepted *accepted; /* one per participant, NULL: none */
};
void coordinator_each(const struct coordinator *c,
                      void (*each)(void *arg, const struct coordinator_view *view), void *arg);

#endif
