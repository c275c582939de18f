/* Drafts of a cluster file. Each test edits one, and parses its text. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "lib/cluster/draft.h"
#include "lib/cluster/write.h"

#define KEY(x) "\"" x "00000000000000000000000000000000000000000000000000000000000000\""
#define NODE(id, name, role, dc, more)                                                             \
    "  - {id: " id ", name: " name ", role: " role ", datacenter: " dc ", address: \"h:710" id     \
    "\", keys: [" KEY("0" id) "]" more "}\n"

/* clang-format off */
static const char file[] =
    "cluster: {id: 000102030405060708090a0b0c0d0e0f, name: t, epoch: 1}\n"
    "times: {lease: 1200ms}\n"
    "datacenters: [ams, fra, lhr]\n"
    "nodes:\n"
    NODE("1", "c1", "coordinator", "lhr", ", elsewhere: [{from: fra, address: \"far:1\"}]")
    NODE("2", "p2", "participant", "ams", "")
    NODE("3", "p3", "participant", "fra", "")
    NODE("4", "p4", "participant", "lhr", "")
    "clients:\n"
    "  - {name: m, keys: [" KEY("aa") "], admin: true}\n"
    "placement:\n"
    "  - {prefix: \"\", participants: [p4, p3, p2], writes: majority}\n"
    "  - {prefix: b/, participants: [p2], followers: [p3]}\n";
/* clang-format on */

static struct cluster *original, *result;
static struct cluster draft;

static struct cluster *parse(struct bytes text)
{
    char why[512];
    struct cluster *c = cluster_parse((const char *)text.data, text.len, "c.yaml", why, sizeof why);
    if (c == NULL)
        fail_msg("%s", why);
    return c;
}

static int begin(void **state)
{
    (void)state;
    original = parse(bytes_of_text(file));
    result = NULL;
    draft_init(&draft, original);
    return 0;
}

static int end(void **state)
{
    (void)state;
    draft_free(&draft);
    cluster_free(result);
    cluster_free(original);
    return 0;
}

static void finish(void)
{
    struct writer text = {0};
    cluster_text(&draft, &text);
    result = parse(writer_view(&text));
    writer_free(&text);
}

static void an_unchanged_draft_has_the_same_text(void **state)
{
    (void)state;
    struct writer was = {0}, is = {0};
    cluster_text(original, &was);
    cluster_text(&draft, &is);
    assert_true(bytes_equal(writer_view(&was), writer_view(&is)));
    writer_free(&was);
    writer_free(&is);
}

static void a_successor_takes_every_place_of_a_node(void **state)
{
    (void)state;
    struct cluster_node successor = {.id = 9,
                                     .name = "p9",
                                     .role = ROLE_PARTICIPANT,
                                     .host = "h",
                                     .port = 1,
                                     .key = {{9}},
                                     .keys = 1};
    successor.datacenter = draft_datacenter(&draft, "nrt");
    draft_add_node(&draft, &successor);
    draft_substitute(&draft, 3, 9);
    draft_remove_node(&draft, 3);
    draft_remove_datacenter(&draft, draft_datacenter(&draft, "fra"));
    finish();
    const node_id order[] = {4, 9, 2};
    assert_memory_equal(result->placement[0].ranked, order, sizeof order);
    assert_int_equal(result->placement[1].follower[0], 9);
    assert_null(cluster_node(result, 3));
    assert_string_equal(result->datacenter[cluster_node(result, 9)->datacenter], "nrt");
    assert_string_equal(result->datacenter[cluster_node(result, 4)->datacenter], "lhr");
    assert_int_equal(cluster_node(result, 1)->routes, 0);
    assert_int_equal(cluster_node(original, 1)->routes, 1);
}

static void prefixes_are_added_in_order_and_removed(void **state)
{
    (void)state;
    assert_null(draft_placement(&draft, bytes_of_text("a/"), false));
    struct placement *p = draft_placement(&draft, bytes_of_text("a/"), true);
    assert_true(draft_add_replica(p, 4, false));
    assert_true(draft_add_replica(p, 2, true));
    assert_true(draft_lists(p, 2) && draft_lists(p, 4) && !draft_lists(p, 3));
    draft_remove_placement(&draft, draft_placement(&draft, bytes_of_text("b/"), false));
    finish();
    assert_int_equal(result->placements, 2);
    assert_true(bytes_equal(result->placement[1].prefix, bytes_of_text("a/")));
    assert_int_equal(result->placement[1].replica[0], 4);
    assert_int_equal(result->placement[1].follower[0], 2);
}

static void a_prefix_takes_a_limited_number_of_replicas(void **state)
{
    (void)state;
    struct placement p = {0};
    for (node_id id = 1; id <= REPLICAS_MAX; id++)
        assert_true(draft_add_replica(&p, id, id % 2 == 0));
    assert_false(draft_add_replica(&p, 99, false));
    assert_false(draft_add_replica(&p, 99, true));
}

static void clients_stay_in_order_and_grants_are_replaced(void **state)
{
    (void)state;
    draft_client(&draft, "z", true);
    struct cluster_client *client = draft_client(&draft, "a", true);
    client->key[client->keys++][0] = 0xbb;
    draft_set_grant(client, bytes_of_text("x/"), GRANT_READ);
    draft_set_grant(client, bytes_of_text("y/"), GRANT_READ);
    draft_set_grant(client, bytes_of_text("y/"), GRANT_WRITE);
    draft_set_grant(client, bytes_of_text("x/"), 0);
    assert_ptr_equal(cluster_client_named(&draft, "a"), client);
    draft_remove_client(&draft, draft_client(&draft, "z", false));
    finish();
    assert_int_equal(result->clients, 2);
    assert_int_equal(cluster_client_named(result, "a")->grants, 1);
    assert_true(cluster_granted(result, "a", bytes_of_text("y/1"), GRANT_WRITE));
    assert_false(cluster_granted(result, "a", bytes_of_text("y/1"), GRANT_READ));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_unchanged_draft_has_the_same_text, begin, end),
        cmocka_unit_test_setup_teardown(a_successor_takes_every_place_of_a_node, begin, end),
        cmocka_unit_test_setup_teardown(prefixes_are_added_in_order_and_removed, begin, end),
        cmocka_unit_test(a_prefix_takes_a_limited_number_of_replicas),
        cmocka_unit_test_setup_teardown(clients_stay_in_order_and_grants_are_replaced, begin, end),
    };
    return cmocka_run_group_tests_name("draft", tests, NULL, NULL);
}
