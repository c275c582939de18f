/* Lists the failovers, restores and rescues that may have discarded commits. */
#ifndef TOOLS_GATEWAY_API_LOSSES_H
#define TOOLS_GATEWAY_API_LOSSES_H

#include "tools/gateway/http/request.h"

#define LOSSES_UNKNOWN                                                                             \
    "too few coordinators have said whether a failover or a restore has lost commits"

/* Handles GET /v1/losses. */
void losses_get(struct request *r);

#endif
