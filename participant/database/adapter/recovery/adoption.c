#include "participant/database/adapter/recovery/adoption.h"

#include "participant/database/adapter/recovery/name_query.h"
#include "participant/database/adapter/state/ownership.h"

struct adoption {
    /* By node, a map in which it was no owner, and since which it has had no rollback under way. */
    uint32_t quiet_at[NODES_MAX + 1];
    struct node_set yielding; /* These have reported that they follow O10. */
    struct node_set restless; /* These are standbys that have not reported that they are quiet. */
    struct node_set lasting;  /* The last attempt to end the sessions of these has failed. */
    uint32_t scan_map;        /* The map under which the running scan began. */
};

static bool is_removed(const struct adapter *a, node_id node)
{
    return a->host.node_name(node) == NULL;
}

/* Each term of a peer has ended by this owner's term, and by the last map that has closed the peer.
 * A removed node may have been a peer. */
bool adoption_awaits(const struct adapter *a, node_id node)
{
    const uint32_t closed_at = context_map(a)->closed_at[node];
    if (a->adoption->quiet_at[node] >= closed_at)
        return false;
    return ownership_is_peer(a, node) ? a->adoption->quiet_at[node] < ownership_get(a).term
                                      : is_removed(a, node);
}

/* A peer that has not said that it yields may roll back, on any connection, each name that is older
 * than its own fence. */
static bool all_yield(const struct adapter *a, node_id node, const struct txid *id)
{
    const struct peers peers = ownership_peers(a);
    for (uint32_t i = 0; i < peers.n; i++)
        if ((peers.node[i] == node || map_fences_name(context_map(a), peers.node[i], id)) &&
            !node_set_has(&a->adoption->yielding, peers.node[i]))
            return false;
    return true;
}

enum adoption_state adoption_of_name(const struct adapter *a, node_id node, const struct txid *id)
{
    const bool own = node == a->config.self, fenced = map_fences_name(context_map(a), node, id);
    if (MUTANT(OWNER_VOTES_ON_FENCED) && own)
        return ADOPTION_NEEDLESS;
    if (own && !fenced)
        return ADOPTION_NEEDLESS;
    if (MUTANT(ADOPTS_NOTHING))
        return ADOPTION_REFUSED;
    if (!sql_is_branch(id) || !(own || ownership_is_peer(a, node)) || !all_yield(a, node, id) ||
        ownership_has_condemned(a, id))
        return ADOPTION_REFUSED;
    enum adoption_state state = fenced ? ADOPTION_READY : ADOPTION_PENDING;
    if (MUTANT(ADOPTS_BESIDE_SESSIONS))
        return state;
    for (node_id other = 1; other <= NODES_MAX; other++)
        if (adoption_awaits(a, other))
            state = MAX(state, node_set_has(&a->adoption->lasting, other) ? ADOPTION_REFUSED
                                                                          : ADOPTION_PENDING);
    return state;
}

enum adoption_state adoption_of(const struct adapter *a, struct transaction *t)
{
    enum adoption_state state = ADOPTION_NEEDLESS;
    EACH_PIECE (piece, t) {
        const enum adoption_state of_piece = adoption_of_name(a, piece->node, &piece->id);
        state = MAX(state, of_piece);
    }
    return state;
}

/* The coordinators answer a question about a standby's name with a map that fences it. */
bool adoption_defers(struct adapter *a, struct transaction *t)
{
    if (!ownership_is_owner(a) || adoption_of(a, t) != ADOPTION_PENDING)
        return false;
    EACH_PIECE (piece, t)
        if (piece->node != a->config.self &&
            !map_fences_name(context_map(a), piece->node, &piece->id))
            name_query_ask(a, piece->node, &piece->id);
    return true;
}

bool adoption_admits(const struct adapter *a, struct transaction *t)
{
    if (MUTANT(STANDBY_VOTES) || adoption_of(a, t) <= ADOPTION_READY)
        return true;
    job_fail(t->job, ASSENT_MAP_CHANGED,
             "%s dates from before a takeover, and the new owner cannot accept it: repeat the work "
             "with a new name",
             t->piece[0].name.text);
    t->job->cause.kind = t->job->branch ? ABORT_FINAL : ABORT_OTHER;
    return false;
}

void adoption_hear(struct adapter *a, const struct candidate_report *report)
{
    struct adoption *all = a->adoption;
    all->quiet_at[report->node] = MAX(all->quiet_at[report->node], report->quiet_at);
    node_set_put(&all->yielding, report->node, report->yields);
    node_set_put(&all->restless, report->node,
                 report->yields && report->incarnation != 0 && report->term == 0 &&
                     report->quiet_at == 0);
}

bool adoption_needs_sessions(const struct adapter *a, node_id peer)
{
    return node_set_has(&a->adoption->restless, peer) && adoption_awaits(a, peer);
}

void adoption_scan_begins(struct adapter *a, struct scan_job *scan)
{
    if (!ownership_is_candidate(a))
        return;
    a->adoption->scan_map = context_map(a)->number;
    for (node_id node = 1; node <= NODES_MAX && scan->sessions.node == 0; node++)
        if (ownership_is_owner(a) && adoption_awaits(a, node) && is_removed(a, node))
            scan->sessions = (struct session_work){.node = node, .ends = true};
}

void adoption_scan_ended(struct adapter *a, const struct scan_job *scan)
{
    const struct session_work *work = &scan->sessions;
    if (!work->ends)
        return;
    node_set_put(&a->adoption->lasting, work->node, work->found);
    if (!work->found)
        a->adoption->quiet_at[work->node] = a->adoption->scan_map;
}

const struct module adoption_module = {.size = sizeof(struct adoption)};
