/* The response to a request that has done nothing, because a queue has refused it. */
#ifndef TOOLS_GATEWAY_API_OVERLOAD_H
#define TOOLS_GATEWAY_API_OVERLOAD_H

#include "lib/protocol/causes/cause.h"
#include "tools/gateway/http/request.h"

/* Sets Retry-After, and returns the body for status 503 as a new reference. `hot_op` is the
 * operation with the refused row or key, counting from 1, or 0. */
json_t *overload_answer(struct request *r, struct overload overload, uint32_t hot_op,
                        const char *why);
/* Counts a refusal. If one of the gateway's own queues has made it, this also tells the nodes, for
 * `assent top` and `assent doctor`. `slots_of` is the participant of a queue of slots, or 0. */
void overload_count(struct gateway *g, struct overload overload, node_id slots_of);
/* Returns the member `closed` of such a refusal or abort as a new reference, or NULL. */
json_t *overload_closure(struct overload overload, uint32_t hot_op);

#endif
