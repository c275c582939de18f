/* Transactions that write the same row take turns, in the order in which they arrived.
 *
 * If they all went to the server at once, two databases could admit them in different orders. No
 * server sees that deadlock, so only a lock timeout would end it. One coordinator's PREPAREs arrive
 * everywhere in the same order, so its transactions cannot deadlock in these queues. Transactions
 * of different coordinators can. Of any two, the older one therefore waits only briefly, and then
 * aborts with CONFLICT. Once a queue stands still, its first few transactions go to the server. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_QUEUES_ROW_QUEUE_H
#define PARTICIPANT_DATABASE_ADAPTER_QUEUES_ROW_QUEUE_H

#include "participant/database/adapter/state/transaction.h"

/* These two pass the transaction to the slot queue when it is its turn. They return false after
 * failing its job. */
bool row_queue_join(struct adapter *a, struct transaction *t);
bool row_queue_timer(struct adapter *a, struct transaction *t);
/* Ends the transaction's turns, so that those behind it can run. */
void row_queue_leave(struct adapter *a, struct transaction *t);
/* Says whether the database has yet to roll back this aborted group. */
void row_queue_set_undoing(struct adapter *a, struct transaction *t, bool undoing);
/* Frees the transaction's turns without running any other transaction. */
void row_queue_forget(struct adapter *a, struct transaction *t);
/* Takes note that the job's current statement has lost a conflict in the database. */
void row_queue_learn(struct adapter *a, const struct job *job);

#endif
