/* The pure logic of one read, of any level, and of one wait for a change: the nearest replica
 * first, another one when a connection is lost, a replica refuses, is too far behind or stays
 * silent. Reads change nothing, so an answer to any of the questions counts. A replica that refuses
 * because it does not hold the keys may have another map than the client, which then asks for that
 * one (read_effects); read_place_anew() goes on by it.
 *
 *               up, or it was: send READ
 *     WAITING ----------------------------> ASKED ------ answer, definite refusal ------> DONE
 *       ^  |                                 |  ^
 *       |  +-- dialling failed: dial next -+ |  |
 *       |      (all tried: back off)         |  |
 *       +----- lost, refused, silent --------+--+ the next one is connected: send READ */
#ifndef CLIENTS_C_REQUEST_READ_H
#define CLIENTS_C_REQUEST_READ_H

#include "clients/c/request/pursuit.h"

/* Of a watch: where it goes on. A replica that answers moves it on. */
struct read_watch {
    bool on;
    bool feed;        /* every change is told; the cursor is good at any replica */
    bool old;         /* of a feed: told with what was there before */
    uint32_t wait_ms; /* of a feed: how long for a change. Then an answer without any will do */
    hlc_ts since;     /* 0: asks for the present position first, and goes on from there */
    node_id node;     /* whose the cursor is; it is asked first */
    struct watch_cursor cursor;
    /* The next two are for feeds that span placements (clients/c/span/merge.c). */
    uint64_t wait_until_us;          /* when wait_ms ends */
    const struct assent_list *begun; /* the keys that the cursor counts; borrowed */
};

enum read_state : int { READ_WAITING, READ_ASKED, READ_DONE };

struct read_config {
    uint64_t request;
    uint64_t deadline_us;
    uint64_t seed;
    int replicas; /* 0: the keys span several placements (clients/c/span/span.h) */
    node_id replica[REPLICAS_MAX];
    uint32_t not_full;   /* mask of replicas: by the map they cannot answer: asked last */
    bool only_followers; /* it is strong, and all in `where` only follow: waiting does not help */
    bool once;  /* A search for history: each is asked once, and without an answer there is none. */
    bool merge; /* the keys have several masters: how old they are is unknown */
    bool historic;       /* It reads keys as of a given time, which a former replica may serve. */
    bool of_owner;       /* It asks the owner of a database that has standbys. */
    bool repeats_strong; /* It is the second pass of a strong scan. */
    const struct view *placed_by;
    char where[NAME_BYTES_MAX + 1]; /* as in place_read(); "": anywhere */
    struct blob *ops;               /* borrowed until the read is done */
    enum read_level level;
    hlc_ts at;         /* as in READ */
    uint32_t stale_ms; /* as in READ */
    struct read_watch watch;
};

struct read_effects {
    bool map;     /* the client's map may be old: ask a coordinator for the newest */
    node_id dial; /* 0: nobody */
    node_id to;
    struct msg *msg; /* owned by the caller; NULL: nothing to send */
};

struct read {
    enum read_state state;
    struct read_config config;
    struct prng prng;
    int current;      /* index of the replica that is dialled or asked; -1: backing off */
    uint32_t tried;   /* mask of replicas, of this round */
    uint32_t refused; /* of these, the ones that refused for a reason that stays */
    uint32_t pruned;  /* those that have said PRUNED, or BEHIND to a watch */
    uint32_t round;
    uint64_t wake_us;
    uint64_t ask_map_us;   /* When to ask whether the replica that was asked has been replaced. */
    uint64_t map_until_us; /* all say that the keys are elsewhere: so long a new map may come */
    assent_status refusal; /* the last; ASSENT_OK: none yet */
    struct read_watch watch;
    bool heard; /* a watch: the last that was asked has answered that nothing changed */

    /* DONE */
    assent_status status;
    hlc_ts ts;         /* as in READ_RESULT, WATCH_RESULT */
    uint32_t stale_us; /* as in READ_RESULT */
    node_id answered;
    char detail[DETAIL_BYTES_MAX + 1];
    struct blob *results; /* owned, until taken */
};

void read_init(struct read *r, const struct read_config *config);
/* The events are those of a pursuit; DOWN stands for a failed dial, too. */
void read_step(struct read *r, const struct call_event *e, struct read_effects *out);
/* The keys are held by those of `place` (place_read). The next TICK, which is due at once, goes on
 * there, if the one that was asked is not among them. */
void read_place_anew(struct read *r, const struct read_config *place);
/* By the newest map nobody can answer it as a whole: it ends. */
void read_split(struct read *r);
/* Returns the replica whose answer the read awaits, if a coordinator may relay the request to it.
 * Otherwise it returns 0. */
node_id read_awaited(const struct read *r);
/* Returns a new READ for that replica, or NULL if the operation changes the participant's state,
 * so that copies of it must not overtake each other. */
struct msg *read_copy(const struct read *r, const struct call_event *e);
/* When the next TICK is due; UINT64_MAX when done. */
uint64_t read_deadline(const struct read *r);
void read_free(struct read *r);

#endif
