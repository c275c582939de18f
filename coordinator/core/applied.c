/* Passes APPLIED from one database participant to another, because they have no connection. The
 * sender repeats a question, so a message that cannot be delivered is dropped. */
#include "lib/protocol/sql/applied.h"

#include "coordinator/core/txn.h"

void applied_pass_on(struct coordinator *c, const struct event *e)
{
    struct applied body;
    if (!c->is_participant[e->from.node] ||
        !applied_decode(blob_bytes(e->msg->members.body), &body))
        return;
    const bool asks = body.step != APPLIED_DONE;
    node_id to = asks ? map_owner(c->maps.map, body.awaited) : body.waiter;
    if (MUTANT(ORDER_ASKS_FORMER_OWNER) && asks)
        to = body.awaited;
    if (c->is_participant[to] && c->up[to] != 0)
        effect_send(c->effects, addr_node(to), msg_ref(e->msg));
}
