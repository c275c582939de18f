#include "coordinator/planning.h"

#include "lib/base/mutant.h"

void planning_free(struct step_cache *c)
{
    target_free(&c->target);
    blob_unref(c->step.text);
    *c = (struct step_cache){0};
}

bool planning_pending(struct step_cache *c, const struct map *map)
{
    if (MUTANT(TARGET_OUTLIVES_FILE))
        c->described = c->target.file != NULL ? map->described : c->described;
    if (MUTANT(TARGET_ENDS_WITH_MAP))
        if (map->cause == MAP_LOST)
            target_free(&c->target);
    if (c->described != map->described) {
        planning_free(c);
        c->described = map->described;
        target_read(blob_bytes(map->text), &c->target);
    }
    return c->target.file != NULL;
}

const struct plan_step *planning_next(struct step_cache *c, const struct view *active,
                                      const struct observed *observed)
{
    if (c->number != active->map->number || memcmp(&c->observed, observed, sizeof *observed) != 0) {
        blob_unref(c->step.text);
        c->step = planner_next(active, &c->target, observed);
        c->number = active->map->number;
        c->observed = *observed;
    }
    return &c->step;
}
