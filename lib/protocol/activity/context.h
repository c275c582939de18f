/* The facts about a transaction that only its client knows. They travel in CONTEXT, and have no
 * effect on the outcome (docs/internals/recorder.md). */
#ifndef LIB_PROTOCOL_ACTIVITY_CONTEXT_H
#define LIB_PROTOCOL_ACTIVITY_CONTEXT_H

#include "lib/protocol/protocol.h"

#define LABEL_BYTES_MAX  64
#define LABEL_RULE       "a label must have at most 64 bytes of UTF-8 without control characters"
#define TRACEPARENT_TEXT 56
#define TRACE_SAMPLED    1u

/* A position in a W3C trace. All zeros mean that there is none. */
struct traceparent {
    uint8_t trace[16], span[8], flags;
};

struct failed_attempt {
    struct txid txid;
    assent_status status;
    node_id culprit;
};

struct txn_context {
    char label[LABEL_BYTES_MAX + 1];
    struct traceparent parent;
    bool takeover;     /* One of its prefixes has changed its primary since an earlier attempt. */
    uint32_t members;  /* The size of its group, or 0. The other fields are the first member's. */
    uint32_t queue_us; /* How long this attempt waited in the client. */
    uint32_t retries, retries_us;    /* The earlier attempts, and their time with all pauses. */
    struct failed_attempt costliest; /* It stands for the failure that took most of that time. */
    uint64_t id_hash;                /* bytes_hash() of its id at the gateway, or 0. */
};

static inline uint32_t us_clamped(uint64_t us)
{
    return us > UINT32_MAX ? UINT32_MAX : (uint32_t)us;
}

/* Returns whether the text follows LABEL_RULE. The empty text means "no label". */
bool label_valid(struct bytes text);

bool traceparent_present(const struct traceparent *p);
/* Parses the value of the HTTP header. If it is invalid, returns false and leaves *out alone. */
bool traceparent_parse(const char *text, struct traceparent *out);
/* Writes the value of the header, or "" if there is no trace. Returns `out`. */
const char *traceparent_text(const struct traceparent *p, char out[TRACEPARENT_TEXT]);

void context_write(struct writer *w, const struct txn_context *c);
/* These set r->bad if the bytes are malformed. */
void context_read(struct reader *r, struct txn_context *out);
/* Reads a text that is safe to display into out[size], and terminates it. */
void shown_text_read(struct reader *r, char *out, size_t size);

/* Returns a new CONTEXT message, which the caller owns. */
struct msg *context_message(const struct txid *txid, const struct txn_context *c);

#endif
