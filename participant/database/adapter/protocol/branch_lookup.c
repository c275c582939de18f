#include "participant/database/adapter/protocol/branch_lookup.h"

#include "participant/database/adapter/evidence/idempotency.h"
#include "participant/database/adapter/queues/breaker.h"
#include "participant/database/adapter/state/journal.h"
#include "participant/database/adapter/state/log_batch.h"

#define WAIT_US       (SQL_BRANCH_WAIT_MS * UINT64_C(1000))
#define BRANCH_HASHES 4096u

struct branch_lookup {
    /* For each hash, the Unix time of the youngest branch that has committed since the start. */
    uint64_t committed_ms[BRANCH_HASHES];
    /* For each hash, the last branch that the server has rolled back for a transaction. */
    struct txid rolled_back[BRANCH_HASHES];
};

static struct job *new_job(struct piece *piece)
{
    piece->job = job_new(JOB_LOOKUP, piece->name);
    piece->job->branch = true;
    return piece->job;
}

static size_t hash_of(const struct txid *id)
{
    return bytes_hash(bytes_of(id->b, TXID_BYTES)) % BRANCH_HASHES;
}

void branch_lookup_committed(struct adapter *a, struct transaction *t)
{
    if (MUTANT(SQL_BRANCH_NOT_REMEMBERED))
        return;
    EACH_PIECE (piece, t) {
        uint64_t *ms = &a->branch_lookup->committed_ms[hash_of(&piece->id)];
        *ms = MAX(*ms, txid_ms(&piece->id));
        log_batch_add_alias(a, t, &piece->id);
    }
}

void branch_lookup_rolled_back(struct adapter *a, const struct txid *id)
{
    a->branch_lookup->rolled_back[hash_of(id)] = *id;
}

assent_status branch_lookup_fate(const struct adapter *a, const struct txid *id)
{
    if (txid_equal(&a->branch_lookup->rolled_back[hash_of(id)], id))
        return ASSENT_ROLLED_BACK;
    return transactions_piece_with_id(a, id) != NULL ? ASSENT_PENDING : ASSENT_NOT_FOUND;
}

/* If this returns true, the log cannot know the name, and need not be read. */
static bool is_new(const struct adapter *a, const struct piece *piece)
{
    const uint64_t ms = txid_ms(&piece->id);
    return ms > a->branch_lookup->committed_ms[hash_of(&piece->id)] &&
           ms >= hlc_to_ms(a->watermark) && ms > participant_past_ms(context_core(a));
}

bool branch_lookup_begin(struct adapter *a, struct transaction *t)
{
    transaction_move(t, TXN_LOOKING);
    EACH_PIECE (piece, t) {
        struct job *job = new_job(piece);
        if (piece->claim != NULL) {
            job_lookup(job)->id = piece->claim->id;
            job_lookup(job)->now_ms = txid_ms(&t->head.txid);
            job_lookup(job)->row = sql_id_row(&job_lookup(job)->id, piece->node, &piece->id);
        }
        if (is_new(a, piece))
            continue;
        piece->busy = true;
        t->awaited++;
        effect_lookup(a->effects, &piece->id);
    }
    return t->awaited == 0 && branch_lookup_run(a, t);
}

bool branch_lookup_run(struct adapter *a, struct transaction *t)
{
    transaction_move(t, TXN_RUNNING);
    timer_set(&a->timers, &t->timer, t->record->deadline_us);
    breaker_expects_answer(a);
    EACH_PIECE (piece, t)
        if (piece->job != NULL && piece->job->status == ASSENT_OK)
            piece_submit(a, piece);
    return t->awaited == 0 && branch_lookup_ran(a, t);
}

bool branch_lookup_loaded(struct adapter *a, struct piece *piece, const struct record *outcome)
{
    if (outcome != NULL || txid_ms(&piece->id) < hlc_to_ms(a->watermark))
        job_fail(piece->job, ASSENT_SQL_FAILED, "%s %s: use a new name for each branch",
                 piece->name.text,
                 outcome != NULL ? "was committed by an earlier transaction"
                                 : "is older than the retention time");
    return piece_answered(piece) && branch_lookup_run(a, piece->transaction);
}

static void take_result(struct adapter *a, struct piece *piece)
{
    struct transaction *t = piece->transaction;
    struct job *job = piece->job;
    if (job->status == ASSENT_TIMED_OUT && job_lookup(job)->overdue) /* It was absent before. */
        snprintf(job->detail, sizeof job->detail,
                 "nothing is prepared as '%s', as far as the database has answered in time",
                 piece->name.text);
    if (job->status == ASSENT_SQL_FAILED && job_lookup(job)->absent)
        job->cause.kind = ABORT_NO_BRANCH;
    bool lacks_proof = job->status == ASSENT_OK && job->proof.kind == PROOF_NONE;
    if (MUTANT(SQL_BRANCH_NEEDS_NO_PROOF))
        lacks_proof = false;
    if (lacks_proof)
        job_fail(job, ASSENT_SQL_FAILED,
                 "the branch has no row in the journal, so its commit could not be confirmed: "
                 "run all statements that 'assent branch -o json' lists under prepare");
    piece->prepared = job->prepared;
    piece->has_id_row = piece->claim != NULL && *job_lookup(job)->row.entry == '\0';
    if (job->proof.kind != PROOF_JOURNAL_ROW || !journal_may_lose(a, piece)) /* D6 */
        piece->proof = job->proof;
    if (MUTANT(SQL_LAST_BRANCH_VOTES) && piece + 1 < t->piece + t->pieces)
        job->status = ASSENT_OK;
    idempotency_take_finding(t, (uint32_t)(piece - t->piece), job);
    piece_drop_job(piece);
}

/* An application may send its commit request while its prepare is still running. The wait continues
 * after an abort, so that the branch is rolled back without waiting for its timeout. */
bool branch_lookup_ran(struct adapter *a, struct transaction *t)
{
    const uint64_t waited_us = a->now_us - t->began_us;
    const uint64_t again_us = a->now_us + MIN(waited_us, WAIT_US) / 4 + 1;
    EACH_PIECE (piece, t)
        if (piece->job != NULL && job_lookup(piece->job)->preparing)
            t->branch_lookup.preparing_us = a->now_us;
    if (MUTANT(SQL_SLOW_PREPARE_REFUSED))
        t->branch_lookup.preparing_us = 0;
    bool waits = false,
         may_wait = !t->group && again_us < t->record->deadline_us &&
                    a->now_us < MAX(t->began_us, t->branch_lookup.preparing_us) + WAIT_US;
    if (MUTANT(SQL_BRANCH_NOT_AWAITED))
        may_wait = false;
    EACH_PIECE (piece, t) {
        if (piece->job != NULL && job_lookup(piece->job)->absent && may_wait) {
            job_rewind(piece->job);
            job_lookup(piece->job)->overdue = waited_us >= WAIT_US / 20;
            waits = true;
        } else if (piece->job != NULL) {
            take_result(a, piece);
        }
    }
    if (waits) {
        transaction_move(t, TXN_AWAITING);
        timer_set(&a->timers, &t->timer, again_us);
    } else {
        timer_clear(&a->timers, &t->timer);
    }
    return !waits;
}

void branch_lookup_release(struct adapter *a, struct transaction *t)
{
    transaction_move(t, TXN_RELEASING);
    timer_set(&a->timers, &t->timer, a->now_us + JOB_TIMEOUT_US);
    EACH_PIECE (piece, t) {
        new_job(piece);
        piece_submit(a, piece);
    }
}

/* A branch that was not found takes the usual way of a rollback, which finds out its fate. */
void branch_lookup_released(struct transaction *t)
{
    EACH_PIECE (piece, t) {
        piece->prepared = piece->job->status != ASSENT_OK;
        if (MUTANT(SQL_RELEASED_UNCHECKED))
            piece->prepared &= !job_lookup(piece->job)->absent;
        piece_drop_job(piece);
    }
}

const struct module branch_lookup_module = {.size = sizeof(struct branch_lookup)};
