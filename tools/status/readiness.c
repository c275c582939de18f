#include "tools/status/readiness.h"

#include "lib/cluster/write.h"
#include "tools/status/change_state.h"
#include "tools/status/databases.h"
#include "tools/status/majority.h"
#include "tools/status/status_masters.h"
#include "lib/cluster/standbys.h"

#define OBSTACLE(all, ...) json_array_append_new(all, json_sprintf(__VA_ARGS__))

bool readiness_has_quorum(const struct cluster_state *state)
{
    int intact = 0;
    EACH_NODE (node, state)
        intact += node->role == ROLE_COORDINATOR && node->answered && node->rolled_back == 0;
    return intact > state->view->cluster->coordinators / 2;
}

/* A participant counts all its incomplete prefixes, but lists only a limited number. */
bool readiness_is_complete(const struct cluster_state *state, node_id node, int placement)
{
    const struct node_state *own = cluster_state_node(state, node);
    return own->answered && own->follows_far == own->incomplete.n &&
           node_row_of(&own->incomplete, placement) == NULL;
}

static bool change_is_in_progress(const struct cluster_state *state)
{
    struct change_state change = change_state_of(state);
    bool pending = change.waits[0] != '\0';
    change_state_free(&change);
    for (int p = 0; p < state->view->map->placements; p++)
        pending |= !map_mode_is_reached(&state->view->map->placement[p]);
    return pending;
}

/* Only the coordinators that have answered and that stay are witnesses. */
static bool is_heard(const struct cluster_state *state, const struct node_state *node,
                     const struct node_set *stopping)
{
    const struct cluster *cluster = state->view->cluster;
    for (int i = 0; i < cluster->coordinators; i++) {
        const struct node_state *c = cluster_state_node(state, cluster->coordinator[i]);
        if (c == node || !c->answered || node_set_has(stopping, c->id))
            continue;
        if (node_row_of(&c->peer, node->id) == NULL || node_row_of(&c->silent, node->id) != NULL ||
            node_row_of(&c->unheard, node->id) != NULL ||
            node_row_of(&c->stalled_disk, node->id) != NULL)
            return false;
    }
    return true;
}

static bool coordinators_may_lack_leases(const struct cluster_state *state)
{
    EACH_NODE (node, state)
        if (node->role == ROLE_COORDINATOR && node_may_lack_leases(node))
            return true;
    return false;
}

/* Returns why the cluster cannot count on the node, or NULL. */
static const char *fault_of(const struct cluster_state *state, const struct node_state *node,
                            const struct node_set *stopping)
{
    if (!node->answered)
        return "does not answer";
    if (node->rolled_back != 0)
        return "is recovering from a restored disk";
    if (node->disk_full != 0)
        return "has a full disk";
    if (node->unconfirmed != 0 || !is_heard(state, node, stopping))
        return "is not heard by every coordinator";
    /* Without leases, a coordinator gives the first map the number of the epoch. */
    const uint32_t map = state->view->map->number;
    const bool has_first =
        map == 1 && node_may_lack_leases(node) && node->map == state->view->cluster->epoch;
    if ((node->has.map && node->map != map && !has_first) ||
        (node->has.file_of_map && node->file_of_map != state->view->map->described))
        return "does not have the current cluster map";
    if (node->has.has_lease && node->has_lease == 0)
        return coordinators_may_lack_leases(state)
                   ? "has no lease, perhaps because the coordinators must be upgraded first"
                   : "has no lease";
    if (node->has.database_up && node->database_up == 0)
        return "cannot use its database";
    if (node->has.standby_ready && node->standby_ready == 0)
        return "cannot take over its database";
    return NULL;
}

static bool is_in_sync(const struct cluster_state *state, int placement,
                       const struct map_replica *r)
{
    const struct placement *p = &state->view->cluster->placement[placement];
    struct node_set masters = {0};
    for (int i = 0; p->merge && i < p->replicas; i++)
        node_set_add(&masters, p->replica[i]);
    return replica_is_ready(r) && !majority_is_taking_over(state, r->node, placement) &&
           (r->state != REPLICA_FOLLOWING || readiness_is_complete(state, r->node, placement)) &&
           !status_masters_lacks(cluster_state_node(state, r->node), &masters);
}

static json_t *common_obstacles(const struct cluster_state *state)
{
    json_t *all = json_array();
    if (state->view->fault != NULL)
        OBSTACLE(all, "this command cannot follow the cluster map");
    if (change_is_in_progress(state))
        OBSTACLE(all, "a change of the cluster is in progress");
    EACH_NODE (node, state)
        EACH_ROW (row, &node->unleased) {
            const struct node_state *unleased = cluster_state_node(state, row->id);
            if (!node_may_lack_leases(unleased)) {
                OBSTACLE(all, "%s has never asked for a lease", unleased->name);
                return all;
            }
        }
    return all;
}

/* Adds at most one obstacle for each node that is not skipped, and returns `all`. */
static json_t *check_nodes(json_t *all, const struct cluster_state *state, struct node_set skipped)
{
    const struct view *view = state->view;
    EACH_NODE (node, state) {
        if (node_set_has(&skipped, node->id))
            continue;
        const char *fault = fault_of(state, node, &(struct node_set){0});
        node_set_put(&skipped, node->id, fault != NULL);
        if (fault != NULL)
            OBSTACLE(all, "%s %s", node->name, fault);
    }
    for (int p = 0; p < view->map->placements; p++) {
        const struct map_placement *m = &view->map->placement[p];
        for (const struct map_replica *r = m->replica; r < m->replica + m->replicas; r++) {
            if (r->going || node_set_has(&skipped, r->node) || is_in_sync(state, p, r))
                continue;
            node_set_add(&skipped, r->node);
            OBSTACLE(all, "%s is not in sync for %s", cluster_state_node(state, r->node)->name,
                     cluster_word_prefix(view->cluster->placement[p].prefix).text);
        }
    }
    return all;
}

json_t *readiness_of_cluster(const struct cluster_state *state)
{
    return check_nodes(common_obstacles(state), state, (struct node_set){0});
}

json_t *readiness_of_nodes(const struct cluster_state *state, const struct node_set *nodes)
{
    json_t *all = json_array();
    struct node_set others = {0};
    if (state->view->fault != NULL)
        OBSTACLE(all, "this command cannot follow the cluster map");
    if (!readiness_has_quorum(state))
        OBSTACLE(all, "no quorum of the coordinators answers");
    EACH_NODE (node, state)
        node_set_put(&others, node->id, !node_set_has(nodes, node->id));
    return check_nodes(all, state, others);
}

json_t *readiness_of_databases(const struct cluster_state *state)
{
    json_t *all = json_array();
    struct database_state d;
    EACH_NODE (node, state) {
        if (!database_state_of(state, node->id, &d))
            continue;
        if (!node->has.database_own_prepared)
            OBSTACLE(all, "%s does not report its prepared transactions", d.name);
        else if (node->database_own_prepared > 0)
            OBSTACLE(
                all,
                "%s has prepared transactions, which keep their locks while the cluster is stopped",
                d.name);
    }
    return all;
}

static int replicas_needed(const struct view *view, int placement)
{
    const struct map_placement *m = &view->map->placement[placement];
    if (m->majority.active)
        return map_members(m) / 2 + 1;
    return m->least > 1 ? m->least : 1;
}

static void check_prefix(json_t *all, const struct cluster_state *state, int placement,
                         const struct node_set *stopping, const struct node_set *usable)
{
    const struct map_placement *m = &state->view->map->placement[placement];
    const int needed = replicas_needed(state->view, placement);
    bool affected = false;
    int left = 0;
    for (const struct map_replica *r = m->replica; r < m->replica + m->replicas; r++) {
        if (!r->member && !replica_written(r->state))
            continue;
        affected |= node_set_has(stopping, r->node);
        left += node_set_has(usable, r->node) && is_in_sync(state, placement, r);
    }
    if (affected && left < needed)
        OBSTACLE(all, "%s needs %d in-sync replica%s, and would have %d",
                 cluster_word_prefix(state->view->cluster->placement[placement].prefix).text,
                 needed, needed == 1 ? "" : "s", left);
}

static void check_database(json_t *all, const struct database_state *d,
                           const struct node_set *stopping, const struct node_set *usable)
{
    bool affected = node_set_has(stopping, d->owner->id), left = node_set_has(usable, d->owner->id);
    for (int i = 0; i < d->standbys; i++) {
        affected |= node_set_has(stopping, d->standby[i].node->id);
        left |= node_set_has(usable, d->standby[i].node->id);
    }
    if (affected && !left)
        OBSTACLE(all, "no participant would be ready for the database %s", d->name);
}

json_t *readiness_to_stop(const struct cluster_state *state, const struct node_set *nodes)
{
    const struct cluster *cluster = state->view->cluster;
    json_t *all = common_obstacles(state);
    struct node_set usable = {0};
    int coordinators = 0;
    EACH_NODE (node, state) {
        const bool stops = node_set_has(nodes, node->id);
        const struct cluster_node *entry = cluster_node(cluster, node->id);
        if (stops && entry->database.dialect != SQL_NONE && cluster_standbys(cluster, entry) == 0)
            OBSTACLE(all, "%s is the only participant for its database or service", node->name);
        if (stops || fault_of(state, node, nodes) != NULL)
            continue;
        node_set_add(&usable, node->id);
        coordinators += node->role == ROLE_COORDINATOR;
    }
    if (coordinators <= cluster->coordinators / 2)
        OBSTACLE(all, "a quorum needs %d of the coordinators, and would have %d",
                 cluster->coordinators / 2 + 1, coordinators);
    for (int p = 0; p < state->view->map->placements; p++)
        check_prefix(all, state, p, nodes, &usable);
    struct database_state d;
    EACH_NODE (node, state)
        if (database_state_of(state, node->id, &d) && d.standbys > 0)
            check_database(all, &d, nodes, &usable);
    return all;
}
