#include "lib/network/listen.h"

#include <stdio.h>
#include <string.h>

#include "lib/network/dialer.h"

#define LISTEN_BACKLOG 1024

static bool is_loopback(const struct sockaddr *address)
{
    struct sockaddr_in in;
    struct sockaddr_in6 in6;
    if (address->sa_family == AF_INET) {
        memcpy(&in, address, sizeof in);
        return ntohl(in.sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
    }
    memcpy(&in6, address, sizeof in6);
    return address->sa_family == AF_INET6 && IN6_IS_ADDR_LOOPBACK(&in6.sin6_addr);
}

int listen_address(uv_loop_t *loop, const char *host, uint16_t port, struct sockaddr_storage *out)
{
    if (dialer_numeric(host, port, out))
        return 0;
    if (dialer_is_reserved(host))
        return UV_EAI_NONAME;
    uv_getaddrinfo_t req;
    char service[8];
    snprintf(service, sizeof service, "%u", port);
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    int err = uv_getaddrinfo(loop, &req, NULL, host, service, &hints);
    if (err != 0)
        return err;
    const struct addrinfo *best = req.addrinfo;
    for (const struct addrinfo *a = best; a != NULL; a = a->ai_next)
        if (is_loopback(best->ai_addr) && !is_loopback(a->ai_addr))
            best = a;
    if (best != NULL)
        memcpy(out, best->ai_addr, best->ai_addrlen);
    uv_freeaddrinfo(req.addrinfo);
    return best == NULL ? UV_EAI_NONAME : 0;
}

int listen_on(uv_tcp_t *listener, const struct sockaddr *address, uv_connection_cb on_connection,
              uint16_t *bound)
{
    struct sockaddr_storage got = {0};
    int len = sizeof got;
    int err = uv_tcp_bind(listener, address, 0);
    if (err == 0)
        err = uv_listen((uv_stream_t *)listener, LISTEN_BACKLOG, on_connection);
    if (err == 0)
        err = uv_tcp_getsockname(listener, (struct sockaddr *)&got, &len);
    if (err == 0 && bound != NULL)
        *bound = ntohs(got.ss_family == AF_INET6 ? ((struct sockaddr_in6 *)&got)->sin6_port
                                                 : ((struct sockaddr_in *)&got)->sin_port);
    return err;
}

bool listen_is_cut_off(uv_loop_t *loop, const struct sockaddr_storage *address,
                       const struct cluster *cluster, const struct cluster_node *self)
{
    if (!is_loopback((const struct sockaddr *)address))
        return false;
    for (int i = 0; i < cluster->nodes; i++) {
        const struct cluster_node *node = &cluster->node[i];
        struct sockaddr_storage other;
        if (strcmp(node->host, self->host) == 0)
            continue;
        if (listen_address(loop, node->host, node->port, &other) != 0 ||
            !is_loopback((struct sockaddr *)&other))
            return true;
    }
    return false;
}
