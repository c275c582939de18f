/* A simulation of the loss of a database participant. Three real coordinators and the real
 * participants of two databases run between models of the logs, the servers, the network, the
 * applications and an operator. One seed is one run. With an odd seed, the operator replaces the
 * participant, and with an even one, standbys take over. With every third seed, the applications
 * commit through gateways (ids.h). */
#ifndef TESTS_SIM_REPLACEMENT_WORLD_H
#define TESTS_SIM_REPLACEMENT_WORLD_H

#include "coordinator/core/core.h"
#include "lib/base/prng.h"
#include "lib/cluster/standbys.h"
#include "lib/protocol/sql/candidate.h"
#include "participant/core/core.h"
#include "participant/database/adapter/adapter.h"

#define COORDINATORS 3 /* They have the ids from 1 on. */
#define SHOP         4 /* This participant keeps its disk. */
#define FIRST_OWNER  5 /* The participants of the ledger follow each other from this id on. */
#define SEATS        3 /* The ledger has at most so many participants at a time. */
#define STRIKES      4
#define NODES        ((node_id)(FIRST_OWNER + SEATS + STRIKES))
#define POINTS       (1 + 40 * STRIKES)
#define SECOND_US    UINT64_C(1000000)
#define FOREVER_US   (1000 * SECOND_US)
#define TRANSFERS    200
#define ATTEMPTS     8
#define KEEP_MS      200000u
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
    struct sql_id_row id_row; /* Statements write it in their own transaction. */
    bool has_id_row, listed;
    bool lost;        /* The server has returned to a state before its prepare. */
    int committed_as; /* The value of world.ledger_commits after its first commit, or 0. */
    bool proofless;   /* The server cannot tell how it has ended. */
    bool condemned;   /* Another participant has sent a rollback, which may arrive at any time. */
    bool returned;    /* A failover of the server has undone its commit. */
    bool reused; /* After its commit, the application has prepared other work under its name. */
};

/* Its part in the ledger is statements or a branch. The branch of a group can have two attempts. */
struct transfer {
    bool is_branch, grouped, guarded;
    bool early; /* Its statements ran before another owner's commit with the same guard. */
    int attempts;
    int id;                  /* The caller's id, which a later transfer can repeat. */
    hlc_ts commit_ts, after; /* A point at the second timestamp lacks it. */
    struct txid txid[ATTEMPTS];
    struct share ledger, shop[ATTEMPTS];
    struct payment *payment; /* It is NULL unless a gateway sends the transfer. */
};

/* These bytes are the cluster file. */
struct file {
    uint8_t seat[SEATS]; /* The ledger's first participant, and then standbys or zeros. */
    uint8_t generation[COORDINATORS + 1]; /* How often each coordinator has been replaced. */
};

static inline bool file_has(const struct file *file, node_id participant)
{
    return participant == SHOP || memchr(file->seat, participant, SEATS) != NULL;
}

struct point {
    struct point_request release;
    int commits, commits_at_release; /* These are values of world.ledger_commits. */
    bool torn;
};

struct node {
    struct world *w;
    node_id id;
    bool running, paused, misses_timers;
    bool has_sessions;
    uint64_t serverless_until_us; /* It cannot reach its server until then. */
    bool confirmed;               /* It has been connected to most coordinators since it started. */
    uint32_t incarnation;
    uint8_t generation;
    struct file first_file, file;
    struct coordinator *coordinator;
    struct coordinator_files coordinator_files;
    struct kv_resource *resource;
    struct participant *core;
    struct adapter *adapter;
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
    struct call *call; /* Unless it is NULL, `number` is its turn, whose end cancels the action. */
    struct msg *msg;   /* The action owns this reference. */
    void *arg;
    struct job *job;
    struct job *copy; /* The action owns it. */
};

struct world {
    struct prng prng;
    uint64_t now_us;
    uint64_t faults_from_us, faults_until_us;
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

    struct peak *peak; /* Unless it is NULL, tests/sim/overload has the servers and the clients. */
    uint32_t connections; /* Those of the ledger's participants, or 0 for any number. */

    struct ids *ids;    /* It is NULL in a run without gateways. */
    bool loses_commits; /* The plan lets the ledger's server lose its last commits. */
    bool lacks_proof;   /* The ledger has once been unable to tell how a part has ended. */
    uint64_t server_losses;

    /* The remaining fields are for runs with standbys. */
    bool standbys;
    bool bounces; /* The owners hand over back and forth, and many applications are slow. */
    node_id last_node;
    node_id astray;       /* The URL of this standby leads to a copy of the ledger. */
    node_id gone;         /* This participant does not recover from its fault. */
    uint64_t upgraded_ms; /* When a released first owner was upgraded, or 0. */
    bool sabotages;       /* Before the faults, somebody rolls back a committed part by hand. */
    const struct share *sabotaged;
    int ledger_commits;
    uint32_t points, confirmed_points;
    struct point point[POINTS];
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
    return w->now_us >= w->faults_from_us && w->now_us < w->faults_until_us && below(w, n) == 0;
}

static inline uint64_t wall_ms(const struct world *w)
{
    return WALL_MS + w->now_us / 1000;
}

static inline bool is_coordinator(node_id id)
{
    return id >= 1 && id <= COORDINATORS;
}

static inline int shop_parts(const struct transfer *t, enum in_server state)
{
    int n = 0;
    for (int i = 0; i < t->attempts; i++)
        n += t->shop[i].state == state;
    return n;
}

/* Returns whether the shop shows that the transfer has committed. */
static inline bool has_committed(const struct transfer *t)
{
    return shop_parts(t, COMMITTED) > 0;
}

/* sim.c */
extern bool sim_traces;
void sim_trace(const struct node *n, const char *text);
void sim_after(struct world *w, uint64_t delay_us, struct action a);
uint64_t sim_latency_us(struct world *w);
/* Starts the first nodes of a world that has its seed and its file. */
void sim_begin(struct world *w);
void sim_run_until(struct world *w, uint64_t until_us);
void sim_end(struct world *w);

/* tests/sim/overload. The first two replace server_submit() and load_hears(). */
void peak_submit(void *node, struct job *job);
void peak_hears(struct world *w, struct msg *m);
/* Runs each trial with these seeds, and then looks for the mutants. Returns the exit status. */
int peak_main(unsigned long seeds, unsigned long first);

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
/* Returns a cluster file with only the ledger's participants, which it keeps in `entries`. */
struct cluster coordinator_file(const struct file *file, struct cluster_node entries[SEATS]);
/* Returns the owner of the ledger in the map of a running coordinator. */
node_id coordinator_owner(const struct node *n);
void participant_open(struct node *n, struct effects *effects);
struct record participant_look_up(const struct node *n, const struct txid *txid);

/* server.c. The first three are those of struct adapter_host. */
void server_submit(void *node, struct job *job);
struct job *server_done(void *node);
void server_cut(void *node, struct job *job);
/* Returns whether the ledger has yet to commit a transfer for which another owner has voted. */
bool server_owes(const struct node *n, bool guarded);
void server_lose_commits(struct world *w, const struct action *a);

/* load.c */
void load_begin(struct world *w, const struct action *a);
void load_hears(struct node *from, const struct msg *m);
struct sql_id load_id(int id, const char *body);
/* Returns a new transfer whose branch is prepared. */
struct transfer *load_branch(struct world *w, int id);
/* Sends one attempt. Either id can be NULL. */
struct txid load_submit(struct node *home, struct transfer *t, const struct sql_id *in_ledger,
                        const struct sql_id *in_shop);

/* callers.c, gateway.c and keys.c, for runs with gateways. */
extern unsigned long callers_answers;
void callers_plan(struct world *w);
void callers_begin(struct world *w);
void callers_lose_part(struct world *w, const struct transfer *t);
void callers_ask_last(struct world *w);
void callers_check(struct world *w);
void callers_free(struct world *w);
bool gateway_awaits(const struct action *a);
/* Returns false if the message is not for a gateway. */
bool gateway_hears(struct node *from, struct msg *m);
assent_status keys_prepare(struct world *w, const struct transfer *t, const struct share *s);
void keys_finish(struct world *w, const struct transfer *t, const struct share *s);
struct blob *keys_history(struct world *w, const struct map *now, const struct map *next,
                          bool ordered);
/* Carries out the disaster that this coordinator has just recorded, if any. */
void keys_observe(struct node *n);

/* operator.c: schedules the faults and the replacements. Returns when the last one is over. */
uint64_t operator_plan(struct world *w);
void operator_restart(struct world *w, struct node *n, uint64_t after_us);
void operator_destroy(struct node *n);
void operator_join(struct world *w, struct node *n);
void operator_meddle(struct world *w, node_id lost);
void operator_burst(struct world *w, uint64_t from_us, uint64_t for_us, int transfers);
void operator_disturb(struct world *w, const struct action *a);
void operator_resume(struct world *w, const struct action *a);
void operator_order(struct world *w, const struct action *a);

/* takeovers.c: the first is like operator_plan(). */
uint64_t takeovers_plan(struct world *w);
void takeovers_check(struct world *w);

/* points.c. Both actions ask participant a.from, as often as a.number says. The second asks any if
 * that is 0. */
void points_probe(struct world *w, const struct action *a);
void points_take(struct world *w, const struct action *a);
void points_hear(struct node *from, const struct msg_read_result *m);

#endif
