#include "chaos/run.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "chaos/application/application.h"
#include "chaos/cluster/interrupt.h"
#include "chaos/workload/load.h"
#include "chaos/workload/probes.h"
#include "chaos/nemesis/nemesis.h"
#include "chaos/replicas.h"
#include "chaos/report/application.h"
#include "chaos/report/report.h"
#include "chaos/run_judge.h"
#include "lib/system/progress.h"

#define SECOND_US      UINT64_C(1000000)
#define READY_US       (60 * SECOND_US)
#define LOOK_EVERY_US  250000
#define LOOK_MS        1000
#define PROBE_PAUSE_MS 100
#define RECOVERY_US    (5 * SECOND_US) /* of load after the last fault has ended */

struct run {
    const struct scenario *scenario;
    const struct run_options *options;
    struct result *result;
    struct site *site;
    struct loads *loads;
    struct application *application; /* NULL: the scenario has none */
    bool is_broken; /* The application has exited or printed a bad line, so there is no verdict. */
    struct change *change;
    struct nemesis *nemesis;
    assent *observer;
    struct probes *probes; /* NULL unless they are running. */
    assent *probe_client[SCENARIO_DATACENTERS_MAX];
    struct feed_run *feed;             /* NULL: the scenario has none */
    struct backups_run *backups;       /* the same */
    uint64_t commits, aborts, unknown; /* so far, for the line of progress */
    pthread_t looker;
    bool looks;
    atomic_bool stop_looking;
};

/* ---- looking ---- */

static void *look(void *arg)
{
    struct run *r = arg;
    while (!r->stop_looking) {
        struct site_look seen;
        struct doubt doubt = {.at_us = chaos_now_us()};
        site_look(r->site, r->observer, LOOK_MS, &seen);
        doubt.in_doubt = seen.in_doubt;
        doubt.answering = seen.answering;
        doubt.down = seen.down;
        doubt.in_sync = seen.away == 0;
        memcpy(doubt.oldest_ms, seen.oldest_ms, sizeof doubt.oldest_ms);
        samples_add_doubt(r->result->samples, &doubt);
        chaos_sleep_us(LOOK_EVERY_US);
    }
    return NULL;
}

static void stop_looking(struct run *r)
{
    if (!r->looks)
        return;
    r->stop_looking = true;
    pthread_join(r->looker, NULL);
    r->looks = false;
}

/* ---- progress ---- */

static void say(const struct run *r, const char *what)
{
    if (!r->options->quiet && !r->is_broken)
        fprintf(stderr, "%6.1f s  %s\n",
                (double)(chaos_now_us() - r->result->begin_us) / (double)SECOND_US, what);
}

static void show_progress(struct run *r)
{
    uint64_t commits, aborts, unknown;
    int in_doubt;
    char faults[512] = "";
    samples_progress(r->result->samples, &commits, &aborts, &unknown, &in_doubt);
    r->commits += commits;
    r->aborts += aborts;
    r->unknown += unknown;
    if (r->options->quiet)
        return;
    commits = r->commits, aborts = r->aborts, unknown = r->unknown;
    if (r->application != NULL) {
        commits += application_count(r->application, ATTEMPT_COMMITTED);
        aborts += application_count(r->application, ATTEMPT_FAILED);
        unknown += application_count(r->application, ATTEMPT_UNKNOWN);
    }
    int active = r->nemesis == NULL ? 0 : nemesis_active(r->nemesis, faults, sizeof faults);
    for (char *c = faults; *c != '\0'; c++)
        *c = *c == '\n' ? ';' : *c;
    bool terminal = isatty(STDERR_FILENO);
    uint64_t second = (chaos_now_us() - r->result->begin_us) / SECOND_US;
    if (!terminal && second % 10 != 0)
        return;
    char line[256];
    snprintf(line, sizeof line,
             "%4" PRIu64 " s  commits %-6" PRIu64 " aborts %-5" PRIu64 " unknown %-3" PRIu64
             " in doubt %-4d %d fault%s%s%.60s",
             second, commits, aborts, unknown, in_doubt, active, active == 1 ? "" : "s",
             active == 0 ? "" : ": ", faults);
    if (terminal)
        progress_show("%s", line);
    else
        fprintf(stderr, "%s\n", line);
}

static bool may_continue(struct run *r)
{
    if (r->application != NULL && !r->is_broken)
        r->is_broken = !application_is_sound(r->application, r->nemesis == NULL);
    return !r->is_broken && !chaos_is_interrupted();
}

/* Shows progress until then, or a signal. A fault that overruns moves that time. */
static void wait_until(struct run *r, uint64_t until_us)
{
    uint64_t next_us = chaos_now_us() + SECOND_US;
    while (may_continue(r)) {
        const uint64_t now_us = chaos_now_us();
        uint64_t end_us = until_us + (r->nemesis == NULL ? 0 : nemesis_overrun_us(r->nemesis));
        if (r->nemesis != NULL && nemesis_is_working(r->nemesis))
            end_us = MAX(end_us, now_us + LOOK_EVERY_US);
        if (now_us >= end_us)
            break;
        if (next_us > now_us)
            chaos_sleep_us(MIN(next_us, end_us) - now_us);
        if (chaos_now_us() >= next_us) {
            show_progress(r);
            next_us += SECOND_US;
        }
    }
    if (!r->options->quiet && isatty(STDERR_FILENO))
        progress_clear();
}

/* ---- the parts of a run ---- */

static void measure_links(struct run *r)
{
    const struct scenario *s = r->scenario;
    for (int a = 0; a < s->datacenters; a++)
        for (int b = 0; b < s->datacenters; b++)
            r->result->bare_rtt_us[a][b] = a == b ? 0 : site_bare_rtt_us(r->site, a, b);
}

/* The dynamic linker only warns about a library that it cannot preload. The disk faults would then
 * have no effect, and the run would pass without testing them. */
static bool disk_faults_work(const struct site *site)
{
    if (site->disk[0] == NULL || site->disk[0]->loaded != 0)
        return true;
    fprintf(stderr,
            "assent-chaos: the nodes did not load %s, which injects the disk faults; choose a "
            "--dir that has no space or colon in its path and that allows executables\n",
            site->process[0].preload);
    return false;
}

static bool open_probe_clients(struct run *r)
{
    if (r->site->plan.n == 0 || r->scenario->loads == 0)
        return true;
    for (int dc = 0; dc < r->scenario->datacenters; dc++) {
        r->probe_client[dc] = site_client(r->site, dc);
        if (r->probe_client[dc] == NULL)
            return false;
    }
    return true;
}

static void start_probes(struct run *r)
{
    const struct probe_options options = {
        .datacenters = r->scenario->datacenters, .writers = 1, .pause_ms = PROBE_PAUSE_MS};
    if (r->probe_client[0] == NULL)
        return;
    r->probes = probes_new(&options);
    for (int dc = 0; dc < options.datacenters; dc++)
        probes_start(r->probes, dc, r->probe_client[dc]);
}

static void stop_probes(struct run *r)
{
    r->result->probes_end_us = chaos_now_us();
    if (r->probes != NULL)
        r->result->probe = probes_finish(r->probes, &r->result->probes);
    r->probes = NULL;
}

static void close_probe_clients(struct run *r)
{
    for (int dc = 0; dc < r->scenario->datacenters; dc++)
        assent_close(r->probe_client[dc]);
}

static bool begin(struct run *r)
{
    char dir[4300];
    snprintf(dir, sizeof dir, "%s/cluster", r->options->dir);
    r->site = site_open(r->scenario, dir);
    if (r->site == NULL)
        return false;
    if (!site_wait_ready(r->site, READY_US)) {
        if (!chaos_is_interrupted())
            fprintf(stderr, "chaos: the cluster in %s did not become ready: see the logs there\n",
                    dir);
        return false;
    }
    if (!disk_faults_work(r->site) || !open_probe_clients(r))
        return false;
    measure_links(r);
    r->observer = site_observer(r->site);
    if (r->observer == NULL)
        return false;
    r->loads = loads_open(r->site, r->result->samples, r->scenario->seed);
    if (r->loads == NULL)
        return false;
    r->change = change_new(r->site);
    if ((r->scenario->beside >> BESIDE_FEED & 1) != 0)
        r->feed = feed_start(r->site, r->options->dir, assent_now(r->observer));
    if ((r->scenario->beside >> BESIDE_BACKUPS & 1) != 0)
        r->backups = backups_start(r->site, r->options->dir);
    if (scenario_has_application(r->scenario)) {
        say(r, "setting up and starting the application");
        r->application = application_new(r->site);
        if (!application_start(r->application))
            return false;
    }
    r->result->begin_us = chaos_now_us();
    r->looks = pthread_create(&r->looker, NULL, look, r) == 0;
    return r->looks;
}

static void keep_faults(struct run *r)
{
    int n;
    const struct fault *fault = nemesis_faults(r->nemesis, &n);
    r->result->fault = n == 0 ? NULL : xmalloc((size_t)n * sizeof *fault);
    if (n > 0)
        memcpy(r->result->fault, fault, (size_t)n * sizeof *fault);
    r->result->faults = n;
    nemesis_free(r->nemesis);
    r->nemesis = NULL;
}

static void run_load(struct run *r)
{
    const struct scenario *s = r->scenario;
    struct result *out = r->result;
    uint64_t end_us = out->begin_us + (uint64_t)s->duration_ms * 1000;
    say(r, "load");
    loads_start(r->loads);
    start_probes(r);
    wait_until(r, out->begin_us + (uint64_t)s->calm_ms * 1000);
    out->faults_us = chaos_now_us();
    say(r, "faults");
    r->nemesis = nemesis_start(r->site, r->change, r->application);
    services_begin_faults(r->site->services);
    wait_until(r, end_us > RECOVERY_US ? end_us - RECOVERY_US : end_us);
    say(r, "ending the faults");
    services_end_faults(r->site->services);
    nemesis_stop(r->nemesis);
    keep_faults(r);
    out->heal_us = chaos_now_us();
    wait_until(r, out->heal_us + RECOVERY_US);
    out->interrupted = chaos_is_interrupted();
    chaos_catch_signals(); /* Another signal ends the waits that follow. */
    loads_stop(r->loads);
    stop_probes(r);
    if (r->application != NULL && !r->is_broken) {
        say(r, "stopping the application, and waiting for its locks");
        r->is_broken = !application_stop(r->application, r->observer, out->fault, out->faults,
                                         &out->blocks, &out->judgements);
    }
}

/* Until all that was ordered is done, all nodes that are not lost answer, every prefix has all its
 * replicas, nothing is in doubt, and no standby keeps writes. */
static void settle(struct run *r)
{
    uint64_t bound_us = (uint64_t)r->scenario->settle_ms * 1000, end_us = chaos_now_us() + bound_us;
    say(r, "waiting for the cluster to settle");
    r->result->settled_us = FAULT_NEVER;
    bool changed = change_finish(r->change, bound_us);
    site_wait_ready(r->site, bound_us);
    do {
        struct site_look seen;
        site_look(r->site, r->observer, LOOK_MS, &seen);
        bool whole = seen.away == 0 || r->site->lost != 0;
        if (seen.in_doubt == 0 && seen.kept == 0 && changed && whole)
            r->result->settled_us = chaos_now_us();
        else
            chaos_sleep_us(LOOK_EVERY_US);
    } while (r->result->settled_us == FAULT_NEVER && chaos_now_us() < end_us);
}

static void wait_for_signal(const struct run *r)
{
    fprintf(stderr, "The cluster in %s keeps running until you press Ctrl-C.\n", r->site->dir);
    while (!chaos_is_interrupted())
        chaos_sleep_us(LOOK_EVERY_US);
}

static void judge(struct run *r, bool stopped, bool all_read)
{
    struct result *out = r->result;
    const struct block_run blocks = {r->scenario, &out->blocks, out->begin_us,
                                     out->faults, out->fault,   out->bare_rtt_us};
    const struct run_end end = {r->application == NULL ? NULL : &blocks,
                                &out->figures,
                                r->site,
                                r->loads,
                                r->feed,
                                r->backups,
                                r->observer,
                                stopped,
                                all_read};
    say(r, "judging");
    if (r->application != NULL)
        block_figures_measure(&blocks, &out->figures);
    run_judge(out, &end, r->options->plant);
    loads_save(r->loads, r->options->dir, out->fault, out->faults);
    result_measure(out);
}

/* Runs the load, and judges it. Returns false if there is no verdict. */
static bool complete(struct run *r)
{
    struct result *out = r->result;
    run_load(r);
    if (r->is_broken)
        return false;
    settle(r);
    if (r->application != NULL)
        report_write_attempts(out); /* The command `check` may read it. */
    if (r->application != NULL &&
        !application_check(r->application, &out->blocks, &out->judgements))
        return false;
    const bool all_read = loads_read_all(r->loads);
    if (r->feed != NULL)
        feed_finish(r->feed, assent_now(r->observer));
    if (r->backups != NULL)
        backups_finish(r->backups, r->loads);
    stop_looking(r);
    site_learn_primaries(r->site, r->observer);
    if (r->options->plant == NULL)
        replicas_verify(r->site, r->observer, &out->judgements);
    else
        judgements_skip(&out->judgements, "verify", "it does not run with --plant");
    if (r->options->keep && !out->interrupted)
        wait_for_signal(r);
    const bool stopped = site_stop(r->site);
    out->end_us = chaos_now_us();
    judge(r, stopped, all_read);
    return true;
}

bool run_scenario(const struct scenario *scenario, const struct run_options *options,
                  struct result *out)
{
    struct run r = {.scenario = scenario, .options = options, .result = out};
    chaos_catch_signals();
    *out = (struct result){.scenario = scenario, .samples = samples_new()};
    snprintf(out->dir, sizeof out->dir, "%s", options->dir);
    if (mkdir(options->dir, 0777) != 0) {
        fprintf(stderr, "chaos: %s: %s: choose another directory with --dir\n", options->dir,
                strerror(errno));
        return false;
    }
    out->begin_us = chaos_now_us();
    say(&r, "starting the cluster");
    const bool good = begin(&r) && complete(&r);
    if (!good && chaos_is_interrupted())
        fprintf(stderr, "assent-chaos: interrupted, so there is no verdict\n");
    application_free(r.application);
    stop_looking(&r);
    close_probe_clients(&r);
    assent_close(r.observer);
    feed_free(r.feed);
    backups_free(r.backups);
    change_free(r.change);
    loads_free(r.loads);
    if (!good) {
        site_stop(r.site);
        rmdir(options->dir); /* stays if there is something in it */
    }
    site_free(r.site);
    return good;
}

void result_free(struct result *r)
{
    samples_free(r->samples);
    free(r->fault);
    free(r->probe);
    free(r->figures.period);
    block_history_free(&r->blocks);
    *r = (struct result){0};
}
