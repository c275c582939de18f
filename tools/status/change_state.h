/* The change that a cluster is making, as the planner judges it from the nodes' reports. */
#ifndef TOOLS_STATUS_CHANGE_STATE_H
#define TOOLS_STATUS_CHANGE_STATE_H

#include "lib/cluster/change/origin.h"
#include "lib/cluster/change/planner.h"
#include "tools/status/cluster_state.h"

struct change_state {
    struct cluster_target target; /* Its file is NULL if no further file is pending. */
    struct plan_step step;
    bool blocked;       /* An operator must act. */
    char waits[768];    /* This says what it waits for. It is empty if no change is in progress. */
    char summary[1024]; /* This also says how to follow and to cancel it. */
};

struct observed change_observed(const struct cluster_state *state);
/* Release the result with change_state_free(). */
struct change_state change_state_of(const struct cluster_state *state);
void change_state_free(struct change_state *change);
/* Returns {"by", "blocked", "waiting_for", "remaining"}, or JSON null if there is no change. */
json_t *change_state_json(const struct cluster_state *state);

#endif
