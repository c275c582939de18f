/* `assent restore`: what a backup has, into a cluster of any shape, by ordinary transactions:
 *
 *   1. every file that is needed is read to its end: a damaged one ends it before anything is
 *      written
 *   2. the backup is compared with what the cluster has. Where other data is, it is left alone
 *      unless somebody says otherwise
 *   3. the loss is recorded, and what differs is written. So an interrupted command is run again
 *   4. it is compared again: only when nothing differs all is there */
#include "lib/system/file.h"
#include "tools/backup/compare.h"

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "clients/c/admin.h"
#include "lib/base/text.h"
#include "lib/cluster/loss.h"
#include "lib/system/clock.h"
#include "tools/cli/bulk/backup.h"
#include "tools/cli/subcommands.h"
#include "tools/cli/tasks/settings.h"
#include "tools/common/everywhere.h"
#include "tools/cli/bulk/load.h"
#include "tools/common/output.h"
#include "tools/common/range.h"
#include "lib/system/progress.h"
#include "tools/common/receipt.h"
#include "tools/common/show.h"
#include "tools/status/verify.h"

enum { OPTION_PREFIX = 256, OPTION_AS, OPTION_REPLACE, OPTION_SETTINGS, OPTION_TOKEN_DIR };

#define PER_TXN   100
#define CLIENTS   8
#define RECORD_MS 10000u
/* Keys between two looks at the clock. */
#define LOOK_ROWS 4096u
/* So much data that would be changed is counted before anybody is asked. */
#define COUNTED_MAX 100000u

struct counts {
    uint64_t same, missing, other, more;
};

struct restore_call {
    struct backup_prefixes prefixes;
    const char *as; /* NULL: the same prefix */
    bool replace, settings;
    bool point; /* The databases have been restored too. */
    const char *token_dir;
    uint32_t given_timeout_ms;
    struct cluster *saved; /* The backup's cluster file, or NULL. */
    bool keyless;          /* the backup is of some prefixes, and they had no key */

    struct load load;
    struct shelf shelf;
    char name[UTC_TEXT];
    struct chain *chain;
    struct compare_range *range;
    int ranges;
    assent *db;
    struct compare *compare; /* what is written */
    uint64_t began_us, expected, looked, deleted, checked, to_check;
    const char *recording; /* Whether the loss is "recorded"; NULL if nothing is lost. */
    char example[256];     /* a key that would be changed */
};

static const struct argp_option options[] = {
    {"prefix", OPTION_PREFIX, "P", 0,
     "Restore only the keys with this prefix; may be repeated (default: the whole backup)", 0},
    {"as", OPTION_AS, "Q", 0,
     "Restore under the prefix Q, next to the live data. Q replaces --prefix or else the backup's "
     "prefix, or is prepended to every key if there is none",
     0},
    {"replace", OPTION_REPLACE, 0, 0,
     "Reset the restored prefixes to their state in the backup: overwrite values that differ, and "
     "delete keys that are not in the backup",
     0},
    {"settings", OPTION_SETTINGS, 0, 0,
     "Also restore the clients, their rights, the placement, and the database and service "
     "participants",
     0},
    {"token-dir", OPTION_TOKEN_DIR, "DIR", 0,
     "With --settings, also write each participant's join token to DIR/NAME.token", 0},
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    struct restore_call *own = call->own;
    if (key == OPTION_PREFIX)
        return backup_prefix(&own->prefixes, arg);
    if (key == OPTION_AS)
        own->as = arg;
    else if (key == OPTION_TOKEN_DIR)
        own->token_dir = arg;
    else if (key == OPTION_SETTINGS)
        own->settings = true;
    else
        own->replace = true;
    return 0;
}

/* ---- the backup ---- */

static bool has_prefix(const struct backup *b, struct bytes prefix)
{
    bool has = b->prefixes == 0;
    for (int i = 0; i < b->prefixes; i++)
        has |= bytes_has_prefix(prefix, blob_bytes(b->prefix[i]));
    return has;
}

/* Whether it was made of all that is asked for: without --prefix of all keys. */
static bool has_all(const struct restore_call *own, const struct backup *b)
{
    bool has = own->prefixes.n > 0 || b->prefixes == 0;
    for (int i = 0; i < own->prefixes.n; i++)
        has = has && has_prefix(b, blob_bytes(own->prefixes.prefix[i]));
    return has;
}

/* The newest that has all, or else the newest. One that cannot be read is not passed over. */
static int choose_backup(struct restore_call *own)
{
    char why[1024];
    if (own->shelf.strays > 0)
        return command_fail(EX_DATAERR,
                            "restore: %s/%s: " SHELF_MISNAMED
                            ", or name the directory of another backup",
                            own->shelf.path, own->shelf.stray[0]);
    for (size_t i = own->shelf.n; i-- > 0;) {
        const struct shelf_entry *entry = &own->shelf.entry[i];
        struct backup b;
        if (!entry->whole)
            continue;
        if (!shelf_read(&own->shelf, entry->name, &b, why, sizeof why))
            return command_fail(EX_DATAERR, "restore: %s; name the directory of another backup",
                                why);
        bool all = has_all(own, &b);
        backup_free(&b);
        if (all || *own->name == '\0')
            memcpy(own->name, entry->name, sizeof own->name);
        if (all)
            return 0;
    }
    return *own->name != '\0' ? 0
                              : command_fail(EX_NOINPUT, "restore: %s: there is no finished backup",
                                             own->load.path);
}

static int open_backup(struct restore_call *own)
{
    char why[1024];
    if (!shelf_find(own->load.path, &own->shelf, own->name, why, sizeof why))
        return command_fail(EX_NOINPUT, "restore: %s", why);
    int rc = *own->name == '\0' ? choose_backup(own) : 0;
    if (rc != 0)
        return rc;
    own->chain = chain_open(&own->shelf, own->name, why, sizeof why);
    return own->chain == NULL ? command_fail(EX_DATAERR, "restore: %s; nothing is changed", why)
                              : 0;
}

static int choose_ranges(struct restore_call *own)
{
    const struct backup *b = chain_backup(own->chain, 0);
    bool chosen = own->prefixes.n > 0;
    int n = chosen ? own->prefixes.n : b->prefixes;
    struct blob *const *prefix = chosen ? own->prefixes.prefix : b->prefix;
    if (own->as != NULL && n > 1)
        return command_fail(EX_USAGE,
                            "restore: --as needs exactly one prefix; select it with --prefix");
    own->ranges = n == 0 ? 1 : n;
    own->range = xcalloc((size_t)own->ranges, sizeof *own->range);
    for (int i = 0; i < n; i++) {
        own->range[i].prefix = own->range[i].as = blob_bytes(prefix[i]);
        if (!has_prefix(b, own->range[i].prefix))
            return command_fail(EX_USAGE,
                                "restore: this backup does not cover the prefix '%.*s'; 'assent "
                                "backup list' shows the prefixes of each backup",
                                (int)prefix[i]->len, (const char *)prefix[i]->data);
    }
    if (own->as != NULL)
        own->range[0].as = bytes_of_text(own->as);
    return 0;
}

static void show_checked(void *arg, uint64_t size)
{
    struct restore_call *own = arg;
    own->checked += size;
    if (own->load.shows_progress)
        progress_show("reading the backup: %.0f MiB", (double)own->checked / (1 << 20));
}

static int check_files(struct restore_call *own)
{
    char why[1024];
    bool good = true;
    for (int i = 0; i < own->ranges && good; i++) {
        struct writer end = {0};
        struct bytes from = own->range[i].prefix;
        command_range_after(from, &end);
        good = chain_check(own->chain, INT_MAX, from, writer_view(&end), show_checked, own, why,
                           sizeof why);
        writer_free(&end);
    }
    load_clear_progress(&own->load);
    return good ? 0 : command_fail(EX_DATAERR, "restore: %s; nothing is changed", why);
}

/* A prefix without keys is most likely mistyped, here or when the backup was made, and with
 * --replace it would delete all that is there. */
static int check_prefixes(struct restore_call *own)
{
    char why[1024], shown[KEY_TEXT_MAX];
    own->keyless = chain_backup(own->chain, 0)->prefixes > 0;
    for (int i = 0; i < own->ranges; i++) {
        struct writer end = {0};
        struct backup_row row;
        struct bytes prefix = own->range[i].prefix;
        command_range_after(prefix, &end);
        chain_seek(own->chain, prefix, writer_view(&end));
        enum segment_result got = chain_next(own->chain, &row, why, sizeof why);
        writer_free(&end);
        if (got == SEGMENT_BAD)
            return command_fail(EX_DATAERR, "restore: %s; nothing is changed", why);
        if (got == SEGMENT_END && own->prefixes.n > 0)
            return command_fail(
                EX_USAGE,
                "restore: the backup %s has no key that begins with '%s', so nothing is changed; "
                "correct --prefix, or name the directory of another backup",
                own->name, key_text(prefix, shown));
        own->keyless &= got == SEGMENT_END;
    }
    return 0;
}

static int read_settings(struct restore_call *own)
{
    const struct backup *b = chain_backup(own->chain, 0);
    char path[PATH_MAX], why[1024] = "the backup has no cluster file";
    snprintf(path, sizeof path, "%s/%s/" SHELF_CLUSTER_FILE, own->shelf.path, own->name);
    /* The backup has the text of a stored map, which need not be UTF-8. */
    struct writer text = {};
    if (b->has_cluster_file &&
        shelf_check_cluster_file(&own->shelf, own->name, b, why, sizeof why) &&
        file_read(path, CLUSTER_FILE_BYTES_MAX, "the cluster file", &text, why, sizeof why))
        own->saved = cluster_parse((const char *)text.data, text.len, path, why, sizeof why);
    writer_free(&text);
    if (own->saved != NULL || !own->settings)
        return 0;
    return command_fail(EX_DATAERR, "restore: nothing is changed; leave out --settings: %s", why);
}

/* ---- beside the cluster ---- */

static struct compare *compare_begin(struct restore_call *own)
{
    return compare_open(own->db, admin_view(own->db)->cluster, own->chain, own->range, own->ranges,
                        0);
}

/* A restore takes back no rows and no calls of services, so it leaves the receipts of transactions
 * that had any (tools/common/receipt.h). It also leaves the result of verification. */
static enum compare_result next_row(const struct restore_call *own, struct compare *c,
                                    struct compared *row, char *why, size_t why_size,
                                    assent_status *status)
{
    for (;;) {
        const enum compare_result got = compare_next(c, row, why, why_size, status);
        struct receipt receipt;
        if ((got != COMPARE_MORE && got != COMPARE_OTHER) || row->cluster.len == 0)
            return got;
        if (bytes_equal(row->key, bytes_of_text(VERIFY_RESULT_KEY)))
            continue;
        if (own->point || !receipt_parse(row->cluster, NULL, &receipt) || receipt.databases.n == 0)
            return got;
    }
}

static int compare_failed(const struct restore_call *own, assent_status status, const char *why)
{
    load_clear_progress(&own->load);
    if (status != ASSENT_OK)
        return command_fail_status(own->load.call, status, why);
    return command_fail(EX_DATAERR, "restore: %s", why);
}

/* Keeps the first key of which the data would be changed. */
static void note_example(struct restore_call *own, struct bytes key)
{
    FILE *out = *own->example == '\0' ? fmemopen(own->example, sizeof own->example, "w") : NULL;
    if (out == NULL)
        return;
    command_print_bytes(out, bytes_of(key.data, key.len < 60 ? key.len : 60));
    fclose(out);
}

/* Counts until the end, or until there is more to ask about than anybody wants to know. */
static int count(struct restore_call *own, const char *what, struct counts *out)
{
    char why[1024];
    struct compared row;
    assent_status status;
    enum compare_result got;
    struct compare *c = compare_begin(own);
    *out = (struct counts){0};
    *own->example = '\0';
    for (uint64_t n = 0; (got = next_row(own, c, &row, why, sizeof why, &status)) < COMPARE_END;) {
        out->same += got == COMPARE_SAME;
        out->missing += got == COMPARE_MISSING;
        out->other += got == COMPARE_OTHER;
        out->more += got == COMPARE_MORE;
        if (got == COMPARE_OTHER || got == COMPARE_MORE)
            note_example(own, row.key);
        if (out->other + out->more == COUNTED_MAX)
            break;
        if (own->load.shows_progress && ++n % LOOK_ROWS == 0)
            progress_show("%s: %" PRIu64 " keys", what, n);
    }
    load_clear_progress(&own->load);
    compare_close(c);
    return got == COMPARE_FAILED ? compare_failed(own, status, why) : 0;
}

static const char *unchanged(const struct restore_call *own)
{
    return own->settings ? "only the settings are restored" : "nothing is changed";
}

/* Whether what is there may be changed: 0, or an exit status after saying what is there. */
static int ask(const struct restore_call *own, const struct counts *there)
{
    char answer[16] = "", found[512];
    if (there->other + there->more == 0 || (own->replace && !own->keyless))
        return 0;
    snprintf(found, sizeof found,
             "%sthe cluster contains other data: %" PRIu64
             " keys that the backup does not have, %" PRIu64 " with other values%s, as '%s'",
             own->keyless ? "the backup has no keys at all, and " : "", there->more, there->other,
             there->other + there->more == COUNTED_MAX ? ", and perhaps more" : "", own->example);
    if (isatty(STDIN_FILENO) == 0 || own->load.call->output == OUTPUT_JSON)
        return command_fail(EXIT_ABORTED, "restore: %s: %s; %s", found, unchanged(own),
                            own->keyless
                                ? "name another backup, or run the command at a terminal and "
                                  "confirm to delete these keys"
                                : "use --prefix to restore only some keys, --as to restore under "
                                  "another prefix, or --replace to overwrite and delete this data");
    printf("%s\nOverwrite and delete this data to make it as it was in the backup? [y/N] ", found);
    command_output_flush();
    if (fgets(answer, sizeof answer, stdin) != NULL && (*answer == 'y' || *answer == 'Y'))
        return 0;
    return command_fail(EXIT_ABORTED,
                        "restore: %s; use --prefix to restore only "
                        "some keys, or --as to restore under another prefix",
                        unchanged(own));
}

/* ---- writing ---- */

static enum rows_result next_difference(struct load *l, struct row *row, char *why, size_t why_size)
{
    struct restore_call *own = l->arg;
    struct compared next;
    assent_status status;
    enum compare_result got;
    do
        got = next_row(own, own->compare, &next, why, why_size, &status);
    while (got == COMPARE_SAME);
    if (got >= COMPARE_END)
        return got == COMPARE_END ? ROWS_END : ROWS_ERROR;
    own->looked++;
    own->deleted += got == COMPARE_MORE;
    *row = (struct row){.number = own->looked,
                        .key = blob_new(next.key),
                        .value = got == COMPARE_MORE ? NULL : blob_new(next.backup)};
    return ROWS_ROW;
}

static double done(const struct load *l)
{
    const struct restore_call *own = l->arg;
    return own->expected == 0 ? 1 : (double)own->looked / (double)own->expected;
}

/* Returns 0 or an exit status. A cluster that can never record the loss is still restored. */
static int record_loss(struct restore_call *own)
{
    struct bytes *prefix = xcalloc((size_t)own->ranges, sizeof *prefix);
    struct writer lines = {0};
    for (int i = 0; i < own->ranges; i++)
        prefix[i] = own->range[i].as;
    loss_write(&lines, prefix, own->ranges,
               own->as != NULL ? 0 : hlc_to_ms(chain_backup(own->chain, 0)->ts));
    const assent_status status = admin_order(own->db, writer_view(&lines),
                                             admin_view(own->db)->map->described, RECORD_MS, NULL);
    writer_free(&lines);
    free(prefix);
    own->recording = status == ASSENT_OK ? "recorded" : "not recorded";
    if (status == ASSENT_OK || status == ASSENT_CONFIG || status == ASSENT_DENIED ||
        status == ASSENT_INVALID)
        return 0;
    return command_fail(EX_UNAVAILABLE,
                        "restore: no key is changed, because the coordinators have not recorded "
                        "the restore; run the command again: %s",
                        assent_error());
}

static int write_differences(struct restore_call *own, const struct counts *there)
{
    struct load *load = &own->load;
    own->expected = there->missing + there->other + there->more;
    own->looked = 0;
    if (own->expected == 0)
        return 0;
    load->next = next_difference;
    load->done = done;
    load->arg = own;
    load->per_txn = PER_TXN;
    load->clients = CLIENTS;
    load->began_us = clock_now_us();
    own->compare = compare_begin(own);
    int rc = load_commit(load);
    load_clear_progress(load);
    compare_close(own->compare);
    return rc;
}

/* ---- the command ---- */

static void say_differences(const struct restore_call *own, json_t *differences)
{
    if (json_array_size(differences) > 0)
        printf("These settings are not as in the backup's cluster file%s:\n",
               own->settings ? ""
                             : " (--settings restores clients and placements, and adds missing "
                               "databases and services)");
    for (size_t i = 0; i < json_array_size(differences); i++)
        printf("  %s\n", json_string_value(json_array_get(differences, i)));
    json_decref(differences);
}

static int say_done(const struct restore_call *own, const struct counts *now)
{
    char time[UTC_TEXT];
    uint64_t differ = now->missing + now->other + now->more;
    double seconds = (double)(clock_now_us() - own->began_us) / 1e6;
    utc_text(hlc_to_ms(chain_backup(own->chain, 0)->ts), time);
    if (differ > 0)
        return command_fail(EXIT_ABORTED,
                            "restore: %" PRIu64 " keys match the backup, but %" PRIu64
                            " differ, because another client is writing to them; stop that client "
                            "and run the command again",
                            now->same, differ);
    if (own->point && strcmp(own->recording, "recorded") != 0)
        command_fail(0, "restore: the cluster could not record the restore, which needs leases and "
                        "upgraded nodes, so do not rely on its outcomes of earlier transactions");
    if (own->point)
        return 0;
    uint64_t written = own->load.loaded - own->deleted;
    json_t *differences =
        own->saved == NULL ? NULL : settings_differences(own->saved, admin_view(own->db)->cluster);
    if (own->load.call->output == OUTPUT_JSON) {
        command_json_print(json_pack("{s:s, s:s, s:I, s:I, s:I, s:f, s:s*, s:o*}", "backup",
                                     own->name, "time", time, "keys", (json_int_t)now->same,
                                     "written", (json_int_t)written, "deleted",
                                     (json_int_t)own->deleted, "seconds", seconds, "loss",
                                     own->recording, "settings_that_differ", differences));
        return 0;
    }
    printf("all %" PRIu64 " keys are there as of %s, compared one by one; %" PRIu64 " were written",
           now->same, time, written);
    if (own->deleted > 0)
        printf(" and %" PRIu64 " deleted", own->deleted);
    printf(", in %.1f s\n", seconds);
    if (own->recording != NULL)
        printf("Commits to these keys after that time are discarded, but their rows in databases "
               "and their calls of services are not. %s\n",
               strcmp(own->recording, "recorded") == 0
                   ? "The cluster has recorded this, and reports their outcomes as unknown unless "
                     "it has proof."
                   : "The cluster could not record this, which needs an admin client, leases and "
                     "upgraded nodes. Do not rely on an abort that it reports for an older id.");
    say_differences(own, differences);
    return 0;
}

/* From here on the handle reads all that was committed to the keys which are restored. */
static void catch_up(const struct restore_call *own)
{
    struct blob **as = xcalloc((size_t)own->ranges, sizeof *as);
    for (int i = 0; i < own->ranges; i++)
        as[i] = blob_new(own->range[i].as);
    everywhere_read(own->db, &(struct everywhere){.n = own->ranges, .prefix = as},
                    &(assent_read_options){.level = ASSENT_EVENTUAL});
    for (int i = 0; i < own->ranges; i++)
        blob_unref(as[i]);
    free(as);
}

static int restore(struct restore_call *own)
{
    struct counts there;
    int rc = check_files(own);
    if (rc == 0)
        rc = check_prefixes(own);
    if (rc == 0)
        rc = read_settings(own);
    if (rc == 0)
        rc = command_open(own->load.call, &own->db);
    if (rc != 0)
        return rc;
    command_learn_map(own->db);
    if (own->settings) { /* They come first, because they may have to place the keys. */
        struct command_call patient = *own->load.call;
        patient.timeout_ms = own->given_timeout_ms;
        rc = settings_restore(&patient, own->saved, admin_view(own->db)->cluster, own->token_dir);
        command_learn_map(own->db);
    }
    catch_up(own);
    if (rc == 0)
        rc = count(own, "comparing", &there);
    if (rc == 0)
        rc = ask(own, &there);
    if (rc == 0 && (own->as == NULL || there.other + there.more > 0))
        rc = record_loss(own);
    if (rc == 0)
        rc = write_differences(own, &there);
    /* what the other handle has committed is seen by this one */
    catch_up(own);
    if (rc == 0)
        rc = count(own, "verifying", &there);
    if (rc == 0)
        rc = say_done(own, &there);
    assent_close(own->db);
    return rc;
}

static int restore_from(struct command_call *call, struct restore_call *own, const char *path)
{
    own->load.call = call;
    own->load.path = path;
    own->load.shows_progress = isatty(STDERR_FILENO) != 0;
    own->began_us = clock_now_us();
    own->given_timeout_ms = call->timeout_ms;
    call->timeout_ms = call->timeout_ms == 0 ? BACKUP_PATIENCE_MS : call->timeout_ms;
    backup_prefixes_sort(&own->prefixes);
    int rc = open_backup(own);
    if (rc == 0)
        rc = choose_ranges(own);
    if (rc == 0)
        rc = restore(own);
    cluster_free(own->saved);
    chain_close(own->chain);
    shelf_close(&own->shelf);
    free(own->range);
    backup_prefixes_free(&own->prefixes);
    return rc;
}

int restore_for_point(struct command_call *call, const char *path)
{
    return restore_from(call, &(struct restore_call){.replace = true, .point = true}, path);
}

static int run(struct command_call *call)
{
    return restore_from(call, call->own, call->word[0]);
}

const struct command command_restore = {
    .name = "restore",
    .words = "DIR",
    .words_min = 1,
    .words_max = 1,
    .summary = "Restore a backup and verify the result",
    .detail = "DIR is the directory of one backup, or a directory of backups. In the second case, "
              "the command restores the newest backup that covers the selected keys, or else the "
              "newest one. The target cluster may have different nodes, datacenters and prefixes. "
              "If the restored prefixes contain other data, the command changes no key unless you "
              "confirm or pass --replace. To resume an interrupted restore, run the same command "
              "again. The default --timeout is one minute.",
    .connects = true,
    .options = options,
    .option = option,
    .own_size = sizeof(struct restore_call),
    .run = run,
};
