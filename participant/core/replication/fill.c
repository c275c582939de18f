/* Copying a prefix (docs/internals/reconfiguration.md, "Catch-up" and "Followers"). The other side
 * is fill_give.c.
 *
 * Who copies goes round: a round is all that was committed after `from` and up to `to`, which the
 * donor chooses at its beginning. It comes in pieces, in order, of which FILL_AHEAD may be on their
 * way to the disk. When all are durable `to` is the next `from`. A round that takes less than a
 * second is nearly up to date: a map lets the replica join. From then on it is written, and the
 * last part has all that was prepared without it.
 *
 *   J3  the asker's clock is at or above the last part before it votes
 *
 * A follower goes on in rounds for ever. Of each key it gets every version, so what it has is at
 * any moment what the donor had at one:
 *
 *   J4  a follower has all versions that were committed from when it began to follow up to
 *       `reached`, and tells nothing later
 *   J6  J4 also holds while a follower is being promoted, across restarts: its last part has every
 *       version. So it can follow again, and then take over, wherever the last part breaks off */
#include "participant/core/replication/fill.h"

#include <stdlib.h>

#include "participant/core/majority/standing.h"
#include "participant/core/participant.h"
#include "participant/core/replication/takeover.h"

#define AGAIN_US  100000u  /* after a refusal, or when there is nothing new; rounds of a follower */
#define EACH_US   200u     /* more for each prefix that is followed: there may be thousands */
#define SILENT_US 2000000u /* then another donor is asked */
#define NEAR_US   1000000u /* writes wait for the last part, which takes as long as a round */

void fill_init(struct participant *p)
{
    p->fills.prefix = xcalloc((size_t)p->map->placements + 1, sizeof *p->fills.prefix);
}

void fill_moved(struct participant *p, int before, const int *from)
{
    struct fill *old = p->fills.prefix;
    fill_init(p);
    for (int i = 0; i < p->map->placements; i++) {
        int was = from[i];
        if (MUTANT(FILLS_MIXED_UP))
            was = i < before ? i : -1;
        if (was < 0)
            continue;
        p->fills.prefix[i] = old[was];
        p->fills.prefix[i].request = 0;
        p->fills.prefix[i].storing = p->fills.prefix[i].pieces = 0;
        p->fills.prefix[i].token = 0;
        old[was].at.key = NULL;
    }
    for (int i = 0; i < before; i++) {
        p->fills.moved += old[i].storing;
        blob_unref(old[i].at.key);
    }
    free(old);
    p->reached.noted_us = p->reached.sum = 0; /* what is written down is about the file before */
}

void fill_free(struct participant *p)
{
    struct early *early;
    fill_give_free(p);
    while ((early = TAILQ_FIRST(&p->early)) != NULL) {
        TAILQ_REMOVE(&p->early, early, link);
        msg_unref(early->prepare);
        free(early);
    }
    for (int i = 0; i < p->map->placements; i++)
        blob_unref(p->fills.prefix[i].at.key);
    free(p->fills.prefix);
}

static enum replica_state own_state(const struct participant *p, int placement)
{
    const struct map_replica *r = map_replica(p->map, placement, p->config.self);
    if (participant_is_taking_over(p, placement))
        return REPLICA_FOLLOWING;
    return r == NULL ? REPLICA_FULL : r->state;
}

bool fill_follows(const struct participant *p, int placement)
{
    return own_state(p, placement) == REPLICA_FOLLOWING;
}

static bool fills(const struct participant *p, int placement)
{
    enum replica_state state = own_state(p, placement);
    return state == REPLICA_COPYING || state == REPLICA_JOINING || state == REPLICA_FOLLOWING;
}

/* J6. A new map is reported before fill_map_came() has seen it, so the state is checked here. */
static enum copy_stage stage_told(const struct participant *p, int placement)
{
    const struct fill *f = &p->fills.prefix[placement];
    enum replica_state state = own_state(p, placement);
    if (base_is_void(p, placement))
        return COPY_FAR;
    if (state == REPLICA_JOINING && f->stage == COPY_WHOLE)
        return COPY_WHOLE;
    return fill_has_versions(f) ? COPY_FOLLOWS : f->stage;
}

struct blob *fill_stages(const struct participant *p, bool no_room)
{
    struct writer w = {0};
    for (int k = 0; k < p->holds; k++) {
        int i = p->held[k];
        enum copy_stage stage = stage_told(p, i);
        hlc_ts upto = p->fills.prefix[i].reached;
        if (!sets_stage(p, i, &stage, &upto) && !fills(p, i)) {
            if (!no_room)
                continue;
            stage = COPY_FAR; /* The same as no report. */
        }
        writer_u16(&w, (uint16_t)i);
        writer_u8(&w, (uint8_t)(stage | (no_room ? COPY_NO_ROOM : 0)));
        if (stage == COPY_FOLLOWS || stage == COPY_DRAINED)
            writer_u64(&w, upto);
    }
    struct blob *stages = w.len == 0 ? NULL : blob_new(writer_view(&w));
    writer_free(&w);
    return stages;
}

bool participant_is_whole(const struct participant *p, int placement)
{
    return p->fills.prefix[placement].stage == COPY_WHOLE;
}

bool participant_follows(const struct participant *p, int placement, struct followed *out)
{
    const struct fill *f = &p->fills.prefix[placement];
    const struct map_replica *r = map_replica(p->map, placement, p->config.self);
    if (!fill_follows(p, placement))
        return false;
    *out = (struct followed){f->reached, f->fresh_us};
    if (f->stage != COPY_FOLLOWS || f->reached < r->ts)
        *out = (struct followed){0};
    return true;
}

static void begin_round(struct fill *f, hlc_ts from)
{
    blob_unref(f->at.key);
    f->at = (struct place){.from = from};
    f->to = 0;
    f->begun_us = 0;
    f->begins = from;
    f->round = 0;
    f->stale_us = 0;
}

/* A round that goes by the time of the changes shows by it how far it is. */
bool participant_copy(const struct participant *p, int placement, uint64_t *bytes, uint64_t *total)
{
    const struct fill *f = &p->fills.prefix[placement];
    double done = (double)(f->at.from - f->begins), all = (double)(f->to - f->begins);
    *bytes = f->bytes;
    *total = 0;
    if (f->at.from > f->begins && f->to > f->begins)
        *total = f->bytes - f->round + (uint64_t)((double)f->round * (all / done));
    return fills(p, placement);
}

/* Of what was deleted before a replica was full it may know nothing. */
static bool can_give(const struct participant *p, const struct map_replica *r, hlc_ts from)
{
    return r->state == REPLICA_FULL && r->node != p->config.self && (from == 0 || r->ts <= from);
}

/* Without anybody who can give what is missing all is copied, from nothing on. Until then a
 * follower is of no use: the coordinators learn it, and let it copy. */
static void begin_anew_if_needed(struct participant *p, int placement)
{
    const struct map_placement *m = &p->map->placement[placement];
    struct fill *f = &p->fills.prefix[placement];
    if (participant_is_taking_over(p, placement))
        return; /* It copies from the standbys. */
    for (int k = 0; k < m->replicas; k++)
        if (can_give(p, &m->replica[k], f->at.from))
            return;
    if (f->stage == COPY_FOLLOWS)
        f->stage = COPY_FAR;
    begin_round(f, 0);
    f->anew = true;
}

/* A standby that does not hear the primary copies from another standby, as a successor does. */
static node_id standby_donor(const struct participant *p, int placement)
{
    const struct replica_set *s = p->sets.of[placement];
    const struct fill *f = &p->fills.prefix[placement];
    if (s == NULL || f->stage != COPY_FOLLOWS ||
        standing_is_fresh(p, s, map_primary(set_placement(p, s))->node))
        return 0;
    return standing_donor(p, s, f->at.from, f->turn);
}

/* The donors take turns: one that is connected. */
static node_id donor(const struct participant *p, int placement)
{
    const struct map_placement *m = &p->map->placement[placement];
    const struct fill *f = &p->fills.prefix[placement];
    const node_id standby = standby_donor(p, placement);
    if (standby != 0)
        return standby;
    for (int k = 0; k < m->replicas; k++) {
        const struct map_replica *r = &m->replica[(f->turn + (uint32_t)k) % (uint32_t)m->replicas];
        if (can_give(p, r, f->at.from) && p->up[r->node] != 0)
            return r->node;
    }
    return 0;
}

bool participant_has_donor(const struct participant *p, int placement)
{
    return (merge_has_masters(p, placement) ? base_donor : donor)(p, placement) != 0;
}

static void send_ask(struct participant *p, int placement, uint32_t stored)
{
    const struct fill *f = &p->fills.prefix[placement];
    bool last = own_state(p, placement) == REPLICA_JOINING;
    struct msg *m = msg_new(last && f->versions ? MSG_FOLLOW_ASK : MSG_FILL_ASK, NULL);
    m->fill_ask.request = f->request;
    m->fill_ask.map = p->map->number;
    m->fill_ask.placement = (uint16_t)placement;
    m->fill_ask.last = last;
    m->fill_ask.from = f->at.from;
    m->fill_ask.to = f->to;
    m->fill_ask.key = blob_ref(f->at.key);
    m->fill_ask.stored = stored;
    participant_send(p, f->donor, m);
}

/* One that joins may have had the last part, and voted since: a restart or a new cluster file makes
 * it ask again. An add that is in doubt here would then count twice, once in the copy. And a copy
 * of all keys would drop those that are committed here and in doubt at the donor: for that it waits
 * until a map lets it copy again. */
static bool may_ask_last(const struct participant *p, int placement)
{
    const struct map_replica *r = map_replica(p->map, placement, p->config.self);
    const uint32_t described = p->map->described;
    const struct branch *b;
    TAILQ_FOREACH (b, &p->branches.unsettled, unsettled_link)
        if (b->locked_us == 0 || (r->since <= described && b->head.epoch < described))
            return false;
    return p->fills.prefix[placement].at.from != 0;
}

/* A new request, while nothing is being stored: what is durable then belongs to it. */
static void ask(struct participant *p, int placement)
{
    struct fill *f = &p->fills.prefix[placement];
    begin_anew_if_needed(p, placement);
    f->donor = donor(p, placement);
    if (f->donor == 0 || (own_state(p, placement) == REPLICA_FOLLOWING && f->stage == COPY_FAR))
        return;
    if (own_state(p, placement) == REPLICA_JOINING && !may_ask_last(p, placement))
        return;
    if (f->to == 0) {
        begin_round(f, f->at.from); /* J7. A stored piece can end at 0. */
        f->begun_us = p->now_us;
    }
    f->versions = own_state(p, placement) == REPLICA_FOLLOWING || fill_has_versions(f);
    if (MUTANT(PROMOTED_GETS_THE_LAST))
        f->versions = own_state(p, placement) == REPLICA_FOLLOWING;
    f->request = ++p->fills.request;
    f->heard_us = p->now_us;
    f->pieces = 0;
    send_ask(p, placement, 0);
}

/* What this participant had prepared before it was dropped comes first: decided later it would
 * count as newer than what is copied. */
static bool in_doubt(const struct participant *p)
{
    const struct branch *b;
    TAILQ_FOREACH (b, &p->branches.unsettled, unsettled_link)
        if (map_closes(p->map, &b->head, &b->participants))
            return true;
    return false;
}

/* Whether the prefix has no reason to wait any longer for the answer to its request. */
static bool is_idle(const struct participant *p, int placement)
{
    const struct fill *f = &p->fills.prefix[placement];
    if (f->request == 0 || p->now_us - f->heard_us >= SILENT_US)
        return true;
    const node_id standby = standby_donor(p, placement);
    return standby != 0 && !standing_is_fresh(p, p->sets.of[placement], f->donor);
}

void fill_soon(struct participant *p)
{
    if (!p->fills.timer.set || p->fills.timer.at_us > p->now_us)
        timer_set(&p->timers, &p->fills.timer, p->now_us);
}

void fill_prefer(struct participant *p, int placement, node_id member)
{
    struct fill *f = &p->fills.prefix[placement];
    if (f->request != 0 && (f->donor == member || f->pieces > 0))
        return;
    for (uint32_t turn = 0; turn < REPLICAS_MAX; turn++) {
        if (standing_donor(p, p->sets.of[placement], f->at.from, turn) != member)
            continue;
        f->turn = turn;
        f->request = 0;
        return;
    }
}

void fill_timer(struct participant *p)
{
    bool any = false, waits = in_doubt(p);
    uint64_t followed = 0;
    for (int k = 0; k < p->holds; k++) {
        int i = p->held[k];
        struct fill *f = &p->fills.prefix[i];
        if (!fills(p, i) || f->stage == COPY_WHOLE || merge_has_masters(p, i))
            continue;
        any = true;
        followed += fill_has_versions(f);
        if (takes_over(p, i)) {
            if (!waits)
                takeover_begin(p, i);
            continue;
        }
        /* A standby that follows has resolved its own transactions of the prefix (sets.c). */
        const struct replica_set *s = fill_follows(p, i) ? p->sets.of[i] : NULL;
        const bool unready = s != NULL ? set_is_ending(p, s) || p->sets.roles_changed : waits;
        if (unready || f->storing > 0 || !is_idle(p, i))
            continue;
        f->turn += f->request != 0;
        ask(p, i);
    }
    if (followed > 0)
        reached_note(p, false);
    if (any)
        timer_set(&p->timers, &p->fills.timer, p->now_us + AGAIN_US + followed * EACH_US);
}

/* Returns true if every piece that has arrived is durable. Pieces from before a new cluster file
 * are counted only in total, so they hold back every prefix. */
static bool is_durable(const struct participant *p, const struct fill *f)
{
    return f->storing == 0 && p->fills.moved == 0;
}

/* It goes on where the copy was. Only one that had to copy all again has nowhere to go on from, or
 * one that has got some of a last part (J4). */
static void follow_map_came(const struct participant *p, struct fill *f)
{
    if (f->at.key != NULL)
        begin_round(f, f->at.from);
    if (f->reached > f->at.from && !f->anew) /* a restart knows it from reached.c */
        begin_round(f, f->reached);
    if (is_durable(p, f))
        f->reached = f->at.from;
    f->stage = f->anew || f->gaps || f->at.from == 0 ? COPY_FAR : COPY_FOLLOWS;
}

/* A member of a majority prefix continues from its position, which it may have reached as the
 * primary. No piece of a new copy is stored before a map says that it copies. */
static void member_map_came(struct participant *p, const struct replica_set *s, struct fill *f)
{
    if (set_is_ending(p, s)) {
        f->stage = COPY_NEAR;
        return;
    }
    if (s->written != 0 && s->written >= set_member(p, s, p->config.self)->ts &&
        s->written >= f->at.from) {
        begin_round(f, s->written);
        f->anew = f->gaps = false;
    }
    follow_map_came(p, f);
    const bool durable = is_durable(p, f) && (s->storing == 0 || f->at.from > s->written);
    if (f->stage == COPY_FOLLOWS && !durable)
        f->reached = s->position;
}

/* Where a follower took over that was not as far, what is here beside that goes, and all is copied
 * again. What is later than that map was copied since. */
static void begin_apart(struct fill *f, const struct map_replica *r)
{
    if (r->state != REPLICA_COPYING || r->apart == 0 || f->anew || f->at.from > r->apart)
        return;
    begin_round(f, 0);
    f->anew = true;
}

/* J6. Earlier releases did not withdraw stored progress when a follower began to copy again, so
 * progress that a piece without every version has passed does not count. */
static bool stays_promoted(const struct fill *f, const struct map_replica *r)
{
    return r != NULL && r->state == REPLICA_JOINING && r->apart == 0 && fill_has_versions(f) &&
           !f->gaps && f->reached > f->sparse_to;
}

/* After a restart, the stored progress or the last piece may be the later one. */
static void promoted_map_came(const struct participant *p, struct fill *f)
{
    if (f->reached > f->at.from)
        begin_round(f, f->reached);
    if (is_durable(p, f))
        f->reached = f->at.from;
}

/* The map says up to where a replica that is not full is complete; it may have copied more. */
void fill_map_came(struct participant *p)
{
    bool any = false;
    if (quarantine_holds(p))
        return;
    for (int i = 0; i < p->map->placements; i++) {
        const struct map_replica *r = map_replica(p->map, i, p->config.self);
        struct fill *f = &p->fills.prefix[i];
        f->request = 0;
        f->promoted = stays_promoted(f, r);
        if (f->promoted)
            promoted_map_came(p, f);
        if (p->sets.of[i] != NULL && fill_follows(p, i)) {
            member_map_came(p, p->sets.of[i], f);
            any = true;
            continue;
        }
        if (r == NULL || r->state == REPLICA_FULL || r->state == REPLICA_LEAVING) {
            f->anew = false;
            f->stage = COPY_FAR;
            f->bytes = 0;
            continue;
        }
        if (base_is_void(p, i)) {
            begin_round(f, 0);
            f->stage = COPY_FAR;
            f->since = r->since;
        }
        if (merge_has_masters(p, i))
            continue; /* base.c copies it */
        if (r->state == REPLICA_FOLLOWING) {
            follow_map_came(p, f);
            any = true;
            continue;
        }
        if (f->stage != COPY_WHOLE || r->state != REPLICA_JOINING)
            f->stage = COPY_FAR;
        if (!f->anew && f->at.from < r->ts)
            begin_round(f, r->ts);
        else if (r->state == REPLICA_JOINING && f->stage == COPY_FAR)
            begin_round(f, f->at.from); /* the last part has a timestamp of its own */
        begin_apart(f, r);
        any |= fills(p, i);
    }
    reached_note(p, true);
    if (any)
        fill_timer(p);
    fill_donate(p);
}

void fill_peer_down(struct participant *p, node_id node)
{
    bool followed = false;
    for (int i = 0; i < p->map->placements; i++) {
        if (p->fills.prefix[i].donor != node)
            continue;
        p->fills.prefix[i].request = 0; /* the timer asks another one */
        followed |= fill_has_versions(&p->fills.prefix[i]);
    }
    if (followed)
        reached_note(p, true);
    fill_give_peer_down(p, node);
}

static int asked_for(const struct participant *p, uint64_t request)
{
    for (int i = 0; request != 0 && i < p->map->placements; i++)
        if (p->fills.prefix[i].request == request)
            return i;
    return -1;
}

bool fill_place_move(struct place *at, const struct filled_head *head, hlc_ts to)
{
    blob_unref(at->key);
    at->key = head->next.len == 0 ? NULL : blob_new(head->next);
    if (at->key == NULL)
        at->from = head->upto;
    return at->key != NULL || at->from < to;
}

/* From here on it joins like any other replica, and cannot go back to following. */
static void end_promotion(struct participant *p, struct fill *f)
{
    if (!f->promoted)
        return;
    f->promoted = false;
    reached_note(p, true);
}

static void store_piece(struct participant *p, int i, const struct msg_fill *m)
{
    struct fill *f = &p->fills.prefix[i];
    INVARIANT(J7, m->to != 0 && m->to == f->to);
    INVARIANT(J3, m->to <= p->clock.last && m->to < p->ceiling_emitted);
    struct bytes key = blob_bytes(f->at.key);
    struct blob *covers = f->at.from == 0 ? p->resource->part(p->resource->arg, i, key) : NULL;
    const struct map_replica *r = map_replica(p->map, i, p->config.self);
    struct filled_record record = {.placement = (uint16_t)i,
                                   .map = p->map->number,
                                   .last = own_state(p, i) == REPLICA_JOINING,
                                   .follows = f->versions,
                                   .kept = r == NULL ? 0 : r->ts,
                                   .apart = r == NULL ? 0 : r->apart,
                                   .from = f->at.from,
                                   .to = m->to,
                                   .key = key,
                                   .ops = blob_bytes(covers),
                                   .rows = blob_bytes(m->rows)};
    const struct txid id = record_id((uint32_t)i);
    if (!f->versions)
        end_promotion(p, f);
    effect_persist(p->effects, RECORD_FILLED, &id, m->to, filled_record_encode(&record));
    blob_unref(covers);
    if (record.from == 0)
        watch_copied_all(p, record.to);
    f->gaps = record.last && !record.follows;
    f->storing++;
    f->bytes += m->rows->len;
    f->round += m->rows->len;
    p->stats.copied_bytes += m->rows->len;
}

void fill_skip_to(struct participant *p, int placement, hlc_ts upto)
{
    struct fill *f = &p->fills.prefix[placement];
    f->request = 0;
    begin_round(f, upto > f->at.from ? upto : f->at.from);
}

void fill_replay(struct participant *p, int placement, hlc_ts upto, struct bytes rows)
{
    struct fill *f = &p->fills.prefix[placement];
    struct blob *ranges = p->resource->part(p->resource->arg, placement, bytes_of(NULL, 0));
    const struct filled_record record = {.placement = (uint16_t)placement,
                                         .map = p->map->number,
                                         .follows = true,
                                         .replays = true,
                                         .from = f->at.from,
                                         .to = upto,
                                         .ops = blob_bytes(ranges),
                                         .rows = rows};
    const struct txid id = record_id((uint32_t)placement);
    effect_persist(p->effects, RECORD_FILLED, &id, upto, filled_record_encode(&record));
    blob_unref(ranges);
    f->storing++;
    fill_skip_to(p, placement, upto);
}

/* The end of a round that had nothing for a follower: that needs no record of its own. */
static bool is_nothing_new(const struct fill *f, hlc_ts to, const struct reader *rows,
                           const struct filled_head *head)
{
    return f->stage == COPY_FOLLOWS && rows->rest.len == 0 && head->upto == to;
}

static void round_over(struct participant *p, int i);

void fill_message(struct participant *p, const struct event *e)
{
    const struct msg_fill *m = &e->msg->fill;
    int i = asked_for(p, m->request);
    if (i < 0 || m->number != p->fills.prefix[i].pieces + 1)
        return;
    struct fill *f = &p->fills.prefix[i];
    struct filled_head head;
    struct reader rows = reader_of(blob_bytes(m->rows));
    f->request = 0;
    struct replica_set *set = p->sets.of[i];
    if (m->status != ASSENT_OK && set != NULL &&
        f->donor != map_primary(set_placement(p, set))->node) {
        f->turn++; /* Another member may have what this standby lacks. */
    } else if (m->status == ASSENT_PRUNED && f->promoted && f->versions) {
        end_promotion(p, f); /* the donor may still have the newest versions */
    } else if (m->status ==
               ASSENT_PRUNED) { /* what was deleted since `from` may be forgotten there */
        begin_round(f, 0);
        f->anew = true;
        f->stage = COPY_FAR;
    }
    if (m->status != ASSENT_OK)
        return;                   /* the timer asks again */
    bool lacks_time = m->to == 0; /* A donor with protocol 6 may not observe J7 (fill_give.c). */
    if (MUTANT(TAKES_PIECE_WITHOUT_TIME))
        lacks_time = false;
    if (lacks_time)
        return;
    if (!p->resource->is_piece(p->resource->arg, rows.rest, f->at.from, m->to) ||
        !filled_head_read(&rows, &head)) {
        p->stats.copies_refused++;
        f->turn++;
        return;
    }
    hlc_merge(&p->clock, m->to);
    f->stale_us = m->stale_us > f->stale_us ? m->stale_us : f->stale_us;
    f->heard_us = p->now_us;
    f->to = m->to;
    cover_ts(p, m->to);
    /* A member may have resumed from a position that is still on its way to the disk. */
    if (is_nothing_new(f, m->to, &rows, &head) && is_durable(p, f) &&
        (set == NULL || set->storing == 0)) {
        if (m->to <= p->ceiling_durable)
            round_over(p, i);
        else
            begin_round(f, f->at.from); /* reads at `to` must wait for the ceiling: so can this */
        if (set != NULL && f->at.from == m->to && m->to > set->written)
            succession_step(p, set);
        return;
    }
    store_piece(p, i, m);
    if (fill_place_move(&f->at, &head, f->to))
        f->request = m->request;
    if (MUTANT(PIECE_COUNTS_EARLY))
        f->reached = f->at.from;
    f->pieces++;
    if (set != NULL) {
        set_advance(p, set);
        succession_step(p, set);
    }
}

/* The next round begins when the timer says so. Who was told a commit before this one began, but
 * for what the donor had under way, finds it here. */
static void follow_round_over(struct participant *p, struct fill *f)
{
    uint64_t lacks_us = p->now_us - f->begun_us + f->stale_us;
    bool known = f->begun_us != 0 && f->stale_us != STALE_UNKNOWN && lacks_us < p->now_us;
    f->fresh_us = known ? p->now_us - lacks_us : f->fresh_us;
    begin_round(f, f->to);
    f->reached = f->at.from;
}

/* Everything up to `to` is durable. */
static void round_over(struct participant *p, int i)
{
    struct fill *f = &p->fills.prefix[i];
    INVARIANT(J7, f->to != 0);
    INVARIANT(J4, f->storing == 0);
    if (f->stage == COPY_FOLLOWS) {
        follow_round_over(p, f);
        return;
    }
    bool near = f->begun_us != 0 && p->now_us - f->begun_us < NEAR_US;
    begin_round(f, f->to);
    f->anew = false;
    f->stage = near ? COPY_NEAR : COPY_FAR;
    if (own_state(p, i) == REPLICA_JOINING)
        f->stage = COPY_WHOLE;
    lease_ask(p);
    if (f->stage == COPY_WHOLE) {
        changes_missed(p->watches.changes, f->at.from); /* watches begin again from here on */
        prepare_early(p);
    }
    if (!near && f->stage != COPY_WHOLE)
        ask(p, i); /* else the timer goes on */
}

/* A piece is durable: one more may come, or the round is over. */
void fill_stored(struct participant *p, const struct event_stored *s)
{
    int i = (int)record_id_number(&s->txid);
    if (p->fills.moved > 0) { /* it names a prefix of the cluster file before */
        p->fills.moved--;
        return;
    }
    struct fill *f = &p->fills.prefix[i];
    f->storing--;
    if (takes_over(p, i)) {
        takeover_stored(p, i);
        return;
    }
    if (f->storing == 0)
        f->reached = f->at.from;
    if (f->to == 0)
        return; /* a map came meanwhile, and the round begins anew: the timer asks */
    if (f->request != 0)
        send_ask(p, i, f->pieces - f->storing);
    else if (f->storing == 0 && f->at.key == NULL && f->at.from == f->to)
        round_over(p, i);
    else if (f->storing == 0 && fills(p, i))
        ask(p, i);
}

bool fill_restore(struct participant *p, const struct record *record)
{
    struct filled_record r;
    struct filled_head head;
    if (!filled_record_decode(blob_bytes(record->body), &r))
        return false;
    struct reader rows = reader_of(r.rows);
    if (!filled_head_read(&rows, &head))
        return false;
    if (r.placement >= p->map->placements || r.map < p->map->described)
        return true; /* a prefix of another cluster file */
    if (quarantine_holds(p) || r.map <= p->quarantine.rollback.reset_map)
        return true; /* R9 in quarantine.c. */
    struct fill *f = &p->fills.prefix[r.placement];
    const struct map_replica *own = map_replica(p->map, r.placement, p->config.self);
    if (own != NULL && r.map >= own->since)
        f->since = own->since;
    begin_round(f, r.from);
    if (r.from == 0)
        watch_copied_all(p, r.to);
    f->gaps = r.last && !r.follows;
    f->sparse_to = r.follows ? 0 : r.to;
    if (fill_place_move(&f->at, &head, r.to)) {
        f->to = r.to;
        f->anew = r.from == 0;
    } else if (r.last && r.map == p->map->number) {
        f->stage = COPY_WHOLE;
    }
    return true;
}
