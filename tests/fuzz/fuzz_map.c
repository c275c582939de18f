/* libFuzzer target: the bodies of maps, of questions and promises about the next one, and the
 * pieces that replicas copy. Whatever decodes must encode, and what that gives must decode and
 * encode to the very same bytes. A piece is taken by a store, or refused. */
#include <stdio.h>
#include <stdlib.h>

#include <sqlite3.h>

#include "lib/base/delta.h"
#include "lib/protocol/rollback.h"
#include "participant/kv/replication/kv_fill.h"
#include "participant/core/record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool holds, const char *what)
{
    if (!holds) {
        fprintf(stderr, "fuzz_map: %s\n", what);
        abort();
    }
}

static void require_same(struct blob *once, struct blob *twice, const char *what)
{
    require(bytes_equal(blob_bytes(once), blob_bytes(twice)), what);
    blob_unref(once);
    blob_unref(twice);
}

static void fuzz_map(struct bytes body)
{
    struct map *map = map_decode(body), *back;
    if (map == NULL)
        return;
    struct blob *once = map_encode(map, true);
    back = map_decode(blob_bytes(once));
    require(back != NULL, "an encoded map does not decode");
    require_same(once, map_encode(back, true), "a map changes on its way");
    map_free(map_copy(back));
    map_follow_fault(map, back);
    map_free(map);
    map_free(back);
}

/* Its second half as a delta of the first; and as what a delta must make of the first. */
static void fuzz_delta(struct bytes body)
{
    struct bytes before = bytes_of(body.data, body.len / 2);
    struct bytes after = bytes_of(body.data + before.len, body.len - before.len);
    struct writer delta = {0};
    blob_unref(delta_apply(before, after, body.len));
    delta_write(&delta, before, after);
    require_same(blob_new(after), delta_apply(before, writer_view(&delta), after.len),
                 "a delta gives something else");
    writer_free(&delta);
}

static void fuzz_rollback(struct bytes body)
{
    struct rollback r;
    if (rollback_decode(body, &r))
        require_same(blob_new(body), rollback_encode(&r), "a rollback changes on its way");
}

static void fuzz_ask(struct bytes body)
{
    struct map_ask ask, back;
    if (!map_ask_decode(body, &ask))
        return;
    struct blob *once = map_ask_encode(&ask);
    require(map_ask_decode(blob_bytes(once), &back), "an encoded question does not decode");
    require_same(once, map_ask_encode(&back), "a question changes on its way");
    map_ask_free(&ask);
    map_ask_free(&back);
}

static void fuzz_promise(struct bytes body)
{
    struct map_promise promise, back;
    if (!map_promise_decode(body, &promise))
        return;
    struct blob *once = map_promise_encode(&promise);
    require(map_promise_decode(blob_bytes(once), &back), "an encoded promise does not decode");
    require_same(once, map_promise_encode(&back), "a promise changes on its way");
    map_promise_free(&promise);
    map_promise_free(&back);
}

static void fuzz_record(struct bytes body)
{
    struct filled_record record, back;
    if (!filled_record_decode(body, &record))
        return;
    struct blob *once = filled_record_encode(&record);
    require(filled_record_decode(blob_bytes(once), &back), "an encoded piece does not decode");
    require_same(once, filled_record_encode(&back), "a piece changes on its way");
}

/* A store that is empty. */
static const struct kv_view *nothing(void)
{
    static struct kv_overlay overlay;
    static struct kv_view view = {.overlay = &overlay, .at = READ_NEWEST};
    struct sqlite3 *db;
    if (view.tables != NULL)
        return &view;
    kv_overlay_init(&overlay);
    require(sqlite3_open(":memory:", &db) == SQLITE_OK && kv_tables_create(db) == SQLITE_OK &&
                kv_tables_open(&view.tables, db) == SQLITE_OK,
            "no tables");
    return &view;
}

static void fuzz_rows(struct bytes rows)
{
    const struct filled_record record = {.from = 1, .to = UINT64_MAX, .rows = rows};
    struct blob *body = filled_record_encode(&record);
    struct record filled = {.kind = RECORD_FILLED, .body = body};
    struct kv_entry *entry = kv_entry_new(&filled);
    bool valid = kv_fill_valid(rows, record.from, record.to);
    int rc = kv_fill_compute(entry, nothing(), &record);
    require(rc == SQLITE_OK || (!valid && rc == SQLITE_CORRUPT), "a valid piece is not taken");
    kv_entry_free(entry);
    blob_unref(body);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes body = bytes_of(data, size);
    fuzz_map(body);
    fuzz_delta(body);
    fuzz_ask(body);
    fuzz_rollback(body);
    fuzz_promise(body);
    fuzz_record(body);
    fuzz_rows(body);
    return 0;
}
