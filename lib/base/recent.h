/* The number and the sum of the durations that were measured in the last few minutes. */
#ifndef LIB_BASE_RECENT_H
#define LIB_BASE_RECENT_H

#include <stdint.h>

/* A duration counts for at least one such period, and for at most two. */
#define RECENT_PERIOD_US UINT64_C(150000000)

struct recent_sum {
    uint64_t period, n, us;
};

/* It begins as zeros. All times are in microseconds of a monotonic clock. */
struct recent {
    struct recent_sum sum[2];
};

static inline void recent_add(struct recent *r, uint64_t now_us, uint64_t duration_us)
{
    const uint64_t period = now_us / RECENT_PERIOD_US;
    struct recent_sum *sum = &r->sum[period % 2];
    if (sum->period != period)
        *sum = (struct recent_sum){.period = period};
    sum->n++;
    sum->us += duration_us;
}

static inline struct recent_sum recent_total(const struct recent *r, uint64_t now_us)
{
    struct recent_sum total = {.period = now_us / RECENT_PERIOD_US};
    for (int i = 0; i < 2; i++) {
        if (total.period - r->sum[i].period < 2) {
            total.n += r->sum[i].n;
            total.us += r->sum[i].us;
        }
    }
    return total;
}

#endif
