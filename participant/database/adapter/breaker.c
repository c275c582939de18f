/* The circuit breaker. It is open after several transactions in a row have failed in a service, or
 * while a database answers nothing. Only one transaction at a time, the trial, then gets through,
 * and the others are refused. The leader sends no other PREPARE before this participant's vote
 * (coordinator/core/suspects.c), so a trial holds no locks elsewhere.
 *
 * A synthetic probe would not do, because a service can confirm aborts while its prepares hang. */
#include <stdio.h>
#include <sys/param.h>

#include "participant/database/adapter/part.h"

#define FAILURES_TO_OPEN 3u
#define SLOW_US          500000u /* Transactions wait this long for the result of a trial. */
#define REST_US_MAX      5000000u
#define ASKED_US_MAX     60000000u /* Retry-After can extend a rest up to this. */
#define SILENCE_US       5000000u

bool breaker_is_open(const struct adapter *l)
{
    const struct breaker *b = &l->breaker;
    return b->failures >= FAILURES_TO_OPEN ||
           (b->unanswered_us != 0 && l->now_us - b->unanswered_us >= SILENCE_US);
}

/* If the server has recovered, a burst of transactions must not fail because one is the trial. */
bool breaker_defers(struct adapter *l, struct effect *prepare)
{
    if (!l->breaker.timer.set || !breaker_is_open(l))
        return false;
    TAILQ_INSERT_TAIL(&l->breaker.deferred, prepare, link);
    return true;
}

void breaker_release(struct adapter *l)
{
    timer_clear(&l->timers, &l->breaker.timer);
    if (MUTANT(SERVICE_TRIAL_NOT_RELEASED))
        return;
    TAILQ_CONCAT(&l->asked, &l->breaker.deferred, link);
}

bool breaker_admits(struct adapter *l, struct part *p)
{
    struct breaker *b = &l->breaker;
    if (!breaker_is_open(l))
        return true;
    if (b->trial == NULL && l->now_us > b->rest_until_us) {
        b->trial = p;
        timer_set(&l->timers, &b->timer, l->now_us + SLOW_US);
        return true;
    }
    b->refused++;
    return l->kind->refuse(l, p->job);
}

/* A failure that the payload, a short deadline or another participant has caused does not count. */
void breaker_count(struct adapter *l, const struct part *p, bool slow)
{
    struct breaker *b = &l->breaker;
    const struct job *job = p->job;
    if (job->status == ASSENT_OK || job->status == ASSENT_SERVICE_REFUSED) {
        if (breaker_is_open(l))
            l->host.warn(l->host.arg, "service.resumed", "the service answers prepare calls again");
        b->failures = 0;
    } else if (!p->aborted &&
               (l->now_us >= p->held->deadline_us ? slow : job->call.retry != JOB_RETRY_NEVER)) {
        b->status = job->status == ASSENT_UNREACHABLE ? job->status : ASSENT_SERVICE_FAILED;
        snprintf(b->why, sizeof b->why, "%s", job->detail);
        if (++b->failures == FAILURES_TO_OPEN)
            l->host.warn(l->host.arg, "service.suspended", b->why);
    }
}

void breaker_votes(struct adapter *l, const struct part *p)
{
    struct breaker *b = &l->breaker;
    const uint64_t took_us = l->now_us - p->queued_us;
    const bool slow = took_us >= SLOW_US;
    if (l->kind->votes != NULL)
        l->kind->votes(l, p, slow);
    if (breaker_is_open(l))
        b->rest_until_us = l->now_us + MAX(slow ? MIN(took_us, REST_US_MAX) : 0,
                                           MIN(p->job->call.retry_after_us, ASKED_US_MAX));
    breaker_forgets(l, p);
}

void breaker_forgets(struct adapter *l, const struct part *p)
{
    if (l->breaker.trial != p)
        return;
    l->breaker.trial = NULL;
    breaker_release(l);
}

void breaker_surveys(struct adapter *l)
{
    l->breaker.survey_us = l->now_us;
    if (l->breaker.unanswered_us == 0)
        l->breaker.unanswered_us = l->now_us;
}

/* A server that refuses connections needs no breaker, because its transactions fail at once. */
void breaker_hears(struct adapter *l, const struct job *job)
{
    struct breaker *b = &l->breaker;
    const bool answered = job->status != ASSENT_UNREACHABLE && job->status != ASSENT_TIMED_OUT;
    if (job->kind == JOB_SCAN && (answered || l->now_us - b->survey_us < SLOW_US))
        b->unanswered_us = 0;
    else if (answered)
        b->unanswered_us = l->survey != NULL ? l->now_us : 0;
}
