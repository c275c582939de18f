/* Every event of the transport or of a timer is given to the calls that it concerns (call_step);
 * what a call's logic asks for in return is sent or dialled at once; a call that is done goes to
 * the list of finished ones, which the next loop turn ends. */
#include "clients/c/request/engine.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "clients/c/place.h"
#include "clients/c/request/explain.h"
#include "clients/c/request/finishing.h"
#include "clients/c/request/outcome.h"
#include "clients/c/request/views.h"
#include "clients/c/txn/closures.h"
#include "clients/c/txn/context.h"
#include "lib/protocol/admission/refusals.h"
#include "lib/cluster/keys.h"
#include "lib/protocol/clocks.h"
#include "lib/network/transport.h"
#include "lib/wire/random.h"
#include "lib/wire/relay.h"

#define CLOSE_DRAIN_MS 200u
#define REFRESH_US     200000u
#define KEYS_US        900000u
/* Not more often is a coordinator asked for its map. */
#define MAP_ASK_US 50000u
/* A smaller difference between clocks is no matter, and may be the network's. */
#define BEHIND_MS_MIN 1000
/* While a call is active the loop wakes at least every PULSE_US. If it is late by more than AWAY_US
 * it was away: the process was stopped, or the program's own callbacks kept its loop busy. */
#define PULSE_US 500000u
#define AWAY_US  100000u

/* The calls that wait for the result of one transaction. */
struct topic {
    struct txid txid;
    LIST_HEAD(, pursuit_call) calls;
    UT_hash_handle hh;
};

struct engine {
    struct entrance entrance;
    uv_loop_t *loop;
    struct views views;
    uint32_t epoch;    /* of the file as opened, as the hello says; */
    uint64_t set_hash; /* so is this */
    bool stays;        /* follows no map */
    struct transport *transport;
    struct roster roster;
    char *why[NODES_MAX + 1]; /* why a node is not connected */
    /* Dialled when no step is under way: a dial may fail at once, and calls of others then see it.
     */
    int to_dial;
    node_id dial[NODES_MAX];
    /* For so long the loop did not run when it should have. It does not count against the time of
     * calls: their answers may have come meanwhile, and are read before anyone gives up. */
    _Atomic uint64_t away_us;
    uint64_t refresh_us; /* when to look at the round trips again */
    uint64_t keys_us;    /* when to call new_keys() again */
    bool (*new_keys)(void *arg, struct noise_keypair *out);
    void *keys_arg;
    struct hlc clock;
    struct prng prng;
    uint64_t last_request;
    struct timers timers;
    uv_timer_t timer;  /* fires at the earliest of timers */
    uint64_t armed_us; /* when; TIMERS_NEVER: it does not run */
    /* Ends the finished calls. Idle handles have one turn each time the loop goes round, so that
     * sockets do too, even if a callback always starts a call that fails at once. */
    uv_idle_t turn;
    uv_prepare_t round; /* looks at round trips and clocks whenever the loop has gone round */
    struct host_clock *host_clock;
    struct calls active;
    struct calls finished;
    uint64_t map_asked_us;
    struct topic *topics;
    struct call_request *requests;
    bool closing;
    bool transport_closing;
    int handles;
    void (*closed)(void *arg);
    void *closed_arg;
};

const struct view *engine_view(const struct engine *e)
{
    return e->views.newest;
}

static const struct cluster *cluster_of(const struct engine *e)
{
    return e->views.newest->cluster;
}

/* What sentences can tell. */
static struct explain explain_of(const struct engine *e)
{
    return (struct explain){.view = e->views.newest,
                            .roster = &e->roster,
                            .why = e->why,
                            .behind_ms = atomic_load(&e->host_clock->behind_ms)};
}

/* ---- ending calls ---- */

static void topic_leave(struct engine *e, struct pursuit_call *c)
{
    struct topic *topic;
    LIST_REMOVE(c, same);
    HASH_FIND(hh, e->topics, &c->pursuit.config.head.txid, sizeof(struct txid), topic);
    if (topic != NULL && LIST_EMPTY(&topic->calls)) {
        HASH_DEL(e->topics, topic);
        free(topic);
    }
}

static void call_finish(struct engine *e, struct call *call, assent_status status)
{
    struct explain x = explain_of(e);
    if (status == ASSENT_UNKNOWN || status == ASSENT_EXPIRED)
        x.now_ms = clock_stamp_ms(e->host_clock);
    call->done = true;
    call->status = status;
    timer_clear(&e->timers, &call->timer);
    TAILQ_REMOVE(&e->active, call, link);
    switch (call->kind) {
    case CALL_PURSUIT:
        hlc_merge(&e->clock, ((struct pursuit_call *)call)->pursuit.commit_ts);
        topic_leave(e, (struct pursuit_call *)call);
        explain_pursuit(&x, &((struct pursuit_call *)call)->pursuit, call->why);
        break;
    case CALL_READ:
        hlc_merge(&e->clock, ((struct read_call *)call)->read.ts);
        HASH_DEL(e->requests, &((struct read_call *)call)->request);
        explain_read(&x, &((struct read_call *)call)->read, call->why);
        break;
    case CALL_ORDER:
        HASH_DEL(e->requests, &((struct order_call *)call)->request);
        explain_order(&x, &((struct order_call *)call)->order, call->why);
        break;
    case CALL_NODES:
        HASH_DEL(e->requests, &((struct nodes_call *)call)->request);
        nodes_free(&((struct nodes_call *)call)->nodes);
        break;
    case CALL_NOTHING:
        break;
    }
    TAILQ_INSERT_TAIL(&e->finished, call, link);
}

static void engine_dial(struct engine *e, node_id node)
{
    for (int i = 0; i < e->to_dial; i++) {
        if (e->dial[i] == node)
            return;
    }
    e->dial[e->to_dial++] = node;
}

/* ---- one step of one call ---- */

/* Sends what a step gave, if anything. False: it could not be queued, and `ev` is what the call
 * must hear next. */
static bool engine_sent(struct engine *e, node_id to, struct msg *m, struct call_event *ev)
{
    if (m == NULL)
        return true;
    assent_status status = transport_send(e->transport, addr_node(to), m);
    msg_unref(m);
    ev->kind = CALL_EVENT_UNSENT;
    ev->node = to;
    ev->status = status;
    return status == ASSENT_OK;
}

static void send_context(struct engine *e, node_id to, const struct pursuit_config *config)
{
    struct msg *m = txn_context_message(config);
    if (m != NULL)
        transport_send(e->transport, addr_node(to), m);
    msg_unref(m);
}

static void pursuit_call_step(struct engine *e, struct pursuit_call *c, struct call_event ev)
{
    struct call_effects out;
    do {
        pursuit_step(&c->pursuit, &ev, &out);
        if (out.msg != NULL && out.msg->type == MSG_COMMIT)
            send_context(e, out.to, &c->pursuit.config);
    } while (!engine_sent(e, out.to, out.msg, &ev));
    if (c->pursuit.state == PURSUIT_DONE)
        call_finish(e, &c->call, c->pursuit.status);
    else
        timer_set(&e->timers, &c->call.timer, pursuit_deadline(&c->pursuit));
}

/* A coordinator tells its map ahead of its status. */
static void ask_map_of(struct engine *e, node_id to)
{
    struct msg *m = msg_new(MSG_STATUS, NULL);
    m->status.request = ++e->last_request;
    transport_send(e->transport, addr_node(to), m);
    msg_unref(m);
}

static void engine_ask_map(struct engine *e, uint64_t now_us)
{
    int number;
    node_id to = roster_coordinator(&e->roster, 0, 0, &number);
    if (to == 0 || (e->map_asked_us != 0 && now_us - e->map_asked_us < MAP_ASK_US))
        return;
    e->map_asked_us = now_us;
    ask_map_of(e, to);
}

/* Takes the request, which may be NULL. `through` is a result of bypass_step(). */
static void engine_relay(struct engine *e, uint64_t through, node_id to, struct msg *request)
{
    struct msg *relay = request == NULL ? NULL : relay_wrap(request, to, 0);
    for (int n = 0; relay != NULL && n < e->roster.coordinators; n++)
        if ((through >> n & 1) != 0)
            transport_send(e->transport, addr_node(e->roster.coordinator[n]), relay);
    msg_unref(relay);
    msg_unref(request);
}

static void read_call_step(struct engine *e, struct read_call *c, struct call_event ev)
{
    struct read_effects out;
    do {
        read_step(&c->read, &ev, &out);
        if (out.dial != 0)
            engine_dial(e, out.dial);
        if (out.map)
            engine_ask_map(e, ev.now_us);
    } while (!engine_sent(e, out.to, out.msg, &ev));
    if (c->read.state == READ_DONE) {
        call_finish(e, &c->call, c->read.status);
        return;
    }
    const node_id awaited = read_awaited(&c->read);
    const uint64_t through = bypass_step(&c->call.bypass, &e->roster, awaited, ev.now_us);
    if (through != 0)
        engine_relay(e, through, awaited, read_copy(&c->read, &ev));
    timer_set(&e->timers, &c->call.timer, MIN(read_deadline(&c->read), c->call.bypass.due_us));
}

static void order_call_step(struct engine *e, struct order_call *c, struct call_event ev)
{
    struct call_effects out;
    do
        order_step(&c->order, &ev, &out);
    while (!engine_sent(e, out.to, out.msg, &ev));
    if (c->order.state == ORDER_DONE)
        call_finish(e, &c->call, c->order.status);
    else
        timer_set(&e->timers, &c->call.timer, order_deadline(&c->order));
}

static void nodes_call_wait(struct engine *e, struct nodes_call *c, uint64_t now_us)
{
    const uint64_t through = bypass_step(&c->call.bypass, &e->roster, c->nodes.only, now_us);
    if (through != 0)
        engine_relay(e, through, c->nodes.only, nodes_message(&c->nodes));
    timer_set(&e->timers, &c->call.timer, MIN(c->deadline_us, c->call.bypass.due_us));
}

static void nodes_call_step(struct engine *e, struct nodes_call *c, struct call_event ev)
{
    const struct explain x = explain_of(e);
    const bool closing = ev.kind == CALL_EVENT_CLOSE;
    struct call_effects out;
    if (ev.kind != CALL_EVENT_TICK || ev.now_us >= c->deadline_us) {
        do
            nodes_step(&c->nodes, &ev, &x, &out);
        while (!engine_sent(e, out.to, out.msg, &ev));
    }
    if (c->nodes.left == 0)
        call_finish(e, &c->call, closing ? ASSENT_CLOSED : ASSENT_OK);
    else
        nodes_call_wait(e, c, ev.now_us);
}

static void nodes_call_begin(struct engine *e, struct nodes_call *c, struct call_event ev)
{
    ev.kind = CALL_EVENT_UP;
    for (size_t i = 0; i < c->nodes.n && !c->call.done; i++) {
        ev.node = c->nodes.cluster->node[i].id;
        if (c->nodes.settled[i])
            continue;
        if (e->roster.node[ev.node].up)
            nodes_call_step(e, c, ev);
        else
            engine_dial(e, ev.node);
    }
    if (!c->call.done)
        nodes_call_wait(e, c, ev.now_us);
}

static void call_step(struct engine *e, struct call *call, const struct call_event *ev)
{
    if (call->done)
        return;
    switch (call->kind) {
    case CALL_PURSUIT:
        pursuit_call_step(e, (struct pursuit_call *)call, *ev);
        break;
    case CALL_READ:
        read_call_step(e, (struct read_call *)call, *ev);
        break;
    case CALL_ORDER:
        order_call_step(e, (struct order_call *)call, *ev);
        break;
    case CALL_NODES:
        if (ev->kind == CALL_EVENT_BEGIN)
            nodes_call_begin(e, (struct nodes_call *)call, *ev);
        else
            nodes_call_step(e, (struct nodes_call *)call, *ev);
        break;
    case CALL_NOTHING:
        if (ev->kind == CALL_EVENT_TICK || ev->kind == CALL_EVENT_CLOSE)
            call_finish(e, call, ASSENT_OK);
        break;
    }
}

const struct roster *engine_roster(const struct engine *e)
{
    return &e->roster;
}

uint64_t engine_time_us(const struct engine *e)
{
    return clock_now_us() - atomic_load(&e->away_us);
}

/* It should have run at due_us: the time, without that for which it was away. */
static uint64_t engine_due(struct engine *e, uint64_t due_us)
{
    uint64_t now_us = engine_time_us(e);
    if (due_us == TIMERS_NEVER || now_us <= due_us + AWAY_US)
        return now_us;
    atomic_fetch_add(&e->away_us, now_us - due_us);
    return due_us;
}

static uint64_t engine_now_us(struct engine *e)
{
    return engine_due(e, e->armed_us);
}

void engine_called(struct engine *e, uint64_t us)
{
    engine_now_us(e);
    engine_due(e, us);
}

const char *engine_revoked(const struct engine *e)
{
    const char *why = NULL;
    int up = 0;
    for (int i = 0; i < e->roster.coordinators; i++) {
        const node_id id = e->roster.coordinator[i];
        up += e->roster.node[id].up;
        if (e->roster.node[id].cause == CONNECT_DISOWNED && e->why[id] != NULL)
            why = e->why[id];
    }
    return up > e->roster.coordinators / 2 ? NULL : why;
}

/* Pings and attempts to connect wake even an idle loop once a second. */
static void engine_check_keys(struct engine *e, uint64_t now_us)
{
    struct noise_keypair keys;
    if (now_us < e->keys_us || e->new_keys == NULL || e->closing)
        return;
    e->keys_us = now_us + KEYS_US;
    if (e->new_keys(e->keys_arg, &keys))
        transport_rekey(e->transport, &keys);
    keypair_wipe(&keys);
}

static void engine_settle(struct engine *e);

/* Lets the calls find another way. They do so from the timer, because messages that are sent from
 * a prepare handle may not leave in this turn of the loop. */
static void engine_wake_calls(struct engine *e, uint64_t now_us)
{
    struct call *call;
    TAILQ_FOREACH (call, &e->active, link)
        if (call->kind == CALL_PURSUIT || call->kind == CALL_READ || call->kind == CALL_NODES)
            timer_set(&e->timers, &call->timer, now_us);
    engine_settle(e);
}

/* Takes over the round trips and clocks that the transport measures, now and then; at once as long
 * as too few clocks are known. */
static void engine_round(uv_prepare_t *round)
{
    struct engine *e = round->data;
    int64_t behind_ms[COORDINATORS_MAX], behind;
    int known = 0;
    bool changed = false;
    const struct cluster *cluster = cluster_of(e);
    uint64_t now_us = engine_now_us(e);
    if (now_us < e->refresh_us)
        return;
    engine_check_keys(e, now_us);
    for (int i = 0; i < cluster->nodes; i++) {
        const struct cluster_node *node = &cluster->node[i];
        const struct peer *peer = transport_peer(e->transport, node->id);
        const bool silent = transport_is_silent(e->transport, node->id);
        changed |= silent != e->roster.node[node->id].silent;
        e->roster.node[node->id].silent = silent;
        if (peer == NULL || peer->rtt_us == 0)
            continue;
        e->roster.node[node->id].rtt_us = peer->rtt_us;
        if (node->role == ROLE_COORDINATOR)
            behind_ms[known++] = transport_clock_ahead_ms(e->transport, peer);
    }
    if (changed && !TAILQ_EMPTY(&e->active))
        engine_wake_calls(e, now_us);
    if (!clocks_quorum(behind_ms, known, cluster->coordinators, &behind))
        return;
    e->refresh_us = now_us + REFRESH_US;
    bool matters = behind > BEHIND_MS_MIN || behind < -BEHIND_MS_MIN;
    atomic_store(&e->host_clock->behind_ms, matters ? behind : 0);
    atomic_store(&e->host_clock->known, true);
}

static struct call_event event_of(struct engine *e, enum call_event_kind kind, node_id node)
{
    uint64_t now_us = engine_now_us(e);
    return (struct call_event){
        .kind = kind,
        .now_us = now_us,
        .ts = hlc_now(&e->clock, clock_stamp_ms(e->host_clock)),
        .roster = &e->roster,
        .node = node,
    };
}

static void engine_fired(uv_timer_t *timer);
static void engine_turn(uv_idle_t *turn);

/* At the end of every entry into the engine. */
static void engine_settle(struct engine *e)
{
    while (e->to_dial > 0)
        transport_dial(e->transport, e->dial[--e->to_dial]);
    uint64_t next = timers_next(&e->timers);
    if (!TAILQ_EMPTY(&e->finished) || (e->closing && !e->transport_closing))
        uv_idle_start(&e->turn, engine_turn);
    /* A time that has moved away is looked at when the timer fires. */
    if (next != TIMERS_NEVER && next >= e->armed_us)
        return;
    e->armed_us = next;
    if (next == TIMERS_NEVER) {
        uv_timer_stop(&e->timer);
        return;
    }
    uint64_t now = engine_now_us(e);
    if (next > now + PULSE_US)
        e->armed_us = next = now + PULSE_US;
    uv_update_time(e->loop);
    uv_timer_start(&e->timer, engine_fired, next <= now ? 0 : (next - now + 999) / 1000, 0);
}

/* Calls that are active now see the event; calls that it starts do not. */
static void engine_tell_all(struct engine *e, enum call_event_kind kind, node_id node)
{
    struct call_event ev = event_of(e, kind, node);
    struct call *call, *next;
    TAILQ_FOREACH_SAFE (call, &e->active, link, next)
        call_step(e, call, &ev);
    engine_settle(e);
}

static void engine_fired(uv_timer_t *timer)
{
    struct engine *e = timer->data;
    struct call_event ev = event_of(e, CALL_EVENT_TICK, 0);
    struct timer *due;
    e->armed_us = TIMERS_NEVER;
    while ((due = timers_pop(&e->timers, ev.now_us)) != NULL)
        call_step(e, due->owner, &ev);
    engine_settle(e);
}

/* ---- the transport's events ---- */

static void engine_up(void *arg, const struct peer *peer)
{
    struct engine *e = arg;
    struct roster_node *node = &e->roster.node[peer->node];
    /* A new cluster file may have been announced while the connection was down. */
    if (node->failing && peer->role == ROLE_COORDINATOR)
        ask_map_of(e, peer->node);
    node->up = true;
    node->failing = false;
    node->incarnation = peer->incarnation;
    node->via = 0;
    free(e->why[peer->node]);
    e->why[peer->node] = NULL;
    engine_tell_all(e, CALL_EVENT_UP, peer->node);
}

static void engine_lost(struct engine *e, node_id node, enum connect_cause cause, const char *why)
{
    e->roster.node[node].up = false;
    e->roster.node[node].failing = true;
    e->roster.node[node].cause = cause;
    free(e->why[node]);
    e->why[node] = xstrdup(why);
    engine_tell_all(e, CALL_EVENT_DOWN, node);
}

static void engine_down(void *arg, const struct peer *peer, const char *why)
{
    engine_lost(arg, peer->node, CONNECT_OTHER, why);
}

static void engine_unreachable(void *arg, node_id node, enum connect_cause cause, const char *why)
{
    struct engine *e = arg;
    if (!e->roster.node[node].up)
        engine_lost(e, node, cause, why);
}

/* ---- another view ---- */

/* Who the nodes are. Whether they are up is told by the transport. */
static void roster_follow(struct engine *e)
{
    const struct view *view = e->views.newest;
    roster_set_nodes(&e->roster, view->cluster, view->datacenter);
    for (int i = 0; i < view->cluster->coordinators; i++)
        engine_dial(e, view->cluster->coordinator[i]);
}

static void read_call_place(const struct engine *e, struct read_call *c)
{
    struct read_config place = c->read.config;
    if (place_again(e->views.newest, &place) == ASSENT_OK)
        read_place_anew(&c->read, &place);
    else
        read_split(&c->read);
}

/* The transport reports nothing about a removed node to which it was still connecting. */
static void stop_asking_removed(struct engine *e, const struct cluster *before)
{
    for (int i = 0; i < before->nodes; i++) {
        const node_id id = before->node[i].id;
        if (cluster_node(cluster_of(e), id) != NULL || e->roster.node[id].up)
            continue;
        struct call_event down = event_of(e, CALL_EVENT_DOWN, id);
        struct call *call, *next;
        TAILQ_FOREACH_SAFE (call, &e->active, link, next)
            if (call->kind == CALL_NODES)
                call_step(e, call, &down);
    }
}

static void engine_hear_map(struct engine *e, const struct msg *m)
{
    const struct cluster *before = cluster_of(e);
    if (e->stays || !views_hear(&e->views, m))
        return;
    if (cluster_of(e) != before) {
        roster_follow(e);
        transport_change(e->transport, cluster_of(e));
        stop_asking_removed(e, before);
    }
    struct call_event tick = event_of(e, CALL_EVENT_TICK, 0);
    struct call *call, *next;
    TAILQ_FOREACH_SAFE (call, &e->active, link, next) {
        struct read_call *read = (struct read_call *)call;
        if (call->kind != CALL_READ || read->read.config.once)
            continue;
        read_call_place(e, read);
        read_call_step(e, read, tick);
    }
}

/* ---- answers ---- */

/* The call that waits for the answer, or NULL. */
static struct call *call_answered(struct engine *e, const struct msg *m)
{
    uint64_t id;
    enum call_kind kind = CALL_READ;
    struct call_request *request;
    switch (m->type) {
    case MSG_READ_RESULT:
        id = m->read_result.request;
        break;
    case MSG_WATCH_RESULT:
        id = m->watch_result.request;
        break;
    case MSG_STATUS_RESULT:
        id = m->status_result.request;
        kind = CALL_NODES;
        break;
    case MSG_DOUBTS:
        id = m->doubts.request;
        kind = CALL_NODES;
        break;
    case MSG_MAP_ORDERED:
        id = m->map_ordered.request;
        kind = CALL_ORDER;
        break;
    default:
        return NULL;
    }
    HASH_FIND(hh, e->requests, &id, sizeof id, request);
    return request != NULL && request->call->kind == kind ? request->call : NULL;
}

static void engine_hear_relay(struct engine *e, node_id coordinator, const struct msg *relay)
{
    struct call_event ev = event_of(e, CALL_EVENT_RESULT, relay->relay.participant);
    struct msg *m = relay_unwrap(relay, ROLE_CLIENT);
    struct call *call = m == NULL ? NULL : call_answered(e, m);
    if (call != NULL) {
        e->roster.node[ev.node].via = coordinator;
        call->bypass = (struct bypass){0};
        ev.result = m;
        call_step(e, call, &ev);
    }
    msg_unref(m);
}

static void engine_message(void *arg, const struct peer *peer, struct msg *m)
{
    struct engine *e = arg;
    struct call_event ev = event_of(e, CALL_EVENT_RESULT, peer->node);
    ev.result = m;
    if (peer->rtt_us != 0)
        e->roster.node[peer->node].rtt_us = peer->rtt_us;
    if (m->type == MSG_RESULT && peer->role == ROLE_COORDINATOR) {
        struct topic *topic;
        HASH_FIND(hh, e->topics, &m->head.txid, sizeof m->head.txid, topic);
        struct pursuit_call *c = topic == NULL ? NULL : LIST_FIRST(&topic->calls);
        while (c != NULL) {
            struct pursuit_call *next = LIST_NEXT(c, same);
            call_step(e, &c->call, &ev);
            c = next;
        }
    } else if (m->type == MSG_DETOUR) {
        roster_hear_detour(&e->roster, peer->node, &m->detour, ev.now_us);
    } else if (m->type == MSG_RELAY && peer->role == ROLE_COORDINATOR) {
        engine_hear_relay(e, peer->node, m);
    } else if (m->type == MSG_MAP_CHOSEN) {
        engine_hear_map(e, m);
    } else {
        struct call *call = call_answered(e, m);
        if (call != NULL)
            call_step(e, call, &ev);
    }
    engine_settle(e);
}

/* ---- starting ---- */

struct engine *engine_new(uv_loop_t *loop, const struct engine_config *config)
{
    struct engine *e = xcalloc(1, sizeof *e);
    const struct cluster *cluster = config->cluster;
    e->loop = loop;
    e->host_clock = config->clock;
    e->epoch = cluster->epoch;
    e->set_hash = cluster->set_hash;
    e->stays = config->stays;
    e->new_keys = config->new_keys;
    e->keys_arg = config->arg;
    e->keys_us = clock_now_us() + KEYS_US;
    views_open(&e->views, cluster, config->datacenter);
    timers_init(&e->timers);
    TAILQ_INIT(&e->active);
    TAILQ_INIT(&e->finished);
    prng_seed(&e->prng, random_bits());
    roster_follow(e);
    struct transport_config transport = {
        .cluster = cluster,
        .file = cluster,
        .keys = config->keys,
        .datacenter = config->place,
        .self = {.role = ROLE_CLIENT,
                 .epoch = cluster->epoch,
                 .set_hash = cluster->set_hash,
                 .protocol = PROTOCOL_NUMBER},
    };
    snprintf(transport.self.name, sizeof transport.self.name, "%s", config->client);
    struct transport_handlers handlers = {
        .arg = e,
        .up = engine_up,
        .down = engine_down,
        .message = engine_message,
        .dial_failed = engine_unreachable,
    };
    e->transport = transport_new(loop, &transport, &handlers);
    keypair_wipe(&transport.keys);
    uv_timer_init(loop, &e->timer);
    e->armed_us = TIMERS_NEVER;
    uv_idle_init(loop, &e->turn);
    uv_prepare_init(loop, &e->round);
    uv_prepare_start(&e->round, engine_round);
    e->timer.data = e->turn.data = e->round.data = e;
    e->handles = 3;
    engine_settle(e);
    return e;
}

static void call_start(struct engine *e, struct call *call, enum call_kind kind)
{
    call->kind = kind;
    call->done = false;
    call->status = ASSENT_OK;
    call->why[0] = '\0';
    call->timer = (struct timer){.owner = call};
    call->bypass = (struct bypass){0};
    TAILQ_INSERT_TAIL(&e->active, call, link);
}

static void call_begin(struct engine *e, struct call *call)
{
    struct call_event ev = event_of(e, CALL_EVENT_BEGIN, 0);
    call_step(e, call, &ev);
    engine_settle(e);
}

static void request_add(struct engine *e, struct call_request *request, struct call *call)
{
    request->id = ++e->last_request;
    request->call = call;
    HASH_ADD(hh, e->requests, id, sizeof request->id, request);
}

void engine_dial_some(struct engine *e, const struct participants *all, uint64_t mask)
{
    for (int i = 0; mask >> i != 0; i++)
        if ((mask >> i & 1) != 0 && !e->roster.node[all->id[i]].up)
            engine_dial(e, all->id[i]);
}

void engine_start_pursuit(struct engine *e, struct pursuit_call *c,
                          const struct pursuit_config *config)
{
    struct pursuit_config full = *config;
    struct topic *topic;
    if (full.question)
        full.head.epoch = e->epoch;
    full.head.set_hash = e->set_hash;
    full.seed = prng_u64(&e->prng);
    if (full.txn != NULL)
        full.closure = closures_find(&e->entrance, full.txn, full.deadline_us, engine_time_us(e));
    pursuit_init(&c->pursuit, &full);
    c->unfinished = full.databases;
    c->undone = 0;
    engine_dial_some(e, full.participants, full.databases); /* It overlaps with the commit. */
    HASH_FIND(hh, e->topics, &full.head.txid, sizeof full.head.txid, topic);
    if (topic == NULL) {
        topic = xcalloc(1, sizeof *topic);
        topic->txid = full.head.txid;
        LIST_INIT(&topic->calls);
        HASH_ADD(hh, e->topics, txid, sizeof topic->txid, topic);
    }
    LIST_INSERT_HEAD(&topic->calls, c, same);
    call_start(e, &c->call, CALL_PURSUIT);
    call_begin(e, &c->call);
}

void engine_hear(struct engine *e, hlc_ts ts)
{
    hlc_merge(&e->clock, ts);
}

void engine_start_read(struct engine *e, struct read_call *c, const struct read_config *config)
{
    struct read_config full = *config;
    full.seed = prng_u64(&e->prng);
    request_add(e, &c->request, &c->call);
    full.request = c->request.id;
    read_init(&c->read, &full);
    /* A map that has arrived since the read was placed will not be announced again. */
    if (!full.once && full.placed_by != NULL && full.placed_by != e->views.newest)
        read_call_place(e, c);
    call_start(e, &c->call, CALL_READ);
    call_begin(e, &c->call);
}

void engine_start_order(struct engine *e, struct order_call *c, const struct order_config *config)
{
    struct order_config full = *config;
    full.seed = prng_u64(&e->prng);
    request_add(e, &c->request, &c->call);
    full.request = c->request.id;
    order_init(&c->order, &full);
    call_start(e, &c->call, CALL_ORDER);
    call_begin(e, &c->call);
}

void engine_start_question(struct engine *e, struct nodes_call *c,
                           const struct nodes_question *question, uint64_t deadline_us)
{
    request_add(e, &c->request, &c->call);
    nodes_init(&c->nodes, cluster_of(e), c->request.id);
    c->nodes.options.inspection = c->inspects;
    if (question != NULL)
        c->nodes.options.refusal = question->report;
    if (question != NULL && question->type == MSG_STATUS && question->only != 0)
        nodes_ask_one(&c->nodes, question);
    else if (question != NULL && question->type == MSG_STATUS)
        nodes_ask_map(&c->nodes, question);
    else if (question != NULL)
        nodes_ask(&c->nodes, question);
    call_start(e, &c->call, CALL_NODES);
    c->deadline_us = deadline_us;
    call_begin(e, &c->call);
}

void engine_start_nothing(struct engine *e, struct call *call)
{
    call_start(e, call, CALL_NOTHING);
    call_finish(e, call, ASSENT_OK);
    engine_settle(e);
}

void engine_start_pause(struct engine *e, struct call *call, uint64_t until_us)
{
    call_start(e, call, CALL_NOTHING);
    timer_set(&e->timers, &call->timer, until_us);
    engine_settle(e);
}

void engine_end_pause(struct engine *e, struct call *call)
{
    if (!call->done)
        call_finish(e, call, ASSENT_OK);
    engine_settle(e);
}

/* ---- ending ---- */

bool engine_is_closing(const struct engine *e)
{
    return e->closing;
}

void engine_free(struct engine *e)
{
    if (e == NULL)
        return;
    for (int i = 0; i <= NODES_MAX; i++)
        free(e->why[i]);
    views_close(&e->views);
    free(e);
}

static void engine_handle_closed(uv_handle_t *handle)
{
    struct engine *e = handle->data;
    if (--e->handles == 0)
        e->closed(e->closed_arg);
}

static void engine_transport_closed(void *arg)
{
    struct engine *e = arg;
    uv_close((uv_handle_t *)&e->timer, engine_handle_closed);
    uv_close((uv_handle_t *)&e->turn, engine_handle_closed);
    uv_close((uv_handle_t *)&e->round, engine_handle_closed);
}

static void engine_note_overload(struct engine *e, const struct pursuit *s)
{
    if (s->cause.overload.at != BOTTLENECK_NONE && s->config.closure == NULL &&
        s->config.txn != NULL)
        closures_hear(&e->entrance, s->config.txn, s->culprit, &s->cause,
                      s->config.decide_by_us != 0 ? s->config.decide_by_us : s->config.deadline_us,
                      engine_time_us(e));
}

/* What finishes meanwhile is for the next turn. */
static void engine_turn(uv_idle_t *turn)
{
    struct engine *e = turn->data;
    struct calls finished = TAILQ_HEAD_INITIALIZER(finished);
    struct call *call;
    uv_idle_stop(turn);
    TAILQ_CONCAT(&finished, &e->finished, link);
    while ((call = TAILQ_FIRST(&finished)) != NULL) {
        TAILQ_REMOVE(&finished, call, link);
        struct pursuit_call *c =
            call->kind == CALL_PURSUIT && !e->closing ? (struct pursuit_call *)call : NULL;
        if (c != NULL)
            engine_note_overload(e, &c->pursuit);
        if (c != NULL && call->status == ASSENT_OK && c->unfinished != 0)
            finishing_start(e, c);
        else if (c != NULL && c->pursuit.config.judged &&
                 (call->status == ASSENT_OK || !assent_maybe_committed(call->status)))
            outcome_judge(e, c);
        else
            call->finished(call);
    }
    if (e->closing && !e->transport_closing && TAILQ_EMPTY(&e->active) &&
        TAILQ_EMPTY(&e->finished)) {
        e->transport_closing = true;
        transport_close(e->transport, CLOSE_DRAIN_MS, engine_transport_closed, e);
    }
}

void engine_close(struct engine *e, void (*closed)(void *arg), void *arg)
{
    e->closing = true;
    e->closed = closed;
    e->closed_arg = arg;
    engine_tell_all(e, CALL_EVENT_CLOSE, 0);
}
