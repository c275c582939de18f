/* assent-gateway: what it starts, and in which order that ends. */
#include <sysexits.h>

#include "tools/gateway/http/access.h"
#include "tools/gateway/monitor/monitor.h"
#include "tools/gateway/monitor/verifier.h"
#include "tools/gateway/http/server.h"
#include "tools/gateway/api/sweeper.h"
#include "tools/gateway/http/tls.h"
#include "tools/gateway/api/watchers.h"
#include "lib/system/log.h"
#include "lib/system/process.h"
#include "lib/system/supervisor.h"

static const int signal_numbers[] = {SIGINT, SIGTERM, SIGHUP};
#define SIGNALS (sizeof signal_numbers / sizeof *signal_numbers)
static uv_signal_t signals[SIGNALS];

/* What works beside the handlers. */
static void start_parts(struct gateway *g)
{
    g->monitor = monitor_new(g);
    g->sweeper = sweeper_start(g);
    g->verifier = verifier_start(g);
    g->watchers = watchers_start(g);
}

/* Every request has been answered. Calls of libassent that are still under way end after this. */
static void stop_parts(struct gateway *g)
{
    monitor_free(g->monitor);
    sweeper_stop(g->sweeper);
    verifier_stop(g->verifier);
    watchers_free(g->watchers);
    assent_close_uv(g->db, NULL, NULL);
    g->db = NULL;
}

/* If one of these two fails, the gateway keeps what it had loaded before. */
static bool load_tokens(struct gateway *g, char *why, size_t why_size)
{
    if (g->options.token_file == NULL)
        return true;
    struct access *access = access_load(g->options.token_file, why, why_size);
    if (access == NULL)
        return false;
    free(g->access);
    g->access = access;
    g->tokens_loaded++;
    return true;
}

static bool load_certificate(const struct options *o, char *why, size_t why_size)
{
    return o->tls_cert_file == NULL || tls_load(o->tls_cert_file, o->tls_key_file, why, why_size);
}

static bool admits_nobody(const struct gateway *g)
{
    return g->access != NULL && access_token_count(g->access) == 0;
}

static void log_not_reloaded(const char *why, const char *consequence)
{
    char text[640];
    snprintf(text, sizeof text, "%s; %s", why, consequence);
    LOG(LOGGER_ERROR, "gateway.not_reloaded", text);
}

static void reload(struct gateway *g)
{
    char why[512];
    const bool tokens = load_tokens(g, why, sizeof why);
    if (!tokens)
        log_not_reloaded(why, "all previous tokens remain valid until you fix the file and reload");
    watchers_check_tokens(g->watchers);
    if (!load_certificate(&g->options, why, sizeof why))
        log_not_reloaded(why, "the previous certificate remains in use");
    else if (tokens && admits_nobody(g))
        LOG(LOGGER_WARN, "gateway.reloaded",
            "the token file is now empty, so every request that needs a token is refused");
    else if (tokens)
        LOG(LOGGER_INFO, "gateway.reloaded", "reloaded the tokens and the certificate");
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct gateway *g = handle->data;
    if (number == SIGHUP && (process_is_nohup() || !process_terminal_gone())) {
        reload(g);
        return;
    }
    LOG(LOGGER_INFO, "gateway.stopping",
        "shutting down after the running requests have been answered");
    for (size_t i = 0; i < SIGNALS; i++) /* a second signal ends the process at once */
        uv_close((uv_handle_t *)&signals[i], NULL);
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
    if (!load_tokens(g, said, sizeof said) || !load_certificate(&g->options, said, sizeof said))
        return fail(said);
    if (admits_nobody(g)) {
        snprintf(said, sizeof said, "%s: the file has no token; add one from: openssl rand -hex 16",
                 g->options.token_file);
        return fail(said);
    }
    if (assent_open_uv(&g->db, g->loop, &g->options.client) != ASSENT_OK)
        return fail(assent_error());
    int fd = listener_open(g, said);
    if (fd < 0 || (g->server = server_start(g, fd)) == NULL) {
        fail(fd < 0 ? said : strerror(errno));
        assent_close_uv(g->db, NULL, NULL);
        return fd < 0 ? -fd : EX_OSERR;
    }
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
    free(g.access);
    free(g.losses.loss);
    tls_free();
    return rc;
}
