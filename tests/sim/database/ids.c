/* Checks what the gateway is told about the ids of callers, and what the operator is told about a
 * server that has lost commits. */
#include <stdio.h>

#include "lib/wire/ops_codec.h"
#include "tests/sim/database/world.h"

struct sql_id id_of(int caller)
{
    struct sql_id id = {.body = "b0d1", .keep_ms = KEEP_MS};
    snprintf(id.hash, sizeof id.hash, "%028x0000", (unsigned)caller << 8);
    return id;
}

static bool may_apply(const struct world *w, const struct txn *t, int caller)
{
    return t->caller == caller && t->vote.kind == VOTE_PREPARED &&
           t->outcome.kind != OUTCOME_ABORTED && !t->restored &&
           txid_ms(&t->head.txid) + KEEP_MS >= WALL_MS + w->now_us / 1000;
}

void ids_check_vote(struct world *w, struct txn *t)
{
    t->voted = w->questions;
    for (const struct txn *other = w->txn; other < w->txn + w->txns; other++)
        require(w,
                other == t || t->vote.kind != VOTE_PREPARED ||
                    (t->grouped && t->outcome.kind == OUTCOME_ABORTED) || t->untagged ||
                    other->untagged || other->lost || !may_apply(w, other, t->caller),
                "an id can be applied twice");
}

void ids_check_answer(struct world *w, const struct msg *m)
{
    const uint64_t question = m->read_result.request - QUESTIONS;
    const int caller = (int)(question % IDS);
    struct results results = {0};
    struct sql_evidence e = {0};
    bool committed = false;
    if (m->read_result.status != ASSENT_OK)
        return;
    require(w,
            results_decode(m->read_result.results, &results) == ASSENT_OK && results.n == 1 &&
                sql_evidence_read(results.result->value, &e),
            "evidence cannot be read");
    results_free(&results);
    for (const struct txn *t = w->txn; t < w->txn + w->txns; t++) {
        committed |= t->caller == caller && (t->outcome.kind == OUTCOME_COMMITTED || t->by_hand);
        require(w,
                e.state != SQL_ID_ABSENT || e.since_ms >= txid_ms(&t->head.txid) ||
                    t->voted > question || (t->lost && !t->witnessed) || !may_apply(w, t, caller),
                "an id that may be applied is proved not to be");
    }
    require(w, e.state != SQL_ID_COMMITTED || committed, "an unused id is reported as committed");
}

void ids_recall(const struct world *w, struct job *job)
{
    for (const struct txn *t = w->txn; t < w->txn + w->txns; t++)
        if (t->state == COMMITTED || sql_is_branch(&t->id))
            sql_id_row_read(&job_lookup(job)->id, t->id_row.entry, t->id_row.name,
                            job_lookup(job)->now_ms, &job_lookup(job)->evidence);
}

/* The server records a branch as PostgreSQL's driver does. */
void ids_commit(struct world *w, const struct work *work, struct job *job)
{
    struct txn *t = work->txn;
    if (t->position == 0)
        t->position = ++w->commits;
    if (*work->row.entry != '\0')
        t->id_row = work->row;
    if (sql_is_branch(&t->id))
        job->proof = proof_by_row(t->name.text);
    t->witness_row = sql_is_branch(&t->id) ? job->proof : t->row;
}

void ids_survey(struct world *w, const struct work *work, struct job *job)
{
    for (uint32_t i = 0; i < job_scan(job)->witnesses; i++)
        witness_found(&job_scan(job)->witness[i], "");
    for (struct txn *t = w->txn; t < w->txn + w->txns; t++) {
        if (t->state != COMMITTED)
            continue;
        for (uint32_t i = 0; i < job_scan(job)->witnesses; i++)
            if (strcmp(job_scan(job)->witness[i].proof.text, t->witness_row.text) == 0)
                witness_found(&job_scan(job)->witness[i], t->witness_row.text);
        if (strcmp(t->witness_row.text, work->proof.text) < 0)
            t->witness_row = (struct proof){.kind = PROOF_NONE};
        if (strcmp(t->id_row.name, job_scan(job)->page.now) < 0)
            t->id_row = (struct sql_id_row){0};
    }
}

void ids_fail_over(struct world *w)
{
    const int kept = w->commits - (int)prng_below(&w->prng, 3);
    w->failovers++;
    for (struct txn *t = w->txn; t < w->txn + w->txns; t++) {
        if (t->state != COMMITTED || t->position <= kept)
            continue;
        t->lost = true;
        t->state = ROLLED_BACK;
        t->id_row = (struct sql_id_row){0};
    }
}

void ids_judge(struct world *w)
{
    bool may = false, must = false;
    for (const struct txn *t = w->txn; t < w->txn + w->txns; t++) {
        may |= t->lost || t->restored;
        must |= t->lost && t->witnessed;
    }
    require(w, w->loss_reported || !must, "a server loses a confirmed commit unnoticed");
    require(w, !w->loss_reported || may, "a server is said to have lost what it has");
}
