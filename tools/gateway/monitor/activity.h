/* Gives the live page the reports of `assent top` and `assent explain`. */
#ifndef TOOLS_GATEWAY_MONITOR_ACTIVITY_H
#define TOOLS_GATEWAY_MONITOR_ACTIVITY_H

#include "tools/gateway/http/request.h"

/* These are handlers, as tools/gateway/http/request.h describes them. */
void activity_top_get(struct request *r);
void activity_explain_get(struct request *r);

#endif
