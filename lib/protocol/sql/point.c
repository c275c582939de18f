#include "lib/protocol/sql/point.h"

void point_request_write(struct writer *w, const struct point_request *request)
{
    writer_u8(w, (uint8_t)request->step);
    writer_u32(w, request->limit_ms);
    writer_u64(w, request->token);
    writer_u64(w, request->ts);
    writer_u64(w, request->mark);
    writer_raw(w, request->cluster, sizeof request->cluster);
    writer_u16(w, request->node);
    writer_bytes(w, request->gtids);
}

bool point_request_read(struct bytes from, struct point_request *out)
{
    struct reader r = reader_of(from);
    out->step = reader_u8(&r);
    out->limit_ms = reader_u32(&r);
    out->token = reader_u64(&r);
    out->ts = reader_u64(&r);
    out->mark = reader_u64(&r);
    reader_raw(&r, out->cluster, sizeof out->cluster);
    out->node = reader_u16(&r);
    out->gtids = reader_bytes(&r, VALUE_BYTES_MAX);
    return !r.bad && out->step >= POINT_PROBE && out->step <= POINT_RESUME &&
           out->limit_ms <= POINT_LIMIT_MS_MAX && out->ts <= INT64_MAX && out->mark <= INT64_MAX &&
           out->node <= NODES_MAX;
}

void point_report_write(struct writer *w, const struct point_report *report)
{
    writer_u64(w, report->token);
    writer_u32(w, report->wait_us);
    writer_u64(w, report->clock);
    writer_u64(w, report->mark);
    writer_bytes(w, report->voted);
    writer_bytes(w, report->unvoted);
    writer_bytes(w, report->position);
    if (report->server_ms != 0)
        writer_u64(w, report->server_ms);
}

bool point_report_read(struct bytes from, struct point_report *out)
{
    struct reader r = reader_of(from);
    out->token = reader_u64(&r);
    out->wait_us = reader_u32(&r);
    out->clock = reader_u64(&r);
    out->mark = reader_u64(&r);
    out->voted = reader_bytes(&r, VALUE_BYTES_MAX);
    out->unvoted = reader_bytes(&r, VALUE_BYTES_MAX);
    out->position = reader_bytes(&r, VALUE_BYTES_MAX);
    out->server_ms = r.rest.len >= sizeof out->server_ms ? reader_u64(&r) : 0;
    return !r.bad && out->voted.len % TXID_BYTES == 0 && out->unvoted.len % TXID_BYTES == 0;
}
