#include "tools/cli/cluster/node_files.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

#include "lib/cluster/keys.h"
#include "coordinator/node.h"
#include "lib/daemon/daemon.h"
#include "lib/daemon/driver.h"
#include "lib/service/secret.h"
#include "participant/node.h"
#include "lib/storage/sqlite/store_file.h"

int node_files_key(const struct command_call *call, const char *path,
                   uint8_t public_key[NOISE_KEY_BYTES])
{
    struct noise_keypair pair;
    char why[512];
    assent_status status = key_file_create(path, &pair, why, sizeof why);
    if (status == ASSENT_OK)
        memcpy(public_key, pair.public, NOISE_KEY_BYTES);
    keypair_wipe(&pair);
    return status == ASSENT_OK ? 0 : command_fail(EX_CANTCREAT, "%s: %s", call->command->name, why);
}

struct kind {
    struct coordinator_node *coordinator;
    struct participant_node *participant;
    struct node_role role;
};

static struct kind kind_new(const struct cluster_node *node)
{
    struct kind r = {0};
    if (node->role == ROLE_COORDINATOR) {
        r.coordinator = coordinator_node_new();
        r.role = coordinator_node_role(r.coordinator);
    } else {
        r.participant = participant_node_new();
        r.role = participant_node_role(r.participant);
    }
    return r;
}

static void kind_free(struct kind *r)
{
    coordinator_node_free(r->coordinator);
    participant_node_free(r->participant);
}

static int create_secret(const struct command_call *call, const char *dir)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/" SERVICE_SECRET_FILE, dir);
    return service_secret_create(path) || errno == EEXIST
               ? 0
               : command_fail(EX_CANTCREAT, "%s: %s: %s", call->command->name, path,
                              strerror(errno));
}

int node_files_store(const struct command_call *call, const struct cluster *cluster,
                     const struct cluster_node *node, const char *dir)
{
    char why[512];
    struct kind r = kind_new(node);
    assent_status status = daemon_create_store(&r.role, cluster, node, dir, why, sizeof why);
    kind_free(&r);
    if (status != ASSENT_OK)
        return command_fail(EX_CANTCREAT, "%s: %s: %s", call->command->name, dir, why);
    return node->database.dialect == SQL_SERVICE ? create_secret(call, dir) : 0;
}

int node_files_check(const struct command_call *call, const struct cluster *cluster,
                     const struct cluster_node *node, const char *dir)
{
    char why[512];
    uint32_t in_doubt;
    struct node_start start = {.cluster = cluster, .self = node};
    if (store_file_served(&disk_posix, dir))
        return 0;
    struct kind r = kind_new(node);
    assent_status status = driver_open(&r.role, &disk_posix, dir, node->key[0], true, &start,
                                       &in_doubt, why, sizeof why);
    log_store_close(start.store);
    r.role.close(r.role.arg);
    kind_free(&r);
    return status == ASSENT_OK
               ? 0
               : command_fail(EX_CONFIG, "%s: %s: %s", call->command->name, dir, why);
}
