/* What a map has left open, every later one lists again until it has an outcome or has settled
 * everywhere. Else a map that is decided without the one coordinator that holds its votes would
 * leave it out, and that aborts it where it is in doubt, though it may have committed. */
#include "coordinator/core/txn.h"

#include <stdlib.h>

#define ASKS_MAX 256u /* in a second */

/* The mask of those who may be in doubt about this entry of the map's list. */
static uint64_t unsettled(const struct coordinator *c, uint32_t entry)
{
    const struct map_listed *l = &c->maps.map->list[entry];
    uint64_t mask = 0;
    for (int i = 0; l->outcome.kind == OUTCOME_NONE && i < l->participants.n; i++)
        mask |= (uint64_t)c->is_participant[l->participants.id[i]] << i;
    return c->maps.settled == NULL ? mask : mask & ~c->maps.settled[entry];
}

void carry_ask(struct coordinator *c)
{
    uint32_t asks = 0;
    for (uint32_t k = 0; k < c->maps.map->listed && asks < ASKS_MAX; k++) {
        const struct map_listed *l = &c->maps.map->list[k];
        for (uint64_t left = unsettled(c, k); left != 0; left &= left - 1)
            asks +=
                overdue_ask_settled(c, &l->head.txid, l->participants.id[__builtin_ctzll(left)]);
    }
}

void carry_settled(struct coordinator *c, const struct txid *txid, node_id from)
{
    struct maps *s = &c->maps;
    const struct map_listed *l = map_find(s->map, txid);
    int i = l == NULL ? -1 : participants_index(&l->participants, from);
    if (i < 0)
        return;
    if (s->settled == NULL)
        s->settled = xcalloc(s->map->listed, sizeof *s->settled);
    s->settled[l - s->map->list] |= UINT64_C(1) << i;
}

bool carry_is_settled(const struct coordinator *c, const struct txn *t)
{
    if (MUTANT(STANDBY_AWAITS_OPEN))
        return false;
    const struct map_listed *l = map_find(c->maps.map, &t->head.txid);
    return l != NULL && l->outcome.kind == OUTCOME_NONE && l->participants.n > 0 &&
           unsettled(c, (uint32_t)(l - c->maps.map->list)) == 0;
}

bool carry_entry(struct coordinator *c, uint32_t entry, struct map_listed *out)
{
    *out = c->maps.map->list[entry];
    const struct txn *t = txn_find(c, &out->head.txid);
    if (t != NULL)
        out->outcome = t->outcome;
    return unsettled(c, entry) != 0 && (t == NULL || !t->closed);
}
