#include "clients/c/group/combiner.h"

#include <sys/param.h>

#include "lib/base/mutant.h"

#define PARALLEL_MEMBERS 4u     /* With fewer members in flight, nothing waits. */
#define AWAITED_US       20000u /* This bounds the wait behind a lock or a distant database. */
#define BRANCHES_US      60000u /* A group of branches takes longer, as each has its own commit. */
#define DECIDE_US_MAX    5000000u
#define SLOW_US          900000u /* A server's lock timeout is a little longer. */
#define ABORTS_MAX       6u
#define STREAK_MAX       12u
#define LANES_KEPT       256u
#define RATE_MEMBERS     256.0 /* The failure rate is an average over about this many members. */
#define RATE_MAX         0.25

/* The queue of one route. */
struct lane {
    UT_hash_handle hh;
    TAILQ_ENTRY(lane) link;
    bool due;
    TAILQ_HEAD(, member) queue;
    uint32_t queued, awaited; /* These count members. */
    uint32_t groups;
    uint32_t streak; /* So many groups in a row have aborted. */
    double failure_rate;
    uint8_t route[];
};

void combiner_init(struct combiner *c, const struct combiner_host *host)
{
    *c = (struct combiner){.host = *host};
    TAILQ_INIT(&c->due);
    timers_init(&c->timers);
}

static void make_due(struct combiner *c, struct lane *lane)
{
    if (!lane->due)
        TAILQ_INSERT_TAIL(&c->due, lane, link);
    lane->due = true;
}

static struct lane *lane_of(struct combiner *c, struct bytes route)
{
    struct lane *lane;
    HASH_FIND(hh, c->lanes, route.data, (unsigned)route.len, lane);
    if (lane != NULL)
        return lane;
    lane = xcalloc(1, sizeof *lane + route.len);
    memcpy(lane->route, route.data, route.len);
    TAILQ_INIT(&lane->queue);
    HASH_ADD(hh, c->lanes, route[0], (unsigned)route.len, lane);
    return lane;
}

/* An idle lane is kept only for its failure rate. No lane may be due. */
static void drop_idle_lanes(struct combiner *c)
{
    struct lane *lane = c->lanes, *next;
    HASH_CLEAR(hh, c->lanes);
    for (; lane != NULL; lane = next) {
        const unsigned len = lane->hh.keylen;
        next = lane->hh.next;
        if (lane->groups > 0)
            HASH_ADD(hh, c->lanes, route[0], len, lane);
        else
            free(lane);
    }
    c->busy_lanes = HASH_COUNT(c->lanes);
}

void combiner_free(struct combiner *c)
{
    drop_idle_lanes(c);
}

bool combiner_add(struct combiner *c, struct member *m, struct bytes route)
{
    const struct member_key *taken = NULL;
    for (uint32_t i = 0; i < m->keys && taken == NULL; i++)
        HASH_FIND(hh, c->keys, &m->key[i].hash, sizeof(uint64_t), taken);
    if (MUTANT(GROUP_SHARES_KEY))
        taken = NULL;
    if (taken != NULL)
        return false;
    for (uint32_t i = 0; i < m->keys; i++)
        HASH_ADD(hh, c->keys, hash, sizeof(uint64_t), &m->key[i]);
    struct lane *lane = lane_of(c, route);
    TAILQ_INSERT_TAIL(&lane->queue, m, link);
    lane->queued++;
    make_due(c, lane);
    return true;
}

/* ---- sending ---- */

/* Each failure repeats the work of a whole group, so the cheapest size falls with the square root
 * of the failure rate. */
static uint32_t limit_of(const struct lane *lane)
{
    uint32_t limit = lane->failure_rate > RATE_MAX ? 1 : GROUP_MEMBERS_MAX;
    while (limit > 1 && limit * limit * lane->failure_rate > 5)
        limit--;
    return limit;
}

static bool is_short_of_time(const struct member *m, uint64_t now_us)
{
    return m->deadline_us < now_us + MEMBER_LEFT_US_MIN;
}

static uint64_t first_deadline_us(const struct group *g)
{
    uint64_t first_us = TIMERS_NEVER;
    for (uint32_t i = 0; i < g->n; i++)
        if (g->member[i] != NULL)
            first_us = MIN(first_us, g->member[i]->deadline_us);
    return first_us;
}

static struct group *group_new(struct lane *lane, enum alone_reason reason, uint64_t now_us)
{
    struct group *g = xmalloc(sizeof *g);
    *g = (struct group){.lane = lane, .reason = reason, .sent_us = now_us, .timer = {.owner = g}};
    lane->groups++;
    return g;
}

static void send_alone(struct combiner *c, struct lane *lane, struct member *m, uint64_t now_us)
{
    struct group *g = group_new(lane, m->aborts > 0 ? ALONE_SPLIT : ALONE_FAILURES, now_us);
    g->member[g->n++] = m;
    c->host.send(c->host.arg, g);
}

static struct member *take_first(struct lane *lane)
{
    struct member *m = TAILQ_FIRST(&lane->queue);
    TAILQ_REMOVE(&lane->queue, m, link);
    lane->queued--;
    return m;
}

static void send_group(struct combiner *c, struct lane *lane, uint32_t limit, uint64_t now_us)
{
    struct group *g = group_new(lane, ALONE_IDLE, now_us);
    for (struct member *m; (m = TAILQ_FIRST(&lane->queue)) != NULL;) {
        limit = MIN(limit, is_short_of_time(m, now_us) ? 1 : m->most);
        if (g->n >= limit)
            break;
        g->member[g->n++] = take_first(lane);
        g->deadline_us = MAX(g->deadline_us, m->deadline_us);
    }
    g->decide_by_us = now_us + MIN((first_deadline_us(g) - now_us) / 2, DECIDE_US_MAX);
    g->awaited = true;
    lane->awaited += g->n;
    timer_set(
        &c->timers, &g->timer,
        now_us + (g->n >= PARALLEL_MEMBERS && g->member[0]->has_branch ? BRANCHES_US : AWAITED_US));
    c->counts.groups += g->n > 1;
    c->counts.members += g->n > 1 ? g->n : 0;
    c->host.send(c->host.arg, g);
}

/* A queue that is as long as the load in flight leaves, so that two groups overlap. */
static void flush(struct combiner *c, struct lane *lane, uint64_t now_us)
{
    const uint32_t limit = limit_of(lane);
    while (lane->queued > 0 && limit == 1)
        send_alone(c, lane, take_first(lane), now_us);
    if (limit < 2 || lane->queued == 0 ||
        (lane->awaited >= PARALLEL_MEMBERS && lane->queued < MIN(limit, lane->awaited)))
        return;
    const uint32_t size = howmany(lane->queued, howmany(lane->queued, limit));
    while (lane->queued > 0)
        send_group(c, lane, size, now_us);
}

/* ---- answers ---- */

static void stop_awaiting(struct combiner *c, struct group *g)
{
    g->lane->awaited -= g->awaited ? g->n : 0;
    g->awaited = false;
    if (g->lane->queued > 0)
        make_due(c, g->lane);
}

static void answer(struct combiner *c, struct group *g, uint32_t index)
{
    struct member *m = g->member[index];
    for (; m->keys > 0 && c->keys != NULL; m->keys--)
        HASH_DELETE(hh, c->keys, &m->key[m->keys - 1]);
    g->lane->failure_rate *= 1 - 1 / RATE_MEMBERS;
    c->host.answer(c->host.arg, g, index);
    g->member[index] = NULL;
}

/* A lone member's attempt has that member's own deadline. */
static void on_timer(struct combiner *c, struct group *g, uint64_t now_us)
{
    if (!MUTANT(GROUP_AWAITED_FOREVER))
        stop_awaiting(c, g);
    for (uint32_t i = 0; i < g->n && g->n > 1; i++) {
        struct member *m = g->member[i];
        if (m != NULL && m->deadline_us <= now_us)
            answer(c, g, i);
        if (MUTANT(GROUP_KEEPS_ANSWERED))
            g->member[i] = m;
    }
    if (g->n > 1 && first_deadline_us(g) > now_us && first_deadline_us(g) != TIMERS_NEVER)
        timer_set(&c->timers, &g->timer, first_deadline_us(g));
}

static bool may_be_members_fault(assent_status status)
{
    return status == ASSENT_CONFLICT || (!assent_retryable(status) && status != ASSENT_CLOSED);
}

static void split(struct combiner *c, struct group *g, enum split_reason reason,
                  const struct member *culprit, uint64_t now_us)
{
    struct lane *lane = g->lane;
    c->counts.splits[reason]++;
    /* A slow abort has delayed every member, so it suspends combining for a while. */
    lane->failure_rate = reason == SPLIT_SLOW ? 1 : lane->failure_rate + 1 / RATE_MEMBERS;
    if (++lane->streak % STREAK_MAX == 0) /* The average would take long to notice. */
        lane->failure_rate = MAX(lane->failure_rate, 1.25 * RATE_MAX);
    for (uint32_t i = g->n; i-- > 0;) {
        struct member *m = g->member[i];
        if (m == NULL)
            continue;
        if (reason == SPLIT_UNATTRIBUTED)
            m->most = howmany(g->n, 2);
        if (++m->aborts == ABORTS_MAX || m == culprit || reason >= SPLIT_SLOW || m->most == 1 ||
            is_short_of_time(m, now_us)) {
            send_alone(c, lane, m, now_us);
        } else {
            TAILQ_INSERT_HEAD(&lane->queue, m, link);
            lane->queued++;
        }
    }
}

void combiner_ended(struct combiner *c, struct group *g, assent_status status,
                    const struct member *culprit, uint64_t now_us)
{
    bool aborted = status != ASSENT_OK && !assent_maybe_committed(status);
    if (MUTANT(GROUP_REPEATS_UNKNOWN))
        aborted = status != ASSENT_OK;
    if (MUTANT(GROUP_SHARES_ERROR))
        aborted &= culprit == NULL;
    timer_clear(&c->timers, &g->timer);
    if (aborted && g->n > 1) {
        split(c, g,
              status == ASSENT_TIMED_OUT || now_us - g->sent_us >= SLOW_US ? SPLIT_SLOW
              : culprit != NULL                                            ? SPLIT_MEMBER
              : may_be_members_fault(status)                               ? SPLIT_UNATTRIBUTED
                                                                           : SPLIT_CLUSTER,
              culprit, now_us);
    } else {
        if (g->n > 1)
            g->lane->streak = 0;
        if (aborted && g->member[0]->aborts == 0)
            g->lane->failure_rate += 1 / RATE_MEMBERS;
        for (uint32_t i = 0; i < g->n; i++)
            if (g->member[i] != NULL)
                answer(c, g, i);
    }
    stop_awaiting(c, g);
    g->lane->groups--;
    free(g);
}

void combiner_tick(struct combiner *c, uint64_t now_us)
{
    for (struct timer *due; (due = timers_pop(&c->timers, now_us)) != NULL;)
        on_timer(c, due->owner, now_us);
    for (struct lane *lane; (lane = TAILQ_FIRST(&c->due)) != NULL;) {
        TAILQ_REMOVE(&c->due, lane, link);
        lane->due = false;
        flush(c, lane, now_us);
    }
    if (HASH_COUNT(c->lanes) > 2 * c->busy_lanes + LANES_KEPT)
        drop_idle_lanes(c);
}

uint64_t combiner_deadline(const struct combiner *c)
{
    return TAILQ_EMPTY(&c->due) ? timers_next(&c->timers) : 0;
}
