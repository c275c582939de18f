#include "coordinator/core/receipts.h"

#include "coordinator/core/txn.h"
#include "lib/protocol/majority.h"

struct receipts {
    struct node_set from;
    int held;
    struct {
        node_id from;
        struct msg *vote;
    } hold[PARTICIPANTS_MAX];
};

static struct receipts *receipts_of(struct txn *t)
{
    if (t->receipts == NULL)
        t->receipts = xcalloc(1, sizeof *t->receipts);
    return t->receipts;
}

void receipts_free(struct txn *t)
{
    if (t->receipts == NULL)
        return;
    for (int i = 0; i < t->receipts->held; i++)
        msg_unref(t->receipts->hold[i].vote);
    free(t->receipts);
    t->receipts = NULL;
}

bool receipts_hold(struct txn *t, const struct event *e)
{
    if (e->msg->vote.needs == NULL)
        return false;
    if (MUTANT(VOTE_NOT_HELD))
        return false;
    if (MUTANT(LEADER_DOES_NOT_HOLD) && t->state == TXN_COLLECTING)
        return false;
    struct receipts *r = receipts_of(t);
    if (needs_met(blob_bytes(e->msg->vote.needs), &r->from))
        return false;
    for (int i = 0; i < r->held; i++)
        if (r->hold[i].from == e->from.node)
            return true;
    r->hold[r->held].from = e->from.node; /* one for each participant at most */
    r->hold[r->held++].vote = msg_ref(e->msg);
    return true;
}

void receipts_message(struct coordinator *c, const struct event *e, struct txn *t)
{
    if (t->outcome.kind != OUTCOME_NONE || t->state == TXN_FINISHED)
        return;
    node_set_add(&receipts_of(t)->from, e->from.node);
    /* A released vote may decide the transaction, which frees the receipts. */
    for (int i = t->receipts->held - 1; i >= 0 && t->receipts != NULL; i--) {
        struct receipts *r = t->receipts;
        const struct event released = {
            .kind = EVENT_MESSAGE, .from = addr_node(r->hold[i].from), .msg = r->hold[i].vote};
        if (!needs_met(blob_bytes(released.msg->vote.needs), &r->from))
            continue;
        r->hold[i] = r->hold[--r->held];
        acceptor_vote(c, &released, t);
        msg_unref(released.msg);
    }
}

node_id standbys_missing(const struct coordinator *c, const struct msg_commit *m)
{
    struct node_set there = {0};
    node_id missing = 0;
    for (int i = 0; i < m->standbys.n; i++) {
        const node_id node = m->standbys.id[i];
        if (c->is_participant[node] && c->up[node] != 0)
            node_set_add(&there, node);
        else
            missing = node;
    }
    return missing == 0 || needs_met(blob_bytes(m->needs), &there) ? 0 : missing;
}

void standbys_keep(struct coordinator *c, const struct txn *t, node_id only)
{
    const struct msg *commit = t->lead->commit;
    for (int i = 0; commit != NULL && i < commit->commit.standbys.n; i++) {
        const node_id node = commit->commit.standbys.id[i];
        if (!c->is_participant[node] || c->up[node] == 0 || (only != 0 && only != node))
            continue;
        struct msg *m = msg_new(MSG_KEEP, &t->head);
        m->keep.participants = t->participants;
        m->keep.client = t->lead->client;
        m->keep.writes = blob_ref(commit->commit.writes[i]);
        coordinator_send(c, node, m);
        if (MUTANT(KEEP_TO_ONE_STANDBY))
            return;
    }
}

void standbys_decide(struct coordinator *c, struct txn *t)
{
    const struct msg *commit = t->lead == NULL ? NULL : t->lead->commit;
    if (commit == NULL && t->standby_asks != 0)
        send_decide(c, t, t->standby_asks);
    for (int i = 0; commit != NULL && i < commit->commit.standbys.n; i++) {
        const node_id node = commit->commit.standbys.id[i];
        if (c->is_participant[node] && participants_index(&t->participants, node) < 0)
            send_decide(c, t, node);
    }
}
