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
    RESPONSE_PARTIAL_SUCCESS = 1,
    PARTIAL_SUCCESS_REJECTED_SPANS = 1,
    PARTIAL_SUCCESS_ERROR_MESSAGE = 2,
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

static uint64_t get_varint(struct reader *r)
{
    uint64_t value = 0;
    for (unsigned shift = 0, byte = 0x80; byte >= 0x80 && shift < 64 && !r->bad; shift += 7) {
        byte = reader_u8(r);
        value |= (uint64_t)(byte & 0x7f) << shift;
    }
    return value;
}

/* Returns the field's number or length, or 0 if it is absent. Responses have only two types. */
static uint64_t get_field(struct bytes message, unsigned field, enum wire_type type,
                          struct bytes *content)
{
    *content = bytes_of_text("");
    for (struct reader r = reader_of(message); r.rest.len > 0;) {
        const uint64_t tag = get_varint(&r), value = get_varint(&r);
        if (r.bad || ((tag & 7) != WIRE_VARINT && (tag & 7) != WIRE_BYTES))
            break;
        const size_t len = (tag & 7) == WIRE_VARINT ? 0 : value < r.rest.len ? value : r.rest.len;
        if (tag == (field << 3 | type)) {
            *content = bytes_of(r.rest.data, len);
            return value;
        }
        r.rest = bytes_of(r.rest.data + len, r.rest.len - len);
    }
    return 0;
}

uint64_t otlp_read_response(struct bytes response, struct bytes *message)
{
    struct bytes partial, none;
    get_field(response, RESPONSE_PARTIAL_SUCCESS, WIRE_BYTES, &partial);
    get_field(partial, PARTIAL_SUCCESS_ERROR_MESSAGE, WIRE_BYTES, message);
    return get_field(partial, PARTIAL_SUCCESS_REJECTED_SPANS, WIRE_VARINT, &none);
}
