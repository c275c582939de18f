#include "tools/status/activity/bottlenecks.h"

#include <inttypes.h>

#include "lib/protocol/admission/refusals.h"

#define RECENT_MS 5000u

bool bottleneck_is_refusing(const struct node_row *row)
{
    return row->bottleneck.age_ms < RECENT_MS;
}

/* Returns whether that queue is refusing. */
static bool append(json_t *all, const struct node_state *n, enum bottleneck_kind kind,
                   bool in_gateway)
{
    const struct node_row *row =
        node_row_named(in_gateway ? &n->gateway_bottleneck : &n->bottleneck, bottleneck_name(kind));
    if (row == NULL || !bottleneck_is_refusing(row))
        return false;
    const char *node = in_gateway && kind != BOTTLENECK_PREPARED ? NULL : n->name;
    json_t *text = json_sprintf(
        "%s refuses transactions of the client %s, which wait %" PRIu64 " ms for %s: %s",
        node == NULL ? "a gateway" : node, row->text, row->bottleneck.wait_ms,
        bottleneck_subject(kind), bottleneck_remedy(kind));
    json_array_append_new(all, json_pack("{s:s?, s:s, s:s, s:I, s:o}", "node", node, "bottleneck",
                                         row->key, "client", row->text, "wait_ms",
                                         (json_int_t)row->bottleneck.wait_ms, "text", text));
    return true;
}

/* A gateway reports a lack of slots to that participant, and anything else to all coordinators. */
json_t *bottlenecks_json(const struct cluster_state *state)
{
    json_t *all = json_array();
    for (enum bottleneck_kind kind = BOTTLENECK_NODE; kind < BOTTLENECK_KINDS; kind++) {
        bool reported = false;
        EACH_NODE (n, state)
            if (!append(all, n, kind, false) && (!reported || kind == BOTTLENECK_PREPARED))
                reported = append(all, n, kind, true);
    }
    return all;
}
