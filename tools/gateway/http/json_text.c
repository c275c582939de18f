#include "tools/gateway/http/json_text.h"

#include "lib/base/number.h"
#include "lib/base/utf8.h"

/* Parsed, the three bytes "{}," take some hundred: the size of a body does not bound its memory. */
#define VALUES_MAX  200000u
#define VALUE_BYTES 256u /* a parsed value and its share of a step of the plan */
#define MEMBERS_MAX 8u   /* of an object that is written here */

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

/* What follows gives the same bytes as json_dumps() with JSON_COMPACT, which takes several times as
 * long: it looks for cycles, and decodes every character. Whatever needs care is left to it. */

static void write_by_jansson(const json_t *json, size_t flags, struct writer *out)
{
    json_dump_callback(json, append, out, JSON_COMPACT | JSON_ENCODE_ANY | flags);
}

static bool needs_no_escape(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.data[i] < ' ' || text.data[i] > '~' || text.data[i] == '"' || text.data[i] == '\\')
            return false;
    return true;
}

static void write_quoted(struct bytes text, struct writer *out)
{
    writer_u8(out, '"');
    writer_raw(out, text.data, text.len);
    writer_u8(out, '"');
}

static bool is_ascii(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.data[i] > 0x7f)
            return false;
    return true;
}

static void write_escaped(struct bytes text, struct writer *out)
{
    static const char letter['\\' + 1] = {['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f',
                                          ['\r'] = 'r', ['"'] = '"',  ['\\'] = '\\'};
    writer_u8(out, '"');
    for (size_t i = 0; i < text.len; i++) {
        const uint8_t c = text.data[i];
        if (c < sizeof letter && letter[c] != 0)
            writer_raw(out, (char[]){'\\', letter[c]}, 2);
        else if (c < ' ')
            writer_raw(out, (char[]){'\\', 'u', '0', '0', "01"[c >> 4], "0123456789ABCDEF"[c & 15]},
                       6);
        else
            writer_u8(out, c);
    }
    writer_u8(out, '"');
}

static void write_object(json_t *object, size_t flags, struct writer *out)
{
    struct {
        struct bytes name;
        json_t *value;
    } member[MEMBERS_MAX];
    size_t n = 0;
    for (void *i = json_object_iter(object); i != NULL; i = json_object_iter_next(object, i)) {
        const struct bytes name = bytes_of_text(json_object_iter_key(i));
        if (n == MEMBERS_MAX || !needs_no_escape(name)) {
            write_by_jansson(object, flags, out);
            return;
        }
        size_t at = n++;
        for (; flags == JSON_SORT_KEYS && at > 0 && bytes_compare(name, member[at - 1].name) < 0;
             at--)
            member[at] = member[at - 1];
        member[at].name = name;
        member[at].value = json_object_iter_value(i);
    }
    writer_u8(out, '{');
    for (size_t i = 0; i < n; i++) {
        if (i > 0)
            writer_u8(out, ',');
        write_quoted(member[i].name, out);
        writer_u8(out, ':');
        json_text_write(member[i].value, flags, out);
    }
    writer_u8(out, '}');
}

static void write_array(const json_t *array, size_t flags, struct writer *out)
{
    writer_u8(out, '[');
    for (size_t i = 0; i < json_array_size(array); i++) {
        if (i > 0)
            writer_u8(out, ',');
        json_text_write(json_array_get(array, i), flags, out);
    }
    writer_u8(out, ']');
}

void json_text_write(json_t *json, size_t flags, struct writer *out)
{
    const struct bytes text = bytes_of(json_string_value(json), json_string_length(json));
    char digits[WIDE_TEXT_BYTES];
    if (json_is_object(json))
        write_object(json, flags, out);
    else if (json_is_array(json))
        write_array(json, flags, out);
    else if (json_is_string(json) && needs_no_escape(text))
        write_quoted(text, out);
    else if (json_is_string(json) && is_ascii(text))
        write_escaped(text, out);
    else if (json_is_integer(json)) {
        const char *number = number_text(json_integer_value(json), digits);
        writer_raw(out, number, strlen(number));
    } else
        write_by_jansson(json, flags, out);
}
