/* UTF-8 as RFC 3629 defines it. */
#ifndef LIB_BASE_UTF8_H
#define LIB_BASE_UTF8_H

#include "lib/base/bytes.h"

/* Decodes the first character of a text that is not empty. Returns its length in bytes, or 0 if it
 * is invalid. */
size_t utf8_character(struct bytes text, uint32_t *code);

/* Returns the length of the longest prefix that is valid and has no zero byte. */
size_t utf8_span(struct bytes text);

/* Returns the text without the byte order mark that Windows puts at the start of a file. */
struct bytes utf8_without_mark(struct bytes text);

#endif
