#include "tools/gateway/ids/driver.h"

#include <sys/param.h>

#include "clients/c/admin.h"
#include "lib/system/clock.h"
#include "tools/gateway/blocks/liveness.h"
#include "tools/gateway/blocks/rollback.h"
#include "tools/gateway/api/results.h"
#include "lib/wire/hash.h"

#define RECEIPT_OPS 2u
#define ACCOUNTS_MS 500u /* A silent node that had no part must not delay a repeat for long. */

static void step(struct once *o, const struct id_result *result);

static uint32_t timeout_ms(const struct once *o)
{
    return id_timeout_ms(&o->machine, clock_now_us());
}

static void note_error(struct once_error *error, assent_status status, const char *why)
{
    error->status = status;
    snprintf(error->why, sizeof error->why, "%s", why);
}

/* ---- attempts ---- */

static void on_attempted(assent_txn *t, assent_status status, const assent_commit_info *info,
                         const char *why, void *arg)
{
    struct once *o = arg;
    struct id_result r = {.of = o->machine.state, .status = status, .ts = info->commit_ts};
    memcpy(r.txid.b, info->txid.bytes, TXID_BYTES);
    if (r.of == ID_COMMITTING)
        commit_trace_attempt(&o->trace, status, info);
    if (status != ASSENT_OK) {
        o->earlier = o->attempt;
        note_error(&o->attempt, status, why);
        o->attempt.culprit = admin_txn_state(t).culprit;
        o->attempt.txid = info->txid;
        o->attempt.hot_op = admin_txn_hot_op(t, o->plan.steps + RECEIPT_OPS);
        snprintf(o->attempt.sqlstate, sizeof o->attempt.sqlstate, "%s", assent_txn_sqlstate(t));
        r.attempt.overload = admin_txn_cause(t).overload;
        r.attempt.too_slow =
            admin_txn_cause(t).kind == ABORT_TOO_SLOW || *o->attempt.sqlstate != '\0';
        r.attempt.is_final = o->attempt.is_final = admin_txn_cause(t).kind == ABORT_FINAL;
        o->attempt.no_branch = admin_txn_cause(t).kind == ABORT_NO_BRANCH;
        r.attempt.lacks_branch = status == ASSENT_SQL_FAILED && *o->attempt.sqlstate == '\0';
        r.attempt.lacks_quorum = status == ASSENT_UNREACHABLE && o->attempt.culprit == 0;
    } else if (r.of == ID_COMMITTING) {
        preferences_report(&o->preferences, t, o->request);
        o->results = results_wanted(&o->plan) ? results_of(&o->plan, t) : NULL;
        r.databases = admin_txn_databases(t);
        r.attempt.finished = assent_txn_finished(t) == ASSENT_OK;
        r.attempt.undone = admin_txn_state(t).undone;
        r.attempt.grouped = assent_txn_group_size(t) > 1;
    }
    step(o, &r);
    assent_txn_free(t);
}

static void attempt(struct once *o)
{
    const bool commits = o->machine.state == ID_COMMITTING;
    struct refusal no;
    assent_status status;
    assent_txn *t = admin_retry_txn(o->db, &o->machine.retry);
    if (t == NULL) {
        answer_error(o, ASSENT_NO_MEMORY, "");
        return;
    }
    /* A question must allow for deleted rows of any id that has a time, because it may come from
     * another caller than the commit did. Only the caller of the commit can permit the deletion. */
    struct sql_id id = o->id;
    id.is_brief &= o->preferences.brief_evidence;
    admin_txn_set_id(t, &id);
    admin_txn_repeats(t);
    if (commits)
        admin_txn_set_context(t, &o->trace.context);
    preferences_apply(&o->preferences, t);
    if (commits && !plan_build(&o->plan, t, &no))
        answer_refusal(o, &no);
    else if ((status = receipt_claim(t, writer_view(&o->key), &o->receipt,
                                     admin_opened(o->db).data_key)) != ASSENT_OK &&
             status != ASSENT_TOO_LARGE)
        answer_unusable_receipts(o, status, assent_error());
    else if (status != ASSENT_OK ||
             (status = assent_commit_uv(t, timeout_ms(o), on_attempted, o)) != ASSENT_OK)
        answer_error(o, status, assent_error());
    else
        return;
    assent_txn_free(t);
}

/* A refusal would not stop an earlier request with this id, but a stored abort does. */
static void commit(struct once *o)
{
    if (!plan_is_outdated(&o->plan, admin_view(o->db))) {
        attempt(o);
        return;
    }
    note_error(&o->attempt, ASSENT_MAP_CHANGED,
               "the participant of a branch has been replaced; repeat the work with a new name");
    step(o, &(struct id_result){
                .of = ID_COMMITTING, .status = ASSENT_MAP_CHANGED, .attempt.is_final = true});
}

/* The attempts have released the branches, or have never reached their participants. A participant
 * whose own refusal was final has done all that it can. */
static void roll_back_branches(struct once *o)
{
    const struct view *v = admin_view(o->db);
    for (const struct step *s = o->plan.step; s < o->plan.step + o->plan.steps; s++) {
        const node_id node = step_branch_node(s, v);
        if (node != 0 && !(o->attempt.is_final && view_successor(v, node) == o->attempt.culprit))
            rollback_start(o->request->gateway, s->branch);
    }
}

static void store_abort(struct once *o)
{
    if (receipt_committed(&o->receipt)) { /* Further attempts keep the first reason. */
        answer_describe_abort(o);
        if (o->machine.abort == ID_ABORT_REFUSED && sql_abort_releases(o->attempt.status))
            roll_back_branches(o);
        if (o->attempt.status == ASSENT_MAP_CHANGED)
            liveness_check_owners(o->request->gateway->liveness);
    }
    attempt(o);
}

/* ---- the receipt ---- */

static void on_read(assent_status status, assent_list *list, const char *why, void *arg)
{
    struct once *o = arg;
    const struct receipt *found = &o->receipt;
    const assent_entry *entry = status == ASSENT_OK ? assent_list_entry(list, 0) : NULL;
    struct id_result r = {.of = ID_READING};
    if (entry == NULL) {
        r.status = status;
        note_error(&o->read, status, why);
    } else if (!receipt_parse(bytes_of(entry->value, entry->value_len),
                              admin_opened(o->db).data_key, &o->receipt)) {
        r.status = ASSENT_MALFORMED;
        note_error(&o->read, r.status,
                   "another program has written the receipt key of this id; use a different id");
    } else {
        memcpy(r.txid.b, entry->version.txid.bytes, TXID_BYTES);
        r.ts = entry->version.ts;
        r.databases = found->databases;
        r.receipt.committed = receipt_committed(found);
        r.receipt.same_body = strcmp(found->fingerprint, RECEIPT_NONE) == 0 ||
                              strcmp(found->fingerprint, o->plan.fingerprint) == 0;
        r.receipt.origin = o->origin = receipt_origin(found, &entry->version.txid);
    }
    assent_list_free(list);
    step(o, &r);
}

static void read_receipt(struct once *o)
{
    const assent_read_options strong = {.timeout_ms = timeout_ms(o)};
    assent_status status = assent_get_with_uv(o->db, o->key.data, o->key.len, &strong, on_read, o);
    if (status != ASSENT_OK)
        answer_unusable_receipts(o, status, assent_error());
}

/* ---- databases and services ---- */

struct question {
    struct once *once;
    node_id node;
};

static void one_less(struct once *o)
{
    const struct id_result r = {.of = o->machine.state, .forced = o->forced};
    if (--o->questions > 0)
        return;
    o->forced = false;
    step(o, &r);
}

static void on_answered(assent_status status, assent_list *list, const char *why, void *arg)
{
    const struct question asked = *(struct question *)arg;
    struct id_machine *m = &asked.once->machine;
    const assent_entry *entry = assent_list_size(list) == 1 ? assent_list_entry(list, 0) : NULL;
    (void)why;
    if (m->state == ID_CONFIRMING)
        id_hear_part(m, asked.node, status);
    else
        inquiry_hear(&m->inquiry, &m->request, asked.node, status,
                     entry == NULL ? bytes_of(NULL, 0) : bytes_of(entry->value, entry->value_len));
    assent_list_free(list);
    free(arg);
    one_less(asked.once);
}

/* A txid of zeros asks for evidence of the id. */
static void ask(struct once *o, node_id node, struct txid txid)
{
    const char *name = view_database_name(admin_view(o->db), node);
    struct question *asked = xmalloc(sizeof *asked);
    assent_txid about;
    memcpy(about.bytes, txid.b, TXID_BYTES);
    *asked = (struct question){o, node};
    o->questions++;
    if (name == NULL || admin_finished_uv(o->db, name, &about, &o->id, timeout_ms(o), on_answered,
                                          asked) != ASSENT_OK)
        on_answered(ASSENT_NOT_SENT, NULL, "", asked);
}

static bool plan_includes(const struct plan *plan, const struct view *v, const char *database)
{
    for (const struct step *s = plan->step; s < plan->step + plan->steps; s++) {
        const char *name = s->kind == STEP_CALL ? s->service : s->statement.database;
        const node_id at = step_branch_node(s, v);
        if (at != 0)
            name = view_database_name(v, at);
        if (name != NULL && strcmp(name, database) == 0)
            return true;
    }
    return false;
}

/* Asks the databases and services of the request, or all of them if it has no body. */
static void ask_by_name(struct once *o, struct txid txid)
{
    const struct view *v = admin_view(o->db);
    const struct cluster *c = v->cluster;
    for (const struct cluster_node *node = c->node; node < c->node + c->nodes; node++)
        if (node->database.dialect != SQL_NONE && !cluster_is_standby(node) &&
            (o->plan.steps == 0 || plan_includes(&o->plan, v, node->name)))
            ask(o, node->id, txid);
}

static void on_forced(struct doubts forced, void *arg)
{
    struct once *o = arg;
    o->forced = forced.n > 0;
    admin_doubts_free(&forced);
    one_less(o);
}

/* Sets the hash by which databases and services know the id. It leaves out the key's last bytes. */
static void hash_key(struct once *o, size_t suffix)
{
    const struct hash hash = hash_sha256(bytes_of(o->key.data, o->key.len - suffix));
    bytes_hex(bytes_of(hash.b, SQL_ID_HASH_DIGITS / 2), o->id.hash);
}

static void ask_for_evidence(struct once *o)
{
    const struct id_request *request = &o->machine.request;
    const size_t suffix = once_id(o).len - attempts_first(once_id(o)).len;
    o->questions = 1;
    ask_by_name(o, (struct txid){0});
    if (suffix > 0 && request->verb != ID_PUT) { /* In rows of 0.6.0, the hash has the suffix. */
        hash_key(o, 0);
        ask_by_name(o, (struct txid){0});
        hash_key(o, suffix);
    }
    if (request->is_stale && o->questions > 1) {
        o->questions++;
        admin_doubts_uv(
            o->db,
            &(struct doubts_query){.topic = DOUBT_FORCED,
                                   .limit = 1,
                                   .txid = txid_make(request->made_ms - ID_STALE_MS, 0, 0),
                                   .timeout_ms = MIN(timeout_ms(o), ACCOUNTS_MS)},
            on_forced, o);
    }
    one_less(o);
}

static void on_accounts(struct doubts accounts, void *arg)
{
    struct once *o = arg;
    o->forced = accounts.n == 1 && evidence_is_mixed(accounts.txn);
    admin_doubts_free(&accounts);
    one_less(o);
}

/* Only the body leads to the successor of a participant that left before this gateway started. */
static void ask_for_parts(struct once *o)
{
    const struct outcome_facts *facts = &o->machine.facts;
    bool named = true;
    o->questions = 1;
    for (int i = 0; i < facts->parts.n; i++) {
        named &= view_database_name(admin_view(o->db), facts->parts.id[i]) != NULL;
        ask(o, facts->parts.id[i], facts->txid);
    }
    if (!named && o->plan.steps > 0)
        ask_by_name(o, facts->txid);
    if (o->machine.may_be_forced) {
        o->questions++;
        admin_doubts_uv(o->db,
                        &(struct doubts_query){.topic = DOUBT_NAMED,
                                               .txid = facts->txid,
                                               .timeout_ms = MIN(timeout_ms(o), ACCOUNTS_MS)},
                        on_accounts, o);
    }
    one_less(o);
}

/* ---- steps ---- */

static void on_fetched(uint32_t map, struct bytes history, void *arg)
{
    for (struct once *o = arg, *next; o != NULL; o = next) {
        next = o->fetches_too;
        step(o, &(struct id_result){.of = ID_FETCHING,
                                    .status = map != 0 ? ASSENT_OK : ASSENT_UNREACHABLE,
                                    .map = map,
                                    .history = history});
    }
}

static void send_fetch(uv_timer_t *pause)
{
    struct once *o = pause->data;
    o->request->gateway->unsent_fetch = NULL;
    admin_history_uv(o->db, timeout_ms(o), on_fetched, o);
}

/* Every late request needs the losses, so under overload they share one question. It is sent only
 * after they have all asked, which makes its answer as fresh as their own would be. */
static void fetch_losses(struct once *o)
{
    struct once *first = o->request->gateway->unsent_fetch;
    if (first != NULL &&
        8 * (uint32_t)abs((int)(timeout_ms(first) - timeout_ms(o))) <= timeout_ms(o)) {
        o->fetches_too = first->fetches_too;
        first->fetches_too = o;
        return;
    }
    o->fetches_too = NULL;
    o->request->gateway->unsent_fetch = o;
    uv_timer_start(&o->pause, send_fetch, 0, 0);
}

/* The suffix hides the time of a generated id, as it will from the commit of that attempt. */
static void pass_attempt(struct once *o)
{
    struct writer key = {0};
    writer_format(&key, "%s", o->request->gateway->options.receipts);
    attempts_next(once_id(o), &key);
    writer_free(&o->key);
    o->key = key;
    o->machine = (struct id_machine){.request = o->machine.request, .retry = o->machine.retry};
    o->machine.request.verb = attempts_pass(&o->attempts, &o->receipt);
    o->receipt = receipt_of_commit(o->id.keep_ms);
    o->machine.request.made_ms = UINT64_MAX;
    o->machine.request.is_stale = o->id.is_brief = false;
    once_drive(o);
}

static void finish(struct once *o)
{
    const struct id_machine *m = &o->machine;
    const bool is_aborted = m->answer == ID_JUDGED && m->verdict.kind == VERDICT_ABORTED;
    if (m->request.settles && (is_aborted || m->answer == ID_REUSED))
        roll_back_branches(o);
    if (is_aborted && m->replayed && o->attempts.purpose != ATTEMPTS_ONLY_ONE)
        pass_attempt(o);
    else if (is_aborted ? o->attempts.has_abort
                        : m->answer == ID_NO_OUTCOME && attempts_end_in_abort(&o->attempts))
        answer_earlier_abort(o);
    else
        answer_machine(o);
}

static void on_paused(uv_timer_t *pause)
{
    step(pause->data, &(struct id_result){.of = ID_PAUSING});
}

static void step(struct once *o, const struct id_result *result)
{
    struct gateway *g = o->request->gateway;
    const struct view *v = admin_view(o->db);
    struct id_context now = {.now_us = clock_now_us(),
                             .wall_ms = clock_wall_ms(),
                             .cluster = v->cluster,
                             .map = v->map->number,
                             .map_made_ms = v->map->made_ms,
                             .losses = &g->losses,
                             .stopping = g->stopping};
    struct writer cause = {0};
    if (result->of == ID_COMMITTING && result->status != ASSENT_OK && o->plan.has_branch)
        now.outage = liveness_outage(g->liveness, &cause);
    id_step(&o->machine, &now, result);
    if (result->of == ID_COMMITTING && o->machine.block.keeps_failure)
        o->attempt = o->earlier;
    if (now.outage != BLOCK_NO_OUTAGE && o->machine.state == ID_DONE &&
        o->machine.answer == ID_OUTAGE) {
        writer_u8(&cause, 0);
        note_error(&o->attempt, ASSENT_UNREACHABLE, (const char *)cause.data);
    }
    writer_free(&cause);
    switch (o->machine.state) {
    case ID_COMMITTING:
        commit(o);
        break;
    case ID_ABORTING:
        store_abort(o);
        break;
    case ID_READING:
        read_receipt(o);
        break;
    case ID_FETCHING:
        fetch_losses(o);
        break;
    case ID_INQUIRING:
        ask_for_evidence(o);
        break;
    case ID_CONFIRMING:
        ask_for_parts(o);
        break;
    case ID_PAUSING:
        uv_timer_start(&o->pause, on_paused, o->machine.pause_us / 1000, 0);
        break;
    case ID_DONE:
        finish(o);
        break;
    case ID_NEW:
        abort();
    }
}

void once_drive(struct once *o)
{
    hash_key(o, once_id(o).len - attempts_first(once_id(o)).len);
    o->machine.request.receipt_key = writer_view(&o->key);
    step(o, &(struct id_result){.of = ID_NEW});
}
