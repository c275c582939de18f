/* What clients and participants with a database have in common: the values of SQL operations and of
 * their results (docs/internals/wire-format.md, "Databases"), and the names of prepared
 * transactions. */
#ifndef LIB_PROTOCOL_SQL_SQL_H
#define LIB_PROTOCOL_SQL_SQL_H

#include <assent/sql.h>

#include "lib/protocol/protocol.h"

/* SQL_MARIADB also stands for MySQL. Only the participant knows which of the two it has.
 * SQL_SERVICE is an HTTP service, which takes part in transactions as a database does. */
enum sql_dialect { SQL_NONE, SQL_POSTGRESQL, SQL_MARIADB, SQL_SERVICE };

/* "postgresql", "mariadb", "service" */
const char *sql_dialect_name(enum sql_dialect dialect);
/* By the beginning of a URL; SQL_NONE: neither. */
enum sql_dialect sql_dialect_of(const char *url);

/* "database:NAME/": the key of operations for that participant, and so what a grant must cover. */
struct sql_key {
    char text[NAME_BYTES_MAX + sizeof "database:/" + 64]; /* An id can follow (sql_id.h). */
};
struct sql_key sql_key_of(const char *participant);
/* Returns the same key, or "service:NAME/" for SQL_SERVICE. */
struct sql_key sql_key_for(enum sql_dialect dialect, const char *participant);

/* Marks can end such a key. */
#define SQL_MARK_GROUP   "+g" /* The transaction is a group. */
#define SQL_MARK_REPEATS "+r" /* Its client repeats it after an abort of sql_abort_releases(). */
struct sql_key sql_key_mark(struct sql_key key, const char *mark);
bool sql_key_has(struct bytes key, const char *mark);
/* Appends the last mark, which says that the part commits after that of the transaction's
 * participant with this index. The second function returns the index, or -1. */
struct sql_key sql_key_mark_after(struct sql_key key, int index);
int sql_key_after(struct bytes key);

/* The message for SET TRANSACTION after another statement. */
#define SQL_ISOLATION_LATE "SET TRANSACTION must be the first statement in its database"

/* ---- values, statements, rows ---- */

void sql_value_write(struct writer *w, assent_type type, struct bytes data);

static inline struct bytes sql_value_bytes(const assent_value *value)
{
    return bytes_of(value->data, value->len);
}

/* Whether it is a number as JSON writes one: no "+7", "007", ".5" or "NaN". */
bool sql_is_number(struct bytes text);

struct sql_statement {
    struct bytes text;
    int64_t expect_rows; /* or ASSENT_ANY_ROWS */
    uint32_t parameters;
    assent_value *parameter;
};

void sql_statement_write(struct writer *w, struct bytes text, int64_t expect_rows,
                         const assent_value *parameter, uint32_t parameters);
/* False: malformed. Bytes point into `from`; the caller frees out->parameter either way. */
bool sql_statement_read(struct bytes from, struct sql_statement *out);

/* `values` are written values: the names of the columns, then row after row. */
void sql_rows_write(struct writer *w, uint64_t count, uint32_t columns, struct bytes values);
/* Fills all of *out but the database. Bytes point into `from`, names and values into the returned
 * array, which the caller frees. NULL: malformed. */
assent_value *sql_rows_read(struct bytes from, assent_rows *out);

/* The key of a statement's result is "-", followed by one of these letters for each column up to
 * the last one that is not COLUMN_PLAIN. An upper-case letter stands for an array. */
enum sql_column {
    COLUMN_PLAIN = '.', /* The type of each value says all that is known. */
    COLUMN_BOOLEAN = 'b',
    COLUMN_DATE = 'd',
    COLUMN_TIME = 't',
    COLUMN_TIMESTAMP = 's',
    COLUMN_TIMESTAMPTZ = 'z',
    COLUMN_UUID = 'u',
    COLUMN_JSON = 'j',
    COLUMN_NUMBERS = 'N',
    COLUMN_TEXTS = 'C',
    COLUMN_BYTEAS = 'X',
};
#define SQL_ARRAY_OF(column) ((column) - 'a' + 'A')

/* Returns the name that assent_txn_column_type() gives for a letter, or "". */
const char *sql_column_name(uint8_t letter);

/* ---- names: "assent-CLUSTER-NODE-ID", in hex. Of one node they sort by their ids' time. ---- */

/* The id of statements is their transaction's. A program's branch has one of its own, with a route
 * that no transaction has. With the second route, the id ends with the branch's timeout. */
#define SQL_BRANCH_ROUTE       0xfff
#define SQL_TIMED_BRANCH_ROUTE 0xffe
_Static_assert(NODES_MAX < SQL_TIMED_BRANCH_ROUTE, "no node has these routes");

static inline bool sql_is_branch(const struct txid *id)
{
    return txid_route(id) >= SQL_TIMED_BRANCH_ROUTE;
}

/* `timeout_ms` is at most SQL_BRANCH_MS_MAX, and is rounded up to a tenth of a second. With 0, the
 * participant's branch-timeout applies. */
struct txid sql_branch_id(uint64_t unix_ms, uint32_t timeout_ms, uint64_t random);
/* Returns the branch's own timeout, or `otherwise_ms` if it has none. */
uint32_t sql_branch_timeout_ms(const struct txid *id, uint32_t otherwise_ms);

/* Returns whether this abort leaves the branches prepared, if they have SQL_MARK_REPEATS. */
bool sql_abort_releases(assent_status reason);

/* The value of OP_BRANCH is the branch's id. If the participant has to adopt the branch, the node
 * of its name follows as a u16. */
#define SQL_BRANCH_VALUE_BYTES_MAX (TXID_BYTES + 2)
/* Returns bytes that point into `out`. With node 0, the value is the id alone. */
struct bytes sql_branch_value(const struct txid *id, node_id node,
                              uint8_t out[SQL_BRANCH_VALUE_BYTES_MAX]);
/* Leaves *node unchanged if the value has none. Returns false if the value is malformed. */
bool sql_branch_value_read(struct bytes value, struct txid *id, node_id *node);

struct sql_name {
    char text[ASSENT_BRANCH_TEXT];
};

/* So much of a cluster's id fits: MariaDB's names have 64 bytes. */
#define SQL_CLUSTER_BYTES 8

/* id NULL: what all names of the node begin with. */
struct sql_name sql_name_of(const uint8_t *cluster, node_id node, const struct txid *id);
/* False: it is no name of this cluster. */
bool sql_name_read(const uint8_t *cluster, struct bytes name, node_id *node, struct txid *id);

/* ---- the journal, and the statements of a branch ---- */

#define SQL_JOURNAL_DEFAULT "assent_journal"
#define SQL_JOURNAL_NONE    "none"

struct sql_journal {
    char text[2 * (SQL_IDENTIFIER_BYTES_MAX + 3)]; /* It is empty if there is no journal. */
};

/* Returns whether the cluster file may have this value for `journal`: TABLE or SCHEMA.TABLE. */
bool sql_journal_valid(const char *setting);
/* Returns the table's name, quoted for use in a statement. `setting` is valid, or NULL. */
struct sql_journal sql_journal_of(enum sql_dialect dialect, const char *setting);

/* What an application runs on its own connection before its work, and after it. */
struct sql_branch_statements {
    char begin[96];
    int prepares;
    char prepare[3][320];
};

struct sql_branch_statements sql_branch_statements(enum sql_dialect dialect, const char *journal,
                                                   const char *name);

#define SQL_DRAINED "the database is drained for maintenance"

#endif
