/* The joining machine's answers to the admin command: it creates the keys of its nodes, and later
 * their databases (docs/internals/joining.md). */
#ifndef TOOLS_CLI_JOIN_ENROLL_H
#define TOOLS_CLI_JOIN_ENROLL_H

#include <jansson.h>

#include "tools/cli/join/token.h"
#include "tools/common/command.h"

struct enrollment {
    const struct command_call *call;
    const char *dir;
    struct join_token token;
    bool asked;     /* The admin command has connected. */
    bool bound;     /* This machine has created keys for the token, so its expiry is irrelevant. */
    bool installed; /* The nodes are ready to start. */
    int rc;         /* The exit status after an error, which has been printed. */
};

/* Answers one request. `arg` is the struct enrollment. */
json_t *enroll_answer(const json_t *request, void *arg);

#endif
