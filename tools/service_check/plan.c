#include "tools/service_check/plan.h"

#include <sysexits.h>

#include "tools/service_check/expect.h"
#include "tools/service_check/races.h"

static bool confirm(struct trial *t, enum service_step step)
{
    return expect(t, step, SIGNATURE_VALID, EXPECT_SUCCESS);
}

static bool confirm_without_effect(struct trial *t, enum service_step step)
{
    return expect_no_effect(t, step, SIGNATURE_VALID, EXPECT_SUCCESS);
}

static bool refuse_prepare(struct trial *t)
{
    return expect_no_effect(t, SERVICE_PREPARE, SIGNATURE_VALID, EXPECT_REFUSAL);
}

/* ---- aborts ---- */

static bool state_is_stable(struct trial *t)
{
    free(t->check->state);
    t->check->state = NULL;
    return trial_note_state(t) &&
           (t->baseline == NULL || strcmp(t->baseline, t->noted) == 0 ||
            check_problem(t->check, EX_CONFIG,
                          "the state changed although no call was made: leave times and request "
                          "counts out of it, and stop the service's other clients"));
}

static bool state_shows_reservation(struct trial *t)
{
    return t->baseline == NULL || strcmp(t->baseline, t->noted) != 0 ||
           check_problem(
               t->check, EX_CONFIG,
               "the state did not change after a successful prepare: make it show the "
               "stock that this payload reserves, and check that the prepare reserves it");
}

/* As the first trial, this one also verifies the set-up. */
static bool abort_after_prepare(struct trial *t)
{
    return state_is_stable(t) && reserve(t) && state_shows_reservation(t) &&
           confirm(t, SERVICE_ABORT) && trial_expect_baseline(t);
}

static bool duplicate_prepare(struct trial *t)
{
    return reserve(t) && confirm_without_effect(t, SERVICE_PREPARE) && confirm(t, SERVICE_ABORT) &&
           trial_expect_baseline(t);
}

static bool duplicate_abort(struct trial *t)
{
    return reserve(t) && confirm(t, SERVICE_ABORT) && confirm_without_effect(t, SERVICE_ABORT);
}

static bool abort_before_prepare(struct trial *t)
{
    return confirm_without_effect(t, SERVICE_ABORT);
}

static bool prepare_after_abort(struct trial *t)
{
    return reserve(t) && confirm(t, SERVICE_ABORT) && refuse_prepare(t);
}

/* The abort is not judged here, because abort_before_prepare() has done that. */
static bool first_prepare_after_abort(struct trial *t)
{
    struct call call = {.step = SERVICE_ABORT};
    const bool good = trial_send(t, &call, 1) && (!call_succeeded(&call) || refuse_prepare(t));
    calls_free(&call, 1);
    return good;
}

/* ---- signatures ---- */

static bool reject(struct trial *t, enum service_step step, enum signature signature)
{
    return expect_no_effect(t, step, signature, EXPECT_UNAUTHORIZED);
}

static bool reject_each_step(struct trial *t, enum signature a, enum signature b)
{
    return reject(t, SERVICE_PREPARE, a) && reject(t, SERVICE_PREPARE, b) && reserve(t) &&
           reject(t, SERVICE_ABORT, a) && reject(t, SERVICE_ABORT, b) &&
           reject(t, SERVICE_COMMIT, a) && reject(t, SERVICE_COMMIT, b);
}

static bool missing_signature(struct trial *t)
{
    return reject_each_step(t, SIGNATURE_NO_HEADERS, SIGNATURE_MISSING);
}

static bool wrong_signature(struct trial *t)
{
    return reject_each_step(t, SIGNATURE_WRONG_SECRET, SIGNATURE_OTHER_BODY);
}

static bool stale_signature(struct trial *t)
{
    return reject_each_step(t, SIGNATURE_PAST, SIGNATURE_FUTURE);
}

static bool several_signatures(struct trial *t)
{
    return reserve(t) && expect(t, SERVICE_ABORT, SIGNATURE_SEVERAL, EXPECT_SUCCESS);
}

/* ---- commits ---- */

static bool commit_after_prepare(struct trial *t)
{
    if (!reserve(t) || !confirm(t, SERVICE_COMMIT) || !trial_note_state(t))
        return false;
    if (t->baseline != NULL)
        effect_learn(&t->check->commit_effect, t->baseline, t->noted);
    return true;
}

static bool duplicate_commit(struct trial *t)
{
    return commit_after_prepare(t) && confirm_without_effect(t, SERVICE_COMMIT);
}

static bool prepare_after_commit(struct trial *t)
{
    return commit_after_prepare(t) && confirm_without_effect(t, SERVICE_PREPARE);
}

/* ---- the plan ---- */

/* These trials continue at the end of the check. The held reservation is open during most others,
 * which exposes a service that releases stock without looking at the id. */
struct kept {
    struct trial aborted, committed, held;
};

static bool late_duplicates(struct kept *kept)
{
    return refuse_prepare(&kept->aborted) &&
           confirm_without_effect(&kept->aborted, SERVICE_ABORT) &&
           confirm_without_effect(&kept->committed, SERVICE_PREPARE) &&
           confirm_without_effect(&kept->committed, SERVICE_COMMIT);
}

#define NEEDS(rule) RULE_BIT(RULE_##rule)

/* A rule is skipped unless the rules that it needs have passed, so that one bug is reported under
 * one name. */
static const struct {
    bool (*trial)(struct trial *t);
    unsigned needs;
    bool races;
} plan[RULES] = {
    [RULE_ABORT] = {.trial = abort_after_prepare},
    [RULE_DUPLICATE_PREPARE] = {.trial = duplicate_prepare, .needs = NEEDS(ABORT)},
    [RULE_DUPLICATE_ABORT] = {.trial = duplicate_abort, .needs = NEEDS(ABORT)},
    [RULE_ABORT_BEFORE_PREPARE] = {.trial = abort_before_prepare},
    [RULE_PREPARE_AFTER_ABORT] = {.trial = prepare_after_abort, .needs = NEEDS(ABORT)},
    [RULE_MISSING_SIGNATURE] = {.trial = missing_signature},
    [RULE_WRONG_SIGNATURE] = {.trial = wrong_signature},
    [RULE_STALE_SIGNATURE] = {.trial = stale_signature, .needs = NEEDS(WRONG_SIGNATURE)},
    [RULE_SEVERAL_SIGNATURES] = {.trial = several_signatures, .needs = NEEDS(ABORT)},
    [RULE_CONCURRENT_PREPARES] = {.trial = race_prepares,
                                  .needs = NEEDS(DUPLICATE_PREPARE),
                                  .races = true},
    [RULE_CONCURRENT_ABORTS] = {.trial = race_aborts,
                                .needs = NEEDS(DUPLICATE_ABORT),
                                .races = true},
    [RULE_PREPARE_DURING_ABORT] = {.trial = race_prepares_with_aborts,
                                   .needs = NEEDS(CONCURRENT_PREPARES) | NEEDS(CONCURRENT_ABORTS) |
                                            NEEDS(ABORT_BEFORE_PREPARE) |
                                            NEEDS(PREPARE_AFTER_ABORT),
                                   .races = true},
    [RULE_COMMIT] = {.trial = commit_after_prepare},
    [RULE_DUPLICATE_COMMIT] = {.trial = duplicate_commit, .needs = NEEDS(COMMIT)},
    [RULE_PREPARE_AFTER_COMMIT] = {.trial = prepare_after_commit,
                                   .needs = NEEDS(COMMIT) | NEEDS(DUPLICATE_PREPARE)},
    [RULE_CONCURRENT_COMMITS] = {.trial = race_commits,
                                 .needs = NEEDS(DUPLICATE_COMMIT) | NEEDS(PREPARE_AFTER_COMMIT),
                                 .races = true},
    [RULE_LATE_DUPLICATES] = {.needs = NEEDS(DUPLICATE_ABORT) | NEEDS(PREPARE_AFTER_ABORT) |
                                       NEEDS(DUPLICATE_COMMIT) | NEEDS(PREPARE_AFTER_COMMIT)},
    [RULE_LATE_COMMIT] = {.needs =
                              NEEDS(COMMIT) | NEEDS(ABORT_BEFORE_PREPARE) | NEEDS(DUPLICATE_ABORT)},
};

static bool run_trial(struct check *check, bool (*trial)(struct trial *t))
{
    struct trial t;
    const bool good = trial_begin(&t, check) && trial(&t);
    trial_end(&t);
    return good;
}

static bool test_rule(struct check *check, struct kept *kept)
{
    const enum rule rule = check->rule;
    bool good = true;
    switch (rule) {
    case RULE_ABORT:
        return trial_begin(&kept->aborted, check) && plan[rule].trial(&kept->aborted);
    case RULE_PREPARE_AFTER_ABORT:
        return run_trial(check, plan[rule].trial) && run_trial(check, first_prepare_after_abort);
    case RULE_COMMIT:
        return trial_begin(&kept->committed, check) && plan[rule].trial(&kept->committed);
    case RULE_LATE_DUPLICATES:
        return late_duplicates(kept);
    case RULE_LATE_COMMIT:
        return confirm(&kept->held, SERVICE_COMMIT);
    default:
        for (int i = 0; good && i < (plan[rule].races ? check->options->rounds : 1); i++)
            good = run_trial(check, plan[rule].trial);
        return good;
    }
}

void plan_run(struct check *check)
{
    struct kept kept = {0};
    unsigned passed = 0;
    for (enum rule rule = 0; rule < RULES && check->problem_status == 0; rule++) {
        check->rule = rule;
        if ((plan[rule].needs & ~passed) == 0 && test_rule(check, &kept)) {
            check->results[rule].outcome = OUTCOME_PASSED;
            passed |= RULE_BIT(rule);
        }
        if (rule == RULE_ABORT && trial_begin(&kept.held, check))
            reserve(&kept.held);
    }
    trial_end(&kept.aborted);
    trial_end(&kept.committed);
    trial_end(&kept.held);
}
