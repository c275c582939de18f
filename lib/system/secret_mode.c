#include "lib/system/secret_mode.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

mode_t secret_mode(mode_t mode)
{
    const char *trust = secure_getenv("ASSENT_TRUST_GROUP");
    return mode & (trust != NULL && strcmp(trust, "1") == 0 ? 0707 : 0777);
}

const char *secret_mode_advice(mode_t mode)
{
    return (mode & S_IRWXO) == 0 ? " (or set ASSENT_TRUST_GROUP=1 if you trust the file's group)"
                                 : "";
}
