/* The leader: the home of a transaction, in the incarnation to which COMMIT was first sent
 * (docs/internals/commit-protocol.md, "Normal commit").
 *
 *   L1  PREPARE is sent only at first sight or when the suspects have voted, and again to a
 *       participant that reconnects or whose vote was ignored, always with the pin of the first
 *       sight
 *   L2  committed only when F+1 acceptors have accepted *prepared* at ballot 0 for every
 *       participant; the quorum is counted in leader_try_decide and nowhere else
 *   L3  aborted by itself only on a participant's own abort vote; silence leads to recovery
 *   L4  after a higher ballot is seen nothing is decided here at ballot 0 any more */
#include "coordinator/core/txn.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define WAIT_FOR_DECIDE_US 500000u

static struct msg *prepare_msg(const struct coordinator *c, const struct txn *t, int i)
{
    const struct lead *lead = t->lead;
    struct msg *m = msg_new(MSG_PREPARE, &t->head);
    m->prepare.participants = t->participants;
    m->prepare.priority_ms = lead->priority_ms;
    m->prepare.client = lead->client;
    m->prepare.ts = lead->ts;
    m->prepare.time_left_ms =
        lead->deadline_us > c->now_us ? (uint32_t)((lead->deadline_us - c->now_us) / 1000) : 0;
    m->prepare.placement_hash = lead->placement_hash;
    INVARIANT(L1, lead->part[i].pin != 0 && lead->part[i].vote.kind == VOTE_NONE);
    m->prepare.pin = lead->part[i].pin;
    m->prepare.refuse = lead->part[i].refuses;
    if (MUTANT(PIN_ANEW))
        m->prepare.pin = c->up[t->participants.id[i]];
    m->prepare.one_phase = txid_route(&t->head.txid) != 0;
    m->prepare.has_standbys = lead->commit != NULL;
    m->prepare.ops = blob_ref(lead->part[i].ops);
    return m;
}

static __attribute__((format(printf, 5, 6))) void refuse(struct coordinator *c,
                                                         const struct event *e,
                                                         assent_status status, node_id culprit,
                                                         const char *format, ...)
{
    char text[DETAIL_BYTES_MAX];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    struct msg *m = msg_new(MSG_RESULT, &e->msg->head);
    m->result.status = status;
    m->result.culprit = culprit;
    m->result.detail = blob_new(bytes_of_text(text));
    if (status == ASSENT_MAP_CHANGED) /* The client may send it again under the same txid. */
        m->result.cause.kind = ABORT_NOT_LED;
    effect_send(c->effects, e->from, m);
}

/* Timestamps are the participants' to judge: they issue them. */
static bool admit_time(struct coordinator *c, const struct event *e)
{
    const struct txid *txid = &e->msg->head.txid;
    uint64_t ms = txid_ms(txid), wall = c->wall_ms;
    bool ahead = ms > wall;
    uint64_t skew = ahead ? ms - wall : wall - ms;
    if (skew > c->config.txid_skew_ms) {
        refuse(c, e, ASSENT_STALE_TXID, 0,
               "the transaction id's time is %llu ms %s this coordinator's clock%s, more than %u "
               "ms: %s; retry under a new id",
               (unsigned long long)skew, ahead ? "ahead of" : "behind",
               clocks_passed(&c->clocks) != 0 && c->f > 0 ? ", which other coordinators confirm"
                                                          : "",
               c->config.txid_skew_ms,
               ahead ? "the clock of the client's host is ahead by so much"
                     : "either the id is that old, or the clock of the client's host is behind");
        return false;
    }
    if (below_watermark(c, txid)) {
        refuse(c, e, ASSENT_STALE_TXID, 0,
               "the transaction id's time is %llu ms before the point up to which this cluster has "
               "forgotten transactions, because its clocks used to be ahead; retry when the time "
               "has caught up",
               (unsigned long long)(hlc_to_ms(c->past.watermark) - ms));
        return false;
    }
    return true;
}

/* Counts this coordinator and those that are connected to it. */
static int coordinators_there(const struct coordinator *c)
{
    int there = 1;
    for (int i = 0; i < c->config.coordinators; i++)
        there += i != c->self_index && c->up[c->config.coordinator[i]] != 0;
    return there;
}

/* Whether F+1 coordinators are there to accept the votes. One participant needs none; a txid
 * without a route does. Else the keys would be locked until somebody is back. */
static bool has_acceptors(const struct coordinator *c, const struct txid *txid)
{
    return txid_route(txid) != 0 || coordinators_there(c) >= quorum(c);
}

/* Whether this coordinator can use all participants, or at least no other one does better. */
static bool admit_route(struct coordinator *c, const struct event *e)
{
    if (!has_acceptors(c, &e->msg->head.txid))
        routes_recommend_any(c, e->from);
    node_id lost = c->health.troubled ? routes_admit(c, e) : 0;
    if (lost == 0)
        return true;
    const struct node_trouble trouble = coordinator_trouble(c, lost, c->now_us);
    if (trouble.kind == TROUBLE_STALLED_DISK)
        refuse(c, e, ASSENT_UNREACHABLE, lost,
               "the disk of participant %u has completed no write for %u ms, so nothing was sent; "
               "check that disk",
               lost, trouble.delay_ms);
    else
        refuse(c, e, ASSENT_UNREACHABLE, lost,
               "the link between this coordinator and participant %u has failed, so nothing was "
               "sent; retry, and another coordinator will lead the transaction",
               lost);
    return false;
}

static uint64_t timeout_us(const struct msg_commit *m)
{
    const uint32_t ms = m->timeout_ms == 0 ? TXN_TIMEOUT_MS_DEFAULT : m->timeout_ms;
    return (ms < TXN_TIMEOUT_MS_MAX ? ms : TXN_TIMEOUT_MS_MAX) * UINT64_C(1000);
}

/* Whether a COMMIT that this home sees for the first time may be led; answers it if not. */
static bool admit(struct coordinator *c, const struct event *e)
{
    const struct msg_commit *m = &e->msg->commit;
    const struct txid *txid = &e->msg->head.txid;
    if (!admit_time(c, e))
        return false;
    uint16_t route = txid_route(txid);
    if (route != 0 && (m->participants.n != 1 || m->participants.id[0] != route)) {
        refuse(c, e, ASSENT_MALFORMED, 0,
               "the transaction id is routed to node %u, which is not the only participant", route);
        return false;
    }
    for (int i = 0; i < m->participants.n; i++) {
        node_id id = m->participants.id[i];
        if (!c->is_participant[id]) {
            const bool lacks_map = e->msg->head.epoch > c->maps.map->number;
            refuse(c, e, lacks_map ? ASSENT_MAP_CHANGED : ASSENT_WRONG_PLACEMENT, id,
                   "node %u is not a participant in this coordinator's cluster file", id);
            return false;
        }
        if (c->up[id] == 0) {
            refuse(c, e, ASSENT_UNREACHABLE, id,
                   "participant %u is not connected to this coordinator; nothing was sent: run "
                   "'assent status' to see which node that is, and what waits for it",
                   id);
            return false;
        }
    }
    if (c->stopping) {
        refuse(c, e, ASSENT_STOPPING, 0, "this coordinator is shutting down: use another one");
        return false;
    }
    return true;
}

static bool admit_quorum(struct coordinator *c, const struct event *e)
{
    if (has_acceptors(c, &e->msg->head.txid))
        return true;
    refuse(c, e, ASSENT_UNREACHABLE, 0,
           "%d of %d coordinators are there, including this one, but a quorum needs %d; nothing "
           "was sent: start the others, or repair the network",
           coordinators_there(c), c->config.coordinators, quorum(c));
    return false;
}

/* What a map will close that is being decided is not begun. */
static bool admit_map(struct coordinator *c, const struct event *e)
{
    if (!c->maps.freezes && c->maps.adopting == NULL)
        return true;
    const struct txn closed = {.head = {.txid = e->msg->head.txid, .epoch = c->maps.map->number},
                               .participants = e->msg->commit.participants};
    if (!maps_freeze(c, &closed) && !routes_misses_map(c, &e->msg->head.txid))
        return true;
    refuse(c, e, ASSENT_MAP_CHANGED, 0,
           "the cluster is being reconfigured; nothing was sent: try again");
    return false;
}

/* O1 in map/owners.c */
static bool admit_owners(struct coordinator *c, const struct event *e)
{
    const struct participants *p = &e->msg->commit.participants;
    if (MUTANT(STANDBY_VOTES))
        return true;
    for (int i = 0; i < p->n; i++) {
        if (!map_is_standby(c->maps.map, p->id[i]))
            continue;
        refuse(c, e, ASSENT_MAP_CHANGED, p->id[i],
               "another participant owns this database, so nothing was sent: repeat the work, with "
               "a new name for each branch");
        return false;
    }
    return true;
}

/* The primary can tell which standbys get the writes only from the number of the map, so that must
 * be the map by which the client chose them. */
static bool admit_standbys(struct coordinator *c, const struct event *e)
{
    const struct msg *m = e->msg;
    if (m->commit.standbys.n == 0)
        return true;
    const node_id missing = standbys_missing(c, &m->commit);
    if (txid_route(&m->head.txid) != 0)
        refuse(c, e, ASSENT_MALFORMED, 0, "a transaction with standbys cannot commit in one phase");
    else if (m->head.epoch != c->maps.map->number)
        refuse(c, e, ASSENT_MAP_CHANGED, 0,
               "the client has map %u, which this coordinator has not stored yet: try again",
               m->head.epoch);
    else if (missing != 0)
        refuse(c, e, ASSENT_UNREACHABLE, missing,
               "too few replicas of a majority prefix are connected to this coordinator, so "
               "nothing was sent; start the standbys, or repair the network");
    else
        return true;
    return false;
}

static struct lead *lead_new(struct coordinator *c, const struct event *e,
                             struct applicant *applicant)
{
    const struct msg_commit *m = &e->msg->commit;
    struct lead *lead = xcalloc(1, sizeof *lead + m->participants.n * sizeof lead->part[0]);
    uint64_t ms = txid_ms(&e->msg->head.txid);
    uint64_t oldest = ms > PRIORITY_AGE_MS_MAX ? ms - PRIORITY_AGE_MS_MAX : 0;
    lead->conn = e->from.conn;
    lead->applicant = applicant;
    lead->received_us = applicant->pass.limit.arrived_us;
    lead->deadline_us = lead->received_us + timeout_us(m);
    lead->priority_ms = m->priority_ms < oldest ? oldest
                        : m->priority_ms > ms   ? ms
                                                : m->priority_ms;
    lead->placement_hash = m->placement_hash;
    lead->client = *e->client;
    lead->ts = m->ts;
    lead->lacks_map = e->msg->head.epoch > c->maps.map->number;
    lead->commit = m->standbys.n > 0 ? msg_ref(e->msg) : NULL;
    for (int i = 0; i < m->participants.n; i++) {
        lead->part[i].ops = blob_ref(m->ops[i]);
        lead->part[i].asked_us = c->now_us;
        lead->part[i].pin = c->up[m->participants.id[i]];
        lead->part[i].refuses =
            admission_is_doomed(applicant) && (applicant->branches >> i & 1) == 0;
    }
    return lead;
}

/* Whether leading it cannot contradict what became of it, if it was led before. What committed, or
 * was decided by recovery, has a record, which was looked for. Else it is younger than what this
 * start has dropped from memory; or each participant still knows what it said then, because none
 * has restarted since this start last led anything as young, and says the same again. */
static bool is_fresh(const struct coordinator *c, const struct msg *m)
{
    uint64_t ms = txid_ms(&m->head.txid);
    if (ms >= c->evicted_floor_ms)
        return true;
    for (int i = 0; i < m->commit.participants.n; i++)
        if (ms < c->restarted_floor_ms[m->commit.participants.id[i]])
            return false;
    return true;
}

void leader_meets(struct coordinator *c, node_id node, uint32_t incarnation)
{
    if (c->incarnation[node] != 0 && c->incarnation[node] != incarnation)
        c->restarted_floor_ms[node] = c->led_floor_ms;
    c->incarnation[node] = incarnation;
}

/* `chosen` has a bit for each participant. */
static void send_prepares(struct coordinator *c, struct txn *t, uint64_t chosen)
{
    for (int i = 0; i < t->participants.n; i++) {
        if ((chosen >> i & 1) == 0)
            continue;
        if (c->health.late_acceptors && t->state == TXN_COLLECTING)
            routes_tell_acceptors(c, t->participants.id[i]);
        t->lead->part[i].asked_us = c->now_us;
        coordinator_send(c, t->participants.id[i], prepare_msg(c, t, i));
    }
}

void leader_commit(struct coordinator *c, const struct event *e, struct txn *t)
{
    const struct msg *m = e->msg;
    bool home =
        m->head.home.node == c->config.self && m->head.home.incarnation == c->config.incarnation;
    if (MUTANT(LEADS_AS_OLD_HOME))
        home = m->head.home.node == c->config.self;
    bool fresh = is_fresh(c, m);
    if (t != NULL || !home || (!fresh && txid_route(&m->head.txid) != 0)) {
        /* seen before, or perhaps, or not the home: a question for the outcome */
        t = txn_asked(c, e, t);
        if (t != NULL)
            answer_outcome(c, t, e->from, m->commit.timeout_ms);
        return;
    }
    if (admission_has_waiting(c, &m->head.txid)) /* A refusal of this copy might not hold. */
        return;
    if (!fresh) {
        /* Without a record it has not committed; it may have been led and aborted. */
        refuse(c, e, ASSENT_STALE_TXID, 0,
               "the transaction id is older than this coordinator's retained history: check the "
               "clock of client %s, and retry under a new id",
               e->client->text);
        return;
    }
    if (m->head.epoch < c->maps.map->number) {
        maps_tell(c, e->from, false);
        refuse(c, e, ASSENT_MAP_CHANGED, 0,
               "the client has map %u, but this coordinator has map %u: route the operations again "
               "with the current map",
               m->head.epoch, c->maps.map->number);
        return;
    }
    if (!admit_owners(c, e) || !admit_route(c, e) || !admit(c, e) || !admit_map(c, e) ||
        !admit_standbys(c, e))
        return;
    bool enough = admit_quorum(c, e);
    if (MUTANT(REFUSED_THOUGH_SENT))
        enough = true;
    struct applicant *applicant = enough ? admission_enter(c, e, timeout_us(&m->commit)) : NULL;
    if (applicant == NULL)
        return;
    t = txn_add(c, &m->head);
    t->head.epoch = c->maps.map->number;
    txn_participants(t, &m->commit.participants);
    t->lead = lead_new(c, e, applicant);
    c->leading++;
    if (txid_ms(&m->head.txid) + 1 > c->led_floor_ms)
        c->led_floor_ms = txid_ms(&m->head.txid) + 1;
    txn_move(t, txid_route(&m->head.txid) != 0 ? TXN_ONE_PHASE : TXN_COLLECTING);
    timer_set(&c->timers, &t->timer, t->lead->deadline_us);
    t->lead->withheld = suspects_withheld(c, &t->participants);
    send_prepares(c, t, ~t->lead->withheld);
    standbys_keep(c, t, 0); /* It takes no locks, and a suspect's vote may need the receipts. */
}

void leader_peer_up(struct coordinator *c, struct txn *t, node_id node)
{
    int i = participants_index(&t->participants, node);
    if (i >= 0 && t->lead->part[i].vote.kind == VOTE_NONE && (t->lead->withheld >> i & 1) == 0)
        coordinator_send(c, node, prepare_msg(c, t, i));
    standbys_keep(c, t, node);
}

/* A participant that has refused is not in doubt, so it would not repeat its vote by itself. */
void leader_thaw(struct coordinator *c, struct txn *t)
{
    if (MUTANT(IGNORED_VOTE_IS_LOST))
        return;
    for (int i = 0; i < t->participants.n; i++)
        if ((t->lead->ignored >> i & 1) != 0 && t->lead->part[i].vote.kind == VOTE_NONE)
            coordinator_send(c, t->participants.id[i], prepare_msg(c, t, i));
    t->lead->ignored = 0;
}

static void check_commit(const struct coordinator *c, const struct txn *t, hlc_ts commit_ts)
{
    INVARIANT(L4, t->state == TXN_COLLECTING && t->promised.round == 0);
    for (const struct lead_part *p = t->lead->part; p < t->lead->part + t->participants.n; p++) {
        INVARIANT(L2, p->vote.kind == VOTE_PREPARED && __builtin_popcountll(p->acceptors) > c->f);
        INVARIANT(I7, p->vote.prepare_ts <= commit_ts);
    }
}

/* The only place where a quorum at ballot 0 is counted. */
static void leader_try_decide(struct coordinator *c, struct txn *t)
{
    struct outcome outcome = {.kind = OUTCOME_COMMITTED};
    int participants = t->participants.n, needed = quorum(c);
    if (MUTANT(LAST_VOTE_NOT_AWAITED))
        participants--;
    if (MUTANT(F_ACCEPTANCES))
        needed--;
    for (int i = 0; i < participants; i++) {
        const struct lead_part *p = &t->lead->part[i];
        if (p->vote.kind != VOTE_PREPARED || __builtin_popcountll(p->acceptors) < needed)
            return;
        if (p->vote.prepare_ts > outcome.commit_ts)
            outcome.commit_ts = p->vote.prepare_ts;
    }
    if (MUTANT(COMMIT_TS_OF_LEADER))
        outcome.commit_ts = hlc_from_ms(c->wall_ms);
    check_commit(c, t, outcome.commit_ts);
    txn_decided(c, t, outcome, true);
}

static void take_vote(struct coordinator *c, struct txn *t, int i, const struct msg_vote *v)
{
    struct lead_part *p = &t->lead->part[i];
    uint32_t there = v->lock_wait_us + v->sync_us;
    uint32_t all = elapsed_us(p->asked_us, c->now_us);
    suspects_hear(c, t->participants.id[i], &v->vote, all);
    p->vote = v->vote;
    p->breakdown = (struct breakdown){all > there ? all - there : 0, v->lock_wait_us, v->sync_us};
    t->lead->last_vote_us = c->now_us;
    if (v->vote.kind == VOTE_ABORTED) { /* the first one decides */
        t->lead->culprit = t->participants.id[i];
        blob_unref(t->lead->detail); /* A stalled disk may have been blamed. */
        t->lead->detail = blob_ref(v->detail);
        t->lead->cause = v->cause;
    }
    admission_hears(c, t, i);
}

static void count_own_accept(struct coordinator *c, struct txn *t)
{
    for (int i = 0; i < t->participants.n; i++)
        t->lead->part[i].acceptors |= UINT64_C(1) << c->self_index;
}

/* The leader's own acceptor writes one record, when the last vote is in. */
static void accept_all(struct coordinator *c, struct txn *t)
{
    struct vote votes[PARTICIPANTS_MAX];
    for (int i = 0; i < t->participants.n; i++) {
        if (t->lead->part[i].vote.kind != VOTE_PREPARED)
            return;
        votes[i] = t->lead->part[i].vote;
    }
    acceptor_accept0(c, t, votes);
    uint64_t overdue_us = c->f == 0 ? UINT64_MAX : c->now_us + routes_patience_us(c);
    if (overdue_us < t->lead->deadline_us)
        timer_set(&c->timers, &t->timer, overdue_us);
    if (MUTANT(OWN_ACCEPT_AT_ONCE))
        count_own_accept(c, t);
}

static assent_status blame_queue(struct lead *lead)
{
    const struct applicant *a = lead->applicant;
    lead->culprit = a->participant;
    lead->cause = (struct abort_cause){.op = a->op, .overload = a->pass.refusal};
    blob_unref(lead->detail);
    lead->detail = blob_new(bytes_of_text(overload_describe(a->pass.refusal).text));
    return ASSENT_OVERLOADED;
}

void leader_vote(struct coordinator *c, struct txn *t, int i, const struct msg *m)
{
    const struct msg_vote *v = &m->vote;
    if (t->lead->part[i].vote.kind != VOTE_NONE)
        return; /* the identical vote again */
    take_vote(c, t, i, v);
    bool alone = txid_route(&t->head.txid) != 0; /* its vote is the outcome, however late */
    if (v->vote.kind == VOTE_ABORTED || alone) {
        struct outcome outcome = {.kind = OUTCOME_ABORTED, .reason = v->vote.reason};
        /* The participant knows only the leader's map number, so it cannot tell who is right. */
        if (outcome.reason == ASSENT_WRONG_PLACEMENT && t->lead->lacks_map)
            outcome.reason = ASSENT_MAP_CHANGED;
        if (t->lead->part[i].refuses)
            outcome.reason = blame_queue(t->lead);
        if (v->vote.kind == VOTE_PREPARED)
            outcome = (struct outcome){.kind = OUTCOME_COMMITTED, .commit_ts = v->vote.prepare_ts};
        txn_decided(c, t, outcome, true);
        return;
    }
    const uint64_t withheld = t->lead->withheld;
    if (withheld != 0 && suspects_have_prepared(t)) {
        if (MUTANT(SUSPECT_DECIDES_ALONE)) {
            txn_decided(c, t, (struct outcome){OUTCOME_COMMITTED, v->vote.prepare_ts, ASSENT_OK},
                        true);
            return;
        }
        t->lead->withheld = 0;
        send_prepares(c, t, withheld);
    }
    accept_all(c, t);
    leader_try_decide(c, t);
}

void leader_accepted(struct coordinator *c, struct txn *t, const struct msg *m, int acceptor)
{
    const struct msg_accepted *a = &m->accepted;
    if (acceptor < 0)
        return;
    t->took_part |= UINT64_C(1) << acceptor;
    if (t->outcome.kind != OUTCOME_NONE) {
        if (!forget_tell(c, t, c->config.coordinator[acceptor]) && t->decider)
            send_decide(c, t, c->config.coordinator[acceptor]);
        return;
    }
    if (t->state != TXN_COLLECTING || !participants_equal(&a->participants, &t->participants))
        return;
    for (int i = 0; i < t->participants.n; i++)
        if (a->votes[i].kind == VOTE_PREPARED)
            t->lead->part[i].acceptors |= UINT64_C(1) << acceptor;
    leader_try_decide(c, t);
}

void leader_own_accept_stored(struct coordinator *c, struct txn *t)
{
    if (t->state != TXN_COLLECTING)
        return;
    count_own_accept(c, t);
    leader_try_decide(c, t);
}

void leader_higher_ballot(struct coordinator *c, struct txn *t, struct ballot promised)
{
    if (promised.round > t->round_seen)
        t->round_seen = promised.round;
    if (t->state != TXN_COLLECTING)
        return;
    txn_move(t, TXN_WAITING);
    txn_timer(c, t, coordinator_jitter(c, WAIT_FOR_DECIDE_US));
}

/* A timeout does not say what the transaction waited for, so name a disk that is known to hang. */
static void blame_stalled_disk(struct coordinator *c, struct txn *t)
{
    for (int i = 0; i < t->participants.n && t->lead->detail == NULL; i++) {
        const struct node_trouble trouble =
            coordinator_trouble(c, t->participants.id[i], c->now_us);
        struct writer text = {0};
        if (t->lead->part[i].vote.kind != VOTE_NONE || trouble.kind != TROUBLE_STALLED_DISK)
            continue;
        writer_format(&text, "its disk has completed no write for %u ms; check that disk",
                      trouble.delay_ms);
        t->lead->culprit = t->participants.id[i];
        t->lead->detail = writer_blob(&text);
    }
}

void leader_timer(struct coordinator *c, struct txn *t)
{
    if (c->now_us < t->lead->deadline_us) {
        routes_ask_votes(c, t);
        timer_set(&c->timers, &t->timer, t->lead->deadline_us);
        return;
    }
    blame_stalled_disk(c, t);
    if (MUTANT(LEADER_TIMES_OUT))
        txn_decided(c, t, (struct outcome){OUTCOME_ABORTED, 0, ASSENT_TIMED_OUT}, true);
    else
        recovery_start(c, t);
}

void lead_free(struct coordinator *c, struct txn *t)
{
    if (t->lead == NULL)
        return;
    for (int i = 0; i < t->participants.n; i++) {
        blob_unref(t->lead->part[i].ops);
        blob_unref(t->lead->part[i].results);
    }
    blob_unref(t->lead->detail);
    msg_unref(t->lead->commit);
    admission_leave(c, t->lead->applicant);
    free(t->lead);
    t->lead = NULL;
    c->leading--;
}
