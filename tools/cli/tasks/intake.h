/* An intake is the part of a task that brings new machines into a cluster: the nodes that they will
 * run, and their tokens. It is saved on the admin's machine until the task is complete, so that an
 * interrupted command continues with the same tokens and keys (docs/internals/joining.md).
 *
 * Functions that return an int give 0, or an exit status after printing the error. */
#ifndef TOOLS_CLI_TASKS_INTAKE_H
#define TOOLS_CLI_TASKS_INTAKE_H

#include <limits.h>

#include "tools/cli/join/token.h"
#include "tools/cli/tasks/task.h"

enum { INTAKE_OPTION_TTL = 0x500, INTAKE_OPTION_TOKEN_DIR, INTAKE_OPTION_RESTART };

/* For the option table of a command. They include CHANGE_OPTIONS. */
#define INTAKE_OPTIONS                                                                             \
    {                                                                                              \
        "token-ttl",                                                                               \
        INTAKE_OPTION_TTL,                                                                         \
        "DURATION",                                                                                \
        0,                                                                                         \
        "How long a token is valid (default: 15m)",                                                \
        0},                                                                                        \
        {"token-dir",                                                                              \
         INTAKE_OPTION_TOKEN_DIR,                                                                  \
         "DIR",                                                                                    \
         0,                                                                                        \
         "Also write each token to DIR/NAME.token",                                                \
         0},                                                                                       \
        {"restart",                                                                                \
         INTAKE_OPTION_RESTART,                                                                    \
         NULL,                                                                                     \
         0,                                                                                        \
         "Revoke the tokens of an interrupted run, and begin again",                               \
         0},                                                                                       \
        CHANGE_OPTIONS

struct newcomer {
    /* The id, name, role, host, port and URL are set. Its machine reports the key later. */
    struct cluster_node node;
    char datacenter[NAME_BYTES_MAX + 1];
    node_id replaces; /* 0 if it is an additional node. A coordinator keeps the id. */
    uint8_t old_key[NOISE_KEY_BYTES]; /* A key of the node that it replaces. */
    int machine;
};

/* A machine listens at the address of its first newcomer. */
struct machine {
    char name[NAME_BYTES_MAX + 1]; /* The datacenter or node that the command named. */
    struct join_token token;       /* Its expiry is 0 until it has been issued. */
};

/* It starts zeroed. */
struct intake {
    uint32_t ttl_ms;
    const char *token_dir;
    bool restart;
    struct writer signature; /* The options that make this a different task. */

    char path[PATH_MAX];
    json_t *saved; /* The file that was loaded, or NULL. It owns the URLs. */
    int machines, newcomers;
    struct machine *machine;
    struct newcomer *newcomer;
    json_t *notes; /* An object that is saved too, for the command's own progress. */
};

/* Takes one of INTAKE_OPTIONS, and returns true with *rc set. Any other option is added to the
 * signature if `distinguishes` is set. */
bool intake_option(struct intake *in, struct change *c, int key, const char *arg,
                   bool distinguishes, int *rc);
/* Loads the progress of an earlier run with the same scope, arguments and signature. `scope`
 * identifies the cluster. Afterward, in->saved says whether there was one. */
int intake_load(struct intake *in, const struct change *c, struct bytes scope);
int intake_save(const struct intake *in, const struct change *c);
/* Deletes the saved progress and the token files, which revokes the tokens. */
void intake_forget(const struct intake *in);
void intake_free(struct intake *in);

/* Begins a machine. The newcomers that are added next belong to it. */
void intake_add_machine(struct intake *in, const char *name);
/* Returns the new entry, which is zeroed apart from its machine. */
struct newcomer *intake_add_newcomer(struct intake *in);
const struct newcomer *intake_first_of(const struct intake *in, int machine);
/* Returns whether a machine has yet to report its keys. Until all have, none gets a file. */
bool intake_lacks_keys(const struct intake *in);
/* Returns whether the cluster has this newcomer with its key. */
bool intake_is_member(const struct cluster *cluster, const struct newcomer *n);

#endif
