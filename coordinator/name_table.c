#include "coordinator/name_table.h"

#include <sqlite3.h>

#include "coordinator/core/record.h"

static const char create[] =
    "CREATE TABLE IF NOT EXISTS names(node INTEGER, key BLOB, fate INTEGER NOT NULL,"
    " txid BLOB NOT NULL, detail BLOB NOT NULL, PRIMARY KEY(node, key)) WITHOUT ROWID";
/* A commit takes precedence over a transaction whose outcome is unknown. */
static const char put[] = "INSERT INTO names VALUES(?1, ?2, ?3, ?4, ?5) ON CONFLICT(node, key) DO "
                          "UPDATE SET fate = ?3, txid = ?4, detail = ?5 WHERE ?3 < fate";
_Static_assert(NAME_COMMITTED < NAME_UNKNOWN, "as in the statement");
/* One new name in so many deletes twice as many old ones. */
#define PRUNE_EVERY 16
static const char prune[] = "DELETE FROM names WHERE node = ?1 AND key IN (SELECT key FROM names "
                            "WHERE node = ?1 AND key < ?2 ORDER BY key LIMIT 32)";

void name_table_close(struct name_table *table)
{
    sqlite3_finalize(table->put);
    sqlite3_finalize(table->prune);
    table->put = table->prune = NULL;
}

int name_table_gap(struct name_table *table, struct sqlite3 *db, const struct record *gap)
{
    const uint32_t node = record_id_number(&gap->txid);
    const uint64_t prune_ms = names_gap_record_decode(blob_bytes(gap->body));
    if (node > NODES_MAX)
        return SQLITE_CORRUPT;
    if (prune_ms > table->prune_ms[node])
        table->prune_ms[node] = prune_ms;
    return node == 0 ? sqlite3_exec(db, create, NULL, NULL, NULL) : SQLITE_OK;
}

static int run(sqlite3_stmt **stmt, struct sqlite3 *db, const char *sql, node_id node,
               const struct txid *key, const struct name_answer *row)
{
    int rc = *stmt != NULL ? SQLITE_OK
                           : sqlite3_prepare_v3(db, sql, -1, SQLITE_PREPARE_PERSISTENT, stmt, NULL);
    if (rc != SQLITE_OK)
        return rc;
    sqlite3_bind_int(*stmt, 1, node);
    sqlite3_bind_blob(*stmt, 2, key->b, TXID_BYTES, SQLITE_STATIC);
    if (row != NULL) {
        const struct bytes detail = row->entry.detail;
        sqlite3_bind_int(*stmt, 3, (int)row->fate);
        sqlite3_bind_blob(*stmt, 4, row->entry.txid.b, TXID_BYTES, SQLITE_STATIC);
        sqlite3_bind_blob(*stmt, 5, detail.len == 0 ? "" : (const void *)detail.data,
                          (int)detail.len, SQLITE_STATIC);
    }
    rc = sqlite3_step(*stmt);
    sqlite3_reset(*stmt);
    sqlite3_clear_bindings(*stmt);
    return rc == SQLITE_DONE ? SQLITE_OK : rc;
}

int name_table_put(struct name_table *table, struct sqlite3 *db, const struct record *names)
{
    struct name_answer row;
    struct reader r = names_record_decode(blob_bytes(names->body), &row.fate);
    int rc = SQLITE_OK;
    while (rc == SQLITE_OK && manifest_next(&r, &row.entry)) {
        const node_id node = row.entry.node;
        const struct txid key = names_key(node, &row.entry.id);
        const struct txid oldest = txid_make(table->prune_ms[node], 0, 0);
        rc = run(&table->put, db, put, node, &key, &row);
        if (rc == SQLITE_OK && ++table->added[node] % PRUNE_EVERY == 0)
            rc = run(&table->prune, db, prune, node, &oldest, NULL);
    }
    return rc == SQLITE_OK && r.bad ? SQLITE_CORRUPT : rc;
}

static void offer(const struct name_answer *found, struct blob **answer)
{
    if (*answer != NULL && found->fate != NAME_COMMITTED)
        return;
    blob_unref(*answer);
    *answer = name_answer_encode(found);
}

void name_table_search(const struct record *names, const struct txid *key, struct blob **answer)
{
    struct name_answer found = {0};
    struct reader r = names_record_decode(blob_bytes(names->body), &found.fate);
    while (manifest_next(&r, &found.entry)) {
        const struct txid own = names_key(found.entry.node, &found.entry.id);
        if (txid_equal(&own, key))
            offer(&found, answer);
    }
}

/* Runs a query for the key. Returns SQLITE_ROW, SQLITE_DONE or an error. Finalize *stmt. */
static int query(struct sqlite3 *db, const char *sql, const struct txid *key, sqlite3_stmt **stmt)
{
    const int rc = sqlite3_prepare_v2(db, sql, -1, stmt, NULL);
    if (rc != SQLITE_OK)
        return rc;
    if (key != NULL) {
        sqlite3_bind_int(*stmt, 1, txid_route(key));
        sqlite3_bind_blob(*stmt, 2, key->b, TXID_BYTES, SQLITE_STATIC);
    }
    return sqlite3_step(*stmt);
}

int name_table_get(struct sqlite3 *db, const struct txid *key, struct blob **answer)
{
    sqlite3_stmt *table = NULL, *row = NULL;
    int rc = query(db, "SELECT 1 FROM sqlite_master WHERE name = 'names'", NULL, &table);
    if (rc == SQLITE_ROW)
        rc = query(db, "SELECT fate, txid, detail FROM names WHERE node = ?1 AND key = ?2", key,
                   &row);
    if (rc == SQLITE_ROW && sqlite3_column_bytes(row, 1) != TXID_BYTES)
        rc = SQLITE_CORRUPT;
    if (rc == SQLITE_ROW) {
        struct name_answer found = {
            .fate = sqlite3_column_int(row, 0) == NAME_COMMITTED ? NAME_COMMITTED : NAME_UNKNOWN};
        const void *detail = sqlite3_column_blob(row, 2);
        found.entry.detail = bytes_of(detail, (size_t)sqlite3_column_bytes(row, 2));
        memcpy(found.entry.txid.b, sqlite3_column_blob(row, 1), TXID_BYTES);
        offer(&found, answer);
    }
    sqlite3_finalize(table);
    sqlite3_finalize(row);
    return rc == SQLITE_ROW || rc == SQLITE_DONE ? SQLITE_OK : rc;
}
