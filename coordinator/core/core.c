/* The coordinator's table of transactions, its dispatch, timers and memory. Invariants, checked
 * here and by the state table:
 *
 *   C1  an outcome, once known, never changes (I1)
 *   C2  every transaction in memory is in exactly one state; only txn_move changes it
 *   C3  what is not in memory has no record on the disk either, if its txid is not below
 *       past.memory_ms; below it the disk is asked before anything is answered
 *   C4  only the home, in this incarnation, on first sight, is ever COLLECTING */
#include "coordinator/core/txn.h"

#include "coordinator/core/map/founding.h"

#include <stdlib.h>
#include <string.h>

#define SECOND_US            1000000u
#define MEMORY_WINDOW_MS     120000u /* finished transactions younger than this stay in memory */
#define MEMORY_WINDOW_MIN_MS 10000u  /* the same when there are too many */
#define EVICT_MAX            20000   /* looked at in one second */
#define EVICT_EACH           2       /* looked at with every event: more than one brings */

static const struct sm_state txn_states[] = {
    [TXN_KNOWN] = {"KNOWN", SM_TO(TXN_COLLECTING) | SM_TO(TXN_WAITING) | SM_TO(TXN_ASKING) |
                                SM_TO(TXN_PROMISING) | SM_TO(TXN_ONE_PHASE) |
                                SM_TO(TXN_ONE_ASKING) | SM_TO(TXN_DECIDED) | SM_TO(TXN_FINISHED)},
    [TXN_COLLECTING] = {"COLLECTING",
                        SM_TO(TXN_WAITING) | SM_TO(TXN_PROMISING) | SM_TO(TXN_DECIDED)},
    [TXN_WAITING] = {"WAITING", SM_TO(TXN_PROMISING) | SM_TO(TXN_DECIDED)},
    [TXN_ASKING] = {"ASKING", SM_TO(TXN_KNOWN) | SM_TO(TXN_PROMISING) | SM_TO(TXN_DECIDED)},
    [TXN_PROMISING] = {"PROMISING", SM_TO(TXN_KNOWN) | SM_TO(TXN_PROMISING) | SM_TO(TXN_PROPOSING) |
                                        SM_TO(TXN_BACKOFF) | SM_TO(TXN_DECIDED)},
    [TXN_PROPOSING] = {"PROPOSING", SM_TO(TXN_BACKOFF) | SM_TO(TXN_DECIDED)},
    [TXN_BACKOFF] = {"BACKOFF", SM_TO(TXN_KNOWN) | SM_TO(TXN_PROMISING) | SM_TO(TXN_DECIDED)},
    [TXN_ONE_PHASE] = {"ONE_PHASE", SM_TO(TXN_ONE_ASKING) | SM_TO(TXN_DECIDED)},
    [TXN_ONE_ASKING] = {"ONE_ASKING", SM_TO(TXN_DECIDED)},
    [TXN_DECIDED] = {"DECIDED", SM_TO(TXN_FINISHED)},
    [TXN_FINISHED] = {"FINISHED", 0},
};

static void txn_invariant(const void *machine, int from)
{
    const struct txn *t = machine;
    const bool is_one_phase = t->state == TXN_ONE_PHASE || t->state == TXN_ONE_ASKING;
    const bool has_ballot = t->state == TXN_PROMISING || t->state == TXN_PROPOSING;
    const bool leads = t->state == TXN_COLLECTING || t->state == TXN_ONE_PHASE;
    INVARIANT(C1, t->state == TXN_FINISHED ||
                      (t->state == TXN_DECIDED) == (t->outcome.kind != OUTCOME_NONE));
    INVARIANT(C1, from != TXN_DECIDED || t->outcome.kind != OUTCOME_NONE);
    INVARIANT(C2, !is_one_phase || txid_route(&t->head.txid) != 0);
    INVARIANT(C2, (!has_ballot && t->state != TXN_COLLECTING) || txid_route(&t->head.txid) == 0);
    INVARIANT(C4, !leads || (t->lead != NULL && !t->has_record && t->participants.n > 0));
    INVARIANT(R1, !has_ballot || (t->recovery->ballot.round > 0 &&
                                  t->recovery->ballot.round <= t->round_seen));
}

static const struct sm_table txn_table = {"transaction", 11, txn_states, txn_invariant};

void txn_move(struct txn *t, enum txn_state to)
{
    sm_move(&txn_table, t, &t->state, to, &t->head.txid);
}

static bool has_txid(const void *item, const void *txid)
{
    return txid_equal(&((const struct txn *)item)->head.txid, txid);
}

struct txn *txn_find(struct coordinator *c, const struct txid *txid)
{
    return index_find(&c->by_txid, txid_hash(&c->txns_key, txid), has_txid, txid);
}

struct txn *txn_add(struct coordinator *c, const struct tx_head *head)
{
    struct txn *t = xcalloc(1, sizeof *t);
    t->head = *head;
    t->state = TXN_KNOWN;
    t->round_seen = c->round_removed;
    t->timer.kind = TIMER_TXN;
    t->timer.owner = t;
    TAILQ_INIT(&t->waiters);
    index_add(&c->by_txid, txid_hash(&c->txns_key, &head->txid), t);
    TAILQ_INSERT_TAIL(&c->txns, t, all_link);
    TAILQ_INSERT_TAIL(&c->open, t, link);
    c->open_n++;
    c->stats.in_memory++;
    overdue_later(c, t);
    return t;
}

void txn_remove(struct coordinator *c, struct txn *t)
{
    if (t->round_seen > c->round_removed)
        c->round_removed = t->round_seen;
    timer_clear(&c->timers, &t->timer);
    answer_nobody(c, t);
    lead_free(c, t);
    if (t->state == TXN_FINISHED)
        TAILQ_REMOVE(&c->finished, t, link);
    else
        TAILQ_REMOVE(&c->open, t, link);
    c->open_n -= t->state != TXN_FINISHED;
    index_remove(&c->by_txid, txid_hash(&c->txns_key, &t->head.txid), t);
    TAILQ_REMOVE(&c->txns, t, all_link);
    c->stats.in_memory--;
    receipts_free(t);
    names_drop(t);
    free(t->recovery);
    free(t->accepted);
    free(t);
}

void txn_finish(struct coordinator *c, struct txn *t)
{
    timer_clear(&c->timers, &t->timer);
    txn_move(t, TXN_FINISHED);
    receipts_free(t);
    if (t->storing == 0)
        names_drop(t);
    t->finished_us = c->now_us;
    c->open_n--;
    TAILQ_REMOVE(&c->open, t, link);
    TAILQ_INSERT_TAIL(&c->finished, t, link);
}

bool txn_participants(struct txn *t, const struct participants *p)
{
    if (t->participants.n == 0)
        t->participants = *p;
    else if (!participants_equal(&t->participants, p))
        return false;
    if (t->accepted == NULL)
        t->accepted = xcalloc(p->n, sizeof *t->accepted);
    return true;
}

void txn_timer(struct coordinator *c, struct txn *t, uint64_t in_us)
{
    timer_set(&c->timers, &t->timer, c->now_us + in_us + backlog_wait_us(c->open_n));
}

int coordinator_index(const struct coordinator *c, node_id node)
{
    for (int i = 0; i < c->config.coordinators; i++)
        if (c->config.coordinator[i] == node)
            return i;
    return -1;
}

bool below_watermark(const struct coordinator *c, const struct txid *txid)
{
    return past_forgotten(&c->past, txid);
}

bool below_others_watermark(const struct coordinator *c, const struct txid *txid)
{
    if (MUTANT(TAKES_PART_BELOW_W))
        return false;
    uint64_t passed_ms = clocks_passed(&c->clocks);
    uint64_t now_ms = passed_ms > c->wall_ms ? passed_ms : c->wall_ms;
    return below_watermark(c, txid) ||
           (c->f > 0 && txid_ms(txid) + c->config.retention_ms < now_ms);
}

void coordinator_send(struct coordinator *c, node_id to, struct msg *m)
{
    if (c->maps.unanswered_us[to] == 0)
        c->maps.unanswered_us[to] = c->now_us;
    effect_send(c->effects, addr_node(to), m);
}

void coordinator_broadcast(struct coordinator *c, struct msg *m)
{
    for (int i = 0; i < c->config.coordinators; i++)
        if (i != c->self_index)
            coordinator_send(c, c->config.coordinator[i], msg_ref(m));
    msg_unref(m);
}

uint64_t coordinator_jitter(struct coordinator *c, uint64_t us)
{
    return us + prng_below(&c->prng, us);
}

struct coordinator *coordinator_new(const struct coordinator_config *config)
{
    INVARIANT(I16, config->lease_ms >= LEASE_MS_MIN);
    struct coordinator *c = xcalloc(1, sizeof *c);
    c->config = *config;
    c->config.participant = NULL;
    c->config.coordinators = 0;
    if (config->coordinators < 1)
        abort(); /* the configuration was checked before */
    const struct coordinator_members members = {.self = !config->joins,
                                                .coordinators = config->coordinators,
                                                .coordinator = config->coordinator,
                                                .participants = config->participants,
                                                .participant = config->participant,
                                                .databases = config->databases,
                                                .services = config->services,
                                                .retention_ms = config->retention_ms,
                                                .lease_ms = config->lease_ms,
                                                .slow_replica_ms = config->slow_replica_ms,
                                                .txid_skew_ms = config->txid_skew_ms,
                                                .clock_ahead_ms = config->clock_ahead_ms};
    coordinator_members(c, &members);
    prng_seed(&c->prng, config->seed);
    c->txns_key = txid_hash_key(~config->seed);
    timers_init(&c->timers);
    TAILQ_INIT(&c->open);
    TAILQ_INIT(&c->txns);
    TAILQ_INIT(&c->finished);
    names_init(c);
    admission_review(c);
    c->second.kind = TIMER_SECOND;
    c->forget_timer.kind = TIMER_FORGET;
    struct map *bare = map_new(0);
    bare->number = config->epoch;
    maps_init(c, config->map == NULL ? bare : config->map);
    map_free(bare);
    return c;
}

void coordinator_free(struct coordinator *c)
{
    struct txn *t, *next;
    if (c == NULL)
        return;
    TAILQ_FOREACH_SAFE (t, &c->txns, all_link, next)
        txn_remove(c, t);
    admission_free(c);
    rows_forget(c);
    index_free(&c->by_txid);
    stash_free(&c->past.stash);
    maps_free(c);
    inquests_free(&c->inquests);
    names_free(c);
    free(c);
}

/* A client that asks for an outcome names its own map, but its home may have lagged behind and led
 * the transaction under an older one. The list of participants always comes from the leader, so the
 * map number that first arrives with that list is the true one. */
static void learn_epoch(struct txn *t, const struct tx_head *head, int participants)
{
    if (MUTANT(CLIENT_EPOCH_COUNTS))
        return;
    if (t->participants.n == 0 && participants > 0 && head->epoch != 0) {
        t->head.epoch = head->epoch;
        t->head.set_hash = head->set_hash;
    }
}

static bool restore_acceptor(struct coordinator *c, const struct record *record)
{
    struct acceptor_record a;
    if (!acceptor_record_decode(blob_bytes(record->body), &a))
        return false;
    struct txn *t = txn_find(c, &a.head.txid);
    if (t == NULL)
        t = txn_add(c, &a.head);
    if (t->state == TXN_FINISHED)
        return true;
    learn_epoch(t, &a.head, a.participants.n);
    if (!MUTANT(RESTORED_WITHOUT_PROMISE))
        t->promised = a.promised;
    if (a.promised.round > t->round_seen)
        t->round_seen = a.promised.round;
    t->whole_abort = a.whole_abort;
    t->whole_ballot = a.whole_ballot;
    t->has_record = true;
    names_take(c, t, a.manifest);
    if (MUTANT(RESTORED_WITHOUT_VOTES))
        return true;
    if (a.participants.n > 0) {
        if (!txn_participants(t, &a.participants))
            return false;
        memcpy(t->accepted, a.accepted, a.participants.n * sizeof *t->accepted);
    }
    return true;
}

static bool restore_finished(struct coordinator *c, const struct record *record)
{
    struct outcome outcome;
    struct tx_head head = {.txid = record->txid};
    if (!finished_record_decode(record, &outcome))
        return false;
    struct txn *t = txn_find(c, &record->txid);
    if (outcome.kind == OUTCOME_NONE) { /* below W, and as good as no record */
        if (t != NULL)
            txn_remove(c, t);
        return true;
    }
    if (t == NULL)
        t = txn_add(c, &head);
    if (t->state == TXN_FINISHED)
        return true;
    t->outcome = outcome;
    t->has_record = true;
    t->closed = true;
    txn_finish(c, t);
    return true;
}

bool coordinator_restore(struct coordinator *c, const struct record *record)
{
    if (maps_is_record(record->kind))
        return maps_restore(c, record);
    switch (record->kind) {
    case RECORD_ACCEPT:
    case RECORD_PROMISE:
        return restore_acceptor(c, record);
    case RECORD_FINISHED:
        return restore_finished(c, record);
    case RECORD_NAMES:
        return true;
    case RECORD_NAMES_GAP:
        return names_restore(c, record);
    case RECORD_CEILING:
        c->maps.ceiling = record->ts;
        return true;
    case RECORD_ROLLBACK:
        return rollback_decode(blob_bytes(record->body), &c->rollbacks.own);
    case RECORD_LEASED:
        c->maps.leased = true;
        return true;
    case RECORD_WATERMARK:
        c->past.watermark = c->past.watermark_emitted = record->ts;
        return true;
    default:
        return false;
    }
}

void coordinator_restored_until(struct coordinator *c, uint64_t newest_txid_ms)
{
    past_leaves_memory(&c->past, newest_txid_ms);
}

/* With one coordinator, votes that are durable for every participant are a decision
 * (docs/internals/commit-protocol.md, "Recovery"): not those of when there were more. */
static void start_decisions(struct coordinator *c)
{
    struct txn *t, *next;
    TAILQ_FOREACH_SAFE (t, &c->open, link, next) {
        if (t->participants.n == 0 || t->whole_abort || quorum_of(c, t) > quorum(c))
            continue;
        struct outcome outcome = {.kind = OUTCOME_COMMITTED};
        for (int i = 0; i < t->participants.n; i++) {
            const struct vote *v = &t->accepted[i].vote;
            if (v->kind != VOTE_PREPARED)
                outcome.kind = OUTCOME_NONE;
            else if (v->prepare_ts > outcome.commit_ts)
                outcome.commit_ts = v->prepare_ts;
        }
        if (outcome.kind == OUTCOME_COMMITTED)
            txn_decided(c, t, outcome, true);
    }
}

static void set_time(struct coordinator *c, uint64_t now_us, uint64_t wall_ms)
{
    c->now_us = now_us;
    clocks_own(&c->clocks, now_us, wall_ms);
    if (c->self_index < c->config.coordinators) /* else it is none any more */
        clocks_heard(&c->clocks, c->self_index, 0);
    clocks_believed(&c->clocks, c->config.clock_ahead_ms / 2, &c->wall_ms);
}

void coordinator_start(struct coordinator *c, uint64_t now_us, uint64_t wall_ms,
                       struct effects *effects)
{
    set_time(c, now_us, wall_ms);
    c->effects = effects;
    struct txn *t;
    TAILQ_FOREACH (t, &c->open, link)
        overdue_later(c, t);
    c->member = c->seated && c->rollbacks.own.stage == ROLLBACK_OVER;
    names_start(c);
    maps_start(c);
    founding_start(c);
    health_forget_peers(c);
    if (c->f == 0 && c->rollbacks.own.stage == ROLLBACK_OVER)
        start_decisions(c);
    past_advance(&c->past, &c->clocks, c->config.retention_ms, UINT64_MAX, c->effects);
    timer_set(&c->timers, &c->second, now_us + SECOND_US);
    c->effects = NULL;
}

void coordinator_stop(struct coordinator *c)
{
    c->stopping = true;
}

/* Drops finished transactions from memory, once their txids are old; their outcomes stay on the
 * disk until the watermark. Txids are judged by their own time: one from a clock that is ahead must
 * not make the disk be asked for every new one. */
static void evict(struct coordinator *c, int most)
{
    uint64_t window_ms =
        c->stats.in_memory > ACCEPTED_MAX ? MEMORY_WINDOW_MIN_MS : MEMORY_WINDOW_MS;
    for (int i = 0; i < most && !TAILQ_EMPTY(&c->finished); i++) {
        struct txn *t = TAILQ_FIRST(&c->finished);
        uint64_t ms = txid_ms(&t->head.txid);
        if (c->now_us - t->finished_us < window_ms * 1000)
            return;
        if (t->storing > 0 || ms + window_ms > c->wall_ms) {
            t->finished_us = c->now_us; /* to be looked at again later */
            TAILQ_REMOVE(&c->finished, t, link);
            TAILQ_INSERT_TAIL(&c->finished, t, link);
            continue;
        }
        past_leaves_memory(&c->past, ms);
        if (ms + 1 > c->evicted_floor_ms)
            c->evicted_floor_ms = ms + 1;
        txn_remove(c, t);
    }
}

static void on_message(struct coordinator *c, const struct event *e, bool looked_up);

bool coordinator_may_have_finished(const struct coordinator *c, const struct txid *txid)
{
    return txid_ms(txid) < c->past.memory_ms && txid_route(txid) == 0;
}

/* Whether a message has to wait for what the disk knows. It knows nothing of transactions with one
 * participant. */
static bool must_look_up(struct coordinator *c, const struct event *e)
{
    if (MUTANT(DISK_NOT_ASKED))
        return false;
    return txid_route(&e->msg->head.txid) == 0 && past_look_up(&c->past, e, c->effects);
}

static void again(void *arg, const struct event *e)
{
    on_message(arg, e, true);
}

void coordinator_receive(struct coordinator *c, const struct event *e)
{
    on_message(c, e, false);
}

static void on_loaded(struct coordinator *c, const struct event *e)
{
    const struct txid txid = e->loaded.txid;
    if (txid_route(&txid) != 0)
        names_loaded(c, &e->loaded);
    else if (e->loaded.record != NULL && txn_find(c, &txid) == NULL)
        coordinator_restore(c, e->loaded.record);
    stash_replay(&c->past.stash, &txid, e, again, c);
    maps_loaded(c, &txid);
    operator_loaded(c, &txid);
}

static void on_inquire(struct coordinator *c, const struct event *e, struct txn *t)
{
    if (!txn_participants(t, &e->msg->inquire.participants))
        return;
    const bool is_standby = participants_index(&t->participants, e->from.node) < 0;
    if (maps_closed(c, t) && maps_remember(c, t)) {
        send_abort_if_in_doubt(c, t, e->from.node);
    } else if (t->outcome.kind != OUTCOME_NONE) {
        send_decide(c, t, e->from.node);
    } else if (is_standby && carry_is_settled(c, t)) {
        send_abort_if_in_doubt(c, t, e->from.node);
    } else {
        if (is_standby)
            t->standby_asks = e->from.node;
        recovery_asked(c, t, true);
    }
}

/* A message that is about a transaction, with the transaction found or made. */
static void on_txn_message(struct coordinator *c, const struct event *e, struct txn *t)
{
    const struct msg *m = e->msg;
    int from = e->from.node == 0 ? -1 : coordinator_index(c, e->from.node);
    switch (m->type) {
    case MSG_VOTE:
        rows_take_vote(c, e);
        acceptor_vote(c, e, t);
        break;
    case MSG_ACCEPTED:
        if (m->accepted.ballot.round == 0)
            leader_accepted(c, t, m, from);
        else
            recovery_accepted(c, t, m->accepted.ballot, from);
        break;
    case MSG_REJECTED:
        if (m->rejected.ballot.round == 0)
            leader_higher_ballot(c, t, m->rejected.promised);
        else
            recovery_rejected(c, t, m);
        break;
    case MSG_DECIDE:
        if (outcome_expired(&m->decide.outcome))
            break; /* is for participants */
        if (m->decide.participants.n > 0)
            txn_participants(t, &m->decide.participants);
        txn_decided(c, t, m->decide.outcome, false);
        break;
    case MSG_DECIDED:
        settle_decided(c, t, e->from.node);
        break;
    case MSG_INQUIRE:
        on_inquire(c, e, t);
        break;
    case MSG_RECEIPT:
        receipts_message(c, e, t);
        break;
    case MSG_PROMISE_ASK:
        if (m->promise_ask.ballot.node != e->from.node)
            break; /* a ballot is its proposer's own */
        acceptor_promise_ask(c, t, m->promise_ask.ballot, e->from.node);
        break;
    case MSG_PROMISE:
        recovery_promise(c, t, m, e->from.node);
        break;
    case MSG_PROPOSE:
        if (m->propose.ballot.node != e->from.node)
            break;
        acceptor_propose(c, t, m, e->from.node);
        break;
    case MSG_OUTCOME:
        answer_outcome(c, t, e->from, m->outcome.wait_ms);
        break;
    case MSG_RESULT:
        recovery_home_answer(c, t, m, e->from.node);
        break;
    default:
        break;
    }
}

/* Whether a message may make this node remember a transaction that it does not know. Not
 *   - below the watermark, where the record may have been forgotten
 *     (docs/internals/commit-protocol.md, "Watermarks");
 *   - a question for a txid so far ahead that its COMMIT would be refused;
 *   - another coordinator's "do you lead it?", which is no reason to recover it here, too. */
static bool makes_known(const struct coordinator *c, const struct event *e)
{
    const struct msg *m = e->msg;
    switch (m->type) {
    case MSG_VOTE:
    case MSG_RECEIPT:
    case MSG_PROPOSE:
        return !below_watermark(c, &m->head.txid);
    case MSG_OUTCOME:
    case MSG_COMMIT:
        return e->from.node == 0 && !below_others_watermark(c, &m->head.txid) &&
               txid_ms(&m->head.txid) <= c->wall_ms + c->config.txid_skew_ms;
    case MSG_INQUIRE:
    case MSG_PROMISE_ASK:
    case MSG_DECIDE:
        return true;
    default:
        return false; /* an answer to something that this start never asked */
    }
}

/* Who asks for an outcome need not know under which map the transaction began, unless he has sent
 * the COMMIT himself, and so names its home. */
static bool knows_epoch(const struct msg *m)
{
    return m->type != MSG_OUTCOME || m->head.home.node != 0;
}

static int participants_named(const struct msg *m)
{
    switch (m->type) {
    case MSG_VOTE:
        return m->vote.participants.n;
    case MSG_INQUIRE:
        return m->inquire.participants.n;
    case MSG_PROMISE:
        return m->promise.participants.n;
    case MSG_PROPOSE:
        return m->propose.participants.n;
    case MSG_DECIDE:
        return m->decide.participants.n;
    default:
        return 0;
    }
}

struct txn *txn_asked(struct coordinator *c, const struct event *e, struct txn *t)
{
    if (t != NULL)
        return t;
    if (!makes_known(c, e)) {
        answer_unknown(c, e);
        return NULL;
    }
    t = txn_add(c, &e->msg->head);
    if (!knows_epoch(e->msg))
        t->head.epoch = 0;
    return t;
}

void txn_drop_if_empty(struct coordinator *c, struct txn *t)
{
    if (t->state == TXN_KNOWN && !t->has_record && t->waiters_n == 0 && t->receipts == NULL)
        txn_remove(c, t);
}

/* looked_up: the disk has been asked, and what it had is in memory. */
static void on_message(struct coordinator *c, const struct event *e, bool looked_up)
{
    const struct msg *m = e->msg;
    if (m->type == MSG_DOUBT_ASK) {
        operator_ask(c, e);
        return;
    }
    if (m->type == MSG_NAME_ASK) {
        names_ask(c, e);
        return;
    }
    if (m->type == MSG_RESCUE) {
        operator_rescue(c, e);
        return;
    }
    if (m->type == MSG_READMIT || m->type == MSG_ACCEPT_LOSS) {
        quarantine_message(c, e);
        return;
    }
    if (!c->member && !members_listen(c, e))
        return;
    if (maps_is_message(m->type)) {
        maps_message(c, e);
        return;
    }
    if (m->type == MSG_STATUS) { /* the daemon answers it, behind the map */
        maps_tell_client(c, e->from);
        return;
    }
    if (m->type == MSG_NAME_BOUND) {
        names_take_bound(c, e);
        return;
    }
    if (m->type == MSG_UNCONFIRMED) {
        unconfirmed_hear(c, e);
        return;
    }
    if (m->type == MSG_APPLIED) {
        applied_pass_on(c, e);
        return;
    }
    if (m->type == MSG_HEALTH) {
        health_message(c, e);
        return;
    }
    if (m->type == MSG_FORGET) {
        forget_message(c, m, e->from.node);
        return;
    }
    if (m->type == MSG_SETTLED) {
        overdue_settled(c, m, e->from.node);
        return;
    }
    struct txn *t = txn_find(c, &m->head.txid);
    if (t == NULL && !looked_up && must_look_up(c, e))
        return;
    if (m->type == MSG_COMMIT) {
        leader_commit(c, e, t);
        return;
    }
    t = txn_asked(c, e, t);
    if (t == NULL)
        return;
    if (t->head.home.node == 0)
        t->head.home = m->head.home;
    if (t->head.epoch == 0 && knows_epoch(m)) {
        t->head.epoch = m->head.epoch;
        t->head.set_hash = m->head.set_hash;
    }
    if (t->head.set_hash == 0) /* A FINISHED record has none, and peers drop a reply without it. */
        t->head.set_hash = m->head.set_hash;
    learn_epoch(t, &m->head, participants_named(m));
    on_txn_message(c, e, t);
    t = txn_find(c, &m->head.txid);
    if (t != NULL)
        txn_drop_if_empty(c, t);
}

static void on_stored(struct coordinator *c, const struct event_stored *s)
{
    if (s->kind == RECORD_WATERMARK) {
        past_advanced(&c->past);
        return;
    }
    if (s->kind == RECORD_CEILING) {
        leases_ceiling_stored(c);
        return;
    }
    if (s->kind == RECORD_LEASED || s->kind == RECORD_ROLLBACK || s->kind == RECORD_NAMES ||
        s->kind == RECORD_NAMES_GAP)
        return;
    if (maps_is_record(s->kind)) {
        maps_stored(c, s);
        return;
    }
    struct txn *t = txn_find(c, &s->txid);
    if (t == NULL)
        return;
    if (t->storing > 0)
        t->storing--;
    if (s->kind == RECORD_FINISHED) {
        names_drop(t);
        if (t->outcome.kind == OUTCOME_NONE)
            txn_remove(c, t);
    } else if (!c->member) {
        return;
    } else if (s->kind == RECORD_PROMISE) {
        recovery_own_promise_stored(c, t, s->ballot);
    } else if (s->ballot.round == 0) {
        leader_own_accept_stored(c, t);
    } else {
        recovery_accepted(c, t, s->ballot, c->self_index);
    }
}

static void on_peer_up(struct coordinator *c, const struct event_peer *peer)
{
    struct txn *t, *next;
    bool coordinator = coordinator_index(c, peer->node) >= 0;
    c->up[peer->node] = peer->incarnation;
    rollbacks_forget(c, peer->node);
    if (!MUTANT(MAP_BEHIND_PREPARE) || !c->member)
        maps_peer_up(c, peer->node); /* ahead of all that goes by the map */
    if (c->incarnation[peer->node] == 0)
        founding_meets(c, peer->node);
    leader_meets(c, peer->node, peer->incarnation);
    health_peer_up(c, peer);
    names_peer_up(c, peer);
    if (!c->member)
        return; /* others see to what is open */
    TAILQ_FOREACH_SAFE (t, &c->open, link, next) {
        if (coordinator)
            overdue_soon(c, t);
        if (t->state == TXN_COLLECTING || t->state == TXN_ONE_PHASE)
            leader_peer_up(c, t, peer->node);
        else if (t->state == TXN_DECIDED && t->decider)
            settle_repeat(c, t, peer->node);
    }
    if (coordinator)
        forget_peer_up(c, peer->node);
    if (MUTANT(MAP_BEHIND_PREPARE))
        maps_peer_up(c, peer->node);
}

static void on_peer_down(struct coordinator *c, const struct event_peer *peer)
{
    int i = coordinator_index(c, peer->node);
    c->up[peer->node] = 0;
    rollbacks_forget(c, peer->node);
    if (i < 0)
        return;
    c->down_us[i] = c->now_us;
    c->silent[i] = false;
}

static void on_peer_clock(struct coordinator *c, const struct event_peer *peer)
{
    int i = coordinator_index(c, peer->node);
    if (i < 0)
        return;
    c->silent[i] = peer->silent;
    c->health.peer[i].rtt_us = peer->rtt_us;
    if (!peer->silent)
        clocks_heard(&c->clocks, i, peer->clock_ahead_ms);
}

/* What a map may close waits for that map, and if it does not, for who is in doubt and asks again.
 * It must not be forgotten meanwhile. */
static bool waits_for_map(const struct coordinator *c)
{
    if (MUTANT(FORGETS_WHILE_FROZEN))
        return false;
    return c->maps.freezes || c->now_us < c->maps.thaws_us;
}

static void on_timer(struct coordinator *c, struct timer *timer)
{
    struct txn *t = timer->owner;
    if (!c->member && timer->kind != TIMER_MAP && timer->kind != TIMER_ROWS) {
        /* others see to what is open */
        if (timer->kind == TIMER_SECOND) {
            quarantine_review(c);
            timer_set(&c->timers, &c->second, c->now_us + SECOND_US);
        } else if (c->seated) { /* It is still needed after the quarantine. */
            timer_set(&c->timers, timer, c->now_us + SECOND_US);
        }
        return;
    }
    switch ((enum core_timer)timer->kind) {
    case TIMER_SECOND:
        maps_wait_for_others(c);
        if (!waits_for_map(c))
            past_advance(&c->past, &c->clocks, c->config.retention_ms, UINT64_MAX, c->effects);
        maps_keep(c);
        evict(c, EVICT_MAX);
        overdue_ask_participants(c);
        overdue_look(c);
        unconfirmed_tell(c);
        admission_review(c);
        timer_set(&c->timers, &c->second, c->now_us + SECOND_US);
        break;
    case TIMER_FORGET:
        forget_flush(c);
        break;
    case TIMER_MAP:
        health_tick(c);
        maps_timer(c);
        break;
    case TIMER_ROWS:
        rows_release(c, timer->owner);
        break;
    case TIMER_APPLICANT:
        admission_timer(c, timer->owner);
        break;
    case TIMER_HOT_KEY:
        admission_rested(c, timer->owner);
        break;
    case TIMER_WAITER:
        answer_pending(c, timer->owner);
        break;
    case TIMER_TXN:
        if (t->state == TXN_COLLECTING || t->state == TXN_ONE_PHASE)
            leader_timer(c, t);
        else if (t->state == TXN_DECIDED)
            settle_repeat(c, t, 0);
        else
            recovery_timer(c, t);
        break;
    }
}

void coordinator_step(struct coordinator *c, const struct event *e, struct effects *effects)
{
    set_time(c, e->now_us, e->wall_ms);
    c->effects = effects;
    c->rollbacks.unconfirmed = e->unconfirmed;
    health_step(&c->health, e);
    switch (e->kind) {
    case EVENT_MESSAGE:
        c->maps.unanswered_us[e->from.node] = 0;
        on_message(c, e, false);
        break;
    case EVENT_STORED:
        on_stored(c, &e->stored);
        break;
    case EVENT_LOADED:
        on_loaded(c, e);
        break;
    case EVENT_PEER_UP:
        on_peer_up(c, &e->peer);
        break;
    case EVENT_PEER_DOWN:
        on_peer_down(c, &e->peer);
        break;
    case EVENT_PEER_CLOCK:
        on_peer_clock(c, &e->peer);
        break;
    case EVENT_READ_DONE:
    case EVENT_CLIENT_DOWN:
    case EVENT_TICK:
        break;
    }
    struct timer *timer;
    while ((timer = timers_pop(&c->timers, c->now_us)) != NULL)
        on_timer(c, timer);
    admission_resume(c);
    evict(c, EVICT_EACH);
    c->effects = NULL;
}

uint64_t coordinator_deadline(const struct coordinator *c)
{
    return timers_next(&c->timers);
}

void coordinator_stats(const struct coordinator *c, struct coordinator_stats *out)
{
    struct txn *t;
    *out = c->stats;
    out->leading = c->leading;
    out->forgetting = c->forget_n;
    out->watermark = c->past.watermark;
    out->map = c->maps.map->number;
    out->replicas_away = map_away(c->maps.map);
    TAILQ_FOREACH (t, &c->open, link) {
        out->recovering += t->state == TXN_PROMISING || t->state == TXN_PROPOSING ||
                           t->state == TXN_BACKOFF || t->state == TXN_ASKING;
        out->undecided += t->outcome.kind == OUTCOME_NONE;
        out->unsettled += t->state == TXN_DECIDED;
        out->unaddressed += t->state == TXN_DECIDED && t->participants.n == 0;
    }
}

const struct refusals *coordinator_refusals(const struct coordinator *c)
{
    return &c->admission.refusals;
}

const struct map *coordinator_map(const struct coordinator *c)
{
    return c->maps.map;
}

const struct rollback *coordinator_rollback(const struct coordinator *c, node_id node)
{
    return node == c->config.self ? &c->rollbacks.own : &c->rollbacks.of[node];
}

void coordinator_each(const struct coordinator *c,
                      void (*each)(void *arg, const struct coordinator_view *view), void *arg)
{
    struct txn *t, *next;
    TAILQ_FOREACH_SAFE (t, &c->txns, all_link, next) {
        struct coordinator_view view = {t->head,          sm_name(&txn_table, t->state),
                                        t->outcome,       t->promised,
                                        &t->participants, t->accepted};
        each(arg, &view);
    }
}
