/* The pure rules by which an id names all of its attempts (docs/internals/outcomes.md). The
 * attempts are ID, ID~attempt-2 and so on, and each has a receipt of its own.
 *
 *   A1  A block uses the first attempt without a receipt. Only a stored abort ends an attempt, so
 *       all calls with one id meet at the same attempt, and at most one attempt commits.
 *   A2  A lookup and a cancellation report the attempt that has committed, if there is one.
 *   A3  A cancellation aborts the first attempt without a receipt, and no block goes past it.
 *   A4  While a block may be repeating its work, a lookup reports no outcome instead of the abort.
 *   A5  All attempts leave the same evidence in the databases, because an abort leaves none. */
#ifndef TOOLS_GATEWAY_IDS_ATTEMPTS_H
#define TOOLS_GATEWAY_IDS_ATTEMPTS_H

#include "tools/common/receipt.h"
#include "tools/gateway/ids/inquiry.h"

enum attempts_purpose {
    ATTEMPTS_ONLY_ONE, /* The request has a body, which belongs to one attempt. */
    ATTEMPTS_LOOK_UP,
    ATTEMPTS_CHOOSE, /* A block asks which attempt it may use. */
    ATTEMPTS_CANCEL,
};

/* What one request has found so far. Set `purpose` in a zeroed struct. */
struct attempts {
    enum attempts_purpose purpose;
    bool has_abort;
    bool is_cancelled;    /* The last abort is a cancellation. */
    struct receipt abort; /* The abort to report. */
};

/* Returns false if the id has the reserved text anywhere but in a numbered suffix. */
bool attempts_is_valid(struct bytes id);
/* Returns the id without the suffix of a later attempt. */
struct bytes attempts_first(struct bytes id);
/* Appends the id of the attempt that follows this one. */
void attempts_next(struct bytes id, struct writer *out);

/* Takes the abort of an attempt, and returns what to do with the next one. */
enum id_verb attempts_pass(struct attempts *a, const struct receipt *abort);
/* Returns whether a->abort is the answer, if the next attempt has no receipt. */
bool attempts_end_in_abort(const struct attempts *a);

#endif
