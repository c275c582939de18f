#include "tools/cli/join/link.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/network/listen.h"
#include "lib/system/clock.h"
#include "lib/wire/codec.h"

#define CONNECT_MS   3000u
#define HANDSHAKE_MS 5000u
#define EXCHANGE_MS  120000u /* The machine creates databases before it replies. */
#define BACKLOG      64

static const struct hello hello = {.role = ROLE_CLIENT, .name = "join"};

struct link {
    int fd;
    struct channel *channel;
    uint64_t deadline_us;
    char *why; /* LINK_WHY_BYTES */
};

static bool fail(struct link *l, const char *why)
{
    snprintf(l->why, LINK_WHY_BYTES, "%s", why);
    return false;
}

static void allow(struct link *l, uint32_t ms)
{
    l->deadline_us = clock_now_us() + ms * UINT64_C(1000);
}

static bool await(struct link *l, short events)
{
    struct pollfd p = {.fd = l->fd, .events = events};
    for (uint64_t now_us; (now_us = clock_now_us()) < l->deadline_us;)
        if (poll(&p, 1, (int)((l->deadline_us - now_us) / 1000) + 1) > 0)
            return true;
    return fail(l, "no answer in time");
}

static bool flush(struct link *l)
{
    struct writer *out = channel_out(l->channel);
    for (size_t sent = 0; sent < out->len;) {
        if (!await(l, POLLOUT))
            return false;
        const ssize_t n = send(l->fd, out->data + sent, out->len - sent, MSG_NOSIGNAL);
        if (n < 0 && errno != EAGAIN && errno != EINTR)
            return fail(l, strerror(errno));
        sent += n > 0 ? (size_t)n : 0;
    }
    out->len = 0;
    return true;
}

/* Sends what is pending, and takes in the next bytes that arrive. */
static bool pump(struct link *l)
{
    uint8_t data[16384];
    if (channel_state(l->channel) != CHANNEL_FAILED) {
        if (!flush(l) || !await(l, POLLIN))
            return false;
        const ssize_t n = recv(l->fd, data, sizeof data, 0);
        if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
            return fail(l, n == 0 ? "the connection was closed" : strerror(errno));
        channel_receive(l->channel, bytes_of(data, n > 0 ? (size_t)n : 0));
    }
    if (channel_state(l->channel) != CHANNEL_FAILED)
        return true;
    flush(l); /* The refusal tells the peer why. */
    return fail(l, channel_why(l->channel));
}

static bool handshake(struct link *l)
{
    allow(l, HANDSHAKE_MS);
    while (channel_state(l->channel) == CHANNEL_HANDSHAKE)
        if (!pump(l))
            return false;
    allow(l, EXCHANGE_MS);
    return channel_state(l->channel) != CHANNEL_FAILED;
}

static bool send_json(struct link *l, const json_t *json)
{
    char *text = json_dumps(json, JSON_COMPACT);
    struct writer frame = {0};
    const uint32_t length = htobe32((uint32_t)strlen(text));
    _Static_assert(sizeof length == FRAME_HEADER_BYTES, "a frame begins with its length");
    writer_raw(&frame, &length, sizeof length);
    writer_raw(&frame, text, strlen(text));
    channel_send(l->channel, writer_view(&frame));
    writer_free(&frame);
    free(text);
    return flush(l);
}

static json_t *receive_json(struct link *l)
{
    struct bytes body;
    while (!channel_next_frame(l->channel, &body))
        if (!pump(l))
            return NULL;
    json_t *json = json_loadb((const char *)body.data, body.len, 0, NULL);
    if (json == NULL)
        fail(l, "the peer sent a malformed message");
    return json;
}

static enum link_result finish(struct link *l, bool good)
{
    const enum connect_cause cause = l->channel == NULL ? CONNECT_OTHER : channel_cause(l->channel);
    channel_free(l->channel);
    if (l->fd >= 0)
        close(l->fd);
    if (good)
        return LINK_OK;
    return cause == CONNECT_OTHER_KEY       ? LINK_OTHER_TOKEN
           : cause == CONNECT_OTHER_CLUSTER ? LINK_NODE
                                            : LINK_FAILED;
}

static bool connect_to(struct link *l, const struct addrinfo *a)
{
    int error = 0;
    socklen_t size = sizeof error;
    allow(l, CONNECT_MS);
    l->fd = socket(a->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (l->fd < 0 || (connect(l->fd, a->ai_addr, a->ai_addrlen) != 0 && errno != EINPROGRESS))
        return fail(l, strerror(errno));
    if (!await(l, POLLOUT))
        return false;
    getsockopt(l->fd, SOL_SOCKET, SO_ERROR, &error, &size);
    return error == 0 || fail(l, strerror(error));
}

static bool dial(struct link *l, const char *host, uint16_t port)
{
    char service[8];
    struct addrinfo *found;
    bool good = false;
    snprintf(service, sizeof service, "%u", port);
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    const int error = getaddrinfo(host, service, &hints, &found);
    if (error != 0)
        return fail(l, gai_strerror(error));
    for (const struct addrinfo *a = found; a != NULL && !good; a = a->ai_next) {
        if (l->fd >= 0)
            close(l->fd);
        good = connect_to(l, a);
    }
    freeaddrinfo(found);
    return good;
}

enum link_result link_call(const char *host, uint16_t port, const struct join_token *token,
                           const json_t *request, json_t **reply, char why[LINK_WHY_BYTES])
{
    struct link l = {.fd = -1, .why = why};
    const struct noise_keypair own = join_token_keys(token, JOIN_ADMIN);
    const struct noise_keypair peer = join_token_keys(token, JOIN_MACHINE);
    *reply = NULL;
    l.channel = channel_connect(channel_join_id, &hello, &own, peer.public);
    if (dial(&l, host, port) && handshake(&l) && send_json(&l, request))
        *reply = receive_json(&l);
    return finish(&l, *reply != NULL);
}

bool link_probe(const uint8_t cluster[CLUSTER_ID_BYTES], const struct cluster_node *node,
                const char *host, uint16_t port, char why[LINK_WHY_BYTES])
{
    struct link l = {.fd = -1, .why = why};
    struct noise_keypair own;
    noise_keypair_new(&own);
    l.channel = channel_connect(cluster, &hello, &own, node->key[0]);
    bool good = dial(&l, host, port);
    allow(&l, HANDSHAKE_MS);
    /* The channel has its last message ready when the node has proved its key. */
    do
        good = good && pump(&l);
    while (good && channel_out(l.channel)->len == 0);
    return finish(&l, good) == LINK_OK;
}

int link_listen(const char *host, uint16_t port, char why[LINK_WHY_BYTES])
{
    const int on = 1;
    struct sockaddr_storage address = {0};
    uv_loop_t loop;
    int error = uv_loop_init(&loop);
    if (error == 0) {
        error = listen_address(&loop, host, port, &address);
        uv_loop_close(&loop);
    }
    if (error != 0) {
        snprintf(why, LINK_WHY_BYTES, "%s", uv_strerror(error));
        return -1;
    }
    const int fd = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
        bind(fd, (struct sockaddr *)&address, sizeof address) == 0 && listen(fd, BACKLOG) == 0)
        return fd;
    snprintf(why, LINK_WHY_BYTES, "%s", strerror(errno));
    if (fd >= 0)
        close(fd);
    return -1;
}

enum link_result link_serve(int listener, int wait_ms, const struct join_token *token,
                            json_t *(*answer)(const json_t *request, void *arg), void *arg)
{
    char why[LINK_WHY_BYTES];
    if (poll(&(struct pollfd){.fd = listener, .events = POLLIN}, 1, wait_ms) <= 0)
        return LINK_FAILED;
    struct link l = {.fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC), .why = why};
    const struct noise_keypair own = join_token_keys(token, JOIN_MACHINE);
    const struct noise_keypair peer = join_token_keys(token, JOIN_ADMIN);
    l.channel = channel_accept(channel_join_id, &hello, &own);
    if (l.fd < 0 || !handshake(&l) ||
        memcmp(channel_peer_key(l.channel), peer.public, NOISE_KEY_BYTES) != 0)
        return finish(&l, false);
    channel_admit(l.channel, NULL);
    json_t *request = receive_json(&l);
    json_t *reply = request == NULL ? NULL : answer(request, arg);
    const bool good = reply != NULL && send_json(&l, reply);
    json_decref(request);
    json_decref(reply);
    return finish(&l, good);
}
