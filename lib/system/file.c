#include "lib/system/file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define READ_BYTES 65536u

bool file_write_all(int fd, struct bytes text)
{
    for (size_t done = 0; done < text.len;) {
        ssize_t n = write(fd, text.data + done, text.len - done);
        if (n < 0 && errno != EINTR)
            return false;
        if (n > 0)
            done += (size_t)n;
    }
    return true;
}

static bool directory_sync(const char *path)
{
    const char *slash = strrchr(path, '/');
    char *directory = xstrdup(slash == NULL ? "." : path);
    if (slash != NULL) /* keeps the slash of "/file" */
        directory[slash == path ? 1 : slash - path] = '\0';
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    free(directory);
    bool good = fd >= 0 && fsync(fd) == 0;
    int error = errno;
    if (fd >= 0)
        close(fd);
    errno = error;
    return good;
}

bool file_create(const char *path, mode_t mode, struct bytes text)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode & 0600);
    if (fd < 0)
        return false;
    /* fchmod: whatever the umask took away */
    bool good = fchmod(fd, mode) == 0 && file_write_all(fd, text) && fsync(fd) == 0;
    int error = errno;
    if (close(fd) != 0 && good) {
        good = false;
        error = errno;
    }
    if (good && directory_sync(path))
        return true;
    if (good)
        error = errno;
    unlink(path);
    errno = error;
    return false;
}

/* Beside the file itself, where a link leads to one: a rename stays within a directory. */
bool file_replace(const char *path, struct bytes text)
{
    struct stat st;
    char *real = realpath(path, NULL), *beside = NULL;
    bool good = real != NULL && stat(real, &st) == 0;
    if (good) {
        size_t size = strlen(real) + 32;
        beside = xmalloc(size);
        snprintf(beside, size, "%s.%ld.new", real, (long)getpid());
        good = file_create(beside, st.st_mode & 0777, text);
    }
    if (good) {
        /* root may write what belongs to somebody else, who needs it afterwards */
        good = (st.st_uid == geteuid() && st.st_gid == getegid()) ||
               chown(beside, st.st_uid, st.st_gid) == 0 || errno == EPERM;
        good = good && rename(beside, real) == 0;
        int error = errno;
        if (!good)
            unlink(beside);
        errno = error;
        good = good && directory_sync(real);
    }
    int error = errno;
    free(beside);
    free(real);
    errno = error;
    return good;
}

bool file_put(const char *path, mode_t mode, struct bytes text)
{
    const size_t size = strlen(path) + 32;
    char *beside = xmalloc(size);
    snprintf(beside, size, "%s.%ld.new", path, (long)getpid());
    unlink(beside); /* In a container, a process that crashed had the same id. */
    bool good;
    if (access(path, F_OK) == 0) {
        good = file_replace(path, text);
    } else {
        good = file_create(beside, mode, text) && rename(beside, path) == 0 && directory_sync(path);
    }
    const int error = errno;
    if (!good)
        unlink(beside);
    free(beside);
    errno = error;
    return good;
}

bool file_make_directories(const char *path, mode_t mode)
{
    char *part = xstrdup(path);
    for (char *slash = part; *slash != '\0' && (slash = strchr(slash + 1, '/')) != NULL;) {
        *slash = '\0';
        if (slash[1] != '\0' && mkdir(part, 0755) == 0)
            directory_sync(part);
        *slash = '/';
    }
    free(part);
    return mkdir(path, mode) == 0 ? directory_sync(path) : errno == EEXIST;
}

static bool refuse(const char *path, const char *error, const char *what, char *why,
                   size_t why_size)
{
    snprintf(why, why_size, "%s: %s: give the path of %s", path, error, what);
    return false;
}

bool file_read(const char *path, size_t max, const char *what, struct writer *out, char *why,
               size_t why_size)
{
    struct stat st;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0 || S_ISDIR(st.st_mode)) {
        const char *error = fd >= 0 && S_ISDIR(st.st_mode) ? "is a directory" : strerror(errno);
        if (fd >= 0)
            close(fd);
        return refuse(path, error, what, why, why_size);
    }
    size_t begin = out->len;
    ssize_t got;
    for (;;) { /* straight into its place: the stack may be that of a program's small thread */
        writer_reserve(out, READ_BYTES);
        got = read(fd, out->data + out->len, READ_BYTES);
        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0 || out->len - begin > max)
            break;
        out->len += (size_t)got;
    }
    int error = errno;
    close(fd);
    if (got < 0)
        return refuse(path, strerror(error), what, why, why_size);
    if (out->len - begin <= max)
        return true;
    snprintf(why, why_size, "%s: over %zu MiB, which is too large for %s", path, max >> 20, what);
    return false;
}
