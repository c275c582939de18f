/* Records for which no client waits. They share the sync of a later record, because a sync of their
 * own would delay the next transaction. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_STATE_LOG_BATCH_H
#define PARTICIPANT_DATABASE_ADAPTER_STATE_LOG_BATCH_H

#include "participant/database/adapter/state/transaction.h"

/* Returns the batch, to which the caller can append. */
struct effects *log_batch_records(struct adapter *a);
/* Adds a record by which the log knows the transaction's commit under another key too. */
void log_batch_add_alias(struct adapter *a, const struct transaction *t, const struct txid *key);
/* Makes sure that the batch is written within a few milliseconds. */
void log_batch_schedule(struct adapter *a);
void log_batch_flush(struct adapter *a);

#endif
