/* The bodies of ACTIVITY and of its answer. Readers ignore items of unknown kinds and bytes at the
 * end of an item, so that later versions can add both. */
#include "lib/protocol/activity/activity.h"

static uint8_t bounded_read(struct reader *r, unsigned max)
{
    const uint8_t value = reader_u8(r);
    r->bad |= value > max;
    return r->bad ? 0 : value;
}

static node_id node_read(struct reader *r)
{
    const node_id node = reader_u16(r);
    r->bad |= node > NODES_MAX;
    return r->bad ? 0 : node;
}

struct blob *activity_query_encode(const struct activity_query *q)
{
    struct writer w = {0};
    writer_u8(&w, (uint8_t)q->topic);
    writer_raw(&w, q->txid.b, TXID_BYTES);
    writer_u64(&w, q->id_hash);
    return writer_blob(&w);
}

bool activity_query_decode(struct bytes body, struct activity_query *out)
{
    struct reader r = reader_of(body);
    out->topic = (enum activity_topic)bounded_read(&r, ACTIVITY_TOP);
    reader_raw(&r, out->txid.b, TXID_BYTES);
    out->id_hash = reader_u64(&r);
    return !r.bad;
}

static void blocker_write(struct writer *w, const struct blocker *b)
{
    writer_u8(w, (uint8_t)b->kind);
    if (b->kind <= BLOCKER_HIDDEN)
        return;
    writer_u8(w, b->cut);
    writer_u8(w, b->key_len);
    writer_raw(w, b->key, b->key_len);
    writer_raw(w, b->txid.b, TXID_BYTES);
    writer_u32(w, b->age_ms);
    writer_bytes(w, bytes_of_text(b->client.text));
    writer_bytes(w, bytes_of_text(b->label));
    writer_bytes(w, bytes_of_text(b->session));
}

static void blocker_read(struct reader *r, struct blocker *b)
{
    *b = (struct blocker){.kind = (enum blocker_kind)bounded_read(r, BLOCKER_ROW)};
    if (b->kind <= BLOCKER_HIDDEN)
        return;
    b->cut = reader_u8(r) != 0;
    b->key_len = bounded_read(r, BLOCKER_KEY_BYTES);
    reader_raw(r, b->key, b->key_len);
    reader_raw(r, b->txid.b, TXID_BYTES);
    b->age_ms = reader_u32(r);
    shown_text_read(r, b->client.text, sizeof b->client.text);
    shown_text_read(r, b->label, sizeof b->label);
    shown_text_read(r, b->session, sizeof b->session);
}

static void transaction_write(struct writer *w, const struct activity *a)
{
    writer_raw(w, a->txid.b, TXID_BYTES);
    writer_u8(w, (uint8_t)a->role);
    writer_u8(w, (uint8_t)a->stage);
    writer_u8(w, (uint8_t)a->status);
    writer_u16(w, a->home);
    writer_u16(w, a->culprit);
    writer_u16(w, a->peer);
    writer_u8(w, a->sampled);
    writer_bytes(w, bytes_of_text(a->client.text));
    for (enum stage stage = 0; stage < STAGES; stage++)
        writer_u32(w, a->spent_us[stage]);
    context_write(w, &a->context);
    blocker_write(w, &a->blocker);
    writer_u8(w, a->votes);
    for (const struct vote_times *v = a->vote; v < a->vote + a->votes; v++) {
        writer_u16(w, v->node);
        writer_u8(w, v->asked);
        writer_u8(w, v->voted);
        writer_u32(w, v->asked_us);
        writer_u32(w, v->voted_us);
        writer_u32(w, v->lock_us);
        writer_u32(w, v->work_us);
    }
}

static void transaction_read(struct reader *r, struct activity *a)
{
    reader_raw(r, a->txid.b, TXID_BYTES);
    a->role = (enum activity_role)bounded_read(r, ACTIVITY_RECOVERER);
    a->stage = (enum stage)bounded_read(r, STAGE_OVER);
    a->status = (assent_status)reader_u8(r);
    a->home = node_read(r);
    a->culprit = node_read(r);
    a->peer = node_read(r);
    a->sampled = reader_u8(r) != 0;
    shown_text_read(r, a->client.text, sizeof a->client.text);
    for (enum stage stage = 0; stage < STAGES; stage++)
        a->spent_us[stage] = reader_u32(r);
    context_read(r, &a->context);
    blocker_read(r, &a->blocker);
    a->votes = bounded_read(r, PARTICIPANTS_MAX);
    for (struct vote_times *v = a->vote; v < a->vote + a->votes; v++) {
        v->node = node_read(r);
        v->asked = reader_u8(r) != 0;
        v->voted = reader_u8(r) != 0;
        v->asked_us = reader_u32(r);
        v->voted_us = reader_u32(r);
        v->lock_us = reader_u32(r);
        v->work_us = reader_u32(r);
    }
}

void activity_item_write(struct writer *w, const struct activity_item *item)
{
    struct writer body = {0};
    switch (item->kind) {
    case ITEM_TRANSACTION:
        transaction_write(&body, &item->transaction);
        break;
    case ITEM_KEY:
        blocker_write(&body, &item->key.last);
        writer_u32(&body, item->key.conflicts);
        writer_u32(&body, item->key.aborts);
        writer_u64(&body, item->key.wait_us);
        break;
    case ITEM_VOTES:
        writer_u16(&body, item->votes.node);
        writer_u32(&body, item->votes.votes);
        writer_u32(&body, item->votes.max_us);
        writer_u64(&body, item->votes.sum_us);
        break;
    }
    writer_u8(w, (uint8_t)item->kind);
    writer_bytes(w, writer_view(&body));
    writer_free(&body);
}

bool activity_item_read(struct reader *r, struct activity_item *out)
{
    while (r->rest.len > 0 && !r->bad) {
        out->kind = (enum activity_item_kind)reader_u8(r);
        struct reader body = reader_of(reader_bytes(r, r->rest.len));
        switch (out->kind) {
        case ITEM_TRANSACTION:
            transaction_read(&body, &out->transaction);
            break;
        case ITEM_KEY:
            blocker_read(&body, &out->key.last);
            out->key.conflicts = reader_u32(&body);
            out->key.aborts = reader_u32(&body);
            out->key.wait_us = reader_u64(&body);
            break;
        case ITEM_VOTES:
            out->votes.node = node_read(&body);
            out->votes.votes = reader_u32(&body);
            out->votes.max_us = reader_u32(&body);
            out->votes.sum_us = reader_u64(&body);
            break;
        default:
            continue;
        }
        r->bad |= body.bad;
        return !r->bad;
    }
    return false;
}
