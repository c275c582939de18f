/* Text files that users write. They must be in UTF-8. */
#ifndef LIB_SYSTEM_TEXT_FILE_H
#define LIB_SYSTEM_TEXT_FILE_H

#include "lib/base/bytes.h"

/* Checks the contents of the file at `path`, and removes a byte order mark from them. If they are
 * not UTF-8, it returns false, and `why` names the line and the conversion. */
[[nodiscard]] bool text_file_accept(const char *path, struct writer *text, char *why,
                                    size_t why_size);

/* Calls file_read() and then text_file_accept(). `out` must be empty. */
[[nodiscard]] bool text_file_read(const char *path, size_t max, const char *what,
                                  struct writer *out, char *why, size_t why_size);

#endif
