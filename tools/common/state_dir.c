#include "tools/common/state_dir.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/system/file.h"

/* The XDG Base Directory Specification ignores a relative path in its variables. */
bool state_dir_path(const char *file, bool create, char *out, size_t size)
{
    char dir[PATH_MAX] = "";
    const char *state = getenv("XDG_STATE_HOME"), *home = getenv("HOME");
    if (state != NULL && *state == '/')
        snprintf(dir, sizeof dir, "%s/assent", state);
    else if (home != NULL && *home != '\0')
        snprintf(dir, sizeof dir, "%s/.local/state/assent", home);
    if (*dir == '\0' || (size_t)snprintf(out, size, "%s/%s", dir, file) >= size) {
        errno = *dir == '\0' ? ENOENT : ENAMETOOLONG;
        return false;
    }
    return !create || file_make_directories(dir, 0700);
}
