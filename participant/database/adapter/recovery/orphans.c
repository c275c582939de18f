#include "participant/database/adapter/recovery/orphans.h"

#include "lib/base/invariant.h"
#include "participant/database/adapter/queues/commit_order.h"
#include "participant/database/adapter/queues/vote_barrier.h"
#include "participant/database/adapter/recovery/adoption.h"
#include "participant/database/adapter/recovery/name_query.h"
#include "participant/database/adapter/state/ownership.h"
#include "participant/database/adapter/state/running_blocks.h"
#include "participant/database/adapter/state/scan_schedule.h"
#include "participant/database/adapter/state/transaction.h"

#define PATIENCE_US      5000000u  /* An inherited orphan without a verdict is then listed. */
#define RESTART_US       10000000u /* An orphan that is found this soon may precede the start. */
#define OVERDUE_US       2000000u  /* A repeated commit request arrives within this time. */
#define NEIGHBOR_US      5000000u  /* Another database of the server rolls its own back by then. */
#define RECHECK_US       200000u
#define LISTED_ASK_EVERY 10u /* This many scans lie between two questions about a listed one. */

enum orphan_state { ORPHAN_WAITING, ORPHAN_LOOKING, ORPHAN_JUDGED, ORPHAN_LISTED };

struct orphan {
    UT_hash_handle hh;
    uint64_t since_us, timeout_us;
    uint32_t term;   /* The term in which it was first seen. */
    uint64_t scan;   /* The number of the last scan that has found it. */
    struct job *job; /* The running one, or NULL. */
    struct timer timer;
    char *why; /* The warning that it stays prepared, or NULL. */
    enum orphan_state state;
    bool has_verdict;
    enum job_kind verdict; /* A branch is looked up before its commit. */
    struct sql_name name;
    node_id node;
    struct txid id;
    bool answered;  /* The server has carried out the verdict, or has refused it. */
    bool misplaced; /* It is in another database than its name says, so nothing can commit it. */

    bool inherited; /* Only the coordinators know its fate. The remaining fields are for that. */
    struct node_set heard, unused_at; /* These coordinators have answered, or have said UNUSED. */
    bool unused;                      /* A quorum has said so. It waits for its adoption. */
    struct txid txid;                 /* The transaction that has it, if one is known. */
    bool is_open; /* The last question has to be repeated after a map, even if it is listed. */
    struct inherited_commit commit;
    struct proof proof;
};

struct orphans {
    struct orphan *by_name;
    uint64_t scans, first_scan_us;
};

static struct orphan *find(const struct adapter *a, const struct sql_name *name)
{
    struct orphan *o;
    HASH_FIND(hh, a->orphans->by_name, name->text, (unsigned)strlen(name->text), o);
    return o;
}

/* Another owner may have adopted and committed it since then. */
static bool is_of_other_term(const struct adapter *a, const struct orphan *o)
{
    return sql_is_branch(&o->id) && o->term != ownership_get(a).term;
}

static void drop(struct adapter *a, struct orphan *o)
{
    timer_clear(&a->timers, &o->timer);
    HASH_DELETE(hh, a->orphans->by_name, o);
    job_free(o->job);
    free(o->why);
    free(o);
}

static void destroy(struct adapter *a)
{
    while (a->orphans->by_name != NULL)
        drop(a, a->orphans->by_name);
}

static void warn_once(struct adapter *a, struct orphan *o, const char *why)
{
    char sentence[2 * DETAIL_BYTES_MAX];
    if (o->why != NULL)
        return;
    snprintf(sentence, sizeof sentence, "'%s' stays prepared, with its locks: %s", o->name.text,
             why);
    o->why = xstrdup(sentence);
    context_log(a, "database.left_prepared", "%s", sentence);
}

static void list(struct adapter *a, struct orphan *o, const char *why)
{
    char more[DETAIL_BYTES_MAX + 64];
    snprintf(more, sizeof more, "%s; commit it or roll it back by hand", why);
    o->state = ORPHAN_LISTED;
    warn_once(a, o, more);
}

bool orphans_yield(struct adapter *a, const struct sql_name *name)
{
    struct orphan *o = find(a, name);
    if (o == NULL)
        return true;
    bool yields = o->state == ORPHAN_WAITING;
    if (MUTANT(SQL_JUDGED_IS_ADOPTED))
        yields |= o->state == ORPHAN_JUDGED && o->job == NULL;
    if (yields)
        drop(a, o);
    return yields;
}

bool orphans_include(const struct adapter *a, const struct sql_name *name)
{
    return find(a, name) != NULL;
}

static void carry_out(struct adapter *a, struct orphan *o, enum job_kind verdict)
{
    INVARIANT(D5, transactions_piece(a, &o->name) == NULL);
    o->state = ORPHAN_JUDGED;
    o->has_verdict = true;
    o->verdict = verdict;
    if (verdict != JOB_ROLLBACK && commit_order_delays(a, &o->commit.order, &o->txid))
        return; /* Each scan tries again. */
    o->commit.order.awaited = 0;
    o->job = job_new(verdict, o->name);
    o->job->branch = o->inherited && verdict != JOB_ROLLBACK && sql_is_branch(&o->id);
    if (verdict == JOB_ROLLBACK)
        job_finish(o->job)->cleans_up = o->inherited;
    if (verdict == JOB_ROLLBACK && sql_is_branch(&o->id))
        ownership_guard_rollback(a, o->job, &o->id);
    if (verdict == JOB_COMMIT) {
        vote_barrier_expire(a, UINT64_MAX);
        o->job->proof = o->proof;
        job_finish(o->job)->row = o->commit.row;
    }
    context_submit(a, o->job, &o->timer, a->now_us + JOB_TIMEOUT_US);
}

bool orphans_loaded(struct adapter *a, const struct sql_name *name, const struct record *outcome)
{
    struct orphan *o = find(a, name);
    if (o == NULL || o->state != ORPHAN_LOOKING)
        return false;
    bool committed = outcome != NULL && outcome->kind == RECORD_COMMITTED;
    bool forgotten = outcome == NULL && txid_ms(&o->id) < hlc_to_ms(a->watermark);
    if (MUTANT(SQL_FORGOTTEN_IS_ABORT))
        forgotten = false;
    const bool lost = rollback_may_have_lost(&a->rollback, &o->id, a->config.txid_skew_ms);
    if (is_of_other_term(a, o) || ((committed || forgotten || lost) && !ownership_is_current(a))) {
        o->state = ORPHAN_WAITING;
    } else if (!committed && lost) {
        list(a, o, "the participant's disk was restored, so it may have lost its vote");
    } else if (forgotten) {
        list(a, o, "it is older than the retention time, so its outcome is not known");
        o->inherited = true;
        name_query_ask(a, o->node, &o->id);
    } else if (committed && sql_is_branch(&o->id)) {
        list(a, o,
             "a branch with this name was already committed, so either the server was "
             "restored or the name was reused");
    } else {
        INVARIANT(D5, outcome != NULL || txid_ms(&o->id) >= hlc_to_ms(a->watermark));
        carry_out(a, o, committed ? JOB_COMMIT : JOB_ROLLBACK);
    }
    return true;
}

/* ---- inherited orphans ---- */

static void list_inherited(struct adapter *a, struct orphan *o)
{
    char why[DETAIL_BYTES_MAX], txid[TXID_TEXT_BYTES];
    const bool is_peer = ownership_is_peer(a, o->node) || o->node == a->config.self;
    if (txid_valid(&o->txid)) {
        snprintf(why, sizeof why,
                 "the coordinators have no outcome for its transaction %s: see 'assent indoubt'",
                 txid_text(&o->txid, txid));
        o->state = ORPHAN_LISTED;
        warn_once(a, o, why);
    } else {
        list(a, o,
             is_peer ? "it dates from before a takeover, and the coordinators cannot tell whether "
                       "it has committed"
                     : "it belongs to a participant that is no longer in the cluster, and the "
                       "coordinators cannot tell whether it has committed");
    }
}

/* The timeout counts from the prepare, but a name has only the time of its block's begin. That time
 * is used for the branches that a start finds, if their timeout has passed twice since. */
static uint64_t timeout_of(const struct adapter *a, const struct txid *id)
{
    if (!sql_is_branch(id))
        return 0;
    const uint64_t ms = sql_branch_timeout_ms(id, a->branch_timeout_ms);
    const bool is_overdue =
        a->now_us - a->orphans->first_scan_us < RESTART_US && txid_ms(id) + 2 * ms < a->wall_ms;
    if (MUTANT(OVERDUE_BRANCH_WAITS))
        return ms * 1000;
    return is_overdue ? MIN(ms * 1000, OVERDUE_US) : ms * 1000;
}

/* A block keeps reporting its prepared branches while another of its branches is preparing. */
static bool is_in_use(const struct adapter *a, const struct orphan *o)
{
    if (MUTANT(REPORTED_BRANCH_TIMES_OUT))
        return false;
    return running_blocks_with(a, 0, &o->name) != NULL;
}

static void end_unused(struct adapter *a, struct orphan *o)
{
    bool may_commit = (a->now_us - o->since_us < o->timeout_us || is_in_use(a, o)) &&
                      !context_is_draining(a) && o->state == ORPHAN_WAITING &&
                      adoption_of_name(a, o->node, &o->id) != ADOPTION_REFUSED;
    if (MUTANT(UNUSED_NOT_AWAITED))
        may_commit = false;
    o->unused = true;
    o->verdict = JOB_ROLLBACK;
    if (!may_commit)
        carry_out(a, o, JOB_ROLLBACK);
}

static void inherit(struct adapter *a, struct orphan *o)
{
    if (o->unused) {
        end_unused(a, o);
        return;
    }
    if (!o->inherited) { /* It may have been listed while its participant was down. */
        free(o->why);
        o->why = NULL;
        o->state = ORPHAN_WAITING;
        o->misplaced = false;
        o->inherited = true;
    }
    if (o->state == ORPHAN_WAITING && !name_query_is_quorum(a, &o->heard))
        o->since_us = a->now_us;
    if (o->state == ORPHAN_WAITING && a->now_us - o->since_us >= PATIENCE_US)
        list_inherited(a, o);
    if (o->state == ORPHAN_WAITING)
        scan_schedule_in(a, RECHECK_US);
    else if (o->has_verdict || (!o->is_open && a->orphans->scans % LISTED_ASK_EVERY != 0))
        return;
    o->is_open = false;
    name_query_ask(a, o->node, &o->id);
}

/* PostgreSQL's number of the transaction shows whether this is still the one that had the vote. In
 * MariaDB and MySQL, the journal's key keeps a name from being used twice. */
static void commit_if_same(struct adapter *a, struct orphan *o, const struct proof *found)
{
    char why[DETAIL_BYTES_MAX], txid[TXID_TEXT_BYTES];
    if (MUTANT(SUCCESSOR_COMMITS_REUSED))
        *o->commit.number = '\0';
    const size_t len = strlen(o->commit.number);
    if (len == 0 || (strncmp(found->text, o->commit.number, len) == 0 && found->text[len] == '/')) {
        o->proof = *found;
        carry_out(a, o, JOB_COMMIT);
        return;
    }
    snprintf(
        why, sizeof why,
        "transaction %s has committed an earlier branch with this name, so the name was reused",
        txid_text(&o->txid, txid));
    list(a, o, why);
}

/* Without a lease, the name may be that of a later owner, which would miss its part. */
bool orphans_hear(struct adapter *a, const struct event *e)
{
    struct name_answer answer;
    if (e->msg->doubts.status != ASSENT_OK || !ownership_is_current(a) ||
        e->msg->doubts.request != ownership_get(a).term ||
        !name_answer_decode(blob_bytes(e->msg->doubts.body), &answer))
        return false;
    const struct sql_name name =
        sql_name_of(a->config.cluster, answer.entry.node, &answer.entry.id);
    struct orphan *o = find(a, &name);
    if (o == NULL || !o->inherited || o->has_verdict || is_of_other_term(a, o))
        return false;
    ownership_assert_lease(a);
    const bool was_unused = o->unused; /* Only news may lead to further questions. */
    node_set_add(&o->heard, e->from.node);
    if (!MUTANT(OPEN_QUESTION_WAITS))
        o->is_open |= answer.fate == NAME_OPEN;
    if (answer.fate == NAME_UNUSED)
        node_set_add(&o->unused_at, e->from.node);
    if (answer.fate == NAME_UNDECIDED || answer.fate == NAME_COMMITTED)
        o->txid = answer.entry.txid;
    if (MUTANT(SUCCESSOR_ASKS_ONE))
        answer.quorum = 1;
    if (answer.fate == NAME_COMMITTED) {
        o->commit = name_query_read_entry(&answer.entry);
        carry_out(a, o, sql_is_branch(&o->id) ? JOB_LOOKUP : JOB_COMMIT);
    } else if (answer.fate == NAME_UNUSED && node_set_count(&o->unused_at) >= answer.quorum) {
        end_unused(a, o);
    }
    return o->has_verdict || o->unused != was_unused;
}

bool orphans_may_commit(struct adapter *a, const struct txid *txid)
{
    bool has_waited = false;
    for (struct orphan *o = a->orphans->by_name; o != NULL; o = o->hh.next) {
        if (o->commit.order.awaited == 0 || !txid_equal(&o->txid, txid))
            continue;
        o->commit.order.awaited = 0;
        carry_out(a, o, o->verdict);
        has_waited = true;
    }
    return has_waited;
}

/* ---- jobs and scans ---- */

static void report_finished(struct adapter *a, const struct orphan *o)
{
    char txid[TXID_TEXT_BYTES];
    context_log(a, "database.stray_finished", "'%s' was found prepared, and is %s%s", o->name.text,
                o->verdict == JOB_ROLLBACK ? "rolled back: no transaction can commit it"
                : o->inherited
                    ? "committed: it belongs to transaction "
                    : "committed again: the server has been restored to an earlier state",
                o->verdict == JOB_COMMIT && o->inherited ? txid_text(&o->txid, txid) : "");
}

void orphans_job_ended(struct adapter *a, struct job *job)
{
    struct orphan *o = find(a, &job->name);
    const bool looks_up = job->kind == JOB_LOOKUP, succeeded = job->status == ASSENT_OK;
    assert(o != NULL && o->job == job);
    timer_clear(&a->timers, &o->timer);
    o->job = NULL;
    o->answered = job->status == ASSENT_SQL_FAILED || (succeeded && !looks_up);
    if (!succeeded && !(looks_up && job_lookup(job)->absent))
        warn_once(a, o, job->detail);
    else if (!looks_up && job_finish(job)->fate != FATE_UNKNOWN)
        report_finished(a, o);
    if (job->kind == JOB_COMMIT && job->branch)
        o->verdict = JOB_LOOKUP; /* Another branch may have this name next time. */
    else if (looks_up && succeeded)
        commit_if_same(a, o, &job->proof);
    job_free(job);
}

static void list_misplaced(struct adapter *a, struct orphan *o, const char *owner)
{
    char why[DETAIL_BYTES_MAX];
    snprintf(why, sizeof why,
             "it was named for %s and has outlasted its timeout; unless %s uses this server, it "
             "was prepared in the wrong database and no transaction includes it",
             owner, owner);
    o->misplaced = true;
    list(a, o, why);
}

/* Only PostgreSQL shows a transaction's database, and finishes it in no other. */
static void list_elsewhere(struct adapter *a, struct orphan *o)
{
    o->misplaced = true;
    list(a, o,
         "it is in another database of the same server, and has outlasted its timeout, so its "
         "application has probably connected to the wrong database");
}

/* Nothing happens at the first sight, because a transaction may have ended during the scan. */
static void seen(struct adapter *a, node_id node, const struct txid *id, bool here)
{
    const struct sql_name name = sql_name_of(a->config.cluster, node, id);
    const bool own = node == a->config.self, elsewhere = !here && sql_is_branch(id);
    const char *owner = ownership_is_peer(a, node) ? NULL : a->host.node_name(node);
    if (transactions_piece(a, &name) != NULL ||
        (!ownership_is_owner(a) && (!own || sql_is_branch(id))) ||
        (!own && (sql_is_branch(id) ? !here && owner != NULL : !here || owner != NULL)))
        return;
    if (MUTANT(HEIR_IGNORES_ELSEWHERE) && !own && elsewhere)
        return;
    struct orphan *o = find(a, &name);
    if (o != NULL && is_of_other_term(a, o) && o->job == NULL && o->state != ORPHAN_LOOKING) {
        drop(a, o);
        o = NULL;
    }
    const uint64_t wait_us = o == NULL || (own && context_is_draining(a)) ? 0 : o->timeout_us;
    if (o == NULL) {
        o = xmalloc(sizeof *o);
        *o = (struct orphan){.name = name, .node = node, .id = *id, .since_us = a->now_us};
        o->timeout_us = timeout_of(a, id);
        o->term = ownership_get(a).term;
        o->inherited =
            own && here && sql_is_branch(id) && map_fences_name(context_map(a), node, id);
        if (MUTANT(OWN_FENCED_BY_LOG))
            o->inherited = false;
        HASH_ADD(hh, a->orphans->by_name, name.text[0], (unsigned)strlen(name.text), o);
    } else if (o->state == ORPHAN_JUDGED && o->job == NULL) {
        carry_out(a, o, o->verdict);
    } else if (elsewhere) {
        if (o->state == ORPHAN_WAITING && a->now_us - o->since_us >= o->timeout_us)
            list_elsewhere(a, o);
    } else if (!own) {
        if (owner != NULL && a->now_us - o->since_us >= wait_us + NEIGHBOR_US)
            list_misplaced(a, o, owner);
    } else if (o->state == ORPHAN_WAITING && !o->inherited && a->confirmed &&
               a->now_us - o->since_us >= MAX(wait_us, SCAN_INTERVAL_US) &&
               (context_is_draining(a) || !is_in_use(a, o))) {
        o->state = ORPHAN_LOOKING;
        effect_lookup(a->effects, id);
    }
    if ((own ? o->inherited : owner == NULL) && !elsewhere && o->state != ORPHAN_JUDGED &&
        !is_of_other_term(a, o))
        inherit(a, o);
    o->scan = a->orphans->scans;
}

uint32_t orphans_scanned(struct adapter *a, const struct scan_job *scan)
{
    const uint64_t number = ++a->orphans->scans;
    struct orphan *o, *next;
    uint32_t occupied = 0;
    if (number == 1)
        a->orphans->first_scan_us = a->now_us;
    for (uint32_t i = 0; i < scan->listed; i++) {
        const struct bytes name = bytes_of_text(scan->found[i].name.text);
        node_id node;
        struct txid id;
        const bool named = sql_name_read(a->config.cluster, name, &node, &id);
        if (named)
            seen(a, node, &id, scan->found[i].here);
        occupied += !named ||
                    (node != a->config.self && transactions_piece(a, &scan->found[i].name) == NULL);
    }
    HASH_ITER (hh, a->orphans->by_name, o, next) {
        occupied += o->node == a->config.self && o->scan == number && o->since_us < a->now_us;
        if (o->scan != number && o->state != ORPHAN_LOOKING && o->job == NULL)
            drop(a, o);
    }
    return occupied;
}

void orphans_limit_rollbacks(struct adapter *a)
{
    for (const struct orphan *o = a->orphans->by_name; o != NULL; o = o->hh.next)
        ownership_limit_rollback(a, o->job);
}

/* ---- questions of other modules ---- */

bool orphans_may_have_committed(const struct adapter *a)
{
    for (const struct orphan *o = a->orphans->by_name; o != NULL; o = o->hh.next) {
        const bool may_commit =
            (o->inherited || o->state == ORPHAN_JUDGED) && o->verdict != JOB_ROLLBACK;
        if (o->state == ORPHAN_LISTED ? !o->misplaced
                                      : may_commit && (!o->answered || o->why != NULL))
            return true;
    }
    return false;
}

bool orphans_may_include(const struct adapter *a, const struct txid *txid)
{
    for (const struct orphan *o = a->orphans->by_name; o != NULL; o = o->hh.next) {
        const bool is_unknown = !o->has_verdict && !o->unused && o->state != ORPHAN_LISTED;
        const bool matches = txid_equal(&o->txid, txid) && (!o->answered || o->why != NULL);
        if (is_of_other_term(a, o) || (o->inherited && (is_unknown || matches)))
            return true;
    }
    return false;
}

bool orphans_await_commit(const struct adapter *a)
{
    for (const struct orphan *o = a->orphans->by_name; o != NULL; o = o->hh.next)
        if (is_of_other_term(a, o) || (o->inherited && o->state != ORPHAN_LISTED && !o->answered &&
                                       o->verdict != JOB_ROLLBACK))
            return true;
    return false;
}

uint32_t orphans_count(const struct adapter *a, bool for_move)
{
    uint32_t n = 0;
    for (const struct orphan *o = a->orphans->by_name; o != NULL; o = o->hh.next)
        n += (o->node == a->config.self || o->inherited) &&
             (!for_move || (o->why == NULL && (o->inherited || o->since_us < a->now_us)));
    return n;
}

void orphans_status(const struct adapter *a, struct status *status)
{
    for (const struct orphan *o = a->orphans->by_name; o != NULL; o = o->hh.next)
        if (o->why != NULL)
            context_warn(status, "%s", o->why);
}

const struct module orphans_module = {.size = sizeof(struct orphans), .destroy = destroy};
