#include "lib/protocol/sql/applied.h"

struct msg *applied_msg(const struct applied *body)
{
    struct msg *m = msg_new(MSG_APPLIED, NULL);
    struct writer w = {0};
    writer_u8(&w, (uint8_t)body->step);
    writer_raw(&w, body->txid.b, TXID_BYTES);
    writer_u16(&w, body->waiter);
    writer_u16(&w, body->awaited);
    m->members.body = writer_blob(&w);
    return m;
}

static bool is_node(node_id node)
{
    return node >= 1 && node <= NODES_MAX;
}

bool applied_decode(struct bytes body, struct applied *out)
{
    struct reader r = reader_of(body);
    const uint8_t step = reader_u8(&r);
    out->step = step <= APPLIED_DONE ? (enum applied_step)step : APPLIED_ASK;
    reader_raw(&r, out->txid.b, TXID_BYTES);
    out->waiter = reader_u16(&r);
    out->awaited = reader_u16(&r);
    return reader_done(&r) && step <= APPLIED_DONE && is_node(out->waiter) && is_node(out->awaited);
}
