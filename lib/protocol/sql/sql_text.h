/* Which statements may run inside a transaction that is not theirs to end. This reads words,
 * quotes and comments, and no grammar. */
#ifndef LIB_PROTOCOL_SQL_SQL_TEXT_H
#define LIB_PROTOCOL_SQL_SQL_TEXT_H

#include "lib/protocol/sql/sql.h"

/* NULL if the statement may run with these parameters; else a constant sentence. */
const char *sql_text_refusal(enum sql_dialect dialect, struct bytes text,
                             const assent_value *parameter, size_t parameters);
/* Whether its first word is this one, in any letter case. */
bool sql_text_begins(enum sql_dialect dialect, struct bytes text, const char *word);
/* Whether it has this word or quoted name, in any letter case, outside of strings and comments. */
bool sql_text_names(enum sql_dialect dialect, struct bytes text, struct bytes name);
/* Whether it has a string, in any kind of quotes. */
bool sql_text_has_string(enum sql_dialect dialect, struct bytes text);
/* Returns whether a statement of MariaDB or MySQL names a user variable, such as @total. */
bool sql_text_has_variable(struct bytes text);
/* Returns false if the statement certainly does not name a function or procedure to call. */
bool sql_text_may_call(enum sql_dialect dialect, struct bytes text);
/* Returns whether PostgreSQL may read a value as the transaction's start, as it does '[now,)'. */
bool sql_text_says_now(struct bytes value);
/* Returns whether it only writes rows of one table, and names nothing by which it could tell that
 * it shares its database transaction with others. */
bool sql_text_is_plain(enum sql_dialect dialect, struct bytes text);
/* If the statement is SET TRANSACTION ISOLATION LEVEL, returns a constant with the same meaning and
 * no comments. Otherwise returns NULL. */
const char *sql_text_isolation(enum sql_dialect dialect, struct bytes text);

#endif
