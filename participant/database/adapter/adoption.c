/* Finds the branches that an application has prepared. All branches of a part are examined at once,
 * and even after a failure, so that an abort can roll back every one that is prepared. */
#include <sys/param.h>

#include "participant/database/adapter/part.h"

#define WAIT_US (SQL_BRANCH_WAIT_MS * UINT64_C(1000))

static struct job *new_job(struct piece *piece)
{
    piece->job = job_new(JOB_LOOKUP, piece->name);
    piece->job->branch = true;
    return piece->job;
}

static size_t hash_of(const struct piece *piece)
{
    return bytes_hash(bytes_of(piece->id.b, TXID_BYTES)) % BRANCH_HASHES;
}

void adoption_committed(struct adapter *l, const struct piece *piece)
{
    uint64_t *ms = &l->committed_ms[hash_of(piece)];
    *ms = MAX(*ms, txid_ms(&piece->id));
}

/* If this returns true, the log cannot know the name, and need not be read. */
static bool is_new(const struct adapter *l, const struct piece *piece)
{
    const uint64_t ms = txid_ms(&piece->id);
    return ms > l->committed_ms[hash_of(piece)] && ms >= hlc_to_ms(l->floor) &&
           ms > participant_past_ms(l->host.core(l->host.arg));
}

void adoption_begin(struct adapter *l, struct part *p)
{
    part_move(p, PART_LOOKING);
    EACH_PIECE (piece, p) {
        struct job *job = new_job(piece);
        if (piece->claim != NULL) {
            job_lookup(job)->id = piece->claim->id;
            job_lookup(job)->now_ms = txid_ms(&p->head.txid);
            job_lookup(job)->row = sql_id_row(&job_lookup(job)->id, l->config.self, &piece->id);
        }
        if (is_new(l, piece))
            continue;
        piece->busy = true;
        p->awaited++;
        effect_lookup(l->effects, &piece->id);
    }
    if (p->awaited == 0)
        adoption_run(l, p);
}

void adoption_run(struct adapter *l, struct part *p)
{
    part_move(p, PART_RUNNING);
    timer_set(&l->timers, &p->timer, p->held->deadline_us);
    EACH_PIECE (piece, p)
        if (piece->job != NULL && piece->job->status == ASSENT_OK)
            piece_submit(l, piece);
    if (p->awaited == 0)
        adoption_ran(l, p);
}

void adoption_loaded(struct adapter *l, struct piece *piece, const struct record *outcome)
{
    if (outcome != NULL || txid_ms(&piece->id) < hlc_to_ms(l->floor))
        job_fail(piece->job, ASSENT_SQL_FAILED, "%s %s: use a new name for each branch",
                 piece->name.text,
                 outcome != NULL ? "was committed by an earlier transaction"
                                 : "is older than the retention time");
    piece->busy = false;
    if (--piece->part->awaited == 0)
        adoption_run(l, piece->part);
}

static void take_result(struct adapter *l, struct piece *piece)
{
    struct part *p = piece->part;
    struct job *job = piece->job;
    piece->prepared = job->prepared;
    piece->has_id_row = piece->claim != NULL && *job_lookup(job)->row.entry == '\0';
    /* D6: a sweep that is already under way could delete this row as soon as it commits. */
    if (job->proof.kind != PROOF_JOURNAL_ROW || hlc_from_ms(txid_ms(&piece->id)) >= l->swept)
        piece->proof = job->proof;
    if (MUTANT(SQL_LAST_BRANCH_VOTES) && piece + 1 < p->piece + p->pieces)
        job->status = ASSENT_OK;
    ids_take_finding(p, (uint32_t)(piece - p->piece), job);
    piece_drop_job(piece);
}

/* An application may send its commit request while its prepare is still running. The wait continues
 * after an abort, so that the branch is rolled back without waiting for its timeout. */
void adoption_ran(struct adapter *l, struct part *p)
{
    const uint64_t waited_us = l->now_us - p->queued_us;
    const uint64_t again_us = l->now_us + MIN(waited_us, WAIT_US) / 4 + 1;
    EACH_PIECE (piece, p)
        if (piece->job != NULL && job_lookup(piece->job)->preparing)
            p->preparing_us = l->now_us;
    if (MUTANT(SQL_SLOW_PREPARE_REFUSED))
        p->preparing_us = 0;
    bool waits = false, may_wait = !p->group && again_us < p->held->deadline_us &&
                                   l->now_us < MAX(p->queued_us, p->preparing_us) + WAIT_US;
    if (MUTANT(SQL_BRANCH_NOT_AWAITED))
        may_wait = false;
    EACH_PIECE (piece, p) {
        if (piece->job != NULL && job_lookup(piece->job)->absent && may_wait) {
            job_rewind(piece->job);
            job_lookup(piece->job)->overdue = waited_us >= WAIT_US / 20;
            waits = true;
        } else if (piece->job != NULL) {
            take_result(l, piece);
        }
    }
    if (waits) {
        part_move(p, PART_AWAITING);
        timer_set(&l->timers, &p->timer, again_us);
    } else {
        timer_clear(&l->timers, &p->timer);
        ids_check(l, p);
    }
}

/* ---- the branches of an aborted group (D9) ---- */

void adoption_release(struct adapter *l, struct part *p)
{
    part_move(p, PART_RELEASING);
    timer_set(&l->timers, &p->timer, l->now_us + JOB_PATIENCE_US);
    EACH_PIECE (piece, p) {
        new_job(piece);
        piece_submit(l, piece);
    }
}

/* A branch that was not found takes the usual way of a rollback, which finds out its fate. */
void adoption_released(struct adapter *l, struct part *p)
{
    EACH_PIECE (piece, p) {
        piece->prepared = piece->job->status != ASSENT_OK;
        if (MUTANT(SQL_RELEASED_UNCHECKED))
            piece->prepared &= !job_lookup(piece->job)->absent;
        piece_drop_job(piece);
    }
    finish_tell(l, p);
}
