/* The change from standby to owner, and back. A standby still finishes the transactions for which
 * it has voted. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_RECOVERY_TAKEOVER_H
#define PARTICIPANT_DATABASE_ADAPTER_RECOVERY_TAKEOVER_H

#include "participant/database/adapter/state/context.h"

/* Takes the role that the core's map gives this participant. Call it at the start, and right
 * after the record of each map has been emitted. */
void takeover_follow_map(struct adapter *a);

#endif
