/* The directory in which commands keep files for the user who runs them. */
#ifndef TOOLS_COMMON_STATE_DIR_H
#define TOOLS_COMMON_STATE_DIR_H

#include <stdbool.h>
#include <stddef.h>

/* Writes the path of a file in $XDG_STATE_HOME/assent or ~/.local/state/assent. With `create`, it
 * also creates the directory. After a failure, errno says why. */
bool state_dir_path(const char *file, bool create, char *out, size_t size);

#endif
