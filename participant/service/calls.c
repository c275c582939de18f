/* libcurl's sockets and one timer are in an epoll instance, which the daemon's event loop watches.
 * Commit and abort calls go first, because they release reservations. Their repetitions are limited
 * in number and rate, so that calls which keep failing cannot displace new transactions. */
#include "participant/service/calls.h"

#include <errno.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "lib/system/clock.h"
#include "lib/system/file_stamp.h"
#include "lib/system/log.h"
#include "participant/service/verdict.h"

#define EVENTS        128
#define NEVER         UINT64_MAX
#define REPEAT_GAP_US 5000u    /* Each failed repetition delays the next one by this much. */
#define SECRET_GAP_US 1000000u /* The secret file is examined at most this often. */

TAILQ_HEAD(jobs, job);

struct calls {
    const struct calls_config *config;
    struct service_secrets secrets;
    uint64_t secret_stamp, secret_due_us;
    CURLM *multi;
    const char *corrected_url;
    bool has_succeeded;
    int epoll, timer;
    uint64_t due_us;   /* when libcurl wants to run without an event */
    uint64_t armed_us; /* when the timer expires */
    struct jobs prepares, finishes, repeats, done;
    uint32_t repeating; /* The number of repetitions under way. */
    uint64_t repeat_us; /* No repetition begins before this time. */
    /* The first `busy` requests have a job as their owner. The others are created on demand. */
    uint32_t busy;
    struct service_request *request[];
};

static uint32_t connections(const struct calls *c)
{
    return c->config->self->database.connections;
}

static int on_socket(CURL *curl, curl_socket_t socket, int what, void *arg, void *socket_arg)
{
    const struct calls *c = arg;
    struct epoll_event event = {.data.fd = socket};
    (void)curl;
    (void)socket_arg;
    event.events =
        ((what & CURL_POLL_IN) != 0 ? EPOLLIN : 0) | ((what & CURL_POLL_OUT) != 0 ? EPOLLOUT : 0);
    if (what == CURL_POLL_REMOVE)
        epoll_ctl(c->epoll, EPOLL_CTL_DEL, socket, NULL);
    else if (epoll_ctl(c->epoll, EPOLL_CTL_ADD, socket, &event) != 0 && errno == EEXIST)
        epoll_ctl(c->epoll, EPOLL_CTL_MOD, socket, &event);
    return 0; /* A socket that cannot be watched fails its call at the timeout. */
}

static int on_timeout(CURLM *multi, long timeout_ms, void *arg)
{
    struct calls *c = arg;
    (void)multi;
    c->due_us = timeout_ms < 0 ? NEVER : clock_now_us() + (uint64_t)timeout_ms * 1000;
    return 0;
}

struct calls *calls_new(const struct calls_config *config)
{
    const uint32_t n = config->self->database.connections;
    struct calls *c = xcalloc(1, sizeof *c + n * sizeof(struct service_request *));
    c->config = config;
    c->secrets = config->secrets;
    c->due_us = c->armed_us = NEVER;
    TAILQ_INIT(&c->prepares);
    TAILQ_INIT(&c->finishes);
    TAILQ_INIT(&c->repeats);
    TAILQ_INIT(&c->done);
    c->multi = curl_multi_init();
    c->epoll = epoll_create1(EPOLL_CLOEXEC);
    c->timer = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    struct epoll_event event = {.events = EPOLLIN, .data.fd = c->timer};
    if (c->multi == NULL || epoll_ctl(c->epoll, EPOLL_CTL_ADD, c->timer, &event) != 0)
        abort();
    curl_multi_setopt(c->multi, CURLMOPT_SOCKETFUNCTION, on_socket);
    curl_multi_setopt(c->multi, CURLMOPT_SOCKETDATA, c);
    curl_multi_setopt(c->multi, CURLMOPT_TIMERFUNCTION, on_timeout);
    curl_multi_setopt(c->multi, CURLMOPT_TIMERDATA, c);
    curl_multi_setopt(c->multi, CURLMOPT_MAXCONNECTS, (long)n);
    return c;
}

void calls_free(struct calls *c)
{
    if (c == NULL)
        return;
    for (uint32_t i = 0; i < c->busy; i++)
        curl_multi_remove_handle(c->multi, c->request[i]->curl);
    for (uint32_t i = 0; i < connections(c); i++)
        service_request_free(c->request[i]);
    curl_multi_cleanup(c->multi);
    close(c->timer);
    close(c->epoll);
    free(c);
}

int calls_fd(const struct calls *c)
{
    return c->epoll;
}

static struct jobs *queue_of(struct calls *c, const struct job *job)
{
    return job->kind == JOB_RUN ? &c->prepares : job->call.retried ? &c->repeats : &c->finishes;
}

void calls_submit(struct calls *c, struct job *job)
{
    TAILQ_INSERT_TAIL(queue_of(c, job), job, link);
}

struct job *calls_done(struct calls *c)
{
    struct job *job = TAILQ_FIRST(&c->done);
    if (job != NULL)
        TAILQ_REMOVE(&c->done, job, link);
    return job;
}

void calls_correct_url(struct calls *c, const char *url)
{
    if (!c->has_succeeded && c->busy == 0)
        c->corrected_url = url;
}

/* A file that is missing or malformed leaves the previous secrets in use. */
static void reload_secrets(struct calls *c)
{
    char why[512];
    struct service_secrets secrets;
    const uint64_t now_us = clock_now_us();
    if (now_us < c->secret_due_us)
        return;
    c->secret_due_us = now_us + SECRET_GAP_US;
    const uint64_t stamp = file_stamp(c->config->secret_file);
    if (stamp == c->secret_stamp)
        return;
    c->secret_stamp = stamp;
    if (service_secrets_load(c->config->secret_file, &secrets, why, sizeof why))
        c->secrets = secrets;
    else
        LOG(LOGGER_ERROR, "service.not_reloaded", why);
}

static void begin(struct calls *c, struct job *job)
{
    const struct cluster_node *self = c->config->self;
    char txid[TXID_TEXT_BYTES];
    struct service_call call = {.step = verdict_step(job),
                                .service = self->name,
                                .created_s = txid_ms(&job->call.txid) / 1000,
                                .payload = blob_bytes(job->call.payload)};
    snprintf(call.id, sizeof call.id, "%s-%u", txid_text(&job->call.txid, txid), self->id);
    if (c->request[c->busy] == NULL)
        c->request[c->busy] = service_request_new(
            self->database.url, *c->config->ca_file == '\0' ? NULL : c->config->ca_file,
            self->database.call_timeout_ms);
    struct service_request *r = c->request[c->busy++];
    TAILQ_REMOVE(queue_of(c, job), job, link);
    r->owner = job;
    traceparent_text(&job->call.parent, r->traceparent);
    if (job->kind == JOB_RUN && c->config->run_begins != NULL)
        c->config->run_begins(job);
    if (c->corrected_url != NULL)
        curl_easy_setopt(r->curl, CURLOPT_URL, c->corrected_url);
    c->repeating += job->call.retried;
    reload_secrets(c);
    service_request_begin(r, &call, &c->secrets, clock_wall_ms() / 1000);
    if (curl_multi_add_handle(c->multi, r->curl) != CURLM_OK)
        abort(); /* Only a lack of memory can cause this. */
}

static void end(struct calls *c, uint32_t index, CURLcode result)
{
    struct service_request *r = c->request[index];
    struct job *job = r->owner;
    curl_multi_remove_handle(c->multi, r->curl);
    service_request_end(r, result);
    verdict_give(r, job);
    c->has_succeeded |= job->status == ASSENT_OK;
    c->repeating -= job->call.retried;
    if (job->call.retried && job->status != ASSENT_OK)
        c->repeat_us = MAX(c->repeat_us, clock_now_us()) + REPEAT_GAP_US;
    TAILQ_INSERT_TAIL(&c->done, job, link);
    c->request[index] = c->request[--c->busy];
    c->request[c->busy] = r;
}

void calls_cut(struct calls *c, struct job *job)
{
    struct job *waiting;
    for (uint32_t i = 0; i < c->busy; i++)
        if (c->request[i]->owner == job) {
            end(c, i, CURLE_OPERATION_TIMEDOUT);
            return;
        }
    TAILQ_FOREACH (waiting, queue_of(c, job), link)
        if (waiting == job)
            break;
    if (waiting == NULL)
        return;
    TAILQ_REMOVE(queue_of(c, job), job, link);
    job_fail(job, ASSENT_TIMED_OUT,
             "all connections to the service were busy: see 'connections' in the cluster file");
    TAILQ_INSERT_TAIL(&c->done, job, link);
}

/* Lets libcurl do the work that is due, and collects the calls that have ended. */
static void advance(struct calls *c)
{
    int running;
    if (c->due_us <= clock_now_us()) {
        c->due_us = NEVER;
        curl_multi_socket_action(c->multi, CURL_SOCKET_TIMEOUT, 0, &running);
    }
    for (const CURLMsg *m; (m = curl_multi_info_read(c->multi, &running)) != NULL;) {
        uint32_t i = 0;
        while (c->request[i]->curl != m->easy_handle)
            i++;
        end(c, i, m->data.result);
    }
}

/* A timer that expires too early does no harm, so it is only ever moved forward. */
static void wake_by(struct calls *c, uint64_t at_us)
{
    if (at_us >= c->armed_us)
        return;
    const uint64_t now_us = clock_now_us(), wait_us = at_us - MIN(at_us, now_us);
    const struct itimerspec wait = {
        .it_value = {(time_t)(wait_us / 1000000), (long)(wait_us % 1000000 * 1000 + 1)}};
    timerfd_settime(c->timer, 0, &wait, NULL);
    c->armed_us = at_us;
}

/* Returns when the next repetition may begin, or NEVER if none waits or it has no connection. */
static uint64_t next_repeat_us(const struct calls *c)
{
    const bool has_connection = c->busy < connections(c) && 2 * c->repeating < connections(c);
    return has_connection && !TAILQ_EMPTY(&c->repeats) ? c->repeat_us : NEVER;
}

/* Returns NULL if no call can begin now. */
static struct job *next_job(struct calls *c)
{
    if (c->busy == connections(c))
        return NULL;
    if (!TAILQ_EMPTY(&c->finishes))
        return TAILQ_FIRST(&c->finishes);
    return TAILQ_FIRST(next_repeat_us(c) <= clock_now_us() ? &c->repeats : &c->prepares);
}

void calls_flush(struct calls *c)
{
    for (struct job *job; (job = next_job(c)) != NULL;)
        begin(c, job);
    advance(c);
    wake_by(c, TAILQ_EMPTY(&c->done) ? MIN(c->due_us, next_repeat_us(c)) : 0);
}

bool calls_poll(struct calls *c)
{
    struct epoll_event event[EVENTS];
    uint64_t expirations;
    int running;
    const int n = epoll_wait(c->epoll, event, EVENTS, 0);
    for (const struct epoll_event *e = event; e < event + n; e++) {
        const int mask = ((e->events & (EPOLLIN | EPOLLHUP)) != 0 ? CURL_CSELECT_IN : 0) |
                         ((e->events & EPOLLOUT) != 0 ? CURL_CSELECT_OUT : 0) |
                         ((e->events & EPOLLERR) != 0 ? CURL_CSELECT_ERR : 0);
        if (e->data.fd != c->timer)
            curl_multi_socket_action(c->multi, e->data.fd, mask, &running);
        else if (read(c->timer, &expirations, sizeof expirations) > 0)
            c->armed_us = NEVER;
    }
    advance(c);
    return !TAILQ_EMPTY(&c->done);
}
