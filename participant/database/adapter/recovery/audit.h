/* Finds out how the parts have ended that a former owner, or a removed participant, has not
 * confirmed to the coordinators (coordinator/core/unconfirmed.c). A part that has ended against its
 * decision becomes a heuristic outcome of this participant.
 *
 *   D12  An owner confirms such a part, and acknowledges it, only after it has audited it. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_RECOVERY_AUDIT_H
#define PARTICIPANT_DATABASE_ADAPTER_RECOVERY_AUDIT_H

#include "participant/database/adapter/state/context.h"

/* Takes a coordinator's UNCONFIRMED. */
void audit_hear_list(struct adapter *a, const struct event *e);
/* Takes a coordinator's answer to NAME_ASK. */
void audit_hear_name(struct adapter *a, const struct event *e);
/* Adds the witnesses for the open parts to the scan, and asks for the lists that are missing. */
void audit_scan_begins(struct adapter *a, struct job *scan);
/* Takes a successful scan. */
void audit_scan_ended(struct adapter *a, const struct job *scan);
/* Returns whether an audit may still find a part of this transaction missing. */
bool audit_is_due(const struct adapter *a, const struct txid *txid);
/* Returns whether no part at all awaits its audit. */
bool audit_is_over(const struct adapter *a);

#endif
