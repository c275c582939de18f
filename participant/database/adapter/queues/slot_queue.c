#include "participant/database/adapter/queues/slot_queue.h"

#include "lib/protocol/sql/row_key.h"
#include "participant/database/adapter/queues/execution.h"
#include "participant/database/adapter/queues/vote_barrier.h"
#include "participant/database/adapter/queues/voting.h"

#define RANKS_PER_MS   512u
#define EXTRA_EVERY_US 10000u
#define EXTRA_AFTER_US 100000u /* By then, all older transactions have arrived. */

struct slot_queue {
    struct fair_queue queue;
    uint64_t rank[NODES_MAX + 1]; /* The latest one of each leader. */
    struct txid extra_holder;
    struct timer extra_timer;
};

static void init(struct adapter *a)
{
    a->slot_queue->extra_timer.kind = TIMER_EXTRA_SLOT;
    a->slot_queue->queue = (struct fair_queue){
        .places = 2 * SQL_PARTS_MAX, /* Nothing reaches this. */
        .running_max = a->config.connections != 0 ? a->config.connections : SQL_PARTS_MAX,
        .waiting_max = SQL_PARTS_MAX,
        .without_place = a->traits->has_pool ? BOTTLENECK_PREPARED : BOTTLENECK_SERVICE,
        .without_turn = a->traits->has_pool ? BOTTLENECK_CONNECTIONS : BOTTLENECK_SERVICE};
}

/* An eighth of the slots stays free. Other participants of the same server adapt at the same time,
 * so the limit rises by only half of what has become free. */
void slot_queue_resize(struct adapter *a, const struct server_room *room, uint32_t foreign)
{
    const uint32_t slots = room->slots, spare = slots / 8;
    if (MUTANT(LOAD_FOREIGN_SLOTS))
        foreign = 0;
    if (room->statements != 0)
        a->slot_queue->queue.running_max = room->statements;
    if (MUTANT(LOAD_ALL_SLOTS))
        return;
    const uint32_t usable = MAX(slots - MIN(slots, spare + foreign + 1), MAX(spare, 1));
    if (slots != 0)
        a->slot_queue->queue.places = MIN(usable, (usable + a->slot_queue->queue.places + 1) / 2);
}

static uint64_t flow_of(const struct adapter *a, const struct transaction *t)
{
    const struct job *job = t->job;
    const char *label = a->host.label == NULL ? "" : a->host.label(&t->head.txid);
    uint64_t key = flow_key(0, t->client.text, strlen(t->client.text));
    for (uint32_t i = 0; i < job_run(job)->statements && !t->group; i++)
        key += row_key_shape(a->config.dialect, job_run(job)->statement[i].text);
    key = flow_key(key, t->participants.id, t->participants.n * sizeof(node_id));
    return flow_key(key, label, strlen(label));
}

static uint64_t rank_at(uint64_t ms, const struct transaction *t)
{
    return ms * RANKS_PER_MS * (NODES_MAX + 1) + t->head.home.node;
}

/* One leader's transactions keep the order of their arrival, which is also that of the rows'
 * queues. Within a millisecond, the leaders alternate. */
void slot_queue_arrives(struct adapter *a, struct transaction *t)
{
    uint64_t *rank = &a->slot_queue->rank[t->head.home.node];
    const uint64_t own = rank_at(MIN(txid_ms(&t->head.txid), a->wall_ms), t);
    const bool clock_went_back = *rank > rank_at(a->wall_ms + 1000, t);
    *rank = clock_went_back ? own : MAX(own, *rank + NODES_MAX + 1);
    t->slot_queue = (struct pass){.owner = t, .rank = *rank, .limit = t->limit};
    if (MUTANT(LOAD_SLOTS_BY_ARRIVAL))
        t->slot_queue.rank = 0;
}

static bool is_older(const struct transaction *a, const struct transaction *b)
{
    const uint64_t a_ms = txid_ms(&a->head.txid), b_ms = txid_ms(&b->head.txid);
    return a_ms != b_ms ? a_ms < b_ms : a->slot_queue.rank < b->slot_queue.rank;
}

void slot_queue_hold(struct adapter *a, struct transaction *t)
{
    fair_queue_hold(&a->slot_queue->queue, &t->slot_queue, 1, t->pieces);
}

bool slot_queue_admits(struct adapter *a, struct transaction *t)
{
    return transactions_count(a) < SQL_PARTS_MAX ||
           voting_overloaded(a, t, (struct overload){.at = a->slot_queue->queue.without_turn}, 0);
}

void slot_queue_ran(struct adapter *a, struct transaction *t)
{
    fair_queue_ran(&a->slot_queue->queue, &t->slot_queue, a->now_us);
}

void slot_queue_leave(struct adapter *a, struct transaction *t)
{
    fair_queue_leave(&a->slot_queue->queue, &t->slot_queue, a->now_us);
}

uint64_t slot_queue_started_us(const struct transaction *t)
{
    return t->slot_queue.started_us;
}

static struct transaction *end_wait(struct adapter *a, struct transaction *t)
{
    if (t->slot_queue.state == PASS_RUNNING) {
        execution_begin(a, t);
        return t;
    }
    voting_overloaded(a, t, t->slot_queue.refusal, 0); /* An earlier failure takes precedence. */
    timer_clear(&a->timers, &t->timer);
    slot_queue_leave(a, t);
    return t;
}

/* The caller may be walking over other transactions, so a refusal waits for the timer. */
void slot_queue_join(struct adapter *a, struct transaction *t)
{
    slot_queue_leave(a, t); /* A call is being repeated. */
    transaction_move(t, TXN_WAITING);
    if (fair_queue_enter(&a->slot_queue->queue, &t->slot_queue, flow_of(a, t), a->now_us) ==
        PASS_RUNNING) {
        execution_begin(a, t);
        return;
    }
    timer_set(&a->timers, &t->timer,
              t->slot_queue.state == PASS_NONE || t->aborted
                  ? a->now_us
                  : MIN(a->now_us + STANDSTILL_US, t->record->deadline_us));
    if (!a->slot_queue->extra_timer.set)
        timer_set(&a->timers, &a->slot_queue->extra_timer, a->now_us + EXTRA_AFTER_US);
    context_waits(a, &t->head.txid, STAGE_CONNECTION, NULL);
}

struct transaction *slot_queue_advance(struct adapter *a)
{
    const struct pass *next = fair_queue_next(&a->slot_queue->queue, a->now_us);
    return next == NULL ? NULL : end_wait(a, next->owner);
}

struct transaction *slot_queue_lend_extra(struct adapter *a)
{
    const struct transaction *holder = transactions_find(a, &a->slot_queue->extra_holder);
    struct transaction *oldest = NULL;
    if (MUTANT(LOAD_NO_EXTRA_SLOT))
        return NULL;
    if (a->slot_queue->queue.waiting == 0)
        return NULL;
    timer_set(&a->timers, &a->slot_queue->extra_timer, a->now_us + EXTRA_EVERY_US);
    if ((holder != NULL && holder->slot_queue.state != PASS_NONE) ||
        a->slot_queue->queue.running >= a->slot_queue->queue.running_max)
        return NULL;
    EACH_TRANSACTION (t, a)
        if (t->slot_queue.state == PASS_WAITING && (oldest == NULL || is_older(t, oldest)))
            oldest = t;
    if (oldest == NULL || a->now_us - oldest->limit.arrived_us < EXTRA_AFTER_US)
        return NULL;
    a->slot_queue->extra_holder = oldest->head.txid;
    fair_queue_promote(&a->slot_queue->queue, &oldest->slot_queue, a->now_us);
    return end_wait(a, oldest);
}

/* If all slots are held by prepared transactions, and none ends, those may be waiting elsewhere for
 * a lock that this transaction holds. A point stops them too, but only briefly. */
static bool may_be_deadlocked(const struct adapter *a, const struct transaction *t)
{
    return pass_awaits_holders(&a->slot_queue->queue, &t->slot_queue) && t->participants.n > 1 &&
           !vote_barrier_is_up(a) &&
           a->now_us - MAX(pass_moved_us(&t->slot_queue), vote_barrier_delayed_us(a)) >=
               STANDSTILL_US;
}

struct transaction *slot_queue_timer(struct adapter *a, struct transaction *t)
{
    const bool expired = a->now_us >= t->record->deadline_us;
    if (t->slot_queue.state == PASS_NONE)
        return end_wait(a, t);
    if (t->aborted) {
        job_fail(t->job, ASSENT_CONFLICT, "it was aborted while it waited for a connection");
    } else if (expired && a->slot_queue->queue.running > 0 &&
               pass_moved_us(&t->slot_queue) == t->limit.arrived_us) {
        job_fail(t->job, ASSENT_TIMED_OUT,
                 "all connections to the %s were busy: see 'connections' in the cluster file",
                 a->traits->noun);
    } else if (expired || may_be_deadlocked(a, t)) {
        fair_queue_refuse(&a->slot_queue->queue, &t->slot_queue, a->now_us);
    } else {
        timer_set(&a->timers, &t->timer, MIN(a->now_us + STANDSTILL_US, t->record->deadline_us));
        return NULL;
    }
    return end_wait(a, t);
}

void slot_queue_status(const struct adapter *a, struct status *status)
{
    writer_format(status->text, "database_slots %u\ndatabase_slots_taken %u\n",
                  a->slot_queue->queue.places, a->slot_queue->queue.taken);
}

const struct module slot_queue_module = {.size = sizeof(struct slot_queue), .init = init};
