/* Heuristic outcomes: transactions that have not ended in the database as they were decided,
 * because an operator has finished them by hand or the server has lost them. The participant warns
 * of each, also after a restart, until an operator acknowledges it. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_EVIDENCE_HEURISTIC_H
#define PARTICIPANT_DATABASE_ADAPTER_EVIDENCE_HEURISTIC_H

#include "participant/database/adapter/state/transaction.h"

struct heuristic_outcome {
    struct txid txid;
    enum outcome_kind outcome;
    enum fate fate;
    bool partial; /* It is a group of branches, and the log shows which ids are affected. */
    struct participants participants;
};

void heuristic_write(const struct adapter *a, struct writer *w);
/* Reads the list that a peer has written. The owner adds its entries, and a standby drops them. */
void heuristic_merge(struct adapter *a, struct reader *r);
/* `name` is that of the prepared transaction that has not ended as decided. */
void heuristic_add(struct adapter *a, const struct heuristic_outcome *d,
                   const struct sql_name *name);
/* Returns whether all entries are durable. */
bool heuristic_is_stored(const struct adapter *a);
/* Lends an entry until the next change, or returns NULL. */
const struct heuristic_outcome *heuristic_find(const struct adapter *a, const struct txid *txid);
uint32_t heuristic_count(const struct adapter *a);
void heuristic_forget(struct adapter *a);
/* Removes an entry, and returns whether there was one. heuristic_confirm() stores the change. */
bool heuristic_acknowledge(struct adapter *a, const struct txid *txid);
/* Answers an operator once everything that has happened so far is durable. */
void heuristic_confirm(struct adapter *a, const struct asker *asker);
void heuristic_status(const struct adapter *a, struct status *status);

#endif
