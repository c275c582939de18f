/* Addresses of a Redis: what is taken from each form, and what is none. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tools/sinks/redis_address.h"

static void every_part_is_taken_from_its_place(void **state)
{
    static const struct {
        const char *text;
        struct redis_address wanted;
    } row[] = {
        {"h", {.host = "h", .port = 6379}},
        {"h:1", {.host = "h", .port = 1}},
        {"redis://h", {.host = "h", .port = 6379}},
        {"redis://h:1/", {.host = "h", .port = 1}},
        {"redis://h:1/12", {.host = "h", .port = 1, .db = 12}},
        {"redis://:p@h", {.host = "h", .password = "p", .port = 6379}},
        {"redis://u:p%40%2f:x@h/2",
         {.host = "h", .user = "u", .password = "p@/:x", .port = 6379, .db = 2}},
        {"[::1]:7", {.host = "::1", .port = 7}},
        {"redis://[fe80::1]/3", {.host = "fe80::1", .port = 6379, .db = 3}},
    };
    (void)state;
    for (size_t i = 0; i < sizeof row / sizeof *row; i++) {
        struct redis_address a;
        const char *wrong = redis_address_read(row[i].text, &a);
        if (wrong != NULL)
            fail_msg("%s: %s", row[i].text, wrong);
        assert_string_equal(a.host, row[i].wanted.host);
        assert_string_equal(a.user, row[i].wanted.user);
        assert_string_equal(a.password, row[i].wanted.password);
        assert_int_equal(a.port, row[i].wanted.port);
        assert_int_equal(a.db, row[i].wanted.db);
    }
}

static void what_is_no_address_is_refused(void **state)
{
    static const char *const text[] = {
        "",
        ":1",
        "h:",
        "h:0",
        "h:65536",
        "h:1x",
        "[::1",
        "[::1]x",
        "redis://",
        "redis://u@h",
        "redis://h/x",
        "redis://h:1:2x",
        "redis:/",
        "rediss://h",
        "redis://u:%4@h",
        "redis://u:%00@h",
        "redis://u:1/2@h",
        "redis://u:1#2@h",
        "redis://u:1?2@h",
    };
    (void)state;
    for (size_t i = 0; i < sizeof text / sizeof *text; i++) {
        struct redis_address a;
        if (redis_address_read(text[i], &a) == NULL)
            fail_msg("'%s' is taken for %s port %d", text[i], a.host, a.port);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_part_is_taken_from_its_place),
        cmocka_unit_test(what_is_no_address_is_refused),
    };
    return cmocka_run_group_tests_name("redis_address", tests, NULL, NULL);
}
