/* The host of the gateway's state machine, in place of tools/gateway/ids/driver.c and libassent. */
#include <stdio.h>
#include <sys/param.h>

#include "lib/wire/ops_codec.h"
#include "tests/sim/replacement/ids.h"

#define LOCK_WAIT_US 50000u

static void step(struct world *w, struct call *c, assent_status status);

static void later(struct world *w, struct call *c, uint64_t delay_us,
                  void (*run)(struct world *w, const struct action *a))
{
    sim_after(w, delay_us, (struct action){.run = run, .call = c, .number = c->turn});
}

bool gateway_awaits(const struct action *a)
{
    return a->call->turn == a->number;
}

/* A request number has the call, its turn and the participant that is meant. */
static uint64_t request_of(const struct world *w, const struct call *c, node_id node)
{
    uint64_t index = 0;
    while (w->ids->call[index++] != c)
        ;
    return index << 32 | c->turn << 8 | node;
}

static struct node *reachable_coordinator(struct world *w, const struct gateway *g)
{
    const uint64_t first = below(w, COORDINATORS);
    for (uint64_t i = 0; i < COORDINATORS; i++) {
        struct node *n = &w->node[1 + (first + i) % COORDINATORS];
        if (n->running && w->now_us >= g->cut_until_us[n->id])
            return n;
    }
    return NULL;
}

static void learn_map(struct gateway *g, const struct node *from)
{
    if (from == NULL || !from->running ||
        coordinator_map(from->coordinator)->number <= g->map->number)
        return;
    map_free(g->map);
    g->map = map_copy(coordinator_map(from->coordinator));
    g->owner = coordinator_owner(from);
}

static bool is_outdated(const struct call *c)
{
    const struct transfer *t = c->payment->branch;
    return t != NULL && (t->ledger.node != c->gateway->owner ||
                         map_fences_name(c->gateway->map, t->ledger.node, &t->ledger.id));
}

static struct sql_id id_of(const struct call *c)
{
    return load_id(c->payment->id, c->machine.request.verb != ID_PUT ? "0"
                                   : c->other_body                   ? "b0d3"
                                                                     : "b0d1");
}

static void deliver(struct world *w, const struct action *a)
{
    step(w, a->call, a->call->result.status);
}

/* ---- databases ---- */

static void ask(struct world *w, struct call *c, const struct participants *databases,
                struct txid txid)
{
    const struct sql_id id = id_of(c);
    const struct sql_key key =
        sql_id_attach(sql_key_of("db"), c->machine.state == ID_COMMITTING ? NULL : &id);
    learn_map(c->gateway, reachable_coordinator(w, c->gateway));
    for (int i = 0; i < databases->n; i++) {
        struct msg *m = msg_new(MSG_READ, NULL);
        m->read = (struct msg_read){.request = request_of(w, c, databases->id[i]),
                                    .timeout_ms = id_timeout_ms(&c->machine, w->now_us),
                                    .level = READ_EVENTUAL};
        m->read.ops = ops_encode(&(struct op){.kind = OP_FINISHED,
                                              .key = bytes_of_text(key.text),
                                              .value = bytes_of(txid.b, TXID_BYTES)},
                                 1);
        c->awaited |= 1U << databases->id[i];
        net_request(&w->node[databases->id[i] == SHOP ? SHOP : c->gateway->owner], m);
    }
    if (databases->n == 0)
        later(w, c, 0, deliver);
}

static void hear_database(struct world *w, struct call *c, node_id node, assent_status status,
                          struct bytes value)
{
    if (c->machine.state == ID_INQUIRING)
        inquiry_hear(&c->machine.inquiry, &c->machine.request, node, status, value);
    else if (c->machine.state == ID_CONFIRMING)
        id_hear_part(&c->machine, node, status);
    else if (status == ASSENT_SQL_FAILED)
        c->result.attempt.undone = node;
    c->result.attempt.finished &= status == ASSENT_OK;
    c->awaited &= ~(1U << node);
    if (c->awaited == 0)
        step(w, c, ASSENT_OK);
}

/* ---- keys ---- */

static void read_receipt(struct world *w, const struct action *a)
{
    struct call *c = a->call;
    if (c->payment->holder != NULL || w->ids->disaster.began_us != 0) {
        later(w, c, LOCK_WAIT_US, read_receipt);
        return;
    }
    c->result = c->payment->receipt;
    c->result.receipt.same_body = !c->other_body;
    later(w, c, sim_latency_us(w), deliver);
}

static void write_keys(struct world *w, const struct action *a)
{
    struct call *c = a->call;
    const bool commits = c->machine.state == ID_COMMITTING;
    c->result.ts = hlc_from_ms(wall_ms(w));
    c->result.status = keys_check(w, c->payment, &c->result.txid, commits);
    if (c->result.status == ASSENT_OK)
        keys_write(w, c->payment, &c->result, commits);
    if (!fault(w, 20))
        later(w, c, sim_latency_us(w), deliver);
}

/* The faults must leave some of a payment's attempts for the time after them. */
static void commit(struct world *w, struct call *c)
{
    struct payment *p = c->payment;
    struct node *home = reachable_coordinator(w, c->gateway);
    const struct sql_id id = id_of(c);
    learn_map(c->gateway, home);
    if (is_outdated(c) || home == NULL || p->attempts >= (c->last ? ATTEMPTS : ATTEMPTS - 3)) {
        c->result.status = is_outdated(c) ? ASSENT_MAP_CHANGED : ASSENT_NOT_SENT;
        later(w, c, is_outdated(c) ? 0 : SECOND_US / 4, deliver);
        return;
    }
    if (p->branch == NULL && fault(w, 8)) {
        c->result.status = ASSENT_OVERLOADED;
        c->result.attempt.overload = (struct overload){BOTTLENECK_ROW, 1, 1, below(w, 2) == 0};
        later(w, c, sim_latency_us(w), deliver);
        return;
    }
    struct transfer *t = p->branch != NULL ? p->branch : &w->transfer[w->transfers++];
    t->payment = p;
    p->attempts++;
    c->result.txid = load_submit(home, t, &id, p->in_shop ? &id : NULL);
    c->result.databases = keys_databases(p, t->ledger.node);
}

static void hear_result(struct world *w, struct call *c, const struct msg_result *m)
{
    if (m->status != ASSENT_OK) {
        step(w, c, m->status);
        return;
    }
    c->result.ts = m->commit_ts;
    c->result.attempt.finished = true;
    ask(w, c, &c->result.databases, c->result.txid);
}

/* ---- the history ---- */

static void tick_history(struct world *w, const struct action *a);

static void step_history(struct world *w, struct call *c, struct call_event e)
{
    struct gateway *g = c->gateway;
    struct order *o = &c->history;
    struct call_effects out;
    const uint64_t due_us = order_deadline(o);
    for (node_id id = 1; id <= COORDINATORS; id++)
        g->roster.node[id].up = w->node[id].running && w->now_us >= g->cut_until_us[id];
    e.now_us = w->now_us;
    e.roster = &g->roster;
    order_step(o, &e, &out);
    if (out.msg != NULL)
        net_request(&w->node[out.to], out.msg);
    if (o->state == ORDER_DONE) {
        c->result.map = o->number;
        c->result.history = blob_bytes(o->history);
        step(w, c, o->status);
    } else if (order_deadline(o) != due_us) {
        later(w, c, MAX(order_deadline(o), w->now_us) - w->now_us, tick_history);
    }
}

static void tick_history(struct world *w, const struct action *a)
{
    step_history(w, a->call, (struct call_event){.kind = CALL_EVENT_TICK});
}

/* ---- steps ---- */

static void time_out(struct world *w, const struct action *a)
{
    struct call *c = a->call;
    const uint32_t silent = c->awaited;
    for (node_id id = 1; id < NODES; id++)
        if ((silent >> id & 1) != 0)
            hear_database(w, c, id, ASSENT_TIMED_OUT, bytes_of(NULL, 0));
    if (silent == 0)
        step(w, c, c->machine.state == ID_READING ? ASSENT_TIMED_OUT : ASSENT_UNKNOWN);
}

static void act(struct world *w, struct call *c)
{
    const struct id_machine *m = &c->machine;
    const uint64_t timeout_us = id_timeout_ms(m, w->now_us) * UINT64_C(1000);
    const struct participants databases = m->request.verb == ID_PUT
                                              ? keys_databases(c->payment, FIRST_OWNER)
                                              : (struct participants){2, {SHOP, FIRST_OWNER}};
    later(w, c, timeout_us, time_out);
    if (m->state == ID_COMMITTING && c->payment->in_ledger) {
        commit(w, c);
    } else if (m->state == ID_COMMITTING || m->state == ID_ABORTING) {
        c->result.txid = txid_make(wall_ms(w), 1, prng_u64(&w->prng));
        later(w, c, sim_latency_us(w), write_keys);
    } else if (m->state == ID_READING) {
        later(w, c, sim_latency_us(w), read_receipt);
    } else if (m->state == ID_FETCHING) {
        blob_unref(c->history.history);
        order_init(&c->history, &(struct order_config){.request = request_of(w, c, 0),
                                                       .deadline_us = w->now_us + timeout_us,
                                                       .complete = true});
        later(w, c, 0, tick_history);
    } else if (m->state == ID_INQUIRING) {
        ask(w, c, &databases, (struct txid){0});
    } else if (m->state == ID_CONFIRMING) {
        ask(w, c, &m->facts.parts, m->facts.txid);
    } else {
        later(w, c, m->pause_us, deliver);
    }
}

static void step(struct world *w, struct call *c, assent_status status)
{
    struct gateway *g = c->gateway;
    c->result.of = c->machine.state;
    c->result.status = status;
    id_step(&c->machine,
            &(struct id_context){.now_us = w->now_us,
                                 .wall_ms = wall_ms(w),
                                 .cluster = &w->ids->cluster,
                                 .map = g->map->number,
                                 .map_made_ms = g->map->made_ms,
                                 .losses = &g->losses,
                                 .outdated_branch = is_outdated(c)},
            &c->result);
    const struct id_request *request = &c->machine.request;
    require(w,
            c->result.of != ID_NEW || c->machine.state != ID_READING || !request->has_branch ||
                request->may_have_copies || w->ids->disasters > 0,
            "a block keeps its rows locked while the gateway reads its receipt");
    if (sim_traces)
        printf("%9.3f s  id %d, call %u, verb %d: %s in state %d leads to state %d\n",
               (double)w->now_us / 1e6, c->payment->id, (unsigned)(request_of(w, c, 0) >> 32),
               c->machine.request.verb, assent_status_name(status), c->result.of, c->machine.state);
    c->turn++;
    c->result = (struct id_result){0};
    if (c->machine.state == ID_DONE)
        callers_hear(w, c);
    else if (!fault(w, 80)) /* Otherwise the gateway dies. */
        act(w, c);
}

void gateway_begin(struct world *w, const struct action *a)
{
    step(w, a->call, ASSENT_OK);
}

static void hear(struct world *w, const struct action *a)
{
    const struct msg *m = a->msg;
    struct call *c = a->call;
    struct results results = {0};
    if (m->type == MSG_RESULT && c->result.ts == 0) {
        hear_result(w, c, &m->result);
    } else if (m->type == MSG_MAP_ORDERED) {
        learn_map(c->gateway, &w->node[a->from]);
        step_history(w, c,
                     (struct call_event){.kind = CALL_EVENT_RESULT, .node = a->from, .result = m});
    } else if (m->type == MSG_READ_RESULT) {
        const bool has_value = m->read_result.results != NULL &&
                               results_decode(m->read_result.results, &results) == ASSENT_OK &&
                               results.n == 1;
        hear_database(w, c, (uint8_t)m->read_result.request,
                      fault(w, 30) ? ASSENT_DENIED : m->read_result.status,
                      has_value ? results.result->value : bytes_of(NULL, 0));
        results_free(&results);
    }
}

bool gateway_hears(struct node *from, struct msg *m)
{
    struct world *w = from->w;
    uint64_t request = m->type == MSG_READ_RESULT   ? m->read_result.request
                       : m->type == MSG_MAP_ORDERED ? m->map_ordered.request
                                                    : 0;
    for (int i = 0; i < w->ids->calls && m->type == MSG_RESULT; i++) {
        const struct call *c = w->ids->call[i];
        if (c->machine.state == ID_COMMITTING && txid_equal(&c->result.txid, &m->head.txid))
            request = request_of(w, c, 0);
    }
    if (request >> 32 != 0 && !fault(w, 40))
        sim_after(w, sim_latency_us(w),
                  (struct action){.run = hear,
                                  .call = w->ids->call[(request >> 32) - 1],
                                  .number = (uint32_t)request >> 8,
                                  .from = from->id,
                                  .msg = msg_ref(m)});
    return request >> 32 != 0;
}
