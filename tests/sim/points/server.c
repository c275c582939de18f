/* A simulated server with one contended row. A connection can fail before or after its work. */
#include "tests/sim/points/world.h"

#define LOCK_POLL_US 5000u

uint64_t server_snapshot(const struct database *db)
{
    uint64_t seen = 0;
    for (int i = 0; i < TXNS; i++)
        seen |= (uint64_t)(db->w->txn[i].share[db->index].state == COMMITTED) << i;
    return seen;
}

static struct share *share_of(const struct database *db, const struct job *job)
{
    for (struct txn *t = db->w->txn; t < db->w->txn + TXNS; t++)
        if (strcmp(t->share[db->index].name.text, job->name.text) == 0)
            return &t->share[db->index];
    abort();
}

static bool waits_for_row(const struct database *db, const struct job *job)
{
    if (job->kind != JOB_RUN || share_of(db, job)->kind != HOT_ROW)
        return false;
    for (const struct txn *t = db->w->txn; t < db->w->txn + TXNS; t++)
        if (t->share[db->index].kind == HOT_ROW && t->share[db->index].state == PREPARED)
            return true;
    return false;
}

static void survey(const struct database *db, struct job *job)
{
    for (uint32_t i = 0; i < job_scan(job)->witnesses; i++)
        witness_found(&job_scan(job)->witness[i], "");
    for (const struct txn *t = db->w->txn; t < db->w->txn + TXNS; t++) {
        const struct share *s = &t->share[db->index];
        if (s->state == PREPARED)
            job_found(job, bytes_of_text(s->name.text), true);
        for (uint32_t i = 0; i < job_scan(job)->witnesses; i++)
            if (s->state == COMMITTED &&
                strcmp(s->row.text, job_scan(job)->witness[i].proof.text) == 0)
                witness_found(&job_scan(job)->witness[i], s->row.text);
    }
    /* A position stands for the commits that a restore to it would contain. */
    if (job_scan(job)->mark != NULL && job_scan(job)->mark->step == POINT_POSITION)
        writer_u64(&job_scan(job)->mark->position, server_snapshot(db));
}

static void execute(struct share *s, struct job *job)
{
    if (job->kind == JOB_RUN) {
        s->state = PREPARED;
        s->row = job->proof;
        job_statement_done(job, 1);
    } else if (job->kind == JOB_LOOKUP) {
        job->proof = s->row = proof_by_transaction_id("its number");
        if (s->state != PREPARED)
            job_fail(job, ASSENT_SQL_FAILED, "the branch is not prepared");
    } else if (s->state != PREPARED) {
        const bool proved = s->state == COMMITTED && strcmp(s->row.text, job->proof.text) == 0;
        job_finish(job)->fate = proved ? FATE_COMMITTED : FATE_ROLLED_BACK;
    } else if (job->kind == JOB_COMMIT || job->kind == JOB_ROLLBACK) {
        s->state = job->kind == JOB_COMMIT ? COMMITTED : ROLLED_BACK;
        job_finish(job)->fate = job->kind == JOB_COMMIT ? FATE_COMMITTED : FATE_ROLLED_BACK;
    }
    job->prepared = s->state == PREPARED;
}

void server_cut(void *database, struct job *job)
{
    (void)database;
    job_fail(job, ASSENT_UNREACHABLE, "the connection was lost");
}

static void answer(struct world *w, const struct action *a)
{
    if (fault(w, 80))
        server_cut(a->db, a->job);
    a->db->done = a->job;
    node_step(a->db, (struct event){.kind = EVENT_TICK});
}

static void work(struct world *w, const struct action *a)
{
    struct action next = *a;
    struct job *job = a->job;
    if (job->status == ASSENT_OK && waits_for_row(a->db, job)) {
        sim_after(w, LOCK_POLL_US, next);
        return;
    }
    if (job->status != ASSENT_OK || fault(w, 80))
        server_cut(a->db, job);
    else if (job->kind == JOB_SCAN)
        survey(a->db, job);
    else
        execute(share_of(a->db, job), job);
    next.run = answer;
    sim_after(w, sim_latency_us(w), next);
}

void server_submit(void *database, struct job *job)
{
    struct database *db = database;
    job->journaled = true;
    job->connection = 1;
    sim_after(db->w, sim_latency_us(db->w),
              (struct action){.run = work, .db = db, .incarnation = db->incarnation, .job = job});
}

struct job *server_done(void *database)
{
    struct database *db = database;
    struct job *job = db->done;
    db->done = NULL;
    return job;
}
