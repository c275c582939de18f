/* Decides from the coordinators' reports which replicas a prefix can be written at.
 *
 * A prefix has a home if this coordinator, or one that it is linked with, can lead and can use all
 * written replicas. Then nothing is dropped, and clients commit there. Otherwise this coordinator
 * looks for a clique: a majority of coordinators, itself included, that are all linked with each
 * other. It drops the replicas that some member of the clique cannot use. Any two majorities share
 * a member, so every other clique then has a home as well, and one map settles the matter.
 *
 * A replica whose disk is full refuses writes at every home, so it is dropped first. */
#include "coordinator/core/txn.h"

#include "coordinator/core/map/majority.h"

#define HOMELESS_US 400000u /* longer than a report takes to correct a passing observation */

/* Sets of replicas are masks with one bit for each place in their map_placement. */
static uint32_t written_of(const struct map_placement *p)
{
    uint32_t written = 0;
    for (int i = 0; i < p->replicas; i++)
        written |= (uint32_t)replica_written(p->replica[i].state) << i;
    return written;
}

/* Those of the replicas that a coordinator does not list. Its report must be there. */
static uint32_t usable_by(const struct coordinator *c, int coordinator,
                          const struct map_placement *p, uint32_t replicas)
{
    for (int i = 0; i < p->replicas; i++)
        if (health_lists(health_report_of(c, coordinator), p->replica[i].node))
            replicas &= ~(UINT32_C(1) << i);
    return replicas;
}

static bool serves_all(const struct coordinator *c, int coordinator, const struct map_placement *p,
                       uint32_t replicas)
{
    for (int i = 0; i < p->replicas; i++)
        if ((replicas >> i & 1) != 0 &&
            !health_serves(health_report_of(c, coordinator), p->replica[i].node))
            return false;
    return true;
}

static bool has_home(const struct coordinator *c, const struct map_placement *p, uint32_t replicas)
{
    for (int i = 0; i < c->config.coordinators; i++)
        if (health_linked(c, c->self_index, i) && health_can_lead(c, i) &&
            serves_all(c, i, p, replicas))
            return true;
    return false;
}

static bool is_clique(const struct coordinator *c, uint32_t members)
{
    for (int a = 0; a < c->config.coordinators; a++)
        for (int b = a; b < c->config.coordinators; b++)
            if ((members >> a & members >> b & 1) != 0 && !health_linked(c, a, b))
                return false;
    return true;
}

/* The most of the replicas that all members of one clique can use; 0 if there is no clique. */
static uint32_t usable_by_clique(const struct coordinator *c, const struct map_placement *p,
                                 uint32_t replicas)
{
    uint32_t best = 0;
    for (uint32_t members = 1; members < UINT32_C(1) << c->config.coordinators; members++) {
        if ((members >> c->self_index & 1) == 0 || __builtin_popcount(members) != quorum(c) ||
            !is_clique(c, members))
            continue;
        uint32_t usable = replicas;
        for (int i = 0; i < c->config.coordinators; i++)
            if ((members >> i & 1) != 0)
                usable = usable_by(c, i, p, usable);
        if (__builtin_popcount(usable) > __builtin_popcount(best))
            best = usable;
    }
    return best;
}

/* A majority of the participants that the cluster file names for the prefix. */
static int majority_of(const struct map_placement *p)
{
    int n = 0;
    for (int i = 0; i < p->replicas; i++)
        n += !p->replica[i].follows && !p->replica[i].going;
    return n / 2 + 1;
}

/* ---- dropping ---- */

/* Whether a slow replica was late in seconds when a majority of the prefix was not. In a cluster
 * that is overloaded as a whole, the replicas are late together. */
static bool is_slower_than_peers(const struct coordinator *c, const struct map_placement *p,
                                 node_id node, uint32_t staying)
{
    uint8_t alone = health_late_seconds(c, node);
    if (MUTANT(SLOW_WITHOUT_PEERS))
        return true;
    for (int second = 0; second < 8; second++) {
        int punctual = 0;
        for (int i = 0; i < p->replicas; i++)
            punctual += (staying >> i & 1) != 0 &&
                        (p->replica[i].state == REPLICA_FULL || p->replica[i].member) &&
                        (health_late_seconds(c, p->replica[i].node) >> second & 1) == 0;
        if (punctual < majority_of(p))
            alone &= (uint8_t)~(1u << second);
    }
    return health_is_persistent(alone);
}

static bool is_unheard_anywhere(const struct coordinator *c, node_id node)
{
    for (int i = 0; i < c->config.coordinators; i++)
        if (health_linked(c, c->self_index, i) &&
            node_set_has(&health_report_of(c, i)->unheard, node))
            return true;
    return false;
}

static bool may_drop(const struct coordinator *c, const struct map_placement *p, int which,
                     uint32_t staying)
{
    const struct map_replica *r = &p->replica[which];
    if (leases_starting(c, r->node) || (r->state == REPLICA_JOINING && r->apart != 0))
        return false; /* It is not up yet, or it was promoted and has the only copy. */
    if (is_unheard_anywhere(c, r->node))
        return true;
    if (MUTANT(SLOW_IS_NEVER_DROPPED))
        return false;
    return c->config.slow_replica_ms != SLOW_REPLICA_OFF &&
           is_slower_than_peers(c, p, r->node, staying);
}

/* The written replicas whose disks are full, or 0 if the others could not take the writes. */
static uint32_t without_room(const struct coordinator *c, const struct map_placement *p)
{
    const struct node_set *unheard = &health_report_of(c, c->self_index)->unheard;
    uint32_t victims = 0;
    int staying = 0;
    if (MUTANT(FULL_DISK_STAYS))
        return 0;
    for (int i = 0; i < p->replicas; i++) {
        const struct map_replica *r = &p->replica[i];
        if (!coordinator_hears_no_room(c, r->node))
            staying += r->state == REPLICA_FULL && !node_set_has(unheard, r->node);
        else if (replica_written(r->state) && r->apart == 0)
            victims |= UINT32_C(1) << i;
    }
    if (MUTANT(FULL_DISKS_ALL_GO) && staying > 0)
        return victims;
    return staying >= (p->least == 0 ? 1 : p->least) ? victims : 0;
}

/* The replicas to drop. Dropping only some of those that are in the way would gain nothing. */
static uint32_t victims_of(const struct coordinator *c, const struct map_placement *p)
{
    uint32_t written = written_of(p), roomless = without_room(c, p);
    if (roomless != 0 || !c->health.troubled || has_home(c, p, written))
        return roomless;
    uint32_t staying = usable_by_clique(c, p, written);
    int full = 0;
    for (int i = 0; i < p->replicas; i++) {
        if ((staying >> i & 1) != 0)
            full += p->replica[i].state == REPLICA_FULL;
        else if ((written >> i & 1) != 0 && !may_drop(c, p, i, staying))
            return 0;
    }
    return full >= (p->least == 0 ? 1 : p->least) ? written & ~staying : 0;
}

/* The place of the standby that should replace a primary that is in the way, or -1. */
static int successor_of(const struct coordinator *c, int placement)
{
    const struct map_placement *p = &c->maps.map->placement[placement];
    const int primary = (int)(map_primary(p) - p->replica);
    uint32_t members = 0;
    if (has_home(c, p, UINT32_C(1) << primary))
        return -1;
    for (int i = 0; i < p->replicas; i++)
        members |= (uint32_t)p->replica[i].member << i;
    const uint32_t staying = usable_by_clique(c, p, members);
    if ((staying >> primary & 1) != 0 || !may_drop(c, p, primary, staying))
        return -1;
    /* A standby that became slow with the primary may be a second short of being listed. */
    uint32_t punctual = staying;
    for (int i = 0; i < p->replicas; i++)
        if (health_late_seconds(c, p->replica[i].node) != 0)
            punctual &= ~(UINT32_C(1) << i);
    const int preferred = majority_successor(c, placement, punctual);
    return preferred >= 0 ? preferred : majority_successor(c, placement, staying);
}

struct map *replicas_evict(struct coordinator *c, struct node_set *close)
{
    const struct map *now = c->maps.map;
    struct map *m = NULL;
    *close = (struct node_set){0};
    bool possible =
        (c->health.troubled || !node_set_empty(&c->maps.no_room)) && health_is_shared(c);
    if (MUTANT(HOMELESS_PREFIX_STAYS))
        possible = false;
    for (int p = 0; possible && p < now->placements; p++) {
        const bool majority = now->placement[p].majority.active;
        const int successor = majority && c->health.troubled ? successor_of(c, p) : -1;
        if (successor >= 0) {
            m = m == NULL ? map_copy(now) : m;
            majority_depose(m, p, successor, close);
        }
        uint32_t victims =
            majority || maps_has_masters(c, p) ? 0 : victims_of(c, &now->placement[p]);
        for (int i = 0; victims >> i != 0; i++) {
            if ((victims >> i & 1) == 0)
                continue;
            m = m == NULL ? map_copy(now) : m;
            wanted_evict(c, m, p, i);
            node_set_add(close, now->placement[p].replica[i].node);
        }
    }
    if (m == NULL) {
        c->health.homeless_us = 0;
        return NULL;
    }
    if (c->health.homeless_us == 0)
        c->health.homeless_us = c->now_us;
    if (c->now_us - c->health.homeless_us < HOMELESS_US) {
        map_free(m);
        *close = (struct node_set){0};
        return NULL;
    }
    m->cause = MAP_LOST;
    return m;
}

/* ---- choosing a primary ---- */

static bool is_heard_by_some(const struct coordinator *c, node_id node)
{
    for (int i = 0; i < c->config.coordinators; i++) {
        const struct health_report *report = health_report_of(c, i);
        if (report != NULL && !node_set_has(&report->unheard, node))
            return true;
    }
    return false;
}

bool replicas_all_can_use(const struct coordinator *c, node_id node)
{
    for (int i = 0; health_is_shared(c) && i < c->config.coordinators; i++) {
        const struct health_report *report = health_report_of(c, i);
        if (report != NULL ? health_lists(report, node)
                           : is_heard_by_some(c, c->config.coordinator[i]))
            return false;
    }
    return !leases_lost(c, node);
}

bool replicas_is_cut_off(const struct coordinator *c, node_id node)
{
    if (MUTANT(CUT_OFF_PRIMARY_STAYS))
        return false;
    for (int i = 0; health_is_shared(c) && i < c->config.coordinators; i++)
        if (health_can_lead(c, i) && node_set_has(&health_report_of(c, i)->unheard, node))
            return true;
    return false;
}

/* ---- returning ---- */

static bool hears_all_coordinators(const struct coordinator *c)
{
    for (int i = 0; i < c->config.coordinators; i++)
        if (health_report_of(c, i) == NULL)
            return false;
    return true;
}

/* Where too few coordinators or replicas are prompt, no replica is dropped for being slow, so none
 * is kept out for it either. */
static bool slowness_is_general(const struct coordinator *c, const struct map_placement *p)
{
    int prompt = 0, leaders = 0, heard = 0;
    for (int i = 0; i < p->replicas; i++)
        prompt += p->replica[i].state == REPLICA_FULL &&
                  !health_majority_lists(c, p->replica[i].node, true);
    for (int i = 0; i < c->config.coordinators; i++) {
        heard += health_report_of(c, i) != NULL;
        leaders += health_can_lead(c, i);
    }
    return heard >= quorum(c) && (prompt < majority_of(p) || leaders == 0);
}

bool replicas_may_return(const struct coordinator *c, const struct map_placement *p, node_id node)
{
    if (MUTANT(RETURNS_WHILE_UNUSABLE))
        return true;
    if (!health_is_shared(c))
        return true;
    bool no_room = coordinator_hears_no_room(c, node);
    if (MUTANT(FULL_DISK_RETURNS))
        no_room = false;
    if (no_room)
        return false;
    if (health_majority_lists(c, node, false))
        return false;
    if (health_majority_lists(c, node, true))
        return c->config.slow_replica_ms == SLOW_REPLICA_OFF || slowness_is_general(c, p);
    /* A written replica that a majority cannot use is in the way with or without this one. */
    uint32_t wanted = 0;
    for (int i = 0; i < p->replicas; i++) {
        const struct map_replica *r = &p->replica[i];
        if (r->node == node ||
            (replica_written(r->state) && !health_majority_lists(c, r->node, true)))
            wanted |= UINT32_C(1) << i;
    }
    if (hears_all_coordinators(c) && serves_all(c, c->self_index, p, wanted))
        return true;
    return usable_by_clique(c, p, wanted) == wanted;
}
