#include "participant/core/point.h"

#include "participant/core/participant.h"

hlc_ts point_clock(const struct participant *p)
{
    return p->clock.last;
}

uint32_t point_incarnation(const struct participant *p)
{
    return p->config.incarnation;
}

bool point_is_leased(const struct participant *p, uint64_t now_us, hlc_ts ts)
{
    return lease_held_at(p, now_us) && ts <= lease_ceiling(p);
}

uint64_t point_lease_end_us(const struct participant *p)
{
    uint64_t end_us = 0;
    for (int i = 0; i < p->config.coordinators; i++) {
        const uint64_t until_us = p->leases.from[i].until_us;
        if (until_us > end_us && lease_held_at(p, until_us - 1))
            end_us = until_us;
    }
    return end_us;
}

void point_list_preparing(const struct participant *p, struct writer *txids)
{
    const struct branch *b;
    TAILQ_FOREACH (b, &p->branches.open, link) {
        if (MUTANT(POINT_IGNORES_GUARDS) && b->state == BRANCH_LOCKING)
            continue;
        if (b->state == BRANCH_LOCKING || b->state == BRANCH_PREPARING)
            writer_raw(txids, b->head.txid.b, TXID_BYTES);
    }
}

bool point_advance(struct participant *p, hlc_ts ts, struct addr to, struct msg *reply,
                   struct effects *effects)
{
    char why[CLOCKS_WHY_BYTES];
    if (ts_refused(p, ts, why, sizeof why)) {
        msg_unref(reply);
        return false;
    }
    p->effects = effects;
    hlc_merge(&p->clock, ts);
    if (ts > lease_ceiling(p))
        lease_want(p, ts);
    if (MUTANT(POINT_NO_CEILING))
        ts = 0;
    if (ts <= p->ceiling_durable) {
        effect_send(effects, to, reply);
        return true;
    }
    cover_ts(p, ts);
    p->ceilings++; /* The record that covers it may be on its way already, so this repeats it. */
    effect_then_send(effect_persist(effects, RECORD_CEILING, NULL, p->ceiling_emitted, NULL), to,
                     reply);
    return true;
}

hlc_ts point_restamp(struct participant *p, const struct txid *txid, struct effects *effects)
{
    struct branch *b = branch_find(p, txid);
    if (b == NULL || b->state != BRANCH_PREPARING)
        abort();
    p->effects = effects;
    b->prepare_ts = issue_ts(p);
    return b->prepare_ts;
}
