/* A view is the cluster as a client sees it: a cluster map, and the cluster file that is active
 * with that map. A view never changes, so any thread may read it. */
#ifndef LIB_CLUSTER_VIEW_H
#define LIB_CLUSTER_VIEW_H

#include "lib/cluster/cluster.h"
#include "lib/protocol/map.h"

struct view {
    const struct cluster *cluster;
    const struct map *map;     /* its prefixes are the cluster's, in the same order */
    int datacenter;            /* the client's, as the cluster numbers them; -1: it has none */
    const struct view *before; /* the one that it replaced; NULL: this is the file as opened */
    const char *fault;         /* why a newer map cannot be followed; NULL: there is none */
};

/* The replicas of a prefix: those that the map has, which may be more than the cluster file names,
 * or others. */
static inline const struct map_placement *view_replicas(const struct view *v,
                                                        const struct placement *p)
{
    return &v->map->placement[p - v->cluster->placement];
}

/* The name of a node, also of one that was there in an earlier view; NULL: never heard of. */
const char *view_node_name(const struct view *v, node_id node);
/* The same for the name by which applications know the node's database or service. */
const char *view_database_name(const struct view *v, node_id node);
/* Returns the owner of the node's database, or the node itself if it has no standbys. */
const struct cluster_node *view_owner(const struct view *v, const struct cluster_node *node);
/* Returns the participant that now has the database or service of a present or former one, or 0. */
node_id view_successor(const struct view *v, node_id node);

#endif
