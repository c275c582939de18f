#include "clients/c/request/order.h"
#include "lib/base/mutant.h"

#include <string.h>

#include "lib/protocol/sm.h"

/* So long may a coordinator say nothing before another one is asked, too. */
#define ORDER_PATIENCE_US 5000000u

static const struct sm_state order_states[] = {
    [ORDER_WAITING] = {"waiting", SM_TO(ORDER_ASKED) | SM_TO(ORDER_DONE)},
    [ORDER_ASKED] = {"asked", SM_TO(ORDER_ASKED) | SM_TO(ORDER_WAITING) | SM_TO(ORDER_DONE)},
    [ORDER_DONE] = {"done", 0},
};

static void order_invariant(const void *machine, int)
{
    const struct order *o = machine;
    INVARIANT(ASKED, o->state != ORDER_ASKED || (o->asked != 0 && o->sent > 0));
}

static const struct sm_table order_table = {"order", 3, order_states, order_invariant};

static void order_move(struct order *o, enum order_state to)
{
    sm_move(&order_table, o, &o->state, to, NULL);
}

void order_init(struct order *o, const struct order_config *config)
{
    memset(o, 0, sizeof *o);
    o->config = *config;
    prng_seed(&o->prng, config->seed);
}

uint64_t order_deadline(const struct order *o)
{
    if (o->state == ORDER_DONE)
        return UINT64_MAX;
    return o->wake_us < o->config.deadline_us ? o->wake_us : o->config.deadline_us;
}

static void order_finish(struct order *o, assent_status status)
{
    order_move(o, ORDER_DONE);
    o->status = status;
}

static void order_wait(struct order *o, uint64_t until_us)
{
    if (o->state != ORDER_WAITING)
        order_move(o, ORDER_WAITING);
    o->asked = 0;
    o->wake_us = until_us;
}

static struct msg *question(const struct order *o, uint32_t timeout_ms)
{
    const struct order_config *config = &o->config;
    struct msg *m = msg_new(config->to == NULL ? MSG_MAP_ORDER : MSG_FAILOVER, NULL);
    if (config->to == NULL) {
        m->map_order.request = config->request;
        m->map_order.described = config->described;
        m->map_order.timeout_ms = timeout_ms;
        m->map_order.text = blob_ref(config->text);
    } else {
        m->failover = (struct msg_failover){.request = config->request,
                                            .map = config->map,
                                            .timeout_ms = timeout_ms,
                                            .cut = config->cut,
                                            .to = blob_ref(config->to),
                                            .prefixes = blob_ref(config->prefixes)};
    }
    return m;
}

/* A request for the history often has a short timeout, which one unresponsive coordinator must not
 * use up. */
static uint64_t patience_us(const struct order *o, const struct call_event *e)
{
    const uint64_t share_us =
        (o->config.deadline_us - e->now_us) / (uint64_t)e->roster->coordinators;
    const bool only_reads = o->config.text == NULL && o->config.to == NULL;
    return only_reads && share_us < ORDER_PATIENCE_US ? share_us : ORDER_PATIENCE_US;
}

/* Returns a mask like `asked_round`. The coordinators can change while they are being asked. */
static uint64_t answered_mask(const struct order *o, const struct roster *roster)
{
    uint64_t mask = 0;
    for (int i = 0; i < roster->coordinators; i++)
        mask |= (uint64_t)node_set_has(&o->answered, roster->coordinator[i]) << i;
    return mask;
}

/* The nearest coordinator that this round has not asked. */
static void order_ask(struct order *o, const struct call_event *e, struct call_effects *out)
{
    int number = 0;
    node_id to =
        roster_coordinator(e->roster, 0, o->asked_round | answered_mask(o, e->roster), &number);
    if (to == 0) {
        bool any = o->asked_round != 0;
        o->asked_round = 0;
        order_wait(o, any ? e->now_us + backoff_us(&o->prng, o->round++) : UINT64_MAX);
        return;
    }
    o->asked = to;
    o->asked_round |= UINT64_C(1) << number;
    o->sent++;
    o->wake_us = e->now_us + patience_us(o, e);
    out->to = to;
    out->msg =
        question(o, time_for_node(e->now_us, o->config.deadline_us, e->roster->node[to].rtt_us));
    order_move(o, ORDER_ASKED);
}

/* Whether a failover that this coordinator refuses may still be carried out by another one that was
 * asked earlier. Only a newer map rules that out. */
static bool may_happen_anyway(const struct order *o, const struct msg_map_ordered *m)
{
    bool refused = m->status == ASSENT_MAP_CHANGED || m->status == ASSENT_INVALID;
    return refused && o->config.cut != 0 && m->number <= o->config.map && o->sent > o->declined + 1;
}

static void gather_history(struct order *o, const struct call_event *e, struct call_effects *out)
{
    const struct msg_map_ordered *m = &e->result->map_ordered;
    if (m->number > o->number) {
        blob_unref(o->history);
        o->history = blob_ref(m->history);
        o->number = m->number;
    }
    node_set_add(&o->answered, e->node);
    if (MUTANT(ID_HISTORY_OF_ONE) ||
        __builtin_popcountll(answered_mask(o, e->roster)) > e->roster->coordinators / 2)
        order_finish(o, ASSENT_OK);
    else if (o->state == ORDER_ASKED && e->node == o->asked)
        order_ask(o, e, out);
}

/* An earlier one that was given up may answer, too. */
static void order_result(struct order *o, const struct call_event *e, struct call_effects *out)
{
    const struct msg_map_ordered *m = &e->result->map_ordered;
    if (m->status == ASSENT_STOPPING) {
        o->declined++;
        if (o->state == ORDER_ASKED && e->node == o->asked)
            order_ask(o, e, out);
        return;
    }
    if (o->config.complete && m->status == ASSENT_OK) {
        gather_history(o, e, out);
        return;
    }
    blob_unref(o->history);
    o->number = m->number;
    o->history = blob_ref(m->history);
    detail_text(m->detail, o->detail);
    order_finish(o, may_happen_anyway(o, m) ? ASSENT_UNKNOWN : m->status);
}

static void order_unsent(struct order *o, const struct call_event *e, struct call_effects *out)
{
    o->sent--;
    if (e->status == ASSENT_TOO_LARGE)
        order_finish(o, e->status);
    else
        order_ask(o, e, out);
}

static void order_tick(struct order *o, const struct call_event *e, struct call_effects *out)
{
    if (e->now_us >= o->config.deadline_us)
        order_finish(o, o->sent > 0 ? ASSENT_UNKNOWN : ASSENT_NOT_SENT);
    else if (e->now_us >= o->wake_us)
        order_ask(o, e, out);
}

void order_step(struct order *o, const struct call_event *e, struct call_effects *out)
{
    *out = (struct call_effects){0};
    if (o->state == ORDER_DONE)
        return;
    switch (e->kind) {
    case CALL_EVENT_BEGIN:
    case CALL_EVENT_TICK:
        order_tick(o, e, out);
        break;
    case CALL_EVENT_UP:
        if (o->state == ORDER_WAITING && roster_is_up(e->roster, e->node, ROLE_COORDINATOR))
            order_ask(o, e, out);
        break;
    case CALL_EVENT_DOWN:
        if (o->state == ORDER_ASKED && e->node == o->asked)
            order_ask(o, e, out);
        break;
    case CALL_EVENT_RESULT:
        order_result(o, e, out);
        break;
    case CALL_EVENT_UNSENT:
        order_unsent(o, e, out);
        break;
    case CALL_EVENT_CLOSE:
        order_finish(o, o->sent > 0 ? ASSENT_UNKNOWN : ASSENT_CLOSED);
        break;
    }
}
