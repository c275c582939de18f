#include "clients/c/request/outcome.h"

#include <stdio.h>
#include <sys/param.h>
#include <stdarg.h>

#include "clients/c/request/doubts.h"
#include "clients/c/request/finishing.h"
#include "lib/cluster/verdict.h"
#include "lib/protocol/sql/candidate.h"

/* Outcomes are asked for when nodes have failed, so no single node gets more time than this. */
#define NODE_US 500000u

struct judging {
    struct engine *engine;
    struct pursuit_call *question;
    struct outcome_facts facts;
    struct losses_recorded losses;
    struct order_call history;
    struct doubts_call accounts;
    int awaited;
};

__attribute__((format(printf, 3, 4))) static void answer(struct judging *j, assent_status status,
                                                         const char *format, ...)
{
    struct call *call = &j->question->call;
    va_list args;
    va_start(args, format);
    vsnprintf(call->why, sizeof call->why, format, args);
    va_end(args);
    call->status = status;
    j->question->pursuit.never_seen = false;
}

static void translate(struct judging *j, struct verdict v)
{
    const char *decided = j->facts.decision == ASSENT_OK ? "committed" : "aborted";
    const char *name = view_database_name(engine_view(j->engine), v.node);
    j->question->pursuit.unconfirmed |= v.unconfirmed;
    if (v.kind == VERDICT_UNKNOWN)
        answer(j, ASSENT_UNKNOWN, "%s", assent_status_text(ASSENT_UNKNOWN));
    else if (v.kind == VERDICT_MIXED && name == NULL)
        answer(j, ASSENT_MIXED,
               "%s, but it was forced the other way somewhere: see 'assent indoubt TXID'", decided);
    else if (v.kind == VERDICT_MIXED)
        answer(j, ASSENT_MIXED, "%s, but %s may not have this outcome: see 'assent status'",
               decided, name);
    else if (v.kind == VERDICT_PART_MAY_BE_LOST)
        answer(j, ASSENT_EXPIRED,
               "the transaction had committed, but after a restore or a failover, %s may not have "
               "this outcome: compare the tables",
               name);
    else if (v.kind == VERDICT_KEYS_MAY_BE_LOST)
        answer(j, ASSENT_EXPIRED, "the transaction had committed, but %s, so check its keys",
               loss_describe(v.loss).text);
    else if (v.kind == VERDICT_FORGOTTEN)
        answer(j, ASSENT_EXPIRED,
               "the transaction may have committed before the cluster was restored, so inspect the "
               "data: %s",
               loss_describe(v.loss).text);
}

static void one_less(struct judging *j)
{
    struct call *call = &j->question->call;
    if (--j->awaited > 0)
        return;
    translate(j, verdict_of(&j->facts));
    free(j->losses.loss);
    free(j);
    call->finished(call);
}

/* Two rounds have to fit into the caller's time. */
static uint64_t round_us(const struct judging *j)
{
    const uint64_t now_us = engine_time_us(j->engine);
    return MIN(NODE_US, (MAX(j->question->pursuit.config.deadline_us, now_us) - now_us) / 2);
}

static void on_part(node_id node, assent_status status, void *arg)
{
    struct judging *j = arg;
    const enum part_report report = verdict_report_of(status);
    verdict_add_report(&j->facts, node, report);
    if (report == REPORT_MISSING) /* The restore may have included this database. */
        j->facts.keys = KEYS_UNKNOWN;
    one_less(j);
}

static void ask_part(struct judging *j, node_id node)
{
    j->awaited++;
    finishing_ask(j->engine, node, &j->facts.txid, engine_time_us(j->engine) + round_us(j), on_part,
                  j);
}

static void ask_parts(struct judging *j, const struct doubts *d)
{
    j->facts.forced = evidence_is_mixed(d->txn);
    j->facts.keys = d->txn->parts > 0 ? KEYS_NONE : KEYS_UNKNOWN;
    for (int i = 0; i < d->cluster->nodes; i++) {
        const struct cluster_node *node = &d->cluster->node[i];
        const bool silent = node->role == ROLE_PARTICIPANT && *d->node[i].why != '\0';
        bool took_part = false;
        for (int k = 0; k < d->txn->parts; k++)
            took_part |= d->txn->part[k].node == node->id;
        if (silent || (took_part && cluster_holds_keys(node)))
            j->facts.keys = KEYS_UNKNOWN;
        if (silent && (took_part || d->txn->participants.n == 0))
            verdict_add_report(&j->facts, node->id, REPORT_MISSING);
        /* The owner has the warnings of a former one that cannot say whether it took part. */
        if (silent ? map_is_standby(engine_view(j->engine)->map, node->id)
                   : took_part && node->database.dialect != SQL_NONE)
            ask_part(j, node->id);
    }
}

static void on_accounts(struct call *call)
{
    struct judging *j = call->arg;
    if (call->status == ASSENT_OK && j->accounts.doubts.n == 1)
        ask_parts(j, &j->accounts.doubts);
    else
        j->question->pursuit.unconfirmed = true;
    admin_doubts_free(&j->accounts.doubts);
    one_less(j);
}

static void on_history(struct call *call)
{
    struct judging *j = call->arg;
    j->losses = loss_read_all(blob_bytes(j->history.order.history));
    j->facts.losses = call->status == ASSENT_OK ? &j->losses : NULL;
    blob_unref(j->history.order.history);
    one_less(j);
}

void outcome_judge(struct engine *e, struct pursuit_call *c)
{
    const struct pursuit_config *config = &c->pursuit.config;
    struct judging *j = xcalloc(1, sizeof *j);
    j->engine = e;
    j->question = c;
    j->facts = (struct outcome_facts){.txid = config->head.txid,
                                      .decision = c->call.status,
                                      .commit_ts = c->pursuit.commit_ts,
                                      .losses = &j->losses};
    j->awaited = 2; /* This function and the history each hold the answer back. */
    j->history.call = (struct call){.finished = on_history, .arg = j};
    engine_start_order(
        e, &j->history,
        &(struct order_config){.deadline_us = config->deadline_us, .complete = true});
    const struct cluster_node *only =
        cluster_node(engine_view(e)->cluster, txid_route(&config->head.txid));
    if (only != NULL && only->database.dialect != SQL_NONE)
        ask_part(j, only->id);
    if (txid_route(&config->head.txid) == 0) { /* One phase has only one part. */
        j->awaited++;
        j->accounts.call = (struct call){.finished = on_accounts, .arg = j};
        j->accounts.query = (struct doubts_query){.topic = DOUBT_NAMED,
                                                  .txid = config->head.txid,
                                                  .timeout_ms = (uint32_t)(round_us(j) / 1000)};
        doubts_start(e, &j->accounts);
    }
    one_less(j);
}
