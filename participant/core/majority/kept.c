/*   W2  A standby stores all writes of a transaction or none, and sends RECEIPT when they are
 *       durable. It takes no locks, and does this however far behind it is.
 *   K1  It releases them when the transaction is aborted, or committed and copied. A conditional
 *       abort releases them too, because the coordinators forget a commit only after the primary
 *       has acknowledged it (uncopied.c). */
#include "participant/core/majority/kept.h"

#include <sys/param.h>

#include "participant/core/majority/collect.h"
#include "participant/core/participant.h"

#define FENCED_AGAIN_US 200000u /* between inquiries for an outcome that a successor waits for */
/* A tick may release this many more commits than have arrived. Deleting a whole backlog at once
 * would slow down the catch-up, and the receipts with it. */
#define RELEASE_EXTRA 500u

struct kept {
    TAILQ_ENTRY(kept) link;
    struct tx_head head;
    struct participants participants;
    struct blob *writes;
    struct set_list sets;
    hlc_ts commit_ts; /* 0: The outcome is not known. */
    bool secured;     /* The primary has given the outcome, which an operator may have forced. */
    bool storing;
    bool released; /* while its record was not durable yet */
    uint32_t inquiries;
    uint64_t kept_us;
    /* While in doubt, this times the next inquiry. A commit waits with it in the queue of a set. */
    struct timer timer;
    struct replica_set *queue;
};

/* ---- the table ---- */

static bool has_txid(const void *item, const void *txid)
{
    return txid_equal(&((const struct kept *)item)->head.txid, txid);
}

static struct kept *find(const struct participant *p, const struct txid *txid)
{
    return index_find(&p->kept.by_txid, txid_hash(&p->branches.key, txid), has_txid, txid);
}

static struct kept *add(struct participant *p, const struct tx_head *head,
                        const struct participants *participants, struct blob *writes)
{
    struct kept *k = xcalloc(1, sizeof *k);
    k->head = *head;
    k->participants = *participants;
    k->writes = writes;
    k->kept_us = p->now_us;
    k->timer = (struct timer){.kind = TIMER_KEPT, .owner = k};
    index_add(&p->kept.by_txid, txid_hash(&p->branches.key, &head->txid), k);
    TAILQ_INSERT_TAIL(&p->kept.in_doubt, k, link);
    p->kept.n++;
    p->kept.bytes += sizeof *k + writes->len;
    return k;
}

static void unqueue(struct participant *p, struct kept *k)
{
    timer_clear(k->queue != NULL ? &k->queue->kept : &p->timers, &k->timer);
    k->queue = NULL;
}

static void unlist(struct participant *p, struct kept *k)
{
    unqueue(p, k);
    if (k->commit_ts != 0)
        TAILQ_REMOVE(&p->kept.committed, k, link);
    else
        TAILQ_REMOVE(&p->kept.in_doubt, k, link);
}

static void drop(struct participant *p, struct kept *k)
{
    unlist(p, k);
    index_remove(&p->kept.by_txid, txid_hash(&p->branches.key, &k->head.txid), k);
    p->kept.n--;
    p->kept.bytes -= sizeof *k + k->writes->len;
    blob_unref(k->writes);
    free(k->sets.set);
    free(k);
}

void kept_init(struct participant *p)
{
    TAILQ_INIT(&p->kept.in_doubt);
    TAILQ_INIT(&p->kept.committed);
}

void kept_free(struct participant *p)
{
    while (!TAILQ_EMPTY(&p->kept.in_doubt))
        drop(p, TAILQ_FIRST(&p->kept.in_doubt));
    while (!TAILQ_EMPTY(&p->kept.committed))
        drop(p, TAILQ_FIRST(&p->kept.committed));
    index_free(&p->kept.by_txid);
    writer_free(&p->kept.released);
}

static void mark_committed(struct participant *p, struct kept *k, hlc_ts commit_ts)
{
    unlist(p, k);
    k->commit_ts = commit_ts;
    TAILQ_INSERT_TAIL(&p->kept.committed, k, link);
}

/* ---- releasing ---- */

static void release(struct participant *p, struct kept *k)
{
    unqueue(p, k);
    k->released = true;
    if (k->storing)
        return; /* It counts against the limits until the disk has taken it. */
    writer_raw(&p->kept.released, k->head.txid.b, TXID_BYTES);
    drop(p, k);
}

/* A primary that did not know of its successor has secured a forced commit after the end of its
 * term. The map has aborted that transaction, and the former primary reports the mixed outcome. */
static bool is_forced_too_late(const struct kept *k, const struct replica_set *s)
{
    if (MUTANT(KEEPS_LATE_FORCED))
        return false;
    return k->secured && k->head.epoch < s->term && k->commit_ts > s->term_begins;
}

static bool is_needed_by(const struct kept *k, const struct replica_set *s)
{
    if (MUTANT(KEPT_DROPPED_WHEN_DECIDED) && k->commit_ts != 0)
        return false;
    return !k->released && s->placement >= 0 && k->head.epoch >= s->cleared &&
           (k->commit_ts == 0 || k->commit_ts > s->copied) && !is_forced_too_late(k, s);
}

static bool is_needed_for(const struct kept *k, const struct replica_set *s)
{
    for (uint32_t i = 0; i < k->sets.n; i++)
        if (k->sets.set[i] == s)
            return is_needed_by(k, s);
    return false;
}

/* Releases the writes, or lets a commit wait for the first set that still needs it. */
static void review(struct participant *p, struct kept *k)
{
    uint32_t i = 0;
    while (i < k->sets.n && !is_needed_by(k, k->sets.set[i]))
        i++;
    if (i == k->sets.n) {
        release(p, k);
    } else if (k->commit_ts != 0 && k->queue != k->sets.set[i]) {
        unqueue(p, k);
        k->queue = k->sets.set[i];
        timer_set(&k->queue->kept, &k->timer, k->commit_ts);
    }
}

void kept_copied(struct participant *p, struct replica_set *s)
{
    struct timer *copied;
    while (p->kept.may_release > 0 && (copied = timers_pop(&s->kept, s->copied)) != NULL) {
        struct kept *k = copied->owner;
        const uint32_t before = p->kept.n;
        k->queue = NULL;
        review(p, k);
        p->kept.may_release -= before - p->kept.n; /* Another set may still need it. */
    }
}

void kept_review(struct participant *p)
{
    struct kept *k, *next;
    TAILQ_FOREACH_SAFE (k, &p->kept.in_doubt, link, next)
        review(p, k);
    TAILQ_FOREACH_SAFE (k, &p->kept.committed, link, next)
        review(p, k);
}

void kept_tick(struct participant *p)
{
    struct replica_set *s;
    p->kept.may_release = p->kept.arrived + RELEASE_EXTRA;
    p->kept.arrived = 0;
    TAILQ_FOREACH (s, &p->sets.all, link)
        kept_copied(p, s);
    if (p->kept.released.len > 0)
        effect_persist(p->effects, RECORD_RELEASED, NULL, 0, writer_blob(&p->kept.released));
}

/* ---- keeping ---- */

/* Whether a map has deposed the primary that would have prepared the transaction. */
static bool is_fenced(const struct kept *k)
{
    for (uint32_t i = 0; i < k->sets.n; i++)
        if (k->head.epoch < k->sets.set[i]->term)
            return true;
    return false;
}

/* Sends RECEIPT to all coordinators, at once if `after` is NULL. */
static void send_receipts(struct participant *p, const struct kept *k, struct effect *after)
{
    struct msg *m = msg_new(MSG_RECEIPT, &k->head);
    if (MUTANT(RECEIPT_BEFORE_DURABLE))
        after = NULL;
    for (int i = 0; i < p->config.coordinators; i++) {
        const node_id to = p->config.coordinator[i];
        if (MUTANT(RECEIPT_TO_LEADER_ONLY) && to != k->head.home.node)
            continue;
        if (after != NULL)
            effect_then_send(after, addr_node(to), msg_ref(m));
        else
            participant_send(p, to, msg_ref(m));
    }
    msg_unref(m);
}

static void inquire_later(struct participant *p, struct kept *k)
{
    const uint64_t wait_us = is_fenced(k) ? (uint64_t)FENCED_AGAIN_US << MIN(k->inquiries / 3, 3)
                                          : in_doubt_wait_us(p, k->inquiries);
    timer_set(&p->timers, &k->timer, p->now_us + participant_jitter(p, wait_us));
}

/* A refusal is silent. The client gets its message from the primary, which refuses the same writes,
 * or the transaction times out if a majority of standbys is over its limits.
 * Writes from an earlier term are refused because a successor may already have collected from this
 * standby, and the deposed primary could otherwise count it when it secures the outcome. */
static bool may_keep(struct participant *p, const struct msg *m, struct set_listing *l)
{
    if (p->kept.bytes + m->keep.writes->len > KEPT_BYTES_MAX ||
        p->kept.storing >= KEPT_STORING_MAX) {
        p->kept.refused++;
        return false;
    }
    if (m->head.epoch > p->map->number || p->sets.members == 0 ||
        !p->resource->each_write(p->resource->arg, &m->keep.client, m->keep.writes, set_list_key,
                                 l))
        return false;
    if (MUTANT(KEEPS_OLD_TERM))
        return !l->foreign && l->sets.n > 0;
    for (uint32_t i = 0; i < l->sets.n; i++)
        if (m->head.epoch < l->sets.set[i]->term || m->head.epoch < l->sets.set[i]->cleared)
            return false;
    return !l->foreign && l->sets.n > 0;
}

void kept_message(struct participant *p, const struct event *e)
{
    const struct msg *m = e->msg;
    struct kept *k = find(p, &m->head.txid);
    struct set_listing l = {.p = p};
    if (e->from.node != m->head.home.node)
        return;
    if (k != NULL && !k->storing)
        send_receipts(p, k, NULL);
    if (k != NULL || !may_keep(p, m, &l)) {
        free(l.sets.set);
        return;
    }
    k = add(p, &m->head, &m->keep.participants, blob_ref(m->keep.writes));
    k->sets = l.sets;
    k->storing = true;
    p->kept.storing++;
    p->kept.arrived++;
    const struct kept_record record = {k->head, k->participants, blob_bytes(k->writes)};
    send_receipts(
        p, k,
        effect_persist(p->effects, RECORD_KEPT, &k->head.txid, 0, kept_record_encode(&record)));
    inquire_later(p, k);
}

void kept_stored(struct participant *p, const struct txid *txid)
{
    struct kept *k = find(p, txid);
    k->storing = false;
    p->kept.storing--;
    if (k->released)
        release(p, k);
}

/* A map knows the outcome of a fenced transaction, so the nearest coordinator can answer. */
void kept_timer(struct participant *p, struct kept *k)
{
    const bool fenced = is_fenced(k);
    const node_id near = p->config.near_coordinator;
    if (!fenced && !k->storing)
        send_receipts(p, k, NULL);
    inquire_next(p, &k->head, &k->participants, fenced && near != 0 ? near : k->head.home.node,
                 &k->inquiries);
    inquire_later(p, k);
}

void kept_map_came(struct participant *p)
{
    struct kept *k;
    kept_review(p);
    TAILQ_FOREACH (k, &p->kept.in_doubt, link) {
        if (k->released || !is_fenced(k))
            continue;
        k->inquiries = 0;
        timer_set(&p->timers, &k->timer, p->now_us);
    }
}

/* ---- outcomes ---- */

/* A takeover may have waited for this outcome. */
static void resume_takeovers(struct participant *p)
{
    struct replica_set *s;
    TAILQ_FOREACH (s, &p->sets.all, link) {
        if (s->placement < 0)
            continue;
        succession_step(p, s);
        collect_answer(p, s);
    }
}

static void halt_for(struct participant *p, const struct kept *k)
{
    char text[TXID_TEXT_BYTES];
    effect_halt(p->effects, "transaction %s: its kept writes have two outcomes (I1)",
                txid_text(&k->head.txid, text));
}

void kept_decide(struct participant *p, const struct msg *decide)
{
    const struct outcome *outcome = &decide->decide.outcome;
    struct kept *k = p->kept.n == 0 ? NULL : find(p, &decide->head.txid);
    if (k == NULL || k->released || k->secured || outcome->kind == OUTCOME_NONE)
        return;
    /* The coordinators of a rescue may have lost a commit. The primary clears such writes. */
    const bool before_rescue = map_era(k->head.epoch) < map_era(p->map->number);
    const bool fenced = is_fenced(k);
    if (outcome_expired(outcome) && (k->commit_ts != 0 || before_rescue))
        return;
    if (k->commit_ts != 0) {
        if (outcome->commit_ts != k->commit_ts && !before_rescue)
            halt_for(p, k);
        return;
    }
    hlc_ts commit_ts = outcome->kind == OUTCOME_COMMITTED ? outcome->commit_ts : 0;
    if (MUTANT(REPLAYS_ABORTED) && fenced && commit_ts == 0)
        commit_ts = k->sets.set[0]->written + 1;
    if (commit_ts != 0) {
        mark_committed(p, k, commit_ts);
        review(p, k);
    } else {
        release(p, k);
    }
    if (fenced)
        resume_takeovers(p);
}

void kept_secure(struct participant *p, const struct event *e)
{
    struct reader r = reader_of(blob_bytes(e->msg->members.body));
    struct writer secured = {0};
    struct commit_id commit;
    while (commit_id_read(&r, &commit)) {
        struct kept *k = find(p, &commit.txid);
        if (k == NULL || k->released || commit.ts == 0)
            continue;
        commit_id_write(&secured, &commit);
        k->secured = true;
        mark_committed(p, k, commit.ts);
        review(p, k);
    }
    if (secured.len == 0)
        return;
    struct msg *m = msg_new(MSG_SECURED, NULL);
    m->members.body = writer_blob(&secured);
    if (MUTANT(SECURED_NOT_STORED))
        effect_send(p->effects, e->from, m);
    else
        effect_then_send(
            effect_persist(p->effects, RECORD_SECURED, NULL, 0, blob_ref(m->members.body)), e->from,
            m);
}

/* ---- for a takeover ---- */

static bool has_doubts_between(const struct participant *p, const struct replica_set *s,
                               uint32_t from, uint32_t before)
{
    const struct kept *k;
    TAILQ_FOREACH (k, &p->kept.in_doubt, link)
        if (k->head.epoch >= from && k->head.epoch < before && is_needed_for(k, s))
            return true;
    return false;
}

bool kept_has_doubts(const struct participant *p, const struct replica_set *s, uint32_t before)
{
    return has_doubts_between(p, s, 0, before);
}

/* After a rescue, only the former primary may know an outcome. Its tables then stand for it. */
bool kept_is_resolved(const struct participant *p, const struct replica_set *s)
{
    uint32_t covered = s->position >= s->fence_ts ? s->fence_term : 0;
    if (s->position >= set_placement(p, s)->majority.begins)
        covered = s->term;
    if (MUTANT(COLLECTS_UNRESOLVED))
        covered = s->term;
    if (MUTANT(POSITION_RESOLVES_NOTHING))
        covered = 0;
    return !has_doubts_between(p, s, covered, s->term);
}

void kept_each_commit(const struct participant *p, const struct replica_set *s,
                      void (*each)(void *arg, const struct commit_id *id, struct blob *writes),
                      void *arg)
{
    const struct kept *k;
    TAILQ_FOREACH (k, &p->kept.committed, link)
        if (is_needed_for(k, s))
            each(arg, &(struct commit_id){k->commit_ts, k->head.txid}, k->writes);
}

/* ---- a restart ---- */

static void restore_outcome(struct participant *p, const struct commit_id *commit)
{
    struct kept *k = find(p, &commit->txid);
    if (k == NULL || commit->ts == 0)
        return;
    k->secured = true;
    mark_committed(p, k, commit->ts);
}

bool kept_restore(struct participant *p, const struct record *record)
{
    struct reader r = reader_of(blob_bytes(record->body));
    struct commit_id commit = {record->ts, record->txid};
    struct kept_record kept;
    if (record->kind == RECORD_KEPT) {
        if (!kept_record_decode(r.rest, &kept))
            return false;
        if (find(p, &kept.head.txid) == NULL)
            add(p, &kept.head, &kept.participants, blob_new(kept.writes));
        restore_outcome(p, &commit);
        return true;
    }
    while (record->kind == RECORD_SECURED && commit_id_read(&r, &commit))
        restore_outcome(p, &commit);
    while (record->kind == RECORD_RELEASED && r.rest.len > 0 && !r.bad) {
        reader_raw(&r, commit.txid.b, TXID_BYTES);
        if (find(p, &commit.txid) != NULL)
            drop(p, find(p, &commit.txid));
    }
    return reader_done(&r);
}

static void find_sets(struct participant *p, struct kept *k)
{
    struct set_listing l = {.p = p};
    p->resource->each_write(p->resource->arg, NULL, k->writes, set_list_key, &l);
    k->sets = l.sets;
    k->kept_us = p->now_us;
}

void kept_start(struct participant *p)
{
    struct kept *k;
    TAILQ_FOREACH (k, &p->kept.committed, link)
        find_sets(p, k);
    TAILQ_FOREACH (k, &p->kept.in_doubt, link) {
        find_sets(p, k);
        inquire_later(p, k);
    }
}

void kept_stats(const struct participant *p, uint64_t now_us, struct majority_stats *out)
{
    const struct kept *k;
    out->kept = p->kept.n;
    out->kept_bytes = p->kept.bytes;
    out->kept_refused = p->kept.refused;
    TAILQ_FOREACH (k, &p->kept.in_doubt, link)
        if (!k->released && out->kept_in_doubt++ == 0)
            out->kept_in_doubt_oldest_us = now_us - k->kept_us;
}
