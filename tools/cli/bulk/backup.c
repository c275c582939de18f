/* `assent backup`: all keys, or those with some prefixes, as of one timestamp, into files.
 *
 * It reads as `assent scan` does, page by page from the nearest replicas, all at one snapshot. What
 * is interrupted goes on at its snapshot, if that can still be read, or else begins anew. */
#include "tools/cli/bulk/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clients/c/admin.h"
#include "lib/cluster/credentials.h"
#include "lib/cluster/change/origin.h"
#include "lib/cluster/change/target.h"
#include "lib/cluster/write.h"
#include "lib/system/clock.h"
#include "lib/system/file.h"
#include "lib/system/text_file.h"
#include "tools/backup/copy.h"
#include "tools/backup/keeper.h"
#include "tools/cli/subcommands.h"
#include "tools/common/show.h"
#include "tools/status/waits.h"
#include "lib/system/progress.h"

#define LOOK_MS 2000u
/* A backup whose snapshot is lost starts over at least this often, and until its timeout. */
#define RESTARTS_MIN 5
#define RESTART_US   250000u
#define NAME_US      10000u /* between two looks whether time has moved on */

enum { OPTION_PREFIX = 256, OPTION_SINCE };

struct backup_call {
    const struct command_call *call;
    struct backup_prefixes prefixes;
    struct everywhere keys; /* of these */
    const char *since;      /* NULL: all keys */
    const char *path;
    int lock;
    bool resumed; /* The backup continues an earlier attempt, at that attempt's time. */
    struct shelf shelf;
    assent_ts base; /* of the backup on which this one builds; 0: none */
    struct backup_copy copy;
    backup_timer timer; /* It is NULL unless the backup is for a restore point. */
};

static const struct argp_option options[] = {
    {"prefix", OPTION_PREFIX, "P", 0,
     "Back up only the keys with this prefix; may be repeated (default: all keys)", 0},
    {"since", OPTION_SINCE, "last|NAME", 0,
     "Take an incremental backup: write only the changes since the last backup of these keys, or "
     "since the named one (see 'assent backup list')",
     0},
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    struct backup_call *own = call->own;
    if (key == OPTION_PREFIX)
        return backup_prefix(&own->prefixes, arg);
    own->since = arg;
    return 0;
}

/* ---- the directory ---- */

/* NFS locks only files that are open for writing, so a lock file replaces the directory there. */
static int lock_shelf(struct backup_call *own)
{
    if (flock(own->lock, LOCK_EX | LOCK_NB) == 0)
        return 0;
    int error = errno;
    if (error != EWOULDBLOCK) {
        int file = openat(own->lock, ".lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        error = file >= 0 && flock(file, LOCK_EX | LOCK_NB) == 0 ? 0 : errno;
        close(own->lock);
        own->lock = file;
    }
    if (error == EWOULDBLOCK)
        return command_fail(EXIT_ABORTED,
                            "backup: %s: another backup is being written there; wait until it "
                            "has finished",
                            own->path);
    if (error != 0)
        command_fail(
            0, "backup: cannot lock %s: %s; make sure that only one backup runs there at a time",
            own->path, strerror(error));
    return 0;
}

static int open_shelf(struct backup_call *own)
{
    const char *path = own->path;
    char why[512];
    if (mkdir(path, 0700) == 0 || errno == EEXIST)
        own->lock = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (own->lock < 0)
        return command_fail(EX_CANTCREAT, "backup: cannot create or open the directory %s: %s",
                            path, strerror(errno));
    int rc = lock_shelf(own);
    if (rc == 0 && !shelf_open(path, &own->shelf, why, sizeof why))
        return command_fail(EX_CANTCREAT, "backup: %s", why);
    return rc;
}

/* What a new backup says of itself. */
static struct backup describe(const struct backup_call *own)
{
    const struct cluster *cluster = admin_view(own->copy.db)->cluster;
    struct backup b = {.ts = assent_now(own->copy.db),
                       .since = own->base,
                       .prefixes = own->prefixes.n,
                       .prefix = (struct blob **)(uintptr_t)own->prefixes.prefix};
    memcpy(b.cluster, cluster->id, sizeof b.cluster);
    memcpy(b.name, cluster->name, sizeof b.name);
    return b;
}

static int cannot_write(const struct backup_call *own)
{
    if (own->copy.shows_progress)
        progress_clear();
    return command_fail(EX_IOERR, "backup: %s", own->copy.why);
}

/* The backup on which this one builds: the newest of the same keys that is whole, or the one that
 * was named. */
static int find_base(struct backup_call *own)
{
    struct backup wanted = describe(own);
    bool last = own->since != NULL && strcmp(own->since, "last") == 0;
    char why[1024] = "there is no such backup";
    bool damaged = false;
    for (size_t i = own->shelf.n; own->since != NULL && own->copy.base == NULL && i-- > 0;) {
        const struct shelf_entry *entry = &own->shelf.entry[i];
        if (!entry->whole || (!last && strcmp(own->since, entry->name) != 0))
            continue;
        own->copy.base = chain_open(&own->shelf, entry->name, why, sizeof why);
        if (own->copy.base == NULL && last && !damaged) /* the newest of them is enough to tell */
            command_fail(0, "backup: nothing can build on %s: %s", entry->name, why);
        damaged |= own->copy.base == NULL;
        if (own->copy.base == NULL || backup_same_keys(chain_backup(own->copy.base, 0), &wanted))
            continue;
        snprintf(why, sizeof why,
                 "that backup belongs to another cluster or covers different prefixes");
        chain_close(own->copy.base);
        own->copy.base = NULL;
    }
    if (own->copy.base != NULL)
        own->base = chain_backup(own->copy.base, 0)->ts;
    if (own->copy.base != NULL || own->since == NULL)
        return 0;
    if (!last)
        return command_fail(EX_USAGE, "backup: --since %.80s: %s", own->since, why);
    return command_fail(0, "backup: there is no %s, so this is a full backup",
                        damaged ? "intact backup of these keys" : "backup of these keys yet");
}

/* Goes on with the last one that was interrupted, if it is what is wanted, and clears the others
 * away. */
static int find_interrupted(struct backup_call *own, const struct backup *wanted)
{
    struct backup_copy *copy = &own->copy;
    for (size_t i = own->shelf.n; i-- > 0;) {
        const struct shelf_entry *entry = &own->shelf.entry[i];
        struct backup_writer *w =
            entry->whole || copy->writer != NULL || own->timer != NULL
                ? NULL
                : backup_resume(&own->shelf, entry->name, copy->why, sizeof copy->why);
        /* Without a finished file, resuming would save no work and only give an older backup. */
        if (w != NULL && backup_so_far(w)->segments > 0 &&
            backup_so_far(w)->since == wanted->since &&
            backup_same_keys(backup_so_far(w), wanted)) {
            copy->writer = w;
            own->resumed = true;
            continue;
        }
        backup_stop(w);
        if (!entry->whole && !shelf_discard(&own->shelf, entry->name, copy->why, sizeof copy->why))
            return cannot_write(own);
    }
    return 0;
}

/* ---- the backup ---- */

/* What `b` describes, or the interrupted one that was found. The snapshot is kept from the first
 * moment on: a disk may be slow. */
static int write_backup(struct backup_call *own, const struct backup *b, assent_status *status)
{
    struct backup_copy *copy = &own->copy;
    struct keeper *keeper = keeper_begin(
        copy->db, &own->keys, copy->writer == NULL ? b->ts : backup_so_far(copy->writer)->ts);
    if (copy->writer == NULL)
        copy->writer = backup_begin(&own->shelf, b, copy->why, sizeof copy->why);
    bool begun = copy->writer != NULL;
    *status = begun ? backup_copy(copy) : ASSENT_SYSTEM;
    keeper_end(keeper);
    return begun && copy->why[0] == '\0' ? 0 : cannot_write(own);
}

/* Deletes the attempt that is being written. */
static int clear_away(struct backup_call *own)
{
    char name[UTC_TEXT];
    utc_name(hlc_to_ms(backup_so_far(own->copy.writer)->ts), name);
    backup_stop(own->copy.writer);
    own->copy.writer = NULL;
    own->resumed = false;
    return shelf_discard(&own->shelf, name, own->copy.why, sizeof own->copy.why)
               ? 0
               : cannot_write(own);
}

/* ---- the command ---- */

static void say_done(const struct command_call *call, const struct backup_call *own)
{
    const struct backup *b = backup_so_far(own->copy.writer);
    char name[UTC_TEXT], time[UTC_TEXT];
    double seconds = (double)(clock_now_us() - own->copy.began_us) / 1e6;
    if (own->copy.shows_progress)
        progress_clear();
    utc_name(hlc_to_ms(b->ts), name);
    if (call->output == OUTPUT_JSON)
        command_json_print(json_pack("{s:s, s:s, s:I, s:I, s:I, s:I, s:f, s:b}", "backup", name,
                                     "time", utc_text(hlc_to_ms(b->ts), time), "timestamp",
                                     (json_int_t)b->ts, "keys", (json_int_t)(b->rows - b->deleted),
                                     "bytes", (json_int_t)b->bytes, "size", (json_int_t)b->size,
                                     "seconds", seconds, "resumed", own->resumed));
    else
        printf("%s/%s: %" PRIu64 " %s, %.1f MiB in %.1f MiB of files, %.1f s\n", own->path, name,
               b->rows, b->since == 0 ? "keys" : "changed keys", (double)b->bytes / (1 << 20),
               (double)b->size / (1 << 20), seconds);
}

/* A backup is named after its millisecond, and the last name is taken for the newest. After a
 * change of the cluster timestamps are ahead of the clocks, and stand still until these have caught
 * up. A name that is further ahead than any clock is believed is not waited for. */
static bool needs_later_name(const struct backup_call *own)
{
    char now[UTC_TEXT], far[UTC_TEXT];
    uint64_t ms = hlc_to_ms(assent_now(own->copy.db));
    bool needs = false;
    utc_name(ms, now);
    utc_name(ms + admin_view(own->copy.db)->cluster->clock_ahead_ms, far);
    for (size_t i = 0; i < own->shelf.n; i++)
        needs |= strcmp(own->shelf.entry[i].name, now) >= 0 &&
                 strcmp(own->shelf.entry[i].name, far) <= 0;
    return needs;
}

/* As of now: not before what was committed to these keys until here. */
static void choose_time(struct backup_call *own)
{
    everywhere_remember(own->copy.db, &own->keys); /* for the next one */
    everywhere_read(own->copy.db, &own->keys, &(assent_read_options){.level = ASSENT_EVENTUAL});
    while (needs_later_name(own))
        usleep(NAME_US);
}

/* Prints a notice on its own line. */
static void notice(const struct backup_call *own, const char *what, const char *why)
{
    char name[UTC_TEXT];
    if (own->copy.shows_progress)
        progress_clear();
    command_fail(0, "backup: %s/%s: %s: %s", own->path,
                 utc_name(hlc_to_ms(backup_so_far(own->copy.writer)->ts), name), what, why);
}

/* Copies the keys. The snapshot is lost if a resumed attempt is older than the retention time, or
 * if a prefix moves to replicas that have no history from before the move. It then starts over. */
static int copy_keys(struct backup_call *own)
{
    assent_status status = ASSENT_OK;
    uint64_t until_us = 0;
    int rc = 0;
    for (int restarts = 0; rc == 0; restarts++) {
        struct backup b = describe(own);
        rc = own->timer == NULL ? 0 : own->timer(own->call, own->copy.db, &b.ts);
        if (rc == 0)
            rc = write_backup(own, &b, &status);
        if (rc != 0 || status != ASSENT_PRUNED)
            break;
        if (restarts >= RESTARTS_MIN && clock_now_us() >= until_us)
            break;
        if (restarts == 0) {
            until_us = clock_now_us() + admin_opened(own->copy.db).timeout_ms * UINT64_C(1000);
            notice(own,
                   "starting over at the current time, because the snapshot is no longer available",
                   assent_error());
        }
        rc = clear_away(own);
        usleep(restarts == 0 ? 0 : RESTART_US);
        command_learn_map(own->copy.db);
        choose_time(own);
    }
    if (rc != 0 || status == ASSENT_OK)
        return rc;
    if (own->copy.shows_progress)
        progress_clear();
    rc = command_fail_status(own->call, status, assent_error());
    if (backup_so_far(own->copy.writer)->segments == 0 || status == ASSENT_PRUNED)
        clear_away(own);
    return rc;
}

/* Until the first `assent apply`, the active cluster file is the one that the command opened. */
static void active_cluster_file(const struct backup_call *own, struct writer *out)
{
    const struct view *view = admin_view(own->copy.db);
    const char *path = command_cluster_file(own->call);
    struct stat about;
    char why[512];
    if (target_is_unfinished(blob_bytes(view->map->text))) {
        struct cluster restored;
        target_draft_restored(view, &restored);
        cluster_text(&restored, out);
        draft_free(&restored);
    } else if (view->map->text != NULL) {
        origin_strip(blob_bytes(view->map->text), out);
    } else if (stat(path, &about) != 0 || !S_ISREG(about.st_mode) ||
               !text_file_read(path, CLUSTER_FILE_BYTES_MAX, "the cluster file", out, why,
                               sizeof why) ||
               credentials_recognize(writer_view(out))) {
        out->len = 0; /* A pipe, for example, cannot be read twice. */
        cluster_text(view->cluster, out);
    }
}

/* Writes the whole backup. *damaged is set if it did not read back, and it is then deleted. */
static int attempt(struct backup_call *own, bool *damaged)
{
    struct backup_copy *copy = &own->copy;
    struct writer text = {0};
    *damaged = false;
    int rc = copy_keys(own);
    if (rc != 0)
        return rc;
    if (copy->shows_progress)
        progress_show("verifying the files");
    active_cluster_file(own, &text);
    bool good =
        backup_put_cluster_file(copy->writer, writer_view(&text), copy->why, sizeof copy->why) &&
        backup_end(copy->writer, copy->why, sizeof copy->why);
    writer_free(&text);
    if (good)
        return 0;
    if (!backup_is_damaged(copy->writer))
        return cannot_write(own);
    notice(own, "deleting this attempt, because it failed verification; check the disk", copy->why);
    *damaged = clear_away(own) == 0;
    return EX_IOERR;
}

static int make(struct backup_call *own)
{
    bool damaged;
    choose_time(own);
    int rc = find_base(own);
    const struct backup b = describe(own);
    if (rc == 0)
        rc = find_interrupted(own, &b);
    if (rc != 0)
        return rc;
    bool resumed = own->resumed;
    if (resumed)
        notice(own, "resuming this interrupted backup at its earlier time",
               "an incremental backup will then add the later commits");
    rc = attempt(own, &damaged);
    if (damaged && resumed) { /* The damage may be from before this run. */
        choose_time(own);
        rc = attempt(own, &damaged);
    }
    return rc;
}

/* Follows a resumed backup with an incremental one, so that the newest backup in the directory has
 * every commit from before the command. */
static int add_later_commits(struct backup_call *own)
{
    struct backup_copy *copy = &own->copy;
    backup_stop(copy->writer);
    chain_close(copy->base);
    shelf_close(&own->shelf);
    *copy = (struct backup_copy){
        .db = copy->db, .shows_progress = copy->shows_progress, .began_us = clock_now_us()};
    own->since = "last";
    own->base = 0;
    own->resumed = false;
    if (!shelf_open(own->path, &own->shelf, copy->why, sizeof copy->why))
        return cannot_write(own);
    const int rc = make(own);
    if (rc == 0)
        notice(own, "this is the newest backup", "it adds the later commits");
    return rc;
}

/* Whom the backup may have to wait for is said before it does: who is silent, or in doubt. */
static void say_waits(struct backup_call *own)
{
    assent *db = own->copy.db;
    struct cluster_state *state = cluster_state_ask(db, LOOK_MS);
    const struct view *view = state->view;
    EACH_NODE (node, state)
        if (!node->reachable)
            node_set_add(&own->keys.away, node->id);
    bool other[PLACEMENTS_MAX];
    for (int p = 0; p < view->map->placements; p++)
        other[p] = own->keys.n > 0 && !everywhere_has(view->cluster, &own->keys, p);
    struct wait *waits = waits_find_for(state, other);
    for (const struct wait *w = waits; w->text[0] != '\0'; w++)
        if (w->since[0] != '\0')
            command_fail(0, "backup: %s", w->text);
    free(waits);
    cluster_state_free(state);
}

static int back_up(struct command_call *call, struct backup_call *own, const char *path)
{
    own->path = path;
    own->call = call;
    own->lock = -1;
    own->copy.shows_progress = isatty(STDERR_FILENO) != 0;
    own->copy.began_us = clock_now_us();
    call->timeout_ms = call->timeout_ms == 0 ? BACKUP_PATIENCE_MS : call->timeout_ms;
    backup_prefixes_sort(&own->prefixes);
    own->keys = (struct everywhere){.n = own->prefixes.n, .prefix = own->prefixes.prefix};
    int rc = open_shelf(own);
    if (rc == 0)
        rc = command_open(call, &own->copy.db);
    if (rc == 0) {
        say_waits(own);
        rc = make(own);
        if (rc == 0 && own->timer == NULL)
            say_done(call, own);
        if (rc == 0 && own->resumed)
            rc = add_later_commits(own);
        assent_close(own->copy.db);
    }
    backup_stop(own->copy.writer);
    chain_close(own->copy.base);
    shelf_close(&own->shelf);
    if (own->lock >= 0)
        close(own->lock);
    backup_prefixes_free(&own->prefixes);
    return rc;
}

int backup_for_point(struct command_call *call, const char *path, backup_timer timer)
{
    return back_up(call, &(struct backup_call){.since = "last", .timer = timer}, path);
}

static int run(struct command_call *call)
{
    return back_up(call, call->own, call->word[0]);
}

const struct command command_backup = {
    .name = "backup",
    .words = "DIR",
    .words_min = 1,
    .words_max = 1,
    .summary = "Take a consistent online backup, full or incremental",
    .detail =
        "DIR is created if necessary. Each backup is a subdirectory, named after its time, that "
        "contains the keys and the active cluster file. Transactions continue during a backup. The "
        "command reads every file back before it reports success. To resume an interrupted backup, "
        "run the same command again. The default --timeout for each read is one minute.",
    .connects = true,
    .options = options,
    .option = option,
    .own_size = sizeof(struct backup_call),
    .run = run,
};
