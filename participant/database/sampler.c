#include "participant/database/sampler.h"

#include <stdio.h>

#include "lib/system/clock.h"
#include "participant/database/node.h"
#include "participant/database/slot.h"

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

/* Returns the slot's connection if it has been running the same statements since that time. */
static const struct connection *running_since(const struct slot *slot, uint64_t since_us)
{
    return slot->runs && slot->since_us <= since_us ? slot->errand.connection : NULL;
}

bool sampler_tick(struct sampler *s, struct pool *pool)
{
    const uint64_t now_us = clock_now_us();
    if (s->job != NULL && now_us - s->asked_us >= PATIENCE_US)
        pool_cut(pool, s->job);
    for (uint32_t i = 0; i < pool->slots && s->job == NULL && now_us >= s->next_us; i++) {
        if (running_since(&pool->slot[i], now_us - RUNNING_US_MIN) == NULL)
            continue;
        s->job = job_new(JOB_SAMPLE, pool->setup.participant);
        s->asked_us = now_us;
        pool_submit(pool, s->job);
    }
    return s->job != NULL || pool->running + pool->waiting_statements > 0;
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
    for (uint32_t i = 0; i < pool->slots; i++) {
        const struct connection *c = running_since(&pool->slot[i], s->asked_us);
        if (c != NULL && c->session == wait->holder)
            return backend_txid_of(&c->job->name);
    }
    return backend_txid_of(&wait->prepared);
}

void sampler_done(struct sampler *s, const struct pool *pool)
{
    const bool answered = s->job->status == ASSENT_OK;
    for (uint32_t i = 0; i < pool->slots && answered; i++) {
        const struct connection *c = running_since(&pool->slot[i], s->asked_us);
        const struct txid *txid = c == NULL ? NULL : backend_txid_of(&c->job->name);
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
