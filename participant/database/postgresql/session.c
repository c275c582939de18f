#include "participant/database/postgresql/session.h"

#include <stdio.h>

/* The client packages have the same text, from clients/rules/rules.ini. */
static const char NOTIFY_ADVICE[] =
    "notify after the commit; for a job queue, suppress pg_notify() and let the workers poll "
    "(docs/guides/postgresql-mariadb.md#job-queues)";

const char *pg_field(const PGresult *result, int code)
{
    const char *text = PQresultErrorField(result, code);
    return text == NULL ? "" : text;
}

/* An application can raise any SQLSTATE, so the severity tells whether the connection is lost. It
 * may still ask for a retry with a serialization failure, as is customary. */
static assent_status status_of(const PGresult *result, bool in_statement)
{
    static const struct {
        const char *state; /* or how it begins */
        assent_status status;
    } known[] = {{"40001", ASSENT_CONFLICT}, {"40P01", ASSENT_CONFLICT},
                 {"55P03", ASSENT_CONFLICT}, {"53100", ASSENT_DISK_FULL},
                 {"53", ASSENT_OVERLOADED},  {"57014", ASSENT_TIMED_OUT},
                 {"25P04", ASSENT_TIMED_OUT}};
    const char *state = pg_field(result, PG_DIAG_SQLSTATE);
    const bool raised = strcmp(pg_field(result, PG_DIAG_SOURCE_FUNCTION), "exec_stmt_raise") == 0;
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (strncmp(state, known[i].state, strlen(known[i].state)) == 0 &&
            (!raised || known[i].status == ASSENT_CONFLICT))
            return known[i].status;
    if (strcmp(state, "55000") == 0 &&
        strcmp(pg_field(result, PG_DIAG_SOURCE_FUNCTION), "LockGXact") == 0)
        return ASSENT_CONFLICT; /* Another session is finishing the same prepared transaction. */
    const bool read_only = !in_statement && !raised && strcmp(state, "25006") == 0;
    return read_only || strcmp(pg_field(result, PG_DIAG_SEVERITY_NONLOCALIZED), "ERROR") != 0
               ? ASSENT_UNREACHABLE
               : ASSENT_SQL_FAILED;
}

bool pg_fail(struct postgresql *pg, struct job *job, const PGresult *result, bool in_statement)
{
    char sentence[2 * DETAIL_BYTES_MAX];
    const char *state = pg_field(result, PG_DIAG_SQLSTATE),
               *more = pg_field(result, PG_DIAG_MESSAGE_DETAIL);
    pg->c.broken |= strcmp(pg_field(result, PG_DIAG_SEVERITY_NONLOCALIZED), "ERROR") != 0;
    pg->c.broken |= strcmp(state, "26000") == 0; /* a procedure has deallocated its statements */
    pg->stale |= strcmp(pg_field(result, PG_DIAG_SOURCE_FUNCTION), "RevalidateCachedQuery") == 0;
    if (*state == '\0')
        return job_fail(job, ASSENT_UNREACHABLE, "the connection to the database is lost: %s",
                        PQerrorMessage(pg->conn));
    more = *more != '\0' ? more : pg_field(result, PG_DIAG_MESSAGE_HINT);
    if (strcmp(pg_field(result, PG_DIAG_SOURCE_FUNCTION), "AtPrepare_Notify") == 0)
        more = NOTIFY_ADVICE;
    snprintf(sentence, sizeof sentence, "%s%s%s", pg_field(result, PG_DIAG_MESSAGE_PRIMARY),
             *more != '\0' ? ": " : "", more);
    return job_server_error(job, status_of(result, in_statement), state, sentence, in_statement);
}

bool pg_is_good(const PGresult *result)
{
    return PQresultStatus(result) == PGRES_COMMAND_OK || PQresultStatus(result) == PGRES_TUPLES_OK;
}

PGresult *pg_query(struct postgresql *pg, struct job *job, const char *text, const char *parameter)
{
    PGresult *result = parameter == NULL
                           ? PQexec(pg->conn, text)
                           : PQexecParams(pg->conn, text, 1, NULL, &parameter, NULL, NULL, 0);
    if (pg_is_good(result))
        return result;
    pg_fail(pg, job, result, false);
    PQclear(result);
    return NULL;
}

int pg_rows(struct postgresql *pg, struct job *job, const char *text, const char *parameter)
{
    PGresult *result = pg_query(pg, job, text, parameter);
    int rows = result == NULL ? -1 : PQntuples(result);
    PQclear(result);
    return rows;
}
