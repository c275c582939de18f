/* What the next map should be: by who is lost or back, how far copies are, and what was ordered. */
#include "coordinator/core/txn.h"

#include "coordinator/core/map/majority.h"

/* How long a replica that was dropped must be heard again before it is written; twice as long after
 * each drop that is remembered: writes stop for more than a second when it is lost once more. A
 * copy stops nobody, and begins at the half. */
#define RETURN_US      2000000u
#define RETURN_DOUBLES 4
#define JOINING_US     2000000u /* without the last part by then: it copies again */

/* The coordinator asks before it promises: a promise stops the replica's transactions until there
 * is a map, and no map can drop a replica that a majority still hears. */
static bool is_lost(const struct coordinator *c, node_id node)
{
    return leases_lost(c, node) && !leases_starting(c, node) &&
           (!health_is_shared(c) || health_majority_lists(c, node, false));
}

bool wanted_is_lost(const struct coordinator *c, node_id node)
{
    return is_lost(c, node);
}

/* Whether enough full replicas stay when this one goes. */
static bool may_go(const struct coordinator *c, const struct map_placement *p, int which)
{
    int stay = 0;
    for (int i = 0; i < p->replicas; i++)
        stay += i != which && p->replica[i].state == REPLICA_FULL &&
                !leases_lost(c, p->replica[i].node) &&
                !rollbacks_in_quarantine(c, p->replica[i].node);
    return stay >= (p->least == 0 ? 1 : p->least);
}

/* Whether all participants that the cluster file names, followers aside, are full. */
static bool is_whole(const struct map_placement *p)
{
    if (MUTANT(LEAVES_EARLY))
        return true;
    for (int i = 0; i < p->replicas; i++)
        if (!p->replica[i].going && !p->replica[i].follows && p->replica[i].state != REPLICA_FULL)
            return false;
    return true;
}

/* Of one that the cluster file has no more. Once it knows that it is leaving it answers no reads,
 * so nobody waits for a lease of it. */
static enum replica_state wanted_of_going(const struct coordinator *c,
                                          const struct map_placement *p, int i, bool lost,
                                          bool knows)
{
    const struct map_replica *r = &p->replica[i];
    if (MUTANT(LEAVES_UNAWARE))
        knows = true;
    switch (r->state) {
    case REPLICA_FULL:
        return !may_go(c, p, i) ? REPLICA_FULL
               : lost           ? REPLICA_OUT
               : is_whole(p)    ? REPLICA_LEAVING
                                : REPLICA_FULL;
    case REPLICA_LEAVING:
        return (lost || knows) && may_go(c, p, i) ? REPLICA_OUT : REPLICA_LEAVING;
    default:
        return REPLICA_OUT;
    }
}

/* Whether it was heard for one `part`th of the time that it must be. */
bool wanted_has_returned(const struct coordinator *c, node_id node, uint32_t part)
{
    const struct maps *s = &c->maps;
    const struct kept_map *k;
    uint64_t heard_us = (c->now_us - s->since_us[node]) * part;
    uint32_t drops = 0;
    if (leases_lost(c, node) || s->has_map[node] != s->map->number || heard_us < RETURN_US)
        return false;
    TAILQ_FOREACH (k, &s->kept, link)
        drops += k->map->cause == MAP_LOST && k->map->closed_at[node] == k->map->number;
    uint32_t doubles = drops <= 1 ? 0 : drops - 1;
    return heard_us >= (uint64_t)RETURN_US << (doubles < RETURN_DOUBLES ? doubles : RETURN_DOUBLES);
}

/* New there, or back: it may begin to copy. */
static bool may_copy(const struct coordinator *c, const struct map_replica *r, bool lost,
                     bool knows)
{
    return r->ts == 0 ? !lost && knows
                      : wanted_has_returned(c, r->node, 2); /* a new one was not dropped */
}

static bool may_join(const struct coordinator *c, const struct map_replica *r,
                     enum copy_stage stage)
{
    return stage == COPY_NEAR && (r->ts == 0 || wanted_has_returned(c, r->node, 1));
}

/* Nobody waits for a follower, so one that is lost stays as it is. One that says that it is far
 * lacks what nobody can tell any more, and copies all. */
static enum replica_state wanted_of_follower(const struct coordinator *c, const struct map *m,
                                             int placement, int i, bool lost, bool knows,
                                             enum copy_stage stage)
{
    const struct map_replica *r = &m->placement[placement].replica[i];
    switch (r->state) {
    case REPLICA_OUT:
        return may_copy(c, r, lost, knows) ? REPLICA_COPYING : REPLICA_OUT;
    case REPLICA_COPYING:
        return lost ? REPLICA_OUT : stage == COPY_NEAR ? REPLICA_FOLLOWING : REPLICA_COPYING;
    case REPLICA_FOLLOWING:
        return !lost && knows && stage == COPY_FAR ? REPLICA_COPYING : REPLICA_FOLLOWING;
    default: /* it was a participant, and leaves as one */
        return wanted_of_going(c, &m->placement[placement], i, lost, knows);
    }
}

static bool hears_a_full_one(const struct coordinator *c, const struct map_placement *p)
{
    for (int i = 0; i < p->replicas; i++)
        if (p->replica[i].state == REPLICA_FULL && !leases_lost(c, p->replica[i].node))
            return true;
    return false;
}

/* Of a follower that the cluster file has as a participant. Only as a follower can it take over, so
 * it stays one until the last part can be had: a full replica is heard, and has given it a round
 * since it began to follow, or went back to that. */
static enum replica_state wanted_of_promoted(const struct coordinator *c, const struct map *m,
                                             int placement, int i)
{
    const struct map_replica *r = &m->placement[placement].replica[i];
    const struct copied copied = leases_copied(c, r->node, placement);
    if (copied.stage != COPY_FOLLOWS)
        return REPLICA_COPYING;
    bool had_round = copied.upto > r->ts && (r->since == 0 || copied.upto >= m->ceiling);
    return had_round && hears_a_full_one(c, &m->placement[placement]) ? REPLICA_JOINING
                                                                      : REPLICA_FOLLOWING;
}

/* Whether a joining replica was a follower until it joined. Either it has said so since, or the map
 * before is still kept. Prefix numbers can be compared only under the same cluster file. */
static bool was_promoted(const struct coordinator *c, const struct map *m, int placement,
                         const struct map_replica *r)
{
    const uint32_t has_map = c->maps.has_map[r->node];
    const struct kept_map *k;
    if (MUTANT(PROMOTED_IS_DROPPED))
        return false;
    if (has_map >= r->since && has_map >= m->described &&
        leases_copied(c, r->node, placement).stage == COPY_FOLLOWS)
        return true;
    TAILQ_FOREACH (k, &c->maps.kept, link) {
        if (k->map->number + 1 != r->since || k->map->described != m->described)
            continue;
        const struct map_replica *before = map_replica(k->map, placement, r->node);
        return before != NULL && before->state == REPLICA_FOLLOWING && r->ts != 0;
    }
    return false;
}

/* Earlier releases clear ts when a follower joins. */
static void set_state(const struct coordinator *c, struct map *next, int placement, int i,
                      enum replica_state state)
{
    const struct map_replica *r = &c->maps.map->placement[placement].replica[i];
    next->placement[placement].replica[i].state = state;
    if (r->state == REPLICA_JOINING && state == REPLICA_FOLLOWING && r->ts == 0)
        next->placement[placement].replica[i].ts = leases_copied(c, r->node, placement).upto;
}

void wanted_evict(const struct coordinator *c, struct map *next, int placement, int i)
{
    const struct map_replica *r = &c->maps.map->placement[placement].replica[i];
    const bool follows = r->state == REPLICA_JOINING && !r->going && !r->follows &&
                         was_promoted(c, c->maps.map, placement, r);
    set_state(c, next, placement, i, follows ? REPLICA_FOLLOWING : REPLICA_OUT);
}

bool maps_has_masters(const struct coordinator *c, int placement)
{
    const struct coordinator_files *files = c->config.files;
    return files != NULL && files->merges != NULL && files->merges(files->arg, placement);
}

/* No master that stays is dropped. A new one does not join: nothing is written at it and others
 * together. */
static enum replica_state wanted_of_master(const struct map_replica *r, bool lost, bool knows,
                                           enum copy_stage stage)
{
    if (r->state == REPLICA_OUT)
        return !lost && knows ? REPLICA_COPYING : REPLICA_OUT;
    if (r->state == REPLICA_FULL || (!lost && stage == COPY_WHOLE))
        return REPLICA_FULL;
    return REPLICA_COPYING;
}

static enum replica_state wanted(const struct coordinator *c, const struct map *m, int placement,
                                 int i)
{
    const struct map_replica *r = &m->placement[placement].replica[i];
    const struct maps *s = &c->maps;
    bool lost = is_lost(c, r->node), knows = s->has_map[r->node] == m->number;
    enum copy_stage stage = knows ? leases_copied(c, r->node, placement).stage : COPY_FAR;
    if (r->apart != 0 && r->state == REPLICA_JOINING) /* it took over, and nobody else has more */
        return stage == COPY_WHOLE ? REPLICA_FULL : REPLICA_JOINING;
    if (r->member && r->state == REPLICA_FULL) /* majority.c replaces a primary */
        return REPLICA_FULL;
    if (r->going && !r->member)
        return wanted_of_going(c, &m->placement[placement], i, lost, knows);
    bool master = maps_has_masters(c, placement);
    if (MUTANT(MASTER_DROPPED) && r->state == REPLICA_FULL)
        master = false;
    if (master)
        return wanted_of_master(r, lost, knows, stage);
    if (r->follows || m->placement[placement].majority.active)
        return wanted_of_follower(c, m, placement, i, lost, knows, stage);
    switch (r->state) {
    case REPLICA_OUT:
        return may_copy(c, r, lost, knows) ? REPLICA_COPYING : REPLICA_OUT;
    case REPLICA_COPYING:
        return lost ? REPLICA_OUT : may_join(c, r, stage) ? REPLICA_JOINING : REPLICA_COPYING;
    case REPLICA_JOINING:
        if (lost) /* only a follower can take over, should the full replicas be lost as well */
            return was_promoted(c, m, placement, r) ? REPLICA_FOLLOWING : REPLICA_OUT;
        if (stage == COPY_WHOLE)
            return REPLICA_FULL;
        if (!knows || c->now_us - s->adopted_us <= JOINING_US)
            return REPLICA_JOINING;
        return stage == COPY_FOLLOWS ? REPLICA_FOLLOWING : REPLICA_COPYING;
    case REPLICA_FOLLOWING:
        return lost || !knows ? REPLICA_FOLLOWING : wanted_of_promoted(c, m, placement, i);
    case REPLICA_FULL:
    case REPLICA_LEAVING: /* the cluster file has it again, and it has missed nothing */
        break;
    }
    return lost && may_go(c, &m->placement[placement], i) ? REPLICA_OUT : REPLICA_FULL;
}

/* Whether all replicas are full and stay, and all are heard: spares a large cluster the look at
 * each of them, ten times a second. */
static bool is_calm(struct coordinator *c)
{
    struct maps *s = &c->maps;
    if (s->calm_map != s->map->number) {
        s->calm_with = (struct node_set){0};
        for (int p = 0; p < s->map->placements; p++) {
            if (majority_is_involved(&s->map->placement[p].majority))
                return false;
            for (int i = 0; i < s->map->placement[p].replicas; i++) {
                const struct map_replica *r = &s->map->placement[p].replica[i];
                if (r->state == REPLICA_FULL && !r->going && !r->follows)
                    node_set_add(&s->calm_with, r->node);
                else if (!replica_has_left(r))
                    return false;
            }
        }
        s->calm_map = s->map->number;
    }
    return !leases_any_lost(c, &s->calm_with);
}

/* Whether this coordinator knows enough to change the state of a replica that is not lost. */
static bool may_decide(const struct coordinator *c, int placement, const struct map_replica *r,
                       enum replica_state state)
{
    if (rollbacks_in_quarantine(c, r->node))
        return false;
    if (leases_lost(c, r->node) && !leases_starting(c, r->node))
        return false; /* Other coordinators hear it, and have its latest state. */
    bool returns =
        (r->state == REPLICA_OUT && !r->follows && !r->member) || state == REPLICA_JOINING;
    return !returns || maps_has_masters(c, placement) ||
           replicas_may_return(c, &c->maps.map->placement[placement], r->node);
}

static void replace_lost_primary(const struct coordinator *c, int placement, struct map **next,
                                 struct node_set *close)
{
    const struct map_replica *primary = map_primary(&c->maps.map->placement[placement]);
    const int successor = primary != NULL && is_lost(c, primary->node)
                              ? majority_successor(c, placement, MAJORITY_ANY)
                              : -1;
    if (successor < 0)
        return;
    if (*next == NULL)
        *next = map_copy(c->maps.map);
    majority_depose(*next, placement, successor, close);
}

/* A primary that cannot finish taking over, or cannot write, is still running, so it is evicted. */
static struct map *replace_stuck_primaries(const struct coordinator *c, struct node_set *close)
{
    struct map *m = NULL;
    for (int p = 0; p < c->maps.map->placements; p++) {
        const int successor = majority_rescuer(c, p);
        if (successor < 0)
            continue;
        m = m == NULL ? map_copy(c->maps.map) : m;
        m->cause = MAP_LOST;
        majority_depose(m, p, successor, close);
    }
    return m;
}

/* The map as it should be for those who are lost, or for the others, and whom it closes; NULL: it
 * is as it should be. */
static struct map *change_of(const struct coordinator *c, bool lost, struct node_set *close)
{
    const struct map *now = c->maps.map;
    struct map *m = NULL;
    bool left = false;
    *close = (struct node_set){0};
    for (int p = 0; p < now->placements; p++) {
        for (int i = 0; i < now->placement[p].replicas; i++) {
            const struct map_replica *r = &now->placement[p].replica[i];
            enum replica_state state = wanted(c, now, p, i);
            if (state == r->state || is_lost(c, r->node) != lost ||
                (!lost && !may_decide(c, p, r, state)))
                continue;
            if (m == NULL)
                m = map_copy(now);
            set_state(c, m, p, i, state);
            if (!replica_written(r->state) && replica_written(state))
                m->placement[p].replica[i].since = now->number + 1;
            if (replica_written(r->state) && !replica_written(state))
                node_set_add(close, r->node);
            left |= r->going;
        }
        if (lost)
            replace_lost_primary(c, p, &m, close);
        else
            majority_plan(c, p, &m, close);
    }
    if (m != NULL)
        m->cause = lost ? MAP_LOST : left ? MAP_LEFT : MAP_COPIES;
    return m;
}

/* Closes the replicas that a failover stops writing, and the primaries whose term it ends. Returns
 * whether one of these is a stuck primary, which the coordinators still hear. */
static bool close_dropped(const struct coordinator *c, const struct map *next,
                          struct node_set *close)
{
    const struct map *now = c->maps.map;
    bool heard = false;
    *close = (struct node_set){0};
    for (int p = 0; p < now->placements; p++) {
        for (int i = 0; i < now->placement[p].replicas; i++) {
            const struct map_replica *was = &now->placement[p].replica[i];
            const struct map_replica *is = &next->placement[p].replica[i];
            if (!replica_written(was->state) ||
                (replica_written(is->state) && was->member == is->member))
                continue;
            node_set_add(close, was->node);
            heard |= majority_is_stuck(c, p);
        }
    }
    return heard;
}

/* A database or service participant need not hold any prefix. */
void wanted_close_participants(const struct coordinator *c, struct node_set *close)
{
    for (node_id node = 1; node <= NODES_MAX; node++)
        if (c->is_participant[node])
            node_set_add(close, node);
}

/* With the coordinators, if they change: the ids of those that go are then known, and not given
 * again. */
static void close_all(const struct coordinator *c, const struct map *next, struct node_set *close)
{
    wanted_close_participants(c, close);
    for (int i = 0; next->set.at == next->described && i < c->config.coordinators; i++)
        node_set_add(close, c->config.coordinator[i]);
}

/* Not in one map: whom it calls lost must be silent to all who promise it. */
struct map *wanted_map(struct coordinator *c, struct node_set *close, bool *evicts)
{
    bool calm = is_calm(c);
    *evicts = false;
    *close = (struct node_set){0};
    struct map *m = calm ? NULL : change_of(c, true, close);
    owners_plan(c, true, &m, close);
    if (m == NULL)
        m = rollbacks_plan_coordinators(c, close);
    if (m != NULL)
        return m;
    m = rollbacks_plan_replicas(c, close);
    if (m == NULL)
        m = replicas_evict(c, close);
    if (m == NULL && !calm)
        m = replace_stuck_primaries(c, close);
    if (m == NULL)
        owners_plan(c, false, &m, close);
    *evicts = m != NULL;
    if (m != NULL)
        return m;
    m = failover_map(c);
    if (m == NULL)
        m = order_plan(c);
    if (m == NULL && !calm && (m = change_of(c, false, close)) != NULL)
        return m;
    if (m == NULL && (m = steps_plan(c)) == NULL)
        return names_plan(c, close);
    if (m->cause == MAP_FAILOVER) {
        *evicts = close_dropped(c, m, close);
        return m;
    }
    *close = (struct node_set){0};
    if (m->cause == MAP_AGAIN) /* It only records a restore. */
        return m;
    owners_close_removed(c->maps.map, m, close);
    /* Nobody counts votes of coordinators that are not all there any more. */
    bool others = m->set.at == m->described;
    for (int i = 0; i < m->borns; i++)
        others |= m->born[i].at == m->described;
    if (MUTANT(SET_CLOSES_NOBODY))
        others = false;
    if (others)
        close_all(c, m, close);
    if (!MUTANT(REPLACED_KEEPS_LEASE))
        *evicts = !node_set_empty(&m->replaced); /* O2 */
    return m;
}
