/* All jobs of a batch share one message, which lists the prepared branches and reads their
 * uncommitted rows of the journal. That usually shows that their ids are new. Any other id needs a
 * second message, which reads only committed rows. */
#include <stdio.h>
#include <sys/param.h>

#include "participant/database/mariadb/session.h"

enum step { STEP_PREPARING, STEP_LIST, STEP_ISOLATION, STEP_BRANCH_ROWS, STEP_ID_ROWS };

/* ---- the messages ---- */

/* Returns false, and chooses no call, if no lookup needs these rows. */
static bool ask(struct mariadb *m, enum step rows)
{
    const bool branches = rows == STEP_BRANCH_ROWS;
    m->message.len = m->steps.len = m->answered = 0;
    m->call = CALL_NONE;
    for (uint32_t i = 0; branches && i < m->c.batch.n; i++) {
        const struct job *job = m->c.batch.job[i];
        if (!job_lookup(job)->overdue)
            continue;
        writer_u8(&m->steps, STEP_PREPARING);
        writer_format(&m->message, "SELECT '%s' FROM DUAL WHERE IS_USED_LOCK('%s') LIMIT 1;",
                      job->name.text, job->name.text);
    }
    if (branches) {
        writer_u8(&m->steps, STEP_LIST);
        writer_format(&m->message, "XA RECOVER;");
    }
    writer_raw(&m->steps, (const uint8_t[]){STEP_ISOLATION, (uint8_t)rows}, 2);
    writer_format(&m->message,
                  branches ? "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED;"
                             "SELECT entry, IS_FREE_LOCK(entry) FROM %s WHERE FALSE"
                           : "SET TRANSACTION ISOLATION LEVEL READ COMMITTED;"
                             "SELECT entry, name FROM %s WHERE FALSE",
                  m->c.setup->journal.text);
    for (uint32_t i = 0; i < m->c.batch.n; i++) {
        const struct job *job = m->c.batch.job[i];
        if (!(branches ? asks_for_branch(job) : asks_for_id(job)))
            continue;
        m->call = CALL_QUERY;
        if (branches)
            writer_format(&m->message, " OR entry = '%s'", job->name.text);
        if (*job_lookup(job)->id.hash != '\0')
            writer_format(&m->message, " OR entry LIKE '" SQL_ID_ROWS "%s%%'",
                          job_lookup(job)->id.hash);
    }
    writer_format(&m->message, ALL_ROWS);
    return m->call == CALL_QUERY;
}

enum exchange maria_send_batch(struct connection *c)
{
    maria_of(c)->has_waited = false;
    if (!ask(maria_of(c), STEP_BRANCH_ROWS))
        ask(maria_of(c), STEP_ID_ROWS);
    return maria_receive(c);
}

/* ---- the answers ---- */

static void fail_absent(struct job *job)
{
    job->prepared = false;
    job_lookup(job)->absent = true;
    job_fail(job, ASSENT_SQL_FAILED,
             "nothing is prepared as '%s': XA PREPARE was not run on this server with only that "
             "name, or the branch was aborted or timed out",
             job->name.text);
}

/* The key of an id's row ends with a node and its writer. After a takeover, the application may
 * have had the row from another node than its branch's name. */
static bool has_same_writer(const char *entry, const char *expected)
{
    const size_t len = strlen(expected), writer = len - MIN(len, TXID_BYTES);
    return len > 0 && strlen(entry) == len && strcmp(entry + writer, expected + writer) == 0;
}

/* The row is a journal entry, and whether the user lock with that name is free. A branch has a
 * proof if its application has written the row with its name.
 *
 * The server lists a branch shortly before XA PREPARE has handed it over. An application that does
 * not wait for XA PREPARE therefore holds that lock until the statement has ended. */
static void take_branch_row(struct job *job, MYSQL_ROW row)
{
    const bool has_id = strstr(row[0], job_lookup(job)->id.hash) != NULL;
    if (has_id && has_same_writer(row[0], job_lookup(job)->row.entry))
        *job_lookup(job)->row.entry = '\0';
    else if (has_id) /* This other attempt may be uncommitted. */
        job_lookup(job)->id_is_new = false;
    if (strcmp(row[0], job->name.text) != 0)
        return;
    if (row[1] != NULL && *row[1] == '0')
        fail_absent(job);
    else
        job->proof = proof_by_row(job->name.text);
}

static void take_rows(struct mariadb *m, enum step step, struct job *job)
{
    MYSQL_ROW row;
    mysql_data_seek(m->rows, 0);
    if (step == STEP_PREPARING) {
        row = mysql_fetch_row(m->rows);
        job_lookup(job)->preparing |= row != NULL && strcmp(row[0], job->name.text) == 0;
    } else if (step == STEP_LIST && asks_for_branch(job)) {
        job->prepared = maria_is_listed(m, m->rows, &job->name);
        job->replicated = !maria_has_replica();
        if (!job->prepared)
            fail_absent(job);
    } else if (step == STEP_BRANCH_ROWS && job->prepared) {
        job_lookup(job)->id_is_new = true;
        while ((row = mysql_fetch_row(m->rows)) != NULL)
            take_branch_row(job, row);
    } else if (step == STEP_ID_ROWS && asks_for_id(job)) {
        while ((row = mysql_fetch_row(m->rows)) != NULL)
            if (row[1] != NULL)
                sql_id_row_read(&job_lookup(job)->id, row[0], row[1], job_lookup(job)->now_ms,
                                &job_lookup(job)->evidence);
    }
}

void maria_take_lookup(struct mariadb *m, bool good)
{
    const struct lookup_batch *all = &m->c.batch;
    const enum step step = m->steps.data[m->answered];
    if (!good) {
        for (uint32_t i = 0; i < all->n; i++)
            if (!job_lookup(all->job[i])->id_is_new)
                maria_fail(m, all->job[i], false);
        /* The isolation level may still be pending. */
        m->c.broken |= step > STEP_LIST;
        m->call = CALL_NONE;
        return;
    }
    if (step != STEP_ISOLATION && m->call != CALL_STORE_ROWS) {
        m->call = CALL_STORE_ROWS;
        return;
    }
    for (uint32_t i = 0; m->rows != NULL && i < all->n; i++)
        take_rows(m, step, all->job[i]);
    mysql_free_result(m->rows);
    m->rows = NULL;
    m->call = ++m->answered < m->steps.len ? CALL_NEXT_RESULT : CALL_NONE;
    if (step == STEP_BRANCH_ROWS)
        ask(m, STEP_ID_ROWS);
}
