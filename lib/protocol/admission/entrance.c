#include "lib/protocol/admission/entrance.h"

#include <sys/param.h>

#include "lib/base/mutant.h"

#define WAIT_MS_MAX 500u /* Rule A2 can cut a longer queue to this at any time. */

void entrance_hears(struct entrance *e, uint64_t key, node_id culprit, struct overload overload,
                    uint64_t deadline_us, uint64_t now_us)
{
    uint64_t until_us = now_us + MIN(overload.wait_ms, WAIT_MS_MAX) * UINT64_C(1000) / 4;
    if (MUTANT(LOAD_ENTRANCE_OPEN))
        return;
    if (MUTANT(LOAD_ENTRANCE_STAYS_CLOSED))
        until_us = UINT64_MAX;
    /* The refusals of requests that were under way do not extend a closure. */
    if (overload.at == BOTTLENECK_NONE || entrance_closure(e, key, deadline_us, now_us) != NULL)
        return;
    /* The nodes keep about a third of a timeout as margins. */
    const uint64_t left_us = overload.sustained ? UINT64_MAX
                                                : MAX(overload.wait_ms * UINT64_C(1500),
                                                      (MAX(deadline_us, now_us) - now_us) / 8 * 9);
    e->closure[key % ENTRANCE_CLOSURES] =
        (struct closure){key, until_us, left_us, culprit, overload};
    e->until_us = MAX(e->until_us, until_us);
}

const struct closure *entrance_closure(const struct entrance *e, uint64_t key, uint64_t deadline_us,
                                       uint64_t now_us)
{
    const struct closure *c = &e->closure[key % ENTRANCE_CLOSURES];
    return c->key == key && now_us < c->until_us && MAX(deadline_us, now_us) - now_us <= c->left_us
               ? c
               : NULL;
}
