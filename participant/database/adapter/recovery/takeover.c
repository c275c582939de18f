#include "participant/database/adapter/recovery/takeover.h"

#include "lib/base/invariant.h"
#include "participant/database/adapter/evidence/heuristic.h"
#include "participant/database/adapter/evidence/id_horizon.h"
#include "participant/database/adapter/evidence/lost_commits.h"
#include "participant/database/adapter/queues/vote_barrier.h"
#include "participant/database/adapter/recovery/owner_notes.h"
#include "participant/database/adapter/recovery/standby_health.h"
#include "participant/database/adapter/recovery/successor.h"
#include "participant/database/adapter/state/log_batch.h"
#include "participant/database/adapter/state/ownership.h"

static void take_over(struct adapter *a)
{
    lost_commits_follow_role(a);
    owner_notes_inherit(a);
    id_horizon_raise(a, a->wall_ms);
    if (!MUTANT(OWNER_VOTES_EARLY))
        successor_begin_term(a);
    context_log(a, "database.taken_over", "this participant now owns the database");
}

static void stand_by(struct adapter *a)
{
    const uint32_t warnings = heuristic_count(a) + lost_commits_exist(a);
    owner_notes_save_own(a);
    lost_commits_follow_role(a);
    successor_review(a);
    INVARIANT(O7, heuristic_count(a) + lost_commits_exist(a) == warnings);
    context_log(a, "database.standing_by", NOT_THE_OWNER);
}

void takeover_follow_map(struct adapter *a)
{
    if (!ownership_is_owner(a) && lost_commits_has_witness(a))
        lost_commits_follow_role(a); /* It had stopped before their removal was stored. */
    const bool new_term = ownership_follow_map(a);
    standby_health_follow_map(a, new_term);
    successor_release(a); /* The map may have a fence for which they wait. */
    if (!new_term)
        return;
    vote_barrier_expire(a, UINT64_MAX);
    (ownership_is_owner(a) ? take_over : stand_by)(a);
    INVARIANT(O7, ownership_is_owner(a) == (ownership_saved_notes(a).len == 0));
    lost_commits_store(a);
    log_batch_flush(a);
    ownership_store(a, ownership_get(a));
}
