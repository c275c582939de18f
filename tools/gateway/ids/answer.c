#include "tools/gateway/ids/answer.h"

#include "clients/c/admin.h"
#include "lib/base/text.h"
#include "lib/protocol/admission/refusals.h"
#include "lib/system/clock.h"
#include "tools/gateway/blocks/branches.h"
#include "tools/gateway/api/losses.h"
#include "tools/gateway/api/overload.h"
#include "tools/gateway/api/render.h"
#include "tools/gateway/api/results.h"

#define ID_BYTES_MAX 256

static void on_closed(uv_handle_t *pause)
{
    struct once *o = pause->data;
    plan_free(&o->plan);
    json_decref(o->results);
    writer_free(&o->key);
    free(o->machine.request.write);
    free(o->machine.request.branch);
    free(o);
}

bool once_check_id(struct bytes id, struct refusal *no)
{
    if (!attempts_is_valid(id))
        return refuse_invalid(no, "the text " SQL_ID_ATTEMPT " is reserved for the later attempts "
                                  "of an id; choose an id without it");
    const struct bytes first = attempts_first(id);
    return (first.len > 0 && first.len <= ID_BYTES_MAX && text_printable(id, false)) ||
           refuse_invalid(no, "an id must have 1 to %d bytes of printable UTF-8", ID_BYTES_MAX);
}

struct bytes once_id(const struct once *o)
{
    const size_t prefix = strlen(o->request->gateway->options.receipts);
    return bytes_of(o->key.data + prefix, o->key.len - prefix);
}

static void answer(struct once *o, unsigned code, json_t *json)
{
    const struct bytes id = o->attempts.purpose == ATTEMPTS_CHOOSE ? once_id(o) : o->request->rest;
    json_object_set_new(json, "id", json_stringn((const char *)id.data, id.len));
    slots_release(o->slots);
    fair_queue_leave(&o->request->gateway->intake.queue, &o->pass, clock_now_us());
    if (code == 200 && o->preferences.next_names)
        json_object_set_new(json, "next", branches_next(o->request, &o->plan));
    commit_trace_end(&o->trace, json);
    request_answer_json(o->request, code, json);
    uv_close((uv_handle_t *)&o->pause, on_closed);
}

void answer_refusal(struct once *o, const struct refusal *no)
{
    answer(o, no->code, refusal_json(no));
}

void answer_error(struct once *o, assent_status status, const char *why)
{
    struct refusal no;
    refuse_status(&no, status, why);
    if (status == ASSENT_CLOCK_AHEAD) /* In a commit, that is no fault of the request. */
        no.code = 503;
    json_t *json = refusal_json(&no);
    if (o->attempt.status != ASSENT_OK)
        json_object_set_new(json, "txid", render_txid(&o->attempt.txid));
    answer(o, no.code, json);
}

void answer_unusable_receipts(struct once *o, assent_status status, const char *why)
{
    struct refusal no;
    refuse(&no, status == ASSENT_DENIED ? 403 : 400, assent_status_name(status),
           "the gateway cannot store receipts under %s (--receipts): %s",
           o->request->gateway->options.receipts, why);
    answer_refusal(o, &no);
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

static const char *database_name(const struct once *o, node_id id)
{
    const char *name = view_database_name(admin_view(o->db), id);
    return name == NULL ? "a database" : name;
}

void answer_describe_abort(struct once *o)
{
    struct receipt *r = &o->receipt;
    assent_status reason = o->attempt.status;
    if (o->machine.abort == ID_ABORT_CANCELLED) {
        reason = ASSENT_ROLLED_BACK;
        snprintf(r->sentence, sizeof r->sentence, "the id was cancelled before it had an outcome%s",
                 txid_warning(o));
        if (o->machine.request.settles)
            memcpy(r->sqlstate, RECEIPT_REPEATABLE, sizeof r->sqlstate);
    } else if (o->machine.abort == ID_ABORT_OUTDATED) {
        reason = ASSENT_RECOVERED;
        snprintf(r->sentence, sizeof r->sentence,
                 "the transaction had not committed when %s; repeat it under a new id",
                 loss_describe(&o->machine.inquiry.loss).text);
    } else {
        snprintf(r->sentence, sizeof r->sentence, "%.511s", o->attempt.why);
        if (memcmp(&o->attempt.txid, &(assent_txid){0}, sizeof o->attempt.txid) != 0)
            assent_txid_text(&o->attempt.txid, r->txid);
        if (o->attempt.sqlstate[0] != '\0')
            memcpy(r->sqlstate, o->attempt.sqlstate, sizeof r->sqlstate);
        else if (o->attempt.no_branch && reason == ASSENT_SQL_FAILED)
            memcpy(r->sqlstate, RECEIPT_REPEATABLE, sizeof r->sqlstate);
    }
    /* A block without a branch shows itself by asking for its next names. */
    if (assent_retryable(reason) && (o->plan.has_branch || o->preferences.next_names))
        memcpy(r->sqlstate, RECEIPT_REPEATABLE, sizeof r->sqlstate);
    snprintf(r->reason, sizeof r->reason, "%s", assent_status_name(reason));
}

/* ---- verdicts ---- */

static assent_version version_of(const struct once *o)
{
    assent_version version = {.ts = o->machine.facts.commit_ts};
    memcpy(version.txid.bytes, o->machine.facts.txid.b, TXID_BYTES);
    return version;
}

static json_t *mixed_message(const struct once *o)
{
    if (o->machine.verdict.node == 0 && o->machine.facts.forced)
        return json_string("the transaction has committed, but it was forced to abort somewhere; "
                           "do not repeat it, and see 'assent indoubt --mixed'");
    if (o->machine.verdict.node != 0)
        return json_sprintf("the transaction has committed, but its part in %s was ended by "
                            "somebody else or was lost; do not repeat it, and see 'assent status'",
                            database_name(o, o->machine.verdict.node));
    return json_sprintf(
        "the transaction has committed, but %s; do not repeat it, and check its keys",
        o->loss.text);
}

/* Returns the member `databases`, or NULL. */
static const char *state_of_databases(const struct once *o)
{
    const struct id_machine *m = &o->machine;
    if (m->verdict.node != 0)
        return "mixed";
    if (m->verdict.unconfirmed || (m->request.has_parts && m->replayed && m->facts.parts.n == 0))
        return "unconfirmed";
    return m->request.has_parts ? "committed" : NULL;
}

/* With this member, a caller can tell another application's commit of its id from its own. */
static void add_committed_in(const struct once *o, json_t *json)
{
    const struct participants *parts = &o->machine.facts.parts;
    json_t *names = json_array();
    for (int i = 0; i < parts->n; i++)
        json_array_append_new(names,
                              json_string(view_database_name(admin_view(o->db), parts->id[i])));
    if (parts->n > 0 && json_array_size(names) == (size_t)parts->n)
        json_object_set(json, "committed_in", names);
    json_decref(names);
}

/* The client packages treat status 500 as an unknown outcome, so they neither report success nor
 * repeat the transaction under another id. */
static void answer_commit(json_t *results, const struct refusal *no, void *arg)
{
    struct once *o = arg;
    const assent_version version = version_of(o);
    const bool mixed = o->machine.verdict.kind == VERDICT_MIXED;
    if (no != NULL) {
        answer_refusal(o, no);
        return;
    }
    json_t *json = json_pack(
        "{s:s, s:s*, s:o*, s:o, s:o, s:o, s:s*, s:o*}", "status", mixed ? "mixed" : "committed",
        "reason", mixed ? assent_status_name(ASSENT_MIXED) : NULL, "message",
        mixed ? mixed_message(o) : NULL, "txid", render_txid(&version.txid), "timestamp",
        render_timestamp(version.ts), "session", render_session(o->db, version.ts), "databases",
        state_of_databases(o), "results", results);
    if (!mixed && o->machine.request.verb != ID_PUT)
        add_committed_in(o, json);
    if (o->machine.verdict.kind == VERDICT_KEYS_MAY_BE_LOST)
        json_object_set_new(json, "warning",
                            json_sprintf("%s. If the transaction wrote any keys, check them; GET "
                                         "/v1/losses lists all affected prefixes",
                                         o->loss.text));
    answer(o, mixed ? 500 : 200, json);
}

static const char *unless_none(const char *field)
{
    return strcmp(field, RECEIPT_NONE) == 0 ? NULL : field;
}

static void answer_abort(struct once *o)
{
    const struct receipt *r = &o->receipt;
    const struct overload overload = o->machine.overload;
    const bool is_marked = strcmp(r->sqlstate, RECEIPT_REPEATABLE) == 0;
    answer(o, 409,
           json_pack("{s:s, s:s, s:o, s:b, s:s*, s:s*, s:o*, s:o*}", "status", "aborted", "reason",
                     r->reason, "message", refusal_sentence(r->sentence), "repeatable",
                     is_marked || block_reason_passes(r->reason), "txid", unless_none(r->txid),
                     "sqlstate", is_marked ? NULL : unless_none(r->sqlstate), "retry_after",
                     overload.at == BOTTLENECK_NONE
                         ? NULL
                         : json_integer(overload_retry_after_s(overload)),
                     "closed", overload_closure(overload, o->attempt.hot_op)));
}

void answer_earlier_abort(struct once *o)
{
    o->receipt = o->attempts.abort;
    request_set_header(o->request, "Assent-Replayed", "true");
    answer_abort(o);
}

static void answer_verdict(struct once *o)
{
    const struct verdict *v = &o->machine.verdict;
    struct refusal no;
    if (o->machine.replayed)
        request_set_header(o->request, "Assent-Replayed", "true");
    if (v->loss != NULL)
        o->loss = loss_describe(v->loss);
    switch (v->kind) {
    case VERDICT_ABORTED:
        answer_abort(o);
        break;
    case VERDICT_UNKNOWN:
    case VERDICT_FORGOTTEN: /* No abort in a receipt is presumed, so this does not occur. */
        answer_error(o, ASSENT_UNREACHABLE, LOSSES_UNKNOWN);
        break;
    case VERDICT_PART_MAY_BE_LOST:
        refuse(&no, 504, "FORGOTTEN",
               "the transaction has committed, but %s %s, and cannot show its part; do not repeat "
               "it, compare the tables, and see 'assent status'",
               database_name(o, v->node),
               o->machine.inquiry.may_have_expired ? "may have deleted the evidence of its old id"
                                                   : "has failed over or was restored");
        answer_refusal(o, &no);
        break;
    case VERDICT_COMMITTED:
    case VERDICT_KEYS_MAY_BE_LOST:
    case VERDICT_MIXED:
        if (!results_wanted(&o->plan) || o->results != NULL)
            answer_commit(json_incref(o->results), NULL, o);
        else
            results_recover(&(struct results_recovery){
                .request = o->request,
                .plan = &o->plan,
                .receipt_key = writer_view(&o->key),
                .version = version_of(o),
                .origin = o->machine.facts.source == SOURCE_EVIDENCE ? RECEIPT_COPY : o->origin,
                .timeout_ms = id_timeout_ms(&o->machine, clock_now_us()),
                .done = answer_commit,
                .arg = o});
    }
}

/* ---- other answers ---- */

static void answer_forgotten(struct once *o, bool refused)
{
    const struct inquiry *q = &o->machine.inquiry;
    const struct loss_text loss = loss_describe(&q->loss);
    struct refusal no;
    refuse(&no, 504, "FORGOTTEN", "%s, so this id may have committed and lost its receipt. %s%s%s",
           q->loss.to_ms != 0 ? loss.text
           : q->forced        ? "an operator has forced an outcome since the id was generated"
                              : "the id is older than the participants of its databases",
           o->machine.request.verb == ID_DELETE
               ? "No database or service has evidence of it. If the transaction includes a "
                 "database, repeat it under the same id; otherwise inspect the data"
               : "This request has changed nothing. Inspect the data before you use a new id",
           refused ? ". It has failed because: " : "", refused ? o->attempt.why : "");
    answer_refusal(o, &no);
}

/* An abort of another body says nothing against this one, which may commit under another id. */
static void answer_reused(struct once *o)
{
    const enum verdict_kind kind = o->machine.verdict.kind;
    struct refusal no;
    refuse(&no, 422, "ID_REUSED",
           "a transaction with a different body has %s under this id; use a new id only if you "
           "intend a second transaction",
           kind == VERDICT_ABORTED ? "aborted" : "committed");
    json_t *json = refusal_json(&no);
    json_object_set_new(json, "repeatable", json_boolean(kind == VERDICT_ABORTED));
    json_object_set_new(json, "outcome",
                        json_string(kind == VERDICT_ABORTED ? "aborted"
                                    : kind == VERDICT_MIXED ? "mixed"
                                    : kind == VERDICT_COMMITTED || kind == VERDICT_KEYS_MAY_BE_LOST
                                        ? "committed"
                                        : "unknown"));
    add_committed_in(o, json);
    answer(o, no.code, json);
}

static void answer_later(struct once *o)
{
    const struct inquiry *q = &o->machine.inquiry;
    char why[768] = LOSSES_UNKNOWN "; send the request again";
    if (o->machine.finding == INQUIRY_PART_PENDING)
        snprintf(why, sizeof why,
                 "the transaction has committed, but %s cannot tell yet whether it has its part; "
                 "send the request again",
                 database_name(o, q->silent));
    else if (o->machine.finding == INQUIRY_NO_ANSWER)
        snprintf(
            why, sizeof why,
            "%s, and %s cannot tell yet whether this id was among them; send the request again",
            loss_describe(&q->loss).text, database_name(o, q->silent));
    answer_error(o, ASSENT_UNREACHABLE, why);
}

void answer_machine(struct once *o)
{
    const struct id_machine *m = &o->machine;
    struct refusal no;
    overload_count(o->request->gateway,
                   m->overload.at != BOTTLENECK_NONE ? m->overload : m->retry.overload, 0);
    switch (o->machine.answer) {
    case ID_JUDGED:
        answer_verdict(o);
        break;
    case ID_NO_OUTCOME:
        answer(o, 404,
               json_pack("{s:s, s:s, s:b, s:s+}", "status", "unknown", "reason", "NOT_FOUND",
                         "repeatable", false, "message",
                         o->attempts.has_abort
                             ? "an attempt of this id has aborted, and another may follow; repeat "
                               "the block, or cancel the id with DELETE"
                             : "this id has no outcome, because the request was never sent, is "
                               "still in progress, or has expired; send it again, or cancel it "
                               "with DELETE",
                         txid_warning(o)));
        break;
    case ID_REUSED:
        answer_reused(o);
        break;
    case ID_EXISTS:
        refuse(&no, 412, "PRECONDITION",
               "If-None-Match is false because this id has committed; use GET to see the outcome");
        answer_refusal(o, &no);
        break;
    case ID_UNRESOLVED:
        if (o->machine.finding == INQUIRY_FORGOTTEN)
            answer_forgotten(o, id_is_refused(&o->machine));
        else
            answer_later(o);
        break;
    case ID_FAILED:
        answer_error(o, o->attempt.status, o->attempt.why);
        break;
    case ID_TURNED_AWAY:
        answer(o, 503,
               overload_answer(o->request, o->machine.retry.overload, o->attempt.hot_op,
                               o->attempt.why));
        break;
    case ID_OUTAGE:
        refuse(&no, 424, assent_status_name(o->attempt.status), "%s", o->attempt.why);
        answer_refusal(o, &no);
        break;
    case ID_UNREADABLE:
        if (o->read.status == ASSENT_DENIED || o->read.status == ASSENT_MALFORMED)
            answer_unusable_receipts(o, o->read.status, o->read.why);
        else
            answer_error(o, o->read.status, o->read.why);
    }
}
