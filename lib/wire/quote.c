#include "lib/wire/quote.h"

#include <stdio.h>
#include <string.h>

#define SHOWN_MAX 64u

const char *quote_bytes(struct bytes b, char *out)
{
    static const char digit[] = "0123456789abcdef";
    char *to = out;
    const char *end = out + 1 + SHOWN_MAX;
    size_t i = 0;
    *to++ = '\'';
    for (; i < b.len; i++) {
        uint8_t c = b.data[i];
        bool plain = c >= 0x20 && c < 0x7f && c != '\'' && c != '\\';
        if (to + (plain ? 1 : 4) > end)
            break;
        if (plain) {
            *to++ = (char)c;
            continue;
        }
        to[0] = '\\';
        to[1] = 'x';
        to[2] = digit[c >> 4];
        to[3] = digit[c & 15];
        to += 4;
    }
    *to++ = '\'';
    memcpy(to, i < b.len ? "..." : "", i < b.len ? sizeof "..." : 1);
    return out;
}

const char *quote_keys(const struct op *op, struct quoted_keys *out)
{
    char key[QUOTED_BYTES], end[QUOTED_BYTES] = "the end";
    quote_bytes(op->key, key);
    if (op->end.len > 0)
        quote_bytes(op->end, end);
    if (op_is_range(op->kind))
        snprintf(out->text, sizeof out->text, "range %s to %s", key, end);
    else
        snprintf(out->text, sizeof out->text, "key %s", key);
    return out->text;
}
