/* Consistent points over HTTP. The gateway keeps nothing between the two requests, so any gateway
 * can end a point. */
#ifndef TOOLS_GATEWAY_API_POINTS_H
#define TOOLS_GATEWAY_API_POINTS_H

#include "tools/gateway/http/request.h"

void points_begin(struct request *r);
void points_end(struct request *r);

#endif
