/* Rules of adoption that need a course of events which the simulator's seeds hardly ever have. */
#define ASSENT_MUTANTS 1

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "participant/database/adapter/state/ownership.h"

enum { SELF = 1, PEER };

extern const struct module ownership_module;
enum mutant mutant_active;

static struct map_candidate candidate[] = {{.node = SELF, .database = SELF},
                                           {.node = PEER, .database = SELF}};
static const struct map map = {.candidates = 2, .candidate = candidate};

/* The linker puts these two in place of the core's functions. */
const struct map *fake_participant_map(const struct participant *p);
uint64_t fake_point_lease_end_us(const struct participant *p);

const struct map *fake_participant_map(const struct participant *p)
{
    (void)p;
    return &map;
}

uint64_t fake_point_lease_end_us(const struct participant *p)
{
    (void)p;
    return 1000;
}

static struct participant *no_core(void *arg)
{
    return arg;
}

static void begin_term(struct adapter *a, uint32_t term)
{
    candidate[0].term = term;
    assert_true(ownership_follow_map(a));
}

/* An owner's rollback of a branch ends with this status. It then loses and regains its term. */
static bool refuses_branch_after(assent_status status)
{
    const struct txid branch = {{1, 2, 3, 4, 5, 6}};
    struct job rollback = {.kind = JOB_ROLLBACK};
    struct adapter a = {.config.self = SELF, .host.core = no_core};
    a.ownership = xcalloc(1, ownership_module.size);
    begin_term(&a, FIRST_TERM);
    ownership_guard_rollback(&a, &rollback, &branch);
    rollback.status = status;
    ownership_job_ended(&a, &rollback);
    begin_term(&a, 0);
    begin_term(&a, 7);
    const bool refuses = ownership_has_condemned(&a, &branch);
    free(a.ownership);
    return refuses;
}

static void an_owner_does_not_adopt_what_it_may_still_roll_back(void **state)
{
    (void)state;
    assert_false(refuses_branch_after(ASSENT_OK));
    assert_true(refuses_branch_after(ASSENT_UNREACHABLE));
    mutant_active = MUTANT_ADOPTS_OWN_CONDEMNED;
    assert_false(refuses_branch_after(ASSENT_UNREACHABLE));
    mutant_active = 0;
}

static bool is_final(assent_status reason)
{
    struct transaction *t = xcalloc(1, sizeof *t);
    transaction_note_abort(t, reason);
    const bool final = t->is_final;
    free(t);
    return final;
}

static void an_abort_without_a_reason_leaves_the_branch_to_the_next_attempt(void **state)
{
    (void)state;
    assert_true(is_final(ASSENT_CHECK_FAILED));
    assert_false(is_final(ASSENT_MAP_CHANGED) || is_final(ASSENT_OK) || is_final(ASSENT_EXPIRED));
    mutant_active = MUTANT_FORGOTTEN_ABORT_ROLLS_BACK;
    assert_true(is_final(ASSENT_EXPIRED));
    mutant_active = 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_owner_does_not_adopt_what_it_may_still_roll_back),
        cmocka_unit_test(an_abort_without_a_reason_leaves_the_branch_to_the_next_attempt),
    };
    return cmocka_run_group_tests_name("ownership", tests, NULL, NULL);
}
