/* One thing that the liaison has a database do, and what came of it. A job belongs to one thread at
 * a time: the loop's, or that of an errand (participant/database/errand.h). */
#ifndef PARTICIPANT_DATABASE_ADAPTER_JOB_H
#define PARTICIPANT_DATABASE_ADAPTER_JOB_H

#include <bsd/sys/queue.h>

#include "lib/protocol/activity/context.h"
#include "lib/protocol/ops.h"
#include "lib/protocol/sql/point.h"
#include "lib/wire/sql_id.h"

enum job_kind {
    JOB_RUN, /* the statements and a row of the journal, prepared under `name` */
    /* Whether a program has prepared `name`, if it is a branch, and whether `id` has committed. */
    JOB_ADOPT,
    JOB_COMMIT,
    JOB_ROLLBACK,
    JOB_SURVEY, /* what is prepared there, and what the server lacks */
};

/* What became of a prepared transaction. Numbers are part of the disk format. */
enum fate { FATE_UNKNOWN = 0, FATE_COMMITTED = 1, FATE_ROLLED_BACK = 2 };

/* By which a server can tell the fate of what is not prepared any more: the key of a row of the
 * journal, or PostgreSQL's own number for it. "": nothing. */
struct proof {
    char text[64];
};

static inline bool proof_is_in_journal(const struct proof *proof)
{
    return proof->text[0] == 'a'; /* Keys of the journal begin with "assent-". */
}

/* A commit that the server has confirmed, and that it must therefore still have. */
struct witness {
    struct proof proof;
    struct txid txid;
    uint64_t key_ms;          /* The time by which its row sorts in the journal. */
    uint64_t connection;      /* It is 0 if the commit dates from before this start. */
    uint64_t sent, confirmed; /* These count the confirmations, and so order the commits. */
    enum fate fate;           /* SURVEY sets it. FATE_UNKNOWN means that there is no journal. */
    struct proof survivor;    /* SURVEY: the last key of the journal up to `proof`, or "". */
};

/* Takes the last key of the journal up to the witness's own, or "" if there is none. */
void witness_found(struct witness *w, const char *key);

/* One page of the rows of ids, from which a SURVEY deletes those that have expired. */
struct id_page {
    struct proof after; /* The SURVEY advances it to the page's last key. */
    char now[17];       /* A row has expired if its name sorts before this. */
    uint32_t limit;     /* With 0, nothing is deleted. */
    uint32_t seen, expired;
};

/* What a SURVEY does with the sessions of another candidate (fitness.c). */
struct session_work {
    node_id node; /* With 0, it does nothing. */
    bool ends;    /* It ends them. Otherwise it looks for one. */
    bool found;   /* One is connected to the same database, as the same user. */
};

/* The limits that a SURVEY has found. Each is 0 if it is not known, or if there is none. */
struct server_room {
    bool wanted;
    uint32_t slots;                          /* For prepared transactions. */
    uint32_t connections, connections_taken; /* Those of all ordinary users. */
    uint32_t statements;                     /* The pool can run so many at a time. */
};

/* The other participants whose rows of the journal can have the mark. */
struct mark_rows {
    uint32_t n;
    node_id node[SQL_STANDBYS_MAX + 1];
};

/* What a SURVEY does with the mark in the journal (fence.c). */
struct mark_work {
    uint64_t known; /* The server has confirmed this mark, or it is 0. */
    struct mark_rows others;
    node_id raised_by;     /* The row of this one has raised `known`, or it is 0. */
    enum point_step step;  /* It is 0, or one of those from POINT_MARK on. */
    bool overrides;        /* The step may run although the server is behind. */
    uint64_t next;         /* MARK, PASS and RESUME write it. */
    struct sql_name owner; /* INSPECT and RESUME look for `wanted` under this prefix. */
    uint64_t wanted, found;
    uint64_t server_ms; /* POSITION reads this Unix time after the position. */
    bool behind;        /* The server has a lower mark than `known`, so it has not been surveyed. */
    struct writer position;             /* For INSPECT, it has the GTIDs of the request instead. */
    char refusal[DETAIL_BYTES_MAX + 1]; /* Why the step cannot succeed on this server, or "". */
};

#define JOB_FENCED "the database has been restored to an earlier state: see 'assent status'"

/* Each connection may have kept a statement that is out of date. */
#define JOB_REPEATS_MAX (SQL_CONNECTIONS_MAX + 8)

/* Whether a prepare call that has failed is worth repeating. */
enum job_retry { JOB_RETRY_NEVER, JOB_RETRY_BRIEFLY, JOB_RETRY_UNTIL_DEADLINE };

struct job {
    TAILQ_ENTRY(job) link;
    enum job_kind kind;
    struct sql_name name; /* SURVEY: how this participant's names, and rows of the journal, begin */
    bool branch;          /* a program has prepared it */
    bool cleans_up;       /* ROLLBACK: no transaction waits for its result. */
    struct proof proof;   /* ADOPT sets it. SURVEY: rows of the journal before it may go */
    struct ops ops;       /* RUN: the statements point into these */
    uint32_t statements;
    struct sql_statement *statement;
    const char *isolation; /* RUN: sql_text_isolation() of the first statement. */
    /* A job for a service has these. Its RUN puts the body of the response into `found`. */
    struct txid txid;
    struct blob *payload;
    struct traceparent parent;
    bool retried; /* This commit or abort has failed before, or dates from before a restart. */
    enum job_retry retry;
    uint64_t retry_after_us; /* The pause that the service has asked for, or 0. */

    struct sql_id id; /* ADOPT looks it up, unless its hash is empty. */
    uint64_t now_ms;  /* ADOPT ignores rows of the id that have expired by this Unix time. */
    bool group;       /* RUN: the statements are those of several transactions. */
    uint32_t id_rows; /* RUN writes these. */
    struct sql_id_row *id_row;
    /* COMMIT writes this row, if any. ADOPT empties it if the branch has it. */
    struct sql_id_row row;
    struct sql_evidence evidence; /* ADOPT */
    bool recalled;       /* ADOPT: the query for the branch has shown that the id is new. */
    bool journaled;      /* The pool sets it. A driver clears it if it cannot use the journal. */
    bool overdue;        /* ADOPT also asks whether the application's prepare is running. */
    bool preparing;      /* ADOPT has seen it running. */
    uint64_t connection; /* The pool numbers its connections from 1. */
    uint64_t recorded;   /* COMMIT: the newest connection when the branch was recorded, or 0. */
    bool detached;      /* COMMIT: the application has used statements that hand the branch over. */
    bool records;       /* COMMIT: the branch has yet to be recorded. */
    uint32_t witnesses; /* SURVEY */
    struct witness *witness;
    struct id_page page;
    struct session_work sessions;
    struct server_room room;
    struct mark_work *mark; /* SURVEY; it is NULL before the first restore point. */
    bool restamped;         /* RUN: its proof no longer follows from the timestamp of its record. */
    bool samples; /* SURVEY: it only lists lock waits, for participant/database/sampler.h. */

    /* These four pass between the pool and a server's driver. */
    bool answered;    /* The server has sent all its answers for this job. */
    bool unsettled;   /* The job ends only after the driver's settle(). */
    bool again;       /* The job has left nothing behind, and goes back into the queue. */
    uint32_t repeats; /* How often a driver has asked for that. */

    assent_status status;
    struct abort_cause cause;
    char detail[DETAIL_BYTES_MAX + 1]; /* of the first failure */
    bool prepared;                     /* RUN, ADOPT: it is, or may be, whatever the status */
    bool absent;                       /* ADOPT has failed because nothing has that name yet. */
    enum fate fate;                    /* COMMIT, ROLLBACK */
    struct writer found;               /* See job_found() and job_statement_done(). */
    uint32_t done;                     /* RUN: statements that have ended */
    uint32_t columns;                  /* of the one that has not */
    struct writer values, types;
    struct writer problems; /* SURVEY: lines */
    struct writer notices;  /* SURVEY: the lines of the last inspection. */
    uint32_t listed;        /* SURVEY: the number of prepared transactions in the server. */
};

struct job *job_new(enum job_kind kind, struct sql_name name);
/* NULL is fine. */
void job_free(struct job *job);
/* A job that has failed, and left nothing, is as it was before. */
void job_rewind(struct job *job);
/* "RUN", ... */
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
/* The same for an error of the server. `in_statement`: in the program's statement that runs. */
bool job_server_error(struct job *job, assent_status status, const char *state,
                      const char *sentence, bool in_statement);
/* Something that the server lacks, with what mends it. */
__attribute__((format(printf, 2, 3))) void job_problem(struct job *job, const char *format, ...);
/* A risk that does not keep the participant from working. */
__attribute__((format(printf, 2, 3))) void job_notice(struct job *job, const char *format, ...);

/* What a statement gives: its columns' names, its values, its end. False: it is too much, the job
 * has failed, and the rest need not be read. */
bool job_column(struct job *job, const char *name, enum sql_column type);
bool job_value(struct job *job, assent_type type, struct bytes data);
void job_statement_done(struct job *job, uint64_t count);

/* SURVEY: notes a prepared transaction. `here` is false if it is known to be in another database of
 * the same server. */
void job_found(struct job *job, struct bytes name, bool here);

/* The results for the vote of a RUN that has not failed; the caller's reference. Unless the proof
 * is the journal key of its timestamp, it follows as one more result, with this key. */
#define JOB_PROOF_KEY "id"
struct blob *job_results(const struct job *job);

#endif
