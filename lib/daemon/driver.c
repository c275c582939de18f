#include "lib/daemon/driver.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/mutant.h"
#include "lib/daemon/continuity.h"
#include "lib/daemon/crashpoint.h"
#include "lib/daemon/recorder/recorder.h"
#include "lib/daemon/rights.h"
#include "lib/protocol/figures.h"
#include "lib/protocol/health.h"
#include "lib/protocol/inquest.h"

enum work_kind { WORK_RECORD, WORK_PREPARE, WORK_LOOKUP, WORK_READ };

/* One storage job for one effect. */
struct work {
    struct storage_job job;
    struct driver *driver;
    enum work_kind kind;
    struct record record;
    struct ballot ballot;
    struct blob *ops;
    uint64_t token;
    uint64_t submitted_us;
    struct read_point point;
    struct node_verdict verdict;
    bool found;
    uint64_t seq; /* The last row of its batch, if it has made a record durable. */
    TAILQ_HEAD(, effect) then;
};

/* ---- the core ---- */

static void run_effects(struct driver *d, struct effects *effects);

/* A participant with a full disk can still serve reads, so its log does not count as stalled. */
static uint32_t log_wait_us(struct driver *d, uint64_t now_us)
{
    uint64_t wait_us = now_us - d->progress_us;
    bool serves_reads = d->role->role == ROLE_PARTICIPANT;
    if (MUTANT(FULL_COORDINATOR_LEADS))
        serves_reads = true;
    if (wait_us >= HEALTH_DELAY_US_MIN && d->host.disk_full != NULL && serves_reads &&
        d->host.disk_full(d->host.arg)) {
        d->progress_us = now_us;
        return 0;
    }
    return wait_us > UINT32_MAX ? UINT32_MAX : (uint32_t)wait_us;
}

/* `progress`: the event is that of a job that the storage has carried out. */
static void step(struct driver *d, struct event *e, bool progress)
{
    struct effects effects;
    effects_init(&effects);
    e->now_us = d->host.now_us(d->host.arg);
    e->wall_ms = d->host.wall_ms(d->host.arg);
    e->unconfirmed = d->unconfirmed;
    e->log_wait_us = d->jobs > 0 || progress ? log_wait_us(d, e->now_us) : 0;
    if (e->kind == EVENT_TICK && d->host.disk_full != NULL)
        e->disk_full = d->host.disk_full(d->host.arg);
    if (d->jobs == 0 || progress)
        d->progress_us = e->now_us;
    d->step_us = e->now_us;
    recorder_event(d->recorder, e);
    d->role->step(d->role->arg, e, &effects);
    recorder_effects(d->recorder, e, &effects);
    run_effects(d, &effects);
    d->host.stepped(d->host.arg);
}

static void deliver(struct driver *d, struct event *e)
{
    step(d, e, false);
}

static void deny(struct driver *d, const struct event *e, const char *why)
{
    struct blob *detail = *why == '\0' ? NULL : blob_new(bytes_of_text(why));
    struct effects effects;
    struct msg *m;
    effects_init(&effects);
    switch (e->msg->type) {
    case MSG_READ:
        m = msg_new(MSG_READ_RESULT, NULL);
        m->read_result = (struct msg_read_result){
            .request = e->msg->read.request, .status = ASSENT_DENIED, .detail = blob_ref(detail)};
        effect_send(&effects, e->from, m);
        break;
    case MSG_WATCH:
    case MSG_FEED:
    case MSG_FEED_OLD:
        m = msg_new(MSG_WATCH_RESULT, NULL);
        m->watch_result = (struct msg_watch_result){.request = e->msg->watch.request,
                                                    .status = ASSENT_DENIED,
                                                    .since = e->msg->watch.since,
                                                    .detail = blob_ref(detail)};
        effect_send(&effects, e->from, m);
        break;
    case MSG_MAP_ORDER:
    case MSG_FAILOVER:
        d->role->deny_order(d->role->arg, e, why, &effects);
        break;
    case MSG_DOUBT_ASK:
    case MSG_ACTIVITY:
    case MSG_FORCE:
    case MSG_RESCUE:
    case MSG_ACCEPT_LOSS:
        inquest_say(&effects, e, ASSENT_DENIED, why);
        break;
    default: /* The message has no rule, so the form of its answer is unknown too. */
        break;
    }
    blob_unref(detail);
    run_effects(d, &effects);
}

static bool authorize(struct driver *d, const struct event *e)
{
    const struct requester by = {d->role->cluster(d->role->arg), d->self, e->client->text};
    char why[DETAIL_BYTES_MAX];
    if (rights_allow_request(&by, e->msg, why))
        return true;
    if (!d->convicted)
        deny(d, e, why);
    return false;
}

/* The host answers STATUS, but a coordinator's core usually sends its map first. */
static bool is_for_host(const struct driver *d, const struct msg *m)
{
    if (m->type == MSG_STATUS)
        return d->role->role != ROLE_COORDINATOR || m->status.options.links;
    return m->type == MSG_RELAY;
}

bool driver_step(struct driver *d, struct event *e)
{
    const bool message = e->kind == EVENT_MESSAGE;
    if (message && e->client != NULL && !authorize(d, e))
        return false;
    if (message && is_for_host(d, e->msg))
        return true;
    if (message && (e->msg->type == MSG_CONTEXT || e->msg->type == MSG_ACTIVITY))
        recorder_message(d->recorder, e);
    else if (d->continuity == NULL || continuity_admits(d->continuity, e))
        deliver(d, e);
    return true;
}

uint64_t driver_deadline(const struct driver *d)
{
    const uint64_t core_us = d->role->deadline(d->role->arg);
    return d->convicted ? UINT64_MAX : core_us < d->due_us ? core_us : d->due_us;
}

void driver_status(const struct driver *d, uint64_t now_us, struct writer *text)
{
    continuity_status(d->continuity, text);
    d->role->status(d->role->arg, now_us, text);
}

void driver_stop(struct driver *d)
{
    d->role->stop(d->role->arg);
    continuity_stop(d->continuity);
}

void driver_free(struct driver *d)
{
    continuity_free(d->continuity);
    d->continuity = NULL;
    recorder_free(d->recorder);
    d->recorder = NULL;
}

void driver_start(struct driver *d, const struct node_start *start)
{
    struct effects effects;
    d->self = start->self;
    d->recorder = recorder_new(d, start->self->id, start->seed);
    if (d->role->report_to != NULL)
        d->role->report_to(d->role->arg, d->recorder);
    d->continuity = continuity_new(d, start, deliver);
    effects_init(&effects);
    d->step_us = d->progress_us = d->host.now_us(d->host.arg);
    d->role->start(d->role->arg, d->progress_us, d->host.wall_ms(d->host.arg), &effects);
    run_effects(d, &effects);
    d->host.stepped(d->host.arg);
}

struct node_set driver_dials(const struct driver *d, node_id self)
{
    const struct cluster *cluster = d->role->cluster(d->role->arg);
    bool coordinator = d->role->role == ROLE_COORDINATOR;
    struct node_set dials = {0}, partners = coordinator ? dials : d->role->partners(d->role->arg);
    for (int i = 0; i < cluster->nodes; i++) {
        const struct cluster_node *node = &cluster->node[i];
        bool participant = node->role == ROLE_PARTICIPANT, higher = node->id > self;
        if (coordinator ? participant || higher
                        : participant && higher && node_set_has(&partners, node->id))
            node_set_add(&dials, node->id);
    }
    return dials;
}

/* ---- jobs ---- */

/* The record keeps the txid that was asked for, whatever was found. */
static assent_status work_lookup(struct work *w, struct sqlite3 *db)
{
    const struct node_role *role = w->driver->role;
    const struct txid txid = w->record.txid;
    blob_unref(w->record.body);
    w->record = (struct record){0};
    w->found = false;
    assent_status status = role->lookup(role->arg, db, &txid, &w->found, &w->record);
    w->record.txid = txid;
    return status;
}

static assent_status work_run(struct storage_job *job, struct log_store *store)
{
    struct work *w = (struct work *)job;
    const struct node_role *role = w->driver->role;
    struct sqlite3 *db = log_store_db(store);
    blob_unref(w->verdict.detail);
    blob_unref(w->verdict.results);
    w->verdict = (struct node_verdict){0};
    switch (w->kind) {
    case WORK_LOOKUP:
        return work_lookup(w, db);
    case WORK_READ:
        role->read(role->arg, db, &w->point, w->ops, &w->verdict);
        job->bytes = blob_bytes(w->verdict.results).len;
        return ASSENT_OK;
    case WORK_PREPARE:
        role->check(role->arg, db, &w->record, w->ops, &w->verdict);
        if (w->verdict.status != ASSENT_OK)
            return w->verdict.status;
        break;
    case WORK_RECORD:
        break;
    }
    return log_store_append(store, &w->record);
}

static void work_commit(struct storage_job *job, struct log_store *store)
{
    struct work *w = (struct work *)job;
    const struct driver *d = w->driver;
    if (w->kind != WORK_RECORD && w->kind != WORK_PREPARE)
        return;
    w->seq = log_store_seq(store);
    d->role->durable(d->role->arg, &w->record);
    if (d->host.durable != NULL)
        d->host.durable(d->host.arg, &w->record);
}

static void work_free(struct work *w)
{
    struct effect *send;
    while ((send = TAILQ_FIRST(&w->then)) != NULL) {
        TAILQ_REMOVE(&w->then, send, link);
        effect_free(send);
    }
    blob_unref(w->record.body);
    blob_unref(w->ops);
    blob_unref(w->verdict.detail);
    blob_unref(w->verdict.results);
    free(w);
}

void driver_drop(struct storage_job *job)
{
    if (!continuity_owns(job))
        work_free((struct work *)job);
}

static void work_done(struct storage_job *job);

static struct work *work_new(struct driver *d, enum work_kind kind)
{
    struct work *w = xcalloc(1, sizeof *w);
    w->driver = d;
    w->kind = kind;
    TAILQ_INIT(&w->then);
    w->job.run = work_run;
    w->job.commit = work_commit;
    w->job.done = work_done;
    w->job.refusable = kind == WORK_PREPARE || kind == WORK_READ;
    w->job.reads_only = kind == WORK_LOOKUP || kind == WORK_READ;
    return w;
}

static void work_done(struct storage_job *job)
{
    struct work *w = (struct work *)job;
    struct driver *d = w->driver;
    struct event e = {0};
    struct effect *send;
    if (d->closing || d->convicted) { /* durable, and whoever waits for it will ask again */
        work_free(w);
        return;
    }
    if (w->kind == WORK_RECORD || w->kind == WORK_PREPARE)
        crashpoint("after-store", record_name(w->record.kind));
    if (w->seq != 0)
        continuity_stored(d->continuity, w->record.kind, w->seq);
    TAILQ_FOREACH (send, &w->then, link)
        d->host.send(d->host.arg, send->to, send->msg);
    switch (w->kind) {
    case WORK_LOOKUP:
        e.kind = EVENT_LOADED;
        e.loaded = (struct event_loaded){w->record.txid, w->found ? &w->record : NULL};
        break;
    case WORK_READ:
        e.kind = EVENT_READ_DONE;
        e.read_done = (struct event_read_done){
            w->token, job->status != ASSENT_OK ? job->status : w->verdict.status, w->verdict.detail,
            w->verdict.results, w->verdict.reached};
        break;
    case WORK_RECORD:
    case WORK_PREPARE:
        e.kind = EVENT_STORED;
        e.stored = (struct event_stored){.kind = w->record.kind,
                                         .txid = w->record.txid,
                                         .ballot = w->ballot,
                                         .status = job->status,
                                         .detail = w->verdict.detail,
                                         .cause.op = w->verdict.op,
                                         .results = w->verdict.results};
        break;
    }
    d->jobs--;
    step(d, &e, job->status != ASSENT_OVERLOADED);
    if (w->kind == WORK_RECORD && w->record.kind == RECORD_ACCEPT)
        recorder_accepted(d->recorder, &w->record.txid, w->submitted_us);
    work_free(w);
}

/* Records that a decision is carried out or done with: the next transaction's may share their sync.
 */
static bool is_lazy(const struct work *w)
{
    enum record_kind kind = w->record.kind;
    return w->kind == WORK_RECORD && (kind == RECORD_COMMITTED || kind == RECORD_ABORTED ||
                                      kind == RECORD_FINISHED || kind == RECORD_WATERMARK);
}

static void submit(struct driver *d, struct effect *effect)
{
    static const enum work_kind kinds[] = {[EFFECT_PERSIST] = WORK_RECORD,
                                           [EFFECT_PREPARE] = WORK_PREPARE,
                                           [EFFECT_LOOKUP] = WORK_LOOKUP,
                                           [EFFECT_READ] = WORK_READ};
    struct work *w = work_new(d, kinds[effect->kind]);
    w->record = effect->record;
    w->ballot = effect->ballot;
    w->ops = effect->ops;
    w->token = effect->token;
    w->submitted_us = d->step_us;
    w->point = effect->point;
    effect->record.body = NULL;
    effect->ops = NULL;
    TAILQ_CONCAT(&w->then, &effect->then, link);
    w->job.refusable |= effect->refusable;
    w->job.lazy = is_lazy(w);
    w->job.bytes = w->record.kind == RECORD_FILLED ? blob_bytes(w->record.body).len : 0;
    w->job.patient = w->kind == WORK_READ && w->point.copy && !w->point.urgent;
    if (w->kind == WORK_RECORD || w->kind == WORK_PREPARE)
        crashpoint("before-store", record_name(w->record.kind));
    d->jobs++;
    d->host.submit(d->host.arg, &w->job);
}

static void run_effects(struct driver *d, struct effects *effects)
{
    struct effect *effect;
    while ((effect = TAILQ_FIRST(effects)) != NULL) {
        TAILQ_REMOVE(effects, effect, link);
        switch (effect->kind) {
        case EFFECT_SEND:
            d->host.send(d->host.arg, effect->to, effect->msg);
            break;
        case EFFECT_HALT:
            d->host.halt(d->host.arg, effect->why);
            break;
        default:
            submit(d, effect);
            break;
        }
        effect_free(effect);
    }
}

/* ---- open ---- */

struct store_identity driver_identity(const struct cluster *cluster,
                                      const struct cluster_node *node,
                                      const uint8_t public_key[NOISE_KEY_BYTES])
{
    struct store_identity id = {.role = node->role, .node = node->id};
    memcpy(id.cluster, cluster->id, sizeof id.cluster);
    memcpy(id.name, node->name, sizeof id.name);
    memcpy(id.public_key, public_key, sizeof id.public_key);
    return id;
}

assent_status driver_append_incarnation(struct log_store *store, uint32_t incarnation)
{
    struct store_node node;
    struct writer w = {0};
    log_store_node(store, &node);
    writer_u32(&w, incarnation);
    const struct record record = {
        .kind = RECORD_INCARNATION, .ts = node.ceiling, .body = writer_blob(&w)};
    const assent_status status = log_store_append(store, &record);
    blob_unref(record.body);
    return status;
}

/* The next incarnation, durable before anything can be connected. */
static assent_status begin_incarnation(struct node_start *start, char *why, size_t why_size)
{
    start->incarnation = start->recovered.incarnation + 1;
    if (start->recovered.incarnation == 0 && start->self->replaced)
        start->incarnation += start->incarnations_before;
    start->mark.incarnation = start->incarnation;
    start->mark.seq = log_store_seq(start->store);
    assent_status status = log_store_begin(start->store);
    if (status == ASSENT_OK && !MUTANT(INCARNATION_NOT_DURABLE))
        status = driver_append_incarnation(start->store, start->incarnation);
    if (status == ASSENT_OK)
        status = log_store_commit(start->store);
    if (status != ASSENT_OK)
        snprintf(why, why_size, "%.400s%s", log_store_error(start->store),
                 status == ASSENT_DISK_FULL ? "; free space on its disk and restart the node" : "");
    return status == ASSENT_OK ? ASSENT_OK : ASSENT_STORAGE;
}

assent_status driver_open(const struct node_role *role, const struct disk *disk, const char *dir,
                          const uint8_t public_key[NOISE_KEY_BYTES], bool only_look,
                          struct node_start *start, uint32_t *in_doubt, char *why, size_t why_size)
{
    struct store_identity id = driver_identity(start->cluster, start->self, public_key);
    struct store_role store_role = role->store_role(role->arg);
    assent_status status =
        log_store_open(&start->store, disk, dir, &id, &store_role, why, why_size);
    if (status != ASSENT_OK)
        return status;
    log_store_node(start->store, &start->recovered);
    start->disk = disk;
    start->dir = dir;
    start->mark.key = (uint32_t)bytes_hash(bytes_of(public_key, NOISE_KEY_BYTES));
    start->mark.nonce = start->seed;
    if (!only_look)
        status = begin_incarnation(start, why, why_size);
    start->seed ^= (uint64_t)start->self->id << 32 | start->incarnation;
    if (status == ASSENT_OK)
        status = role->open(role->arg, start, in_doubt, why, why_size);
    return status;
}
