/* A simulation of consistent points (docs/internals/points.md). Two real participants and several
 * real requesters run between models of the logs, the servers, the network and the coordinators.
 * One seed is one run. */
#ifndef TESTS_SIM_POINTS_WORLD_H
#define TESTS_SIM_POINTS_WORLD_H

#include "clients/c/point/requester.h"
#include "participant/database/adapter/adapter.h"

#define HOME       1
#define FIRST_NODE 2
#define DATABASES  2
#define CALLERS    3
#define TXNS       64 /* A set of transactions is one uint64_t. */
#define RECORDS    (2 * TXNS + 16)
#define POINTS_MAX 256
#define LIMIT_MS   150u
#define LOAD_US    1000000u /* Transactions begin, and faults occur, until this time. */
#define HEALED_US  3000000u
#define END_US     6000000u
#define WALL_MS    UINT64_C(1800000000000)

enum in_server { ABSENT, PREPARED, COMMITTED, ROLLED_BACK };
enum share_kind { UNUSED, PLAIN, HOT_ROW, GUARDED, BRANCH, SHARE_KINDS };

/* The work of one transaction in one database. */
struct share {
    enum share_kind kind;
    struct txid id;
    struct sql_name name;
    uint32_t pin;
    struct vote vote;
    bool settled;
    enum in_server state;
    struct proof row; /* The key of its row in the journal. */
};

struct txn {
    struct tx_head head;
    struct participants participants;
    uint64_t deadline_us, priority_ms;
    uint64_t open_ms; /* The last time at which its coordinator was seen waiting. */
    struct outcome outcome;
    struct share share[DATABASES];
};

struct database {
    struct world *w;
    int index;
    uint32_t incarnation;
    uint64_t ahead_ms;
    uint64_t held_until_us; /* The limits of all granted holds have passed after this time. */
    struct kv_resource *resource;
    struct participant *core;
    struct adapter *adapter;
    struct effects storage;
    hlc_ts ceiling, newest, floor;
    struct record log[RECORDS]; /* It has the latest record for each id. */
    struct job *done;
};

struct point {
    hlc_ts ts;
    uint64_t decided; /* These transactions had committed before the request. */
    uint64_t seen[DATABASES];
};

struct caller {
    struct requester requester;
    struct point point;
    uint64_t began_us;
    uint64_t awaited[DATABASES]; /* The number of the open request, or 0. */
};

/* Something that happens later. Each function uses only some of the arguments. */
struct action {
    TAILQ_ENTRY(action) link;
    uint64_t at_us;
    void (*run)(struct world *w, const struct action *a);
    struct database *db;
    uint32_t incarnation; /* Unless it is 0, a restart of `db` cancels the action. */
    struct txn *txn;
    struct caller *caller;
    struct msg *msg; /* The action owns this reference. */
    struct job *job;
    uint64_t request;
};

struct world {
    struct prng prng;
    uint64_t now_us, requests;
    bool faulty;
    enum share_kind usual; /* More than half of the shares have this kind. */
    const char *violation; /* The first one. */
    TAILQ_HEAD(, action) actions;
    struct database db[DATABASES];
    struct txn txn[TXNS];
    struct caller caller[CALLERS];
    int points, healed_points;
    struct point point[POINTS_MAX];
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
    return w->faulty && w->now_us < LOAD_US && below(w, n) == 0;
}

static inline uint64_t wall_ms(const struct world *w)
{
    return WALL_MS + w->now_us / 1000;
}

/* sim.c. The functions that send a message take over its reference. */
void sim_after(struct world *w, uint64_t delay_us, struct action a);
uint64_t sim_latency_us(struct world *w);
void sim_send_to(struct database *db, struct msg *m);
void sim_send_from(struct database *db, struct msg *m);
void sim_send_read(struct database *db, uint64_t request, const struct op *op);

/* node.c */
void node_start(struct database *db);
void node_stop(struct database *db);
void node_step(struct database *db, struct event e);
void node_receive(struct world *w, const struct action *a);
uint64_t node_deadline_us(const struct database *db);

/* server.c. The first three are those of struct adapter_host. */
void server_submit(void *database, struct job *job);
struct job *server_done(void *database);
void server_cut(void *database, struct job *job);
/* Returns the set of transactions that the server has committed. */
uint64_t server_snapshot(const struct database *db);

/* load.c. The requests up to TXNS are those of the applications. */
void load_begin(struct world *w, const struct action *a);
void load_receive(struct world *w, const struct action *a);

/* caller.c */
void caller_begin(struct world *w, const struct action *a);
void caller_receive(struct world *w, const struct action *a);

#endif
