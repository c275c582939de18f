/* The acceptor, which every coordinator is for every transaction
 * (docs/internals/commit-protocol.md, "Acceptor rules").
 *
 *   A1  a vote or proposal is accepted only at a ballot >= the promised one; ballot 0 only while
 *       nothing is promised
 *   A2  what is in `struct txn` is what the records emitted say; a message that depends on a record
 *       leaves with it
 *   A3  at ballot 0 a participant's first vote is kept for good (I3)
 *   A4  below W without a record it takes part in nothing any more, and says so when asked for a
 *       promise; as W is durable it never takes part again */
#include "coordinator/core/txn.h"

static struct effect *emit(struct coordinator *c, struct txn *t, enum record_kind kind,
                           struct ballot b)
{
    static const struct participants none = {0};
    INVARIANT(A1, ballot_equal(b, t->promised) || t->outcome.kind == OUTCOME_ABORTED);
    INVARIANT(A4, t->state != TXN_FINISHED);
    struct blob *body =
        acceptor_record_encode(&t->head, t->promised, t->whole_abort, t->whole_ballot,
                               t->accepted == NULL ? &none : &t->participants, t->accepted);
    const struct blob *manifest = t->manifest;
    if (MUTANT(NAMES_NOT_DURABLE))
        manifest = NULL;
    if (manifest != NULL) {
        struct blob *votes = body;
        body = blob_join(blob_bytes(votes), blob_bytes(manifest));
        blob_unref(votes);
        names_begin(c);
    }
    struct effect *persist = effect_persist(c->effects, kind, &t->head.txid, 0, body);
    persist->ballot = b;
    t->has_record = true;
    t->storing++;
    return persist;
}

bool acceptor_is_blind(const struct coordinator *c, const struct txn *t)
{
    /* After a rollback, a record may lack later votes and promises. */
    const bool knows = t->has_record && c->rollbacks.own.incarnation == 0;
    if (knows || t->outcome.kind != OUTCOME_NONE || txid_route(&t->head.txid) != 0)
        return false;
    if (MUTANT(REBORN_KNOWS_NOTHING))
        return false;
    return members_joined_later(c, t, c->config.self);
}

bool acceptor_forgotten(const struct coordinator *c, const struct txn *t)
{
    if (t->outcome.kind != OUTCOME_NONE || txid_route(&t->head.txid) != 0)
        return false;
    if (MUTANT(TAKES_PART_BELOW_W))
        return false;
    return t->state == TXN_FINISHED || (!t->has_record && below_watermark(c, &t->head.txid));
}

/* What was accepted here is below the ceiling of every later map. */
static void cover_votes(struct coordinator *c, uint16_t n, const struct vote *votes)
{
    for (int i = 0; i < n; i++)
        if (votes[i].kind == VOTE_PREPARED)
            leases_cover(c, votes[i].prepare_ts);
}

struct effect *acceptor_accept0(struct coordinator *c, struct txn *t, const struct vote *votes)
{
    cover_votes(c, t->participants.n, votes);
    for (int i = 0; i < t->participants.n; i++) {
        if (votes[i].kind == VOTE_NONE)
            continue;
        INVARIANT(A3, t->accepted[i].vote.kind == VOTE_NONE);
        t->accepted[i] = (struct accepted){.vote = votes[i]};
    }
    return emit(c, t, RECORD_ACCEPT, (struct ballot){0});
}

static void reject(struct coordinator *c, struct txn *t, node_id to, struct ballot late)
{
    if (to == c->config.self)
        return; /* its own recovery goes on with the other acceptors */
    struct msg *m = msg_new(MSG_REJECTED, &t->head);
    m->rejected.ballot = late;
    m->rejected.promised = t->promised;
    coordinator_send(c, to, m);
}

static struct msg *accepted0_msg(const struct txn *t)
{
    INVARIANT(A1, t->promised.round == 0);
    struct msg *m = msg_new(MSG_ACCEPTED, &t->head);
    m->accepted.participants = t->participants;
    for (int i = 0; i < t->participants.n; i++)
        m->accepted.votes[i] = t->accepted[i].vote; /* nothing is promised: all are of ballot 0 */
    return m;
}

/* A vote at an acceptor that is not (or no longer) collecting as the leader. */
static void accept_vote(struct coordinator *c, struct txn *t, int i, const struct vote *vote)
{
    node_id home = t->head.home.node;
    if (t->accepted[i].vote.kind != VOTE_NONE) {
        /* the first one's ACCEPTED may be lost: again, unless it is still on its way to the disk */
        if (t->storing == 0 && home != c->config.self)
            coordinator_send(c, home, accepted0_msg(t));
        return;
    }
    struct vote votes[PARTICIPANTS_MAX] = {0};
    votes[i] = *vote;
    struct effect *persist = acceptor_accept0(c, t, votes);
    if (home == c->config.self)
        return;
    if (MUTANT(ACCEPTED_BEFORE_DURABLE))
        coordinator_send(c, home, accepted0_msg(t));
    else
        effect_then_send(persist, addr_node(home), accepted0_msg(t));
}

void acceptor_vote(struct coordinator *c, const struct event *e, struct txn *t)
{
    const struct msg_vote *v = &e->msg->vote;
    int i = participants_index(&v->participants, e->from.node);
    if (i < 0 || v->vote.kind == VOTE_NONE || v->one_phase != (txid_route(&t->head.txid) != 0))
        return;
    if (acceptor_forgotten(c, t) || acceptor_is_blind(c, t))
        return;
    if (!txn_participants(t, &v->participants))
        return;
    if (!t->has_record && t->lead == NULL)
        t->head = e->msg->head; /* a client's question may have named another home */
    if (t->outcome.kind != OUTCOME_NONE) {
        if (!v->one_phase)
            send_decide(c, t, e->from.node);
        return;
    }
    /* Even if this vote comes too late to be accepted here, a recovery or a map may commit it. */
    if (t->lead != NULL && t->lead->part[i].results == NULL)
        t->lead->part[i].results = blob_ref(v->results);
    names_take(c, t, blob_bytes(e->msg->manifest));
    if (maps_freeze(c, t) || maps_closed(c, t)) {
        if (t->state == TXN_COLLECTING)
            t->lead->ignored |= UINT64_C(1) << i;
        return; /* the map decides it; who is in doubt asks */
    }
    if (v->one_phase) {
        if (t->lead != NULL) /* one that is only asked about gets its answer by asking */
            leader_vote(c, t, i, e->msg);
        return;
    }
    bool late = t->promised.round > 0;
    if (MUTANT(ACCEPTS_AFTER_PROMISE))
        late = false;
    if (late) {
        if (t->head.home.node == c->config.self)
            leader_higher_ballot(c, t, t->promised);
        else
            reject(c, t, t->head.home.node, (struct ballot){0});
        return;
    }
    if (t->accepted[i].vote.kind == VOTE_NONE && receipts_hold(t, e))
        return;
    if (t->state == TXN_COLLECTING)
        leader_vote(c, t, i, e->msg);
    else
        accept_vote(c, t, i, &v->vote);
}

void acceptor_fill_promise(const struct txn *t, struct msg *m)
{
    m->manifest = blob_ref(t->manifest);
    m->promise.outcome = t->outcome;
    m->promise.whole_abort = t->whole_abort;
    m->promise.whole_ballot = t->whole_ballot;
    bool any = false;
    int reported = t->accepted == NULL ? 0 : t->participants.n;
    if (MUTANT(PROMISE_HIDES_VOTES))
        reported = 0;
    for (int i = 0; i < reported; i++) {
        m->promise.accepted[i] = t->accepted[i];
        any |= t->accepted[i].vote.kind != VOTE_NONE;
    }
    if (any || t->outcome.kind != OUTCOME_NONE)
        m->promise.participants = t->participants;
}

/* Not while the record is still being forgotten: a crash would bring it back. */
static void say_forgotten(struct coordinator *c, struct txn *t, struct ballot b, node_id from)
{
    if (t->has_record)
        return; /* it will be asked again */
    leader_higher_ballot(c, t, b);
    struct msg *m = msg_new(MSG_PROMISE, &t->head);
    m->promise.ballot = b;
    m->promise.forgotten = true;
    if (from != c->config.self) {
        coordinator_send(c, from, m);
        return;
    }
    recovery_promise(c, t, m, from);
    msg_unref(m);
}

/* No promise, but what is known here: nothing is decided by ballots any more. */
static void tell_closed(struct coordinator *c, struct txn *t, struct ballot b, node_id from)
{
    struct msg *m = msg_new(MSG_PROMISE, &t->head);
    m->promise.ballot = b;
    acceptor_fill_promise(t, m);
    if (from == c->config.self)
        recovery_promise(c, t, m, from);
    else
        coordinator_send(c, from, msg_ref(m));
    msg_unref(m);
}

void acceptor_promise_ask(struct coordinator *c, struct txn *t, struct ballot b, node_id from)
{
    bool closed = maps_closed(c, t);
    if (t->outcome.kind != OUTCOME_NONE) {
        struct msg *m = msg_new(MSG_PROMISE, &t->head);
        m->promise.ballot = b;
        acceptor_fill_promise(t, m);
        coordinator_send(c, from, m); /* the decision: it needs no promise */
        return;
    }
    const bool blind = acceptor_is_blind(c, t);
    bool forgotten = acceptor_forgotten(c, t) && !(blind && t->stays_open); /* R5 */
    if (MUTANT(NEW_MEMBER_NEVER_FORGETS) && blind)
        forgotten = false;
    if (maps_may_predate(c, t) || (blind && !forgotten))
        return;
    if (forgotten) {
        say_forgotten(c, t, b, from);
        return;
    }
    if (closed) {
        tell_closed(c, t, b, from);
        return;
    }
    if (maps_freeze(c, t))
        return;
    if (ballot_compare(b, t->promised) < 0) {
        reject(c, t, from, b);
        return;
    }
    if (!MUTANT(PROMISE_FORGOTTEN))
        t->promised = b;
    leader_higher_ballot(c, t, b);
    struct effect *persist = emit(c, t, RECORD_PROMISE, b);
    if (from == c->config.self)
        return;
    struct msg *m = msg_new(MSG_PROMISE, &t->head);
    m->promise.ballot = b;
    acceptor_fill_promise(t, m);
    if (MUTANT(PROMISE_BEFORE_DURABLE))
        coordinator_send(c, from, m);
    else
        effect_then_send(persist, addr_node(from), m);
}

void acceptor_propose(struct coordinator *c, struct txn *t, const struct msg *m, node_id from)
{
    const struct msg_propose *p = &m->propose;
    if (t->outcome.kind != OUTCOME_NONE) {
        send_decide(c, t, from);
        return;
    }
    if (acceptor_forgotten(c, t) || acceptor_is_blind(c, t))
        return;
    /* First: whether a map closes it depends on its participants, which may be news here. */
    if (p->participants.n > 0 && !txn_participants(t, &p->participants))
        return;
    /* A recoverer that has found no vote may not know that a map has closed the transaction. */
    if (maps_freeze(c, t) || (maps_closed(c, t) && !p->whole_abort))
        return;
    bool late = ballot_compare(p->ballot, t->promised) < 0;
    if (MUTANT(ACCEPTS_BELOW_PROMISE))
        late = false;
    if (late) {
        reject(c, t, from, p->ballot);
        return;
    }
    INVARIANT(A1, ballot_compare(p->ballot, t->promised) >= 0);
    t->promised = p->ballot;
    names_take(c, t, blob_bytes(m->manifest));
    leader_higher_ballot(c, t, p->ballot);
    cover_votes(c, p->participants.n, p->votes);
    if (p->whole_abort) {
        t->whole_abort = true;
        t->whole_ballot = p->ballot;
    } else {
        for (int i = 0; i < t->participants.n; i++)
            t->accepted[i] = (struct accepted){p->ballot, p->votes[i]};
    }
    struct effect *persist = emit(c, t, RECORD_ACCEPT, p->ballot);
    if (from == c->config.self)
        return;
    struct msg *reply = msg_new(MSG_ACCEPTED, &t->head);
    reply->accepted.ballot = p->ballot;
    reply->accepted.whole_abort = p->whole_abort;
    reply->accepted.participants = p->participants;
    for (int i = 0; i < p->participants.n; i++)
        reply->accepted.votes[i] = p->votes[i];
    effect_then_send(persist, addr_node(from), reply);
}
