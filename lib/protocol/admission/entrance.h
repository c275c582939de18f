/* A client's memory of the queues that are full. It is pure, and begins as zeros.
 *
 *   A6  after a refusal, the client itself refuses the requests that the queue would refuse too,
 *       for a time in which the queue cannot run empty. It then sends them a third faster than the
 *       queue moves, and doubles that rate every half second */
#ifndef LIB_PROTOCOL_ADMISSION_ENTRANCE_H
#define LIB_PROTOCOL_ADMISSION_ENTRANCE_H

#include "lib/protocol/admission/bottleneck.h"
#include "lib/protocol/protocol.h"

#define ENTRANCE_CLOSURES 61

struct closure {
    uint64_t key; /* It identifies a flow, a row or a key. */
    uint64_t opens_us, ends_us;
    uint64_t due_us;    /* The requests since it has opened have used up the time until then. */
    uint64_t left_us;   /* A request that has more time than this is sent. */
    uint64_t excess_us; /* The queue would need this long for all that has been refused. */
    node_id culprit;
    struct overload overload;
};

struct entrance {
    uint64_t until_us; /* No closure lasts longer. */
    struct closure closure[ENTRANCE_CLOSURES];
};

/* Returns for how long nothing is sent after this refusal. */
uint32_t entrance_closes_ms(struct overload overload);
/* Takes a node's refusal of a request with this time limit. It may displace another closure. */
void entrance_hears(struct entrance *e, uint64_t key, node_id culprit, struct overload overload,
                    struct time_limit limit, uint64_t now_us);
/* Returns NULL if a request with this key may be sent, and then counts it as sent. */
const struct closure *entrance_closure(struct entrance *e, uint64_t key, uint64_t deadline_us,
                                       uint64_t now_us);

#endif
