#include "participant/database/adapter/protocol/first_phase.h"

#include "lib/base/invariant.h"
#include "participant/database/adapter/evidence/idempotency.h"
#include "participant/database/adapter/evidence/lost_commits.h"
#include "participant/database/adapter/evidence/restore_point.h"
#include "participant/database/adapter/protocol/branch_lookup.h"
#include "participant/database/adapter/protocol/inquiry.h"
#include "participant/database/adapter/protocol/lifecycle.h"
#include "participant/database/adapter/protocol/second_phase.h"
#include "participant/database/adapter/queues/breaker.h"
#include "participant/database/adapter/queues/commit_order.h"
#include "participant/database/adapter/queues/execution.h"
#include "participant/database/adapter/queues/intent.h"
#include "participant/database/adapter/queues/row_queue.h"
#include "participant/database/adapter/queues/slot_queue.h"
#include "participant/database/adapter/queues/vote_barrier.h"
#include "participant/database/adapter/queues/voting.h"
#include "participant/database/adapter/recovery/adoption.h"
#include "participant/database/adapter/recovery/drain.h"
#include "participant/database/adapter/recovery/orphans.h"
#include "participant/database/adapter/recovery/standby_health.h"
#include "participant/database/adapter/recovery/successor.h"
#include "participant/database/adapter/state/ownership.h"

#define EARLY_ABORTS 64u

/* The latest aborts of unknown transactions. The core may still be about to prepare them. */
struct first_phase {
    struct txid early_abort[EARLY_ABORTS];
    uint32_t early_aborts;
};

bool first_phase_restore(struct adapter *a, const struct record *prepared)
{
    struct prepared_record r;
    if (!prepared_record_decode(blob_bytes(prepared->body), &r))
        return false;
    struct transaction *intended = transactions_find(a, &r.head.txid);
    if (MUTANT(SERVICE_INTENT_BEATS_VOTE) && intended != NULL)
        return true;
    struct transaction *t = transaction_new(a, &r, prepared->ts);
    a->ops->read(a, t);
    if (intended != NULL) {
        intent_transfer(intended, t);
        lifecycle_end(a, intended);
    }
    const bool good = voting_restore(t, r.results);
    lifecycle_restore(a, t);
    return good;
}

/* ---- the vote ---- */

/* One lost connection, or a failure that a standby does not share, is worth another attempt. */
static bool is_unavailable(const struct adapter *a)
{
    const bool works =
        !breaker_is_open(a) && (!a->traits->has_pool || restore_point_server_is_usable(a));
    return context_is_draining(a) || (!works && !standby_health_has_fit_standby(a));
}

static void vote_abort(struct adapter *a, struct transaction *t)
{
    if (t->job->status == ASSENT_UNREACHABLE && is_unavailable(a))
        t->job->cause.kind = ABORT_FINAL;
    t->is_final |= t->job->cause.kind == ABORT_FINAL;
    transaction_note_abort(t, t->job->status);
    voting_refuse(a, t);
}

/* This is for a transaction that cannot have reached the server. */
static void refuse(struct adapter *a, struct transaction *t)
{
    vote_abort(a, t);
    lifecycle_end(a, t);
}

static void refuse_and_roll_back(struct adapter *a, struct transaction *t)
{
    vote_abort(a, t);
    second_phase_unvoted(a, t);
}

void first_phase_vote(struct adapter *a, struct transaction *t)
{
    if (a->ops->votes != NULL)
        a->ops->votes(a, t);
    breaker_votes(a, t);
    if (t->group && t->aborted) /* Its ids are no longer held. */
        job_fail(t->job, ASSENT_CONFLICT, "its group has aborted");
    if (t->aborted && vote_barrier_is_up(a))
        job_fail(t->job, ASSENT_CONFLICT, "it was aborted while it waited for a point");
    if (t->job->status != ASSENT_OK) {
        refuse_and_roll_back(a, t);
        return;
    }
    EACH_CLAIM (claim, t) {
        const struct claim *holder = idempotency_holder(a, &claim->id);
        INVARIANT(D8, holder != NULL && holder->transaction == t);
    }
    commit_order_ask_early(a, t);
    vote_barrier_pass(a, t);
}

static void check_ids_and_vote(struct adapter *a, struct transaction *t)
{
    if (!idempotency_check(a, t))
        first_phase_vote(a, t);
}

/* ---- admission ---- */

static bool fail_overdue(struct job *job, const char *name)
{
    job_fail(job, ASSENT_SQL_FAILED, "%s has waited for longer than its timeout", name);
    job->cause.kind = ABORT_NO_BRANCH;
    return false;
}

static bool protocol_admits(struct transaction *t)
{
    return (txid_route(&t->head.txid) == 0 && t->record->record.kind == RECORD_PREPARED) ||
           job_fail(t->job, ASSENT_MALFORMED,
                    "a database participant supports only two-phase commit");
}

static bool group_admits(const struct adapter *a, struct transaction *t)
{
    for (uint32_t i = 0; i < EARLY_ABORTS && t->group; i++)
        if (txid_equal(&a->first_phase->early_abort[i], &t->head.txid))
            return job_fail(t->job, ASSENT_CONFLICT, "its group has aborted");
    return true;
}

/* A name that is too late during a drain gets the drain's refusal. */
static bool names_admit(struct adapter *a, struct transaction *t)
{
    EACH_PIECE (piece, t) {
        const char *name = piece->name.text;
        if (transactions_piece_with_id(a, &piece->id) != NULL)
            return job_fail(t->job, t->repeats ? ASSENT_CONFLICT : ASSENT_SQL_FAILED,
                            "another transaction is deciding %s", name);
        if (!orphans_yield(a, &piece->name))
            return drain_admits(a, t) && fail_overdue(t->job, name);
    }
    return true;
}

/* Each check returns false after it has failed the job, and the first failure is the answer.
 * Returns whether the transaction begins. It owns its names after the first group of checks, so a
 * branch that a later one refuses still begins, in order to be looked up and rolled back. */
static bool begins(struct adapter *a, struct transaction *t)
{
    if (!(protocol_admits(t) && ownership_admits(a, t) && restore_point_admits(a, t) &&
          successor_admits(a, t) && lost_commits_admit(a, t) && adoption_admits(a, t) &&
          slot_queue_admits(a, t) && group_admits(a, t) && a->ops->admits(a, t) &&
          names_admit(a, t)))
        return false;
    const bool has_its_ids = idempotency_admits(a, t);
    const bool is_admitted = drain_admits(a, t) && has_its_ids; /* A drain sees each arrival. */
    return (is_admitted || t->job->branch) && breaker_admits(a, t);
}

static void assert_admissible(const struct adapter *a, struct transaction *t)
{
    INVARIANT(O1, ownership_is_owner(a));
    successor_assert_ready(a);
    INVARIANT(O4, adoption_of(a, t) <= ADOPTION_READY);
    EACH_PIECE (piece, t) {
        INVARIANT(D5, !orphans_include(a, &piece->name));
        INVARIANT(D9, transactions_piece_with_id(a, &piece->id) == NULL);
    }
}

void first_phase_prepare(struct adapter *a, struct effect *prepare)
{
    struct prepared_record r;
    if (successor_defers(a, prepare) || breaker_defers(a, prepare))
        return;
    prepared_record_decode(blob_bytes(prepare->record.body), &r); /* The core has just made it. */
    struct transaction *t = transaction_new(a, &r, prepare->record.ts);
    a->ops->read(a, t);
    if (lifecycle_defers(a, t, prepare) || successor_defers_adoption(a, t, prepare)) {
        transaction_free(t);
        return;
    }
    t->record = prepare;
    t->limit = (struct time_limit){a->now_us, MAX(a->now_us, prepare->deadline_us),
                                   !a->traits->has_pool && t->participants.n > 1};
    slot_queue_arrives(a, t);
    if (!begins(a, t)) {
        vote_abort(a, t);
        transaction_free(t);
        return;
    }
    assert_admissible(a, t);
    lifecycle_begin(a, t);
    inquiry_recall(a, t);
    const enum progress progress = a->ops->begin(a, t);
    if (progress == PROGRESS_RAN)
        check_ids_and_vote(a, t);
    else if (progress == PROGRESS_REFUSED)
        refuse(a, t);
}

/* ---- the ends of waits ---- */

void first_phase_intent_stored(struct adapter *a, uint32_t id, assent_status status)
{
    struct transaction *t = intent_stored(a, id, status);
    if (t != NULL && t->job->status != ASSENT_OK) {
        refuse(a, t);
    } else if (t != NULL) {
        t->began_us = a->now_us; /* The time until now was that of the disk. */
        slot_queue_join(a, t);
    }
}

void first_phase_loaded(struct adapter *a, struct piece *piece, const struct record *outcome)
{
    if (branch_lookup_loaded(a, piece, outcome))
        check_ids_and_vote(a, piece->transaction);
}

/* A service has an intent by now, and may have a reservation from an earlier call. */
bool first_phase_dequeued(struct adapter *a, struct transaction *t)
{
    if (t == NULL)
        return false;
    if (t->state == TXN_WAITING)
        refuse_and_roll_back(a, t);
    return true;
}

static void run_ended(struct adapter *a, struct transaction *t)
{
    timer_clear(&a->timers, &t->timer);
    slot_queue_ran(a, t);
    if (MUTANT(SERVICE_RETRY_FORGETS_CALL))
        t->piece[0].prepared = false;
    t->piece[0].prepared |= t->job->prepared;
    if (a->ops->retries != NULL && a->ops->retries(a, t))
        return;
    t->piece[0].proof = t->job->proof;
    if (MUTANT(SQL_MAYBE_IS_PREPARED) && t->job->prepared)
        t->job->status = ASSENT_OK;
    if (t->job->status == ASSENT_CONFLICT)
        row_queue_learn(a, t->job);
    check_ids_and_vote(a, t);
}

void first_phase_job_ended(struct adapter *a, struct piece *piece)
{
    struct transaction *t = piece->transaction;
    if (!t->job->branch)
        run_ended(a, t);
    else if (piece_answered(piece) && branch_lookup_ran(a, t))
        check_ids_and_vote(a, t);
}

void first_phase_timer(struct adapter *a, struct transaction *t)
{
    switch (t->state) {
    case TXN_QUEUED:
        if (!row_queue_timer(a, t))
            refuse(a, t);
        break;
    case TXN_WAITING:
        first_phase_dequeued(a, slot_queue_timer(a, t));
        break;
    case TXN_AWAITING:
        if (a->ops->resume(a, t))
            check_ids_and_vote(a, t);
        break;
    default:
        assert(t->state == TXN_RUNNING);
        execution_timer(a, t);
    }
}

void first_phase_aborted(struct adapter *a, const struct txid *txid, assent_status reason)
{
    struct transaction *t = transactions_find(a, txid);
    if (t == NULL) {
        a->first_phase->early_abort[a->first_phase->early_aborts++ % EARLY_ABORTS] = *txid;
        return;
    }
    t->aborted = true;
    if (t->state <= TXN_PREPARED)
        transaction_note_abort(t, reason);
    if (t->group) { /* Its members come back at once, so their ids have to be free. */
        idempotency_release(a, t);
        row_queue_set_undoing(a, t, t->state != TXN_FINISHED);
    }
    if (t->state == TXN_QUEUED) {
        job_fail(t->job, ASSENT_CONFLICT, "it was aborted while it waited for a row");
        refuse(a, t);
    } else if (t->state == TXN_HELD) {
        first_phase_vote(a, t);
    } else if (t->state == TXN_WAITING || (t->state == TXN_AWAITING && !t->job->branch)) {
        timer_set(&a->timers, &t->timer, a->now_us);
    } else if (t->state == TXN_RUNNING) {
        execution_abort(a, t);
    }
}

const struct module first_phase_module = {.size = sizeof(struct first_phase)};
