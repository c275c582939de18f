/* `assent node replace` and `assent datacenter replace`. */
#include "tools/cli/subcommands.h"

#include "tools/cli/cluster/history.h"
#include "tools/cli/tasks/growth.h"

enum { OPTION_DATACENTER = 256 };

struct replace_call {
    struct growth growth; /* It comes first, so that the plan can find the rest. */
    const char *datacenter;
};

static const struct argp_option node_options[] = {
    {"datacenter", OPTION_DATACENTER, "NAME", 0,
     "The datacenter of the new node (default: that of the old one)", 0},
    CHANGE_CALLS_OPTION,
    CHANGE_LOSS_OPTION,
    CHANGE_WAIT_OPTION,
    INTAKE_OPTIONS,
    {0},
};

static const struct argp_option datacenter_options[] = {
    CHANGE_CALLS_OPTION, CHANGE_LOSS_OPTION, CHANGE_WAIT_OPTION, INTAKE_OPTIONS, {0}};

static int option(struct command_call *call, int key, char *arg)
{
    struct replace_call *own = call->own;
    int rc;
    if (intake_option(&own->growth.intake, &own->growth.change, key, arg, key == OPTION_DATACENTER,
                      &rc))
        return rc;
    own->datacenter = arg;
    if (!cluster_name_valid(own->datacenter))
        return command_fail(EX_USAGE, "--datacenter: '%.80s' is not a valid name", arg);
    return 0;
}

static int plan_target(const struct planning *p, const struct target *t)
{
    const struct change *c = p->change;
    const bool wants_node = c->call->command == &command_node_replace;
    const struct cluster_node *node = cluster_node_named(c->before, t->name);
    const bool is_node = node != NULL, can_move = !is_node || node->database.dialect == SQL_NONE;
    const int before = p->intake->newcomers;
    if (!cluster_has_place(c->before, t->name) && wants_node && history_has_removal(c, t->name, 0))
        return 0; /* An earlier run has replaced it. */
    if (!cluster_has_place(c->before, t->name) || is_node != wants_node)
        return task_fail(c, EX_USAGE,
                         "the cluster has no %s %s: run 'assent status' to see the names",
                         wants_node ? "node" : "datacenter", t->name);
    const int rc = newcomers_replace(p, t, false);
    if (rc == 0 && p->intake->newcomers == before)
        fprintf(stderr, "%s is running%s. To replace it all the same, stop it%s\n", t->name,
                t->host[0] == '\0' ? "" : " at that address",
                can_move ? " or give another address" : "");
    return rc;
}

static int plan(const struct planning *p, struct growth *g)
{
    const struct replace_call *own = (const struct replace_call *)g;
    const struct command_call *call = p->change->call;
    int rc = 0;
    for (int i = 0; rc == 0 && i < call->words; i++) {
        struct target t;
        if ((rc = target_parse(p->change, call->word[i], false, &t)) == 0)
            rc = plan_target(p, &t);
    }
    for (int i = 0; own->datacenter != NULL && i < p->intake->newcomers; i++)
        snprintf(p->intake->newcomer[i].datacenter, NAME_BYTES_MAX + 1, "%s", own->datacenter);
    return rc;
}

static int run(struct command_call *call)
{
    return growth_run(call->own, call, plan);
}

const struct command command_node_replace = {
    .name = "node replace",
    .words = "NAME[=ADDRESS]...",
    .words_min = 1,
    .words_max = -1,
    .summary = "Replace a node that has lost its disk or its machine",
    .detail =
        "ADDRESS is that of the new machine, as HOST or HOST:PORT. Without it, the new node gets "
        "the address of the old one. The command shows the change, prints an 'assent join' command "
        "for the machine, and waits until the new node has taken over. A participant that stores "
        "keys gets a new name, such as ams-p2 for ams-p. The old node may still be running if the "
        "new one has another address, unless it is a database or service participant. If you "
        "interrupt the command, run it again to continue.",
    .connects = true,
    .options = node_options,
    .option = option,
    .own_size = sizeof(struct replace_call),
    .run = run,
};

const struct command command_datacenter_replace = {
    .name = "datacenter replace",
    .words = "NAME[=ADDRESS]...",
    .words_min = 1,
    .words_max = -1,
    .summary = "Replace all nodes of a datacenter",
    .detail = "With ADDRESS, all nodes of the datacenter are replaced by new ones on that machine, "
              "except those already running there. Without it, each node that does not answer is "
              "replaced at its own address. Otherwise the command works as 'assent node replace' "
              "does. A majority of the coordinators must be running; if it is lost, use 'assent "
              "cluster recover'.",
    .connects = true,
    .options = datacenter_options,
    .option = option,
    .own_size = sizeof(struct replace_call),
    .run = run,
};
