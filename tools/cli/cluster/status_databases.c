#include "tools/cli/cluster/status_databases.h"

#include <stdio.h>

#include "tools/common/show.h"
#include "tools/status/databases.h"

static void print_database(const struct database_state *d)
{
    printf("database %s is owned by %s", d->name, d->owner->name);
    for (int i = 0, named = 0; i < d->standbys; i++)
        if (d->standby[i].obstacle == NULL)
            printf("%s%s", named++ == 0 ? "; " : " or ", d->standby[i].node->name);
    puts(d->ready > 0 ? " can take over" : d->standbys == 0 ? ", and has no standby" : "");
    for (int i = 0; i < d->standbys; i++)
        if (d->standby[i].obstacle != NULL)
            command_print_line(stdout, "WARNING: %s cannot take over the database %s: %s",
                               d->standby[i].node->name, d->name, d->standby[i].obstacle);
}

void status_databases_print(const struct cluster_state *state)
{
    struct database_state d;
    EACH_NODE (node, state)
        if (database_state_of(state, node->id, &d))
            print_database(&d);
    EACH_NODE (node, state)
        EACH_ROW (row, &node->database_warning)
            command_print_line(stdout, "WARNING: %s: %s", node->name, row->text);
    status_databases_print_notices(stdout, state);
}

void status_databases_print_notices(FILE *out, const struct cluster_state *state)
{
    EACH_NODE (node, state)
        EACH_ROW (row, &node->database_notice)
            command_print_line(out, "NOTICE: %s: %s", node->name, row->text);
}
