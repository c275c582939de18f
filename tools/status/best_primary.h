/* Predicts the commit latency of a majority prefix from the round trips between datacenters, and
 * chooses the primary that minimizes it. Only the network is counted. Pure. */
#ifndef TOOLS_STATUS_BEST_PRIMARY_H
#define TOOLS_STATUS_BEST_PRIMARY_H

#include "tools/status/round_trips.h"

/* Returns the latency of a commit that a coordinator in datacenter `from` leads while `primary`,
 * one of the prefix's participants, is the primary. Unmeasured distances count as 0. */
uint64_t primary_commit_us(const struct cluster *c, const struct round_trips *trips,
                           const struct placement *p, node_id primary, int from);

/* The latencies are means over the datacenters that have a coordinator. */
struct best_primary {
    node_id node; /* 0 if a necessary round trip has not been measured */
    uint64_t mean_us;
    uint64_t preferred_mean_us; /* with the participant that the cluster file names first */
};

/* The participant that is named first is chosen unless another one is clearly faster, so that
 * measurement noise does not change the advice. */
struct best_primary best_primary_of(const struct cluster *c, const struct round_trips *trips,
                                    const struct placement *p);

#endif
