/* Finds what can stop the replay of a binary log. A replica keeps the locks of an XA PREPARE, and
 * can need more locks than the primary did. It then waits for a commit that comes later in the
 * same log (MDEV-32020). */
#include "participant/database/mariadb/session.h"

#define TABLES_NAMED 3

/* The query gives the names of tables. */
static void name_tables(struct mariadb *m, struct job *job, const char *query, const char *hazard,
                        const char *remedy)
{
    struct writer names = {0};
    struct job aside = {0}; /* A lock on a table must not make the database count as away. */
    MYSQL_RES *rows = maria_query(m, &aside, "%s ORDER BY 1" ALL_ROWS, query);
    int n = 0;
    for (MYSQL_ROW row; rows != NULL && (row = mysql_fetch_row(rows)) != NULL; n++)
        if (n < TABLES_NAMED)
            writer_format(&names, "%s%s", n == 0 ? "" : ", ", row[0]);
    if (n > TABLES_NAMED)
        writer_format(&names, " and %d more", n - TABLES_NAMED);
    if (n > 0)
        job_notice(job, "a replica, or a replay of the binary log, can stop at %s (%.*s): %s",
                   hazard, (int)names.len, (const char *)names.data, remedy);
    mysql_free_result(rows);
    writer_free(&names);
}

#define INDEXED                                                                                    \
    "SELECT DISTINCT table_name FROM information_schema.statistics WHERE table_schema = "          \
    "DATABASE() AND "

/* An application chooses the isolation level of its own sessions, so the default proves nothing. */
void maria_inspect_replay(struct mariadb *m, struct job *job)
{
    if (!maria_differs(m, job, "log_bin", "OFF"))
        return;
    name_tables(m, job,
                "SELECT table_name FROM information_schema.tables WHERE table_schema = DATABASE() "
                "AND table_type IN ('BASE TABLE', 'SYSTEM VERSIONED') AND table_name NOT IN "
                "(" INDEXED "index_name = 'PRIMARY')",
                "a table without a primary key", "add one");
    if (m->is_mysql)
        return;
    name_tables(m, job, INDEXED "non_unique = 0 AND index_name <> 'PRIMARY'",
                "a table with a secondary unique key",
                "do not delete and reinsert its values at READ COMMITTED, which is Django's "
                "default");
}
