/* Binary data as one word that a person can copy: a prefix, then the data and a checksum in
 * URL-safe base64. */
#ifndef LIB_WIRE_ARMOR_H
#define LIB_WIRE_ARMOR_H

#include "lib/base/bytes.h"

/* Appends the word, without a line feed or a terminating zero. */
void armor_write(const char *prefix, struct bytes data, struct writer *out);
/* Returns whether the text begins with the prefix, apart from white space and quotes. */
bool armor_begins(const char *prefix, struct bytes text);
/* Appends the data of a word. White space and quotes are ignored wherever they are. Returns false,
 * and appends nothing, if the word is incomplete or has been changed. */
bool armor_read(const char *prefix, struct bytes text, struct writer *out);
/* Overwrites the contents of a writer that held a secret, and frees it. */
void armor_wipe(struct writer *w);

#endif
