/* The donor of a copy: chooses where a round ends, and reads its pieces for fill.c at the asker.
 *
 *   J1  what is told was committed, and nobody will commit at or below `to` any more
 *   J2  the last part waits for all that the donor has prepared and that does not write the asker;
 *       what does waits for the asker
 *   J7  all pieces of a round have one `to`, which is not 0. A piece up to 0 has no rows, so the
 *       round would lack the keys that it has passed */
#include "participant/core/replication/fill_give.h"

#include <stdlib.h>

#include "participant/core/participant.h"

#define RECENT_BYTES_MAX (5 * (size_t)FILL_PIECE_BYTES) /* A larger piece is not shared. */
#define STANDBY_AHEAD    12u /* A standby's receipts wait behind these pieces. */
#define URGENT_MAX       4   /* Backlogs that are read without throttling at one time. */

static void donation_free(struct participant *p, struct donation *d)
{
    TAILQ_REMOVE(&p->donations, d, link);
    msg_unref(d->ask);
    blob_unref(d->at.key);
    for (uint32_t i = 0; i < RECENT_PIECES; i++)
        blob_unref(d->recent[i].rows);
    free(d);
}

/* A read that is under way comes to its end first. */
static void donation_end(struct participant *p, struct donation *d)
{
    d->over = true;
    if (d->token == 0)
        donation_free(p, d);
}

void fill_give_free(struct participant *p)
{
    struct donation *d;
    while ((d = TAILQ_FIRST(&p->donations)) != NULL)
        donation_free(p, d);
}

void fill_give_peer_down(struct participant *p, node_id node)
{
    struct donation *d, *next;
    TAILQ_FOREACH_SAFE (d, &p->donations, link, next)
        if (d->from.node == node)
            donation_end(p, d);
}

/* Whether it follows: then it gets every version, and only by the time of the changes. */
static bool is_follower(const struct participant *p, const struct donation *d)
{
    const struct msg_fill_ask *ask = &d->ask->fill_ask;
    const struct map_replica *r = ask->placement < p->map->placements
                                      ? map_replica(p->map, ask->placement, d->from.node)
                                      : NULL;
    return r != NULL && (r->state == REPLICA_FOLLOWING || (r->member && r->state == REPLICA_FULL));
}

/* Only the writers of its own prefix hold up the position of a follower. */
static bool holds_up(struct participant *p, const struct donation *d, const struct branch *b)
{
    return !is_follower(p, d) || branch_writes(p, b, d->ask->fill_ask.placement);
}

/* The time up to which this participant can give versions as a standby, or 0. */
static hlc_ts standby_position(const struct participant *p, const struct donation *d)
{
    const struct msg_fill_ask *ask = &d->ask->fill_ask;
    const struct replica_set *s = p->sets.of[ask->placement];
    struct followed followed = {0};
    if (s == NULL || set_member(p, s, d->from.node) == NULL || !is_follower(p, d) ||
        ask->from == 0 || ask->from < set_member(p, s, p->config.self)->ts)
        return 0;
    participant_follows(p, ask->placement, &followed);
    return followed.upto;
}

static bool gets_versions(const struct participant *p, const struct donation *d)
{
    return d->ask->type == MSG_FOLLOW_ASK || is_follower(p, d);
}

static void answer(struct participant *p, const struct donation *d, assent_status status,
                   struct blob *rows)
{
    bool follows = is_follower(p, d);
    INVARIANT(J7, status != ASSENT_OK || d->to != 0);
    struct msg *m = msg_new(follows ? MSG_FOLLOWED : MSG_FILL, NULL);
    m->fill.stale_us = follows ? d->stale_us : 0;
    m->fill.request = d->ask->fill_ask.request;
    m->fill.number = d->pieces + 1;
    m->fill.status = status;
    m->fill.to = d->to;
    m->fill.rows = blob_ref(rows);
    effect_send(p->effects, d->from, m);
}

static struct donation *donation_of(const struct participant *p, node_id to, uint16_t placement)
{
    struct donation *d;
    TAILQ_FOREACH (d, &p->donations, link)
        if (!d->over && d->from.node == to && d->ask->fill_ask.placement == placement)
            return d;
    return NULL;
}

static void pieces_stored(struct donation *d, uint32_t stored)
{
    for (; d->stored < stored && d->stored < d->pieces; d->stored++)
        d->ahead -= d->bytes[d->stored % FILL_AHEAD];
}

static void donate(struct participant *p, struct donation *d);

void fill_ask_message(struct participant *p, const struct event *e)
{
    const struct msg_fill_ask *ask = &e->msg->fill_ask;
    struct donation *d = donation_of(p, e->from.node, ask->placement);
    if (ask->stored > 0) { /* to a request that may be over */
        if (d != NULL && d->ask->fill_ask.request == ask->request)
            pieces_stored(d, ask->stored);
        fill_donate(p);
        return;
    }
    if (d != NULL)
        donation_end(p, d); /* it asks anew */
    d = xcalloc(1, sizeof *d);
    d->from = e->from;
    d->ask = msg_ref(e->msg);
    d->fence_us = p->now_us;
    d->at = (struct place){ask->from, blob_ref(ask->key)};
    d->to = ask->to;
    TAILQ_INSERT_TAIL(&p->donations, d, link);
    donate(p, d);
}

/* What writes the asker waits for it. What is of an older map does not, even if the asker takes
 * part for other keys. */
static bool waits_for_asker(const struct participant *p, const struct donation *d,
                            const struct branch *b)
{
    const struct map_replica *asker = map_replica(p->map, d->ask->fill_ask.placement, d->from.node);
    return d->ask->fill_ask.last && asker != NULL && b->head.epoch >= asker->since &&
           participants_index(&b->participants, asker->node) >= 0;
}

/* Whether something is still undecided that may be committed at or below `to`; of the last part all
 * that was locked before the question. */
static bool must_wait(struct participant *p, const struct donation *d)
{
    const struct branch *b;
    if (MUTANT(LAST_PART_HURRIES))
        return false;
    TAILQ_FOREACH (b, &p->branches.unsettled, unsettled_link) {
        bool counts = d->to == 0 ? b->locked_us <= d->fence_us : b->prepare_ts <= d->to;
        if (counts && !waits_for_asker(p, d, b) && holds_up(p, d, b))
            return true;
    }
    return false;
}

/* As late as needs no waiting: below all that is under way. */
static hlc_ts latest(struct participant *p, struct donation *d)
{
    uint32_t *stale_us = &d->stale_us;
    const struct branch *b, *oldest = NULL;
    hlc_ts ts = hlc_now(&p->clock, p->stamp_ms);
    TAILQ_FOREACH (b, &p->branches.unsettled, unsettled_link) {
        if (MUTANT(PREPARING_NOT_COUNTED) && b->state == BRANCH_PREPARING)
            continue;
        if (b->prepare_ts > ts || !holds_up(p, d, b))
            continue;
        ts = b->prepare_ts - 1;
        oldest = b;
    }
    if (MUTANT(COPY_HURRIES))
        ts = hlc_now(&p->clock, p->stamp_ms);
    *stale_us = read_stale_us(p, oldest);
    if (ts <= lease_ceiling(p) && lease_held(p))
        return ts;
    *stale_us = STALE_UNKNOWN;
    return ts < lease_ceiling(p) ? ts : lease_ceiling(p);
}

/* The timestamp of a round is chosen once, perhaps by another donor, and told when nobody can
 * prepare below it any more. */
static bool is_ready(struct participant *p, struct donation *d)
{
    const struct msg_fill_ask *ask = &d->ask->fill_ask;
    if (fill_follows(p, ask->placement)) { /* A standby gives what it has. */
        const hlc_ts position = standby_position(p, d);
        if (d->pieces == 0)
            d->to = position > ask->from ? position : ask->from;
        d->stale_us = STALE_UNKNOWN;
        return true;
    }
    if (d->pieces == 0 && (ask->last || d->to != 0) && must_wait(p, d))
        return false;
    if (d->to == 0) {
        hlc_ts to = ask->last ? hlc_now(&p->clock, p->stamp_ms) : latest(p, d);
        d->to = to > ask->from ? to : ask->from;
    }
    bool lacks_time = d->to == 0; /* J7. After a restart, no ceiling has been granted yet. */
    if (MUTANT(GIVES_WITHOUT_CEILING))
        lacks_time = false;
    if (lacks_time)
        return false;
    hlc_merge(&p->clock, d->to);
    cover_ts(p, d->to);
    if (MUTANT(FILLED_ABOVE_CEILING))
        return d->to <= p->ceiling_durable;
    return d->to <= p->ceiling_durable && d->to <= lease_ceiling(p);
}

static bool may_give(const struct participant *p, const struct donation *d)
{
    const struct msg_fill_ask *ask = &d->ask->fill_ask;
    if (ask->map != p->map->number || ask->placement >= p->map->placements ||
        merge_has_masters(p, ask->placement))
        return false;
    if (fill_follows(p, ask->placement))
        return standby_position(p, d) != 0;
    const struct map_replica *own = map_replica(p->map, ask->placement, p->config.self);
    return own == NULL ||
           (own->state == REPLICA_FULL && participant_distrusts(p, own, false) == NULL);
}

static bool is_standby_backlog(const struct participant *p, const struct donation *d)
{
    if (d->pieces == 0 || !is_follower(p, d))
        return false;
    const struct replica_set *s = p->sets.of[d->ask->fill_ask.placement];
    return s != NULL && set_member(p, s, d->from.node) != NULL;
}

/* Every commit costs more while the standbys are behind, so throttling them would add to the
 * work. Many prefixes may be behind at once; the oldest requests go first. */
static bool is_urgent(const struct participant *p, const struct donation *d)
{
    const struct donation *older = TAILQ_FIRST(&p->donations);
    if (!is_standby_backlog(p, d))
        return false;
    for (int n = 0; n < URGENT_MAX; older = TAILQ_NEXT(older, link)) {
        if (older == d)
            return true;
        n += is_standby_backlog(p, older);
    }
    return false;
}

static void read_piece(struct participant *p, struct donation *d)
{
    INVARIANT(J7, d->to != 0);
    INVARIANT(J1, fill_follows(p, d->ask->fill_ask.placement) ||
                      (d->to <= p->clock.last && d->to <= p->ceiling_durable));
    INVARIANT(V6, fill_follows(p, d->ask->fill_ask.placement) || d->to <= lease_ceiling(p));
    struct read_point point = {.level = READ_EVENTUAL,
                               .at = d->to,
                               .since = d->at.from,
                               .copy = true,
                               .versions = gets_versions(p, d),
                               .txids = p->sets.of[d->ask->fill_ask.placement] != NULL,
                               .resumes = d->at.key != NULL,
                               .urgent = is_urgent(p, d)};
    d->token = ++p->read_token;
    effect_read(
        p->effects, d->token, &point,
        p->resource->part(p->resource->arg, d->ask->fill_ask.placement, blob_bytes(d->at.key)));
}

/* To a follower that has all: the tables need not be asked. Behind a transaction that is in doubt
 * for longer than the retention they would answer PRUNED, and it would copy all again and again. */
static bool give_nothing_new(struct participant *p, struct donation *d)
{
    const struct filled_head head = {.upto = d->to};
    struct writer w = {0};
    const bool applies = !fill_follows(p, d->ask->fill_ask.placement);
    bool has_all = (applies && d->at.from >= p->applied) || d->at.from == d->to;
    if (!is_follower(p, d) || !has_all || d->pieces > 0)
        return false;
    filled_head_write(&w, &head);
    struct blob *rows = blob_new(writer_view(&w));
    writer_free(&w);
    answer(p, d, ASSENT_OK, rows);
    blob_unref(rows);
    donation_free(p, d);
    return true;
}

/* Sends a piece. Returns false if it was the last one, and has then freed the donation. */
static bool give(struct participant *p, struct donation *d, struct blob *rows)
{
    struct filled_head head;
    struct reader r = reader_of(blob_bytes(rows));
    struct recent_piece *recent = &d->recent[d->pieces % RECENT_PIECES];
    const hlc_ts from = d->at.from;
    answer(p, d, ASSENT_OK, rows);
    d->token = 0;
    d->bytes[d->pieces++ % FILL_AHEAD] = rows->len;
    d->ahead += rows->len;
    if (!filled_head_read(&r, &head) || !fill_place_move(&d->at, &head, d->to)) {
        donation_free(p, d);
        return false;
    }
    if (gets_versions(p, d) && d->at.key == NULL && rows->len <= RECENT_BYTES_MAX) {
        blob_unref(recent->rows);
        *recent = (struct recent_piece){from, head.upto, blob_ref(rows)};
    }
    return true;
}

/* An in-doubt transaction stops all followers at one position, so they then need the same pieces.
 * Returns whether another donation has the next piece, or is reading it (`*rows` is NULL). */
static bool find_shared(const struct participant *p, const struct donation *d, struct blob **rows)
{
    const struct donation *other;
    *rows = NULL;
    if (d->pieces == 0 || !gets_versions(p, d))
        return false;
    TAILQ_FOREACH (other, &p->donations, link) {
        const struct msg_fill_ask *ask = &other->ask->fill_ask;
        if (other == d || ask->placement != d->ask->fill_ask.placement ||
            ask->map != p->map->number || !gets_versions(p, other))
            continue;
        for (const struct recent_piece *r = other->recent; r < other->recent + RECENT_PIECES; r++)
            if (r->rows != NULL && r->from == d->at.from && r->upto <= d->to)
                *rows = r->rows;
        if (*rows != NULL || (other->token != 0 && other->at.from == d->at.from &&
                              is_standby_backlog(p, other) == is_standby_backlog(p, d)))
            return true;
    }
    return false;
}

/* Gives or reads the next pieces if that is possible now. It may free the donation. */
static void donate(struct participant *p, struct donation *d)
{
    struct blob *rows = NULL;
    if (d->token != 0)
        return;
    if (!may_give(p, d)) {
        answer(p, d, ASSENT_MAP_CHANGED, NULL);
        donation_free(p, d);
        return;
    }
    do {
        const size_t window = is_standby_backlog(p, d) ? STANDBY_AHEAD : FILL_AHEAD;
        if (d->pieces - d->stored >= FILL_AHEAD || d->ahead >= window * FILL_PIECE_BYTES ||
            !is_ready(p, d) || give_nothing_new(p, d))
            return;
        if (!find_shared(p, d, &rows))
            read_piece(p, d);
    } while (rows != NULL && give(p, d, rows));
}

void fill_donate(struct participant *p)
{
    struct donation *d, *next;
    TAILQ_FOREACH_SAFE (d, &p->donations, link, next)
        donate(p, d);
}

void fill_read_done(struct participant *p, const struct event_read_done *done)
{
    struct donation *d, *next;
    TAILQ_FOREACH (d, &p->donations, link)
        if (d->token == done->token)
            break;
    if (d == NULL)
        return;
    const uint16_t placement = d->ask->fill_ask.placement;
    if (!d->over && done->status == ASSENT_OK && done->results != NULL) {
        give(p, d, done->results);
    } else {
        if (!d->over)
            answer(p, d, done->status, done->results);
        donation_free(p, d);
    }
    TAILQ_FOREACH_SAFE (d, &p->donations, link, next)
        if (d->ask->fill_ask.placement == placement)
            donate(p, d);
}
