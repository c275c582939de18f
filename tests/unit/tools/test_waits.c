/* What a cluster waits for, by what its nodes say of themselves. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* Of a program: not in the archive. */
#include "tools/common/show.h"
#include "tests/unit/tools/state_fixture.h"
#include "tools/status/readiness.h"
#include "tools/status/waits.h"

#define KEY  "00000000000000000000000000000000000000000000000000000000000000"
#define TXID "01a29ef4-f6dd-7005-81c2-26bef1723297"

static const char file[] =
    "cluster: {id: 000102030405060708090a0b0c0d0e0f, name: demo, epoch: 1}\n"
    "times: {lease: 1200ms}\n"
    "datacenters: [ams]\n"
    "clients: [{name: app, keys: [" KEY "41], admin: yes}]\n"
    "nodes:\n"
    "  - {id: 1, name: c1, role: coordinator, datacenter: ams, address: \"h:1\", keys: [" KEY
    "01]}\n"
    "  - {id: 2, name: c2, role: coordinator, datacenter: ams, address: \"h:2\", keys: [" KEY
    "02]}\n"
    "  - {id: 3, name: c3, role: coordinator, datacenter: ams, address: \"h:3\", keys: [" KEY
    "03]}\n"
    "  - {id: 4, name: p1, role: participant, datacenter: ams, address: \"h:4\", keys: [" KEY
    "04]}\n"
    "  - {id: 5, name: p2, role: participant, datacenter: ams, address: \"h:5\", keys: [" KEY
    "05]}\n"
    "placement:\n"
    "  - {prefix: '', participants: [p1, p2]}\n"
    "  - {prefix: 'a/', participants: [p1]}\n"
    "  - {prefix: 'b/', participants: [p1]}\n";

#define NODES 5

static struct {
    struct cluster *cluster;
    struct map *map;
    struct view view;
    assent_node node[NODES];
} w;

/* All are there, and have nothing to say. */
static int setup(void **state)
{
    static const char *const name[NODES] = {"c1", "c2", "c3", "p1", "p2"};
    char why[512];
    (void)state;
    memset(&w, 0, sizeof w);
    w.cluster = cluster_parse(file, sizeof file - 1, "c.yaml", why, sizeof why);
    if (w.cluster == NULL)
        fail_msg("%s", why);
    w.map = cluster_map(w.cluster);
    w.view = (struct view){.cluster = w.cluster, .map = w.map};
    for (int i = 0; i < NODES; i++) {
        w.node[i].name = name[i];
        w.node[i].reachable = true;
        snprintf(w.node[i].text, sizeof w.node[i].text, "uptime_ms 5\n");
    }
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    map_free(w.map);
    cluster_free(w.cluster);
    return 0;
}

static void says(int node, const char *line)
{
    size_t len = strlen(w.node[node].text);
    snprintf(w.node[node].text + len, sizeof w.node[node].text - len, "%s\n", line);
}

/* It begins and ends so, and there is nothing else; NULL: nothing at all. */
static struct wait assert_waits(const char *begins, const char *has)
{
    struct wait *waits = waits_find(state_of_nodes(&w.view, w.node)), first = waits[0];
    assert_string_equal(begins == NULL ? waits[0].text : waits[1].text, "");
    if (begins != NULL && strncmp(first.text, begins, strlen(begins)) != 0)
        fail_msg("\"%s\" does not begin with \"%s\"", first.text, begins);
    if (begins != NULL && strstr(first.text, has) == NULL)
        fail_msg("\"%s\" has no \"%s\"", first.text, has);
    free(waits);
    return first;
}

static void a_majority_of_coordinators_is_waited_for(void **state)
{
    (void)state;
    assert_waits(NULL, NULL);
    w.node[0].reachable = false;
    assert_waits(NULL, NULL);
    w.node[2].reachable = false;
    assert_waits("1 of 3 coordinators can be reached", "2 must be there");
    assert_waits("1 of 3 coordinators can be reached", "Start c1 or c3");
    for (int i = 0; i < NODES; i++)
        w.node[i].reachable = false;
    assert_waits(NULL, NULL);
}

static void a_silent_node_that_min_replicas_keeps_is_waited_for(void **state)
{
    (void)state;
    w.node[4].reachable = false;
    for (int i = 0; i < 3; i++)
        says(i, "silent.5 4000");
    assert_waits(NULL, NULL);
    w.map->placement[0].least = 2;
    assert_waits("'': writes wait for p2, which is silent since", "a lower min-replicas");
    w.node[4].reachable = true;
    says(0, "stalled_disk.5 4000");
    assert_waits("'': writes wait for p2", "Repair its hung disk, or apply");
}

static void a_silent_node_that_alone_has_keys_is_waited_for(void **state)
{
    (void)state;
    w.node[3].reachable = false;
    says(0, "silent.4 7000");
    says(1, "silent.4 3000"); /* it was restarted */
    assert_waits(NULL, NULL); /* the third one hears it */
    says(2, "silent.4 7000");
    struct wait wait = assert_waits("'a/', 'b/': only p1 has all of these keys", "Start it");
    assert_string_equal(wait.node, "p1");
    assert_string_not_equal(wait.since, "");
    w.map->placement[0].replica[1].state = REPLICA_OUT;
    assert_waits("'', 'a/', 'b/': only p1", "is silent since 20");
}

static void a_failover_is_advised_only_if_it_would_be_accepted(void **state)
{
    (void)state;
    w.map->placements = 1;
    w.map->placement[0].replica[1].state = REPLICA_FOLLOWING;
    w.node[3].reachable = false;
    for (int i = 0; i < 3; i++)
        says(i, "silent.4 7000");
    says(4, "follows 2\nfollows_far 1"); /* The status does not say which prefix it is. */
    assert_null(strstr(assert_waits("'': only p1", "p2 cannot take over").text, "assent "));
    says(4, "incomplete.1 1");
    assert_waits("'': only p1", "'assent failover ");
    w.node[0].reachable = w.node[1].reachable = false;
    struct wait *waits = waits_find(state_of_nodes(&w.view, w.node));
    assert_non_null(strstr(waits[1].text, "only p1"));
    assert_null(strstr(waits[1].text, "assent "));
    free(waits);
    w.node[0].reachable = w.node[1].reachable = true;
    snprintf(w.node[4].text, sizeof w.node[4].text, "follows_far 1\nincomplete.0 1\n");
    assert_waits("'': only p1", "p2 cannot take over");
    w.node[4].reachable = false;
    assert_waits("'': only p1", "p2 cannot take over");
}

/* Asserts the first obstacle to stopping the node, or for 0 to the health of the cluster. */
static void assert_obstacle(node_id node, const char *wanted)
{
    struct node_set nodes = {0};
    const struct cluster_state *state = state_of_nodes(&w.view, w.node);
    node_set_add(&nodes, node);
    json_t *all = node == 0 ? readiness_of_cluster(state) : readiness_to_stop(state, &nodes);
    const char *first = json_string_value(json_array_get(all, 0));
    assert_string_equal(first == NULL ? "" : first, wanted);
    json_decref(all);
}

static bool is_ready(node_id node)
{
    struct node_set nodes = {0};
    node_set_add(&nodes, node);
    json_t *all = readiness_of_nodes(state_of_nodes(&w.view, w.node), &nodes);
    const bool ready = json_array_size(all) == 0;
    json_decref(all);
    return ready;
}

static void a_node_can_stop_only_if_others_can_do_its_work(void **state)
{
    (void)state;
    struct map_placement *all = &w.map->placement[0];
    assert_obstacle(0, "c1 is not heard by every coordinator");
    for (int i = 0; i < 3; i++)
        says(i, "peer.1 9 0\npeer.2 9 0\npeer.3 9 0\npeer.4 9 0\npeer.5 9 0");
    assert_obstacle(0, "");
    assert_obstacle(1, "");
    assert_obstacle(5, "");
    assert_obstacle(4, "'a/' needs 1 in-sync replica, and would have 0");
    all->least = 2;
    assert_obstacle(5, "'' needs 2 in-sync replicas, and would have 1");
    all->least = 1;
    assert_true(is_ready(4));
    all->replica[0].state = REPLICA_JOINING;
    assert_false(is_ready(4));
    assert_true(is_ready(5));
    assert_obstacle(0, "p1 is not in sync for ''");
    assert_obstacle(5, "'' needs 1 in-sync replica, and would have 0");
    says(1, "rolled_back 1");
    assert_obstacle(0, "c2 is recovering from a restored disk");
    assert_obstacle(1, "a quorum needs 2 of the coordinators, and would have 1");
    assert_obstacle(2, "");
    all->replica[1].going = true;
    assert_obstacle(2, "a change of the cluster is in progress");
}

static void who_has_never_asked_for_a_lease_is_waited_for(void **state)
{
    (void)state;
    w.node[4].reachable = false;
    for (int i = 0; i < 3; i++)
        says(i, "silent.5 7000");
    says(0, "unleased.5 1");
    says(1, "unleased.5 1");
    assert_waits(NULL, NULL); /* the third one can drop it */
    says(2, "unleased.5 1");
    assert_waits("no lost replica is dropped until p2 has asked for a lease once",
                 "start or upgrade it");
}

static void who_runs_and_is_not_heard_should_look_at_its_log(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++)
        says(i, "silent.5 7000");
    assert_waits("p2 runs, and no coordinator has heard it since 20", "peer.refused");
    w.node[4].reachable = false;
    assert_waits(NULL, NULL); /* others have its keys */
}

static void a_copy_waits_for_what_is_in_doubt_at_its_donor(void **state)
{
    (void)state;
    says(3, "in_doubt_oldest_ms 9000\nin_doubt_oldest " TXID);
    assert_waits(NULL, NULL);
    w.map->placement[0].replica[1].state = REPLICA_JOINING;
    struct wait wait = assert_waits("p2 copies '', and may have to wait for transaction " TXID,
                                    "in doubt at p1 since 20");
    assert_string_equal(wait.txid, TXID);
}

static void a_copy_waits_for_somebody_who_gives(void **state)
{
    (void)state;
    w.map->placement[0].replica[1].state = REPLICA_COPYING;
    assert_waits(NULL, NULL);
    says(4, "no_donor.0 1");
    assert_waits("p2 copies '', and is connected to nobody", "peer.unreachable");
    for (int i = 0; i < 3; i++)
        says(i, "silent.4 7000"); /* who has the keys is lost: that is said already */
    w.node[3].reachable = false;
    assert_waits("'', 'a/', 'b/': only p1", "Start it");
}

static void a_full_disk_is_waited_for(void **state)
{
    (void)state;
    says(4, "disk_full 0");
    assert_waits(NULL, NULL);
    says(3, "disk_full 1");
    assert_waits("the disk of p1 is full", "until there is room");
}

/* What the coordinators have heard from p1, the only replica of 'a/'. */
static struct contact contact_with_p1(void)
{
    struct contact *contacts = waits_contacts(state_of_nodes(&w.view, w.node)),
                   contact = contacts[1];
    free(contacts);
    return contact;
}

static void a_participant_has_failed_only_if_a_majority_does_not_hear_it(void **state)
{
    (void)state;
    says(2, "silent.4 9000");
    w.node[0].reachable = false;
    assert_string_equal(contact_with_p1().coordinator, "c2");
    assert_string_equal(contact_with_p1().replica, "p1");
    w.node[1].reachable = false;
    assert_null(contact_with_p1().coordinator);
    w.node[0].reachable = w.node[1].reachable = true;
    says(1, "silent.4 9000");
    assert_null(contact_with_p1().coordinator);
}

static void the_last_contact_is_the_latest_of_any_coordinator_that_had_one(void **state)
{
    (void)state;
    snprintf(w.node[0].text, sizeof w.node[0].text, "uptime_ms 2100\nsilent.4 2000\n");
    assert_int_equal(contact_with_p1().silent_ms, 0);
    snprintf(w.node[1].text, sizeof w.node[1].text, "uptime_ms 60000\nsilent.4 3000\n");
    snprintf(w.node[2].text, sizeof w.node[2].text, "uptime_ms 60000\nsilent.4 20000\n");
    assert_int_equal(contact_with_p1().silent_ms, 3000);
}

#define WAITS_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WAITS_TEST(a_majority_of_coordinators_is_waited_for),
        WAITS_TEST(a_silent_node_that_min_replicas_keeps_is_waited_for),
        WAITS_TEST(a_silent_node_that_alone_has_keys_is_waited_for),
        WAITS_TEST(who_has_never_asked_for_a_lease_is_waited_for),
        WAITS_TEST(a_failover_is_advised_only_if_it_would_be_accepted),
        WAITS_TEST(a_node_can_stop_only_if_others_can_do_its_work),
        WAITS_TEST(who_runs_and_is_not_heard_should_look_at_its_log),
        WAITS_TEST(a_copy_waits_for_what_is_in_doubt_at_its_donor),
        WAITS_TEST(a_copy_waits_for_somebody_who_gives),
        WAITS_TEST(a_full_disk_is_waited_for),
        WAITS_TEST(a_participant_has_failed_only_if_a_majority_does_not_hear_it),
        WAITS_TEST(the_last_contact_is_the_latest_of_any_coordinator_that_had_one),
    };
    return cmocka_run_group_tests_name("waits", tests, NULL, NULL);
}
