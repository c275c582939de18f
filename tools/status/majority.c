#include "tools/status/majority.h"

#include <stdio.h>

#include "tools/status/node_status.h"

static void count_silences(const char *status, int silences[NODES_MAX + 1])
{
    struct node_status_line line;
    uint64_t id;
    while (node_status_next(&status, "silent.", &line))
        if (node_status_take_unsigned(&line.name, &id) && id <= NODES_MAX)
            silences[id]++;
}

void majority_nodes_init(struct majority_nodes *all, const struct view *view,
                         const assent_node *nodes, size_t n)
{
    const struct cluster *c = view->cluster;
    int silences[NODES_MAX + 1] = {0}, coordinators = 0;
    *all = (struct majority_nodes){.view = view};
    for (size_t i = 0; i < n; i++) {
        const struct cluster_node *node = cluster_node_named(c, nodes[i].name);
        if (node == NULL || !nodes[i].reachable)
            continue;
        all->status[node->id] = nodes[i].text;
        if (node->role == ROLE_COORDINATOR) {
            coordinators++;
            count_silences(nodes[i].text, silences);
        }
    }
    for (int i = 0; i < c->nodes; i++) {
        const node_id id = c->node[i].id;
        if (c->node[i].role == ROLE_PARTICIPANT &&
            (coordinators > 0 ? silences[id] >= coordinators : all->status[id] == NULL))
            node_set_add(&all->lost, id);
    }
}

bool majority_is_taking_over(const char *status, int placement)
{
    char name[32];
    uint64_t one;
    snprintf(name, sizeof name, "taking_over.%d", placement);
    return status != NULL && node_status_number(status, name, &one);
}

bool majority_lag_ms(const struct majority_nodes *all, node_id standby, uint64_t *ms)
{
    return all->status[standby] != NULL &&
           node_status_number(all->status[standby], "follows_behind_ms", ms);
}

static enum majority_change change_of(const struct majority_nodes *all, int placement,
                                      node_id primary)
{
    const struct map_placement *m = &all->view->map->placement[placement];
    if (node_set_has(&all->lost, primary) ||
        majority_is_taking_over(all->status[primary], placement))
        return MAJORITY_TAKEOVER;
    if (!m->majority.wanted)
        return MAJORITY_ENDING;
    if (m->majority.paused)
        return MAJORITY_HANDOVER;
    return map_mode_is_reached(m) ? MAJORITY_STEADY : MAJORITY_MEMBERS;
}

bool majority_state_of(const struct majority_nodes *all, int placement, struct majority_state *out)
{
    const struct map_placement *m = &all->view->map->placement[placement];
    const struct placement *p = &all->view->cluster->placement[placement];
    const struct map_replica *primary = map_primary(m);
    *out = (struct majority_state){.preferred = p->majority ? p->ranked[0] : 0};
    if (primary == NULL) {
        out->change = m->majority.wanted ? MAJORITY_STARTING : MAJORITY_ENDING;
        return majority_is_involved(&m->majority);
    }
    out->primary = primary->node;
    out->change = change_of(all, placement, primary->node);
    out->members = map_members(m);
    out->needed = out->members / 2 + 1;
    for (int i = 0; i < m->replicas; i++)
        out->responsive += m->replica[i].member && !node_set_has(&all->lost, m->replica[i].node);
    out->health = out->responsive < out->needed     ? MAJORITY_LOST
                  : out->responsive == out->needed  ? MAJORITY_NO_SPARE
                  : out->responsive != out->members ? MAJORITY_DEGRADED
                                                    : MAJORITY_HEALTHY;
    return true;
}

const char *majority_change_name(enum majority_change change)
{
    static const char *const names[MAJORITY_CHANGES] = {
        [MAJORITY_STEADY] = "none",       [MAJORITY_STARTING] = "to_majority",
        [MAJORITY_ENDING] = "to_all",     [MAJORITY_TAKEOVER] = "takeover",
        [MAJORITY_HANDOVER] = "handover", [MAJORITY_MEMBERS] = "members"};
    return names[change];
}

const char *majority_health_name(enum majority_health health)
{
    static const char *const names[MAJORITY_HEALTHS] = {[MAJORITY_HEALTHY] = "healthy",
                                                        [MAJORITY_DEGRADED] = "degraded",
                                                        [MAJORITY_NO_SPARE] = "no_spare",
                                                        [MAJORITY_LOST] = "no_majority"};
    return names[health];
}

const char *majority_role_name(const struct map_replica *r)
{
    if (!r->member)
        return NULL;
    return r->state == REPLICA_FULL ? "primary" : "standby";
}
