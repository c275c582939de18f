/* The time limits of a transaction's RUN job. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_QUEUES_EXECUTION_H
#define PARTICIPANT_DATABASE_ADAPTER_QUEUES_EXECUTION_H

#include "participant/database/adapter/state/transaction.h"

/* Submits the job of a transaction that has got its slot. */
void execution_begin(struct adapter *a, struct transaction *t);
/* Takes the timer of a RUNNING transaction, and cancels its jobs if its time is up. */
void execution_timer(struct adapter *a, struct transaction *t);
/* Shortens the time of a RUNNING transaction that a coordinator has aborted. */
void execution_abort(struct adapter *a, struct transaction *t);

#endif
