#include "chaos/workload/backups.h"

#include <dirent.h>
#include <jansson.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/prng.h"

#define PATH_BYTES    4300
#define PAUSE_US_MIN  1000000
#define PAUSE_US_MAX  15000000
#define LIFE_US       30000000 /* then it is killed: somebody whom it needs is away */
#define KILL_ONE_IN   4        /* much earlier */
#define KILL_US_MAX   500000
#define LOOK_US       20000
#define COMMAND_MS    120000
#define READY_US      60000000
#define RESTORED_MOST 5

struct backups_run {
    struct site *site;
    char dir[4096];
    struct prng prng;
    pthread_t thread;
    bool runs;
    _Atomic bool stop;
    struct process process;
    int tries, made, restored;
    char failed[256]; /* why; "": all is well */
};

/* ---- commands ---- */

/* `assent` with up to three words; what it says goes to backups.log. */
static bool begin(struct backups_run *b, const struct site *site, const char *where,
                  const char *const word[3])
{
    char program[4096], file[PATH_BYTES], log[PATH_BYTES], text[3][PATH_BYTES], dc[64];
    char *argv[12] = {program};
    int n = 1;
    for (int i = 0; i < 3 && word[i] != NULL; i++) {
        snprintf(text[i], sizeof text[i], "%s", word[i]);
        argv[n++] = text[i];
    }
    snprintf(file, sizeof file, "%s/cluster.yaml", site->dir);
    snprintf(log, sizeof log, "%s/backups.log", b->dir);
    snprintf(dc, sizeof dc, "%s", where);
    argv[n++] = (char[]){"--cluster"};
    argv[n++] = file;
    argv[n++] = (char[]){"--client"};
    argv[n++] = (char[]){"app"};
    argv[n++] = (char[]){"--dc"};
    argv[n++] = dc;
    b->process = (struct process){.name = "assent"};
    return process_sibling("assent", program, sizeof program) &&
           process_begin(&b->process, argv, log);
}

static bool back_up(struct backups_run *b)
{
    const struct scenario *s = b->site->scenario;
    char shelf[PATH_BYTES];
    const char *where = s->datacenter[prng_below(&b->prng, (uint64_t)s->datacenters)];
    snprintf(shelf, sizeof shelf, "%s/backups", b->dir);
    b->tries++;
    return begin(b, b->site, where, (const char *[]){"backup", shelf, "--since=last"});
}

/* ---- under faults ---- */

static void wait_until(struct backups_run *b, uint64_t end_us, bool for_process)
{
    while (!atomic_load(&b->stop) && chaos_now_us() < end_us &&
           (!for_process || process_alive(&b->process)))
        chaos_sleep_us(LOOK_US);
}

/* Under faults a backup may fail, and the next one goes on with it, or begins anew. */
static void *make(void *arg)
{
    struct backups_run *b = arg;
    while (!atomic_load(&b->stop)) {
        bool dies = prng_below(&b->prng, KILL_ONE_IN) == 0;
        uint64_t life_us = dies ? prng_below(&b->prng, KILL_US_MAX) : LIFE_US;
        if (back_up(b))
            wait_until(b, chaos_now_us() + life_us, true);
        process_kill(&b->process);
        wait_until(
            b, chaos_now_us() + PAUSE_US_MIN + prng_below(&b->prng, PAUSE_US_MAX - PAUSE_US_MIN),
            false);
    }
    return NULL;
}

struct backups_run *backups_start(struct site *site, const char *dir)
{
    struct backups_run *b = xcalloc(1, sizeof *b);
    b->site = site;
    snprintf(b->dir, sizeof b->dir, "%s", dir);
    prng_seed(&b->prng, site->scenario->seed ^ UINT64_C(0x6261636b7570));
    b->runs = pthread_create(&b->thread, NULL, make, b) == 0;
    return b;
}

static void stop(struct backups_run *b)
{
    atomic_store(&b->stop, true);
    if (b->runs)
        pthread_join(b->thread, NULL);
    b->runs = false;
}

/* ---- restoring ---- */

/* The timestamp of a backup that is finished: its manifest is called so then. 0: it is not. */
static assent_ts timestamp_of(const struct backups_run *b, const char *name)
{
    char path[PATH_BYTES + 256];
    snprintf(path, sizeof path, "%s/backups/%s/manifest.jsonl", b->dir, name);
    FILE *in = fopen(path, "r");
    json_t *head = in == NULL ? NULL : json_loadf(in, JSON_DISABLE_EOF_CHECK, NULL);
    json_int_t ts = json_integer_value(json_object_get(head, "timestamp"));
    json_decref(head);
    if (in != NULL)
        fclose(in);
    return (assent_ts)ts;
}

static bool restore(struct backups_run *b, const struct site *beside, const char *name,
                    struct loads *loads)
{
    char path[PATH_BYTES + 256];
    snprintf(path, sizeof path, "%s/backups/%s", b->dir, name);
    if (!begin(b, beside, beside->scenario->datacenter[0],
               (const char *[]){"restore", path, "--replace"}) ||
        !process_wait(&b->process, COMMAND_MS)) {
        snprintf(b->failed, sizeof b->failed, "%.100s cannot be restored: see backups.log", name);
        return false;
    }
    assent *db = site_client(beside, 0);
    bool good = db != NULL && loads_read_backup(loads, db, timestamp_of(b, name));
    assent_close(db);
    if (!good)
        snprintf(b->failed, sizeof b->failed, "%.100s was restored but cannot be read", name);
    b->restored += good;
    return good;
}

/* Some of them, with the first and the last. Their names are their times. */
static void restore_some(struct backups_run *b, const struct site *beside, struct loads *loads)
{
    char path[PATH_BYTES];
    struct dirent **entry;
    snprintf(path, sizeof path, "%s/backups", b->dir);
    int all = scandir(path, &entry, NULL, alphasort), n = 0;
    for (int i = 0; i < all; i++) {
        if (timestamp_of(b, entry[i]->d_name) == 0)
            free(entry[i]);
        else
            entry[n++] = entry[i];
    }
    b->made = n;
    int most = n < RESTORED_MOST ? n : RESTORED_MOST;
    for (int i = 0; i < most && b->failed[0] == '\0'; i++)
        restore(b, beside, entry[most == 1 ? n - 1 : i * (n - 1) / (most - 1)]->d_name, loads);
    for (int i = 0; i < n; i++)
        free(entry[i]);
    if (all >= 0)
        free(entry);
}

void backups_finish(struct backups_run *b, struct loads *loads)
{
    static const struct scenario one = {.datacenters = 1,
                                        .lease_ms = LEASE_MS_DEFAULT,
                                        .datacenter = {"beside"},
                                        .coordinators = 1,
                                        .participants = 1,
                                        .retention_ms = RETENTION_MS_DEFAULT,
                                        .in_doubt_ms = IN_DOUBT_TIMEOUT_MS,
                                        .txid_skew_ms = TXID_SKEW_MS_DEFAULT};
    char dir[PATH_BYTES];
    stop(b);
    if (atomic_load(&b->site->lost) == 0 && !(back_up(b) && process_wait(&b->process, COMMAND_MS)))
        snprintf(b->failed, sizeof b->failed,
                 "no backup succeeded after the faults ended: see backups.log");
    process_kill(&b->process);
    snprintf(dir, sizeof dir, "%s/beside", b->dir);
    struct site *beside = site_open(&one, dir);
    if (beside != NULL && site_wait_ready(beside, READY_US))
        restore_some(b, beside, loads);
    else
        snprintf(b->failed, sizeof b->failed, "the cluster to restore into did not start");
    site_stop(beside);
    site_free(beside);
}

void backups_judge(const struct backups_run *b, struct judgements *out)
{
    struct judgement *j = judgements_add(out, beside_text(BESIDE_BACKUPS),
                                         "backups: taken during faults and restored successfully");
    j->verdict = b->failed[0] != '\0' ? VERDICT_FAILED
                 : b->restored == 0   ? VERDICT_UNJUDGED
                                      : VERDICT_HELD;
    snprintf(j->text, sizeof j->text, "%s%s%d of %d backup attempts succeeded, %d restored",
             b->failed, b->failed[0] == '\0' ? "" : "; ", b->made, b->tries, b->restored);
}

void backups_free(struct backups_run *b)
{
    if (b == NULL)
        return;
    stop(b);
    process_kill(&b->process);
    free(b);
}
