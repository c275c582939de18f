/* The connections between the nodes. A node admits only those of its active cluster file. */
#include <sys/param.h>

#include "tests/sim/replacement/world.h"

#define TEND_US 250000u

static void deliver(struct world *w, const struct action *a)
{
    if (a->from != 0 && w->link[a->from][a->node->id].number != a->number)
        return;
    node_step(a->node, (struct event){.kind = EVENT_MESSAGE,
                                      .from = {a->from, a->from == 0},
                                      .client = &(struct client_name){"app"},
                                      .msg = a->msg});
}

void net_request(struct node *to, struct msg *m)
{
    if (!to->running) {
        msg_unref(m);
        return;
    }
    sim_after(
        to->w, sim_latency_us(to->w),
        (struct action){.run = deliver, .node = to, .incarnation = to->incarnation, .msg = m});
}

void net_send(struct node *from, struct addr to, struct msg *m)
{
    struct world *w = from->w;
    struct link *link = &w->link[from->id][to.node];
    if (to.node == 0 && w->peak != NULL)
        peak_hears(w, m);
    else if (to.node == 0 && (w->ids == NULL || !gateway_hears(from, m)))
        load_hears(from, m);
    else if (m->type == MSG_VOTE && fault(w, 25))
        net_cut(w, from->id, to.node, below(w, 3000000));
    for (struct transfer *t = w->transfer; m->type == MSG_DECIDE && t < w->transfer + w->transfers;
         t++)
        for (int i = 0; i < t->attempts; i++)
            if (txid_equal(&t->txid[i], &m->head.txid))
                t->commit_ts |= m->decide.outcome.commit_ts;
    /* Without standbys, the manifests are lost as if a released coordinator had passed them on. */
    const bool released = w->released && from->id == FIRST_OWNER && w->upgraded_ms == 0;
    if (!link->up || (released && w->standbys && m->type == MSG_NAME_BOUND) ||
        (to.node == w->gone && w->node[to.node].paused)) {
        msg_unref(m);
        return;
    }
    if (released) {
        blob_unref(m->manifest);
        m->manifest = NULL;
    }
    const uint64_t arrival_us = w->now_us + sim_latency_us(w);
    link->last_us = MAX(link->last_us, arrival_us);
    sim_after(w, link->last_us - w->now_us,
              (struct action){.run = deliver,
                              .node = &w->node[to.node],
                              .incarnation = w->node[to.node].incarnation,
                              .from = from->id,
                              .number = link->number,
                              .msg = m});
}

static void notice(struct world *w, const struct action *a)
{
    if (w->link[a->from][a->node->id].number == a->number)
        node_step(a->node, (struct event){.kind = EVENT_PEER_DOWN, .peer.node = a->from});
}

static void cut_one_way(struct world *w, node_id from, node_id to, uint64_t for_us)
{
    struct link *link = &w->link[from][to];
    link->cut_until_us = MAX(link->cut_until_us, w->now_us + for_us);
    if (!link->up)
        return;
    link->up = false;
    sim_after(w, 0,
              (struct action){.run = notice,
                              .node = &w->node[to],
                              .incarnation = w->node[to].incarnation,
                              .from = from,
                              .number = ++link->number});
}

void net_cut(struct world *w, node_id a, node_id b, uint64_t for_us)
{
    cut_one_way(w, a, b, for_us);
    cut_one_way(w, b, a, for_us);
}

static bool admits(const struct node *n, const struct node *peer)
{
    return is_coordinator(peer->id) ? n->file.generation[peer->id] == peer->generation
                                    : file_has(&n->file, peer->id);
}

static void greet(struct node *n, const struct node *peer, enum event_kind kind)
{
    node_step(n, (struct event){.kind = kind,
                                .peer = {.node = peer->id,
                                         .incarnation = peer->incarnation,
                                         .rtt_us = 1000u + peer->id,
                                         .silent = peer->paused,
                                         .understands = UNDERSTANDS_ALL}});
}

static void tend(struct world *w, struct node *a, struct node *b)
{
    struct link *there = &w->link[a->id][b->id], *back = &w->link[b->id][a->id];
    if (!a->running || !b->running || !admits(a, b) || !admits(b, a)) {
        net_cut(w, a->id, b->id, 0);
        return;
    }
    if (!there->up && !b->paused && w->now_us >= there->cut_until_us) {
        there->up = back->up = true;
        there->number++;
        back->number++;
        greet(a, b, EVENT_PEER_UP);
        greet(b, a, EVENT_PEER_UP);
    }
    if (there->up && is_coordinator(b->id))
        greet(a, b, EVENT_PEER_CLOCK);
    if (there->up && !b->paused)
        greet(b, a, EVENT_PEER_CLOCK);
}

void net_tend(struct world *w, const struct action *a)
{
    for (node_id x = 1; x <= COORDINATORS; x++)
        for (node_id y = (node_id)(x + 1); y < NODES; y++)
            tend(w, &w->node[x], &w->node[y]);
    sim_after(w, TEND_US, *a);
}
