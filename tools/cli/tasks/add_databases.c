/* `assent database add` (docs/guides/shards.md). */
#include "lib/system/text_file.h"
#include "tools/cli/subcommands.h"

#include "tools/cli/tasks/database_list.h"
#include "tools/cli/tasks/growth.h"

struct list_call {
    struct growth growth; /* It comes first, so that a plan can find the rest. */
    struct database_list list;
};

/* A participant that the list asks for, and that the cluster lacks. */
struct wanted {
    char name[NAME_BYTES_MAX + 8];
    struct target at; /* Its name is that of the datacenter. */
    struct cluster_database database;
    bool is_planned;
};

static const struct argp_option options[] = {CHANGE_WAIT_OPTION, INTAKE_OPTIONS, {0}};

static int option(struct command_call *call, int key, char *arg)
{
    struct growth *g = call->own;
    int rc;
    intake_option(&g->intake, &g->change, key, arg, true, &rc);
    return rc;
}

static bool has_participant(const struct cluster *c, const char *database, const char *host)
{
    for (const struct cluster_node *n = c->node; n < c->node + c->nodes; n++)
        if (cluster_has_database(n) && strcmp(cluster_database_name(n), database) == 0 &&
            strcmp(n->host, host) == 0)
            return true;
    return false;
}

static int check_existing(const struct change *c, const struct listed_database *d)
{
    const struct cluster_node *first = cluster_node_named(c->before, d->name);
    if (first == NULL || (cluster_has_database(first) && !cluster_is_standby(first) &&
                          strcmp(first->database.url, d->url) == 0))
        return 0;
    return task_fail(c, EX_USAGE,
                     "the cluster already has %s, but not as this database: choose another name, "
                     "or correct the list. To change a URL, use 'assent database resume --url'",
                     d->name);
}

/* A database that exists keeps its owner. Its standbys get the names NAME-2, NAME-3 and so on. */
static int want(const struct change *c, const struct listed_database *d, struct writer *all)
{
    const bool exists = cluster_node_named(c->before, d->name) != NULL;
    int rc = check_existing(c, d);
    for (int i = exists, number = 1; rc == 0 && i < d->machines; i++) {
        struct wanted w = {.database = {.dialect = sql_dialect_of(d->url), .url = d->url}};
        if ((rc = target_parse(c, d->machine[i], true, &w.at)) != 0 ||
            (exists && has_participant(c->before, d->name, w.at.host)))
            continue;
        snprintf(w.name, sizeof w.name, "%s", d->name);
        while (i > 0 && (strcmp(w.name, d->name) == 0 || cluster_has_place(c->before, w.name)))
            snprintf(w.name, sizeof w.name, "%s-%d", d->name, ++number);
        if (i > 0)
            snprintf(w.database.standby_of, sizeof w.database.standby_of, "%s", d->name);
        writer_raw(all, &w, sizeof w);
    }
    return rc;
}

/* All participants of one host share a token, which has the name of the first. */
static int plan_machine(const struct planning *p, struct wanted *first, const struct wanted *end)
{
    struct target at = first->at;
    int rc = 0;
    intake_add_machine(p->intake, first->name);
    for (struct wanted *w = first; rc == 0 && w < end; w++) {
        if (strcmp(w->at.host, at.host) != 0)
            continue;
        if (strcmp(w->at.name, at.name) != 0)
            return task_fail(p->change, EX_USAGE, "the list puts %s into both %s and %s", at.host,
                             at.name, w->at.name);
        w->is_planned = true;
        rc = newcomers_add(p, &at, w->name, ROLE_PARTICIPANT, at.name, &w->database);
    }
    return rc;
}

/* The list's port is that of its first run, so a later one goes on from the last that it took. */
static void skip_used_ports(const struct cluster *c, struct target *at)
{
    while (at->port != 0 && at->port < UINT16_MAX && draft_node_at(c, at->host, at->port) != NULL)
        at->port++;
}

static int plan(const struct planning *p, struct growth *g)
{
    const struct database_list *list = &((struct list_call *)g)->list;
    struct writer all = {0};
    int rc = 0;
    for (int i = 0; rc == 0 && i < list->n; i++)
        rc = want(p->change, &list->database[i], &all);
    struct wanted *wanted = (struct wanted *)all.data;
    const size_t n = all.len / sizeof *wanted;
    for (size_t i = 0; rc == 0 && i < n; i++) {
        if (wanted[i].is_planned)
            continue;
        skip_used_ports(p->change->before, &wanted[i].at);
        rc = plan_machine(p, &wanted[i], wanted + n);
    }
    writer_free(&all);
    if (rc == 0)
        newcomers_check_databases(p);
    return rc;
}

static int run(struct command_call *call)
{
    char why[512];
    struct list_call *own = call->own;
    struct writer text = {0};
    const char *path = call->word[0];
    int rc = text_file_read(path, DATABASE_LIST_BYTES_MAX, "the list", &text, why, sizeof why)
                 ? 0
                 : command_fail(EX_NOINPUT, "database add: %s", why);
    if (rc == 0 && !database_list_read(writer_view(&text), &own->list, why, sizeof why))
        rc = command_fail(EX_DATAERR, "database add: %.300s: %s", path, why);
    if (rc == 0) {
        writer_raw(&own->growth.intake.signature, text.data, text.len);
        rc = growth_run(&own->growth, call, plan);
    }
    database_list_free(&own->list);
    writer_free(&text);
    return rc;
}

const struct command command_database_add = {
    .name = "database add",
    .words = "FILE",
    .words_min = 1,
    .words_max = 1,
    .summary = "Add a list of databases and their standbys to a running cluster",
    .detail =
        "Each line of FILE has the name of a database, its URL, the machine for its owner, and "
        "one machine for each standby. A machine is DATACENTER=HOST, or DATACENTER=HOST:PORT "
        "with the first port to use. The command shows one change, prints one 'assent join' "
        "command for each machine, and waits until all have joined. It adds only what the "
        "cluster lacks, and removes nothing.",
    .connects = true,
    .options = options,
    .option = option,
    .own_size = sizeof(struct list_call),
    .run = run,
};
