#include "participant/core/record.h"

#include <string.h>

#include "lib/protocol/majority.h"

/* Stands where the length of the operations would, if the needs come before them. */
#define NEEDS_FOLLOW UINT32_MAX

struct blob *prepared_record_encode(const struct prepared_record *p)
{
    struct writer w = {0};
    tx_head_write(&w, &p->head);
    participants_write(&w, &p->participants);
    writer_u64(&w, p->priority_ms);
    writer_bytes(&w, bytes_of_text(p->client.text));
    writer_bytes(&w, p->results);
    if (p->needs.len > 0) {
        writer_u32(&w, NEEDS_FOLLOW);
        writer_bytes(&w, p->needs);
    }
    writer_bytes(&w, p->ops);
    struct blob *body = blob_new(writer_view(&w));
    writer_free(&w);
    return body;
}

bool prepared_record_decode(struct bytes body, struct prepared_record *out)
{
    struct reader r = reader_of(body);
    *out = (struct prepared_record){0};
    tx_head_read(&r, &out->head);
    participants_read(&r, &out->participants);
    out->priority_ms = reader_u64(&r);
    struct bytes client = reader_bytes(&r, NAME_BYTES_MAX);
    if (client.len > 0)
        memcpy(out->client.text, client.data, client.len);
    out->results = reader_bytes(&r, RESULTS_BYTES_MAX);
    struct reader ahead = r;
    if (reader_u32(&ahead) == NEEDS_FOLLOW) {
        r = ahead;
        out->needs = reader_bytes(&r, NEEDS_BYTES_MAX);
    }
    out->ops = reader_bytes(&r, OPS_BYTES_MAX);
    return reader_done(&r) && participants_valid(&out->participants) && needs_valid(out->needs);
}

struct blob *kept_record_encode(const struct kept_record *k)
{
    struct writer w = {0};
    tx_head_write(&w, &k->head);
    participants_write(&w, &k->participants);
    writer_bytes(&w, k->writes);
    return writer_blob(&w);
}

bool kept_record_decode(struct bytes body, struct kept_record *out)
{
    struct reader r = reader_of(body);
    tx_head_read(&r, &out->head);
    participants_read(&r, &out->participants);
    out->writes = reader_bytes(&r, OPS_BYTES_MAX);
    return reader_done(&r) && participants_valid(&out->participants);
}

void prepared_record_add_results(struct record *record, struct blob *results)
{
    struct prepared_record p;
    if (results == NULL || record->kind != RECORD_PREPARED ||
        !prepared_record_decode(blob_bytes(record->body), &p))
        return;
    p.results = blob_bytes(results);
    struct blob *body = prepared_record_encode(&p);
    blob_unref(record->body);
    record->body = body;
}

struct blob *aborted_record_encode(assent_status reason)
{
    uint8_t body[2] = {(uint8_t)reason, (uint8_t)((unsigned)reason >> 8)};
    return blob_new(bytes_of(body, sizeof body));
}

assent_status aborted_record_decode(struct bytes body)
{
    struct reader r = reader_of(body);
    return (assent_status)reader_u16(&r);
}

struct outcome outcome_of_record(const struct record *r)
{
    if (r->kind == RECORD_COMMITTED)
        return (struct outcome){OUTCOME_COMMITTED, r->ts, ASSENT_OK};
    return (struct outcome){OUTCOME_ABORTED, 0, aborted_record_decode(blob_bytes(r->body))};
}

enum {
    FILLED_LAST = 1,
    FILLED_APART = 2,
    FILLED_FOLLOWS = 4,
    FILLED_BASE = 8,
    FILLED_REPLAYS = 16
};

struct blob *filled_record_encode(const struct filled_record *f)
{
    struct writer w = {0};
    writer_u16(&w, f->placement);
    writer_u32(&w, f->map);
    writer_u8(&w, (uint8_t)((f->last ? FILLED_LAST : 0) | (f->apart != 0 ? FILLED_APART : 0) |
                            (f->follows ? FILLED_FOLLOWS : 0) | (f->base ? FILLED_BASE : 0) |
                            (f->replays ? FILLED_REPLAYS : 0)));
    if (f->apart != 0) {
        writer_u64(&w, f->kept);
        writer_u64(&w, f->apart);
    }
    writer_u64(&w, f->from);
    writer_u64(&w, f->to);
    writer_bytes(&w, f->key);
    writer_bytes(&w, f->ops);
    writer_u32(&w, (uint32_t)f->rows.len);
    struct blob *body = blob_join(writer_view(&w), f->rows);
    writer_free(&w);
    return body;
}

bool filled_record_decode(struct bytes body, struct filled_record *out)
{
    struct reader r = reader_of(body);
    out->placement = reader_u16(&r);
    out->map = reader_u32(&r);
    uint8_t flags = reader_u8(&r);
    out->last = (flags & FILLED_LAST) != 0;
    out->follows = (flags & FILLED_FOLLOWS) != 0;
    out->base = (flags & FILLED_BASE) != 0;
    out->replays = (flags & FILLED_REPLAYS) != 0;
    out->kept = (flags & FILLED_APART) != 0 ? reader_u64(&r) : 0;
    out->apart = (flags & FILLED_APART) != 0 ? reader_u64(&r) : 0;
    out->from = reader_u64(&r);
    out->to = reader_u64(&r);
    out->key = reader_bytes(&r, KEY_BYTES_MAX);
    out->ops = reader_bytes(&r, OPS_BYTES_MAX);
    /* All commits of one timestamp are replayed together, however large they are. */
    out->rows = reader_bytes(&r, out->replays ? UINT32_MAX : FILL_BYTES_MAX);
    return reader_done(&r);
}

void filled_head_write(struct writer *w, const struct filled_head *head)
{
    writer_bytes(w, head->next);
    writer_u64(w, head->upto);
}

bool filled_head_read(struct reader *r, struct filled_head *head)
{
    head->next = reader_bytes(r, KEY_BYTES_MAX);
    head->upto = reader_u64(r);
    return !r->bad && (head->next.len == 0) == (head->upto > 0);
}

void base_head_write(struct writer *w, struct bytes next, const uint64_t number[NODES_MAX + 1])
{
    struct writer numbers = {0};
    for (node_id node = 0; node <= NODES_MAX; node++) {
        if (number[node] == 0)
            continue;
        writer_u16(&numbers, node);
        writer_u64(&numbers, number[node]);
    }
    filled_head_write(w, &(struct filled_head){next, next.len == 0});
    writer_bytes(w, writer_view(&numbers));
    writer_free(&numbers);
}

bool base_head_read(struct reader *r, struct base_head *head)
{
    bool good = filled_head_read(r, &head->place);
    head->numbers = reader_bytes(r, (NODES_MAX + 1) * BASE_NUMBER_BYTES);
    return good && !r->bad;
}

bool base_number_read(struct reader *r, struct base_number *n)
{
    if (r->rest.len == 0)
        return false;
    n->node = reader_u16(r);
    n->number = reader_u64(r);
    r->bad |= n->node > NODES_MAX || n->number > INT64_MAX;
    return !r->bad;
}

void base_row_write(struct writer *w, const struct base_row *row)
{
    writer_bytes(w, row->key);
    writer_bytes(w, row->value);
}

bool base_row_read(struct reader *r, struct base_row *row)
{
    if (r->rest.len == 0)
        return false;
    row->key = reader_bytes(r, KEY_BYTES_MAX);
    row->value = reader_bytes(r, VALUE_BYTES_MAX);
    return !r->bad;
}

bool base_piece_valid(struct bytes piece)
{
    struct reader r = reader_of(piece);
    struct base_head head;
    struct base_number n;
    struct base_row row;
    struct bytes last = {0};
    if (!base_head_read(&r, &head))
        return false;
    struct reader numbers = reader_of(head.numbers);
    while (base_number_read(&numbers, &n))
        ;
    for (; base_row_read(&r, &row); last = row.key)
        if (bytes_compare(last, row.key) >= 0)
            return false;
    return reader_done(&numbers) && reader_done(&r) &&
           (head.place.next.len == 0 || bytes_compare(last, head.place.next) < 0);
}
