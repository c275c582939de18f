/* lib/daemon/figures: what a node counts for monitoring. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/protocol/hlc.h"
#include "lib/daemon/figures.h"

#define SECOND UINT64_C(1000000)

static struct figures figures;

static int fresh(void **state)
{
    (void)state;
    memset(&figures, 0, sizeof figures);
    return 0;
}

static bool says(enum role role, uint64_t now_us, const char *part)
{
    struct writer text = {0};
    figures_say(&figures, role, now_us, &text);
    writer_u8(&text, 0);
    bool found = strstr((const char *)text.data, part) != NULL;
    writer_free(&text);
    return found;
}

static void led(assent_status status, uint32_t total_us, uint32_t floor_us, uint64_t now_us)
{
    struct msg *m = msg_new(MSG_RESULT, NULL);
    m->result = (struct msg_result){.status = status,
                                    .total_us = total_us,
                                    .quorum_us = 7,
                                    .participants = {2, {4, 5}},
                                    .breakdown = {{50, 1, 2}, {10, 20, 30}}};
    figures_result(&figures, m, floor_us, now_us);
    msg_unref(m);
}

static void answered(assent_status status, const char *detail)
{
    struct msg *m = msg_new(MSG_RESULT, NULL);
    m->result.status = status;
    m->result.detail = detail == NULL ? NULL : blob_new(bytes_of_text(detail));
    figures_result(&figures, m, 0, SECOND);
    msg_unref(m);
}

static void a_transaction_counts_once_however_often_it_is_asked_for(void **state)
{
    (void)state;
    led(ASSENT_OK, 100, 0, SECOND);
    answered(ASSENT_OK, NULL);
    led(ASSENT_CONFLICT, 100, 0, SECOND);
    answered(ASSENT_CONFLICT, NULL);
    answered(ASSENT_OVERLOADED, "refused");
    answered(ASSENT_RECOVERED, "no node had ever seen it");
    answered(ASSENT_PENDING, NULL);
    assert_true(says(ROLE_COORDINATOR, SECOND,
                     "unknown 1\nended.OK 1\nended.CONFLICT 1\nended.OVERLOADED 1\ntook.all 100 "));
}

static void a_bucket_includes_its_bound_and_the_last_has_no_bound(void **state)
{
    (void)state;
    led(ASSENT_OK, 100, 500, SECOND);
    led(ASSENT_OK, 101, 1, SECOND);
    led(ASSENT_OK, 10000001, 1, SECOND);
    assert_true(says(ROLE_COORDINATOR, SECOND, "all 10000202 1 1 0 0 0 0 0 0 0 0 0 0 0 0 0 0 1\n"));
    assert_true(says(ROLE_COORDINATOR, SECOND, "ss 10000100 2 0 0 0 0 0 0 0 0 0 0 0 0 0 0 1 0\n"));
    assert_true(says(ROLE_COORDINATOR, SECOND, "votes.4 3 150 3 6\nvotes.5 3 30 60 90\n"));
}

static void the_commit_farthest_above_its_floor_is_kept_for_five_minutes(void **state)
{
    (void)state;
    led(ASSENT_OK, 900, 100, SECOND);
    led(ASSENT_OK, 5000, 4900, 2 * SECOND);
    assert_true(says(ROLE_COORDINATOR, 299 * SECOND, " 298000 5 900 800 10 20 30 7\n"));
    assert_false(says(ROLE_COORDINATOR, 300 * SECOND, "slow."));
    led(ASSENT_OK, 200, 100, 301 * SECOND);
    assert_true(says(ROLE_COORDINATOR, 301 * SECOND, " 0 5 200 100 "));
}

static void the_lag_of_feeds_is_the_greatest_of_the_last_minute(void **state)
{
    (void)state;
    assert_false(says(ROLE_PARTICIPANT, SECOND, "feed_lag_ms"));
    figures_feed(&figures, hlc_from_ms(1000), 9000, SECOND);
    figures_feed(&figures, 0, 9000, SECOND);
    figures_feed(&figures, hlc_from_ms(38000), 38005, 30 * SECOND);
    assert_true(says(ROLE_PARTICIPANT, 59 * SECOND, "feed_lag_ms 8000\n"));
    assert_true(says(ROLE_PARTICIPANT, 60 * SECOND, "feed_lag_ms 5\n"));
    assert_false(says(ROLE_PARTICIPANT, 90 * SECOND, "feed_lag_ms"));
}

static void a_slow_sync_counts_once_and_for_at_most_five_minutes(void **state)
{
    (void)state;
    struct msg *m = msg_new(MSG_VOTE, NULL);
    m->head.home.node = 1;
    m->vote.sync_us = 9000;
    figures_vote(&figures, m, 1, SECOND);
    figures_vote(&figures, m, 2, SECOND);
    m->vote.sync_us = 5;
    figures_vote(&figures, m, 1, 200 * SECOND);
    assert_true(says(ROLE_PARTICIPANT, 299 * SECOND, "votes 2\nrecent_votes_sync_us 9005\n"));
    figures_vote(&figures, m, 1, 300 * SECOND);
    assert_true(says(ROLE_PARTICIPANT, 300 * SECOND, "votes 2\nrecent_votes_sync_us 10\n"));
    assert_true(says(ROLE_PARTICIPANT, 600 * SECOND, "votes 0\nrecent_votes_sync_us 0\n"));
    msg_unref(m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_transaction_counts_once_however_often_it_is_asked_for, fresh),
        cmocka_unit_test_setup(a_bucket_includes_its_bound_and_the_last_has_no_bound, fresh),
        cmocka_unit_test_setup(the_commit_farthest_above_its_floor_is_kept_for_five_minutes, fresh),
        cmocka_unit_test_setup(the_lag_of_feeds_is_the_greatest_of_the_last_minute, fresh),
        cmocka_unit_test_setup(a_slow_sync_counts_once_and_for_at_most_five_minutes, fresh),
    };
    return cmocka_run_group_tests_name("figures", tests, NULL, NULL);
}
