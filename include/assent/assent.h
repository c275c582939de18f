/* libassent: the C client library for atomic transactions across datacenters.
 *
 *     assent *db;
 *     assent_open(&db, &(assent_options){.cluster_file = "cluster.yaml"});
 *     assent_txn *t = assent_txn_new(db);
 *     assent_add(t, "acct/alice", 10, -30, &(assent_bounds){.has_lower = true, .lower = 0});
 *     assent_add(t, "acct/bob", 8, 30, NULL);
 *     assent_status s = assent_commit(t, NULL);
 *     assent_txn_free(t);
 *     assent_close(db);
 *
 * Threads. Any number of threads can use an `assent` handle concurrently. Only one thread at a time
 * may use an `assent_txn`. A blocking call blocks only the calling thread. The library starts one
 * thread per handle, blocks all signals in that thread, and installs no signal handlers. After
 * fork(), only the parent can use a handle, and the child's calls return ASSENT_INVALID
 * (docs/reference/c-api.md, "Process environment").
 *
 * Errors. Functions return an assent_status (assent/status.h). assent_error() returns a detailed
 * message for the calling thread's last failed call.
 *
 * Keys have 1 to 4096 bytes, and values have at most 1 MiB. The library copies both. An integer is
 * a value that holds a 64-bit number as decimal text, which is the form that assent_add writes. */
#ifndef ASSENT_ASSENT_H
#define ASSENT_ASSENT_H

#include <stddef.h>
#include <stdint.h>

#include <assent/status.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct assent assent;         /* a client of one cluster */
typedef struct assent_txn assent_txn; /* checks, reads and writes that commit atomically */

/* The result of a read: its entries, and the replica that returned them. */
typedef struct assent_list assent_list;

/* A transaction id (UUIDv7). Its text form has 36 characters. */
typedef struct assent_txid {
    uint8_t bytes[16];
} assent_txid;

#define ASSENT_TXID_TEXT 37
/* Writes the text into out[ASSENT_TXID_TEXT] and returns out. */
ASSENT_API const char *assent_txid_text(const assent_txid *id, char *out);
/* Returns ASSENT_INVALID if `text` is not a UUID of version 7. */
ASSENT_API assent_status assent_txid_parse(const char *text, assent_txid *out);

/* A hybrid logical timestamp: Unix milliseconds << 16 | counter. A greater value is later. */
typedef uint64_t assent_ts;

typedef struct assent_options {
    /* A cluster file or a credentials file. NULL: the credentials in $ASSENT_CREDENTIALS. With
     * credentials, leave `client` and `key_file` NULL. */
    const char *cluster_file;
    const char *client;     /* name in the cluster file; NULL: the one whose key is found */
    const char *key_file;   /* NULL: "<client>.key" next to the cluster file */
    const char *datacenter; /* the local one, preferred; NULL: the file's first */
    uint32_t timeout_ms;    /* default for every call; 0: 10,000 */
} assent_options;

/* Reads and validates the cluster file and the key, and starts connecting in the background. It
 * does not wait for a connection. With credentials, it first waits up to timeout_ms for a node to
 * send the active cluster file, and can return ASSENT_UNREACHABLE.
 * Release the handle with assent_close. */
ASSENT_API assent_status assent_open(assent **out, const assent_options *options);
/* Closes and frees the handle. Calls in progress in other threads return ASSENT_CLOSED, or
 * ASSENT_UNKNOWN if they were committing. `db` may be NULL. */
ASSENT_API void assent_close(assent *db);
/* Returns the error message of the calling thread's last failed call, or "" if there is none. The
 * string is valid until that thread's next call into the library. */
ASSENT_API const char *assent_error(void);
/* Returns the library's version, such as "0.6.0". A build that is not a release appends
 * "+dev." and its commit. The string is static. */
ASSENT_API const char *assent_library_version(void);

/* ---- building a transaction ----
 *
 * These functions can return ASSENT_INVALID, ASSENT_TOO_LARGE, ASSENT_WRONG_PLACEMENT (no placement
 * covers the key) or ASSENT_SEALED. A rejected operation is not added to the transaction. */

/* Returns NULL if memory is exhausted or `db` is NULL. Free the result with assent_txn_free. */
ASSENT_API assent_txn *assent_txn_new(assent *db);
ASSENT_API void assent_txn_free(assent_txn *t);

ASSENT_API assent_status assent_check_exists(assent_txn *t, const void *key, size_t key_len);
ASSENT_API assent_status assent_check_absent(assent_txn *t, const void *key, size_t key_len);
ASSENT_API assent_status assent_check_value(assent_txn *t, const void *key, size_t key_len,
                                            const void *value, size_t value_len);
/* Checks that the key holds an integer that is at least `least`. */
ASSENT_API assent_status assent_check_at_least(assent_txn *t, const void *key, size_t key_len,
                                               int64_t least);

/* Identifies the write that produced a value. You get it from an assent_entry. */
typedef struct assent_version {
    assent_ts ts;
    assent_txid txid;
    uint32_t applies;
} assent_version;
ASSENT_API assent_status assent_check_version(assent_txn *t, const void *key, size_t key_len,
                                              const assent_version *version);
/* Checks that no key in [key, end) was written after `since`. If end_len is 0, the range has no
 * upper bound. The range may span placements. If a key was written, the commit returns
 * ASSENT_CHANGED, and so does every retry with the same `since`. If `since` is older than the
 * retained history, the commit returns ASSENT_PRUNED. */
ASSENT_API assent_status assent_check_range(assent_txn *t, const void *key, size_t key_len,
                                            const void *end, size_t end_len, assent_ts since);

/* Adds a read that runs at commit time. Like a check, it sees the state before the transaction's
 * own writes. Fetch the results with assent_txn_entry after the commit. */
ASSENT_API assent_status assent_read(assent_txn *t, const void *key, size_t key_len);
ASSENT_API assent_status assent_read_range(assent_txn *t, const void *key, size_t key_len,
                                           const void *end, size_t end_len, uint32_t limit);

ASSENT_API assent_status assent_put(assent_txn *t, const void *key, size_t key_len,
                                    const void *value, size_t value_len);
ASSENT_API assent_status assent_del(assent_txn *t, const void *key, size_t key_len);

typedef struct assent_bounds {
    bool has_lower, has_upper;
    int64_t lower, upper; /* limits for the result, in any order of concurrent adds */
    bool returns_value;   /* returns the result, and blocks concurrent adds to the key */
} assent_bounds;
/* Adds `delta` to the integer at `key`. An absent key counts as 0. `bounds` may be NULL. */
ASSENT_API assent_status assent_add(assent_txn *t, const void *key, size_t key_len, int64_t delta,
                                    const assent_bounds *bounds);

/* Returns the transaction's id, which any client can pass to assent_outcome(). This seals the
 * transaction, so you can no longer add operations. Returns ASSENT_INVALID if the transaction is
 * empty. On a new handle from assent_open, it may wait up to a second for the cluster map. */
ASSENT_API assent_status assent_txn_id(assent_txn *t, assent_txid *out);

/* Gives the transaction a label, which conflicts, the slow log, `assent explain` and `assent top`
 * show. The label is copied. Returns ASSENT_INVALID unless it has at most 64 bytes of UTF-8 without
 * control characters, and ASSENT_SEALED after the commit. */
ASSENT_API assent_status assent_txn_label(assent_txn *t, const char *label);
/* Sets the W3C traceparent header of the transaction's calls to services. The text is copied.
 * Returns ASSENT_INVALID if it is malformed, and ASSENT_SEALED after the commit. */
ASSENT_API assent_status assent_txn_traceparent(assent_txn *t, const char *traceparent);

/* ---- committing ---- */

/* The time that one participant took in a commit, in microseconds. */
typedef struct assent_part {
    const char *participant; /* name in the cluster file; lives as long as the assent handle */
    uint32_t network_us;     /* round trip from the leader, excluding the two times below */
    uint32_t lock_wait_us;
    uint32_t sync_us; /* until the prepared record was durable */
} assent_part;

#define ASSENT_PARTS_MAX 32

typedef struct assent_commit_info {
    assent_txid txid;
    assent_ts commit_ts;     /* set if the transaction committed */
    const char *coordinator; /* the leader's name */
    uint32_t total_us;       /* duration of this call */
    uint32_t leader_us;      /* part of it at the leader, from request to response */
    uint32_t quorum_us;      /* part of it from the last vote to the durable decision */
    int parts;
    assent_part part[ASSENT_PARTS_MAX];
} assent_commit_info;

/* Allows or forbids sending the transaction in one group with others that wait on the same handle
 * (docs/guides/combining.md). The members of a group share its txid, its timestamp and each
 * database's transaction, but have their own results and errors. Without this call, the cluster
 * file decides. Returns ASSENT_SEALED after the commit. */
ASSENT_API assent_status assent_txn_combine(assent_txn *t, bool combine);
/* Returns how many transactions shared this one's last attempt, or 0 if it was not sent. */
ASSENT_API uint32_t assent_txn_group_size(const assent_txn *t);
/* Returns a constant word that says why that number is 1, or "" if it is not. */
ASSENT_API const char *assent_txn_alone_reason(const assent_txn *t);

/* Makes one attempt to commit. ASSENT_OK means that the transaction is durably committed. If the
 * connection fails, the function asks any coordinator for the outcome until the timeout, and only
 * then returns ASSENT_UNKNOWN. If assent_maybe_committed() is true for the status, call
 * assent_outcome() later. With any other status, the transaction did not commit. `info` may be
 * NULL. For every status, it is filled in with whatever is known. */
ASSENT_API assent_status assent_commit(assent_txn *t, assent_commit_info *info);
/* Like assent_commit, with a timeout for this call. */
ASSENT_API assent_status assent_commit_within(assent_txn *t, uint32_t timeout_ms,
                                              assent_commit_info *info);

/* The result of reading one key. The bytes are valid as long as their transaction or list. */
typedef struct assent_entry {
    bool found;
    bool truncated; /* set on the last entry of a range that reached its limit */
    const void *key;
    size_t key_len;
    const void *value;
    size_t value_len;
    assent_version version;
} assent_entry;

/* Returns the number of results from the reads and value-returning adds of a committed transaction.
 * The results of each participant are in the order in which you added the operations. */
ASSENT_API size_t assent_txn_entries(const assent_txn *t);
/* Reports whether all read results arrived. ASSENT_UNKNOWN means that the transaction committed but
 * its results were lost, because a connection failed or the outcome had to be queried. Read the
 * keys again, but do not repeat the writes. */
ASSENT_API assent_status assent_txn_read_status(const assent_txn *t);
ASSENT_API assent_status assent_txn_entry(const assent_txn *t, size_t index, assent_entry *out);

/* If a queue has refused the commit with ASSENT_OVERLOADED, returns for how many milliseconds you
 * should pause before another attempt. Otherwise it returns 0. */
ASSENT_API uint32_t assent_txn_retry_after_ms(const assent_txn *t);

/* Calls build() on a new transaction and commits it. While the status is retryable, it repeats both
 * steps after a randomized backoff, with a new id and the same priority, for at most timeout_ms in
 * total (0: the handle's timeout). The commit validates everything that build() read with
 * assent_txn_get() and assent_txn_scan(). If build() adds a prepared branch, it must prepare a new
 * one in each attempt. Under overload, the run ends early: see docs/guides/overload.md.
 *
 * If build() returns a status other than ASSENT_OK, the run ends with that status. The exception is
 * ASSENT_PRUNED from a read or from the commit: the next attempt then uses a new snapshot, unless
 * assent_txn_read_at() chose the snapshot. */
typedef assent_status (*assent_build)(assent_txn *t, void *arg);
ASSENT_API assent_status assent_run(assent *db, assent_build build, void *arg, uint32_t timeout_ms,
                                    assent_commit_info *info);

/* ---- interactive transactions: read, decide, write, commit (docs/reference/c-api.md) ----
 *
 * The functions below read from one snapshot of the whole cluster, and also see the transaction's
 * own earlier writes. The first read chooses the snapshot. The commit checks that nothing the
 * transaction read has been written since, including keys that were absent from a scanned range.
 * Otherwise it returns ASSENT_CHANGED, and building the transaction again may succeed. This makes
 * transactions strictly serializable. No locks are held before the commit.
 *
 * A read-only transaction is serializable at its snapshot. Its commit sends nothing, and it gets no
 * id. If you call assent_txn_strict or request its id, it is validated like any other transaction.
 *
 * The caller owns the returned lists. All of these functions return ASSENT_SEALED after the id was
 * requested or the transaction was committed. A failed read does not affect the transaction. */

/* Reads one key, blocking for at most the handle's timeout. With ASSENT_NOT_FOUND, *out also holds
 * an entry, whose `found` is false. An entry that the transaction itself wrote has version zero.
 *
 * ASSENT_PRUNED means that the snapshot has expired, so build the transaction again.
 * ASSENT_NOT_INTEGER and ASSENT_OVERFLOW mean that the transaction's own adds cannot be applied to
 * the stored value; the commit still validates that read. ASSENT_TOO_LARGE means that the
 * transaction has no space left to record the read. */
ASSENT_API assent_status assent_txn_get(assent_txn *t, const void *key, size_t key_len,
                                        assent_list **out);
/* Reads up to `limit` keys in [key, end); 0 means as many as fit in one response. If the last entry
 * has `truncated` set, the commit validates the range only up to that key. The range may span
 * placements. */
ASSENT_API assent_status assent_txn_scan(assent_txn *t, const void *key, size_t key_len,
                                         const void *end, size_t end_len, uint32_t limit,
                                         bool descending, assent_list **out);
/* Chooses the snapshot before the first read. Returns ASSENT_INVALID if it is already chosen. */
ASSENT_API assent_status assent_txn_read_at(assent_txn *t, assent_ts ts);
/* Returns the snapshot's timestamp, or 0 if it has not been chosen yet. */
ASSENT_API assent_ts assent_txn_snapshot(const assent_txn *t);
/* Makes the commit validate the reads even if the transaction writes nothing. This costs a full
 * commit. */
ASSENT_API assent_status assent_txn_strict(assent_txn *t);

/* Sets a savepoint. A name has 1 to 64 bytes, and reusing a name moves that savepoint. Returns
 * ASSENT_TOO_LARGE if the transaction already has 256 savepoints. */
ASSENT_API assent_status assent_savepoint(assent_txn *t, const char *name);
/* Discards the writes, checks, commit-time reads and savepoints that were added after the
 * savepoint. The savepoint itself remains, and the commit still validates all earlier interactive
 * reads. Returns ASSENT_NOT_FOUND if there is no such savepoint. */
ASSENT_API assent_status assent_rollback_to(assent_txn *t, const char *name);
/* Resets the transaction, including its id and snapshot, but keeps its priority. Returns
 * ASSENT_SEALED if the transaction was already committed. */
ASSENT_API assent_status assent_rollback(assent_txn *t);

/* Asks the coordinators for the outcome of a transaction. ASSENT_OK means committed, and
 * sets *ts. ASSENT_PENDING, ASSENT_EXPIRED and ASSENT_UNKNOWN mean that the outcome is not known.
 * ASSENT_INVALID, ASSENT_CLOSED and ASSENT_NO_MEMORY can mean that the query itself failed, so they
 * say nothing about the outcome. An abort is returned as its reason. If no coordinator knows the
 * transaction, this query aborts it permanently.
 *
 * The participants are asked too, for up to a second. ASSENT_MIXED means that one of them has the
 * opposite outcome. A commit that a restore or a failover may have discarded is ASSENT_EXPIRED. */
ASSENT_API assent_status assent_outcome(assent *db, const assent_txid *id, uint32_t timeout_ms,
                                        assent_ts *ts);
/* Like assent_outcome. *confirmed is true only for a commit, and only if every participant that may
 * have had a part has answered. Without that, asking again can still return ASSENT_MIXED. */
ASSENT_API assent_status assent_outcome_confirmed(assent *db, const assent_txid *id,
                                                  uint32_t timeout_ms, assent_ts *ts,
                                                  bool *confirmed);

/* ---- strong reads: linearizable, from the nearest in-sync replica or from the primary ---- */

ASSENT_API void assent_list_free(assent_list *list);
ASSENT_API size_t assent_list_size(const assent_list *list);
ASSENT_API const assent_entry *assent_list_entry(const assent_list *list, size_t index);

/* Returns ASSENT_OK with a list of one entry, or ASSENT_NOT_FOUND with *out set to NULL. Free the
 * list with assent_list_free. */
ASSENT_API assent_status assent_get(assent *db, const void *key, size_t key_len, assent_list **out);
/* Like assent_get, but reads from the given participant or datacenter. Use it to compare
 * replicas. */
ASSENT_API assent_status assent_get_at(assent *db, const char *where, const void *key,
                                       size_t key_len, assent_list **out);
/* Reads up to `limit` keys in [key, end), in ascending order; 0 means as many as fit in one
 * response. The last entry has `truncated` set if the result was cut short. The range may span
 * placements. `where` is a participant, a datacenter, or NULL for the nearest replica. */
ASSENT_API assent_status assent_scan(assent *db, const char *where, const void *key, size_t key_len,
                                     const void *end, size_t end_len, uint32_t limit,
                                     assent_list **out);

/* ---- reads at other consistency levels (docs/reference/c-api.md, "Levels") ---- */

typedef enum assent_level {
    ASSENT_STRONG,   /* sees every commit */
    ASSENT_SNAPSHOT, /* sees the commits up to a timestamp, at every participant */
    ASSENT_SESSION,  /* sees at least what the session has written or read */
    ASSENT_BOUNDED,  /* sees every commit that is older than a staleness bound */
    ASSENT_EVENTUAL, /* sees whatever the nearest replica has; never waits */
} assent_level;

/* A session tracks its reads, and the commits that you report with assent_session_saw. It is
 * thread-safe, and must not outlive its handle. */
typedef struct assent_session assent_session;
ASSENT_API assent_session *assent_session_new(assent *db);
ASSENT_API void assent_session_free(assent_session *s);
/* Records a commit's timestamp (from assent_commit_info), so that the session's reads see it. */
ASSENT_API void assent_session_saw(assent_session *s, assent_ts ts);
/* Writes a token that transfers the session to another process or datacenter into
 * out[ASSENT_TOKEN_TEXT], and returns out. */
#define ASSENT_TOKEN_TEXT 64
ASSENT_API const char *assent_session_token(const assent_session *s, char *out);
/* Imports a token. The session then sees everything that the exporting session had seen, and this
 * handle's later commits are ordered after that. Returns ASSENT_INVALID if the token is malformed
 * or from another cluster, and ASSENT_CLOCK_AHEAD if its timestamp is in the future. */
ASSENT_API assent_status assent_session_import(assent_session *s, const char *text);

/* Returns a timestamp for snapshot reads: this host's clock, or the latest timestamp that the
 * handle has seen if that is later. It is thread-safe. */
ASSENT_API assent_ts assent_now(const assent *db);

typedef struct assent_read_options {
    assent_level level;
    assent_ts snapshot;      /* required for ASSENT_SNAPSHOT; not 0 */
    assent_session *session; /* required for ASSENT_SESSION; records reads at any level */
    /* For ASSENT_BOUNDED, the maximum staleness. For ASSENT_SNAPSHOT, how long the responding
     * participant holds the snapshot from now, regardless of the retention time (at most one
     * minute). */
    uint32_t stale_ms;
    const char *where;   /* a participant or a datacenter; NULL: the nearest replica */
    uint32_t limit;      /* for scans; 0: as many keys as fit in one response */
    bool descending;     /* for scans: return the last keys first */
    uint32_t timeout_ms; /* 0: the handle's timeout */
} assent_read_options;

/* Like assent_get, except that with ASSENT_NOT_FOUND *out also holds an entry, whose `found` is
 * false. NULL options select a strong read. Returns ASSENT_PRUNED if the snapshot has expired, and
 * ASSENT_TOO_STALE if no replica was fresh enough before the timeout. */
ASSENT_API assent_status assent_get_with(assent *db, const void *key, size_t key_len,
                                         const assent_read_options *options, assent_list **out);
/* Like assent_scan. To continue a truncated result, start at the last key followed by a zero byte
 * or, when descending, end at the last key. For consistent pages, read all of them, including the
 * first, at one ASSENT_SNAPSHOT timestamp. */
ASSENT_API assent_status assent_scan_with(assent *db, const void *key, size_t key_len,
                                          const void *end, size_t end_len,
                                          const assent_read_options *options, assent_list **out);

typedef struct assent_read_info {
    assent_ts ts;            /* the timestamp of the data that was read */
    const char *participant; /* the responding replica; valid as long as the handle */
    bool age_known;          /* false for a snapshot */
    uint32_t age_us;         /* upper bound on the data's staleness when it was requested */
} assent_read_info;
/* Describes the response that the list came from. The result is valid as long as the list. */
ASSENT_API const assent_read_info *assent_list_info(const assent_list *list);

/* ---- watches: waiting for keys to change (docs/reference/c-api.md, "Watches") ----
 *
 * A watch follows one key or one range at the nearest replica. It starts at a timestamp, which can
 * come from a commit, a snapshot or the position of another watch of the same keys. Every later
 * change is reported at least once, but if a key changes several times, you may get only its newest
 * value. The participant keeps no state for the watch between calls. In a prefix with
 * `writes: majority`, only the primary serves watches.
 *
 * A watch that falls too far behind, or starts too far back, returns ASSENT_BEHIND. In that case,
 * scan at ASSENT_SNAPSHOT with assent_now(), and open a new watch at that timestamp. Only one
 * thread at a time may use a watch, and it must not outlive its handle. */
typedef struct assent_watch assent_watch;
/* Opens a watch without contacting any node. If end_len is 0, it watches `key`; otherwise it
 * watches [key, end), which may span placements. If `since` is 0, it starts when the
 * first assent_watch_next gets a response. `where` is a participant, a datacenter, or NULL for the
 * nearest replica. */
ASSENT_API assent_status assent_watch_open(assent *db, const void *key, size_t key_len,
                                           const void *end, size_t end_len, assent_ts since,
                                           const char *where, assent_watch **out);
/* Frees the watch. Do not call this while another call is waiting on it. `w` may be NULL. */
ASSENT_API void assent_watch_close(assent_watch *w);
/* Waits for a change, for at most timeout_ms (0: the handle's timeout). It returns:
 *   ASSENT_OK              *out has the changed keys in order; `found` is false for deletions
 *   ASSENT_READ_TIMED_OUT  nothing changed, or no replica responded
 *   ASSENT_BEHIND          changes were missed, and you need a new watch
 *   ASSENT_OVERLOADED      the participant has too many watches
 *   ASSENT_CLOCK_AHEAD     the timestamp is in the future
 * The watch stays open in every case, and the next call continues from its position. */
ASSENT_API assent_status assent_watch_next(assent_watch *w, uint32_t timeout_ms, assent_list **out);
/* Returns the timestamp up to which all commits have been reported, or 0 if it is not known yet.
 * Another watch of the same keys can resume from it. */
ASSENT_API assent_ts assent_watch_position(const assent_watch *w);

/* Opens a change feed: a watch that reports every change in commit order, not only the newest
 * values. Each entry has the key's new value, and its version has the commit's timestamp and txid,
 * also for deletions. The reported changes are complete up to the position. They may be followed by
 * the first changes of one more commit, which continues in the next response.
 *
 * On a feed, assent_watch_next waits for timeout_ms (0: does not wait), and returns an empty list
 * with a later position if nothing changed. ASSENT_BEHIND means that the changes are older than the
 * retention time. If `since` is 0, the feed starts now. If `end` is NULL, it follows only `key`;
 * otherwise an end_len of 0 means no upper bound. */
ASSENT_API assent_status assent_feed_open(assent *db, const void *key, size_t key_len,
                                          const void *end, size_t end_len, assent_ts since,
                                          const char *where, assent_watch **out);

/* Makes the feed also report each key's value before the commit. */
ASSENT_API assent_status assent_feed_with_old(assent_watch *feed);
/* Returns the previous value for one entry, with `found` false if the key was absent. Returns NULL
 * if the list is not from a feed with old values. */
ASSENT_API const assent_entry *assent_list_old(const assent_list *list, size_t index);

/* ---- events: a transactional outbox (docs/guides/change-feeds.md) ---- */

/* Adds an event, which `assent feed` publishes if and only if the transaction commits. The topic is
 * placed like a key, so a topic with the same prefix as the transaction's keys needs no additional
 * participant. */
ASSENT_API assent_status assent_event(assent_txn *t, const char *topic, const void *key,
                                      size_t key_len, const char *type, const void *payload,
                                      size_t payload_len);
/* The fields point into the entry, and are not NUL-terminated. */
typedef struct assent_event_info {
    const char *topic;
    size_t topic_len;
    const char *type;
    size_t type_len;
    const void *key;
    size_t key_len;
    const void *payload;
    size_t payload_len;
} assent_event_info;
/* Returns true, and fills in *out, if a feed entry is an event. If the entry's `found` is false,
 * the event was already published and removed, and only its topic is set. */
ASSENT_API bool assent_event_read(const assent_entry *entry, assent_event_info *out);

/* ---- node status ---- */

typedef struct assent_node {
    const char *name;
    const char *role; /* "coordinator" or "participant" */
    const char *datacenter;
    bool reachable;
    uint32_t incarnation; /* 0 while not reachable */
    uint32_t rtt_us;
    char text[4096]; /* "name value" lines from the node itself; "" while not reachable */
    char why[256];   /* why it is not reachable */
} assent_node;

/* Returns the status of every node in a new array of *n elements. Free it with
 * assent_nodes_free. */
ASSENT_API assent_status assent_nodes(assent *db, uint32_t timeout_ms, assent_node **out,
                                      size_t *n);
ASSENT_API void assent_nodes_free(assent_node *nodes);

#ifdef __cplusplus
}
#endif
#endif
