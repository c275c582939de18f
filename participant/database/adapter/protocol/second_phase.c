#include "participant/database/adapter/protocol/second_phase.h"

#include "lib/base/invariant.h"
#include "participant/database/adapter/evidence/heuristic.h"
#include "participant/database/adapter/evidence/idempotency.h"
#include "participant/database/adapter/evidence/lost_commits.h"
#include "participant/database/adapter/evidence/restore_point.h"
#include "participant/database/adapter/protocol/branch_lookup.h"
#include "participant/database/adapter/protocol/inquiry.h"
#include "participant/database/adapter/protocol/lifecycle.h"
#include "participant/database/adapter/queues/commit_order.h"
#include "participant/database/adapter/queues/intent.h"
#include "participant/database/adapter/queues/row_queue.h"
#include "participant/database/adapter/queues/slot_queue.h"
#include "participant/database/adapter/queues/vote_barrier.h"
#include "participant/database/adapter/recovery/standby_health.h"
#include "participant/database/adapter/state/journal.h"
#include "participant/database/adapter/state/log_batch.h"
#include "participant/database/adapter/state/ownership.h"

#define PAUSE_US         15000u /* The first pause before a decision is repeated. */
#define FAILURES_TO_WARN 6u     /* The pause has then reached a second. */
#define PAUSE_US_MAX     30000000u

/* A transaction has this from its decision or refusal until it has finished. */
struct decision {
    TAILQ_ENTRY(decision) link;
    struct transaction *transaction;
    uint64_t sent; /* See lost_commits_add(). */
    uint32_t failures;
    bool heard;
    bool noted, durable; /* The record of decisions has to list it, and does. */
    bool abandoned;
    struct asker abandoner;
    char *error;
};

struct second_phase {
    TAILQ_HEAD(, decision) decided; /* These have voted. The newest comes first. */
    bool unnoted;                   /* One of them is DECIDED. */
    bool noting;                    /* Their record is on its way to the disk. */
    struct blob *restored;          /* That record as the start has found it. */
    char error[DETAIL_BYTES_MAX + 1];
};

static void init(struct adapter *a)
{
    TAILQ_INIT(&a->second_phase->decided);
}

static struct decision *decision_new(struct transaction *t)
{
    t->second_phase = xcalloc(1, sizeof *t->second_phase);
    t->second_phase->transaction = t;
    return t->second_phase;
}

static void decision_free(struct transaction *t)
{
    if (t->second_phase != NULL)
        free(t->second_phase->error);
    free(t->second_phase);
    t->second_phase = NULL;
}

void second_phase_free(struct adapter *a)
{
    EACH_TRANSACTION (t, a)
        decision_free(t);
    blob_unref(a->second_phase->restored);
}

/* ---- the end ---- */

/* Returns whether the piece counts as having ended as decided (D4). */
static bool agrees(const struct adapter *a, const struct piece *piece, enum fate fate)
{
    const struct transaction *t = piece->transaction;
    const bool committed = t->outcome.kind == OUTCOME_COMMITTED;
    if (MUTANT(SQL_GONE_IS_DONE))
        return true;
    if (fate != FATE_UNKNOWN)
        return committed == (fate == FATE_COMMITTED);
    if (t->second_phase->abandoned)
        return false;
    if (t->record == NULL) /* It has not voted, and may never have been prepared. */
        return true;
    return piece->proof.kind == PROOF_NONE &&
           (!committed || t->restored || t->second_phase->failures > 0 ||
            ownership_has_passed(a, t));
}

/* Takes the fate that the piece's job has found, if any. */
static void end_piece(struct adapter *a, struct piece *piece)
{
    const struct transaction *t = piece->transaction;
    const struct job *job = piece->job;
    const enum fate fate =
        job == NULL || job->status != ASSENT_OK ? FATE_UNKNOWN : job_finish(job)->fate;
    const bool committed = fate == FATE_COMMITTED && job->kind == JOB_COMMIT;
    const bool counts = !restore_point_undid(a, t), undone = counts && !agrees(a, piece, fate);
    if (counts && !undone && t->outcome.kind == OUTCOME_COMMITTED)
        INVARIANT(D4, committed || (fate == FATE_UNKNOWN && piece->proof.kind == PROOF_NONE));
    piece->prepared = false;
    if (committed)
        journal_committed(a, piece);
    if (fate == FATE_ROLLED_BACK && job->branch)
        branch_lookup_rolled_back(a, &piece->id);
    if (committed && ownership_is_owner(a))
        lost_commits_add(a, piece, t->second_phase->sent);
    if (undone)
        heuristic_add(a,
                      &(struct heuristic_outcome){t->head.txid, t->outcome.kind, fate,
                                                  t->group && transaction_releases(t),
                                                  t->participants},
                      &piece->name);
    if (undone && ownership_is_candidate(a)) /* The warning must leave before the confirmation. */
        standby_health_report(a);
    const bool has_rows =
        committed && (job->branch ? job->journaled : job->proof.kind == PROOF_JOURNAL_ROW);
    idempotency_piece_ended(piece, undone, has_rows);
    piece_drop_job(piece);
}

static void record_outcome(struct adapter *a, struct transaction *t)
{
    EACH_PIECE (piece, t)
        INVARIANT(D3, !piece->prepared && !piece->busy);
    timer_clear(&a->timers, &t->timer);
    TAILQ_REMOVE(&a->second_phase->decided, t->second_phase, link);
    transaction_move(t, TXN_FINISHED);
    row_queue_set_undoing(a, t, false);
    if (t->outcome.kind == OUTCOME_COMMITTED && sql_is_branch(&t->piece[0].id))
        branch_lookup_committed(a, t);
    if (t->outcome.kind == OUTCOME_COMMITTED && !restore_point_undid(a, t))
        idempotency_committed(a, t);
    log_batch_schedule(a);
    TAILQ_INSERT_TAIL(log_batch_records(a), t->record, link);
    t->record = NULL;
    if (t->guarded || (t->outcome.kind == OUTCOME_ABORTED && transaction_releases(t)))
        log_batch_flush(a); /* Other transactions wait for this record. */
}

static void finish(struct adapter *a, struct transaction *t)
{
    const bool has_voted = t->record != NULL;
    slot_queue_leave(a, t);
    intent_erase(a, t);
    if (has_voted)
        record_outcome(a, t);
    if (t->second_phase->abandoned)
        heuristic_confirm(a, &t->second_phase->abandoner);
    decision_free(t);
    if (has_voted)
        inquiry_finished(a, t);
    else
        lifecycle_end(a, t);
}

/* ---- the server ---- */

static void submit(struct adapter *a, struct piece *piece, enum job_kind kind)
{
    const struct transaction *t = piece->transaction;
    struct job *job = piece->job = job_new(kind, piece->name);
    job->branch = sql_is_branch(&piece->id);
    if (piece->proof.kind == PROOF_JOURNAL_ROW && ownership_has_passed(a, t) &&
        journal_peer_may_prune(a, piece))
        piece->proof = (struct proof){.kind = PROOF_NONE};
    job->proof = piece->proof;
    if (job->branch && kind == JOB_ROLLBACK)
        ownership_guard_rollback(a, job, &piece->id);
    if (t->outcome.kind == OUTCOME_COMMITTED && piece->claim != NULL && !piece->has_id_row)
        job_finish(job)->row = sql_id_row(&piece->claim->id, a->config.self, &t->head.txid);
    job_finish(job)->detached = piece->has_id_row;
    if (MUTANT(SQL_BRANCH_WITHOUT_ID_ROW))
        *job_finish(job)->row.entry = '\0';
    job->call.txid = t->head.txid;
    job->call.payload = blob_ref(t->payload);
    job->call.retried = t->second_phase->failures > 0 || t->restored;
    piece_submit(a, piece);
}

/* A later owner may have adopted the branches of an aborted transaction (O10). */
static bool passes_on(const struct adapter *a, const struct transaction *t)
{
    if (MUTANT(STANDBY_ROLLS_BACK))
        return false;
    return t->outcome.kind != OUTCOME_COMMITTED && sql_is_branch(&t->piece[0].id) &&
           ownership_has_ended(a, t);
}

static void tell(struct adapter *a, struct transaction *t)
{
    const struct decision *d = t->second_phase;
    INVARIANT(D2, t->record == NULL || d->durable || (d->heard && d->failures == 0));
    INVARIANT(D9, t->record != NULL || !transaction_releases(t));
    transaction_move(t, TXN_FINISHING);
    if (MUTANT(POINT_HOLDS_COMMITS) && vote_barrier_is_up(a))
        t->not_before_us = a->now_us + PAUSE_US;
    if (a->now_us < t->not_before_us && !d->abandoned) {
        timer_set(&a->timers, &t->timer, t->not_before_us);
        return;
    }
    if (MUTANT(ORDER_IGNORED))
        t->order.awaited = 0;
    if (t->outcome.kind == OUTCOME_COMMITTED && commit_order_delays(a, &t->order, &t->head.txid)) {
        timer_set(&a->timers, &t->timer, t->order.ask_us);
        return;
    }
    t->order.awaited = 0;
    if (!a->traits->has_pool) /* Its calls have a timeout of their own. */
        timer_clear(&a->timers, &t->timer);
    else
        timer_set(&a->timers, &t->timer, a->now_us + JOB_TIMEOUT_US);
    if (MUTANT(SQL_FIRST_BRANCH_FINISHES) && t->pieces > 1)
        t->piece[1].prepared = false;
    EACH_PIECE (piece, t)
        if (piece->prepared && passes_on(a, t))
            piece->prepared = false;
        else if (piece->prepared)
            submit(a, piece, t->outcome.kind == OUTCOME_COMMITTED ? JOB_COMMIT : JOB_ROLLBACK);
    row_queue_leave(a, t); /* The next statements for its rows can follow in the same message. */
    if (t->awaited == 0)
        finish(a, t);
}

static void note_first(struct adapter *a, struct transaction *t)
{
    timer_clear(&a->timers, &t->timer);
    transaction_move(t, TXN_DECIDED);
    t->second_phase->noted = a->second_phase->unnoted = true;
}

static void tell_later(struct adapter *a, struct transaction *t, const struct piece *failed)
{
    struct decision *d = t->second_phase;
    char txid[TXID_TEXT_BYTES];
    const uint32_t doublings = MIN(d->failures, a->traits->pause_doublings);
    timer_set(&a->timers, &t->timer, a->now_us + MIN(PAUSE_US << doublings, PAUSE_US_MAX));
    free(d->error);
    d->error = xstrdup(failed->job->detail);
    snprintf(a->second_phase->error, sizeof a->second_phase->error, "%s", d->error);
    if (++d->failures == FAILURES_TO_WARN)
        context_log(a, a->traits->unfinished_event,
                    "%s is decided, and the %s is told to apply the outcome until it succeeds: %s",
                    t->payload != NULL ? txid_text(&t->head.txid, txid) : failed->name.text,
                    a->traits->noun, d->error);
    if (t->record != NULL && !d->noted)
        note_first(a, t);
}

static void told(struct adapter *a, struct transaction *t)
{
    const struct piece *failed = NULL;
    if (MUTANT(SERVICE_NOT_REPEATED))
        t->second_phase->abandoned = true;
    EACH_PIECE (piece, t)
        if (piece->job != NULL && t->second_phase->abandoned)
            end_piece(a, piece);
        else if (piece->job != NULL)
            failed = piece;
    if (failed != NULL)
        tell_later(a, t, failed);
    EACH_PIECE (piece, t)
        piece_drop_job(piece);
    if (failed == NULL)
        finish(a, t);
}

void second_phase_job_ended(struct adapter *a, struct piece *piece)
{
    struct transaction *t = piece->transaction;
    if (t->state == TXN_FINISHING && piece->job->status == ASSENT_OK)
        end_piece(a, piece);
    if (!piece_answered(piece))
        return;
    if (t->state == TXN_RELEASING) {
        branch_lookup_released(t);
        tell(a, t);
    } else {
        told(a, t);
    }
}

void second_phase_timer(struct adapter *a, struct transaction *t)
{
    if (!transaction_cancel_jobs(a, t))
        tell(a, t);
}

bool second_phase_may_commit(struct adapter *a, struct transaction *t)
{
    const bool waits = t->order.awaited != 0 && t->order.began_us != 0 && t->state == TXN_FINISHING;
    t->order.awaited = 0;
    if (waits)
        tell(a, t);
    return waits;
}

void second_phase_decided(struct adapter *a, struct transaction *t, struct effect *record,
                          bool heard)
{
    struct decision *d = decision_new(t);
    d->heard = heard;
    t->record = record;
    if (record->record.kind == RECORD_COMMITTED)
        t->outcome = (struct outcome){OUTCOME_COMMITTED, record->record.ts, ASSENT_OK};
    else
        t->outcome = (struct outcome){OUTCOME_ABORTED, 0,
                                      aborted_record_decode(blob_bytes(record->record.body))};
    TAILQ_INSERT_HEAD(&a->second_phase->decided, d, link);
    if (t->outcome.kind == OUTCOME_ABORTED) {
        idempotency_release(a, t);
        transaction_note_abort(t, t->outcome.reason);
        t->aborted = true;
        /* The next attempt needs the branches, however the abort has become known. */
        heard = d->heard = heard || (!t->group && transaction_releases(t));
    }
    d->sent = lost_commits_confirmations(a);
    if (!heard && t->outcome.kind == OUTCOME_COMMITTED)
        vote_barrier_expire(a,
                            UINT64_MAX); /* A forced commit has not waited for the other votes. */
    if (!heard)
        note_first(a, t);
    else if (t->outcome.kind == OUTCOME_ABORTED && transaction_releases(t) && !passes_on(a, t))
        branch_lookup_release(a, t);
    else
        tell(a, t);
    if (MUTANT(SQL_SETTLED_BEFORE_TOLD))
        effect_persist(a->effects, record->record.kind, &t->head.txid, record->record.ts,
                       blob_ref(record->record.body));
}

void second_phase_unvoted(struct adapter *a, struct transaction *t)
{
    idempotency_release(a, t);
    if (transaction_releases(t)) {
        lifecycle_end(a, t);
        return;
    }
    decision_new(t);
    tell(a, t);
}

void second_phase_abandon(struct adapter *a, struct transaction *t, const struct asker *asker)
{
    assert(second_phase_failures(t) > 0);
    t->second_phase->abandoned = true;
    t->second_phase->abandoner = *asker;
    if (transaction_cancel_jobs(a, t) || t->state != TXN_FINISHING)
        return;
    end_piece(a, t->piece);
    finish(a, t);
}

/* ---- the record of decisions ---- */

static void stored(struct adapter *a)
{
    struct decision *d, *next;
    a->second_phase->noting = false;
    TAILQ_FOREACH_SAFE (d, &a->second_phase->decided, link, next) {
        if (d->transaction->state != TXN_NOTING)
            continue;
        d->durable = true;
        tell(a, d->transaction);
    }
}

void second_phase_store(struct adapter *a)
{
    const struct decision *d;
    struct writer w = {0};
    if (a->second_phase->noting || !a->second_phase->unnoted)
        return;
    TAILQ_FOREACH (d, &a->second_phase->decided, link) {
        struct transaction *t = d->transaction;
        if (t->state == TXN_DECIDED)
            transaction_move(t, TXN_NOTING);
        writer_raw(&w, t->head.txid.b, TXID_BYTES);
        writer_u64(&w, t->outcome.commit_ts);
        writer_u16(&w, (uint16_t)t->outcome.reason);
    }
    a->second_phase->noting = true;
    a->second_phase->unnoted = false;
    context_note(a->effects, NOTE_DECISIONS, &w);
    if (MUTANT(SQL_TOLD_BEFORE_DURABLE))
        stored(a);
}

static bool restore(struct adapter *a, struct bytes body)
{
    blob_unref(a->second_phase->restored);
    a->second_phase->restored = blob_new(body);
    return true;
}

void second_phase_start(struct adapter *a)
{
    for (struct reader r = reader_of(blob_bytes(a->second_phase->restored));
         r.rest.len > 0 && !r.bad;) {
        struct txid txid;
        struct outcome outcome;
        reader_raw(&r, txid.b, TXID_BYTES);
        outcome.commit_ts = reader_u64(&r);
        outcome.reason = (assent_status)reader_u16(&r);
        outcome.kind = outcome.commit_ts != 0 ? OUTCOME_COMMITTED : OUTCOME_ABORTED;
        const struct transaction *t = r.bad ? NULL : transactions_find(a, &txid);
        /* The core has already replayed a forced outcome, which is not the coordinators'
         * decision. */
        if (t == NULL || t->state != TXN_PREPARED)
            continue;
        struct msg *m = msg_new(MSG_DECIDE, &t->head);
        m->decide = (struct msg_decide){outcome, t->participants};
        context_tell_core(
            a,
            (struct event){.kind = EVENT_MESSAGE, .from = addr_node(t->head.home.node), .msg = m});
        msg_unref(m);
    }
}

uint32_t second_phase_failures(const struct transaction *t)
{
    return t->second_phase == NULL ? 0 : t->second_phase->failures;
}

const char *second_phase_error(const struct adapter *a, const struct transaction *t)
{
    return t == NULL ? a->second_phase->error : t->second_phase->error;
}

void second_phase_status(const struct adapter *a, struct status *status)
{
    const struct decision *d;
    uint32_t stuck = 0;
    TAILQ_FOREACH (d, &a->second_phase->decided, link)
        stuck += d->failures > 0;
    if (stuck > 0)
        context_warn(status, "%u decided transaction%s for the database: %s", stuck,
                     stuck == 1 ? " waits" : "s wait", a->second_phase->error);
}

const struct module second_phase_module = {.size = sizeof(struct second_phase),
                                           .init = init,
                                           .note = NOTE_DECISIONS,
                                           .restore = restore,
                                           .stored = stored};
