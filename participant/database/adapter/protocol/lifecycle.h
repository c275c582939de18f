/* Enters a transaction into the modules that keep track of it, and removes it from them. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_PROTOCOL_LIFECYCLE_H
#define PARTICIPANT_DATABASE_ADAPTER_PROTOCOL_LIFECYCLE_H

#include "participant/database/adapter/state/transaction.h"

void lifecycle_begin(struct adapter *a, struct transaction *t);
/* The same for a transaction from the log, whose job it frees. */
void lifecycle_restore(struct adapter *a, struct transaction *t);
/* Returns true if it takes over the PREPARE, because a group still has one of the branches of `t`.
 * The effect comes back when that group has ended (D9). */
bool lifecycle_defers(struct adapter *a, struct transaction *t, struct effect *prepare);
/* Frees the transaction, and lets those continue that have waited for it. */
void lifecycle_end(struct adapter *a, struct transaction *t);

#endif
