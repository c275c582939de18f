/* A child asks the kernel to be killed when the thread that made it ends (PR_SET_PDEATHSIG): the
 * thread, not the process. So all children are made by one thread, which lives as long as the
 * process. */
#include "chaos/cluster/process.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/close_range.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "chaos/cluster/descendants.h"
#include "chaos/preload/slow_disk.h"
#include "lib/base/bytes.h"
#include "lib/base/text.h"
#include "lib/system/thread.h"

#define STOP_WAIT_MS   10000
#define STOP_POLL_MS   20
#define EXEC_FAILED    127
#define LOG_TAIL_BYTES 1500
#define LOG_TAIL_LINES 8

extern char **environ;

/* ---- making children ---- */

struct spawn {
    char *const *argv;
    char *const *env;
    const char *log; /* NULL: what it writes to stdout is dropped, its stderr is ours */
    const struct program *program; /* It has further settings, or is NULL. */
    pid_t pid;
    int error; /* 0, or an errno */
    bool done;
};

static struct {
    pthread_once_t once;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    struct spawn *wanted;
} spawner = {PTHREAD_ONCE_INIT, PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, NULL};

/* In the child, until it is another program: only what may be called after fork() in a process of
 * several threads. Writes an errno to `told` if it fails. */
_Noreturn static void become(const struct spawn *s, pid_t parent, int null, int out, int told)
{
    sigset_t none;
    sigemptyset(&none);
    static const struct program usual;
    const struct program *how = s->program == NULL ? &usual : s->program;
    /* A change of the user would cancel the signal. */
    bool good = how->uid == 0 ||
                (setgroups(0, NULL) == 0 && setgid(how->gid) == 0 && setuid(how->uid) == 0);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)
        _exit(EXEC_FAILED);
    /* a session of its own: Ctrl-C is for the harness, which then stops its nodes */
    setsid();
    if (good && (how->dir == NULL || chdir(how->dir) == 0) &&
        (s->program == NULL || signal(SIGPIPE, SIG_DFL) != SIG_ERR) &&
        dup2(how->input != 0 ? how->input : null, STDIN_FILENO) >= 0 &&
        dup2(how->output != 0 ? how->output : out, STDOUT_FILENO) >= 0 &&
        (s->log != NULL ? dup2(out, STDERR_FILENO) >= 0
                        : how->output == 0 || dup2(how->output, STDERR_FILENO) >= 0) &&
        close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC) == 0 &&
        sigprocmask(SIG_SETMASK, &none, NULL) == 0)
        execve(s->argv[0], s->argv, s->env);
    int error = errno;
    if (write(told, &error, sizeof error) < 0)
        _exit(EXEC_FAILED);
    _exit(EXEC_FAILED);
}

static void make_child(struct spawn *s)
{
    int told[2], error = 0;
    pid_t parent = getpid();
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    int out = s->log == NULL ? null : open(s->log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    if (null < 0 || out < 0 || pipe2(told, O_CLOEXEC) != 0) {
        s->error = errno;
    } else {
        s->pid = fork();
        if (s->pid == 0)
            become(s, parent, null, out, told[1]);
        s->error = s->pid < 0 ? errno : 0;
        close(told[1]);
        if (s->error == 0 && read(told[0], &error, sizeof error) == (ssize_t)sizeof error) {
            s->error = error;
            waitpid(s->pid, NULL, 0);
        }
        close(told[0]);
    }
    if (out >= 0 && out != null)
        close(out);
    if (null >= 0)
        close(null);
}

static void *spawner_main(void *arg)
{
    (void)arg;
    pthread_mutex_lock(&spawner.mutex);
    for (;;) {
        while (spawner.wanted == NULL || spawner.wanted->done)
            pthread_cond_wait(&spawner.changed, &spawner.mutex);
        make_child(spawner.wanted);
        spawner.wanted->done = true;
        pthread_cond_broadcast(&spawner.changed);
    }
    return NULL;
}

static void spawner_start(void)
{
    pthread_t thread;
    if (thread_start(&thread, spawner_main, NULL) != 0)
        abort();
    pthread_detach(thread);
}

/* 0 with the child's pid, or an errno. */
static int spawn(char *const argv[], char *const env[], const char *log,
                 const struct program *program, pid_t *pid)
{
    struct spawn s = {.argv = argv, .env = env, .log = log, .program = program};
    pthread_once(&spawner.once, spawner_start);
    pthread_mutex_lock(&spawner.mutex);
    while (spawner.wanted != NULL)
        pthread_cond_wait(&spawner.changed, &spawner.mutex);
    spawner.wanted = &s;
    pthread_cond_broadcast(&spawner.changed);
    while (!s.done)
        pthread_cond_wait(&spawner.changed, &spawner.mutex);
    spawner.wanted = NULL;
    pthread_cond_broadcast(&spawner.changed);
    pthread_mutex_unlock(&spawner.mutex);
    *pid = s.error == 0 ? s.pid : 0;
    return s.error;
}

/* ---- programs ---- */

int process_run(char *const argv[])
{
    pid_t pid;
    int status = 0;
    if (spawn(argv, environ, NULL, NULL, &pid) != 0)
        return -1;
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        ;
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

/* ---- nodes ---- */

#define NODE_VARIABLES 5
#define VARIABLE_BYTES 8400

static bool is_set_among(const char *variable, char own[][VARIABLE_BYTES], int count)
{
    for (int i = 0; i < count; i++)
        if (strncmp(variable, own[i], strcspn(own[i], "=") + 1) == 0)
            return true;
    return false;
}

/* Puts `value` in front of what the variable holds in this process. */
static void prepend(char out[VARIABLE_BYTES], const char *name, const char *value)
{
    const char *inherited = getenv(name);
    snprintf(out, VARIABLE_BYTES, "%s=%s%s%s", name, value, inherited == NULL ? "" : ":",
             inherited == NULL ? "" : inherited);
}

/* Returns this process's environment with the variables that make the node misbehave. */
static char **node_environment(const struct process *p, char own[NODE_VARIABLES][VARIABLE_BYTES])
{
    int count = 0;
    size_t n = 0, kept = 0;
    snprintf(own[count++], VARIABLE_BYTES, "ASSENT_CRASH_AT=%s", p->crash_at);
    snprintf(own[count++], VARIABLE_BYTES, "ASSENT_TEST_CLOCK=%s", p->clock_file);
    if (p->preload[0] != '\0') {
        snprintf(own[count++], VARIABLE_BYTES, SLOW_DISK_VARIABLE "=%s", p->disk_file);
        prepend(own[count++], "LD_PRELOAD", p->preload);
        /* AddressSanitizer otherwise insists on being the first library. */
        prepend(own[count++], "ASAN_OPTIONS", "verify_asan_link_order=0");
    }
    while (environ[n] != NULL)
        n++;
    char **env = xcalloc(n + NODE_VARIABLES + 1, sizeof *env);
    for (size_t i = 0; i < n; i++)
        if (!is_set_among(environ[i], own, count))
            env[kept++] = environ[i];
    for (int i = 0; i < count; i++)
        if (own[i][strcspn(own[i], "=") + 1] != '\0')
            env[kept++] = own[i];
    return env;
}

static bool begin(struct process *p, char *const argv[], char *const env[], const char *log)
{
    int error = spawn(argv, env, log, p->program, &p->pid);
    p->session = p->program == NULL ? 0 : p->pid;
    if (error != 0)
        fprintf(stderr, "assent-chaos: %s: %s\n", argv[0], strerror(error));
    p->running = error == 0;
    return error == 0;
}

bool process_begin(struct process *p, char *const argv[], const char *log)
{
    return begin(p, argv, environ, log);
}

static bool start_node(struct process *p)
{
    char program[4096], log[4200], own[NODE_VARIABLES][VARIABLE_BYTES];
    const char *name = p->role == ROLE_COORDINATOR ? "assent-coordinator" : "assent-participant";
    /* A node that has joined has its own cluster file. */
    char *argv[] = {program,         (char[]){"--node"},
                    p->name,         (char[]){"--data"},
                    p->data_dir,     p->cluster_file[0] == '\0' ? NULL : (char[]){"--cluster"},
                    p->cluster_file, NULL};
    if (!process_sibling(name, program, sizeof program)) {
        fprintf(stderr,
                "assent-chaos: %s is not beside this program; build it with 'make', or install "
                "both in the same directory\n",
                name);
        return false;
    }
    snprintf(log, sizeof log, "%s/log", p->data_dir);
    char **env = node_environment(p, own);
    bool good = begin(p, argv, env, log);
    free(env);
    return good;
}

bool process_start(struct process *p)
{
    if (p->program == NULL)
        return start_node(p);
    process_kill(p); /* Its last start may have left children. */
    char **env = program_environment(p->program);
    bool good = begin(p, p->program->argv.word, env, p->program->log);
    free(env);
    return good;
}

void process_signal(struct process *p, int signal)
{
    if (p->session != 0)
        descendants_signal(p->session, signal);
    else if (process_alive(p))
        kill(p->pid, signal);
}

const char *process_end_text(const struct process *p)
{
    static _Thread_local char text[32];
    const bool exited = WIFEXITED(p->status);
    snprintf(text, sizeof text, "%s %d", exited ? "status" : "signal",
             exited ? WEXITSTATUS(p->status) : WTERMSIG(p->status));
    return text;
}

void process_show_log(const char *log)
{
    char text[LOG_TAIL_BYTES];
    struct writer clean = {0};
    int fd = open(log, O_RDONLY | O_CLOEXEC), lines = 0;
    off_t size = fd < 0 ? 0 : lseek(fd, 0, SEEK_END);
    ssize_t end = size <= 0 ? 0 : pread(fd, text, sizeof text, MAX(0, size - (off_t)sizeof text));
    if (fd >= 0)
        close(fd);
    while (end > 0 && text[end - 1] == '\n')
        end--;
    ssize_t begin = end;
    while (begin > 0 && (text[begin - 1] != '\n' || ++lines < LOG_TAIL_LINES))
        begin--;
    for (ssize_t at = begin, next; at < end; at = next + 1) {
        for (next = at; next < end && text[next] != '\n';)
            next++;
        writer_format(&clean, "  | ");
        text_clean(bytes_of(text + at, (size_t)(next - at)), sizeof text, false, &clean);
        writer_u8(&clean, '\n');
    }
    writer_u8(&clean, '\0');
    fprintf(stderr, "%s  Its output is in %s.\n", (char *)clean.data, log);
    writer_free(&clean);
}

bool process_alive(struct process *p)
{
    if (p->pid != 0 && waitpid(p->pid, &p->status, WNOHANG) == p->pid)
        p->pid = 0;
    p->running = p->pid != 0;
    return p->pid != 0;
}

void process_kill(struct process *p)
{
    if (p->session != 0) {
        if (process_alive(p))
            p->status = SIGKILL;
        descendants_kill(p->session);
        p->pid = p->session = 0;
    }
    if (!process_alive(p))
        return;
    kill(p->pid, SIGKILL);
    while (waitpid(p->pid, &p->status, 0) < 0 && errno == EINTR)
        ;
    p->pid = 0;
    p->running = false;
}

/* False: it had to be killed. */
static bool ends_within(struct process *p, uint32_t bound_ms)
{
    for (uint32_t waited = 0; process_alive(p); waited += STOP_POLL_MS) {
        if (waited >= bound_ms) {
            process_kill(p);
            return false;
        }
        nanosleep(&(struct timespec){0, STOP_POLL_MS * 1000000}, NULL);
    }
    return true;
}

bool process_wait(struct process *p, uint32_t bound_ms)
{
    return ends_within(p, bound_ms) && WIFEXITED(p->status) && WEXITSTATUS(p->status) == 0;
}

/* Waits for one that was told to stop. */
static bool stopped(struct process *p)
{
    if (!ends_within(p, STOP_WAIT_MS)) {
        fprintf(stderr, "assent-chaos: %s did not stop within %d s and was killed; see %s/log\n",
                p->name, STOP_WAIT_MS / 1000, p->data_dir);
        return false;
    }
    if (WIFEXITED(p->status) && WEXITSTATUS(p->status) == 0)
        return true;
    fprintf(stderr, "assent-chaos: %s exited with %s; see %s/log\n", p->name, process_end_text(p),
            p->data_dir);
    return false;
}

bool process_stop_all(struct process *p, int n)
{
    bool good = true;
    bool *told = xcalloc((size_t)n, sizeof *told);
    for (int i = 0; i < n; i++) {
        told[i] = process_alive(&p[i]);
        if (told[i]) {
            kill(p[i].pid, SIGTERM);
            kill(p[i].pid, SIGCONT);
        }
    }
    for (int i = 0; i < n; i++)
        if (told[i] && !stopped(&p[i]))
            good = false;
    free(told);
    return good;
}
