/* Routes transactions around a failed link or a slow coordinator, without changing the map.
 *
 * A coordinator that cannot use a participant sends the client to one that can (DETOUR). A leader
 * tells the participants which acceptors are late for it (HEALTH), and asks for a vote again if its
 * acceptance is overdue (VOTE_ASK). */
#include "coordinator/core/txn.h"

#include <sys/param.h>

#include "lib/protocol/health.h"

/* How long a client follows a DETOUR. Its next COMMIT here renews the advice, which costs little if
 * that is refused at once, and more if it is led slowly. */
#define DETOUR_REFUSED_MS 1000u
#define DETOUR_LED_MS     5000u
#define DETOUR_BRIEF_MS   300u

#define TELL_US           400000u /* a participant remembers the list for longer than this */
#define PATIENCE_US       150000u /* for the acceptors' disks, in addition to two round trips */
#define RTT_UNMEASURED_US 200000u

/* Whether the leader has the vote of the participant with this index, and enough other acceptors
 * have accepted it. */
static bool is_accepted(const struct coordinator *c, const struct txn *t, int i)
{
    const struct lead_part *part = &t->lead->part[i];
    return part->vote.kind != VOTE_NONE &&
           __builtin_popcountll(part->acceptors | UINT64_C(1) << c->self_index) >= quorum(c);
}

/* ---- the home coordinator ---- */

/* The nearest coordinator that can lead a transaction with these participants, or 0. */
static node_id better_home(const struct coordinator *c, const struct participants *participants)
{
    const struct health_report *own = health_report_of(c, c->self_index);
    int best = -1;
    if (MUTANT(NO_DETOUR))
        return 0;
    for (int i = 0; i < c->config.coordinators; i++) {
        bool fits = i != c->self_index && !health_lists(own, c->config.coordinator[i]) &&
                    health_can_lead(c, i);
        for (int k = 0; fits && k < participants->n; k++)
            fits = health_serves(health_report_of(c, i), participants->id[k]);
        if (fits && (best < 0 || c->health.peer[i].baseline_us < c->health.peer[best].baseline_us))
            best = i;
    }
    return best < 0 ? 0 : c->config.coordinator[best];
}

/* `for_all`: this coordinator is the problem, whatever the participants are. */
static void send_detour(struct coordinator *c, struct addr client, node_id home, bool for_all,
                        uint32_t valid_ms)
{
    const struct health_report *own = health_report_of(c, c->self_index);
    struct node_set unusable = own->unheard;
    struct msg *m = msg_new(MSG_DETOUR, NULL);
    node_set_join(&unusable, &own->slow);
    node_set_join(&unusable, &own->unbacked);
    m->detour.home = home;
    m->detour.valid_ms = valid_ms;
    m->detour.participants = for_all ? NULL : node_set_list(&unusable);
    effect_send(c->effects, client, m);
    c->stats.detours++;
}

void routes_recommend_any(struct coordinator *c, struct addr client)
{
    if (!MUTANT(ISOLATED_HOME_IS_KEPT))
        send_detour(c, client, 0, true, DETOUR_REFUSED_MS);
}

/* Whether a transaction that this coordinator leads would wait for the participant in vain. */
static bool is_out_of_reach(const struct coordinator *c, const struct txid *txid, node_id node)
{
    const struct health_report *own = health_report_of(c, c->self_index);
    return c->is_participant[node] &&
           (leases_lost(c, node) || (txid_route(txid) == 0 && node_set_has(&own->unbacked, node)));
}

/* An impaired coordinator may be unable to store the map that has dropped one of the participants.
 * Any coordinator that can lead gives the client that map. */
static node_id home_with_map(struct coordinator *c, const struct participants *participants)
{
    const node_id home = better_home(c, participants);
    return home != 0 ? home : better_home(c, &(struct participants){0});
}

/* Returns whether another coordinator was recommended. */
static bool detour_for_map(struct coordinator *c, const struct event *e)
{
    if (!c->maps.freezes && c->maps.adopting == NULL)
        return false;
    if (MUTANT(IMPAIRED_HOME_IS_KEPT))
        return false;
    const node_id home = home_with_map(c, &e->msg->commit.participants);
    if (home != 0)
        send_detour(c, e->from, home, true, DETOUR_LED_MS);
    return home != 0;
}

/* One slow write that is over must not cost the client a wide-area round trip for seconds. */
static bool had_one_slow_write(const struct coordinator *c)
{
    const int seconds = __builtin_popcount(health_late_seconds(c, c->config.self));
    return (seconds == 1 || seconds == 2) && c->health.log_wait_us < health_late_us(c) &&
           c->health.node[c->config.self].last.kind == TROUBLE_SLOW_DISK;
}

/* A slow participant is no reason to refuse, because it can still commit. */
node_id routes_admit(struct coordinator *c, const struct event *e)
{
    const struct participants *participants = &e->msg->commit.participants;
    const struct health_report *own = health_report_of(c, c->self_index);
    bool impaired = txid_route(&e->msg->head.txid) == 0 && !health_can_lead(c, c->self_index);
    bool slow = false;
    node_id lost = 0;
    if (impaired && detour_for_map(c, e))
        return 0;
    for (int i = 0; i < participants->n; i++) {
        node_id node = participants->id[i];
        if (is_out_of_reach(c, &e->msg->head.txid, node))
            lost = node;
        if (lost == node && coordinator_trouble(c, node, c->now_us).kind == TROUBLE_STALLED_DISK)
            return node;
        slow |= node_set_has(&own->slow, node);
    }
    node_id home = lost != 0 || slow || impaired ? better_home(c, participants) : 0;
    if (home == 0)
        return 0;
    const uint32_t led_ms = !slow && had_one_slow_write(c) ? DETOUR_BRIEF_MS : DETOUR_LED_MS;
    send_detour(c, e->from, home, impaired, lost != 0 ? DETOUR_REFUSED_MS : led_ms);
    return lost;
}

bool routes_misses_map(const struct coordinator *c, const struct txid *txid)
{
    return txid_route(txid) == 0 && c->maps.adopting != NULL &&
           !node_set_empty(&c->maps.more_from) && !health_can_lead(c, c->self_index);
}

/* A participant that is out of reach and whose vote is not accepted yet, or 0. */
static node_id awaits_lost(const struct coordinator *c, const struct txn *t)
{
    for (int i = 0; i < t->participants.n; i++)
        if (is_out_of_reach(c, &t->head.txid, t->participants.id[i]) && !is_accepted(c, t, i))
            return t->participants.id[i];
    return 0;
}

/* If no map will drop such a participant, or this coordinator cannot store that map, the
 * transaction would wait until its deadline. The leader cannot abort it alone: it recovers it, as
 * it would at the deadline. */
void routes_give_up(struct coordinator *c)
{
    const bool cannot_store_map =
        c->maps.adopting != NULL && c->health.log_wait_us >= HEALTH_STALLED_US;
    struct txn *t, *next;
    if (MUTANT(WAITS_FOR_THE_UNREACHABLE))
        return;
    TAILQ_FOREACH_SAFE (t, &c->open, link, next) {
        if ((t->state != TXN_COLLECTING && t->state != TXN_ONE_PHASE) ||
            t->lead->gave_up != ASSENT_OK)
            continue;
        if (cannot_store_map && (routes_misses_map(c, &t->head.txid) ||
                                 map_closes(c->maps.adopting, &t->head, &t->participants))) {
            t->lead->gave_up = ASSENT_MAP_CHANGED;
            recovery_start(c, t);
            continue;
        }
        node_id lost = awaits_lost(c, t);
        if (lost == 0)
            continue;
        const node_id home = cannot_store_map ? home_with_map(c, &t->participants)
                                              : better_home(c, &t->participants);
        if (home == 0)
            continue;
        t->lead->gave_up = ASSENT_UNREACHABLE;
        t->lead->culprit = lost;
        send_detour(c, (struct addr){0, t->lead->conn}, home, false, DETOUR_REFUSED_MS);
        if (t->state == TXN_ONE_PHASE) /* Only the participant knows the outcome. */
            answer_elsewhere(c, t);
        else
            recovery_start(c, t);
    }
}

/* ---- the acceptors ---- */

void routes_tell_acceptors(struct coordinator *c, node_id participant)
{
    const struct health_report *own = health_report_of(c, c->self_index);
    struct health_node *n = &c->health.node[participant];
    struct node_set late = {0};
    if (MUTANT(LATE_ACCEPTORS_NOT_AVOIDED))
        return;
    if (c->now_us - n->told_us < TELL_US)
        return;
    n->told_us = c->now_us;
    for (int i = 0; i < c->config.coordinators; i++)
        node_set_put(&late, c->config.coordinator[i], health_lists(own, c->config.coordinator[i]));
    struct msg *m = msg_new(MSG_HEALTH, NULL);
    m->health.slow = node_set_list(&late);
    effect_send(c->effects, addr_node(participant), m);
}

uint64_t routes_patience_us(const struct coordinator *c)
{
    uint32_t farthest_us = 0;
    for (int i = 0; i < c->config.coordinators; i++) {
        uint32_t rtt_us = c->health.peer[i].rtt_us;
        if (i != c->self_index && c->up[c->config.coordinator[i]] != 0)
            farthest_us = MAX(farthest_us, rtt_us == 0 ? RTT_UNMEASURED_US : rtt_us);
    }
    return 2 * (uint64_t)farthest_us + PATIENCE_US + backlog_wait_us(c->leading);
}

void routes_ask_votes(struct coordinator *c, struct txn *t)
{
    if (MUTANT(VOTES_NOT_ASKED_AGAIN))
        return;
    for (int i = 0; i < t->participants.n; i++) {
        node_id node = t->participants.id[i];
        if (__builtin_popcountll(t->lead->part[i].acceptors) >= quorum(c))
            continue;
        coordinator_send(c, node, msg_new(MSG_VOTE_ASK, &t->head));
        c->stats.votes_asked++;
    }
}
