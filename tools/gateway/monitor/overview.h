/* All that the live page shows, as the JSON that tools/gateway/monitor/page/overview.d.ts
 * describes. */
#ifndef TOOLS_GATEWAY_MONITOR_OVERVIEW_H
#define TOOLS_GATEWAY_MONITOR_OVERVIEW_H

#include "clients/c/admin.h"
#include "tools/status/cluster_state.h"

/* Every commit is in doubt for a moment: only from this age on it is shown. */
#define OVERVIEW_DOUBT_MS 2000u
#define OVERVIEW_DOUBTS   10u

/* Appends it. `doubts` is all zeros if nobody was asked. wall_ms: Unix time.
 * `receipts` is the gateway's prefix for receipts. */
void overview_write(const struct cluster_state *c, const char *receipts,
                    const struct doubts *doubts, uint64_t wall_ms, struct writer *out);

#endif
