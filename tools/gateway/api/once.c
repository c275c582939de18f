/* A caller's id cannot be the txid: COMMIT leaves once for each txid, to one home, and a txid has
 * the time and the route in it (docs/internals/commit-protocol.md, "Duplicate COMMIT"). So each
 * attempt has a txid of its own, and the id names a key, its receipt.
 *
 * 1. Every attempt checks that the receipt is absent, and writes it. Transactions are serializable,
 *    so at most one commits, whichever gateways send them, and whenever.
 * 2. An outcome is told only if the receipt has it. For an abort it is written by a transaction
 *    of its own, under rule 1; else a copy of the request that is still on its way could commit.
 * 3. A failover or a restore can lose a receipt, so an inquiry follows if there is none.
 *
 *     attempt --committed--> tell
 *      ^   | failed           ^
 *      |   v                  |
 *      |  look_up --a receipt-+
 *      |   | none             |
 *      |  inquiry --evidence--+
 *      |   | unused
 *      +-- go_on: from now on attempts write the abort; or the same after a pause; or give up */
#include "tools/gateway/api/once.h"

#include <inttypes.h>
#include <sys/param.h>

#include "clients/c/admin.h"
#include "lib/cluster/verdict.h"
#include "lib/system/clock.h"
#include "tools/gateway/api/inquiry.h"
#include "tools/gateway/api/losses.h"
#include "tools/gateway/api/preferences.h"
#include "tools/gateway/api/render.h"
#include "tools/gateway/api/results.h"
#include "tools/gateway/tracing/commit_trace.h"
#include "lib/wire/random.h"
#include "lib/base/text.h"
#include "tools/gateway/api/liveness.h"

#define ID_BYTES_MAX     256
#define PREFIX_BYTES_MAX 256
#define ASK_MS_MAX       2000u /* A repeat waits this long for the word of its databases. */

struct once {
    struct request *request;
    assent *db;
    struct writer key;
    struct plan plan;       /* without steps if the request has no body */
    struct receipt receipt; /* what attempts write, or what was found */
    struct inquiry inquiry;
    json_t *results;        /* Those that this request's own commit has returned, or NULL. */
    const char *databases;  /* whether they show the commit; NULL: it has none */
    node_id undone;         /* A database that will never apply its part, or 0. */
    node_id unsure;         /* A database that cannot tell whether it has its part, or 0. */
    struct loss loss;       /* One that may have discarded its writes, unless to_ms is 0. */
    assent_version version; /* That of the commit. */
    enum receipt_origin origin;
    struct preferences preferences;
    struct commit_trace trace;
    bool grouped; /* This request's own commit was that of a group. */
    int asked;    /* The index of the database that is being asked. */

    struct retry retry;
    uv_timer_t pause;
    struct {
        assent_status status; /* ASSENT_OK: no attempt has failed */
        assent_txid txid;
        char sqlstate[6];
        char why[512];
    } failed;
};

static void attempt(struct once *o);
static void look_up(struct once *o);

static uint32_t left_ms(const struct once *o)
{
    return retry_left_ms(&o->retry, clock_now_us());
}

static uint32_t ask_ms(const struct once *o)
{
    return left_ms(o) / 4 < ASK_MS_MAX ? left_ms(o) / 4 + 1 : ASK_MS_MAX;
}

/* ---- answers; each ends the request ---- */

static void on_closed(uv_handle_t *pause)
{
    struct once *o = pause->data;
    plan_free(&o->plan);
    json_decref(o->results);
    writer_free(&o->key);
    free(o);
}

static void answer(struct once *o, unsigned code, json_t *json)
{
    json_object_set_new(json, "id", json_string((const char *)o->request->rest.data));
    commit_trace_end(&o->trace, json);
    request_answer_json(o->request, code, json);
    uv_close((uv_handle_t *)&o->pause, on_closed);
}

static void answer_refusal(struct once *o, const struct refusal *no)
{
    answer(o, no->code, refusal_json(no));
}

/* The id has no outcome that is known here. */
static void give_up(struct once *o, assent_status status, const char *why)
{
    struct refusal no;
    refuse_status(&no, status, why);
    if (status == ASSENT_CLOCK_AHEAD) /* in a commit that is no fault of the request */
        no.code = 503;
    json_t *json = refusal_json(&no);
    if (o->failed.status != ASSENT_OK)
        json_object_set_new(json, "txid", render_txid(&o->failed.txid));
    answer(o, no.code, json);
}

/* Callers may choose UUIDs of version 7, so a txid that is taken for an id cannot be refused. */
static const char *txid_warning(const struct once *o)
{
    struct txid txid;
    return txid_parse((const char *)o->request->rest.data, &txid)
               ? ". This looks like a txid, but the gateway only looks up ids; for a txid, run "
                 "'assent outcome TXID'"
               : "";
}

static void answer_no_outcome(struct once *o)
{
    answer(o, 404,
           json_pack("{s:s, s:s, s:s+}", "status", "unknown", "reason", "NOT_FOUND", "message",
                     "this id has no outcome, because the request was never sent, is still in "
                     "progress, or has expired; send it again, or cancel it with DELETE",
                     txid_warning(o)));
}

static void refuse_receipts(struct once *o, assent_status status, const char *why)
{
    struct refusal no;
    refuse(&no, status == ASSENT_DENIED ? 403 : 400, assent_status_name(status),
           "the gateway cannot store receipts under %s (--receipts): %s",
           o->request->gateway->options.receipts, why);
    answer_refusal(o, &no);
}

static const char *database_name(const struct once *o, node_id id)
{
    const char *name = view_database_name(admin_view(o->db), id);
    return name == NULL ? "a database" : name;
}

/* inquiry_discarded() has chosen the loss by the request's keys, if it has a body. */
static enum verdict_kind verdict_of_commit(struct once *o)
{
    struct outcome_facts facts = {.commit_ts = o->version.ts,
                                  .undone = o->undone,
                                  .unsure = o->unsure,
                                  .losses = &(struct losses_recorded){o->loss.to_ms != 0, &o->loss},
                                  .keys = o->plan.steps > 0 ? KEYS_AFFECTED : KEYS_UNKNOWN};
    memcpy(facts.txid.b, o->version.txid.bytes, TXID_BYTES);
    return verdict_of(&facts).kind;
}

/* Returns why the commit is not whole, or NULL. */
static json_t *mixed_message(struct once *o)
{
    if (verdict_of_commit(o) != VERDICT_MIXED)
        return NULL;
    if (o->undone != 0)
        return json_sprintf("the transaction has committed, but its part in %s was ended by "
                            "somebody else or was lost; do not repeat it, and see 'assent status'",
                            database_name(o, o->undone));
    return json_sprintf("the transaction has committed, but %s; do not repeat it, and check "
                        "its keys",
                        loss_describe(&o->loss).text);
}

/* Released clients treat status 500 as an unknown outcome, so they neither report success nor
 * repeat the transaction under another id. */
static void tell_committed(struct once *o, json_t *results)
{
    json_t *mixed = mixed_message(o);
    json_t *json =
        json_pack("{s:s, s:s*, s:o*, s:o, s:o, s:o, s:s*, s:o*}", "status",
                  mixed != NULL ? "mixed" : "committed", "reason",
                  mixed != NULL ? assent_status_name(ASSENT_MIXED) : NULL, "message", mixed, "txid",
                  render_txid(&o->version.txid), "timestamp", render_timestamp(o->version.ts),
                  "session", render_session(o->db, o->version.ts), "databases",
                  o->undone != 0 ? "mixed" : o->databases, "results", results);
    if (mixed == NULL && o->loss.to_ms != 0)
        json_object_set_new(json, "warning",
                            json_sprintf("%s. If the transaction wrote any keys, check them; GET "
                                         "/v1/losses lists all affected prefixes",
                                         loss_describe(&o->loss).text));
    answer(o, mixed != NULL ? 500 : 200, json);
}

static void on_recovered(json_t *results, const struct refusal *no, void *arg)
{
    if (no != NULL)
        answer_refusal(arg, no);
    else
        tell_committed(arg, results);
}

static const char *unless_none(const char *field)
{
    return strcmp(field, RECEIPT_NONE) == 0 ? NULL : field;
}

/* Tells the outcome in o->receipt. */
static void tell(struct once *o)
{
    const struct receipt *r = &o->receipt;
    struct refusal no;
    if (!receipt_committed(r)) {
        answer(o, 409,
               json_pack("{s:s, s:s, s:o, s:s*, s:s*}", "status", "aborted", "reason", r->reason,
                         "message", refusal_sentence(r->sentence), "txid", unless_none(r->txid),
                         "sqlstate", unless_none(r->sqlstate)));
    } else if (verdict_of_commit(o) == VERDICT_PART_MAY_BE_LOST) {
        refuse(&no, 504, "FORGOTTEN",
               "the transaction has committed, but %s has failed over or was restored, and cannot "
               "show its part; do not repeat it, compare the tables, and see 'assent status'",
               database_name(o, o->unsure));
        answer_refusal(o, &no);
    } else if (!results_wanted(&o->plan) || o->results != NULL) {
        tell_committed(o, json_incref(o->results));
    } else {
        results_recover(&(struct results_recovery){.request = o->request,
                                                   .plan = &o->plan,
                                                   .receipt_key = writer_view(&o->key),
                                                   .version = o->version,
                                                   .origin = o->origin,
                                                   .timeout_ms = left_ms(o),
                                                   .done = on_recovered,
                                                   .arg = o});
    }
}

static void ask_databases(struct once *o);

static void on_database_answered(assent_status status, assent_list *list, const char *why,
                                 void *arg)
{
    struct once *o = arg;
    const node_id node = o->receipt.databases.id[o->asked++];
    (void)why;
    assent_list_free(list);
    /* What a database has said about a group may concern another member. */
    const bool suspected = o->grouped && o->undone == node;
    if (status == ASSENT_SQL_FAILED)
        o->undone = node;
    else if (status == ASSENT_UNKNOWN || (suspected && status != ASSENT_OK))
        o->unsure = node;
    if (o->undone == o->unsure || (suspected && status == ASSENT_OK))
        o->undone = 0;
    ask_databases(o);
}

/* The receipt was written before the databases committed, so only they know of a mixed outcome. */
static void ask_databases(struct once *o)
{
    for (; o->asked < o->receipt.databases.n; o->asked++) {
        const char *name = view_database_name(admin_view(o->db), o->receipt.databases.id[o->asked]);
        if (name != NULL && admin_finished_uv(o->db, name, &o->version.txid, &o->inquiry.id,
                                              ask_ms(o), on_database_answered, o) == ASSENT_OK)
            return;
    }
    tell(o);
}

static void on_losses(bool known, void *arg)
{
    struct once *o = arg;
    const struct loss *loss = inquiry_discarded(&o->inquiry, &o->version);
    if (loss != NULL)
        o->loss = *loss;
    if (known)
        ask_databases(o);
    else
        give_up(o, ASSENT_UNREACHABLE, LOSSES_UNKNOWN);
}

/* Tells the outcome of an earlier request. `dated` is false if o->version is that of a restore. */
static void replay(struct once *o, bool same_body, bool dated)
{
    struct refusal no;
    o->databases = o->plan.has_sql ? "unconfirmed" : NULL;
    if (o->plan.steps > 0 && !same_body) {
        refuse(&no, 422, "ID_REUSED",
               "a transaction with a different body has %s under this id; use a new id only if you "
               "intend a second transaction",
               receipt_committed(&o->receipt) ? "committed" : "aborted");
        answer_refusal(o, &no);
        return;
    }
    if (!head_is_read(&o->request->head) && request_only_if_absent(o->request) &&
        receipt_committed(&o->receipt)) {
        refuse(&no, 412, "PRECONDITION",
               "If-None-Match is false because this id has committed; use GET to see the outcome");
        answer_refusal(o, &no);
        return;
    }
    request_set_header(o->request, "Assent-Replayed", "true");
    if (dated && receipt_committed(&o->receipt))
        losses_update(o->request->gateway, true, ask_ms(o), on_losses, o);
    else
        ask_databases(o);
}

static void replay_receipt(struct once *o, const assent_entry *entry)
{
    const char *first = o->receipt.fingerprint;
    if (!receipt_parse(bytes_of(entry->value, entry->value_len), admin_opened(o->db).data_key,
                       &o->receipt)) {
        refuse_receipts(
            o, ASSENT_MALFORMED,
            "another program has written the receipt key of this id; use a different id");
        return;
    }
    o->version = entry->version;
    o->origin = receipt_origin(&o->receipt, &entry->version.txid);
    replay(o, strcmp(first, RECEIPT_NONE) == 0 || strcmp(first, o->plan.fingerprint) == 0,
           o->origin == RECEIPT_ORIGINAL);
}

/* The evidence says when the transaction began. If a loss begins soon afterwards, the commit is
 * taken to lie in it, because it has lost its receipt. */
static void replay_evidence(struct once *o)
{
    const struct inquiry *q = &o->inquiry;
    const uint64_t began_ms = txid_ms(&q->evidence.writer), from_ms = q->loss.from_ms;
    const uint32_t soon_ms = sql_branch_timeout_ms(&q->evidence.writer, ASK_MS_MAX);
    o->receipt = (struct receipt){.reason = "OK", .databases = q->databases};
    o->version.ts = hlc_from_ms(from_ms < began_ms + soon_ms ? MAX(began_ms, from_ms) : began_ms);
    o->unsure = q->lacking;
    memcpy(o->version.txid.bytes, q->evidence.writer.b, TXID_BYTES);
    o->origin = RECEIPT_COPY;
    o->undone = q->undone;
    replay(o, q->evidence.same_body, true);
}

/* ---- attempts ---- */

/* Whether the transaction itself was turned down, as against the cluster being unable for now. */
static bool is_verdict(const struct once *o)
{
    switch (o->failed.status) {
    case ASSENT_CONFLICT: /* that abort rolls a branch back */
        return o->plan.has_branch;
    case ASSENT_MAP_CHANGED:
        return plan_is_outdated(&o->plan, admin_view(o->db), true);
    case ASSENT_TIMED_OUT:
        return strstr(o->failed.why, SQL_TOO_SLOW) != NULL || o->failed.sqlstate[0] != '\0';
    case ASSENT_CHECK_FAILED:
    case ASSENT_NOT_INTEGER:
    case ASSENT_OUT_OF_BOUNDS:
    case ASSENT_OVERFLOW:
    case ASSENT_TOO_LARGE:
    case ASSENT_MALFORMED:
    case ASSENT_CHANGED:
    case ASSENT_PRUNED:
    case ASSENT_SQL_FAILED:
    case ASSENT_SERVICE_REFUSED:
    case ASSENT_SERVICE_FAILED:
        return true;
    default:
        return false;
    }
}

static void set_abort(struct receipt *r, assent_status status, const char *why)
{
    snprintf(r->reason, sizeof r->reason, "%s", assent_status_name(status));
    snprintf(r->sentence, sizeof r->sentence, "%.511s", why);
}

static void on_pause_over(uv_timer_t *pause)
{
    attempt(pause->data);
}

static void look_again(uv_timer_t *pause)
{
    look_up(pause->data);
}

static void retry_or_give_up(struct once *o, assent_status status, const char *why,
                             uv_timer_cb next)
{
    uint64_t wait_us;
    if (!o->request->gateway->stopping && retry_next(&o->retry, status, clock_now_us(), &wait_us))
        uv_timer_start(&o->pause, next, wait_us / 1000, 0);
    else
        give_up(o, status, why);
}

static void on_rolled_back(assent_txn *t, assent_status status, const assent_commit_info *info,
                           const char *why, void *arg)
{
    (void)status;
    (void)info;
    (void)why;
    (void)arg;
    assent_txn_free(t);
}

/* The other databases have not heard of a plan that is outdated, and would keep its locks until the
 * branches time out. A transaction that cannot commit rolls them back at once. */
static void roll_back_other_branches(struct once *o)
{
    assent_txn *t = assent_txn_new(o->db);
    if (t == NULL || !plan_add_other_branches(&o->plan, admin_view(o->db), t) ||
        assent_txn_combine(t, false) != ASSENT_OK ||
        assent_check_exists(t, o->key.data, o->key.len) != ASSENT_OK ||
        assent_check_absent(t, o->key.data, o->key.len) != ASSENT_OK ||
        assent_commit_uv(t, 0, on_rolled_back, NULL) != ASSENT_OK)
        assent_txn_free(t);
}

static void go_on(struct once *o)
{
    const assent_status status = o->failed.status;
    if (o->inquiry.purpose == INQUIRY_TO_LOOK) {
        answer_no_outcome(o);
    } else if (status == ASSENT_OK) {
        attempt(o);
    } else if (is_verdict(o) && receipt_committed(&o->receipt)) {
        set_abort(&o->receipt, status, o->failed.why);
        if (status == ASSENT_MAP_CHANGED) {
            roll_back_other_branches(o);
            liveness_check_owners(o->request->gateway->liveness);
        }
        if (memcmp(&o->failed.txid, &(assent_txid){0}, sizeof o->failed.txid) != 0)
            assent_txid_text(&o->failed.txid, o->receipt.txid);
        if (o->failed.sqlstate[0] != '\0')
            memcpy(o->receipt.sqlstate, o->failed.sqlstate, sizeof o->receipt.sqlstate);
        attempt(o);
    } else {
        retry_or_give_up(o, status, o->failed.why, on_pause_over);
    }
}

static void on_inquired(enum inquiry_finding finding, void *arg)
{
    struct once *o = arg;
    struct refusal no;
    if (finding == INQUIRY_UNUSED) {
        go_on(o);
    } else if (finding == INQUIRY_COMMITTED) { /* It may have committed since the last look. */
        look_up(o);
    } else if (finding == INQUIRY_OUTDATED) {
        set_abort(&o->receipt, ASSENT_RECOVERED, o->inquiry.why);
        attempt(o);
    } else if (finding == INQUIRY_LATER) {
        retry_or_give_up(o, ASSENT_UNREACHABLE, o->inquiry.why, look_again);
    } else {
        refuse(&no, 504, "FORGOTTEN", "%s%s%s", o->inquiry.why,
               is_verdict(o) ? ". It has failed because: " : "",
               is_verdict(o) ? o->failed.why : "");
        answer_refusal(o, &no);
    }
}

static enum inquiry_purpose purpose_of(const struct once *o)
{
    const bool aborts = !receipt_committed(&o->receipt);
    if (o->plan.steps == 0)
        return aborts ? INQUIRY_TO_CANCEL : INQUIRY_TO_LOOK;
    return aborts || is_verdict(o) || o->failed.status == SQL_ID_USED ? INQUIRY_TO_ABORT
                                                                      : INQUIRY_TO_COMMIT;
}

static void on_looked_up(assent_status status, assent_list *list, const char *why, void *arg)
{
    struct once *o = arg;
    if (status == ASSENT_OK)
        replay_receipt(o, assent_list_entry(list, 0));
    else if (status == ASSENT_NOT_FOUND && o->inquiry.evidence.state == SQL_ID_COMMITTED)
        replay_evidence(o);
    else if (status == ASSENT_NOT_FOUND)
        inquiry_start(&o->inquiry, purpose_of(o), ask_ms(o), on_inquired, o);
    else if (status == ASSENT_DENIED)
        refuse_receipts(o, status, why);
    else if (assent_retryable(o->failed.status) && !is_verdict(o))
        give_up(o, o->failed.status, o->failed.why); /* the first cause says more */
    else
        give_up(o, status, why);
    assent_list_free(list);
}

static void look_up(struct once *o)
{
    const assent_read_options strong = {.timeout_ms = left_ms(o)};
    assent_status status =
        assent_get_with_uv(o->db, o->key.data, o->key.len, &strong, on_looked_up, o);
    if (status != ASSENT_OK)
        refuse_receipts(o, status, assent_error());
}

/* A block whose id has only just been generated is hardly ever a repeat. If it is one, both its
 * commit and its abort fail on the receipt without doing any harm. */
static bool is_new_block(const struct once *o)
{
    return o->plan.has_branch && o->inquiry.made_ms != UINT64_MAX && !o->inquiry.may_be_repeat;
}

/* During a takeover, a strong read of the receipt would wait for about half a second. */
static void after_failure(struct once *o)
{
    if (is_new_block(o) &&
        (o->failed.status == ASSENT_MAP_CHANGED || o->failed.status == ASSENT_STOPPING))
        inquiry_start(&o->inquiry, purpose_of(o), ask_ms(o), on_inquired, o);
    else
        look_up(o);
}

static void on_attempted(assent_txn *t, assent_status status, const assent_commit_info *info,
                         const char *why, void *arg)
{
    struct once *o = arg;
    if (receipt_committed(&o->receipt))
        commit_trace_attempt(&o->trace, status, info);
    if (status == ASSENT_OK) {
        o->version = (assent_version){.ts = info->commit_ts, .txid = info->txid};
        o->undone = admin_txn_state(t).undone;
        if (o->undone != 0) /* It may only be unsure, or mean another member of the group. */
            o->receipt.databases = admin_txn_databases(t);
        if (receipt_committed(&o->receipt))
            preferences_report(&o->preferences, t, o->request);
        o->grouped = assent_txn_group_size(t) > 1;
        if (o->plan.has_sql)
            o->databases = assent_txn_finished(t) == ASSENT_OK ? "committed" : "unconfirmed";
        if (receipt_committed(&o->receipt) && results_wanted(&o->plan))
            o->results = results_of(&o->plan, t);
        ask_databases(o);
    } else {
        o->failed.status = status;
        o->failed.txid = info->txid;
        snprintf(o->failed.sqlstate, sizeof o->failed.sqlstate, "%s", assent_txn_sqlstate(t));
        snprintf(o->failed.why, sizeof o->failed.why, "%s", why);
        if (assent_maybe_committed(status))
            give_up(o, status, why);
        else
            after_failure(o);
    }
    assent_txn_free(t);
}

static void attempt(struct once *o)
{
    struct refusal no;
    assent_status status;
    if (receipt_committed(&o->receipt) && plan_is_outdated(&o->plan, admin_view(o->db), false)) {
        /* A refusal would not stop an earlier request with this id, but a stored abort does. */
        o->failed.status = ASSENT_MAP_CHANGED;
        snprintf(o->failed.why, sizeof o->failed.why,
                 "the participant of a branch has been replaced; repeat the work with a new name");
        after_failure(o);
        return;
    }
    assent_txn *t = admin_retry_txn(o->db, &o->retry);
    if (t == NULL) {
        give_up(o, ASSENT_NO_MEMORY, "");
        return;
    }
    admin_txn_set_id(t, &o->inquiry.id);
    if (receipt_committed(&o->receipt))
        admin_txn_set_context(t, &o->trace.context);
    preferences_apply(&o->preferences, t);
    if (receipt_committed(&o->receipt) && !plan_build(&o->plan, t, &no))
        answer_refusal(o, &no);
    else if ((status = receipt_claim(t, writer_view(&o->key), &o->receipt,
                                     admin_opened(o->db).data_key)) != ASSENT_OK &&
             status != ASSENT_TOO_LARGE)
        refuse_receipts(o, status, assent_error());
    else if (status != ASSENT_OK ||
             (status = assent_commit_uv(t, left_ms(o), on_attempted, o)) != ASSENT_OK)
        give_up(o, status, assent_error());
    else
        return;
    assent_txn_free(t);
}

/* ---- handlers ---- */

static bool check_id(struct bytes id, struct refusal *no)
{
    return (id.len > 0 && id.len <= ID_BYTES_MAX && text_printable(id, false)) ||
           refuse_invalid(no, "an id must have 1 to %d bytes of printable UTF-8", ID_BYTES_MAX);
}

/* NULL: the request was refused. */
static struct once *once_new(struct request *r)
{
    struct gateway *g = r->gateway;
    uint32_t timeout_ms = g->options.client.timeout_ms;
    struct refusal no;
    if (!check_id(r->rest, &no) ||
        !target_time(&r->target, "timeout", REQUEST_TIMEOUT_MS_MAX, &timeout_ms, &no)) {
        request_refuse(r, &no);
        return NULL;
    }
    struct once *o = xcalloc(1, sizeof *o);
    o->request = r;
    o->db = g->db;
    writer_raw(&o->key, g->options.receipts, strlen(g->options.receipts));
    writer_raw(&o->key, r->rest.data, r->rest.len);
    o->receipt = (struct receipt){.fingerprint = RECEIPT_NONE,
                                  .keep_ms = g->options.keep_ids_ms,
                                  .reason = "OK",
                                  .txid = RECEIPT_NONE,
                                  .sqlstate = RECEIPT_NONE};
    admin_retry_begin(g->db, RETRY_SPARE_END, timeout_ms, &o->retry);
    uv_timer_init(g->loop, &o->pause);
    o->pause.data = o;
    return o;
}

void once_commit(struct request *r)
{
    const struct bytes receipts = bytes_of_text(r->gateway->options.receipts);
    struct refusal no;
    struct once *o = once_new(r);
    if (o == NULL)
        return;
    if (!commit_trace_begin(&o->trace, r, &no) ||
        !plan_parse(writer_view(&r->body), receipts, &o->plan, &no) ||
        !preferences_read(r, &o->preferences, &no)) {
        answer_refusal(o, &no);
        return;
    }
    memcpy(o->receipt.fingerprint, o->plan.fingerprint, RECEIPT_FINGERPRINT_TEXT);
    inquiry_init(&o->inquiry, r, &o->plan, writer_view(&o->key));
    /* A repeat must not run its statements only to roll them back. */
    if (o->inquiry.may_be_repeat || (o->plan.has_sql && !is_new_block(o)))
        look_up(o);
    else
        attempt(o);
}

void once_outcome(struct request *r)
{
    struct once *o = once_new(r);
    if (o == NULL)
        return;
    inquiry_init(&o->inquiry, r, &o->plan, writer_view(&o->key));
    look_up(o);
}

void once_cancel(struct request *r)
{
    struct once *o = once_new(r);
    if (o == NULL)
        return;
    char why[256];
    snprintf(why, sizeof why, "the id was cancelled before it had an outcome%s", txid_warning(o));
    set_abort(&o->receipt, ASSENT_ROLLED_BACK, why);
    inquiry_init(&o->inquiry, r, &o->plan, writer_view(&o->key));
    look_up(o);
}

/* A proxy that serves the gateway under a sub-path names it in X-Forwarded-Prefix. Anything but a
 * plain path is ignored, so that the header cannot redirect a request to another host. */
static struct bytes forwarded_prefix(const struct request *r)
{
    const char *prefix = request_header(r, "X-Forwarded-Prefix");
    size_t len = prefix == NULL ? 0 : strlen(prefix);
    if (len == 0 || len > PREFIX_BYTES_MAX || prefix[0] != '/' || prefix[1] == '/')
        return bytes_of_text("");
    return bytes_of(prefix, len - (prefix[len - 1] == '/'));
}

void once_choose(struct request *r)
{
    const struct bytes prefix = forwarded_prefix(r);
    char id[48], path[PREFIX_BYTES_MAX + 64];
    if (request_header(r, "Idempotency-Key") != NULL) { /* a new id would defeat it */
        struct refusal no;
        refuse_invalid(&no, "the Idempotency-Key header is not supported; send the key as the id "
                            "instead, with PUT /v1/txn/KEY");
        request_refuse(r, &no);
        return;
    }
    /* The time comes first so that receipts are stored side by side. */
    snprintf(id, sizeof id, "%012" PRIx64 "%016" PRIx64, clock_wall_ms(), random_bits());
    snprintf(path, sizeof path, "%.*s/v1/txn/%s", (int)prefix.len, prefix.data, id);
    const struct target there = {.path = bytes_of_text(path)};

    char *location = target_url(&there, &r->target, "timeout");
    request_set_header(r, "Location", location);
    free(location);
    request_answer_json(
        r, 307,
        json_pack(
            "{s:s, s:s, s:s, s:s}", "status", "unknown", "reason", "NOT_SENT", "message",
            "nothing is committed yet; send the same request to the URL in Location (curl -L)",
            "id", id));
}
