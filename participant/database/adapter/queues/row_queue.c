#include "participant/database/adapter/queues/row_queue.h"

#include "lib/protocol/sql/row_key.h"
#include "participant/database/adapter/queues/slot_queue.h"
#include "participant/database/adapter/queues/vote_barrier.h"
#include "participant/database/adapter/queues/voting.h"

#define BRIEFLY_US   10000u    /* This is added to twice the time that a decision takes. */
#define BUSY_US      60000000u /* A loose key counts for this long after a conflict or a wait. */
#define BUSY_ROWS    256
#define HELD_SAMPLES 64u
#define FRONT        16u /* Any more would only fill the pool while they wait for the lock. */
#define WAITING_MAX  (SQL_PARTS_MAX / 4 * 3) /* The other places are for other rows. */

struct turn {
    TAILQ_ENTRY(turn) link;
    struct row *row;
    struct transaction *transaction;
    uint32_t statement; /* It counts from 1. */
};

struct row {
    UT_hash_handle hh;
    uint64_t key;
    node_id home;                 /* The leader of all transactions that it has had, or 0. */
    uint64_t moved_us;            /* When the first in its queue last left. */
    struct bottleneck bottleneck; /* It counts all but the first. */
    TAILQ_HEAD(turn_queue, turn) queue;
};

/* Only a transaction with statements has this. */
struct row_queue_entry {
    struct turn *turn;
    uint32_t turns;
    uint32_t turns_behind;   /* The number of its turns that are not first in their queues. */
    struct turn *hopeless;   /* The queue of this turn refuses it at its timer, or it is NULL. */
    struct writer unordered; /* The loose keys of its statements that have no exact one. */
    bool repeats;            /* It waits for an aborted group that has one of those statements. */
    bool undoing;            /* It is such a group. */
    LIST_ENTRY(row_queue_entry) link;
};

struct row_queue {
    struct row *rows;
    LIST_HEAD(, row_queue_entry) undoing;
    struct {
        uint64_t key, until_us;
    } busy[BUSY_ROWS];   /* Loose row keys that have recently had a conflict. */
    uint64_t held_us[2]; /* The shortest wait for a decision, in this window and the last. */
    uint32_t samples;
};

static bool is_busy(const struct adapter *a, uint64_t key)
{
    const size_t at = (key >> 8) % BUSY_ROWS;
    return a->row_queue->busy[at].key == key && a->row_queue->busy[at].until_us > a->now_us;
}

static void set_busy(struct adapter *a, uint64_t key)
{
    const size_t at = (key >> 8) % BUSY_ROWS;
    a->row_queue->busy[at].key = key;
    a->row_queue->busy[at].until_us = a->now_us + BUSY_US;
}

void row_queue_learn(struct adapter *a, const struct job *job)
{
    if (job_run(job)->done < job_run(job)->statements)
        set_busy(a,
                 row_key_of(a->config.dialect, &job_run(job)->statement[job_run(job)->done]).loose);
}

static void queue_for(struct adapter *a, struct transaction *t, uint64_t key, uint32_t statement)
{
    struct row *row;
    if (key == 0)
        return;
    HASH_FIND(hh, a->row_queue->rows, &key, sizeof key, row);
    if (row == NULL) {
        row = xcalloc(1, sizeof *row);
        row->key = key;
        row->home = t->head.home.node;
        TAILQ_INIT(&row->queue);
        HASH_ADD(hh, a->row_queue->rows, key, sizeof key, row);
    } else if (TAILQ_LAST(&row->queue, turn_queue)->transaction == t) {
        return;
    } else {
        t->row_queue->turns_behind++;
        row->home = row->home == t->head.home.node ? row->home : 0;
        if (!bottleneck_arrives(&row->bottleneck, t->limit, a->now_us) ||
            row->bottleneck.waiting > WAITING_MAX)
            t->row_queue->hopeless = &t->row_queue->turn[t->row_queue->turns];
        if (is_busy(a, key))
            set_busy(a, key);
    }
    struct turn *turn = &t->row_queue->turn[t->row_queue->turns++];
    *turn = (struct turn){.row = row, .transaction = t, .statement = statement};
    TAILQ_INSERT_TAIL(&row->queue, turn, link);
}

static bool is_first(const struct transaction *t)
{
    return t->row_queue->turns_behind == 0 && !t->row_queue->repeats &&
           t->row_queue->hopeless == NULL;
}

/* Returns whether `t` may be in a deadlock with `ahead`, and is the one that has to end it. */
static bool yields_to(const struct transaction *t, const struct transaction *ahead)
{
    return t->head.home.node != ahead->head.home.node && t->participants.n > 1 &&
           ahead->participants.n > 1 && txid_compare(&t->head.txid, &ahead->head.txid) < 0;
}

static bool yields(const struct transaction *t)
{
    for (const struct turn *turn = t->row_queue->turn;
         turn < t->row_queue->turn + t->row_queue->turns; turn++)
        for (const struct turn *ahead = TAILQ_FIRST(&turn->row->queue);
             turn->row->home == 0 && ahead != turn; ahead = TAILQ_NEXT(ahead, link))
            if (yields_to(t, ahead->transaction))
                return true;
    return false;
}

/* Returns when the transaction's patience ends if none of its queues moves. */
static uint64_t patience_ends_us(const struct adapter *a, const struct transaction *t, bool briefly)
{
    const uint64_t *held_us = a->row_queue->held_us;
    const uint64_t decision_us = held_us[1] == 0 ? held_us[0] : MIN(held_us[0], held_us[1]);
    /* A queue that stands still because of a hold is no sign of a deadlock. */
    uint64_t since_us = MAX(t->began_us, vote_barrier_delayed_us(a));
    for (const struct turn *turn = t->row_queue->turn;
         turn < t->row_queue->turn + t->row_queue->turns; turn++)
        since_us = MAX(since_us, turn->row->moved_us);
    if (!briefly || decision_us == 0)
        return since_us + (t->group ? GROUP_TIMEOUT_US : STANDSTILL_US);
    return since_us + MIN(BRIEFLY_US + 2 * decision_us, STANDSTILL_US);
}

static void report_wait(const struct adapter *a, const struct transaction *t)
{
    for (uint32_t i = 0; i < t->row_queue->turns; i++) {
        const struct transaction *first =
            TAILQ_FIRST(&t->row_queue->turn[i].row->queue)->transaction;
        if (first != t) {
            context_waits(a, &t->head.txid, STAGE_ROW_LOCK, &first->head.txid);
            return;
        }
    }
}

static bool is_in_front(const struct transaction *t)
{
    if (MUTANT(LOAD_ROW_FLOODS_SERVER))
        return true;
    for (uint32_t turn = 0; turn < t->row_queue->turns; turn++) {
        const struct turn *ahead = &t->row_queue->turn[turn];
        for (uint32_t i = 0; i < FRONT && ahead != NULL; i++)
            ahead = TAILQ_PREV(ahead, turn_queue, link);
        if (ahead != NULL)
            return false;
    }
    return true;
}

static bool refuse_hopeless(struct adapter *a, struct transaction *t)
{
    const struct turn *turn = t->row_queue->hopeless;
    return voting_overloaded(a, t,
                             bottleneck_refusal(&turn->row->bottleneck, BOTTLENECK_ROW, a->now_us),
                             turn->statement);
}

bool row_queue_timer(struct adapter *a, struct transaction *t)
{
    for (uint32_t i = 0; i < t->row_queue->turns && a->now_us >= t->record->deadline_us; i++)
        if (t->row_queue->turn[i].row->moved_us >
            t->began_us) /* It is too slow, but not blocked. */
            t->row_queue->hopeless = &t->row_queue->turn[i];
    if (t->row_queue->hopeless != NULL)
        return refuse_hopeless(a, t);
    report_wait(a, t);
    const bool briefly = yields(t);
    const uint64_t until_us = patience_ends_us(a, t, briefly);
    if (a->now_us >= t->record->deadline_us || (t->group && !briefly && a->now_us >= until_us))
        return job_fail(t->job, ASSENT_TIMED_OUT,
                        "earlier transactions were still writing the same row");
    if (a->now_us < until_us)
        timer_set(&a->timers, &t->timer, MIN(until_us, t->record->deadline_us));
    else if (briefly)
        return job_fail(t->job, ASSENT_CONFLICT,
                        "a transaction from another coordinator is writing the same row");
    else if (is_in_front(t))
        slot_queue_join(a, t);
    else
        timer_set(&a->timers, &t->timer, MIN(a->now_us + STANDSTILL_US, t->record->deadline_us));
    return true;
}

/* In InnoDB, inserts that wait for rows which are then rolled back inherit gap locks, and deadlock
 * with each other. The members of an aborted group therefore wait here instead. */
static bool repeats_undone(const struct adapter *a, const struct transaction *t)
{
    const struct row_queue_entry *group;
    LIST_FOREACH (group, &a->row_queue->undoing, link)
        for (size_t at = 0; at < t->row_queue->unordered.len; at += sizeof(uint64_t))
            if (memmem(group->unordered.data, group->unordered.len,
                       t->row_queue->unordered.data + at, sizeof(uint64_t)) != NULL)
                return true;
    return false;
}

void row_queue_set_undoing(struct adapter *a, struct transaction *t, bool undoing)
{
    if (t->row_queue == NULL || t->row_queue->undoing == undoing ||
        t->row_queue->unordered.len == 0)
        return;
    t->row_queue->undoing = undoing;
    if (undoing) {
        LIST_INSERT_HEAD(&a->row_queue->undoing, t->row_queue, link);
        return;
    }
    LIST_REMOVE(t->row_queue, link);
    EACH_TRANSACTION (next, a) {
        if (next == t || next->state != TXN_QUEUED || !next->row_queue->repeats)
            continue;
        next->row_queue->repeats = repeats_undone(a, next);
        if (is_first(next))
            slot_queue_join(a, next);
    }
}

bool row_queue_join(struct adapter *a, struct transaction *t)
{
    const struct job *job = t->job;
    t->row_queue = xcalloc(1, sizeof *t->row_queue);
    t->row_queue->turn = xcalloc(2 * (size_t)job_run(job)->statements, sizeof *t->row_queue->turn);
    for (uint32_t i = 0; i < job_run(job)->statements; i++) {
        const struct row_key key = row_key_of(a->config.dialect, &job_run(job)->statement[i]);
        queue_for(a, t, key.exact, i + 1);
        if (key.exact == 0 && a->config.dialect == SQL_MARIADB)
            writer_u64(&t->row_queue->unordered, key.loose);
        if (is_busy(a, key.loose))
            queue_for(a, t, key.loose, i + 1);
    }
    if (t->row_queue->hopeless != NULL)
        return refuse_hopeless(a, t);
    t->row_queue->repeats = repeats_undone(a, t);
    bool runs = is_first(t);
    if (MUTANT(SQL_OVERTAKES_IN_ROW))
        runs = true;
    if (runs) {
        slot_queue_join(a, t);
        return true;
    }
    transaction_move(t, TXN_QUEUED);
    report_wait(a, t);
    timer_set(&a->timers, &t->timer, MIN(patience_ends_us(a, t, true), t->record->deadline_us));
    return true;
}

static void note_held(struct row_queue *turns, uint64_t held_us)
{
    if (turns->samples++ % HELD_SAMPLES == 0) {
        turns->held_us[1] = turns->held_us[0];
        turns->held_us[0] = UINT64_MAX;
    }
    turns->held_us[0] = MIN(turns->held_us[0], MAX(held_us, 1));
}

/* Returns false if the queue refuses the transaction. That is left to its timer, as it changes
 * other rows. */
static bool keeps(struct adapter *a, struct turn *turn, uint32_t position)
{
    struct transaction *t = turn->transaction;
    if (t->state != TXN_QUEUED ||
        bottleneck_keeps(&turn->row->bottleneck, position, t->limit, a->now_us))
        return true;
    t->row_queue->hopeless = turn;
    timer_set(&a->timers, &t->timer, a->now_us);
    return false;
}

/* `t` has left a row that still has a queue. */
static void review(struct adapter *a, struct row *row, const struct transaction *t, bool was_first)
{
    struct bottleneck *b = &row->bottleneck;
    const bool served = was_first && slot_queue_started_us(t) != 0;
    if (served) /* The deadline is that of the vote, so the wait for the decision does not count. */
        bottleneck_served(b, t->limit, slot_queue_started_us(t),
                          t->prepared_us != 0 ? t->prepared_us : a->now_us);
    bottleneck_departs(b,
                       served ? DEPARTS_STARTED
                       : t->row_queue->hopeless != NULL && t->row_queue->hopeless->row == row
                           ? DEPARTS_REFUSED
                           : DEPARTS_WITHDRAWN,
                       1, a->now_us);
    if (!was_first || !keeps(a, TAILQ_FIRST(&row->queue), 0))
        return;
    struct turn *last = TAILQ_LAST(&row->queue, turn_queue);
    for (uint32_t position = b->waiting; position > 0 && !keeps(a, last, position); position--)
        last = TAILQ_PREV(last, turn_queue, link);
}

static void leave(struct adapter *a, struct transaction *t, bool runs_next)
{
    for (struct turn *turn = t->row_queue->turn; turn != NULL && t->row_queue->turns > 0;
         turn++, t->row_queue->turns--) {
        struct row *row = turn->row;
        const bool was_first = TAILQ_FIRST(&row->queue) == turn;
        if (was_first)
            row->moved_us = a->now_us;
        TAILQ_REMOVE(&row->queue, turn, link);
        const struct turn *next = TAILQ_FIRST(&row->queue);
        if (was_first && next != NULL)
            next->transaction->row_queue->turns_behind--;
        if (next != NULL && runs_next)
            review(a, row, t, was_first);
        if (next == NULL && a->row_queue->rows != NULL) {
            HASH_DELETE(hh, a->row_queue->rows, row);
            free(row);
        } else if (next != NULL && runs_next && next->transaction->state == TXN_QUEUED &&
                   is_first(next->transaction)) {
            slot_queue_join(a, next->transaction);
        }
    }
    free(t->row_queue->turn);
    t->row_queue->turn = NULL;
}

void row_queue_leave(struct adapter *a, struct transaction *t)
{
    if (t->row_queue == NULL)
        return;
    if (t->row_queue->turn != NULL && t->outcome.kind == OUTCOME_COMMITTED && t->participants.n > 1)
        note_held(a->row_queue, a->now_us - t->prepared_us);
    leave(a, t, true);
}

void row_queue_forget(struct adapter *a, struct transaction *t)
{
    if (t->row_queue == NULL)
        return;
    leave(a, t, false);
    writer_free(&t->row_queue->unordered);
    free(t->row_queue);
    t->row_queue = NULL;
}

const struct module row_queue_module = {.size = sizeof(struct row_queue)};
