/* Small files: new ones, or new text for old ones, that must be there, whole, after a power loss;
 * and whole ones read. */
#ifndef LIB_SYSTEM_FILE_H
#define LIB_SYSTEM_FILE_H

#include <sys/types.h>

#include "lib/base/bytes.h"

/* Writes all of the text to an open file. After a failure, errno says why. */
bool file_write_all(int fd, struct bytes text);

/* Creates the file with exactly this mode, writes it, syncs it and its directory. Never overwrites:
 * false with errno EEXIST. On any other failure nothing is left behind, and errno says why. */
bool file_create(const char *path, mode_t mode, struct bytes text);

/* Puts the text in the place of what an existing file has; whoever reads meanwhile gets one or the
 * other, whole. Mode and owner stay. False: it is as it was, and errno says why. */
bool file_replace(const char *path, struct bytes text);

/* Creates the file with this mode, or replaces it as file_replace() does. A crash leaves either the
 * earlier state or the whole text. After a failure, errno says why. */
bool file_put(const char *path, mode_t mode, struct bytes text);

/* Creates a directory with this mode, and its missing parents with mode 0755. It is no error if the
 * directory exists. After a failure, errno says why. */
bool file_make_directories(const char *path, mode_t mode);

/* Appends the bytes of a regular file or pipe to `out`. False, with what, where, what to do in
 * `why` (512 bytes), if it cannot be read or has more than max bytes. `what`: "the cluster file".
 */
bool file_read(const char *path, size_t max, const char *what, struct writer *out, char *why,
               size_t why_size);

#endif
