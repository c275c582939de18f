/* The texts are spelled out, because stored maps have exactly these bytes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "lib/protocol/causes/stored_text.h"
#include "lib/system/utc.h"

#define T(text) bytes_of_text(text)

static void a_loss_has_its_time_and_prefix(void **state)
{
    struct bytes line = T("discards the commits since 2027-01-15T08:00:00.123Z to 'a%27%00/'");
    struct stored_loss loss;
    char text[128], time[UTC_TEXT];
    (void)state;
    assert_true(stored_loss(line, &loss) && loss.exact);
    assert_int_equal(loss.from_ms, UINT64_C(1800000000123));
    assert_true(bytes_equal(bytes_of(loss.prefix, loss.prefix_len), bytes_of("a'\0/", 4)));
    while (line.len-- > 0)
        assert_false(stored_loss(line, &loss));
    for (uint64_t ms = 0; ms < UINT64_C(4200000000000); ms += 80000017) { /* Each day to 2103. */
        snprintf(text, sizeof text, "discards some commits since %s to ''", utc_text(ms, time));
        assert_true(stored_loss(T(text), &loss) && !loss.exact);
        assert_int_equal(loss.from_ms, ms);
    }
}

static void the_lines_of_the_history_are_classified(void **state)
{
    const struct bytes removals = T("removes participant p10\nremoves key 0a0b0c0d... of client x");
    struct bytes rest;
    (void)state;
    assert_int_equal(stored_history_line(T("discards the commits"), NULL), HISTORY_LOSS);
    assert_int_equal(stored_history_line(T("full disk: p1"), NULL), HISTORY_FULL_DISK);
    assert_int_equal(stored_history_line(T("records that the failovers were reviewed"), NULL),
                     HISTORY_REVIEWED);
    assert_int_equal(stored_history_line(T("abandons the writes\nmore"), &rest), HISTORY_ABANDONED);
    assert_true(bytes_equal(rest, T("the writes")));
    assert_int_equal(stored_history_line(removals, NULL), HISTORY_OTHER);
    assert_true(stored_mentions(removals, "removes participant p10"));
    assert_false(stored_mentions(removals, "p1"));
}

static void comments_give_a_review_and_suspended_settings(void **state)
{
    struct stored_suspension s;
    uint32_t map;
    (void)state;
    assert_true(stored_review(
        T("# An operator reviewed the failovers under the cluster file of map 17."), &map));
    assert_int_equal(map, 17);
    assert_true(stored_suspension(T("# Unfinished: the next 'assent prefix' command restores "
                                    "prefix=612f majority=6,4,5, followers=9,\n"),
                                  &s));
    assert_true(bytes_equal(bytes_of(s.prefix, s.prefix_len), T("a/")));
    assert_true(s.members == 3 && s.member[0] == 6 && s.followers == 1 && s.follower[0] == 9);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_loss_has_its_time_and_prefix),
        cmocka_unit_test(the_lines_of_the_history_are_classified),
        cmocka_unit_test(comments_give_a_review_and_suspended_settings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
