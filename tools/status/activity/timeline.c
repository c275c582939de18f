#include "tools/status/activity/timeline.h"

#include <sys/param.h>

/* The place of the next interval. */
struct lane {
    struct timeline *timeline;
    node_id node;
    uint64_t at_us;
    unsigned weight; /* The factor from an interval's duration to its weight. */
};

static uint64_t less(uint64_t a, uint64_t b)
{
    return a - MIN(a, b);
}

/* Takes over `text`. */
static void add(struct lane *lane, const char *kind, uint64_t us, json_t *text)
{
    struct timeline *t = lane->timeline;
    if (us == 0) {
        json_decref(text);
        return;
    }
    t->interval = xrealloc(t->interval, (t->n + 1) * sizeof *t->interval);
    t->interval[t->n++] =
        (struct interval){lane->node, kind, lane->at_us, us, us * lane->weight, text, NULL};
    lane->at_us += us;
    t->total_us = MAX(t->total_us, lane->at_us);
}

static void add_stages(struct lane *lane, const struct activity *a, enum stage first,
                       enum stage last)
{
    struct timeline *t = lane->timeline;
    const bool service = records_dialect(t->records, lane->node) == SQL_SERVICE;
    for (enum stage stage = first; stage <= last; stage++) {
        if (a->spent_us[stage] == 0)
            continue;
        add(lane, stage_name(stage, service), a->spent_us[stage],
            records_wait_text(t->records, lane->node, a, stage));
        if (stage == STAGE_LOCK || stage == STAGE_ROW_LOCK)
            t->interval[t->n - 1].blocker = &a->blocker;
    }
}

static const struct activity *record_at(const struct timeline *t, enum activity_role role,
                                        node_id node)
{
    const struct node_item *found = node == 0 ? NULL : records_find(t->records, role, node);
    return found == NULL ? NULL : &found->item.transaction;
}

/* Both directions count together when the main cause is chosen. */
static void add_half_link(struct lane *lane, uint64_t round_trip_us)
{
    const struct timeline *t = lane->timeline;
    lane->weight *= 2;
    add(lane, "link", round_trip_us / 2,
        json_sprintf("the link between %s and %s, or for a pause of either process",
                     records_name(t->records, t->home), records_name(t->records, lane->node)));
    lane->weight /= 2;
}

/* `waited_us` is the leader's time from PREPARE to the vote, or until it stopped waiting. */
static void add_vote(struct lane *lane, const struct vote_times *v, uint64_t waited_us)
{
    const struct timeline *t = lane->timeline;
    const struct activity *own = record_at(t, ACTIVITY_PARTICIPANT, v->node);
    const bool stores = records_dialect(t->records, v->node) == SQL_NONE;
    struct activity reported = {0}; /* Without the participant's record, its vote has two times. */
    reported.spent_us[STAGE_LOCK] = v->lock_us;
    reported.spent_us[stores ? STAGE_DISK : STAGE_WORK] = v->work_us;
    const struct activity *a = own != NULL ? own : &reported;
    const uint64_t rest_us = less(waited_us, activity_before_us(a, STAGE_DECISION));
    const bool measured = v->voted && (own != NULL || v->work_us > 0);
    const size_t first = t->n;
    add_half_link(lane, measured ? rest_us : 0);
    add_stages(lane, a, STAGE_QUEUE, STAGE_DISK);
    for (size_t i = first; own == NULL && i < t->n; i++)
        t->interval[i].blocker = NULL;
    if (measured)
        add_half_link(lane, rest_us);
    else
        add(lane, "votes", rest_us,
            json_sprintf("the vote of %s", records_name(t->records, v->node)));
}

/* A leader can ask some participants only after others have voted. */
static void add_votes(struct timeline *t, uint64_t began_us)
{
    const struct activity *a = t->main;
    const struct vote_times *last = activity_last_vote(a);
    const uint64_t end_us = activity_before_us(a, STAGE_STANDBYS);
    for (const struct vote_times *v = a->vote; last != NULL && v < a->vote + a->votes; v++) {
        const bool awaited = v == last || (v->voted ? v->voted_us <= last->asked_us : !last->voted);
        struct lane lane = {t, v->node, began_us + v->asked_us, awaited};
        if (v->asked)
            add_vote(&lane, v, less(v->voted ? v->voted_us : end_us, v->asked_us));
    }
}

static void add_decision(struct lane *lane)
{
    const struct timeline *t = lane->timeline;
    const struct activity *a = t->main, *acceptor = record_at(t, ACTIVITY_ACCEPTOR, a->peer);
    const uint64_t waited_us = a->spent_us[STAGE_ACCEPTORS];
    const uint64_t disk_us = acceptor == NULL ? 0 : MIN(acceptor->spent_us[STAGE_DISK], waited_us);
    add_stages(lane, a, STAGE_STANDBYS, STAGE_DISK);
    lane->node = a->peer;
    add(lane, "disk", disk_us, records_wait_text(t->records, a->peer, a, STAGE_DISK));
    lane->node = t->home;
    add(lane, "acceptors", waited_us - disk_us,
        records_wait_text(t->records, t->home, a, STAGE_ACCEPTORS));
    add_stages(lane, a, STAGE_RECOVERY, STAGE_RECOVERY);
}

static const struct activity *participant_at(const struct records *r, size_t i)
{
    const struct activity_item *item = &r->all[i].item;
    return item->kind == ITEM_TRANSACTION && item->transaction.role == ACTIVITY_PARTICIPANT
               ? &item->transaction
               : NULL;
}

/* All participants are taken to have received PREPARE at the same time. */
static void add_without_leader(struct lane *lane)
{
    struct timeline *t = lane->timeline;
    const struct records *r = t->records;
    const char *home = records_name(r, t->home);
    uint64_t voted_us = 0, decided_us = UINT64_MAX;
    for (size_t i = 0; i < r->n; i++) {
        const struct activity *a = participant_at(r, i);
        if (a == NULL)
            continue;
        add_stages(&(struct lane){t, r->all[i].node, lane->at_us, 1}, a, STAGE_QUEUE, STAGE_DISK);
        voted_us = MAX(voted_us, activity_before_us(a, STAGE_DECISION));
        decided_us = MIN(decided_us, activity_before_us(a, STAGE_COMMIT));
    }
    const uint64_t doubt_us =
        decided_us == UINT64_MAX ? t->main->spent_us[STAGE_RECOVERY] : less(decided_us, voted_us);
    lane->at_us += voted_us;
    if (t->recoverer != NULL)
        add(lane, "coordinator", doubt_us,
            json_sprintf("%s to recover it, because its coordinator %s had stopped answering",
                         records_name(r, t->recoverer->node), home));
    else if (t->status == ASSENT_PENDING && node_set_has(&r->down, t->home))
        add(lane, "coordinator", doubt_us,
            json_sprintf("its coordinator %s, which does not answer", home));
    else
        add(lane, "decision", doubt_us,
            json_string("the decision; the reason is unknown without its coordinator's record"));
}

static void add_client(struct lane *lane, const struct txn_context *c)
{
    const bool takeover = c->takeover && c->costliest.status != ASSENT_CONFLICT &&
                          c->costliest.status != ASSENT_CHANGED;
    add(lane, takeover ? "takeover" : "retries", c->retries_us,
        json_sprintf("%s%u earlier attempt%s, which failed%s with %s%s%s",
                     takeover ? "a new primary to take over a majority prefix, during " : "",
                     c->retries, c->retries == 1 ? "" : "s", c->retries == 1 ? "" : " mainly",
                     assent_status_name(c->costliest.status),
                     c->costliest.culprit == 0 ? "" : " at ",
                     c->costliest.culprit == 0
                         ? ""
                         : records_name(lane->timeline->records, c->costliest.culprit)));
    add(lane, "queue", c->queue_us, json_string("its client to reach a coordinator and send it"));
}

/* A later question about the outcome can also start a recovery, which has delayed nothing. */
static void find_recoverer(struct timeline *t)
{
    const struct records *r = t->records;
    if (t->leader != NULL && t->main->spent_us[STAGE_RECOVERY] > 0 && t->status == ASSENT_TIMED_OUT)
        return;
    for (size_t i = 0; i < r->n && t->recoverer == NULL; i++) {
        const struct activity *a = participant_at(r, i);
        if (a != NULL && a->peer != 0 && (a->peer != t->home || t->leader == NULL))
            t->recoverer = records_find(r, ACTIVITY_RECOVERER, a->peer);
    }
    if (t->recoverer == NULL && t->leader == NULL && t->home != 0 && t->status == ASSENT_RECOVERED)
        t->recoverer = records_find(r, ACTIVITY_RECOVERER, 0);
}

static void find_outcome(struct timeline *t)
{
    const struct records *r = t->records;
    for (enum activity_role role = ACTIVITY_LEADER; role <= ACTIVITY_RECOVERER; role++) {
        for (size_t i = 0; i < r->n; i++) {
            const struct activity *a = &r->all[i].item.transaction;
            if (r->all[i].item.kind != ITEM_TRANSACTION || a->role != role ||
                role == ACTIVITY_ACCEPTOR)
                continue;
            t->main = t->main != NULL ? t->main : a;
            t->home = t->home != 0 ? t->home : a->home;
            if (t->culprit == 0 && (t->leader == NULL || role == ACTIVITY_LEADER))
                t->culprit = a->culprit;
            if (assent_maybe_committed(t->status) &&
                (!assent_maybe_committed(a->status) || a->stage != STAGE_OVER))
                t->status = a->status;
        }
    }
}

struct timeline timeline_build(const struct records *records)
{
    struct timeline t = {.records = records,
                         .status = ASSENT_UNKNOWN,
                         .leader = records_find(records, ACTIVITY_LEADER, 0)};
    struct lane lane = {.timeline = &t, .weight = 1};
    find_outcome(&t);
    if (t.main == NULL)
        return t;
    find_recoverer(&t);
    add_client(&lane, &t.main->context);
    lane.node = t.home;
    if (t.leader != NULL && t.recoverer == NULL) {
        const uint64_t began_us = lane.at_us;
        add_stages(&lane, t.main, STAGE_QUEUE, STAGE_QUEUE);
        add_votes(&t, began_us);
        lane.at_us += t.main->spent_us[STAGE_VOTES];
        add_decision(&lane);
    } else {
        add_without_leader(&lane);
    }
    for (size_t i = 0; i < records->n; i++) {
        const struct activity *a = participant_at(records, i);
        if (a != NULL)
            add_stages(&(struct lane){&t, records->all[i].node, lane.at_us, 1}, a, STAGE_COMMIT,
                       STAGE_COMMIT);
    }
    return t;
}

void timeline_free(struct timeline *t)
{
    for (size_t i = 0; i < t->n; i++)
        json_decref(t->interval[i].text);
    free(t->interval);
}
