/* Joins the pure logic of commits and reads to the transport, on one libuv loop, which is the only
 * thread that may call it. Calls end in done(), on a later loop turn than the one that started
 * them, exactly once each; the engine does not touch a call after that. */
#ifndef CLIENTS_C_REQUEST_ENGINE_H
#define CLIENTS_C_REQUEST_ENGINE_H

#include <bsd/sys/queue.h>
#define uthash_malloc(size) xmalloc(size) /* its own way is exit() */
#include <uthash.h>
#include <uv.h>

#include <assent/assent.h>

#include "clients/c/request/bypass.h"
#include "clients/c/request/clock.h"
#include "clients/c/error.h"
#include "clients/c/request/nodes.h"
#include "clients/c/request/order.h"
#include "clients/c/request/read.h"
#include "clients/c/request/pursuit.h"
#include "lib/base/timers.h"
#include "lib/cluster/view.h"

enum call_kind { CALL_PURSUIT, CALL_READ, CALL_ORDER, CALL_NODES, CALL_NOTHING };

/* What is in progress; the first member of each kind. Owned by who starts it. */
struct call {
    enum call_kind kind;
    TAILQ_ENTRY(call) link;
    struct timer timer;
    struct bypass bypass;
    bool done;
    void (*finished)(struct call *call);
    void *arg;
    assent_status status;
    char why[ERROR_TEXT_MAX]; /* the sentence of a failure; "" otherwise */
};

TAILQ_HEAD(calls, call);

/* Finds a call again by the number that its answers carry. */
struct call_request {
    uint64_t id;
    struct call *call;
    UT_hash_handle hh;
};

/* A commit or a question for an outcome. */
struct pursuit_call {
    struct call call;
    struct pursuit pursuit;
    LIST_ENTRY(pursuit_call) same; /* of the same txid */
    /* Masks of the participants: databases that are not known to have committed, and those that
     * never will. */
    uint64_t unfinished, undone;
    int questions; /* about that, without an answer yet */
};

struct read_call {
    struct call call;
    struct read read;
    assent_list *list; /* The answer, if it was combined from several reads; otherwise NULL. */
    struct call_request request;
};

/* A new cluster file for the whole cluster. */
struct order_call {
    struct call call;
    struct order order;
    struct call_request request;
};

/* What every node says of itself. */
struct nodes_call {
    struct call call;
    struct nodes nodes;
    uint64_t deadline_us;
    struct call_request request;
    bool inspects; /* The caller sets it. See struct status_options. */
};

struct engine;

struct engine_config {
    const struct cluster *cluster; /* borrowed, outlives the engine */
    struct noise_keypair keys;     /* copied */
    const char *client;            /* name in the cluster file */
    int datacenter;                /* index in the cluster file */
    const char *place;             /* the datacenter that the program has named, or NULL */
    struct host_clock *clock;      /* kept up to date; outlives the engine */
    bool stays;                    /* with `cluster`, whatever file is in force */
    /* It is called about once a second, and returns true with keys to switch to. It may be NULL. */
    bool (*new_keys)(void *arg, struct noise_keypair *out);
    void *arg;
};

/* The cluster by the newest map that was heard of. Lives until engine_free(). Any thread. */
const struct view *engine_view(const struct engine *e);
/* Who is connected. On the loop's thread. */
const struct roster *engine_roster(const struct engine *e);
/* See admin_revoked_uv(). */
const char *engine_revoked(const struct engine *e);
/* Starts to connect to all coordinators. */
struct engine *engine_new(uv_loop_t *loop, const struct engine_config *config);
/* Ends all calls, then everything else; closed() comes last. What may be called on any thread works
 * until the engine is freed. */
void engine_close(struct engine *e, void (*closed)(void *arg), void *arg);
bool engine_is_closing(const struct engine *e);
/* After closed(), or in it. NULL is fine. */
void engine_free(struct engine *e);

/* The engine's time, in which deadlines are given: monotonic, and it stands still while the loop
 * cannot run. Any thread. */
uint64_t engine_time_us(const struct engine *e);
/* Calls that start now were made at `us`: had the loop been able to run it would have been then. */
void engine_called(struct engine *e, uint64_t us);

/* `finished` and `arg` of the call are the caller's, everything else of it is filled here; so are,
 * of the config, the head's set hash, a question's epoch, the seed and the request number. Not
 * after engine_close(). */
void engine_start_pursuit(struct engine *e, struct pursuit_call *c,
                          const struct pursuit_config *config);
/* Connects to the participants in the mask when the next call starts. */
void engine_dial_some(struct engine *e, const struct participants *all, uint64_t mask);
/* Whatever starts from now on is later than this. */
void engine_hear(struct engine *e, hlc_ts ts);
void engine_start_read(struct engine *e, struct read_call *c, const struct read_config *config);
void engine_start_order(struct engine *e, struct order_call *c, const struct order_config *config);
/* Asks the nodes a question. With NULL, it asks for their STATUS. */
void engine_start_question(struct engine *e, struct nodes_call *c,
                           const struct nodes_question *question, uint64_t deadline_us);
/* A call that is done already, with ASSENT_OK: it ends on a later loop turn, as all do. */
void engine_start_nothing(struct engine *e, struct call *call);
/* A call that ends with ASSENT_OK at until_us, at engine_end_pause(), or when the engine closes. */
void engine_start_pause(struct engine *e, struct call *call, uint64_t until_us);
/* Does nothing if the pause is already over. */
void engine_end_pause(struct engine *e, struct call *call);

#endif
