/* The blocking retry loop. It makes its attempts in the calling thread, under one deadline. */
#include <stdio.h>

#include "clients/c/txn/sql.h"
#include "clients/c/worker.h"
#include "lib/wire/random.h"

/* ---- the loop ---- */

void admin_retry_begin(assent *db, enum retry_policy policy, uint32_t timeout_ms, struct retry *out)
{
    retry_begin(out, policy, timeout_ms == 0 ? db->timeout_ms : timeout_ms, clock_now_us(),
                clock_cluster_ms(&db->clock), random_bits());
    out->budget = &db->retry_budget;
}

assent_txn *admin_retry_txn(assent *db, struct retry *retry)
{
    assent_txn *t = assent_txn_new(db);
    if (t != NULL) {
        t->priority_ms = retry->priority_ms;
        t->history = &retry->history;
    }
    return t;
}

static struct admin_attempt attempt_once(const struct admin_run *run, const struct retry *retry,
                                         assent_txn *t, assent_commit_info *info)
{
    struct admin_attempt attempt = {.txn = t, .retry = retry, .began_us = clock_now_us()};
    attempt.status = run->build(t, run->arg);
    attempt.built = attempt.status == ASSENT_OK;
    if (!attempt.built)
        return attempt;
    const uint64_t now_us = clock_now_us();
    if (run->policy == RETRY_SPARE_END && now_us >= retry->deadline_us)
        attempt.status =
            error_set(ASSENT_NOT_SENT,
                      "the timeout expired before the transaction was built: nothing was sent");
    else
        attempt.status = assent_commit_within(t, retry_left_ms(retry, now_us), info);
    return attempt;
}

static assent_status attempt_all(assent *db, const struct admin_run *run, struct retry *retry,
                                 assent_txn **t, assent_commit_info *info)
{
    for (;;) {
        uint64_t wait_us;
        assent_txn_free(*t);
        *t = admin_retry_txn(db, retry);
        if (*t == NULL)
            return ASSENT_NO_MEMORY;
        const struct admin_attempt attempt = attempt_once(run, retry, *t, info);
        if (attempt.status == ASSENT_OK) {
            retry_earn(retry, clock_now_us());
            return ASSENT_OK;
        }
        const enum admin_verdict verdict = run->judge(&attempt, run->arg);
        if (verdict == ADMIN_AGAIN_AT_ONCE)
            continue;
        if ((*t)->databases != 0)
            retry_spare(retry,
                        attempt.status == ASSENT_TIMED_OUT ? clock_now_us() - attempt.began_us : 0);
        if (verdict == ADMIN_GIVE_UP || !retry_again(retry, clock_now_us(), &wait_us) ||
            !retry_afford(retry, attempt.status, (*t)->cause.overload, clock_now_us(), &wait_us))
            return attempt.status;
        if (run->pausing != NULL)
            run->pausing(&attempt, run->arg);
        if (!worker_sleep(db, wait_us))
            return error_set(ASSENT_CLOSED, "the handle was closed before the next attempt");
    }
}

assent_status admin_run(assent *db, const struct admin_run *run, assent_txn **last,
                        assent_commit_info *info)
{
    struct retry retry;
    if (last != NULL)
        *last = NULL;
    if (info != NULL)
        *info = (assent_commit_info){0};
    assent_status status = worker_enter(db);
    if (status != ASSENT_OK)
        return status;
    assent_txn *t = NULL;
    admin_retry_begin(db, run->policy, run->timeout_ms, &retry);
    status = attempt_all(db, run, &retry, &t, info);
    if (info != NULL)
        info->total_us = (uint32_t)(clock_now_us() - retry.began_us);
    if (last == NULL && status == ASSENT_OK && t->undone != 0)
        status = sql_mixed(t, ASSENT_MIXED);
    if (last != NULL)
        *last = t;
    else
        assent_txn_free(t); /* Once the thread has left, another one may free the handle. */
    worker_leave(db);
    return status;
}

/* ---- assent_run ---- */

/* Something that the culprit holds and the transaction saw; NULL: nothing. */
static const struct op *seen_at_culprit(const assent_txn *t)
{
    for (uint32_t i = 0; i < t->n; i++) {
        if (!t->op[i].seen)
            continue;
        const struct map_placement *p = view_replicas(t->view, t->op[i].placement);
        for (int k = 0; k < p->replicas; k++) {
            if (p->replica[k].node == t->culprit)
                return &t->op[i].op;
        }
    }
    return NULL;
}

/* After ASSENT_CHANGED, reads from the participant where the data changed. The handle then knows
 * that participant's clock, so the next snapshot is not too early. assent_error() is preserved. */
static void hear_culprit(const assent_txn *t, uint32_t timeout_ms)
{
    char why[ERROR_TEXT_MAX];
    assent_list *list;
    const struct cluster_node *node = cluster_node(t->view->cluster, t->culprit);
    const struct op *op = node == NULL ? NULL : seen_at_culprit(t);
    if (op == NULL)
        return;
    snprintf(why, sizeof why, "%s", assent_error());
    assent_read_options any = {
        .level = ASSENT_EVENTUAL, .where = node->name, .timeout_ms = timeout_ms};
    assent_get_with(t->db, op->key.data, op->key.len, &any, &list); /* the handle hears its time */
    assent_list_free(list);
    error_set(ASSENT_CHANGED, "%s", why);
}

/* What it read is not kept any more. The next attempt has a new snapshot, if it is not the program
 * that chooses it. */
static bool is_outlived(const assent_txn *t, assent_status status)
{
    return status == ASSENT_PRUNED && t->snapshot != 0 && !t->chosen;
}

/* The statuses of build() are the program's own, so they are not retried as such. */
static enum admin_verdict judge_for_program(const struct admin_attempt *attempt, void *arg)
{
    const uint64_t now_us = clock_now_us();
    (void)arg;
    if (attempt->built && attempt->status == ASSENT_CHANGED && now_us < attempt->retry->deadline_us)
        hear_culprit(attempt->txn, retry_left_ms(attempt->retry, now_us));
    const bool again = (attempt->built && assent_retryable(attempt->status)) ||
                       is_outlived(attempt->txn, attempt->status);
    return again ? ADMIN_AGAIN_AFTER_PAUSE : ADMIN_GIVE_UP;
}

assent_status assent_run(assent *db, assent_build build, void *arg, uint32_t timeout_ms,
                         assent_commit_info *info)
{
    if (info != NULL)
        *info = (assent_commit_info){0};
    if (build == NULL)
        return error_set(ASSENT_INVALID, "the function that builds the transaction is NULL");
    const struct admin_run run = {.policy = RETRY_SPARE_END,
                                  .timeout_ms = timeout_ms,
                                  .build = build,
                                  .judge = judge_for_program,
                                  .arg = arg};
    return admin_run(db, &run, NULL, info);
}
