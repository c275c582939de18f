/* All jobs of a batch share one message and one transaction, because a message costs the server
 * more than any of these statements. The session keeps the statements, and one plan serves all
 * arrays. The server leaves the message at the first error, so those that need the journal come
 * last. */
#include <stdio.h>

#include "participant/database/postgresql/session.h"

#define VERSION_WITH_SET_OPTION 160000

/* A step is a query, or STEP_DEFINE plus a query, or STEP_SETTING. */
enum { STEP_DEFINE = QUERIES, STEP_SETTING = STEP_DEFINE + QUERIES };
enum {
    GID,
    NUMBER,
    OLDEST,
    TIMELINE,
    HAS_ROLE,
    OWNER,
    DATABASE,
    OWN_ROLE,
    OWN_DATABASE,
    HAS_REPLICA
};

static bool needs(const struct job *job, enum query query)
{
    return query == QUERY_BRANCHES    ? asks_for_branch(job)
           : query == QUERY_PREPARING ? asks_for_branch(job) && job_lookup(job)->overdue
           : query == QUERY_IDS       ? asks_for_id(job)
                                      : job_records(job) && job->journaled;
}

/* ---- the message ---- */

/* The server also lists a transaction whose PREPARE TRANSACTION is still waiting for a synchronous
 * standby. No other session can finish that one, so it counts only once its own has let go. */
static void define(const struct postgresql *pg, enum query query, struct writer *text)
{
    if (query == QUERY_BRANCHES)
        writer_format(
            text,
            "PREPARE branches(text[]) AS SELECT gid, transaction, "
            "pg_snapshot_xmin(pg_current_snapshot()), " PG_TIMELINE ", pg_has_role(ownerid, '%s'), "
            "pg_get_userbyid(ownerid), (SELECT datname FROM pg_database WHERE oid = dbid), "
            "current_user, current_database(), " PG_HAS_REPLICA " FROM pg_prepared_xact() "
            "WHERE gid = ANY ((SELECT $1)::text[]) AND CASE "
            "current_setting('synchronous_standby_names') WHEN '' THEN true ELSE NOT EXISTS "
            "(SELECT "
            "FROM pg_stat_get_activity(NULL) WHERE backend_xid = transaction OFFSET 0) END",
            PQserverVersion(pg->conn) < VERSION_WITH_SET_OPTION ? "MEMBER" : "SET");
    else if (query == QUERY_PREPARING)
        writer_format(text, "PREPARE preparing(text[]) AS SELECT gid FROM unnest($1) gid, "
                            "pg_stat_get_activity(NULL) WHERE state = 'active' AND "
                            "query ILIKE '%%PREPARE TRANSACTION ''' || gid || '%%'");
    else if (query == QUERY_IDS)
        writer_format(text,
                      "PREPARE ids(text[]) AS SELECT entry, name FROM unnest((SELECT $1)) p, "
                      "LATERAL (SELECT * FROM %s WHERE entry > p AND entry < p || '.' OFFSET 0) r",
                      pg->c.setup->journal.text);
    else
        pg_define_record(pg, text);
}

static struct writer *begin_step(struct postgresql *pg, unsigned step, struct writer *text)
{
    if (pg->steps.len > 0)
        writer_u8(text, ';');
    writer_u8(&pg->steps, (uint8_t)step);
    return text;
}

/* Without the settings, a plan that was made for an empty journal would read all of a full one. */
static void begin_query(struct postgresql *pg, enum query query, struct writer *text)
{
    static const char *const names[QUERIES] = {"branches", "preparing", "ids", "record"};
    if (query == QUERY_IDS) {
        writer_format(begin_step(pg, STEP_SETTING, text), "SET LOCAL jit = off");
        writer_format(begin_step(pg, STEP_SETTING, text), "SET LOCAL enable_seqscan = off");
    }
    if (!pg->query_parsed[query])
        define(pg, query, begin_step(pg, STEP_DEFINE + query, text));
    writer_format(begin_step(pg, query, text), "EXECUTE %s('{", names[query]);
}

static void append_query(struct postgresql *pg, enum query query, struct writer *text)
{
    uint32_t elements = 0;
    for (uint32_t i = 0; i < pg->c.batch.n; i++) {
        const struct job *job = pg->c.batch.job[i];
        if (!needs(job, query))
            continue;
        if (elements++ == 0)
            begin_query(pg, query, text);
        else
            writer_u8(text, ',');
        if (query == QUERY_BRANCHES || query == QUERY_PREPARING)
            writer_format(text, "%s", job->name.text);
        else if (query == QUERY_IDS)
            writer_format(text, SQL_ID_ROWS "%s", job_lookup(job)->id.hash);
        else
            pg_append_rows(job, text);
    }
    if (elements > 0)
        writer_format(text, "}')");
}

/* ---- the answers ---- */

static void take_branch(struct job *job, const PGresult *found)
{
    int row = 0;
    while (row < PQntuples(found) && strcmp(PQgetvalue(found, row, GID), job->name.text) != 0)
        row++;
    job_lookup(job)->absent = row == PQntuples(found);
    if (job_lookup(job)->absent) {
        job_fail(job, ASSENT_SQL_FAILED,
                 "nothing is prepared as '%s': PREPARE TRANSACTION was not run in this database, "
                 "or it rolled back after an earlier error, or the branch was aborted or timed out",
                 job->name.text);
    } else if (*PQgetvalue(found, row, HAS_ROLE) != 't' ||
               strcmp(PQgetvalue(found, row, DATABASE), PQgetvalue(found, row, OWN_DATABASE)) !=
                   0) {
        job_fail(
            job, ASSENT_SQL_FAILED,
            "the branch is a transaction of role %s in database %s, but the participant can finish "
            "only those of %s and of roles that it can set, in %s",
            PQgetvalue(found, row, OWNER), PQgetvalue(found, row, DATABASE),
            PQgetvalue(found, row, OWN_ROLE), PQgetvalue(found, row, OWN_DATABASE));
    } else { /* The list has 32 bits of the number. The oldest running transaction has the rest. */
        const unsigned long long number = strtoull(PQgetvalue(found, row, NUMBER), NULL, 10),
                                 oldest = strtoull(PQgetvalue(found, row, OLDEST), NULL, 10);
        job->proof.kind = PROOF_TRANSACTION_ID;
        snprintf(job->proof.text, sizeof job->proof.text, "%llu/%s",
                 oldest + (uint32_t)(number - oldest), PQgetvalue(found, row, TIMELINE));
        job->replicated = *PQgetvalue(found, row, HAS_REPLICA) == 'f';
    }
    job->prepared = job->status == ASSENT_OK;
}

static void take_result(struct postgresql *pg, unsigned step, const PGresult *found)
{
    if (step >= STEP_DEFINE && step < STEP_SETTING)
        pg->query_parsed[step - STEP_DEFINE] = true;
    for (uint32_t i = 0; i < pg->c.batch.n; i++) {
        struct job *job = pg->c.batch.job[i];
        if (step == QUERY_BRANCHES && asks_for_branch(job))
            take_branch(job, found);
        for (int row = 0; step == QUERY_PREPARING && asks_for_branch(job) && row < PQntuples(found);
             row++)
            job_lookup(job)->preparing |= strcmp(PQgetvalue(found, row, GID), job->name.text) == 0;
        for (int row = 0; step == QUERY_IDS && asks_for_id(job) && row < PQntuples(found); row++)
            sql_id_row_read(&job_lookup(job)->id, PQgetvalue(found, row, 0),
                            PQgetvalue(found, row, 1), job_lookup(job)->now_ms,
                            &job_lookup(job)->evidence);
    }
}

/* The error concerns the current step and all later ones. A commit does without a journal that is
 * unusable or locked, since the holder of the lock may be waiting for that commit. */
static void take_error(struct postgresql *pg, const PGresult *result)
{
    struct job error = {0};
    pg_fail(pg, &error, result, false);
    for (; pg->received < pg->steps.len; pg->received++) {
        const unsigned step = pg->steps.data[pg->received];
        for (uint32_t i = 0; step < QUERIES && i < pg->c.batch.n; i++) {
            struct job *job = pg->c.batch.job[i];
            if (!needs(job, step))
                continue;
            if (!pg->c.broken && step == QUERY_RECORD)
                job->journaled = false;
            else
                job_fail_like(job, 0, &error);
        }
    }
}

static enum exchange go_on(struct postgresql *pg, bool open)
{
    const int unsent = open ? PQflush(pg->conn) : -1;
    while (unsent >= 0 && !pg->c.broken && !PQisBusy(pg->conn)) {
        PGresult *result = PQgetResult(pg->conn);
        if (result == NULL && pg->received == pg->steps.len)
            return EXCHANGE_OVER;
        if (pg_is_good(result) && pg->received < pg->steps.len)
            take_result(pg, pg->steps.data[pg->received++], result);
        else
            take_error(pg, result);
        PQclear(result);
    }
    if (unsent < 0)
        take_error(pg, NULL);
    return pg->c.broken ? EXCHANGE_OVER : unsent > 0 ? EXCHANGE_WRITES : EXCHANGE_READS;
}

enum exchange pg_send_batch(struct connection *c)
{
    struct postgresql *pg = pg_of(c);
    struct writer text = {0};
    pg->steps.len = pg->received = 0;
    writer_format(begin_step(pg, STEP_SETTING, &text),
                  "SET TRANSACTION ISOLATION LEVEL READ COMMITTED");
    for (enum query query = 0; query < QUERIES; query++)
        append_query(pg, query, &text);
    writer_u8(&text, '\0');
    const enum exchange progress =
        pg->steps.len == 1 ? EXCHANGE_OVER
                           : go_on(pg, PQsendQuery(pg->conn, (const char *)text.data) != 0);
    writer_free(&text);
    return progress;
}

/* The TLS library may hold the rest of a record, which the socket does not show. */
enum exchange pg_receive_batch(struct postgresql *pg)
{
    enum exchange progress = go_on(pg, PQconsumeInput(pg->conn) != 0);
    if (progress != EXCHANGE_OVER && PQsslInUse(pg->conn))
        progress = go_on(pg, PQconsumeInput(pg->conn) != 0);
    return progress;
}
