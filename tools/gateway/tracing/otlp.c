#include "tools/gateway/tracing/otlp.h"

enum wire_type { WIRE_VARINT = 0, WIRE_FIXED64 = 1, WIRE_BYTES = 2 };

/* The field numbers, each named after its message and its field. */
enum {
    REQUEST_RESOURCE_SPANS = 1,
    RESOURCE_SPANS_RESOURCE = 1,
    RESOURCE_SPANS_SCOPE_SPANS = 2,
    RESOURCE_ATTRIBUTES = 1,
    SCOPE_SPANS_SCOPE = 1,
    SCOPE_SPANS_SPANS = 2,
    SCOPE_NAME = 1,
    KEY_VALUE_KEY = 1,
    KEY_VALUE_VALUE = 2,
    ANY_VALUE_STRING = 1,
    SPAN_TRACE_ID = 1,
    SPAN_SPAN_ID = 2,
    SPAN_PARENT_SPAN_ID = 4,
    SPAN_NAME = 5,
    SPAN_KIND = 6,
    SPAN_START_TIME = 7,
    SPAN_END_TIME = 8,
    SPAN_ATTRIBUTES = 9,
    SPAN_STATUS = 15,
    STATUS_MESSAGE = 2,
    STATUS_CODE = 3,
};

enum { KIND_INTERNAL = 1, KIND_SERVER = 2, CODE_ERROR = 2 };

static void put_varint(struct writer *w, uint64_t value)
{
    for (; value >= 0x80; value >>= 7)
        writer_u8(w, (uint8_t)(value | 0x80));
    writer_u8(w, (uint8_t)value);
}

static void put_number(struct writer *w, unsigned field, enum wire_type type, uint64_t value)
{
    put_varint(w, field << 3 | type);
    (type == WIRE_FIXED64 ? writer_u64 : put_varint)(w, value);
}

static void put_bytes(struct writer *w, unsigned field, struct bytes value)
{
    put_number(w, field, WIRE_BYTES, value.len);
    writer_raw(w, value.data, value.len);
}

/* Frees the nested message. */
static void put_message(struct writer *w, unsigned field, struct writer *message)
{
    put_bytes(w, field, writer_view(message));
    writer_free(message);
}

static void put_attribute(struct writer *w, unsigned field, const char *name, const char *text)
{
    struct writer pair = {0}, value = {0};
    if (text == NULL || *text == '\0')
        return;
    put_bytes(&value, ANY_VALUE_STRING, bytes_of_text(text));
    put_bytes(&pair, KEY_VALUE_KEY, bytes_of_text(name));
    put_message(&pair, KEY_VALUE_VALUE, &value);
    put_message(w, field, &pair);
}

void otlp_write_span(struct writer *out, const struct otlp_span *span)
{
    struct writer w = {0}, status = {0};
    put_bytes(&w, SPAN_TRACE_ID, bytes_of(span->id.trace, sizeof span->id.trace));
    put_bytes(&w, SPAN_SPAN_ID, bytes_of(span->id.span, sizeof span->id.span));
    if (traceparent_present(&span->parent))
        put_bytes(&w, SPAN_PARENT_SPAN_ID, bytes_of(span->parent.span, sizeof span->parent.span));
    put_bytes(&w, SPAN_NAME, bytes_of_text(span->name));
    put_number(&w, SPAN_KIND, WIRE_VARINT, span->server ? KIND_SERVER : KIND_INTERNAL);
    put_number(&w, SPAN_START_TIME, WIRE_FIXED64, span->start_us * 1000);
    put_number(&w, SPAN_END_TIME, WIRE_FIXED64, span->end_us * 1000);
    for (int i = 0; i < OTLP_ATTRIBUTES_MAX; i++)
        put_attribute(&w, SPAN_ATTRIBUTES, span->attribute[i].name, span->attribute[i].value);
    if (span->error != NULL) {
        put_bytes(&status, STATUS_MESSAGE, bytes_of_text(span->error));
        put_number(&status, STATUS_CODE, WIRE_VARINT, CODE_ERROR);
        put_message(&w, SPAN_STATUS, &status);
    }
    put_message(out, SCOPE_SPANS_SPANS, &w);
}

void otlp_write_request(struct writer *out, json_t *resource, struct bytes spans)
{
    struct writer all = {0}, attributes = {0}, scope = {0}, scope_spans = {0};
    const char *name;
    const json_t *value;
    json_object_foreach (resource, name, value)
        put_attribute(&attributes, RESOURCE_ATTRIBUTES, name, json_string_value(value));
    put_message(&all, RESOURCE_SPANS_RESOURCE, &attributes);
    put_bytes(&scope, SCOPE_NAME, bytes_of_text("assent"));
    put_message(&scope_spans, SCOPE_SPANS_SCOPE, &scope);
    writer_raw(&scope_spans, spans.data, spans.len);
    put_message(&all, RESOURCE_SPANS_SCOPE_SPANS, &scope_spans);
    put_message(out, REQUEST_RESOURCE_SPANS, &all);
}
