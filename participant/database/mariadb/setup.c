#include <mysqld_error.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/daemon/database_password.h"
#include "lib/system/file.h"
#include "participant/database/mariadb/session.h"
#include "participant/database/option_file.h"

#define MARIADB_VERSION_MIN 100502 /* What is prepared outlives its connection. */
#define MYSQL_VERSION_MIN   80029  /* It has xa_detach_on_prepare. */
#define LIBRARY_IGNORING_CA 30400  /* From this version on, ssl-ca alone verifies nothing. */
#define CALL_STACK_BYTES    (256 * 1024)

#define JOURNAL_COLUMNS                                                                            \
    "(entry varbinary(64) PRIMARY KEY, name varbinary(64) NOT NULL) ENGINE=InnoDB"

/* ---- connections ---- */

void maria_close(struct connection *c)
{
    struct mariadb *m = maria_of(c);
    mysql_close(m->conn);
    statement_cache_forget(&m->cache);
    writer_free(&m->message);
    writer_free(&m->steps);
    free(m);
}

/* The library reads options only from a file, so it gets one that exists only in memory. */
static void log_in(struct mariadb *m, const struct mariadb_url *url, const char *password,
                   struct bytes options, struct job *job)
{
    const unsigned seconds = SERVER_CONNECT_S;
    const size_t stack_bytes = CALL_STACK_BYTES;
    const char *host = url->host == NULL && url->socket != NULL ? "localhost" : url->host;
    const int file = memfd_create("options", MFD_CLOEXEC);
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    mysql_options(m->conn, MYSQL_OPT_CONNECT_TIMEOUT, &seconds);
    mysql_options(m->conn, MYSQL_READ_DEFAULT_FILE, path);
    if (file < 0 || !file_write_all(file, options) || access(path, R_OK) != 0 ||
        mysql_options(m->conn, MYSQL_OPT_NONBLOCK, &stack_bytes) != 0)
        job_fail(job, ASSENT_OVERLOADED,
                 "the participant has no memory or open files left, or /proc is not mounted");
    else if (mysql_real_connect(m->conn, host, url->user, password, url->database, url->port,
                                url->socket, CLIENT_FOUND_ROWS | CLIENT_MULTI_STATEMENTS) == NULL)
        job_fail(job, ASSENT_UNREACHABLE, "no connection to the database: %s%s",
                 mysql_error(m->conn),
                 mysql_errno(m->conn) != ER_ACCESS_DENIED_ERROR ? ""
                 : password != NULL
                     ? " (the password was given in the URL or in " DATABASE_PASSWORD_FILE ")"
                     : " (the password comes from " DATABASE_PASSWORD_FILE " in the participant's "
                       "data directory, ~/.my.cnf, defaults-file or MYSQL_PWD)");
    if (file >= 0)
        close(file);
}

static void log_in_with(struct mariadb *m, const struct mariadb_url *url, const char *password,
                        struct client_options *options, struct job *job)
{
    if (options->names_authority && options->tls < TLS_REQUIRED && url->socket == NULL &&
        mysql_get_client_version() >= LIBRARY_IGNORING_CA)
        writer_format(&options->text, "ssl-verify-server-cert=1\n");
    log_in(m, url, password, writer_view(&options->text), job);
}

static void check_greeting(struct mariadb *m, enum mariadb_tls tls, struct job *job)
{
    m->is_mysql = !mariadb_connection(m->conn);
    m->has_tls = mysql_get_ssl_cipher(m->conn) != NULL;
    if (tls >= TLS_REQUIRED && !m->has_tls)
        job_fail(job, ASSENT_UNREACHABLE,
                 "the URL or the option file requires TLS, but the server does not offer it");
    if (mysql_get_server_version(m->conn) < (m->is_mysql ? MYSQL_VERSION_MIN : MARIADB_VERSION_MIN))
        job_fail(job, ASSENT_SQL_FAILED,
                 "the server is %s: it must be MariaDB 10.5.2 or later, or MySQL 8.0.29 or later",
                 mysql_get_server_info(m->conn));
}

struct connection *maria_connect(const struct setup *setup, struct job *job)
{
    char *password, why[512];
    if (!database_password_read(setup->data_dir, &password, why, sizeof why)) {
        job_fail(job, ASSENT_UNREACHABLE, "%s", why);
        return NULL;
    }
    struct mariadb_url url;
    struct client_options options;
    struct mariadb *m = xcalloc(1, sizeof *m);
    mariadb_url_read(setup->url, &url); /* as the cluster file was read */
    m->c.setup = setup;
    m->cache = maria_statement_cache();
    m->conn = mysql_init(NULL);
    if (m->conn == NULL)
        abort(); /* as xmalloc() */
    if (option_file_read(&url, &options))
        log_in_with(m, &url, password, &options, job);
    else
        job_fail(job, ASSENT_UNREACHABLE, "%s", options.why);
    writer_free(&options.text);
    free(password);
    if (job->status == ASSENT_OK)
        check_greeting(m, options.tls, job);
    if (job->status != ASSENT_OK) {
        maria_close(&m->c);
        return NULL;
    }
    m->expects_tls = options.names_authority && url.socket == NULL;
    m->c.socket = mysql_get_socket(m->conn);
    m->c.session = mysql_thread_id(m->conn);
    return &m->c;
}

/* ---- which server it is ---- */

/* What a replica has not, it may still get; and what is finished there stops its replication. */
bool maria_take_role(struct mariadb *m, struct job *job, MYSQL_RES *rows)
{
    enum { WRITABLE, READ_ONLY, READER }; /* These are the values of ROLE_QUERY. */
    MYSQL_ROW row = rows == NULL ? NULL : mysql_fetch_row(rows);
    const unsigned long role = row == NULL || row[0] == NULL ? 0 : strtoul(row[0], NULL, 10);
    m->c.demoted |= role != WRITABLE;
    if (role == READ_ONLY)
        job_fail(job, ASSENT_UNREACHABLE,
                 "the server is read_only, as a replica is: connect to the primary, or promote "
                 "this server with \"SET GLOBAL read_only = 0\"");
    else if (role == READER)
        job_fail(job, ASSENT_UNREACHABLE,
                 "the server has innodb_read_only, as a reader has: connect to the writer");
    return job->status == ASSENT_OK;
}

/* These servers have no id that their replicas share, so only the token identifies the database. */
void maria_identify(struct connection *c, struct job *job, struct identity *out)
{
    struct mariadb *m = maria_of(c);
    struct job aside = {0};
    if (!maria_is_primary(m, job))
        return;
    MYSQL_RES *rows =
        maria_query(m, &aside, "SELECT name FROM %s WHERE entry = '%s" SERVER_TOKEN_ENTRY "'",
                    c->setup->journal.text, c->setup->participant.text);
    MYSQL_ROW row = rows == NULL ? NULL : mysql_fetch_row(rows);
    if (row != NULL && row[0] != NULL)
        snprintf(out->token, sizeof out->token, "%s", row[0]);
    if (aside.status != ASSENT_OK && aside.status != ASSENT_SQL_FAILED)
        job_fail_like(job, 0, &aside);
    mysql_free_result(rows);
}

bool maria_mark(struct connection *c, const char *token)
{
    return maria_command(maria_of(c), "REPLACE INTO %s VALUES ('%s" SERVER_TOKEN_ENTRY "', '%s')",
                         c->setup->journal.text, c->setup->participant.text, token);
}

/* ---- sessions ---- */

/* A session is marked by a named lock: its number may be another's after the server's restart.
 * Returns a string with an expression and a comma for each connection, which the caller frees. */
static struct writer sessions_of(const struct sql_name *participant, uint32_t first, uint32_t end)
{
    struct writer locks = {0};
    for (uint32_t i = first; i < end; i++)
        writer_format(&locks, "IS_USED_LOCK('%s%u'), ", participant->text, i);
    writer_u8(&locks, 0);
    return locks;
}

/* Sends all statements in one message, because the server may be far away. The server stops at a
 * session that has just ended, and then gets the remaining statements again. */
static void kill_sessions(struct mariadb *m, char *ids, struct job *job)
{
    bool is_denied = false;
    struct writer all = {0};
    for (unsigned long long id; (id = strtoull(ids + (*ids == ','), &ids, 10)) != 0;)
        writer_format(&all, "KILL CONNECTION %llu;", id);
    writer_u8(&all, 0);
    for (const char *rest = (const char *)all.data; *rest != '\0' && !m->c.broken;) {
        bool succeeded = maria_command(m, "%s", rest);
        rest = strchr(rest, ';') + 1;
        for (; succeeded && *rest != '\0'; rest = strchr(rest, ';') + 1)
            succeeded = mysql_next_result(m->conn) == 0;
        is_denied |= mysql_errno(m->conn) == ER_KILL_DENIED_ERROR;
    }
    if (is_denied)
        job_problem(job,
                    SERVER_SESSIONS_STAY ": let all participants of this database use one account, "
                                         "with the same host part, or grant this one %s",
                    m->is_mysql ? "CONNECTION_ADMIN" : "CONNECTION ADMIN");
    writer_free(&all);
}

/* Returns whether none of these sessions has one of the locks any more. */
static bool end_peer(struct mariadb *m, const char *locks, char *ids, struct job *job)
{
    bool gone = strcmp(ids, "0") == 0;
    kill_sessions(m, ids, job);
    for (int i = 0; i < SERVER_END_POLLS && !gone && job->status == ASSENT_OK; i++) {
        usleep(SERVER_END_POLL_US);
        gone = maria_number(maria_query(m, job,
                                        "SELECT CONCAT_WS(',', %s'') NOT RLIKE CONCAT('(^|,)(', "
                                        "REPLACE('%s', ',', '|'), '),')",
                                        locks, ids)) == 1;
    }
    return gone;
}

void maria_visit_sessions(struct connection *c, const struct sql_name *peer, struct job *job)
{
    struct mariadb *m = maria_of(c);
    struct writer locks = sessions_of(peer, 0, SERVER_CONNECTIONS_MAX);
    MYSQL_RES *rows = maria_query(m, job, "SELECT CONCAT_WS(',', %s0)", (const char *)locks.data);
    MYSQL_ROW row = rows == NULL ? NULL : mysql_fetch_row(rows);
    char *ids = row == NULL ? NULL : row[0];
    if (ids != NULL && !job_scan(job)->sessions.ends)
        job_scan(job)->sessions.found =
            maria_number(
                maria_query(m, job,
                            "SELECT count(*) FROM information_schema.PROCESSLIST WHERE ID IN (%s, "
                            "CONNECTION_ID()) "
                            "GROUP BY HEX(USER), HEX(DB) HAVING SUM(ID = CONNECTION_ID()) = 1",
                            ids)) > 1;
    else if (job_scan(job)->sessions.ends)
        job_scan(job)->sessions.found =
            ids == NULL || !end_peer(m, (const char *)locks.data, ids, job);
    mysql_free_result(rows);
    writer_free(&locks);
}

void maria_end_sessions(struct connection *c, uint32_t index, bool all, struct job *job)
{
    struct mariadb *m = maria_of(c);
    struct writer locks = sessions_of(&c->setup->participant, all ? 0 : index,
                                      all ? SERVER_CONNECTIONS_MAX : index + 1);
    while (job->status == ASSENT_OK) {
        const unsigned long long id =
            maria_number(maria_query(m, job, "SELECT COALESCE(%s0)", (const char *)locks.data));
        if (id == 0)
            break;
        if (!maria_command(m, "KILL CONNECTION %llu", id) &&
            mysql_errno(m->conn) != ER_NO_SUCH_THREAD)
            maria_fail(m, job, false);
        usleep(2000);
    }
    writer_free(&locks);
}

void maria_begin_session(struct connection *c, uint32_t index, struct job *job)
{
    struct mariadb *m = maria_of(c);
    /* In MySQL, only a privileged user may set the switch, and it is on by default. */
    const char *detach = m->is_mysql ? "xa_detach_on_prepare" : "pseudo_slave_mode";
    const bool reported_later = m->is_mysql && c->setup->checking; /* See inspect_settings(). */
    m->index = index;
    if (maria_number(maria_query(m, job, "SELECT @@%s", detach)) == 0 &&
        !maria_command(m, "SET %s = 1", detach) && !c->broken && !reported_later)
        job_fail(job, ASSENT_SQL_FAILED, "%s is off, and cannot be turned on for the session: %s",
                 detach,
                 m->is_mysql ? "run \"SET PERSIST xa_detach_on_prepare = ON\""
                             : mysql_error(m->conn));
    if (mysql_set_character_set(m->conn, "utf8mb4") != 0 ||
        !maria_command(m, "DO GET_LOCK('%s%u', 0)", c->setup->participant.text, index) ||
        !maria_command(m,
                       "SET autocommit = 1, innodb_lock_wait_timeout = %d, lock_wait_timeout = %d, "
                       "session_track_transaction_info = STATE, session_track_state_change = ON, "
                       "session_track_system_variables = '*'",
                       SERVER_LOCK_WAIT_S, SERVER_LOCK_WAIT_S)) {
        maria_fail(m, job, false);
        return;
    }
    m->message_max = maria_number(maria_query(m, job, "SELECT @@max_allowed_packet"));
    m->sees_triggers = maria_sees_triggers(m, job); /* A session does not gain global privileges. */
    m->plain_backslashes =
        maria_number(maria_query(m, job,
                                 "SELECT FIND_IN_SET('NO_BACKSLASH_ESCAPES', @@sql_mode) + "
                                 "FIND_IN_SET('ANSI_QUOTES', @@sql_mode)")) != 0;
}

/* ---- inspection ---- */

static bool can_recover(struct mariadb *m)
{
    struct job *trial = job_new(JOB_SCAN, m->c.setup->participant);
    mysql_free_result(maria_query(m, trial, "XA RECOVER"));
    const bool can = trial->status == ASSENT_OK;
    job_free(trial);
    return can;
}

static void inspect_privileges(struct mariadb *m, struct job *job)
{
    const char *journal = m->c.setup->journal.text;
    MYSQL_RES *rows = maria_query(m, job, "SELECT REPLACE(QUOTE(CURRENT_USER()), '@', '''@''')");
    MYSQL_ROW user = rows == NULL ? NULL : mysql_fetch_row(rows);
    const char *dot = strchr(journal, '.');
    char create_schema[QUERY_BYTES] = "";
    if (dot != NULL)
        snprintf(create_schema, sizeof create_schema, "CREATE DATABASE IF NOT EXISTS %.*s; ",
                 (int)(dot - journal), journal);
    if (user != NULL && !maria_command(m, "SELECT 1 FROM %s LIMIT 0", journal))
        maria_command(m, "CREATE TABLE IF NOT EXISTS %s " JOURNAL_COLUMNS, journal);
    if (user != NULL && (!maria_command(m, "EXPLAIN INSERT INTO %s VALUES ('', '')", journal) ||
                         !maria_command(m, "EXPLAIN DELETE FROM %s WHERE entry = ''", journal)))
        job_problem(
            job,
            "the journal cannot be made or used (error %u): run %sCREATE TABLE IF NOT EXISTS "
            "%s " JOURNAL_COLUMNS "; GRANT SELECT, INSERT, DELETE ON %s TO %s",
            mysql_errno(m->conn), create_schema, journal, journal, user[0]);
    if (user != NULL && m->is_mysql && !can_recover(m))
        job_problem(job,
                    "prepared transactions cannot be listed, so none could be recovered: run GRANT "
                    "XA_RECOVER_ADMIN ON *.* TO %s",
                    user[0]);
    mysql_free_result(rows);
}

static void inspect_settings(struct mariadb *m, struct job *job)
{
    if (maria_number(maria_query(m, job, "SELECT @@innodb_flush_log_at_trx_commit IN (0, 2)")))
        job_problem(job,
                    "a server crash could lose prepared transactions: run \"SET GLOBAL "
                    "innodb_flush_log_at_trx_commit = 1\", and add the setting to the option file");
    if (maria_differs(m, job, "log_bin", "OFF") && (maria_differs(m, job, "sync_binlog", "1") ||
                                                    maria_differs(m, job, "binlog_format", "ROW")))
        job_problem(
            job,
            "replicas may miss a prepared transaction, or stop at its locks: run \"SET GLOBAL "
            "sync_binlog = 1, GLOBAL binlog_format = ROW\", and put both into the option file");
    if (maria_differs(m, job, "binlog_storage_engine", "") &&
        !maria_differs(m, job, "binlog_storage_engine", "innodb"))
        job_problem(job, "with binlog_storage_engine = innodb, replicas do not get prepared "
                         "transactions, so a failover would lose them: remove the setting");
    if (maria_differs(m, job, "wsrep_on", "OFF"))
        job_problem(job, "the server is part of a Galera cluster, which does not support XA: use "
                         "another server");
    if (m->is_mysql && maria_differs(m, job, "group_replication_group_name", "") &&
        !maria_differs(m, job, "group_replication_consistency", "EVENTUAL"))
        job_problem(job, "a new primary of the group could answer before it has all prepared "
                         "transactions: on every member, run \"SET PERSIST "
                         "group_replication_consistency = BEFORE_ON_PRIMARY_FAILOVER\"");
    if (m->is_mysql && maria_differs(m, job, "xa_detach_on_prepare", "ON"))
        job_problem(job, "a branch could not be committed until its application disconnects: run "
                         "\"SET PERSIST xa_detach_on_prepare = ON\"");
}

static void inspect_route(struct mariadb *m, struct job *job)
{
    const unsigned long long id = maria_number(maria_query(m, job, "SELECT CONNECTION_ID()"));
    if (job->status == ASSENT_OK && (uint32_t)id != (uint32_t)mysql_thread_id(m->conn))
        job_problem(job, "the URL leads to a proxy that has sessions of its own, such as ProxySQL "
                         "or MaxScale: connect to the server directly, or through a TCP proxy");
    if (m->expects_tls && !m->has_tls)
        job_problem(job, "ssl-ca is set, but the connection is not encrypted: enable TLS on the "
                         "server, and add sslMode=VERIFY_IDENTITY to the URL");
}

static const char *_Atomic traits;

const char *maria_traits(void)
{
    return traits;
}

/* The gateways choose the statements of a block's prepare by these facts. */
static void inspect_traits(struct mariadb *m, struct job *job)
{
    const bool holds = maria_number(maria_query(
        m, job,
        m->is_mysql ? "SELECT NOT EXISTS (SELECT 1 FROM information_schema.tables WHERE engine <> "
                      "'InnoDB' AND table_schema NOT IN ('mysql', 'performance_schema'))"
                    : "SELECT FIND_IN_SET('ORACLE', @@global.sql_mode)"));
    if (job->status == ASSENT_OK)
        traits = !holds        ? NULL
                 : m->is_mysql ? "database_only_innodb 1\n"
                               : "database_oracle_mode 1\n";
}

/* The server's estimate costs no read of the table. */
static uint64_t journal_bytes(struct mariadb *m)
{
    const char *journal = m->c.setup->journal.text, *dot = strchr(journal, '.');
    struct job aside = {0};
    return maria_number(maria_query(
        m, &aside,
        "SELECT data_length + index_length FROM information_schema.tables WHERE table_schema = "
        "COALESCE(NULLIF(REPLACE('%.*s', '`', ''), ''), DATABASE()) AND "
        "table_name = REPLACE('%s', '`', '')",
        dot == NULL ? 0 : (int)(dot - journal), journal, dot == NULL ? journal : dot + 1));
}

void maria_inspect(struct connection *c, struct job *job, struct facts *out)
{
    struct mariadb *m = maria_of(c);
    MYSQL_ROW row;
    out->needs_rest = m->is_mysql;
    if (!maria_is_primary(m, job)) /* A privileged user could write the journal on a replica. */
        return;
    inspect_privileges(m, job);
    inspect_settings(m, job);
    inspect_route(m, job);
    inspect_traits(m, job);
    maria_inspect_replay(m, job);
    maria_inspect_semisync(m, job);
    out->journal_bytes = journal_bytes(m);
    MYSQL_RES *rows = maria_query(
        m, job,
        "SELECT table_name, engine, REPLACE(table_name, '`', '``') FROM information_schema.tables "
        "JOIN information_schema.engines USING (engine) WHERE table_schema = DATABASE() AND xa <> "
        "'YES'");
    while (rows != NULL && (row = mysql_fetch_row(rows)) != NULL) {
        writer_bytes(&out->unsafe, bytes_of_text(row[2]));
        job_problem(job,
                    "table %s has engine %s, which cannot roll back, so statements that name it "
                    "are refused: run ALTER TABLE `%s` ENGINE=InnoDB",
                    row[0], row[1], row[2]);
    }
    mysql_free_result(rows);
    /* A split could not undo what a new trigger writes to a non-transactional table. */
    out->refuses_groups = out->unsafe.len > 0 || maria_cascades_observe(m, job);
}
