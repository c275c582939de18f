#include "tools/status/activity/bottlenecks.h"

#include <inttypes.h>

#include "lib/protocol/admission/refusals.h"

#define RECENT_MS 5000u

bool bottleneck_is_refusing(const struct node_row *row)
{
    return row->bottleneck.age_ms < RECENT_MS;
}

json_t *bottlenecks_json(const struct cluster_state *state)
{
    json_t *all = json_array();
    EACH_NODE (n, state) {
        for (enum bottleneck_kind kind = BOTTLENECK_NODE; kind < BOTTLENECK_KINDS; kind++) {
            const struct node_row *row = node_row_named(&n->bottleneck, bottleneck_name(kind));
            if (row == NULL || !bottleneck_is_refusing(row))
                continue;
            json_t *text = json_sprintf(
                "%s refuses transactions of the client %s, which wait %" PRIu64 " ms for %s: %s",
                n->name, row->text, row->bottleneck.wait_ms, bottleneck_subject(kind),
                bottleneck_remedy(kind));
            json_array_append_new(all,
                                  json_pack("{s:s, s:s, s:s, s:I, s:o}", "node", n->name,
                                            "bottleneck", row->key, "client", row->text, "wait_ms",
                                            (json_int_t)row->bottleneck.wait_ms, "text", text));
        }
    }
    return all;
}
