/* The texts are spelled out, because released versions write and search for exactly these bytes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "lib/protocol/msg.h"
#include "lib/protocol/causes/stored_text.h"
#include "lib/system/utc.h"

#define T(text) bytes_of_text(text)

static void a_detail_gives_the_cause_of_an_abort(void **state)
{
    static const struct {
        const char *detail;
        struct abort_cause cause;
    } all[] = {
        {"no node had ever seen it", {ABORT_NEVER_SEEN, 0, "", {0}}},
        {"the database took too long, and its work was cancelled", {ABORT_TOO_SLOW, 0, "", {0}}},
        {"statement 3: the database took too long, and its work was cancelled",
         {ABORT_TOO_SLOW, 3, "", {0}}},
        {"statement 2: its table is not known to be safe for combining",
         {ABORT_UNCOMBINABLE, 2, "", {0}}},
        {"statement 12: expected 1 row, found 0", {ABORT_OTHER, 12, "", {0}}},
        {"statement 4 returns several result sets, but only one is supported",
         {ABORT_OTHER, 4, "", {0}}},
        {"SQLSTATE 23505 in statement 7: duplicate key", {ABORT_OTHER, 7, "23505", {0}}},
        {"SQLSTATE P0001: statement 9: no node had ever seen it", {ABORT_OTHER, 0, "P0001", {0}}},
        {"statement 4294967296: too far", {0}},
        {"SQLSTATE 23", {0}},
        {"", {0}},
    };
    (void)state;
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        const struct abort_cause cause = released_abort_cause(T(all[i].detail));
        assert_int_equal(cause.kind, all[i].cause.kind);
        assert_int_equal(cause.op, all[i].cause.op);
        assert_string_equal(cause.sqlstate, all[i].cause.sqlstate);
    }
}

static void only_a_released_peer_has_its_text_read_and_gets_no_cause(void **state)
{
    const uint32_t released = UNDERSTANDS_ALL & ~UNDERSTANDS_CAUSES;
    (void)state;
    for (int vote = 0; vote < 2; vote++) {
        struct msg bare, *m = msg_new(vote ? MSG_VOTE : MSG_RESULT, NULL);
        const struct abort_cause *cause = vote ? &m->vote.cause : &m->result.cause;
        *(vote ? &m->vote.detail : &m->result.detail) = blob_new(T("statement 2: no"));
        msg_from_older(m, UNDERSTANDS_ALL);
        assert_int_equal(cause->op, 0);
        msg_from_older(m, released);
        assert_int_equal(cause->op, 2);
        assert_false(msg_for_older(m, UNDERSTANDS_ALL, &bare));
        assert_true(msg_for_older(m, released, &bare));
        assert_false(abort_cause_is_known(vote ? &bare.vote.cause : &bare.result.cause));
        msg_unref(m);
    }
}

static void a_refusal_shows_what_the_node_does_not_know(void **state)
{
    const struct bytes name = T("client 'x' is not in this node's cluster file; add it there");
    const struct bytes key = T("the key 0a... is not one that this node's cluster file gives to");
    (void)state;
    assert_int_equal(released_connect_cause(name), CONNECT_DISOWNED);
    assert_int_equal(released_connect_cause(key), CONNECT_DISOWNED);
    assert_int_equal(released_connect_cause(T("epoch differs")), CONNECT_REFUSED);
    assert_true(released_lacks_majority(T("the file:9: Unexpected key: writes")));
}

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
        cmocka_unit_test(a_detail_gives_the_cause_of_an_abort),
        cmocka_unit_test(only_a_released_peer_has_its_text_read_and_gets_no_cause),
        cmocka_unit_test(a_refusal_shows_what_the_node_does_not_know),
        cmocka_unit_test(a_loss_has_its_time_and_prefix),
        cmocka_unit_test(the_lines_of_the_history_are_classified),
        cmocka_unit_test(comments_give_a_review_and_suspended_settings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
