/* The label and the spans of one commit request. The spans come from the times that every commit
 * returns, so tracing sends no query to any node. */
#ifndef TOOLS_GATEWAY_TRACING_COMMIT_TRACE_H
#define TOOLS_GATEWAY_TRACING_COMMIT_TRACE_H

#include "lib/protocol/activity/context.h"
#include "tools/gateway/http/request.h"

/* Zeros stand for a request that has neither a label nor spans. */
struct commit_trace {
    struct txn_context context; /* Each attempt gets a copy. */
    struct exporter *exporter;  /* It is NULL unless the request is sampled. */
    struct traceparent caller;
    uint64_t began_us;  /* This is a Unix time. */
    uint64_t offset_us; /* Unix time less monotonic time. */
};

/* Reads the request's headers into a zeroed *out. Returns false if the label is invalid. As the W3C
 * standard requires, an invalid traceparent is ignored. */
bool commit_trace_begin(struct commit_trace *out, const struct request *r, struct refusal *no);
/* Call these when an attempt has ended, and before the request is answered. They only borrow. */
void commit_trace_attempt(const struct commit_trace *t, assent_status status,
                          const assent_commit_info *info);
void commit_trace_end(const struct commit_trace *t, const json_t *answer);

#endif
