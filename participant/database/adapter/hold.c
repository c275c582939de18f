/* Holds back votes while clients take a consistent point (docs/internals/points.md).
 *
 *   H1  While any hold is active, no PREPARED record is written.
 *   H2  A release is confirmed only if its hold has been active without interruption.
 *   H3  After a confirmed release, every new vote has a timestamp above the point's.
 *   H4  A hold ends at its limit. Votes then pass for REST_FACTOR times as long as they waited. */
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/wire/ops_codec.h"
#include "participant/core/point.h"
#include "participant/database/adapter/part.h"

#define REST_FACTOR 4u
#define SOON_US     2000u

static struct participant *core_of(const struct adapter *l)
{
    return l->host.core(l->host.arg);
}

struct msg *hold_reply(struct asker asker, const struct point_report *report)
{
    struct writer value = {0};
    struct msg *m = msg_new(MSG_READ_RESULT, NULL);
    point_report_write(&value, report);
    m->read_result.request = asker.request;
    m->read_result.results = results_encode(
        &(struct result){.found = true, .key = bytes_of_text("-"), .value = writer_view(&value)},
        1);
    writer_free(&value);
    return m;
}

static struct hold *find(struct hold *all, uint32_t n, uint64_t token)
{
    for (uint32_t i = 0; i < n && token != 0; i++)
        if (all[i].token == token)
            return &all[i];
    return NULL;
}

bool hold_is_active(struct adapter *l, uint64_t token)
{
    return find(l->holds.active, l->holds.n, token) != NULL;
}

/* ---- votes ---- */

bool hold_delays(struct adapter *l, struct part *p)
{
    struct holds *h = &l->holds;
    bool holds = h->n > 0;
    if (MUTANT(POINT_HOLDS_COMMITS) || (MUTANT(POINT_FIRST_RELEASE_ENDS_ALL) && h->closed))
        holds = false;
    if (holds) {
        h->delayed_us = h->delayed_us == 0 ? l->now_us : h->delayed_us;
        return true;
    }
    if (MUTANT(POINT_KEEPS_TIMESTAMP))
        return false;
    if (p->held->record.ts > h->point)
        return false;
    p->held->record.ts = point_restamp(core_of(l), &p->head.txid, &l->asked);
    if (!MUTANT(POINT_LOSES_JOURNAL_KEY))
        p->restamped = true;
    return false;
}

static void set_timer(struct adapter *l)
{
    struct holds *h = &l->holds;
    uint64_t first_us = UINT64_MAX;
    for (uint32_t i = 0; i < h->n; i++)
        first_us = MIN(first_us, h->active[i].until_us);
    if (MUTANT(POINT_NO_LIMIT))
        return;
    if (h->n == 0)
        timer_clear(&l->timers, &h->timer);
    else
        timer_set(&l->timers, &h->timer, first_us);
}

static void end_hold(struct adapter *l, struct hold *hold)
{
    struct holds *h = &l->holds;
    *hold = h->active[--h->n];
    h->closed = h->n > 0;
    set_timer(l);
    if (h->n > 0)
        return;
    h->held_us += l->now_us - h->began_us;
    if (h->delayed_us == 0)
        return;
    h->ended_us = l->now_us;
    h->rest_until_us = l->now_us + REST_FACTOR * MIN(l->now_us - h->delayed_us,
                                                     POINT_LIMIT_MS_MAX * UINT64_C(1000));
    h->delayed_us = 0;
    for (struct part *p = l->parts; p != NULL; p = p->hh.next)
        if (p->state == PART_HELD)
            part_store(l, p);
}

void hold_expire(struct adapter *l, uint64_t until_us)
{
    for (uint32_t i = l->holds.n; i-- > 0;) {
        if (l->holds.active[i].until_us > until_us)
            continue;
        l->holds.failures++;
        end_hold(l, &l->holds.active[i]);
    }
}

/* ---- requests ---- */

/* Returns whether the part has voted, and the database may still commit it. */
static bool may_commit(const struct part *p)
{
    const bool undecided = p->state == PART_STORING || p->state == PART_PREPARED;
    if (MUTANT(POINT_DECIDED_IS_DONE) && !undecided)
        return false;
    if (MUTANT(POINT_SKIPS_IN_DOUBT) && undecided)
        return false;
    return undecided || (p->outcome.kind == OUTCOME_COMMITTED && p->state != PART_FINISHED);
}

static void report(struct adapter *l, uint64_t token, struct asker asker)
{
    struct writer voted = {0}, unvoted = {0}, preparing = {0};
    for (const struct part *p = l->parts; p != NULL; p = p->hh.next)
        if (may_commit(p))
            writer_raw(&voted, p->head.txid.b, TXID_BYTES);
    point_list_preparing(core_of(l), &preparing);
    for (size_t at = 0; at < preparing.len; at += TXID_BYTES) {
        struct txid txid;
        memcpy(txid.b, preparing.data + at, TXID_BYTES);
        const struct part *p = part_find(l, &txid);
        if (p == NULL || p->state != PART_STORING)
            writer_raw(&unvoted, txid.b, TXID_BYTES);
    }
    effect_send(l->effects, asker.from,
                hold_reply(asker, &(struct point_report){.token = token,
                                                         .clock = point_minimum(core_of(l)),
                                                         .voted = writer_view(&voted),
                                                         .unvoted = writer_view(&unvoted)}));
    writer_free(&voted);
    writer_free(&unvoted);
    writer_free(&preparing);
}

/* Returns why the database may not agree with the others, or NULL. */
static const char *defect(const struct adapter *l)
{
    if (l->fence.up)
        return JOB_FENCED;
    if (l->divergences > 0 || l->witnesses.lost_to_ms != 0)
        return "the database may lack its part of a transaction: see 'assent status'";
    if (breaker_is_open(l))
        return BREAKER_SILENT;
    if (l->surveyed != NULL && l->surveyed->status != ASSENT_OK)
        return l->surveyed->detail;
    if (!ownership_covers(l, 0))
        return "the participant has no lease, so a standby may have taken over";
    const char *doubt = survey_doubt(l);
    if (MUTANT(SUCCESSOR_GRANTS_POINT))
        doubt = NULL;
    return doubt != NULL ? doubt : participant_distrusts(core_of(l), NULL, false);
}

/* A hold that is going to fail must not pause anything. */
static bool refuses(struct adapter *l, uint32_t limit_ms, struct asker asker)
{
    char text[DETAIL_BYTES_MAX], txid[TXID_TEXT_BYTES];
    const char *why = defect(l);
    for (const struct part *p = l->parts; p != NULL && why == NULL; p = p->hh.next) {
        const bool decided = p->outcome.kind != OUTCOME_NONE;
        if (!may_commit(p) || (decided && p->failures == 0) ||
            l->now_us - p->ran_us < limit_ms * UINT64_C(1000))
            continue;
        snprintf(text, sizeof text, "transaction %s %s", txid_text(&p->head.txid, txid),
                 decided ? "is decided, but the database has not committed it: see 'assent status'"
                         : "is in doubt: see 'assent indoubt'");
        why = text;
    }
    if (why != NULL)
        adapter_answer(l, asker, ASSENT_NO_POINT, why);
    return why != NULL;
}

static uint32_t wait_us(struct adapter *l)
{
    const struct holds *h = &l->holds;
    if (l->surveyed == NULL || successor_is_blind(l) || witnesses_are_due(l)) {
        survey_hasten(l);
        return SOON_US;
    }
    if (h->closed || h->n == HOLDS_MAX)
        return SOON_US;
    return h->rest_until_us > l->now_us ? (uint32_t)(h->rest_until_us - l->now_us) : 0;
}

static uint64_t begin_hold(struct adapter *l, uint32_t limit_ms)
{
    struct holds *h = &l->holds;
    if (h->last_token == 0) /* A restored disk can repeat an incarnation, but not the time. */
        h->last_token = (uint64_t)point_incarnation(core_of(l)) << 40 | (uint32_t)l->wall_ms;
    if (!MUTANT(POINT_TOKEN_REUSED))
        h->last_token++;
    h->began_us = h->n == 0 ? l->now_us : h->began_us;
    h->active[h->n++] = (struct hold){h->last_token, l->now_us + limit_ms * UINT64_C(1000), 0};
    set_timer(l);
    return h->last_token;
}

static void admit(struct adapter *l, const struct point_request *request, struct asker asker)
{
    if (refuses(l, request->limit_ms, asker))
        return;
    const struct point_report later = {.wait_us = wait_us(l)};
    if (request->step == POINT_HOLD && later.wait_us == 0)
        report(l, begin_hold(l, request->limit_ms), asker);
    else
        effect_send(l->effects, asker.from, hold_reply(asker, &later));
}

static bool confirm(struct adapter *l, hlc_ts ts, struct asker asker)
{
    const char *why = defect(l);
    if (why == NULL && !ownership_covers(l, ts))
        why = "the timestamp of the point is ahead of this participant's lease";
    if (why == NULL && !point_advance(core_of(l), ts, asker.from,
                                      hold_reply(asker, &(struct point_report){0}), &l->asked))
        why = "the timestamp of the point is too far ahead of this participant's clock";
    if (why != NULL)
        adapter_answer(l, asker, ASSENT_NO_POINT, why);
    return why == NULL;
}

static void release(struct adapter *l, struct hold *hold, hlc_ts ts, struct asker asker)
{
    struct holds *h = &l->holds;
    if (confirm(l, ts, asker) && ts != 0) {
        h->point = MAX(h->point, ts);
        h->released[h->releases++ % HOLDS_MAX] = (struct hold){.token = hold->token, .ts = ts};
    } else {
        h->failures++;
    }
    end_hold(l, hold);
}

void hold_asked(struct adapter *l, struct bytes value, struct asker asker)
{
    struct point_request request;
    const bool good = point_request_read(value, &request);
    struct hold *hold = find(l->holds.active, l->holds.n, request.token);
    const struct hold *released = find(l->holds.released, HOLDS_MAX, request.token);
    if (!good)
        adapter_answer(l, asker, ASSENT_MALFORMED, "the request for a point is malformed");
    else if (request.step <= POINT_HOLD)
        admit(l, &request, asker);
    else if (request.step == POINT_RELEASE && released != NULL && released->ts == request.ts)
        confirm(l, request.ts, asker);
    else if (hold == NULL && request.step < POINT_INSPECT)
        adapter_answer(l, asker, ASSENT_NO_POINT,
                       "the hold reached its time limit or was interrupted");
    else if (request.step >= POINT_MARK)
        fence_asked(l, &request, asker);
    else if (request.step == POINT_POLL)
        report(l, request.token, asker);
    else
        release(l, hold, request.ts, asker);
}

void hold_status(const struct adapter *l, struct writer *text)
{
    writer_format(text,
                  "database_points %" PRIu64 "\ndatabase_failed_holds %" PRIu64
                  "\ndatabase_held_us %" PRIu64 "\n",
                  l->holds.releases, l->holds.failures, l->holds.held_us);
}
