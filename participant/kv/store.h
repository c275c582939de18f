/* The store half of the key-value resource: keys and values in SQLite, behind the log, with what is
 * not applied yet in memory (docs/internals/disk-format.md). Called only where the storage runs,
 * never concurrently; blobs that come in are copied, blobs that go out belong to the receiver
 * alone.
 *
 *   kv         key, value (NULL = deleted), ts, txid, applies, links to kv_old
 *   kv_old     earlier versions of the same, and until when each was the key's
 *   kv_prune   from when on no version and no deletion is forgotten
 *   kv_commits which keys each transaction wrote, by the time of its commit
 *   prepared   txid, prepare_ts, body       prepared records applied before their decision
 *   outcomes   txid, outcome, ts, reason    applied and remembered outcomes, until forgotten
 *   views for people: in_doubt, outcomes_all
 *
 * Integers are values that are canonical decimal text of 64 bits.
 *
 * Files:
 *   store        opening and closing; store/ has durable records, flushing, pruning and queries
 *   kv_check     may it be prepared
 *   kv_writes    what it gives
 *   kv_pending   what is in flight, escrow
 *   kv_overlay   what is durable and not in the tables
 *   kv_tables    SQLite
 *   kv_values    long values
 *   kv_bodies    records without their very long values
 *   kv_history   earlier versions
 *   kv_view      overlay over tables
 *   kv_reads     reads and their results
 *   kv_commits   what was committed lately, by time
 *   kv_feed      every change, as feeds are told it
 *   kv_fill      pieces of a copy, likewise
 *   kv_written   which keys were written since a backup
 *   kv_say       the sentences of refusals */
#ifndef PARTICIPANT_KV_STORE_H
#define PARTICIPANT_KV_STORE_H

#include "lib/protocol/ops.h"
#include "lib/protocol/record.h"
#include "lib/storage/log/log_store.h"

struct kv_store;

/* ASSENT_OK, or why a transaction cannot be prepared. detail: a sentence that names the key and
 * what was found. results: encoded reads, NULL when it reads nothing. The caller owns both. */
struct kv_verdict {
    assent_status status;
    struct blob *detail;
    struct blob *results;
    struct read_reached reached; /* of a feed */
    uint32_t op;                 /* The refused operation, counting from 1, or 0. */
};

struct kv_store *kv_store_new(void);
/* For tests, before load(): values are stored as long ones are, however short they are. */
void kv_store_all_long(struct kv_store *kv);
/* After the database was closed, with sqlite3_close_v2: the role keeps statements until here. */
void kv_store_free(struct kv_store *kv);
/* The role for log_store_create and log_store_open. Borrows kv. load() sets the connection's
 * rollback hook: a rolled back batch gives up its reservations, a rolled back apply starts again.
 * `db` below is that connection. */
struct store_role kv_store_role(struct kv_store *kv);

/* Checks and reads of a transaction, against the newest values and every pending add. Writes
 * nothing to the disk. ASSENT_OK reserves what the adds may do, for the checks that follow in the
 * same batch, until the transaction's PREPARED or APPLIED record is durable or cancelled, or the
 * batch is rolled back. A second check of the same transaction replaces the first. The result of an
 * add that returns its value has version.ts 0: it will be the commit's. */
void kv_store_check(struct kv_store *kv, struct sqlite3 *db, const struct txid *txid,
                    struct blob *ops, struct kv_verdict *out);
/* Gives up the reservation: the record was not appended after all. Fine without one. */
void kv_store_cancel(struct kv_store *kv, const struct txid *txid);
/* A record of this participant is durable (bodies: participant/core/record.h): PREPARED (its
 * operations are pending: adds are escrowed), COMMITTED (the pending writes are visible at
 * record->ts), ABORTED, APPLIED (as PREPARED and COMMITTED at once), WATERMARK (what is older may
 * be pruned); others are ignored. Exactly once per record, in log order; replay() at open does it
 * for the records that it replays. When reading the database fails here, everything after it gives
 * ASSENT_STORAGE and apply() stops the node. */
void kv_store_durable(struct kv_store *kv, const struct record *record);
/* Reads, and only reads. At a timestamp: what was committed up to there; ASSENT_PRUNED if that is
 * not kept any more. At READ_NEWEST: what is committed. Unless the level is eventual, nothing that
 * is pending may belong to it: that stops the process. */
void kv_store_read(struct kv_store *kv, struct sqlite3 *db, const struct read_point *point,
                   struct blob *ops, struct kv_verdict *out);

/* Call it once, after log_store_open. It calls back with the map, the progress of copies, and the
 * kept writes. It returns false if each() does. */
bool kv_store_each_note(struct kv_store *kv, bool (*each)(void *arg, const struct record *record),
                        void *arg);
/* Calls back for every prepared transaction without a decision, and for every outcome with a txid
 * time of at least since_ms (COMMITTED, or ABORTED with its body). The record lives until each()
 * returns. */
void kv_store_each_prepared(struct kv_store *kv,
                            void (*each)(void *arg, const struct record *prepared), void *arg);
assent_status kv_store_each_outcome(struct kv_store *kv, struct sqlite3 *db, uint64_t since_ms,
                                    void (*each)(void *arg, const struct record *outcome),
                                    void *arg);
/* The remembered outcome of one transaction: *found, and a COMMITTED record (one-phase ones too),
 * or an ABORTED one with its body, which the caller unrefs. ASSENT_STORAGE is not "none": say
 * nothing then. */
assent_status kv_store_outcome(struct kv_store *kv, struct sqlite3 *db, const struct txid *txid,
                               bool *found, struct record *out);
/* The greatest time of a txid whose outcome is known here, 0 if none is; UINT64_MAX when the
 * database cannot be read: any may be. */
uint64_t kv_store_newest_ms(struct kv_store *kv, struct sqlite3 *db);

/* The number of versions that a failover discarded and that are still kept (replication/kv_left.h).
 * Unlike the other functions, this one may be called on any thread. */
uint64_t kv_store_divergent_writes(const struct kv_store *kv);

/* Of another master, the number of the last transaction that is here (replication/merge.h). */
uint64_t kv_store_merged(const struct kv_store *kv, node_id master);

#endif
