#include "tools/cli/tasks/intake.h"

#include <errno.h>
#include <unistd.h>

#include "lib/system/file.h"
#include "lib/wire/hash.h"
#include "tools/common/state_dir.h"

#define TTL_MS_DEFAULT (15u * 60 * 1000)
#define FORMAT         1

bool intake_option(struct intake *in, struct change *c, int key, const char *arg,
                   bool distinguishes, int *rc)
{
    *rc = 0;
    if (key == INTAKE_OPTION_TTL) {
        if (!duration_parse(arg, &in->ttl_ms) || in->ttl_ms == 0)
            *rc = command_fail(EX_USAGE,
                               "--token-ttl: '%.80s' is not a duration: write it as 90s, 15m or 2h",
                               arg);
    } else if (key == INTAKE_OPTION_TOKEN_DIR) {
        in->token_dir = arg;
    } else if (key == INTAKE_OPTION_RESTART) {
        in->restart = true;
    } else if (!change_option(c, key)) {
        if (distinguishes)
            writer_format(&in->signature, "%d=%s\n", key, arg == NULL ? "" : arg);
        return false;
    }
    return true;
}

void intake_add_machine(struct intake *in, const char *name)
{
    in->machine = xrealloc(in->machine, (size_t)(in->machines + 1) * sizeof *in->machine);
    struct machine *m = &in->machine[in->machines++];
    *m = (struct machine){0};
    snprintf(m->name, sizeof m->name, "%s", name);
}

struct newcomer *intake_add_newcomer(struct intake *in)
{
    in->newcomer = xrealloc(in->newcomer, (size_t)(in->newcomers + 1) * sizeof *in->newcomer);
    struct newcomer *n = &in->newcomer[in->newcomers++];
    *n = (struct newcomer){.machine = in->machines - 1};
    return n;
}

const struct newcomer *intake_first_of(const struct intake *in, int machine)
{
    const struct newcomer *n = in->newcomer;
    while (n->machine != machine)
        n++;
    return n;
}

bool intake_lacks_keys(const struct intake *in)
{
    bool lacks = false;
    for (int i = 0; i < in->newcomers; i++)
        lacks |= in->newcomer[i].node.keys == 0;
    return lacks;
}

bool intake_is_member(const struct cluster *cluster, const struct newcomer *n)
{
    return cluster_share_key(&n->node, cluster_node(cluster, n->node.id));
}

/* ---- the file ---- */

static json_t *newcomer_json(const struct newcomer *n)
{
    char key[2 * NOISE_KEY_BYTES + 1], old_key[sizeof key];
    bytes_hex(bytes_of(n->old_key, sizeof n->old_key), old_key);
    bytes_hex(bytes_of(n->node.key[0], (size_t)n->node.keys * NOISE_KEY_BYTES), key);
    return json_pack("{s:i, s:s, s:b, s:s, s:s, s:i, s:i, s:s, s:i, s:s, s:s, s:s}", "id",
                     n->node.id, "name", n->node.name, "coordinator",
                     n->node.role == ROLE_COORDINATOR, "datacenter", n->datacenter, "host",
                     n->node.host, "port", n->node.port, "replaces", n->replaces, "key", key,
                     "dialect", (int)n->node.database.dialect, "url",
                     n->node.database.url == NULL ? "" : n->node.database.url, "old_key", old_key,
                     "standby_of", n->node.database.standby_of);
}

static bool read_newcomer(json_t *json, struct newcomer *n)
{
    const char *name, *datacenter, *host, *key, *url, *old_key, *standby_of = "";
    int id, coordinator, port, replaces, dialect;
    if (json_unpack(json, "{s:i, s:s, s:b, s:s, s:s, s:i, s:i, s:s, s:i, s:s, s:s, s?s}", "id", &id,
                    "name", &name, "coordinator", &coordinator, "datacenter", &datacenter, "host",
                    &host, "port", &port, "replaces", &replaces, "key", &key, "dialect", &dialect,
                    "url", &url, "old_key", &old_key, "standby_of", &standby_of) != 0 ||
        !bytes_from_hex(old_key, n->old_key, sizeof n->old_key))
        return false;
    n->node = (struct cluster_node){.id = (node_id)id,
                                    .role = coordinator ? ROLE_COORDINATOR : ROLE_PARTICIPANT,
                                    .port = (uint16_t)port,
                                    .keys = *key != '\0',
                                    .database = {.dialect = (enum sql_dialect)dialect, .url = url}};
    n->replaces = (node_id)replaces;
    snprintf(n->node.name, sizeof n->node.name, "%s", name);
    snprintf(n->node.database.standby_of, sizeof n->node.database.standby_of, "%s", standby_of);
    snprintf(n->node.host, sizeof n->node.host, "%s", host);
    snprintf(n->datacenter, sizeof n->datacenter, "%s", datacenter);
    return *key == '\0' || bytes_from_hex(key, n->node.key[0], NOISE_KEY_BYTES);
}

static bool read_machine(struct intake *in, json_t *json)
{
    const char *name, *token;
    json_t *nodes;
    if (json_unpack(json, "{s:s, s:s, s:o}", "name", &name, "token", &token, "nodes", &nodes) != 0)
        return false;
    intake_add_machine(in, name);
    bool good = json_array_size(nodes) > 0 &&
                join_token_parse(bytes_of_text(token), &in->machine[in->machines - 1].token);
    for (size_t i = 0; good && i < json_array_size(nodes); i++)
        good = read_newcomer(json_array_get(nodes, i), intake_add_newcomer(in));
    return good;
}

static bool read_file(struct intake *in)
{
    int format;
    json_t *machines, *notes;
    in->saved = json_load_file(in->path, 0, NULL);
    bool good = json_unpack(in->saved, "{s:i, s:o, s:o}", "format", &format, "machines", &machines,
                            "notes", &notes) == 0 &&
                format == FORMAT && json_object_update(in->notes, notes) == 0;
    for (size_t i = 0; good && i < json_array_size(machines); i++)
        good = read_machine(in, json_array_get(machines, i));
    return good;
}

static bool find_path(struct intake *in, const struct command_call *call, struct bytes scope)
{
    char name[2 * 12 + 1], file[sizeof name + sizeof ".json"];
    struct writer task = {0};
    writer_bytes(&task, scope);
    writer_bytes(&task, bytes_of_text(call->command->name));
    for (int i = 0; i < call->words; i++)
        writer_bytes(&task, bytes_of_text(call->word[i]));
    const struct hash hash =
        hash_of((struct bytes[]){writer_view(&task), writer_view(&in->signature)}, 2);
    writer_free(&task);
    bytes_hex(bytes_of(hash.b, sizeof name / 2), name);
    snprintf(file, sizeof file, "%s.json", name);
    return state_dir_path(file, false, in->path, sizeof in->path);
}

int intake_load(struct intake *in, const struct change *c, struct bytes scope)
{
    in->notes = json_object();
    if (in->ttl_ms == 0)
        in->ttl_ms = TTL_MS_DEFAULT;
    if (!find_path(in, c->call, scope))
        return task_fail(c, EX_CONFIG,
                         "there is no directory for the command's progress: set HOME, or set "
                         "XDG_STATE_HOME to an absolute path");
    if (access(in->path, F_OK) != 0)
        return 0;
    const bool good = read_file(in);
    if (in->restart) { /* The notes stay, because they describe changes that have been made. */
        in->machines = in->newcomers = 0;
        json_decref(in->saved);
        in->saved = NULL;
    }
    return good || in->restart
               ? 0
               : task_fail(
                     c, EX_CONFIG,
                     "%s, which holds the progress of an earlier run, cannot be read: run the "
                     "command again with --restart",
                     in->path);
}

int intake_save(const struct intake *in, const struct change *c)
{
    char token[JOIN_TOKEN_TEXT_BYTES], dir[PATH_MAX];
    json_t *machines = json_array();
    for (int m = 0; m < in->machines; m++) {
        json_t *nodes = json_array();
        for (int i = 0; i < in->newcomers; i++)
            if (in->newcomer[i].machine == m)
                json_array_append_new(nodes, newcomer_json(&in->newcomer[i]));
        json_array_append_new(
            machines, json_pack("{s:s, s:s, s:o}", "name", in->machine[m].name, "token",
                                join_token_text(&in->machine[m].token, token), "nodes", nodes));
    }
    json_t *all = json_pack("{s:i, s:s, s:o, s:O}", "format", FORMAT, "command",
                            c->call->command->name, "machines", machines, "notes", in->notes);
    char *text = json_dumps(all, JSON_INDENT(1));
    snprintf(dir, sizeof dir, "%.*s", (int)(strrchr(in->path, '/') - in->path), in->path);
    const bool good =
        file_make_directories(dir, 0700) && file_put(in->path, 0600, bytes_of_text(text));
    const int rc = good ? 0
                        : task_fail(c, EX_CANTCREAT,
                                    "cannot save the command's progress in %s: %s: set "
                                    "XDG_STATE_HOME to a directory that you can write to",
                                    dir, strerror(errno));
    free(text);
    json_decref(all);
    return rc;
}

void intake_forget(const struct intake *in)
{
    char path[PATH_MAX];
    for (int m = 0; in->token_dir != NULL && m < in->machines; m++) {
        snprintf(path, sizeof path, "%s/%s.token", in->token_dir, in->machine[m].name);
        unlink(path);
    }
    unlink(in->path);
}

void intake_free(struct intake *in)
{
    writer_free(&in->signature);
    json_decref(in->saved);
    json_decref(in->notes);
    free(in->machine);
    free(in->newcomer);
}
