/* The load of bench/gateway. Prints "COUNT SECONDS MEDIAN_US P99_US".
 *
 *     gateway_load library|receipts|http|combined CLIENTS SECONDS PORT|SOCKET ID_PREFIX [BODY]
 *
 * Each client makes one transfer after another from dc1 to dc2: through libassent, the same with
 * the two operations of a receipt, or through the gateway on that port of this machine, or on
 * the Unix socket with that absolute path. BODY replaces the request, and each #
 * in it stands for a random number up to 100,000. */
#include <inttypes.h>
#include <stdio.h>

#include <assent/uv.h>

#include "lib/base/bytes.h"
#include "lib/base/histogram.h"

#define ACCOUNTS 10000

struct client {
    union {
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t local;
    };
    uv_connect_t connect;
    uint64_t began_ns;
    size_t received;
    char answer[2048];
};

static assent *db; /* NULL: over HTTP */
static bool with_receipts, combines;
static const char *id_prefix, *pattern;
static uint64_t end_ns;
static long running;
static int process;
static struct histogram latency;

static void require(bool holds, const char *why)
{
    if (!holds) {
        fprintf(stderr, "gateway_load: %s\n", why);
        exit(EXIT_FAILURE);
    }
}

static void transfer(struct client *c);

static void transferred(struct client *c)
{
    histogram_add(&latency, (uint32_t)((uv_hrtime() - c->began_ns) / 1000));
    if (uv_hrtime() < end_ns)
        transfer(c);
    else if (--running == 0)
        uv_stop(uv_default_loop());
}

static void on_commit(assent_txn *t, assent_status status, const assent_commit_info *info,
                      const char *why, void *arg)
{
    (void)info;
    require(status == ASSENT_OK, why);
    assent_txn_free(t);
    transferred(arg);
}

static void by_library(struct client *c, const char *from, const char *to)
{
    static const char receipt[] = "receipt 0123456789abcdef0123456789abcdef 86400000 OK";
    assent_txn *t = assent_txn_new(db);
    assent_add(t, from, strlen(from), -1, NULL);
    assent_add(t, to, strlen(to), 1, NULL);
    if (with_receipts) {
        char key[64];
        snprintf(key, sizeof key, "_txn/%s%032" PRIu64, id_prefix, c->began_ns);
        assent_check_absent(t, key, strlen(key));
        assent_put(t, key, strlen(key), receipt, strlen(receipt));
    }
    assent_status status = assent_commit_uv(t, 0, on_commit, c);
    require(status == ASSENT_OK, assent_error());
}

static void fill_pattern(char *body, size_t size)
{
    size_t at = 0;
    for (const char *c = pattern; *c != '\0' && at + 8 < size; c++)
        if (*c == '#')
            at += (size_t)snprintf(body + at, size - at, "%ld", 1 + random() % 100000);
        else
            body[at++] = *c;
    body[at] = '\0';
}

static void by_http(struct client *c, const char *from, const char *to)
{
    char body[512], request[768];
    snprintf(body, sizeof body,
             "{\"ops\":[{\"op\":\"add\",\"key\":\"%s\",\"by\":-1},"
             "{\"op\":\"add\",\"key\":\"%s\",\"by\":1}]}",
             from, to);
    if (pattern != NULL)
        fill_pattern(body, sizeof body);
    int len = snprintf(request, sizeof request,
                       "PUT /v1/txn/%.16s%025" PRIu64 "%07d HTTP/1.1\r\nHost: localhost\r\n%s"
                       "Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s",
                       id_prefix, c->began_ns, process, combines ? "Assent-Combine: true\r\n" : "",
                       strlen(body), body);
    const uv_buf_t buf = uv_buf_init(request, (unsigned)len);
    c->received = 0;
    require(uv_try_write(&c->stream, &buf, 1) == len, "cannot send");
}

static void transfer(struct client *c)
{
    char from[32], to[32];
    snprintf(from, sizeof from, "dc1/account/%ld", random() % ACCOUNTS);
    snprintf(to, sizeof to, "dc2/account/%ld", random() % ACCOUNTS);
    c->began_ns = uv_hrtime();
    (db != NULL ? by_library : by_http)(c, from, to);
}

static void on_alloc(uv_handle_t *tcp, size_t wanted, uv_buf_t *buf)
{
    struct client *c = tcp->data;
    (void)wanted;
    *buf = uv_buf_init(c->answer + c->received, (unsigned)(sizeof c->answer - 1 - c->received));
}

static void on_read(uv_stream_t *tcp, ssize_t len, const uv_buf_t *buf)
{
    struct client *c = tcp->data;
    (void)buf;
    require(len >= 0, "the gateway closed the connection");
    c->received += (size_t)len;
    c->answer[c->received] = '\0';
    if (strstr(c->answer, "}\n") == NULL)
        return;
    require(strstr(c->answer, " 200 OK") != NULL && strstr(c->answer, "Replayed") == NULL,
            c->answer);
    transferred(c);
}

static void on_connect(uv_connect_t *connect, int status)
{
    require(status == 0, "cannot connect to the gateway");
    uv_read_start(connect->handle, on_alloc, on_read);
    transfer(connect->handle->data);
}

int main(int argc, char **argv)
{
    require(argc >= 6, "arguments: MODE CLIENTS SECONDS PORT|SOCKET ID_PREFIX [BODY]");
    const assent_options options = {.cluster_file = getenv("ASSENT_CLUSTER")};
    const uint64_t began_ns = uv_hrtime();
    uv_loop_t *loop = uv_default_loop();
    struct sockaddr_in address;
    with_receipts = strcmp(argv[1], "receipts") == 0;
    running = strtol(argv[2], NULL, 10);
    end_ns = began_ns + (uint64_t)(strtod(argv[3], NULL) * 1e9);
    uv_ip4_addr("127.0.0.1", (int)strtol(argv[4], NULL, 10), &address);
    id_prefix = argv[5];
    pattern = argv[6];
    combines = strcmp(argv[1], "combined") == 0;
    process = uv_os_getpid();
    srandom((unsigned)process);
    if (!combines && strcmp(argv[1], "http") != 0 &&
        assent_open_uv(&db, loop, &options) != ASSENT_OK)
        require(false, assent_error());
    struct client *clients = xcalloc((size_t)running, sizeof *clients);
    for (struct client *c = clients; c < clients + running; c++) {
        if (db != NULL) {
            transfer(c);
        } else if (argv[4][0] == '/') {
            uv_pipe_init(loop, &c->local, 0);
            uv_pipe_connect(&c->connect, &c->local, argv[4], on_connect);
        } else {
            uv_tcp_init(loop, &c->tcp);
            uv_tcp_connect(&c->connect, &c->tcp, (struct sockaddr *)&address, on_connect);
        }
        c->stream.data = c;
    }
    uv_run(loop, UV_RUN_DEFAULT);
    printf("%" PRIu64 " %.3f %u %u\n", latency.n, (double)(uv_hrtime() - began_ns) / 1e9,
           histogram_percentile(&latency, 50), histogram_percentile(&latency, 99));
    return EXIT_SUCCESS;
}
