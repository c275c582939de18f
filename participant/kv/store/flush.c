/* Writes logged records to the tables, including those whose long values are stored separately. */
#include "participant/kv/store/state.h"

#include <sqlite3.h>
#include <stdlib.h>

#include "lib/base/mutant.h"
#include "lib/storage/sqlite/store_file.h"
#include "participant/kv/tables/bodies.h"
#include "participant/kv/tables/kv_history.h"

/* Rows of each kind that flush() prunes, besides two for each record or write: more than it leaves
 * behind. */
#define PRUNE_ROWS 8

/* Of a value, as much work as a row more. */
#define WORK_BYTES 4096

/* A key with all that the open apply makes of it. */
static int flush_key(struct kv_store *kv, struct kv_write *first, uint64_t *work)
{
    const struct kv_write *last = first;
    int rc = kv_history_write(kv->tables, first, &kv->left);
    if (rc != SQLITE_OK)
        return rc;
    for (struct kv_write *write = first; write != NULL && write->entry->taken;
         write = write->newer) {
        write->in_tables = true;
        *work += 1 + blob_bytes(write->value).len / WORK_BYTES;
        last = write;
    }
    /* what is taken back has changed just now, whatever it is */
    hlc_ts changed = last->back != 0 ? last->entry->ts : last->version.ts;
    return kv_written_put(&kv->written, changed, kv_write_cell(last).key);
}

/* As many of the apply's keys as the entry has writes: so none is left after the last entry. */
static int flush_keys(struct kv_store *kv, const struct kv_entry *entry, uint64_t *work)
{
    struct kv_write *first;
    int rc = SQLITE_OK;
    for (uint32_t i = 0; i < entry->n && rc == SQLITE_OK; i++)
        if ((first = kv_run_next(&kv->run)) != NULL)
            rc = flush_key(kv, first, work);
    return rc;
}

static int flush_decided(struct kv_store *kv, const struct kv_entry *entry, uint64_t *work)
{
    int rc = flush_keys(kv, entry, work);
    if (rc == SQLITE_OK)
        rc = kv_merge_flush(&kv->merge, entry);
    if (MUTANT(PREPARED_STAYS_IN_TABLES))
        return rc;
    if (rc == SQLITE_OK && entry->kind != RECORD_APPLIED && !entry->never_in_doubt)
        rc = kv_tables_prepared_delete(kv->tables, &entry->txid);
    return rc;
}

/* Of the decisions from one entry to before another, n of them. */
static int flush_outcomes(struct kv_store *kv, struct kv_entry *from, const struct kv_entry *to,
                          uint32_t n)
{
    struct outcome_row *outcome = xcalloc(n, sizeof *outcome), *next = outcome;
    for (struct kv_entry *entry = from; entry != to; entry = TAILQ_NEXT(entry, link)) {
        if (entry->kind == RECORD_PREPARED || entry->kind == RECORD_FILLED)
            continue;
        *next++ = outcome_of_entry(entry);
        entry->outcome_in_tables = true;
    }
    int rc = outcomes_put(&kv->outcomes, outcome, n);
    free(outcome);
    return rc;
}

/* Written out unless its decision is in the same SQLite transaction: a crash before the decision is
 * applied must find the operations. */
static int flush_prepared(struct kv_store *kv, const struct kv_entry *entry)
{
    struct kv_entry *decision = kv_overlay_outcome(&kv->overlay, &entry->txid);
    struct record record = {RECORD_PREPARED, entry->txid, entry->ts, entry->body};
    bool decided = decision != NULL && decision->taken;
    if (decision != NULL)
        decision->never_in_doubt = decided;
    if (MUTANT(PREPARED_NOT_IN_TABLES))
        return SQLITE_OK;
    if (decided)
        return SQLITE_OK;
    struct blob *shortened;
    int rc = kv_bodies_shorten(store_values(kv), blob_bytes(entry->body), &shortened);
    if (shortened != NULL)
        record.body = shortened;
    if (rc == SQLITE_OK)
        rc = kv_tables_prepared_put(kv->tables, &record);
    blob_unref(shortened);
    return rc;
}

static bool has_ops(const struct record *record)
{
    return record->kind == RECORD_PREPARED || record->kind == RECORD_APPLIED;
}

bool store_is_bulk(void *arg, const struct record *record)
{
    return has_ops(record) && kv_bodies_is_bulk(store_values(arg), blob_bytes(record->body));
}

int store_shorten(void *arg, const struct record *record, struct blob **out)
{
    return has_ops(record) ? kv_bodies_shorten(store_values(arg), blob_bytes(record->body), out)
                           : SQLITE_OK;
}

int store_lengthen(struct sqlite3 *db, const struct record *stored, struct blob **out)
{
    return has_ops(stored) ? kv_bodies_lengthen(db, blob_bytes(stored->body), out) : SQLITE_OK;
}

int store_apply_short(void *arg, const struct record *stored)
{
    struct kv_store *kv = arg;
    if (kv->failed != SQLITE_OK)
        return kv->failed;
    struct kv_entry *entry = kv_overlay_apply(&kv->overlay, stored);
    if (stored->kind == RECORD_PREPARED)
        return kv_tables_prepared_put(kv->tables, stored);
    return kv_bodies_hand_over(store_values(kv), blob_bytes(stored->body), entry);
}

static int take_prepared(struct kv_store *kv, struct kv_entry *decision)
{
    struct blob *stored;
    int rc = kv_tables_prepared_get(kv->tables, &decision->txid, &stored);
    if (rc == SQLITE_OK && stored != NULL)
        rc = kv_bodies_hand_over(store_values(kv), blob_bytes(stored), decision);
    if (rc == SQLITE_OK && stored != NULL)
        rc = kv_tables_prepared_delete(kv->tables, &decision->txid);
    blob_unref(stored);
    return rc;
}

int store_release(void *arg, const struct record *stored)
{
    return has_ops(stored) ? kv_bodies_hand_over(store_values(arg), blob_bytes(stored->body), NULL)
                           : SQLITE_OK;
}

int store_apply(void *arg, const struct record *record)
{
    struct kv_store *kv = arg;
    int rc = kv->failed;
    if (rc == SQLITE_OK && of_role(record->kind)) {
        struct kv_entry *entry = kv_overlay_apply(&kv->overlay, record);
        rc = entry->large ? take_prepared(kv, entry) : rc;
    }
    if (rc == SQLITE_OK && is_note(record->kind)) {
        struct record note = store_note_of(record);
        rc = store_notes_apply(kv->db, &note);
        blob_unref(note.body);
    }
    const int format = store_notes_format(record);
    if (rc == SQLITE_OK && format != 0)
        rc = kv_values_raise_format(store_values(kv), format);
    if (rc == SQLITE_OK && kv_kept_owns(record->kind))
        rc = kv_kept_apply(&kv->kept, record);
    return rc;
}

int store_flush(void *arg, const struct store_step *step, bool *more)
{
    struct kv_store *kv = arg;
    struct kv_entry *first =
        kv->flushed == NULL ? TAILQ_FIRST(&kv->overlay.entries) : TAILQ_NEXT(kv->flushed, link);
    struct kv_entry *entry = first;
    uint32_t decided = 0, writes = 0;
    uint64_t rows = 0, work = 0;
    int rc = kv->failed == SQLITE_OK ? kv_kept_flush(&kv->kept) : kv->failed;
    if (rc != SQLITE_OK)
        return rc;
    if (kv->flushed == NULL)
        kv_run_begin(&kv->run, &kv->overlay);
    for (; entry != kv->overlay.cursor && (rows < step->rows || work < step->work); rows++) {
        bool prepared = entry->kind == RECORD_PREPARED;
        rc = prepared ? flush_prepared(kv, entry) : flush_decided(kv, entry, &work);
        if (rc != SQLITE_OK)
            return rc; /* and all may have been rolled back */
        decided += !prepared && entry->kind != RECORD_FILLED;
        writes += entry->n;
        work++;
        kv->flushed = entry;
        entry = TAILQ_NEXT(entry, link);
    }
    *more = entry != kv->overlay.cursor;
    rc = flush_outcomes(kv, first, entry, decided);
    if (rc == SQLITE_OK)
        rc = kv_commits_put(&kv->commits, first, entry);
    if (rc != SQLITE_OK)
        return rc;
    return store_prune_some(kv, PRUNE_ROWS + 2 * (int)(decided > writes ? decided : writes));
}

void store_applied(void *arg, uint64_t seq)
{
    struct kv_store *kv = arg;
    (void)seq; /* rows and role records are counted by the overlay's cursor */
    kv->flushed = NULL;
    kv_run_clear(&kv->run);
    kv_overlay_settle(&kv->overlay);
    if (kv->left.held == 0)
        return;
    kv_left_count(&kv->left);
    const struct kv_entry *entry;
    TAILQ_FOREACH (entry, &kv->overlay.entries, link)
        if (takes_back(entry))
            kv_left_expect(&kv->left);
}
