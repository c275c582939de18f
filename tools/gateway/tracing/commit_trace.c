#include "tools/gateway/tracing/commit_trace.h"

#include <sys/param.h>

#include "lib/system/clock.h"
#include "lib/wire/random.h"
#include "tools/gateway/tracing/exporter.h"

/* The client packages send the label as a preference. The caller frees the result, which is NULL if
 * there is no label. */
static char *encoded_label(const struct request *r)
{
    static const char name[] = "assent-label=";
    const char *header = request_header(r, "Assent-Label"), *list = request_header(r, "Prefer");
    if (header != NULL)
        return xstrdup(header);
    for (; list != NULL && *list != '\0'; list += strcspn(list, ",")) {
        list += strspn(list, ", \t");
        if (strncasecmp(list, name, strlen(name)) != 0)
            continue;
        const bool quoted = list[strlen(name)] == '"';
        char *label = xstrdup(list + strlen(name) + quoted);
        label[strcspn(label, quoted ? "\"" : ",; \t")] = '\0';
        return label;
    }
    return NULL;
}

static bool read_label(const struct request *r, char *out, struct refusal *no)
{
    char *text = encoded_label(r);
    struct bytes label;
    if (text == NULL)
        return true;
    const bool valid = percent_decode(text, &label) && label_valid(label);
    if (valid)
        memcpy(out, label.data, label.len);
    free(text);
    return valid || refuse_invalid(no, LABEL_RULE "; in a header, write a percent sign as %%25");
}

static struct traceparent child_of(struct traceparent parent)
{
    const uint64_t id = random_bits() | 1;
    memcpy(parent.span, &id, sizeof parent.span);
    return parent;
}

bool commit_trace_begin(struct commit_trace *out, const struct request *r, struct refusal *no)
{
    struct exporter *exporter = r->gateway->exporter;
    const char *header = request_header(r, "traceparent");
    const bool inherited = header != NULL && traceparent_parse(header, &out->caller);
    struct traceparent trace = out->context.parent = out->caller;
    out->context.id_hash = bytes_hash(r->rest);
    if (exporter != NULL && !inherited)
        memcpy(trace.trace, (uint64_t[]){random_bits() | 1, random_bits()}, sizeof trace.trace);
    if (exporter != NULL && exporter_samples(exporter, &trace, inherited)) {
        struct timespec now;
        clock_gettime(CLOCK_REALTIME, &now);
        trace.flags |= TRACE_SAMPLED;
        out->context.parent = child_of(trace);
        out->exporter = exporter;
        out->began_us = (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
        out->offset_us = out->began_us - clock_now_us();
    }
    return read_label(r, out->context.label, no);
}

/* Returns the span, which lies within its parent. An empty one is not exported. */
static struct otlp_span add_child(const struct commit_trace *t, const struct otlp_span *parent,
                                  const char *name, const char *node, uint64_t after_us,
                                  uint64_t us)
{
    const struct otlp_span span = {.name = name,
                                   .id = child_of(parent->id),
                                   .parent = parent->id,
                                   .start_us = MIN(parent->start_us + after_us, parent->end_us),
                                   .end_us = MIN(parent->start_us + after_us + us, parent->end_us),
                                   .attribute = {{"assent.node", node}}};
    if (us > 0)
        exporter_add(t->exporter, &span);
    return span;
}

void commit_trace_attempt(const struct commit_trace *t, assent_status status,
                          const assent_commit_info *info)
{
    char txid[ASSENT_TXID_TEXT];
    if (t->exporter == NULL)
        return;
    const uint64_t now_us = t->offset_us + clock_now_us();
    const struct otlp_span attempt = {
        .name = "assent.attempt",
        .id = child_of(t->context.parent),
        .parent = t->context.parent,
        .start_us = MAX(now_us - info->total_us, t->began_us),
        .end_us = now_us,
        .error = status == ASSENT_OK ? NULL : assent_status_name(status),
        .attribute = {{"assent.txid", assent_txid_text(&info->txid, txid)},
                      {"assent.node", info->coordinator}}};
    exporter_add(t->exporter, &attempt);
    for (const assent_part *p = info->part; p < info->part + info->parts; p++) {
        const uint64_t arrived_us = p->network_us / 2;
        const struct otlp_span vote =
            add_child(t, &attempt, "assent.vote", p->participant, 0,
                      (uint64_t)p->network_us + p->lock_wait_us + p->sync_us);
        add_child(t, &vote, "assent.lock", p->participant, arrived_us, p->lock_wait_us);
        add_child(t, &vote, "assent.prepare", p->participant, arrived_us + p->lock_wait_us,
                  p->sync_us);
    }
    if (info->quorum_us <= info->leader_us)
        add_child(t, &attempt, "assent.decision", info->coordinator,
                  info->leader_us - info->quorum_us, info->quorum_us);
}

/* The message of an answer can quote values, so only its reason is exported. */
void commit_trace_end(const struct commit_trace *t, const json_t *answer)
{
    if (t->exporter == NULL)
        return;
    const char *reason = json_string_value(json_object_get(answer, "reason"));
    const struct otlp_span span = {
        .name = "assent.commit",
        .id = t->context.parent,
        .parent = t->caller,
        .server = true,
        .start_us = t->began_us,
        .end_us = t->offset_us + clock_now_us(),
        .error = reason,
        .attribute = {{"assent.id", json_string_value(json_object_get(answer, "id"))},
                      {"assent.txid", json_string_value(json_object_get(answer, "txid"))},
                      {"assent.status", json_string_value(json_object_get(answer, "status"))},
                      {"assent.label", t->context.label},
                      {"error.type", reason}}};
    exporter_add(t->exporter, &span);
}
