/* What a seed makes of a run: cluster, links, load, and which faults (swarm testing: each run has
 * only some kinds, so that they do not hide each other). */
#ifndef TESTS_SIM_CONFIG_H
#define TESTS_SIM_CONFIG_H

#include "lib/cluster/cluster.h"
#include "tests/sim/workload.h"

/* X(NAME): what the nemesis can do. */
/* clang-format off */
#define NEMESIS_MAP(X)                                                                             \
    X(KILL) X(POWER) X(POWER_IN_A_WRITE) X(ALL_POWER) X(RESTART_STORM) X(STOP) X(PAUSE)            \
    X(CLOCK_RATE) X(CLOCK_JUMP) X(RESET) X(REPLACE) X(CUT) X(ISOLATE) X(SPLIT) X(RING) X(CLOG)     \
    X(SLOW_LINK) X(DISK_ERROR) X(DISK_FULL) X(DISK_SLOW) X(DAMAGE) X(KILL_CLIENT)                  \
    X(KILL_AT_STEP) X(CUT_OFF_AT_STEP) X(POWER_IN_A_COMMIT)
/* clang-format on */

enum nemesis_kind {
#define NEMESIS_ENUM(name) NEMESIS_##name,
    NEMESIS_MAP(NEMESIS_ENUM)
#undef NEMESIS_ENUM
        NEMESIS_KINDS
};

#define SIM_ADMINS  2 /* who order: clients behind those of the workload, in the cluster file */
#define SIM_MASTERS 4 /* who write a prefix with several masters: behind these */
#define SIM_SPARES  2 /* coordinators that may be added, with ids behind all others */

/* A seed has majority prefixes if it leaves the remainder SIM_MAJORITY_SEED. */
#define SIM_MAJORITY_SEEDS 5
#define SIM_MAJORITY_SEED  2

struct sim_config {
    int coordinators, participants, datacenters;
    bool coded;
    uint32_t one_way_us[NET_DATACENTERS_MAX]; /* of a datacenter, to the middle of the net */
    uint32_t jitter_us;
    uint32_t sync_us;
    uint32_t apply_step; /* rows between two batches; 0: as many as in the daemons */
    bool all_long;       /* values are stored as long ones are */
    uint32_t places;     /* As in struct coordinator_config. */
    uint32_t in_doubt_ms, retention_ms, txid_skew_ms;
    bool loses_replicas;     /* Replicas stay away for long enough to be dropped, and return. */
    uint64_t order_every_us; /* on average somebody orders a cluster file; 0: nobody does */
    int masters;             /* clients of a prefix with several masters, SIM_MASTERS at most */
    int first_masters;     /* so many participants are masters, and orders add others; 0: all are */
    bool doomed;           /* one more, which holds nothing else, and is lost for good */
    int spares;            /* SIM_SPARES: coordinators come and go; 0: they do not */
    bool roll;             /* the first participant renews the leases of the others */
    bool followers;        /* somebody follows each prefix that not all hold */
    bool stalls_followers; /* when the faults stop */
    bool targets;          /* The orders are targets, which the coordinators carry out. */
    bool majority;         /* Some prefixes are written at a majority. */
    bool restores;         /* Disks return to earlier states. */
    bool backups;          /* the last client of the cluster file makes them */
    uint64_t later_us;     /* between the end and the last questions, without restarts; 0: drawn */
    uint64_t duration_us;  /* of the load with faults */
    uint64_t fault_every_us; /* on average; 0: none */
    bool does[NEMESIS_KINDS];
    struct workload_config workload;
};

/* Everything from the seed. `scale` 1 is a small run, larger ones longer. */
void sim_config_draw(struct sim_config *c, uint64_t seed, int scale);
/* The same for everybody, for counting instructions: transfers over two participants, one
 * coordinator, messages as bytes, no faults. */
void sim_config_calm(struct sim_config *c);
/* A short run whose only fault keeps the last writes from a follower for some seconds. */
void sim_config_late_follower(struct sim_config *c);
/* The cluster file, parsed. Never NULL. */
struct cluster *sim_config_cluster(const struct sim_config *c);
/* The entry of a coordinator that may be added, from 0 on. */
struct cluster_node sim_config_spare(const struct sim_config *c, int spare);
/* The master that is lost for good; 0: none is. */
node_id sim_config_doomed(const struct sim_config *c);
void sim_config_say(const struct sim_config *c, struct sim *sim);

#define DRAFT_PREFIXES (2 * WORKLOAD_KEYS_MAX)
#define DRAFT_NODES    (2 * COORDINATORS_MAX + WORKLOAD_KEYS_MAX)

/* A cluster file that is being edited, with room for more entries. */
struct draft {
    struct cluster file;
    struct placement placement[DRAFT_PREFIXES];
    struct cluster_client client[WORKLOAD_CLIENTS_MAX + SIM_ADMINS + SIM_MASTERS + 2];
    struct cluster_node node[DRAFT_NODES];
    char datacenter[NET_DATACENTERS_MAX][NAME_BYTES_MAX + 1];
    char prefix[32]; /* The text of a new prefix. */
};

/* The first draft has only the datacenters and the times of the configuration. */
struct draft *draft_new(const struct sim_config *c);
struct draft *draft_of(const struct cluster *file);
void draft_add_clients(struct draft *d, char kind, int n);
/* Frees the draft, and returns its text with the caller's reference. */
struct blob *draft_text(struct draft *d);
/* Parses a cluster file, and drops the reference to it. Aborts if the file is invalid. */
struct cluster *sim_config_parse(struct blob *text);

#endif
