/* A join token is a secret that an admin command shares with one new machine, and the time at
 * which it expires (docs/internals/joining.md). */
#ifndef TOOLS_CLI_JOIN_TOKEN_H
#define TOOLS_CLI_JOIN_TOKEN_H

#include "lib/wire/noise.h"

#define JOIN_TOKEN_TEXT_BYTES 48
#define JOIN_TOKEN_ID_BYTES   17

struct join_token {
    uint8_t secret[16];
    uint64_t expires_ms; /* Unix time. */
};

enum join_side { JOIN_ADMIN, JOIN_MACHINE };

struct join_token join_token_new(uint64_t expires_ms);
/* These write a string, and return `out`. The id identifies the token without revealing it. */
const char *join_token_text(const struct join_token *token, char out[JOIN_TOKEN_TEXT_BYTES]);
const char *join_token_id(const struct join_token *token, char out[JOIN_TOKEN_ID_BYTES]);
/* Returns false if the text is not a token, or has a typing error. */
bool join_token_parse(struct bytes text, struct join_token *out);
/* The key pair with which one side proves that it has the token. It depends on the expiry too. */
struct noise_keypair join_token_keys(const struct join_token *token, enum join_side side);

#endif
