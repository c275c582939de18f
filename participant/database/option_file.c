#include "participant/database/option_file.h"

#include <ctype.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "lib/base/utf8.h"
#include "lib/system/file.h"

#define FILE_BYTES_MAX (1024u * 1024u)
#define FILES_MAX      100 /* This also ends a cycle of includes. */
#define SPACES         " \t\r"
#define PROTOCOL_TCP   1

struct reading {
    struct client_options *out;
    int files;
    bool encrypts, enforces, verifies, tcp;
    bool chooses_tls; /* A file turns TLS on or off. */
    enum mariadb_tls mode;
};

static char *trim(char *text)
{
    text += strspn(text, SPACES);
    for (size_t len = strlen(text); len > 0 && strchr(SPACES, text[len - 1]) != NULL;)
        text[--len] = '\0';
    return text;
}

static bool take_prefix(char **text, const char *prefix)
{
    const bool has = strncmp(*text, prefix, strlen(prefix)) == 0;
    *text += has ? strlen(prefix) : 0;
    return has;
}

/* Removes a comment and quotes from a value that is one word. */
static char *word_of(char *value)
{
    value += strspn(value, "\"'");
    value[strcspn(value, "\"'#" SPACES)] = '\0';
    return value;
}

static bool is_on(char *value)
{
    const char *word = value == NULL ? "1" : word_of(value);
    return strcmp(word, "0") != 0 && strcasecmp(word, "off") != 0 && strcasecmp(word, "false") != 0;
}

static bool *flag_named(struct reading *r, const char *name)
{
    if (strcmp(name, "ssl-verify-server-cert") == 0 || strcmp(name, "tls-verify-peer") == 0)
        return &r->verifies;
    if (strcmp(name, "ssl-enforce") == 0 || strcmp(name, "tls-enforce") == 0)
        return &r->enforces;
    return strcmp(name, "ssl") == 0 ? &r->encrypts : NULL;
}

/* Returns the length of a value up to the first # outside of quotes. */
static size_t before_comment(const char *value)
{
    size_t at = strcspn(value, "#\"'");
    while (value[at] != '\0' && value[at] != '#') {
        const char quote = value[at++];
        while (value[at] != '\0' && value[at] != quote)
            at += value[at] == '\\' && value[at + 1] != '\0' ? 2 : 1;
        at += value[at] == quote;
        at += strcspn(value + at, "#\"'");
    }
    return at;
}

static void pass_on(struct client_options *out, const char *name, char *value)
{
    const size_t len = before_comment(value);
    value[len] = '\0';
    out->names_authority |= strncmp(name, "ssl-ca", 6) == 0 && len > 0;
    writer_format(&out->text, "%s=%s\n", name, trim(value));
}

static bool take_option(struct reading *r, char *line)
{
    char *name = line, *value = NULL, *end = line + strcspn(line, "=#");
    if (*end == '=')
        value = trim(end + 1);
    *end = '\0';
    name = trim(name);
    for (char *c = name; *c != '\0'; c++)
        *c = (char)(*c == '_' ? '-' : tolower((unsigned char)*c));
    take_prefix(&name, "loose-");
    take_prefix(&name, "enable-");
    const bool negated = take_prefix(&name, "skip-") || take_prefix(&name, "disable-");
    bool *flag = flag_named(r, name);
    r->chooses_tls |= flag == &r->encrypts || strcmp(name, "ssl-mode") == 0;
    if (flag != NULL) {
        *flag = !negated && is_on(value);
    } else if (value != NULL && strcmp(name, "ssl-mode") == 0) {
        r->mode = TLS_DEFAULT;
        return mariadb_tls_read(word_of(value), &r->mode);
    } else if (value != NULL && strcmp(name, "protocol") == 0) {
        r->tcp = strcasecmp(word_of(value), "tcp") == 0 || strcmp(value, "1") == 0;
    } else if (value != NULL && !negated) {
        pass_on(r->out, name, value);
    }
    return true;
}

static bool is_own_group(char *line)
{
    static const char *const groups[] = {"client", "client-server", "client-mariadb", "assent"};
    line[strcspn(line, "]")] = '\0';
    for (size_t i = 0; i < sizeof groups / sizeof groups[0]; i++)
        if (strcasecmp(trim(line + 1), groups[i]) == 0)
            return true;
    return false;
}

static bool read_file(struct reading *r, const char *path);

/* As in the servers' own clients, a file that does not exist or is not readable is skipped. */
static bool read_if_there(struct reading *r, const char *path)
{
    return access(path, R_OK) != 0 || read_file(r, path);
}

static bool read_directory(struct reading *r, const char *directory)
{
    char pattern[PATH_MAX];
    glob_t found = {0};
    bool good = true;
    snprintf(pattern, sizeof pattern, "%s/*.cnf", directory);
    const bool any = glob(pattern, 0, NULL, &found) == 0;
    for (size_t i = 0; any && good && i < found.gl_pathc; i++)
        good = read_if_there(r, found.gl_pathv[i]);
    globfree(&found);
    return good;
}

static bool read_lines(struct reading *r, const char *path, char *text)
{
    bool own = false, good = true;
    for (char *line; good && (line = strsep(&text, "\n")) != NULL;) {
        line = trim(line);
        if (take_prefix(&line, "!includedir"))
            good = read_directory(r, trim(line));
        else if (take_prefix(&line, "!include"))
            good = read_if_there(r, trim(line));
        else if (*line == '[')
            own = is_own_group(line);
        else if (own && *line != '\0' && *line != '#' && *line != ';' && !take_option(r, line)) {
            snprintf(r->out->why, sizeof r->out->why, "%.300s has an unknown ssl-mode", path);
            good = false;
        }
    }
    return good;
}

static bool read_file(struct reading *r, const char *path)
{
    struct writer text = {};
    char *why = r->out->why;
    if (++r->files > FILES_MAX) {
        snprintf(why, sizeof r->out->why, "%.300s: option files include more than %d others", path,
                 FILES_MAX);
        return false;
    }
    bool good = file_read(path, FILE_BYTES_MAX, "the option file", &text, why, sizeof r->out->why);
    /* The server compares a password's bytes, so the file is not decoded. */
    const size_t len = text.len;
    writer_u8(&text, 0);
    const struct bytes string = bytes_of_text((char *)text.data);
    if (good && string.len < len) {
        snprintf(why, sizeof r->out->why,
                 "%.300s has zero bytes: convert it, for example with 'iconv -f UTF-16 -t UTF-8'",
                 path);
        good = false;
    }
    good = good && read_lines(r, path, (char *)text.data + len - utf8_without_mark(string).len);
    writer_free(&text);
    return good;
}

static bool read_under(struct reading *r, const char *variable, const char *name)
{
    char path[PATH_MAX];
    const char *directory = getenv(variable);
    snprintf(path, sizeof path, "%s/%s", directory == NULL ? "" : directory, name);
    return directory == NULL || read_if_there(r, path);
}

static bool read_standard_files(struct reading *r)
{
    return read_if_there(r, "/etc/my.cnf") && read_if_there(r, "/etc/mysql/my.cnf") &&
           read_under(r, getenv("MARIADB_HOME") != NULL ? "MARIADB_HOME" : "MYSQL_HOME",
                      "my.cnf") &&
           read_under(r, "HOME", ".my.cnf");
}

static void add_path(struct writer *text, const char *name, const char *path)
{
    if (path != NULL)
        writer_format(text, "%s=%s\n", name, path);
}

bool option_file_read(const struct mariadb_url *url, struct client_options *out)
{
    struct reading r = {.out = out};
    *out = (struct client_options){.tls = url->tls, .names_authority = url->ssl_ca != NULL};
    writer_format(&out->text, "[client]\n");
    if (url->defaults_file != NULL && access(url->defaults_file, R_OK) != 0) {
        snprintf(out->why, sizeof out->why, "defaults-file %.300s cannot be read",
                 url->defaults_file);
        return false;
    }
    if (!(url->defaults_file != NULL ? read_file(&r, url->defaults_file) : read_standard_files(&r)))
        return false;
    const enum mariadb_tls flagged = r.verifies   ? TLS_VERIFIED
                                     : r.enforces ? TLS_REQUIRED
                                     : r.encrypts ? TLS_PREFERRED
                                                  : TLS_DEFAULT;
    if (url->socket == NULL) { /* Only the URL can demand TLS on a local socket. */
        out->tls = r.mode > out->tls ? r.mode : out->tls;
        out->tls = flagged > out->tls ? flagged : out->tls;
    }
    add_path(&out->text, "ssl-ca", url->ssl_ca);
    add_path(&out->text, "ssl-cert", url->ssl_cert);
    add_path(&out->text, "ssl-key", url->ssl_key);
    /* Otherwise the library would take "localhost" for the default socket, whatever the port. */
    const bool tcp = url->socket == NULL && (url->port != 0 || r.tcp);
    writer_format(&out->text, "protocol=%d\nreconnect=0\nlocal-infile=0\n", tcp ? PROTOCOL_TCP : 0);
    const bool remote =
        tcp || (url->socket == NULL && url->host != NULL && strcmp(url->host, "localhost") != 0);
    if (out->tls != TLS_DEFAULT || (remote && url->prefers_tls && !r.chooses_tls))
        writer_format(&out->text, "ssl-enforce=1\nssl-verify-server-cert=%d\n",
                      out->tls == TLS_VERIFIED);
    return true;
}
