#include "lib/cluster/stored_text.h"

#include <errno.h>
#include <iconv.h>

static const char *shown_by_zeros(struct bytes text)
{
    static const struct {
        const char *name;
        size_t len;
        uint8_t zeros; /* of so many bytes, a bit each */
    } forms[] = {
        {"UTF-32LE", 8, 0xee}, {"UTF-32BE", 8, 0x77}, {"UTF-16LE", 4, 0x0a}, {"UTF-16BE", 4, 0x05}};
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        unsigned zeros = 0;
        for (size_t k = 0; k < forms[i].len && text.len >= forms[i].len; k++)
            zeros |= (text.data[k] == 0 ? 1u : 0u) << k;
        if (zeros == forms[i].zeros)
            return forms[i].name;
    }
    return NULL;
}

static const char *encoding_shown(struct bytes begin, size_t *mark)
{
    static const struct {
        const char *mark;
        size_t len;
        const char *name;
    } marks[] = {{"\xef\xbb\xbf", 3, NULL},
                 {"\xff\xfe\0\0", 4, "UTF-32LE"},
                 {"\0\0\xfe\xff", 4, "UTF-32BE"},
                 {"\xff\xfe", 2, "UTF-16LE"},
                 {"\xfe\xff", 2, "UTF-16BE"}};
    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++)
        if (bytes_has_prefix(begin, bytes_of(marks[i].mark, marks[i].len))) {
            *mark = marks[i].len;
            return marks[i].name;
        }
    *mark = 0;
    return shown_by_zeros(begin);
}

const char *stored_text_decode(struct bytes text, struct writer *out)
{
    size_t mark;
    const char *shown = encoding_shown(text, &mark);
    text = mark == 0 ? text : bytes_of(text.data + mark, text.len - mark);
    if (shown == NULL) {
        writer_raw(out, text.data, text.len);
        return NULL;
    }
    iconv_t convert = iconv_open("UTF-8", shown);
    if (convert == (iconv_t)-1)
        return "not UTF-8, and this system cannot convert it: save the file as UTF-8";
    size_t in_left = text.len, room = 2 * text.len; /* 3 bytes for 2 at most */
    writer_reserve(out, room + 1); /* iconv aborts where it is given no memory at all */
    char *in = (char *)(uintptr_t)text.data, *at = (char *)out->data + out->len;
    size_t failed = iconv(convert, &in, &in_left, &at, &room);
    int error = errno;
    iconv_close(convert);
    out->len = (size_t)((uint8_t *)at - out->data);
    if (failed != (size_t)-1)
        return NULL;
    return error == EINVAL ? "it ends in the middle of a character, so it was cut off"
                           : "something in it is not a valid character: save the file as UTF-8";
}
