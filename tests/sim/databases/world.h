/* The state of one seed with databases (docs/internals/testing.md), which runs on the testbed. */
#ifndef TESTS_SIM_DATABASES_WORLD_H
#define TESTS_SIM_DATABASES_WORLD_H

#include <sys/param.h>

#include "lib/protocol/sql/candidate.h"
#include "lib/wire/ops_codec.h"
#include "tests/sim/databases/testbed.h"
#include "tests/sim/nemesis.h"

#define ATTEMPTS_MAX 1024 /* Gateways repeat each block many times while a map is being chosen. */
#define KEEP_MS      (has(AGES) ? 300000u : 100000u)   /* Ids are kept for this long. */
#define STRIKES      (LAST_NODE - FIRST_OWNER - SEATS) /* This many blows can hit the owners. */
#define SHARED_IDS   6
#define FIRST_INTENT 16 /* This DATABASE record and the later ones are a service's intents. */
#define BODY         "b0d1"
/* All must be finished this soon after the faults. Calls to a service pause for up to 30 s. */
#define RECOVERY_US ((has(SERVICE) ? 40 : 20) * SECOND_US)

/* What a seed contains. Each has at most one of the first four. */
enum feature {
    FLAKY = 1 << 0,    /* Jobs often fail or take seconds, and minutes pass. */
    POINTS = 1 << 1,   /* Clients take consistent points under a dense load. */
    REPLACES = 1 << 2, /* An operator replaces the ledger's lost participant. */
    STANDBYS = 1 << 3, /* Two standbys take the ledger over. */
    CALM = 1 << 4,     /* There are no faults, apart from planned handovers. */
    DISKS = 1 << 5,    /* The logs are on simulated disks, and not in memory. */
    OVERLOAD = 1 << 6,
    GATEWAYS = 1 << 7,
    SERVICE = 1 << 8,     /* The ledger is a service. */
    SICK = 1 << 9,        /* Most prepare calls fail. */
    MEDDLES = 1 << 10,    /* A DBA finishes transactions by hand, and restores bring some back. */
    SABOTAGE = 1 << 11,   /* A DBA rolls back one transaction just before its commit. */
    FAILS_OVER = 1 << 12, /* The ledger's server loses its last commits. */
    DRAINS = 1 << 13,
    UNNAMED = 1 << 14,   /* The first owner's stored votes have no manifests. */
    ON_COPY = 1 << 15,   /* The URL of the first standby leads to a copy of the ledger. */
    BOUNCES = 1 << 16,   /* The owners hand over back and forth, and many applications are slow. */
    OUTLASTS = 1 << 17,  /* A replacement takes longer than the retention time. */
    RESTARTS = 1 << 18,  /* All coordinators restart before a replacement. */
    RETURNS = 1 << 19,   /* The lost owner returns before it has been removed. */
    LOSES_TWO = 1 << 20, /* A coordinator is lost together with the owner. */
    ORDERED = 1 << 21,   /* One database of each attempt commits after the other. */
    LOCKS = 1 << 22,     /* Further blocks wait for locks, and deadlock. */
    HIDES = 1 << 23, /* The sabotage hits a part whose owner is lost, so no participant sees it. */
    PROMOTES = 1 << 24, /* The ledger's synchronous replica takes its place, which is harmless. */
    AGES = 1 << 25,     /* Some payments are a minute older, so the rows of generated ids expire. */
    /* In these seeds no process is paused or loses its disk, so each database keeps its owner. */
    ONE_OWNER = FLAKY | POINTS,
};

enum share_kind { UNUSED, PLAIN, HOT_ROW, GUARDED, BRANCH };

/* One prepared transaction in a server. */
struct part {
    struct server_txn *txn;
    struct share *share; /* The last one for which a PREPARED record was due, or else the first. */
    struct txid id;
    struct proof witness;     /* The proof of its commit, which the server has confirmed. */
    uint64_t position;        /* That of its first commit, or 0. */
    uint64_t finished_us;     /* When it was last committed or rolled back, or 0. */
    bool lacks_proof;         /* Its application has left out the journal's row. */
    uint64_t unlock_by_us;    /* Without faults, it must have ended by then. */
    uint64_t preparing_us;    /* When the participant last saw its prepare running, or 0. */
    uint64_t not_before_us;   /* The service has asked for no earlier call. */
    uint64_t answered_us;     /* The server's answer to its last commit arrives no earlier. */
    uint64_t jammed_until_us; /* Until then, every answer to a commit is lost. */
    int caller;               /* It stands for the caller's id. */
    enum side side;
    node_id node; /* The participant in its name. */
    bool tagged;  /* The participant gets that id. */
    bool by_hand, restored, lost;
    bool reused;   /* After its commit, the application has prepared other work under its name. */
    bool released; /* Its group has aborted, so it is an orphan again. */
    bool commit_lost;      /* A commit has failed since the participant's start. */
    bool unconfirmed;      /* A job has failed after the decision. */
    bool witnessed, noted; /* The participant knows of its commit, and so does the log. */
    bool listed;           /* The operator has been told that it stays prepared. */
};

/* The work of one attempt in one database. Each time is 0 until its event. */
struct share {
    struct attempt *attempt;
    struct part *part[3]; /* The list ends with NULL. */
    uint64_t received_us, voted_us, settled_us;
    uint64_t patience_us;  /* After this long, one more lookup would miss the vote's deadline. */
    uint64_t start, drain; /* These count the starts and the drains when its PREPARE arrived. */
    enum share_kind kind;
    enum vote_kind vote;
    bool grouped;
    bool storing, logged, ended; /* PREPARED is due or durable, or the outcome is durable. */
    bool early;     /* Its statements ran before another owner's commit with the same guard. */
    bool condemned; /* Since its vote, a rollback of its part has been able to arrive. */
    bool diverged;  /* The operator has been warned about it. */
    bool is_outer;  /* It commits after the other share, unless that one's voter is removed. */
};

/* One transaction of Assent. */
struct attempt {
    struct txid txid;
    struct share share[SIDES];
    struct participants participants;
    struct blob *ops[SIDES];
    struct payment *payment; /* It is NULL unless a gateway sends the attempt. */
    const char *body;
    uint64_t timeout_us, committed_us;
    bool late;    /* Its application waits until a rollback of its branch has been lost. */
    bool repeats; /* It has a member of a group that has aborted. */
    bool marked;  /* Its branches have SQL_MARK_REPEATS. */
};

extern struct world {
    unsigned features;
    enum share_kind usual; /* More than half of the shares have this kind. */
    struct client client[COORDINATORS];
    struct server_model copy;
    uint64_t faults_from_us, faults_until_us;
    uint64_t serverless_until_us[LAST_NODE + 1];
    uint64_t connected_us[LAST_NODE + 1]; /* When its oldest connection was opened, or 0. */
    uint64_t upgraded_ms;                 /* When a released first owner was upgraded, or 0. */
    uint64_t drains, takeovers, refusals, points, answers;
    struct blob *note[FIRST_INTENT + ATTEMPTS_MAX]; /* The first owner's DATABASE records. */
    uint64_t held_until_us[SIDES]; /* The limits of all granted holds have passed by then. */
    hlc_ts floor[SIDES];
    struct journal_key pruned;
    const struct part *sabotaged;
    int attempts, parts;
    bool is_server_refused; /* An owner that has taken over has refused a part under D14. */
    struct attempt attempt[ATTEMPTS_MAX];
    struct part part[3 * ATTEMPTS_MAX];
    int pending; /* The number of orders and points that are under way. */
    struct drain_order order;
    node_id gone;                /* This participant does not recover from its fault. */
    bool scan_works, scan_finds; /* These describe the ledger's last recovery scan. */
    bool loss_reported;
    bool lacks_proof; /* The ledger has once been unable to tell how a part has ended. */
} world;

/* NOLINTBEGIN(bugprone-macro-parentheses): `each` is the name that the loop declares. */
#define EACH_ATTEMPT(each)                                                                         \
    for (struct attempt *each = world.attempt; each < world.attempt + world.attempts; each++)
#define EACH_PART(each)                                                                            \
    for (struct part *each = world.part; each < world.part + world.parts; each++)
#define EACH_PART_OF(each, s)                                                                      \
    for (struct part *const *at = (s)->part, *each; (each = *at) != NULL; at++)
/* NOLINTEND(bugprone-macro-parentheses) */

#define has(any)     ((world.features & (any)) != 0)
#define below(bound) sim_below(&rig.sim, bound)
#define one_in(n)    sim_one_in(&rig.sim, n)
#define NOW_US       (rig.sim.now_us)
#define WALL_MS      (MACHINE_WALL_START_MS + NOW_US / 1000)

/* seed.c */
/* Fails the seed unless the condition holds. The part may be NULL. */
void require(bool holds, const struct part *about, const char *violation);
/* Returns true once in n calls while faults are allowed. */
bool fault(uint64_t n);
uint64_t latency_us(void);

/* connections.c. The first three are hooks of the testbed. */
void connections_submit(struct job *job);
void connections_cut(struct job *job);
void connections_end(struct process *p);
/* Fails all jobs of one database, so that none of them has a later effect. */
void connections_reset(enum side side);
/* Returns whether a rollback of the part is on its way, on a session that has not ended. */
bool connections_roll_back(const struct part *part);
void connections_check(const struct process *p, const struct event *e);

/* application.c */
struct sql_id application_id(int caller, const char *body);
/* Lets the client hear the map of some coordinator, and returns the ledger's owner in its view. */
node_id application_owner(struct client *c);
/* Returns a new attempt, which has this branch of the ledger unless it is NULL. */
struct attempt *application_attempt(struct part *branch);
/* Adds statements, a call or a branch that has yet to be prepared. */
struct part *application_add(struct attempt *a, enum side side, enum share_kind kind, int caller,
                             bool tagged);
void application_prepare(void *part);
void application_send(struct attempt *a, struct client *c, void (*done)(struct call *), void *arg);
void application_commit(void *attempt);
/* Begins n transactions at random times within a span, whose beginning counts from now. */
void application_burst(uint64_t from_us, uint64_t for_us, uint64_t n);

/* checks.c */
struct share *share_of(const struct txid *txid, node_id node);
enum outcome_kind outcome_of(const struct share *s);
node_id voter_of(const struct share *s);
bool all_parts_are(const struct share *s, enum server_state state);
/* Returns whether the ledger has yet to commit a part for which another owner has voted. */
bool is_owed(node_id node, bool guarded);
bool contains(const struct blob *b, const void *data, size_t len);
bool has_intent(const struct share *s);
struct machine_watch checks_watch(void);
void checks_submitted(const struct process *p, const struct job *job, struct part *part);
/* Requires that the synchronous replica has the share's prepare, or its commit. */
void checks_replica(const struct share *s, bool confirms);
void checks_runs(const struct part *part);
void checks_changed(struct server_txn *txn, enum server_state from);
void checks_warned(const char *event, const char *sentence);
void checks_stepped(const struct process *p, const struct event *e, const struct effects *effects);

/* outcomes.c */
bool outcomes_are_settled(void);
void outcomes_check(void);
void questions_hand_over(node_id owner);

/* questions.c */
void questions_ask(void *part);
void questions_send(enum op_kind kind, const struct txid *txid, const struct part *id,
                    uint64_t request);
void questions_check_vote(const struct part *part);
void questions_check_answer(const struct msg_read_result *m);
/* Returns the value of a read's only result, or no bytes. It lives as long as `results`. */
struct bytes value_of(struct blob *results);

/* points.c */
/* Takes points during a span, whose beginning counts from now. With a node, it asks that one
 * instead of the present owner, and in a seed with POINTS it takes restore points. */
void points_take(uint64_t from_us, uint64_t for_us, node_id node);
void points_answered(const struct process *p, const struct msg_read_result *m);
void points_check_hold(void *part);
void points_check_and_free(void);
void ignore_reply(struct call *call);

/* deadlocks.c */
/* Begins blocks until that time. */
void deadlocks_begin(uint64_t until_us);
void deadlocks_sample(enum side side, struct job *job);
/* Runs the simulation until all those blocks have ended. */
void deadlocks_finish(void);
void deadlocks_free(void);

/* operator.c. These two schedule the load and the faults, and return when the last one is over. */
uint64_t operator_plan_replacements(void);
uint64_t operator_plan_takeovers(void);
struct machine *operator_owner(void);

/* dba.c */
void dba_act(void *unused);
void dba_meddle(void *part);
void dba_fail_over(void *unused);
void dba_promote(void *unused);
void dba_sabotage(struct part *part);
/* With HIDES, it soon rolls back a committed part that this lost owner has left prepared. */
void dba_free_rows(void *machine);
/* Brings commits of a lost participant back as prepared, and reuses some of their names. */
void dba_restore(node_id lost);
struct drain_order dba_drain_order(void);
void dba_moved(void);
void dba_check_drained(void);

#endif
