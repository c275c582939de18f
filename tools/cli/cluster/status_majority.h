/* The part of `assent status` that describes majority prefixes. */
#ifndef TOOLS_CLI_CLUSTER_STATUS_MAJORITY_H
#define TOOLS_CLI_CLUSTER_STATUS_MAJORITY_H

#include <assent/assent.h>
#include <jansson.h>

#include "lib/cluster/view.h"

void status_majority_print(const struct view *view, const assent_node *nodes, size_t n);
json_t *status_majority_json(const struct view *view, const assent_node *nodes, size_t n);

#endif
