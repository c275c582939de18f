#include "participant/kv/replication/kv_base.h"

#include <sqlite3.h>
#include <stdlib.h>

#include "lib/base/mutant.h"
#include "lib/wire/ops_codec.h"

#define PIECE_BYTES (512u * 1024u)

_Static_assert(PIECE_BYTES + 2 * KEY_BYTES_MAX + VALUE_BYTES_MAX + 16 * (NODES_MAX + 4) <=
                   FILL_BYTES_MAX,
               "the last row of a piece may be the largest");

/* ---- the donor ---- */

struct reading {
    struct writer rows, next;
    uint32_t keys; /* that may still come */
};

static bool read_each(void *arg, const struct kv_cell *cell)
{
    struct reading *r = arg;
    if (r->keys == 0 || r->rows.len >= PIECE_BYTES) {
        writer_raw(&r->next, cell->key.data, cell->key.len);
        return false;
    }
    r->keys--;
    base_row_write(&r->rows, &(struct base_row){cell->key, cell->value});
    return true;
}

assent_status kv_base_read(const struct kv_merge *m, const struct kv_view *view,
                           const struct ops *ranges, uint32_t keys, struct blob **piece,
                           struct kv_say *say)
{
    struct reading r = {.keys = keys};
    struct writer head = {0};
    int rc = SQLITE_OK;
    for (uint32_t i = 0; i < ranges->n && rc == SQLITE_OK && r.next.len == 0; i++) {
        const struct kv_range range = {.key = ranges->op[i].key, .end = ranges->op[i].end};
        rc = kv_view_range(view, &range, read_each, &r);
    }
    base_head_write(&head, writer_view(&r.next), m->number);
    if (rc == SQLITE_OK)
        *piece = blob_join(writer_view(&head), writer_view(&r.rows));
    else
        kv_say(say, "reading from the database failed: %s", kv_tables_error(view->tables));
    writer_free(&head);
    writer_free(&r.rows);
    writer_free(&r.next);
    return rc == SQLITE_OK ? ASSENT_OK : ASSENT_STORAGE;
}

/* ---- the new master ---- */

struct basing {
    struct kv_merge *m;
    struct kv_entry *entry;
    uint64_t had[NODES_MAX + 1]; /* by the donor */
    struct bytes next;           /* the first key that the piece does not cover; empty: none */
    struct reader rows;
    struct base_row row; /* the first that is not written yet */
    bool has_row;
    int rc;

    /* of one key */
    struct merge_stamp put; /* the last put or delete; of node 0: none */
    struct kv_adds adds;    /* the new ones after it */
};

static bool is_new(const struct basing *b, const struct merge_stamp *stamp)
{
    return stamp->node != 0 && stamp->number > b->had[stamp->node];
}

static bool note_put(void *arg, const struct op *put)
{
    struct basing *b = arg;
    if (kv_merge_order(&put->merge, &b->put) > 0)
        b->put = put->merge;
    return false;
}

static bool note_add(void *arg, const struct op *add)
{
    struct basing *b = arg;
    if (kv_merge_order(&add->merge, &b->put) < 0)
        return false;
    bool counts = is_new(b, &add->merge);
    if (MUTANT(BASE_ADDS_TWICE))
        counts = true;
    if (MUTANT(BASE_ADDS_LOST))
        counts = false;
    b->adds.any |= counts;
    b->adds.sum += counts ? (uint64_t)add->number : 0;
    return true;
}

static int find_put(struct basing *b, struct bytes key)
{
    const struct kv_made *made = kv_made_last(&b->m->made, key, false);
    b->put = made == NULL ? (struct merge_stamp){0} : made->op.merge;
    return kv_masters_back(&b->m->tables, key, false, note_put, b);
}

static int find_adds(struct basing *b, struct bytes key)
{
    const struct kv_made *made = kv_made_after(&b->m->made, key, true, &b->put);
    b->adds = (struct kv_adds){0};
    for (; made != NULL; made = kv_made_next(made))
        if (!made->in_tables)
            note_add(b, &made->op);
    return kv_masters_back(&b->m->tables, key, true, note_add, b);
}

/* `value`: the donor's; NULL: it has none. */
static void rebase(struct basing *b, struct bytes key, const struct bytes *value)
{
    b->rc = find_put(b, key);
    if (b->rc != SQLITE_OK || is_new(b, &b->put))
        return;
    b->rc = find_adds(b, key);
    struct kv_write *write = kv_entry_write(b->entry, key);
    struct blob *there = value == NULL ? NULL : blob_new(*value);
    write->version = (struct version){.ts = b->entry->ts, .txid = b->entry->txid};
    write->value = b->adds.any ? kv_merge_add_up(there, b->adds.sum) : blob_ref(there);
    blob_unref(there);
}

static void write_row(struct basing *b)
{
    rebase(b, b->row.key, &b->row.value);
    b->has_row = base_row_read(&b->rows, &b->row);
}

/* A key that is here, and the donor's up to it. Its deletion may be forgotten, and a write before
 * that not. */
static bool meet(void *arg, const struct kv_cell *cell)
{
    struct basing *b = arg;
    bool told = false;
    if (b->next.len > 0 && bytes_compare(cell->key, b->next) >= 0)
        return false;
    while (b->rc == SQLITE_OK && b->has_row && bytes_compare(b->row.key, cell->key) <= 0) {
        told = bytes_equal(b->row.key, cell->key);
        write_row(b);
    }
    if (b->rc == SQLITE_OK && !told)
        rebase(b, cell->key, NULL);
    return b->rc == SQLITE_OK;
}

static int write_keys(struct basing *b, const struct kv_view *view, struct bytes covers)
{
    struct blob *source = blob_new(covers);
    struct ops ops = {0};
    char why[DETAIL_BYTES_MAX];
    int rc = ops_decode(source, &ops, why, sizeof why) == ASSENT_OK ? SQLITE_OK : SQLITE_CORRUPT;
    blob_unref(source);
    b->has_row = base_row_read(&b->rows, &b->row);
    for (uint32_t i = 0; rc == SQLITE_OK && b->rc == SQLITE_OK && i < ops.n; i++) {
        const struct kv_range range = {.key = ops.op[i].key, .end = ops.op[i].end};
        rc = kv_view_range(view, &range, meet, b);
    }
    while (rc == SQLITE_OK && b->rc == SQLITE_OK && b->has_row)
        write_row(b);
    ops_free(&ops);
    return rc == SQLITE_OK ? b->rc : rc;
}

/* What one master had forgotten another one may still tell, after a restart: it is in the piece,
 * and must not be taken. */
static void raise_numbers(struct basing *b, struct bytes numbers)
{
    struct base_number n;
    struct kv_raised *raised = kv_raised_new(&b->m->made, numbers.len / BASE_NUMBER_BYTES);
    b->entry->raised = raised;
    for (struct reader r = reader_of(numbers); base_number_read(&r, &n);) {
        b->had[n.node] = n.number;
        if (n.number <= b->m->number[n.node])
            continue;
        b->m->number[n.node] = n.number;
        raised->to[raised->n++] = (struct merge_stamp){.node = n.node, .number = n.number};
    }
}

int kv_base_compute(struct kv_merge *m, struct kv_entry *entry, const struct kv_view *view,
                    const struct filled_record *f)
{
    struct basing b = {.m = m, .entry = entry, .rows = reader_of(f->rows)};
    struct base_head head;
    if (!base_piece_valid(f->rows))
        return SQLITE_CORRUPT;
    base_head_read(&b.rows, &head);
    b.next = head.place.next;
    raise_numbers(&b, head.numbers);
    return f->ops.len == 0 ? SQLITE_OK : write_keys(&b, view, f->ops);
}
