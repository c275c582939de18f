/* The queue of the parts that are ready to run (docs/internals/admission.md). A part needs a
 * connection while it runs, and one of the server's slots until it has been finished there.
 *
 * Two databases can fill their slots with transactions that wait for a slot in the other one. To
 * avoid that, all serve their queues in about the same order. To end it, each has one extra slot
 * for its oldest waiting part. The oldest one of all gets that slot everywhere. */
#include <sys/param.h>

#include "lib/protocol/sql/row_key.h"
#include "participant/database/adapter/part.h"

#define RANKS_PER_MS   512u
#define EXTRA_EVERY_US 10000u
#define EXTRA_AFTER_US 100000u /* By then, all older parts have arrived. */

void places_start(struct adapter *l)
{
    l->extra.timer.kind = TIMER_EXTRA_SLOT;
    l->places = (struct fair_queue){
        .places = 2 * SQL_PARTS_MAX, /* Nothing reaches this. */
        .running_max = l->config.connections != 0 ? l->config.connections : SQL_PARTS_MAX,
        .waiting_max = SQL_PARTS_MAX,
        .without_place = l->kind->has_pool ? BOTTLENECK_PREPARED : BOTTLENECK_SERVICE,
        .without_turn = l->kind->has_pool ? BOTTLENECK_CONNECTIONS : BOTTLENECK_SERVICE};
}

/* An eighth of the slots stays free. Other participants of the same server adapt at the same time,
 * so the limit rises by only half of what has become free. */
void places_surveyed(struct adapter *l, const struct job *survey, uint32_t foreign)
{
    const uint32_t slots = job_scan(survey)->room.slots, spare = slots / 8;
    if (MUTANT(LOAD_FOREIGN_SLOTS))
        foreign = 0;
    if (job_scan(survey)->room.statements != 0)
        l->places.running_max = job_scan(survey)->room.statements;
    if (MUTANT(LOAD_ALL_SLOTS))
        return;
    const uint32_t usable = MAX(slots - MIN(slots, spare + foreign + 1), MAX(spare, 1));
    if (slots != 0)
        l->places.places = MIN(usable, (usable + l->places.places + 1) / 2);
}

static uint64_t flow_of(const struct adapter *l, const struct part *p)
{
    const struct job *job = p->job;
    const char *label = l->host.label == NULL ? "" : l->host.label(&p->head.txid);
    uint64_t key = flow_key(0, p->client.text, strlen(p->client.text));
    for (uint32_t i = 0; i < job_run(job)->statements && !p->group; i++)
        key += row_key_shape(l->config.dialect, job_run(job)->statement[i].text);
    key = flow_key(key, p->participants.id, p->participants.n * sizeof(node_id));
    return flow_key(key, label, strlen(label));
}

static uint64_t rank_at(uint64_t ms, const struct part *p)
{
    return ms * RANKS_PER_MS * (NODES_MAX + 1) + p->head.home.node;
}

/* One leader's parts keep the order of their arrival, which is also that of the rows' queues.
 * Within a millisecond, the leaders alternate. */
uint64_t places_rank(struct adapter *l, const struct part *p)
{
    uint64_t *rank = &l->rank[p->head.home.node];
    const uint64_t own = rank_at(MIN(txid_ms(&p->head.txid), l->wall_ms), p);
    const bool clock_went_back = *rank > rank_at(l->wall_ms + 1000, p);
    *rank = clock_went_back ? own : MAX(own, *rank + NODES_MAX + 1);
    if (MUTANT(LOAD_SLOTS_BY_ARRIVAL))
        return 0;
    return *rank;
}

static bool is_older(const struct part *a, const struct part *b)
{
    const uint64_t a_ms = txid_ms(&a->head.txid), b_ms = txid_ms(&b->head.txid);
    return a_ms != b_ms ? a_ms < b_ms : a->pass.rank < b->pass.rank;
}

void places_hold(struct adapter *l, struct part *p)
{
    fair_queue_hold(&l->places, &p->pass, 1, p->pieces);
}

/* A service may have a reservation from an earlier call, and it has an intent. */
static void give_up(struct adapter *l, struct part *p)
{
    timer_clear(&l->timers, &p->timer);
    fair_queue_leave(&l->places, &p->pass, l->now_us);
    part_refuse(l, p);
    finish_unvoted(l, p);
}

static void proceed(struct adapter *l, struct part *p)
{
    if (p->pass.state == PASS_RUNNING) {
        part_submit(l, p);
        return;
    }
    part_overloaded(l, p, p->pass.refusal, 0);
    give_up(l, p);
}

/* The caller may be walking over other parts, so a refusal waits for the timer. */
void places_join(struct adapter *l, struct part *p)
{
    fair_queue_leave(&l->places, &p->pass, l->now_us); /* A call is being repeated. */
    part_move(p, PART_WAITING);
    if (fair_queue_enter(&l->places, &p->pass, flow_of(l, p), l->now_us) == PASS_RUNNING) {
        part_submit(l, p);
        return;
    }
    timer_set(&l->timers, &p->timer,
              p->pass.state == PASS_NONE || p->aborted
                  ? l->now_us
                  : MIN(l->now_us + STANDSTILL_US, p->held->deadline_us));
    if (!l->extra.timer.set)
        timer_set(&l->timers, &l->extra.timer, l->now_us + EXTRA_AFTER_US);
    if (l->host.waits != NULL)
        l->host.waits(&p->head.txid, STAGE_CONNECTION, NULL);
}

bool places_advance(struct adapter *l)
{
    const struct pass *next = fair_queue_next(&l->places, l->now_us);
    if (next != NULL)
        proceed(l, next->owner);
    return next != NULL;
}

void places_lend_extra(struct adapter *l)
{
    const struct part *holder = part_find(l, &l->extra.holder);
    struct part *oldest = NULL;
    if (MUTANT(LOAD_NO_EXTRA_SLOT))
        return;
    if (l->places.waiting == 0)
        return;
    timer_set(&l->timers, &l->extra.timer, l->now_us + EXTRA_EVERY_US);
    if ((holder != NULL && holder->pass.state != PASS_NONE) ||
        l->places.running >= l->places.running_max)
        return;
    for (struct part *p = l->parts; p != NULL; p = p->hh.next)
        if (p->pass.state == PASS_WAITING && (oldest == NULL || is_older(p, oldest)))
            oldest = p;
    if (oldest == NULL || l->now_us - oldest->pass.limit.arrived_us < EXTRA_AFTER_US)
        return;
    l->extra.holder = oldest->head.txid;
    fair_queue_promote(&l->places, &oldest->pass, l->now_us);
    proceed(l, oldest);
}

/* If all slots are held by prepared transactions, and none ends, those may be waiting elsewhere for
 * a lock that this part's transaction holds. A point stops them too, but only briefly. */
static bool may_be_deadlocked(const struct adapter *l, const struct part *p)
{
    return pass_awaits_holders(&l->places, &p->pass) && p->participants.n > 1 && l->holds.n == 0 &&
           l->now_us - MAX(pass_moved_us(&p->pass), l->holds.ended_us) >= STANDSTILL_US;
}

void places_timer(struct adapter *l, struct part *p)
{
    const bool expired = l->now_us >= p->held->deadline_us;
    if (p->pass.state == PASS_NONE) {
        proceed(l, p);
    } else if (p->aborted) {
        job_fail(p->job, ASSENT_CONFLICT, "it was aborted while it waited for a connection");
        give_up(l, p);
    } else if (expired && l->places.running > 0 &&
               pass_moved_us(&p->pass) == p->pass.limit.arrived_us) {
        job_fail(p->job, ASSENT_TIMED_OUT,
                 "all connections to the %s were busy: see 'connections' in the cluster file",
                 l->kind->noun);
        give_up(l, p);
    } else if (expired || may_be_deadlocked(l, p)) {
        fair_queue_refuse(&l->places, &p->pass, l->now_us);
        proceed(l, p);
    } else {
        timer_set(&l->timers, &p->timer, MIN(l->now_us + STANDSTILL_US, p->held->deadline_us));
    }
}
