#include <stdio.h>

#include "lib/base/number.h"
#include "lib/protocol/sql/sql_text.h"
#include "participant/database/postgresql/session.h"

/* As in the catalogue pg_type; they never change. */
enum { BOOL = 16, BYTEA = 17, INT8 = 20, INT2 = 21, INT4 = 23, FLOAT4 = 700, FLOAT8 = 701 };
enum { TIMESTAMPTZ = 1184, NUMERIC = 1700 };

static enum sql_column column_of(Oid type)
{
    static const struct {
        Oid type, array;
        enum sql_column column;
    } scalars[] = {{BOOL, 1000, COLUMN_BOOLEAN},
                   {1082, 1182, COLUMN_DATE},
                   {1083, 1183, COLUMN_TIME},
                   {1114, 1115, COLUMN_TIMESTAMP},
                   {TIMESTAMPTZ, 1185, COLUMN_TIMESTAMPTZ},
                   {2950, 2951, COLUMN_UUID},
                   {114, 199, COLUMN_JSON},
                   {3802, 3807, COLUMN_JSON}};
    for (size_t i = 0; i < sizeof scalars / sizeof scalars[0]; i++)
        if (type == scalars[i].type || type == scalars[i].array)
            return type == scalars[i].type ? scalars[i].column : SQL_ARRAY_OF(scalars[i].column);
    if (type == 1005 || type == 1007 || type == 1016 || type == 1021 || type == 1022 ||
        type == 1231)
        return COLUMN_NUMBERS;
    if (type == 1003 || type == 1009 || type == 1014 || type == 1015)
        return COLUMN_TEXTS;
    return type == 1001 ? COLUMN_BYTEAS : COLUMN_PLAIN;
}

/* That of the same literal: of text the server finds it out. */
static Oid pg_type_of(const assent_value *value)
{
    int64_t n;
    if (value->type == ASSENT_BOOLEAN || value->type == ASSENT_TIMESTAMP)
        return value->type == ASSENT_BOOLEAN ? BOOL : TIMESTAMPTZ;
    if (value->type != ASSENT_NUMBER)
        return value->type == ASSENT_BYTES ? BYTEA : 0;
    if (!number_parse(sql_value_bytes(value), &n))
        return NUMERIC;
    return n >= INT32_MIN && n <= INT32_MAX ? INT4 : INT8;
}

/* The server parses a cached statement again when a table is altered, but with the types that it
 * once found out for its parameters; and a string such as 'now' keeps its first meaning. */
static bool describe(const struct sql_statement *s, struct writer *key)
{
    for (uint32_t i = 0; i < s->parameters; i++) {
        const Oid type = pg_type_of(&s->parameter[i]);
        if (type == 0)
            return false;
        writer_u32(key, type);
    }
    return !sql_text_has_string(SQL_POSTGRESQL, s->text);
}

static bool parse(struct connection *c, int entry, const struct sql_statement *s)
{
    struct postgresql *pg = (struct postgresql *)c;
    char name[QUERY_BYTES], drop[QUERY_BYTES];
    char *text = memcpy(xcalloc(s->text.len + 1, 1), s->text.data, s->text.len);
    Oid *type = xcalloc(s->parameters, sizeof *type);
    for (uint32_t i = 0; i < s->parameters; i++)
        type[i] = pg_type_of(&s->parameter[i]);
    snprintf(name, sizeof name, STATEMENT_CACHE_NAME, entry);
    snprintf(drop, sizeof drop, "DEALLOCATE " STATEMENT_CACHE_NAME, entry);
    if (pg->parsed[entry])
        PQclear(PQexec(pg->conn, drop));
    PGresult *result = PQprepare(pg->conn, name, text, (int)s->parameters, type);
    pg->parsed[entry] = pg_is_good(result);
    PQclear(result);
    free(type);
    free(text);
    return pg->parsed[entry];
}

struct statement_cache pg_statement_cache(void)
{
    return (struct statement_cache){
        .dialect = SQL_POSTGRESQL, .describe = describe, .parse = parse};
}

bool pg_send_statement(struct postgresql *pg, const struct sql_statement *s)
{
    const uint32_t n = s->parameters;
    Oid *type = xcalloc(n + 1, sizeof *type);
    const char **value = xcalloc(n + 1, sizeof *value);
    int *length = xcalloc(2 * n + 1, sizeof *length), *binary = length + n;
    struct writer texts = {0};
    writer_raw(&texts, s->text.data, s->text.len);
    writer_u8(&texts, 0);
    for (uint32_t i = 0; i < n; i++) {
        writer_raw(&texts, s->parameter[i].data, s->parameter[i].len);
        writer_u8(&texts, 0);
    }
    for (size_t i = 0, at = s->text.len + 1; i < n; at += s->parameter[i++].len + 1) {
        value[i] = s->parameter[i].type == ASSENT_NULL ? NULL : (const char *)texts.data + at;
        length[i] = (int)s->parameter[i].len;
        binary[i] = s->parameter[i].type == ASSENT_BYTES;
        type[i] = pg_type_of(&s->parameter[i]);
    }
    char name[QUERY_BYTES];
    const int entry = pg->uses_cache ? statement_cache_find(&pg->cache, s) : STATEMENT_NOT_CACHED;
    snprintf(name, sizeof name, STATEMENT_CACHE_NAME, entry);
    const int queued = entry == STATEMENT_NOT_CACHED
                           ? PQsendQueryParams(pg->conn, (const char *)texts.data, (int)n, type,
                                               value, length, binary, 0)
                           : PQsendQueryPrepared(pg->conn, name, (int)n, value, length, binary, 0);
    writer_free(&texts);
    free(length);
    free(value);
    free(type);
    return queued != 0;
}

static bool take_value(struct job *job, const PGresult *result, int row, int column)
{
    const Oid type = PQftype(result, column);
    struct bytes text =
        bytes_of(PQgetvalue(result, row, column), (size_t)PQgetlength(result, row, column));
    bool number = type == INT2 || type == INT4 || type == INT8 || type == FLOAT4 ||
                  type == FLOAT8 || type == NUMERIC;
    if (PQgetisnull(result, row, column))
        return job_value(job, ASSENT_NULL, text);
    if (type != BYTEA)
        return job_value(job, number ? ASSENT_NUMBER : ASSENT_TEXT, text);
    unsigned char *data = PQunescapeBytea(text.data, &text.len);
    bool fits = data == NULL ? job_fail(job, ASSENT_OVERLOADED, "the participant is out of memory")
                             : job_value(job, ASSENT_BYTES, bytes_of(data, text.len));
    PQfreemem(data);
    return fits;
}

bool pg_take_rows(struct job *job, const PGresult *result)
{
    bool fits = true;
    for (int i = (int)job_run(job)->columns; i < PQnfields(result) && fits; i++)
        fits = job_column(job, PQfname(result, i), column_of(PQftype(result, i)));
    for (int i = 0; i < PQntuples(result) * PQnfields(result) && fits; i++)
        fits = take_value(job, result, i / PQnfields(result), i % PQnfields(result));
    return fits;
}
