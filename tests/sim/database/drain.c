#include "tests/sim/database/world.h"

struct drain_order drain_order_of(void *world)
{
    return ((const struct world *)world)->order;
}

static bool awaits_outcome(const struct txn *t)
{
    return t->state == PREPARED && t->prepared.kind != 0 && t->outcome.kind == OUTCOME_NONE;
}

/* The new URL leads to the same server, so that the other checks still hold. */
void drain_move(void *world)
{
    struct world *w = world;
    w->order.moves = false;
    for (const struct txn *t = w->txn; t < w->txn + w->txns; t++)
        require(w, !w->survey_works || !awaits_outcome(t),
                "the participant leaves a working server that has one of its parts");
}

void drain_step(struct world *w, bool faults)
{
    if (!w->drains || !faults || !one_in(w, 300))
        return;
    if (one_in(w, 2)) {
        w->order.moves = true;
        return;
    }
    w->order.drained = !w->order.drained;
    for (struct txn *t = w->txn; t < w->txn + w->txns; t++)
        t->meets_drain = false;
}

void drain_hears(struct world *w, const struct job *job)
{
    if (!w->drains || job->kind != JOB_SCAN)
        return;
    w->survey_works = job->status == ASSENT_OK;
    for (struct txn *t = w->txn; t < w->txn + w->txns; t++)
        t->surveyed = job_scan(job)->names.len > 0 &&
                      memmem(job_scan(job)->names.data, job_scan(job)->names.len, t->name.text,
                             strlen(t->name.text)) != NULL;
}

void drain_check(struct world *w, const struct adapter *l)
{
    if (!adapter_is_drained(l))
        return;
    for (const struct txn *t = w->txn; t < w->txn + w->txns; t++)
        require(w, !awaits_outcome(t) && !t->surveyed,
                "a drain is complete although a transaction is prepared");
}
