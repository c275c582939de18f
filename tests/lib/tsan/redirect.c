/* Redirects the calls of libraries that the thread sanitizer cannot see to calls that it can. All
 * programs of the tsan variant link this file.
 *
 *   - libuv closes descriptors with syscall(), which makes each reuse of one look like a race.
 *   - librdkafka uses C11 threads. The sanitizer crashes in a thread whose start it has missed.
 *
 * In glibc, the types of C11 threads have the same layout as those of POSIX threads. */
#pragma GCC visibility push(default)

#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <threads.h>
#include <unistd.h>

long syscall(long number, ...)
{
    long a[6];
    va_list list;
    va_start(list, number);
    for (int i = 0; i < 6; i++)
        a[i] = va_arg(list, long);
    va_end(list);
    if (number == SYS_close)
        return close((int)a[0]);
    long (*real)(long, ...) = (long (*)(long, ...))dlsym(RTLD_NEXT, "syscall");
    return real(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}

static int result_of(int error)
{
    return error == 0 ? thrd_success : error == ETIMEDOUT ? thrd_timedout : thrd_error;
}

struct start {
    thrd_start_t function;
    void *arg;
    int result;
};

static void *run(void *arg)
{
    struct start *start = arg;
    start->result = start->function(start->arg);
    return start;
}

int thrd_create(thrd_t *thread, thrd_start_t function, void *arg)
{
    struct start *start = malloc(sizeof *start);
    if (start == NULL)
        return thrd_nomem;
    *start = (struct start){.function = function, .arg = arg};
    const int error = pthread_create(thread, NULL, run, start);
    if (error != 0)
        free(start);
    return result_of(error);
}

int thrd_join(thrd_t thread, int *result)
{
    void *start = NULL;
    const int error = pthread_join(thread, &start);
    if (error == 0 && result != NULL)
        *result = ((struct start *)start)->result;
    free(start);
    return result_of(error);
}

void call_once(once_flag *flag, void (*function)(void))
{
    pthread_once((pthread_once_t *)flag, function);
}

int mtx_lock(mtx_t *mutex)
{
    return result_of(pthread_mutex_lock((pthread_mutex_t *)mutex));
}

int mtx_unlock(mtx_t *mutex)
{
    return result_of(pthread_mutex_unlock((pthread_mutex_t *)mutex));
}

int cnd_wait(cnd_t *condition, mtx_t *mutex)
{
    return result_of(pthread_cond_wait((pthread_cond_t *)condition, (pthread_mutex_t *)mutex));
}

int cnd_timedwait(cnd_t *condition, mtx_t *mutex, const struct timespec *until)
{
    return result_of(
        pthread_cond_timedwait((pthread_cond_t *)condition, (pthread_mutex_t *)mutex, until));
}

/* The CLI's signal handler ends the process with _exit(), and cannot join this thread first.
 * librdkafka is not instrumented, so the sanitizer misses its atomic reference counts. */
const char *__tsan_default_suppressions(void); /* NOLINT: the sanitizer defines the name. */
const char *__tsan_default_suppressions(void)
{
    return "thread:command_waiting_begin\ncalled_from_lib:librdkafka.so\n";
}
