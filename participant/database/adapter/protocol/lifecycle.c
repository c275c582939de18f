#include "participant/database/adapter/protocol/lifecycle.h"

#include "participant/database/adapter/evidence/idempotency.h"
#include "participant/database/adapter/protocol/inquiry.h"
#include "participant/database/adapter/queues/breaker.h"
#include "participant/database/adapter/queues/row_queue.h"
#include "participant/database/adapter/queues/slot_queue.h"
#include "participant/database/adapter/queues/voting.h"
#include "participant/database/adapter/recovery/name_query.h"

void lifecycle_begin(struct adapter *a, struct transaction *t)
{
    effects_init(&t->lifecycle.followers);
    t->began_us = a->now_us;
    transactions_add(a, t);
    name_query_track(a, t);
    if (t->restored || t->job->status == ASSENT_OK)
        idempotency_hold(a, t);
    if (t->restored || t->job->branch)
        slot_queue_hold(a, t);
}

void lifecycle_restore(struct adapter *a, struct transaction *t)
{
    transaction_drop_job(t);
    t->restored = true;
    lifecycle_begin(a, t);
}

bool lifecycle_defers(struct adapter *a, struct transaction *t, struct effect *prepare)
{
    if (MUTANT(SQL_RELEASE_NOT_AWAITED))
        return false;
    EACH_PIECE (piece, t) {
        const struct piece *held = transactions_piece(a, &piece->name);
        /* Two copies of a request must not wait for each other in two databases. */
        if (held != NULL && transaction_releases(held->transaction) &&
            (held->transaction->group || held->transaction->aborted)) {
            TAILQ_INSERT_TAIL(&held->transaction->lifecycle.followers, prepare, link);
            return true;
        }
    }
    return false;
}

void lifecycle_end(struct adapter *a, struct transaction *t)
{
    breaker_forget(a, t);
    row_queue_leave(a, t);
    slot_queue_leave(a, t);
    row_queue_set_undoing(a, t, false);
    row_queue_forget(a, t);
    TAILQ_CONCAT(&a->from_core, &t->lifecycle.followers, link);
    idempotency_release(a, t);
    voting_forget(t);
    name_query_forget(t);
    inquiry_forget(t);
    transactions_remove(a, t);
    transaction_free(t);
}
