#include "tools/cli/cluster/map_save.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "clients/c/admin.h"
#include "lib/base/utf8.h"
#include "lib/cluster/credentials.h"
#include "lib/cluster/change/origin.h"
#include "lib/cluster/stored_text.h"
#include "lib/cluster/text.h"
#include "lib/cluster/write.h"
#include "lib/daemon/active_file.h"
#include "lib/protocol/map.h"
#include "lib/storage/log/peek.h"
#include "lib/system/file.h"
#include "lib/system/text_file.h"
#include "lib/wire/armor.h"
#include "tools/common/unanswered.h"
#include "tools/status/own_file.h"

/* Credentials that an earlier release accepted in another encoding still hold a secret key. */
static bool holds_credentials(const char *path)
{
    struct writer text = {}, decoded = {};
    char why[512];
    const bool found = file_read(path, CLUSTER_FILE_BYTES_MAX, "", &text, why, sizeof why) &&
                       stored_text_decode(writer_view(&text), &decoded) == NULL &&
                       credentials_recognize(writer_view(&decoded));
    armor_wipe(&decoded);
    armor_wipe(&text);
    return found;
}

/* The shell's `>` would empty the command's own cluster file before it is read. */
static int write_file(const char *to, struct bytes text)
{
    if (strcmp(to, "-") == 0) {
        fwrite(text.data, 1, text.len, stdout);
        return 0;
    }
    if (file_create(to, 0644, text))
        return 0;
    struct stat st;
    const bool exists = errno == EEXIST;
    if (exists && stat(to, &st) == 0 && S_ISREG(st.st_mode) && holds_credentials(to))
        return command_fail(EX_CANTCREAT,
                            "map: %s holds a client's secret key, so it is not overwritten: choose "
                            "another file",
                            to);
    if (exists && file_replace(to, text))
        return 0;
    return command_fail(EX_CANTCREAT, "map: %s: %s", to, strerror(errno));
}

static int save_active(const char *to, struct bytes text)
{
    if (target_is_unfinished(text))
        command_fail(0, "map: this file is only a step of a change, and applying it would end that "
                        "change: run 'assent change wait' first");
    /* Only UTF-8 can be applied again, but an earlier release may have stored another encoding. */
    struct writer converted = {}, plain = {};
    unsigned line;
    if (utf8_span(text) < text.len && cluster_text_read(text, &converted, &line) == NULL)
        text = writer_view(&converted);
    origin_strip(text, &plain);
    writer_free(&converted);
    const int rc = write_file(to, writer_view(&plain));
    writer_free(&plain);
    return rc;
}

/* ---- from the nodes ---- */

struct answers {
    struct map *newest;
    const char *from; /* The node that sent it. */
    int coordinators; /* The number that answered. */
};

static void take_answer(struct answers *all, const struct node_answers *nodes, size_t i)
{
    struct doubt_head head;
    struct map *map = doubt_map_decode(blob_bytes(nodes->answer[i].body), &head);
    all->coordinators +=
        nodes->node[i].reachable && nodes->cluster->node[i].role == ROLE_COORDINATOR;
    if (map == NULL)
        return;
    if (all->newest != NULL &&
        (map->number < all->newest->number ||
         (map->number == all->newest->number && all->newest->text != NULL))) {
        map_free(map);
        return;
    }
    map_free(all->newest);
    all->newest = map;
    all->from = nodes->node[i].name;
}

/* Until a file is applied, the map has none, and the command's own file is the active one. */
static int save_own_file(const struct command_call *call, assent *db, uint32_t timeout_ms,
                         const char *to)
{
    struct writer text = {0};
    char why[OWN_FILE_TEXT];
    struct cluster_state *state = cluster_state_ask(db, timeout_ms);
    const bool misfits = own_file_misfits(command_cluster_file(call), state, why);
    cluster_state_free(state);
    if (misfits)
        return command_fail(EX_CONFIG, "map: %s", why);
    if (!text_file_read(command_cluster_file(call), CLUSTER_FILE_BYTES_MAX, "the cluster file",
                        &text, why, sizeof why))
        return command_fail(EX_CONFIG, "map: %s", why);
    int rc = write_file(to, writer_view(&text));
    writer_free(&text);
    return rc;
}

static int save_newest(const struct command_call *call, assent *db, uint32_t timeout_ms,
                       const struct node_answers *nodes, const char *to)
{
    const struct view *view = admin_view(db);
    struct answers all = {0};
    for (size_t i = 0; i < nodes->n; i++)
        take_answer(&all, nodes, i);
    if (all.newest == NULL && all.coordinators == 0)
        return command_fail(
            EX_UNAVAILABLE,
            "map: no node of %s gives the active cluster file (%s: %s). " UNANSWERED_GET_THE_FILE,
            command_cluster_file(call), nodes->node[0].name, nodes->node[0].why);
    const struct map *map =
        all.newest != NULL && all.newest->number >= view->map->number ? all.newest : view->map;
    int rc = map->text != NULL ? save_active(to, blob_bytes(map->text))
                               : save_own_file(call, db, timeout_ms, to);
    if (rc == 0 && map == all.newest && all.coordinators <= nodes->cluster->coordinators / 2)
        command_fail(0,
                     "map: saved the file of map %u from %s. Only %d of %d coordinators answer, so "
                     "a node that does not answer may have a newer one",
                     map->number, all.from, all.coordinators, nodes->cluster->coordinators);
    map_free(all.newest);
    return rc;
}

int map_save_from_nodes(const struct command_call *call, uint32_t timeout_ms, const char *to)
{
    assent *db;
    struct node_answers nodes;
    int rc = command_open(call, &db);
    if (rc != 0)
        return rc;
    admin_learn_map(db, timeout_ms);
    const struct nodes_question question = {
        .type = MSG_DOUBT_ASK, .body = doubt_ask_encode(&(struct doubt_ask){.topic = DOUBT_MAP})};
    const assent_status status = admin_ask(db, &question, timeout_ms, &nodes);
    rc = status == ASSENT_OK ? save_newest(call, db, timeout_ms, &nodes, to)
                             : command_fail_status(call, status, assent_error());
    blob_unref(question.body);
    admin_answers_free(&nodes);
    assent_close(db);
    return rc;
}

/* ---- from a data directory ---- */

/* Returns whether the file describes this node of this cluster, and leaves it in *text. The node's
 * own copy is rewritten, because its comment forbids editing it. */
static bool read_if_it_fits(const char *path, bool own_copy, const struct store_identity *id,
                            struct writer *text)
{
    char why[512];
    text->len = 0;
    if (!file_read(path, CLUSTER_FILE_BYTES_MAX, "the cluster file", text, why, sizeof why))
        return false;
    struct cluster *c = cluster_parse((const char *)text->data, text->len, path, why, sizeof why);
    const bool fits = c != NULL && memcmp(c->id, id->cluster, sizeof c->id) == 0 &&
                      cluster_node_named(c, id->name) != NULL;
    if (fits && own_copy) {
        text->len = 0;
        cluster_text(c, text);
    }
    cluster_free(c);
    return fits;
}

/* Until a file is applied, the map has none. A node keeps a copy of the file that it was started
 * with. For earlier versions, which do not, `assent init` put that file next to the directory. */
static int save_first_file(const struct command_call *call, const char *dir,
                           const struct store_identity *id, const char *to)
{
    char own[PATH_MAX], next_to[PATH_MAX];
    struct writer text = {0};
    snprintf(own, sizeof own, "%s/" ACTIVE_FILE, dir);
    snprintf(next_to, sizeof next_to, "%s/../cluster.yaml", dir);
    const char *const paths[] = {own, next_to, call->cluster_file};
    const char *found = NULL;
    for (size_t i = 0; found == NULL && i < sizeof paths / sizeof paths[0]; i++)
        if (paths[i] != NULL && read_if_it_fits(paths[i], paths[i] == own, id, &text))
            found = paths[i];
    int rc = found != NULL
                 ? write_file(to, writer_view(&text))
                 : command_fail(EX_NOINPUT,
                                "map: %s knows of no change to the cluster file, and has no copy "
                                "of it: use the file that %s was started with",
                                id->name, id->name);
    if (rc == 0)
        command_fail(0, "map: %s knows of no change to the cluster file, so this is a copy of %s",
                     id->name, found);
    writer_free(&text);
    return rc;
}

int map_save_from_directory(const struct command_call *call, const char *dir, const char *to)
{
    struct store_identity id;
    struct map *map;
    char why[1024];
    if (log_store_peek_map(dir, &id, &map, why, sizeof why) != ASSENT_OK)
        return command_fail(EX_NOINPUT,
                            "map: %s: give the data directory of a node, which has node.db, and "
                            "run the command as its owner",
                            why);
    const bool applied = map != NULL && map->text != NULL;
    int rc = applied ? save_active(to, blob_bytes(map->text)) : save_first_file(call, dir, &id, to);
    if (rc == 0 && applied)
        command_fail(0,
                     "map: saved the file of map %u from %s. If that node has missed changes, "
                     "another node has a later map",
                     map->number, id.name);
    map_free(map);
    return rc;
}
