/* Who the coordinators are. A map that changes them has closed every transaction before it
 * (docs/internals/reconfiguration.md, "Changing the coordinator set"), so no vote, promise or
 * acceptance of the ones before is counted with those of the new ones.
 *
 * Masks have a bit for each coordinator, by its place among their ascending ids: they move with
 * it. */
#include "coordinator/core/txn.h"

#include <string.h>

#define QUARANTINED                                                                                \
    "the disk of this coordinator was restored to an earlier state, so it takes no requests: see " \
    "'assent status'"
#define NOWHERE COORDINATORS_MAX /* the place of who is none of them */

/* from[i]: the place that coordinator i had before, or NOWHERE. */
static uint64_t moved(uint64_t mask, const int *from, int n)
{
    uint64_t to = 0;
    for (int i = 0; i < n; i++)
        if (from[i] != NOWHERE && (mask >> from[i] & 1) != 0)
            to |= UINT64_C(1) << i;
    return to;
}

static void move_txn(struct txn *t, const int *from, int n)
{
    struct recovery *r = t->recovery;
    t->took_part = moved(t->took_part, from, n);
    if (r != NULL)
        r->promised = r->forgotten = r->accepted = r->asked = r->not_leading = 0;
    for (int i = 0; t->lead != NULL && i < t->participants.n; i++)
        t->lead->part[i].acceptors = 0;
}

static void sit(struct coordinator *c, const struct coordinator_members *m, const int *from)
{
    uint64_t down_us[COORDINATORS_MAX + 1] = {0}; /* the last place is NOWHERE */
    bool silent[COORDINATORS_MAX + 1] = {false};
    struct txn *t, *next;
    memcpy(down_us, c->down_us, sizeof c->down_us);
    memcpy(silent, c->silent, sizeof c->silent);
    for (int i = 0; i < m->coordinators; i++) {
        c->down_us[i] = down_us[from[i]];
        c->silent[i] = silent[from[i]];
    }
    health_forget_peers(c);
    clocks_move(&c->clocks, from, m->coordinators);
    memcpy(c->config.coordinator, m->coordinator, (size_t)m->coordinators * sizeof(node_id));
    c->config.coordinators = m->coordinators;
    c->f = (m->coordinators - 1) / 2;
    int self = coordinator_index(c, c->config.self);
    c->self_index = self < 0 ? NOWHERE : self;
    TAILQ_FOREACH_SAFE (t, &c->txns, all_link, next)
        move_txn(t, from, m->coordinators);
}

void coordinator_members(struct coordinator *c, const struct coordinator_members *m)
{
    c->admission.external = m->databases;
    for (int i = 0; i < m->participants; i++)
        if (node_set_has(&m->services, m->participant[i]))
            node_set_add(&c->admission.external, m->participant[i]);
    int from[COORDINATORS_MAX];
    if (coordinators_moved(c->config.coordinator, c->config.coordinators, m->coordinator,
                           m->coordinators, from))
        sit(c, m, from);
    c->seated = m->self;
    c->member = c->seated && c->rollbacks.own.stage == ROLLBACK_OVER;
    memset(c->is_participant, 0, sizeof c->is_participant);
    for (int i = 0; i < m->participants; i++) {
        c->is_participant[m->participant[i]] = true;
        node_set_put(&c->names.others, m->participant[i],
                     !node_set_has(&m->databases, m->participant[i]));
        if (m->participant[i] > c->health.last_participant)
            c->health.last_participant = m->participant[i];
    }
    c->health.period_us = health_period_us(m->participants);
    c->config.txid_skew_ms = m->txid_skew_ms;
    c->config.clock_ahead_ms = m->clock_ahead_ms;
    c->config.retention_ms = m->retention_ms;
    c->config.lease_ms = m->lease_ms;
    c->config.slow_replica_ms = m->slow_replica_ms;
}

/* Who asks for an outcome does not say under which map it began: the time of the id does. */
bool members_older(const struct coordinator *c, const struct txn *t, uint32_t map, uint64_t made_ms)
{
    return t->head.epoch != 0 ? t->head.epoch < map
                              : txid_ms(&t->head.txid) < made_ms + c->config.txid_skew_ms;
}

bool members_joined_later(const struct coordinator *c, const struct txn *t, node_id node)
{
    const struct map_born *born = map_born(c->maps.map, node);
    return born != NULL && members_older(c, t, born->at, born->ms);
}

int quorum_of(const struct coordinator *c, const struct txn *t)
{
    const struct map_set *set = &c->maps.map->set;
    bool older = members_older(c, t, set->at, set->ms);
    if (MUTANT(NEW_SET_JUDGES_OLD))
        older = false;
    return older && set->quorum > quorum(c) ? set->quorum : quorum(c);
}

bool hears_majority(const struct coordinator *c)
{
    int heard = 1;
    for (int i = 0; i < c->config.coordinators; i++)
        heard += i != c->self_index && c->up[c->config.coordinator[i]] != 0 && !c->silent[i];
    return c->member && heard >= quorum(c);
}

/* ---- one that is no coordinator ---- */

static bool has_left(const struct coordinator *c)
{
    return !c->seated && c->maps.map->described != 0;
}

/* Whoever waits here must ask another coordinator; who is told by the map's list has his answer. It
 * stays in memory that they were led here. */
static void retire(struct coordinator *c)
{
    struct txn *t;
    TAILQ_FOREACH (t, &c->open, link) {
        answer_elsewhere(c, t);
        lead_free(c, t);
    }
}

static void refuse(struct coordinator *c, const struct event *e)
{
    const struct tx_head *head = &e->msg->head;
    /* Else it may have been led: here, or by somebody else. */
    bool is_new = e->msg->type == MSG_COMMIT && head->home.node == c->config.self &&
                  head->home.incarnation == c->config.incarnation &&
                  txn_find(c, &head->txid) == NULL && txid_ms(&head->txid) >= c->evicted_floor_ms;
    if (!has_left(c) && !c->seated && !is_new)
        return;
    struct msg *m = msg_new(MSG_RESULT, head);
    m->result.status = !is_new       ? ASSENT_PENDING
                       : has_left(c) ? ASSENT_MAP_CHANGED
                                     : ASSENT_STOPPING;
    if (is_new)
        m->result.detail = blob_new(
            bytes_of_text(c->seated ? QUARANTINED
                                    : "this node is not currently a member of the coordinator set; "
                                      "nothing was sent: use another coordinator"));
    maps_tell_client(c, e->from);
    effect_send(c->effects, e->from, m);
}

/* From one that has left others may still have to learn the map by which it went. */
bool members_listen(struct coordinator *c, const struct event *e)
{
    switch (e->msg->type) {
    case MSG_MAP_CHOSEN:
    case MSG_STATUS:
        return true;
    case MSG_MAP_ASK:
    case MSG_MAP_GET:
    case MSG_LEASE_ASK:
        return has_left(c);
    case MSG_MAP_ORDER:
    case MSG_FAILOVER:
        if (c->seated)
            order_answer(c, e->from,
                         e->msg->type == MSG_FAILOVER ? e->msg->failover.request
                                                      : e->msg->map_order.request,
                         ASSENT_STOPPING, QUARANTINED);
        return false;
    case MSG_COMMIT:
    case MSG_OUTCOME:
        if (e->from.node == 0)
            refuse(c, e);
        return false;
    default:
        return false;
    }
}

/* ---- a new map ---- */

void members_changed(struct coordinator *c)
{
    struct maps *s = &c->maps;
    if (!c->member) {
        retire(c);
        return;
    }
    if (s->map->set.at != s->map->number)
        return;
    /* Others may have granted leases of which this one knows nothing. */
    for (node_id node = 1; node <= NODES_MAX; node++)
        s->granted_us[node] =
            c->now_us + map_lease_ms_max(s->map, c->config.lease_ms) * UINT64_C(1000);
}
