/* The children are in sessions of their own, so that Ctrl-C reaches them once, through this
 * process. If a child ends after the start, the others keep running. */
#include "tools/cli/cluster/runner.h"

#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <sys/param.h>
#include <unistd.h>
#include <uv.h>

#include "lib/base/limits.h"
#include "lib/system/process.h"
#include "tools/common/command.h"

#define STOP_WAIT_MS   10000u
#define LINE_BYTES_MAX 16384u
#define LOG_BYTES_MAX  (16L << 20)

struct child {
    struct runner *runner;
    enum child_kind kind;
    const char *name;
    char **argv;
    int colour;
    bool running, ready, stopping;
    uv_process_t process;
    uv_pipe_t output;
    char chunk[LINE_BYTES_MAX];
    struct writer line; /* This is the beginning of the next line. */
};

struct runner {
    const char *dir, *summary;
    FILE *log;
    uv_loop_t loop;
    uv_signal_t sigint, sigterm, sighup;
    uv_timer_t patience;
    int children, running, width, rc;
    struct child *child;
    const struct child *failed; /* It has ended during a quiet start. */
    bool coloured, stopping, listening, can_commit, said_ready;
    bool closed; /* The closer has had its turn. */
};

static void advance(struct runner *r);
static int spawn(struct child *c);

/* ---- output ---- */

static void print_line(const struct runner *r, const char *name, int colour, struct bytes line)
{
    if (r->coloured)
        printf("\033[%dm%-*s |\033[0m ", colour, r->width, name);
    else
        printf("%-*s | ", r->width, name);
    fwrite(line.data, 1, line.len, stdout);
    putchar('\n');
    fflush(stdout);
}

void runner_say(const struct runner *r, const char *format, ...)
{
    char text[1024];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    print_line(r, "up", 1, bytes_of_text(text));
}

/* A log line for a terminal names the node after the time, as does the column in front. */
static struct bytes without_name(const struct child *c, struct bytes line, char *out)
{
    char name[NAME_BYTES_MAX + 3];
    int len = snprintf(name, sizeof name, "Z %s ", c->name);
    const uint8_t *at = memmem(line.data, line.len < 32 ? line.len : 32, name, (size_t)len);
    if (at == NULL)
        return line;
    size_t before = (size_t)(at - line.data) + 2, after = before + (size_t)len - 2;
    memcpy(out, line.data, before);
    memcpy(out + before, line.data + after, line.len - after);
    return bytes_of(out, line.len - (size_t)len + 2);
}

static bool contains(struct bytes line, const char *text)
{
    return line.len > 0 && memmem(line.data, line.len, text, strlen(text)) != NULL;
}

/* Returns false if the file cannot take the line. */
static bool log_line(struct runner *r, struct bytes line)
{
    char path[PATH_MAX], older[PATH_MAX + 2];
    snprintf(path, sizeof path, "%s/" RUNNER_LOG_FILE, r->dir);
    if (r->log != NULL && ftell(r->log) > LOG_BYTES_MAX) {
        snprintf(older, sizeof older, "%s.1", path);
        rename(path, older);
        fclose(r->log);
        r->log = NULL;
    }
    if (r->log == NULL)
        r->log = fopen(path, "ae");
    return r->log != NULL &&
           fprintf(r->log, "%.*s\n", (int)line.len, (const char *)line.data) > 0 &&
           fflush(r->log) == 0;
}

/* A log line begins with the time, and names its level only from "warn" on. The nodes miss each
 * other while they start and stop. */
static bool is_routine(const struct runner *r, struct bytes line)
{
    const size_t zone = strlen("00:00:00.000");
    if (contains(line, " warn: peer."))
        return r->stopping || !r->said_ready;
    return line.len > zone && line.data[2] == ':' && line.data[zone] == 'Z' &&
           !contains(line, " warn: ") && !contains(line, " error: ");
}

static void take_line(struct child *c)
{
    char shown[LINE_BYTES_MAX];
    struct runner *r = c->runner;
    const struct bytes line = writer_view(&c->line);
    c->ready |= contains(line, c->kind == CHILD_GATEWAY ? "gateway.listening" : "daemon.listening");
    if (line.len > 0 && (r->summary == NULL || !log_line(r, line) || !is_routine(r, line)))
        print_line(r, c->name, c->colour, without_name(c, line, shown));
    c->line.len = 0;
    advance(r);
}

static void on_output(uv_stream_t *stream, ssize_t size, const uv_buf_t *buf)
{
    struct child *c = stream->data;
    for (ssize_t i = 0; i < size; i++) {
        char byte = buf->base[i];
        if (byte != '\n')
            writer_u8(&c->line, (uint8_t)byte);
        if (byte == '\n' || c->line.len == LINE_BYTES_MAX)
            take_line(c);
    }
    if (size < 0) {
        if (c->line.len > 0)
            take_line(c);
        uv_close((uv_handle_t *)stream, NULL);
    }
}

static void on_space(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct child *c = handle->data;
    (void)suggested;
    *buf = uv_buf_init(c->chunk, sizeof c->chunk);
}

/* ---- stopping ---- */

static void close_common(struct runner *r)
{
    uv_handle_t *handles[] = {(uv_handle_t *)&r->sigint, (uv_handle_t *)&r->sigterm,
                              (uv_handle_t *)&r->sighup, (uv_handle_t *)&r->patience};
    for (size_t i = 0; i < sizeof handles / sizeof handles[0]; i++)
        if (!uv_is_closing(handles[i]))
            uv_close(handles[i], NULL);
}

static void on_patience(uv_timer_t *timer)
{
    struct runner *r = timer->data;
    for (struct child *c = r->child; c < r->child + r->children; c++)
        if (c->running && c->stopping) {
            runner_say(r, "%s does not stop, so it was killed", c->name);
            uv_process_kill(&c->process, SIGKILL);
        }
}

/* Returns whether there is one, and it has started. */
static bool start_closer(struct runner *r)
{
    r->closed = true;
    for (struct child *c = r->child; c < r->child + r->children; c++)
        if (c->kind == CHILD_CLOSER)
            return spawn(c) == 0;
    return false;
}

/* A quiet runner stops one kind after another, so that the gateway's transactions finish, and
 * release their locks in the databases. */
static void stop(struct runner *r)
{
    enum child_kind last = CHILD_COORDINATOR;
    r->stopping = true;
    for (const struct child *c = r->child; c < r->child + r->children; c++)
        if (r->summary != NULL && c->running && c->kind > last)
            last = c->kind;
    if (last == CHILD_CLOSER ||
        (last == CHILD_PARTICIPANT && r->said_ready && !r->closed && start_closer(r)))
        return;
    for (struct child *c = r->child; c < r->child + r->children; c++)
        if (c->running && !c->stopping && c->kind >= last) {
            c->stopping = true;
            uv_process_kill(&c->process, SIGTERM);
            uv_timer_start(&r->patience, on_patience, STOP_WAIT_MS, 0);
        }
    if (r->running == 0)
        close_common(r);
}

static void on_signal(uv_signal_t *handle, int signum)
{
    struct runner *r = handle->data;
    (void)signum;
    if (!r->stopping) {
        runner_say(r, "stopping%s",
                   r->summary == NULL ? "" : " after the open transactions; Ctrl-C stops at once");
        stop(r);
        return;
    }
    r->closed = true;
    for (struct child *c = r->child; c < r->child + r->children; c++)
        if (c->running)
            uv_process_kill(&c->process, SIGKILL);
}

static void report_exit(const struct child *c, int64_t status, int signum)
{
    const struct runner *r = c->runner;
    if (signum != 0)
        runner_say(r, "%s was ended by signal %d (%s)", c->name, signum, strsignal(signum));
    else if (!r->stopping || status != 0)
        runner_say(r, "%s ended with status %d", c->name, (int)status);
    if (r->stopping || r->running == 0 || !r->said_ready)
        return;
    if (c->kind == CHILD_GATEWAY)
        runner_say(r, "the nodes keep running; to start the gateway again, restart this command");
    else
        runner_say(r,
                   "the other nodes keep running; to start it again, run this in another terminal: "
                   "assent up %s --only %s",
                   r->dir, c->name);
}

static void on_exit_of(uv_process_t *process, int64_t status, int signum)
{
    struct child *c = process->data;
    struct runner *r = c->runner;
    c->running = false;
    r->running--;
    uv_close((uv_handle_t *)process, NULL);
    if (c->kind == CHILD_PROBE) {
        c->ready = true;
        r->can_commit = status == 0 && signum == 0;
        advance(r);
    } else if (r->summary != NULL && !r->said_ready) {
        r->failed = r->stopping ? r->failed : c;
        r->stopping = true;
    } else if (c->kind != CHILD_CLOSER) {
        report_exit(c, status, signum);
    }
    if (r->stopping)
        stop(r);
    else if (r->running == 0)
        close_common(r);
}

/* ---- starting ---- */

/* Opens the pipe for the child's output, and stores the child's end of it. */
static int open_output(struct child *c, uv_file *end)
{
    uv_file ends[2];
    int failed = uv_pipe(ends, UV_NONBLOCK_PIPE, 0);
    if (failed != 0)
        return failed;
    uv_pipe_init(&c->runner->loop, &c->output, 0);
    c->output.data = c;
    failed = uv_pipe_open(&c->output, ends[0]);
    if (failed == 0)
        failed = uv_read_start((uv_stream_t *)&c->output, on_space, on_output);
    if (failed != 0) {
        uv_close((uv_handle_t *)&c->output, NULL);
        close(ends[1]);
        return failed;
    }
    *end = ends[1];
    return 0;
}

/* Returns 0, or an error of libuv. */
static int spawn(struct child *c)
{
    char sibling[PATH_MAX];
    uv_file output;
    int failed = open_output(c, &output);
    if (failed != 0)
        return failed;
    uv_stdio_container_t stdio[3] = {
        {.flags = UV_IGNORE},
        {.flags = c->kind >= CHILD_PROBE ? UV_IGNORE : UV_INHERIT_FD, .data.fd = output},
        {.flags = UV_INHERIT_FD, .data.fd = output},
    };
    if (process_sibling(c->argv[0], sibling, sizeof sibling)) {
        free(c->argv[0]);
        c->argv[0] = xstrdup(sibling);
    }
    const uv_process_options_t how = {.exit_cb = on_exit_of,
                                      .file = c->argv[0],
                                      .args = c->argv,
                                      .flags = UV_PROCESS_DETACHED,
                                      .stdio_count = 3,
                                      .stdio = stdio};
    c->process.data = c;
    failed = uv_spawn(&c->runner->loop, &c->process, &how);
    close(output);
    if (failed != 0) {
        uv_close((uv_handle_t *)&c->process, NULL);
        return failed;
    }
    c->running = true;
    c->runner->running++;
    return 0;
}

static void start(struct runner *r, enum child_kind first, enum child_kind last)
{
    for (struct child *c = r->child; !r->stopping && c < r->child + r->children; c++) {
        const int failed = c->kind >= first && c->kind <= last ? spawn(c) : 0;
        if (failed == 0)
            continue;
        r->rc = command_fail(EX_OSERR,
                             "up: %s: %s: check that %s is installed next to 'assent' or in PATH",
                             c->name, uv_strerror(failed), c->argv[0]);
        stop(r);
    }
}

static bool are_ready(const struct runner *r, enum child_kind last)
{
    for (const struct child *c = r->child; c < r->child + r->children; c++)
        if (c->kind <= last && !c->ready)
            return false;
    return !r->stopping;
}

static void advance(struct runner *r)
{
    if (!r->listening && are_ready(r, CHILD_PARTICIPANT)) {
        r->listening = true;
        start(r, CHILD_GATEWAY, CHILD_PROBE);
    }
    if (r->said_ready || !are_ready(r, CHILD_PROBE))
        return;
    r->said_ready = true;
    if (r->summary == NULL)
        runner_say(r, "ready: %d node%s listening; Ctrl-C stops %s", r->children,
                   r->children == 1 ? " is" : "s are", r->children == 1 ? "it" : "them");
    else
        printf("Assent is %s. Press Ctrl-C to stop it.\n%s",
               r->can_commit ? "ready" : "running, but the problems above remain", r->summary);
    fflush(stdout);
}

static void init_handles(struct runner *r)
{
    uv_loop_init(&r->loop);
    uv_signal_init(&r->loop, &r->sigint);
    uv_signal_init(&r->loop, &r->sigterm);
    uv_signal_init(&r->loop, &r->sighup);
    uv_timer_init(&r->loop, &r->patience);
    r->sigint.data = r->sigterm.data = r->sighup.data = r->patience.data = r;
    uv_signal_start(&r->sigint, on_signal, SIGINT);
    uv_signal_start(&r->sigterm, on_signal, SIGTERM);
    if (signal(SIGHUP, SIG_IGN) != SIG_IGN) /* Otherwise it runs under nohup. */
        uv_signal_start(&r->sighup, on_signal, SIGHUP);
}

struct runner *runner_new(const char *dir, const char *summary)
{
    struct runner *r = xmalloc(sizeof *r);
    *r = (struct runner){
        .dir = dir, .summary = summary, .width = 2, .coloured = isatty(STDOUT_FILENO) != 0};
    return r;
}

void runner_add(struct runner *r, enum child_kind kind, const char *name, const char *const argv[])
{
    size_t n = 0;
    while (argv[n] != NULL)
        n++;
    char **copy = xcalloc(n + 1, sizeof *copy);
    for (size_t i = 0; i < n; i++)
        copy[i] = xstrdup(argv[i]);
    r->child = xrealloc(r->child, (size_t)(r->children + 1) * sizeof *r->child);
    /* The colours leave out red and white. */
    r->child[r->children] = (struct child){
        .runner = r, .kind = kind, .name = name, .argv = copy, .colour = 32 + r->children % 5};
    r->children++;
    r->width = MAX(r->width, (int)strlen(name));
}

static void runner_free(struct runner *r)
{
    for (struct child *c = r->child; c < r->child + r->children; c++) {
        for (char **word = c->argv; *word != NULL; word++)
            free(*word);
        free(c->argv);
        writer_free(&c->line);
    }
    if (r->log != NULL)
        fclose(r->log);
    free(r->child);
    free(r);
}

int runner_run(struct runner *r)
{
    setenv("ASSENT_LOG", "text", r->summary != NULL); /* The default for a pipe is JSON. */
    init_handles(r);
    start(r, CHILD_COORDINATOR, CHILD_PARTICIPANT);
    uv_run(&r->loop, UV_RUN_DEFAULT);
    uv_loop_close(&r->loop);
    int rc = r->rc;
    if (r->failed != NULL)
        rc = command_fail(EX_UNAVAILABLE, "up: %s did not start: correct the problem above, or %s",
                          r->failed->name,
                          r->failed->kind == CHILD_GATEWAY
                              ? "choose another port with --gateway-port"
                              : "start the other nodes with --only");
    else if (!r->stopping)
        rc = command_fail(EX_UNAVAILABLE,
                          "up: %s: all nodes have ended: see their last log lines for the reason",
                          r->dir);
    runner_free(r);
    return rc;
}

void runner_clear_environment(void)
{
    static const char *const names[] = {"ASSENT_CREDENTIALS", "ASSENT_CLIENT",    "ASSENT_KEY_FILE",
                                        "ASSENT_DC",          "ASSENT_LOG_LEVEL", "ASSENT_LISTEN",
                                        "NOTIFY_SOCKET"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        unsetenv(names[i]);
}
