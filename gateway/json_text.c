#include "gateway/json_text.h"

#include "system/encoding.h"

/* Parsed, the three bytes "{}," take some hundred: the size of a body does not bound its memory. */
#define VALUES_MAX 200000u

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

json_t *json_text_read(struct bytes text, struct refusal *no)
{
    size_t mark = 0;
    json_error_t error;
    if (text.len == 0) {
        refuse_invalid(no, "the request has no body");
        return NULL;
    }
    const char *encoding = encoding_shown(text, &mark);
    if (encoding != NULL) {
        refuse(no, 400, "MALFORMED", "the body is in %s: send UTF-8", encoding);
        return NULL;
    }
    if (text.len > VALUES_MAX && count_values(text) > VALUES_MAX) {
        refuse(no, 413, "TOO_LARGE", "the body has more than %u JSON values", VALUES_MAX);
        return NULL;
    }
    json_t *json = json_loadb((const char *)text.data + mark, text.len - mark,
                              JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
    if (json == NULL)
        refuse(no, 400, "MALFORMED", "the body's JSON, line %d, column %d: %s%s", error.line,
               error.column, error.text,
               json_error_code(&error) == json_error_invalid_utf8
                   ? "; write what is not UTF-8 as {\"hex\": \"...\"}"
                   : "");
    return json;
}

static int append(const char *text, size_t len, void *out)
{
    writer_raw(out, text, len);
    return 0;
}

void json_text_write(const json_t *json, size_t flags, struct writer *out)
{
    json_dump_callback(json, append, out, JSON_COMPACT | flags);
}
