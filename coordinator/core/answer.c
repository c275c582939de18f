/* What this coordinator answers to who asks what has become of a transaction: the client whose
 * COMMIT it leads; OUTCOME of clients and of other coordinators; a COMMIT that it does not lead,
 * which is a question as well (docs/internals/commit-protocol.md, "Recovery").
 *
 *   known here                    a client                      a coordinator ("do you lead it?")
 *   the outcome                   gets it                       gets it, and FORGET if all settled
 *   it leads                      waits for the outcome         PENDING
 *   that it was forgotten         EXPIRED                       EXPIRED
 *   a record, no outcome,         EXPIRED                       EXPIRED
 *     and others may have
 *     forgotten the end
 *   else                          waits, while it is recovered  UNKNOWN
 *   nothing, and the txid is old  EXPIRED                       EXPIRED
 *   nothing, and it is not        waits, while it is recovered  UNKNOWN
 *   nothing, and it is of a       UNKNOWN                       UNKNOWN
 *     time that is far ahead
 *
 * Who waits is told PENDING when its time is over. EXPIRED never means "aborted": it may have
 * committed. What is "old" is not the same for both:
 *
 *   - A client wants to know what happened. To find out, others would be asked, and where one of
 *     them may have forgotten it, no vote there proves nothing. So it is old as soon as any
 *     coordinator's watermark may have passed it (below_others_watermark).
 *   - A coordinator wants to know what this one knows, and asks the others itself. UNKNOWN says: I
 *     do not lead it, and I would know. That is true down to this one's own watermark. */
#include "coordinator/core/txn.h"

#include <stdlib.h>

/* Whether it was aborted only because somebody asked: no acceptor had a vote, or its only
 * participant did not know it, and nobody has told this coordinator who takes part. */
static bool never_seen(const struct txn *t)
{
    return t->outcome.kind == OUTCOME_ABORTED && t->outcome.reason == ASSENT_RECOVERED &&
           t->participants.n == 0 && (t->whole_abort || txid_route(&t->head.txid) != 0);
}

static void answer(struct coordinator *c, const struct txn *t, struct addr to, assent_status status)
{
    if (rows_are_awaited(c, &t->head.txid, to))
        return;
    struct msg *m = msg_new(MSG_RESULT, &t->head);
    m->result.status = status;
    if (never_seen(t)) {
        m->result.cause.kind = ABORT_NEVER_SEEN;
        m->result.detail = blob_new(bytes_of_text("no node had ever seen it"));
    }
    if (status == ASSENT_OK)
        m->result.commit_ts = t->outcome.commit_ts;
    effect_send(c->effects, to, m);
}

static assent_status outcome_status(const struct outcome *outcome)
{
    if (outcome->kind == OUTCOME_COMMITTED)
        return ASSENT_OK;
    return outcome->reason == ASSENT_OK ? ASSENT_RECOVERED : outcome->reason;
}

/* ---- who waits ---- */

static void waiter_add(struct coordinator *c, struct txn *t, struct addr to, uint32_t wait_ms)
{
    struct waiter *w = xcalloc(1, sizeof *w);
    w->to = to;
    w->txn = t;
    w->timer.kind = TIMER_WAITER;
    w->timer.owner = w;
    TAILQ_INSERT_TAIL(&t->waiters, w, link);
    t->waiters_n++;
    uint64_t wait = wait_ms < TXN_TIMEOUT_MS_MAX ? wait_ms : TXN_TIMEOUT_MS_MAX;
    timer_set(&c->timers, &w->timer, c->now_us + wait * 1000);
}

static void waiter_free(struct coordinator *c, struct waiter *w)
{
    timer_clear(&c->timers, &w->timer);
    TAILQ_REMOVE(&w->txn->waiters, w, link);
    w->txn->waiters_n--;
    free(w);
}

void answer_nobody(struct coordinator *c, struct txn *t)
{
    struct waiter *w;
    while ((w = TAILQ_FIRST(&t->waiters)) != NULL)
        waiter_free(c, w);
}

static void answer_waiters(struct coordinator *c, struct txn *t, assent_status status)
{
    struct waiter *w;
    TAILQ_FOREACH (w, &t->waiters, link)
        answer(c, t, w->to, status);
    answer_nobody(c, t);
}

void answer_pending(struct coordinator *c, struct waiter *w)
{
    struct txn *t = w->txn;
    assent_status status = ASSENT_PENDING;
    if (MUTANT(PENDING_IS_ABORT))
        status = ASSENT_TIMED_OUT;
    answer(c, t, w->to, status);
    waiter_free(c, w);
    txn_drop_if_empty(c, t);
}

/* ---- questions ---- */

void answer_unknown(struct coordinator *c, const struct event *e)
{
    const struct txid *txid = &e->msg->head.txid;
    if (e->msg->type != MSG_OUTCOME && e->msg->type != MSG_COMMIT)
        return;
    bool client = e->from.node == 0;
    bool old = client ? below_others_watermark(c, txid) : below_watermark(c, txid);
    struct msg *m = msg_new(MSG_RESULT, &e->msg->head);
    m->result.status = old ? ASSENT_EXPIRED : ASSENT_UNKNOWN;
    if (MUTANT(FORGOTTEN_IS_ABORT) && client)
        m->result.status = ASSENT_RECOVERED;
    effect_send(c->effects, e->from, m);
}

void answer_outcome(struct coordinator *c, struct txn *t, struct addr to, uint32_t wait_ms)
{
    bool client = to.node == 0;
    if (t->outcome.kind != OUTCOME_NONE) {
        answer(c, t, to, outcome_status(&t->outcome));
        if (!client)
            forget_tell(c, t, to.node);
        return;
    }
    if (t->state == TXN_FINISHED ||
        (t->state == TXN_KNOWN && below_others_watermark(c, &t->head.txid))) {
        answer(c, t, to,
               ASSENT_EXPIRED); /* only a participant in doubt is a reason to recover it */
        return;
    }
    bool leading = t->state == TXN_COLLECTING || t->state == TXN_ONE_PHASE;
    if (!client) {
        answer(c, t, to, leading ? ASSENT_PENDING : ASSENT_UNKNOWN);
        return;
    }
    if (t->waiters_n < OUTCOME_WAITERS_MAX && wait_ms > 0)
        waiter_add(c, t, to, wait_ms);
    else
        answer(c, t, to, ASSENT_PENDING);
    /* The only coordinator needs no peer to recover, and may have lost the record. */
    if (!leading && !(c->f == 0 && c->rollbacks.unconfirmed))
        recovery_asked(c, t, false);
}

/* ---- the end ---- */

/* The full answer to the client whose COMMIT was led here. */
static void answer_client(struct coordinator *c, struct txn *t)
{
    struct lead *lead = t->lead;
    struct msg *m = msg_new(MSG_RESULT, &t->head);
    struct msg_result *r = &m->result;
    r->status = outcome_status(&t->outcome);
    if (MUTANT(CANARY))
        r->status = ASSENT_TIMED_OUT;
    r->commit_ts = t->outcome.commit_ts;
    r->culprit = r->status == ASSENT_OK ? 0 : lead->culprit;
    r->detail = r->status == ASSENT_OK ? NULL : blob_ref(lead->detail);
    r->cause = lead->cause;
    r->total_us = elapsed_us(lead->received_us, c->now_us);
    r->quorum_us = elapsed_us(lead->last_vote_us, c->now_us);
    r->participants = t->participants;
    for (int i = 0; i < t->participants.n; i++) {
        r->breakdown[i] = lead->part[i].breakdown;
        if (r->status == ASSENT_OK)
            r->results[i] = blob_ref(lead->part[i].results);
    }
    rows_answer(c, (struct addr){0, lead->conn}, m);
    c->stats.answered++;
}

void answer_decided(struct coordinator *c, struct txn *t)
{
    if (t->lead != NULL)
        answer_client(c, t);
    answer_waiters(c, t, outcome_status(&t->outcome));
}

void answer_elsewhere(struct coordinator *c, struct txn *t)
{
    if (t->lead != NULL)
        answer(c, t, (struct addr){0, t->lead->conn}, ASSENT_PENDING);
    answer_waiters(c, t, ASSENT_PENDING);
}

void answer_expired(struct coordinator *c, struct txn *t)
{
    if (t->lead != NULL)
        answer(c, t, (struct addr){0, t->lead->conn}, ASSENT_EXPIRED);
    answer_waiters(c, t, ASSENT_EXPIRED);
}
