#include "tools/gateway/http/access.h"

#include <gnutls/gnutls.h>

#include "lib/system/text_file.h"
#include "tools/gateway/http/listener.h"
#include "lib/wire/hash.h"

#define TOKENS_MAX        256
#define TOKEN_BYTES_LEAST 16
#define TOKEN_CHARACTERS  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~+/="

/* Hashes: the time that comparing them takes tells nothing about a token. */
struct access {
    int tokens;
    struct hash token[TOKENS_MAX];
    enum scope scope[TOKENS_MAX];
};

static const char *const scope_names[] = {"write", "read", "monitor"};

/* Reads what follows a token on its line. Returns SCOPE_NONE if that is no scope. */
static enum scope read_scope(const char *rest)
{
    rest += strspn(rest, " \t\r");
    const struct bytes word = bytes_of(rest, strcspn(rest, " \t\r"));
    enum scope scope = SCOPE_WRITE;
    while (word.len > 0 && scope < SCOPE_NONE &&
           !bytes_equal(word, bytes_of_text(scope_names[scope])))
        scope++;
    return rest[word.len + strspn(rest + word.len, " \t\r")] == '\0' ? scope : SCOPE_NONE;
}

/* NULL, or what is wrong with the line. */
static const char *add_line(struct access *a, const char *line)
{
    line += strspn(line, " \t\r");
    if (*line == '\0' || *line == '#')
        return NULL;
    const struct bytes token = bytes_of(line, strspn(line, TOKEN_CHARACTERS));
    const enum scope scope = read_scope(line + token.len);
    if (scope == SCOPE_NONE)
        return "a token may contain only letters, digits and - . _ ~ + / =, and only write, read "
               "or monitor may follow it";
    if (token.len < TOKEN_BYTES_LEAST)
        return "a token has at least 16 characters, but this one is shorter; generate one with: "
               "openssl rand -hex 16";
    if (a->tokens == TOKENS_MAX)
        return "the file has more than 256 tokens";
    a->scope[a->tokens] = scope;
    a->token[a->tokens++] = hash_of(&token, 1);
    return NULL;
}

struct access *access_load(const char *token_file, char *why, size_t why_size)
{
    struct writer text = {};
    if (!text_file_read(token_file, 1u << 20, "the token file", &text, why, why_size)) {
        writer_free(&text);
        return NULL;
    }
    struct access *a = xcalloc(1, sizeof *a);
    const char *fault = NULL;
    int line = 0;
    writer_u8(&text, 0);
    for (char *rest = (char *)text.data; fault == NULL && rest != NULL; line++)
        fault = add_line(a, strsep(&rest, "\n"));
    writer_free(&text);
    if (fault == NULL)
        return a;
    snprintf(why, why_size, "%s:%d: %s", token_file, line, fault);
    free(a);
    return NULL;
}

int access_token_count(const struct access *a)
{
    return a->tokens;
}

/* The first line with this token counts. */
static enum scope scope_of(const struct access *a, struct bytes token)
{
    const struct hash hash = hash_of(&token, 1);
    for (int i = 0; i < a->tokens; i++)
        if (memcmp(&hash, &a->token[i], sizeof hash) == 0)
            return a->scope[i];
    return SCOPE_NONE;
}

/* Returns what follows the scheme's name, or NULL for another scheme (RFC 9110, section 11.4). */
static const char *credentials_of(const char *authorization, const char *scheme)
{
    const size_t len = strlen(scheme);
    if (strncasecmp(authorization, scheme, len) != 0 || authorization[len] != ' ')
        return NULL;
    return authorization + len + strspn(authorization + len, " ");
}

/* Basic credentials are USER:PASSWORD in base64 (RFC 7617). */
static enum scope scope_of_password(const struct access *a, const char *base64)
{
    gnutls_datum_t encoded = {(uint8_t *)xstrdup(base64), (unsigned)strlen(base64)}, text;
    const int rc = gnutls_base64_decode2(&encoded, &text);
    free(encoded.data);
    if (rc != GNUTLS_E_SUCCESS)
        return SCOPE_NONE;
    const uint8_t *colon = memchr(text.data, ':', text.size), *end = text.data + text.size;
    const enum scope scope =
        colon == NULL ? SCOPE_NONE : scope_of(a, bytes_of(colon + 1, (size_t)(end - colon - 1)));
    gnutls_free(text.data);
    return scope;
}

bool access_check_token(struct request *r, enum scope needed, struct refusal *no)
{
    const struct access *a = r->gateway->access;
    if (a == NULL)
        return true;
    const char *given = request_header(r, "Authorization");
    const char *bearer = given == NULL ? NULL : credentials_of(given, "Bearer");
    const char *basic = given == NULL ? NULL : credentials_of(given, "Basic");
    const enum scope scope = bearer != NULL  ? scope_of(a, bytes_of_text(bearer))
                             : basic != NULL ? scope_of_password(a, basic)
                                             : SCOPE_NONE;
    if (scope != SCOPE_NONE)
        return scope <= needed ||
               refuse(
                   no, 403, "SCOPE",
                   "this request needs a token with the scope %s, but the token has the scope %s",
                   scope_names[needed], scope_names[scope]);
    request_set_header(r, "WWW-Authenticate", "Bearer realm=\"assent\"");
    request_set_header(r, "WWW-Authenticate", "Basic realm=\"assent\"");
    return refuse(no, 401, "TOKEN",
                  "%s; send 'Authorization: Bearer TOKEN', or use a token as the password of Basic "
                  "authentication",
                  given == NULL ? "the request has no token"
                                : "this gateway does not accept the token");
}

/* Returns true if another site cannot have led a browser here under this name (DNS rebinding). */
static bool is_own_name(const struct options *o, const char *authority)
{
    char name[HEAD_AUTHORITY_BYTES];
    struct in_addr address;
    snprintf(name, sizeof name, "%.*s", (int)strcspn(authority, ":"), authority);
    for (int i = 0; i < o->hosts; i++)
        if (strcasecmp(name, o->host[i]) == 0)
            return true;
    return name[0] == '[' || strcasecmp(name, "localhost") == 0 ||
           inet_pton(AF_INET, name, &address) == 1;
}

bool access_check_host(const struct request *r, struct refusal *no)
{
    const struct options *o = &r->gateway->options;
    const char *host = head_host(&r->head);
    if (host == NULL || *host == '\0' || o->token_file != NULL ||
        listener_path(o->listen) != NULL || is_own_name(o, host))
        return true;
    return refuse(no, 403, "HOST",
                  "the host %.100s is not allowed; use localhost or an IP address, or start the "
                  "gateway with --allow-host or --tokens",
                  host);
}

static bool has_value(const struct request *r, const char *header, const char *value)
{
    const char *given = request_header(r, header);
    return given != NULL && strcasecmp(given, value) == 0;
}

/* A proxy may end TLS or rewrite Host, so Origin alone does not identify the gateway's own site. A
 * page cannot set Sec-Fetch-Site, and it cannot set X-Forwarded-Proto without a preflight. */
static bool is_own_origin(const struct request *r, const char *origin)
{
    const struct options *o = &r->gateway->options;
    const char *host = head_host(&r->head), *separator = strstr(origin, "://");
    if (separator == NULL)
        return false;
    const char *authority = separator + strlen("://");
    if (has_value(r, "Sec-Fetch-Site", "same-origin") &&
        (o->token_file != NULL || is_own_name(o, authority)))
        return true;
    const bool tls = o->tls_cert_file != NULL || has_value(r, "X-Forwarded-Proto", "https");
    const char *scheme = tls ? "https://" : "http://";
    return host != NULL && strncasecmp(origin, scheme, strlen(scheme)) == 0 &&
           strcasecmp(authority, host) == 0;
}

bool access_check_origin(struct request *r, struct refusal *no)
{
    const struct options *o = &r->gateway->options;
    const char *origin = request_header(r, "Origin");
    if (origin == NULL)
        return true;
    for (int i = 0; i < o->origins; i++) {
        if (strcasecmp(origin, o->origin[i]) == 0) {
            request_set_header(r, "Access-Control-Allow-Origin", origin);
            request_set_header(r, "Access-Control-Expose-Headers", "*");
            return true;
        }
    }
    return is_own_origin(r, origin) ||
           refuse(no, 403, "ORIGIN",
                  "pages from %.100s may not use this gateway; to allow them, start it with "
                  "--allow-origin",
                  origin);
}

void access_allow_preflight(struct request *r)
{
    if (request_header(r, "Origin") == NULL)
        return;
    request_set_header(r, "Access-Control-Allow-Methods", "GET, PUT, POST, DELETE");
    request_set_header(r, "Access-Control-Allow-Headers", "Authorization, *");
    request_set_header(r, "Access-Control-Max-Age", "600");
}
