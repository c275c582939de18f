/* What the database adapter needs from the core for a consistent point (docs/internals/points.md).
 * Call these functions between two steps of the core. */
#ifndef PARTICIPANT_CORE_POINT_H
#define PARTICIPANT_CORE_POINT_H

#include "participant/core/core.h"

/* Returns a timestamp that is at least that of every commit that the core has heard of. */
hlc_ts point_clock(const struct participant *p);
uint32_t point_incarnation(const struct participant *p);
/* Returns whether the participant has a lease at this time, with a ceiling that covers `ts`. */
bool point_is_leased(const struct participant *p, uint64_t now_us, hlc_ts ts);
/* Returns the monotonic time at which the lease ends. It is 0 if there is none under this map. */
uint64_t point_lease_end_us(const struct participant *p);
/* Appends the txids that wait for a guard, or whose PREPARED record is not durable yet. */
void point_list_preparing(const struct participant *p, struct writer *txids);
/* Returns false if `ts` is too far ahead. Otherwise the core issues only later timestamps, and
 * sends `reply` once that also holds after a restart. It takes over the reference in both cases.
 * It also asks for a lease that covers `ts`, but does not wait for that. */
bool point_advance(struct participant *p, hlc_ts ts, struct addr to, struct msg *reply,
                   struct effects *effects);
/* Returns a new prepare_ts for a transaction whose PREPARED record the caller has held back. */
hlc_ts point_restamp(struct participant *p, const struct txid *txid, struct effects *effects);

#endif
