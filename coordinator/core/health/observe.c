/* What this coordinator observes of the other nodes.
 *
 * Every delay marks the current second as late for its node. A participant is slow when it was late
 * in several of the last eight seconds, and stays slow until it has been punctual for eight. This
 * one rule covers a slow link, a slow disk, repeated pauses and a link that flaps. Avoiding a
 * coordinator costs nothing, so a coordinator is also listed for a second after a single delay. */
#include "coordinator/core/txn.h"

#include "lib/protocol/health.h"

#define SECOND_US 1000000u
/* A participant is reported before it counts as lost, so that the reports have arrived by then. */
#define UNHEARD_US   (LEASE_LOST_US - LEASE_ASK_US)
#define LATE_SECONDS 3 /* of the last eight, */
#define LATE_SPAN    4 /* spread over at least this many */
/* Below this round trip between datacenters, a vote's detour is not worth a replica. */
#define DETOUR_RTT_US 20000u

uint32_t health_late_us(const struct coordinator *c)
{
    uint32_t ms = c->config.slow_replica_ms;
    return (ms == 0 || ms == SLOW_REPLICA_OFF ? SLOW_REPLICA_MS_DEFAULT : ms) * 1000;
}

static uint8_t late_at(const struct health_node *n, uint64_t now_us)
{
    uint64_t passed = now_us / SECOND_US - n->second;
    return (uint8_t)(passed >= 8 ? 0 : n->late << passed);
}

uint8_t health_late_seconds(const struct coordinator *c, node_id node)
{
    return late_at(&c->health.node[node], c->now_us);
}

bool health_is_persistent(uint8_t seconds)
{
    if (MUTANT(ONE_DELAY_IS_SLOW))
        return seconds != 0;
    return __builtin_popcount(seconds) >= LATE_SECONDS &&
           32 - __builtin_clz(seconds) - __builtin_ctz(seconds) >= LATE_SPAN;
}

static bool is_slow(const struct health_node *n, uint64_t now_us)
{
    return n->slow && late_at(n, now_us) != 0;
}

static void mark_late(struct health_node *n, uint64_t now_us)
{
    bool was_slow = is_slow(n, now_us);
    n->late = late_at(n, now_us) | 1;
    n->second = now_us / SECOND_US;
    n->slow = was_slow || health_is_persistent(n->late);
}

void health_observe(struct coordinator *c, node_id node, enum trouble_kind kind, uint64_t delay_us)
{
    struct health_node *n = &c->health.node[node];
    bool failure = kind == TROUBLE_STALLED_DISK || kind == TROUBLE_UNANSWERED;
    if (!failure && delay_us < health_late_us(c))
        return;
    n->last = (struct node_trouble){kind, elapsed_us(0, delay_us) / 1000};
    n->last_us = c->now_us;
    /* A node whose disk hangs is lost, and may return as soon as the disk works. A link that is
     * silent again and again is most likely losing packets. */
    bool late = kind != TROUBLE_STALLED_DISK;
    if (MUTANT(UNANSWERED_IS_NOT_LATE))
        late = !failure;
    if (late)
        mark_late(n, c->now_us);
}

void health_participant_message(struct coordinator *c, const struct event *e)
{
    const struct msg_health *m = &e->msg->health;
    node_id node = e->from.node;
    c->health.node[node].waives = m->failure != HEALTH_WORKING;
    if (m->failure == HEALTH_STALLED) {
        health_observe(c, node, TROUBLE_STALLED_DISK, m->disk_us);
    } else if (m->failure == HEALTH_UNANSWERED) {
        health_observe(c, node, TROUBLE_UNANSWERED, c->now_us - c->maps.heard_us[node]);
    } else {
        health_observe(c, node, TROUBLE_SLOW_LINK, m->link_us);
        health_observe(c, node, TROUBLE_SLOW_DISK, m->disk_us);
        /* Last, because a pause also makes the link and the disk seem slow. */
        health_observe(c, node, TROUBLE_INTERRUPTED, m->paused_us);
    }
}

bool health_lease_asked(struct coordinator *c, node_id node)
{
    struct health_node *n = &c->health.node[node];
    bool waives = n->waives;
    n->waives = false;
    return !waives;
}

static bool was_just_late(const struct health_node *n, uint64_t now_us)
{
    return n->last.kind != TROUBLE_NONE && now_us - n->last_us < SECOND_US;
}

/* When another coordinator last answered, corrected so that the limits for a report every
 * LEASE_ASK_US also apply to a longer period. */
static uint64_t answered_us(const struct coordinator *c, int coordinator, uint64_t now_us)
{
    uint64_t at_us = c->health.peer[coordinator].answered_us + c->health.period_us - LEASE_ASK_US;
    return at_us < now_us ? at_us : now_us;
}

static void assess_coordinators(const struct coordinator *c, struct health_report *report)
{
    for (int i = 0; i < c->config.coordinators; i++) {
        node_id node = c->config.coordinator[i];
        const struct health_node *n = &c->health.node[node];
        bool other = i != c->self_index;
        uint64_t quiet_us = other ? c->now_us - answered_us(c, i, c->now_us) : 0;
        if (other && (c->up[node] == 0 || quiet_us >= UNHEARD_US))
            node_set_add(&report->unheard, node);
        else if (quiet_us >= LEASE_ASK_US + health_late_us(c) || was_just_late(n, c->now_us) ||
                 is_slow(n, c->now_us))
            node_set_add(&report->slow, node);
    }
}

/* With three coordinators, a vote needs one acceptor besides the leader, and only the one in the
 * participant's datacenter adds no delay. While that one's disk hangs, the vote travels through the
 * third datacenter, so the participant counts as late. A coordinator that is merely down does not
 * have this effect, because a restart or an upgrade should not cost a replica. */
static void observe_detoured_votes(struct coordinator *c, const struct health_report *report)
{
    const struct coordinator_files *files = c->config.files;
    if (c->config.coordinators != 3 || files == NULL || files->are_neighbors == NULL ||
        c->config.slow_replica_ms == SLOW_REPLICA_OFF)
        return;
    if (MUTANT(DETOURED_VOTES_ARE_PROMPT))
        return;
    for (int step = 1; step <= 2; step++) {
        int third = (c->self_index + 3 - step) % 3;
        node_id hung = c->config.coordinator[(c->self_index + step) % 3];
        node_id other = c->config.coordinator[third];
        const struct health_node *h = &c->health.node[hung];
        uint32_t rtt_us = c->health.peer[third].baseline_us;
        if (h->last.kind != TROUBLE_STALLED_DISK || !was_just_late(h, c->now_us) ||
            rtt_us < DETOUR_RTT_US || health_lists(report, other) ||
            files->are_neighbors(files->arg, hung, other) ||
            files->are_neighbors(files->arg, hung, c->config.self))
            continue;
        for (node_id node = 1; node <= c->health.last_participant; node++) {
            struct health_node *n = &c->health.node[node];
            if (!c->is_participant[node] || !files->are_neighbors(files->arg, hung, node))
                continue;
            if (!was_just_late(n, c->now_us)) /* A trouble of its own is the better explanation. */
                n->last = (struct node_trouble){TROUBLE_NO_ACCEPTOR, rtt_us / 2000};
            mark_late(n, c->now_us);
        }
    }
}

static void assess_backing(const struct coordinator *c, struct health_report *report)
{
    const struct health_report *acceptor[COORDINATORS_MAX];
    struct node_set doubted = {0};
    int n = 0;
    if (MUTANT(BACKING_NOT_ASSESSED))
        return;
    for (int i = 0; i < c->config.coordinators; i++) {
        if (health_lists(report, c->config.coordinator[i]))
            continue;
        acceptor[n] = i == c->self_index ? report : &c->health.peer[i].report;
        node_set_join(&doubted, &acceptor[n]->unheard);
        node_set_join(&doubted, &acceptor[n++]->slow);
    }
    if (n < quorum(c) || node_set_empty(&doubted))
        return; /* Without a majority of acceptors, no single participant is the problem. */
    for (node_id node = 1; node <= c->health.last_participant; node++) {
        if (!c->is_participant[node] || !node_set_has(&doubted, node) || health_lists(report, node))
            continue;
        int backing = 0;
        for (int i = 0; i < n; i++)
            backing += !health_lists(acceptor[i], node);
        node_set_put(&report->unbacked, node, backing < quorum(c));
    }
}

bool health_assess(struct coordinator *c)
{
    struct health *h = &c->health;
    struct health_report report = {0}, *own = &h->peer[c->self_index].report;
    health_observe(c, c->config.self,
                   h->log_wait_us >= HEALTH_STALLED_US ? TROUBLE_STALLED_DISK : TROUBLE_SLOW_DISK,
                   h->disk_us);
    h->disk_us = h->log_wait_us;
    assess_coordinators(c, &report);
    h->late_acceptors = !node_set_empty(&report.unheard) || !node_set_empty(&report.slow);
    observe_detoured_votes(c, &report);
    for (node_id node = 1; node <= h->last_participant; node++) {
        if (!c->is_participant[node])
            continue;
        if (c->now_us - c->maps.heard_us[node] >= UNHEARD_US)
            node_set_add(&report.unheard, node);
        else if (is_slow(&h->node[node], c->now_us))
            node_set_add(&report.slow, node);
    }
    assess_backing(c, &report);
    h->troubled = !node_set_empty(&report.unheard) || !node_set_empty(&report.slow) ||
                  !node_set_empty(&report.unbacked);
    bool changed = memcmp(own, &report, sizeof report) != 0;
    *own = report;
    return changed;
}

bool coordinator_hears_hung_disk(const struct coordinator *c, node_id participant)
{
    const struct health_node *n = &c->health.node[participant];
    return c->is_participant[participant] && n->last.kind == TROUBLE_STALLED_DISK &&
           n->last_us >= c->maps.heard_us[participant];
}

struct node_trouble coordinator_trouble(const struct coordinator *c, node_id node, uint64_t now_us)
{
    const struct health_node *n = &c->health.node[node];
    int i = coordinator_index(c, node);
    bool failure = n->last.kind == TROUBLE_STALLED_DISK || n->last.kind == TROUBLE_UNANSWERED;
    if (!c->member || leases_unused_by(c, node))
        return (struct node_trouble){0};
    if (failure && was_just_late(n, now_us))
        return n->last;
    uint64_t heard_us = i < 0                ? c->maps.heard_us[node]
                        : i == c->self_index ? now_us
                                             : answered_us(c, i, now_us);
    if (now_us - heard_us >= LEASE_LOST_US)
        return (struct node_trouble){TROUBLE_UNHEARD, elapsed_us(heard_us, now_us) / 1000};
    return is_slow(n, now_us) && !failure ? n->last : (struct node_trouble){0};
}
