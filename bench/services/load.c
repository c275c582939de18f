/* The load of bench/services/run. It prints "TRANSACTIONS_PER_SECOND MEDIAN_US".
 *
 *     load direct|assent|nowait CLIENTS SECONDS
 *
 * Each client reserves in the services "seats" and "rooms" of $ASSENT_CLUSTER, and commits in both.
 * A direct client makes the two prepare calls and then the two commit calls itself, with the same
 * code as a participant, but without any log. */
#include <stdio.h>

#include <assent/service.h>
#include <assent/uv.h>
#include <curl/curl.h>

#include "lib/base/histogram.h"
#include "lib/system/clock.h"
#include "lib/wire/random.h"
#include "participant/service/calls.h"

#define PAYLOAD "{\"flight\": \"AS101\"}"

static const char *const names[] = {"seats", "rooms"};

struct client {
    struct call {
        struct job job; /* It is the first member, so a job leads back to its client. */
        struct client *client;
    } call[2];
    int waiting;
    uint64_t began_us;
};

static assent *db; /* NULL for direct clients */
static struct calls *calls[2];
static struct blob *payload;
static bool no_wait;
static uint64_t end_us;
static long running;
static struct histogram latency;

static void require(bool holds, const char *why)
{
    if (!holds) {
        fprintf(stderr, "load: %s\n", why);
        exit(EXIT_FAILURE);
    }
}

static void begin(struct client *c);

static void ended(struct client *c)
{
    histogram_add(&latency, (uint32_t)(clock_now_us() - c->began_us));
    if (clock_now_us() < end_us)
        begin(c);
    else if (--running == 0)
        uv_stop(uv_default_loop());
}

static void on_commit(assent_txn *t, assent_status status, const assent_commit_info *info,
                      const char *why, void *arg)
{
    (void)info;
    require(status == ASSENT_OK, why);
    require(no_wait || assent_txn_finished(t) == ASSENT_OK, "a service has not confirmed");
    assent_txn_free(t);
    ended(arg);
}

static void call_both(struct client *c, enum job_kind kind, struct txid txid)
{
    c->waiting = 2;
    for (int i = 0; i < 2; i++) {
        c->call[i] = (struct call){{.kind = kind, .call = {.txid = txid, .payload = payload}}, c};
        calls_submit(calls[i], &c->call[i].job);
    }
}

static void begin(struct client *c)
{
    c->began_us = clock_now_us();
    if (db == NULL) {
        call_both(c, JOB_RUN, txid_make(clock_wall_ms(), 0, random_bits()));
        return;
    }
    assent_txn *t = assent_txn_new(db);
    for (int i = 0; i < 2; i++)
        assent_call(t, names[i], payload->data, payload->len);
    if (no_wait)
        assent_txn_no_wait(t);
    const assent_status status = assent_commit_uv(t, 0, on_commit, c);
    require(status == ASSENT_OK, assent_error());
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    calls_poll(poll->data);
    for (struct job *job; (job = calls_done(poll->data)) != NULL;) {
        struct client *c = ((struct call *)job)->client;
        require(job->status == ASSENT_OK, job->detail);
        if (--c->waiting > 0)
            continue;
        if (job->kind == JOB_RUN)
            call_both(c, JOB_COMMIT, job->call.txid);
        else
            ended(c);
    }
}

static void on_turn_over(uv_prepare_t *prepare)
{
    (void)prepare;
    calls_flush(calls[0]);
    calls_flush(calls[1]);
}

static void open_direct(uv_loop_t *loop, const char *cluster_file)
{
    static struct calls_config config[2];
    static uv_poll_t poll[2];
    static uv_prepare_t prepare;
    char why[512];
    const struct cluster *cluster = cluster_load(cluster_file, why, sizeof why);
    require(cluster != NULL, why);
    curl_global_init(CURL_GLOBAL_DEFAULT);
    for (int i = 0; i < 2; i++) {
        config[i].self = cluster_node_named(cluster, names[i]);
        config[i].secrets = (struct service_secrets){1, {{.len = SERVICE_KEY_BYTES_MIN}}};
        poll[i].data = calls[i] = calls_new(&config[i]);
        uv_poll_init(loop, &poll[i], calls_fd(calls[i]));
        uv_poll_start(&poll[i], UV_READABLE, on_readable);
    }
    uv_prepare_init(loop, &prepare);
    uv_prepare_start(&prepare, on_turn_over);
}

int main(int argc, char **argv)
{
    require(argc == 4, "arguments: direct|assent|nowait CLIENTS SECONDS");
    const assent_options options = {.cluster_file = getenv("ASSENT_CLUSTER"), .datacenter = "dc1"};
    const uint64_t began_us = clock_now_us();
    uv_loop_t *loop = uv_default_loop();
    payload = blob_new(bytes_of_text(PAYLOAD));
    no_wait = strcmp(argv[1], "nowait") == 0;
    running = strtol(argv[2], NULL, 10);
    end_us = began_us + (uint64_t)(strtod(argv[3], NULL) * 1e6);
    if (strcmp(argv[1], "direct") == 0)
        open_direct(loop, options.cluster_file);
    else if (assent_open_uv(&db, loop, &options) != ASSENT_OK)
        require(false, assent_error());
    struct client *clients = xcalloc((size_t)running, sizeof *clients);
    for (long i = running; i > 0; i--)
        begin(&clients[i - 1]);
    uv_run(loop, UV_RUN_DEFAULT);
    printf("%.0f %u\n", (double)latency.n * 1e6 / (double)(clock_now_us() - began_us),
           histogram_percentile(&latency, 50));
    free(clients);
    return EXIT_SUCCESS;
}
