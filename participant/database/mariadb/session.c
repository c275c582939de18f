#include "participant/database/mariadb/session.h"

#include <errmsg.h>
#include <mysqld_error.h>
#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

/* These numbers are MySQL's. */
enum { MYSQL_QUERY_TIMEOUT = 3024, MYSQL_LOCK_NOWAIT = 3572 };

/* The library closes the socket of a connection that is lost. A SIGNAL can raise any number, so the
 * server's errors are recognized by number and SQLSTATE together. */
static assent_status status_of(const struct mariadb *m)
{
    static const struct {
        unsigned error;
        assent_status status;
        const char *state;
    } known[] = {{ER_LOCK_WAIT_TIMEOUT, ASSENT_CONFLICT, "HY000"},
                 {ER_LOCK_DEADLOCK, ASSENT_CONFLICT, "40001"},
                 {ER_CHECKREAD, ASSENT_CONFLICT, "HY000"},
                 {ER_XA_RBDEADLOCK, ASSENT_CONFLICT, "XA102"},
                 {ER_XA_RBTIMEOUT, ASSENT_CONFLICT, "XA106"},
                 {MYSQL_LOCK_NOWAIT, ASSENT_CONFLICT, "HY000"},
                 {ER_STATEMENT_TIMEOUT, ASSENT_TIMED_OUT, "70100"},
                 {MYSQL_QUERY_TIMEOUT, ASSENT_TIMED_OUT, "HY000"},
                 {ER_DISK_FULL, ASSENT_DISK_FULL, "HY000"},
                 {ER_RECORD_FILE_FULL, ASSENT_DISK_FULL, "HY000"},
                 {ER_READ_ONLY_MODE, ASSENT_UNREACHABLE, "HY000"},
                 {ER_INNODB_READ_ONLY, ASSENT_UNREACHABLE, "HY000"},
                 {ER_SERVER_SHUTDOWN, ASSENT_UNREACHABLE, "08S01"},
                 {ER_CONNECTION_KILLED, ASSENT_UNREACHABLE, "70100"}};
    const unsigned error = mysql_errno(m->conn);
    if (mysql_get_socket(m->conn) < 0 || error == CR_SERVER_GONE_ERROR || error == CR_SERVER_LOST)
        return ASSENT_UNREACHABLE;
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (error == known[i].error && strcmp(mysql_sqlstate(m->conn), known[i].state) == 0)
            return known[i].status;
    /* The message names the option in every language. */
    return error == ER_OPTION_PREVENTS_STATEMENT &&
                   strstr(mysql_error(m->conn), "read-only") != NULL
               ? ASSENT_UNREACHABLE
               : ASSENT_SQL_FAILED;
}

static bool is_from_library(unsigned error)
{
    return (error >= CR_MIN_ERROR && error <= CR_MAX_ERROR) ||
           (error >= CER_MIN_ERROR && error <= CER_MAX_ERROR);
}

bool maria_fail(struct mariadb *m, struct job *job, bool in_statement)
{
    char sentence[2 * DETAIL_BYTES_MAX];
    const assent_status status = status_of(m);
    const unsigned error = mysql_errno(m->conn);
    const char *advice = error == ER_WRONG_ARGUMENTS ? "; each ? takes one parameter"
                         : error == CR_MALFORMED_PACKET
                             ? "; a SIGNAL must not use the numbers 2000 to 2999 or 5000 to 5999"
                             : "";
    snprintf(sentence, sizeof sentence, "%s (error %u)%s", mysql_error(m->conn), error, advice);
    if (error == ER_DATA_OUT_OF_RANGE && strstr(mysql_error(m->conn), AMBIGUOUS_TIME) != NULL)
        snprintf(sentence, sizeof sentence,
                 "a time parameter lies in the hour that the session's time zone repeats, so the "
                 "server would store another instant: set the participant's time_zone to +00:00");
    m->c.broken |= status == ASSENT_UNREACHABLE || is_from_library(error);
    if (status != ASSENT_UNREACHABLE)
        return job_server_error(job, status, mysql_sqlstate(m->conn), sentence, in_statement);
    return job_fail(job, status, "the connection to the database is lost: %s", sentence);
}

__attribute__((format(printf, 2, 0))) static MYSQL_RES *run(struct mariadb *m, const char *format,
                                                            va_list args)
{
    char *text;
    if (vasprintf(&text, format, args) < 0)
        abort(); /* as xmalloc() */
    MYSQL_RES *rows = mysql_query(m->conn, text) == 0 ? mysql_store_result(m->conn) : NULL;
    free(text);
    return rows;
}

bool maria_command(struct mariadb *m, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    mysql_free_result(run(m, format, args));
    va_end(args);
    m->c.broken |= status_of(m) == ASSENT_UNREACHABLE;
    return mysql_errno(m->conn) == 0;
}

MYSQL_RES *maria_query(struct mariadb *m, struct job *job, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    MYSQL_RES *rows = run(m, format, args);
    va_end(args);
    if (rows == NULL)
        maria_fail(m, job, false);
    return rows;
}

MYSQL_RES *maria_next_rows(struct mariadb *m, struct job *job)
{
    MYSQL_RES *rows = mysql_next_result(m->conn) == 0 ? mysql_store_result(m->conn) : NULL;
    if (job->status == ASSENT_OK && rows == NULL)
        maria_fail(m, job, false);
    if (job->status == ASSENT_OK)
        return rows;
    mysql_free_result(rows);
    return NULL;
}

unsigned long long maria_number(MYSQL_RES *rows)
{
    MYSQL_ROW row = rows == NULL ? NULL : mysql_fetch_row(rows);
    unsigned long long number = row == NULL || row[0] == NULL ? 0 : strtoull(row[0], NULL, 10);
    mysql_free_result(rows);
    return number;
}

/* SHOW spells a switch as ON or OFF in every version, whereas SELECT gives words only from MariaDB
 * 12 on. */
bool maria_differs(struct mariadb *m, struct job *job, const char *variable, const char *usual)
{
    MYSQL_RES *rows = maria_query(m, job, "SHOW GLOBAL VARIABLES LIKE '%s'", variable);
    MYSQL_ROW row = rows == NULL ? NULL : mysql_fetch_row(rows);
    const bool other = row != NULL && row[1] != NULL && strcasecmp(row[1], usual) != 0;
    mysql_free_result(rows);
    return other;
}
