/* Only the leader receives the rows of a commit, with the votes. If it falls behind, it can read
 * another coordinator's decision before those votes. Its answer then waits briefly for them. */
#include "coordinator/core/txn.h"

#define PATIENCE_US 500000u

struct held_answer {
    UT_hash_handle hh;
    struct msg *result; /* Its txid is the key. */
    struct addr client;
    struct timer timer;
};

static bool lacks_rows(const struct coordinator *c, const struct msg_result *r)
{
    for (int i = 0; i < r->participants.n && r->status == ASSENT_OK; i++) {
        const node_id node = r->participants.id[i];
        if (r->results[i] == NULL && !node_set_has(&c->names.others, node) && c->up[node] != 0)
            return true;
    }
    return false;
}

static struct held_answer *find(const struct coordinator *c, const struct txid *txid)
{
    struct held_answer *held;
    HASH_FIND(hh, c->held_answers, txid, sizeof *txid, held);
    return held;
}

void rows_answer(struct coordinator *c, struct addr client, struct msg *result)
{
    if (!lacks_rows(c, &result->result)) {
        effect_send(c->effects, client, result);
        return;
    }
    struct held_answer *held = xmalloc(sizeof *held);
    *held = (struct held_answer){
        .result = result, .client = client, .timer = {.kind = TIMER_ROWS, .owner = held}};
    HASH_ADD_KEYPTR(hh, c->held_answers, &result->head.txid, sizeof result->head.txid, held);
    timer_set(&c->timers, &held->timer, c->now_us + PATIENCE_US);
}

bool rows_are_awaited(const struct coordinator *c, const struct txid *txid, struct addr client)
{
    const struct held_answer *held = find(c, txid);
    return held != NULL && client.node == 0 && client.conn == held->client.conn;
}

void rows_release(struct coordinator *c, struct held_answer *held)
{
    HASH_DELETE(hh, c->held_answers, held);
    timer_clear(&c->timers, &held->timer);
    effect_send(c->effects, held->client, held->result);
    free(held);
}

void rows_take_vote(struct coordinator *c, const struct event *e)
{
    struct held_answer *held = find(c, &e->msg->head.txid);
    if (held == NULL)
        return;
    struct msg_result *r = &held->result->result;
    const int i = participants_index(&r->participants, e->from.node);
    if (i >= 0 && r->results[i] == NULL)
        r->results[i] = blob_ref(e->msg->vote.results);
    if (!lacks_rows(c, r))
        rows_release(c, held);
}

void rows_forget(struct coordinator *c)
{
    struct held_answer *held = c->held_answers, *next;
    HASH_CLEAR(hh, c->held_answers);
    for (; held != NULL; held = next) {
        next = held->hh.next;
        timer_clear(&c->timers, &held->timer);
        msg_unref(held->result);
        free(held);
    }
}
