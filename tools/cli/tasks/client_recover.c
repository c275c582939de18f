/* `assent client recover`: uses a coordinator's key to give a client a new admin key. */
#include "tools/cli/subcommands.h"

#include <dirent.h>
#include <errno.h>
#include <unistd.h>

#include "lib/daemon/active_file.h"
#include "lib/daemon/daemon.h"
#include "tools/cli/tasks/client.h"

static const struct argp_option options[] = {
    {"data", CLIENT_OPTION_DATA, "DIR", 0,
     "A coordinator's data directory, or the directory that contains it (default: $ASSENT_DATA)",
     0},
    CLIENT_FILE_OPTIONS,
    CHANGE_OPTIONS,
    {0},
};

struct coordinator_files {
    char cluster[PATH_MAX], key[PATH_MAX];
    char why[1024]; /* Why the last directory with a node in it could not be used. */
};

static bool is_coordinator(const struct command_call *call, const char *dir,
                           struct coordinator_files *out)
{
    snprintf(out->key, sizeof out->key, "%.4000s/" NODE_KEY_FILE, dir);
    if (access(out->key, F_OK) != 0) {
        if (errno == EACCES)
            snprintf(out->why, sizeof out->why, "%.800s: %s", dir, strerror(errno));
        return false;
    }
    if (call->cluster_file != NULL)
        snprintf(out->cluster, sizeof out->cluster, "%s", call->cluster_file);
    else
        snprintf(out->cluster, sizeof out->cluster, "%.4000s/" ACTIVE_FILE, dir);
    struct cluster *cluster = cluster_load(out->cluster, out->why, sizeof out->why);
    const struct cluster_node *node =
        cluster == NULL ? NULL : active_file_node(cluster, dir, out->why, sizeof out->why);
    const bool is = node != NULL && node->role == ROLE_COORDINATOR;
    if (node != NULL && !is && out->why[0] == '\0')
        snprintf(out->why, sizeof out->why, "%s is a participant", node->name);
    cluster_free(cluster);
    return is;
}

static int find_coordinator(const struct command_call *call, const char *dir,
                            struct coordinator_files *out)
{
    struct dirent **entry = NULL;
    bool found = is_coordinator(call, dir, out);
    const int n = found ? 0 : scandir(dir, &entry, NULL, alphasort);
    if (n < 0)
        snprintf(out->why, sizeof out->why, "%s", strerror(errno));
    for (int i = 0; i < n; i++) {
        char path[PATH_MAX];
        snprintf(path, sizeof path, "%.3000s/%s", dir, entry[i]->d_name);
        found = found || (entry[i]->d_name[0] != '.' && is_coordinator(call, path, out));
        free(entry[i]);
    }
    free(entry);
    if (!found)
        return command_fail(EX_NOINPUT,
                            "client recover: cannot use a coordinator in %s (%s): run the command "
                            "on a coordinator's machine, as a user who can read its data directory",
                            dir, out->why[0] != '\0' ? out->why : "there is no " NODE_KEY_FILE);
    return 0;
}

static int check_majority(const struct change *c, const struct coordinator_files *files)
{
    const int heard = change_coordinators_heard(c, c->before);
    if (heard > c->before->coordinators / 2)
        return 0;
    return task_fail(c, EX_UNAVAILABLE,
                     "only %d of %d coordinators answer, and a change needs a majority: start the "
                     "others. If they are permanently lost, first run 'assent cluster recover' on "
                     "this machine with these options: --cluster %s --key-file %s "
                     "--client " CLUSTER_RECOVERY_CLIENT,
                     heard, c->before->coordinators, files->cluster, files->key);
}

/* Adding a client would leave the lost key valid, so that needs a cluster without any admin. */
static int check_known(const struct change *c, const char *name)
{
    for (int i = 0; cluster_client_named(c->before, name) == NULL && i < c->before->clients; i++)
        if (c->before->client[i].admin)
            return task_fail(c, EX_USAGE,
                             "the cluster has no client %s: name the client whose key is lost, "
                             "such as %s",
                             name, c->before->client[i].name);
    return 0;
}

/* If the command has one of the client's keys, it is being repeated, and keeps that key. */
static int edit(struct change *c, struct cluster *draft, void *arg)
{
    struct client_call *own = arg;
    int rc = check_known(c, own->name);
    if (rc == 0)
        rc = client_file_open(&own->file, c, own->name);
    if (rc != 0)
        return rc;
    struct cluster_client *client = draft_client(draft, own->name, true);
    if (client->keys != 1 || !client->admin || !client_file_find(&own->file, c, client->key[0]))
        client_file_new_key(&own->file, c);
    memcpy(client->key[0], own->file.keys.public, NOISE_KEY_BYTES);
    client->keys = 1;
    client->admin = true;
    own->delivers = true;
    return 0;
}

static int run(struct command_call *call)
{
    struct client_call *own = call->own;
    struct coordinator_files *files = xcalloc(1, sizeof *files);
    struct command_call as_coordinator = *call;
    const char *dir = own->data != NULL ? own->data : getenv("ASSENT_DATA");
    as_coordinator.cluster_file = files->cluster;
    as_coordinator.key_file = files->key;
    as_coordinator.client = CLUSTER_RECOVERY_CLIENT;
    own->name = call->word[0];
    int rc = client_check_name(call, own->name);
    if (rc == 0)
        rc = dir != NULL && *dir != '\0'
                 ? find_coordinator(call, dir, files)
                 : command_fail(EX_USAGE,
                                "client recover: name a coordinator's data directory with --data");
    if (rc == 0)
        rc = task_open(&own->change, &as_coordinator);
    if (rc == 0)
        rc = check_majority(&own->change, files);
    if (rc == 0)
        rc = client_run(own, edit);
    client_call_free(own);
    free(files);
    return rc;
}

const struct command command_client_recover = {
    .name = "client recover",
    .words = "NAME",
    .words_min = 1,
    .words_max = 1,
    .summary = "Replace a lost admin key, from a coordinator's machine",
    .detail = "The command needs no client key: it authenticates with the coordinator's own key. "
              "It replaces all keys of client NAME with a new one, makes the client an admin, and "
              "writes its credentials. A majority of "
              "the coordinators must be running. The nodes log a warning, and 'assent map "
              "--history' shows the change.",
    .connects = true,
    .options = options,
    .option = client_option,
    .own_size = sizeof(struct client_call),
    .run = run,
};
