#include "lib/cluster/fingerprint.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/wire/hash.h"

static struct fingerprint fingerprint_of(uint64_t hash)
{
    struct fingerprint f;
    snprintf(f.text, sizeof f.text, "0x%016" PRIx64, hash);
    return f;
}

struct fingerprint fingerprint_of_placement(const struct cluster *c)
{
    return fingerprint_of(c->placement_hash);
}

struct fingerprint fingerprint_of_coordinators(const struct cluster *c)
{
    struct writer w = {0};
    for (int i = 0; i < c->coordinators; i++) {
        const struct cluster_node *node = cluster_node(c, c->coordinator[i]);
        writer_bytes(&w, bytes_of_text(node->host));
        writer_u16(&w, node->port);
        writer_raw(&w, node->key[0], NOISE_KEY_BYTES);
    }
    const struct hash hash = hash_of((struct bytes[]){writer_view(&w)}, 1);
    writer_free(&w);
    return fingerprint_of(hash_u64(&hash));
}
