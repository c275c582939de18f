/* Tells the successor of a database participant which prepared transactions have committed
 * (docs/internals/databases.md, "Replacing a participant").
 *
 *   N1  A vote's manifest goes wherever the vote goes: into records, promises, proposals and maps.
 *   N2  An acceptor that finishes a record keeps its names, unless the transaction has aborted. So
 *       does an acceptor of a map for the commits that the map lists.
 *   N3  If it lacks a manifest that N2 needs, or deletes old names, it first records a gap.
 *   N4  It answers NAME_UNUSED only outside of its gaps, and only after a map has fenced the
 *       removed participant, or the standby's name. Every quorum thus has a member that does not
 *       say so of a commit.
 *   N5  A gap has only names for which the participant had voted when the gap arose. The youngest
 *       name that the participant reports afterwards therefore bounds it.
 *   N6  Any owner of a database can adopt a fenced branch. Its manifest then also has an entry
 *       under the branch's own name, and N3 to N5 treat the votes of all candidates alike. */
#include <sys/param.h>

#include "coordinator/core/txn.h"
#include "lib/base/invariant.h"
#include "lib/protocol/sql/sql.h"

/* A name stays until its participant has committed one that is so much younger. A dead participant
 * commits nothing, so its last names wait for any successor. */
#define KEPT_MS       900000u
#define PRUNE_STEP_MS 60000u
#define GAP_STEP_MS   1000u
#define REFENCE_US    2000000u
#define QUESTIONS_MAX 4096u
/* In a map's manifest, an entry for this node says that the map does not decide the transaction,
 * but only repeats its outcome. */
#define DECIDED_BEFORE 0

struct name_question {
    TAILQ_ENTRY(name_question) link;
    struct addr from;
    uint64_t request;
    struct name_answer answer; /* It holds unless the disk knows more. */
};

void names_init(struct coordinator *c)
{
    TAILQ_INIT(&c->names.questions);
}

void names_free(struct coordinator *c)
{
    struct name_question *q, *next;
    TAILQ_FOREACH_SAFE (q, &c->names.questions, link, next)
        free(q);
}

/* ---- gaps ---- */

bool names_restore(struct coordinator *c, const struct record *record)
{
    const uint32_t node = record_id_number(&record->txid);
    if (node > NODES_MAX)
        return false;
    c->names.gap_ms[node] = MAX(c->names.gap_ms[node], hlc_to_ms(record->ts));
    c->names.begun |= node == 0;
    return true;
}

/* The Unix time of the youngest name that a transaction of this time can have. */
static uint64_t youngest_name_ms(const struct coordinator *c, uint64_t txid_ms)
{
    return txid_ms + c->config.txid_skew_ms;
}

/* An earlier version may have written all that the log has so far. */
void names_start(struct coordinator *c)
{
    if (!c->names.begun)
        c->names.gap_ms[0] =
            youngest_name_ms(c, MAX(c->past.memory_ms, hlc_to_ms(c->past.watermark)));
}

static void forget_bounds(struct coordinator *c, node_id node)
{
    if (MUTANT(NAMES_BOUND_STAYS))
        return;
    c->names.misses++;
    c->names.bound_ms[node] = 0;
    if (node == 0)
        memset(c->names.bound_ms, 0, sizeof c->names.bound_ms);
}

static uint64_t bound_token(const struct coordinator *c)
{
    return (uint64_t)c->config.incarnation << 32 ^ c->names.misses;
}

void names_ask_bound(struct coordinator *c, node_id node)
{
    if (c->names.bound_ms[node] != 0 || node_set_has(&c->names.others, node))
        return;
    struct msg *m = msg_new(MSG_NAME_BOUND, NULL);
    m->ping.token = bound_token(c);
    coordinator_send(c, node, m);
}

void names_take_bound(struct coordinator *c, const struct event *e)
{
    uint64_t *bound_ms = &c->names.bound_ms[e->from.node];
    const struct map_candidate *candidate = map_candidate(c->maps.map, e->from.node);
    const uint64_t adoptable_ms = candidate == NULL ? 0 : candidate->fenced_ms;
    if (*bound_ms == 0 && e->msg->ping.token == bound_token(c))
        *bound_ms = MAX(MAX(e->msg->ping.wall_ms, adoptable_ms), 1);
}

/* The store may delete the node's names from before `prune_ms`. */
static void record_gap(struct coordinator *c, node_id node, uint64_t ms, uint64_t prune_ms)
{
    const struct txid id = record_id(node);
    c->names.gap_ms[node] = MAX(c->names.gap_ms[node], ms);
    if (c->names.bound_ms[node] != 0)
        c->names.bound_ms[node] = MAX(c->names.bound_ms[node], prune_ms);
    c->names.misses += prune_ms != 0;
    c->names.begun |= node == 0;
    effect_persist(c->effects, RECORD_NAMES_GAP, &id, hlc_from_ms(c->names.gap_ms[node]),
                   names_gap_record_encode(prune_ms));
}

void names_begin(struct coordinator *c)
{
    if (!c->names.begun)
        record_gap(c, 0, 0, 0);
}

/* A coordinator that gets no votes would otherwise widen its gap with every restart. */
void names_peer_up(struct coordinator *c, const struct event_peer *peer)
{
    if (c->is_participant[peer->node] && !node_set_has(&c->names.others, peer->node))
        names_begin(c);
}

static void miss_until(struct coordinator *c, node_id node, uint64_t ms)
{
    forget_bounds(c, node);
    if (ms > c->names.gap_ms[node])
        record_gap(c, node, ms + GAP_STEP_MS, 0);
}

static void miss(struct coordinator *c, node_id node, const struct txid *txid)
{
    const struct map *m = c->maps.map;
    const uint64_t ms = youngest_name_ms(c, txid_ms(txid));
    miss_until(c, node, ms);
    EACH_CANDIDATE (each, m)
        if (each->node != node && each->fenced_ms != 0 && map_are_peers(m, each->node, node))
            miss_until(c, each->node, MIN(ms, each->fenced_ms));
}

/* ---- transactions ---- */

void names_take(struct coordinator *c, struct txn *t, struct bytes manifest)
{
    const bool had = t->manifest != NULL;
    if (t->state != TXN_FINISHED)
        manifest_merge(&t->manifest, manifest, &t->head.txid);
    if (!had && t->manifest != NULL)
        LIST_INSERT_HEAD(&c->names.txns, t, names_link);
}

void names_drop(struct txn *t)
{
    if (t->manifest != NULL)
        LIST_REMOVE(t, names_link);
    blob_unref(t->manifest);
    t->manifest = NULL;
}

static bool is_missing(const struct coordinator *c, struct bytes manifest, node_id node)
{
    return !node_set_has(&c->names.others, node) && !manifest_has_node(manifest, node);
}

/* If an acceptor has accepted an abort, a commit needs a higher ballot and so another quorum. */
static bool may_commit(const struct txn *t)
{
    if (t->outcome.kind != OUTCOME_NONE)
        return t->outcome.kind == OUTCOME_COMMITTED;
    for (const struct accepted *a = t->accepted; a != NULL && a < t->accepted + t->participants.n;
         a++)
        if (a->vote.kind == VOTE_ABORTED ||
            (t->whole_abort && ballot_compare(t->whole_ballot, a->ballot) > 0))
            return false;
    return t->accepted != NULL;
}

/* An abort is otherwise durable only when all participants have settled. If one is dead, a restart
 * after the retention time would leave its vote, and no way to recover the outcome. */
void names_store_abort(struct coordinator *c, struct txn *t)
{
    struct vote votes[PARTICIPANTS_MAX] = {0};
    bool lacks_vote = false;
    if (t->outcome.kind != OUTCOME_ABORTED || !t->has_record || t->manifest == NULL ||
        t->accepted == NULL)
        return;
    for (int i = 0; i < t->participants.n; i++) {
        if (t->accepted[i].vote.kind == VOTE_NONE) {
            votes[i] = (struct vote){VOTE_ABORTED, 0, t->outcome.reason};
            lacks_vote = true;
        }
    }
    if (lacks_vote)
        acceptor_accept0(c, t, votes);
}

/* Returns whether this acceptor has the vote of participant i without its manifest. */
static bool lacks_manifest(const struct coordinator *c, const struct txn *t, int i)
{
    if (MUTANT(NAMES_GAP_IGNORED))
        return false;
    return may_commit(t) && t->accepted != NULL && t->accepted[i].vote.kind == VOTE_PREPARED &&
           is_missing(c, blob_bytes(t->manifest), t->participants.id[i]);
}

static void keep(struct coordinator *c, const struct txid *txid, enum name_fate fate,
                 struct bytes manifest)
{
    struct writer entries = {0};
    struct reader r = reader_of(manifest);
    const uint64_t old_ms = txid_ms(txid) - MIN(txid_ms(txid), KEPT_MS);
    for (struct manifest_entry entry; manifest_next(&r, &entry);) {
        if (entry.node == DECIDED_BEFORE)
            continue;
        manifest_write(&entries, &entry);
        if (c->is_participant[entry.node] && old_ms >= c->names.gap_ms[entry.node] + PRUNE_STEP_MS)
            record_gap(c, entry.node, old_ms, old_ms);
    }
    if (entries.len > 0) {
        names_begin(c);
        effect_persist(c->effects, RECORD_NAMES, txid, 0,
                       names_record_encode(fate, writer_view(&entries)));
    }
    writer_free(&entries);
}

void names_finish(struct coordinator *c, const struct txn *t)
{
    for (int i = 0; i < t->participants.n; i++)
        if (lacks_manifest(c, t, i))
            miss(c, t->participants.id[i], &t->head.txid);
    if (MUTANT(NAMES_END_WITH_RECORD))
        return;
    if (may_commit(t))
        keep(c, &t->head.txid, t->outcome.kind == OUTCOME_COMMITTED ? NAME_COMMITTED : NAME_UNKNOWN,
             blob_bytes(t->manifest));
}

static bool is_removed(const struct coordinator *c, node_id node)
{
    return !c->is_participant[node];
}

bool names_is_replaced(const struct coordinator *c, node_id node)
{
    return is_removed(c, node) || map_is_standby(c->maps.map, node);
}

bool names_orphaned(const struct coordinator *c, const struct txn *t)
{
    struct reader r = reader_of(blob_bytes(t->manifest));
    if (MUTANT(NAMES_NOBODY_INQUIRES))
        return false;
    for (struct manifest_entry entry; manifest_next(&r, &entry);)
        if (names_is_replaced(c, entry.node) && t->head.epoch <= c->maps.map->number &&
            participants_index(&t->participants, entry.node) >= 0)
            return true;
    return false;
}

/* ---- maps ---- */

/* What does not fit is left out, and becomes a gap. */
static void append(struct writer *w, struct bytes entries)
{
    if (w->len + entries.len <= MANIFEST_BYTES_MAX)
        writer_raw(w, entries.data, entries.len);
}

static struct blob *blob_or_null(struct writer *w)
{
    return w->len == 0 ? NULL : writer_blob(w);
}

struct blob *names_of_promise(struct coordinator *c, const struct map_promise *p)
{
    struct writer w = {0};
    if (p->accepted != NULL) /* The driver will propose an accepted map, and build none. */
        return blob_ref(p->accepted->manifest);
    for (uint32_t i = 0; i < p->n; i++) {
        const struct txn *t = txn_find(c, &p->held[i].head.txid);
        append(&w, blob_bytes(t == NULL ? NULL : t->manifest));
    }
    return blob_or_null(&w);
}

static bool misses_any(const struct coordinator *c, struct bytes manifest,
                       const struct participants *p)
{
    for (int i = 0; i < p->n; i++)
        if (is_missing(c, manifest, p->id[i]))
            return true;
    return false;
}

struct blob *names_of_proposal(const struct coordinator *c, const struct map *m)
{
    struct writer w = {0}, mark = {0};
    for (const struct map_listed *l = m->list; l < m->list + m->listed; l++) {
        const struct gathered *g;
        HASH_FIND(hh, c->maps.drive.gathered, &l->head.txid, sizeof l->head.txid, g);
        if (l->outcome.kind != OUTCOME_COMMITTED)
            continue;
        /* An entry that no promise has reported was left open by an earlier map. */
        const struct bytes entries = blob_bytes(g == NULL ? NULL : g->manifest);
        append(&w, entries);
        if ((g != NULL && g->held.outcome.kind == OUTCOME_NONE) ||
            !misses_any(c, entries, &l->participants))
            continue;
        mark.len = 0;
        manifest_write(&mark,
                       &(struct manifest_entry){.txid = l->head.txid, .node = DECIDED_BEFORE});
        append(&w, writer_view(&mark));
    }
    writer_free(&mark);
    return blob_or_null(&w);
}

void names_learn_map(struct coordinator *c, const struct map *m)
{
    const struct map *own = c->maps.accepted;
    if (m->number != c->maps.map->number + 1 || map_last_born_at(m) == m->number)
        forget_bounds(c, 0);
    if (c->seated && m->number != c->maps.map->number + 1 && !map_is_rescue(m))
        record_gap(c, 0, youngest_name_ms(c, m->made_ms + c->config.txid_skew_ms), 0);
    if (own == NULL || own->number != m->number || own->driver != m->driver ||
        own->made_ms != m->made_ms)
        return; /* A quorum of others has accepted it. */
    if (MUTANT(NAMES_NOT_FROM_MAPS))
        return;
    struct reader r = reader_of(blob_bytes(own->manifest));
    for (const struct map_listed *l = m->list; l < m->list + m->listed; l++) {
        struct reader ahead = r;
        struct bytes entries = {0};
        struct txid txid;
        if (manifest_next_txn(&ahead, &txid, &entries) && txid_equal(&txid, &l->head.txid))
            r = ahead;
        else
            entries = (struct bytes){0};
        if (l->outcome.kind != OUTCOME_COMMITTED)
            continue;
        keep(c, &l->head.txid, NAME_COMMITTED, entries);
        for (int i = 0; i < l->participants.n && !manifest_has_node(entries, DECIDED_BEFORE); i++)
            if (is_missing(c, entries, l->participants.id[i]))
                miss(c, l->participants.id[i], &l->head.txid);
    }
}

/* The map that has removed the node is not known, but it is no later than the active file's. */
static bool is_fenced(const struct coordinator *c, node_id node, uint64_t name_ms)
{
    const struct map *m = c->maps.map;
    if (MUTANT(NAMES_UNFENCED))
        return true;
    if (MUTANT(NAMES_BEYOND_FENCE))
        name_ms = 0;
    if (!is_removed(c, node))
        return name_ms <= map_candidate(m, node)->fenced_ms;
    return m->closed_at[node] != 0 && m->closed_at[node] >= m->described;
}

static bool map_leaves_open(const struct map *m, node_id node)
{
    for (const struct map_listed *l = m->list; l < m->list + m->listed; l++)
        if (l->outcome.kind == OUTCOME_NONE && participants_index(&l->participants, node) >= 0)
            return true;
    return false;
}

/* Returns a former owner whose vote for an adopted branch of this node may be undecided, or 0. */
static node_id open_adopter(const struct map *m, node_id node)
{
    EACH_CANDIDATE (each, m)
        if (each->term == 0 && map_are_peers(m, each->node, node) && map_leaves_open(m, each->node))
            return each->node;
    return 0;
}

/* If the map has left a transaction open, the next one may be able to decide it. */
static bool needs_fence(const struct coordinator *c, node_id node)
{
    return !is_fenced(c, node, c->names.unfenced_ms) ||
           (map_leaves_open(c->maps.map, node) && maps_age_us(c) >= REFENCE_US);
}

struct map *names_plan(struct coordinator *c, struct node_set *close)
{
    struct node_set *unfenced = &c->names.unfenced;
    for (node_id node = 1; node <= NODES_MAX && !node_set_empty(unfenced); node++)
        if (!names_is_replaced(c, node) || !needs_fence(c, node))
            node_set_drop(unfenced, node);
    if (node_set_empty(unfenced))
        return NULL;
    struct map *same = map_copy(c->maps.map);
    same->cause = MAP_AGAIN;
    *close = *unfenced;
    return same;
}

/* ---- questions ---- */

/* Returns whether a transaction from before this Unix time can have the name. */
static bool may_predate(const struct coordinator *c, const struct txid *id, uint64_t ms)
{
    return txid_ms(id) <= youngest_name_ms(c, ms + c->config.txid_skew_ms);
}

static bool is_in_gap(const struct coordinator *c, node_id node, const struct txid *id)
{
    const struct map *m = c->maps.map;
    const struct map_born *born = map_born(m, c->config.self);
    if (c->names.bound_ms[node] != 0 && txid_ms(id) > c->names.bound_ms[node])
        return false;
    if (txid_ms(id) <= MAX(c->names.gap_ms[0], c->names.gap_ms[node]) ||
        (map_era(m->number) > 0 && may_predate(c, id, m->set.ms)))
        return true;
    if (MUTANT(NAMES_OF_NEWCOMER))
        born = NULL;
    return born != NULL && may_predate(c, id, born->ms);
}

static bool may_be_missing(const struct coordinator *c, node_id node, const struct txid *id)
{
    const struct txn *t;
    if (is_in_gap(c, node, id))
        return true;
    TAILQ_FOREACH (t, &c->open, link) {
        for (int i = 0; i < t->participants.n; i++)
            if (map_are_peers(c->maps.map, t->participants.id[i], node) &&
                lacks_manifest(c, t, i) &&
                txid_ms(id) <= youngest_name_ms(c, txid_ms(&t->head.txid)))
                return true;
    }
    return false;
}

static enum name_fate fate_without_entry(struct coordinator *c, const struct event *e,
                                         const struct manifest_entry *name)
{
    /* A participant asks about a name only while it has no vote for it outstanding. An accepted map
     * may have the commit. A client cannot know whether the owner will adopt a branch. */
    const bool own = e->from.node == name->node;
    const bool adoptable = sql_is_branch(&name->id) && !is_removed(c, name->node);
    if ((!own && !names_is_replaced(c, name->node)) || (adoptable && e->from.node == 0) ||
        ((own || adoptable) && c->maps.accepted != NULL))
        return NAME_OPEN;
    const uint64_t ms = txid_ms(&name->id);
    if (!own && (!is_fenced(c, name->node, ms) || map_leaves_open(c->maps.map, name->node))) {
        if (e->from.node != 0)
            node_set_add(&c->names.unfenced, name->node);
        if (e->from.node != 0 && ms <= c->wall_ms)
            c->names.unfenced_ms = MAX(c->names.unfenced_ms, ms);
        return NAME_OPEN;
    }
    const node_id adopter = adoptable ? open_adopter(c->maps.map, name->node) : 0;
    if (adopter != 0) {
        node_set_add(&c->names.unfenced, adopter);
        return NAME_OPEN;
    }
    INVARIANT(O3, own || is_removed(c, name->node) ||
                      ms <= map_candidate(c->maps.map, name->node)->fenced_ms);
    return may_be_missing(c, name->node, &name->id) ? NAME_UNKNOWN : NAME_UNUSED;
}

/* An aborted group releases its branches, so several transactions can have one name. */
static void search_memory(const struct coordinator *c, struct name_answer *a)
{
    const struct txn *t;
    struct manifest_entry entry;
    LIST_FOREACH (t, &c->names.txns, names_link) {
        if (t->outcome.kind == OUTCOME_ABORTED || a->fate == NAME_COMMITTED ||
            !manifest_find(blob_bytes(t->manifest), a->entry.node, &a->entry.id, &entry))
            continue;
        if (t->outcome.kind == OUTCOME_COMMITTED) {
            a->fate = NAME_COMMITTED;
            a->entry = entry;
        } else if (t->state != TXN_FINISHED && !maps_over(c, t)) {
            a->fate = NAME_UNDECIDED;
            a->entry.txid = entry.txid;
        } else if (a->fate == NAME_UNUSED && may_commit(t)) {
            a->fate = NAME_UNKNOWN;
        }
    }
}

static void reply(struct coordinator *c, struct name_question *q)
{
    struct msg *m = msg_new(MSG_DOUBTS, NULL);
    if (q->from.node == 0) /* The detail has the hash of another client's id. */
        q->answer.entry.detail = (struct bytes){0};
    m->doubts.request = q->request;
    m->doubts.body = name_answer_encode(&q->answer);
    effect_send(c->effects, q->from, m);
    free(q);
}

void names_ask(struct coordinator *c, const struct event *e)
{
    const struct map_set *set = &c->maps.map->set;
    struct manifest_entry name;
    if (!name_ask_decode(blob_bytes(e->msg->doubt_ask.body), &name)) {
        inquest_say(c->effects, e, ASSENT_MALFORMED, "the question cannot be read");
        return;
    }
    if (!c->member || c->rollbacks.unconfirmed || c->names.waiting == QUESTIONS_MAX) {
        inquest_say(c->effects, e, ASSENT_PENDING, "it cannot answer for its log at present");
        return;
    }
    struct name_question *q = xmalloc(sizeof *q);
    const int earlier = may_predate(c, &name.id, set->ms) ? set->quorum : 0;
    *q = (struct name_question){
        .from = e->from,
        .request = e->msg->doubt_ask.request,
        .answer = {fate_without_entry(c, e, &name), (uint8_t)MAX(quorum(c), earlier), name}};
    search_memory(c, &q->answer);
    if (q->answer.fate == NAME_COMMITTED) {
        reply(c, q);
        return;
    }
    const struct txid key = names_key(name.node, &name.id);
    TAILQ_INSERT_TAIL(&c->names.questions, q, link);
    c->names.waiting++;
    effect_lookup(c->effects, &key);
}

void names_loaded(struct coordinator *c, const struct event_loaded *loaded)
{
    struct name_question *q = TAILQ_FIRST(&c->names.questions);
    struct name_answer kept;
    if (q == NULL)
        return;
    const struct txid key = names_key(q->answer.entry.node, &q->answer.entry.id);
    if (!txid_equal(&key, &loaded->txid)) /* Lookups end in the order in which they began. */
        return;
    TAILQ_REMOVE(&c->names.questions, q, link);
    c->names.waiting--;
    if (loaded->record != NULL && name_answer_decode(blob_bytes(loaded->record->body), &kept) &&
        (kept.fate == NAME_COMMITTED || q->answer.fate == NAME_UNUSED)) {
        q->answer.fate = kept.fate;
        q->answer.entry.txid = kept.entry.txid;
        q->answer.entry.detail = kept.entry.detail;
    }
    reply(c, q);
}
