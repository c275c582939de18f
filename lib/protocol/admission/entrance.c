#include "lib/protocol/admission/entrance.h"

#include <sys/param.h>

#include "lib/base/mutant.h"

#define WAIT_MS_MAX     500u /* Rule A2 can cut a longer queue to this at any time. */
#define PACE_US_UNKNOWN 1000u
#define PACE_US_MAX     100000u /* A stall must not leave the queue without requests. */
#define DOUBLING_US     500000u
#define BURST_US        125000u  /* The requests of this time can be sent at once. */
#define CALM_US         1000000u /* A closure ends after this time without a refusal. */

static struct closure *find(struct entrance *e, uint64_t key, uint64_t deadline_us, uint64_t now_us)
{
    struct closure *c = &e->closure[key % ENTRANCE_CLOSURES];
    return c->key == key && now_us < c->ends_us && MAX(deadline_us, now_us) - now_us <= c->left_us
               ? c
               : NULL;
}

uint32_t entrance_closes_ms(struct overload overload)
{
    return MIN(overload.wait_ms, WAIT_MS_MAX) / 4;
}

void entrance_hears(struct entrance *e, uint64_t key, node_id culprit, struct overload overload,
                    struct time_limit limit, uint64_t now_us)
{
    const struct closure *known = find(e, key, limit.deadline_us, now_us);
    if (MUTANT(LOAD_ENTRANCE_OPEN))
        return;
    /* The refusals of requests that were under way do not extend a closure. */
    if (overload.at == BOTTLENECK_NONE || (known != NULL && now_us < known->opens_us))
        return;
    /* A late refusal may be due to a stall. It covers new requests with its timeout only if the
     * overload is sustained, or if they are covered already. */
    const uint64_t covered_us = known != NULL ? known->left_us : 0;
    const bool covers_new =
        overload.sustained || limit.arrived_us + covered_us >= limit.deadline_us;
    uint64_t since_us = covers_new ? limit.arrived_us : now_us;
    if (MUTANT(LOAD_LATE_REFUSAL_IGNORED))
        since_us = now_us;
    /* The nodes keep about a third of a timeout as margins. */
    const uint64_t left_us = MAX(overload.wait_ms * UINT64_C(1500),
                                 (MAX(limit.deadline_us, since_us) - since_us) / 8 * 9);
    e->until_us = now_us + CALM_US;
    e->closure[key % ENTRANCE_CLOSURES] =
        (struct closure){.key = key,
                         .opens_us = now_us + entrance_closes_ms(overload) * UINT64_C(1000),
                         .ends_us = e->until_us,
                         .due_us = known != NULL ? known->due_us : 0,
                         .excess_us = known != NULL ? known->excess_us : 0,
                         .left_us = overload.sustained ? MAX(2 * left_us, covered_us) : left_us,
                         .culprit = culprit,
                         .overload = overload};
}

static bool lets_pass(struct closure *c, uint64_t now_us)
{
    const uint64_t pace_us =
        c->overload.pace_us != 0 ? MIN(c->overload.pace_us, PACE_US_MAX) : PACE_US_UNKNOWN;
    if (MUTANT(LOAD_ENTRANCE_STAYS_CLOSED))
        return false;
    if (now_us < c->opens_us || c->due_us > now_us + MAX(BURST_US, 2 * pace_us))
        return false;
    if (!MUTANT(LOAD_ENTRANCE_OPENS_WIDE))
        c->due_us = MAX(c->due_us, now_us) +
                    (pace_us * 3 / 4 >> MIN((now_us - c->opens_us) / DOUBLING_US, 32));
    return true;
}

const struct closure *entrance_closure(struct entrance *e, uint64_t key, uint64_t deadline_us,
                                       uint64_t now_us)
{
    struct closure *c = find(e, key, deadline_us, now_us);
    if (c == NULL || lets_pass(c, now_us))
        return NULL;
    /* The packages repeat the requests of a burst, which helps only if those can be served soon. */
    c->excess_us += c->overload.pace_us;
    c->overload.sustained |= c->excess_us > c->left_us;
    e->until_us = c->ends_us = now_us + CALM_US;
    return c;
}
