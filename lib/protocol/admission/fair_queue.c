#include "lib/protocol/admission/fair_queue.h"

#include <assert.h>
#include <sys/param.h>

#include "lib/base/mutant.h"

/* Further flows are merged into one. A flow for each request would never learn its pace. */
#define FLOWS_MAX   32u
#define MERGED_FLOW 0u
#define CROWD       4u /* So few requests are not the reason that one of them is slow. */

struct flow {
    TAILQ_ENTRY(flow) link;
    uint64_t key;
    uint32_t taken, running, running_max;
    uint64_t adapted_us; /* When `running_max` was last changed. */
    struct bottleneck bottleneck;
    TAILQ_HEAD(pass_list, pass) queue;
};

static struct flow *flow_of(struct fair_queue *q, uint64_t key)
{
    struct flow *f, *merged = NULL;
    if (MUTANT(LOAD_ONE_FLOW))
        key = MERGED_FLOW;
    if (q->flows == 0)
        TAILQ_INIT(&q->flow);
    TAILQ_FOREACH (f, &q->flow, link) {
        if (f->key == key)
            return f;
        merged = f->key == MERGED_FLOW ? f : merged;
    }
    if (q->flows >= FLOWS_MAX && merged != NULL)
        return merged;
    f = xcalloc(1, sizeof *f);
    f->key = q->flows++ < FLOWS_MAX ? key : MERGED_FLOW;
    TAILQ_INIT(&f->queue);
    f->running_max = UINT32_MAX;
    TAILQ_INSERT_TAIL(&q->flow, f, link);
    return f;
}

/* A5 */
static bool has_room(uint32_t own, uint32_t all, uint32_t most)
{
    if (MUTANT(LOAD_NO_RESERVE))
        own = 0;
    return all < most && own / 3 < most - all;
}

static bool has_place(const struct fair_queue *q, const struct flow *f)
{
    return f->running < f->running_max && has_room(f->taken, q->taken, q->places);
}

/* Returns the flow whose first pass can start, or NULL (A4). */
static struct flow *next_flow(const struct fair_queue *q)
{
    struct flow *f, *best = NULL;
    if (q->waiting == 0 || q->running >= q->running_max)
        return NULL;
    TAILQ_FOREACH (f, &q->flow, link)
        if (!TAILQ_EMPTY(&f->queue) && has_place(q, f) &&
            (best == NULL || f->running < best->running))
            best = f;
    return best;
}

static void take_places(struct fair_queue *q, struct pass *p, uint32_t places)
{
    p->state = PASS_HOLDING;
    p->places = places;
    p->flow->taken += places;
    q->taken += places;
}

static void start(struct fair_queue *q, struct pass *p, uint64_t now_us)
{
    take_places(q, p, 1);
    p->state = PASS_RUNNING;
    p->started_us = now_us;
    p->flow->running++;
    q->running++;
}

static void dequeue(struct fair_queue *q, struct pass *p, enum departure how, uint64_t now_us)
{
    assert(p->state == PASS_WAITING);
    TAILQ_REMOVE(&p->flow->queue, p, link);
    q->waiting--;
    bottleneck_departs(&p->flow->bottleneck, how, p->flow->taken + 1, now_us);
}

static void detach(struct fair_queue *q, struct pass *p)
{
    struct flow *f = p->flow;
    p->state = PASS_NONE;
    p->flow = NULL;
    if (f->taken > 0 || !TAILQ_EMPTY(&f->queue))
        return;
    TAILQ_REMOVE(&q->flow, f, link);
    q->flows--;
    free(f);
}

static bool precedes(const struct pass *a, const struct pass *b)
{
    return a->rank != b->rank ? a->rank < b->rank : a->limit.arrived_us < b->limit.arrived_us;
}

/* A pass that has already waited elsewhere may not be the last in its flow. A3 then judges it. */
enum pass_state fair_queue_enter(struct fair_queue *q, struct pass *p, uint64_t key,
                                 uint64_t now_us)
{
    assert(p->state == PASS_NONE);
    struct flow *f = p->flow = flow_of(q, key);
    p->refusal = (struct overload){0};
    if (f->key == q->narrowed.key && now_us < q->narrowed.until_us)
        f->running_max = q->narrowed.running_max;
    if (q->running < q->running_max && has_place(q, f) && next_flow(q) == NULL) {
        start(q, p, now_us);
        return p->state;
    }
    struct pass *ahead = TAILQ_LAST(&f->queue, pass_list);
    const bool has_memory = has_room(f->bottleneck.waiting, q->waiting, q->waiting_max);
    while (ahead != NULL && precedes(p, ahead))
        ahead = TAILQ_PREV(ahead, pass_list, link);
    if (ahead == NULL)
        TAILQ_INSERT_HEAD(&f->queue, p, link);
    else
        TAILQ_INSERT_AFTER(&f->queue, ahead, p, link);
    p->state = PASS_WAITING;
    q->waiting++;
    const bool is_new = p->limit.arrived_us == now_us || TAILQ_NEXT(p, link) == NULL;
    if ((!bottleneck_arrives(&f->bottleneck, p->limit, now_us) && is_new) || !has_memory)
        fair_queue_refuse(q, p, now_us);
    return p->state;
}

void fair_queue_hold(struct fair_queue *q, struct pass *p, uint64_t key, uint32_t places)
{
    assert(p->state == PASS_NONE && places > 0);
    p->flow = flow_of(q, key);
    take_places(q, p, places);
}

/* A8. A server can have a queue of its own, for a lock or its processors, which only shows as slow
 * work. */
static void adapt(struct fair_queue *q, const struct pass *p, uint64_t now_us)
{
    struct flow *f = p->flow;
    const uint64_t work_us = now_us - p->started_us,
                   time_us = p->limit.deadline_us - p->limit.arrived_us;
    const bool cut = now_us >= p->limit.deadline_us && f->running > CROWD;
    if (MUTANT(LOAD_NEVER_NARROWS))
        return;
    if (f->key == q->narrowed.key && f->running_max == q->narrowed.running_max &&
        8 * work_us > time_us)
        q->narrowed.until_us = now_us + 2 * time_us;
    if (p->started_us < f->adapted_us ||
        (!cut && (f->running < f->running_max || 2 * work_us > time_us)))
        return;
    f->running_max = cut ? (MIN(f->running, f->running_max) + 1) / 2
                         : f->running_max + (8 * work_us < time_us ? f->running_max : 1);
    f->adapted_us = now_us;
    q->narrowed.key = f->key;
    q->narrowed.running_max = f->running_max;
    q->narrowed.until_us = now_us + 2 * time_us;
}

void fair_queue_ran(struct fair_queue *q, struct pass *p, uint64_t now_us)
{
    if (p->state != PASS_RUNNING)
        return;
    bottleneck_served(&p->flow->bottleneck, p->limit, p->started_us, now_us);
    adapt(q, p, now_us);
    p->state = PASS_HOLDING;
    p->flow->running--;
    q->running--;
}

void fair_queue_leave(struct fair_queue *q, struct pass *p, uint64_t now_us)
{
    if (p->state == PASS_NONE)
        return;
    fair_queue_ran(q, p, now_us);
    if (p->state == PASS_WAITING) {
        dequeue(q, p, DEPARTS_WITHDRAWN, now_us);
    } else {
        p->flow->taken -= p->places;
        q->taken -= p->places;
    }
    detach(q, p);
}

/* The last place or turn may have become free a moment ago, so the scarcer of the two is named. */
void fair_queue_refuse(struct fair_queue *q, struct pass *p, uint64_t now_us)
{
    const bool lacks_turn = q->running + 1 >= q->running_max ||
                            p->flow->running + 1 >= p->flow->running_max ||
                            2 * (q->taken + 1) < q->places;
    dequeue(q, p, DEPARTS_REFUSED, now_us);
    p->refusal = bottleneck_refusal(&p->flow->bottleneck,
                                    lacks_turn ? q->without_turn : q->without_place, now_us);
    detach(q, p);
}

void fair_queue_promote(struct fair_queue *q, struct pass *p, uint64_t now_us)
{
    struct flow *f = p->flow;
    if (!bottleneck_keeps(&f->bottleneck, 0, p->limit, now_us)) {
        fair_queue_refuse(q, p, now_us);
        return;
    }
    dequeue(q, p, DEPARTS_STARTED, now_us);
    start(q, p, now_us);
    TAILQ_REMOVE(&q->flow, f, link); /* Flows with equal claims take turns. */
    TAILQ_INSERT_TAIL(&q->flow, f, link);
}

/* A3 */
static struct pass *hopeless_tail(const struct fair_queue *q, uint64_t now_us)
{
    const struct flow *f;
    TAILQ_FOREACH (f, &q->flow, link) {
        struct pass *last = TAILQ_LAST(&f->queue, pass_list);
        if (last != NULL && f->bottleneck.moved_us == now_us &&
            !bottleneck_keeps(&f->bottleneck, f->bottleneck.waiting, last->limit, now_us))
            return last;
    }
    return NULL;
}

struct pass *fair_queue_next(struct fair_queue *q, uint64_t now_us)
{
    if (q->waiting == 0)
        return NULL;
    struct flow *f = next_flow(q);
    struct pass *p = f == NULL ? hopeless_tail(q, now_us) : TAILQ_FIRST(&f->queue);
    if (f != NULL)
        fair_queue_promote(q, p, now_us);
    else if (p != NULL)
        fair_queue_refuse(q, p, now_us);
    return p;
}

uint64_t pass_moved_us(const struct pass *p)
{
    return MAX(p->flow->bottleneck.moved_us, p->limit.arrived_us);
}

bool pass_awaits_holders(const struct fair_queue *q, const struct pass *p)
{
    bool lacks_place = !has_place(q, p->flow);
    if (MUTANT(LOAD_ANY_WAIT_IS_DEADLOCK))
        lacks_place = true;
    return lacks_place && p->flow->running == 0 && q->running < q->running_max;
}
