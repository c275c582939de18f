/* The history of keys that have moved away (docs/internals/reads-and-feeds.md, "After a move").
 *
 * A new replica has no versions from before it came into sync. The replica that it replaces took
 * part in every commit up to the ceiling of the map that made it leave, so it continues to serve
 * snapshots and feeds up to that timestamp. The list of such intervals is kept in memory only:
 * after a restart, the participant refuses these reads. */
#ifndef PARTICIPANT_CORE_READ_FORMER_H
#define PARTICIPANT_CORE_READ_FORMER_H

#include <bsd/sys/queue.h>

#include "lib/protocol/map.h"
#include "participant/core/resource.h"

struct participant;

/* This participant has every version of these keys from `from` up to and including `to`. */
struct former {
    LIST_ENTRY(former) link;
    struct blob *keys; /* as range reads */
    hlc_ts from, to;
};

LIST_HEAD(formers, former);

/* Call this before `next` replaces the participant's map. */
void former_map_comes(struct participant *p, const struct map *next);
/* Claims a read that needs the versions from `first` to `last`, if the participant has them from a
 * time when it held the keys. Returns the latest timestamp that it can serve, or 0 without a claim.
 */
hlc_ts former_claim(struct participant *p, struct blob *ops, hlc_ts first, hlc_ts last, void *owner,
                    struct claim **out);
void former_free(struct participant *p);

#endif
