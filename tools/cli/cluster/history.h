/* Searches the cluster's recent history, which `assent map --history` shows. Each function fetches
 * it from a coordinator, and finds nothing if none answers. */
#ifndef TOOLS_CLI_CLUSTER_HISTORY_H
#define TOOLS_CLI_CLUSTER_HISTORY_H

#include "tools/cli/cluster/change.h"

/* Returns whether the history contains these whole words. A command that removes something uses it
 * to tell a repetition from a typing error. */
bool history_mentions(const struct change *c, const char *word);
/* Returns whether a map with a number above `after` removed this node or datacenter. */
bool history_has_removal(const struct change *c, const char *name, uint32_t after);
/* Returns whether an earlier change took one of the node's keys away from it. */
bool history_has_retired_key(const struct change *c, const struct cluster_node *node);

#endif
