#include "lib/wire/hash.h"

#include <sodium/crypto_hash_sha256.h>
#include <sodium/crypto_generichash.h>
#include <sodium/crypto_shorthash.h>

struct hash hash_of(const struct bytes *part, int n)
{
    struct hash hash;
    crypto_generichash_state state;
    crypto_generichash_init(&state, NULL, 0, HASH_BYTES);
    for (int i = 0; i < n; i++)
        if (part[i].len > 0)
            crypto_generichash_update(&state, part[i].data, part[i].len);
    crypto_generichash_final(&state, hash.b, HASH_BYTES);
    return hash;
}

struct hashing {
    crypto_generichash_state state; /* aligned to 64 bytes */
};

struct hashing *hashing_new(void)
{
    struct hashing *h = xaligned(_Alignof(struct hashing), sizeof *h);
    crypto_generichash_init(&h->state, NULL, 0, HASH_BYTES);
    return h;
}

void hashing_add(struct hashing *h, struct bytes data)
{
    if (data.len > 0)
        crypto_generichash_update(&h->state, data.data, data.len);
}

struct hash hashing_end(struct hashing *h)
{
    struct hash hash;
    crypto_generichash_final(&h->state, hash.b, HASH_BYTES);
    free(h);
    return hash;
}

void hash_quick(const uint8_t key[16], struct bytes data, uint8_t out[HASH_QUICK_BYTES])
{
    _Static_assert(HASH_QUICK_BYTES == crypto_shorthash_siphashx24_BYTES, "libsodium's");
    crypto_shorthash_siphashx24(out, data.data, data.len, key);
}

uint64_t hash_u64(const struct hash *hash)
{
    uint64_t v = 0;
    for (int i = 7; i >= 0; i--)
        v = v << 8 | hash->b[i];
    return v;
}

struct hash hash_sha256(struct bytes data)
{
    struct hash hash;
    crypto_hash_sha256(hash.b, data.data, data.len);
    return hash;
}
