/* The members of a majority prefix tell each other their positions in STANDING. The primary derives
 * from them up to which time all commits are copied, and the members pass that on. */
#ifndef PARTICIPANT_CORE_MAJORITY_STANDING_H
#define PARTICIPANT_CORE_MAJORITY_STANDING_H

#include "participant/core/majority/sets.h"

/* Sends one STANDING to each connected node that shares a set with this participant. */
void standing_send(struct participant *p);
void standing_message(struct participant *p, const struct event *e);
/* Records the position that a member has reported. */
void standing_hear(struct participant *p, struct replica_set *s, node_id from, uint32_t term,
                   hlc_ts position);
/* At a primary that has taken over, advances `copied` and `cleared`. */
void standing_count(struct participant *p, struct replica_set *s);
/* The number of the last map that changed the set, or of a later rescue. */
uint32_t standing_changed(const struct participant *p, const struct replica_set *s);

/* Whether the member has reported recently. */
bool standing_is_fresh(const struct participant *p, const struct replica_set *s, node_id node);
/* A standby that has reported recently and can give every version after `from`, or 0. `turn`
 * chooses among several. */
node_id standing_donor(const struct participant *p, const struct replica_set *s, hlc_ts from,
                       uint32_t turn);

#endif
