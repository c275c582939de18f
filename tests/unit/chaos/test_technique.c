/* What a run of a technique says that it measured, beside requests and a journal made by hand. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>

#include "chaos/compare/result.h"

#define LOST_US UINT64_C(10000000)

struct fixture {
    struct technique_terms terms;
    struct trial trial;
    struct technique_result result;
};

static struct fixture *made(void)
{
    struct fixture *f = xcalloc(1, sizeof *f);
    f->terms = (struct technique_terms){.datacenters = 3, .clients = 1};
    f->trial = (struct trial){.technique = &techniques[0],
                              .terms = &f->terms,
                              .load = technique_load_new(3, 1, 1, false),
                              .begin_us = 0,
                              .lost_us = LOST_US,
                              .end_us = 2 * LOST_US};
    return f;
}

static void ended(struct fixture *f)
{
    technique_load_free(f->trial.load);
    free(f->result.written);
    free(f);
}

static struct request *request(struct fixture *f, int datacenter, uint64_t begin_us,
                               uint32_t took_us)
{
    struct technique_load *l = f->trial.load;
    l->request = xrealloc(l->request, (l->requests + 1) * sizeof *l->request);
    l->request[l->requests] = (struct request){.kind = REQUEST_WRITE,
                                               .begin_us = begin_us,
                                               .end_us = begin_us + took_us,
                                               .datacenter = datacenter,
                                               .good = true};
    return &l->request[l->requests++];
}

static void add(struct fixture *f, int64_t value, uint64_t end_us, bool acknowledged)
{
    struct history *h = f->trial.load->journal;
    const struct micro m = {.kind = MICRO_ADD, .value = value};
    uint32_t op = history_invoke(h, 0, 0, LEVEL_TRANSACTION, (int64_t)end_us * 1000 - 1, &m, 1);
    if (acknowledged)
        history_ok(h, op, (int64_t)end_us * 1000, 0);
    else
        history_info(h, op, (int64_t)end_us * 1000);
}

static void read_at(struct fixture *f, uint32_t reader, const int64_t *values, uint32_t n)
{
    struct history *h = f->trial.load->journal;
    const struct micro m = {.kind = MICRO_READ};
    uint32_t op =
        history_invoke(h, reader, reader, LEVEL_STRONG, (int64_t)f->trial.end_us * 1000, &m, 1);
    history_read(h, op, 0, values, n);
    history_ok(h, op, (int64_t)f->trial.end_us * 1000, 0);
}

static void writes_without_a_trace_are_counted_if_they_were_acknowledged(void **state)
{
    (void)state;
    struct fixture *f = made();
    for (int64_t value = 1; value <= 6; value++)
        add(f, value, (uint64_t)value * 1000000, value != 5);
    read_at(f, 1, (int64_t[]){1, 2}, 2);
    read_at(f, 2, (int64_t[]){1, 2, 4}, 3);
    f->trial.sleeps = 4;
    f->trial.late_us = 1000;
    technique_measure(&f->trial, &f->result);
    assert_int_equal(f->result.late_us, 250);
    assert_int_equal(f->result.acknowledged, 5);
    assert_int_equal(f->result.gone, 2); /* 3 and 6: 4 is somewhere, 5 was never promised */
    assert_int_equal(f->result.gone_us, LOST_US - 3000000);
    assert_int_equal(f->result.journal.verdict, VERDICT_FAILED);
    ended(f);
}

static void every_datacenter_counts_the_same_in_latencies(void **state)
{
    (void)state;
    struct fixture *f = made();
    for (uint64_t i = 0; i < 1000; i++)
        request(f, 0, i * 1000, 1000);
    for (uint64_t i = 0; i < 10; i++) {
        request(f, 1, i * 1000, 80000);
        request(f, 2, i * 1000, 140000);
    }
    request(f, 1, LOST_US + 1, 500000); /* after the loss */
    technique_measure(&f->trial, &f->result);
    assert_int_equal(f->result.latency[REQUEST_WRITE].p50, 80000);
    assert_int_equal(f->result.latency[REQUEST_WRITE].p99, 140000);
    assert_int_equal(f->result.latency[REQUEST_WRITE].p50_in[0], 1000);
    assert_int_equal(f->result.latency[REQUEST_WRITE].p50_in[1], 80000);
    assert_int_equal(f->result.latency[REQUEST_READ].p50, 0);
    ended(f);
}

static void writes_go_on_when_everybody_who_is_left_writes_again(void **state)
{
    (void)state;
    struct fixture *f = made();
    request(f, 0, LOST_US + 100, 100);  /* lost with its datacenter, whatever it says */
    request(f, 1, LOST_US - 100, 1000); /* had begun before */
    request(f, 1, LOST_US + 1000, 2000);
    technique_measure(&f->trial, &f->result);
    assert_true(f->result.writes_on_us == FAULT_NEVER);
    free(f->result.written);
    request(f, 2, LOST_US + 5000, 700000);
    technique_measure(&f->trial, &f->result);
    assert_int_equal(f->result.writes_on_us, 705000);
    assert_int_equal(f->result.loss_step, LOST_US / TECHNIQUE_STEP_US);
    assert_int_equal(f->result.written[f->result.loss_step], 2);
    assert_int_equal(f->result.written[f->result.loss_step + 2], 1);
    ended(f);
}

/* Writes 1, 2 and 3 of one group, and 4 of another, each for 100 us; a read that begins then. */
static struct technique_age age_of(int64_t seen, uint64_t at_us)
{
    struct fixture *f = made();
    for (int64_t value = 1; value <= 4; value++) {
        struct request *w = request(f, 0, (uint64_t)value * 1000, 100);
        w->value = value;
        w->group = value == 4;
    }
    struct request *r = request(f, 1, at_us, 10);
    r->kind = REQUEST_NEAR;
    r->value = seen;
    technique_measure(&f->trial, &f->result);
    struct technique_age age = f->result.age[REQUEST_NEAR];
    ended(f);
    return age;
}

static void a_read_is_as_old_as_the_first_write_that_it_misses(void **state)
{
    (void)state;
    assert_int_equal(age_of(3, 9000).old, 0);
    assert_int_equal(age_of(3, 9000).reads, 1);
    assert_int_equal(age_of(2, 9000).us_max, 9000 - 3100);
    assert_int_equal(age_of(1, 9000).us_max, 9000 - 2100);
    assert_int_equal(age_of(HISTORY_NIL, 9000).us_max, 9000 - 1100);
    assert_int_equal(age_of(2, 3050).old, 0); /* the third was under way */
}

/* Writes 1 and 3 of group 1, and 2 of group 0, each in the second of its number. Two replicas have
 * these values of the two groups, and journals with so many of the writes. */
static enum anomaly promise_of(enum keeping keeping, const int64_t has[4], uint32_t one,
                               uint32_t other)
{
    struct fixture *f = made();
    struct technique_load *l = f->trial.load;
    f->trial.technique = &(struct technique){.keeping = keeping};
    f->trial.failover_us = f->trial.mended_us = LOST_US;
    f->trial.complete_ms = 2500;
    for (; l->next_value <= 3; l->next_value++) {
        struct request *w = request(f, 0, (uint64_t)l->next_value * 1000000, 100);
        w->value = l->next_value;
        w->group = (int)(w->value % 2);
        w->ts = hlc_from_ms((uint64_t)w->value * 1000);
    }
    l->states = 2;
    l->state = xcalloc(2, sizeof *l->state);
    for (int i = 0; i < 4; i++) {
        l->state[i / 2].value[i % 2] = has[i] == 0 ? HISTORY_NIL : has[i];
        l->state[i / 2].ts[i % 2] = hlc_from_ms((uint64_t)has[i] * 1000);
    }
    read_at(f, 1, (int64_t[]){1, 2, 3}, one);
    read_at(f, 2, (int64_t[]){1, 2, 3}, other);
    assert_true(technique_judge_promise(&f->trial, &f->result.promise));
    assert_int_not_equal(f->result.promise.verdict, VERDICT_UNJUDGED);
    enum anomaly anomaly = f->result.promise.anomaly;
    ended(f);
    return anomaly;
}

static void followers_that_skip_a_write_or_lose_other_than_said_are_found(void **state)
{
    const int64_t behind[] = {0, 1, 2, 1}, skips[] = {2, 1, 0, 3};
    (void)state;
    assert_int_equal(promise_of(KEEPING_FOLLOWERS, behind, 2, 2), ANOMALY_NONE);
    assert_int_equal(promise_of(KEEPING_FOLLOWERS, skips, 2, 2), ANOMALY_TORN);
    assert_int_equal(promise_of(KEEPING_FOLLOWERS, behind, 2, 1), ANOMALY_LOST_ELEMENT);
    assert_int_equal(promise_of(KEEPING_FOLLOWERS, behind, 3, 2), ANOMALY_G1A);
}

static void masters_that_differ_or_keep_an_earlier_write_are_found(void **state)
{
    const int64_t last[] = {2, 3, 2, 3}, apart[] = {2, 3, 2, 1}, earlier[] = {2, 1, 2, 1};
    (void)state;
    assert_int_equal(promise_of(KEEPING_MASTERS, last, 3, 3), ANOMALY_NONE);
    assert_int_equal(promise_of(KEEPING_MASTERS, earlier, 2, 2), ANOMALY_NONE);
    assert_int_equal(promise_of(KEEPING_MASTERS, last, 3, 2), ANOMALY_NOT_CONVERGED);
    assert_int_equal(promise_of(KEEPING_MASTERS, apart, 3, 3), ANOMALY_NOT_CONVERGED);
    assert_int_equal(promise_of(KEEPING_MASTERS, earlier, 3, 3), ANOMALY_TIMESTAMP_ORDER);
}

static void only_the_guarantees_of_a_technique_count_against_it(void **state)
{
    (void)state;
    struct fixture *f = made();
    struct technique_result *r = &f->result;
    struct technique technique = techniques[0];
    r->technique = &technique;
    r->journal.verdict = r->whole[TECHNIQUE_FRESH].verdict = VERDICT_FAILED;
    assert_null(technique_shortfall(r));
    r->calm[TECHNIQUE_LINEARIZABLE].verdict = VERDICT_UNJUDGED;
    assert_ptr_equal(technique_shortfall(r), &r->calm[TECHNIQUE_LINEARIZABLE]);
    r->calm[TECHNIQUE_WHOLE].verdict = VERDICT_FAILED;
    assert_ptr_equal(technique_shortfall(r), &r->calm[TECHNIQUE_WHOLE]);

    technique.mend = NULL;
    assert_ptr_equal(technique_shortfall(r), &r->journal);
    r->journal.verdict = VERDICT_HELD;
    assert_ptr_equal(technique_shortfall(r), &r->whole[TECHNIQUE_FRESH]);

    r->promises = true;
    assert_null(technique_shortfall(r));
    r->promise.verdict = VERDICT_UNJUDGED;
    assert_ptr_equal(technique_shortfall(r), &r->promise);
    ended(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_guarantees_of_a_technique_count_against_it),
        cmocka_unit_test(followers_that_skip_a_write_or_lose_other_than_said_are_found),
        cmocka_unit_test(masters_that_differ_or_keep_an_earlier_write_are_found),
        cmocka_unit_test(writes_without_a_trace_are_counted_if_they_were_acknowledged),
        cmocka_unit_test(every_datacenter_counts_the_same_in_latencies),
        cmocka_unit_test(a_read_is_as_old_as_the_first_write_that_it_misses),
        cmocka_unit_test(writes_go_on_when_everybody_who_is_left_writes_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
