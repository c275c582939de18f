/* Has a new map decided: asks F+1 coordinators for their promises, builds
 * the map from what they hold, and has it accepted.
 *
 *   IDLE -> PROMISING -> WAITING -> PROPOSING -> (learnt by maps_learn) -> IDLE
 *              \------------\-----------\------> BACKOFF ------------------> IDLE
 *
 *   V1  a map that one of them has accepted is proposed as it is
 *   V4  each of the F+1 has answered for each transaction that any of them has told of
 *   V5  nothing new is proposed while a lease may last that they have granted to whom it closes
 *   V8  no map has more or fewer coordinators and leaves a transaction open */
#include "coordinator/core/txn.h"

#include <stdlib.h>

#include "coordinator/core/map/majority.h"
#include "lib/protocol/health.h"

#define TURN_US       150000u  /* each coordinator begins so much after the one before it */
#define CALM_TURN_US  1000000u /* the same where nobody waits for it */
#define PHASE_US      1000000u
#define BACKOFF_US    20000u
#define BACKOFF_TRIES 5u
#define IMPAIRED_US   2000000u /* a coordinator that is slow itself gives the others so much time */
#define GATHER_US     450000u  /* at most, for a second replica that is about to be lost */
#define ABANDONED_US  1200000u /* after a promise, when no map has come of it */

/* ---- rounds ---- */

static void gathered_free(struct drive *d)
{
    struct gathered *g, *next;
    HASH_ITER (hh, d->gathered, g, next) {
        HASH_DEL(d->gathered, g);
        free(g->held.accepted);
        blob_unref(g->manifest);
        free(g);
    }
}

void drive_end(struct coordinator *c)
{
    struct drive *d = &c->maps.drive;
    gathered_free(d);
    map_free(d->want);
    map_free(d->found);
    map_free(d->proposed);
    *d = (struct drive){0};
}

static void back_off(struct coordinator *c)
{
    uint32_t tries = c->maps.drive.tries + 1;
    drive_end(c);
    c->maps.drive.tries = tries;
    c->maps.drive.state = DRIVE_BACKOFF;
    c->maps.drive.until_us =
        c->now_us + coordinator_jitter(c, (uint64_t)BACKOFF_US
                                              << (tries < BACKOFF_TRIES ? tries : BACKOFF_TRIES));
}

/* A question to one coordinator, or to all; the own acceptor is asked in the same way. */
static void ask(struct coordinator *c, const struct map_named *named, uint32_t n, int only)
{
    const struct drive *d = &c->maps.drive;
    struct map_ask a = {.number = c->maps.map->number + 1,
                        .ballot = d->ballot,
                        .lost = d->evicts || d->want->cause == MAP_LOST ||
                                d->want->cause == MAP_FAILOVER,
                        .evicts = d->evicts,
                        .close = d->close,
                        .n = n};
    a.named = xcalloc((size_t)n + 1, sizeof *a.named);
    if (n > 0)
        memcpy(a.named, named, n * sizeof *named);
    struct msg *m = msg_new(MSG_MAP_ASK, NULL);
    m->map.body = map_ask_encode(&a);
    if (only < 0)
        coordinator_broadcast(c, msg_ref(m));
    else if (only != c->self_index)
        coordinator_send(c, c->config.coordinator[only], msg_ref(m));
    msg_unref(m);
    if (only < 0 || only == c->self_index)
        maps_ask(c, &a, c->config.self);
    else
        map_ask_free(&a);
}

/* Of the own unfinished ones: the first answers are then the last ones, with F = 1. */
static struct map_named *own_closed(struct coordinator *c, uint32_t *n)
{
    const struct txn *t;
    uint32_t room = 0;
    TAILQ_FOREACH (t, &c->open, link)
        room++;
    struct map_named *named = xcalloc((size_t)room + 1, sizeof *named);
    *n = 0;
    TAILQ_FOREACH (t, &c->open, link) {
        bool closed = false;
        for (int i = 0; i < t->participants.n; i++)
            closed |= node_set_has(&c->maps.drive.close, t->participants.id[i]);
        if (closed && txid_route(&t->head.txid) == 0 && t->head.epoch <= c->maps.map->number &&
            !map_closes(c->maps.map, &t->head, &t->participants))
            named[(*n)++] = (struct map_named){t->head.txid, t->head.epoch};
    }
    return named;
}

/* F+1 promises are enough for safety. Where coordinators go, all that are there are asked: what
 * only one of them knows of has an outcome then, and nobody is left who could tell it later. */
static int promises_needed(const struct coordinator *c, const struct map *want)
{
    int there = 1;
    for (int i = 0; i < c->config.coordinators; i++)
        there += i != c->self_index && c->up[c->config.coordinator[i]] != 0 && !c->silent[i];
    return want->set.at == c->maps.map->number + 1 && there > quorum(c) ? there : quorum(c);
}

static void begin(struct coordinator *c, struct map *want, const struct node_set *close,
                  bool evicts)
{
    struct maps *s = &c->maps;
    struct drive *d = &s->drive;
    uint32_t tries = d->tries, n;
    if (s->promised.round > s->round_seen)
        s->round_seen = s->promised.round;
    drive_end(c);
    *d = (struct drive){.state = DRIVE_PROMISING,
                        .ballot = {++s->round_seen, c->config.self, c->config.incarnation},
                        .want = want,
                        .close = *close,
                        .evicts = evicts,
                        .readmits = c->rollbacks.reporting,
                        .until_us = c->now_us + coordinator_jitter(c, PHASE_US),
                        .needed = promises_needed(c, want),
                        .tries = tries};
    struct map_named *named = own_closed(c, &n);
    ask(c, named, n, -1);
    free(named);
}

void drive_caught_up(struct coordinator *c, int acceptor)
{
    const struct drive *d = &c->maps.drive;
    uint32_t n;
    if (acceptor < 0 || d->state != DRIVE_PROMISING || (d->promised >> acceptor & 1) != 0)
        return;
    struct map_named *named = own_closed(c, &n);
    ask(c, named, n, acceptor);
    free(named);
}

/* Whether a follower that took over is ready: everybody waits for it. */
static bool completes_takeover(const struct map *now, const struct map *want)
{
    for (int p = 0; p < now->placements && now->described == want->described; p++)
        for (int i = 0; i < now->placement[p].replicas; i++)
            if (now->placement[p].replica[i].state == REPLICA_JOINING &&
                now->placement[p].replica[i].apart != 0 &&
                want->placement[p].replica[i].state == REPLICA_FULL)
                return true;
    return false;
}

static bool has_paused_prefix(const struct map *m)
{
    for (int p = 0; p < m->placements; p++)
        if (m->placement[p].majority.paused)
            return true;
    return false;
}

static bool promise_is_old(const struct coordinator *c)
{
    return c->now_us - c->maps.promised_us > ABANDONED_US + c->maps.promised_wait_us;
}

/* Whether this coordinator has promised, and no map will come of it. It knows that at once of a
 * ballot of its own, which has ended when it is idle. */
static bool promise_is_abandoned(const struct coordinator *c)
{
    const struct maps *s = &c->maps;
    bool own = s->promised.node == c->config.self && s->freezes && health_is_shared(c);
    return s->adopting == NULL && s->promised.round > 0 && (own || promise_is_old(c));
}

/* Whether a ballot of this coordinator would only disturb the others: it could not finish, or a
 * healthy coordinator's ballot is under way. */
static bool must_stand_back(const struct coordinator *c)
{
    const struct maps *s = &c->maps;
    int proposer = s->promised.round == 0 ? -1 : coordinator_index(c, s->promised.node);
    int heard = 0;
    if (!health_is_shared(c))
        return false;
    for (int i = 0; i < c->config.coordinators; i++)
        heard += health_report_of(c, i) != NULL;
    return heard < quorum(c) || c->health.log_wait_us >= HEALTH_STALLED_US ||
           (proposer >= 0 && proposer != c->self_index && !promise_is_old(c) &&
            health_linked(c, c->self_index, proposer));
}

/* Replicas that fail together are noticed up to one lease request apart. One map for all of them is
 * faster than two, between which the clients would back off. */
static bool awaits_another_loss(const struct coordinator *c)
{
    if (!health_is_shared(c) || c->now_us - c->maps.drive.wanted_us >= GATHER_US)
        return false;
    if (MUTANT(LOSSES_NOT_GATHERED))
        return false;
    for (node_id node = 1; node <= c->health.last_participant; node++)
        if (c->is_participant[node] && !leases_lost(c, node) &&
            node_set_has(&health_report_of(c, c->self_index)->unheard, node))
            return true;
    return false;
}

/* The number of coordinators whose turns come before this one's. An eviction rests on their
 * reports, which also show who is too slow to take a turn. */
static uint64_t turns_before(const struct coordinator *c, bool evicts)
{
    uint64_t n = 0;
    for (int i = 0; i < c->self_index; i++)
        n += !evicts || health_can_lead(c, i);
    return n;
}

/* Whether the time has come for this coordinator to propose the map. */
static bool is_due(const struct coordinator *c, const struct map *want, bool evicts)
{
    const struct maps *s = &c->maps;
    if ((want->cause == MAP_ORDERED && s->order.text != NULL) ||
        (want->cause == MAP_FAILOVER && s->takeover.cut != 0) || order_restore(c, want).len > 0)
        return true; /* nobody else was asked for it */
    if (want->cause == MAP_LOST && !evicts && awaits_another_loss(c))
        return false;
    bool urgent = want->cause == MAP_LOST || completes_takeover(s->map, want) ||
                  has_paused_prefix(s->map) ||
                  (want->cause == MAP_AGAIN && (s->freezes || !node_set_empty(&c->names.unfenced)));
    uint64_t turn_us = (urgent ? TURN_US : CALM_TURN_US) * turns_before(c, evicts);
    if (health_is_shared(c) && !health_can_lead(c, c->self_index))
        turn_us += IMPAIRED_US;
    return c->now_us - s->drive.wanted_us >= turn_us && !must_stand_back(c);
}

void drive_tick(struct coordinator *c)
{
    struct maps *s = &c->maps;
    struct drive *d = &s->drive;
    struct node_set close = {0};
    bool evicts = false;
    if (d->state != DRIVE_IDLE) {
        if (c->now_us < d->until_us)
            return;
        if (d->state == DRIVE_WAITING)
            drive_leases_over(c);
        else if (d->state == DRIVE_BACKOFF)
            d->state = DRIVE_IDLE;
        else
            back_off(c);
        return;
    }
    const struct node_set missing = coordinator_unleased(c);
    struct map *want =
        s->adopting != NULL || !node_set_empty(&missing) ? NULL : wanted_map(c, &close, &evicts);
    if (want == NULL && promise_is_abandoned(c)) {
        want = map_copy(s->map);
        want->cause = MAP_AGAIN;
    }
    if (want == NULL) {
        d->wanted_us = 0;
        return;
    }
    if (d->wanted_us == 0)
        d->wanted_us = c->now_us;
    if (is_due(c, want, evicts))
        begin(c, want, &close, evicts);
    else
        map_free(want);
}

/* ---- what they tell ---- */

static void gather(struct coordinator *c, int acceptor, const struct map_held *h)
{
    struct drive *d = &c->maps.drive;
    struct gathered *g;
    HASH_FIND(hh, d->gathered, &h->head.txid, sizeof g->txid, g);
    if (g == NULL) {
        g = xcalloc(1, sizeof *g);
        g->txid = g->held.head.txid = h->head.txid;
        HASH_ADD(hh, d->gathered, txid, sizeof g->txid, g);
    }
    g->answered |= UINT64_C(1) << acceptor;
    if (g->held.head.epoch == 0)
        g->held.head = h->head;
    if (g->held.outcome.kind == OUTCOME_NONE)
        g->held.outcome = h->outcome;
    g->held.forgotten |= h->forgotten;
    if (h->whole_abort &&
        (!g->held.whole_abort || ballot_compare(h->whole_ballot, g->held.whole_ballot) > 0)) {
        g->held.whole_abort = true;
        g->held.whole_ballot = h->whole_ballot;
    }
    if (h->participants.n > 0 && g->held.participants.n == 0) {
        g->held.participants = h->participants;
        g->held.accepted = xcalloc(h->participants.n, sizeof *g->held.accepted);
    }
    for (int i = 0; i < h->participants.n; i++) {
        const struct accepted *a = &h->accepted[i];
        struct accepted *best = &g->held.accepted[i];
        if (a->vote.kind == VOTE_NONE)
            continue;
        g->any_vote = true;
        bool better = best->vote.kind == VOTE_NONE || ballot_compare(a->ballot, best->ballot) > 0;
        if (MUTANT(MAP_TAKES_FIRST_VOTE))
            better = best->vote.kind == VOTE_NONE;
        if (better)
            *best = *a;
    }
}

static void gather_manifests(struct drive *d, const struct blob *manifest)
{
    struct reader r = reader_of(blob_bytes(manifest));
    struct txid txid;
    for (struct bytes entries; manifest_next_txn(&r, &txid, &entries);) {
        struct gathered *g;
        HASH_FIND(hh, d->gathered, &txid, sizeof txid, g);
        if (g != NULL)
            manifest_merge(&g->manifest, entries, &txid);
    }
}

/* As in every recovery. */
static struct outcome outcome_of(const struct gathered *g)
{
    const struct map_held *h = &g->held;
    struct outcome outcome = {.kind = OUTCOME_COMMITTED};
    const struct outcome changed = {OUTCOME_ABORTED, 0, ASSENT_MAP_CHANGED};
    if (h->outcome.kind != OUTCOME_NONE)
        return h->outcome;
    if (MUTANT(MAP_ABORTS_ALL))
        return changed;
    if (!g->any_vote)
        return changed;
    for (int i = 0; i < h->participants.n; i++) {
        const struct accepted *a = &h->accepted[i];
        if (a->vote.kind != VOTE_PREPARED ||
            (h->whole_abort && ballot_compare(h->whole_ballot, a->ballot) > 0))
            return changed;
        if (a->vote.prepare_ts > outcome.commit_ts)
            outcome.commit_ts = a->vote.prepare_ts;
    }
    return outcome;
}

/* What the new map says of it; false: nothing.
 *
 * Where W has passed it at one of the F+1, all may have settled, whatever the others hold. If
 * somebody is in doubt all the same, that one has never had a vote of it. So it can have committed
 * only if the others have a vote "prepared" of each participant: then it stays open. Else nothing
 * is said of it, which aborts it where it is in doubt. */
static bool list(const struct gathered *g, struct map_listed *out)
{
    const struct map_held *h = &g->held;
    if (h->head.epoch == 0 && h->outcome.kind == OUTCOME_NONE)
        return false; /* named, and nobody knows it */
    *out = (struct map_listed){h->head, outcome_of(g), h->participants};
    if (h->outcome.kind != OUTCOME_NONE || !h->forgotten)
        return true;
    if (MUTANT(MAP_LISTS_FORGOTTEN))
        return true;
    if (out->outcome.kind == OUTCOME_ABORTED)
        return false;
    out->outcome = (struct outcome){0};
    return true;
}

/* Asks those again who have not answered for all. */
static bool complete(struct coordinator *c)
{
    struct drive *d = &c->maps.drive;
    struct gathered *g, *next;
    uint64_t lacking = 0;
    uint32_t n = 0;
    HASH_ITER (hh, d->gathered, g, next)
        lacking |= d->promised & ~g->answered;
    if (MUTANT(MAP_HEARS_ONE))
        lacking = 0;
    if (lacking == 0)
        return true;
    /* The ballot is making progress, so the new question gets its own time for an answer. */
    if (!MUTANT(BALLOT_EXPIRES_IN_PROGRESS) && d->until_us < c->now_us + PHASE_US)
        d->until_us = c->now_us + PHASE_US;
    struct map_named *named = xcalloc(HASH_COUNT(d->gathered), sizeof *named);
    HASH_ITER (hh, d->gathered, g, next)
        named[n++] = (struct map_named){g->txid, g->held.head.epoch};
    for (int i = 0; i < c->config.coordinators; i++)
        if ((lacking >> i & 1) != 0 && i != c->self_index)
            ask(c, named, n, i);
    /* Last: it answers at once, which may end the round. */
    if ((lacking >> c->self_index & 1) != 0)
        ask(c, named, n, c->self_index);
    free(named);
    return false;
}

/* Each acceptor whose promise counts may have to answer again, so one that is slow would delay the
 * map. Its promise is not needed while a majority is prompt. */
static bool is_dispensable(const struct coordinator *c, int acceptor)
{
    return health_is_shared(c) && c->maps.drive.needed == quorum(c) &&
           (c->maps.drive.promised >> acceptor & 1) == 0 && health_can_lead(c, c->self_index) &&
           node_set_has(&health_report_of(c, c->self_index)->slow, c->config.coordinator[acceptor]);
}

/* An acceptor refuses if it still hears a replica that the proposal calls lost. A majority has
 * reported that replica as unheard, so the ballot continues while enough others can promise. */
static bool can_do_without(struct coordinator *c, int acceptor, const struct map_promise *p)
{
    struct drive *d = &c->maps.drive;
    if (MUTANT(ONE_REFUSAL_ENDS_BALLOT))
        return false;
    if (!health_is_shared(c) || d->want->cause != MAP_LOST || acceptor == c->self_index ||
        (d->promised >> acceptor & 1) != 0 || ballot_compare(p->promised, d->ballot) > 0)
        return false;
    int willing = 0;
    d->refused |= UINT64_C(1) << acceptor;
    for (int i = 0; i < c->config.coordinators; i++)
        willing += (d->refused >> i & 1) == 0 &&
                   ((d->promised >> i & 1) != 0 || health_report_of(c, i) != NULL);
    return willing >= d->needed;
}

void drive_promise(struct coordinator *c, int acceptor, const struct map_promise *p)
{
    struct drive *d = &c->maps.drive;
    uint64_t bit = UINT64_C(1) << acceptor;
    if (p->promised.round > c->maps.round_seen)
        c->maps.round_seen = p->promised.round;
    if ((d->state != DRIVE_PROMISING && d->state != DRIVE_PROPOSING) ||
        !ballot_equal(p->ballot, d->ballot))
        return;
    if (p->refused) {
        if (!can_do_without(c, acceptor, p))
            back_off(c);
        return;
    }
    if (d->state != DRIVE_PROMISING ||
        ((d->promised & bit) == 0 && __builtin_popcountll(d->promised) >= d->needed))
        return; /* these are enough, and each must answer for all */
    if (is_dispensable(c, acceptor))
        return;
    d->promised |= bit;
    if (p->ceiling > d->ceiling)
        d->ceiling = p->ceiling;
    if (c->now_us + p->lease_left_us > d->leases_end_us)
        d->leases_end_us = c->now_us + p->lease_left_us;
    if (p->accepted != NULL &&
        (d->found == NULL || ballot_compare(p->accepted_ballot, d->found_ballot) > 0)) {
        map_free(d->found);
        d->found = map_copy(p->accepted);
        d->found_ballot = p->accepted_ballot;
        blob_unref(d->found->manifest);
        d->found->manifest = blob_ref(p->manifest);
    }
    for (uint32_t i = 0; i < p->n; i++)
        gather(c, acceptor, &p->held[i]);
    gather_manifests(d, p->manifest);
    if (__builtin_popcountll(d->promised) != d->needed || !complete(c))
        return;
    d->state = DRIVE_WAITING;
    d->until_us = d->found != NULL ? c->now_us : d->leases_end_us;
    if (d->until_us <= c->now_us)
        drive_leases_over(c);
}

/* ---- the proposal ---- */

static int by_txid(const void *a, const void *b)
{
    return txid_compare(&((const struct map_listed *)a)->head.txid,
                        &((const struct map_listed *)b)->head.txid);
}

/* Whoever has more than the follower that took over has nothing above the map's ceiling, and takes
 * it back before it is written, or followed, again. */
static void note_apart(const struct map *before, struct map *m)
{
    for (int p = 0; p < m->placements; p++) {
        for (int i = 0; i < m->placement[p].replicas; i++) {
            struct map_replica *r = &m->placement[p].replica[i];
            enum replica_state was = before->placement[p].replica[i].state;
            if (r->apart == AT_CEILING)
                r->apart = m->ceiling;
            else if (r->state != REPLICA_OUT && r->state != REPLICA_COPYING &&
                     (r->state != REPLICA_JOINING || was == REPLICA_COPYING))
                r->apart = 0;
        }
    }
}

/* A full replica that is dropped has taken part in all that is below the map's ceiling, and in
 * nothing above it; one that becomes full lacks older versions. So does one that begins to follow;
 * when it stops, it knows itself how far it is. A follower keeps its timestamp while it joins,
 * because it may follow again (wanted.c). */
static void note_ts(const struct map *before, struct map *m)
{
    if (m->described != before->described)
        return;                     /* its prefixes may be others, and no state changes */
    if (m->cause == MAP_FAILOVER) { /* the cut is what counts */
        note_apart(before, m);
        return;
    }
    for (int p = 0; p < m->placements; p++) {
        for (int i = 0; i < m->placement[p].replicas; i++) {
            struct map_replica *r = &m->placement[p].replica[i];
            enum replica_state was = before->placement[p].replica[i].state;
            if (r->apart == AT_CEILING) { /* Its timestamp comes from a participant's clock. */
                r->ts = r->ts < m->ceiling ? r->ts : m->ceiling;
                continue;
            }
            if ((was == REPLICA_JOINING && r->state == REPLICA_FOLLOWING) ||
                (was == REPLICA_FOLLOWING && r->state == REPLICA_JOINING))
                continue;
            /* A primary and its standbys have the same history. */
            if ((was == REPLICA_FULL || r->state == REPLICA_FULL) &&
                (r->member || before->placement[p].replica[i].member))
                continue;
            if ((was == REPLICA_FULL) != (r->state == REPLICA_FULL))
                r->ts = m->ceiling;
            else if ((was == REPLICA_FOLLOWING) != (r->state == REPLICA_FOLLOWING))
                r->ts = was == REPLICA_FOLLOWING ? 0 : m->ceiling;
        }
    }
    note_apart(before, m);
}

static void note_history(const struct coordinator *c, struct map *m)
{
    const struct coordinator_files *files = c->config.files;
    blob_unref(m->history);
    m->history =
        files == NULL ? NULL : files->history(files->arg, c->maps.map, m, order_restore(c, m));
}

/* What the coordinators before the last ones have decided counts for as long as it is kept. The
 * driver's clock may be slow; the ceiling is above all that has committed. */
static void date_members(const struct coordinator *c, struct map *m)
{
    const struct map_set *before = &c->maps.map->set;
    uint64_t ms = hlc_to_ms(m->ceiling) > m->made_ms ? hlc_to_ms(m->ceiling) : m->made_ms;
    for (int i = 0; i < m->borns; i++)
        if (m->born[i].at == m->number)
            m->born[i].ms = ms;
    if (m->set.at != m->number)
        return;
    m->set.ms = ms;
    bool kept = m->made_ms < before->ms + c->config.retention_ms ||
                hlc_to_ms(c->past.watermark) < before->ms; /* the retention was longer */
    if (before->quorum > m->set.quorum && kept)
        m->set.quorum = before->quorum;
}

/* What the promises tell of, and what is open since an earlier map; in the order of txids. */
static struct map_listed *list_all(struct coordinator *c, uint32_t *n)
{
    const struct gathered *g = c->maps.drive.gathered;
    struct map_listed *l = xcalloc((size_t)HASH_COUNT(g) + c->maps.map->listed + 1, sizeof *l);
    uint32_t told = 0;
    for (; g != NULL; g = g->hh.next)
        told += list(g, &l[told]);
    qsort(l, told, sizeof *l, by_txid);
    *n = told;
    for (uint32_t i = 0; i < c->maps.map->listed; i++)
        if (carry_entry(c, i, &l[*n]) && bsearch(&l[*n], l, told, sizeof *l, by_txid) == NULL)
            ++*n;
    qsort(l, *n, sizeof *l, by_txid);
    return l;
}

/* V8. Who has promised is frozen until there is a map: so one is proposed that changes nothing. */
static void keep_members_if_needed(struct coordinator *c, const struct map_listed *l, uint32_t n)
{
    struct drive *d = &c->maps.drive;
    uint32_t open = 0;
    while (open < n && l[open].outcome.kind != OUTCOME_NONE)
        open++;
    if (open == n || d->want->set.at != c->maps.map->number + 1)
        return;
    order_held_up(c, &l[open].head.txid);
    map_free(d->want);
    d->want = map_copy(c->maps.map);
    d->want->cause = MAP_AGAIN;
    for (int i = 0; i < c->config.coordinators; i++)
        node_set_drop(&d->close, c->config.coordinator[i]);
}

static struct map *build(struct coordinator *c)
{
    struct drive *d = &c->maps.drive;
    uint32_t n;
    INVARIANT(V1, d->found == NULL);
    INVARIANT(V4, __builtin_popcountll(d->promised) == d->needed && d->needed > c->f);
    INVARIANT(V5, c->now_us >= d->leases_end_us);
    struct map_listed *entries = list_all(c, &n);
    keep_members_if_needed(c, entries, n);
    struct map *m = map_copy(d->want);
    m->number = c->maps.map->number + 1;
    m->driver = c->config.self;
    m->made_ms = c->wall_ms;
    m->ceiling = d->ceiling > c->maps.map->ceiling ? d->ceiling : c->maps.map->ceiling;
    for (node_id node = 1; node <= NODES_MAX; node++)
        if (node_set_has(&d->close, node))
            m->closed_at[node] = m->number;
    date_members(c, m);
    note_ts(c->maps.map, m);
    majority_date(m);
    owners_date(c, m);
    note_history(c, m);
    if (m->cause == MAP_FAILOVER) /* its client is in the history; here is the one of the file */
        m->by = c->maps.map->by;
    free(m->list);
    m->list = entries;
    m->listed = n;
    blob_unref(m->manifest);
    m->manifest = names_of_proposal(c, m);
    return m;
}

void drive_leases_over(struct coordinator *c)
{
    struct drive *d = &c->maps.drive;
    d->state = DRIVE_PROPOSING;
    d->until_us = c->now_us + coordinator_jitter(c, PHASE_US);
    if (MUTANT(MAP_IS_BUILT_ANEW)) {
        map_free(d->found);
        d->found = NULL;
    }
    d->proposed = d->found != NULL ? map_copy(d->found) : build(c);
    if (c->maps.takeover.cut != 0 && d->proposed->cause == MAP_FAILOVER)
        c->maps.takeover.proposed = true;
    struct msg *m = msg_new(MSG_MAP_PROPOSE, NULL);
    m->map.ballot = d->ballot;
    m->map.body = map_encode(d->proposed, true);
    m->manifest = blob_ref(d->proposed->manifest);
    coordinator_broadcast(c, m);
    maps_propose(c, d->ballot, d->proposed, c->config.self);
}

void drive_accepted(struct coordinator *c, int acceptor, uint32_t number, struct ballot b)
{
    struct drive *d = &c->maps.drive;
    if (d->state != DRIVE_PROPOSING || !ballot_equal(b, d->ballot) || number != d->proposed->number)
        return;
    d->accepted |= UINT64_C(1) << acceptor;
    if (__builtin_popcountll(d->accepted) != quorum(c))
        return;
    if (d->found == NULL)
        rollbacks_map_chosen(c, d->proposed);
    maps_learn(c, d->proposed, false);
}
