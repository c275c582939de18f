/* A session with PostgreSQL, through libpq. The files of assent-postgresql share this header:
 *
 *   session.c        errors and blocking queries
 *   setup.c          connecting, and the checks of the server
 *   values.c         parameters, results, and the statements that a session keeps
 *   exchange.c       the pipeline of a decision and a transaction
 *   branch_lookup.c  the message that looks up branches and ids, and records branches
 *   trigger_check.c  what can observe a group
 *   recovery.c       questions about prepared transactions
 *   journal.c        evidence in the journal
 *   point.c          restore points
 *   replica.c        synchronous replicas
 *
 * Names are letters, digits and dashes. They and the journal's name are the only text that is put
 * into a statement. The functions that struct server lists are described there. */
#ifndef PARTICIPANT_DATABASE_POSTGRESQL_SESSION_H
#define PARTICIPANT_DATABASE_POSTGRESQL_SESSION_H

#include <libpq-fe.h>

#include "participant/database/statement_cache.h"

#define QUERY_BYTES 768

/* Transactions' numbers are given again on another timeline: after a restore or a failover. */
#define PG_TIMELINE "left(pg_walfile_name(pg_current_wal_lsn()), 8)"

#define PG_HAS_REPLICA "current_setting('synchronous_standby_names') <> ''"
/* Makes the session wait for the replicas, but keeps a level such as remote_apply. It sets the
 * value in any case, so that a reload of the server's configuration cannot lower it. */
#define PG_BE_SYNCHRONOUS                                                                          \
    "set_config('synchronous_commit', CASE WHEN current_setting('synchronous_commit') IN "         \
    "('off', 'local') THEN 'on' ELSE current_setting('synchronous_commit') END, false)"
#define PG_WAIT_CANCELLED "the server's wait for its synchronous standby was cancelled"

/* The statements for a batch, in the order in which they run. */
enum query { QUERY_BRANCHES, QUERY_PREPARING, QUERY_IDS, QUERY_RECORD, QUERIES };

enum table_check { TABLE_CHECK_FULL, TABLE_CHECK_SHORT, TABLE_CHECKS };

struct postgresql {
    struct connection c;
    PGconn *conn;
    char name[ASSENT_BRANCH_TEXT]; /* of the session */
    bool unreplicated;             /* the wait for a synchronous standby was cancelled */
    uint32_t own_parsed;           /* It has a bit for each of the participant's own statements. */
    bool query_parsed[QUERIES], table_check_parsed[TABLE_CHECKS];
    enum table_check
        table_check[GROUP_TABLES_MAX]; /* The one that each inspected table has passed. */
    struct statement_cache cache;
    bool parsed[STATEMENT_CACHE_ENTRIES];
    bool stale; /* a cached statement would give other columns than it did */

    /* The exchange in progress. */
    struct writer steps; /* One byte for each command. */
    uint32_t sent, received, statements_sent, id_rows_sent, tables_sent, tables_received;
    bool reading; /* The answer to the next command is being read. */
    bool uses_cache;
    bool unrecorded;  /* The branch's rows could not be written, so its commit was skipped. */
    bool other_owner; /* Another role has prepared the transaction that is to be finished. */
    uint64_t rows;    /* The current statement has returned this many. */
};

static inline struct postgresql *pg_of(struct connection *c)
{
    return (struct postgresql *)c;
}

/* session.c */
/* Returns "" if the result is NULL or lacks the field. */
const char *pg_field(const PGresult *result, int code);
bool pg_is_good(const PGresult *result);
/* Fails the job with the error of `result`, which may be NULL. Returns false. */
bool pg_fail(struct postgresql *pg, struct job *job, const PGresult *result, bool in_statement);
/* Takes one parameter, or none if that is NULL. Returns NULL if the job has failed. */
PGresult *pg_query(struct postgresql *pg, struct job *job, const char *text, const char *parameter);
/* Does the same, and returns the number of rows, or -1. */
int pg_rows(struct postgresql *pg, struct job *job, const char *text, const char *parameter);

/* setup.c */
/* Gives a session its settings. $1 is its name. */
extern const char pg_settings[];
struct connection *pg_connect(const struct setup *setup, struct job *job);
void pg_close(struct connection *c);
void pg_identify(struct connection *c, struct job *job, struct identity *out);
void pg_end_sessions(struct connection *c, uint32_t index, bool all, struct job *job);
void pg_visit_sessions(struct connection *c, const struct sql_name *peer, struct job *job);
void pg_begin_session(struct connection *c, uint32_t index, struct job *job);
void pg_inspect(struct connection *c, struct job *job, struct facts *out);
bool pg_mark(struct connection *c, const char *token);

/* values.c */
struct statement_cache pg_statement_cache(void);
/* Returns false if libpq could not queue the statement. */
bool pg_send_statement(struct postgresql *pg, const struct sql_statement *s);
/* Returns false if the rows are too many. */
bool pg_take_rows(struct job *job, const PGresult *result);

/* exchange.c */
bool pg_knows(struct connection *c, const struct job *run);
void pg_learn(struct connection *c, struct job *run);
enum exchange pg_send(struct connection *c);
enum exchange pg_receive(struct connection *c);
void pg_settle(struct connection *c, struct job *job);

/* branch_lookup.c */
enum exchange pg_send_batch(struct connection *c);
enum exchange pg_receive_batch(struct postgresql *pg);

/* trigger_check.c */
bool pg_is_independent(struct connection *c, const struct group_table *table);
/* Queues the query that the table has passed in pg_is_independent(). It returns a row if the table
 * no longer passes. Returns false if libpq could not queue it. */
bool pg_send_trigger_check(struct postgresql *pg, const struct group_table *table);

/* recovery.c */
/* Finishes a branch that its application has prepared after SET ROLE. */
void pg_finish_as_owner(struct connection *c, struct job *job);
/* Finds out what became of a transaction that is no longer prepared. */
enum fate pg_find_fate(struct postgresql *pg, struct job *job);
#define PG_LIST_QUERY "SELECT gid, database = current_database() FROM pg_prepared_xacts"
/* Gives the scan the rows of PG_LIST_QUERY, which begin at this column. `rows` may be NULL. */
void pg_take_list(struct job *scan, const PGresult *rows, int column);
void pg_count_room(struct connection *c, struct job *job);
void pg_scan(struct connection *c, struct job *job);

/* point.c */
void pg_read_marks(struct connection *c, const struct sql_name *owners, uint32_t n, uint64_t *marks,
                   struct job *job, struct job *scan);
void pg_write_mark(struct connection *c, uint64_t mark, struct job *job);
uint64_t pg_position(struct connection *c, struct writer *out, struct job *job);

/* replica.c */
const char *pg_find_stall(struct connection *c);
void pg_await_replica(struct connection *c, struct job *job);

/* lock_waits.c */
void pg_lock_waits(struct connection *c, struct job *job);

/* journal.c */
/* Appends the command that defines the statement "record", which takes an array of rows. */
void pg_define_record(const struct postgresql *pg, struct writer *out);
/* Appends the elements of that array for one branch. */
void pg_append_rows(const struct job *commit, struct writer *out);
/* Returns the whole array for one branch, in the memory of an empty writer. */
const char *pg_rows_of(const struct job *commit, struct writer *out);
/* Records a branch that has turned out to be committed. */
void pg_record_late(struct postgresql *pg, struct job *commit);
/* Makes the branch's row the job's proof, if that was written. */
void pg_recorded(struct job *commit);
/* Like pg_query(). If the journal cannot be used, it clears job->journaled instead of failing. */
PGresult *pg_query_journal(struct postgresql *pg, struct job *job, const char *text,
                           const char *parameter);
/* Deletes the row of an id, unless it is empty. It may have preceded a commit that has failed. */
void pg_refute(struct postgresql *pg, struct job *job, const struct sql_id_row *row);
void pg_check_witnesses(struct postgresql *pg, struct job *job);
void pg_sweep(struct postgresql *pg, struct job *job);

#endif
