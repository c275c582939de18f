/* Answers the core's requests: checks of transactions, reads, and lookups of outcomes. */
#include "participant/kv/store/state.h"

#include <inttypes.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/mutant.h"
#include "lib/wire/ops_codec.h"
#include "participant/core/record.h"
#include "participant/kv/check.h"
#include "participant/kv/replication/conflicts.h"
#include "participant/kv/replication/feed.h"
#include "participant/kv/replication/kv_base.h"
#include "participant/kv/replication/kv_fill.h"

/* False, with a verdict: this store cannot answer any more. */
static bool store_usable(struct kv_store *kv, struct sqlite3 *db, struct kv_say *say)
{
    if (db != kv->db) {
        fprintf(stderr, "assent: kv_store: asked through another connection than load()'s\n");
        abort();
    }
    if (kv->failed == SQLITE_OK)
        return true;
    kv_say(say, "reading from the database failed: %s", sqlite3_errstr(kv->failed));
    return false;
}

void kv_store_cancel(struct kv_store *kv, const struct txid *txid)
{
    struct kv_txn *txn = kv_pending_find(&kv->pending, txid);
    if (txn != NULL && !txn->prepared)
        kv_pending_drop(&kv->pending, txn);
}

void kv_store_check(struct kv_store *kv, struct sqlite3 *db, const struct txid *txid,
                    struct blob *encoded, struct kv_verdict *out)
{
    struct kv_checker c = {.view = store_view(kv), .pending = &kv->pending, .txid = *txid};
    struct ops ops = {0};
    *out = (struct kv_verdict){.status = ASSENT_STORAGE};
    c.prune_point = kv->prune_point;
    kv_store_cancel(kv, txid);
    if (store_usable(kv, db, &c.say))
        out->status = ops_decode(encoded, &ops, c.say.text, sizeof c.say.text);
    if (out->status == ASSENT_OK)
        out->status = kv_check(&c, &ops);
    if (out->status == ASSENT_OK) {
        out->results = kv_reads_encode(&c.reads);
        kv_pending_reserve(&kv->pending, txid, &ops);
    } else {
        out->detail = kv_said(&c.say);
        out->op = c.op;
    }
    kv_reads_free(&c.reads);
    ops_free(&ops);
}

/* Whether all that the reads may ask for is still kept. */
static assent_status read_kept(struct kv_store *kv, const struct read_point *point,
                               struct kv_say *say)
{
    hlc_ts at = point->since == 0 ? point->at : point->since;
    if (at >= kv->prune_point)
        return ASSENT_OK;
    kv_say(say,
           "a snapshot at %" PRIu64 " is not kept any more, only what was at %" PRIu64
           " and later; read at a later timestamp, or make the retention time longer",
           at, kv->prune_point);
    return ASSENT_PRUNED;
}

/* What a record takes back is kept apart when it is applied, a moment later. */
static assent_status read_left(struct kv_store *kv, uint32_t index, const struct op *op,
                               struct kv_reads *reads, struct kv_say *say)
{
    const struct kv_entry *entry;
    TAILQ_FOREACH (entry, &kv->overlay.entries, link)
        if (takes_back(entry)) {
            kv_say(say, "the divergent writes are still being saved");
            return ASSENT_OVERLOADED;
        }
    return kv_left_read(&kv->left, index, op, reads, say);
}

/* What goes to another master, to a new one, or to a replica that copies. */
static assent_status read_for_participant(struct kv_store *kv, const struct read_point *point,
                                          const struct ops *ops, struct kv_verdict *out,
                                          struct kv_say *say)
{
    struct kv_view view = store_view(kv);
    if (point->merge.on)
        return kv_merge_read(&kv->merge, &kv->overlay, ops, &point->merge, &out->results,
                             &out->reached, say);
    if (point->base > 0)
        return kv_base_read(&kv->merge, &view, ops, point->base, &out->results, say);
    view.lazy = true;
    return kv_fill_read(&view, &kv->commits, kv->prune_point, ops, point, &out->results, say);
}

void kv_store_read(struct kv_store *kv, struct sqlite3 *db, const struct read_point *point,
                   struct blob *encoded, struct kv_verdict *out)
{
    struct kv_view view = store_view(kv);
    struct kv_reads reads = {0};
    struct kv_say say = {{0}};
    struct ops ops = {0};
    *out = (struct kv_verdict){.status = ASSENT_STORAGE};
    if (store_usable(kv, db, &say))
        out->status = ops_decode(encoded, &ops, say.text, sizeof say.text);
    if ((point->merge.on || point->base > 0 || point->copy) && out->status == ASSENT_OK) {
        out->status = read_for_participant(kv, point, &ops, out, &say);
        out->detail = out->status == ASSENT_OK ? NULL : kv_said(&say);
        ops_free(&ops);
        return;
    }
    if (out->status == ASSENT_OK)
        out->status = read_kept(kv, point, &say);
    view.at = point->at;
    if (point->feed && out->status == ASSENT_OK)
        out->status = kv_feed_read(&view, &kv->commits, &ops, point, &reads, &out->reached, &say);
    if (MUTANT(FEED_TELLS_PREPARED) && point->feed && point->at > point->since)
        kv_feed_plant_pending(&kv->pending, &ops, point->at, &reads);
    for (uint32_t i = 0; i < ops.n && out->status == ASSENT_OK && !point->feed; i++) {
        const struct op *op = &ops.op[i];
        if (op->kind == OP_READ_KEY || op->kind == OP_READ_RANGE) {
            if (point->level != READ_EVENTUAL)
                kv_pending_assert_settled(&kv->pending, op, point->at);
            out->status = point->since == 0
                              ? kv_reads_run(&reads, &view, i, op, &say)
                              : kv_reads_changed(&reads, &view, i, op, point->since, &say);
        } else if (op->kind == OP_READ_LEFT) {
            out->status = read_left(kv, i, op, &reads, &say);
            if (op->limit == 0)
                out->reached.told = (uint64_t)kv->left.asked;
        } else if (op->kind == OP_READ_CHANGED) {
            out->status = kv_written_read(&kv->written, &view, i, op, point->clock, &reads, &say);
        } else if (op->kind == OP_READ_CONFLICTS) {
            out->status = kv_conflicts_read(&kv->merge, i, op, &reads, &say);
        } else {
            out->status = ASSENT_MALFORMED;
            kv_say(&say, "operation %u: not a read", i + 1);
        }
    }
    if (out->status == ASSENT_OK)
        out->results = kv_reads_encode(&reads);
    else
        out->detail = kv_said(&say);
    kv_reads_free(&reads);
    ops_free(&ops);
}

bool kv_store_each_note(struct kv_store *kv, bool (*each)(void *arg, const struct record *record),
                        void *arg)
{
    struct store_note *note;
    bool good = true;
    TAILQ_FOREACH (note, &kv->notes, link)
        good = good && each(arg, &note->record);
    TAILQ_FOREACH (note, &kv->kept.found, link)
        good = good && each(arg, &note->record);
    store_notes_free(&kv->notes);
    store_notes_free(&kv->kept.found);
    return good;
}

void kv_store_each_prepared(struct kv_store *kv,
                            void (*each)(void *arg, const struct record *prepared), void *arg)
{
    struct kv_txn *txn = kv_pending_first(&kv->pending);
    for (; txn != NULL; txn = kv_pending_next(txn)) {
        if (!txn->prepared)
            continue;
        struct record record = {RECORD_PREPARED, txn->txid, txn->prepare_ts, txn->body};
        each(arg, &record);
    }
}

/* The body is owned by the caller. */
static struct record outcome_record(const struct outcome_row *outcome)
{
    bool aborted = outcome->outcome.kind == OUTCOME_ABORTED;
    return (struct record){
        .kind = aborted ? RECORD_ABORTED : RECORD_COMMITTED,
        .txid = outcome->txid,
        .ts = outcome->ts,
        .body = aborted ? aborted_record_encode(outcome->outcome.reason) : NULL,
    };
}

struct outcome_walk {
    void (*each)(void *arg, const struct record *outcome);
    void *arg;
};

static void outcome_each(void *arg, const struct outcome_row *outcome)
{
    struct outcome_walk *walk = arg;
    struct record record = outcome_record(outcome);
    walk->each(walk->arg, &record);
    blob_unref(record.body);
}

assent_status kv_store_each_outcome(struct kv_store *kv, struct sqlite3 *db, uint64_t since_ms,
                                    void (*each)(void *arg, const struct record *outcome),
                                    void *arg)
{
    struct outcome_walk walk = {each, arg};
    struct kv_say say;
    if (!store_usable(kv, db, &say) ||
        outcomes_each(&kv->outcomes, since_ms, outcome_each, &walk) != SQLITE_OK)
        return ASSENT_STORAGE;
    const struct kv_entry *entry;
    TAILQ_FOREACH (entry, &kv->overlay.entries, link) {
        struct outcome_row outcome = outcome_of_entry(entry);
        if (entry->outcome_known && !entry->outcome_in_tables && txid_ms(&entry->txid) >= since_ms)
            outcome_each(&walk, &outcome);
    }
    return ASSENT_OK;
}

assent_status kv_store_outcome(struct kv_store *kv, struct sqlite3 *db, const struct txid *txid,
                               bool *found, struct record *out)
{
    struct outcome_row outcome;
    struct kv_say say;
    *found = false;
    *out = (struct record){0};
    if (!store_usable(kv, db, &say))
        return ASSENT_STORAGE;
    const struct kv_entry *entry = kv_overlay_outcome(&kv->overlay, txid);
    int rc = SQLITE_ROW;
    if (entry != NULL)
        outcome = outcome_of_entry(entry);
    else
        rc = outcomes_get(&kv->outcomes, txid, &outcome);
    *found = rc == SQLITE_ROW;
    if (*found)
        *out = outcome_record(&outcome);
    return rc == SQLITE_ROW || rc == SQLITE_DONE ? ASSENT_OK : ASSENT_STORAGE;
}

uint64_t kv_store_merged(const struct kv_store *kv, node_id master)
{
    return kv->merge.number[master];
}

uint64_t kv_store_newest_ms(struct kv_store *kv, struct sqlite3 *db)
{
    struct kv_say say;
    uint64_t stored, unapplied = kv_overlay_outcome_newest(&kv->overlay);
    if (!store_usable(kv, db, &say) || outcomes_newest(&kv->outcomes, &stored) != SQLITE_OK)
        return UINT64_MAX;
    return stored > unapplied ? stored : unapplied;
}
