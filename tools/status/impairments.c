/* The diagnosis has three steps:
 *
 * 1. A hung, full or slow disk and a participant's pauses are measured by the node itself, so one
 *    coordinator that passes the measurement on is enough.
 * 2. Any other complaint could be the fault of either end. It is attributed to a node only if a
 *    majority of the coordinators makes it. A coordinator that is blamed in this way sees all other
 *    nodes as slow or silent, so its own complaints are then ignored.
 * 3. The remaining complaints describe links. They are merged for each pair of datacenters. */
#include "tools/status/impairments.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* Coordinators notice a crash at slightly different times, which must not look like a cut link. */
#define CUT_MS 2000u

struct complaint {
    enum impairment_cause cause;
    uint64_t ms;
    bool one_way; /* The coordinator receives from the node, but the node does not receive. */
};

struct witness {
    node_id id;
    bool blamed;
    struct complaint about[NODES_MAX + 1];
};

struct diagnosis {
    const struct view *view;
    struct node_set answered;
    struct node_set no_room; /* the nodes that say themselves that their disk is full */
    struct witness witness[COORDINATORS_MAX]; /* the coordinators that answered and report health */
    int witnesses, quorum;
    struct node_set settled;  /* the nodes whose trouble is explained without a link */
    struct node_set detoured; /* the participants whose coordinator's disk hangs */
    struct impairments found;
};

#define EACH_WITNESS(w, d)                                                                         \
    for (const struct witness *(w) = (d)->witness; (w) < (d)->witness + (d)->witnesses; (w)++)

bool impairment_is_of_disk(enum impairment_cause cause)
{
    return cause == IMPAIRMENT_HUNG_DISK || cause == IMPAIRMENT_FULL_DISK ||
           cause == IMPAIRMENT_SLOW_DISK;
}

bool impairment_is_failure(enum impairment_cause cause)
{
    return cause == IMPAIRMENT_HUNG_DISK || cause == IMPAIRMENT_FULL_DISK ||
           cause == IMPAIRMENT_CUT_LINK;
}

/* ---- the reports ---- */

static void read_complaints(struct witness *w, const struct node_state *node)
{
    /* Later rows win, because a participant that gives a reason is also listed as silent. */
    const struct {
        const struct node_rows *rows;
        enum impairment_cause cause;
        bool one_way;
    } lines[] = {
        {&node->silent, IMPAIRMENT_CUT_LINK, false},
        {&node->unheard, IMPAIRMENT_CUT_LINK, false},
        {&node->unanswered, IMPAIRMENT_CUT_LINK, true},
        {&node->slow_link, IMPAIRMENT_SLOW_LINK, false},
        {&node->interrupted, IMPAIRMENT_PAUSES, false},
        {&node->slow_disk, IMPAIRMENT_SLOW_DISK, false},
        {&node->stalled_disk, IMPAIRMENT_HUNG_DISK, false},
        {&node->full_disk, IMPAIRMENT_FULL_DISK, false},
    };
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
        EACH_ROW (row, lines[i].rows)
            w->about[row->id] = (struct complaint){lines[i].cause, row->ms, lines[i].one_way};
}

static void read_reports(struct diagnosis *d, const struct cluster_state *state)
{
    EACH_NODE (node, state) {
        node_set_put(&d->answered, node->id, node->answered);
        node_set_put(&d->no_room, node->id, node->disk_full != 0);
        if (node->role != ROLE_COORDINATOR || d->witnesses == COORDINATORS_MAX || !node->answered)
            continue;
        EACH_ROW (row, &node->no_acceptor)
            node_set_add(&d->detoured, row->id);
        d->witness[d->witnesses].id = node->id;
        read_complaints(&d->witness[d->witnesses++], node);
    }
}

/* The cause that a complaint suggests if it is taken to be about a link. */
static enum impairment_cause link_cause(const struct complaint *c)
{
    if (c->cause == IMPAIRMENT_CUT_LINK)
        return c->ms >= CUT_MS ? IMPAIRMENT_CUT_LINK : IMPAIRMENT_NONE;
    bool late = c->cause == IMPAIRMENT_SLOW_LINK || c->cause == IMPAIRMENT_PAUSES;
    return late ? IMPAIRMENT_SLOW_LINK : IMPAIRMENT_NONE;
}

static bool is_running(const struct diagnosis *d, node_id node)
{
    EACH_WITNESS (w, d)
        if (w->about[node].cause != IMPAIRMENT_CUT_LINK || w->about[node].one_way)
            return true;
    return node_set_has(&d->answered, node);
}

struct tally {
    int count[IMPAIRMENT_CAUSES];
    uint64_t ms[IMPAIRMENT_CAUSES]; /* the greatest */
    int about_links;
    int silences; /* cut links of any duration, without a report from the node */
};

static struct tally tally_of(const struct diagnosis *d, node_id node, bool with_blamed)
{
    struct tally t = {0};
    EACH_WITNESS (w, d) {
        const struct complaint *c = &w->about[node];
        if (w->blamed && !with_blamed)
            continue;
        t.count[c->cause]++;
        t.ms[c->cause] = MAX(t.ms[c->cause], c->ms);
        t.about_links += link_cause(c) != IMPAIRMENT_NONE;
        t.silences += c->cause == IMPAIRMENT_CUT_LINK && !c->one_way;
    }
    return t;
}

/* ---- nodes ---- */

static struct impairment *add(struct diagnosis *d, enum impairment_cause cause, node_id node,
                              uint64_t ms)
{
    struct impairments *all = &d->found;
    all->item = xrealloc(all->item, (all->n + 1) * sizeof *all->item);
    all->item[all->n] = (struct impairment){.cause = cause, .node = node, .ms = ms};
    node_set_add(&all->item[all->n].ends, node);
    return &all->item[all->n++];
}

static enum impairment_cause measured_cause(const struct tally *t, bool participant)
{
    if (t->count[IMPAIRMENT_HUNG_DISK] > 0)
        return IMPAIRMENT_HUNG_DISK;
    if (t->count[IMPAIRMENT_FULL_DISK] > 0)
        return IMPAIRMENT_FULL_DISK;
    /* A pause in the middle of a write also looks like a slow disk. */
    if (t->count[IMPAIRMENT_SLOW_DISK] > 0 &&
        t->count[IMPAIRMENT_SLOW_DISK] >= t->count[IMPAIRMENT_PAUSES])
        return IMPAIRMENT_SLOW_DISK;
    return participant && t->count[IMPAIRMENT_PAUSES] > 0 ? IMPAIRMENT_PAUSES : IMPAIRMENT_NONE;
}

static enum impairment_cause commonest_link_cause(const struct tally *t)
{
    enum impairment_cause late = t->count[IMPAIRMENT_PAUSES] > t->count[IMPAIRMENT_SLOW_LINK]
                                     ? IMPAIRMENT_PAUSES
                                     : IMPAIRMENT_SLOW_LINK;
    bool cut =
        t->ms[IMPAIRMENT_CUT_LINK] >= CUT_MS && t->count[IMPAIRMENT_CUT_LINK] >= t->count[late];
    return cut ? IMPAIRMENT_CUT_LINK : late;
}

static void diagnose_node(struct diagnosis *d, const struct cluster_node *node)
{
    bool participant = node->role == ROLE_PARTICIPANT;
    struct tally t = tally_of(d, node->id, true);
    enum impairment_cause cause = measured_cause(&t, participant);
    /* A coordinator reports only that its writes wait. */
    if (impairment_is_of_disk(cause) && node_set_has(&d->no_room, node->id))
        cause = IMPAIRMENT_FULL_DISK;
    /* waits.c reports a participant that runs although no coordinator hears it. */
    if (!is_running(d, node->id) || (participant && t.silences == d->witnesses)) {
        node_set_add(&d->settled, node->id);
        return;
    }
    if (cause == IMPAIRMENT_NONE) {
        t = tally_of(d, node->id, !participant);
        if (t.about_links < d->quorum)
            return;
        cause = commonest_link_cause(&t);
    }
    node_set_add(&d->settled, node->id);
    add(d, cause, node->id, cause == IMPAIRMENT_FULL_DISK ? 0 : t.ms[cause]);
}

/* ---- links ---- */

struct impairment *impairments_between(const struct impairments *all, const struct cluster *cluster,
                                       int a, int b)
{
    for (size_t i = 0; i < all->n; i++) {
        struct impairment *it = &all->item[i];
        if (it->observer == 0)
            continue;
        int near = cluster_node(cluster, it->observer)->datacenter;
        int far = cluster_node(cluster, it->node)->datacenter;
        if ((near == a && far == b) || (near == b && far == a))
            return it;
    }
    return NULL;
}

static void diagnose_link(struct diagnosis *d, const struct witness *w,
                          const struct cluster_node *node)
{
    const struct complaint *c = &w->about[node->id];
    enum impairment_cause cause = link_cause(c);
    const struct cluster *cluster = d->view->cluster;
    if (cause == IMPAIRMENT_NONE || w->blamed || node_set_has(&d->settled, node->id))
        return;
    struct impairment *link = impairments_between(
        &d->found, cluster, cluster_node(cluster, w->id)->datacenter, node->datacenter);
    if (link == NULL)
        link = add(d, IMPAIRMENT_NONE, node->id, 0);
    if (link->cause != cause && link->cause != IMPAIRMENT_CUT_LINK) {
        link->cause = cause;
        link->node = node->id;
        link->observer = w->id;
        link->ms = c->ms;
    }
    node_set_add(&link->ends, w->id);
    node_set_add(&link->ends, node->id);
    link->avoids |= node->role == ROLE_COORDINATOR;
    link->redirects |= node->role == ROLE_PARTICIPANT;
}

/* ---- what the cluster has done ---- */

static bool is_healthy(const struct diagnosis *d, node_id node)
{
    return !node_set_has(&d->settled, node);
}

/* Whether a healthy coordinator can use every node at both ends of the link. */
static bool has_bypass(const struct diagnosis *d, const struct impairment *link)
{
    EACH_WITNESS (w, d) {
        bool fits = is_healthy(d, w->id);
        for (node_id id = 1; fits && id <= NODES_MAX; id++)
            fits = !node_set_has(&link->ends, id) || w->about[id].cause == IMPAIRMENT_NONE;
        if (fits)
            return true;
    }
    return false;
}

/* The rules are those of coordinator/core/health/replicas.c. */
static enum replica_fate fate_of_written(const struct diagnosis *d, const struct map_placement *m,
                                         enum impairment_cause cause)
{
    int staying = 0, named = 0, needed = MAX(m->least, 1);
    for (const struct map_replica *r = m->replica; r < m->replica + m->replicas; r++) {
        staying += (r->state == REPLICA_FULL || r->member) && is_healthy(d, r->node);
        named += !r->follows && !r->going;
    }
    if (m->majority.active)
        needed = map_members(m) / 2 + 1;
    else if (!impairment_is_failure(cause))
        needed = MAX(needed, named / 2 + 1);
    if (staying < needed)
        return FATE_TOO_FEW_REPLICAS;
    bool off = d->view->cluster->slow_replica_ms == SLOW_REPLICA_OFF;
    return off && !impairment_is_failure(cause) ? FATE_DROPPING_OFF : FATE_NOT_YET_DROPPED;
}

static bool is_beside_hung_coordinator(const struct diagnosis *d, const struct impairment *it,
                                       node_id replica)
{
    const struct cluster_node *hung = cluster_node(d->view->cluster, it->node);
    const struct cluster_node *node = cluster_node(d->view->cluster, replica);
    return (it->cause == IMPAIRMENT_HUNG_DISK || it->cause == IMPAIRMENT_FULL_DISK) &&
           hung->role == ROLE_COORDINATOR && node != NULL && node->datacenter == hung->datacenter &&
           node_set_has(&d->detoured, replica) && is_healthy(d, replica);
}

/* No commit waits for a follower, for one particular standby or for another master, so these have
 * no fate. A replica at the end of a link or beside a hung coordinator is itself healthy, so it is
 * mentioned only if it was dropped. */
static void find_fates(const struct diagnosis *d, struct impairment *it)
{
    for (int p = 0; p < d->view->map->placements; p++) {
        const struct map_placement *m = &d->view->map->placement[p];
        if (d->view->cluster->placement[p].merge)
            continue;
        for (const struct map_replica *r = m->replica; r < m->replica + m->replicas; r++) {
            bool written = replica_written(r->state);
            bool beside = is_beside_hung_coordinator(d, it, r->node);
            bool is_new = r->state == REPLICA_COPYING && r->ts == 0;
            if (!written && m->majority.active)
                continue;
            if (!(beside || node_set_has(&it->ends, r->node)) ||
                (written ? beside || it->observer != 0 : r->follows || r->going || is_new))
                continue;
            enum replica_fate fate = written ? fate_of_written(d, m, it->cause) : FATE_DROPPED;
            if (it->fate[fate].prefixes++ == 0) {
                it->fate[fate].first = p;
                it->fate[fate].node = r->node;
            }
            break;
        }
    }
}

static void find_response(const struct diagnosis *d, struct impairment *it)
{
    const struct cluster *c = d->view->cluster;
    int healthy = 0;
    for (int i = 0; i < c->coordinators; i++)
        healthy += is_healthy(d, c->coordinator[i]);
    find_fates(d, it);
    if (it->observer != 0) {
        bool bypass = has_bypass(d, it);
        it->avoids &= bypass;
        it->redirects &= bypass;
    } else if (cluster_node(c, it->node)->role == ROLE_COORDINATOR) {
        it->avoids = healthy >= d->quorum;
        /* A coordinator whose links are impaired knows of no better one. */
        it->redirects = it->avoids && impairment_is_of_disk(it->cause);
    }
}

/* ---- the whole ---- */

struct impairments impairments_find(const struct cluster_state *state)
{
    const struct cluster *c = state->view->cluster;
    struct diagnosis *d = xcalloc(1, sizeof *d);
    d->view = state->view;
    d->quorum = c->coordinators / 2 + 1;
    read_reports(d, state);
    for (struct witness *w = d->witness; w < d->witness + d->witnesses; w++)
        w->blamed = tally_of(d, w->id, true).about_links >= d->quorum;
    for (int i = 0; i < c->nodes; i++)
        diagnose_node(d, &c->node[i]);
    EACH_WITNESS (w, d)
        for (int i = 0; i < c->nodes; i++)
            diagnose_link(d, w, &c->node[i]);
    for (size_t i = 0; i < d->found.n; i++)
        find_response(d, &d->found.item[i]);
    const struct impairments found = d->found;
    free(d);
    return found;
}

void impairments_free(struct impairments *all)
{
    free(all->item);
    *all = (struct impairments){0};
}

const struct impairment *impairments_at(const struct impairments *all, node_id node)
{
    for (size_t i = 0; i < all->n; i++)
        if (all->item[i].observer == 0 && all->item[i].node == node)
            return &all->item[i];
    return NULL;
}

bool impairments_affect(const struct impairments *all, enum impairment_cause cause, node_id node)
{
    for (size_t i = 0; i < all->n; i++)
        if (all->item[i].cause == cause && node_set_has(&all->item[i].ends, node))
            return true;
    return false;
}
