/* Records that nobody has finished, although it is time: FORGET or the decision was missed, or the
 * decider is gone (docs/internals/commit-protocol.md, "Unfinished records"). Once a second some are
 * looked after:
 *
 *   above W   the other coordinators are asked; what is decided is taken over, and DECIDE repeated;
 *             what nobody knows anything of is recovered
 *   below W   the participants are asked whether they still need it */
#include "coordinator/core/txn.h"

/* How long after a record was made or restored its home looks what has become of it; others after
 * twice the time, so that it is the home that goes on with it. Then again, doubling. */
#define FIRST_US  2000000u
#define DOUBLINGS 4u
#define BATCH     256u /* of them in a second */
#define ASK_BATCH 256u /* SETTLE_ASKs in a second */

void overdue_later(struct coordinator *c, struct txn *t)
{
    uint32_t doublings = t->overdue_n < DOUBLINGS ? t->overdue_n : DOUBLINGS;
    if (t->head.home.node != c->config.self)
        doublings++;
    t->overdue_us = c->now_us + ((uint64_t)FIRST_US << doublings);
}

void overdue_soon(struct coordinator *c, struct txn *t)
{
    uint64_t soon_us = c->now_us + 2 * FIRST_US;
    if (soon_us < t->overdue_us)
        t->overdue_us = soon_us;
}

/* Another has decided, and nobody says that it is finished. Whether something was done. */
static bool take_over(struct coordinator *c, struct txn *t)
{
    if (!t->has_record && !t->listed) { /* only learnt: there is nothing to forget */
        txn_finish(c, t);
        return true;
    }
    if (t->overdue_n == 0 || t->participants.n == 0)
        return recovery_wonder(c, t);
    for (int i = 0; i < t->participants.n; i++)
        if (c->up[t->participants.id[i]] == 0 && c->is_participant[t->participants.id[i]])
            return false; /* this may be what the decider waits for */
    t->decider = true;
    settle_repeat(c, t, 0);
    return true;
}

void overdue_look(struct coordinator *c)
{
    struct txn *t, *next;
    uint32_t n = 0;
    TAILQ_FOREACH_SAFE (t, &c->open, link, next) {
        if (n == BATCH)
            break;
        if (t->state == TXN_KNOWN && !t->has_record && t->receipts != NULL &&
            t->overdue_us <= c->now_us) { /* Only receipts or held votes made it known. */
            receipts_free(t);
            txn_drop_if_empty(c, t);
            continue;
        }
        if (t->state == TXN_DECIDED && (t->overdue_us <= c->now_us || t->overdue_n > 0))
            names_store_abort(c, t);
        if (t->overdue_us > c->now_us || below_watermark(c, &t->head.txid) ||
            txid_route(&t->head.txid) != 0)
            continue;
        if (t->state == TXN_DECIDED && !t->decider)
            n += take_over(c, t);
        else if (t->state == TXN_KNOWN && t->has_record)
            n += recovery_wonder(c, t);
    }
}

bool overdue_ask_settled(struct coordinator *c, const struct txid *txid, node_id participant)
{
    if (c->up[participant] == 0)
        return false;
    struct msg *m = msg_new(MSG_SETTLE_ASK, NULL);
    m->settle_ask.n = 1;
    m->settle_ask.txid = xcalloc(1, sizeof *m->settle_ask.txid);
    m->settle_ask.txid[0] = *txid;
    coordinator_send(c, participant, m);
    return true;
}

/* The mask of its participants that were taken out of the cluster file: they answer no more. */
static uint64_t gone(const struct coordinator *c, const struct txn *t)
{
    uint64_t mask = 0;
    for (int i = 0; i < t->participants.n; i++) {
        node_id id = t->participants.id[i];
        mask |= (uint64_t)(!c->is_participant[id] && c->maps.map->closed_at[id] != 0) << i;
    }
    return mask;
}

/* A recovery may lack a quorum because others have forgotten the transaction, and a standby that
 * missed the outcome keeps restarting it. It must therefore not keep the record from finishing. */
static bool may_settle(const struct coordinator *c, const struct txn *t)
{
    bool waits = recovery_lacks_quorum(t) && !names_orphaned(c, t);
    if (MUTANT(RECOVERY_KEEPS_RECORD))
        waits = false;
    if (MUTANT(ORPHAN_SETTLES_EARLY))
        waits = recovery_lacks_quorum(t);
    return (t->state == TXN_KNOWN || t->state == TXN_DECIDED || waits) &&
           below_watermark(c, &t->head.txid);
}

void overdue_ask_participants(struct coordinator *c)
{
    struct txn *t, *next;
    uint32_t n = 0;
    TAILQ_FOREACH_SAFE (t, &c->open, link, next) {
        if (n + PARTICIPANTS_MAX > ASK_BATCH)
            break;
        if (!may_settle(c, t))
            continue;
        if (!t->has_record && !t->listed) {
            if (t->state == TXN_DECIDED && !t->decider)
                settle_finish(c, t); /* learnt from another, who has long seen to it */
            continue;
        }
        if (t->participants.n == 0) { /* a bare promise: from now on it takes part in nothing */
            settle_finish_old(c, t);
            continue;
        }
        if (t->state == TXN_DECIDED && settle_gone(c, t))
            continue;
        if (t->state == TXN_KNOWN && names_orphaned(c, t) && !maps_closed(c, t)) {
            recovery_asked(c, t, true); /* It inquires in place of the removed participant. */
            continue;
        }
        t->settled |= gone(c, t) & ~unconfirmed_awaited(c, t);
        for (int i = 0; i < t->participants.n; i++)
            if ((t->settled >> i & 1) == 0)
                n += overdue_ask_settled(c, &t->head.txid, t->participants.id[i]);
        if (t->settled == participants_all(&t->participants))
            settle_finish_old(c, t);
    }
    carry_ask(c);
}

void overdue_settled(struct coordinator *c, const struct msg *m, node_id from)
{
    for (uint16_t k = 0; k < m->settled.n; k++) {
        carry_settled(c, &m->settled.txid[k], from);
        struct txn *t = txn_find(c, &m->settled.txid[k]);
        int i = t == NULL ? -1 : participants_index(&t->participants, from);
        if (i < 0 || !may_settle(c, t) || !(t->has_record || t->listed))
            continue;
        t->settled |= UINT64_C(1) << i;
        if (t->settled == participants_all(&t->participants))
            settle_finish_old(c, t);
    }
}
