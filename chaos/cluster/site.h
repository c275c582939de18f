/* The cluster of a chaos run: every node a process, every link between nodes and from clients to
 * nodes its own (wan.h). Functions without another word are for one thread, that of the nemesis. */
#ifndef CHAOS_CLUSTER_SITE_H
#define CHAOS_CLUSTER_SITE_H

#include <assent/assent.h>
#include <stdatomic.h>

#include "chaos/config/nemesis_plan.h"
#include "chaos/cluster/disks.h"
#include "chaos/cluster/ports.h"
#include "chaos/cluster/process.h"
#include "chaos/cluster/services.h"
#include "chaos/config/scenario.h"
#include "chaos/proxy/wan.h"

/* What has become of a node. */
enum presence {
    NODE_HERE,
    NODE_LEAVING, /* it may be switched off soon, and does not start again then */
    NODE_LATER,   /* it is not made yet */
    NODE_LOST,    /* for good, with its disk */
    NODE_LEFT,    /* switched off */
};

struct deployment; /* chaos/application/deployment.h */

struct site {
    const struct scenario *scenario;
    char dir[4096];
    struct plan plan;        /* of the faults */
    struct cluster *cluster; /* with the nodes that come later, behind the `first` ones */
    int first;
    struct wan *wan;
    struct services *services;     /* NULL unless a workload calls them. */
    struct deployment *deployment; /* NULL unless the scenario names databases. */
    int nodes;
    _Atomic enum presence presence[MEMBERS_MAX];
    struct process process[MEMBERS_MAX];    /* by member: the nodes in the order of cluster->node */
    _Atomic int64_t *clock[SITE_NODES_MAX]; /* us ahead of the true clock, mapped by the node too */
    struct slow_disk *disk[SITE_NODES_MAX]; /* NULL unless the plan has a disk fault. */
    _Atomic uint32_t lost;                  /* mask of datacenters that never come back */
    uint64_t restored_ms[SITE_NODES_MAX];   /* The Unix time of each node's last restore, or 0. */
    struct ports ports;
    bool ended_badly;      /* a node ended by itself where no fault made it: nemesis.h notices */
    atomic_int exited_app; /* The member of an application that has ended by itself, or 0. */
    char unfinished[400];  /* The first planned work that has failed, or "". */
};

/* Microseconds of one monotonic clock. Any thread. */
uint64_t chaos_now_us(void);
void chaos_sleep_us(uint64_t us);

/* Makes the cluster in `dir`, which must not exist, and starts it; every process that it started
 * ends when this process ends, however that ends. NULL after saying why on stderr.
 *
 * Placements: "p/<participant's name>/" on that participant, "all/" on the first participant of
 * every datacenter; and those of `assent init`. If faults change the cluster, "all/" is on the last
 * participants, which may be lost for good: workloads have no other keys there. The client "app"
 * may do everything. A prefix with `writes: majority` has a replica in every datacenter. */
struct site *site_open(const struct scenario *scenario, const char *dir);
/* Until every node that is not lost answers and is ready: connected to all others that are not
 * lost, with room on its disk; and until every majority prefix has its primary. Every
 * participant must also have asked for a lease, because no failed replica is dropped before that.
 * False after the bound, or once a node has ended, with a line on stderr. */
bool site_wait_ready(struct site *s, uint64_t bound_us);
/* A client in a datacenter, whose every byte goes through the links; NULL after a line on stderr.
 * Any thread. */
assent *site_client(const struct site *s, int datacenter);
/* The same on the caller's loop (assent/uv.h). */
assent *site_client_uv(const struct site *s, int datacenter, uv_loop_t *loop);
/* A client that reaches all nodes without links: to look at them. Any thread. */
assent *site_observer(const struct site *s);
assent *site_observer_uv(const struct site *s, uv_loop_t *loop);
/* What the nodes that answer the observer say of themselves. Any thread. */
struct site_look {
    int answering;
    int down;     /* for now: killed, and not started yet */
    int in_doubt; /* transactions, summed over participants */
    int kept;     /* transactions that standbys keep, or that primaries have not seen copied */
    int away;     /* replicas that a coordinator misses; -1: none answers */
    uint64_t copied_bytes; /* by participants from others, since they started */
    uint32_t oldest_ms[SCENARIO_DATACENTERS_MAX]; /* in doubt for the longest, by datacenter */
};
void site_look(const struct site *s, assent *observer, uint32_t timeout_ms, struct site_look *out);
/* Brings the observer's cluster map up to date if the scenario may have majority prefixes. Returns
 * false if no coordinator answers. */
bool site_learn_primaries(const struct site *s, assent *observer);
/* Round trip from one datacenter to another through a link like those of the cluster, to a bare
 * echo: the median of a few, in us. 0 if it could not be measured. */
uint32_t site_bare_rtt_us(const struct site *s, int from, int to);
/* Index of a node by its name; -1: there is none. */
int site_node(const struct site *s, const char *name);
/* Returns whether the member is a node, or a process that the harness has started. */
bool site_runs(const struct site *s, int member);
int site_datacenter(const struct site *s, int member);
/* Returns the member's end among the links. A gateway is one of its datacenter's clients. */
int site_end(const struct site *s, int member);
/* Returns the node that owns a database of the scenario, or -1 if no coordinator answers. */
int site_owner(const struct site *s, assent *observer, int database);
/* Whether the member must answer; whether it may be started. Any thread. */
bool site_has(const struct site *s, int node);
bool site_may_start(const struct site *s, int node);
/* The next node that can still come to a datacenter; -1: there is none. */
int site_newcomer(const struct site *s, int datacenter);
/* The i-th participant of a datacenter among the first nodes; -1: there is none. */
int site_participant(const struct site *s, int datacenter, int i);
/* From now on the node's clock is so far ahead (or behind). */
void site_set_clock(struct site *s, int node, int64_t ahead_us);
/* Stops all nodes and links; false if a node that was not killed did not stop cleanly. The data
 * directories stay. NULL is fine. */
bool site_stop(struct site *s);
void site_free(struct site *s);

#endif
