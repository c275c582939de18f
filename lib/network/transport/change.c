/* Adjusts connections and dialling when the cluster file changes. */
#include "lib/network/transport/state.h"

#include <string.h>

#include "lib/network/admission.h"

/* A client may still get answers from a node that has left, which closes the connection when it is
 * switched off. */
static bool may_answer(const struct transport *t, node_id node)
{
    return t->config.self.role == ROLE_CLIENT && cluster_node(t->config.cluster, node) == NULL;
}

/* Closes the connection if the peer could not make it any more. */
static void contact_change(struct contact *s)
{
    char why[CONN_WHY_BYTES];
    const struct transport_config *config = &s->t->config;
    if (s->conn.state != CONN_OPEN || may_answer(s->t, s->peer.node) ||
        admission_check(config->cluster, &config->self, channel_peer(s->conn.channel),
                        channel_peer_key(s->conn.channel), why, sizeof why,
                        &(enum connect_cause){}))
        return;
    conn_close(&s->conn);
    contact_down(s, "the new cluster file does not have it, or only with another key");
}

/* A connection to the former address stays, because the node listens there until it restarts. */
static void dial_change(struct dial *dial)
{
    struct transport *t = dial->t;
    struct dialer *dialer = &dial->dialer;
    const struct cluster_node *node = cluster_node(t->config.cluster, dial->node);
    if (may_answer(t, dial->node)) {
        dial_no_more(dial);
        return;
    }
    if (node == NULL) {
        transport_hang_up(t, dial->node);
        return;
    }
    uint16_t port;
    const char *host = dial_host(t, node, &port);
    if (strcmp(dialer->host, host) == 0 && dialer->port == port)
        return;
    dialer_move(dialer, host, port);
    if (!dial->wanted || t->by_node[dial->node] != NULL)
        return;
    dial_drop_attempt(dial);
    dialer_stop(dialer);
    dialer_start(dialer);
}

void transport_change(struct transport *t, const struct cluster *cluster)
{
    const struct cluster *before = t->config.cluster;
    struct contact *s;
    t->config.cluster = cluster;
    t->config.self.file_came_with_map = true;
    listener_follow(t, before);
    for (node_id id = 1; id <= NODES_MAX; id++)
        if (!cluster_share_key(cluster_node(before, id), cluster_node(cluster, id)))
            t->incarnation[id] = 0; /* whoever comes is another one */
    /* Handlers may bring new contacts, and yet another file: what is left is judged by that one. */
    TAILQ_FOREACH (s, &t->contacts, link)
        contact_change(s);
    for (int i = 1; i <= NODES_MAX; i++)
        if (t->dial[i] != NULL)
            dial_change(t->dial[i]);
}

void transport_file(struct transport *t, const struct cluster *file)
{
    t->config.file = file;
    for (node_id id = 1; id <= NODES_MAX; id++) { /* no dialer keeps a host of the former one */
        const struct cluster_node *node = cluster_node(t->config.cluster, id);
        uint16_t port = 0;
        if (t->dial[id] == NULL)
            continue;
        const char *host = node == NULL ? "" : dial_host(t, node, &port);
        dialer_turn(&t->dial[id]->dialer, host, port);
    }
}
