#include <stdio.h>

#include "participant/database/mariadb/session.h"

#define DELETED_AT_ONCE 500u

void maria_match_ids(struct writer *condition, const struct adoptions *all)
{
    for (uint32_t i = 0; i < all->n; i++)
        if (*all->job[i]->id.hash != '\0')
            writer_format(condition, " OR entry LIKE '" SQL_ID_ROWS "%s%%'", all->job[i]->id.hash);
}

/* The server's default level could show the rows of prepared transactions. */
static MYSQL_RES *read_committed(struct mariadb *m, struct job *job, const char *columns,
                                 struct writer *condition)
{
    return maria_read_journal(m, job, "READ COMMITTED", columns, condition);
}

void maria_recall(struct connection *c, const struct adoptions *all, struct job *query)
{
    struct writer condition = {0};
    writer_format(&condition, "FALSE");
    maria_match_ids(&condition, all);
    writer_format(&condition, ALL_ROWS);
    MYSQL_RES *rows = read_committed(maria_of(c), query, "entry, name", &condition);
    for (MYSQL_ROW row; rows != NULL && (row = mysql_fetch_row(rows)) != NULL;)
        for (uint32_t i = 0; i < all->n && row[1] != NULL; i++)
            sql_id_row_read(&all->job[i]->id, row[0], row[1], all->job[i]->now_ms,
                            &all->job[i]->evidence);
    mysql_free_result(rows);
}

void maria_check_witness(struct mariadb *m, struct job *survey, struct witness *w)
{
    struct writer condition = {0};
    struct job aside = {0};
    writer_format(&condition, "entry > '%.*s' AND entry <= '%s' ORDER BY entry DESC LIMIT 1",
                  (int)strlen(survey->name.text), w->proof.text, w->proof.text);
    MYSQL_RES *rows = read_committed(m, &aside, "entry", &condition);
    MYSQL_ROW row = rows == NULL ? NULL : mysql_fetch_row(rows);
    if (rows != NULL)
        witness_found(w, row == NULL ? "" : row[0]);
    else if (aside.status != ASSENT_SQL_FAILED) /* An inspection reports an unusable journal. */
        job_fail_like(survey, 0, &aside);
    mysql_free_result(rows);
}

/* With a limit, or it would wait for the row behind the range, which may be prepared. What fails is
 * left to the next survey. */
static void sweep_commits(struct mariadb *m, const struct job *job)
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

/* For a list of keys, the server may choose a scan, which would wait for the rows of prepared
 * transactions. Each row therefore has a statement of its own. */
static void run_deletes(struct mariadb *m, struct writer *deletes)
{
    if (deletes->len == 0)
        return;
    bool good = maria_command(m, "START TRANSACTION;%.*sCOMMIT AND NO CHAIN NO RELEASE",
                              (int)deletes->len, (const char *)deletes->data);
    while (good && mysql_more_results(m->conn))
        good = mysql_next_result(m->conn) == 0;
    m->c.broken |= !good; /* Closing the connection ends the transaction. */
    writer_free(deletes);
}

static void sweep_ids(struct mariadb *m, struct id_page *page)
{
    struct job aside = {0};
    struct writer deletes = {0};
    MYSQL_RES *rows =
        maria_query(m, &aside,
                    "SELECT entry, name < '%s' IS TRUE FROM %s WHERE entry > '%s' AND "
                    "entry < '" SQL_ID_ROWS_END "' ORDER BY entry LIMIT %u",
                    page->now, m->c.setup->journal.text, page->after.text, page->limit);
    for (MYSQL_ROW row; rows != NULL && (row = mysql_fetch_row(rows)) != NULL; page->seen++) {
        /* Applications can write the journal, so a key is checked before it goes into SQL. */
        if (row[0][strspn(row[0], SQL_ID_ROWS "0123456789abcdef")] != '\0')
            continue;
        snprintf(page->after.text, sizeof page->after.text, "%s", row[0]);
        if (*row[1] != '1')
            continue;
        writer_format(&deletes, "DELETE FROM %s WHERE entry = '%s';", m->c.setup->journal.text,
                      row[0]);
        if (++page->expired % DELETED_AT_ONCE == 0)
            run_deletes(m, &deletes);
    }
    run_deletes(m, &deletes);
    mysql_free_result(rows);
}

void maria_sweep(struct mariadb *m, struct job *survey)
{
    if (*survey->proof.text != '\0')
        sweep_commits(m, survey);
    if (survey->page.limit > 0)
        sweep_ids(m, &survey->page);
}
