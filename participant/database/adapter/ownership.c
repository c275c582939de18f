/* Follows the map from standby to owner and back. coordinator/core/map/owners.c has O1 to O3.
 *
 *   O4  An owner votes for no name up to its own fence. A former owner's late ROLLBACK therefore
 *       never meets a name that can commit.
 *   O5  Each term begins as a successor does (D10), with a survey that starts in that term.
 *   O6  An owner confirms a point only under its lease, and up to its lease ceiling.
 *   O7  Warnings move to the owner. A standby keeps its own until the owner's notes have them.
 *
 * A standby still finishes the parts for which it has voted, and rolls back its own orphans. */
#include "participant/core/point.h"
#include "participant/database/adapter/part.h"

/* The owner's witnesses change with each commit, which must not cost a standby a sync. */
#define WITNESSES_STORED_US 10000000u

void ownership_note(struct adapter *l)
{
    const struct ownership *o = &l->ownership;
    const struct txid id = record_id(NOTE_OWNERSHIP);
    struct writer w = {0};
    writer_u32(&w, o->term);
    writer_u8(&w, o->verified);
    writer_u64(&w, o->inherited_ms);
    writer_u16(&w, o->marker);
    writer_bytes(&w, blob_bytes(o->notes));
    effect_persist(l->effects, RECORD_DATABASE, &id, 0, writer_blob(&w));
}

static void keep_notes(struct ownership *o, struct bytes notes)
{
    blob_unref(o->notes);
    o->notes = notes.len == 0 ? NULL : blob_new(notes);
}

bool ownership_restore(struct adapter *l, struct bytes body)
{
    struct ownership *o = &l->ownership;
    struct reader r = reader_of(body);
    o->term = reader_u32(&r);
    o->verified = reader_u8(&r) != 0;
    o->inherited_ms = reader_u64(&r);
    o->marker = reader_u16(&r);
    keep_notes(o, reader_bytes(&r, MEMBERS_BYTES_MAX));
    return reader_done(&r) && o->marker <= NODES_MAX;
}

/* ---- notes: what only the owner's disk would have otherwise ---- */

void ownership_write_notes(const struct adapter *l, struct writer *w)
{
    writer_u64(w, l->fence.discarded_from);
    writer_u64(w, l->fence.discarded_to);
    writer_u64(w, l->fence.mark);
    writer_u16(w, l->ownership.marker != 0 ? l->ownership.marker : l->config.self);
    diverged_write(l, w);
    witnesses_write_latest(l, w);
}

/* On a standby, it returns the part of the notes that precedes the witnesses. */
static struct bytes merge_notes(struct adapter *l, struct bytes notes)
{
    struct reader r = reader_of(notes);
    const hlc_ts from = reader_u64(&r), to = reader_u64(&r);
    const uint64_t mark = reader_u64(&r);
    const node_id marker = reader_u16(&r);
    if (!r.bad && marker <= NODES_MAX) /* The marker may have left before this node joined. */
        fence_raise(l, mark, marker);
    if (r.bad || to < l->fence.discarded_to) /* A restore has made these notes void. */
        return notes;
    if (to > l->fence.discarded_to)
        fence_discard(l, from, to);
    diverged_merge(l, &r);
    witnesses_merge(l, &r);
    return bytes_of(notes.data, notes.len - r.rest.len);
}

void ownership_take_notes(struct adapter *l, const struct candidate_report *report)
{
    struct ownership *o = &l->ownership;
    const struct map_candidate *sender = map_candidate(adapter_map(l), report->node);
    if (report->term != sender->term || is_owner(l) == (report->term != 0))
        return;
    const struct bytes warnings = merge_notes(l, report->notes);
    if (is_owner(l))
        return;
    if (!bytes_has_prefix(blob_bytes(o->notes), warnings))
        o->store_us = l->now_us;
    else if (o->store_us == 0 && !bytes_equal(blob_bytes(o->notes), report->notes))
        o->store_us = l->now_us + WITNESSES_STORED_US;
    keep_notes(o, report->notes);
    if (o->store_us != 0 && o->store_us <= l->now_us) {
        o->store_us = 0;
        ownership_note(l);
    }
}

/* ---- terms ---- */

struct peer_candidate *ownership_peer(struct adapter *l, node_id node)
{
    EACH_PEER (peer, l)
        if (peer->report.node == node)
            return peer;
    return NULL;
}

static void list_peers(struct adapter *l, const struct map_candidate *self, bool new_term)
{
    struct peer_candidate all[SQL_STANDBYS_MAX];
    uint32_t n = 0;
    EACH_CANDIDATE (each, adapter_map(l)) {
        const struct peer_candidate *known = ownership_peer(l, each->node);
        if (self == NULL || each == self || each->database != self->database)
            continue;
        all[n] = known != NULL ? *known
                               : (struct peer_candidate){.report.node = each->node,
                                                         .heard_us = l->now_us,
                                                         .problems = UINT32_MAX};
        all[n++].may_hold_locks |= (known == NULL || new_term) && each->fenced_ms != 0;
    }
    memcpy(l->ownership.peer, all, n * sizeof *all);
    l->ownership.peers = n;
}

static void take_over(struct adapter *l)
{
    struct ownership *o = &l->ownership;
    o->inherited_ms = l->wall_ms;
    o->began_us = l->now_us;
    l->witnesses.changed = true;
    if (!MUTANT(OWNER_FORGETS_WARNINGS))
        merge_notes(l, blob_bytes(o->notes));
    keep_notes(o, bytes_of(NULL, 0));
    ids_blind(l, l->wall_ms);
    if (!MUTANT(OWNER_VOTES_EARLY))
        successor_begin(l);
    l->host.warn(l->host.arg, "database.taken_over", "this participant now owns the database");
}

static void stand_by(struct adapter *l)
{
    struct writer notes = {0};
    ownership_write_notes(l, &notes); /* It may own the database again before it hears others. */
    keep_notes(&l->ownership, writer_view(&notes));
    writer_free(&notes);
    witnesses_pass_on(l);
    successor_review(l);
    l->host.warn(l->host.arg, "database.standing_by", NOT_THE_OWNER);
}

void ownership_follow(struct adapter *l)
{
    struct ownership *o = &l->ownership;
    const struct map_candidate *self = map_candidate(adapter_map(l), l->config.self);
    const uint32_t term = self != NULL ? self->term : l->config.standby ? 0 : FIRST_TERM;
    o->is_candidate = self != NULL;
    list_peers(l, self, term != o->term);
    if (o->peers > 0)
        timer_set(&l->timers, &o->timer, l->now_us);
    if (!is_owner(l) && l->witnesses.n > 0) /* It had stopped before their removal was stored. */
        witnesses_pass_on(l);
    if (term == o->term)
        return;
    o->term = term;
    hold_expire(l, UINT64_MAX);
    (is_owner(l) ? take_over : stand_by)(l);
    witnesses_note(l);
    finish_release(l);
    ownership_note(l);
}

bool ownership_admits(const struct adapter *l, struct part *p)
{
    const struct ownership *o = &l->ownership;
    if (MUTANT(STANDBY_VOTES))
        return true;
    if (!is_owner(l))
        return job_fail(p->job, ASSENT_MAP_CHANGED, NOT_THE_OWNER);
    if (o->is_candidate && p->head.epoch > adapter_map(l)->number)
        return job_fail(p->job, ASSENT_MAP_CHANGED, "the participant lacks the transaction's map");
    if (MUTANT(OWNER_VOTES_ON_FENCED))
        return true;
    EACH_PIECE (piece, p)
        if (map_fences_name(adapter_map(l), l->config.self, &piece->id))
            return job_fail(p->job, ASSENT_MAP_CHANGED,
                            "%s dates from before a takeover: repeat the work with a new name",
                            piece->name.text);
    return true;
}

bool ownership_has_passed(const struct adapter *l, const struct part *p)
{
    if (MUTANT(STANDBY_REPORTS_MIXED))
        return false;
    return l->ownership.is_candidate &&
           (p->head.epoch < l->ownership.term || !ownership_covers(l, 0));
}

bool ownership_covers(const struct adapter *l, hlc_ts ts)
{
    const struct participant *core = l->host.core(l->host.arg);
    if (!is_owner(l) || !l->ownership.is_candidate)
        return is_owner(l);
    if (MUTANT(OWNER_NEEDS_NO_LEASE))
        return true;
    if (MUTANT(OWNER_IGNORES_CEILING))
        ts = 0;
    return l->ownership.leaving_us == 0 && point_is_leased(core, l->now_us, ts);
}
