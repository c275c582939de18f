/* The queue of the transactions that are ready to run (docs/internals/admission.md). Each needs a
 * connection while it runs, and one of the server's slots until it has been finished there.
 *
 * Two databases can fill their slots with transactions that wait for a slot in the other one. To
 * avoid that, all serve their queues in about the same order. To end it, each has one extra slot
 * for its oldest waiting transaction. The oldest one of all gets that slot everywhere. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_QUEUES_SLOT_QUEUE_H
#define PARTICIPANT_DATABASE_ADAPTER_QUEUES_SLOT_QUEUE_H

#include "participant/database/adapter/state/transaction.h"

/* `foreign` is the number of the server's slots that the adapter's transactions do not occupy. */
void slot_queue_resize(struct adapter *a, const struct server_room *room, uint32_t foreign);
/* Gives a new transaction its rank. */
void slot_queue_arrives(struct adapter *a, struct transaction *t);
/* Returns false after failing the job of a new transaction, if there are too many. */
bool slot_queue_admits(struct adapter *a, struct transaction *t);
/* Counts the slots of a transaction that is prepared already. */
void slot_queue_hold(struct adapter *a, struct transaction *t);
/* Runs the transaction, now or when it gets its slot. */
void slot_queue_join(struct adapter *a, struct transaction *t);
/* The first frees its connection, and the second its slots too. */
void slot_queue_ran(struct adapter *a, struct transaction *t);
void slot_queue_leave(struct adapter *a, struct transaction *t);
/* Returns when it began to run, or 0. */
uint64_t slot_queue_started_us(const struct transaction *t);

/* Each of these three returns a transaction whose wait has ended, or NULL. If that is still
 * WAITING, its job has failed, and the caller has to refuse it. */
struct transaction *slot_queue_advance(struct adapter *a);
struct transaction *slot_queue_lend_extra(struct adapter *a);
struct transaction *slot_queue_timer(struct adapter *a, struct transaction *t);
void slot_queue_status(const struct adapter *a, struct status *status);

#endif
