/* The metrics of a whole cluster (docs/reference/metrics.md). What a node has not said has no
 * sample, rather than 0. Pure. */
#ifndef TOOLS_GATEWAY_MONITOR_METRICS_H
#define TOOLS_GATEWAY_MONITOR_METRICS_H

#include "tools/status/cluster_state.h"

/* Appends them. wall_ms: Unix time. `receipts` is the gateway's prefix for receipts. */
void metrics_write(const struct cluster_state *c, const char *receipts, uint64_t wall_ms,
                   struct writer *out);

#endif
