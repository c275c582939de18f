#include "lib/protocol/admission/socket_queue.h"

#include <assert.h>
#include <sys/param.h>

#include "lib/base/mutant.h"

#define SUSTAINED_REQUESTS 256u
#define LIGHT_PACE_US      30000u /* A flow with fewer late requests is never refused. */
#define SUSTAINED_US       1000000u
#define CALM_US            3000000u /* It outlasts the time for which a package sends nothing. */

struct overload socket_queue_judge(struct socket_queue *q, uint64_t flow, struct time_limit limit,
                                   uint64_t now_us)
{
    assert(limit.arrived_us <= MIN(now_us, limit.deadline_us));
    struct late_flow *f = &q->flow[flow % SOCKET_FLOWS];
    const uint64_t wait_us = now_us - limit.arrived_us;
    if (MUTANT(LOAD_SOCKETS_UNSEEN))
        return (struct overload){0};
    if (wait_us < SOCKET_LATE_US)
        return (struct overload){0};
    if (f->requests == 0 || now_us - f->last_us > CALM_US)
        *f = (struct late_flow){.first_us = now_us};
    f->last_us = now_us;
    f->longest_us = MAX(f->longest_us, wait_us);
    const uint64_t span_us = now_us - f->first_us;
    const bool is_heavy = ++f->requests >= SUSTAINED_REQUESTS + span_us / LIGHT_PACE_US;
    /* All requests of a burst have arrived before the first one is read late. */
    const bool lasts = span_us >= SUSTAINED_US && limit.arrived_us > f->first_us;
    if (!is_heavy || !lasts || f->longest_us < (limit.deadline_us - limit.arrived_us) / 5)
        return (struct overload){0};
    return (struct overload){.at = BOTTLENECK_GATEWAY,
                             .wait_ms = (uint32_t)MIN(wait_us / 1000, UINT32_MAX),
                             .sustained = true};
}
