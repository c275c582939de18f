#include "participant/database/adapter/protocol/consistent_point.h"

#include "lib/base/invariant.h"
#include "participant/database/adapter/evidence/heuristic.h"
#include "participant/database/adapter/evidence/lost_commits.h"
#include "participant/database/adapter/evidence/restore_point.h"
#include "participant/database/adapter/protocol/second_phase.h"
#include "participant/database/adapter/queues/breaker.h"
#include "participant/database/adapter/queues/vote_barrier.h"
#include "participant/database/adapter/recovery/orphans.h"
#include "participant/database/adapter/recovery/successor.h"
#include "participant/database/adapter/state/ownership.h"
#include "participant/database/adapter/state/scan_schedule.h"
#include "participant/database/adapter/state/transaction.h"

#define NO_LEASE                                                                                   \
    "the participant has no lease from a majority of the coordinators: see 'assent status'"

/* Returns whether the transaction has voted, and the database may still commit it. */
static bool may_commit(const struct transaction *t)
{
    const bool undecided = t->state == TXN_STORING || t->state == TXN_PREPARED;
    if (MUTANT(POINT_DECIDED_IS_DONE) && !undecided)
        return false;
    if (MUTANT(POINT_SKIPS_IN_DOUBT) && undecided)
        return false;
    return undecided || (t->outcome.kind == OUTCOME_COMMITTED && t->state != TXN_FINISHED);
}

static void report(struct adapter *a, uint64_t token, const struct asker *asker)
{
    struct writer voted = {0}, unvoted = {0}, preparing = {0};
    EACH_TRANSACTION (t, a)
        if (may_commit(t))
            writer_raw(&voted, t->head.txid.b, TXID_BYTES);
    point_list_preparing(context_core(a), &preparing);
    for (size_t at = 0; at < preparing.len; at += TXID_BYTES) {
        struct txid txid;
        memcpy(txid.b, preparing.data + at, TXID_BYTES);
        const struct transaction *t = transactions_find(a, &txid);
        if (t == NULL || t->state != TXN_STORING)
            writer_raw(&unvoted, txid.b, TXID_BYTES);
    }
    effect_send(
        a->effects, asker->from,
        restore_point_reply(asker, &(struct point_report){.token = token,
                                                          .clock = point_clock(context_core(a)),
                                                          .voted = writer_view(&voted),
                                                          .unvoted = writer_view(&unvoted)}));
    writer_free(&voted);
    writer_free(&unvoted);
    writer_free(&preparing);
}

/* Returns why the database may not agree with the others, or NULL. */
static const char *defect(const struct adapter *a)
{
    const struct job *scan = scan_schedule_last(a);
    if (restore_point_is_fenced(a))
        return JOB_FENCED;
    if (heuristic_count(a) > 0 || lost_commits_exist(a))
        return "the database may lack its part of a transaction: see 'assent status'";
    if (breaker_is_open(a))
        return BREAKER_SILENT;
    if (scan != NULL && scan->status != ASSENT_OK)
        return scan->detail;
    bool doubt = orphans_may_have_committed(a);
    if (MUTANT(SUCCESSOR_GRANTS_POINT))
        doubt = false;
    if (doubt)
        return "a prepared transaction in the database may have committed: see 'assent status'";
    return participant_distrusts(context_core(a), NULL, false);
}

/* A hold that is going to fail must not pause anything. */
static bool refuses(struct adapter *a, uint32_t limit_ms, const struct asker *asker)
{
    char text[DETAIL_BYTES_MAX], txid[TXID_TEXT_BYTES];
    const char *why = defect(a);
    EACH_TRANSACTION (t, a) {
        const bool decided = t->outcome.kind != OUTCOME_NONE;
        if (why != NULL || !may_commit(t) || (decided && second_phase_failures(t) == 0) ||
            a->now_us - t->prepared_us < limit_ms * UINT64_C(1000))
            continue;
        snprintf(text, sizeof text, "transaction %s %s", txid_text(&t->head.txid, txid),
                 decided ? "is decided, but the database has not committed it: see 'assent status'"
                         : "is in doubt: see 'assent indoubt'");
        why = text;
    }
    if (why == NULL && !ownership_is_leased(a, 0))
        why = NO_LEASE;
    if (why != NULL)
        context_answer(a, asker, ASSENT_NO_POINT, why);
    return why != NULL;
}

static uint32_t wait_us(struct adapter *a)
{
    if (scan_schedule_last(a) != NULL && !successor_needs_scan(a) && !lost_commits_check_is_due(a))
        return vote_barrier_wait_us(a);
    scan_schedule_in(a, 0);
    return HOLD_SOON_US;
}

static void admit(struct adapter *a, const struct point_request *request, const struct asker *asker)
{
    if (refuses(a, request->limit_ms, asker))
        return;
    const struct point_report later = {.wait_us = wait_us(a)};
    if (request->step == POINT_HOLD && later.wait_us == 0)
        report(a, vote_barrier_hold(a, request->limit_ms), asker);
    else
        effect_send(a->effects, asker->from, restore_point_reply(asker, &later));
}

/* Until the lease covers the point, the client repeats its release. The hold ends at once. */
static struct msg *confirmation(const struct adapter *a, hlc_ts ts, const struct asker *asker)
{
    if (ts != 0 && !ownership_is_leased(a, ts))
        return context_status(asker, ASSENT_OVERLOADED, NO_LEASE);
    INVARIANT(O6, ts == 0 || point_is_leased(context_core(a), a->now_us, ts));
    return restore_point_reply(asker, &(struct point_report){0});
}

static bool confirm(struct adapter *a, hlc_ts ts, const struct asker *asker)
{
    const char *why = defect(a);
    if (why == NULL &&
        !point_advance(context_core(a), ts, asker->from, confirmation(a, ts, asker), &a->from_core))
        why = "the timestamp of the point is too far ahead of this participant's clock";
    if (why != NULL)
        context_answer(a, asker, ASSENT_NO_POINT, why);
    return why == NULL;
}

void consistent_point_request(struct adapter *a, struct bytes value, const struct asker *asker)
{
    struct point_request request;
    if (!point_request_read(value, &request))
        context_answer(a, asker, ASSENT_MALFORMED, "the request for a point is malformed");
    else if (request.step <= POINT_HOLD)
        admit(a, &request, asker);
    else if (request.step == POINT_RELEASE &&
             vote_barrier_has_released(a, request.token, request.ts))
        confirm(a, request.ts, asker);
    else if (request.step < POINT_INSPECT && !vote_barrier_has_hold(a, request.token))
        context_answer(a, asker, ASSENT_NO_POINT,
                       "the hold reached its time limit or was interrupted");
    else if (request.step >= POINT_MARK)
        restore_point_request(a, &request, asker);
    else if (request.step == POINT_POLL)
        report(a, request.token, asker);
    else
        vote_barrier_release(a, request.token, confirm(a, request.ts, asker) ? request.ts : 0);
}
