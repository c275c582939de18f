/* Decides which waiting transactions are sent together, and what follows when a group aborts
 * (docs/internals/combining.md). It is a pure state machine.
 *
 *   G1  the members that are queued or in flight share no key
 *   G2  a member is sent again only after its group has definitely not committed
 *   G3  a member that has been answered is never sent again
 *   G4  a member is told of an abort only by an attempt in which it was alone */
#ifndef CLIENTS_C_GROUP_COMBINER_H
#define CLIENTS_C_GROUP_COMBINER_H

#include <bsd/sys/queue.h>

#include "lib/base/bytes.h"
#include "lib/base/timers.h"
#include "lib/protocol/combining.h"

#define uthash_malloc(size) xmalloc(size)
#include <uthash.h>

#define MEMBER_OPS_MAX 16u
/* A member with less time than this could not afford an aborted group. */
#define MEMBER_LEFT_US_MIN 1900000u

struct member {
    /* The caller sets these. */
    uint64_t deadline_us;
    uint32_t most; /* The size of the largest group that it may join. */
    bool has_branch;
    uint32_t keys;
    struct member_key {
        uint64_t hash; /* It differs from the member's other hashes. */
        UT_hash_handle hh;
    } key[MEMBER_OPS_MAX];

    TAILQ_ENTRY(member) link;
    uint32_t aborts; /* So many of its groups have aborted. */
};

struct group {
    uint32_t n;
    struct member *member[GROUP_MEMBERS_MAX]; /* One that has been answered is NULL. */
    enum alone_reason reason;                 /* It applies if n is 1. */
    uint64_t decide_by_us; /* After an abort at this time, every member can still be sent alone. */
    uint64_t deadline_us;  /* The latest one of the members. */
    void *attempt;         /* It belongs to the host. */

    struct lane *lane;
    uint64_t sent_us;
    bool awaited; /* The queue waits for it. */
    struct timer timer;
};

/* Neither function may call combiner_tick() or combiner_ended(). */
struct combiner_host {
    void *arg;
    /* Begins an attempt, whose end the host reports with combiner_ended(). */
    void (*send)(void *arg, struct group *g);
    /* Gives a member what is known of the attempt so far. The combiner is then done with it. */
    void (*answer)(void *arg, struct group *g, uint32_t index);
};

struct combiner {
    struct combiner_host host;
    struct lane *lanes;
    uint32_t busy_lanes;    /* Their number when the idle ones were last dropped. */
    TAILQ_HEAD(, lane) due; /* These may be able to send. */
    struct member_key *keys;
    struct timers timers;
    struct combining_counts counts;
};

void combiner_init(struct combiner *c, const struct combiner_host *host);
/* All members must have been answered, and all groups must have ended. */
void combiner_free(struct combiner *c);
/* Queues a member behind those with the same `route`. Returns false if it shares a key. */
bool combiner_add(struct combiner *c, struct member *m, struct bytes route);
/* Frees the group. `culprit` is the member that an abort seems to name, or NULL. */
void combiner_ended(struct combiner *c, struct group *g, assent_status status,
                    const struct member *culprit, uint64_t now_us);
void combiner_tick(struct combiner *c, uint64_t now_us);
/* Returns when the next tick is due: 0 for at once, or TIMERS_NEVER. */
uint64_t combiner_deadline(const struct combiner *c);

#endif
