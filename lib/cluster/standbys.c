#include "lib/cluster/standbys.h"

#include <stdio.h>

#include "lib/protocol/sql/candidate.h"

int cluster_standbys(const struct cluster *c, const struct cluster_node *node)
{
    int n = 0;
    for (int i = 0; i < c->nodes && cluster_has_database(node); i++)
        n += strcmp(c->node[i].database.standby_of, cluster_database_name(node)) == 0;
    return n;
}

static struct map_candidate candidate_of(const struct cluster *c, const struct cluster_node *node)
{
    return (struct map_candidate){.node = node->id,
                                  .database =
                                      cluster_node_named(c, cluster_database_name(node))->id,
                                  .term = cluster_is_standby(node) ? 0 : FIRST_TERM};
}

void standbys_first(const struct cluster *c, struct map *made)
{
    for (const struct cluster_node *node = c->node; node < c->node + c->nodes; node++)
        if (cluster_standbys(c, node) > 0)
            map_add_candidate(made, candidate_of(c, node));
}

static bool share_database(const struct cluster_node *a, const struct cluster_node *b)
{
    return a != NULL && b != NULL &&
           strcmp(cluster_database_name(a), cluster_database_name(b)) == 0;
}

/* The owner's name stays the same, so the replacement of an owner begins the next term. */
bool standbys_plan(const struct cluster *now, const struct map *map, const struct cluster *next,
                   struct map *made, char *why, size_t why_size)
{
    for (const struct cluster_node *node = next->node; node < next->node + next->nodes; node++) {
        const struct cluster_node *was = cluster_node(now, node->id);
        const struct map_candidate *before = map_candidate(map, node->id);
        if (was != NULL && !share_database(was, node)) {
            snprintf(why, why_size, "standby-of cannot change for %s: add another node",
                     node->name);
            return false;
        }
        const struct cluster_node *old = was == NULL ? cluster_node_named(now, node->name) : NULL;
        if (old != NULL && cluster_has_database(old) && map_owner(map, old->id) == old->id)
            node_set_add(&made->replaced, old->id);
        if (before == NULL && cluster_standbys(next, node) == 0)
            continue;
        struct map_candidate candidate = candidate_of(next, node);
        const struct cluster_node *first = cluster_node_named(now, cluster_database_name(node));
        const struct cluster_node *owner =
            first == NULL ? NULL : cluster_node(now, map_owner(map, first->id));
        if (owner != NULL && !share_database(cluster_node_named(next, owner->name), node)) {
            snprintf(why, why_size,
                     "%s owns the database %s, so it cannot be removed: stop it first, so that "
                     "another participant takes over, or use 'assent node replace'",
                     owner->name, first->name);
            return false;
        }
        if (before != NULL) {
            candidate.term = before->term;
            candidate.fenced_ms = before->fenced_ms;
        } else if (owner != NULL && owner != was) {
            candidate.term = strcmp(owner->name, node->name) == 0 ? map->number + 1 : 0;
        }
        map_add_candidate(made, candidate);
    }
    return true;
}
