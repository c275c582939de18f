#include "tools/gateway/api/overload.h"

#include "lib/protocol/admission/refusals.h"

#define OVERLOADED_MS 20u

json_t *overload_answer(struct request *r, struct overload overload, const char *why)
{
    r->gateway->overloaded_until_ms = uv_now(r->gateway->loop) + OVERLOADED_MS;
    r->retry_after_s = overload_retry_after_s(overload);
    return json_pack("{s:s, s:s, s:o, s:s, s:b, s:i}", "status", "refused", "reason", "OVERLOADED",
                     "message", refusal_sentence(why), "bottleneck", bottleneck_name(overload.at),
                     "sustained", overload.sustained, "retry_after", (int)r->retry_after_s);
}
