#include "clients/c/group/combiner.h"
#include "tests/sim/databases/seed.h"
#include "tests/sim/databases/world.h"

#define MEMBERS      200
#define KEYS         400
#define QUEUE_US_MAX 20000u
#define SENDS_MAX    7

struct caller {
    struct member member;
    uint8_t route;
    bool fails, waiting, may_have_committed;
    int sends;
    uint64_t queued_us; /* It is 0 unless the member is in a queue. */
};

struct flight {
    struct group *group;
    uint64_t ends_us;
};

struct cluster_model {
    uint64_t now_us;
    struct combiner combiner;
    struct caller caller[MEMBERS];
    int flights;
    struct flight flight[MEMBERS * SENDS_MAX];
    assent_status status; /* That of the group that is ending, or ASSENT_UNKNOWN. */
};

static struct caller *caller_at(const struct group *g, uint32_t index)
{
    return (struct caller *)g->member[index];
}

static void on_send(void *arg, struct group *g)
{
    struct cluster_model *m = arg;
    for (uint32_t i = 0; i < g->n; i++) {
        struct caller *c = caller_at(g, i);
        require(c->waiting, NULL, "a member is sent after its answer");
        require(!c->may_have_committed, NULL, "a member can commit twice");
        require(++c->sends <= SENDS_MAX, NULL, "a member is sent too often");
        require(c->route == caller_at(g, 0)->route && g->n <= c->member.most, NULL,
                "a member is in a group that it does not fit");
        require(g->n == 1 || 2 * g->decide_by_us <= m->now_us + c->member.deadline_us, NULL,
                "a group can use up a member's time");
        require(m->now_us - c->queued_us <= QUEUE_US_MAX, NULL, "a member waits for too long");
        for (uint32_t k = 0; k < i; k++)
            require(caller_at(g, k)->member.key[0].hash != c->member.key[0].hash, NULL,
                    "members share a key");
    }
    m->flight[m->flights++] = (struct flight){g, m->now_us + below(one_in(12) ? 5000000 : 9000)};
}

static void on_answer(void *arg, struct group *g, uint32_t index)
{
    struct cluster_model *m = arg;
    struct caller *c = caller_at(g, index);
    require(c->waiting, NULL, "a member is answered twice");
    require(g->n == 1 || m->status == ASSENT_OK || assent_maybe_committed(m->status), NULL,
            "a member gets the error of its group");
    require(g->n == 1 || m->now_us <= c->member.deadline_us, NULL, "a member misses its deadline");
    c->waiting = false;
}

static void land(struct cluster_model *m, int index)
{
    static const assent_status faults[] = {ASSENT_UNKNOWN, ASSENT_EXPIRED, ASSENT_CONFLICT,
                                           ASSENT_UNREACHABLE, ASSENT_TIMED_OUT};
    struct group *g = m->flight[index].group;
    const struct member *culprit = NULL;
    m->flight[index] = m->flight[--m->flights];
    m->status = one_in(5) ? faults[below(5)] : ASSENT_OK;
    for (uint32_t i = 0; i < g->n && m->status == ASSENT_OK; i++) {
        if (caller_at(g, i) == NULL || !caller_at(g, i)->fails)
            continue;
        m->status = ASSENT_CHECK_FAILED;
        culprit = one_in(4) ? NULL : g->member[one_in(4) ? 0 : i];
    }
    for (uint32_t i = 0; i < g->n; i++) {
        if (caller_at(g, i) == NULL)
            continue;
        caller_at(g, i)->may_have_committed =
            m->status == ASSENT_OK || assent_maybe_committed(m->status);
        caller_at(g, i)->queued_us = m->now_us;
    }
    combiner_ended(&m->combiner, g, m->status, culprit, m->now_us);
    m->status = ASSENT_UNKNOWN;
}

static void arrive(struct cluster_model *m, struct caller *c)
{
    c->member.deadline_us = m->now_us + MEMBER_LEFT_US_MIN + below(3000000);
    c->member.most = one_in(10) ? 4 : GROUP_MEMBERS_MAX;
    c->member.key[c->member.keys++].hash = below(KEYS);
    c->route = one_in(4);
    c->fails = one_in(12);
    c->queued_us = m->now_us;
    c->waiting = combiner_add(&m->combiner, &c->member, bytes_of(&c->route, 1));
}

void combiner_simulate(void)
{
    struct cluster_model *m = xcalloc(1, sizeof *m);
    uint64_t arrival_us = m->now_us = 1;
    m->status = ASSENT_UNKNOWN;
    combiner_init(&m->combiner, &(struct combiner_host){m, on_send, on_answer});
    for (int arrived = 0;;) {
        const uint64_t tick_us = combiner_deadline(&m->combiner);
        uint64_t next_us = arrival_us < tick_us ? arrival_us : tick_us;
        int landing = -1;
        for (int i = 0; i < m->flights; i++)
            if (m->flight[i].ends_us < next_us)
                next_us = m->flight[landing = i].ends_us;
        if (next_us == TIMERS_NEVER)
            break;
        m->now_us = next_us > m->now_us ? next_us : m->now_us;
        if (landing >= 0) {
            land(m, landing);
        } else if (next_us == tick_us) {
            combiner_tick(&m->combiner, m->now_us);
        } else {
            arrive(m, &m->caller[arrived++]);
            arrival_us = arrived == MEMBERS ? TIMERS_NEVER : m->now_us + below(600);
        }
    }
    for (const struct caller *c = m->caller; c < m->caller + MEMBERS; c++)
        require(!c->waiting, NULL, "a member is never answered");
    require(m->combiner.counts.groups > 0, NULL, "nothing is combined");
    require(m->combiner.keys == NULL, NULL, "a key stays reserved");
    combiner_free(&m->combiner);
    free(m);
}
