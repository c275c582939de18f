/* The participant's table of transactions, its dispatch, timers, clock and memory. Invariants:
 *
 *   P1  a participant votes once for a txid until it is decided (I3): what it voted is in the
 *       prepared record or remembered as an abort, and a PREPARE pinned to another incarnation is
 *       refused
 *   P2  claims are held from before the vote until the decision is durable (I6), after a restart
 *       too
 *   P3  timestamps are issued only below the ceiling that was emitted before them
 *   P4  what is not in memory has no outcome on the disk either, if its txid is not below
 *       past.memory_ms; below it the disk is asked before anything is answered */
#include "participant/core/participant.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "participant/core/decide.h"
#include "participant/core/doubt.h"
#include "participant/core/majority/collect.h"
#include "participant/core/majority/standing.h"
#include "participant/core/replication/base_give.h"
#include "participant/core/replication/takeover.h"

#define SECOND_US            1000000u
#define MEMORY_WINDOW_MS     120000u /* finished ones younger than this stay in memory */
#define MEMORY_WINDOW_MIN_MS 3000u   /* the same when there are too many */
#define EVICT_MAX            20000   /* looked at in one second */
#define EVICT_EACH           2       /* looked at with every event: more than one brings */
#define MEMORY_MAX           50000u  /* in memory, before finished ones are dropped early */
#define CEILING_TICKS        1024u
/* While timestamps are ahead of all clocks each is one tick after the last: two nodes are so far
 * apart when one has issued 650,000 more. */
#define LAST_MS 10

static const struct sm_state branch_states[] = {
    [BRANCH_NEW] = {"NEW", SM_TO(BRANCH_LOCKING) | SM_TO(BRANCH_PREPARING) |
                               SM_TO(BRANCH_PREPARED) | SM_TO(BRANCH_COMMITTED) |
                               SM_TO(BRANCH_ABORTED)},
    [BRANCH_LOCKING] = {"LOCKING", SM_TO(BRANCH_PREPARING) | SM_TO(BRANCH_ABORTED)},
    [BRANCH_PREPARING] = {"PREPARING",
                          SM_TO(BRANCH_PREPARED) | SM_TO(BRANCH_ABORTED) | SM_TO(BRANCH_COMMITTED)},
    [BRANCH_PREPARED] = {"PREPARED", SM_TO(BRANCH_COMMITTING) | SM_TO(BRANCH_ABORTING)},
    [BRANCH_COMMITTING] = {"COMMITTING", SM_TO(BRANCH_COMMITTED)},
    [BRANCH_ABORTING] = {"ABORTING", SM_TO(BRANCH_ABORTED)},
    [BRANCH_COMMITTED] = {"COMMITTED", 0},
    [BRANCH_ABORTED] = {"ABORTED", 0},
};

static bool is_active(int state)
{
    return state >= BRANCH_LOCKING && state <= BRANCH_ABORTING;
}

static void branch_invariant(const void *machine, int from)
{
    const struct branch *b = machine;
    const bool commits = b->state == BRANCH_COMMITTING || b->state == BRANCH_COMMITTED;
    const bool aborts = b->state == BRANCH_ABORTING || b->state == BRANCH_ABORTED;
    const bool is_locked = b->state >= BRANCH_PREPARING && b->state <= BRANCH_ABORTING;
    INVARIANT(I1, commits == (b->outcome.kind == OUTCOME_COMMITTED));
    INVARIANT(I1, !aborts || b->outcome.kind == OUTCOME_ABORTED);
    INVARIANT(I2, !commits || from != BRANCH_PREPARING || b->one_phase);
    INVARIANT(I5, b->state != BRANCH_COMMITTED || b->outcome_durable);
    INVARIANT(I7, !commits || b->outcome.commit_ts >= b->prepare_ts);
    INVARIANT(P2, !is_active(b->state) || b->claim != NULL);
    INVARIANT(P2, !is_locked || b->unsettled);
}

static const struct sm_table branch_table = {"participant transaction", 8, branch_states,
                                             branch_invariant};

void branch_move(struct participant *p, struct branch *b, enum branch_state to)
{
    bool before = is_active(b->state);
    sm_move(&branch_table, b, &b->state, to, &b->head.txid);
    p->branches.active += is_active(to);
    p->branches.active -= before;
    if (to == BRANCH_COMMITTED || to == BRANCH_ABORTED) {
        timer_clear(&p->timers, &b->timer);
        b->finished_us = p->now_us;
        TAILQ_REMOVE(&p->branches.open, b, link);
        TAILQ_INSERT_TAIL(&p->branches.finished, b, link);
        p->stats.committed += to == BRANCH_COMMITTED;
        p->stats.aborted += to == BRANCH_ABORTED;
        blob_unref(b->results);
        b->results = NULL;
    }
}

static bool has_txid(const void *item, const void *txid)
{
    return txid_equal(&((const struct branch *)item)->head.txid, txid);
}

struct branch *branch_find(struct participant *p, const struct txid *txid)
{
    return index_find(&p->branches.by_txid, txid_hash(&p->branches.key, txid), has_txid, txid);
}

struct branch *branch_add(struct participant *p, const struct tx_head *head)
{
    struct branch *b = xcalloc(1, sizeof *b);
    b->owner = OWNER_BRANCH;
    b->head = *head;
    b->timer.kind = TIMER_BRANCH;
    b->timer.owner = b;
    TAILQ_INIT(&b->readers);
    index_add(&p->branches.by_txid, txid_hash(&p->branches.key, &head->txid), b);
    TAILQ_INSERT_TAIL(&p->branches.open, b, link);
    p->stats.in_memory++;
    return b;
}

void branch_remove(struct participant *p, struct branch *b)
{
    timer_clear(&p->timers, &b->timer);
    if (b->state == BRANCH_COMMITTED || b->state == BRANCH_ABORTED)
        TAILQ_REMOVE(&p->branches.finished, b, link);
    else
        TAILQ_REMOVE(&p->branches.open, b, link);
    if (b->unsettled)
        TAILQ_REMOVE(&p->branches.unsettled, b, unsettled_link);
    index_remove(&p->branches.by_txid, txid_hash(&p->branches.key, &b->head.txid), b);
    p->stats.in_memory--;
    if (b->claim != NULL)
        p->resource->release(p->resource->arg, b->claim);
    msg_unref(b->prepare);
    blob_unref(b->detail);
    blob_unref(b->results);
    blob_unref(b->needs);
    uncopied_drop(p, b);
    free(b);
}

bool below_floor(const struct participant *p, const struct txid *txid)
{
    return past_forgotten(&p->past, txid);
}

/* A restart begins at the ceiling, so it is as careful with the wall clock as timestamps are. */
void cover_ts(struct participant *p, hlc_ts ts)
{
    if (ts < p->ceiling_emitted)
        return;
    uint64_t from_ms = p->wall_ms < hlc_to_ms(ts) ? p->wall_ms : hlc_to_ms(ts);
    hlc_ts by_wall = hlc_from_ms(from_ms + CLOCK_CEILING_STEP_MS);
    p->ceiling_emitted = by_wall > ts + CEILING_TICKS ? by_wall : ts + CEILING_TICKS;
    p->ceilings++;
    effect_persist(p->effects, RECORD_CEILING, NULL, p->ceiling_emitted, NULL);
}

bool ts_refused(const struct participant *p, hlc_ts ts, char *why, size_t why_size)
{
    uint32_t most_ms = p->config.clock_ahead_ms > p->config.txid_skew_ms ? p->config.clock_ahead_ms
                                                                         : p->config.txid_skew_ms;
    if (ts <= lease_ceiling(p))
        return false; /* the next map would bring it into all clocks anyway */
    return clocks_refuse(&p->clocks, ts, p->clock.last + hlc_from_ms(LAST_MS), p->wall_ms, most_ms,
                         why, why_size);
}

bool chosen_ts_refused(const struct participant *p, hlc_ts ts, hlc_ts heard, char *why,
                       size_t why_size)
{
    hlc_ts issued = heard > p->clock.last ? heard : p->clock.last;
    return clocks_refuse(&p->clocks, ts, issued, p->wall_ms, p->config.clock_ahead_ms, why,
                         why_size);
}

hlc_ts issue_ts(struct participant *p)
{
    hlc_ts ts = hlc_next(&p->clock, p->stamp_ms);
    cover_ts(p, ts);
    return ts;
}

void participant_send(struct participant *p, node_id to, struct msg *m)
{
    if (to == p->config.self) {
        merge_voted(p, m);
        msg_unref(m);
        return;
    }
    effect_send(p->effects, addr_node(to), m);
}

uint64_t participant_jitter(struct participant *p, uint64_t us)
{
    return us + prng_below(&p->prng, us / 4 + 1);
}

void release_claim(struct participant *p, struct claim **claim)
{
    if (*claim == NULL)
        return;
    p->resource->release(p->resource->arg, *claim);
    *claim = NULL;
    enum owner_kind *owner;
    while ((owner = p->resource->granted(p->resource->arg)) != NULL) {
        if (*owner == OWNER_BRANCH)
            prepare_locked(p, (struct branch *)(void *)owner);
        else
            read_locked(p, (struct read *)(void *)owner);
    }
}

void branch_locked(struct participant *p, struct branch *b)
{
    const struct branch *first = TAILQ_FIRST(&p->branches.unsettled);
    b->fresh_us = first == NULL ? b->locked_us : first->locked_us;
    b->unsettled = true;
    if (b->prepare != NULL)
        b->client = b->prepare->prepare.client;
    TAILQ_INSERT_TAIL(&p->branches.unsettled, b, unsettled_link);
}

struct writing {
    const struct resource *resource;
    int placement;
    bool writes;
};

static void look_at_key(void *arg, struct bytes key)
{
    struct writing *w = arg;
    w->writes = w->writes || w->resource->placement_of(w->resource->arg, key) == w->placement;
}

bool branch_writes(struct participant *p, const struct branch *b, int placement)
{
    struct writing w = {p->resource, placement, false};
    p->resource->written(p->resource->arg, b->claim, look_at_key, &w);
    return w.writes;
}

void branch_settled(struct participant *p, struct branch *b)
{
    if (b->unsettled)
        TAILQ_REMOVE(&p->branches.unsettled, b, unsettled_link);
    b->unsettled = false;
    release_claim(p, &b->claim);
    read_writer_gone(p, b);
    watch_wake(p);
    if (!TAILQ_EMPTY(&p->donations))
        fill_donate(p);
    if (p->sets.members > 0 && map_closes(p->map, &b->head, &b->participants))
        sets_branch_settled(p);
}

struct participant *participant_new(const struct participant_config *config,
                                    const struct resource *resource)
{
    INVARIANT(I16, config->lease_ms >= LEASE_MS_MIN);
    struct participant *p = xcalloc(1, sizeof *p);
    p->config = *config;
    p->f = (config->coordinators - 1) / 2;
    p->resource_copy = *resource;
    p->resource = &p->resource_copy;
    prng_seed(&p->prng, config->seed);
    p->branches.key = txid_hash_key(~config->seed);
    p->clocks.n = config->coordinators;
    timers_init(&p->timers);
    TAILQ_INIT(&p->branches.open);
    TAILQ_INIT(&p->branches.finished);
    TAILQ_INIT(&p->branches.unsettled);
    TAILQ_INIT(&p->forces.untold);
    TAILQ_INIT(&p->reads.list);
    TAILQ_INIT(&p->watches.list);
    p->watches.changes = changes_new(config->changes_max == 0 ? CHANGES_MAX : config->changes_max,
                                     CHANGES_BYTES_MAX);
    p->second.kind = TIMER_SECOND;
    p->leases.timer.kind = TIMER_LEASE;
    p->rolls.timer.kind = TIMER_ROLL;
    p->fills.timer.kind = TIMER_FILL;
    TAILQ_INIT(&p->early);
    TAILQ_INIT(&p->donations);
    TAILQ_INIT(&p->merges.masters);
    p->merges.timer.kind = TIMER_MERGE;
    TAILQ_INIT(&p->uncopied.all);
    sets_init(p);
    kept_init(p);
    lease_set_map(p, config->map == NULL ? map_new(0) : map_copy(config->map));
    p->config.map = NULL;
    fill_init(p);
    return p;
}

void participant_free(struct participant *p)
{
    struct branch *b, *next;
    struct read *r;
    struct watch *w;
    if (p == NULL)
        return;
    while ((w = TAILQ_FIRST(&p->watches.list)) != NULL)
        watch_drop(p, w);
    while ((r = TAILQ_FIRST(&p->reads.list)) != NULL)
        read_drop(p, r);
    TAILQ_FOREACH_SAFE (b, &p->branches.open, link, next)
        branch_remove(p, b);
    TAILQ_FOREACH_SAFE (b, &p->branches.finished, link, next)
        branch_remove(p, b);
    index_free(&p->branches.by_txid);
    stash_free(&p->past.stash);
    inquests_free(&p->inquests);
    force_free(p);
    former_free(p);
    fill_free(p);
    merge_free(p);
    base_free(p);
    kept_free(p);
    sets_free(p);
    map_free(p->map);
    changes_free(p->watches.changes);
    free(p);
}

const struct participant_config *participant_config_of(const struct participant *p)
{
    return &p->config;
}

bool participant_map_is_durable(const struct participant *p)
{
    return p->maps_storing == 0;
}

bool participant_lacks_room(const struct participant *p)
{
    return vitals_lacks_room(p);
}

uint64_t participant_past_ms(const struct participant *p)
{
    return MAX(p->past.memory_ms, hlc_to_ms(p->past.watermark_emitted));
}

const struct map *participant_map(const struct participant *p)
{
    return p->map;
}

bool participant_restore(struct participant *p, const struct record *prepared)
{
    struct prepared_record r;
    if (prepared->kind == RECORD_LEASED)
        return p->leases.leased = true;
    if (prepared->kind == RECORD_MAP_CHOSEN)
        return lease_restore_map(p, prepared);
    if (prepared->kind == RECORD_ROLLBACK)
        return quarantine_restore(p, prepared);
    if (prepared->kind == RECORD_FORCED)
        return force_restore(p, prepared);
    if (prepared->kind == RECORD_REACHED)
        return reached_restore(p, prepared);
    if (prepared->kind == RECORD_FILLED)
        return fill_restore(p, prepared);
    if (prepared->kind == RECORD_STANDING)
        return sets_restore(p, prepared);
    if (prepared->kind == RECORD_KEPT || prepared->kind == RECORD_SECURED ||
        prepared->kind == RECORD_RELEASED)
        return kept_restore(p, prepared);
    if (MUTANT(LOSES_PREPARED))
        return true;
    if (prepared->kind != RECORD_PREPARED ||
        !prepared_record_decode(blob_bytes(prepared->body), &r))
        return false;
    struct branch *b = branch_add(p, &r.head);
    struct blob *ops = blob_new(r.ops);
    b->participants = r.participants;
    b->client = r.client;
    b->prepare_ts = prepared->ts;
    b->results = r.results.len > 0 ? blob_new(r.results) : NULL;
    b->needs = r.needs.len > 0 ? blob_new(r.needs) : NULL;
    b->has_standbys = b->needs != NULL;
    if (MUTANT(NEEDS_LOST_BY_RESTART)) {
        blob_unref(b->needs);
        b->needs = NULL;
    }
    b->claim = p->resource->restore(p->resource->arg, &r.head.txid, r.priority_ms, ops, b);
    blob_unref(ops);
    if (b->claim == NULL)
        return false;
    hlc_merge(&p->clock, prepared->ts);
    branch_locked(p, b);
    branch_move(p, b, BRANCH_PREPARED);
    return true;
}

void participant_restored(struct participant *p, hlc_ts ceiling, hlc_ts floor,
                          uint64_t newest_txid_ms)
{
    hlc_merge(&p->clock, ceiling);
    p->applied = p->watches.restored = p->clock.last;
    p->ceiling_emitted = p->ceiling_durable = ceiling;
    p->past.watermark = p->past.watermark_emitted = floor;
    past_leaves_memory(&p->past, newest_txid_ms);
    if (!MUTANT(WATCH_OVER_RESTART))
        changes_missed(p->watches.changes, p->clock.last);
}

static void set_time(struct participant *p, uint64_t now_us, uint64_t wall_ms)
{
    p->now_us = now_us;
    clocks_own(&p->clocks, now_us, wall_ms);
    bool believed = clocks_believed(&p->clocks, p->config.clock_ahead_ms / 2, &p->wall_ms);
    p->stamp_ms = believed ? p->wall_ms : 0;
}

void participant_start(struct participant *p, uint64_t now_us, uint64_t wall_ms,
                       struct effects *effects)
{
    struct branch *b, *next;
    set_time(p, now_us, wall_ms);
    p->started_us = now_us;
    p->effects = effects;
    TAILQ_FOREACH_SAFE (b, &p->branches.open, link, next) {
        b->prepared_us = now_us;
        if (!MUTANT(RESTARTED_ASKS_HOME_ONLY))
            timer_set(&p->timers, &b->timer,
                      now_us +
                          participant_jitter(p, p->config.in_doubt_timeout_ms * UINT64_C(1000)));
    }
    past_advance(&p->past, &p->clocks, p->config.retention_ms, pins_first(p), p->effects);
    timer_set(&p->timers, &p->second, now_us + SECOND_US);
    sets_start(p);
    force_start(p);
    lease_start(p);
    roll_map_came(p);
    fill_map_came(p);
    merge_map_came(p);
    p->effects = NULL;
}

void participant_stop(struct participant *p)
{
    p->stopping = true;
}

/* Drops finished transactions from memory, once their txids are old. An abort that only memory
 * knows is written down first: a late PREPARE with this incarnation's pin must still be refused. */
static void evict(struct participant *p, int most)
{
    uint64_t window_ms = p->stats.in_memory > MEMORY_MAX ? MEMORY_WINDOW_MIN_MS : MEMORY_WINDOW_MS;
    for (int i = 0; i < most && !TAILQ_EMPTY(&p->branches.finished); i++) {
        struct branch *b = TAILQ_FIRST(&p->branches.finished);
        uint64_t ms = txid_ms(&b->head.txid);
        if (p->now_us - b->finished_us < window_ms * 1000)
            return;
        /* One from a clock that is ahead, or one that is not acknowledged yet, goes later. */
        if (ms + window_ms > p->wall_ms || b->uncopied != NULL) {
            b->finished_us = p->now_us;
            TAILQ_REMOVE(&p->branches.finished, b, link);
            TAILQ_INSERT_TAIL(&p->branches.finished, b, link);
            continue;
        }
        if (b->state == BRANCH_ABORTED && !b->outcome_durable)
            effect_persist(p->effects, RECORD_ABORTED, &b->head.txid, 0,
                           aborted_record_encode(b->outcome.reason));
        past_leaves_memory(&p->past, ms);
        branch_remove(p, b);
    }
}

static void branch_message(struct participant *p, const struct event *e, struct branch *b)
{
    if (force_takes(p, e, b))
        return;
    switch (e->msg->type) {
    case MSG_PREPARE:
        prepare_message(p, e, b);
        break;
    case MSG_DECIDE:
        decide_message(p, e, b);
        break;
    case MSG_OUTCOME:
        outcome_message(p, e, b);
        break;
    default:
        break;
    }
}

static void again(void *arg, const struct event *e)
{
    struct participant *p = arg;
    branch_message(p, e, branch_find(p, &e->msg->head.txid));
}

static void on_loaded(struct participant *p, const struct event *e)
{
    const struct txid txid = e->loaded.txid;
    const struct tx_head *head = stash_head(p->past.stash, &txid);
    const struct record *r = e->loaded.record;
    if (r != NULL && head != NULL) { /* with messages kept for it, it is not in memory */
        struct branch *b = branch_add(p, head);
        b->outcome_durable = true;
        b->outcome = outcome_of_record(r);
        branch_move(p, b, r->kind == RECORD_COMMITTED ? BRANCH_COMMITTED : BRANCH_ABORTED);
    }
    stash_replay(&p->past.stash, &txid, e, again, p);
    doubt_loaded(p, &e->loaded);
}

/* Returns false if others must see the message. */
static bool majority_message(struct participant *p, const struct event *e)
{
    const struct msg *m = e->msg;
    switch (m->type) {
    case MSG_KEEP:
        kept_message(p, e);
        return true;
    case MSG_DECIDE: /* A standby may also be a participant, for other keys. */
        kept_decide(p, m);
        return m->decide.participants.n > 0 &&
               participants_index(&m->decide.participants, p->config.self) < 0;
    case MSG_STANDING:
        standing_message(p, e);
        return true;
    case MSG_COLLECT:
        collect_message(p, e);
        return true;
    case MSG_COLLECTED:
        succession_message(p, e);
        return true;
    case MSG_SECURE:
        kept_secure(p, e);
        return true;
    case MSG_SECURED:
        uncopied_secured(p, e);
        return true;
    default:
        return false;
    }
}

static void on_message(struct participant *p, const struct event *e)
{
    if (p->quarantine.rollback.incarnation != 0 && quarantine_takes(p, e))
        return;
    if (majority_message(p, e))
        return;
    if (e->msg->type == MSG_LEASE) {
        lease_message(p, e);
    } else if (e->msg->type == MSG_HEALTH) {
        vitals_message(p, e);
    } else if (e->msg->type == MSG_VOTE_ASK) {
        prepare_vote_asked(p, branch_find(p, &e->msg->head.txid));
    } else if (e->msg->type == MSG_ROLL_CALL) {
        lease_call_message(p, e);
    } else if (e->msg->type == MSG_ROLL_HERE) {
        roll_here_message(p, e);
    } else if (e->msg->type == MSG_ROLL_LEASES) {
        roll_leases_message(p, e);
    } else if (e->msg->type == MSG_MAP_DELTA) {
        lease_delta_message(p, e);
    } else if (e->msg->type == MSG_MAP_CHOSEN) {
        lease_map_message(p, e);
    } else if (e->msg->type == MSG_FILL_ASK || e->msg->type == MSG_FOLLOW_ASK) {
        fill_ask_message(p, e);
    } else if (e->msg->type == MSG_FILL || e->msg->type == MSG_FOLLOWED) {
        fill_message(p, e);
    } else if (e->msg->type == MSG_MERGE_ASK) {
        merge_ask_message(p, e);
    } else if (e->msg->type == MSG_MERGED) {
        merge_message(p, e);
    } else if (e->msg->type == MSG_BASE_ASK) {
        base_ask_message(p, e);
    } else if (e->msg->type == MSG_BASE) {
        base_message(p, e);
    } else if (e->msg->type == MSG_READ) {
        read_message(p, e);
    } else if (e->msg->type == MSG_WATCH || e->msg->type == MSG_FEED ||
               e->msg->type == MSG_FEED_OLD) {
        watch_message(p, e);
    } else if (e->msg->type == MSG_DOUBT_ASK) {
        doubt_message(p, e);
    } else if (e->msg->type == MSG_FORCE) {
        force_message(p, e);
    } else if (e->msg->type == MSG_RESCUE) {
        force_rescue_message(p, e);
    } else if (e->msg->type == MSG_SETTLE_ASK) {
        settle_ask(p, e);
    } else if (e->msg->type != MSG_DOUBTS) {
        struct branch *b = branch_find(p, &e->msg->head.txid);
        if (MUTANT(PREPARES_AFTER_ABORT) && b != NULL && b->state == BRANCH_ABORTED) {
            branch_remove(p, b);
            b = NULL;
        }
        bool looked_up = b != NULL;
        if (MUTANT(OUTCOME_NOT_LOOKED_UP))
            looked_up = true;
        if (!looked_up && past_look_up(&p->past, e, p->effects))
            return;
        branch_message(p, e, b);
    }
}

static void on_stored(struct participant *p, const struct event_stored *s)
{
    if (s->kind == RECORD_WATERMARK)
        past_advanced(&p->past);
    if (s->kind == RECORD_MAP_CHOSEN)
        lease_map_stored(p);
    if (s->kind == RECORD_CEILING && --p->ceilings == 0) {
        p->ceiling_durable = p->ceiling_emitted;
        read_ceiling_durable(p);
        watch_ceiling_durable(p);
        fill_donate(p);
    }
    if (s->kind == RECORD_LEASED) {
        p->leases.leased = true;
        lease_ask(p);
        return;
    }
    if (s->kind == RECORD_FORCED) {
        force_stored(p, &s->txid);
        return;
    }
    if (s->kind == RECORD_FILLED) {
        fill_stored(p, s);
        return;
    }
    if (s->kind == RECORD_KEPT) {
        kept_stored(p, &s->txid);
        return;
    }
    if (s->kind == RECORD_STANDING) {
        sets_stored(p, &s->txid);
        return;
    }
    struct branch *b = branch_find(p, &s->txid);
    if (b == NULL)
        return;
    if (s->kind == RECORD_PREPARED || s->kind == RECORD_APPLIED)
        prepare_stored(p, b, s);
    else
        decide_stored(p, b, s);
}

static void on_peer_up(struct participant *p, const struct event_peer *peer)
{
    struct branch *b, *next;
    p->up[peer->node] = peer->incarnation;
    p->silent[peer->node] = false;
    vitals_peer_up(p, peer);
    lease_ask(p);
    TAILQ_FOREACH_SAFE (b, &p->branches.open, link, next) {
        if (b->state == BRANCH_PREPARED)
            prepare_coordinator_up(p, b, peer->node, peer->incarnation);
    }
}

static void on_peer_clock(struct participant *p, const struct event_peer *peer)
{
    p->rtt_us[peer->node] = peer->rtt_us;
    p->silent[peer->node] = peer->silent;
    for (int i = 0; i < p->config.coordinators; i++)
        if (p->config.coordinator[i] == peer->node && !peer->silent)
            clocks_heard(&p->clocks, i, peer->clock_ahead_ms);
}

static void on_timer(struct participant *p, struct timer *timer)
{
    switch ((enum core_timer)timer->kind) {
    case TIMER_SECOND:
        past_advance(&p->past, &p->clocks, p->config.retention_ms, pins_first(p), p->effects);
        evict(p, EVICT_MAX);
        force_second(p);
        timer_set(&p->timers, &p->second, p->now_us + SECOND_US);
        break;
    case TIMER_BRANCH:
        prepare_timer(p, timer->owner);
        break;
    case TIMER_READ:
        read_timer(p, timer->owner);
        break;
    case TIMER_LEASE:
        lease_ask(p);
        break;
    case TIMER_ROLL:
        roll_timer(p);
        break;
    case TIMER_FILL:
        fill_timer(p);
        break;
    case TIMER_MERGE:
        merge_timer(p);
        break;
    case TIMER_SETS:
        sets_timer(p);
        break;
    case TIMER_KEPT:
        kept_timer(p, timer->owner);
        break;
    case TIMER_WATCH:
        watch_timer(p, timer->owner);
        break;
    }
}

void participant_step(struct participant *p, const struct event *e, struct effects *effects)
{
    if (!MUTANT(LEASE_LOOKED_AT_EARLY) || e->kind != EVENT_MESSAGE || e->msg->type != MSG_READ)
        set_time(p, e->now_us, e->wall_ms);
    p->effects = effects;
    p->quarantine.unconfirmed = e->unconfirmed;
    vitals_step(&p->vitals, e, timers_next(&p->timers));
    if (e->disk_full)
        vitals_disk_full(p);
    switch (e->kind) {
    case EVENT_MESSAGE:
        on_message(p, e);
        break;
    case EVENT_STORED:
        if (e->stored.status == ASSENT_DISK_FULL)
            vitals_disk_full(p);
        on_stored(p, &e->stored);
        break;
    case EVENT_LOADED:
        on_loaded(p, e);
        break;
    case EVENT_READ_DONE:
        read_done(p, &e->read_done);
        if (!takeover_read_done(p, &e->read_done))
            fill_read_done(p, &e->read_done);
        merge_read_done(p, &e->read_done);
        base_read_done(p, &e->read_done);
        break;
    case EVENT_PEER_UP:
        on_peer_up(p, &e->peer);
        break;
    case EVENT_PEER_DOWN:
        p->up[e->peer.node] = 0;
        fill_peer_down(p, e->peer.node);
        roll_peer_down(p, e->peer.node);
        merge_peer_down(p, e->peer.node);
        base_peer_down(p, e->peer.node);
        break;
    case EVENT_PEER_CLOCK:
        on_peer_clock(p, &e->peer);
        break;
    case EVENT_CLIENT_DOWN:
        watch_client_down(p, e->from.conn);
        break;
    case EVENT_TICK:
        break;
    }
    struct timer *timer;
    while ((timer = timers_pop(&p->timers, p->now_us)) != NULL)
        on_timer(p, timer);
    evict(p, EVICT_EACH);
    p->effects = NULL;
}

uint64_t participant_deadline(const struct participant *p)
{
    return timers_next(&p->timers);
}

void participant_stats(const struct participant *p, uint64_t now_us, struct participant_stats *out)
{
    struct branch *b, *next;
    *out = p->stats;
    out->floor = p->past.watermark;
    /* The next map brings the lease ceiling into all timestamps. */
    const hlc_ts ceiling = lease_ceiling(p);
    out->timestamps_ahead_ms =
        clocks_lead_ms(&p->clocks, ceiling > p->clock.last ? ceiling : p->clock.last,
                       p->config.txid_skew_ms + p->config.clock_ahead_ms);
    out->has_lease = lease_held_at(p, now_us);
    out->reads_waiting = p->reads.n;
    out->watches = p->watches.n;
    out->changes = changes_kept(p->watches.changes);
    TAILQ_FOREACH_SAFE (b, &p->branches.open, link, next) {
        out->locking += b->state == BRANCH_LOCKING;
        out->preparing += b->state == BRANCH_PREPARING;
        out->in_doubt += b->state == BRANCH_PREPARED;
        out->deciding += b->state == BRANCH_COMMITTING || b->state == BRANCH_ABORTING;
        if (b->state == BRANCH_PREPARED && now_us - b->prepared_us > out->in_doubt_oldest_us) {
            out->in_doubt_oldest_us = now_us - b->prepared_us;
            out->in_doubt_oldest = b->head.txid;
        }
    }
}

void participant_each(const struct participant *p,
                      void (*each)(void *arg, const struct participant_view *view), void *arg)
{
    const struct branch *const first[] = {TAILQ_FIRST(&p->branches.finished),
                                          TAILQ_FIRST(&p->branches.open)};
    for (size_t i = 0; i < 2; i++)
        for (const struct branch *b = first[i]; b != NULL; b = TAILQ_NEXT(b, link))
            each(arg, &(struct participant_view){b->head, sm_name(&branch_table, b->state),
                                                 b->prepare_ts, b->outcome});
}
