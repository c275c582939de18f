/* Judges the queue of requests that a gateway has not read yet. Its length is not known, but the
 * kernel reports how long each request has waited. It is pure, and begins as zeros.
 *
 *   A9  once many requests of a flow have been read late for some time, and their wait has become
 *       long, the late ones are refused */
#ifndef LIB_PROTOCOL_ADMISSION_SOCKET_QUEUE_H
#define LIB_PROTOCOL_ADMISSION_SOCKET_QUEUE_H

#include "lib/protocol/admission/bottleneck.h"

#define SOCKET_LATE_US 100000u /* A request that has waited for less is never refused. */
#define SOCKET_FLOWS   251

struct socket_queue {
    struct late_flow {
        uint64_t requests;
        uint64_t first_us, last_us; /* When they were read. */
        uint64_t longest_us;
    } flow[SOCKET_FLOWS];
};

/* Takes a request that has just been read. Returns its refusal, or zeros if it may run. */
struct overload socket_queue_judge(struct socket_queue *q, uint64_t flow, struct time_limit limit,
                                   uint64_t now_us);

#endif
