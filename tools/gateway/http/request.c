#include "tools/gateway/http/request.h"

#include <poll.h>

#include "tools/gateway/http/compatibility.h"
#include "tools/gateway/http/exchange.h"
#include "tools/gateway/http/json_text.h"

#define STREAM_BLOCK_BYTES    1024u
#define STREAM_BACKLOG_BYTES  (64u << 10)
#define STREAM_FULL_BYTES     (4u << 20)
#define STREAMS_BACKLOG_BYTES (128u << 20)

/* A response is admitted while the others use less than the limit, so one response of any size
 * always fits. Small responses have a higher limit, so that slow readers of large ones do not block
 * them. Tiny ones are bounded by the number of connections. */
#define ANSWERS_BYTES       (128u << 20)
#define SMALL_ANSWER_BYTES  (256u << 10)
#define SMALL_ANSWERS_BYTES (192u << 20)
#define TINY_ANSWER_BYTES   (4u << 10)

const char *request_header(const struct request *r, const char *name)
{
    return head_get(&r->head, name);
}

void request_set_header(struct request *r, const char *name, const char *value)
{
    struct exchange *x = (struct exchange *)r;
    writer_raw(&x->headers, name, strlen(name) + 1);
    writer_raw(&x->headers, value, strlen(value) + 1);
}

static void hold(struct exchange *x, size_t bytes)
{
    x->request.gateway->counts.answer_bytes += bytes - x->answer_bytes;
    x->answer_bytes = bytes;
}

bool request_reserve(struct request *r, size_t bytes, struct refusal *no)
{
    struct exchange *x = (struct exchange *)r;
    const size_t others = r->gateway->counts.answer_bytes - x->answer_bytes;
    const size_t own = x->answer_bytes + bytes;
    if (own > TINY_ANSWER_BYTES &&
        others >= (own > SMALL_ANSWER_BYTES ? ANSWERS_BYTES : SMALL_ANSWERS_BYTES))
        return refuse(no, 503, "OVERLOADED",
                      "responses that other callers have not read yet use the gateway's limit of "
                      "%u MiB; send the same request again later",
                      ANSWERS_BYTES >> 20);
    hold(x, own);
    return true;
}

static void respond(struct request *r, unsigned code, const char *content_type,
                    struct MHD_Response *response)
{
    struct exchange *x = (struct exchange *)r;
    if (response == NULL)
        abort(); /* no memory, as in xmalloc */
    if (code != 204 && code != 304)
        MHD_add_response_header(response, "Content-Type", content_type);
    MHD_add_response_header(response, "Cache-Control", "no-store");
    MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    MHD_add_response_header(response, COMPATIBILITY_HEADER, compatibility_number());
    if (code == 503 || code == 504) {
        char seconds[16];
        snprintf(seconds, sizeof seconds, "%u", r->retry_after_s == 0 ? 1 : r->retry_after_s);
        MHD_add_response_header(response, "Retry-After", seconds);
    }
    for (size_t at = 0; at < x->headers.len;) {
        const char *name = (const char *)x->headers.data + at, *value = name + strlen(name) + 1;
        MHD_add_response_header(response, name, value);
        at += strlen(name) + strlen(value) + 2;
    }
    r->gateway->counts.answers[code]++;
    x->code = code;
    x->response = response;
    exchange_resume(x);
}

/* RFC 9110, section 13.2, for a read that would succeed. Responses have no entity tag and no
 * modification date, so only "*" can match. Returns 200, 304, or 412 with *no filled. */
static unsigned apply_conditions(const struct request *r, struct refusal *no)
{
    const char *match = request_header(r, "If-Match");
    if (!head_is_read(&r->head))
        return 200;
    if (match != NULL && strcmp(match, "*") != 0) {
        refuse(no, 412, "PRECONDITION",
               "If-Match cannot hold because responses have no ETag; remove the header");
        return 412;
    }
    return request_only_if_absent(r) ? 304 : 200;
}

bool request_is_abandoned(const struct request *r)
{
    const struct exchange *x = (const struct exchange *)r;
    return poll(&(struct pollfd){.fd = x->caller->fd, .events = POLLRDHUP}, 1, 0) > 0;
}

bool request_only_if_absent(const struct request *r)
{
    const char *none_match = request_header(r, "If-None-Match");
    return none_match != NULL && strcmp(none_match, "*") == 0;
}

/* Takes the body. If it returns false, nothing was sent and *no says why. */
static bool respond_with(struct request *r, unsigned code, const char *content_type,
                         struct writer body, struct refusal *no)
{
    hold((struct exchange *)r, 0);
    if ((code == 200 && (code = apply_conditions(r, no)) == 412) ||
        !request_reserve(r, body.len, no)) {
        writer_free(&body);
        return false;
    }
    if (body.len > SMALL_ANSWER_BYTES) /* A writer can be twice as large as its contents. */
        body.data = xrealloc(body.data, body.len);
    respond(r, code, content_type,
            MHD_create_response_from_buffer(body.len, body.data, MHD_RESPMEM_MUST_FREE));
    return true;
}

static struct writer json_line(json_t *json)
{
    struct writer text = {0};
    json_text_write(json, 0, &text);
    writer_u8(&text, '\n');
    return text;
}

/* `id` is borrowed and may be NULL. */
static void respond_refusal(struct request *r, const struct refusal *no, json_t *id)
{
    json_t *json = refusal_json(no);
    if (id != NULL)
        json_object_set(json, "id", id);
    const struct writer text = json_line(json);
    json_decref(json);
    respond(r, no->code, "application/json",
            MHD_create_response_from_buffer(text.len, text.data, MHD_RESPMEM_MUST_FREE));
}

void request_answer(struct request *r, unsigned code, const char *content_type, struct bytes body)
{
    struct writer copy = {0};
    struct refusal no;
    writer_raw(&copy, body.data, body.len);
    if (!respond_with(r, code, content_type, copy, &no))
        respond_refusal(r, &no, NULL);
}

void request_answer_json(struct request *r, unsigned code, json_t *json)
{
    struct refusal no;
    if (!respond_with(r, code, "application/json", json_line(json), &no))
        respond_refusal(r, &no, json_object_get(json, "id"));
    json_decref(json);
}

void request_refuse(struct request *r, const struct refusal *no)
{
    respond_refusal(r, no, NULL);
}

static void drop_unsent(struct exchange *x)
{
    x->request.gateway->counts.unsent_bytes -= x->unsent.len;
    writer_free(&x->unsent);
    x->sent = 0;
}

void exchange_release(struct exchange *x)
{
    if (x->response != NULL)
        MHD_destroy_response(x->response);
    writer_free(&x->headers);
    drop_unsent(x);
    hold(x, 0);
}

static ssize_t stream_read(void *arg, uint64_t offset, char *out, size_t room)
{
    struct exchange *x = arg;
    size_t left = x->unsent.len - x->sent, len = left < room ? left : room;
    (void)offset;
    if (left == 0 && x->ended)
        return MHD_CONTENT_READER_END_OF_STREAM;
    if (left == 0) {
        exchange_suspend(x);
        return 0;
    }
    memcpy(out, x->unsent.data + x->sent, len);
    x->sent += len;
    if (len == left) {
        drop_unsent(x);
        x->stream.drained(x->stream.arg);
    }
    return (ssize_t)len;
}

void request_stream(struct request *r, const char *content_type, struct request_stream stream)
{
    struct exchange *x = (struct exchange *)r;
    struct refusal no;
    const unsigned code = apply_conditions(r, &no);
    x->stream = stream;
    if (code == 412) {
        request_refuse(r, &no);
        return;
    }
    struct MHD_Response *response = MHD_create_response_from_callback(
        MHD_SIZE_UNKNOWN, STREAM_BLOCK_BYTES, stream_read, x, NULL);
    /* Without a body there must be no last chunk either, but libmicrohttpd would send one. */
    if (response != NULL && (code == 304 || strcmp(r->head.method, "HEAD") == 0))
        MHD_set_response_options(response, MHD_RF_HTTP_VERSION_1_0_ONLY, MHD_RO_END);
    respond(r, code, content_type, response);
}

void request_write(struct request *r, struct bytes bytes)
{
    struct exchange *x = (struct exchange *)r;
    writer_raw(&x->unsent, bytes.data, bytes.len);
    r->gateway->counts.unsent_bytes += bytes.len;
    exchange_resume(x);
}

bool request_overfull(const struct request *r)
{
    return ((const struct exchange *)r)->unsent.len > STREAM_FULL_BYTES ||
           r->gateway->counts.unsent_bytes > STREAMS_BACKLOG_BYTES;
}

bool request_backlogged(const struct request *r)
{
    return ((const struct exchange *)r)->unsent.len > STREAM_BACKLOG_BYTES || request_overfull(r);
}

void request_end(struct request *r)
{
    struct exchange *x = (struct exchange *)r;
    x->ended = true;
    exchange_resume(x);
}
