/* Restore points (docs/internals/points.md). One row of the journal has a number, the mark, which
 * only grows. A restore point's log position lies between two changes of it. A server with a lower
 * mark than it has confirmed has therefore been restored, and the participant does not write to it
 * until an operator says how to continue. All work on the mark is part of a survey. Each
 * candidate writes a row of its own, and the greatest number among those is the mark. */
#include <stdio.h>
#include <sys/param.h>

#include "lib/system/utc.h"
#include "participant/core/point.h"
#include "participant/database/adapter/part.h"

struct sentence {
    char text[DETAIL_BYTES_MAX];
};

static struct txid id_of_warning(const struct fence *f)
{
    return txid_make(hlc_to_ms(f->mark), 0, f->mark);
}

static struct sentence sentence_of(const struct adapter *l)
{
    const char *self = l->host.node_name(l->host.arg, l->config.self);
    const struct txid id = id_of_warning(&l->fence);
    char time[UTC_TEXT], txid[TXID_TEXT_BYTES];
    struct sentence s;
    snprintf(s.text, sizeof s.text,
             "the database has been restored to its state of %.24s or earlier, so the participant "
             "refuses transactions and leaves prepared ones alone. Restore every database to the "
             "same point, and run 'assent point restore NAME DIR'. To continue with this state "
             "instead, which can leave transactions half applied, run: assent mended %.64s %s",
             utc_text(hlc_to_ms(l->fence.mark), time), self == NULL ? "DATABASE" : self,
             txid_text(&id, txid));
    return s;
}

static struct effect *note(struct adapter *l)
{
    const struct txid id = record_id(NOTE_FENCE);
    struct writer w = {0};
    writer_u64(&w, l->fence.mark);
    writer_u64(&w, l->fence.discarded_from);
    writer_u64(&w, l->fence.discarded_to);
    l->fence.storing++;
    return effect_persist(l->effects, RECORD_DATABASE, &id, 0, writer_blob(&w));
}

bool fence_restore(struct adapter *l, struct bytes body)
{
    struct reader r = reader_of(body);
    l->fence.mark = reader_u64(&r);
    l->fence.discarded_from = reader_u64(&r);
    l->fence.discarded_to = reader_u64(&r);
    return reader_done(&r);
}

/* If the database has a new URL, the restored server is the one at that URL. */
static bool is_ready(const struct adapter *l)
{
    return l->fence.storing == 0 &&
           !(l->fence.request.step == POINT_INSPECT && drain_awaits_move(l));
}

static void proceed(struct adapter *l)
{
    if (l->fence.request.step != 0 && is_ready(l))
        survey_hasten(l);
}

void fence_noted(struct adapter *l)
{
    l->fence.storing--;
    proceed(l);
}

bool fence_discarded(const struct adapter *l, hlc_ts ts)
{
    return ts > l->fence.discarded_from && ts < l->fence.discarded_to;
}

/* ---- requests ---- */

/* This is durable before the server changes, so that an interrupted RESUME can be repeated. */
void fence_discard(struct adapter *l, hlc_ts from, hlc_ts to)
{
    l->fence.discarded_from = from;
    l->fence.discarded_to = to;
    diverged_forget(l);
    witnesses_forget(l);
    ids_blind(l, l->wall_ms);
    finish_release(l);
    note(l);
}

void fence_asked(struct adapter *l, const struct point_request *request, struct asker asker)
{
    struct fence *f = &l->fence;
    if (f->request.step != 0 || (f->marker != request->token && hold_is_active(l, f->marker))) {
        adapter_answer(l, asker, ASSENT_NO_POINT, "another command is working on a restore point");
        return;
    }
    if (request->step == POINT_RESUME &&
        (f->inspected == 0 || f->inspected != request->mark || (!f->up && l->witnesses.n > 0))) {
        adapter_answer(l, asker, ASSENT_NO_POINT,
                       "the participant has restarted or committed since the database was checked");
        return;
    }
    if (request->step == POINT_RESUME)
        fence_discard(l, request->ts, point_clock(l->host.core(l->host.arg)) + 1);
    f->marker = request->token;
    f->request = *request;
    f->gtids.len = 0;
    writer_raw(&f->gtids, request->gtids.data, request->gtids.len);
    f->request.gtids = writer_view(&f->gtids);
    f->asker = asker;
    proceed(l);
}

bool fence_mended(struct adapter *l, const struct txid *txid, struct asker asker)
{
    const struct txid id = id_of_warning(&l->fence);
    if (!l->fence.up || !is_owner(l) || !txid_equal(txid, &id))
        return false;
    l->fence.inspected = 0;
    fence_asked(l, &(struct point_request){.step = POINT_PASS}, asker);
    return true;
}

/* ---- surveys ---- */

void fence_ask(struct adapter *l, struct job *survey)
{
    const struct fence *f = &l->fence;
    if (f->mark == 0 && f->request.step == 0 && l->ownership.peers == 0)
        return;
    job_scan(survey)->mark = xmalloc(sizeof *job_scan(survey)->mark);
    *job_scan(survey)->mark =
        (struct mark_work){.known = f->mark,
                           .step = is_ready(l) ? f->request.step : 0,
                           .overrides = f->request.token == 0,
                           .next = MAX(MAX(f->mark, f->request.mark) + 1, hlc_from_ms(l->wall_ms)),
                           .owner = sql_name_of(f->request.cluster, f->request.node, NULL),
                           .wanted = f->request.mark};
    struct mark_rows *others = &job_scan(survey)->mark->others;
    EACH_PEER (peer, l)
        others->node[others->n++] = peer->report.node;
    if (l->ownership.marker != 0 && ownership_peer(l, l->ownership.marker) == NULL)
        others->node[others->n++] = l->ownership.marker;
    if (f->request.step == POINT_INSPECT)
        writer_raw(&job_scan(survey)->mark->position, f->gtids.data, f->gtids.len);
}

/* Returns why the database is not at the point of the request, or NULL. Without a fence, it is
 * there only if the participant is new or has just resumed, and has committed nothing since. */
static const char *mismatch(const struct adapter *l, const struct mark_work *work)
{
    const struct fence *f = &l->fence;
    if (f->up ? work->found == work->wanted
              : l->witnesses.n == 0 &&
                    (work->found == work->wanted || f->discarded_from == f->request.ts))
        return NULL;
    return work->found < work->wanted
               ? "the database is at an earlier state than the point: replay its log up to the "
                 "point's position"
               : "the database is at a later state than the point: restore it to the point's "
                 "position";
}

static void answer(struct adapter *l, const struct job *survey)
{
    struct fence *f = &l->fence;
    const struct mark_work *work = job_scan(survey)->mark;
    const char *why = *work->refusal != '\0'        ? work->refusal
                      : work->step == POINT_INSPECT ? mismatch(l, work)
                                                    : NULL;
    const struct point_report report = {
        .mark = work->next, .server_ms = work->server_ms, .position = writer_view(&work->position)};
    f->request.step = 0;
    if (survey->status != ASSENT_OK) {
        adapter_answer(l, f->asker, ASSENT_NO_POINT, survey->detail);
    } else if (why != NULL) {
        adapter_answer(l, f->asker, work->overrides ? ASSENT_NO_POINT : ASSENT_SQL_FAILED, why);
    } else if (work->step == POINT_INSPECT || work->step == POINT_POSITION) {
        f->inspected = work->wanted;
        effect_send(l->effects, f->asker.from, hold_reply(f->asker, &report));
    } else {
        f->mark = work->next;
        if (l->ownership.marker != 0) {
            l->ownership.marker = 0; /* Its own row has the mark now. */
            ownership_note(l);
        }
        effect_then_send(note(l), f->asker.from, hold_reply(f->asker, &report));
    }
}

void fence_raise(struct adapter *l, uint64_t mark, node_id marker)
{
    if (marker == 0 || mark <= l->fence.mark)
        return;
    l->ownership.marker = marker;
    l->fence.mark = mark;
    ownership_note(l);
    note(l);
}

void fence_surveyed(struct adapter *l, const struct job *survey)
{
    const struct mark_work *work = job_scan(survey)->mark;
    if (work != NULL && survey->status == ASSENT_OK) {
        if (work->behind && !l->fence.up && is_owner(l))
            l->host.warn(l->host.arg, "database.restored", sentence_of(l).text);
        l->fence.up = work->behind;
    }
    if (work != NULL)
        fence_raise(l, work->known, work->raised_by);
    if (work != NULL && work->step != 0)
        answer(l, survey);
    proceed(l);
}

void fence_status(const struct adapter *l, struct writer *text, int *warnings)
{
    if (l->fence.up && is_owner(l))
        adapter_warning(text, warnings, "%s", sentence_of(l).text);
}
