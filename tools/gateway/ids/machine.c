#include "tools/gateway/ids/machine.h"

#include <assert.h>
#include <sys/param.h>

#include "lib/base/mutant.h"
#include "lib/protocol/sm.h"
#include "lib/protocol/sql/sql.h"

#define ASK_MS_MAX      2000u /* Databases and coordinators get this long to answer a question. */
#define LOSSES_KEPT_US  1000000u
#define BLOCK_DOUBLINGS 4u /* A block's pauses stay below 64 ms. */

#define TO_WRITE   (SM_TO(ID_COMMITTING) | SM_TO(ID_ABORTING))
#define TO_FINDING (TO_WRITE | SM_TO(ID_READING) | SM_TO(ID_PAUSING) | SM_TO(ID_DONE))
#define TO_INQUIRY (TO_FINDING | SM_TO(ID_FETCHING) | SM_TO(ID_INQUIRING))

static const struct sm_state states[] = {
    [ID_NEW] = {"new", SM_TO(ID_COMMITTING) | SM_TO(ID_READING) | SM_TO(ID_FETCHING)},
    [ID_COMMITTING] = {"committing", TO_INQUIRY | SM_TO(ID_CONFIRMING)},
    [ID_ABORTING] = {"aborting", TO_INQUIRY & ~SM_TO(ID_COMMITTING)},
    [ID_READING] = {"reading", TO_INQUIRY | SM_TO(ID_CONFIRMING)},
    [ID_FETCHING] = {"fetching", TO_FINDING | SM_TO(ID_INQUIRING) | SM_TO(ID_CONFIRMING)},
    [ID_INQUIRING] = {"inquiring", TO_FINDING | SM_TO(ID_FETCHING)},
    [ID_CONFIRMING] = {"confirming", SM_TO(ID_PAUSING) | SM_TO(ID_DONE)},
    [ID_PAUSING] = {"pausing", TO_WRITE | SM_TO(ID_READING) | SM_TO(ID_CONFIRMING)},
    [ID_DONE] = {"done", 0},
};
static void check_invariants(const void *machine, int from);
static const struct sm_table table = {"id", ID_DONE + 1, states, check_invariants};

static void move(struct id_machine *m, enum id_state to)
{
    sm_move(&table, m, &m->state, to, NULL);
}

static void answer(struct id_machine *m, enum id_answer answer)
{
    m->answer = answer;
    move(m, ID_DONE);
}

uint32_t id_timeout_ms(const struct id_machine *m, uint64_t now_us)
{
    const uint32_t left_ms = retry_left_ms(&m->retry, now_us);
    const bool asks =
        m->state == ID_FETCHING || m->state == ID_INQUIRING || m->state == ID_CONFIRMING;
    return asks ? MIN(left_ms / 4 + 1, ASK_MS_MAX) : left_ms;
}

/* ---- an id that has an outcome ---- */

static void judge(struct id_machine *m, const struct id_context *now)
{
    static const struct losses_recorded none;
    struct outcome_facts facts = m->facts;
    if (m->suspect != 0)
        verdict_add_report(&facts, m->suspect, REPORT_UNSURE);
    facts.losses = !m->replayed ? &none : m->knows_losses ? &now->losses->recorded : NULL;
    facts.keys = m->request.verb == ID_PUT && !m->is_other_body ? KEYS_LISTED : KEYS_UNKNOWN;
    facts.writes = m->request.writes;
    facts.write = m->request.write;
    facts.cluster = now->cluster;
    m->verdict = verdict_of(&facts);
    answer(m, m->is_other_body ? ID_REUSED : ID_JUDGED);
}

/* The receipt precedes the commits of the participants, so only they know of a mixed outcome. */
static void confirm(struct id_machine *m, const struct id_context *now)
{
    m->may_be_forced =
        m->replayed && m->facts.decision == ASSENT_OK && txid_route(&m->facts.txid) == 0;
    if (!MUTANT(ID_PARTS_NOT_ASKED) && (m->facts.parts.n > 0 || m->may_be_forced))
        move(m, ID_CONFIRMING);
    else
        judge(m, now);
}

void id_hear_part(struct id_machine *m, node_id node, assent_status answer)
{
    const enum part_report report = verdict_report_of(answer);
    assert(m->state == ID_CONFIRMING);
    if (node == m->suspect && report != REPORT_MISSING)
        m->suspect = 0;
    verdict_add_report(&m->facts, node, report);
    m->awaits_part |=
        answer == ASSENT_PENDING || (assent_retryable(answer) && answer != ASSENT_NOT_SENT);
}

static bool retry_soon(struct id_machine *m, const struct id_context *now)
{
    m->retry.attempt = MIN(m->retry.attempt, BLOCK_DOUBLINGS);
    return !now->stopping && retry_again(&m->retry, now->now_us, &m->pause_us);
}

/* A new owner confirms the commits of its predecessor once it has finished them. The repeat of a
 * block may be the copy for which its application waits. */
static void on_confirmed(struct id_machine *m, const struct id_context *now)
{
    const struct id_request *request = &m->request;
    bool waits = request->verb == ID_PUT && !m->is_other_body && !request->no_wait &&
                 (request->has_branch || !m->replayed);
    if (MUTANT(BLOCK_NOT_AWAITED))
        waits = false;
    for (int i = 0; i < m->facts.parts.n; i++)
        waits &= m->facts.report[i] == REPORT_MISSING || m->facts.report[i] == REPORT_APPLIED;
    if (waits && m->awaits_part && retry_soon(m, now))
        move(m, ID_PAUSING);
    else
        judge(m, now);
}

static void take_receipt(struct id_machine *m, const struct id_result *r, bool committed)
{
    m->facts = (struct outcome_facts){.txid = r->txid,
                                      .decision = committed ? ASSENT_OK : ASSENT_ROLLED_BACK,
                                      .commit_ts = r->ts,
                                      .source = SOURCE_RECEIPT};
    for (int i = 0; i < r->databases.n; i++)
        verdict_add_report(&m->facts, r->databases.id[i],
                           r->attempt.finished ? REPORT_APPLIED : REPORT_MISSING);
}

/* Returns false if the known losses will do. */
static bool fetch_losses(struct id_machine *m, const struct id_context *now, bool fresh)
{
    const struct known_losses *known = now->losses;
    if (MUTANT(ID_LOSSES_NOT_FRESH))
        fresh = false;
    m->knows_losses = !fresh && now->now_us < known->due_us && known->map >= now->map;
    if (!m->knows_losses)
        move(m, ID_FETCHING);
    return !m->knows_losses;
}

static void replay(struct id_machine *m, const struct id_context *now, bool same_body)
{
    const bool committed = m->facts.decision == ASSENT_OK;
    if (MUTANT(ID_BODY_NOT_COMPARED))
        same_body = true;
    m->is_other_body = m->request.verb == ID_PUT && !same_body;
    if (m->request.only_if_absent && committed && !m->is_other_body) {
        answer(m, ID_EXISTS);
    } else {
        m->replayed = true;
        if (!committed || !fetch_losses(m, now, true))
            confirm(m, now);
    }
}

/* ---- an id without a receipt ---- */

static bool is_only_copy(const struct id_request *request)
{
    if (MUTANT(ID_REPEAT_TURNED_AWAY))
        return true;
    return !request->may_have_copies;
}

bool id_is_refused(const struct id_machine *m)
{
    if (m->block.is_final)
        return true;
    switch (m->failure) {
    case ASSENT_OVERLOADED:
        return m->overload.at != BOTTLENECK_NONE &&
               (m->request.has_branch ||
                (!is_only_copy(&m->request) && m->request.made_ms != UINT64_MAX));
    case ASSENT_TIMED_OUT:
        return m->too_slow;
    case ASSENT_CHECK_FAILED:
    case ASSENT_NOT_INTEGER:
    case ASSENT_OUT_OF_BOUNDS:
    case ASSENT_OVERFLOW:
    case ASSENT_TOO_LARGE:
    case ASSENT_MALFORMED:
    case ASSENT_CHANGED:
    case ASSENT_PRUNED:
    case ASSENT_SQL_FAILED:
    case ASSENT_SERVICE_REFUSED:
    case ASSENT_SERVICE_FAILED:
        return true;
    default:
        return false;
    }
}

static void attempt(struct id_machine *m)
{
    move(m, m->abort == ID_ABORT_NONE ? ID_COMMITTING : ID_ABORTING);
}

static void give_up(struct id_machine *m)
{
    m->block.is_final = true;
    move(m, ID_READING);
}

static bool can_turn_away(const struct id_machine *m)
{
    return m->abort == ID_ABORT_NONE && !m->request.has_branch && is_only_copy(&m->request);
}

static bool is_turned_away(const struct id_machine *m)
{
    return m->overload.at != BOTTLENECK_NONE && can_turn_away(m);
}

static void retry_failure(struct id_machine *m, const struct id_context *now)
{
    const bool is_block = m->request.has_branch && m->abort == ID_ABORT_NONE;
    if (is_block)
        m->retry.attempt = MIN(m->retry.attempt, BLOCK_DOUBLINGS);
    const bool has_time =
        !now->stopping && retry_next(&m->retry, m->failure, now->now_us, &m->pause_us);
    if (!has_time)
        m->retry.overload = m->overload;
    if (has_time && retry_afford(&m->retry, m->failure, m->overload, now->now_us, &m->pause_us))
        move(m, ID_PAUSING);
    else if (m->retry.overload.at != BOTTLENECK_NONE && can_turn_away(m))
        answer(m, ID_TURNED_AWAY);
    else if (is_block && !now->stopping && sql_abort_releases(m->failure))
        give_up(m);
    else
        answer(m, ID_FAILED);
}

static void use_id(struct id_machine *m, const struct id_context *now)
{
    m->finding = INQUIRY_UNUSED;
    if (m->request.verb == ID_GET) {
        answer(m, ID_NO_OUTCOME);
    } else if (MUTANT(ID_ABORT_NOT_STORED) && m->abort != ID_ABORT_NONE) {
        take_receipt(m, &(struct id_result){0}, false);
        judge(m, now);
    } else if (m->failure == ASSENT_OK) {
        attempt(m);
    } else if (m->abort == ID_ABORT_NONE && id_is_refused(m)) {
        m->abort = ID_ABORT_REFUSED;
        attempt(m);
    } else {
        retry_failure(m, now);
    }
}

static void conclude(struct id_machine *m, const struct id_context *now)
{
    m->finding = inquiry_finding(&m->inquiry, &m->request);
    switch (m->finding) {
    case INQUIRY_UNUSED:
        use_id(m, now);
        break;
    case INQUIRY_COMMITTED: /* The receipt may have been written since it was read. */
        move(m, ID_READING);
        break;
    case INQUIRY_OUTDATED:
        m->abort = ID_ABORT_OUTDATED;
        attempt(m);
        break;
    case INQUIRY_FORGOTTEN:
        answer(m, ID_UNRESOLVED);
        break;
    case INQUIRY_NO_HISTORY:
    case INQUIRY_NO_ANSWER:
    case INQUIRY_PART_PENDING:
        if (!now->stopping && retry_again(&m->retry, now->now_us, &m->pause_us))
            move(m, ID_PAUSING);
        else
            answer(m, ID_UNRESOLVED);
    }
}

static void weigh_losses(struct id_machine *m, const struct id_context *now)
{
    if (m->knows_losses || m->request.verb == ID_GET)
        inquiry_take_losses(&m->inquiry, &m->request, &now->losses->recorded, now->cluster,
                            now->wall_ms);
    m->inquired_map = now->losses->map;
    const bool needs_evidence = inquiry_needs_evidence(&m->inquiry, &m->request);
    if (!m->has_read && m->failure == ASSENT_OK && (needs_evidence || !m->knows_losses))
        move(m, ID_READING); /* on_new() has only assumed that there is no receipt. */
    else if (needs_evidence)
        move(m, ID_INQUIRING);
    else
        conclude(m, now);
}

static void inquire(struct id_machine *m, const struct id_context *now)
{
    const struct id_request *request = &m->request;
    const bool aborts = m->abort != ID_ABORT_NONE || id_is_refused(m) || m->failure == SQL_ID_USED;
    /* A copy may have committed, and lost its receipt, while this request was waiting. */
    const bool waited = m->inquired_ms + ID_REPEAT_MS < now->wall_ms;
    /* An idle gateway can read a receipt without hearing of the newest map. An overloaded one is
     * not idle, and a fetch would cost it more than a commit. */
    const bool fresh = request->verb == ID_DELETE || m->finding == INQUIRY_NO_HISTORY ||
                       ((request->may_be_repeat || waited) && !is_turned_away(m));
    if (waited)
        m->request.seen_ms = MIN(request->seen_ms, m->inquired_ms);
    /* Without a read, an older receipt may exist, and may soon be lost. */
    if (m->state == ID_READING || MUTANT(ID_ASSUMES_READ))
        m->inquired_ms = now->wall_ms;
    inquiry_begin(&m->inquiry, aborts);
    bool follows_map = request->seen_ms > now->map_made_ms;
    if (MUTANT(ID_REFUSED_UNINQUIRED))
        follows_map |= is_turned_away(m);
    if (request->verb == ID_PUT && !aborts && !fresh && follows_map)
        use_id(m, now);
    else if (!fetch_losses(m, now, fresh))
        weigh_losses(m, now);
}

/* ---- results ---- */

/* A block whose id has only just been generated is hardly ever a repeat. If it is one, both its
 * commit and its abort fail on the receipt without doing any harm. */
static bool is_new_block(const struct id_request *request)
{
    return request->has_branch && request->made_ms != UINT64_MAX && !request->may_be_repeat;
}

/* A repeat must not run its statements only to roll them back. Branches have none, and their rows
 * would stay locked during the read, so their first request leaves that check to the commit. */
static void on_new(struct id_machine *m, const struct id_context *now)
{
    const struct id_request *request = &m->request;
    bool reads = request->may_be_repeat || (request->has_parts && !is_new_block(request));
    if (MUTANT(ID_REPEAT_RUNS_FIRST))
        reads = false;
    bool skips_read = request->has_branch && !request->has_work && !request->may_have_copies;
    if (MUTANT(ID_BLOCK_READS_FIRST))
        skips_read = false;
    m->inquired_ms = MIN(request->seen_ms, now->wall_ms);
    m->abort = request->verb == ID_DELETE || request->settles ? ID_ABORT_CANCELLED : ID_ABORT_NONE;
    if (request->verb != ID_PUT || request->settles || m->failure != ASSENT_OK)
        move(m, ID_READING);
    else if (reads && skips_read)
        inquire(m, now);
    else
        move(m, reads ? ID_READING : ID_COMMITTING);
}

static void on_failed(struct id_machine *m, const struct id_context *now, const struct id_result *r)
{
    const bool of_block = m->state == ID_COMMITTING && m->request.has_branch;
    const struct block_failure failure = {r->status, r->attempt.is_final, r->attempt.lacks_branch,
                                          r->attempt.lacks_quorum};
    m->block.keeps_failure = m->block.is_final = false;
    if (of_block)
        block_note_failure(&m->block, &failure, now->now_us);
    m->failure = m->block.keeps_failure ? m->failure : r->status;
    m->too_slow = r->attempt.too_slow;
    m->overload = r->attempt.overload;
    /* A read of the receipt would only prolong the locks, or fail like the attempt. */
    const bool is_quick = of_block && is_new_block(&m->request) && sql_abort_releases(r->status);
    const bool is_as_safe_as_first =
        is_quick && !m->block.is_final &&
        now->wall_ms <= MAX(m->inquired_ms, m->request.made_ms) + ID_REPEAT_MS;
    if (assent_maybe_committed(r->status))
        answer(m, ID_FAILED);
    else if (of_block && is_new_block(&m->request) &&
             block_is_turned_away(&m->block, &failure, now->outage, is_only_copy(&m->request),
                                  now->now_us))
        answer(m, ID_OUTAGE);
    else if (is_as_safe_as_first || (m->has_read && is_turned_away(m)))
        retry_failure(m, now); /* A refusal stores nothing, so it needs no second inquiry. */
    else if (is_quick)
        inquire(m, now);
    else
        move(m, ID_READING);
}

/* While a silent participant has delayed the inquiry, a copy may have committed, and a new map may
 * have discarded its receipt. The gateway need not have heard of that map, so it asks. */
static void on_inquired(struct id_machine *m, const struct id_context *now)
{
    bool is_slow = m->inquired_ms + ID_REPEAT_MS < now->wall_ms;
    if (MUTANT(ID_SLOW_INQUIRY_TRUSTED))
        is_slow = false;
    if (!is_slow || inquiry_finding(&m->inquiry, &m->request) != INQUIRY_UNUSED ||
        !fetch_losses(m, now, true))
        conclude(m, now);
}

/* A database that reports an undone part may only be unsure, or mean another group member. */
static void on_written(struct id_machine *m, const struct id_context *now,
                       const struct id_result *r)
{
    retry_earn(&m->retry, now->now_us);
    take_receipt(m, r, m->state == ID_COMMITTING);
    if (r->attempt.undone == 0 &&
        (r->attempt.finished || m->request.no_wait || r->databases.n == 0 ||
         retry_left_ms(&m->retry, now->now_us) <= 1)) {
        judge(m, now);
        return;
    }
    if (r->attempt.grouped)
        m->suspect = r->attempt.undone;
    else if (r->attempt.undone != 0)
        verdict_add_report(&m->facts, r->attempt.undone, REPORT_UNDONE);
    confirm(m, now);
}

static void on_read(struct id_machine *m, const struct id_context *now, const struct id_result *r)
{
    if (r->status == ASSENT_OK) {
        take_receipt(m, r, r->receipt.committed);
        m->facts.source = r->receipt.origin == RECEIPT_ORIGINAL ? SOURCE_RECEIPT : SOURCE_COPY;
        replay(m, now, r->receipt.same_body);
    } else if (r->status == ASSENT_NOT_FOUND && m->finding == INQUIRY_COMMITTED) {
        m->facts = inquiry_facts(&m->inquiry, &m->request, &now->losses->recorded);
        replay(m, now, m->inquiry.evidence.same_body);
    } else if (r->status == ASSENT_NOT_FOUND) {
        inquire(m, now);
    } else if (r->status != ASSENT_DENIED && r->status != ASSENT_MALFORMED &&
               assent_retryable(m->failure) && !id_is_refused(m)) {
        answer(m, ID_FAILED); /* The first cause says more. */
    } else {
        answer(m, ID_UNREADABLE);
    }
}

static void on_fetched(struct id_machine *m, const struct id_context *now,
                       const struct id_result *r)
{
    struct known_losses *known = now->losses;
    if (r->status == ASSENT_OK && r->map > known->map) {
        free(known->recorded.loss);
        known->recorded = loss_read_all(r->history);
        known->map = r->map;
    }
    if (r->status == ASSENT_OK)
        known->due_us = now->now_us + LOSSES_KEPT_US;
    m->knows_losses = r->status == ASSENT_OK;
    if (m->replayed)
        confirm(m, now);
    else if (!m->inquiry.has_history) /* Otherwise the fetch follows a slow inquiry. */
        weigh_losses(m, now);
    else if (m->knows_losses && known->map == m->inquired_map)
        conclude(m, now);
    else
        move(m, ID_READING);
}

static void check_invariants(const void *machine, int)
{
    const struct id_machine *m = machine;
    const bool writes = m->state == ID_COMMITTING || m->state == ID_ABORTING;
    const bool judged = m->state == ID_DONE && m->answer == ID_JUDGED;
    assert(m->state != ID_COMMITTING || (m->request.verb == ID_PUT && m->abort == ID_ABORT_NONE));
    assert(m->state != ID_COMMITTING || !m->request.settles);
    assert(m->state != ID_ABORTING || (m->request.verb != ID_GET && m->abort != ID_ABORT_NONE));
    assert(!writes || m->finding == INQUIRY_UNUSED || m->finding == INQUIRY_OUTDATED);
    assert(!writes || (!m->replayed && !m->inquiry.has_committed));
    assert(!writes || m->failure == ASSENT_OK || !assent_maybe_committed(m->failure));
    assert(m->state != ID_CONFIRMING || m->facts.decision == ASSENT_OK);
    assert(!judged || (m->verdict.kind == VERDICT_ABORTED) == (m->facts.decision != ASSENT_OK));
}

void id_step(struct id_machine *m, const struct id_context *now, const struct id_result *result)
{
    assert(result->of == m->state);
    switch (m->state) {
    case ID_NEW:
        on_new(m, now);
        break;
    case ID_COMMITTING:
    case ID_ABORTING:
        (result->status == ASSENT_OK ? on_written : on_failed)(m, now, result);
        break;
    case ID_READING:
        m->has_read = true;
        on_read(m, now, result);
        break;
    case ID_FETCHING:
        on_fetched(m, now, result);
        break;
    case ID_INQUIRING:
        m->inquiry.forced = result->forced;
        on_inquired(m, now);
        break;
    case ID_CONFIRMING:
        m->facts.forced |= result->forced;
        on_confirmed(m, now);
        break;
    case ID_PAUSING:
        m->has_read = false;
        if (m->awaits_part) {
            m->awaits_part = false;
            move(m, ID_CONFIRMING);
        } else if (m->finding == INQUIRY_UNUSED)
            attempt(m);
        else
            move(m, ID_READING);
        break;
    case ID_DONE:
        abort();
    }
    check_invariants(m, result->of); /* A step can also change the facts after its move. */
}
