/* Rules for what a cluster is ready for. Commands and the advice that names them share these. */
#ifndef TOOLS_STATUS_READINESS_H
#define TOOLS_STATUS_READINESS_H

#include "tools/status/cluster_state.h"

/* Returns whether enough intact coordinators have answered to choose a new map. */
bool readiness_has_quorum(const struct cluster_state *state);
/* Returns whether a follower or standby has answered, and has finished its initial copy. */
bool readiness_is_complete(const struct cluster_state *state, node_id node, int placement);

/* These return a new JSON array with a sentence for each obstacle. */

/* Are all nodes up and all replicas in sync, with no change in progress? */
json_t *readiness_of_cluster(const struct cluster_state *state);
/* Are these nodes up and their replicas in sync, as confirmed by a quorum? */
json_t *readiness_of_nodes(const struct cluster_state *state, const struct node_set *nodes);
/* Its obstacles are the databases that may have had a prepared transaction at their last scan. */
json_t *readiness_of_databases(const struct cluster_state *state);
/* Would everything that these nodes serve remain readable and writable without them? */
json_t *readiness_to_stop(const struct cluster_state *state, const struct node_set *nodes);

#endif
