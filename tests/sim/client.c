#include "tests/sim/client.h"

#include <stdlib.h>
#include <string.h>

#include "clients/c/place.h"
#include "tests/sim/machine.h"

#define STRAY_US      3000000u
#define STRAY_LATE_US 30000000u
#define REFRESH_US    200000u
#define MAP_ASK_US    50000u

/* A COMMIT that is sent once more, after the first. */
struct stray {
    LIST_ENTRY(stray) link;
    struct client *client;
    struct sim_timer timer;
    struct msg *msg;
    node_id to;
};

uint64_t client_wall_ms(const struct client *c)
{
    return MACHINE_WALL_START_MS + (uint64_t)c->wall_offset_ms + c->sim->now_us / 1000;
}

/* ---- strays ---- */

static void stray_free(struct stray *s)
{
    LIST_REMOVE(s, link);
    sim_clear(s->client->sim, &s->timer);
    msg_unref(s->msg);
    free(s);
}

static void on_stray(void *arg)
{
    struct stray *s = arg;
    struct client *c = s->client;
    if (net_send(&c->end, addr_node(s->to), s->msg))
        sim_fault(c->sim, s->to == s->msg->head.home.node ? SIM_COMMIT_SENT_AGAIN
                                                          : SIM_COMMIT_SENT_ELSEWHERE);
    stray_free(s);
}

/* To another coordinator at any time. To the home only once the outcome is known: it attempts an id
 * on first sight, and nothing in the library sends COMMIT twice. */
static void stray_send(struct client *c, struct msg *m, bool decided)
{
    node_id to = m->head.home.node;
    if (c->repeat_one_in == 0 || !sim_one_in(c->sim, c->repeat_one_in))
        return;
    const struct cluster *cluster = c->views.newest->cluster;
    if (!decided)
        to = cluster->coordinator[sim_below(c->sim, (uint64_t)cluster->coordinators)];
    if (!decided && to == m->head.home.node)
        return;
    struct stray *s = xcalloc(1, sizeof *s);
    s->client = c;
    s->timer = (struct sim_timer){.fire = on_stray, .arg = s};
    s->msg = msg_ref(m);
    s->to = to;
    LIST_INSERT_HEAD(&c->strays, s, link);
    uint64_t most_us = sim_one_in(c->sim, 4) ? STRAY_LATE_US : STRAY_US;
    sim_at(c->sim, &s->timer, c->sim->now_us + sim_below(c->sim, most_us));
}

/* ---- calls ---- */

static void call_begin(struct call *call);

static void call_free(struct call *call)
{
    LIST_REMOVE(call, link);
    sim_clear(call->client->sim, &call->timer);
    msg_unref(call->commit);
    read_free(&call->read);
    pursuit_free(&call->pursuit);
    if (call->order.config.complete)
        blob_unref(call->order.history);
    blob_unref(call->text);
    free(call);
}

/* The transaction as it is placed now, under a new id. */
static void pursue(struct call *call, uint64_t deadline_us)
{
    struct client *c = call->client;
    assent_txn *txn = call->txn;
    struct pursuit_config config = {.deadline_us = deadline_us,
                                    .seed = prng_u64(&c->sim->prng),
                                    .placement_hash = txn->view->cluster->placement_hash};
    txn_seal(txn, client_wall_ms(c), prng_u64(&c->sim->prng));
    config.head.txid = txn->txid;
    config.head.epoch = txn->view->map->number;
    config.head.set_hash = c->cluster->set_hash;
    config.priority_ms = txn->priority_ms;
    config.participants = &txn->participants;
    config.ops = txn->encoded;
    config.standbys = &txn->standbys;
    pursuit_init(&call->pursuit, &config);
}

/* As commit_again() of the library. */
static bool commit_again(struct call *call)
{
    const struct client *c = call->client;
    assent_status status = call->pursuit.status;
    uint64_t deadline_us = call->pursuit.config.deadline_us;
    bool misplaced = status == ASSENT_MAP_CHANGED || (status == ASSENT_WRONG_PLACEMENT &&
                                                      call->txn->view->map != c->views.newest->map);
    if (!(misplaced || call->pursuit.try_elsewhere) || c->sim->now_us >= deadline_us ||
        !txn_place_anew(call->txn, c->views.newest))
        return false;
    sim_say(c->sim, "%s places %s anew", c->end.name, sim_txid(&call->txn->txid).text);
    pursuit_free(&call->pursuit);
    msg_unref(call->commit);
    call->commit = NULL;
    pursue(call, deadline_us);
    return true;
}

static void call_finish(struct call *call)
{
    struct client *c = call->client;
    hlc_merge(&c->clock, call->kind == CALL_READ ? call->read.ts : call->pursuit.commit_ts);
    if (call->txn != NULL && commit_again(call)) {
        call_begin(call);
        return;
    }
    if (call->commit != NULL &&
        (call->pursuit.status == ASSENT_OK || call->pursuit.status == ASSENT_CONFLICT ||
         call->pursuit.status == ASSENT_CHECK_FAILED || call->pursuit.status == ASSENT_CHANGED))
        stray_send(c, call->commit, true);
    if (call->done != NULL)
        call->done(call);
    call_free(call);
}

static bool call_send(struct call *call, node_id to, struct msg *m)
{
    struct client *c = call->client;
    bool sent = net_send(&c->end, addr_node(to), m);
    if (sent && m->type == MSG_COMMIT) {
        call->commit = msg_ref(m);
        stray_send(c, m, false);
    }
    if (sent && m->type == MSG_OUTCOME && call->commit != NULL &&
        to != call->commit->head.home.node)
        sim_fault(c->sim, SIM_CLIENT_ASKED_ELSEWHERE);
    msg_unref(m);
    return sent;
}

static struct call_effects read_call_step(struct call *call, const struct call_event *ev)
{
    struct read_effects out;
    read_step(&call->read, ev, &out);
    if (out.dial != 0)
        net_dial(&call->client->end, out.dial);
    if (out.map)
        client_ask_map(call->client);
    return (struct call_effects){out.to, out.msg};
}

/* When it wants a tick; UINT64_MAX: it is done. */
static uint64_t deadline_of(const struct call *call)
{
    return call->kind == CALL_READ    ? read_deadline(&call->read)
           : call->kind == CALL_ORDER ? order_deadline(&call->order)
                                      : pursuit_deadline(&call->pursuit);
}

/* One step, and what follows from messages that could not be queued. True: it is done. */
static bool step(struct call *call, struct call_event ev)
{
    for (;;) {
        struct call_effects out;
        if (call->kind == CALL_READ)
            out = read_call_step(call, &ev);
        else if (call->kind == CALL_ORDER)
            order_step(&call->order, &ev, &out);
        else
            pursuit_step(&call->pursuit, &ev, &out);
        if (out.msg == NULL || call_send(call, out.to, out.msg))
            break;
        ev.kind = CALL_EVENT_UNSENT;
        ev.node = out.to;
        ev.status = ASSENT_UNREACHABLE;
    }
    uint64_t at_us = deadline_of(call);
    if (at_us != UINT64_MAX)
        sim_at(call->client->sim, &call->timer, at_us);
    return at_us == UINT64_MAX;
}

static struct call_event event_of(struct client *c, enum call_event_kind kind, node_id node)
{
    if (c->sim->now_us >= c->refresh_us) {
        c->refresh_us = c->sim->now_us + REFRESH_US;
        for (node_id i = 1; i <= c->roster.highest; i++)
            c->roster.node[i].silent = net_silent(&c->end, i);
    }
    return (struct call_event){.kind = kind,
                               .now_us = c->sim->now_us,
                               .ts = client_now(c),
                               .roster = &c->roster,
                               .node = node};
}

static void on_call_timer(void *arg)
{
    struct call *call = arg;
    if (step(call, event_of(call->client, CALL_EVENT_TICK, 0)))
        call_finish(call);
}

/* Calls that are under way now see the event; calls that it starts do not. */
static void tell_all(struct client *c, enum call_event_kind kind, node_id node)
{
    struct call_event ev = event_of(c, kind, node);
    struct call *call, *next;
    LIST_FOREACH_SAFE (call, &c->calls, link, next) /* done() inserts at the head only */
        if (call->begun && step(call, ev))
            call_finish(call);
}

/* Not at once: done() never comes before the function that starts the call has returned. */
static void on_begin(void *arg)
{
    struct call *call = arg;
    call->timer.fire = on_call_timer;
    call->begun = true;
    if (call->refused != ASSENT_OK)
        call->read.status = call->refused;
    if (call->refused != ASSENT_OK || step(call, event_of(call->client, CALL_EVENT_BEGIN, 0)))
        call_finish(call);
}

static void call_begin(struct call *call)
{
    call->begun = false;
    call->timer.fire = on_begin;
    sim_at(call->client->sim, &call->timer, call->client->sim->now_us);
}

static struct call *call_new(struct client *c, enum call_kind kind, void (*done)(struct call *call),
                             void *arg)
{
    struct call *call = xcalloc(1, sizeof *call);
    call->client = c;
    call->kind = kind;
    call->done = done;
    call->arg = arg;
    call->timer.arg = call;
    LIST_INSERT_HEAD(&c->calls, call, link);
    call_begin(call);
    return call;
}

struct call *client_commit(struct client *c, assent_txn *txn, uint64_t timeout_us,
                           void (*done)(struct call *call), void *arg)
{
    struct call *call = call_new(c, CALL_COMMIT, done, arg);
    call->txn = txn;
    pursue(call, c->sim->now_us + timeout_us);
    return call;
}

void client_commit_encoded(struct client *c, struct pursuit_config config,
                           void (*done)(struct call *call), void *arg)
{
    config.seed = prng_u64(&c->sim->prng);
    config.head.epoch = client_view(c)->map->number;
    config.head.set_hash = c->cluster->set_hash;
    config.placement_hash = client_view(c)->cluster->placement_hash;
    pursuit_init(&call_new(c, CALL_COMMIT, done, arg)->pursuit, &config);
}

struct call *client_ask(struct client *c, const struct txid *txid, uint64_t timeout_us,
                        void (*done)(struct call *call), void *arg)
{
    struct call *call = call_new(c, CALL_QUESTION, done, arg);
    struct pursuit_config config = {.question = true,
                                    .deadline_us = c->sim->now_us + timeout_us,
                                    .seed = prng_u64(&c->sim->prng)};
    config.head.txid = *txid;
    config.head.epoch = c->cluster->epoch;
    config.head.set_hash = c->cluster->set_hash;
    pursuit_init(&call->pursuit, &config);
    return call;
}

/* Of the replicas that the view calls full, the n-th. */
static void choose_replica(const struct client *c, struct read_config *config, int n)
{
    int full = config->replicas - __builtin_popcount(config->not_full);
    if (full == 0)
        return;
    n %= full;
    for (int i = 0; i < config->replicas; i++) {
        if ((config->not_full >> i & 1) != 0 || n-- > 0)
            continue;
        snprintf(config->where, sizeof config->where, "%s",
                 view_node_name(c->views.newest, config->replica[i]));
        place_again(c->views.newest, config);
        return;
    }
}

struct call *client_read(struct client *c, struct blob *ops, const struct client_reading *how,
                         uint64_t timeout_us, void (*done)(struct call *call), void *arg)
{
    struct call *call = call_new(c, CALL_READ, done, arg);
    struct read_config config = {.request = ++c->last_request,
                                 .deadline_us = c->sim->now_us + timeout_us,
                                 .seed = prng_u64(&c->sim->prng),
                                 .ops = ops,
                                 .level = how->level,
                                 .at = how->at,
                                 .stale_ms = how->stale_ms,
                                 .watch = how->watch};
    call->text = ops;
    call->follows_database = how->database != NULL;
    if (call->follows_database)
        snprintf(config.where, sizeof config.where, "%s", how->database);
    if (how->node != 0)
        config.replica[config.replicas++] = how->node;
    else
        call->refused = place_again(c->views.newest, &config);
    if (how->replica > 0)
        choose_replica(c, &config, how->replica - 1);
    read_init(&call->read, &config);
    return call;
}

struct call *client_request(struct client *c, struct order_config config, uint64_t timeout_us,
                            void (*done)(struct call *call), void *arg)
{
    struct call *call = call_new(c, CALL_ORDER, done, arg);
    config.request = ++c->last_request;
    config.deadline_us = c->sim->now_us + timeout_us;
    config.seed = prng_u64(&c->sim->prng);
    call->text = config.text != NULL ? config.text : config.to;
    order_init(&call->order, &config);
    return call;
}

struct call *client_order(struct client *c, struct blob *text, const struct view *view,
                          uint64_t timeout_us, void (*done)(struct call *call), void *arg)
{
    const struct order_config config = {
        .text = text, .complete = text == NULL, .described = view->map->described};
    return client_request(c, config, timeout_us, done, arg);
}

void client_ask_map(struct client *c)
{
    int number;
    node_id to = roster_coordinator(&c->roster, 0, 0, &number);
    if (to == 0 || (c->map_asked_us != 0 && c->sim->now_us - c->map_asked_us < MAP_ASK_US))
        return;
    c->map_asked_us = c->sim->now_us;
    struct msg *m = msg_new(MSG_STATUS, NULL);
    m->status.request = ++c->last_request;
    net_send(&c->end, addr_node(to), m);
    msg_unref(m);
}

hlc_ts client_now(const struct client *c)
{
    return hlc_now(&c->clock, client_wall_ms(c));
}

const struct view *client_view(const struct client *c)
{
    return c->views.newest;
}

/* ---- network ---- */

static void on_up(void *arg, const struct net_peer *peer)
{
    struct client *c = arg;
    struct roster_node *node = &c->roster.node[peer->node];
    node->up = true;
    node->failing = false;
    node->incarnation = peer->incarnation;
    node->rtt_us = peer->rtt_us;
    tell_all(c, CALL_EVENT_UP, peer->node);
}

static void on_unreachable(void *arg, node_id node)
{
    struct client *c = arg;
    c->roster.node[node].up = false;
    c->roster.node[node].failing = true;
    tell_all(c, CALL_EVENT_DOWN, node);
}

static void on_down(void *arg, const struct net_peer *peer)
{
    on_unreachable(arg, peer->node);
}

static bool concerns(const struct call *call, const struct msg *m)
{
    if (m->type == MSG_READ_RESULT)
        return call->kind == CALL_READ && call->read.config.request == m->read_result.request;
    if (m->type == MSG_WATCH_RESULT)
        return call->kind == CALL_READ && call->read.config.request == m->watch_result.request;
    if (m->type == MSG_MAP_ORDERED)
        return call->kind == CALL_ORDER && call->order.config.request == m->map_ordered.request;
    return (call->kind == CALL_COMMIT || call->kind == CALL_QUESTION) &&
           txid_equal(&call->pursuit.config.head.txid, &m->head.txid);
}

static void dial_coordinators(struct client *c)
{
    const struct cluster *cluster = c->views.newest->cluster;
    for (int i = 0; i < cluster->coordinators; i++)
        net_dial(&c->end, cluster->coordinator[i]);
}

/* Reads that are under way go on where the keys are by the new map. */
static void hear_map(struct client *c, const struct msg *m)
{
    const struct cluster *before = c->views.newest->cluster;
    if (!views_hear(&c->views, m))
        return;
    if (c->views.newest->cluster != before) {
        roster_set_nodes(&c->roster, c->views.newest->cluster, c->views.newest->datacenter);
        if (c->alive) {
            dial_coordinators(c);
            net_follow(&c->end, c->views.newest->cluster);
        }
    }
    struct call_event tick = event_of(c, CALL_EVENT_TICK, 0);
    struct call *call, *next;
    LIST_FOREACH_SAFE (call, &c->calls, link, next) {
        struct read_config place = call->read.config;
        if (call->kind != CALL_READ || !call->begun || call->read.state == READ_DONE ||
            place_again(c->views.newest, &place) != ASSENT_OK)
            continue;
        read_place_anew(&call->read, &place);
        if (call->follows_database) /* The map can arrive during the callback of another call. */
            sim_at(c->sim, &call->timer, c->sim->now_us);
        else if (step(call, tick))
            call_finish(call);
    }
}

void client_tell(struct client *c, const struct view *newer)
{
    struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
    m->map.body = map_encode(newer->map, false);
    hear_map(c, m);
    msg_unref(m);
}

static void on_message(void *arg, const struct net_peer *peer, struct msg *m)
{
    struct client *c = arg;
    if (m->type == MSG_MAP_CHOSEN) {
        hear_map(c, m);
        return;
    }
    if (m->type == MSG_DETOUR) {
        roster_hear_detour(&c->roster, peer->node, &m->detour, c->sim->now_us);
        return;
    }
    struct call_event ev = event_of(c, CALL_EVENT_RESULT, peer->node);
    ev.result = m;
    if (m->type == MSG_RESULT && c->watch.result != NULL)
        c->watch.result(c->watch.arg, c, peer->node, m);
    struct call *call, *next;
    LIST_FOREACH_SAFE (call, &c->calls, link, next) {
        if (!concerns(call, m))
            continue;
        if (m->type == MSG_READ_RESULT && c->watch.read_result != NULL)
            c->watch.read_result(c->watch.arg, c, peer->node, call->read.config.level, m);
        if (step(call, ev))
            call_finish(call);
    }
}

/* ---- life ---- */

void client_init(struct client *c, struct sim *sim, struct net *net, const struct cluster *cluster,
                 const struct cluster_client *self, int datacenter)
{
    memset(c, 0, sizeof *c);
    c->sim = sim;
    c->cluster = cluster;
    views_open(&c->views, cluster, datacenter);
    LIST_INIT(&c->calls);
    LIST_INIT(&c->strays);
    roster_set_nodes(&c->roster, c->views.newest->cluster, c->views.newest->datacenter);
    c->end.role = ROLE_CLIENT;
    c->end.datacenter = datacenter;
    memcpy(c->end.name, self->name, sizeof c->end.name);
    memcpy(c->end.client.text, self->name, sizeof self->name);
    c->end.handlers = (struct net_handlers){on_up, on_down, on_message, on_unreachable};
    c->end.arg = c;
    net_add(net, &c->end);
}

void client_start(struct client *c)
{
    c->alive = true;
    net_start(&c->end, 0, c->views.newest->cluster);
    dial_coordinators(c);
}

void client_die(struct client *c)
{
    struct call *call;
    struct stray *s;
    while ((call = LIST_FIRST(&c->calls)) != NULL)
        call_free(call);
    while ((s = LIST_FIRST(&c->strays)) != NULL)
        stray_free(s);
    net_stop(&c->end, false);
    for (node_id i = 1; i <= c->roster.highest; i++)
        c->roster.node[i].up = c->roster.node[i].failing = false;
    c->alive = false;
}

void client_free(struct client *c)
{
    client_die(c);
    views_close(&c->views);
}
