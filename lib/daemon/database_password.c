#include "lib/daemon/database_password.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#include "lib/system/file.h"
#include "lib/system/secret_mode.h"

#define FILE_BYTES_MAX 65536u /* A cloud provider's token can take the place of a password. */

bool database_password_write(const char *dir, const char *password)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/" DATABASE_PASSWORD_FILE, dir);
    return file_put(path, 0600, bytes_of_text(password));
}

bool database_password_read(const char *dir, char **out, char *why, size_t why_size)
{
    char path[PATH_MAX];
    struct stat st = {0};
    struct writer text = {0};
    *out = NULL;
    snprintf(path, sizeof path, "%s/" DATABASE_PASSWORD_FILE, dir);
    if (stat(path, &st) != 0 && errno == ENOENT)
        return true;
    if ((secret_mode(st.st_mode) & 077) != 0) {
        snprintf(why, why_size, "other users have access to %.300s: give it mode 600%s", path,
                 secret_mode_advice(st.st_mode));
        return false;
    }
    if (!file_read(path, FILE_BYTES_MAX, "the password", &text, why, why_size)) {
        writer_free(&text);
        return false;
    }
    while (text.len > 0 && (text.data[text.len - 1] == '\n' || text.data[text.len - 1] == '\r'))
        text.len--;
    writer_u8(&text, 0);
    *out = (char *)text.data;
    return true;
}
