#include "chaos/cluster/program.h"

#include <glob.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/bytes.h"
#include "lib/system/process.h"

/* Distributions keep the servers' programs out of a user's PATH. */
#define SERVER_PLACES                                                                              \
    "/usr/sbin:/usr/libexec:/usr/lib/postgresql/*/bin:/usr/pgsql-*/bin:/usr/local/pgsql/bin"

extern char **environ;

static char *format_list(const char *format, va_list args) __attribute__((format(printf, 1, 0)));

static char *format_list(const char *format, va_list args)
{
    char *text;
    if (vasprintf(&text, format, args) < 0)
        abort();
    return text;
}

char *format_text(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    char *text = format_list(format, args);
    va_end(args);
    return text;
}

void words_add(struct words *w, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    w->word = xrealloc(w->word, ((size_t)w->n + 2) * sizeof *w->word);
    w->word[w->n++] = format_list(format, args);
    w->word[w->n] = NULL;
    va_end(args);
}

static void add_separated(struct words *w, const char *text, const char *between)
{
    while (*(text += strspn(text, between)) != '\0') {
        size_t len = strcspn(text, between);
        words_add(w, "%.*s", (int)len, text);
        text += len;
    }
}

void words_add_all(struct words *w, const char *text)
{
    add_separated(w, text, " ");
}

void words_free(struct words *w)
{
    for (int i = 0; i < w->n; i++)
        free(w->word[i]);
    free(w->word);
    *w = (struct words){0};
}

char **program_environment(const struct program *p)
{
    const struct words *own = &p->variables;
    size_t inherited = 0, n = 0;
    while (environ[inherited] != NULL)
        inherited++;
    char **env = xcalloc(inherited + (size_t)own->n + 1, sizeof *env);
    for (size_t i = 0; i < inherited; i++) {
        bool is_replaced = false;
        for (int k = 0; k < own->n; k++)
            is_replaced |= strncmp(environ[i], own->word[k], strcspn(own->word[k], "=") + 1) == 0;
        if (!is_replaced)
            env[n++] = environ[i];
    }
    for (int k = 0; k < own->n; k++)
        if (own->word[k][strcspn(own->word[k], "=") + 1] != '\0')
            env[n++] = own->word[k];
    return env;
}

/* Of several versions, it takes the newest. */
static bool find_in(struct program *p, const char *place, const char *name)
{
    glob_t found;
    const char *best = NULL;
    char *pattern = format_text("%s/%s", place, name);
    const bool exists = place[0] == '/' && glob(pattern, 0, NULL, &found) == 0;
    for (size_t i = 0; exists && i < found.gl_pathc; i++)
        if (access(found.gl_pathv[i], X_OK) == 0 &&
            (best == NULL || strverscmp(found.gl_pathv[i], best) > 0))
            best = found.gl_pathv[i];
    const bool is_found = best != NULL;
    if (is_found)
        words_add(&p->argv, "%s", best);
    if (exists)
        globfree(&found);
    free(pattern);
    return is_found;
}

bool program_find(struct program *p, const char *names)
{
    struct words places = {0}, wanted = {0};
    const char *path = getenv("PATH");
    bool is_found = false;
    add_separated(&places, path == NULL ? "/usr/bin" : path, ":");
    add_separated(&places, SERVER_PLACES, ":");
    words_add_all(&wanted, names);
    for (int i = 0; i < wanted.n; i++)
        for (int k = 0; k < places.n && !is_found; k++)
            is_found = find_in(p, places.word[k], wanted.word[i]);
    words_free(&places);
    words_free(&wanted);
    return is_found;
}

bool program_find_sibling(struct program *p, const char *name)
{
    char path[PATH_MAX];
    if (!process_sibling(name, path, sizeof path)) {
        fprintf(stderr,
                "assent-chaos: %s is not beside this program; install its package, or run 'make "
                "deps all'\n",
                name);
        return false;
    }
    words_add(&p->argv, "%s", path);
    return true;
}

void program_free(struct program *p)
{
    words_free(&p->argv);
    words_free(&p->variables);
    free(p->dir);
    free(p->log);
    *p = (struct program){0};
}
