/* In the simulator, a transaction reads a key that another client writes all the time, at a
 * participant whose clock is ahead. Each write is then later than a snapshot by any other clock. */
#define ASSENT_MUTANTS 1

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "clients/c/list.h"
#include "clients/c/txn/look.h"
#include "lib/base/mutant.h"
#include "lib/wire/ops_codec.h"
#include "tests/sim/rig.h"

static constexpr uint64_t SECOND_US = 1'000'000;
static constexpr uint64_t WRITE_EVERY_US = 40'000;
static constexpr int ATTEMPTS_MAX = 20;
static const char cold[] = "p1/cold", hot[] = "p2/hot";

enum mutant mutant_active;

static struct {
    struct client reader, writer;
    struct sim_timer next_write;
    assent_txn *write;
    int writes;
    bool is_done;
    assent_status status;
    assent_list *list;
} world;

static void write_hot_key(void *);

static void on_written(struct call *call)
{
    world.writes += call->pursuit.status == ASSENT_OK;
    rig_after(&world.next_write, WRITE_EVERY_US, write_hot_key, NULL);
}

static void write_hot_key(void *)
{
    assent_txn_free(world.write);
    world.write = txn_new(NULL, client_view(&world.writer));
    assent_put(world.write, hot, strlen(hot), "x", 1);
    client_commit(&world.writer, world.write, SECOND_US, on_written, NULL);
}

static void on_done(struct call *call)
{
    world.is_done = true;
    world.status = call->kind == CALL_READ ? call->read.status : call->pursuit.status;
    if (call->kind != CALL_READ || world.status != ASSENT_OK)
        return;
    world.status = list_new(call->read.results, &world.list);
    if (world.status == ASSENT_OK)
        list_describe(world.list, &(assent_read_info){.ts = call->read.ts});
}

static assent_status await_call(void)
{
    world.is_done = false;
    world.list = NULL;
    while (!world.is_done && !rig.sim.failed)
        sim_run_for(&rig.sim, 100);
    return world.status;
}

static assent_status read_key(const struct op *op, struct client_reading how)
{
    client_read(&world.reader, ops_encode(op, 1), &how, SECOND_US, on_done, NULL);
    return await_call();
}

static void look_at(assent_txn *t, const char *key)
{
    const struct op op = {.kind = OP_READ_KEY, .key = bytes_of_text(key)};
    struct look look;
    assent_list *list;
    assert_int_equal(look_open(&look, t, &op, client_now(&world.reader)), ASSENT_OK);
    const bool is_first = look.options.level == ASSENT_SESSION;
    const assent_status status =
        read_key(&look.op,
                 (struct client_reading){.level = is_first ? READ_SESSION : READ_SNAPSHOT,
                                         .at = is_first ? look.session.ts : look.options.snapshot});
    look_close(&look, look_answer(&look, status, world.list, ""), &list);
    assent_list_free(list);
}

/* Returns the number of attempts. After a failed one, assent_run() reads at the participant that
 * has refused it, and so hears that participant's clock. */
static int attempts_to_commit(bool hears_clock)
{
    for (int attempts = 1; attempts < ATTEMPTS_MAX; attempts++) {
        assent_txn *t = txn_new(NULL, client_view(&world.reader));
        look_at(t, cold);
        look_at(t, hot);
        assent_put(t, cold, strlen(cold), "y", 1);
        client_commit(&world.reader, t, SECOND_US, on_done, NULL);
        const assent_status status = await_call();
        assent_txn_free(t);
        if (status == ASSENT_OK)
            return attempts;
        sim_run_for(&rig.sim, sim_between(&rig.sim, 1000, WRITE_EVERY_US));
        if (hears_clock)
            read_key(&(struct op){.kind = OP_READ_KEY, .key = bytes_of_text(hot)},
                     (struct client_reading){.level = READ_EVENTUAL});
        if (hears_clock)
            assent_list_free(world.list);
    }
    return ATTEMPTS_MAX;
}

static int run(uint64_t seed, bool hears_clock)
{
    memset(&world, 0, sizeof world);
    rig_init(seed, NULL);
    sim_config_calm(&rig.config);
    rig.config.coordinators = 3;
    rig_open(sim_config_cluster(&rig.config));
    rig_participant(2)->wall_offset_ms = 800;
    rig_start_machines();
    rig_start_client(&world.reader, 0);
    rig_start_client(&world.writer, 0);
    sim_run_for(&rig.sim, 2 * SECOND_US);
    write_hot_key(NULL);
    sim_run_for(&rig.sim, SECOND_US);
    const int attempts = attempts_to_commit(hears_clock);
    assert_false(rig.sim.failed);
    assert_true(world.writes > 10);
    rig_close(0);
    assent_txn_free(world.write);
    return attempts;
}

static void a_transaction_gets_past_a_hot_key(void **)
{
    for (uint64_t seed = 1; seed <= 5; seed++)
        assert_in_range(run(seed, true), 2, 4);
    assert_int_equal(run(1, false), ATTEMPTS_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_transaction_gets_past_a_hot_key)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
