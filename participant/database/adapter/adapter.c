#include "participant/database/adapter/adapter.h"

#include "lib/protocol/inquest.h"
#include "lib/wire/ops_codec.h"
#include "participant/database/adapter/evidence/brief_rows.h"
#include "participant/database/adapter/evidence/id_horizon.h"
#include "participant/database/adapter/evidence/idempotency.h"
#include "participant/database/adapter/evidence/lost_commits.h"
#include "participant/database/adapter/protocol/branch_lookup.h"
#include "participant/database/adapter/protocol/consistent_point.h"
#include "participant/database/adapter/protocol/database.h"
#include "participant/database/adapter/protocol/first_phase.h"
#include "participant/database/adapter/protocol/inquiry.h"
#include "participant/database/adapter/protocol/lifecycle.h"
#include "participant/database/adapter/protocol/second_phase.h"
#include "participant/database/adapter/protocol/service.h"
#include "participant/database/adapter/protocol/wait_graph.h"
#include "participant/database/adapter/queues/breaker.h"
#include "participant/database/adapter/queues/commit_order.h"
#include "participant/database/adapter/queues/row_queue.h"
#include "participant/database/adapter/queues/slot_queue.h"
#include "participant/database/adapter/queues/vote_barrier.h"
#include "participant/database/adapter/queues/voting.h"
#include "participant/database/adapter/recovery/audit.h"
#include "participant/database/adapter/recovery/drain.h"
#include "participant/database/adapter/recovery/name_query.h"
#include "participant/database/adapter/recovery/orphans.h"
#include "participant/database/adapter/recovery/recovery_scan.h"
#include "participant/database/adapter/recovery/standby_health.h"
#include "participant/database/adapter/recovery/successor.h"
#include "participant/database/adapter/recovery/takeover.h"
#include "participant/database/adapter/state/journal.h"
#include "participant/database/adapter/state/log_batch.h"
#include "participant/database/adapter/state/ownership.h"
#include "participant/database/adapter/state/scan_schedule.h"
#include "participant/database/adapter/state/transaction.h"

#define DECLARE(name)  extern const struct module name##_module;
#define ADDRESS(name)  &name##_module,
#define ALLOCATE(name) a->name = xcalloc(1, name##_module.size);
#define RELEASE(name)  free(a->name);
ADAPTER_MODULES(DECLARE)
static const struct module *const modules[] = {ADAPTER_MODULES(ADDRESS) NULL};

struct adapter *adapter_new(const struct adapter_config *config, const struct adapter_host *host)
{
    struct adapter *a = xcalloc(1, sizeof *a);
    a->config = *config;
    a->host = *host;
    a->ops = config->dialect == SQL_SERVICE ? &service_ops : &database_ops;
    a->traits = &a->ops->traits;
    a->watermark = config->floor;
    effects_init(&a->from_core);
    timers_init(&a->timers);
    ADAPTER_MODULES(ALLOCATE)
    for (int i = 0; modules[i] != NULL; i++)
        if (modules[i]->init != NULL)
            modules[i]->init(a);
    return a;
}

void adapter_free(struct adapter *a)
{
    if (a == NULL)
        return;
    second_phase_free(a);
    EACH_TRANSACTION (t, a)
        row_queue_forget(a, t);
    while (transactions_first(a) != NULL)
        lifecycle_end(a, transactions_first(a));
    breaker_release(a);
    successor_release(a);
    effects_free(&a->from_core);
    effects_free(log_batch_records(a));
    for (int i = 0; modules[i] != NULL; i++)
        if (modules[i]->destroy != NULL)
            modules[i]->destroy(a);
    ADAPTER_MODULES(RELEASE)
    free(a);
}

bool adapter_restore(struct adapter *a, const struct record *record)
{
    const struct bytes body = blob_bytes(record->body);
    if (record->kind == RECORD_PREPARED)
        return first_phase_restore(a, record);
    if (record->kind == RECORD_ROLLBACK)
        return rollback_decode(body, &a->rollback);
    if (record->kind != RECORD_DATABASE)
        return true;
    const uint32_t id = record_id_number(&record->txid);
    for (int i = 0; modules[i] != NULL; i++)
        if (modules[i]->note == id && modules[i]->restore != NULL)
            return modules[i]->restore(a, body);
    return id < NOTE_INTENTS || (a->ops->restore != NULL && a->ops->restore(a, record));
}

/* ---- Events. A function returns true if the core must not get the event. ---- */

static bool is_own_read(const struct adapter *a, const struct op *op)
{
    return op->kind < 64 && (a->ops->reads >> op->kind & 1) != 0 &&
           (op->kind == OP_UNCONFIRMED || op->kind == OP_POINT || op->kind == OP_WAITS ||
            op->value.len == TXID_BYTES);
}

static void answer_read(struct adapter *a, const struct op *op, struct asker *asker)
{
    struct txid txid = {0};
    if (op->kind == OP_POINT) {
        consistent_point_request(a, op->value, asker);
        return;
    }
    asker->id = sql_id_of(op->key);
    if (op->kind != OP_UNCONFIRMED)
        memcpy(txid.b, op->value.data, TXID_BYTES);
    if (op->kind == OP_MENDED)
        inquiry_acknowledge(a, &txid, asker);
    else if (op->kind == OP_ABANDON)
        service_abandon(a, &txid, asker);
    else if (op->kind == OP_UNCONFIRMED)
        service_list(a, asker);
    else if (sql_is_branch(&txid))
        context_answer(a, asker, branch_lookup_fate(a, &txid), NULL);
    else if (*asker->id.hash != '\0' && !txid_valid(&txid))
        inquiry_id(a, asker);
    else
        inquiry_commit(a, &txid, asker);
}

static void give_up_lease(struct adapter *a)
{
    standby_health_leave(a);
    orphans_limit_rollbacks(a);
    EACH_TRANSACTION (t, a)
        EACH_PIECE (piece, t)
            ownership_limit_rollback(a, piece->job);
}

/* The owner cannot take its lease back in this term, so it needs a successor first. */
static void hand_over(struct adapter *a, const struct asker *asker)
{
    if (ownership_is_owner(a) && !standby_health_has_fit_standby(a)) {
        context_answer(a, asker, ASSENT_NOT_FOUND, "no standby can take over");
        return;
    }
    if (ownership_is_owner(a))
        give_up_lease(a);
    context_answer(a, asker, ASSENT_OK, NULL);
}

static bool on_read(struct adapter *a, const struct event *e)
{
    struct ops ops;
    char why[DETAIL_BYTES_MAX];
    struct asker asker = {.from = e->from, .request = e->msg->read.request};
    const bool own = ops_decode(e->msg->read.ops, &ops, why, sizeof why) == ASSENT_OK &&
                     ops.n == 1 && is_own_read(a, ops.op);
    if (own && !a->confirmed)
        context_answer(
            a, &asker, ASSENT_PENDING,
            "this participant has not reached a majority of the coordinators since it started");
    else if (own && ops.op->kind == OP_HAND_OVER)
        hand_over(a, &asker);
    else if (own && !ownership_is_owner(a) && ops.op->kind != OP_MENDED)
        context_answer(a, &asker, ASSENT_MAP_CHANGED, NOT_THE_OWNER);
    else if (own && ops.op->kind == OP_WAITS)
        wait_graph_report(a, ops.op->value, e->client, &asker);
    else if (own)
        answer_read(a, ops.op, &asker);
    ops_free(&ops);
    return own;
}

/* Returns whether the transaction's commit was waiting for another database. */
static bool end_order_wait(struct adapter *a, const struct txid *txid)
{
    struct transaction *t = transactions_find(a, txid);
    return t != NULL ? second_phase_may_commit(a, t) : orphans_may_commit(a, txid);
}

static void on_applied(struct adapter *a, const struct event *e)
{
    struct applied body;
    if (!applied_decode(blob_bytes(e->msg->members.body), &body))
        return;
    if (body.step != APPLIED_DONE)
        inquiry_order(a, &body, e->from.node);
    else
        end_order_wait(a, &body.txid);
}

/* The core takes the order unless the transaction has committed, and only waits (D11). */
static bool on_force(struct adapter *a, const struct event *e)
{
    struct txid txid;
    struct outcome outcome;
    if (!force_decode(blob_bytes(e->msg->doubt_ask.body), &txid, &outcome) ||
        outcome.kind != OUTCOME_COMMITTED)
        return false;
    const struct transaction *t = transactions_find(a, &txid);
    if ((t != NULL && t->outcome.kind != OUTCOME_COMMITTED) || !end_order_wait(a, &txid))
        return false;
    inquest_say(a->effects, e, ASSENT_OK, NULL);
    return true;
}

static bool on_message(struct adapter *a, const struct event *e)
{
    switch (e->msg->type) {
    case MSG_DECIDE:
        if (e->msg->decide.outcome.kind == OUTCOME_ABORTED)
            first_phase_aborted(a, &e->msg->head.txid, e->msg->decide.outcome.reason);
        return false;
    case MSG_UNCONFIRMED:
        audit_hear_list(a, e);
        return true;
    case MSG_DOUBTS:
        audit_hear_name(a, e);
        if (orphans_hear(a, e))
            successor_review(a);
        return true;
    case MSG_NAME_BOUND:
        name_query_bound(a, e);
        return true;
    case MSG_APPLIED:
        on_applied(a, e);
        return true;
    case MSG_FORCE:
        return on_force(a, e);
    case MSG_CANDIDATE:
        standby_health_hear(a, e->msg);
        successor_release(a);
        return true;
    default:
        return e->msg->type == MSG_READ && on_read(a, e);
    }
}

static bool on_stored(struct adapter *a, const struct event *e)
{
    if (e->stored.kind == RECORD_DATABASE) {
        const uint32_t id = record_id_number(&e->stored.txid);
        for (int i = 0; modules[i] != NULL; i++)
            if (modules[i]->note == id && modules[i]->stored != NULL)
                modules[i]->stored(a);
        if (id >= NOTE_INTENTS)
            first_phase_intent_stored(a, id, e->stored.status);
        return true;
    }
    struct transaction *t = transactions_find(a, &e->stored.txid);
    if (t != NULL && e->stored.kind == RECORD_PREPARED) {
        if (!voting_stored(a, t, e)) {
            transaction_note_abort(t, e->stored.status);
            second_phase_unvoted(a, t);
        }
        return true;
    }
    if (t != NULL && t->state == TXN_FINISHED &&
        (e->stored.kind == RECORD_COMMITTED || e->stored.kind == RECORD_ABORTED))
        lifecycle_end(a, t);
    return false;
}

static void on_id_result(struct adapter *a, struct id_result result)
{
    if (result.checked != NULL)
        first_phase_vote(a, result.checked);
    else if (result.found != NULL)
        inquiry_looked_up(a, &result.question, result.found);
}

/* If the core looks up the same id, each takes one of the two answers. */
static bool on_loaded(struct adapter *a, const struct event_loaded *loaded)
{
    const struct sql_name name = context_name(a, &loaded->txid);
    struct piece *piece = transactions_piece_with_id(a, &loaded->txid);
    struct id_result result;
    if (idempotency_loaded(a, loaded, &result))
        on_id_result(a, result);
    else if (piece != NULL && piece->transaction->state == TXN_LOOKING && piece->busy)
        first_phase_loaded(a, piece, loaded->record);
    else
        return orphans_loaded(a, &name, loaded->record);
    return true;
}

static void on_job(struct adapter *a, struct job *job)
{
    if (job->kind == JOB_SAMPLE) { /* Its failure says nothing about the server's health. */
        wait_graph_sampled(a);
        return;
    }
    struct piece *piece = transactions_piece(a, &job->name);
    a->ops->job_ended(a, job);
    ownership_job_ended(a, job);
    if (job->kind == JOB_SCAN && job_scan(job)->abandoned) {
        scan_schedule_discard(a);
    } else if (job->kind == JOB_SCAN) {
        if (job->status == ASSENT_OK)
            wait_graph_try_sample(a);
        recovery_scan_ended(a, job);
    } else if (job->kind == JOB_LOOKUP && !job->branch) {
        on_id_result(a, idempotency_job_ended(a, job));
    } else if (piece == NULL) {
        orphans_job_ended(a, job);
        successor_review(a);
    } else if (piece->transaction->state == TXN_RUNNING) {
        first_phase_job_ended(a, piece);
    } else {
        second_phase_job_ended(a, piece);
    }
}

static void on_timer(struct adapter *a, const struct timer *timer)
{
    struct transaction *t = timer->owner;
    switch ((enum adapter_timer)timer->kind) {
    case TIMER_TRANSACTION:
        (t->state < TXN_PREPARED ? first_phase_timer : second_phase_timer)(a, t);
        break;
    case TIMER_JOB:
        a->host.cut(timer->owner);
        break;
    case TIMER_SCAN:
        recovery_scan_begin(a);
        break;
    case TIMER_LOG_BATCH:
        lost_commits_store(a);
        log_batch_flush(a);
        break;
    case TIMER_BREAKER:
        breaker_release(a);
        break;
    case TIMER_HOLD:
        vote_barrier_expire(a, a->now_us);
        break;
    case TIMER_SUCCESSOR:
        successor_review(a);
        break;
    case TIMER_EXTRA_SLOT:
        first_phase_dequeued(a, slot_queue_lend_extra(a));
        break;
    case TIMER_REPORT:
        standby_health_report(a);
        break;
    case TIMER_SAMPLE:
        wait_graph_sample(a);
        break;
    }
}

static bool on_event(struct adapter *a, const struct event *e)
{
    struct job *job;
    struct timer *timer;
    switch (e->kind) {
    case EVENT_MESSAGE:
        return on_message(a, e);
    case EVENT_STORED:
        return on_stored(a, e);
    case EVENT_LOADED:
        return on_loaded(a, &e->loaded);
    case EVENT_PEER_CLOCK:
        idempotency_hear_clock(a, e->peer.clock_ahead_ms);
        return false;
    case EVENT_TICK:
        while ((job = a->host.done()) != NULL)
            on_job(a, job);
        while ((timer = timers_pop(&a->timers, a->now_us)) != NULL)
            on_timer(a, timer);
        return false;
    default:
        return false;
    }
}

/* ---- The core's effects. second_phase_decided() explains `heard`. ---- */

static void on_effect(struct adapter *a, struct effect *effect, bool heard)
{
    const enum record_kind kind = effect->kind == EFFECT_PERSIST ? effect->record.kind : 0;
    const bool decides = kind == RECORD_COMMITTED || kind == RECORD_ABORTED;
    struct transaction *t =
        decides || kind == RECORD_FORCED ? transactions_find(a, &effect->record.txid) : NULL;
    if (t != NULL && kind == RECORD_FORCED) /* The operator wants its locks to be released. */
        second_phase_may_commit(a, t);
    if (kind == RECORD_WATERMARK)
        a->watermark = effect->record.ts;
    if (effect->kind == EFFECT_SEND && effect->msg->type == MSG_VOTE && a->ops->inform != NULL)
        a->ops->inform(a, effect->msg);
    if (effect->kind == EFFECT_PREPARE) {
        scan_schedule_note_work(a);
        first_phase_prepare(a, effect);
    } else if (t != NULL && decides && t->state == TXN_PREPARED) {
        if (a->ops->decided != NULL)
            a->ops->decided(a, effect);
        second_phase_decided(a, t, effect, heard);
    } else {
        TAILQ_INSERT_TAIL(a->effects, effect, link);
    }
    if (kind == RECORD_MAP_CHOSEN) {
        scan_schedule_wake(a);
        takeover_follow_map(a);
        drain_follow_map(a);
    }
}

static void take_effects(struct adapter *a, bool heard)
{
    struct effect *effect;
    while ((effect = TAILQ_FIRST(&a->from_core)) != NULL) {
        TAILQ_REMOVE(&a->from_core, effect, link);
        on_effect(a, effect, heard);
    }
}

static void step_ends(struct adapter *a, bool heard)
{
    do
        take_effects(a, heard);
    while (first_phase_dequeued(a, slot_queue_advance(a)));
    second_phase_store(a);
    a->effects = NULL;
}

void adapter_start(struct adapter *a, uint32_t branch_timeout_ms, uint64_t now_us, uint64_t wall_ms,
                   struct effects *effects)
{
    a->branch_timeout_ms = branch_timeout_ms;
    a->now_us = now_us;
    a->wall_ms = wall_ms;
    a->effects = effects;
    TAILQ_CONCAT(&a->from_core, effects, link);
    a->has_new_log = id_horizon_start(a) && a->config.floor == 0;
    idempotency_start(a);
    brief_rows_start(a);
    takeover_follow_map(a);
    take_effects(a, false);
    second_phase_start(a);
    if (a->ops->start != NULL)
        a->ops->start(a);
    step_ends(a, false);
}

/* Once a PREPARED record is durable, the core acts on an abort that it has heard earlier. A group
 * must release its branches in that case too (D9). */
static bool brings_decision(const struct adapter *a, const struct event *e)
{
    if (e->kind != EVENT_STORED || e->stored.kind != RECORD_PREPARED)
        return e->kind == EVENT_MESSAGE && e->msg->type == MSG_DECIDE;
    const struct transaction *t = transactions_find(a, &e->stored.txid);
    return t != NULL && t->group && transaction_releases(t);
}

void adapter_step(struct adapter *a, const struct event *e, struct effects *effects)
{
    a->now_us = e->now_us;
    a->wall_ms = e->wall_ms;
    a->effects = effects;
    const bool heard = brings_decision(a, e);
    if (!a->confirmed && !e->unconfirmed)
        a->ops->confirmed(a);
    a->confirmed = !e->unconfirmed;
    if (!on_event(a, e))
        context_tell_core(a, *e);
    step_ends(a, heard);
}

uint64_t adapter_deadline(const struct adapter *a)
{
    return timers_next(&a->timers);
}

void adapter_stop(struct adapter *a)
{
    standby_health_stop(a);
    give_up_lease(a);
}

bool adapter_has_handed_over(const struct adapter *a)
{
    return standby_health_has_left(a);
}

bool adapter_is_drained(const struct adapter *a)
{
    return drain_is_complete(a);
}

struct proof adapter_journal_key(const struct adapter *a, hlc_ts prepare_ts)
{
    return journal_row(a, prepare_ts);
}

const struct txid *adapter_txid_of(struct adapter *a, const struct sql_name *name)
{
    const struct piece *piece = transactions_piece(a, name);
    return piece == NULL ? NULL : &piece->transaction->head.txid;
}

void adapter_sample(struct adapter *a)
{
    wait_graph_want_sample(a);
}

void adapter_inspect(struct adapter *a)
{
    scan_schedule_want_full(a);
}

bool adapter_next_wait(const struct adapter *a, size_t *index, struct activity *out)
{
    return wait_graph_next_wait(a, index, out);
}

void adapter_status(const struct adapter *a, struct writer *text)
{
    struct status status = {.text = text};
    voting_status(a, &status);
    a->ops->status(a, &status);
}
