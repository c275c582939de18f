/* Gathers the context that accompanies a transaction (lib/protocol/activity/context.h). */
#ifndef CLIENTS_C_TXN_CONTEXT_H
#define CLIENTS_C_TXN_CONTEXT_H

#include "clients/c/request/pursuit.h"
#include "clients/c/txn/txn.h"

/* Call these around each attempt. The config borrows from the transaction. */
void txn_context_attempt(assent_txn *t, struct pursuit_config *config);
void txn_context_ended(assent_txn *t, const struct pursuit *s);
/* Returns a new CONTEXT for a COMMIT that is about to leave, or NULL if it would say nothing. */
struct msg *txn_context_message(const struct pursuit_config *config);

#endif
