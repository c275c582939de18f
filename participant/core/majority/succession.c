/*   T2  Every commit is at a majority, as kept writes or within a position, and the map that named
 *       the successor has fenced the rest. The successor therefore collects from a majority.
 *   T3  A member may release a commit while the successor collects, but only when the commit is
 *       within the position of some member of every majority. So the positions are read after all
 *       kept commits, and from the same members. With three members one answer serves both
 *       purposes, because the successor reads its own commits first and its own position last.
 *   T4  It replays the commits above its position in timestamp order. Each record moves the
 *       position, and has all commits of its timestamps, so an add counts once across restarts.
 *   T5  It serves when a record says that it has every commit up to the ceiling of its map. */
#include "participant/core/majority/succession.h"

#include <sys/param.h>

#include "participant/core/majority/standing.h"
#include "participant/core/participant.h"

#define ASK_AGAIN_US 1000000u
#define GIVE_UP_US   3000000u /* Then another majority may be able to answer. */

void succession_reset(struct succession *s)
{
    commit_list_free(&s->commits);
    *s = (struct succession){.request = s->request};
}

static void move(struct participant *p, struct succession *s, enum succession_state to)
{
    s->state = to;
    s->since_us = p->now_us;
}

/* The number of other members that make a majority with this one. */
static int sources_needed(const struct participant *p, const struct replica_set *set)
{
    const int needed = map_members(set_placement(p, set)) / 2;
    if (MUTANT(COLLECTS_FROM_TOO_FEW))
        return needed - 1;
    return needed;
}

/* ---- collecting ---- */

static void ask(struct participant *p, struct replica_set *set, struct source *source)
{
    struct writer w = {0};
    if (source->done || p->up[source->node] == 0 ||
        (source->asked_us != 0 && p->now_us - source->asked_us < ASK_AGAIN_US))
        return;
    if (source->request == 0)
        source->request = ++set->succession.request;
    source->asked_us = p->now_us;
    collect_write(&w, &(struct collect){.id = set->id,
                                        .term = set->term,
                                        .request = source->request,
                                        .after = source->after});
    struct msg *m = msg_new(MSG_COLLECT, NULL);
    m->members.body = writer_blob(&w);
    participant_send(p, source->node, m);
}

static void begin_collecting(struct participant *p, struct replica_set *set)
{
    const struct map_placement *m = set_placement(p, set);
    struct succession *s = &set->succession;
    s->commits.after = commit_id_after(set->written);
    if (MUTANT(REPLAYS_ALL))
        s->commits.after = commit_id_after(0);
    kept_each_commit(p, set, commit_list_add, &s->commits);
    for (int i = 0; i < m->replicas; i++)
        if (m->replica[i].member && m->replica[i].node != p->config.self)
            s->source[s->sources++] =
                (struct source){.node = m->replica[i].node, .after = s->commits.after};
    move(p, s, SUCCESSION_COLLECTING);
}

/* Keeps the sources that have answered, and asks them for nothing but their positions. */
static void begin_confirming(struct participant *p, struct succession *s)
{
    const int before = s->sources;
    s->sources = 0;
    for (int i = 0; i < before; i++) {
        if (MUTANT(CONFIRMS_WITH_OTHERS))
            s->source[i].done = true;
        if (s->source[i].done)
            s->source[s->sources++] =
                (struct source){.node = s->source[i].node, .after = commit_id_after(INT64_MAX)};
    }
    if (MUTANT(CONFIRMS_WITH_OTHERS))
        s->target = 0;
    move(p, s, SUCCESSION_CONFIRMING);
}

static void ask_or_continue(struct participant *p, struct replica_set *set)
{
    struct succession *s = &set->succession;
    const int needed = sources_needed(p, set);
    int done = 0;
    for (int i = 0; i < s->sources; i++)
        done += s->source[i].done;
    bool confirms = s->state == SUCCESSION_COLLECTING && needed > 1;
    if (MUTANT(POSITIONS_NOT_CONFIRMED))
        confirms = false;
    if (done >= needed && confirms)
        begin_confirming(p, s);
    else if (done >= needed)
        move(p, s, SUCCESSION_COPYING);
    for (int i = 0; i < s->sources && s->state != SUCCESSION_COPYING; i++)
        ask(p, set, &s->source[i]);
}

static struct source *source_asked(struct succession *s, node_id node, uint32_t request)
{
    for (int i = 0; i < s->sources && s->state != SUCCESSION_COPYING; i++)
        if (s->source[i].node == node && s->source[i].request == request && request != 0)
            return &s->source[i];
    return NULL;
}

void succession_message(struct participant *p, const struct event *e)
{
    struct reader r = reader_of(blob_bytes(e->msg->members.body));
    struct collect answer;
    struct kept_commit commit;
    struct replica_set *set = collect_read(&r, &answer) ? set_find(p, answer.id) : NULL;
    if (set == NULL || answer.term != set->term)
        return;
    struct succession *s = &set->succession;
    struct source *source = source_asked(s, e->from.node, answer.request);
    if (source == NULL)
        return;
    while (kept_commit_read(&r, &commit)) {
        struct blob *writes = blob_new(commit.writes);
        commit_list_add(&s->commits, &commit.id, writes);
        blob_unref(writes);
        source->after = commit.id;
    }
    source->request = 0;
    source->asked_us = 0;
    source->done = !answer.more && !r.bad;
    standing_hear(p, set, e->from.node, answer.term, answer.position);
    if (source->done && answer.position > s->target) {
        s->target = answer.position;
        /* A member that only reports its position may not hear this one. */
        if (!MUTANT(ASKS_DEAF_DONORS))
            fill_prefer(p, set->placement, source->node);
    }
    succession_step(p, set);
}

/* ---- replaying ---- */

/* Stores the commits from this index on, as many as make a piece. Returns the next index. */
static size_t replay_piece(struct participant *p, struct replica_set *set, size_t first)
{
    const struct commit_list *l = &set->succession.commits;
    struct writer commits = {0}, rows = {0};
    size_t next = first;
    do
        commit_list_write(&commits, l, next++);
    while (next < l->n &&
           (commits.len < FILL_PIECE_BYTES || l->commit[next].id.ts == l->commit[next - 1].id.ts));
    const hlc_ts upto = l->commit[next - 1].id.ts;
    filled_head_write(&rows, &(struct filled_head){.upto = upto});
    writer_raw(&rows, commits.data, commits.len);
    fill_replay(p, set->placement, upto, writer_view(&rows));
    writer_free(&commits);
    writer_free(&rows);
    return next;
}

static void replay(struct participant *p, struct replica_set *set)
{
    struct succession *s = &set->succession;
    const hlc_ts begins = set_placement(p, set)->majority.begins;
    size_t next = 0;
    commit_list_sort(&s->commits);
    if (s->commits.n > 0 && s->commits.commit[s->commits.n - 1].id.ts > begins) {
        effect_halt(p->effects,
                    "a kept commit is later than the map that ended its primary's term");
        return;
    }
    while (next < s->commits.n && s->commits.commit[next].id.ts <= set->written)
        next++;
    if (MUTANT(REPLAYS_ALL))
        next = 0;
    while (next < s->commits.n)
        next = replay_piece(p, set, next);
    fill_skip_to(p, set->placement, begins);
    set->written = MAX(set->written, begins);
    set_note(p, set, set->term);
    succession_reset(s);
    move(p, s, SUCCESSION_STORING);
}

static void copy_or_replay(struct participant *p, struct replica_set *set)
{
    struct succession *s = &set->succession;
    const struct fill *f = &p->fills.prefix[set->placement];
    if (MUTANT(SUCCESSOR_DOES_NOT_COPY))
        s->target = 0;
    if (MUTANT(WAITS_FOR_SILENT_DONOR))
        s->since_us = p->now_us;
    if (set->written >= s->target)
        replay(p, set);
    else if (f->storing > 0)
        s->since_us = p->now_us;
    else if (f->request == 0)
        fill_soon(p);
}

void succession_step(struct participant *p, struct replica_set *set)
{
    struct succession *s = &set->succession;
    if (!participant_is_taking_over(p, set->placement) || s->state == SUCCESSION_STORING)
        return;
    set_advance(p, set);
    /* The replay begins at `written`, so the tables must have exactly the commits up to there. */
    const struct fill *f = &p->fills.prefix[set->placement];
    if (f->stage != COPY_FOLLOWS || f->at.from != set->written ||
        set->written < set_own(p, set)->ts)
        return;
    if (s->state > SUCCESSION_COLLECTING && p->now_us - s->since_us > GIVE_UP_US)
        succession_reset(s);
    if (s->state == SUCCESSION_RESOLVING && kept_is_resolved(p, set))
        begin_collecting(p, set);
    if (s->state == SUCCESSION_COLLECTING || s->state == SUCCESSION_CONFIRMING)
        ask_or_continue(p, set);
    if (s->state == SUCCESSION_COPYING)
        copy_or_replay(p, set);
}
