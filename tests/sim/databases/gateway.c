/* The host of the gateway's state machine, in place of tools/gateway/ids/driver.c. */
#include "tests/sim/databases/payments.h"

#define LOCK_WAIT_US 50000u
#define PATIENCE_US  (4 * SECOND_US)
#define ATTEMPTS     8

static void step_after(struct request *r, uint64_t delay_us, assent_status status)
{
    r->result.status = status;
    testbed_after(delay_us, gateway_step, r);
}

static uint64_t left_us(const struct request *r)
{
    return MAX(r->deadline_us, NOW_US + 1000) - NOW_US;
}

static bool is_outdated(const struct request *r)
{
    const struct part *branch = r->payment->branch;
    return branch != NULL && cluster_node(client_view(r->gateway)->cluster, branch->node) == NULL;
}

static const char *body_of(const struct request *r)
{
    return r->machine.request.verb != ID_PUT ? "0" : r->other_body ? "b0d3" : BODY;
}

static void on_answer(struct call *call)
{
    struct request *r = call->arg;
    const node_id node = call->read.config.replica[0] == SHOP_NODE ? SHOP_NODE : r->ledger;
    const assent_status status = fault(30) ? ASSENT_DENIED : call->read.status;
    if (r->machine.state == ID_INQUIRING)
        inquiry_hear(&r->machine.inquiry, &r->machine.request, node, status,
                     value_of(call->read.results));
    else if (r->machine.state == ID_CONFIRMING)
        id_hear_part(&r->machine, node, status);
    else if (status == ASSENT_SQL_FAILED)
        r->result.attempt.undone = node;
    r->result.attempt.finished &= status == ASSENT_OK;
    if (--r->awaited == 0)
        gateway_step(r);
}

static void ask(struct request *r, struct participants databases, struct txid txid)
{
    const struct sql_id id = application_id(r->payment->id, body_of(r));
    const node_id owner = application_owner(r->gateway);
    for (; r->awaited < databases.n; r->awaited++) {
        const bool shop = databases.id[r->awaited] == SHOP_NODE;
        const struct sql_key key =
            testbed_key(shop ? SHOP : LEDGER, r->machine.state == ID_COMMITTING ? NULL : &id);
        const struct op op = {.kind = OP_FINISHED,
                              .key = bytes_of_text(key.text),
                              .value = bytes_of(txid.b, TXID_BYTES)};
        r->ledger = shop ? r->ledger : databases.id[r->awaited];
        const node_id node = shop ? SHOP_NODE : owner;
        const struct client_reading how = {.level = READ_EVENTUAL,
                                           .node = node,
                                           .database =
                                               view_database_name(client_view(r->gateway), node)};
        client_read(r->gateway, ops_encode(&op, 1), &how, left_us(r), on_answer, r);
    }
    if (databases.n == 0)
        step_after(r, 0, ASSENT_OK);
}

static void read_receipt(void *request)
{
    struct request *r = request;
    if (NOW_US >= r->deadline_us) {
        step_after(r, 0, ASSENT_TIMED_OUT);
    } else if (r->payment->holder != NULL || ids.disaster[ids.disasters].began_us != 0) {
        testbed_after(LOCK_WAIT_US, read_receipt, r);
    } else {
        r->result = r->payment->receipt;
        r->result.receipt.same_body = !r->other_body;
        step_after(r, latency_us(), r->result.status);
    }
}

static void write_keys(void *request)
{
    struct request *r = request;
    const bool commits = r->machine.state == ID_COMMITTING, lost = fault(20);
    const assent_status status = keys_check(r->payment, &r->result.txid, commits);
    r->result.ts = hlc_from_ms(WALL_MS);
    if (status == ASSENT_OK)
        keys_write(r->payment, &r->result, commits);
    step_after(r, lost ? left_us(r) : latency_us(), lost ? ASSENT_UNKNOWN : status);
}

static void on_result(struct call *call)
{
    struct request *r = call->arg;
    r->result.ts = call->pursuit.commit_ts;
    r->result.attempt.finished = true;
    r->result.attempt.is_final = call->pursuit.cause.kind == ABORT_FINAL;
    r->result.attempt.lacks_branch = call->pursuit.status == ASSENT_SQL_FAILED;
    r->result.attempt.lacks_quorum =
        call->pursuit.status == ASSENT_UNREACHABLE && call->pursuit.culprit == 0;
    if (call->pursuit.status == ASSENT_OK)
        ask(r, r->result.databases, r->result.txid);
    else
        step_after(r, 0, call->pursuit.status);
}

/* The faults must leave some of a payment's attempts for the time after them. */
static void commit(struct request *r)
{
    struct payment *p = r->payment;
    application_owner(r->gateway);
    if (is_outdated(r)) {
        r->result.attempt.is_final = true;
        step_after(r, 0, ASSENT_MAP_CHANGED);
    } else if (p->attempts >= (r->last ? ATTEMPTS : ATTEMPTS - 3) && !has(CALM)) {
        step_after(r, SECOND_US / 4, ASSENT_NOT_SENT);
    } else if (p->branch == NULL && fault(8)) {
        r->result.attempt.overload = (struct overload){BOTTLENECK_ROW, 1, 1, one_in(2)};
        step_after(r, latency_us(), ASSENT_OVERLOADED);
    } else {
        struct attempt *a = application_attempt(p->branch);
        p->attempts++;
        a->payment = p;
        a->marked = p->branch != NULL;
        a->body = body_of(r);
        a->timeout_us = left_us(r);
        application_add(a, SHOP, PLAIN, p->id, p->in_shop);
        if (p->branch == NULL)
            application_add(a, LEDGER, PLAIN, p->id, true);
        application_send(a, r->gateway, on_result, r);
        r->result.txid = a->txid;
        r->result.databases = keys_databases(p, a->participants.id[LEDGER]);
    }
}

static void on_history(struct call *call)
{
    struct request *r = call->arg;
    struct blob *history = keys_history(call->order.history);
    r->result = (struct id_result){
        .status = call->order.status, .map = call->order.number, .history = blob_bytes(history)};
    gateway_step(r);
    blob_unref(history);
}

static void act(struct request *r)
{
    const struct id_machine *m = &r->machine;
    const struct participants both = {2, {SHOP_NODE, FIRST_OWNER}};
    r->deadline_us = NOW_US + id_timeout_ms(m, NOW_US) * UINT64_C(1000);
    if (m->state == ID_COMMITTING && r->payment->in_ledger) {
        commit(r);
    } else if (m->state == ID_COMMITTING || m->state == ID_ABORTING) {
        r->result.txid = txid_make(WALL_MS, 1, below(UINT64_MAX));
        testbed_after(latency_us(), write_keys, r);
    } else if (m->state == ID_READING) {
        testbed_after(latency_us(), read_receipt, r);
    } else if (m->state == ID_FETCHING) {
        client_order(r->gateway, NULL, client_view(r->gateway), left_us(r), on_history, r);
    } else if (m->state == ID_INQUIRING) {
        ask(r, m->request.verb == ID_PUT ? keys_databases(r->payment, FIRST_OWNER) : both,
            (struct txid){0});
    } else if (m->state == ID_CONFIRMING) {
        ask(r, m->facts.parts, m->facts.txid);
    } else {
        step_after(r, m->pause_us, ASSENT_OK);
    }
}

static void check_block(struct request *r)
{
    const struct id_machine *m = &r->machine;
    if (!m->request.has_branch || r->result.of != ID_COMMITTING || r->result.status == ASSENT_OK)
        return;
    require(r->failed_us == 0 || m->failure != ASSENT_SQL_FAILED, NULL,
            "a block is told that a branch is missing, and not why");
    require(r->failed_us == 0 || NOW_US < r->failed_us + PATIENCE_US || m->block.is_final ||
                !assent_retryable(m->failure),
            NULL, "a block that keeps failing is repeated with its rows locked");
    r->failed_us = r->failed_us == 0 ? NOW_US : r->failed_us;
}

void gateway_step(void *request)
{
    struct request *r = request;
    struct id_machine *m = &r->machine;
    const struct map *map = client_view(r->gateway)->map;
    const struct id_context now = {NOW_US,           WALL_MS,
                                   &ids.cluster,     map->number,
                                   map->made_ms,     &ids.losses[r->gateway - world.client],
                                   .stopping = false};
    r->result.of = m->state;
    id_step(m, &now, &r->result);
    check_block(r);
    require(m->state != ID_DONE || m->overload.at != BOTTLENECK_GATEWAY || ids.disasters > 0 ||
                m->request.may_have_copies || r->result.status != ASSENT_NOT_FOUND ||
                (m->answer == ID_TURNED_AWAY && m->retry.overload.at == BOTTLENECK_GATEWAY),
            NULL, "a busy gateway finds no receipt, but does not answer with its refusal");
    require(r->result.of != ID_NEW || m->state != ID_READING || !m->request.has_branch ||
                m->request.may_have_copies || ids.disasters > 0,
            NULL, "a block keeps its rows locked while the gateway reads its receipt");
    sim_say(&rig.sim, "%s: id %d, verb %d: %s in state %d leads to state %d, answer %d, verdict %d",
            r->gateway->end.name, r->payment->id, m->request.verb,
            assent_status_name(r->result.status), r->result.of, m->state, m->answer,
            m->verdict.kind);
    r->result = (struct id_result){0};
    if (m->state == ID_DONE)
        callers_hear(r);
    else if (!fault(80)) /* Otherwise the gateway dies. */
        act(r);
}
