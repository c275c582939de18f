/* Clients of one coordinator write one row in two simulated databases, which take random times. */
#define ASSENT_MUTANTS 1

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/mutant.h"
#include "lib/wire/ops_codec.h"
#include "tests/sim/databases/testbed.h"

enum { CLIENTS = 8, PAYMENTS = 5, SEEDS = 10 };
static constexpr uint64_t LOCK_TIMEOUT_US = SECOND_US;

enum mutant mutant_active;

static struct {
    struct client client;
    struct participants participants;
    struct blob *ops[SIDES];
    int sent, answered, committed;
} world;

struct statement {
    struct job *job;
    uint64_t until_us;
};

static void execute(void *arg)
{
    struct statement *s = arg;
    struct process *p = &bed.process[s->job->connection];
    const bool waits = !server_execute(p->server, p->id, s->job);
    if (waits && rig.sim.now_us < s->until_us) {
        testbed_after(1000, execute, s);
        return;
    }
    if (waits) {
        server_cancel(p->server, s->job);
        job_fail(s->job, ASSENT_CONFLICT, "the wait for a lock has timed out");
    }
    testbed_return(p, s->job);
    free(s);
}

static void submit(struct job *job)
{
    struct statement *s = xmalloc(sizeof *s);
    *s = (struct statement){job, rig.sim.now_us + LOCK_TIMEOUT_US};
    job->connection = ((const struct process *)backend_arg())->id;
    testbed_after(job->kind == JOB_RUN ? sim_between(&rig.sim, 100, 20'000) : 0, execute, s);
}

static void cut(struct job *)
{
}

static void warn(const char *event, const char *sentence)
{
    sim_say(&rig.sim, "%s: %s", event, sentence);
}

static void ends(struct process *p)
{
    server_end_sessions(p->server, p->id);
}

static void pay(void);

static void on_answer(struct call *call)
{
    world.answered++;
    world.committed += call->pursuit.status == ASSENT_OK;
    if (world.sent < CLIENTS * PAYMENTS)
        pay();
}

static void pay(void)
{
    const uint64_t ms = client_wall_ms(&world.client);
    const struct pursuit_config once = {.head.txid = txid_make(ms, 0, (uint64_t)++world.sent),
                                        .deadline_us = rig.sim.now_us + 30 * SECOND_US,
                                        .priority_ms = ms,
                                        .participants = &world.participants,
                                        .ops = world.ops};
    client_commit_encoded(&world.client, once, on_answer, NULL);
}

static bool all_are_answered(void)
{
    return world.answered == CLIENTS * PAYMENTS;
}

static struct blob *update(enum side side)
{
    const struct sql_key key = testbed_key(side, NULL);
    struct writer sql = {};
    sql_statement_write(&sql, bytes_of_text("UPDATE t SET n = 1 WHERE id = 7"), 1, NULL, 0);
    struct blob *ops = ops_encode(
        &(struct op){.kind = OP_SQL, .key = bytes_of_text(key.text), .value = writer_view(&sql)},
        1);
    writer_free(&sql);
    return ops;
}

static int commits_of(uint64_t seed)
{
    static const struct testbed_hooks hooks = {
        .backend = {.submit = submit, .cut = cut, .warn = warn}, .ends = ends};
    memset(&world, 0, sizeof world);
    rig_init(seed, NULL);
    testbed_open(&(struct layout){.coordinators = COORDINATORS,
                                  .seat = {FIRST_OWNER},
                                  .txid_skew_ms = 10'000,
                                  .retention_ms = 60'000},
                 &hooks, true);
    for (int i = 0; i < rig.cluster->nodes; i++)
        machine_start(rig_machine(rig.cluster->node[i].id));
    rig_add_client(&world.client, 0);
    client_start(&world.client);
    sim_run_for(&rig.sim, 3 * SECOND_US);
    world.participants = (struct participants){SIDES, {SHOP_NODE, FIRST_OWNER}};
    for (enum side side = 0; side < SIDES; side++)
        world.ops[side] = update(side);
    for (int i = 0; i < CLIENTS; i++)
        pay();
    assert_true(rig_await(120 * SECOND_US, all_are_answered));
    sim_run_for(&rig.sim, 2 * LOCK_TIMEOUT_US);
    assert_false(rig.sim.failed);
    testbed_close();
    for (enum side side = 0; side < SIDES; side++)
        blob_unref(world.ops[side]);
    return world.committed;
}

static void eight_clients_write_one_row_without_a_conflict(void **)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++)
        assert_int_equal(commits_of(seed), CLIENTS * PAYMENTS);
    mutant_active = MUTANT_SQL_OVERTAKES_IN_ROW;
    assert_true(commits_of(1) < CLIENTS * PAYMENTS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(eight_clients_write_one_row_without_a_conflict),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
