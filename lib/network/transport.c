/* Who is connected, who is dialled, and what passes between (lib/network/transport.h). The bytes of
 * one connection are conn.c's, when and where to dial is dialer.c's, who may come in admission.c's.
 *
 *   accepted:  on_connection -> contact_verdict -> contact_open -> up
 *   dialled:   transport_dial, dial_attempt -> contact_verdict -> contact_open -> up
 *   lost:      contact_failed, or the owner's wish -> contact_down -> down -> dialler waits, dials
 *
 * Invariants
 *   1. A contact is one connection with a peer. It is `up` exactly between the handlers up and
 *      down; then, and only then, it is in `by_node` or `by_conn`.
 *   2. At most one contact per node is up. A newer one replaces it: down, then up.
 *   3. A dial has at most one contact of its own; it rests while another one to its node is up.
 *   4. Handlers may call anything here. A contact's memory lives until its handles close, so it can
 *      be looked at after any handler; whether it is still open must be.
 *   5. `handles` counts what must close before the transport may be freed: contacts, diallers, the
 *      listener, the flush handle and the group of connections. */
#include "lib/network/transport.h"

#include <stdlib.h>
#include <string.h>

#include "lib/cluster/keys.h"
#include "lib/network/transport/state.h"
#include "lib/system/log.h"
#include "lib/wire/random.h"

static uint64_t system_wall_ms(void)
{
    uv_timeval64_t now = {0};
    uv_gettimeofday(&now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_usec / 1000;
}

void transport_log_limited(struct transport *t, struct limiter *l, const char *event,
                           const char *why, const char *peer, const char *address)
{
    uint64_t skipped;
    if (t->quiet || !limiter_pass(l, uv_now(t->loop), &skipped))
        return;
    LOG(LOGGER_WARN, event, why, LOG_NUMBER("skipped", skipped), LOG_TEXT("address", address),
        peer == NULL ? LOG_END : LOG_TEXT("peer", peer));
}

void transport_released(struct transport *t)
{
    if (--t->handles > 0)
        return;
    conn_group_free(&t->group);
    keypair_wipe(&t->config.keys);
    t->closed(t->closed_arg);
    free(t);
}

static void on_group_closed(void *owner)
{
    transport_released(owner);
}

static void on_flush_closed(uv_handle_t *handle)
{
    transport_released(handle->data);
}

void transport_drained(struct transport *t)
{
    if (!t->closing || t->drained || !TAILQ_EMPTY(&t->contacts))
        return;
    t->drained = true;
    uv_close((uv_handle_t *)&t->flush, on_flush_closed);
    conn_group_close(&t->group, on_group_closed);
}

static void on_flush(uv_prepare_t *prepare)
{
    struct transport *t = prepare->data;
    conn_group_flush(&t->group);
}

static uint32_t bound_or(uint32_t wanted, uint32_t limit)
{
    return wanted != 0 ? wanted : limit;
}

struct transport *transport_new(uv_loop_t *loop, const struct transport_config *config,
                                const struct transport_handlers *handlers)
{
    struct transport *t = xcalloc(1, sizeof *t);
    struct transport_bounds *b = &t->config.bounds;
    t->loop = loop;
    t->config = *config;
    t->handlers = *handlers;
    t->quiet = config->self.role == ROLE_CLIENT;
    if (t->config.wall_ms == NULL)
        t->config.wall_ms = system_wall_ms;
    b->handshake_timeout_ms = bound_or(b->handshake_timeout_ms, HANDSHAKE_TIMEOUT_MS);
    b->ping_interval_ms = bound_or(b->ping_interval_ms, PING_INTERVAL_MS);
    b->peer_silent_ms = bound_or(b->peer_silent_ms, PEER_SILENT_MS);
    b->handshakes = bound_or(b->handshakes, HANDSHAKES_MAX);
    b->clients = bound_or(b->clients, CONNECTIONS_MAX);
    b->send_queue_bytes = b->send_queue_bytes != 0 ? b->send_queue_bytes : SEND_QUEUE_BYTES_MAX;
    t->group = (struct conn_group){.loop = loop,
                                   .owner = t,
                                   .handshake_ms = b->handshake_timeout_ms,
                                   .tick_ms = b->ping_interval_ms,
                                   .silent_ms = b->peer_silent_ms,
                                   .queue_bytes_max = b->send_queue_bytes,
                                   .verdict = contact_verdict,
                                   .open = contact_open,
                                   .frame = contact_frame,
                                   .tick = contact_tick,
                                   .failed = contact_failed,
                                   .gone = contact_gone};
    conn_group_init(&t->group);
    TAILQ_INIT(&t->contacts);
    TAILQ_INIT(&t->handshaking);
    prng_seed(&t->prng, random_bits());
    t->flush.data = t;
    uv_prepare_init(loop, &t->flush);
    uv_prepare_start(&t->flush, on_flush);
    t->handles = 2;
    return t;
}

static struct contact *contact_to(const struct transport *t, struct addr to)
{
    struct contact *s = NULL;
    if (to.node != 0)
        return to.node <= NODES_MAX ? t->by_node[to.node] : NULL;
    HASH_FIND(hh, t->by_conn, &to.conn, sizeof to.conn, s);
    return s;
}

assent_status transport_send(struct transport *t, struct addr to, const struct msg *m)
{
    struct contact *s = contact_to(t, to);
    return s == NULL || s->peer.protocol < msg_protocol(m) ? ASSENT_UNREACHABLE
                                                           : contact_send(s, m);
}

int64_t transport_clock_ahead_ms(const struct transport *t, const struct peer *peer)
{
    return pings_ahead_ms(peer, uv_hrtime(), t->config.wall_ms());
}

const struct peer *transport_peer(const struct transport *t, node_id node)
{
    struct contact *s = node == 0 ? NULL : contact_to(t, addr_node(node));
    return s == NULL ? NULL : &s->peer;
}

bool transport_is_silent(const struct transport *t, node_id node)
{
    const struct contact *s = node == 0 ? NULL : contact_to(t, addr_node(node));
    return s != NULL && uv_now(t->loop) - s->conn.heard_ms >= PEER_AWAY_MS;
}

void transport_close(struct transport *t, uint32_t drain_ms, void (*closed)(void *arg), void *arg)
{
    struct contact *s;
    if (t->closing)
        return;
    t->closing = true;
    t->closed = closed;
    t->closed_arg = arg;
    listener_close(t);
    TAILQ_FOREACH (s, &t->contacts, link) {
        contact_detach(s);
        bool may_hold_bytes = contact_off(s) || s->conn.state == CONN_LINGERING;
        if (may_hold_bytes && drain_ms > 0)
            conn_finish(&s->conn, drain_ms);
        else
            conn_close(&s->conn);
    }
    for (int i = 1; i <= NODES_MAX; i++)
        if (t->dial[i] != NULL)
            dialer_close(&t->dial[i]->dialer);
    transport_drained(t);
}

static int by_key(const void *a, const void *b)
{
    const struct transport_client *x = a, *y = b;
    return memcmp(x->key, y->key, sizeof x->key);
}

struct transport_client *transport_clients(const struct transport *t, size_t *n)
{
    struct transport_client *all = xcalloc(HASH_COUNT(t->by_conn) + 1, sizeof *all);
    size_t connections = 0;
    for (const struct contact *s = t->by_conn; s != NULL; s = s->hh.next) {
        if (s->conn.state != CONN_OPEN)
            continue;
        all[connections].name = s->peer.name;
        memcpy(all[connections++].key, channel_peer_key(s->conn.channel), NOISE_KEY_BYTES);
    }
    qsort(all, connections, sizeof *all, by_key);
    *n = 0;
    for (size_t i = 0; i < connections; i++) {
        if (*n == 0 || by_key(&all[*n - 1], &all[i]) != 0)
            all[(*n)++] = all[i];
        all[*n - 1].connections++;
    }
    return all;
}

struct addr *transport_client_addresses(const struct transport *t, size_t *n)
{
    struct addr *all = xcalloc(HASH_COUNT(t->by_conn) + 1, sizeof *all);
    *n = 0;
    for (const struct contact *s = t->by_conn; s != NULL; s = s->hh.next)
        all[(*n)++] = (struct addr){0, s->peer.conn};
    return all;
}

void transport_stats(const struct transport *t, struct transport_stats *out)
{
    *out = (struct transport_stats){.messages_in = t->messages_in,
                                    .messages_out = t->messages_out,
                                    .bytes_in = t->group.bytes_in,
                                    .bytes_out = t->group.bytes_out,
                                    .writes = t->group.writes,
                                    .refused = t->refused,
                                    .connections = t->connections};
}
