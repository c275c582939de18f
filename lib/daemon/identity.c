#include "lib/daemon/identity.h"

#include <errno.h>
#include <stdio.h>
#include <sysexits.h>
#include <unistd.h>

#include "lib/cluster/keys.h"
#include "lib/daemon/active_file.h"
#include "lib/daemon/daemon.h"

#define WHY_BYTES 512u

static int fail(const struct node_role *role, const char *what, const char *why)
{
    fprintf(stderr, "%s: %s: %s\n", role->program, what, why);
    return EX_CONFIG;
}

static bool is_missing(const char *dir, const char *file)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", dir, file);
    return access(path, F_OK) != 0 && errno == ENOENT;
}

bool identity_has_database(const char *dir)
{
    return !is_missing(dir, "node.db");
}

void identity_advise_replacement(const struct node_role *role, const char *name)
{
    fprintf(stderr,
            "%s: check that the node's disk is mounted. If its data is lost, the node cannot "
            "return under its old identity, because other nodes rely on what it had stored: run "
            "'assent node replace %s' as an administrator\n",
            role->program, name != NULL ? name : "NAME");
}

/* The systemd units name one cluster file for all nodes. A machine that has joined has no such
 * file, or one from before its nodes existed. */
static bool prefers_own_file(const struct daemon_args *args)
{
    char why[WHY_BYTES];
    if (is_missing(args->data_dir, NODE_JOIN_FILE) || is_missing(args->data_dir, ACTIVE_FILE))
        return false;
    struct cluster *given = cluster_load(args->cluster_file, why, sizeof why);
    const bool useless = given == NULL
                             ? access(args->cluster_file, F_OK) != 0
                             : active_file_node(given, args->data_dir, why, sizeof why) == NULL;
    cluster_free(given);
    return useless;
}

static int load_file(struct identity *out, const struct node_role *role,
                     const struct daemon_args *args)
{
    char why[WHY_BYTES];
    if (args->cluster_file != NULL && !prefers_own_file(args))
        snprintf(out->path, sizeof out->path, "%s", args->cluster_file);
    else
        snprintf(out->path, sizeof out->path, "%s/" ACTIVE_FILE, args->data_dir);
    if (args->cluster_file == NULL && is_missing(args->data_dir, ACTIVE_FILE))
        return fail(role, args->data_dir,
                    identity_has_database(args->data_dir)
                        ? "the node has no copy of the cluster file yet: start it with --cluster"
                        : "there is no node in this directory");
    out->cluster = cluster_load(out->path, why, sizeof why);
    return out->cluster == NULL ? fail(role, "cluster file", why) : 0;
}

static int find_node(struct identity *out, const struct node_role *role,
                     const struct daemon_args *args)
{
    char why[WHY_BYTES];
    out->self = args->node != NULL
                    ? cluster_node_named(out->cluster, args->node)
                    : active_file_node(out->cluster, args->data_dir, why, sizeof why);
    if (out->self != NULL && out->self->role == role->role)
        return 0;
    if (args->node != NULL)
        snprintf(why, sizeof why, "no %s named '%s'; specify one with --node",
                 role_name(role->role), args->node);
    else if (out->self != NULL)
        snprintf(why, sizeof why, "%s is a %s: start it with assent-%s", out->self->name,
                 role_name(out->self->role), role_name(out->self->role));
    return fail(role, out->path, why);
}

static int load_key(const struct identity *id, const struct node_role *role, const char *dir,
                    struct noise_keypair *keys)
{
    char why[WHY_BYTES], path[PATH_MAX];
    snprintf(path, sizeof path, "%s/" NODE_KEY_FILE, dir);
    if (key_file_load(path, keys, why, sizeof why) != ASSENT_OK)
        return fail(role, "key file", why);
    if (!cluster_node_has_key(id->self, keys->public))
        return fail(role, path,
                    "this key is not one of the node's keys in the cluster file; use the data "
                    "directory that belongs to the node, or list its public key");
    return 0;
}

int identity_load(struct identity *out, const struct node_role *role,
                  const struct daemon_args *args, struct noise_keypair *keys)
{
    int rc = load_file(out, role, args);
    if (rc != 0 && args->cluster_file != NULL && access(args->cluster_file, F_OK) == 0)
        return rc;
    if (rc == 0 && (rc = find_node(out, role, args)) != 0 && args->node != NULL)
        return rc;
    if (rc == 0)
        rc = load_key(out, role, args->data_dir, keys);
    if (rc != 0 && !identity_has_database(args->data_dir))
        identity_advise_replacement(role, args->node);
    return rc;
}
