/* A queue with a fixed number of clients, each of which returns as soon as it has been served. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/protocol/admission/bottleneck.h"

/* A turn takes 50 ms, and the timeout is ten seconds. */
static bool refuses(int clients, bool holds_locks)
{
    struct bottleneck b = {0};
    uint64_t now_us = 10000000;
    for (int i = 0; i < clients + 200; i++) {
        if (i >= clients)
            bottleneck_departs(&b, DEPARTS_STARTED, 1, now_us += 50000);
        if (!bottleneck_arrives(&b, (struct time_limit){now_us, now_us + 10000000, holds_locks},
                                now_us))
            return true;
    }
    return false;
}

static void a_long_queue_is_an_overload_only_if_its_requests_hold_locks(void **state)
{
    (void)state;
    assert_false(refuses(100, false));
    assert_false(refuses(40, true));
    assert_true(refuses(100, true));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_long_queue_is_an_overload_only_if_its_requests_hold_locks)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
