/* The callers of the gateways, and the oracle that compares each answer with the data. */
#include <stdio.h>
#include <sys/param.h>

#include "tests/sim/replacement/ids.h"

#define FIRST_ID   1000
#define LAST_CALLS (2 * PAYMENTS)

unsigned long callers_answers;

/* A first request carries no age, and can be delayed only if it has another date. */
static struct call *send_request(struct world *w, struct payment *p, enum id_verb verb, bool aged)
{
    struct call *c = w->ids->call[w->ids->calls++] = xcalloc(1, sizeof *c);
    const bool has_branch = verb == ID_PUT && p->branch != NULL;
    const uint64_t seen_ms = aged || p->generated || has_branch ? p->made_ms : UINT64_MAX;
    c->payment = p;
    c->gateway = &w->ids->gateway[below(w, GATEWAYS)];
    c->write = bytes_of_text(p->key);
    c->machine.request =
        (struct id_request){.verb = verb,
                            .receipt_key = bytes_of_text(p->receipt_key),
                            .keep_ms = KEEP_MS,
                            .made_ms = p->generated ? p->made_ms : UINT64_MAX,
                            .seen_ms = seen_ms,
                            .may_be_repeat = aged || seen_ms < wall_ms(w) - ID_REPEAT_MS,
                            .may_have_copies = aged,
                            .has_parts = verb == ID_PUT && p->in_ledger,
                            .has_branch = has_branch,
                            .writes = verb == ID_PUT && p->has_key,
                            .write = &c->write,
                            .branches = has_branch,
                            .branch = has_branch ? &p->branch->ledger.id : NULL};
    retry_begin(&c->machine.retry, RETRY_SPARE_END,
                w->now_us < w->faults_until_us ? 200 + (uint32_t)below(w, 5000) : 1800, w->now_us,
                wall_ms(w), prng_u64(&w->prng));
    c->must_know = p->generated && p->told_committed && keys_losses_known(w, c->gateway->map);
    if (verb == ID_PUT && !has_branch && fault(w, aged ? 16 : 4)) {
        c->machine.failure = ASSENT_OVERLOADED;
        c->machine.overload = (struct overload){.at = BOTTLENECK_GATEWAY, .sustained = true};
    }
    sim_after(w, 0, (struct action){.run = gateway_begin, .call = c});
    return c;
}

/* Only a database protects a repeat that conceals its age, or one with another body. */
static void repeat(struct world *w, const struct action *a)
{
    struct payment *p = &w->ids->payment[a->number];
    const uint64_t choice = below(w, 8);
    const bool dated = p->generated || p->branch != NULL;
    const bool is_safe = p->in_ledger && !w->loses_commits && !w->sabotages;
    if (w->ids->calls >= CALLS - LAST_CALLS - PAYMENTS)
        return;
    if (choice < 2) {
        send_request(w, p, choice == 0 ? ID_GET : ID_DELETE, false);
    } else if (choice == 2 && is_safe && p->told_committed && p->branch == NULL) {
        send_request(w, p, ID_PUT, true)->other_body = true;
    } else if (choice == 3 && (dated || is_safe)) {
        p->careless |= !dated;
        send_request(w, p, ID_PUT, false);
    } else {
        send_request(w, p, ID_PUT, true);
    }
}

void callers_repeat_recent(struct world *w)
{
    for (int i = 0; i < w->ids->payments; i++)
        if (w->ids->payment[i].made_ms + 8000 > wall_ms(w))
            sim_after(w, 1 + below(w, below(w, 2) == 0 ? 20000 : SECOND_US),
                      (struct action){.run = repeat, .number = (uint32_t)i});
}

static struct payment *payment_new(struct world *w)
{
    struct payment *p = &w->ids->payment[w->ids->payments];
    p->id = FIRST_ID + w->ids->payments++;
    snprintf(p->receipt_key, sizeof p->receipt_key, "_txn/%hu", (unsigned short)p->id);
    snprintf(p->key, sizeof p->key, "data/%hu", (unsigned short)p->id);
    p->made_ms = wall_ms(w);
    p->receipt.status = ASSENT_NOT_FOUND;
    p->generated = below(w, 2) == 0;
    p->in_ledger = below(w, 4) != 0;
    p->in_shop = p->in_ledger && below(w, 2) == 0;
    p->has_key = !p->in_ledger || below(w, 2) == 0;
    return p;
}

void callers_begin(struct world *w)
{
    const uint32_t index = (uint32_t)w->ids->payments;
    if (index == PAYMENTS - 2 || fault(w, 3))
        return;
    struct payment *p = payment_new(w);
    p->fails_until_us = below(w, 5) == 0 ? w->now_us + below(w, 2 * SECOND_US) : 0;
    if (p->in_ledger && below(w, 2) == 0) {
        p->branch = load_branch(w, p->id);
        p->branch->payment = p;
    }
    if (!fault(w, 8))
        send_request(w, p, ID_PUT, false);
    for (uint64_t i = below(w, 4); i > 0; i--)
        sim_after(w, below(w, below(w, 3) == 0 ? 10000 : 6 * SECOND_US),
                  (struct action){.run = repeat, .number = index});
}

void callers_plan(struct world *w)
{
    w->ids = xcalloc(1, sizeof *w->ids);
    for (struct gateway *g = w->ids->gateway; g < w->ids->gateway + GATEWAYS; g++) {
        g->owner = FIRST_OWNER;
        g->map = map_new(0);
        g->roster.coordinators = COORDINATORS;
        for (node_id id = 1; id <= COORDINATORS; id++) {
            g->roster.coordinator[id - 1] = id;
            g->roster.node[id] = (struct roster_node){.role = ROLE_COORDINATOR,
                                                      .rtt_us = 1 + (uint32_t)below(w, 1000)};
        }
    }
    keys_plan(w);
}

void callers_ask_last(struct world *w)
{
    for (struct payment *p = w->ids->payment; p < w->ids->payment + w->ids->payments; p++) {
        send_request(w, p, ID_PUT, true)->last = true;
        send_request(w, p, ID_GET, false)->last = true;
    }
    send_request(w, payment_new(w), ID_PUT, false)->last = true;
    struct payment *cancelled = payment_new(w);
    cancelled->generated = true;
    send_request(w, cancelled, ID_DELETE, false)->last = true;
}

/* ---- the oracle ---- */

void callers_lose_part(struct world *w, const struct transfer *t)
{
    if (t->payment != NULL)
        t->payment->part_lost_us = w->now_us;
}

static bool is_all_finished(const struct world *w)
{
    for (const struct transfer *t = w->transfer; t < w->transfer + w->transfers; t++)
        if (t->payment != NULL && (t->ledger.state == PREPARED || t->payment->holder != NULL))
            return false;
    return true;
}

static const struct share *ledger_commit(const struct world *w, const struct payment *p)
{
    for (const struct transfer *t = w->transfer; t < w->transfer + w->transfers; t++)
        if (t->payment == p && t->ledger.committed_as != 0)
            return &t->ledger;
    return NULL;
}

/* A server's loss is noticed only by the next survey, so only the last calls must know of it. */
static void check_commit(struct world *w, const struct call *c)
{
    const struct id_machine *m = &c->machine;
    const struct payment *p = c->payment;
    const bool lacks_key =
        p->key_ts == 0 && p->key_lost_us != 0 && p->key_lost_us < m->retry.began_us;
    require(w, !lacks_key || m->verdict.kind != VERDICT_COMMITTED,
            "a commit that has lost its key is reported as whole");
    require(w, m->verdict.kind == VERDICT_COMMITTED || p->made_ms <= w->ids->recovered_ms,
            "a commit that is younger than every loss has a warning");
    require(w, !p->in_ledger || m->verdict.unconfirmed || ledger_commit(w, p) != NULL,
            "a part that the ledger has never applied is confirmed");
    if (!c->last || p->part_lost_us == 0)
        return;
    require(w, m->verdict.unconfirmed, "a lost part is confirmed");
    require(w, (m->request.verb != ID_PUT && p->receipt_lost) || !is_all_finished(w),
            "a commit that has lost its part is reported as whole");
}

static void check_verdict(struct world *w, const struct call *c)
{
    struct payment *p = c->payment;
    const enum verdict_kind kind = c->machine.verdict.kind;
    require(w, !c->other_body, "another transaction gets the outcome of an id");
    if (kind == VERDICT_COMMITTED || kind == VERDICT_KEYS_MAY_BE_LOST)
        check_commit(w, c);
    if (kind == VERDICT_ABORTED)
        require(w, p->in_ledger ? !p->committed : p->key_ts == 0,
                "an id that has committed is reported as aborted");
    p->told_aborted |= kind == VERDICT_ABORTED;
    p->told_committed |= kind != VERDICT_ABORTED && kind != VERDICT_UNKNOWN;
    p->told_mixed |= kind == VERDICT_MIXED;
    require(w,
            kind != VERDICT_PART_MAY_BE_LOST || !c->last || p->part_lost_us != 0 || w->lacks_proof,
            "a part that is there is reported as possibly lost");
}

void callers_hear(struct world *w, struct call *c)
{
    const struct id_machine *m = &c->machine;
    const struct payment *p = c->payment;
    const bool forgotten = m->answer == ID_UNRESOLVED && m->finding == INQUIRY_FORGOTTEN;
    if (sim_traces)
        printf("    answer %d, verdict %d, finding %d; key %d, ledger %d, shop %d, branch %d\n",
               m->answer, m->verdict.kind, m->finding, p->has_key, p->in_ledger, p->in_shop,
               p->branch != NULL);
    callers_answers++;
    require(w,
            m->answer != ID_TURNED_AWAY || !m->request.may_have_copies ||
                (!p->committed && p->holder == NULL),
            "a repeat is told that nothing was done while another copy commits");
    require(w,
            m->answer != ID_TURNED_AWAY || !c->must_know || !p->in_ledger || p->part_lost_us != 0 ||
                !keys_losses_known(w, c->gateway->map),
            "a generated id that has committed is refused");
    if (m->answer == ID_JUDGED)
        check_verdict(w, c);
    require(w, m->answer != ID_REUSED || c->other_body, "a repeat is refused as another body");
    require(w,
            !forgotten ||
                (w->ids->disasters > 0 && (!p->generated || p->made_ms <= w->ids->recovered_ms)),
            "an id is forgotten although no loss can have taken its receipt");
    require(w,
            !c->last || forgotten || m->answer == ID_NO_OUTCOME || !is_all_finished(w) ||
                (m->answer == ID_JUDGED && m->verdict.kind != VERDICT_UNKNOWN),
            "an id gets no final answer after the faults have healed");
}

void callers_check(struct world *w)
{
    for (const struct payment *p = w->ids->payment; p < w->ids->payment + w->ids->payments; p++) {
        require(w, !p->told_committed || p->committed || p->holder != NULL,
                "an id that has not committed is reported as committed");
        require(w, !p->told_mixed || p->key_lost_us != 0 || p->part_lost_us != 0,
                "a whole commit is reported as mixed");
    }
    require(w, w->ids->payment[w->ids->payments - 2].told_committed, "a new id does not commit");
}

void callers_free(struct world *w)
{
    for (int i = 0; i < w->ids->calls; i++) {
        blob_unref(w->ids->call[i]->history.history);
        free(w->ids->call[i]);
    }
    for (int i = 0; i < GATEWAYS; i++) {
        free(w->ids->gateway[i].losses.recorded.loss);
        map_free(w->ids->gateway[i].map);
    }
    free(w->ids);
}
