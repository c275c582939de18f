/* participant/core/replication/roll: what a caller passes on to its two members, of three
 * coordinators. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/protocol/map.h"
#include "participant/core/core.h"

#define WALL_MS UINT64_C(1700000000000)
#define CALLER  11
#define FIRST   12
#define SECOND  13

#define ROLL_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static struct {
    struct participant *p;
    uint64_t now_us, stepped_ms;
    struct msg_roll last[SECOND + 1]; /* to each node */
    int calls;
} r;

static const struct participants both = {2, {FIRST, SECOND}};

static void step(struct event e)
{
    struct effects effects;
    const struct effect *effect;
    e.now_us = r.now_us;
    e.wall_ms = WALL_MS + r.stepped_ms + r.now_us / 1000;
    effects_init(&effects);
    participant_step(r.p, &e, &effects);
    TAILQ_FOREACH (effect, &effects, link) {
        if (effect->kind != EFFECT_SEND || !msg_is_of_roll(effect->msg->type))
            continue;
        r.last[effect->to.node] = effect->msg->roll;
        r.calls += effect->msg->type == MSG_ROLL_CALL;
    }
    effects_free(&effects);
}

static void receive(node_id from, enum msg_type type, struct msg_roll roll)
{
    struct msg *m = msg_new(type, NULL);
    m->roll = roll;
    step((struct event){.kind = EVENT_MESSAGE, .from = addr_node(from), .msg = m});
    msg_unref(m);
}

static void here(node_id member, uint64_t sent_us)
{
    receive(member, MSG_ROLL_HERE,
            (struct msg_roll){.lease = {.sent_us = sent_us, .ceiling = member}});
}

static void grant(node_id by, uint32_t lease_us, hlc_ts ceiling, struct participants to)
{
    receive(by, MSG_ROLL_LEASES,
            (struct msg_roll){{0, r.last[by].lease.sent_us, lease_us, ceiling}, to});
}

static void next_call(void)
{
    for (r.calls = 0; r.calls == 0; step((struct event){.kind = EVENT_TICK}))
        r.now_us = participant_deadline(r.p);
}

static void connect_to(node_id node)
{
    step((struct event){.kind = EVENT_PEER_UP, .peer = {node, 1}});
}

/* Both have answered a call. */
static int setup(void **state)
{
    (void)state;
    static const node_id peer[] = {1, 2, 3, FIRST, SECOND};
    const struct participant_config config = {.self = CALLER,
                                              .incarnation = 1,
                                              .coordinators = 3,
                                              .coordinator = {1, 2, 3},
                                              .members = both,
                                              .retention_ms = RETENTION_MS_DEFAULT,
                                              .lease_ms = LEASE_MS_DEFAULT};
    struct effects effects;
    memset(&r, 0, sizeof r);
    r.p = participant_new(&config, &(struct resource){0});
    effects_init(&effects);
    participant_start(r.p, ++r.now_us, WALL_MS, &effects);
    effects_free(&effects);
    for (size_t i = 0; i < sizeof peer / sizeof peer[0]; i++)
        connect_to(peer[i]);
    next_call();
    here(FIRST, 100);
    here(SECOND, 200);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    participant_free(r.p);
    return 0;
}

static void a_member_gets_the_least_of_what_was_granted_to_it(void **state)
{
    (void)state;
    assert_true(participants_equal(&r.last[3].nodes, &both));
    assert_int_equal(r.last[3].lease.ceiling, SECOND);
    grant(1, 900, 50, both);
    grant(2, 800, 60, both);
    grant(3, 700, 40, (struct participants){1, {SECOND}});
    next_call();
    assert_true(participants_equal(&r.last[FIRST].nodes, &(struct participants){2, {1, 2}}));
    assert_int_equal(r.last[FIRST].lease.lease_us, 800);
    assert_int_equal(r.last[FIRST].lease.ceiling, 50);
    assert_int_equal(r.last[SECOND].nodes.n, 3);
    assert_int_equal(r.last[SECOND].lease.sent_us, 200);
}

static void an_answer_after_the_roll_lengthens_no_lease(void **state)
{
    (void)state;
    here(FIRST, 150);
    grant(1, 900, 50, both);
    next_call();
    assert_int_equal(r.last[FIRST].lease.sent_us, 100);
}

static void leases_for_an_earlier_roll_do_not_count(void **state)
{
    (void)state;
    struct msg_roll late = r.last[1];
    late.lease.lease_us = 900;
    next_call();
    here(FIRST, 400);
    here(SECOND, 500);
    receive(1, MSG_ROLL_LEASES, late);
    next_call();
    assert_int_equal(r.last[FIRST].nodes.n, 0);
}

static void a_member_that_connects_anew_gets_nothing_from_before(void **state)
{
    (void)state;
    step((struct event){.kind = EVENT_PEER_DOWN, .peer = {.node = FIRST}});
    connect_to(FIRST);
    grant(1, 900, 50, both);
    next_call();
    assert_int_equal(r.last[FIRST].nodes.n, 0);
    assert_int_equal(r.last[SECOND].nodes.n, 1);
}

static uint64_t after_the_moment_ms(void)
{
    return (WALL_MS + r.stepped_ms + r.now_us / 1000 + 1) % (LEASE_ASK_US / 1000);
}

static void calls_keep_to_the_wall_clock_and_follow_a_step_of_it_slowly(void **state)
{
    (void)state;
    assert_in_range(after_the_moment_ms(), 0, 2);
    for (int steps = 0; steps < 3; steps++) {
        r.stepped_ms += 5000 + 70 * (uint64_t)steps;
        for (int round = 0; round < 20; round++) {
            uint64_t last_us = r.now_us;
            next_call();
            assert_in_range(r.now_us - last_us, LEASE_ASK_US - 10000, LEASE_ASK_US + 10000);
        }
        assert_in_range(after_the_moment_ms(), 0, 2);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ROLL_TEST(a_member_gets_the_least_of_what_was_granted_to_it),
        ROLL_TEST(an_answer_after_the_roll_lengthens_no_lease),
        ROLL_TEST(leases_for_an_earlier_roll_do_not_count),
        ROLL_TEST(a_member_that_connects_anew_gets_nothing_from_before),
        ROLL_TEST(calls_keep_to_the_wall_clock_and_follow_a_step_of_it_slowly),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
