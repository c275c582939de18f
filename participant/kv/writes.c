#include "participant/kv/writes.h"

#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/number.h"
#include "participant/kv/kv_say.h"

/* The keys of one transaction, in the entry's own writes: their links are free until the push. */
static int write_compare(const struct kv_write *a, const struct kv_write *b)
{
    return bytes_compare(kv_write_cell(a).key, kv_write_cell(b).key);
}

RB_STATIC(kv_own_tree, kv_write, link, write_compare)

static struct kv_write *own_find(const struct kv_own_tree *own, struct bytes key)
{
    struct kv_write *at = RB_ROOT(own);
    while (at != NULL) {
        int order = bytes_compare(key, kv_write_cell(at).key);
        if (order == 0)
            return at;
        at = order < 0 ? RB_LEFT(at, link) : RB_RIGHT(at, link);
    }
    return NULL;
}

static void write_add(struct kv_write *write, const struct kv_writer *w, const struct op *op)
{
    int64_t before = 0, after = 0;
    char text[WIDE_TEXT_BYTES], quoted[QUOTED_BYTES];
    if ((write->value != NULL && !number_parse(blob_bytes(write->value), &before)) ||
        __builtin_add_overflow(before, op->number, &after)) {
        fprintf(stderr, "assent: kv_writes: a prepared add to key %s cannot be applied\n",
                quote_bytes(op->key, quoted));
        abort();
    }
    blob_unref(write->value);
    write->value = blob_new(bytes_of_text(number_text(after, text)));
    kv_version_add(&write->version, w->ts, &w->txid, 1);
    write->late = write->version.ts > w->ts;
    write->net += op->number;
    write->adds++;
}

static void write_replace(struct kv_write *write, const struct kv_writer *w, const struct op *op)
{
    blob_unref(write->value);
    write->value = op->kind == OP_PUT ? blob_new(op->value) : NULL;
    write->version = (struct version){w->ts, w->txid, 0};
    write->late = false;
    write->adds = 0;
    write->net = 0;
}

void kv_writer_begin(struct kv_writer *w, hlc_ts ts, const struct txid *txid)
{
    w->ts = ts;
    w->txid = *txid;
}

int kv_writer_apply(struct kv_writer *w, const struct op *op)
{
    if (!op_is_write(op->kind) || op->merge.node != 0)
        return SQLITE_OK;
    struct kv_write *write = own_find(&w->newest, op->key);
    if (write == NULL || !txid_equal(&write->commit, &w->txid)) {
        struct kv_cell cell = write == NULL ? (struct kv_cell){0} : kv_write_cell(write);
        int rc =
            write == NULL && op->kind == OP_ADD ? kv_view_get(w->view, op->key, &cell) : SQLITE_OK;
        if (rc != SQLITE_OK)
            return rc;
        if (write != NULL)
            RB_REMOVE(kv_own_tree, &w->newest, write);
        write = kv_entry_write(w->entry, op->key);
        write->value = cell.live && op->kind == OP_ADD ? blob_new(cell.value) : NULL;
        write->version = cell.version;
        write->commit = w->txid;
        RB_INSERT(kv_own_tree, &w->newest, write);
    }
    if (op->kind == OP_ADD)
        write_add(write, w, op);
    else
        write_replace(write, w, op);
    return SQLITE_OK;
}

int kv_writes_compute(struct kv_entry *entry, const struct kv_view *view, const struct ops *ops)
{
    struct kv_writer writer = {.entry = entry, .view = view};
    int rc = SQLITE_OK;
    kv_writer_begin(&writer, entry->ts, &entry->txid);
    for (uint32_t i = 0; i < ops->n && rc == SQLITE_OK; i++)
        rc = kv_writer_apply(&writer, &ops->op[i]);
    return rc;
}
