#include "participant/kv/tables/values.h"

#include <sqlite3.h>

#include "lib/base/number.h"
#include "lib/storage/sqlite/store_file.h"

void kv_values_close(struct kv_values *v)
{
    sqlite3_finalize(v->put);
    sqlite3_finalize(v->get);
    sqlite3_finalize(v->drop);
    writer_free(&v->got);
}

void kv_values_rolled_back(struct kv_values *v)
{
    v->made = false;
}

static int prepare(struct kv_values *v, sqlite3_stmt **s, const char *sql)
{
    return *s != NULL ? SQLITE_OK
                      : sqlite3_prepare_v3(v->db, sql, -1, SQLITE_PREPARE_PERSISTENT, s, NULL);
}

/* Unless the format forbids it. */
static int make(struct kv_values *v)
{
    static const char sql[] =
        "CREATE TABLE kv_values (id INTEGER PRIMARY KEY, value BLOB NOT NULL)";
    int format, rc = store_file_format_get(v->db, &format);
    if (rc == SQLITE_OK && format == STORE_FORMAT_NOTES) {
        rc = sqlite3_exec(v->db, sql, NULL, NULL, NULL);
        if (rc == SQLITE_OK)
            rc = store_file_format_set(v->db, STORE_FORMAT_VALUES);
    }
    v->made = rc == SQLITE_OK && format >= STORE_FORMAT_NOTES;
    return rc;
}

int kv_values_raise_format(struct kv_values *v, int format)
{
    int rc = make(v);
    return rc == SQLITE_OK ? store_file_format_set(v->db, format) : rc;
}

bool kv_values_allowed(const struct kv_values *v)
{
    int format;
    return v->made ||
           (store_file_format_get(v->db, &format) == SQLITE_OK && format >= STORE_FORMAT_NOTES);
}

int kv_values_put(struct kv_values *v, struct bytes value, int64_t *id)
{
    int64_t number;
    *id = 0;
    if (value.len <= v->short_bytes || number_parse(value, &number))
        return SQLITE_OK;
    int rc = v->made ? SQLITE_OK : make(v);
    if (v->made)
        rc = prepare(v, &v->put, "INSERT INTO kv_values (value) VALUES (?1)");
    if (rc != SQLITE_OK || !v->made)
        return rc;
    sqlite3_bind_blob64(v->put, 1, value.data, value.len, SQLITE_STATIC);
    sqlite3_step(v->put);
    rc = sqlite3_reset(v->put);
    if (rc == SQLITE_OK)
        *id = sqlite3_last_insert_rowid(v->db);
    return rc;
}

int kv_values_get(struct kv_values *v, int64_t id, struct bytes *out)
{
    int rc = prepare(v, &v->get, "SELECT value FROM kv_values WHERE id = ?1");
    if (rc != SQLITE_OK)
        return rc;
    sqlite3_bind_int64(v->get, 1, id);
    rc = sqlite3_step(v->get);
    v->got.len = 0;
    if (rc == SQLITE_ROW) {
        const void *data = sqlite3_column_blob(v->get, 0);
        writer_raw(&v->got, data, (size_t)sqlite3_column_bytes(v->get, 0));
    }
    sqlite3_reset(v->get);
    *out = writer_view(&v->got);
    return rc == SQLITE_ROW ? SQLITE_OK : rc == SQLITE_DONE ? SQLITE_CORRUPT : rc;
}

int kv_values_drop(struct kv_values *v, int64_t id)
{
    int rc = prepare(v, &v->drop, "DELETE FROM kv_values WHERE id = ?1");
    if (rc != SQLITE_OK)
        return rc;
    sqlite3_bind_int64(v->drop, 1, id);
    sqlite3_step(v->drop);
    rc = sqlite3_reset(v->drop);
    return rc == SQLITE_OK && sqlite3_changes(v->db) != 1 ? SQLITE_CORRUPT : rc;
}

#define KEYS(value)                                                                                \
    "SELECT key, " value ", ts, txid, applies FROM kv"                                             \
    " WHERE value IS NOT NULL AND key >= ?1 ORDER BY key"

int kv_values_prepare_keys(struct sqlite3 *db, struct sqlite3_stmt **out)
{
    static const char without[] = KEYS("value");
    static const char with[] = KEYS("iif(typeof(value) = 'integer',"
                                    " (SELECT value FROM kv_values WHERE id = kv.value), value)");
    int format, rc = store_file_format_get(db, &format);
    if (rc != SQLITE_OK)
        return rc;
    return sqlite3_prepare_v2(db, format < STORE_FORMAT_VALUES ? without : with, -1, out, NULL);
}
