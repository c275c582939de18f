#include "tools/gateway/tracing/collector.h"

#ifdef ASSENT_HAS_LIBCURL

#include <curl/curl.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/system/clock.h"
#include "tools/gateway/tracing/otlp.h"

#define RETRY_AFTER_S_MAX 300

struct collector {
    CURL *curl;
    struct curl_slist *headers;
    const _Atomic uint64_t *stop_us;
    uint8_t response[1024]; /* The rest of a longer one is discarded. */
    size_t received;
};

static size_t receive(char *data, size_t size, size_t count, void *arg)
{
    struct collector *c = arg;
    const size_t len = MIN(size * count, sizeof c->response - c->received);
    memcpy(c->response + c->received, data, len);
    c->received += len;
    return size * count;
}

static int on_progress(void *arg, curl_off_t to_receive, curl_off_t received, curl_off_t to_send,
                       curl_off_t sent)
{
    (void)to_receive;
    (void)received;
    (void)to_send;
    (void)sent;
    return clock_now_us() >= *((const struct collector *)arg)->stop_us;
}

static void add_header(struct collector *c, const char *name, const char *value)
{
    struct writer line = {0};
    writer_format(&line, "%s: %s", name, value);
    writer_u8(&line, 0);
    if ((c->headers = curl_slist_append(c->headers, (const char *)line.data)) == NULL)
        abort(); /* Memory is exhausted. */
    writer_free(&line);
}

struct collector *collector_new(const struct tracing_settings *s, const _Atomic uint64_t *stop_us)
{
    struct collector *c = xcalloc(1, sizeof *c);
    const char *name;
    const json_t *value;
    if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK || (c->curl = curl_easy_init()) == NULL)
        abort();
    c->stop_us = stop_us;
    add_header(c, "Content-Type", "application/x-protobuf");
    json_object_foreach (s->headers, name, value)
        add_header(c, name, json_string_value(value));
    curl_easy_setopt(c->curl, CURLOPT_URL, s->url);
    curl_easy_setopt(c->curl, CURLOPT_PROXY, ""); /* Like calls to services, it uses no proxy. */
    curl_easy_setopt(c->curl, CURLOPT_HTTPHEADER, c->headers);
    curl_easy_setopt(c->curl, CURLOPT_USERAGENT, "assent-gateway");
    curl_easy_setopt(c->curl, CURLOPT_TIMEOUT_MS, (long)s->timeout_ms);
    curl_easy_setopt(c->curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(c->curl, CURLOPT_QUICK_EXIT, 1L);
    curl_easy_setopt(c->curl, CURLOPT_WRITEFUNCTION, receive);
    curl_easy_setopt(c->curl, CURLOPT_WRITEDATA, c);
    curl_easy_setopt(c->curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl_easy_setopt(c->curl, CURLOPT_XFERINFODATA, c);
    curl_easy_setopt(c->curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(c->curl, CURLOPT_SSLCERT, s->certificate_file);
    curl_easy_setopt(c->curl, CURLOPT_SSLKEY, s->key_file);
    if (s->ca_file != NULL) {
        curl_easy_setopt(c->curl, CURLOPT_CAINFO, s->ca_file);
        curl_easy_setopt(c->curl, CURLOPT_CAPATH, NULL);
    }
    return c;
}

void collector_free(struct collector *c)
{
    if (c == NULL)
        return;
    curl_easy_cleanup(c->curl);
    curl_slist_free_all(c->headers);
    curl_global_cleanup();
    free(c);
}

/* OTLP permits a retry only without a response, and after these four status codes. */
struct delivery collector_send(struct collector *c, struct bytes body)
{
    struct delivery d = {.retryable = true};
    long code = 0;
    curl_off_t seconds = 0;
    struct bytes message;
    c->received = 0;
    curl_easy_setopt(c->curl, CURLOPT_POSTFIELDSIZE, (long)body.len);
    curl_easy_setopt(c->curl, CURLOPT_POSTFIELDS, body.data);
    const CURLcode result = curl_easy_perform(c->curl);
    if (result != CURLE_OK) {
        snprintf(d.why, sizeof d.why, "%s", curl_easy_strerror(result));
        return d;
    }
    curl_easy_getinfo(c->curl, CURLINFO_RESPONSE_CODE, &code);
    curl_easy_getinfo(c->curl, CURLINFO_RETRY_AFTER, &seconds);
    d.accepted = code / 100 == 2;
    d.retryable = code == 429 || code == 502 || code == 503 || code == 504;
    d.retry_after_ms = 1000 * (uint32_t)MIN(MAX(seconds, 0), RETRY_AFTER_S_MAX);
    d.rejected = otlp_read_response(bytes_of(c->response, c->received), &message);
    if (!d.accepted)
        snprintf(d.why, sizeof d.why, "the collector answered with HTTP status %ld", code);
    else if (d.rejected > 0 || message.len > 0)
        snprintf(d.why, sizeof d.why, "the collector rejected %llu of them: %.*s",
                 (unsigned long long)d.rejected, (int)message.len, (const char *)message.data);
    return d;
}

#else /* libcurl is optional, and without it no collector ever exists. */

struct collector *collector_new(const struct tracing_settings *s, const _Atomic uint64_t *stop_us)
{
    (void)s;
    (void)stop_us;
    return NULL;
}

void collector_free(struct collector *c)
{
    (void)c;
}

struct delivery collector_send(struct collector *c, struct bytes body)
{
    (void)c;
    (void)body;
    abort();
}

#endif
