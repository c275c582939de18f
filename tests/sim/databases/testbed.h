/* A cluster of simulated machines with two databases, the ledger and the shop. Its user supplies
 * the load, and decides when the servers carry out each job. Only one testbed exists at a time. */
#ifndef TESTS_SIM_DATABASES_TESTBED_H
#define TESTS_SIM_DATABASES_TESTBED_H

#include "participant/database/node.h"
#include "tests/sim/databases/server.h"
#include "tests/sim/rig.h"

#define COORDINATORS 3 /* Each has a datacenter and a client. Their ids begin with 1. */
#define SHOP_NODE    4
#define FIRST_OWNER  5  /* The ledger's participants have the ids from this one on. */
#define SEATS        3  /* The ledger has at most this many participants at a time. */
#define LAST_NODE    12 /* It holds the keys, which every cluster must have. */
#define BRANCH_MS    3000u
#define SECOND_US    UINT64_C(1000000)

enum side { SHOP, LEDGER, SIDES };

/* The contents of the cluster file. */
struct layout {
    enum server_flavour flavour[SIDES];
    uint32_t connections[SIDES]; /* With 0, the default applies. */
    uint32_t retention_ms, txid_skew_ms;
    node_id coordinators, replaced; /* The second is a coordinator that has a new key, or 0. */
    node_id seat[SEATS];            /* The ledger's first participant, and its standbys or zeros. */
};

/* The database participant on a machine. */
struct process {
    struct machine *machine;
    struct server_model *server;
    struct database_node *node;
    struct node_role role;
    struct backend backend;
    TAILQ_HEAD(, job) done;
    node_id id;
    enum side side;
};

struct testbed_hooks {
    /* It needs submit(), cut() and warn(). In these, backend_arg() returns the process. */
    struct backend backend;
    /* Is called before the jobs of a process are freed. */
    void (*ends)(struct process *p);
    /* Is called after each step, and may change the effects. It may be NULL. */
    void (*stepped)(struct process *p, const struct event *e, struct effects *effects);
};

extern struct testbed {
    struct layout layout;
    struct testbed_hooks hooks;
    struct server_model server[SIDES];
    /* These two are indexed by the node's id. A machine that is in no file is absent. */
    struct cluster_node spare[LAST_NODE + 1];
    struct process process[LAST_NODE + 1];
    LIST_HEAD(, action) actions;
} bed;

/* Call rig_init() first. The machines are down until they are started. */
void testbed_open(const struct layout *layout, const struct testbed_hooks *hooks, bool in_memory);
void testbed_close(void);
/* Returns the cluster file for bed.layout, with the caller's reference. */
struct blob *testbed_file(void);
/* Returns the key of the operations for a database or service, with the id unless it is NULL. */
struct sql_key testbed_key(enum side side, const struct sql_id *id);
/* Hands a job back to the adapter, which takes it in a later event. */
void testbed_return(struct process *p, struct job *job);
void testbed_after(uint64_t delay_us, void (*run)(void *arg), void *arg);

#endif
