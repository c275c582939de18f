/* A participant in quarantine counts as failed, so the usual maps drop it and replace it as a
 * primary. The maps of this file do the rest.
 *
 *   R5  A replica that was rolled back is reset: it returns as a new replica does.
 *   R6  The last complete copy is trusted again only if an operator has accepted the loss. The
 *       other replicas then copy from it, and keep their later writes as divergent writes.
 *   R7  A coordinator that was rolled back returns as its own replacement, by a map that was built
 *       after its report. */
#include "coordinator/core/map/majority.h"
#include "coordinator/core/txn.h"

void rollbacks_report(struct coordinator *c, const struct event *e)
{
    struct rollbacks *r = &c->rollbacks;
    if (!rollback_decode(blob_bytes(e->msg->members.body), &r->of[e->from.node]))
        return;
    node_set_add(&r->reporting, e->from.node);
    node_set_add(&r->announced, e->from.node);
}

void rollbacks_forget(struct coordinator *c, node_id node)
{
    c->rollbacks.of[node] = (struct rollback){0};
    node_set_drop(&c->rollbacks.reporting, node);
    node_set_drop(&c->rollbacks.announced, node);
    node_set_drop(&c->maps.drive.readmits, node);
}

bool rollbacks_in_quarantine(const struct coordinator *c, node_id node)
{
    return c->rollbacks.of[node].stage == ROLLBACK_QUARANTINED;
}

bool rollbacks_lease_asked(struct coordinator *c, node_id node, uint32_t map)
{
    if (!node_set_has(&c->rollbacks.announced, node)) {
        rollbacks_forget(c, node);
        c->rollbacks.intact_map[node] = map;
    }
    node_set_drop(&c->rollbacks.announced, node);
    return !rollbacks_in_quarantine(c, node);
}

/* ---- participants ---- */

static bool is_intact(const void *coordinator, const struct map_replica *r)
{
    const struct coordinator *c = coordinator;
    return !leases_lost(c, r->node) && !leases_undetermined(c, r->node) &&
           !rollbacks_in_quarantine(c, r->node) && !rollback_spoils(&c->rollbacks.of[r->node], r);
}

/* Returns the responsive replica that was dropped last, if that was after *cut, and moves *cut to
 * that time. Otherwise it returns `own`. */
static struct map_replica *best_copy(const struct coordinator *c, struct map_placement *p,
                                     struct map_replica *own, hlc_ts *cut)
{
    struct map_replica *best = own;
    for (struct map_replica *r = p->replica; r < p->replica + p->replicas; r++) {
        if (r->state <= REPLICA_COPYING && r->ts > *cut && r->apart == 0 && !r->going &&
            !r->follows && is_intact(c, r)) {
            best = r;
            *cut = r->ts;
        }
    }
    return best;
}

/* R6. If another replica is chosen, the next maps reset `own`, which is possible only in
 * quarantine. The other masters of a prefix keep their own writes. */
static void accept_loss(const struct coordinator *c, struct map *next, int placement,
                        struct map_replica *own, struct node_set *close)
{
    struct map_placement *p = &next->placement[placement];
    const bool masters = maps_has_masters(c, placement);
    const hlc_ts synced = own->ts;
    hlc_ts cut = hlc_from_ms(rollback_complete_ms(&c->rollbacks.of[own->node], p, own)) + 1;
    const bool stays = masters || own->member || !rollbacks_in_quarantine(c, own->node);
    const struct map_replica *best = stays ? own : best_copy(c, p, own, &cut);
    majority_end(p);
    for (struct map_replica *r = p->replica; r < p->replica + p->replicas; r++) {
        node_set_add(close, r->node);
        if (r == best) {
            r->state = REPLICA_FULL;
            r->since = next->number + 1;
            r->ts = AT_CEILING;
        } else if (!masters && r != own) {
            /* This map repeats until its number is beyond the reach of the lost incarnations. */
            const bool has_cut = r->apart != 0 && (r->ts < cut || r->apart == synced);
            r->state = REPLICA_OUT;
            r->ts = has_cut ? r->ts : cut;
            r->apart = AT_CEILING;
        } else if (r->state <= REPLICA_COPYING && r->since <= next->number) {
            r->since = next->number + 1; /* A new master begins its initial copy again. */
        }
    }
}

/* R5. One map drops the replica, and the next resets it. A standby has also lost writes for which
 * it had sent receipts, so a majority of the other members must first copy all earlier commits. */
static bool reset(const struct coordinator *c, struct map *next, int placement,
                  struct map_replica *r, struct node_set *close)
{
    struct map_majority *majority = &next->placement[placement].majority;
    const uint32_t lost_map = c->rollbacks.of[r->node].map;
    if (r->state != REPLICA_OUT || (r->member && majority->changed <= lost_map)) {
        if (replica_written(r->state))
            node_set_add(close, r->node);
        if (r->member)
            majority->changed = next->number + 1;
        r->state = REPLICA_OUT;
        return true;
    }
    bool needed = r->member && !majority_is_cleared(c, placement);
    if (MUTANT(STANDBY_RESET_EARLY))
        needed = false;
    if (needed)
        return false;
    r->since = lost_map + 1;
    r->ts = r->apart != 0 ? r->ts : 0;
    r->ended = 0;
    r->ended_term = 0;
    return true;
}

/* Returns whether it has changed the prefix. */
static bool plan_replica(const struct coordinator *c, struct map *next, int placement, int i,
                         struct node_set *close)
{
    struct map_placement *p = &next->placement[placement];
    struct map_replica *r = &p->replica[i];
    const struct rollback *report = &c->rollbacks.of[r->node];
    const bool spoiled = rollback_spoils(report, r);
    if (report->map == 0 || c->maps.has_map[r->node] != next->number)
        return false;
    if (spoiled && !rollback_has_intact_copy(p, majority_incomplete(c, placement), is_intact, c)) {
        if (report->accepted)
            accept_loss(c, next, placement, r, close);
        return report->accepted;
    }
    if (report->stage != ROLLBACK_QUARANTINED || rollback_has_reset(report, r) ||
        (r->state == REPLICA_FULL && (!spoiled || r->member)))
        return false;
    return reset(c, next, placement, r, close);
}

struct map *rollbacks_plan_replicas(const struct coordinator *c, struct node_set *close)
{
    if (node_set_empty(&c->rollbacks.reporting))
        return NULL;
    struct map *next = map_copy(c->maps.map);
    bool any = false;
    for (int p = 0; p < next->placements; p++) {
        bool changed = false;
        for (int i = 0; i < next->placement[p].replicas && !changed; i++)
            changed = plan_replica(c, next, p, i, close);
        any |= changed;
    }
    next->cause = MAP_LOST;
    if (any)
        return next;
    map_free(next);
    return NULL;
}

/* ---- coordinators ---- */

struct map *rollbacks_plan_coordinators(struct coordinator *c, struct node_set *close)
{
    struct map *next = NULL;
    for (int i = 0; i < c->config.coordinators; i++) {
        if (!rollbacks_in_quarantine(c, c->config.coordinator[i]) || !hears_majority(c))
            continue;
        next = next == NULL ? map_copy(c->maps.map) : next;
        next->cause = MAP_COPIES;
        map_bear(next, c->config.coordinator[i], next->number + 1, 0);
        wanted_close_participants(c, close);
    }
    return next;
}

void rollbacks_map_chosen(struct coordinator *c, const struct map *m)
{
    for (const struct map_born *born = m->born; born < m->born + m->borns; born++) {
        struct rollback answer = c->rollbacks.of[born->node];
        answer.map = m->number;
        if (born->at == m->number && node_set_has(&c->maps.drive.readmits, born->node))
            coordinator_send(c, born->node, rollback_msg(MSG_READMIT, &answer));
    }
}

/* A coordinator that gets no READMIT repeats its report. */
void rollbacks_map_adopted(struct coordinator *c)
{
    const struct map *m = c->maps.map;
    for (const struct map_born *born = m->born; born < m->born + m->borns; born++)
        if (born->at == m->number)
            rollbacks_forget(c, born->node);
    if (c->rollbacks.own.map != 0)
        quarantine_review(c);
}
