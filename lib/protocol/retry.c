#include "lib/protocol/retry.h"

#include <stdatomic.h>
#include <sys/param.h>

#include "lib/base/mutant.h"

#define RETRY_US_MIN  1000u
#define RETRY_US_BASE 4000u
#define RETRY_US_MAX  500000u

/* The budget allows 250 retries a second and four for each commit, and can save up 1,000. */
#define BUDGET_RETRY_US  UINT64_C(4000)
#define BUDGET_COMMIT_US (4 * BUDGET_RETRY_US)
#define BUDGET_SAVED_US  (1000 * BUDGET_RETRY_US)
#define BUDGET_WAIT_US   UINT64_C(1000000) /* No retry waits longer for it. */

void retry_begin(struct retry *r, enum retry_policy policy, uint32_t timeout_ms, uint64_t now_us,
                 uint64_t priority_ms, uint64_t seed)
{
    const uint64_t timeout_us = timeout_ms * UINT64_C(1000);
    *r = (struct retry){
        .policy = policy,
        .began_us = now_us,
        .deadline_us = now_us + timeout_us,
        .spare_us = policy == RETRY_SPARE_END ? timeout_us / 8 : 0,
        .priority_ms = priority_ms,
    };
    prng_seed(&r->prng, seed);
}

uint32_t retry_left_ms(const struct retry *r, uint64_t now_us)
{
    return now_us >= r->deadline_us ? 1 : (uint32_t)((r->deadline_us - now_us + 999) / 1000);
}

void retry_spare(struct retry *r, uint64_t attempt_us)
{
    const uint64_t eighth_us = (r->deadline_us - r->began_us) / 8;
    r->spare_us = attempt_us > eighth_us ? attempt_us : eighth_us;
}

bool retry_again(struct retry *r, uint64_t now_us, uint64_t *wait_us)
{
    uint64_t spread = r->attempt < 7 ? (uint64_t)RETRY_US_BASE << r->attempt : RETRY_US_MAX;
    r->attempt++;
    *wait_us = RETRY_US_MIN + prng_below(&r->prng, spread - RETRY_US_MIN + 1);
    return now_us + *wait_us + r->spare_us < r->deadline_us;
}

bool retry_next(struct retry *r, assent_status status, uint64_t now_us, uint64_t *wait_us)
{
    return assent_retryable(status) && retry_again(r, now_us, wait_us);
}

/* After any other status, the attempt has met a fault, which costs the cluster half as much. */
static bool is_contention(assent_status status)
{
    return status == ASSENT_CONFLICT || status == ASSENT_CHANGED || status == ASSENT_TIMED_OUT ||
           status == ASSENT_OVERLOADED;
}

static bool spend(struct retry *r, uint64_t cost_us, uint64_t now_us, uint64_t *wait_us)
{
    const uint64_t empty_us = now_us + BUDGET_SAVED_US;
    uint64_t seen_us = atomic_load(&r->budget->spent_until_us), owed_us;
    if (MUTANT(LOAD_NO_RETRY_BUDGET))
        return true;
    do {
        owed_us = MAX(seen_us, empty_us) - empty_us;
        if (owed_us > BUDGET_WAIT_US || now_us + owed_us + r->spare_us >= r->deadline_us)
            return false;
    } while (!atomic_compare_exchange_weak(&r->budget->spent_until_us, &seen_us,
                                           MAX(seen_us, now_us) + cost_us));
    *wait_us = MAX(*wait_us, owed_us);
    return true;
}

bool retry_afford(struct retry *r, assent_status status, struct overload overload, uint64_t now_us,
                  uint64_t *wait_us)
{
    if (r->policy == RETRY_UNTIL_DEADLINE)
        return true;
    if (!MUTANT(LOAD_REFUSAL_RETRIED))
        r->overload = overload;
    if (r->overload.at != BOTTLENECK_NONE)
        return false;
    if (r->budget == NULL ||
        spend(r, is_contention(status) ? BUDGET_RETRY_US : BUDGET_RETRY_US / 2, now_us, wait_us))
        return true;
    r->overload =
        (struct overload){BOTTLENECK_RETRIES, BUDGET_WAIT_US / 1000, BUDGET_RETRY_US, true};
    return false;
}

void retry_earn(struct retry *r, uint64_t now_us)
{
    if (r->budget != NULL && atomic_load(&r->budget->spent_until_us) > now_us + BUDGET_COMMIT_US)
        atomic_fetch_sub(&r->budget->spent_until_us, BUDGET_COMMIT_US);
}
