#include "participant/database/adapter/state/context.h"

#include <stdarg.h>

#include "lib/wire/ops_codec.h"

struct participant *context_core(const struct adapter *a)
{
    return a->host.core(a->host.arg);
}

const struct map *context_map(const struct adapter *a)
{
    return participant_map(context_core(a));
}

struct drain_order context_drain_order(const struct adapter *a)
{
    return a->host.drain == NULL ? (struct drain_order){0} : a->host.drain();
}

bool context_is_draining(const struct adapter *a)
{
    const struct drain_order order = context_drain_order(a);
    return order.drained || order.moves;
}

struct sql_name context_name(const struct adapter *a, const struct txid *id)
{
    return sql_name_of(a->config.cluster, a->config.self, id);
}

node_id context_last_node(const struct adapter *a)
{
    node_id node = NODES_MAX;
    while (node > a->config.self && a->host.node_name(node) == NULL)
        node--;
    return node;
}

const char *context_own_name(const struct adapter *a)
{
    const char *name = a->host.node_name(a->config.self);
    return name == NULL ? "DATABASE" : name;
}

void context_tell_core(struct adapter *a, struct event e)
{
    e.now_us = a->now_us;
    e.wall_ms = a->wall_ms;
    a->host.step(a->host.arg, &e, &a->from_core);
}

void context_tell_coordinators(struct adapter *a, struct msg *m)
{
    const struct participant_config *config = participant_config_of(context_core(a));
    for (int i = 0; i < config->coordinators; i++)
        effect_send(a->effects, addr_node(config->coordinator[i]), msg_ref(m));
    msg_unref(m);
}

void context_submit(struct adapter *a, struct job *job, struct timer *timer, uint64_t deadline_us)
{
    timer->kind = TIMER_JOB;
    timer->owner = job;
    timer_set(&a->timers, timer, deadline_us);
    a->host.submit(job);
}

struct effect *context_note(struct effects *effects, uint32_t id, struct writer *body)
{
    const struct txid key = record_id(id);
    return effect_persist(effects, RECORD_DATABASE, &key, 0, writer_blob(body));
}

void context_waits(const struct adapter *a, const struct txid *txid, enum stage stage,
                   const struct txid *ahead)
{
    if (a->host.waits != NULL)
        a->host.waits(txid, stage, ahead);
}

struct msg *context_reply(const struct asker *asker, struct blob *results)
{
    struct msg *m = msg_new(MSG_READ_RESULT, NULL);
    m->read_result.request = asker->request;
    m->read_result.results = results;
    return m;
}

struct msg *context_reply_value(const struct asker *asker, struct writer *value)
{
    const struct result result = {
        .found = true, .key = bytes_of_text("-"), .value = writer_view(value)};
    struct msg *m = context_reply(asker, results_encode(&result, 1));
    writer_free(value);
    return m;
}

struct msg *context_status(const struct asker *asker, assent_status status, const char *detail)
{
    struct msg *m = context_reply(asker, NULL);
    m->read_result.status = status;
    m->read_result.detail = detail == NULL ? NULL : blob_new(bytes_of_text(detail));
    return m;
}

void context_answer(struct adapter *a, const struct asker *asker, assent_status status,
                    const char *detail)
{
    effect_send(a->effects, asker->from, context_status(asker, status, detail));
}

void context_log(const struct adapter *a, const char *event, const char *format, ...)
{
    struct sentence s;
    va_list args;
    va_start(args, format);
    vsnprintf(s.text, sizeof s.text, format, args);
    va_end(args);
    a->host.warn(event, s.text);
}

void context_warn(struct status *status, const char *format, ...)
{
    char line[3 * DETAIL_BYTES_MAX];
    va_list args;
    int at = snprintf(line, sizeof line, "database_warning.%d ", status->warnings++);
    va_start(args, format);
    vsnprintf(line + at, sizeof line - (size_t)at, format, args);
    va_end(args);
    if (status->text->len + strlen(line) < STATUS_BYTES)
        writer_format(status->text, "%s\n", line);
}
