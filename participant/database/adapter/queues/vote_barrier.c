#include "participant/database/adapter/queues/vote_barrier.h"

#include "lib/base/invariant.h"
#include "participant/database/adapter/queues/voting.h"

#define HOLDS_MAX   64u
#define REST_FACTOR 4u

struct hold {
    uint64_t token, until_us;
    hlc_ts ts; /* That of its release. */
};

struct vote_barrier {
    uint32_t n; /* Votes wait while it is not 0. */
    struct hold active[HOLDS_MAX];
    struct hold released[HOLDS_MAX]; /* The latest ones, because a release may be repeated. */
    bool closed;                     /* One hold has ended, so the others admit no further one. */
    uint64_t last_token;
    hlc_ts point; /* No vote may have a timestamp up to this. */
    uint64_t began_us, ended_us, rest_until_us;
    uint64_t delayed_us; /* Since when a vote has been waiting, or 0. */
    struct timer timer;
    uint64_t releases, failures, held_us;
};

static void init(struct adapter *a)
{
    a->vote_barrier->timer.kind = TIMER_HOLD;
}

static struct hold *find(struct hold *all, uint32_t n, uint64_t token)
{
    for (uint32_t i = 0; i < n && token != 0; i++)
        if (all[i].token == token)
            return &all[i];
    return NULL;
}

bool vote_barrier_has_hold(const struct adapter *a, uint64_t token)
{
    return find(a->vote_barrier->active, a->vote_barrier->n, token) != NULL;
}

bool vote_barrier_has_released(const struct adapter *a, uint64_t token, hlc_ts ts)
{
    const struct hold *released = find(a->vote_barrier->released, HOLDS_MAX, token);
    return released != NULL && released->ts == ts;
}

bool vote_barrier_is_up(const struct adapter *a)
{
    return a->vote_barrier->n > 0;
}

uint64_t vote_barrier_delayed_us(const struct adapter *a)
{
    return a->vote_barrier->delayed_us != 0 ? a->now_us : a->vote_barrier->ended_us;
}

void vote_barrier_pass(struct adapter *a, struct transaction *t)
{
    struct vote_barrier *h = a->vote_barrier;
    bool waits = h->n > 0, restamps = t->record->record.ts <= h->point;
    if (MUTANT(POINT_HOLDS_COMMITS) || (MUTANT(POINT_FIRST_RELEASE_ENDS_ALL) && h->closed))
        waits = false;
    if (waits) {
        h->delayed_us = h->delayed_us == 0 ? a->now_us : h->delayed_us;
        transaction_move(t, TXN_HELD);
        return;
    }
    if (MUTANT(POINT_KEEPS_TIMESTAMP))
        restamps = false;
    if (restamps)
        t->record->record.ts = point_restamp(context_core(a), &t->head.txid, &a->from_core);
    if (MUTANT(POINT_LOSES_JOURNAL_KEY))
        restamps = false;
    voting_store(a, t, restamps);
}

static void set_timer(struct adapter *a)
{
    struct vote_barrier *h = a->vote_barrier;
    uint64_t first_us = UINT64_MAX;
    for (uint32_t i = 0; i < h->n; i++)
        first_us = MIN(first_us, h->active[i].until_us);
    if (MUTANT(POINT_NO_LIMIT))
        return;
    if (h->n == 0)
        timer_clear(&a->timers, &h->timer);
    else
        timer_set(&a->timers, &h->timer, first_us);
}

static void end_hold(struct adapter *a, struct hold *hold)
{
    struct vote_barrier *h = a->vote_barrier;
    *hold = h->active[--h->n];
    h->closed = h->n > 0;
    set_timer(a);
    if (h->n > 0)
        return;
    h->held_us += a->now_us - h->began_us;
    if (h->delayed_us == 0)
        return;
    h->ended_us = a->now_us;
    h->rest_until_us = a->now_us + REST_FACTOR * MIN(a->now_us - h->delayed_us,
                                                     POINT_LIMIT_MS_MAX * UINT64_C(1000));
    h->delayed_us = 0;
    EACH_TRANSACTION (t, a)
        if (t->state == TXN_HELD)
            vote_barrier_pass(a, t);
}

void vote_barrier_expire(struct adapter *a, uint64_t until_us)
{
    if (until_us == UINT64_MAX) /* The lease of a later term must not confirm these. */
        memset(a->vote_barrier->released, 0, sizeof a->vote_barrier->released);
    for (uint32_t i = a->vote_barrier->n; i-- > 0;) {
        if (a->vote_barrier->active[i].until_us > until_us)
            continue;
        a->vote_barrier->failures++;
        end_hold(a, &a->vote_barrier->active[i]);
    }
}

uint64_t vote_barrier_hold(struct adapter *a, uint32_t limit_ms)
{
    struct vote_barrier *h = a->vote_barrier;
    if (h->last_token == 0) /* A restored disk can repeat an incarnation, but not the time. */
        h->last_token = (uint64_t)point_incarnation(context_core(a)) << 40 | (uint32_t)a->wall_ms;
    if (!MUTANT(POINT_TOKEN_REUSED))
        h->last_token++;
    h->began_us = h->n == 0 ? a->now_us : h->began_us;
    h->active[h->n++] = (struct hold){h->last_token, a->now_us + limit_ms * UINT64_C(1000), 0};
    set_timer(a);
    return h->last_token;
}

uint32_t vote_barrier_wait_us(const struct adapter *a)
{
    const struct vote_barrier *h = a->vote_barrier;
    if (h->closed || h->n == HOLDS_MAX)
        return HOLD_SOON_US;
    return h->rest_until_us > a->now_us ? (uint32_t)(h->rest_until_us - a->now_us) : 0;
}

void vote_barrier_release(struct adapter *a, uint64_t token, hlc_ts ts)
{
    struct vote_barrier *h = a->vote_barrier;
    struct hold *hold = find(h->active, h->n, token);
    INVARIANT(H2, hold != NULL);
    h->point = MAX(h->point, ts);
    if (ts != 0)
        h->released[h->releases++ % HOLDS_MAX] = (struct hold){.token = token, .ts = ts};
    else
        h->failures++;
    end_hold(a, hold);
}

void vote_barrier_status(const struct adapter *a, struct status *status)
{
    writer_format(status->text,
                  "database_points %" PRIu64 "\ndatabase_failed_holds %" PRIu64
                  "\ndatabase_held_us %" PRIu64 "\n",
                  a->vote_barrier->releases, a->vote_barrier->failures, a->vote_barrier->held_us);
}

const struct module vote_barrier_module = {.size = sizeof(struct vote_barrier), .init = init};
