#include "lib/service/request.h"

#include <stdio.h>
#include <sys/param.h>

#include "lib/base/version.h"

/* Addresses and connections are reused only for this long, so that calls follow a change in DNS. */
#define REUSE_S 30L
/* A mistaken header must not keep a reservation open for days. */
#define RETRY_AFTER_S_MAX 3600

static size_t on_body(char *data, size_t size, size_t count, void *arg)
{
    struct service_request *r = arg;
    const size_t len = size * count, room = SERVICE_RESULT_BYTES_MAX - r->response.len;
    r->too_large = len > room;
    writer_raw(&r->response, data, r->too_large ? room : len);
    return r->too_large ? CURL_WRITEFUNC_ERROR : len;
}

/* An empty line ends the headers. Those of an interim (1xx) response do not count. */
static size_t on_header(char *line, size_t size, size_t count, void *arg)
{
    struct service_request *r = arg;
    const size_t len = size * count;
    long status_code = 0;
    if (len > 0 && (line[0] == '\r' || line[0] == '\n'))
        curl_easy_getinfo(r->curl, CURLINFO_RESPONSE_CODE, &status_code);
    if (status_code >= 200)
        r->status_code = status_code;
    r->header_bytes += len;
    r->too_large = r->header_bytes > SERVICE_RESULT_BYTES_MAX;
    return r->too_large ? CURL_WRITEFUNC_ERROR : len;
}

/* libcurl calls this when it has a connection, before it sends the first byte of the request. */
static int on_connected(void *arg, char *remote, char *local, int remote_port, int local_port)
{
    struct service_request *r = arg;
    (void)remote;
    (void)local;
    (void)remote_port;
    (void)local_port;
    r->sent = true;
    r->sends++;
    return CURL_PREREQFUNC_OK;
}

struct service_request *service_request_new(const char *url, const char *ca_file,
                                            uint32_t timeout_ms)
{
    struct service_request *r = xcalloc(1, sizeof *r);
    CURL *curl = r->curl = curl_easy_init();
    if (curl == NULL)
        abort();
    char agent[sizeof "assent/" + VERSION_TEXT];
    snprintf(agent, sizeof agent, "assent/%s", version_text);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(curl, CURLOPT_PROXY, ""); /* The environment must not reroute calls. */
    curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, agent);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)timeout_ms);
    curl_easy_setopt(curl, CURLOPT_DNS_CACHE_TIMEOUT, REUSE_S);
    curl_easy_setopt(curl, CURLOPT_MAXLIFETIME_CONN, REUSE_S);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L); /* A timeout does not wait for the resolver. */
    /* With a directory as well, libcurl would parse all certificates again for each connection. */
    curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    if (ca_file != NULL)
        curl_easy_setopt(curl, CURLOPT_CAINFO, ca_file);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, r->error);
    curl_easy_setopt(curl, CURLOPT_PRIVATE, r);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, r);
    curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, on_header);
    curl_easy_setopt(curl, CURLOPT_HEADERDATA, r);
    curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, on_connected);
    curl_easy_setopt(curl, CURLOPT_PREREQDATA, r);
    return r;
}

void service_request_free(struct service_request *r)
{
    if (r == NULL)
        return;
    curl_easy_cleanup(r->curl);
    curl_slist_free_all(r->headers);
    writer_free(&r->body);
    writer_free(&r->response);
    free(r);
}

static void add_header(struct service_request *r, const char *line)
{
    if ((r->headers = curl_slist_append(r->headers, line)) == NULL)
        abort();
}

/* libcurl 7.88 allows five resends in the life of a handle, and not in each of its calls. A copy of
 * the handle has the same options, and counts from zero. */
static void renew_handle(struct service_request *r)
{
    CURL *copy = curl_easy_duphandle(r->curl);
    if (copy == NULL)
        abort();
    curl_easy_cleanup(r->curl);
    r->curl = copy;
}

void service_request_begin(struct service_request *r, const struct service_call *call,
                           const struct service_secrets *secrets, uint64_t now_s)
{
    char message_id[sizeof call->id + sizeof "-prepare"];
    if (r->sends > 1)
        renew_handle(r);
    r->sends = 0;
    r->sent = r->too_large = false;
    r->status_code = 0;
    r->response.len = r->body.len = r->header_bytes = 0;
    *r->error = '\0';
    service_call_body(call, &r->body);
    curl_slist_free_all(r->headers);
    r->headers = NULL;
    add_header(r, "Content-Type: application/json");
    add_header(r, "Expect:");
    if (*r->traceparent != '\0') {
        char line[sizeof "traceparent: " + sizeof r->traceparent];
        snprintf(line, sizeof line, "traceparent: %s", r->traceparent);
        add_header(r, line);
    }
    if (secrets != NULL) {
        snprintf(message_id, sizeof message_id, "%s-%s", call->id, service_step_name(call->step));
        const struct service_headers h =
            service_sign(secrets, message_id, now_s, writer_view(&r->body));
        add_header(r, h.id);
        add_header(r, h.timestamp);
        add_header(r, h.signature);
    }
    curl_easy_setopt(r->curl, CURLOPT_HTTPHEADER, r->headers);
    curl_easy_setopt(r->curl, CURLOPT_POSTFIELDSIZE, (long)r->body.len);
    curl_easy_setopt(r->curl, CURLOPT_POSTFIELDS, r->body.data);
}

void service_request_end(struct service_request *r, CURLcode result)
{
    curl_off_t seconds = 0;
    if (r->status_code >= 300)
        curl_easy_getinfo(r->curl, CURLINFO_RETRY_AFTER, &seconds);
    r->retry_after_s = (uint32_t)MIN(MAX(seconds, 0), RETRY_AFTER_S_MAX);
    if (result == CURLE_OK)
        snprintf(r->error, sizeof r->error, "%s",
                 r->status_code == 0 ? "the response ended inside its headers" : "");
    else if (r->too_large)
        snprintf(r->error, sizeof r->error, "the response is larger than %u KiB",
                 SERVICE_RESULT_BYTES_MAX / 1024);
    else if (*r->error == '\0')
        snprintf(r->error, sizeof r->error, "%s", curl_easy_strerror(result));
}
