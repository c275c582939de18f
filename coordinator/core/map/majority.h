/* The maps that a majority prefix needs (docs/internals/majority-prefixes.md): a takeover when the
 * primary fails, and the planned changes of its mode, its primary and its members.
 *
 * The functions that change a map take `next`, a copy of the active map, and add the nodes whose
 * transactions it must fence to `close`. */
#ifndef COORDINATOR_CORE_MAP_MAJORITY_H
#define COORDINATOR_CORE_MAP_MAJORITY_H

#include "lib/protocol/map.h"

struct coordinator;

/* Sets of replicas are masks with one bit for each place in their map_placement. */
#define MAJORITY_ANY UINT32_MAX

/* The place of the standby among `usable` that should succeed the primary, or -1 if none can or if
 * `usable` does not have a responsive majority. */
int majority_successor(const struct coordinator *c, int placement, uint32_t usable);
/* The replicas that report a position from before they began to follow. A missing report proves
 * nothing, so it does not count. */
uint32_t majority_incomplete(const struct coordinator *c, int placement);
/* Makes the replica at that place the primary, and the primary a standby. */
void majority_depose(struct map *next, int placement, int successor, struct node_set *close);
/* Whether the primary has been taking over for too long, for example because a majority is lost. */
bool majority_is_stuck(const struct coordinator *c, int placement);
/* The place of the standby that should replace a primary that is stuck or out of space, or -1. */
int majority_rescuer(const struct coordinator *c, int placement);
/* Takes the next step of a planned change, if one is due. It copies the active map into *next if
 * that is NULL. */
void majority_plan(const struct coordinator *c, int placement, struct map **next,
                   struct node_set *close);
/* Whether the primary reports the last change of the set as cleared (M2). */
bool majority_is_cleared(const struct coordinator *c, int placement);
/* Ends the mode without changing the state of any replica. */
void majority_end(struct map_placement *p);
/* Fills in the timestamps that depend on the ceiling, once the map has one. */
void majority_date(struct map *m);

#endif
