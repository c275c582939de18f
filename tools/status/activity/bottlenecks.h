/* The queues that are refusing transactions, for `assent top`, `assent doctor` and the metrics. */
#ifndef TOOLS_STATUS_ACTIVITY_BOTTLENECKS_H
#define TOOLS_STATUS_ACTIVITY_BOTTLENECKS_H

#include "tools/status/cluster_state.h"

/* Returns whether a row of the list `bottleneck` has a refusal from the last few seconds. */
bool bottleneck_is_refusing(const struct node_row *row);
/* Returns a new array of {"node", "bottleneck", "client", "wait_ms", "text"} for those. The node
 * is null if the bottleneck is a gateway's own. */
json_t *bottlenecks_json(const struct cluster_state *state);

#endif
