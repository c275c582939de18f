#include "lib/system/text_file.h"

#include <stdio.h>

#include "lib/base/utf8.h"
#include "lib/system/file.h"

bool text_file_accept(const char *path, struct writer *text, char *why, size_t why_size)
{
    const struct bytes body = utf8_without_mark(writer_view(text));
    const size_t valid = utf8_span(body);
    if (valid < body.len) {
        unsigned line = 1;
        for (size_t i = 0; i < valid; i++)
            line += body.data[i] == '\n';
        snprintf(why, why_size,
                 "%s:%u: the text is not UTF-8: save the file as UTF-8, or convert it with "
                 "'iconv -f ENCODING -t UTF-8', where ENCODING is, for example, UTF-16 or "
                 "windows-1252",
                 path, line);
        return false;
    }
    if (body.len < text->len)
        memmove(text->data, body.data, body.len);
    text->len = body.len;
    return true;
}

bool text_file_read(const char *path, size_t max, const char *what, struct writer *out, char *why,
                    size_t why_size)
{
    return file_read(path, max, what, out, why, why_size) &&
           text_file_accept(path, out, why, why_size);
}
