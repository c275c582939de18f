/* Determines which node a daemon is, from its options, its cluster file and its key. */
#ifndef LIB_DAEMON_IDENTITY_H
#define LIB_DAEMON_IDENTITY_H

#include <limits.h>

#include "lib/daemon/daemon_args.h"
#include "lib/daemon/role.h"

struct identity {
    char path[PATH_MAX];     /* The cluster file that was read. */
    struct cluster *cluster; /* The caller frees it, even after a failure. */
    const struct cluster_node *self;
};

/* Returns 0, or an exit status after printing the error. */
int identity_load(struct identity *out, const struct node_role *role,
                  const struct daemon_args *args, struct noise_keypair *keys);
/* Returns false only if the data directory certainly has no database. */
bool identity_has_database(const char *dir);
/* Prints what to do about a node that has lost its data. `name` may be NULL. */
void identity_advise_replacement(const struct node_role *role, const char *name);

#endif
