/* The password of a participant's database, in a file of the participant's data directory. */
#ifndef LIB_DAEMON_DATABASE_PASSWORD_H
#define LIB_DAEMON_DATABASE_PASSWORD_H

#include <stdbool.h>
#include <stddef.h>

#define DATABASE_PASSWORD_FILE "database.password"

/* Creates or replaces the file. After a failure, errno says why. */
bool database_password_write(const char *dir, const char *password);
/* Sets *out to the password, which the caller frees, or to NULL if there is no file. Returns false
 * with a message in `why` (at least 512 bytes) if the file is unreadable or not private. */
bool database_password_read(const char *dir, char **out, char *why, size_t why_size);

#endif
