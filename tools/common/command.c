#include "tools/common/command.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clients/c/admin.h"
#include "lib/cluster/credentials.h"
#include "tools/common/unanswered.h"

#define MAP_TIMEOUT_MS 3000u /* for handshakes across the world */

int command_fail_status(const struct command_call *call, assent_status status, const char *why)
{
    return command_fail(command_exit_of(status), "%s: %s: %s", call->command->name,
                        assent_status_name(status),
                        why != NULL && *why != '\0' ? why : assent_status_text(status));
}

/* NULL: it is not set, or to nothing. */
static const char *environment(const char *name)
{
    const char *value = getenv(name);
    return value == NULL || *value == '\0' ? NULL : value;
}

const char *command_cluster_file(const struct command_call *call)
{
    const char *credentials = call->cluster_file == NULL ? credentials_from_environment() : NULL;
    return credentials != NULL ? credentials : command_cluster_file_to_edit(call);
}

const char *command_cluster_file_to_edit(const struct command_call *call)
{
    if (call->cluster_file != NULL)
        return call->cluster_file;
    if (environment("ASSENT_CLUSTER") != NULL)
        return environment("ASSENT_CLUSTER");
    if (access("cluster.yaml", F_OK) == 0)
        return "cluster.yaml";
#ifdef COMMAND_CLUSTER_SYSTEM
    if (access(COMMAND_CLUSTER_SYSTEM, F_OK) == 0)
        return COMMAND_CLUSTER_SYSTEM;
#endif
    if (credentials_from_environment() != NULL)
        command_fail(EX_CONFIG,
                     "%s: this command edits a cluster file, and cannot use credentials: specify "
                     "the file with --cluster",
                     call->command->name);
    else
        command_fail(
            EX_CONFIG,
            "%s: no cluster file: --cluster, ASSENT_CREDENTIALS and ASSENT_CLUSTER are "
            "not set, and there is no " COMMAND_CLUSTER_FILES
            ": set ASSENT_CREDENTIALS to the path of your credentials, specify a cluster file, "
            "or create a cluster with 'assent init'",
            call->command->name);
    return NULL;
}

int command_fail_unanswered(const struct command_call *call, const assent_node *nodes, size_t n)
{
    const char *name = call->command->name, *file = command_cluster_file(call);
    for (size_t i = 0; i < n; i++)
        if (strcmp(nodes[i].role, "coordinator") == 0 &&
            connect_was_refused(admin_node_cause(nodes, n, i)))
            return command_fail(EX_UNAVAILABLE,
                                "%s: no coordinator of %s accepts this client: %s: %s", name, file,
                                nodes[i].name, nodes[i].why);
    const size_t i = unanswered_find_callers_fault(nodes, n);
    if (i < n)
        return command_fail(EX_UNAVAILABLE, "%s: no coordinator of %s is reachable (%s: %s). %s",
                            name, file, nodes[i].name, nodes[i].why,
                            unanswered_advice(unanswered_cause(nodes, n, i)));
    return command_fail(EX_UNAVAILABLE,
                        "%s: no coordinator of %s is reachable: start the coordinators, or run "
                        "'assent status' to see why they cannot be reached",
                        name, file);
}

int command_options(const struct command_call *call, assent_options *out)
{
    *out = (assent_options){
        .cluster_file = command_cluster_file(call),
        .client = call->client != NULL ? call->client : environment("ASSENT_CLIENT"),
        .key_file = call->key_file,
        .datacenter = call->datacenter,
        .timeout_ms = call->timeout_ms,
    };
    return out->cluster_file == NULL ? EX_CONFIG : 0;
}

static int fail_open(const struct command_call *call, assent_status status)
{
    if (admin_error_cause() == ADMIN_CAUSE_CLIENT_UNNAMED)
        return command_fail(EX_USAGE, "%s: %s: %s, with --client NAME or in ASSENT_CLIENT",
                            call->command->name, assent_status_name(status), assent_error());
    return command_fail_status(call, status, assent_error());
}

int command_open(const struct command_call *call, assent **out)
{
    assent_options options;
    int rc = command_options(call, &options);
    if (rc != 0)
        return rc;
    assent_status status = assent_open(out, &options);
    return status == ASSENT_OK ? 0 : fail_open(call, status);
}

int command_login(const struct command_call *call, struct admin_login *out)
{
    assent_options options;
    int rc = command_options(call, &options);
    if (rc != 0)
        return rc;
    assent_status status = admin_login_load(&options, out);
    return status == ASSENT_OK ? 0 : fail_open(call, status);
}

int command_open_as(const struct command_call *call, const struct admin_login *login,
                    struct bytes text, bool as_written, assent **out)
{
    assent_status status = admin_open_as(out, login, text, as_written);
    return status == ASSENT_OK ? 0 : command_fail_status(call, status, assent_error());
}

int command_load_cluster(const struct command_call *call, struct cluster **out)
{
    assent_options options;
    int rc = command_options(call, &options);
    if (rc != 0)
        return rc;
    assent_status status = admin_load_cluster(&options, out);
    return status == ASSENT_OK ? 0
                               : command_fail(command_exit_of(status), "%s: %s",
                                              call->command->name, assent_error());
}

bool command_learn_map(assent *db)
{
    const uint32_t timeout_ms = admin_opened(db).timeout_ms;
    return admin_learn_map(db, timeout_ms < MAP_TIMEOUT_MS ? timeout_ms : MAP_TIMEOUT_MS);
}

bool command_file_was_old(assent *db, assent_status status)
{
    const struct cluster *before = admin_view(db)->cluster;
    return (status == ASSENT_INVALID || status == ASSENT_WRONG_PLACEMENT) &&
           command_learn_map(db) && admin_view(db)->cluster != before;
}

int command_number(const char *what, const char *text, int64_t least, int64_t most, int64_t *out)
{
    char *end;
    errno = 0;
    long long n = strtoll(text, &end, 10);
    if (*text != '\0' && strspn(text, "-0123456789") == strlen(text) && *end == '\0' &&
        errno == 0 && n >= least && n <= most) {
        *out = n;
        return 0;
    }
    return command_fail(EX_USAGE, "%s: '%.80s' is not valid: give a whole number from %lld to %lld",
                        what, text, (long long)least, (long long)most);
}
