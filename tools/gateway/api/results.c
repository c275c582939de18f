#include "tools/gateway/api/results.h"

#include <assent/service.h>
#include <assent/uv.h>

#include "clients/c/admin.h"
#include "lib/system/clock.h"
#include "tools/common/show.h"
#include "tools/gateway/api/render.h"

/* The scans of a commit share the room of one answer; read again, each has its own. */
#define RECOVERED_BYTES_MAX (32u << 20)
#define ENTRY_JSON_BYTES    1024u /* in memory, without key and value */

bool results_wanted(const struct plan *p)
{
    for (size_t i = 0; i < p->steps; i++)
        if (step_has_result(&p->step[i]))
            return true;
    return false;
}

/* An add is read before it is committed, when it has no version yet. */
static json_t *render_one(const struct step *s, const assent_entry *entry)
{
    json_t *json = render_entry(entry);
    if (s->kind == STEP_ADD)
        json_object_del(json, "version");
    return json;
}

static json_t *lost(const char *why)
{
    return json_pack("{s:o}", "lost", refusal_sentence(why));
}

static json_t *rows_of(const assent_txn *t, size_t statement)
{
    assent_rows rows;
    return assent_txn_rows(t, statement, &rows) == ASSENT_OK ? statement_rows(t, statement, &rows)
                                                             : lost(assent_error());
}

static json_t *call_result_of(const assent_txn *t, const char *service)
{
    const void *result;
    size_t len;
    if (assent_txn_call_result(t, service, &result, &len) != ASSENT_OK)
        return lost(assent_error());
    return json_pack("{s:s, s:o}", "service", service, "result",
                     command_json_bytes(bytes_of(result, len)));
}

struct reads {
    const struct plan *plan;
    json_t *results; /* It has one element for each step. */
};

static void add_read(uint32_t op, const assent_entry *entry, void *arg)
{
    const struct reads *reads = arg;
    const struct step *step = &reads->plan->step[op];
    if (step->kind == STEP_SCAN)
        render_range_add(json_array_get(reads->results, op), entry);
    else
        json_array_set_new(reads->results, op, render_one(step, entry));
}

json_t *results_of(const struct plan *p, const assent_txn *t)
{
    if (assent_txn_read_status(t) != ASSENT_OK)
        return NULL;
    json_t *results = json_array();
    for (size_t i = 0, statements = 0; i < p->steps; i++) {
        enum step_kind kind = p->step[i].kind;
        json_array_append_new(results, kind == STEP_SQL    ? rows_of(t, statements++)
                                       : kind == STEP_CALL ? call_result_of(t, p->step[i].service)
                                       : kind == STEP_SCAN ? render_range(NULL)
                                                           : json_null());
    }
    admin_txn_each_read(t, add_read, &(struct reads){p, results});
    return results;
}

struct recovery {
    struct results_recovery how;
    assent *db;
    uint64_t deadline_us;
    int neighbours_read;
    size_t bytes;
    json_t *results; /* so far: its size is the step that is next */
};

static void recover_next(struct recovery *r);

static bool reserve(struct recovery *r, const assent_list *list, struct refusal *no)
{
    size_t memory = 0;
    for (size_t i = 0; i < assent_list_size(list); i++) {
        const assent_entry *entry = assent_list_entry(list, i);
        r->bytes += sizeof *entry + entry->key_len + entry->value_len;
        memory += ENTRY_JSON_BYTES + 2 * (entry->key_len + entry->value_len); /* in hex */
    }
    return request_reserve(r->how.request, memory, no);
}

static void give_up(struct recovery *r, const struct refusal *no)
{
    json_decref(r->results);
    r->how.done(NULL, no, r->how.arg);
    free(r);
}

/* Returns true if it has ended the recovery, because a later request may get the results. */
static bool postpone(struct recovery *r, assent_status status, const char *why)
{
    struct refusal no;
    if (!assent_retryable(status) && !assent_maybe_committed(status) && status != ASSENT_NO_MEMORY)
        return false;
    refuse(&no, 503, assent_status_name(status),
           "the transaction has committed, but its results cannot be read now; send the same "
           "request again: %s",
           why);
    give_up(r, &no);
    return true;
}

static void on_read(assent_status status, assent_list *list, const char *why, void *arg)
{
    struct recovery *r = arg;
    const struct step *s = &r->how.plan->step[json_array_size(r->results)];
    struct refusal no;
    if (!reserve(r, list, &no)) {
        assent_list_free(list);
        give_up(r, &no);
        return;
    }
    if (postpone(r, status, why)) {
        assent_list_free(list);
        return;
    }
    if (status != ASSENT_OK && status != ASSENT_NOT_FOUND)
        json_array_append_new(r->results, lost(why));
    else if (s->kind == STEP_SCAN)
        json_array_append_new(r->results, render_range(list));
    else
        json_array_append_new(r->results, render_one(s, assent_list_entry(list, 0)));
    assent_list_free(list);
    if (clock_now_us() >= r->deadline_us && json_array_size(r->results) < r->how.plan->steps)
        postpone(r, ASSENT_TIMED_OUT, "reading them needs a longer timeout");
    else
        recover_next(r);
}

static assent_read_options snapshot_at(const struct recovery *r, assent_ts ts, uint32_t limit)
{
    const uint64_t now_us = clock_now_us();
    const uint64_t left_us = r->deadline_us > now_us ? r->deadline_us - now_us : 0;
    return (assent_read_options){.level = ASSENT_SNAPSHOT,
                                 .snapshot = ts,
                                 .limit = limit,
                                 .timeout_ms = (uint32_t)(left_us / 1000 + 1)};
}

static bool is_overwritten(const struct plan *p, const struct step *s)
{
    for (const struct step *later = s + 1; later < p->step + p->steps; later++)
        if (step_writes(later) && bytes_equal(later->key, s->key))
            return true;
    return false;
}

/* Reads saw what was there just before the commit; an add gave what the commit left. NULL: it is
 * asked for. Else why not. */
static const char *ask(struct recovery *r, const struct step *s)
{
    if (s->kind == STEP_SQL)
        return "rows are returned only in the first response to a commit";
    if (s->kind == STEP_CALL)
        return "a service's result is returned only in the first response to a commit";
    if (r->how.origin == RECEIPT_COPY)
        return "the receipt was lost, restored from a backup or copied, and the cluster does not "
               "have "
               "the versions that the transaction read";
    if (r->bytes > RECOVERED_BYTES_MAX)
        return "the results are too large to read again within one request";
    if (s->kind == STEP_ADD && is_overwritten(r->how.plan, s))
        return "a later operation of the transaction wrote this key again";
    const assent_read_options options = snapshot_at(r, r->how.version.ts - (s->kind != STEP_ADD),
                                                    s->kind == STEP_SCAN ? (uint32_t)s->number : 0);
    const struct writer *start = &s->span.start, *end = &s->span.end;
    assent_status status =
        s->kind == STEP_SCAN
            ? assent_scan_with_uv(r->db, start->data, start->len, end->data, end->len, &options,
                                  on_read, r)
            : assent_get_with_uv(r->db, s->key.data, s->key.len, &options, on_read, r);
    return status == ASSENT_OK ? NULL : assent_error();
}

static void on_neighbour(assent_status status, assent_list *list, const char *why, void *arg)
{
    struct recovery *r = arg;
    if (postpone(r, status, why)) {
        assent_list_free(list);
        return;
    }
    if (status == ASSENT_OK && assent_list_size(list) > 0 &&
        memcmp(&assent_list_entry(list, 0)->version.txid, &r->how.version.txid,
               sizeof(assent_txid)) == 0)
        r->how.origin = RECEIPT_COPY;
    assent_list_free(list);
    recover_next(r);
}

/* A request writes one receipt, but a restore writes consecutive keys together. A receipt without a
 * tag is therefore a copy if its transaction also wrote the next or the previous receipt. Returns
 * true if a read has started. */
static bool ask_neighbour(struct recovery *r)
{
    assent_read_options options = snapshot_at(r, r->how.version.ts, 1);
    struct span rest = span_of_prefix(bytes_of_text(r->how.request->gateway->options.receipts));
    options.descending = r->neighbours_read++ > 0;
    const bool asked = span_pass(&rest, r->how.receipt_key, options.descending) &&
                       assent_scan_with_uv(r->db, rest.start.data, rest.start.len, rest.end.data,
                                           rest.end.len, &options, on_neighbour, r) == ASSENT_OK;
    span_free(&rest);
    return asked;
}

static void recover_next(struct recovery *r)
{
    const struct plan *plan = r->how.plan;
    while (r->how.origin == RECEIPT_UNTAGGED && r->neighbours_read < 2)
        if (ask_neighbour(r))
            return;
    while (json_array_size(r->results) < plan->steps) {
        const struct step *s = &plan->step[json_array_size(r->results)];
        const char *why = NULL;
        if (step_has_result(s) && (why = ask(r, s)) == NULL)
            return;
        json_array_append_new(r->results, why != NULL ? lost(why) : json_null());
    }
    r->how.done(r->results, NULL, r->how.arg);
    free(r);
}

void results_recover(const struct results_recovery *how)
{
    struct recovery *r = xmalloc(sizeof *r);
    *r = (struct recovery){.how = *how,
                           .db = how->request->gateway->db,
                           .deadline_us = clock_now_us() + how->timeout_ms * UINT64_C(1000),
                           .results = json_array()};
    recover_next(r);
}
