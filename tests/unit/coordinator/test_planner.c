/* The planner and the stored target. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "coordinator/planning.h"
#include "lib/base/prng.h"
#include "lib/cluster/change/origin.h"
#include "lib/cluster/plan.h"
#include "lib/cluster/write.h"

#define ALL      "{prefix: '', participants: [n4, n5, n6]}"
#define MAJORITY "{prefix: '', participants: [n5, n4, n6], writes: majority}"
#define LONE(n)  ALL ", {prefix: a, participants: [n" #n "]}"

#define MAJORITY_AT(prefix) "{prefix: " #prefix ", participants: [n5, n4, n6], writes: majority}"

static struct cluster *active;
static struct map *map;
static struct cluster_target target;
static struct observed observed;
static char why[DETAIL_BYTES_MAX];

/* `nodes` has a letter for each id: coordinator, replaced coordinator, participant, or none. */
static struct blob *file_of(const char *nodes, const char *client, const char *placement)
{
    struct writer w = {0};
    writer_format(&w, "cluster: {id: '%032d', name: t, epoch: 1}\ntimes: {lease: 1200ms}\n", 1);
    writer_format(&w, "datacenters: [d]\nnodes:\n");
    for (int id = 1; nodes[id - 1] != '\0'; id++) {
        if (nodes[id - 1] == '-')
            continue;
        writer_format(&w, "- {id: %d, name: n%d, role: %s, datacenter: d, address: 'h:%d', ", id,
                      id, nodes[id - 1] == 'p' ? "participant" : "coordinator", 7000 + id);
        if (nodes[id - 1] == 'r')
            writer_format(&w, "keys: ['lost:77%062d', '88%062d']}\n", id, id);
        else
            writer_format(&w, "keys: ['77%062d']}\n", id);
    }
    writer_format(&w, "clients: [{name: %s, admin: true, keys: ['99%062d']}]\n", client, 1);
    writer_format(&w, "placement: [%s]\n", placement);
    return writer_blob(&w);
}

static struct cluster *parse(const struct blob *text)
{
    struct cluster *c = cluster_parse((const char *)text->data, text->len, "", why, sizeof why);
    if (c == NULL) {
        fail_msg("%s", why);
        abort();
    }
    return c;
}

static const struct view *view(void)
{
    static struct view v;
    v = (struct view){.cluster = active, .map = map};
    return &v;
}

static void complete(struct map_placement *m)
{
    m->majority.active = m->majority.wanted;
    for (struct map_replica *r = m->replica; r < m->replica + m->replicas; r++) {
        r->member = m->majority.active && !r->going && !r->follows;
        r->state = r->going                                    ? REPLICA_OUT
                   : r->follows || (r->member && r->rank != 0) ? REPLICA_FOLLOWING
                                                               : REPLICA_FULL;
    }
}

static void complete_all(void)
{
    for (int i = 0; i < map->placements; i++)
        complete(&map->placement[i]);
}

static void set_running(node_id node, bool runs)
{
    node_set_put(&observed.heard, node, runs);
    node_set_put(&observed.informed, node, runs);
    node_set_put(&observed.failed, node, !runs);
}

static int teardown(void **state)
{
    (void)state;
    cluster_free(active);
    map_free(map);
    target_free(&target);
    active = NULL;
    map = NULL;
    return 0;
}

static void begin(const char *placement)
{
    teardown(NULL);
    struct blob *text = file_of("cccppppp", "a", placement);
    active = parse(text);
    map = cluster_map(active);
    map->text = text;
    complete_all();
    for (node_id node = 1; node <= 8; node++)
        set_running(node, true);
}

static int want(const char *nodes, const char *placement)
{
    struct blob *text = file_of(nodes, "a", placement);
    if (!target_set(&target, blob_bytes(text), why))
        fail_msg("%s", why);
    blob_unref(text);
    return planner_rehearse(view(), &target, &observed, NULL, NULL, why);
}

/* As at a coordinator, only the stored target survives. */
static void activate(struct blob *text)
{
    struct cluster *next = parse(text);
    struct map *made = cluster_plan(active, map, next, why, sizeof why);
    if (made == NULL) {
        fail_msg("%s", why);
        abort();
    }
    made->text = blob_ref(text);
    made->number = made->described = map->number + 1;
    teardown(NULL);
    active = next;
    map = made;
    target_read(blob_bytes(text), &target);
}

static struct plan_step take_step(void)
{
    const struct plan_step step = planner_next(view(), &target, &observed);
    if (step.kind == STEP_ACTIVATE)
        activate(step.text);
    blob_unref(step.text);
    return step;
}

#define assert_step(KIND, REASON)                                                                  \
    do {                                                                                           \
        const struct plan_step step = take_step();                                                 \
        assert_int_equal(step.kind, KIND);                                                         \
        assert_int_equal(step.reason, REASON);                                                     \
    } while (0)

static void assert_active(const char *nodes, const char *client, const char *placement)
{
    struct blob *text = file_of(nodes, client, placement);
    struct cluster *expected = parse(text);
    struct cluster_difference *all = cluster_compare(expected, active);
    assert_string_equal(all->text, "");
    free(all);
    cluster_free(expected);
    blob_unref(text);
}

static void cancel(void)
{
    struct writer w = {0};
    origin_write_cancellation(view(), &w);
    assert_true(target_set(&target, writer_view(&w), why));
    writer_free(&w);
    assert_step(STEP_ACTIVATE, STEP_LAST);
}

static const char *random_placement(struct prng *prng, struct writer *w, unsigned participants)
{
    static const char *const prefixes[] = {"", "a", "ab", "abc", "ad", "b"};
    w->len = 0;
    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++) {
        const unsigned first = (unsigned)prng_below(prng, participants);
        const unsigned n = prng_below(prng, 2) ? 3 : 1 + (unsigned)prng_below(prng, 2);
        if (i > 0 && prng_below(prng, 2))
            continue;
        writer_format(w, "{prefix: '%s', participants: [", prefixes[i]);
        for (unsigned k = 0; k < n; k++)
            writer_format(w, "n%u,", 4 + (first + k) % participants);
        writer_format(w, "], %s", n == 3 && prng_below(prng, 4) ? "writes: majority," : "");
        if (prng_below(prng, 3) == 0)
            writer_format(w, "followers: [n%u]", 4 + (first + n) % participants);
        writer_format(w, "},");
    }
    writer_u8(w, 0);
    return (const char *)w->data;
}

static void any_placement_is_reached_in_whatever_order_the_prefixes_complete(void **state)
{
    struct writer w = {0};
    struct prng prng;
    (void)state;
    prng_seed(&prng, 55);
    for (unsigned round = 0; round < 150; round++) {
        const char *nodes = round % 2 ? "cccppppp" : "rcrpppp-";
        begin(random_placement(&prng, &w, 5));
        const char *placement = random_placement(&prng, &w, 4 + round % 2);
        if (want(nodes, placement) == 0)
            fail_msg("round %u: %s", round, why);
        for (int turn = 0; target.file != NULL; turn++) {
            const struct plan_step step = take_step();
            if (step.reason >= STEP_MAY_NOT_SUSPEND || turn == 300 || map->number > 16)
                fail_msg("round %u: %d %s\n%s\n%.*s", round, step.reason, step.why, placement,
                         (int)map->text->len, (const char *)map->text->data);
            complete(&map->placement[prng_below(&prng, (uint64_t)map->placements)]);
        }
        assert_active(nodes, "a", placement);
    }
    writer_free(&w);
}

static void a_split_suspends_only_with_consent_and_all_participants(void **state)
{
    (void)state;
    begin(MAJORITY);
    assert_int_equal(want("cccppppp", MAJORITY ", {prefix: a, participants: [n7]}"), 2);
    set_running(6, false);
    assert_step(STEP_WAIT, STEP_FAILED_NODE);
    set_running(6, true);
    target.may_suspend.len = 0;
    assert_step(STEP_WAIT, STEP_MAY_NOT_SUSPEND);
    target_allow(&target.may_suspend, bytes_of_text(""));
    assert_step(STEP_ACTIVATE, STEP_MODE);
    assert_step(STEP_WAIT, STEP_MODE);
    assert_active("cccppppp", "a", ALL);
    cancel();
    assert_active("cccppppp", "a", MAJORITY);
}

/* The rehearsal assumes that both modes end together, but that of the outer prefix ends first. */
static void a_new_prefix_gets_its_mode_only_after_the_join(void **state)
{
    (void)state;
    begin(MAJORITY ", " MAJORITY_AT(ab));
    want("cccppppp", ALL ", {prefix: ab, participants: [n4, n5, n6]}");
    assert_step(STEP_ACTIVATE, STEP_LAST);
    assert_int_equal(want("cccppppp", MAJORITY ", " MAJORITY_AT(a)), 1);
    assert_int_equal(target.may_suspend.len, 0);
    complete(&map->placement[0]);
    assert_step(STEP_ACTIVATE, STEP_MODE);
    complete_all();
    assert_step(STEP_ACTIVATE, STEP_LAST);
    assert_active("cccppppp", "a", MAJORITY ", " MAJORITY_AT(a));
}

static void a_cancelled_move_stays_at_its_participants(void **state)
{
    (void)state;
    begin(LONE(8));
    assert_int_equal(want("cccpppp-", LONE(7)), 2);
    origin_attach(view(), &target);
    assert_step(STEP_ACTIVATE, STEP_DEPARTURE);
    cancel();
    assert_active("cccppppp", "a", LONE(8));
}

static void a_cancellation_restores_every_setting_until_the_change_is_complete(void **state)
{
    static const char *const changes[][2] = {
        {MAJORITY, "{prefix: '', participants: [n7, n8], min-replicas: 2, followers: [n4]}"},
        {"{prefix: '', participants: [n4], followers: [n5]}",
         "{prefix: '', participants: [n5], followers: [n4]}"},
        {ALL, "{prefix: '', participants: [n4, n5, n6, n7]}"},
        {ALL, "{prefix: '', participants: [n7]}"},
        {ALL, MAJORITY}};
    (void)state;
    for (size_t i = 0; i < 2 * sizeof changes / sizeof *changes; i++) {
        begin(changes[i / 2][0]);
        want("cccppppp", changes[i / 2][1]);
        origin_attach(view(), &target);
        take_step();
        if (i % 2 == 1)
            complete_all();
        else if (i / 2 == 3)
            map->placement[0].replica[1].state = REPLICA_OUT;
        assert_int_equal(origin_find_unfinished(view()), -(int)(i % 2));
        cancel();
        assert_active("cccppppp", "a", changes[i / 2][i % 2]);
    }
}

static void a_coordinator_is_replaced_only_when_the_last_successor_runs(void **state)
{
    (void)state;
    begin(ALL);
    set_running(3, false);
    assert_int_equal(want("rcrppppp", ALL), 2);
    assert_step(STEP_ACTIVATE, STEP_COORDINATOR);
    assert_active("ccrppppp", "a", ALL);
    assert_step(STEP_WAIT, STEP_COORDINATOR);
    set_running(3, true);
    assert_step(STEP_ACTIVATE, STEP_LAST);
}

static void consent_to_a_loss_ends_when_the_replica_returns(void **state)
{
    (void)state;
    begin(LONE(8));
    set_running(8, false);
    want("cccpppp-", LONE(7));
    target_allow(&target.may_empty, bytes_of_text("a"));
    node_set_add(&target.lost, 8);
    assert_step(STEP_ACTIVATE, STEP_DEPARTURE);
    assert_step(STEP_START_EMPTY, STEP_DEPARTURE);
    set_running(8, true);
    assert_step(STEP_ACTIVATE, STEP_DEPARTURE);
    set_running(8, false);
    assert_step(STEP_WAIT, STEP_MAY_NOT_EMPTY);
}

static void a_prefix_without_its_majority_changes_members_at_all_replicas(void **state)
{
    (void)state;
    begin(MAJORITY);
    set_running(4, false);
    set_running(6, false);
    want("cccppppp", "{prefix: '', participants: [n5, n7, n8], writes: majority}");
    assert_step(STEP_ACTIVATE, STEP_MODE);
    observed = (struct observed){0};
    assert_step(STEP_WAIT, STEP_MODE);
    complete_all();
    assert_step(STEP_ACTIVATE, STEP_LAST);
}

static void an_edited_file_has_no_target(void **state)
{
    struct cluster_target read;
    (void)state;
    begin(LONE(8));
    want("cccpppp-", LONE(7));
    take_step();
    assert_non_null(target.file);
    for (size_t i = 0; i < map->text->len; i++) {
        map->text->data[i] ^= 0x10;
        assert_false(target_read(blob_bytes(map->text), &read));
        map->text->data[i] ^= 0x10;
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, teardown)
    const struct CMUnitTest tests[] = {
        TEST(any_placement_is_reached_in_whatever_order_the_prefixes_complete),
        TEST(a_split_suspends_only_with_consent_and_all_participants),
        TEST(a_new_prefix_gets_its_mode_only_after_the_join),
        TEST(a_cancelled_move_stays_at_its_participants),
        TEST(a_cancellation_restores_every_setting_until_the_change_is_complete),
        TEST(a_coordinator_is_replaced_only_when_the_last_successor_runs),
        TEST(consent_to_a_loss_ends_when_the_replica_returns),
        TEST(a_prefix_without_its_majority_changes_members_at_all_replicas),
        TEST(an_edited_file_has_no_target),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
