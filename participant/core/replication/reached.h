/* A follower's replication progress, which is stored so that it survives a restart. */
#ifndef PARTICIPANT_CORE_REPLICATION_REACHED_H
#define PARTICIPANT_CORE_REPLICATION_REACHED_H

#include "lib/protocol/effects.h"

struct participant;

struct reached {
    uint64_t noted_us; /* when the progress was last stored */
    uint64_t sum;      /* of the progress of all prefixes at that time */
};

/* Writes down how far followed prefixes are, if they have gone on: once a second, or at once. */
void reached_note(struct participant *p, bool at_once);
/* Replaces the stored progress, which a participant in quarantine has not loaded. */
void reached_forget(struct participant *p);
bool reached_restore(struct participant *p, const struct record *record);

#endif
