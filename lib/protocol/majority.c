#include "lib/protocol/majority.h"

#include "lib/base/mutant.h"

struct need {
    uint8_t receipts;
    struct bytes standbys; /* a u16 each */
};

static bool need_read(struct reader *r, struct need *need)
{
    if (r->rest.len == 0)
        return false;
    need->receipts = reader_u8(r);
    const size_t n = reader_u8(r), len = n * sizeof(node_id);
    r->bad |= need->receipts == 0 || need->receipts > n || n >= REPLICAS_MAX || len > r->rest.len;
    if (r->bad)
        return false;
    need->standbys = bytes_of(r->rest.data, len);
    r->rest = bytes_of(r->rest.data + len, r->rest.len - len);
    return true;
}

void needs_add(struct writer *needs, const struct map_placement *p)
{
    const size_t before = needs->len;
    const int members = map_members(p);
    struct need earlier;
    writer_u8(needs, (uint8_t)(members / 2));
    writer_u8(needs, (uint8_t)(members - 1));
    for (int i = 0; i < p->replicas; i++)
        if (p->replica[i].member && p->replica[i].state != REPLICA_FULL)
            writer_u16(needs, p->replica[i].node);
    const struct bytes standbys = bytes_of(needs->data + before + 2, needs->len - before - 2);
    struct reader r = reader_of(bytes_of(needs->data, before));
    while (need_read(&r, &earlier))
        if (bytes_equal(earlier.standbys, standbys))
            needs->len = before;
}

bool needs_valid(struct bytes needs)
{
    struct reader r = reader_of(needs);
    struct need need;
    while (need_read(&r, &need)) {
        node_id last = 0;
        for (struct reader ids = reader_of(need.standbys); ids.rest.len > 0;) {
            const node_id node = reader_u16(&ids);
            if (node <= last || node > NODES_MAX)
                return false;
            last = node;
        }
    }
    return reader_done(&r);
}

bool needs_met(struct bytes needs, const struct node_set *nodes)
{
    struct reader r = reader_of(needs);
    struct need need;
    int have = 0;
    while (need_read(&r, &need)) {
        if (!MUTANT(RECEIPTS_COUNT_TOGETHER))
            have = 0;
        for (struct reader ids = reader_of(need.standbys); ids.rest.len > 0;)
            have += node_set_has(nodes, reader_u16(&ids));
        if (have < need.receipts)
            return false;
    }
    return true;
}

struct node_set needs_standbys(struct bytes needs)
{
    struct reader r = reader_of(needs);
    struct node_set standbys = {0};
    struct need need;
    while (need_read(&r, &need))
        for (struct reader ids = reader_of(need.standbys); ids.rest.len > 0;)
            node_set_add(&standbys, reader_u16(&ids));
    return standbys;
}

void standing_write(struct writer *w, const struct standing *s)
{
    writer_u64(w, s->id);
    writer_u32(w, s->term);
    writer_u64(w, s->position);
    writer_u64(w, s->copied);
    writer_u32(w, s->cleared);
}

bool standing_read(struct reader *r, struct standing *s)
{
    if (r->rest.len == 0)
        return false;
    s->id = reader_u64(r);
    s->term = reader_u32(r);
    s->position = reader_u64(r);
    s->copied = reader_u64(r);
    s->cleared = reader_u32(r);
    return !r->bad;
}

int commit_id_compare(const struct commit_id *a, const struct commit_id *b)
{
    return a->ts != b->ts ? (a->ts > b->ts ? 1 : -1) : txid_compare(&a->txid, &b->txid);
}

void commit_id_write(struct writer *w, const struct commit_id *c)
{
    writer_u64(w, c->ts);
    writer_raw(w, c->txid.b, TXID_BYTES);
}

bool commit_id_read(struct reader *r, struct commit_id *c)
{
    if (r->rest.len == 0)
        return false;
    c->ts = reader_u64(r);
    reader_raw(r, c->txid.b, TXID_BYTES);
    r->bad |= c->ts > INT64_MAX;
    return !r->bad;
}

void kept_commit_write(struct writer *w, const struct kept_commit *c)
{
    commit_id_write(w, &c->id);
    writer_bytes(w, c->writes);
}

bool kept_commit_read(struct reader *r, struct kept_commit *c)
{
    if (!commit_id_read(r, &c->id))
        return false;
    c->writes = reader_bytes(r, OPS_BYTES_MAX);
    return !r->bad;
}

void collect_write(struct writer *w, const struct collect *c)
{
    writer_u64(w, c->id);
    writer_u32(w, c->term);
    writer_u32(w, c->request);
    commit_id_write(w, &c->after);
    writer_u8(w, c->more);
    writer_u64(w, c->position);
}

bool collect_read(struct reader *r, struct collect *c)
{
    c->id = reader_u64(r);
    c->term = reader_u32(r);
    c->request = reader_u32(r);
    r->bad |= !commit_id_read(r, &c->after);
    c->more = flag_read(r);
    c->position = reader_u64(r);
    return !r->bad;
}
