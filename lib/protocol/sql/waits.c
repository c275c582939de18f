#include "lib/protocol/sql/waits.h"

struct txid waits_session_vertex(node_id participant, uint64_t session)
{
    struct txid vertex = {{(uint8_t)(participant >> 8), (uint8_t)participant}};
    session = htobe64(session);
    memcpy(vertex.b + TXID_BYTES - sizeof session, &session, sizeof session);
    return vertex;
}

void waits_report_write(struct writer *w, const struct waits_report *report)
{
    writer_raw(w, report->block.b, TXID_BYTES);
    writer_u64(w, report->session);
    writer_bytes(w, bytes_of_text(report->branch.text));
    writer_u64(w, report->stamp);
    writer_u8(w, report->wants_edges);
    writer_bytes(w, bytes_of_text(report->label));
    writer_bytes(w, bytes_of_text(report->sessions));
}

bool waits_report_read(struct bytes from, struct waits_report *out)
{
    struct reader r = reader_of(from);
    reader_raw(&r, out->block.b, TXID_BYTES);
    out->session = reader_u64(&r);
    shown_text_read(&r, out->branch.text, sizeof out->branch.text);
    out->stamp = reader_u64(&r);
    out->wants_edges = reader_u8(&r) != 0;
    shown_text_read(&r, out->label, sizeof out->label);
    shown_text_read(&r, out->sessions, sizeof out->sessions);
    return !r.bad && waits_is_block(&out->block);
}

void waits_answer_write(struct writer *w, const struct waits_answer *answer)
{
    writer_u64(w, answer->stamp);
    writer_u8(w, answer->may_wait);
    writer_u8(w, answer->may_hold);
    writer_u32(w, answer->last_seen_us);
}

struct waits_answer waits_answer_read(struct reader *r)
{
    struct waits_answer answer;
    answer.stamp = reader_u64(r);
    answer.may_wait = reader_u8(r) != 0;
    answer.may_hold = reader_u8(r) != 0;
    answer.last_seen_us = reader_u32(r);
    return answer;
}

void waits_edge_write(struct writer *w, const struct waits_edge *edge)
{
    writer_raw(w, edge->waiter.b, TXID_BYTES);
    writer_raw(w, edge->holder.b, TXID_BYTES);
    writer_u32(w, edge->first_seen_us);
}

struct waits_edge waits_edge_read(struct reader *r)
{
    struct waits_edge edge;
    reader_raw(r, edge.waiter.b, TXID_BYTES);
    reader_raw(r, edge.holder.b, TXID_BYTES);
    edge.first_seen_us = reader_u32(r);
    return edge;
}
