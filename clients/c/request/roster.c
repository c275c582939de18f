#include "clients/c/request/roster.h"

void roster_set_nodes(struct roster *r, const struct cluster *cluster, int datacenter)
{
    for (int id = 1; id <= r->highest; id++)
        r->node[id].role = ROLE_NONE;
    for (int i = 0; i < cluster->nodes; i++) {
        const struct cluster_node *node = &cluster->node[i];
        r->node[node->id].role = node->role;
        r->node[node->id].near = node->datacenter == datacenter;
        if (node->id > r->highest)
            r->highest = node->id;
    }
    memset(r->detour, 0, sizeof r->detour);
    r->coordinators = cluster->coordinators;
    memcpy(r->coordinator, cluster->coordinator, sizeof r->coordinator);
}

bool roster_nearer(const struct roster *r, node_id a, node_id b)
{
    const struct roster_node *x = &r->node[a], *y = &r->node[b];
    if (x->silent != y->silent)
        return y->silent;
    if (x->near != y->near)
        return x->near;
    if (x->rtt_us != y->rtt_us)
        return y->rtt_us == 0 || (x->rtt_us != 0 && x->rtt_us < y->rtt_us);
    return a < b;
}

bool roster_is_up(const struct roster *r, node_id node, enum role role)
{
    return node <= NODES_MAX && r->node[node].role == role && r->node[node].up;
}

node_id roster_coordinator(const struct roster *r, node_id avoid, uint64_t asked, int *number)
{
    node_id best = 0;
    for (int n = 0; n < r->coordinators; n++) {
        node_id id = r->coordinator[n];
        if (!r->node[id].up || id == avoid || (asked >> n & 1) != 0)
            continue;
        if (best == 0 || roster_nearer(r, id, best)) {
            best = id;
            *number = n;
        }
    }
    return best;
}

int roster_number(const struct roster *r, node_id coordinator)
{
    for (int n = 0; n < r->coordinators; n++)
        if (r->coordinator[n] == coordinator)
            return n;
    return -1;
}

void roster_hear_detour(struct roster *r, node_id from, const struct msg_detour *m, uint64_t now_us)
{
    int n = roster_number(r, from);
    if (n < 0)
        return;
    for (int i = 0; i < r->coordinators; i++)
        if (r->detour[i].home == from) /* That advice is out of date. */
            r->detour[i].until_us = 0;
    r->detour[n] = (struct roster_detour){.home = m->home,
                                          .until_us = now_us + m->valid_ms * UINT64_C(1000),
                                          .all = m->participants == NULL};
    node_set_add_list(&r->detour[n].participants, m->participants);
}

/* Whether the coordinator with this number has advised against itself for this transaction. */
static bool advises_detour(const struct roster *r, int n, const struct txid *txid,
                           const struct participants *participants, uint64_t now_us)
{
    const struct roster_detour *d = &r->detour[n];
    if (now_us >= d->until_us)
        return false;
    bool applies = d->all && txid_route(txid) == 0;
    for (int i = 0; i < participants->n; i++)
        applies |= node_set_has(&d->participants, participants->id[i]);
    return applies;
}

node_id roster_follow_detour(const struct roster *r, node_id home, const struct txid *txid,
                             const struct participants *participants, uint64_t now_us)
{
    int n = roster_number(r, home);
    if (n < 0 || !advises_detour(r, n, txid, participants, now_us))
        return home;
    node_id other = r->detour[n].home;
    if (other == 0) {
        uint64_t unfit = 0;
        for (int i = 0; i < r->coordinators; i++)
            unfit |= (uint64_t)advises_detour(r, i, txid, participants, now_us) << i;
        other = roster_coordinator(r, 0, unfit, &n);
    }
    return roster_is_up(r, other, ROLE_COORDINATOR) && !r->node[other].silent ? other : home;
}
