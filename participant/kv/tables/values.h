/* Long values, in a table of their own. A version in kv or kv_old then has an integer for its
 * value: the id here. So the tree of keys stays small and flat, and a value that is replaced is
 * neither read nor written again: the old version takes the id over.
 *
 *   kv_values  id, value
 *
 * Each row has exactly one owner, who drops it. The table is made for the first one, and makes the
 * database one of format 4. A database of format 2 keeps all values with their keys, so that the
 * program that made it can still serve it. Functions that return int return a SQLite result code.
 */
#ifndef PARTICIPANT_KV_TABLES_VALUES_H
#define PARTICIPANT_KV_TABLES_VALUES_H

#include "lib/base/bytes.h"

/* Up to so many bytes stay with their key: a second lookup would cost more than they do. */
#define KV_VALUES_SHORT 256u

/* Begins with `db` and `short_bytes`, the rest zero. */
struct kv_values {
    struct sqlite3 *db;
    struct sqlite3_stmt *put, *get, *drop;
    size_t short_bytes;
    bool made; /* the table is known to be there */
    struct writer got;
};

void kv_values_close(struct kv_values *v);
void kv_values_rolled_back(struct kv_values *v);

/* Whether the format lets values be stored here; false, too, if that cannot be read. */
bool kv_values_allowed(const struct kv_values *v);
/* Stores the value if it belongs here; otherwise *id is 0. A number never does: adds change the
 * versions that have one. */
int kv_values_put(struct kv_values *v, struct bytes value, int64_t *id);
/* The bytes live until the next call. SQLITE_CORRUPT: there is no such row. */
int kv_values_get(struct kv_values *v, int64_t id, struct bytes *out);
/* SQLITE_CORRUPT: there is no such row. */
int kv_values_drop(struct kv_values *v, int64_t id);

/* For checkers, on any connection to a participant's database: a statement that gives key, value,
 * ts, txid and applies of the keys from ?1 on that are not deleted, in order. */
int kv_values_prepare_keys(struct sqlite3 *db, struct sqlite3_stmt **out);

/* Sets a format above STORE_FORMAT_VALUES in a database that has notes. Every such format includes
 * the table of long values, so it is made first. */
int kv_values_raise_format(struct kv_values *v, int format);

#endif
