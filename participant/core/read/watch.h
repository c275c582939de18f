/* Watches: reads that wait for a change. */
#ifndef PARTICIPANT_CORE_READ_WATCH_H
#define PARTICIPANT_CORE_READ_WATCH_H

#include "participant/core/branch.h"
#include "participant/core/read/changes.h"

/* A client's request that waits for a change, or is being answered. */
struct watch {
    enum owner_kind owner; /* first */
    TAILQ_ENTRY(watch) link;
    uint64_t token;
    struct addr from;
    struct client_name client;
    uint64_t request;
    struct claim *claim; /* holds nothing */
    struct blob *asked;  /* the operations of the request */
    uint64_t until_us;   /* the time for an answer, changes or not */
    hlc_ts since;        /* what was committed up to there is not told */
    uint64_t after;      /* nor what was applied up to there */
    uint32_t keys_max;   /* of this answer */
    uint32_t keys;       /* in it */
    enum watch_state { WATCH_PARKED, WATCH_CEILING, WATCH_READING } state;
    bool feed;          /* every change is told */
    bool old;           /* and what was there before */
    uint64_t told;      /* of a feed, as in FEED's cursor */
    hlc_ts first;       /* the first commit that a parked feed was not told of; 0: none is known */
    hlc_ts last;        /* If the keys have moved away, the feed ends here; otherwise 0. */
    struct timer timer; /* while it is parked */

    /* the answer, once it is not parked */
    hlc_ts resolved; /* nobody will commit at or below here any more */
    hlc_ts position;
    uint64_t sequence;
    struct blob *ops; /* NULL: nothing changed */
    bool catches_up;  /* these are what it asks for, of which the tables say what changed */
};

struct watches {
    TAILQ_HEAD(, watch) list;
    uint32_t n;
    struct changes *changes; /* recent commits */
    hlc_ts copied_all;       /* The timestamp of the last copy of a whole prefix since the start. */
    hlc_ts restored;         /* The clock at the start. */
};

void watch_message(struct participant *p, const struct event *e);
/* Its writes can be read now. Before it is settled, as its claim says what they are: then the
 * position may pass it, and watch_wake() comes. */
void watch_applied(struct participant *p, const struct branch *b);
void watch_wake(struct participant *p);
void watch_ceiling_durable(struct participant *p);
void watch_read_done(struct participant *p, const struct event_read_done *d);
void watch_timer(struct participant *p, struct watch *w);
void watch_client_down(struct participant *p, uint64_t conn);
void watch_drop(struct participant *p, struct watch *w);
void watch_map_came(struct participant *p);
/* Notes that a prefix was copied from scratch as of `ts`. Such a copy omits deleted keys. */
void watch_copied_all(struct participant *p, hlc_ts ts);
/* What feeds have in common with other watches: the answers, after which there is no watch any
 * more, and the latest position that needs no waiting. */
void watch_answer(struct participant *p, struct watch *w, struct blob *results);
void watch_refuse(struct participant *p, struct watch *w, assent_status status,
                  struct blob *detail);
void watch_refuse_behind(struct participant *p, struct watch *w);
hlc_ts watch_resolve(struct participant *p, const struct watch *w);

#endif
