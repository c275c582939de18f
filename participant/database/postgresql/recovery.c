#include <stdio.h>

#include "participant/database/postgresql/session.h"

/* The view has 32 bits of the number; the oldest transaction under way gives the others. */
void pg_adopt(struct connection *c, struct job *job)
{
    PGresult *found = pg_query(
        (struct postgresql *)c, job,
        "SELECT x + ((transaction::text::int8 - x) & 4294967295) || '/' || " PG_TIMELINE ", "
        "database = current_database() AND (owner = current_user OR "
        "current_setting('is_superuser') = 'on'), "
        "owner, database, current_user, current_database() FROM pg_prepared_xacts, "
        "CAST(pg_snapshot_xmin(pg_current_snapshot())::text AS int8) x WHERE gid = $1",
        job->name.text);
    job->absent = job->status == ASSENT_OK && PQntuples(found) == 0;
    if (PQntuples(found) == 0)
        job_fail(job, ASSENT_SQL_FAILED,
                 "nothing is prepared as '%s': PREPARE TRANSACTION was not run in this database, "
                 "or it rolled back after an earlier error, or the branch was aborted or timed out",
                 job->name.text);
    else if (*PQgetvalue(found, 0, 1) != 't')
        job_fail(
            job, ASSENT_SQL_FAILED,
            "the branch is a transaction of role %s in database %s, but the participant can finish "
            "only those of %s in %s",
            PQgetvalue(found, 0, 2), PQgetvalue(found, 0, 3), PQgetvalue(found, 0, 4),
            PQgetvalue(found, 0, 5));
    else
        snprintf(job->proof.text, sizeof job->proof.text, "%s", PQgetvalue(found, 0, 0));
    job->prepared = job->status == ASSENT_OK;
    PQclear(found);
}

/* A number that is still to come would be an error. */
enum fate pg_find_fate(struct postgresql *pg, struct job *job)
{
    static const char by_number[] =
        "SELECT CASE WHEN split_part($1, '/', 2) = " PG_TIMELINE " AND x < pg_current_xact_id() "
        "THEN pg_xact_status(x) END FROM CAST(split_part($1, '/', 1) AS xid8) x";
    char by_journal[QUERY_BYTES];
    const bool in_journal = proof_is_in_journal(&job->proof);
    const char *journal = pg->c.setup->journal.text;
    if (*job->proof.text == '\0' || (in_journal && *journal == '\0'))
        return FATE_UNKNOWN;
    snprintf(by_journal, sizeof by_journal,
             "SELECT coalesce(min('committed'), 'aborted') FROM %s WHERE entry = $1", journal);
    PGresult *found = pg_query(pg, job, in_journal ? by_journal : by_number, job->proof.text);
    const char *word = found == NULL ? "" : PQgetvalue(found, 0, 0);
    enum fate fate = strcmp(word, "committed") == 0 ? FATE_COMMITTED
                     : strcmp(word, "aborted") == 0 ? FATE_ROLLED_BACK
                                                    : FATE_UNKNOWN;
    PQclear(found);
    return fate;
}

void pg_survey(struct connection *c, struct job *job)
{
    char sweep[QUERY_BYTES];
    PGresult *found = pg_query(
        pg_of(c), job, "SELECT gid, database = current_database() FROM pg_prepared_xacts", NULL);
    for (int i = 0; i < PQntuples(found); i++)
        job_found(job, bytes_of_text(PQgetvalue(found, i, 0)), *PQgetvalue(found, i, 1) == 't');
    PQclear(found);
    if (*job->proof.text == '\0')
        return;
    /* What fails is left to the next survey. It waits for no standby. */
    snprintf(sweep, sizeof sweep,
             "WITH gone AS (DELETE FROM %s WHERE entry > $1 AND entry < $2) "
             "SELECT set_config('synchronous_commit', 'off', true)",
             c->setup->journal.text);
    const char *const range[] = {job->name.text, job->proof.text};
    PQclear(PQexecParams(pg_of(c)->conn, sweep, 2, NULL, range, NULL, NULL, 0));
}
