#include "participant/core/read/former.h"

#include <stdlib.h>

#include "participant/core/participant.h"

static void forget(struct former *f)
{
    LIST_REMOVE(f, link);
    blob_unref(f->keys);
    free(f);
}

void former_free(struct participant *p)
{
    struct former *f, *next;
    LIST_FOREACH_SAFE (f, &p->formers, link, next)
        forget(f);
}

/* A later failover discards the commits after its recovery point, which may lie before the move. */
static void cut_at_failovers(struct former *f, const struct map *m)
{
    for (int i = 0; i < m->placements; i++) {
        for (int k = 0; k < m->placement[i].replicas; k++) {
            const struct map_replica *r = &m->placement[i].replica[k];
            if (r->apart >= f->to && r->ts < f->to)
                f->to = r->ts;
        }
    }
}

/* A standby serves no feeds. A primary that becomes one therefore keeps its history available if
 * its successor has less. A standby that leaves has every commit up to its position. */
static hlc_ts majority_history_ends(struct participant *p, const struct map *next, int placement)
{
    const struct map_replica *was = map_replica(p->map, placement, p->config.self);
    const struct map_replica *is = map_replica(next, placement, p->config.self);
    const struct map_replica *primary = map_primary(&next->placement[placement]);
    if (primary == NULL || p->quarantine.unconfirmed)
        return 0;
    const struct replica_set *s =
        was->member ? set_find(p, p->map->placement[placement].majority.id) : NULL;
    if (was->state == REPLICA_FOLLOWING && s != NULL && !is->member)
        return s->position;
    const bool served = !was->member || (s != NULL && set_has_taken_over(p, s));
    const bool deposed = was->state == REPLICA_FULL && is->state == REPLICA_FOLLOWING && is->member;
    /* If maps were skipped, `ended` may belong to a later term. */
    return served && deposed && next->number == p->map->number + 1 && primary->ts > was->ts
               ? is->ended
               : 0;
}

static void note_departure(struct participant *p, const struct map *next, int placement)
{
    const struct map_replica *was = map_replica(p->map, placement, p->config.self);
    const struct map_replica *is = map_replica(next, placement, p->config.self);
    if (is == NULL || merge_has_masters(p, placement))
        return;
    const bool leaves = was->state == REPLICA_FULL && is->state == REPLICA_LEAVING;
    const hlc_ts to = leaves ? is->ts : majority_history_ends(p, next, placement);
    if (to == 0)
        return;
    struct former *f = xcalloc(1, sizeof *f);
    f->keys = p->resource->part(p->resource->arg, placement, bytes_of(NULL, 0));
    f->from = was->ts;
    f->to = to;
    if (MUTANT(FORMER_HAS_ALL))
        f->to = INT64_MAX;
    LIST_INSERT_HEAD(&p->formers, f, link);
}

void former_map_comes(struct participant *p, const struct map *next)
{
    struct former *f, *after;
    const bool rescued = map_era(next->number) != map_era(p->map->number);
    /* With another cluster file, the same index may stand for other keys. */
    for (int k = 0; k < p->holds && next->described == p->map->described; k++)
        note_departure(p, next, p->held[k]);
    LIST_FOREACH_SAFE (f, &p->formers, link, after) {
        cut_at_failovers(f, next);
        if (rescued || f->to <= f->from || hlc_to_ms(f->to) + p->config.retention_ms < p->stamp_ms)
            forget(f);
    }
}

hlc_ts former_claim(struct participant *p, struct blob *ops, hlc_ts first, hlc_ts last, void *owner,
                    struct claim **out)
{
    const struct former *f;
    LIST_FOREACH (f, &p->formers, link) {
        if (first < f->from || last > f->to)
            continue;
        *out = p->resource->claim_within(p->resource->arg, ops, f->keys, owner);
        if (*out != NULL)
            return f->to;
    }
    return 0;
}
