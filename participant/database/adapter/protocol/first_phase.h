/* Takes a transaction from the core's EFFECT_PREPARE to its vote: admission, the queues, the
 * server's prepare, the check of its ids, and the PREPARED record. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_PROTOCOL_FIRST_PHASE_H
#define PARTICIPANT_DATABASE_ADAPTER_PROTOCOL_FIRST_PHASE_H

#include "participant/database/adapter/protocol/backend.h"
#include "participant/database/adapter/state/transaction.h"

/* Takes a PREPARED record before the start. Returns false if it is damaged. */
bool first_phase_restore(struct adapter *a, const struct record *prepared);
/* Takes over the effect. */
void first_phase_prepare(struct adapter *a, struct effect *prepare);
/* Takes note of a coordinator's abort, whatever the state of the transaction. */
void first_phase_aborted(struct adapter *a, const struct txid *txid, assent_status reason);

/* Each of these continues a transaction after one kind of wait. */
void first_phase_intent_stored(struct adapter *a, uint32_t id, assent_status status);
void first_phase_loaded(struct adapter *a, struct piece *piece, const struct record *outcome);
/* Takes the result of a function of the slot queue. Returns false if that is NULL. */
bool first_phase_dequeued(struct adapter *a, struct transaction *t);
void first_phase_job_ended(struct adapter *a, struct piece *piece);
void first_phase_timer(struct adapter *a, struct transaction *t);
/* Votes as the status of t->job says, once the ids are checked. */
void first_phase_vote(struct adapter *a, struct transaction *t);

#endif
