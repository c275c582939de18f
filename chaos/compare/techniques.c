#include "chaos/compare/techniques.h"

#include <argp.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>

#include "chaos/report/json.h"
#include "chaos/run_args.h"
#include "lib/cluster/cluster.h"

#define PATH_BYTES      4200
#define CALM_MS         10000
#define CALM_MS_MIN     1000
#define BACKUP_MS       4000
#define EACH            3 /* in each datacenter */
#define EACH_MAX        32
#define DATACENTERS     "virginia,ireland,tokyo"
#define DATACENTERS_MIN 3
#define TECHNIQUES_MAX  8

struct args {
    struct technique_terms terms;
    const char *datacenters, *rtt_file, *dir, *only;
};

/* ---- the command line ---- */

enum { OPTION_TECHNIQUES = 0x100, OPTION_RTT, OPTION_DATACENTERS, OPTION_BACKUP, OPTION_ONLY };

static const struct argp_option options[] = {
    {"techniques", OPTION_TECHNIQUES, NULL, 0, "Compare replication techniques", 0},
    {"datacenters", OPTION_DATACENTERS, "NAME,...", 0,
     "Three or more datacenters from the round-trip matrix; the first one fails "
     "(default: " DATACENTERS ")",
     0},
    {"rtt-matrix", OPTION_RTT, "FILE", 0,
     "CSV file of round-trip times between datacenters, in ms (default: eight AWS regions)", 0},
    {"duration", 't', "TIME", 0, "Duration of the workload before the failure (default: 10s)", 0},
    {"backup-every", OPTION_BACKUP, "TIME", 0, "Interval between backups (default: 4s)", 0},
    {"clients", 'n', "NUMBER", 0, "Clients per datacenter (default: 3)", 0},
    {"only", OPTION_ONLY, "NAME,...", 0,
     "Run only these techniques: backups, followers, several-masters, two-phase-commit, "
     "paxos-commit, majority",
     0},
    {"seed", 's', "NUMBER", 0, "Seed for the clients' operations (default: 1)", 0},
    {"dir", 'd', "DIR", 0,
     "Directory for the clusters, logs and report; must not exist (default: chaos-techniques)", 0},
    {"quiet", 'q', NULL, 0, "Print only the table, without progress", 0},
    {0},
};

static uint64_t number(const char *arg, uint64_t least, uint64_t most, const char *what,
                       struct argp_state *state)
{
    char *end;
    errno = 0;
    unsigned long long n = strtoull(arg, &end, 10);
    if (*arg < '0' || *arg > '9' || *end != '\0' || errno != 0 || n < least || n > most)
        argp_error(state, "--%s %s: must be a number from %llu to %llu", what, arg,
                   (unsigned long long)least, (unsigned long long)most);
    return n;
}

static uint32_t duration(const char *arg, const char *what, struct argp_state *state)
{
    uint32_t ms;
    if (!duration_parse(arg, &ms) || ms < CALM_MS_MIN)
        argp_error(state, "--%s %s: must be a time of at least a second, such as 10s", what, arg);
    return ms;
}

static error_t parse(int key, char *arg, struct argp_state *state)
{
    struct args *a = state->input;
    switch (key) {
    case OPTION_TECHNIQUES:
        return 0;
    case OPTION_DATACENTERS:
        a->datacenters = arg;
        return 0;
    case OPTION_RTT:
        a->rtt_file = arg;
        return 0;
    case OPTION_BACKUP:
        a->terms.backup_every_ms = duration(arg, "backup-every", state);
        return 0;
    case OPTION_ONLY:
        a->only = arg;
        return 0;
    case 't':
        a->terms.calm_ms = duration(arg, "duration", state);
        return 0;
    case 'n':
        a->terms.clients = (int)number(arg, 1, EACH_MAX, "clients", state);
        return 0;
    case 's':
        a->terms.seed = number(arg, 0, UINT64_MAX, "seed", state);
        return 0;
    case 'd':
        a->dir = arg;
        return 0;
    case 'q':
        a->terms.quiet = true;
        return 0;
    case ARGP_KEY_ARG:
        argp_error(state,
                   "'%s': --techniques takes no scenario; describe the topology with --datacenters "
                   "and --rtt-matrix",
                   arg);
        return EINVAL;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

/* Whether the comma-separated list has the name; an empty list (NULL) has all. */
static bool lists(const char *list, const char *name)
{
    size_t len = strlen(name);
    for (const char *at = list; at != NULL && *at != '\0'; at += strcspn(at, ",")) {
        at += *at == ',';
        if (strncmp(at, name, len) == 0 && strcspn(at, ",") == len)
            return true;
    }
    return list == NULL;
}

static bool knows(const char *list, char *unknown, size_t size)
{
    for (const char *at = list; at != NULL && *at != '\0'; at += strcspn(at, ",")) {
        at += *at == ',';
        snprintf(unknown, size, "%.*s", (int)strcspn(at, ","), at);
        bool found = false;
        for (int i = 0; i < techniques_n; i++)
            found = found || strcmp(techniques[i].id, unknown) == 0;
        if (!found)
            return false;
    }
    return true;
}

/* 0, or an exit status after saying why. */
static int check_args(struct args *a)
{
    struct technique_terms *t = &a->terms;
    char file[PATH_BYTES], why[512], unknown[64];
    const char *at = a->datacenters;
    for (; *at != '\0' && t->datacenters < SCENARIO_DATACENTERS_MAX; t->datacenters++) {
        int len = (int)strcspn(at, ",");
        snprintf(t->datacenter[t->datacenters], sizeof t->datacenter[0], "%.*s", len, at);
        at += len + (at[len] == ',');
    }
    if (*at != '\0' || t->datacenters < DATACENTERS_MIN) {
        fprintf(stderr, "assent-chaos: --datacenters %s: must be %d to %d names\n", a->datacenters,
                DATACENTERS_MIN, SCENARIO_DATACENTERS_MAX);
        return EX_USAGE;
    }
    if (!knows(a->only, unknown, sizeof unknown)) {
        fprintf(stderr, "assent-chaos: --only %s: there are", unknown);
        for (int i = 0; i < techniques_n; i++)
            fprintf(stderr, "%s %s", i == 0 ? "" : ",", techniques[i].id);
        fprintf(stderr, "\n");
        return EX_USAGE;
    }
    if (a->rtt_file == NULL && !run_args_shipped("regions.csv", file, sizeof file)) {
        fprintf(stderr, "assent-chaos: cannot find the included round-trip matrix; give one with "
                        "--rtt-matrix\n");
        return EX_USAGE;
    }
    if (rtt_load(a->rtt_file == NULL ? file : a->rtt_file, t->datacenters, t->datacenter, t->rtt_ms,
                 why, sizeof why))
        return 0;
    fprintf(stderr, "assent-chaos: %s\n", why);
    return EX_USAGE;
}

/* ---- running ---- */

static bool run_one(const struct technique *technique, const struct args *a,
                    struct technique_result *out)
{
    static struct trial trial;
    char dir[PATH_BYTES];
    snprintf(dir, sizeof dir, "%.4000s/%s", a->dir, technique->id);
    if (!a->terms.quiet)
        fprintf(stderr, "== %s: %s\n", technique->name, technique->keeps);
    bool good = technique_run(&trial, technique, &a->terms, dir);
    if (good)
        technique_measure(&trial, out);
    technique_end(&trial);
    return good;
}

static void say_command(const struct args *a, char *out, size_t size)
{
    char rtt[PATH_BYTES] = "";
    if (a->rtt_file != NULL)
        snprintf(rtt, sizeof rtt, " --rtt-matrix %.4000s", a->rtt_file);
    snprintf(out, size,
             "assent-chaos compare --techniques --datacenters %s%s --duration %ums "
             "--backup-every %ums --clients %d --seed %llu%s%s",
             a->datacenters, rtt, a->terms.calm_ms, a->terms.backup_every_ms, a->terms.clients,
             (unsigned long long)a->terms.seed, a->only == NULL ? "" : " --only ",
             a->only == NULL ? "" : a->only);
}

static bool report(const struct args *a, const struct technique_result *r, int n)
{
    char path[PATH_BYTES], command[2 * PATH_BYTES];
    say_command(a, command, sizeof command);
    techniques_print(r, n, stdout);
    json_t *json = techniques_json(r, n, command);
    snprintf(path, sizeof path, "%.4000s/techniques.json", a->dir);
    bool good = report_json_write(json_incref(json), path);
    snprintf(path, sizeof path, "%.4000s/techniques.html", a->dir);
    good = techniques_write_html(json, path) && good;
    json_decref(json);
    if (good)
        printf("\nCharts: %s\n", path);
    return good;
}

int techniques_main(int argc, char **argv)
{
    static struct technique_result result[TECHNIQUES_MAX];
    static char name[] = "assent-chaos compare";
    const struct argp argp = {
        options,
        parse,
        NULL,
        "Compare six ways of keeping data in several datacenters. Each runs the same workload and "
        "then loses a datacenter. The resulting table shows consistency, read and write latency, "
        "lost writes, and the time until writes resume.\v"
        "Exit status: 0 if all techniques kept their guarantees, 1 if one violated them, 2 if "
        "one could not be measured or judged, 64 for invalid arguments.",
        NULL,
        NULL,
        NULL};
    struct args a = {
        .terms = {.calm_ms = CALM_MS, .backup_every_ms = BACKUP_MS, .clients = EACH, .seed = 1},
        .datacenters = DATACENTERS,
        .dir = "chaos-techniques"};
    argv[0] = name;
    argp_parse(&argp, argc, argv, 0, NULL, &a);
    int n = 0, rc = check_args(&a);
    if (rc != 0)
        return rc;
    if (mkdir(a.dir, 0777) != 0) {
        fprintf(stderr, "assent-chaos: %s: %s: choose another directory with --dir\n", a.dir,
                strerror(errno));
        return 2;
    }
    for (int i = 0; i < techniques_n && rc == 0; i++)
        if (lists(a.only, techniques[i].id))
            rc = run_one(&techniques[i], &a, &result[n]) ? (n++, 0) : 2;
    if (rc == 0)
        rc = report(&a, result, n) ? 0 : 2;
    else
        fprintf(stderr,
                "assent-chaos: cannot print the table, because not every technique was measured\n");
    for (int i = 0; i < n; i++) {
        const struct finding *shortfall = technique_shortfall(&result[i]);
        if (shortfall != NULL) {
            const bool failed = shortfall->verdict == VERDICT_FAILED;
            fprintf(stderr, "assent-chaos: %s: a guarantee %s: %s\n", result[i].technique->id,
                    failed ? "was violated" : "could not be judged", shortfall->text);
            rc = failed || rc == 1 ? 1 : 2;
        }
        free(result[i].written);
    }
    return rc;
}
