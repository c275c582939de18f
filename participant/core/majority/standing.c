/*   K2  A commit is copied when the positions of a majority are at or above its timestamp. The
 *       primary counts itself, and only the reports of its own term: a standby of a later term may
 *       have passed commits that this primary lacks.
 *   M2  A change of the set is cleared when every transaction from before it is aborted, or copied
 *       among the present members. */
#include "participant/core/majority/standing.h"

#include <sys/param.h>

#include "participant/core/participant.h"

#define FRESH_US 600000u
#define EACH_US  300u /* more for each prefix, because the reports then come less often */

/* ---- reports ---- */

static const struct set_peer *peer_of(const struct replica_set *s, node_id node)
{
    for (int i = 0; i < REPLICAS_MAX; i++)
        if (s->peer[i].node == node)
            return &s->peer[i];
    return NULL;
}

void standing_hear(struct participant *p, struct replica_set *s, node_id from, uint32_t term,
                   hlc_ts position)
{
    const struct set_peer *known = peer_of(s, from);
    ptrdiff_t i = known == NULL ? 0 : known - s->peer;
    while (known == NULL && s->peer[i].node != 0 && set_member(p, s, s->peer[i].node) != NULL)
        i++; /* The set has fewer other members than there are entries. */
    s->peer[i] = (struct set_peer){from, term, position, p->now_us};
}

bool standing_is_fresh(const struct participant *p, const struct replica_set *s, node_id node)
{
    const struct set_peer *peer = peer_of(s, node);
    return peer != NULL && p->up[node] != 0 &&
           p->now_us - peer->heard_us < FRESH_US + (uint64_t)p->sets.members * EACH_US;
}

node_id standing_donor(const struct participant *p, const struct replica_set *s, hlc_ts from,
                       uint32_t turn)
{
    const struct map_placement *m = set_placement(p, s);
    node_id donor[REPLICAS_MAX];
    uint32_t n = 0;
    for (int i = 0; i < m->replicas; i++) {
        const struct map_replica *r = &m->replica[i];
        const struct set_peer *peer = peer_of(s, r->node);
        if (r->member && r->state == REPLICA_FOLLOWING && r->ts <= from && peer != NULL &&
            peer->position > from && standing_is_fresh(p, s, r->node))
            donor[n++] = r->node;
    }
    return n == 0 ? 0 : donor[turn % n];
}

static void send_to(struct participant *p, node_id node)
{
    const struct replica_set *s;
    struct writer w = {0};
    TAILQ_FOREACH (s, &p->sets.all, link) {
        struct standing own = {s->id, s->term, s->position, s->copied, s->cleared};
        if (MUTANT(POSITION_NOT_DURABLE))
            own.position = s->written;
        if (s->placement >= 0 && set_member(p, s, node) != NULL)
            standing_write(&w, &own);
    }
    struct msg *m = msg_new(MSG_STANDING, NULL);
    m->members.body = writer_blob(&w);
    participant_send(p, node, m);
}

void standing_send(struct participant *p)
{
    const struct replica_set *s;
    struct node_set told = {0};
    if (p->quarantine.unconfirmed)
        return; /* These may be the positions of a restored disk. */
    node_set_add(&told, p->config.self);
    TAILQ_FOREACH (s, &p->sets.all, link) {
        for (int i = 0; s->placement >= 0 && i < set_placement(p, s)->replicas; i++) {
            const struct map_replica *r = &set_placement(p, s)->replica[i];
            if (!r->member || p->up[r->node] == 0 || node_set_has(&told, r->node))
                continue;
            node_set_add(&told, r->node);
            send_to(p, r->node);
        }
    }
}

/* ---- what is copied ---- */

static void learn(struct participant *p, struct replica_set *s, hlc_ts copied, uint32_t cleared)
{
    if (copied > s->copied) {
        s->copied = copied;
        kept_copied(p, s);
        p->uncopied.due = true;
    }
    if (cleared > s->cleared) {
        s->cleared = cleared;
        kept_review(p);
        p->sets.stage_changed |= set_has_taken_over(p, s);
    }
}

/* The greatest position that enough standbys have reached to make a majority with the primary. */
static hlc_ts majority_position(const struct participant *p, const struct replica_set *s)
{
    hlc_ts position[REPLICAS_MAX], best = 0;
    int n = 0, needed = map_members(set_placement(p, s)) / 2;
    if (MUTANT(COPIED_BY_TWO))
        needed = 1;
    for (int i = 0; i < REPLICAS_MAX; i++) {
        const struct set_peer *peer = &s->peer[i];
        const struct map_replica *member = set_member(p, s, peer->node);
        /* A member that is out may have been rolled back since its report. */
        if (member != NULL && member->state != REPLICA_OUT && peer->term == s->term)
            position[n++] = peer->position;
    }
    for (int i = 0; i < n; i++) {
        int reached = 0;
        for (int k = 0; k < n; k++)
            reached += position[k] >= position[i];
        if (reached >= needed)
            best = MAX(best, position[i]);
    }
    return best;
}

uint32_t standing_changed(const struct participant *p, const struct replica_set *s)
{
    return MAX(set_placement(p, s)->majority.changed, map_era(p->map->number) * MAP_ERA);
}

void standing_count(struct participant *p, struct replica_set *s)
{
    if (!set_has_taken_over(p, s))
        return;
    const uint32_t changed = standing_changed(p, s);
    const hlc_ts position = majority_position(p, s);
    uint32_t before = changed;
    if (MUTANT(CLEARED_WHILE_IN_DOUBT))
        before = 0;
    if (s->clearing != changed && p->maps_storing == 0 && !set_has_undecided(p, s, before)) {
        s->clearing = changed;
        s->clearing_ts = p->clock.last;
    }
    if (MUTANT(CLEARED_WHILE_UNCOPIED))
        s->clearing_ts = 0;
    learn(p, s, position, s->clearing == changed && position >= s->clearing_ts ? changed : 0);
}

void standing_message(struct participant *p, const struct event *e)
{
    struct reader r = reader_of(blob_bytes(e->msg->members.body));
    struct standing report;
    while (standing_read(&r, &report)) {
        struct replica_set *s = set_find(p, report.id);
        if (s == NULL || set_member(p, s, e->from.node) == NULL)
            continue;
        standing_hear(p, s, e->from.node, report.term, report.position);
        learn(p, s, report.copied, report.cleared);
        standing_count(p, s);
    }
    if (p->uncopied.due)
        uncopied_look(p);
}
