/* In a draft, `ranked` is the list of a prefix's participants whatever its mode is, and `replica`
 * is a copy of that list. */
#include "lib/cluster/draft.h"

#include <stdio.h>

static void *copy_of(const void *from, int n, size_t size)
{
    void *copy = xcalloc((size_t)n + 1, size);
    if (n > 0)
        memcpy(copy, from, (size_t)n * size);
    return copy;
}

/* Returns the grown array, which has a zeroed element at `index`. */
static void *insert(void *array, int *n, int index, size_t size)
{
    uint8_t *grown = xrealloc(array, (size_t)(*n + 1) * size), *at = grown + (size_t)index * size;
    memmove(at + size, at, (size_t)(*n - index) * size);
    memset(at, 0, size);
    ++*n;
    return grown;
}

static void erase(void *array, int *n, int index, size_t size)
{
    uint8_t *at = (uint8_t *)array + (size_t)index * size;
    memmove(at, at + size, (size_t)(--*n - index) * size);
}

void draft_init(struct cluster *draft, const struct cluster *from)
{
    *draft = *from;
    draft->document = NULL;
    draft->datacenter = copy_of(from->datacenter, from->datacenters, sizeof *from->datacenter);
    draft->node = copy_of(from->node, from->nodes, sizeof *from->node);
    draft->client = copy_of(from->client, from->clients, sizeof *from->client);
    draft->placement = copy_of(from->placement, from->placements, sizeof *from->placement);
    for (struct cluster_node *n = draft->node; n < draft->node + draft->nodes; n++)
        n->route = copy_of(n->route, n->routes, sizeof *n->route);
    for (struct cluster_client *c = draft->client; c < draft->client + draft->clients; c++)
        c->grant = copy_of(c->grant, c->grants, sizeof *c->grant);
    for (struct placement *p = draft->placement; p < draft->placement + draft->placements; p++)
        if (p->majority)
            memcpy(p->replica, p->ranked, sizeof p->replica);
        else
            memcpy(p->ranked, p->replica, sizeof p->ranked);
}

void draft_free(struct cluster *draft)
{
    for (int i = 0; i < draft->nodes; i++)
        free(draft->node[i].route);
    for (int i = 0; i < draft->clients; i++)
        free(draft->client[i].grant);
    free(draft->datacenter);
    free(draft->node);
    free(draft->client);
    free(draft->placement);
}

/* ---- datacenters and nodes ---- */

static void remove_routes_from(struct cluster *draft, const char *place)
{
    for (struct cluster_node *n = draft->node; n < draft->node + draft->nodes; n++)
        for (int i = n->routes - 1; i >= 0; i--)
            if (strcmp(n->route[i].from, place) == 0)
                erase(n->route, &n->routes, i, sizeof *n->route);
}

int draft_datacenter(struct cluster *draft, const char *name)
{
    int i = 0;
    while (i < draft->datacenters && strcmp(draft->datacenter[i], name) != 0)
        i++;
    if (i == draft->datacenters) {
        draft->datacenter =
            insert(draft->datacenter, &draft->datacenters, i, sizeof *draft->datacenter);
        snprintf(draft->datacenter[i], sizeof *draft->datacenter, "%s", name);
    }
    return i;
}

void draft_remove_datacenter(struct cluster *draft, int index)
{
    remove_routes_from(draft, draft->datacenter[index]);
    erase(draft->datacenter, &draft->datacenters, index, sizeof *draft->datacenter);
    for (int i = 0; i < draft->nodes; i++)
        draft->node[i].datacenter -= draft->node[i].datacenter > index;
}

struct cluster_node *draft_node(struct cluster *draft, const char *name)
{
    const struct cluster_node *node = cluster_node_named(draft, name);
    return node == NULL ? NULL : &draft->node[node - draft->node];
}

const struct cluster_node *draft_node_at(const struct cluster *draft, const char *host,
                                         uint16_t port)
{
    for (int i = 0; i < draft->nodes; i++)
        if (draft->node[i].port == port && strcmp(draft->node[i].host, host) == 0)
            return &draft->node[i];
    return NULL;
}

void draft_add_node(struct cluster *draft, const struct cluster_node *node)
{
    int i = 0;
    while (i < draft->nodes && draft->node[i].id <= node->id)
        i++;
    draft->node = insert(draft->node, &draft->nodes, i, sizeof *node);
    draft->node[i] = *node;
    draft->node[i].route = copy_of(node->route, node->routes, sizeof *node->route);
}

void draft_put_node(struct cluster *draft, const struct cluster_node *node)
{
    if (cluster_node(draft, node->id) == NULL)
        draft_add_node(draft, node);
    struct cluster_node *entry = &draft->node[cluster_node(draft, node->id) - draft->node];
    free(entry->route);
    *entry = *node;
    entry->route = copy_of(node->route, node->routes, sizeof *node->route);
    for (int i = entry->routes - 1; i >= 0; i--)
        if (!cluster_has_place(draft, entry->route[i].from))
            erase(entry->route, &entry->routes, i, sizeof *entry->route);
}

static void unlist(node_id *list, int *n, node_id id)
{
    for (int i = *n - 1; i >= 0; i--)
        if (list[i] == id)
            erase(list, n, i, sizeof *list);
}

void draft_remove_node(struct cluster *draft, node_id id)
{
    const int index = (int)(cluster_node(draft, id) - draft->node);
    remove_routes_from(draft, draft->node[index].name);
    free(draft->node[index].route);
    erase(draft->node, &draft->nodes, index, sizeof *draft->node);
    for (struct placement *p = draft->placement; p < draft->placement + draft->placements; p++) {
        unlist(p->ranked, &p->replicas, id);
        unlist(p->follower, &p->followers, id);
        memcpy(p->replica, p->ranked, sizeof p->replica);
    }
}

/* ---- prefixes ---- */

struct placement *draft_placement(struct cluster *draft, struct bytes prefix, bool add)
{
    int i = 0;
    while (i < draft->placements && bytes_compare(draft->placement[i].prefix, prefix) < 0)
        i++;
    if (i < draft->placements && bytes_equal(draft->placement[i].prefix, prefix))
        return &draft->placement[i];
    if (!add)
        return NULL;
    draft->placement = insert(draft->placement, &draft->placements, i, sizeof *draft->placement);
    draft->placement[i].prefix = prefix;
    return &draft->placement[i];
}

void draft_remove_placement(struct cluster *draft, struct placement *p)
{
    erase(draft->placement, &draft->placements, (int)(p - draft->placement), sizeof *p);
}

bool draft_lists(const struct placement *p, node_id id)
{
    bool listed = false;
    for (int i = 0; i < p->replicas; i++)
        listed |= p->replica[i] == id;
    for (int i = 0; i < p->followers; i++)
        listed |= p->follower[i] == id;
    return listed;
}

bool draft_add_replica(struct placement *p, node_id id, bool follower)
{
    if (p->replicas + p->followers == REPLICAS_MAX)
        return false;
    if (follower) {
        p->follower[p->followers++] = id;
    } else {
        p->replica[p->replicas] = id;
        p->ranked[p->replicas++] = id;
    }
    return true;
}

void draft_substitute(struct cluster *draft, node_id old_id, node_id new_id)
{
    for (struct placement *p = draft->placement; p < draft->placement + draft->placements; p++) {
        for (int i = 0; i < p->replicas; i++)
            if (p->ranked[i] == old_id)
                p->replica[i] = p->ranked[i] = new_id;
        for (int i = 0; i < p->followers; i++)
            if (p->follower[i] == old_id)
                p->follower[i] = new_id;
    }
}

/* ---- clients ---- */

struct cluster_client *draft_client(struct cluster *draft, const char *name, bool add)
{
    int i = 0;
    while (i < draft->clients && strcmp(draft->client[i].name, name) < 0)
        i++;
    if (i < draft->clients && strcmp(draft->client[i].name, name) == 0)
        return &draft->client[i];
    if (!add)
        return NULL;
    draft->client = insert(draft->client, &draft->clients, i, sizeof *draft->client);
    snprintf(draft->client[i].name, sizeof draft->client[i].name, "%s", name);
    return &draft->client[i];
}

void draft_remove_client(struct cluster *draft, struct cluster_client *client)
{
    free(client->grant);
    erase(draft->client, &draft->clients, (int)(client - draft->client), sizeof *client);
}

void draft_set_grant(struct cluster_client *client, struct bytes prefix, int rights)
{
    int i = 0;
    while (i < client->grants && !bytes_equal(client->grant[i].prefix, prefix))
        i++;
    if (i == client->grants)
        client->grant = insert(client->grant, &client->grants, i, sizeof *client->grant);
    client->grant[i] = (struct grant){prefix, rights};
    if (rights == 0)
        erase(client->grant, &client->grants, i, sizeof *client->grant);
}

void draft_set_url(struct cluster *draft, const struct cluster_node *node, const char *url)
{
    const char *old = node->database.url;
    for (struct cluster_node *each = draft->node; each < draft->node + draft->nodes; each++)
        if (each == node || (strcmp(each->database.standby_of, node->name) == 0 &&
                             strcmp(each->database.url, old) == 0))
            each->database.url = url;
}
