/* Abandoned writes: a failover discarded a participant's last writes, and the participant was then
 * removed before it could return them. Nothing can list these writes, so the history of the map is
 * their only record. It keeps a line about them until an operator has reviewed the failover
 * (docs/internals/reconfiguration.md, "Failover"). */
#ifndef LIB_CLUSTER_ABANDONED_H
#define LIB_CLUSTER_ABANDONED_H

#include "lib/cluster/cluster.h"
#include "lib/protocol/map_history.h"

/* Whether the replica may have writes that a failover discarded, and has not set them aside yet. */
static inline bool replica_owes_writes(const struct map_replica *r)
{
    return r->apart != 0 && (r->state == REPLICA_OUT || r->state == REPLICA_COPYING);
}

/* Appends, for example, "the writes of p1 to 'a/' after 2026-03-01T09:12:44.701Z". */
void abandoned_describe(const struct cluster *c, int placement, const struct map_replica *r,
                        struct writer *out);

/* Like map_history_add() for the change from `before` to `after`, but adds and keeps the lines
 * about abandoned writes. `next` is the cluster file that `after` brings, or NULL. */
struct blob *abandoned_history_add(const struct cluster *now, const struct cluster *next,
                                   const struct map *before, const struct map *after,
                                   struct map_change change);

/* Finds the description of the latest abandoned writes that were not reviewed. It points into the
 * history, which may be NULL. Returns false if there is none. */
bool abandoned_find(const struct blob *history, struct bytes *description);

/* Appends the map's cluster file with a comment that records the review when it is applied. */
void abandoned_mark_reviewed(const struct map *map, struct writer *out);

#endif
