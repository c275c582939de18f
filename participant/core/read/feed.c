/* Feeds: watches that are told every change, in the order of the commits
 * (docs/internals/reads-and-feeds.md, "Feeds"). An answer has what was committed after the position
 * of the one before and up to its own, whichever replica gave that. So it may have only what
 * nothing can come before any more:
 *
 *          a commit that was not told,               position durable
 *          and nothing older under way
 *   PARKED ---------------------------> CEILING --------------------> READING ---> answer
 *
 * Invariant: a parked feed has no untold change at or below the position that it could have, but
 * for the one that `first` remembers. */
#include "participant/core/read/feed.h"

#include "participant/core/participant.h"

/* Whatever is there. */
static void read_up_to(struct participant *p, struct watch *w, hlc_ts position)
{
    timer_clear(&p->timers, &w->timer);
    w->resolved = position;
    w->state = WATCH_CEILING;
    feed_ceiling_durable(p, w);
}

void feed_ceiling_durable(struct participant *p, struct watch *w)
{
    const struct read_point point = {.level = READ_EVENTUAL,
                                     .at = w->resolved,
                                     .since = w->since,
                                     .feed = true,
                                     .old = w->old,
                                     .told = w->told};
    if (lease_needed(p, w->claim) && w->resolved > lease_ceiling(p)) {
        lease_want(p, w->resolved);
        return;
    }
    if (w->resolved > p->ceiling_durable)
        return;
    if (w->since == 0) { /* it only asks for a position */
        w->position = w->resolved;
        watch_answer(p, w, NULL);
        return;
    }
    w->state = WATCH_READING;
    effect_read(p->effects, w->token, &point, blob_ref(w->asked));
}

void feed_read_done(struct participant *p, struct watch *w, const struct event_read_done *d)
{
    if (d->status == ASSENT_PRUNED) {
        watch_refuse_behind(p, w);
    } else if (d->status != ASSENT_OK) {
        watch_refuse(p, w, d->status, blob_ref(d->detail));
    } else {
        w->position = d->reached.ts;
        w->told = d->reached.told;
        watch_answer(p, w, blob_ref(d->results));
    }
}

/* The first change after `since`, of those that were applied since it was last asked. */
static void look(const struct participant *p, struct watch *w)
{
    uint64_t last = changes_last(p->watches.changes);
    while (w->after < last) {
        const struct change change = changes_at(p->watches.changes, ++w->after);
        if (change.ts > w->since && (w->first == 0 || change.ts < w->first) &&
            p->resource->covers(p->resource->arg, w->claim, change.key))
            w->first = change.ts;
    }
}

void feed_wake(struct participant *p, struct watch *w)
{
    bool kept = w->after >= changes_dropped(p->watches.changes);
    if (kept)
        look(p, w);
    if (kept && w->first == 0 && w->last == 0)
        return;
    hlc_ts position = watch_resolve(p, w);
    if (position > w->since && position >= w->first)
        read_up_to(p, w, position);
}

void feed_timer(struct participant *p, struct watch *w)
{
    hlc_ts position = watch_resolve(p, w);
    read_up_to(p, w, position > w->since ? position : w->since);
}

void feed_begin(struct participant *p, struct watch *w, const struct msg_watch *m)
{
    if (m->since != 0 && m->since < p->resource->begins(p->resource->arg, w->claim)) {
        watch_refuse_behind(p, w);
        return;
    }
    w->told = m->cursor.sequence;
    w->after = changes_dropped(p->watches.changes);
    w->state = WATCH_PARKED;
    timer_set(&p->timers, &w->timer, w->until_us);
    if (m->timeout_ms == 0 || w->told > 0 || m->since < changes_dropped_ts(p->watches.changes) ||
        (w->last != 0 && watch_resolve(p, w) > w->since))
        feed_timer(p, w);
    else
        feed_wake(p, w);
}
