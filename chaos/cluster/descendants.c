#include "chaos/cluster/descendants.h"

#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/bytes.h"

struct relative {
    pid_t pid, parent, session;
    bool has_ended;
};

void descendants_adopt(void)
{
    prctl(PR_SET_CHILD_SUBREAPER, 1);
}

/* The line begins with "PID (NAME) STATE PARENT GROUP SESSION", and the name may hold anything. */
static bool read_relative(const char *number, struct relative *out)
{
    char path[300], line[512];
    snprintf(path, sizeof path, "/proc/%s/stat", number);
    FILE *file = number[0] >= '1' && number[0] <= '9' ? fopen(path, "re") : NULL;
    if (file == NULL)
        return false;
    line[fread(line, 1, sizeof line - 1, file)] = '\0';
    fclose(file);
    char *at = strrchr(line, ')');
    if (at == NULL || strlen(at) < sizeof ") S ")
        return false;
    out->pid = (pid_t)strtol(number, NULL, 10);
    out->has_ended = at[strlen(") ")] == 'Z';
    out->parent = (pid_t)strtol(at + strlen(") S "), &at, 10);
    (void)strtol(at, &at, 10);
    out->session = (pid_t)strtol(at, NULL, 10);
    return true;
}

static size_t list_all(struct relative **out)
{
    size_t n = 0;
    DIR *dir = opendir("/proc");
    *out = NULL;
    for (const struct dirent *entry; dir != NULL && (entry = readdir(dir)) != NULL;) {
        *out = xrealloc(*out, (n + 1) * sizeof **out);
        n += read_relative(entry->d_name, &(*out)[n]);
    }
    if (dir != NULL)
        closedir(dir);
    return n;
}

/* Returns their number. They stand at the start of *out, with parents before their children, and
 * the caller frees it. Only descendants of this process qualify, even if an id has been reused. */
static size_t list_family(pid_t child, struct relative **out)
{
    const pid_t self = getpid();
    size_t all = list_all(out), n = 0;
    struct relative *r = *out;
    for (size_t next = 0; next <= n; next++) { /* The parent is this process, or r[next - 1]. */
        for (size_t i = n; i < all; i++) {
            if (next == 0 ? r[i].parent != self || (child != 0 && r[i].session != child)
                          : r[i].parent != r[next - 1].pid)
                continue;
            const struct relative found = r[i];
            r[i] = r[n];
            r[n++] = found;
        }
    }
    return n;
}

void descendants_signal(pid_t child, int signal)
{
    struct relative *r;
    const size_t n = list_family(child, &r);
    for (size_t i = 0; i < n; i++)
        kill(r[i].pid, signal);
    free(r);
}

bool descendants_run(pid_t child)
{
    struct relative *r;
    bool runs = false;
    const size_t n = list_family(child, &r);
    for (size_t i = 0; i < n; i++)
        runs |= !r[i].has_ended;
    free(r);
    return runs;
}

void descendants_kill(pid_t child)
{
    struct relative *r;
    descendants_signal(child, SIGSTOP); /* The list below then includes the latest children. */
    const size_t n = list_family(child, &r);
    for (size_t i = 0; i < n; i++)
        kill(r[i].pid, SIGKILL);
    for (size_t i = 0; i < n; i++) /* The end of a parent makes its children ours. */
        while (waitpid(r[i].pid, NULL, 0) < 0 && errno == EINTR)
            continue;
    free(r);
}
