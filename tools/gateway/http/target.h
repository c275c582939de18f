/* A request's target, "/path?name=value&...", decoded. Keys may have any byte, and libmicrohttpd's
 * own decoding ends a path at %00 and lets a broken escape pass. Pure. */
#ifndef TOOLS_GATEWAY_HTTP_TARGET_H
#define TOOLS_GATEWAY_HTTP_TARGET_H

#include "lib/base/bytes.h"
#include "tools/gateway/http/refusal.h"

#define TARGET_PARAMETERS_MAX 16

/* All bytes are borrowed, and followed by a zero. */
struct target {
    struct bytes path;
    int parameters;
    struct {
        const char *name;
        struct bytes value;
    } parameter[TARGET_PARAMETERS_MAX];
};

/* Decodes `text` in place. */
bool target_parse(char *text, struct target *out, struct refusal *no);
/* One more parameter; refused if it is there with another value. */
bool target_add(struct target *t, const char *name, struct bytes value, struct refusal *no);
/* Refuses parameters that are not among `names`, which spaces separate. */
bool target_only(const struct target *t, const char *names, struct refusal *no);
/* data is NULL if it is not there. */
struct bytes target_get(const struct target *t, const char *name);

/* These leave *out as it is if the parameter is not there. */
bool target_text(const struct target *t, const char *name, const char **out, struct refusal *no);
bool target_flag(const struct target *t, const char *name, bool *out, struct refusal *no);
/* From 1 to `most`. */
bool target_number(const struct target *t, const char *name, uint64_t most, uint64_t *out,
                   struct refusal *no);
bool target_timestamp(const struct target *t, const char *name, uint64_t *ts, struct refusal *no);
/* "500ms", "10s": from 1 ms to most_ms. */
bool target_time(const struct target *t, const char *name, uint32_t most_ms, uint32_t *ms,
                 struct refusal *no);

/* The target as text, for free(), with those parameters of `from` that `kept` names. */
char *target_url(const struct target *t, const struct target *from, const char *kept);

/* Refuses Unix seconds, milliseconds and microseconds, which would pass for times around 1970. */
bool timestamp_check(const char *name, uint64_t ts, struct refusal *no);
/* Whether `word` is one of `words`, which spaces separate. */
bool word_among(const char *word, const char *words);
/* Decodes %XX in place, and points *out at the result. Returns false if an escape is malformed. */
bool percent_decode(char *text, struct bytes *out);

#endif
