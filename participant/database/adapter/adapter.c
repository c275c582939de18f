#include "participant/database/adapter/part.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "lib/wire/ops_codec.h"

struct adapter *adapter_new(const struct adapter_config *config, const struct adapter_host *host)
{
    struct adapter *l = xcalloc(1, sizeof *l);
    l->config = *config;
    l->kind = config->dialect == SQL_SERVICE ? &kind_service : &kind_database;
    l->host = *host;
    l->floor = config->floor;
    l->survey_timer.kind = TIMER_SURVEY;
    l->lingering_timer.kind = TIMER_LINGERING;
    l->breaker.timer.kind = TIMER_BREAKER;
    l->holds.timer.kind = TIMER_HOLD;
    effects_init(&l->breaker.deferred);
    l->successor.timer.kind = TIMER_SUCCESSOR;
    effects_init(&l->successor.deferred);
    l->ownership.timer.kind = TIMER_REPORT;
    l->ownership.term = config->standby ? 0 : FIRST_TERM;
    effects_init(&l->asked);
    effects_init(&l->lingering);
    timers_init(&l->timers);
    places_start(l);
    TAILQ_INIT(&l->decided);
    TAILQ_INIT(&l->ids.recalls);
    l->witnesses.stored_ms = l->witnesses.storing_ms = UINT64_MAX;
    if (l->kind->restore != NULL)
        l->intent = xcalloc(SQL_PARTS_MAX, sizeof *l->intent);
    return l;
}

void adapter_free(struct adapter *l)
{
    if (l == NULL)
        return;
    for (struct part *p = l->parts; p != NULL; p = p->hh.next)
        turns_drop(l, p);
    while (l->parts != NULL)
        part_remove(l, l->parts);
    effects_free(&l->breaker.deferred);
    effects_free(&l->successor.deferred);
    writer_free(&l->fence.gtids);
    effects_free(&l->asked);
    survey_free(l);
    ids_free(l);
    free(l->witnesses.witness);
    effects_free(&l->lingering);
    blob_unref(l->noted);
    blob_unref(l->ownership.notes);
    free(l->diverged);
    free(l->intent);
    free(l);
}

bool adapter_restore(struct adapter *l, const struct record *record)
{
    if (record->kind == RECORD_PREPARED)
        return part_restore(l, record);
    if (record->kind == RECORD_ROLLBACK)
        return rollback_decode(blob_bytes(record->body), &l->rollback);
    if (record->kind != RECORD_DATABASE)
        return true;
    if (record_id_number(&record->txid) == NOTE_DIVERGED)
        return diverged_restore(l, blob_bytes(record->body));
    if (record_id_number(&record->txid) == NOTE_WITNESSES)
        return witnesses_restore(l, blob_bytes(record->body));
    if (record_id_number(&record->txid) == NOTE_FENCE)
        return fence_restore(l, blob_bytes(record->body));
    if (record_id_number(&record->txid) == NOTE_OWNERSHIP)
        return ownership_restore(l, blob_bytes(record->body));
    if (record_id_number(&record->txid) == NOTE_BLIND) {
        struct reader r = reader_of(blob_bytes(record->body));
        l->ids.blind_noted_ms = reader_u64(&r);
        l->ids.logged_ms = reader_u64(&r);
        return reader_done(&r);
    }
    if (record_id_number(&record->txid) >= NOTE_INTENTS)
        return l->kind->restore != NULL && l->kind->restore(l, record);
    l->noted = blob_ref(record->body);
    return true;
}

void adapter_tell_core(struct adapter *l, struct event e)
{
    e.now_us = l->now_us;
    e.wall_ms = l->wall_ms;
    l->host.step(l->host.arg, &e, &l->asked);
}

void adapter_answer(struct adapter *l, struct asker asker, assent_status status, const char *detail)
{
    struct msg *m = msg_new(MSG_READ_RESULT, NULL);
    m->read_result.request = asker.request;
    m->read_result.status = status;
    m->read_result.detail = detail == NULL ? NULL : blob_new(bytes_of_text(detail));
    effect_send(l->effects, asker.from, m);
}

void adapter_answer_results(struct adapter *l, struct asker asker, struct blob *results)
{
    struct msg *m = msg_new(MSG_READ_RESULT, NULL);
    m->read_result.request = asker.request;
    m->read_result.results = results;
    effect_send(l->effects, asker.from, m);
}

/* ---- events: each function says whether the event was the adapter's alone ---- */

static bool is_own_read(const struct adapter *l, const struct op *op)
{
    return op->kind < 64 && (l->kind->reads >> op->kind & 1) != 0 &&
           (op->kind == OP_UNCONFIRMED || op->kind == OP_POINT || op->value.len == TXID_BYTES);
}

static void answer_read(struct adapter *l, const struct op *op, struct asker asker)
{
    struct txid txid = {0};
    if (op->kind == OP_POINT) {
        hold_asked(l, op->value, asker);
        return;
    }
    asker.id = sql_id_of(op->key);
    if (op->kind != OP_UNCONFIRMED)
        memcpy(txid.b, op->value.data, TXID_BYTES);
    if (op->kind == OP_MENDED)
        diverged_mended(l, &txid, asker);
    else if (op->kind == OP_ABANDON)
        service_abandon(l, &txid, asker);
    else if (op->kind == OP_UNCONFIRMED)
        service_list(l, asker);
    else if (*asker.id.hash != '\0' && !txid_valid(&txid))
        ids_asked(l, &txid, asker);
    else
        finish_asked(l, &txid, asker);
}

static bool on_read(struct adapter *l, const struct event *e)
{
    struct ops ops;
    char why[DETAIL_BYTES_MAX];
    const struct asker asker = {.from = e->from, .request = e->msg->read.request};
    const bool own = ops_decode(e->msg->read.ops, &ops, why, sizeof why) == ASSENT_OK &&
                     ops.n == 1 && is_own_read(l, ops.op);
    if (own && !l->confirmed)
        adapter_answer(
            l, asker, ASSENT_PENDING,
            "this participant has not reached a majority of the coordinators since it started");
    else if (own && !is_owner(l) && ops.op->kind != OP_MENDED)
        adapter_answer(l, asker, ASSENT_MAP_CHANGED, NOT_THE_OWNER);
    else if (own)
        answer_read(l, ops.op, asker);
    ops_free(&ops);
    return own;
}

static bool on_message(struct adapter *l, const struct event *e)
{
    if (e->msg->type == MSG_DECIDE && e->msg->decide.outcome.kind == OUTCOME_ABORTED) {
        struct part *p = part_find(l, &e->msg->head.txid);
        if (p != NULL)
            part_not_needed(l, p);
        else
            l->early_abort[l->early_aborts++ % EARLY_ABORTS] = e->msg->head.txid;
    }
    if (e->msg->type == MSG_DOUBTS)
        successor_hears(l, e);
    else if (e->msg->type == MSG_NAME_BOUND)
        successor_bound(l, e);
    else if (e->msg->type == MSG_CANDIDATE)
        fitness_hears(l, e->msg);
    else
        return e->msg->type == MSG_READ && on_read(l, e);
    return true;
}

static bool on_stored(struct adapter *l, const struct event *e)
{
    if (e->stored.kind == RECORD_DATABASE) {
        if (record_id_number(&e->stored.txid) == NOTE_DECISIONS)
            finish_noted(l);
        else if (record_id_number(&e->stored.txid) == NOTE_WITNESSES)
            witnesses_noted(l);
        else if (record_id_number(&e->stored.txid) == NOTE_FENCE)
            fence_noted(l);
        else if (record_id_number(&e->stored.txid) >= NOTE_INTENTS)
            intent_stored(l, record_id_number(&e->stored.txid), e->stored.status);
        return true;
    }
    struct part *p = part_find(l, &e->stored.txid);
    if (p != NULL && e->stored.kind == RECORD_PREPARED) {
        /* The core now acts on an abort that it has heard earlier, perhaps before the part existed.
         * A group must release its branches in that case too (D9). */
        l->hears_decision = part_releases(p);
        part_stored(l, p, e);
        return true;
    }
    if (p != NULL && p->state == PART_FINISHED &&
        (e->stored.kind == RECORD_COMMITTED || e->stored.kind == RECORD_ABORTED))
        part_remove(l, p);
    return false;
}

/* If the core looks up the same id, each takes one of the two answers. */
static bool on_loaded(struct adapter *l, const struct event_loaded *loaded)
{
    const struct sql_name name = sql_name_of(l->config.cluster, l->config.self, &loaded->txid);
    struct piece *piece = piece_named(l, &name);
    if (piece == NULL || piece->part->state != PART_LOOKING || !piece->busy)
        return stray_loaded(l, &name, loaded->record);
    adoption_loaded(l, piece, loaded->record);
    return true;
}

static void on_piece(struct adapter *l, struct piece *piece)
{
    struct part *p = piece->part;
    piece->busy = false;
    if (p->state == PART_FINISHING && piece->job->status == ASSENT_OK) {
        finish_piece(l, piece);
        piece_drop_job(piece);
    }
    if (--p->awaited > 0)
        return;
    if (p->state == PART_RUNNING)
        adoption_ran(l, p);
    else if (p->state == PART_RELEASING)
        adoption_released(l, p);
    else
        finish_told(l, p);
}

static void on_job(struct adapter *l, const struct job *job)
{
    struct piece *piece = piece_named(l, &job->name);
    l->kind->job_ended(l, job);
    if (job->connection > l->witnesses.connection)
        l->witnesses.connection = job->connection;
    if (job->kind == JOB_SCAN)
        survey_done(l);
    else if (job->kind == JOB_LOOKUP && !job->branch)
        ids_job_done(l, job);
    else if (piece == NULL)
        stray_told(l, job);
    else if (job->kind == JOB_RUN)
        part_ran(l, piece->part);
    else
        on_piece(l, piece);
}

static void on_timer(struct adapter *l, const struct timer *timer)
{
    struct part *p = timer->owner;
    if (timer->kind == TIMER_PART && (p->group || !p->aborted) && p->state == PART_RUNNING &&
        !p->job->branch && part_has_time(l, p))
        return;
    if (timer->kind == TIMER_LINGERING)
        witnesses_note(l);
    if (timer->kind == TIMER_SURVEY)
        survey_timer(l);
    else if (timer->kind == TIMER_RECALL)
        ids_timer(l, timer->owner);
    else if (timer->kind == TIMER_LINGERING)
        finish_release(l);
    else if (timer->kind == TIMER_STRAY)
        stray_timer(l, timer->owner);
    else if (timer->kind == TIMER_BREAKER)
        breaker_release(l);
    else if (timer->kind == TIMER_HOLD)
        hold_expire(l, l->now_us);
    else if (timer->kind == TIMER_SUCCESSOR)
        successor_review(l);
    else if (timer->kind == TIMER_EXTRA_SLOT)
        places_lend_extra(l);
    else if (timer->kind == TIMER_REPORT)
        fitness_report(l);
    else if (p->state == PART_QUEUED)
        turns_timer(l, p);
    else if (p->state == PART_WAITING)
        places_timer(l, p);
    else if (p->state == PART_AWAITING)
        l->kind->resume(l, p);
    else if (!part_cut(l, p))
        finish_tell(l, p);
}

static bool on_event(struct adapter *l, const struct event *e)
{
    struct job *job;
    struct timer *timer;
    switch (e->kind) {
    case EVENT_MESSAGE:
        return on_message(l, e);
    case EVENT_STORED:
        return on_stored(l, e);
    case EVENT_LOADED:
        return ids_loaded(l, &e->loaded) || on_loaded(l, &e->loaded);
    case EVENT_PEER_UP:
        node_set_put(&l->successor.released, e->peer.node,
                     (e->peer.understands & UNDERSTANDS_NAMES) == 0);
        return false;
    case EVENT_PEER_CLOCK:
        l->ids.epoch_ms = l->wall_ms + (uint64_t)e->peer.clock_ahead_ms - l->now_us / 1000;
        return false;
    case EVENT_TICK:
        while ((job = l->host.done(l->host.arg)) != NULL)
            on_job(l, job);
        while ((timer = timers_pop(&l->timers, l->now_us)) != NULL)
            on_timer(l, timer);
        return false;
    default:
        return false;
    }
}

/* ---- effects ---- */

static void on_effect(struct adapter *l, struct effect *effect)
{
    enum record_kind kind = effect->kind == EFFECT_PERSIST ? effect->record.kind : 0;
    bool decides = kind == RECORD_COMMITTED || kind == RECORD_ABORTED;
    struct part *p = decides ? part_find(l, &effect->record.txid) : NULL;
    if (kind == RECORD_WATERMARK)
        l->floor = effect->record.ts;
    if (effect->kind == EFFECT_SEND && effect->msg->type == MSG_VOTE && l->kind->inform != NULL)
        l->kind->inform(l, effect->msg);
    if (effect->kind == EFFECT_PREPARE)
        part_prepare(l, effect);
    else if (p != NULL && p->state == PART_PREPARED)
        finish_decided(l, p, effect);
    else
        TAILQ_INSERT_TAIL(l->effects, effect, link);
    if (kind == RECORD_MAP_CHOSEN)
        ownership_follow(l);
}

static void take_effects(struct adapter *l)
{
    struct effect *effect;
    while ((effect = TAILQ_FIRST(&l->asked)) != NULL) {
        TAILQ_REMOVE(&l->asked, effect, link);
        on_effect(l, effect);
    }
}

static void step_ends(struct adapter *l)
{
    do
        take_effects(l);
    while (places_advance(l));
    finish_note(l);
    l->effects = NULL;
}

void adapter_start(struct adapter *l, uint32_t branch_timeout_ms, uint64_t now_us, uint64_t wall_ms,
                   struct effects *effects)
{
    l->branch_timeout_ms = branch_timeout_ms;
    l->now_us = now_us;
    l->wall_ms = wall_ms;
    l->effects = effects;
    TAILQ_CONCAT(&l->asked, effects, link);
    l->has_new_log = l->ids.blind_noted_ms == 0 && l->config.floor == 0;
    ids_start(l);
    ownership_follow(l);
    take_effects(l);
    finish_restored(l);
    if (l->kind->start != NULL)
        l->kind->start(l);
    step_ends(l);
}

void adapter_step(struct adapter *l, const struct event *e, struct effects *effects)
{
    l->now_us = e->now_us;
    l->wall_ms = e->wall_ms;
    l->effects = effects;
    l->hears_decision = e->kind == EVENT_MESSAGE && e->msg->type == MSG_DECIDE;
    if (!l->confirmed && !e->unconfirmed && l->kind->confirmed != NULL)
        l->kind->confirmed(l);
    l->confirmed = !e->unconfirmed;
    if (!on_event(l, e))
        adapter_tell_core(l, *e);
    step_ends(l);
}

uint64_t adapter_deadline(const struct adapter *l)
{
    return timers_next(&l->timers);
}

/* ---- status ---- */

void adapter_warning(struct writer *text, int *n, const char *format, ...)
{
    char line[3 * DETAIL_BYTES_MAX];
    va_list args;
    int at = snprintf(line, sizeof line, "database_warning.%d ", (*n)++);
    va_start(args, format);
    vsnprintf(line + at, sizeof line - (size_t)at, format, args);
    va_end(args);
    if (text->len + strlen(line) >= STATUS_BYTES)
        return;
    writer_raw(text, line, strlen(line));
    writer_u8(text, '\n');
}

void adapter_status(const struct adapter *l, struct writer *text)
{
    const struct recent_sum server = recent_total(&l->votes.server, l->now_us);
    writer_format(text,
                  "own_votes %" PRIu64 "\nown_votes_server_us %" PRIu64
                  "\nown_votes_sync_us %" PRIu64 "\n",
                  server.n, server.us, recent_total(&l->votes.sync, l->now_us).us);
    writer_format(text, "breaker_open %d\nbreaker_refused %" PRIu64 "\n", breaker_is_open(l),
                  l->breaker.refused);
    refusals_status(&l->refusals, "bottleneck", l->now_us, text);
    l->kind->status(l, text);
}
