/* lib/daemon/outdated: a node's status names a refused program for five minutes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/daemon/outdated.h"

static constexpr uint64_t MINUTE_US = 60'000'000;

static void assert_status(const struct outdated *o, uint64_t now_us, const char *wanted)
{
    struct writer text = {};
    outdated_status(o, now_us, &text);
    writer_u8(&text, 0);
    assert_string_equal((const char *)text.data, wanted);
    writer_free(&text);
}

static void each_refusal_is_shown_until_it_is_five_minutes_old(void **)
{
    struct outdated o = {};
    assert_status(&o, 0, "");
    outdated_note_client(&o, &(struct client_name){"app"}, MINUTE_US);
    outdated_note_package(&o, bytes_of_text("assent-go"), &(struct client_name){"web"},
                          2 * MINUTE_US);
    assert_status(&o, 2 * MINUTE_US,
                  "outdated.client 60000 client 'app'\n"
                  "outdated.package 0 package 'assent-go' at the gateway 'web'\n");
    assert_status(&o, 6 * MINUTE_US,
                  "outdated.package 240000 package 'assent-go' at the gateway 'web'\n");
    assert_status(&o, 7 * MINUTE_US, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_refusal_is_shown_until_it_is_five_minutes_old)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
