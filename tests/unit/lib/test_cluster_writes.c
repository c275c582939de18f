/* The key `writes` of the cluster file: how it is read, written and changed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#include "lib/cluster/plan.h"
#include "lib/cluster/write.h"

#define LEASES   "lease: 1200ms"
#define ALL      "{prefix: m/, participants: [p3, p1, p2]}"
#define MAJORITY "{prefix: m/, participants: [p3, p1, p2], writes: majority}"

static char why[DETAIL_BYTES_MAX];

/* A cluster with the participants p1 to p4, whose ids are 11 to 14. Returns NULL if refused. */
static struct cluster *parse(const char *times, const char *placement)
{
    char text[4096];
    int n = sprintf(text,
                    "cluster: {id: 000102030405060708090a0b0c0d0e0f, name: x, epoch: 1}\n"
                    "times: {%s}\ndatacenters: [a]\nplacement: [%s]\n"
                    "clients: [{name: ops, admin: true, keys: [%064d]}]\nnodes:\n",
                    times, placement, 9);
    for (int i = 0; i <= 4; i++)
        n += sprintf(text + n,
                     "- {id: 1%d, name: p%d, role: %s, datacenter: a, address: 'h:1%d', "
                     "keys: [%063d%d]}\n",
                     i, i, i == 0 ? "coordinator" : "participant", i, 1, i);
    why[0] = '\0';
    return cluster_parse(text, (size_t)n, "c.yaml", why, sizeof why);
}

static struct cluster *load(const char *placement)
{
    struct cluster *c = parse(LEASES, placement);
    if (c == NULL)
        fail_msg("%s", why);
    return c;
}

static struct blob *text_of(const struct cluster *c)
{
    struct writer w = {0};
    cluster_text(c, &w);
    return writer_blob(&w);
}

static struct cluster *load_text(const struct blob *text)
{
    struct cluster *c =
        cluster_parse((const char *)text->data, text->len, "c.yaml", why, sizeof why);
    if (c == NULL)
        fail_msg("%s", why);
    return c;
}

static void assert_contains(const char *text, const char *part)
{
    if (strstr(text, part) == NULL)
        fail_msg("\"%s\" does not contain \"%s\"", text, part);
}

/* The map after the first prefix has been converted, with its preferred primary. */
static struct map *converted(const struct cluster *c)
{
    struct map *m = cluster_map(c);
    struct map_placement *p = &m->placement[0];
    p->majority.active = true;
    p->majority.term = p->majority.changed = m->number = 3;
    for (int i = 0; i < p->replicas; i++) {
        p->replica[i].member = true;
        p->replica[i].state = p->replica[i].rank == 0 ? REPLICA_FULL : REPLICA_FOLLOWING;
    }
    return m;
}

/* ---- the file ---- */

static void the_order_of_the_participants_survives_writing_the_file(void **state)
{
    (void)state;
    struct cluster *c = load(MAJORITY);
    struct blob *text = text_of(c);
    struct cluster *back = load_text(text);
    struct map *m = cluster_map(back);
    const struct map_placement *p = &m->placement[0];
    assert_true(p->majority.wanted && !p->majority.active);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(p->replica[i].node, 11 + i);
        assert_int_equal(p->replica[i].rank, (i + 1) % 3);
        assert_int_equal(p->replica[i].state, REPLICA_FULL);
    }
    map_free(m);
    blob_unref(text);
    cluster_free(back);
    cluster_free(c);
}

static void writes_all_is_the_default_and_needs_nothing(void **state)
{
    (void)state;
    struct cluster *plain = parse("", "{prefix: m/, participants: [p1]}");
    struct cluster *named = parse("", "{prefix: m/, participants: [p1], writes: all}");
    assert_non_null(plain);
    assert_non_null(named);
    assert_false(plain->placement[0].majority || named->placement[0].majority);
    cluster_free(plain);
    cluster_free(named);
}

static void impossible_combinations_are_refused_with_advice(void **state)
{
    (void)state;
    static const struct {
        const char *times, *fields, *error;
    } files[] = {
        {LEASES, "[p1, p2, p3], writes: quorum", "it must be all or majority"},
        {LEASES, "[p1, p2, p3], writes: Majority", "it must be all or majority"},
        {LEASES, "[p1, p2], writes: majority", "at least 3 participants, but the prefix has 2"},
        {LEASES, "[p1, p2], followers: [p3], writes: majority", "the prefix has 2"},
        {LEASES, "[p1, p2, p3], writes: majority, min-replicas: 2", "remove min-replicas"},
        {LEASES, "[p1, p2, p3], writes: majority, merge: last-write", "combined with merge"},
        {LEASES, "[p1, p2, p3], writes: all, merge: last-write", "combined with merge"},
        {LEASES, "[p1, p2, p2], writes: majority", "\"p2\" twice"},
        {LEASES, "[p1, p2, p9], writes: majority", "p9"},
    };
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        char placement[256];
        sprintf(placement, "{prefix: m/, participants: %s}", files[i].fields);
        assert_null(parse(files[i].times, placement));
        assert_contains(why, files[i].error);
    }
}

/* ---- changes ---- */

static void a_change_of_the_mode_or_of_the_preference_is_described(void **state)
{
    (void)state;
    static const char *const changes[][3] = {
        {ALL, MAJORITY, "written at a majority, with p3 as the preferred primary"},
        {MAJORITY, ALL, "written at all replicas"},
        {MAJORITY, "{prefix: m/, participants: [p2, p1, p3], writes: majority}", "with p2 as"},
        {MAJORITY, MAJORITY, NULL},
        {ALL, "{prefix: m/, participants: [p1, p2, p3], writes: all}", NULL},
    };
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        struct cluster *now = load(changes[i][0]), *next = load(changes[i][1]);
        struct cluster_difference *d = cluster_compare(now, next);
        if (changes[i][2] == NULL)
            assert_string_equal(d[0].text, "");
        else
            assert_contains(d[0].text, changes[i][2]);
        free(d);
        cluster_free(now);
        cluster_free(next);
    }
}

/* Plans a change of a cluster whose first prefix is an active majority prefix, with p1 out. */
static struct map *plan(const char *from, const char *to)
{
    struct cluster *now = load(from), *next = load(to);
    struct map *map = converted(now);
    map->placement[0].replica[0].state = REPLICA_OUT;
    struct map *planned = cluster_plan(now, map, next, why, sizeof why);
    map_free(map);
    cluster_free(now);
    cluster_free(next);
    return planned;
}

static void a_new_file_changes_neither_the_primary_nor_the_members_at_once(void **state)
{
    (void)state;
    struct map *m = plan(MAJORITY, "{prefix: m/, participants: [p4, p2, p3], writes: majority}");
    assert_non_null(m);
    const struct map_placement *p = &m->placement[0];
    assert_int_equal(map_primary(p)->node, 13);
    assert_int_equal(p->majority.term, 3);
    assert_true(p->replica[0].member && p->replica[0].going);
    assert_true(p->replica[3].node == 14 && !p->replica[3].member && p->replica[3].rank == 0);
    map_free(m);
    m = plan(MAJORITY, ALL);
    assert_non_null(m);
    assert_true(m->placement[0].majority.active && !m->placement[0].majority.wanted);
    map_free(m);
}

static void a_majority_prefix_is_neither_split_nor_joined(void **state)
{
    (void)state;
    const char *both = MAJORITY ", {prefix: m/x, participants: [p1, p2, p3]}";
    assert_null(plan(MAJORITY, both));
    assert_contains(why, "'m/x' cannot be added while 'm/' is written at a majority");
    assert_null(plan(both, MAJORITY));
    assert_contains(why, "'m/x' cannot be removed while 'm/' is written at a majority");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_order_of_the_participants_survives_writing_the_file),
        cmocka_unit_test(writes_all_is_the_default_and_needs_nothing),
        cmocka_unit_test(impossible_combinations_are_refused_with_advice),
        cmocka_unit_test(a_change_of_the_mode_or_of_the_preference_is_described),
        cmocka_unit_test(a_new_file_changes_neither_the_primary_nor_the_members_at_once),
        cmocka_unit_test(a_majority_prefix_is_neither_split_nor_joined),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
