/* Standbys in the cluster file, and in the maps that it leads to. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/cluster/plan.h"
#include "lib/cluster/write.h"
#include "lib/protocol/sql/candidate.h"

#define NODE(id, name, rest)                                                                       \
    "  - {id: " #id ", name: " name ", datacenter: a, address: 'h:" #id "', keys: ['" #id          \
    "00000000000000000000000000000000000000000000000000000000000000f'], " rest "}\n"
#define URL               "role: participant, database: 'postgresql://h/db'"
#define LEDGER(id)        NODE(id, "ledger", URL ", journal: log, combine: always")
#define STANDBY(id, more) NODE(id, "spare", URL ", standby-of: ledger" more)

static char why[DETAIL_BYTES_MAX];

static struct cluster *parse(struct bytes text)
{
    return cluster_parse((const char *)text.data, text.len, "", why, sizeof why);
}

static struct cluster *cluster_with(const char *nodes)
{
    struct writer text = {0};
    writer_format(&text,
                  "cluster: {id: %032d, name: c, epoch: 1}\ntimes: {lease: 1200ms}\n"
                  "datacenters: [a]\nclients: [{name: root, admin: true, keys: ['%064d']}]\n"
                  "placement: [{prefix: '', participants: [p]}]\nnodes:\n%s%s%s",
                  1, 9, NODE(1, "c", "role: coordinator"), NODE(2, "p", "role: participant"),
                  nodes);
    struct cluster *c = parse(writer_view(&text));
    writer_free(&text);
    return c;
}

/* Returns a map in which node 4 has taken over from node 3. */
static struct map *after_takeover(const struct cluster *c)
{
    assert_non_null(c);
    struct map *m = cluster_map(c);
    assert_int_equal(map_owner(m, 4), 3);
    *map_candidate(m, 3) = (struct map_candidate){3, 3, 0, 77};
    map_candidate(m, 4)->term = m->number = 5;
    return m;
}

static void a_standby_shares_the_settings_of_its_database(void **state)
{
    struct writer text = {0};
    struct cluster *c = cluster_with(STANDBY(4, "") LEDGER(3));
    (void)state;
    assert_non_null(c);
    cluster_text(c, &text);
    struct cluster *again = parse(writer_view(&text));
    assert_string_equal(cluster_database_name(cluster_node(again, 4)), "ledger");
    assert_string_equal(cluster_node(again, 4)->database.journal, "log");
    assert_int_equal(cluster_node(again, 4)->database.combine, COMBINE_ALWAYS);
    writer_free(&text);
    cluster_free(again);
    cluster_free(c);
}

static void wrong_standbys_are_refused(void **state)
{
    static const char *const cases[][2] = {
        {STANDBY(4, ""), "no database has that name"},
        {NODE(4, "x", URL ", standby-of: p"), "no database has that name"},
        {NODE(4, "x", URL ", standby-of: x"), "no database has that name"},
        {LEDGER(3) NODE(4, "x", "role: participant, standby-of: ledger"), "needs 'database'"},
        {LEDGER(3) STANDBY(4, ", drained: true"), "only to the first participant"},
        {NODE(3, "x", "role: participant, drained: true"), "only to the first participant"},
        {NODE(3, "x", URL ", drained: soon"), "true or false"},
        {LEDGER(3) STANDBY(4, ", journal: other"), "set them there"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_null(cluster_with(cases[i][0]));
        assert_non_null(strstr(why, cases[i][1]));
    }
}

/* An `owner` of 0 means that the change is refused. */
static void assert_change(const char *nodes, node_id owner, uint32_t term)
{
    struct cluster *now = cluster_with(LEDGER(3) STANDBY(4, "")), *next = cluster_with(nodes);
    struct map *map = after_takeover(now), *made = cluster_plan(now, map, next, why, sizeof why);
    assert_int_equal(made == NULL, owner == 0);
    if (made != NULL) {
        assert_int_equal(map_owner(made, cluster_node_named(next, "ledger")->id), owner);
        assert_int_equal(map_candidate(made, owner)->term, term);
        assert_true(map_candidate(made, 3) == NULL || map_candidate(made, 3)->fenced_ms == 77);
    }
    map_free(made);
    map_free(map);
    cluster_free(now);
    cluster_free(next);
}

static void only_its_replacement_ends_the_term_of_an_owner(void **state)
{
    (void)state;
    assert_change(LEDGER(5) STANDBY(4, ""), 4, 5);
    assert_change(LEDGER(3) STANDBY(5, ""), 5, 6);
    assert_change(LEDGER(5) STANDBY(6, ""), 6, 6);
    assert_change(LEDGER(3), 0, 0);
    assert_change(LEDGER(3) NODE(4, "spare", URL), 0, 0);
}

static void a_map_needs_exactly_one_owner_for_a_database(void **state)
{
    (void)state;
    for (uint32_t owners = 0; owners <= 2; owners++) {
        struct map *m = map_new(0);
        map_add_candidate(m, (struct map_candidate){3, 3, owners > 0, 0});
        map_add_candidate(m, (struct map_candidate){4, 3, owners > 1, 0});
        struct blob *encoded = map_encode(m, true);
        struct map *again = map_decode(blob_bytes(encoded));
        assert_int_equal(again != NULL, owners == 1);
        map_free(again);
        blob_unref(encoded);
        map_free(m);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_standby_shares_the_settings_of_its_database),
        cmocka_unit_test(wrong_standbys_are_refused),
        cmocka_unit_test(only_its_replacement_ends_the_term_of_an_owner),
        cmocka_unit_test(a_map_needs_exactly_one_owner_for_a_database),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
