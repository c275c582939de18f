/* The coordinators send each other their reports every 300 ms, and at the next tick after a change.
 * A report echoes the time of the last one that came the other way. That measures the round trip,
 * and it shows that the sender still hears the receiver: a coordinator that can only send counts as
 * unheard. */
#include "coordinator/core/txn.h"

#include "lib/protocol/health.h"

void health_peer_up(struct coordinator *c, const struct event_peer *peer)
{
    int i = coordinator_index(c, peer->node);
    c->health.node[peer->node].waives = false;
    if (i >= 0) { /* After a restart, the peer has another clock. */
        c->health.peer[i].received_us = 0;
        c->health.reported_us = 0;
    }
}

void health_forget_peers(struct coordinator *c)
{
    memset(c->health.peer, 0, sizeof c->health.peer);
    for (int i = 0; i < COORDINATORS_MAX; i++)
        c->health.peer[i].answered_us = c->now_us;
    c->health.troubled = c->health.late_acceptors = false;
}

bool health_is_shared(const struct coordinator *c)
{
    if (MUTANT(HEALTH_NOT_SHARED))
        return false;
    return c->member;
}

/* ---- the exchange ---- */

/* A large cluster reports half as often, to limit the messages of an idle coordinator. */
uint64_t health_period_us(int participants)
{
    const int large = 32;
    return participants > large ? 2 * LEASE_ASK_US : LEASE_ASK_US;
}

static void send_report(struct coordinator *c, int to)
{
    const struct health_peer *peer = &c->health.peer[to];
    const struct health_report *own = &c->health.peer[c->self_index].report;
    const struct health_node *self = &c->health.node[c->config.self];
    struct msg *m = msg_new(MSG_HEALTH, NULL);
    m->health.sent_us = c->now_us;
    if (peer->received_us != 0) {
        m->health.echo_us = peer->sent_us;
        m->health.held_us = elapsed_us(peer->received_us, c->now_us);
    }
    if (self->last_us > c->health.reported_us) {
        m->health.disk_us = self->last.delay_ms * 1000;
        m->health.failure =
            self->last.kind == TROUBLE_STALLED_DISK ? HEALTH_STALLED : HEALTH_WORKING;
    }
    m->health.unheard = node_set_list(&own->unheard);
    m->health.slow = node_set_list(&own->slow);
    m->health.unbacked = node_set_list(&own->unbacked);
    effect_send(c->effects, addr_node(c->config.coordinator[to]), m);
}

void health_tick(struct coordinator *c)
{
    if (!c->member)
        return;
    const struct node_set *own = &c->health.peer[c->self_index].report.unheard;
    const struct node_set unheard = *own;
    if (health_assess(c) || c->now_us - c->health.reported_us >= c->health.period_us) {
        for (int i = 0; i < c->config.coordinators; i++) {
            node_id node = c->config.coordinator[i];
            if (i != c->self_index && c->up[node] != 0)
                send_report(c, i);
        }
        c->health.reported_us = c->now_us;
    }
    if (memcmp(&unheard, own, sizeof unheard) != 0)
        c->health.unheard_us = c->now_us;
    if (c->health.troubled)
        routes_give_up(c);
}

static void take_report(struct coordinator *c, int from, const struct msg_health *m)
{
    struct health_peer *peer = &c->health.peer[from];
    node_id node = c->config.coordinator[from];
    bool first = peer->received_us == 0;
    uint64_t gap_us = c->now_us - peer->received_us;
    const struct node_set unheard = peer->report.unheard;
    peer->report = (struct health_report){0};
    node_set_add_list(&peer->report.unheard, m->unheard);
    if (memcmp(&unheard, &peer->report.unheard, sizeof unheard) != 0)
        c->health.unheard_us = c->now_us;
    node_set_add_list(&peer->report.slow, m->slow);
    node_set_add_list(&peer->report.unbacked, m->unbacked);
    peer->sent_us = m->sent_us;
    peer->received_us = c->now_us;
    if (!first && gap_us > c->health.period_us)
        health_observe(c, node, TROUBLE_INTERRUPTED, gap_us - c->health.period_us);
    bool echoes = m->echo_us != 0 && m->echo_us <= c->now_us;
    bool answers = echoes && m->held_us < c->health.period_us + health_late_us(c);
    if (MUTANT(REPORT_IS_AN_ANSWER))
        answers = true;
    if (answers)
        peer->answered_us = c->now_us;
    /* The peer's clock may run at another rate, so a long hold would distort the baseline. */
    if (echoes && answers && m->held_us < c->now_us - m->echo_us)
        health_observe(c, node, TROUBLE_SLOW_LINK,
                       health_excess_us(&peer->baseline_us, c->now_us - m->echo_us - m->held_us));
    health_observe(c, node, m->failure == HEALTH_STALLED ? TROUBLE_STALLED_DISK : TROUBLE_SLOW_DISK,
                   m->disk_us);
}

void health_message(struct coordinator *c, const struct event *e)
{
    int from = coordinator_index(c, e->from.node);
    if (from >= 0)
        take_report(c, from, &e->msg->health);
    else if (c->is_participant[e->from.node])
        health_participant_message(c, e);
}

/* ---- what the reports say ---- */

const struct health_report *health_report_of(const struct coordinator *c, int coordinator)
{
    const struct health_peer *peer = &c->health.peer[coordinator];
    const struct health_report *own = &c->health.peer[c->self_index].report;
    if (coordinator == c->self_index)
        return own;
    bool heard =
        peer->received_us != 0 && !node_set_has(&own->unheard, c->config.coordinator[coordinator]);
    return heard ? &peer->report : NULL;
}

bool health_lists(const struct health_report *report, node_id node)
{
    return node_set_has(&report->unheard, node) || node_set_has(&report->slow, node);
}

bool health_serves(const struct health_report *report, node_id participant)
{
    return !health_lists(report, participant) && !node_set_has(&report->unbacked, participant);
}

bool health_majority_lists(const struct coordinator *c, node_id node, bool or_slow)
{
    int n = 0;
    for (int i = 0; i < c->config.coordinators; i++) {
        const struct health_report *report = health_report_of(c, i);
        if (report != NULL)
            n += or_slow ? health_lists(report, node) : node_set_has(&report->unheard, node);
    }
    return n >= quorum(c);
}

bool health_linked(const struct coordinator *c, int a, int b)
{
    const struct health_report *x = health_report_of(c, a), *y = health_report_of(c, b);
    node_id first = c->config.coordinator[a], second = c->config.coordinator[b];
    return x != NULL && y != NULL && !health_lists(x, first) && !health_lists(x, second) &&
           !health_lists(y, first) && !health_lists(y, second);
}

bool health_can_lead(const struct coordinator *c, int coordinator)
{
    const struct health_report *report = health_report_of(c, coordinator);
    int prompt = 0;
    if (report == NULL || health_lists(report, c->config.coordinator[coordinator]))
        return false;
    for (int i = 0; i < c->config.coordinators; i++)
        prompt += !health_lists(report, c->config.coordinator[i]);
    return prompt >= quorum(c);
}
