#include "tools/cli/join/secret.h"

#include <ctype.h>
#include <stdio.h>

#include "lib/system/file.h"
#include "lib/wire/armor.h"
#include "lib/wire/hash.h"

#define SECRET_BYTES_MIN 32u
#define SECRET_BYTES_MAX (1u << 20)

static const char *secret_path(void)
{
    const char *path = getenv(JOIN_SECRET_VARIABLE);
    return path == NULL ? "" : path;
}

bool join_secret_is_set(void)
{
    return *secret_path() != '\0';
}

bool join_secret_token(const char *host, uint16_t port, struct join_token *out, char *why,
                       size_t why_size)
{
    char purpose[300];
    struct writer text = {0};
    bool good = file_read(secret_path(), SECRET_BYTES_MAX, "the join secret", &text, why, why_size);
    while (text.len > 0 && isspace(text.data[text.len - 1]))
        text.len--;
    if (good && text.len < SECRET_BYTES_MIN) {
        snprintf(why, why_size,
                 "%.300s: the join secret has fewer than %u characters: create one with 'openssl "
                 "rand -hex 32'",
                 secret_path(), SECRET_BYTES_MIN);
        good = false;
    }
    if (good) {
        snprintf(purpose, sizeof purpose, "assent join secret %s %u\n", host, port);
        const struct hash hash =
            hash_of((struct bytes[]){bytes_of_text(purpose), writer_view(&text)}, 2);
        memcpy(out->secret, hash.b, sizeof out->secret);
        out->expires_ms = JOIN_SECRET_EXPIRY;
    }
    armor_wipe(&text);
    return good;
}
