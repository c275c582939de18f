/* A replaced participant may never say how its last parts have ended in its database. Their list
 * goes to the owners of all databases, because a removed participant's database is not known.
 *
 *   N7  A part of a removed participant counts as settled only after every owner has audited it.
 *       Another coordinator's FORGET does not prove that, because it may lack the manifest. */
#include "lib/protocol/sql/unconfirmed.h"

#include "coordinator/core/txn.h"

/* Returns the bit of the entry's participant if the part has to be audited, and otherwise 0. */
static uint64_t unaudited(const struct coordinator *c, const struct txn *t,
                          const struct manifest_entry *entry)
{
    const int i = participants_index(&t->participants, entry->node);
    if (i < 0 || t->state == TXN_FINISHED || t->head.epoch > c->maps.map->number ||
        !names_is_replaced(c, entry->node))
        return 0;
    return UINT64_C(1) << i & ~t->settled & ~t->audited;
}

uint64_t unconfirmed_awaited(const struct coordinator *c, const struct txn *t)
{
    struct reader r = reader_of(blob_bytes(t->manifest));
    uint64_t mask = 0;
    if (MUTANT(AUDIT_NOT_AWAITED))
        return 0;
    for (struct manifest_entry entry; t->state == TXN_DECIDED && manifest_next(&r, &entry);)
        mask |= unaudited(c, t, &entry);
    return mask;
}

/* A coordinator sends its map ahead of its FORGET, but adopting that map takes a sync. */
bool unconfirmed_keeps(const struct coordinator *c, const struct txn *t, node_id finisher)
{
    if (MUTANT(AUDIT_ENDS_WITH_FORGET))
        return false;
    if (t->manifest == NULL)
        return false;
    if (c->maps.has_map[finisher] > c->maps.map->number)
        return true;
    const uint64_t awaited = unconfirmed_awaited(c, t);
    for (int i = 0; i < t->participants.n; i++)
        if ((awaited >> i & 1) != 0 && !c->is_participant[t->participants.id[i]])
            return true;
    return false;
}

/* Returns the first transaction that has not fitted into the list, or NULL. */
static struct txn *write_list(struct coordinator *c, struct writer *list)
{
    struct txn *t;
    writer_u32(list, c->maps.map->number);
    LIST_FOREACH (t, &c->names.txns, names_link) {
        struct reader r = reader_of(blob_bytes(t->manifest));
        if (list->len > MANIFEST_BYTES_MAX / 2)
            break;
        for (struct manifest_entry entry; manifest_next(&r, &entry);)
            if (unaudited(c, t, &entry) != 0)
                unconfirmed_write(
                    list, &(struct unconfirmed_part){entry, t->outcome.kind, t->participants});
    }
    const uint64_t digest = unconfirmed_digest(writer_view(list));
    if (digest != c->names.digest)
        c->names.auditors = (struct node_set){0};
    c->names.digest = digest;
    return t;
}

static bool owes_audit(const struct coordinator *c, node_id node)
{
    return c->is_participant[node] && !node_set_has(&c->names.others, node) &&
           !names_is_replaced(c, node) && !node_set_has(&c->names.auditors, node);
}

static void mark_audited(struct coordinator *c, const struct txn *end)
{
    for (struct txn *t = LIST_FIRST(&c->names.txns), *next; t != end; t = next) {
        const uint64_t mask = unconfirmed_awaited(c, t);
        next = LIST_NEXT(t, names_link);
        t->audited |= mask;
        if (mask != 0 && t->decider)
            settle_gone(c, t);
    }
}

void unconfirmed_tell(struct coordinator *c)
{
    struct writer list = {0};
    const struct txn *end = write_list(c, &list);
    bool is_audited = true;
    for (node_id node = 1; node <= c->health.last_participant && list.len > sizeof(uint32_t);
         node++) {
        is_audited &= !owes_audit(c, node);
        if (owes_audit(c, node) && c->up[node] != 0)
            coordinator_send(c, node, unconfirmed_list_msg(writer_view(&list)));
    }
    if (is_audited && list.len > sizeof(uint32_t))
        mark_audited(c, end);
    writer_free(&list);
}

void unconfirmed_hear(struct coordinator *c, const struct event *e)
{
    struct reader r = reader_of(blob_bytes(e->msg->members.body));
    const uint64_t digest = reader_u64(&r);
    struct writer list = {0};
    if (!reader_done(&r) || !c->is_participant[e->from.node] || !c->member ||
        c->rollbacks.unconfirmed)
        return;
    if (digest == 0) {
        write_list(c, &list);
        coordinator_send(c, e->from.node, unconfirmed_list_msg(writer_view(&list)));
    } else if (digest == c->names.digest) {
        node_set_add(&c->names.auditors, e->from.node);
    }
    writer_free(&list);
}
