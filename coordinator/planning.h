/* The planner at a coordinator. The core cannot read cluster files, so it asks these functions. */
#ifndef COORDINATOR_PLANNING_H
#define COORDINATOR_PLANNING_H

#include "lib/cluster/change/planner.h"

/* It starts zeroed, and only saves repeated work. */
struct step_cache {
    uint32_t described; /* The target is that of this file. */
    struct cluster_target target;
    uint32_t number; /* The step is for this map and these observations. */
    struct observed observed;
    struct plan_step step;
};

/* Returns whether the active file has a target. */
bool planning_pending(struct step_cache *c, const struct map *map);
/* Returns the next step of that target. It is valid until the next call. */
const struct plan_step *planning_next(struct step_cache *c, const struct view *active,
                                      const struct observed *observed);
void planning_free(struct step_cache *c);

#endif
