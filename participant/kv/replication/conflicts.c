#include "participant/kv/replication/conflicts.h"

#include <sqlite3.h>
#include <stdlib.h>

#include "lib/wire/ops_codec.h"

/* Of one key so many are told; and of a value so many bytes. */
#define TOLD_OF_KEY 16u
#define TOLD_BYTES  (CONFLICT_VALUE_BYTES + 1)
_Static_assert(TOLD_OF_KEY * (2 * TOLD_BYTES + 4 * KEY_BYTES_MAX) < RESULTS_BYTES_MAX / 2,
               "the conflicts of one key fit");
/* Keys that are looked at for one answer, so that others do not wait for long. */
#define LOOK_MAX 1000u

struct finding {
    struct kv_merge *m;
    struct bytes key;
    const struct kv_made *made; /* the next put that is only in memory */
    struct op before;           /* the put before */
    struct blob *value;         /* of that one; owned */
    uint32_t n;                 /* conflicts of the key */
    struct blob *told[TOLD_OF_KEY];
    hlc_ts ts[TOLD_OF_KEY];
    int rc;
};

static void note(struct finding *f, const struct op *lost, const struct op *kept)
{
    struct op both[2] = {*lost, *kept};
    for (int i = 0; i < 2; i++)
        if (both[i].value.len > TOLD_BYTES)
            both[i].value.len = TOLD_BYTES;
    blob_unref(f->told[f->n % TOLD_OF_KEY]);
    f->ts[f->n % TOLD_OF_KEY] = kept->merge.ts;
    f->told[f->n++ % TOLD_OF_KEY] = ops_encode(both, 2);
}

/* What the master of this put had not heard of, since the put before. */
static void compare(struct finding *f, const struct op *put)
{
    const struct op *before = &f->before;
    struct merge_stamp known = {NODES_MAX, INT64_MAX, put->merge.over, 0};
    struct kv_adds adds = {0};
    bool lost = before->merge.node != 0 && kv_merge_order(&before->merge, &known) > 0;
    if (lost && before->merge.node != put->merge.node)
        note(f, before, put);
    if (lost)
        known = before->merge;
    if (f->rc == SQLITE_OK)
        f->rc = kv_merge_adds(f->m, put->key, &known, &put->merge, &adds);
    if (!adds.any)
        return;
    struct op add = {.kind = OP_ADD, .key = put->key, .number = (int64_t)adds.sum};
    /* there may have been several, by whomever */
    add.merge = (struct merge_stamp){put->merge.node, 0, put->merge.ts, 0};
    note(f, &add, put);
}

static void next_put(struct finding *f, const struct op *put)
{
    compare(f, put);
    blob_unref(f->value);
    f->value = blob_new(put->value);
    f->before = *put;
    f->before.key = f->key;
    f->before.value = blob_bytes(f->value);
}

/* Those in memory come between those in the tables. */
static void pass_memory(struct finding *f, const struct merge_stamp *upto)
{
    while (f->made != NULL && kv_merge_order(&f->made->op.merge, upto) < 0) {
        if (!f->made->in_tables)
            next_put(f, &f->made->op);
        f->made = kv_made_next(f->made);
    }
}

static bool pass_row(void *arg, const struct op *put)
{
    struct finding *f = arg;
    pass_memory(f, &put->merge);
    next_put(f, put);
    return f->rc == SQLITE_OK;
}

static int find(struct finding *f)
{
    static const struct merge_stamp first;
    f->made = kv_made_after(&f->m->made, f->key, false, &first);
    int rc = kv_masters_puts(&f->m->tables, f->key, pass_row, f);
    pass_memory(f, &MERGE_LAST);
    return rc == SQLITE_OK ? f->rc : rc;
}

/* Puts what was found, and forgets it. */
static void tell(struct finding *f, uint32_t index, struct kv_reads *reads)
{
    for (uint32_t i = f->n > TOLD_OF_KEY ? f->n - TOLD_OF_KEY : 0; i < f->n; i++) {
        struct kv_cell cell = {.key = f->key, .live = true};
        cell.value = blob_bytes(f->told[i % TOLD_OF_KEY]);
        cell.version = (struct version){.ts = f->ts[i % TOLD_OF_KEY], .applies = f->n};
        kv_reads_put(reads, index, &cell);
    }
    for (uint32_t i = 0; i < TOLD_OF_KEY; i++)
        blob_unref(f->told[i]);
    blob_unref(f->value);
}

/* The next key that was put at or after `key`. */
static int key_from(struct kv_merge *m, struct bytes key, struct writer *out)
{
    const struct kv_made *made = kv_made_put_from(&m->made, key);
    int rc = kv_masters_key_from(&m->tables, key, out);
    if (made != NULL && (out->len == 0 || bytes_compare(made->op.key, writer_view(out)) < 0)) {
        out->len = 0;
        writer_raw(out, made->op.key.data, made->op.key.len);
    }
    return rc;
}

/* Where an answer ends before the last key, it says so with the last one that it has looked at. */
static void end_at(struct kv_reads *reads, uint32_t index, struct bytes key)
{
    const struct kv_cell cell = {.key = key};
    if (kv_reads_put(reads, index, &cell))
        reads->result[reads->n - 1].truncated = true;
}

/* What one key can have, and the end, fit into the other half. */
static bool is_full(const struct kv_reads *reads, uint32_t told, uint32_t looked, uint32_t limit)
{
    return looked == LOOK_MAX || reads->bytes > RESULTS_BYTES_MAX / 2 ||
           (limit > 0 && reads->n - told >= limit);
}

assent_status kv_conflicts_read(struct kv_merge *m, uint32_t index, const struct op *op,
                                struct kv_reads *reads, struct kv_say *say)
{
    struct writer key = {0}, after = {0};
    uint32_t looked = 0, told = reads->n;
    reads->asked = true;
    int rc = key_from(m, op->key, &key);
    while (rc == SQLITE_OK && key.len > 0 &&
           (op->end.len == 0 || bytes_compare(writer_view(&key), op->end) < 0)) {
        struct finding f = {.m = m, .key = writer_view(&key)};
        rc = find(&f);
        tell(&f, index, reads);
        if (is_full(reads, told, ++looked, op->limit)) {
            end_at(reads, index, writer_view(&key));
            break;
        }
        after.len = 0;
        writer_raw(&after, key.data, key.len);
        writer_u8(&after, 0);
        if (rc == SQLITE_OK)
            rc = key_from(m, writer_view(&after), &key);
    }
    writer_free(&key);
    writer_free(&after);
    if (rc == SQLITE_OK)
        return ASSENT_OK;
    kv_say(say, "reading from the database failed: %s", sqlite3_errstr(rc));
    return ASSENT_STORAGE;
}
