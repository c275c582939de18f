/* Writes of a master that the cluster file has removed. merge.c calls these functions. */
#ifndef PARTICIPANT_CORE_REPLICATION_REMOVED_H
#define PARTICIPANT_CORE_REPLICATION_REMOVED_H

#include "participant/core/replication/merge.h"

/* Advances the time up to which writes of the absent, removed master `m` are refused. */
void removed_close(struct participant *p, struct master *m);
/* Whether this master may take `ops`, which came directly from the removed master `m`. */
bool removed_admits(const struct participant *p, const struct master *m, struct blob *ops);
/* Whether this master is still making its initial copy. It then uses relays only. */
bool removed_needs_relays(const struct participant *p);
/* Whether this master has left the prefixes of `asker`, and may have lost writes to them (M8). */
bool removed_may_lack_writes(const struct participant *p, node_id asker);
/* No write of the removed master `of` that is missing here will ever have a timestamp up to the
 * returned one. */
hlc_ts removed_settled(const struct participant *p, node_id of);

#endif
