/* `assent init`: a local cluster in a directory: the cluster file, and for each node its key and
 * its database, made together and once.
 *
 * The plan is checked as a cluster file, with stand-ins for the keys, before anything is made; what
 * was made is removed again if a later step fails, and nothing else is. */
#include "tools/cli/cluster/init.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/cluster/write.h"
#include "lib/cluster/database_url.h"
#include "lib/cluster/draft.h"
#include "lib/cluster/service_url.h"
#include "lib/service/secret.h"
#include "tools/cli/cluster/node_files.h"
#include "lib/daemon/daemon.h"
#include "lib/wire/random.h"
#include "tools/cli/cluster/receipts.h"
#include "tools/cli/subcommands.h"
#include "tools/common/show.h"

enum {
    OPTION_DATACENTERS = 256,
    OPTION_COORDINATORS,
    OPTION_PARTICIPANTS,
    OPTION_BASE_PORT,
    OPTION_NAME,
    OPTION_STATE_DIR,
    OPTION_DATABASE,
    OPTION_SERVICE,
    OPTION_STANDBYS,
};

#define CLIENT_NAME  "app"
#define SERVICES_DIR "/var/lib/assent"

struct init_call {
    const char *datacenters;
    const char *name;
    int64_t coordinators; /* 0: the default */
    int64_t participants_per_dc;
    int64_t base_port;
    int64_t standbys;
    int databases;
    const char *database[PARTICIPANTS_MAX]; /* "[NAME=]URL" */
    bool is_service[PARTICIPANTS_MAX];

    const struct init_request *request; /* It is NULL for `assent init` itself. */
    const char *command;
    const char *dir;
    const char *state_dir; /* NULL: the nodes' directories are in dir */
    struct cluster plan;   /* filled by hand: nothing of it is cluster_free()'s */
    bool made_dir;
    int made_nodes; /* so many node directories, in the order of the plan */
    bool made_client_key, made_cluster_file;
};

static const struct argp_option options[] = {
    {"datacenters", OPTION_DATACENTERS, "N|NAME,NAME", 0,
     "The number of datacenters, or their names (default: 3)", 0},
    {"coordinators", OPTION_COORDINATORS, "N", 0,
     "The number of coordinators: 1, or an odd number to survive the loss of any (N-1)/2 (default: "
     "one per datacenter, up to 9, if their number is odd, otherwise 1)",
     0},
    {"participants-per-dc", OPTION_PARTICIPANTS, "N", 0,
     "The number of participants in each datacenter (default: 1)", 0},
    {"base-port", OPTION_BASE_PORT, "PORT", 0,
     "The first port to assign to the nodes (default: 7100)", 0},
    {"name", OPTION_NAME, "NAME", 0, "The name of the cluster (default: local)", 0},
    {"state-dir", OPTION_STATE_DIR, "DIR", 0,
     "Create the nodes' data directories in this existing directory (" SERVICES_DIR " for systemd)",
     0},
    {"database", OPTION_DATABASE, "[NAME=]URL", 0,
     "Add a participant for the database at postgresql://..., mariadb://... or mysql://... If "
     "repeated, the participants are assigned to the datacenters in turn (default names: db1, db2, "
     "...)",
     0},
    {"standbys", OPTION_STANDBYS, "N", 0,
     "Give each database N standbys, NAME-2 and so on, in the following datacenters (default: 0)",
     0},
    {"service", OPTION_SERVICE, "NAME=URL", 0,
     "Add a participant that calls the service at http://... or https://... It can be repeated", 0},
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    struct init_call *own = call->own;
    switch (key) {
    case OPTION_DATACENTERS:
        own->datacenters = arg;
        return 0;
    case OPTION_COORDINATORS:
        return command_number("--coordinators", arg, 1, COORDINATORS_MAX, &own->coordinators);
    case OPTION_PARTICIPANTS:
        return command_number("--participants-per-dc", arg, 1, NODES_MAX,
                              &own->participants_per_dc);
    case OPTION_BASE_PORT:
        return command_number("--base-port", arg, 1, 65535, &own->base_port);
    case OPTION_STANDBYS:
        return command_number("--standbys", arg, 0, SQL_STANDBYS_MAX, &own->standbys);
    case OPTION_STATE_DIR:
        own->state_dir = arg;
        return *arg != '\0'
                   ? 0
                   : command_fail(EX_USAGE, "--state-dir: the value is empty: specify a directory");
    case OPTION_DATABASE:
    case OPTION_SERVICE:
        if (own->databases == PARTICIPANTS_MAX)
            return command_fail(EX_USAGE,
                                "init: at most %d databases and services are allowed here; add the "
                                "others to the cluster file",
                                PARTICIPANTS_MAX);
        own->is_service[own->databases] = key == OPTION_SERVICE;
        own->database[own->databases++] = arg;
        return 0;
    default:
        own->name = arg;
        return 0;
    }
}

/* ---- the plan ---- */

/* Cut at the bound: the check of the plan then refuses a name that is too long. */
#define NAME_COPY(to, ...) ((void)!snprintf((to), sizeof(to), __VA_ARGS__))

static int plan_datacenters(struct init_call *own)
{
    const char *text = own->datacenters == NULL ? "3" : own->datacenters;
    int64_t n = 0;
    own->plan.datacenter = xcalloc(DATACENTERS_MAX, sizeof *own->plan.datacenter);
    if (strspn(text, "-0123456789") == strlen(text)) {
        int rc = command_number("--datacenters", text, 1, DATACENTERS_MAX, &n);
        for (int64_t i = 0; i < n; i++)
            NAME_COPY(own->plan.datacenter[i], "dc%d", (int)i + 1);
        own->plan.datacenters = (int)n;
        return rc;
    }
    for (const char *at = text;; at++) {
        size_t len = strcspn(at, ",");
        if (len == 0 || len + 3 > NAME_BYTES_MAX || n == DATACENTERS_MAX)
            return command_fail(EX_USAGE,
                                "--datacenters: '%.80s' does not do: give a number, or up to %d "
                                "comma-separated names of 1 to %d characters",
                                text, DATACENTERS_MAX, NAME_BYTES_MAX - 3);
        NAME_COPY(own->plan.datacenter[n++], "%.*s", (int)len, at);
        at += len;
        if (*at == '\0')
            break;
    }
    own->plan.datacenters = (int)n;
    return 0;
}

/* "dc1-c"; "dc1-c2" where a datacenter has several of the kind. */
static void plan_node(struct init_call *own, enum role role, int dc, int number, bool several)
{
    struct cluster *plan = &own->plan;
    struct cluster_node *node = &plan->node[plan->nodes];
    char digits[16] = "";
    if (several)
        snprintf(digits, sizeof digits, "%d", number);
    NAME_COPY(node->name, "%s-%c%s", plan->datacenter[dc], role == ROLE_COORDINATOR ? 'c' : 'p',
              digits);
    NAME_COPY(node->host, "127.0.0.1");
    node->id = (node_id)(plan->nodes + 1);
    node->role = role;
    node->datacenter = dc;
    node->port = (uint16_t)(own->base_port + plan->nodes);
    node->keys = 1;
    memset(node->key[0], plan->nodes + 1, NOISE_KEY_BYTES); /* a stand-in */
    memcpy(node->key[0], &plan->nodes, sizeof plan->nodes);
    plan->nodes++;
}

static void plan_standbys(struct init_call *own, const struct cluster_node *first)
{
    for (int i = 1; i <= own->standbys && cluster_has_database(first); i++) {
        struct cluster_node *node = &own->plan.node[own->plan.nodes];
        char name[sizeof first->name];
        memcpy(name, first->name, sizeof name);
        plan_node(own, ROLE_PARTICIPANT, (first->datacenter + i) % own->plan.datacenters, 0, false);
        NAME_COPY(node->name, "%.*s-%c", NAME_BYTES_MAX - 2, name, '1' + i);
        node->database = first->database;
        memcpy(node->database.standby_of, name, sizeof name);
    }
}

static int plan_databases(struct init_call *own)
{
    for (int i = 0; i < own->databases; i++) {
        const char *given = own->database[i];
        size_t name_len = strcspn(given, "=:");
        const char *url = given[name_len] == '=' ? given + name_len + 1 : given;
        const bool service = own->is_service[i];
        const char *option = service ? "--service" : "--database";
        const char *why = (service ? service_url_refusal : database_url_refusal)(url);
        if (service && url == given)
            return command_fail(EX_USAGE, "--service: give a name and a URL, as in NAME=URL");
        if (why != NULL)
            return command_fail(EX_USAGE, "%s: it %s", option, why);
        if (name_len > NAME_BYTES_MAX)
            return command_fail(EX_USAGE, "%s: a name has at most %d characters", option,
                                NAME_BYTES_MAX);
        struct cluster_node *node = &own->plan.node[own->plan.nodes];
        plan_node(own, ROLE_PARTICIPANT, i % own->plan.datacenters, 0, false);
        if (url == given)
            NAME_COPY(node->name, "db%d", i + 1);
        else
            NAME_COPY(node->name, "%.*s", (int)name_len, given);
        node->database =
            (struct cluster_database){.dialect = service ? SQL_SERVICE : sql_dialect_of(url),
                                      .url = url,
                                      .connections = SQL_CONNECTIONS_DEFAULT,
                                      .branch_timeout_ms = SQL_BRANCH_MS_DEFAULT,
                                      .call_timeout_ms = SERVICE_CALL_MS_DEFAULT};
        plan_standbys(own, node);
    }
    return 0;
}

static int plan_nodes(struct init_call *own)
{
    int dcs = own->plan.datacenters, coordinators = (int)own->coordinators;
    int per_dc = (int)own->participants_per_dc;
    if (coordinators == 0)
        coordinators = dcs % 2 == 0 ? 1 : dcs < COORDINATORS_MAX ? dcs : COORDINATORS_MAX;
    if (coordinators % 2 == 0)
        return command_fail(EX_USAGE, "--coordinators: %d is even: give 1, or an odd number",
                            coordinators);
    int nodes = coordinators + dcs * per_dc + own->databases;
    for (int i = 0; i < own->databases; i++)
        nodes += own->is_service[i] ? 0 : (int)own->standbys;
    if (own->standbys > 0 && own->databases == 0)
        return command_fail(EX_USAGE, "--standbys: only a database has standbys: add --database");
    if (nodes > NODES_MAX)
        return command_fail(EX_USAGE, "%s: %d nodes are too many: a cluster has at most %d",
                            own->command, nodes, NODES_MAX);
    if (own->base_port + nodes > 65536)
        return command_fail(EX_USAGE,
                            "--base-port: %d nodes starting at port %d would exceed port 65535: "
                            "choose a lower port",
                            nodes, (int)own->base_port);
    own->plan.node = xcalloc((size_t)nodes, sizeof *own->plan.node);
    for (int i = 0; i < coordinators; i++)
        plan_node(own, ROLE_COORDINATOR, i % dcs, i / dcs + 1, i % dcs + dcs < coordinators);
    own->plan.coordinators = coordinators;
    for (int dc = 0; dc < dcs; dc++)
        for (int i = 0; i < per_dc; i++)
            plan_node(own, ROLE_PARTICIPANT, dc, i + 1, per_dc > 1);
    return plan_databases(own);
}

/* Takes over nothing; the prefix is copied. */
static struct placement *plan_placement(struct init_call *own, const char *prefix)
{
    struct placement *p = &own->plan.placement[own->plan.placements++];
    p->prefix = bytes_of_text(xstrdup(prefix));
    return p;
}

static void plan_receipts(struct init_call *own, const struct placement *all)
{
    if (!receipts_suit_majority(&own->plan, all))
        return;
    struct placement *receipts = plan_placement(own, RECEIPTS_PREFIX);
    receipts->majority = true;
    for (int i = 0; i < all->replicas; i++)
        draft_add_replica(receipts, all->replica[i], false);
}

/* "" at the first participants of all datacenters; "dc1/" at dc1's first, "dc1/2/" at its second.
 */
static void plan_placements(struct init_call *own)
{
    struct cluster *plan = &own->plan;
    int participants = plan->datacenters * (int)own->participants_per_dc;
    int per_dc = (int)own->participants_per_dc;
    char prefix[NAME_BYTES_MAX + 16];
    plan->placement = xcalloc((size_t)participants + 2, sizeof *plan->placement);
    struct placement *all = plan_placement(own, "");
    for (int i = 0; i < participants && all->replicas < REPLICAS_MAX; i += per_dc)
        all->replica[all->replicas++] = plan->node[plan->coordinators + i].id;
    plan_receipts(own, all);
    for (int i = 0; i < participants && own->request == NULL; i++) {
        const struct cluster_node *node = &plan->node[plan->coordinators + i];
        int number = i % per_dc + 1;
        if (number == 1)
            snprintf(prefix, sizeof prefix, "%s/", plan->datacenter[node->datacenter]);
        else
            snprintf(prefix, sizeof prefix, "%s/%d/", plan->datacenter[node->datacenter], number);
        struct placement *own_keys = plan_placement(own, prefix);
        own_keys->replica[own_keys->replicas++] = node->id;
    }
}

static int plan(struct init_call *own)
{
    struct cluster *p = &own->plan;
    int rc = plan_datacenters(own);
    if (rc == 0)
        rc = plan_nodes(own);
    if (rc != 0)
        return rc;
    cluster_set_defaults(p);
    plan_placements(own);
    uint64_t id[2] = {random_bits(), random_bits()};
    _Static_assert(sizeof id == sizeof p->id, "a cluster id is 128 random bits");
    memcpy(p->id, id, sizeof id);
    NAME_COPY(p->name, "%s", own->name == NULL ? "local" : own->name);
    if (own->name != NULL && strlen(own->name) > NAME_BYTES_MAX)
        return command_fail(EX_USAGE, "--name: at most %d characters", NAME_BYTES_MAX);
    p->client = xcalloc(1, sizeof *p->client);
    p->clients = 1;
    p->client->keys = 1;
    p->client->admin = true;
    memset(p->client->key[0], 0xaa, NOISE_KEY_BYTES); /* a stand-in */
    NAME_COPY(p->client->name, CLIENT_NAME);
    char why[512];
    struct writer text = {0};
    cluster_text(p, &text);
    struct cluster *check =
        cluster_parse((const char *)text.data, text.len, "the plan", why, sizeof why);
    writer_free(&text);
    if (check == NULL)
        return command_fail(EX_USAGE, "%s: %s", own->command, why);
    cluster_free(check);
    return 0;
}

static void plan_free(struct init_call *own)
{
    for (int i = 0; i < own->plan.placements; i++)
        free((void *)(uintptr_t)own->plan.placement[i].prefix.data);
    free(own->plan.datacenter);
    free(own->plan.node);
    free(own->plan.client);
    free(own->plan.placement);
}

/* ---- making it ---- */

struct path {
    char text[4096];
};

/* Of a file of the cluster, or, with a node, of the node's directory. */
static struct path path_of(const struct init_call *own, const struct cluster_node *node,
                           const char *file)
{
    struct path p;
    const char *dir = node != NULL && own->state_dir != NULL ? own->state_dir : own->dir;
    int n = snprintf(p.text, sizeof p.text, "%s/%s%s%s", dir, node == NULL ? "" : node->name,
                     node == NULL || *file == '\0' ? "" : "/", file);
    if (n < 0 || (size_t)n >= sizeof p.text)
        p.text[0] = '\0'; /* which nothing can be made at; run() has checked the length */
    return p;
}

/* 0 if the directory can be filled: it is not there, and is made, or it is empty. */
static int make_dir(struct init_call *own)
{
    if (mkdir(own->dir, 0755) == 0) {
        own->made_dir = true;
        return 0;
    }
    if (errno != EEXIST)
        return command_fail(EX_CANTCREAT, "%s: %s: %s: specify a directory that can be created",
                            own->command, own->dir, strerror(errno));
    DIR *dir = opendir(own->dir);
    if (dir == NULL)
        return command_fail(EX_CANTCREAT, "%s: %s: %s: specify a directory that can be created",
                            own->command, own->dir, strerror(errno));
    const struct dirent *entry;
    bool empty = true;
    while ((entry = readdir(dir)) != NULL)
        empty &= strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
                 strcmp(entry->d_name, "lost+found") == 0;
    closedir(dir);
    return empty ? 0
                 : command_fail(EX_CANTCREAT,
                                "%s: %s: the directory already has something in it: specify a "
                                "new or empty one, so that nothing is lost",
                                own->command, own->dir);
}

static int make_keys(const struct command_call *call)
{
    struct init_call *own = call->own;
    for (int i = 0; i < own->plan.nodes; i++) {
        struct cluster_node *node = &own->plan.node[i];
        struct path dir = path_of(own, node, ""), key = path_of(own, node, NODE_KEY_FILE);
        if (mkdir(dir.text, 0700) != 0)
            return command_fail(EX_CANTCREAT, "%s: %s: %s: could not create the node's directory",
                                own->command, dir.text, strerror(errno));
        own->made_nodes++;
        int rc = node_files_key(call, key.text, node->key[0]);
        if (rc != 0)
            return rc;
    }
    struct path key = path_of(own, NULL, CLIENT_NAME ".key");
    int rc = node_files_key(call, key.text, own->plan.client->key[0]);
    own->made_client_key = rc == 0;
    return rc;
}

/* From the file as every node will read it. */
static int make_stores(const struct command_call *call)
{
    const struct init_call *own = call->own;
    char why[512];
    struct path file = path_of(own, NULL, "cluster.yaml");
    struct cluster *cluster = cluster_load(file.text, why, sizeof why);
    if (cluster == NULL)
        return command_fail(EX_CONFIG, "%s: %s", own->command, why);
    int rc = 0;
    for (int i = 0; rc == 0 && i < cluster->nodes; i++) {
        struct path dir = path_of(own, &cluster->node[i], "");
        rc = node_files_store(call, cluster, &cluster->node[i], dir.text);
    }
    cluster_free(cluster);
    return rc;
}

static int fill_dir(const struct command_call *call)
{
    struct init_call *own = call->own;
    char why[512];
    struct path file = path_of(own, NULL, "cluster.yaml");
    int rc = make_keys(call);
    if (rc != 0)
        return rc;
    if (cluster_write(&own->plan, file.text, why, sizeof why) != ASSENT_OK)
        return command_fail(EX_CANTCREAT, "%s: %s", own->command, why);
    own->made_cluster_file = true;
    return make_stores(call);
}

static int make(const struct command_call *call)
{
    struct init_call *own = call->own;
    const struct path marker = path_of(own, NULL, INIT_UNFINISHED_FILE);
    int rc = make_dir(own);
    if (rc != 0)
        return rc;
    const bool marked = own->request != NULL && mknod(marker.text, S_IFREG | 0644, 0) == 0;
    rc = fill_dir(call);
    if (marked)
        unlink(marker.text);
    return rc;
}

/* Removes what was made, and only that: a node's directory holds files only. */
static void unmake(const struct init_call *own)
{
    for (int i = 0; i < own->made_nodes; i++) {
        struct path path = path_of(own, &own->plan.node[i], "");
        const struct dirent *entry;
        DIR *dir = opendir(path.text);
        while (dir != NULL && (entry = readdir(dir)) != NULL)
            unlinkat(dirfd(dir), entry->d_name, 0);
        if (dir != NULL)
            closedir(dir);
        rmdir(path.text);
    }
    struct path key = path_of(own, NULL, CLIENT_NAME ".key");
    struct path file = path_of(own, NULL, "cluster.yaml");
    if (own->made_client_key)
        unlink(key.text);
    if (own->made_cluster_file)
        unlink(file.text);
    if (own->made_dir)
        rmdir(own->dir);
}

/* ---- the subcommand ---- */

static void print_start(const struct init_call *own)
{
    if (own->state_dir == NULL) {
        printf("  assent up %s    # starts it; Ctrl-C stops it\nand in another terminal:\n",
               own->dir);
        return;
    }
    for (int i = 0; i < own->plan.nodes; i++) {
        const char *name = own->plan.node[i].name, *role = role_name(own->plan.node[i].role);
        if (strcmp(own->state_dir, SERVICES_DIR) == 0)
            printf("  systemctl enable --now assent-%s@%s\n", role, name);
        else
            printf("  assent-%s --cluster %s/cluster.yaml --node %s --data %s/%s &\n", role,
                   own->dir, name, own->state_dir, name);
    }
}

static void print_next(const struct command_call *call, const struct init_call *own)
{
    const struct cluster *p = &own->plan;
    int f = (p->coordinators - 1) / 2, participants = p->nodes - p->coordinators;
    if (call->output == OUTPUT_JSON) {
        struct path file = path_of(own, NULL, "cluster.yaml");
        command_json_print(json_pack("{s:s, s:i, s:i, s:i}", "cluster_file", file.text,
                                     "datacenters", p->datacenters, "coordinators", p->coordinators,
                                     "participants", participants));
        return;
    }
    printf("%s: %d datacenter%s, %d coordinator%s, %d participant%s", own->dir, p->datacenters,
           p->datacenters == 1 ? "" : "s", p->coordinators, p->coordinators == 1 ? "" : "s",
           participants, participants == 1 ? "" : "s");
    if (f == 0)
        printf("; transactions wait for the coordinator when it is down\n");
    else
        printf("; survives the loss of any %d of the coordinators\n", f);
    for (const struct cluster_node *node = p->node; node < p->node + p->nodes; node++)
        if (node->database.dialect == SQL_SERVICE)
            printf("The service %s needs the secret in %s.\n", node->name,
                   path_of(own, node, SERVICE_SECRET_FILE).text);
    printf("\nNext:\n");
    print_start(own);
    printf("  export ASSENT_CLUSTER=%s/cluster.yaml\n", own->dir);
    if (own->databases > 0) {
        puts(
            "  assent status\n"
            "  assent-gateway    # serves applications and the live page at http://127.0.0.1:7080");
        return;
    }
    puts("  assent put hello world\n  assent get hello");
    printf("\n"
           "Keys that begin with \"%s/\" are stored only in %s, and likewise for each datacenter. "
           "All other keys are replicated in every datacenter.\n",
           p->datacenter[0], p->datacenter[0]);
}

static int create(const struct command_call *call)
{
    struct init_call *own = call->own;
    own->command = call->command->name;
    if (own->participants_per_dc == 0)
        own->participants_per_dc = 1;
    if (own->base_port == 0)
        own->base_port = CLUSTER_PORT_DEFAULT;
    if (*own->dir == '\0' || strlen(own->dir) > sizeof(struct path) / 2)
        return command_fail(EX_USAGE,
                            "%s: '%.40s' is not a valid directory name: give a shorter one",
                            own->command, own->dir);
    int rc = plan(own);
    if (rc == 0) {
        rc = make(call);
        if (rc == 0 && own->request != NULL)
            rc = own->request->accept(&own->plan, own->request->arg);
        else if (rc == 0)
            print_next(call, own);
        if (rc != 0)
            unmake(own);
    }
    plan_free(own);
    return rc;
}

int init_for_databases(const struct command_call *call, const struct init_request *request)
{
    const char *name = basename(request->dir);
    struct init_call own = {.request = request,
                            .dir = request->dir,
                            .name = cluster_name_valid(name) ? name : NULL,
                            .datacenters = "1",
                            .base_port = request->base_port,
                            .databases = request->databases};
    for (int i = 0; i < request->databases; i++)
        own.database[i] = request->database[i].argument;
    return create(&(struct command_call){.command = call->command, .own = &own});
}

static int run(struct command_call *call)
{
    struct init_call *own = call->own;
    own->dir = call->word[0];
    return create(call);
}

const struct command command_init = {
    .name = "init",
    .words = "DIR",
    .words_min = 1,
    .words_max = 1,
    .summary = "Create a local cluster in a new directory",
    .detail = "The command creates the cluster file in DIR, a data directory for each node with "
              "its key and database, and the key of a client named 'app' that has all rights.",
    .options = options,
    .option = option,
    .own_size = sizeof(struct init_call),
    .run = run,
};
