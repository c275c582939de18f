/* This participant's part of one transaction, and the table of all of them.
 *
 *   statements:  NEW -> [QUEUED] ----> WAITING -+
 *   a service:   NEW -> [INTENDING] -> WAITING -+-> RUNNING <-> AWAITING -> WAITING, for a retry
 *   branches:    NEW -> LOOKING ----------------+
 *
 *   the vote:    RUNNING -> [CHECKING_ID] -> [HELD] -> STORING -> PREPARED
 *
 *   the outcome: PREPARED -> [DECIDED -> NOTING | RELEASING] -> FINISHING -> FINISHED
 *                               ^-----------------------------------'
 *
 * States in brackets can be skipped. A refusal leads to FINISHING from WAITING and from each state
 * of the vote, because the server may have prepared the part. After a restart, a transaction goes
 * from NEW to PREPARED or FINISHING. transaction.c checks each move against its table.
 *
 * All branches of a transaction take each step together.
 * A member that has the name of a module is private to that module. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_STATE_TRANSACTION_H
#define PARTICIPANT_DATABASE_ADAPTER_STATE_TRANSACTION_H

#include <uthash.h>

#include "lib/protocol/admission/fair_queue.h"
#include "participant/core/record.h"
#include "participant/database/adapter/state/context.h"

enum transaction_state {
    TXN_NEW,
    TXN_QUEUED,      /* Earlier transactions write the same row. */
    TXN_INTENDING,   /* Its intent is on its way to the disk. */
    TXN_LOOKING,     /* The log is searched for an earlier commit of its branches' names. */
    TXN_WAITING,     /* It needs a connection or a slot. */
    TXN_RUNNING,     /* The server runs its statements, or looks up its branches. */
    TXN_AWAITING,    /* The application may still be preparing a branch, or a call is retried. */
    TXN_CHECKING_ID, /* It is prepared, and its ids are being looked up. */
    TXN_HELD,        /* Its vote waits for the end of a consistent point. */
    TXN_STORING,     /* Its PREPARED record is on its way to the disk. */
    TXN_PREPARED,    /* It has voted, and is in doubt. */
    TXN_RELEASING,   /* It has aborted, and looks up the branches that it releases (D9). */
    TXN_DECIDED,     /* Its decision has to become durable here (D2). */
    TXN_NOTING,      /* That decision is on its way to the disk. */
    TXN_FINISHING,   /* The server is told to commit or to roll back. */
    TXN_FINISHED,    /* Its COMMITTED or ABORTED record is on its way to the disk. */
};

/* The idempotency key of a transaction, or of one member of a group. */
struct claim {
    struct transaction *transaction;
    struct sql_id id;
    uint32_t op; /* The index of its first operation. */
    struct {
        UT_hash_handle hh;
        bool held;    /* It may commit or has committed, so no other transaction can have the id. */
        bool has_row; /* The commit has given it a row in the journal. */
        bool undone;  /* One of its pieces has not ended as decided. */
    } idempotency;
};

/* One prepared transaction in the server: either all statements, or one branch. */
struct piece {
    UT_hash_handle hh;
    struct transaction *transaction;
    struct claim *claim; /* That of a branch, or NULL. */
    struct job *job;     /* Any job but RUN, or NULL. */
    struct txid id;      /* These two make up the name. */
    node_id node;        /* It is this participant, unless the branch is adopted. */
    struct sql_name name;
    struct proof proof;
    bool busy;       /* The log or the host has yet to answer. */
    bool prepared;   /* It is or may be prepared, and the transaction has to finish it. */
    bool has_id_row; /* The application has written the row of its id. */
    struct {
        uint32_t misses; /* This many scans in a row have not found it while it was in doubt. */
    } recovery_scan;
};

/* A commit's wait for that of another database (D11). */
struct order_wait {
    node_id
        awaited;   /* That database's participant. It is 0 if there is no wait, or none any more. */
    bool is_asked; /* The question has left with the vote. */
    uint64_t ask_us, began_us; /* They are 0 until the wait begins. */
};

struct transaction {
    UT_hash_handle hh;
    /* These describe the request. */
    struct tx_head head;
    struct participants participants;
    struct client_name client;
    struct time_limit limit;
    hlc_ts prepare_ts;
    struct blob *payload; /* It is NULL except for a service. */
    bool guarded;         /* It has a guard. */
    bool group;           /* See SQL_MARK_GROUP. */
    bool repeats;         /* See SQL_MARK_REPEATS. */
    bool restored;        /* It dates from before this start. */

    /* These describe its progress. */
    bool aborted;  /* A coordinator has said so, perhaps before the vote. */
    bool is_final; /* It has been aborted or refused in a way that no repetition would change. */
    int state;
    struct outcome outcome;
    struct order_wait order;
    struct effect *record; /* The core's record that is being delayed, or NULL. */
    struct job *job; /* Its RUN, until the vote. For branches, it only has the first failure. */
    uint64_t began_us, prepared_us;
    uint64_t not_before_us; /* A service has asked for no call before this time. */
    struct timer timer;     /* It limits the time in the current state. */
    uint32_t awaited;       /* The number of busy pieces, or of ids that are being looked up. */

    struct intent_slot *intent;
    struct pass slot_queue;
    struct row_queue_entry *row_queue;
    struct decision *second_phase;
    struct {
        struct waiting_clients *clients;
        node_id waiter, relay; /* This participant has asked about it, through this coordinator. */
    } inquiry;
    struct {
        uint64_t begin_by_us; /* Its RUN waits for a connection until then. */
        uint64_t unbegun_us;  /* When its RUN was last seen waiting for a connection. */
    } execution;
    struct {
        struct blob *results; /* Those of its vote, while it is STORING. */
    } voting;
    struct {
        struct blob *manifest; /* That of its vote, or NULL. */
    } name_query;
    struct {
        uint64_t preparing_us; /* When its application was last seen to prepare a branch, or 0. */
    } branch_lookup;
    struct {
        struct effects followers; /* These PREPAREs wait for the branches that it releases. */
    } lifecycle;
    struct {
        uint32_t retries; /* The number of prepare calls after the first. */
    } service;
    struct {
        bool refused; /* Its branches are only rolled back. */
    } drain;

    struct claim *claim;
    uint32_t claims, pieces;
    struct piece piece[];
};

/* NOLINTBEGIN(bugprone-macro-parentheses): `each` is the name that the loop declares. */
#define EACH_TRANSACTION(each, a)                                                                  \
    for (struct transaction *each = transactions_first(a); each != NULL; each = each->hh.next)
#define EACH_PIECE(each, t)                                                                        \
    for (struct piece *each = (t)->piece; each < (t)->piece + (t)->pieces; each++)
#define EACH_CLAIM(each, t)                                                                        \
    for (struct claim *each = (t)->claim; each < (t)->claim + (t)->claims; each++)
/* NOLINTEND(bugprone-macro-parentheses) */

/* A group holds the locks of all its members, so it must end before other transactions reach the
 * lock timeout. Its statements may run, or stand still in a queue, for this long. */
#define GROUP_TIMEOUT_US 600000u

/* Returns a transaction that is not in the table. Its job has failed if the record is malformed. */
struct transaction *transaction_new(const struct adapter *a, const struct prepared_record *r,
                                    hlc_ts prepare_ts);
void transaction_free(struct transaction *t);
/* Stops the process unless the state table allows the move. */
void transaction_move(struct transaction *t, enum transaction_state to);
/* Takes note of the reason for an abort, or for its own refusal. */
void transaction_note_abort(struct transaction *t, assent_status reason);
/* Returns whether an abort leaves its branches prepared, as far as the reason is known (D9). */
bool transaction_releases(const struct transaction *t);
/* Fails its vote. For a group, the message names the operation with this index. */
void transaction_fail(struct transaction *t, uint32_t op, assent_status status, const char *why);
void transaction_drop_job(struct transaction *t);
/* Makes its jobs end soon. Returns false if none is running. */
bool transaction_cancel_jobs(struct adapter *a, struct transaction *t);

void piece_submit(struct adapter *a, struct piece *piece);
/* Takes note of the answer for a busy piece. Returns whether it was the transaction's last. */
bool piece_answered(struct piece *piece);
void piece_drop_job(struct piece *piece);

void transactions_add(struct adapter *a, struct transaction *t);
void transactions_remove(struct adapter *a, struct transaction *t);
uint32_t transactions_count(const struct adapter *a);
/* These four return NULL if there is none. No two pieces have the same id. */
struct transaction *transactions_first(const struct adapter *a);
struct transaction *transactions_find(const struct adapter *a, const struct txid *txid);
struct piece *transactions_piece_with_id(const struct adapter *a, const struct txid *id);
struct piece *transactions_piece(const struct adapter *a, const struct sql_name *name);

#endif
