#include "lib/protocol/activity/context.h"

#include <stdio.h>

#include "lib/base/text.h"
#include "lib/protocol/msg.h"

static bool is_shown(struct bytes text)
{
    for (size_t at = 0, len; at < text.len; at += len)
        if ((len = text_shown(bytes_of(text.data + at, text.len - at))) == 0)
            return false;
    return true;
}

bool label_valid(struct bytes text)
{
    return text.len <= LABEL_BYTES_MAX && is_shown(text);
}

bool traceparent_present(const struct traceparent *p)
{
    static const struct traceparent none;
    return memcmp(p->span, none.span, sizeof none.span) != 0 &&
           memcmp(p->trace, none.trace, sizeof none.trace) != 0;
}

/* Reads `len` bytes in lower-case hexadecimal, and advances *text behind them. */
static bool hex_field(const char **text, uint8_t *out, size_t len)
{
    char digits[33] = "";
    if (strspn(*text, "0123456789abcdef") != 2 * len)
        return false;
    memcpy(digits, *text, 2 * len);
    *text += 2 * len;
    return bytes_from_hex(digits, out, len);
}

/* Later versions of the header may append fields, and version 255 is forbidden. */
bool traceparent_parse(const char *text, struct traceparent *out)
{
    struct traceparent p;
    uint8_t version;
    if (!hex_field(&text, &version, 1) || version == UINT8_MAX || *text++ != '-' ||
        !hex_field(&text, p.trace, sizeof p.trace) || *text++ != '-' ||
        !hex_field(&text, p.span, sizeof p.span) || *text++ != '-' ||
        !hex_field(&text, &p.flags, 1) || (*text != '\0' && (version == 0 || *text != '-')) ||
        !traceparent_present(&p))
        return false;
    *out = p;
    return true;
}

const char *traceparent_text(const struct traceparent *p, char out[TRACEPARENT_TEXT])
{
    char trace[2 * sizeof p->trace + 1], span[2 * sizeof p->span + 1];
    *out = '\0';
    if (!traceparent_present(p))
        return out;
    bytes_hex(bytes_of(p->trace, sizeof p->trace), trace);
    bytes_hex(bytes_of(p->span, sizeof p->span), span);
    snprintf(out, TRACEPARENT_TEXT, "00-%s-%s-%02x", trace, span, p->flags);
    return out;
}

_Static_assert(sizeof(struct traceparent) == 25, "it is sent as it lies in memory");

void context_write(struct writer *w, const struct txn_context *c)
{
    writer_bytes(w, bytes_of_text(c->label));
    writer_raw(w, &c->parent, sizeof c->parent);
    writer_u8(w, c->takeover);
    writer_u32(w, c->members);
    writer_u32(w, c->queue_us);
    writer_u32(w, c->retries);
    writer_u32(w, c->retries_us);
    writer_raw(w, c->costliest.txid.b, TXID_BYTES);
    writer_u8(w, (uint8_t)c->costliest.status);
    writer_u16(w, c->costliest.culprit);
    writer_u64(w, c->id_hash);
}

void shown_text_read(struct reader *r, char *out, size_t size)
{
    const struct bytes text = reader_bytes(r, size - 1);
    r->bad |= !is_shown(text);
    memset(out, 0, size);
    if (!r->bad && text.len > 0)
        memcpy(out, text.data, text.len);
}

void context_read(struct reader *r, struct txn_context *out)
{
    shown_text_read(r, out->label, sizeof out->label);
    reader_raw(r, &out->parent, sizeof out->parent);
    out->takeover = reader_u8(r) != 0;
    out->members = reader_u32(r);
    out->queue_us = reader_u32(r);
    out->retries = reader_u32(r);
    out->retries_us = reader_u32(r);
    reader_raw(r, out->costliest.txid.b, TXID_BYTES);
    out->costliest.status = (assent_status)reader_u8(r);
    out->costliest.culprit = reader_u16(r);
    out->id_hash = reader_u64(r);
}

struct msg *context_message(const struct txid *txid, const struct txn_context *c)
{
    struct writer w = {0};
    struct msg *m = msg_new(MSG_CONTEXT, NULL);
    writer_raw(&w, txid->b, TXID_BYTES);
    context_write(&w, c);
    m->members.body = writer_blob(&w);
    return m;
}
