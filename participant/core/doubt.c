/* What a participant tells an operator of its transactions. It changes nothing. */
#include "participant/core/doubt.h"

#include <stdlib.h>
#include <uthash.h>

#include "participant/core/participant.h"

/* Who waits for one transaction. */
struct queue {
    UT_hash_handle hh;
    const void *holder; /* key: its branch */
    const void *last;   /* the waiter that was counted last: it may want several of its keys */
    uint32_t waits;
    struct doubt_wait wait[DOUBT_WAITS_MAX];
};

struct telling {
    struct participant *p;
    bool shows_locks;
    bool queued; /* `queues` is filled */
    struct queue *queues;
    const void *waiter; /* while they are: who is looked at */
    struct doubt_wait wait;
    struct doubt_account *account; /* that is being filled */
};

bool doubt_hears_majority(const struct participant *p)
{
    int heard = 0;
    for (int i = 0; i < p->config.coordinators; i++)
        heard += p->up[p->config.coordinator[i]] != 0 && !p->silent[p->config.coordinator[i]];
    return heard > p->f;
}

static bool shows_locks(const struct participant *p, const struct event *e)
{
    const struct participant_files *files = p->config.files;
    return files != NULL && files->shows_locks != NULL && files->shows_locks(files->arg, e->client);
}

static void write_lock(void *arg, struct bytes key, bool range, bool writes)
{
    doubt_lock_write(arg, &(struct doubt_lock){writes, range, false, key});
}

static void list_locks(const struct telling *t, struct bytes named, struct writer *locks)
{
    const struct resource *resource = t->p->resource;
    struct txid txid;
    memcpy(txid.b, named.data, TXID_BYTES);
    const struct branch *b = branch_find(t->p, &txid);
    if (t->shows_locks && b != NULL && b->state == BRANCH_PREPARED && resource->locked != NULL)
        resource->locked(resource->arg, b->claim, write_lock, locks);
}

static void list(void *arg, const struct doubt_ask *ask, struct writer *txids)
{
    const struct participant *p = ((const struct telling *)arg)->p;
    const struct branch *b;
    if (ask->topic == DOUBT_LOCKS) {
        list_locks(arg, ask->named, txids);
        return;
    }
    if (ask->topic != DOUBT_IN_DOUBT) {
        force_list(p, ask->topic, txids);
        return;
    }
    /* One from before this start has not been locked in it, and is old enough. */
    TAILQ_FOREACH (b, &p->branches.unsettled, unsettled_link)
        if (b->state == BRANCH_PREPARED &&
            (b->locked_us == 0 || (p->now_us - b->prepared_us) / 1000 >= ask->age_ms_min))
            writer_raw(txids, b->head.txid.b, TXID_BYTES);
}

static void queue_behind(void *arg, void *holder)
{
    struct telling *t = arg;
    struct queue *q;
    HASH_FIND_PTR(t->queues, &holder, q);
    if (q == NULL) {
        q = xcalloc(1, sizeof *q);
        q->holder = holder;
        HASH_ADD_PTR(t->queues, holder, q);
    }
    if (q->last != t->waiter && q->waits++ < DOUBT_WAITS_MAX)
        q->wait[q->waits - 1] = t->wait;
    q->last = t->waiter;
}

/* Once for a question, however many it names. */
static void fill_queues(struct telling *t)
{
    const struct resource *resource = t->p->resource;
    struct branch *b, *next;
    const struct read *r;
    t->queued = true;
    TAILQ_FOREACH_SAFE (b, &t->p->branches.open, link, next) {
        if (b->state != BRANCH_LOCKING)
            continue;
        t->waiter = b;
        t->wait = (struct doubt_wait){b->prepare->prepare.client, b->head.txid};
        resource->writers(resource->arg, b->claim, queue_behind, t);
    }
    TAILQ_FOREACH (r, &t->p->reads.list, link) {
        t->waiter = r;
        t->wait = (struct doubt_wait){.client = r->client};
        if (r->writer != NULL)
            queue_behind(t, r->writer);
        else if (r->point.level == READ_STRONG && r->claim != NULL)
            resource->writers(resource->arg, r->claim, queue_behind, t);
    }
}

static void tell_lock(void *arg, struct bytes key, bool range, bool writes)
{
    const struct telling *t = arg;
    struct doubt_account *a = t->account;
    bool cut = key.len > DOUBT_KEY_BYTES;
    a->locks++;
    if (t->shows_locks && a->locks_told < DOUBT_LOCKS_MAX)
        a->lock[a->locks_told++] = (struct doubt_lock){
            writes, range, cut, bytes_of(key.data, cut ? DOUBT_KEY_BYTES : key.len)};
}

static void tell_in_doubt(struct telling *t, const struct branch *b, struct doubt_account *out)
{
    const struct resource *resource = t->p->resource;
    const struct queue *q;
    t->account = out;
    if (resource->locked != NULL)
        resource->locked(resource->arg, b->claim, tell_lock, t);
    if (!t->queued)
        fill_queues(t);
    HASH_FIND_PTR(t->queues, &b, q);
    if (q != NULL) {
        out->waits = q->waits;
        memcpy(out->wait, q->wait, sizeof out->wait);
    }
}

static bool account(void *arg, const struct txid *txid, struct doubt_account *out)
{
    struct telling *t = arg;
    const struct forced *f = force_find(t->p, txid);
    const struct branch *b = branch_find(t->p, txid);
    if (f != NULL)
        *out = (struct doubt_account){.state = DOUBT_DECIDED,
                                      .head = f->head,
                                      .outcome = f->outcome,
                                      .participants = f->participants,
                                      .is_forced = true,
                                      .forced = *f};
    else if (b != NULL)
        *out = (struct doubt_account){.state = b->outcome.kind != OUTCOME_NONE ? DOUBT_DECIDED
                                               : b->state == BRANCH_PREPARED   ? DOUBT_PREPARED
                                                                               : DOUBT_UNDER_WAY,
                                      .head = b->head,
                                      .outcome = b->outcome,
                                      .participants = b->participants,
                                      .client = b->client};
    else
        return false;
    int self = participants_index(&out->participants, t->p->config.self);
    if (f != NULL && self >= 0)
        out->prepare_ts[self] = f->prepare_ts;
    if (f == NULL && self >= 0 && out->state == DOUBT_PREPARED) {
        out->prepare_ts[self] = b->prepare_ts;
        tell_in_doubt(t, b, out);
    }
    return true;
}

void doubt_message(struct participant *p, const struct event *e)
{
    struct telling t = {.p = p, .shows_locks = shows_locks(p, e)};
    struct inquest_witness witness = {
        .arg = &t,
        .head = {doubt_hears_majority(p), p->map->number, hlc_now(&p->clock, p->stamp_ms), false},
        .map = p->map,
        .list = list,
        .account = account};
    struct queue *q, *next;
    for (int i = 0; i < p->config.coordinators; i++)
        if (p->leases.from[i].ceiling > witness.head.clock)
            witness.head.clock = p->leases.from[i].ceiling;
    inquest_ask(&p->inquests, e, &witness, p->effects);
    HASH_ITER (hh, t.queues, q, next) {
        HASH_DEL(t.queues, q);
        free(q);
    }
}

void doubt_loaded(struct participant *p, const struct event_loaded *loaded)
{
    const struct record *r = loaded->record;
    inquest_loaded(
        &p->inquests, &loaded->txid, r == NULL ? (struct outcome){0} : outcome_of_record(r),
        below_floor(p, &loaded->txid) || quarantine_may_have_lost(p, &loaded->txid), p->effects);
}
