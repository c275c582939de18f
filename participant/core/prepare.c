/* PREPARE to VOTE, and what a participant does while it is in doubt
 * (docs/internals/commit-protocol.md, "Normal commit" and "Recovery"). */
#include "participant/core/prepare.h"

#include <stdio.h>

#include "lib/protocol/admission/backlog.h"
#include "participant/core/decide.h"
#include "participant/core/participant.h"

static struct blob *sentence(const char *text)
{
    return blob_new(bytes_of_text(text));
}

static struct msg *vote_msg(const struct branch *b, struct vote vote, bool to_leader)
{
    struct msg *m = msg_new(MSG_VOTE, &b->head);
    m->vote.participants = b->participants;
    m->vote.vote = vote;
    m->vote.one_phase = b->one_phase;
    m->vote.needs = vote.kind == VOTE_PREPARED ? blob_ref(b->needs) : NULL;
    if (to_leader) {
        m->vote.detail = blob_ref(b->detail);
        m->vote.cause = b->cause;
        m->vote.results = blob_ref(b->results);
        m->vote.lock_wait_us = b->lock_wait_us;
        m->vote.sync_us = b->sync_us;
    }
    return m;
}

static struct vote prepared_vote(const struct branch *b)
{
    return (struct vote){VOTE_PREPARED, b->prepare_ts, ASSENT_OK};
}

/* How early a coordinator should get the vote: the leader, this datacenter's, then the nearest.
 * Those behind a late link follow, and those that are silent or not connected come last. */
static uint64_t acceptor_rank(const struct participant *p, const struct branch *b, node_id node)
{
    if (p->up[node] == 0)
        return UINT64_MAX;
    if (node == b->head.home.node)
        return 0;
    if (p->silent[node])
        return UINT64_MAX - 1;
    if (vitals_avoids(p, b->head.home.node, node))
        return UINT64_MAX - 2;
    uint64_t rank = vitals_doubts(p, node) ? UINT64_C(1) << 33 : 1;
    if (node == p->config.near_coordinator)
        return rank;
    return rank + 1 + (p->rtt_us[node] == 0 ? UINT32_MAX : p->rtt_us[node]);
}

/* VOTE prepared to the F+1 acceptors that answer soonest, or to all of them. A transaction with
 * standbys must not wait for any one coordinator, so its votes always go to all. */
static void vote_prepared(struct participant *p, struct branch *b, bool all)
{
    INVARIANT(I5, b->state == BRANCH_PREPARED);
    bool sent[COORDINATORS_MAX] = {false};
    int n = all || b->has_standbys ? p->config.coordinators : p->f + 1;
    if (MUTANT(MAJORITY_VOTES_THRIFTY) && !all)
        n = p->f + 1;
    for (int k = 0; k < n; k++) {
        int best = -1;
        for (int i = 0; i < p->config.coordinators; i++) {
            node_id node = p->config.coordinator[i];
            if (!sent[i] && (best < 0 || acceptor_rank(p, b, node) <
                                             acceptor_rank(p, b, p->config.coordinator[best])))
                best = i;
        }
        node_id to = p->config.coordinator[best];
        sent[best] = true;
        participant_send(p, to, vote_msg(b, prepared_vote(b), to == b->head.home.node));
    }
}

void prepare_vote_asked(struct participant *p, struct branch *b)
{
    if (b != NULL && b->state == BRANCH_PREPARED)
        vote_prepared(p, b, true);
}

void vote_aborted(struct participant *p, struct branch *b, assent_status reason,
                  struct blob *detail)
{
    INVARIANT(P1, b->state < BRANCH_PREPARED);
    b->outcome = (struct outcome){OUTCOME_ABORTED, 0, reason};
    blob_unref(b->detail);
    b->detail = detail;
    msg_unref(b->prepare);
    b->prepare = NULL;
    p->stats.refused++;
    branch_move(p, b, BRANCH_ABORTED);
    participant_send(p, b->head.home.node,
                     vote_msg(b, (struct vote){VOTE_ABORTED, 0, reason}, true));
    branch_settled(p, b);
}

/* That a one-phase commit is done. */
static void say_applied(struct participant *p, const struct branch *b)
{
    const struct vote applied = {VOTE_PREPARED, b->outcome.commit_ts, ASSENT_OK};
    if (!b->untold || lease_held(p))
        participant_send(p, b->head.home.node, vote_msg(b, applied, true));
}

/* A PREPARE for a transaction that this node already knows. */
static void prepare_again(struct participant *p, struct branch *b)
{
    struct msg *m;
    switch ((enum branch_state)b->state) {
    case BRANCH_COMMITTED:
        if (b->one_phase) {
            say_applied(p, b);
            break;
        }
        if (MUTANT(PREPARE_AGAIN_ACKNOWLEDGES))
            uncopied_drop(p, b);
        if (uncopied_withholds(p, b, b->outcome.commit_ts, 0))
            break;
        m = msg_new(MSG_DECIDED, &b->head);
        m->decided.outcome = OUTCOME_COMMITTED;
        participant_send(p, b->head.home.node, m);
        break;
    case BRANCH_PREPARED:
        vote_prepared(p, b, false);
        break;
    case BRANCH_ABORTED:
        participant_send(p, b->head.home.node,
                         vote_msg(b, (struct vote){VOTE_ABORTED, 0, b->outcome.reason}, true));
        break;
    default:
        break; /* its vote or its DECIDED is on the way */
    }
}

static void prepare_expired(struct participant *p, const struct msg *m)
{
    struct msg *expired = msg_new(MSG_EXPIRED, &m->head);
    expired->expired.floor = p->past.watermark;
    participant_send(p, m->head.home.node, expired);
}

/* Why a new transaction cannot even ask for locks, or ASSENT_OK. */
static assent_status refuse_early(const struct participant *p, const struct msg_prepare *m,
                                  char *why, size_t why_size)
{
    if (m->refuse) {
        snprintf(why, why_size, "a queue of the coordinator has refused the transaction");
        return ASSENT_OVERLOADED;
    }
    bool pinned = m->pin == p->config.incarnation;
    if (MUTANT(PIN_SKIPPED))
        pinned = true;
    if (!pinned) {
        snprintf(why, why_size, "this participant restarted after the transaction began");
        return ASSENT_RESTARTED;
    }
    if (p->stopping) {
        snprintf(why, why_size, "this participant is shutting down");
        return ASSENT_STOPPING;
    }
    const uint32_t in_flight = p->branches.active + (m->has_standbys ? p->uncopied.n : 0);
    if (in_flight >= PREPARING_MAX) {
        snprintf(why, why_size, "%u transactions are in flight at this participant", in_flight);
        return ASSENT_OVERLOADED;
    }
    char ahead[CLOCKS_WHY_BYTES];
    if (ts_refused(p, m->ts, ahead, sizeof ahead)) {
        snprintf(why, why_size, "the latest timestamp that client %s has seen is %s",
                 m->client.text, ahead);
        return ASSENT_CLOCK_AHEAD;
    }
    return ASSENT_OK;
}

/* It writes a prefix that is still being copied here: as if it had not come yet. */
static void keep_early(struct participant *p, const struct event *e, struct branch *b)
{
    struct early *early = xcalloc(1, sizeof *early);
    early->from = e->from;
    early->prepare = msg_ref(e->msg);
    TAILQ_INSERT_TAIL(&p->early, early, link);
    branch_remove(p, b);
}

void prepare_early(struct participant *p)
{
    TAILQ_HEAD(, early) all = TAILQ_HEAD_INITIALIZER(all);
    struct early *early;
    TAILQ_CONCAT(&all, &p->early, link);
    while ((early = TAILQ_FIRST(&all)) != NULL) {
        struct event e = {.kind = EVENT_MESSAGE, .from = early->from, .msg = early->prepare};
        TAILQ_REMOVE(&all, early, link);
        prepare_message(p, &e, branch_find(p, &e.msg->head.txid));
        msg_unref(early->prepare);
        free(early);
    }
}

/* A little before the leader's deadline, so that the client is told what took so long. */
static uint64_t vote_deadline_us(const struct branch *b)
{
    uint64_t left_ms = b->prepare->prepare.time_left_ms;
    return b->arrived_us + (left_ms - left_ms / 8) * 1000;
}

void prepare_message(struct participant *p, const struct event *e, struct branch *b)
{
    struct msg *m = e->msg;
    const struct msg_prepare *prepare = &m->prepare;
    char why[DETAIL_BYTES_MAX];
    if (e->from.node != m->head.home.node ||
        participants_index(&prepare->participants, p->config.self) < 0)
        return;
    if (b != NULL) {
        if (b->participants.n == 0) { /* known only by its outcome */
            b->participants = prepare->participants;
            b->one_phase = prepare->one_phase;
        }
        prepare_again(p, b);
        return;
    }
    if (below_floor(p, &m->head.txid)) {
        prepare_expired(p, m);
        return;
    }
    b = branch_add(p, &m->head);
    b->participants = prepare->participants;
    b->one_phase = prepare->one_phase;
    b->has_standbys = prepare->has_standbys;
    b->arrived_us = p->now_us;
    if (b->has_standbys && m->head.epoch > p->map->number) { /* Its standbys are not known here. */
        keep_early(p, e, b);
        return;
    }
    assent_status early = refuse_early(p, prepare, why, sizeof why);
    if (early != ASSENT_OK) {
        vote_aborted(p, b, early, sentence(why));
        return;
    }
    if (!MUTANT(CLIENT_CLOCK_NOT_HEARD))
        hlc_merge(&p->clock, prepare->ts);
    if (MUTANT(TS_BEFORE_LOCKS))
        b->prepare_ts = issue_ts(p);
    b->prepare = msg_ref(m);
    b->map = p->map->number;
    struct refusal refusal = {.status = ASSENT_OK};
    enum claim_state got =
        p->resource->claim(p->resource->arg, &m->head, prepare, b, &b->claim, &refusal);
    if (got == CLAIM_REFUSED && refusal.status == ASSENT_PENDING) {
        blob_unref(refusal.detail);
        keep_early(p, e, b);
    } else if (got == CLAIM_REFUSED) {
        b->cause.op = refusal.op;
        vote_aborted(p, b, refusal.status, refusal.detail);
    } else if (got == CLAIM_HELD) {
        prepare_locked(p, b);
    } else {
        branch_move(p, b, BRANCH_LOCKING);
        timer_set(&p->timers, &b->timer, vote_deadline_us(b));
    }
}

/* Why a transaction that has its locks must not go on, or ASSENT_OK. */
static assent_status refuse_locked(struct participant *p, const struct branch *b, const char **why)
{
    bool judged = b->map == p->map->number;
    if (MUTANT(JUDGED_ON_ARRIVAL))
        judged = true;
    if (!judged &&
        !p->resource->placed(p->resource->arg, b->claim, &b->participants, b->head.epoch)) {
        *why = "the cluster map changed while the transaction waited for locks";
        return ASSENT_MAP_CHANGED;
    }
    bool covered = lease_held(p) && hlc_now(&p->clock, p->stamp_ms) < lease_ceiling(p);
    if (b->one_phase && lease_needed(p, b->claim) && !covered) {
        *why = "this replica is cut off from the coordinators";
        return ASSENT_NO_LEASE;
    }
    return ASSENT_OK;
}

/* All locks are held: the timestamp is taken now, so that conflicting transactions get theirs in
 * the order in which they hold the locks (I7). */
void prepare_locked(struct participant *p, struct branch *b)
{
    const struct msg_prepare *m = &b->prepare->prepare;
    struct prepared_record record = {.head = b->head,
                                     .participants = b->participants,
                                     .priority_ms = m->priority_ms,
                                     .client = m->client,
                                     .ops = blob_bytes(m->ops)};
    const char *why;
    assent_status refused = refuse_locked(p, b, &why);
    timer_clear(&p->timers, &b->timer);
    if (refused != ASSENT_OK) {
        vote_aborted(p, b, refused, sentence(why));
        return;
    }
    b->needs = b->has_standbys ? sets_needs(p, b) : NULL;
    record.needs = blob_bytes(b->needs);
    b->locked_us = p->now_us;
    b->lock_wait_us = (uint32_t)(p->now_us - b->arrived_us);
    if (!MUTANT(TS_BEFORE_LOCKS))
        b->prepare_ts = issue_ts(p);
    INVARIANT(P3, b->prepare_ts < p->ceiling_emitted);
    branch_locked(p, b);
    if (b->one_phase)
        p->resource->decided(p->resource->arg, b->claim); /* it waits only for its own record */
    branch_move(p, b, BRANCH_PREPARING);
    struct effect *prepare =
        effect_prepare(p->effects, b->one_phase ? RECORD_APPLIED : RECORD_PREPARED, &b->head.txid,
                       b->prepare_ts, prepared_record_encode(&record), blob_ref(m->ops));
    prepare->deadline_us = vote_deadline_us(b);
    if (MUTANT(VOTES_BEFORE_DURABLE) && !b->one_phase)
        vote_prepared(p, b, false);
}

/* The whole time-out before the first question, half of it before the second and third, then up to
 * twice it: whoever cannot answer because too many ask should not be asked more. */
uint64_t in_doubt_wait_us(const struct participant *p, uint32_t inquiries)
{
    const uint64_t wait_us = p->config.in_doubt_timeout_ms * UINT64_C(1000);
    return inquiries == 0 ? wait_us : wait_us / 2 << (inquiries < 5 ? (inquiries - 1) / 2 : 2);
}

static void in_doubt_timer(struct participant *p, struct branch *b)
{
    const uint64_t wait_us = in_doubt_wait_us(p, b->inquiries);
    timer_set(&p->timers, &b->timer, p->now_us + participant_jitter(p, wait_us));
}

void prepare_stored(struct participant *p, struct branch *b, const struct event_stored *s)
{
    if (s->status != ASSENT_OK && lease_needed(p, b->claim) && !lease_held(p)) {
        vote_aborted(p, b, ASSENT_NO_LEASE,
                     sentence("this replica is cut off from the coordinators"));
        return;
    }
    if (s->status != ASSENT_OK) {
        const struct resource *r = p->resource;
        const struct refusal refusal = {s->status, s->detail, s->cause.op};
        b->cause = s->cause;
        vote_aborted(p, b, s->status,
                     r->redact == NULL
                         ? blob_ref(s->detail)
                         : r->redact(r->arg, b->claim, &b->prepare->prepare.client, &refusal));
        return;
    }
    msg_unref(b->prepare);
    b->prepare = NULL;
    b->prepared_us = p->now_us;
    b->sync_us = (uint32_t)(p->now_us - b->locked_us);
    b->results = blob_ref(s->results);
    if (b->one_phase) {
        b->outcome = (struct outcome){OUTCOME_COMMITTED, b->prepare_ts, ASSENT_OK};
        b->outcome_durable = true;
        b->untold = lease_needed(p, b->claim) && !lease_held(p);
        say_applied(p, b);
        p->stats.one_phase++;
        watch_applied(p, b);
        branch_move(p, b, BRANCH_COMMITTED);
        branch_settled(p, b);
        return;
    }
    p->stats.prepared++;
    branch_move(p, b, BRANCH_PREPARED);
    if (b->abort_asked) {
        decide_abort_prepared(p, b, b->outcome.reason, b->abort_from);
        return;
    }
    in_doubt_timer(p, b);
    vote_prepared(p, b, false);
    if (MUTANT(READ_LOCKS_END_AT_VOTE))
        p->resource->decided(p->resource->arg, b->claim); /* and see locks.c */
    if (MUTANT(RELEASES_AT_VOTE))
        branch_settled(p, b);
}

static void inquire(struct participant *p, const struct tx_head *head,
                    const struct participants *participants, node_id to)
{
    struct msg *m = msg_new(MSG_INQUIRE, head);
    m->inquire.participants = *participants;
    p->stats.inquiries++;
    participant_send(p, to, m);
}

/* Asks one coordinator at a time: all at once would only outbid each other. Who is silent is asked
 * only if all are. */
void inquire_next(struct participant *p, const struct tx_head *head,
                  const struct participants *participants, node_id first, uint32_t *inquiries)
{
    const int n = p->config.coordinators, at = participant_coordinator_index(p, first);
    const uint32_t from = at < 0 ? 0 : (uint32_t)at;
    for (int tried = 0; tried < 2 * n; tried++) {
        node_id to = p->config.coordinator[(from + (*inquiries)++) % (uint32_t)n];
        if (p->up[to] == 0 || (tried < n && p->silent[to]))
            continue;
        if (MUTANT(ASKS_HOME_ONLY) && to != head->home.node)
            continue;
        inquire(p, head, participants, to);
        break;
    }
}

/* Whether the leader is alive, and its decision may merely be queued behind others. */
static bool decision_may_be_queued(const struct participant *p, const struct branch *b)
{
    const struct home home = b->head.home;
    return p->now_us - b->prepared_us < backlog_wait_us(p->branches.active) &&
           participant_coordinator_index(p, home.node) >= 0 &&
           p->up[home.node] == home.incarnation && !p->silent[home.node] &&
           !map_closes(p->map, &b->head, &b->participants);
}

static void in_doubt(struct participant *p, struct branch *b)
{
    if (MUTANT(IN_DOUBT_TIMES_OUT)) {
        decide_abort_prepared(p, b, ASSENT_TIMED_OUT, b->head.home.node);
        return;
    }
    vote_prepared(p, b, true);
    if (p->leases.by_roll) /* its own ways to the coordinators may be cut */
        lease_ask(p);
    inquire_next(p, &b->head, &b->participants, b->head.home.node, &b->inquiries);
    if (!MUTANT(ASKS_ONCE))
        in_doubt_timer(p, b);
}

void prepare_timer(struct participant *p, struct branch *b)
{
    if (b->state == BRANCH_PREPARED && decision_may_be_queued(p, b))
        in_doubt_timer(p, b);
    else if (b->state == BRANCH_PREPARED)
        in_doubt(p, b);
    else
        vote_aborted(p, b, ASSENT_CONFLICT,
                     sentence("waited for locks until the transaction's deadline"));
}

void prepare_coordinator_up(struct participant *p, struct branch *b, node_id node,
                            uint32_t incarnation)
{
    if (node != b->head.home.node)
        return;
    participant_send(p, node, vote_msg(b, prepared_vote(b), true));
    /* the leader is gone; who restarted in its place can decide */
    if (incarnation != b->head.home.incarnation)
        inquire(p, &b->head, &b->participants, node);
}
