/* overload [SEEDS [FIRST]]: every trial must pass with each seed, and each mutant must fail one.
 * A single seed prints its counts instead of searching for mutants. */
#define ASSENT_MUTANTS 1 /* The linter does not get this flag from the Makefile. */

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/mutant.h"
#include "tests/sim/overload/peak.h"

#define AMPLE        SQL_CONNECTIONS_MAX
#define STREAMS_MAX  8
#define MUTANT_SEEDS 3
#define FOREVER_US   (1000 * SECOND_US)

struct run {
    uint64_t pace_us; /* The time between two commits at full capacity. */
    uint64_t timeout_us;
    int streams;
    struct stream stream[STREAMS_MAX];
};

/* These count the requests of one stream that ended in some span of time. */
struct tally {
    uint64_t all, committed, slow, late_refusals, sent, longest_us;
};

enum mutant mutant_active;
static bool verbose;

static struct tally count(const struct run *r, const struct stream *s, uint64_t from_us)
{
    struct tally t = {0};
    for (const struct request *q = peak.latest; q != NULL; q = q->earlier) {
        if (q->stream != s || q->ended_us < MAX(from_us, 1))
            continue;
        const uint64_t took_us = q->ended_us - q->retry.began_us;
        t.all++;
        t.committed += q->status == ASSENT_OK;
        t.slow += took_us > SECOND_US / 2;
        t.late_refusals += q->status != ASSENT_OK && took_us > r->timeout_us / 10;
        t.longest_us = MAX(t.longest_us, took_us);
        t.sent += q->sent;
    }
    if (verbose)
        printf("    %5.1f s: %5d requests, %5d sent, %5d commits, %4d slow, %4d refused late\n",
               (double)rig.sim.now_us / 1e6, (int)t.all, (int)t.sent, (int)t.committed, (int)t.slow,
               (int)t.late_refusals);
    return t;
}

static struct stream *offer(struct run *r, uint64_t interval_us, uint64_t for_us, uint64_t clients)
{
    struct stream *s = &r->stream[r->streams++];
    *s = (struct stream){.timeout_ms = peak.limits.timeout_ms,
                         .interval_us = interval_us,
                         .until_us = rig.sim.now_us + for_us};
    for (uint64_t i = 0; i < clients; i++)
        testbed_after(i, peak_request, s);
    return s;
}

static struct stream *offer_peak(struct run *r)
{
    return offer(r, r->pace_us / (2 + sim_below(&rig.sim, 9)), FOREVER_US, 1);
}

static struct stream *offer_burst(struct run *r, uint64_t work_us)
{
    return offer(r, 0, work_us / r->pace_us, work_us / r->pace_us);
}

static struct tally watch(struct run *r, const struct stream *s, uint64_t for_us)
{
    const uint64_t from_us = rig.sim.now_us;
    sim_run_for(&rig.sim, for_us);
    return count(r, s, from_us);
}

static struct tally demand_capacity(struct run *r, const struct stream *s)
{
    const uint64_t for_us = MAX(3 * SECOND_US, 100 * r->pace_us);
    const struct tally t = watch(r, s, for_us);
    require(10 * t.committed * r->pace_us >= 8 * for_us, "the rate falls under overload");
    return t;
}

static void demand_all(struct run *r, const struct stream *s, const char *otherwise)
{
    const struct tally t = count(r, s, 0);
    require(t.all > 0 && t.committed >= t.all - t.all / 1000, otherwise);
}

/* ---- the shapes ---- */

static void surge(struct run *r)
{
    struct stream *heavy = offer_peak(r), *light = offer(r, SECOND_US / 5, FOREVER_US, 1);
    light->light = true;
    sim_run_for(&rig.sim, 5 * SECOND_US);
    const struct tally t = demand_capacity(r, heavy);
    require(10 * t.late_refusals < t.all - t.committed, "refusals come late");
    require(t.sent < 3 * t.committed, "most refused requests reach the cluster");
    heavy->until_us = 0;
    offer(r, 0, FOREVER_US, 3); /* These keep the queue alive. */
    sim_run_for(&rig.sim, 3 * SECOND_US / 2);
    const struct tally after = watch(r, offer(r, 0, SECOND_US, 1), 3 * SECOND_US / 2);
    require(after.committed == after.all && after.all > 0 && after.slow == 0,
            "the latency stays high after the peak");
    const struct stream *burst = offer_burst(r, r->timeout_us / 3);
    sim_run_for(&rig.sim, r->timeout_us);
    demand_all(r, burst, "a burst that fits its deadlines is refused");
    demand_all(r, light, "a light client starves");
    require(count(r, light, 0).slow == 0, "a light client waits for a heavy one");
}

static void steady(struct run *r)
{
    const struct stream *s = offer(r, r->pace_us * 5 / 4, FOREVER_US, 1);
    sim_run_for(&rig.sim, 2000 * r->pace_us);
    demand_all(r, s, "requests are refused below the capacity");
}

/* The queue of the patient clients is too long for the others. */
static void patience(struct run *r)
{
    struct stream *patient = offer(r, 0, FOREVER_US, 3 * r->timeout_us / 2 / r->pace_us);
    const struct stream *hurried = offer(r, SECOND_US / 20, FOREVER_US, 1);
    patient->timeout_ms = 30000;
    const struct tally t = watch(r, hurried, 8 * SECOND_US);
    require(t.committed < t.all, "the queue is short enough for all clients");
    demand_all(r, patient, "patient clients are refused because of hurried ones");
}

/* The gateway's processor is the bottleneck. */
static void unread(struct run *r)
{
    const struct stream *burst = offer_burst(r, r->timeout_us / 2);
    sim_run_for(&rig.sim, r->timeout_us);
    demand_all(r, burst, "a burst that fits its deadlines is refused");
    struct stream *heavy = offer_peak(r), *light = offer(r, SECOND_US / 5, FOREVER_US, 1);
    light->light = true;
    sim_run_for(&rig.sim, 5 * SECOND_US);
    const struct tally t = demand_capacity(r, heavy);
    require(t.late_refusals == 0 && t.longest_us < SECOND_US, "requests pile up in the gateway");
    require(count(r, light, 0).slow == 0, "a light client waits for a heavy one");
    demand_all(r, light, "a light client starves");
}

/* A burst that does not fit is cut down as soon as the pace is known. */
static void flood(struct run *r)
{
    const uint64_t clients = 3 * r->timeout_us / r->pace_us;
    const struct stream *s = offer_burst(r, 3 * r->timeout_us);
    require(watch(r, s, r->timeout_us / 4).all > clients / 2,
            "the excess of a burst waits in vain");
    sim_run_for(&rig.sim, r->timeout_us);
    require(count(r, s, 0).committed > clients / 6, "too little of a burst is served");
}

/* Each database hears of one coordinator's transactions first. */
static void crossing(struct run *r)
{
    const struct stream *s = offer_burst(r, r->timeout_us / 8);
    net_cut(&rig.net, rig_machine(1)->end.index, rig_machine(SHOP_NODE)->end.index, true);
    net_cut(&rig.net, rig_machine(2)->end.index, rig_machine(FIRST_OWNER)->end.index, true);
    sim_run_for(&rig.sim, SECOND_US / 20);
    net_cut(&rig.net, rig_machine(1)->end.index, rig_machine(SHOP_NODE)->end.index, false);
    net_cut(&rig.net, rig_machine(2)->end.index, rig_machine(FIRST_OWNER)->end.index, false);
    sim_run_for(&rig.sim, r->timeout_us);
    demand_all(r, s, "two databases deadlock on their slots");
}

static void stall(struct run *r)
{
    const struct stream *s = offer(r, 2 * r->pace_us, FOREVER_US, 1);
    sim_run_for(&rig.sim, SECOND_US);
    peak.stalled_until_us = rig.sim.now_us + r->timeout_us / 3;
    sim_run_for(&rig.sim, 2 * r->timeout_us);
    demand_all(r, s, "requests are refused after a stall that they could outlast");
}

/* A busy participant hears of a free connection and of a long wait for it in the same step. */
static void late_step(struct run *r)
{
    rig_machine(FIRST_OWNER)->misses_timers = true;
    offer(r, 0, SECOND_US / 2, 10); /* One of these gets the extra slot. */
    sim_run_for(&rig.sim, SECOND_US / 5 + sim_below(&rig.sim, SECOND_US / 10));
    peak.stalled_until_us = rig.sim.now_us + SECOND_US * 11 / 10;
    struct stream *light = offer(r, 0, SECOND_US / 10, 1);
    light->light = true;
    sim_run_for(&rig.sim, SECOND_US * 12 / 10);
    rig_machine(FIRST_OWNER)->misses_timers = false;
    sim_at(&rig.sim, &rig_machine(FIRST_OWNER)->deadline, rig.sim.now_us);
    sim_run_for(&rig.sim, r->timeout_us);
    demand_all(r, light, "a wait for a connection is taken for a deadlock on slots");
}

/* The peak begins while the row is locked. */
static void blockade(struct run *r)
{
    struct stream *light = offer(r, SECOND_US / 5, FOREVER_US, 1);
    const struct stream *s = offer(r, r->pace_us / 10, FOREVER_US, 1);
    light->light = true;
    peak.stalled_until_us = rig.sim.now_us + 2 * SECOND_US;
    sim_run_for(&rig.sim, 2 * SECOND_US);
    require(count(r, s, 0).all > 5 * SECOND_US / r->pace_us, "requests pile up behind a lock");
    sim_run_for(&rig.sim, 4 * SECOND_US);
    require(count(r, light, 0).longest_us < SECOND_US / 10, "a locked row delays other rows");
    demand_capacity(r, s);
}

/* Only the rate and its cost are judged. */
static void crush(struct run *r)
{
    const struct stream *s = offer_peak(r);
    sim_run_for(&rig.sim, MAX(5 * SECOND_US, 10 * r->pace_us));
    const struct tally t = demand_capacity(r, s);
    require(t.sent < 8 * t.committed, "most attempts are in vain");
}

/* Each halving of the concurrency takes one timeout. */
static void thrash(struct run *r)
{
    const struct stream *s = offer_peak(r);
    sim_run_for(&rig.sim, 4 * r->timeout_us);
    require(watch(r, s, 200 * r->pace_us).committed >= 160, "the server works in vain");
}

/* The heavy client's transactions keep their slots for long. */
static void stuck(struct run *r)
{
    struct stream *light = offer(r, 0, 3 * SECOND_US, 1);
    light->light = true;
    offer_burst(r, r->timeout_us);
    require(watch(r, light, r->timeout_us).slow == 0, "a light client finds no slot");
}

/* Refused clients return after 20 ms. */
static void crowd(struct run *r)
{
    const struct stream *s = offer(r, 0, FOREVER_US, 150);
    sim_run_for(&rig.sim, 3 * SECOND_US);
    const struct tally t = demand_capacity(r, s);
    require(t.sent < 3 * t.committed, "a crowd reaches the cluster");
}

/* The clients' own process is overloaded too. */
static void lag(struct run *r)
{
    const struct stream *s = offer(r, r->pace_us / 20, FOREVER_US, 1);
    peak.lag_us = r->timeout_us * 3 / 4;
    sim_run_for(&rig.sim, 5 * SECOND_US);
    const struct tally t = demand_capacity(r, s);
    require(t.sent < 4 * t.committed, "most refused requests reach the cluster");
}

static void storm(struct run *r)
{
    const struct stream *s = offer(r, r->pace_us / 10, FOREVER_US, 1);
    sim_run_for(&rig.sim, 2 * r->timeout_us);
    const struct tally t = demand_capacity(r, s);
    require(t.sent < 4 * t.all, "retries multiply the load");
}

static void takeover(struct run *r)
{
    const struct stream *s = offer_peak(r);
    sim_run_for(&rig.sim, SECOND_US + sim_below(&rig.sim, 4 * SECOND_US));
    require(machine_status(rig_machine(FIRST_OWNER), "database_owner") == 1,
            "load alone causes a takeover");
    machine_crash(rig_machine(FIRST_OWNER), DISKS_LOSE_PROCESS);
    sim_run_for(&rig.sim, 5 * SECOND_US);
    demand_capacity(r, s);
}

/* ---- the trials ---- */

#define ROW(homes)   ON_ROW, 20, 0, AMPLE, 1000, 0, 5000, homes
#define GUARD(homes) ON_GUARD, 20, 0, AMPLE, 1000, 0, 5000, homes
#define POOL(homes)  ON_NOTHING, 50, 0, 2, 100, 0, 5000, homes
#define SLOTS(homes) ON_NOTHING, 0, 100, AMPLE, 16, 4, 5000, homes

static const struct trial {
    const char *name;
    void (*shape)(struct run *r);
    struct limits limits;
} trials[] = {
    {"row/flood", flood, {ROW(1)}},
    {"pool/flood", flood, {POOL(1)}},
    {"slots/crossing", crossing, {ON_NOTHING, 0, 50, AMPLE, 8, 0, 5000, 2}},
    {"row/blockade", blockade, {ON_ROW, 20, 0, 20, 1000, 0, 5000, 1}},
    {"pool/stall", stall, {POOL(1)}},
    {"pool/late-step", late_step, {POOL(1)}},
    {"row/patience", patience, {ON_ROW, 20, 0, AMPLE, 1000, 0, 1000, 1}},
    {"pool/patience", patience, {ON_NOTHING, 50, 0, 2, 1000, 0, 1000, 1}},
    {"pool/peak", surge, {POOL(1)}},
    {"slots/peak", surge, {SLOTS(1)}},
    {"row/peak", surge, {ROW(1)}},
    {"key/peak", surge, {GUARD(1)}},
    {"slots/stuck", stuck, {ON_NOTHING, 0, 1500, AMPLE, 16, 0, 5000, 1}},
    {"pool/crowd", crowd, {ON_NOTHING, 50, 0, 2, 100, 0, 1000, 1}},
    {"pool/lag", lag, {ON_NOTHING, 50, 0, 2, 100, 0, 1000, 1}},
    {"pool/thrashing", thrash, {ON_PROCESSOR, 100, 0, 64, 1000, 0, 3000, 1}},
    {"row/long-work", crush, {ON_ROW, 700, 0, AMPLE, 1000, 0, 2000, 1}},
    {"pool/long-work", crush, {ON_NOTHING, 700, 0, 2, 1000, 0, 2000, 1}},
    {"unseen-lock/storm", storm, {ON_UNSEEN_LOCK, 20, 0, AMPLE, 1000, 0, 3000, 1}},
    {"row/few-slots", crush, {ON_ROW, 20, 0, AMPLE, 8, 0, 5000, 1}},
    {"gateway/peak", unread, {ON_GATEWAY, 0, 0, AMPLE, 1000, 0, 5000, 1}},
    {"row/steady", steady, {ON_ROW, 100, 0, AMPLE, 1000, 0, 5000, 1}},
    {"key/steady", steady, {GUARD(1)}},
    {"pool/steady", steady, {POOL(1)}},
    {"slots/steady", steady, {SLOTS(1)}},
    {"row/three-homes", crush, {ROW(3)}},
    {"key/three-homes", crush, {GUARD(3)}},
    {"pool/three-homes", crush, {POOL(3)}},
    {"slots/three-homes", crush, {SLOTS(3)}},
    {"slots/three-bursts", flood, {ON_NOTHING, 0, 50, AMPLE, 8, 0, 5000, 3}},
    {"row/takeover", takeover, {ROW(1)}},
    {"key/takeover", takeover, {GUARD(1)}},
    {"pool/takeover", takeover, {POOL(1)}},
    {"slots/takeover", takeover, {SLOTS(1)}},
};
enum { TRIALS = sizeof trials / sizeof *trials };

/* It uses one coordinator, and timeouts that no request reaches. */
static void measure_capacity(struct run *r)
{
    const struct limits limits = peak.limits;
    const uint64_t for_us =
        MAX(3 * SECOND_US, UINT64_C(20000) * (limits.ledger_ms + limits.shop_ms));
    peak.limits.homes = 1;
    peak.limits.timeout_ms = 30000;
    const struct stream *s = offer(r, 0, SECOND_US + for_us,
                                   limits.shop_ms > 0 || limits.contention == ON_GATEWAY ? 10 : 3);
    sim_run_for(&rig.sim, SECOND_US);
    const uint64_t commits = watch(r, s, for_us).committed;
    require(commits > 0, "nothing commits");
    r->pace_us = for_us / MAX(commits, 1);
    sim_run_for(&rig.sim, 4 * SECOND_US);
    peak.limits = limits;
}

static void check_outcomes(struct run *r)
{
    for (int i = 0; i < r->streams; i++)
        r->stream[i].until_us = 0;
    sim_run_for(&rig.sim, 2 * r->timeout_us);
    for (enum side side = 0; side < SIDES; side++) {
        require(bed.server[side].prepared == peak.limits.foreign, "a part stays prepared");
        for (const struct server_txn *t = bed.server[side].txns; t != NULL; t = t->hh.next)
            if (t->state == IS_COMMITTED)
                ((struct request *)t->arg)->commits[side]++;
    }
    for (const struct request *q = peak.latest; q != NULL; q = q->earlier) {
        require(q->status == ASSENT_OK || !assent_maybe_committed(q->status),
                "an outcome is unknown");
        require(q->commits[0] == (q->status == ASSENT_OK) && q->commits[1] == q->commits[0],
                "an answer is false");
    }
}

static void start_cluster(const struct trial *t)
{
    const struct layout layout = {.coordinators = COORDINATORS,
                                  .seat = {FIRST_OWNER, t->shape == takeover ? FIRST_OWNER + 1 : 0},
                                  .connections = {AMPLE, t->limits.connections},
                                  .txid_skew_ms = 5000, /* No COMMIT waits in a queue for longer. */
                                  .retention_ms = 20000};
    testbed_open(&layout, &peak_hooks, true);
    rig.net.jitter_us = 2300;
    for (enum side side = 0; side < SIDES; side++) {
        bed.server[side].slots = t->limits.slots;
        for (uint32_t i = 0; i < t->limits.foreign; i++)
            server_prepare(&bed.server[side], (char[]){(char)('a' + i), '\0'}, false, NULL);
    }
    for (int i = 0; i < rig.cluster->nodes; i++) {
        rig_machine(rig.cluster->node[i].id)->sync_us = 1000;
        machine_start(rig_machine(rig.cluster->node[i].id));
    }
}

/* Returns the first violation, or NULL. It is valid until the next trial. */
static const char *run_trial(const struct trial *t, uint64_t seed)
{
    struct run r = {.timeout_us = t->limits.timeout_ms * UINT64_C(1000)};
    if (verbose)
        puts(t->name);
    rig_init(seed * TRIALS + (uint64_t)(t - trials), NULL);
    rig.sim.silent = true;
    start_cluster(t);
    peak_open(&t->limits);
    sim_run_for(&rig.sim, 2 * SECOND_US);
    measure_capacity(&r);
    t->shape(&r);
    check_outcomes(&r);
    peak_close();
    testbed_close();
    return rig.sim.failed ? rig.sim.failure : NULL;
}

static bool passes(const struct trial *t, unsigned long seed)
{
    const char *violation = run_trial(t, seed);
    if (violation != NULL)
        printf("%s, seed %lu: %s\n", t->name, seed, violation);
    return violation == NULL;
}

static bool is_found(enum mutant mutant, const char *name)
{
    mutant_active = mutant;
    for (unsigned i = 0; i < MUTANT_SEEDS * TRIALS; i++) {
        const char *violation = run_trial(&trials[i % TRIALS], 1 + i / TRIALS);
        if (violation != NULL)
            return printf("%-28s %s: %s\n", name, trials[i % TRIALS].name, violation) > 0;
    }
    printf("%-28s NOT FOUND\n", name);
    return false;
}

int main(int argc, char **argv)
{
    const unsigned long seeds = argc > 1 ? strtoul(argv[1], NULL, 10) : 3;
    const unsigned long first = argc > 2 ? strtoul(argv[2], NULL, 10) : 1;
    unsigned long failed = 0, all = seeds * TRIALS;
    verbose = seeds == 1;
    for (unsigned long i = 0; i < all; i++)
        failed += !passes(&trials[i % TRIALS], first + i / TRIALS);
    /* With this seed, one coordinator keeps the key, so the others see many failed turns. */
    for (const struct trial *t = trials; t < trials + TRIALS && !verbose; t++)
        if (strcmp(t->name, "key/three-homes") == 0)
            all++, failed += !passes(t, 91261527900001);
#define FIND(name, what) all++, failed += !is_found(MUTANT_##name, #name);
    if (failed == 0 && !verbose) { /* Otherwise any mutant might seem to be found. */
        OVERLOAD_MUTANT_MAP(FIND)
    }
    printf("%lu passed, %lu failed\n", all - failed, failed);
    return failed != 0;
}
