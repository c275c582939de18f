/* Holds back votes while clients take a consistent point (docs/internals/points.md).
 *
 *   H1  While any hold is active, no PREPARED record is written.
 *   H2  A release is confirmed only if its hold has been active without interruption.
 *   H3  After a confirmed release, every new vote has a timestamp above the point's.
 *   H4  A hold ends at its limit. Votes then pass for REST_FACTOR times as long as they waited. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_QUEUES_VOTE_BARRIER_H
#define PARTICIPANT_DATABASE_ADAPTER_QUEUES_VOTE_BARRIER_H

#include "participant/database/adapter/state/transaction.h"

/* When a client can ask again for a hold that is not possible yet. */
#define HOLD_SOON_US 2000u

/* Writes the PREPARED record of a transaction that is ready to vote, now or when the holds end. */
void vote_barrier_pass(struct adapter *a, struct transaction *t);
/* Returns 0 if a hold can begin now. */
uint32_t vote_barrier_wait_us(const struct adapter *a);
/* Begins a hold, and returns its token. */
uint64_t vote_barrier_hold(struct adapter *a, uint32_t limit_ms);
/* Ends an active hold with the timestamp of its point, or with 0 if the point has failed. */
void vote_barrier_release(struct adapter *a, uint64_t token, hlc_ts ts);
/* Ends the holds whose limit is up to this time, so that their points are not valid. */
void vote_barrier_expire(struct adapter *a, uint64_t until_us);
bool vote_barrier_is_up(const struct adapter *a);
bool vote_barrier_has_hold(const struct adapter *a, uint64_t token);
bool vote_barrier_has_released(const struct adapter *a, uint64_t token, hlc_ts ts);
/* Returns when the barrier last delayed a vote, which may be now, or 0. */
uint64_t vote_barrier_delayed_us(const struct adapter *a);
void vote_barrier_status(const struct adapter *a, struct status *status);

#endif
