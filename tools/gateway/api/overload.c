#include "tools/gateway/api/overload.h"

#include "lib/protocol/admission/entrance.h"
#include "lib/protocol/admission/fair_queue.h"
#include "lib/protocol/admission/refusals.h"

#define OVERLOADED_MS 50u

static uint64_t with_text(uint64_t flow, const char *text)
{
    return text == NULL ? flow : flow_key(flow, text, strlen(text));
}

struct overload overload_of_gateway(const struct request *r, const struct plan *plan,
                                    const char *label, const struct retry *retry)
{
    const uint64_t waited_us = request_waited_ms(r) * UINT64_C(1000);
    if (plan->has_branch || waited_us > retry->began_us)
        return (struct overload){0};
    return socket_queue_judge(
        &r->gateway->socket_queue,
        with_text(with_text(plan->steps, request_header(r, "Authorization")), label),
        (struct time_limit){retry->began_us - waited_us, retry->deadline_us - waited_us, false},
        retry->began_us);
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
    return json_pack("{s:s, s:s, s:o, s:s, s:b, s:i, s:o*}", "status", "refused", "reason",
                     "OVERLOADED", "message", refusal_sentence(why), "bottleneck",
                     bottleneck_name(overload.at), "sustained", overload.sustained, "retry_after",
                     (int)r->retry_after_s, "closed", overload_closure(overload, hot_op));
}
