/* Finds the sessions that wait for locks, and those that block them. This needs the PROCESS
 * privilege. The text of a session's query can contain values, so it is never read. */
#include "participant/database/mariadb/session.h"
#include "participant/database/sampler.h"

#define MARIADB_WAITS                                                                              \
    "SELECT requesting_trx_id waiter, blocking_trx_id holder "                                     \
    "FROM information_schema.innodb_lock_waits"
#define MYSQL_WAITS                                                                                \
    "SELECT requesting_engine_transaction_id waiter, blocking_engine_transaction_id holder "       \
    "FROM performance_schema.data_lock_waits"
#define NO_WAITS "SELECT NULL waiter, NULL holder"

/* A prepared transaction has the session 0. MariaDB gives the id 0 to every transaction that has
 * only read, so that id identifies none. */
static MYSQL_RES *ask(struct mariadb *m, struct job *job, const char *waits)
{
    return maria_query(
        m, job,
        "SELECT w.trx_mysql_thread_id, COALESCE(h.trx_mysql_thread_id, 0), "
        "IF(h.trx_mysql_thread_id = 0, 'a prepared transaction', "
        "COALESCE(CONCAT('session ', p.id, ' (user ', p.user, ', host ', p.host, ')'), '')) "
        "FROM information_schema.innodb_trx w "
        "LEFT JOIN (%s) l ON l.waiter = w.trx_id AND l.waiter <> 0 AND l.holder <> 0 "
        "LEFT JOIN information_schema.innodb_trx h ON h.trx_id = l.holder "
        "LEFT JOIN information_schema.processlist p ON p.id = h.trx_mysql_thread_id "
        "WHERE w.trx_state = 'LOCK WAIT' UNION ALL SELECT id, 0, '' "
        "FROM information_schema.processlist WHERE state LIKE 'Waiting for%%lock' LIMIT 10000",
        waits);
}

void maria_lock_waits(struct connection *c, struct job *job)
{
    struct mariadb *m = maria_of(c);
    MYSQL_RES *rows = ask(m, job, m->is_mysql ? MYSQL_WAITS : MARIADB_WAITS);
    if (rows == NULL && m->is_mysql && !c->broken) { /* That table needs a privilege of its own. */
        job_rewind(job);
        rows = ask(m, job, NO_WAITS);
    }
    for (MYSQL_ROW row; rows != NULL && (row = mysql_fetch_row(rows)) != NULL;)
        if (row[0] != NULL && row[1] != NULL)
            sampler_found(job, row[0], row[1], "", row[2] == NULL ? "" : row[2]);
    mysql_free_result(rows);
}
