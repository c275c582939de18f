/* A simulation of the loss and replacement of a database participant. Three real coordinators and
 * the real participants of two databases run between models of the logs, the servers, the network,
 * the applications and an operator. One seed is one run. */
#ifndef TESTS_SIM_REPLACEMENT_WORLD_H
#define TESTS_SIM_REPLACEMENT_WORLD_H

#include "coordinator/core/core.h"
#include "lib/base/prng.h"
#include "participant/core/core.h"
#include "participant/database/adapter/liaison.h"

#define COORDINATORS 3 /* They have the ids from 1 on. */
#define SHOP         4 /* This participant keeps its disk. */
#define FIRST_OWNER  5 /* The participants of the ledger follow each other from this id on. */
#define NODES        8
#define TRANSFERS    48
#define ATTEMPTS     2
#define SKEW_MS      1000u
#define RETENTION_MS 10000u
#define LEASE_MS     1200u
#define WALL_MS      UINT64_C(1800000000000)

enum in_server { ABSENT, PREPARED, COMMITTED, ROLLED_BACK };

/* One prepared transaction in a server. */
struct share {
    node_id node;
    struct txid id;
    struct sql_name name;
    enum in_server state;
    int number; /* The server's own number for it. */
    struct proof row;
    bool has_id_row, listed;
    bool returned; /* A failover of the server has undone its commit. */
    bool reused;   /* After its commit, the application has prepared other work under its name. */
};

/* Its part in the ledger is statements or a branch. The branch of a group can have two attempts. */
struct transfer {
    bool is_branch, grouped, guarded;
    int attempts;
    struct txid txid[ATTEMPTS];
    struct share ledger, shop[ATTEMPTS];
};

/* These bytes are the cluster file. */
struct file {
    uint8_t owner;
    uint8_t generation[COORDINATORS + 1]; /* How often each coordinator has been replaced. */
};

struct node {
    struct world *w;
    node_id id;
    bool running, paused;
    bool confirmed; /* It has been connected to most coordinators since it started. */
    uint32_t incarnation;
    uint8_t generation;
    struct file first_file, file;
    struct coordinator *coordinator;
    struct coordinator_files coordinator_files;
    struct kv_resource *resource;
    struct participant *core;
    struct liaison *liaison;
    struct participant_files participant_files;
    struct effects storage;
    struct record *log;
    size_t records;
    struct job *done;
};

/* A connection delivers its messages in order, until it breaks. */
struct link {
    bool up;
    uint32_t number;
    uint64_t last_us, cut_until_us;
};

/* Something that happens later. Each function uses only some of the arguments. */
struct action {
    TAILQ_ENTRY(action) link;
    uint64_t at_us;
    void (*run)(struct world *w, const struct action *a);
    struct node *node;    /* The action waits while this node is paused. */
    uint32_t incarnation; /* Unless it is 0, the end of that start cancels the action. */
    node_id from;
    uint32_t number;
    struct transfer *transfer;
    struct msg *msg; /* The action owns this reference. */
    struct job *job;
    struct job *copy; /* The action owns it. */
};

struct world {
    struct prng prng;
    uint64_t now_us;
    uint64_t faults_until_us;
    const char *violation; /* The first one. */
    TAILQ_HEAD(action_list, action) actions;
    struct node node[NODES];
    struct link link[NODES][NODES];
    struct file wanted; /* The operator orders it until it is active. */
    bool released;      /* The first owner is of a version without manifests. */
    bool outlasted;     /* The replacement has taken longer than the retention time. */
    bool restarted;     /* A coordinator has restarted. */
    /* The plan loses a coordinator, restarts all, or lets an owner return before its removal. */
    bool loses_coordinator, restarts_all, owner_returns;
    int numbers, transfers;
    struct transfer transfer[TRANSFERS];
};

static inline void require(struct world *w, bool holds, const char *what)
{
    if (!holds && w->violation == NULL)
        w->violation = what;
}

static inline uint64_t below(struct world *w, uint64_t n)
{
    return prng_below(&w->prng, n);
}

/* Returns true once in n calls while faults are allowed. */
static inline bool fault(struct world *w, uint64_t n)
{
    return w->now_us < w->faults_until_us && below(w, n) == 0;
}

static inline uint64_t wall_ms(const struct world *w)
{
    return WALL_MS + w->now_us / 1000;
}

static inline bool is_coordinator(node_id id)
{
    return id >= 1 && id <= COORDINATORS;
}

/* Returns whether the shop shows that the transfer has committed. */
static inline bool has_committed(const struct transfer *t)
{
    return t->shop[0].state == COMMITTED || t->shop[1].state == COMMITTED;
}

/* sim.c */
void sim_after(struct world *w, uint64_t delay_us, struct action a);
uint64_t sim_latency_us(struct world *w);

/* net.c. The functions that send a message take over its reference. */
void net_send(struct node *from, struct addr to, struct msg *m);
void net_request(struct node *to, struct msg *m);
void net_cut(struct world *w, node_id a, node_id b, uint64_t for_us);
/* Connects the nodes that can be, and tells them each other's clocks. It repeats itself. */
void net_tend(struct world *w, const struct action *a);

/* node.c */
void node_start(struct node *n);
void node_stop(struct node *n);
void node_erase(struct node *n);
void node_step(struct node *n, struct event e);
uint64_t node_deadline_us(const struct node *n);
/* Returns the newest record of this kind and txid, or NULL. */
const struct record *node_record(const struct node *n, enum record_kind kind,
                                 const struct txid *txid);

/* coordinator.c and participant.c: `*_look_up` returns a record whose body the caller owns. */
void coordinator_open(struct node *n, struct effects *effects);
struct record coordinator_look_up(const struct node *n, const struct txid *txid);
void participant_open(struct node *n, struct effects *effects);
struct record participant_look_up(const struct node *n, const struct txid *txid);

/* server.c. The first three are those of struct liaison_host. */
void server_submit(void *node, struct job *job);
struct job *server_done(void *node);
void server_cut(void *node, struct job *job);
/* Returns whether the ledger has yet to commit a transfer for which an earlier owner has voted. */
bool server_owes(const struct node *n, bool guarded);

/* load.c */
void load_begin(struct world *w, const struct action *a);
void load_probe(struct world *w, const struct action *a);
void load_hears(struct node *from, const struct msg *m);

/* operator.c: schedules the faults and the replacements. Returns when the last one is over. */
uint64_t operator_plan(struct world *w);

#endif
