/* The life of a record in the store:
 *
 *   kv_store_check      PREPARE is admitted: its adds are reserved (kv_pending)
 *   kv_store_durable    PREPARED: reserved -> prepared. COMMITTED, APPLIED: values are computed,
 *                       visible at once (kv_overlay), nothing pending any more. ABORTED: nothing
 *                       pending
 *   store_apply         the row is to go into the tables
 *   store_flush         some of these rows do, in a SQLite transaction of the log store that stays
 *                       open until all have
 *   store_applied       it is over: memory forgets them
 *
 * Invariants
 *   1. Memory is a function of tables and unapplied log: store_replay and kv_store_durable are the
 *      same function, and a restart at any point changes no answer.
 *   2. Values depend on log order only: a replayed record computes what it computed first.
 *   3. Between apply and applied a row is in the overlay, and from its flush on also in the tables,
 *      with all before it of the key; the overlay says so (in_tables). No late add counts twice. */
#include "participant/kv/store.h"

#include <sqlite3.h>
#include <stdlib.h>

#include "participant/kv/store/state.h"

struct kv_store *kv_store_new(void)
{
    struct kv_store *kv = xcalloc(1, sizeof *kv);
    kv_overlay_init(&kv->overlay);
    kv_pending_init(&kv->pending);
    TAILQ_INIT(&kv->notes);
    kv_kept_init(&kv->kept);
    return kv;
}

void kv_store_all_long(struct kv_store *kv)
{
    kv->all_long = true;
}

uint64_t kv_store_divergent_writes(const struct kv_store *kv)
{
    return kv->left.held;
}

void kv_store_free(struct kv_store *kv)
{
    if (kv == NULL)
        return;
    struct kv_tables *tables = kv->tables;
    kv->tables = NULL; /* the last statement closes the connection, which may roll back */
    kv_tables_close(tables);
    kv_commits_connect(&kv->commits, NULL);
    kv_written_connect(&kv->written, NULL);
    kv_masters_connect(&kv->merge.tables, NULL);
    kv_kept_free(&kv->kept);
    outcomes_close(&kv->outcomes);
    kv_run_clear(&kv->run);
    kv_overlay_free(&kv->overlay);
    kv_pending_free(&kv->pending);
    store_notes_free(&kv->notes);
    free(kv);
}

static int store_create(void *arg, struct sqlite3 *db)
{
    (void)arg;
    return kv_tables_create(db);
}

static void store_rolled_back(void *arg)
{
    struct kv_store *kv = arg;
    kv_pending_drop_reserved(&kv->pending);
    kv_overlay_rewind(&kv->overlay);
    kv_tables_rolled_back(kv->tables);
    kv_commits_rolled_back(&kv->commits);
    kv_written_forget(&kv->written);
    kv_masters_rolled_back(&kv->merge.tables);
    kv_left_rolled_back(&kv->left);
    kv_kept_rolled_back(&kv->kept);
    kv->flushed = NULL;
    kv_run_clear(&kv->run);
    all_due(kv);
}

int store_connect(void *arg, struct sqlite3 *db)
{
    struct kv_store *kv = arg;
    kv_tables_close(kv->tables);
    kv->tables = NULL;
    kv_commits_connect(&kv->commits, db);
    kv_written_connect(&kv->written, db);
    kv_masters_connect(&kv->merge.tables, db);
    kv_left_connect(&kv->left, db);
    kv_kept_connect(&kv->kept, db);
    outcomes_close(&kv->outcomes);
    kv->db = db;
    if (db == NULL)
        return SQLITE_OK;
    sqlite3_rollback_hook(db, store_rolled_back, kv);
    int rc = kv_tables_open(&kv->tables, db);
    if (rc == SQLITE_OK && kv->all_long)
        store_values(kv)->short_bytes = 0;
    return rc == SQLITE_OK ? outcomes_open(&kv->outcomes, db) : rc;
}

struct store_role kv_store_role(struct kv_store *kv)
{
    return (struct store_role){
        .arg = kv,
        .create = store_create,
        .load = store_load,
        .replay = store_replay,
        .apply = store_apply,
        .flush = store_flush,
        .applied = store_applied,
        .prune = store_prune,
        .connect = store_connect,
        .bodies = {kv, store_is_bulk, store_shorten, store_lengthen, store_apply_short,
                   store_release},
    };
}
