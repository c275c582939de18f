/* The record that precedes a service's prepare call (D7). An intent is a DATABASE record with the
 * body that the transaction's PREPARED record will have. An empty body erases it. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_QUEUES_INTENT_H
#define PARTICIPANT_DATABASE_ADAPTER_QUEUES_INTENT_H

#include "participant/database/adapter/state/transaction.h"

/* Writes the intent of a new transaction. Returns false after failing its job. */
bool intent_write(struct adapter *a, struct transaction *t);
/* Returns the transaction that has waited for this record, or NULL. Its job may have failed. */
struct transaction *intent_stored(struct adapter *a, uint32_t id, assent_status status);
bool intent_is_durable(const struct transaction *t);
/* Adds the record that erases the transaction's intent, if it has one, to the log batch. */
void intent_erase(struct adapter *a, struct transaction *t);
/* Assigns a record of the log to its transaction. Returns false if no intent can have this id. */
bool intent_restore(struct adapter *a, uint32_t id, struct transaction *t);
void intent_transfer(struct transaction *from, struct transaction *to);

#endif
