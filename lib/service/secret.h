/* The secrets with which calls to a service are signed (docs/reference/service-contract.md). */
#ifndef LIB_SERVICE_SECRET_H
#define LIB_SERVICE_SECRET_H

#include "lib/base/bytes.h"
#include "lib/base/limits.h"

#define SERVICE_SECRET_FILE   "service.secret" /* in the participant's data directory */
#define SERVICE_KEY_BYTES_MIN 24u
#define SERVICE_KEY_BYTES_MAX 64u

struct service_secrets {
    uint32_t n;
    struct service_key {
        size_t len;
        uint8_t data[SERVICE_KEY_BYTES_MAX];
    } key[SERVICE_SECRETS_MAX];
};

/* Creates a file with one random secret, and never overwrites one. After a failure, errno says
 * why. */
bool service_secret_create(const char *path);
/* Parses one secret on each line that is not blank. Returns NULL, or a static message. */
const char *service_secrets_parse(struct bytes text, struct service_secrets *out);
/* Reads and parses a file. Returns false with a message in `why`, which has at least 512 bytes. */
bool service_secrets_load(const char *path, struct service_secrets *out, char *why,
                          size_t why_size);

#endif
