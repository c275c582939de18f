#include "lib/protocol/sql/sql.h"

#include <stdio.h>

const char *sql_dialect_name(enum sql_dialect dialect)
{
    return dialect == SQL_POSTGRESQL ? "postgresql"
           : dialect == SQL_SERVICE  ? "service"
                                     : "mariadb";
}

enum sql_dialect sql_dialect_of(const char *url)
{
    static const struct {
        const char *scheme;
        enum sql_dialect dialect;
    } known[] = {{"postgresql", SQL_POSTGRESQL},
                 {"postgres", SQL_POSTGRESQL},
                 {"mariadb", SQL_MARIADB},
                 {"mysql", SQL_MARIADB},
                 {"mysql2", SQL_MARIADB}};
    url += strncmp(url, "jdbc:", strlen("jdbc:")) == 0 ? strlen("jdbc:") : 0;
    /* SQLAlchemy names its driver after a plus sign. */
    const struct bytes scheme = bytes_of(url, strcspn(url, "+:"));
    const char *end = url + strspn(url, "abcdefghijklmnopqrstuvwxyz0123456789_+");
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (bytes_equal(scheme, bytes_of_text(known[i].scheme)) && strncmp(end, "://", 3) == 0)
            return known[i].dialect;
    return SQL_NONE;
}

struct sql_key sql_key_for(enum sql_dialect dialect, const char *participant)
{
    struct sql_key key;
    snprintf(key.text, sizeof key.text, "%s:%.*s/", dialect == SQL_SERVICE ? "service" : "database",
             NAME_BYTES_MAX, participant);
    return key;
}

struct sql_key sql_key_mark(struct sql_key key, const char *mark)
{
    strncat(key.text, mark, sizeof key.text - strlen(key.text) - 1);
    return key;
}

bool sql_key_has(struct bytes key, const char *mark)
{
    return memmem(key.data, key.len, mark, strlen(mark)) != NULL;
}

/* A key has only two bytes left for this mark. */
struct sql_key sql_key_mark_after(struct sql_key key, int index)
{
    return sql_key_mark(key, (const char[]){'<', (char)('0' + index), '\0'});
}

int sql_key_after(struct bytes key)
{
    const bool is_marked = key.len >= 2 && key.data[key.len - 2] == '<';
    return is_marked && key.data[key.len - 1] >= '0' ? key.data[key.len - 1] - '0' : -1;
}

struct sql_key sql_key_of(const char *participant)
{
    return sql_key_for(SQL_NONE, participant);
}

/* ---- values, statements, rows ---- */

void sql_value_write(struct writer *w, assent_type type, struct bytes data)
{
    writer_u8(w, (uint8_t)type);
    if (type != ASSENT_NULL)
        writer_bytes(w, data);
}

static assent_value value_read(struct reader *r)
{
    uint8_t type = reader_u8(r);
    r->bad |= type > ASSENT_TIMESTAMP;
    if (r->bad || type == ASSENT_NULL)
        return (assent_value){ASSENT_NULL, NULL, 0};
    struct bytes data = reader_bytes(r, VALUE_BYTES_MAX);
    return (assent_value){(assent_type)type, data.data, data.len};
}

/* All that are left; the caller frees them. */
static assent_value *values_read(struct reader *r, size_t *n)
{
    *n = 0;
    for (struct reader ahead = *r; ahead.rest.len > 0 && !ahead.bad; ++*n)
        value_read(&ahead);
    assent_value *value = xcalloc(*n + 1, sizeof *value);
    for (size_t i = 0; i < *n; i++)
        value[i] = value_read(r);
    return value;
}

/* Passes over one of these characters, if it comes next. */
static bool take(struct bytes *rest, const char *characters)
{
    if (rest->len == 0 || rest->data[0] == 0 || strchr(characters, rest->data[0]) == NULL)
        return false;
    *rest = bytes_of(rest->data + 1, rest->len - 1);
    return true;
}

static bool take_digits(struct bytes *rest)
{
    bool any = false;
    while (take(rest, "0123456789"))
        any = true;
    return any;
}

bool sql_is_number(struct bytes text)
{
    take(&text, "-");
    if (!take(&text, "0") && !take_digits(&text))
        return false;
    if (take(&text, ".") && !take_digits(&text))
        return false;
    if (take(&text, "eE")) {
        take(&text, "+-");
        if (!take_digits(&text))
            return false;
    }
    return text.len == 0;
}

void sql_statement_write(struct writer *w, struct bytes text, int64_t expect_rows,
                         const assent_value *parameter, uint32_t parameters)
{
    writer_bytes(w, text);
    writer_u64(w, (uint64_t)expect_rows);
    for (uint32_t i = 0; i < parameters; i++)
        sql_value_write(w, parameter[i].type, sql_value_bytes(&parameter[i]));
}

bool sql_statement_read(struct bytes from, struct sql_statement *out)
{
    struct reader r = reader_of(from);
    size_t n;
    out->text = reader_bytes(&r, VALUE_BYTES_MAX);
    out->expect_rows = (int64_t)reader_u64(&r);
    out->parameter = values_read(&r, &n);
    out->parameters = (uint32_t)n;
    return reader_done(&r) && n <= SQL_PARAMETERS_MAX && out->expect_rows >= ASSENT_ANY_ROWS;
}

void sql_rows_write(struct writer *w, uint64_t count, uint32_t columns, struct bytes values)
{
    writer_u64(w, count);
    writer_u32(w, columns);
    writer_raw(w, values.data, values.len);
}

assent_value *sql_rows_read(struct bytes from, assent_rows *out)
{
    struct reader r = reader_of(from);
    size_t n;
    out->count = reader_u64(&r);
    out->columns = reader_u32(&r);
    assent_value *all = values_read(&r, &n);
    bool whole = out->columns == 0 ? n == 0 : n > 0 && n % out->columns == 0;
    if (!reader_done(&r) || !whole) {
        free(all);
        return NULL;
    }
    out->rows = n == 0 ? 0 : n / out->columns - 1;
    out->name = all;
    out->value = all + out->columns;
    return all;
}

const char *sql_column_name(uint8_t letter)
{
    static const char *const names[] = {
        [COLUMN_BOOLEAN] = "boolean",
        [SQL_ARRAY_OF(COLUMN_BOOLEAN)] = "boolean[]",
        [COLUMN_DATE] = "date",
        [SQL_ARRAY_OF(COLUMN_DATE)] = "date[]",
        [COLUMN_TIME] = "time",
        [SQL_ARRAY_OF(COLUMN_TIME)] = "time[]",
        [COLUMN_TIMESTAMP] = "timestamp",
        [SQL_ARRAY_OF(COLUMN_TIMESTAMP)] = "timestamp[]",
        [COLUMN_TIMESTAMPTZ] = "timestamptz",
        [SQL_ARRAY_OF(COLUMN_TIMESTAMPTZ)] = "timestamptz[]",
        [COLUMN_UUID] = "uuid",
        [SQL_ARRAY_OF(COLUMN_UUID)] = "uuid[]",
        [COLUMN_JSON] = "json",
        [SQL_ARRAY_OF(COLUMN_JSON)] = "json[]",
        [COLUMN_NUMBERS] = "number[]",
        [COLUMN_TEXTS] = "text[]",
        [COLUMN_BYTEAS] = "bytes[]",
    };
    return letter < sizeof names / sizeof names[0] && names[letter] != NULL ? names[letter] : "";
}

/* ---- names ---- */

#define NODE_DIGITS     3
#define TIMEOUT_UNIT_MS 100u
_Static_assert(SQL_BRANCH_MS_MAX / TIMEOUT_UNIT_MS <= UINT16_MAX, "a timeout fits two bytes");

struct txid sql_branch_id(uint64_t unix_ms, uint32_t timeout_ms, uint64_t random)
{
    const uint32_t units = (timeout_ms + TIMEOUT_UNIT_MS - 1) / TIMEOUT_UNIT_MS;
    return units == 0 ? txid_make(unix_ms, SQL_BRANCH_ROUTE, random)
                      : txid_make(unix_ms, SQL_TIMED_BRANCH_ROUTE, random << 16 | units);
}

uint32_t sql_branch_timeout_ms(const struct txid *id, uint32_t otherwise_ms)
{
    return txid_route(id) == SQL_TIMED_BRANCH_ROUTE ? (uint16_t)txid_half(id, 1) * TIMEOUT_UNIT_MS
                                                    : otherwise_ms;
}

/* After a timeout no time is left, and under overload the branches must make room. */
bool sql_abort_releases(assent_status reason)
{
    return reason == ASSENT_WRONG_PLACEMENT ||
           (assent_retryable(reason) && reason != ASSENT_TIMED_OUT && reason != ASSENT_OVERLOADED &&
            reason != ASSENT_CHANGED);
}

struct bytes sql_branch_value(const struct txid *id, node_id node,
                              uint8_t out[SQL_BRANCH_VALUE_BYTES_MAX])
{
    memcpy(out, id->b, TXID_BYTES);
    out[TXID_BYTES] = (uint8_t)(node >> 8);
    out[TXID_BYTES + 1] = (uint8_t)node;
    return bytes_of(out, node == 0 ? TXID_BYTES : SQL_BRANCH_VALUE_BYTES_MAX);
}

bool sql_branch_value_read(struct bytes value, struct txid *id, node_id *node)
{
    if (value.len != TXID_BYTES && value.len != SQL_BRANCH_VALUE_BYTES_MAX)
        return false;
    memcpy(id->b, value.data, TXID_BYTES);
    if (value.len > TXID_BYTES)
        *node = (node_id)(value.data[TXID_BYTES] << 8 | value.data[TXID_BYTES + 1]);
    return *node <= NODES_MAX;
}

struct sql_name sql_name_of(const uint8_t *cluster, node_id node, const struct txid *id)
{
    struct sql_name name;
    char cluster_hex[2 * SQL_CLUSTER_BYTES + 1], id_hex[2 * TXID_BYTES + 1] = "";
    bytes_hex(bytes_of(cluster, SQL_CLUSTER_BYTES), cluster_hex);
    if (id != NULL)
        bytes_hex(bytes_of(id->b, TXID_BYTES), id_hex);
    snprintf(name.text, sizeof name.text, "assent-%s-%0*x-%s", cluster_hex, NODE_DIGITS, node,
             id_hex);
    return name;
}

bool sql_name_read(const uint8_t *cluster, struct bytes name, node_id *node, struct txid *id)
{
    struct sql_name copy = {{0}};
    size_t id_at = strlen(sql_name_of(cluster, 0, NULL).text);
    if (name.len != id_at + 2 * TXID_BYTES)
        return false;
    memcpy(copy.text, name.data, name.len);
    *node = (node_id)strtoul(copy.text + id_at - NODE_DIGITS - 1, NULL, 16);
    return *node >= 1 && *node <= NODES_MAX &&
           bytes_from_hex(copy.text + id_at, id->b, TXID_BYTES) && txid_valid(id) &&
           strcmp(sql_name_of(cluster, *node, id).text, copy.text) == 0;
}

/* ---- the journal, and the statements of a branch ---- */

static size_t identifier_length(const char *text)
{
    const size_t len =
        strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-");
    return len <= SQL_IDENTIFIER_BYTES_MAX ? len : 0;
}

bool sql_journal_valid(const char *setting)
{
    size_t len = identifier_length(setting);
    if (len > 0 && setting[len] == '.') {
        setting += len + 1;
        len = identifier_length(setting);
    }
    return len > 0 && setting[len] == '\0';
}

struct sql_journal sql_journal_of(enum sql_dialect dialect, const char *setting)
{
    struct sql_journal journal = {SQL_JOURNAL_DEFAULT};
    if (setting == NULL)
        return journal;
    const char quote = dialect == SQL_MARIADB ? '`' : '"', *dot = strchr(setting, '.');
    if (strcmp(setting, SQL_JOURNAL_NONE) == 0)
        *journal.text = '\0';
    else if (dot == NULL)
        snprintf(journal.text, sizeof journal.text, "%c%s%c", quote, setting, quote);
    else
        snprintf(journal.text, sizeof journal.text, "%c%.*s%c.%c%s%c", quote, (int)(dot - setting),
                 setting, quote, quote, dot + 1, quote);
    return journal;
}

struct sql_branch_statements sql_branch_statements(enum sql_dialect dialect, const char *journal,
                                                   const char *name)
{
    struct sql_branch_statements s = {.begin = "BEGIN", .prepares = 1};
    if (dialect == SQL_POSTGRESQL) {
        snprintf(s.prepare[0], sizeof s.prepare[0], "PREPARE TRANSACTION '%s'", name);
        return s;
    }
    s.prepares = 3;
    snprintf(s.begin, sizeof s.begin, "XA START '%s'", name);
    snprintf(s.prepare[0], sizeof s.prepare[0], "INSERT INTO %s VALUES ('%s', '%s')",
             sql_journal_of(dialect, journal).text, name, name);
    snprintf(s.prepare[1], sizeof s.prepare[1], "XA END '%s'", name);
    /* Only MariaDB executes the comment. MySQL detaches a prepared transaction by default. */
    snprintf(s.prepare[2], sizeof s.prepare[2],
             "/*M! SET STATEMENT pseudo_slave_mode=1 FOR */ XA PREPARE '%s'", name);
    return s;
}
