#include "participant/database/sampler.h"

#include <stdio.h>

#include "lib/system/clock.h"
#include "participant/database/node.h"

#define RUNNING_US_MIN 100000u
/* InnoDB refreshes its list of lock waits only if nobody has read it for 100 ms. */
#define PAUSE_US         200000u
#define FAILURE_PAUSE_US 5000000u
#define PATIENCE_US      10000000u

struct lock_wait {
    uint64_t waiter, holder;
    struct sql_name prepared;
    char description[BLOCKER_SESSION_BYTES + 1];
};

void sampler_found(struct job *job, const char *waiter, const char *holder, const char *prepared,
                   const char *description)
{
    struct lock_wait wait = {.waiter = strtoull(waiter, NULL, 10),
                             .holder = strtoull(holder, NULL, 10)};
    snprintf(wait.prepared.text, sizeof wait.prepared.text, "%s", prepared);
    snprintf(wait.description, sizeof wait.description, "%s", description);
    writer_raw(&job_sample(job)->waits, &wait, sizeof wait);
}

bool sampler_tick(struct sampler *s, struct pool *pool)
{
    const uint64_t now_us = clock_now_us();
    uint32_t i = 0;
    if (s->job != NULL && now_us - s->asked_us >= PATIENCE_US)
        pool_cut(pool, s->job);
    if (s->job == NULL && now_us >= s->next_us &&
        pool_next_running(pool, now_us - RUNNING_US_MIN, &i) != NULL) {
        s->job = job_new(JOB_SAMPLE, (struct sql_name){""});
        s->asked_us = now_us;
        pool_submit(pool, s->job);
    }
    return s->job != NULL || pool_has_statements(pool);
}

static const struct lock_wait *wait_of(const struct job *job, uint64_t session)
{
    const struct lock_wait *wait = (const struct lock_wait *)job_sample(job)->waits.data;
    for (size_t i = 0; i < job_sample(job)->waits.len / sizeof *wait; i++)
        if (wait[i].waiter == session)
            return &wait[i];
    return NULL;
}

/* Returns NULL unless the holder is one of this participant's own transactions. */
static const struct txid *holder_of(const struct sampler *s, const struct pool *pool,
                                    const struct lock_wait *wait)
{
    const struct connection *c;
    for (uint32_t i = 0; (c = pool_next_running(pool, s->asked_us, &i)) != NULL;)
        if (c->session == wait->holder)
            return backend_txid_of(&c->job->name);
    return backend_txid_of(&wait->prepared);
}

void sampler_done(struct sampler *s, const struct pool *pool)
{
    const bool answered = s->job->status == ASSENT_OK;
    const struct connection *c;
    for (uint32_t i = 0; answered && (c = pool_next_running(pool, s->asked_us, &i)) != NULL;) {
        const struct txid *txid = backend_txid_of(&c->job->name);
        if (txid == NULL)
            continue;
        const struct lock_wait *wait = wait_of(s->job, c->session);
        recorder_sampled(backend_recorder(), txid, wait == NULL ? NULL : wait->description,
                         wait == NULL ? NULL : holder_of(s, pool, wait));
    }
    s->next_us = clock_now_us() + (answered ? PAUSE_US : FAILURE_PAUSE_US);
    job_free(s->job);
    s->job = NULL;
}
