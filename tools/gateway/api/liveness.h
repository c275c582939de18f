/* Whether the participant of a database works. A branch that is prepared without one would keep its
 * locks until the participant returns, so the gateway then gives out no names. */
#ifndef TOOLS_GATEWAY_API_LIVENESS_H
#define TOOLS_GATEWAY_API_LIVENESS_H

#include "tools/gateway/http/request.h"

struct liveness *liveness_new(struct gateway *g);
/* Call it after the loop has ended. NULL is fine. */
void liveness_free(struct liveness *all);

/* Calls proceed(), at once or later, if the participant with this id works. Otherwise it refuses
 * the request. All requests must have the same proceed(). */
void liveness_require(struct request *r, node_id participant, void (*proceed)(struct request *r));
/* Returns whether liveness_require() would proceed at once. */
bool liveness_is_known(struct liveness *all, node_id participant);
/* Asks the owners of all databases that have standbys, before clients need their names. */
void liveness_check_owners(struct liveness *all);
/* Asks the working participants again before their answers expire, so that a block after an idle
 * period does not wait for that round trip. Call it at least once a second. */
void liveness_renew(struct liveness *all);

#endif
