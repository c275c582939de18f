#include "coordinator/store.h"

#include <bsd/sys/queue.h>
#include <sqlite3.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/index.h"
#include "coordinator/core/record.h"
#include "coordinator/name_table.h"
#include "lib/storage/outcomes.h"
#include "lib/storage/notes.h"
#include "lib/storage/sqlite/store_file.h"

/* Rows that flush() prunes, besides two for each outcome it adds: more than it leaves behind. */
#define PRUNE_ROWS 8

/* A record that is durable in the log and not applied to the tables yet; or, without a body, one
 * whose row is in `transactions`. */
struct entry {
    uint64_t nth; /* the how-manieth record of this role it is */
    struct record record;
    struct entry *newer;     /* of the same transaction */
    bool in_table;           /* `transactions` has, or before a rollback had, a row of it */
    TAILQ_ENTRY(entry) link; /* until it is applied */
};

struct coordinator_store {
    sqlite3_stmt *put, *drop;
    struct outcomes outcomes;
    struct name_table names;
    uint64_t durable_n, applied_n;
    uint64_t confirmed_n;          /* applied_n as of the last apply that was committed */
    struct index newest;           /* of each transaction, by txid */
    TAILQ_HEAD(, entry) unapplied; /* in log order */
    struct entry *flushed;         /* the last of the open apply, NULL: none */
    struct store_notes notes;      /* maps, and what was promised of the next, as of the start */
    hlc_ts watermark;
    bool prune_due; /* pruning has not reached the watermark yet */
};

struct coordinator_store *coordinator_store_new(void)
{
    struct coordinator_store *s = xcalloc(1, sizeof *s);
    TAILQ_INIT(&s->unapplied);
    TAILQ_INIT(&s->notes);
    return s;
}

static uint32_t hash_of_txid(const struct txid *txid)
{
    return index_hash(bytes_of(txid->b, TXID_BYTES));
}

static bool has_txid(const void *entry, const void *txid)
{
    return txid_equal(&((const struct entry *)entry)->record.txid, txid);
}

static void entry_free(struct coordinator_store *s, struct entry *b)
{
    if (b->newer == NULL && b->record.kind != RECORD_NAMES)
        index_remove(&s->newest, hash_of_txid(&b->record.txid), b);
    blob_unref(b->record.body);
    free(b);
}

static void statements_free(struct coordinator_store *s)
{
    sqlite3_finalize(s->put);
    sqlite3_finalize(s->drop);
    s->put = s->drop = NULL;
    outcomes_close(&s->outcomes);
    name_table_close(&s->names);
}

void coordinator_store_free(struct coordinator_store *s)
{
    struct entry *b, *next;
    if (s == NULL)
        return;
    TAILQ_FOREACH_SAFE (b, &s->unapplied, link, next)
        entry_free(s, b);
    for (uint32_t i = 0; i < s->newest.slots; i++)
        while (s->newest.slot[i].item != NULL)
            entry_free(s, s->newest.slot[i].item);
    index_free(&s->newest);
    statements_free(s);
    store_notes_free(&s->notes);
    free(s);
}

static int create(void *arg, struct sqlite3 *db)
{
    (void)arg;
    return sqlite3_exec(
        db,
        "CREATE TABLE transactions(txid BLOB PRIMARY KEY, body BLOB NOT NULL) WITHOUT ROWID;"
        "CREATE TABLE outcomes(txid BLOB PRIMARY KEY, outcome INTEGER NOT NULL, ts INTEGER NOT "
        "NULL,"
        " reason INTEGER NOT NULL) WITHOUT ROWID;"
        "CREATE VIEW undecided AS SELECT lower(hex(txid)) AS txid FROM transactions"
        " UNION SELECT lower(hex(txid)) FROM log l WHERE kind IN (10, 11) AND NOT EXISTS"
        " (SELECT 1 FROM log f WHERE f.kind = 12 AND f.txid = l.txid);"
        "CREATE VIEW outcomes_all AS SELECT lower(hex(txid)) AS txid,"
        " CASE outcome WHEN 1 THEN 'committed' WHEN 2 THEN 'aborted' ELSE 'forgotten' END AS "
        "outcome,"
        " ts FROM outcomes UNION SELECT lower(hex(txid)),"
        " CASE hex(substr(body, 1, 1)) WHEN '01' THEN 'committed' WHEN '02' THEN 'aborted'"
        " ELSE 'forgotten' END, ts FROM log WHERE kind = 12;",
        NULL, NULL, NULL);
}

/* The txid of column 0; false if there is none. */
static bool column_txid(sqlite3_stmt *stmt, struct txid *out)
{
    if (sqlite3_column_bytes(stmt, 0) != TXID_BYTES)
        return false;
    memcpy(out->b, sqlite3_column_blob(stmt, 0), TXID_BYTES);
    return true;
}

static int prepare(struct sqlite3 *db, sqlite3_stmt **stmt, const char *sql)
{
    return sqlite3_prepare_v3(db, sql, -1, SQLITE_PREPARE_PERSISTENT, stmt, NULL);
}

/* A rolled back apply starts again from where the last one ended. */
static void on_rollback(void *arg)
{
    struct coordinator_store *s = arg;
    s->applied_n = s->confirmed_n;
    s->flushed = NULL;
    s->prune_due = true;
}

static bool is_note(enum record_kind kind)
{
    return kind == RECORD_MAP_CHOSEN || kind == RECORD_MAP_PROMISE || kind == RECORD_MAP_ACCEPT ||
           kind == RECORD_LEASED || kind == RECORD_ROLLBACK || kind == RECORD_NAMES_GAP;
}

static int load_unsettled(struct coordinator_store *s, struct sqlite3 *db)
{
    sqlite3_stmt *stmt = NULL;
    int rc = prepare(db, &stmt, "SELECT txid FROM transactions");
    while (rc == SQLITE_OK && (rc = sqlite3_step(stmt)) == SQLITE_ROW) {
        struct entry *b = xcalloc(1, sizeof *b);
        b->in_table = true;
        rc = column_txid(stmt, &b->record.txid) ? SQLITE_OK : SQLITE_CORRUPT;
        index_add(&s->newest, hash_of_txid(&b->record.txid), b);
    }
    sqlite3_finalize(stmt);
    return rc == SQLITE_DONE ? SQLITE_OK : rc;
}

static int connect_to(void *arg, struct sqlite3 *db)
{
    struct coordinator_store *s = arg;
    statements_free(s);
    if (db == NULL)
        return SQLITE_OK;
    int rc = prepare(db, &s->put, "INSERT OR REPLACE INTO transactions VALUES(?1, ?2)");
    if (rc == SQLITE_OK)
        rc = prepare(db, &s->drop, "DELETE FROM transactions WHERE txid = ?1");
    if (rc == SQLITE_OK)
        rc = outcomes_open(&s->outcomes, db);
    sqlite3_rollback_hook(db, on_rollback, s);
    return rc;
}

static int load(void *arg, struct sqlite3 *db)
{
    struct coordinator_store *s = arg;
    int rc = connect_to(arg, db);
    if (rc == SQLITE_OK)
        rc = store_notes_load(&s->notes, db);
    return rc == SQLITE_OK ? load_unsettled(arg, db) : rc;
}

void coordinator_store_durable(struct coordinator_store *s, const struct record *record)
{
    struct entry *b, *older;
    if (record->kind == RECORD_WATERMARK) {
        s->watermark = record->ts;
        s->prune_due = true;
    }
    if (record->kind < RECORD_ACCEPT || is_note(record->kind))
        return;
    b = xcalloc(1, sizeof *b);
    b->nth = ++s->durable_n;
    b->record = *record;
    blob_ref(b->record.body);
    TAILQ_INSERT_TAIL(&s->unapplied, b, link);
    if (record->kind == RECORD_NAMES) /* It neither replaces another record nor is replaced. */
        return;
    uint32_t hash = hash_of_txid(&record->txid);
    older = index_find(&s->newest, hash, has_txid, &record->txid);
    index_add(&s->newest, hash, b);
    if (older == NULL)
        return;
    index_remove(&s->newest, hash, older);
    b->in_table = older->in_table;
    older->newer = b;
    if (older->nth <= s->confirmed_n)
        entry_free(s, older);
}

static int replay(void *arg, const struct record *record)
{
    struct coordinator_store *s = arg;
    if (is_note(record->kind))
        store_notes_replay(&s->notes, record);
    coordinator_store_durable(s, record);
    return SQLITE_OK;
}

static int step(sqlite3_stmt *stmt)
{
    int rc = sqlite3_step(stmt);
    sqlite3_reset(stmt);
    sqlite3_clear_bindings(stmt);
    return rc == SQLITE_DONE || rc == SQLITE_ROW ? SQLITE_OK : rc;
}

/* A bounded step towards the watermark, so that nobody waits for a long delete. */
static int prune(struct coordinator_store *s, int rows)
{
    int n;
    if (!s->prune_due)
        return SQLITE_OK;
    int rc = outcomes_prune(&s->outcomes, hlc_to_ms(s->watermark), rows, &n);
    s->prune_due = rc != SQLITE_OK || n == rows;
    return rc;
}

/* Only counts: flush() knows which records have been overtaken. */
static int apply(void *arg, const struct record *record)
{
    struct coordinator_store *s = arg;
    struct sqlite3 *db = sqlite3_db_handle(s->put);
    int rc = SQLITE_OK;
    if (is_note(record->kind)) {
        rc = store_notes_apply(db, record);
        if (rc == SQLITE_OK && record->kind == RECORD_NAMES_GAP)
            rc = name_table_gap(&s->names, db, record);
        const int format = store_notes_format(record);
        if (rc == SQLITE_OK && format != 0)
            rc = store_file_format_set(db, format);
        return rc == SQLITE_OK ? store_notes_prune(db, RECORD_MAP_CHOSEN, s->watermark) : rc;
    }
    s->applied_n++;
    return SQLITE_OK;
}

static int flush_unsettled(struct coordinator_store *s, struct entry *b)
{
    struct bytes body = blob_bytes(b->record.body);
    b->in_table = true;
    sqlite3_bind_blob(s->put, 1, b->record.txid.b, TXID_BYTES, SQLITE_STATIC);
    sqlite3_bind_blob(s->put, 2, body.data, (int)body.len, SQLITE_STATIC);
    return step(s->put);
}

static int flush_finished(struct coordinator_store *s, const struct entry *b,
                          struct outcome_row *out)
{
    *out = (struct outcome_row){.txid = b->record.txid, .ts = b->record.ts};
    if (!finished_record_decode(&b->record, &out->outcome))
        return SQLITE_CORRUPT;
    if (!b->in_table)
        return SQLITE_OK;
    sqlite3_bind_blob(s->drop, 1, b->record.txid.b, TXID_BYTES, SQLITE_STATIC);
    return step(s->drop);
}

static struct entry *next_to_flush(struct coordinator_store *s)
{
    struct entry *b =
        s->flushed == NULL ? TAILQ_FIRST(&s->unapplied) : TAILQ_NEXT(s->flushed, link);
    return b != NULL && b->nth <= s->applied_n ? b : NULL;
}

/* What a newer record says, which a start would replay, need not get into the tables before it.
 * FINISHED is the last that there is of a transaction. */
static int flush_records(struct coordinator_store *s, uint64_t rows, int *finished, bool *more)
{
    struct outcome_row ended[OUTCOMES_AT_ONCE];
    struct entry *b = next_to_flush(s);
    int rc = SQLITE_OK;
    uint32_t n = 0;
    for (; rc == SQLITE_OK && b != NULL && rows > 0; b = next_to_flush(s), rows--) {
        s->flushed = b;
        if (b->newer != NULL)
            continue;
        if (b->record.kind == RECORD_NAMES)
            rc = name_table_put(&s->names, sqlite3_db_handle(s->put), &b->record);
        else if (b->record.kind == RECORD_FINISHED)
            rc = flush_finished(s, b, &ended[n++]);
        else
            rc = flush_unsettled(s, b);
        if (rc == SQLITE_OK && n == OUTCOMES_AT_ONCE) {
            rc = outcomes_put(&s->outcomes, ended, n);
            *finished += (int)n;
            n = 0;
        }
    }
    *finished += (int)n;
    *more = b != NULL;
    return rc == SQLITE_OK ? outcomes_put(&s->outcomes, ended, n) : rc;
}

static int flush(void *arg, const struct store_step *step, bool *more)
{
    struct coordinator_store *s = arg;
    uint64_t rows = step->rows > step->work ? step->rows : step->work;
    int finished = 0;
    int rc = flush_records(s, rows, &finished, more);
    return rc == SQLITE_OK ? prune(s, PRUNE_ROWS + 2 * finished) : rc;
}

static void applied(void *arg, uint64_t seq)
{
    struct coordinator_store *s = arg;
    struct entry *b;
    (void)seq;
    s->confirmed_n = s->applied_n;
    s->flushed = NULL;
    while ((b = TAILQ_FIRST(&s->unapplied)) != NULL && b->nth <= s->applied_n) {
        TAILQ_REMOVE(&s->unapplied, b, link);
        blob_unref(b->record.body);
        b->record.body = NULL;
        if (b->newer != NULL || b->record.kind == RECORD_FINISHED || b->record.kind == RECORD_NAMES)
            entry_free(s, b);
    }
}

struct store_role coordinator_store_role(struct coordinator_store *s)
{
    return (struct store_role){s,     create,  load, replay,     apply,
                               flush, applied, NULL, connect_to, {0}};
}

static assent_status look_up_name(struct coordinator_store *s, struct sqlite3 *db,
                                  const struct txid *key, bool *found, struct record *out)
{
    const struct entry *b;
    *out = (struct record){.kind = RECORD_NAMES, .txid = *key};
    *found = false;
    if (name_table_get(db, key, &out->body) != SQLITE_OK)
        return ASSENT_STORAGE;
    TAILQ_FOREACH (b, &s->unapplied, link)
        if (b->record.kind == RECORD_NAMES)
            name_table_search(&b->record, key, &out->body);
    *found = out->body != NULL;
    return ASSENT_OK;
}

assent_status coordinator_store_lookup(struct coordinator_store *s, struct sqlite3 *db,
                                       const struct txid *txid, bool *found, struct record *out)
{
    struct entry *b;
    if (txid_route(txid) != 0)
        return look_up_name(s, db, txid, found, out);
    *out = (struct record){.kind = RECORD_FINISHED, .txid = *txid};
    b = index_find(&s->newest, hash_of_txid(txid), has_txid, txid);
    *found = b != NULL && b->record.kind == RECORD_FINISHED;
    if (*found) {
        *out = b->record;
        blob_ref(out->body);
        return ASSENT_OK;
    }
    struct outcome_row row;
    int rc = outcomes_get(&s->outcomes, txid, &row);
    *found = rc == SQLITE_ROW;
    if (*found) {
        out->ts = row.ts;
        out->body = finished_record_encode(&row.outcome);
    }
    return rc == SQLITE_ROW || rc == SQLITE_DONE ? ASSENT_OK : ASSENT_STORAGE;
}

/* After a read that failed: by the system's fault, so that the next start may be able to? */
static assent_status read_failed(struct sqlite3 *db)
{
    int rc = sqlite3_extended_errcode(db);
    return (rc & 0xff) == SQLITE_IOERR && rc != SQLITE_IOERR_DATA ? ASSENT_STORAGE : ASSENT_CORRUPT;
}

static bool row_each(sqlite3_stmt *stmt, bool (*each)(void *arg, const struct record *record),
                     void *arg)
{
    struct record record = {.kind = RECORD_ACCEPT};
    if (!column_txid(stmt, &record.txid))
        return false;
    record.body =
        blob_new(bytes_of(sqlite3_column_blob(stmt, 1), (size_t)sqlite3_column_bytes(stmt, 1)));
    bool good = each(arg, &record);
    blob_unref(record.body);
    return good;
}

assent_status coordinator_store_each(struct coordinator_store *s, struct sqlite3 *db,
                                     bool (*each)(void *arg, const struct record *record),
                                     void *arg)
{
    sqlite3_stmt *stmt = NULL;
    struct entry *b;
    struct store_note *note;
    assent_status status = ASSENT_OK;
    TAILQ_FOREACH (note, &s->notes, link)
        if (status == ASSENT_OK && !each(arg, &note->record))
            status = ASSENT_CORRUPT;
    store_notes_free(&s->notes);
    int rc = prepare(db, &stmt, "SELECT txid, body FROM transactions");
    while (status == ASSENT_OK && (rc = sqlite3_step(stmt)) == SQLITE_ROW)
        status = row_each(stmt, each, arg) ? ASSENT_OK : ASSENT_CORRUPT;
    if (status == ASSENT_OK && rc != SQLITE_DONE)
        status = read_failed(db);
    sqlite3_finalize(stmt);
    TAILQ_FOREACH (b, &s->unapplied, link)
        if (status == ASSENT_OK && !each(arg, &b->record))
            status = ASSENT_CORRUPT;
    return status;
}

static assent_status newest_unsettled(struct sqlite3 *db, uint64_t *ms)
{
    sqlite3_stmt *stmt = NULL;
    struct txid txid;
    assent_status status = ASSENT_OK;
    *ms = 0;
    if (prepare(db, &stmt, "SELECT max(txid) FROM transactions") != SQLITE_OK ||
        sqlite3_step(stmt) != SQLITE_ROW)
        status = read_failed(db);
    else if (column_txid(stmt, &txid))
        *ms = txid_ms(&txid);
    sqlite3_finalize(stmt);
    return status;
}

assent_status coordinator_store_newest_ms(struct coordinator_store *s, struct sqlite3 *db,
                                          uint64_t *ms)
{
    struct entry *b;
    uint64_t unsettled;
    if (outcomes_newest(&s->outcomes, ms) != SQLITE_OK)
        return read_failed(db);
    assent_status status = newest_unsettled(db, &unsettled);
    *ms = unsettled > *ms ? unsettled : *ms;
    TAILQ_FOREACH (b, &s->unapplied, link)
        *ms = txid_ms(&b->record.txid) > *ms ? txid_ms(&b->record.txid) : *ms;
    return status;
}
