/* lib/cluster/verdict: one row for each rule. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/cluster/verdict.h"

#define AT_MS 5000u
#define LOSS(cause_, exact_, from, to)                                                             \
    (&(struct losses_recorded){                                                                    \
        1,                                                                                         \
        &(struct loss){.cause = (cause_), .exact = (exact_), .from_ms = (from), .to_ms = (to)}})

static void each_situation_has_its_verdict(void **state)
{
    (void)state;
    const struct losses_recorded *none = &(struct losses_recorded){0};
    const struct losses_recorded *restore = LOSS(LOSS_RESTORE, true, 4000, 6000);
    const struct losses_recorded *vague = LOSS(LOSS_RESTORE, false, 0, 6000);
    const struct losses_recorded *earlier = LOSS(LOSS_RESTORE, true, 3000, 4000);
    const struct losses_recorded *later = LOSS(LOSS_RESTORE, true, 6000, 7000);
    const struct losses_recorded *failover = LOSS(LOSS_FAILOVER, true, 4000, 6000);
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
        {VERDICT_MIXED, {.undone = 7}},
        {VERDICT_MIXED, {.forced = true, .losses = none}},
        {VERDICT_MIXED, {.decision = ASSENT_CONFLICT, .forced = true}},
        {VERDICT_MIXED, {.losses = failover, .keys = KEYS_AFFECTED}},
        {VERDICT_PART_MAY_BE_LOST, {.unsure = 7, .losses = none}},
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
        if (v.kind != rows[i].kind)
            fail_msg("row %zu has the verdict %d, not %d", i, v.kind, rows[i].kind);
        assert_int_equal(v.node, facts.undone | facts.unsure);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_situation_has_its_verdict)};
    return cmocka_run_group_tests_name("verdict", tests, NULL, NULL);
}
