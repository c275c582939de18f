#include "tools/gateway/api/losses.h"

#include "clients/c/admin.h"
#include "lib/system/clock.h"
#include "tools/common/show.h"

#define KEPT_US 1000000u

struct update {
    struct gateway *gateway;
    void (*done)(bool known, void *arg);
    void *arg;
};

static bool are_known(const struct gateway *g)
{
    return g->losses_map >= admin_view(g->db)->map->number;
}

static void on_history(uint32_t number, struct bytes history, void *arg)
{
    struct update *u = arg;
    struct gateway *g = u->gateway;
    if (number > g->losses_map) {
        free(g->losses.loss);
        g->losses = loss_read_all(history);
        g->losses_map = number;
    }
    if (number != 0)
        g->losses_due_us = clock_now_us() + KEPT_US;
    u->done(number != 0 && are_known(g), u->arg);
    free(u);
}

void losses_update(struct gateway *g, bool fresh, uint32_t timeout_ms,
                   void (*done)(bool known, void *arg), void *arg)
{
    fresh |= clock_now_us() >= g->losses_due_us;
    /* Without leases, the map never changes. */
    if (admin_view(g->db)->cluster->lease_ms == 0 || (!fresh && are_known(g))) {
        done(true, arg);
        return;
    }
    struct update *u = xmalloc(sizeof *u);
    *u = (struct update){g, done, arg};
    admin_history_uv(g->db, timeout_ms, on_history, u);
}

static void list(bool known, void *arg)
{
    struct request *r = arg;
    const struct losses_recorded *all = &r->gateway->losses;
    const struct bytes key = target_get(&r->target, "key");
    struct refusal no;
    if (!known) {
        refuse_status(&no, ASSENT_UNREACHABLE, LOSSES_UNKNOWN);
        request_refuse(r, &no);
        return;
    }
    json_t *found = json_array();
    for (size_t i = 0; i < all->n; i++) {
        const struct loss *loss = &all->loss[i];
        if (key.data == NULL || loss_may_cover(loss, key))
            json_array_append_new(
                found,
                json_pack("{s:s, s:o, s:I, s:I}", "cause", loss_cause_name(loss->cause), "prefix",
                          command_json_bytes(bytes_of(loss->prefix, loss->prefix_len)), "from_ms",
                          (json_int_t)loss->from_ms, "to_ms", (json_int_t)loss->to_ms));
    }
    request_answer_json(r, 200, json_pack("{s:o}", "losses", found));
}

void losses_get(struct request *r)
{
    uint32_t timeout_ms = r->gateway->options.client.timeout_ms;
    struct refusal no;
    if (target_time(&r->target, "timeout", REQUEST_TIMEOUT_MS_MAX, &timeout_ms, &no))
        losses_update(r->gateway, true, timeout_ms, list, r);
    else
        request_refuse(r, &no);
}
