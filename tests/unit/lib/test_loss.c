/* The history of the map remembers which commits may have been discarded. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/cluster/loss.h"

#define FROM_MS UINT64_C(1800000000123)

static struct blob *with(struct blob *history, struct map_change change)
{
    struct blob *longer = map_history_add(history, &change);
    assert_true(longer->len <= MAP_HISTORY_BYTES_MAX);
    blob_unref(history);
    return longer;
}

static struct blob *restore_of(const struct bytes *prefix, int n)
{
    struct writer lines = {0};
    loss_write(&lines, prefix, n, FROM_MS);
    assert_true(map_text_is_loss(writer_view(&lines)));
    struct blob *history =
        with(NULL, (struct map_change){2, FROM_MS + 1, MAP_AGAIN, {""}, writer_view(&lines)});
    writer_free(&lines);
    return history;
}

/* Frees the history. */
static struct loss last_of(struct blob *history, size_t expected)
{
    const struct losses_recorded all = loss_read_all(blob_bytes(history));
    assert_int_equal(all.n, expected);
    const struct loss last = all.loss[all.n - 1];
    free(all.loss);
    blob_unref(history);
    return last;
}

static void a_prefix_can_have_any_bytes(void **state)
{
    const struct bytes prefix[] = {bytes_of_text(""), bytes_of("a'%41\n\0\xff", 8)};
    const struct loss loss = last_of(restore_of(prefix, 2), 2);
    (void)state;
    assert_true(loss.exact && loss.cause == LOSS_RESTORE);
    assert_int_equal(loss.from_ms, FROM_MS);
    assert_int_equal(loss.to_ms, FROM_MS + 1);
    assert_true(bytes_equal(bytes_of(loss.prefix, loss.prefix_len), prefix[1]));
}

static void the_record_and_the_stored_sentence_each_give_the_loss(void **state)
{
    const struct bytes prefix = bytes_of("a'%41\n\0\xff", 8);
    struct writer lines = {0};
    struct bytes sentence;
    (void)state;
    loss_write(&lines, &prefix, 1, FROM_MS);
    struct bytes rest = writer_view(&lines);
    assert_true(map_text_next_sentence(&rest, &sentence));
    const struct bytes text[] = {sentence, rest};
    assert_false(map_text_next_sentence(&rest, &sentence));
    for (int i = 0; i < 2; i++) {
        const struct map_change change = {.number = 2, .cause = MAP_AGAIN, .text = text[i]};
        const struct loss loss = last_of(with(NULL, change), 1);
        assert_true(loss.exact && loss.from_ms == FROM_MS);
        assert_true(bytes_equal(bytes_of(loss.prefix, loss.prefix_len), prefix));
    }
    writer_free(&lines);
}

static void prefixes_that_do_not_fit_are_widened(void **state)
{
    static const uint8_t zeros[KEY_BYTES_MAX];
    struct bytes prefix[100] = {bytes_of(zeros, sizeof zeros)};
    struct loss loss = last_of(restore_of(prefix, 1), 1);
    (void)state;
    assert_true(!loss.exact && loss_may_cover(&loss, prefix[0]));
    for (int i = 0; i < 100; i++)
        prefix[i] = bytes_of_text(i < 99 ? "shop/a" : "shop/b");
    loss = last_of(restore_of(prefix, 100), 1);
    assert_true(!loss.exact && loss_may_cover(&loss, prefix[99]));
    assert_false(loss_may_cover(&loss, bytes_of_text("other")));
}

static void a_rescue_and_a_failover_without_a_record_may_have_lost_anything(void **state)
{
    const struct map_change change[] = {{.number = MAP_ERA, .cause = MAP_ORDERED},
                                        {.number = 2, .cause = MAP_FAILOVER}};
    (void)state;
    for (int i = 0; i < 2; i++) {
        const struct loss loss = last_of(with(NULL, change[i]), 1);
        assert_int_equal(loss.cause, i == 0 ? LOSS_RESCUE : LOSS_FAILOVER);
        assert_true(!loss.exact && loss.from_ms == 0 && loss.prefix_len == 0);
    }
}

static void other_changes_do_not_push_a_loss_out_of_the_history(void **state)
{
    static const char text[MAP_CHANGE_TEXT_MAX] = "drops a replica";
    struct map_change change = {
        .number = 3, .cause = MAP_LOST, .text = bytes_of(text, sizeof text)};
    struct blob *history = restore_of(&(struct bytes){0}, 1);
    (void)state;
    for (; change.number < 100; change.number++)
        history = with(history, change);
    assert_int_equal(last_of(blob_ref(history), 1).from_ms, FROM_MS);
    for (change.cause = MAP_FAILOVER; change.number < 200; change.number++)
        history = with(history, change);
    assert_true(map_history_valid(blob_bytes(history)));
    blob_unref(history);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_prefix_can_have_any_bytes),
        cmocka_unit_test(the_record_and_the_stored_sentence_each_give_the_loss),
        cmocka_unit_test(prefixes_that_do_not_fit_are_widened),
        cmocka_unit_test(a_rescue_and_a_failover_without_a_record_may_have_lost_anything),
        cmocka_unit_test(other_changes_do_not_push_a_loss_out_of_the_history),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
