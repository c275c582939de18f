#include "tools/gateway/api/payloads.h"

#include "lib/base/json_scan.h"
#include "lib/base/limits.h"
#include "lib/base/utf8.h"
#include "tools/gateway/http/json_text.h"

static json_t *parse(struct bytes text)
{
    return json_loadb((const char *)text.data, text.len,
                      JSON_DECODE_ANY | JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, NULL);
}

static bool contains(struct bytes text, const char *part)
{
    return text.len > 0 && memmem(text.data, text.len, part, strlen(part)) != NULL;
}

static bool is_string(struct bytes value, const char *wanted)
{
    if (value.len == 0 || *value.data != '"')
        return false;
    if (!contains(value, "\\"))
        return bytes_equal(bytes_of(value.data + 1, value.len - 2), bytes_of_text(wanted));
    json_t *json = parse(value);
    const bool same = json != NULL && strcmp(json_string_value(json), wanted) == 0;
    json_decref(json);
    return same;
}

/* Returns an empty text unless the value is an object with this member. */
static struct bytes member_of(struct bytes object, const char *name)
{
    for (bool more = json_scan_mark(&object, '{'); more; more = json_scan_mark(&object, ',')) {
        const bool found = is_string(json_scan_value(&object), name);
        json_scan_mark(&object, ':');
        const struct bytes value = json_scan_value(&object);
        if (found)
            return value;
    }
    return bytes_of(NULL, 0);
}

/* Numbers for which this holds enter a fingerprint by their value, as in stored receipts. */
static bool survives_parsing(struct bytes number)
{
    char text[32];
    json_t *json = parse(number);
    snprintf(text, sizeof text, "%.*g", JSON_TEXT_EXACT_DIGITS, json_real_value(json));
    const bool survives = json != NULL && strtod(text, NULL) == json_real_value(json);
    json_decref(json);
    return survives;
}

/* Needless escapes are removed, so that they do not count against the limit of a payload. */
static void copy_scalar(struct bytes scalar, struct writer *exact, struct writer *parsable)
{
    json_t *string = contains(scalar, "\\") ? parse(scalar) : NULL;
    if (string != NULL)
        json_text_write(string, 0, exact);
    else
        writer_raw(exact, scalar.data, scalar.len);
    json_decref(string);
    if (*scalar.data == '"' || survives_parsing(scalar))
        writer_raw(parsable, scalar.data, scalar.len);
    else
        writer_format(parsable, "\"\\u0000%.*s\"", (int)scalar.len, (const char *)scalar.data);
}

/* A payload that exceeds the limit is cut short soon after it, and is refused later. */
static void copy_payload(struct bytes rest, struct writer *payloads, struct writer *parsable)
{
    struct writer exact = {0};
    const size_t start = parsable->len;
    while (!json_scan_end(&rest) && exact.len <= SERVICE_PAYLOAD_BYTES_MAX) {
        const uint8_t c = *rest.data;
        if (strchr("{}[]:,", c) != NULL && json_scan_mark(&rest, (char)c)) {
            writer_u8(&exact, c);
            writer_u8(parsable, c);
        } else {
            copy_scalar(json_scan_value(&rest), &exact, parsable);
        }
    }
    json_t *json = parse(bytes_of(parsable->data + start, parsable->len - start));
    if (json == NULL) { /* For example, it has a name twice, or half of a surrogate pair. */
        json = json_sprintf("%c%.*s", 0, (int)exact.len, (const char *)exact.data);
        parsable->len = start;
        json_text_write(json, 0, parsable);
    }
    json_decref(json);
    writer_bytes(payloads, writer_view(&exact));
    writer_free(&exact);
}

void payloads_extract(struct bytes body, struct writer *payloads, struct writer *parsable)
{
    body = utf8_without_mark(body);
    /* The letters of "call" can also be written as escapes. */
    if (!(contains(body, "\"call") || contains(body, "\\u006")) ||
        json_text_parsed_bytes(body) == 0 || !json_scan_valid(body))
        return;
    const uint8_t *copied = body.data;
    struct bytes ops = member_of(body, "ops");
    for (bool more = json_scan_mark(&ops, '['); more; more = json_scan_mark(&ops, ',')) {
        const struct bytes op = json_scan_value(&ops), payload = member_of(op, "payload");
        if (payload.len == 0 || !is_string(member_of(op, "op"), "call"))
            continue;
        writer_raw(parsable, copied, (size_t)(payload.data - copied));
        copy_payload(payload, payloads, parsable);
        copied = payload.data + payload.len;
    }
    if (copied != body.data)
        writer_raw(parsable, copied, body.len - (size_t)(copied - body.data));
}
