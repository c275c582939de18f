/* The two servers. A command can take effect although its connection is lost or its participant is
 * dead, until that same participant starts again. */
#include <stdio.h>

#include "tests/sim/replacement/world.h"

static bool uses(const struct node *n, const struct transfer *t, const struct share *s)
{
    return (n->id == SHOP) != (s == &t->ledger);
}

static struct share *share_at(struct transfer *t, int i)
{
    return i == 0 ? &t->ledger : &t->shop[i - 1];
}

static struct share *share_named(struct world *w, const struct sql_name *name,
                                 struct transfer **transfer)
{
    for (struct transfer *t = w->transfer; t < w->transfer + w->transfers; t++) {
        for (int i = 0; i <= t->attempts; i++) {
            *transfer = t;
            if (strcmp(share_at(t, i)->name.text, name->text) == 0)
                return share_at(t, i);
        }
    }
    abort();
}

bool server_owes(const struct node *n, bool guarded)
{
    for (const struct transfer *t = n->w->transfer; t < n->w->transfer + n->w->transfers; t++) {
        const struct share *s = &t->ledger;
        if ((n->w->standbys ? s->node != n->id && !s->returned : s->node < n->id) &&
            s->state == PREPARED && has_committed(t) && !s->reused &&
            (!guarded || (t->guarded && !s->listed)))
            return true;
    }
    return false;
}

void server_lose_commits(struct world *w, const struct action *a)
{
    const int kept = w->ledger_commits - 1 - (int)below(w, 3);
    (void)a;
    for (struct transfer *t = w->transfer; t < w->transfer + w->transfers; t++) {
        if (t->ledger.state != COMMITTED || t->ledger.committed_as <= kept)
            continue;
        t->ledger.state = ABSENT;
        w->server_losses++;
        t->ledger.lost = true;
        t->ledger.has_id_row = false;
        callers_lose_part(w, t);
    }
}

static bool is_lost(const struct world *w, const struct proof *proof)
{
    for (const struct transfer *t = w->transfer; t < w->transfer + w->transfers; t++)
        if (t->ledger.lost && strcmp(t->ledger.row.text, proof->text) == 0)
            return true;
    return false;
}

static void survey(const struct node *n, struct job *job)
{
    struct node *peer = &n->w->node[job_scan(job)->sessions.node];
    if (n->id == n->w->astray)
        return;
    job_scan(job)->sessions.found = peer->has_sessions && peer->id != n->w->astray;
    peer->has_sessions &= !job_scan(job)->sessions.ends;
    for (uint32_t i = 0; i < job_scan(job)->witnesses; i++)
        witness_found(&job_scan(job)->witness[i], is_lost(n->w, &job_scan(job)->witness[i].proof)
                                                      ? ""
                                                      : job_scan(job)->witness[i].proof.text);
    for (struct transfer *t = n->w->transfer; t < n->w->transfer + n->w->transfers; t++)
        for (int i = 0; i <= t->attempts; i++)
            if (uses(n, t, share_at(t, i)) && share_at(t, i)->state == PREPARED)
                job_found(job, bytes_of_text(share_at(t, i)->name.text), true);
}

static void recall(const struct node *n, struct job *job)
{
    for (struct transfer *t = n->w->transfer; t < n->w->transfer + n->w->transfers; t++) {
        for (int i = 0; i <= t->attempts && n->id != n->w->astray; i++) {
            const struct share *s = share_at(t, i);
            if (uses(n, t, s) && (s->has_id_row || s->state == COMMITTED))
                sql_id_row_read(&job_lookup(job)->id, s->id_row.entry, s->id_row.name,
                                job_lookup(job)->now_ms, &job_lookup(job)->evidence);
        }
    }
}

static void run(struct node *n, struct transfer *t, struct share *s, struct job *job)
{
    const assent_status keys =
        t->payment != NULL && s->node == SHOP ? keys_prepare(n->w, t, s) : ASSENT_OK;
    t->early |= s == &t->ledger && t->guarded && server_owes(n, true);
    job->prepared = keys == ASSENT_OK || job_fail(job, keys, "the keys refuse it");
    s->state = job->prepared ? PREPARED : s->state;
    if (job_run(job)->id_rows > 0)
        s->id_row = *job_run(job)->id_row;
}

static void finish(struct world *w, const struct transfer *t, struct share *s, struct job *job)
{
    const bool commits = s->node != SHOP && s->state == PREPARED && job->kind == JOB_COMMIT;
    if (commits && w->sabotages && w->sabotaged == NULL && s->committed_as == 0 &&
        (!w->standbys || (w->now_us > 3 * SECOND_US && w->now_us < w->faults_from_us))) {
        s->state = ROLLED_BACK;
        w->sabotaged = s;
        callers_lose_part(w, t);
    } else if (commits && s->committed_as == 0) {
        s->committed_as = ++w->ledger_commits;
        s->row = job->proof;
    }
    const bool provable = s->state == PREPARED || (s->state != ABSENT && !s->proofless);
    if (s->state == PREPARED)
        s->state = job->kind == JOB_COMMIT ? COMMITTED : ROLLED_BACK;
    if (s->state == COMMITTED && *job_finish(job)->row.entry != '\0') {
        s->has_id_row = true;
        s->id_row = job_finish(job)->row;
    }
    if (t->payment != NULL)
        keys_finish(w, t, s);
    w->lacks_proof |= !provable && job->kind == JOB_COMMIT;
    if (provable)
        job_finish(job)->fate = s->state == COMMITTED ? FATE_COMMITTED : FATE_ROLLED_BACK;
}

static void execute(struct node *n, struct job *job)
{
    struct transfer *t;
    if (n->w->now_us < n->serverless_until_us) {
        server_cut(n, job);
        return;
    }
    n->has_sessions = true;
    if (job->kind == JOB_SCAN) {
        survey(n, job);
        return;
    }
    if (job->kind == JOB_LOOKUP)
        recall(n, job);
    if (*job->name.text == '\0')
        return;
    struct share *s = share_named(n->w, &job->name, &t);
    require(n->w, n->id != n->w->astray, "a transaction goes to a copy of the ledger");
    if (job->kind == JOB_RUN) {
        run(n, t, s, job);
    } else if (job->kind == JOB_LOOKUP) {
        job->proof.kind = s->proofless ? PROOF_NONE : PROOF_TRANSACTION_ID;
        if (!s->proofless)
            snprintf(job->proof.text, sizeof job->proof.text, "%d/1", s->number);
        job->prepared = s->state == PREPARED || job_fail(job, ASSENT_SQL_FAILED, "none");
        job_lookup(job)->absent = !job->prepared;
    } else {
        finish(n->w, t, s, job);
    }
}

void server_cut(void *node, struct job *job)
{
    (void)node;
    job_fail(job, ASSENT_UNREACHABLE, "the connection was lost");
    job->prepared = job->kind == JOB_RUN;
    if (job->kind == JOB_LOOKUP)
        job_lookup(job)->absent = false;
}

static void answer(struct world *w, const struct action *a)
{
    if (a->job->kind == JOB_RUN && a->job->status == ASSENT_OK)
        job_statement_done(a->job, 1);
    if (fault(w, 60))
        server_cut(a->node, a->job);
    a->node->done = a->job;
    node_step(a->node, (struct event){.kind = EVENT_TICK});
}

static void work(struct world *w, const struct action *a)
{
    struct node *n = a->node;
    if (n->incarnation != a->number)
        return;
    execute(n, n->running ? a->job : a->copy);
    if (n->running)
        sim_after(
            w, sim_latency_us(w),
            (struct action){.run = answer, .node = n, .incarnation = a->number, .job = a->job});
}

void server_submit(void *node, struct job *job)
{
    struct node *n = node;
    struct job *copy = job_new(job->kind, job->name);
    if (job_finishes(job))
        job_finish(copy)->row = job_finish(job)->row;
    job->journaled = true;
    job->connection = 1 + n->w->server_losses;
    struct transfer *t;
    struct share *s = job->kind == JOB_ROLLBACK ? share_named(n->w, &job->name, &t) : NULL;
    const bool inherited = s != NULL && s->node != n->id;
    if (inherited)
        s->condemned = true;
    sim_after(n->w,
              inherited && fault(n->w, 2)                 ? below(n->w, 6 * SECOND_US)
              : job->kind == JOB_COMMIT && fault(n->w, 4) ? below(n->w, 400000)
                                                          : sim_latency_us(n->w),
              (struct action){
                  .run = work, .node = n, .number = n->incarnation, .job = job, .copy = copy});
}

struct job *server_done(void *node)
{
    struct node *n = node;
    struct job *job = n->done;
    n->done = NULL;
    return job;
}
