/* The writes that a standby keeps (docs/internals/majority-prefixes.md, "Keeping"):
 *
 *   kept   txid, commit_ts, body   KEPT records that are not released; commit_ts is 0 until SECURED
 *
 * The core has all of them in memory, so the table is read only at a start. Most writes are
 * released within a second. A KEPT record therefore waits in memory until the end of its apply, and
 * never reaches the table if the same apply releases it. The table is made when it is first needed.
 * Functions that return int return a SQLite result code. */
#ifndef PARTICIPANT_KV_STORE_KEPT_H
#define PARTICIPANT_KV_STORE_KEPT_H

#include "lib/base/index.h"
#include "lib/storage/notes.h"

struct sqlite3_stmt;

struct kv_kept {
    struct sqlite3 *db;
    struct sqlite3_stmt *put, *secure, *release;
    bool made;                  /* The table is known to exist. */
    struct store_notes waiting; /* the KEPT records of the open apply */
    struct index by_txid;       /* of `waiting` */
    struct store_notes found;   /* at the start: the table's rows, then the records in the log */
};

static inline bool kv_kept_owns(enum record_kind kind)
{
    return kind == RECORD_KEPT || kind == RECORD_SECURED || kind == RECORD_RELEASED;
}

void kv_kept_init(struct kv_kept *k);
void kv_kept_free(struct kv_kept *k);
/* Gives up all statements, and continues with this connection, which may be NULL. */
void kv_kept_connect(struct kv_kept *k, struct sqlite3 *db);
void kv_kept_rolled_back(struct kv_kept *k);

/* Reads the table into `found`, as KEPT records whose ts is the commit timestamp or 0. */
int kv_kept_load(struct kv_kept *k);
/* Appends a record of the log to `found`. */
void kv_kept_replay(struct kv_kept *k, const struct record *record);

int kv_kept_apply(struct kv_kept *k, const struct record *record);
/* Writes the records that still wait. Call it before the apply commits. */
int kv_kept_flush(struct kv_kept *k);

#endif
