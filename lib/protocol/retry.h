/* The retry state machine of a commit. It decides whether another attempt follows a failed one, how
 * long to pause first, and how much time each attempt has. It is pure: the blocking loop in
 * clients/c/run.c drives it, and so do the tools that commit on an event loop.
 *
 *     retry_begin -> attempt, for retry_left_ms -> retry_next -> pause -> attempt -> ...
 *
 * All times ending in _us are read from one monotonic clock. */
#ifndef LIB_PROTOCOL_RETRY_H
#define LIB_PROTOCOL_RETRY_H

#include <assent/status.h>

#include "lib/base/prng.h"
#include "lib/protocol/activity/attempts.h"
#include "lib/protocol/causes/cause.h"

enum retry_policy {
    /* No attempt begins in the last eighth of the time. Such an attempt could time out, which turns
     * a certain failure into an unknown outcome. */
    RETRY_SPARE_END,
    /* Attempts begin until the deadline, even under overload. This is for the CLI, which limits
     * its own concurrency. */
    RETRY_UNTIL_DEADLINE,
};

/* Paces the retries of all commits of a handle. It begins as zeros, and any thread may use it. */
struct retry_budget {
    _Atomic uint64_t spent_until_us;
};

struct retry {
    struct retry_budget *budget; /* The caller may set it after retry_begin(). It is borrowed. */
    enum retry_policy policy;
    struct overload overload; /* It is set if retry_afford() has returned false. */
    struct prng prng;
    struct attempt_history history;
    uint32_t attempt;
    uint64_t began_us;
    uint64_t deadline_us;
    uint64_t spare_us;    /* No attempt begins this close to the deadline. */
    uint64_t priority_ms; /* Every attempt has the age of the first, so that it wins in the end. */
};

/* `priority_ms` is the cluster's time, and `seed` is random. */
void retry_begin(struct retry *r, enum retry_policy policy, uint32_t timeout_ms, uint64_t now_us,
                 uint64_t priority_ms, uint64_t seed);
/* Returns the timeout for a call that starts now. It is at least 1, because 0 means the default. */
uint32_t retry_left_ms(const struct retry *r, uint64_t now_us);
/* Returns whether another attempt follows one that ended with `status`, after a pause of *wait_us.
 * None follows a status that may hide a commit, and none begins after the deadline. */
bool retry_next(struct retry *r, assent_status status, uint64_t now_us, uint64_t *wait_us);
/* Leaves time at the end for an attempt whose statements run in a database, whatever the policy. If
 * the last attempt has timed out, give its duration, because the next may take as long; else 0. */
void retry_spare(struct retry *r, uint64_t attempt_us);
/* Does the same as retry_next() when the caller already knows that another attempt is safe. */
bool retry_again(struct retry *r, uint64_t now_us, uint64_t *wait_us);
/* Applies rule A7 to a retry that one of the functions above has allowed: the refusal of a queue is
 * not retried, and any other retry waits for the budget, which can raise *wait_us. Returns
 * false if the retry must not be made. */
bool retry_afford(struct retry *r, assent_status status, struct overload overload, uint64_t now_us,
                  uint64_t *wait_us);
/* Reports a commit, which pays for some retries. */
void retry_earn(struct retry *r, uint64_t now_us);

#endif
