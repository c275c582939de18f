#include "tools/gateway/api/losses.h"

#include "clients/c/admin.h"
#include "tools/common/show.h"

static void list(uint32_t map, struct bytes history, void *arg)
{
    struct request *r = arg;
    const struct bytes key = target_get(&r->target, "key");
    struct refusal no;
    if (map == 0) {
        refuse_status(&no, ASSENT_UNREACHABLE, LOSSES_UNKNOWN);
        request_refuse(r, &no);
        return;
    }
    const struct losses_recorded all = loss_read_all(history);
    json_t *found = json_array();
    for (size_t i = 0; i < all.n; i++) {
        const struct loss *loss = &all.loss[i];
        if (key.data == NULL || loss_may_cover(loss, key))
            json_array_append_new(
                found,
                json_pack("{s:s, s:o, s:I, s:I}", "cause", loss_cause_name(loss->cause), "prefix",
                          command_json_bytes(bytes_of(loss->prefix, loss->prefix_len)), "from_ms",
                          (json_int_t)loss->from_ms, "to_ms", (json_int_t)loss->to_ms));
    }
    free(all.loss);
    request_answer_json(r, 200, json_pack("{s:o}", "losses", found));
}

void losses_get(struct request *r)
{
    uint32_t timeout_ms = r->gateway->options.client.timeout_ms;
    struct refusal no;
    if (!target_time(&r->target, "timeout", REQUEST_TIMEOUT_MS_MAX, &timeout_ms, &no))
        request_refuse(r, &no);
    else
        admin_history_uv(r->gateway->db, timeout_ms, list, r);
}
