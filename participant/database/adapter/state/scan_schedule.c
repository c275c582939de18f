#include "participant/database/adapter/state/scan_schedule.h"

struct scan_schedule {
    struct job *running, *last, *abandoned;
    uint64_t ended_us;
    struct timer timer, abandoned_timer;
};

static void destroy(struct adapter *a)
{
    job_free(a->scan_schedule->running);
    job_free(a->scan_schedule->last);
    job_free(a->scan_schedule->abandoned);
}

void scan_schedule_in(struct adapter *a, uint64_t delay_us)
{
    if (scan_schedule_is_running(a))
        return;
    a->scan_schedule->timer.kind = TIMER_SCAN;
    timer_set(&a->timers, &a->scan_schedule->timer, a->now_us + delay_us);
}

void scan_schedule_submit(struct adapter *a, struct job *scan)
{
    assert(!scan_schedule_is_running(a));
    a->scan_schedule->running = scan;
    context_submit(a, scan, &a->scan_schedule->timer, a->now_us + JOB_TIMEOUT_US);
}

void scan_schedule_abandon(struct adapter *a)
{
    struct scan_schedule *s = a->scan_schedule;
    if (s->running == NULL || s->abandoned != NULL)
        return;
    s->abandoned = s->running;
    s->running = NULL;
    job_scan(s->abandoned)->abandoned = true;
    s->abandoned_timer = (struct timer){.kind = TIMER_JOB, .owner = s->abandoned};
    timer_set(&a->timers, &s->abandoned_timer, MAX(s->timer.at_us, a->now_us));
    timer_clear(&a->timers, &s->timer);
}

void scan_schedule_discard(struct adapter *a)
{
    timer_clear(&a->timers, &a->scan_schedule->abandoned_timer);
    job_free(a->scan_schedule->abandoned);
    a->scan_schedule->abandoned = NULL;
}

void scan_schedule_ended(struct adapter *a)
{
    struct scan_schedule *s = a->scan_schedule;
    timer_clear(&a->timers, &s->timer);
    job_free(s->last);
    s->last = s->running;
    s->running = NULL;
    s->ended_us = a->now_us;
}

bool scan_schedule_is_running(const struct adapter *a)
{
    return a->scan_schedule->running != NULL;
}

const struct job *scan_schedule_last(const struct adapter *a)
{
    return a->scan_schedule->last;
}

uint64_t scan_schedule_age_us(const struct adapter *a)
{
    return a->now_us - a->scan_schedule->ended_us;
}

const struct module scan_schedule_module = {.size = sizeof(struct scan_schedule),
                                            .destroy = destroy};
