/* Runs the client's combiner against a cluster that aborts, stalls and loses groups at random. */
#include "clients/c/group/combiner.h"
#include "tests/sim/database/world.h"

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
    struct world *w;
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
    struct world *w = m->w;
    for (uint32_t i = 0; i < g->n; i++) {
        struct caller *c = caller_at(g, i);
        require(w, c->waiting, "a member is sent after its answer");
        require(w, !c->may_have_committed, "a member can commit twice");
        require(w, ++c->sends <= SENDS_MAX, "a member is sent too often");
        require(w, c->route == caller_at(g, 0)->route && g->n <= c->member.most,
                "a member is in a group that it does not fit");
        require(w, g->n == 1 || 2 * g->decide_by_us <= w->now_us + c->member.deadline_us,
                "a group can use up a member's time");
        require(w, w->now_us - c->queued_us <= QUEUE_US_MAX, "a member waits for too long");
        for (uint32_t k = 0; k < i; k++)
            require(w, caller_at(g, k)->member.key[0].hash != c->member.key[0].hash,
                    "members share a key");
    }
    m->flight[m->flights++] =
        (struct flight){g, w->now_us + prng_below(&w->prng, one_in(w, 12) ? 5000000 : 9000)};
}

static void on_answer(void *arg, struct group *g, uint32_t index)
{
    struct cluster_model *m = arg;
    struct caller *c = caller_at(g, index);
    require(m->w, c->waiting, "a member is answered twice");
    require(m->w, g->n == 1 || m->status == ASSENT_OK || assent_maybe_committed(m->status),
            "a member gets the error of its group");
    require(m->w, g->n == 1 || m->w->now_us <= c->member.deadline_us,
            "a member misses its deadline");
    c->waiting = false;
}

static void land(struct cluster_model *m, int index)
{
    static const assent_status faults[] = {ASSENT_UNKNOWN, ASSENT_EXPIRED, ASSENT_CONFLICT,
                                           ASSENT_UNREACHABLE, ASSENT_TIMED_OUT};
    struct group *g = m->flight[index].group;
    const struct member *culprit = NULL;
    m->flight[index] = m->flight[--m->flights];
    m->status = one_in(m->w, 5) ? faults[prng_below(&m->w->prng, 5)] : ASSENT_OK;
    for (uint32_t i = 0; i < g->n && m->status == ASSENT_OK; i++) {
        if (caller_at(g, i) == NULL || !caller_at(g, i)->fails)
            continue;
        m->status = ASSENT_CHECK_FAILED;
        culprit = one_in(m->w, 4) ? NULL : g->member[one_in(m->w, 4) ? 0 : i];
    }
    for (uint32_t i = 0; i < g->n; i++) {
        if (caller_at(g, i) == NULL)
            continue;
        caller_at(g, i)->may_have_committed =
            m->status == ASSENT_OK || assent_maybe_committed(m->status);
        caller_at(g, i)->queued_us = m->w->now_us;
    }
    combiner_ended(&m->combiner, g, m->status, culprit, m->w->now_us);
    m->status = ASSENT_UNKNOWN;
}

static void arrive(struct cluster_model *m, struct caller *c)
{
    struct world *w = m->w;
    c->member.deadline_us = w->now_us + MEMBER_LEFT_US_MIN + prng_below(&w->prng, 3000000);
    c->member.most = one_in(w, 10) ? 4 : GROUP_MEMBERS_MAX;
    c->member.key[c->member.keys++].hash = prng_below(&w->prng, KEYS);
    c->route = one_in(w, 4);
    c->fails = one_in(w, 12);
    c->queued_us = w->now_us;
    c->waiting = combiner_add(&m->combiner, &c->member, bytes_of(&c->route, 1));
}

void combiner_simulate(struct world *w)
{
    struct cluster_model *m = xcalloc(1, sizeof *m);
    uint64_t arrival_us = w->now_us;
    m->w = w;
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
        w->now_us = next_us > w->now_us ? next_us : w->now_us;
        if (landing >= 0) {
            land(m, landing);
        } else if (next_us == tick_us) {
            combiner_tick(&m->combiner, w->now_us);
        } else {
            arrive(m, &m->caller[arrived++]);
            arrival_us = arrived == MEMBERS ? TIMERS_NEVER : w->now_us + prng_below(&w->prng, 600);
        }
    }
    for (const struct caller *c = m->caller; c < m->caller + MEMBERS; c++)
        require(w, !c->waiting, "a member is never answered");
    require(w, m->combiner.counts.groups > 0, "nothing is combined");
    require(w, m->combiner.keys == NULL, "a key stays reserved");
    combiner_free(&m->combiner);
    free(m);
}
