#include "tools/sinks/kafka_attributes.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/utf8.h"

static struct bytes after(struct bytes b, size_t n)
{
    return bytes_of(b.data + n, b.len - n);
}

static void put_percent(struct writer *out, uint8_t c)
{
    char text[4];
    snprintf(text, sizeof text, "%%%02X", c);
    writer_raw(out, text, 3);
}

static bool is_allowed(uint32_t code)
{
    bool control = code < 0x20 || (code >= 0x7f && code <= 0x9f);
    bool noncharacter = (code >= 0xfdd0 && code <= 0xfdef) || (code & 0xfffe) == 0xfffe;
    return !control && !noncharacter;
}

void attribute_type(struct bytes type, struct writer *out)
{
    if (type.len == 0)
        type = bytes_of_text("assent.event");
    while (type.len > 0) {
        uint32_t code = 0;
        size_t n = utf8_character(type, &code);
        if (n > 0 && is_allowed(code)) {
            writer_raw(out, type.data, n);
        } else {
            put_percent(out, type.data[0]);
            n = 1;
        }
        type = after(type, n);
    }
}

/* ---- URI-references ---- */

static bool is_one_of(uint8_t c, const char *set)
{
    return c != 0 && strchr(set, c) != NULL;
}

/* Takes the text before the first of the delimiters, or all of it. */
static struct bytes take_until(struct bytes *rest, const char *delimiters)
{
    size_t n = 0;
    while (n < rest->len && !is_one_of(rest->data[n], delimiters))
        n++;
    const struct bytes taken = bytes_of(rest->data, n);
    *rest = after(*rest, n);
    return taken;
}

/* Copies a delimiter, if the text begins with it. */
static bool pass(struct bytes *rest, const char *delimiter, struct writer *out)
{
    if (!bytes_has_prefix(*rest, bytes_of_text(delimiter)))
        return false;
    writer_raw(out, delimiter, strlen(delimiter));
    *rest = after(*rest, strlen(delimiter));
    return true;
}

/* Every component allows the unreserved characters, the sub-delimiters and %XX. */
static void put_component(struct bytes b, const char *also, struct writer *out)
{
    for (size_t i = 0; i < b.len; i++) {
        uint8_t c = b.data[i];
        bool escape =
            c == '%' && i + 2 < b.len && isxdigit(b.data[i + 1]) && isxdigit(b.data[i + 2]);
        if (escape || (isascii(c) && isalnum(c)) || is_one_of(c, "-._~!$&'()*+,;=") ||
            is_one_of(c, also))
            writer_u8(out, c);
        else
            put_percent(out, c);
    }
}

static bool is_scheme(struct bytes b)
{
    bool valid = b.len > 0 && isascii(b.data[0]) && isalpha(b.data[0]);
    for (size_t i = 1; valid && i < b.len; i++)
        valid = (isascii(b.data[i]) && isalnum(b.data[i])) || is_one_of(b.data[i], "+-.");
    return valid;
}

static bool is_ipv6_literal(struct bytes host)
{
    char text[INET6_ADDRSTRLEN];
    struct in6_addr address;
    if (host.len < 2 || host.len > sizeof text || host.data[0] != '[' ||
        host.data[host.len - 1] != ']')
        return false;
    snprintf(text, sizeof text, "%.*s", (int)host.len - 2, (const char *)host.data + 1);
    return inet_pton(AF_INET6, text, &address) == 1;
}

/* [USER@]HOST[:PORT] */
static void put_authority(struct bytes b, struct writer *out)
{
    if (b.len > 0 && memchr(b.data, '@', b.len) != NULL) {
        put_component(take_until(&b, "@"), ":", out);
        pass(&b, "@", out);
    }
    size_t port = b.len;
    while (port > 0 && isdigit(b.data[port - 1]))
        port--;
    const struct bytes host =
        bytes_of(b.data, port > 0 && b.data[port - 1] == ':' ? port - 1 : b.len);
    put_component(host, is_ipv6_literal(host) ? "[:]" : "", out);
    put_component(after(b, host.len), ":", out);
}

void attribute_source(struct bytes source, struct writer *out)
{
    struct bytes rest = source;
    const struct bytes scheme = take_until(&rest, ":");
    if (rest.len > 0 && is_scheme(scheme)) {
        writer_raw(out, scheme.data, scheme.len);
        pass(&rest, ":", out);
    } else { /* In the first segment of a relative reference, a colon would end a scheme. */
        rest = source;
        put_component(take_until(&rest, "/?#"), "@", out);
    }
    if ((rest.len == source.len || rest.data[-1] == ':') && pass(&rest, "//", out))
        put_authority(take_until(&rest, "/?#"), out);
    put_component(take_until(&rest, "#"), ":@/?", out);
    if (pass(&rest, "#", out))
        put_component(rest, ":@/?", out);
}
