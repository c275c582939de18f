/* A client process of a simulated cluster: the library's own logic of commits, questions, reads and
 * orders (clients/c/request/pursuit.h, clients/c/request/read.h, clients/c/request/order.h) on the
 * simulated network and clock. */
#ifndef TESTS_SIM_CLIENT_H
#define TESTS_SIM_CLIENT_H

#include "clients/c/request/order.h"
#include "clients/c/request/read.h"
#include "clients/c/request/views.h"
#include "clients/c/txn/txn.h"
#include "lib/cluster/cluster.h"
#include "lib/protocol/map.h"
#include "tests/sim/net.h"

struct client;

enum call_kind { CALL_COMMIT, CALL_QUESTION, CALL_READ, CALL_ORDER };

/* One thing under way. */
struct call {
    LIST_ENTRY(call) link;
    struct client *client;
    enum call_kind kind;
    bool begun;
    bool follows_database;  /* It is a read with a database in its client_reading. */
    struct pursuit pursuit; /* of a commit or question */
    struct read read;
    struct order order;
    assent_txn *txn;       /* of a commit */
    struct blob *text;     /* of a read its operations, of an order the cluster file; owned */
    assent_status refused; /* a read that the client's own view does not allow */
    struct msg *commit;    /* as it left; NULL: it has not */
    struct sim_timer timer;
    /* Once, unless the client dies first. May start calls. The call is freed after it.
     * It may be NULL. */
    void (*done)(struct call *call);
    void *arg;
};

/* What the checks see of the answers. */
struct client_watch {
    void *arg;
    void (*result)(void *arg, struct client *c, node_id from, const struct msg *result);
    /* The answer to a read at this level, whatever its status. */
    void (*read_result)(void *arg, struct client *c, node_id from, enum read_level level,
                        const struct msg *result);
};

struct client {
    struct sim *sim;
    const struct cluster *cluster;
    struct net_end end;
    struct client_watch watch;
    struct roster roster;
    uint64_t refresh_us; /* when it looks who is silent */
    struct hlc clock;
    struct views views;
    uint64_t map_asked_us;
    int64_t wall_offset_ms;
    uint64_t last_request;
    uint32_t repeat_one_in; /* a COMMIT is sent once more, somewhere; 0: never */
    LIST_HEAD(, call) calls;
    LIST_HEAD(, stray) strays;
    bool alive;
};

void client_init(struct client *c, struct sim *sim, struct net *net, const struct cluster *cluster,
                 const struct cluster_client *self, int datacenter);
/* Connects to the coordinators. */
void client_start(struct client *c);
/* The process is gone, with all its calls: done() of none is called. */
void client_die(struct client *c);
void client_free(struct client *c);
uint64_t client_wall_ms(const struct client *c);

/* The transaction is sealed here, and borrowed until done(). Where it was placed by an older map it
 * is placed anew, and committed again under another id, as the library does it. */
struct call *client_commit(struct client *c, assent_txn *txn, uint64_t timeout_us,
                           void (*done)(struct call *call), void *arg);
/* Commits once. The config needs a txid, a deadline, a priority, participants and operations. */
void client_commit_encoded(struct client *c, struct pursuit_config config,
                           void (*done)(struct call *call), void *arg);
struct call *client_ask(struct client *c, const struct txid *txid, uint64_t timeout_us,
                        void (*done)(struct call *call), void *arg);
/* How a read is asked for. */
struct client_reading {
    const char *database; /* Unless it is NULL, the read follows this database to a new owner. */
    enum read_level level;
    hlc_ts at;
    uint32_t stale_ms;
    struct read_watch watch;
    int replica;  /* which of the full ones to ask, from 1 on, and then round again; 0: any */
    node_id node; /* A question for a database goes to this participant. */
};

/* Takes over the reference to ops. */
struct call *client_read(struct client *c, struct blob *ops, const struct client_reading *how,
                         uint64_t timeout_us, void (*done)(struct call *call), void *arg);
/* A new cluster file, made from that of the view; takes over the reference to text. Without
 * a text, it fetches the complete history. */
struct call *client_order(struct client *c, struct blob *text, const struct view *view,
                          uint64_t timeout_us, void (*done)(struct call *call), void *arg);
/* Sends any request of order.h, such as FAILOVER. It sets the request's number, deadline and seed.
 * It takes over the reference to `text` or `to`, and borrows `prefixes`. */
struct call *client_request(struct client *c, struct order_config config, uint64_t timeout_us,
                            void (*done)(struct call *call), void *arg);
/* Asks some coordinator for its map. */
void client_ask_map(struct client *c);
/* Its clock: the wall clock, and all that it has heard. */
hlc_ts client_now(const struct client *c);
/* The cluster by the newest map that it knows. */
/* Its program goes by this newer view of somebody else, as one that is started with a newer cluster
 * file would. */
void client_tell(struct client *c, const struct view *newer);
const struct view *client_view(const struct client *c);

#endif
