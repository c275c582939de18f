/* The operations of a service (kind.h): the retries of a prepare, what an operator sees, and how
 * the operator ends the repetition of a commit or abort call. */
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/base/text.h"
#include "lib/wire/ops_codec.h"
#include "participant/database/adapter/part.h"

#define FAILING_CALLS      3u        /* So many failures in a row cause a warning, */
#define FAILING_US         60000000u /* which lasts this long if no other call follows. */
#define LISTED_ERROR_BYTES 384u      /* SQL_PARTS_MAX such errors fit into one answer. */
#define RETRY_PAUSE_US     25000u
#define RETRY_DOUBLINGS    5u
#define BRIEF_RETRIES      2u

static void read_call(const struct adapter *l, struct part *p)
{
    struct job *job = p->job;
    (void)l;
    if (job_run(job)->ops.n != 1 || job_run(job)->ops.op->kind != OP_CALL) {
        job_fail(job, ASSENT_MALFORMED, "a service takes exactly one call in each transaction");
        return;
    }
    p->payload = blob_new(job_run(job)->ops.op->value);
    job->call.payload = blob_ref(p->payload);
    job->call.txid = p->head.txid;
}

static void admit_call(struct adapter *l, struct part *p)
{
    struct job *job = p->job;
    if (blob_bytes(job->call.payload).len > SERVICE_PAYLOAD_BYTES_MAX)
        job_fail(job, ASSENT_TOO_LARGE, "a payload may have at most %u bytes",
                 SERVICE_PAYLOAD_BYTES_MAX);
    else if (!l->host.is_payload(blob_bytes(job->call.payload)))
        job_fail(job, ASSENT_MALFORMED, "the payload is not valid JSON in UTF-8");
}

static bool refuse(const struct adapter *l, struct job *job)
{
    const struct breaker *b = &l->breaker;
    return job_fail(job, b->status,
                    "the service was not called, because its last %u transactions have failed: %s",
                    b->failures, b->why);
}

static void begin(struct adapter *l, struct part *p)
{
    part_awaits_disk(l, p);
    intent_write(l, p);
}

/* The answer to `assent force` would wait for the service to confirm, and the command would not
 * reach the other participants. It leaves with the FORCED record instead, which the core has just
 * emitted, and from which a restart finishes the transaction. */
static void answer_force_early(struct adapter *l, struct effect *record)
{
    struct effect *forced = TAILQ_LAST(l->effects, effects), *send, *next;
    if (forced == NULL || forced->kind != EFFECT_PERSIST || forced->record.kind != RECORD_FORCED)
        return;
    TAILQ_FOREACH_SAFE (send, &record->then, link, next) {
        if (send->msg->type == MSG_DECIDED)
            continue;
        TAILQ_REMOVE(&record->then, send, link);
        TAILQ_INSERT_TAIL(&forced->then, send, link);
    }
}

static void service_called(struct adapter *l, const struct job *job)
{
    struct service_calls *calls = &l->calls;
    struct part *p = part_find(l, &job->call.txid);
    p->not_before_us = l->now_us + job->call.retry_after_us;
    if (MUTANT(SERVICE_RETRY_AFTER_IGNORED))
        p->not_before_us = 0;
    calls->total++;
    if (job->status == ASSENT_OK || job->status == ASSENT_SERVICE_REFUSED) {
        calls->failed_in_a_row = 0;
        return;
    }
    calls->failed++;
    calls->failed_us = l->now_us;
    snprintf(calls->why, sizeof calls->why, "%s", job->detail);
    if (++calls->failed_in_a_row == FAILING_CALLS)
        l->host.warn(l->host.arg, "service.failing", calls->why);
}

/* If no call has been sent, the client retries instead, and holds no locks between its attempts.
 * The random bits of the txid spread the retries of transactions that have failed together. */
static bool service_retries(struct adapter *l, struct part *p)
{
    const struct job *job = p->job;
    const uint64_t pause_us = (uint64_t)RETRY_PAUSE_US << MIN(p->retries, RETRY_DOUBLINGS);
    const uint64_t at_us = MAX(l->now_us + pause_us, p->not_before_us) +
                           pause_us * p->head.txid.b[TXID_BYTES - 1] / 512;
    const bool temporary = job->call.retry == JOB_RETRY_UNTIL_DEADLINE ||
                           (job->call.retry == JOB_RETRY_BRIEFLY && p->retries < BRIEF_RETRIES);
    if (!temporary || !p->piece[0].prepared || p->aborted || breaker_is_open(l) ||
        at_us + RETRY_PAUSE_US >= p->held->deadline_us)
        return false;
    part_move(p, PART_AWAITING);
    timer_set(&l->timers, &p->timer, at_us);
    return true;
}

static void service_retry(struct adapter *l, struct part *p)
{
    if (p->aborted) {
        part_move(p, PART_RUNNING);
        ids_check(l, p);
        return;
    }
    p->retries++;
    job_rewind(p->job);
    places_join(l, p);
}

static bool is_unconfirmed(const struct part *p)
{
    return p->failures > 0 && p->state != PART_FINISHED;
}

void service_abandon(struct adapter *l, const struct txid *txid, struct asker asker)
{
    struct part *p = part_find(l, txid);
    bool allowed = p != NULL && is_unconfirmed(p);
    if (MUTANT(SERVICE_ABANDONS_ANYTHING))
        allowed = p != NULL && p->state == PART_PREPARED;
    if (!allowed) {
        adapter_answer(l, asker, ASSENT_NOT_FOUND,
                       "no call is being repeated for this transaction: see 'assent indoubt'");
        return;
    }
    bool finishing = p->state == PART_FINISHING;
    if (MUTANT(SERVICE_ABANDONS_ANYTHING))
        finishing = true;
    p->abandoned = true;
    p->abandoner = asker;
    if (!part_cut(l, p) && finishing)
        finish_abandon(l, p);
}

/* The key of each result is a txid. Its value is the step, the number of failed attempts and the
 * last error, separated by spaces. */
void service_list(struct adapter *l, struct asker asker)
{
    struct result *result = xcalloc(HASH_COUNT(l->parts) + 1u, sizeof *result);
    struct writer *text = xcalloc(HASH_COUNT(l->parts) + 1u, sizeof *text);
    uint32_t n = 0;
    for (const struct part *p = l->parts; p != NULL; p = p->hh.next) {
        if (!is_unconfirmed(p))
            continue;
        struct writer listed = {0};
        text_clean(blob_bytes(p->failure), LISTED_ERROR_BYTES, false, &listed);
        writer_format(&text[n], "%s %u %.*s",
                      p->outcome.kind == OUTCOME_COMMITTED ? "commit" : "abort", p->failures,
                      (int)listed.len, (const char *)listed.data);
        writer_free(&listed);
        result[n] = (struct result){.found = true,
                                    .key = bytes_of(p->head.txid.b, TXID_BYTES),
                                    .value = writer_view(&text[n])};
        n++;
    }
    adapter_answer_results(l, asker, results_encode(result, n));
    while (n > 0)
        writer_free(&text[--n]);
    free(text);
    free(result);
}

static void service_status(const struct adapter *l, struct writer *text)
{
    const struct service_calls *calls = &l->calls;
    uint32_t unconfirmed = 0;
    int warnings = 0;
    const bool failing =
        calls->failed_in_a_row >= FAILING_CALLS && l->now_us - calls->failed_us < FAILING_US;
    for (const struct part *p = l->parts; p != NULL; p = p->hh.next)
        unconfirmed += is_unconfirmed(p);
    writer_format(text,
                  "service_calls %" PRIu64 "\nservice_failed_calls %" PRIu64
                  "\nservice_parts %u\nservice_unconfirmed %u\nservice_abandoned %u\n",
                  calls->total, calls->failed, HASH_COUNT(l->parts), unconfirmed, l->divergences);
    writer_format(text, "service_failing %d\n", failing || breaker_is_open(l));
    if (breaker_is_open(l))
        adapter_warning(text, &warnings,
                        "the last %u calls to the service have failed, so its transactions are "
                        "refused, except for one at a time, until one of those succeeds: %s",
                        l->breaker.failures, l->breaker.why);
    if (unconfirmed > 0)
        adapter_warning(text, &warnings,
                        "the service has not confirmed the outcome of %u transaction%s (see "
                        "'assent indoubt'): %s",
                        unconfirmed, unconfirmed == 1 ? "" : "s", l->unfinished_why);
    else if (failing && !breaker_is_open(l))
        adapter_warning(text, &warnings, "the last %u calls to the service have failed: %s",
                        calls->failed_in_a_row, calls->why);
    diverged_status(l, text, &warnings);
}

const struct kind kind_service = {
    .noun = "service",
    .data = "reservation",
    .unfinished_event = "service.unconfirmed",
    .diverged_event = "service.abandoned",
    .reads = KIND_READ(OP_FINISHED) | KIND_READ(OP_MENDED) | KIND_READ(OP_UNCONFIRMED) |
             KIND_READ(OP_ABANDON),
    .pause_doublings = 12,
    .restore = intent_restore,
    .confirmed = intent_start,
    .read = read_call,
    .admit = admit_call,
    .refuse = refuse,
    .begin = begin,
    .job_ended = service_called,
    .retries = service_retries,
    .resume = service_retry,
    .votes = breaker_count,
    .decided = answer_force_early,
    .status = service_status,
};
