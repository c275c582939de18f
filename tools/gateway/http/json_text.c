#include "tools/gateway/http/json_text.h"

#include "lib/base/number.h"
#include "lib/base/utf8.h"

/* Parsed, the three bytes "{}," take some hundred: the size of a body does not bound its memory. */
#define VALUES_MAX  200000u
#define VALUE_BYTES 256u /* a parsed value and its share of a step of the plan */

static size_t count_values(struct bytes text)
{
    size_t values = 0;
    bool quoted = false;
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        if (c == '\\')
            i++;
        else if (c == '"')
            quoted = !quoted;
        else if (!quoted && (c == ',' || c == '[' || c == '{'))
            values++;
    }
    return values;
}

size_t json_text_parsed_bytes(struct bytes text)
{
    const size_t values = count_values(text);
    return values > VALUES_MAX ? 0 : values * VALUE_BYTES;
}

json_t *json_text_read(struct bytes text, struct refusal *no)
{
    json_error_t error;
    if (text.len == 0) {
        refuse_invalid(no, "the request has no body; send the transaction as JSON");
        return NULL;
    }
    text = utf8_without_mark(text);
    if (memchr(text.data, 0, text.len) != NULL) {
        refuse(no, 400, "MALFORMED", "the body has zero bytes, as text in UTF-16 does; send UTF-8");
        return NULL;
    }
    if (text.len > VALUES_MAX && count_values(text) > VALUES_MAX) {
        refuse(no, 413, "TOO_LARGE", "the body has more than %u JSON values; split the transaction",
               VALUES_MAX);
        return NULL;
    }
    json_t *json = json_loadb((const char *)text.data, text.len,
                              JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
    if (json == NULL)
        refuse(no, 400, "MALFORMED", "the body is not valid JSON at line %d, column %d: %s%s",
               error.line, error.column, error.text,
               json_error_code(&error) == json_error_invalid_utf8
                   ? "; if a key or value is not UTF-8, write it as {\"hex\": \"...\"}"
                   : "");
    return json;
}

static int append(const char *text, size_t len, void *out)
{
    writer_raw(out, text, len);
    return 0;
}

void json_text_write(json_t *json, size_t flags, struct writer *out)
{
    json_dump_callback(json, append, out, JSON_COMPACT | JSON_ENCODE_ANY | flags);
}
