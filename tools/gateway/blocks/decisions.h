/* The pure decisions of the block protocol, which the machine of ids/machine.h applies
 * (docs/internals/outcomes.md). The client packages make none of them.
 *
 *   B1  A temporary failure leaves a block's branches prepared, and their rows locked. The gateway
 *       repeats the block for a few seconds at most, and then aborts it with the first reason.
 *   B2  In an outage, nothing can be stored, so the only copy of a block is turned away.
 *   B3  The application may run an aborted block again only if the cause can pass. */
#ifndef TOOLS_GATEWAY_BLOCKS_DECISIONS_H
#define TOOLS_GATEWAY_BLOCKS_DECISIONS_H

#include <assent/status.h>

#include "lib/base/bytes.h"

/* What is known about a commit of a block that has failed. */
struct block_failure {
    assent_status status;
    bool is_final;     /* See ABORT_FINAL. */
    bool lacks_branch; /* ASSENT_SQL_FAILED did not come from the server. */
    bool lacks_quorum; /* No coordinator could lead it. */
};

/* The failures of one request. It starts zeroed. */
struct block_progress {
    uint64_t failed_us; /* When the first attempt failed, or 0. */
    bool is_final;      /* The branches cannot wait for another attempt. */
    bool keeps_failure; /* The last attempt has failed only because of the one before it. */
};

/* What the gateway knows about the quorum and the receipts. */
enum block_outage { BLOCK_NO_OUTAGE, BLOCK_OUTAGE_BEGINS, BLOCK_OUTAGE_LASTS };

/* Rule B1. */
void block_note_failure(struct block_progress *p, const struct block_failure *f, uint64_t now_us);
/* Rule B2. Call it after block_note_failure(). */
bool block_is_turned_away(const struct block_progress *p, const struct block_failure *f,
                          enum block_outage outage, bool is_only_copy, uint64_t now_us);
/* Rule B3. It takes the name of a status. */
bool block_reason_passes(const char *reason);

#endif
