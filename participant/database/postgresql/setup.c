#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/daemon/database_password.h"
#include "lib/cluster/database_url.h"
#include "participant/database/postgresql/session.h"

#define VERSION_MIN         140000 /* it ends a statement whose client is gone */
#define VERSION_WITH_SCHEMA 150000 /* It can publish all tables of a schema. */
#define POOLER_ROUNDS       12

/* Neon turns fsync off, because a commit waits until a quorum of its safekeepers has the log. */
#define NEON                                                                                       \
    "(current_setting('synchronous_standby_names') = 'walproposer' AND "                           \
    "current_setting('neon.safekeepers', true) <> '')"

/* Migration tools drop unknown tables from the application's schemas. The default journal is
 * therefore created in this schema, which ends the path of each session. */
#define OWN_SCHEMA "assent_internal"
#define EXTEND_PATH                                                                                \
    "CASE WHEN strpos(current_setting('search_path'), '" OWN_SCHEMA "') = 0 THEN "                 \
    "set_config('search_path', concat_ws(', ', nullif(current_setting('search_path'), ''), "       \
    "'" OWN_SCHEMA "'), false) END"

#define JOURNAL_COLUMNS "(entry text COLLATE \"C\" PRIMARY KEY, name text NOT NULL)"

/* ---- connections ---- */

/* By its source, as its words are translated and its state is that of any warning. */
static void on_notice(void *arg, const PGresult *notice)
{
    struct postgresql *pg = arg;
    pg->unreplicated |= strcmp(pg_field(notice, PG_DIAG_SOURCE_FUNCTION), "SyncRepWaitForLSN") == 0;
}

void pg_close(struct connection *c)
{
    struct postgresql *pg = (struct postgresql *)c;
    PQfinish(pg->conn);
    statement_cache_forget(&pg->cache);
    writer_free(&pg->steps);
    free(pg);
}

struct connection *pg_connect(const struct setup *setup, struct job *job)
{
    char *password, why[512];
    if (!database_password_read(setup->data_dir, &password, why, sizeof why)) {
        job_fail(job, ASSENT_UNREACHABLE, "%s", why);
        return NULL;
    }
    const char *source =
        password != NULL ? "(the password was given in the URL or in " DATABASE_PASSWORD_FILE ")"
                         : "(the password comes from " DATABASE_PASSWORD_FILE
                           " in the participant's "
                           "data directory, ~/.pgpass, PGPASSFILE or PGPASSWORD)";
    char seconds[16];
    snprintf(seconds, sizeof seconds, "%d", SERVER_CONNECT_S);
    char *url = postgresql_url_for_libpq(setup->url);
    /* the URL may change what stands before it */
    const char *const keys[] = {
        "connect_timeout", "target_session_attrs", "dbname", "client_encoding", "password", NULL};
    const char *const values[] = {seconds, "primary", url, "UTF8", password, NULL};
    struct postgresql *pg = xcalloc(1, sizeof *pg);
    pg->c.setup = setup;
    pg->cache = pg_statement_cache();
    pg->conn = PQconnectdbParams(keys, values, 1);
    free(url);
    free(password);
    pg->c.socket = PQsocket(pg->conn);
    PQsetNoticeReceiver(pg->conn, on_notice, pg);
    if (PQstatus(pg->conn) != CONNECTION_OK)
        job_fail(job, ASSENT_UNREACHABLE, "no connection to the database: %s%s",
                 PQerrorMessage(pg->conn), PQconnectionUsedPassword(pg->conn) ? source : "");
    else if (PQserverVersion(pg->conn) < VERSION_MIN)
        job_fail(job, ASSENT_SQL_FAILED, "the server is PostgreSQL %d: upgrade it to %d or later",
                 PQserverVersion(pg->conn) / 10000, VERSION_MIN / 10000);
    else
        return &pg->c;
    pg_close(&pg->c);
    return NULL;
}

/* Clients parse results in these output formats. DateStyle keeps its order of day and month for
 * input. A server that cannot notice a closed socket, as on Windows, refuses the interval. */
const char pg_settings[] =
    "SELECT set_config('application_name', $1, false), "
    "set_config('standard_conforming_strings', 'on', false), "
    "set_config('DateStyle', 'ISO', false), set_config('bytea_output', 'hex', false), "
    "set_config('extra_float_digits', '3', false), " PG_BE_SYNCHRONOUS ", " EXTEND_PATH ", "
    "CASE WHEN version() LIKE '%linux%' OR (version() LIKE ANY ('{%darwin%,%bsd%}') AND "
    "current_setting('server_version_num')::int >= 150000) THEN "
    "set_config('client_connection_check_interval', '500', false) END, "
    "set_config('client_min_messages', 'warning', false), pg_advisory_unlock_all(), "
    "CASE current_setting('lock_timeout') WHEN '0' THEN set_config('lock_timeout', '1s', false) "
    "END";
_Static_assert(SERVER_LOCK_WAIT_S == 1, "as in the settings");

/* ---- which server it is ---- */

/* Returns the id of the process that serves a query, or 0 if there is no answer in time. */
static long backend_of(PGconn *conn)
{
    struct pollfd socket = {.fd = PQsocket(conn), .events = POLLIN};
    long pid = 0;
    if (PQsendQuery(conn, "SELECT pg_backend_pid()") == 0)
        return 0;
    for (;;) {
        while (PQisBusy(conn))
            if (poll(&socket, 1, SERVER_CONNECT_S * 1000) <= 0 || PQconsumeInput(conn) == 0)
                return 0;
        PGresult *result = PQgetResult(conn);
        if (result == NULL)
            return pid;
        pid = PQntuples(result) == 1 ? strtol(PQgetvalue(result, 0, 0), NULL, 10) : 0;
        PQclear(result);
    }
}

/* A pooler announces a process id of its own making. That is harmless if it gives each client one
 * session for good. Otherwise two clients soon meet the same session, or one meets another. */
static void refuse_pooler(struct postgresql *pg, struct job *job)
{
    static atomic_bool found_harmless;
    const long own = backend_of(pg->conn);
    pg->c.session = (uint64_t)own;
    if (own == 0)
        pg_fail(pg, job, NULL, false);
    if (own == 0 || own == PQbackendPID(pg->conn) || found_harmless)
        return;
    struct connection *other = pg_connect(pg->c.setup, job);
    if (other == NULL)
        return;
    bool shared = false;
    for (int i = 0; i < POOLER_ROUNDS && !shared; i++) {
        const long theirs = i % 3 == 2 ? -1 : backend_of(pg_of(other)->conn);
        shared = theirs == own || theirs == 0 || backend_of(pg->conn) != own;
    }
    pg_close(other);
    found_harmless = !shared;
    if (shared)
        job_fail(job, ASSENT_UNREACHABLE,
                 "the URL leads to a connection pooler, such as PgBouncer, that shares sessions "
                 "between clients: connect to the server directly, or use pool_mode = session");
}

/* Returns whether the journal's name has no schema, or one that the role may use. In any other
 * schema, even looking for a table is an error. */
static bool schema_is_usable(struct postgresql *pg, struct job *job)
{
    return pg_rows(pg, job,
                   "SELECT WHERE cardinality(parse_ident($1)) = 1 OR EXISTS (SELECT FROM "
                   "pg_namespace WHERE nspname = (parse_ident($1))[1] AND "
                   "has_schema_privilege(oid, 'USAGE'))",
                   pg->c.setup->journal.text) == 1;
}

/* Leaves `out` unchanged if the query fails or gives no row. */
static void copy_value(struct postgresql *pg, struct job *job, const char *text, char out[64])
{
    PGresult *result = PQexec(pg->conn, text);
    if (PQntuples(result) == 1)
        snprintf(out, 64, "%s", PQgetvalue(result, 0, 0));
    else if (PQstatus(pg->conn) != CONNECTION_OK)
        pg_fail(pg, job, result, false);
    PQclear(result);
}

void pg_identify(struct connection *c, struct job *job, struct identity *out)
{
    struct postgresql *pg = pg_of(c);
    char token[QUERY_BYTES];
    if (*pg->name == '\0')
        refuse_pooler(pg, job);
    if (*pg->name == '\0' && job->status == ASSENT_OK)
        pg_rows(pg, job, "SELECT " EXTEND_PATH, NULL);
    if (job->status != ASSENT_OK)
        return;
    /* With target_session_attrs in the URL, libpq may have chosen a standby. */
    if (pg_rows(pg, job, "SELECT WHERE pg_is_in_recovery()", NULL) == 1)
        job_fail(job, ASSENT_UNREACHABLE, "the server is a standby: connect to the primary");
    copy_value(pg, job,
               "SELECT system_identifier || '/' || oid FROM pg_control_system(), pg_database "
               "WHERE datname = current_database()",
               out->server);
    if (*c->setup->journal.text == '\0' || !schema_is_usable(pg, job))
        return;
    snprintf(token, sizeof token, "SELECT name FROM %s WHERE entry = '%s" SERVER_TOKEN_ENTRY "'",
             c->setup->journal.text, c->setup->participant.text);
    if (pg_rows(pg, job, "SELECT WHERE to_regclass($1) IS NOT NULL", c->setup->journal.text) == 1)
        copy_value(pg, job, token, out->token);
}

bool pg_mark(struct connection *c, const char *token)
{
    char text[QUERY_BYTES];
    const char *journal = c->setup->journal.text, *prefix = c->setup->participant.text;
    snprintf(text, sizeof text,
             "SET LOCAL synchronous_commit = local; "
             "DELETE FROM %s WHERE entry = '%s" SERVER_TOKEN_ENTRY "'; "
             "INSERT INTO %s VALUES ('%s" SERVER_TOKEN_ENTRY "', '%s')",
             journal, prefix, journal, prefix, token);
    PGresult *result = PQexec(pg_of(c)->conn, text);
    const bool good = pg_is_good(result);
    PQclear(result);
    return good;
}

/* ---- sessions ---- */

#define SESSIONS                                                                                   \
    "FROM pg_stat_activity WHERE starts_with(application_name, $1) AND usename = session_user "    \
    "AND pid <> pg_backend_pid()"
/* Only the login role may end its sessions, and a default role takes its place in each of them. */
#define AS_LOGIN_ROLE " AND set_config('role', 'none', true) IS NOT NULL"
#define END_SESSIONS  "SELECT pg_terminate_backend(pid) " SESSIONS AS_LOGIN_ROLE

static void name_session(const struct connection *c, uint32_t index, char out[ASSENT_BRANCH_TEXT])
{
    snprintf(out, ASSENT_BRANCH_TEXT, "%.40s%04u", c->setup->participant.text, index);
}

void pg_end_sessions(struct connection *c, uint32_t index, bool all, struct job *job)
{
    char name[ASSENT_BRANCH_TEXT];
    name_session(c, index, name);
    while (pg_rows(pg_of(c), job, END_SESSIONS, all ? c->setup->participant.text : name) > 0)
        usleep(10000);
}

/* Returns whether the peer's sessions are gone. An error must not stop the scan. */
static bool end_peer(struct postgresql *pg, const struct sql_name *peer, struct job *job)
{
    struct job aside = {0};
    PGresult *ended =
        pg_query(pg, &aside,
                 "SELECT array_agg(pid), count(pg_terminate_backend(pid)) " SESSIONS AS_LOGIN_ROLE,
                 peer->text);
    bool gone = ended != NULL && PQgetisnull(ended, 0, 0);
    for (int i = 0; i < SERVER_END_POLLS && !gone && aside.status == ASSENT_OK; i++) {
        usleep(SERVER_END_POLL_US);
        gone = pg_rows(pg, &aside, "SELECT FROM pg_stat_activity WHERE pid = ANY ($1::int[])",
                       PQgetvalue(ended, 0, 0)) == 0;
    }
    if (aside.status == ASSENT_SQL_FAILED)
        job_problem(job,
                    SERVER_SESSIONS_STAY
                    " (%.120s): grant pg_signal_backend to the participant's role",
                    aside.detail);
    PQclear(ended);
    return gone;
}

void pg_visit_sessions(struct connection *c, const struct sql_name *peer, struct job *job)
{
    if (job_scan(job)->sessions.ends)
        job_scan(job)->sessions.found = !end_peer(pg_of(c), peer, job);
    else
        job_scan(job)->sessions.found =
            pg_rows(pg_of(c), job, "SELECT " SESSIONS " AND datname = current_database()",
                    peer->text) > 0;
}

void pg_begin_session(struct connection *c, uint32_t index, struct job *job)
{
    struct postgresql *pg = pg_of(c);
    name_session(c, index, pg->name);
    if (pg_rows(pg, job, pg_settings, pg->name) >= 0 && PQsetnonblocking(pg->conn, 1) != 0)
        pg_fail(pg, job, NULL, false);
}

/* ---- inspection ---- */

/* Returns whether the journal is missing, and a publication would include it. A subscriber that
 * lacks the table would stop at its first row. An existing journal is safe, because nobody can
 * subscribe without having every published table. */
static bool journal_would_be_published(struct postgresql *pg, struct job *job)
{
    static const char by_schema[] =
        "SELECT FROM pg_publication_namespace JOIN pg_namespace n ON n.oid = pnnspid "
        "WHERE nspname = CASE cardinality(parse_ident($1)) WHEN 2 THEN (parse_ident($1))[1] "
        "ELSE current_schema() END";
    const char *journal = pg->c.setup->journal.text;
    return pg_rows(pg, job, "SELECT WHERE to_regclass($1) IS NULL", journal) == 1 &&
           (pg_rows(pg, job, "SELECT FROM pg_publication WHERE puballtables", NULL) > 0 ||
            (PQserverVersion(pg->conn) >= VERSION_WITH_SCHEMA &&
             pg_rows(pg, job, by_schema, journal) > 0));
}

/* If the role may not create a schema, inspect_journal() creates the table in the current one. */
static void create_journal_apart(struct postgresql *pg, struct job *job)
{
    if (pg_rows(pg, job,
                "SELECT WHERE to_regclass('" SQL_JOURNAL_DEFAULT "') IS NULL AND NOT EXISTS "
                "(SELECT FROM pg_publication WHERE puballtables)",
                NULL) != 1)
        return;
    if (pg_rows(pg, job,
                "SELECT WHERE to_regnamespace('" OWN_SCHEMA "') IS NULL AND "
                "has_database_privilege(current_database(), 'CREATE')",
                NULL) == 1)
        PQclear(PQexec(pg->conn, "CREATE SCHEMA IF NOT EXISTS " OWN_SCHEMA));
    if (pg_rows(pg, job,
                "SELECT WHERE has_schema_privilege(to_regnamespace('" OWN_SCHEMA "'), 'CREATE')",
                NULL) == 1)
        PQclear(PQexec(pg->conn, "CREATE TABLE IF NOT EXISTS " OWN_SCHEMA "." SQL_JOURNAL_DEFAULT
                                 " " JOURNAL_COLUMNS));
}

static void inspect_journal(struct postgresql *pg, struct job *job, struct facts *out)
{
    const char *journal = pg->c.setup->journal.text;
    char create[QUERY_BYTES];
    snprintf(create, sizeof create, "CREATE TABLE IF NOT EXISTS %s " JOURNAL_COLUMNS, journal);
    if (pg_rows(pg, job, "SELECT WHERE to_regclass($1) IS NULL", journal) == 1)
        PQclear(PQexec(pg->conn, create));
    PGresult *is = pg_query(pg, job,
                            "SELECT bool_and(has_table_privilege(to_regclass($1), p)), "
                            "quote_ident(current_user), (SELECT relpersistence FROM pg_class "
                            "WHERE oid = to_regclass($1)), (SELECT sum(relpages) * "
                            "current_setting('block_size')::bigint FROM pg_class WHERE oid = "
                            "to_regclass($1) OR oid IN (SELECT indexrelid FROM pg_index WHERE "
                            "indrelid = to_regclass($1))) "
                            "FROM unnest('{SELECT,INSERT,DELETE}'::text[]) p",
                            journal);
    if (is != NULL && *PQgetvalue(is, 0, 0) != 't')
        job_problem(
            job,
            "the journal cannot be made or used: run %s; GRANT SELECT, INSERT, DELETE ON %s "
            "TO %s",
            create, journal, PQgetvalue(is, 0, 1));
    else if (is != NULL && *PQgetvalue(is, 0, 2) == 'u')
        job_problem(job, "a crash would empty the journal: run \"ALTER TABLE %s SET LOGGED\"",
                    journal);
    /* This is the estimate of the last VACUUM, because the exact size would wait for a lock. */
    out->journal_bytes = is == NULL ? 0 : strtoull(PQgetvalue(is, 0, 3), NULL, 10);
    PQclear(is);
}

static void inspect_wal_functions(struct postgresql *pg, struct job *job, const char *role)
{
    PGresult *result = PQexec(pg->conn, "SELECT " PG_TIMELINE);
    if (PQstatus(pg->conn) != CONNECTION_OK)
        pg_fail(pg, job, result, false);
    else if (!pg_is_good(result))
        job_problem(job,
                    "branches cannot commit, because the WAL position is not readable (%.120s): on "
                    "Aurora, set rds.logical_replication = 1; elsewhere, run GRANT EXECUTE ON "
                    "FUNCTION pg_current_wal_lsn(), pg_walfile_name(pg_lsn) TO %s",
                    pg_field(result, PG_DIAG_MESSAGE_PRIMARY), role);
    PQclear(result);
}

void pg_inspect(struct connection *c, struct job *job, struct facts *out)
{
    struct postgresql *pg = pg_of(c);
    PGresult *is =
        pg_query(pg, job,
                 "SELECT current_setting('max_prepared_transactions') = '0', "
                 "current_setting('fsync') = 'off' AND " NEON " IS NOT TRUE, " PG_HAS_REPLICA
                 " AND NOT EXISTS (SELECT FROM pg_proc WHERE proname = "
                 "'pg_logical_emit_message' AND has_function_privilege(oid, 'EXECUTE')), "
                 "current_setting('default_transaction_read_only') = 'on', "
                 "quote_ident(current_user)",
                 NULL);
    if (is == NULL)
        return;
    if (*PQgetvalue(is, 0, 0) == 't')
        job_problem(job, "max_prepared_transactions is 0: run \"ALTER SYSTEM SET "
                         "max_prepared_transactions = 1000\" as a superuser and restart, first on "
                         "every replica and then on this server. A replica with a lower value "
                         "stops replaying");
    if (*PQgetvalue(is, 0, 1) == 't')
        job_problem(job, "fsync is off, so a power failure could lose prepared transactions: run "
                         "\"ALTER SYSTEM SET fsync = on\" and reload the server");
    if (*PQgetvalue(is, 0, 2) == 't')
        job_problem(
            job,
            "branches cannot commit, because the participant cannot wait for the synchronous "
            "standby: grant EXECUTE on the functions pg_logical_emit_message to %s",
            PQgetvalue(is, 0, 4));
    if (*PQgetvalue(is, 0, 3) == 't')
        job_problem(job, "default_transaction_read_only is on, as on a demoted primary: connect to "
                         "the primary, or turn the setting off");
    inspect_wal_functions(pg, job, PQgetvalue(is, 0, 4));
    const char *journal = c->setup->journal.text;
    const int schema_len = (int)strcspn(journal, ".");
    const bool usable = *journal != '\0' && schema_is_usable(pg, job);
    if (*journal != '\0' && !usable)
        job_problem(job,
                    "the journal's schema cannot be used: run CREATE SCHEMA IF NOT EXISTS %.*s; "
                    "GRANT USAGE, CREATE ON SCHEMA %.*s TO %s",
                    schema_len, journal, schema_len, journal, PQgetvalue(is, 0, 4));
    out->without_journal = *journal == '\0';
    if (strcmp(journal, SQL_JOURNAL_DEFAULT) == 0)
        create_journal_apart(pg, job);
    const bool is_published = usable && journal_would_be_published(pg, job);
    if (is_published)
        job_problem(job,
                    "a publication would include the journal, and stop a subscriber that lacks it. "
                    "Create it on each subscriber, and only then here: CREATE "
                    "TABLE %s " JOURNAL_COLUMNS "; GRANT SELECT, INSERT, DELETE ON %s TO %s",
                    journal, journal, PQgetvalue(is, 0, 4));
    PQclear(is);
    if (usable && !is_published && job->status == ASSENT_OK)
        inspect_journal(pg, job, out);
}
