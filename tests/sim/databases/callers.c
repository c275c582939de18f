/* The callers of the gateways, and the oracle that compares each answer with the data. */
#include "tests/sim/databases/payments.h"

struct ids ids;

/* A first request carries no age, and can be delayed only if it has another date. A
 * cancellation with an age settles. */
static struct request *send_request(struct payment *p, enum id_verb verb, bool aged)
{
    const bool settles = verb == ID_DELETE && aged;
    verb = settles ? ID_PUT : verb;
    struct request *r = xcalloc(1, sizeof *r);
    const bool has_branch = verb == ID_PUT && p->branch != NULL;
    const uint64_t seen_ms = aged || p->generated || has_branch ? p->made_ms : UINT64_MAX;
    r->earlier = ids.latest;
    ids.latest = r;
    r->payment = p;
    r->gateway = &world.client[below(2)];
    r->write = bytes_of_text(p->key);
    r->machine.request =
        (struct id_request){.verb = verb,
                            .receipt_key = bytes_of_text(p->receipt_key),
                            .keep_ms = KEEP_MS,
                            .made_ms = p->generated ? p->made_ms : UINT64_MAX,
                            .seen_ms = seen_ms,
                            .may_be_repeat = aged || seen_ms < WALL_MS - ID_REPEAT_MS,
                            .may_have_copies = aged,
                            .is_stale = p->generated && p->made_ms + ID_STALE_MS < WALL_MS,
                            .has_parts = verb == ID_PUT && p->in_ledger,
                            .has_branch = has_branch,
                            .writes = verb == ID_PUT && p->has_key,
                            .write = &r->write,
                            .branches = has_branch,
                            .branch = has_branch ? &p->branch->id : NULL};
    const uint32_t timeout_ms = has(CALM)                        ? 10000
                                : NOW_US < world.faults_until_us ? 200 + (uint32_t)below(7000)
                                                                 : 1800;
    retry_begin(&r->machine.retry, RETRY_SPARE_END, timeout_ms, NOW_US, WALL_MS, below(UINT64_MAX));
    r->must_know = p->generated && p->told_committed && keys_losses_known(r->gateway);
    r->machine.request.settles = settles;
    if (verb == ID_PUT && !has_branch && !settles && fault(aged ? 16 : 4)) {
        r->machine.failure = ASSENT_OVERLOADED;
        r->machine.overload = (struct overload){.at = BOTTLENECK_GATEWAY, .sustained = true};
    }
    testbed_after(0, gateway_step, r);
    return r;
}

/* Only a database protects a repeat that conceals its age, or one with another body. */
void callers_repeat(void *payment)
{
    struct payment *p = payment;
    const uint64_t choice = has(CALM) ? 7 : below(8);
    const bool dated = p->generated || p->branch != NULL;
    const bool is_safe = p->in_ledger && !has(FAILS_OVER | SABOTAGE);
    if (choice < 2) {
        send_request(p, choice == 0 ? ID_GET : ID_DELETE, choice == 1 && p->id % 2 == 1);
    } else if (choice == 2 && is_safe && p->told_committed && p->branch == NULL) {
        send_request(p, ID_PUT, true)->other_body = true;
    } else if (choice == 3 && (dated || is_safe)) {
        p->careless |= !dated;
        send_request(p, ID_PUT, false);
    } else {
        send_request(p, ID_PUT, true);
    }
}

static struct payment *payment_new(void)
{
    struct payment *p = &ids.payment[ids.payments];
    p->id = ids.payments++;
    snprintf(p->receipt_key, sizeof p->receipt_key, "_txn/%hu", (unsigned short)p->id);
    snprintf(p->key, sizeof p->key, "data/%hu", (unsigned short)p->id);
    p->made_ms = WALL_MS;
    p->receipt.status = ASSENT_NOT_FOUND;
    p->generated = one_in(2);
    p->in_ledger = !one_in(4);
    p->in_shop = p->in_ledger && one_in(2);
    p->has_key = !p->in_ledger || one_in(2);
    return p;
}

/* Its id is generated at the commit. A package sends another copy if it has no answer soon. */
static void end_block(void *payment)
{
    struct payment *p = payment;
    p->made_ms = WALL_MS;
    application_prepare(p->branch);
    send_request(p, ID_PUT, false);
    if (one_in(3))
        testbed_after(below(SECOND_US / 4), callers_repeat, p);
}

void callers_begin(void *unused)
{
    (void)unused;
    if (ids.payments == PAYMENTS - 2 || fault(3))
        return;
    struct payment *p = payment_new();
    if (has(CALM)) {
        p->in_ledger = true;
        p->branch = application_add(application_attempt(NULL), LEDGER, BRANCH, p->id, true);
        testbed_after(below(one_in(2) ? 30000 : SECOND_US), end_block, p);
        return;
    }
    p->fails_until_us = one_in(5) ? NOW_US + below(2 * SECOND_US) : 0;
    if (p->in_ledger && one_in(2)) {
        p->branch = application_add(application_attempt(NULL), LEDGER, BRANCH, p->id, true);
        application_prepare(p->branch);
    }
    if (!fault(8))
        send_request(p, ID_PUT, false);
    for (uint64_t i = below(4); i > 0; i--)
        testbed_after(below(one_in(3) ? 10000 : 6 * SECOND_US), callers_repeat, p);
}

void callers_ask_last(void)
{
    for (struct payment *p = ids.payment; p < ids.payment + ids.payments; p++) {
        send_request(p, ID_PUT, true)->last = true;
        send_request(p, ID_GET, false)->last = true;
    }
    send_request(payment_new(), ID_PUT, false)->last = true;
    struct payment *cancelled = payment_new();
    cancelled->generated = true;
    send_request(cancelled, ID_DELETE, false)->last = true;
}

/* ---- the oracle ---- */

static bool is_all_finished(void)
{
    return bed.server[SHOP].prepared == 0 && bed.server[LEDGER].prepared == 1; /* It is foreign. */
}

static bool has_commit_between(enum side side, uint64_t from_ms, uint64_t to_ms)
{
    EACH_PART (q) {
        const uint64_t ms = txid_ms(&q->share->attempt->txid);
        if (q->side == side && q->tagged && outcome_of(q->share) == OUTCOME_COMMITTED &&
            ms >= from_ms && ms <= to_ms)
            return true;
    }
    return false;
}

void callers_check_expiry(enum side side, struct bytes keys)
{
    for (size_t at = 0; at < keys.len; at += sizeof(struct journal_key)) {
        char digits[27];
        snprintf(digits, sizeof digits, "%.26s",
                 (const char *)keys.data + at + strlen(SQL_ID_ROWS));
        struct payment *p = &ids.payment[strtoul(digits, NULL, 16) % PAYMENTS];
        const uint64_t due_ms = p->made_ms + SQL_ID_BRIEF_MS;
        require(p->generated, NULL, "the row of a chosen id is deleted early");
        require(has_commit_between(side, due_ms, UINT64_MAX), NULL,
                "the row of an id expires although nothing has committed for a minute");
        require(p->receipt_lost_ms == 0 || has_commit_between(side, due_ms, p->receipt_lost_ms),
                NULL, "the row of an id expires although its receipt has been lost");
        p->has_expired = true;
    }
}

/* A replacement lacks its predecessors' warnings. If the server has a much younger commit of
 * theirs, then they may have deleted the missing row, and the replacement can only leave it
 * unconfirmed. */
static bool looks_expired(const struct payment *p)
{
    EACH_PART (q)
        if (has(REPLACES) && q->side == LEDGER && q->txn->state == IS_COMMITTED &&
            q->node != bed.layout.seat[0] &&
            txid_ms(&q->share->attempt->txid) > p->made_ms + SQL_ID_BRIEF_MS / 2)
            return true;
    return false;
}

/* A server's loss is noticed only by the next scan, so only the last requests must know of it. */
static void check_commit(const struct request *r)
{
    const struct id_machine *m = &r->machine;
    const struct payment *p = r->payment;
    const bool lacks_key =
        p->key_ts == 0 && p->key_lost_us != 0 && p->key_lost_us < m->retry.began_us;
    require(!lacks_key || m->verdict.kind != VERDICT_COMMITTED, NULL,
            "a commit that has lost its key is reported as whole");
    require(m->verdict.kind == VERDICT_COMMITTED || p->made_ms <= ids.recovered_ms, NULL,
            "a commit that is younger than every loss has a warning");
    require(!p->in_ledger || m->verdict.unconfirmed || p->applied, NULL,
            "a part that the ledger has never applied is confirmed");
    EACH_ATTEMPT (a)
        if (a->payment == p && !m->verdict.unconfirmed &&
            outcome_of(&a->share[LEDGER]) == OUTCOME_COMMITTED)
            checks_replica(&a->share[LEDGER], true);
    if (!r->last || !p->part_lost)
        return;
    require(m->verdict.unconfirmed, NULL, "a lost part is confirmed");
    require((m->request.verb != ID_PUT && p->receipt_lost) || !is_all_finished() ||
                (m->request.is_stale && looks_expired(p)),
            NULL, "a commit that has lost its part is reported as whole");
}

static void check_verdict(const struct request *r)
{
    struct payment *p = r->payment;
    const enum verdict_kind kind = r->machine.verdict.kind;
    require(!r->other_body, NULL, "another transaction gets the outcome of an id");
    if (kind == VERDICT_COMMITTED || kind == VERDICT_KEYS_MAY_BE_LOST)
        check_commit(r);
    if (kind == VERDICT_ABORTED)
        require(p->in_ledger ? !p->committed : p->key_ts == 0, NULL,
                "an id that has committed is reported as aborted");
    p->told_aborted |= kind == VERDICT_ABORTED;
    p->told_committed |= kind != VERDICT_ABORTED && kind != VERDICT_UNKNOWN;
    p->told_mixed |= kind == VERDICT_MIXED;
    /* The model of a failover loses a commit, but not the deletions that have followed it. */
    const bool is_unprovable = p->has_expired && (p->receipt_lost || has(FAILS_OVER));
    require(kind != VERDICT_PART_MAY_BE_LOST || !r->last || p->part_lost || world.lacks_proof ||
                is_unprovable,
            NULL, "a part that is there is reported as possibly lost");
}

void callers_hear(const struct request *r)
{
    const struct id_machine *m = &r->machine;
    const struct payment *p = r->payment;
    const bool forgotten = m->answer == ID_UNRESOLVED && m->finding == INQUIRY_FORGOTTEN;
    world.answers++;
    require(m->answer != ID_TURNED_AWAY || !m->request.may_have_copies ||
                (!p->committed && p->holder == NULL),
            NULL, "a repeat is told that nothing was done while another copy commits");
    require(m->answer != ID_TURNED_AWAY || !r->must_know || !p->in_ledger || p->part_lost ||
                !keys_losses_known(r->gateway),
            NULL, "a generated id that has committed is refused");
    require(!has(CALM) || p->branch == NULL ||
                (m->answer == ID_JUDGED && m->verdict.kind == VERDICT_COMMITTED),
            p->branch, "a block fails in a planned handover");
    require(!has(CALM) || m->request.verb != ID_PUT || !m->verdict.unconfirmed, p->branch,
            "a block succeeds before its commit is confirmed");
    if (m->answer == ID_JUDGED)
        check_verdict(r);
    require(m->answer != ID_REUSED || r->other_body, NULL, "a repeat is refused as another body");
    require(m->answer != ID_REUSED || m->verdict.kind != VERDICT_ABORTED, NULL,
            "another body is told that an id has aborted, although it has committed");
    const bool seems_new =
        m->request.is_stale && has(STANDBYS | REPLACES); /* So does its cluster. */
    require(!forgotten || seems_new ||
                (ids.disasters > 0 && (!p->generated || p->made_ms <= ids.recovered_ms)),
            NULL, "an id is forgotten although no loss can have taken its receipt");
    require(!r->last || forgotten || m->answer == ID_NO_OUTCOME || !is_all_finished() ||
                world.is_server_refused ||
                (m->answer == ID_JUDGED && m->verdict.kind != VERDICT_UNKNOWN),
            NULL, "an id gets no final answer after the faults have healed");
}

void callers_check_and_free(void)
{
    for (const struct payment *p = ids.payment; p < ids.payment + ids.payments; p++) {
        require(!p->told_committed || p->committed || p->holder != NULL, NULL,
                "an id that has not committed is reported as committed");
        require(!p->told_mixed || p->key_lost_us != 0 || p->part_lost, NULL,
                "a whole commit is reported as mixed");
    }
    require(ids.payment[ids.payments - 2].told_committed, NULL, "a new id does not commit");
    for (struct request *r; (r = ids.latest) != NULL; free(r))
        ids.latest = r->earlier;
    for (int i = 0; i < DISASTERS; i++)
        blob_unref(ids.disaster[i].order);
    free(ids.losses[0].recorded.loss);
    free(ids.losses[1].recorded.loss);
    memset(&ids, 0, sizeof ids);
}
