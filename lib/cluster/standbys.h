/* Derives the candidates of a map from the standbys in a cluster file. */
#ifndef LIB_CLUSTER_STANDBYS_H
#define LIB_CLUSTER_STANDBYS_H

#include "lib/cluster/cluster.h"

/* Returns the number of standbys in the file for the node's database. */
int cluster_standbys(const struct cluster *c, const struct cluster_node *node);
/* Adds the candidates of a cluster's first map. */
void standbys_first(const struct cluster *c, struct map *made);
/* Adds the candidates of the map that activates `next` after `now`, whose map is `map`. Returns
 * false, with the reason in `why`, if the change cannot be made. */
bool standbys_plan(const struct cluster *now, const struct map *map, const struct cluster *next,
                   struct map *made, char *why, size_t why_size);

#endif
