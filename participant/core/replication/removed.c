/* The remaining masters do not wait for a removed one. If it is down, they forget their own writes
 * after the retention time. If it then returns with older writes, each of them would merge these
 * against a different remainder of the history, and their values would diverge.
 *
 *   M6  A master refuses writes that come directly from a removed master if they are not later than
 *       `closed`. That follows the watermark while the removed master is down, silent or refused.
 *   M7  A write that any master has admitted is taken by all, through relays. A relay's answer says
 *       how far its sender has closed, and nobody forgets writes beyond that.
 *   M8  A removed master whose disk was restored does not fetch its lost writes again. It sends the
 *       writes that it has, promises nothing, and then stays silent, so that the others ask relays.
 *
 * So a write is merged everywhere, against the whole history, or nowhere. */
#include "participant/core/replication/removed.h"

#include "participant/core/participant.h"

/* The others rely on `closed`, so a restart must find the same or a later value. It does once both
 * the map and the watermark are durable, because no peer is connected at a start. */
void removed_close(struct participant *p, struct master *m)
{
    if (p->maps_storing == 0 && m->ops == NULL)
        m->closed = p->past.watermark;
}

static const struct map_replica *own_master(const struct participant *p, int k)
{
    const int placement = p->held[k];
    return merge_has_masters(p, placement) ? map_replica(p->map, placement, p->config.self) : NULL;
}

bool removed_needs_relays(const struct participant *p)
{
    for (int k = 0; k < p->holds; k++) {
        const struct map_replica *own = own_master(p, k);
        if (own != NULL && !own->going && own->state != REPLICA_FULL)
            return true;
    }
    return false;
}

bool removed_may_lack_writes(const struct participant *p, node_id asker)
{
    if (MUTANT(REMOVED_DENIES_LOST_WRITES))
        return false;
    if (p->quarantine.rollback.incarnation == 0)
        return false;
    for (int k = 0; k < p->holds; k++) {
        const struct map_replica *own = own_master(p, k);
        if (own != NULL && !replica_has_left(own) && map_replica(p->map, p->held[k], asker) != NULL)
            return false;
    }
    return true;
}

/* A master that was added later had no say in what the others forgot before it became full. */
static hlc_ts forgotten_before_full(const struct participant *p)
{
    const hlc_ts retention = hlc_from_ms(map_retention_ms_min(p->map, p->config.retention_ms));
    hlc_ts ts = 0;
    for (int k = 0; k < p->holds; k++) {
        const struct map_replica *own = own_master(p, k);
        if (own != NULL && own->state == REPLICA_FULL && own->ts > ts + retention)
            ts = own->ts - retention;
    }
    return ts;
}

bool removed_admits(const struct participant *p, const struct master *m, struct blob *ops)
{
    if (MUTANT(REMOVED_NOT_REFUSED))
        return true;
    hlc_ts oldest = p->resource->oldest_merge(p->resource->arg, ops, p->merges.merged[m->node]);
    return !removed_needs_relays(p) && oldest > m->closed && oldest > forgotten_before_full(p);
}

hlc_ts removed_settled(const struct participant *p, node_id of)
{
    const struct master *direct = merge_master(p, of), *relay;
    hlc_ts ts = direct == NULL ? INT64_MAX : direct->closed;
    TAILQ_FOREACH (relay, &p->merges.masters, link) {
        if (MUTANT(REMOVED_RELAYS_NOT_AWAITED))
            break;
        if (relay->of == of && relay->covers && relay->settled < ts)
            ts = relay->settled;
    }
    return direct != NULL && direct->settled > ts ? direct->settled : ts;
}
