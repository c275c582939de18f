/* A planned change takes two maps. The first pauses the prefix. The second is proposed when the
 * replicas that will stop serving have stored the first, so it waits for no lease.
 *
 *   T1  A successor has reported a position under the active map. It has then dealt with the end
 *       of its previous term, so the next map that deposes it may overwrite `ended`.
 *   M1  A map adds or removes one standby, and keeps the primary.
 *   M2  It does so only after the primary has reported that the previous change is complete. */
#include "coordinator/core/map/majority.h"

#include "coordinator/core/txn.h"

#define NEAR_MS     2000u     /* A standby is near if it is at most this far behind the best. */
#define PAUSE_US    3000000u  /* A pause is given up after this long. */
#define STRAGGLE_US 1500000u  /* The end of the mode waits this long for a standby to catch up. */
#define REST_US     3000000u  /* between a map and a pause that nobody has asked for */
#define STEADY_US   2000000u  /* A link counts as cut when no report has changed for this long. */
#define STUCK_US    5000000u  /* A takeover that lasts longer is stuck. */
#define HOPELESS_US 30000000u /* Then even a standby that has no more data may try. */

static const struct map_placement *placement_of(const struct coordinator *c, int placement)
{
    return &c->maps.map->placement[placement];
}

static bool has_map(const struct coordinator *c, node_id node)
{
    return !leases_lost(c, node) && !rollbacks_in_quarantine(c, node) &&
           c->maps.has_map[node] == c->maps.map->number;
}

static struct copied report_of(const struct coordinator *c, int placement, node_id node)
{
    return has_map(c, node) ? leases_copied(c, node, placement)
                            : (struct copied){.stage = COPY_FAR};
}

/* The position that a following replica has reported under the active map, or 0. */
static hlc_ts position_of(const struct coordinator *c, int placement, int i)
{
    const struct map_replica *r = &placement_of(c, placement)->replica[i];
    const struct copied copied = report_of(c, placement, r->node);
    bool valid = r->state == REPLICA_FOLLOWING && copied.stage == COPY_FOLLOWS;
    return valid && copied.upto >= r->ts ? copied.upto : 0;
}

static hlc_ts best_position(const struct coordinator *c, int placement, uint32_t usable)
{
    const struct map_placement *p = placement_of(c, placement);
    hlc_ts best = 0;
    for (int i = 0; i < p->replicas; i++)
        if ((usable >> i & 1) != 0 && p->replica[i].member && position_of(c, placement, i) > best)
            best = position_of(c, placement, i);
    return best;
}

static bool is_near(hlc_ts position, hlc_ts best)
{
    return position != 0 && position + hlc_from_ms(NEAR_MS) >= best;
}

static int responsive_members(const struct coordinator *c, const struct map_placement *p,
                              uint32_t usable)
{
    int n = 0;
    for (int i = 0; i < p->replicas; i++)
        n += (usable >> i & 1) != 0 && p->replica[i].member && !leases_lost(c, p->replica[i].node);
    return n;
}

static bool stays(const struct map_replica *r)
{
    return !r->going && !r->follows;
}

/* ---- takeover ---- */

/* Lower is better. A replica that the cluster file has removed has the highest rank. */
static int preference(const struct coordinator *c, int placement, const struct map_replica *r)
{
    const bool impaired = report_of(c, placement, r->node).no_room ||
                          (health_is_shared(c) && health_majority_lists(c, r->node, true));
    return (impaired ? 2 * REPLICAS_MAX : 0) + (stays(r) ? r->rank : REPLICAS_MAX);
}

int majority_successor(const struct coordinator *c, int placement, uint32_t usable)
{
    const struct map_placement *p = placement_of(c, placement);
    const hlc_ts best = best_position(c, placement, usable);
    int chosen = -1;
    if (responsive_members(c, p, usable) <= map_members(p) / 2)
        return -1;
    for (int i = 0; i < p->replicas; i++) {
        const struct map_replica *r = &p->replica[i];
        if ((usable >> i & 1) != 0 && r->member && is_near(position_of(c, placement, i), best) &&
            (chosen < 0 ||
             preference(c, placement, r) < preference(c, placement, &p->replica[chosen])))
            chosen = i;
    }
    return chosen;
}

uint32_t majority_incomplete(const struct coordinator *c, int placement)
{
    const struct map_placement *p = placement_of(c, placement);
    uint32_t mask = 0;
    for (int i = 0; i < p->replicas; i++) {
        const struct copied copied = report_of(c, placement, p->replica[i].node);
        mask |= (uint32_t)(copied.stage == COPY_FOLLOWS && copied.upto < p->replica[i].ts) << i;
    }
    return mask;
}

static void end_writes(struct map_replica *r, uint32_t term, struct node_set *close)
{
    r->state = REPLICA_FOLLOWING;
    r->ended = AT_CEILING;
    r->ended_term = term;
    if (!MUTANT(PRIMARY_NOT_CLOSED))
        node_set_add(close, r->node);
}

static void begin_term(struct map *next, struct map_majority *m, bool founded)
{
    m->active = true;
    m->paused = false;
    m->founded = founded;
    m->term = m->changed = next->number + 1;
    m->begins = AT_CEILING;
}

void majority_depose(struct map *next, int placement, int successor, struct node_set *close)
{
    struct map_placement *p = &next->placement[placement];
    struct map_replica *primary = &p->replica[map_primary(p) - p->replica];
    uint32_t term = p->majority.founded ? 0 : p->majority.term;
    if (MUTANT(UNFINISHED_SUCCESSOR_HAS_ALL))
        term = 0;
    end_writes(primary, term, close);
    p->replica[successor].state = REPLICA_FULL;
    begin_term(next, &p->majority, false);
}

bool majority_is_cleared(const struct coordinator *c, int placement)
{
    const struct map_replica *primary = map_primary(placement_of(c, placement));
    return primary != NULL && report_of(c, placement, primary->node).stage == COPY_WHOLE;
}

bool majority_is_stuck(const struct coordinator *c, int placement)
{
    const struct map_replica *primary = map_primary(placement_of(c, placement));
    if (primary == NULL || placement_of(c, placement)->majority.founded ||
        !has_map(c, primary->node) || maps_age_us(c) < STUCK_US)
        return false;
    const enum copy_stage stage = report_of(c, placement, primary->node).stage;
    return stage == COPY_FAR || stage == COPY_FOLLOWS;
}

/* The place of the successor of a primary whose disk is full, or -1. Writes could resume only if a
 * majority has room. A pause is of no use, because the primary might be unable to store it. */
static int successor_with_room(const struct coordinator *c, int placement)
{
    const struct map_placement *p = placement_of(c, placement);
    uint32_t roomy = 0;
    if (MUTANT(FULL_PRIMARY_STAYS))
        return -1;
    for (int i = 0; i < p->replicas; i++)
        roomy |= (uint32_t)!leases_copied(c, p->replica[i].node, placement).no_room << i;
    return majority_successor(c, placement, roomy);
}

int majority_rescuer(const struct coordinator *c, int placement)
{
    const struct map_placement *p = placement_of(c, placement);
    const struct map_replica *primary = map_primary(p);
    if (primary != NULL && leases_copied(c, primary->node, placement).no_room) {
        const int successor = successor_with_room(c, placement);
        if (successor >= 0)
            return successor;
    }
    if (primary == NULL || !majority_is_stuck(c, placement) ||
        responsive_members(c, p, MAJORITY_ANY) <= map_members(p) / 2)
        return -1;
    const hlc_ts best = best_position(c, placement, MAJORITY_ANY);
    const hlc_ts own = report_of(c, placement, primary->node).upto;
    if (best == 0 || best < own || (best == own && maps_age_us(c) < HOPELESS_US))
        return -1;
    int i = 0;
    while (!p->replica[i].member || position_of(c, placement, i) != best)
        i++;
    return i;
}

/* ---- planned changes ---- */

struct planning {
    const struct coordinator *c;
    int placement;
    const struct map_placement *now;
    struct map **next;
    struct node_set *close;
};

/* The placement in the next map, which is made when it is first needed. */
static struct map_placement *edit(const struct planning *p)
{
    if (*p->next == NULL)
        *p->next = map_copy(p->c->maps.map);
    return &(*p->next)->placement[p->placement];
}

/* A pause that was given up is not repeated at once. */
static bool may_pause(const struct coordinator *c)
{
    const enum map_cause cause = c->maps.map->cause;
    return cause == MAP_FIRST || cause == MAP_ORDERED || maps_age_us(c) >= REST_US;
}

static void resume_if_late(const struct planning *p)
{
    if (maps_age_us(p->c) >= PAUSE_US)
        edit(p)->majority.paused = false;
}

/* Whether exactly the participants that the cluster file names are written, and all are full. */
static bool may_begin(const struct planning *p)
{
    for (int i = 0; i < p->now->replicas; i++) {
        const struct map_replica *r = &p->now->replica[i];
        if (stays(r) ? r->state != REPLICA_FULL || leases_lost(p->c, r->node)
                     : replica_written(r->state))
            return false;
    }
    return p->now->majority.wanted;
}

static bool all_have_map(const struct planning *p)
{
    for (int i = 0; i < p->now->replicas; i++)
        if (stays(&p->now->replica[i]) && !has_map(p->c, p->now->replica[i].node))
            return false;
    return true;
}

static void begin_mode(const struct planning *p)
{
    struct map_placement *next = edit(p);
    for (int i = 0; i < next->replicas; i++) {
        struct map_replica *r = &next->replica[i];
        r->member = stays(r);
        if (r->member && r->rank != 0)
            end_writes(r, 0, p->close);
    }
    begin_term(*p->next, &next->majority, true);
}

static void plan_beginning(const struct planning *p)
{
    bool stored = all_have_map(p);
    if (MUTANT(CHANGE_BEFORE_REPORT))
        stored = true;
    if (!p->now->majority.paused) {
        if (may_begin(p) && all_have_map(p) && may_pause(p->c))
            edit(p)->majority.paused = true;
    } else if (!may_begin(p)) {
        edit(p)->majority.paused = false;
    } else if (stored) {
        begin_mode(p);
    } else {
        resume_if_late(p);
    }
}

/* The number of standbys that have every commit up to `ts`, or that are near it. */
static int standbys_at(const struct planning *p, hlc_ts ts, bool or_near)
{
    int n = 0;
    for (int i = 0; i < p->now->replicas; i++) {
        const hlc_ts position = position_of(p->c, p->placement, i);
        n += p->now->replica[i].member && position != 0 &&
             (position >= ts || (or_near && is_near(position, ts)));
    }
    return n;
}

void majority_end(struct map_placement *p)
{
    p->majority = (struct map_majority){.wanted = p->majority.wanted, .id = p->majority.id};
    for (int i = 0; i < p->replicas; i++) {
        p->replica[i].member = false;
        p->replica[i].ended = 0;
        p->replica[i].ended_term = 0;
    }
}

/* The prefix has no commit after `last`, so a standby that has reached it is full. A standby that
 * is behind continues as a follower, and then joins like any other replica. */
static void end_mode(const struct planning *p, hlc_ts last)
{
    struct map_placement *next = edit(p);
    if (MUTANT(STANDBY_FULL_TOO_EARLY))
        last = 1;
    for (int i = 0; i < next->replicas; i++) {
        struct map_replica *r = &next->replica[i];
        const hlc_ts position = position_of(p->c, p->placement, i);
        if (!r->member || r->state == REPLICA_FULL)
            continue;
        if (position != 0 && position >= last) {
            r->state = REPLICA_FULL;
            r->since = (*p->next)->number + 1;
        } else if (position == 0) { /* Its tables may have commits beyond its last position. */
            r->state = REPLICA_OUT;
            r->ts = 0;
        }
    }
    majority_end(next);
}

static void plan_end(const struct planning *p, const struct map_replica *primary,
                     struct copied report)
{
    const int needed = p->now->least > 1 ? p->now->least - 1 : 0;
    const int responsive = responsive_members(p->c, p->now, MAJORITY_ANY) - 1;
    const bool serves = report.stage == COPY_NEAR || report.stage == COPY_WHOLE;
    if (!p->now->majority.paused) {
        const hlc_ts best = best_position(p->c, p->placement, MAJORITY_ANY);
        if (serves && may_pause(p->c) && standbys_at(p, best, true) >= needed) {
            edit(p)->majority.paused = true;
            node_set_add(p->close, primary->node); /* Nothing may stay in doubt during the pause. */
        }
        return;
    }
    const int complete = report.stage == COPY_DRAINED ? standbys_at(p, report.upto, false) : -1;
    if (complete >= needed && (complete >= responsive || maps_age_us(p->c) >= STRAGGLE_US))
        end_mode(p, report.upto);
    else
        resume_if_late(p);
}

/* The place of the standby that should get a planned handover, or -1. The primary gives way if the
 * cluster file removes it or prefers the standby, or if a datacenter reaches only the standby. */
static int better_primary(const struct planning *p, const struct map_replica *primary)
{
    const struct coordinator *c = p->c;
    const bool paused = p->now->majority.paused;
    const int successor = majority_successor(c, p->placement, MAJORITY_ANY);
    if (successor < 0 || !stays(primary))
        return successor >= 0 && stays(&p->now->replica[successor]) ? successor : -1;
    const bool cut_off = (paused || c->now_us - c->health.unheard_us >= STEADY_US) &&
                         replicas_is_cut_off(c, primary->node);
    const hlc_ts best = best_position(c, p->placement, MAJORITY_ANY);
    int chosen = -1;
    for (int i = 0; i < p->now->replicas; i++) {
        const struct map_replica *r = &p->now->replica[i];
        if (r->member && stays(r) && (cut_off || r->rank < primary->rank) &&
            (chosen < 0 || r->rank < p->now->replica[chosen].rank) &&
            is_near(position_of(c, p->placement, i), best) && replicas_all_can_use(c, r->node) &&
            !report_of(c, p->placement, r->node).no_room &&
            (paused || wanted_has_returned(c, r->node, 1)))
            chosen = i;
    }
    return chosen;
}

/* Returns whether a handover is under way. */
static bool plan_handover(const struct planning *p, const struct map_replica *primary, bool serves)
{
    const int successor = better_primary(p, primary);
    const bool paused = p->now->majority.paused;
    if (!paused && successor >= 0 && serves && may_pause(p->c)) {
        edit(p)->majority.paused = true;
        return true;
    }
    bool stored = has_map(p->c, primary->node);
    if (MUTANT(CHANGE_BEFORE_REPORT))
        stored = true;
    if (paused && successor >= 0 && stored) {
        edit(p);
        majority_depose(*p->next, p->placement, successor, p->close);
    } else if (paused) {
        resume_if_late(p);
    }
    return paused;
}

/* The place of a replica that may become a standby or cease to be one, or -1. Standbys are added
 * first, so the prefix never has fewer members than the cluster file names. */
static int member_to_change(const struct planning *p)
{
    const hlc_ts best = best_position(p->c, p->placement, MAJORITY_ANY);
    const int members = map_members(p->now);
    const int responsive = responsive_members(p->c, p->now, MAJORITY_ANY);
    int named = 0, leaves = -1;
    for (int i = 0; i < p->now->replicas; i++) {
        const struct map_replica *r = &p->now->replica[i];
        const int remain = responsive - !leases_lost(p->c, r->node);
        named += stays(r);
        if (stays(r) && !r->member && is_near(position_of(p->c, p->placement, i), best) &&
            responsive + 1 > (members + 1) / 2)
            return i;
        if (!stays(r) && r->member && r->state != REPLICA_FULL && remain > (members - 1) / 2 &&
            (leaves < 0 || leases_lost(p->c, r->node)))
            leaves = i;
    }
    return members > named ? leaves : -1;
}

static void plan_members(const struct planning *p)
{
    const int i = member_to_change(p);
    if (i < 0)
        return;
    struct map_placement *next = edit(p);
    struct map_replica *r = &next->replica[i];
    r->member = !r->member;
    r->ended = 0;
    r->ended_term = 0;
    if (r->member) /* A mere follower may have listed earlier commits under other txids. */
        r->ts = AT_CEILING;
    else if (position_of(p->c, p->placement, i) == 0)
        *r = (struct map_replica){.node = r->node, .going = r->going, .follows = r->follows};
    next->majority.changed = (*p->next)->number + 1;
}

void majority_plan(const struct coordinator *c, int placement, struct map **next,
                   struct node_set *close)
{
    const struct planning p = {c, placement, placement_of(c, placement), next, close};
    const struct map_replica *primary = map_primary(p.now);
    if (!majority_is_involved(&p.now->majority))
        return;
    if (primary == NULL) {
        plan_beginning(&p);
        return;
    }
    const struct copied report = report_of(c, placement, primary->node);
    bool settled = report.stage == COPY_WHOLE;
    const bool serves = settled || report.stage == COPY_NEAR;
    if (MUTANT(MEMBERS_CHANGE_UNREPORTED))
        settled = true;
    if (!p.now->majority.wanted)
        plan_end(&p, primary, report);
    else if (!plan_handover(&p, primary, serves) && settled)
        plan_members(&p);
}

static void date(hlc_ts *ts, hlc_ts ceiling)
{
    if (*ts == AT_CEILING)
        *ts = ceiling;
}

void majority_date(struct map *m)
{
    for (int p = 0; p < m->placements; p++) {
        date(&m->placement[p].majority.begins, m->ceiling);
        for (int i = 0; i < m->placement[p].replicas; i++) {
            date(&m->placement[p].replica[i].ended, m->ceiling);
            date(&m->placement[p].replica[i].ts, m->ceiling);
        }
    }
}
