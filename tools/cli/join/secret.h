/* A join secret is a file that an operator gives to the admin's command and to the machines
 * beforehand. Both sides derive each machine's token from it (docs/internals/joining.md). */
#ifndef TOOLS_CLI_JOIN_SECRET_H
#define TOOLS_CLI_JOIN_SECRET_H

#include "tools/cli/join/token.h"

#define JOIN_SECRET_VARIABLE "ASSENT_JOIN_SECRET_FILE"
/* The expiry of every derived token, and of no other. */
#define JOIN_SECRET_EXPIRY UINT64_MAX

/* Returns whether the environment names a file. */
bool join_secret_is_set(void);
/* Reads that file, and derives the token of the machine at this address. After a failure, *out is
 * unchanged and `why` (at least 512 bytes) has a message. */
bool join_secret_token(const char *host, uint16_t port, struct join_token *out, char *why,
                       size_t why_size);

#endif
