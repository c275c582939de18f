/* A simulated service that keeps the contract. Unlike a database it lists nothing, and a call whose
 * answer was lost can still arrive after the participant has restarted. */
#include "tests/sim/database/world.h"

static bool has_intent(const struct world *w, const struct txn *t)
{
    for (const struct record *note = w->note + 16; note < w->note + NOTES; note++) {
        const struct bytes body = blob_bytes(note->body);
        if (body.len > 0 && memmem(body.data, body.len, t->head.txid.b, TXID_BYTES) != NULL)
            return true;
    }
    return false;
}

void service_submitted(struct world *w, const struct work *work)
{
    const struct txn *t = work->txn;
    require(w,
            txid_equal(&work->job->call.txid, &t->head.txid) &&
                bytes_equal(blob_bytes(work->job->call.payload), bytes_of(&t->guard, 1)),
            "a call does not carry its transaction's id and payload");
    require(w, w->now_us >= t->not_before_us || t->by_hand, "a call ignores Retry-After");
    if (work->kind == JOB_RUN)
        require(w, has_intent(w, t), "a service is asked to prepare without a durable intent");
    if (work->kind == JOB_ROLLBACK)
        require(w, t->vote.kind != VOTE_PREPARED || t->outcome.kind == OUTCOME_ABORTED,
                "a service is told to abort a transaction that can commit");
}

void service_work(struct world *w, const struct work *work, struct job *job)
{
    struct txn *t = work->txn;
    if (work->kind == JOB_RUN) {
        job->prepared = true;
        if (t->state == ROLLED_BACK || one_in(w, 10))
            job_fail(job, ASSENT_SERVICE_REFUSED, "refused");
        else if (t->state == ABSENT)
            t->state = PREPARED;
    } else if (work->kind == JOB_COMMIT) {
        require(w, t->state == PREPARED || t->state == COMMITTED,
                "a service is told to commit what it has not reserved");
        t->state = COMMITTED;
        job_finish(job)->fate = FATE_COMMITTED;
    } else {
        require(w, t->state != COMMITTED, "a service is told to abort after a commit");
        t->state = ROLLED_BACK;
        job_finish(job)->fate = FATE_ROLLED_BACK;
    }
}

void service_fails(struct world *w, struct work *work)
{
    work->job->call.retry = (enum job_retry)prng_below(&w->prng, JOB_RETRY_UNTIL_DEADLINE + 1);
    if (!work->done && (w->sick || one_in(w, 3))) { /* The call was never sent. */
        work->done = true;
        work->job->prepared = false;
    } else if (one_in(w, 4)) {
        work->job->call.retry_after_us = prng_below(&w->prng, 3000000);
        work->txn->not_before_us = w->now_us + work->job->call.retry_after_us;
    }
}

void service_judge(struct world *w, const struct txn *t)
{
    const bool agrees =
        t->state != PREPARED && (t->state == COMMITTED) == (t->outcome.kind == OUTCOME_COMMITTED);
    require(w, t->settled || t->pin == 0, "a transaction does not settle");
    require(w, agrees || (t->by_hand && t->diverged),
            "a reservation is neither confirmed nor released as the outcome says");
    require(w, !t->diverged || (t->by_hand && t->unconfirmed),
            "a call is abandoned although it has not failed, or no operator has asked");
    require(w, !has_intent(w, t), "an intent outlives its transaction");
}
