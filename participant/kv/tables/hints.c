#include "participant/kv/tables/hints.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/index.h"

/* The low half of a hash selects a bucket of WAYS slots, which has its newest hint first. A slot
 * holds an id above the other half, the tag. */
#define HALF_BITS 16
#define HALF_MASK ((1u << HALF_BITS) - 1)
#define WAYS      ((size_t)16)

static uint32_t hash_of(struct bytes key, hlc_ts ts)
{
    return index_hash(key) ^ index_hash(bytes_of(&ts, sizeof ts));
}

/* Returns the slot with this tag, or else the oldest one. */
static size_t way_of(const uint64_t *bucket, uint32_t tag)
{
    size_t way = 0;
    while (way < WAYS - 1 && (bucket[way] & HALF_MASK) != tag)
        way++;
    return way;
}

void kv_hints_enable(struct kv_hints *h)
{
    if (h->slot == NULL)
        h->slot = xcalloc(WAYS << HALF_BITS, sizeof *h->slot);
}

void kv_hints_add(struct kv_hints *h, struct bytes key, hlc_ts ts, int64_t id)
{
    if (h->slot == NULL)
        return;
    const uint32_t hash = hash_of(key, ts), tag = hash >> HALF_BITS;
    uint64_t *bucket = h->slot + WAYS * (hash & HALF_MASK);
    memmove(bucket + 1, bucket, way_of(bucket, tag) * sizeof *bucket);
    bucket[0] = (uint64_t)id << HALF_BITS | tag;
}

int64_t kv_hints_find(const struct kv_hints *h, struct bytes key, hlc_ts ts)
{
    if (h->slot == NULL)
        return 0;
    const uint32_t hash = hash_of(key, ts), tag = hash >> HALF_BITS;
    const uint64_t *bucket = h->slot + WAYS * (hash & HALF_MASK);
    const uint64_t slot = bucket[way_of(bucket, tag)];
    const int64_t id = (int64_t)(slot >> HALF_BITS);
    return (slot & HALF_MASK) == tag && id >= h->first_id ? id : 0;
}

void kv_hints_free(struct kv_hints *h)
{
    free(h->slot);
    h->slot = NULL;
}
