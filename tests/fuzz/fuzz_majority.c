/* libFuzzer target: the encodings of majority prefixes, in messages between members and in a
 * participant's records. Whatever decodes must encode to the bytes that were read. A store either
 * replays a piece or reports it as corrupt. */
#include <stdio.h>
#include <stdlib.h>

#include <sqlite3.h>

#include "lib/protocol/majority.h"
#include "lib/wire/ops_codec.h"
#include "participant/kv/replication/replay.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool holds, const char *what)
{
    if (!holds) {
        fprintf(stderr, "fuzz_majority: %s\n", what);
        abort();
    }
}

/* Frees the writer. */
static void require_start(struct bytes body, struct writer *again, const char *what)
{
    require(bytes_has_prefix(body, writer_view(again)), what);
    writer_free(again);
}

static void fuzz_needs(struct bytes body)
{
    if (!needs_valid(body))
        return;
    const struct node_set all = needs_standbys(body), none = {0};
    require(needs_met(body, &all), "all standbys together do not meet the needs");
    require(needs_met(body, &none) == (body.len == 0), "needs are met without a receipt");
}

static void fuzz_standings(struct bytes body)
{
    struct writer again = {0};
    struct standing s;
    for (struct reader r = reader_of(body); standing_read(&r, &s);)
        standing_write(&again, &s);
    require_start(body, &again, "a standing changes on its way");
}

static void fuzz_collected(struct bytes body)
{
    struct reader r = reader_of(body);
    struct writer again = {0};
    struct collect collect;
    struct kept_commit commit;
    if (!collect_read(&r, &collect))
        return;
    collect_write(&again, &collect);
    while (kept_commit_read(&r, &commit))
        kept_commit_write(&again, &commit);
    require_start(body, &again, "collected commits change on their way");
}

static void fuzz_records(struct bytes body)
{
    struct kept_record kept, kept_back;
    struct prepared_record prepared, prepared_back;
    if (kept_record_decode(body, &kept)) {
        struct blob *again = kept_record_encode(&kept);
        require(kept_record_decode(blob_bytes(again), &kept_back) &&
                    bytes_equal(kept.writes, kept_back.writes),
                "kept writes change on their way");
        blob_unref(again);
    }
    if (prepared_record_decode(body, &prepared)) {
        struct blob *again = prepared_record_encode(&prepared);
        require(prepared_record_decode(blob_bytes(again), &prepared_back) &&
                    bytes_equal(prepared.needs, prepared_back.needs) &&
                    bytes_equal(prepared.ops, prepared_back.ops),
                "a prepared record changes on its way");
        blob_unref(again);
    }
}

/* A committed add that overflows or meets text stops the node by design, so pieces with adds are
 * left to test_kv_kept. */
static bool has_add(struct bytes rows)
{
    struct reader r = reader_of(rows);
    struct filled_head head;
    struct kept_commit commit;
    bool found = false;
    filled_head_read(&r, &head);
    while (kept_commit_read(&r, &commit)) {
        char why[DETAIL_BYTES_MAX];
        struct blob *source = blob_new(commit.writes);
        struct ops ops;
        ops_decode(source, &ops, why, sizeof why);
        for (uint32_t i = 0; i < ops.n; i++)
            found |= ops.op[i].kind == OP_ADD;
        ops_free(&ops);
        blob_unref(source);
    }
    return found;
}

static void fuzz_replay(struct bytes rows)
{
    if (has_add(rows))
        return;
    const struct op range = {.kind = OP_READ_RANGE, .key = bytes_of_text("m")};
    struct blob *ranges = ops_encode(&range, 1);
    const struct filled_record record = {.replays = true, .ops = blob_bytes(ranges), .rows = rows};
    struct record filled = {.kind = RECORD_FILLED, .body = filled_record_encode(&record)};
    struct kv_entry *entry = kv_entry_new(&filled);
    const int rc = kv_replay_compute(entry, NULL, &record); /* Only an add reads the view. */
    require(rc == SQLITE_OK || rc == SQLITE_CORRUPT, "a piece fails for another reason");
    kv_entry_free(entry);
    blob_unref(filled.body);
    blob_unref(ranges);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct bytes body = bytes_of(data, size);
    fuzz_needs(body);
    fuzz_standings(body);
    fuzz_collected(body);
    fuzz_records(body);
    fuzz_replay(body);
    return 0;
}
