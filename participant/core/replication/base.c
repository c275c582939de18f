/* A new master gets the keys of its prefixes (docs/internals/multi-master.md, "Adding a master").
 * The other side is base_give.c; what a piece comes to is in kv_base.c.
 *
 * It takes the writes that the others still keep as every master does (merge.c). Those that they
 * have forgotten are missing, so its values are wrong until it has the base: those of a donor,
 * piece by piece, each with the numbers up to which the donor had the writes of all masters.
 *
 *             BASE            it has all up to those numbers
 *   ASKED ----------> HELD ----------------------------------> emitted; ASKED for the next one
 *     ^                 |
 *     \-----------------/ the donor is silent or gone, or there is a new map: another donor
 *
 *   B1  a piece is stored when every write that is in it was taken here, or was forgotten by all
 *   B2  it is asked for when all masters that stay have answered: so they know of this one, forget
 *       nothing more (M5), and what is committed here is later than all that they have forgotten
 *
 * Each piece is right by itself. So any donor may give the next, and one may come twice. */
#include "participant/core/replication/base.h"

#include "participant/core/participant.h"

#define SILENT_US 5000000u /* then another donor is asked */
#define STORING   4u       /* pieces of a prefix on their way to the disk */
/* Pieces begin small and double, so that some come in time however slow the way is. */
#define KEYS_FIRST 2u

void base_free(struct participant *p)
{
    blob_unref(p->base.piece);
    p->base.piece = NULL;
    p->base.request = 0;
}

static void give_up(struct participant *p)
{
    base_free(p);
    p->base.turn++;
    p->base.keys = 0;
}

void base_peer_down(struct participant *p, node_id node)
{
    if (p->base.request != 0 && p->base.donor == node)
        give_up(p);
}

static bool copies(const struct participant *p, int placement)
{
    const struct map_replica *own = map_replica(p->map, placement, p->config.self);
    return own != NULL && own->state == REPLICA_COPYING && merge_has_masters(p, placement);
}

bool base_is_void(const struct participant *p, int placement)
{
    const struct map_replica *own = map_replica(p->map, placement, p->config.self);
    return own != NULL && copies(p, placement) && p->fills.prefix[placement].since != own->since;
}

/* ---- asking ---- */

static bool stays(const struct map_replica *r)
{
    return r->state == REPLICA_FULL && !r->going;
}

bool base_may_give(const struct map_placement *m, const struct map_replica *r)
{
    for (int k = 0; k < m->replicas; k++)
        if (stays(&m->replica[k]))
            return stays(r);
    return r->state == REPLICA_FULL;
}

/* B2. */
static bool all_have_answered(const struct participant *p, int placement)
{
    const struct map_placement *m = &p->map->placement[placement];
    for (int k = 0; k < m->replicas; k++)
        if (base_may_give(m, &m->replica[k]) && !merge_has_answered(p, m->replica[k].node))
            return false;
    return true;
}

node_id base_donor(const struct participant *p, int placement)
{
    const struct map_placement *m = &p->map->placement[placement];
    if (!all_have_answered(p, placement) || merge_awaits_own_writes(p))
        return 0;
    for (uint32_t k = 0; k < (uint32_t)m->replicas; k++) {
        const struct map_replica *r = &m->replica[(p->base.turn + k) % (uint32_t)m->replicas];
        if (base_may_give(m, r) && p->up[r->node] != 0)
            return r->node;
    }
    return 0;
}

static void ask(struct participant *p, int placement)
{
    struct base *b = &p->base;
    b->donor = base_donor(p, placement);
    if (b->donor == 0)
        return;
    b->placement = placement;
    b->request = ++p->fills.request;
    b->asked_us = p->now_us;
    b->keys = b->keys == 0 ? KEYS_FIRST : b->keys < BASE_KEYS_MAX ? 2 * b->keys : BASE_KEYS_MAX;
    struct msg *m = msg_new(MSG_BASE_ASK, NULL);
    m->base_ask = (struct msg_base_ask){b->request, p->map->number, (uint16_t)placement, b->keys,
                                        blob_ref(p->fills.prefix[placement].at.key)};
    participant_send(p, b->donor, m);
}

/* ---- storing ---- */

/* The numbers of the piece that is held. */
static struct reader numbers_held(const struct participant *p)
{
    struct reader rows = reader_of(blob_bytes(p->base.piece));
    struct base_head head;
    base_head_read(&rows, &head);
    return reader_of(head.numbers);
}

bool base_lacks(const struct participant *p, node_id of)
{
    struct base_number n;
    if (p->base.piece == NULL)
        return false;
    for (struct reader r = numbers_held(p); base_number_read(&r, &n);)
        if (n.node == of)
            return n.number > p->merges.merged[of];
    return false;
}

/* B1. The donor has numbers of the masters of its other prefixes, too. */
static bool lacks_any(const struct participant *p)
{
    struct base_number n;
    if (MUTANT(BASE_HURRIES))
        return false;
    for (struct reader r = numbers_held(p); base_number_read(&r, &n);)
        if (merge_asks_for(p, n.node) && n.number > p->merges.merged[n.node])
            return true;
    return false;
}

static void persist_piece(struct participant *p, int placement, struct bytes key,
                          struct bytes covers, struct bytes rows)
{
    const struct filled_record record = {.placement = (uint16_t)placement,
                                         .map = p->map->number,
                                         .base = true,
                                         .to = issue_ts(p),
                                         .key = key,
                                         .ops = covers,
                                         .rows = rows};
    const struct txid id = record_id((uint32_t)placement);
    effect_persist(p->effects, RECORD_FILLED, &id, record.to, filled_record_encode(&record));
    p->fills.prefix[placement].storing++;
}

static void store(struct participant *p)
{
    struct base *b = &p->base;
    struct fill *f = &p->fills.prefix[b->placement];
    struct reader rows = reader_of(blob_bytes(b->piece));
    struct base_head head;
    struct blob *covers = p->resource->part(p->resource->arg, b->placement, blob_bytes(f->at.key));
    persist_piece(p, b->placement, blob_bytes(f->at.key), blob_bytes(covers), rows.rest);
    blob_unref(covers);
    base_head_read(&rows, &head);
    fill_place_move(&f->at, &head.place, 0);
    f->to = 0; /* it is no round: fill_stored() only counts */
    f->bytes += b->piece->len;
    p->stats.copied_bytes += b->piece->len;
    b->last = 0;
    base_free(p);
}

/* The piece covers no keys, and counts as the last one of the prefix. */
void base_skip_numbers(struct participant *p, int placement)
{
    uint64_t number[NODES_MAX + 1] = {0};
    struct writer head = {0};
    number[p->config.self] = (uint64_t)p->quarantine.rollback.incarnation << 31;
    base_head_write(&head, bytes_of(NULL, 0), number);
    persist_piece(p, placement, bytes_of(NULL, 0), bytes_of(NULL, 0), writer_view(&head));
    writer_free(&head);
}

/* The map that makes it full says from when on it has all versions: that is above its lease's
 * ceiling, and must be above the pieces. */
static void say_whole(struct participant *p, struct fill *f)
{
    if (p->base.last == 0 && p->quarantine.rollback.incarnation != 0)
        base_skip_numbers(p, (int)(f - p->fills.prefix));
    if (p->base.last == 0)
        p->base.last = p->clock.last;
    if (f->storing > 0 || p->fills.moved > 0 || lease_ceiling(p) < p->base.last)
        return;
    f->stage = COPY_WHOLE;
    lease_ask(p);
}

void base_go(struct participant *p)
{
    struct base *b = &p->base;
    if (b->piece != NULL && !lacks_any(p))
        store(p);
    if (b->request != 0 && p->now_us - b->asked_us >= SILENT_US)
        give_up(p);
    for (int k = 0; k < p->holds && b->request == 0; k++) {
        int i = p->held[k];
        struct fill *f = &p->fills.prefix[i];
        if (!copies(p, i) || f->stage == COPY_WHOLE)
            continue;
        if (f->at.from != 0)
            say_whole(p, f);
        else if (f->storing < STORING)
            ask(p, i);
    }
}

void base_message(struct participant *p, const struct event *e)
{
    const struct msg_base *m = &e->msg->base;
    struct base *b = &p->base;
    if (b->request == 0 || m->request != b->request || e->from.node != b->donor || b->piece != NULL)
        return;
    if (m->piece != NULL && base_piece_valid(blob_bytes(m->piece))) {
        b->piece = blob_ref(m->piece);
        base_go(p);
        return;
    }
    p->stats.copies_refused += m->piece != NULL;
    give_up(p); /* the timer asks again */
}
