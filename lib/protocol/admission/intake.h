/* The queue for the processor of an event loop, such as a gateway's.
 *
 *   A9  one turn of the loop starts only a few new requests
 *
 * That limits nothing while the processor has time to spare. When it has none, the turns stay
 * short, so the excess waits here, under the rules of all queues, and not unseen in the sockets.
 * It is pure. All times are microseconds of one monotonic clock. */
#ifndef LIB_PROTOCOL_ADMISSION_INTAKE_H
#define LIB_PROTOCOL_ADMISSION_INTAKE_H

#include "lib/protocol/admission/fair_queue.h"

struct intake {
    struct fair_queue queue; /* The owner makes a pass leave it when its request has ended. */
    uint32_t started;        /* The number of requests since intake_turn(). */
};

/* It owns no memory while it has no passes. */
struct intake intake_new(void);
/* Returns PASS_WAITING, PASS_HOLDING if the request may start, or PASS_NONE if it is refused. */
enum pass_state intake_enter(struct intake *in, struct pass *p, uint64_t flow, uint64_t now_us);
/* Returns whether the owner must call intake_turn() in the next turn of its loop. */
bool intake_is_spent(const struct intake *in);
/* The owner then calls intake_next() until that returns NULL. */
void intake_turn(struct intake *in);
/* Returns a pass whose wait has ended, or NULL. */
struct pass *intake_next(struct intake *in, uint64_t now_us);

#endif
