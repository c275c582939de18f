#include "lib/protocol/sql/sql_lexer.h"

/* 0 behind the end. */
static uint8_t peek(const struct sql_lexer *x, size_t ahead)
{
    return x->at + ahead < x->text.len ? x->text.data[x->at + ahead] : 0;
}

static bool more(const struct sql_lexer *x)
{
    return x->at < x->text.len;
}

static bool comes(const struct sql_lexer *x, const char *text)
{
    for (size_t i = 0; text[i] != '\0'; i++)
        if (peek(x, i) != (uint8_t)text[i])
            return false;
    return true;
}

/* Not the locale's: in Turkish "INSERT" is not "insert". */
static uint8_t lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
}

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static bool is_letter(uint8_t c)
{
    return ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || is_digit(c) || c == '_' || c >= 0x80;
}

/* PostgreSQL's comments nest. */
static void skip_comment(struct sql_lexer *x)
{
    size_t depth = 1;
    for (x->at += 2; more(x) && depth > 0; x->at++) {
        bool opens = !x->mariadb && comes(x, "/*");
        if (opens || comes(x, "*/")) {
            depth = opens ? depth + 1 : depth - 1;
            x->at++;
        }
    }
    x->unterminated |= depth > 0;
}

/* MariaDB runs what stands in such a comment. */
static bool hidden_comes(const struct sql_lexer *x)
{
    return x->mariadb && (comes(x, "/*!") || comes(x, "/*M!"));
}

static void skip_space(struct sql_lexer *x)
{
    while (more(x) && !is_letter(peek(x, 0))) {
        if (peek(x, 0) <= ' ') {
            x->at++;
        } else if (x->mariadb ? comes(x, "#") || (comes(x, "--") && peek(x, 2) <= ' ')
                              : comes(x, "--")) {
            while (more(x) && peek(x, 0) != '\n' && (x->mariadb || peek(x, 0) != '\r'))
                x->at++;
        } else if (comes(x, "/*") && !hidden_comes(x)) {
            skip_comment(x);
        } else {
            return;
        }
    }
}

static struct sql_token quoted(struct sql_lexer *x, enum sql_token_kind kind, bool backslashes)
{
    const uint8_t quote = peek(x, 0);
    const size_t from = ++x->at;
    while (more(x) && (peek(x, 0) != quote || peek(x, 1) == quote))
        x->at += peek(x, 0) == quote || (backslashes && peek(x, 0) == '\\') ? 2 : 1;
    x->unterminated |= !more(x);
    size_t to = more(x) ? x->at++ : x->text.len;
    return (struct sql_token){kind, bytes_of(x->text.data + from, to - from)};
}

/* Passes over PostgreSQL's $tag$ ... $tag$, if that comes next. */
static bool skip_dollars(struct sql_lexer *x)
{
    size_t n = 1;
    if (x->mariadb || peek(x, 0) != '$' || is_digit(peek(x, 1)))
        return false;
    while (is_letter(peek(x, n)))
        n++;
    if (peek(x, n++) != '$')
        return false;
    const uint8_t *tag = x->text.data + x->at;
    const uint8_t *end = memmem(tag + n, x->text.len - x->at - n, tag, n);
    x->at = end == NULL ? x->text.len : (size_t)(end - x->text.data) + n;
    return true;
}

static struct sql_token read_word(struct sql_lexer *x)
{
    const size_t from = x->at;
    size_t to = from + 1;
    while (to < x->text.len && (is_letter(x->text.data[to]) || x->text.data[to] == '$'))
        to++;
    x->at = to;
    return (struct sql_token){TOKEN_WORD, bytes_of(x->text.data + from, to - from)};
}

struct sql_token sql_lexer_next(struct sql_lexer *x)
{
    skip_space(x);
    const uint8_t c = peek(x, 0);
    const size_t from = x->at;
    if (!more(x))
        return (struct sql_token){.kind = TOKEN_END};
    if (is_letter(c) && (x->mariadb || lower(c) != 'e' || peek(x, 1) != '\''))
        return read_word(x);
    if (c == (x->mariadb ? '`' : '"'))
        return quoted(x, TOKEN_NAME, false);
    if (c == '\'' || c == '"')
        return quoted(x, TOKEN_STRING, x->mariadb);
    if (lower(c) == 'e') {
        x->at++;
        return quoted(x, TOKEN_STRING, true);
    }
    if (skip_dollars(x))
        return (struct sql_token){.kind = TOKEN_STRING};
    const enum sql_token_kind kind = hidden_comes(x) ? TOKEN_HIDDEN : TOKEN_MARK;
    x->at++;
    return (struct sql_token){kind, bytes_of(x->text.data + from, 1)};
}

bool sql_token_spells(struct sql_token token, struct bytes word)
{
    size_t same = 0;
    while (same < word.len && token.text.len == word.len &&
           lower(token.text.data[same]) == lower(word.data[same]))
        same++;
    return same == word.len && same > 0;
}

bool sql_token_is(struct sql_token token, enum sql_token_kind kind, const char *text)
{
    return token.kind == kind && token.text.len > 0 &&
           lower(*token.text.data) == lower((uint8_t)*text) &&
           sql_token_spells(token, bytes_of_text(text));
}

struct sql_token sql_lexer_first_word(struct sql_lexer *x)
{
    struct sql_token token;
    do
        token = sql_lexer_next(x);
    while (sql_token_is(token, TOKEN_MARK, "("));
    return token;
}

size_t sql_lexer_parameter(struct sql_lexer *x, struct sql_token token)
{
    size_t n = 0;
    if (!sql_token_is(token, TOKEN_MARK, x->mariadb ? "?" : "$"))
        return 0;
    if (x->mariadb)
        return ++x->placeholders;
    for (; is_digit(peek(x, 0)) && n <= SQL_PARAMETERS_MAX; x->at++)
        n = 10 * n + (size_t)(peek(x, 0) - '0');
    return n;
}

bool sql_token_among(struct sql_token token, const char *const *words)
{
    for (; *words != NULL && token.text.len > 0; words++)
        if (lower(*token.text.data) == lower((uint8_t)**words) &&
            sql_token_spells(token, bytes_of_text(*words)))
            return true;
    return false;
}

uint64_t sql_token_hash(struct sql_token token)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < token.text.len; i++)
        hash = (hash + lower(token.text.data[i])) * UINT64_C(0x9e3779b97f4a7c15);
    return hash;
}
