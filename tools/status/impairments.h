/* Diagnoses partial failures (docs/guides/troubleshooting.md, "A disk or a link is slow or has
 * failed"). Each coordinator reports the nodes that it cannot use. This module combines those
 * reports into one impairment per faulty node or link. A node that is simply down is not an
 * impairment. Pure. */
#ifndef TOOLS_STATUS_IMPAIRMENTS_H
#define TOOLS_STATUS_IMPAIRMENTS_H

#include "tools/status/cluster_state.h"

enum impairment_cause {
    IMPAIRMENT_NONE,
    IMPAIRMENT_HUNG_DISK,
    IMPAIRMENT_FULL_DISK,
    IMPAIRMENT_SLOW_DISK,
    IMPAIRMENT_CUT_LINK,
    IMPAIRMENT_SLOW_LINK,
    IMPAIRMENT_PAUSES,
    IMPAIRMENT_CAUSES
};

/* What has become of one replica of an impaired participant. */
enum replica_fate {
    FATE_DROPPED,
    FATE_TOO_FEW_REPLICAS, /* It stays because too few replicas would remain. */
    FATE_DROPPING_OFF,     /* It stays because `times.slow-replica` is off. */
    FATE_NOT_YET_DROPPED,
    FATES
};

struct impairment {
    enum impairment_cause cause;
    /* If `observer` is 0, the fault is at `node`, or affects its links to most coordinators.
     * Otherwise it is between the datacenters of the two nodes, and they are one affected pair. */
    node_id node, observer;
    struct node_set ends; /* all nodes that are directly affected */
    uint64_t ms;          /* how long a failure has lasted, or the latest delay of a slow node */
    bool redirects;       /* Coordinators send clients to another coordinator. */
    bool avoids;          /* Votes go to other acceptors. */
    struct {
        int prefixes;
        int first;    /* the index of the first of those prefixes */
        node_id node; /* the participant that holds that replica */
    } fate[FATES];
};

struct impairments {
    struct impairment *item; /* Nodes come first, then links. */
    size_t n;
};

/* The caller releases the result with impairments_free(). */
struct impairments impairments_find(const struct cluster_state *state);
void impairments_free(struct impairments *all);

/* The impairment of the node itself, or NULL. */
const struct impairment *impairments_at(const struct impairments *all, node_id node);
/* The impairment of the link between two datacenters, given by index in any order, or NULL. */
struct impairment *impairments_between(const struct impairments *all, const struct cluster *cluster,
                                       int a, int b);
/* Whether an impairment with this cause directly affects the node. */
bool impairments_affect(const struct impairments *all, enum impairment_cause cause, node_id node);
bool impairment_is_of_disk(enum impairment_cause cause);
/* Whether the cause stops work, as opposed to delaying it. */
bool impairment_is_failure(enum impairment_cause cause);

#endif
