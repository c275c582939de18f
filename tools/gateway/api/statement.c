#include "tools/gateway/api/statement.h"

#include <stdio.h>

#include "lib/base/number.h"
#include "tools/common/show.h"
#include "tools/gateway/http/json_text.h"
#include "tools/gateway/http/member.h"

static assent_value value_of(assent_type type, const json_t *string)
{
    return (assent_value){type, json_string_value(string), json_string_length(string)};
}

#define ARRAY_DEPTH_MAX 6 /* This is PostgreSQL's limit. */

/* A JSON number with a fraction has been a double. Returns NULL unless that has kept its digits. */
static json_t *fraction_text(double value)
{
    char text[32];
    snprintf(text, sizeof text, "%.*g", JSON_TEXT_EXACT_DIGITS, value);
    return strtod(text, NULL) == value ? json_string(text) : NULL;
}

/* Returns the caller's reference to the string that is the value, or NULL if `given` is no
 * value. */
static json_t *scalar_text(json_t *given, assent_type *type)
{
    json_t *number = json_object_get(given, "number"), *time = json_object_get(given, "timestamp");
    char digits[WIDE_TEXT_BYTES];
    *type = json_is_string(given)    ? ASSENT_TEXT
            : json_is_boolean(given) ? ASSENT_BOOLEAN
            : time != NULL           ? ASSENT_TIMESTAMP
                                     : ASSENT_NUMBER;
    if (json_is_boolean(given))
        return json_string(json_is_true(given) ? "true" : "false");
    if (json_is_integer(given))
        return json_string(number_text(json_integer_value(given), digits));
    if (json_is_real(given))
        return fraction_text(json_real_value(given));
    json_t *text = json_object_size(given) != 1 ? given : time != NULL ? time : number;
    return json_is_string(text) ? json_incref(text) : NULL;
}

static void append_quoted(struct writer *out, const json_t *string)
{
    const char *text = json_string_value(string);
    writer_u8(out, '"');
    for (size_t i = 0; i < json_string_length(string); i++) {
        if (text[i] == '"' || text[i] == '\\')
            writer_u8(out, '\\');
        writer_u8(out, (uint8_t)text[i]);
    }
    writer_u8(out, '"');
}

/* Appends an element of an array, or the whole array, in PostgreSQL's notation. */
static bool append_element(struct writer *out, json_t *given, int depth, struct refusal *no)
{
    assent_type type;
    struct bytes bytes;
    bool good = true;
    json_t *text = scalar_text(given, &type);
    if (text != NULL) {
        append_quoted(out, text);
    } else if (json_is_null(given)) {
        writer_format(out, "NULL");
    } else if (json_is_array(given)) {
        good = depth < ARRAY_DEPTH_MAX;
        writer_u8(out, '{');
        for (size_t i = 0; good && i < json_array_size(given); i++) {
            writer_raw(out, ",", i > 0);
            good = append_element(out, json_array_get(given, i), depth + 1, no);
        }
        writer_u8(out, '}');
    } else if (member_value_bytes(given, "parameters", &bytes, no)) {
        writer_format(out, "\\\\x");
        writer_reserve(out, 2 * bytes.len + 1);
        bytes_hex(bytes, (char *)out->data + out->len);
        out->len += 2 * bytes.len;
    } else {
        good = false;
    }
    json_decref(text);
    return good;
}

static json_t *array_text(json_t *given, assent_type *type, struct refusal *no)
{
    struct writer w = {0};
    *type = ASSENT_TEXT;
    json_t *text = append_element(&w, given, 0, no) ? json_stringn((char *)w.data, w.len) : NULL;
    writer_free(&w);
    return text;
}

static bool parse_parameter(json_t *all, size_t i, struct statement *s, struct refusal *no)
{
    json_t *given = json_array_get(all, i);
    assent_value *out = &s->parameter[i];
    assent_type type;
    struct bytes bytes;
    s->has_array |= json_is_array(given);
    json_t *text = json_is_array(given) ? array_text(given, &type, no) : scalar_text(given, &type);
    if (text != NULL) {
        json_array_set_new(all, i, text);
        *out = value_of(type, text);
    } else if (json_is_null(given)) {
        *out = (assent_value){.type = ASSENT_NULL};
    } else if (member_value_bytes(given, "parameters", &bytes, no)) {
        *out = (assent_value){ASSENT_BYTES, bytes.data, bytes.len};
    } else {
        return refuse_invalid(no,
                              "parameters[%zu] must be null, a string, a boolean, an integer, a "
                              "fraction of at most %d digits, {\"number\": \"19.99\"}, {\"hex\": "
                              "\"00ff\"}, {\"timestamp\": \"2026-01-31T23:59:59Z\"} or an array of "
                              "these; send JSON as a string",
                              i, JSON_TEXT_EXACT_DIGITS);
    }
    return true;
}

bool statement_parse(json_t *op, struct statement *out, struct refusal *no)
{
    json_t *parameters = json_object_get(op, "parameters");
    if (!member_text(op, "database", &out->database, no) ||
        !member_text(op, "statement", &out->text, no))
        return false;
    out->expect_rows = ASSENT_ANY_ROWS;
    if (member_given(op, "expect_rows") &&
        (!member_integer(op, "expect_rows", &out->expect_rows, no) || out->expect_rows < 0))
        return refuse_invalid(no, "\"expect_rows\" must be an integer that is 0 or more");
    if (parameters != NULL && !json_is_array(parameters))
        return refuse_invalid(no, "\"parameters\" must be an array");
    out->parameters = json_array_size(parameters);
    out->parameter = xcalloc(out->parameters, sizeof *out->parameter);
    for (size_t i = 0; i < out->parameters; i++)
        if (!parse_parameter(parameters, i, out, no))
            return false;
    return true;
}

static json_t *render_value(const assent_value *v)
{
    const struct bytes bytes = bytes_of(v->data, v->len);
    if (v->type == ASSENT_NULL)
        return json_null();
    if (v->type == ASSENT_TEXT)
        return command_json_bytes(bytes);
    if (v->type == ASSENT_NUMBER)
        return json_pack("{s:o}", "number", command_json_bytes(bytes));
    char *hex = xmalloc(2 * bytes.len + 1);
    bytes_hex(bytes, hex);
    json_t *json = json_pack("{s:s}", "hex", hex);
    free(hex);
    return json;
}

static json_t *render_values(const assent_value *value, size_t n)
{
    json_t *array = json_array();
    for (size_t i = 0; i < n; i++)
        json_array_append_new(array, render_value(&value[i]));
    return array;
}

/* Returns NULL if the values say all that is known about every column. */
static json_t *render_types(const assent_txn *t, size_t index, size_t columns)
{
    json_t *types = json_array();
    bool any = false;
    for (size_t i = 0; i < columns; i++) {
        const char *type = assent_txn_column_type(t, index, i);
        any |= *type != '\0';
        json_array_append_new(types, *type == '\0' ? json_null() : json_string(type));
    }
    if (!any)
        json_decref(types);
    return any ? types : NULL;
}

json_t *statement_rows(const assent_txn *t, size_t index, const assent_rows *rows)
{
    json_t *all = json_array();
    for (size_t i = 0; i < rows->rows; i++)
        json_array_append_new(all, render_values(&rows->value[i * rows->columns], rows->columns));
    return json_pack("{s:I, s:o, s:o*, s:o}", "count", (json_int_t)rows->count, "columns",
                     render_values(rows->name, rows->columns), "types",
                     render_types(t, index, rows->columns), "rows", all);
}
