/* A directory is marked "joining" before it gets any other file, and "joined" before its node can
 * start. Files are created or deleted only while it is "joining". A node that has run therefore
 * never gets an empty database under its old key. */
#include "tools/cli/join/enroll.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <unistd.h>

#include "lib/cluster/keys.h"
#include "lib/daemon/active_file.h"
#include "lib/daemon/daemon.h"
#include "lib/system/file.h"
#include "tools/cli/cluster/node_files.h"
#include "tools/cli/cluster/step.h"
#include "tools/cli/join/local.h"

struct path {
    char text[PATH_MAX];
};

static struct path path_of(const struct enrollment *e, const char *node, const char *file)
{
    struct path p;
    snprintf(p.text, sizeof p.text, "%s/%s%s%s", e->dir, node, *file == '\0' ? "" : "/", file);
    return p;
}

/* Prints the error, and returns the reply that reports it. */
__attribute__((format(printf, 3, 4))) static json_t *refuse(struct enrollment *e, int status,
                                                            const char *format, ...)
{
    char text[1024];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    e->rc = command_fail(status, "join: %s", text);
    return json_pack("{s:b}", "failed", 1);
}

static bool is_ours(const struct enrollment *e, const struct local_node *node)
{
    char id[JOIN_TOKEN_ID_BYTES];
    return node->state != LOCAL_OTHER && strcmp(node->token, join_token_id(&e->token, id)) == 0;
}

static bool has_node_files(const struct enrollment *e, const char *node)
{
    const struct dirent *entry;
    bool has = false;
    DIR *dir = opendir(path_of(e, node, "").text);
    while (dir != NULL && (entry = readdir(dir)) != NULL)
        has |= strncmp(entry->d_name, "node.", 5) == 0;
    if (dir != NULL)
        closedir(dir);
    return has;
}

static bool read_key(const struct enrollment *e, const char *node, uint8_t key[NOISE_KEY_BYTES])
{
    char why[512];
    struct noise_keypair pair;
    if (key_file_load(path_of(e, node, NODE_KEY_FILE).text, &pair, why, sizeof why) != ASSENT_OK)
        return false;
    memcpy(key, pair.public, NOISE_KEY_BYTES);
    keypair_wipe(&pair);
    return true;
}

/* Appends the node's public key to `keys`. Returns NULL, or the reply that reports an error. */
static json_t *make_key(struct enrollment *e, const char *name, json_t *keys)
{
    char hex[2 * NOISE_KEY_BYTES + 1];
    uint8_t key[NOISE_KEY_BYTES];
    struct local_node node = local_node_read(e->dir, name);
    const struct path data = path_of(e, name, ""), file = path_of(e, name, NODE_KEY_FILE);
    if (node.state == LOCAL_JOINED || (node.state == LOCAL_OTHER && has_node_files(e, name)))
        return refuse(e, EX_CANTCREAT,
                      "%s holds the files of an earlier node, which a new node must not use: move "
                      "that directory away, and run this command again",
                      data.text);
    const bool repeated = is_ours(e, &node) && read_key(e, name, key);
    node.state = LOCAL_JOINING;
    join_token_id(&e->token, node.token);
    if (!repeated) {
        if (!file_make_directories(data.text, 0700) ||
            (unlink(file.text) != 0 && errno != ENOENT) || !local_node_write(e->dir, &node))
            return refuse(e, EX_CANTCREAT, "%s: %s", data.text, strerror(errno));
        task_step("DIRECTORY");
        if ((e->rc = node_files_key(e->call, file.text, key)) != 0)
            return json_pack("{s:b}", "failed", 1);
        task_step("KEY");
    }
    bytes_hex(bytes_of(key, sizeof key), hex);
    json_array_append_new(keys, json_string(hex));
    return NULL;
}

static json_t *answer_keys(struct enrollment *e, const json_t *names)
{
    json_t *keys = json_array(), *error = NULL;
    for (size_t i = 0; error == NULL && i < json_array_size(names); i++)
        error = make_key(e, json_string_value(json_array_get(names, i)), keys);
    if (error != NULL) {
        json_decref(keys);
        return error;
    }
    e->bound = true;
    return json_pack("{s:o}", "keys", keys);
}

static json_t *install(struct enrollment *e, const struct cluster *cluster, const char *name)
{
    static const char *const files[] = {"node.db",      "node.db-wal",     "node.db-shm",
                                        "node.db.tail", "node.db-journal", "node.db.marks"};
    struct local_node local = local_node_read(e->dir, name);
    const struct path data = path_of(e, name, "");
    if (local.state == LOCAL_JOINED)
        return NULL;
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++)
        unlink(path_of(e, name, files[i]).text);
    e->rc = node_files_store(e->call, cluster, cluster_node_named(cluster, name), data.text);
    if (e->rc != 0)
        return json_pack("{s:b}", "failed", 1);
    task_step("DATABASE");
    local.state = LOCAL_JOINED;
    if (!active_file_write(data.text, cluster) || !local_node_write(e->dir, &local))
        return refuse(e, EX_CANTCREAT, "%s: %s", data.text, strerror(errno));
    task_step("JOINED");
    return NULL;
}

static bool has_listed_key(const struct enrollment *e, const struct cluster *cluster,
                           const char *name)
{
    uint8_t key[NOISE_KEY_BYTES];
    const struct local_node local = local_node_read(e->dir, name);
    return is_ours(e, &local) && read_key(e, name, key) &&
           cluster_node_has_key(cluster_node_named(cluster, name), key);
}

static json_t *answer_install(struct enrollment *e, const json_t *names, const char *text)
{
    char why[512];
    json_t *reply = NULL;
    struct cluster *cluster =
        cluster_parse(text, strlen(text), "the cluster file", why, sizeof why);
    if (cluster == NULL)
        return refuse(e, EX_CONFIG, "%s: install the same version of Assent as the cluster", why);
    for (size_t i = 0; reply == NULL && i < json_array_size(names); i++) {
        if (has_listed_key(e, cluster, json_string_value(json_array_get(names, i))))
            continue;
        reply = refuse(e, EX_NOPERM,
                       "this token has already been used, and %s does not have the keys that were "
                       "created then: give the directory that has them, or run the admin's command "
                       "again with --restart to get a new token",
                       e->dir);
        json_object_set_new(reply, "used", json_true());
    }
    for (size_t i = 0; reply == NULL && i < json_array_size(names); i++)
        reply = install(e, cluster, json_string_value(json_array_get(names, i)));
    cluster_free(cluster);
    e->installed = reply == NULL;
    return reply != NULL ? reply : json_pack("{s:b}", "installed", 1);
}

json_t *enroll_answer(const json_t *request, void *arg)
{
    struct enrollment *e = arg;
    const json_t *names = json_object_get(request, "nodes");
    const char *file = json_string_value(json_object_get(request, "file"));
    bool valid = json_array_size(names) > 0;
    for (size_t i = 0; valid && i < json_array_size(names); i++)
        valid = json_is_string(json_array_get(names, i)) &&
                cluster_name_valid(json_string_value(json_array_get(names, i)));
    e->asked = true;
    if (!valid)
        return refuse(e, EX_PROTOCOL,
                      "the admin's command sent an unknown request: install the same version of "
                      "Assent on both machines");
    return file == NULL ? answer_keys(e, names) : answer_install(e, names, file);
}
