#include "participant/database/adapter/queues/lock_queue.h"

#include "lib/base/mutant.h"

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
    return (x->holder > y->holder) - (x->holder < y->holder);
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

/* Returns whether a session waits, and only for holders for which the one behind it waits too. */
static bool merely_queues(struct waits ahead, struct waits behind)
{
    size_t shared = 0;
    if (MUTANT(DEADLOCK_IGNORES_QUEUES))
        return ahead.n > 0;
    for (size_t i = 0; i < behind.n && shared < ahead.n; i++)
        while (shared < ahead.n && ahead.wait[shared].holder == behind.wait[i].holder)
            shared++;
    return ahead.n > 0 && shared == ahead.n;
}

void lock_queue_reduce(struct sample_job *sample)
{
    const struct waits all = waits_in(sample);
    struct writer kept = {0};
    if (all.n > 0)
        qsort(all.wait, all.n, sizeof *all.wait, by_sessions);
    for (size_t at = 0; at < all.n;) {
        const struct waits own = waits_of(all, all.wait[at].waiter);
        for (size_t i = 0; i < own.n; i++)
            if (!merely_queues(waits_of(all, own.wait[i].holder), own))
                writer_raw(&kept, &own.wait[i], sizeof *own.wait);
        at += own.n;
    }
    writer_free(&sample->waits);
    sample->waits = kept;
}

/* Returns the only name that both samples list, or NULL. */
static const struct sql_name *common_name(const struct sample_job *a, const struct sample_job *b)
{
    const struct sql_name *name = (const struct sql_name *)a->prepared.data, *found = NULL;
    for (size_t i = 0; i < a->prepared.len / sizeof *name; i++) {
        if (b->prepared.len == 0 ||
            memmem(b->prepared.data, b->prepared.len, &name[i], sizeof *name) == NULL)
            continue;
        if (MUTANT(DEADLOCK_GUESSES_BRANCH))
            found = NULL;
        if (found != NULL)
            return NULL;
        found = &name[i];
    }
    return found;
}

void lock_queue_name_holders(struct sample_job *sample, const struct sample_job *previous)
{
    const struct waits all = waits_in(sample);
    const struct sql_name *name = all.n == 0 ? NULL : common_name(sample, previous);
    for (size_t i = 0; i < all.n && name != NULL; i++) {
        struct lock_wait *wait = &all.wait[i];
        const struct waits earlier = waits_of(waits_in(previous), wait->waiter);
        for (size_t k = 0; k < earlier.n && wait->is_prepared; k++)
            if (earlier.wait[k].is_prepared && earlier.wait[k].instance == wait->instance)
                wait->holder_name = *name;
    }
}
