/* Carries a client's READ or STATUS to a participant through a coordinator, and the answer back
 * (docs/internals/partial-failures.md, "Relayed requests"). The coordinator keeps no state, because
 * the way back travels with the request. The functions are pure, and borrow their arguments. */
#ifndef LIB_WIRE_RELAY_H
#define LIB_WIRE_RELAY_H

#include "lib/protocol/msg.h"

/* Returns a new RELAY that encloses the message, or NULL if that is too large. A client gives the
 * participant, and a participant gives the route of the request. The other argument is 0. */
struct msg *relay_wrap(const struct msg *m, node_id participant, uint64_t route);
/* Returns the enclosed message, which the caller owns. It returns NULL if that is malformed, or is
 * not one that may be relayed to this role. */
struct msg *relay_unwrap(const struct msg *relay, enum role receiver);
/* Returns the new RELAY that a coordinator in this incarnation sends on, and sets *to. It returns
 * NULL for the answer to a request that an earlier incarnation has relayed. `client` is the
 * sender's authenticated name, or NULL if the sender is a node. */
struct msg *relay_forward(const struct msg *relay, struct addr from,
                          const struct client_name *client, uint32_t incarnation, struct addr *to);

#endif
