/* Asks the server which sessions block the statements that have been running for a while, and tells
 * the recorder. Only one such query is under way at a time, on a spare connection of the pool. */
#ifndef PARTICIPANT_DATABASE_SAMPLER_H
#define PARTICIPANT_DATABASE_SAMPLER_H

#include "participant/database/pool.h"

/* It begins as zeros. Free `job` after the pool. */
struct sampler {
    struct job *job;   /* The query that is under way, or NULL. */
    uint64_t asked_us; /* When it was submitted, on the pool's clock. */
    uint64_t next_us;  /* No query begins before this time, on the same clock. */
};

/* Starts or cancels a query if that is due. Returns whether it needs another call in
 * BACKEND_SAMPLE_US. */
bool sampler_tick(struct sampler *s, struct pool *pool);
/* Call it when the pool has returned s->job. It frees the job. */
void sampler_done(struct sampler *s, const struct pool *pool);

/* A driver reports each blocked session with this. The first two texts are session numbers, and
 * `prepared` is the name of a blocking prepared transaction. Unknown texts are empty. */
void sampler_found(struct job *job, const char *waiter, const char *holder, const char *prepared,
                   const char *description);

#endif
