/* One request of the adapter to a database or a service, with its result. A job belongs to one
 * thread at a time: the event loop's, or a worker's. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_JOB_H
#define PARTICIPANT_DATABASE_ADAPTER_JOB_H

#include <assert.h>
#include <bsd/sys/queue.h>

#include "lib/protocol/activity/activity.h"
#include "lib/protocol/ops.h"
#include "lib/protocol/sql/point.h"
#include "lib/protocol/sql/room.h"
#include "lib/wire/sql_id.h"
#include "participant/database/adapter/proof.h"

enum job_kind { JOB_RUN, JOB_LOOKUP, JOB_COMMIT, JOB_ROLLBACK, JOB_SCAN, JOB_SAMPLE };

/* JOB_RUN runs statements, writes the journal, and prepares the transaction. */
struct run_job {
    struct ops ops; /* The statements point into these. */
    struct sql_statement *statement;
    struct sql_id_row *id_row; /* The transaction also writes these rows of the journal. */
    uint32_t statements, id_rows;
    const char *isolation; /* This is sql_text_isolation() of the first statement. */
    bool group;            /* The statements are those of several transactions. */

    uint32_t done;         /* The number of statements that have ended. */
    struct writer results; /* Their rows, or the body of a service's response. */
    uint32_t columns;      /* These three describe the statement that is running. */
    struct writer values, types;
};

/* JOB_LOOKUP asks whether an application has prepared a branch, and whether an id has committed. */
struct lookup_job {
    struct sql_id id;      /* With an empty hash, no id is looked up. */
    uint64_t now_ms;       /* Rows of the id that have expired by this Unix time do not count. */
    struct sql_id_row row; /* The job empties it if the branch has written this row. */
    bool overdue;          /* The job also asks whether the application's prepare is running. */

    bool absent;    /* The job has failed because nothing has that name yet. */
    bool preparing; /* The application's prepare is running. */
    bool id_is_new; /* The query for the branch has already shown that the id is new. */
    struct sql_evidence evidence;
};

/* JOB_COMMIT and JOB_ROLLBACK finish a prepared transaction, or find out how it has ended. */
struct finish_job {
    struct sql_id_row row; /* A commit writes this row, unless it is empty. */
    bool detached;         /* The application has used statements that hand the branch over. */
    bool cleans_up;        /* No transaction waits for this rollback. */
    bool records;          /* The pool has yet to record the branch in the journal. */
    uint64_t recorded;     /* The pool's newest connection when it did so, or 0. */
    /* Unless it is 0, the job needs a connection that was open before this monotonic time (O10). */
    uint64_t opened_before_us;
    enum fate fate;
};

#define JOB_UNLEASED "every connection to the database is newer than the participant's last lease"

/* A commit that the server should have, and whose proof a scan therefore looks for. */
struct witness {
    struct proof proof;
    struct txid txid;
    enum fate fate;              /* A scan sets it. FATE_UNKNOWN means that there is no journal. */
    uint64_t key_ms;             /* The time by which its row sorts in the journal. */
    uint64_t connection;         /* It is 0 if the commit dates from before this start. */
    uint64_t sent, confirmed;    /* These count the confirmations, and so order the commits. */
    struct journal_key survivor; /* The last key up to the proof that the scan has found. */
    enum fate numbered;          /* The fate of the transaction that has the proof's id now. */
    bool is_on_timeline;         /* The id dates from the server's present timeline. */
    bool is_missing;             /* It is inherited, and the last check has not found it (D14). */
    bool is_reported;            /* The warning of a loss includes it. */
    bool is_old_report; /* A peer has reported it when its row was old enough to be deleted. */
};

/* Takes the last key of the journal up to the witness's own, or "" if there is none. */
void witness_found(struct witness *w, const char *key);
/* Takes the result of pg_xact_status() for its id: "" if the server has not reached the id, and
 * NULL if it has forgotten the id. */
void witness_numbered(struct witness *w, bool is_on_timeline, const char *status);

/* One page of the rows of ids, from which a scan deletes those that have expired. */
struct id_page {
    struct journal_key after; /* The scan advances it to the page's last key. */
    char now[17];             /* A row has expired if its name sorts before this. */
    uint32_t limit;           /* With 0, nothing is deleted. */
    uint32_t seen, expired;
};

/* A scan's work on the sessions of another participant of the same database. */
struct session_work {
    node_id node; /* With 0, it does nothing. */
    bool ends;    /* It ends them. Otherwise it looks for one. */
    /* One is connected to the same database, as the same user. With `ends`, one that existed before
     * the scan may be left. */
    bool found;
};

/* The limits that a scan has found. Each is 0 if it is not known, or if there is none. */
struct server_room {
    bool wanted;
    uint32_t slots;                     /* For prepared transactions. */
    struct connection_room connections; /* The adapter sets its `sharers`. */
    uint32_t statements;                /* The pool can run this many at a time. */
};

/* The other participants whose rows of the journal can have the restore mark. */
struct mark_rows {
    uint32_t n;
    node_id node[SQL_STANDBYS_MAX + 1];
};

/* A scan's work on the restore mark in the journal. */
struct mark_work {
    uint64_t known; /* The server has confirmed this mark, or it is 0. */
    struct mark_rows others;
    node_id raised_by;     /* The row of this participant has raised `known`, or it is 0. */
    enum point_step step;  /* It is 0, or one of those from POINT_MARK on. */
    bool overrides;        /* The step may run although the server is behind. */
    uint64_t next;         /* MARK, PASS and RESUME write it. */
    struct sql_name owner; /* INSPECT and RESUME look for `wanted` under this prefix. */
    uint64_t wanted, found;
    uint64_t server_ms; /* POSITION reads this Unix time after the position. */
    bool behind;        /* The server has a lower mark than `known`, so it has not been scanned. */
    struct writer position;             /* For INSPECT, it has the GTIDs of the request instead. */
    char refusal[DETAIL_BYTES_MAX + 1]; /* Why the step cannot succeed on this server, or "". */
};

/* The second column of the only row that a removed participant leaves in the journal. */
#define JOB_RETIRED "removed"
/* One statement deletes at most so many old rows of commits, and a scan has at most so many. */
#define JOB_SWEPT_AT_ONCE 4096u
#define JOB_SWEEPS_MAX    8u

/* A prepared transaction in the server. A name that cannot be Assent's may be empty. */
struct found {
    struct sql_name name;
    bool here; /* It is false if it is known to be in another database of the same server. */
};

/* JOB_SCAN, the recovery scan, lists the prepared transactions. Its other tasks have to see the
 * same server, so they share its connection. Each is skipped if its member is zero. */
struct scan_job {
    struct journal_key prune_before; /* The participant's earlier rows are deleted. */
    struct sql_id_row refuted; /* This row is deleted, because its part has been rolled back. */
    /* The earlier rows of the removed participant in this key are replaced by one with this key. */
    struct journal_key retire_before;
    struct writer due_rows; /* The rows in this array of struct journal_key are deleted. */
    bool keeps_due_rows;    /* Their deletion has failed. */
    struct id_page page;
    struct session_work sessions;
    struct server_room room;
    struct mark_work *mark;
    struct witness *witness;
    uint32_t witnesses;
    uint32_t warm;  /* The pool keeps this many connections open for a takeover. */
    bool light;     /* The database is idle, so it looks at nothing that it is not asked for. */
    bool urgent;    /* Transactions wait for it, so it leaves out what a later scan can do. */
    bool is_listed; /* The driver has listed the prepared transactions together with the marks. */
    bool audits;    /* Its witnesses can confirm the commits of a predecessor. */
    bool abandoned; /* A later scan has replaced it, so its results count for nothing. */

    const char
        *product; /* This constant names the server where one driver has several, or is NULL. */
    const char *traits; /* This constant has further status lines about the server, or is NULL. */
    uint64_t journal_bytes; /* Its size at the last inspection. */
    bool is_costly;  /* Listing has taken a lock, so an idle database is listed less often. */
    uint32_t listed; /* The number of prepared transactions in the server. */
    struct found *found;
    struct writer problems, notices; /* See job_problem() and job_notice(). */
    bool lacks_connections;          /* The server is too small for all its participants. */
    char connection_advice[DETAIL_BYTES_MAX + 1];
    /* Unless it is NULL, this constant says why no commit can end in the server. That is not among
     * the problems, because it affects the owner and its standbys alike. */
    const char *stall;
};

/* One session waits for a lock that another holds, or has requested earlier. */
struct lock_wait {
    uint64_t waiter, holder; /* These are session numbers. The second is 0 if there is none. */
    uint64_t instance;       /* It differs for each wait of the session. */
    bool is_prepared;        /* The holder is a prepared transaction. */
    bool may_be_prepared;    /* It may be a transaction that the holder's session has prepared. */
    bool is_queued;          /* The holder is only ahead in the lock's queue. */
    /* A party has a name if it is one of the participant's running jobs, or a prepared transaction
     * that the server names. */
    struct sql_name waiter_name, holder_name;
    char description[BLOCKER_SESSION_BYTES + 1]; /* It describes the holder, or is empty. */
};

/* The server has the session that a block has reported by this mark or number. */
struct found_session {
    uint64_t session, reported;
};

/* JOB_SAMPLE lists the lock waits in the server, which gives up after this time. */
#define SAMPLE_LIMIT_MS  2000
#define SAMPLE_WAITS_MAX 10000
struct sample_job {
    struct writer sought; /* An array of uint64_t: the reported marks and numbers to look for. */

    struct writer found;    /* An array of struct found_session. */
    bool is_outdated;       /* The server has answered from a cache of unknown age. */
    struct writer waits;    /* An array of struct lock_wait. */
    struct writer prepared; /* An array of struct sql_name, listed before waits that name none. */
    const char *obstacle;   /* Unless it is NULL, this constant says why holders are not known. */
};

/* Whether a prepare call that has failed is worth repeating. */
enum job_retry { JOB_RETRY_NEVER, JOB_RETRY_BRIEFLY, JOB_RETRY_UNTIL_DEADLINE };

/* The HTTP call by which a service carries out a RUN, COMMIT or ROLLBACK. */
struct job_call {
    struct txid txid;
    struct blob *payload;
    struct traceparent parent;
    bool retried; /* This commit or abort has failed before, or dates from before a restart. */
    enum job_retry retry;
    uint64_t retry_after_us; /* The pause that the service has asked for, or 0. */
};

#define JOB_FENCED "the database has been restored to an earlier state: see 'assent status'"

/* Each connection may have kept a statement that is out of date. */
#define JOB_REPEATS_MAX (SQL_CONNECTIONS_MAX + 8)

struct job {
    TAILQ_ENTRY(job) link;
    enum job_kind kind;

    /* These four describe the prepared transaction. The job's result may update the last two. */
    struct sql_name name; /* A scan has the prefix of this participant's names and keys instead. */
    bool branch;          /* An application has prepared it. */
    bool prepared;        /* After a RUN or LOOKUP, it is or may be, whatever the status. */
    struct proof proof;

    union { /* Use job_run() and its siblings. */
        struct run_job run;
        struct lookup_job lookup;
        struct finish_job finish;
        struct scan_job scan;
        struct sample_job sample;
    } as;
    struct job_call call;

    /* The pool and the server's driver set these. */
    uint64_t connection; /* The pool numbers its connections from 1. */
    bool journaled;      /* The journal can be used. */
    bool answered;       /* The server has sent all its answers for this job. */
    bool unsettled;      /* The job ends only after the driver's settle(). */
    bool replicated;  /* The synchronous replicas have what the job reports, or there are none. */
    bool again;       /* The job has left nothing behind, and goes back into the queue. */
    uint32_t repeats; /* How often a driver has asked for that. */

    assent_status status; /* These three describe the first failure. */
    struct abort_cause cause;
    char detail[DETAIL_BYTES_MAX + 1];
};

static inline bool job_finishes(const struct job *job)
{
    return job->kind == JOB_COMMIT || job->kind == JOB_ROLLBACK;
}

/* These return the members of one kind, and stop the process if the job is of another. They
 * evaluate their argument twice. */
#define job_run(job)    (assert((job)->kind == JOB_RUN), &(job)->as.run)
#define job_lookup(job) (assert((job)->kind == JOB_LOOKUP), &(job)->as.lookup)
#define job_finish(job) (assert(job_finishes(job)), &(job)->as.finish)
#define job_scan(job)   (assert((job)->kind == JOB_SCAN), &(job)->as.scan)
#define job_sample(job) (assert((job)->kind == JOB_SAMPLE), &(job)->as.sample)

/* Returns whether this is a commit whose branch has yet to be recorded in the journal. */
static inline bool job_records(const struct job *job)
{
    return job->kind == JOB_COMMIT && job->as.finish.records;
}

/* Returns whether the job's result leads to a vote or a confirmation, and may not have reached the
 * server's synchronous replicas (D13). The job may be NULL. */
bool job_awaits_replica(const struct job *job);

struct job *job_new(enum job_kind kind, struct sql_name name);
/* Frees the job and all that it points to. The job may be NULL. */
void job_free(struct job *job);
/* Clears the result of a job that has failed without an effect, so that it can run again. */
void job_rewind(struct job *job);
/* Returns the name that crash points use. For a decision, that is also its SQL keyword. */
const char *job_name(enum job_kind kind);

/* Only the first failure counts. The sentence becomes one line. Returns false. */
__attribute__((format(printf, 3, 4))) bool job_fail(struct job *job, assent_status status,
                                                    const char *format, ...);
/* The same for a statement or branch, counting from 1. Unless that is 0, the message names it. */
__attribute__((format(printf, 4, 5))) bool
job_fail_at(struct job *job, uint32_t op, assent_status status, const char *format, ...);
/* The same with the status, cause and message of another job, which has failed. */
bool job_fail_like(struct job *job, uint32_t op, const struct job *failed);
/* These two fail with the causes ABORT_TOO_SLOW and ABORT_UNCOMBINABLE. */
bool job_too_slow(struct job *job);
bool job_uncombinable(struct job *job, uint32_t op);
/* The same for an error of the server. `in_statement` blames the statement that runs. */
bool job_server_error(struct job *job, assent_status status, const char *state,
                      const char *sentence, bool in_statement);
/* Adds a line to a scan that says what the server lacks, and how to correct that. */
__attribute__((format(printf, 2, 3))) void job_problem(struct job *job, const char *format, ...);
/* The same for a risk that does not keep the participant from working. */
__attribute__((format(printf, 2, 3))) void job_notice(struct job *job, const char *format, ...);

/* These take a statement's columns, its values and its end. If the result is too large, the job
 * fails and they return false. */
bool job_column(struct job *job, const char *name, enum sql_column type);
bool job_value(struct job *job, assent_type type, struct bytes data);
void job_statement_done(struct job *job, uint64_t count);

/* Appends a copy of the witness to a scan, and returns its index. */
uint32_t job_add_witness(struct job *job, const struct witness *w);
void job_found(struct job *job, struct bytes name, bool here);
/* Adds a wait to a sample. `row` has texts that may be empty: the two session numbers, any text
 * that identifies the wait, the name of a prepared holder, the description, and "1" for
 * `is_queued`. A prepared transaction has the number 0. */
#define JOB_WAIT_COLUMNS 6
void job_waits(struct job *job, const char *const row[JOB_WAIT_COLUMNS]);
void job_found_session(struct job *job, uint64_t session, uint64_t reported);

/* Returns the results for the vote of a successful RUN, with the caller's reference. Unless the
 * proof is the journal key of the vote's timestamp, it follows as one more result, with this
 * key. */
#define JOB_PROOF_KEY "id"
struct blob *job_results(const struct job *job, bool restamped);

#endif
