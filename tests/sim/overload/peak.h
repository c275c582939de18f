/* Overload on the simulator's machines: real coordinators, participants, entrances and retries,
 * between open-loop clients and servers that take their time. Each trial measures the capacity, and
 * then demands progress under a load of some shape. */
#ifndef TESTS_SIM_OVERLOAD_PEAK_H
#define TESTS_SIM_OVERLOAD_PEAK_H

#include "lib/protocol/admission/entrance.h"
#include "lib/protocol/admission/intake.h"
#include "lib/protocol/retry.h"
#include "tests/sim/client.h"
#include "tests/sim/databases/testbed.h"

enum contention { ON_NOTHING, ON_ROW, ON_GUARD, ON_UNSEEN_LOCK, ON_PROCESSOR, ON_GATEWAY };

/* What limits the transfers of the heavy client. */
struct limits {
    enum contention contention;
    uint32_t ledger_ms, shop_ms; /* The time of its statement in each database. */
    uint32_t connections;        /* Those of the ledger. */
    uint32_t slots, foreign;     /* Each server has so many, of which other programs use some. */
    uint32_t timeout_ms;
    uint32_t homes; /* The clients use so many coordinators, each with an entrance. */
};

/* A series of requests. One without an interval is a closed loop. */
struct stream {
    bool light; /* It has other statements and rows, and takes no time in the shop. */
    uint32_t timeout_ms;
    uint64_t interval_us, until_us;
};

struct request {
    struct request *earlier, *next_unread;
    struct pass pass;
    struct stream *stream;
    node_id home;
    struct retry retry;
    uint64_t sent_us, ended_us;
    assent_status status;
    uint32_t sent, commits[SIDES];
    struct txid awaited;      /* This attempt has no answer yet. */
    struct msg_result answer; /* The client has yet to read it. Its pointers are not valid. */
};

extern struct peak {
    struct client client;
    struct limits limits;
    struct request *latest;
    struct entrance entrance[COORDINATORS];
    struct retry_budget budget[COORDINATORS];
    struct intake intake;
    struct request *unread, *last_unread; /* These are in the gateway's sockets. */
    bool turning;                         /* The next turn of the gateway's loop is planned. */
    uint64_t lag_us;                      /* The clients read their answers this late. */
    uint32_t sharers;                     /* So many statements share the ledger's processor. */
    uint64_t stalled_until_us;            /* No heavy statement ends in the ledger before then. */
} peak;

extern const struct testbed_hooks peak_hooks;

void peak_open(const struct limits *limits);
void peak_close(void);
/* Begins a request of the stream `arg`, and plans the next one. */
void peak_request(void *arg);
/* Returns the shop's part of an attempt. Its `arg` is the request. */
struct server_txn *peak_attempt(const struct txid *txid);
uint64_t peak_latency_us(void);

static inline void require(bool condition, const char *otherwise)
{
    if (!condition)
        sim_fail(&rig.sim, "overload", "%s", otherwise);
}

#endif
