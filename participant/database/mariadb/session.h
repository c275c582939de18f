/* A session with MariaDB or MySQL, through MariaDB Connector/C. The files of assent-mariadb share
 * this header:
 *
 *   session.c        errors and blocking queries
 *   setup.c          connecting, and the checks of the server
 *   values.c         statements with their parameters, and the types of results
 *   exchange.c       the message with a decision and a transaction, and its answers
 *   branch_lookup.c  the message that looks up branches and ids
 *   trigger_check.c  what can observe a group
 *   recovery.c       questions about prepared transactions
 *   journal.c        evidence in the journal
 *   lock_waits.c     samples of the lock waits
 *   metadata_locks.c the holders of metadata locks
 *   point.c          restore points
 *   semisync.c       semi-synchronous replicas
 *
 * XA PREPARE has to hand the transaction over to the server before it answers. Otherwise that
 * happens while the session ends, and an XA COMMIT of another one in that moment succeeds, commits
 * nothing, and leaves the locks until the server restarts. Sessions therefore run in MariaDB's
 * pseudo_slave_mode, or with MySQL's xa_detach_on_prepare.
 *
 * The functions that struct server lists are described there. */
#ifndef PARTICIPANT_DATABASE_MARIADB_SESSION_H
#define PARTICIPANT_DATABASE_MARIADB_SESSION_H

#include <mysql.h>

#include "participant/database/statement_cache.h"

#define QUERY_BYTES    1024
#define AMBIGUOUS_TIME "assent: ambiguous time"
/* This overrides the server's sql_select_limit. */
#define ALL_ROWS " LIMIT 1000000"

enum { XA_FORMAT, XA_GTRID_LENGTH, XA_BQUAL_LENGTH, XA_DATA }; /* The columns of XA RECOVER. */

/* The library call that an exchange makes next, or is waiting in. */
enum maria_call { CALL_NONE, CALL_QUERY, CALL_NEXT_RESULT, CALL_FETCH_ROW, CALL_STORE_ROWS };

struct mariadb {
    struct connection c;
    MYSQL *conn;
    bool is_mysql, has_tls;
    bool plain_backslashes; /* In this sql_mode, some backslashes in quotes are no escapes. */
    bool expects_tls;       /* The options name a certificate authority. */
    bool sees_triggers;     /* The session has been able to, ever since it began. */
    uint32_t index;         /* Its place in the pool. */
    /* One more than the server's count of waits for a replica that may have been cut short, as the
     * session has last read it, or 0. */
    unsigned long long cut_waits;
    struct statement_cache cache;
    unsigned long long message_max; /* bytes */
    bool altered;                   /* a program has changed a setting of the session */

    /* The exchange in progress. */
    bool is_exchanging;
    struct writer message;
    struct writer steps; /* One byte for each statement of the message. */
    uint32_t answered;
    bool has_waited;    /* Its own statements have written all that its jobs report. */
    bool table_changed; /* A probe has failed. */
    enum maria_call call;
    int waits_for; /* These are the library's MYSQL_WAIT_ flags; 0 if the call has not begun. */
    MYSQL_RES *rows;
    uint64_t row_count;
};

static inline struct mariadb *maria_of(struct connection *c)
{
    return (struct mariadb *)c;
}

/* session.c */
/* Fails the job with the last error. Returns false. */
bool maria_fail(struct mariadb *m, struct job *job, bool in_statement);
/* Runs one statement, and drops its rows. After false, mysql_errno() has the error. */
__attribute__((format(printf, 2, 3))) bool maria_command(struct mariadb *m, const char *format,
                                                         ...);
/* Returns NULL if the job has failed. */
__attribute__((format(printf, 3, 4))) MYSQL_RES *maria_query(struct mariadb *m, struct job *job,
                                                             const char *format, ...);
/* Returns the rows of the message's next statement, or NULL if the job has failed, also earlier. */
MYSQL_RES *maria_next_rows(struct mariadb *m, struct job *job);
/* Frees the rows, and returns their first value as a number. Returns 0 if there is none. */
unsigned long long maria_number(MYSQL_RES *rows);
/* Returns whether the server has this global variable, with any value but `usual`. */
bool maria_differs(struct mariadb *m, struct job *job, const char *variable, const char *usual);

/* setup.c */
/* An Aurora reader has only the second setting. */
#define ROLE_QUERY                                                                                 \
    "SELECT CASE WHEN CONCAT(@@read_only) NOT IN ('0', 'OFF') THEN 1 "                             \
    "WHEN CONCAT(@@innodb_read_only) NOT IN ('0', 'OFF') THEN 2 END"
/* Reads the rows of ROLE_QUERY, which may be NULL. Fails the job if the server is read-only. */
bool maria_take_role(struct mariadb *m, struct job *job, MYSQL_RES *rows);
static inline bool maria_is_primary(struct mariadb *m, struct job *job)
{
    MYSQL_RES *rows = maria_query(m, job, ROLE_QUERY);
    const bool is_primary = maria_take_role(m, job, rows);
    mysql_free_result(rows);
    return is_primary;
}
struct connection *maria_connect(const struct setup *setup, struct job *job);
void maria_close(struct connection *c);
void maria_identify(struct connection *c, struct job *job, struct identity *out);
void maria_end_sessions(struct connection *c, uint32_t index, bool all, struct job *job);
void maria_visit_sessions(struct connection *c, const struct sql_name *peer, struct job *job);
void maria_begin_session(struct connection *c, uint32_t index, struct job *job);
void maria_inspect(struct connection *c, struct job *job, struct facts *out);
/* Returns the status lines about the server from the last inspection, or NULL. */
const char *maria_traits(void);
bool maria_mark(struct connection *c, const char *token);

/* values.c */
struct statement_cache maria_statement_cache(void);
/* Appends one of the job's statements to m->message, or fails the job. */
void maria_append_statement(struct mariadb *m, struct job *job, uint32_t index);
/* Appends a literal. sql_text_refusal() must have checked a number, a boolean or a timestamp. */
void maria_append_value(struct writer *w, assent_type type, struct bytes value);
assent_type maria_type_of(const MYSQL_FIELD *column);
enum sql_column maria_column_of(const MYSQL_FIELD *column);

/* exchange.c */
bool maria_knows(struct connection *c, const struct job *run);
void maria_learn(struct connection *c, struct job *run);
enum exchange maria_send(struct connection *c);
enum exchange maria_receive(struct connection *c);
void maria_settle(struct connection *c, struct job *job);

/* branch_lookup.c */
enum exchange maria_send_batch(struct connection *c);
/* Takes the result of the call that has just ended, and chooses the next call. */
void maria_take_lookup(struct mariadb *m, bool good);

/* trigger_check.c */
/* Returns whether the user is known to see the triggers of all tables that it can write. */
bool maria_sees_triggers(struct mariadb *m, struct job *job);
/* Returns whether a foreign key action could reach a table that can observe a group. */
bool maria_cascades_observe(struct mariadb *m, struct job *job);
/* It also prepares a probe: the statement of this name, with the table's place. The probe fails
 * once the table's definition or triggers have changed. */
#define PROBE_NAME "assent_probe%u"
bool maria_is_independent(struct connection *c, const struct group_table *table);

/* recovery.c */
/* Finds out what became of a transaction that was not found, or confirms the job's fate. */
void maria_find_fate(struct mariadb *m, struct job *job);
/* Returns whether the rows of XA RECOVER have the name, as a whole id of the default format. */
bool maria_is_listed(const struct mariadb *m, MYSQL_RES *rows, const struct sql_name *name);
/* Lists the prepared transactions, which a scan gets, and fails on a replica. `has_own` may be
 * NULL, and tells whether the job's own is among them. Returns the row of ROLE_QUERY with these
 * further columns, of which each begins with a comma. The caller frees it. It is NULL if that query
 * fails. */
MYSQL_RES *maria_list(struct mariadb *m, struct job *job, const char *columns, bool *has_own);
void maria_count_room(struct connection *c, struct job *job);
void maria_scan(struct connection *c, struct job *job);

/* point.c */
void maria_read_marks(struct connection *c, const struct sql_name *owners, uint32_t n,
                      uint64_t *marks, struct job *job, struct job *scan);
void maria_write_mark(struct connection *c, uint64_t mark, struct job *job);
uint64_t maria_position(struct connection *c, struct writer *out, struct job *job);
void maria_check_gtids(struct connection *c, struct bytes gtids, struct job *job);
void maria_discard(struct connection *c, struct job *job);

/* lock_waits.c */
/* Returns the beginning of a query that the server ends after SAMPLE_LIMIT_MS. */
static inline const char *maria_sample_select(const struct mariadb *m)
{
    _Static_assert(SAMPLE_LIMIT_MS == 2000, "as in these texts");
    return m->is_mysql ? "SELECT /*+ MAX_EXECUTION_TIME(2000) */"
                       : "SET STATEMENT max_statement_time = 2 FOR SELECT";
}
void maria_lock_waits(struct connection *c, struct job *job);

/* metadata_locks.c */
/* Gives the sample's last `n` waits their holders, as far as the server and the user's privileges
 * reveal them. */
void maria_name_metadata_holders(struct mariadb *m, struct sample_job *sample, size_t n);

/* journal.c */
/* Deletes the row of an id, unless it is empty. It may have preceded a commit that has failed. */
void maria_refute(struct mariadb *m, struct job *job, const struct sql_id_row *row);
void maria_check_witnesses(struct mariadb *m, struct job *job);
void maria_sweep(struct mariadb *m, struct job *job);

/* semisync.c */
/* Returns false if the last scan or inspection has found semi-synchronous replication disabled. */
bool maria_has_replica(void);
/* Takes note that a scan has not looked, so that the next wait for a replica has to. */
void maria_forget_replica(void);
const char *maria_find_stall(struct connection *c);
/* Calls job_notice() if the server commits without its replica, or would soon begin to. */
void maria_inspect_semisync(struct mariadb *m, struct job *job);
void maria_await_replica(struct connection *c, struct job *job);

/* replay.c */
/* Calls job_notice() for the tables at which a replica can stop. */
void maria_inspect_replay(struct mariadb *m, struct job *job);

#endif
