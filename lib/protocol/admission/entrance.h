/* A client's memory of sustained overload. It is pure, and begins as zeros.
 *
 *   A6  after a refusal under A2 (bottleneck.h), the client itself refuses requests for that queue,
 *       for a quarter of the queue's length. The queue cannot run empty in that time */
#ifndef LIB_PROTOCOL_ADMISSION_ENTRANCE_H
#define LIB_PROTOCOL_ADMISSION_ENTRANCE_H

#include "lib/protocol/causes/cause.h"
#include "lib/protocol/protocol.h"

#define ENTRANCE_CLOSURES 61

struct closure {
    uint64_t key, until_us; /* The key identifies a flow, a row or a key. */
    node_id culprit;
    struct overload overload;
};

struct entrance {
    uint64_t until_us; /* No closure lasts longer. */
    struct closure closure[ENTRANCE_CLOSURES];
};

/* Takes a node's refusal. It may displace another closure. */
void entrance_hears(struct entrance *e, uint64_t key, node_id culprit, struct overload overload,
                    uint64_t now_us);
/* Returns NULL if a request with this key may be sent. */
const struct closure *entrance_closure(const struct entrance *e, uint64_t key, uint64_t now_us);

#endif
