#include "lib/base/utf8.h"

size_t utf8_character(struct bytes text, uint32_t *code)
{
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    uint32_t first = text.data[0];
    size_t len = first < 0x80 ? 1 : first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
    *code = len == 1 ? first : first & (0x7fu >> len);
    if ((len > 1 && (first < 0xc2 || first > 0xf4)) || text.len < len)
        return 0;
    for (size_t i = 1; i < len; i++) {
        if ((text.data[i] & 0xc0) != 0x80)
            return 0;
        *code = *code << 6 | (text.data[i] & 0x3fu);
    }
    bool good = *code >= least[len] && *code <= 0x10ffff && (*code < 0xd800 || *code > 0xdfff);
    return good ? len : 0;
}

size_t utf8_span(struct bytes text)
{
    size_t at = 0, len = 1;
    for (uint32_t code; len > 0 && at < text.len && text.data[at] != 0; at += len)
        len = utf8_character(bytes_of(text.data + at, text.len - at), &code);
    return at;
}

struct bytes utf8_without_mark(struct bytes text)
{
    const struct bytes mark = bytes_of_text("\xef\xbb\xbf");
    return bytes_has_prefix(text, mark) ? bytes_of(text.data + mark.len, text.len - mark.len)
                                        : text;
}
