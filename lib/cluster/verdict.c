#include "lib/cluster/verdict.h"

#include "lib/base/mutant.h"

enum harm { HARM_NONE, HARM_POSSIBLE, HARM_CERTAIN };

enum part_report verdict_report_of(assent_status answer)
{
    if (answer == ASSENT_SQL_FAILED)
        return REPORT_UNDONE;
    if (answer == ASSENT_UNKNOWN)
        return REPORT_UNSURE;
    if (MUTANT(VERDICT_SILENCE_CONFIRMS))
        return REPORT_APPLIED;
    return answer == ASSENT_OK ? REPORT_APPLIED : REPORT_MISSING;
}

void verdict_add_report(struct outcome_facts *f, node_id node, enum part_report report)
{
    int at = 0, lowest = 0;
    for (; at < f->parts.n && f->parts.id[at] != node; at++)
        lowest = f->report[at] < f->report[lowest] ? at : lowest;
    if (at == PARTICIPANTS_MAX)
        at = lowest;
    else if (at == f->parts.n)
        f->report[f->parts.n++] = REPORT_MISSING;
    if (report >= f->report[at]) {
        f->parts.id[at] = node;
        f->report[at] = report;
    }
}

static node_id reporter_of(const struct outcome_facts *f, enum part_report report)
{
    for (int i = 0; i < f->parts.n; i++)
        if (f->report[i] == report)
            return f->parts.id[i];
    return 0;
}

/* The time in a branch's name precedes its transaction, which may have begun between this loss and
 * a later one that took its receipt. */
static bool may_follow(const struct outcome_facts *f, const struct loss *loss)
{
    return f->is_branch && txid_ms(&f->txid) + f->later_ms >= loss->to_ms &&
           loss->to_ms < f->losses->loss[f->losses->n - 1].to_ms;
}

/* A restored disk has discarded its prefix, although the time of its snapshot is not exact. */
static enum harm harm_to_keys(const struct outcome_facts *f, const struct loss *loss)
{
    bool sure = (loss->exact || loss->cause == LOSS_RESTORE) && f->source != SOURCE_COPY &&
                loss_spans(loss, &f->txid, f->commit_ts) && !may_follow(f, loss);
    if (MUTANT(VERDICT_POSSIBLE_IS_MIXED))
        sure = true;
    if (MUTANT(VERDICT_ANY_PREFIX))
        return HARM_CERTAIN;
    for (size_t i = 0; i < f->writes; i++)
        if (loss->exact ? loss_covers(loss, f->cluster, f->write[i])
                        : loss_may_cover(loss, f->write[i]))
            return sure ? HARM_CERTAIN : HARM_POSSIBLE;
    return HARM_NONE;
}

static enum harm harm_of(const struct outcome_facts *f, const struct loss *loss)
{
    if (!MUTANT(VERDICT_ANY_TIME) &&
        !loss_spans(loss, &f->txid, f->commit_ts + hlc_from_ms(f->later_ms)))
        return HARM_NONE;
    /* A rescue discards only transactions whose commit has not reached the surviving nodes. */
    if (MUTANT(VERDICT_RESCUE_HARMLESS) && loss->cause == LOSS_RESCUE)
        return HARM_NONE;
    if (loss->cause == LOSS_RESCUE && f->source != SOURCE_EVIDENCE)
        return HARM_NONE;
    if (f->keys == KEYS_LISTED)
        return harm_to_keys(f, loss);
    if (MUTANT(VERDICT_UNKNOWN_KEYS_SAFE))
        return HARM_NONE;
    if (MUTANT(VERDICT_TRUSTS_SURVIVORS) && f->keys == KEYS_NONE)
        return HARM_NONE;
    /* After any other loss than an exact restore, a participant that had keys may be gone. */
    return f->keys == KEYS_NONE && loss->cause == LOSS_RESTORE && loss->exact ? HARM_NONE
                                                                              : HARM_POSSIBLE;
}

static struct verdict of_commit(const struct outcome_facts *f)
{
    struct verdict v = {.kind = VERDICT_COMMITTED,
                        .unconfirmed = reporter_of(f, REPORT_MISSING) != 0 ||
                                       (f->parts.n > 0 && f->source >= SOURCE_COPY)};
    const node_id unsure = reporter_of(f, REPORT_UNSURE);
    if (!MUTANT(VERDICT_UNSURE_IGNORED) && unsure != 0)
        return (struct verdict){.kind = VERDICT_PART_MAY_BE_LOST, .node = unsure};
    if (MUTANT(VERDICT_NO_HISTORY_NO_LOSS) && f->losses == NULL)
        return v;
    if (f->losses == NULL)
        return (struct verdict){.kind = VERDICT_UNKNOWN};
    for (size_t i = 0; i < f->losses->n && v.kind != VERDICT_MIXED; i++) {
        const enum harm harm = harm_of(f, &f->losses->loss[i]);
        if (MUTANT(VERDICT_LOST_KEYS_IGNORED) && harm == HARM_CERTAIN)
            continue;
        if (harm == HARM_CERTAIN || (harm == HARM_POSSIBLE && v.loss == NULL)) {
            v.kind = harm == HARM_CERTAIN ? VERDICT_MIXED : VERDICT_KEYS_MAY_BE_LOST;
            v.loss = &f->losses->loss[i];
        }
    }
    return v;
}

/* A restored cluster presumes an abort for each transaction of the cluster that it replaces. */
static struct verdict of_abort(const struct outcome_facts *f)
{
    if (MUTANT(VERDICT_TRUSTS_PRESUMED_ABORT) || f->decision != ASSENT_RECOVERED)
        return (struct verdict){.kind = VERDICT_ABORTED};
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
    const node_id undone = reporter_of(f, REPORT_UNDONE);
    if (!MUTANT(VERDICT_UNKNOWN_IS_ABORT) && f->decision != ASSENT_OK &&
        assent_maybe_committed(f->decision))
        return (struct verdict){.kind = VERDICT_UNKNOWN};
    if (!MUTANT(VERDICT_UNDONE_IGNORED) && undone != 0)
        return (struct verdict){.kind = VERDICT_MIXED, .node = undone};
    if (!MUTANT(VERDICT_FORCE_IGNORED) && f->forced)
        return (struct verdict){.kind = VERDICT_MIXED};
    return f->decision == ASSENT_OK ? of_commit(f) : of_abort(f);
}
