/* A simulated participant with a database: the real core, locks and adapter, between models of the
 * log, of a server and of the coordinators. One seed is one run. The server can also be an HTTP
 * service. */
#ifndef TESTS_SIM_DATABASE_WORLD_H
#define TESTS_SIM_DATABASE_WORLD_H

#include "lib/base/prng.h"
#include "participant/database/adapter/adapter.h"

#define SELF      2
#define TXNS      12
#define WORK_MAX  256
#define NOTES     (16 + TXNS) /* The ids of intents begin at 16. */
#define IDS       4
#define KEEP_MS   100000u
#define WALL_MS   UINT64_C(1800000000000)
#define OF_MEMBER 100  /* The requests in which members ask for their own fate begin here. */
#define QUESTIONS 1000 /* The numbers of requests for evidence begin here. */
#define ROW       'r'

enum in_server { ABSENT, PREPARED, COMMITTED, ROLLED_BACK };

struct txn {
    struct tx_head head;
    struct txid id; /* in its name */
    struct sql_name name;
    char guard;             /* ROW: it has none, and updates the same row as others like it. */
    struct txn *twin;       /* The other branch of the same transaction, or NULL. */
    uint64_t sent_us;       /* When its PREPARE was first sent. */
    uint64_t not_before_us; /* The service has asked this start for no earlier call. */
    uint64_t preparing_us;  /* When the participant last saw its prepare running, or 0. */
    bool late;              /* Its program waits until a rollback of it has been lost. */
    bool commit_lost;       /* A commit has failed since the participant's start. */
    bool unconfirmed;       /* A commit or abort call to the service has failed. */
    uint32_t pin;           /* 0: not handed in yet */
    int caller;       /* Its id. Every receipt is lost, so transactions share their ids freely. */
    bool untagged;    /* A released gateway has sent it, without the id. */
    uint64_t voted;   /* The number of requests for evidence when it voted. */
    bool grouped;     /* Its twin is another member of its group, with another id. */
    bool split;       /* One of the two has been submitted again. */
    bool released;    /* Its group has aborted, and it is an orphan again. */
    bool meets_drain; /* It was first sent during the current drain. */
    bool surveyed;    /* The last survey has brought back its name. */
    /* at the coordinators */
    struct vote vote;
    struct outcome outcome;
    bool settled;
    /* in the log */
    struct record prepared, ended; /* kind 0: none */
    bool branch_committed;
    /* in the server */
    enum in_server state;
    struct proof row; /* of the journal; "": none */
    struct sql_id_row id_row;
    struct proof witness_row; /* The row by which its commit can be checked later. */
    int position;             /* Its place among the server's commits, from 1. */
    bool by_hand, restored, lost;
    bool witnessed, noted; /* The participant knows of its commit; so does the log. */
    /* told to the operator */
    bool diverged, listed;
};

/* What the server was asked. Its connection may be lost while it is still to be done. */
struct work {
    struct job *job; /* NULL: lost */
    enum job_kind kind;
    struct txn *txn;
    struct proof proof;
    struct sql_id_row row;
    uint64_t
        begin_by_us; /* A RUN that has not begun must be withdrawn at the next tick after it. */
    bool done;
};

struct world {
    struct prng prng;
    uint64_t now_us;
    const char *violation; /* the first */
    int txns;
    struct txn txn[TXNS];
    bool service;
    struct record note[NOTES]; /* DATABASE, by id */
    bool server_down;
    bool sick;                 /* Most prepare calls to the service fail. */
    bool fails_over;           /* In such a run, nobody finishes transactions by hand. */
    bool drains, survey_works; /* The second describes the last survey that has come back. */
    struct drain_order order;
    bool loss_reported;
    int commits;
    uint64_t failovers, questions;
    struct proof swept;
    int logged;
    struct record log_evidence[WORK_MAX];
    int works;
    struct work work[WORK_MAX];
    TAILQ_HEAD(, job) back;
};

static inline void require(struct world *w, bool holds, const char *what)
{
    if (!holds && w->violation == NULL)
        w->violation = what;
}

/* Of two branches, the first has all that the coordinators and the log know of the transaction. */
static inline struct txn *first_of(struct txn *t)
{
    return t->twin != NULL && t->twin < t ? t->twin : t;
}

static inline bool one_in(struct world *w, uint64_t n)
{
    return prng_below(&w->prng, n) == 0;
}

/* server.c: as in struct adapter_host; then a step of any work, and what people do. */
void server_submit(void *world, struct job *job);
struct job *server_done(void *world);
void server_cut(void *world, struct job *job);
void server_step(struct world *w, bool faults);
void server_meddle(struct world *w, struct txn *t);

/* ids.c: the ids of callers, and a server that loses commits. */
struct sql_id id_of(int caller);
void ids_check_vote(struct world *w, struct txn *t);
void ids_check_answer(struct world *w, const struct msg *m);
void ids_recall(const struct world *w, struct job *job);
void ids_commit(struct world *w, const struct work *work, struct job *job);
void ids_survey(struct world *w, const struct work *work, struct job *job);
void ids_fail_over(struct world *w);
void ids_judge(struct world *w);

/* branches.c */
void branches_step(struct world *w, struct txn *t);
void branches_check_vote(struct world *w, struct bytes detail);
void branches_check_rollback(struct world *w, const struct job *job, struct txn *t);
void branches_check_answer(struct world *w, const struct txn *t, assent_status status);

/* drain.c: an operator who drains and moves the database. The first two are the host's. */
struct drain_order drain_order_of(void *world);
void drain_move(void *world);
void drain_step(struct world *w, bool faults);
void drain_hears(struct world *w, const struct job *job);
void drain_check(struct world *w, const struct adapter *l);

/* combiner.c: a run of the client's combiner, which uses only the world's time and randomness. */
void combiner_simulate(struct world *w);

/* service.c: what differs if the server is a service. */
void service_submitted(struct world *w, const struct work *work);
void service_work(struct world *w, const struct work *work, struct job *job);
void service_fails(struct world *w, struct work *work);
void service_judge(struct world *w, const struct txn *t);

#endif
