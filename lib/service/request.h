/* A libcurl handle that makes calls to one service, one at a time. The caller runs the handle, with
 * curl_easy_perform() or in a multi handle. Only programs that use this file link libcurl. */
#ifndef LIB_SERVICE_REQUEST_H
#define LIB_SERVICE_REQUEST_H

#include <curl/curl.h>

#include "lib/service/contract.h"

struct service_request {
    CURL *curl; /* Its CURLINFO_PRIVATE is this structure. */
    void *owner;
    char traceparent[64]; /* Unless it is empty, the next call has a header with this value. */

    /* These describe the last call after service_request_end(). */
    bool sent;                   /* The request may have reached the service. */
    long status_code;            /* It is 0 unless all headers of a response have arrived. */
    struct writer response;      /* The body, or its beginning if `error` is set. */
    char error[CURL_ERROR_SIZE]; /* It is empty if the whole response has arrived. */
    uint32_t retry_after_s;      /* The pause that Retry-After asks for, or 0. */

    struct writer body;
    struct curl_slist *headers;
    size_t header_bytes;
    uint32_t sends; /* libcurl sends a request again if a reused connection turns out closed. */
    bool too_large;
};

/* With a NULL `ca_file`, the system's certificates are trusted. The texts are copied. Call
 * curl_global_init() first. Aborts if memory is exhausted. */
struct service_request *service_request_new(const char *url, const char *ca_file,
                                            uint32_t timeout_ms);
/* Accepts NULL. */
void service_request_free(struct service_request *r);

/* Sets up the next call, signed at `now_s` in Unix seconds. With NULL `secrets` it is unsigned.
 * It may replace `curl`, which must not be in a multi handle. */
void service_request_begin(struct service_request *r, const struct service_call *call,
                           const struct service_secrets *secrets, uint64_t now_s);
void service_request_end(struct service_request *r, CURLcode result);

#endif
