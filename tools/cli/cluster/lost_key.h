/* The entry of a lost coordinator must name the first key that its id ever had. An operator who
 * replaces a coordinator for the second time, or one that was added, is likely to write something
 * else, so `assent node init` corrects the entry. */
#ifndef TOOLS_CLI_CLUSTER_LOST_KEY_H
#define TOOLS_CLI_CLUSTER_LOST_KEY_H

#include "lib/cluster/cluster.h"

/* Finds the node in another file of the same cluster: $ASSENT_CLUSTER, or cluster.yaml next to
 * `path` or in the current directory. Only the keys and the role in *out are valid. */
bool lost_key_find_earlier(const struct cluster *c, const char *path, const char *name,
                           struct cluster_node *out);

/* If the node's keys in *text contain a lost key and `new`, rewrites them as ["lost:KEY", new] with
 * the right key. Returns whether that has changed their meaning. */
bool lost_key_correct(struct writer *text, const char *path, const char *name);

#endif
