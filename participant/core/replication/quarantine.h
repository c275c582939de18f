/* The recovery of a participant whose disk has returned to an earlier state
 * (docs/internals/restored-disks.md). */
#ifndef PARTICIPANT_CORE_REPLICATION_QUARANTINE_H
#define PARTICIPANT_CORE_REPLICATION_QUARANTINE_H

#include "lib/protocol/rollback.h"
#include "participant/core/branch.h"

struct quarantine {
    struct rollback rollback;
    bool unconfirmed;      /* As in struct event. */
    uint32_t answered_map; /* The map that the coordinators in `answered` have as well. */
    struct node_set answered;
};

bool quarantine_holds(const struct participant *p);
/* Call it before any other record is restored. Returns false if the record is damaged. */
bool quarantine_restore(struct participant *p, const struct record *record);
/* Call it only after a rollback. Returns whether the rest of the core must not see the message. */
bool quarantine_takes(struct participant *p, const struct event *e);
/* Whether this participant may have lost records of the transaction. */
bool quarantine_may_have_lost(const struct participant *p, const struct txid *txid);
/* Whether it is a master that must first fetch its own lost writes from the others. */
bool quarantine_lacks_own_writes(const struct participant *p);

#endif
