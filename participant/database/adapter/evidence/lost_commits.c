#include "participant/database/adapter/evidence/lost_commits.h"

#include "lib/system/utc.h"
#include "participant/database/adapter/evidence/id_horizon.h"
#include "participant/database/adapter/state/journal.h"
#include "participant/database/adapter/state/log_batch.h"
#include "participant/database/adapter/state/ownership.h"

#define REPORTED    2u  /* This many of the latest witnesses go to the standbys. */
#define CHECK_EVERY 10u /* This many scans lie between two checks that only drop witnesses. */

struct lost_commits {
    uint32_t n, scanned; /* The running scan has the second number of witnesses first. */
    struct witness *witness;
    uint64_t confirmations, scans;
    /* The newest connection: now, when this scan began, and when the last good one did. */
    uint64_t connection, checking, checked;
    bool changed, storing;
    uint64_t stored_ms, storing_ms; /* The least key_ms in the durable record, and in the next. */
    struct txid lost;               /* A commit that the server has lost. */
    uint64_t lost_from_ms, lost_to_ms; /* The second is 0 unless the operator is being warned. */
};

static void init(struct adapter *a)
{
    a->lost_commits->stored_ms = a->lost_commits->storing_ms = UINT64_MAX;
}

static void destroy(struct adapter *a)
{
    free(a->lost_commits->witness);
}

static struct sentence sentence_of(const struct adapter *a)
{
    const struct lost_commits *all = a->lost_commits;
    char from[UTC_TEXT], to[UTC_TEXT], txid[TXID_TEXT_BYTES];
    struct sentence s;
    snprintf(s.text, sizeof s.text,
             "the server has failed over or was restored, and cannot show a commit that it had "
             "confirmed. Commits %s%.24s%sup to %.24s may be lost here, and so be half applied. "
             "Compare the tables, then run: assent mended %.64s %s",
             all->lost_from_ms > 0 ? "from " : "",
             all->lost_from_ms > 0 ? utc_text(all->lost_from_ms, from) : "",
             all->lost_from_ms > 0 ? " " : "", utc_text(all->lost_to_ms, to), context_own_name(a),
             txid_text(&all->lost, txid));
    return s;
}

static void append(struct lost_commits *all, const struct witness *w)
{
    all->witness = xrealloc(all->witness, (all->n + 1) * sizeof *w);
    all->witness[all->n++] = *w;
}

static uint64_t oldest_ms(const struct lost_commits *all)
{
    uint64_t ms = UINT64_MAX;
    for (uint32_t i = 0; i < all->n; i++)
        ms = MIN(ms, all->witness[i].key_ms);
    return ms;
}

uint64_t lost_commits_needed_ms(const struct adapter *a)
{
    const struct lost_commits *all = a->lost_commits;
    if (MUTANT(SQL_WITNESS_SWEPT))
        return UINT64_MAX;
    return MIN(oldest_ms(all), MIN(all->stored_ms, all->storing_ms));
}

void lost_commits_add(struct adapter *a, const struct piece *piece, uint64_t sent)
{
    struct lost_commits *all = a->lost_commits;
    const struct transaction *t = piece->transaction;
    const struct job *job = piece->job;
    struct witness w = {.proof = job->proof,
                        .txid = t->head.txid,
                        .key_ms = journal_key_ms(piece),
                        .connection = job->connection,
                        .sent = t->restored ? 0 : sent,
                        .confirmed = ++all->confirmations};
    if (MUTANT(SQL_ONE_WITNESS))
        all->n = 0;
    if (w.proof.kind == PROOF_NONE || journal_may_lose(a, piece))
        return;
    for (uint32_t i = all->n; i-- > 0;)
        if (all->witness[i].connection == w.connection && all->witness[i].confirmed <= w.sent)
            all->witness[i] = all->witness[--all->n];
    append(all, &w);
    all->changed = true;
}

uint64_t lost_commits_confirmations(const struct adapter *a)
{
    return a->lost_commits->confirmations;
}

bool lost_commits_has_witness(const struct adapter *a)
{
    return a->lost_commits->n > 0;
}

/* After a downgrade, the record is read as a list of decisions, so it must have no binary txid. */
static void write_txid(struct writer *w, const struct txid *txid)
{
    char text[TXID_TEXT_BYTES];
    writer_raw(w, txid_text(txid, text), TXID_TEXT_BYTES - 1);
}

static struct txid read_txid(struct reader *r)
{
    char text[TXID_TEXT_BYTES] = "";
    struct txid txid;
    reader_raw(r, text, TXID_TEXT_BYTES - 1);
    return txid_parse(text, &txid) ? txid : (struct txid){0};
}

static void write_from(const struct lost_commits *all, uint64_t first, struct writer *w)
{
    writer_u64(w, all->lost_from_ms);
    writer_u64(w, all->lost_to_ms);
    write_txid(w, &all->lost);
    for (const struct witness *one = all->witness; one != NULL && one < all->witness + all->n;
         one++) {
        if (one->confirmed < first)
            continue;
        writer_raw(w, one->proof.text, sizeof one->proof.text - 1);
        write_txid(w, &one->txid);
        writer_u64(w, one->key_ms);
    }
}

bool lost_commits_store(struct adapter *a)
{
    struct lost_commits *all = a->lost_commits;
    struct writer w = {0};
    if (!all->changed || all->storing)
        return false;
    write_from(all, 0, &w);
    context_note(log_batch_records(a), NOTE_WITNESSES, &w);
    all->changed = false;
    all->storing = true;
    all->storing_ms = oldest_ms(all);
    return true;
}

static void stored(struct adapter *a)
{
    a->lost_commits->storing = false;
    a->lost_commits->stored_ms = a->lost_commits->storing_ms;
}

static void read_loss(struct reader *r, struct lost_commits *all)
{
    all->lost_from_ms = reader_u64(r);
    all->lost_to_ms = reader_u64(r);
    all->lost = read_txid(r);
}

static void read_witnesses(struct reader *r, struct lost_commits *all)
{
    while (r->rest.len > 0 && !r->bad) {
        struct witness w = {.confirmed = ++all->confirmations};
        reader_raw(r, w.proof.text, sizeof w.proof.text - 1);
        w.proof = proof_decode(bytes_of_text(w.proof.text));
        w.txid = read_txid(r);
        w.key_ms = reader_u64(r);
        r->bad |= strpbrk(w.proof.text, "'\\") != NULL; /* It becomes part of a statement. */
        if (MUTANT(SQL_WITNESS_FORGOTTEN))
            continue;
        if (!r->bad)
            append(all, &w);
    }
}

static bool restore(struct adapter *a, struct bytes body)
{
    struct lost_commits *all = a->lost_commits;
    struct reader r = reader_of(body);
    read_loss(&r, all);
    read_witnesses(&r, all);
    all->stored_ms = all->storing_ms = oldest_ms(all);
    return reader_done(&r);
}

void lost_commits_write(const struct adapter *a, struct writer *w)
{
    const struct lost_commits *all = a->lost_commits;
    write_from(all, all->n <= REPORTED ? 0 : all->confirmations + 1 - REPORTED, w);
}

static bool loss_covers(const struct lost_commits *a, const struct lost_commits *b)
{
    return b->lost_to_ms == 0 ||
           (a->lost_to_ms >= b->lost_to_ms && a->lost_from_ms <= b->lost_from_ms);
}

static void widen_loss(struct lost_commits *all, uint64_t from_ms, uint64_t to_ms, struct txid lost)
{
    all->lost_from_ms = all->lost_to_ms == 0 ? from_ms : MIN(from_ms, all->lost_from_ms);
    all->lost_to_ms = MAX(all->lost_to_ms, to_ms);
    all->lost = lost;
    all->changed = true;
}

void lost_commits_merge(struct adapter *a, struct reader *r)
{
    struct lost_commits *all = a->lost_commits, theirs = {0};
    read_loss(r, &theirs);
    if (r->bad)
        return;
    if (!ownership_is_owner(a)) {
        all->changed |= all->lost_to_ms != 0;
        all->lost_to_ms = loss_covers(&theirs, all) ? 0 : all->lost_to_ms;
        return;
    }
    if (!loss_covers(all, &theirs))
        widen_loss(all, theirs.lost_from_ms, theirs.lost_to_ms, theirs.lost);
    if (r->rest.len > 0)
        all->checked = all->checking = 0;
    const uint32_t known = all->n;
    read_witnesses(r, all);
    if (MUTANT(SQL_OLD_REPORT_IS_LOSS))
        return;
    for (uint32_t i = known; i < all->n; i++)
        all->witness[i].is_old_report = all->witness[i].key_ms + JOURNAL_KEEP_MS < a->wall_ms;
}

void lost_commits_follow_role(struct adapter *a)
{
    if (!ownership_is_owner(a))
        a->lost_commits->n = 0;
    a->lost_commits->changed = true;
}

void lost_commits_job_ended(struct adapter *a, const struct job *job)
{
    a->lost_commits->connection = MAX(a->lost_commits->connection, job->connection);
}

bool lost_commits_check_is_due(const struct adapter *a)
{
    const struct lost_commits *all = a->lost_commits;
    return all->n > 0 && (all->checked == 0 || all->checked < all->connection);
}

void lost_commits_scan_begins(struct adapter *a, struct job *scan)
{
    struct lost_commits *all = a->lost_commits;
    all->scanned = 0;
    all->checking = all->connection;
    const bool drops = all->n > 1 && all->scans % CHECK_EVERY == 0 && !job_scan(scan)->light;
    if (all->n == 0 || !(lost_commits_check_is_due(a) || drops))
        return;
    for (; all->scanned < all->n; all->scanned++)
        job_add_witness(scan, &all->witness[all->scanned]);
}

static void add_loss(struct adapter *a, const struct witness *w)
{
    widen_loss(a->lost_commits, journal_ms_of(a, w->survivor.text), a->wall_ms, w->txid);
    if (!MUTANT(SQL_LOST_ID_IS_ABSENT))
        id_horizon_raise(a, a->wall_ms);
}

/* A predecessor may have deleted the row since its last report, but then also all earlier ones.
 * That can have been this participant in an earlier term, if a peer hands its report back. */
static bool may_be_swept(const struct witness *w, const struct sql_name *own)
{
    return w->proof.kind == PROOF_JOURNAL_ROW && *w->survivor.text == '\0' &&
           (w->is_old_report || strncmp(w->proof.text, own->text, strlen(own->text)) != 0);
}

static bool lacks_inherited(const struct lost_commits *all)
{
    for (uint32_t i = 0; i < all->n; i++)
        if (all->witness[i].is_missing)
            return true;
    return false;
}

bool lost_commits_admit(const struct adapter *a, struct transaction *t)
{
    if (MUTANT(OWNER_ACCEPTS_OLD_SERVER))
        return true;
    if (!lacks_inherited(a->lost_commits))
        return true;
    job_fail(t->job, ASSENT_UNREACHABLE,
             "the server lacks commits of the previous owner, and may be an old primary or a copy: "
             "correct the URL, or accept the loss as 'assent status' says");
    t->job->cause.kind = ABORT_FINAL;
    return false;
}

/* A missing witness that is kept finds the right server again, also after a restart. */
static void settle(struct lost_commits *all, const struct witness *w, bool is_kept)
{
    for (uint32_t k = all->n; k-- > 0;) {
        if (all->witness[k].confirmed != w->confirmed)
            continue;
        all->witness[k].is_missing = w->is_missing;
        all->witness[k].is_reported = w->is_reported;
        if (!is_kept)
            all->witness[k] = all->witness[--all->n];
    }
    all->changed |= !is_kept;
}

void lost_commits_scan_ended(struct adapter *a, const struct job *scan)
{
    struct lost_commits *all = a->lost_commits;
    uint64_t implied = 0; /* The commits that were confirmed up to this count have a later one. */
    bool lost = false;
    all->checked = all->checking;
    all->scans++;
    for (uint32_t i = 0; i < all->scanned; i++)
        if (job_scan(scan)->witness[i].fate == FATE_COMMITTED)
            implied = MAX(implied, job_scan(scan)->witness[i].sent);
    for (uint32_t i = 0; i < all->scanned; i++) {
        struct witness w = job_scan(scan)->witness[i];
        const bool is_lost = w.fate == FATE_ROLLED_BACK && !may_be_swept(&w, &scan->name);
        /* The server may have it as prepared, and a new owner commits it again after this scan. */
        const bool is_early = is_lost && job_scan(scan)->urgent;
        w.is_missing = is_lost && w.connection == 0 && ownership_has_taken_over(a);
        if (is_early) {
            all->checked = 0;
        } else if (is_lost && !w.is_reported) {
            add_loss(a, &w);
            lost = w.is_reported = true;
        }
        settle(all, &w,
               is_early || w.is_missing || (w.fate == FATE_COMMITTED && w.confirmed > implied));
    }
    if (lost)
        context_log(a, "database.lost_commits", "%s", sentence_of(a).text);
}

bool lost_commits_may_include(const struct adapter *a, const struct txid *txid)
{
    return txid_ms(txid) <= a->lost_commits->lost_to_ms &&
           txid_ms(txid) + PREPARE_MS_MAX >= a->lost_commits->lost_from_ms;
}

void lost_commits_forget(struct adapter *a)
{
    a->lost_commits->n = 0;
    a->lost_commits->lost_to_ms = 0;
    a->lost_commits->changed = true;
    lost_commits_store(a);
}

bool lost_commits_exist(const struct adapter *a)
{
    return a->lost_commits->lost_to_ms != 0;
}

assent_status lost_commits_acknowledge(struct adapter *a, const struct txid *txid)
{
    if (a->lost_commits->storing && txid_equal(txid, &a->lost_commits->lost))
        return ASSENT_OVERLOADED;
    if (a->lost_commits->lost_to_ms == 0 || !txid_equal(txid, &a->lost_commits->lost))
        return ASSENT_NOT_FOUND;
    for (uint32_t k = a->lost_commits->n; k-- > 0;)
        if (a->lost_commits->witness[k].is_reported)
            a->lost_commits->witness[k] = a->lost_commits->witness[--a->lost_commits->n];
    a->lost_commits->lost_to_ms = 0;
    a->lost_commits->changed = true;
    lost_commits_store(a);
    return ASSENT_OK;
}

void lost_commits_status(const struct adapter *a, struct status *status)
{
    if (a->lost_commits->lost_to_ms != 0)
        context_warn(status, "%s", sentence_of(a).text);
    if (a->lost_commits->lost_to_ms != 0 && lacks_inherited(a->lost_commits))
        context_warn(status, "it refuses transactions until then, or until its URL leads to the "
                             "server of the previous owner");
}

const struct module lost_commits_module = {.size = sizeof(struct lost_commits),
                                           .init = init,
                                           .destroy = destroy,
                                           .note = NOTE_WITNESSES,
                                           .restore = restore,
                                           .stored = stored};
