/* What was committed lately, in the order of the commit timestamps: which transaction wrote which
 * keys. Feeds tell it (replication/feed.h), and copies go by it, without a look at all that there
 * is (kv_fill.h). Of copied pieces only those that a follower got are in it for sure: who has
 * copied gives only what came after them.
 *
 *   kv_commits        slot, first, commits   a row for each slot of time and step of an apply
 *   kv_commits_since  (one row)              later than this none is missing
 *
 *   commits = for each of them: timestamp, txid, number of keys, keys
 *
 * A busy participant so writes one row for hundreds of transactions. Within a slot their order is
 * made when they are read. The tables are made when they are first needed. Functions that return
 * int return a SQLite result code. */
#ifndef PARTICIPANT_KV_TABLES_COMMITS_H
#define PARTICIPANT_KV_TABLES_COMMITS_H

#include "participant/kv/overlay.h"

struct sqlite3;
struct sqlite3_stmt;

struct kv_commits {
    struct sqlite3 *db;
    struct sqlite3_stmt *put, *scan, *prune;
    enum { KV_COMMITS_UNKNOWN, KV_COMMITS_NONE, KV_COMMITS_MADE } tables;
    bool all;     /* whatever their age: a replica copies, which may take long */
    hlc_ts since; /* no later one is missing */
};

/* Gives up all statements; unless the connection is NULL, goes on there. */
void kv_commits_connect(struct kv_commits *c, struct sqlite3 *db);
/* What the tables say. */
int kv_commits_load(struct kv_commits *c);
/* A transaction was rolled back: whether the tables are there must be looked up again. */
void kv_commits_rolled_back(struct kv_commits *c);

/* Inside an apply: the commits from one entry to before another. */
int kv_commits_put(struct kv_commits *c, const struct kv_entry *from, const struct kv_entry *to);
/* Deletes at most `rows` rows, of what was committed before `before`. */
int kv_commits_prune(struct kv_commits *c, hlc_ts before, int rows, int *n);

/* ---- reading: with since < ts <= upto, ascending by timestamp and txid ---- */

struct kv_commit {
    hlc_ts ts;
    struct txid txid;
    struct reader keys;    /* kv_commit_key() */
    uint32_t n;            /* keys that are left */
    struct bytes all_keys; /* distinguishes the parts of a transaction that came separately */
};

/* One that is in memory: writes of an entry. */
struct kv_listed {
    hlc_ts ts;
    struct txid txid;
    struct txid row; /* the key of a row that begins with it */
    struct kv_write *const *write;
    uint32_t n;
};

struct kv_commits_read {
    struct kv_commits *tables;
    hlc_ts since, upto;
    int rc; /* of the scan: SQLITE_ROW: `slot` is that of its row */
    int64_t slot;
    struct kv_overlay *overlay; /* NULL once its commits are in `memory` */
    struct kv_listed *memory;   /* what is not in the tables, or not for sure */
    size_t memory_n, memory_at, memory_room;
    hlc_ts memory_first; /* its least timestamp */
    bool sorted;
    struct writer bytes;      /* the commits of this slot */
    struct kv_commit *commit; /* these, in order */
    size_t n, at, room;
};

/* Memory and tables must stay as they are until it is closed, in any case. */
int kv_commits_open(struct kv_commits_read *r, struct kv_commits *tables,
                    struct kv_overlay *overlay, hlc_ts since, hlc_ts upto);
/* SQLITE_ROW, SQLITE_DONE, or an error. *out lives until the next call. */
int kv_commits_next(struct kv_commits_read *r, struct kv_commit **out);
/* The next of its keys; false: that was the last. */
bool kv_commit_key(struct kv_commit *commit, struct bytes *key);
void kv_commits_close(struct kv_commits_read *r);

#endif
