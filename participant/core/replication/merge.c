/* What several masters of a prefix have committed goes from each to each
 * (docs/internals/multi-master.md). Who fetches:
 *
 *             MERGED, with writes          durable
 *   ASKED ------------------------> TAKING -------> ASKED, for what comes after these
 *     ^                              /   ^
 *     \-- MERGED, without any       /     \ a while later
 *                                  \------/ a transaction that is in doubt has a key
 *
 * What has come is done as a transaction of this participant alone, so that locks, reads, watches
 * and the log know nothing of another way to write. The PREPARE is its own, and so is the vote.
 *
 *   M1  a master's transactions are taken in the order of their numbers, each once: the record that
 *       has the writes has the numbers
 *   M2  nobody is told that all up to a number has come before it is durable
 *   M3  a write is forgotten only when every master has it, and none can send an earlier one
 *   M4  the writes of a master that is silent, or gone, are asked of the others, too (relays):
 *       it may have told one of them more than this one
 *   M5  while the map has a new master that is not full nothing more is forgotten: what that one
 *       cannot get any more, its donor has (base.c)
 *
 * removed.c has the rules for masters that the cluster file no longer names. */
#include "participant/core/replication/merge.h"

#include <stdlib.h>
#include <string.h>

#include "participant/core/participant.h"
#include "participant/core/replication/removed.h"

#define AGAIN_US  50000u    /* after a refusal; it looks so often whom it must ask */
#define SILENT_US 3000000u  /* then the question is put again */
#define QUIET_US  1000000u  /* so long a question waits for something new */
#define GONE_US   30000000u /* between two questions about a master that was taken out */
#define TAKE_MS   10000u    /* for the locks */
/* The time between two tries doubles so often. */
#define DOUBLES 5
/* After so many refusals it takes its turn among the transactions that hold locks. */
#define PATIENCE 8

static struct master *master_of(const struct participant *p, node_id node, node_id of)
{
    struct master *m;
    TAILQ_FOREACH (m, &p->merges.masters, link)
        if (m->node == node && m->of == of)
            return m;
    return NULL;
}

/* The one that there is, or a new one; with these ranges, which stay the caller's. */
static struct master *master_open(struct participant *p, node_id node, node_id of,
                                  struct blob *ranges)
{
    struct master *m = master_of(p, node, of);
    if (m == NULL) {
        m = xmalloc(sizeof *m);
        *m = (struct master){.node = node, .of = of, .news = true, .answered_us = p->now_us};
        TAILQ_INSERT_TAIL(&p->merges.masters, m, link);
    }
    blob_unref(m->ranges);
    m->ranges = blob_ref(ranges);
    return m;
}

/* Who has committed what comes from it. */
static node_id origin(const struct master *m)
{
    return m->of != 0 ? m->of : m->node;
}

struct master *merge_master(const struct participant *p, node_id node)
{
    return master_of(p, node, 0);
}

bool merge_has_answered(const struct participant *p, node_id node)
{
    const struct master *m = master_of(p, node, 0);
    return m != NULL && m->answered;
}

bool merge_asks_for(const struct participant *p, node_id node)
{
    const struct master *m;
    TAILQ_FOREACH (m, &p->merges.masters, link)
        if (origin(m) == node)
            return true;
    return false;
}

bool merge_has_masters(const struct participant *p, int placement)
{
    return p->resource->is_merged != NULL && p->resource->is_merged(p->resource->arg, placement);
}

/* Whether it is so in every prefix of which both are masters, or were. */
static bool is_everywhere(const struct participant *p, node_id node,
                          bool (*so)(const struct map_replica *r))
{
    bool had = false;
    for (int k = 0; k < p->holds; k++) {
        const struct map_replica *r = map_replica(p->map, p->held[k], node);
        if (r == NULL || !merge_has_masters(p, p->held[k]))
            continue;
        if (!so(r))
            return false;
        had = true;
    }
    return had;
}

/* Who has left still tells what it has committed, as long as it is there. */
static bool has_left(const struct participant *p, node_id node)
{
    return is_everywhere(p, node, replica_has_left);
}

static bool goes(const struct map_replica *r)
{
    return r->going;
}

bool merge_awaits_own_writes(const struct participant *p)
{
    const struct master *m;
    TAILQ_FOREACH (m, &p->merges.masters, link)
        if (m->of == p->config.self && m->covers && !m->drained &&
            (p->up[m->node] != 0 || !is_everywhere(p, m->node, goes)))
            return true;
    return false;
}

/* M5. */
static bool any_is_new(const struct participant *p)
{
    for (int k = 0; k < p->holds; k++)
        if (merge_has_masters(p, p->held[k]) && map_awaits(&p->map->placement[p->held[k]]))
            return true;
    return false;
}

static void master_free(struct participant *p, struct master *m)
{
    TAILQ_REMOVE(&p->merges.masters, m, link);
    blob_unref(m->ranges);
    blob_unref(m->ops);
    free(m);
}

void merge_free(struct participant *p)
{
    while (!TAILQ_EMPTY(&p->merges.masters))
        master_free(p, TAILQ_FIRST(&p->merges.masters));
    blob_unref(p->merges.alone);
}

void participant_merged(struct participant *p, node_id node, uint64_t number)
{
    p->merges.merged[node] = number;
}

void participant_each_master(const struct participant *p,
                             void (*each)(void *arg, node_id node, hlc_ts settled), void *arg)
{
    const struct master *m;
    TAILQ_FOREACH (m, &p->merges.masters, link)
        if (m->of == 0 && !m->left)
            each(arg, m->node, m->had_all > m->settled ? m->had_all : m->settled);
}

bool participant_refuses_master(const struct participant *p, node_id node)
{
    const struct master *m = master_of(p, node, 0);
    return m != NULL && m->refused && p->up[node] != 0 && !removed_needs_relays(p);
}

/* ---- who fetches ---- */

/* No write of another master that is missing here will be from up to then. */
static hlc_ts others_settled(const struct participant *p)
{
    const struct master *m;
    hlc_ts least = INT64_MAX;
    TAILQ_FOREACH (m, &p->merges.masters, link) {
        hlc_ts ts = INT64_MAX;
        if (m->of == 0 && !m->left)
            ts = m->settled;
        else if (m->of == 0 || (m->covers && master_of(p, m->of, 0) == NULL))
            ts = removed_settled(p, origin(m));
        least = ts < least ? ts : least;
    }
    return least;
}

/* M4. */
static bool is_absent(const struct participant *p, const struct master *m)
{
    return m == NULL || p->up[m->node] == 0 || m->refused ||
           (m->ops == NULL && p->now_us - m->answered_us >= SILENT_US);
}

static bool relay_is_needed(const struct participant *p, const struct master *relay)
{
    return relay->covers && is_absent(p, master_of(p, relay->of, 0));
}

/* Up to when nobody has to keep a write for this master. One that goes forgets nothing more: it may
 * not know of a new one. */
static hlc_ts heard(const struct participant *p, node_id asked)
{
    const struct master *m;
    if (p->merges.master_is_new || is_everywhere(p, asked, goes))
        return 0;
    TAILQ_FOREACH (m, &p->merges.masters, link)
        if (m->node == asked && !m->drained && relay_is_needed(p, m))
            return 0;
    return others_settled(p);
}

static void ask(struct participant *p, struct master *m)
{
    struct msg *question = msg_new(MSG_MERGE_ASK, NULL);
    m->request = ++p->merges.request;
    m->asked_us = p->now_us;
    question->merge_ask.request = m->request;
    question->merge_ask.after = p->merges.merged[origin(m)];
    question->merge_ask.of = m->of;
    question->merge_ask.heard = heard(p, m->node);
    participant_send(p, m->node, question);
}

/* Nobody is older than a transaction that waits, so this one is the youngest, and does not wait
 * for who is in doubt: it would be in everybody's way meanwhile. */
static void take(struct participant *p, struct master *m)
{
    uint32_t doubles = m->refusals < DOUBLES ? m->refusals : DOUBLES;
    m->again_us = p->now_us + ((uint64_t)AGAIN_US << doubles);
    m->txid = txid_make(p->wall_ms, p->config.self, prng_u64(&p->prng));
    struct tx_head head = {
        .txid = m->txid, .home = {p->config.self, p->config.incarnation}, .epoch = p->map->number};
    struct event e = {.kind = EVENT_MESSAGE, .from = addr_node(p->config.self)};
    e.msg = msg_new(MSG_PREPARE, &head);
    e.msg->prepare.participants = (struct participants){.n = 1, .id = {p->config.self}};
    e.msg->prepare.priority_ms = m->refusals < PATIENCE ? INT64_MAX : m->came_ms;
    e.msg->prepare.ts = m->ts;
    e.msg->prepare.time_left_ms = TAKE_MS;
    e.msg->prepare.pin = p->config.incarnation;
    e.msg->prepare.one_phase = true;
    e.msg->prepare.ops = blob_ref(m->ops);
    m->taking = true;
    m->refusal = ASSENT_OK;
    prepare_message(p, &e, NULL);
    msg_unref(e.msg);
    /* The sender's map has a prefix here that this one's has not. These writes may never fit, so
     * it is asked again. */
    if (m->refusal == ASSENT_MAP_CHANGED || m->refusal == ASSENT_WRONG_PLACEMENT) {
        blob_unref(m->ops);
        m->ops = NULL;
    }
}

static void have(struct participant *p, struct master *m)
{
    if (m->upto > p->merges.merged[origin(m)]) /* a relay may have been faster */
        p->merges.merged[origin(m)] = m->upto;
    m->settled = m->settles > m->settled ? m->settles : m->settled;
    if (m->of == 0) /* a relay is left to the timer */
        ask(p, m);
    if (p->base.piece != NULL)
        base_go(p);
}

/* What a new master commits must be later than all that the others have forgotten. */
static void hear_clock(struct participant *p, struct master *m, hlc_ts ts)
{
    char why[CLOCKS_WHY_BYTES];
    if (m->answered || !p->merges.master_is_new || ts_refused(p, ts, why, sizeof why))
        return;
    hlc_merge(&p->clock, ts);
    m->answered = true;
}

void merge_message(struct participant *p, const struct event *e)
{
    const struct msg_merged *merged = &e->msg->merged;
    struct master *m;
    TAILQ_FOREACH (m, &p->merges.masters, link)
        if (m->node == e->from.node && m->request != 0 && m->request == merged->request)
            break;
    if (m == NULL)
        return;
    m->request = 0;
    m->answered_us = p->now_us;
    hear_clock(p, m, merged->ts);
    if (merged->upto < p->merges.merged[origin(m)])
        return; /* the timer asks again */
    m->refused = m->left && merged->ops != NULL && !removed_admits(p, m, merged->ops);
    if (m->refused)
        return;
    m->drained = merged->ops == NULL;
    m->upto = merged->upto;
    m->settles = merged->settled;
    m->ts = merged->ts;
    if (merged->ops == NULL) {
        m->had_all = hlc_from_ms(p->wall_ms);
        have(p, m);
        return;
    }
    m->ops = blob_ref(merged->ops);
    m->refusals = 0;
    m->came_ms = p->wall_ms;
    take(p, m);
}

/* What it says to itself as the home of what it takes. */
void merge_voted(struct participant *p, const struct msg *vote)
{
    struct master *m;
    TAILQ_FOREACH (m, &p->merges.masters, link)
        if (m->taking && txid_equal(&m->txid, &vote->head.txid))
            break;
    if (m == NULL)
        return;
    m->taking = false;
    bool refused = vote->type != MSG_VOTE || vote->vote.vote.kind != VOTE_PREPARED;
    if (MUTANT(MASTER_SKIPS_REFUSED))
        refused = false;
    if (refused) {
        m->refusals++;
        m->refusal = vote->type == MSG_VOTE ? vote->vote.vote.reason : ASSENT_EXPIRED;
        return; /* the timer tries again */
    }
    blob_unref(m->ops);
    m->ops = NULL;
    have(p, m);
}

/* ---- who gives ---- */

/* Nothing that this master has not committed yet will be from up to then, after a restart
 * neither. */
static hlc_ts settled(const struct participant *p)
{
    const struct branch *b;
    hlc_ts ts = p->clock.last < p->ceiling_durable ? p->clock.last : p->ceiling_durable;
    TAILQ_FOREACH (b, &p->branches.unsettled, unsettled_link)
        if (p->resource->merges(p->resource->arg, b->claim) && b->prepare_ts <= ts)
            ts = b->prepare_ts - 1;
    return ts;
}

/* What nobody needs any more. */
static struct merge_point point_after(const struct participant *p, uint64_t after, hlc_ts own)
{
    struct merge_point point = {
        .on = true, .after = after, .self = p->config.self, .settled = own, .taken = INT64_MAX};
    const struct master *m;
    const hlc_ts others = others_settled(p);
    point.settled = others < own ? others : own;
    TAILQ_FOREACH (m, &p->merges.masters, link) {
        if (m->of != 0 || m->left)
            continue; /* nothing is kept for it */
        point.settled = m->heard < point.settled ? m->heard : point.settled;
        point.taken = m->taken < point.taken ? m->taken : point.taken;
    }
    if (p->merges.master_is_new || has_left(p, p->config.self))
        point.settled = 0;
    return point;
}

/* As a relay: this master will take nothing more directly from the third one that is from up to
 * then (M7). One that it does not know is gone, or is new and will commit later than `own`. */
static hlc_ts relayed_settled(const struct participant *p, node_id of, hlc_ts own)
{
    const struct master *third = master_of(p, of, 0);
    if (third == NULL)
        return own > p->past.watermark ? own : p->past.watermark;
    return third->closed > third->settled ? third->closed : third->settled;
}

/* R9. A restored master must also get those of its lost writes that still wait for a lock here. */
static bool is_taking_from(const struct participant *p, node_id node)
{
    const struct master *m;
    TAILQ_FOREACH (m, &p->merges.masters, link)
        if (origin(m) == node && m->ops != NULL)
            return true;
    return false;
}

/* Looks, unless it is known that there is nothing new. */
static void tell(struct participant *p, struct master *m)
{
    if (m->question == 0 || m->token != 0 || (!m->news && p->now_us < m->quiet_us) ||
        (m->of == m->node && is_taking_from(p, m->of)))
        return;
    struct read_point point = {.level = READ_EVENTUAL, .at = READ_NEWEST};
    const hlc_ts own = settled(p);
    m->told_settled = m->of == 0 ? own : relayed_settled(p, m->of, own);
    point.merge = point_after(p, m->taken, own);
    point.merge.of = m->of;
    m->news = false;
    m->token = ++p->read_token;
    effect_read(p->effects, m->token, &point, blob_ref(m->ranges));
}

void merge_ask_message(struct participant *p, const struct event *e)
{
    const struct msg_merge_ask *question = &e->msg->merge_ask;
    struct master *m = master_of(p, e->from.node, 0);
    if (m == NULL || p->quarantine.unconfirmed || (question->of == 0 && merge_awaits_own_writes(p)))
        return;
    m->heard = question->heard;
    if (question->of != 0)
        m = master_open(p, m->node, question->of, m->ranges);
    m->news |= question->after != m->told;
    m->taken = question->after;
    m->question = question->request;
    m->quiet_us = p->now_us + (m->of == 0 ? QUIET_US : 0);
    tell(p, m);
}

void merge_read_done(struct participant *p, const struct event_read_done *d)
{
    struct master *m;
    TAILQ_FOREACH (m, &p->merges.masters, link)
        if (m->token == d->token)
            break;
    if (m == NULL)
        return;
    m->token = 0;
    if (d->status != ASSENT_OK) {
        m->news = true;
        return; /* the timer looks again */
    }
    bool quiet = d->results == NULL && p->now_us < m->quiet_us;
    m->told = d->reached.told;
    m->news |= d->reached.ts != 0;
    if (quiet || m->question == 0) {
        tell(p, m);
        return;
    }
    const uint64_t request = m->question;
    const bool is_incomplete = removed_may_lack_writes(p, m->node);
    m->question = 0;
    if (is_incomplete && d->results == NULL)
        return;
    struct msg *answer = msg_new(MSG_MERGED, NULL);
    answer->merged.request = request;
    answer->merged.upto = d->reached.told;
    answer->merged.settled = d->reached.ts != 0 || is_incomplete ? 0 : m->told_settled;
    answer->merged.ts = hlc_now(&p->clock, p->stamp_ms);
    answer->merged.ops = blob_ref(d->results);
    participant_send(p, m->node, answer);
}

void merge_applied(struct participant *p, const struct branch *b)
{
    struct master *m;
    if (TAILQ_EMPTY(&p->merges.masters) || b->claim == NULL ||
        !p->resource->merges(p->resource->arg, b->claim))
        return;
    TAILQ_FOREACH (m, &p->merges.masters, link) {
        m->news = true;
        tell(p, m);
    }
}

/* The only master asks itself, so that what it has committed is forgotten, too. */
static void forget(struct participant *p)
{
    struct read_point point = {.level = READ_EVENTUAL, .at = READ_NEWEST};
    point.merge = point_after(p, INT64_MAX, settled(p));
    effect_read(p->effects, ++p->read_token, &point, blob_ref(p->merges.alone));
}

/* ---- times and changes ---- */

/* An answer moves the number past the writes to prefixes that its sender lacks. So the relays that
 * have all prefixes of this master are emptied first. */
static bool awaits_whole_relay(const struct participant *p, const struct master *relay)
{
    const struct master *m;
    TAILQ_FOREACH (m, &p->merges.masters, link)
        if (relay->partial && m->of == relay->of && m->covers && !m->partial && !m->drained)
            return true;
    return false;
}

static bool is_due(const struct participant *p, const struct master *m)
{
    uint64_t since_us = p->now_us - m->asked_us;
    if (p->up[m->node] == 0 || (m->request != 0 && since_us < SILENT_US))
        return false;
    if (m->of == 0)
        return !m->refused || since_us >= SILENT_US;
    /* Without a lease the map, by which it covers, may be an old one. */
    if (!relay_is_needed(p, m) || !lease_held(p) || awaits_whole_relay(p, m))
        return false;
    return !m->drained || base_lacks(p, m->of) ||
           since_us >= (master_of(p, m->of, 0) == NULL ? GONE_US : QUIET_US);
}

void merge_timer(struct participant *p)
{
    struct master *m;
    bool left = has_left(p, p->config.self);
    TAILQ_FOREACH (m, &p->merges.masters, link) {
        if (m->left && is_absent(p, m))
            removed_close(p, m);
        if (m->ops != NULL && !m->taking && !left && p->now_us >= m->again_us)
            take(p, m);
        else if (m->ops == NULL && !left && is_due(p, m))
            ask(p, m);
        tell(p, m);
    }
    if (p->merges.alone != NULL)
        forget(p);
    if (p->merges.master_is_new)
        base_go(p);
    if (left) { /* nothing else moves its clock, and the others forget only up to that */
        hlc_merge(&p->clock, hlc_now(&p->clock, p->stamp_ms));
        cover_ts(p, p->clock.last);
    }
    if (!TAILQ_EMPTY(&p->merges.masters) || p->merges.alone != NULL)
        timer_set(&p->timers, &p->merges.timer,
                  p->now_us + (left || p->merges.alone != NULL ? QUIET_US : AGAIN_US));
}

void merge_peer_down(struct participant *p, node_id node)
{
    struct master *m;
    TAILQ_FOREACH (m, &p->merges.masters, link) {
        if (m->node == node)
            m->request = m->question = 0;
        m->drained &= m->node != node && m->of != node;
    }
}

static bool same_ranges(const struct blob *a, const struct blob *b)
{
    return bytes_equal(blob_bytes(a), blob_bytes(b));
}

/* Whether it is being taken out of a prefix that is here, and may miss what is written there. */
static bool is_going(const struct participant *p, node_id node)
{
    for (int k = 0; k < p->holds; k++) {
        const int i = p->held[k];
        const struct map_replica *r = map_replica(p->map, i, node);
        if (r != NULL && r->going && merge_has_masters(p, i) &&
            !base_may_give(&p->map->placement[i], r))
            return true;
    }
    return false;
}

/* A master's transactions have one row of numbers for all its prefixes: so only who has all that
 * this one shares with it can stand in for it. Whoever was a master and is gone was closed by a
 * map. */
static void open_relays(struct participant *p, const struct master *by, const struct blob *own)
{
    const bool lacks_own = !by->left && quarantine_lacks_own_writes(p),
               going = is_going(p, by->node);
    for (node_id of = 1; of <= NODES_MAX; of++) {
        const struct master *third = master_of(p, of, 0);
        const bool relays =
            of != by->node && !going && (third != NULL || p->map->closed_at[of] != 0);
        if (!(of == p->config.self ? lacks_own : relays))
            continue;
        struct master *relay = master_open(p, by->node, of, by->ranges);
        const bool has_all = same_ranges(by->ranges, own);
        relay->covers = third == NULL || has_all || same_ranges(by->ranges, third->ranges);
        relay->partial = third == NULL && !has_all;
    }
}

/* Who shares a prefix with this one, and which. */
void merge_map_came(struct participant *p)
{
    struct master *m, *next;
    if (p->resource->merged_with == NULL || quarantine_holds(p))
        return;
    base_free(p);
    p->merges.master_is_new = any_is_new(p);
    struct node_set sharers = map_sharers(p->map, p->config.self);
    node_set_drop(&sharers, p->config.self);
    for (node_id node = 1; node <= NODES_MAX; node++) {
        struct blob *ranges =
            !node_set_has(&sharers, node) ? NULL : p->resource->merged_with(p->resource->arg, node);
        if (ranges != NULL)
            master_open(p, node, 0, ranges);
        TAILQ_FOREACH_SAFE (m, &p->merges.masters, link, next)
            if (m->node == node && ranges == NULL)
                master_free(p, m);
        blob_unref(ranges);
    }
    struct blob *own = p->resource->merged_with(p->resource->arg, p->config.self);
    bool alone = true;
    TAILQ_FOREACH (m, &p->merges.masters, link) {
        m->covers = m->drained = false;
        m->left = m->of == 0 && has_left(p, m->node);
        alone &= m->of != 0 || m->left;
    }
    TAILQ_FOREACH (m, &p->merges.masters, link)
        if (m->of == 0)
            open_relays(p, m, own);
    blob_unref(p->merges.alone);
    p->merges.alone = alone ? blob_ref(own) : NULL;
    blob_unref(own);
    merge_timer(p);
}
