#include "tools/gateway/api/plan.h"

#include <assent/service.h>

#include "clients/c/admin.h"
#include "lib/protocol/sql/candidate.h"
#include "tools/gateway/http/json_text.h"
#include "tools/gateway/http/member.h"
#include "tools/gateway/api/payloads.h"
#include "tools/gateway/api/render.h"
#include "lib/wire/hash.h"

static bool parse_key(json_t *op, struct step *s, struct refusal *no)
{
    return member_bytes(op, "key", &s->key, no);
}

static bool parse_put(json_t *op, struct step *s, struct refusal *no)
{
    return parse_key(op, s, no) && member_bytes(op, "value", &s->value, no);
}

static bool parse_add(json_t *op, struct step *s, struct refusal *no)
{
    assent_bounds *b = &s->bounds;
    b->has_lower = member_given(op, "min");
    b->has_upper = member_given(op, "max");
    return parse_key(op, s, no) && member_integer(op, "by", &s->number, no) &&
           (!b->has_lower || member_integer(op, "min", &b->lower, no)) &&
           (!b->has_upper || member_integer(op, "max", &b->upper, no)) &&
           (!member_given(op, "returns") || member_flag(op, "returns", &b->returns_value, no));
}

static bool parse_scan(json_t *op, struct step *s, struct refusal *no)
{
    if (member_given(op, "limit") &&
        (!member_integer(op, "limit", &s->number, no) || s->number < 1 || s->number > INT32_MAX))
        return refuse_invalid(no, "\"limit\" must be an integer from 1 to %d", INT32_MAX);
    return member_span(op, &s->span, no);
}

static bool parse_check(json_t *op, struct step *s, struct refusal *no)
{
    const char *version;
    bool exists;
    if (!parse_key(op, s, no))
        return false;
    if (json_object_size(op) != 3)
        return refuse_invalid(
            no, "a check must have exactly one of exists, value, version and at_least");
    if (member_given(op, "value")) {
        s->kind = STEP_VALUE;
        return member_bytes(op, "value", &s->value, no);
    }
    if (member_given(op, "at_least")) {
        s->kind = STEP_AT_LEAST;
        return member_integer(op, "at_least", &s->number, no);
    }
    if (member_given(op, "version")) {
        s->kind = STEP_VERSION;
        return (member_text(op, "version", &version, no) &&
                render_version_parse(version, &s->version)) ||
               refuse_invalid(no, "\"version\" must be a version that a read gave, unchanged");
    }
    bool read = member_flag(op, "exists", &exists, no);
    s->kind = exists ? STEP_EXISTS : STEP_ABSENT;
    return read;
}

/* A timestamp that has been a JSON number may have been rounded, up past a write. */
static bool parse_unchanged(json_t *op, struct step *s, struct refusal *no)
{
    if (!json_is_string(json_object_get(op, "since")) ||
        !member_integer(op, "since", &s->number, no) || s->number < 1)
        return refuse_invalid(no, "\"since\" must be the timestamp of a snapshot, as a string");
    return timestamp_check("since", (uint64_t)s->number, no) && member_span(op, &s->span, no);
}

static bool parse_event(json_t *op, struct step *s, struct refusal *no)
{
    return member_text(op, "topic", &s->topic, no) && parse_key(op, s, no) &&
           member_text(op, "type", &s->type, no) && member_bytes(op, "payload", &s->value, no);
}

static bool parse_sql(json_t *op, struct step *s, struct refusal *no)
{
    return statement_parse(op, &s->statement, no);
}

static bool parse_guard(json_t *op, struct step *s, struct refusal *no)
{
    return member_bytes(op, "name", &s->key, no);
}

static bool parse_branch(json_t *op, struct step *s, struct refusal *no)
{
    return member_text(op, "name", &s->branch, no);
}

static bool parse_call(json_t *op, struct step *s, struct refusal *no)
{
    return member_text(op, "service", &s->service, no) &&
           (json_object_get(op, "payload") != NULL ||
            refuse_invalid(no, "a call needs a \"payload\", which can be any JSON value"));
}

static const struct {
    const char *name, *members;
    enum step_kind kind;
    bool (*parse)(json_t *op, struct step *s, struct refusal *no);
} operations[] = {
    {"put", "op key value", STEP_PUT, parse_put},
    {"delete", "op key", STEP_DELETE, parse_key},
    {"add", "op key by min max returns", STEP_ADD, parse_add},
    {"get", "op key", STEP_GET, parse_key},
    {"scan", "op prefix start end limit", STEP_SCAN, parse_scan},
    {"check", "op key exists value version at_least", STEP_EXISTS, parse_check},
    {"unchanged", "op key prefix start end since", STEP_UNCHANGED, parse_unchanged},
    {"event", "op topic key type payload", STEP_EVENT, parse_event},
    {"sql", "op database statement parameters expect_rows", STEP_SQL, parse_sql},
    {"guard", "op name", STEP_GUARD, parse_guard},
    {"branch", "op name", STEP_BRANCH, parse_branch},
    {"call", "op service payload", STEP_CALL, parse_call},
};

static bool parse_step(json_t *op, struct step *s, struct refusal *no)
{
    const char *name;
    if (!member_text(op, "op", &name, no))
        name = "";
    for (size_t i = 0; i < sizeof operations / sizeof *operations; i++) {
        if (strcmp(name, operations[i].name) != 0)
            continue;
        s->kind = operations[i].kind;
        return member_only(op, operations[i].members, no) && operations[i].parse(op, s, no);
    }
    return refuse_invalid(no,
                          "an operation must be an object whose \"op\" is one of: put delete add "
                          "get scan check unchanged event sql guard branch call");
}

static bool refuse_step(size_t index, struct refusal *no)
{
    const struct refusal cause = *no;
    return refuse(no, cause.code, cause.reason, "ops[%zu]: %s", index, cause.message);
}

static void take_fingerprint(struct plan *p)
{
    struct writer text = {0};
    json_text_write(p->json, JSON_SORT_KEYS, &text);
    const struct bytes canonical = writer_view(&text);
    const struct hash hash = hash_of(&canonical, 1);
    bytes_hex(bytes_of(hash.b, RECEIPT_FINGERPRINT_TEXT / 2), p->fingerprint);
    writer_free(&text);
}

bool plan_parse(struct bytes body, struct bytes reserved, struct plan *out, struct refusal *no)
{
    struct writer parsable = {0};
    payloads_extract(body, &out->payloads, &parsable);
    struct reader payloads = reader_of(writer_view(&out->payloads));
    out->json = json_text_read(parsable.len > 0 ? writer_view(&parsable) : body, no);
    writer_free(&parsable);
    if (out->json == NULL || !member_only(out->json, "ops nowait", no))
        return false;
    if (member_given(out->json, "nowait") && !member_flag(out->json, "nowait", &out->no_wait, no))
        return false;
    const json_t *ops = json_object_get(out->json, "ops");
    if (json_array_size(ops) == 0)
        return refuse_invalid(no, "the body must be {\"ops\": [...]}, with at least one operation");
    if (json_array_size(ops) > PLAN_STEPS_MAX)
        return refuse(no, 413, "TOO_LARGE", "the transaction has more than %u operations; split it",
                      PLAN_STEPS_MAX);
    take_fingerprint(out);
    out->steps = json_array_size(ops);
    out->step = xcalloc(out->steps, sizeof *out->step);
    for (size_t i = 0; i < out->steps; i++) {
        struct step *s = &out->step[i];
        if (!parse_step(json_array_get(ops, i), s, no))
            return refuse_step(i, no);
        if (s->kind == STEP_CALL)
            s->value = reader_bytes(&payloads, UINT32_MAX);
        out->has_sql |= s->kind == STEP_SQL || s->kind == STEP_BRANCH || s->kind == STEP_CALL;
        out->has_branch |= s->kind == STEP_BRANCH;
        if (step_writes(s) && bytes_has_prefix(s->key, reserved))
            return refuse(no, 403, "DENIED",
                          "ops[%zu]: keys under %.*s are reserved for the gateway's receipts and "
                          "cannot be written",
                          i, (int)reserved.len, reserved.data);
    }
    return true;
}

void plan_free(struct plan *p)
{
    for (size_t i = 0; i < p->steps; i++) {
        span_free(&p->step[i].span);
        free(p->step[i].statement.parameter);
    }
    writer_free(&p->payloads);
    free(p->step);
    json_decref(p->json);
}

static assent_status build_step(const struct step *s, assent_txn *t)
{
    const struct bytes key = s->key, value = s->value;
    const struct writer *start = &s->span.start, *end = &s->span.end;
    const struct statement *sql = &s->statement;
    switch (s->kind) {
    case STEP_PUT:
        return assent_put(t, key.data, key.len, value.data, value.len);
    case STEP_DELETE:
        return assent_del(t, key.data, key.len);
    case STEP_ADD:
        return assent_add(t, key.data, key.len, s->number, &s->bounds);
    case STEP_GET:
        return assent_read(t, key.data, key.len);
    case STEP_SCAN:
        return assent_read_range(t, start->data, start->len, end->data, end->len,
                                 (uint32_t)s->number);
    case STEP_EXISTS:
        return assent_check_exists(t, key.data, key.len);
    case STEP_ABSENT:
        return assent_check_absent(t, key.data, key.len);
    case STEP_VALUE:
        return assent_check_value(t, key.data, key.len, value.data, value.len);
    case STEP_VERSION:
        return assent_check_version(t, key.data, key.len, &s->version);
    case STEP_AT_LEAST:
        return assent_check_at_least(t, key.data, key.len, s->number);
    case STEP_UNCHANGED:
        return assent_check_range(t, start->data, start->len, end->data, end->len,
                                  (assent_ts)s->number);
    case STEP_SQL:
        return assent_sql(t, sql->database, sql->text, sql->parameter, sql->parameters,
                          sql->expect_rows);
    case STEP_GUARD:
        return assent_guard(t, key.data, key.len);
    case STEP_BRANCH:
        return assent_branch_add(t, s->branch);
    case STEP_CALL:
        return assent_call(t, s->service, value.data, value.len);
    case STEP_EVENT:
        return assent_event(t, s->topic, key.data, key.len, s->type, value.data, value.len);
    }
    abort();
}

static bool lacks_arrays(const assent_txn *t, const char *database)
{
    const struct cluster_node *node = cluster_node_named(admin_txn_cluster(t), database);
    return node != NULL && node->database.dialect == SQL_MARIADB;
}

bool plan_build(const struct plan *p, assent_txn *t, struct refusal *no)
{
    if (p->no_wait)
        assent_txn_no_wait(t);
    for (size_t i = 0; i < p->steps; i++) {
        const struct step *s = &p->step[i];
        if (s->kind == STEP_UNCHANGED && !admin_txn_timestamp_possible(t, (assent_ts)s->number)) {
            refuse_status(no, ASSENT_CLOCK_AHEAD,
                          "\"since\" is in the future, so nothing would be "
                          "checked; give the timestamp of a snapshot");
            return refuse_step(i, no);
        }
        if (s->statement.has_array && lacks_arrays(t, s->statement.database)) {
            refuse_invalid(no, "only PostgreSQL has arrays; for a JSON column, send a string");
            return refuse_step(i, no);
        }
        assent_status status = build_step(s, t);
        if (status != ASSENT_OK) {
            refuse_status(no, status, assent_error());
            return refuse_step(i, no);
        }
    }
    return true;
}

node_id step_branch_node(const struct step *s, const struct view *v)
{
    node_id node;
    struct txid id;
    return s->kind == STEP_BRANCH &&
                   sql_name_read(v->cluster->id, bytes_of_text(s->branch), &node, &id)
               ? node
               : 0;
}

bool plan_is_outdated(const struct plan *p, const struct view *v)
{
    for (const struct step *s = p->step; s < p->step + p->steps; s++) {
        const node_id node = step_branch_node(s, v);
        if (node != 0 && cluster_node(v->cluster, node) == NULL)
            return true;
    }
    return false;
}

bool step_writes(const struct step *s)
{
    return s->kind == STEP_PUT || s->kind == STEP_DELETE || s->kind == STEP_ADD;
}

bool step_has_result(const struct step *s)
{
    return s->kind == STEP_GET || s->kind == STEP_SCAN || s->kind == STEP_SQL ||
           s->kind == STEP_CALL || s->bounds.returns_value;
}
