#include "lib/daemon/database.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/system/process.h"

int database_choose_program(const struct node_role *role, const struct cluster_node *self,
                            char **argv)
{
    char name[32], path[PATH_MAX];
    if (role->database != NULL || self->database.dialect == SQL_NONE)
        return 0;
    snprintf(name, sizeof name, "assent-%s", sql_dialect_name(self->database.dialect));
    if (!process_is_nohup()) /* or the next program would take this one for nohup */
        signal(SIGHUP, SIG_DFL);
    execvp(process_sibling(name, path, sizeof path) ? path : name, argv);
    const char *kind = self->database.dialect == SQL_SERVICE ? "service" : "database";
    fprintf(stderr,
            "%s: %s is a %s participant and needs the program %s: %s: install that package, "
            "or run 'make deps-%ss %ss'\n",
            role->program, self->name, kind, name, strerror(errno), kind, kind);
    return EX_CONFIG;
}

int database_check(const struct node_role *role, const struct cluster_node *self,
                   const char *data_dir, bool connects)
{
    struct writer problems = {0};
    if (self->database.dialect != (role->database == NULL ? SQL_NONE : role->database->dialect)) {
        fprintf(stderr,
                "%s: %s is another kind of participant: start assent-participant with the active "
                "cluster file (see 'assent map')\n",
                role->program, self->name);
        return EX_CONFIG;
    }
    if (role->database != NULL && role->database->configure != NULL)
        role->database->configure(data_dir, &problems);
    if (connects && role->database != NULL && problems.len == 0)
        role->database->check(self, data_dir, &problems);
    if (problems.len == 0)
        return 0;
    fprintf(stderr, "%s: %s: %s is not ready:\n%.*s", role->program, self->name, self->database.url,
            (int)problems.len, (const char *)problems.data);
    writer_free(&problems);
    return EX_CONFIG;
}
