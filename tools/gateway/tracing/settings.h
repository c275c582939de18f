/* The standard OTEL_* environment variables (docs/guides/monitoring.md, "Export traces"). */
#ifndef TOOLS_GATEWAY_TRACING_SETTINGS_H
#define TOOLS_GATEWAY_TRACING_SETTINGS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct tracing_settings {
    char *url;
    const char *ca_file, *certificate_file, *key_file; /* They are NULL, or in the environment. */
    json_t *headers, *resource;                        /* They are objects of strings. */
    uint32_t timeout_ms, delay_ms;
    uint32_t queue_spans, batch_spans;
    bool follows_parent; /* A caller's decision to sample overrides `ratio`. */
    double ratio;
};

/* Returns false, with nothing to free, unless spans are to be exported. The variables may be meant
 * for other programs too, so an unusable one is only logged. */
bool tracing_settings_read(struct tracing_settings *out);
void tracing_settings_free(struct tracing_settings *s);

#endif
