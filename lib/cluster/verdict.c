#include "lib/cluster/verdict.h"

/* After any other loss than a restore, a participant that had a part may be gone. */
static bool may_discard(const struct outcome_facts *f, const struct loss *loss)
{
    const bool restore = loss->cause == LOSS_RESTORE;
    if (!loss_spans(loss, &f->txid, f->commit_ts))
        return false;
    if (f->keys == KEYS_AFFECTED)
        return true;
    return restore ? f->keys != KEYS_NONE || !loss->exact : loss->cause == LOSS_FAILOVER;
}

static struct verdict of_commit(const struct outcome_facts *f)
{
    if (f->unsure != 0)
        return (struct verdict){.kind = VERDICT_PART_MAY_BE_LOST, .node = f->unsure};
    if (f->losses == NULL)
        return (struct verdict){.kind = VERDICT_UNKNOWN};
    for (size_t i = 0; i < f->losses->n; i++)
        if (may_discard(f, &f->losses->loss[i]))
            return (struct verdict){.kind = f->keys == KEYS_AFFECTED ? VERDICT_MIXED
                                                                     : VERDICT_KEYS_MAY_BE_LOST,
                                    .loss = &f->losses->loss[i]};
    return (struct verdict){.kind = VERDICT_COMMITTED};
}

/* A restored cluster presumes an abort for each transaction of the cluster that it replaces. */
static struct verdict of_presumed_abort(const struct outcome_facts *f)
{
    if (f->losses == NULL)
        return (struct verdict){.kind = VERDICT_UNKNOWN};
    for (size_t i = f->losses->n; i-- > 0;) {
        const struct loss *loss = &f->losses->loss[i];
        if (loss->cause == LOSS_RESTORE && loss->to_ms >= txid_ms(&f->txid))
            return (struct verdict){.kind = VERDICT_FORGOTTEN, .loss = loss};
    }
    return (struct verdict){.kind = VERDICT_ABORTED};
}

struct verdict verdict_of(const struct outcome_facts *f)
{
    if (f->decision != ASSENT_OK && assent_maybe_committed(f->decision))
        return (struct verdict){.kind = VERDICT_UNKNOWN};
    if (f->forced || f->undone != 0)
        return (struct verdict){.kind = VERDICT_MIXED, .node = f->undone};
    if (f->decision == ASSENT_OK)
        return of_commit(f);
    return f->decision == ASSENT_RECOVERED ? of_presumed_abort(f)
                                           : (struct verdict){.kind = VERDICT_ABORTED};
}
