/* Probes (docs/monitoring.md, "Probes"). They ask no node, and so answer at once. */
#ifndef GATEWAY_HEALTH_H
#define GATEWAY_HEALTH_H

#include "gateway/request.h"

void health_live_get(struct request *r);
void health_ready_get(struct request *r);

#endif
