/* MariaDB gets each statement as a string for PREPARE or EXECUTE IMMEDIATE, so it can be nothing
 * but one statement. MySQL has no such way that takes values, so its statements are sent as text,
 * with a literal in place of each placeholder. */
#include <stdio.h>

#include "lib/protocol/sql/sql_lexer.h"
#include "participant/database/mariadb/session.h"

#define BINARY_CHARSET 63

#define DECIMAL_DIGITS_MAX 65

/* The server would clamp a longer literal without an error, so that one is written as a double. */
static void append_number(struct writer *w, struct bytes digits)
{
    writer_raw(w, digits.data, digits.len);
    if (digits.len > DECIMAL_DIGITS_MAX + strlen("-.") &&
        memchr(digits.data, 'e', digits.len) == NULL &&
        memchr(digits.data, 'E', digits.len) == NULL)
        writer_format(w, "e0");
}

/* CONVERT_TZ returns its argument unchanged outside of the years of Unix time. A time in another
 * year gets the offset of the same day in the nearest leap year among them.
 *
 * In the hour that daylight saving time repeats, the server takes a local time for only one of its
 * two instants. For the other one, the sum overflows, and the error quotes the text. */
static void append_timestamp(struct writer *w, struct bytes value)
{
    char utc[32], like[32];
    snprintf(utc, sizeof utc, "%.*s", (int)value.len - 1, (const char *)value.data);
    const bool early = strncmp(utc, "1971", 4) < 0, late = strncmp(utc, "2037", 4) > 0;
    snprintf(like, sizeof like, "%.4s%s", early ? "1972" : late ? "2036" : utc, utc + 4);
    writer_format(w,
                  "(CAST('%s' AS DATETIME(6)) + INTERVAL TIMESTAMPDIFF(SECOND, '%s', "
                  "CONVERT_TZ('%s', '+00:00', @@time_zone))",
                  utc, like, like);
    if (!early && !late)
        writer_format(w,
                      " + SIGN(~0 + ('" AMBIGUOUS_TIME "' <> '' AND CONVERT_TZ(CONVERT_TZ('%s', "
                      "'+00:00', @@time_zone), @@time_zone, '+00:00') <> CAST('%s' AS "
                      "DATETIME(6)))) - 1",
                      utc, utc);
    writer_format(w, " SECOND)");
}

void maria_append_value(struct writer *w, assent_type type, struct bytes value)
{
    if (type == ASSENT_NULL || type == ASSENT_BOOLEAN) {
        value = type == ASSENT_NULL ? bytes_of_text("NULL") : value;
        writer_raw(w, value.data, value.len);
        return;
    }
    if (type == ASSENT_NUMBER || type == ASSENT_TIMESTAMP) {
        (type == ASSENT_NUMBER ? append_number : append_timestamp)(w, value);
        return;
    }
    /* Values are hex: no mode of the server, and no broken character, reads that otherwise.
     * Without a character set, MySQL would take the bytes as an integer in a numeric context. */
    writer_format(w, type == ASSENT_TEXT ? "_utf8mb4 X'" : "_binary X'");
    writer_reserve(w, 2 * value.len + 1);
    bytes_hex(value, (char *)w->data + w->len);
    w->len += 2 * value.len;
    writer_u8(w, '\'');
}

/* The server parses it again when a table is altered, and takes the types of each run's values. */
static bool parse(struct connection *c, int entry, const struct sql_statement *s)
{
    struct writer w = {0};
    writer_format(&w, "PREPARE " STATEMENT_CACHE_NAME " FROM ", entry);
    maria_append_value(&w, ASSENT_TEXT, s->text);
    bool parsed = mysql_real_query(maria_of(c)->conn, (const char *)w.data, w.len) == 0;
    writer_free(&w);
    return parsed;
}

struct statement_cache maria_statement_cache(void)
{
    return (struct statement_cache){.dialect = SQL_MARIADB, .parse = parse};
}

static void append_execute(struct mariadb *m, const struct sql_statement *s)
{
    struct writer *w = &m->message;
    const int entry = statement_cache_find(&m->cache, s);
    if (entry == STATEMENT_NOT_CACHED) {
        writer_format(w, "EXECUTE IMMEDIATE ");
        maria_append_value(w, ASSENT_TEXT, s->text);
    } else {
        writer_format(w, "EXECUTE " STATEMENT_CACHE_NAME, entry);
    }
    for (uint32_t k = 0; k < s->parameters; k++) {
        writer_format(w, k == 0 ? " USING " : ",");
        maria_append_value(w, s->parameter[k].type, sql_value_bytes(&s->parameter[k]));
    }
}

/* Returns NULL, or why the statement cannot be sent. The text ends with its last token, so no
 * comment can swallow what follows it in the message. */
static const char *append_literally(struct mariadb *m, const struct sql_statement *s)
{
    struct writer *w = &m->message;
    struct sql_lexer x = sql_lexer_of(SQL_MARIADB, s->text);
    size_t copied = 0, end = 0;
    if (m->plain_backslashes && memchr(s->text.data, '\\', s->text.len) != NULL)
        return "with NO_BACKSLASH_ESCAPES or ANSI_QUOTES, pass text with a backslash as a "
               "parameter";
    for (struct sql_token token;
         (token = sql_lexer_next(&x)).kind != TOKEN_END && !sql_token_is(token, TOKEN_MARK, ";");
         end = x.at) {
        const size_t number = sql_lexer_parameter(&x, token);
        if (number == 0 || number > s->parameters)
            continue;
        writer_raw(w, s->text.data + copied, x.at - 1 - copied);
        if (w->data[w->len - 1] != '-') /* Two minus signs and a space would begin a comment. */
            writer_u8(w, ' ');
        maria_append_value(w, s->parameter[number - 1].type,
                           sql_value_bytes(&s->parameter[number - 1]));
        writer_u8(w, ' ');
        copied = x.at;
    }
    writer_raw(w, s->text.data + copied, end - copied);
    if (x.unterminated)
        return "a quotation or a comment is not closed";
    return x.placeholders == s->parameters ? NULL : "each ? takes one parameter";
}

void maria_append_statement(struct mariadb *m, struct job *job, uint32_t index)
{
    const char *why = NULL;
    if (m->is_mysql)
        why = append_literally(m, &job_run(job)->statement[index]);
    else
        append_execute(m, &job_run(job)->statement[index]);
    if (why != NULL)
        job_fail_at(job, index + 1, ASSENT_SQL_FAILED, "%s", why);
}

assent_type maria_type_of(const MYSQL_FIELD *column)
{
    if (IS_NUM(column->type))
        return ASSENT_NUMBER;
    bool string = column->type >= MYSQL_TYPE_TINY_BLOB || column->type == MYSQL_TYPE_VARCHAR ||
                  column->type == MYSQL_TYPE_BIT;
    return string && column->charsetnr == BINARY_CHARSET ? ASSENT_BYTES : ASSENT_TEXT;
}

/* MariaDB sends JSON and UUID columns as text, with an attribute. */
static bool has_attribute(const MYSQL_FIELD *column, enum mariadb_field_attr_t which,
                          const char *value)
{
    MARIADB_CONST_STRING text = {0};
    return mariadb_field_attr(&text, column, which) == 0 &&
           bytes_equal(bytes_of(text.str, text.length), bytes_of_text(value));
}

enum sql_column maria_column_of(const MYSQL_FIELD *column)
{
    if (column->type == MYSQL_TYPE_DATE || column->type == MYSQL_TYPE_TIME)
        return column->type == MYSQL_TYPE_DATE ? COLUMN_DATE : COLUMN_TIME;
    if (column->type == MYSQL_TYPE_DATETIME || column->type == MYSQL_TYPE_TIMESTAMP)
        return COLUMN_TIMESTAMP;
    if (column->type == MYSQL_TYPE_JSON ||
        has_attribute(column, MARIADB_FIELD_ATTR_FORMAT_NAME, "json"))
        return COLUMN_JSON;
    return has_attribute(column, MARIADB_FIELD_ATTR_DATA_TYPE_NAME, "uuid") ? COLUMN_UUID
                                                                            : COLUMN_PLAIN;
}
