#include "lib/protocol/sql/sql_target.h"

#include "lib/protocol/sql/sql_lexer.h"

struct reading {
    struct sql_lexer lexer;
    struct sql_token token; /* The current one. */
};

static void advance(struct reading *r)
{
    r->token = sql_lexer_next(&r->lexer);
}

static bool is_among(const struct reading *r, const char *const *words)
{
    return r->token.kind == TOKEN_WORD && sql_token_among(r->token, words);
}

/* Advances if the current token is this word or mark. */
static bool take(struct reading *r, enum sql_token_kind kind, const char *text)
{
    const bool found = sql_token_is(r->token, kind, text);
    if (found)
        advance(r);
    return found;
}

static bool read_name(struct reading *r, struct sql_target *out)
{
    const uint8_t *begin = NULL;
    for (int part = 0; part < 2; part++) {
        if (r->token.kind != TOKEN_WORD && r->token.kind != TOKEN_NAME)
            return false;
        begin = part == 0 ? r->token.text.data - (r->token.kind == TOKEN_NAME) : begin;
        out->written = bytes_of(begin, (size_t)(r->lexer.text.data + r->lexer.at - begin));
        out->schema = out->table;
        out->table = r->token.text;
        advance(r);
        if (!take(r, TOKEN_MARK, "."))
            return true;
    }
    return false;
}

/* Passes over an alias, and returns whether a clause or the end follows. */
static bool ends_table(struct reading *r, bool inserts)
{
    static const char *const clauses[] = {"set",   "where",  "returning", "order",      "limit",
                                          "value", "values", "default",   "overriding", NULL};
    if (take(r, TOKEN_WORD, "as") ||
        (!inserts &&
         (r->token.kind == TOKEN_NAME || (r->token.kind == TOKEN_WORD && !is_among(r, clauses)))))
        advance(r);
    return r->token.kind == TOKEN_END || is_among(r, clauses) ||
           sql_token_is(r->token, TOKEN_MARK, inserts ? "(" : ";");
}

static bool read_rest(struct reading *r, struct sql_target *out)
{
    static const char *const tables[] = {"from", "using", NULL};
    while (r->token.kind != TOKEN_END) {
        if (take(r, TOKEN_WORD, "distinct"))
            take(r, TOKEN_WORD, "from");
        if (is_among(r, tables))
            return false;
        if (out->change == SQL_ONLY_INSERTS && sql_token_is(r->token, TOKEN_WORD, "update"))
            out->change = SQL_UPDATES;
        out->uses_defaults |= sql_token_is(r->token, TOKEN_WORD, "default");
        advance(r);
    }
    return true;
}

struct sql_target sql_target_of(enum sql_dialect dialect, struct bytes text)
{
    static const char *const modifiers[] = {"low_priority", "high_priority", "delayed", "quick",
                                            NULL};
    struct reading r = {.lexer = sql_lexer_of(dialect, text)};
    advance(&r);
    const bool inserts = take(&r, TOKEN_WORD, "insert");
    const bool updates = !inserts && take(&r, TOKEN_WORD, "update");
    const bool deletes = !inserts && !updates && take(&r, TOKEN_WORD, "delete");
    struct sql_target found = {.change = deletes   ? SQL_DELETES
                                         : updates ? SQL_UPDATES
                                                   : SQL_ONLY_INSERTS,
                               .uses_defaults = inserts};
    if (r.lexer.mariadb && is_among(&r, modifiers))
        return (struct sql_target){0};
    if (r.lexer.mariadb)
        take(&r, TOKEN_WORD, "ignore");
    if (!updates && !((inserts || deletes) && take(&r, TOKEN_WORD, inserts ? "into" : "from")))
        return (struct sql_target){0};
    if (!r.lexer.mariadb)
        take(&r, TOKEN_WORD, "only");
    if (!read_name(&r, &found) || !ends_table(&r, inserts) || !read_rest(&r, &found))
        return (struct sql_target){0};
    found.hash = bytes_hash(found.written) << 4 | (uint64_t)found.change << 2 |
                 (found.uses_defaults ? 3U : 1U);
    return found;
}
