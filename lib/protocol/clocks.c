#include "lib/protocol/clocks.h"

#include <stdio.h>

#include "lib/base/mutant.h"

#define STEPS_PER_RETENTION 64
/* The own wall clock has stepped if it and the monotonic one go so far apart between two events. */
#define STEP_MS 1000
/* For so long after a step what is heard may have been measured before it. */
#define STEP_DOUBT_US 3000000u

static int64_t own_over_ms(const struct clocks *c)
{
    return (int64_t)c->wall_ms - (int64_t)(c->now_us / 1000);
}

void clocks_own(struct clocks *c, uint64_t now_us, uint64_t wall_ms)
{
    int64_t before_ms = own_over_ms(c);
    c->now_us = now_us;
    c->wall_ms = wall_ms;
    int64_t step_ms = own_over_ms(c) - before_ms;
    if (c->begun && (step_ms > STEP_MS || step_ms < -STEP_MS)) {
        c->stepped = true;
        c->stepped_us = now_us;
    }
    c->begun = true;
}

void clocks_heard(struct clocks *c, int i, int64_t ahead_ms)
{
    if (c->stepped && c->now_us - c->stepped_us < STEP_DOUBT_US)
        return;
    c->known[i] = true;
    c->over_ms[i] = own_over_ms(c) + ahead_ms;
}

void clocks_move(struct clocks *c, const int *from, int n)
{
    const struct clocks before = *c;
    c->n = n;
    for (int i = 0; i < n; i++) {
        bool was = from[i] < COORDINATORS_MAX;
        c->known[i] = was && before.known[from[i]];
        c->over_ms[i] = was ? before.over_ms[from[i]] : 0;
    }
}

/* Whom it has not heard counts as far behind: with F+1 known it is the least of them. */
bool clocks_quorum(int64_t *reached, int known, int n, int64_t *out)
{
    int quorum = n / 2 + 1;
    for (int i = 1; i < known; i++) {
        int64_t moved = reached[i];
        int at = i;
        for (; at > 0 && reached[at - 1] > moved; at--)
            reached[at] = reached[at - 1];
        reached[at] = moved;
    }
    if (known < quorum)
        return false;
    *out = reached[known - quorum];
    return true;
}

uint64_t clocks_passed(const struct clocks *c)
{
    int64_t over[COORDINATORS_MAX], passed;
    int known = 0;
    for (int i = 0; i < c->n; i++)
        if (c->known[i])
            over[known++] = c->over_ms[i];
    if (!clocks_quorum(over, known, c->n, &passed))
        return 0;
    passed += (int64_t)(c->now_us / 1000);
    return passed <= 0 ? 0 : (uint64_t)passed;
}

bool clocks_believed(const struct clocks *c, uint32_t ahead_ms, uint64_t *wall_ms)
{
    uint64_t passed = c->n > 1 ? clocks_passed(c) : 0;
    *wall_ms = c->wall_ms;
    if (passed != 0 && *wall_ms > passed + ahead_ms && !MUTANT(OWN_CLOCK_BELIEVED))
        *wall_ms = passed + ahead_ms;
    if (*wall_ms < passed)
        *wall_ms = passed;
    return passed != 0;
}

bool clocks_refuse(const struct clocks *c, hlc_ts ts, hlc_ts last, uint64_t wall_ms,
                   uint32_t most_ms, char *why, size_t why_size)
{
    uint64_t ms = hlc_to_ms(ts), passed = clocks_passed(c);
    if (ms <= wall_ms + most_ms || ts <= last)
        return false;
    int64_t behind_ms = passed == 0 ? 0 : (int64_t)(passed - wall_ms);
    int n = snprintf(why, why_size, "%llu ms ahead of this node's clock, more than %u ms: ",
                     (unsigned long long)(ms - wall_ms), most_ms);
    if (n < 0 || (size_t)n >= why_size)
        return true;
    if (behind_ms > (int64_t)(ms - wall_ms) / 2)
        snprintf(why + n, why_size - (size_t)n,
                 "this node's clock is wrong, it is %lld ms behind the coordinators'",
                 (long long)behind_ms);
    else
        snprintf(why + n, why_size - (size_t)n,
                 "the clock that issued it is or was ahead by so much%s",
                 passed == 0 ? ", or this node's is behind" : "");
    return true;
}

uint64_t clocks_lead_ms(const struct clocks *c, hlc_ts ts, uint32_t allowed_ms)
{
    const uint64_t passed = clocks_passed(c);
    return passed != 0 && hlc_to_ms(ts) > passed + allowed_ms ? hlc_to_ms(ts) - passed : 0;
}

/* The watermark goes ahead at most twice as fast as the own monotonic clock, beginning from the one
 * that is durable, or at first from where the own wall clock was at the start. What stays ahead of
 * that for a whole retention is believed: a host was off for long, or had no clock when it started.
 */
hlc_ts clocks_watermark(struct clocks *c, uint32_t retention_ms, hlc_ts emitted)
{
    uint64_t passed = MUTANT(OWN_CLOCK_MOVES_W) ? c->wall_ms : clocks_passed(c),
             before = hlc_to_ms(emitted);
    if (c->n == 1 && c->wall_ms < passed)
        passed = c->wall_ms; /* two clocks are all there are */
    if (c->reach_ms == 0) {
        uint64_t own = c->wall_ms > retention_ms ? c->wall_ms - retention_ms : 0;
        c->reach_ms = emitted != 0 ? before : own;
        c->reach_us = c->kept_up_us = c->now_us;
    }
    uint64_t most = c->reach_ms + 2 * ((c->now_us - c->reach_us) / 1000);
    uint64_t to = passed > retention_ms ? passed - retention_ms : 0;
    c->reach_us = c->now_us;
    if (to <= most || MUTANT(OWN_CLOCK_MOVES_W))
        c->kept_up_us = c->now_us;
    else if (c->now_us - c->kept_up_us < retention_ms * UINT64_C(1000))
        to = most;
    if (to == 0)
        return 0;
    c->reach_ms = to > before ? to : before;
    if (to <= before || to - before < retention_ms / STEPS_PER_RETENTION)
        return 0;
    return hlc_from_ms(to);
}
