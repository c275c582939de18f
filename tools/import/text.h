/* The text of a file that somebody brings, as UTF-8: decoded, checked, with its lines counted. */
#ifndef TOOLS_IMPORT_TEXT_H
#define TOOLS_IMPORT_TEXT_H

#include <stdio.h>

#include "lib/base/bytes.h"

/* Lines to leave out. */
#define TABLE_RANGES_MAX 64
struct table_lines {
    size_t n;
    struct {
        uint64_t first, last;
    } range[TABLE_RANGES_MAX];
};

/* "1-2,9"; false if the text is no such list. */
bool table_lines_parse(const char *text, struct table_lines *out);
bool table_lines_have(const struct table_lines *lines, uint64_t line);

struct table_text;

/* Borrows both. The encoding is a name that iconv knows; NULL means UTF-8. A byte order mark is
 * not part of the text. */
struct table_text *table_text_open(FILE *file, const char *encoding);
void table_text_close(struct table_text *t);
/* Begins the file again, which must be one that can. */
void table_text_rewind(struct table_text *t);

/* What comes next, at least so many bytes unless the text ends before; nothing at the end, and
 * where the text cannot be read on: table_text_failed(). Good until the next call. */
struct bytes table_text_view(struct table_text *t, size_t least);
/* Goes past the first n bytes of the view. */
void table_text_take(struct table_text *t, size_t n);
/* The sentence of a failure that has been reached; NULL if there is none. */
const char *table_text_failed(const struct table_text *t);
/* The next line with its end (CR, LF, CRLF, or none at the end of the text) in place of what is in
 * `line`; false at the end, after a failure, or over `most` bytes. */
bool table_text_line(struct table_text *t, size_t most, struct writer *line);

/* The line of what comes next, from 1. */
uint64_t table_text_number(const struct table_text *t);
/* Whether the bytes are UTF-8 that a file can hold: without zero bytes. */
bool table_text_holds(struct bytes b);
/* Bytes of the file read so far. */
uint64_t table_text_bytes(const struct table_text *t);

#endif
