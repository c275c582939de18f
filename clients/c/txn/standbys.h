/* The writes that a transaction sends to the standbys of majority prefixes. They are derived from
 * the operations when the transaction is sealed. */
#ifndef CLIENTS_C_TXN_STANDBYS_H
#define CLIENTS_C_TXN_STANDBYS_H

#include <assent/assent.h>

#include "lib/protocol/protocol.h"

struct txn_standbys {
    struct participants nodes; /* none if the transaction writes no majority prefix */
    struct blob *writes[PARTICIPANTS_MAX];
    struct blob *needs;
};

/* Fills t->standbys. Returns ASSENT_TOO_LARGE, with a message for assent_error(), if the writes
 * exceed the limits of a participant or of a transaction. */
assent_status standbys_seal(assent_txn *t);
/* Releases the blobs and empties the structure. */
void standbys_clear(struct txn_standbys *s);

#endif
