#include "tests/sim/progress/trial.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/protocol/retry.h"
#include "lib/wire/ops_codec.h"
#include "tests/sim/progress/flood.h"
#include "tests/sim/rig.h"

#define SECOND_US    UINT64_C(1000000)
#define ONE_WAY_US   50000u
#define LOCAL_US     1000u
#define CALM_FROM_US (3 * SECOND_US)
#define FAULT_AT_US  (6 * SECOND_US) /* and up to a second more */
#define ADAPT_US     (10 * SECOND_US)
#define FAULT_US     (40 * SECOND_US)
#define HEAL_US      (90 * SECOND_US) /* for all replicas to return */
#define TIMEOUT_US   (10 * SECOND_US)
#define THINK_US     150000u
#define BEAT_US      100000u
#define DAY_MS       86400000
#define SAMPLES_MAX  1024

struct samples {
    int n;
    uint32_t ms[SAMPLES_MAX];
};

/* A datacenter, with the application that runs there. */
struct site {
    struct world *world;
    int number;
    bool healthy;
    struct client client;
    struct sim_timer write, read;
    assent_txn *txn; /* the write under way, or NULL */
    struct retry retry;
    uint64_t began_us;
    uint32_t writes;
    struct samples calm, adapted;
    uint32_t longest_ms;
};

struct world {
    const struct trial *trial;
    struct site site[TRIAL_DATACENTERS_MAX];
    assent_txn *doubt; /* the write of `one_in_doubt`, or NULL */
    uint64_t fault_us; /* when the fault begins */
    bool cut[TRIAL_DATACENTERS_MAX][TRIAL_DATACENTERS_MAX];
    bool stalled[NET_ENDS_MAX][NET_ENDS_MAX]; /* by packet loss */
};

static struct machine *coordinator_in(int datacenter)
{
    return &rig.machine[datacenter];
}

/* The replicas of the prefix that the sites write. */
static const struct map_placement *replicas_of(void)
{
    int i = 0;
    while (rig.cluster->placement[i].replicas == 1)
        i++;
    return &rig_map()->placement[i];
}

/* A cluster with a far datacenter needs this much more time to convert the prefix. */
static uint64_t converted_us(const struct world *w)
{
    return w->trial->majority ? 5 * SECOND_US : 0;
}

/* ---- the applications ---- */

static bool is_judged(const struct site *s)
{
    uint64_t now_us = rig.sim.now_us;
    /* Clients next to a failed disk or a cut-off coordinator may be slower, but must not fail. */
    enum ailment ailment = s->world->trial->ailment[s->number];
    bool served = ailment == AILMENT_REPLICA_DISK_FULL ||
                  ailment == AILMENT_COORDINATOR_DISK_FULL ||
                  ailment == AILMENT_COORDINATOR_DISK_HANGS ||
                  ailment == AILMENT_REPLICA_DISK_HANGS || ailment == AILMENT_COORDINATOR_CUT_OFF;
    return (s->healthy || served) && now_us >= CALM_FROM_US + converted_us(s->world) &&
           now_us < s->world->fault_us + FAULT_US;
}

/* Each site has its own keys, so no write waits for another site's. */
static size_t key_of(const struct site *s, uint32_t write, char key[32])
{
    return (size_t)snprintf(key, 32, "%c%d/%d/%u", s->world->trial->majority ? 'q' : 'r',
                            s->world->trial->datacenters, s->number, write % 16);
}

static void note_write(struct site *s)
{
    const struct world *w = s->world;
    uint32_t ms = (uint32_t)((rig.sim.now_us - s->began_us) / 1000);
    struct samples *into = rig.sim.now_us < w->fault_us            ? &s->calm
                           : s->began_us >= w->fault_us + ADAPT_US ? &s->adapted
                                                                   : NULL;
    s->longest_ms = MAX(s->longest_ms, ms);
    if (into != NULL && into->n < SAMPLES_MAX)
        into->ms[into->n++] = ms;
}

/* An attempt that certainly did not commit is repeated, as assent_run() does it. */
static void on_written(struct call *call)
{
    struct site *s = call->arg;
    assent_status status = call->pursuit.status;
    uint64_t wait_us = 0;
    if (status == ASSENT_OK && hlc_to_ms(call->pursuit.commit_ts) > MACHINE_WALL_START_MS +
                                                                        rig.sim.now_us / 1000 +
                                                                        CLOCK_AHEAD_MS_DEFAULT)
        sim_fail(&rig.sim, "time", "a commit in d%d has a timestamp in the future", s->number + 1);
    assent_txn_free(s->txn);
    s->txn = NULL;
    if (status == ASSENT_OK || !retry_next(&s->retry, status, rig.sim.now_us, &wait_us)) {
        /* A replica whose disk has filled up refuses writes until it is dropped. */
        const bool excused =
            status == ASSENT_DISK_FULL &&
            (s->world->trial->refuses_writes || rig.sim.now_us < s->world->fault_us + ADAPT_US);
        if (is_judged(s) && status != ASSENT_OK && !excused)
            sim_fail(&rig.sim, "progress", "a write in d%d ended with %s", s->number + 1,
                     assent_status_name(status));
        else if (is_judged(s))
            note_write(s);
        s->began_us = 0;
        s->writes++;
        wait_us = sim_below(&rig.sim, THINK_US);
    }
    sim_at(&rig.sim, &s->write, rig.sim.now_us + wait_us);
}

static void on_write(void *arg)
{
    struct site *s = arg;
    char key[32];
    if (s->began_us == 0) {
        s->began_us = rig.sim.now_us;
        retry_begin(&s->retry, RETRY_SPARE_END, TIMEOUT_US / 1000, rig.sim.now_us, 0,
                    prng_u64(&rig.sim.prng));
    }
    s->txn = txn_new(NULL, client_view(&s->client));
    assent_put(s->txn, key, key_of(s, s->writes, key), "v", 1);
    client_commit(&s->client, s->txn, s->retry.deadline_us - rig.sim.now_us, on_written, s);
}

/* Strong reads of a majority prefix go to the primary. One that every healthy site reaches is sure
 * to exist only among three datacenters. */
static bool can_read(const struct site *s)
{
    const struct trial *t = s->world->trial;
    for (int other = 0; t->majority && t->datacenters > 3 && other < t->datacenters; other++)
        if (t->cut[s->number][other] || t->cut[other][s->number])
            return false;
    return true;
}

static void on_read_done(struct call *call)
{
    struct site *s = call->arg;
    if (is_judged(s) && can_read(s) && call->read.status != ASSENT_OK)
        sim_fail(&rig.sim, "progress", "a strong read in d%d ended with %s", s->number + 1,
                 assent_status_name(call->read.status));
    sim_at(&rig.sim, &s->read, rig.sim.now_us + sim_below(&rig.sim, 4 * THINK_US));
}

static void on_read(void *arg)
{
    struct site *s = arg;
    const struct client_reading strongly = {.level = READ_STRONG};
    char key[32];
    const struct op get = {.kind = OP_READ_KEY, .key = bytes_of(key, key_of(s, s->writes, key))};
    client_read(&s->client, ops_encode(&get, 1), &strongly, TIMEOUT_US, on_read_done, s);
}

/* ---- the fault ---- */

static bool isolates(enum ailment ailment, bool outgoing, uint64_t since_us)
{
    return ailment == (outgoing ? AILMENT_ONLY_RECEIVES : AILMENT_ONLY_SENDS) ||
           (ailment == AILMENT_FLAPS && since_us % (2 * SECOND_US) < SECOND_US);
}

static void set_link(struct world *w, int a, int b, bool faulty, uint64_t since_us)
{
    const struct trial *t = w->trial;
    bool cut = faulty && (t->cut[a][b] || isolates(t->ailment[a], true, since_us) ||
                          isolates(t->ailment[b], false, since_us));
    bool slow = t->ailment[a] == AILMENT_SLOW_LINKS || t->ailment[b] == AILMENT_SLOW_LINKS;
    rig.net.extra_us[a][b] = faulty && slow ? 400000 : 0;
    if (cut == w->cut[a][b])
        return;
    w->cut[a][b] = cut;
    for (int from = 0; from < rig.net.ends; from++)
        for (int to = 0; to < rig.net.ends; to++)
            if (rig.net.end[from]->datacenter == a && rig.net.end[to]->datacenter == b)
                net_cut(&rig.net, from, to, cut);
}

/* A connection stalls for 0.6 s on average, and then works for 0.4 s. */
static void lose_packets(struct world *w, bool faulty)
{
    for (int from = 0; from < rig.net.ends; from++) {
        for (int to = 0; to < rig.net.ends; to++) {
            int a = rig.net.end[from]->datacenter, b = rig.net.end[to]->datacenter;
            bool *stalled = &w->stalled[from][to];
            if (a == b || w->trial->ailment[b] != AILMENT_LOSES_PACKETS ||
                !(faulty ? sim_one_in(&rig.sim, *stalled ? 6 : 4) : *stalled))
                continue;
            *stalled = !*stalled;
            net_cut(&rig.net, from, to, *stalled);
        }
    }
}

static void cut_off_coordinator(struct world *w, int datacenter, bool cut)
{
    const int own = coordinator_in(datacenter)->end.index;
    for (int other = 0; other < w->trial->datacenters; other++) {
        if (other == datacenter)
            continue;
        net_cut(&rig.net, own, coordinator_in(other)->end.index, cut);
        net_cut(&rig.net, coordinator_in(other)->end.index, own, cut);
    }
}

static void afflict(struct world *w, struct machine *m, bool faulty, uint64_t since_us)
{
    enum ailment ailment = faulty ? w->trial->ailment[m->self->datacenter] : AILMENT_NONE;
    bool paused = (ailment == AILMENT_PAUSES && since_us % SECOND_US < 9 * BEAT_US) ||
                  (ailment == AILMENT_ONE_HICCUP && since_us < 9 * BEAT_US);
    if (ailment == AILMENT_KILLED && m->state == MACHINE_RUNNING)
        machine_crash(m, DISKS_LOSE_PROCESS);
    if (!faulty)
        machine_start(m);
    if (ailment ==
        (machine_is_coordinator(m) ? AILMENT_COORDINATOR_DISK_HANGS : AILMENT_REPLICA_DISK_HANGS))
        machine_hang_disk(m, w->fault_us + FAULT_US);
    if (w->trial->ailment[m->self->datacenter] ==
        (machine_is_coordinator(m) ? AILMENT_COORDINATOR_DISK_FULL : AILMENT_REPLICA_DISK_FULL)) {
        disks_state(rig.disks, m->dir)->elsewhere = w->trial->copy_on_write;
        disks_state(rig.disks, m->dir)->room = faulty ? 0 : UINT64_MAX;
    }
    const int64_t offset_ms = ailment == AILMENT_CLOCK_JUMPS ? DAY_MS : 0;
    if (offset_ms != m->wall_offset_ms)
        machine_slow_pings(m);
    m->wall_offset_ms = offset_ms;
    bool slow = ailment == AILMENT_SLOW_DISKS ||
                (ailment == AILMENT_SLOW_REPLICA_DISK && !machine_is_coordinator(m));
    m->sync_us = slow ? 500000 : 500;
    if (paused)
        machine_pause(m, rig.sim.now_us + BEAT_US + 1);
    if (paused != m->end.paused && m->state == MACHINE_RUNNING)
        net_pause(&m->end, paused);
}

/* Brings all links and machines into their state for this moment, and runs for a beat. */
static void beat(struct world *w, bool faulty)
{
    uint64_t since_us = rig.sim.now_us - w->fault_us;
    for (int a = 0; a < w->trial->datacenters; a++) {
        for (int b = 0; b < w->trial->datacenters; b++)
            if (a != b)
                set_link(w, a, b, faulty, since_us);
        if (w->trial->ailment[a] == AILMENT_COORDINATOR_CUT_OFF)
            cut_off_coordinator(w, a, faulty);
        afflict(w, coordinator_in(a), faulty, since_us);
        afflict(w, rig_participant(a + 1), faulty, since_us);
    }
    lose_packets(w, faulty);
    sim_run_for(&rig.sim, BEAT_US);
}

/* ---- the requirements ---- */

static bool is_well(enum ailment ailment)
{
    return ailment == AILMENT_NONE || ailment == AILMENT_FAR || ailment == AILMENT_CLOCK_JUMPS;
}

/* Whether the datacenter belongs to a majority that is well and fully connected. */
static bool is_healthy(const struct trial *t, int datacenter)
{
    for (unsigned members = 1; members < 1u << t->datacenters; members++) {
        bool good =
            (members >> datacenter & 1) != 0 && __builtin_popcount(members) > t->datacenters / 2;
        for (int a = 0; good && a < t->datacenters; a++)
            for (int b = 0; b < t->datacenters; b++)
                if ((members >> a & members >> b & 1) != 0)
                    good &= is_well(t->ailment[a]) && !t->cut[a][b];
        if (good)
            return true;
    }
    return false;
}

static int ascending(const void *a, const void *b)
{
    return (*(const uint32_t *)a > *(const uint32_t *)b) -
           (*(const uint32_t *)a < *(const uint32_t *)b);
}

static uint32_t percentile(struct samples *s, int percent)
{
    qsort(s->ms, (size_t)s->n, sizeof s->ms[0], ascending);
    return s->n == 0 ? UINT32_MAX : s->ms[(s->n - 1) * percent / 100];
}

static void judge(struct world *w, struct site *s, struct trial_result *r)
{
    const struct trial *t = w->trial;
    uint32_t detour_ms = 0; /* A datacenter at the end of a cut link may commit at another one. */
    for (int other = 0; other < t->datacenters; other++)
        if (t->cut[s->number][other] || t->cut[other][s->number])
            detour_ms = 2 * (ONE_WAY_US + LOCAL_US) / 1000;
    /* Without an acceptor beside a replica, its vote is accepted in a third datacenter, which takes
     * half a round trip more until it is dropped. With five coordinators that is always so. */
    for (int other = 0; other < t->datacenters; other++)
        if (t->ailment[other] == AILMENT_COORDINATOR_CUT_OFF ||
            (t->datacenters == 3 && t->ailment[other] == AILMENT_COORDINATOR_DISK_HANGS &&
             t->slow_replica_ms == SLOW_REPLICA_OFF))
            detour_ms = ONE_WAY_US / 1000;
    uint32_t calm_ms = percentile(&s->calm, 50), p50_ms = percentile(&s->adapted, 50);
    uint32_t p99_ms = percentile(&s->adapted, 99), tail_ms = p99_ms;
    /* A link that stalls at random sometimes works for so long that its replica returns. */
    for (int other = 0; other < t->datacenters; other++)
        if (t->ailment[other] == AILMENT_LOSES_PACKETS)
            tail_ms = percentile(&s->adapted, 90);
    uint32_t waiting_ms = s->began_us == 0 ? 0 : (uint32_t)((rig.sim.now_us - s->began_us) / 1000);
    r->calm_ms = MAX(r->calm_ms, calm_ms);
    r->p50_ms = MAX(r->p50_ms, p50_ms);
    r->p99_ms = MAX(r->p99_ms, p99_ms);
    r->longest_ms = MAX(r->longest_ms, MAX(s->longest_ms, waiting_ms));
    if (r->longest_ms > t->longest_ms)
        sim_fail(&rig.sim, "progress", "a write in d%d took %u ms", s->number + 1, r->longest_ms);
    if (!t->any_latency && (p50_ms > calm_ms * 12 / 10 + detour_ms ||
                            tail_ms > 3 * percentile(&s->calm, 99) + detour_ms))
        sim_fail(&rig.sim, "latency", "in d%d, p50 is %u ms and p99 %u ms; p50 was %u ms",
                 s->number + 1, p50_ms, p99_ms, calm_ms);
}

/* ---- the trial ---- */

static uint32_t one_way_us(const struct trial *t, int a, int b)
{
    bool far = t->ailment[a] == AILMENT_FAR || t->ailment[b] == AILMENT_FAR;
    return a == b ? LOCAL_US : far ? 6 * ONE_WAY_US : ONE_WAY_US;
}

static void begin(struct world *w)
{
    const struct trial *t = w->trial;
    struct sim_config config = {.coordinators = t->datacenters,
                                .participants = t->datacenters,
                                .datacenters = t->datacenters,
                                .in_doubt_ms = IN_DOUBT_TIMEOUT_MS,
                                .retention_ms = RETENTION_MS_DEFAULT,
                                .txid_skew_ms = TXID_SKEW_MS_DEFAULT,
                                .loses_replicas = true,
                                .workload = {.clients = t->datacenters, .prefixes = 1}};
    snprintf(config.workload.prefix[0], sizeof config.workload.prefix[0], "%c%d/",
             t->majority ? 'q' : 'r', t->datacenters);
    if (t->one_in_doubt)
        snprintf(config.workload.prefix[config.workload.prefixes++],
                 sizeof config.workload.prefix[0], "p%d/", t->datacenters);
    if (t->flooded)
        memcpy(config.workload.prefix[config.workload.prefixes++], FLOOD_PREFIX,
               sizeof FLOOD_PREFIX);
    rig.cluster = sim_config_cluster(&config);
    rig.cluster->slow_replica_ms = t->slow_replica_ms;
    for (int i = 0; t->min_replicas != 0 && i < rig.cluster->placements; i++)
        rig.cluster->placement[i].least = t->min_replicas;
    rig.net.jitter_us = LOCAL_US;
    rig.net.coded = t->seed % 4 == 0;
    for (int a = 0; a < t->datacenters; a++)
        for (int b = 0; b < t->datacenters; b++)
            rig.net.latency_us[a][b] = one_way_us(t, a, b);
    rig_open(rig.cluster);
    for (int i = 0; i < rig.machines; i++) {
        rig.machine[i].steady = true;
        rig.machine[i].places = t->flooded ? FLOOD_PLACES : 0;
        machine_start(&rig.machine[i]);
        sim_run_for(&rig.sim, sim_below(&rig.sim, BEAT_US));
    }
    for (int i = 0; i < t->datacenters; i++) {
        struct site *s = &w->site[i];
        *s = (struct site){.world = w,
                           .number = i,
                           .healthy = is_healthy(t, i),
                           .write = {.fire = on_write, .arg = s},
                           .read = {.fire = on_read, .arg = s}};
        rig_start_client(&s->client, i);
        sim_at(&rig.sim, &s->write, 2 * SECOND_US);
        sim_at(&rig.sim, &s->read, 2 * SECOND_US);
    }
    w->fault_us = FAULT_AT_US + converted_us(w) + sim_below(&rig.sim, SECOND_US);
}

/* No position passes a transaction in doubt, but the commits after it must be settled. */
static void stay_in_doubt(struct world *w)
{
    char key[32];
    w->doubt = txn_new(NULL, client_view(&w->site[0].client));
    assent_put(w->doubt, key, (size_t)snprintf(key, sizeof key, "q%d/x", w->trial->datacenters),
               "v", 1);
    key[0] = 'p';
    assent_put(w->doubt, key, strlen(key), "v", 1);
    beat(w, true);
    client_commit(&w->site[0].client, w->doubt, FAULT_US, NULL, w);
    while (rig.sim.now_us < w->fault_us + ADAPT_US && !rig.sim.failed)
        beat(w, true);
    const uint64_t doubt_ms = machine_status(rig_participant(1), "in_doubt_oldest_ms");
    const uint64_t uncopied = machine_status(rig_participant(1), "uncopied");
    if (doubt_ms < ADAPT_US / 2000 || doubt_ms == UINT64_MAX)
        sim_fail(&rig.sim, "trial", "the transaction did not stay in doubt");
    if (uncopied > w->site[0].writes)
        sim_fail(&rig.sim, "progress", "%llu commits wait behind the transaction in doubt",
                 (unsigned long long)uncopied);
}

static void heal(struct world *w)
{
    uint64_t from_us = rig.sim.now_us;
    uint32_t number = rig_map()->number;
    sim_say(&rig.sim, "the fault ends");
    do {
        beat(w, false);
        uint32_t ms = (uint32_t)((rig.sim.now_us - from_us) / 1000);
        if (ms < w->trial->stays_out_ms && rig_map()->number != number)
            sim_fail(&rig.sim, "return", "a replica began to return after only %u ms", ms);
    } while (!rig.sim.failed && map_away(rig_map()) > 0 && rig.sim.now_us < from_us + HEAL_US);
    if (map_away(rig_map()) > 0)
        sim_fail(&rig.sim, "return", "a replica did not return after the fault");
}

void trial_run(const struct trial *trial, FILE *trace, struct trial_result *result)
{
    struct world *w = xcalloc(1, sizeof *w);
    *result = (struct trial_result){0};
    w->trial = trial;
    rig_init(trial->seed, trace);
    begin(w);
    sim_run_for(&rig.sim, w->fault_us - rig.sim.now_us);
    sim_say(&rig.sim, "the fault begins");
    for (int a = 0; a < trial->datacenters; a++)
        for (int b = 0; b < trial->datacenters; b++)
            if (trial->cut[a][b])
                sim_say(&rig.sim, "the link from d%d to d%d is cut", a + 1, b + 1);
    const uint32_t term = replicas_of()->majority.term;
    if (trial->majority && term == 0)
        sim_fail(&rig.sim, "mode", "the prefix did not become a majority prefix");
    if (trial->one_in_doubt)
        stay_in_doubt(w);
    if (trial->flooded)
        flood_run(&w->site[0].client, rig_participant(3)->self->id);
    while (!rig.sim.failed && rig.sim.now_us < w->fault_us + FAULT_US) {
        beat(w, true);
        if (trial->keeps_primary && replicas_of()->majority.term != term)
            sim_fail(&rig.sim, "drop", "the primary was replaced without need");
        if (trial->keeps_replicas && map_away(rig_map()) > 0)
            sim_fail(&rig.sim, "drop", "a replica was dropped without need");
        if (trial->ends_at_drop && map_away(rig_map()) > 0)
            break;
    }
    result->maps = rig_map()->number - 1;
    if (trial->one_map && result->maps != 1)
        sim_fail(&rig.sim, "maps", "%u maps were chosen instead of one", result->maps);
    for (int i = 0; i < trial->datacenters; i++)
        if (w->site[i].healthy && !trial->ends_at_drop)
            judge(w, &w->site[i], result);
    heal(w);
    if (rig.sim.failed)
        snprintf(result->failure, sizeof result->failure, "%s: %s", rig.sim.check, rig.sim.failure);
    rig_close(0);
    for (int i = 0; i < trial->datacenters; i++)
        assent_txn_free(w->site[i].txn);
    assent_txn_free(w->doubt);
    free(w);
}
