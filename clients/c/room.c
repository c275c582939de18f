#include "clients/c/room.h"

#include <errno.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "clients/c/error.h"

#define DESCRIPTORS 8 /* libuv's pipe, those of a loop, one that is only open for a moment */

assent_status room_for_descriptors(void)
{
    int fd[DESCRIPTORS], n = 0;
    while (n < DESCRIPTORS && (fd[n] = eventfd(0, EFD_CLOEXEC)) >= 0)
        n++;
    int error = n < DESCRIPTORS ? errno : 0;
    for (int i = 0; i < n; i++)
        close(fd[i]);
    if (error == 0)
        return ASSENT_OK;
    return error_set(
        ASSENT_SYSTEM,
        "no file descriptors are left for a handle: %s: close some, or raise the limit (ulimit -n)",
        strerror(error));
}
