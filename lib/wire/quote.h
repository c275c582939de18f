/* Quotes keys and values for the messages of refusals, in printable ASCII. */
#ifndef LIB_WIRE_QUOTE_H
#define LIB_WIRE_QUOTE_H

#include "lib/protocol/ops.h"

/* This holds 64 characters, two quotes, "..." and the terminating zero. */
#define QUOTED_BYTES 70

struct quoted_keys {
    char text[2 * QUOTED_BYTES + 16];
};

/* Writes 'text' to out[QUOTED_BYTES] and returns `out`. Unprintable bytes become \xNN, and a long
 * text is cut with "...". */
const char *quote_bytes(struct bytes b, char *out);
/* Writes "key 'a'" or "range 'a' to 'b'", and returns out->text. */
const char *quote_keys(const struct op *op, struct quoted_keys *out);

#endif
