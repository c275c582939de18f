/* lib/network/pings and lib/network/limiter. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/network/limiter.h"
#include "lib/network/pings.h"

#define WALL_MS 1700000000000u

/* A PING that comes back after so long, from a peer whose clock is so far ahead. */
static void ping(struct pings *p, struct peer *peer, uint32_t rtt_us, int32_t ahead_ms)
{
    struct msg_ping pong = {.token = pings_send(p, 1000000)};
    pong.wall_ms = WALL_MS + (uint64_t)ahead_ms;
    pings_hear(p, &pong, 1000000 + rtt_us * UINT64_C(1000), WALL_MS + rtt_us / 2000, peer);
}

static void the_round_trip_follows_faster_samples_at_once_and_slower_ones_slowly(void **state)
{
    (void)state;
    struct pings p = {0};
    struct peer peer = {0};
    ping(&p, &peer, 8000, 0);
    assert_int_equal(peer.rtt_us, 8000);
    ping(&p, &peer, 2000, 0);
    assert_int_equal(peer.rtt_us, 2000);
    ping(&p, &peer, 10000, 0);
    assert_int_equal(peer.rtt_us, 3000);
}

static void a_clock_is_read_from_samples_that_are_not_much_slower(void **state)
{
    (void)state;
    struct pings p = {0};
    struct peer peer = {0};
    ping(&p, &peer, 2000, 50);
    assert_int_equal(peer.clock_ahead_ms, 50);
    ping(&p, &peer, 90000, 400);
    assert_int_equal(peer.clock_ahead_ms, 50);
    ping(&p, &peer, 2000, 70);
    assert_int_equal(peer.clock_ahead_ms, 70);
}

static void a_step_of_the_own_clock_does_not_move_the_estimate(void **state)
{
    (void)state;
    struct pings p = {0};
    struct peer peer = {0};
    ping(&p, &peer, 2000, 50);
    assert_int_equal(pings_ahead_ms(&peer, 1003000000, WALL_MS + 1001), 50);
    assert_int_equal(pings_ahead_ms(&peer, 1003000000, WALL_MS + 61001), 50 - 60000);
}

static void a_slow_sample_that_contradicts_the_estimate_is_a_lower_bound(void **state)
{
    (void)state;
    struct pings p = {0};
    struct peer peer = {0};
    ping(&p, &peer, 2000, 60000);
    ping(&p, &peer, 400000, 0);
    assert_int_equal(peer.clock_ahead_ms, -200);
}

static void answers_to_no_ping_that_waits_tell_nothing(void **state)
{
    (void)state;
    struct pings p = {0};
    struct peer peer = {0};
    struct msg_ping pong = {.token = 0, .wall_ms = WALL_MS};
    pings_hear(&p, &pong, 5000, WALL_MS, &peer);
    pong.token = pings_send(&p, 1000) + 1;
    pings_hear(&p, &pong, 5000, WALL_MS, &peer);
    assert_int_equal(peer.rtt_us, 0);
    for (unsigned i = 0; i < PINGS_WAITING; i++)
        pings_send(&p, 1000);
    pong.token = 1; /* its place was taken */
    pings_hear(&p, &pong, 5000, WALL_MS, &peer);
    assert_int_equal(peer.rtt_us, 0);
    pong.token = 2;
    pings_hear(&p, &pong, 5000, WALL_MS, &peer);
    assert_int_equal(peer.rtt_us, 4);
    pings_hear(&p, &pong, 2000, WALL_MS, &peer); /* a second time */
    assert_int_equal(peer.rtt_us, 4);
}

static void of_many_lines_a_few_are_written_and_the_rest_is_counted(void **state)
{
    (void)state;
    struct limiter l = {0}, once = {.once = true};
    uint64_t skipped;
    unsigned written = 0;
    for (unsigned i = 0; i < LIMITED_LINES + 3; i++)
        written += limiter_pass(&l, 100 + i, &skipped);
    assert_int_equal(written, LIMITED_LINES);
    assert_int_equal(skipped, 0);
    assert_true(limiter_pass(&l, 100 + LIMITED_PERIOD_MS, &skipped));
    assert_int_equal(skipped, 3);
    assert_true(limiter_pass(&once, 100, &skipped));
    assert_false(limiter_pass(&once, 101, &skipped));
}

/* So many ticks, before each of which a roll vouches for the peer: the pings of these. */
static int vouched_ticks(struct pings *p, struct peer *peer, uint64_t *now_ms, int ticks)
{
    uint64_t before = p->sent;
    for (; ticks > 0; ticks--, *now_ms += PING_INTERVAL_MS) {
        assert_true(pings_vouch(p, *now_ms));
        if (pings_due(p, *now_ms, WALL_MS + *now_ms, 20))
            ping(p, peer, 2000, 0);
    }
    return (int)(p->sent - before);
}

static void pings_rest_while_rolls_vouch_and_no_clock_steps(void **state)
{
    (void)state;
    struct pings p = {0}, other;
    struct peer peer = {0};
    uint64_t now_ms = 5000;
    assert_int_equal(vouched_ticks(&p, &peer, &now_ms, 10), 4);
    assert_int_equal(vouched_ticks(&p, &peer, &now_ms, 200), 2);
    other = p;
    assert_true(pings_due(&other, now_ms + 1000, WALL_MS + now_ms + 1000, 0));
    other = p;
    assert_true(pings_due(&other, now_ms, WALL_MS + now_ms - 1000, 0));
    pings_compare(&p, &(struct msg_ping){.wall_ms = WALL_MS}, WALL_MS, &peer);
    assert_int_equal(vouched_ticks(&p, &peer, &now_ms, 1), 0);
    pings_compare(&p, &(struct msg_ping){.wall_ms = WALL_MS + 1000}, WALL_MS, &peer);
    assert_int_equal(vouched_ticks(&p, &peer, &now_ms, 1), 1);
}

static void no_roll_vouches_for_who_leaves_pings_unanswered(void **state)
{
    (void)state;
    struct pings p = {0};
    struct peer peer = {0};
    uint64_t now_ms = 5000;
    vouched_ticks(&p, &peer, &now_ms, 10);
    pings_send(&p, 1000);
    assert_true(pings_due(&p, now_ms, WALL_MS + now_ms, 0));
    pings_send(&p, 2000);
    assert_false(pings_vouch(&p, now_ms));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_round_trip_follows_faster_samples_at_once_and_slower_ones_slowly),
        cmocka_unit_test(a_clock_is_read_from_samples_that_are_not_much_slower),
        cmocka_unit_test(a_step_of_the_own_clock_does_not_move_the_estimate),
        cmocka_unit_test(a_slow_sample_that_contradicts_the_estimate_is_a_lower_bound),
        cmocka_unit_test(answers_to_no_ping_that_waits_tell_nothing),
        cmocka_unit_test(of_many_lines_a_few_are_written_and_the_rest_is_counted),
        cmocka_unit_test(pings_rest_while_rolls_vouch_and_no_clock_steps),
        cmocka_unit_test(no_roll_vouches_for_who_leaves_pings_unanswered),
    };
    return cmocka_run_group_tests_name("pings", tests, NULL, NULL);
}
