#include "lib/protocol/sql/candidate.h"

struct map_candidate *map_candidate(const struct map *m, node_id node)
{
    EACH_CANDIDATE (each, m)
        if (each->node == node)
            return each;
    return NULL;
}

void map_add_candidate(struct map *m, struct map_candidate candidate)
{
    m->candidate = xrealloc(m->candidate, (m->candidates + 1) * sizeof candidate);
    m->candidate[m->candidates++] = candidate;
}

node_id map_owner(const struct map *m, node_id node)
{
    const struct map_candidate *own = map_candidate(m, node);
    if (own == NULL)
        return node;
    EACH_CANDIDATE (each, m)
        if (each->database == own->database && each->term != 0)
            return each->node;
    abort(); /* Every way to make a map gives each database an owner. */
}

bool map_fences_name(const struct map *m, node_id node, const struct txid *id)
{
    const struct map_candidate *candidate = map_candidate(m, node);
    return candidate != NULL && txid_ms(id) <= candidate->fenced_ms;
}

void map_candidates_write(struct writer *w, const struct map *m)
{
    writer_u16(w, (uint16_t)m->candidates);
    EACH_CANDIDATE (each, m) {
        writer_u16(w, each->node);
        writer_u16(w, each->database);
        writer_u32(w, each->term);
        writer_u64(w, each->fenced_ms);
    }
}

static node_id read_node(struct reader *r)
{
    const node_id node = reader_u16(r);
    r->bad |= node == 0 || node > NODES_MAX;
    return r->bad ? 0 : node;
}

void map_candidates_read(struct reader *r, struct map *m)
{
    int members[NODES_MAX + 1] = {0}, owners[NODES_MAX + 1] = {0};
    for (uint16_t n = reader_u16(r); n > 0 && !r->bad; n--) {
        struct map_candidate one = {.node = read_node(r)};
        one.database = read_node(r);
        one.term = reader_u32(r);
        one.fenced_ms = reader_u64(r);
        owners[one.database] += one.term != 0;
        r->bad |=
            ++members[one.database] > 1 + SQL_STANDBYS_MAX || map_candidate(m, one.node) != NULL;
        map_add_candidate(m, one);
    }
    r->bad |= m->candidates == 0;
    EACH_CANDIDATE (each, m)
        r->bad |= owners[each->database] != 1;
}

struct msg *candidate_report_msg(const struct candidate_report *report)
{
    struct msg *m = msg_new(MSG_CANDIDATE, NULL);
    struct writer w = {0};
    writer_u16(&w, report->node);
    writer_u8(&w, (uint8_t)report->fitness);
    writer_u32(&w, report->term);
    writer_u32(&w, report->incarnation);
    writer_u64(&w, report->sent_us);
    writer_u32(&w, report->problems);
    writer_bytes(&w, report->notes);
    if (report->yields)
        writer_u32(&w, report->quiet_at);
    m->members.body = writer_blob(&w);
    return m;
}

/* A later version may add fields, and reasons for being unfit. */
bool candidate_report_decode(struct bytes body, struct candidate_report *out)
{
    struct reader r = reader_of(body);
    out->node = read_node(&r);
    const uint8_t fitness = reader_u8(&r);
    out->fitness = fitness > CANDIDATE_LEAVING ? CANDIDATE_UNFIT : (enum fitness)fitness;
    out->term = reader_u32(&r);
    out->incarnation = reader_u32(&r);
    out->sent_us = reader_u64(&r);
    out->problems = reader_u32(&r);
    out->notes = reader_bytes(&r, MEMBERS_BYTES_MAX);
    out->yields = r.rest.len >= sizeof out->quiet_at;
    out->quiet_at = out->yields ? reader_u32(&r) : 0;
    return !r.bad;
}
