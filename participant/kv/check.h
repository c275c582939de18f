/* Whether a transaction can be prepared: its checks against the newest values, its adds against
 * these and against every add in flight, so that nothing is left that could fail at commit. Checks
 * and reads see the state before the transaction; its writes see each other, in order.
 *
 * The message about a failed add must begin with "key 'KEY'": by that prefix, resource.c finds and
 * replaces a message with values that the client may not read. */
#ifndef PARTICIPANT_KV_CHECK_H
#define PARTICIPANT_KV_CHECK_H

#include "participant/kv/pending.h"
#include "participant/kv/reads.h"

struct kv_checker {
    struct kv_view view;
    const struct kv_pending *pending; /* without the transaction itself */
    hlc_ts prune_point;
    struct txid txid;
    struct kv_say say;     /* after a refusal: why */
    uint32_t op;           /* After a refusal, this is its operation, counting from 1. */
    struct kv_reads reads; /* the caller frees them */
};

assent_status kv_check(struct kv_checker *c, const struct ops *ops);

#endif
