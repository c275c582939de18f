/* What both daemons share: the command line, opening a node, and the loop that drives a core
 * (docs/internals/architecture.md). A role's main.c fills in `struct node_role` and calls
 * daemon_main(). */
#ifndef LIB_DAEMON_DAEMON_H
#define LIB_DAEMON_DAEMON_H

#include "lib/daemon/role.h"

/* Files of a node's data directory. */
#define NODE_KEY_FILE  "node.key"
#define NODE_JOIN_FILE "join" /* marks a directory that `assent join` has created */

/* The whole process: returns its exit status. */
int daemon_main(const struct node_role *role, int argc, char **argv);

/* Creates a node's database in an existing directory, for `assent init`: identity from the cluster
 * file. `why` is at least 512 bytes. */
assent_status daemon_create_store(const struct node_role *role, const struct cluster *cluster,
                                  const struct cluster_node *node, const char *dir, char *why,
                                  size_t why_size);

#endif
