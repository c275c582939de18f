/* Finds the participant's own statements in a sample of the server's lock waits. */
#ifndef PARTICIPANT_DATABASE_SAMPLER_H
#define PARTICIPANT_DATABASE_SAMPLER_H

#include "participant/database/pool.h"

/* Adds the names of the statements that have been running since `asked_us`, on the pool's clock, to
 * a JOB_SAMPLE that has ended. It tells the recorder what each of them waits for. */
void sampler_done(struct job *job, const struct pool *pool, uint64_t asked_us);

#endif
