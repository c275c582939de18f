#include "lib/cluster/service_url.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/limits.h"

/* Returns the length of the host at the beginning of an authority, or 0. */
static size_t host_length(const char *text)
{
    if (*text != '[')
        return strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");
    const size_t len = strspn(text + 1, "0123456789abcdefABCDEF:.");
    return len > 0 && text[len + 1] == ']' ? len + 2 : 0;
}

const char *service_url_refusal(const char *url)
{
    if (strncmp(url, "http://", strlen("http://")) != 0 &&
        strncmp(url, "https://", strlen("https://")) != 0)
        return "is not a URL that begins with http:// or https://";
    if (strlen(url) > SQL_URL_BYTES_MAX)
        return "has a URL of more than 1024 bytes";
    for (const char *c = url; *c != '\0'; c++)
        if (*c <= ' ' || *c > '~' || strchr("\"\\#", *c) != NULL)
            return "has a space, a quote or another character that must be written as %XX in a URL";
    const char *authority = strstr(url, "//") + 2, *end = authority + strcspn(authority, "/?");
    const char *port = authority + host_length(authority);
    if (memchr(authority, '@', (size_t)(end - authority)) != NULL)
        return "has a user or a password, but every client can read the cluster file: remove them, "
               "and verify the signature of each call instead";
    if (port == authority || (port != end && *port != ':'))
        return "has no valid host in its URL";
    if (port != end && (port + 1 + strspn(port + 1, "0123456789") != end ||
                        strtoul(port + 1, NULL, 10) - 1 >= 65535))
        return "has a port that is not a number from 1 to 65535";
    return NULL;
}
