#include "tests/sim/run.h"

#include <stdlib.h>
#include <string.h>

#include "tests/sim/rescue/failovers.h"
#include "tests/sim/masters.h"
#include "tests/sim/nemesis.h"
#include "tests/sim/majority/primaries.h"
#include "tests/sim/replicas.h"
#include "tests/sim/rescue/rescues.h"
#include "tests/sim/restores.h"
#include "tests/sim/rig.h"

#define SETTLE_US    UINT64_C(180000000)
#define OPERATOR_US  UINT64_C(40000000) /* Then an operator looks at a restored node. */
#define START_ALL_US 20000u             /* the first starts are spread over so much */
#define FINAL_US     UINT64_C(120000000)
#define DECIDED_US   5000000u /* without faults F+1 coordinators need less to decide everything */
#define RESTARTED_US 3000000u
#define EXCHANGED_US 10000000u /* masters tell each other all in less */
#define FOLLOWED_US  4000000u
#define CLOSE_MS     1000u /* a follower is no farther behind */
/* Every so many seeds have a failover, too, in a cluster of its own. */
#define FAILOVER_SEEDS 5
#define RESCUE_SEEDS   5  /* Likewise for the loss of most coordinators. */
#define LATE_SEEDS     50 /* Likewise for a follower that gets the last writes late. */
#define QUESTIONS      12 /* about old transactions, at the end */

static struct run {
    struct cluster_node spare[SIM_SPARES];
    struct workload *workload;
    bool lossy;        /* An operator has accepted the loss of commits. */
    uint64_t down;     /* machines that stay away while the others settle */
    uint64_t quiet_us; /* when the last write had ended */
} run;

static void set_latencies(void)
{
    for (int a = 0; a < rig.config.datacenters; a++)
        for (int b = 0; b < rig.config.datacenters; b++)
            rig.net.latency_us[a][b] =
                a == b ? 0 : rig.config.one_way_us[a] + rig.config.one_way_us[b];
    rig.net.jitter_us = rig.config.jitter_us;
    rig.net.coded = rig.config.coded;
}

static void begin(void)
{
    rig_open(sim_config_cluster(&rig.config));
    set_latencies();
    for (int i = 0; i < rig.config.spares; i++) {
        run.spare[i] = sim_config_spare(&rig.config, i);
        rig_add_machine(&run.spare[i]);
    }
    for (int i = 0; i < rig.machines; i++)
        rig.machine[i].suspicious = rig.sim.seed % 11 == 3;
    run.workload = workload_new();
    nemesis_init(run.workload);
    restores_start();
}

static void end(unsigned recent)
{
    rig_close(recent);
    nemesis_free();
    orders_free();
    masters_free();
    backups_free();
    workload_free(run.workload);
}

/* ---- the end of faults ---- */

static uint64_t status_of(const struct machine *m, const char *name)
{
    uint64_t value = machine_status(m, name);
    return value == UINT64_MAX ? 1 : value;
}

/* What a node still has to do for transactions. Undecided records of others may stay while somebody
 * is away who must be told to forget. */
static uint64_t open_work(const struct machine *m, bool all_are_here)
{
    const uint64_t kept = machine_status(m, "kept");
    if (all_are_here && kept != UINT64_MAX && kept + status_of(m, "uncopied") > 0)
        return 1;
    if (!machine_is_coordinator(m))
        return rig_is_busy(m) + status_of(m, "locks_held") + status_of(m, "reads_waiting");
    return status_of(m, "leading") + status_of(m, "recovering") +
           (all_are_here ? status_of(m, "undecided") + status_of(m, "unsettled") +
                               status_of(m, "replicas_away")
                         : 0);
}

/* Whether the cluster file in force has it; others may be there still, or already. */
static bool is_part(const struct machine *m)
{
    return cluster_node(rig_file(), m->self->id) != NULL;
}

/* A follower that was restarted may wait for some seconds until it is connected again. */
static bool is_behind(const struct machine *m, uint64_t ms_max)
{
    uint64_t follows = machine_status(m, "follows");
    return follows != UINT64_MAX && machine_status(m, "follows_behind_ms") > ms_max;
}

/* No map waits for a deposed primary, which copies nothing until it learns that it is a standby. */
static bool lacks_map(const struct machine *m)
{
    const struct chosen *chosen = oracle_chosen(rig.oracle);
    return rig.config.majority && !machine_is_coordinator(m) &&
           chosen_held(chosen, m->self->id) != chosen_newest(chosen)->number;
}

static bool settled(void)
{
    if (!workload_idle(run.workload) || !orders_idle() || !masters_idle() || !backups_idle() ||
        restores_pending())
        return false;
    for (int i = 0; i < rig.machines; i++) {
        const struct machine *m = &rig.machine[i];
        if ((run.down >> i & 1) == 0 && is_part(m) &&
            (open_work(m, run.down == 0) != 0 || !machine_storage_idle(m) ||
             (run.down == 0 && (is_behind(m, CLOSE_MS) || lacks_map(m)))))
            return false;
    }
    if (run.down == 0 && !orders_reached())
        return false;
    return run.down != 0 || replicas_whole();
}

/* A random minority of the coordinators, at most F; nobody where they change, as all that are there
 * may be needed. */
static uint64_t some_stay_away(void)
{
    uint64_t down = 0, f = ((uint64_t)rig.config.coordinators - 1) / 2;
    uint64_t count = sim_below(&rig.sim, f + 1);
    /* Who was away for longer than the retention may be needed: others may have forgotten. */
    if (rig.config.retention_ms * UINT64_C(1000) < rig.config.duration_us + DECIDED_US ||
        orders_need_all_coordinators() || rig.config.spares > 0 || rig.config.restores)
        return 0;
    while (count-- > 0)
        down |= UINT64_C(1) << sim_below(&rig.sim, (uint64_t)rig.config.coordinators);
    return down;
}

static void say_what_is_open(void)
{
    static const char *const names[] = {"in_doubt",   "locking",       "preparing",     "deciding",
                                        "locks_held", "leading",       "recovering",    "undecided",
                                        "unsettled",  "reads_waiting", "replicas_away", "kept",
                                        "uncopied",   "rolled_back"};
    char text[700] = "";
    size_t at = 0;
    for (int i = 0; i < rig.machines; i++)
        for (size_t k = 0; k < sizeof names / sizeof names[0]; k++) {
            uint64_t value = machine_status(&rig.machine[i], names[k]);
            if (is_part(&rig.machine[i]) && value != 0 && value != UINT64_MAX &&
                at < sizeof text - 64)
                at += (size_t)snprintf(text + at, sizeof text - at, " %s %s %llu;",
                                       rig.machine[i].self->name, names[k],
                                       (unsigned long long)value);
        }
    sim_fail(&rig.sim, "I9", "no end in sight %s:%s%s", run.down == 0 ? "" : "(some stay away)",
             !orders_reached()              ? " the target is not reached;"
             : !workload_idle(run.workload) ? " clients wait;"
             : !orders_idle()               ? " orders wait;"
                                            : "",
             text);
}

static void await_time(uint64_t until_ms, uint64_t now_ms)
{
    if (until_ms != UINT64_MAX && until_ms > now_ms)
        sim_run_for(&rig.sim, (until_ms - now_ms) * 1000);
}

/* What one coordinator's clock shows for longer than the retention is believed: its watermark, and
 * the participants' floors, may be ahead. Then every new id is refused until time has caught up.
 * Where it was alone for a while only, the others do not bear out what clients have heard from it:
 * maps are as far ahead. Returns whether it has waited. */
static bool await_watermarks(void)
{
    const uint64_t from_us = rig.sim.now_us;
    const struct chosen *chosen = oracle_chosen(rig.oracle);
    if (!chosen_alone(chosen))
        return false;
    if (rig.config.spares > 0)
        await_time(hlc_to_ms(chosen_newest(chosen)->ceiling),
                   MACHINE_WALL_START_MS + rig.sim.now_us / 1000);
    for (int i = 0; i < rig.machines; i++) {
        const struct machine *m = &rig.machine[i];
        if (!is_part(m))
            continue;
        uint64_t until_ms =
            machine_status(m, machine_is_coordinator(m) ? "watermark_ms" : "floor_ms");
        await_time(until_ms, machine_wall_ms(m)); /* which is right again */
    }
    return rig.sim.now_us > from_us;
}

static void settle(void)
{
    run.down = some_stay_away();
    nemesis_stop(run.down);
    rig.stopping = true;
    restores_stop();
    sim_say(&rig.sim, "faults stop; away: %llx", (unsigned long long)run.down);
    if (restores_pending() && !rig_await(OPERATOR_US, settled))
        run.lossy = restores_accept_loss();
    bool ended = rig_await(SETTLE_US, settled);
    /* A new master takes what the others have in transactions, which need new ids. */
    if (!ended && rig.config.first_masters > 0 && await_watermarks())
        ended = rig_await(SETTLE_US, settled);
    /* The first attempt may only connect. */
    for (int i = 0; i < 2 && !ended && orders_force_stranded(); i++)
        ended = rig_await(SETTLE_US, settled);
    if (!ended)
        say_what_is_open();
    if (run.down != 0) {
        run.down = 0;
        nemesis_release();
        if (!rig_await(SETTLE_US, settled))
            say_what_is_open();
    }
    oracle_check_settled(rig.oracle);
}

static bool followers_are_current(void)
{
    const uint64_t quiet_ms = (rig.sim.now_us - run.quiet_us) / 1000;
    for (int i = 0; i < rig.machines; i++)
        if (is_part(&rig.machine[i]) && is_behind(&rig.machine[i], quiet_ms))
            return false;
    return true;
}

/* A follower that is close may still lack the last write. Each must claim to have it, and the final
 * reads then check that claim. */
static void await_followers(void)
{
    run.quiet_us = rig.sim.now_us;
    if (!rig_await(SETTLE_US, followers_are_current))
        sim_fail(&rig.sim, "I9", "a follower does not catch up");
}

static bool idle(void)
{
    return workload_idle(run.workload) && backups_idle();
}

/* Later, when some or all is forgotten: whatever is answered must still be what was decided. */
static void ask_again(void)
{
    bool drawn = rig.config.later_us == 0;
    uint64_t later_us = drawn ? sim_below(&rig.sim, 2 * rig.config.retention_ms * UINT64_C(1000))
                              : rig.config.later_us;
    sim_run_for(&rig.sim, later_us);
    if (drawn && sim_one_in(&rig.sim, 2)) {
        nemesis_restart_all();
        sim_run_for(&rig.sim, RESTARTED_US);
    }
    if (!run.lossy)
        backups_last();
    workload_ask_again(run.workload, QUESTIONS);
    if (!rig_await(FINAL_US, idle))
        sim_fail(&rig.sim, "I9", "the questions at the end do not end");
}

/* After the restarts of ask_again somebody may have been missed, and come back. */
static void compare_replicas(void)
{
    if (!rig_await(SETTLE_US, settled))
        say_what_is_open();
    if (rig.config.masters > 0)
        sim_run_for(&rig.sim, EXCHANGED_US);
    if (rig.config.followers ||
        rig.config.majority) /* they are behind, a while longer when they have just begun */
        sim_run_for(&rig.sim, FOLLOWED_US);
    if (!rig.sim.failed)
        replicas_check();
    if (!rig.sim.failed && !run.lossy)
        masters_check();
}

static void report_verdict(struct run_result *result)
{
    result->failed = rig.sim.failed;
    memcpy(result->check, rig.sim.check, sizeof result->check);
    memcpy(result->failure, rig.sim.failure, sizeof result->failure);
}

void run_report(struct run_result *result)
{
    memset(result, 0, sizeof *result);
    report_verdict(result);
    result->hash = rig.sim.hash;
    result->counts.simulated_us = rig.sim.now_us;
    result->counts.events = rig.sim.events;
    result->counts.messages = rig.net.messages;
    memcpy(result->counts.faults, rig.sim.faults, sizeof result->counts.faults);
    oracle_stats(rig.oracle, &result->counts.oracle);
}

/* Runs the configuration in rig.config, and closes the rig. */
static void run_all(unsigned recent, struct run_result *result)
{
    run = (struct run){0};
    sim_config_say(&rig.config, &rig.sim);
    begin();
    nemesis_start();
    sim_run_for(&rig.sim, START_ALL_US);
    workload_start(run.workload);
    orders_start();
    masters_start();
    backups_start();
    primaries_start();
    sim_run_for(&rig.sim, rig.config.duration_us - rig.sim.now_us);
    primaries_stop();
    settle();
    await_followers();
    await_watermarks();
    if (!run.lossy)
        workload_read_all(run.workload);
    if (!rig_await(FINAL_US, idle))
        sim_fail(&rig.sim, "I9", "the final reads do not end");
    ask_again();
    if (!rig.sim.failed)
        compare_replicas();
    if (!rig.sim.failed)
        workload_check(run.workload);
    restores_check_marks();
    const struct backups_stats backups = backups_check();
    run_report(result);
    result->counts.backups = backups;
    workload_stats(run.workload, &result->counts.workload);
    result->counts.orders = orders_stats();
    end(recent);
}

void run_seed(uint64_t seed, int scale, FILE *out, unsigned recent, struct run_result *result)
{
    rig_init(seed, out);
    sim_config_draw(&rig.config, seed, scale);
    run_all(recent, result);
    if (!rig.sim.failed && seed % FAILOVER_SEEDS == 0)
        failover_seed(seed, out, recent);
    if (!rig.sim.failed && seed % RESCUE_SEEDS == 1)
        rescue_seed(seed, out, recent, result);
    if (!rig.sim.failed && seed % LATE_SEEDS == 2) {
        rig_init(seed, out);
        sim_config_late_follower(&rig.config);
        run_all(recent, &(struct run_result){0});
    }
    report_verdict(result);
}

void run_calm(struct run_result *result)
{
    rig_init(1, NULL);
    sim_config_calm(&rig.config);
    run_all(0, result);
}
