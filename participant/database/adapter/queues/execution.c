#include "participant/database/adapter/queues/execution.h"

#include "lib/base/invariant.h"
#include "participant/database/adapter/queues/intent.h"

/* Aborted statements get this long to end, because cancelling them costs their connection. */
#define GRACE_US 1500000u

static bool waits_for_connection(const struct adapter *a, const struct transaction *t)
{
    return a->traits->has_pool && !t->job->branch && t->job->connection == 0;
}

/* Sets the timer. Returns false if the time is up. */
static bool has_time(struct adapter *a, struct transaction *t)
{
    uint64_t until_us =
        waits_for_connection(a, t) ? t->execution.begin_by_us : t->record->deadline_us;
    if (t->job->connection == 0)
        t->execution.unbegun_us = a->now_us;
    if (t->group)
        until_us = MIN(until_us, MIN(t->execution.unbegun_us + GROUP_TIMEOUT_US,
                                     a->now_us + GROUP_TIMEOUT_US / 4));
    if (until_us > a->now_us)
        timer_set(&a->timers, &t->timer, until_us);
    return until_us > a->now_us;
}

/* The server can be slow to accept the connection. Statements that began just before their deadline
 * would only be cut off, and lose it again. */
void execution_begin(struct adapter *a, struct transaction *t)
{
    INVARIANT(D7, t->payload == NULL || intent_is_durable(t));
    t->execution.begin_by_us =
        a->now_us + (MAX(t->record->deadline_us, a->now_us) - a->now_us) / 4 * 3;
    transaction_move(t, TXN_RUNNING);
    if (!has_time(a, t))
        timer_set(&a->timers, &t->timer, a->now_us);
    a->host.submit(t->job);
}

void execution_timer(struct adapter *a, struct transaction *t)
{
    if (t->job->branch || (t->aborted && !t->group) || !has_time(a, t))
        transaction_cancel_jobs(a, t);
}

void execution_abort(struct adapter *a, struct transaction *t)
{
    if (waits_for_connection(a, t) && transactions_count(a) > a->config.connections) {
        t->execution.begin_by_us = 0; /* It delays other transactions. */
        timer_set(&a->timers, &t->timer, a->now_us);
    } else if (t->timer.set && t->timer.at_us > a->now_us + GRACE_US) {
        timer_set(&a->timers, &t->timer, a->now_us + GRACE_US);
    }
}
