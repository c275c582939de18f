#include "lib/base/text.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/utf8.h"

size_t text_character(struct bytes text, bool lines)
{
    uint32_t first = text.data[0];
    if (first < 0x80)
        return (first >= 0x20 && first != 0x7f) || (lines && first == '\n') ? 1 : 0;
    uint32_t code;
    const size_t len = utf8_character(text, &code);
    return code < 0xa0 ? 0 : len; /* U+0080 to U+009F are control characters. */
}

size_t text_shown(struct bytes text)
{
    size_t len = text_character(text, false);
    const uint8_t *c = text.data;
    if (len == 2)
        return c[0] == 0xd8 && c[1] == 0x9c ? 0 : len; /* U+061C */
    if (len != 3 || c[0] != 0xe2)
        return len;
    uint32_t code = 0x2000u | (c[1] & 0x3fu) << 6 | (c[2] & 0x3fu);
    bool hidden = code == 0x200e || code == 0x200f || (code >= 0x2028 && code <= 0x202e) ||
                  (code >= 0x2066 && code <= 0x2069);
    return hidden ? 0 : len;
}

static struct bytes text_after(struct bytes text, size_t len)
{
    return bytes_of(text.data + len, text.len - len);
}

/* Whether the next eight bytes are all from 0x20 to 0x7e. A byte below that range borrows in the
 * subtraction, 0x7f carries into its top bit in the addition, and greater ones have that bit. */
static bool eight_are_ascii(const uint8_t *data)
{
    const uint64_t ones = UINT64_C(0x0101010101010101);
    uint64_t word;
    memcpy(&word, data, sizeof word);
    return (((word - 0x20 * ones) | (word + ones) | word) & 0x80 * ones) == 0;
}

bool text_printable(struct bytes text, bool lines)
{
    for (;;) {
        size_t ascii = 0; /* as almost all is */
        while (text.len - ascii >= 8 && eight_are_ascii(text.data + ascii))
            ascii += 8;
        while (ascii < text.len && text.data[ascii] >= 0x20 && text.data[ascii] < 0x7f)
            ascii++;
        if (ascii == text.len)
            return true;
        text = text_after(text, ascii);
        size_t len = text_character(text, lines);
        if (len == 0)
            return false;
        text = text_after(text, len);
    }
}

void text_clean(struct bytes text, size_t max, bool lines, struct writer *out)
{
    for (size_t room = max; text.len > 0;) {
        size_t good = text_character(text, lines), len = good == 0 ? 1 : good;
        if (len > room)
            return;
        writer_raw(out, good == 0 ? (const void *)"?" : text.data, len);
        text = text_after(text, len);
        room -= len;
    }
}

const char *key_text(struct bytes key, char out[KEY_TEXT_MAX])
{
    size_t at = 0;
    for (size_t i = 0; i < key.len; i++) {
        bool plain = key.data[i] >= 0x20 && key.data[i] < 0x7f && key.data[i] != '\\';
        /* room for this byte, for "..." and for the zero */
        if (at + (plain ? 1 : 4) + 4 > KEY_TEXT_MAX) {
            memcpy(out + at, "...", 3);
            at += 3;
            break;
        }
        if (plain)
            out[at++] = (char)key.data[i];
        else
            at += (size_t)snprintf(out + at, 5, "\\x%02x", key.data[i]);
    }
    out[at] = '\0';
    return out;
}
