/* How long takeovers and drains last, in simulated time, if the database is far away. */
#define ASSENT_MUTANTS 1

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <sys/param.h>

#include "lib/base/mutant.h"
#include "tests/sim/databases/testbed.h"

#define STANDBY       (FIRST_OWNER + 1)
#define MS            UINT64_C(1000)
#define ROUND_TRIP_US (80 * MS)
#define INSPECTION_US (30 * ROUND_TRIP_US)

enum mutant mutant_active;

static struct {
    struct client admin;
    bool is_owner_silent; /* The server no longer answers the first owner. */
    bool is_ordered;
} world;

static void answer(void *arg)
{
    struct job *job = arg;
    struct process *p = &bed.process[job->connection];
    server_execute(p->server, p->id, job);
    testbed_return(p, job);
}

/* Each scan of the standby includes an inspection, unless it is urgent. */
static void submit(struct job *job)
{
    const struct process *p = backend_arg();
    const bool inspects = p->id == STANDBY && job->kind == JOB_SCAN && !job_scan(job)->urgent;
    job->connection = p->id;
    if (p->id != FIRST_OWNER || !world.is_owner_silent)
        testbed_after(inspects ? INSPECTION_US : ROUND_TRIP_US, answer, job);
}

static void cut(struct job *job)
{
    fail_msg("%s has run out of time", job_name(job->kind));
}

static void warn(const char *event, const char *sentence)
{
    sim_say(&rig.sim, "%s: %s", event, sentence);
}

static struct drain_order drain_order(void)
{
    const struct process *p = backend_arg();
    return (struct drain_order){.drained = world.is_ordered && p->id == FIRST_OWNER &&
                                           cluster_node(backend_cluster(), STANDBY) != NULL};
}

static void ends(struct process *p)
{
    server_end_sessions(p->server, p->id);
}

static void start(node_id standby)
{
    static const struct testbed_hooks hooks = {
        .backend = {.submit = submit, .cut = cut, .warn = warn, .drain = drain_order},
        .ends = ends};
    memset(&world, 0, sizeof world);
    rig_init(1, NULL);
    testbed_open(&(struct layout){.coordinators = COORDINATORS,
                                  .seat = {FIRST_OWNER, standby},
                                  .txid_skew_ms = 1000,
                                  .retention_ms = 60000,
                                  .lease_ms = 1200},
                 &hooks, true);
    for (int i = 0; i < rig.cluster->nodes; i++)
        machine_start(rig_machine(rig.cluster->node[i].id));
    rig_add_client(&world.admin, 0);
    client_start(&world.admin);
    sim_run_for(&rig.sim, 10 * SECOND_US);
}

/* Returns how long it takes until the condition holds, or at most ten seconds. It ends the run. */
static uint64_t time_until(bool (*holds)(void))
{
    const uint64_t began_us = rig.sim.now_us;
    while (!holds() && !rig.sim.failed && rig.sim.now_us < began_us + 10 * SECOND_US)
        sim_run_for(&rig.sim, 10 * MS);
    const uint64_t us = rig.sim.now_us - began_us;
    assert_false(rig.sim.failed);
    testbed_close();
    return us;
}

/* ---- takeovers ---- */

static bool is_standby_unfit(void)
{
    return machine_status(rig_machine(STANDBY), "standby_ready") != 1;
}

static uint64_t standby_stays_fit_us(void)
{
    start(STANDBY);
    return time_until(is_standby_unfit);
}

static bool has_taken_over(void)
{
    return machine_status(rig_machine(STANDBY), "database_owner") == 1;
}

/* The link can fail at any point of the standby's scans. */
static uint64_t longest_takeover_us(void)
{
    uint64_t longest_us = 0;
    for (uint64_t at_us = 0; at_us < INSPECTION_US + SECOND_US; at_us += 400 * MS) {
        start(STANDBY);
        sim_run_for(&rig.sim, at_us);
        world.is_owner_silent = true;
        const uint64_t us = time_until(has_taken_over);
        longest_us = MAX(longest_us, us);
    }
    return longest_us;
}

/* ---- drains ---- */

static void on_ordered(struct call *call)
{
    assert_int_equal(call->order.status, ASSENT_OK);
}

static bool is_drained(void)
{
    return machine_status(rig_machine(FIRST_OWNER), "database_drained") == 1;
}

/* The testbed's file has no setting for a drain, so a file that adds a standby stands for it. */
static void order_drain(void)
{
    world.is_ordered = true;
    bed.layout.seat[1] = STANDBY;
    client_order(&world.admin, testbed_file(), client_view(&world.admin), SECOND_US, on_ordered,
                 NULL);
}

static void prepare_branch(void)
{
    const struct txid id = sql_branch_id(machine_wall_ms(rig_machine(FIRST_OWNER)), 0, 1);
    server_prepare(&bed.server[LEDGER], sql_name_of(rig.cluster->id, FIRST_OWNER, &id).text, false,
                   NULL);
}

static uint64_t idle_drain_us(void)
{
    start(0);
    order_drain();
    return time_until(is_drained);
}

/* Returns the time from the end of a late branch to that of the drain. */
static uint64_t quiet_before_end_us(void)
{
    start(0);
    order_drain();
    sim_run_for(&rig.sim, 1500 * MS);
    prepare_branch();
    while (bed.server[LEDGER].prepared > 0 && !rig.sim.failed)
        sim_run_for(&rig.sim, 10 * MS);
    return time_until(is_drained);
}

/* ---- the limits ---- */

/* Asserts that the time is within the limits, and that it is not with the mutant. */
static void assert_time(uint64_t (*measure)(void), uint64_t least_ms, uint64_t most_ms,
                        enum mutant mutant)
{
    mutant_active = MUTANT_NONE;
    assert_in_range(measure() / MS, least_ms, most_ms);
    mutant_active = mutant;
    assert_not_in_range(measure() / MS, least_ms, most_ms);
}

static void a_standby_stays_fit_during_its_inspections(void **state)
{
    (void)state;
    assert_time(standby_stays_fit_us, 10000, 10000, MUTANT_STANDBY_SEEMS_SILENT);
}

static void an_inspection_does_not_delay_a_takeover(void **state)
{
    (void)state;
    assert_time(longest_takeover_us, 0, 5500, MUTANT_STANDBY_KEEPS_INSPECTING);
    assert_time(longest_takeover_us, 0, 5500, MUTANT_STANDBY_INSPECTS_AGAIN);
}

static void a_drain_begins_at_once_and_lasts_two_seconds(void **state)
{
    (void)state;
    assert_time(idle_drain_us, 2000, 2400, MUTANT_DRAIN_ENDS_EARLY);
    assert_time(idle_drain_us, 2000, 2400, MUTANT_DRAIN_AWAITS_SCAN);
}

static void a_drain_ends_a_second_after_the_last_branch(void **state)
{
    (void)state;
    assert_time(quiet_before_end_us, 1000, 1500, MUTANT_DRAIN_NEEDS_NO_QUIET);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_standby_stays_fit_during_its_inspections),
        cmocka_unit_test(an_inspection_does_not_delay_a_takeover),
        cmocka_unit_test(a_drain_begins_at_once_and_lasts_two_seconds),
        cmocka_unit_test(a_drain_ends_a_second_after_the_last_branch),
    };
    return cmocka_run_group_tests_name("pauses", tests, NULL, NULL);
}
