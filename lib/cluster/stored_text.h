/* Release 0.6.0 and earlier ones put the bytes of an applied file into the map and into backups,
 * even if the file was in UTF-16 or UTF-32. */
#ifndef LIB_CLUSTER_STORED_TEXT_H
#define LIB_CLUSTER_STORED_TEXT_H

#include "lib/base/bytes.h"

/* Appends the text without a byte order mark, and converts UTF-16 and UTF-32 to UTF-8. Any other
 * text is not checked. Returns NULL, or an error message. */
const char *stored_text_decode(struct bytes text, struct writer *out);

#endif
