/* The history of the map remembers abandoned writes until they are reviewed. */
#include "tests/unit/clients/night_fixture.h"

#include "lib/cluster/abandoned.h"

struct story {
    struct cluster *both, *only_p2;
    struct map *map;
};

/* Moves on to a map that brings this file, unless that is NULL. */
static void change(struct story *s, const struct cluster *next, struct bytes file)
{
    char lines[MAP_CHANGE_TEXT_MAX];
    struct map *after = next == NULL ? map_copy(s->map) : cluster_map(next);
    memset(lines, 'x', sizeof lines);
    after->number = s->map->number + 1;
    if (next != NULL) {
        after->described = after->number;
        after->text = blob_new(file);
    }
    const struct map_change entry = {.number = after->number,
                                     .text = bytes_of(lines, sizeof lines)};
    blob_unref(after->history);
    after->history = abandoned_history_add(s->map->described == 0 ? s->both : s->only_p2, next,
                                           s->map, after, entry);
    assert_true(map_history_valid(blob_bytes(after->history)));
    map_free(s->map);
    s->map = after;
}

static void begin(struct story *s, hlc_ts apart)
{
    *s = (struct story){cluster_with(0, "p1, p2"), cluster_with(0, "p2"), NULL};
    s->map = cluster_map(s->both);
    s->map->placement[0].replica[0] =
        (struct map_replica){.node = P1, .ts = hlc_from_ms(1000), .apart = apart};
    change(s, s->only_p2, bytes_of_text("a file without a final line feed"));
}

static void end(struct story *s)
{
    map_free(s->map);
    cluster_free(s->both);
    cluster_free(s->only_p2);
}

static void an_ordinary_removal_abandons_nothing(void **state)
{
    struct story s;
    struct bytes writes;
    (void)state;
    begin(&s, 0);
    assert_false(abandoned_find(s.map->history, &writes));
    end(&s);
}

static void the_record_outlasts_the_history_until_the_review(void **state)
{
    static const char wanted[] = "the writes of p1 to '' after 1970-01-01T00:00:01.000Z";
    struct writer early = {0}, review = {0};
    struct story s;
    struct bytes writes;
    (void)state;
    begin(&s, hlc_from_ms(2000));
    abandoned_mark_reviewed(s.map, &early);
    for (unsigned i = 0; i < 3 * MAP_HISTORY_BYTES_MAX / MAP_CHANGE_TEXT_MAX; i++)
        change(&s, NULL, (struct bytes){0});
    change(&s, s.only_p2, bytes_of_text("another file\n"));
    change(&s, s.only_p2, writer_view(&early)); /* Its comment is about an earlier file. */
    assert_true(abandoned_find(s.map->history, &writes));
    assert_true(bytes_equal(writes, bytes_of_text(wanted)));
    abandoned_mark_reviewed(s.map, &review);
    assert_int_equal(review.len,
                     early.len + 2); /* The comment is replaced; its number is longer. */
    change(&s, s.only_p2, writer_view(&review));
    for (unsigned i = 0; i < 3 * MAP_HISTORY_BYTES_MAX / MAP_CHANGE_TEXT_MAX; i++) {
        assert_false(abandoned_find(s.map->history, &writes));
        change(&s, NULL, (struct bytes){0});
    }
    writer_free(&early);
    writer_free(&review);
    end(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_ordinary_removal_abandons_nothing),
        cmocka_unit_test(the_record_outlasts_the_history_until_the_review),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
