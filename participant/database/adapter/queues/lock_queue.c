#include "participant/database/adapter/queues/lock_queue.h"

#include <sys/param.h>

#include "lib/base/mutant.h"

#define KEPT_MAX   ((size_t)2 * SAMPLE_WAITS_MAX)
#define SHARED_MAX 16u /* A session with more waits than this does not pass them on to its queue. */
#define STEPS_MAX  64u /* A search visits this many sessions of a queue. */

struct waits {
    struct lock_wait *wait;
    size_t n;
};

static struct waits waits_in(const struct sample_job *sample)
{
    return (struct waits){(struct lock_wait *)sample->waits.data,
                          sample->waits.len / sizeof(struct lock_wait)};
}

static int by_sessions(const void *a, const void *b)
{
    const struct lock_wait *x = a, *y = b;
    if (x->waiter != y->waiter)
        return x->waiter < y->waiter ? -1 : 1;
    if (x->holder != y->holder)
        return x->holder < y->holder ? -1 : 1;
    return (x->instance > y->instance) - (x->instance < y->instance);
}

/* Returns the waits of one session, from an array that is sorted by waiter. */
static struct waits waits_of(struct waits all, uint64_t session)
{
    size_t first = 0, n = 0;
    for (size_t end = all.n; first < end;) {
        const size_t middle = first + (end - first) / 2;
        if (all.wait[middle].waiter < session)
            first = middle + 1;
        else
            end = middle;
    }
    while (first + n < all.n && all.wait[first + n].waiter == session)
        n++;
    return (struct waits){n == 0 ? NULL : all.wait + first, n};
}

/* A breadth-first search from one waiter, through the sessions that are ahead of it in a queue. */
struct search {
    struct waits all;
    uint64_t *visitor; /* At a session's first wait, it has the last waiter that has reached it. */
    struct step {
        struct waits waits;
        uint64_t instance; /* It identifies the waits that have led here. */
    } *step;
    struct writer kept;
};

static bool has_holder(struct waits own, const struct lock_wait *wait)
{
    for (size_t i = 0; i < own.n; i++)
        if (own.wait[i].holder == wait->holder && own.wait[i].is_prepared == wait->is_prepared &&
            strcmp(own.wait[i].holder_name.text, wait->holder_name.text) == 0)
            return true;
    return false;
}

static void keep(struct search *s, size_t first, const struct lock_wait *own, struct lock_wait wait)
{
    const size_t n = s->kept.len / sizeof wait - first;
    const struct waits kept = {n == 0 ? NULL : (struct lock_wait *)s->kept.data + first, n};
    wait.waiter = own->waiter;
    wait.waiter_name = own->waiter_name;
    if (wait.holder != wait.waiter && first + n < KEPT_MAX && !has_holder(kept, &wait))
        writer_raw(&s->kept, &wait, sizeof wait);
}

static void find_holders(struct search *s, struct waits own)
{
    const size_t first = s->kept.len / sizeof *own.wait;
    size_t steps = 1;
    s->step[0] = (struct step){own, 0};
    s->visitor[own.wait - s->all.wait] = own.wait->waiter;
    for (const struct step *at = s->step; at < s->step + MIN(steps, STEPS_MAX); at++) {
        for (size_t i = 0; i < at->waits.n; i++) {
            struct lock_wait wait = at->waits.wait[i];
            if (MUTANT(DEADLOCK_QUEUE_HOLDS))
                wait.is_queued = false;
            const struct waits ahead =
                wait.is_queued ? waits_of(s->all, wait.holder) : (struct waits){0};
            wait.instance += at->instance * UINT64_C(0x9e3779b97f4a7c15);
            if (MUTANT(DEADLOCK_QUEUES_CONFUSED))
                wait.instance = own.wait->instance;
            if (MUTANT(DEADLOCK_IGNORES_QUEUES) && ahead.n > 0)
                continue;
            if (ahead.n == 0 || ahead.n > SHARED_MAX) {
                keep(s, first, own.wait, wait);
            } else if (s->visitor[ahead.wait - s->all.wait] != own.wait->waiter) {
                s->visitor[ahead.wait - s->all.wait] = own.wait->waiter;
                s->step[steps++] = (struct step){ahead, wait.instance};
            }
        }
    }
}

void lock_queue_reduce(struct sample_job *sample)
{
    const struct waits all = waits_in(sample);
    if (all.n == 0)
        return;
    struct search s = {all, xcalloc(all.n, sizeof *s.visitor), xcalloc(all.n, sizeof *s.step), {0}};
    qsort(all.wait, all.n, sizeof *all.wait, by_sessions);
    for (size_t at = 0; at < all.n;) {
        const struct waits own = waits_of(all, all.wait[at].waiter);
        find_holders(&s, own);
        at += own.n;
    }
    free(s.visitor);
    free(s.step);
    writer_free(&sample->waits);
    sample->waits = s.kept;
}

/* Returns the number of names that both samples list, and the last of them. */
static size_t common_names(const struct sample_job *a, const struct sample_job *b,
                           const struct sql_name **last)
{
    const struct sql_name *name = (const struct sql_name *)a->prepared.data;
    size_t n = 0;
    for (size_t i = 0; i < a->prepared.len / sizeof *name && b->prepared.len > 0; i++) {
        if (memmem(b->prepared.data, b->prepared.len, &name[i], sizeof *name) != NULL) {
            *last = &name[i];
            n++;
        }
    }
    return n;
}

void lock_queue_name_holders(struct sample_job *sample, const struct sample_job *previous)
{
    const struct waits all = waits_in(sample);
    const struct sql_name *name = NULL;
    size_t names = all.n == 0 ? 0 : common_names(sample, previous, &name);
    if (MUTANT(DEADLOCK_GUESSES_BRANCH))
        names = MIN(names, 1);
    for (size_t i = 0; i < all.n && names > 0; i++) {
        struct lock_wait *wait = &all.wait[i];
        const struct waits earlier = waits_of(waits_in(previous), wait->waiter);
        if (MUTANT(DEADLOCK_BLAMES_FORMER_SESSION))
            wait->may_be_prepared = false;
        if (wait->may_be_prepared)
            wait->holder = 0;
        for (size_t k = 0; k < earlier.n && wait->is_prepared && names == 1; k++)
            if (earlier.wait[k].is_prepared && earlier.wait[k].instance == wait->instance)
                wait->holder_name = *name;
    }
}
