/* The event txn.slow. Like all other events, it contains no keys. */
#include "lib/daemon/recorder/entries.h"
#include "lib/system/log.h"

static const char *longest_stage(const struct recorder *r, const struct activity *a)
{
    const struct node_database *database = r->driver->role->database;
    enum stage longest = STAGE_QUEUE;
    for (enum stage stage = 0; stage < STAGES; stage++)
        if (stage != STAGE_DECISION && a->spent_us[stage] > a->spent_us[longest])
            longest = stage;
    const struct txn_context *c = &a->context;
    if (r->coordinator && (uint64_t)c->retries_us + c->queue_us > a->spent_us[longest])
        return c->retries_us > c->queue_us ? "retries" : "queue";
    return stage_name(longest, database != NULL && database->dialect == SQL_SERVICE);
}

static const char *unless_empty(const char *text)
{
    return *text == '\0' ? NULL : text;
}

void slow_log_consider(struct recorder *r, const struct activity *a, uint64_t took_us)
{
    const uint64_t threshold_us = r->driver->slow_log_ms * UINT64_C(1000);
    char holder[TXID_TEXT_BYTES] = "", trace[TRACEPARENT_TEXT];
    uint64_t skipped;
    /* If the leader has decided, it reports the time for which its participants awaited that. */
    if (a->peer == a->home)
        took_us -= a->spent_us[STAGE_DECISION];
    if (threshold_us == 0 || took_us < threshold_us ||
        !limiter_pass(&r->slow_log, r->now_us / 1000, &skipped))
        return;
    const bool in_doubt = a->peer != a->home && a->spent_us[STAGE_DECISION] > took_us / 2;
    const struct vote_times *vote = activity_last_vote(a);
    const struct cluster_node *last =
        vote == NULL ? NULL : cluster_node(recorder_cluster(r), vote->node);
    if (a->blocker.kind != BLOCKER_NONE && txid_valid(&a->blocker.txid))
        txid_text(&a->blocker.txid, holder);
    LOG(LOGGER_INFO, "txn.slow", "a transaction was slow: run 'assent explain' with its txid",
        LOG_TXID("txid", &a->txid), LOG_NUMBER("duration_ms", took_us / 1000),
        LOG_TEXT("status", assent_status_name(a->status)),
        LOG_TEXT("client", unless_empty(a->client.text)),
        LOG_TEXT("label", unless_empty(a->context.label)),
        LOG_TEXT("stage", in_doubt ? stage_name(STAGE_DECISION, false) : longest_stage(r, a)),
        LOG_TEXT("last_vote", last == NULL ? NULL : last->name),
        LOG_TEXT("blocked_by", unless_empty(holder)),
        LOG_TEXT("traceparent", unless_empty(traceparent_text(&a->context.parent, trace))),
        LOG_NUMBER("skipped", skipped));
}
