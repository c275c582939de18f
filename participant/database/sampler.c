#include "participant/database/sampler.h"

#include "participant/database/node.h"

void sampler_done(struct job *job, const struct pool *pool, uint64_t asked_us)
{
    struct lock_wait *wait = (struct lock_wait *)job_sample(job)->waits.data;
    const size_t n = job_sample(job)->waits.len / sizeof *wait;
    const struct connection *c;
    if (job->status != ASSENT_OK)
        return;
    for (uint32_t i = 0; (c = pool_next_running(pool, asked_us, &i)) != NULL;) {
        for (size_t k = 0; k < n; k++) {
            if (wait[k].waiter == c->session)
                wait[k].waiter_name = c->job->name;
            if (wait[k].holder == c->session)
                wait[k].holder_name = c->job->name;
        }
    }
    for (uint32_t i = 0; (c = pool_next_running(pool, asked_us, &i)) != NULL;) {
        const struct txid *txid = backend_txid_of(&c->job->name);
        size_t k = 0;
        while (k < n && wait[k].waiter != c->session)
            k++;
        if (txid != NULL)
            recorder_sampled(backend_recorder(), txid, k == n ? NULL : wait[k].description,
                             k == n ? NULL : backend_txid_of(&wait[k].holder_name));
    }
}
