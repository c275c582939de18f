/* One pipeline has a decision, up to a sync, and then a transaction, up to another. The decision
 * comes first, so it never waits for the transaction's locks. */
#include <stdio.h>

#include "lib/protocol/sql/sql_text.h"
#include "participant/database/postgresql/session.h"

/* At most this much is sent and not answered. That is no more than a socket takes, because libpq
 * keeps all rows that arrive while it waits to send. */
#define AHEAD_BYTES 32768u

/* The steps before STEP_OWN are statements of the participant's that the session keeps. */
enum step {
    STEP_BEGIN,
    STEP_JOURNAL,
    STEP_NUMBER,
    /* A statement may have taken another role, and what that role prepares this one could not
     * finish. Deferred triggers may take one too, so they run before the role is reset. The same
     * step takes back a setting with which the prepare would not wait for a replica. */
    STEP_TRIGGERS,
    STEP_ROLE,
    /* These two follow the prepare, and take back what a function has set. */
    STEP_RESET,
    STEP_SETTINGS,
    STEP_OWN,
    /* These four write the rows of a branch. A sync instead of the transaction block would make
     * the server answer twice. */
    STEP_RECORD_BEGIN = STEP_OWN,
    STEP_RECORD_DEFINE,
    STEP_RECORD,
    STEP_RECORD_COMMIT,
    STEP_FINISH,
    STEP_FINISH_SYNC,
    STEP_ID_ROW, /* It uses the statement of STEP_JOURNAL. */
    STEP_STATEMENT,
    STEP_PREPARE,
    /* This follows the prepare, so that it has a new snapshot at every isolation level. */
    STEP_TRIGGER_CHECK,
    STEP_SYNC,
};

static const char *const own_names[STEP_OWN] = {"begin", "journal", "number",  "triggers",
                                                "role",  "reset",   "settings"};

/* ---- what the session has to know ---- */

static uint32_t own_needed(const struct job *run)
{
    const enum step unused = run->proof.kind == PROOF_JOURNAL_ROW ? STEP_NUMBER : STEP_JOURNAL;
    return ((1U << STEP_OWN) - 1) & ~(1U << unused);
}

/* A cached statement is parsed outside of the transaction, so it would miss a local search_path. */
static bool may_use_cache(const struct job *run)
{
    const struct run_job *sql = job_run(run);
    for (uint32_t i = sql->isolation != NULL; i + 1 < sql->statements; i++)
        if (sql_text_begins(SQL_POSTGRESQL, sql->statement[i].text, "set") ||
            sql_text_names(SQL_POSTGRESQL, sql->statement[i].text, bytes_of_text("set_config")))
            return false;
    return true;
}

bool pg_knows(struct connection *c, const struct job *run)
{
    struct postgresql *pg = pg_of(c);
    pg->uses_cache = may_use_cache(run);
    return (own_needed(run) & ~pg->own_parsed) == 0 &&
           (!pg->uses_cache || statement_cache_knows(&pg->cache, run));
}

void pg_learn(struct connection *c, struct job *run)
{
    struct postgresql *pg = pg_of(c);
    char journal[QUERY_BYTES];
    snprintf(journal, sizeof journal, "INSERT INTO %s VALUES ($1, $2)", c->setup->journal.text);
    const char *const texts[STEP_OWN] = {
        [STEP_BEGIN] = "BEGIN",
        [STEP_JOURNAL] = journal,
        [STEP_NUMBER] = ("SELECT pg_current_xact_id() || '/' || " PG_TIMELINE),
        [STEP_TRIGGERS] = "SET CONSTRAINTS ALL IMMEDIATE",
        [STEP_ROLE] = ("SELECT set_config('role', NULL, false), " PG_BE_SYNCHRONOUS),
        [STEP_RESET] = "RESET ALL",
        [STEP_SETTINGS] = pg_settings};
    for (int i = 0; i < STEP_OWN && run->status == ASSENT_OK; i++) {
        if (((own_needed(run) & ~pg->own_parsed) >> i & 1) == 0)
            continue;
        PGresult *result = PQprepare(pg->conn, own_names[i], texts[i], 0, NULL);
        if (pg_is_good(result))
            pg->own_parsed |= 1U << i;
        else
            pg_fail(pg, run, result, false);
        PQclear(result);
    }
    if (run->status == ASSENT_OK && pg->uses_cache)
        statement_cache_learn(&pg->cache, c, run);
}

/* ---- sending ---- */

static void plan_finish(struct postgresql *pg, const struct job *job)
{
    for (enum step step = job_records(job) && job->journaled ? STEP_RECORD_BEGIN : STEP_FINISH;
         step <= STEP_FINISH_SYNC; step++)
        if (step != STEP_RECORD_DEFINE || !pg->query_parsed[QUERY_RECORD])
            writer_u8(&pg->steps, (uint8_t)step);
}

static void plan_run(struct writer *steps, const struct job *run, uint32_t tables)
{
    const struct run_job *sql = job_run(run);
    bool calls = false;
    writer_u8(steps, STEP_BEGIN);
    if (sql->isolation != NULL) /* It has to come before any other statement. */
        writer_u8(steps, STEP_STATEMENT);
    writer_u8(steps, run->proof.kind == PROOF_JOURNAL_ROW ? STEP_JOURNAL : STEP_NUMBER);
    if (sql->group) /* No member may satisfy the deferred constraint of another. */
        writer_u8(steps, STEP_TRIGGERS);
    for (uint32_t i = 0; i < sql->id_rows && run->proof.kind == PROOF_JOURNAL_ROW; i++)
        writer_u8(steps, STEP_ID_ROW);
    for (uint32_t i = sql->isolation != NULL; i < sql->statements; i++) {
        writer_u8(steps, STEP_STATEMENT);
        calls = calls || sql_text_may_call(SQL_POSTGRESQL, sql->statement[i].text);
    }
    writer_raw(steps, (const uint8_t[]){STEP_TRIGGERS, STEP_ROLE, STEP_PREPARE}, 3);
    for (uint32_t i = 0; i < tables; i++)
        writer_u8(steps, STEP_TRIGGER_CHECK);
    if (calls)
        writer_raw(steps, (const uint8_t[]){STEP_RESET, STEP_SETTINGS}, 2);
    writer_u8(steps, STEP_SYNC);
}

static bool send_named(struct postgresql *pg, const char *verb, const char *more,
                       const struct job *job)
{
    char text[QUERY_BYTES];
    snprintf(text, sizeof text, "%s %s '%s'", verb, more, job->name.text);
    return PQsendQueryParams(pg->conn, text, 0, NULL, NULL, NULL, NULL, 0) != 0;
}

static bool send_record_step(struct postgresql *pg, enum step step)
{
    struct writer text = {0};
    int sent;
    if (step == STEP_RECORD) {
        const char *rows = pg_rows_of(pg->c.finish, &text);
        sent = PQsendQueryPrepared(pg->conn, "record", 1, &rows, NULL, NULL, 0);
    } else {
        if (step == STEP_RECORD_DEFINE)
            pg_define_record(pg, &text);
        else
            writer_format(&text, step == STEP_RECORD_BEGIN ? "BEGIN ISOLATION LEVEL READ COMMITTED"
                                                           : "COMMIT");
        writer_u8(&text, '\0');
        sent = PQsendQueryParams(pg->conn, (const char *)text.data, 0, NULL, NULL, NULL, NULL, 0);
    }
    writer_free(&text);
    return sent != 0;
}

static bool send_step(struct postgresql *pg, enum step step)
{
    const struct job *run = pg->c.job;
    if (step >= STEP_RECORD_BEGIN && step < STEP_FINISH)
        return send_record_step(pg, step);
    if (step == STEP_FINISH)
        return send_named(pg, job_name(pg->c.finish->kind), "PREPARED", pg->c.finish);
    if (step == STEP_ID_ROW) {
        const struct sql_id_row *row = &job_run(run)->id_row[pg->id_rows_sent++];
        return PQsendQueryPrepared(pg->conn, own_names[STEP_JOURNAL], 2,
                                   (const char *[]){row->entry, row->name}, NULL, NULL, 0) != 0;
    }
    if (step == STEP_FINISH_SYNC || step == STEP_SYNC)
        return PQpipelineSync(pg->conn) != 0;
    if (step == STEP_PREPARE)
        return send_named(pg, "PREPARE", "TRANSACTION", run);
    if (step == STEP_TRIGGER_CHECK)
        return pg_send_trigger_check(pg, &pg->c.tables.table[pg->tables_sent++]);
    if (step == STEP_STATEMENT)
        return pg_send_statement(pg, &job_run(run)->statement[pg->statements_sent++]);
    const char *const value[] = {step == STEP_SETTINGS ? pg->name : run->proof.text,
                                 run->name.text};
    const int values = step == STEP_JOURNAL ? 2 : step == STEP_SETTINGS;
    return PQsendQueryPrepared(pg->conn, own_names[step], values, value, NULL, NULL, 0) != 0;
}

/* Includes what stands around the statement in messages. */
static size_t size_of(const struct sql_statement *s)
{
    size_t size = 64 + s->text.len;
    for (uint32_t i = 0; i < s->parameters; i++)
        size += 16 + s->parameter[i].len;
    return size;
}

static bool send_some(struct postgresql *pg)
{
    for (size_t ahead = 0; pg->sent < pg->steps.len; pg->sent++) {
        const enum step step = pg->steps.data[pg->sent];
        if (step == STEP_STATEMENT) {
            const size_t size = size_of(&job_run(pg->c.job)->statement[pg->statements_sent]);
            if (ahead > 0 && ahead + size > AHEAD_BYTES)
                return PQsendFlushRequest(pg->conn) != 0;
            ahead += size;
        }
        if (!send_step(pg, step))
            return false;
    }
    return true;
}

/* ---- receiving ---- */

/* After an error, the server skips the commit, and pg_settle() has it repeated without a record. */
static void take_record(struct postgresql *pg, enum step step, const PGresult *result)
{
    struct job error = {0};
    if (pg_is_good(result))
        pg->query_parsed[QUERY_RECORD] |= step == STEP_RECORD_DEFINE;
    else if (PQresultStatus(result) != PGRES_PIPELINE_ABORTED)
        pg_fail(pg, &error, result, false);
}

static void take_finish(struct postgresql *pg, struct job *job, const PGresult *result)
{
    const char *state = pg_field(result, PG_DIAG_SQLSTATE);
    pg->other_owner = strcmp(state, "42501") == 0;
    pg->unrecorded = PQresultStatus(result) == PGRES_PIPELINE_ABORTED;
    if (pg_is_good(result))
        job_finish(job)->fate = job->kind == JOB_COMMIT ? FATE_COMMITTED : FATE_ROLLED_BACK;
    else if (pg->unrecorded || pg->other_owner || strcmp(state, "42704") == 0)
        job->unsettled = true; /* With 42704, it does not exist. */
    else
        pg_fail(pg, job, result, false);
    if (job_finish(job)->fate == FATE_COMMITTED)
        pg_recorded(job);
}

static void take_result(struct postgresql *pg, enum step step, PGresult *result)
{
    struct job *run = pg->c.job;
    const ExecStatusType status = PQresultStatus(result);
    if (step >= STEP_RECORD_BEGIN && step < STEP_FINISH) {
        take_record(pg, step, result);
    } else if (step == STEP_FINISH) {
        take_finish(pg, pg->c.finish, result);
    } else if (status != PGRES_SINGLE_TUPLE && !pg_is_good(result)) {
        if (status != PGRES_PIPELINE_ABORTED)
            pg_fail(pg, run, result, step == STEP_STATEMENT);
    } else if (step == STEP_STATEMENT) {
        pg->rows += (uint64_t)PQntuples(result);
        pg->c.broken = !pg_take_rows(run, result);
        if (pg_is_good(result))
            job_statement_done(run,
                               pg->rows > 0 ? pg->rows : strtoull(PQcmdTuples(result), NULL, 10));
    } else if (step == STEP_TRIGGER_CHECK) {
        if (PQntuples(result) > 0)
            group_tables_changed(&pg->c, pg->tables_received);
        pg->tables_received++;
    } else if (step == STEP_NUMBER) {
        run->proof = proof_by_transaction_id(PQgetvalue(result, 0, 0));
    } else if (step == STEP_PREPARE) {
        /* In a failed transaction it would succeed too, with the tag ROLLBACK. */
        run->prepared = strcmp(PQcmdStatus(result), "PREPARE TRANSACTION") == 0;
    }
}

static void take_sync(struct postgresql *pg, enum step step, const PGresult *result)
{
    struct job *job = step == STEP_FINISH_SYNC ? pg->c.finish : pg->c.job;
    if (PQresultStatus(result) != PGRES_PIPELINE_SYNC) {
        pg_fail(pg, job, result, false);
        pg->c.broken = true;
        return;
    }
    job->answered = true;
    job->replicated = !pg->unreplicated && !job->unsettled;
    if (step == STEP_FINISH_SYNC)
        pg->unreplicated = false;
}

/* Takes the answers that have arrived. Rows come one by one, so that too many of them do not fill
 * the memory. Returns whether it took any. */
static bool take_answers(struct postgresql *pg)
{
    bool any = false;
    while (!pg->c.broken && pg->received < pg->sent) {
        const enum step step = pg->steps.data[pg->received];
        const bool syncs = step == STEP_FINISH_SYNC || step == STEP_SYNC;
        if (!pg->reading && step == STEP_STATEMENT)
            PQsetSingleRowMode(pg->conn);
        pg->reading = true;
        if (PQisBusy(pg->conn))
            break;
        PGresult *result = PQgetResult(pg->conn);
        if (syncs)
            take_sync(pg, step, result);
        else if (result != NULL)
            take_result(pg, step, result);
        if (syncs || result == NULL) {
            pg->received++;
            pg->reading = false;
            pg->rows = 0;
        }
        PQclear(result);
        any = true;
    }
    return any;
}

static void run_ends(struct postgresql *pg, struct job *run)
{
    if (!run->prepared)
        job_fail(run, ASSENT_SQL_FAILED, "the server rolled back instead of preparing");
    if (pg->unreplicated)
        job_fail(run, ASSENT_UNREACHABLE, PG_WAIT_CANCELLED);
    if (run->status == ASSENT_OK)
        group_tables_confirm(&pg->c.tables);
    run->unsettled = !pg->c.broken && PQtransactionStatus(pg->conn) != PQTRANS_IDLE;
    run->prepared |= pg->c.broken;
}

static enum exchange end(struct postgresql *pg)
{
    struct connection *c = &pg->c;
    c->broken = c->broken || pg->received < pg->steps.len || PQexitPipelineMode(pg->conn) == 0;
    if (c->finish != NULL && (!c->finish->answered || (c->broken && c->finish->unsettled))) {
        c->finish->unsettled = false;
        pg_fail(pg, c->finish, NULL, false);
    }
    if (c->job != NULL && !c->job->answered)
        pg_fail(pg, c->job, NULL, false);
    if (c->job != NULL)
        run_ends(pg, c->job);
    return EXCHANGE_OVER;
}

static enum exchange go_on(struct postgresql *pg)
{
    if (pg->c.broken || pg->received == pg->steps.len ||
        (pg->received == pg->sent && !send_some(pg)))
        return end(pg);
    const int unsent = PQflush(pg->conn);
    return unsent < 0 ? end(pg) : unsent > 0 ? EXCHANGE_WRITES : EXCHANGE_READS;
}

enum exchange pg_send(struct connection *c)
{
    struct postgresql *pg = pg_of(c);
    pg->steps.len = pg->sent = pg->received = pg->statements_sent = pg->id_rows_sent = 0;
    pg->tables_sent = pg->tables_received = 0;
    pg->unreplicated = pg->stale = false;
    if (c->finish != NULL)
        plan_finish(pg, c->finish);
    if (c->job != NULL)
        plan_run(&pg->steps, c->job, c->tables.n);
    c->broken |= PQenterPipelineMode(pg->conn) == 0;
    return go_on(pg);
}

enum exchange pg_receive(struct connection *c)
{
    enum { TLS_READS_MAX = 4 };
    struct postgresql *pg = pg_of(c);
    if (c->batch.n > 0)
        return pg_receive_batch(pg);
    bool open = PQconsumeInput(pg->conn) != 0, took = take_answers(pg);
    /* The TLS library may hold the rest of a record, which the socket does not show. */
    for (int i = 0; i < TLS_READS_MAX && open && (took || i == 0) && pg->received < pg->sent &&
                    PQsslInUse(pg->conn);
         i++) {
        open = PQconsumeInput(pg->conn) != 0;
        took = take_answers(pg);
    }
    c->broken |= !open;
    return go_on(pg);
}

/* A statement is tried again if it was cached and its table has changed. */
void pg_settle(struct connection *c, struct job *job)
{
    struct postgresql *pg = pg_of(c);
    if (job->kind != JOB_RUN && pg->unrecorded) {
        c->broken |= pg_rows(pg, job, "ROLLBACK", NULL) < 0;
        job_fail(job, ASSENT_UNREACHABLE, "it was not sent");
        job_finish(job)->records = job->journaled = false;
        job->again = !c->broken;
        return;
    }
    if (job->kind != JOB_RUN) {
        if (pg->other_owner)
            pg_finish_as_owner(&pg->c, job);
        else
            job_finish(job)->fate = pg_find_fate(pg, job);
        if (job->kind == JOB_COMMIT && job_finish(job)->fate == FATE_COMMITTED && job->branch &&
            job->journaled)
            pg_record_late(pg, job);
        if (job_finish(job)->fate == FATE_ROLLED_BACK)
            pg_refute(pg, job, &job_finish(job)->row);
        return;
    }
    if (pg_rows(pg, job, "ROLLBACK", NULL) < 0) {
        c->broken = true;
        return;
    }
    if (pg->stale)
        statement_cache_forget(&pg->cache);
    job->again = pg->stale && pg->uses_cache && ++job->repeats <= JOB_REPEATS_MAX;
}
