/* The one table that an INSERT, UPDATE or DELETE names. */
#ifndef LIB_PROTOCOL_SQL_SQL_TARGET_H
#define LIB_PROTOCOL_SQL_SQL_TARGET_H

#include "lib/protocol/sql/sql.h"

/* Each of these can set off the foreign key actions of those before it. */
enum sql_change { SQL_ONLY_INSERTS, SQL_UPDATES, SQL_DELETES };

/* The names point into the statement's text. */
struct sql_target {
    uint64_t hash;              /* It covers the other fields, and is 0 if there is no target. */
    struct bytes written;       /* The name with its schema and quotes. */
    struct bytes schema, table; /* These have no quotes. The schema can be empty. */
    enum sql_change change;
    bool uses_defaults;
};

/* There is no target if the statement is of another kind, may name a second table outside of a
 * subquery, or has a form that this function does not know. */
struct sql_target sql_target_of(enum sql_dialect dialect, struct bytes text);

#endif
