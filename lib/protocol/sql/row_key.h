/* Guesses from the text of a statement which row it locks. A wrong guess changes only the order in
 * which statements reach the database, never their effect. */
#ifndef LIB_PROTOCOL_SQL_ROW_KEY_H
#define LIB_PROTOCOL_SQL_ROW_KEY_H

#include "lib/protocol/sql/sql.h"

/* Both are hashes, and 0 means that there is none. */
struct row_key {
    /* Statements with the same exact key almost certainly conflict. It is made of the table and of
     * all `column = value` conditions of an UPDATE, a DELETE or a SELECT ... FOR UPDATE. An
     * INSERT ... ON CONFLICT DO UPDATE has such conditions in its first row. */
    uint64_t exact;
    /* Statements with the same loose key may conflict. It is made of the table and the first such
     * condition, or else of the text and the first parameter. */
    uint64_t loose;
};

struct row_key row_key_of(enum sql_dialect dialect, const struct sql_statement *s);
/* Returns a hash of the text that ignores the values of its literals. */
uint64_t row_key_shape(enum sql_dialect dialect, struct bytes text);

#endif
