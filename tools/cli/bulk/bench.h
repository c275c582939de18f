/* What `assent bench` is asked for and what it measures; command_bench.c makes the load,
 * command_bench_show.c adds up and shows. */
#ifndef TOOLS_CLI_BULK_BENCH_H
#define TOOLS_CLI_BULK_BENCH_H

#include "tools/common/command.h"
#include "lib/base/histogram.h"
#include "lib/base/limits.h"

struct bench_config {
    int64_t clients, participants, among, seconds, keys, value_size, read_percent, fail_percent;
    double zipf;
    bool adds;
    const char *sql; /* NULL: keys */
    bool no_wait, combines;
};

#define BENCH_STATUSES 64

struct bench_part {
    const char *name;
    struct bytes prefix;
    uint64_t n, network_us, lock_wait_us, sync_us; /* sums over committed transactions */
};

struct bench_result {
    double seconds;
    struct histogram committed;
    uint64_t status[BENCH_STATUSES]; /* transactions by how they ended */
    uint64_t leader_us, quorum_us;
    int parts;
    struct bench_part part[PARTICIPANTS_MAX];
    bool has_syncs;
    uint64_t syncs; /* of all nodes, for what was committed from the warm-up on */
    uint64_t committed_all;
    double attempts; /* Each committed transaction adds its share of one. */
};

void bench_count(struct bench_result *r, assent_status status, const assent_commit_info *info);
void bench_show(const struct bench_config *config, const struct bench_result *r,
                enum command_output output);

#endif
