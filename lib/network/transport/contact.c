/* The life of one connection with a peer: admission, coming up and going down. */
#include "lib/network/transport/state.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/network/admission.h"
#include "lib/system/log.h"

/* Clients come and go. */
static void log_peer(const struct contact *s, const char *event, const char *message)
{
    if (!s->t->quiet)
        LOG(s->peer.role == ROLE_CLIENT ? LOGGER_DEBUG : LOGGER_INFO, event, message,
            LOG_TEXT("peer", s->peer.name.text), LOG_TEXT("role", role_name(s->peer.role)),
            LOG_TEXT("address", s->conn.address), LOG_NUMBER("incarnation", s->peer.incarnation));
}

struct contact *contact_new(struct transport *t, struct dial *dial)
{
    struct contact *s = xcalloc(1, sizeof *s);
    s->t = t;
    s->dial = dial;
    t->handles++;
    TAILQ_INSERT_TAIL(&t->contacts, s, link);
    return s;
}

void contact_handshake_over(struct contact *s)
{
    if (!s->handshaking)
        return;
    s->handshaking = false;
    s->t->handshakes--;
    TAILQ_REMOVE(&s->t->handshaking, s, handshake_link);
}

void contact_gone(struct conn *c)
{
    struct contact *s = contact_of(c);
    struct transport *t = s->t;
    contact_handshake_over(s);
    TAILQ_REMOVE(&t->contacts, s, link);
    free(s);
    transport_drained(t);
    transport_released(t);
}

struct dial *contact_detach(struct contact *s)
{
    struct dial *dial = s->dial;
    s->dial = NULL;
    if (dial != NULL && dial->contact == s)
        dial->contact = NULL;
    return dial;
}

bool contact_off(struct contact *s)
{
    struct transport *t = s->t;
    if (!s->up)
        return false;
    s->up = false;
    t->connections--;
    if (s->peer.node != 0)
        t->by_node[s->peer.node] = NULL;
    else
        HASH_DEL(t->by_conn, s);
    return true;
}

void contact_down(struct contact *s, const char *why)
{
    struct transport *t = s->t;
    node_id node = s->peer.node;
    contact_detach(s);
    if (contact_off(s)) {
        log_peer(s, "peer.down", why);
        t->handlers.down(t->handlers.arg, &s->peer, why);
    }
    struct dial *dial = t->dial[node];
    if (dial != NULL && dial->wanted && dial->contact == NULL && t->by_node[node] == NULL &&
        !t->closing)
        dialer_again(&dial->dialer);
}

void contact_break(struct contact *s, const char *format, ...)
{
    char why[CONN_WHY_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(why, sizeof why, format, args);
    va_end(args);
    transport_log_limited(s->t, &s->t->limiter[LIMITED_BROKEN], "peer.misbehaved", why,
                          s->peer.name.text, s->conn.address);
    conn_close(&s->conn);
    contact_down(s, why);
}

/* Who goes before it has said who it is was not refused: a call that ended, a probe of the port. */
static void contact_refused(struct contact *s, const char *why)
{
    struct transport *t = s->t;
    const char *name = s->peer.name.text[0] != '\0' ? s->peer.name.text : NULL;
    if (s->over_bound)
        transport_log_limited(t, &t->limiter[LIMITED_BOUND], "peer.over_bound", why, name,
                              s->conn.address);
    else if (s->refusal[0] != '\0' || !s->conn.left)
        transport_log_limited(t, &t->limiter[LIMITED_HANDSHAKE], "peer.refused", why, name,
                              s->conn.address);
    else if (!t->quiet)
        LOG(LOGGER_DEBUG, "peer.left", why, LOG_TEXT("address", s->conn.address));
}

void contact_failed(struct conn *c, const char *why)
{
    struct contact *s = contact_of(c);
    struct transport *t = s->t;
    if (s->up) {
        contact_down(s, why);
        return;
    }
    if (c->state == CONN_CLOSED)
        contact_handshake_over(s);
    struct dial *dial = contact_detach(s);
    if (dial == NULL) {
        contact_refused(s, why);
        return;
    }
    /* During a rotation either key may be the one: take the other in turn. */
    const struct cluster_node *node = cluster_node(t->config.cluster, dial->node);
    if (c->connected && node->keys > 1)
        dial->key = (dial->key + 1) % node->keys;
    dialer_failed(&dial->dialer, !c->connected);
    dial_failed(dial, channel_cause(c->channel), why);
}

/* Incarnations of a node only grow: an old copy of it must not speak for it again. A node
 * admits such a copy if it has no rival and will learn from its mark that it is outdated. */
static bool contact_is_outdated(struct contact *s, const struct hello *peer)
{
    uint32_t seen = s->t->incarnation[peer->node];
    const struct hello *self = &s->t->config.self;
    const bool checks = self->role != ROLE_CLIENT && s->t->by_node[peer->node] == NULL;
    if (peer->incarnation >= seen || checks)
        return false;
    snprintf(s->refusal, sizeof s->refusal,
             "incarnation of '%s' went back: this node has seen %" PRIu32 ", the peer has %" PRIu32
             "; an older copy of it is running: stop that one",
             peer->name, seen, peer->incarnation);
    return true;
}

/* Nodes always find room: clients do not get what is kept for them. */
static bool clients_are_full(struct contact *s)
{
    uint32_t clients = s->t->config.bounds.clients;
    s->over_bound = HASH_COUNT(s->t->by_conn) >= clients;
    if (s->over_bound)
        snprintf(s->refusal, sizeof s->refusal,
                 "%" PRIu32 " clients are connected, which is the maximum; close some, or raise "
                 "the node's limit of open files if it allows fewer than %u",
                 clients, CONNECTIONS_MAX);
    return s->over_bound;
}

const char *contact_verdict(struct conn *c)
{
    struct contact *s = contact_of(c);
    struct transport *t = s->t;
    const struct hello *peer = channel_peer(c->channel);
    const struct transport_config *config = &t->config;
    bool refused = false;
    enum connect_cause cause = CONNECT_OTHER;
    memcpy(s->peer.name.text, peer->name, sizeof s->peer.name.text);
    if (s->dial != NULL && peer->node != s->dial->node) {
        const struct cluster_node *node = cluster_node(config->cluster, s->dial->node);
        snprintf(s->refusal, sizeof s->refusal,
                 "'%s' (id %u) answered where '%s' (id %u) was expected; start both with the same "
                 "cluster file",
                 peer->name, peer->node, node->name, node->id);
        refused = true;
    } else {
        refused =
            !admission_check(config->cluster, &config->self, peer, channel_peer_key(c->channel),
                             s->refusal, sizeof s->refusal, &cause) ||
            (peer->node != 0 ? contact_is_outdated(s, peer) : clients_are_full(s));
    }
    if (cause != CONNECT_DISOWNED || s->dial == NULL) /* That cause is the responder's. */
        channel_set_cause(c->channel, cause);
    if (cause == CONNECT_OTHER_VERSION && peer->node == 0 && t->handlers.outdated != NULL)
        t->handlers.outdated(t->handlers.arg, &s->peer.name);
    if (refused)
        t->refused++;
    return refused ? s->refusal : NULL;
}

static uint64_t next_conn(void)
{
    static atomic_uint_fast64_t last;
    return atomic_fetch_add(&last, 1) + 1;
}

/* Whatever else this transport has or tries with the node gives way to the new contact. */
static void contact_replace(struct contact *s)
{
    struct transport *t = s->t;
    struct dial *dial = t->dial[s->peer.node];
    if (dial != NULL && dial->contact != s)
        dial_drop_attempt(dial);
    struct contact *old = t->by_node[s->peer.node];
    if (old != NULL) {
        conn_close(&old->conn);
        contact_down(old, "replaced by a newer connection of the same node");
    }
    dial = t->dial[s->peer.node];
    if (dial != NULL && s->dial != dial)
        dialer_stop(&dial->dialer);
}

void contact_open(struct conn *c)
{
    struct contact *s = contact_of(c);
    struct transport *t = s->t;
    const struct hello *hello = channel_peer(c->channel);
    contact_handshake_over(s);
    s->peer = (struct peer){.conn = next_conn(),
                            .role = hello->role,
                            .node = hello->node,
                            .incarnation = hello->incarnation,
                            .protocol = hello->protocol,
                            .file_came_with_map = hello->file_came_with_map};
    memcpy(s->peer.name.text, hello->name, sizeof s->peer.name.text);
    if (s->peer.node != 0) {
        t->incarnation[s->peer.node] = hello->incarnation;
        if (s->dial != NULL) {
            dialer_up(&s->dial->dialer);
            s->dial->limiter.lines = 0;
        }
        contact_replace(s);
        if (c->state != CONN_OPEN) /* the handler of the old one's end hung up */
            return;
        t->by_node[s->peer.node] = s;
    } else {
        HASH_ADD(hh, t->by_conn, peer.conn, sizeof s->peer.conn, s);
    }
    s->up = true;
    t->connections++;
    log_peer(s, "peer.up", "connected");
    if (s->peer.node == 0 && strcmp(hello->name, CLUSTER_RECOVERY_CLIENT) == 0)
        LOG(LOGGER_WARN, "peer.recovery",
            "a client has connected with a coordinator's key, and can change the cluster: see "
            "'assent map --history'",
            LOG_TEXT("address", s->conn.address));
    contact_ping(s);
    t->handlers.up(t->handlers.arg, &s->peer);
}
