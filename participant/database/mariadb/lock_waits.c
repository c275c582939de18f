/* Lists the lock waits in the server, which needs the PROCESS privilege. The text of another
 * session's query can contain values, so it is never read. */
#include <inttypes.h>

#include "lib/wire/random.h"
#include "participant/database/mariadb/session.h"

/* MariaDB gives the id 0 to every transaction that has only read. The id of its requested lock
 * still identifies a waiter, but a holder is known only if no other such transaction has locks. */
#define MARIADB_WAITS                                                                              \
    "(SELECT DISTINCT requested_lock_id, blocking_trx_id holder FROM "                             \
    "information_schema.innodb_lock_waits) l ON l.requested_lock_id = w.trx_requested_lock_id"
#define MYSQL_WAITS                                                                                \
    "(SELECT DISTINCT requesting_engine_transaction_id waiter, blocking_engine_transaction_id "    \
    "holder FROM performance_schema.data_lock_waits) l ON l.waiter = w.trx_id"
/* In innodb_trx, MariaDB 10.5 shows a number from 2 to the 48th on in place of that 0. */
#define ONLY_READS " NOT BETWEEN 1 AND 281474976710655"
#define NO_WAITS   "(SELECT NULL holder) l ON FALSE"

/* The last part is the row about this session. InnoDB refreshes its tables only if nobody has read
 * them for 100 ms, so they are current only if they show a query with this random number. */
#define WAITS_QUERY                                                                                \
    "SELECT /* %" PRIu64 " */ * FROM (SELECT w.trx_mysql_thread_id waiter, h.trx_mysql_thread_id " \
    "holder, CONCAT_WS(' ', w.trx_requested_lock_id, w.trx_wait_started, h.trx_id, "               \
    "h.trx_started) wait, NULL name, IF(h.trx_mysql_thread_id = 0, 'a prepared transaction', "     \
    "CONCAT('session ', p.id, ' (user ', p.user, ', host ', p.host, ')')) description "            \
    "FROM information_schema.innodb_trx w LEFT JOIN %s "                                           \
    "LEFT JOIN information_schema.innodb_trx h ON IF(l.holder <> 0, h.trx_id = l.holder, "         \
    "l.holder = 0 AND h.trx_id" ONLY_READS " AND h.trx_rows_locked > 0 AND "                       \
    "h.trx_mysql_thread_id <> w.trx_mysql_thread_id AND (SELECT COUNT(*) FROM "                    \
    "information_schema.innodb_trx WHERE trx_id" ONLY_READS " AND trx_rows_locked > 0) = 1 + "     \
    "(w.trx_id" ONLY_READS ")) "                                                                   \
    "LEFT JOIN information_schema.processlist p ON p.id = h.trx_mysql_thread_id "                  \
    "WHERE w.trx_state = 'LOCK WAIT' ORDER BY h.trx_state = 'LOCK WAIT', waiter LIMIT 10000) w "   \
    "UNION ALL SELECT id, NULL, NULL, NULL, NULL FROM information_schema.processlist "             \
    "WHERE state LIKE 'Waiting for%%lock' UNION ALL SELECT NULL, EXISTS (SELECT 1 FROM "           \
    "information_schema.processlist WHERE id = %" PRIu64 "), EXISTS (SELECT 1 FROM "               \
    "information_schema.innodb_trx WHERE trx_mysql_thread_id = CONNECTION_ID() AND "               \
    "LOCATE('%" PRIu64 "', trx_query)), @@performance_schema, NULL" ALL_ROWS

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

static void take_waits(const struct mariadb *m, struct job *job, MYSQL_RES *rows)
{
    struct sample_job *sample = job_sample(job);
    for (MYSQL_ROW row; rows != NULL && (row = mysql_fetch_row(rows)) != NULL;) {
        const char *text[JOB_WAIT_COLUMNS];
        for (int i = 0; i < JOB_WAIT_COLUMNS; i++)
            text[i] = row[i] == NULL ? "" : row[i];
        if (row[0] != NULL) {
            job_waits(job, text);
            continue;
        }
        sample->lacks_session = *text[1] != '1';
        sample->is_outdated = *text[2] != '1';
        if (m->is_mysql && *text[3] == '0')
            sample->obstacle = "performance_schema is off: turn it on, and restart the server";
    }
    mysql_free_result(rows);
}

/* All statements share one message, because the server may be far away. */
static void ask_after(struct mariadb *m, struct job *job, const char *waits, const char *seconds)
{
    const uint64_t number = random_bits();
    job_sample(job)->prepared.len = job_sample(job)->waits.len = 0;
    MYSQL_RES *first = maria_query(
        m, job,
        "%s; START TRANSACTION WITH CONSISTENT SNAPSHOT, READ "
        "ONLY; DO /* %" PRIu64 " */ SLEEP(%s); " WAITS_QUERY "; " END_TRANSACTION,
        maria_recover(m), number, seconds, number, waits, job_sample(job)->session, number);
    take_prepared(job, maria_recovered(m, job, first));
    for (int i = 0; i < 2; i++)
        if (job->status == ASSENT_OK && mysql_next_result(m->conn) != 0)
            maria_fail(m, job, false);
    if (job->status == ASSENT_OK)
        take_waits(m, job, maria_next_rows(m, job));
    if (job->status == ASSENT_OK ? mysql_next_result(m->conn) != 0
                                 : !m->c.broken && !maria_command(m, END_TRANSACTION))
        m->c.broken = true;
}

/* If another program reads the tables less than ten times a second, a little over 200 ms contain
 * 100 ms without a read. The next read then refreshes them, whoever makes it. */
static void ask(struct mariadb *m, struct job *job, const char *waits)
{
    ask_after(m, job, waits, "0");
    if (job->status == ASSENT_OK && job_sample(job)->is_outdated)
        ask_after(m, job, waits, "0.21");
}

void maria_lock_waits(struct connection *c, struct job *job)
{
    struct mariadb *m = maria_of(c);
    ask(m, job, m->is_mysql ? MYSQL_WAITS : MARIADB_WAITS);
    if (job->status != ASSENT_SQL_FAILED)
        return;
    job_sample(job)->obstacle =
        m->is_mysql ? "the participant's user cannot see lock waits: grant it PROCESS ON *.* and "
                      "SELECT ON performance_schema.data_lock_waits, and restart the participant"
                    : "the participant's user cannot see lock waits: grant it PROCESS ON *.*, and "
                      "restart the participant";
    if (m->is_mysql && !c->broken) { /* PROCESS alone still reveals which sessions wait. */
        job_rewind(job);
        ask(m, job, NO_WAITS);
    }
}
