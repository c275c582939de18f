/* Lists the lock waits in the server, which needs the PROCESS privilege. The text of another
 * session's query can contain values, so it is never read. */
#include <inttypes.h>

#include "lib/protocol/sql/waits.h"
#include "lib/wire/random.h"
#include "participant/database/mariadb/session.h"

/* InnoDB refreshes its tables only if nobody has read them for 100 ms, so they are current only if
 * they show a query with this random number. */
#define FRESHNESS_QUERY                                                                            \
    "/* %" PRIu64 " */ EXISTS (SELECT 1 FROM information_schema.innodb_trx WHERE "                 \
    "trx_mysql_thread_id = CONNECTION_ID() AND LOCATE('%" PRIu64 "', trx_query)), "                \
    "@@performance_schema LIMIT 1"

/* InnoDB lists each pair of sessions in a queue, so 400 waiters have 80,000 rows. One pass reduces
 * them to a waiter's holders, and to one of the requests that are ahead of it. Each later join has
 * a derived table on its right, for which both servers make an index or a hash table. A collision
 * of two checksums only makes the search follow a holder's waits as if it queued. */
#define PAIRS(table, waiter, holder, lock)                                                         \
    "SELECT " waiter " waiter, IF(request IS NULL, " holder ", NULL) holder, "                     \
    "IFNULL(MIN(NULLIF(" holder ", 0)), 0) ahead FROM " table " LEFT JOIN (SELECT DISTINCT "       \
    "CRC32(trx_requested_lock_id) request FROM information_schema.innodb_trx) q "                  \
    "ON request = CRC32(" lock ") GROUP BY 1, 2"
#define AS_BYTES(text) "CONVERT(" text " USING latin1) COLLATE latin1_bin"

/* MariaDB gives the id 0 to every transaction that has only read, but its innodb_trx in version
 * 10.5 shows a number from 2 to the 48th on. The id of its requested lock still identifies a
 * waiter, but a holder is known only if no other such transaction has locks. */
#define ONLY_READS " NOT BETWEEN 1 AND 281474976710655"

/* These are the parts of WAITS_QUERY that differ between the servers. */
struct source {
    const char *pairs, *waiter, *holder, *statement;
};
static const struct source mariadb_waits = {
    PAIRS("information_schema.innodb_lock_waits", AS_BYTES("requested_lock_id"), "blocking_trx_id",
          "blocking_lock_id"),
    AS_BYTES("w.trx_requested_lock_id"), "IF(trx_id" ONLY_READS ", 0, trx_id)", "query_id"};
static const struct source mysql_waits = {
    PAIRS("performance_schema.data_lock_waits", "requesting_engine_transaction_id",
          "blocking_engine_transaction_id", "blocking_engine_lock_id"),
    "w.trx_id", "trx_id", "0"};
static const struct source no_waits = {"SELECT 0 waiter, NULL holder, NULL ahead", "-1", "trx_id",
                                       "0"};

/* The last rows are the sessions that wait for a metadata lock, and have NULL in the last
 * column. */
#define WAITS_QUERY                                                                                \
    "* FROM (SELECT w.trx_mysql_thread_id waiter, h.session, CONCAT_WS(' ', "                      \
    "w.trx_requested_lock_id, w.trx_wait_started, h.trx_id, h.trx_started) wait, NULL name, "      \
    "IF(h.session = 0, 'a prepared transaction', CONCAT('session ', p.id, ' (user ', p.user, "     \
    "', host ', p.host, ')')) description, l.holder IS NULL AND l.ahead IS NOT NULL queues "       \
    "FROM information_schema.innodb_trx w LEFT JOIN (%s) l ON l.waiter = %s "                      \
    "LEFT JOIN (SELECT %s id, trx_id, trx_started, trx_mysql_thread_id session "                   \
    "FROM information_schema.innodb_trx WHERE trx_rows_locked > 0 OR NOT (trx_id" ONLY_READS       \
    ")" ALL_ROWS ") h ON h.id = IFNULL(l.holder, l.ahead) AND (h.id <> 0 OR "                      \
    "h.session <> w.trx_mysql_thread_id AND (SELECT COUNT(*) FROM information_schema.innodb_trx "  \
    "WHERE trx_id" ONLY_READS " AND trx_rows_locked > 0) = 1 + (w.trx_id" ONLY_READS ")) "         \
    "LEFT JOIN (SELECT id, user, host FROM information_schema.processlist" ALL_ROWS ") p "         \
    "ON p.id = h.session WHERE w.trx_state = 'LOCK WAIT' ORDER BY queues, 1 LIMIT %d) w "          \
    "UNION ALL SELECT id, NULL, %s, NULL, NULL, NULL FROM information_schema.processlist "         \
    "WHERE state LIKE 'Waiting for%%lock' OR state = 'User lock'" ALL_ROWS

#define END_TRANSACTION "ROLLBACK AND NO CHAIN NO RELEASE"

static void take_prepared(struct job *job, MYSQL_RES *rows)
{
    for (MYSQL_ROW row; rows != NULL && (row = mysql_fetch_row(rows)) != NULL;) {
        struct sql_name name = {""};
        const size_t len = mysql_fetch_lengths(rows)[XA_DATA];
        if (len < sizeof name.text)
            memcpy(name.text, row[XA_DATA], len);
        writer_raw(&job_sample(job)->prepared, &name, sizeof name);
    }
    mysql_free_result(rows);
}

static void take_freshness(const struct mariadb *m, struct job *job, MYSQL_RES *rows)
{
    MYSQL_ROW row = rows == NULL ? NULL : mysql_fetch_row(rows);
    if (row != NULL)
        job_sample(job)->is_outdated = *row[0] != '1';
    if (row != NULL && m->is_mysql && *row[1] == '0')
        job_sample(job)->obstacle = "performance_schema is off: turn it on, and restart the server";
    mysql_free_result(rows);
}

/* Returns the number of waits for metadata locks, which are the sample's last ones. */
static size_t take_waits(struct job *job, MYSQL_RES *rows)
{
    size_t for_metadata = 0;
    for (MYSQL_ROW row; rows != NULL && (row = mysql_fetch_row(rows)) != NULL;) {
        const char *text[JOB_WAIT_COLUMNS];
        for (int i = 0; i < JOB_WAIT_COLUMNS; i++)
            text[i] = row[i] == NULL ? "" : row[i];
        job_waits(job, text);
        for_metadata = row[JOB_WAIT_COLUMNS - 1] == NULL ? for_metadata + 1 : 0;
    }
    mysql_free_result(rows);
    return for_metadata;
}

/* Each row of this query has pairs of numbers: a reported mark or number, and its session or 0. */
static void write_sessions_query(const struct sample_job *sample, struct writer *out)
{
    const uint64_t *sought = (const uint64_t *)sample->sought.data;
    const size_t n = sample->sought.len / sizeof *sought;
    writer_format(out, "CONCAT_WS(' ', 0, 0");
    for (size_t i = 0; i < n; i++)
        if (sought[i] >= WAITS_MARK_MIN)
            writer_format(
                out, ", %" PRIu64 ", IFNULL(IS_USED_LOCK('" WAITS_MARK_PREFIX "%" PRIu64 "'), 0)",
                sought[i], sought[i]);
    writer_format(out, ") UNION ALL SELECT CONCAT(id, ' ', id) FROM information_schema.processlist "
                       "WHERE id IN (0");
    for (size_t i = 0; i < n; i++)
        if (sought[i] < WAITS_MARK_MIN)
            writer_format(out, ", %" PRIu64, sought[i]);
    writer_raw(out, ")" ALL_ROWS, sizeof ")" ALL_ROWS);
}

static void take_sessions(struct job *job, MYSQL_RES *rows)
{
    for (MYSQL_ROW row; rows != NULL && (row = mysql_fetch_row(rows)) != NULL;) {
        for (char *at = row[0], *before = NULL; at != before;) {
            before = at;
            const uint64_t reported = strtoull(at, &at, 10), session = strtoull(at, &at, 10);
            if (session != 0)
                job_found_session(job, session, reported);
        }
    }
    mysql_free_result(rows);
}

static MYSQL_RES *next_rows(struct mariadb *m, struct job *job)
{
    return job->status == ASSENT_OK ? maria_next_rows(m, job) : NULL;
}

/* All statements share one message, because the server may be far away. Returns as take_waits(). */
static size_t ask_after(struct mariadb *m, struct job *job, const struct source *from,
                        const char *seconds)
{
    struct sample_job *sample = job_sample(job);
    struct writer sessions = {0};
    const uint64_t number = random_bits();
    const char *select = maria_sample_select(m);
    sample->prepared.len = sample->waits.len = sample->found.len = 0;
    write_sessions_query(sample, &sessions);
    MYSQL_RES *first = maria_query(
        m, job,
        "XA RECOVER; START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY; DO /* %" PRIu64
        " */ SLEEP(%s); "
        "%s " FRESHNESS_QUERY "; %s " WAITS_QUERY "; %s %s; " END_TRANSACTION,
        number, seconds, select, number, number, select, from->pairs, from->waiter, from->holder,
        SAMPLE_WAITS_MAX, from->statement, select, (const char *)sessions.data);
    writer_free(&sessions);
    take_prepared(job, first);
    for (int i = 0; i < 2; i++)
        if (job->status == ASSENT_OK && mysql_next_result(m->conn) != 0)
            maria_fail(m, job, false);
    take_freshness(m, job, next_rows(m, job));
    const size_t for_metadata = take_waits(job, next_rows(m, job));
    take_sessions(job, next_rows(m, job));
    if (job->status == ASSENT_OK ? mysql_next_result(m->conn) != 0
                                 : !m->c.broken && !maria_command(m, END_TRANSACTION))
        m->c.broken = true;
    return for_metadata;
}

/* If another program reads the tables less than ten times a second, a little over 200 ms contain
 * 100 ms without a read. The next read then refreshes them, whoever makes it. */
static void ask(struct mariadb *m, struct job *job, const struct source *from)
{
    size_t for_metadata = ask_after(m, job, from, "0");
    if (job->status == ASSENT_OK && job_sample(job)->is_outdated)
        for_metadata = ask_after(m, job, from, "0.21");
    if (job->status == ASSENT_OK && !m->c.broken && for_metadata > 0)
        maria_name_metadata_holders(m, job_sample(job), for_metadata);
}

void maria_lock_waits(struct connection *c, struct job *job)
{
    struct mariadb *m = maria_of(c);
    ask(m, job, m->is_mysql ? &mysql_waits : &mariadb_waits);
    if (job->status != ASSENT_SQL_FAILED)
        return;
    job_sample(job)->obstacle =
        m->is_mysql ? "the participant's user cannot see lock waits: grant it PROCESS ON *.* and "
                      "SELECT ON performance_schema.data_lock_waits, and restart the participant"
                    : "the participant's user cannot see lock waits: grant it PROCESS ON *.*, and "
                      "restart the participant";
    if (m->is_mysql && !c->broken) { /* PROCESS alone still reveals which sessions wait. */
        job_rewind(job);
        ask(m, job, &no_waits);
    }
}
