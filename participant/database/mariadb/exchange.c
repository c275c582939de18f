/* One message has a decision and then a transaction, from XA START to XA PREPARE. The server
 * answers each statement when it has run, and leaves the message at the first error. */
#include <mysqld_error.h>
#include <sys/ioctl.h>

#include "lib/protocol/sql/sql_text.h"
#include "participant/database/mariadb/session.h"

enum step {
    STEP_ID_ROW,
    STEP_FINISH,
    STEP_PROOF,
    STEP_ISOLATION,
    STEP_OWN,
    STEP_STATEMENT,
    STEP_PROBE, /* It precedes the prepare, which releases the locks on the tables' definitions. */
    STEP_PREPARE
};

bool maria_knows(struct connection *c, const struct job *run)
{
    return maria_of(c)->is_mysql || statement_cache_knows(&maria_of(c)->cache, run);
}

void maria_learn(struct connection *c, struct job *run)
{
    if (!maria_of(c)->is_mysql)
        statement_cache_learn(&maria_of(c)->cache, c, run);
}

/* ---- the message ---- */

static struct writer *begin_step(struct mariadb *m, enum step step)
{
    if (m->steps.len > 0)
        writer_u8(&m->message, ';');
    writer_u8(&m->steps, (uint8_t)step);
    return &m->message;
}

/* A successor takes this row for proof, so a branch that was rolled back must not get it. */
static void append_id_row(struct mariadb *m, const struct job *job)
{
    const char *journal = m->c.setup->journal.text;
    const bool has_proof = job->proof.kind == PROOF_JOURNAL_ROW;
    if (has_proof) {
        writer_format(begin_step(m, STEP_ID_ROW),
                      "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED");
        writer_format(begin_step(m, STEP_ID_ROW),
                      "SELECT count(*) INTO @assent FROM %s WHERE entry = '%s'", journal,
                      job->proof.text);
    }
    writer_format(begin_step(m, STEP_ID_ROW), "INSERT IGNORE INTO %s SELECT '%s','%s'%s", journal,
                  job_finish(job)->row.entry, job_finish(job)->row.name,
                  has_proof ? " FROM DUAL WHERE @assent" : "");
}

/* The commit of a branch is checked against the journal, because its application may have handed it
 * over by disconnecting. */
static void append_finish(struct mariadb *m, const struct job *job)
{
    if (*job_finish(job)->row.entry != '\0') /* The application has not written it. */
        append_id_row(m, job);
    writer_format(begin_step(m, STEP_FINISH), "XA %s '%s'", job_name(job->kind), job->name.text);
    if (job->kind == JOB_COMMIT && job->branch && !job_finish(job)->detached &&
        job->proof.kind == PROOF_JOURNAL_ROW)
        writer_format(begin_step(m, STEP_PROOF),
                      "SELECT 1 INTO @assent FROM %s WHERE entry = '%s' LOCK IN SHARE MODE",
                      m->c.setup->journal.text, job->proof.text);
}

/* The session still has the id that another transaction has inserted. */
static bool may_read_insert_id(const struct job *run)
{
    const struct run_job *sql = job_run(run);
    for (const struct sql_statement *s = sql->statement; s < sql->statement + sql->statements; s++)
        if (sql_text_begins(SQL_MARIADB, s->text, "call") ||
            sql_text_names(SQL_MARIADB, s->text, bytes_of_text("last_insert_id")))
            return true;
    return false;
}

/* If the job fails here, the message stays as it was. */
static void append_run(struct mariadb *m, struct job *run)
{
    struct run_job *sql = job_run(run);
    const size_t len = m->message.len, steps = m->steps.len;
    const char *name = run->name.text;
    if (sql->isolation != NULL) /* These servers take it only before the transaction begins. */
        writer_format(begin_step(m, STEP_ISOLATION), "%s", sql->isolation);
    writer_format(begin_step(m, STEP_OWN), "XA START '%s'", name);
    if (may_read_insert_id(run))
        writer_format(begin_step(m, STEP_OWN), "DO LAST_INSERT_ID(0)");
    for (uint32_t i = sql->isolation != NULL; i < sql->statements; i++) {
        m->altered |= sql_text_has_variable(sql->statement[i].text);
        begin_step(m, STEP_STATEMENT);
        maria_append_statement(m, run, i);
    }
    for (uint32_t i = 0; i < m->c.tables.n; i++)
        writer_format(begin_step(m, STEP_PROBE), "EXECUTE " PROBE_NAME, m->c.tables.table[i].place);
    writer_format(begin_step(m, STEP_OWN), "INSERT INTO %s VALUES ('%s','%s')",
                  m->c.setup->journal.text, run->proof.text, name);
    for (uint32_t i = 0; i < sql->id_rows; i++)
        writer_format(&m->message, ",('%s','%s')", sql->id_row[i].entry, sql->id_row[i].name);
    writer_format(begin_step(m, STEP_OWN), "XA END '%s'", name);
    writer_format(begin_step(m, STEP_PREPARE), "XA PREPARE '%s'", name);
    if (m->message.len + 1 >= m->message_max) /* The server would hang up. */
        job_fail(run, ASSENT_TOO_LARGE,
                 "the statements need %zu bytes, but the server's max_allowed_packet is %llu",
                 m->message.len, m->message_max);
    if (run->status != ASSENT_OK) {
        m->message.len = len;
        m->steps.len = steps;
    }
}

/* ---- answers ---- */

/* It matters more than whatever else went wrong, and trying again would write it again. */
static void fail_for_good(struct job *run)
{
    run->status = ASSENT_OK;
    job_fail(run, ASSENT_SQL_FAILED,
             "a non-transactional table was written, and that write stays: make it InnoDB");
}

/* The last answer lists names and values of the settings that have changed since the one before.
 * MariaDB itself changes last_gtid if it has a binary log, and MySQL changes statement_id. */
static void note_settings(struct mariadb *m)
{
    const enum enum_session_state_type type = SESSION_TRACK_SYSTEM_VARIABLES;
    const char *text;
    size_t len;
    int rc = mysql_session_track_get_first(m->conn, type, &text, &len);
    for (bool is_name = true; rc == 0; is_name = !is_name) {
        m->altered |= is_name && !bytes_equal(bytes_of(text, len), bytes_of_text("last_gtid")) &&
                      !bytes_equal(bytes_of(text, len), bytes_of_text("statement_id"));
        rc = mysql_session_track_get_next(m->conn, type, &text, &len);
    }
}

/* What a trigger, a procedure or a view writes is known only afterwards: the server's account of
 * the transaction then has a 'w'. Rows come without it, so the journal is written last. */
static void note_session(struct mariadb *m, struct job *run)
{
    const char *state;
    size_t len;
    note_settings(m);
    if (mysql_session_track_get_first(m->conn, SESSION_TRACK_TRANSACTION_STATE, &state, &len) ==
            0 &&
        memchr(state, 'w', len) != NULL)
        fail_for_good(run);
}

/* The last answer says whether the session has got a temporary table or a variable. A procedure, a
 * function or a trigger can create those without a trace in the statement's text. */
static void note_state(struct mariadb *m)
{
    const char *text;
    size_t len;
    m->altered |=
        mysql_session_track_get_first(m->conn, SESSION_TRACK_STATE_CHANGE, &text, &len) == 0;
}

static void step_ends(struct mariadb *m)
{
    m->row_count = 0;
    m->call = ++m->answered < m->steps.len ? CALL_NEXT_RESULT : CALL_NONE;
    if ((mysql_more_results(m->conn) != 0) == (m->call != CALL_NONE))
        return;
    if (m->c.job != NULL)
        job_fail(m->c.job, ASSENT_SQL_FAILED,
                 "the server's results do not match the statements that were sent");
    m->c.broken = true;
    m->call = CALL_NONE;
}

static void run_fails(struct mariadb *m, struct job *run, enum step step)
{
    m->table_changed = step == STEP_PROBE && run->status == ASSENT_OK;
    if (step == STEP_PROBE)
        m->c.tables.passed = 0;
    maria_fail(m, run, step == STEP_STATEMENT);
    run->unsettled = !m->c.broken;
    m->call = CALL_NONE;
}

/* MariaDB reports success even if KILL has ended its wait for a replica. */
static bool is_replicated(const struct mariadb *m, bool has_waited)
{
    return !maria_has_replica() || (has_waited && m->is_mysql);
}

/* A prepared transaction that has changed nothing answers that it was rolled back. */
static void take_finish(struct mariadb *m, struct job *job, bool good)
{
    const unsigned error = mysql_errno(m->conn);
    job->answered = true;
    job->replicated = is_replicated(m, good);
    m->has_waited &= good;
    if (good || error == ER_XA_RBROLLBACK) {
        job_finish(job)->fate = job->kind == JOB_COMMIT ? FATE_COMMITTED : FATE_ROLLED_BACK;
        job->unsettled = job->kind == JOB_COMMIT &&
                         ((job->branch && !job_finish(job)->detached) || !good) &&
                         job->proof.kind == PROOF_JOURNAL_ROW;
    } else if (error == ER_XAER_NOTA) {
        job->unsettled = true;
    } else {
        maria_fail(m, job, false);
    }
    if (good) {
        step_ends(m);
        return;
    }
    m->call = CALL_NONE;
    if (m->c.job != NULL && m->c.job->status == ASSENT_OK) {
        job_fail(m->c.job, ASSENT_UNREACHABLE, "the connection to the database is lost");
        m->c.job->again = !m->c.broken; /* The server has skipped it. */
    }
}

/* Unless the row is there, maria_settle() finds out what has happened. No RUN follows this step. */
static void take_proof(struct mariadb *m, struct job *job, bool good)
{
    job->unsettled = !good || mysql_affected_rows(m->conn) != 1;
    if (good)
        step_ends(m);
    else
        m->call = CALL_NONE;
}

/* Rows are read one by one, so that too many of them do not fill the memory. */
static void drop_rows(struct mariadb *m, bool unread)
{
    if (unread) { /* Otherwise the library would read all the rest. */
        mariadb_cancel(m->conn);
        m->c.broken = true;
        m->call = CALL_NONE;
    }
    mysql_free_result(m->rows);
    m->rows = NULL;
}

static void begin_rows(struct mariadb *m, struct job *run)
{
    m->rows = mysql_use_result(m->conn);
    bool fits = m->rows != NULL;
    if (!fits)
        maria_fail(m, run, true);
    else if (job_run(run)->columns > 0)
        fits = job_fail_at(run, job_run(run)->done + 1, ASSENT_SQL_FAILED,
                           "it returns several result sets, but only one is supported");
    for (unsigned i = 0; fits && i < mysql_num_fields(m->rows); i++) {
        const MYSQL_FIELD *column = mysql_fetch_field_direct(m->rows, i);
        fits = job_column(run, column->name, maria_column_of(column));
    }
    m->call = CALL_FETCH_ROW;
    if (!fits)
        drop_rows(m, true);
}

static void take_row(struct mariadb *m, struct job *run, MYSQL_ROW row)
{
    const unsigned long *len = mysql_fetch_lengths(m->rows);
    const MYSQL_FIELD *column = mysql_fetch_fields(m->rows);
    bool fits = true;
    m->row_count++;
    for (unsigned i = 0; i < mysql_num_fields(m->rows) && fits; i++)
        fits = job_value(run, row[i] == NULL ? ASSENT_NULL : maria_type_of(&column[i]),
                         bytes_of(row[i], len[i]));
    if (!fits)
        drop_rows(m, true);
}

static void rows_end(struct mariadb *m, struct job *run)
{
    if (mysql_errno(m->conn) != 0) {
        run_fails(m, run, STEP_STATEMENT);
    } else if (sql_text_begins(SQL_MARIADB, job_run(run)->statement[job_run(run)->done].text,
                               "call")) {
        m->call = CALL_NEXT_RESULT; /* A procedure's rows are followed by an answer of its own. */
    } else {
        job_statement_done(run, m->row_count);
        step_ends(m);
    }
    drop_rows(m, false);
}

static void take_answer(struct mariadb *m, bool good)
{
    const enum step step = m->steps.data[m->answered];
    struct job *run = m->c.job;
    if (step == STEP_ID_ROW && good) {
        step_ends(m);
        return;
    }
    if (step == STEP_FINISH || step == STEP_ID_ROW) {
        take_finish(m, m->c.finish, good);
        m->c.broken |= step == STEP_ID_ROW; /* The isolation level may still be pending. */
        return;
    }
    if (step == STEP_PROOF) {
        take_proof(m, m->c.finish, good);
        return;
    }
    if (!good) {
        run_fails(m, run, step);
        return;
    }
    if (step != STEP_ISOLATION)
        note_session(m, run);
    if (step == STEP_STATEMENT ||
        (step == STEP_OWN && job_run(run)->done == job_run(run)->statements))
        note_state(m);
    if (step == STEP_STATEMENT && mysql_field_count(m->conn) > 0) {
        begin_rows(m, run);
        return;
    }
    if (step == STEP_STATEMENT || step == STEP_ISOLATION)
        job_statement_done(run,
                           job_run(run)->columns > 0 ? m->row_count : mysql_affected_rows(m->conn));
    /* What a lost session may have prepared is left to the scans: it may be handing it over. */
    run->prepared = step == STEP_PREPARE;
    run->replicated = is_replicated(m, run->prepared);
    if (run->prepared && m->is_mysql) /* MariaDB's probe can miss a trigger; see trigger_check.c. */
        group_tables_confirm(&m->c.tables);
    step_ends(m);
}

/* The library's non-blocking calls leave OpenSSL's errors in the thread's queue. After one lost
 * connection, they would take every wait for an error. The library may also use another TLS. */
extern void ERR_clear_error(void) __attribute__((weak));

/* Begins or continues the current call. Returns false if it has to wait. */
static bool advance(struct mariadb *m)
{
    const int ready = m->waits_for & (MYSQL_WAIT_READ | MYSQL_WAIT_WRITE);
    const enum maria_call call = m->call;
    MYSQL_ROW row = NULL;
    int rc = 0;
    if (m->has_tls && ERR_clear_error != NULL)
        ERR_clear_error();
    if (call == CALL_QUERY)
        m->waits_for = m->waits_for == 0
                           ? mysql_real_query_start(&rc, m->conn, (const char *)m->message.data,
                                                    m->message.len)
                           : mysql_real_query_cont(&rc, m->conn, ready);
    else if (call == CALL_NEXT_RESULT)
        m->waits_for = m->waits_for == 0 ? mysql_next_result_start(&rc, m->conn)
                                         : mysql_next_result_cont(&rc, m->conn, ready);
    else if (call == CALL_STORE_ROWS)
        m->waits_for = m->waits_for == 0 ? mysql_store_result_start(&m->rows, m->conn)
                                         : mysql_store_result_cont(&m->rows, m->conn, ready);
    else
        m->waits_for = m->waits_for == 0 ? mysql_fetch_row_start(&row, m->rows)
                                         : mysql_fetch_row_cont(&row, m->rows, ready);
    if (m->waits_for != 0)
        return false;
    if (m->c.batch.n > 0)
        maria_take_lookup(m, call == CALL_STORE_ROWS ? m->rows != NULL : rc == 0);
    else if (call != CALL_FETCH_ROW)
        take_answer(m, rc == 0);
    else if (row != NULL)
        take_row(m, m->c.job, row);
    else
        rows_end(m, m->c.job);
    return true;
}

/* With TLS, the library's non-blocking calls rely on the mode of the socket, which its blocking
 * calls have left blocking. One wait for a lock would then stop the whole participant. */
static void set_exchanging(struct mariadb *m, bool is_exchanging)
{
    int is_nonblocking = is_exchanging;
    if (m->has_tls && m->is_exchanging != is_exchanging)
        m->c.broken |= ioctl(m->c.socket, FIONBIO, &is_nonblocking) != 0;
    m->is_exchanging = is_exchanging;
}

enum exchange maria_receive(struct connection *c)
{
    enum { MESSAGE_BYTES_KEPT = 65536 };
    struct mariadb *m = maria_of(c);
    set_exchanging(m, true);
    while (m->call != CALL_NONE)
        if (!advance(m))
            return (m->waits_for & MYSQL_WAIT_WRITE) != 0 ? EXCHANGE_WRITES : EXCHANGE_READS;
    set_exchanging(m, false);
    if (m->message.cap > MESSAGE_BYTES_KEPT)
        writer_free(&m->message);
    c->broken |= m->altered && (c->job == NULL || !c->job->unsettled);
    return EXCHANGE_OVER;
}

enum exchange maria_send(struct connection *c)
{
    struct mariadb *m = maria_of(c);
    m->message.len = m->steps.len = m->answered = 0;
    m->table_changed = false;
    m->has_waited = true;
    m->row_count = 0;
    if (c->finish != NULL)
        append_finish(m, c->finish);
    if (c->job != NULL)
        append_run(m, c->job);
    m->call = m->steps.len > 0 ? CALL_QUERY : CALL_NONE;
    return maria_receive(c);
}

/* Most errors roll back one statement only. A group whose table has changed is tried again, which
 * begins with a new inspection. */
void maria_settle(struct connection *c, struct job *job)
{
    struct mariadb *m = maria_of(c);
    if (job->kind != JOB_RUN) {
        maria_find_fate(m, job);
        return;
    }
    if (maria_command(m, "XA END '%s'", job->name.text)) {
        note_settings(m);
        note_state(m);
    }
    if (!maria_command(m, "XA ROLLBACK '%s'", job->name.text))
        c->broken = true;
    else if (mysql_warning_count(m->conn) > 0) /* "some tables could not be rolled back" */
        fail_for_good(job);
    else
        job->again = m->table_changed && ++job->repeats <= JOB_REPEATS_MAX;
    note_settings(m);
    c->broken |= m->altered;
}
