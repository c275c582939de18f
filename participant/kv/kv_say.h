/* The sentences of refusals: which key, what was expected and found. Plain printable ASCII. */
#ifndef PARTICIPANT_KV_KV_SAY_H
#define PARTICIPANT_KV_KV_SAY_H

#include "lib/base/limits.h"
#include "lib/wire/quote.h"
#include "participant/kv/overlay.h"

struct kv_say {
    char text[DETAIL_BYTES_MAX + 1];
};

/* "'value'", or "nothing". Returns out. */
const char *kv_quote_cell(const struct kv_cell *cell, char *out);
__attribute__((format(printf, 2, 3))) void kv_say(struct kv_say *say, const char *format, ...);
/* Owned by the caller; NULL if nothing was said. */
struct blob *kv_said(const struct kv_say *say);

#endif
