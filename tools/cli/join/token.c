#include "tools/cli/join/token.h"

#include <stdio.h>

#include "lib/wire/armor.h"
#include "lib/wire/hash.h"
#include "lib/wire/random.h"

#define PREFIX "join."

struct join_token join_token_new(uint64_t expires_ms)
{
    const uint64_t bits[2] = {random_bits(), random_bits()};
    struct join_token token = {.expires_ms = expires_ms};
    memcpy(token.secret, bits, sizeof token.secret);
    return token;
}

const char *join_token_text(const struct join_token *token, char out[JOIN_TOKEN_TEXT_BYTES])
{
    struct writer data = {0}, text = {0};
    writer_raw(&data, token->secret, sizeof token->secret);
    writer_u64(&data, token->expires_ms);
    armor_write(PREFIX, writer_view(&data), &text);
    snprintf(out, JOIN_TOKEN_TEXT_BYTES, "%.*s", (int)text.len, (const char *)text.data);
    armor_wipe(&data);
    armor_wipe(&text);
    return out;
}

bool join_token_parse(struct bytes text, struct join_token *out)
{
    struct writer data = {};
    bool good = armor_read(PREFIX, text, &data);
    struct reader r = reader_of(writer_view(&data));
    reader_raw(&r, out->secret, sizeof out->secret);
    out->expires_ms = reader_u64(&r);
    good = good && reader_done(&r);
    armor_wipe(&data);
    return good;
}

static struct hash derive(const struct join_token *token, const char *purpose)
{
    const uint64_t expires = htole64(token->expires_ms);
    return hash_of((struct bytes[]){bytes_of(token->secret, sizeof token->secret),
                                    bytes_of(&expires, sizeof expires), bytes_of_text(purpose)},
                   3);
}

const char *join_token_id(const struct join_token *token, char out[JOIN_TOKEN_ID_BYTES])
{
    const struct hash id = derive(token, "assent join id");
    bytes_hex(bytes_of(id.b, JOIN_TOKEN_ID_BYTES / 2), out);
    return out;
}

struct noise_keypair join_token_keys(const struct join_token *token, enum join_side side)
{
    struct noise_keypair pair;
    const struct hash secret =
        derive(token, side == JOIN_ADMIN ? "assent join admin" : "assent join machine");
    if (!noise_keypair_from(&pair, secret.b))
        abort(); /* X25519 gives a valid public key for every secret. */
    return pair;
}
