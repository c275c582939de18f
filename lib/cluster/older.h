/* Maps for clients of a version that does not know majority prefixes. Such a client sees the
 * primary as the only full replica and the standbys as followers, so it can read the prefix. The
 * primary refuses its writes. */
#ifndef LIB_CLUSTER_OLDER_H
#define LIB_CLUSTER_OLDER_H

#include "lib/cluster/cluster.h"

/* Whether any prefix has the key `writes`. */
bool cluster_has_writes(const struct cluster *c);
/* Returns the encoded map without its majority fields, and with a cluster file that lacks the key
 * `writes`. `active` is the cluster file of that map. The caller owns the result, which is NULL if
 * such a client can read the map as it is. */
struct blob *cluster_map_for_older(const struct cluster *active, struct bytes encoded);

#endif
