/* A member's answer to the COLLECT of a successor: its kept commits, and then its position. */
#ifndef PARTICIPANT_CORE_MAJORITY_COLLECT_H
#define PARTICIPANT_CORE_MAJORITY_COLLECT_H

#include "participant/core/majority/sets.h"

void collect_message(struct participant *p, const struct event *e);
/* Answers the request that is waiting, if there is one and the answer is ready. */
void collect_answer(struct participant *p, struct replica_set *s);

#endif
