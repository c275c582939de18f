/* Finishes what a removed participant or a former owner has left prepared in this database (rule
 * D10 in part.h). The coordinators say which names have committed (coordinator/core/names.c).
 *
 *   one coordinator says COMMITTED   it is committed, unless the name has been used again
 *   a quorum says UNUSED             it is rolled back
 *   a quorum says anything else      it is listed after a while, and the question is repeated */
#include <stdio.h>
#include <sys/param.h>

#include "lib/protocol/sql/manifest.h"
#include "participant/database/adapter/part.h"

#define PATIENCE_US      5000000u
#define RECHECK_US       200000u
#define LISTED_ASK_EVERY 10u /* surveys */

/* ---- the manifest of a vote ---- */

/* The detail of a branch is its proof, a slash and its id, as far as a successor needs them. */
static struct blob *manifest_of(const struct adapter *l, struct part *p)
{
    struct writer w = {0};
    EACH_PIECE (piece, p) {
        char detail[MANIFEST_DETAIL_BYTES_MAX] = "";
        const struct sql_id *id =
            piece->claim == NULL || piece->has_id_row ? NULL : &piece->claim->id;
        if (sql_is_branch(&piece->id))
            snprintf(detail, sizeof detail, "%.*s-%s",
                     piece->proof.kind == PROOF_JOURNAL_ROW ? 0
                                                            : (int)strcspn(piece->proof.text, "/"),
                     piece->proof.text, sql_id_attach((struct sql_key){"/"}, id).text);
        manifest_write(&w, &(struct manifest_entry){p->head.txid, l->config.self, piece->id,
                                                    bytes_of_text(detail)});
    }
    return writer_blob(&w);
}

void successor_inform(struct adapter *l, struct msg *vote)
{
    struct part *p = part_find(l, &vote->head.txid);
    if (p == NULL || vote->vote.vote.kind != VOTE_PREPARED)
        return;
    if (p->manifest == NULL)
        p->manifest = manifest_of(l, p);
    vote->manifest = blob_ref(p->manifest);
}

/* The log has every committed name above its watermark, unless the disk was restored. */
void successor_bound(struct adapter *l, const struct event *e)
{
    uint64_t past_ms = participant_past_ms(l->host.core(l->host.arg));
    if (!l->confirmed)
        return;
    if (MUTANT(NAMES_BOUND_TOO_LOW))
        past_ms = 0;
    struct msg *m = msg_new(MSG_NAME_BOUND, NULL);
    m->ping.token = e->msg->ping.token;
    m->ping.wall_ms =
        MAX(MAX(l->named_ms, past_ms), l->rollback.to_ms + UINT64_C(2) * l->config.txid_skew_ms);
    effect_send(l->effects, e->from, m);
}

/* ---- new transactions ---- */

static void release(struct adapter *l)
{
    timer_clear(&l->timers, &l->successor.timer);
    TAILQ_CONCAT(&l->asked, &l->successor.deferred, link);
}

static void inherit_until(struct adapter *l, uint64_t ms)
{
    l->ownership.inherited_ms = ms;
    ownership_note(l);
}

/* With a new log, it may replace a participant that is still voting. A first owner that has a
 * witness has committed before, and so has been through the wait. */
void successor_start(struct adapter *l)
{
    if (!MUTANT(ID_SUCCESSOR_CONFIRMS) && l->has_new_log)
        inherit_until(l, UINT64_MAX);
    l->successor.waits = l->witnesses.n == 0 || l->ownership.term > FIRST_TERM;
    if (MUTANT(SUCCESSOR_VOTES_EARLY))
        l->successor.waits = false;
}

void successor_begin(struct adapter *l)
{
    l->successor.waits = true;
    l->successor.late = l->successor.sent_late = false;
    survey_hasten(l);
}

/* The coordinators confirm a new participant only when they no longer hear the old one. */
bool successor_is_blind(const struct adapter *l)
{
    if (MUTANT(SUCCESSOR_SURVEYS_EARLY))
        return false;
    return l->successor.waits && !l->successor.late;
}

void successor_confirmed(struct adapter *l)
{
    if (l->ownership.inherited_ms == UINT64_MAX)
        inherit_until(l, l->wall_ms);
    if (successor_is_blind(l))
        survey_hasten(l);
}

static bool may_be_owed(const struct stray *s)
{
    return s->inherited && s->state != STRAY_LISTED && !s->answered &&
           (s->state == STRAY_WAITING || s->verdict != JOB_ROLLBACK);
}

void successor_review(struct adapter *l)
{
    const struct job *survey = l->surveyed;
    bool waits = survey == NULL || survey->status != ASSENT_OK || l->fence.up;
    if (l->confirmed)
        successor_confirmed(l);
    waits |= successor_is_blind(l);
    for (const struct stray *s = l->strays; s != NULL; s = s->hh.next)
        waits |= may_be_owed(s);
    l->successor.waits &= waits;
    release(l);
}

bool successor_defers(struct adapter *l, struct effect *prepare)
{
    struct successor *s = &l->successor;
    const bool failed = l->surveyed != NULL && l->surveyed->status != ASSENT_OK;
    if (!s->waits || !is_owner(l) || l->fence.up || breaker_is_open(l) ||
        (failed && l->surveyed_us == l->now_us) || l->now_us >= prepare->deadline_us)
        return false;
    if (failed)
        survey_hasten(l);
    if (!s->timer.set || prepare->deadline_us < s->timer.at_us)
        timer_set(&l->timers, &s->timer, prepare->deadline_us);
    TAILQ_INSERT_TAIL(&s->deferred, prepare, link);
    return true;
}

bool successor_admits(const struct adapter *l, struct job *job)
{
    if (!l->successor.waits)
        return true;
    if (breaker_is_open(l))
        return job_fail(job, ASSENT_UNREACHABLE, BREAKER_SILENT);
    if (l->surveyed == NULL)
        return job_fail(job, ASSENT_TIMED_OUT, "the database did not accept a connection in time");
    if (l->surveyed->status != ASSENT_OK)
        return job_fail_like(job, 0, l->surveyed);
    return job_fail(job, ASSENT_UNREACHABLE,
                    "the participant is still finishing the transactions of its predecessor");
}

/* ---- what the predecessor has left ---- */

static void list(struct adapter *l, struct stray *s)
{
    char why[DETAIL_BYTES_MAX], txid[TXID_TEXT_BYTES];
    const bool is_peer = ownership_peer(l, s->node) != NULL;
    if (txid_valid(&s->txid)) {
        snprintf(why, sizeof why,
                 "the coordinators have no outcome for its transaction %s: see 'assent indoubt'",
                 txid_text(&s->txid, txid));
        s->state = STRAY_LISTED;
        stray_stays(l, s, why);
    } else {
        stray_list(l, s,
                   is_peer
                       ? "it belongs to a former owner, and the coordinators cannot tell whether "
                         "it has committed. That participant finishes it if it returns"
                       : "it belongs to a participant that is no longer in the cluster, and the "
                         "coordinators cannot tell whether it has committed");
    }
}

/* A released coordinator gets no question, and counts as having answered. */
static bool quorum_has_answered(const struct adapter *l, const struct stray *s)
{
    const struct participant_config *config = participant_config_of(l->host.core(l->host.arg));
    int n = 0;
    for (int i = 0; i < config->coordinators; i++)
        n += node_set_has(&s->heard, config->coordinator[i]) ||
             node_set_has(&l->successor.released, config->coordinator[i]);
    return n > config->coordinators / 2;
}

void successor_ask(struct adapter *l, const struct stray *s)
{
    const struct participant_config *config = participant_config_of(l->host.core(l->host.arg));
    for (int i = 0; i < config->coordinators; i++) {
        struct msg *m = msg_new(MSG_NAME_ASK, NULL);
        m->doubt_ask.body = name_ask_encode(s->node, &s->id);
        effect_send(l->effects, addr_node(config->coordinator[i]), m);
    }
}

void successor_seen(struct adapter *l, struct stray *s)
{
    if (!s->inherited) { /* It may have been listed while its participant was down. */
        free(s->why);
        s->why = NULL;
        s->state = STRAY_WAITING;
        s->misplaced = false;
        s->inherited = true;
    }
    if (s->state == STRAY_WAITING && !quorum_has_answered(l, s))
        s->since_us = l->now_us;
    if (s->state == STRAY_WAITING && l->now_us - s->since_us >= PATIENCE_US)
        list(l, s);
    if (s->state == STRAY_WAITING)
        timer_set(&l->timers, &l->survey_timer, l->now_us + RECHECK_US);
    else if (s->verdict != JOB_RUN || l->surveys % LISTED_ASK_EVERY != 0)
        return;
    successor_ask(l, s);
}

static void judge(struct adapter *l, struct stray *s, enum job_kind verdict)
{
    s->state = STRAY_JUDGED;
    s->verdict = verdict;
    stray_tell(l, s);
    successor_review(l);
}

static void take_commit(struct adapter *l, struct stray *s, const struct manifest_entry *entry)
{
    const uint8_t *dash = memchr(entry->detail.data, '-', entry->detail.len);
    const struct sql_id id = sql_id_of(entry->detail);
    s->txid = entry->txid;
    if (dash != NULL)
        snprintf(s->number.text, sizeof s->number.text, "%.*s", (int)(dash - entry->detail.data),
                 (const char *)entry->detail.data);
    if (*id.hash != '\0')
        s->row = sql_id_row(&id, s->node, &entry->txid);
    if (MUTANT(SUCCESSOR_WITHOUT_ID_ROW))
        *s->row.entry = '\0';
    judge(l, s, sql_is_branch(&s->id) ? JOB_LOOKUP : JOB_COMMIT);
}

/* Without a lease, the name may be that of a later owner, which would miss its part. */
void successor_hears(struct adapter *l, const struct event *e)
{
    struct name_answer a;
    if (e->msg->doubts.status != ASSENT_OK || !ownership_covers(l, 0) ||
        !name_answer_decode(blob_bytes(e->msg->doubts.body), &a))
        return;
    const struct sql_name name = sql_name_of(l->config.cluster, a.entry.node, &a.entry.id);
    struct stray *s = stray_find(l, &name);
    if (s == NULL || !s->inherited || s->verdict != JOB_RUN)
        return;
    node_set_add(&s->heard, e->from.node);
    if (a.fate == NAME_UNUSED)
        node_set_add(&s->unused_at, e->from.node);
    if (a.fate == NAME_UNDECIDED)
        s->txid = a.entry.txid;
    if (MUTANT(SUCCESSOR_ASKS_ONE))
        a.quorum = 1;
    if (a.fate == NAME_COMMITTED)
        take_commit(l, s, &a.entry);
    else if (a.fate == NAME_UNUSED && node_set_count(&s->unused_at) >= a.quorum)
        judge(l, s, JOB_ROLLBACK);
}

/* PostgreSQL's number of the transaction shows whether this is still the one that had the vote. In
 * MariaDB and MySQL, the journal's key keeps a name from being used twice. */
void successor_adopted(struct adapter *l, struct stray *s, const struct proof *found)
{
    char why[DETAIL_BYTES_MAX], txid[TXID_TEXT_BYTES];
    if (MUTANT(SUCCESSOR_COMMITS_REUSED))
        *s->number.text = '\0';
    const size_t len = strlen(s->number.text);
    if (len == 0 || (strncmp(found->text, s->number.text, len) == 0 && found->text[len] == '/')) {
        s->proof = *found;
        judge(l, s, JOB_COMMIT);
        return;
    }
    snprintf(
        why, sizeof why,
        "transaction %s has committed an earlier branch with this name, so the name was reused",
        txid_text(&s->txid, txid));
    stray_list(l, s, why);
}
