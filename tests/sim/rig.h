/* The test rig is the simulated cluster on which every kind of run works. Only one exists at a
 * time, because SQLite knows the simulated disks by name. */
#ifndef TESTS_SIM_RIG_H
#define TESTS_SIM_RIG_H

#include "tests/sim/config.h"

extern struct rig {
    struct sim sim;
    struct sim_config config;
    struct net net;
    struct disks *disks;
    struct cluster *cluster; /* The first cluster file. */
    struct oracle *oracle;
    int machines, clients;
    struct machine machine[NODES_MAX];
    struct client *client[NET_ENDS_MAX];
    bool stopping; /* The clients finish their operations, and begin no new ones. */
} rig;

/* Begins a run with an empty configuration. The trace goes to `out` unless that is NULL. */
void rig_init(uint64_t seed, FILE *out);
/* Takes over the cluster file, and adds a machine for each of its nodes. */
void rig_open(struct cluster *cluster);
/* Ends all processes, and prints the last `recent` lines of a failed run. Call it before you free
 * a client or a timer that is set. The verdict stays in rig.sim. */
void rig_close(unsigned recent);

/* The machine is down, follows rig.config, and reports to the oracle. */
struct machine *rig_add_machine(const struct cluster_node *self);
void rig_start_machines(void);
/* Initializes the next client of the cluster file. */
void rig_add_client(struct client *c, int datacenter);
/* Also starts the client, and lets the oracle check the answers that it gets. */
void rig_start_client(struct client *c, int datacenter);
/* Draws a one-way latency from each datacenter to each other one. */
void rig_set_latencies(uint32_t low_us, uint32_t high_us);
/* Sets or moves the timer, so that it calls `fire` in `us` microseconds. */
void rig_after(struct sim_timer *t, uint64_t us, void (*fire)(void *arg), void *arg);
/* Runs until the condition holds, and returns false if that takes longer than `us`. */
bool rig_await(uint64_t us, bool (*holds)(void));

struct machine *rig_machine(node_id node);
/* The first participant has the number 1. */
struct machine *rig_participant(int number);
/* Returns whether the participant is down or has an unfinished transaction. */
bool rig_is_busy(const struct machine *participant);
/* These return the newest chosen map and its cluster file. */
const struct map *rig_map(void);
const struct cluster *rig_file(void);

#endif
