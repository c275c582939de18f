/*                 the map has reset all replicas              all prefixes are
 *                 that have another copy                      trusted or reset
 *   QUARANTINED ---------------------------------> REPAIRING ------------------> OVER
 *
 *   R8   In quarantine, a participant only follows the maps. It holds no prefix, and acknowledges
 *        nothing, so the others treat it as failed.
 *   R9   It discards the progress of its copies, and copies all keys again.
 *   R10  It never votes for a lost incarnation, and never takes a missing record for an abort. */
#include "participant/core/replication/quarantine.h"

#include <sys/param.h>

#include "participant/core/decide.h"
#include "participant/core/participant.h"

bool quarantine_holds(const struct participant *p)
{
    return p->quarantine.rollback.stage == ROLLBACK_QUARANTINED;
}

const struct rollback *participant_rollback(const struct participant *p)
{
    return &p->quarantine.rollback;
}

bool quarantine_restore(struct participant *p, const struct record *record)
{
    if (!rollback_decode(blob_bytes(record->body), &p->quarantine.rollback))
        return false;
    lease_list_held(p);
    return true;
}

bool quarantine_may_have_lost(const struct participant *p, const struct txid *txid)
{
    return p->quarantine.rollback.stage != ROLLBACK_OVER ||
           rollback_may_have_lost(&p->quarantine.rollback, txid, p->config.txid_skew_ms);
}

static const struct map_replica *own_replica(const struct participant *p, int placement)
{
    return map_replica(p->map, placement, p->config.self);
}

static bool is_returning_master(const struct participant *p, int placement)
{
    const struct map_replica *own = own_replica(p, placement);
    return own != NULL && own->state != REPLICA_FULL && merge_has_masters(p, placement);
}

bool quarantine_lacks_own_writes(const struct participant *p)
{
    if (MUTANT(MASTER_SKIPS_OWN_WRITES))
        return false;
    for (int k = 0; k < p->holds && p->quarantine.rollback.stage == ROLLBACK_REPAIRING; k++) {
        const struct map_replica *own = own_replica(p, p->held[k]);
        if (own != NULL && !own->going && is_returning_master(p, p->held[k]))
            return true;
    }
    return false;
}

const char *participant_distrusts(const struct participant *p, const struct map_replica *own,
                                  bool eventual)
{
    const struct rollback *r = &p->quarantine.rollback;
    if (r->stage == ROLLBACK_OVER && (!p->quarantine.unconfirmed || eventual))
        return NULL;
    if (MUTANT(ROLLED_BACK_SERVES))
        return NULL;
    if (quarantine_holds(p) || (own != NULL && rollback_spoils(r, own)))
        return "the disk of this participant was restored to an earlier state, so it may lack "
               "commits; see 'assent status'";
    if (p->quarantine.unconfirmed && !eventual)
        return "this participant has not reached a majority of the coordinators since it started, "
               "so it cannot rule out that its disk was restored; see 'assent status'";
    return NULL;
}

static void note(struct participant *p)
{
    effect_persist(p->effects, RECORD_ROLLBACK, NULL, 0, rollback_encode(&p->quarantine.rollback));
}

/* While a prefix has other replicas, the quarantine lasts, so that a failover remains possible. */
static bool may_repair(const struct participant *p, int placement)
{
    const struct map_placement *m = &p->map->placement[placement];
    const struct map_replica *own = own_replica(p, placement);
    if (own == NULL || rollback_has_reset(&p->quarantine.rollback, own))
        return true;
    if (MUTANT(ROLLED_BACK_NOT_RESET) && own->state == REPLICA_OUT)
        return true;
    if (own->state != REPLICA_FULL || !rollback_spoils(&p->quarantine.rollback, own))
        return own->state == REPLICA_FULL;
    for (const struct map_replica *r = m->replica; r < m->replica + m->replicas; r++)
        if (r != own && !replica_has_left(r))
            return false;
    return true;
}

/* A commit would give these writes a sequence number that the master has used before. If the lost
 * incarnation has passed them on, they come back from the other masters. */
static void drop_master_writes(struct participant *p, int placement)
{
    struct branch *b, *next;
    TAILQ_FOREACH_SAFE (b, &p->branches.open, link, next)
        if (b->state == BRANCH_PREPARED && branch_writes(p, b, placement))
            decide_abort_prepared(p, b, ASSENT_RECOVERED, p->config.self);
}

static void end_quarantine(struct participant *p)
{
    struct rollback *r = &p->quarantine.rollback;
    for (int i = 0; i < p->map->placements; i++) {
        if (is_returning_master(p, i))
            drop_master_writes(p, i);
        else if (own_replica(p, i) != NULL && merge_has_masters(p, i))
            base_skip_numbers(p, i);
    }
    reached_forget(p);
    r->stage = ROLLBACK_REPAIRING;
    r->reset_map = p->map->number;
    note(p);
    lease_list_held(p);
    sets_map_came(p);
    lease_ask(p);
    fill_map_came(p);
    merge_map_came(p);
}

static bool is_repaired(const struct participant *p)
{
    for (int k = 0; k < p->holds; k++)
        if (rollback_spoils(&p->quarantine.rollback, own_replica(p, p->held[k])))
            return false;
    return !quarantine_lacks_own_writes(p);
}

/* Whether F+1 coordinators have answered that they have this participant's map. A lost incarnation
 * can then have known at most the next one, and have caused the one after it. */
static bool map_is_current(struct participant *p, node_id from, const struct msg_lease *answer)
{
    struct quarantine *q = &p->quarantine;
    int n = 0;
    if (answer->map != p->map->number)
        return false;
    if (q->answered_map != answer->map)
        q->answered = (struct node_set){0};
    q->answered_map = answer->map;
    node_set_add(&q->answered, from);
    for (int i = 0; i < p->config.coordinators; i++)
        n += node_set_has(&q->answered, p->config.coordinator[i]);
    return n > p->f;
}

static void review(struct participant *p)
{
    struct rollback *r = &p->quarantine.rollback;
    if (r->map == 0) {
        r->map = p->map->number + 2;
        note(p);
        lease_ask(p);
    }
    bool ends = quarantine_holds(p) && (r->accepted || !p->config.has_database);
    for (int i = 0; ends && i < p->map->placements; i++)
        ends = may_repair(p, i);
    if (ends)
        end_quarantine(p);
    if (r->stage == ROLLBACK_REPAIRING && is_repaired(p)) {
        /* The clocks that dated the rollback may be behind, but no lost commit is above this. */
        r->to_ms = MAX(r->to_ms, hlc_to_ms(p->map->ceiling));
        r->stage = ROLLBACK_OVER;
        note(p);
    }
}

static void accept_loss(struct participant *p, const struct event *e)
{
    p->quarantine.rollback.accepted = true;
    note(p);
    inquest_say_when_durable(p->effects, e);
}

bool quarantine_takes(struct participant *p, const struct event *e)
{
    const struct rollback *r = &p->quarantine.rollback;
    switch (e->msg->type) {
    case MSG_ACCEPT_LOSS:
        accept_loss(p, e);
        return true;
    case MSG_PREPARE:
        if (MUTANT(VOTES_FOR_LOST_INCARNATION))
            return false;
        return e->msg->prepare.pin <= r->incarnation;
    case MSG_LEASE:
        if (r->stage != ROLLBACK_OVER && map_is_current(p, e->from.node, &e->msg->lease))
            review(p);
        return false;
    case MSG_ROLL_CALL:
        return r->stage != ROLLBACK_OVER;
    case MSG_MAP_CHOSEN:
    case MSG_MAP_DELTA:
    case MSG_OUTCOME:
    case MSG_ROLL_HERE:
    case MSG_ROLL_LEASES:
        return false;
    default:
        return e->from.node != 0 && quarantine_holds(p);
    }
}
