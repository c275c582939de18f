/* No record says which commits are unacknowledged. After a restart, the primary assumes this of
 * every earlier commit that some set has not copied.
 *
 * A position stays below every transaction in doubt, so one slow transaction keeps all later
 * commits from being copied. They would fill PREPARING_MAX, which bounds what a map must list. The
 * primary therefore sends the outcomes of such commits to the standbys, which store them. */
#include "participant/core/majority/uncopied.h"

#include <sys/param.h>

#include "participant/core/participant.h"

#define SECURE_US 1000000u /* before an outcome is sent to the standbys, and between attempts */

struct uncopied {
    TAILQ_ENTRY(uncopied) link;
    struct branch *branch;
    struct set_list sets;
    node_id decider;
    uint64_t secure_us;      /* when to ask the standbys */
    struct node_set secured; /* the standbys that have stored the outcome */
};

bool uncopied_add(struct participant *p, struct branch *b, node_id decider)
{
    if (b->needs == NULL)
        return false;
    if (MUTANT(DECIDED_BEFORE_COPIED))
        return false;
    struct uncopied *u = xcalloc(1, sizeof *u);
    u->branch = b;
    u->sets = sets_written_by(p, b);
    u->decider = decider;
    u->secure_us = p->now_us + SECURE_US;
    b->uncopied = u;
    TAILQ_INSERT_TAIL(&p->uncopied.all, u, link);
    p->uncopied.n++;
    if (!p->sets.timer.set) /* It has stopped being a member. */
        timer_set(&p->timers, &p->sets.timer, p->now_us);
    return true;
}

void uncopied_drop(struct participant *p, struct branch *b)
{
    if (b->uncopied == NULL)
        return;
    TAILQ_REMOVE(&p->uncopied.all, b->uncopied, link);
    p->uncopied.n--;
    free(b->uncopied->sets.set);
    free(b->uncopied);
    b->uncopied = NULL;
}

/* Whether the set may lack a commit at this time that is from before the last start. */
static bool may_lack(const struct participant *p, const struct replica_set *s, hlc_ts commit_ts)
{
    if (s->placement < 0 || commit_ts <= s->copied || commit_ts > s->restarted)
        return false;
    const struct map_replica *own = set_own(p, s);
    return own->state == REPLICA_FULL || commit_ts <= own->ended;
}

bool uncopied_withholds(struct participant *p, struct branch *b, hlc_ts commit_ts, node_id decider)
{
    const struct replica_set *s;
    if (b != NULL && b->uncopied != NULL) {
        b->uncopied->decider = decider != 0 ? decider : b->uncopied->decider;
        return true;
    }
    if (MUTANT(UNCOPIED_FORGOTTEN_BY_RESTART))
        return false;
    TAILQ_FOREACH (s, &p->sets.all, link)
        if (may_lack(p, s, commit_ts))
            return true;
    return false;
}

bool uncopied_withholds_any(struct participant *p, struct branch *b)
{
    const struct replica_set *s;
    if (MUTANT(SETTLED_BEFORE_COPIED))
        return false;
    if (b != NULL && b->uncopied != NULL)
        return true;
    TAILQ_FOREACH (s, &p->sets.all, link)
        if (may_lack(p, s, s->copied + 1))
            return true;
    return false;
}

static void acknowledge(struct participant *p, struct uncopied *u)
{
    if (u->decider != p->config.self) {
        struct msg *m = msg_new(MSG_DECIDED, &u->branch->head);
        m->decided.outcome = OUTCOME_COMMITTED;
        participant_send(p, u->decider, m);
    }
    uncopied_drop(p, u->branch);
}

static bool is_copied(const struct uncopied *u)
{
    for (uint32_t i = 0; i < u->sets.n; i++)
        if (u->sets.set[i]->placement >= 0 && u->sets.set[i]->copied < u->branch->outcome.commit_ts)
            return false;
    return true;
}

void uncopied_look(struct participant *p)
{
    struct uncopied *u, *next;
    p->uncopied.due = false;
    TAILQ_FOREACH_SAFE (u, &p->uncopied.all, link, next)
        if (u->branch->state == BRANCH_COMMITTED && is_copied(u))
            acknowledge(p, u);
}

static bool is_due(const struct participant *p, const struct uncopied *u)
{
    return u->branch->state == BRANCH_COMMITTED && u->secure_us <= p->now_us;
}

static void send_secure(struct participant *p, node_id to)
{
    const struct uncopied *u;
    struct writer w = {0};
    TAILQ_FOREACH (u, &p->uncopied.all, link) {
        if (!is_due(p, u) || node_set_has(&u->secured, to))
            continue;
        const struct node_set standbys = needs_standbys(blob_bytes(u->branch->needs));
        if (node_set_has(&standbys, to))
            commit_id_write(
                &w, &(struct commit_id){u->branch->outcome.commit_ts, u->branch->head.txid});
    }
    if (w.len == 0)
        return;
    struct msg *m = msg_new(MSG_SECURE, NULL);
    m->members.body = writer_blob(&w);
    participant_send(p, to, m);
}

void uncopied_secure(struct participant *p)
{
    struct uncopied *u;
    struct node_set standbys = {0};
    if (MUTANT(OUTCOMES_NOT_SECURED))
        return;
    TAILQ_FOREACH (u, &p->uncopied.all, link) {
        if (!is_due(p, u))
            continue;
        const struct node_set more = needs_standbys(blob_bytes(u->branch->needs));
        node_set_join(&standbys, &more);
    }
    if (node_set_empty(&standbys))
        return;
    for (node_id node = 1; node <= NODES_MAX; node++)
        if (node_set_has(&standbys, node) && p->up[node] != 0)
            send_secure(p, node);
    TAILQ_FOREACH (u, &p->uncopied.all, link)
        if (is_due(p, u))
            u->secure_us = p->now_us + SECURE_US;
}

void uncopied_secured(struct participant *p, const struct event *e)
{
    struct reader r = reader_of(blob_bytes(e->msg->members.body));
    struct commit_id commit;
    while (commit_id_read(&r, &commit)) {
        struct branch *b = branch_find(p, &commit.txid);
        if (b == NULL || b->uncopied == NULL || b->state != BRANCH_COMMITTED)
            continue;
        node_set_add(&b->uncopied->secured, e->from.node);
        if (needs_met(blob_bytes(b->needs), &b->uncopied->secured))
            acknowledge(p, b->uncopied);
    }
}
