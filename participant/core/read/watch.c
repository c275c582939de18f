/* Watches: reads that wait for a change (docs/internals/reads-and-feeds.md, "Watches").
 *
 *          nothing yet          a change, its time          position durable
 *   WATCH -------------> PARKED -------------------> CEILING ----------------> READING ---> answer
 *      \                                             ^    \                                  ^
 *       \------ something changed, or since 0 -------/      \------- nothing changed --------/
 *
 * Of a client nothing is kept after the answer: the next request brings what the last answer said,
 * a position and a cursor. With a cursor of this start of this participant, the changes behind it
 * are told; else all that are kept and were committed after `since`. Where some of these may not be
 * kept any more, after a restart for one, the watch catches up: the way is the one to an answer,
 * but what is read are all of its keys that the tables have as written after `since`. With none it
 * is parked. If the tables do not know either, or these are too many, the answer is BEHIND.
 *
 * Invariants
 *   1. A parked watch has no untold change among those that are kept.
 *   2. The position of an answer is resolved: all commits at or below it that touch these keys have
 *      been applied, and are told by this answer or were before; nobody prepares there any more,
 *      after a restart neither (its clock ceiling is durable, as that of a read).
 *   3. An answer that is cut leaves the position where it was; its cursor is behind what it tells.
 *
 * Values are read when the answer is made, so a key that changes again is told with what it holds
 * then. What is told above the position may be told again, by another replica: at least once. */
#include "participant/core/read/watch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "participant/core/participant.h"
#include "participant/core/read/feed.h"

#define WATCH_TIMEOUT_MS_MAX 60000u

static struct msg *result(struct participant *p, const struct watch *w, assent_status status)
{
    struct msg *m = msg_new(MSG_WATCH_RESULT, NULL);
    m->watch_result.request = w->request;
    m->watch_result.status = status;
    m->watch_result.since = w->since;
    m->watch_result.ts = hlc_now(&p->clock, p->stamp_ms);
    return m;
}

void watch_drop(struct participant *p, struct watch *w)
{
    timer_clear(&p->timers, &w->timer);
    TAILQ_REMOVE(&p->watches.list, w, link);
    p->watches.n--;
    if (w->claim != NULL)
        p->resource->release(p->resource->arg, w->claim);
    blob_unref(w->asked);
    blob_unref(w->ops);
    free(w);
}

void watch_refuse(struct participant *p, struct watch *w, assent_status status, struct blob *detail)
{
    struct msg *m = result(p, w, status);
    m->watch_result.detail = detail;
    effect_send(p->effects, w->from, m);
    watch_drop(p, w);
}

void watch_refuse_behind(struct participant *p, struct watch *w)
{
    watch_refuse(p, w, ASSENT_BEHIND,
                 blob_new(bytes_of_text("the changes after that timestamp are no longer kept, or "
                                        "there are too many to search")));
}

void watch_answer(struct participant *p, struct watch *w, struct blob *results)
{
    struct msg *m = result(p, w, ASSENT_OK);
    m->watch_result.ts = w->position;
    /* who begins at a position can do without, and is then told of all that is above it; below what
     * is not kept it needs one, to be told at least of what comes from now on */
    if (w->feed)
        m->watch_result.cursor.sequence = w->told;
    else if (w->since != 0 || w->position < changes_dropped_ts(p->watches.changes))
        m->watch_result.cursor = (struct watch_cursor){p->config.incarnation, w->sequence};
    m->watch_result.results = results;
    effect_send(p->effects, w->from, m);
    watch_drop(p, w);
}

/* ---- what has changed ---- */

/* Keys in order, none twice. */
struct changed {
    uint32_t n;
    struct bytes key[WATCH_KEYS_MAX];
    uint64_t upto; /* all changes of this watch up to this number are in it */
};

/* False: no room. */
static bool changed_put(struct changed *c, uint32_t max, struct bytes key)
{
    uint32_t low = 0, high = c->n;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        int order = bytes_compare(c->key[middle], key);
        if (order == 0)
            return true;
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    if (c->n == max)
        return false;
    memmove(&c->key[low + 1], &c->key[low], (c->n - low) * sizeof c->key[0]);
    c->key[low] = key;
    c->n++;
    return true;
}

static bool is_told(struct participant *p, const struct watch *w, const struct change *change)
{
    return change->ts > w->since && p->resource->covers(p->resource->arg, w->claim, change->key);
}

static void look(struct participant *p, const struct watch *w, struct changed *out)
{
    uint64_t last = changes_last(p->watches.changes);
    out->n = 0;
    out->upto = w->after;
    hlc_ts newest = 0; /* what WATCH_LEAVES_OUT_LATE goes by */
    for (uint64_t n = w->after + 1; n <= last; n++) {
        struct change change = changes_at(p->watches.changes, n);
        bool late = change.ts < newest;
        newest = late ? newest : change.ts;
        if (MUTANT(WATCH_LEAVES_OUT_LATE) && late)
            continue;
        if (is_told(p, w, &change) && !changed_put(out, w->keys_max, change.key))
            return;
        out->upto = n;
    }
}

/* ---- the answer ---- */

static void look_at_writer(void *arg, void *owner)
{
    const struct branch *b = owner;
    hlc_ts *below = arg;
    if (MUTANT(WATCH_POSITION_HURRIES))
        return;
    if (b->owner == OWNER_BRANCH && b->prepare_ts <= *below)
        *below = b->prepare_ts - 1;
}

/* Whoever prepares from now on does so above. */
hlc_ts watch_resolve(struct participant *p, const struct watch *w)
{
    hlc_ts ts = hlc_now(&p->clock, p->stamp_ms);
    p->resource->writers(p->resource->arg, w->claim, look_at_writer, &ts);
    hlc_merge(&p->clock, ts);
    cover_ts(p, ts);
    return w->last != 0 && w->last < ts ? w->last : ts;
}

static void answer_when_durable(struct participant *p, struct watch *w)
{
    bool shared = lease_needed(p, w->claim);
    if (w->resolved > p->ceiling_durable || (shared && w->resolved > lease_ceiling(p))) {
        w->state = WATCH_CEILING;
    } else if (w->ops == NULL) {
        watch_answer(p, w, NULL);
    } else {
        struct read_point point = {
            .level = READ_EVENTUAL, .at = READ_NEWEST, .since = w->catches_up ? w->since : 0};
        w->state = WATCH_READING;
        effect_read(p->effects, w->token, &point, blob_ref(w->ops));
    }
}

/* Of what these operations read, which has all changes up to the number. Takes the reference. */
static void answer_by(struct participant *p, struct watch *w, struct blob *ops, uint64_t upto)
{
    bool whole = upto == changes_last(p->watches.changes);
    timer_clear(&p->timers, &w->timer);
    blob_unref(w->ops);
    w->ops = ops;
    w->sequence = upto;
    w->resolved = watch_resolve(p, w);
    w->position = whole && w->resolved > w->since ? w->resolved : w->since;
    answer_when_durable(p, w);
}

static void answer_with(struct participant *p, struct watch *w, const struct changed *changed)
{
    struct blob *ops =
        changed->n == 0 ? NULL : p->resource->reads_of(p->resource->arg, changed->key, changed->n);
    w->catches_up = false;
    w->keys = changed->n;
    answer_by(p, w, ops, changed->upto);
}

void watch_copied_all(struct participant *p, hlc_ts ts)
{
    if (ts > p->watches.copied_all)
        p->watches.copied_all = ts;
}

/* A replica that came into sync before the restart may have been copied from scratch, too. */
static bool may_lack_deletions(const struct participant *p, const struct watch *w)
{
    if (MUTANT(WATCH_TRUSTS_A_COPY))
        return false;
    const hlc_ts begins = p->resource->begins(p->resource->arg, w->claim);
    return w->since < begins && (w->since < p->watches.copied_all || begins <= p->watches.restored);
}

/* What is applied after this is read as well, or told from memory after it. */
static void catch_up(struct participant *p, struct watch *w)
{
    if (may_lack_deletions(p, w)) {
        watch_refuse_behind(p, w);
        return;
    }
    w->catches_up = true;
    answer_by(p, w, blob_ref(w->asked), changes_last(p->watches.changes));
}

/* For what comes after the change `after`, all of which is kept. */
static void park(struct participant *p, struct watch *w)
{
    struct changed changed;
    look(p, w, &changed);
    if (changed.n > 0) {
        answer_with(p, w, &changed);
        return;
    }
    w->state = WATCH_PARKED;
    w->after = changed.upto;
    timer_set(&p->timers, &w->timer, w->until_us);
}

void watch_ceiling_durable(struct participant *p)
{
    struct watch *w, *next;
    TAILQ_FOREACH_SAFE (w, &p->watches.list, link, next)
        if (w->state == WATCH_CEILING && w->feed)
            feed_ceiling_durable(p, w);
        else if (w->state == WATCH_CEILING)
            answer_when_durable(p, w);
}

/* Nothing had changed up to the change `sequence`. */
static void caught_up(struct participant *p, struct watch *w)
{
    w->after = w->sequence;
    if (w->after < changes_dropped(p->watches.changes))
        catch_up(p, w);
    else
        park(p, w);
}

void watch_read_done(struct participant *p, const struct event_read_done *d)
{
    struct watch *w;
    struct changed changed;
    TAILQ_FOREACH (w, &p->watches.list, link)
        if (w->token == d->token)
            break;
    if (w == NULL)
        return;
    if (w->feed)
        feed_read_done(p, w, d);
    else if (w->catches_up && d->status == ASSENT_OK && d->results == NULL) {
        caught_up(p, w);
    } else if (w->catches_up && (d->status == ASSENT_PRUNED || d->status == ASSENT_TOO_LARGE)) {
        watch_refuse_behind(p, w);
    } else if (d->status == ASSENT_OK) {
        watch_answer(p, w, blob_ref(d->results));
    } else if (d->status == ASSENT_TOO_LARGE && w->after < changes_dropped(p->watches.changes)) {
        watch_refuse_behind(p, w);
    } else if (d->status == ASSENT_TOO_LARGE && w->keys > 1) {
        w->keys_max = w->keys / 2; /* one key always fits */
        look(p, w, &changed);
        answer_with(p, w, &changed);
    } else {
        watch_refuse(p, w, d->status, blob_ref(d->detail));
    }
}

void watch_map_came(struct participant *p)
{
    struct watch *w, *next;
    TAILQ_FOREACH_SAFE (w, &p->watches.list, link, next) {
        const struct resource *r = p->resource;
        struct blob *denial = r->revoked == NULL ? NULL : r->revoked(r->arg, &w->client, w->asked);
        if (denial != NULL)
            watch_refuse(p, w, ASSENT_DENIED, denial);
        else if (!p->resource->placed(p->resource->arg, w->claim, NULL, 0))
            watch_refuse(p, w, ASSENT_MAP_CHANGED,
                         blob_new(bytes_of_text(
                             "this replica was taken out of the prefix: ask another one")));
    }
}

/* ---- changes ---- */

struct applied {
    struct participant *p;
    hlc_ts ts;
};

static void keep_change(void *arg, struct bytes key)
{
    const struct applied *applied = arg;
    changes_add(applied->p->watches.changes, applied->ts, key);
}

void watch_applied(struct participant *p, const struct branch *b)
{
    struct applied applied = {p, b->outcome.commit_ts};
    merge_applied(p, b);
    p->applied = applied.ts > p->applied ? applied.ts : p->applied;
    if (b->claim != NULL)
        p->resource->written(p->resource->arg, b->claim, keep_change, &applied);
}

void watch_wake(struct participant *p)
{
    struct watch *w, *next;
    struct changed changed;
    TAILQ_FOREACH_SAFE (w, &p->watches.list, link, next) {
        if (w->state != WATCH_PARKED)
            continue;
        if (w->feed) {
            feed_wake(p, w);
            continue;
        }
        if (w->after < changes_dropped(p->watches.changes)) {
            catch_up(p, w);
            continue;
        }
        look(p, w, &changed);
        if (changed.n == 0)
            w->after = changed.upto;
        else
            answer_with(p, w, &changed);
    }
}

/* ---- arrival and end ---- */

static uint32_t watches_of(const struct participant *p, uint64_t conn)
{
    const struct watch *w;
    uint32_t n = 0;
    TAILQ_FOREACH (w, &p->watches.list, link)
        n += w->from.conn == conn;
    return n;
}

static assent_status refuse_early(const struct participant *p, const struct event *e, char *why,
                                  size_t why_size)
{
    const struct msg_watch *m = &e->msg->watch;
    if (p->stopping) {
        snprintf(why, why_size, "this participant is shutting down");
        return ASSENT_STOPPING;
    }
    if (p->watches.n > WATCHES_MAX) {
        snprintf(why, why_size, "%u watches are waiting at this participant", WATCHES_MAX);
        return ASSENT_OVERLOADED;
    }
    if (watches_of(p, e->from.conn) > WATCHES_OF_CONN_MAX) {
        snprintf(why, why_size,
                 "%u watches of this connection are waiting at this participant: watch ranges "
                 "instead of keys, or from another handle",
                 WATCHES_OF_CONN_MAX);
        return ASSENT_OVERLOADED;
    }
    char ahead[CLOCKS_WHY_BYTES];
    if (ts_refused(p, m->ts, ahead, sizeof ahead) ||
        (m->since > m->ts && chosen_ts_refused(p, m->since, m->ts, ahead, sizeof ahead))) {
        snprintf(why, why_size, "%s client %s %s %s",
                 m->since > m->ts ? "the start timestamp of the watch of"
                                  : "the latest timestamp that",
                 e->client->text, m->since > m->ts ? "is" : "has seen is", ahead);
        return ASSENT_CLOCK_AHEAD;
    }
    return ASSENT_OK;
}

static struct watch *watch_new(struct participant *p, const struct event *e)
{
    const struct msg_watch *m = &e->msg->watch;
    struct watch *w = xcalloc(1, sizeof *w);
    w->owner = OWNER_WATCH;
    w->token = ++p->read_token;
    w->from = e->from;
    w->client = *e->client;
    w->request = m->request;
    w->asked = blob_ref(m->ops);
    w->since = m->since;
    w->feed = e->msg->type != MSG_WATCH;
    w->old = e->msg->type == MSG_FEED_OLD;
    w->keys_max = WATCH_KEYS_MAX;
    w->timer.kind = TIMER_WATCH;
    w->timer.owner = w;
    TAILQ_INSERT_TAIL(&p->watches.list, w, link);
    p->watches.n++;
    return w;
}

/* After which change it begins. False: what it asks for may not be kept. */
static bool begin(const struct participant *p, struct watch *w, const struct watch_cursor *cursor)
{
    const struct changes *c = p->watches.changes;
    w->after = changes_dropped(c);
    if (cursor->incarnation == p->config.incarnation && cursor->sequence >= w->after &&
        cursor->sequence <= changes_last(c))
        w->after = cursor->sequence;
    else if (w->since < changes_dropped_ts(c))
        return false;
    return true;
}

static enum claim_state ask(struct participant *p, const struct event *e, struct watch *w,
                            struct refusal *refusal)
{
    struct msg_read read = {
        .ts = e->msg->watch.ts, .level = READ_EVENTUAL, .ops = e->msg->watch.ops};
    if (w->feed && w->since != 0)
        w->last = former_claim(p, read.ops, w->since, w->since + 1, w, &w->claim);
    if (w->last != 0)
        return CLAIM_HELD;
    enum claim_state state =
        p->resource->claim_read(p->resource->arg, &read, w, &w->claim, refusal);
    if (state == CLAIM_REFUSED || p->resource->followed(p->resource->arg, w->claim) == NULL)
        return state;
    *refusal = (struct refusal){
        ASSENT_MAP_CHANGED,
        blob_new(bytes_of_text(
            "this participant is only a follower of these keys: watch them at another replica")),
        0};
    return CLAIM_REFUSED;
}

void watch_message(struct participant *p, const struct event *e)
{
    const struct msg_watch *m = &e->msg->watch;
    char why[DETAIL_BYTES_MAX];
    struct refusal refusal = {.status = ASSENT_OK};
    struct watch *w = watch_new(p, e);
    struct changed changed;
    assent_status early = refuse_early(p, e, why, sizeof why);
    if (early != ASSENT_OK) {
        watch_refuse(p, w, early, blob_new(bytes_of_text(why)));
        return;
    }
    hlc_merge(&p->clock, m->ts);
    if (ask(p, e, w, &refusal) == CLAIM_REFUSED) {
        watch_refuse(p, w, refusal.status, refusal.detail);
        return;
    }
    if (m->since == 0 && !w->feed) {
        changed.n = 0;
        changed.upto = changes_last(p->watches.changes);
        answer_with(p, w, &changed);
        return;
    }
    uint64_t wait = m->timeout_ms < WATCH_TIMEOUT_MS_MAX ? m->timeout_ms : WATCH_TIMEOUT_MS_MAX;
    w->until_us = p->now_us + wait * 1000;
    if (w->feed)
        feed_begin(p, w, m);
    else if (begin(p, w, &m->cursor))
        park(p, w);
    else
        catch_up(p, w);
}

void watch_timer(struct participant *p, struct watch *w)
{
    struct changed nothing;
    if (w->feed) {
        feed_timer(p, w);
        return;
    }
    nothing.n = 0;
    nothing.upto = changes_last(p->watches.changes);
    answer_with(p, w, &nothing);
}

void watch_client_down(struct participant *p, uint64_t conn)
{
    struct watch *w, *next;
    TAILQ_FOREACH_SAFE (w, &p->watches.list, link, next)
        if (w->from.conn == conn)
            watch_drop(p, w);
}
