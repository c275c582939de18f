/* The HTTP connection to an OTLP collector. One thread at a time may use it. */
#ifndef TOOLS_GATEWAY_TRACING_COLLECTOR_H
#define TOOLS_GATEWAY_TRACING_COLLECTOR_H

#include "lib/base/bytes.h"
#include "tools/gateway/tracing/settings.h"

struct collector;

struct delivery {
    bool accepted, retryable;
    uint32_t retry_after_ms; /* The pause that the collector has asked for, or 0. */
    uint64_t rejected;       /* The number of spans that it has left out of an accepted request. */
    char why[256];           /* It is empty if the collector has nothing to object. */
};

/* Copies the settings. A request is abandoned soon after clock_now_us() passes *stop_us, which must
 * outlive the result. Returns NULL if the gateway was built without libcurl. */
struct collector *collector_new(const struct tracing_settings *s, const _Atomic uint64_t *stop_us);
/* Accepts NULL. */
void collector_free(struct collector *c);
/* Sends one request, and blocks for at most the timeout of the settings. */
struct delivery collector_send(struct collector *c, struct bytes body);

#endif
