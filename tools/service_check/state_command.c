#include "tools/service_check/state_command.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/system/clock.h"

#define READ_BYTES 4096
#define POLL_MS    100

/* The command gets a process group of its own, so that a timeout can end all of a pipeline. Returns
 * 0 or an error number. */
static int spawn(const char *command, int output, pid_t *pid)
{
    char shell[] = "/bin/sh", option[] = "-c", *text = xstrdup(command);
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t defaults;
    sigemptyset(&defaults);
    sigaddset(&defaults, SIGPIPE);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigdefault(&attributes, &defaults);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGDEF);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    int error = posix_spawn(pid, shell, &actions, &attributes,
                            (char *[]){shell, option, text, NULL}, environ);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    free(text);
    return error;
}

/* Returns whether the output ended within both limits. */
static bool read_output(int fd, uint64_t deadline_us, size_t max, struct writer *out)
{
    while (clock_now_us() < deadline_us && out->len <= max) {
        if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, POLL_MS) <= 0)
            continue;
        writer_reserve(out, READ_BYTES);
        ssize_t n = read(fd, out->data + out->len, READ_BYTES);
        if (n == 0)
            return true;
        out->len += n > 0 ? (size_t)n : 0;
    }
    return false;
}

static bool wait_for_exit(pid_t pid, uint64_t deadline_us, int *status)
{
    while (waitpid(pid, status, WNOHANG) != pid) {
        if (clock_now_us() >= deadline_us)
            return false;
        usleep(200);
    }
    return true;
}

bool state_command_run(const char *command, uint32_t timeout_ms, size_t max, struct writer *out,
                       char why[PROBLEM_BYTES])
{
    const uint64_t deadline_us = clock_now_us() + (uint64_t)timeout_ms * 1000;
    int ends[2], status = 0;
    pid_t pid = 0;
    if (pipe2(ends, O_CLOEXEC) != 0) {
        snprintf(why, PROBLEM_BYTES, "%s", strerror(errno));
        return false;
    }
    const int error = spawn(command, ends[1], &pid);
    close(ends[1]);
    const bool ended = error == 0 && read_output(ends[0], deadline_us, max, out) &&
                       wait_for_exit(pid, deadline_us, &status);
    close(ends[0]);
    if (error == 0 && !ended) {
        kill(-pid, SIGKILL);
        waitpid(pid, NULL, 0);
    }
    if (error != 0)
        snprintf(why, PROBLEM_BYTES, "%s", strerror(error));
    else if (out->len > max)
        snprintf(why, PROBLEM_BYTES, "it printed more than %zu bytes", max);
    else if (!ended)
        snprintf(why, PROBLEM_BYTES, "it did not finish within --call-timeout");
    else if (WIFSIGNALED(status))
        snprintf(why, PROBLEM_BYTES, "it was ended by signal %d", WTERMSIG(status));
    else
        snprintf(why, PROBLEM_BYTES, "it exited with status %d", WEXITSTATUS(status));
    return ended && status == 0;
}
