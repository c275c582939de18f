/* What a coordinator does for an operator: it tells what it holds of transactions, and takes the
 * map of a rescue (docs/internals/quorum-loss.md, "Rescue"). Also one that is no member yet
 * does. */
#include "coordinator/core/txn.h"

/* A detail has the hash of another client's id. Transactions that do not fit are left out. */
static void list_manifest(struct coordinator *c, struct bytes named, struct writer *out)
{
    for (size_t at = 0; at < named.len; at += TXID_BYTES) {
        const struct txn *t = txn_find(c, (const struct txid *)(named.data + at));
        struct reader r = reader_of(blob_bytes(t == NULL ? NULL : t->manifest));
        if (out->len + r.rest.len > MANIFEST_BYTES_MAX)
            return;
        for (struct manifest_entry entry; manifest_next(&r, &entry);) {
            entry.detail = (struct bytes){0};
            manifest_write(out, &entry);
        }
    }
}

static void list(void *arg, const struct doubt_ask *ask, struct writer *txids)
{
    struct coordinator *c = arg;
    const struct txn *t;
    if (ask->topic == DOUBT_MANIFEST)
        list_manifest(c, ask->named, txids);
    if (ask->topic != DOUBT_OPEN)
        return;
    TAILQ_FOREACH (t, &c->open, link)
        if (txid_route(&t->head.txid) == 0)
            writer_raw(txids, t->head.txid.b, TXID_BYTES);
}

static bool account(void *arg, const struct txid *txid, struct doubt_account *out)
{
    const struct txn *t = txn_find(arg, txid);
    if (t == NULL)
        return false;
    out->state = t->outcome.kind == OUTCOME_NONE ? DOUBT_UNDER_WAY : DOUBT_DECIDED;
    out->head = t->head;
    out->outcome = t->outcome;
    out->participants = t->participants;
    for (int i = 0; i < t->participants.n; i++) {
        if (t->accepted != NULL && t->accepted[i].vote.kind == VOTE_PREPARED)
            out->prepare_ts[i] = t->accepted[i].vote.prepare_ts;
        else if (t->lead != NULL && t->lead->part[i].vote.kind == VOTE_PREPARED)
            out->prepare_ts[i] = t->lead->part[i].vote.prepare_ts;
    }
    return true;
}

void operator_ask(struct coordinator *c, const struct event *e)
{
    const struct inquest_witness witness = {
        .arg = c,
        .head = {hears_majority(c), c->maps.map->number, c->maps.ceiling, false},
        .map = c->maps.map,
        .list = list,
        .account = account};
    struct doubt_ask ask;
    const bool of_txns =
        doubt_ask_decode(blob_bytes(e->msg->doubt_ask.body), &ask) && ask.topic != DOUBT_MAP;
    if (of_txns && c->rollbacks.own.stage != ROLLBACK_OVER) {
        inquest_say(c->effects, e, ASSENT_CORRUPT, "its disk was restored to an earlier state");
        return;
    }
    /* Who asks for the map itself goes by a cluster file that is not in force yet. */
    if (of_txns)
        maps_tell_client(c, e->from);
    inquest_ask(&c->inquests, e, &witness, c->effects);
}

void operator_loaded(struct coordinator *c, const struct txid *txid)
{
    const struct txn *t = txn_find(c, txid);
    inquest_loaded(&c->inquests, txid, t == NULL ? (struct outcome){0} : t->outcome,
                   below_watermark(c, txid), c->effects);
}

void operator_rescue(struct coordinator *c, const struct event *e)
{
    if (c->maps.adopting != NULL) {
        inquest_say(c->effects, e, ASSENT_PENDING, "a map is on its way to its disk: try again");
        return;
    }
    struct map *m = inquest_rescue(e, c->maps.map, hears_majority(c), c->effects);
    if (m == NULL)
        return;
    maps_learn(c, m, true);
    inquest_say_when_durable(c->effects, e);
    map_free(m);
}
