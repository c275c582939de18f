/* Incoming connections: the listener, and the limit on unfinished handshakes. */
#include "lib/network/transport/state.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/network/admission.h"
#include "lib/network/listen.h"
#include "lib/system/log.h"

static void on_listener_closed(uv_handle_t *handle)
{
    struct transport *t = handle->data;
    free(handle);
    transport_released(t);
}

/* Strangers who idle must not keep out whoever would authenticate: one of them is closed. */
static void handshakes_make_room(struct transport *t)
{
    uint64_t *network = xcalloc(t->handshakes, sizeof *network);
    struct contact *s;
    int n = 0;
    TAILQ_FOREACH (s, &t->handshaking, handshake_link)
        network[n++] = s->conn.network;
    int victim = admission_victim(network, n);
    free(network);
    s = TAILQ_FIRST(&t->handshaking);
    for (int i = 0; i < victim; i++)
        s = TAILQ_NEXT(s, handshake_link);
    if (s->conn.state == CONN_HANDSHAKE) {
        t->refused++;
        transport_log_limited(t, &t->limiter[LIMITED_BOUND], "peer.over_bound",
                              "too many connections have not authenticated yet; closing the oldest",
                              NULL, s->conn.address);
    }
    contact_handshake_over(s); /* its socket closes at once, its memory a loop turn later */
    conn_close(&s->conn);
}

static void on_connection(uv_stream_t *listener, int status)
{
    struct transport *t = listener->data;
    const struct transport_config *config = &t->config;
    if (status != 0) {
        transport_log_limited(t, &t->limiter[LIMITED_BOUND], "peer.not_accepted",
                              uv_strerror(status), NULL, NULL);
    } else {
        struct contact *s = contact_new(t, NULL);
        s->handshaking = true;
        TAILQ_INSERT_TAIL(&t->handshaking, s, handshake_link);
        t->handshakes++;
        conn_accept(&s->conn, &t->group, listener,
                    channel_accept(config->cluster->id, &config->self, &config->keys));
        if (t->handshakes > config->bounds.handshakes)
            handshakes_make_room(t);
    }
}

static void warn_if_cut_off(const struct transport *t, const struct cluster_node *self,
                            const struct sockaddr_storage *address)
{
    char text[CONN_ADDRESS_BYTES];
    conn_address_text((const struct sockaddr *)address, text);
    if (listen_is_cut_off(t->loop, address, t->config.cluster, self))
        LOG(LOGGER_WARN, "daemon.cut_off",
            "listening on an address that only this machine can reach, but the cluster has nodes "
            "on other machines; change the node's address in the cluster file, fix /etc/hosts, or "
            "confirm the address with --listen",
            LOG_TEXT("address", text), LOG_TEXT("host", self->host));
}

static void close_one(uv_tcp_t **listener)
{
    if (*listener != NULL)
        uv_close((uv_handle_t *)*listener, on_listener_closed);
    *listener = NULL;
}

static int open_one(struct transport *t, uv_tcp_t **listener,
                    const struct sockaddr_storage *address, uint16_t *bound)
{
    *listener = xcalloc(1, sizeof **listener);
    (*listener)->data = t;
    t->handles++;
    uv_tcp_init(t->loop, *listener);
    return listen_on(*listener, (const struct sockaddr *)address, on_connection, bound);
}

void listener_close(struct transport *t)
{
    close_one(&t->listener);
    close_one(&t->moved);
}

/* The first listener stays, for programs that have an older file. A failure is normal, because the
 * node may be about to move to another machine. Resolving a host name would block the loop. */
void listener_follow(struct transport *t, const struct cluster *before)
{
    struct sockaddr_storage address;
    const struct cluster_node *was = cluster_node(before, t->config.self.node),
                              *is = cluster_node(t->config.cluster, t->config.self.node);
    if (!t->listens_by_file || t->closing || was == NULL || is == NULL ||
        !cluster_share_key(was, is) || (was->port == is->port && strcmp(was->host, is->host) == 0))
        return;
    close_one(&t->moved);
    if (dialer_numeric(is->host, is->port, &address) && open_one(t, &t->moved, &address, NULL) != 0)
        close_one(&t->moved);
}

int transport_listen(struct transport *t, const char *host, uint16_t port, uint16_t *bound,
                     char *why, size_t why_size)
{
    const struct cluster_node *node = cluster_node(t->config.cluster, t->config.self.node);
    if (t->listener != NULL || t->closing || (host == NULL && node == NULL)) {
        snprintf(why, why_size, "cannot listen: already listening, closing, or not a node");
        return -1;
    }
    bool own = host == NULL;
    if (own) {
        host = node->host;
        port = node->port;
    }
    struct sockaddr_storage address;
    int err = listen_address(t->loop, host, port, &address);
    if (err == 0)
        err = open_one(t, &t->listener, &address, bound);
    t->listens_by_file = own && err == 0;
    if (err == 0 && own)
        warn_if_cut_off(t, node, &address);
    if (err == 0)
        return 0;
    listener_close(t);
    snprintf(why, why_size, "cannot listen on %.128s port %u: %s; free it or choose another", host,
             port, uv_strerror(err));
    return -1;
}
