/* The operations of a database (kind.h). Its part of a transaction is either statements or an
 * application's branches. */
#include "lib/protocol/sql/sql_text.h"
#include "participant/database/adapter/part.h"

static void start(struct adapter *l)
{
    successor_start(l);
    survey_timer(l);
}

static void read_ops(const struct adapter *l, struct part *p)
{
    if (!p->job->branch)
        p->piece[0].proof = p->job->proof = adapter_journal_key(l, p->prepare_ts);
}

static void read_statements(const struct adapter *l, struct job *job)
{
    job_run(job)->statement =
        xcalloc((size_t)job_run(job)->ops.n + 1, sizeof *job_run(job)->statement);
    for (uint32_t i = 0; i < job_run(job)->ops.n && job->status == ASSENT_OK; i++) {
        const struct op *op = &job_run(job)->ops.op[i];
        if (op->kind == OP_GUARD)
            continue;
        struct sql_statement *s = &job_run(job)->statement[job_run(job)->statements++];
        const char *why =
            op->kind == OP_SQL && sql_statement_read(op->value, s)
                ? sql_text_refusal(l->config.dialect, s->text, s->parameter, s->parameters)
                : "it is malformed";
        const char *isolation = why == NULL ? sql_text_isolation(l->config.dialect, s->text) : NULL;
        if (job_run(job)->statements == 1)
            job_run(job)->isolation = isolation;
        else if (isolation != NULL)
            why = SQL_ISOLATION_LATE;
        if (why != NULL)
            job_fail_at(job, job_run(job)->statements, ASSENT_MALFORMED, "%s", why);
    }
    if (job_run(job)->statements == 0)
        job_fail(job, ASSENT_MALFORMED, "there is no statement for the database");
}

static void admit_branch(const struct adapter *l, struct part *p, const struct piece *piece)
{
    if (!txid_valid(&piece->id) || !sql_is_branch(&piece->id))
        job_fail(p->job, ASSENT_MALFORMED, "%s is not a branch name", piece->name.text);
    else if (txid_ms(&piece->id) > txid_ms(&p->head.txid) + l->config.txid_skew_ms)
        job_fail(p->job, ASSENT_CLOCK_AHEAD, "%s was named on a host whose clock is ahead",
                 piece->name.text);
    for (const struct piece *earlier = p->piece; earlier < piece; earlier++)
        if (txid_equal(&earlier->id, &piece->id))
            job_fail(p->job, ASSENT_MALFORMED, "%s is included twice", piece->name.text);
}

static void admit(struct adapter *l, struct part *p)
{
    if (!p->job->branch)
        read_statements(l, p->job);
    for (uint32_t i = 0; i < p->pieces && p->job->branch; i++)
        admit_branch(l, p, &p->piece[i]);
}

static bool refuse(const struct adapter *l, struct job *job)
{
    (void)l;
    return job_fail(job, ASSENT_UNREACHABLE, BREAKER_SILENT);
}

static void begin(struct adapter *l, struct part *p)
{
    if (p->job->branch) {
        part_awaits_disk(l, p);
        adoption_begin(l, p);
    } else {
        turns_join(l, p);
    }
}

static void status(const struct adapter *l, struct writer *text)
{
    int warnings = 0;
    writer_format(text, "database_slots %u\ndatabase_slots_taken %u\n", l->places.places,
                  l->places.taken);
    fitness_status(l, text);
    hold_status(l, text);
    drain_status(l, text, &warnings);
    fence_status(l, text, &warnings);
    witnesses_status(l, text, &warnings);
    diverged_status(l, text, &warnings);
    finish_status(l, text, &warnings);
    survey_status(l, text, &warnings);
    writer_format(text,
                  "database_up %d\ndatabase_parts %u\ndatabase_diverged %u\ndatabase_warnings %d\n",
                  l->surveyed != NULL && l->surveyed->status == ASSENT_OK && !breaker_is_open(l) &&
                      !l->fence.up && l->drain.answered_us != 0,
                  HASH_COUNT(l->parts), l->divergences + (l->witnesses.lost_to_ms != 0), warnings);
}

const struct kind kind_database = {
    .noun = "database",
    .data = "tables",
    .unfinished_event = "database.unfinished",
    .diverged_event = "database.diverged",
    .reads = KIND_READ(OP_FINISHED) | KIND_READ(OP_MENDED) | KIND_READ(OP_POINT),
    .pause_doublings = 6,
    .has_journal = true,
    .has_pool = true,
    .start = start,
    .read = read_ops,
    .admit = admit,
    .refuse = refuse,
    .begin = begin,
    .job_ended = breaker_hears,
    .resume = adoption_run,
    .inform = successor_inform,
    .confirmed = successor_confirmed,
    .status = status,
};
