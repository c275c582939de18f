/* A bounded queue of spans, and the thread that sends them in batches. The loop never waits for the
 * collector: if the queue is full, new spans are dropped and counted. */
#ifndef TOOLS_GATEWAY_TRACING_EXPORTER_H
#define TOOLS_GATEWAY_TRACING_EXPORTER_H

#include "tools/gateway/tracing/otlp.h"

struct exporter;

/* Reads the environment. Returns NULL unless spans are to be exported. */
struct exporter *exporter_start(void);
/* Tries for about two seconds to send the remaining spans, and frees the exporter. Accepts NULL. */
void exporter_stop(struct exporter *x);
/* Returns whether to record this trace. `inherited` means that its flags come from a caller. */
bool exporter_samples(const struct exporter *x, const struct traceparent *trace, bool inherited);
/* Copies the span. */
void exporter_add(struct exporter *x, const struct otlp_span *span);
/* Appends its metrics, which are zero for NULL. */
void exporter_write_metrics(const struct exporter *x, struct writer *out);

#endif
