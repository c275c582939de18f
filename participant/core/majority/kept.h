/* The writes that a standby keeps. It stores them, sends a receipt, learns the outcome, and
 * releases them when the transaction is aborted or copied. They are applied only in a takeover. */
#ifndef PARTICIPANT_CORE_MAJORITY_KEPT_H
#define PARTICIPANT_CORE_MAJORITY_KEPT_H

#include "participant/core/core.h"
#include "participant/core/majority/sets.h"

struct kept;

struct kept_writes {
    struct index by_txid;
    TAILQ_HEAD(, kept) in_doubt;  /* in the order of their arrival */
    TAILQ_HEAD(, kept) committed; /* in no order */
    uint32_t n, storing;
    uint32_t arrived;     /* since the last tick */
    uint32_t may_release; /* copied commits, until the next tick */
    uint64_t bytes, refused;
    struct writer released; /* the txids for the next RELEASED record */
};

void kept_init(struct participant *p);
void kept_free(struct participant *p);
/* Takes KEPT, SECURED and RELEASED records in the order of the log. False: damaged. */
bool kept_restore(struct participant *p, const struct record *record);
/* Call it once the sets of the restored map are attached. */
void kept_start(struct participant *p);

/* Handle KEEP, DECIDE and SECURE. */
void kept_message(struct participant *p, const struct event *e);
void kept_decide(struct participant *p, const struct msg *decide);
void kept_secure(struct participant *p, const struct event *e);
void kept_stored(struct participant *p, const struct txid *txid);
/* The transaction has been in doubt for a while. */
void kept_timer(struct participant *p, struct kept *k);

/* Releases the commits that the set has now copied. A backlog is spread over later ticks. */
void kept_copied(struct participant *p, struct replica_set *s);
/* Releases all writes that no set needs any more. */
void kept_review(struct participant *p);
/* The same, and asks at once for the outcomes that a successor will need. */
void kept_map_came(struct participant *p);
/* Releases part of a backlog, and logs the releases since the last tick in one RELEASED record. */
void kept_tick(struct participant *p);

/* Whether the outcome is unknown of some kept transaction of the set from before this map. */
bool kept_has_doubts(const struct participant *p, const struct replica_set *s, uint32_t before);
/* Whether every kept transaction of the set from before its term has a known outcome, or could
 * only have committed within the position. */
bool kept_is_resolved(const struct participant *p, const struct replica_set *s);
/* Calls back for each kept commit of the set, in no order. The writes are borrowed. */
void kept_each_commit(const struct participant *p, const struct replica_set *s,
                      void (*each)(void *arg, const struct commit_id *id, struct blob *writes),
                      void *arg);
void kept_stats(const struct participant *p, uint64_t now_us, struct majority_stats *out);

#endif
