/* Forced outcomes, and what contradicts them (docs/internals/quorum-loss.md,
 * "Heuristic decisions").
 *
 *   F1  nothing is forced while F+1 coordinators are heard who could decide it
 *   F2  FORCED is emitted before the ordinary record of the outcome; a start finishes what lacks
 *       the second
 *   F3  to the coordinators a forced transaction stays in doubt until they have told their outcome:
 *       it is asked about, has not settled, and gets no second vote (I3)
 *   F4  what they tell is durable before DECIDED, and is never forgotten
 *   F5  of a transaction from before a rescue nothing is presumed, and no outcome stops the node:
 *       it may have been forced while this participant was away */
#include "participant/core/force.h"

#include <stdlib.h>
#include <uthash.h>

#include "participant/core/decide.h"
#include "participant/core/doubt.h"
#include "participant/core/participant.h"

#define INQUIRIES_MAX 256u /* in one second */

struct force {
    UT_hash_handle hh;
    struct forced forced;
    uint32_t storing; /* its records that are not durable yet */
    uint32_t inquiries;
    TAILQ_ENTRY(force) untold_link; /* while forced.told is none */
};

static struct force *find(const struct participant *p, const struct txid *txid)
{
    struct force *f;
    HASH_FIND(hh, p->forces.by_txid, txid, sizeof *txid, f);
    return f;
}

const struct forced *force_find(const struct participant *p, const struct txid *txid)
{
    const struct force *f = find(p, txid);
    return f == NULL ? NULL : &f->forced;
}

bool force_is_untold(const struct participant *p, const struct txid *txid)
{
    const struct force *f = find(p, txid);
    return f != NULL && (f->forced.told.kind == OUTCOME_NONE || f->storing > 0);
}

void force_list(const struct participant *p, enum doubt_topic topic, struct writer *txids)
{
    for (const struct force *f = p->forces.by_txid; f != NULL; f = f->hh.next)
        if (topic == DOUBT_FORCED || (topic == DOUBT_MIXED && forced_is_mixed(&f->forced)) ||
            (topic == DOUBT_OPEN && f->forced.told.kind == OUTCOME_NONE))
            writer_raw(txids, f->forced.head.txid.b, TXID_BYTES);
}

void force_free(struct participant *p)
{
    struct force *f, *next;
    HASH_ITER (hh, p->forces.by_txid, f, next) {
        HASH_DEL(p->forces.by_txid, f);
        free(f);
    }
}

/* Takes the place of what was known of the transaction. */
static struct force *remember(struct participant *p, const struct forced *forced)
{
    struct force *f = find(p, &forced->head.txid);
    if (f == NULL) {
        f = xcalloc(1, sizeof *f);
        f->forced.head = forced->head;
        HASH_ADD(hh, p->forces.by_txid, forced.head.txid, sizeof(struct txid), f);
        p->stats.forced += forced->by.text[0] != '\0';
    } else if (f->forced.told.kind == OUTCOME_NONE) {
        TAILQ_REMOVE(&p->forces.untold, f, untold_link);
    }
    p->stats.mixed += forced_is_mixed(forced) && !forced_is_mixed(&f->forced);
    f->forced = *forced;
    if (forced->told.kind == OUTCOME_NONE)
        TAILQ_INSERT_TAIL(&p->forces.untold, f, untold_link);
    return f;
}

static struct effect *note(struct participant *p, const struct forced *forced)
{
    struct writer w = {0};
    remember(p, forced)->storing++;
    forced_write(&w, forced);
    return effect_persist(p->effects, RECORD_FORCED, &forced->head.txid, 0, writer_blob(&w));
}

void force_stored(struct participant *p, const struct txid *txid)
{
    struct force *f = find(p, txid);
    if (f != NULL)
        f->storing--;
}

bool force_restore(struct participant *p, const struct record *record)
{
    struct reader r = reader_of(blob_bytes(record->body));
    struct forced forced;
    forced_read(&r, &forced);
    if (MUTANT(FORCED_LOST_BY_RESTART))
        return true;
    if (reader_done(&r))
        remember(p, &forced);
    return reader_done(&r);
}

/* As if `from` had sent DECIDE. A commit timestamp that was chosen without this participant's vote
 * may be below it. */
static void carry_out(struct participant *p, struct branch *b, struct outcome outcome, node_id from)
{
    struct event e = {
        .kind = EVENT_MESSAGE, .from = addr_node(from), .msg = msg_new(MSG_DECIDE, &b->head)};
    const hlc_ts given_ts = outcome.commit_ts;
    if (outcome.kind == OUTCOME_COMMITTED && outcome.commit_ts < b->prepare_ts)
        outcome.commit_ts = b->prepare_ts;
    if (MUTANT(FORCED_BELOW_VOTE))
        outcome.commit_ts = given_ts;
    e.msg->decide = (struct msg_decide){outcome, b->participants};
    decide_message(p, &e, b);
    msg_unref(e.msg);
}

void force_start(struct participant *p)
{
    for (const struct force *f = p->forces.by_txid; f != NULL; f = f->hh.next) {
        struct branch *b = branch_find(p, &f->forced.head.txid);
        if (b != NULL && b->state == BRANCH_PREPARED)
            carry_out(p, b, f->forced.outcome, p->config.self);
    }
}

static bool is_before_rescue(const struct participant *p, const struct tx_head *head)
{
    return head->epoch != 0 && map_era(head->epoch) < map_era(p->map->number);
}

/* A lost incarnation may have committed it in the database or the service, and acknowledged that.
 * A conditional abort then says nothing about its outcome. */
static bool is_before_rollback(const struct participant *p, const struct branch *b)
{
    return b != NULL && b->state == BRANCH_PREPARED && p->config.has_database &&
           b->locked_us == 0 && quarantine_may_have_lost(p, &b->head.txid);
}

/* ---- the operator ---- */

/* Older than the retention, and than a coordinator: those that were there, and have not forgotten
 * it, may be too few for good. */
static bool is_stranded(const struct participant *p, const struct tx_head *head)
{
    return !is_before_rescue(p, head) && head->epoch < map_last_born_at(p->map) &&
           below_floor(p, &head->txid);
}

/* Why not, or NULL. */
static const char *refusal(const struct participant *p, const struct branch *b,
                           const struct outcome *outcome)
{
    char why[CLOCKS_WHY_BYTES];
    if (b == NULL || b->state != BRANCH_PREPARED)
        return "the transaction is not in doubt there";
    if (MUTANT(FORCED_BESIDE_MAJORITY))
        return NULL;
    if (doubt_hears_majority(p) && !is_before_rescue(p, &b->head) && !is_stranded(p, &b->head) &&
        !is_before_rollback(p, b))
        return "it can reach a majority of the coordinators, so they will decide the transaction";
    if (ts_refused(p, outcome->commit_ts, why, sizeof why))
        return "the commit timestamp is too far ahead of its clock";
    return NULL;
}

void force_message(struct participant *p, const struct event *e)
{
    struct txid txid;
    struct outcome outcome;
    if (!force_decode(blob_bytes(e->msg->doubt_ask.body), &txid, &outcome)) {
        inquest_say(p->effects, e, ASSENT_MALFORMED, "the request cannot be read");
        return;
    }
    struct branch *b = branch_find(p, &txid);
    const char *why = refusal(p, b, &outcome);
    if (why != NULL) {
        inquest_say(p->effects, e, ASSENT_INVALID, why);
        return;
    }
    struct outcome told = {0};
    if (doubt_hears_majority(p) &&
        (is_stranded(p, &b->head) ||
         is_before_rollback(p, b))) /* they will not tell: it has settled */
        told = (struct outcome){OUTCOME_ABORTED, 0, ASSENT_EXPIRED};
    note(p, &(struct forced){.head = b->head,
                             .participants = b->participants,
                             .prepare_ts = b->prepare_ts,
                             .outcome = outcome,
                             .by = *e->client,
                             .at_ms = p->wall_ms,
                             .told = told});
    if (MUTANT(FORCE_ANSWERED_EARLY))
        inquest_say(p->effects, e, ASSENT_OK, NULL);
    carry_out(p, b, outcome, p->config.self); /* its DECIDED goes to nobody */
    inquest_say_when_durable(p->effects, e);
}

void force_rescue_message(struct participant *p, const struct event *e)
{
    struct map *m = inquest_rescue(e, p->map, doubt_hears_majority(p), p->effects);
    if (m == NULL)
        return;
    lease_adopt(p, m);
    inquest_say_when_durable(p->effects, e);
}

/* ---- the coordinators ---- */

/* The vote is repeated only where it helps them to the same outcome. FORCED does not have the needs
 * of a vote, so a member of a majority prefix never repeats one. */
static void inquire(struct participant *p, struct force *f)
{
    const struct forced *forced = &f->forced;
    uint32_t n = (uint32_t)p->config.coordinators;
    const bool votes = forced->outcome.kind == OUTCOME_COMMITTED && p->sets.members == 0;
    for (uint32_t i = 0; i < n && votes; i++) {
        struct msg *vote = msg_new(MSG_VOTE, &forced->head);
        vote->vote.participants = forced->participants;
        vote->vote.vote = (struct vote){VOTE_PREPARED, forced->prepare_ts, ASSENT_OK};
        participant_send(p, p->config.coordinator[i], vote);
    }
    struct msg *m = msg_new(MSG_INQUIRE, &forced->head);
    m->inquire.participants = forced->participants;
    participant_send(p, p->config.coordinator[f->inquiries++ % n], m);
}

void force_second(struct participant *p)
{
    const struct force *first = TAILQ_FIRST(&p->forces.untold);
    if (MUTANT(FORCED_NEVER_ASKS))
        return;
    if (first == NULL || !doubt_hears_majority(p))
        return;
    for (uint32_t i = 0; i < INQUIRIES_MAX; i++) {
        struct force *f = TAILQ_FIRST(&p->forces.untold);
        if (f == NULL || (i > 0 && f == first))
            return;
        TAILQ_REMOVE(&p->forces.untold, f, untold_link);
        TAILQ_INSERT_TAIL(&p->forces.untold, f, untold_link);
        inquire(p, f);
    }
}

static struct msg *decided(const struct event *e)
{
    struct msg *m = msg_new(MSG_DECIDED, &e->msg->head);
    m->decided.outcome = e->msg->decide.outcome.kind;
    return m;
}

static void decide_forced(struct participant *p, const struct event *e, const struct force *f)
{
    struct forced next = f->forced;
    bool first = next.told.kind == OUTCOME_NONE;
    next.told = e->msg->decide.outcome;
    /* "Abort if you are in doubt": so do those who were not forced. */
    if (first && outcome_expired(&next.told) && !is_before_rescue(p, &next.head))
        next.told.reason = ASSENT_RECOVERED;
    if (MUTANT(FORCED_ACKNOWLEDGES_EARLY))
        effect_send(p->effects, e->from, decided(e));
    if (first || (forced_is_mixed(&next) && !forced_is_mixed(&f->forced)))
        effect_then_send(note(p, &next), e->from, decided(e));
    else if (f->storing == 0)
        effect_send(p->effects, e->from, decided(e));
}

/* False: it fits what is here, and is a DECIDE like any other. */
static bool decide_before_rescue(struct participant *p, const struct event *e, struct branch *b)
{
    const struct msg_decide *m = &e->msg->decide;
    bool commit = m->outcome.kind == OUTCOME_COMMITTED;
    struct outcome here = {OUTCOME_ABORTED, 0, ASSENT_RECOVERED};
    if (MUTANT(PRESUMES_OVER_RESCUE) && outcome_expired(&m->outcome))
        return false;
    if (b != NULL && b->state == BRANCH_PREPARED) {
        if (!outcome_expired(&m->outcome))
            carry_out(p, b, m->outcome, e->from.node);
        return true;
    }
    if (outcome_expired(&m->outcome) ||
        (b == NULL && (!commit || below_floor(p, &e->msg->head.txid))))
        return false;
    if (b != NULL && b->state != BRANCH_COMMITTED && b->state != BRANCH_ABORTED)
        return commit; /* the decider repeats it */
    if (b != NULL)
        here = b->outcome;
    if (MUTANT(CONTRADICTED_IN_SILENCE))
        here = m->outcome;
    const struct forced mixed = {.head = e->msg->head,
                                 .participants = m->participants,
                                 .outcome = here,
                                 .at_ms = p->wall_ms,
                                 .told = m->outcome};
    if (forced_is_mixed(&mixed))
        effect_then_send(note(p, &mixed), e->from, decided(e));
    else
        effect_send(p->effects, e->from, decided(e));
    return true;
}

bool force_takes(struct participant *p, const struct event *e, struct branch *b)
{
    const struct force *f = find(p, &e->msg->head.txid);
    if (e->msg->type != MSG_DECIDE || e->msg->decide.outcome.kind == OUTCOME_NONE)
        return f != NULL;
    const struct outcome *told = &e->msg->decide.outcome;
    const bool ended = b == NULL || b->state == BRANCH_COMMITTED;
    if ((f != NULL || (ended && is_before_rescue(p, &e->msg->head))) &&
        told->kind == OUTCOME_COMMITTED && uncopied_withholds(p, b, told->commit_ts, 0))
        return true; /* The decider repeats it. */
    if (f != NULL) {
        decide_forced(p, e, f);
        return true;
    }
    if (outcome_expired(told) && is_before_rollback(p, b))
        return true;
    bool in_doubt = b != NULL && b->state == BRANCH_PREPARED;
    return is_before_rescue(p, in_doubt ? &b->head : &e->msg->head) &&
           decide_before_rescue(p, e, b);
}
