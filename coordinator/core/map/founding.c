#include "coordinator/core/map/founding.h"

#include "coordinator/core/txn.h"

/* Both count from the arrival of the last node. No map is chosen while a participant is missing. */
#define ARRIVAL_US 2000000u
#define MAPS_US    10000000u

void founding_start(struct coordinator *c)
{
    c->maps.is_new = c->maps.map == c->maps.first;
    c->maps.arrival_us = c->now_us;
}

void founding_meets(struct coordinator *c, node_id node)
{
    if (c->maps.map == c->maps.first &&
        (c->is_participant[node] || coordinator_index(c, node) >= 0))
        c->maps.arrival_us = c->now_us;
}

static bool is_incomplete(const struct map_placement *p)
{
    for (const struct map_replica *r = p->replica; r < p->replica + p->replicas; r++)
        if (r->follows && r->state != REPLICA_FOLLOWING)
            return true;
    return p->majority.wanted && !p->majority.active;
}

static bool lacks_participant(const struct coordinator *c)
{
    for (node_id node = 1; node <= NODES_MAX; node++)
        if (c->is_participant[node] && c->up[node] == 0)
            return true;
    return false;
}

bool founding_is_under_way(const struct coordinator *c)
{
    const struct map *m = c->maps.map;
    const uint64_t waited_us = c->now_us - c->maps.arrival_us;
    bool is_over = waited_us >= MAPS_US;
    if (MUTANT(FIRST_MAPS_AWAITED_FOREVER))
        is_over = false;
    if (!c->maps.is_new || is_over || m->described != 0 || m->cause == MAP_LOST ||
        (waited_us >= ARRIVAL_US && lacks_participant(c)))
        return false;
    if (MUTANT(COMMITS_BEFORE_FIRST_MAPS))
        return false;
    for (int p = 0; p < m->placements; p++)
        if (is_incomplete(&m->placement[p]))
            return true;
    return false;
}
