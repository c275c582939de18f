/* Finds the sessions that block those of this participant. The text of a session's query can
 * contain values, so it is never read. */
#include "participant/database/postgresql/session.h"
#include "participant/database/sampler.h"

/* pg_blocking_pids() gives 0 for a prepared transaction. The state and the address of another
 * role's session are NULL without pg_read_all_stats. */
static const char query[] =
    "WITH waits AS MATERIALIZED (SELECT pid, (pg_blocking_pids(pid))[1] AS holder "
    "FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND starts_with(application_name, $1)), "
    "prepared AS MATERIALIZED (SELECT pid, gid FROM pg_locks JOIN pg_prepared_xacts "
    "ON transactionid = transaction WHERE NOT granted) "
    "SELECT w.pid, holder, gid, CASE holder WHEN 0 THEN "
    "coalesce('prepared transaction ' || quote_literal(gid), 'a prepared transaction') "
    "ELSE 'session ' || holder || ' (' || concat_ws(', ', 'user ' || usename, "
    "'application ' || quote_literal(nullif(application_name, '')), "
    "'host ' || host(client_addr), state) || ')' END "
    "FROM waits w LEFT JOIN pg_stat_activity a ON a.pid = holder "
    "LEFT JOIN prepared p ON p.pid = w.pid WHERE holder IS NOT NULL";

void pg_lock_waits(struct connection *c, struct job *job)
{
    PGresult *rows = pg_query(pg_of(c), job, query, c->setup->participant.text);
    for (int i = 0; i < PQntuples(rows); i++)
        sampler_found(job, PQgetvalue(rows, i, 0), PQgetvalue(rows, i, 1), PQgetvalue(rows, i, 2),
                      PQgetvalue(rows, i, 3));
    PQclear(rows);
}
