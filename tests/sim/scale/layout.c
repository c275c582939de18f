#include "tests/sim/scale/layout.h"

#include <err.h>
#include <stdio.h>

#include "lib/cluster/write.h"

#define PREFIX_BYTES 16

bool layout_parse(struct layout *l, char *const word[3])
{
    *l = (struct layout){atoi(word[0]), atoi(word[1]), atoi(word[2]), 7000};
    return l->coordinators > 0 && l->coordinators <= COORDINATORS_MAX && l->participants >= 3 &&
           l->participants <= NODES_MAX - l->coordinators && l->datacenters > 0 &&
           l->datacenters <= DATACENTERS_MAX && l->datacenters <= l->participants;
}

struct noise_keypair layout_keys(node_id node)
{
    const uint8_t secret[NOISE_KEY_BYTES] = {0, (uint8_t)node, (uint8_t)(node >> 8), 1};
    struct noise_keypair keys;
    if (!noise_keypair_from(&keys, secret))
        errx(1, "no keys for node %u", node);
    return keys;
}

static void add_node(struct cluster *c, const struct layout *l, enum role role, int number,
                     int datacenter)
{
    struct cluster_node *n = &c->node[c->nodes++];
    *n = (struct cluster_node){.id = (node_id)c->nodes,
                               .role = role,
                               .datacenter = datacenter,
                               .port = l->port,
                               .keys = 1};
    snprintf(n->name, sizeof n->name, "%c%d", role == ROLE_COORDINATOR ? 'c' : 'p', number);
    snprintf(n->host, sizeof n->host, "127.1.%d.%d", n->id / 250, n->id % 250 + 1);
    memcpy(n->key[0], layout_keys(n->id).public, NOISE_KEY_BYTES);
}

static void add_prefix(struct cluster *c, const struct layout *l, char text[PREFIX_BYTES],
                       int first, int replicas)
{
    struct placement *p = &c->placement[c->placements++];
    snprintf(text, PREFIX_BYTES, "%c%04d/", replicas == 1 ? 'p' : 'r', first);
    p->prefix = bytes_of_text(text);
    for (int i = 0; i < replicas; i++)
        p->replica[p->replicas++] = (node_id)(l->coordinators + first + i * (l->participants / 3));
}

struct blob *layout_text(const struct layout *l)
{
    char datacenter[DATACENTERS_MAX][NAME_BYTES_MAX + 1], prefix[2 * NODES_MAX][PREFIX_BYTES];
    struct cluster_client app = {.name = "app", .keys = 1, .admin = true};
    struct cluster c = {.id = {0x5c},
                        .name = "scale",
                        .datacenters = l->datacenters,
                        .datacenter = datacenter,
                        .node = xcalloc(NODES_MAX, sizeof *c.node),
                        .clients = 1,
                        .client = &app,
                        .placement = xcalloc(2 * NODES_MAX, sizeof *c.placement)};
    struct writer text = {0};
    cluster_set_defaults(&c);
    memcpy(app.key[0], layout_keys(0).public, NOISE_KEY_BYTES);
    for (int i = 0; i < l->datacenters; i++)
        snprintf(datacenter[i], sizeof datacenter[i], "d%d", i + 1);
    for (int i = 0; i < l->coordinators; i++)
        add_node(&c, l, ROLE_COORDINATOR, i + 1, i % l->datacenters);
    for (int i = 0; i < l->participants; i++) {
        add_node(&c, l, ROLE_PARTICIPANT, i + 1, i * l->datacenters / l->participants);
        add_prefix(&c, l, prefix[c.placements], i + 1, 1);
    }
    for (int i = 0; i < l->participants / 3; i++)
        add_prefix(&c, l, prefix[c.placements], i + 1, 3);
    cluster_text(&c, &text);
    free(c.node);
    free(c.placement);
    return writer_blob(&text);
}
