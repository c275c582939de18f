#include "chaos/config/given_url.h"

#include <string.h>

#include <uriparser/Uri.h>

#include "lib/cluster/cluster.h"
#include "tools/common/pasted_url.h"

#define POSTGRESQL_PORT 5432
#define MARIADB_PORT    3306

static void copy_range(const char *first, const char *end, char out[SCENARIO_URL_BYTES])
{
    snprintf(out, SCENARIO_URL_BYTES, "%.*s", (int)(end - first), first);
}

static bool split(const char *url, struct given_url *out)
{
    char address[SCENARIO_URL_BYTES];
    UriUriA uri;
    /* The options are passed on as they are, and need not follow RFC 3986. */
    const char *options = url + strcspn(url, "?");
    if (uriParseSingleUriExA(&uri, url, options, NULL) != URI_SUCCESS)
        return false;
    const bool complete = uri.scheme.first != NULL &&
                          uri.userInfo.first != uri.userInfo.afterLast && uri.pathHead != NULL &&
                          uri.pathHead->text.first != uri.pathHead->text.afterLast;
    if (complete) {
        copy_range(uri.scheme.first, uri.scheme.afterLast, out->scheme);
        copy_range(uri.userInfo.first, uri.userInfo.afterLast, out->user);
        copy_range(uri.userInfo.afterLast + 1, uri.pathHead->text.first - 1, address);
        copy_range(uri.pathHead->text.first, options, out->database);
        copy_range(options, strchr(options, '\0'), out->options);
    }
    uriFreeUriMembersA(&uri);
    out->is_postgresql = sql_dialect_of(url) == SQL_POSTGRESQL;
    return complete && strstr(out->options, "host") == NULL &&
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
