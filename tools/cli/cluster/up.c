/* `assent up`: chooses the nodes of a directory, and runs them with the directory's gateway, if it
 * has one. If one of the nodes is already running, nothing is started. */
#include "tools/cli/cluster/up.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/cluster/cluster.h"
#include "lib/daemon/active_file.h"
#include "lib/storage/sqlite/store_file.h"
#include "tools/cli/cluster/provision.h"
#include "tools/cli/cluster/runner.h"
#include "tools/cli/join/local.h"
#include "tools/cli/subcommands.h"

#define PATH_BYTES 4096

enum { OPTION_ONLY = 256, OPTION_DATABASE, OPTION_BASE_PORT, OPTION_GATEWAY_PORT };

struct up_node {
    const struct cluster_node *node;
    struct cluster *own_file; /* Of a node that has joined; others use the directory's file. */
};

struct up_call {
    int only;
    const char **only_name;
    struct provision provision;

    const char *dir;
    struct cluster *cluster; /* NULL if the directory has no cluster.yaml. */
    int nodes;
    struct up_node *node;
};

static const struct argp_option options[] = {
    {"database", OPTION_DATABASE, "[NAME=]URL", 0,
     "Commit in this PostgreSQL, MariaDB or MySQL database; may be repeated. The URL may contain "
     "the password",
     0},
    {"gateway-port", OPTION_GATEWAY_PORT, "PORT", 0,
     "Run a gateway on this local port, now and at later starts (default with --database: 7080)",
     0},
    {"base-port", OPTION_BASE_PORT, "PORT", 0,
     "The first port for the nodes of a new cluster (default: 7100)", 0},
    {"only", OPTION_ONLY, "NODE", 0, "Start only this node; may be repeated", 0},
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    struct up_call *up = call->own;
    struct provision *p = &up->provision;
    switch (key) {
    case OPTION_DATABASE:
        if (p->databases == PARTICIPANTS_MAX)
            return command_fail(EX_USAGE, "--database: give at most %d", PARTICIPANTS_MAX);
        p->given[p->databases++] = arg;
        return 0;
    case OPTION_BASE_PORT:
        return command_number("--base-port", arg, 1, UINT16_MAX, &p->base_port);
    case OPTION_GATEWAY_PORT:
        return command_number("--gateway-port", arg, 1, UINT16_MAX, &p->gateway_port);
    default:
        up->only_name = xrealloc(up->only_name, (size_t)(up->only + 1) * sizeof *up->only_name);
        up->only_name[up->only++] = arg;
        return 0;
    }
}

/* ---- choosing the nodes ---- */

static void data_of(const struct up_call *up, const struct cluster_node *node, char out[PATH_BYTES])
{
    snprintf(out, PATH_BYTES, "%s/%s", up->dir, node->name);
}

/* A machine may have some of the cluster's nodes only. */
static bool is_here(const struct up_call *up, const struct cluster_node *node)
{
    char data[PATH_BYTES];
    data_of(up, node, data);
    return access(data, F_OK) == 0 || errno != ENOENT;
}

static bool is_named(const struct up_call *up, const char *name)
{
    bool named = false;
    for (int i = 0; i < up->only; i++)
        named |= strcmp(up->only_name[i], name) == 0;
    return named;
}

static bool is_chosen(const struct up_call *up, const char *name)
{
    bool chosen = false;
    for (int i = 0; i < up->nodes; i++)
        chosen |= strcmp(up->node[i].node->name, name) == 0;
    return chosen;
}

static void choose(struct up_call *up, const struct cluster_node *node, struct cluster *own_file)
{
    up->node[up->nodes++] = (struct up_node){node, own_file};
}

/* Without a cluster.yaml, the directory's other nodes use their own copies too. */
static int choose_joined(struct up_call *up, const struct local_node *local, int n)
{
    char why[512];
    for (int i = 0; i < n; i++) {
        const struct cluster_node *node;
        if (local[i].state == LOCAL_JOINING ||
            (local[i].state == LOCAL_OTHER && up->cluster != NULL) ||
            (up->only > 0 ? !is_named(up, local[i].name)
                          : local_node_is_superseded(up->dir, local, n, i)))
            continue;
        struct cluster *file = local_node_load(up->dir, local[i].name, &node, why, sizeof why);
        if (file == NULL)
            return command_fail(EX_CONFIG,
                                "up: %s. If the node has lost its data, run 'assent node replace "
                                "%s' as an administrator",
                                why, local[i].name);
        choose(up, node, file);
    }
    return 0;
}

static int choose_nodes(struct up_call *up)
{
    struct local_node *local;
    const int locals = local_nodes(up->dir, &local);
    const int listed = up->cluster == NULL ? 0 : up->cluster->nodes;
    up->node = xcalloc((size_t)locals + (size_t)listed + 1, sizeof *up->node);
    int rc = choose_joined(up, local, locals);
    free(local);
    if (rc != 0)
        return rc;
    for (int i = 0; i < listed; i++) {
        const struct cluster_node *node = &up->cluster->node[i];
        if (!is_chosen(up, node->name) &&
            (up->only == 0 ? is_here(up, node) : is_named(up, node->name)))
            choose(up, node, NULL);
    }
    for (int i = 0; i < up->only; i++)
        if (!is_chosen(up, up->only_name[i]))
            return command_fail(
                EX_USAGE, "--only: %s has no node '%.40s': specify a node that the file lists",
                up->dir, up->only_name[i]);
    return up->nodes > 0
               ? 0
               : command_fail(EX_CONFIG,
                              "up: %s: no node of its cluster.yaml has a data directory there: "
                              "specify the directory that contains the data directories. A node "
                              "that was removed from the cluster cannot be started",
                              up->dir);
}

/* 0, or EX_USAGE after saying which of the nodes run already. */
static int check_idle(const struct up_call *up)
{
    char data[PATH_BYTES];
    struct writer names = {0};
    int rc = 0, served = 0;
    for (int i = 0; i < up->nodes; i++) {
        const char *name = up->node[i].node->name;
        data_of(up, up->node[i].node, data);
        if (!store_file_served(&disk_posix, data))
            continue;
        if (served++ > 0)
            writer_raw(&names, ", ", 2);
        writer_raw(&names, name, strlen(name));
    }
    if (served > 0 && served == up->nodes && up->only == 0)
        rc = command_fail(
            EX_USAGE,
            "up: %s: the cluster is already running: stop it first, with Ctrl-C in "
            "the terminal that runs 'assent up'. If that command was killed, find this "
            "directory's processes with 'pgrep -a assent-', and stop them with 'kill'",
            up->dir);
    else if (served > 0)
        rc = command_fail(EX_USAGE,
                          "up: %s: already running: %.*s: stop those nodes first, with Ctrl-C in "
                          "the terminal that runs 'assent up', or start the others with --only",
                          up->dir, (int)names.len, (const char *)names.data);
    writer_free(&names);
    return rc;
}

/* ---- running them ---- */

static void add_nodes(const struct up_call *up, struct runner *r)
{
    for (const struct up_node *n = up->node; n < up->node + up->nodes; n++) {
        char file[PATH_BYTES], data[PATH_BYTES];
        const bool coordinator = n->node->role == ROLE_COORDINATOR;
        const char *program = coordinator ? "assent-coordinator" : "assent-participant";
        data_of(up, n->node, data);
        if (n->own_file == NULL)
            snprintf(file, sizeof file, "%s/cluster.%s.yaml", up->dir,
                     up->cluster->datacenter[n->node->datacenter]);
        if (n->own_file == NULL && access(file, F_OK) != 0)
            snprintf(file, sizeof file, "%s/cluster.yaml", up->dir);
        const char *with_file[] = {program,       "--cluster", file, "--node",
                                   n->node->name, "--data",    data, NULL};
        const char *without_file[] = {program, "--node", n->node->name, "--data", data, NULL};
        runner_add(r, coordinator ? CHILD_COORDINATOR : CHILD_PARTICIPANT, n->node->name,
                   n->own_file == NULL ? with_file : without_file);
    }
}

static int run_nodes(const struct up_call *up)
{
    struct runner *r = runner_new(up->dir, NULL);
    add_nodes(up, r);
    for (int i = 0; up->only == 0 && up->cluster != NULL && i < up->cluster->nodes; i++)
        if (!is_here(up, &up->cluster->node[i]))
            runner_say(r, "%s has no directory in %s: skipped", up->cluster->node[i].name, up->dir);
    return runner_run(r);
}

static bool is_alone(const struct up_call *up, const struct cluster *active)
{
    bool alone = true;
    for (int i = 0; i < active->nodes; i++)
        alone &= is_here(up, &active->node[i]);
    return alone;
}

static void summarize(const struct up_call *up, const struct cluster *active, const char *address,
                      struct writer *text)
{
    char absolute[PATH_MAX];
    const char *dir = realpath(up->dir, absolute) != NULL ? absolute : up->dir;
    const char *quote = strpbrk(dir, " '()&;") != NULL ? "\"" : "";
    writer_format(text,
                  "  Gateway:   http://%s\n  Live page: http://%s/\n"
                  "  Commands:  export ASSENT_CLUSTER=%s%s/cluster.yaml%s\n",
                  address, address, quote, dir, quote);
    if (is_alone(up, active))
        writer_format(
            text,
            "This cluster runs on one machine, so it does not survive the loss of that machine.\n");
    writer_u8(text, 0);
}

static int run_with_gateway(const struct up_call *up, const struct cluster *active,
                            const char *file)
{
    char address[32];
    struct writer summary = {0};
    snprintf(address, sizeof address, "127.0.0.1:%d", (int)up->provision.gateway_port);
    summarize(up, active, address, &summary);
    struct runner *r = runner_new(up->dir, (const char *)summary.data);
    const char *gateway[] = {"assent-gateway", "--cluster", file, "--client=app",
                             "--listen",       address,     NULL};
    const char *probe[NODES_MAX + 8] = {"assent",       "wait",          "--cluster", file,
                                        "--client=app", "--timeout=30s", "--ready"};
    for (int i = 0; i < up->nodes && i < (int)NODES_MAX; i++)
        probe[7 + i] = up->node[i].node->name;
    add_nodes(up, r);
    runner_add(r, CHILD_GATEWAY, "gateway", gateway);
    runner_add(r, CHILD_PROBE, "up", probe);
    /* No other machine would roll back a branch whose commit request has missed the gateway. */
    if (is_alone(up, active))
        runner_add(r, CHILD_CLOSER, "up",
                   (const char *[]){"assent", "wait", "--cluster", file, "--client=app",
                                    "--timeout=20s", "--idle", NULL});
    runner_clear_environment();
    const int rc = runner_run(r);
    writer_free(&summary);
    return rc;
}

/* The directory's file does not follow the task commands, but a node's copy does. */
static int run_chosen(struct up_call *up, const char *file)
{
    char why[512];
    const struct cluster_node *node;
    if (up->cluster == NULL || up->only > 0 || up->nodes == 0)
        return run_nodes(up);
    struct cluster *copy = local_node_load(up->dir, up->node[0].node->name, &node, why, sizeof why);
    const struct cluster *active = copy != NULL ? copy : up->cluster;
    int rc = provision_resume(&up->provision, active);
    if (rc == 0)
        rc = up->provision.gateway_port == 0 ? run_nodes(up) : run_with_gateway(up, active, file);
    cluster_free(copy);
    return rc;
}

/* ---- the subcommand ---- */

/* 0, or an exit status after saying what the directory should be. */
static int check_dir(const char *dir, const char *file)
{
    struct stat st;
    if (strlen(dir) > PATH_BYTES / 2)
        return command_fail(EX_USAGE, "up: the directory name is too long: give a shorter one");
    if (stat(dir, &st) == 0 && !S_ISDIR(st.st_mode))
        return command_fail(EX_CONFIG,
                            "up: %s: not a directory: specify the directory that contains "
                            "cluster.yaml and the nodes' data directories",
                            dir);
    struct local_node *local;
    const int locals = local_nodes(dir, &local);
    free(local);
    if (locals == 0 && access(file, F_OK) != 0 && errno == ENOENT)
        return command_fail(
            EX_CONFIG,
            "up: %s: there is no such file: specify the directory of a cluster, or "
            "create one with 'assent init %s' or --database. If this machine has lost the data "
            "of a node, run 'assent node replace NAME' as an administrator",
            file, dir);
    return 0;
}

static int run_directory(struct up_call *up)
{
    char file[PATH_BYTES], why[512];
    up->provision.dir = up->dir;
    snprintf(file, sizeof file, "%s/cluster.yaml", up->dir);
    int rc = check_dir(up->dir, file);
    if (rc != 0)
        return rc;
    if ((access(file, F_OK) == 0 || errno != ENOENT) &&
        (up->cluster = cluster_load(file, why, sizeof why)) == NULL)
        return command_fail(EX_CONFIG, "up: %s", why);
    rc = choose_nodes(up);
    if (rc == 0)
        rc = check_idle(up);
    if (rc == 0)
        rc = run_chosen(up, file);
    for (int i = 0; i < up->nodes; i++)
        cluster_free(up->node[i].own_file);
    free(up->node);
    cluster_free(up->cluster);
    return rc;
}

int up_run(const char *dir, const char **names, int n)
{
    char data[PATH_BYTES], marker[PATH_BYTES + 16];
    int wanted = 0;
    for (int i = 0; i < n; i++) {
        snprintf(data, sizeof data, "%s/%s", dir, names[i]);
        snprintf(marker, sizeof marker, "%s/" ACTIVE_FILE_REMOVED, data);
        if (!store_file_served(&disk_posix, data) && access(marker, F_OK) != 0)
            names[wanted++] = names[i];
    }
    struct up_call up = {.dir = dir, .only = wanted > 0 ? wanted : n, .only_name = names};
    return run_directory(&up);
}

static int run(struct command_call *call)
{
    struct up_call *up = call->own;
    struct provision *p = &up->provision;
    up->dir = p->dir = call->word[0];
    if (strstr(up->dir, "://") != NULL) { /* The message must not repeat a password. */
        free(up->only_name);
        return command_fail(EX_USAGE, "up: give a directory first, and then --database NAME=URL");
    }
    int rc = up->only > 0 && (p->databases > 0 || p->gateway_port != 0)
                 ? command_fail(EX_USAGE,
                                "up: --only starts existing nodes: leave out the other options")
                 : provision_create(p, call);
    if (rc == 0)
        rc = run_directory(up);
    provision_free(p);
    free(up->only_name);
    return rc;
}

const struct command command_up = {
    .name = "up",
    .words = "DIR",
    .words_min = 1,
    .words_max = 1,
    .summary = "Run a local cluster, and create it for your databases",
    .detail =
        "With --database and a new DIR, the command creates a cluster and checks each server. If a "
        "server is not ready, it lists the remedies and creates no cluster. Otherwise it runs the "
        "nodes and a gateway until you press Ctrl-C, and logs to DIR/" RUNNER_LOG_FILE
        ". Repeat the command, with or without its options, to resume the cluster.\n\n"
        "DIR can also come from 'assent init', 'assent node init' or 'assent join'. Nodes that "
        "have no data directory in DIR are skipped. If a node exits, the other nodes keep running; "
        "use --only to restart it. If one of the nodes is already running, the command starts "
        "nothing. If DIR/cluster.DATACENTER.yaml exists, it replaces DIR/cluster.yaml for that "
        "datacenter. Joined nodes use neither.",
    .options = options,
    .option = option,
    .own_size = sizeof(struct up_call),
    .run = run,
};
