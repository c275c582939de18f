/* Happy path: stderr is a stream of ours whose write function, take(), appends to `filling`; the
 * thread swaps that for `writing` and writes it, whole lines at a time. The descriptor stays as it
 * was given, blocking or not: others may share it.
 *
 * Invariants
 *   1. Nothing is taken after something was lost until the thread has swapped: so all that is in
 *      `writing` came before what was lost, and the line about that goes behind it.
 *   2. take() allocates nothing and waits for nobody: the thread never writes with the mutex held.
 */
#include "lib/system/log_queue.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/limits.h"
#include "lib/system/log.h"
#include "lib/system/thread.h"

/* What a pipe takes whole: lines of several processes that share one do not mix. */
#define WRITE_BYTES 4096u
/* A longer line may reach the queue in pieces. */
#define LINE_BYTES 65536u
/* A flush gives up when nothing has left for so long, and at last in any case. */
#define FLUSH_STILL_MS 1000
#define FLUSH_MS       5000

struct half {
    uint8_t data[LOG_QUEUE_BYTES_MAX];
    size_t len;
};

static struct half halves[2];
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t more = PTHREAD_COND_INITIALIZER;
/* under the mutex */
static struct half *filling = &halves[0];
static uint64_t refused; /* lines, since the last swap */
/* bytes, ever */
static atomic_uint_fast64_t taken, gone;
/* the thread's own */
static bool torn;     /* the last line that left is not whole */
static uint64_t lost; /* lines that nobody was told of yet */

static ssize_t take(void *cookie, const char *text, size_t len)
{
    (void)cookie;
    pthread_mutex_lock(&mutex);
    if (refused > 0 || len > sizeof filling->data - filling->len) {
        refused++;
    } else {
        memcpy(filling->data + filling->len, text, len);
        filling->len += len;
        atomic_fetch_add(&taken, len);
        pthread_cond_signal(&more);
    }
    pthread_mutex_unlock(&mutex);
    return (ssize_t)len;
}

static bool put(struct bytes text)
{
    while (text.len > 0) {
        ssize_t n = write(STDERR_FILENO, text.data, text.len);
        if (n < 0 && errno == EAGAIN) {
            struct pollfd ready = {.fd = STDERR_FILENO, .events = POLLOUT};
            poll(&ready, 1, -1);
        } else if (n < 0 && errno != EINTR) {
            return false;
        } else if (n > 0) {
            torn = text.data[n - 1] != '\n';
            text = bytes_of(text.data + n, text.len - (size_t)n);
        }
    }
    return true;
}

/* Whole lines; after one that was cut off they begin on a new one. */
static bool put_lines(struct bytes lines)
{
    return (!torn || put(bytes_of("\n", 1))) && put(lines);
}

static void tell_lost(void)
{
    struct writer line = {0};
    const struct logger_field fields[] = {LOG_NUMBER("lines", lost), LOG_END};
    if (lost == 0)
        return;
    logger_line(&line, LOGGER_WARN, "log.lost",
                "log lines were dropped because the log's reader was too slow or its disk was full",
                fields);
    if (put_lines(writer_view(&line)))
        lost = 0;
    writer_free(&line);
}

static uint64_t lines_in(struct bytes text)
{
    uint64_t n = 0;
    for (size_t i = 0; i < text.len; i++)
        n += text.data[i] == '\n';
    return n;
}

/* As many whole lines as a pipe takes at once, or one that is longer. */
static struct bytes next_lines(struct bytes text)
{
    const uint8_t *end = NULL;
    if (text.len <= WRITE_BYTES)
        return text;
    end = memrchr(text.data, '\n', WRITE_BYTES);
    if (end == NULL)
        end = memchr(text.data, '\n', text.len);
    return end == NULL ? text : bytes_of(text.data, (size_t)(end - text.data) + 1);
}

/* `missing` lines were refused after those of this half. */
static void write_half(struct half *half, uint64_t missing)
{
    struct bytes left = bytes_of(half->data, half->len);
    do {
        struct bytes lines = next_lines(left);
        tell_lost();
        if (!put_lines(lines))
            lost += lines_in(lines);
        left = bytes_of(left.data + lines.len, left.len - lines.len);
        if (left.len == 0) {
            lost += missing;
            tell_lost();
        }
        atomic_fetch_add(&gone, lines.len);
    } while (left.len > 0);
    half->len = 0;
}

static void *run(void *arg)
{
    (void)arg;
    for (;;) {
        pthread_mutex_lock(&mutex);
        while (filling->len == 0 && refused == 0)
            pthread_cond_wait(&more, &mutex);
        struct half *writing = filling;
        uint64_t missing = refused;
        filling = writing == &halves[0] ? &halves[1] : &halves[0];
        refused = 0;
        pthread_mutex_unlock(&mutex);
        write_half(writing, missing);
    }
    return NULL;
}

void log_queue_flush(void)
{
    const struct timespec moment = {.tv_nsec = 1000000};
    uint64_t until = atomic_load(&taken), seen = atomic_load(&gone);
    for (int ms = 0, still = 0; seen < until && ms < FLUSH_MS && still < FLUSH_STILL_MS; ms++) {
        nanosleep(&moment, NULL);
        uint64_t at = atomic_load(&gone);
        still = at == seen ? still + 1 : 0;
        seen = at;
    }
}

/* The last lines tell why. */
static void on_fault(int signum)
{
    log_queue_flush();
    signal(signum, SIG_DFL);
    raise(signum);
}

static void flush_at_faults(void)
{
    static const int faults[] = {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL};
    for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
        struct sigaction now;
        sigaction(faults[i], NULL, &now);
        if (now.sa_handler == SIG_DFL) /* else a sanitizer's */
            signal(faults[i], on_fault);
    }
}

void log_queue_open(void)
{
    pthread_t thread;
    FILE *stream = fopencookie(NULL, "w", (cookie_io_functions_t){.write = take});
    if (stream == NULL || thread_start(&thread, run, NULL) != 0)
        return; /* then whoever writes waits */
    pthread_detach(thread);
    /* take() needs whole lines. Without a buffer, glibc may hand over 128 bytes at a time. */
    static char line[LINE_BYTES];
    setvbuf(stream, line, _IOLBF, sizeof line);
    stderr = stream;
    atexit(log_queue_flush);
    flush_at_faults();
}
