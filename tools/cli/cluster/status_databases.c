#include "tools/cli/cluster/status_databases.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "tools/cli/cluster/receipts.h"
#include "tools/common/show.h"
#include "tools/status/blocks/availability.h"
#include "tools/status/databases.h"

#define COLUMNS "%-*s  %-10s  %-*s  %8s  %8s  "

static void print_row(const struct database_state *d, int width)
{
    char prepared[24] = "-", oldest[COMMAND_TIME_TEXT] = "-";
    if (d->owner->has.database_own_prepared)
        snprintf(prepared, sizeof prepared, "%" PRIu64, d->owner->database_own_prepared);
    if (d->owner->database_own_prepared > 0)
        command_us_text((double)d->owner->database_oldest_ms * 1000, oldest);
    printf(COLUMNS, width, d->name, d->kind, width, d->owner->name, prepared, oldest);
    for (int i = 0, named = 0; i < d->standbys; i++)
        if (d->standby[i].obstacle == NULL)
            printf("%s%s", named++ == 0 ? "" : " or ", d->standby[i].node->name);
    puts(d->ready > 0 ? " can take over" : d->standbys == 0 ? "none" : "none is ready");
}

void status_databases_print_table(const struct cluster_state *state)
{
    struct database_state d;
    size_t width = 0;
    EACH_NODE (node, state)
        if (database_state_of(state, node->id, &d))
            width = MAX(width, MAX(strlen(d.name), strlen(node->name)));
    if (width == 0)
        return;
    width = MAX(width, strlen("database"));
    printf("\n" COLUMNS "standbys\n", (int)width, "database", "kind", (int)width, "owner",
           "prepared", "oldest");
    EACH_NODE (node, state)
        if (database_state_of(state, node->id, &d))
            print_row(&d, (int)width);
}

static void print_obstacles(const struct database_state *d)
{
    for (int i = 0; i < d->standbys; i++)
        if (d->standby[i].obstacle != NULL)
            command_print_line(stdout, "WARNING: %s cannot take over the database %s: %s",
                               d->standby[i].node->name, d->name, d->standby[i].obstacle);
}

static void print_refusals(const struct cluster_state *state)
{
    json_t *all = availability_json(state, RECEIPTS_PREFIX);
    for (size_t i = 0; i < json_array_size(all); i++)
        command_print_line(stdout, "WARNING: %s",
                           json_string_value(json_object_get(json_array_get(all, i), "text")));
    json_decref(all);
}

void status_databases_print(const struct cluster_state *state)
{
    struct database_state d;
    print_refusals(state);
    EACH_NODE (node, state)
        if (database_state_of(state, node->id, &d) && !d.drained)
            print_obstacles(&d);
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
