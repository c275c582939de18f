#include "lib/wire/relay.h"

#include "lib/base/mutant.h"
#include "lib/wire/codec.h"

/* A route has the number of the client's connection in its low bits. Those numbers begin again
 * after a restart, so the remaining bits have the coordinator's incarnation. */
#define CONN_BITS 40
#define CONN_MASK ((UINT64_C(1) << CONN_BITS) - 1)

static uint64_t route_of(uint32_t incarnation, uint64_t conn)
{
    return (uint64_t)incarnation << CONN_BITS | (conn & CONN_MASK);
}

struct msg *relay_wrap(const struct msg *m, node_id participant, uint64_t route)
{
    struct writer frame = {0};
    struct msg *relay = NULL;
    if (codec_encode(m, &frame)) {
        relay = msg_new(MSG_RELAY, NULL);
        relay->relay.participant = participant;
        relay->relay.route = route;
        relay->relay.body =
            blob_new(bytes_of(frame.data + FRAME_HEADER_BYTES, frame.len - FRAME_HEADER_BYTES));
    }
    writer_free(&frame);
    return relay;
}

static bool is_relayed_to(enum msg_type type, enum role receiver)
{
    if (receiver == ROLE_CLIENT)
        return type == MSG_READ_RESULT || type == MSG_STATUS_RESULT;
    return receiver == ROLE_PARTICIPANT && (type == MSG_READ || type == MSG_STATUS);
}

struct msg *relay_unwrap(const struct msg *relay, enum role receiver)
{
    char why[128];
    struct msg *m = codec_decode(blob_bytes(relay->relay.body), why, sizeof why);
    if (m != NULL && is_relayed_to(m->type, receiver))
        return m;
    msg_unref(m);
    return NULL;
}

struct msg *relay_forward(const struct msg *relay, struct addr from,
                          const struct client_name *client, uint32_t incarnation, struct addr *to)
{
    const struct msg_relay *in = &relay->relay;
    bool valid =
        client != NULL ? in->participant != 0 : in->route == route_of(incarnation, in->route);
    if (MUTANT(RELAY_SURVIVES_RESTART))
        valid = true;
    if (!valid)
        return NULL;
    struct msg *out = msg_new(MSG_RELAY, NULL);
    out->relay.body = blob_ref(in->body);
    if (client == NULL) {
        *to = (struct addr){0, in->route & CONN_MASK};
        out->relay.participant = from.node;
        return out;
    }
    *to = addr_node(in->participant);
    out->relay.route = route_of(incarnation, from.conn);
    out->relay.client = *client;
    if (MUTANT(RELAY_TRUSTS_NAME))
        out->relay.client = in->client;
    return out;
}
