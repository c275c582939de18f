/* lib/cluster/verdict: one row for each rule. */
#define ASSENT_MUTANTS 1

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/mutant.h"
#include "lib/cluster/verdict.h"

#define AT_MS 5000u
#define LOSS(cause_, exact_, from, to)                                                             \
    (&(struct losses_recorded){                                                                    \
        1,                                                                                         \
        &(struct loss){.cause = (cause_), .exact = (exact_), .from_ms = (from), .to_ms = (to)}})

#define PART(said) .parts = {1, {7}}, .report = {said}
#define A_KEY      .keys = KEYS_LISTED, .writes = 1, .write = &key, .cluster = &cluster

enum mutant mutant_active;

/* Returns -1 if all are right. */
static int first_wrong_row(void)
{
    const struct bytes key = bytes_of_text("a");
    const struct cluster cluster = {
        .placements = 1,
        .placement = &(struct placement){.prefix = bytes_of_text(""), .parent = -1}};
    const struct losses_recorded *rescue = LOSS(LOSS_RESCUE, false, 0, 6000);
    const struct losses_recorded *none = &(struct losses_recorded){0};
    const struct losses_recorded *restore = LOSS(LOSS_RESTORE, true, 4000, 6000);
    const struct losses_recorded *vague = LOSS(LOSS_RESTORE, false, 0, 6000);
    const struct losses_recorded *earlier = LOSS(LOSS_RESTORE, true, 3000, 4000);
    const struct losses_recorded *later = LOSS(LOSS_RESTORE, true, 6000, 7000);
    const struct losses_recorded *failover = LOSS(LOSS_FAILOVER, true, 4000, 6000);
    const struct losses_recorded two = {2, (struct loss[]){*restore->loss, *later->loss}};
    const struct {
        enum verdict_kind kind;
        struct outcome_facts facts; /* The decision is a commit unless the row names another. */
    } rows[] = {
        {VERDICT_COMMITTED, {.losses = none}},
        {VERDICT_COMMITTED, {.losses = earlier}},
        {VERDICT_COMMITTED, {.losses = later}},
        {VERDICT_COMMITTED, {.losses = restore, .keys = KEYS_NONE}},
        {VERDICT_UNKNOWN, {.losses = NULL}},
        {VERDICT_UNKNOWN, {.decision = ASSENT_RECOVERED, .losses = NULL}},
        {VERDICT_UNKNOWN, {.decision = ASSENT_UNKNOWN, .losses = none}},
        {VERDICT_UNKNOWN, {.decision = ASSENT_EXPIRED, .losses = none}},
        {VERDICT_MIXED, {PART(REPORT_UNDONE)}},
        {VERDICT_MIXED, {.forced = true, .losses = none}},
        {VERDICT_MIXED, {.decision = ASSENT_CONFLICT, .forced = true}},
        {VERDICT_MIXED, {.losses = failover, A_KEY}},
        {VERDICT_MIXED, {.losses = vague, A_KEY}},
        {VERDICT_COMMITTED, {.losses = failover, .keys = KEYS_LISTED}},
        {VERDICT_COMMITTED, {.losses = rescue, .source = SOURCE_RECEIPT, A_KEY}},
        {VERDICT_KEYS_MAY_BE_LOST, {.losses = rescue, .source = SOURCE_EVIDENCE, A_KEY}},
        {VERDICT_KEYS_MAY_BE_LOST, {.losses = restore, .source = SOURCE_COPY, A_KEY}},
        {VERDICT_KEYS_MAY_BE_LOST, {.losses = later, .later_ms = 1000, A_KEY}},
        {VERDICT_KEYS_MAY_BE_LOST, {.losses = &two, .is_branch = true, .later_ms = 1500, A_KEY}},
        {VERDICT_MIXED, {.losses = &two, .is_branch = true, .later_ms = 500, A_KEY}},
        {VERDICT_MIXED, {.losses = restore, .is_branch = true, .later_ms = 1500, A_KEY}},
        {VERDICT_PART_MAY_BE_LOST, {PART(REPORT_UNSURE), .losses = none}},
        {VERDICT_KEYS_MAY_BE_LOST, {.losses = restore}},
        {VERDICT_KEYS_MAY_BE_LOST, {.losses = vague, .keys = KEYS_NONE}},
        {VERDICT_KEYS_MAY_BE_LOST, {.losses = failover, .keys = KEYS_NONE}},
        {VERDICT_ABORTED, {.decision = ASSENT_CONFLICT, .losses = restore}},
        {VERDICT_ABORTED, {.decision = ASSENT_RECOVERED, .losses = earlier}},
        {VERDICT_ABORTED, {.decision = ASSENT_RECOVERED, .losses = failover}},
        {VERDICT_FORGOTTEN, {.decision = ASSENT_RECOVERED, .losses = later}},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct outcome_facts facts = rows[i].facts;
        facts.txid = txid_make(AT_MS, 0, 1);
        facts.commit_ts = (hlc_ts)AT_MS << 16;
        const struct verdict v = verdict_of(&facts);
        if (v.kind != rows[i].kind || v.node != facts.parts.id[0])
            return (int)i;
    }
    return -1;
}

static void each_situation_has_its_verdict(void **state)
{
    (void)state;
    assert_int_equal(first_wrong_row(), -1);
}

static void each_mutant_is_found(void **state)
{
    (void)state;
#define FIND(name, what)                                                                           \
    mutant_active = MUTANT_##name;                                                                 \
    assert_int_not_equal(first_wrong_row(), -1);
    TXID_MUTANT_MAP(FIND)
    mutant_active = 0;
}

static void silent_nodes_never_crowd_out_a_report(void **state)
{
    struct outcome_facts facts = {.losses = &(struct losses_recorded){0}};
    (void)state;
    for (node_id node = 1; node <= 2 * PARTICIPANTS_MAX; node++)
        verdict_add_report(&facts, node, verdict_report_of(ASSENT_DENIED));
    assert_int_equal(verdict_of(&facts).kind, VERDICT_COMMITTED);
    assert_true(verdict_of(&facts).unconfirmed);
    verdict_add_report(&facts, 100, REPORT_UNDONE);
    verdict_add_report(&facts, 100, REPORT_APPLIED);
    verdict_add_report(&facts, 101, REPORT_MISSING);
    assert_int_equal(verdict_of(&facts).kind, VERDICT_MIXED);
    assert_int_equal(verdict_of(&facts).node, 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_situation_has_its_verdict),
                                       cmocka_unit_test(each_mutant_is_found),
                                       cmocka_unit_test(silent_nodes_never_crowd_out_a_report)};
    return cmocka_run_group_tests_name("verdict", tests, NULL, NULL);
}
