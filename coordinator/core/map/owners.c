/*   O1  A coordinator leads no transaction that includes a standby (leader.c).
 *   O2  The map that ends a term closes the owner, and so decides its transactions. It waits for
 *       the owner's lease, unless the owner has given that up.
 *   O3  The same map fences the owner's names up to a time. Only a fenced name is ever called
 *       unused (names.c). */
#include <sys/param.h>

#include "coordinator/core/txn.h"
#include "lib/base/invariant.h"

/* All candidates notice the end of a server's outage within this time. */
#define GIVE_WAY_US    1500000u
#define FENCE_AHEAD_MS 1500u

static bool is_fresh(const struct candidacy *state, uint64_t now_us)
{
    return state->heard_us != 0 && now_us - state->heard_us < CANDIDATE_SILENT_US;
}

void owners_report(struct coordinator *c, const struct event *e)
{
    const struct map_candidate *sender = map_candidate(c->maps.map, e->from.node);
    struct candidacy *state = &c->maps.candidacy[e->from.node];
    struct candidate_report report;
    if (sender == NULL || !candidate_report_decode(blob_bytes(e->msg->members.body), &report) ||
        report.node != sender->node)
        return;
    const bool same = is_fresh(state, c->now_us) && state->fitness == report.fitness &&
                      state->term == report.term;
    *state = (struct candidacy){report.fitness, report.term, c->now_us,
                                same ? state->since_us : c->now_us, report.yields};
    EACH_CANDIDATE (other, c->maps.map) {
        const struct candidacy *last = &c->maps.candidacy[other->node];
        if (other == sender || other->database != sender->database)
            continue;
        if (c->up[other->node] != 0)
            coordinator_send(c, other->node, msg_ref(e->msg));
        if (MUTANT(SILENT_PEER_NOT_DESCRIBED))
            continue;
        /* The sender may have started too late to hear that it can adopt the other's branches. */
        if (report.yields && last->yields &&
            (c->up[other->node] == 0 || !is_fresh(last, c->now_us)))
            coordinator_send(c, sender->node,
                             candidate_report_msg(
                                 &(struct candidate_report){.node = other->node, .yields = true}));
    }
}

static bool reports(const struct coordinator *c, node_id node, enum fitness fitness,
                    uint64_t now_us)
{
    const struct candidacy *state = &c->maps.candidacy[node];
    return is_fresh(state, now_us) && state->fitness == fitness;
}

bool coordinator_hears_handover(const struct coordinator *c, node_id participant, uint64_t now_us)
{
    if (!reports(c, participant, CANDIDATE_LEAVING, now_us))
        return false;
    const struct map_candidate *leaving = map_candidate(c->maps.map, participant);
    EACH_CANDIDATE (each, c->maps.map)
        if (leaving != NULL && each->database == leaving->database && c->up[each->node] != 0 &&
            reports(c, each->node, CANDIDATE_FIT, now_us))
            return true;
    return false;
}

static bool has_been(const struct coordinator *c, const struct map_candidate *candidate,
                     enum fitness fitness, uint64_t for_us)
{
    const struct candidacy *state = &c->maps.candidacy[candidate->node];
    return is_fresh(state, c->now_us) && state->fitness == fitness &&
           state->term == candidate->term && state->heard_us - state->since_us >= for_us;
}

/* The participant with the database's name is presumably the nearest to the server. */
static int rank_of(const struct coordinator *c, const struct map_candidate *standby)
{
    const struct coordinator_files *files = c->config.files;
    if (standby->node == standby->database)
        return 2;
    return files->are_neighbors != NULL &&
           files->are_neighbors(files->arg, standby->node, standby->database);
}

/* Returns the best standby that has been fit for this long, or NULL. One whose fence is still
 * ahead of the clock would refuse every transaction. */
static const struct map_candidate *successor_of(const struct coordinator *c,
                                                const struct map_candidate *owner, uint64_t for_us)
{
    const struct map_candidate *best = NULL;
    EACH_CANDIDATE (each, c->maps.map) {
        bool fit = has_been(c, each, CANDIDATE_FIT, for_us);
        if (MUTANT(OWNER_MAY_BE_UNFIT))
            fit = true;
        if (fit && each != owner && each->database == owner->database && c->up[each->node] != 0 &&
            !leases_lost(c, each->node) && each->fenced_ms < c->wall_ms &&
            (best == NULL || rank_of(c, each) > rank_of(c, best)))
            best = each;
    }
    return best;
}

static const struct map_candidate *replacement_of(const struct coordinator *c,
                                                  const struct map_candidate *owner, bool lost)
{
    if (lost)
        return wanted_is_lost(c, owner->node) ? successor_of(c, owner, 0) : NULL;
    if (has_been(c, owner, CANDIDATE_LEAVING, 0))
        return successor_of(c, owner, 0);
    if (MUTANT(OWNER_NEVER_GIVES_WAY))
        return NULL;
    return has_been(c, owner, CANDIDATE_UNFIT, GIVE_WAY_US) ? successor_of(c, owner, GIVE_WAY_US)
                                                            : NULL;
}

void owners_plan(const struct coordinator *c, bool lost, struct map **next, struct node_set *close)
{
    const struct map *now = c->maps.map;
    EACH_CANDIDATE (owner, now) {
        const struct map_candidate *successor =
            owner->term == 0 ? NULL : replacement_of(c, owner, lost);
        if (successor == NULL)
            continue;
        if (*next == NULL)
            *next = map_copy(now);
        (*next)->cause = MAP_LOST;
        (*next)->candidate[owner - now->candidate].term = 0;
        (*next)->candidate[successor - now->candidate].term = now->number + 1;
        if (!MUTANT(OWNER_NOT_CLOSED))
            node_set_add(close, owner->node);
    }
}

void owners_close_removed(const struct map *now, const struct map *next, struct node_set *close)
{
    EACH_CANDIDATE (each, now)
        if (each->term != 0 && map_candidate(next, each->node) == NULL)
            node_set_add(close, each->node);
    if (!MUTANT(REPLACED_NOT_CLOSED))
        node_set_join(close, &next->replaced);
}

/* Clients go on using the old owner's names until they hear of the map. Each later name needs
 * another map, whereas the old owner cannot return before its fence. */
void owners_date(const struct coordinator *c, struct map *m)
{
    EACH_CANDIDATE (each, m)
        if (each->term == 0 && m->closed_at[each->node] == m->number)
            each->fenced_ms = MAX(each->fenced_ms, c->wall_ms + FENCE_AHEAD_MS);
    EACH_CANDIDATE (before, c->maps.map) {
        const struct map_candidate *after = map_candidate(m, before->node);
        if (before->term == 0 || after == NULL || after->term != 0)
            continue;
        INVARIANT(O2, m->closed_at[after->node] == m->number);
        INVARIANT(O3, after->fenced_ms > c->wall_ms && after->fenced_ms >= before->fenced_ms);
    }
}
