/* assent-sim: runs seeds of the simulator and judges them.
 *
 *     sim --seeds N [--from SEED] [--scale S] [--jobs J] [--majority] [--restores] [--quiet]
 *     sim --seed SEED [--scale S]          the same run again, with its whole trace
 *     sim --databases ...                  either of these, with databases and services
 *     sim --worlds [--jobs J]              all crashes of small worlds
 *     sim --calm                           a fixed load without faults, for counting instructions
 *     sim --list-mutants, sim --mutant NAME ...    with a planted bug, in a build that has them */
#include <argp.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/system/clock.h"
#include "tests/sim/databases/seed.h"
#include "tests/sim/mutant_choice.h"
#include "tests/sim/run.h"
#include "tests/sim/worlds.h"

struct options {
    uint64_t seeds, from, seed;
    bool one;
    bool worlds;
    bool calm;
    bool targets, databases, same_plan;
    bool majority, restores;
    int scale;
    int jobs;
    bool until_failed;
    bool quiet;
};

static const struct argp_option argp_options[] = {
    {"seeds", 'n', "N", 0, "Run so many seeds", 0},
    {"from", 'f', "SEED", 0, "The first of them (default 1)", 0},
    {"seed", 's', "SEED", 0, "Run this one, with its whole trace", 0},
    {"worlds", 'w', NULL, 0, "Every crash of small worlds, singly and in pairs", 0},
    {"calm", 'c', NULL, 0, "A fixed load without faults", 0},
    {"restores", 'R', NULL, 0, "Skip the seeds in which no disk can be restored", 0},
    {"targets", 'T', NULL, 0, "Skip the seeds in which nobody submits targets", 0},
    {"majority", 'M', NULL, 0, "Skip the seeds that have no majority prefix", 0},
    {"databases", 'D', NULL, 0, "Simulate databases, services and gateways instead of keys", 0},
    {"same-plan", 'P', NULL, 0, "The same, with only the seeds that have the first one's plan", 0},
    {"scale", 'S', "S", 0, "Runs last S times as long", 0},
    {"jobs", 'j', "J", 0, "Processes (default: one a processor)", 0},
    {"until-failed", 'u', NULL, 0, "A job ends with the first seed that fails", 0},
    {"mutant", 'm', "NAME", 0, "With this planted bug", 0},
    {"list-mutants", 'l', NULL, 0, "The planted bugs", 0},
    {"quiet", 'q', NULL, 0, "No progress line", 0},
    {0},
};

static error_t parse(int key, char *arg, struct argp_state *state)
{
    struct options *o = state->input;
    switch (key) {
    case 'n':
        o->seeds = strtoull(arg, NULL, 10);
        return 0;
    case 'f':
        o->from = strtoull(arg, NULL, 10);
        return 0;
    case 's':
        o->seed = strtoull(arg, NULL, 10);
        o->one = true;
        return 0;
    case 'w':
        o->worlds = true;
        return 0;
    case 'c':
        o->calm = true;
        return 0;
    case 'R':
        o->restores = true;
        return 0;
    case 'M':
        o->majority = true;
        return 0;
    case 'T':
        o->targets = true;
        return 0;
    case 'D':
    case 'P':
        o->databases = true;
        o->same_plan |= key == 'P';
        return 0;
    case 'S':
        o->scale = atoi(arg);
        return 0;
    case 'j':
        o->jobs = atoi(arg);
        return 0;
    case 'u':
        o->until_failed = true;
        return 0;
    case 'm':
        if (!mutant_choose(arg))
            argp_error(state, "%s: no such mutant in this build", arg);
        return 0;
    case 'l':
        mutant_list(o->databases);
        exit(0);
    case 'q':
        o->quiet = true;
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

struct totals {
    uint64_t seeds, failed;
    struct run_counts counts;
    uint64_t first_failed;
};

static double now_s(void)
{
    return (double)clock_now_us() / 1e6;
}

static void add_counters(void *all, const void *own, size_t bytes)
{
    for (size_t i = 0; i < bytes / sizeof(uint64_t); i++)
        ((uint64_t *)all)[i] += ((const uint64_t *)own)[i];
}

static void seeds_merge(void *all, const void *own)
{
    struct totals *t = all;
    const struct totals *other = own;
    uint64_t first = t->failed > 0 ? t->first_failed : other->first_failed;
    add_counters(t, other, sizeof *t);
    t->first_failed = first;
}

static void progress(const struct totals *t, double began, FILE *out)
{
    double seconds = now_s() - began;
    uint64_t faults = 0;
    for (int i = 0; i < SIM_FAULTS; i++)
        faults += t->counts.faults[i];
    fprintf(out,
            "%llu seeds, %.1f a second, %.0f s simulated (%.0f times real time), %llu faults, "
            "%llu failed",
            (unsigned long long)t->seeds, (double)t->seeds / seconds,
            (double)t->counts.simulated_us / 1e6, (double)t->counts.simulated_us / 1e6 / seconds,
            (unsigned long long)faults, (unsigned long long)t->failed);
}

static void failed(uint64_t seed, const struct options *o, const struct run_result *r)
{
    fprintf(stderr, "seed %llu fails: %s: %s\n    again: make sim SEED=%llu%s\n",
            (unsigned long long)seed, r->check, r->failure, (unsigned long long)seed,
            o->databases    ? " DATABASES=1"
            : o->scale == 1 ? ""
                            : " with the same SCALE");
}

/* The seed that runs in this process, for its last words. */
static uint64_t seed_now;

static void on_death(int signal_number)
{
    fprintf(stderr, "seed %llu fails: process: it died of signal %d, for the reason above\n",
            (unsigned long long)seed_now, signal_number);
    signal(signal_number, SIG_DFL);
    raise(signal_number);
}

/* A sanitizer's handler stays: it says more. */
static void speak_on_death(int signal_number)
{
    struct sigaction held;
    if (sigaction(signal_number, NULL, &held) == 0 && held.sa_handler == SIG_DFL)
        signal(signal_number, on_death);
}

static void simulate(const struct options *o, uint64_t seed, FILE *out, struct run_result *r)
{
    mutant_begin_seed(seed);
    if (o->databases)
        database_seed(seed, out, r);
    else
        run_seed(seed, o->scale, out, out != NULL ? 0 : o->seeds > 100 ? 30 : 60, r);
}

/* Every jobs-th seed, from the job's own number on. */
static void seeds_share(const struct options *o, int job, void *own)
{
    struct totals *t = own;
    double began = now_s(), shown = began;
    speak_on_death(SIGABRT);
    speak_on_death(SIGSEGV);
    for (uint64_t i = (uint64_t)job; i < o->seeds; i += (uint64_t)o->jobs) {
        struct run_result r;
        if (o->until_failed && t->failed > 0)
            break;
        seed_now = o->from + i * (o->same_plan ? DATABASE_PLANS : 1);
        struct sim_config c;
        sim_config_draw(&c, seed_now, 1);
        if ((o->restores && !c.restores) || (o->targets && !c.targets) ||
            (o->majority && !c.majority))
            continue;
        simulate(o, seed_now, NULL, &r);
        seeds_merge(t, &(struct totals){1, r.failed, r.counts, seed_now});
        if (r.failed)
            failed(seed_now, o, &r);
        if (job == 0 && !o->quiet && now_s() - shown > 1) {
            shown = now_s();
            fputc('\r', stderr);
            progress(t, began, stderr);
            if (o->jobs > 1)
                fprintf(stderr, " (one of %d jobs)", o->jobs);
        }
    }
    if (job == 0 && !o->quiet)
        fputc('\n', stderr);
}

/* Each job is a process that writes what it found, `size` bytes, into a pipe. Returns how many jobs
 * did; each one's is given to merge(). */
static int run_jobs(const struct options *o, size_t size,
                    void (*share)(const struct options *o, int job, void *own),
                    void (*merge)(void *all, const void *own), void *all)
{
    int ends[2], reported = 0, status;
    void *own = xcalloc(1, size);
    fflush(NULL);
    if (pipe(ends) != 0) {
        perror("sim: pipe");
        exit(70);
    }
    for (int job = 0; job < o->jobs; job++)
        if (fork() == 0) {
            share(o, job, own);
            fflush(NULL);
            exit(write(ends[1], own, size) == (ssize_t)size ? 0 : 70); /* not _exit: coverage */
        }
    close(ends[1]);
    for (; read(ends[0], own, size) == (ssize_t)size; reported++)
        merge(all, own);
    while (wait(&status) > 0)
        continue;
    close(ends[0]);
    free(own);
    if (reported < o->jobs)
        fprintf(stderr, "sim: %d of %d jobs died\n", o->jobs - reported, o->jobs);
    return reported;
}

/* ---- small worlds ---- */

static void worlds_share(const struct options *o, int job, void *own)
{
    struct worlds_result *r = own;
    worlds_run(1, o->jobs, job, &r[0]);
    worlds_run(3, o->jobs, job, &r[1]);
}

static void worlds_merge(void *all, const void *own)
{
    add_counters(all, own, 2 * sizeof(struct worlds_result));
}

static int run_worlds(const struct options *o)
{
    struct worlds_result r[2] = {0};
    double began = now_s();
    int died = o->jobs - run_jobs(o, sizeof r, worlds_share, worlds_merge, r);
    for (int i = 0; i < 2; i++)
        printf("%d coordinators: %llu worlds: %llu with one crash, %llu with two; the client heard "
               "committed in %llu, aborted in %llu\n",
               i == 0 ? 1 : 3, (unsigned long long)r[i].runs, (unsigned long long)r[i].singles,
               (unsigned long long)r[i].pairs, (unsigned long long)r[i].committed,
               (unsigned long long)r[i].aborted);
    uint64_t bad = r[0].failed + r[1].failed + (uint64_t)died;
    printf("%.0f s\n%llu passed, %llu failed\n", now_s() - began,
           (unsigned long long)(r[0].runs + r[1].runs - r[0].failed - r[1].failed),
           (unsigned long long)bad);
    return bad > 0;
}

static int run_one(const struct options *o)
{
    struct run_result r;
    simulate(o, o->seed, stdout, &r);
    printf("trace hash %016llx, %llu events, %llu messages, %.3f s simulated\n",
           (unsigned long long)r.hash, (unsigned long long)r.counts.events,
           (unsigned long long)r.counts.messages, (double)r.counts.simulated_us / 1e6);
    fflush(stdout); /* before what stderr says of it */
    if (r.failed)
        failed(o->seed, o, &r);
    return r.failed;
}

static int run_the_calm(void)
{
    struct run_result r;
    run_calm(&r);
    if (r.failed)
        fprintf(stderr, "%s: %s\n", r.check, r.failure);
    printf("%llu committed of %llu transactions, %llu messages, %.3f s simulated\n",
           (unsigned long long)r.counts.oracle.committed,
           (unsigned long long)r.counts.oracle.transactions, (unsigned long long)r.counts.messages,
           (double)r.counts.simulated_us / 1e6);
    return r.failed;
}

static void summary(const struct totals *t, double began)
{
    const struct run_counts *c = &t->counts;
    int kinds = 0;
    progress(t, began, stdout);
    printf("\ntransactions: %llu (%llu committed, %llu aborted, %llu in one phase), %llu proposals "
           "of recovery\n",
           (unsigned long long)c->oracle.transactions, (unsigned long long)c->oracle.committed,
           (unsigned long long)c->oracle.aborted, (unsigned long long)c->oracle.one_phase,
           (unsigned long long)c->oracle.recovered);
    printf("%llu maps: %llu replicas dropped, %llu full again, %llu transactions decided by maps\n",
           (unsigned long long)c->oracle.maps.maps, (unsigned long long)c->oracle.maps.dropped,
           (unsigned long long)c->oracle.maps.returned, (unsigned long long)c->oracle.maps.listed);
    printf(
        "%llu cluster files ordered: %llu came into force, %llu with other coordinators; %llu were "
        "refused\n",
        (unsigned long long)(c->orders.accepted + c->orders.refused + c->orders.unknown),
        (unsigned long long)c->orders.accepted, (unsigned long long)c->oracle.maps.sets,
        (unsigned long long)c->orders.refused);
    printf("the coordinators took %llu steps toward targets\n",
           (unsigned long long)c->orders.steps);
    printf("majority prefixes: %llu takeovers, %llu conversions, %llu changes of members\n",
           (unsigned long long)c->oracle.maps.takeovers,
           (unsigned long long)c->oracle.maps.conversions,
           (unsigned long long)c->oracle.maps.members);
    printf("client operations: %llu ok, %llu failed, %llu without an answer\n",
           (unsigned long long)c->workload.ok, (unsigned long long)c->workload.failed,
           (unsigned long long)c->workload.unknown);
    printf("backups: %llu checked, %llu of them incremental\n",
           (unsigned long long)c->backups.checked, (unsigned long long)c->backups.incremental);
    printf("watches: told of changes %llu times, behind %llu times\n",
           (unsigned long long)c->workload.told, (unsigned long long)c->workload.behind);
    printf("databases: %" PRIu64 " takeovers, %" PRIu64 " refusals for overload, %" PRIu64
           " points, %" PRIu64 " answers of gateways\n",
           c->databases.takeovers, c->databases.refusals, c->databases.points,
           c->databases.answers);
    printf("%" PRIu64 " seeds combined a takeover, a torn write, overload and a point\n",
           c->databases.combined);
    for (int i = 0; i < SIM_FAULTS; i++) {
        printf("%-24s %llu\n", sim_fault_name((enum sim_fault)i), (unsigned long long)c->faults[i]);
        kinds += c->faults[i] > 0;
    }
    printf("%d of %d kinds of faults\n", kinds, (int)SIM_FAULTS);
    if (t->failed > 0)
        printf("first failed seed: %llu\n", (unsigned long long)t->first_failed);
    printf("%llu passed, %llu failed\n",
           (unsigned long long)(t->seeds > t->failed ? t->seeds - t->failed : 0),
           (unsigned long long)t->failed);
}

int main(int argc, char **argv)
{
    static const struct argp argp = {
        argp_options, parse, NULL, "Simulates whole clusters, with faults, by seed.",
        NULL,         NULL,  NULL};
    struct options o = {
        .seeds = 100, .from = 1, .scale = 1, .jobs = (int)sysconf(_SC_NPROCESSORS_ONLN)};
    argp_parse(&argp, argc, argv, 0, NULL, &o);
    if (o.scale < 1 || o.jobs < 1)
        return 64;
    if (o.one)
        return run_one(&o);
    if (o.calm)
        return run_the_calm();
    if (o.worlds)
        return run_worlds(&o);
    struct totals t = {0};
    double began = now_s();
    t.failed += (uint64_t)(o.jobs - run_jobs(&o, sizeof t, seeds_share, seeds_merge, &t));
    summary(&t, began);
    return t.failed > 0;
}
