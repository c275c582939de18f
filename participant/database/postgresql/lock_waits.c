/* Lists the lock waits in the server, which needs no privilege. The text of a session's query can
 * contain values, so it is never read. */
#include <inttypes.h>
#include <stdio.h>

#include "participant/database/postgresql/session.h"

/* pg_blocking_pids() gives 0 for a prepared transaction, and lists holders before the rest of the
 * queue. The state and the address of another role's session are NULL without pg_read_all_stats. A
 * row without a waiter says that the session $1 exists. */
static const char query[] =
    "WITH waits AS MATERIALIZED (SELECT pid, waitstart, transactionid, "
    "unnest((pg_blocking_pids(pid))[1:16]) AS holder FROM pg_locks WHERE NOT granted) "
    "(SELECT w.pid, holder, concat(waitstart, ' ', transactionid), gid, CASE holder WHEN 0 THEN "
    "coalesce('prepared transaction ' || quote_literal(gid), 'a prepared transaction') "
    "ELSE 'session ' || holder || ' (' || concat_ws(', ', 'user ' || usename, "
    "'application ' || quote_literal(nullif(application_name, '')), "
    "'host ' || host(client_addr), state) || ')' END "
    "FROM waits w LEFT JOIN pg_stat_activity a ON a.pid = holder "
    "LEFT JOIN pg_prepared_xacts ON holder = 0 AND transactionid = transaction LIMIT 10000) "
    "UNION ALL SELECT NULL, NULL, NULL, NULL, NULL FROM pg_stat_activity WHERE pid::text = $1";

void pg_lock_waits(struct connection *c, struct job *job)
{
    struct sample_job *sample = job_sample(job);
    char session[24];
    snprintf(session, sizeof session, "%" PRIu64, sample->session);
    PGresult *rows = pg_query(pg_of(c), job, query, session);
    sample->lacks_session = true;
    if (job->status == ASSENT_SQL_FAILED)
        sample->obstacle = "the participant's role cannot read pg_locks, pg_stat_activity or "
                           "pg_prepared_xacts: grant it SELECT on them";
    for (int i = 0; i < PQntuples(rows); i++) {
        const char *row[JOB_WAIT_COLUMNS];
        for (int k = 0; k < JOB_WAIT_COLUMNS; k++)
            row[k] = PQgetvalue(rows, i, k);
        if (PQgetisnull(rows, i, 0))
            sample->lacks_session = false;
        else
            job_waits(job, row);
    }
    PQclear(rows);
}
