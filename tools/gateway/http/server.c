/* libmicrohttpd has no thread here: the loop watches its epoll descriptor, and lets it run once in
 * each turn in which it has something to do. It calls on_target() with a request's first line, then
 * on_request() with the headers, with each piece of the body, at the body's end, where the handler
 * is called, and once more if that answers later; then on_completed(). */
#include "tools/gateway/http/server.h"

#include <sys/epoll.h>
#include <unistd.h>

#include "tools/gateway/http/admit.h"
#include "tools/gateway/http/json_text.h"
#include "tools/gateway/http/receive.h"
#include "tools/gateway/http/tls.h"

#define BODIES_BYTES_MAX  (256u << 20) /* of all requests together */
#define DROPPED_BYTES_MAX (64u << 20)  /* read of a refused body, so its sender sees why */
#define TICK_MS           250u
#define ACCEPTED_AT_ONCE  100u
#define GATHER_MS         10u

struct server {
    struct gateway *gateway;
    struct MHD_Daemon *daemon;
    uv_poll_t poll;
    uv_idle_t work; /* active while libmicrohttpd has something to do */
    uv_timer_t tick, gather;
    /* libmicrohttpd does not watch a stream that waits for data, so it would not see the reader
     * leave. This epoll instance has the sockets of all streams. */
    int hangups_fd;
    uv_poll_t hangups;
    int handles;
    struct callers callers;
    uint64_t accepted; /* The number of connections since the start. */
    size_t bodies_bytes;
    void (*stopped)(struct gateway *g);
};

static void on_work(uv_idle_t *work);
static void on_ready(uv_poll_t *poll, int status, int events);

static void on_connection(void *arg, struct MHD_Connection *connection, void **context,
                          enum MHD_ConnectionNotificationCode what)
{
    struct server *s = arg;
    if (what == MHD_CONNECTION_NOTIFY_STARTED) {
        s->accepted++;
        *context = callers_add(
            &s->callers,
            MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd);
        return;
    }
    /* At its limit libmicrohttpd stops accepting, and only its next run starts that again. */
    if (s->callers.spares > 0)
        uv_idle_start(&s->work, on_work);
    callers_remove(&s->callers, *context);
}

/* ---- requests ---- */

static void *on_target(void *arg, const char *target, struct MHD_Connection *connection)
{
    struct server *s = arg;
    target = target != NULL ? target : "";
    const size_t len = strlen(target);
    struct exchange *x = xcalloc(1, sizeof *x + len + 1);
    memcpy(x->target, target, len);
    x->target_bytes = len;
    x->target_end = target + len;
    x->request.gateway = s->gateway;
    x->connection = connection;
    x->caller =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
    callers_enter(&s->callers, x->caller, CALLER_RECEIVING);
    receive_begin(x);
    return x;
}

static void check_size(const struct server *s, struct exchange *x, uint64_t bytes)
{
    uint32_t most = s->gateway->options.body_bytes_max;
    if (x->refusal.code == 0 && bytes > 0 && (x->route->traits & ROUTE_BODY) == 0)
        refuse_invalid(&x->refusal, "this request takes no body; put its parameters in the URL");
    if (x->refusal.code == 0 && bytes > most)
        refuse(&x->refusal, 413, "TOO_LARGE",
               "the body is larger than %u bytes; split the transaction or raise --max-body", most);
}

/* False: it is refused without waiting for its body, which ends the connection. */
static bool take_head(struct server *s, struct exchange *x, const char *method, const char *version)
{
    if (!receive_head(x, method, version))
        return false;
    const char *length = request_header(&x->request, "Content-Length");
    uint64_t bytes = length == NULL ? 0 : strtoull(length, NULL, 10);
    admit_request(x);
    if (x->caller->spare && (x->route == NULL || (x->route->traits & ROUTE_WHEN_FULL) == 0))
        return refuse(&x->refusal, 503, "OVERLOADED",
                      "the gateway has reached its limit of %u connections; retry, or raise "
                      "--max-connections and ulimit -n",
                      s->callers.served_max);
    check_size(s, x, bytes);
    if (x->refusal.code == 0)
        return true;
    return strcmp(x->refusal.reason, "MALFORMED") != 0 && bytes <= DROPPED_BYTES_MAX &&
           request_header(&x->request, "Expect") == NULL;
}

static void drop_body(struct server *s, struct exchange *x)
{
    s->bodies_bytes -= x->body_bytes;
    x->body_bytes = 0;
    writer_free(&x->request.body);
}

/* Counts memory against the limit for all bodies. Returns false if the request is refused. */
static bool charge_body(struct server *s, struct exchange *x, size_t bytes)
{
    if (x->refusal.code == 0 && s->bodies_bytes + bytes > BODIES_BYTES_MAX)
        refuse(&x->refusal, 503, "OVERLOADED",
               "requests in progress use the gateway's limit of %u MiB; retry later",
               BODIES_BYTES_MAX >> 20);
    if (x->refusal.code != 0) {
        drop_body(s, x);
        return false;
    }
    s->bodies_bytes += bytes;
    x->body_bytes += bytes;
    return true;
}

static void take_body(struct server *s, struct exchange *x, struct bytes piece)
{
    check_size(s, x, x->request.body.len + piece.len);
    if (charge_body(s, x, piece.len))
        writer_raw(&x->request.body, piece.data, piece.len);
}

static void dispatch(struct server *s, struct exchange *x)
{
    x->received = EXCHANGE_WHOLE;
    callers_enter(&s->callers, x->caller, CALLER_WAITING);
    admit_again(x);
    if (x->request.body.len > 0)
        charge_body(s, x, json_text_parsed_bytes(writer_view(&x->request.body)));
    if (x->refusal.code != 0)
        request_refuse(&x->request, &x->refusal);
    else
        x->route->handler(&x->request);
}

static enum MHD_Result queue_response(struct server *s, struct exchange *x)
{
    const bool streams = x->stream.closed != NULL;
    if (s->gateway->stopping || x->caller->spare)
        MHD_add_response_header(x->response, "Connection", "close");
    callers_enter(&s->callers, x->caller, streams ? CALLER_STREAMING : CALLER_SENDING);
    if (streams) /* If this fails, a later heartbeat finds the closed connection. */
        epoll_ctl(s->hangups_fd, EPOLL_CTL_ADD, x->caller->fd,
                  &(struct epoll_event){.events = EPOLLRDHUP | EPOLLET, .data.ptr = x});
    enum MHD_Result queued = MHD_queue_response(x->connection, x->code, x->response);
    MHD_destroy_response(x->response);
    x->response = NULL;
    return queued;
}

static enum MHD_Result on_request(void *arg, struct MHD_Connection *connection, const char *url,
                                  const char *method, const char *version, const char *piece,
                                  size_t *piece_len, void **context)
{
    struct server *s = arg;
    struct exchange *x = *context;
    (void)connection, (void)url;
    if (*piece_len > 0) {
        take_body(s, x, bytes_of(piece, *piece_len));
        *piece_len = 0;
        return MHD_YES;
    }
    if (x->received != EXCHANGE_WHOLE && !receive_check_size(x, method)) {
        x->caller->unread_input = true;
        return MHD_NO;
    }
    if (x->received == EXCHANGE_HEAD) {
        x->received = EXCHANGE_BODY;
        if (take_head(s, x, method, version))
            return MHD_YES;
        x->caller->unread_input = true;
    }
    if (x->received == EXCHANGE_BODY)
        dispatch(s, x);
    if (x->response != NULL)
        return queue_response(s, x);
    exchange_suspend(x);
    return MHD_YES;
}

static void on_completed(void *arg, struct MHD_Connection *connection, void **context,
                         enum MHD_RequestTerminationCode how)
{
    struct server *s = arg;
    struct exchange *x = *context;
    (void)connection;
    if (x == NULL)
        return;
    if (x->stream.closed != NULL) {
        epoll_ctl(s->hangups_fd, EPOLL_CTL_DEL, x->caller->fd, NULL);
        x->stream.closed(x->stream.arg);
    }
    if (x->received != EXCHANGE_WHOLE && how != MHD_REQUEST_TERMINATED_CLIENT_ABORT)
        x->caller->unread_input = true; /* libmicrohttpd has refused it. */
    callers_enter(&s->callers, x->caller, CALLER_IDLE);
    drop_body(s, x);
    head_free(&x->request.head);
    exchange_release(x);
    free(x);
    *context = NULL;
}

/* ---- on the loop ---- */

static void on_closed(uv_handle_t *handle)
{
    struct server *s = handle->data;
    if (--s->handles > 0)
        return;
    close(s->hangups_fd);
    free(s);
}

static void finish(struct server *s)
{
    s->handles = 5;
    uv_close((uv_handle_t *)&s->poll, on_closed);
    uv_close((uv_handle_t *)&s->hangups, on_closed);
    uv_close((uv_handle_t *)&s->work, on_closed);
    uv_close((uv_handle_t *)&s->tick, on_closed);
    uv_close((uv_handle_t *)&s->gather, on_closed);
    MHD_stop_daemon(s->daemon);
    s->stopped(s->gateway);
}

static void on_gathered(uv_timer_t *gather)
{
    struct server *s = gather->data;
    uv_poll_start(&s->poll, UV_READABLE, on_ready);
    uv_idle_start(&s->work, on_work);
}

/* Under overload, requests are taken in batches, which leaves more processor time for commits. */
static void gather_requests(struct server *s)
{
    uv_poll_stop(&s->poll);
    uv_timer_start(&s->gather, on_gathered, GATHER_MS, 0);
}

/* One run accepts only ten connections. That is too few if the loop is busy or gathers requests. */
static void run_daemon(struct server *s)
{
    uint64_t accepted;
    const uint64_t most = s->accepted + ACCEPTED_AT_ONCE;
    do {
        accepted = s->accepted;
        MHD_run(s->daemon);
    } while (s->accepted != accepted && s->accepted < most);
}

static void on_work(uv_idle_t *work)
{
    struct server *s = work->data;
    MHD_UNSIGNED_LONG_LONG wait_ms;
    uv_idle_stop(work);
    if (uv_is_active((uv_handle_t *)&s->gather))
        return;
    run_daemon(s);
    if (MHD_get_timeout(s->daemon, &wait_ms) == MHD_YES && wait_ms == 0)
        uv_idle_start(work, on_work);
    else if (s->stopped != NULL && s->callers.served + s->callers.spares == 0)
        finish(s);
    else if (uv_now(work->loop) < s->gateway->overloaded_until_ms)
        gather_requests(s);
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    struct server *s = poll->data;
    (void)status, (void)events;
    uv_idle_start(&s->work, on_work);
}

/* A reader that has closed only its sending side may still be reading (RFC 9112, section 9.6), so
 * the stream is probed. If the reader has left, the probe causes a reset and a second event, and
 * the second probe fails. */
static void on_hangups(uv_poll_t *poll, int status, int events)
{
    struct server *s = poll->data;
    struct epoll_event event[64];
    (void)status, (void)events;
    const int n = epoll_wait(s->hangups_fd, event, sizeof event / sizeof *event, 0);
    for (int i = 0; i < n; i++) {
        const struct exchange *x = event[i].data.ptr;
        if (!x->ended)
            x->stream.probe(x->stream.arg);
    }
}

static void on_tick(uv_timer_t *tick)
{
    struct server *s = tick->data;
    callers_expire(&s->callers);
    uv_idle_start(&s->work, on_work);
}

void exchange_suspend(struct exchange *x)
{
    if (x->suspended)
        return;
    x->suspended = true;
    MHD_suspend_connection(x->connection);
}

void exchange_resume(struct exchange *x)
{
    if (!x->suspended)
        return;
    x->suspended = false;
    MHD_resume_connection(x->connection);
    uv_idle_start(&x->request.gateway->server->work, on_work);
}

/* libmicrohttpd's strict mode stays off: it closes the connection without a response at a space in
 * the URL, and head.c makes the same checks. */
static struct MHD_Daemon *start_daemon(struct server *s, int fd)
{
    static char versions[] = "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2";
    const struct options *o = &s->gateway->options;
    bool tls = o->tls_cert_file != NULL;
    struct MHD_OptionItem items[] = {
        {MHD_OPTION_LISTEN_SOCKET, fd, NULL},
        {MHD_OPTION_CONNECTION_LIMIT, s->callers.served_max + CALLERS_SPARE, NULL},
        {MHD_OPTION_CONNECTION_MEMORY_LIMIT, RECEIVE_POOL_BYTES, NULL},
        {MHD_OPTION_CONNECTION_TIMEOUT, o->client_timeout_ms / 1000 + 1, NULL},
        {MHD_OPTION_SIGPIPE_HANDLED_BY_APP, 1, NULL},
        {tls ? MHD_OPTION_HTTPS_CERT_CALLBACK : MHD_OPTION_END, 0, (void *)tls_retrieve},
        {MHD_OPTION_HTTPS_PRIORITIES, 0, versions},
        {MHD_OPTION_END, 0, NULL},
    };
    return MHD_start_daemon(MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | (tls ? MHD_USE_TLS : 0), 0,
                            NULL, NULL, on_request, s, MHD_OPTION_NOTIFY_CONNECTION, on_connection,
                            s, MHD_OPTION_URI_LOG_CALLBACK, on_target, s,
                            MHD_OPTION_NOTIFY_COMPLETED, on_completed, s, MHD_OPTION_ARRAY, items,
                            MHD_OPTION_END);
}

struct server *server_start(struct gateway *g, int fd)
{
    const struct options *o = &g->options;
    struct server *s = xcalloc(1, sizeof *s);
    s->gateway = g;
    callers_init(&s->callers, g->loop, o->connections_max, o->client_timeout_ms);
    s->hangups_fd = epoll_create1(EPOLL_CLOEXEC);
    if (s->hangups_fd < 0 || (s->daemon = start_daemon(s, fd)) == NULL) {
        if (s->hangups_fd >= 0)
            close(s->hangups_fd);
        free(s);
        return NULL;
    }
    uv_poll_init(g->loop, &s->poll,
                 MHD_get_daemon_info(s->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd);
    uv_poll_init(g->loop, &s->hangups, s->hangups_fd);
    uv_idle_init(g->loop, &s->work);
    uv_timer_init(g->loop, &s->tick);
    uv_timer_init(g->loop, &s->gather);
    s->poll.data = s->hangups.data = s->work.data = s->tick.data = s->gather.data = s;
    uv_poll_start(&s->poll, UV_READABLE, on_ready);
    uv_poll_start(&s->hangups, UV_READABLE, on_hangups);
    uv_timer_start(&s->tick, on_tick, 0, TICK_MS);
    return s;
}

/* Closing the listening socket would reset the connections that the kernel has accepted already. */
static void accept_backlog(struct server *s, int listening)
{
    for (int i = 0; i < SOMAXCONN; i++) {
        struct sockaddr_storage peer;
        socklen_t len = sizeof peer;
        int fd = accept4(listening, (struct sockaddr *)&peer, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd < 0)
            return;
        MHD_add_connection(s->daemon, fd, (struct sockaddr *)&peer, len);
    }
}

void server_stop(struct server *s, void (*stopped)(struct gateway *g))
{
    const char *path = listener_path(s->gateway->options.listen);
    if (path != NULL)
        unlink(path);
    const int listening = MHD_quiesce_daemon(s->daemon);
    accept_backlog(s, listening);
    close(listening);
    callers_stop(&s->callers);
    s->stopped = stopped;
    uv_idle_start(&s->work, on_work);
}
