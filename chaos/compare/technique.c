#include "chaos/compare/technique.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/system/progress.h"

#define READY_US   UINT64_C(60000000)
#define COMMAND_MS 60000
#define WORDS_MAX  16
#define PATH_BYTES 4200
#define LOOK_US    20000
#define SHOW_US    1000000
#define WAIT_US    UINT64_C(30000000) /* for writes after the loss */
#define AFTER_US   UINT64_C(3000000)  /* of load once they go on */
#define STATE_US   200000             /* between two looks at the followers */
#define AGAIN_US   200000

static volatile sig_atomic_t interrupted;

static void on_signal(int signum)
{
    (void)signum;
    interrupted = 1;
}

/* ---- the operator's commands ---- */

/* Begins `assent` with these words, as a client in the second datacenter; what it says goes to the
 * file `log` of the run's directory. */
static bool begin(struct trial *t, const struct site *site, struct process *p, const char *log,
                  const char *const word[WORDS_MAX])
{
    char program[4096], text[WORDS_MAX][PATH_BYTES], file[PATH_BYTES], path[PATH_BYTES];
    char *argv[WORDS_MAX + 6] = {program};
    int n = 1;
    for (; n <= WORDS_MAX && word[n - 1] != NULL; n++) {
        snprintf(text[n - 1], sizeof text[n - 1], "%s", word[n - 1]);
        argv[n] = text[n - 1];
    }
    snprintf(file, sizeof file, "%.4000s/cluster.yaml", site->dir);
    snprintf(path, sizeof path, "%.4000s/%.100s", t->dir, log);
    argv[n++] = (char[]){"--cluster"};
    argv[n++] = file;
    argv[n++] = (char[]){"--dc"};
    argv[n++] = t->scenario.datacenter[1];
    *p = (struct process){.name = "assent"};
    return process_sibling("assent", program, sizeof program) && process_begin(p, argv, path);
}

static bool command(struct trial *t, const struct site *site, const char *log,
                    const char *const word[WORDS_MAX])
{
    struct process p;
    if (begin(t, site, &p, log, word) && process_wait(&p, COMMAND_MS))
        return true;
    fprintf(stderr, "\nassent-chaos: assent %s failed: see %s/%s\n", word[0], t->dir, log);
    return false;
}

/* ---- what they do after the loss ---- */

/* The last backup, loaded into a new cluster. */
static bool restore(struct trial *t)
{
    char backups[PATH_BYTES];
    snprintf(backups, sizeof backups, "%.4000s/backups", t->dir);
    return command(t, t->spare, "operator.log", (const char *[WORDS_MAX]){"restore", backups});
}

/* The decisions of the only coordinator are lost, so nobody can commit under it any more: a new
 * cluster gets what one of the replicas that are left has. */
static bool rescue(struct trial *t)
{
    char rows[PATH_BYTES];
    snprintf(rows, sizeof rows, "%.4000s/rescued.jsonl", t->dir);
    return command(t, t->site, "rescued.jsonl",
                   (const char *[WORDS_MAX]){"scan", "all/", "--level", "eventual", "--at",
                                             t->scenario.datacenter[1], "-o", "json"}) &&
           command(t, t->spare, "operator.log", (const char *[WORDS_MAX]){"load", rows});
}

/* The last time that `assent failover` has told; 0: none. */
static uint64_t told_complete_ms(const struct trial *t)
{
    static const char words[] = "\"complete_to\":";
    char line[PATH_BYTES];
    uint64_t ms = 0;
    snprintf(line, sizeof line, "%.4000s/operator.log", t->dir);
    FILE *log = fopen(line, "r");
    if (log == NULL)
        return 0;
    while (fgets(line, sizeof line, log) != NULL) {
        struct tm tm = {0};
        const char *at = strstr(line, words);
        at = at == NULL ? NULL : strptime(at + strlen(words), " \"%Y-%m-%dT%H:%M:%S.", &tm);
        if (at != NULL)
            ms = (uint64_t)timegm(&tm) * 1000 + strtoull(at, NULL, 10);
    }
    fclose(log);
    return ms;
}

/* The place of the lost one is free when the coordinators have missed it for as long as a lease;
 * and who holds what may change between the question and the answer. */
static bool fail_over(struct trial *t)
{
    struct process p;
    uint64_t end_us = chaos_now_us() + COMMAND_MS * UINT64_C(1000);
    const char *const word[WORDS_MAX] = {
        "failover", t->scenario.datacenter[1], "all/", "--yes", "-o", "json"};
    while (!interrupted && chaos_now_us() < end_us) {
        t->failover_us = chaos_now_us();
        if (begin(t, t->site, &p, "operator.log", word) && process_wait(&p, COMMAND_MS)) {
            t->complete_ms = told_complete_ms(t);
            return true;
        }
        chaos_sleep_us(AGAIN_US);
    }
    fprintf(stderr, "\nassent-chaos: assent failover failed: see %s/operator.log\n", t->dir);
    return false;
}

const struct technique techniques[] = {
    {.id = "backups",
     .name = "backups",
     .keeps = "one datacenter has the data; backups are kept in another",
     .by_hand = "restores the last backup into an empty standby cluster",
     .coordinators = 1,
     .keeping = KEEPING_ONE,
     .backs_up = true,
     .moves = true,
     .mend = restore},
    {.id = "followers",
     .name = "a master with followers",
     .keeps = "one datacenter has the data; the others copy it asynchronously",
     .by_hand = "promotes a follower",
     .coordinators = 3,
     .keeping = KEEPING_FOLLOWERS,
     .mend = fail_over},
    {.id = "several-masters",
     .name = "several masters",
     .keeps = "every datacenter has the data and commits independently; the last write wins",
     .by_hand = "does nothing",
     .coordinators = 3,
     .keeping = KEEPING_MASTERS,
     .only_near = true},
    {.id = "two-phase-commit",
     .name = "two-phase commit",
     .keeps = "every datacenter has the data; one coordinator decides",
     .by_hand = "loads a replica's data into an empty standby cluster",
     .coordinators = 1,
     .moves = true,
     .mend = rescue},
    {.id = "paxos-commit",
     .name = "Paxos Commit",
     .keeps = "every datacenter has the data; two of three coordinators decide",
     .by_hand = "does nothing",
     .coordinators = 3},
    {.id = "majority",
     .name = "a majority prefix",
     .keeps = "every datacenter has the data; a commit waits for the primary and a majority",
     .by_hand = "does nothing",
     .coordinators = 3,
     .majority = true},
};
const int techniques_n = (int)(sizeof techniques / sizeof techniques[0]);

/* ---- clusters ---- */

/* In the datacenters from `first` on. */
static void describe(struct scenario *s, const struct trial *t, int first)
{
    const struct technique_terms *terms = t->terms;
    *s = (struct scenario){.datacenters = terms->datacenters - first,
                           .coordinators = t->technique->coordinators,
                           .participants = 1,
                           .keeping = t->technique->keeping,
                           .placements = t->technique->majority ? 1 : 0,
                           .placement = {{.prefix = "all/", .majority = true}},
                           .retention_ms = RETENTION_MS_DEFAULT,
                           .in_doubt_ms = IN_DOUBT_TIMEOUT_MS,
                           .txid_skew_ms = TXID_SKEW_MS_DEFAULT,
                           .lease_ms = LEASE_MS_DEFAULT};
    for (int a = 0; a < s->datacenters; a++) {
        snprintf(s->datacenter[a], sizeof s->datacenter[a], "%s", terms->datacenter[first + a]);
        for (int b = 0; b < s->datacenters; b++)
            s->rtt_ms[a * s->datacenters + b] =
                terms->rtt_ms[(first + a) * terms->datacenters + first + b];
    }
}

static struct site *open_site(const struct trial *t, const struct scenario *s, const char *name)
{
    char dir[PATH_BYTES];
    snprintf(dir, sizeof dir, "%.4000s/%s", t->dir, name);
    struct site *site = site_open(s, dir);
    if (site != NULL && !site_wait_ready(site, READY_US)) {
        fprintf(stderr,
                "assent-chaos: the cluster in %s did not become ready: see the logs there\n", dir);
        site_stop(site);
        site_free(site);
        return NULL;
    }
    return site;
}

static bool open_sites(struct trial *t)
{
    describe(&t->scenario, t, 0);
    t->site = open_site(t, &t->scenario, "cluster");
    if (t->site == NULL || !t->technique->moves)
        return t->site != NULL;
    describe(&t->spare_scenario, t, 1);
    t->spare = open_site(t, &t->spare_scenario, "spare");
    return t->spare != NULL;
}

/* Nobody is told: what the datacenter had sent is still on its way, and then nothing comes. */
static void lose_first(struct trial *t)
{
    wan_isolate(t->site->wan, 0, true);
    atomic_store(&t->site->lost, 1);
    t->lost_us = chaos_now_us();
    for (int i = 0; i < t->site->nodes; i++)
        if (t->site->cluster->node[i].datacenter == 0)
            process_kill(&t->site->process[i]);
    crew_stop(t->crew, 1);
    technique_load_lost(t->load);
    process_kill(&t->backup);
}

/* ---- one run ---- */

/* Once a second, and when there is something else to say. */
static void show(struct trial *t, const char *what)
{
    uint64_t second = (chaos_now_us() - t->begin_us) / SHOW_US;
    if (t->terms->quiet || (t->shown == what && t->shown_at == second) || !isatty(STDERR_FILENO))
        return;
    progress_show("%4d s  %s", (int)second, what);
    t->shown = what;
    t->shown_at = second;
}

/* At the replicas of all datacenters but the first. */
static void look(struct trial *t)
{
    for (int i = 0; i < t->site->nodes; i++) {
        const struct cluster_node *node = &t->site->cluster->node[i];
        if (node->role == ROLE_PARTICIPANT && node->datacenter != 0)
            crew_look(t->crew, node->datacenter, node->name);
    }
    t->looked_us = chaos_now_us();
}

static void wait_until(struct trial *t, uint64_t until_us, const char *what)
{
    uint64_t now_us;
    while (!interrupted && (now_us = chaos_now_us()) < until_us) {
        uint64_t sleep_us = until_us - now_us < LOOK_US ? until_us - now_us : LOOK_US;
        chaos_sleep_us(sleep_us);
        if (t->lost_us == 0) {
            t->late_us += chaos_now_us() - now_us - sleep_us;
            t->sleeps++;
            if (t->technique->keeping == KEEPING_FOLLOWERS && now_us > t->looked_us + STATE_US)
                look(t);
        }
        show(t, what);
    }
}

/* Ends the one before, and begins the next. */
static bool back_up(struct trial *t)
{
    char dir[PATH_BYTES];
    snprintf(dir, sizeof dir, "%.4000s/backups", t->dir);
    if (!process_wait(&t->backup, COMMAND_MS)) {
        fprintf(stderr, "assent-chaos: assent backup failed: see %s/backups.log\n", t->dir);
        return false;
    }
    return begin(t, t->site, &t->backup, "backups.log",
                 (const char *[WORDS_MAX]){"backup", dir, "--since=last", "--prefix=all/"});
}

/* Until the loss. The last backup begins half the time between two of them before it: what is lost
 * then is what is lost on average. */
static bool stay_calm(struct trial *t)
{
    bool good = true;
    uint64_t every_us = (uint64_t)t->terms->backup_every_ms * 1000;
    uint64_t end_us = t->begin_us + (uint64_t)t->terms->calm_ms * 1000, next_us = end_us;
    if (t->technique->backs_up) {
        next_us = end_us - every_us / 2;
        while (next_us > t->begin_us + every_us)
            next_us -= every_us;
    }
    for (; next_us < end_us && good && !interrupted; next_us += every_us) {
        wait_until(t, next_us, "load");
        good = back_up(t);
    }
    wait_until(t, end_us, "load");
    return good;
}

static bool all_write(const struct trial *t)
{
    for (int dc = 1; dc < t->terms->datacenters; dc++)
        if (technique_load_writes_us(t->load, dc, t->lost_us) == 0)
            return false;
    return true;
}

static bool recover(struct trial *t)
{
    if (t->technique->mend != NULL) {
        show(t, "running the operator's recovery commands");
        if (!t->technique->mend(t))
            return false;
        crew_stop(t->crew, UINT32_MAX);
        t->mended_us = chaos_now_us();
        t->heirs = t->technique->moves ? crew_start(t->load, t->spare, 1, 1)
                                       : crew_start(t->load, t->site, 0, 1);
        if (t->heirs == NULL)
            return false;
    }
    uint64_t end_us = chaos_now_us() + WAIT_US;
    while (!interrupted && !all_write(t) && chaos_now_us() < end_us)
        wait_until(t, chaos_now_us() + LOOK_US, "waiting for writes");
    wait_until(t, chaos_now_us() + AFTER_US, "running the workload after the failure");
    return true;
}

bool technique_run(struct trial *t, const struct technique *technique,
                   const struct technique_terms *terms, const char *dir)
{
    struct sigaction action = {.sa_handler = on_signal};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    *t = (struct trial){.technique = technique, .terms = terms, .begin_us = chaos_now_us()};
    snprintf(t->dir, sizeof t->dir, "%s", dir);
    if (mkdir(dir, 0777) != 0) {
        fprintf(stderr, "assent-chaos: %s: %s\n", dir, strerror(errno));
        return false;
    }
    show(t, "starting the cluster");
    if (!open_sites(t))
        return false;
    t->load =
        technique_load_new(terms->datacenters, terms->clients, terms->seed, technique->only_near);
    /* The first one is empty: there is something to restore, however slow this machine is. */
    if (technique->backs_up && !(back_up(t) && process_wait(&t->backup, COMMAND_MS)))
        return false;
    t->begin_us = chaos_now_us();
    t->crew = crew_start(t->load, t->site, 0, 0);
    if (t->crew == NULL || !stay_calm(t))
        return false;
    lose_first(t);
    if (interrupted || !recover(t))
        return false;
    show(t, "reading all data");
    crew_join(t->crew);
    if (t->heirs != NULL)
        crew_join(t->heirs);
    t->end_us = chaos_now_us();
    bool all_read = crew_read_all(t->heirs == NULL ? t->crew : t->heirs, 1);
    if (technique->keeping == KEEPING_MASTERS)
        look(t);
    if (!terms->quiet && isatty(STDERR_FILENO))
        progress_clear();
    return all_read && !interrupted;
}

void technique_end(struct trial *t)
{
    process_kill(&t->backup);
    crew_free(t->crew);
    crew_free(t->heirs);
    site_stop(t->site);
    site_free(t->site);
    site_stop(t->spare);
    site_free(t->spare);
    technique_load_free(t->load);
}
