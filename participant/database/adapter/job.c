#include "participant/database/adapter/job.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "lib/base/mutant.h"
#include "lib/wire/ops_codec.h"
#include "lib/base/text.h"

/* Of all statements together; the rest of RESULTS_BYTES_MAX is for what stands around each. */
#define ROWS_BYTES_MAX (VALUE_BYTES_MAX - 16u)

struct job *job_new(enum job_kind kind, struct sql_name name)
{
    struct job *job = xcalloc(1, sizeof *job);
    job->kind = kind;
    job->name = name;
    return job;
}

static void free_run(struct run_job *run)
{
    for (uint32_t i = 0; i < run->statements; i++)
        free(run->statement[i].parameter);
    free(run->statement);
    free(run->id_row);
    ops_free(&run->ops);
    writer_free(&run->results);
    writer_free(&run->values);
    writer_free(&run->types);
}

static void free_scan(struct scan_job *scan)
{
    free(scan->witness);
    if (scan->mark != NULL)
        writer_free(&scan->mark->position);
    free(scan->mark);
    free(scan->found);
    writer_free(&scan->due_rows);
    writer_free(&scan->problems);
    writer_free(&scan->notices);
}

static void free_sample(struct sample_job *sample)
{
    writer_free(&sample->sought);
    writer_free(&sample->found);
    writer_free(&sample->waits);
    writer_free(&sample->prepared);
}

void job_free(struct job *job)
{
    if (job == NULL)
        return;
    if (job->kind == JOB_RUN)
        free_run(job_run(job));
    else if (job->kind == JOB_SCAN)
        free_scan(job_scan(job));
    else if (job->kind == JOB_SAMPLE)
        free_sample(job_sample(job));
    blob_unref(job->call.payload);
    free(job);
}

void job_rewind(struct job *job)
{
    job->status = ASSENT_OK;
    job->cause = (struct abort_cause){0};
    *job->detail = '\0';
    job->answered = job->unsettled = job->replicated = job->again = job->prepared = false;
    job->call.retry = JOB_RETRY_NEVER;
    job->call.retry_after_us = 0;
    if (job->kind == JOB_RUN) {
        struct run_job *run = job_run(job);
        run->done = run->columns = 0;
        run->results.len = run->values.len = run->types.len = 0;
    } else if (job->kind == JOB_LOOKUP) {
        struct lookup_job *lookup = job_lookup(job);
        lookup->absent = lookup->id_is_new = lookup->preparing = false;
    }
}

bool job_awaits_replica(const struct job *job)
{
    if (job == NULL || job->status != ASSENT_OK || job->replicated)
        return false;
    if (MUTANT(REPLICA_LACKS_VOTE) && job->prepared)
        return false;
    if (MUTANT(REPLICA_LACKS_COMMIT) && job->kind == JOB_COMMIT)
        return false;
    if (MUTANT(REPLICA_LACKS_AUDITED) && job->kind == JOB_SCAN)
        return false;
    if (job->kind == JOB_RUN || job->kind == JOB_LOOKUP)
        return job->prepared;
    return job->kind == JOB_COMMIT ? !job_records(job) || job->answered
                                   : job->kind == JOB_SCAN && job_scan(job)->audits;
}

const char *job_name(enum job_kind kind)
{
    static const char *const names[] = {"RUN", "ADOPT", "COMMIT", "ROLLBACK", "SURVEY", "SAMPLE"};
    return names[kind];
}

/* Servers end their sentences with a line feed, and indent further lines. */
__attribute__((format(printf, 2, 0))) static void one_line(struct writer *out, const char *format,
                                                           va_list args)
{
    char text[2 * DETAIL_BYTES_MAX], *to = text;
    vsnprintf(text, sizeof text, format, args);
    for (const char *from = text; *from != '\0';) {
        size_t gap = strspn(from, "\n\t");
        from += gap;
        if (*from != '\0')
            *to++ = gap > 0 ? ' ' : *from++;
    }
    text_clean(bytes_of(text, (size_t)(to - text)), DETAIL_BYTES_MAX, false, out);
}

bool job_fail(struct job *job, assent_status status, const char *format, ...)
{
    struct writer line = {0};
    va_list args;
    if (job->status != ASSENT_OK)
        return false;
    va_start(args, format);
    one_line(&line, format, args);
    va_end(args);
    writer_u8(&line, 0);
    job->status = status;
    job->cause = (struct abort_cause){0};
    memcpy(job->detail, line.data, line.len);
    writer_free(&line);
    return false;
}

bool job_fail_at(struct job *job, uint32_t op, assent_status status, const char *format, ...)
{
    char why[2 * DETAIL_BYTES_MAX];
    va_list args;
    if (job->status != ASSENT_OK)
        return false;
    va_start(args, format);
    vsnprintf(why, sizeof why, format, args);
    va_end(args);
    if (op == 0)
        return job_fail(job, status, "%s", why);
    job_fail(job, status, "statement %u: %s", op, why);
    job->cause.op = op;
    return false;
}

static bool fail_with(struct job *job, assent_status status, struct abort_cause cause,
                      const char *why)
{
    if (job->status != ASSENT_OK)
        return false;
    job_fail_at(job, cause.op, status, "%s", why);
    job->cause = cause;
    return false;
}

bool job_fail_like(struct job *job, uint32_t op, const struct job *failed)
{
    struct abort_cause cause = failed->cause;
    cause.op = op;
    return fail_with(job, failed->status, cause, failed->detail);
}

bool job_too_slow(struct job *job)
{
    const struct abort_cause cause = {.kind = ABORT_TOO_SLOW};
    return fail_with(job, ASSENT_TIMED_OUT, cause,
                     "the database took too long, and its work was cancelled");
}

bool job_uncombinable(struct job *job, uint32_t op)
{
    const struct abort_cause cause = {.kind = ABORT_UNCOMBINABLE, .op = op};
    return fail_with(job, ASSENT_OVERLOADED, cause,
                     "its table is not known to be safe for combining");
}

bool job_server_error(struct job *job, assent_status status, const char *state,
                      const char *sentence, bool in_statement)
{
    char where[32] = "";
    if (job->status != ASSENT_OK)
        return false;
    if (in_statement)
        snprintf(where, sizeof where, " in statement %u", job_run(job)->done + 1);
    job_fail(job, status, "SQLSTATE %.5s%s: %s", state, where, sentence);
    job->cause.op = in_statement ? job_run(job)->done + 1 : 0;
    snprintf(job->cause.sqlstate, sizeof job->cause.sqlstate, "%.5s", state);
    return false;
}

void job_problem(struct job *job, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    one_line(&job_scan(job)->problems, format, args);
    va_end(args);
    writer_u8(&job_scan(job)->problems, '\n');
}

void job_notice(struct job *job, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    one_line(&job_scan(job)->notices, format, args);
    va_end(args);
    writer_u8(&job_scan(job)->notices, '\n');
}

bool job_value(struct job *job, assent_type type, struct bytes data)
{
    struct run_job *run = job_run(job);
    if (type == ASSENT_NUMBER && !sql_is_number(data)) /* NaN; zeros that fill it up */
        type = ASSENT_TEXT;
    if (data.len <= ROWS_BYTES_MAX)
        sql_value_write(&run->values, type, data);
    return (data.len <= ROWS_BYTES_MAX &&
            run->results.len + run->values.len + run->types.len <= ROWS_BYTES_MAX) ||
           job_fail_at(job, run->done + 1, ASSENT_TOO_LARGE,
                       "one database may return at most 1 MiB of rows per transaction: "
                       "select less data");
}

bool job_column(struct job *job, const char *name, enum sql_column type)
{
    struct run_job *run = job_run(job);
    run->columns++;
    if (type != COLUMN_PLAIN && run->columns < KEY_BYTES_MAX) {
        while (run->types.len < run->columns)
            writer_u8(&run->types, run->types.len == 0 ? '-' : COLUMN_PLAIN);
        writer_u8(&run->types, (uint8_t)type);
    }
    return job_value(job, ASSENT_TEXT, bytes_of_text(name));
}

void job_statement_done(struct job *job, uint64_t count)
{
    struct run_job *run = job_run(job);
    struct writer rows = {0};
    int64_t expected = run->statement[run->done++].expect_rows;
    if (expected != ASSENT_ANY_ROWS && (uint64_t)expected != count)
        job_fail_at(job, run->done, ASSENT_CHECK_FAILED,
                    "expected %" PRId64 " row%s, found %" PRIu64, expected,
                    expected == 1 ? "" : "s", count);
    sql_rows_write(&rows, count, run->columns, writer_view(&run->values));
    writer_bytes(&run->results, writer_view(&rows));
    writer_bytes(&run->results, run->types.len > 0 ? writer_view(&run->types) : bytes_of_text("-"));
    writer_free(&rows);
    run->columns = 0;
    run->values.len = run->types.len = 0;
}

void job_found(struct job *job, struct bytes name, bool here)
{
    struct scan_job *scan = job_scan(job);
    if ((scan->listed & (scan->listed + 1)) == 0) /* The array doubles when it is full. */
        scan->found = xrealloc(scan->found, (2 * (size_t)scan->listed + 1) * sizeof *scan->found);
    struct found *found = &scan->found[scan->listed++];
    *found = (struct found){.here = here};
    if (name.len < sizeof found->name.text && memchr(name.data, '\0', name.len) == NULL)
        memcpy(found->name.text, name.data, name.len);
}

void job_waits(struct job *job, const char *const row[JOB_WAIT_COLUMNS])
{
    struct lock_wait wait = {.waiter = strtoull(row[0], NULL, 10),
                             .holder = strtoull(row[1], NULL, 10),
                             .instance = bytes_hash(bytes_of_text(row[2])),
                             .is_prepared = strcmp(row[1], "0") == 0,
                             .is_queued = strcmp(row[5], "1") == 0};
    snprintf(wait.holder_name.text, sizeof wait.holder_name.text, "%s", row[3]);
    snprintf(wait.description, sizeof wait.description, "%s", row[4]);
    writer_raw(&job_sample(job)->waits, &wait, sizeof wait);
}

void job_found_session(struct job *job, uint64_t session, uint64_t reported)
{
    const struct found_session found = {session, reported};
    writer_raw(&job_sample(job)->found, &found, sizeof found);
}

struct blob *job_results(const struct job *job, bool restamped)
{
    const struct run_job *run = job_run(job);
    if (job->call.payload != NULL)
        return results_encode(&(struct result){.found = true,
                                               .key = bytes_of_text("-"),
                                               .value = writer_view(&run->results)},
                              1);
    struct reader rows = reader_of(writer_view(&run->results));
    struct result *result = xcalloc((size_t)run->ops.n + 1, sizeof *result);
    uint32_t n = 0;
    for (uint32_t i = 0; i < run->ops.n; i++) {
        if (run->ops.op[i].kind == OP_GUARD)
            continue;
        result[n] = (struct result){.op = i, .found = true};
        result[n].value = reader_bytes(&rows, VALUE_BYTES_MAX);
        result[n++].key = reader_bytes(&rows, KEY_BYTES_MAX);
    }
    if (job->proof.kind != PROOF_JOURNAL_ROW || restamped)
        result[n++] = (struct result){.op = run->ops.n - 1,
                                      .found = true,
                                      .key = bytes_of_text(JOB_PROOF_KEY),
                                      .value = bytes_of_text(job->proof.text)};
    struct blob *results = results_encode(result, n);
    free(result);
    return results;
}

uint32_t job_add_witness(struct job *job, const struct witness *w)
{
    struct scan_job *scan = job_scan(job);
    scan->witness = xrealloc(scan->witness, (scan->witnesses + 1) * sizeof *w);
    scan->witness[scan->witnesses] = *w;
    return scan->witnesses++;
}

void witness_numbered(struct witness *w, bool is_on_timeline, const char *status)
{
    w->is_on_timeline = is_on_timeline;
    w->numbered = status == NULL                     ? FATE_UNKNOWN
                  : strcmp(status, "committed") == 0 ? FATE_COMMITTED
                  : strcmp(status, "aborted") == 0   ? FATE_ROLLED_BACK
                                                     : FATE_UNKNOWN;
    witness_found(w, is_on_timeline && (status == NULL || w->numbered == FATE_COMMITTED)
                         ? w->proof.text
                         : "");
}

void witness_found(struct witness *w, const char *key)
{
    snprintf(w->survivor.text, sizeof w->survivor.text, "%s", key);
    w->fate = strcmp(key, w->proof.text) == 0 ? FATE_COMMITTED : FATE_ROLLED_BACK;
}
