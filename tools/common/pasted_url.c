#include "tools/common/pasted_url.h"

#include <ctype.h>
#include <strings.h>

#include "lib/cluster/database_url.h"

#define SPACES " \t\r\n"
#define UNCLEAR                                                                                    \
    "has a password that cannot be separated from the rest: write it as USER:PASSWORD@ or "        \
    "?password=PASSWORD, with %XX for each punctuation mark, and leave out any other secret"

static char *unquote(char *text)
{
    text += strspn(text, SPACES);
    size_t len = strlen(text);
    while (len > 0 && strchr(SPACES, text[len - 1]) != NULL)
        text[--len] = '\0';
    if (len < 2 || strchr("\"'`", *text) == NULL || text[len - 1] != *text)
        return text;
    text[len - 1] = '\0';
    return text + 1;
}

/* A password with an invalid escape was not encoded, so its percent signs are literal. */
static void set_password(struct pasted_url *out, const char *text, bool encoded)
{
    if (*text == '\0')
        return;
    free(out->password);
    out->password = xstrdup(text);
    if (encoded && !database_url_unescape(out->password))
        memcpy(out->password, text, strlen(text) + 1);
}

/* Returns the at sign that precedes the hosts, or NULL. A password that was not encoded can contain
 * any of "@/?", so this is the last one before the options, preferably with a path after it. */
static char *find_end_of_user(char *text)
{
    const char *options = text + strcspn(text, "?");
    const size_t len = (size_t)(options - text) + strcspn(options, "=");
    const char *path = memrchr(text, '/', len);
    char *at = path == NULL ? NULL : memrchr(text, '@', (size_t)(path - text));
    return at != NULL ? at : memrchr(text, '@', len);
}

/* Returns the text from the hosts on. */
static char *copy_user(char *text, struct writer *url, struct pasted_url *out)
{
    char *end = find_end_of_user(text), *colon = text + strcspn(text, ":/?");
    if (end == NULL || (colon < end && *colon != ':'))
        return text;
    *end = '\0';
    if (colon < end)
        set_password(out, colon + 1, true);
    for (const char *c = text; c < colon && c < end; c++)
        writer_raw(url, *c == '@' ? "%40" : c, *c == '@' ? 3 : 1);
    writer_u8(url, '@');
    return end + 1;
}

static const char *password_in(const char *option)
{
    static const char *const names[] = {"password=", "passwd=", "pwd="};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strncasecmp(option, names[i], strlen(names[i])) == 0)
            return option + strlen(names[i]);
    return NULL;
}

/* The path of a socket or a certificate can contain an at sign too. */
static bool ends_with_host(const char *option)
{
    const char *value = option + strcspn(option, "=");
    return strncmp(value, "=/", 2) != 0 && strpbrk(value + strcspn(value, "@"), ":/") != NULL;
}

/* Returns false if an option looks like the end of a password, followed by the host. */
static bool copy_options(char *options, bool encoded, struct writer *url, struct pasted_url *out)
{
    char separator = '?';
    for (const char *option; (option = strsep(&options, "&")) != NULL;) {
        option += strncmp(option, "amp;", 4) == 0 ? 4 : 0; /* The URL comes from an XML file. */
        const char *password = password_in(option);
        if (password != NULL) {
            set_password(out, password, encoded);
        } else if (ends_with_host(option)) {
            return false;
        } else if (*option != '\0') {
            writer_format(url, "%c%s", separator, option);
            separator = '&';
        }
    }
    return true;
}

/* Returns false if a part of the password may have been taken for the host. */
static bool copy_url(char *text, struct writer *url, struct pasted_url *out)
{
    for (char *c = text; *c != '\0' && *c != '/'; c++)
        *c = (char)tolower((unsigned char)*c);
    if (sql_dialect_of(text) == SQL_NONE)
        return true;
    const size_t scheme_len = strcspn(text, "/") + 2;
    writer_raw(url, text, scheme_len);
    char *options = copy_user(text + scheme_len, url, out);
    const char *place = strsep(&options, "?");
    if (out->password != NULL && options != NULL && strchr(place, '/') == NULL &&
        strchr(options, '@') != NULL)
        return false;
    writer_raw(url, place, strlen(place));
    /* MariaDB Connector/J does not decode its options. */
    return copy_options(options, strncmp(text, "jdbc:mariadb", strlen("jdbc:mariadb")) != 0, url,
                        out);
}

const char *pasted_url_take(char *text, struct pasted_url *out)
{
    struct writer argument = {0};
    const size_t len = strlen(text);
    char *name = unquote(text);
    const size_t name_len = strcspn(name, "=:"), url_at = name[name_len] == '=' ? name_len + 1 : 0;
    *out = (struct pasted_url){0};
    writer_raw(&argument, name, url_at);
    const bool clear = copy_url(unquote(name + url_at), &argument, out);
    writer_u8(&argument, 0);
    memset(text, 0, len);
    out->argument = (char *)argument.data;
    out->url = out->argument + url_at;
    return !clear || database_url_has_password(out->url) ? UNCLEAR : database_url_refusal(out->url);
}

void pasted_url_free(struct pasted_url *pasted)
{
    free(pasted->argument);
    free(pasted->password);
}
