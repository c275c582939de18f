#include "chaos/config/given_url.h"

#include <string.h>

#include "lib/cluster/cluster.h"
#include "tools/common/pasted_url.h"

#define POSTGRESQL_PORT 5432
#define MARIADB_PORT    3306

/* Copies the text before the first of some characters, and returns the rest. */
static const char *take_until(const char *text, const char *ends, char out[SCENARIO_URL_BYTES])
{
    size_t len = strcspn(text, ends);
    snprintf(out, SCENARIO_URL_BYTES, "%.*s", (int)len, text);
    return text + len;
}

static bool split(const char *url, struct given_url *out)
{
    char address[SCENARIO_URL_BYTES];
    const char *rest = take_until(url, ":", out->scheme);
    out->is_postgresql = sql_dialect_of(url) == SQL_POSTGRESQL;
    if (strncmp(rest, "://", 3) != 0)
        return false;
    rest = take_until(rest + 3, "@/?", out->user);
    if (*rest != '@' || out->user[0] == '\0')
        return false;
    rest = take_until(rest + 1, "/?", address);
    if (*rest != '/' || strpbrk(address, ",%") != NULL)
        return false;
    take_until(take_until(rest + 1, "?", out->database), "", out->options);
    return out->database[0] != '\0' && strstr(out->options, "host") == NULL &&
           strstr(out->options, "port=") == NULL && strstr(out->options, "socket") == NULL &&
           cluster_address_parse(address, out->is_postgresql ? POSTGRESQL_PORT : MARIADB_PORT,
                                 out->host, &out->port);
}

const char *given_url_read(const char *text, struct given_url *out)
{
    char copy[SCENARIO_URL_BYTES];
    struct pasted_url pasted;
    *out = (struct given_url){0};
    snprintf(copy, sizeof copy, "%s", text);
    const char *refusal = pasted_url_take(copy, &pasted);
    if (refusal == NULL && !split(pasted.url, out))
        refusal = "must lead to one TCP address: write SCHEME://USER:PASSWORD@HOST:PORT/DATABASE";
    if (refusal == NULL && pasted.password != NULL)
        snprintf(out->password, sizeof out->password, "%s", pasted.password);
    pasted_url_free(&pasted);
    return refusal;
}
