/* An application's role may be unable to write the journal, so the participant records a branch
 * itself, just before COMMIT PREPARED. That needs no sync: the record precedes the commit in the
 * write-ahead log, so every server that has the commit also has the record. */
#include <stdio.h>

#include "participant/database/postgresql/session.h"

#define ID_ROWS_AFTER "entry > $1 AND entry < '" SQL_ID_ROWS_END "'"

/* Returns false if the journal cannot be used, or if `query` has failed. */
static bool record(struct postgresql *pg, const struct adoptions *all, const char *sync,
                   struct job *query)
{
    struct writer rows = {0};
    struct job aside = {0};
    char define[QUERY_BYTES];
    snprintf(define, sizeof define,
             "INSERT INTO %s SELECT split_part(r, '/', 2), "
             "split_part(r, '/', 3) FROM unnest((SELECT $1::text[])) r WHERE (SELECT set_config("
             "'synchronous_commit', $2, true)) <> 'off' OR split_part(r, '/', 1) = ANY "
             "(ARRAY(SELECT gid FROM pg_prepared_xact())) ON CONFLICT DO NOTHING",
             pg->c.setup->journal.text);
    for (uint32_t i = 0; i < all->n; i++) {
        const struct job *job = all->job[i];
        const char *name = job->name.text;
        writer_format(&rows, "%c%s/%s/%s", i == 0 ? '{' : ',', name, name, name);
        if (*job->row.entry != '\0')
            writer_format(&rows, ",%s/%s/%s", name, job->row.entry, job->row.name);
    }
    writer_raw(&rows, "}", sizeof "}");
    const char *const value[] = {(const char *)rows.data, sync};
    PGresult *result = pg_execute(pg, &pg->record_parsed, "record", define, 2, value);
    if (!pg_is_good(result))
        pg_fail(pg, &aside, result, false);
    PQclear(result);
    writer_free(&rows);
    /* A lock on the journal must not delay the commit, for which its holder may be waiting. */
    if (pg->c.broken)
        job_fail_like(query, 0, &aside);
    return aside.status == ASSENT_OK;
}

void pg_record(struct connection *c, const struct adoptions *all, struct job *query)
{
    const bool written = record(pg_of(c), all, "off", query);
    for (uint32_t i = 0; i < all->n; i++)
        all->job[i]->journaled = written;
}

void pg_recorded(struct job *commit)
{
    if (commit->kind != JOB_ROLLBACK && commit->branch && commit->journaled)
        snprintf(commit->proof.text, sizeof commit->proof.text, "%s", commit->name.text);
}

void pg_record_late(struct postgresql *pg, const struct adoptions *all, struct job *query)
{
    const bool written = all->n > 0 && record(pg, all, "local", query);
    for (uint32_t i = 0; i < all->n; i++) {
        all->job[i]->journaled = written;
        pg_recorded(all->job[i]);
    }
}

PGresult *pg_query_journal(struct postgresql *pg, struct job *job, const char *text,
                           const char *parameter)
{
    struct job aside = {0};
    PGresult *result = pg_query(pg, &aside, text, parameter);
    if (aside.status == ASSENT_SQL_FAILED && !pg->c.broken)
        job->journaled = false;
    else if (result == NULL)
        job_fail_like(job, 0, &aside);
    return result;
}

void pg_parse_recall(struct postgresql *pg, struct job *query)
{
    char define[QUERY_BYTES];
    if (pg->recall_parsed)
        return;
    snprintf(define, sizeof define,
             "PREPARE recall(text[]) AS SELECT entry, name FROM unnest((SELECT $1)) p, "
             "LATERAL (SELECT * FROM %s WHERE entry > p AND entry < p || '.' OFFSET 0) r",
             pg->c.setup->journal.text);
    PGresult *defined = pg_query_journal(pg, query, define, NULL);
    pg->recall_parsed = defined != NULL;
    PQclear(defined);
}

/* Without the setting, a plan that was made for an empty journal would read all of a full one. */
void pg_recall(struct connection *c, const struct adoptions *all, struct job *query)
{
    struct postgresql *pg = pg_of(c);
    struct writer text = {0};
    query->journaled = true;
    pg_parse_recall(pg, query);
    writer_format(&text, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET LOCAL jit = off; "
                         "SET LOCAL enable_seqscan = off; EXECUTE recall('");
    for (uint32_t i = 0; i < all->n; i++)
        writer_format(&text, "%c" SQL_ID_ROWS "%s", i == 0 ? '{' : ',', all->job[i]->id.hash);
    writer_raw(&text, "}')", sizeof "}')");
    PGresult *found =
        pg->recall_parsed ? pg_query_journal(pg, query, (const char *)text.data, NULL) : NULL;
    for (uint32_t i = 0; i < all->n; i++) {
        struct job *job = all->job[i];
        job->journaled = query->journaled;
        for (int row = 0; row < PQntuples(found); row++)
            sql_id_row_read(&job->id, PQgetvalue(found, row, 0), PQgetvalue(found, row, 1),
                            job->now_ms, &job->evidence);
    }
    PQclear(found);
    writer_free(&text);
}

/* The server forgets the status of very old transactions. */
void pg_check_witness(struct postgresql *pg, struct job *survey, struct witness *w)
{
    static const char by_number[] =
        "SELECT CASE WHEN split_part($1, '/', 2) <> " PG_TIMELINE " OR x >= "
        "pg_snapshot_xmax(pg_current_snapshot()) THEN '' WHEN pg_xact_status(x) <> 'committed' "
        "THEN '' ELSE $1 END FROM CAST(split_part($1, '/', 1) AS xid8) x";
    char by_journal[QUERY_BYTES];
    snprintf(by_journal, sizeof by_journal,
             "SELECT max(entry) FROM %s WHERE entry > '%.*s' AND entry <= $1",
             pg->c.setup->journal.text, (int)strlen(survey->name.text), w->proof.text);
    PGresult *found = pg_query_journal(
        pg, survey, proof_is_in_journal(&w->proof) ? by_journal : by_number, w->proof.text);
    if (found != NULL)
        witness_found(w, PQgetvalue(found, 0, 0));
    PQclear(found);
}

static void sweep_ids(struct postgresql *pg, struct id_page *page)
{
    char text[2 * QUERY_BYTES];
    const char *journal = pg->c.setup->journal.text;
    const char *const value[] = {page->after.text, page->now};
    snprintf(text, sizeof text,
             "WITH page AS (SELECT ctid, entry, name COLLATE \"C\" < $2 AS expired FROM %s "
             "WHERE " ID_ROWS_AFTER
             " ORDER BY entry LIMIT %u), gone AS (DELETE FROM %s WHERE ctid = ANY "
             "(ARRAY(SELECT ctid FROM page WHERE expired))) SELECT max(entry), count(*), count(*) "
             "FILTER (WHERE expired), set_config('synchronous_commit', 'off', true) FROM page",
             journal, page->limit, journal);
    PGresult *found = PQexecParams(pg->conn, text, 2, NULL, value, NULL, NULL, 0);
    if (PQntuples(found) == 1) {
        snprintf(page->after.text, sizeof page->after.text, "%s", PQgetvalue(found, 0, 0));
        page->seen = (uint32_t)strtoul(PQgetvalue(found, 0, 1), NULL, 10);
        page->expired = (uint32_t)strtoul(PQgetvalue(found, 0, 2), NULL, 10);
    }
    PQclear(found);
}

/* What fails is left to a later survey. It waits for no standby. */
void pg_sweep(struct postgresql *pg, struct job *survey)
{
    char text[QUERY_BYTES];
    const char *const range[] = {survey->name.text, survey->proof.text};
    if (survey->journaled && survey->page.limit > 0)
        sweep_ids(pg, &survey->page);
    if (*survey->proof.text == '\0')
        return;
    snprintf(text, sizeof text,
             "WITH gone AS (DELETE FROM %s WHERE entry > $1 AND entry < $2) "
             "SELECT set_config('synchronous_commit', 'off', true)",
             pg->c.setup->journal.text);
    PQclear(PQexecParams(pg->conn, text, 2, NULL, range, NULL, NULL, 0));
}
