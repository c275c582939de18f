/* The diagnosis of partial failures from the coordinators' reports. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/tools/state_fixture.h"
#include "tools/status/impairment_text.h"

#define KEY "00000000000000000000000000000000000000000000000000000000000000"
#define NODE(id, name, role, dc)                                                                   \
    "  - {id: " #id ", name: " #name ", role: " #role ", datacenter: " #dc ", address: \"h:" #id   \
    "\", keys: [" KEY "0" #id "]}\n"

/* clang-format off */
static const char file[] =
    "cluster: {id: 000102030405060708090a0b0c0d0e0f, name: demo, epoch: 1}\n"
    "times: {lease: 1200ms}\n"
    "datacenters: [dc1, dc2, dc3]\n"
    "clients: [{name: app, keys: [" KEY "41], admin: yes}]\n"
    "nodes:\n"
    NODE(1, c1, coordinator, dc1) NODE(2, c2, coordinator, dc2) NODE(3, c3, coordinator, dc3)
    NODE(4, p1, participant, dc1) NODE(5, p2, participant, dc2) NODE(6, p3, participant, dc3)
    "placement:\n"
    "  - {prefix: '', participants: [p1, p2, p3]}\n"
    "  - {prefix: 'two/', participants: [p1, p2]}\n";
/* clang-format on */

#define UP   "detours 0\n"
#define DOWN ""

static struct cluster *cluster;
static struct map *map;
static const char *status[6];
static char texts[4096];

static int setup(void **state)
{
    char why[512];
    (void)state;
    cluster = cluster_parse(file, sizeof file - 1, "c.yaml", why, sizeof why);
    if (cluster == NULL)
        fail_msg("%s", why);
    map = cluster_map(cluster);
    status[3] = status[4] = status[5] = "uptime_ms 5\n";
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    map_free(map);
    cluster_free(cluster);
    return 0;
}

static void put_words(struct writer *w, const json_t *array)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        writer_format(w, " %s", json_string_value(json_array_get(array, i)));
}

/* Returns "CAUSE PLACE ACTION...;" for each impairment, and leaves their sentences in `texts`. */
static const char *diagnose(const char *c1, const char *c2, const char *c3)
{
    static char summary[512];
    const struct view view = {.cluster = cluster, .map = map};
    struct writer w = {0};
    status[0] = c1;
    status[1] = c2;
    status[2] = c3;
    struct impairments all = impairments_find(state_of_texts(&view, status));
    json_t *array = impairments_json(&view, &all);
    texts[0] = '\0';
    for (size_t i = 0; i < json_array_size(array); i++) {
        const json_t *it = json_array_get(array, i);
        size_t len = strlen(texts);
        writer_format(&w, "%s", json_string_value(json_object_get(it, "cause")));
        if (json_object_get(it, "node") != NULL)
            writer_format(&w, " %s", json_string_value(json_object_get(it, "node")));
        put_words(&w, json_object_get(it, "datacenters"));
        put_words(&w, json_object_get(it, "actions"));
        writer_u8(&w, ';');
        snprintf(texts + len, sizeof texts - len, "%s\n",
                 json_string_value(json_object_get(it, "text")));
    }
    writer_u8(&w, 0);
    snprintf(summary, sizeof summary, "%s", (const char *)w.data);
    writer_free(&w);
    json_decref(array);
    impairments_free(&all);
    return summary;
}

static const char *all_report(const char *lines)
{
    return diagnose(lines, lines, lines);
}

static void assert_says(const char *fragment)
{
    if (strstr(texts, fragment) == NULL)
        fail_msg("\"%s\" does not contain \"%s\"", texts, fragment);
}

static void a_node_that_is_down_is_no_impairment(void **state)
{
    (void)state;
    assert_string_equal(all_report(UP), "");
    assert_string_equal(all_report(DOWN), "");
    status[5] = DOWN;
    assert_string_equal(diagnose(UP "silent.6 1100\n", UP, UP), "");
    const char *lost = UP "unheard.3 9000\nsilent.6 9000\n";
    assert_string_equal(diagnose(lost, lost, DOWN), "");
}

static void a_cut_link_is_reported_once_from_either_side(void **state)
{
    const char *c1 = UP "unheard.3 9000\nsilent.6 9000\n",
               *c3 = UP "unheard.1 9000\nsilent.4 9000\n";
    const char *wanted = "cut_link dc1 dc3 clients_redirected acceptor_avoided;";
    (void)state;
    assert_string_equal(diagnose(c1, UP, c3), wanted);
    assert_says("the link between dc1 and dc3 is cut: c1 has had no contact with c3 for 9 s");
    status[5] = DOWN;
    assert_string_equal(diagnose(c1, UP, DOWN), wanted);
}

static void a_cut_link_without_a_third_coordinator_has_no_bypass(void **state)
{
    (void)state;
    assert_string_equal(diagnose(UP "unheard.2 9000\nunheard.3 9000\n", DOWN,
                                 UP "unheard.1 9000\nunheard.2 9000\n"),
                        "cut_link dc1 dc3;");
    assert_says("No healthy coordinator is known to reach both ends");
}

static void an_impaired_coordinator_does_not_get_healthy_nodes_blamed(void **state)
{
    const char *slow = UP "slow_link.3 800\nslow_link.6 800\n";
    const char *cut = UP "unheard.3 9000\nsilent.6 9000\n";
    (void)state;
    map->placement[0].replica[2].state = REPLICA_OUT;
    assert_string_equal(
        diagnose(slow, slow,
                 UP "slow_link.1 800\nslow_link.2 800\nslow_link.4 800\nslow_link.5 800\n"),
        "slow_link c3 acceptor_avoided;slow_link p3 dropped;");
    assert_string_equal(
        diagnose(cut, cut, UP "unheard.1 9000\nunheard.2 9000\nsilent.4 9000\nsilent.5 9000\n"),
        "cut_link c3 acceptor_avoided;cut_link p3 dropped;");
    assert_string_equal(diagnose(UP "slow_link.3 800\nslow_link.5 400\n", UP "slow_link.3 800\n",
                                 UP "slow_link.5 800\n"),
                        "slow_link c3 acceptor_avoided;slow_link dc1 dc2 clients_redirected;");
}

static void a_disk_needs_only_one_report(void **state)
{
    (void)state;
    assert_string_equal(diagnose(UP, UP, UP "stalled_disk.3 1500\n"),
                        "hung_disk c3 clients_redirected acceptor_avoided;");
    assert_says("the disk of c3 hangs: it has completed no write for 1.5 s");
    assert_string_equal(all_report(UP "slow_disk.2 500\nslow_disk.3 500\n"),
                        "slow_disk c2;slow_disk c3;");
    assert_says("too few healthy coordinators remain");
}

static void a_replica_dropped_beside_a_hung_coordinator_is_explained(void **state)
{
    const char *hung = UP "stalled_disk.3 6000\n",
               *both = UP "stalled_disk.3 6000\nno_acceptor.6 50\n";
    const char *kept = "hung_disk c3 clients_redirected acceptor_avoided;";
    (void)state;
    assert_string_equal(diagnose(both, both, hung), kept);
    map->placement[0].replica[2].state = REPLICA_OUT;
    assert_string_equal(all_report(hung), kept);
    assert_string_equal(diagnose(both, both, hung),
                        "hung_disk c3 dropped clients_redirected acceptor_avoided;");
    assert_says("p3 is healthy, but its votes would take a detour through another datacenter. "
                "Assent has dropped p3 from prefix ''");
}

static void a_full_disk_is_not_called_hung(void **state)
{
    (void)state;
    assert_string_equal(diagnose(UP, UP, UP "stalled_disk.3 1500\ndisk_full 1\n"),
                        "full_disk c3 clients_redirected acceptor_avoided;");
    assert_string_equal(all_report(UP "full_disk.5 1\n"), "full_disk p2 kept_for_now;");
    assert_says("the disk of p2 is full");
}

static void the_fate_of_each_replica_is_explained(void **state)
{
    const char *hung = UP "silent.5 4000\nstalled_disk.5 4000\n", *slow = UP "slow_disk.5 500\n";
    (void)state;
    assert_string_equal(all_report(hung), "hung_disk p2 kept_for_now;");
    assert_says("from prefix '' and 1 more");
    assert_string_equal(all_report(slow), "slow_disk p2 kept_too_few_replicas kept_for_now;");
    cluster->slow_replica_ms = SLOW_REPLICA_OFF;
    assert_string_equal(all_report(slow), "slow_disk p2 kept_too_few_replicas kept_by_setting;");
    map->placement[0].replica[1].state = REPLICA_OUT;
    map->placement[1].least = 2;
    assert_string_equal(all_report(hung), "hung_disk p2 dropped kept_too_few_replicas;");
    assert_says("cannot drop p2 from prefix 'two/' because too few replicas would remain");
    map->placement[0].replica[1].state = REPLICA_COPYING; /* It is new, so it was never dropped. */
    assert_string_equal(all_report(hung), "hung_disk p2 kept_too_few_replicas;");
}

static void a_participant_that_only_sends_is_cut_off(void **state)
{
    (void)state;
    status[5] = DOWN;
    assert_string_equal(all_report(UP "silent.6 3000\nunanswered.6 3000\n"),
                        "cut_link p3 kept_for_now;");
}

static void pauses_are_not_mistaken_for_a_slow_disk(void **state)
{
    const char *paused = UP "interrupted.6 900\n";
    (void)state;
    assert_string_equal(diagnose(paused, paused, UP "slow_disk.6 900\n"),
                        "pauses p3 kept_for_now;");
}

static void malformed_lines_and_unknown_nodes_are_ignored(void **state)
{
    (void)state;
    assert_string_equal(all_report(UP "slow_disk.0 1\nslow_disk.77 1\nslow_disk.99999999999 1\n"
                                      "slow_disk.x 1\nslow_disk. 1\nslow_disk.4 x\nslow_disk.4"),
                        "");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_node_that_is_down_is_no_impairment),
        TEST(a_cut_link_is_reported_once_from_either_side),
        TEST(a_cut_link_without_a_third_coordinator_has_no_bypass),
        TEST(an_impaired_coordinator_does_not_get_healthy_nodes_blamed),
        TEST(a_disk_needs_only_one_report),
        TEST(a_replica_dropped_beside_a_hung_coordinator_is_explained),
        TEST(a_full_disk_is_not_called_hung),
        TEST(the_fate_of_each_replica_is_explained),
        TEST(a_participant_that_only_sends_is_cut_off),
        TEST(pauses_are_not_mistaken_for_a_slow_disk),
        TEST(malformed_lines_and_unknown_nodes_are_ignored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
