/* Applies lib/protocol/admission/entrance.h to sealed transactions. Both functions set
 * t->hot_op. */
#ifndef CLIENTS_C_TXN_CLOSURES_H
#define CLIENTS_C_TXN_CLOSURES_H

#include "clients/c/txn/txn.h"
#include "lib/protocol/admission/entrance.h"

/* Takes the cause for which a node has refused the transaction. */
void closures_hear(struct entrance *e, assent_txn *t, node_id culprit,
                   const struct abort_cause *cause, uint64_t deadline_us, uint64_t now_us);
/* Returns NULL if the transaction may be sent. One with a prepared branch always may, because only
 * its participant would release the locks. */
const struct closure *closures_find(struct entrance *e, assent_txn *t, uint64_t deadline_us,
                                    uint64_t now_us);

#endif
