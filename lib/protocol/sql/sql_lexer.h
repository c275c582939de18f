/* Splits the text of an SQL statement into words, quoted names, strings and marks, as the server
 * would. It skips comments and knows no grammar. Tokens point into the text. */
#ifndef LIB_PROTOCOL_SQL_SQL_LEXER_H
#define LIB_PROTOCOL_SQL_SQL_LEXER_H

#include "lib/protocol/sql/sql.h"

/* TOKEN_HIDDEN begins a comment whose text MariaDB and MySQL execute. */
enum sql_token_kind { TOKEN_END, TOKEN_WORD, TOKEN_NAME, TOKEN_STRING, TOKEN_MARK, TOKEN_HIDDEN };

struct sql_token {
    enum sql_token_kind kind;
    struct bytes text; /* It does not include the quotes. */
};

struct sql_lexer {
    bool mariadb;
    struct bytes text;
    size_t at;           /* The offset after the last token. */
    size_t placeholders; /* The number of ? that sql_lexer_parameter() has seen. */
    bool unterminated;   /* The text ended inside quotes or a comment. */
};

static inline struct sql_lexer sql_lexer_of(enum sql_dialect dialect, struct bytes text)
{
    return (struct sql_lexer){.mariadb = dialect == SQL_MARIADB, .text = text};
}

struct sql_token sql_lexer_next(struct sql_lexer *x);
/* Returns the next token that is not an opening parenthesis. */
struct sql_token sql_lexer_first_word(struct sql_lexer *x);
/* If the token that was just read begins a placeholder, reads the rest of it and returns the number
 * of its parameter, counting from 1. Otherwise returns 0. */
size_t sql_lexer_parameter(struct sql_lexer *x, struct sql_token token);

/* These functions ignore letter case. Only sql_token_is() looks at the kind of the token. */
bool sql_token_is(struct sql_token token, enum sql_token_kind kind, const char *text);
bool sql_token_spells(struct sql_token token, struct bytes word);
/* `words` ends with NULL. */
bool sql_token_among(struct sql_token token, const char *const *words);
uint64_t sql_token_hash(struct sql_token token);

#endif
