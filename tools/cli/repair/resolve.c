/* `assent resolve`: has the coordinators decide a transaction, as a question for its outcome does,
 * and waits until its participants have heard. */
#include "clients/c/admin.h"

#include <uv.h>
#include "lib/system/clock.h"
#include "tools/cli/repair/doubt.h"
#include "tools/cli/subcommands.h"
#include "tools/common/output.h"
#include "tools/common/show.h"

#define WAIT_MS 10000u
#define ASK_MS  1000u
#define TURN_MS 100u

/* Leaves in *d how it stands at the end. */
static int pursue(const struct command_call *call, assent *db, struct doubts_query query,
                  struct doubts *d)
{
    uint64_t end_us =
        clock_now_us() + (call->timeout_ms == 0 ? WAIT_MS : call->timeout_ms) * UINT64_C(1000);
    assent_txid id;
    memcpy(&id, &query.txid, sizeof id);
    for (;;) {
        int rc = doubt_ask(call, db, query, d);
        if (rc != 0 || d->txn->in_doubt == 0 || !evidence_is_decidable(d->txn) ||
            clock_now_us() >= end_us)
            return rc;
        admin_doubts_free(d);
        admin_decision(db, &id, ASK_MS, NULL); /* what came of it, the nodes tell next */
        uv_sleep(TURN_MS);
    }
}

static int conclude(const struct command_call *call, assent *db, const struct doubts *d)
{
    const struct evidence *e = d->txn;
    json_t *json = call->output == OUTPUT_JSON ? doubt_json(d, e, true) : NULL;
    const bool mixed = e->in_doubt == 0 && e->outcome.kind == OUTCOME_COMMITTED &&
                       doubt_warn_unless_whole(db, &e->head.txid, json);
    if (json != NULL)
        command_json_print(json);
    else
        doubt_print(d, e);
    command_output_flush();
    if (e->in_doubt > 0 && !evidence_is_decidable(e))
        return command_fail(EX_UNAVAILABLE, "resolve: %s", evidence_remedy(e));
    if (e->in_doubt > 0)
        return command_fail(EXIT_MAYBE,
                            "resolve: the transaction is still in doubt: try again, or run 'assent "
                            "doctor' to see which nodes cannot reach each other");
    if (e->outcome.kind == OUTCOME_NONE)
        return command_fail(EXIT_MAYBE,
                            "resolve: no node that responded has the transaction in doubt or knows "
                            "its outcome: check the id, or run 'assent outcome'");
    return mixed ? EXIT_MIXED : 0;
}

static int run(struct command_call *call)
{
    struct doubts_query query = {.topic = DOUBT_NAMED};
    struct doubts d;
    assent *db;
    int rc = doubt_txid(call, call->word[0], &query.txid);
    if (rc == 0)
        rc = command_open(call, &db);
    if (rc != 0)
        return rc;
    rc = pursue(call, db, query, &d);
    if (rc == 0)
        rc = conclude(call, db, &d);
    admin_doubts_free(&d);
    assent_close(db);
    return rc;
}

const struct command command_resolve = {
    .name = "resolve",
    .words = "TXID",
    .words_min = 1,
    .words_max = 1,
    .summary = "Ask the coordinators to decide an in-doubt transaction",
    .detail =
        "This command is always safe. The exit status is 0 if the transaction is committed "
        "or aborted at every participant that responds, 2 if it is still in doubt or "
        "unknown, 4 if it has committed only in part, and 69 if the coordinators cannot decide it.",
    .connects = true,
    .run = run,
};
