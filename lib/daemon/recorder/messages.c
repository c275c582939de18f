/* Takes CONTEXT, and answers ACTIVITY with as much as the asking client may see. */
#include <sys/param.h>

#include "lib/daemon/recorder/entries.h"
#include "lib/daemon/rights.h"
#include "lib/protocol/inquest.h"

#define TOP_ITEMS      100u /* An answer has at most this many transactions, and as many keys. */
#define WAITING_US_MIN 50000u

struct answer {
    const struct recorder *recorder;
    const char *client;
    struct writer body;
};

static bool owns(const struct answer *to, const struct activity *a)
{
    const struct requester by = {recorder_cluster(to->recorder), to->recorder->driver->self,
                                 to->client};
    return strcmp(a->client.text, to->client) == 0 ||
           rights_disclose(&by, DISCLOSE_FOREIGN_CONTEXT, NULL);
}

static void add_activity(struct answer *to, const struct activity *activity)
{
    struct activity_item item = {.kind = ITEM_TRANSACTION, .transaction = *activity};
    struct activity *a = &item.transaction;
    if (a->blocker.kind != BLOCKER_NONE &&
        !blocker_is_visible(to->recorder, &a->blocker, to->client))
        a->blocker.kind = BLOCKER_HIDDEN;
    if (!owns(to, a)) {
        *a->context.label = '\0';
        a->context.parent = (struct traceparent){0};
        a->context.id_hash = 0;
    }
    activity_item_write(&to->body, &item);
}

static void add_transaction(struct answer *to, const struct entry *x)
{
    if (x == NULL || !x->begun)
        return;
    struct activity a = x->activity;
    if (a.stage != STAGE_OVER)
        a.spent_us[a.stage] = entry_spent_us(to->recorder, x, a.stage);
    a.blocker = blocker_of(to->recorder, x);
    add_activity(to, &a);
}

static const struct entry *latest_with_id(const struct answer *to, uint64_t id_hash)
{
    const struct entry *x, *latest = NULL;
    for (int i = 0; i < KEPT_LISTS; i++)
        TAILQ_FOREACH (x, &to->recorder->list[i], link)
            if (x->activity.context.id_hash == id_hash && owns(to, &x->activity) &&
                (latest == NULL || x->began_us > latest->began_us))
                latest = x;
    return latest;
}

static void add_waiting(struct answer *to)
{
    const struct recorder *r = to->recorder;
    const struct entry *x;
    uint32_t n = 0;
    TAILQ_FOREACH (x, &r->list[KEPT_OPEN], link) {
        const uint64_t age_us = r->now_us - x->began_us;
        if (r->coordinator && age_us >= ENTRY_STALE_US)
            continue;
        if (age_us < WAITING_US_MIN || n++ == TOP_ITEMS)
            break;
        add_transaction(to, x);
    }
    struct activity a;
    for (size_t index = 0; r->next_wait != NULL && index < TOP_ITEMS && r->next_wait(&index, &a);) {
        blocker_set_session(&a.blocker, a.blocker.session);
        add_activity(to, &a);
    }
}

void recorder_add_waits(struct recorder *r, bool (*next)(size_t *index, struct activity *out))
{
    r->next_wait = next;
}

/* The conflicts on one key. */
struct tally {
    const struct entry *latest;
    uint32_t conflicts, aborts;
    uint64_t wait_us;
};

static int by_key(const void *a, const void *b)
{
    const struct blocker *x = &((const struct tally *)a)->latest->activity.blocker;
    const struct blocker *y = &((const struct tally *)b)->latest->activity.blocker;
    const int order = bytes_compare(bytes_of(x->key, x->key_len), bytes_of(y->key, y->key_len));
    return order != 0 ? order : x->cut - y->cut;
}

static int by_conflicts(const void *a, const void *b)
{
    return (int)((const struct tally *)b)->conflicts - (int)((const struct tally *)a)->conflicts;
}

/* Fills `all` with one tally for each key, and returns their number. */
static size_t tally_keys(const struct recorder *r, struct tally *all)
{
    const struct entry *x;
    size_t n = 0, keys = 0;
    for (int i = 0; i < KEPT_LISTS; i++)
        TAILQ_FOREACH (x, &r->list[i], link)
            if (x->activity.blocker.kind != BLOCKER_NONE &&
                r->now_us - x->stage_us < 2 * VOTES_WINDOW_US)
                all[n++] = (struct tally){x, 1, x->activity.status == ASSENT_CONFLICT,
                                          (uint64_t)entry_spent_us(r, x, STAGE_LOCK) +
                                              entry_spent_us(r, x, STAGE_ROW_LOCK)};
    qsort(all, n, sizeof *all, by_key);
    for (const struct tally *next = all; next < all + n; next++) {
        if (keys == 0 || by_key(&all[keys - 1], next) != 0) {
            all[keys++] = *next;
            continue;
        }
        struct tally *sum = &all[keys - 1];
        sum->conflicts++;
        sum->aborts += next->aborts;
        sum->wait_us += next->wait_us;
        if (next->latest->began_us > sum->latest->began_us)
            sum->latest = next->latest;
    }
    return keys;
}

static void add_keys(struct answer *to)
{
    struct tally *all = xcalloc((size_t)to->recorder->by_txid.n + 1, sizeof *all);
    const size_t keys = tally_keys(to->recorder, all);
    qsort(all, keys, sizeof *all, by_conflicts);
    for (size_t i = 0, added = 0; i < keys && added < TOP_ITEMS; i++) {
        const struct tally *t = &all[i];
        const struct blocker *b = &t->latest->activity.blocker;
        if (!blocker_is_visible(to->recorder, b, to->client))
            continue;
        const struct activity_item item = {
            .kind = ITEM_KEY,
            .key = {blocker_of(to->recorder, t->latest), t->conflicts, t->aborts, t->wait_us}};
        activity_item_write(&to->body, &item);
        added++;
    }
    free(all);
}

static void add_votes(struct answer *to)
{
    const struct recorder *r = to->recorder;
    for (node_id node = 1; node <= NODES_MAX; node++) {
        for (const struct votes_window *w = r->votes[node]; w < r->votes[node] + 2; w++) {
            if (w->totals.votes == 0 || r->now_us / VOTES_WINDOW_US - w->number > 1)
                continue;
            struct activity_item item = {.kind = ITEM_VOTES, .votes = w->totals};
            item.votes.node = node;
            activity_item_write(&to->body, &item);
        }
    }
}

static struct msg *answer_query(const struct recorder *r, const struct event *e)
{
    struct answer to = {.recorder = r, .client = e->client->text};
    struct activity_query q;
    if (!activity_query_decode(blob_bytes(e->msg->doubt_ask.body), &q))
        return inquest_reply(e, ASSENT_MALFORMED, "this node does not understand the query");
    if (q.topic == ACTIVITY_TOP) {
        add_waiting(&to);
        (r->coordinator ? add_votes : add_keys)(&to);
    } else {
        add_transaction(&to, q.topic == ACTIVITY_BY_TXID ? entry_find(r, &q.txid)
                                                         : latest_with_id(&to, q.id_hash));
    }
    struct msg *m = inquest_reply(e, ASSENT_OK, NULL);
    m->doubts.body = to.body.len == 0 ? NULL : writer_blob(&to.body);
    return m;
}

/* A context that follows its transaction is ignored, so no client can relabel that of another. */
static void take_context(struct recorder *r, struct bytes body)
{
    struct reader in = reader_of(body);
    struct txid txid;
    struct txn_context context;
    reader_raw(&in, txid.b, TXID_BYTES);
    context_read(&in, &context);
    if (!in.bad && txid_valid(&txid) && entry_find(r, &txid) == NULL)
        entry_add(r, &txid, KEPT_RECENT)->activity.context = context;
}

void recorder_message(struct recorder *r, const struct event *e)
{
    if (e->msg->type == MSG_CONTEXT) {
        if (r->coordinator == (e->from.node == 0))
            take_context(r, blob_bytes(e->msg->members.body));
        return;
    }
    recorder_read_clocks(r);
    struct msg *m = answer_query(r, e);
    r->driver->host.send(r->driver->host.arg, e->from, m);
    msg_unref(m);
}
