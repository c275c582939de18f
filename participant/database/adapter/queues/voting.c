#include "participant/database/adapter/queues/voting.h"

#include "lib/base/invariant.h"
#include "lib/base/recent.h"
#include "lib/protocol/admission/refusals.h"
#include "lib/wire/ops_codec.h"
#include "participant/database/adapter/queues/breaker.h"
#include "participant/database/adapter/state/log_batch.h"

struct voting {
    struct recent server, sync; /* The time that votes have spent in the server, and in the log. */
    struct refusals refusals;
};

bool voting_overloaded(struct adapter *a, struct transaction *t, struct overload overload,
                       uint32_t statement)
{
    if (t->job->status != ASSENT_OK)
        return false;
    job_fail_at(t->job, statement, ASSENT_OVERLOADED, "%s", overload_describe(overload).text);
    t->job->cause.overload = overload;
    refusals_count(&a->voting->refusals, overload, &t->client, a->now_us);
    return false;
}

void voting_refuse(struct adapter *a, struct transaction *t)
{
    struct blob *detail = blob_new(bytes_of_text(t->job->detail));
    context_tell_core(a, (struct event){.kind = EVENT_STORED,
                                        .stored = {.kind = t->record->record.kind,
                                                   .txid = t->head.txid,
                                                   .status = t->job->status,
                                                   .cause = t->job->cause,
                                                   .detail = detail}});
    blob_unref(detail);
    effect_free(t->record);
    t->record = NULL;
    transaction_drop_job(t);
}

/* Each branch has one result, which is its proof. */
static struct blob *results_of_branches(const struct transaction *t)
{
    struct result result[SQL_BRANCHES_MAX];
    for (uint32_t i = 0; i < t->pieces; i++)
        result[i] = (struct result){.op = i,
                                    .found = true,
                                    .key = bytes_of_text("-"),
                                    .value = bytes_of_text(t->piece[i].proof.text)};
    return results_encode(result, t->pieces);
}

void voting_store(struct adapter *a, struct transaction *t, bool restamped)
{
    INVARIANT(D1, t->job->status == ASSENT_OK);
    EACH_PIECE (piece, t)
        INVARIANT(D1, piece->prepared);
    t->prepared_us = a->now_us;
    t->voting.results = t->job->branch ? results_of_branches(t) : job_results(t->job, restamped);
    transaction_drop_job(t);
    prepared_record_add_results(&t->record->record, t->voting.results);
    transaction_move(t, TXN_STORING);
    log_batch_flush(a);
    TAILQ_INSERT_TAIL(a->effects, t->record, link);
    t->record = NULL;
}

bool voting_stored(struct adapter *a, struct transaction *t, const struct event *e)
{
    struct event stored = *e;
    recent_add(&a->voting->server, a->now_us, t->prepared_us - t->began_us);
    recent_add(&a->voting->sync, a->now_us, a->now_us - t->prepared_us);
    stored.stored.results = t->voting.results;
    context_tell_core(a, stored);
    voting_forget(t);
    if (e->stored.status == ASSENT_OK)
        transaction_move(t, TXN_PREPARED);
    return e->stored.status == ASSENT_OK;
}

static void restore_proof(struct piece *piece, const struct result *result)
{
    piece->proof = proof_decode(result->value);
    /* After a point, the record has a later timestamp than the row that has to be kept (D6). */
    const char *digits = strrchr(piece->proof.text, '-');
    if (!sql_is_branch(&piece->id) && piece->proof.kind == PROOF_JOURNAL_ROW && digits != NULL)
        piece->transaction->prepare_ts = strtoull(digits + 1, NULL, 16);
}

bool voting_restore(struct transaction *t, struct bytes encoded)
{
    struct results results = {0};
    struct blob *copy = blob_new(encoded);
    const bool good = t->job->status == ASSENT_OK && results_decode(copy, &results) == ASSENT_OK &&
                      results.n >= t->pieces;
    for (uint32_t i = 0; good && i < t->pieces; i++) {
        const struct result *result = &results.result[t->job->branch ? i : results.n - 1];
        t->piece[i].prepared = true;
        if (t->job->branch || bytes_equal(result->key, bytes_of_text(JOB_PROOF_KEY)))
            restore_proof(&t->piece[i], result);
    }
    results_free(&results);
    blob_unref(copy);
    transaction_move(t, TXN_PREPARED);
    return good;
}

void voting_forget(struct transaction *t)
{
    blob_unref(t->voting.results);
    t->voting.results = NULL;
}

void voting_status(const struct adapter *a, struct status *status)
{
    const struct recent_sum server = recent_total(&a->voting->server, a->now_us);
    writer_format(status->text,
                  "own_votes %" PRIu64 "\nown_votes_server_us %" PRIu64
                  "\nown_votes_sync_us %" PRIu64 "\n",
                  server.n, server.us, recent_total(&a->voting->sync, a->now_us).us);
    breaker_status(a, status);
    refusals_status(&a->voting->refusals, "bottleneck", a->now_us, status->text);
}

const struct module voting_module = {.size = sizeof(struct voting)};
