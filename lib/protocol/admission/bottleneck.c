#include "lib/protocol/admission/bottleneck.h"

#include <assert.h>
#include <sys/param.h>

#include "lib/base/mutant.h"

#define ROUND_US         100000u
#define PERIOD_US        500000u
#define SHORT_WAIT_US    UINT64_C(500000)
#define SHORT_QUEUE      2u   /* So many can wait under A2, which keeps a slow bottleneck busy. */
#define UNMEASURED_QUEUE 256u /* So many can wait in a queue that is too slow to be measured. */
#define CALM_US          UINT64_C(1000000) /* A2 ends after this time without a refusal. */
/* Random arrivals below the capacity hardly ever reach both of these. */
#define SUSTAINED_GROWTH 4u
#define SUSTAINED_EXCESS 24

static void measure(uint64_t latest[2], uint64_t us)
{
    latest[1] = latest[0];
    latest[0] = MAX(us, 1);
}

static uint64_t pace_us(const struct bottleneck *b)
{
    if (MUTANT(LOAD_STALL_SETS_PACE))
        return b->pace_us[0];
    return MIN(b->pace_us[0], b->pace_us[1]);
}

static uint64_t work_us(const struct bottleneck *b)
{
    if (MUTANT(LOAD_WORK_NOT_COUNTED))
        return 0;
    return MIN(b->work_us[0], b->work_us[1]);
}

static bool is_sustained(const struct bottleneck *b, uint64_t now_us)
{
    if (MUTANT(LOAD_STAYS_SUSTAINED))
        return b->sustained_until_us != 0;
    return now_us < b->sustained_until_us;
}

/* A slow bottleneck also gets its excess requests at long intervals. */
static uint64_t calm_us(const struct bottleneck *b)
{
    return MAX(CALM_US, 16 * pace_us(b));
}

/* A1. The margins cover errors of the estimates, and the rest of the commit. */
static bool fits_deadline(const struct bottleneck *b, uint32_t position, struct time_limit limit,
                          uint64_t now_us)
{
    uint64_t wait_us = position * pace_us(b);
    if (position > 0)
        wait_us -= MIN(pace_us(b), now_us - b->moved_us);
    if (MUTANT(LOAD_WAIT_NOT_PREDICTED))
        wait_us = 0;
    return now_us + wait_us * 17 / 16 + work_us(b) * 5 / 4 +
               (limit.deadline_us - limit.arrived_us) / 8 <=
           limit.deadline_us;
}

/* A2 */
static bool fits_load(const struct bottleneck *b, uint32_t position, struct time_limit limit,
                      uint64_t now_us)
{
    const uint64_t time_us = limit.deadline_us - limit.arrived_us;
    bool is_patient = b->longest_us < time_us / 5;
    if (MUTANT(LOAD_PATIENCE_IGNORED))
        is_patient = false;
    return !is_sustained(b, now_us) || is_patient || position <= SHORT_QUEUE ||
           position * pace_us(b) <= MIN(SHORT_WAIT_US, time_us / 3);
}

static bool is_blocked(const struct bottleneck *b)
{
    if (MUTANT(LOAD_BLOCKED_QUEUE_GROWS))
        return false;
    return b->waiting >= UNMEASURED_QUEUE && b->round.busy_us + b->pace_us[0] >= STANDSTILL_US;
}

static void set_waiting(struct bottleneck *b, uint32_t waiting, uint64_t now_us)
{
    if (b->waiting > 0 || b->round.wanted)
        b->round.busy_us += now_us - b->changed_us;
    b->waiting = waiting;
    b->changed_us = now_us;
}

bool bottleneck_arrives(struct bottleneck *b, struct time_limit limit, uint64_t now_us)
{
    assert(limit.arrived_us <= limit.deadline_us);
    if (b->waiting == 0 && !is_sustained(b, now_us) && now_us - b->changed_us > calm_us(b))
        *b = (struct bottleneck){.work_us = {b->work_us[0], b->work_us[1]},
                                 .served_us = b->served_us,
                                 .period.began_us = now_us};
    b->period.arrivals++;
    b->holds_locks = limit.holds_locks;
    b->long_wait_us = MAX(2 * SHORT_WAIT_US, (limit.deadline_us - limit.arrived_us) / 4);
    set_waiting(b, b->waiting + 1, now_us);
    const bool fits = pace_us(b) == 0 ? !is_blocked(b)
                                      : fits_deadline(b, b->waiting, limit, now_us) &&
                                            fits_load(b, b->waiting, limit, now_us);
    b->period.refused |= !fits;
    b->round.wanted |= !fits;
    return fits;
}

/* A request that is queued may stay in a queue that is twice as long. For its deadline, that holds
 * only at first, while a cold server may still become faster. */
bool bottleneck_keeps(const struct bottleneck *b, uint32_t position, struct time_limit limit,
                      uint64_t now_us)
{
    if (MUTANT(LOAD_TAIL_STAYS) && position > 0)
        return true;
    const bool early = now_us - limit.arrived_us < (limit.deadline_us - limit.arrived_us) / 5;
    return (position > 0 && pace_us(b) == 0) ||
           (fits_deadline(b, early ? (position + 1) / 2 : position, limit, now_us) &&
            fits_load(b, position / 2, limit, now_us));
}

/* Only a start ends a period, so a stall of any length counts once. After a refusal, the entrances
 * hide most of the demand. */
static void end_period(struct bottleneck *b, uint64_t now_us)
{
    const uint32_t arrivals = b->period.arrivals, departures = b->period.departures;
    const bool is_long = b->waiting * pace_us(b) > b->long_wait_us;
    const bool stands = b->holds_locks && is_long && b->waiting >= SUSTAINED_EXCESS &&
                        8 * arrivals >= 7 * departures;
    /* The arrivals at a long queue come in lumps, so it counts as growing at each new record. */
    const bool rises = b->period.refused || stands ||
                       (is_long ? b->waiting > b->record + b->record / 16
                                : arrivals > departures + departures / 8);
    if (rises)
        b->growth = MIN(b->growth + 1, SUSTAINED_GROWTH);
    else if (!is_long)
        b->growth = MAX(b->growth, 1) - 1;
    b->record = !is_long ? 0 : rises ? MAX(b->record, b->waiting) : b->record;
    b->excess = b->growth == 0 ? 0 : b->excess + arrivals - departures;
    bool grows = rises && b->growth == SUSTAINED_GROWTH &&
                 (b->period.refused || stands || (b->excess >= SUSTAINED_EXCESS && is_long));
    if (MUTANT(LOAD_NEVER_SUSTAINED))
        grows = false;
    if (MUTANT(LOAD_BURST_IS_SUSTAINED))
        grows = b->growth > 0;
    if (b->growth == 0 && !is_sustained(b, now_us))
        b->longest_us = 0;
    b->longest_us = MAX(b->longest_us, b->waiting * pace_us(b) + work_us(b));
    if (grows)
        b->sustained_until_us = now_us + calm_us(b);
    b->period.began_us = now_us;
    b->period.arrivals = b->period.departures = 0;
    b->period.refused = false;
}

void bottleneck_departs(struct bottleneck *b, enum departure how, uint32_t parallel,
                        uint64_t now_us)
{
    assert(b->waiting > 0);
    set_waiting(b, b->waiting - 1, now_us);
    b->period.departures += how != DEPARTS_REFUSED;
    if (how == DEPARTS_REFUSED && is_sustained(b, now_us))
        b->sustained_until_us = now_us + calm_us(b);
    if (how != DEPARTS_STARTED)
        return;
    b->moved_us = now_us;
    b->round.wanted = false;
    if (++b->round.starts >= MAX(parallel, 2) && b->round.busy_us >= ROUND_US) {
        measure(b->pace_us, b->round.busy_us / b->round.starts);
        b->round.busy_us = b->round.starts = 0;
    }
    if (now_us - b->period.began_us >= PERIOD_US)
        end_period(b, now_us);
}

/* Requests that ran at the same time may have met the same stall, so only one of them counts. */
void bottleneck_served(struct bottleneck *b, struct time_limit limit, uint64_t started_us,
                       uint64_t now_us)
{
    if (started_us < b->served_us)
        return;
    /* Work that its deadline has cut off would have taken longer. */
    measure(b->work_us, MAX(now_us - started_us, now_us >= limit.deadline_us ? b->work_us[0] : 0));
    b->served_us = now_us;
}

struct overload bottleneck_refusal(const struct bottleneck *b, enum bottleneck_kind at,
                                   uint64_t now_us)
{
    const uint64_t each_us = pace_us(b) != 0 ? pace_us(b) : b->round.busy_us / (b->waiting + 1);
    const uint64_t wait_ms = MAX(b->waiting * each_us, work_us(b)) / 1000;
    return (struct overload){at, (uint32_t)MIN(wait_ms, UINT32_MAX),
                             (uint32_t)MIN(each_us, UINT32_MAX), is_sustained(b, now_us)};
}
