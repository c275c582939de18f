/* The gateway's own metrics about combining. */
#ifndef TOOLS_GATEWAY_MONITOR_GROUP_METRICS_H
#define TOOLS_GATEWAY_MONITOR_GROUP_METRICS_H

#include "lib/base/bytes.h"
#include "lib/protocol/combining.h"

void group_metrics_write(const struct combining_counts *counts, struct writer *out);

#endif
