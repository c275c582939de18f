/* Credentials, and the armor in which they are written. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "lib/cluster/credentials.h"
#include "lib/wire/armor.h"

#define PREFIX "assent-credentials-1."

static struct cluster_route route = {"fra", "public.example", 8100};
static char datacenters[][NAME_BYTES_MAX + 1] = {"ams", "fra", "lhr", "nrt"};
#define NODE(number, kind, place)                                                                  \
    {.id = (number),                                                                               \
     .name = "n" #number,                                                                          \
     .role = (kind),                                                                               \
     .datacenter = (place),                                                                        \
     .host = "h" #number,                                                                          \
     .port = 7100,                                                                                 \
     .key = {{number}},                                                                            \
     .keys = 1}
static struct cluster_node nodes[] = {
    NODE(1, ROLE_PARTICIPANT, 0), NODE(2, ROLE_PARTICIPANT, 0), NODE(3, ROLE_PARTICIPANT, 1),
    NODE(4, ROLE_PARTICIPANT, 2), NODE(5, ROLE_PARTICIPANT, 3), NODE(6, ROLE_COORDINATOR, 0),
};
static const struct cluster cluster = {
    .id = {7}, .epoch = 3, .datacenters = 4, .datacenter = datacenters, .nodes = 6, .node = nodes};

static struct credentials made, back;
static struct writer line;

static int make(void **state)
{
    (void)state;
    struct noise_keypair keys;
    nodes[5].routes = 1;
    nodes[5].route = &route;
    noise_keypair_new(&keys);
    credentials_make(&cluster, "reports", &keys, "fra", &made);
    credentials_write(&made, &line);
    return 0;
}

static int forget(void **state)
{
    (void)state;
    armor_wipe(&line);
    return 0;
}

static void assert_reads_as_made(const struct writer *text)
{
    struct writer again = {0};
    assert_true(credentials_recognize(writer_view(text)));
    assert_true(credentials_read(writer_view(text), &back));
    credentials_write(&back, &again);
    assert_true(bytes_equal(writer_view(&again), writer_view(&line)));
    armor_wipe(&again);
}

static void armor_keeps_data_of_every_length(void **state)
{
    (void)state;
    const uint8_t data[] = {0, 0xff, 0xfb, 0x3e, 0x3f, '\n', 0};
    for (size_t len = 0; len <= sizeof data; len++) {
        struct writer word = {0}, read = {0};
        armor_write("x.", bytes_of(data, len), &word);
        assert_false(armor_read("y.", writer_view(&word), &read));
        assert_true(armor_read("x.", writer_view(&word), &read));
        assert_true(bytes_equal(writer_view(&read), bytes_of(data, len)));
        armor_wipe(&word);
        armor_wipe(&read);
    }
}

static void they_name_the_coordinators_and_participants_of_three_datacenters(void **state)
{
    (void)state;
    const node_id expected[] = {1, 3, 4, 6};
    assert_reads_as_made(&line);
    assert_string_equal(back.client, "reports");
    assert_string_equal(back.datacenter, "fra");
    assert_int_equal(back.epoch, 3);
    assert_memory_equal(back.cluster_id, cluster.id, CLUSTER_ID_BYTES);
    assert_memory_equal(back.keys.public, made.keys.public, NOISE_KEY_BYTES);
    assert_int_equal(back.nodes, 4);
    for (int i = 0; i < back.nodes; i++) {
        assert_int_equal(back.node[i].id, expected[i]);
        assert_int_equal(back.node[i].key[0][0], expected[i]);
    }
    assert_string_equal(back.node[0].host, "h1");
    assert_string_equal(back.node[3].host, "public.example");
    assert_int_equal(back.node[3].port, 8100);
}

static void they_may_be_quoted_or_wrapped(void **state)
{
    (void)state;
    struct writer wrapped = {};
    writer_format(&wrapped, "\r\n  \"");
    for (size_t i = 0; i < line.len; i++)
        writer_format(&wrapped, "%c%s", line.data[i], i % 64 == 63 ? "\r\n  " : "");
    writer_format(&wrapped, "\"");
    assert_reads_as_made(&wrapped);
    armor_wipe(&wrapped);
}

static void a_cut_or_changed_line_is_refused(void **state)
{
    (void)state;
    for (size_t i = 0; i + 1 < line.len; i++) {
        const uint8_t was = line.data[i];
        assert_false(credentials_read(bytes_of(line.data, i), &back));
        line.data[i] = was == 'A' ? 'g' : 'A';
        assert_false(credentials_read(writer_view(&line), &back));
        line.data[i] = was;
    }
}

static void assert_refused(const struct credentials *c)
{
    struct writer text = {0};
    credentials_write(c, &text);
    assert_false(credentials_read(writer_view(&text), &back));
    armor_wipe(&text);
}

static void impossible_nodes_are_refused_despite_a_good_checksum(void **state)
{
    (void)state;
    static struct credentials bad;
    bad = made;
    bad.nodes = 0;
    assert_refused(&bad);
    bad = made;
    bad.node[1].id = bad.node[0].id;
    assert_refused(&bad);
    bad = made;
    bad.node[3].id = NODES_MAX + 1;
    assert_refused(&bad);
    bad = made;
    bad.node[0].keys = 0;
    assert_refused(&bad);
    bad = made;
    bad.node[0].name[0] = '\033';
    assert_refused(&bad);
}

static void a_line_is_not_taken_for_a_file_name_or_shown(void **state)
{
    (void)state;
    char text[2048];
    snprintf(text, sizeof text, "%.*s", (int)line.len - 1, line.data);
    assert_true(credentials_resemble(text));
    assert_true(credentials_resemble(text + 5));
    assert_false(credentials_resemble("/run/secrets/reports.credentials"));
    assert_false(credentials_resemble(NULL));
    snprintf(text, sizeof text, "open %.*s: failed", (int)line.len - 1, line.data);
    credentials_mask(text);
    assert_string_equal(text, "open " PREFIX "...: failed");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(armor_keeps_data_of_every_length),
        cmocka_unit_test(they_name_the_coordinators_and_participants_of_three_datacenters),
        cmocka_unit_test(they_may_be_quoted_or_wrapped),
        cmocka_unit_test(a_cut_or_changed_line_is_refused),
        cmocka_unit_test(impossible_nodes_are_refused_despite_a_good_checksum),
        cmocka_unit_test(a_line_is_not_taken_for_a_file_name_or_shown),
    };
    return cmocka_run_group_tests_name("credentials", tests, make, forget);
}
