/* The texts and the counts of refusals by queues. */
#ifndef LIB_PROTOCOL_ADMISSION_REFUSALS_H
#define LIB_PROTOCOL_ADMISSION_REFUSALS_H

#include "lib/protocol/msg.h"

/* It begins as zeros. */
struct refusals {
    struct {
        uint64_t count, last_us;
        uint32_t wait_ms;
        struct client_name client;
    } at[BOTTLENECK_KINDS];
};

struct overload_text {
    char text[256];
};

/* These return constants: a word for metrics, a noun phrase, and an instruction for the
 * operator. */
const char *bottleneck_name(enum bottleneck_kind kind);
const char *bottleneck_subject(enum bottleneck_kind kind);
const char *bottleneck_remedy(enum bottleneck_kind kind);
/* Returns the pause that the client is asked to make, in whole seconds. */
static inline uint32_t overload_retry_after_s(struct overload o)
{
    return (o.wait_ms < TXN_TIMEOUT_MS_MAX ? o.wait_ms : TXN_TIMEOUT_MS_MAX) / 1000 + 1;
}

/* Returns the error message for the client. */
struct overload_text overload_describe(struct overload o);

void refusals_count(struct refusals *r, struct overload o, const struct client_name *client,
                    uint64_t now_us);
/* Appends the status line "LIST.NAME COUNT AGE_MS WAIT_MS CLIENT" for each that has refused. The
 * last three describe its latest refusal. */
void refusals_status(const struct refusals *r, const char *list, uint64_t now_us,
                     struct writer *text);

#endif
