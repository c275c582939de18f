/* The state that the parts of the key-value store share. participant/kv/store.c lists its
 * invariants. */
#ifndef PARTICIPANT_KV_STORE_STATE_H
#define PARTICIPANT_KV_STORE_STATE_H

#include "lib/storage/notes.h"
#include "lib/storage/outcomes.h"
#include "participant/kv/overlay.h"
#include "participant/kv/pending.h"
#include "participant/kv/replication/kv_left.h"
#include "participant/kv/replication/merge.h"
#include "participant/kv/store.h"
#include "participant/kv/store/kept.h"
#include "participant/kv/tables/commits.h"
#include "participant/kv/tables/kv_run.h"
#include "participant/kv/tables/kv_written.h"
#include "participant/kv/tables/tables.h"
#include "participant/kv/view.h"

struct kv_store {
    struct sqlite3 *db;
    struct kv_tables *tables;
    struct outcomes outcomes;
    struct kv_overlay overlay;
    struct kv_pending pending;
    struct store_notes notes; /* as of the start */
    hlc_ts watermark;
    hlc_ts versions; /* earlier ones, and deletions, may be forgotten: at most the watermark */
    hlc_ts prune_point;
    struct kv_commits commits;
    struct kv_written written;
    struct kv_merge merge;
    struct kv_left left;
    struct kv_kept kept;
    struct kv_entry *flushed; /* the last of the open apply, NULL: none */
    struct kv_run run;        /* its keys that are left */
    bool outcomes_due;        /* pruning has not reached the watermark yet */
    bool deleted_due;
    bool old_due;
    bool commits_due;
    bool written_due;
    bool left_due;
    bool all_long;
    int failed; /* the SQLite error after which memory is not complete */
};

static inline struct kv_view store_view(struct kv_store *kv)
{
    return (struct kv_view){.overlay = &kv->overlay, .tables = kv->tables, .at = READ_NEWEST};
}

static inline struct kv_values *store_values(struct kv_store *kv)
{
    return kv_tables_values(kv->tables);
}

static inline bool of_role(enum record_kind kind)
{
    return kind == RECORD_PREPARED || kind == RECORD_COMMITTED || kind == RECORD_ABORTED ||
           kind == RECORD_APPLIED || kind == RECORD_FILLED;
}

static inline bool is_note(enum record_kind kind)
{
    return kind == RECORD_FILLED || kind == RECORD_REACHED || kind == RECORD_MAP_CHOSEN ||
           kind == RECORD_LEASED || kind == RECORD_FORCED || kind == RECORD_DATABASE ||
           kind == RECORD_STANDING || kind == RECORD_ROLLBACK;
}

/* Whether applying the entry will set versions aside in kv_left. */
static inline bool takes_back(const struct kv_entry *entry)
{
    for (uint32_t i = 0; entry->kind == RECORD_FILLED && i < entry->n; i++)
        if (entry->write[i]->back != 0)
            return true;
    return false;
}

static inline void all_due(struct kv_store *kv)
{
    kv->outcomes_due = kv->deleted_due = kv->old_due = kv->commits_due = true;
    kv->written_due = kv->left_due = true;
    kv->merge.due = true;
}

static inline struct outcome_row outcome_of_entry(const struct kv_entry *entry)
{
    struct outcome_row outcome = {.txid = entry->txid, .ts = entry->ts};
    outcome.outcome.kind = entry->kind == RECORD_ABORTED ? OUTCOME_ABORTED : OUTCOME_COMMITTED;
    outcome.outcome.reason = entry->reason;
    return outcome;
}

/* store.c */
int store_connect(void *arg, struct sqlite3 *db);

/* durable.c */
/* Of a copied piece only how far it goes is kept beside its keys. */
struct record store_note_of(const struct record *record);
int store_load(void *arg, struct sqlite3 *db);
int store_replay(void *arg, const struct record *record);

/* flush.c */
bool store_is_bulk(void *arg, const struct record *record);
int store_shorten(void *arg, const struct record *record, struct blob **out);
int store_lengthen(struct sqlite3 *db, const struct record *stored, struct blob **out);
/* The values go from `log` to `prepared`, and from there to the writes of the decision, before any
 * key is flushed: that takes writes of later entries with it. */
int store_apply_short(void *arg, const struct record *stored);
int store_release(void *arg, const struct record *stored);
/* Only notes it: store_flush knows which writes and which PREPARED have been overtaken. */
int store_apply(void *arg, const struct record *record);
int store_flush(void *arg, const struct store_step *step, bool *more);
void store_applied(void *arg, uint64_t seq);

/* prune.c */
/* A bounded step towards the watermark, so that nobody waits for a long delete. */
int store_prune_some(struct kv_store *kv, int rows);
int store_prune(void *arg, bool *more);

#endif
