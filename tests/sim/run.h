/* One simulated run: a cluster, its load and its faults; then the faults stop, and everything must
 * come to an end; then the histories are judged. */
#ifndef TESTS_SIM_RUN_H
#define TESTS_SIM_RUN_H

#include "tests/sim/backups.h"
#include "tests/sim/config.h"
#include "tests/sim/change/orders.h"

struct database_stats {
    uint64_t takeovers, refusals, points, answers;
    uint64_t combined; /* These seeds had a takeover, a torn write, overload and a point. */
};

/* Every member consists of 64-bit counters, so the counts of two runs can be added word by word. */
struct run_counts {
    uint64_t simulated_us;
    uint64_t events, messages;
    uint64_t faults[SIM_FAULTS];
    struct oracle_stats oracle;
    struct workload_stats workload;
    struct orders_stats orders;
    struct backups_stats backups;
    struct database_stats databases;
};

struct run_result {
    bool failed;
    char check[64];
    char failure[1024];
    uint64_t hash; /* of the trace */
    struct run_counts counts;
};

/* `out`: the whole trace goes there, or NULL. On failure the last `recent` lines of the trace go to
 * stderr. */
void run_seed(uint64_t seed, int scale, FILE *out, unsigned recent, struct run_result *result);
/* Begins a result with the verdict and the counts that every run has. */
void run_report(struct run_result *result);
/* The run of sim_config_calm. */
void run_calm(struct run_result *result);

#endif
