/* The evidence from which a server can tell how a transaction has ended, once it is no longer
 * prepared. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_PROOF_H
#define PARTICIPANT_DATABASE_ADAPTER_PROOF_H

#include "lib/base/bytes.h"

#define PROOF_TEXT_BYTES 64

/* How a prepared transaction has ended. The numbers are part of the disk format. */
enum fate { FATE_UNKNOWN = 0, FATE_COMMITTED = 1, FATE_ROLLED_BACK = 2 };

/* The key of a row in the journal table, or "". */
struct journal_key {
    char text[PROOF_TEXT_BYTES];
};

enum proof_kind {
    PROOF_NONE,           /* The text is empty. */
    PROOF_JOURNAL_ROW,    /* The text is the key of a row that commits with the transaction. */
    PROOF_TRANSACTION_ID, /* The text is PostgreSQL's id, a slash and the timeline. */
};

struct proof {
    enum proof_kind kind;
    char text[PROOF_TEXT_BYTES];
};

/* These two copy the text. */
struct proof proof_by_row(const char *key);
struct proof proof_by_transaction_id(const char *id);
/* Reads a proof from a record, which has only its text. */
struct proof proof_decode(struct bytes text);

#endif
