/* What the gateway knows of failovers, restores and rescues that may have discarded commits. */
#ifndef TOOLS_GATEWAY_API_LOSSES_H
#define TOOLS_GATEWAY_API_LOSSES_H

#include "tools/gateway/http/request.h"

#define LOSSES_UNKNOWN "no coordinator has said whether a failover or a restore has lost commits"

/* Brings g->losses up to the newest map that the gateway has heard of. With `fresh`, and otherwise
 * once a second, it also asks for a newer one. done() can be called at once, and gets false if they
 * are still out of date, or if no coordinator has answered. */
void losses_update(struct gateway *g, bool fresh, uint32_t timeout_ms,
                   void (*done)(bool known, void *arg), void *arg);
/* Handles GET /v1/losses. */
void losses_get(struct request *r);

#endif
