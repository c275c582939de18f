/* Stands between a participant's core and its driver, and has a database take part
 * (docs/internals/databases.md). To the core it is a slow disk: it holds back a PREPARED record
 * until the database has prepared, and a COMMITTED or ABORTED one until the database has done that.
 * So votes, locks, doubt and recovery are the core's, as for keys. A pure state machine. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_ADAPTER_H
#define PARTICIPANT_DATABASE_ADAPTER_ADAPTER_H

#include "lib/protocol/activity/activity.h"
#include "lib/protocol/effects.h"
#include "participant/database/adapter/job.h"

struct adapter;

/* What the active cluster file asks of a database. */
struct drain_order {
    bool drained;
    bool moves; /* Its URL is not the one that the connections use. */
};

struct adapter_host {
    void *arg;
    /* A step of the core. */
    void (*step)(void *arg, const struct event *event, struct effects *effects);
    /* Lends the job until done() gives it back, which it does once, in any order. */
    void (*submit)(void *arg, struct job *job);
    struct job *(*done)(void *arg); /* NULL: none is */
    /* It takes too long: it shall come back soon, failed unless it was done anyway. */
    void (*cut)(void *arg, struct job *job);
    /* NULL: the cluster has no such node. */
    const char *(*node_name)(void *arg, node_id node);
    /* For the operator's log; `event` is a constant, "database.what". */
    void (*warn)(void *arg, const char *event, const char *sentence);
    /* Whether a service can be called with this payload. It is used only with SQL_SERVICE. */
    bool (*is_payload)(struct bytes payload);
    /* Returns the core, for participant/core/point.h. */
    struct participant *(*core)(void *arg);
    /* Reports a wait that is not a job. `ahead` is the transaction that has the row, or NULL. The
     * function may be NULL. */
    void (*waits)(const struct txid *txid, enum stage stage, const struct txid *ahead);
    /* Lends the transaction's label, or "". The function may be NULL. */
    const char *(*label)(const struct txid *txid);
    /* These two may be NULL together. After the second, all jobs go to the active file's URL. */
    struct drain_order (*drain)(void *arg);
    void (*move)(void *arg);
};

struct adapter_config {
    uint8_t cluster[SQL_CLUSTER_BYTES];
    node_id self;
    enum sql_dialect dialect;
    hlc_ts floor; /* the durable one */
    uint32_t txid_skew_ms;
    uint32_t connections; /* The number of transactions whose statements can run at a time. */
    bool standby;         /* The cluster file has it as one. */
};

struct adapter *adapter_new(const struct adapter_config *config, const struct adapter_host *host);
/* With the jobs that it has lent: nobody works on them any more. NULL is fine. */
void adapter_free(struct adapter *l);
/* Before the start: each DATABASE and PREPARED record that the log holds. False: damaged. */
bool adapter_restore(struct adapter *l, const struct record *record);
/* After the core's start, whose effects come in. */
void adapter_start(struct adapter *l, uint32_t branch_timeout_ms, uint64_t now_us, uint64_t wall_ms,
                   struct effects *effects);
/* In place of the core's step. Jobs that are done are fetched with EVENT_TICK. */
void adapter_step(struct adapter *l, const struct event *event, struct effects *effects);
/* Offers the database to a standby, from the next EVENT_TICK on. The participant must then stop. */
void adapter_stop(struct adapter *l);
/* After adapter_stop(), returns whether a standby has taken over, or none is going to. */
bool adapter_has_handed_over(const struct adapter *l);
/* Returns whether the database is drained, and nothing of this participant is prepared there. */
bool adapter_is_drained(const struct adapter *l);
/* When it wants EVENT_TICK for itself, in microseconds. */
uint64_t adapter_deadline(const struct adapter *l);
/* The key in the journal of what was prepared at this timestamp: they sort as these do. */
struct proof adapter_journal_key(const struct adapter *l, hlc_ts prepare_ts);
/* Returns the transaction that has this name in the database, or NULL. It is valid in this step. */
const struct txid *adapter_txid_of(struct adapter *l, const struct sql_name *name);
/* Appends lines "name value". */
void adapter_status(const struct adapter *l, struct writer *text);

#endif
