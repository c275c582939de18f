/* Messages that report on a node: status, pings and in-doubt queries. */
#include "lib/wire/messages/bodies.h"

#include <sys/param.h>

/* The first field of STATUS has the request number in its low bits, and the options above them. A
 * node with protocol 6 returns that whole field in its answer. */
enum { WAIT_AT = 48, BOTTLENECK_AT = 56, INSPECTION_AT = 60, LINKS_AT = 61, FIGURES_AT = 62 };

void status_message_pack(struct pack *p, const struct msg *m)
{
    const struct status_options *o = &m->status.options;
    const uint64_t tenths = MIN((o->refusal.wait_ms + UINT64_C(99)) / 100, 0xff);
    message_pack(p, m, m->status.outdated == NULL ? 1 : 2);
    pack_uint(p, m->status.request | tenths << WAIT_AT | (uint64_t)o->refusal.at << BOTTLENECK_AT |
                     (uint64_t)o->inspection << INSPECTION_AT | (uint64_t)o->links << LINKS_AT |
                     (uint64_t)o->figures << FIGURES_AT);
    if (m->status.outdated != NULL)
        text_pack(p, m->status.outdated, DETAIL_BYTES_MAX, false);
}

void status_message_unpack(struct unpack *u, struct msg *m)
{
    const uint64_t field = u64_unpack(u, "request");
    const unsigned at = field >> BOTTLENECK_AT & 0xf, tenths = field >> WAIT_AT & 0xff;
    m->status.request = field & STATUS_REQUEST_MAX;
    m->status.options = (struct status_options){.figures = field >> FIGURES_AT & 1,
                                                .links = field >> LINKS_AT & 1,
                                                .inspection = field >> INSPECTION_AT & 1};
    if (at < BOTTLENECK_KINDS)
        m->status.options.refusal = (struct overload){.at = at, .wait_ms = 100 * tenths};
    if (u->left > 0)
        m->status.outdated = text_unpack(u, DETAIL_BYTES_MAX, false, "outdated");
}

void status_result_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, 2);
    pack_uint(p, m->status_result.request);
    text_pack(p, m->status_result.text, STATUS_TEXT_BYTES_MAX, true);
}

void status_result_unpack(struct unpack *u, struct msg *m)
{
    m->status_result.request = u64_unpack(u, "request") & STATUS_REQUEST_MAX;
    m->status_result.text = text_unpack(u, STATUS_TEXT_BYTES_MAX, true, "text");
}

void ping_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, 2);
    pack_uint(p, m->ping.token);
    pack_uint(p, m->ping.wall_ms);
}

void ping_unpack(struct unpack *u, struct msg *m)
{
    m->ping.token = u64_unpack(u, "token");
    m->ping.wall_ms = u64_unpack(u, "wall_ms");
}

void doubt_ask_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, 2);
    pack_uint(p, m->doubt_ask.request);
    pack_blob(p, m->doubt_ask.body, MAP_BYTES_MAX);
}

void doubt_ask_unpack(struct unpack *u, struct msg *m)
{
    m->doubt_ask.request = u64_unpack(u, "request");
    m->doubt_ask.body = unpack_blob_or_nil(u, MAP_BYTES_MAX, "body");
}

void doubts_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, 4);
    pack_uint(p, m->doubts.request);
    pack_uint(p, m->doubts.status);
    text_pack(p, m->doubts.detail, DETAIL_BYTES_MAX, false);
    pack_blob(p, m->doubts.body, MAP_BYTES_MAX);
}

void doubts_unpack(struct unpack *u, struct msg *m)
{
    m->doubts.request = u64_unpack(u, "request");
    m->doubts.status = status_unpack(u, "status");
    m->doubts.detail = text_unpack(u, DETAIL_BYTES_MAX, false, "detail");
    m->doubts.body = unpack_blob_or_nil(u, MAP_BYTES_MAX, "body");
}
