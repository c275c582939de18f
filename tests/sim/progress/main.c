/* Checks that clients keep committing during partial failures
 * (docs/internals/partial-failures.md).
 *
 *     progress [SAMPLES [FIRST_SEED]]   every named fault, every connectivity graph of three
 *                                       datacenters, and SAMPLES random graphs of five
 *     progress --until-failed ...       the same, but it stops at the first failure
 *     progress --trace NAME SEED        one trial with its trace, as a failure names it
 *
 * Prints a line for each named fault and each failure, and ends with "N passed, M failed". */
#include <stdlib.h>
#include <string.h>

#include "lib/base/limits.h"
#include "lib/base/prng.h"
#include "tests/sim/progress/trial.h"

#define PROMPT_MS   3000 /* the longest write where a failure is evident */
#define MEASURED_MS 5000 /* where slowness or a pattern of cuts must first be measured */
#define UNPAUSED_MS 500  /* the longest write where the failure must not be felt */
#define TAKEOVER_MS 500  /* what a successor needs after its map */
#define TIMEOUT_MS  10000

static const struct named {
    const char *name;
    enum ailment ailment;
    uint32_t longest_ms;
    bool keeps_replicas;
} ailments[] = {
    {"none", AILMENT_NONE, 500, true},
    {"killed", AILMENT_KILLED, PROMPT_MS, false},
    {"replica-disk-hangs", AILMENT_REPLICA_DISK_HANGS, PROMPT_MS, false},
    {"coordinator-disk-hangs", AILMENT_COORDINATOR_DISK_HANGS, PROMPT_MS, false},
    {"slow-disks", AILMENT_SLOW_DISKS, MEASURED_MS, false},
    {"slow-links", AILMENT_SLOW_LINKS, MEASURED_MS, false},
    {"pauses", AILMENT_PAUSES, MEASURED_MS, false},
    {"flaps", AILMENT_FLAPS, MEASURED_MS, false},
    {"loses-packets", AILMENT_LOSES_PACKETS, MEASURED_MS + PROMPT_MS, false},
    {"only-sends", AILMENT_ONLY_SENDS, PROMPT_MS, false},
    {"only-receives", AILMENT_ONLY_RECEIVES, PROMPT_MS, false},
    {"one-hiccup", AILMENT_ONE_HICCUP, PROMPT_MS, true},
    {"far", AILMENT_FAR, PROMPT_MS, true},
};
enum { AILMENTS = sizeof ailments / sizeof ailments[0] };

struct session {
    uint64_t seed;
    const char *only; /* the name of the trial to trace, or NULL */
    bool until_failed;
    int passed, failed;
};

static void try(struct session *s, const char *name, struct trial trial, bool show)
{
    struct trial_result r;
    if ((s->only != NULL && strcmp(s->only, name) != 0) || (s->until_failed && s->failed > 0))
        return;
    trial.seed = s->seed;
    trial_run(&trial, s->only == NULL ? NULL : stdout, &r);
    if (r.failure[0] != '\0')
        printf("FAIL %s %llu: %s\n", name, (unsigned long long)s->seed, r.failure);
    else if (show || s->only != NULL)
        printf("ok   %-28s p50 %4u ms (%u before), p99 %4u ms, longest %4u ms, %u maps\n", name,
               r.p50_ms, r.calm_ms, r.p99_ms, r.longest_ms, r.maps);
    fflush(stdout);
    s->passed += r.failure[0] == '\0';
    s->failed += r.failure[0] != '\0';
}

static void try_with_seed(struct session *s, const char *name, struct trial trial, uint64_t seed)
{
    const uint64_t own = s->seed;
    s->seed = seed;
    try(s, name, trial, true);
    s->seed = own;
}

/* The ailment is in one of three datacenters, or in two of five. The seed chooses which. */
static void try_ailments(struct session *s, int datacenters)
{
    char name[64];
    for (int i = 0; i < AILMENTS; i++) {
        struct trial t = {.datacenters = datacenters,
                          .longest_ms = ailments[i].longest_ms,
                          .keeps_replicas = ailments[i].keeps_replicas,
                          .one_map = ailments[i].ailment == AILMENT_KILLED};
        for (int k = 0; k < datacenters / 2; k++)
            t.ailment[(s->seed + (uint64_t)k) % (uint64_t)datacenters] = ailments[i].ailment;
        snprintf(name, sizeof name, "%d/%s", datacenters, ailments[i].name);
        try(s, name, t, true);
    }
}

static void try_others(struct session *s)
{
    struct trial t = {.datacenters = 3, .longest_ms = PROMPT_MS, .keeps_replicas = true};
    t.cut[0][2] = t.cut[2][0] = true;
    try(s, "3/link-cut", t, true);
    t.datacenters = 5;
    t.cut[1][4] = t.cut[4][1] = true;
    try(s, "5/links-cut", t, true);

    /* No coordinator reaches all replicas, and a majority reaches each. */
    t = (struct trial){.datacenters = 5, .longest_ms = MEASURED_MS};
    t.cut[0][4] = t.cut[1][4] = t.cut[2][3] = true;
    try(s, "5/no-home", t, true);
    t.ends_at_drop = true;
    t.stays_out_ms = 900;
    try(s, "5/evicted-waits", t, false);

    /* Two coordinators want to drop different replicas, and each hears the other's. */
    t = (struct trial){.datacenters = 5, .longest_ms = MEASURED_MS};
    t.cut[0][4] = t.cut[1][4] = t.cut[2][0] = t.cut[3][0] = t.cut[4][2] = true;
    try(s, "5/rival-drops", t, true);

    /* A hung acceptor alone costs less than the in-doubt timeout. With five coordinators, no vote
     * takes a longer path because of it, so no replica is dropped. */
    t = (struct trial){.datacenters = 5, .longest_ms = 900, .keeps_replicas = true};
    t.ailment[1] = t.ailment[2] = AILMENT_COORDINATOR_DISK_HANGS;
    try(s, "5/acceptors-hang", t, true);
    t.datacenters = 3;
    t.ailment[1] = AILMENT_NONE;
    t.slow_replica_ms = SLOW_REPLICA_OFF;
    try(s, "3/acceptor-hangs-no-drop", t, true);

    t = (struct trial){.datacenters = 3, .longest_ms = PROMPT_MS};
    t.ailment[s->seed % 3] = AILMENT_COORDINATOR_CUT_OFF;
    try(s, "3/coordinator-cut-off", t, true);

    t = (struct trial){
        .datacenters = 3, .longest_ms = TIMEOUT_MS, .any_latency = true, .keeps_replicas = true};
    t.ailment[2] = AILMENT_SLOW_LINKS;
    t.slow_replica_ms = SLOW_REPLICA_OFF;
    try(s, "3/slow-but-switched-off", t, true);
    t.slow_replica_ms = 0;
    t.ailment[0] = t.ailment[1] = t.ailment[2] = AILMENT_SLOW_REPLICA_DISK;
    try(s, "3/all-replicas-slow", t, true);
    t.ailment[0] = AILMENT_NONE;
    try(s, "3/most-replicas-slow", t, true);
}

/* The ailment is at the primary, or at standbys only. No write may wait for an ailing standby. */
static void try_majority(struct session *s, int datacenters, bool at_primary)
{
    char name[64];
    for (int i = 0; i < AILMENTS; i++) {
        const bool felt = at_primary || ailments[i].ailment == AILMENT_FAR;
        struct trial t = {.datacenters = datacenters,
                          .majority = true,
                          .longest_ms = felt ? ailments[i].longest_ms + TAKEOVER_MS : UNPAUSED_MS,
                          .keeps_primary = !at_primary || ailments[i].keeps_replicas};
        for (int k = 0; k < datacenters / 2; k++)
            t.ailment[k + !at_primary] = ailments[i].ailment;
        snprintf(name, sizeof name, "%d/%s/%s", datacenters, at_primary ? "primary" : "standby",
                 ailments[i].name);
        try(s, name, t, true);
    }
}

static void try_full_disks(struct session *s)
{
    /* The preferred successor has no room either, so it must be passed over. */
    struct trial t = {.datacenters = 5, .majority = true, .longest_ms = MEASURED_MS};
    t.ailment[0] = t.ailment[1] = AILMENT_REPLICA_DISK_FULL;
    try(s, "5/primary/disks-full", t, true);

    t = (struct trial){.datacenters = 3, .longest_ms = PROMPT_MS, .one_map = true};
    t.ailment[s->seed % 3] = AILMENT_REPLICA_DISK_FULL;
    try(s, "3/replica-disk-full", t, true);
    t.copy_on_write = true;
    try(s, "3/replica-overwrites-fail", t, true);
    t.ailment[s->seed % 3] = AILMENT_COORDINATOR_DISK_FULL;
    t.one_map = false;
    try(s, "3/coordinator-disk-full", t, true);

    /* A replica that must stay keeps its lease, and serves strong reads. */
    t = (struct trial){.datacenters = 3,
                       .min_replicas = 3,
                       .longest_ms = PROMPT_MS,
                       .any_latency = true,
                       .refuses_writes = true,
                       .keeps_replicas = true};
    t.ailment[s->seed % 3] = AILMENT_REPLICA_DISK_FULL;
    try(s, "3/disk-full-but-needed", t, true);
}

/* A new map brings the coordinators' ceilings into all timestamps. */
static void try_clock_jump(struct session *s)
{
    struct trial t = {.datacenters = 3, .longest_ms = PROMPT_MS};
    t.ailment[s->seed % 3] = AILMENT_CLOCK_JUMPS;
    t.ailment[(s->seed + 1) % 3] = AILMENT_REPLICA_DISK_HANGS;
    try(s, "3/clock-jumps", t, true);
}

/* With this seed, a coordinator whose disk hangs falls two maps behind before a client asks it. */
static void try_two_maps_behind(struct session *s)
{
    struct trial t = {.datacenters = 5, .longest_ms = MEASURED_MS + PROMPT_MS};
    t.ailment[2] = AILMENT_FLAPS;
    t.ailment[4] = AILMENT_COORDINATOR_DISK_HANGS;
    try_with_seed(s, "5/two-maps-behind", t, 1234500019);

    /* Here it falls behind while it leads a transaction. */
    t.ailment[2] = AILMENT_COORDINATOR_DISK_HANGS;
    t.ailment[4] = AILMENT_FLAPS;
    try_with_seed(s, "5/leader-two-maps-behind", t, 6660101084);
}

static void try_one_in_doubt(struct session *s)
{
    struct trial t = {.datacenters = 3,
                      .majority = true,
                      .one_in_doubt = true,
                      .longest_ms = UNPAUSED_MS,
                      .keeps_primary = true};
    t.ailment[2] = AILMENT_REPLICA_DISK_HANGS;
    try(s, "3/majority/one-in-doubt", t, true);
}

/* Each bit of `cuts` is one direction of one link. */
static struct trial graph(int datacenters, uint32_t cuts, uint32_t longest_ms)
{
    struct trial t = {.datacenters = datacenters, .longest_ms = longest_ms};
    for (int a = 0; a < datacenters; a++)
        for (int b = 0; b < datacenters; b++) {
            t.cut[a][b] = a != b && (cuts & 1) != 0;
            cuts >>= a != b;
        }
    return t;
}

static void try_graphs_of_three(struct session *s)
{
    char name[64];
    for (uint32_t cuts = 1; cuts < 64; cuts++) {
        struct trial t = graph(3, cuts, PROMPT_MS);
        snprintf(name, sizeof name, "3/graph-%u", cuts);
        try(s, name, t, false);
        t.majority = true;
        snprintf(name, sizeof name, "3/majority/graph-%u", cuts);
        try(s, name, t, false);
    }
}

/* A graph in which each direction is cut with a chance of one in five, and two random ailments. */
static void try_sample_of_five(struct session *s)
{
    struct prng prng;
    uint32_t cuts = 0;
    prng_seed(&prng, s->seed);
    for (int i = 0; i < 20; i++)
        cuts |= (uint32_t)(prng_below(&prng, 5) == 0) << i;
    struct trial t = graph(5, cuts, MEASURED_MS);
    t.majority = s->seed % 3 == 0;
    try(s, "5/graph", t, false);
    /* One write may wait for two maps, if the faults are detected one after the other. */
    t = (struct trial){
        .datacenters = 5, .longest_ms = MEASURED_MS + PROMPT_MS, .majority = t.majority};
    for (int k = 0; k < 2; k++) /* not AILMENT_FAR, which would stay the slowest replica */
        t.ailment[prng_below(&prng, 5)] = ailments[prng_below(&prng, AILMENTS - 1)].ailment;
    try(s, "5/two-ailments", t, false);
}

/* With these seeds, a map fences a transaction without listing it. */
static void try_fenced(struct session *s)
{
    const struct trial five = {.datacenters = 5, .majority = true, .longest_ms = MEASURED_MS};

    /* The leader reaches three other coordinators, and only two of them hold no vote. */
    struct trial t = five;
    t.cut[0][2] = t.cut[1][0] = t.cut[1][3] = t.cut[3][0] = t.cut[4][1] = true;
    try_with_seed(s, "5/fenced/votes", t, 82827167100009);

    /* An acceptor knows the participants, and so the fence, but the recoverer does not. */
    t = five;
    t.cut[0][1] = t.cut[0][2] = t.cut[0][4] = t.cut[1][0] = t.cut[2][1] = true;
    try_with_seed(s, "5/fenced/unknown", t, 5550100425);

    /* The leader cannot store the map. */
    t = five;
    t.ailment[0] = AILMENT_REPLICA_DISK_HANGS;
    t.ailment[1] = AILMENT_COORDINATOR_DISK_HANGS;
    try_with_seed(s, "5/fenced/leader-hangs", t, 5550100326);

    /* The same, but the leader still reaches the former primary. */
    t = five;
    t.longest_ms += PROMPT_MS;
    t.ailment[0] = AILMENT_PAUSES;
    t.ailment[3] = AILMENT_COORDINATOR_DISK_HANGS;
    try_with_seed(s, "5/fenced/primary-pauses", t, 6754978100001);
}

/* With this seed, the standby whose disk hangs has a greater position than the successor. */
static void try_hung_source(struct session *s)
{
    struct trial t = {.datacenters = 5, .majority = true, .longest_ms = MEASURED_MS};
    t.ailment[0] = AILMENT_ONLY_RECEIVES;
    t.ailment[2] = AILMENT_REPLICA_DISK_HANGS;
    try_with_seed(s, "5/source-hangs", t, 5550100545);
}

/* With this seed, a distant coordinator's ballot needs two round trips for its promises. */
static void try_distant_ballot(struct session *s)
{
    struct trial t = {.datacenters = 5, .majority = true, .longest_ms = PROMPT_MS + TAKEOVER_MS};
    t.ailment[0] = t.ailment[1] = AILMENT_FAR;
    try_with_seed(s, "5/distant-ballot", t, 29341872100001);
}

int main(int argc, char **argv)
{
    bool until_failed = argc > 1 && strcmp(argv[1], "--until-failed") == 0;
    argc -= until_failed;
    argv += until_failed;
    bool traces = argc == 4 && strcmp(argv[1], "--trace") == 0;
    if (!traces && (argc > 3 || (argc > 1 && argv[1][0] == '-'))) {
        fprintf(stderr, "usage: progress [SAMPLES [FIRST_SEED]] | progress --trace NAME SEED\n");
        return 64;
    }
    uint64_t samples = traces ? 1 : argc > 1 ? strtoull(argv[1], NULL, 10) : 20;
    struct session s = {.seed = argc > 2 ? strtoull(argv[argc - 1], NULL, 10) : 2,
                        .only = traces ? argv[2] : NULL,
                        .until_failed = until_failed};
    try_ailments(&s, 3);
    try_ailments(&s, 5);
    try_others(&s);
    for (int i = 0; i < 4; i++)
        try_majority(&s, i < 2 ? 3 : 5, i % 2 == 1);
    try_full_disks(&s);
    try_clock_jump(&s);
    try_two_maps_behind(&s);
    try_fenced(&s);
    try_hung_source(&s);
    try_distant_ballot(&s);
    try_one_in_doubt(&s);
    try(&s, "3/flooded-move",
        (struct trial){
            .datacenters = 3, .flooded = true, .longest_ms = PROMPT_MS, .any_latency = true},
        true);
    try_graphs_of_three(&s);
    for (uint64_t i = 0; i < samples; i++, s.seed++)
        try_sample_of_five(&s);
    printf("%d passed, %d failed\n", s.passed, s.failed);
    return s.failed != 0 || s.passed == 0;
}
