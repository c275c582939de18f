#include "lib/protocol/inquest.h"

#include <stdlib.h>

#include "lib/base/mutant.h"

#define INQUESTS_MAX 8u
_Static_assert(INQUESTS_MAX *DOUBTS_MAX <= STORAGE_QUEUE_MAX / 2, "lookups leave room for votes");

struct inquest {
    LIST_ENTRY(inquest) link;
    struct addr from;
    struct msg *reply;
    struct doubt_head head;
    uint32_t n;
    uint32_t first; /* without an account */
    struct {
        struct txid txid;
        struct writer account; /* empty: it is being looked up */
    } named[];
};

struct msg *inquest_reply(const struct event *e, assent_status status, const char *why)
{
    struct msg *m = msg_new(MSG_DOUBTS, NULL);
    m->doubts.request = e->msg->doubt_ask.request;
    m->doubts.status = status;
    m->doubts.detail = why == NULL ? NULL : blob_new(bytes_of_text(why));
    return m;
}

void inquest_say(struct effects *effects, const struct event *e, assent_status status,
                 const char *why)
{
    effect_send(effects, e->from, inquest_reply(e, status, why));
}

void inquest_say_when_durable(struct effects *effects, const struct event *e)
{
    struct effect *effect, *last = NULL;
    TAILQ_FOREACH (effect, effects, link)
        if (effect->kind == EFFECT_PERSIST)
            last = effect;
    if (last != NULL) /* else the node halts */
        effect_then_send(last, e->from, inquest_reply(e, ASSENT_OK, NULL));
}

static void drop(struct inquests *all, struct inquest *q)
{
    LIST_REMOVE(q, link);
    all->n--;
    for (uint32_t i = 0; i < q->n; i++)
        writer_free(&q->named[i].account);
    msg_unref(q->reply);
    free(q);
}

void inquests_free(struct inquests *all)
{
    struct inquest *q, *next;
    LIST_FOREACH_SAFE (q, &all->waiting, link, next)
        drop(all, q);
}

static void answer_if_whole(struct inquests *all, struct inquest *q, struct effects *effects)
{
    struct writer w = {0};
    while (q->first < q->n && q->named[q->first].account.len > 0)
        q->first++;
    if (q->first < q->n)
        return;
    doubt_head_write(&w, &q->head);
    for (uint32_t i = 0; i < q->n; i++)
        writer_raw(&w, q->named[i].account.data, q->named[i].account.len);
    q->reply->doubts.body = writer_blob(&w);
    effect_send(effects, q->from, msg_ref(q->reply));
    drop(all, q);
}

static void begin(struct inquests *all, const struct event *e, struct bytes named,
                  const struct inquest_witness *witness, struct effects *effects)
{
    size_t n = named.len / TXID_BYTES;
    struct inquest *q = xcalloc(1, sizeof *q + n * sizeof q->named[0]);
    q->from = e->from;
    q->reply = inquest_reply(e, ASSENT_OK, NULL);
    q->head = witness->head;
    q->n = (uint32_t)n;
    for (size_t i = 0; i < n; i++) {
        struct doubt_account account = {0};
        memcpy(q->named[i].txid.b, named.data + i * TXID_BYTES, TXID_BYTES);
        if (witness->account(witness->arg, &q->named[i].txid, &account))
            doubt_account_write(&q->named[i].account, &account);
        else
            effect_lookup(effects, &q->named[i].txid);
    }
    LIST_INSERT_HEAD(&all->waiting, q, link);
    all->n++;
    answer_if_whole(all, q, effects);
}

static void answer_at_once(const struct event *e, const struct doubt_ask *ask,
                           const struct inquest_witness *witness, struct effects *effects)
{
    struct writer start = {0}, rest = {0};
    struct doubt_head head = witness->head;
    struct msg *m = inquest_reply(e, ASSENT_OK, NULL);
    if (ask->topic == DOUBT_MAP) {
        map_write(&rest, witness->map, true);
    } else {
        const bool has_txids = ask->topic != DOUBT_LOCKS && ask->topic != DOUBT_MANIFEST;
        witness->list(witness->arg, ask, &rest);
        if (has_txids && ask->named.len == TXID_BYTES)
            doubt_txids_skip(&rest, (const struct txid *)ask->named.data);
        head.more = has_txids && doubt_txids_cut(&rest, ask->limit);
    }
    doubt_head_write(&start, &head);
    writer_raw(&start, rest.data, rest.len);
    writer_free(&rest);
    m->doubts.body = writer_blob(&start);
    effect_send(effects, e->from, m);
}

void inquest_ask(struct inquests *all, const struct event *e, const struct inquest_witness *witness,
                 struct effects *effects)
{
    struct doubt_ask ask;
    if (!doubt_ask_decode(blob_bytes(e->msg->doubt_ask.body), &ask))
        inquest_say(effects, e, ASSENT_MALFORMED, "the question cannot be read");
    else if (ask.topic != DOUBT_NAMED)
        answer_at_once(e, &ask, witness, effects);
    else if (all->n == INQUESTS_MAX)
        inquest_say(effects, e, ASSENT_OVERLOADED, "too many queries are waiting for its disk");
    else
        begin(all, e, ask.named, witness, effects);
}

/* Lookups end in the order in which they were asked for. */
void inquest_loaded(struct inquests *all, const struct txid *txid, struct outcome outcome, bool old,
                    struct effects *effects)
{
    struct inquest *q, *next;
    LIST_FOREACH_SAFE (q, &all->waiting, link, next) {
        if (!txid_equal(&q->named[q->first].txid, txid))
            continue;
        struct doubt_account account = {.head.txid = *txid, .outcome = outcome};
        account.state = outcome.kind != OUTCOME_NONE ? DOUBT_DECIDED
                        : old                        ? DOUBT_FORGOTTEN
                                                     : DOUBT_UNHEARD;
        doubt_account_write(&q->named[q->first].account, &account);
        answer_if_whole(all, q, effects);
    }
}

struct map *inquest_rescue(const struct event *e, const struct map *now, bool majority,
                           struct effects *effects)
{
    struct map *m = map_decode(blob_bytes(e->msg->doubt_ask.body));
    if (MUTANT(RESCUE_BESIDE_MAJORITY))
        majority = false;
    if (m == NULL || m->text == NULL || m->number < MAP_ERA)
        inquest_say(effects, e, ASSENT_MALFORMED,
                    "the map cannot be read, or is not a quorum-recovery map");
    else if (map_era(now->number) == map_era(m->number) && now->set.ms == m->set.ms)
        inquest_say(effects, e, ASSENT_OK, NULL); /* a coordinator was quicker */
    else if (map_era(now->number) >= map_era(m->number))
        inquest_say(effects, e, ASSENT_MAP_CHANGED, "another rescue was applied first");
    else if (majority)
        inquest_say(effects, e, ASSENT_INVALID, "it can reach a majority of its coordinators");
    else
        return m;
    map_free(m);
    return NULL;
}
