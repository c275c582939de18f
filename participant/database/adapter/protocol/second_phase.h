/* Tells the server a decision until it has carried it out. Where a decision has to be durable first
 * (D2), one record lists all transactions that are decided and not finished. While it goes to the
 * disk, others gather for the next one, and nothing has to be erased. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_PROTOCOL_SECOND_PHASE_H
#define PARTICIPANT_DATABASE_ADAPTER_PROTOCOL_SECOND_PHASE_H

#include "participant/database/adapter/state/transaction.h"

void second_phase_free(struct adapter *a);
/* Tells the core the decisions that the log had at the start. */
void second_phase_start(struct adapter *a);
/* Writes that record at the end of a step, if a decision needs it. */
void second_phase_store(struct adapter *a);

/* Takes over the core's COMMITTED or ABORTED record. `heard` says that the decision is that of the
 * coordinators, who keep it. */
void second_phase_decided(struct adapter *a, struct transaction *t, struct effect *record,
                          bool heard);
/* Rolls back what a transaction without a prepared vote may have prepared, and then ends it. */
void second_phase_unvoted(struct adapter *a, struct transaction *t);
void second_phase_job_ended(struct adapter *a, struct piece *piece);
void second_phase_timer(struct adapter *a, struct transaction *t);
/* Ends or prevents the wait for another database (D11). Returns whether it had begun. */
bool second_phase_may_commit(struct adapter *a, struct transaction *t);
/* Stops repeating the decision, and answers the operator when the transaction has finished. */
void second_phase_abandon(struct adapter *a, struct transaction *t, const struct asker *asker);

/* Returns how often the server has failed to finish it, or 0 if it has finished by now. */
uint32_t second_phase_failures(const struct transaction *t);
/* Lends the message of the last such failure. With NULL, that is the last of all transactions. */
const char *second_phase_error(const struct adapter *a, const struct transaction *t);
void second_phase_status(const struct adapter *a, struct status *status);

#endif
