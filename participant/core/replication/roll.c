/* A caller: renews the leases of its members with one message to each coordinator
 * (docs/internals/reconfiguration.md, "Lease groups"). What a member does is in lease.c.
 *
 *   ROLL_CALL to each member -> their ROLL_HERE -> ROLL to each coordinator -> their ROLL_LEASES,
 *   which the next ROLL_CALL passes on
 *
 * A member counts its lease from its ROLL_HERE, so each grant must be later than that
 * (tests/model/roll.pml):
 *
 *   R1  no ROLL_HERE is taken once ROLL has left
 *   R2  only an answer to that very ROLL counts
 *   R3  and only for the members that it lists */
#include "participant/core/replication/roll.h"

#include <sys/param.h>

#include "participant/core/participant.h"

#define GATHER_US 100000u /* for members that are silent; the others answer at once */
#define SLEW_US   10000u  /* by so much a round may be shorter or longer */

/* Callers call at the same moments of the wall clock: to wake costs a coordinator more than to
 * answer. How long after the last of these that is. */
static uint64_t phase_us(const struct participant *p, uint64_t at_us)
{
    return (p->wall_ms * 1000 + at_us - p->now_us) % LEASE_ASK_US;
}

/* A round later, and nearer to such a moment. Leases count on the length of a round, whatever the
 * wall clock does. */
static uint64_t next_call_us(const struct participant *p)
{
    uint64_t at_us = p->rolls.round.called_us + LEASE_ASK_US, late_us = phase_us(p, at_us);
    if (late_us < LEASE_ASK_US / 2)
        return at_us - MIN(late_us, SLEW_US);
    return at_us + MIN(LEASE_ASK_US - late_us, SLEW_US);
}

void roll_map_came(struct participant *p)
{
    p->rolls.round = (struct roll){.sent_us = UINT64_MAX};
    if (p->config.members.n == 0)
        timer_clear(&p->timers, &p->rolls.timer);
    else
        timer_set(&p->timers, &p->rolls.timer, p->now_us + LEASE_ASK_US - phase_us(p, p->now_us));
}

/* Its next start has another clock. */
void roll_peer_down(struct participant *p, node_id node)
{
    int i = participants_index(&p->config.members, node);
    if (i >= 0)
        p->rolls.round.here_us[i] = 0;
}

/* With the least of what the coordinators have granted to it. */
static void call(struct participant *p, int member)
{
    const struct roll *r = &p->rolls.round;
    node_id node = p->config.members.id[member];
    struct msg *m = msg_new(MSG_ROLL_CALL, NULL);
    struct msg_lease *lease = &m->roll.lease;
    *lease = (struct msg_lease){.map = p->map->number, .sent_us = r->here_us[member]};
    for (int i = 0; i < p->config.coordinators && lease->sent_us != 0; i++) {
        const struct msg_roll *answer = &r->answer[i];
        if (participants_index(&answer->nodes, node) < 0)
            continue;
        if (m->roll.nodes.n == 0 || answer->lease.lease_us < lease->lease_us)
            lease->lease_us = answer->lease.lease_us;
        if (m->roll.nodes.n == 0 || answer->lease.ceiling < lease->ceiling)
            lease->ceiling = answer->lease.ceiling;
        m->roll.nodes.id[m->roll.nodes.n++] = p->config.coordinator[i];
    }
    participant_send(p, node, m);
}

static void call_all(struct participant *p)
{
    uint64_t called = 0;
    for (int i = 0; i < p->config.members.n; i++) {
        node_id node = p->config.members.id[i];
        if (p->up[node] == 0)
            continue;
        call(p, i);
        called |= UINT64_C(1) << i;
    }
    p->rolls.round = (struct roll){.called_us = p->now_us, .awaited = called};
    timer_set(&p->timers, &p->rolls.timer, p->now_us + GATHER_US);
}

static void send_roll(struct participant *p)
{
    struct roll *r = &p->rolls.round;
    struct msg *m = msg_new(MSG_ROLL, NULL);
    r->sent_us = p->now_us;
    m->roll.lease =
        (struct msg_lease){.map = p->map->number, .sent_us = r->sent_us, .ceiling = r->ceiling};
    for (int i = 0; i < p->config.members.n; i++)
        if (r->here_us[i] != 0)
            m->roll.nodes.id[m->roll.nodes.n++] = p->config.members.id[i];
    for (int i = 0; i < p->config.coordinators && m->roll.nodes.n > 0; i++)
        if (p->up[p->config.coordinator[i]] != 0)
            participant_send(p, p->config.coordinator[i], msg_ref(m));
    msg_unref(m);
    lease_ask(p); /* its own goes in the same packets */
    lease_await_roll(p);
    timer_set(&p->timers, &p->rolls.timer, next_call_us(p));
}

void roll_timer(struct participant *p)
{
    if (p->rolls.round.sent_us == 0)
        send_roll(p);
    else
        call_all(p);
}

void roll_here_message(struct participant *p, const struct event *e)
{
    const struct msg_lease *here = &e->msg->roll.lease;
    struct roll *r = &p->rolls.round;
    int i = participants_index(&p->config.members, e->from.node);
    if (i < 0 || here->map != p->map->number || r->sent_us != 0)
        return;
    r->here_us[i] = here->sent_us;
    if (here->ceiling > r->ceiling)
        r->ceiling = here->ceiling;
    r->awaited &= ~(UINT64_C(1) << i);
    if (r->awaited == 0)
        send_roll(p);
}

void roll_leases_message(struct participant *p, const struct event *e)
{
    const struct msg_roll *answer = &e->msg->roll;
    int i = participant_coordinator_index(p, e->from.node);
    if (i >= 0 && answer->lease.map == p->map->number &&
        answer->lease.sent_us == p->rolls.round.sent_us)
        p->rolls.round.answer[i] = *answer;
}
