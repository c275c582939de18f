/* What a new owner makes of its predecessor's parts, in cases that random seeds rarely reach. */
#define ASSENT_MUTANTS 1

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/mutant.h"
#include "lib/protocol/sql/waits.h"
#include "lib/wire/ops_codec.h"
#include "tests/sim/databases/testbed.h"

#define STANDBY (FIRST_OWNER + 1)
#define MS      UINT64_C(1000)

enum mutant mutant_active;

static const struct sql_id caller = {"0123456789abcdef0123456789abcdef", "b0d1", 600000, false};

static struct {
    struct client client;
    uint64_t transactions;
    node_id stuck;        /* No commit of this participant reaches its server. */
    struct job *held;     /* The last of those commits. */
    uint64_t name_age_ms; /* The names of new branches are this old. */
    uint64_t divergences; /* The participants have logged this many. */
    int failing_lookups;  /* The server fails this many more lookups. */
    assent_status answer; /* The first final answer of the standby to a read. */
    struct txid txid;     /* This and the next two describe the last transaction. */
    struct participants participants;
    struct sql_name name;
    struct writer blobs; /* The operations of all transactions. */
} world;

static void answer(void *arg)
{
    struct job *job = arg;
    struct process *p = &bed.process[job->connection];
    if (job->kind == JOB_LOOKUP && world.failing_lookups > 0) {
        world.failing_lookups--;
        job_fail(job, ASSENT_UNREACHABLE, "the server is down");
    } else if (job->kind != JOB_SAMPLE) { /* No session waits for a lock. */
        server_execute(p->server, p->id, job);
    }
    testbed_return(p, job);
}

static void submit(struct job *job)
{
    job->connection = ((const struct process *)backend_arg())->id;
    if (job->kind == JOB_COMMIT && job->connection == world.stuck)
        world.held = job;
    else
        testbed_after(job->kind == JOB_SCAN && job->connection == STANDBY ? 50 * MS : 0, answer,
                      job);
}

static void cut(struct job *job)
{
    job_fail(job, ASSENT_UNREACHABLE, "the server does not answer");
    testbed_return(&bed.process[job->connection], job);
}

static void warn(const char *event, const char *sentence)
{
    world.divergences += strcmp(event, "database.diverged") == 0;
    sim_say(&rig.sim, "%s: %s", event, sentence);
}

static void ends(struct process *p)
{
    server_end_sessions(p->server, p->id);
}

static void stepped(struct process *p, const struct event *e, struct effects *effects)
{
    const struct effect *effect;
    (void)e;
    TAILQ_FOREACH (effect, effects, link)
        if (p->id == STANDBY && effect->kind == EFFECT_SEND &&
            effect->msg->type == MSG_READ_RESULT && world.answer == ASSENT_PENDING &&
            effect->msg->read_result.status != ASSENT_MAP_CHANGED)
            world.answer = effect->msg->read_result.status;
}

static void start(enum server_flavour flavour, enum mutant mutant)
{
    static const struct testbed_hooks hooks = {
        {.submit = submit, .cut = cut, .warn = warn}, ends, stepped};
    mutant_active = mutant;
    memset(&world, 0, sizeof world);
    world.answer = ASSENT_PENDING;
    rig_init(1, NULL);
    testbed_open(&(struct layout){.flavour[LEDGER] = flavour,
                                  .coordinators = COORDINATORS,
                                  .seat = {FIRST_OWNER, STANDBY},
                                  .txid_skew_ms = 1000,
                                  .retention_ms = 600000},
                 &hooks, true);
    for (int i = 0; i < rig.cluster->nodes; i++)
        machine_start(rig_machine(rig.cluster->node[i].id));
    rig_add_client(&world.client, 0);
    client_start(&world.client);
    sim_run_for(&rig.sim, 10 * SECOND_US);
}

static void tear_down(void)
{
    assert_false(rig.sim.failed);
    testbed_close();
    for (size_t i = 0; i < world.blobs.len / sizeof(struct blob *); i++)
        blob_unref(((struct blob **)world.blobs.data)[i]);
    writer_free(&world.blobs);
}

static uint64_t wall_ms(void)
{
    return machine_wall_ms(rig_machine(SHOP_NODE));
}

static void on_committed(struct call *call)
{
    assert_int_equal(call->pursuit.status, ASSENT_OK);
}

/* Commits a block in the ledger, and also in the shop if that is the first side. */
static void commit(enum side first, const struct sql_id *id)
{
    static struct blob *ops[SIDES];
    const struct txid branch =
        sql_branch_id(wall_ms() - world.name_age_ms, 0, ++world.transactions << 32);
    world.txid = txid_make(wall_ms(), 0, world.transactions);
    world.participants.n = 0;
    for (enum side side = first; side < SIDES; side++) {
        const node_id node = side == SHOP ? SHOP_NODE : FIRST_OWNER;
        const struct sql_key key = testbed_key(side, id);
        uint8_t value[SQL_BRANCH_VALUE_BYTES_MAX];
        struct blob **own = &ops[world.participants.n];
        world.participants.id[world.participants.n++] = node;
        world.name = sql_name_of(rig.cluster->id, node, &branch);
        server_prepare(&bed.server[side], world.name.text,
                       bed.server[side].flavour == SERVER_MARIADB, NULL);
        *own = ops_encode(&(struct op){.kind = OP_BRANCH,
                                       .key = bytes_of_text(key.text),
                                       .value = sql_branch_value(&branch, 0, value)},
                          1);
        writer_raw(&world.blobs, own, sizeof(struct blob *));
    }
    client_commit_encoded(&world.client,
                          (struct pursuit_config){.head.txid = world.txid,
                                                  .deadline_us = rig.sim.now_us + 5 * SECOND_US,
                                                  .priority_ms = wall_ms(),
                                                  .participants = &world.participants,
                                                  .ops = ops},
                          on_committed, NULL);
    sim_run_for(&rig.sim, SECOND_US / 2);
}

static uint64_t warnings(void)
{
    assert_int_equal(machine_status(rig_machine(STANDBY), "database_owner"), 1);
    return machine_status(rig_machine(STANDBY), "database_diverged");
}

static void ask_standby(void)
{
    const struct sql_key key = testbed_key(LEDGER, &caller);
    struct msg *m = msg_new(MSG_READ, NULL);
    m->read =
        (struct msg_read){.request = rig.sim.now_us, .timeout_ms = 1000, .level = READ_EVENTUAL};
    m->read.ops = ops_encode(&(struct op){.kind = OP_FINISHED,
                                          .key = bytes_of_text(key.text),
                                          .value = bytes_of(world.txid.b, TXID_BYTES)},
                             1);
    net_dial(&world.client.end, STANDBY);
    net_send(&world.client.end, addr_node(STANDBY), m);
    msg_unref(m);
}

/* The owner has written the rows of a PostgreSQL branch, but its commit has not arrived. */
static bool tells_truth_about_rollback(enum mutant mutant)
{
    struct job lookup = {.kind = JOB_LOOKUP, .as.lookup.id = caller};
    start(SERVER_POSTGRESQL, mutant);
    world.stuck = FIRST_OWNER;
    commit(SHOP, &caller);
    machine_crash(rig_machine(FIRST_OWNER), DISKS_LOSE_PROCESS);
    server_record(&bed.server[LEDGER], world.name.text,
                  sql_id_row(&caller, FIRST_OWNER, &world.txid));
    assert_true(server_finish(&bed.server[LEDGER], world.name.text, false));
    for (int i = 0; i < 1000; i++) {
        ask_standby();
        sim_run_for(&rig.sim, 10 * MS);
    }
    server_execute(&bed.server[LEDGER], STANDBY, &lookup);
    const bool is_true = world.answer == ASSENT_SQL_FAILED && warnings() == 1 &&
                         lookup.as.lookup.evidence.state == SQL_ID_ABSENT;
    tear_down();
    return is_true;
}

static void a_part_that_was_rolled_back_is_never_confirmed(void **state)
{
    (void)state;
    assert_true(tells_truth_about_rollback(MUTANT_NONE));
    assert_false(tells_truth_about_rollback(MUTANT_AUDIT_ANSWERS_EARLY));
    assert_false(tells_truth_about_rollback(MUTANT_AUDIT_TRUSTS_BRANCH_ROW));
    assert_false(tells_truth_about_rollback(MUTANT_AUDIT_KEEPS_ID_ROW));
}

static assent_status answer_after_failed_lookups(enum mutant mutant)
{
    start(SERVER_POSTGRESQL, mutant);
    commit(SHOP, &caller);
    machine_crash(rig_machine(FIRST_OWNER), DISKS_LOSE_PROCESS);
    sim_run_for(&rig.sim, 10 * SECOND_US);
    world.failing_lookups = 3;
    for (int i = 0; i < 10; i++) {
        ask_standby();
        sim_run_for(&rig.sim, 100 * MS);
    }
    assert_int_equal(world.failing_lookups, 0);
    tear_down();
    return world.answer;
}

static void an_inherited_part_is_pending_while_its_database_is_down(void **state)
{
    (void)state;
    assert_int_equal(answer_after_failed_lookups(MUTANT_NONE), ASSENT_OK);
    assert_int_equal(answer_after_failed_lookups(MUTANT_FAILED_LOOKUP_IS_A_LOSS), ASSENT_UNKNOWN);
}

/* One participant cannot finish a transaction for 80 s, while the ledger commits others. The
 * coordinators then restart, and forget who has acknowledged it. */
static uint64_t warnings_after_long_wait(node_id stuck, enum mutant mutant)
{
    start(SERVER_MARIADB, mutant);
    commit(LEDGER, NULL);
    world.stuck = stuck;
    commit(SHOP, NULL);
    const struct sql_name name = world.name;
    for (int i = 0; i < 4 && stuck == SHOP_NODE; i++) {
        sim_run_for(&rig.sim, 20 * SECOND_US);
        commit(LEDGER, NULL);
    }
    sim_run_for(&rig.sim, 3 * SECOND_US);
    machine_crash(rig_machine(FIRST_OWNER), DISKS_LOSE_PROCESS);
    server_finish(&bed.server[LEDGER], name.text, false);
    for (node_id id = 1; id <= COORDINATORS; id++)
        machine_crash(rig_machine(id), DISKS_LOSE_PROCESS);
    sim_run_for(&rig.sim, SECOND_US);
    for (node_id id = 1; id <= COORDINATORS; id++)
        machine_start(rig_machine(id));
    sim_run_for(&rig.sim, 15 * SECOND_US);
    const uint64_t n = warnings();
    tear_down();
    return n;
}

static void a_deleted_row_is_not_taken_for_a_rollback(void **state)
{
    (void)state;
    assert_int_equal(warnings_after_long_wait(SHOP_NODE, MUTANT_NONE), 0);
    assert_int_equal(warnings_after_long_wait(SHOP_NODE, MUTANT_AUDIT_IGNORES_PRUNING), 1);
    assert_int_equal(warnings_after_long_wait(FIRST_OWNER, MUTANT_NONE), 1);
}

/* Returns for how many milliseconds the orphan stays prepared. It ends the run. */
static uint64_t ms_until_rolled_back(struct txid id)
{
    const uint64_t began_us = rig.sim.now_us;
    server_prepare(&bed.server[LEDGER], sql_name_of(rig.cluster->id, FIRST_OWNER, &id).text, false,
                   NULL);
    while (bed.server[LEDGER].prepared > 0 && rig.sim.now_us < began_us + 60 * SECOND_US)
        sim_run_for(&rig.sim, 10 * MS);
    const uint64_t ms = (rig.sim.now_us - began_us) / MS;
    tear_down();
    return ms;
}

/* No map can fence the name before its time has come, and by then it is listed. */
static uint64_t future_name_ms(enum mutant mutant)
{
    start(SERVER_POSTGRESQL, mutant);
    machine_crash(rig_machine(FIRST_OWNER), DISKS_LOSE_PROCESS);
    return ms_until_rolled_back(txid_make(wall_ms() + 10000, 0, 1));
}

static void an_open_question_is_repeated_although_its_orphan_is_listed(void **state)
{
    (void)state;
    assert_in_range(future_name_ms(MUTANT_NONE), 10000, 13000);
    assert_not_in_range(future_name_ms(MUTANT_OPEN_QUESTION_WAITS), 10000, 13000);
}

/* All participants have been down for this long when the branch is found. */
static uint64_t abandoned_branch_ms(uint64_t down_us, enum mutant mutant)
{
    start(SERVER_POSTGRESQL, mutant);
    const struct txid id = sql_branch_id(wall_ms(), 10000, 1);
    machine_crash(rig_machine(STANDBY), DISKS_LOSE_PROCESS);
    machine_crash(rig_machine(FIRST_OWNER), DISKS_LOSE_PROCESS);
    sim_run_for(&rig.sim, down_us);
    machine_start(rig_machine(FIRST_OWNER));
    return ms_until_rolled_back(id);
}

static void only_a_branch_that_is_long_overdue_gets_a_short_timeout(void **state)
{
    (void)state;
    assert_in_range(abandoned_branch_ms(30 * SECOND_US, MUTANT_NONE), 2000, 4500);
    assert_in_range(abandoned_branch_ms(30 * SECOND_US, MUTANT_OVERDUE_BRANCH_WAITS), 10000, 12500);
    assert_in_range(abandoned_branch_ms(5 * SECOND_US, MUTANT_NONE), 10000, 12500);
}

static uint64_t warnings_about_wrong_database(enum mutant mutant)
{
    start(SERVER_POSTGRESQL, mutant);
    const struct txid id = sql_branch_id(wall_ms(), 2000, 1);
    const struct sql_name name = sql_name_of(rig.cluster->id, FIRST_OWNER, &id);
    server_prepare(&bed.server[LEDGER], name.text, false, NULL);
    server_txn(&bed.server[LEDGER], name.text)->elsewhere = true;
    sim_run_for(&rig.sim, 5 * SECOND_US);
    const uint64_t before = machine_status(rig_machine(FIRST_OWNER), "database_warnings");
    machine_crash(rig_machine(FIRST_OWNER), DISKS_LOSE_PROCESS);
    sim_run_for(&rig.sim, 15 * SECOND_US);
    const uint64_t after = machine_status(rig_machine(STANDBY), "database_warnings");
    assert_int_equal(before, 1);
    assert_int_equal(bed.server[LEDGER].prepared, 1);
    tear_down();
    return after;
}

static void a_new_owner_warns_of_a_branch_in_the_wrong_database(void **state)
{
    (void)state;
    assert_int_equal(warnings_about_wrong_database(MUTANT_NONE), 1);
    assert_int_equal(warnings_about_wrong_database(MUTANT_HEIR_IGNORES_ELSEWHERE), 0);
}

static void ignore_answer(struct call *call)
{
    (void)call;
}

/* The block reports its branch for ten seconds, and then falls silent. */
static uint64_t reported_branch_ms(enum mutant mutant)
{
    start(SERVER_POSTGRESQL, mutant);
    const uint64_t began_us = rig.sim.now_us;
    const struct txid id = sql_branch_id(wall_ms(), 2000, 1);
    const struct sql_key key = testbed_key(LEDGER, NULL);
    const struct waits_report report = {.block = txid_make(wall_ms(), WAITS_BLOCK_ROUTE, 1),
                                        .branch = sql_name_of(rig.cluster->id, FIRST_OWNER, &id)};
    struct writer value = {0};
    waits_report_write(&value, &report);
    const struct op op = {
        .kind = OP_WAITS, .key = bytes_of_text(key.text), .value = writer_view(&value)};
    server_prepare(&bed.server[LEDGER], report.branch.text, false, NULL);
    for (int second = 0; bed.server[LEDGER].prepared > 0 && second < 60; second++) {
        if (second < 10)
            client_read(&world.client, ops_encode(&op, 1),
                        &(struct client_reading){.level = READ_EVENTUAL, .node = FIRST_OWNER},
                        SECOND_US, ignore_answer, NULL);
        sim_run_for(&rig.sim, SECOND_US);
    }
    const uint64_t ms = (rig.sim.now_us - began_us) / MS;
    writer_free(&value);
    tear_down();
    return ms;
}

static void a_branch_lasts_while_its_block_reports_it(void **state)
{
    (void)state;
    assert_in_range(reported_branch_ms(MUTANT_NONE), 10000, 15000);
    assert_in_range(reported_branch_ms(MUTANT_REPORTED_BRANCH_TIMES_OUT), 2000, 5000);
}

/* The branch's name is so old that a sweep may delete its row, so its commit has no proof. Returns
 * the warnings of the former owner, which finds that its successor has committed the branch. */
static uint64_t warnings_of_former_owner(enum mutant mutant)
{
    start(SERVER_MARIADB, mutant);
    for (int i = 0; i < 3; i++) {
        sim_run_for(&rig.sim, 70 * SECOND_US);
        commit(LEDGER, NULL);
    }
    sim_run_for(&rig.sim, 5 * SECOND_US);
    world.name_age_ms = 200000;
    world.stuck = FIRST_OWNER;
    commit(LEDGER, NULL);
    machine_pause(rig_machine(FIRST_OWNER), rig.sim.now_us + 4 * SECOND_US);
    net_pause(&rig_machine(FIRST_OWNER)->end, true);
    sim_run_for(&rig.sim, 3900 * MS);
    assert_int_equal(server_txn(&bed.server[LEDGER], world.name.text)->state, IS_COMMITTED);
    answer(world.held);
    net_pause(&rig_machine(FIRST_OWNER)->end, false);
    sim_run_for(&rig.sim, 2 * SECOND_US);
    tear_down();
    return world.divergences;
}

static void a_former_owner_does_not_report_the_commit_of_its_successor(void **state)
{
    (void)state;
    assert_int_equal(warnings_of_former_owner(MUTANT_NONE), 0);
    assert_int_equal(warnings_of_former_owner(MUTANT_STANDBY_REPORTS_MIXED), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_part_that_was_rolled_back_is_never_confirmed),
        cmocka_unit_test(an_inherited_part_is_pending_while_its_database_is_down),
        cmocka_unit_test(a_deleted_row_is_not_taken_for_a_rollback),
        cmocka_unit_test(an_open_question_is_repeated_although_its_orphan_is_listed),
        cmocka_unit_test(only_a_branch_that_is_long_overdue_gets_a_short_timeout),
        cmocka_unit_test(a_new_owner_warns_of_a_branch_in_the_wrong_database),
        cmocka_unit_test(a_former_owner_does_not_report_the_commit_of_its_successor),
        cmocka_unit_test(a_branch_lasts_while_its_block_reports_it),
    };
    return cmocka_run_group_tests_name("successor", tests, NULL, NULL);
}
