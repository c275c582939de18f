/* Log lines whose reader stands still, closes, has no room, or comes back. Each test gives the
 * process another stderr; the queue in front of it is one for all. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#include <jansson.h>

#include "lib/base/bytes.h"
#include "lib/base/limits.h"
#include "lib/system/log.h"
#include "lib/system/log_queue.h"

/* A pipe in the place of stderr. */
struct pipe_end {
    int saved, fd;
    struct writer text;
};

static struct pipe_end reader_open(void)
{
    int ends[2];
    assert_int_equal(pipe(ends), 0);
    assert_true(fcntl(ends[1], F_SETPIPE_SZ, 4096) >= 0);
    struct pipe_end r = {.saved = dup(STDERR_FILENO), .fd = ends[0]};
    dup2(ends[1], STDERR_FILENO);
    close(ends[1]);
    return r;
}

static void *drain(void *arg)
{
    struct pipe_end *r = arg;
    char part[777];
    for (ssize_t n; (n = read(r->fd, part, sizeof part)) > 0;)
        writer_raw(&r->text, part, (size_t)n);
    return NULL;
}

/* After the last line: the reader gets the end of the file, and stderr is what it was. */
static void reader_end(struct pipe_end *r, pthread_t thread)
{
    log_queue_flush();
    dup2(r->saved, STDERR_FILENO);
    close(r->saved);
    pthread_join(thread, NULL);
    close(r->fd);
    writer_u8(&r->text, 0);
}

/* Takes the next line off *rest: parsed, or NULL after the last one. */
static json_t *next_line(char **rest)
{
    char *line = strtok_r(NULL, "\n", rest);
    if (line == NULL)
        return NULL;
    json_t *object = json_loads(line, JSON_REJECT_DUPLICATES, NULL);
    if (object == NULL)
        fail_msg("not a line of JSON: %.300s", line);
    return object;
}

static int64_t number_of(const json_t *line, const char *name)
{
    return json_integer_value(json_object_get(line, name));
}

static bool is_event(const json_t *line, const char *event)
{
    return strcmp(json_string_value(json_object_get(line, "event")), event) == 0;
}

/* Lines 0, 1, ...: the number of those that came; what is missing is told in its place. */
static int64_t check_numbered(struct pipe_end *r, int64_t *lost)
{
    char *rest = (char *)r->text.data;
    int64_t next = 0, came = 0;
    *lost = 0;
    for (json_t *line; (line = next_line(&rest)) != NULL; json_decref(line)) {
        if (is_event(line, "log.lost")) {
            assert_true(number_of(line, "lines") > 0);
            *lost += number_of(line, "lines");
            next += number_of(line, "lines");
        } else {
            assert_int_equal(number_of(line, "line"), next);
            next++;
            came++;
        }
    }
    writer_free(&r->text);
    return came;
}

static void nobody_waits_for_a_reader_that_stands_still(void **state)
{
    (void)state;
    struct pipe_end r = reader_open();
    int flags = fcntl(STDERR_FILENO, F_GETFL), lines = 0;
    for (size_t bytes = 0; bytes < 4 * LOG_QUEUE_BYTES_MAX; bytes += 60, lines++)
        LOG(LOGGER_INFO, "a.b", lines % 2 == 0 ? "a line for which there is less room" : "line",
            LOG_NUMBER("line", lines));
    log_queue_flush(); /* gives up */
    assert_int_equal(fcntl(STDERR_FILENO, F_GETFL), flags);

    pthread_t thread;
    int64_t lost;
    pthread_create(&thread, NULL, drain, &r);
    log_queue_flush();
    LOG(LOGGER_INFO, "a.b", "the reader is back", LOG_NUMBER("line", lines));
    reader_end(&r, thread);
    int64_t came = check_numbered(&r, &lost);
    assert_true(lost > 0);
    assert_int_equal(came + lost, lines + 1);
}

static void lines_without_a_reader_are_counted(void **state)
{
    (void)state;
    struct pipe_end r = reader_open();
    close(r.fd);
    for (int i = 0; i < 10; i++)
        LOG(LOGGER_INFO, "a.b", "line", LOG_NUMBER("line", i));
    log_queue_flush();
    dup2(r.saved, STDERR_FILENO);
    close(r.saved);

    r = reader_open();
    pthread_t thread;
    int64_t lost;
    pthread_create(&thread, NULL, drain, &r);
    LOG(LOGGER_INFO, "a.b", "another reader", LOG_NUMBER("line", 10));
    reader_end(&r, thread);
    assert_int_equal(check_numbered(&r, &lost), 1);
    assert_int_equal(lost, 10);
}

/* Newer versions of glibc hand over the output of one fprintf() in several pieces. */
static void a_line_that_is_written_in_pieces_stays_whole(void **state)
{
    (void)state;
    struct pipe_end r = reader_open();
    pthread_t thread;
    pthread_create(&thread, NULL, drain, &r);
    fputs("one ", stderr);
    log_queue_flush();
    fputs("line\n", stderr);
    reader_end(&r, thread);
    assert_string_equal((const char *)r.text.data, "one line\n");
    writer_free(&r.text);
}

/* The limit on the size of a file stands for a full disk: both take the first part of a line. */
static void a_line_that_was_cut_off_does_not_spoil_the_next(void **state)
{
    (void)state;
    FILE *file = tmpfile();
    int saved = dup(STDERR_FILENO);
    struct rlimit before, small;
    getrlimit(RLIMIT_FSIZE, &before);
    small = (struct rlimit){.rlim_cur = 40, .rlim_max = before.rlim_max};
    dup2(fileno(file), STDERR_FILENO);
    setrlimit(RLIMIT_FSIZE, &small);
    LOG(LOGGER_INFO, "a.b", "line", LOG_NUMBER("line", 0));
    log_queue_flush();
    setrlimit(RLIMIT_FSIZE, &before);
    LOG(LOGGER_INFO, "a.b", "line", LOG_NUMBER("line", 1));
    log_queue_flush();
    dup2(saved, STDERR_FILENO);
    close(saved);

    char text[1000] = {0}, *rest = NULL;
    rewind(file);
    assert_true(fread(text, 1, sizeof text - 1, file) > 40);
    fclose(file);
    assert_int_equal(strlen(strtok_r(text, "\n", &rest)), 40);
    json_t *lost = next_line(&rest), *line = next_line(&rest);
    assert_true(is_event(lost, "log.lost"));
    assert_int_equal(number_of(lost, "lines"), 1);
    assert_int_equal(number_of(line, "line"), 1);
    assert_null(next_line(&rest));
    json_decref(lost);
    json_decref(line);
}

#define WRITERS 4
#define LINES   500

static void *write_lines(void *arg)
{
    char text[1000];
    memset(text, 'a' + *(int *)arg, sizeof text - 1);
    text[sizeof text - 1] = '\0';
    for (int i = 0; i < LINES; i++) {
        LOG(LOGGER_INFO, "a.b", "line", LOG_NUMBER("writer", *(int *)arg), LOG_NUMBER("line", i),
            LOG_TEXT("1", text), LOG_TEXT("2", text), LOG_TEXT("3", text), LOG_TEXT("4", text),
            LOG_TEXT("5", text));
        if (i % 20 == 0)
            log_queue_flush(); /* so that nothing is lost */
    }
    return NULL;
}

/* Through a small non-blocking pipe, and each line is larger than what a pipe takes whole. */
static void lines_of_several_threads_do_not_mix(void **state)
{
    (void)state;
    int number[WRITERS], next[WRITERS] = {0};
    pthread_t writer[WRITERS], thread;
    struct pipe_end r = reader_open();
    assert_int_equal(fcntl(STDERR_FILENO, F_SETFL, O_NONBLOCK), 0);
    pthread_create(&thread, NULL, drain, &r);
    for (int i = 0; i < WRITERS; i++) {
        number[i] = i;
        pthread_create(&writer[i], NULL, write_lines, &number[i]);
    }
    for (int i = 0; i < WRITERS; i++)
        pthread_join(writer[i], NULL);
    reader_end(&r, thread);

    char *rest = (char *)r.text.data;
    for (json_t *line; (line = next_line(&rest)) != NULL; json_decref(line)) {
        int i = (int)number_of(line, "writer");
        assert_int_equal(number_of(line, "line"), next[i]++);
        char all[2] = {(char)('a' + i), '\0'};
        for (const char *name = "12345"; *name != '\0'; name++) {
            const json_t *text = json_object_get(line, (char[]){*name, '\0'});
            assert_int_equal(strspn(json_string_value(text), all), 999);
        }
    }
    for (int i = 0; i < WRITERS; i++)
        assert_int_equal(next[i], LINES);
    writer_free(&r.text);
}

/* ---- the end of a process; before this one has a queue ---- */

static void end_by_exit(void)
{
    exit(7);
}

static void end_by_abort(void)
{
    fputs("a last word\n", stderr);
    abort();
}

static void end_by_fault(void)
{
    raise(SIGSEGV);
}

/* A child that writes 100 lines and ends: its status, and what was read in `r`, unless nobody does.
 */
static int child(void (*end)(void), bool read_it, struct pipe_end *r)
{
    *r = reader_open();
    pid_t pid = fork();
    if (pid == 0) {
        struct rlimit none = {0, 0};
        setrlimit(RLIMIT_CORE, &none);
        signal(SIGSEGV, SIG_DFL); /* cmocka has a handler for it */
        log_queue_open();
        for (int i = 0; i < 100; i++)
            LOG(LOGGER_INFO, "a.b", "line", LOG_NUMBER("line", i));
        end();
    }
    dup2(r->saved, STDERR_FILENO);
    close(r->saved);
    if (read_it)
        drain(r);
    int status;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    close(r->fd);
    writer_u8(&r->text, 0);
    return status;
}

static void the_last_lines_of_a_process_appear(void **state)
{
    (void)state;
    struct pipe_end r;
    int64_t lost;
    int status = child(end_by_exit, true, &r);
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) == 7);
    assert_int_equal(check_numbered(&r, &lost), 100);
    status = child(end_by_abort, true, &r);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
    char *last = strstr((char *)r.text.data, "a last word\n");
    assert_non_null(last);
    *last = '\0';
    assert_int_equal(check_numbered(&r, &lost), 100);
    status = child(end_by_fault, true, &r);
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGSEGV);
    assert_int_equal(check_numbered(&r, &lost), 100);
#endif
    writer_free(&r.text);
}

static void a_process_ends_though_nobody_reads(void **state)
{
    (void)state;
    struct pipe_end r;
    int status = child(end_by_exit, false, &r);
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) == 7);
    writer_free(&r.text);
    status = child(end_by_abort, false, &r);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
    writer_free(&r.text);
}

int main(void)
{
    setenv("ASSENT_LOG", "json", 1);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN);
    const struct CMUnitTest ends[] = {
        cmocka_unit_test(the_last_lines_of_a_process_appear),
        cmocka_unit_test(a_process_ends_though_nobody_reads),
    };
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nobody_waits_for_a_reader_that_stands_still),
        cmocka_unit_test(lines_without_a_reader_are_counted),
        cmocka_unit_test(a_line_that_is_written_in_pieces_stays_whole),
        cmocka_unit_test(a_line_that_was_cut_off_does_not_spoil_the_next),
        cmocka_unit_test(lines_of_several_threads_do_not_mix),
    };
    int failed = cmocka_run_group_tests_name("the end of a process", ends, NULL, NULL);
    log_queue_open();
    return failed + cmocka_run_group_tests_name("log queue", tests, NULL, NULL);
}
