/* The internal interface of libassent for the tools. Tools include this header and include/assent/,
 * and nothing else from clients/c. The shared library does not export these functions.
 *
 * Functions that return a status leave a message in assent_error(). Blocking functions need a
 * handle from assent_open(), and for them a timeout_ms of 0 means the handle's timeout. Functions
 * ending in _uv need a handle from assent_open_uv() that is not closing, and run on its loop. */
#ifndef CLIENTS_C_ADMIN_H
#define CLIENTS_C_ADMIN_H

#include <assent/assent.h>
#include <assent/point.h>

#include "lib/cluster/view.h"
#include "lib/protocol/combining.h"
#include "lib/protocol/evidence.h"
#include "lib/protocol/retry.h"
#include "lib/wire/sql_id.h"

/* ---- errors ---- */

/* The size of a buffer that holds any text of assent_error(). */
#define ADMIN_ERROR_TEXT_MAX 2048

/* Failures that tools treat specially, and that the status alone does not identify. */
enum admin_cause {
    ADMIN_CAUSE_NONE,
    /* ASSENT_INVALID from opening: the cluster file has several clients and none was named. */
    ADMIN_CAUSE_CLIENT_UNNAMED,
    /* ASSENT_RECOVERED from assent_outcome(): no node had ever seen the transaction. */
    ADMIN_CAUSE_NEVER_SEEN,
};

/* Returns the cause of the failure that assent_error() describes in this thread. */
enum admin_cause admin_error_cause(void);

/* ---- handles ---- */

/* The cluster file, the client and the key that the options of a handle stand for. */
struct admin_login {
    const char *source;      /* The name of the cluster file or the credentials, for messages. */
    const char *credentials; /* The name of the credentials that gave the key, or NULL. */
    struct blob *text;       /* The cluster file, as it was read or fetched. */
    struct cluster *cluster; /* The same, parsed. */
    char client[NAME_BYTES_MAX + 1];
    struct noise_keypair keys;
    char *key_path;                      /* The file that gave the key, or NULL. */
    char datacenter[NAME_BYTES_MAX + 1]; /* It is empty if the client has none. */
    uint32_t timeout_ms;
};

/* Reads the files that the options name. With credentials, it blocks until a node has sent the
 * active cluster file. The names in *out borrow from the options or the environment. */
assent_status admin_login_load(const assent_options *options, struct admin_login *out);
/* Frees the contents, and wipes the key. A zeroed struct is allowed. */
void admin_login_free(struct admin_login *login);
/* Loads only the cluster file, so it needs no key file. The caller frees *out. */
assent_status admin_load_cluster(const assent_options *options, struct cluster **out);
/* Like assent_open(), for the client of `login` and the cluster file in `text`. With `as_written`,
 * the handle keeps that file even when another one is active, so that it can reach nodes which the
 * cluster does not have yet. */
assent_status admin_open_as(assent **out, const struct admin_login *login, struct bytes text,
                            bool as_written);

/* How a handle was opened. The pointers live as long as the handle. */
struct admin_opened {
    const struct cluster *cluster; /* The file as it was read; admin_view() has the active one. */
    const char *client;
    int datacenter;            /* The client's datacenter, as an index in that file. */
    const uint8_t *public_key; /* NOISE_KEY_BYTES */
    uint32_t timeout_ms;
    /* HASH_BYTES, derived from the private key: for data that only this client may read. */
    const uint8_t *data_key;
};

struct admin_opened admin_opened(const assent *db);
/* The cluster as it is, by the newest map that was heard of. It lives as long as the handle; the
 * next call may give a newer one. Any thread. */
const struct view *admin_view(const assent *db);
/* Asks the coordinators, so that admin_view() is by the map in force: a handle begins with its own
 * file, and hears of a newer one only when it is in the way. False: none has answered. Blocks, for
 * timeout_ms at each cluster file on the way. */
bool admin_learn_map(assent *db, uint32_t timeout_ms);
/* Unix time by the coordinators' clocks, or by this host's until they are known. Unlike a
 * timestamp, it goes back when wrong clocks are corrected. */
uint64_t admin_cluster_ms(const assent *db);
/* Returns the microseconds of a round trip to the node, or 0 until it has answered a ping. */
uint32_t admin_round_trip_uv(const assent *db, node_id node);
/* Returns whether a thread is inside a blocking call of this handle. */
bool admin_has_callers(assent *db);

/* Calls visit() for each operation of a transaction that is being built. It gives the index of the
 * operation's prefix, or -1 and the participant of its database or service. */
void admin_txn_each_target(const assent_txn *t,
                           void (*visit)(int placement, node_id participant, bool writes,
                                         void *arg),
                           void *arg);

enum admin_link { ADMIN_LINK_DOWN, ADMIN_LINK_SILENT, ADMIN_LINK_HEARD };

/* Returns the state of the connection to a node. Call it on the loop of assent_open_uv(). */
enum admin_link admin_link_uv(const assent *db, node_id node);
/* If the coordinators no longer know this client or its key, returns the refusal of one of them,
 * which is valid until the loop continues. Otherwise it returns NULL. */
const char *admin_revoked_uv(const assent *db);

/* ---- transactions ---- */

struct admin_txn_state {
    uint32_t operations;
    bool only_read;   /* It only read a snapshot, so its commit sends nothing and has no id. */
    bool has_branch;  /* It includes a prepared branch, so it cannot be attempted again. */
    bool is_outdated; /* The participant that has named one of its branches has been replaced. */
    bool no_wait;     /* assent_txn_no_wait() was called. */
    /* These are set when the transaction is sealed. The pointer lives as long as it does. */
    const struct participants *participants;
    bool has_databases;
    /* These are set when the commit ends. */
    bool committed;
    node_id undone;  /* A database that will never apply its part of the commit, or 0. */
    node_id culprit; /* The participant that refused it, or 0. */
};

struct admin_txn_state admin_txn_state(const assent_txn *t);
/* Returns why the last commit of `t` has aborted. It is all zero in every other case. */
struct abort_cause admin_txn_cause(const assent_txn *t);
/* Returns the operation whose row or key has refused that commit, counting from 1. It returns 0 if
 * there is none, or if the `added` operations have been split or merged. */
uint32_t admin_txn_hot_op(const assent_txn *t, size_t added);
/* Returns the participants in whose databases the transaction has operations so far. */
struct participants admin_txn_databases(const assent_txn *t);
/* Returns the cluster file by which the transaction is placed. */
const struct cluster *admin_txn_cluster(const assent_txn *t);
/* Sets the age with which the transaction wins conflicts, as Unix time. Call it before sealing. */
void admin_txn_set_priority(assent_txn *t, uint64_t priority_ms);
/* Makes the txid end in these four bytes (big-endian), so that a value which the transaction writes
 * can identify it. Call it before sealing, with a fresh random number other than 0. The last
 * operation's value has the tag as eight hex digits at `offset`, where a group puts its own. */
void admin_txn_set_tag(assent_txn *t, uint32_t tag, size_t offset);
/* Only the thread of a handle from assent_open_uv() may call this. */
const struct combining_counts *admin_combining(const assent *db);
/* Makes the databases and services that are added afterwards keep evidence of this id, and refuse
 * it if it has committed before. The id must live as long as the transaction. */
void admin_txn_set_id(assent_txn *t, const struct sql_id *id);
/* Keeps the branches prepared after an abort of sql_abort_releases(). The caller then submits them
 * again, or rolls them back. Call it before the commit. */
void admin_txn_repeats(assent_txn *t);
/* Copies the label, the traceparent and the hash of the id, which must be valid. */
void admin_txn_set_context(assent_txn *t, const struct txn_context *context);
/* Returns false if `ts` is too far in the future to be the timestamp of any commit. */
bool admin_txn_timestamp_possible(const assent_txn *t, assent_ts ts);
/* Calls visit() for each key that a committed transaction read. `op` is the index of the operation
 * that read it. The entry lives as long as the transaction. */
void admin_txn_each_read(const assent_txn *t,
                         void (*visit)(uint32_t op, const assent_entry *entry, void *arg),
                         void *arg);

/* ---- retries ---- */

/* Begins the retries of one commit. A timeout_ms of 0 means the handle's timeout. */
void admin_retry_begin(assent *db, enum retry_policy policy, uint32_t timeout_ms,
                       struct retry *out);
/* Like assent_txn_new(), for the next attempt of that commit. `retry` must outlive the attempt. */
assent_txn *admin_retry_txn(assent *db, struct retry *retry);

/* One attempt of admin_run() that has failed. */
struct admin_attempt {
    const assent_txn *txn;
    assent_status status;
    bool built; /* If it is false, the status came from build() and nothing was sent. */
    const struct retry *retry;
    uint64_t began_us; /* by clock_now_us() */
};

enum admin_verdict { ADMIN_GIVE_UP, ADMIN_AGAIN_AFTER_PAUSE, ADMIN_AGAIN_AT_ONCE };

struct admin_run {
    enum retry_policy policy;
    uint32_t timeout_ms; /* for all attempts together */
    assent_build build;
    /* Decides what follows a failed attempt. It must give up if the attempt may have committed. */
    enum admin_verdict (*judge)(const struct admin_attempt *attempt, void *arg);
    /* Is called before each pause. It may be NULL. */
    void (*pausing)(const struct admin_attempt *attempt, void *arg);
    void *arg; /* for all three */
};

/* The blocking retry loop, which assent_run() also uses. *last is the transaction of the last
 * attempt, or NULL if none began; the caller frees it. `last` and `info` may be NULL. */
assent_status admin_run(assent *db, const struct admin_run *run, assent_txn **last,
                        assent_commit_info *info);

/* ---- reads ---- */

/* Conflicts of several masters in [key, end), which has one placement: the value of each entry is
 * two encoded operations (READ_CONFLICTS in docs/internals/wire-format.md). One that is not `found`
 * says only where the answer has ended. */
assent_status admin_conflicts(assent *db, struct bytes key, struct bytes end, uint32_t limit,
                              assent_list **out);
/* Of [key, end), which has one placement, the keys that were written or deleted after `since`, and
 * perhaps a few others; deleted ones are not `found`. As assent_scan_with() otherwise. Participants
 * remember it from when they are first asked, with `since` 0, which gives nothing: ASSENT_PRUNED
 * for what is earlier. */
assent_status admin_changes(assent *db, struct bytes key, struct bytes end, assent_ts since,
                            const assent_read_options *options, assent_list **out);
/* What a participant keeps apart since others took over (participant/kv/replication/kv_left.h): at
 * most `limit` versions behind `after`; with limit 0 nothing, and up to there it is forgotten. */
assent_status admin_left(assent *db, const char *participant, uint64_t after, uint32_t limit,
                         uint32_t timeout_ms, assent_list **out);

/* Has a participant forget that its database differs from this transaction's outcome.
 * ASSENT_NOT_FOUND: it knows of no such thing. Blocks for the handle's time. */
assent_status admin_mended(assent *db, const char *participant, const assent_txid *txid);
/* Stops the repetition of a commit or abort call to a service. Returns ASSENT_NOT_FOUND unless the
 * call has failed at least once. */
assent_status admin_abandon(assent *db, const char *service, const assent_txid *txid);
/* Asks the owner of a database to give way to a standby, and returns before that has happened.
 * Returns ASSENT_NOT_FOUND if no standby is fit. */
assent_status admin_hand_over(assent *db, const char *owner, uint32_t timeout_ms);
/* Lists the calls that a service participant is repeating. Each key is a txid, and each value is
 * "STEP ATTEMPTS ERROR". The caller frees the list. */
assent_status admin_unconfirmed(assent *db, const char *service, uint32_t timeout_ms,
                                assent_list **out);
/* Asks a participant on the program's loop whether its database has applied a committed
 * transaction. The callback gets ASSENT_OK if it has, and ASSENT_SQL_FAILED if it never will. Any
 * other status means that it is not known. The callback frees the list.
 *
 * With a txid of zeros, it asks for the evidence of the id instead, which is the value of the only
 * entry.
 *
 * With the id of a branch as the txid, the callback gets ASSENT_ROLLED_BACK if the participant has
 * just rolled that branch back, and ASSENT_PENDING if it is about to. */
assent_status admin_finished_uv(assent *db, const char *participant, const assent_txid *txid,
                                const struct sql_id *id, uint32_t timeout_ms,
                                void (*cb)(assent_status status, assent_list *list, const char *why,
                                           void *arg),
                                void *arg);
/* Sends a written struct waits_report to the owner of a database. The callback frees the list,
 * whose only entry has the answer. */
assent_status
admin_waits_uv(assent *db, const char *database, struct bytes report, uint32_t timeout_ms,
               void (*cb)(assent_status status, assent_list *list, const char *why, void *arg),
               void *arg);

/* Like assent_outcome(), but returns only the decision, whatever became of the writes. */
assent_status admin_decision(assent *db, const assent_txid *id, uint32_t timeout_ms, assent_ts *ts);

/* Returns the greatest timestamp that the session has seen. */
assent_ts admin_session_ts(const assent_session *session);
/* Appends a copy of the entry to *list, which is NULL or a list that this function created. Free it
 * with assent_list_free(). */
void admin_list_append(assent_list **list, const assent_entry *entry);

/* ---- consistent points ---- */

enum admin_point_kind {
    ADMIN_POINT_TO_READ,
    ADMIN_POINT_TO_RESTORE,
    ADMIN_POINT_TO_RESTORE_BY_TIME, /* It contains a whole second of each server's clock. */
};

/* Like assent_point_begin(), for any kind of point. */
assent_status admin_point_begin(assent *db, const assent_point_options *options,
                                enum admin_point_kind kind, assent_point **out);

struct admin_point_member {
    const struct cluster_node *node;
    uint64_t mark;
    struct bytes position; /* As in struct point_report. It lives as long as the point. */
    uint64_t second_ms;    /* The Unix time at which that second begins, or 0. */
};

/* Describes the point's i-th database, or returns false if there is none. */
bool admin_point_member(const assent_point *point, size_t i, struct admin_point_member *out);
/* Frees the point without ending it, and appends what any handle needs to end it. */
void admin_point_export(assent_point *point, struct writer *out);
/* Returns a point that can only be ended, within the timeout (0: the default). Returns NULL if
 * the bytes do not describe one. */
assent_point *admin_point_import(assent *db, struct bytes exported, uint32_t timeout_ms);
/* Sends one written struct point_request to a database's participant, and blocks. */
assent_status admin_point_ask(assent *db, const char *database, struct bytes request);

/* ---- reconfiguration ---- */

/* Orders a new cluster file for the whole cluster, and waits until it is in force, or refused with
 * the coordinator's sentence in assent_error(). `described`: that of the map whose file the program
 * has compared it with (admin_view()->map). If another one is in force by now: ASSENT_MAP_CHANGED,
 * and admin_view() has that one. *number, if not NULL, is the map that has the new file.
 * ASSENT_UNKNOWN: it may be in force; ordering it again is safe. Blocks, for timeout_ms or if that
 * is 0 the handle's time. */
assent_status admin_order(assent *db, struct bytes text, uint32_t described, uint32_t timeout_ms,
                          uint32_t *number);

/* Who may take over, and of which prefixes of admin_view(): lib/protocol/msg.h, FAILOVER. */
struct admin_failover {
    struct blob *to, *prefixes; /* borrowed; prefixes NULL, where it only asks: all */
    uint32_t map;
    assent_ts cut; /* 0: only asks; then *plan is lib/protocol/failover.h, the caller's to free */
};
/* Has followers take over what is lost, or asks what would be lost by that. Blocks as above. */
assent_status admin_failover(assent *db, const struct admin_failover *f, uint32_t timeout_ms,
                             struct blob **plan);

/* The last changes of the cluster (lib/protocol/map_history.h), as a coordinator tells them.
 * *history is the caller's to free, and NULL if there are none. Blocks as above. */
assent_status admin_history(assent *db, uint32_t timeout_ms, struct blob **history);
/* Does the same on the loop, but asks a majority, so that no loss is missing. done() borrows the
 * history of map `number`, which is 0 after a failure. */
void admin_history_uv(assent *db, uint32_t timeout_ms,
                      void (*done)(uint32_t number, struct bytes history, void *arg), void *arg);

/* ---- questions to all nodes ---- */

/* All that the i-th of the n nodes from assent_nodes() has said: its text, an empty line and its
 * figures (docs/internals/wire-format.md, "Metrics"). "": it has not answered. Lives as long as
 * they do. */
const char *admin_node_status(const assent_node *nodes, size_t n, size_t i);
/* Returns why this client could not connect to that node. */
enum connect_cause admin_node_cause(const assent_node *nodes, size_t n, size_t i);

/* Another question than STATUS to all: one that DOUBTS answers, or MSG_STATUS. That asks for
 * the map alone, or with `only` for the status of that node. */
struct nodes_question {
    enum msg_type type;
    struct blob *body;      /* With the question for the map, it is `outdated` of msg_status. */
    node_id only;           /* 0: to all */
    bool any;               /* The map of one coordinator is enough, instead of a majority's. */
    bool links;             /* A STATUS asks for the links instead of the map and the figures. */
    struct overload report; /* A STATUS tells the nodes of this refusal by a gateway. */
};

struct node_answer {
    assent_status status; /* ASSENT_UNREACHABLE: there is none. Unless OK, the node has a `why` */
    struct blob *body;
};

struct node_answers {
    const struct cluster *cluster; /* The nodes that were asked. It lives as long as the handle. */
    size_t n;
    assent_node *node;          /* In the order of that cluster. */
    struct node_answer *answer; /* In the same order, or NULL for the answers to STATUS. */
};

/* Puts one question to the nodes, and blocks. A node that does not answer is not an error. Free
 * *out even if the call fails. */
assent_status admin_ask(assent *db, const struct nodes_question *question, uint32_t timeout_ms,
                        struct node_answers *out);
/* Does the same on the loop. done() is called once, on a later turn, and owns the answers. */
void admin_ask_uv(assent *db, const struct nodes_question *question, uint32_t timeout_ms,
                  void (*done)(struct node_answers answers, void *arg), void *arg);
/* Like assent_nodes(). done() is called once, on a later turn of the loop, and owns the answers. */
void admin_nodes_uv(assent *db, uint32_t timeout_ms,
                    void (*done)(struct node_answers answers, void *arg), void *arg);
/* Like admin_nodes_uv(), but only asks the coordinators for the map, as admin_learn_map() does. */
void admin_map_uv(assent *db, uint32_t timeout_ms,
                  void (*done)(struct node_answers answers, void *arg), void *arg);
void admin_answers_free(struct node_answers *answers);
/* This is the callback for a caller that needs no answers. */
void admin_answers_discard(struct node_answers answers, void *arg);

/* ---- in-doubt transactions ---- */

struct doubts_query {
    enum doubt_topic topic; /* not DOUBT_MAP */
    uint32_t limit;         /* the oldest so many; 0: DOUBTS_MAX, which is the most */
    uint32_t age_ms_min;    /* DOUBT_IN_DOUBT: every commit is, for a moment */
    struct txid txid;       /* DOUBT_NAMED asks about it. A list begins after it. */
    uint32_t timeout_ms;    /* for each of the two questions; not 0 */
};

struct doubts {
    const struct cluster *cluster; /* lives as long as the handle */
    assent_node *node; /* in its order; `why` is empty if, and only if, the node has answered */
    int coordinators;  /* that answered */
    bool more;         /* than the limit */
    uint32_t n;
    struct evidence *txn;       /* the oldest first */
    struct node_answer *answer; /* into which they point */
};

/* Blocks. Nodes that do not answer are no error; ASSENT_CLOSED or ASSENT_INVALID are, with a
 * sentence in assent_error(). Free *out in any case. */
assent_status admin_doubts(assent *db, const struct doubts_query *query, struct doubts *out);
/* done() is called once, on a later turn of the loop, and owns the result. The result is empty if
 * the handle was closed. */
void admin_doubts_uv(assent *db, const struct doubts_query *query,
                     void (*done)(struct doubts doubts, void *arg), void *arg);
void admin_doubts_free(struct doubts *d);

#endif
