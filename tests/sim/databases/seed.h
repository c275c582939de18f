/* One seed of `sim --databases`. */
#ifndef TESTS_SIM_DATABASES_SEED_H
#define TESTS_SIM_DATABASES_SEED_H

#include "tests/sim/run.h"

/* Seeds that differ by a multiple of this number follow the same plan. */
#define DATABASE_PLANS 25

/* The trace goes to `out`, unless that is NULL. */
void database_seed(uint64_t seed, FILE *out, struct run_result *result);
/* Runs the client's combiner against a cluster that aborts, stalls and loses groups at random. */
void combiner_simulate(void);

#endif
