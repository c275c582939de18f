/* Failover (docs/internals/reconfiguration.md, "Failover"): somebody says that followers shall take
 * over prefixes of which all full replicas are silent. First this coordinator tells what would be
 * lost; who agrees to that orders it, with the timestamp that was told. The map then drops the
 * silent ones, as after any loss, and lets the followers join from that timestamp.
 *
 *   T1  it is one timestamp for all prefixes that are taken over by a map: the least up to which
 *       their followers are complete. So a transaction that wrote several of them is there whole,
 *       or not at all
 *   T2  what was agreed to is what happens: the order names the prefixes, all of which are taken
 *       over by one map, or none; by another map it is refused */
#include "coordinator/core/txn.h"

#include <stdlib.h>

#include "coordinator/core/map/majority.h"
#include "lib/protocol/failover.h"
#include "lib/base/limits.h"

/* How long a plan waits for a responsive follower to confirm a new map. */
#define CONFIRM_US (4 * LEASE_LOST_US)

struct who {
    const struct node_set *to;   /* may take over */
    const struct blob *prefixes; /* u16 each: only these; NULL: all */
    bool empty;                  /* they begin with nothing */
};

/* ---- what would happen ---- */

static bool is_asked(const struct who *who, int placement)
{
    struct reader r = reader_of(blob_bytes(who->prefixes));
    bool asked = who->prefixes == NULL;
    while (r.rest.len > 0 && !r.bad && !asked)
        asked = reader_u16(&r) == placement;
    return asked;
}

/* Whether nobody is heard any more who has all of the prefix. *heard_us: when one was, last. */
static bool is_orphan(const struct coordinator *c, int placement, uint64_t *heard_us)
{
    const struct map_placement *p = &c->maps.map->placement[placement];
    const bool stuck = majority_is_stuck(c, placement);
    uint64_t last_us = 0;
    for (int i = 0; i < p->replicas; i++) {
        node_id node = p->replica[i].node;
        /* A stuck successor has committed nothing, so the members that are lost count instead. */
        if (stuck ? !p->replica[i].member || !leases_lost(c, node)
                  : p->replica[i].state != REPLICA_FULL)
            continue;
        if (!leases_lost(c, node))
            return false;
        last_us = c->maps.heard_us[node] > last_us ? c->maps.heard_us[node] : last_us;
    }
    *heard_us = last_us > *heard_us ? last_us : *heard_us;
    return last_us > 0 || stuck;
}

/* A follower's progress counts only under the current map, so it is briefly unknown after each. */
static bool awaits_follower(const struct coordinator *c, const struct map_replica *r)
{
    if (MUTANT(FOLLOWER_NOT_AWAITED))
        return false;
    return r->state == REPLICA_FOLLOWING && !leases_lost(c, r->node) &&
           c->maps.has_map[r->node] != c->maps.map->number && maps_age_us(c) < CONFIRM_US;
}

/* A coordinator that has just started would take lost replicas for live ones, and one that lacks
 * the map of the order would take that map for outdated. */
static bool can_judge(const struct coordinator *c, const struct msg_failover *ask)
{
    const struct map *m = c->maps.map;
    if (MUTANT(FAILOVER_JUDGED_BLINDLY))
        return true;
    if (ask->cut != 0 && ask->map != m->number)
        return ask->map < m->number;
    for (int p = 0; p < m->placements; p++)
        for (int i = 0; i < m->placement[p].replicas; i++) {
            const struct map_replica *r = &m->placement[p].replica[i];
            if ((r->state == REPLICA_FULL && leases_undetermined(c, r->node)) ||
                (ask->cut == 0 && awaits_follower(c, r)))
                return false;
        }
    return true;
}

/* Up to when the replica could take over; 0: it cannot. */
static hlc_ts complete_to(const struct coordinator *c, const struct who *who, int placement,
                          const struct map_replica *r)
{
    const struct copied copied = leases_copied(c, r->node, placement);
    bool there = node_set_has(who->to, r->node) && !leases_lost(c, r->node) &&
                 c->maps.has_map[r->node] == c->maps.map->number;
    if (who->empty)
        return there && failover_may_empty(&c->maps.map->placement[placement], r) ? FAILOVER_EMPTY
                                                                                  : 0;
    /* A primary that has not finished taking over reports its position as a follower does. */
    bool ready =
        there && (r->state == REPLICA_FOLLOWING || (r->state == REPLICA_FULL && r->member));
    return ready && copied.stage == COPY_FOLLOWS && copied.upto >= r->ts ? copied.upto : 0;
}

static struct failover_prefix look_at(const struct coordinator *c, const struct who *who,
                                      int placement)
{
    const struct map_placement *p = &c->maps.map->placement[placement];
    struct failover_prefix f = {(uint16_t)placement, FAILOVER_NOBODY, 0};
    for (int i = 0; i < p->replicas; i++) {
        hlc_ts upto = complete_to(c, who, placement, &p->replica[i]);
        if (upto != 0 && (f.upto == 0 || upto < f.upto))
            f.upto = upto;
        bool follows = p->replica[i].follows || p->replica[i].state == REPLICA_FOLLOWING;
        if (node_set_has(who->to, p->replica[i].node) && follows)
            f.kind = FAILOVER_NOT_COMPLETE;
    }
    f.kind = f.upto != 0 ? FAILOVER_TAKES_OVER : f.kind;
    return f;
}

static struct failover_plan plan_of(const struct coordinator *c, const struct who *who)
{
    const struct map *m = c->maps.map;
    struct failover_plan plan = {0};
    uint64_t heard_us = 0;
    plan.prefix = xcalloc((size_t)m->placements + 1, sizeof *plan.prefix);
    for (int p = 0; p < m->placements; p++) {
        if (!is_asked(who, p) || !is_orphan(c, p, &heard_us))
            continue;
        const struct failover_prefix f = look_at(c, who, p);
        plan.prefix[plan.n++] = f;
        if (f.upto != 0 && (plan.cut == 0 || f.upto < plan.cut))
            plan.cut = f.upto;
    }
    plan.heard_ms = c->wall_ms - (c->now_us - heard_us) / 1000;
    return plan;
}

/* Whether a follower would have to go back to before it began to follow. It has no versions from
 * that time, so it would drop every key that was written since the cut. */
static bool begins_after(const struct coordinator *c, const struct who *who,
                         const struct failover_plan *plan, hlc_ts cut)
{
    for (uint32_t k = 0; k < plan->n && !who->empty; k++) {
        const int placement = plan->prefix[k].placement;
        const struct map_placement *p = &c->maps.map->placement[placement];
        for (int i = 0; i < p->replicas; i++)
            if (complete_to(c, who, placement, &p->replica[i]) != 0 && p->replica[i].ts > cut)
                return true;
    }
    return false;
}

/* Why it cannot be done, or NULL. `cut`: the one that was ordered, or else the plan's. */
static const char *fault_of(const struct coordinator *c, const struct who *who,
                            const struct failover_plan *plan, hlc_ts cut)
{
    uint64_t back_ms =
        map_retention_ms_min(c->maps.map, c->config.retention_ms) / FAILOVER_BACK_PART;
    if (plan->n == 0)
        return "nothing is lost: each prefix has a participant that is responding. For a planned "
               "switchover, change the cluster file and run 'assent apply'";
    if (plan->cut == 0 && who->empty)
        return "nobody there can begin with nothing: either the prefix has a follower that can be "
               "promoted, or the cluster file assigns no running participant to it. In that case "
               "add one to the cluster file, start it, apply the file, and try again";
    if (plan->cut == 0)
        return "no follower there can take over: none is heard that has finished its first copy. "
               "Start the failed participants, or restore their keys from a backup";
    for (uint32_t i = 0; i < plan->n; i++)
        if (hlc_to_ms(plan->prefix[i].upto) > hlc_to_ms(plan->cut) + back_ms)
            return "the followers of some prefixes stopped much earlier than the others: fail "
                   "those prefixes over by themselves first, by naming them in the command";
    if (begins_after(c, who, plan, cut))
        return "the prefixes have no common recovery point, because one follower began to follow "
               "after another one stopped: fail them over separately, by naming the prefixes";
    return NULL;
}

/* ---- the map ---- */

static bool takes_over(const struct coordinator *c, const struct who *who, int placement,
                       const struct map_replica *r)
{
    return complete_to(c, who, placement, r) != 0;
}

/* Whoever else has something of the prefix may have more than that, and nobody else has it. */
static void take_over(const struct coordinator *c, const struct who *who, int placement, hlc_ts cut,
                      struct map *m)
{
    struct map_placement *p = &m->placement[placement];
    for (int i = 0; i < p->replicas; i++) {
        struct map_replica *r = &p->replica[i];
        bool joins = takes_over(c, who, placement, r);
        if (!joins && r->state == REPLICA_OUT && r->ts <= cut)
            continue;
        r->state = joins ? REPLICA_JOINING : REPLICA_OUT;
        r->since = joins ? m->number + 1 : r->since;
        r->ts = cut;
        if (MUTANT(FAILOVER_CUTS_EACH) && joins)
            r->ts = complete_to(c, who, placement, &c->maps.map->placement[placement].replica[i]);
        r->apart = AT_CEILING;
    }
    majority_end(p);
}

/* Whether all that was ordered can be done at this moment. */
static bool is_ready(const struct failover_plan *plan, hlc_ts cut)
{
    bool ready = plan->cut >= cut; /* else it was heard elsewhere first */
    for (uint32_t i = 0; i < plan->n; i++)
        ready &= plan->prefix[i].kind == FAILOVER_TAKES_OVER;
    return ready;
}

/* A refusal is final, so none is given while a proposed failover may still be chosen. The next map
 * answers the order then, and drive_tick() sees to it that there is one. */
static void refuse(struct coordinator *c, assent_status status, const char *why)
{
    const struct map *accepted = c->maps.accepted;
    bool pending =
        c->maps.takeover.proposed || (accepted != NULL && accepted->cause == MAP_FAILOVER);
    if (MUTANT(FAILOVER_REFUSED_EARLY))
        pending = false;
    if (!pending)
        failover_end(c, status, why);
}

struct map *failover_map(struct coordinator *c)
{
    struct takeover *t = &c->maps.takeover;
    const struct who who = {&t->to, t->prefixes, t->cut == FAILOVER_EMPTY};
    if (t->cut == 0)
        return NULL;
    if (c->now_us >= t->until_us) {
        failover_end(c, ASSENT_PENDING,
                     "the new map was not decided in time, but it may still become active: check "
                     "with 'assent map'");
        return NULL;
    }
    struct failover_plan plan = plan_of(c, &who);
    struct map *m = NULL;
    const char *fault = fault_of(c, &who, &plan, t->cut);
    if (plan.n < blob_bytes(t->prefixes).len / sizeof(uint16_t)) {
        refuse(c, ASSENT_MAP_CHANGED,
               "a participant that holds all data of one of the prefixes is responding again: run "
               "the command again to see what is still lost");
    } else if (fault != NULL && plan.cut != 0) {
        refuse(c, ASSENT_INVALID, fault);
    } else if (is_ready(&plan, t->cut)) {
        m = map_copy(c->maps.map);
        m->cause = MAP_FAILOVER;
        m->by = t->by;
        for (uint32_t i = 0; i < plan.n; i++)
            take_over(c, &who, plan.prefix[i].placement, t->cut, m);
    }
    failover_plan_free(&plan);
    return m;
}

struct map *failover_empty(const struct coordinator *c, int placement)
{
    const struct map_placement *p = &c->maps.map->placement[placement];
    struct node_set to = {0};
    const struct who who = {&to, NULL, true};
    for (int i = 0; i < p->replicas; i++)
        node_set_put(&to, p->replica[i].node, !p->replica[i].follows);
    if (!is_orphan(c, placement, &(uint64_t){0}) ||
        look_at(c, &who, placement).kind != FAILOVER_TAKES_OVER)
        return NULL;
    struct map *m = map_copy(c->maps.map);
    m->cause = MAP_FAILOVER;
    take_over(c, &who, placement, FAILOVER_EMPTY, m);
    return m;
}

/* ---- orders ---- */

void failover_end(struct coordinator *c, assent_status status, const char *why)
{
    struct takeover *t = &c->maps.takeover;
    if (t->cut != 0)
        order_answer(c, t->from, t->request, status, why);
    blob_unref(t->prefixes);
    *t = (struct takeover){0};
}

/* Whether the map did what was ordered with this timestamp. */
static bool is_done_by(const struct map *m, hlc_ts cut)
{
    for (int p = 0; p < m->placements && m->cause == MAP_FAILOVER; p++)
        for (int i = 0; i < m->placement[p].replicas; i++)
            if (m->placement[p].replica[i].state == REPLICA_JOINING &&
                m->placement[p].replica[i].apart != 0 && m->placement[p].replica[i].ts == cut)
                return true;
    return false;
}

/* Also when the answer was lost, and another coordinator is asked. */
static void answer_by_map(struct coordinator *c, struct addr to, uint64_t request, uint32_t before,
                          hlc_ts cut)
{
    const struct kept_map *k;
    TAILQ_FOREACH (k, &c->maps.kept, link) {
        if (k->map->number != before + 1 || !is_done_by(k->map, cut))
            continue;
        order_answer(c, to, request, ASSENT_OK, NULL);
        return;
    }
    order_answer(c, to, request, ASSENT_MAP_CHANGED,
                 "the cluster map changed after this failover was planned: run the command again");
}

void failover_map_came(struct coordinator *c)
{
    struct takeover *t = &c->maps.takeover;
    struct addr from = t->from;
    uint64_t request = t->request;
    uint32_t map = t->map;
    hlc_ts cut = t->cut;
    if (cut == 0)
        return;
    t->cut = 0;
    failover_end(c, ASSENT_OK, NULL);
    answer_by_map(c, from, request, map, cut);
}

static void tell_plan(struct coordinator *c, const struct event *e, const struct who *who)
{
    const struct msg_failover *ask = &e->msg->failover;
    struct failover_plan plan = plan_of(c, who);
    const char *fault = fault_of(c, who, &plan, plan.cut);
    if (fault != NULL) {
        order_answer(c, e->from, ask->request, ASSENT_INVALID, fault);
    } else {
        struct msg *m = msg_new(MSG_MAP_ORDERED, NULL);
        maps_tell_client(c, e->from);
        m->map_ordered.request = ask->request;
        m->map_ordered.number = c->maps.map->number;
        m->map_ordered.history = failover_plan_encode(&plan);
        effect_send(c->effects, e->from, m);
    }
    failover_plan_free(&plan);
}

/* Nothing was asked before, so what stands against it is told at once. */
static const char *empty_fault(const struct coordinator *c, const struct who *who)
{
    struct failover_plan plan = plan_of(c, who);
    const char *fault = fault_of(c, who, &plan, plan.cut);
    failover_plan_free(&plan);
    return fault;
}

void failover_message(struct coordinator *c, const struct event *e)
{
    const struct msg_failover *m = &e->msg->failover;
    struct takeover *t = &c->maps.takeover;
    struct node_set to = {0};
    char why[DETAIL_BYTES_MAX];
    struct reader r = reader_of(blob_bytes(m->to));
    while (r.rest.len > 0 && !r.bad)
        node_set_add(&to, (node_id)(reader_u16(&r) % (NODES_MAX + 1)));
    const struct who who = {&to, m->prefixes, m->cut == FAILOVER_EMPTY};
    const char *fault = NULL;
    if (order_is_unready(c, why, sizeof why)) {
        order_answer(c, e->from, m->request, ASSENT_CONFIG, why);
    } else if (!can_judge(c, m)) { /* The client asks the next coordinator, or again later. */
        order_answer(c, e->from, m->request, ASSENT_STOPPING, NULL);
    } else if (m->cut == 0) {
        tell_plan(c, e, &who);
    } else if (m->prefixes == NULL) {
        order_answer(c, e->from, m->request, ASSENT_MALFORMED, "the request names no prefix");
    } else if (m->map != c->maps.map->number) {
        answer_by_map(c, e->from, m->request, m->map, m->cut);
    } else if (who.empty && (fault = empty_fault(c, &who)) != NULL) {
        order_answer(c, e->from, m->request, ASSENT_INVALID, fault);
    } else if (t->cut != 0 && t->cut != m->cut) {
        order_answer(
            c, e->from, m->request, ASSENT_MAP_CHANGED,
            "somebody else is running a failover: wait for it to finish, then check 'assent map'");
    } else {
        blob_unref(t->prefixes);
        *t = (struct takeover){.from = e->from,
                               .request = m->request,
                               .by = *e->client,
                               .until_us = c->now_us + m->timeout_ms * UINT64_C(1000),
                               .map = m->map,
                               .cut = m->cut,
                               .to = to,
                               .prefixes = blob_ref(m->prefixes),
                               .proposed = t->proposed};
        drive_tick(c);
    }
}
