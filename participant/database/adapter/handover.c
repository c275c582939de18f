/* Decided branches that the participant leaves prepared (D9 and D10 in part.h). Either their
 * application commits them, or their group has aborted and they will be submitted again. Whatever
 * does not go as expected here is left to finish.c. */
#include "lib/wire/ops_codec.h"
#include "participant/database/adapter/part.h"

#define GRACE_US 250000u

void handover_check(struct liaison *l, struct part *p)
{
    part_move(p, PART_CHECKING);
    timer_set(&l->timers, &p->timer, l->now_us + JOB_PATIENCE_US);
    EACH_PIECE (piece, p)
        finish_submit(l, piece, JOB_CHECK);
}

void handover_checked(struct liaison *l, struct part *p)
{
    EACH_PIECE (piece, p) {
        struct job *job = piece->job;
        if (MUTANT(SQL_CALLER_TRUSTED) && !job->prepared)
            job->fate = FATE_COMMITTED;
        if (MUTANT(SQL_RELEASED_UNCHECKED))
            job->prepared = true;
        if (job->status == ASSENT_OK && p->outcome.kind == OUTCOME_ABORTED)
            piece->prepared = !job->prepared;
        else if (job->status == ASSENT_OK && job->fate == FATE_COMMITTED)
            finish_piece(l, piece);
        piece_drop_job(piece);
    }
    finish_tell(l, p);
}

static bool all_askers_take(const struct part *p)
{
    for (uint32_t i = 0; i < p->askers && i < PART_ASKERS_MAX; i++)
        if (!p->asker[i].takes_branches)
            return false;
    return true;
}

void handover_answer(struct liaison *l, struct part *p)
{
    const struct result yours = {.found = true, .key = bytes_of_text("-")};
    if (!all_askers_take(p)) { /* Somebody waits for the commit itself. */
        handover_check(l, p);
        return;
    }
    for (uint32_t i = 0; i < p->askers && i < PART_ASKERS_MAX; i++)
        liaison_answer_results(l, p->asker[i], results_encode(&yours, 1));
    p->askers = 0;
}

void handover_recorded(struct liaison *l, struct part *p)
{
    bool recorded = true;
    EACH_PIECE (piece, p) {
        if (piece->job != NULL)
            recorded &= piece->job->status == ASSENT_OK && piece->job->journaled;
        piece_drop_job(piece);
    }
    if (MUTANT(SQL_HANDED_UNRECORDED))
        recorded = true;
    if (!recorded || l->holds.n > 0) {
        finish_tell(l, p);
        return;
    }
    part_move(p, PART_HANDED);
    timer_set(&l->timers, &p->timer, l->now_us + GRACE_US);
    if (MUTANT(SQL_HANDED_FOREVER))
        timer_clear(&l->timers, &p->timer);
    handover_answer(l, p);
}

bool handover_begins(struct liaison *l, struct part *p)
{
    bool hands = p->for_caller && !p->restored && p->outcome.kind == OUTCOME_COMMITTED;
    if (p->outcome.kind == OUTCOME_ABORTED && part_releases(p)) {
        handover_check(l, p);
        return true;
    }
    EACH_PIECE (piece, p)
        hands &= *piece->proof.text != '\0';
    if (!hands || l->holds.n > 0)
        return false;
    part_move(p, PART_HANDING);
    timer_set(&l->timers, &p->timer, l->now_us + JOB_PATIENCE_US);
    EACH_PIECE (piece, p)
        if (!piece->has_id_row)
            finish_submit(l, piece, JOB_RECORD);
    if (p->awaited == 0)
        handover_recorded(l, p);
    return true;
}
