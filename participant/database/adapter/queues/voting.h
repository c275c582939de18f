/* Passes the result of a prepare to the core, which then votes. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_QUEUES_VOTING_H
#define PARTICIPANT_DATABASE_ADAPTER_QUEUES_VOTING_H

#include "participant/database/adapter/state/transaction.h"

/* Fails the job of a transaction that a queue refuses. `statement` counts from 1, or is 0. Returns
 * false. */
bool voting_overloaded(struct adapter *a, struct transaction *t, struct overload overload,
                       uint32_t statement);
/* Makes the core vote *aborted* with the failure of t->job, and frees that job. */
void voting_refuse(struct adapter *a, struct transaction *t);
/* Writes the PREPARED record. `restamped` says that its timestamp has changed since the RUN. */
void voting_store(struct adapter *a, struct transaction *t, bool restamped);
/* Takes the event for that record. Returns false if the log has refused it. */
bool voting_stored(struct adapter *a, struct transaction *t, const struct event *e);
/* Reads the proofs from the results in that record. Returns false if they are damaged. */
bool voting_restore(struct transaction *t, struct bytes encoded);
void voting_forget(struct transaction *t);
void voting_status(const struct adapter *a, struct status *status);

#endif
