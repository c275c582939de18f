#include "tools/sinks/redis_address.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <uriparser/Uri.h>

static constexpr int DEFAULT_PORT = 6379;

/* Returns false if the decoded text does not fit, or has a zero byte. */
static bool decode(const char *first, const char *end, char *out, size_t size)
{
    char *text = strndup(first, (size_t)(end - first));
    if (text == NULL)
        return false;
    const char *decoded_end = uriUnescapeInPlaceA(text);
    const bool good =
        decoded_end == text + strlen(text) && (size_t)snprintf(out, size, "%s", text) < size;
    free(text);
    return good;
}

static bool read_number(UriTextRangeA digits, long most, int *out)
{
    const size_t len = (size_t)(digits.afterLast - digits.first);
    if (len == 0 || strspn(digits.first, "0123456789") != len)
        return false;
    const long number = strtol(digits.first, NULL, 10);
    *out = (int)number;
    return number <= most;
}

static const char *read_parts(const UriUriA *uri, struct redis_address *out)
{
    const UriTextRangeA user = uri->userInfo, host = uri->hostText;
    if (user.first != NULL) {
        const char *colon = memchr(user.first, ':', (size_t)(user.afterLast - user.first));
        if (colon == NULL || !decode(user.first, colon, out->user, sizeof out->user) ||
            !decode(colon + 1, user.afterLast, out->password, sizeof out->password))
            return "the text before the @ must be USER:PASSWORD, with special characters written "
                   "as %XX";
    }
    if (host.first == host.afterLast)
        return "the host is missing";
    if (!decode(host.first, host.afterLast, out->host, sizeof out->host))
        return "the host name is invalid";
    if (uri->portText.first != NULL &&
        (!read_number(uri->portText, 65'535, &out->port) || out->port == 0))
        return "the port must be a number from 1 to 65535";
    const UriPathSegmentA *path = uri->pathHead;
    if (uri->query.first != NULL || uri->fragment.first != NULL || path != uri->pathTail ||
        (path != NULL && path->text.first != path->text.afterLast &&
         !read_number(path->text, 1 << 20, &out->db)))
        return "only a / and a database number may follow the address";
    return NULL;
}

const char *redis_address_read(const char *text, struct redis_address *out)
{
    *out = (struct redis_address){.port = DEFAULT_PORT};
    if (strncmp(text, "rediss://", strlen("rediss://")) == 0)
        return "TLS is not supported; use a tunnel such as stunnel, or a private network";
    const bool has_scheme = strncmp(text, "redis://", strlen("redis://")) == 0;
    char *url;
    if (asprintf(&url, "%s%s", has_scheme ? "" : "redis://", text) < 0)
        return "there is not enough memory";
    UriUriA uri;
    const char *fault = "it must be HOST:PORT or redis://[[USER]:PASSWORD@]HOST[:PORT][/DB], with "
                        "special characters written as %XX and an IPv6 address in [ ]";
    if (uriParseSingleUriA(&uri, url, NULL) == URI_SUCCESS) {
        fault = read_parts(&uri, out);
        uriFreeUriMembersA(&uri);
    }
    free(url);
    return fault;
}
