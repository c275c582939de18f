/* The outcome of a caller's id, as the value of a key (docs/reference/http-api.md, "Idempotency
 * keys"). 
 *
 *     receipt FINGERPRINT KEEP_MS OK TAG
 *     receipt FINGERPRINT KEEP_MS OK TAG SQL NODE...
 *     receipt FINGERPRINT KEEP_MS REASON TXID SQLSTATE MESSAGE
 *     receipt FINGERPRINT KEEP_MS REASON TXID SQLSTATE details are encrypted\0CIPHERTEXT
 *
 * The transaction itself writes the first form, so the key's version has its txid and timestamp.
 * TAG is the end of that txid. If they differ, the receipt is a copy, for example from a restore.
 * Each NODE is the id of a database participant, which a repeat asks whether it has committed.
 *
 * The message of an abort can quote keys and values, and other clients may be able to read the
 * receipts. It is therefore encrypted with a key that only this client has.
 *
 * A stored receipt may lack TAG, SQL and CIPHERTEXT. */
#ifndef TOOLS_COMMON_RECEIPT_H
#define TOOLS_COMMON_RECEIPT_H

#include <assent/assent.h>

#include "lib/protocol/protocol.h"

#define RECEIPT_FINGERPRINT_TEXT 33
/* The SQLSTATE field has this if a block's abort has a cause that can pass, whatever its reason. */
#define RECEIPT_REPEATABLE "AGAIN"
#define RECEIPT_NONE       "-" /* for a field that has no value */

struct receipt {
    char fingerprint[RECEIPT_FINGERPRINT_TEXT]; /* of the request's body */
    uint32_t keep_ms;                           /* from the key's timestamp on */
    uint32_t tag;                               /* of a commit; 0: it has none */
    char reason[32];                            /* the name of a status */
    char txid[ASSENT_TXID_TEXT];
    char sqlstate[6];
    char sentence[512];
    struct participants databases; /* receipt_parse() sets them for a commit. */
};

/* Returns the receipt of a commit that has no fingerprint yet. */
struct receipt receipt_of_commit(uint32_t keep_ms);
bool receipt_committed(const struct receipt *r);
/* Adds to the transaction that the key must be absent, and gets this receipt. `data_key` is that of
 * admin_opened(). */
assent_status receipt_claim(assent_txn *t, struct bytes key, const struct receipt *r,
                            const uint8_t *data_key);
/* Returns false if the value is not a receipt. If `data_key` is NULL or another client's, an
 * encrypted message is replaced by one that says so. */
bool receipt_parse(struct bytes value, const uint8_t *data_key, struct receipt *out);

enum receipt_origin {
    RECEIPT_ORIGINAL, /* The version is that of the transaction itself. */
    RECEIPT_COPY,
    RECEIPT_UNTAGGED /* It was stored without a tag, so it can be either. */
};

/* For the receipt of a commit, and the txid of the key's version. */
enum receipt_origin receipt_origin(const struct receipt *r, const assent_txid *writer);

#endif
