/* Shares a number of places among flows. A flow is the requests of one kind from one client, and
 * has its own queue and bottleneck.h. A request takes a place to run, and may hold it afterwards.
 *
 *   A4  the flow with the fewest running requests goes first
 *   A5  a flow leaves a quarter of the places that it could get to the flows that come later
 *   A8  a flow whose work runs into its deadline runs half as many requests at a time
 *
 * It is pure. After every other call, the owner calls fair_queue_next() until that returns NULL. */
#ifndef LIB_PROTOCOL_ADMISSION_FAIR_QUEUE_H
#define LIB_PROTOCOL_ADMISSION_FAIR_QUEUE_H

#include <bsd/sys/queue.h>

#include "lib/base/bytes.h"
#include "lib/protocol/admission/bottleneck.h"

enum pass_state { PASS_NONE, PASS_WAITING, PASS_RUNNING, PASS_HOLDING };

/* A request's standing in a queue. It is a member of its owner, and begins as zeros. */
struct pass {
    void *owner;
    /* The owner sets these. A flow is ordered by rank, and then by the time of arrival. */
    struct time_limit limit;
    uint64_t rank;

    enum pass_state state;
    struct overload refusal; /* It is set if the queue has returned the pass to PASS_NONE. */
    uint32_t places;
    uint64_t started_us;
    struct flow *flow;
    TAILQ_ENTRY(pass) link;
};

struct fair_queue {
    /* The owner sets these, and may change them. */
    uint32_t places, running_max, waiting_max;
    enum bottleneck_kind without_place, without_turn; /* The latter is for `running_max`. */

    uint32_t taken, running, waiting, flows;
    struct {
        uint64_t key, until_us;
        uint32_t running_max;
    } narrowed; /* The last result of A8, which outlasts its flow. */
    TAILQ_HEAD(, flow) flow;
};

/* Adds something that distinguishes flows to a key, which begins as 0. */
static inline uint64_t flow_key(uint64_t key, const void *data, size_t len)
{
    return (key ^ key >> 31) * UINT64_C(0x9e3779b97f4a7c15) + bytes_hash(bytes_of(data, len));
}

/* Returns the new state of the pass, which is PASS_NONE if it is refused. */
enum pass_state fair_queue_enter(struct fair_queue *q, struct pass *p, uint64_t key,
                                 uint64_t now_us);
/* Lets a new pass hold places whatever the limit, because they are in use already. */
void fair_queue_hold(struct fair_queue *q, struct pass *p, uint64_t key, uint32_t places);
/* A running pass then only holds its place. Any other one is left as it is. */
void fair_queue_ran(struct fair_queue *q, struct pass *p, uint64_t now_us);
/* The pass may be in any state. A queue without passes owns no memory. */
void fair_queue_leave(struct fair_queue *q, struct pass *p, uint64_t now_us);
/* Ends the wait of a pass out of turn, and whatever the limits. It then runs, or is refused. */
void fair_queue_promote(struct fair_queue *q, struct pass *p, uint64_t now_us);
/* Refuses a waiting pass. */
void fair_queue_refuse(struct fair_queue *q, struct pass *p, uint64_t now_us);
/* Returns a pass whose wait has ended, because it now runs or is refused, or NULL. */
struct pass *fair_queue_next(struct fair_queue *q, uint64_t now_us);
/* Returns when the flow of a waiting pass last moved, or its own arrival if that was later. */
uint64_t pass_moved_us(const struct pass *p);
/* Returns whether it lacks only a place, and none of its flow's passes is still running. */
bool pass_awaits_holders(const struct fair_queue *q, const struct pass *p);

#endif
