/* A database that a block has entered earlier commits after the one that it has entered next.
 *
 *   D11  A part with that mark commits only after the other database's owner has answered
 *        APPLIED_DONE, or if an operator forces it or removes the other participant.
 *
 * inquiry.h has the other side, which answers. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_QUEUES_COMMIT_ORDER_H
#define PARTICIPANT_DATABASE_ADAPTER_QUEUES_COMMIT_ORDER_H

#include "lib/protocol/sql/applied.h"
#include "participant/database/adapter/state/transaction.h"

#define ORDER_REPEAT_US 250000u

/* Asks the question ahead of the vote, so that the answer needs no round trip of its own. */
void commit_order_ask_early(struct adapter *a, struct transaction *t);
/* Returns whether the commit of `txid` has to wait. The caller must then call again, at best at
 * wait->ask_us, which repeats the question. */
bool commit_order_delays(struct adapter *a, struct order_wait *wait, const struct txid *txid);
void commit_order_status(const struct adapter *a, struct status *status);

#endif
