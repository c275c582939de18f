#include "tools/gateway/ids/once.h"

#include <inttypes.h>
#include <sys/param.h>

#include "clients/c/admin.h"
#include "lib/base/number.h"
#include "lib/protocol/admission/refusals.h"
#include "lib/system/clock.h"
#include "lib/wire/random.h"
#include "tools/gateway/ids/driver.h"

#define PREFIX_BYTES_MAX 256
#define TIME_DIGITS      12u

/* NULL: the request was refused. */
static struct once *once_new(struct request *r)
{
    struct gateway *g = r->gateway;
    uint32_t timeout_ms = g->options.client.timeout_ms;
    struct refusal no;
    if (!once_check_id(r->rest, &no) ||
        !target_time(&r->target, "timeout", REQUEST_TIMEOUT_MS_MAX, &timeout_ms, &no)) {
        request_refuse(r, &no);
        return NULL;
    }
    struct once *o = xcalloc(1, sizeof *o);
    o->request = r;
    o->db = g->db;
    writer_raw(&o->key, g->options.receipts, strlen(g->options.receipts));
    writer_raw(&o->key, r->rest.data, r->rest.len);
    o->receipt = receipt_of_commit(g->options.keep_ids_ms);
    admin_retry_begin(g->db, RETRY_SPARE_END, timeout_ms, &o->machine.retry);
    uv_timer_init(g->loop, &o->pause);
    o->pause.data = o;
    return o;
}

/* The gateway and the client packages generate ids that end with the time and random digits. */
static uint64_t time_in(struct bytes id, uint64_t now_ms, uint32_t keep_ms)
{
    for (size_t len = TIME_DIGITS + 16; len <= TIME_DIGITS + 24 && len <= id.len; len += 8) {
        const char *end = (const char *)id.data + id.len - len;
        char digits[TIME_DIGITS + 1] = "";
        memcpy(digits, end, TIME_DIGITS);
        const uint64_t ms = strtoull(digits, NULL, 16);
        if (strspn(end, "0123456789abcdef") == len && ms <= now_ms + ID_CLOCKS_MS &&
            ms + keep_ms >= now_ms)
            return ms;
    }
    return UINT64_MAX;
}

/* The name of a branch may be that of an earlier cluster, so only its end is read. */
static bool id_of_branch(const char *name, struct txid *id)
{
    const char *end = strrchr(name, '-');
    return end != NULL && bytes_from_hex(end + 1, id->b, TXID_BYTES) && txid_valid(id);
}

static void list_steps(const struct plan *plan, struct id_request *out)
{
    out->write = xcalloc(plan->steps + 1, sizeof *out->write);
    out->branch = xcalloc(plan->steps + 1, sizeof *out->branch);
    for (size_t i = 0; i < plan->steps; i++) {
        const struct step *s = &plan->step[i];
        out->has_work |= s->kind == STEP_SQL || s->kind == STEP_CALL;
        if (s->kind == STEP_EVENT)
            out->write[out->writes++] = bytes_of_text(s->topic);
        else if (step_writes(s))
            out->write[out->writes++] = s->key;
        else if (s->kind == STEP_BRANCH)
            out->branches += id_of_branch(s->branch, &out->branch[out->branches]);
    }
}

static bool is_forwarded(const struct request *r)
{
    static const char *const headers[] = {"Forwarded",          "Via",
                                          "X-Forwarded-For",    "X-Forwarded-Proto",
                                          "X-Forwarded-Prefix", "X-Real-IP"};
    bool found = r->head.is_http_1_0; /* Unless it is told otherwise, nginx uses HTTP/1.0. */
    for (size_t i = 0; i < sizeof headers / sizeof *headers; i++)
        found |= request_header(r, headers[i]) != NULL;
    return found;
}

static void date(const struct request *r, struct id_request *out)
{
    const char *age = request_header(r, "Idempotency-Age");
    const uint64_t now_ms = clock_wall_ms();
    int64_t age_ms;
    out->seen_ms = out->made_ms = time_in(r->rest, now_ms, out->keep_ms);
    if (age != NULL) { /* An age that cannot be read still shows that this is a repeat. */
        const bool good = number_parse(bytes_of_text(age), &age_ms) && (uint64_t)age_ms < now_ms;
        out->seen_ms = MIN(out->seen_ms, good ? now_ms - (uint64_t)age_ms : 0);
    }
    for (size_t i = 0; i < out->branches; i++)
        out->seen_ms = MIN(out->seen_ms, txid_ms(&out->branch[i]));
    if (out->settles && out->seen_ms == UINT64_MAX) /* Its commit request may have any age. */
        out->seen_ms = 0;
    out->may_have_copies = age != NULL || out->settles || is_forwarded(r);
    /* No receipt is older than its id, however long ago the block has begun. */
    const uint64_t oldest_ms = out->made_ms != UINT64_MAX ? out->made_ms : out->seen_ms;
    out->may_be_repeat = age != NULL || out->settles || oldest_ms < now_ms - ID_REPEAT_MS;
}

static void start(struct once *o, enum id_verb verb)
{
    struct id_request *request = &o->machine.request;
    snprintf(o->id.body, sizeof o->id.body, "%.16s", verb == ID_PUT ? o->plan.fingerprint : "0");
    o->id.keep_ms = o->receipt.keep_ms;
    *request =
        (struct id_request){.verb = verb,
                            .settles = request->settles,
                            .keep_ms = o->receipt.keep_ms,
                            .only_if_absent = verb != ID_GET && request_only_if_absent(o->request),
                            .has_parts = o->plan.has_sql,
                            .has_branch = o->plan.has_branch,
                            .no_wait = o->plan.no_wait};
    list_steps(&o->plan, request);
    date(o->request, request);
    o->id.is_brief = request->made_ms != UINT64_MAX;
    request->is_stale = o->id.is_brief && request->made_ms + ID_STALE_MS < clock_wall_ms();
    once_drive(o);
}

/* The gateway's own refusal takes the place of a first attempt that has failed. */
static void end_wait(struct once *o)
{
    struct id_machine *m = &o->machine;
    m->overload = o->pass.refusal;
    if (m->overload.at != BOTTLENECK_NONE) {
        m->failure = o->attempt.status = ASSENT_OVERLOADED;
        snprintf(o->attempt.why, sizeof o->attempt.why, "%s", overload_describe(m->overload).text);
    }
    start(o, ID_PUT);
}

static void on_turn(uv_idle_t *turn)
{
    struct gateway *g = turn->data;
    const uint64_t now_us = clock_now_us();
    intake_turn(&g->intake);
    for (const struct pass *p; (p = intake_next(&g->intake, now_us)) != NULL;)
        end_wait(p->owner);
    if (!intake_is_spent(&g->intake))
        uv_idle_stop(turn);
}

static uint64_t flow_of(const struct once *o)
{
    const char *token = request_header(o->request, "Authorization");
    const char *label = o->trace.context.label;
    const uint64_t flow = flow_key(o->plan.steps, label, strlen(label));
    return token == NULL ? flow : flow_key(flow, token, strlen(token));
}

/* A block does not wait, because it has prepared. */
static void await_turn(struct once *o)
{
    struct gateway *g = o->request->gateway;
    const struct retry *retry = &o->machine.retry;
    o->pass = (struct pass){.owner = o, .limit = {retry->began_us, retry->deadline_us, false}};
    if (o->plan.has_branch ||
        intake_enter(&g->intake, &o->pass, flow_of(o), retry->began_us) != PASS_WAITING)
        end_wait(o);
    if (intake_is_spent(&g->intake))
        uv_idle_start(&g->intake_turn, on_turn);
}

/* NULL: the request was refused. */
static struct once *once_with_body(struct request *r)
{
    const struct bytes receipts = bytes_of_text(r->gateway->options.receipts);
    struct refusal no;
    struct once *o = once_new(r);
    if (o == NULL)
        return NULL;
    if (!commit_trace_begin(&o->trace, r, &no) ||
        !plan_parse(writer_view(&r->body), receipts, &o->plan, &no) ||
        !preferences_read(r, &o->preferences, &no)) {
        answer_refusal(o, &no);
        return NULL;
    }
    memcpy(o->receipt.fingerprint, o->plan.fingerprint, RECEIPT_FINGERPRINT_TEXT);
    return o;
}

void once_commit(struct request *r)
{
    struct once *o = once_with_body(r);
    if (o == NULL)
        return;
    o->slots = slots_claim(r, &o->plan);
    await_turn(o);
}

void once_outcome(struct request *r)
{
    struct refusal no;
    struct once *o = once_new(r);
    if (o == NULL)
        return;
    bool chooses = false;
    if (!target_flag(&r->target, "attempts", &chooses, &no)) {
        answer_refusal(o, &no);
        return;
    }
    o->attempts.purpose = chooses ? ATTEMPTS_CHOOSE : ATTEMPTS_LOOK_UP;
    start(o, ID_GET);
}

/* The parameter makes sure that a body which a proxy has dropped is missed. */
void once_cancel(struct request *r)
{
    struct refusal no;
    bool settles = false;
    if (!target_flag(&r->target, "settle", &settles, &no) ||
        (!settles && r->body.len > 0 &&
         !refuse_invalid(&no, "this request takes no body, unless it has settle=true"))) {
        request_refuse(r, &no);
        return;
    }
    struct once *o = settles ? once_with_body(r) : once_new(r);
    if (o == NULL)
        return;
    o->machine.request.settles = settles;
    o->attempts.purpose = settles ? ATTEMPTS_ONLY_ONE : ATTEMPTS_CANCEL;
    start(o, settles ? ID_PUT : ID_DELETE);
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
