#include "tools/gateway/tracing/exporter.h"

#include <sys/param.h>
#include <uv.h>

#include "lib/network/limiter.h"
#include "lib/system/clock.h"
#include "lib/system/log.h"
#include "lib/system/thread.h"
#include "lib/wire/random.h"
#include "tools/gateway/monitor/exposition.h"
#include "tools/gateway/tracing/collector.h"

#define ATTEMPTS 3u
#define RETRY_MS 500u
#define STOP_US  2000000u
#define RUNNING  UINT64_MAX

struct exporter {
    struct tracing_settings settings;
    struct collector *collector;
    struct limiter warnings;
    pthread_t thread;
    _Atomic uint64_t stop_us; /* When to give up the remaining spans, or RUNNING. */
    _Atomic uint64_t exported, dropped;

    /* The queue is a ring with one producer and one consumer. The mutex only guards the wake-up. */
    uv_mutex_t mutex;
    uv_cond_t wake;
    _Atomic uint64_t added, taken;
    struct blob *queue[];
};

/* Returns early if the gateway stops, or if the queue has this many spans. */
static void pause_for(struct exporter *x, uint64_t ms, uint64_t spans)
{
    const uint64_t until_us = clock_now_us() + ms * 1000;
    uv_mutex_lock(&x->mutex);
    for (uint64_t now_us; x->stop_us == RUNNING && x->added - x->taken < spans &&
                          (now_us = clock_now_us()) < until_us;)
        uv_cond_timedwait(&x->wake, &x->mutex, (until_us - now_us) * 1000);
    uv_mutex_unlock(&x->mutex);
}

static void wake(struct exporter *x)
{
    uv_mutex_lock(&x->mutex);
    uv_cond_signal(&x->wake);
    uv_mutex_unlock(&x->mutex);
}

/* Returns how many of the spans the collector has taken. */
static uint64_t deliver(struct exporter *x, struct bytes body, uint64_t spans)
{
    uint64_t skipped;
    for (unsigned attempt = 1;; attempt++) {
        const struct delivery d = collector_send(x->collector, body);
        if (*d.why != '\0' && limiter_pass(&x->warnings, clock_now_us() / 1000, &skipped))
            LOG(LOGGER_WARN, "gateway.export_failed", "spans could not be sent to the collector",
                LOG_TEXT("why", d.why), LOG_NUMBER("skipped", skipped));
        if (d.accepted)
            return spans - MIN(d.rejected, spans);
        if (!d.retryable || attempt == ATTEMPTS || x->stop_us != RUNNING)
            return 0;
        pause_for(x, MAX(d.retry_after_ms, RETRY_MS << attempt) + random_bits() % RETRY_MS,
                  UINT64_MAX);
    }
}

static void send_batch(struct exporter *x)
{
    struct writer spans = {0}, body = {0};
    uint32_t n = 0;
    for (; n < x->settings.batch_spans && x->taken < x->added; n++, x->taken++) {
        struct blob *span = x->queue[x->taken % x->settings.queue_spans];
        writer_raw(&spans, span->data, span->len);
        blob_unref(span);
    }
    otlp_write_request(&body, x->settings.resource, writer_view(&spans));
    const uint64_t taken = clock_now_us() < x->stop_us ? deliver(x, writer_view(&body), n) : 0;
    x->exported += taken;
    x->dropped += n - taken;
    writer_free(&spans);
    writer_free(&body);
}

static void *run(void *arg)
{
    struct exporter *x = arg;
    while (x->stop_us == RUNNING || x->taken < x->added) {
        pause_for(x, x->settings.delay_ms, x->settings.batch_spans);
        if (x->taken < x->added)
            send_batch(x);
    }
    return NULL;
}

static void exporter_free(struct exporter *x)
{
    collector_free(x->collector);
    tracing_settings_free(&x->settings);
    uv_cond_destroy(&x->wake);
    uv_mutex_destroy(&x->mutex);
    free(x);
}

struct exporter *exporter_start(void)
{
    struct tracing_settings settings;
    if (!tracing_settings_read(&settings))
        return NULL;
    struct exporter *x = xcalloc(1, sizeof *x + settings.queue_spans * sizeof(struct blob *));
    x->settings = settings;
    x->stop_us = RUNNING;
    x->warnings.once = true;
    x->collector = collector_new(&settings, &x->stop_us);
    uv_mutex_init(&x->mutex);
    uv_cond_init(&x->wake);
    if (x->collector != NULL && thread_start(&x->thread, run, x) == 0)
        return x;
    LOG(LOGGER_WARN, "gateway.export_failed", "no spans are exported",
        LOG_TEXT("why", x->collector == NULL ? "the gateway was built without libcurl"
                                             : "no thread could be started"));
    exporter_free(x);
    return NULL;
}

void exporter_stop(struct exporter *x)
{
    if (x == NULL)
        return;
    x->stop_us = clock_now_us() + STOP_US;
    wake(x);
    pthread_join(x->thread, NULL);
    exporter_free(x);
}

/* The last seven bytes of a trace id are its random part. */
bool exporter_samples(const struct exporter *x, const struct traceparent *trace, bool inherited)
{
    const uint64_t range = UINT64_C(1) << 56;
    uint64_t end;
    if (inherited && x->settings.follows_parent)
        return (trace->flags & TRACE_SAMPLED) != 0;
    memcpy(&end, trace->trace + sizeof end, sizeof end);
    return be64toh(end) % range < (uint64_t)(x->settings.ratio * (double)range);
}

void exporter_add(struct exporter *x, const struct otlp_span *span)
{
    struct writer encoded = {0};
    if (x->added - x->taken == x->settings.queue_spans) {
        x->dropped++;
        return;
    }
    otlp_write_span(&encoded, span);
    x->queue[x->added % x->settings.queue_spans] = writer_blob(&encoded);
    const uint64_t added = ++x->added;
    if (added - x->taken == x->settings.batch_spans)
        wake(x);
}

void exporter_write_metrics(const struct exporter *x, struct writer *out)
{
    struct exposition e = {.out = out};
    exposition_family(&e, "gateway_spans_total",
                      "Spans that this gateway has exported or dropped.");
    exposition_sample(&e, LABELS("result", "exported"), x == NULL ? 0 : (double)x->exported);
    exposition_sample(&e, LABELS("result", "dropped"), x == NULL ? 0 : (double)x->dropped);
}
