#include "participant/database/adapter/recovery/audit.h"

#include "lib/protocol/sql/unconfirmed.h"
#include "participant/database/adapter/evidence/heuristic.h"
#include "participant/database/adapter/evidence/restore_point.h"
#include "participant/database/adapter/recovery/name_query.h"
#include "participant/database/adapter/state/journal.h"
#include "participant/database/adapter/state/ownership.h"
#include "participant/database/adapter/state/scan_schedule.h"

#define UNDECIDED_US   2500000u /* A part that is listed without an outcome counts for this long. */
#define RECHECK_US     100000u
#define PARTS_PER_SCAN 256u
#define QUESTIONS_MAX  10u

/* The witnesses of a part. The second finds the last row of the participant in its name. */
enum { OWN_ROW, LAST_ROW, NUMBER };

enum step {
    STEP_UNDECIDED,
    STEP_LOOKING,
    STEP_ASKING,   /* A branch of an aborted transaction may have committed in another one. */
    STEP_REFUTING, /* The voter may have written the row of the id ahead of a commit that failed. */
    STEP_DONE
};

struct part {
    UT_hash_handle hh;
    struct part_key {
        struct txid txid, id;
        node_id voter;
    } key;
    struct inherited_proof evidence;
    struct heuristic_outcome outcome;
    struct sql_id_row id_row;
    enum step step;
    uint64_t listed_us;
    uint64_t scan;      /* The number of the last scan that has had its witnesses. */
    uint32_t witness;   /* The index of the first of those. */
    uint32_t questions; /* How often the coordinators have been asked. */
    struct node_set unused_at;
};

struct audit {
    struct part *parts;
    uint64_t scans;
    uint32_t term,
        described;         /* The parts date from this term, and `heard` from this cluster file. */
    struct node_set heard; /* These coordinators have sent a current list. */
};

static void forget_parts(struct adapter *a)
{
    struct part *p = a->audit->parts;
    HASH_CLEAR(hh, a->audit->parts);
    for (struct part *next; p != NULL; p = next) {
        next = p->hh.next;
        free(p);
    }
}

static struct sql_name name_of(const struct adapter *a, const struct part *p)
{
    return sql_name_of(a->config.cluster, p->evidence.node, &p->key.id);
}

static bool is_open(const struct adapter *a, const struct part *p)
{
    return p->step == STEP_UNDECIDED ? a->now_us - p->listed_us < UNDECIDED_US
                                     : p->step != STEP_DONE;
}

/* ---- the coordinators' lists ---- */

static bool is_current(const struct adapter *a)
{
    return a->audit->term == ownership_get(a).term &&
           a->audit->described == context_map(a)->described;
}

/* Returns false if this participant has nothing to audit, whatever the coordinators list. */
static bool follow_map(struct adapter *a)
{
    struct audit *own = a->audit;
    if (context_map(a) == NULL || !a->traits->has_journal)
        return false;
    if (own->term != ownership_get(a).term)
        forget_parts(a);
    if (!is_current(a))
        own->heard = (struct node_set){0};
    own->term = ownership_get(a).term;
    own->described = context_map(a)->described;
    return ownership_is_owner(a);
}

/* Only a takeover or a new cluster file replaces a participant. */
static bool lacks_lists(const struct adapter *a)
{
    if (context_map(a) == NULL || (!ownership_has_taken_over(a) && context_map(a)->described == 0))
        return false;
    return !is_current(a) || !name_query_is_quorum(a, &a->audit->heard);
}

/* A removed participant has used this database if a candidate has its name now. */
static bool is_of_database(const struct adapter *a, node_id voter, uint32_t hash)
{
    const struct peers peers = ownership_peers(a);
    bool has_name = name_query_hash_name(a, a->config.self) == hash;
    for (uint32_t i = 0; i < peers.n; i++)
        has_name |= name_query_hash_name(a, peers.node[i]) == hash;
    return ownership_is_peer(a, voter) || (has_name && a->host.node_name(voter) == NULL);
}

/* Returns NULL if the part has no proof, or belongs to another database. */
static struct part *take_part(struct adapter *a, const struct unconfirmed_part *listed)
{
    struct part_key key;
    struct inherited_proof evidence;
    struct part *p;
    if (!name_query_read_proof(a, &listed->entry, &evidence) ||
        !is_of_database(a, listed->entry.node, evidence.voter_hash))
        return NULL;
    memset(&key, 0, sizeof key);
    key.txid = listed->entry.txid;
    key.id = listed->entry.id;
    key.voter = listed->entry.node;
    HASH_FIND(hh, a->audit->parts, &key, sizeof key, p);
    if (p == NULL) {
        p = xcalloc(1, sizeof *p);
        memcpy(&p->key, &key, sizeof key);
        p->evidence = evidence;
        p->id_row = name_query_read_entry(&listed->entry).row;
        HASH_ADD(hh, a->audit->parts, key, sizeof key, p);
    }
    p->listed_us = a->now_us;
    if (p->step == STEP_UNDECIDED && listed->outcome != OUTCOME_NONE) {
        p->step = STEP_LOOKING;
        p->outcome = (struct heuristic_outcome){key.txid, listed->outcome, FATE_UNKNOWN,
                                                evidence.partial, listed->participants};
        scan_schedule_in(a, 0);
    }
    return p;
}

void audit_hear_list(struct adapter *a, const struct event *e)
{
    const struct bytes list = blob_bytes(e->msg->members.body);
    struct reader r = reader_of(list);
    bool is_audited = heuristic_is_stored(a);
    if (!follow_map(a))
        return;
    const uint32_t number = reader_u32(&r);
    for (struct unconfirmed_part listed; unconfirmed_next(&r, &listed);) {
        const struct part *p = take_part(a, &listed);
        is_audited &= p == NULL || p->step == STEP_DONE || listed.outcome == OUTCOME_NONE;
    }
    if (!r.bad && number >= context_map(a)->number)
        node_set_add(&a->audit->heard, e->from.node);
    if (!r.bad && is_audited && number <= context_map(a)->number && list.len > sizeof number)
        effect_send(a->effects, e->from, unconfirmed_digest_msg(unconfirmed_digest(list)));
}

bool audit_is_due(const struct adapter *a, const struct txid *txid)
{
    if (MUTANT(AUDIT_ANSWERS_EARLY))
        return false;
    for (const struct part *p = a->audit->parts; p != NULL; p = p->hh.next)
        if (txid_equal(&p->key.txid, txid) && is_open(a, p))
            return true;
    return lacks_lists(a);
}

bool audit_is_over(const struct adapter *a)
{
    for (const struct part *p = a->audit->parts; p != NULL; p = p->hh.next)
        if (is_open(a, p))
            return false;
    return !lacks_lists(a);
}

/* ---- the server's evidence ---- */

static void add_witnesses(struct adapter *a, struct part *p, struct job *scan)
{
    const struct proof *proof = &p->evidence.proof;
    struct witness last = {
        .proof = proof_by_row(sql_name_of(a->config.cluster, p->evidence.node, NULL).text)};
    last.proof.text[strlen(last.proof.text)] = 'g'; /* It sorts after all hexadecimal digits. */
    p->scan = a->audit->scans;
    job_scan(scan)->audits = true;
    p->witness =
        job_add_witness(scan, &(struct witness){.proof = proof->kind == PROOF_JOURNAL_ROW
                                                             ? *proof
                                                             : proof_by_row(name_of(a, p).text)});
    job_add_witness(scan, &last);
    if (proof->kind == PROOF_TRANSACTION_ID)
        job_add_witness(scan, &(struct witness){.proof = *proof});
}

void audit_scan_begins(struct adapter *a, struct job *scan)
{
    uint32_t n = 0;
    a->audit->scans++;
    if (!follow_map(a))
        return;
    if (lacks_lists(a))
        context_tell_coordinators(a, unconfirmed_digest_msg(0));
    for (struct part *p = a->audit->parts; p != NULL && !job_scan(scan)->urgent; p = p->hh.next) {
        if (p->step == STEP_LOOKING && n++ < PARTS_PER_SCAN)
            add_witnesses(a, p, scan);
        if (p->step == STEP_REFUTING && *job_scan(scan)->refuted.entry == '\0') {
            job_scan(scan)->refuted = p->id_row;
            p->scan = a->audit->scans;
        }
    }
}

/* Returns false if the server says nothing about the part. A PostgreSQL branch has its row before
 * it commits, so that row shows only that the id is valid on this timeline. */
static bool find_fate(const struct adapter *a, const struct part *p, const struct witness *w,
                      enum fate *fate)
{
    const bool by_row = p->evidence.proof.kind == PROOF_JOURNAL_ROW;
    const bool has_row = w[OWN_ROW].fate == FATE_COMMITTED;
    if (by_row && w[OWN_ROW].fate == FATE_UNKNOWN)
        return false;
    if (MUTANT(AUDIT_TRUSTS_BRANCH_ROW) && has_row)
        return false;
    *fate = by_row                                ? w[OWN_ROW].fate
            : has_row || w[NUMBER].is_on_timeline ? w[NUMBER].numbered
                                                  : FATE_UNKNOWN;
    if (MUTANT(AUDIT_IGNORES_PRUNING))
        return true;
    if (has_row || (!by_row && *fate != FATE_UNKNOWN) ||
        journal_ms_of(a, w[LAST_ROW].survivor.text) <
            journal_ms_of(a, w[OWN_ROW].proof.text) + JOURNAL_KEEP_MS)
        return true;
    /* Its participant may have confirmed it and deleted the row, but then also the earlier ones. */
    *fate = FATE_UNKNOWN;
    return *w[OWN_ROW].survivor.text != '\0';
}

static bool is_prepared(const struct scan_job *scan, const struct sql_name *name)
{
    for (uint32_t i = 0; i < scan->listed; i++)
        if (strcmp(scan->found[i].name.text, name->text) == 0)
            return true;
    return false;
}

static void report(struct adapter *a, struct part *p)
{
    const struct sql_name name = name_of(a, p);
    const bool refutes = p->outcome.fate == FATE_ROLLED_BACK && *p->id_row.entry != '\0';
    p->step = refutes ? STEP_REFUTING : STEP_DONE;
    if (MUTANT(AUDIT_KEEPS_ID_ROW))
        p->step = STEP_DONE;
    if (!MUTANT(AUDIT_NOT_REPORTED) && !restore_point_may_have_undone(a, &p->key.txid))
        heuristic_add(a, &p->outcome, &name);
}

/* The scan has listed the prepared transactions before it has looked for the witnesses. */
static void judge(struct adapter *a, struct part *p, const struct scan_job *scan)
{
    const struct sql_name name = name_of(a, p);
    const bool is_known = find_fate(a, p, &scan->witness[p->witness], &p->outcome.fate);
    const bool has_committed = is_known && p->outcome.fate == FATE_COMMITTED;
    const bool agrees = has_committed == (p->outcome.outcome == OUTCOME_COMMITTED);
    bool may_commit = !agrees && !has_committed && is_prepared(scan, &name);
    bool may_be_repeated = has_committed && sql_is_branch(&p->key.id);
    if (MUTANT(AUDIT_JUDGES_PREPARED))
        may_commit = false;
    if (MUTANT(AUDIT_IGNORES_REPEATS))
        may_be_repeated = false;
    if (may_commit)
        return;
    if (agrees || !is_known)
        p->step = STEP_DONE;
    else if (may_be_repeated)
        p->step = STEP_ASKING;
    else
        report(a, p);
}

void audit_scan_ended(struct adapter *a, const struct job *scan)
{
    if (!follow_map(a))
        return;
    for (struct part *p = a->audit->parts; p != NULL; p = p->hh.next) {
        if (p->step == STEP_LOOKING && p->scan == a->audit->scans)
            judge(a, p, job_scan(scan));
        else if (p->step == STEP_REFUTING && p->scan == a->audit->scans)
            p->step = STEP_DONE;
        else if (p->step == STEP_LOOKING || p->step == STEP_REFUTING)
            scan_schedule_in(a, RECHECK_US);
        if (p->step == STEP_ASKING && p->questions++ == QUESTIONS_MAX)
            p->step = STEP_DONE;
        if (p->step == STEP_ASKING)
            name_query_ask(a, p->evidence.node, &p->key.id);
    }
}

void audit_hear_name(struct adapter *a, const struct event *e)
{
    struct name_answer answer;
    if (e->msg->doubts.status != ASSENT_OK || !follow_map(a) ||
        e->msg->doubts.request != a->audit->term ||
        !name_answer_decode(blob_bytes(e->msg->doubts.body), &answer))
        return;
    for (struct part *p = a->audit->parts; p != NULL; p = p->hh.next) {
        if (p->step != STEP_ASKING || p->evidence.node != answer.entry.node ||
            !txid_equal(&p->key.id, &answer.entry.id))
            continue;
        if (answer.fate == NAME_UNUSED)
            node_set_add(&p->unused_at, e->from.node);
        if (answer.fate == NAME_COMMITTED)
            p->step = STEP_DONE;
        else if (node_set_count(&p->unused_at) >= answer.quorum)
            report(a, p);
    }
}

const struct module audit_module = {.size = sizeof(struct audit), .destroy = forget_parts};
