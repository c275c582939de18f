#include "tools/common/commit.h"

#include "clients/c/admin.h"
#include "tools/common/interrupt.h"

#define TELL_US 200000u /* nodes that have just started find each other sooner */

struct commit {
    const struct command_call *call;
    assent *db;
    assent_build build;
    void *arg;
    assent_commit_info *info;
    bool once;
    bool named; /* An interrupt prints the id of the current attempt. */
    bool told;  /* The user knows that the coordinators are being waited for. */
};

static assent_status build_and_name(assent_txn *t, void *arg)
{
    struct commit *c = arg;
    *c->info = (assent_commit_info){0};
    assent_status status = c->build(t, c->arg);
    c->named = status == ASSENT_OK;
    if (c->named)
        interrupt_names(c->call->command->name, t);
    return status;
}

static void forget_name(struct commit *c)
{
    if (c->named)
        interrupt_forget();
    c->named = false;
}

static enum admin_verdict judge(const struct admin_attempt *attempt, void *arg)
{
    struct commit *c = arg;
    const bool has_branch = admin_txn_state(attempt->txn).has_branch;
    forget_name(c);
    if (!has_branch && command_file_was_old(c->db, attempt->status))
        return ADMIN_AGAIN_AT_ONCE;
    /* A client learns the current map from its first request, so that is not a conflict. */
    const bool allowed = (!c->once && !has_branch) || (attempt->status == ASSENT_MAP_CHANGED &&
                                                       !admin_txn_state(attempt->txn).is_outdated);
    return attempt->built && allowed && assent_retryable(attempt->status) ? ADMIN_AGAIN_AFTER_PAUSE
                                                                          : ADMIN_GIVE_UP;
}

/* A commit that finds too few coordinators is retried, because they may be restarting. The user is
 * told about it once. */
static void tell_no_majority(const struct admin_attempt *attempt, void *arg)
{
    struct commit *c = arg;
    const uint32_t left_ms = retry_left_ms(attempt->retry, attempt->began_us);
    if (c->told || !c->call->command->tells_waiting || attempt->status != ASSENT_UNREACHABLE ||
        admin_txn_state(attempt->txn).culprit != 0 ||
        attempt->began_us - attempt->retry->began_us < TELL_US || left_ms < 1000)
        return;
    command_fail(0, "%s: %s; trying again for %.0f s (--timeout)", c->call->command->name,
                 assent_error(), (double)left_ms / 1000);
    c->told = true;
}

assent_status command_commit(const struct command_call *call, assent *db, assent_build build,
                             void *arg, bool once, assent_txn **t, assent_commit_info *info)
{
    struct commit c = {
        .call = call, .db = db, .build = build, .arg = arg, .info = info, .once = once};
    const struct admin_run run = {
        .policy = RETRY_UNTIL_DEADLINE,
        .timeout_ms = call->timeout_ms,
        .build = build_and_name,
        .judge = judge,
        .pausing = tell_no_majority,
        .arg = &c,
    };
    assent_status status = admin_run(db, &run, t, info);
    forget_name(&c);
    return status;
}
