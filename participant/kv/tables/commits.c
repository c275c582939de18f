#include "participant/kv/tables/commits.h"

#include <sqlite3.h>
#include <stdlib.h>

#include "lib/base/limits.h"
#include "lib/base/mutant.h"

/* 128 ms: what a busy participant commits in a slot is read at once. */
#define SLOT_BITS 23

static const char make[] =
    "CREATE TABLE IF NOT EXISTS kv_commits (slot INTEGER NOT NULL, first BLOB NOT NULL,"
    " commits BLOB NOT NULL, PRIMARY KEY (slot, first)) WITHOUT ROWID;"
    "CREATE TABLE IF NOT EXISTS kv_commits_since (one INTEGER PRIMARY KEY CHECK (one = 1),"
    " ts INTEGER NOT NULL)";

static int64_t slot_of(hlc_ts ts)
{
    return (int64_t)(ts >> SLOT_BITS);
}

void kv_commits_connect(struct kv_commits *c, struct sqlite3 *db)
{
    sqlite3_finalize(c->put);
    sqlite3_finalize(c->scan);
    sqlite3_finalize(c->prune);
    c->put = c->scan = c->prune = NULL;
    c->tables = KV_COMMITS_UNKNOWN;
    c->db = db;
}

void kv_commits_rolled_back(struct kv_commits *c)
{
    c->tables = KV_COMMITS_UNKNOWN;
}

/* Rows of one number; *out is the greatest, and stays as it was without a row. */
static int run_prepared(sqlite3_stmt *s, int64_t a, int64_t b, int64_t *out, int *rows)
{
    int rc = SQLITE_OK;
    if (sqlite3_bind_parameter_count(s) > 0)
        sqlite3_bind_int64(s, 1, a);
    if (sqlite3_bind_parameter_count(s) > 1)
        sqlite3_bind_int64(s, 2, b);
    for (*rows = 0; rc == SQLITE_OK && (rc = sqlite3_step(s)) == SQLITE_ROW; rc = SQLITE_OK) {
        int64_t value = sqlite3_column_int64(s, 0);
        *out = *rows == 0 || value > *out ? value : *out;
        ++*rows;
    }
    sqlite3_reset(s);
    return rc == SQLITE_DONE ? SQLITE_OK : rc;
}

static int run(struct kv_commits *c, const char *sql, int64_t a, int64_t b, int64_t *out, int *rows)
{
    sqlite3_stmt *s = NULL;
    int rc = sqlite3_prepare_v2(c->db, sql, -1, &s, NULL);
    *rows = 0;
    if (rc == SQLITE_OK)
        rc = run_prepared(s, a, b, out, rows);
    sqlite3_finalize(s);
    return rc;
}

static int look(struct kv_commits *c)
{
    int64_t none;
    int rows;
    if (c->tables != KV_COMMITS_UNKNOWN)
        return SQLITE_OK;
    int rc =
        run(c, "SELECT 1 FROM sqlite_master WHERE name = 'kv_commits_since'", 0, 0, &none, &rows);
    if (rc == SQLITE_OK)
        c->tables = rows > 0 ? KV_COMMITS_MADE : KV_COMMITS_NONE;
    return rc;
}

/* An older program's database has commits that are listed nowhere, up to the greatest timestamp
 * that is in its tables. */
int kv_commits_load(struct kv_commits *c)
{
    int64_t since = 0;
    int rows = 0, rc = look(c);
    if (rc == SQLITE_OK && c->tables == KV_COMMITS_MADE)
        rc = run(c, "SELECT ts FROM kv_commits_since", 0, 0, &since, &rows);
    else if (rc == SQLITE_OK)
        rc = run(c, "SELECT 1 FROM kv LIMIT 1", 0, 0, &since, &rows);
    if (rc == SQLITE_OK && c->tables == KV_COMMITS_NONE && rows > 0)
        rc = run(c, "SELECT newest FROM meta", 0, 0, &since, &rows);
    c->since = (hlc_ts)since;
    return rc;
}

static int make_tables(struct kv_commits *c)
{
    int64_t none;
    int rows, rc = look(c);
    if (rc != SQLITE_OK || c->tables == KV_COMMITS_MADE)
        return rc;
    rc = sqlite3_exec(c->db, make, NULL, NULL, NULL);
    if (rc == SQLITE_OK)
        rc = run(c, "REPLACE INTO kv_commits_since VALUES (1, ?1)", (int64_t)c->since, 0, &none,
                 &rows);
    if (rc == SQLITE_OK)
        c->tables = KV_COMMITS_MADE;
    return rc;
}

static int prepare(struct kv_commits *c, sqlite3_stmt **s, const char *sql)
{
    if (*s != NULL)
        return SQLITE_OK;
    return sqlite3_prepare_v3(c->db, sql, -1, SQLITE_PREPARE_PERSISTENT, s, NULL);
}

/* ---- writing ---- */

/* The transaction may have written here, too, or to another prefix that is followed here. Each part
 * is listed by itself, so a row that begins with one of them needs a key of its own. The piece's id
 * is the index of its prefix, which a new cluster file may give to another prefix, so the part's
 * first key is mixed in too. */
static struct txid followed_id(const struct kv_entry *piece, uint32_t at)
{
    struct txid id = piece->write[at]->commit;
    const uint64_t hash = bytes_hash(kv_write_cell(piece->write[at]).key);
    for (int i = 0; i < TXID_BYTES; i++)
        id.b[i] ^= piece->txid.b[i];
    for (int i = 0; i < 8; i++)
        id.b[1 + i] ^= (uint8_t)(hash >> 8 * i);
    id.b[0] ^= 0xff;
    return id;
}

/* The commit of which write number `at` of an entry is the first; n = 0: there is none. A piece
 * that a follower got has several, one after the other. */
static struct kv_listed listed_at(const struct kv_entry *entry, uint32_t at)
{
    struct kv_listed l = {
        .ts = entry->ts, .txid = entry->txid, .row = entry->txid, .write = entry->write + at};
    if (at == entry->n)
        return l;
    if (entry->kind == RECORD_COMMITTED || entry->kind == RECORD_APPLIED) {
        l.n = entry->n;
    } else if (entry->by_time) {
        l.ts = entry->write[at]->version.ts;
        l.txid = entry->write[at]->commit;
        l.row = followed_id(entry, at);
        if (MUTANT(FOLLOWED_TXIDS_ALTERED))
            l.txid = l.row;
        while (at + l.n < entry->n && entry->write[at + l.n]->version.ts == l.ts &&
               txid_equal(&entry->write[at + l.n]->commit, &entry->write[at]->commit))
            l.n++;
    }
    return l;
}

static int listed_compare(const void *a, const void *b)
{
    const struct kv_listed *x = a, *y = b;
    return x->ts != y->ts ? (x->ts > y->ts ? 1 : -1) : txid_compare(&x->txid, &y->txid);
}

static void commit_write(struct writer *w, const struct kv_listed *l)
{
    writer_u64(w, l->ts);
    writer_raw(w, l->txid.b, TXID_BYTES);
    writer_u32(w, l->n);
    for (uint32_t i = 0; i < l->n; i++)
        writer_bytes(w, kv_write_cell(l->write[i]).key);
}

static int put_row(struct kv_commits *c, int64_t slot, const struct txid *first, struct bytes body)
{
    int rc = prepare(c, &c->put, "REPLACE INTO kv_commits VALUES (?1, ?2, ?3)");
    if (rc != SQLITE_OK)
        return rc;
    sqlite3_bind_int64(c->put, 1, slot);
    sqlite3_bind_blob(c->put, 2, first->b, TXID_BYTES, SQLITE_STATIC);
    sqlite3_bind_blob64(c->put, 3, body.data, body.len, SQLITE_STATIC);
    rc = sqlite3_step(c->put);
    sqlite3_reset(c->put);
    return rc == SQLITE_DONE ? SQLITE_OK : rc;
}

static int put_sorted(struct kv_commits *c, const struct kv_listed *l, size_t n)
{
    struct writer w = {0};
    int rc = SQLITE_OK;
    for (size_t i = 0, first = 0; i < n && rc == SQLITE_OK; i++) {
        commit_write(&w, &l[i]);
        if (i + 1 < n && slot_of(l[i + 1].ts) == slot_of(l[i].ts))
            continue;
        rc = put_row(c, slot_of(l[i].ts), &l[first].row, writer_view(&w));
        w.len = 0;
        first = i + 1;
    }
    writer_free(&w);
    return rc;
}

/* Its commits that are in the interval. */
static void gather_entry(struct kv_commits_read *r, const struct kv_entry *entry)
{
    struct kv_listed l;
    for (uint32_t at = 0; (l = listed_at(entry, at)).n > 0; at += l.n) {
        if (l.ts <= r->since || l.ts > r->upto)
            continue;
        if (r->memory_n == r->memory_room) {
            r->memory_room = r->memory_room == 0 ? 256 : 2 * r->memory_room;
            r->memory = xrealloc(r->memory, r->memory_room * sizeof *r->memory);
        }
        r->memory[r->memory_n++] = l;
    }
}

int kv_commits_put(struct kv_commits *c, const struct kv_entry *from, const struct kv_entry *to)
{
    struct kv_commits_read all = {.upto = UINT64_MAX};
    for (const struct kv_entry *e = from; e != to; e = TAILQ_NEXT(e, link))
        gather_entry(&all, e);
    if (MUTANT(CHANGE_NOT_KEPT))
        all.memory_n = 0;
    int rc = all.memory_n == 0 ? SQLITE_OK : make_tables(c);
    if (all.memory_n > 0 && rc == SQLITE_OK) {
        qsort(all.memory, all.memory_n, sizeof *all.memory, listed_compare);
        rc = put_sorted(c, all.memory, all.memory_n);
    }
    free(all.memory);
    return rc;
}

int kv_commits_prune(struct kv_commits *c, hlc_ts before, int rows, int *n)
{
    int64_t newest = 0, none;
    int one;
    *n = 0;
    int rc = look(c);
    if (rc != SQLITE_OK || c->tables != KV_COMMITS_MADE || c->all)
        return rc;
    rc = prepare(c, &c->prune,
                 "DELETE FROM kv_commits WHERE (slot, first) IN (SELECT slot, first FROM kv_commits"
                 " WHERE slot < ?1 ORDER BY slot, first LIMIT ?2) RETURNING slot");
    if (rc == SQLITE_OK)
        rc = run_prepared(c->prune, slot_of(before), rows, &newest, n);
    hlc_ts gone = ((hlc_ts)newest + 1) << SLOT_BITS;
    if (rc != SQLITE_OK || *n == 0)
        return rc;
    c->since = gone - 1 > c->since ? gone - 1 : c->since;
    /* Whenever rows went: memory may be ahead of the table after a rollback. */
    return run(c, "UPDATE kv_commits_since SET ts = ?1", (int64_t)c->since, 0, &none, &one);
}

/* ---- reading ---- */

/* A backlog is read in many pieces, most of which end before the first commit in memory. */
static bool must_gather(const struct kv_commits_read *r)
{
    return r->overlay != NULL && (r->rc != SQLITE_ROW || r->since < r->overlay->gap_since ||
                                  r->slot >= slot_of(r->overlay->gap_upto));
}

static void gather(struct kv_commits_read *r)
{
    struct kv_overlay *overlay = r->overlay;
    const struct kv_entry *entry;
    r->overlay = NULL;
    r->memory_first = UINT64_MAX;
    TAILQ_FOREACH (entry, &overlay->entries, link)
        gather_entry(r, entry);
    for (size_t i = 0; i < r->memory_n; i++)
        r->memory_first = r->memory[i].ts < r->memory_first ? r->memory[i].ts : r->memory_first;
    overlay->gap_since = r->since;
    overlay->gap_upto = r->memory_n > 0 ? r->memory_first - 1 : r->upto;
}

static void scan_next(struct kv_commits_read *r)
{
    r->rc = sqlite3_step(r->tables->scan);
    if (r->rc == SQLITE_ROW)
        r->slot = sqlite3_column_int64(r->tables->scan, 0);
}

int kv_commits_open(struct kv_commits_read *r, struct kv_commits *tables,
                    struct kv_overlay *overlay, hlc_ts since, hlc_ts upto)
{
    *r =
        (struct kv_commits_read){.tables = tables, .since = since, .upto = upto, .rc = SQLITE_DONE};
    int rc = look(tables);
    r->overlay = overlay;
    if (rc != SQLITE_OK || tables->tables != KV_COMMITS_MADE)
        return rc;
    rc = prepare(tables, &tables->scan,
                 "SELECT slot, commits FROM kv_commits WHERE slot >= ?1 AND slot <= ?2"
                 " ORDER BY slot, first");
    if (rc != SQLITE_OK)
        return rc;
    sqlite3_bind_int64(tables->scan, 1, slot_of(since));
    sqlite3_bind_int64(tables->scan, 2, slot_of(upto));
    scan_next(r);
    return r->rc == SQLITE_ROW || r->rc == SQLITE_DONE ? SQLITE_OK : r->rc;
}

static int commit_compare(const void *a, const void *b)
{
    const struct kv_commit *x = a, *y = b;
    if (x->ts != y->ts)
        return x->ts > y->ts ? 1 : -1;
    const int order = txid_compare(&x->txid, &y->txid);
    return order != 0 ? order : bytes_compare(x->all_keys, y->all_keys);
}

/* False: damaged. Bytes that are cut off are noticed as well. */
static bool commits_read(struct kv_commits_read *r)
{
    struct reader all = reader_of(writer_view(&r->bytes));
    while (all.rest.len > 0) {
        struct kv_commit commit = {.ts = reader_u64(&all)};
        reader_raw(&all, commit.txid.b, TXID_BYTES);
        commit.n = reader_u32(&all);
        commit.keys = all;
        for (uint32_t i = 0; i < commit.n && !all.bad; i++)
            reader_bytes(&all, KEY_BYTES_MAX);
        if (all.bad)
            return false;
        commit.all_keys = bytes_of(commit.keys.rest.data, commit.keys.rest.len - all.rest.len);
        if (commit.ts <= r->since || commit.ts > r->upto)
            continue;
        if (r->n == r->room) {
            r->room = r->room == 0 ? 256 : 2 * r->room;
            r->commit = xrealloc(r->commit, r->room * sizeof *r->commit);
        }
        r->commit[r->n++] = commit;
    }
    if (r->n == 0)
        return true;
    if (!MUTANT(FEED_UNSORTED))
        qsort(r->commit, r->n, sizeof *r->commit, commit_compare);
    return true;
}

/* The next slot that has any, of tables and memory. */
static int load_slot(struct kv_commits_read *r)
{
    bool in_memory = r->memory_at < r->memory_n;
    if (in_memory && !r->sorted && (r->rc != SQLITE_ROW || r->slot >= slot_of(r->memory_first))) {
        qsort(r->memory, r->memory_n, sizeof *r->memory, listed_compare);
        r->sorted = true;
    }
    int64_t slot = in_memory && r->sorted ? slot_of(r->memory[r->memory_at].ts) : INT64_MAX;
    if (r->rc == SQLITE_ROW && r->slot < slot)
        slot = r->slot;
    r->bytes.len = r->n = r->at = 0;
    while (r->rc == SQLITE_ROW && r->slot == slot) {
        writer_raw(&r->bytes, sqlite3_column_blob(r->tables->scan, 1),
                   (size_t)sqlite3_column_bytes(r->tables->scan, 1));
        scan_next(r);
    }
    while (r->sorted && r->memory_at < r->memory_n && slot_of(r->memory[r->memory_at].ts) == slot)
        commit_write(&r->bytes, &r->memory[r->memory_at++]);
    if (r->rc != SQLITE_ROW && r->rc != SQLITE_DONE)
        return r->rc;
    return commits_read(r) ? SQLITE_OK : SQLITE_CORRUPT;
}

int kv_commits_next(struct kv_commits_read *r, struct kv_commit **out)
{
    /* What an open apply has written is in memory, too. */
    const struct kv_commit *last = r->at > 0 ? &r->commit[r->at - 1] : NULL;
    while (last != NULL && r->at < r->n && commit_compare(&r->commit[r->at], last) == 0)
        r->at++;
    while (r->at == r->n) {
        if (must_gather(r))
            gather(r);
        if (r->rc == SQLITE_DONE && r->memory_at == r->memory_n)
            return SQLITE_DONE;
        int rc = load_slot(r);
        if (rc != SQLITE_OK)
            return rc;
    }
    *out = &r->commit[r->at++];
    return SQLITE_ROW;
}

bool kv_commit_key(struct kv_commit *commit, struct bytes *key)
{
    if (commit->n == 0)
        return false;
    commit->n--;
    *key = reader_bytes(&commit->keys, KEY_BYTES_MAX);
    return true;
}

void kv_commits_close(struct kv_commits_read *r)
{
    sqlite3_reset(r->tables->scan);
    writer_free(&r->bytes);
    free(r->memory);
    free(r->commit);
}
