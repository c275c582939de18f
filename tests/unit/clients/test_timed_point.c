/* clients/c/point/requester: a point that contains a whole second of each server's clock. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "clients/c/point/requester.h"

/* Both databases answer the round, with these readings of their clocks. */
static void answer(struct requester *r, uint64_t first_ms, uint64_t second_ms, const char *position)
{
    for (size_t i = 0; i < r->n; i++) {
        struct writer w = {0};
        point_report_write(&w, &(struct point_report){.token = 1,
                                                      .position = bytes_of_text(position),
                                                      .server_ms = i == 0 ? first_ms : second_ms});
        requester_reply(r, i, ASSENT_OK, writer_view(&w), "");
        writer_free(&w);
    }
    requester_advance(r, r->round_us, 1);
}

static struct requester marked(void)
{
    struct requester r = {.n = 2, .marks = true, .timed = true};
    r.member = xcalloc(r.n, sizeof *r.member);
    requester_begin(&r, 0);
    while (r.step != POINT_POSITION)
        answer(&r, 0, 0, "");
    return r;
}

static void the_mark_stays_until_the_slowest_clock_has_passed_its_second(void **state)
{
    struct requester r = marked();
    (void)state;
    answer(&r, 5999, 70000, "early");
    assert_int_equal(r.round_us, 2000000);
    answer(&r, 8000, 71999, "late");
    assert_int_equal(r.step, POINT_POSITION);
    answer(&r, 8001, 72000, "late");
    assert_int_equal(r.step, POINT_PASS);
    assert_int_equal(r.member[0].second_ms, 6000);
    assert_int_equal(r.member[1].second_ms, 71000);
    assert_true(bytes_equal(blob_bytes(r.member[0].position), bytes_of_text("early")));
    requester_free(&r);
}

static void a_clock_that_goes_back_or_is_not_reported_gives_no_point(void **state)
{
    (void)state;
    for (uint64_t ms = 0; ms < 2; ms++) {
        struct requester r = marked();
        answer(&r, 5000, 5000, "");
        answer(&r, 7000, ms, "");
        assert_int_equal(r.status, ASSENT_NO_POINT);
        assert_int_equal(r.final, ms == 0);
        requester_free(&r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_mark_stays_until_the_slowest_clock_has_passed_its_second),
        cmocka_unit_test(a_clock_that_goes_back_or_is_not_reported_gives_no_point),
    };
    return cmocka_run_group_tests_name("timed point", tests, NULL, NULL);
}
