/* The messages that keep transactions committing through partial failures. */
#include "lib/wire/messages/bodies.h"

#define RELAY_BYTES_MAX (OPS_BYTES_MAX + 1024u) /* READ is the largest message that is relayed. */

void health_pack(struct pack *p, const struct msg *m)
{
    const struct msg_health *c = &m->health;
    message_pack(p, m, 10);
    pack_uint(p, c->sent_us);
    pack_uint(p, c->echo_us);
    pack_uint(p, c->held_us);
    pack_uint(p, c->link_us);
    pack_uint(p, c->paused_us);
    pack_uint(p, c->disk_us);
    pack_uint(p, c->failure);
    pack_blob(p, c->unheard, NODE_LIST_BYTES_MAX);
    pack_blob(p, c->slow, NODE_LIST_BYTES_MAX);
    pack_blob(p, c->unbacked, NODE_LIST_BYTES_MAX);
}

void health_unpack(struct unpack *u, struct msg *m)
{
    struct msg_health *c = &m->health;
    c->sent_us = u64_unpack(u, "sent_us");
    c->echo_us = u64_unpack(u, "echo_us");
    c->held_us = u32_unpack(u, "held_us");
    c->link_us = u32_unpack(u, "link_us");
    c->paused_us = u32_unpack(u, "paused_us");
    c->disk_us = u32_unpack(u, "disk_us");
    c->failure = (enum health_failure)unpack_uint(u, HEALTH_UNANSWERED, "failure");
    c->unheard = unpack_blob_or_nil(u, NODE_LIST_BYTES_MAX, "unheard");
    c->slow = unpack_blob_or_nil(u, NODE_LIST_BYTES_MAX, "slow");
    c->unbacked = unpack_blob_or_nil(u, NODE_LIST_BYTES_MAX, "unbacked");
}

void detour_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, 3);
    pack_uint(p, m->detour.home);
    pack_uint(p, m->detour.valid_ms);
    pack_blob(p, m->detour.participants, NODE_LIST_BYTES_MAX);
}

void detour_unpack(struct unpack *u, struct msg *m)
{
    m->detour.home = node_unpack(u, "home");
    m->detour.valid_ms = u32_unpack(u, "valid_ms");
    m->detour.participants = unpack_blob_or_nil(u, NODE_LIST_BYTES_MAX, "participants");
}

void relay_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, 4);
    pack_uint(p, m->relay.participant);
    pack_uint(p, m->relay.route);
    client_pack(p, &m->relay.client);
    pack_blob(p, m->relay.body, RELAY_BYTES_MAX);
}

void relay_unpack(struct unpack *u, struct msg *m)
{
    m->relay.participant = node_unpack(u, "participant");
    m->relay.route = u64_unpack(u, "route");
    client_unpack(u, &m->relay.client);
    m->relay.body = unpack_blob(u, 1, RELAY_BYTES_MAX, "body");
}

void head_only_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, 0);
}

void head_only_unpack(struct unpack *u, struct msg *m)
{
    (void)u;
    (void)m;
}
