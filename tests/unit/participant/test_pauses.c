/* How long takeovers, drains and ordered commits last in simulated time, with a far database. */
#define ASSENT_MUTANTS 1

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <sys/param.h>

#include "lib/base/mutant.h"
#include "lib/wire/ops_codec.h"
#include "tests/sim/databases/testbed.h"

#define STANDBY       (FIRST_OWNER + 1)
#define MS            UINT64_C(1000)
#define ROUND_TRIP_US (80 * MS)
#define INSPECTION_US (30 * ROUND_TRIP_US)

enum mutant mutant_active;

static struct {
    struct client admin;
    bool is_owner_silent;   /* The server no longer answers the first owner. */
    uint64_t scan_delay_us; /* The first owner's scans take this much longer. */
    bool is_ordered;
    uint64_t round_trip_us; /* Between a participant and its server. */
    struct block {
        struct participants participants;
        struct blob *ops[SIDES];
        struct server_txn *branch[SIDES];
    } block[2];
    const struct server_txn *stuck[2]; /* No commit of these reaches the server. */
    const struct server_txn *watched;
    node_id voter;          /* It votes for the ledger's part of the next block. */
    assent_status expected; /* This is the outcome of that block. */
} world;

static bool is_stuck(const struct process *p, const struct job *job)
{
    for (int i = 0; i < 2 && job->kind == JOB_COMMIT && p->id != STANDBY; i++)
        if (world.stuck[i] == server_txn(p->server, job->name.text))
            return true;
    return p->id == FIRST_OWNER && world.is_owner_silent;
}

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
    const uint64_t delay_us =
        p->id == FIRST_OWNER && job->kind == JOB_SCAN ? world.scan_delay_us : 0;
    job->connection = p->id;
    if (!is_stuck(p, job))
        testbed_after(inspects ? INSPECTION_US : world.round_trip_us + delay_us, answer, job);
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

static void start_machines(node_id standby)
{
    static const struct testbed_hooks hooks = {
        .backend = {.submit = submit, .cut = cut, .warn = warn, .drain = drain_order},
        .ends = ends};
    memset(&world, 0, sizeof world);
    world.round_trip_us = ROUND_TRIP_US;
    world.voter = FIRST_OWNER;
    rig_init(1, NULL);
    testbed_open(&(struct layout){.coordinators = COORDINATORS,
                                  .seat = {FIRST_OWNER, standby},
                                  .txid_skew_ms = 1000,
                                  .retention_ms = 60000},
                 &hooks, true);
    for (int i = 0; i < rig.cluster->nodes; i++)
        machine_start(rig_machine(rig.cluster->node[i].id));
    rig_add_client(&world.admin, 0);
    client_start(&world.admin);
}

static void start(node_id standby)
{
    start_machines(standby);
    sim_run_for(&rig.sim, 10 * SECOND_US);
}

/* Returns how long it takes until the condition holds, or at most 15 s. It ends the run. */
static uint64_t time_until(bool (*holds)(void))
{
    const uint64_t began_us = rig.sim.now_us;
    while (!holds() && !rig.sim.failed && rig.sim.now_us < began_us + 15 * SECOND_US)
        sim_run_for(&rig.sim, 10 * MS);
    const uint64_t us = rig.sim.now_us - began_us;
    assert_false(rig.sim.failed);
    testbed_close();
    for (int i = 0; i < 2 * SIDES; i++)
        blob_unref(world.block[i / SIDES].ops[i % SIDES]);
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

/* ---- the order of commits ---- */

static void on_committed(struct call *call)
{
    assert_int_equal(call->pursuit.status, world.expected);
}

/* Prepares a block in both databases, and sends its commit request. */
static void commit_block(struct block *b, enum side outer)
{
    const uint64_t ms = machine_wall_ms(rig_machine(SHOP_NODE));
    b->participants = (struct participants){SIDES, {SHOP_NODE, world.voter}};
    for (enum side side = 0; side < SIDES; side++) {
        const struct txid id = sql_branch_id(ms, 0, (uint64_t)outer << 32);
        const struct sql_name name = sql_name_of(rig.cluster->id, b->participants.id[side], &id);
        struct sql_key key = testbed_key(side, NULL);
        uint8_t value[SQL_BRANCH_VALUE_BYTES_MAX];
        if (side == outer)
            key = sql_key_mark_after(key, side == SHOP ? LEDGER : SHOP);
        server_prepare(&bed.server[side], name.text, false, NULL);
        b->branch[side] = server_txn(&bed.server[side], name.text);
        blob_unref(b->ops[side]);
        b->ops[side] = ops_encode(&(struct op){.kind = OP_BRANCH,
                                               .key = bytes_of_text(key.text),
                                               .value = sql_branch_value(&id, 0, value)},
                                  1);
    }
    client_commit_encoded(&world.admin,
                          (struct pursuit_config){.head.txid = txid_make(ms, 0, outer + 1U),
                                                  .deadline_us = rig.sim.now_us + 5 * SECOND_US,
                                                  .priority_ms = ms,
                                                  .participants = &b->participants,
                                                  .ops = b->ops},
                          on_committed, NULL);
}

static bool has_committed(void)
{
    return world.watched->state == IS_COMMITTED;
}

/* Returns the time between the two commits. The inner participant is near the leader, the outer one
 * is far away, and each is near its server. */
static uint64_t time_between_commits_us(void)
{
    rig_set_latencies(ROUND_TRIP_US / 2, ROUND_TRIP_US / 2);
    world.round_trip_us = MS;
    commit_block(world.block, SHOP);
    while (world.block->branch[LEDGER]->state != IS_COMMITTED && !rig.sim.failed)
        sim_run_for(&rig.sim, MS);
    world.watched = world.block->branch[SHOP];
    return time_until(has_committed);
}

static uint64_t outer_commit_us(void)
{
    start(0);
    return time_between_commits_us();
}

/* The inner participant's PREPARE waits for its first scan, as it does after a takeover. */
static uint64_t outer_commit_after_start_us(void)
{
    start_machines(0);
    world.scan_delay_us = 1200 * MS;
    sim_run_for(&rig.sim, 900 * MS);
    return time_between_commits_us();
}

static uint64_t wait_for_stuck_database_us(void)
{
    start(0);
    commit_block(world.block, LEDGER);
    world.stuck[0] = world.block->branch[SHOP];
    world.watched = world.block->branch[LEDGER];
    return time_until(has_committed);
}

/* A successor inherits two commits. The shop waits for one, and the other for the shop. */
static uint64_t wait_for_waiting_successor_us(void)
{
    start(STANDBY);
    commit_block(&world.block[0], SHOP);
    commit_block(&world.block[1], LEDGER);
    world.stuck[0] = world.block[0].branch[LEDGER];
    world.stuck[1] = world.block[1].branch[SHOP];
    sim_run_for(&rig.sim, SECOND_US / 2);
    world.is_owner_silent = true; /* No answer may be on its way when the jobs are freed. */
    sim_run_for(&rig.sim, 2 * ROUND_TRIP_US);
    machine_crash(rig_machine(FIRST_OWNER), DISKS_LOSE_PROCESS);
    world.watched = world.block[0].branch[SHOP];
    return time_until(has_committed);
}

/* The standby takes over at a server that lacks the owner's last commit. */
static uint64_t commit_at_old_primary_us(void)
{
    start(STANDBY);
    for (int i = 0; i < 2; i++) {
        commit_block(world.block, LEDGER);
        sim_run_for(&rig.sim, 2 * SECOND_US);
    }
    world.is_owner_silent = true;
    sim_run_for(&rig.sim, 2 * ROUND_TRIP_US);
    machine_crash(rig_machine(FIRST_OWNER), DISKS_LOSE_PROCESS);
    server_lose_commits(&bed.server[LEDGER], world.block->branch[LEDGER]->position - 1);
    while (!has_taken_over())
        sim_run_for(&rig.sim, 10 * MS);
    world.voter = STANDBY;
    world.expected = mutant_active == MUTANT_NONE ? ASSENT_UNREACHABLE : ASSENT_OK;
    client_ask_map(&world.admin);
    sim_run_for(&rig.sim, SECOND_US);
    commit_block(world.block, LEDGER);
    world.watched = world.block->branch[LEDGER];
    return time_until(has_committed);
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
    assert_time(standby_stays_fit_us, 15000, 15000, MUTANT_STANDBY_SEEMS_SILENT);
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

static void the_order_of_commits_needs_no_question_after_the_decision(void **state)
{
    (void)state;
    assert_time(outer_commit_us, 40, 60, MUTANT_ORDER_NOT_ASKED_EARLY);
    assert_time(outer_commit_after_start_us, 40, 60, MUTANT_ORDER_DROPS_EARLY_QUESTION);
}

/* The measurement ends after 15 s. */
static void a_commit_waits_for_another_database_without_a_limit(void **state)
{
    (void)state;
    assert_time(wait_for_stuck_database_us, 15000, 15100, MUTANT_ORDER_TIMES_OUT);
}

static void a_successor_commits_nothing_at_an_old_primary(void **state)
{
    (void)state;
    assert_time(commit_at_old_primary_us, 15000, 15100, MUTANT_OWNER_ACCEPTS_OLD_SERVER);
}

static void a_successor_confirms_one_commit_while_another_waits(void **state)
{
    (void)state;
    assert_time(wait_for_waiting_successor_us, 0, 4000, MUTANT_ORDER_AWAITS_ALL_ORPHANS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_standby_stays_fit_during_its_inspections),
        cmocka_unit_test(an_inspection_does_not_delay_a_takeover),
        cmocka_unit_test(a_drain_begins_at_once_and_lasts_two_seconds),
        cmocka_unit_test(a_drain_ends_a_second_after_the_last_branch),
        cmocka_unit_test(the_order_of_commits_needs_no_question_after_the_decision),
        cmocka_unit_test(a_commit_waits_for_another_database_without_a_limit),
        cmocka_unit_test(a_successor_commits_nothing_at_an_old_primary),
        cmocka_unit_test(a_successor_confirms_one_commit_while_another_waits),
    };
    return cmocka_run_group_tests_name("pauses", tests, NULL, NULL);
}
