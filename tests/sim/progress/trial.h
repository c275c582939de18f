/* One trial of the progress check: a simulated cluster with a coordinator, a replica, a writer and
 * a reader in each datacenter, under one lasting fault. The check runs during the fault. */
#ifndef TESTS_SIM_PROGRESS_TRIAL_H
#define TESTS_SIM_PROGRESS_TRIAL_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#define TRIAL_DATACENTERS_MAX 5

/* What is wrong with one datacenter. */
enum ailment {
    AILMENT_NONE,
    AILMENT_KILLED,
    AILMENT_REPLICA_DISK_HANGS,
    AILMENT_COORDINATOR_DISK_HANGS,
    AILMENT_SLOW_DISKS,        /* 500 ms for each sync */
    AILMENT_SLOW_REPLICA_DISK, /* the same, but not at the coordinator */
    AILMENT_SLOW_LINKS,        /* 800 ms more round trip to all others */
    AILMENT_PAUSES,            /* for 0.9 s of every second */
    AILMENT_FLAPS,             /* cut off for 1 s of every 2 */
    AILMENT_LOSES_PACKETS,     /* each incoming connection stalls at random, as TCP does then */
    AILMENT_ONLY_SENDS,
    AILMENT_ONLY_RECEIVES,
    AILMENT_ONE_HICCUP,        /* a single pause of 0.9 s */
    AILMENT_REPLICA_DISK_FULL, /* its files cannot grow */
    AILMENT_COORDINATOR_DISK_FULL,
    AILMENT_CLOCK_JUMPS,         /* a day ahead, while its pings are slow */
    AILMENT_COORDINATOR_CUT_OFF, /* only from the other coordinators */
    AILMENT_FAR,                 /* no fault: its round trips are 600 ms from the start */
};

struct trial {
    int datacenters;
    enum ailment ailment[TRIAL_DATACENTERS_MAX];
    bool cut[TRIAL_DATACENTERS_MAX][TRIAL_DATACENTERS_MAX]; /* from, to */
    uint32_t slow_replica_ms;                               /* as in the cluster file */
    uint8_t min_replicas;
    bool copy_on_write; /* A full disk also refuses to overwrite. */
    bool ends_at_drop;  /* the fault ends with the first drop, and only the return is judged */
    bool majority;      /* The prefix is written at a majority, with the primary in d1. */
    bool one_in_doubt; /* One write also needs the last replica, for a prefix that only it holds. */
    bool flooded;      /* The fault is an overload, during which its prefix moves (flood.h). */
    uint64_t seed;

    /* The requirements for clients in the healthy datacenters. No write or strong read may fail. */
    uint32_t longest_ms;   /* of any write */
    bool any_latency;      /* writes need not return to their latency without the fault */
    bool refuses_writes;   /* writes may fail with DISK_FULL throughout */
    bool keeps_replicas;   /* no replica may be dropped */
    uint32_t stays_out_ms; /* the least time from the end of the fault to the next map */
    bool keeps_primary;    /* no takeover may happen */
    bool one_map;          /* all replicas must be dropped at once */
};

/* The figures are the worst among the healthy datacenters. */
struct trial_result {
    uint32_t calm_ms;        /* the median write before the fault */
    uint32_t p50_ms, p99_ms; /* from 10 s after the fault began */
    uint32_t longest_ms;
    uint32_t maps;      /* chosen during the fault */
    char failure[1100]; /* empty if the trial passed */
};

/* Runs the trial. `trace` receives every event, and may be NULL. */
void trial_run(const struct trial *trial, FILE *trace, struct trial_result *result);

#endif
