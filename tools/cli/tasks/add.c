/* `assent node add` and `assent datacenter add`. */
#include "tools/cli/subcommands.h"

#include "tools/cli/tasks/growth.h"

enum {
    OPTION_DATACENTER = 256,
    OPTION_ROLE,
    OPTION_PREFIX,
    OPTION_DATABASE,
    OPTION_SERVICE,
    OPTION_STANDBY_OF,
    OPTION_COORDINATOR
};

struct add_call {
    struct growth growth; /* It comes first, so that a plan can find the rest. */
    const char *datacenters, *standby_of;
    bool coordinator;
    struct cluster_database database;
};

static const struct argp_option node_options[] = {
    {"datacenter", OPTION_DATACENTER, "NAME,...", 0,
     "The datacenter of the new nodes, or one for each node (required)", 0},
    {"role", OPTION_ROLE, "ROLE", 0, "participant (default) or coordinator", 0},
    {"prefix", OPTION_PREFIX, "PREFIX", 0,
     "Make the participant a replica of this prefix; may be repeated", 0},
    {"database", OPTION_DATABASE, "URL", 0,
     "The participant commits in the database at postgresql://..., mariadb://... or mysql://...",
     0},
    {"standby-of", OPTION_STANDBY_OF, "DATABASE", 0,
     "The participant takes over this database if its owner fails. It uses the same URL, unless "
     "you give --database",
     0},
    {"service", OPTION_SERVICE, "URL", 0,
     "The participant calls the service at http://... or https://...", 0},
    CHANGE_WAIT_OPTION,
    INTAKE_OPTIONS,
    {0},
};

static const struct argp_option datacenter_options[] = {
    {"coordinator", OPTION_COORDINATOR, NULL, 0, "Also add a coordinator to each datacenter", 0},
    {"prefix", OPTION_PREFIX, "PREFIX", 0,
     "Replicate this prefix there; may be repeated (default: those with a participant in every "
     "datacenter that stores keys)",
     0},
    CHANGE_WAIT_OPTION,
    INTAKE_OPTIONS,
    {0},
};

static int add_prefix(struct growth *g, char *text)
{
    g->prefix = xrealloc(g->prefix, (size_t)(g->prefixes + 1) * sizeof *g->prefix);
    const char *why = cluster_prefix_parse(text, &g->prefix[g->prefixes++]);
    return why == NULL ? 0 : command_fail(EX_USAGE, "--prefix: the prefix %s", why);
}

static int option(struct command_call *call, int key, char *arg)
{
    struct add_call *own = call->own;
    int rc;
    if (intake_option(&own->growth.intake, &own->growth.change, key, arg, true, &rc))
        return rc;
    switch (key) {
    case OPTION_DATACENTER:
        own->datacenters = arg;
        return 0;
    case OPTION_STANDBY_OF:
        own->standby_of = arg;
        return 0;
    case OPTION_ROLE:
        own->coordinator = strcmp(arg, "coordinator") == 0;
        return own->coordinator || strcmp(arg, "participant") == 0
                   ? 0
                   : command_fail(EX_USAGE, "--role: give participant or coordinator");
    case OPTION_PREFIX:
        return add_prefix(&own->growth, arg);
    case OPTION_COORDINATOR:
        own->coordinator = true;
        return 0;
    default:
        return newcomers_parse_url(arg, key == OPTION_SERVICE, &own->database);
    }
}

static bool is_as_requested(const struct add_call *own, const struct cluster_node *node,
                            const char *datacenter)
{
    const struct cluster *c = own->growth.change.before;
    bool same = (node->role == ROLE_COORDINATOR) == own->coordinator &&
                (own->standby_of != NULL ? strcmp(node->database.standby_of, own->standby_of) == 0
                                         : node->database.dialect == own->database.dialect) &&
                strcmp(c->datacenter[node->datacenter], datacenter) == 0;
    for (int i = 0; same && i < own->growth.prefixes; i++) {
        const struct placement *p = cluster_place(c, own->growth.prefix[i]);
        same =
            p != NULL && bytes_equal(p->prefix, own->growth.prefix[i]) && draft_lists(p, node->id);
    }
    return same;
}

/* Sets *exists if an earlier run has added the node. */
static int check_new(struct add_call *own, const struct target *t, const char *datacenter,
                     bool *exists)
{
    const struct change *c = &own->growth.change;
    const struct cluster_node *node = cluster_node_named(c->before, t->name);
    *exists = node != NULL;
    if (node == NULL)
        return 0;
    if (cluster_node(change_base(c), node->id) == NULL)
        return task_fail(c, EX_USAGE, "%s is being removed: run 'assent change cancel' to keep it",
                         t->name);
    if (strcmp(node->host, t->host) != 0 || (t->port != 0 && t->port != node->port))
        return task_fail(c, EX_USAGE,
                         "the cluster already has %s, at %s port %u: choose another name, or move "
                         "it with 'assent node replace'",
                         t->name, node->host, node->port);
    if (!is_as_requested(own, node, datacenter))
        return task_fail(c, EX_USAGE,
                         "the cluster already has %s, with another role, datacenter or prefixes: "
                         "choose another name. To change its prefixes, use 'assent prefix set'",
                         t->name);
    own->growth.url = own->database.url;
    node_set_put(&own->growth.redirected, node->id, own->database.url != NULL);
    return 0;
}

static int check_odd(const struct planning *p)
{
    int coordinators = p->change->before->coordinators;
    for (int i = 0; i < p->intake->newcomers; i++)
        coordinators += p->intake->newcomer[i].node.role == ROLE_COORDINATOR;
    return coordinators % 2 == 1
               ? 0
               : task_fail(p->change, EX_USAGE,
                           "the cluster would have %d coordinators, but their number must be odd: "
                           "add two in one command. To move one, use 'assent node replace'",
                           coordinators);
}

/* The list has one datacenter for all nodes, or one for each. */
static int datacenter_of(const struct change *c, const char *list, int index,
                         char out[NAME_BYTES_MAX + 2])
{
    int names = 1;
    for (const char *at = list; *at != '\0'; at++)
        names += *at == ',';
    if (names != 1 && names != c->call->words)
        return task_fail(c, EX_USAGE, "--datacenter: give one name, or one for each node");
    for (int i = 0; names > 1 && i < index; i++)
        list += strcspn(list, ",") + 1;
    snprintf(out, NAME_BYTES_MAX + 2, "%.*s", (int)strcspn(list, ","), list);
    return 0;
}

static int database_of(const struct add_call *own, struct cluster_database *out)
{
    const struct change *c = &own->growth.change;
    *out = own->database;
    if (own->standby_of == NULL)
        return 0;
    const struct cluster_node *first = cluster_node_named(c->before, own->standby_of);
    if (first == NULL || !cluster_has_database(first) || cluster_is_standby(first))
        return task_fail(c, EX_USAGE, "--standby-of: the cluster has no database named '%.80s'",
                         own->standby_of);
    if (out->url == NULL)
        *out = (struct cluster_database){.dialect = first->database.dialect,
                                         .url = first->database.url};
    memcpy(out->standby_of, first->name, sizeof first->name);
    return 0;
}

static int plan_nodes(const struct planning *p, struct growth *g)
{
    struct add_call *own = (struct add_call *)g;
    const struct command_call *call = p->change->call;
    struct cluster_database database;
    int rc = database_of(own, &database);
    for (int i = 0; rc == 0 && i < call->words; i++) {
        char datacenter[NAME_BYTES_MAX + 2];
        struct target t;
        bool exists;
        if ((rc = target_parse(p->change, call->word[i], true, &t)) != 0 ||
            (rc = datacenter_of(p->change, own->datacenters, i, datacenter)) != 0 ||
            (rc = check_new(own, &t, datacenter, &exists)) != 0 || exists)
            continue;
        intake_add_machine(p->intake, t.name);
        rc = newcomers_add(p, &t, t.name, own->coordinator ? ROLE_COORDINATOR : ROLE_PARTICIPANT,
                           datacenter, &database);
    }
    if (rc == 0)
        newcomers_check_databases(p);
    return rc == 0 ? check_odd(p) : rc;
}

static int plan_datacenter(const struct planning *p, const struct target *t, bool coordinator)
{
    char name[NAME_BYTES_MAX + 3];
    const struct cluster *before = p->change->before;
    for (const struct cluster_node *n = before->node; n < before->node + before->nodes; n++)
        if (strcmp(before->datacenter[n->datacenter], t->name) == 0 &&
            strcmp(n->host, t->host) == 0)
            return 0; /* An earlier run has added it. */
    for (const struct cluster_node *n = before->node; n < before->node + before->nodes; n++)
        if (strcmp(before->datacenter[n->datacenter], t->name) == 0)
            return task_fail(p->change, EX_USAGE,
                             "the cluster already has the datacenter %s: use 'assent node add' to "
                             "add a machine to it, or 'assent datacenter replace'",
                             t->name);
    intake_add_machine(p->intake, t->name);
    snprintf(name, sizeof name, "%s-c", t->name);
    const int rc = coordinator ? newcomers_add(p, t, name, ROLE_COORDINATOR, t->name, NULL) : 0;
    snprintf(name, sizeof name, "%s-p", t->name);
    return rc == 0 ? newcomers_add(p, t, name, ROLE_PARTICIPANT, t->name, NULL) : rc;
}

static int plan_datacenters(const struct planning *p, struct growth *g)
{
    const struct command_call *call = p->change->call;
    int rc = 0;
    for (int i = 0; rc == 0 && i < call->words; i++) {
        struct target t;
        if ((rc = target_parse(p->change, call->word[i], true, &t)) == 0)
            rc = plan_datacenter(p, &t, ((const struct add_call *)g)->coordinator);
    }
    return rc == 0 ? check_odd(p) : rc;
}

static int run_node(struct command_call *call)
{
    struct add_call *own = call->own;
    const int kinds = own->coordinator + (own->growth.prefixes > 0) +
                      (own->database.url != NULL || own->standby_of != NULL);
    if (own->datacenters != NULL && kinds <= 1)
        return growth_run(&own->growth, call, plan_nodes);
    growth_free(&own->growth);
    return command_fail(EX_USAGE, "node add: %s",
                        kinds > 1
                            ? "only a participant can store prefixes, or have a database or a "
                              "service, and it can do only one of these"
                            : "say where the node runs, with --datacenter NAME");
}

static int run_datacenter(struct command_call *call)
{
    struct add_call *own = call->own;
    own->growth.shared_prefixes = true;
    return growth_run(&own->growth, call, plan_datacenters);
}

const struct command command_node_add = {
    .name = "node add",
    .words = "NAME=ADDRESS...",
    .words_min = 1,
    .words_max = -1,
    .summary = "Add nodes to a running cluster",
    .detail =
        "ADDRESS is HOST or HOST:PORT. The default port is the first one from 7100 that no node on "
        "that host has. The command shows the change, prints an 'assent join' command for each "
        "node's machine, and waits until the nodes have joined and copied their keys. The number "
        "of coordinators must stay odd, so add them in pairs. If you interrupt the command, run it "
        "again to continue. To correct a URL, repeat the command with the new one.",
    .connects = true,
    .options = node_options,
    .option = option,
    .own_size = sizeof(struct add_call),
    .run = run_node,
};

const struct command command_datacenter_add = {
    .name = "datacenter add",
    .words = "NAME=ADDRESS...",
    .words_min = 1,
    .words_max = -1,
    .summary = "Add datacenters to a running cluster",
    .detail = "Each datacenter gets the participant NAME-p, on the machine at ADDRESS (HOST or "
              "HOST:PORT). The command shows the change, prints an 'assent join' command for each "
              "machine, and waits until the participants have copied their keys. The number of "
              "coordinators must stay odd, so --coordinator needs an even number of datacenters. "
              "If you interrupt the command, run it again to continue.",
    .connects = true,
    .options = datacenter_options,
    .option = option,
    .own_size = sizeof(struct add_call),
    .run = run_datacenter,
};
