#include <stdio.h>

#include "participant/database/mariadb/session.h"

/* Lists the prepared transactions in job->found. Returns whether the job's own is among them, as a
 * whole global id of the default format. */
static bool list_prepared(struct mariadb *m, struct job *job)
{
    enum { FORMAT, GTRID_LENGTH, BQUAL_LENGTH, DATA };
    MYSQL_RES *rows = maria_query(m, job, "XA RECOVER");
    bool listed = false;
    for (MYSQL_ROW row; rows != NULL && (row = mysql_fetch_row(rows)) != NULL;) {
        const struct bytes name = bytes_of(row[DATA], mysql_fetch_lengths(rows)[DATA]);
        job_found(job, name, true);
        listed |= bytes_equal(name, bytes_of_text(job->name.text)) &&
                  strcmp(row[BQUAL_LENGTH], "0") == 0 &&
                  (!m->is_mysql || strcmp(row[FORMAT], "1") == 0);
    }
    mysql_free_result(rows);
    return listed;
}

/* A branch has a proof if its application has written a row of the journal in it. */
void maria_adopt(struct connection *c, struct job *job)
{
    struct mariadb *m = maria_of(c);
    if (!list_prepared(m, job)) {
        job->absent = job->status == ASSENT_OK;
        job_fail(
            job, ASSENT_SQL_FAILED,
            "nothing is prepared as '%s': XA PREPARE was not run on this server with only that "
            "name, or the branch was aborted or timed out",
            job->name.text);
        return;
    }
    job->prepared = true;
    if (!maria_command(m, "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED"))
        maria_fail(m, job, false);
    else if (maria_number(maria_query(m, job, "SELECT 1 FROM %s WHERE entry = '%s'",
                                      c->setup->journal.text, job->name.text)))
        snprintf(job->proof.text, sizeof job->proof.text, "%s", job->name.text);
    c->broken |= job->status != ASSENT_OK; /* The isolation level may still be pending. */
}

/* "No such thing" is also the answer while another session has it in hand. */
void maria_find_fate(struct mariadb *m, struct job *job)
{
    if (job->fate == FATE_UNKNOWN && maria_is_primary(m, job) && list_prepared(m, job))
        job_fail(job, ASSENT_UNREACHABLE, "another session on the server still owns it%s",
                 job->branch ? ": prepare branches as 'assent help branch' shows" : "");
    if (job->status != ASSENT_OK || *job->proof.text == '\0')
        return;
    /* A locking read does not answer while anybody has the row in hand. */
    const bool has_row =
        maria_number(maria_query(m, job, "SELECT 1 FROM %s WHERE entry = '%s' LOCK IN SHARE MODE",
                                 m->c.setup->journal.text, job->proof.text)) != 0;
    job->fate = has_row ? FATE_COMMITTED : FATE_ROLLED_BACK;
}

/* With a limit, or it would wait for the row behind the range, which may be prepared. What fails is
 * left to the next survey. */
static void sweep(struct mariadb *m, const struct job *job)
{
    char range[QUERY_BYTES];
    struct job aside = {0};
    snprintf(range, sizeof range, "FROM %s WHERE entry > '%s' AND entry < '%s'",
             m->c.setup->journal.text, job->name.text, job->proof.text);
    const unsigned long long rows =
        maria_number(maria_query(m, &aside, "SELECT count(*) %s", range));
    if (rows > 0)
        maria_command(m, "DELETE %s ORDER BY entry LIMIT %llu", range, rows);
}

void maria_survey(struct connection *c, struct job *job)
{
    if (maria_is_primary(maria_of(c), job))
        list_prepared(maria_of(c), job);
    if (job->status == ASSENT_OK && *job->proof.text != '\0')
        sweep(maria_of(c), job);
}
