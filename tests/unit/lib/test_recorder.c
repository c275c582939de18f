/* lib/daemon/recorder and lib/protocol/activity: the bounds of the records, and their context. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/daemon/recorder/entries.h"
#include "lib/protocol/activity/attempts.h"

#define FLOOD 100000u
#define TRACE "-0123456789abcdef0123456789abcdef-00f1e2d3c4b5a697-"

static const struct node_role role = {.role = ROLE_PARTICIPANT};
static const struct driver driver = {.role = &role};
static struct recorder *r;
static uint64_t now_us;

static int setup(void **state)
{
    (void)state;
    now_us = 0;
    r = recorder_new(&driver, 2, 7);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    recorder_free(r);
    return 0;
}

static struct txid id(uint32_t n)
{
    return txid_make(1, 0, n);
}

static const struct entry *kept(uint32_t n)
{
    const struct txid txid = id(n);
    return entry_find(r, &txid);
}

static void label(uint32_t n, struct txn_context context)
{
    const struct txid txid = id(n);
    struct msg *m = context_message(&txid, &context);
    recorder_message(r, &(struct event){.from = addr_node(1), .msg = m});
    msg_unref(m);
}

static void prepare(uint32_t n)
{
    struct msg *m = msg_new(MSG_PREPARE, &(struct tx_head){.txid = id(n)});
    recorder_event(r, &(struct event){.kind = EVENT_MESSAGE, .now_us = now_us, .msg = m});
    msg_unref(m);
}

static void pass(uint64_t us)
{
    now_us += us;
    recorder_event(r, &(struct event){.kind = EVENT_TICK, .now_us = now_us});
}

static void vote(uint32_t n, assent_status status)
{
    struct effects effects;
    struct msg *m = msg_new(MSG_VOTE, &(struct tx_head){.txid = id(n)});
    m->vote.one_phase = true;
    m->vote.vote = (struct vote){status == ASSENT_OK ? VOTE_PREPARED : VOTE_ABORTED, 0, status};
    effects_init(&effects);
    effect_send(&effects, addr_node(1), m);
    recorder_effects(r, &(struct event){.kind = EVENT_TICK}, &effects);
    effects_free(&effects);
}

static void run(uint32_t n, uint64_t us, assent_status status)
{
    label(n, (struct txn_context){.label = "own"});
    prepare(n);
    pass(us);
    vote(n, status);
}

static size_t entries(void)
{
    const struct entry *x;
    size_t n = r->by_txid.n;
    TAILQ_FOREACH (x, &r->spare, link)
        n++;
    return n;
}

static void a_flood_of_aborts_displaces_only_aborts(void **state)
{
    (void)state;
    run(0, 2000000, ASSENT_OK);
    run(1, 10, ASSENT_OK);
    for (uint32_t n = 2; n <= FLOOD; n++)
        run(n, 10, ASSENT_CHECK_FAILED);
    assert_true(kept(0) != NULL && kept(1) != NULL && kept(2) == NULL && kept(FLOOD) != NULL);
    assert_in_range(entries(), 514, 515);
}

static void memory_is_bounded_when_all_lists_are_full(void **state)
{
    (void)state;
    static const uint64_t took_us[] = {10, 200000, 2000000};
    for (uint32_t n = 0; n < FLOOD; n++)
        run(n, took_us[n % 3], n % 2 == 0 ? ASSENT_OK : ASSENT_CONFLICT);
    for (uint32_t n = FLOOD; n < 2 * FLOOD; n++) {
        label(n, (struct txn_context){.label = "never ends"});
        prepare(n);
    }
    assert_non_null(kept(FLOOD));
    assert_in_range(entries(), 3072, 3073);
    assert_true(entries() * sizeof(struct entry) < 6000000);
}

static void a_late_or_malformed_context_is_ignored(void **state)
{
    (void)state;
    run(1, 10, ASSENT_OK);
    label(1, (struct txn_context){.label = "other"});
    assert_string_equal(kept(1)->activity.context.label, "own");
    label(2, (struct txn_context){.label = "\033[2J"});
    assert_null(kept(2));
}

static void a_commit_keeps_the_blocker_that_it_awaited_longest(void **state)
{
    (void)state;
    static const uint64_t waits_us[] = {1000, 9000, 2000};
    const struct txid waiter = id(9), longest = id(1);
    prepare(9);
    for (uint32_t n = 0; n < 3; n++) {
        const struct txid holder = id(n);
        recorder_blocked(r, &waiter, bytes_of_text("k"), &holder);
        pass(waits_us[n]);
    }
    vote(9, ASSENT_OK);
    const struct blocker b = blocker_of(r, kept(9));
    assert_true(txid_equal(&b.txid, &longest));
    assert_int_equal(b.age_ms, 9);
}

static void many_short_failures_outweigh_one_longer_one(void **state)
{
    (void)state;
    struct attempt_history h = {0};
    struct txn_context c;
    for (uint32_t n = 0; n < 5; n++) {
        attempt_history_add(&h, n * UINT64_C(10), 1, &c);
        h.last = (struct failed_attempt){id(n), n < 4 ? ASSENT_CONFLICT : ASSENT_MAP_CHANGED, 0};
    }
    attempt_history_add(&h, 70, 1, &c);
    assert_true(c.retries == 5 && c.retries_us == 70 && !c.takeover);
    assert_int_equal(c.costliest.status, ASSENT_CONFLICT);
}

static void traceparents_follow_the_standard(void **state)
{
    (void)state;
    static const char *const invalid[] = {
        "",
        "00",
        "ff" TRACE "01",
        "00" TRACE "1",
        "00" TRACE "0A",
        "00" TRACE "01-more",
        "01" TRACE "01.",
        "00-00000000000000000000000000000000-00f1e2d3c4b5a697-01"};
    struct traceparent p;
    char text[TRACEPARENT_TEXT];
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++)
        assert_false(traceparent_parse(invalid[i], &p));
    assert_true(traceparent_parse("01" TRACE "01-more", &p));
    assert_string_equal(traceparent_text(&p, text), "00" TRACE "01");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_flood_of_aborts_displaces_only_aborts),
        TEST(memory_is_bounded_when_all_lists_are_full),
        TEST(a_late_or_malformed_context_is_ignored),
        TEST(a_commit_keeps_the_blocker_that_it_awaited_longest),
        TEST(many_short_failures_outweigh_one_longer_one),
        TEST(traceparents_follow_the_standard),
    };
    return cmocka_run_group_tests_name("recorder", tests, NULL, NULL);
}
