/* What `assent status` says of participants that follow others: up to when they are complete, and
 * how far they are behind. */
#ifndef TOOLS_CLI_CLUSTER_STATUS_FOLLOWERS_H
#define TOOLS_CLI_CLUSTER_STATUS_FOLLOWERS_H

#include "lib/cluster/view.h"
#include "tools/common/command.h"

#include <jansson.h>

void status_followers_print(const struct view *view, const assent_node *nodes, size_t n);
json_t *status_followers_json(const struct view *view, const assent_node *nodes, size_t n);

#endif
