/* The metrics of a whole cluster (docs/monitoring.md, "Metrics"). What a node has not said has no
 * sample, rather than 0. Pure. */
#ifndef GATEWAY_METRICS_H
#define GATEWAY_METRICS_H

#include "gateway/census.h"

/* Appends them. wall_ms: Unix time. */
void metrics_write(const struct census *c, uint64_t wall_ms, struct writer *out);

#endif
