/* Summarizes the failed attempts of one commit. The attempt that commits is often quick, so the
 * explanation of a slow commit needs those before it. The caller supplies monotonic times. */
#ifndef LIB_PROTOCOL_ACTIVITY_ATTEMPTS_H
#define LIB_PROTOCOL_ACTIVITY_ATTEMPTS_H

#include "lib/protocol/activity/context.h"

/* Consecutive attempts that failed with the same status. */
struct attempt_series {
    struct failed_attempt longest;
    uint64_t longest_us, total_us;
};

/* It begins as zeros. */
struct attempt_history {
    uint32_t n;
    uint64_t first_us, last_us; /* When the first and the latest attempt began. */
    uint64_t terms;
    struct failed_attempt last; /* The caller sets it when an attempt ends. */
    struct attempt_series current, costliest;
};

/* Counts a new attempt, and describes the earlier ones in *context. `terms` is a number that
 * changes with the primaries of the transaction's majority prefixes, or 0 if it has none. */
void attempt_history_add(struct attempt_history *h, uint64_t now_us, uint64_t terms,
                         struct txn_context *context);

#endif
