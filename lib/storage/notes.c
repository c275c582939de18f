#include "lib/storage/notes.h"

#include <sqlite3.h>
#include <string.h>

#include "lib/protocol/map.h"
#include "lib/storage/sqlite/store_file.h"

#define TABLE                                                                                      \
    "CREATE TABLE notes(kind INTEGER, txid BLOB, ts INTEGER NOT NULL, body BLOB,"                  \
    " PRIMARY KEY(kind, txid)) WITHOUT ROWID"

static struct store_note *find(struct store_notes *notes, const struct record *record)
{
    struct store_note *note;
    TAILQ_FOREACH (note, notes, link)
        if (note->record.kind == record->kind && txid_equal(&note->record.txid, &record->txid))
            return note;
    return NULL;
}

void store_notes_replay(struct store_notes *notes, const struct record *record)
{
    struct store_note *note = find(notes, record);
    if (note == NULL) {
        note = xcalloc(1, sizeof *note);
        if (record->kind == RECORD_ROLLBACK) /* It says which of the others still count. */
            TAILQ_INSERT_HEAD(notes, note, link);
        else
            TAILQ_INSERT_TAIL(notes, note, link);
    }
    blob_unref(note->record.body);
    note->record = *record;
    blob_ref(record->body);
}

void store_notes_free(struct store_notes *notes)
{
    struct store_note *note;
    while ((note = TAILQ_FIRST(notes)) != NULL) {
        TAILQ_REMOVE(notes, note, link);
        blob_unref(note->record.body);
        free(note);
    }
}

static int load_row(struct store_notes *notes, sqlite3_stmt *stmt)
{
    struct record record = {.kind = (enum record_kind)sqlite3_column_int(stmt, 0),
                            .ts = (hlc_ts)sqlite3_column_int64(stmt, 2)};
    if (sqlite3_column_bytes(stmt, 1) != TXID_BYTES)
        return SQLITE_CORRUPT;
    memcpy(record.txid.b, sqlite3_column_blob(stmt, 1), TXID_BYTES);
    record.body =
        blob_new(bytes_of(sqlite3_column_blob(stmt, 3), (size_t)sqlite3_column_bytes(stmt, 3)));
    store_notes_replay(notes, &record);
    blob_unref(record.body);
    return SQLITE_OK;
}

static int look_for_table(struct sqlite3 *db, bool *there)
{
    sqlite3_stmt *stmt = NULL;
    int rc = sqlite3_prepare_v2(
        db, "SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = 'notes'", -1, &stmt, NULL);
    if (rc == SQLITE_OK)
        rc = sqlite3_step(stmt);
    sqlite3_finalize(stmt);
    *there = rc == SQLITE_ROW;
    return rc == SQLITE_ROW || rc == SQLITE_DONE ? SQLITE_OK : rc;
}

int store_notes_load(struct store_notes *notes, struct sqlite3 *db)
{
    sqlite3_stmt *stmt = NULL;
    bool there;
    int rc = look_for_table(db, &there);
    if (!there)
        return rc;
    rc = sqlite3_prepare_v2(db, "SELECT kind, txid, ts, body FROM notes ORDER BY kind, txid", -1,
                            &stmt, NULL);
    while (rc == SQLITE_OK && (rc = sqlite3_step(stmt)) == SQLITE_ROW)
        rc = load_row(notes, stmt);
    sqlite3_finalize(stmt);
    return rc == SQLITE_DONE ? SQLITE_OK : rc;
}

static int run(struct sqlite3 *db, const char *sql, const struct record *record, int64_t ts)
{
    sqlite3_stmt *stmt = NULL;
    struct bytes body = blob_bytes(record->body);
    int rc = sqlite3_prepare_v2(db, sql, -1, &stmt, NULL);
    if (rc != SQLITE_OK)
        return rc;
    sqlite3_bind_int(stmt, 1, (int)record->kind);
    sqlite3_bind_int64(stmt, 2, ts);
    if (sqlite3_bind_parameter_count(stmt) > 2) {
        sqlite3_bind_blob(stmt, 3, record->txid.b, TXID_BYTES, SQLITE_TRANSIENT);
        sqlite3_bind_blob(stmt, 4, body.len == 0 ? "" : (const void *)body.data, (int)body.len,
                          SQLITE_TRANSIENT);
    }
    rc = sqlite3_step(stmt);
    sqlite3_finalize(stmt);
    return rc == SQLITE_DONE ? SQLITE_OK : rc;
}

int store_notes_apply(struct sqlite3 *db, const struct record *record)
{
    bool there;
    int rc = look_for_table(db, &there);
    if (rc == SQLITE_OK && !there)
        rc = sqlite3_exec(db, TABLE, NULL, NULL, NULL);
    if (rc == SQLITE_OK && !there)
        rc = store_file_format_set(db, STORE_FORMAT_NOTES);
    if (rc != SQLITE_OK)
        return rc;
    return run(db, "INSERT OR REPLACE INTO notes(kind, ts, txid, body) VALUES(?1, ?2, ?3, ?4)",
               record, (int64_t)record->ts);
}

int store_notes_format(const struct record *record)
{
    if (record->kind == RECORD_ROLLBACK)
        return STORE_FORMAT_ROLLBACK;
    if (record->kind == RECORD_NAMES_GAP)
        return STORE_FORMAT_NAMES;
    struct map *m = record->kind == RECORD_MAP_CHOSEN ? map_decode(blob_bytes(record->body)) : NULL;
    const bool needs = m != NULL && map_has_majority(m);
    const bool has_standbys = m != NULL && m->candidates > 0;
    map_free(m);
    return has_standbys ? STORE_FORMAT_STANDBYS : needs ? STORE_FORMAT_MAJORITY : 0;
}

int store_notes_prune(struct sqlite3 *db, enum record_kind kind, hlc_ts before)
{
    const struct record record = {.kind = kind};
    return run(db,
               "DELETE FROM notes WHERE kind = ?1 AND ts < ?2"
               " AND txid < (SELECT max(txid) FROM notes WHERE kind = ?1)",
               &record, (int64_t)before);
}
