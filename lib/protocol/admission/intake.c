#include "lib/protocol/admission/intake.h"

#include "lib/base/mutant.h"

#define STARTS_PER_TURN 32u /* They fill one combined group. */

/* The limit on connections bounds the number of passes. */
struct intake intake_new(void)
{
    return (struct intake){.queue = {.places = UINT32_MAX,
                                     .running_max = 1,
                                     .waiting_max = UINT32_MAX,
                                     .without_place = BOTTLENECK_GATEWAY,
                                     .without_turn = BOTTLENECK_GATEWAY}};
}

/* The rest of a request's time belongs to other queues, so it does not count as work here. */
static void count_start(struct intake *in, struct pass *p, uint64_t now_us)
{
    if (p == NULL || p->state != PASS_RUNNING)
        return;
    fair_queue_ran(&in->queue, p, now_us);
    if (!MUTANT(LOAD_SOCKETS_UNSEEN) && ++in->started == STARTS_PER_TURN)
        in->queue.running_max = 0;
}

enum pass_state intake_enter(struct intake *in, struct pass *p, uint64_t flow, uint64_t now_us)
{
    fair_queue_enter(&in->queue, p, flow, now_us);
    count_start(in, p, now_us);
    return p->state;
}

bool intake_is_spent(const struct intake *in)
{
    return in->queue.running_max == 0;
}

void intake_turn(struct intake *in)
{
    in->started = 0;
    in->queue.running_max = 1;
}

struct pass *intake_next(struct intake *in, uint64_t now_us)
{
    struct pass *p = fair_queue_next(&in->queue, now_us);
    count_start(in, p, now_us);
    return p;
}
