/* Remembers the ids of old versions that were recently stored, or passed by a search.
 *
 * A history is linked from its newest version back, but a follower reads it from the oldest
 * version forward. Without hints, each read would pass the same newer versions again.
 * A hint may be missing or wrong, so the caller checks the row. All zeros is a disabled table. */
#ifndef PARTICIPANT_KV_TABLES_HINTS_H
#define PARTICIPANT_KV_TABLES_HINTS_H

#include "lib/base/bytes.h"
#include "lib/protocol/hlc.h"

struct kv_hints {
    uint64_t *slot;   /* NULL until the table is enabled. */
    int64_t first_id; /* Hints with lower ids are ignored. */
};

/* Allocates 8 MiB on the first call. Until then, no hint is added. */
void kv_hints_enable(struct kv_hints *h);
/* May displace an older hint. */
void kv_hints_add(struct kv_hints *h, struct bytes key, hlc_ts ts, int64_t id);
/* Returns the probable id of the version that was written at exactly this timestamp, or 0. */
int64_t kv_hints_find(const struct kv_hints *h, struct bytes key, hlc_ts ts);
void kv_hints_free(struct kv_hints *h);

#endif
