#include "participant/database/adapter/queues/breaker.h"

#include "participant/database/adapter/state/scan_schedule.h"

#define FAILURES_TO_OPEN 3u
#define SLOW_US          500000u /* Transactions wait this long for the result of a trial. */
#define REST_US_MAX      5000000u
#define ASKED_US_MAX     60000000u /* Retry-After can extend a rest up to this. */
#define SILENCE_US       5000000u

struct breaker {
    uint32_t failures; /* This many transactions in a row have failed in the service. */
    assent_status status;
    char why[DETAIL_BYTES_MAX + 1];
    uint64_t scan_us;       /* When the last scan began. */
    uint64_t unanswered_us; /* Since when the database has owed an answer, or 0. */
    const struct transaction *trial;
    uint64_t rest_until_us;  /* The next trial begins after this time. */
    struct effects deferred; /* These PREPAREs wait for the trial while the timer is set. */
    struct timer timer;
    uint64_t refused;
};

static void init(struct adapter *a)
{
    effects_init(&a->breaker->deferred);
    a->breaker->timer.kind = TIMER_BREAKER;
}

uint64_t breaker_silence_us(const struct adapter *a)
{
    return a->breaker->unanswered_us == 0 ? 0 : a->now_us - a->breaker->unanswered_us;
}

bool breaker_is_open(const struct adapter *a)
{
    return a->breaker->failures >= FAILURES_TO_OPEN || breaker_silence_us(a) >= SILENCE_US;
}

/* If the server has recovered, a burst of transactions must not fail because one is the trial. */
bool breaker_defers(struct adapter *a, struct effect *prepare)
{
    if (!a->breaker->timer.set || !breaker_is_open(a))
        return false;
    TAILQ_INSERT_TAIL(&a->breaker->deferred, prepare, link);
    return true;
}

void breaker_release(struct adapter *a)
{
    timer_clear(&a->timers, &a->breaker->timer);
    if (MUTANT(SERVICE_TRIAL_NOT_RELEASED))
        return;
    TAILQ_CONCAT(&a->from_core, &a->breaker->deferred, link);
}

bool breaker_admits(struct adapter *a, struct transaction *t)
{
    struct breaker *b = a->breaker;
    if (!breaker_is_open(a))
        return true;
    if (b->trial == NULL && a->now_us > b->rest_until_us) {
        b->trial = t;
        timer_set(&a->timers, &b->timer, a->now_us + SLOW_US);
        return true;
    }
    b->refused++;
    if (b->failures < FAILURES_TO_OPEN)
        return job_fail(t->job, ASSENT_UNREACHABLE, BREAKER_SILENT);
    return job_fail(t->job, b->status,
                    "the service was not called, because its last %u transactions have failed: %s",
                    b->failures, b->why);
}

/* A failure that the payload, a short deadline or another participant has caused does not count. */
void breaker_count(struct adapter *a, const struct transaction *t)
{
    struct breaker *b = a->breaker;
    const struct job *job = t->job;
    const bool slow = a->now_us - t->began_us >= SLOW_US;
    if (job->status == ASSENT_OK || job->status == ASSENT_SERVICE_REFUSED) {
        if (breaker_is_open(a))
            context_log(a, "service.resumed", "the service answers prepare calls again");
        b->failures = 0;
    } else if (!t->aborted &&
               (a->now_us >= t->record->deadline_us ? slow : job->call.retry != JOB_RETRY_NEVER)) {
        b->status = job->status == ASSENT_UNREACHABLE ? job->status : ASSENT_SERVICE_FAILED;
        snprintf(b->why, sizeof b->why, "%s", job->detail);
        if (++b->failures == FAILURES_TO_OPEN)
            context_log(a, "service.suspended", "%s", b->why);
    }
}

void breaker_votes(struct adapter *a, const struct transaction *t)
{
    struct breaker *b = a->breaker;
    const uint64_t took_us = a->now_us - t->began_us;
    const bool slow = took_us >= SLOW_US;
    if (breaker_is_open(a))
        b->rest_until_us = a->now_us + MAX(slow ? MIN(took_us, REST_US_MAX) : 0,
                                           MIN(t->job->call.retry_after_us, ASKED_US_MAX));
    breaker_forget(a, t);
}

void breaker_forget(struct adapter *a, const struct transaction *t)
{
    if (a->breaker->trial != t)
        return;
    a->breaker->trial = NULL;
    breaker_release(a);
}

void breaker_scan_begins(struct adapter *a)
{
    a->breaker->scan_us = a->now_us;
    breaker_expects_answer(a);
}

void breaker_expects_answer(struct adapter *a)
{
    if (a->breaker->unanswered_us == 0)
        a->breaker->unanswered_us = a->now_us;
}

/* A server that refuses connections needs no breaker, because its transactions fail at once. */
void breaker_job_ended(struct adapter *a, const struct job *job)
{
    struct breaker *b = a->breaker;
    const bool answered = job->status != ASSENT_UNREACHABLE && job->status != ASSENT_TIMED_OUT;
    if (job->kind == JOB_SCAN && (answered || a->now_us - b->scan_us < SLOW_US))
        b->unanswered_us = 0;
    else if (answered)
        b->unanswered_us = scan_schedule_is_running(a) ? a->now_us : 0;
}

void breaker_status(const struct adapter *a, struct status *status)
{
    writer_format(status->text, "breaker_open %d\nbreaker_refused %" PRIu64 "\n",
                  breaker_is_open(a), a->breaker->refused);
}

void breaker_warn(const struct adapter *a, struct status *status)
{
    if (a->breaker->failures >= FAILURES_TO_OPEN)
        context_warn(status,
                     "the last %u calls to the service have failed, so its transactions are "
                     "refused, except for one at a time, until one of those succeeds: %s",
                     a->breaker->failures, a->breaker->why);
    else if (breaker_is_open(a))
        context_warn(status, BREAKER_SILENT);
}

const struct module breaker_module = {.size = sizeof(struct breaker), .init = init};
