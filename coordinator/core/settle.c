/* Decided transactions: DECIDE is repeated until every participant has settled, then the record is
 * finished and may be forgotten (docs/internals/commit-protocol.md, "FINISHED and FORGET").
 *
 *   S1  an outcome that is known never changes (I1); a second, different one stops the process
 *   S2  FINISHED is emitted only when
 *       - every participant is known to have settled (I8);
 *       - nobody can be in doubt: an abort of the whole transaction, of participants that nobody
 *         knows;
 *       - or the record decides nothing any more: a bare promise below W, a record that F+1 others
 *         have forgotten */
#include "coordinator/core/txn.h"

#include <stdlib.h>

#define REPEAT_US        250000u
#define REPEAT_DOUBLINGS 5u
/* A primary acknowledges a commit only when its standbys have copied it, so the first repetition
 * waits for 2 s at least. */
#define STANDBY_DOUBLINGS 3u

void send_decide(struct coordinator *c, struct txn *t, node_id to)
{
    INVARIANT(S1, t->outcome.kind != OUTCOME_NONE);
    struct msg *m = msg_new(MSG_DECIDE, &t->head);
    m->decide.outcome = t->outcome;
    m->decide.participants = t->participants;
    coordinator_send(c, to, m);
}

void send_abort_if_in_doubt(struct coordinator *c, const struct txn *t, node_id to)
{
    struct msg *m = msg_new(MSG_DECIDE, &t->head);
    m->decide.outcome = (struct outcome){OUTCOME_ABORTED, 0, ASSENT_EXPIRED};
    m->decide.participants = t->participants;
    coordinator_send(c, to, m);
}

static bool same_outcome(const struct outcome *a, const struct outcome *b)
{
    return a->kind == b->kind && (a->kind != OUTCOME_COMMITTED || a->commit_ts == b->commit_ts);
}

/* The outcome is known already; another one stops the process. */
static void decided_again(struct coordinator *c, const struct txn *t, const struct outcome *outcome)
{
    char text[TXID_TEXT_BYTES];
    if (!same_outcome(&t->outcome, outcome))
        effect_halt(c->effects, "transaction %s has two outcomes (I1): %d at %llu, then %d at %llu",
                    txid_text(&t->head.txid, text), t->outcome.kind,
                    (unsigned long long)t->outcome.commit_ts, outcome->kind,
                    (unsigned long long)outcome->commit_ts);
}

/* To the participants, the home and all coordinators that took part; then again until all have
 * settled. */
static void decide_everywhere(struct coordinator *c, struct txn *t)
{
    for (int i = 0; i < t->participants.n; i++)
        send_decide(c, t, t->participants.id[i]);
    for (int i = 0; i < c->config.coordinators; i++) {
        node_id node = c->config.coordinator[i];
        bool took_part = (t->took_part >> i & 1) != 0;
        if (i != c->self_index && (node == t->head.home.node || took_part))
            send_decide(c, t, node);
    }
    txn_timer(c, t, coordinator_jitter(c, (uint64_t)REPEAT_US << t->repeats));
}

void txn_decided(struct coordinator *c, struct txn *t, struct outcome outcome, bool decider)
{
    if (outcome.kind == OUTCOME_NONE)
        return;
    if (t->outcome.kind != OUTCOME_NONE) {
        decided_again(c, t, &outcome);
        return;
    }
    if (t->state == TXN_FINISHED)
        return; /* forgotten here, and so by everyone soon */
    if (outcome.kind == OUTCOME_COMMITTED && t->participants.n == 0)
        decider = false; /* whom to tell is not known here */
    t->outcome = outcome;
    t->decider = decider;
    txn_move(t, TXN_DECIDED);
    timer_clear(&c->timers, &t->timer);
    c->stats.committed += outcome.kind == OUTCOME_COMMITTED;
    c->stats.aborted += outcome.kind == OUTCOME_ABORTED;
    answer_decided(c, t);
    standbys_decide(c, t);
    if (outcome.kind == OUTCOME_COMMITTED && t->lead != NULL && t->lead->commit != NULL)
        t->repeats = STANDBY_DOUBLINGS;
    receipts_free(t);
    lead_free(c, t);
    free(t->recovery);
    t->recovery = NULL;
    if (txid_route(&t->head.txid) != 0) { /* its only participant has decided it */
        settle_finish(c, t);
        return;
    }
    if (decider && t->participants.n == 0) { /* the whole aborted, and nobody is in doubt */
        forget_later(c, t);
        settle_finish(c, t);
        return;
    }
    if (MUTANT(FORGETS_WHEN_TOLD) && !decider) {
        settle_finish(c, t);
        return;
    }
    if (decider)
        decide_everywhere(c, t);
    else
        overdue_later(c, t); /* who decided sees to the rest */
}

bool settle_gone(struct coordinator *c, struct txn *t)
{
    /* A participant that is unknown here may have been added by a map that has not arrived. */
    bool newer = t->head.epoch > c->maps.map->number;
    if (MUTANT(NEW_PARTICIPANT_IS_GONE))
        newer = false;
    const uint64_t awaited = unconfirmed_awaited(c, t);
    for (int i = 0; !newer && i < t->participants.n && t->state == TXN_DECIDED; i++)
        if (!c->is_participant[t->participants.id[i]] && (awaited >> i & 1) == 0)
            settle_decided(c, t, t->participants.id[i]);
    return t->state != TXN_DECIDED;
}

void settle_repeat(struct coordinator *c, struct txn *t, node_id only)
{
    if (settle_gone(c, t))
        return;
    for (int i = 0; i < t->participants.n; i++) {
        node_id id = t->participants.id[i];
        bool missing = (t->settled >> i & 1) == 0 && c->up[id] != 0;
        if (MUTANT(DECIDES_ONCE))
            missing = false;
        if (missing && (only == 0 || only == id))
            send_decide(c, t, id);
    }
    if (only != 0)
        return;
    if (t->repeats < REPEAT_DOUBLINGS)
        t->repeats++;
    txn_timer(c, t, coordinator_jitter(c, (uint64_t)REPEAT_US << t->repeats));
}

void settle_decided(struct coordinator *c, struct txn *t, node_id participant)
{
    int i = participants_index(&t->participants, participant);
    if (i < 0 || t->state != TXN_DECIDED)
        return;
    t->settled |= UINT64_C(1) << i;
    bool all = t->settled == participants_all(&t->participants);
    if (MUTANT(FORGETS_UNSETTLED))
        all = true;
    if (all) { /* the decider or not: each has said so here */
        INVARIANT(S2, __builtin_popcountll(t->settled) == t->participants.n);
        forget_later(c, t);
        settle_finish(c, t);
    }
}

void settle_finish(struct coordinator *c, struct txn *t)
{
    /* An abort that left no record needs none: no record means aborted (presumed abort). */
    if (t->has_record) {
        names_finish(c, t);
        effect_persist(c->effects, RECORD_FINISHED, &t->head.txid, t->outcome.commit_ts,
                       finished_record_encode(&t->outcome));
        t->storing++;
    }
    t->closed = true;
    txn_finish(c, t);
    free(t->accepted);
    t->accepted = NULL;
}

void settle_finish_old(struct coordinator *c, struct txn *t)
{
    if (recovery_lacks_quorum(t))
        recovery_give_up(c, t);
    else
        answer_expired(c, t);
    settle_finish(c, t);
}
