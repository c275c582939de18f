/* The simulated server. It judges what it is told by what the coordinators and the log hold. */
#include "tests/sim/database/world.h"

static bool decision_is_durable(const struct world *w, const struct txn *t)
{
    const struct bytes note = blob_bytes(w->note[1].body);
    return t->ended.kind != 0 || t->settled ||
           (note.len > 0 && memmem(note.data, note.len, t->head.txid.b, TXID_BYTES) != NULL);
}

static void check_turn(struct world *w, const struct txn *t)
{
    for (const struct txn *other = w->txn; other < w->txn + w->txns; other++)
        require(w,
                other->guard != ROW || other->pin != t->pin || other->vote.kind != VOTE_PREPARED ||
                    other->outcome.kind != OUTCOME_NONE || w->now_us - t->sent_us >= 1000000,
                "statements run at once although an undecided transaction has their row");
}

void server_submit(void *world, struct job *job)
{
    struct world *w = world;
    struct work work = {.job = job,
                        .kind = job->kind,
                        .begin_by_us = w->now_us + 7500000,
                        .proof = job->kind == JOB_SCAN
                                     ? proof_by_row(job_scan(job)->prune_before.text)
                                     : job->proof};
    if (job->kind == JOB_RUN && job_run(job)->id_rows > 0)
        work.row = *job_run(job)->id_row;
    if (job_finishes(job))
        work.row = job_finish(job)->row;
    job->journaled = !w->service;
    if (job->kind == JOB_SCAN && strcmp(work.proof.text, w->swept.text) > 0)
        w->swept = work.proof;
    for (int i = 0; i < w->txns; i++)
        if (strcmp(w->txn[i].name.text, job->name.text) == 0)
            work.txn = &w->txn[i];
    if (job->kind == JOB_COMMIT)
        require(w, work.txn != NULL && first_of(work.txn)->outcome.kind == OUTCOME_COMMITTED,
                "a database is told to commit without a decision");
    if (job->kind == JOB_COMMIT && work.txn != NULL && work.txn->commit_lost)
        require(w, decision_is_durable(w, first_of(work.txn)),
                "a commit that has failed is repeated before its decision is durable");
    if (job->kind == JOB_ROLLBACK && work.txn != NULL)
        branches_check_rollback(w, job, work.txn);
    if (w->service)
        service_submitted(w, &work);
    if (job->kind == JOB_RUN && work.txn != NULL && work.txn->guard == ROW)
        check_turn(w, work.txn);
    if (w->works == WORK_MAX)
        abort();
    w->work[w->works++] = work;
}

struct job *server_done(void *world)
{
    struct world *w = world;
    struct job *job = TAILQ_FIRST(&w->back);
    if (job != NULL) {
        TAILQ_REMOVE(&w->back, job, link);
        drain_hears(w, job);
    }
    for (struct txn *t = w->txn; job != NULL && t < w->txn + w->txns; t++)
        t->witnessed |= job->kind == JOB_COMMIT && job->status == ASSENT_OK &&
                        job_finish(job)->fate == FATE_COMMITTED &&
                        strcmp(t->name.text, job->name.text) == 0 &&
                        strcmp(job->proof.text, w->swept.text) >= 0;
    return job;
}

static void give_back(struct world *w, struct work *work)
{
    if (work->job != NULL)
        TAILQ_INSERT_TAIL(&w->back, work->job, link);
    work->job = NULL;
}

static bool is_release(const struct work *work)
{
    return work->kind == JOB_LOOKUP && work->txn != NULL && work->txn->grouped &&
           first_of(work->txn)->outcome.kind == OUTCOME_ABORTED;
}

static void lose(struct world *w, struct work *work)
{
    if (work->job == NULL)
        return;
    job_fail(work->job, ASSENT_UNREACHABLE, "lost");
    work->job->prepared = work->kind == JOB_RUN;
    if (w->service)
        service_fails(w, work);
    if (work->kind == JOB_COMMIT)
        work->txn->commit_lost = true;
    if (work->kind == JOB_COMMIT || work->kind == JOB_ROLLBACK || is_release(work))
        work->txn->unconfirmed = true;
    if (work->kind == JOB_ROLLBACK)
        work->txn->late = false;
    give_back(w, work);
}

void server_cut(void *world, struct job *job)
{
    struct world *w = world;
    for (int i = 0; i < w->works; i++)
        if (w->work[i].job == job)
            lose(w, &w->work[i]);
}

static void run(struct world *w, const struct work *work, struct job *job)
{
    struct txn *t = work->txn;
    for (const struct txn *other = w->txn; work->job != NULL && other < w->txn + w->txns; other++)
        require(w,
                t->guard == ROW || other->guard != t->guard || other->state != PREPARED ||
                    other->restored || other->vote.kind != VOTE_PREPARED,
                "statements run while another transaction with their guard is prepared");
    require(w, t->state == ABSENT, "statements run twice");
    if (one_in(w, 10)) {
        job_fail(job, ASSENT_SQL_FAILED, "refused");
        return;
    }
    t->state = PREPARED;
    t->row = work->proof;
    t->id_row = work->row;
    job->prepared = true;
    if (work->job != NULL)
        job_statement_done(job, one_in(w, 10) ? 0 : 1);
}

static void finish(struct world *w, const struct work *work, struct job *job)
{
    struct txn *t = work->txn;
    if (t->state != PREPARED) {
        bool proved = t->state == COMMITTED && strcmp(t->row.text, work->proof.text) == 0;
        job_finish(job)->fate = *work->proof.text == '\0' ? FATE_UNKNOWN
                                : proved                  ? FATE_COMMITTED
                                                          : FATE_ROLLED_BACK;
        return;
    }
    require(w,
            work->kind == JOB_COMMIT || first_of(t)->vote.kind != VOTE_PREPARED ||
                first_of(t)->outcome.kind == OUTCOME_ABORTED,
            "what may commit, or has, is rolled back");
    t->state = work->kind == JOB_COMMIT ? COMMITTED : ROLLED_BACK;
    job_finish(job)->fate = work->kind == JOB_COMMIT ? FATE_COMMITTED : FATE_ROLLED_BACK;
}

static void survey(struct world *w, const struct work *work, struct job *job)
{
    job_found(job, bytes_of_text("another program's"), true);
    for (struct txn *t = w->txn; t < w->txn + w->txns; t++) {
        if (t->state == PREPARED)
            job_found(job, bytes_of_text(t->name.text), true);
        if (t->state == COMMITTED && !sql_is_branch(&t->id) &&
            strcmp(t->row.text, work->proof.text) < 0)
            t->row = (struct proof){.kind = PROOF_NONE};
    }
}

static void do_work(struct world *w, struct work *work)
{
    struct job *job = work->job != NULL ? work->job : job_new(work->kind, (struct sql_name){""});
    work->done = true;
    job->connection = 1 + 2 * w->failovers + prng_below(&w->prng, 2);
    if (w->service) {
        service_work(w, work, job);
    } else if (work->kind == JOB_SCAN) {
        ids_survey(w, work, job);
        survey(w, work, job);
    } else if (work->kind == JOB_RUN) {
        run(w, work, job);
    } else if (work->txn == NULL) {
        ids_recall(w, job);
    } else if (work->kind == JOB_LOOKUP) {
        ids_recall(w, job);
        job->prepared = work->txn->state == PREPARED || job_fail(job, ASSENT_SQL_FAILED, "none");
        job_lookup(job)->absent = !job->prepared;
        job_lookup(job)->preparing =
            job_lookup(job)->overdue && work->txn->state == ABSENT && work->txn->late;
        work->txn->preparing_us = job_lookup(job)->preparing ? w->now_us : 0;
        job->proof = work->txn->row = proof_by_transaction_id("its number");
        work->txn->released |= is_release(work);
    } else {
        finish(w, work, job);
        if (work->kind == JOB_COMMIT && job_finish(job)->fate == FATE_COMMITTED)
            ids_commit(w, work, job);
    }
    if (work->job == NULL)
        job_free(job);
}

void server_step(struct world *w, bool faults)
{
    if (w->works == 0)
        return;
    struct work *work = &w->work[prng_below(&w->prng, (uint64_t)w->works)];
    const bool sick = w->sick && work->kind == JOB_RUN && !one_in(w, 8);
    if (faults && (w->server_down || sick || one_in(w, 5))) {
        lose(w, work);
        work->done |= w->server_down || one_in(w, 2);
    } else if (work->done) {
        give_back(w, work);
    } else if (!faults || work->job != NULL || one_in(w, 10)) {
        do_work(w, work);
    }
    if (work->done && work->job == NULL)
        *work = w->work[--w->works];
}

void server_meddle(struct world *w, struct txn *t)
{
    if (w->fails_over) {
        for (int i = 0; i < w->works; i++) {
            lose(w, &w->work[i]);
            w->work[i].done = true;
        }
        ids_fail_over(w);
    } else if (t->state == PREPARED && first_of(t)->vote.kind == VOTE_PREPARED && !t->restored &&
               !t->released) {
        t->by_hand = true;
        t->state = one_in(w, 2) ? COMMITTED : ROLLED_BACK;
    } else if (t->state == COMMITTED && first_of(t)->settled && !t->by_hand) {
        t->restored = true;
        t->state = PREPARED;
    }
}
