#include "tools/cli/tasks/client_file.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/cluster/keys.h"
#include "lib/cluster/write.h"
#include "lib/system/file.h"
#include "lib/system/text_file.h"
#include "lib/wire/armor.h"
#include "tools/common/output.h"
#include "tools/common/show.h"

#define VERIFY_ATTEMPTS   4
#define VERIFY_TIMEOUT_MS 3000u
#define VERIFY_PAUSE_US   500000u

static bool is_regular(const char *path)
{
    struct stat st;
    return path != NULL && stat(path, &st) == 0 && S_ISREG(st.st_mode);
}

static bool is_own(const struct client_file *f, const struct change *c)
{
    return strcmp(f->client, c->login.client) == 0;
}

static int name_pending_in_state(struct client_file *f, const struct change *c)
{
    char dir[PATH_MAX - 128], id[2 * CLUSTER_ID_BYTES + 1];
    const char *state = getenv("XDG_STATE_HOME"), *home = getenv("HOME");
    if (state != NULL && *state != '\0')
        snprintf(dir, sizeof dir, "%s/assent", state);
    else
        snprintf(dir, sizeof dir, "%s/.local/state/assent", home != NULL ? home : "");
    if (!c->dry_run && !file_make_directories(dir, 0700))
        return task_fail(c, EX_CANTCREAT,
                         "cannot create %s (%s): set XDG_STATE_HOME to a writable directory", dir,
                         strerror(errno));
    bytes_hex(bytes_of(c->before->id, CLUSTER_ID_BYTES), id);
    snprintf(f->pending_path, sizeof f->pending_path, "%s/%s-%s.pending", dir, id, f->client);
    return 0;
}

static int name_files(struct client_file *f, const struct change *c)
{
    if (f->save != NULL && strcmp(f->save, "-") == 0)
        return name_pending_in_state(f, c);
    if (f->save != NULL)
        snprintf(f->path, sizeof f->path, "%s", f->save);
    else if (is_own(f, c) && is_regular(c->login.credentials))
        snprintf(f->path, sizeof f->path, "%s", c->login.credentials);
    else
        snprintf(f->path, sizeof f->path, "%s.credentials", f->client);
    snprintf(f->pending_path, sizeof f->pending_path, "%s.pending", f->path);
    return 0;
}

/* *out stays NULL if the file is missing or empty. */
static int read_file(const struct client_file *f, const struct change *c, const char *path,
                     struct credentials **out)
{
    char why[512];
    struct writer text = {0};
    int rc = 0;
    if (access(path, F_OK) != 0)
        return 0;
    if (!is_regular(path))
        rc = task_fail(c, EX_CANTCREAT,
                       "%s is not a regular file: name a file with --save, or use '--save -' to "
                       "print the credentials",
                       path);
    else if (!text_file_read(path, CLUSTER_FILE_BYTES_MAX, "the credentials", &text, why,
                             sizeof why))
        rc = task_fail(c, EX_NOINPUT, "%s", why);
    if (rc == 0 && text.len > 0) {
        *out = xcalloc(1, sizeof **out);
        if (!credentials_read(writer_view(&text), *out) || strcmp((*out)->client, f->client) != 0 ||
            memcmp((*out)->cluster_id, c->before->id, CLUSTER_ID_BYTES) != 0)
            rc = task_fail(c, EX_CANTCREAT,
                           "%s exists, and does not hold credentials of client %s in cluster %s: "
                           "name another file with --save",
                           path, f->client, c->before->name);
    }
    armor_wipe(&text);
    return rc;
}

static int check_datacenter(const struct client_file *f, const struct change *c)
{
    for (int i = 0; f->datacenter != NULL && i < c->before->datacenters; i++)
        if (strcmp(c->before->datacenter[i], f->datacenter) == 0)
            return 0;
    return f->datacenter == NULL || *f->datacenter == '\0'
               ? 0
               : task_fail(c, EX_USAGE,
                           "the cluster has no datacenter '%.80s': 'assent names datacenters' "
                           "lists them",
                           f->datacenter);
}

int client_file_open(struct client_file *f, const struct change *c, const char *client)
{
    snprintf(f->client, sizeof f->client, "%s", client);
    int rc = check_datacenter(f, c);
    if (rc == 0)
        rc = name_files(f, c);
    if (rc == 0)
        rc = read_file(f, c, f->path, &f->saved);
    if (rc == 0)
        rc = read_file(f, c, f->pending_path, &f->pending);
    if (rc == 0 && f->path[0] == '\0' && c->call->output != OUTPUT_JSON) {
        command_output_flush();
        f->out = dup(STDOUT_FILENO);
        if (f->out < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
            rc = task_fail(c, EX_OSERR, "cannot redirect the output: %s", strerror(errno));
    }
    return rc;
}

static bool has_key(const struct credentials *c, const uint8_t *public_key)
{
    return c != NULL && memcmp(c->keys.public, public_key, NOISE_KEY_BYTES) == 0;
}

bool client_file_holds(const struct client_file *f, const uint8_t *public_key)
{
    return has_key(f->saved, public_key);
}

bool client_file_find(struct client_file *f, const struct change *c, const uint8_t *public_key)
{
    if (has_key(f->saved, public_key))
        f->keys = f->saved->keys;
    else if (has_key(f->pending, public_key))
        f->keys = f->pending->keys;
    else if (is_own(f, c) && memcmp(c->login.keys.public, public_key, NOISE_KEY_BYTES) == 0)
        f->keys = c->login.keys;
    else
        return false;
    return true;
}

/* A pending key that has reached the destination belongs to a command that has ended. */
void client_file_new_key(struct client_file *f, const struct change *c)
{
    const struct cluster_client *client = cluster_client_named(c->before, f->client);
    if (f->pending != NULL && !has_key(f->saved, f->pending->keys.public) &&
        !cluster_client_has_key(client, f->pending->keys.public))
        f->keys = f->pending->keys;
    else
        noise_keypair_new(&f->keys);
}

static const char *datacenter_of(const struct client_file *f, const struct change *c)
{
    if (f->datacenter != NULL)
        return f->datacenter;
    if (f->pending != NULL || f->saved != NULL)
        return f->pending != NULL ? f->pending->datacenter : f->saved->datacenter;
    return is_own(f, c) ? c->login.datacenter : "";
}

static struct credentials *make(const struct client_file *f, const struct change *c)
{
    struct credentials *made = xcalloc(1, sizeof *made);
    credentials_make(c->next, f->client, &f->keys, datacenter_of(f, c), made);
    return made;
}

static void forget(struct credentials *c)
{
    if (c != NULL)
        keypair_wipe(&c->keys);
    free(c);
}

static int save(const struct client_file *f, const struct change *c, const char *path)
{
    struct credentials *made = make(f, c);
    const int rc = credentials_save(made, path)
                       ? 0
                       : task_fail(c, EX_CANTCREAT,
                                   "cannot write %s (%s): correct that and run the command again, "
                                   "or name another file with --save",
                                   path, strerror(errno));
    forget(made);
    return rc;
}

int client_file_keep(const struct client_file *f, const struct change *c)
{
    return save(f, c, f->pending_path);
}

static int accepting_coordinators(assent *db, uint32_t timeout_ms)
{
    assent_node *nodes;
    size_t n;
    int accepting = 0;
    if (assent_nodes(db, timeout_ms, &nodes, &n) != ASSENT_OK)
        return 0;
    for (size_t i = 0; i < n; i++)
        accepting += nodes[i].reachable && strcmp(nodes[i].role, "coordinator") == 0;
    assent_nodes_free(nodes);
    return accepting;
}

int client_file_verify(const struct client_file *f, const struct change *c,
                       const struct cluster *active)
{
    const uint32_t timeout_ms = c->call->timeout_ms == 0 ? VERIFY_TIMEOUT_MS : c->call->timeout_ms;
    const int needed = active->coordinators / 2 + 1;
    struct admin_login login = c->login;
    struct writer text = {0};
    assent *db;
    int accepting = 0;
    login.keys = f->keys;
    memcpy(login.client, f->client, sizeof login.client);
    cluster_text(active, &text);
    const int rc = command_open_as(c->call, &login, writer_view(&text), false, &db);
    writer_free(&text);
    keypair_wipe(&login.keys);
    if (rc != 0)
        return rc;
    for (int i = 0; i < VERIFY_ATTEMPTS && accepting < needed; i++) {
        if (i > 0)
            usleep(VERIFY_PAUSE_US);
        accepting = accepting_coordinators(db, timeout_ms);
    }
    assent_close(db);
    return accepting >= needed
               ? 0
               : task_fail(c, EX_UNAVAILABLE,
                           "only %d of %d coordinators accepted a connection with the new key of "
                           "client %s: check them with 'assent status', and run the command again",
                           accepting, active->coordinators, f->client);
}

static int print(const struct client_file *f, const struct change *c, json_t *result)
{
    struct credentials *made = make(f, c);
    struct writer line = {0};
    int rc = 0;
    credentials_write(made, &line);
    if (c->call->output == OUTPUT_JSON)
        json_object_set_new(result, "credentials",
                            json_stringn((const char *)line.data, line.len - 1));
    else if (!file_write_all(f->out, writer_view(&line)))
        rc = task_fail(c, EX_IOERR, "cannot print the credentials (%s): run the command again",
                       strerror(errno));
    armor_wipe(&line);
    forget(made);
    return rc;
}

int client_file_deliver(const struct client_file *f, const struct change *c, json_t *result)
{
    if (f->path[0] == '\0')
        return print(f, c, result);
    const int rc = save(f, c, f->path);
    json_object_set_new(result, "credentials_file", command_json_bytes(bytes_of_text(f->path)));
    if (rc == 0 && c->call->output != OUTPUT_JSON)
        command_print_line(stdout, "the credentials of client %s are in %s", f->client, f->path);
    return rc;
}

void client_file_drop_pending(const struct client_file *f)
{
    if (command_output_flush() || f->path[0] != '\0')
        unlink(f->pending_path);
}

void client_file_free(struct client_file *f)
{
    forget(f->saved);
    forget(f->pending);
    keypair_wipe(&f->keys);
    if (f->out > 0)
        close(f->out);
}
