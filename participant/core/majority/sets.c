/*   K4  A position never decreases, even while the replica copies all keys again, because the
 *       primary may have counted it. It is stored before each map, which might begin such a copy.
 *   T6  A replica whose tables were written directly first resolves its transactions. Its position
 *       is then the ceiling of the map that stopped those writes, and it has no later commit. */
#include "participant/core/majority/sets.h"

#include <sys/param.h>

#include "participant/core/majority/collect.h"
#include "participant/core/majority/standing.h"
#include "participant/core/participant.h"

#define TICK_US 100000u
#define EACH_US 100u /* more for each prefix, because there may be thousands */

/* ---- the table ---- */

void sets_init(struct participant *p)
{
    TAILQ_INIT(&p->sets.all);
    p->sets.timer.kind = TIMER_SETS;
}

void sets_free(struct participant *p)
{
    struct replica_set *s;
    while ((s = TAILQ_FIRST(&p->sets.all)) != NULL) {
        TAILQ_REMOVE(&p->sets.all, s, link);
        succession_reset(&s->succession);
        free(s);
    }
    index_free(&p->sets.by_id);
    free(p->sets.of);
}

static bool has_id(const void *set, const void *id)
{
    return ((const struct replica_set *)set)->id == *(const uint64_t *)id;
}

static struct replica_set *lookup(const struct participant *p, uint64_t id)
{
    return index_find(&p->sets.by_id, (uint32_t)id, has_id, &id);
}

static struct replica_set *lookup_or_add(struct participant *p, uint64_t id)
{
    struct replica_set *s = lookup(p, id);
    if (s != NULL)
        return s;
    s = xcalloc(1, sizeof *s);
    s->id = id;
    s->placement = -1;
    timers_init(&s->kept);
    index_add(&p->sets.by_id, (uint32_t)id, s);
    TAILQ_INSERT_TAIL(&p->sets.all, s, link);
    return s;
}

struct replica_set *set_find(const struct participant *p, uint64_t id)
{
    struct replica_set *s = lookup(p, id);
    return s != NULL && s->placement >= 0 ? s : NULL;
}

void sets_attach(struct participant *p)
{
    struct sets *sets = &p->sets;
    struct replica_set *s;
    TAILQ_FOREACH (s, &sets->all, link)
        s->placement = -1;
    free(sets->of);
    sets->of = xcalloc((size_t)p->map->placements + 1, sizeof(struct replica_set *));
    sets->members = 0;
    sets->involved = map_has_majority(p->map);
    for (int k = 0; k < p->holds; k++) {
        const int i = p->held[k];
        const struct map_replica *own = map_replica(p->map, i, p->config.self);
        if (own == NULL || !own->member)
            continue;
        sets->of[i] = lookup_or_add(p, p->map->placement[i].majority.id);
        sets->of[i]->placement = i;
        sets->members++;
    }
}

const struct map_placement *set_placement(const struct participant *p, const struct replica_set *s)
{
    return &p->map->placement[s->placement];
}

const struct map_replica *set_member(const struct participant *p, const struct replica_set *s,
                                     node_id node)
{
    const struct map_replica *r = map_replica(p->map, s->placement, node);
    return r != NULL && r->member ? r : NULL;
}

const struct map_replica *set_own(const struct participant *p, const struct replica_set *s)
{
    const struct map_replica *own = set_member(p, s, p->config.self);
    if (own == NULL)
        abort();
    return own;
}

/* ---- the role of this replica ---- */

static bool is_primary(const struct participant *p, const struct replica_set *s)
{
    return s != NULL && s->placement >= 0 && set_own(p, s)->state == REPLICA_FULL;
}

bool set_has_taken_over(const struct participant *p, const struct replica_set *s)
{
    if (!is_primary(p, s))
        return false;
    const struct map_majority *m = &set_placement(p, s)->majority;
    if (MUTANT(SAME_TERM) && s->served != 0)
        return true;
    return m->founded || s->served == m->term;
}

bool set_is_ending(const struct participant *p, const struct replica_set *s)
{
    if (s == NULL || is_primary(p, s))
        return false;
    const struct map_replica *own = set_own(p, s);
    if (MUTANT(DEPOSED_KEEPS_POSITION) && own->ended_term != 0)
        return false;
    return own->ended > s->position && (own->ended_term == 0 || own->ended_term == s->noted_served);
}

bool participant_has_majority(const struct participant *p)
{
    return p->sets.involved;
}

bool participant_serves(const struct participant *p, int placement)
{
    if (MUTANT(SERVES_WHILE_PAUSED) && p->map->placement[placement].majority.paused)
        return set_has_taken_over(p, p->sets.of[placement]);
    if (MUTANT(SUCCESSOR_SERVES_EARLY) && participant_is_taking_over(p, placement))
        return true;
    return set_has_taken_over(p, p->sets.of[placement]) &&
           !p->map->placement[placement].majority.paused;
}

bool participant_is_taking_over(const struct participant *p, int placement)
{
    return is_primary(p, p->sets.of[placement]) && !set_has_taken_over(p, p->sets.of[placement]);
}

void participant_majority_stats(const struct participant *p, uint64_t now_us,
                                struct majority_stats *out)
{
    *out = (struct majority_stats){.uncopied = p->uncopied.n, .takeovers = p->sets.takeovers};
    kept_stats(p, now_us, out);
}

/* ---- the position ---- */

void set_advance(struct participant *p, struct replica_set *s)
{
    const struct fill *f = &p->fills.prefix[s->placement];
    const hlc_ts begins = set_own(p, s)->ts;
    if (!fill_follows(p, s->placement) || f->stage != COPY_FOLLOWS || set_is_ending(p, s))
        return;
    if (f->at.from >= begins)
        s->written = MAX(s->written, f->at.from);
    /* Rounds without changes have no record, so a restart could fall back to before `begins`. */
    bool first = s->position < begins;
    if (MUTANT(FIRST_POSITION_NOT_NOTED))
        first = false;
    if (first && s->written >= begins && s->noted < begins)
        set_note(p, s, s->noted_served);
    if (!first && f->reached >= begins)
        s->position = MAX(s->position, f->reached);
}

/* The record is named by the prefix's id, so it outlasts a new cluster file. */
static struct txid record_of(uint64_t id)
{
    struct txid record = {{0}};
    const uint64_t little = htole64(id);
    memcpy(record.b, &little, sizeof little);
    return record;
}

static uint64_t id_of(const struct txid *record)
{
    struct reader r = reader_of(bytes_of(record->b, TXID_BYTES));
    return reader_u64(&r);
}

void set_note(struct participant *p, struct replica_set *s, uint32_t served)
{
    const struct txid record = record_of(s->id);
    struct writer w = {0};
    s->noted = s->written;
    s->noted_served = served;
    s->storing++;
    p->sets.storing++;
    writer_u64(&w, s->noted);
    writer_u32(&w, served);
    writer_u32(&w, s->fence_term);
    writer_u64(&w, s->fence_ts);
    effect_persist(p->effects, RECORD_STANDING, &record, 0, writer_blob(&w));
}

bool sets_restore(struct participant *p, const struct record *record)
{
    struct replica_set *s = lookup_or_add(p, id_of(&record->txid));
    struct reader r = reader_of(blob_bytes(record->body));
    s->position = s->written = s->noted = reader_u64(&r);
    s->served = s->noted_served = reader_u32(&r);
    s->fence_term = reader_u32(&r);
    s->fence_ts = reader_u64(&r);
    return reader_done(&r);
}

/* The tables have changed without the knowledge of watches and of those who copy from here. */
static void begin_serving(struct participant *p)
{
    p->applied = MAX(p->applied, p->clock.last);
    changes_missed(p->watches.changes, p->clock.last);
}

static void set_stored(struct participant *p, struct replica_set *s)
{
    const bool ended = s->placement >= 0 && set_is_ending(p, s);
    const bool took_over = s->served != s->noted_served;
    s->position = MAX(s->position, s->noted);
    s->served = s->noted_served;
    if (took_over) {
        p->sets.takeovers++;
        begin_serving(p);
    }
    p->sets.roles_changed |= ended || took_over;
    if (ended && s->placement >= 0)
        collect_answer(p, s);
}

void sets_catch_up(struct participant *p)
{
    const bool roles = p->sets.roles_changed, stage = p->sets.stage_changed;
    p->sets.roles_changed = p->sets.stage_changed = false;
    if (roles)
        fill_map_came(p);
    if (roles || stage)
        lease_ask(p);
    if (roles)
        prepare_early(p);
}

void sets_stored(struct participant *p, const struct txid *record)
{
    struct replica_set *s = lookup_or_add(p, id_of(record));
    if (--s->storing == 0)
        set_stored(p, s);
    if (--p->sets.storing == 0)
        sets_catch_up(p);
}

bool set_has_undecided(struct participant *p, const struct replica_set *s, uint32_t before)
{
    const struct branch *b;
    TAILQ_FOREACH (b, &p->branches.unsettled, unsettled_link)
        if (b->head.epoch < before && branch_writes(p, b, s->placement))
            return true;
    return false;
}

/* T6. */
static void finish_ending(struct participant *p, struct replica_set *s)
{
    if (!set_is_ending(p, s) || s->noted >= set_own(p, s)->ended)
        return;
    bool undecided = set_has_undecided(p, s, UINT32_MAX);
    if (MUTANT(DEPOSED_HURRIES))
        undecided = false;
    if (undecided)
        return;
    s->written = set_own(p, s)->ended;
    if (MUTANT(POSITION_OF_NEWEST_MAP))
        s->written = p->map->ceiling;
    set_note(p, s, s->noted_served);
}

/* A paused primary tells the coordinators how far the standbys must be for the mode to end. */
static void finish_draining(struct participant *p, struct replica_set *s)
{
    const struct map_majority *m = &set_placement(p, s)->majority;
    if (!m->paused || m->wanted || s->drained != 0 || !set_has_taken_over(p, s) ||
        set_has_undecided(p, s, UINT32_MAX))
        return;
    s->drained = MAX(p->applied, m->begins);
    p->sets.stage_changed = true;
}

bool sets_stage(const struct participant *p, int placement, enum copy_stage *stage, hlc_ts *ts)
{
    const struct replica_set *s = p->sets.of[placement];
    const struct fill *f = &p->fills.prefix[placement];
    if (s == NULL)
        return false;
    if (set_has_taken_over(p, s)) {
        *ts = s->drained;
        *stage = s->drained != 0                        ? COPY_DRAINED
                 : s->cleared >= standing_changed(p, s) ? COPY_WHOLE
                                                        : COPY_NEAR;
        return true;
    }
    /* A replica that was full reports a new map before fill.c has resumed from its position. */
    const bool resumes = fill_follows(p, placement) && f->stage == COPY_FAR && !f->anew &&
                         s->written != 0 && s->written >= set_own(p, s)->ts;
    if (is_primary(p, s) || (!set_is_ending(p, s) && !resumes))
        return false;
    *stage = COPY_NEAR; /* The coordinators then wait for another report. */
    return true;
}

hlc_ts sets_keep_versions(const struct participant *p)
{
    const struct replica_set *s;
    hlc_ts first = UINT64_MAX;
    TAILQ_FOREACH (s, &p->sets.all, link)
        if (is_primary(p, s))
            first = MIN(first, s->copied);
    return first;
}

/* ---- the prefixes of a transaction ---- */

void set_list_key(void *arg, struct bytes key)
{
    struct set_listing *l = arg;
    struct set_list *list = &l->sets;
    const int placement = l->p->resource->placement_of(l->p->resource->arg, key);
    struct replica_set *s = placement < 0 ? NULL : l->p->sets.of[placement];
    if (s == NULL) {
        l->foreign = true;
        return;
    }
    for (uint32_t i = list->n; i > 0; i--)
        if (list->set[i - 1] == s)
            return;
    list->set = xrealloc(list->set, (list->n + 1) * sizeof(struct replica_set *));
    list->set[list->n++] = s;
}

struct set_list sets_written_by(struct participant *p, const struct branch *b)
{
    struct set_listing l = {.p = p};
    if (b->claim != NULL)
        p->resource->written(p->resource->arg, b->claim, set_list_key, &l);
    return l.sets;
}

struct blob *sets_needs(struct participant *p, const struct branch *b)
{
    if (p->sets.members == 0)
        return NULL;
    const struct set_list list = sets_written_by(p, b);
    struct writer needs = {0};
    for (uint32_t i = 0; i < list.n; i++)
        needs_add(&needs, set_placement(p, list.set[i]));
    free(list.set);
    return list.n == 0 ? NULL : writer_blob(&needs);
}

/* ---- events ---- */

void sets_branch_settled(struct participant *p)
{
    struct replica_set *s;
    TAILQ_FOREACH (s, &p->sets.all, link) {
        if (s->placement < 0)
            continue;
        finish_ending(p, s);
        finish_draining(p, s);
    }
}

void sets_start(struct participant *p)
{
    struct replica_set *s;
    TAILQ_FOREACH (s, &p->sets.all, link)
        s->restarted = s->placement >= 0 ? p->applied : 0;
    kept_start(p);
    sets_map_came(p);
}

void sets_map_goes(struct participant *p)
{
    struct replica_set *s;
    TAILQ_FOREACH (s, &p->sets.all, link) {
        if (s->placement < 0)
            continue;
        set_advance(p, s);
        if (MUTANT(POSITION_NOT_NOTED))
            continue;
        if (s->written > s->noted)
            set_note(p, s, s->noted_served);
    }
}

/* The end of the mode makes a standby a full replica. */
static void leave(struct participant *p, struct replica_set *s)
{
    succession_reset(&s->succession);
    s->term = 0;
    s->collector = 0;
    begin_serving(p);
}

static void note_fence(struct participant *p, struct replica_set *s)
{
    if (kept_has_doubts(p, s, s->fence_term) || !kept_has_doubts(p, s, s->term))
        return;
    s->fence_term = s->term;
    s->fence_ts = set_placement(p, s)->majority.begins;
    set_note(p, s, s->noted_served);
}

void sets_map_came(struct participant *p)
{
    struct replica_set *s;
    TAILQ_FOREACH (s, &p->sets.all, link) {
        s->drained = 0;
        if (s->placement < 0 && s->term != 0)
            leave(p, s);
        if (s->placement < 0 || s->term == set_placement(p, s)->majority.term)
            continue;
        s->term = set_placement(p, s)->majority.term;
        s->term_begins = set_placement(p, s)->majority.begins;
        succession_reset(&s->succession);
        note_fence(p, s);
    }
    kept_map_came(p);
    uncopied_look(p);
    if (!TAILQ_EMPTY(&p->sets.all) || p->kept.released.len > 0)
        timer_set(&p->timers, &p->sets.timer, p->now_us);
}

void sets_timer(struct participant *p)
{
    struct replica_set *s;
    sets_branch_settled(p);
    TAILQ_FOREACH (s, &p->sets.all, link) {
        if (s->placement < 0)
            continue;
        set_advance(p, s);
        standing_count(p, s);
        succession_step(p, s);
        collect_answer(p, s);
    }
    sets_catch_up(p);
    standing_send(p);
    uncopied_look(p);
    uncopied_secure(p);
    kept_tick(p);
    if (p->sets.members > 0 || p->uncopied.n > 0 || p->kept.n > 0)
        timer_set(&p->timers, &p->sets.timer,
                  p->now_us + TICK_US + (uint64_t)p->sets.members * EACH_US);
}
