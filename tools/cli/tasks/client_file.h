/* The destination of a client's new credentials: a file, or the standard output.
 *
 * A new secret key is stored in a pending file before the cluster learns of it, and reaches its
 * destination only after the coordinators have accepted it. An interrupted command therefore loses
 * neither the new key nor the old one, and a key that has been revoked is never activated again.
 *
 * Functions that return an int give 0, or an exit status after printing the error. */
#ifndef TOOLS_CLI_TASKS_CLIENT_FILE_H
#define TOOLS_CLI_TASKS_CLIENT_FILE_H

#include <limits.h>

#include "lib/cluster/credentials.h"
#include "tools/cli/tasks/task.h"

/* It starts zeroed. */
struct client_file {
    const char *save;       /* The argument of --save, or NULL. */
    const char *datacenter; /* The argument of --dc, or NULL. */

    /* client_file_open() sets these. */
    char client[NAME_BYTES_MAX + 1];
    char path[PATH_MAX]; /* It is empty if the credentials are printed. */
    char pending_path[PATH_MAX + 16];
    struct credentials *saved, *pending; /* The contents of those files, or NULL. */
    int out;                             /* The original standard output, or 0. */

    struct noise_keypair keys; /* The key to deliver. */
};

/* Reads the destination and the pending file. It refuses a file that holds anything other than
 * credentials of this client in this cluster. With `--save -`, it redirects all other output to the
 * standard error. */
int client_file_open(struct client_file *f, const struct change *c, const char *client);
/* Looks for the secret of a public key in both files and in the command's own login. If it finds
 * the secret, it sets f->keys and returns true. */
bool client_file_find(struct client_file *f, const struct change *c, const uint8_t *public_key);
/* Returns whether the destination holds the secret of a public key. */
bool client_file_holds(const struct client_file *f, const uint8_t *public_key);
/* Sets f->keys to a key that the client does not have: that of an interrupted command, or a new
 * one. */
void client_file_new_key(struct client_file *f, const struct change *c);
/* Stores f->keys in the pending file. */
int client_file_keep(const struct client_file *f, const struct change *c);
/* Connects with f->keys, and checks that a majority of the coordinators accepts them. */
int client_file_verify(const struct client_file *f, const struct change *c,
                       const struct cluster *active);
/* Writes the credentials to their destination, and adds "credentials" or "credentials_file" to
 * `result`. */
int client_file_deliver(const struct client_file *f, const struct change *c, json_t *result);
/* Removes the pending file, unless printed credentials may not have arrived. Call it after the
 * result has been printed. */
void client_file_drop_pending(const struct client_file *f);
/* Wipes the secrets. */
void client_file_free(struct client_file *f);

#endif
