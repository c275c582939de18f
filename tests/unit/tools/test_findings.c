/* The rules of `assent doctor`: each finds what is planted, and nothing just short of it. */
#include "tests/unit/clients/night_fixture.h"

/* Of a program: not in the archive. */
#include "tests/unit/tools/state_fixture.h"
#include "tools/status/findings.h"

/* This takes the place of the build's version. */
const char version_text[] = "1.2.3";

#define WELL                                                                                       \
    "\nversion 1.2.3\ndisk_bytes 10000000000\ndisk_free_bytes 1000000000\n"                        \
    "file_system 61267\nkey_mode 384\nclients_max 2048\nstorage_stalled_ms 0\n"                    \
    "peer.1 900 0\npeer.2 900 0\npeer.3 900 0\n"

/* All but one are well. `wanted`: how the only finding begins; NULL: there is none. */
static void assert_finds(const struct cluster *c, node_id node, const char *says,
                         const char *wanted)
{
    const char *figures[] = {WELL, WELL, WELL, WELL, WELL}, *level = "", *text = "";
    char found[512];
    json_t *all = json_array();
    figures[node - 1] = says;
    const struct view view = {.cluster = c};
    const struct cluster_state *state = state_of_texts(&view, figures);
    findings_of_nodes(all, state, &(struct impairments){0});
    findings_of_databases(all, state, "_txn/");
    json_unpack(json_array_get(all, 0), "{s:s, s:s}", "level", &level, "text", &text);
    snprintf(found, sizeof found, "%s: %s", level, text);
    if (json_array_size(all) != (wanted != NULL) ||
        (wanted != NULL && strncmp(found, wanted, strlen(wanted)) != 0))
        fail_msg("%.40s: %zu findings, %s", says, json_array_size(all), found);
    json_decref(all);
}

static void what_a_node_says_is_judged(void **state)
{
    static const struct {
        node_id node;
        const char *says, *wanted; /* of two lines the first counts */
    } cases[] = {
        {P1, WELL, NULL},
        {C2, "", NULL},
        {P1, "\nversion 9.9" WELL, "advice: p1 runs 9.9"},
        {P1, "\nversion 1.2.3+dev.0123abcd" WELL, "advice: p1 runs 1.2.3+dev.0123abcd, but"},
        {P1, "disk_free_bytes 999999999" WELL, "advice: p1 has 953 of 9536 MiB"},
        {C1, "disk_free_bytes 0" WELL, "problem: c1 has 0 of"},
        {P1, "storage_stalled_ms 4999" WELL, NULL},
        {P1, "storage_stalled_ms 5000" WELL, "problem: the disk of p1"},
        {P1, "recent_votes 100\nrecent_votes_sync_us 3000000" WELL, "advice: p1 takes 30 ms"},
        {P1, "recent_votes 0\nrecent_votes_sync_us 0" WELL, NULL},
        {P1, "recent_votes 2\nrecent_votes_sync_us 3000000" WELL, NULL},
        {P1, "file_system 16914836" WELL, "problem: the data directory of p1 is on tmpfs"},
        {P1, "file_system 2435016766" WELL, "advice: the data directory of p1 is on btrfs"},
        {P1, "clients_max 700" WELL, "advice: p1 may open files for 700"},
        {P1, "key_mode 416" WELL, "problem: node.key of p1 has mode 0640"},
        {P1, "\ndatabase_warnings 0" WELL, NULL},
        {P1, "\ndatabase_warning.0 it is down" WELL, "problem: p1: it is down"},
        {P1, "key_mode 0" WELL, "problem: p1 cannot read"},
        {P1, "\npeer.1 900 9000" WELL, NULL}, /* that one's clock */
        {P1, "\npeer.1 900 -400\npeer.2 900 -400" WELL, "advice: the clock of p1 is 0.4 s ahead"},
        {P1, "\npeer.1 400000 -400\npeer.2 400000 -400" WELL, NULL},
        {C3, "\npeer.1 900 3000\npeer.2 900 3000" WELL, "problem: the clock of c3 is 3.0 s behind"},
        {P1, "\npeer.2 600000 0" WELL, "advice: p1 and c2 are 600 ms apart"},
        {C2, "\nversion 1.2.3\npeer.3 900 0\n", "problem: c2 and c1 both run"},
    };
    struct cluster *c = cluster_with(0, "p1, p2");
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_finds(c, cases[i].node, cases[i].says, cases[i].wanted);
    cluster_free(c);
}

static void the_layout_is_judged(void **state)
{
    struct cluster *c = cluster_with(0, "p1, p2");
    (void)state;
    c->node[1].datacenter = c->node[0].datacenter;
    assert_finds(c, P1, WELL, "advice: a majority of the coordinators is in d1");
    cluster_free(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_a_node_says_is_judged),
        cmocka_unit_test(the_layout_is_judged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
