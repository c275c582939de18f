#include "chaos/cluster/services.h"

#include <microhttpd.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdatomic.h>

#include "chaos/cluster/site.h"
#include "lib/base/limits.h"
#include "lib/base/prng.h"
#include "lib/system/thread.h"

#define REQUEST_BYTES_MAX 4096
#define UP_US_MAX         UINT64_C(8000000)
#define DOWN_US_MAX       UINT64_C(2000000)
#define TICK_US           20000
#define LISTEN_TRIES      250

struct service {
    struct services *all;
    int number;
    struct MHD_Daemon *daemon; /* It is NULL while the service is down. */
};

struct services {
    struct service service[RESERVATION_SERVICES];
    struct ledger *ledger;
    struct ports ports;
    struct prng prng; /* It belongs to the thread of the outages. */
    pthread_t outages;
    atomic_bool faulty;
};

/* ---- responses ---- */

/* Sends bytes that libmicrohttpd would not, and has it close the connection. */
static enum MHD_Result hang_up_after(struct MHD_Connection *connection, const char *text)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    if (info != NULL)
        send(info->connect_fd, text, strlen(text), MSG_NOSIGNAL);
    return MHD_NO;
}

static enum MHD_Result respond(struct MHD_Connection *connection, const struct ledger_response *r)
{
    char text[128];
    if (r->mishap == MISHAP_HANG_UP)
        return MHD_NO;
    if (r->mishap == MISHAP_GARBAGE)
        return hang_up_after(connection, "\x15\x03 200 OK\r\n\r\n{}");
    if (r->mishap == MISHAP_CUT_SHORT) {
        snprintf(text, sizeof text, "HTTP/1.1 %u Cut\r\nContent-Length: 100\r\n\r\n%s", r->status,
                 r->body);
        return hang_up_after(connection, text);
    }
    const size_t len =
        r->mishap == MISHAP_OVERSIZED ? SERVICE_RESULT_BYTES_MAX + 1 : strlen(r->body);
    char *body = memset(xmalloc(len + 1), ' ', len);
    memcpy(body, r->body, strlen(r->body));
    struct MHD_Response *response =
        MHD_create_response_from_buffer(len, body, MHD_RESPMEM_MUST_FREE);
    if (response == NULL)
        abort();
    /* A participant that followed the redirect would take the next response for this one. */
    if (r->status == MHD_HTTP_TEMPORARY_REDIRECT)
        MHD_add_response_header(response, MHD_HTTP_HEADER_LOCATION, "/elsewhere");
    const enum MHD_Result queued = MHD_queue_response(connection, r->status, response);
    MHD_destroy_response(response);
    return queued;
}

/* libmicrohttpd calls this once for the headers, once for each piece of the body, and once more at
 * its end. Each connection has a thread of its own. */
static enum MHD_Result on_request(void *arg, struct MHD_Connection *connection, const char *url,
                                  const char *method, const char *version, const char *piece,
                                  size_t *piece_len, void **context)
{
    const struct service *service = arg;
    struct writer *body = *context;
    (void)method;
    (void)version;
    if (body == NULL) {
        *context = xcalloc(1, sizeof *body);
        return MHD_YES;
    }
    if (*piece_len > 0) {
        writer_raw(body, piece, *piece_len);
        *piece_len = 0;
        return body->len <= REQUEST_BYTES_MAX ? MHD_YES : MHD_NO;
    }
    if (strcmp(url, "/") != 0) /* The ledger does not see this call, so the checker objects. */
        return respond(connection, &(struct ledger_response){.status = MHD_HTTP_OK});
    const struct ledger_response response =
        ledger_call(service->all->ledger, service->number, writer_view(body));
    if (response.delay_ms > 0)
        chaos_sleep_us((uint64_t)response.delay_ms * 1000);
    ledger_responding(service->all->ledger, &response);
    return respond(connection, &response);
}

static void on_completed(void *arg, struct MHD_Connection *connection, void **context,
                         enum MHD_RequestTerminationCode code)
{
    (void)arg;
    (void)connection;
    (void)code;
    if (*context != NULL)
        writer_free(*context);
    free(*context);
}

/* ---- starting and stopping ---- */

/* A child process holds a copy of the previous socket until it executes its program, so the first
 * attempts can fail. */
static bool come_up(struct service *service)
{
    const uint16_t port = (uint16_t)services_port(service->all, service->number);
    struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    for (int i = 0; i < LISTEN_TRIES; i++) {
        service->daemon = MHD_start_daemon(
            MHD_USE_THREAD_PER_CONNECTION | MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ITC, port, NULL,
            NULL, on_request, service, MHD_OPTION_SOCK_ADDR, &address, MHD_OPTION_NOTIFY_COMPLETED,
            on_completed, NULL, MHD_OPTION_END);
        if (service->daemon != NULL)
            return true;
        chaos_sleep_us(TICK_US);
    }
    fprintf(stderr, "assent-chaos: the service %s cannot listen on port %u\n",
            reservation_service_name(service->number), port);
    return false;
}

static void go_down(struct service *service)
{
    if (service->daemon != NULL)
        MHD_stop_daemon(service->daemon);
    service->daemon = NULL;
}

struct services *services_start(uint64_t seed)
{
    struct services *s = xcalloc(1, sizeof *s);
    s->ledger = ledger_new(seed);
    prng_seed(&s->prng, ~seed);
    bool good = ports_reserve(&s->ports, RESERVATION_SERVICES);
    if (!good)
        fprintf(stderr, "assent-chaos: there are not enough free ports for the services\n");
    for (int i = 0; i < RESERVATION_SERVICES && good; i++) {
        s->service[i] = (struct service){.all = s, .number = i};
        good = come_up(&s->service[i]);
    }
    if (good)
        return s;
    services_free(s);
    return NULL;
}

void services_free(struct services *s)
{
    if (s == NULL)
        return;
    services_end_faults(s);
    for (int i = 0; i < RESERVATION_SERVICES; i++)
        go_down(&s->service[i]);
    ports_release(&s->ports);
    ledger_free(s->ledger);
    free(s);
}

int services_port(const struct services *s, int service)
{
    return s->ports.first + service;
}

struct ledger *services_ledger(const struct services *s)
{
    return s->ledger;
}

/* ---- faults ---- */

/* Sleeps for a random time below the bound. Returns false early if the faults end. */
static bool pause_below(struct services *s, uint64_t bound_us)
{
    const uint64_t end_us = chaos_now_us() + prng_below(&s->prng, bound_us);
    while (atomic_load(&s->faulty) && chaos_now_us() < end_us)
        chaos_sleep_us(TICK_US);
    return atomic_load(&s->faulty);
}

static void *cause_outages(void *arg)
{
    struct services *s = arg;
    while (pause_below(s, UP_US_MAX)) {
        struct service *service = &s->service[prng_below(&s->prng, RESERVATION_SERVICES)];
        go_down(service);
        pause_below(s, DOWN_US_MAX);
        come_up(service);
    }
    return NULL;
}

void services_begin_faults(struct services *s)
{
    if (s == NULL)
        return;
    ledger_allow_mishaps(s->ledger, true);
    atomic_store(&s->faulty, true);
    if (thread_start(&s->outages, cause_outages, s) != 0)
        abort();
}

void services_end_faults(struct services *s)
{
    if (s == NULL || !atomic_exchange(&s->faulty, false))
        return;
    ledger_allow_mishaps(s->ledger, false);
    pthread_join(s->outages, NULL);
}
