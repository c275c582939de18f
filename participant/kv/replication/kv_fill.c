#include "participant/kv/replication/kv_fill.h"

#include <sqlite3.h>
#include <stdlib.h>

#include "lib/base/mutant.h"
#include "participant/core/record.h"
#include "lib/wire/ops_codec.h"

#define URGENT_PIECES 4u    /* An urgent read takes this many pieces as one. */
#define PIECE_ROWS    1000u /* looked at, so that batches do not wait for long */

#define HEAD_BYTES (KEY_BYTES_MAX + 16)

/* The flags of a row. With ROW_COMMIT, the txid of the commit follows the value. */
enum { ROW_LIVE = 1, ROW_COMMIT = 2 };

_Static_assert(KEY_BYTES_MAX + VALUE_BYTES_MAX + 64 <=
                   FILL_BYTES_MAX - URGENT_PIECES * FILL_PIECE_BYTES - HEAD_BYTES,
               "the last row of a piece may be the largest");
_Static_assert(OPS_BYTES_MAX + OPS_MAX * 80 <= FILL_BYTES_MAX - FILL_PIECE_BYTES - HEAD_BYTES,
               "what one transaction writes fits a piece");

/* ---- the donor ---- */

/* What is read is the newest state. A key that was written after `to` is left to the next round,
 * which asks for what is later: so nobody has to keep old versions for as long as a copy takes. */
struct reading {
    const struct kv_view *view;
    struct writer rows;
    hlc_ts since, to;
    bool versions;
    bool txids;
    bool urgent;
    const struct txid *commit; /* whose rows are being read, if txids are wanted */
    hlc_ts then;
    uint32_t looked;
    uint8_t next[KEY_BYTES_MAX];
    size_t next_len;
    int rc;
};

static bool is_full(const struct reading *r)
{
    const size_t pieces = r->urgent ? URGENT_PIECES : 1;
    return r->looked >= pieces * PIECE_ROWS || r->rows.len >= pieces * (size_t)FILL_PIECE_BYTES;
}

/* Only the values that are told are read. */
static int row_write(struct reading *r, const struct kv_cell *cell)
{
    struct writer *w = &r->rows;
    struct kv_cell loaded = *cell;
    if (MUTANT(DELETIONS_NOT_FILLED) && !cell->live)
        return SQLITE_OK;
    int rc = kv_tables_load(r->view->tables, &loaded);
    writer_bytes(w, cell->key);
    const bool other = r->commit != NULL && !txid_equal(r->commit, &cell->version.txid);
    writer_u8(w, (uint8_t)((cell->live ? ROW_LIVE : 0) | (other ? ROW_COMMIT : 0)));
    writer_u64(w, cell->version.ts);
    writer_raw(w, cell->version.txid.b, TXID_BYTES);
    writer_u32(w, cell->version.applies);
    writer_bytes(w, cell->live ? loaded.value : bytes_of(NULL, 0));
    if (other)
        writer_raw(w, r->commit->b, TXID_BYTES);
    return rc;
}

/* What the key was at r->then. */
static void read_then(struct reading *r, struct bytes key)
{
    struct kv_view then = *r->view;
    struct kv_cell cell;
    then.at = r->then;
    r->rc = kv_view_get(&then, key, &cell);
    if (r->rc == SQLITE_OK && cell.version.ts == 0)
        cell = (struct kv_cell){.key = key, .version = {.ts = r->then}};
    if (r->rc == SQLITE_OK)
        r->rc = row_write(r, &cell);
}

static bool read_each(void *arg, const struct kv_cell *cell)
{
    struct reading *r = arg;
    if (is_full(r)) {
        r->next_len = cell->key.len;
        memcpy(r->next, cell->key.data, cell->key.len);
        return false;
    }
    r->looked++;
    bool asked = cell->version.ts > r->since && cell->version.ts <= r->to;
    if (asked && r->then != 0)
        read_then(r, cell->key);
    else if (asked && (r->since > 0 || cell->live))
        r->rc = row_write(r, cell);
    return r->rc == SQLITE_OK;
}

static int read_by_key(const struct kv_view *view, const struct ops *ops, struct reading *r)
{
    int rc = SQLITE_OK;
    for (uint32_t i = 0; i < ops->n && rc == SQLITE_OK && r->next_len == 0; i++) {
        struct kv_range range = {.key = ops->op[i].key, .end = ops->op[i].end, .deleted = true};
        rc = kv_view_range(view, &range, read_each, r);
    }
    return rc == SQLITE_OK ? r->rc : rc;
}

/* ---- by the time of the changes ---- */

bool kv_fill_within(const struct ops *ops, struct bytes key)
{
    uint32_t from = 0, to = ops->n;
    while (from < to) {
        uint32_t at = (from + to) / 2;
        const struct op *op = &ops->op[at];
        if (bytes_compare(key, op->key) < 0)
            to = at;
        else if (op->end.len > 0 && bytes_compare(key, op->end) >= 0)
            from = at + 1;
        else
            return true;
    }
    return false;
}

/* Of a key that has changed again only the last change is told; where there is no row, it was a
 * deletion that nobody else asks for any more. */
static int read_commit(const struct kv_view *view, struct kv_commit *commit, const struct ops *ops,
                       struct reading *r)
{
    struct bytes key;
    int rc = SQLITE_OK;
    while (rc == SQLITE_OK && kv_commit_key(commit, &key)) {
        struct kv_cell cell;
        r->looked++;
        if (!kv_fill_within(ops, key))
            continue;
        rc = kv_view_get(view, key, &cell);
        if (rc == SQLITE_OK && cell.version.ts == 0)
            cell = (struct kv_cell){.key = key, .version = {commit->ts, commit->txid, 0}};
        if (rc == SQLITE_OK && cell.version.ts == commit->ts)
            rc = row_write(r, &cell);
    }
    return rc;
}

/* Every version comes, that of this commit here. None can be missing: the versions are kept from
 * `since` on. */
static int read_versions(const struct kv_view *view, struct kv_commit *commit,
                         const struct ops *ops, struct reading *r)
{
    struct kv_view then = *view;
    struct bytes key;
    int rc = SQLITE_OK;
    then.at = commit->ts;
    r->commit = r->txids ? &commit->txid : NULL;
    while (rc == SQLITE_OK && kv_commit_key(commit, &key)) {
        struct kv_cell cell;
        r->looked++;
        if (!kv_fill_within(ops, key))
            continue;
        rc = kv_view_get(&then, key, &cell);
        if (rc == SQLITE_OK && cell.version.ts != commit->ts) /* a deletion that is forgotten */
            cell = (struct kv_cell){.key = key, .version = {commit->ts, commit->txid, 0}};
        if (rc == SQLITE_OK)
            rc = row_write(r, &cell);
    }
    return rc;
}

/* What the keys were before it. */
static int read_before(const struct kv_view *view, struct kv_commit *commit, const struct ops *ops,
                       struct reading *r)
{
    struct bytes key;
    (void)view;
    while (r->rc == SQLITE_OK && kv_commit_key(commit, &key)) {
        r->looked++;
        if (kv_fill_within(ops, key))
            read_then(r, key);
    }
    return r->rc;
}

/* What was committed at once is told together: *upto is the last timestamp of which all has come.
 * It becomes 0 if that is too much for a piece. */
static int read_by_time(const struct kv_view *view, struct kv_commits *commits,
                        const struct ops *ops, struct reading *r, hlc_ts *upto)
{
    struct kv_commits_read c;
    struct kv_commit *commit;
    hlc_ts last = r->since;
    bool versions = r->versions;
    if (MUTANT(FOLLOWER_GETS_THE_LAST))
        versions = false;
    int rc = kv_commits_open(&c, commits, view->overlay, r->since, r->to);
    *upto = r->to;
    while (rc == SQLITE_OK && (rc = kv_commits_next(&c, &commit)) == SQLITE_ROW) {
        if (is_full(r) && commit->ts > last) {
            *upto = commit->ts - 1;
            break;
        }
        last = commit->ts;
        rc = (r->then != 0 ? read_before
              : versions   ? read_versions
                           : read_commit)(view, commit, ops, r);
        if (r->rows.len > FILL_BYTES_MAX - HEAD_BYTES) {
            r->rows.len = r->looked = 0;
            *upto = 0;
            break;
        }
    }
    kv_commits_close(&c);
    return rc == SQLITE_ROW || rc == SQLITE_DONE ? SQLITE_OK : rc;
}

assent_status kv_fill_read(const struct kv_view *view, struct kv_commits *commits, hlc_ts deletions,
                           const struct ops *ops, const struct read_point *point,
                           struct blob **piece, struct kv_say *say)
{
    struct reading r = {.view = view,
                        .since = point->since,
                        .to = point->at,
                        .versions = point->versions,
                        .txids = point->txids,
                        .urgent = point->urgent,
                        .then = point->then};
    struct filled_head head = {0};
    struct writer w = {0};
    bool pruned = point->since > 0 && point->since < deletions;
    int rc = SQLITE_OK;
    if (point->versions)
        kv_hints_enable(kv_tables_hints(view->tables));
    else /* those of a follower are small as a rule */
        writer_grow(&r.rows, 2 * FILL_PIECE_BYTES);
    if (!point->resumes && point->since > 0 && point->since >= commits->since &&
        !(point->versions && pruned))
        rc = read_by_time(view, commits, ops, &r, &head.upto);
    if (rc == SQLITE_OK && head.upto == 0) {
        if ((pruned && point->then == 0) || point->versions) {
            writer_free(&r.rows);
            kv_say(say, "the history of writes and deletions since then is no longer complete");
            return ASSENT_PRUNED;
        }
        rc = read_by_key(view, ops, &r);
        head.next = bytes_of(r.next, r.next_len);
        head.upto = r.next_len == 0 ? r.to : 0;
    }
    if (rc != SQLITE_OK) {
        writer_free(&r.rows);
        kv_say(say, "reading from the database failed: %s", kv_tables_error(view->tables));
        return ASSENT_STORAGE;
    }
    filled_head_write(&w, &head);
    *piece = blob_join(writer_view(&w), writer_view(&r.rows));
    writer_free(&w);
    writer_free(&r.rows);
    return ASSENT_OK;
}

/* ---- who is filled ---- */

static bool row_read_with_commit(struct reader *r, struct kv_cell *cell, struct txid *commit)
{
    cell->key = reader_bytes(r, KEY_BYTES_MAX);
    const uint8_t flags = reader_u8(r);
    cell->live = (flags & ROW_LIVE) != 0;
    cell->version.ts = reader_u64(r);
    reader_raw(r, cell->version.txid.b, TXID_BYTES);
    cell->version.applies = reader_u32(r);
    cell->value = reader_bytes(r, VALUE_BYTES_MAX);
    *commit = cell->version.txid;
    if ((flags & ROW_COMMIT) != 0)
        reader_raw(r, commit->b, TXID_BYTES);
    return !r->bad && cell->key.len > 0;
}

static bool row_read(struct reader *r, struct kv_cell *cell)
{
    struct txid commit;
    return row_read_with_commit(r, cell, &commit);
}

/* Of all keys only those that are there are told, in their order. */
bool kv_fill_valid(struct bytes rows, hlc_ts from, hlc_ts to)
{
    struct reader r = reader_of(rows);
    struct filled_head head;
    struct kv_cell cell;
    struct bytes last = {0};
    if (!filled_head_read(&r, &head))
        return false;
    hlc_ts upto = head.next.len > 0 ? to : head.upto;
    if (upto < from || upto > to)
        return false;
    while (r.rest.len > 0) {
        if (!row_read(&r, &cell) || cell.version.ts <= from || cell.version.ts > upto)
            return false;
        if (from == 0 && (!cell.live || bytes_compare(last, cell.key) >= 0))
            return false;
        last = cell.key;
    }
    return from > 0 || head.next.len == 0 || bytes_compare(last, head.next) < 0;
}

static struct kv_write *take(struct kv_entry *entry, const struct kv_cell *cell)
{
    struct kv_write *write = kv_entry_write(entry, cell->key);
    write->value = cell->live ? blob_new(cell->value) : NULL;
    write->version = cell->version;
    return write;
}

/* The tables have no key at or after `from` and before `to`; a `to` of no bytes: none at all. New
 * keys come in rows, and to look up each costs as much as to write it. */
struct gap {
    bool known;
    struct bytes from; /* in the piece */
    size_t to_len;
    uint8_t to[KEY_BYTES_MAX];
};

static bool is_in_gap(const struct gap *gap, struct bytes key)
{
    return gap->known && bytes_compare(key, gap->from) >= 0 &&
           (gap->to_len == 0 || bytes_compare(key, bytes_of(gap->to, gap->to_len)) < 0);
}

static int find_gap(struct gap *gap, const struct kv_view *view, struct bytes key)
{
    struct bytes to;
    int rc = kv_tables_key_from(view->tables, key, &to);
    gap->known = rc == SQLITE_ROW || rc == SQLITE_DONE;
    gap->from = key;
    gap->to_len = to.len;
    if (to.len > 0)
        memcpy(gap->to, to.data, to.len);
    return gap->known ? SQLITE_OK : rc;
}

/* Whether a follower took over that did not have it. */
static bool is_apart(const struct filled_record *f, hlc_ts ts)
{
    if (MUTANT(LOST_STAYS))
        return false;
    return f->apart != 0 && ts > f->kept && ts <= f->apart;
}

/* The donor has all up to `to`. So a later version than its own was lost by a failover, even where
 * the map does not say so: this replica had copied it, or has left the prefix since. A replica
 * that was rolled back may also have the donor's timestamp, but lack an add below it. */
static bool is_unknown_there(const struct filled_record *f, const struct kv_cell *here,
                             const struct kv_cell *there)
{
    if (f->from == 0 && there->version.ts == here->version.ts)
        return here->version.applies != there->version.applies ||
               (here->value_id == 0 && !bytes_equal(here->value, there->value));
    return f->from == 0 && there->version.ts < here->version.ts && here->version.ts <= f->to;
}

/* What is here already, from a piece that came twice or a write of one's own, stays. */
static int take_newer(struct kv_entry *entry, const struct kv_view *view,
                      const struct filled_record *f, struct gap *gap, const struct kv_cell *cell)
{
    struct kv_cell here = {0};
    bool in_memory = kv_overlay_find(view->overlay, cell->key) != NULL;
    bool fresh = !in_memory && is_in_gap(gap, cell->key);
    int rc = fresh ? SQLITE_OK : kv_view_get(view, cell->key, &here);
    if (rc == SQLITE_OK && !fresh && !in_memory && here.version.ts == 0) {
        rc = find_gap(gap, view, cell->key);
        fresh = is_in_gap(gap, cell->key);
    }
    if (rc == SQLITE_OK && is_apart(f, here.version.ts))
        take(entry, cell)->back = f->kept;
    else if (rc == SQLITE_OK && here.version.ts < cell->version.ts)
        take(entry, cell)->fresh = fresh;
    else if (rc == SQLITE_OK && is_unknown_there(f, &here, cell))
        take(entry, cell)->back = cell->version.ts;
    return rc;
}

struct dropping {
    struct kv_entry *entry;
    const struct filled_record *f;
    struct reader rows; /* ascending, as the keys that are looked at */
    struct kv_cell row;
    bool has_row;
    struct bytes next;
    hlc_ts to;
};

static bool drop_each(void *arg, const struct kv_cell *cell)
{
    struct dropping *d = arg;
    if (d->next.len > 0 && bytes_compare(cell->key, d->next) >= 0)
        return false;
    while (d->has_row && bytes_compare(d->row.key, cell->key) < 0)
        d->has_row = d->rows.rest.len > 0 && row_read(&d->rows, &d->row);
    bool told = d->has_row && bytes_equal(d->row.key, cell->key);
    if (!told && cell->version.ts <= d->to) {
        const struct kv_cell gone = {.key = cell->key, .version = {.ts = d->to}};
        struct kv_write *write = take(d->entry, &gone);
        write->back = is_apart(d->f, cell->version.ts) ? d->f->kept : 0;
    }
    return true;
}

/* Of all keys that the piece covers: those that it does not have were deleted. */
static int drop_others(struct kv_entry *entry, const struct kv_view *view,
                       const struct filled_record *f, struct reader rows, struct bytes next)
{
    struct dropping d = {.entry = entry, .f = f, .rows = rows, .next = next, .to = f->to};
    struct blob *source = blob_new(f->ops);
    struct ops ops;
    char why[DETAIL_BYTES_MAX];
    int rc = ops_decode(source, &ops, why, sizeof why) == ASSENT_OK ? SQLITE_OK : SQLITE_CORRUPT;
    blob_unref(source);
    d.has_row = rows.rest.len > 0 && row_read(&d.rows, &d.row);
    for (uint32_t i = 0; rc == SQLITE_OK && i < ops.n; i++) {
        struct kv_range range = {.key = ops.op[i].key, .end = ops.op[i].end};
        rc = kv_view_range(view, &range, drop_each, &d);
    }
    ops_free(&ops);
    return rc;
}

int kv_fill_compute(struct kv_entry *entry, const struct kv_view *view,
                    const struct filled_record *f)
{
    struct kv_cell cell;
    struct gap gap = {.known = false};
    struct reader r = reader_of(f->rows), rows;
    struct filled_head head;
    int rc = filled_head_read(&r, &head) ? SQLITE_OK : SQLITE_CORRUPT;
    rows = r;
    entry->by_time = f->follows;
    while (rc == SQLITE_OK && r.rest.len > 0) {
        const uint32_t taken = entry->n;
        struct txid commit;
        rc = row_read_with_commit(&r, &cell, &commit) ? take_newer(entry, view, f, &gap, &cell)
                                                      : SQLITE_CORRUPT;
        if (entry->n > taken)
            entry->write[taken]->commit = commit;
    }
    if (rc == SQLITE_OK && f->from == 0)
        rc = drop_others(entry, view, f, rows, head.next);
    return rc;
}
