/* Encodes spans as the Protocol Buffers messages of opentelemetry/proto/trace/v1. */
#ifndef TOOLS_GATEWAY_TRACING_OTLP_H
#define TOOLS_GATEWAY_TRACING_OTLP_H

#include <jansson.h>

#include "lib/protocol/activity/context.h"

#define OTLP_ATTRIBUTES_MAX 5

/* All texts are borrowed UTF-8. */
struct otlp_span {
    const char *name;
    struct traceparent id, parent; /* The parent is zeros for the root of a trace. */
    bool server;                   /* Its kind is SERVER instead of INTERNAL. */
    uint64_t start_us, end_us;     /* These are Unix times. */
    const char *error;             /* It is NULL unless the operation has failed. */
    struct {
        const char *name, *value; /* A NULL or empty value is left out. */
    } attribute[OTLP_ATTRIBUTES_MAX];
};

/* Appends one element of ScopeSpans.spans. */
void otlp_write_span(struct writer *out, const struct otlp_span *span);
/* Appends an ExportTraceServiceRequest with such elements. `resource` is an object of strings. */
void otlp_write_request(struct writer *out, json_t *resource, struct bytes spans);
/* Returns how many spans an ExportTraceServiceResponse rejects, and sets *message to a part of
 * `response`. The response may be cut off. A malformed one rejects nothing. */
uint64_t otlp_read_response(struct bytes response, struct bytes *message);

#endif
