/* A library for LD_PRELOAD that delays or blocks a process's durable writes: fsync, fdatasync, and
 * pwrite to a file opened with O_DSYNC. It needs no support from the daemon, so it also works with
 * the daemons of the latest release. */
#include "chaos/preload/slow_disk.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define STEP_MS 5

static struct slow_disk *disk;

__attribute__((constructor)) static void map_control_file(void)
{
    const char *path = getenv(SLOW_DISK_VARIABLE);
    int fd = path == NULL ? -1 : open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return;
    void *map = mmap(NULL, sizeof *disk, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    close(fd);
    if (map == MAP_FAILED)
        return;
    disk = map;
    disk->loaded = 1;
}

static uint32_t delay_ms(void)
{
    return disk == NULL ? 0 : disk->delay_ms;
}

static uint64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* Reads the delay again after each step, so that the call returns as soon as the fault ends. */
static void wait_for_disk(void)
{
    uint64_t begin_ms = now_ms();
    while (now_ms() - begin_ms < delay_ms())
        nanosleep(&(struct timespec){.tv_nsec = STEP_MS * 1000000L}, NULL);
}

int fsync(int fd)
{
    wait_for_disk();
    return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fildes)
{
    wait_for_disk();
    return (int)syscall(SYS_fdatasync, fildes);
}

ssize_t pwrite(int fd, const void *buf, size_t n, off_t offset)
{
    if (delay_ms() > 0 && (fcntl(fd, F_GETFL) & O_DSYNC) != 0)
        wait_for_disk();
    return pwrite64(fd, buf, n, offset);
}
