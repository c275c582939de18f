/* Detects a server that has lost commits after confirming them, as a promoted asynchronous standby
 * or a restored server has. Such a server lacks the end of its history, so it is enough to look for
 * the latest commits. Each connection may lead to another server, so each has its own witness. */
#include <stdio.h>
#include <sys/param.h>

#include "lib/system/utc.h"
#include "participant/database/adapter/part.h"

#define REPORTED    2u  /* So many of the latest witnesses go to the standbys. */
#define CHECK_EVERY 10u /* So many surveys lie between two checks that only drop witnesses. */

struct sentence {
    char text[DETAIL_BYTES_MAX];
};

static struct sentence sentence_of(const struct adapter *l)
{
    const struct witnesses *all = &l->witnesses;
    const char *self = l->host.node_name(l->host.arg, l->config.self);
    char from[UTC_TEXT], to[UTC_TEXT], txid[TXID_TEXT_BYTES];
    struct sentence s;
    snprintf(s.text, sizeof s.text,
             "the server has failed over or was restored, and cannot show a commit that it had "
             "confirmed. Commits %s%.24s%sup to %.24s may be lost here, and so be half applied. "
             "Compare the tables, then run: assent mended %.64s %s",
             all->lost_from_ms > 0 ? "from " : "",
             all->lost_from_ms > 0 ? utc_text(all->lost_from_ms, from) : "",
             all->lost_from_ms > 0 ? " " : "", utc_text(all->lost_to_ms, to),
             self == NULL ? "DATABASE" : self, txid_text(&all->lost, txid));
    return s;
}

static void append(struct witnesses *all, const struct witness *w)
{
    all->witness = xrealloc(all->witness, (all->n + 1) * sizeof *w);
    all->witness[all->n++] = *w;
}

static uint64_t oldest_ms(const struct witnesses *all)
{
    uint64_t ms = UINT64_MAX;
    for (uint32_t i = 0; i < all->n; i++)
        ms = MIN(ms, all->witness[i].key_ms);
    return ms;
}

uint64_t witnesses_needed_ms(const struct adapter *l)
{
    const struct witnesses *all = &l->witnesses;
    if (MUTANT(SQL_WITNESS_SWEPT))
        return UINT64_MAX;
    return MIN(oldest_ms(all), MIN(all->stored_ms, all->storing_ms));
}

void witnesses_add(struct adapter *l, const struct piece *piece)
{
    struct witnesses *all = &l->witnesses;
    const struct part *p = piece->part;
    const struct job *job = piece->job;
    struct witness w = {.proof = job->proof,
                        .txid = p->head.txid,
                        .key_ms = job->branch ? txid_ms(&piece->id) : hlc_to_ms(p->prepare_ts),
                        .connection = job->connection,
                        .sent = p->restored ? 0 : p->sent,
                        .confirmed = ++all->confirmations};
    if (MUTANT(SQL_ONE_WITNESS))
        all->n = 0;
    /* A sweep that is under way may delete the row. */
    if (*w.proof.text == '\0' || hlc_from_ms(w.key_ms) < l->swept)
        return;
    for (uint32_t i = all->n; i-- > 0;)
        if (all->witness[i].connection == w.connection && all->witness[i].confirmed <= w.sent)
            all->witness[i] = all->witness[--all->n];
    append(all, &w);
    all->changed = true;
}

/* ---- their record ---- */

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

static void write_from(const struct witnesses *all, uint64_t first, struct writer *w)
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

bool witnesses_note(struct adapter *l)
{
    struct witnesses *all = &l->witnesses;
    const struct txid id = record_id(NOTE_WITNESSES);
    struct writer w = {0};
    if (!all->changed || all->storing)
        return false;
    write_from(all, 0, &w);
    effect_persist(&l->lingering, RECORD_DATABASE, &id, 0, writer_blob(&w));
    all->changed = false;
    all->storing = true;
    all->storing_ms = oldest_ms(all);
    return true;
}

void witnesses_noted(struct adapter *l)
{
    l->witnesses.storing = false;
    l->witnesses.stored_ms = l->witnesses.storing_ms;
}

static void read_loss(struct reader *r, struct witnesses *all)
{
    all->lost_from_ms = reader_u64(r);
    all->lost_to_ms = reader_u64(r);
    all->lost = read_txid(r);
}

static void read_witnesses(struct reader *r, struct witnesses *all)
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

bool witnesses_restore(struct adapter *l, struct bytes body)
{
    struct witnesses *all = &l->witnesses;
    struct reader r = reader_of(body);
    read_loss(&r, all);
    read_witnesses(&r, all);
    all->stored_ms = all->storing_ms = oldest_ms(all);
    return reader_done(&r);
}

/* ---- other candidates ---- */

void witnesses_write_latest(const struct adapter *l, struct writer *w)
{
    const struct witnesses *all = &l->witnesses;
    write_from(all, all->n <= REPORTED ? 0 : all->confirmations + 1 - REPORTED, w);
}

static bool loss_covers(const struct witnesses *a, const struct witnesses *b)
{
    return b->lost_to_ms == 0 ||
           (a->lost_to_ms >= b->lost_to_ms && a->lost_from_ms <= b->lost_from_ms);
}

static void widen_loss(struct witnesses *all, uint64_t from_ms, uint64_t to_ms, struct txid lost)
{
    all->lost_from_ms = all->lost_to_ms == 0 ? from_ms : MIN(from_ms, all->lost_from_ms);
    all->lost_to_ms = MAX(all->lost_to_ms, to_ms);
    all->lost = lost;
    all->changed = true;
}

void witnesses_merge(struct adapter *l, struct reader *r)
{
    struct witnesses *all = &l->witnesses, theirs = {0};
    read_loss(r, &theirs);
    if (r->bad)
        return;
    if (!is_owner(l)) {
        all->changed |= all->lost_to_ms != 0;
        all->lost_to_ms = loss_covers(&theirs, all) ? 0 : all->lost_to_ms;
        return;
    }
    if (!loss_covers(all, &theirs))
        widen_loss(all, theirs.lost_from_ms, theirs.lost_to_ms, theirs.lost);
    if (r->rest.len > 0)
        all->checked = all->checking = 0;
    read_witnesses(r, all);
}

void witnesses_pass_on(struct adapter *l)
{
    l->witnesses.n = 0;
    l->witnesses.changed = true;
}

/* ---- checks ---- */

bool witnesses_are_due(const struct adapter *l)
{
    const struct witnesses *all = &l->witnesses;
    return all->n > 0 && (all->checked == 0 || all->checked < all->connection);
}

void witnesses_ask(struct adapter *l, struct job *survey)
{
    struct witnesses *all = &l->witnesses;
    all->checking = all->connection;
    if (all->n == 0 || !(witnesses_are_due(l) || (all->n > 1 && l->surveys % CHECK_EVERY == 0)))
        return;
    job_scan(survey)->witnesses = all->n;
    job_scan(survey)->witness = xcalloc(all->n, sizeof *all->witness);
    memcpy(job_scan(survey)->witness, all->witness, all->n * sizeof *all->witness);
}

static void add_loss(struct adapter *l, const struct witness *w, size_t prefix_len)
{
    struct witnesses *all = &l->witnesses;
    char digits[13] = "";
    if (strlen(w->survivor.text) > prefix_len)
        snprintf(digits, sizeof digits, "%.12s", w->survivor.text + prefix_len);
    widen_loss(all, strtoull(digits, NULL, 16), l->wall_ms, w->txid);
    if (!MUTANT(SQL_LOST_ID_IS_ABSENT))
        ids_blind(l, l->wall_ms);
}

/* A predecessor may have deleted the row since its last report, but then also all earlier ones. */
static bool may_be_swept(const struct witness *w, const struct sql_name *own)
{
    return w->proof.kind == PROOF_JOURNAL_ROW && *w->survivor.text == '\0' &&
           strncmp(w->proof.text, own->text, strlen(own->text)) != 0;
}

void witnesses_checked(struct adapter *l, const struct job *survey)
{
    struct witnesses *all = &l->witnesses;
    uint64_t implied = 0; /* The commits that were confirmed up to this count have a later one. */
    bool lost = false;
    all->checked = all->checking;
    for (uint32_t i = 0; i < job_scan(survey)->witnesses; i++)
        if (job_scan(survey)->witness[i].fate == FATE_COMMITTED)
            implied = MAX(implied, job_scan(survey)->witness[i].sent);
    for (uint32_t i = 0; i < job_scan(survey)->witnesses; i++) {
        const struct witness *w = &job_scan(survey)->witness[i];
        if (w->fate == FATE_ROLLED_BACK && !may_be_swept(w, &survey->name)) {
            add_loss(l, w, strlen(survey->name.text));
            lost = true;
        }
        if (w->fate == FATE_COMMITTED && w->confirmed > implied)
            continue;
        for (uint32_t k = all->n; k-- > 0;)
            if (all->witness[k].confirmed == w->confirmed)
                all->witness[k] = all->witness[--all->n];
        all->changed = true;
    }
    if (lost)
        l->host.warn(l->host.arg, "database.lost_commits", sentence_of(l).text);
}

bool witnesses_may_have_lost(const struct adapter *l, const struct txid *txid)
{
    return txid_ms(txid) <= l->witnesses.lost_to_ms &&
           txid_ms(txid) + PREPARE_MS_MAX >= l->witnesses.lost_from_ms;
}

void witnesses_forget(struct adapter *l)
{
    l->witnesses.n = 0;
    l->witnesses.lost_to_ms = 0;
    l->witnesses.changed = true;
    witnesses_note(l);
}

bool witnesses_mended(struct adapter *l, const struct txid *txid)
{
    if (l->witnesses.lost_to_ms == 0 || !txid_equal(txid, &l->witnesses.lost))
        return false;
    l->witnesses.lost_to_ms = 0;
    l->witnesses.changed = true;
    witnesses_note(l);
    return true;
}

void witnesses_status(const struct adapter *l, struct writer *text, int *warnings)
{
    if (l->witnesses.lost_to_ms != 0)
        adapter_warning(text, warnings, "%s", sentence_of(l).text);
}
