/* The table in which a coordinator keeps the names of prepared transactions after their records are
 * finished (coordinator/core/names.c):
 *
 *   names   node, key, fate, txid, detail
 *
 * The NAMES_GAP record for all nodes creates it. An int result is a SQLite result code. */
#ifndef COORDINATOR_NAME_TABLE_H
#define COORDINATOR_NAME_TABLE_H

#include "lib/protocol/map.h"

struct sqlite3;
struct sqlite3_stmt;

/* It begins as zeros. */
struct name_table {
    struct sqlite3_stmt *put, *prune;
    uint64_t prune_ms[NODES_MAX + 1]; /* A node's names from before this Unix time may go. */
    uint8_t added[NODES_MAX + 1];     /* It counts the node's new names, and wraps around. */
};

/* Call it when the connection ends. */
void name_table_close(struct name_table *table);
/* These two run inside an apply, for a NAMES_GAP and a NAMES record. */
int name_table_gap(struct name_table *table, struct sqlite3 *db, const struct record *gap);
int name_table_put(struct name_table *table, struct sqlite3 *db, const struct record *names);

/* These look for a key of names_key(), in the table or in a NAMES record that is not applied yet.
 * If they find more than *answer has, they replace it with an encoded struct name_answer, which the
 * caller owns. *answer begins as NULL. */
int name_table_get(struct sqlite3 *db, const struct txid *key, struct blob **answer);
void name_table_search(const struct record *names, const struct txid *key, struct blob **answer);

#endif
