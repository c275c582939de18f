/* `assent point create`, `list`, `reorder` and `restore` (docs/guides/database-maintenance.md). */
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <unistd.h>

#include "lib/system/file.h"
#include "lib/system/text_file.h"
#include "tools/backup/chain.h"
#include "tools/backup/point_file.h"
#include "tools/backup/reorder.h"
#include "tools/cli/bulk/backup.h"
#include "tools/cli/cluster/status_databases.h"
#include "tools/cli/subcommands.h"
#include "tools/common/show.h"

#define SUFFIX         ".point"
#define NAME_LETTERS   "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:+"
#define NAME_LEN_MAX   100
#define ATTEMPTS       5
#define STATUS_MS      1000u
#define BY_TIME_MS_MIN 3000u

enum { OPTION_LIMIT = 256, OPTION_BY_TIME };

struct create_call {
    uint32_t limit_ms;
    bool by_time;
    json_t *point;
};

static const char *text_of(const json_t *point, const char *member)
{
    return json_string_value(json_object_get(point, member));
}

static int path_of(const struct command_call *call, char path[PATH_MAX])
{
    const char *name = call->word[0];
    const size_t len = strlen(name);
    snprintf(path, PATH_MAX, "%s/%s" SUFFIX, call->word[1], name);
    if (len > 0 && len <= NAME_LEN_MAX && strspn(name, NAME_LETTERS) == len)
        return 0;
    return command_fail(EX_USAGE, "%s: the name must have 1 to %d letters, digits or any of -_.:+",
                        call->command->name, NAME_LEN_MAX);
}

static int load(const struct command_call *call, const char *path, json_t **out)
{
    struct writer text = {0};
    char why[1024];
    const bool read =
        text_file_read(path, POINT_FILE_BYTES_MAX, "the point", &text, why, sizeof why);
    *out = read ? point_file_parse(writer_view(&text), why, sizeof why) : NULL;
    writer_free(&text);
    if (!read)
        return command_fail(EX_NOINPUT, "%s: %s", call->command->name, why);
    return *out != NULL ? 0
                        : command_fail(EX_DATAERR, "%s: %s: %s", call->command->name, path, why);
}

static void show(const struct command_call *call, json_t *point)
{
    const char *name, *key;
    json_t *database, *value;
    if (call->output == OUTPUT_JSON) {
        command_json_print(json_incref(point));
        return;
    }
    command_print_line(stdout, "%s  %s", text_of(point, "name"), text_of(point, "time"));
    json_object_foreach (json_object_get(point, "databases"), name, database)
        json_object_foreach (json_object_get(database, "position"), key, value)
            command_print_line(stdout, "  %-12s %-8s %s", name, key,
                               json_is_string(value) ? json_string_value(value) : "?");
    command_print_line(stdout, "  %-12s %-8s %s", "(keys)", "backup", text_of(point, "backup"));
}

/* ---- create ---- */

static const struct argp_option create_options[] = {
    {"limit", OPTION_LIMIT, "DURATION", 0,
     "The longest time for which commits may pause, up to 5s (default: 2s, or more if the "
     "databases are far apart)",
     0},
    {"by-time", OPTION_BY_TIME, NULL, 0,
     "Also report a second to which each server can be restored. Commits pause for 1 to 2 seconds, "
     "and the default limit is 5s",
     0},
    {0},
};

static int create_option(struct command_call *call, int key, char *arg)
{
    struct create_call *own = call->own;
    own->by_time |= key == OPTION_BY_TIME;
    if (key == OPTION_BY_TIME)
        return 0;
    if (duration_parse(arg, &own->limit_ms) && own->limit_ms > 0 &&
        own->limit_ms <= POINT_LIMIT_MS_MAX)
        return 0;
    return command_fail(EX_USAGE, "--limit: '%.80s' is not a duration from 1ms to 5s", arg);
}

static int take_point(const struct command_call *call, assent *db, assent_ts *ts)
{
    struct create_call *own = call->own;
    assent_status status = ASSENT_NO_POINT;
    assent_point *point;
    if (!command_learn_map(db))
        return command_fail(EX_UNAVAILABLE, "point create: no coordinator answers, so the list of "
                                            "databases is not known: see 'assent status'");
    struct cluster_state *state = cluster_state_ask(db, STATUS_MS);
    status_databases_print_notices(stderr, state);
    cluster_state_free(state);
    for (int i = 0; i < ATTEMPTS && status == ASSENT_NO_POINT; i++) {
        status = admin_point_begin(
            db, &(assent_point_options){.limit_ms = own->limit_ms},
            own->by_time ? ADMIN_POINT_TO_RESTORE_BY_TIME : ADMIN_POINT_TO_RESTORE, &point);
        if (status != ASSENT_OK)
            break;
        json_decref(own->point);
        own->point = point_file_new(call->word[0], admin_view(db)->cluster, point);
        *ts = assent_point_timestamp(point);
        status = assent_point_end(point);
    }
    return status == ASSENT_OK ? 0 : command_fail_status(call, status, assent_error());
}

static int save(const char *path, const json_t *point)
{
    struct writer text = {0};
    char *json = json_dumps(point, JSON_INDENT(2));
    if (json == NULL)
        return command_fail(EX_OSERR, "point create: out of memory");
    writer_format(&text, "%s\n", json);
    const int rc = file_create(path, 0600, writer_view(&text))
                       ? 0
                       : command_fail(EX_IOERR, "point create: %s: %s", path, strerror(errno));
    free(json);
    writer_free(&text);
    return rc;
}

static int run_create(struct command_call *call)
{
    struct create_call *own = call->own;
    char path[PATH_MAX];
    int rc = path_of(call, path);
    if (rc == 0 && own->by_time && own->limit_ms != 0 && own->limit_ms < BY_TIME_MS_MIN)
        rc = command_fail(EX_USAGE, "point create: --by-time needs a limit of at least 3s");
    if (rc == 0 && access(path, F_OK) == 0)
        rc = command_fail(EX_CANTCREAT, "point create: %s exists: choose another name", path);
    if (rc == 0)
        rc = backup_for_point(call, call->word[1], take_point);
    if (rc == 0)
        rc = save(path, own->point);
    if (rc == 0)
        show(call, own->point);
    json_decref(own->point);
    return rc;
}

/* ---- list ---- */

static int is_point(const struct dirent *entry)
{
    const char *suffix = strrchr(entry->d_name, '.');
    return suffix != NULL && strcmp(suffix, SUFFIX) == 0;
}

static int by_time(const void *a, const void *b)
{
    return strcmp(text_of(*(json_t *const *)a, "time"), text_of(*(json_t *const *)b, "time"));
}

static bool has_backup(const struct shelf *shelf, const json_t *point)
{
    char why[1024];
    struct chain *chain = chain_open(shelf, text_of(point, "backup"), why, sizeof why);
    if (chain == NULL)
        command_fail(0, "point list: %s cannot be restored: %s", text_of(point, "name"), why);
    chain_close(chain);
    return chain != NULL;
}

static int run_list(struct command_call *call)
{
    char path[PATH_MAX], why[512];
    struct dirent **entry;
    struct shelf shelf;
    size_t n = 0;
    if (!shelf_open(call->word[0], &shelf, why, sizeof why))
        return command_fail(EX_NOINPUT, "point list: %s", why);
    const int files = scandir(call->word[0], &entry, is_point, NULL);
    if (files <= 0) {
        shelf_close(&shelf);
        return command_fail(EXIT_ABORTED, "point list: %s has no point", call->word[0]);
    }
    json_t **point = xcalloc((size_t)files, sizeof(json_t *));
    for (int i = 0; i < files; i++) {
        snprintf(path, sizeof path, "%s/%s", call->word[0], entry[i]->d_name);
        if (load(call, path, &point[n]) == 0 && has_backup(&shelf, point[n]))
            n++;
        else
            json_decref(point[n]);
        free(entry[i]);
    }
    qsort(point, n, sizeof(json_t *), by_time);
    for (size_t i = 0; i < n; i++) {
        show(call, point[i]);
        json_decref(point[i]);
    }
    free(point);
    free(entry);
    shelf_close(&shelf);
    return n == (size_t)files ? 0 : EXIT_ABORTED;
}

/* ---- restore ---- */

static int run_reorder(struct command_call *call)
{
    const bool whole = reorder_binary_log(stdin, stdout);
    if (ferror(stdin) || fflush(stdout) != 0 || ferror(stdout))
        return command_fail(EX_IOERR, "%s: %s", call->command->name, strerror(errno));
    return whole ? 0
                 : command_fail(EX_DATAERR, "point reorder: the input is cut off, or is not the "
                                            "output of mariadb-binlog or mysqlbinlog");
}

/* Returns 0, or an exit status after naming each database that has failed. */
static int ask_all(assent *db, json_t *point, enum point_step step)
{
    const char *name;
    json_t *database;
    int rc = 0;
    json_object_foreach (json_object_get(point, "databases"), name, database) {
        struct point_request request;
        struct writer value = {0};
        point_file_request(point, name, &request);
        request.step = step;
        point_request_write(&value, &request);
        const assent_status status = admin_point_ask(db, name, writer_view(&value));
        if (status != ASSENT_OK)
            rc = command_fail(command_exit_of(status), "point restore: %s: %s", name,
                              assent_error());
        writer_free(&value);
    }
    return rc;
}

static void name_others(const struct cluster *c, const json_t *point)
{
    for (const struct cluster_node *node = c->node; node < c->node + c->nodes; node++)
        if (node->database.dialect != SQL_NONE && !cluster_is_standby(node) &&
            json_object_get(json_object_get(point, "databases"), node->name) == NULL)
            command_fail(0, "point restore: %s is not part of the point, and keeps its later work",
                         node->name);
}

/* The participants refuse transactions until the last step, so none can see the old keys. */
static int restore(struct command_call *call, assent *db, json_t *point)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", call->word[1], text_of(point, "backup"));
    command_learn_map(db);
    int rc = ask_all(db, point, POINT_INSPECT);
    if (rc != 0)
        return command_fail(rc, "point restore: nothing is changed");
    name_others(admin_view(db)->cluster, point);
    rc = restore_for_point(call, path);
    if (rc == 0)
        rc = ask_all(db, point, POINT_RESUME);
    if (rc != 0)
        return command_fail(rc, "point restore: the restore is not complete: keep the applications "
                                "stopped, and run the command again");
    if (call->output == OUTPUT_JSON)
        show(call, point);
    else
        command_print_line(stdout, "the databases and the keys are at point %s, as of %s",
                           call->word[0], text_of(point, "time"));
    return 0;
}

static int run_restore(struct command_call *call)
{
    char path[PATH_MAX];
    json_t *point = NULL;
    assent *db = NULL;
    int rc = path_of(call, path);
    if (rc == 0)
        rc = load(call, path, &point);
    if (rc == 0)
        rc = command_open(call, &db);
    if (rc == 0)
        rc = restore(call, db, point);
    assent_close(db);
    json_decref(point);
    return rc;
}

const struct command command_point_create = {
    .name = "point create",
    .words = "NAME DIR",
    .words_min = 2,
    .words_max = 2,
    .summary = "Create a restore point for all databases and keys",
    .detail = "The command pauses commits briefly, writes each server's log position to "
              "DIR/NAME.point, and backs up the keys at the same instant. It does not back up the "
              "databases. It needs an admin client.",
    .connects = true,
    .options = create_options,
    .option = create_option,
    .own_size = sizeof(struct create_call),
    .run = run_create,
};

const struct command command_point_list = {
    .name = "point list",
    .words = "DIR",
    .words_min = 1,
    .words_max = 1,
    .summary = "List restore points with their log positions",
    .detail =
        "The exit status is 1 if there is no point, or if one is damaged or lacks its backup.",
    .run = run_list,
};

const struct command command_point_reorder = {
    .name = "point reorder",
    .words = "",
    .summary = "Rewrite a binary log so that it can be replayed up to a point",
    .detail =
        "The command filters the output of mariadb-binlog or mysqlbinlog. It moves the rows of "
        "each XA transaction to its commit, so that the replay does not wait for their locks. "
        "It leaves out Assent's transactions that are still prepared at the end, so pass all "
        "logs at once, and end them at a point.",
    .run = run_reorder,
};

const struct command command_point_restore = {
    .name = "point restore",
    .words = "NAME DIR",
    .words_min = 2,
    .words_max = 2,
    .summary = "Finish restoring all databases and keys to a point",
    .detail =
        "First stop the applications, and restore each server to its position. The command changes "
        "nothing unless every database of the point is restored to it. It then resets all keys to "
        "the point, rolls back what was prepared there, and lets transactions continue.",
    .connects = true,
    .run = run_restore,
};
