#include "lib/protocol/sql/sql_text.h"

#include <time.h>

#include "lib/protocol/sql/sql_lexer.h"
#include "lib/protocol/sql/sql_target.h"

static bool is_word(struct sql_token token, const char *text)
{
    return sql_token_is(token, TOKEN_WORD, text);
}

static bool is_mark(struct sql_token token, const char *text)
{
    return sql_token_is(token, TOKEN_MARK, text);
}

bool sql_text_begins(enum sql_dialect dialect, struct bytes text, const char *word)
{
    struct sql_lexer x = sql_lexer_of(dialect, text);
    return is_word(sql_lexer_first_word(&x), word);
}

/* This ignores letter case, and is much faster than the lexer. */
static bool contains(struct bytes text, struct bytes part)
{
    for (size_t at = 0; part.len > 0 && at + part.len <= text.len; at++)
        if ((text.data[at] | 0x20) == (*part.data | 0x20) &&
            sql_token_spells((struct sql_token){.text = bytes_of(text.data + at, part.len)}, part))
            return true;
    return false;
}

bool sql_text_names(enum sql_dialect dialect, struct bytes text, struct bytes name)
{
    struct sql_lexer x = sql_lexer_of(dialect, text);
    if (!contains(text, name))
        return false;
    for (struct sql_token token; (token = sql_lexer_next(&x)).kind != TOKEN_END;)
        if ((token.kind == TOKEN_WORD || token.kind == TOKEN_NAME) && sql_token_spells(token, name))
            return true;
    return false;
}

bool sql_text_has_string(enum sql_dialect dialect, struct bytes text)
{
    struct sql_lexer x = sql_lexer_of(dialect, text);
    for (struct sql_token token; (token = sql_lexer_next(&x)).kind != TOKEN_END;)
        if (token.kind == TOKEN_STRING)
            return true;
    return false;
}

bool sql_text_has_variable(struct bytes text)
{
    struct sql_lexer x = sql_lexer_of(SQL_MARIADB, text);
    uint32_t signs = 0; /* Two of them begin a setting. */
    if (memchr(text.data, '@', text.len) == NULL)
        return false;
    for (struct sql_token token; (token = sql_lexer_next(&x)).kind != TOKEN_END;) {
        if (signs == 1 && !is_mark(token, "@"))
            return true;
        signs = is_mark(token, "@") ? signs + 1 : 0;
    }
    return false;
}

bool sql_text_may_call(enum sql_dialect dialect, struct bytes text)
{
    static const char *const keywords[] = {"values", "in",    "and",    "or",       "not", "as",
                                           "exists", "where", "select", "conflict", "any", NULL};
    struct sql_lexer x = sql_lexer_of(dialect, text);
    struct sql_token before = {0}, token;
    bool in_table = false; /* The token before is part of the name that follows INTO. */
    if (!contains(text, bytes_of_text("(")))
        return false;
    for (; (token = sql_lexer_next(&x)).kind != TOKEN_END; before = token) {
        if (is_mark(token, "(") && !in_table &&
            (before.kind == TOKEN_NAME ||
             (before.kind == TOKEN_WORD && !sql_token_among(before, keywords))))
            return true;
        in_table =
            is_word(before, "into") || (in_table && (is_mark(before, ".") || is_mark(token, ".")));
    }
    return false;
}

static bool has_letter_at(struct bytes text, size_t at)
{
    return at < text.len && (text.data[at] | 0x20) >= 'a' && (text.data[at] | 0x20) <= 'z';
}

bool sql_text_says_now(struct bytes value)
{
    const struct bytes now = bytes_of_text("now");
    for (size_t at = 0; at + now.len <= value.len; at++)
        if ((at == 0 || !has_letter_at(value, at - 1)) && !has_letter_at(value, at + now.len) &&
            contains(bytes_of(value.data + at, now.len), now))
            return true;
    return false;
}

bool sql_text_is_plain(enum sql_dialect dialect, struct bytes text)
{
    static const char *const words[] = {"select",
                                        "table",
                                        "current_date",
                                        "current_time",
                                        "current_timestamp",
                                        "current_user",
                                        "current_role",
                                        "current_schema",
                                        "localtime",
                                        "localtimestamp",
                                        "previous",
                                        "currval",
                                        NULL};
    static const char *const columns[] = {"xmin", "xmax",      "cmin",    "cmax",
                                          "ctid", "row_start", "row_end", NULL};
    struct sql_lexer x = sql_lexer_of(dialect, text);
    struct sql_token token;
    bool plain = sql_target_of(dialect, text).hash != 0;
    while (plain && (token = sql_lexer_next(&x)).kind != TOKEN_END) {
        if (token.kind == TOKEN_STRING) /* The lexer does not give the text in dollar quotes. */
            plain = !sql_text_says_now(token.text.data == NULL ? text : token.text);
        else if (token.kind == TOKEN_MARK)
            plain = !x.mariadb || !is_mark(token, "@");
        else
            plain = !sql_token_among(token, columns) &&
                    (token.kind == TOKEN_NAME || !sql_token_among(token, words));
    }
    return plain && !sql_text_may_call(dialect, text);
}

/* Returns whether the rest of the text is these words, and perhaps a semicolon. */
static bool rest_is(struct sql_lexer x, const char *words)
{
    struct sql_lexer wanted = {.text = bytes_of_text(words)};
    for (struct sql_token word; (word = sql_lexer_next(&wanted)).kind != TOKEN_END;) {
        const struct sql_token token = sql_lexer_next(&x);
        if (token.kind != TOKEN_WORD || !sql_token_spells(token, word.text))
            return false;
    }
    const struct sql_token last = sql_lexer_next(&x);
    return (is_mark(last, ";") ? sql_lexer_next(&x) : last).kind == TOKEN_END;
}

const char *sql_text_isolation(enum sql_dialect dialect, struct bytes text)
{
    static const char *const statements[] = {"SET TRANSACTION ISOLATION LEVEL SERIALIZABLE",
                                             "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ",
                                             "SET TRANSACTION ISOLATION LEVEL READ COMMITTED",
                                             "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED"};
    if (!sql_text_begins(dialect, text, "set"))
        return NULL;
    for (size_t i = 0; i < sizeof statements / sizeof statements[0]; i++)
        if (rest_is(sql_lexer_of(dialect, text), statements[i]))
            return statements[i];
    return NULL;
}

/* ---- refusals ---- */

static bool is_of_session_locks(const struct sql_lexer *x, struct sql_token function)
{
    static const char *const of_mariadb[] = {"get_lock", "release_all_locks", NULL};
    static const char *const of_postgresql[] = {"pg_advisory_lock", "pg_advisory_lock_shared",
                                                "pg_try_advisory_lock",
                                                "pg_try_advisory_lock_shared", NULL};
    return sql_token_among(function, x->mariadb ? of_mariadb : of_postgresql);
}

static const char *setting_refusal(struct sql_token name)
{
    static const char *const own[] = {"synchronous_commit",
                                      "application_name",
                                      "client_encoding",
                                      "client_min_messages",
                                      "names",
                                      "session",
                                      "session_authorization",
                                      "standard_conforming_strings",
                                      NULL};
    return sql_token_among(name, own)
               ? "the participant depends on this setting, so a transaction cannot change it"
               : NULL;
}

/* `x` is after the opening parenthesis of the call. */
static const char *set_config_refusal(struct sql_lexer x, const assent_value *parameter,
                                      size_t parameters)
{
    struct sql_lexer ahead = x;
    const struct sql_token name = sql_lexer_next(&ahead);
    struct sql_token earlier = {0}, before = {0}, token;
    for (int depth = 1; (token = sql_lexer_next(&x)).kind != TOKEN_END;
         earlier = before, before = token) {
        depth += is_mark(token, "(") - is_mark(token, ")");
        if (depth == 0)
            break;
        if (sql_token_spells(token, bytes_of_text("set_config")) && token.kind != TOKEN_STRING)
            return "set_config() cannot be nested: call it once for each setting";
    }
    if (!is_mark(earlier, ",") || !is_word(before, "true"))
        return "set_config() would change a connection that other transactions share: write true "
               "as its last argument, so that the setting ends with the transaction";
    const size_t n = sql_lexer_parameter(&ahead, name);
    if (n == 0 || n > parameters)
        return name.kind == TOKEN_STRING ? setting_refusal(name) : NULL;
    /* A parameter may name the other settings, which do not affect durability. */
    const struct sql_token passed = {TOKEN_STRING, sql_value_bytes(&parameter[n - 1])};
    return sql_token_is(passed, TOKEN_STRING, "synchronous_commit") ? setting_refusal(passed)
                                                                    : NULL;
}

/* Reads the first words, and leaves the last of them in *word. */
static const char *kind_refusal(struct sql_lexer *x, struct sql_token *word)
{
    static const char *const allowed[] = {"select", "insert", "update", "delete",
                                          "merge",  "with",   "call",   NULL};
    *word = sql_lexer_first_word(x);
    if (word->kind == TOKEN_WORD && sql_token_among(*word, allowed))
        return NULL;
    if (x->mariadb && is_word(*word, "replace"))
        return NULL;
    if (!x->mariadb && is_word(*word, "set") && is_word(sql_lexer_next(x), "local")) {
        *word = sql_lexer_next(x);
        struct sql_lexer ahead = *x;
        return is_mark(sql_lexer_next(&ahead), ".") ? NULL : setting_refusal(*word);
    }
    return x->mariadb ? "only SELECT, INSERT, UPDATE, DELETE, REPLACE, WITH, CALL and SET "
                        "TRANSACTION ISOLATION LEVEL can be part of a transaction: run other "
                        "statements on your own connection"
                      : "only SELECT, INSERT, UPDATE, DELETE, MERGE, WITH, CALL, SET LOCAL and SET "
                        "TRANSACTION ISOLATION LEVEL can be part of a transaction: run other "
                        "statements on your own connection";
}

static const char *statement_refusal(struct sql_lexer x, const assent_value *parameter,
                                     size_t parameters)
{
    struct sql_token before, token;
    const char *why = kind_refusal(&x, &before);
    for (; why == NULL && (token = sql_lexer_next(&x)).kind != TOKEN_END; before = token) {
        if (is_mark(before, ";"))
            return "the text contains several statements: add each one separately";
        if (token.kind == TOKEN_HIDDEN)
            return "the server would execute the text in the /*! */ comment: write it without the "
                   "comment";
        if (is_mark(token, "(") && is_of_session_locks(&x, before))
            return "a session lock would outlive the transaction on a shared connection: take a "
                   "guard instead";
        if (x.mariadb && is_word(before, "into") &&
            (is_word(token, "outfile") || is_word(token, "dumpfile")))
            return "writing a file cannot be rolled back";
        if (!x.mariadb && is_mark(token, "(") &&
            sql_token_spells(before, bytes_of_text("set_config")))
            why = set_config_refusal(x, parameter, parameters);
    }
    return why;
}

/* PostgreSQL's highest $N. It would pass over numbers that are too many without a word. */
static size_t parameters_used(struct bytes text)
{
    struct sql_lexer x = sql_lexer_of(SQL_POSTGRESQL, text);
    size_t most = 0;
    for (struct sql_token token; (token = sql_lexer_next(&x)).kind != TOKEN_END;) {
        const size_t n = sql_lexer_parameter(&x, token);
        most = n > most ? n : most;
    }
    return most;
}

static bool has_zero(struct bytes text)
{
    return text.len > 0 && memchr(text.data, 0, text.len) != NULL;
}

static bool is_timestamp(struct bytes value)
{
    enum { SECONDS_END = sizeof "2026-01-31T23:59:59" - 1 };
    char text[sizeof "2026-01-31T23:59:59.123456Z"] = "";
    struct tm parts = {0};
    if (value.len <= SECONDS_END || value.len >= sizeof text || has_zero(value))
        return false;
    memcpy(text, value.data, value.len);
    const char *rest = strptime(text, "%Y-%m-%dT%H:%M:%S", &parts);
    if (rest != text + SECONDS_END || strchr(text, ' ') != NULL)
        return false;
    const struct tm given = parts;
    timegm(&parts); /* This moves a day or a second that does not exist. */
    const size_t digits = *rest == '.' ? strspn(rest + 1, "0123456789") : 0;
    return parts.tm_mday == given.tm_mday && parts.tm_sec == given.tm_sec &&
           strcmp(digits > 0 ? rest + 1 + digits : rest, "Z") == 0;
}

static const char *parameter_refusal(const assent_value *parameter)
{
    const struct bytes value = sql_value_bytes(parameter);
    if (parameter->type == ASSENT_TEXT && has_zero(value))
        return "a text parameter contains a zero byte: pass it as bytes";
    if (parameter->type == ASSENT_NUMBER && !sql_is_number(value))
        return "a numeric parameter is not a valid number, such as 7 or -19.99";
    if (parameter->type == ASSENT_BOOLEAN && !bytes_equal(value, bytes_of_text("true")) &&
        !bytes_equal(value, bytes_of_text("false")))
        return "a boolean parameter must be true or false";
    if (parameter->type == ASSENT_TIMESTAMP && !is_timestamp(value))
        return "a timestamp parameter must be a time in UTC, such as 2026-01-31T23:59:59.125Z";
    return NULL;
}

const char *sql_text_refusal(enum sql_dialect dialect, struct bytes text,
                             const assent_value *parameter, size_t parameters)
{
    if (has_zero(text))
        return "the statement has a zero byte";
    for (size_t i = 0; i < parameters; i++)
        if (parameter_refusal(&parameter[i]) != NULL)
            return parameter_refusal(&parameter[i]);
    if (dialect == SQL_POSTGRESQL && sql_text_names(dialect, text, bytes_of_text("pg_settings")) &&
        sql_text_names(dialect, text, bytes_of_text("update")))
        return "this would change a connection that other transactions share";
    if (dialect == SQL_POSTGRESQL && parameters > parameters_used(text))
        return "there are more parameters than it uses: PostgreSQL's placeholders are $1, $2, ...; "
               "in a shell, put the statement in single quotes to preserve them";
    if (parameters > 0 && sql_text_begins(dialect, text, "set"))
        return "SET takes no parameters: in PostgreSQL, use SELECT set_config('NAME', $1, true)";
    return sql_text_isolation(dialect, text) != NULL
               ? NULL
               : statement_refusal(sql_lexer_of(dialect, text), parameter, parameters);
}
