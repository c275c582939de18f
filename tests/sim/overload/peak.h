/* Overload in the world of tests/sim/replacement: real coordinators, participants, entrances and
 * retries, between open-loop clients and servers that take their time. Each trial measures the
 * capacity, and then demands progress under a load of some shape. */
#ifndef TESTS_SIM_OVERLOAD_PEAK_H
#define TESTS_SIM_OVERLOAD_PEAK_H

#include <uthash.h>

#include "lib/protocol/admission/entrance.h"
#include "lib/protocol/admission/intake.h"
#include "lib/protocol/retry.h"
#include "tests/sim/replacement/world.h"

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
    uint32_t sent, commits[2];
};

struct attempt {
    UT_hash_handle hh;
    struct txid txid;
    struct request *request;
    bool answered;
    struct remote {
        struct sql_name name;
        enum in_server state;
        uint64_t submitted_us, began_us, worked_us;
    } part[2]; /* In the ledger, and in the shop. */
};

struct peak {
    struct limits limits;
    struct request *latest;
    struct attempt *attempts;
    struct entrance entrance[COORDINATORS];
    struct retry_budget budget[COORDINATORS];
    struct intake intake;
    struct request *unread, *last_unread; /* These are in the gateway's sockets. */
    bool turning;                         /* The next turn of the gateway's loop is planned. */
    uint64_t lag_us;                      /* The clients read their answers this late. */
    uint32_t prepared[2];
    uint32_t sharers;            /* So many statements share the ledger's processor. */
    const struct remote *locker; /* It has the contended row. */
    uint64_t stalled_until_us;   /* No heavy statement ends in the ledger before then. */
};

/* Begins a request of the stream a->arg, and plans the next one. */
void peak_request(struct world *w, const struct action *a);
struct attempt *peak_attempt(const struct peak *peak, const struct txid *txid);
void peak_free(struct peak *peak);

#endif
