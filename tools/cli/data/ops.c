#include "tools/cli/data/ops.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <assent/service.h>

#include "lib/protocol/sql/sql.h"

/* What an operation takes: its words after the name, `optional` more of them at most. */
static const struct grammar {
    const char *name;
    enum command_op_kind kind;
    int words;
    int optional;
    const char *usage;
} grammars[] = {
    {"exists", COMMAND_EXISTS, 1, 0, "exists KEY"},
    {"absent", COMMAND_ABSENT, 1, 0, "absent KEY"},
    {"value", COMMAND_VALUE, 2, 0, "value KEY VALUE"},
    {"atleast", COMMAND_AT_LEAST, 2, 0, "atleast KEY N"},
    {"get", COMMAND_GET, 1, 0, "get KEY"},
    {"range", COMMAND_RANGE, 2, 1, "range FROM TO [LIMIT]"},
    {"put", COMMAND_PUT, 2, 0, "put KEY VALUE"},
    {"del", COMMAND_DEL, 1, 0, "del KEY"},
    {"event", COMMAND_EVENT, 4, 0, "event TOPIC KEY TYPE PAYLOAD"},
    {"sql", COMMAND_SQL, 2, COMMAND_PARAMETERS_MAX,
     "sql DATABASE 'STATEMENT' [PARAMETER]... [rows=N]"},
    {"guard", COMMAND_GUARD, 1, 0, "guard NAME"},
    {"branch", COMMAND_BRANCH, 1, 0, "branch NAME"},
    {"call", COMMAND_CALL, 2, 0, "call SERVICE 'JSON'"},
    {"nowait", COMMAND_NO_WAIT, 0, 0, "nowait"},
    {"add", COMMAND_ADD, 2, 3, "add KEY N ['>=LOWER'] ['<=UPPER'] [return]"},
};

#define GRAMMARS (sizeof grammars / sizeof grammars[0])
static bool number(const struct blob *word, int64_t *out, char *why, size_t why_size)
{
    if (command_words_integer(blob_bytes(word), out))
        return true;
    snprintf(why, why_size, "'%.*s' is not a whole number of 64 bits", command_words_shown(word),
             (const char *)word->data);
    return false;
}

/* ">=5", "<=5", "min=5", "max=5", "return" */
static bool bound(const struct blob *word, assent_bounds *bounds, char *why, size_t why_size)
{
    static const struct {
        const char *start;
        bool lower;
    } forms[] = {{">=", true}, {"<=", false}, {"min=", true}, {"max=", false}};
    struct bytes text = blob_bytes(word);
    if (bytes_equal(text, bytes_of_text("return"))) {
        bounds->returns_value = true;
        return true;
    }
    for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++) {
        size_t len = strlen(forms[i].start);
        if (!bytes_has_prefix(text, bytes_of_text(forms[i].start)) ||
            !command_words_integer(bytes_of(text.data + len, text.len - len),
                                   forms[i].lower ? &bounds->lower : &bounds->upper))
            continue;
        if (forms[i].lower)
            bounds->has_lower = true;
        else
            bounds->has_upper = true;
        return true;
    }
    snprintf(why, why_size, "'%.*s' is no bound that 'add' accepts: write '>=N', '<=N' or 'return'",
             command_words_shown(word), (const char *)word->data);
    return false;
}

/* The caller frees it. */
static char *text_of(struct bytes b)
{
    struct writer w = {0};
    writer_raw(&w, b.data, b.len);
    writer_u8(&w, 0);
    return (char *)w.data;
}

static bool take_prefix(struct bytes *word, const char *prefix)
{
    if (!bytes_has_prefix(*word, bytes_of_text(prefix)))
        return false;
    *word = bytes_of(word->data + strlen(prefix), word->len - strlen(prefix));
    return true;
}

/* Not "12e3", and no more digits than a DECIMAL has: such a word is more often an id. */
static bool is_plain_number(struct bytes word)
{
    return word.len <= 38 && sql_is_number(word) && memchr(word.data, 'e', word.len) == NULL &&
           memchr(word.data, 'E', word.len) == NULL;
}

/* "null", a number, "hex:00ff", "text:null", or any other text. False: bad hex. */
static bool write_parameter(struct writer *out, struct bytes word)
{
    if (take_prefix(&word, "hex:")) {
        char *hex = text_of(word);
        uint8_t *data = xmalloc(word.len / 2 + 1);
        bool good = bytes_from_hex(hex, data, word.len / 2);
        if (good)
            sql_value_write(out, ASSENT_BYTES, bytes_of(data, word.len / 2));
        free(data);
        free(hex);
        return good;
    }
    bool null =
        bytes_equal(word, bytes_of_text("null")) || bytes_equal(word, bytes_of_text("NULL"));
    assent_type type = null ? ASSENT_NULL : is_plain_number(word) ? ASSENT_NUMBER : ASSENT_TEXT;
    take_prefix(&word, "text:");
    sql_value_write(out, type, word);
    return true;
}

static bool fill_sql(struct command_op *op, const struct command_words *w, char *why,
                     size_t why_size)
{
    int words = w->n;
    int64_t rows = ASSENT_ANY_ROWS;
    struct bytes text = blob_bytes(w->word[2]), last = blob_bytes(w->word[words - 1]);
    const char *fault = NULL;
    if (words > 3 && (take_prefix(&last, "rows=") || take_prefix(&last, "expect_rows="))) {
        words--;
        if (!command_words_integer(last, &rows) || rows < 0)
            fault = "rows= takes a whole number, 0 or more";
    }
    if (text.len > 0 && memchr(text.data, 0, text.len) != NULL)
        fault = "the statement contains a zero byte";
    struct writer statement = {0};
    sql_statement_write(&statement, text, rows, NULL, 0);
    for (int i = 3; i < words; i++)
        if (!write_parameter(&statement, blob_bytes(w->word[i])))
            fault = "hex: needs two digits for each byte; to pass it as text, write text:hex:";
    if (statement.len > VALUE_BYTES_MAX)
        fault = "a statement and its parameters may have at most 1 MiB";
    op->value = blob_new(writer_view(&statement));
    writer_free(&statement);
    if (fault != NULL)
        snprintf(why, why_size, "sql: %s", fault);
    return fault == NULL;
}

static bool fill(struct command_op *op, const struct command_words *w, char *why, size_t why_size)
{
    int64_t limit = 0;
    switch (op->kind) {
    case COMMAND_VALUE:
    case COMMAND_PUT:
    case COMMAND_CALL:
        op->value = blob_ref(w->word[2]);
        return true;
    case COMMAND_RANGE:
        op->value = blob_ref(w->word[2]);
        if (w->n == 4 && !number(w->word[3], &limit, why, why_size))
            return false;
        if (limit < 0 || limit > UINT32_MAX) {
            snprintf(why, why_size, "the limit of a range must be from 0 to %u", UINT32_MAX);
            return false;
        }
        op->limit = (uint32_t)limit;
        return true;
    case COMMAND_AT_LEAST:
    case COMMAND_ADD:
        if (!number(w->word[2], &op->number, why, why_size))
            return false;
        for (int i = 3; i < w->n; i++)
            if (!bound(w->word[i], &op->bounds, why, why_size))
                return false;
        return true;
    case COMMAND_EVENT:
        op->about = blob_ref(w->word[2]);
        op->type = blob_ref(w->word[3]);
        op->value = blob_ref(w->word[4]);
        return true;
    case COMMAND_SQL:
        return fill_sql(op, w, why, why_size);
    case COMMAND_GUARD:
    case COMMAND_BRANCH:
    case COMMAND_NO_WAIT:
    case COMMAND_EXISTS:
    case COMMAND_ABSENT:
    case COMMAND_GET:
    case COMMAND_DEL:
        return true;
    }
    return true;
}

static const struct grammar *grammar_of(const struct blob *name)
{
    for (size_t i = 0; i < GRAMMARS; i++)
        if (bytes_equal(blob_bytes(name), bytes_of_text(grammars[i].name)))
            return &grammars[i];
    return NULL;
}

bool command_op_read(const struct command_words *w, struct command_op *out, char *why,
                     size_t why_size)
{
    const struct grammar *g = grammar_of(w->word[0]);
    if (g == NULL) {
        snprintf(why, why_size,
                 "'%.*s' is no operation that Assent knows: use exists, absent, value, atleast, "
                 "get, range, put, del, event, sql, guard, branch, call, nowait or add",
                 command_words_shown(w->word[0]), (const char *)w->word[0]->data);
        return false;
    }
    if (w->n - 1 < g->words || w->n - 1 > g->words + g->optional) {
        snprintf(why, why_size, "'%s' has %s words: write %s", g->name,
                 w->n - 1 < g->words ? "too few" : "too many", g->usage);
        return false;
    }
    *out = (struct command_op){.kind = g->kind, .key = w->n > 1 ? blob_ref(w->word[1]) : NULL};
    if (fill(out, w, why, why_size))
        return true;
    command_op_free(out);
    return false;
}

struct command_op command_op_copy(const struct command_op *op)
{
    blob_ref(op->key);
    blob_ref(op->value);
    blob_ref(op->about);
    blob_ref(op->type);
    return *op;
}

void command_op_free(struct command_op *op)
{
    blob_unref(op->key);
    blob_unref(op->value);
    blob_unref(op->about);
    blob_unref(op->type);
    *op = (struct command_op){0};
}

static assent_status add_event(assent_txn *t, const struct command_op *op)
{
    struct bytes about = blob_bytes(op->about), payload = blob_bytes(op->value);
    char *topic = text_of(blob_bytes(op->key)), *type = text_of(blob_bytes(op->type));
    assent_status status =
        assent_event(t, topic, about.data, about.len, type, payload.data, payload.len);
    free(topic);
    free(type);
    return status;
}

static assent_status add_sql(assent_txn *t, const struct command_op *op)
{
    struct sql_statement s;
    sql_statement_read(blob_bytes(op->value), &s); /* fill_sql() wrote it */
    char *database = text_of(blob_bytes(op->key)), *text = text_of(s.text);
    assent_status status = assent_sql(t, database, text, s.parameter, s.parameters, s.expect_rows);
    free(s.parameter);
    free(database);
    free(text);
    return status;
}

static assent_status add_branch(assent_txn *t, const struct command_op *op)
{
    char *name = text_of(blob_bytes(op->key));
    assent_status status = assent_branch_add(t, name);
    free(name);
    return status;
}

static assent_status add_call(assent_txn *t, const struct command_op *op)
{
    char *service = text_of(blob_bytes(op->key));
    assent_status status = assent_call(t, service, op->value->data, op->value->len);
    free(service);
    return status;
}

assent_status command_op_add(assent_txn *t, const struct command_op *op)
{
    struct bytes key = blob_bytes(op->key), value = blob_bytes(op->value);
    switch (op->kind) {
    case COMMAND_EXISTS:
        return assent_check_exists(t, key.data, key.len);
    case COMMAND_ABSENT:
        return assent_check_absent(t, key.data, key.len);
    case COMMAND_VALUE:
        return assent_check_value(t, key.data, key.len, value.data, value.len);
    case COMMAND_AT_LEAST:
        return assent_check_at_least(t, key.data, key.len, op->number);
    case COMMAND_GET:
        return assent_read(t, key.data, key.len);
    case COMMAND_RANGE:
        return assent_read_range(t, key.data, key.len, value.data, value.len, op->limit);
    case COMMAND_PUT:
        return assent_put(t, key.data, key.len, value.data, value.len);
    case COMMAND_DEL:
        return assent_del(t, key.data, key.len);
    case COMMAND_EVENT:
        return add_event(t, op);
    case COMMAND_SQL:
        return add_sql(t, op);
    case COMMAND_GUARD:
        return assent_guard(t, key.data, key.len);
    case COMMAND_BRANCH:
        return add_branch(t, op);
    case COMMAND_CALL:
        return add_call(t, op);
    case COMMAND_NO_WAIT:
        return assent_txn_no_wait(t);
    case COMMAND_ADD:
        return assent_add(t, key.data, key.len, op->number, &op->bounds);
    }
    return ASSENT_INVALID;
}

/* Appends the operation that the words say, if any; they are cleared. */
static bool finish(struct command_ops *ops, struct command_words *w, char *why, size_t why_size)
{
    struct command_op op;
    if (w->n == 0)
        return true;
    bool good = command_op_read(w, &op, why, why_size);
    if (good) {
        ops->op = xrealloc(ops->op, (ops->n + 1) * sizeof *ops->op);
        ops->op[ops->n++] = op;
    }
    command_words_clear(w);
    return good;
}

void command_ops_free(struct command_ops *ops)
{
    for (size_t i = 0; i < ops->n; i++)
        command_op_free(&ops->op[i]);
    free(ops->op);
    *ops = (struct command_ops){0};
}

/* ---- text ---- */

/* Reads one word or separator; an operation that ends here is appended. */
static bool read_token(struct command_ops *ops, struct command_words *w, struct bytes *rest,
                       char *why, size_t why_size)
{
    bool ends;
    if (!command_words_token(w, rest, &ends, why, why_size))
        return false;
    return !ends || finish(ops, w, why, why_size);
}

bool command_ops_text(struct command_ops *ops, struct bytes text, char *why, size_t why_size)
{
    struct command_words w = {0};
    struct bytes rest = text;
    char what[256];
    unsigned line = 1;
    bool good = true;
    while (good && rest.len > 0) {
        bool feed =
            *rest.data == '\n' || (*rest.data == '\r' && (rest.len == 1 || rest.data[1] != '\n'));
        good = read_token(ops, &w, &rest, what, sizeof what);
        line += feed && good;
    }
    good = good && finish(ops, &w, what, sizeof what);
    command_words_clear(&w);
    if (!good)
        snprintf(why, why_size, "line %u: %s", line, what);
    return good;
}

/* ---- arguments ---- */

static bool is_separator(const char *word)
{
    return strcmp(word, ",") == 0 || strcmp(word, ";") == 0;
}

bool command_ops_words(struct command_ops *ops, char *const *word, int words, char *why,
                       size_t why_size)
{
    struct command_words w = {0};
    bool good = true;
    for (int i = 0; good && i < words; i++) {
        if (is_separator(word[i]))
            good = finish(ops, &w, why, why_size);
        else if (w.n == 0 && strchr(word[i], ' ') != NULL)
            good = command_ops_text(ops, bytes_of_text(word[i]), why, why_size);
        else
            command_words_add(&w, blob_new(bytes_of_text(word[i])));
    }
    good = good && finish(ops, &w, why, why_size);
    command_words_clear(&w);
    return good;
}
