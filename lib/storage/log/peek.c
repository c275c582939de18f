#include "lib/storage/log/peek.h"

#include <sqlite3.h>
#include <string.h>
#include <unistd.h>

#include "lib/storage/log/tail.h"
#include "lib/storage/sqlite/pages.h"
#include "lib/storage/sqlite/store_file.h"

static void keep_newer(struct map **newest, struct bytes body)
{
    struct map *map = map_decode(body);
    if (map != NULL && (*newest == NULL || map->number > (*newest)->number)) {
        map_free(*newest);
        *newest = map;
    } else {
        map_free(map);
    }
}

/* ---- the tail file, which has the records that a crash kept out of the database ---- */

static int open_to_read(void *arg, const char *path, enum disk_mode mode, struct disk_file **out)
{
    (void)mode;
    return disk_posix.open(arg, path, DISK_READ, out);
}

static int skip_lock(void *arg, struct disk_file *file)
{
    (void)arg;
    (void)file;
    return 0;
}

static assent_status read_tail(const struct store_paths *p, const struct store_identity *id,
                               struct map **newest, char *why, size_t why_size)
{
    struct disk disk = disk_posix;
    struct store_tail tail;
    disk.open = open_to_read;
    disk.lock = skip_lock;
    const struct hash salt = store_meta_genesis(id);
    const assent_status status = store_tail_open(&tail, &disk, p->tail, why, why_size);
    const int entries = status == ASSENT_OK && store_tail_scan(&tail, &salt) ? tail.entries : 0;
    for (int i = 0; i < entries; i++) {
        const struct store_tail_entry *e = &tail.entry[i];
        struct store_position at = {.seq = e->before_seq, .chain = e->before_chain};
        struct bytes rows = e->rows;
        struct store_row row;
        while (e->has_rows && at.seq < e->seq && store_tail_row(&rows, &at, &row)) {
            at.seq = row.seq;
            at.chain = row.chain;
            if (row.kind == RECORD_MAP_CHOSEN)
                keep_newer(newest, row.body);
        }
    }
    store_tail_close(&tail);
    return status;
}

/* ---- the database ---- */

/* Without a write-ahead log the node is stopped, and SQLite must not create one. */
static int connect_to_read(const struct store_paths *p, sqlite3 **db)
{
    struct writer uri = {0};
    writer_format(&uri, "file:");
    for (const char *c = p->db; *c != '\0'; c++)
        writer_format(&uri, "%%%02X", (unsigned char)*c);
    writer_format(&uri, "%s", access(p->wal, F_OK) == 0 ? "" : "?immutable=1");
    writer_u8(&uri, 0);
    int rc = sqlite3_open_v2((const char *)uri.data, db, SQLITE_OPEN_READONLY | SQLITE_OPEN_URI,
                             store_pages_vfs(disk_posix.vfs));
    writer_free(&uri);
    if (rc == SQLITE_OK)
        rc = sqlite3_busy_timeout(*db, STORE_FILE_BUSY_MS);
    return rc == SQLITE_OK ? sqlite3_exec(*db, "BEGIN", NULL, NULL, NULL) : rc;
}

static int read_maps(sqlite3 *db, const char *table, struct map **newest)
{
    sqlite3_stmt *s = NULL;
    int rc = sqlite3_table_column_metadata(db, NULL, table, NULL, NULL, NULL, NULL, NULL, NULL);
    if (rc == SQLITE_ERROR) /* The table is created when it is first needed. */
        return SQLITE_OK;
    char *sql = sqlite3_mprintf("SELECT body FROM %s WHERE kind = %d", table, RECORD_MAP_CHOSEN);
    if (rc == SQLITE_OK)
        rc = sqlite3_prepare_v2(db, sql, -1, &s, NULL);
    while (rc == SQLITE_OK && (rc = sqlite3_step(s)) == SQLITE_ROW) {
        const void *body = sqlite3_column_blob(s, 0);
        keep_newer(newest, bytes_of(body, (size_t)sqlite3_column_bytes(s, 0)));
        rc = SQLITE_OK;
    }
    sqlite3_finalize(s);
    sqlite3_free(sql);
    return rc == SQLITE_DONE ? SQLITE_OK : rc;
}

static assent_status read_database(const struct store_paths *p, struct store_identity *id,
                                   struct map **newest, char *why, size_t why_size)
{
    sqlite3 *db = NULL;
    assent_status status = ASSENT_OK;
    if (connect_to_read(p, &db) != SQLITE_OK || !store_meta_identity(db, id) ||
        read_maps(db, "notes", newest) != SQLITE_OK || read_maps(db, "log", newest) != SQLITE_OK)
        status = store_file_refuse(ASSENT_STORAGE, why, why_size, "%s cannot be read: %s", p->db,
                                   sqlite3_errcode(db) == SQLITE_OK ? "it is damaged"
                                                                    : sqlite3_errmsg(db));
    sqlite3_close(db);
    return status;
}

assent_status log_store_peek_map(const char *dir, struct store_identity *id, struct map **map,
                                 char *why, size_t why_size)
{
    struct store_paths p;
    *map = NULL;
    assent_status status = store_file_paths(&p, dir, why, why_size);
    if (status == ASSENT_OK)
        status = store_file_header(&disk_posix, &p, false, why, why_size);
    if (status == ASSENT_OK)
        status = read_database(&p, id, map, why, why_size);
    if (status == ASSENT_OK)
        status = read_tail(&p, id, map, why, why_size);
    if (status != ASSENT_OK) {
        map_free(*map);
        *map = NULL;
    }
    return status;
}
