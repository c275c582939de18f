#include "tools/cli/cluster/receipts.h"

#include "lib/cluster/draft.h"

bool receipts_suit_majority(const struct cluster *c, const struct placement *p)
{
    int in_datacenter[DATACENTERS_MAX] = {0};
    const int majority = (p->replicas / 2) + 1;
    for (int i = 0; i < p->replicas; i++)
        if (++in_datacenter[cluster_node(c, p->replica[i])->datacenter] > p->replicas - majority)
            return false;
    return p->replicas >= MAJORITY_MIN && p->least <= majority && !p->merge;
}

void receipts_fit_mode(struct placement *p)
{
    if (bytes_has_prefix(p->prefix, bytes_of_text(RECEIPTS_PREFIX)) &&
        (p->replicas < MAJORITY_MIN || p->least > 1))
        p->majority = false;
}

/* Unlike cluster_place(), this also works on a draft to which prefixes have been added. */
static const struct placement *enclosing(const struct cluster *c)
{
    const struct bytes receipts = bytes_of_text(RECEIPTS_PREFIX);
    for (int i = c->placements - 1; i >= 0; i--)
        if (c->placement[i].prefix.len < receipts.len &&
            bytes_has_prefix(receipts, c->placement[i].prefix))
            return &c->placement[i];
    return NULL;
}

static bool contains(const node_id *list, int n, node_id id)
{
    for (int i = 0; i < n; i++)
        if (list[i] == id)
            return true;
    return false;
}

static bool has_same_nodes(const struct placement *a, const struct placement *b)
{
    bool same = a->replicas == b->replicas && a->followers == b->followers;
    for (int i = 0; same && i < a->replicas; i++)
        same = contains(b->replica, b->replicas, a->replica[i]);
    for (int i = 0; same && i < a->followers; i++)
        same = contains(b->follower, b->followers, a->follower[i]);
    return same;
}

static node_id primary_of(const struct placement *p)
{
    return p->majority ? p->ranked[0] : 0;
}

static bool is_unchanged(const struct placement *was, const struct placement *is)
{
    return has_same_nodes(was, is) && was->least == is->least && primary_of(was) == primary_of(is);
}

/* Gives `own` the nodes of `outer`. The participants that stay keep their order of preference. */
static void take_nodes(struct placement *own, const struct placement *outer)
{
    const struct placement was = *own;
    own->replicas = own->followers = 0;
    for (int i = 0; i < was.replicas; i++)
        if (contains(outer->replica, outer->replicas, was.replica[i]))
            draft_add_replica(own, was.replica[i], false);
    for (int i = 0; i < outer->replicas; i++)
        if (!draft_lists(own, outer->replica[i]))
            draft_add_replica(own, outer->replica[i], false);
    for (int i = 0; i < outer->followers; i++)
        draft_add_replica(own, outer->follower[i], true);
}

void receipts_follow(const struct change *c, struct cluster *draft)
{
    static const struct placement none;
    const struct bytes prefix = bytes_of_text(RECEIPTS_PREFIX);
    const struct cluster *base = change_base(c);
    const struct placement *was_outer = enclosing(base), *is_outer = enclosing(draft);
    const struct placement *was = base->placements > 0 ? cluster_place(base, prefix) : NULL;
    was_outer = was_outer != NULL ? was_outer : &none;
    was = was != NULL ? was : &none;
    if (is_outer == NULL || is_outer->merge || was->merge || !has_same_nodes(was, was_outer) ||
        (!was->majority && was->least != was_outer->least) || is_unchanged(was_outer, is_outer))
        return;

    const struct placement outer = *is_outer;
    const bool suits = receipts_suit_majority(draft, &outer);
    const bool suited = receipts_suit_majority(base, was_outer);
    const bool converts = suits && !suited;
    struct placement *own = draft_placement(draft, prefix, converts && !outer.majority);
    if (own == NULL)
        return;
    if (outer.majority && primary_of(&outer) != primary_of(was_outer)) {
        own->replicas = 0; /* A commit would otherwise wait for two primaries. */
        own->majority |= !was_outer->majority;
    }
    take_nodes(own, &outer);
    own->majority = converts || (own->majority && (suits || !suited || outer.majority));
    own->least = own->majority && outer.replicas >= MAJORITY_MIN ? 1 : outer.least;
    receipts_fit_mode(own);
}
