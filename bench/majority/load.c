/* Runs a closed loop of single puts under one prefix:
 *
 *     load CLUSTER_DIR DATACENTER CLIENTS SECONDS PREFIX
 *
 * It prints the commits per second, the number of failures other than conflicts between its
 * clients, and the 50th, 99th and 100th percentile of the latency in microseconds. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>

#include "bench/closed_loop.h"

#define ARGS   6
#define KEYS   10000
#define WARM_S 0.5

static assent *open_client(void *arg, uv_loop_t *loop)
{
    char *const *argv = arg;
    char file[4200], key[4200];
    assent *db = NULL;
    snprintf(file, sizeof file, "%.4096s/cluster.yaml", argv[1]);
    snprintf(key, sizeof key, "%.4096s/app.key", argv[1]);
    const assent_options options = {
        .cluster_file = file, .client = "app", .key_file = key, .datacenter = argv[2]};
    if (assent_open_uv(&db, loop, &options) != ASSENT_OK)
        fprintf(stderr, "%s: %s\n", argv[0], assent_error());
    return db;
}

int main(int argc, char **argv)
{
    static struct loop_result result;
    if (argc != ARGS) {
        fprintf(stderr, "usage: %s CLUSTER_DIR DATACENTER CLIENTS SECONDS PREFIX\n", argv[0]);
        return EX_USAGE;
    }
    struct loop_load load = {.operation = LOOP_PUT,
                             .clients = (int)strtol(argv[3], NULL, 10),
                             .warm_s = WARM_S,
                             .seconds = strtod(argv[4], NULL),
                             .prefixes = 1,
                             .keys = {KEYS},
                             .progress = argv[5]};
    snprintf(load.prefix[0], sizeof load.prefix[0], "%s", argv[5]);
    if (!loop_run(&load, open_client, argv, &result))
        return EX_UNAVAILABLE;
    printf("%.1f %" PRIu64 " %" PRIu32 " %" PRIu32 " %" PRIu32 "\n",
           (double)result.done / result.seconds, result.failed - result.conflicts,
           histogram_percentile(&result.latency, 50), histogram_percentile(&result.latency, 99),
           result.latency.max);
    return 0;
}
