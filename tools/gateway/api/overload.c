#include "tools/gateway/api/overload.h"

#include "clients/c/admin.h"
#include "lib/protocol/admission/entrance.h"
#include "lib/protocol/admission/refusals.h"

#define OVERLOADED_MS 50u
#define REPORT_MS     500u

void overload_count(struct gateway *g, struct overload overload, node_id slots_of)
{
    const bool is_own =
        slots_of != 0 || overload.at == BOTTLENECK_GATEWAY || overload.at == BOTTLENECK_RETRIES;
    g->counts.overloads[overload.at]++;
    if (!is_own || g->db == NULL || uv_now(g->loop) < g->next_report_ms)
        return;
    g->next_report_ms = uv_now(g->loop) + REPORT_MS;
    admin_ask_uv(g->db,
                 &(struct nodes_question){.type = MSG_STATUS, .only = slots_of, .report = overload},
                 REPORT_MS, admin_answers_discard, NULL);
}

json_t *overload_closure(struct overload overload, uint32_t hot_op)
{
    /* A package can recognize an operation or a list of statements, but not the place of a key. */
    const bool is_flow = overload.at >= BOTTLENECK_CONNECTIONS && overload.at != BOTTLENECK_RETRIES;
    if (!overload.sustained || (hot_op == 0 && !is_flow))
        return NULL;
    return json_pack("{s:i, s:i}", "ms", (int)entrance_closes_ms(overload), "op", (int)hot_op);
}

json_t *overload_answer(struct request *r, struct overload overload, uint32_t hot_op,
                        const char *why)
{
    r->gateway->overloaded_until_ms = uv_now(r->gateway->loop) + OVERLOADED_MS;
    r->retry_after_s = overload_retry_after_s(overload);
    return json_pack("{s:s, s:s, s:o, s:b, s:s, s:b, s:i, s:o*}", "status", "refused", "reason",
                     "OVERLOADED", "message", refusal_sentence(why), "repeatable", true,
                     "bottleneck", bottleneck_name(overload.at), "sustained", overload.sustained,
                     "retry_after", (int)r->retry_after_s, "closed",
                     overload_closure(overload, hot_op));
}
