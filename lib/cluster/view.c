#include "lib/cluster/view.h"

#include "lib/protocol/sql/candidate.h"

static const struct cluster_node *last_entry(const struct view *v, node_id node)
{
    const struct cluster_node *n = NULL;
    for (; v != NULL && n == NULL; v = v->before)
        n = cluster_node(v->cluster, node);
    return n;
}

const char *view_node_name(const struct view *v, node_id node)
{
    const struct cluster_node *n = last_entry(v, node);
    return n == NULL ? NULL : n->name;
}

const char *view_database_name(const struct view *v, node_id node)
{
    const struct cluster_node *n = last_entry(v, node);
    return n == NULL ? NULL : cluster_database_name(n);
}

const struct cluster_node *view_owner(const struct view *v, const struct cluster_node *node)
{
    const struct cluster_node *owner = cluster_node(v->cluster, map_owner(v->map, node->id));
    return owner != NULL ? owner : node;
}

node_id view_successor(const struct view *v, node_id node)
{
    const char *name = view_database_name(v, node);
    const struct cluster_node *first = name == NULL ? NULL : cluster_node_named(v->cluster, name);
    return first == NULL ? 0 : view_owner(v, first)->id;
}
