/* `assent cluster create`: starts a cluster whose machines create their own keys. The cluster's id
 * and the admin's key are saved with the intake until the credentials have been written. */
#include "tools/cli/subcommands.h"

#include <errno.h>
#include <libgen.h>
#include <unistd.h>
#include <uv.h>

#include "lib/cluster/credentials.h"
#include "lib/cluster/keys.h"
#include "lib/wire/random.h"
#include "tools/cli/cluster/receipts.h"
#include "tools/cli/tasks/admit.h"
#include "tools/cli/tasks/newcomers.h"
#include "tools/common/show.h"

#define ADMIN_NAME  "admin"
#define TURN_MS     100u
#define QUIET_TURNS 50

enum { OPTION_SAVE = 256, OPTION_WRITES, OPTION_DATABASE, OPTION_SERVICE };

struct outside {
    char name[NAME_BYTES_MAX + 2];
    struct cluster_database database;
};

struct create_call {
    struct change change;
    struct intake intake;
    const char *save;
    bool majority;
    int outsides;
    struct outside *outside; /* The participants for databases and services. */

    char path[PATH_MAX];  /* of the credentials */
    struct cluster empty; /* The new cluster before it has any node. */
};

static const struct argp_option options[] = {
    {"save", OPTION_SAVE, "FILE", 0,
     "Write the admin's credentials to FILE (default: NAME.credentials)", 0},
    {"writes", OPTION_WRITES, "MODE", 0,
     "Commit at all replicas (all, the default) or at a majority (majority). With three or more "
     "datacenters, the gateway's receipts commit at a majority in both modes",
     0},
    {"database", OPTION_DATABASE, "NAME=URL", 0,
     "Add a participant for the database at postgresql://..., mariadb://... or mysql://... If "
     "repeated, the participants are assigned to the datacenters in turn",
     0},
    {"service", OPTION_SERVICE, "NAME=URL", 0,
     "Add a participant that calls the service at http://... or https://... It can be repeated", 0},
    INTAKE_OPTIONS,
    {0},
};

static int add_outside(struct create_call *own, const char *arg, bool service)
{
    const size_t len = strcspn(arg, "=:");
    if (arg[len] != '=')
        return command_fail(EX_USAGE, "%s: give a name and a URL, as in NAME=URL",
                            service ? "--service" : "--database");
    own->outside = xrealloc(own->outside, (size_t)(own->outsides + 1) * sizeof *own->outside);
    struct outside *o = &own->outside[own->outsides++];
    snprintf(o->name, sizeof o->name, "%.*s", (int)len, arg);
    return newcomers_parse_url(arg + len + 1, service, &o->database);
}

static int option(struct command_call *call, int key, char *arg)
{
    struct create_call *own = call->own;
    int rc;
    if (intake_option(&own->intake, &own->change, key, arg, key != OPTION_SAVE, &rc))
        return rc;
    if (key == OPTION_SAVE) {
        own->save = arg;
        return 0;
    }
    if (key != OPTION_WRITES)
        return add_outside(own, arg, key == OPTION_SERVICE);
    own->majority = strcmp(arg, "majority") == 0;
    return own->majority || strcmp(arg, "all") == 0
               ? 0
               : command_fail(EX_USAGE, "--writes: give all or majority");
}

/* ---- the plan ---- */

static int plan_datacenter(struct create_call *own, const struct planning *p, int index)
{
    char name[NAME_BYTES_MAX + 3];
    const struct command_call *call = own->change.call;
    const int datacenters = call->words - 1;
    const int odd = datacenters - (datacenters % 2 == 0);
    struct target t;
    int rc = target_parse(&own->change, call->word[index + 1], true, &t);
    if (rc != 0)
        return rc;
    intake_add_machine(&own->intake, t.name);
    snprintf(name, sizeof name, "%s-c", t.name);
    if (index < odd && index < COORDINATORS_MAX)
        rc = newcomers_add(p, &t, name, ROLE_COORDINATOR, t.name, NULL);
    snprintf(name, sizeof name, "%s-p", t.name);
    if (rc == 0)
        rc = newcomers_add(p, &t, name, ROLE_PARTICIPANT, t.name, NULL);
    for (int i = index; rc == 0 && i < own->outsides; i += datacenters)
        rc = newcomers_add(p, &t, own->outside[i].name, ROLE_PARTICIPANT, t.name,
                           &own->outside[i].database);
    return rc;
}

static void note_hex(struct intake *in, const char *name, struct bytes value)
{
    char hex[2 * NOISE_KEY_BYTES + 1];
    bytes_hex(value, hex);
    json_object_set_new(in->notes, name, json_string(hex));
}

static bool noted_hex(const struct intake *in, const char *name, uint8_t *out, size_t len)
{
    const char *hex = json_string_value(json_object_get(in->notes, name));
    return hex != NULL && bytes_from_hex(hex, out, len);
}

static int plan(struct create_call *own)
{
    struct admin_login *login = &own->change.login;
    uint8_t secret[NOISE_KEY_BYTES];
    int rc = 0;
    if (own->intake.saved == NULL) {
        const uint64_t id[2] = {random_bits(), random_bits()};
        noise_keypair_new(&login->keys);
        note_hex(&own->intake, "cluster", bytes_of(id, sizeof id));
        note_hex(&own->intake, "admin", bytes_of(login->keys.secret, NOISE_KEY_BYTES));
        const struct planning p = {&own->change, &own->intake, NULL};
        for (int i = 0; rc == 0 && i < own->change.call->words - 1; i++)
            rc = plan_datacenter(own, &p, i);
    }
    if (rc == 0 && (!noted_hex(&own->intake, "cluster", own->empty.id, sizeof own->empty.id) ||
                    !noted_hex(&own->intake, "admin", secret, sizeof secret) ||
                    !noise_keypair_from(&login->keys, secret)))
        rc = task_fail(&own->change, EX_CONFIG,
                       "%s is damaged: run the command again with --restart", own->intake.path);
    explicit_bzero(secret, sizeof secret);
    snprintf(login->client, sizeof login->client, ADMIN_NAME);
    login->source = own->path;
    return rc;
}

static int edit(struct change *c, struct cluster *draft, void *arg)
{
    const struct create_call *own = arg;
    const struct intake *in = &own->intake;
    struct cluster_client *admin = draft_client(draft, ADMIN_NAME, true);
    struct placement *all = draft_placement(draft, bytes_of_text(""), true);
    int rc = 0;
    admin->admin = true;
    admin->keys = 1;
    memcpy(admin->key[0], c->login.keys.public, NOISE_KEY_BYTES);
    all->majority = own->majority;
    for (const struct newcomer *n = in->newcomer; rc == 0 && n < in->newcomer + in->newcomers;
         n++) {
        rc = newcomers_enter(c, draft, n);
        if (cluster_holds_keys(&n->node))
            draft_add_replica(all, n->node.id, false);
    }
    if (rc == 0)
        receipts_follow(c, draft);
    return rc;
}

static bool is_loopback(const char *host)
{
    return strncmp(host, "127.", 4) == 0 || strcmp(host, "::1") == 0 ||
           strcmp(host, "localhost") == 0;
}

static void describe(struct create_call *own)
{
    struct change *c = &own->change;
    const struct cluster *next = c->next;
    int local = 0;
    for (const struct cluster_node *n = next->node; n < next->node + next->nodes; n++) {
        change_note(c, false, "creates %s %s at %.100s port %u", role_name(n->role), n->name,
                    n->host, n->port);
        local += is_loopback(n->host);
    }
    change_note(c, false, "stores all keys at %d participant%s%s", next->placement[0].replicas,
                next->placement[0].replicas == 1 ? "" : "s",
                own->majority ? ", and commits at a majority of them" : "");
    if (next->placements > 1)
        change_note(c, false, "commits the gateway's receipts at a majority of them");
    if (next->coordinators == 1)
        change_note(c, true, "with one coordinator, nothing commits while it is down");
    if (local > 0 && local < next->nodes)
        change_note(c, true, "other machines cannot reach a loopback address");
}

/* ---- the start ---- */

static bool is_ready(const struct change *c)
{
    bool ready = true;
    EACH_NODE (node, c->state)
        ready &= node->reachable && node->unleased.n == 0;
    return ready;
}

/* The nodes send credentials' holders the active file, so the first file is applied once. */
static int activate(struct create_call *own)
{
    struct change *c = &own->change;
    int rc = command_open_as(c->call, &c->login, writer_view(&c->text), false, &c->db);
    for (int turn = 0; rc == 0 && (rc = change_refresh(c)) == 0 && !is_ready(c); turn++) {
        if (turn == QUIET_TURNS)
            fputs("waiting for the nodes to connect to each other: check that every machine can "
                  "reach the others' ports, and see the nodes' logs\n",
                  stderr);
        uv_sleep(TURN_MS);
    }
    return rc == 0 ? change_carry_out(c) : rc;
}

static int save_credentials(const struct create_call *own)
{
    const struct change *c = &own->change;
    struct credentials *credentials = xcalloc(1, sizeof *credentials);
    credentials_make(c->next, ADMIN_NAME, &c->login.keys, NULL, credentials);
    const int rc = credentials_save(credentials, own->path)
                       ? 0
                       : task_fail(c, EX_CANTCREAT,
                                   "the cluster is running, but %s cannot be written: %s: correct "
                                   "that, and run the same command again",
                                   own->path, strerror(errno));
    keypair_wipe(&credentials->keys);
    free(credentials);
    task_step("CREDENTIALS");
    return rc;
}

static void print_end(const struct create_call *own)
{
    const struct change *c = &own->change;
    if (c->call->output == OUTPUT_JSON) {
        json_t *json = change_json(c);
        json_object_set_new(json, "credentials", command_json_bytes(bytes_of_text(own->path)));
        command_json_print(json);
    } else if (!c->dry_run) {
        printf("done: the admin's credentials are in %s\n\nNext:\n"
               "  export " CREDENTIALS_VARIABLE "=%s\n  assent status\n",
               own->path, own->path);
    }
}

static int create(struct create_call *own)
{
    struct change *c = &own->change;
    int rc = plan(own);
    if (rc == 0)
        rc = task_propose(c, edit, own);
    if (rc == 0) {
        describe(own);
        rc = task_review(c);
    }
    if (rc != 0 || c->dry_run)
        return rc;
    if ((rc = admit_collect_keys(&own->intake, c)) != 0 || (rc = task_propose(c, edit, own)) != 0 ||
        (rc = admit_install(&own->intake, c)) != 0 || (rc = activate(own)) != 0 ||
        (rc = save_credentials(own)) != 0)
        return rc;
    intake_forget(&own->intake);
    return 0;
}

/* The credentials exist, so an earlier run has finished, or the file belongs to something else. */
static int check_existing(struct create_call *own)
{
    struct change *c = &own->change;
    const assent_options existing = {.cluster_file = own->path};
    if (admin_login_load(&existing, &c->login) != ASSENT_OK)
        return task_fail(c, EX_CANTCREAT,
                         "%s already exists, and is never overwritten: give another file with "
                         "--save. If it belongs to this cluster, the cluster has been created (%s)",
                         own->path, assent_error());
    bool same = strcmp(c->login.cluster->name, c->call->word[0]) == 0;
    for (int i = 1; same && i < c->call->words; i++) {
        struct target t;
        const int rc = target_parse(c, c->call->word[i], true, &t);
        if (rc != 0)
            return rc;
        same = cluster_has_place(c->login.cluster, t.name);
    }
    if (!same)
        return task_fail(c, EX_CANTCREAT,
                         "%s holds the credentials of a cluster with another name or other "
                         "datacenters: give another file with --save",
                         own->path);
    intake_forget(&own->intake);
    c->before = NULL;
    if (c->call->output != OUTPUT_JSON)
        printf("nothing to change: the cluster %s exists\n", c->call->word[0]);
    return 0;
}

static int prepare(struct create_call *own, const struct command_call *call)
{
    char copy[PATH_MAX], scope[2 * PATH_MAX];
    const char *name = call->word[0];
    if (!cluster_name_valid(name))
        return task_fail(
            &own->change, EX_USAGE,
            "'%.80s' is not a valid name for the cluster: usage: assent cluster create "
            "NAME DATACENTER=ADDRESS...",
            name);
    snprintf(own->path, sizeof own->path, "%s%s", own->save != NULL ? own->save : name,
             own->save != NULL ? "" : ".credentials");
    memcpy(copy, own->path, sizeof copy);
    const char *dir = dirname(copy);
    if (realpath(dir, scope) == NULL || (access(own->path, F_OK) != 0 && access(dir, W_OK) != 0))
        return task_fail(&own->change, EX_CANTCREAT, "%s cannot be written: %s", own->path,
                         strerror(errno));
    cluster_set_defaults(&own->empty);
    snprintf(own->empty.name, sizeof own->empty.name, "%s", name);
    own->change.before = &own->empty;
    return intake_load(&own->intake, &own->change, bytes_of_text(scope));
}

static int run(struct command_call *call)
{
    struct create_call *own = call->own;
    own->change.call = call;
    int rc = prepare(own, call);
    if (rc == 0)
        rc = access(own->path, F_OK) == 0 ? check_existing(own) : create(own);
    if (rc == 0)
        print_end(own);
    change_free(&own->change);
    intake_free(&own->intake);
    free(own->outside);
    return rc;
}

const struct command command_cluster_create = {
    .name = "cluster create",
    .words = "NAME DATACENTER=ADDRESS...",
    .words_min = 2,
    .words_max = -1,
    .summary = "Create a cluster with one machine in each datacenter",
    .detail = "ADDRESS is HOST or HOST:PORT; a machine's nodes get consecutive ports, by default "
              "from 7100. Each machine runs the participant DATACENTER-p and the coordinator "
              "DATACENTER-c. With an even number of datacenters, the last one has no coordinator. "
              "There are at most nine coordinators. The command prints an 'assent join' command "
              "for each machine, waits until the cluster is running, and writes the credentials of "
              "the client 'admin'. If you interrupt the command, run it again to continue.",
    .options = options,
    .option = option,
    .own_size = sizeof(struct create_call),
    .run = run,
};
