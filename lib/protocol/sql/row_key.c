#include "lib/protocol/sql/row_key.h"

#include "lib/protocol/sql/sql_lexer.h"

#define UPSERT_COLUMNS 16 /* Later ones are ignored. */

struct reading {
    struct sql_lexer lexer;
    const struct sql_statement *statement;
    struct sql_token token; /* The current one. */
    uint64_t value;         /* Its hash if it is a literal or a parameter, and otherwise 0. */
    int depth;              /* The number of open parentheses. */
};

static uint64_t mix(uint64_t a, uint64_t b)
{
    const uint64_t product = (a ^ (b << 32 | b >> 32)) * UINT64_C(0xd6e8feb86659fd93);
    return (product ^ product >> 29) | 1;
}

static uint64_t hash_of_value(struct bytes value)
{
    return bytes_hash(value) | 1;
}

static bool is_word(const struct reading *r, const char *text)
{
    return sql_token_is(r->token, TOKEN_WORD, text);
}

static bool is_mark(const struct reading *r, const char *text)
{
    return sql_token_is(r->token, TOKEN_MARK, text);
}

static void advance(struct reading *r)
{
    const struct sql_token token = r->token = sql_lexer_next(&r->lexer);
    const size_t parameter = sql_lexer_parameter(&r->lexer, token);
    const bool number = token.kind == TOKEN_WORD && token.text.data[0] <= '9';
    r->depth += is_mark(r, "(") - is_mark(r, ")");
    r->value = 0;
    if (parameter > 0 && parameter <= r->statement->parameters)
        r->value = hash_of_value(sql_value_bytes(&r->statement->parameter[parameter - 1]));
    else if (number || token.kind == TOKEN_STRING)
        r->value = hash_of_value(token.text);
}

/* Advances past this word outside of parentheses. Returns false if the text ends first. */
static bool skip_past(struct reading *r, const char *word)
{
    while (r->token.kind != TOKEN_END && !(r->depth == 0 && is_word(r, word)))
        advance(r);
    const bool found = r->token.kind != TOKEN_END;
    advance(r);
    return found;
}

/* Reads a name, and returns the hash of its last part, or 0 if no name comes next. */
static uint64_t read_name(struct reading *r)
{
    uint64_t hash = 0;
    while (r->value == 0 && (r->token.kind == TOKEN_WORD || r->token.kind == TOKEN_NAME)) {
        hash = sql_token_hash(r->token) | 1;
        advance(r);
        if (!is_mark(r, "."))
            break;
        advance(r);
    }
    return hash;
}

/* Reads `column = value`, and returns its hash. Returns 0 for any other condition. */
static uint64_t read_equality(struct reading *r)
{
    const uint64_t column = read_name(r);
    if (column == 0 || !is_mark(r, "="))
        return 0;
    advance(r);
    const uint64_t value = r->value;
    if (value == 0)
        return 0;
    advance(r);
    const bool whole = r->token.kind != TOKEN_MARK || is_mark(r, ";") || is_mark(r, ":");
    return whole ? mix(column, value) : 0;
}

static struct row_key read_conditions(struct reading *r, uint64_t table, bool locks)
{
    static const char *const not_waiting[] = {"or", "nowait", "skip", NULL};
    uint64_t first = 0, all = 0;
    for (bool begins = true; r->token.kind != TOKEN_END;) {
        const uint64_t equality = begins ? read_equality(r) : 0;
        first = first == 0 ? equality : first;
        all += equality;
        if (r->depth == 0 && r->token.kind == TOKEN_WORD && sql_token_among(r->token, not_waiting))
            return (struct row_key){0};
        locks |= is_word(r, "update");
        begins = r->depth == 0 && is_word(r, "and");
        advance(r);
    }
    return locks && first != 0 ? (struct row_key){mix(table, all), mix(table, first)}
                               : (struct row_key){0};
}

/* Reads a list in parentheses. Each hash is that of a lone name or value, and otherwise 0. */
static int read_list(struct reading *r, bool of_names, uint64_t hash[UPSERT_COLUMNS])
{
    int n = 0;
    for (bool more = is_mark(r, "("); more; more = is_mark(r, ",")) {
        advance(r);
        uint64_t item = of_names ? read_name(r) : r->value;
        if (!of_names && item != 0)
            advance(r);
        for (; r->token.kind != TOKEN_END && r->depth > 0 && !(r->depth == 1 && is_mark(r, ","));
             advance(r))
            item = 0;
        if (n < UPSERT_COLUMNS)
            hash[n++] = item;
    }
    advance(r);
    return n;
}

static uint64_t read_upsert(struct reading *r)
{
    uint64_t column[UPSERT_COLUMNS] = {0}, value[UPSERT_COLUMNS] = {0}, target[UPSERT_COLUMNS],
             all = 0;
    const uint64_t table = skip_past(r, "into") ? read_name(r) : 0;
    if (is_word(r, "as") && skip_past(r, "as"))
        read_name(r);
    const bool listed = is_mark(r, "(") && read_list(r, true, column) > 0;
    if (!is_word(r, "values") || !skip_past(r, "values") || read_list(r, false, value) == 0 ||
        !skip_past(r, "conflict"))
        return 0;
    const int targets = read_list(r, true, target);
    for (int i = 0; i < targets; i++) {
        int at = listed ? 0 : i; /* Without a list, the key presumably comes first. */
        while (listed && at < UPSERT_COLUMNS && column[at] != target[i])
            at++;
        if (target[i] == 0 || at == UPSERT_COLUMNS || value[at] == 0)
            return 0;
        all += mix(target[i], value[at]);
    }
    return targets > 0 && skip_past(r, "update") ? mix(table, all) : 0;
}

struct row_key row_key_of(enum sql_dialect dialect, const struct sql_statement *s)
{
    struct reading r = {.lexer = sql_lexer_of(dialect, s->text), .statement = s};
    struct row_key key = {0};
    advance(&r);
    const bool updates = is_word(&r, "update"), deletes = is_word(&r, "delete");
    if (updates || deletes || is_word(&r, "select")) {
        skip_past(&r, updates ? "update" : "from");
        if (is_word(&r, "only"))
            advance(&r);
        const uint64_t table = read_name(&r);
        if (table != 0 && skip_past(&r, "where"))
            key = read_conditions(&r, table, updates || deletes);
    } else if (is_word(&r, "insert")) {
        key.exact = read_upsert(&r);
    }
    if (key.loose == 0)
        key.loose = mix(bytes_hash(s->text),
                        s->parameters == 0 ? 0 : hash_of_value(sql_value_bytes(s->parameter)));
    return key;
}

uint64_t row_key_shape(enum sql_dialect dialect, struct bytes text)
{
    struct sql_lexer lexer = sql_lexer_of(dialect, text);
    uint64_t shape = 0;
    for (struct sql_token token; (token = sql_lexer_next(&lexer)).kind != TOKEN_END;)
        if (token.kind == TOKEN_NAME || (token.kind == TOKEN_WORD && token.text.data[0] > '9'))
            shape = mix(shape, sql_token_hash(token));
    return shape;
}
