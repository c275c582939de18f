/* Keys that are put into cluster files: where they belong, with all else as it was; and files that
 * are replaced. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/cluster/cluster.h"
#include "lib/cluster/cluster_key.h"
#include "lib/cluster/write.h"
#include "lib/system/file.h"

#define KEY(digit) "00000000000000000000000000000000000000000000000000000000000000" digit
#define MADE       "\"" KEY("77") "\""

/* A file around the entry of node p2, whose lines it begins with. */
#define FILE_WITH(entry)                                                                           \
    "# ours\ncluster: {id: 000102030405060708090a0b0c0d0e0f, name: demo, epoch: 1}\n"              \
    "datacenters: [ams]\nnodes:\n"                                                                 \
    "  - {id: 1, name: c, role: coordinator, datacenter: ams, address: \"h:1\", keys: [" KEY(      \
        "11") "]}\n"                                                                               \
              "  - {id: 2, name: p, role: participant, datacenter: ams, address: \"h:2\", "        \
              "keys: [" KEY("12") "]}\n" entry "clients:\n"                                        \
                                  "  - name: app # who\n"                                          \
                                  "    keys: [" KEY(                                               \
                                      "41") ", new] # old, new\n"                                  \
                                            "    grants: [{prefix: \"\", rights: [read]}]\n"       \
                                            "placement: [{prefix: \"\", participants: [p, p2]}]\n"

#define P2 "id: 3, name: p2, role: participant, datacenter: ams, address: \"h:3\""

static const struct {
    const char *before, *after;
} good[] = {
    {FILE_WITH("  - {" P2 ", keys: [new]}\n"), FILE_WITH("  - {" P2 ", keys: [" MADE "]}\n")},
    {FILE_WITH("  - {keys: [ 'new' ], " P2 "}\n"), FILE_WITH("  - {keys: [ " MADE " ], " P2 "}\n")},
    {FILE_WITH("  - {" P2 ", keys: [] }\n"), FILE_WITH("  - {" P2 ", keys: [" MADE "] }\n")},
    {FILE_WITH("  - {" P2 "} # no keys\n"),
     FILE_WITH("  - {" P2 ", keys: [" MADE "]} # no keys\n")},
    {FILE_WITH("  - id: 3\n    name: p2 # new\n    role: participant\n    datacenter: ams\n"
               "    keys:\n      - new # soon\n    address: \"h:3\"\n"),
     FILE_WITH("  - id: 3\n    name: p2 # new\n    role: participant\n    datacenter: ams\n"
               "    keys:\n      - " MADE " # soon\n    address: \"h:3\"\n")},
    {FILE_WITH("  - id: 3\n    name: p2 # new\n    role: participant\n    datacenter: ams\n"
               "    address: \"h:3\"   # its address\n\n  # behind it\n"),
     FILE_WITH("  - id: 3\n    name: p2 # new\n    role: participant\n    datacenter: ams\n"
               "    address: \"h:3\"   # its address\n    keys: [" MADE "]\n\n  # behind it\n")},
    /* characters of several bytes, of a code page, and spaces from a web page */
    {FILE_WITH("  # gr\xc3\xbc\xc3\x9f \xe2\x80\x9cp2\xe2\x80\x9d\n  -\xc2\xa0{" P2
               ", keys: [new]}\n"),
     FILE_WITH("  # gr\xc3\xbc\xc3\x9f \xe2\x80\x9cp2\xe2\x80\x9d\n  -\xc2\xa0{" P2 ", keys: [" MADE
               "]}\n")},
    {FILE_WITH("  # gr\xfc\xdf\n  - {" P2 "}\n"),
     FILE_WITH("  # gr\xfc\xdf\n  - {" P2 ", keys: [" MADE "]}\n")},
};

/* The text with other line ends. */
static struct writer saved(const char *text, const char *line_end)
{
    struct writer w = {0};
    for (const char *c = text; *c != '\0'; c++)
        writer_raw(&w, *c == '\n' ? line_end : c, *c == '\n' ? strlen(line_end) : 1);
    return w;
}

static bool put(struct bytes text, enum cluster_section section, const char *name,
                struct writer *out)
{
    uint8_t key[NOISE_KEY_BYTES];
    assert_true(bytes_from_hex(KEY("77"), key, sizeof key));
    return cluster_key_put(text, section, name, key, out);
}

static void check(const char *before, const char *after, const char *line_end)
{
    struct writer from = saved(before, line_end), wanted = saved(after, line_end);
    struct writer got = {0};
    char why[512];
    if (!put(writer_view(&from), SECTION_NODES, "p2", &got))
        fail_msg("no place in\n%s", before);
    if (!bytes_equal(writer_view(&got), writer_view(&wanted)))
        fail_msg("%.*s\ninstead of\n%s", (int)got.len, (const char *)got.data, after);
    struct cluster *c =
        cluster_parse_keyless((const char *)got.data, got.len, "c.yaml", why, sizeof why);
    if (c == NULL)
        fail_msg("%s", why);
    assert_int_equal(cluster_node_named(c, "p2")->keys, 1);
    assert_false(cluster_node_named(c, "p2")->lacks_key);
    cluster_free(c);
    writer_free(&from);
    writer_free(&wanted);
    writer_free(&got);
}

static void a_key_is_put_where_it_belongs_and_all_else_stays(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        check(good[i].before, good[i].after, "\n");
        check(good[i].before, good[i].after, "\r\n");
        check(good[i].before, good[i].after, "\r");
    }
}

static void a_client_gets_a_second_key(void **state)
{
    (void)state;
    struct bytes text = bytes_of_text(good[0].after);
    struct writer got = {0};
    char why[512];
    struct cluster *c =
        cluster_parse_keyless((const char *)text.data, text.len, "c.yaml", why, sizeof why);
    assert_non_null(c);
    assert_int_equal(cluster_client_named(c, "app")->keys, 1);
    assert_true(cluster_client_named(c, "app")->lacks_key);
    cluster_free(c);
    assert_true(put(text, SECTION_CLIENTS, "app", &got));
    writer_u8(&got, 0);
    assert_non_null(strstr((char *)got.data, "    keys: [" KEY("41") ", " MADE "] # old, new\n"));
    writer_free(&got);
}

static void a_key_to_be_made_is_written_as_that(void **state)
{
    (void)state;
    struct bytes text = bytes_of_text(good[0].before);
    struct writer written = {0};
    char why[512] = "";
    struct cluster *c =
        cluster_parse_keyless((const char *)text.data, text.len, "c.yaml", why, sizeof why);
    assert_non_null(c);
    cluster_text(c, &written);
    cluster_free(c);
    c = cluster_parse_keyless((const char *)written.data, written.len, "c.yaml", why, sizeof why);
    assert_string_equal(why, "");
    assert_true(cluster_node_named(c, "p2")->lacks_key);
    assert_false(cluster_node_named(c, "p")->lacks_key);
    cluster_free(c);
    writer_free(&written);
}

static void no_place_is_no_place(void **state)
{
    (void)state;
    struct writer out = {0};
    const char *text = good[0].before;
    assert_false(put(bytes_of_text(text), SECTION_NODES, "p", &out));    /* has one */
    assert_false(put(bytes_of_text(text), SECTION_NODES, "p3", &out));   /* is not there */
    assert_false(put(bytes_of_text(text), SECTION_CLIENTS, "p2", &out)); /* not there */
    assert_false(put(bytes_of_text("nodes: ["), SECTION_NODES, "p2", &out));
    assert_false(put(bytes_of_text(""), SECTION_NODES, "p2", &out));
    writer_free(&out);
}

static void a_replaced_file_keeps_its_mode_and_a_link_its_target(void **state)
{
    (void)state;
    const char *tmp = getenv("TMPDIR");
    char dir[256], file[300], link[300], why[512];
    struct writer text = {0};
    struct stat st;
    snprintf(dir, sizeof dir, "%s/assent-file-XXXXXX", tmp ? tmp : "/tmp");
    assert_non_null(mkdtemp(dir));
    snprintf(file, sizeof file, "%s/a", dir);
    snprintf(link, sizeof link, "%s/b", dir);
    assert_false(file_replace(file, bytes_of_text("x")));
    assert_int_equal(errno, ENOENT);
    assert_true(file_create(file, 0640, bytes_of_text("old")));
    assert_int_equal(symlink("a", link), 0);
    assert_true(file_replace(link, bytes_of_text("newer")));
    assert_int_equal(lstat(link, &st), 0);
    assert_true(S_ISLNK(st.st_mode));
    assert_int_equal(stat(file, &st), 0);
    assert_int_equal(st.st_mode & 07777, 0640);
    assert_true(file_read(file, 100, "it", &text, why, sizeof why));
    assert_true(bytes_equal(writer_view(&text), bytes_of_text("newer")));
    writer_free(&text);
    unlink(link);
    unlink(file);
    assert_int_equal(rmdir(dir), 0); /* nothing else is left */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_is_put_where_it_belongs_and_all_else_stays),
        cmocka_unit_test(a_client_gets_a_second_key),
        cmocka_unit_test(a_key_to_be_made_is_written_as_that),
        cmocka_unit_test(no_place_is_no_place),
        cmocka_unit_test(a_replaced_file_keeps_its_mode_and_a_link_its_target),
    };
    return cmocka_run_group_tests_name("cluster_key", tests, NULL, NULL);
}
