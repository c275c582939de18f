/* A coordinator as acceptor of the next map.
 *
 *   V1  a promise or acceptance only at a ballot at or above the promised one
 *   V2  who has promised a map that closes somebody takes part in no closed transaction, until it
 *       knows that map's number as chosen; the promise tells what it holds of them */
#include "coordinator/core/txn.h"

#include <stdlib.h>

static void asked_free(struct maps *s)
{
    if (s->asked != NULL) {
        map_ask_free(&s->asked->ask);
        free(s->asked->awaited);
    }
    free(s->asked);
    s->asked = NULL;
}

static void own_free(struct maps *s)
{
    if (s->own != NULL)
        map_promise_free(s->own);
    free(s->own);
    s->own = NULL;
}

void maps_forget_asks(struct maps *s)
{
    asked_free(s);
    own_free(s);
}

static void refuse(struct coordinator *c, uint32_t number, struct ballot late, node_id from)
{
    struct map_promise p = {
        .number = number, .ballot = late, .refused = true, .promised = c->maps.promised};
    if (from == c->config.self) {
        drive_promise(c, c->self_index, &p);
        return;
    }
    struct msg *m = msg_new(MSG_MAP_PROMISE, NULL);
    m->map.body = map_promise_encode(&p);
    coordinator_send(c, from, m);
}

/* If a quorum has forgotten the transaction, this acceptor answers as that quorum would. With its
 * votes, each map would leave the transaction open, and would also stop its watermark. */
static struct map_held hold(const struct coordinator *c, const struct txn *t)
{
    bool is_void = t->others_forgot && t->outcome.kind == OUTCOME_NONE;
    if (MUTANT(MAP_REOPENS_FORGOTTEN))
        is_void = false;
    if (is_void)
        return (struct map_held){.head = t->head, .forgotten = true};
    struct map_held h = {.head = t->head,
                         .outcome = t->outcome,
                         .forgotten = acceptor_forgotten(c, t) || acceptor_is_blind(c, t),
                         .whole_abort = t->whole_abort,
                         .whole_ballot = t->whole_ballot,
                         .participants = t->participants};
    if (h.participants.n > 0)
        h.accepted = xcalloc(h.participants.n, sizeof *h.accepted);
    if (h.participants.n > 0 && t->accepted != NULL)
        memcpy(h.accepted, t->accepted, h.participants.n * sizeof *h.accepted);
    return h;
}

static bool is_closed_by(const struct coordinator *c, const struct txn *t,
                         const struct node_set *close)
{
    if (txid_route(&t->head.txid) != 0 || t->head.epoch > c->maps.map->number)
        return false;
    for (int i = 0; i < t->participants.n; i++)
        if (node_set_has(close, t->participants.id[i]))
            return true;
    return false;
}

/* All that is held here of what the new map closes, and something of each that was named. */
static void fill_held(struct coordinator *c, const struct map_ask *ask, struct map_promise *p)
{
    const struct txn *t;
    uint32_t room = ask->n;
    TAILQ_FOREACH (t, &c->open, link)
        room++;
    p->held = xcalloc((size_t)room + 1, sizeof *p->held);
    TAILQ_FOREACH (t, &c->open, link)
        if (is_closed_by(c, t, &ask->close) && !maps_over(c, t) &&
            (t->has_record || t->lead != NULL || t->outcome.kind != OUTCOME_NONE))
            p->held[p->n++] = hold(c, t);
    for (uint32_t i = 0; i < ask->n; i++) {
        t = txn_find(c, &ask->named[i].txid);
        if (MUTANT(MAP_LEAVES_OUT_FINISHED) && t != NULL && t->state == TXN_FINISHED)
            t = NULL;
        if (t != NULL && !maps_over(c, t)) {
            p->held[p->n++] = hold(c, t);
        } else {
            const struct map_named *named = &ask->named[i];
            const struct txn unknown = {.head = {.txid = named->txid, .epoch = named->epoch}};
            p->held[p->n] = hold(c, &unknown);
            p->held[p->n++].head.epoch = 0;
        }
    }
}

static struct blob *promise_record(const struct maps *s)
{
    const struct map_ask as_ask = {
        .number = s->promised_number, .ballot = s->promised, .close = s->frozen};
    return map_ask_encode(&as_ask);
}

static void promise(struct coordinator *c)
{
    static const struct txid id = {{0}};
    struct maps *s = &c->maps;
    const struct map_ask *ask = &s->asked->ask;
    node_id from = s->asked->from;
    INVARIANT(V2, s->asked->lookups == 0);
    s->promised = ask->ballot;
    s->promised_number = ask->number;
    s->promised_us = c->now_us;
    node_set_join(&s->frozen, &ask->close);
    s->frozen_number = ask->number;
    s->freezes = !node_set_empty(&s->frozen);
    struct map_promise p = {.number = ask->number,
                            .ballot = ask->ballot,
                            .lease_left_us = ask->lost ? leases_left_us(c, &ask->close) : 0,
                            .ceiling = s->ceiling,
                            .accepted_ballot = s->accepted_ballot,
                            .accepted = s->accepted == NULL ? NULL : map_copy(s->accepted)};
    s->promised_wait_us = ask->evicts
                              ? map_lease_ms_max(s->map, c->config.lease_ms) * UINT64_C(1000)
                              : p.lease_left_us;
    fill_held(c, ask, &p);
    p.manifest = names_of_promise(c, &p);
    struct effect *persist =
        effect_persist(c->effects, RECORD_MAP_PROMISE, &id, 0, promise_record(s));
    persist->ballot = ask->ballot;
    if (from == c->config.self) {
        own_free(s);
        s->own = xmalloc(sizeof *s->own);
        *s->own = p;
    } else {
        struct msg *m = msg_new(MSG_MAP_PROMISE, NULL);
        m->map.body = map_promise_encode(&p);
        m->manifest = blob_ref(p.manifest);
        effect_then_send(persist, addr_node(from), m);
        map_promise_free(&p);
    }
    asked_free(s);
}

/* A question is answered when the disk was asked about all that it names, and whoever it calls lost
 * is silent here, too. One that has spoken since is not lost. */
void maps_try_promise(struct coordinator *c)
{
    struct maps *s = &c->maps;
    if (s->asked == NULL || s->asked->lookups > 0)
        return;
    const struct map_ask *ask = &s->asked->ask;
    for (node_id node = 1; ask->lost && !ask->evicts && node <= NODES_MAX; node++) {
        if (!node_set_has(&ask->close, node) || leases_lost(c, node))
            continue;
        if (s->heard_us[node] > s->asked->received_us) {
            refuse(c, ask->number, ask->ballot, s->asked->from);
            asked_free(s);
        }
        return;
    }
    promise(c);
}

void maps_ask(struct coordinator *c, struct map_ask *ask, node_id from)
{
    struct maps *s = &c->maps;
    if (!maps_is_next(c, ask->number, from) || s->adopting != NULL || !c->member) {
        map_ask_free(ask);
        return;
    }
    if (ballot_compare(ask->ballot, s->promised) < 0) {
        refuse(c, ask->number, ask->ballot, from);
        map_ask_free(ask);
        return;
    }
    asked_free(s);
    s->asked = xcalloc(1, sizeof *s->asked);
    *s->asked = (struct asked){*ask, from, c->now_us, 0, xcalloc(ask->n + 1, sizeof(bool))};
    for (uint32_t i = 0; i < ask->n; i++) {
        const struct txid *txid = &s->asked->ask.named[i].txid;
        if (txn_find(c, txid) != NULL || !coordinator_may_have_finished(c, txid))
            continue;
        s->asked->lookups++;
        s->asked->awaited[i] = true;
        effect_lookup(c->effects, txid);
    }
    maps_try_promise(c);
}

/* Other messages also cause lookups, so a transaction may be loaded more than once. */
void maps_loaded(struct coordinator *c, const struct txid *txid)
{
    struct asked *asked = c->maps.asked;
    for (uint32_t i = 0; asked != NULL && i < asked->ask.n; i++) {
        if (asked->awaited[i] && txid_equal(&asked->ask.named[i].txid, txid)) {
            if (!MUTANT(LOOKUP_COUNTS_TWICE))
                asked->awaited[i] = false;
            asked->lookups--;
            maps_try_promise(c);
            return;
        }
    }
}

void maps_propose(struct coordinator *c, struct ballot b, const struct map *m, node_id from)
{
    static const struct txid id = {{0}};
    struct maps *s = &c->maps;
    if (!maps_is_next(c, m->number, from) || s->adopting != NULL || !c->member)
        return;
    if (ballot_compare(b, s->promised) < 0) {
        refuse(c, m->number, b, from);
        return;
    }
    if (map_follow_fault(s->map, m) != NULL)
        return;
    map_free(s->accepted);
    s->accepted = map_copy(m);
    s->accepted_ballot = s->promised = b;
    s->promised_number = m->number;
    s->promised_us = c->now_us;
    struct writer w = {0};
    ballot_write(&w, b);
    map_write(&w, m, true);
    if (m->manifest != NULL) {
        names_begin(c);
        writer_raw(&w, m->manifest->data, m->manifest->len);
    }
    struct effect *persist =
        effect_persist(c->effects, RECORD_MAP_ACCEPT, &id, 0, blob_new(writer_view(&w)));
    writer_free(&w);
    persist->ballot = b;
    if (from == c->config.self)
        return;
    struct msg *reply = msg_new(MSG_MAP_ACCEPTED, NULL);
    reply->map_accepted.number = m->number;
    reply->map_accepted.ballot = b;
    effect_then_send(persist, addr_node(from), reply);
}
