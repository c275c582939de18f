#include "tools/service_check/races.h"

#include "tools/service_check/expect.h"

#define SPREAD_US_MAX 100000

/* Sends the calls in a random order. In half of the rounds they start together. In the others they
 * are spread over the duration of one call, so that each can arrive in any phase of another. */
static bool race(struct trial *t, struct call calls[CALLS_MAX])
{
    struct check *check = t->check;
    uint64_t spread_us = check->prepare_us < SPREAD_US_MAX ? check->prepare_us : SPREAD_US_MAX;
    if (prng_below(&check->prng, 2) == 0)
        spread_us = 0;
    for (uint64_t i = CALLS_MAX; i > 0; i--) {
        const uint64_t chosen = prng_below(&check->prng, i);
        const struct call call = calls[chosen];
        calls[chosen] = calls[i - 1];
        calls[i - 1] = call;
        calls[i - 1].delay_us = spread_us * prng_below(&check->prng, 1000) / 1000;
    }
    return trial_send(t, calls, CALLS_MAX);
}

/* Races some prepares with calls of another step, which must all succeed. */
static bool race_and_expect(struct trial *t, int prepares, enum expectation of_prepares,
                            enum service_step other)
{
    struct call calls[CALLS_MAX] = {0};
    for (int i = 0; i < CALLS_MAX; i++)
        calls[i].step = i < prepares ? SERVICE_PREPARE : other;
    bool good = race(t, calls);
    if (good && prepares == CALLS_MAX) {
        /* If none of them succeeded, the service is out of stock. */
        const struct call *best = calls;
        while (best < calls + CALLS_MAX - 1 && !call_succeeded(best))
            best++;
        good = expect_reserved(t, best);
    }
    for (int i = 0; good && i < CALLS_MAX; i++)
        good = expect_response(t, &calls[i],
                               calls[i].step == SERVICE_PREPARE ? of_prepares : EXPECT_SUCCESS);
    calls_free(calls, CALLS_MAX);
    return good;
}

bool race_prepares(struct trial *t)
{
    return race_and_expect(t, CALLS_MAX, EXPECT_SUCCESS, SERVICE_PREPARE) &&
           trial_expect_effect(t, &t->check->prepare_effect, SERVICE_PREPARE) &&
           expect(t, SERVICE_ABORT, SIGNATURE_VALID, EXPECT_SUCCESS) && trial_expect_baseline(t);
}

bool race_aborts(struct trial *t)
{
    return reserve(t) && race_and_expect(t, 0, EXPECT_SUCCESS, SERVICE_ABORT) &&
           trial_expect_baseline(t);
}

/* A single abort matters, because a second one can hide the mistake of the first. */
bool race_prepares_with_aborts(struct trial *t)
{
    const int prepares = CALLS_MAX - 1 - (int)prng_below(&t->check->prng, 2);
    return race_and_expect(t, prepares, EXPECT_SUCCESS_OR_REFUSAL, SERVICE_ABORT) &&
           trial_expect_baseline(t) &&
           expect_no_effect(t, SERVICE_PREPARE, SIGNATURE_VALID, EXPECT_REFUSAL);
}

bool race_commits(struct trial *t)
{
    return reserve(t) && race_and_expect(t, 1, EXPECT_SUCCESS, SERVICE_COMMIT) &&
           trial_expect_effect(t, &t->check->commit_effect, SERVICE_COMMIT);
}
