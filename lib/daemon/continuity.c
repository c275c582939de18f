/*   R1  The first message on a connection carries the receiver's mark, as the sender remembers it.
 *       A node sends its own mark only after it has checked that one, so it erases no evidence.
 *   R2  A mark names only durable rows, so no crash can contradict it.
 *   R3  After a start, the core sees no peer or client until enough peers have answered, or for
 *       PATIENCE_US. It is told that it is unconfirmed until a majority of coordinators has.
 *   R4  A contradiction stops the core at once. The node records it, and starts again with an
 *       incarnation above all that it may have lost. */
#include "lib/daemon/continuity.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/base/mutant.h"
#include "lib/protocol/inquest.h"
#include "lib/storage/marks.h"

#define PATIENCE_US 1500000u /* A running peer dials at least once a second. */
#define HELD_MAX    65536u
#define SAVE_US     500000u
/* A node announces BURST batches at once, and then one for each ANNOUNCE_US. */
#define ANNOUNCE_US UINT64_C(100000)
#define BURST       16u
/* Besides all coordinators, this many participants remember a node's marks. */
#define PARTICIPANTS_TOLD 16

enum { FLAG_CONFIRMED = 1, FLAG_WITHDRAWN = 2 };

struct held {
    STAILQ_ENTRY(held) link;
    struct event event;
    struct client_name client;
};

struct own_job {
    struct storage_job job;
    struct continuity *owner;
    struct blob *body; /* It is NULL unless the job is under way. */
};

struct continuity {
    struct driver *driver;
    void (*deliver)(struct driver *d, struct event *e);
    const struct rollback *rollback; /* The core's. */
    struct marks *marks;
    struct mark own;
    uint32_t incarnation_limit; /* No earlier start can have had a greater one. */

    struct node_set awaited;   /* They are connected, and have not sent their first MARK. */
    struct node_set listening; /* They are connected, and have sent it. */
    struct node_set answered;  /* They have raised no objection since this start. */
    struct node_set withdrawn; /* These coordinators are in quarantine. */
    bool vouched;              /* A peer that is itself confirmed has answered. */

    uint64_t peer_epoch_ms; /* A peer's wall clock, less the monotonic clock here. */
    bool holds, stopping;
    uint32_t held_n;
    STAILQ_HEAD(, held) held;
    /* Each of these is UINT64_MAX while nothing is due. */
    uint64_t patience_us, announce_us, save_us;
    uint64_t spent_until_us; /* The announcements so far have used up the budget until then. */
    struct own_job save, verdict;
    struct rollback found;
};

static uint64_t now_us(const struct continuity *c)
{
    return c->driver->host.now_us(c->driver->host.arg);
}

static uint64_t wall_ms(const struct continuity *c)
{
    return c->driver->host.wall_ms(c->driver->host.arg);
}

static const struct cluster *cluster_of(const struct continuity *c)
{
    return c->driver->role->cluster(c->driver->role->arg);
}

static bool is_coordinator(const struct continuity *c)
{
    return c->driver->role->role == ROLE_COORDINATOR;
}

static bool is_known_intact(const struct continuity *c)
{
    return !c->driver->unconfirmed && c->rollback->stage == ROLLBACK_OVER;
}

static void arm(struct continuity *c)
{
    const uint64_t save_us = c->save.body == NULL ? c->save_us : UINT64_MAX;
    c->driver->due_us = MIN(MIN(c->patience_us, c->announce_us), save_us);
}

/* ---- the disk ---- */

static assent_status job_run(struct storage_job *job, struct log_store *store)
{
    const struct own_job *own = (struct own_job *)job;
    const struct continuity *c = own->owner;
    if (own == &c->save)
        return marks_save(c->marks, own->body) == 0 ? ASSENT_OK : ASSENT_SYSTEM;
    const assent_status status =
        log_store_append(store, &(struct record){.kind = RECORD_ROLLBACK, .body = own->body});
    return status == ASSENT_OK ? driver_append_incarnation(store, c->found.incarnation) : status;
}

bool continuity_owns(const struct storage_job *job)
{
    return job->run == job_run;
}

static void save_later(struct continuity *c)
{
    if (MUTANT(MARKS_NOT_SAVED))
        return;
    if (c->save_us == UINT64_MAX)
        c->save_us = now_us(c) + (c->stopping ? 0 : SAVE_US);
}

static void save_now(struct continuity *c);

static void job_done(struct storage_job *job)
{
    struct own_job *own = (struct own_job *)job;
    struct continuity *c = own->owner;
    const struct driver_host *host = &c->driver->host;
    const bool failed = job->status != ASSENT_OK; /* save_now() hands the job to another thread. */
    blob_unref(own->body);
    own->body = NULL;
    if (own == &c->save && c->stopping) /* No tick may follow. */
        save_now(c);
    if (c->driver->closing)
        return;
    if (own == &c->verdict) {
        host->restart(host->arg, &c->found);
        return;
    }
    if (failed && !c->stopping)
        save_later(c);
    arm(c);
    host->stepped(host->arg);
}

static void submit(struct continuity *c, struct own_job *own, struct blob *body)
{
    const struct driver_host *host = &c->driver->host;
    *own = (struct own_job){{.run = job_run, .done = job_done}, c, body};
    (own == &c->save ? host->run_aside : host->submit)(host->arg, &own->job);
}

static void save_now(struct continuity *c)
{
    if (c->save_us == UINT64_MAX)
        return;
    c->save_us = 0;
    if (c->save.body != NULL)
        return;
    c->save_us = UINT64_MAX;
    if (is_known_intact(c))
        c->marks->good_ms = MIN(wall_ms(c), c->peer_epoch_ms + now_us(c) / 1000);
    submit(c, &c->save, marks_encode(c->marks));
}

/* R4. */
static void convict(struct continuity *c, node_id peer, const struct mark *seen, uint64_t peer_ms)
{
    const uint64_t to_ms = MAX(MAX(wall_ms(c), peer_ms), c->rollback->to_ms);
    const uint32_t known = MAX(seen->incarnation, c->own.incarnation);
    c->found = (struct rollback){.stage = ROLLBACK_QUARANTINED,
                                 .peer = peer,
                                 .incarnation = MAX(known, c->incarnation_limit) + 1,
                                 .from_ms = MIN(c->marks->good_ms, to_ms),
                                 .to_ms = to_ms};
    c->driver->convicted = c->driver->unconfirmed = true;
    submit(c, &c->verdict, rollback_encode(&c->found));
}

/* ---- telling the peers ---- */

/* A MARK has either the receiver's mark (R1) or the sender's. */
static struct msg *mark_msg(const struct continuity *c, const struct mark *mark)
{
    struct msg *m = msg_new(MSG_MARK, NULL);
    struct writer w = {0};
    const bool withdrawn = is_coordinator(c) && c->rollback->stage != ROLLBACK_OVER;
    const bool confirmed = is_known_intact(c);
    mark_write(&w, mark);
    writer_u64(&w, wall_ms(c));
    writer_u8(&w, (uint8_t)((confirmed ? FLAG_CONFIRMED : 0) | (withdrawn ? FLAG_WITHDRAWN : 0)));
    m->members.body = writer_blob(&w);
    return m;
}

static void tell(struct continuity *c, node_id node, const struct mark *mark)
{
    struct msg *m = mark_msg(c, mark);
    c->driver->host.send(c->driver->host.arg, addr_node(node), m);
    msg_unref(m);
}

static void announce(struct continuity *c, int participants)
{
    const struct cluster *cluster = cluster_of(c);
    struct msg *m = mark_msg(c, &c->own);
    for (const struct cluster_node *n = cluster->node; n < cluster->node + cluster->nodes; n++)
        if (node_set_has(&c->listening, n->id) &&
            (n->role == ROLE_COORDINATOR || participants-- > 0))
            c->driver->host.send(c->driver->host.arg, addr_node(n->id), m);
    msg_unref(m);
}

static void announce_within_budget(struct continuity *c)
{
    const uint64_t now = now_us(c);
    if (c->spent_until_us > now + BURST * ANNOUNCE_US) {
        c->announce_us = c->spent_until_us - BURST * ANNOUNCE_US;
        return;
    }
    c->announce_us = UINT64_MAX;
    c->spent_until_us = MAX(c->spent_until_us, now) + ANNOUNCE_US;
    announce(c, PARTICIPANTS_TOLD);
    save_later(c);
}

/* An idle node writes only the first three kinds, which a later start makes up for. */
void continuity_stored(struct continuity *c, enum record_kind kind, uint64_t seq)
{
    if (kind == RECORD_CEILING || kind == RECORD_WATERMARK || kind == RECORD_REACHED)
        return;
    if (MUTANT(MARK_BEFORE_DURABLE))
        seq += c->driver->jobs - 1;
    const bool is_new = seq > c->own.seq && c->announce_us == UINT64_MAX;
    c->own.seq = MAX(c->own.seq, seq);
    if (kind == RECORD_ROLLBACK)
        announce(c, NODES_MAX);
    if (!is_new)
        return;
    announce_within_budget(c);
    arm(c);
}

/* ---- R3 ---- */

static void hold(struct continuity *c, const struct event *e)
{
    struct held *h = xmalloc(sizeof *h);
    h->event = *e;
    if (e->kind == EVENT_MESSAGE)
        msg_ref(e->msg);
    if (e->client != NULL) {
        h->client = *e->client;
        h->event.client = &h->client;
    }
    STAILQ_INSERT_TAIL(&c->held, h, link);
    c->held_n++;
}

static void release(struct continuity *c, bool delivers)
{
    struct held *h;
    c->holds = false;
    while ((h = STAILQ_FIRST(&c->held)) != NULL) {
        STAILQ_REMOVE_HEAD(&c->held, link);
        if (delivers)
            c->deliver(c->driver, &h->event);
        if (h->event.kind == EVENT_MESSAGE)
            msg_unref(h->event.msg);
        free(h);
    }
}

static bool participants_have_answered(const struct continuity *c)
{
    const struct cluster *cluster = cluster_of(c);
    int left = PARTICIPANTS_TOLD;
    for (const struct cluster_node *n = cluster->node; n < cluster->node + cluster->nodes; n++)
        if (n->role == ROLE_PARTICIPANT && left-- > 0 && !node_set_has(&c->answered, n->id))
            return false;
    return true;
}

static void confirm(struct continuity *c)
{
    c->driver->unconfirmed = false;
    announce(c, NODES_MAX);
}

/* The F coordinators that make a majority with this one may all have missed its votes. The
 * participants have not, so a coordinator waits for them as well. */
static void review(struct continuity *c)
{
    if (!c->driver->unconfirmed && !c->holds)
        return;
    const struct cluster *cluster = cluster_of(c);
    const bool patient = c->patience_us != UINT64_MAX && c->held_n < HELD_MAX;
    const int f = cluster->coordinators / 2;
    int others = 0;
    for (int i = 0; i < cluster->coordinators; i++)
        others += node_set_has(&c->answered, cluster->coordinator[i]) &&
                  !node_set_has(&c->withdrawn, cluster->coordinator[i]);
    bool enough = others > f || (!patient && c->vouched);
    if (is_coordinator(c) && others == f)
        enough = participants_have_answered(c) || (!patient && !node_set_empty(&c->answered));
    if (MUTANT(SERVES_UNCONFIRMED))
        enough = true;
    if (enough && c->driver->unconfirmed)
        confirm(c);
    if (enough || !patient)
        release(c, true);
}

/* ---- events ---- */

static void pass_on(struct continuity *c, struct event *e)
{
    if (c->holds)
        hold(c, e);
    else
        c->deliver(c->driver, e);
}

static void on_mark(struct continuity *c, node_id from, struct bytes body)
{
    struct reader r = reader_of(body);
    const struct mark mark = mark_read(&r);
    const uint64_t peer_ms = reader_u64(&r);
    const uint8_t flags = reader_u8(&r);
    if (r.bad)
        return;
    if (!node_set_has(&c->awaited, from)) {
        c->marks->peer[from] = mark;
        save_later(c);
    } else if (mark.incarnation > c->rollback->incarnation &&
               marks_contradict(c->marks, &c->own, &mark)) {
        convict(c, from, &mark, peer_ms);
        return;
    } else {
        node_set_drop(&c->awaited, from);
        node_set_add(&c->listening, from);
        node_set_add(&c->answered, from);
        tell(c, from, &c->own);
    }
    c->peer_epoch_ms = peer_ms - now_us(c) / 1000;
    c->vouched |= (flags & FLAG_CONFIRMED) != 0;
    node_set_put(&c->withdrawn, from, (flags & FLAG_WITHDRAWN) != 0);
    if ((flags & FLAG_WITHDRAWN) != 0)
        pass_on(c, &(struct event){.kind = EVENT_PEER_CLOCK, .peer = {from, .silent = true}});
}

static void on_up(struct continuity *c, const struct event_peer *peer)
{
    node_set_drop(&c->listening, peer->node);
    node_set_add(&c->awaited, peer->node);
    tell(c, peer->node, &c->marks->peer[peer->node]);
}

static void on_tick(struct continuity *c)
{
    const uint64_t now = now_us(c);
    if (now >= c->patience_us)
        c->patience_us = UINT64_MAX;
    if (now >= c->announce_us)
        announce_within_budget(c);
    if (now >= c->save_us)
        save_now(c);
}

/* Returns whether the core has nothing to do with the request. An operator can vouch for a node
 * whose peers are gone. */
static bool on_accept_loss(struct continuity *c, const struct event *e)
{
    if (c->driver->unconfirmed)
        confirm(c);
    if (c->rollback->stage != ROLLBACK_OVER)
        return false;
    struct msg *m = inquest_reply(e, ASSENT_OK, NULL);
    c->driver->host.send(c->driver->host.arg, e->from, m);
    msg_unref(m);
    return true;
}

/* Returns whether the event is also the core's. */
static bool on_event(struct continuity *c, struct event *e)
{
    switch (e->kind) {
    case EVENT_MESSAGE:
        if (e->msg->type == MSG_MARK)
            on_mark(c, e->from.node, blob_bytes(e->msg->members.body));
        return e->msg->type == MSG_ACCEPT_LOSS ? !on_accept_loss(c, e) : e->msg->type != MSG_MARK;
    case EVENT_PEER_UP:
        on_up(c, &e->peer);
        break;
    case EVENT_PEER_DOWN:
        node_set_drop(&c->listening, e->peer.node);
        save_now(c);
        break;
    case EVENT_PEER_CLOCK:
        e->peer.silent |= node_set_has(&c->withdrawn, e->peer.node);
        break;
    case EVENT_TICK:
        on_tick(c);
        break;
    default:
        break;
    }
    return true;
}

bool continuity_admits(struct continuity *c, struct event *e)
{
    const enum msg_type type = e->kind == EVENT_MESSAGE ? e->msg->type : MSG_MARK;
    if (c->driver->convicted)
        return false;
    if (type != MSG_MARK && type != MSG_ACCEPT_LOSS && (!c->holds || type == MSG_STATUS))
        return true;
    const bool passes = on_event(c, e);
    if (!c->driver->convicted)
        review(c);
    arm(c);
    if (passes && (!c->holds || e->kind == EVENT_TICK))
        return true;
    if (passes)
        hold(c, e);
    c->driver->host.stepped(c->driver->host.arg);
    return false;
}

struct continuity *continuity_new(struct driver *d, const struct node_start *start,
                                  void (*deliver)(struct driver *d, struct event *e))
{
    struct continuity *c = xmalloc(sizeof *c);
    *c = (struct continuity){.driver = d,
                             .deliver = deliver,
                             .rollback = d->role->rollback(d->role->arg),
                             .marks = marks_open(start->disk, start->dir, &start->mark),
                             .own = start->mark,
                             .incarnation_limit = start->incarnations_before,
                             .holds = true,
                             .announce_us = UINT64_MAX,
                             .save_us = UINT64_MAX};
    STAILQ_INIT(&c->held);
    c->own.seq++; /* INCARNATION is durable. */
    c->patience_us = now_us(c) + PATIENCE_US;
    d->unconfirmed = true;
    arm(c);
    return c;
}

void continuity_free(struct continuity *c)
{
    if (c == NULL)
        return;
    release(c, false);
    blob_unref(c->save.body);
    blob_unref(c->verdict.body);
    marks_free(c->marks);
    free(c);
}

void continuity_stop(struct continuity *c)
{
    c->stopping = true;
    if (c->announce_us != UINT64_MAX && !c->driver->convicted)
        announce(c, PARTICIPANTS_TOLD);
    save_now(c);
    arm(c);
}

void continuity_status(const struct continuity *c, struct writer *text)
{
    const struct rollback *r = c->driver->convicted ? &c->found : c->rollback;
    writer_format(text, "unconfirmed %d\nrolled_back %d\n", c->driver->unconfirmed && !c->holds,
                  (int)r->stage);
    if (r->incarnation != 0)
        writer_format(text, "rolled_back_from_ms %" PRIu64 "\nrolled_back_to_ms %" PRIu64 "\n",
                      r->from_ms, r->to_ms);
    if (r->stage != ROLLBACK_OVER)
        writer_format(text, "rolled_back_map %u\n", r->map);
}
