#include "lib/protocol/evidence.h"

#include <stdlib.h>

#include "lib/base/mutant.h"

static void hear_outcome(struct evidence *e, const struct outcome *outcome, node_id node,
                         bool of_coordinators)
{
    if (outcome->kind == OUTCOME_NONE || outcome_expired(outcome))
        return;
    if (outcome->kind == OUTCOME_COMMITTED && (e->committed_at == 0 || of_coordinators)) {
        e->committed_at = node;
        e->commit_ts = outcome->commit_ts;
    }
    if (outcome->kind == OUTCOME_ABORTED && e->aborted_at == 0)
        e->aborted_at = node;
    if (e->outcome.kind == OUTCOME_NONE || of_coordinators)
        e->outcome = *outcome;
}

static void hear(struct evidence *e, const struct testimony *t)
{
    const struct doubt_account *a = &t->account;
    if (a->head.epoch != 0 && (e->head.epoch == 0 || a->state == DOUBT_PREPARED || a->is_forced))
        e->head = a->head;
    if (e->participants.n == 0)
        e->participants = a->participants;
    if (e->client.text[0] == '\0')
        e->client = a->client;
    hear_outcome(e, &a->outcome, t->node, t->role == ROLE_COORDINATOR);
    if (a->is_forced)
        hear_outcome(e, &a->forced.told, t->node, true);
    e->majority |= t->head.majority;
}

static void weigh_part(struct evidence *e, struct evidence_part *part, const struct testimony *all,
                       size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const struct doubt_account *a = &all[i].account;
        int at = participants_index(&a->participants, part->node);
        if (at >= 0 && a->prepare_ts[at] != 0)
            part->prepare_ts = a->prepare_ts[at];
        if (all[i].node == part->node) {
            part->answered = true;
            part->hears_majority = all[i].head.majority;
            part->account = *a;
        }
    }
    enum doubt_state state = part->account.state;
    e->in_doubt += state == DOUBT_PREPARED;
    e->all_prepared &= part->prepare_ts != 0;
    if (part->answered && (state == DOUBT_UNHEARD || state == DOUBT_UNDER_WAY))
        e->unprepared_at = part->node;
    if (e->committed_at == 0 && part->prepare_ts > e->commit_ts)
        e->commit_ts = part->prepare_ts;
}

/* A commit that was forced while a participant was away is half applied if that participant never
 * prepared. It has no record of an abort, but it has the effect of one. While another participant
 * is in doubt, this is not counted, so that an interrupted `assent force` ends as it began. */
static void note_half_applied(struct evidence *e)
{
    bool forced_commit = false;
    node_id unheard = 0;
    for (int i = 0; i < e->parts; i++) {
        const struct doubt_account *a = &e->part[i].account;
        forced_commit |= a->is_forced && a->outcome.kind == OUTCOME_COMMITTED;
        if (e->part[i].answered && a->state == DOUBT_UNHEARD)
            unheard = e->part[i].node;
    }
    if (MUTANT(HALF_APPLIED_NOT_MIXED))
        return;
    if (forced_commit && e->aborted_at == 0 && e->in_doubt == 0)
        e->aborted_at = unheard;
}

void evidence_weigh(struct evidence *e, const struct txid *txid, const struct testimony *all,
                    size_t n, int coordinators)
{
    struct participants knowing = {0};
    int answering = 0;
    uint32_t map = 0;
    *e = (struct evidence){.head.txid = *txid};
    for (size_t i = 0; i < n; i++) {
        hear(e, &all[i]);
        map = all[i].head.map > map ? all[i].head.map : map;
        if (all[i].role == ROLE_COORDINATOR)
            answering++;
        else if (all[i].account.state > DOUBT_FORGOTTEN && knowing.n < PARTICIPANTS_MAX)
            knowing.id[knowing.n++] = all[i].node;
    }
    e->majority |= answering > coordinators / 2;
    e->orphan = e->head.epoch != 0 && map_era(e->head.epoch) < map_era(map);
    e->all_prepared = e->participants.n > 0;
    const struct participants *who = e->participants.n > 0 ? &e->participants : &knowing;
    e->parts = who->n;
    e->part = xcalloc((size_t)who->n + 1, sizeof *e->part);
    for (int i = 0; i < who->n; i++) {
        e->part[i].node = who->id[i];
        weigh_part(e, &e->part[i], all, n);
    }
    note_half_applied(e);
}

void evidence_date(struct evidence *e, const struct map *map, uint64_t forgotten_ms)
{
    e->orphan |= e->head.epoch != 0 && e->head.epoch < map_last_born_at(map) &&
                 txid_ms(&e->head.txid) < forgotten_ms;
}

void evidence_free(struct evidence *e)
{
    free(e->part);
    *e = (struct evidence){0};
}

node_id evidence_against(const struct evidence *e, enum outcome_kind outcome)
{
    if (MUTANT(FORCES_AGAINST_COMMIT) && outcome == OUTCOME_ABORTED)
        return 0;
    if (MUTANT(FORCES_UNPREPARED) && e->aborted_at == 0 && outcome == OUTCOME_COMMITTED)
        return 0;
    if (outcome == OUTCOME_ABORTED)
        return e->aborted_at != 0 ? 0 : e->committed_at;
    return e->committed_at != 0 ? 0 : e->aborted_at != 0 ? e->aborted_at : e->unprepared_at;
}

enum outcome_kind evidence_advice(const struct evidence *e)
{
    if (evidence_is_mixed(e))
        return OUTCOME_NONE;
    if (evidence_against(e, OUTCOME_COMMITTED) != 0)
        return OUTCOME_ABORTED;
    return e->committed_at != 0 || e->all_prepared ? OUTCOME_COMMITTED : OUTCOME_NONE;
}

void evidence_hand_on(const struct evidence *open, uint32_t n, struct map *rescue)
{
    rescue->list = xrealloc(rescue->list, ((size_t)rescue->listed + n + 1) * sizeof *rescue->list);
    for (uint32_t i = 0; i < n; i++) {
        const struct evidence *e = &open[i];
        struct outcome outcome = e->outcome;
        if (MUTANT(RESCUE_LISTS_NO_ABORT) && outcome.kind == OUTCOME_ABORTED)
            continue;
        if (outcome.kind == OUTCOME_NONE && e->unprepared_at != 0)
            outcome = (struct outcome){OUTCOME_ABORTED, 0, ASSENT_RECOVERED};
        if (outcome.kind != OUTCOME_NONE && e->head.epoch != 0 && e->participants.n > 0)
            rescue->list[rescue->listed++] = (struct map_listed){e->head, outcome, e->participants};
    }
}

const char *evidence_remedy(const struct evidence *e)
{
    if (e->in_doubt == 0)
        return "no participant that answers is in doubt";
    if (e->orphan)
        return "it is older than the rescue or coordinator replacement, so the coordinators cannot "
               "decide it: use 'assent force'";
    if (e->maybe_restored)
        return "a majority of the coordinators is available: run 'assent resolve' to wait for the "
               "outcome, or use 'assent force' if the participant's disk was restored";
    if (e->majority)
        return "a majority of the coordinators is available and will decide it: run 'assent "
               "resolve' to wait for the outcome";
    return "too few coordinators are available: start them, or use 'assent force' if they are "
           "permanently lost";
}

const char *evidence_part_word(const struct evidence_part *part)
{
    static const char *const words[] = {[DOUBT_UNHEARD] = "never prepared",
                                        [DOUBT_FORGOTTEN] = "forgotten",
                                        [DOUBT_UNDER_WAY] = "preparing",
                                        [DOUBT_PREPARED] = "in doubt",
                                        [DOUBT_DECIDED] = "aborted"};
    if (!part->answered)
        return part->prepare_ts != 0 ? "prepared" : "unknown";
    return part->account.outcome.kind == OUTCOME_COMMITTED ? "committed"
                                                           : words[part->account.state];
}
