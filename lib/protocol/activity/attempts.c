#include "lib/protocol/activity/attempts.h"

static void count_failure(struct attempt_history *h, uint64_t took_us)
{
    struct attempt_series *series = &h->current;
    if (series->longest.status != h->last.status)
        *series = (struct attempt_series){0};
    if (took_us >= series->longest_us) {
        series->longest = h->last;
        series->longest_us = took_us;
    }
    series->total_us += took_us;
    if (series->total_us >= h->costliest.total_us)
        h->costliest = *series;
}

void attempt_history_add(struct attempt_history *h, uint64_t now_us, uint64_t terms,
                         struct txn_context *context)
{
    /* If the first attempt used an outdated map, its primary may have been replaced long ago. */
    if (h->n == 0 || (h->n == 1 && h->last.status == ASSENT_MAP_CHANGED))
        h->terms = terms;
    if (h->n == 0)
        h->first_us = now_us;
    else
        count_failure(h, now_us - h->last_us);
    h->last_us = now_us;
    context->retries = h->n++;
    context->retries_us = us_clamped(now_us - h->first_us);
    context->costliest = h->costliest.longest;
    context->takeover = h->terms != 0 && terms > h->terms;
}
