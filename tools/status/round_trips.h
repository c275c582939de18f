/* The round-trip times between datacenters, as the nodes measure them. Pure. */
#ifndef TOOLS_STATUS_ROUND_TRIPS_H
#define TOOLS_STATUS_ROUND_TRIPS_H

#include <assent/assent.h>

#include "lib/cluster/cluster.h"

struct round_trips {
    /* The shortest time between any nodes of two datacenters, or 0 if none are connected. */
    uint32_t us[DATACENTERS_MAX][DATACENTERS_MAX];
};

/* `nodes` must be a result of assent_nodes(). */
void round_trips_measure(struct round_trips *out, const struct cluster *cluster,
                         const assent_node *nodes, size_t n);

#endif
