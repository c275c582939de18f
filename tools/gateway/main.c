/* assent-gateway: what it starts, and in which order that ends. */
#include <sysexits.h>

#include "clients/c/admin.h"
#include "tools/gateway/blocks/liveness.h"
#include "tools/gateway/blocks/slots.h"
#include "tools/gateway/monitor/health.h"
#include "tools/gateway/monitor/monitor.h"
#include "tools/gateway/monitor/verifier.h"
#include "tools/gateway/http/server.h"
#include "tools/gateway/api/sweeper.h"
#include "tools/gateway/http/tls.h"
#include "tools/gateway/api/watchers.h"
#include "lib/system/log.h"
#include "lib/system/process.h"
#include "lib/system/supervisor.h"
#include "tools/gateway/secrets.h"
#include "tools/gateway/tracing/exporter.h"

static const int signal_numbers[] = {SIGINT, SIGTERM, SIGHUP};
#define SIGNALS (sizeof signal_numbers / sizeof *signal_numbers)
static uv_signal_t signals[SIGNALS];

#define CHECK_MS 500u
static uv_timer_t check;

static void on_check(uv_timer_t *timer)
{
    secrets_poll(timer->data);
    health_log_revocation(timer->data);
}

/* What works beside the handlers. */
static void start_parts(struct gateway *g)
{
    g->exporter = exporter_start();
    g->monitor = monitor_new(g);
    g->sweeper = sweeper_start(g);
    g->verifier = verifier_start(g);
    g->watchers = watchers_start(g);
    g->intake = intake_new();
    uv_idle_init(g->loop, &g->intake_turn);
    g->intake_turn.data = g;
    /* The cluster file on disk may be out of date. */
    admin_map_uv(g->db, 0, admin_answers_discard, NULL);
    uv_timer_init(g->loop, &check);
    check.data = g;
    uv_timer_start(&check, on_check, CHECK_MS, CHECK_MS);
}

/* Every request has been answered. Calls of libassent that are still under way end after this. */
static void stop_parts(struct gateway *g)
{
    liveness_stop(g->liveness);
    monitor_free(g->monitor);
    sweeper_stop(g->sweeper);
    verifier_stop(g->verifier);
    watchers_free(g->watchers);
    uv_close((uv_handle_t *)&g->intake_turn, NULL);
    assent_close_uv(g->db, NULL, NULL);
    g->db = NULL;
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct gateway *g = handle->data;
    if (number == SIGHUP && (process_is_nohup() || !process_terminal_gone())) {
        secrets_reload(g);
        return;
    }
    LOG(LOGGER_INFO, "gateway.stopping",
        "shutting down after the running requests have been answered");
    for (size_t i = 0; i < SIGNALS; i++) /* a second signal ends the process at once */
        uv_close((uv_handle_t *)&signals[i], NULL);
    uv_close((uv_handle_t *)&check, NULL);
    g->stopping = true;
    watchers_end(g->watchers);
    server_stop(g->server, stop_parts);
}

static int fail(const char *why)
{
    fprintf(stderr, "assent-gateway: %s\n", why);
    return EX_CONFIG;
}

static int start(struct gateway *g)
{
    char said[LISTENER_TEXT];
    if (!secrets_load(g, said, sizeof said))
        return fail(said);
    if (assent_open_uv(&g->db, g->loop, &g->options.client) != ASSENT_OK)
        return fail(assent_error());
    int fd = listener_open(g, said);
    if (fd < 0 || (g->server = server_start(g, fd)) == NULL) {
        fail(fd < 0 ? said : strerror(errno));
        assent_close_uv(g->db, NULL, NULL);
        return fd < 0 ? -fd : EX_OSERR;
    }
    g->liveness = liveness_new(g);
    g->slots = slots_new(g);
    start_parts(g);
    for (size_t i = 0; i < SIGNALS; i++) {
        uv_signal_init(g->loop, &signals[i]);
        signals[i].data = g;
        uv_signal_start(&signals[i], on_signal, signal_numbers[i]);
    }
    LOG(LOGGER_INFO, "gateway.listening", "listening for HTTP requests", LOG_TEXT("url", said));
    supervisor_ready();
    return EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
    struct gateway g = {0};
    process_fill_standard();
    options_parse(argc, argv, &g.options);
    process_signals();
    signal(SIGPIPE, SIG_IGN);
    logger_open("gateway", LOGGER_INFO);
    json_set_alloc_funcs(xmalloc, free);
    g.loop = uv_default_loop();
    int rc = start(&g);
    uv_run(g.loop, UV_RUN_DEFAULT);
    uv_loop_close(g.loop);
    exporter_stop(g.exporter);
    liveness_free(g.liveness);
    slots_free(g.slots);
    free(g.access);
    free(g.losses.recorded.loss);
    tls_free();
    return rc;
}
