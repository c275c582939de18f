/* Tells the database a decision until it has taken it. One record lists
 * all parts that are decided and not finished (D2): while it goes to the disk others gather for the
 * next one, and nothing has to be taken off the disk again. */
#include "participant/database/adapter/part.h"

#include <stdio.h>
#include <sys/param.h>

#include "lib/wire/ops_codec.h"

#define LINGER_US        5000u
#define PAUSE_US         15000u /* before the database is told again */
#define FAILURES_TO_WARN 6u     /* The pause has then reached a second. */
#define PAUSE_US_MAX     30000000u

static void note_first(struct adapter *l, struct part *p)
{
    timer_clear(&l->timers, &p->timer);
    part_move(p, PART_DECIDED);
    p->noted = l->unnoted = true;
}

void finish_decided(struct adapter *l, struct part *p, struct effect *record)
{
    p->held = record;
    if (l->kind->decided != NULL)
        l->kind->decided(l, record);
    if (record->record.kind == RECORD_COMMITTED)
        p->outcome = (struct outcome){OUTCOME_COMMITTED, record->record.ts, ASSENT_OK};
    else
        p->outcome = (struct outcome){OUTCOME_ABORTED, 0,
                                      aborted_record_decode(blob_bytes(record->record.body))};
    TAILQ_INSERT_HEAD(&l->decided, p, decided_link);
    if (p->outcome.kind == OUTCOME_ABORTED)
        ids_release(l, p);
    p->sent = l->witnesses.confirmations;
    if (!l->hears_decision && p->outcome.kind == OUTCOME_COMMITTED)
        hold_expire(l, UINT64_MAX); /* A forced commit has not waited for the other votes. */
    if (!l->hears_decision)
        note_first(l, p);
    else if (p->outcome.kind == OUTCOME_ABORTED && part_releases(p))
        adoption_release(l, p);
    else
        finish_tell(l, p);
    if (MUTANT(SQL_SETTLED_BEFORE_TOLD))
        effect_persist(l->effects, record->record.kind, &p->head.txid, record->record.ts,
                       blob_ref(record->record.body));
}

void finish_note(struct adapter *l)
{
    const struct txid id = record_id(NOTE_DECISIONS);
    struct part *p;
    struct writer w = {0};
    if (l->noting || !l->unnoted)
        return;
    TAILQ_FOREACH (p, &l->decided, decided_link) {
        if (p->state == PART_DECIDED)
            part_move(p, PART_NOTING);
        writer_raw(&w, p->head.txid.b, TXID_BYTES);
        writer_u64(&w, p->outcome.commit_ts);
        writer_u16(&w, (uint16_t)p->outcome.reason);
    }
    l->noting = true;
    l->unnoted = false;
    effect_persist(l->effects, RECORD_DATABASE, &id, 0, blob_new(writer_view(&w)));
    writer_free(&w);
    if (MUTANT(SQL_TOLD_BEFORE_DURABLE))
        finish_noted(l);
}

void finish_noted(struct adapter *l)
{
    struct part *p;
    l->noting = false;
    TAILQ_FOREACH (p, &l->decided, decided_link)
        if (p->state == PART_NOTING)
            finish_tell(l, p);
}

void finish_restored(struct adapter *l)
{
    for (struct reader r = reader_of(blob_bytes(l->noted)); r.rest.len > 0 && !r.bad;) {
        struct txid txid;
        struct outcome outcome;
        reader_raw(&r, txid.b, TXID_BYTES);
        outcome.commit_ts = reader_u64(&r);
        outcome.reason = (assent_status)reader_u16(&r);
        outcome.kind = outcome.commit_ts != 0 ? OUTCOME_COMMITTED : OUTCOME_ABORTED;
        const struct part *p = r.bad ? NULL : part_find(l, &txid);
        /* what was forced the core knows by itself, and must not take for the coordinators' word */
        if (p == NULL || p->state != PART_PREPARED)
            continue;
        struct msg *m = msg_new(MSG_DECIDE, &p->head);
        m->decide = (struct msg_decide){outcome, p->participants};
        adapter_tell_core(
            l,
            (struct event){.kind = EVENT_MESSAGE, .from = addr_node(p->head.home.node), .msg = m});
        msg_unref(m);
    }
}

static void submit(struct adapter *l, struct piece *piece, enum job_kind kind)
{
    const struct part *p = piece->part;
    struct job *job = piece->job = job_new(kind, piece->name);
    job->branch = sql_is_branch(&piece->id);
    job->proof = piece->proof;
    if (p->outcome.kind == OUTCOME_COMMITTED && piece->claim != NULL && !piece->has_id_row)
        job_finish(job)->row = sql_id_row(&piece->claim->id, l->config.self, &p->head.txid);
    job_finish(job)->detached = piece->has_id_row;
    if (MUTANT(SQL_BRANCH_WITHOUT_ID_ROW))
        *job_finish(job)->row.entry = '\0';
    job->call.txid = p->head.txid;
    job->call.payload = blob_ref(p->payload);
    job->call.retried = p->failures > 0 || p->restored;
    piece_submit(l, piece);
}

static void finished(struct adapter *l, struct part *p);

void finish_tell(struct adapter *l, struct part *p)
{
    part_move(p, PART_FINISHING);
    if (MUTANT(POINT_HOLDS_COMMITS) && l->holds.n > 0)
        p->not_before_us = l->holds.active[0].until_us;
    if (l->now_us < p->not_before_us && !p->abandoned) {
        timer_set(&l->timers, &p->timer, p->not_before_us);
        return;
    }
    if (!l->kind->has_pool) /* Its calls have a timeout of their own. */
        timer_clear(&l->timers, &p->timer);
    else
        timer_set(&l->timers, &p->timer, l->now_us + JOB_PATIENCE_US);
    if (MUTANT(SQL_FIRST_BRANCH_FINISHES) && p->pieces > 1)
        p->piece[1].prepared = false;
    EACH_PIECE (piece, p)
        if (piece->prepared)
            submit(l, piece, p->outcome.kind == OUTCOME_COMMITTED ? JOB_COMMIT : JOB_ROLLBACK);
    turns_leave(l, p); /* The next statements for its rows can follow in the same message. */
    if (p->awaited == 0)
        finished(l, p);
}

void finish_unvoted(struct adapter *l, struct part *p)
{
    ids_release(l, p);
    if (part_releases(p))
        part_remove(l, p);
    else
        finish_tell(l, p);
}

static void tell_later(struct adapter *l, struct part *p, const struct piece *failed)
{
    const char *why = failed->job->detail;
    char sentence[2 * DETAIL_BYTES_MAX];
    char txid[TXID_TEXT_BYTES];
    const uint32_t doublings = MIN(p->failures, l->kind->pause_doublings);
    timer_set(&l->timers, &p->timer, l->now_us + MIN(PAUSE_US << doublings, PAUSE_US_MAX));
    snprintf(l->unfinished_why, sizeof l->unfinished_why, "%s", why);
    blob_unref(p->failure);
    p->failure = blob_new(bytes_of_text(why));
    snprintf(sentence, sizeof sentence,
             "%s is decided, and the %s is told to apply the outcome until it succeeds: %s",
             p->payload != NULL ? txid_text(&p->head.txid, txid) : failed->name.text, l->kind->noun,
             why);
    if (++p->failures == FAILURES_TO_WARN)
        l->host.warn(l->host.arg, l->kind->unfinished_event, sentence);
    if (p->held != NULL && !p->noted)
        note_first(l, p);
}

void finish_remember(struct adapter *l, const struct part *p, const struct txid *id)
{
    struct blob *nothing = ops_encode(NULL, 0);
    struct prepared_record r = {
        .head = p->head, .participants = p->participants, .ops = blob_bytes(nothing)};
    effect_persist(&l->lingering, RECORD_APPLIED, id, p->outcome.commit_ts,
                   prepared_record_encode(&r));
    blob_unref(nothing);
}

/* A branch's id is no txid, so the log would not know of its commit (D5). It gets an outcome of its
 * own: that of a transaction without operations, kept and forgotten as all others. */
static void remember_branch(struct adapter *l, const struct part *p)
{
    if (MUTANT(SQL_BRANCH_NOT_REMEMBERED))
        return;
    for (uint32_t i = 0; i < p->pieces; i++) {
        finish_remember(l, p, &p->piece[i].id);
        adoption_committed(l, &p->piece[i]);
    }
}

void finish_release(struct adapter *l)
{
    timer_clear(&l->timers, &l->lingering_timer);
    TAILQ_CONCAT(l->effects, &l->lingering, link);
}

void finish_linger(struct adapter *l)
{
    if (!l->lingering_timer.set)
        timer_set(&l->timers, &l->lingering_timer, l->now_us + LINGER_US);
}

/* Nobody waits for the record of a part without guards, and a sync of its own would delay the next
 * transaction's. */
static void linger(struct adapter *l, struct part *p)
{
    finish_linger(l);
    TAILQ_INSERT_TAIL(&l->lingering, p->held, link);
    p->held = NULL;
}

/* D4 */
static bool agrees(const struct adapter *l, const struct piece *piece, enum fate fate)
{
    const struct part *p = piece->part;
    const bool committed = p->outcome.kind == OUTCOME_COMMITTED;
    if (MUTANT(SQL_GONE_IS_DONE))
        return true;
    if (fate != FATE_UNKNOWN)
        return committed == (fate == FATE_COMMITTED);
    if (p->abandoned)
        return false;
    if (p->held == NULL) /* It has not voted, and may never have been prepared. */
        return true;
    return *piece->proof.text == '\0' &&
           (!committed || p->restored || p->failures > 0 || ownership_has_passed(l, p));
}

void finish_piece(struct adapter *l, struct piece *piece)
{
    const struct job *job = piece->job;
    const enum fate fate =
        job == NULL || job->status != ASSENT_OK ? FATE_UNKNOWN : job_finish(job)->fate;
    const bool committed = fate == FATE_COMMITTED && job->kind != JOB_ROLLBACK;
    const bool undone = !agrees(l, piece, fate) && !part_is_discarded(l, piece->part);
    piece->prepared = false;
    if (committed && is_owner(l))
        witnesses_add(l, piece);
    if (undone)
        diverged_add(l, piece, fate);
    EACH_CLAIM (claim, piece->part) {
        if (MUTANT(SQL_GROUP_SHARES_DAMAGE))
            claim->undone |= undone;
        if (piece->claim != NULL && piece->claim != claim)
            continue;
        claim->undone |= undone;
        claim->has_row |=
            committed && (job->branch ? job->journaled : job->proof.kind == PROOF_JOURNAL_ROW);
    }
}

static void finished(struct adapter *l, struct part *p)
{
    fair_queue_leave(&l->places, &p->pass, l->now_us);
    intent_erase(l, p);
    if (p->held == NULL) { /* it had not voted */
        if (p->abandoned)
            diverged_confirm(l, p->abandoner);
        part_remove(l, p);
        return;
    }
    timer_clear(&l->timers, &p->timer);
    TAILQ_REMOVE(&l->decided, p, decided_link);
    part_move(p, PART_FINISHED);
    turns_set_undoing(l, p, false);
    if (p->outcome.kind == OUTCOME_COMMITTED && sql_is_branch(&p->piece[0].id))
        remember_branch(l, p);
    if (p->outcome.kind == OUTCOME_COMMITTED && !part_is_discarded(l, p))
        ids_committed(l, p);
    linger(l, p);
    if (p->abandoned)
        diverged_confirm(l, p->abandoner);
    if (p->guarded || (p->outcome.kind == OUTCOME_ABORTED && part_releases(p)))
        finish_release(l);
    for (uint32_t i = 0; i < p->askers && i < PART_ASKERS_MAX; i++)
        finish_asked(l, &p->head.txid, p->asker[i]);
}

void finish_abandon(struct adapter *l, struct part *p)
{
    finish_piece(l, p->piece);
    finished(l, p);
}

void finish_told(struct adapter *l, struct part *p)
{
    const struct piece *failed = NULL;
    if (MUTANT(SERVICE_NOT_REPEATED))
        p->abandoned = true;
    EACH_PIECE (piece, p)
        if (piece->job != NULL && p->abandoned)
            finish_piece(l, piece);
        else if (piece->job != NULL)
            failed = piece;
    if (failed != NULL)
        tell_later(l, p, failed);
    EACH_PIECE (piece, p)
        piece_drop_job(piece);
    if (failed == NULL)
        finished(l, p);
}

static bool is_unharmed(const struct part *p, const struct sql_id *id)
{
    EACH_CLAIM (claim, p)
        if (strcmp(claim->id.hash, id->hash) == 0)
            return !claim->undone;
    return false;
}

static void await_commit(struct part *p, const struct asker *asker)
{
    if (p->askers < PART_ASKERS_MAX)
        p->asker = xrealloc(p->asker, (p->askers + 1) * sizeof *p->asker);
    p->asker[p->askers++ % PART_ASKERS_MAX] = *asker;
}

static bool may_be_lost(const struct adapter *l, const struct txid *txid)
{
    const struct fence *f = &l->fence;
    return witnesses_may_have_lost(l, txid) || txid_ms(txid) <= l->rollback.to_ms || f->up ||
           (txid_ms(txid) <= hlc_to_ms(f->discarded_to) &&
            txid_ms(txid) + PREPARE_MS_MAX >= hlc_to_ms(f->discarded_from));
}

/* Another owner may have voted for it, and only the journal can show that its part is there. */
static void confirm_inherited(struct adapter *l, const struct txid *txid, struct asker asker)
{
    if (l->successor.waits || survey_doubt(l) != NULL || *asker.id.hash == '\0' ||
        l->surveyed == NULL || !l->surveyed->journaled)
        adapter_answer(l, asker, ASSENT_PENDING, "another participant had this transaction");
    else
        ids_asked(l, txid, asker);
}

/* A participant has a predecessor only if a map has changed the cluster file, or the owner. */
static bool may_be_inherited(const struct adapter *l, const struct txid *txid)
{
    const bool took_over = l->ownership.term > FIRST_TERM;
    if (!ownership_covers(l, 0) || (l->successor.waits && (took_over || l->has_new_log)))
        return true;
    return txid_ms(txid) <= l->ownership.inherited_ms &&
           (took_over || adapter_map(l)->described != 0);
}

/* Clients ask only about transactions that have committed here, so one that is no part has
 * ended. */
void finish_asked(struct adapter *l, const struct txid *txid, struct asker asker)
{
    const struct diverged *diverged = diverged_find(l, txid);
    const bool has_id = *asker.id.hash != '\0';
    struct part *p = part_find(l, txid);
    if (MUTANT(SQL_CLIENT_HURRIES))
        p = NULL;
    if (p != NULL && p->state != PART_FINISHED)
        await_commit(p, &asker);
    else if (diverged != NULL &&
             !(diverged->partial && has_id && (p == NULL || is_unharmed(p, &asker.id))))
        adapter_answer(l, asker, diverged_answer(l, diverged, &asker), NULL);
    else if (p == NULL && may_be_inherited(l, txid) && !may_be_lost(l, txid))
        confirm_inherited(l, txid, asker);
    else if (p != NULL ? !part_is_discarded(l, p) : diverged == NULL && !may_be_lost(l, txid))
        adapter_answer(l, asker, ASSENT_OK, NULL);
    else if (has_id)
        ids_asked(l, txid, asker);
    else
        adapter_answer(l, asker, ASSENT_UNKNOWN, NULL);
}

void finish_status(const struct adapter *l, struct writer *text, int *warnings)
{
    const struct part *p;
    uint32_t stuck = 0;
    TAILQ_FOREACH (p, &l->decided, decided_link)
        stuck += p->failures > 0;
    if (stuck > 0)
        adapter_warning(text, warnings, "%u decided transaction%s for the database: %s", stuck,
                        stuck == 1 ? " waits" : "s wait", l->unfinished_why);
}
