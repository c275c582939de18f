/* PostgreSQL, MariaDB and MySQL statements in a libassent transaction
 * (docs/guides/postgresql-mariadb.md).
 *
 *     const assent_value args[] = {{ASSENT_NUMBER, "30", 2}, {ASSENT_TEXT, "alice", 5}};
 *     assent_sql(t, "ledger", "UPDATE account SET balance = balance - $1 WHERE name = $2",
 *                args, 2, 1);
 *     assent_add(t, "paid/alice", 10, 30, NULL);
 *     assent_commit(t, NULL);
 *
 * `database` is the name of a database participant in the cluster file. In each database, a
 * transaction has either statements or prepared branches. The library copies all arguments. These
 * functions work on both blocking and libuv handles, and follow the rules for threads and errors in
 * assent/assent.h. */
#ifndef ASSENT_SQL_H
#define ASSENT_SQL_H

#include <assent/assent.h>

#ifdef __cplusplus
extern "C" {
#endif

/* These numbers are part of the wire and disk formats. */
typedef enum assent_type {
    ASSENT_NULL = 0,
    ASSENT_TEXT = 1,   /* UTF-8 without NUL; also dates, booleans and JSON */
    ASSENT_NUMBER = 2, /* exact decimal text, such as "-19.99" */
    ASSENT_BYTES = 3,
    /* Only parameters have these types. In results, such values are ASSENT_TEXT. */
    ASSENT_BOOLEAN = 4,   /* "true" or "false" */
    ASSENT_TIMESTAMP = 5, /* a time in UTC, such as "2026-01-31T23:59:59.125Z" */
} assent_type;

/* A parameter, or one column of a row. `data` is not NUL-terminated. */
typedef struct assent_value {
    assent_type type;
    const void *data;
    size_t len;
} assent_value;

/* ---- statements that the participant runs ---- */

#define ASSENT_ANY_ROWS (-1)

/* Adds one SELECT, INSERT, UPDATE, DELETE, MERGE, REPLACE, WITH, CALL or SET LOCAL statement. The
 * first one in a database may also be SET TRANSACTION ISOLATION LEVEL. Any other returns
 * ASSENT_INVALID. Use the server's placeholders: $1 in PostgreSQL, ? in MariaDB and MySQL.
 * Statements run at commit time, in the order in which you added them.
 *
 * Unless expect_rows is ASSENT_ANY_ROWS, the commit returns ASSENT_CHECK_FAILED if the statement
 * matches or returns a different number of rows. If the server reports an error, the commit returns
 * ASSENT_CONFLICT for a lock conflict and ASSENT_SQL_FAILED otherwise. */
ASSENT_API assent_status assent_sql(assent_txn *t, const char *database, const char *statement,
                                    const assent_value *parameter, size_t parameters,
                                    int64_t expect_rows);

/* Adds a guard, which is an advisory lock. It is taken in each database before the transaction's
 * statements run there, and held until that database commits. Transactions with the same guard are
 * therefore serializable across all their databases. Guard names are separate from keys. A
 * transaction with a branch cannot have one. If the
 * transaction has no statements, the commit returns ASSENT_INVALID. */
ASSENT_API assent_status assent_guard(assent_txn *t, const void *name, size_t name_len);

/* The result of one statement. Its pointers are valid as long as the transaction. */
typedef struct assent_rows {
    const char *database;
    uint64_t count; /* rows matched or returned; compared with expect_rows */
    size_t columns, rows;
    const assent_value *name;  /* one name for each column */
    const assent_value *value; /* row after row: value[row * columns + column] */
} assent_rows;

/* Returns the result of a committed transaction's statement. `index` counts from 0, in the order in
 * which you added the statements. Returns ASSENT_NOT_FOUND if there is no such statement or the
 * transaction has not committed, and ASSENT_UNKNOWN if the result was lost (see
 * assent_txn_read_status). */
ASSENT_API assent_status assent_txn_rows(const assent_txn *t, size_t index, assent_rows *out);
/* Returns the type of a result's column if its values are ASSENT_TEXT in the server's notation for
 * "boolean", "date", "time", "timestamp", "timestamptz", "uuid" or "json". For a PostgreSQL array
 * it returns one of these, "number", "text" or "bytes", followed by "[]". It returns "" for any
 * other column, and if there is no such column. The string is static. */
ASSENT_API const char *assent_txn_column_type(const assent_txn *t, size_t index, size_t column);
/* Returns the five-character SQLSTATE of the server error that aborted the commit, or "". The
 * string is valid as long as the transaction. assent_error() includes the server's message. */
ASSENT_API const char *assent_txn_sqlstate(const assent_txn *t);

/* ---- branches that the application prepares on its own connection ---- */

#define ASSENT_BRANCH_TEXT 64

/* Adds a new branch, and writes its name (letters, digits and dashes) into
 * name[ASSENT_BRANCH_TEXT]. Prepare your work under that name before you commit, with the
 * statements that the guide gives; the commit then decides the branch. A branch that no commit
 * includes within the node's branch-timeout is rolled back. The databases commit in the reverse
 * order of their first branches. */
ASSENT_API assent_status assent_branch(assent_txn *t, const char *database, char *name);
/* The same in two steps, which different processes may perform. assent_branch_name generates a
 * name, and assent_branch_add adds the branch with it. A name needs no node, but belongs to the
 * database's current owner. For its first name, a handle from assent_open() therefore waits up to a
 * second for the cluster map. The name stays valid when a standby takes over. */
ASSENT_API assent_status assent_branch_name(assent *db, const char *database, char *name);
ASSENT_API assent_status assent_branch_add(assent_txn *t, const char *name);
/* Like assent_branch_name, but the branch is rolled back if no commit includes it within timeout_ms
 * after it was prepared. 0 selects the node's branch-timeout, and the maximum is one hour. */
ASSENT_API assent_status assent_branch_name_within(assent *db, const char *database,
                                                   uint32_t timeout_ms, char *name);

/* ---- after the decision ---- */

/* Makes the commit return as soon as it is decided, one round trip before the databases commit. */
ASSENT_API assent_status assent_txn_no_wait(assent_txn *t);
/* Call this after a commit that returned ASSENT_OK. It returns:
 *   ASSENT_OK          all databases have committed, so any application can read the writes
 *   ASSENT_PENDING     they will commit, but the call did not wait or timed out first
 *   ASSENT_SQL_FAILED  a database's part was rolled back outside Assent
 * See docs/guides/postgresql-mariadb.md for how to repair the last case. */
ASSENT_API assent_status assent_txn_finished(const assent_txn *t);

#ifdef __cplusplus
}
#endif
#endif
