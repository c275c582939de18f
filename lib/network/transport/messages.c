/* Messages on an open connection: sending, checking and delivering them, and pings. */
#include "lib/network/transport/state.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/system/log.h"
#include "lib/wire/codec.h"

assent_status contact_send(struct contact *s, const struct msg *m)
{
    assent_status status = conn_send(&s->conn, m);
    if (status == ASSENT_OK)
        s->t->messages_out++;
    return status;
}

void contact_ping(struct contact *s)
{
    struct msg *m = msg_new(MSG_PING, NULL);
    m->ping.token = pings_send(&s->pings, uv_hrtime());
    m->ping.wall_ms = s->t->config.wall_ms();
    contact_send(s, m);
    msg_unref(m);
}

static void contact_pong(struct contact *s, const struct msg *ping)
{
    struct msg *m = msg_new(MSG_PONG, NULL);
    m->ping.token = ping->ping.token;
    m->ping.wall_ms = s->t->config.wall_ms();
    pings_compare(&s->pings, &ping->ping, m->ping.wall_ms, &s->peer);
    contact_send(s, m);
    msg_unref(m);
}

/* A transaction of another coordinator set counts its quorums differently. */
static bool contact_head_fits(struct contact *s, const struct msg *m)
{
    struct transport *t = s->t;
    const struct hello *self = &t->config.self;
    if (m->head.set_hash == self->set_hash || self->file_came_with_map ||
        s->peer.file_came_with_map || cluster_same_set(t->config.cluster, m->head.set_hash))
        return true;
    uint64_t skipped;
    if (!t->quiet && limiter_pass(&t->limiter[LIMITED_HEAD], uv_now(t->loop), &skipped)) {
        char why[192];
        snprintf(why, sizeof why,
                 "dropped a message: this node has epoch %" PRIu32
                 " and coordinator set %016" PRIx64 ", the message epoch %" PRIu32
                 " and set %016" PRIx64,
                 self->epoch, self->set_hash, m->head.epoch, m->head.set_hash);
        LOG(LOGGER_ERROR, "peer.other_epoch", why, LOG_TEXT("type", msg_name(m->type)),
            LOG_TEXT("peer", s->peer.name.text), LOG_TXID("txid", &m->head.txid),
            LOG_NUMBER("skipped", skipped));
    }
    return false;
}

static void contact_vouch(struct contact *s, uint64_t at_ms)
{
    if (s != NULL && pings_vouch(&s->pings, at_ms))
        conn_peer_lived(&s->conn, at_ms);
}

/* Its sender lives, and so did those whom it names: members a moment ago, coordinators a round
 * ago. */
static void contact_roll(struct contact *s, const struct msg *m)
{
    struct transport *t = s->t;
    uint64_t now_ms = uv_now(t->loop), ago_ms = m->type == MSG_ROLL ? 0 : LEASE_ASK_US / 1000;
    contact_vouch(s, now_ms);
    for (int i = 0; i < m->roll.nodes.n && m->type != MSG_ROLL_LEASES; i++)
        contact_vouch(t->by_node[m->roll.nodes.id[i]], now_ms - ago_ms);
}

static void contact_deliver(struct contact *s, struct msg *m)
{
    if (msg_is_of_roll(m->type))
        contact_roll(s, m);
    s->t->handlers.message(s->t->handlers.arg, &s->peer, m);
}

void contact_frame(struct conn *c, struct bytes body)
{
    struct contact *s = contact_of(c);
    struct transport *t = s->t;
    char why[128];
    struct msg *m = codec_decode(body, why, sizeof why);
    t->messages_in++;
    if (m == NULL)
        contact_break(s, "malformed message: %s", why);
    else if (!msg_allowed(m->type, s->peer.role, t->config.self.role))
        contact_break(s, "a %s may not send %s to a %s", role_name(s->peer.role), msg_name(m->type),
                      role_name(t->config.self.role));
    else if (m->type == MSG_PING)
        contact_pong(s, m);
    else if (m->type == MSG_PONG)
        pings_hear(&s->pings, &m->ping, uv_hrtime(), t->config.wall_ms(), &s->peer);
    else if (!msg_has_head(m->type) || contact_head_fits(s, m))
        contact_deliver(s, m);
    msg_unref(m);
}

void contact_tick(struct conn *c)
{
    struct contact *s = contact_of(c);
    struct transport *t = s->t;
    if (pings_due(&s->pings, uv_now(t->loop), t->config.wall_ms(), prng_u64(&t->prng)))
        contact_ping(s);
}
