/* The choice of the best primary, and what the tools say about a majority prefix. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tools/status/best_primary.h"
#include "tests/unit/tools/state_fixture.h"
#include "tools/status/majority_text.h"
#include "tools/status/rollbacks.h"
#include "tools/status/waits.h"

#define KEY "00000000000000000000000000000000000000000000000000000000000000"
#define NODE(id, name, role, datacenter)                                                           \
    "  - {id: " id ", name: " name ", role: " role ", datacenter: " datacenter                     \
    ", address: \"h:" id "\", keys: [" KEY "0" id "]}\n"

// clang-format off
static const char file[] =
    "cluster: {id: 000102030405060708090a0b0c0d0e0f, name: demo, epoch: 1}\n"
    "times: {lease: 1200ms}\n"
    "datacenters: [virginia, ireland, tokyo]\n"
    "clients: [{name: app, keys: [" KEY "41], admin: yes}]\n"
    "nodes:\n"
    NODE("1", "vc", "coordinator", "virginia")
    NODE("2", "ic", "coordinator", "ireland")
    NODE("3", "tc", "coordinator", "tokyo")
    NODE("4", "vp", "participant", "virginia")
    NODE("5", "ip", "participant", "ireland")
    NODE("6", "tp", "participant", "tokyo")
    "placement:\n"
    "  - {prefix: 'a/', participants: [tp, ip, vp], writes: majority}\n"
    "  - {prefix: 'b/', participants: [tp, ip, vp], writes: majority}\n";
// clang-format on

enum { VIRGINIA, IRELAND, TOKYO };
enum { VP = 4, IP, TP, NODES = TP };

static struct {
    struct cluster *cluster;
    struct map *map;
    struct view view;
    struct round_trips trips;
    assent_node node[NODES];
} w;

static void set_distances(uint32_t virginia_ireland_ms, uint32_t virginia_tokyo_ms,
                          uint32_t ireland_tokyo_ms)
{
    w.trips.us[VIRGINIA][IRELAND] = w.trips.us[IRELAND][VIRGINIA] = virginia_ireland_ms * 1000;
    w.trips.us[VIRGINIA][TOKYO] = w.trips.us[TOKYO][VIRGINIA] = virginia_tokyo_ms * 1000;
    w.trips.us[IRELAND][TOKYO] = w.trips.us[TOKYO][IRELAND] = ireland_tokyo_ms * 1000;
}

/* Both prefixes have been converted, with tp as their primary, and all nodes answer. */
static int setup(void **state)
{
    char why[512];
    (void)state;
    memset(&w, 0, sizeof w);
    w.cluster = cluster_parse(file, sizeof file - 1, "c.yaml", why, sizeof why);
    if (w.cluster == NULL)
        fail_msg("%s", why);
    w.map = cluster_map(w.cluster);
    w.view = (struct view){.cluster = w.cluster, .map = w.map};
    for (struct map_placement *p = w.map->placement; p < w.map->placement + 2; p++) {
        p->majority.active = true;
        for (struct map_replica *r = p->replica; r < p->replica + p->replicas; r++) {
            r->member = true;
            r->state = r->node == TP ? REPLICA_FULL : REPLICA_FOLLOWING;
        }
    }
    for (int i = 0; i < NODES; i++)
        w.node[i] = (assent_node){.name = w.cluster->node[i].name, .reachable = true};
    set_distances(80, 140, 220);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    map_free(w.map);
    cluster_free(w.cluster);
    return 0;
}

static void says(node_id node, const char *line)
{
    char *text = w.node[node - 1].text;
    snprintf(text + strlen(text), sizeof w.node[0].text - strlen(text), "%s\n", line);
}

static void lose(node_id node)
{
    char line[32];
    snprintf(line, sizeof line, "silent.%u 4000", (unsigned)node);
    w.node[node - 1].reachable = false;
    for (node_id coordinator = 1; coordinator <= 3; coordinator++)
        says(coordinator, line);
}

static void assert_has(const char *text, const char *part)
{
    if (text == NULL || strstr(text, part) == NULL)
        fail_msg("\"%s\" has no \"%s\"", text == NULL ? "" : text, part);
}

/* Asserts that the topic has one line, which contains `part`, or no line if `part` is NULL. */
static void assert_line(enum majority_topic topic, const char *part)
{
    struct majority_nodes all;
    majority_nodes_init(&all, state_of_nodes(&w.view, w.node));
    all.trips = &w.trips;
    struct majority_line *lines = majority_lines(&all, topic, NULL);
    if (part != NULL)
        assert_has(lines[0].text, part);
    assert_null(lines[part == NULL ? 0 : 1].text);
    majority_lines_free(lines);
}

static void assert_wait(const char *part)
{
    struct wait *waits = waits_find(state_of_nodes(&w.view, w.node));
    if (part != NULL)
        assert_has(waits[0].text, part);
    assert_string_equal(waits[part == NULL ? 0 : 1].text, "");
    free(waits);
}

static void the_latency_depends_on_the_primary(void **state)
{
    static const uint64_t ms[3][3] = {{80, 80, 140}, {80, 80, 220}, {140, 220, 140}};
    (void)state;
    for (node_id primary = VP; primary <= (node_id)TP; primary++)
        for (int from = VIRGINIA; from <= TOKYO; from++)
            assert_int_equal(
                primary_commit_us(w.cluster, &w.trips, w.cluster->placement, primary, from),
                ms[primary - VP][from] * 1000);
}

static void virginia_is_the_best_primary(void **state)
{
    (void)state;
    const struct best_primary best = best_primary_of(w.cluster, &w.trips, w.cluster->placement);
    assert_int_equal(best.node, VP);
    assert_int_equal(best.mean_us, 100000);
    assert_int_equal(best.preferred_mean_us, 500000 / 3);
    assert_line(MAJORITY_ADVICE, "100 ms with vp as the primary, and take 167 ms with tp");
    assert_line(MAJORITY_ADVICE, "list vp first under 'participants'");
}

static void a_small_gain_or_an_unknown_distance_gives_no_advice(void **state)
{
    (void)state;
    set_distances(98, 100, 102);
    assert_int_equal(best_primary_of(w.cluster, &w.trips, w.cluster->placement).node, TP);
    assert_line(MAJORITY_ADVICE, NULL);
    set_distances(1, 1, 2);
    assert_int_equal(best_primary_of(w.cluster, &w.trips, w.cluster->placement).node, TP);
    set_distances(80, 140, 0);
    assert_int_equal(best_primary_of(w.cluster, &w.trips, w.cluster->placement).node, 0);
    assert_line(MAJORITY_ADVICE, NULL);
}

static void healthy_prefixes_share_a_line_and_cause_no_warning(void **state)
{
    (void)state;
    says(IP, "follows_behind_ms 300");
    assert_line(MAJORITY_SUMMARY,
                "'a/', 'b/': written at a majority; primary tp; standbys vp, ip (0.3 s behind);");
    assert_line(MAJORITY_RISK, NULL);
    assert_wait(NULL);
}

static void lost_standbys_stop_writes_only_without_a_majority(void **state)
{
    (void)state;
    says(1, "silent.4 4000"); /* The other coordinators still hear vp. */
    assert_line(MAJORITY_RISK, NULL);
    lose(IP);
    assert_line(MAJORITY_RISK, "ip is silent, so 2 of 3 members remain. Writes stop if");
    assert_wait(NULL);
    assert_line(MAJORITY_ADVICE, NULL);
    lose(VP);
    assert_line(MAJORITY_RISK, NULL);
    assert_wait("writes have stopped, because vp and ip are silent");
    assert_wait("'writes: all'");
}

static void failover_is_advised_only_if_no_takeover_is_possible(void **state)
{
    (void)state;
    lose(TP);
    assert_line(MAJORITY_SUMMARY, "a takeover is in progress");
    assert_wait("A standby takes over automatically");
    lose(VP);
    assert_wait("run 'assent failover ireland'");
}

static void a_primary_that_is_still_taking_over_does_not_prevent_a_failover(void **state)
{
    (void)state;
    says(TP, "taking_over.1 1\nno_donor.1 1");
    assert_wait("'b/': writes and strong reads wait until tp has finished taking over");
    struct contact *contacts = waits_contacts(state_of_nodes(&w.view, w.node));
    assert_non_null(contacts[0].coordinator);
    assert_null(contacts[1].coordinator);
    free(contacts);
}

static void the_loss_of_a_restored_primary_can_be_accepted_if_no_standby_is_complete(void **state)
{
    (void)state;
    says(TP, "rolled_back 1");
    says(VP, "follows 2\nfollows_far 1\nincomplete.1 1");
    struct node_rollback r = node_rollback_of(state_of_nodes(&w.view, w.node), "tp");
    assert_false(r.needs_operator);
    node_rollback_free(&r);
    says(IP, "follows 2\nfollows_far 1\nincomplete.1 1");
    r = node_rollback_of(state_of_nodes(&w.view, w.node), "tp");
    assert_has(r.text, "It refuses 'b/', because");
    assert_has(r.text, "assent accept-loss tp");
    node_rollback_free(&r);
}

static void an_incomplete_standby_does_not_replace_a_restored_one_in_a_takeover(void **state)
{
    (void)state;
    says(TP, "taking_over.1 1");
    says(VP, "rolled_back 1");
    struct node_rollback r = node_rollback_of(state_of_nodes(&w.view, w.node), "vp");
    assert_has(r.text, "returns automatically");
    node_rollback_free(&r);
    says(IP, "follows 2\nfollows_far 1\nincomplete.1 1");
    r = node_rollback_of(state_of_nodes(&w.view, w.node), "vp");
    assert_has(r.text, "if the takeover does not finish, run 'assent failover'");
    node_rollback_free(&r);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_latency_depends_on_the_primary),
        TEST(virginia_is_the_best_primary),
        TEST(a_small_gain_or_an_unknown_distance_gives_no_advice),
        TEST(healthy_prefixes_share_a_line_and_cause_no_warning),
        TEST(lost_standbys_stop_writes_only_without_a_majority),
        TEST(failover_is_advised_only_if_no_takeover_is_possible),
        TEST(a_primary_that_is_still_taking_over_does_not_prevent_a_failover),
        TEST(the_loss_of_a_restored_primary_can_be_accepted_if_no_standby_is_complete),
        TEST(an_incomplete_standby_does_not_replace_a_restored_one_in_a_takeover),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
