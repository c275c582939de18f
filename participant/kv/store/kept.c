#include "participant/kv/store/kept.h"

#include <sqlite3.h>

#include "lib/protocol/majority.h"

void kv_kept_init(struct kv_kept *k)
{
    *k = (struct kv_kept){0};
    TAILQ_INIT(&k->waiting);
    TAILQ_INIT(&k->found);
}

void kv_kept_rolled_back(struct kv_kept *k)
{
    k->made = false;
    store_notes_free(&k->waiting);
    index_free(&k->by_txid);
    k->by_txid = (struct index){0};
}

void kv_kept_connect(struct kv_kept *k, struct sqlite3 *db)
{
    sqlite3_finalize(k->put);
    sqlite3_finalize(k->secure);
    sqlite3_finalize(k->release);
    k->put = k->secure = k->release = NULL;
    k->made = false;
    k->db = db;
}

void kv_kept_free(struct kv_kept *k)
{
    kv_kept_connect(k, NULL);
    kv_kept_rolled_back(k);
    store_notes_free(&k->found);
}

static struct store_note *append(struct store_notes *list, const struct record *record)
{
    struct store_note *note = xcalloc(1, sizeof *note);
    note->record = *record;
    blob_ref(record->body);
    TAILQ_INSERT_TAIL(list, note, link);
    return note;
}

/* ---- a start ---- */

static int load_row(struct kv_kept *k, sqlite3_stmt *s)
{
    struct record record = {.kind = RECORD_KEPT, .ts = (hlc_ts)sqlite3_column_int64(s, 1)};
    if (sqlite3_column_bytes(s, 0) != TXID_BYTES)
        return SQLITE_CORRUPT;
    memcpy(record.txid.b, sqlite3_column_blob(s, 0), TXID_BYTES);
    const void *body = sqlite3_column_blob(s, 2);
    record.body = blob_new(bytes_of(body, (size_t)sqlite3_column_bytes(s, 2)));
    append(&k->found, &record);
    blob_unref(record.body);
    return SQLITE_OK;
}

int kv_kept_load(struct kv_kept *k)
{
    sqlite3_stmt *s = NULL;
    int rc =
        sqlite3_prepare_v2(k->db, "SELECT 1 FROM sqlite_master WHERE name = 'kept'", -1, &s, NULL);
    if (rc == SQLITE_OK)
        rc = sqlite3_step(s);
    sqlite3_finalize(s);
    if (rc != SQLITE_ROW)
        return rc == SQLITE_DONE ? SQLITE_OK : rc;
    rc = sqlite3_prepare_v2(k->db, "SELECT txid, commit_ts, body FROM kept", -1, &s, NULL);
    while (rc == SQLITE_OK && (rc = sqlite3_step(s)) == SQLITE_ROW)
        rc = load_row(k, s);
    sqlite3_finalize(s);
    return rc == SQLITE_DONE ? SQLITE_OK : rc;
}

void kv_kept_replay(struct kv_kept *k, const struct record *record)
{
    append(&k->found, record);
}

/* ---- an apply ---- */

/* Runs a statement whose parameters are the first of the record's txid, timestamp and body. */
static int run(struct kv_kept *k, sqlite3_stmt **s, const char *sql, const struct record *record)
{
    static const char make[] = "CREATE TABLE IF NOT EXISTS kept (txid BLOB PRIMARY KEY NOT NULL,"
                               " commit_ts INTEGER NOT NULL, body BLOB NOT NULL) WITHOUT ROWID";
    int rc = k->made ? SQLITE_OK : sqlite3_exec(k->db, make, NULL, NULL, NULL);
    k->made = rc == SQLITE_OK;
    if (rc == SQLITE_OK && *s == NULL)
        rc = sqlite3_prepare_v3(k->db, sql, -1, SQLITE_PREPARE_PERSISTENT, s, NULL);
    if (rc != SQLITE_OK)
        return rc;
    const int parameters = sqlite3_bind_parameter_count(*s);
    sqlite3_bind_blob(*s, 1, record->txid.b, TXID_BYTES, SQLITE_STATIC);
    if (parameters > 1)
        sqlite3_bind_int64(*s, 2, (sqlite3_int64)record->ts);
    if (parameters > 2)
        sqlite3_bind_blob(*s, 3, record->body->data, (int)record->body->len, SQLITE_STATIC);
    rc = sqlite3_step(*s);
    sqlite3_reset(*s);
    return rc == SQLITE_DONE ? SQLITE_OK : rc;
}

static bool has_txid(const void *note, const void *txid)
{
    return txid_equal(&((const struct store_note *)note)->record.txid, txid);
}

static uint32_t hash_of(const struct txid *txid)
{
    return index_hash(bytes_of(txid->b, TXID_BYTES));
}

static struct store_note *find(const struct kv_kept *k, const struct txid *txid)
{
    return index_find(&k->by_txid, hash_of(txid), has_txid, txid);
}

/* Returns the record, whose body now belongs to the caller. */
static struct record take(struct kv_kept *k, struct store_note *note)
{
    const struct record record = note->record;
    index_remove(&k->by_txid, hash_of(&record.txid), note);
    TAILQ_REMOVE(&k->waiting, note, link);
    free(note);
    return record;
}

static int secure(struct kv_kept *k, struct reader *r)
{
    struct commit_id commit;
    int rc = SQLITE_OK;
    while (rc == SQLITE_OK && commit_id_read(r, &commit)) {
        struct store_note *note = find(k, &commit.txid);
        if (note != NULL)
            note->record.ts = commit.ts;
        else
            rc = run(k, &k->secure, "UPDATE kept SET commit_ts = ?2 WHERE txid = ?1",
                     &(struct record){.txid = commit.txid, .ts = commit.ts});
    }
    return rc;
}

static int release(struct kv_kept *k, struct reader *r)
{
    struct record released = {0};
    int rc = SQLITE_OK;
    while (rc == SQLITE_OK && r->rest.len > 0 && !r->bad) {
        reader_raw(r, released.txid.b, TXID_BYTES);
        struct store_note *note = find(k, &released.txid);
        if (note != NULL)
            blob_unref(take(k, note).body);
        else
            rc = run(k, &k->release, "DELETE FROM kept WHERE txid = ?1", &released);
    }
    return rc;
}

int kv_kept_apply(struct kv_kept *k, const struct record *record)
{
    struct reader r = reader_of(blob_bytes(record->body));
    if (record->kind == RECORD_KEPT) {
        if (find(k, &record->txid) == NULL)
            index_add(&k->by_txid, hash_of(&record->txid), append(&k->waiting, record));
        return SQLITE_OK;
    }
    const int rc = record->kind == RECORD_SECURED ? secure(k, &r) : release(k, &r);
    return rc == SQLITE_OK && r.bad ? SQLITE_CORRUPT : rc;
}

int kv_kept_flush(struct kv_kept *k)
{
    int rc = SQLITE_OK;
    /* An error may roll the apply back, which empties the list. */
    while (rc == SQLITE_OK && !TAILQ_EMPTY(&k->waiting)) {
        const struct record record = take(k, TAILQ_FIRST(&k->waiting));
        rc = run(k, &k->put, "REPLACE INTO kept VALUES (?1, ?2, ?3)", &record);
        blob_unref(record.body);
    }
    return rc;
}
