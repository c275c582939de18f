/* The judgment whether a commit could succeed, from the nodes' reports. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/unit/tools/state_fixture.h"
#include "tools/status/blocks/availability.h"

#define KEY "00000000000000000000000000000000000000000000000000000000000000"
#define NODE(id, name, more)                                                                       \
    "  - {id: " #id ", name: " #name ", datacenter: dc1, address: \"h:" #id "\", keys: [" KEY      \
    "0" #id "], " more "}\n"

/* clang-format off */
static const char file[] =
    "cluster: {id: 000102030405060708090a0b0c0d0e0f, name: demo, epoch: 1}\n"
    "times: {lease: 1200ms}\n"
    "datacenters: [dc1]\n"
    "clients: [{name: app, keys: [" KEY "41], admin: yes}]\n"
    "nodes:\n"
    NODE(1, c1, "role: coordinator") NODE(2, c2, "role: coordinator")
    NODE(3, c3, "role: coordinator")
    NODE(4, p1, "role: participant") NODE(5, p2, "role: participant")
    NODE(6, p3, "role: participant")
    NODE(7, ledger, "role: participant, database: 'postgresql://h/bank'")
    "placement:\n"
    "  - {prefix: '_txn/', participants: [p1, p2, p3], writes: majority}\n"
    "  - {prefix: 'two/', participants: [p1, p2]}\n";
/* clang-format on */

#define UP       "map 1\n"
#define LOST(id) "disconnected." #id " 1\n"
#define WORKS    "database_up 1\n"

enum { LEDGER = 7 };

static struct view view;

static int setup(void **state)
{
    char why[512];
    (void)state;
    view.cluster = cluster_parse(file, sizeof file - 1, "c.yaml", why, sizeof why);
    if (view.cluster == NULL)
        fail_msg("%s", why);
    struct map *map = cluster_map(view.cluster);
    struct map_placement *receipts = &map->placement[availability_receipts(&view, "_txn/")];
    receipts->majority.active = true;
    for (int i = 0; i < receipts->replicas; i++) {
        receipts->replica[i].member = true;
        receipts->replica[i].state = i == 0 ? REPLICA_FULL : REPLICA_FOLLOWING;
    }
    view.map = map;
    return 0;
}

static struct availability judge(const char *c1, const char *c2, const char *owner)
{
    return availability_of(state_of_texts(&view, (const char *[]){c1, c2, "", "", "", "", owner}));
}

static void each_report_has_its_judgment_of_blocks(void **state)
{
    static const struct {
        const char *c1, *c2, *owner, *cause;
    } rows[] = {
        {UP, "", WORKS, "none"}, /* The observer reaches one coordinator, which hears the others. */
        {UP, "", "", "none"},    /* It does not reach the owner. */
        {UP LOST(2) LOST(7), UP LOST(1), WORKS, "none"}, /* One link between datacenters is cut. */
        {UP LOST(5), "", WORKS, "none"},
        {UP LOST(4), "", WORKS, "none"}, /* A standby will take over the receipts. */
        {UP LOST(7) "handover.7 1\n", "", "", "none"},
        {"", "", WORKS, "no_quorum"},
        {UP LOST(2) "unheard.3 1500\n", "", WORKS, "no_quorum"},
        {UP "version 1\npeer.7 10 0\n", "", WORKS, "no_quorum"},
        {UP LOST(4) "silent.5 1500\n", "", WORKS, "receipts"},
        {UP LOST(7), UP LOST(1) LOST(3), WORKS, "owner_down"}, /* Only an isolated one hears it. */
        {UP, "", "database_up 0\n", "database_down"},
        {UP, "", "database_up 0\ndatabase_draining 1\n", "drained"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const struct availability a = judge(rows[i].c1, rows[i].c2, rows[i].owner);
        const char *cause = outage_name(availability_of_blocks(&a, LEDGER, "_txn/"));
        if (strcmp(cause, rows[i].cause) != 0)
            fail_msg("row %zu has the cause %s", i, cause);
    }
}

static enum outage outage_of_two(const char *c1, bool writes)
{
    const struct availability a = judge(c1, "", WORKS);
    return availability_of_prefix(&a, availability_receipts(&view, "two/"), writes);
}

static void a_write_waits_until_a_lost_replica_is_dropped(void **state)
{
    (void)state;
    assert_int_equal(outage_of_two(UP LOST(6), true), OUTAGE_NONE);
    assert_int_equal(outage_of_two(UP LOST(4), true), OUTAGE_PENDING);
    assert_int_equal(outage_of_two(UP LOST(4), false), OUTAGE_NONE);
    assert_int_equal(outage_of_two(UP LOST(4) LOST(5), false), OUTAGE_PREFIX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_report_has_its_judgment_of_blocks),
        cmocka_unit_test(a_write_waits_until_a_lost_replica_is_dropped),
    };
    return cmocka_run_group_tests(tests, setup, NULL);
}
