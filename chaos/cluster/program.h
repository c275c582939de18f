/* A command line with its surroundings, for a process that is not a node (process.h). */
#ifndef CHAOS_CLUSTER_PROGRAM_H
#define CHAOS_CLUSTER_PROGRAM_H

#include <stdbool.h>
#include <sys/types.h>

/* A list of strings that it owns, and that ends with NULL. All zeros is the empty list. */
struct words {
    int n;
    char **word;
};

__attribute__((format(printf, 2, 3))) void words_add(struct words *w, const char *format, ...);
/* Adds the words of a text, which spaces separate. */
void words_add_all(struct words *w, const char *text);
void words_free(struct words *w);

/* It owns its strings, and borrows its descriptors. */
struct program {
    struct words argv;      /* The first word is a path. */
    struct words variables; /* Each NAME=VALUE replaces the harness's own, and NAME= removes it. */
    char *dir;              /* NULL selects the harness's own directory. */
    char *log;              /* The file gets standard error, and standard output by default. */
    int input, output;      /* Each is a descriptor, or 0. Without a log, `output` gets both. */
    uid_t uid;              /* 0 keeps the harness's own user. */
    gid_t gid;
};

/* Returns the environment. The caller frees the array, whose strings are borrowed. */
char **program_environment(const struct program *p);
/* Adds the path of the first of these programs that exists, in PATH or in a usual place of database
 * servers. `names` has spaces between them. Returns false if there is none. */
bool program_find(struct program *p, const char *names);
/* Adds the path of one of Assent's programs. Returns false after saying that it is missing. */
bool program_find_sibling(struct program *p, const char *name);
void program_free(struct program *p);
/* Returns a string that the caller frees. */
__attribute__((format(printf, 1, 2))) char *format_text(const char *format, ...);

#endif
