/* Outgoing connections: dialling a node, retrying and hanging up. */
#include "lib/network/transport/state.h"

#include <stdlib.h>

#include "lib/network/admission.h"

/* What a hung-up connection may take to send what is queued. */
#define HANG_UP_LINGER_MS 1000u

/* The how-manieth attempt goes by the file that was read, the others by the one in force: as a rule
 * that is newer, and where nobody answers an attempt takes long. */
#define FILE_TURN 4u

static struct dial *dial_of(struct dialer *d)
{
    return (struct dial *)(void *)d;
}

void dial_drop_attempt(struct dial *dial)
{
    struct contact *attempt = dial->contact;
    if (attempt == NULL || attempt->up)
        return;
    contact_detach(attempt);
    conn_close(&attempt->conn);
}

const char *dial_host(const struct transport *t, const struct cluster_node *node, uint16_t *port)
{
    return cluster_reach(node, t->config.self.node == 0 ? NULL : t->config.self.name,
                         t->config.datacenter, port);
}

/* After a failure, and before the next attempt. */
static void dial_turn(struct dial *dial)
{
    const struct transport_config *config = &dial->t->config;
    const struct cluster_node *node = cluster_node(config->cluster, dial->node);
    const struct cluster_node *read =
        config->file == NULL ? NULL : cluster_node(config->file, dial->node);
    uint16_t port;
    if (dial->dialer.state != DIALER_WAITING || !cluster_share_key(node, read))
        return;
    bool by_file = ++dial->failures % FILE_TURN == 0;
    const char *host = dial_host(dial->t, by_file ? read : node, &port);
    dialer_turn(&dial->dialer, host, port);
}

void dial_failed(struct dial *dial, enum connect_cause cause, const char *why)
{
    struct transport *t = dial->t;
    const struct cluster_node *node = cluster_node(t->config.cluster, dial->node);
    if (dial->wanted)
        transport_log_limited(t, &dial->limiter, "peer.unreachable", why, node->name,
                              dial->dialer.host);
    else if (dial->dialer.state == DIALER_WAITING) /* A probe is not repeated. */
        dialer_stop(&dial->dialer);
    dial_turn(dial);
    if (t->handlers.dial_failed != NULL)
        t->handlers.dial_failed(t->handlers.arg, dial->node, cause, why);
}

/* Many NAT devices do not forward a machine's connections to its own public address. */
static bool find_neighbor(const struct transport_config *config, const struct cluster_node *node,
                          struct sockaddr_storage *out)
{
    const struct cluster_node *self = cluster_node(config->cluster, config->self.node);
    return config->find_neighbor != NULL && self != NULL && strcmp(self->host, node->host) == 0 &&
           config->find_neighbor(config->data_dir, node, out);
}

static void dial_attempt(struct dialer *d, const struct sockaddr *address)
{
    struct dial *dial = dial_of(d);
    struct transport *t = dial->t;
    const struct cluster_node *node = cluster_node(t->config.cluster, dial->node);
    struct sockaddr_storage local;
    if (find_neighbor(&t->config, node, &local))
        address = (const struct sockaddr *)&local;
    struct contact *s = contact_new(t, dial);
    dial->contact = s;
    struct hello self = t->config.self;
    if (!dial->wanted)
        self.epoch = admission_probe_epoch(self.epoch);
    conn_connect(&s->conn, &t->group, address,
                 channel_connect(t->config.cluster->id, &self, &t->config.keys,
                                 node->key[dial->key % node->keys]));
}

static void dial_lookup_failed(struct dialer *d, const char *why)
{
    dial_failed(dial_of(d), CONNECT_OTHER, why);
}

static void dial_closed(struct dialer *d)
{
    struct dial *dial = dial_of(d);
    struct transport *t = dial->t;
    t->dial[dial->node] = NULL;
    free(dial);
    transport_released(t);
}

static struct dial *dial_new(struct transport *t, const struct cluster_node *node)
{
    struct dial *dial = xcalloc(1, sizeof *dial);
    dial->t = t;
    dial->node = node->id;
    dial->dialer.loop = t->loop;
    dial->dialer.prng = &t->prng;
    dial->dialer.host = dial_host(t, node, &dial->dialer.port);
    dial->dialer.attempt = dial_attempt;
    dial->dialer.lookup_failed = dial_lookup_failed;
    dial->dialer.closed = dial_closed;
    dial->limiter.once = true;
    dialer_init(&dial->dialer);
    t->handles++;
    return dial;
}

static void dial_start(struct transport *t, node_id node, bool wanted)
{
    const struct cluster_node *found = cluster_node(t->config.cluster, node);
    if (found == NULL || t->closing)
        return;
    if (t->dial[node] == NULL)
        t->dial[node] = dial_new(t, found);
    struct dial *dial = t->dial[node];
    dial->wanted |= wanted;
    if (t->by_node[node] == NULL && dial->contact == NULL)
        dialer_start(&dial->dialer);
}

void transport_dial(struct transport *t, node_id node)
{
    dial_start(t, node, true);
}

void transport_probe(struct transport *t, node_id node)
{
    dial_start(t, node, false);
}

void dial_no_more(struct dial *dial)
{
    dial->wanted = false;
    dialer_stop(&dial->dialer);
    dial_drop_attempt(dial);
}

void transport_hang_up(struct transport *t, node_id node)
{
    if (node == 0 || node > NODES_MAX || t->closing)
        return;
    struct contact *s = t->by_node[node];
    if (t->dial[node] != NULL)
        dial_no_more(t->dial[node]);
    if (s != NULL) {
        conn_finish(&s->conn, HANG_UP_LINGER_MS);
        contact_down(s, "this node closed the connection");
    }
}

void transport_rekey(struct transport *t, const struct noise_keypair *keys)
{
    t->config.keys = *keys;
    for (node_id node = 1; node <= NODES_MAX; node++) {
        if (t->dial[node] == NULL || !t->dial[node]->wanted)
            continue;
        transport_hang_up(t, node);
        transport_dial(t, node);
    }
}
