#include "participant/database/adapter/part.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/protocol/sm.h"
#include "lib/wire/ops_codec.h"

/* For statements whose transaction has aborted: cutting them off costs their connection. */
#define GRACE_US 1500000u

static const struct sm_state part_states[] = {
    [PART_NEW] = {"NEW", SM_TO(PART_QUEUED) | SM_TO(PART_LOOKING) | SM_TO(PART_WAITING) |
                             SM_TO(PART_INTENDING) | SM_TO(PART_PREPARED) | SM_TO(PART_FINISHING)},
    [PART_INTENDING] = {"INTENDING", SM_TO(PART_WAITING)},
    [PART_QUEUED] = {"QUEUED", SM_TO(PART_WAITING)},
    [PART_WAITING] = {"WAITING", SM_TO(PART_RUNNING) | SM_TO(PART_FINISHING)},
    [PART_LOOKING] = {"LOOKING", SM_TO(PART_RUNNING)},
    [PART_RUNNING] = {"RUNNING", SM_TO(PART_AWAITING) | SM_TO(PART_RECALLING) | SM_TO(PART_HELD) |
                                     SM_TO(PART_STORING) | SM_TO(PART_FINISHING)},
    [PART_AWAITING] = {"AWAITING", SM_TO(PART_WAITING) | SM_TO(PART_RUNNING)},
    [PART_RECALLING] = {"RECALLING",
                        SM_TO(PART_HELD) | SM_TO(PART_STORING) | SM_TO(PART_FINISHING)},
    [PART_HELD] = {"HELD", SM_TO(PART_STORING) | SM_TO(PART_FINISHING)},
    [PART_STORING] = {"STORING", SM_TO(PART_PREPARED) | SM_TO(PART_FINISHING)},
    [PART_PREPARED] = {"PREPARED",
                       SM_TO(PART_DECIDED) | SM_TO(PART_RELEASING) | SM_TO(PART_FINISHING)},
    [PART_RELEASING] = {"RELEASING", SM_TO(PART_FINISHING)},
    [PART_DECIDED] = {"DECIDED", SM_TO(PART_NOTING)},
    [PART_NOTING] = {"NOTING", SM_TO(PART_FINISHING)},
    [PART_FINISHING] = {"FINISHING",
                        SM_TO(PART_DECIDED) | SM_TO(PART_FINISHING) | SM_TO(PART_FINISHED)},
    [PART_FINISHED] = {"FINISHED", 0},
};
static const struct sm_table part_table = {"part in a database", PART_FINISHED + 1, part_states};

void part_move(struct part *p, enum part_state to)
{
    sm_move(&part_table, &p->state, (int)to, &p->head.txid);
}

struct part *part_find(struct adapter *l, const struct txid *txid)
{
    struct part *p;
    HASH_FIND(hh, l->parts, txid, sizeof *txid, p);
    return p;
}

struct piece *piece_named(struct adapter *l, const struct sql_name *name)
{
    struct piece *piece;
    HASH_FIND(hh, l->pieces, name->text, (unsigned)strlen(name->text), piece);
    return piece;
}

static void part_add(struct adapter *l, struct part *p)
{
    HASH_ADD(hh, l->parts, head.txid, sizeof p->head.txid, p);
    for (struct piece *piece = p->piece; piece < p->piece + p->pieces; piece++) {
        HASH_ADD(hh, l->pieces, name.text[0], (unsigned)strlen(piece->name.text), piece);
        l->named_ms = MAX(l->named_ms, txid_ms(&piece->id));
    }
    if (p->job == NULL || p->job->status == ASSENT_OK)
        ids_hold(l, p);
    if (p->job == NULL || p->job->branch)
        places_hold(l, p);
    l->newest = p->prepare_ts > l->newest ? p->prepare_ts : l->newest;
}

static void part_free(struct part *p)
{
    if (p->held != NULL)
        effect_free(p->held);
    job_free(p->job);
    EACH_PIECE (piece, p)
        job_free(piece->job);
    free(p->claim);
    writer_free(&p->unordered);
    free(p->asker);
    blob_unref(p->results);
    blob_unref(p->payload);
    blob_unref(p->manifest);
    blob_unref(p->failure);
    free(p);
}

void part_remove(struct adapter *l, struct part *p)
{
    breaker_forgets(l, p);
    turns_leave(l, p);
    fair_queue_leave(&l->places, &p->pass, l->now_us);
    turns_set_undoing(l, p, false);
    TAILQ_CONCAT(&l->asked, &p->successors, link);
    ids_release(l, p);
    timer_clear(&l->timers, &p->timer);
    HASH_DELETE(hh, l->parts, p);
    for (uint32_t i = 0; i < p->pieces && l->pieces != NULL; i++)
        HASH_DELETE(hh, l->pieces, &p->piece[i]);
    part_free(p);
}

void part_release(struct adapter *l, struct part *p)
{
    TAILQ_INSERT_TAIL(l->effects, p->held, link);
    p->held = NULL;
}

void piece_submit(struct adapter *l, struct piece *piece)
{
    piece->busy = true;
    piece->part->awaited++;
    l->host.submit(l->host.arg, piece->job);
}

void piece_drop_job(struct piece *piece)
{
    job_free(piece->job);
    piece->job = NULL;
}

bool part_cut(struct adapter *l, struct part *p)
{
    const bool runs = p->job != NULL && !p->job->branch;
    if (runs)
        l->host.cut(l->host.arg, p->job);
    EACH_PIECE (piece, p)
        if (piece->busy)
            l->host.cut(l->host.arg, piece->job);
    return runs || p->awaited > 0;
}

bool part_fail(struct part *p, uint32_t op, assent_status status, const char *why)
{
    return job_fail_at(p->job, p->group ? op + 1 : 0, status, "%s", why);
}

struct proof adapter_journal_key(const struct adapter *l, hlc_ts prepare_ts)
{
    struct proof key = {.kind = PROOF_JOURNAL_ROW};
    snprintf(key.text, sizeof key.text, "%.40s%016" PRIx64,
             sql_name_of(l->config.cluster, l->config.self, NULL).text, prepare_ts);
    return key;
}

const struct txid *adapter_txid_of(struct adapter *l, const struct sql_name *name)
{
    const struct piece *piece = piece_named(l, name);
    return piece == NULL ? NULL : &piece->part->head.txid;
}

/* ---- reading what the client has sent ---- */

/* Returns how many branches the operations are, or 0 if they are anything else. */
static uint32_t branches_among(const struct ops *ops)
{
    for (uint32_t i = 0; i < ops->n; i++)
        if (ops->op[i].kind != OP_BRANCH || ops->op[i].value.len != TXID_BYTES)
            return 0;
    return ops->n <= SQL_BRANCHES_MAX ? ops->n : 0;
}

/* The first operation of each member has that member's id. */
static void read_keys(const struct adapter *l, struct part *p)
{
    struct job *job = p->job;
    const struct op *op = job_run(job)->ops.op;
    const bool marked = job_run(job)->ops.n > 0 && op->kind != OP_GUARD;
    p->group = job_run(job)->group = marked && sql_key_has(op->key, SQL_MARK_GROUP);
    p->claim = xcalloc(p->group ? job_run(job)->ops.n : 1, sizeof *p->claim);
    for (uint32_t i = 0; i < job_run(job)->ops.n; i++) {
        const struct sql_id id = sql_id_of(op[i].key);
        p->guarded |= op[i].kind == OP_GUARD;
        if (op[i].kind != OP_GUARD && *id.hash != '\0' && (p->claims == 0 || p->group))
            p->claim[p->claims++] = (struct claim){.part = p, .id = id, .op = i};
        if (MUTANT(SQL_GROUP_HAS_ONE_ID) && p->claims > 1)
            p->claims = 1;
        if (job->branch && p->claims > 0)
            p->piece[i].claim = &p->claim[p->claims - 1];
    }
    if (job->branch || p->claims == 0)
        return;
    job_run(job)->id_row = xcalloc(p->claims, sizeof *job_run(job)->id_row);
    EACH_CLAIM (claim, p)
        job_run(job)->id_row[job_run(job)->id_rows++] =
            sql_id_row(&claim->id, l->config.self, &p->head.txid);
}

/* With the job that would run its statements, which has failed if the operations cannot be read. */
static struct part *part_new(struct adapter *l, const struct prepared_record *r, hlc_ts prepare_ts)
{
    char why[DETAIL_BYTES_MAX];
    struct job *job = job_new(JOB_RUN, (struct sql_name){""});
    struct blob *ops = blob_new(r->ops);
    if (ops_decode(ops, &job_run(job)->ops, why, sizeof why) != ASSENT_OK)
        job_fail(job, ASSENT_MALFORMED, "%s", why);
    blob_unref(ops);
    const uint32_t branches = branches_among(&job_run(job)->ops),
                   pieces = branches > 0 ? branches : 1;
    struct part *p = xcalloc(1, sizeof *p + pieces * sizeof p->piece[0]);
    p->job = job;
    p->head = r->head;
    p->client = r->client;
    p->participants = r->participants;
    p->prepare_ts = prepare_ts;
    p->timer = (struct timer){.kind = TIMER_PART, .owner = p};
    p->pieces = pieces;
    effects_init(&p->successors);
    job->branch = branches > 0;
    read_keys(l, p);
    for (uint32_t i = 0; i < pieces; i++) {
        struct piece *piece = &p->piece[i];
        piece->part = p;
        memcpy(piece->id.b, branches > 0 ? job_run(job)->ops.op[i].value.data : r->head.txid.b,
               TXID_BYTES);
        piece->name = sql_name_of(l->config.cluster, l->config.self, &piece->id);
    }
    job->name = p->piece[0].name;
    l->kind->read(l, p);
    return p;
}

static bool admit(struct adapter *l, struct part *p)
{
    struct job *job = p->job;
    if (txid_route(&p->head.txid) != 0 || p->held->record.kind != RECORD_PREPARED)
        return job_fail(job, ASSENT_MALFORMED,
                        "a database participant supports only two-phase commit");
    if (!ownership_admits(l, p))
        return false;
    if (l->fence.up || l->fence.request.step == POINT_RESUME)
        return job_fail(job, ASSENT_UNREACHABLE, JOB_FENCED);
    if (!successor_admits(l, job))
        return false;
    if (HASH_COUNT(l->parts) >= SQL_PARTS_MAX)
        return part_overloaded(l, p, (struct overload){.at = l->places.without_turn}, 0);
    for (uint32_t i = 0; i < EARLY_ABORTS && p->group; i++)
        if (txid_equal(&l->early_abort[i], &p->head.txid))
            return job_fail(job, ASSENT_CONFLICT, "its group has aborted");
    l->kind->admit(l, p);
    for (const struct piece *piece = p->piece; piece < p->piece + p->pieces; piece++) {
        const char *name = piece->name.text;
        if (piece_named(l, &piece->name) != NULL)
            return job_fail(job, ASSENT_SQL_FAILED, "another transaction is deciding %s", name);
        if (job->status == ASSENT_OK && !stray_yield(l, &piece->name))
            return !drain_refuses(l, p) &&
                   job_fail(job, ASSENT_SQL_FAILED, "%s has waited for longer than its timeout",
                            name);
    }
    if (job->status != ASSENT_OK)
        return false;
    ids_refuse_rival(l, p);
    drain_refuses(l, p);
    return job->status == ASSENT_OK || job->branch; /* A branch is adopted, to be rolled back. */
}

static void restore_proof(struct piece *piece, const struct result *result)
{
    piece->proof = proof_decode(result->value);
    /* After a point, the record has a later timestamp than the row that has to be kept (D6). */
    const char *digits = strrchr(piece->proof.text, '-');
    if (!sql_is_branch(&piece->id) && piece->proof.kind == PROOF_JOURNAL_ROW && digits != NULL)
        piece->part->prepare_ts = strtoull(digits + 1, NULL, 16);
}

bool part_restore(struct adapter *l, const struct record *prepared)
{
    struct prepared_record r;
    struct results results = {0};
    if (!prepared_record_decode(blob_bytes(prepared->body), &r))
        return false;
    struct part *p = part_new(l, &r, prepared->ts), *intended = part_find(l, &r.head.txid);
    if (MUTANT(SERVICE_INTENT_BEATS_VOTE) && intended != NULL) {
        part_free(p);
        return true;
    }
    if (intended != NULL) {
        p->intent = intended->intent;
        p->intent->part = p;
        part_remove(l, intended);
    }
    struct blob *encoded = blob_new(r.results);
    bool good = p->job->status == ASSENT_OK && results_decode(encoded, &results) == ASSENT_OK &&
                results.n >= p->pieces;
    for (uint32_t i = 0; good && i < p->pieces; i++) {
        const struct result *result = &results.result[p->job->branch ? i : results.n - 1];
        p->piece[i].prepared = true;
        if (p->job->branch || bytes_equal(result->key, bytes_of_text(JOB_PROOF_KEY)))
            restore_proof(&p->piece[i], result);
    }
    results_free(&results);
    blob_unref(encoded);
    job_free(p->job);
    p->job = NULL;
    p->restored = true;
    part_add(l, p);
    part_move(p, PART_PREPARED);
    return good;
}

struct part *part_intended(struct adapter *l, struct bytes body)
{
    struct prepared_record r;
    if (!prepared_record_decode(body, &r) || part_find(l, &r.head.txid) != NULL)
        return NULL;
    struct part *p = part_new(l, &r, 0);
    if (p->payload == NULL) {
        part_free(p);
        return NULL;
    }
    job_free(p->job);
    p->job = NULL;
    p->restored = true;
    part_add(l, p);
    return p;
}

/* ---- to the vote ---- */

bool part_overloaded(struct adapter *l, struct part *p, struct overload overload,
                     uint32_t statement)
{
    if (p->job->status != ASSENT_OK)
        return false;
    job_fail_at(p->job, statement, ASSENT_OVERLOADED, "%s", overload_describe(overload).text);
    p->job->cause.overload = overload;
    refusals_count(&l->refusals, overload, &p->client, l->now_us);
    return false;
}

void part_refuse(struct adapter *l, struct part *p)
{
    struct blob *detail = blob_new(bytes_of_text(p->job->detail));
    adapter_tell_core(l, (struct event){.kind = EVENT_STORED,
                                        .stored = {.kind = p->held->record.kind,
                                                   .txid = p->head.txid,
                                                   .status = p->job->status,
                                                   .cause = p->job->cause,
                                                   .detail = detail}});
    blob_unref(detail);
    effect_free(p->held);
    p->held = NULL;
    job_free(p->job);
    p->job = NULL;
}

void part_give_up(struct adapter *l, struct part *p, assent_status status, const char *why)
{
    job_fail(p->job, status, "%s", why);
    part_refuse(l, p);
    part_remove(l, p);
}

static bool waits_for_connection(const struct adapter *l, const struct part *p)
{
    return p->state == PART_RUNNING && l->kind->has_pool && !p->job->branch &&
           p->job->connection == 0;
}

bool part_has_time(struct adapter *l, struct part *p)
{
    uint64_t until_us = waits_for_connection(l, p) ? p->begin_by_us : p->held->deadline_us;
    if (p->job->connection == 0)
        p->unbegun_us = l->now_us;
    if (p->group)
        until_us = MIN(until_us,
                       MIN(p->unbegun_us + GROUP_PATIENCE_US, l->now_us + GROUP_PATIENCE_US / 4));
    if (until_us > l->now_us)
        timer_set(&l->timers, &p->timer, until_us);
    return until_us > l->now_us;
}

/* The server can be slow to accept the connection. Statements that began just before their deadline
 * would only be cut off, and lose it again. */
void part_submit(struct adapter *l, struct part *p)
{
    p->begin_by_us = l->now_us + (MAX(p->held->deadline_us, l->now_us) - l->now_us) / 4 * 3;
    part_move(p, PART_RUNNING);
    if (!part_has_time(l, p))
        timer_set(&l->timers, &p->timer, l->now_us);
    l->host.submit(l->host.arg, p->job);
}

/* D9. Returns the group that still has one of the new part's branches, or NULL. */
static struct part *predecessor_of(struct adapter *l, struct part *p)
{
    if (MUTANT(SQL_RELEASE_NOT_AWAITED))
        return NULL;
    EACH_PIECE (piece, p) {
        const struct piece *held = piece_named(l, &piece->name);
        if (held != NULL && part_releases(held->part))
            return held->part;
    }
    return NULL;
}

void part_awaits_disk(const struct adapter *l, const struct part *p)
{
    if (l->host.waits != NULL)
        l->host.waits(&p->head.txid, STAGE_DISK, NULL);
}

void part_prepare(struct adapter *l, struct effect *prepare)
{
    struct prepared_record r;
    if (successor_defers(l, prepare) || breaker_defers(l, prepare))
        return;
    prepared_record_decode(blob_bytes(prepare->record.body), &r); /* the core has just made it */
    struct part *p = part_new(l, &r, prepare->record.ts);
    struct part *predecessor = predecessor_of(l, p);
    if (predecessor != NULL) {
        TAILQ_INSERT_TAIL(&predecessor->successors, prepare, link);
        part_free(p);
        return;
    }
    p->held = prepare;
    p->pass = (struct pass){.owner = p,
                            .rank = places_rank(l, p),
                            .limit = {l->now_us, MAX(l->now_us, prepare->deadline_us),
                                      !l->kind->has_pool && p->participants.n > 1}};
    if (!admit(l, p) || !breaker_admits(l, p)) {
        part_refuse(l, p);
        part_free(p);
        return;
    }
    part_add(l, p);
    p->queued_us = l->now_us;
    l->kind->begin(l, p);
}

/* The members of a group come back at once, so their ids have to be free. */
void part_not_needed(struct adapter *l, struct part *p)
{
    const bool delays_others =
        waits_for_connection(l, p) && HASH_COUNT(l->parts) > l->config.connections;
    p->aborted = true;
    if (delays_others)
        p->begin_by_us = 0;
    if (p->group) {
        ids_release(l, p);
        turns_set_undoing(l, p, p->state != PART_FINISHED);
    }
    if (p->state == PART_QUEUED)
        part_give_up(l, p, ASSENT_CONFLICT, "it was aborted while it waited for a row");
    else if (p->state == PART_HELD)
        part_vote(l, p);
    else if ((p->state == PART_AWAITING && !p->job->branch) || p->state == PART_WAITING ||
             delays_others)
        timer_set(&l->timers, &p->timer, l->now_us);
    else if (p->state == PART_RUNNING && p->timer.set && p->timer.at_us > l->now_us + GRACE_US)
        timer_set(&l->timers, &p->timer, l->now_us + GRACE_US);
}

/* Each branch has one result, which is its proof. */
static struct blob *results_of_branches(const struct part *p)
{
    struct result result[SQL_BRANCHES_MAX];
    for (uint32_t i = 0; i < p->pieces; i++)
        result[i] = (struct result){.op = i,
                                    .found = true,
                                    .key = bytes_of_text("-"),
                                    .value = bytes_of_text(p->piece[i].proof.text)};
    return results_encode(result, p->pieces);
}

void part_ran(struct adapter *l, struct part *p)
{
    timer_clear(&l->timers, &p->timer);
    fair_queue_ran(&l->places, &p->pass, l->now_us);
    if (MUTANT(SERVICE_RETRY_FORGETS_CALL))
        p->piece[0].prepared = false;
    p->piece[0].prepared |= p->job->prepared;
    if (l->kind->retries != NULL && l->kind->retries(l, p))
        return;
    p->piece[0].proof = p->job->proof;
    if (MUTANT(SQL_MAYBE_IS_PREPARED) && p->job->prepared)
        p->job->status = ASSENT_OK;
    if (p->job->status == ASSENT_CONFLICT)
        turns_learn(l, p->job);
    ids_check(l, p);
}

void part_vote(struct adapter *l, struct part *p)
{
    breaker_votes(l, p);
    if (p->group && p->aborted) /* Its ids are no longer held. */
        job_fail(p->job, ASSENT_CONFLICT, "its group has aborted");
    if (p->aborted && l->holds.n > 0)
        job_fail(p->job, ASSENT_CONFLICT, "it was aborted while it waited for a point");
    if (p->job->status != ASSENT_OK) {
        part_refuse(l, p);
        finish_unvoted(l, p);
        return;
    }
    part_store(l, p);
}

void part_store(struct adapter *l, struct part *p)
{
    if (hold_delays(l, p)) {
        part_move(p, PART_HELD);
        return;
    }
    p->ran_us = l->now_us;
    p->results = p->job->branch ? results_of_branches(p) : job_results(p->job, p->restamped);
    job_free(p->job);
    p->job = NULL;
    prepared_record_add_results(&p->held->record, p->results);
    part_move(p, PART_STORING);
    finish_release(l);
    part_release(l, p);
}

void part_stored(struct adapter *l, struct part *p, const struct event *e)
{
    struct event stored = *e;
    recent_add(&l->votes.server, l->now_us, p->ran_us - p->queued_us);
    recent_add(&l->votes.sync, l->now_us, l->now_us - p->ran_us);
    stored.stored.results = p->results;
    adapter_tell_core(l, stored);
    blob_unref(p->results);
    p->results = NULL;
    if (e->stored.status == ASSENT_OK)
        part_move(p, PART_PREPARED);
    else
        finish_unvoted(l, p);
}
