/* A standby's store: kept writes last until they are released, and replaying them gives the
 * versions that the primary had. */
#include "kv_fixture.h"

#include "lib/protocol/majority.h"

#define TS(n) ((hlc_ts)(n) << 16)
#define TXNS  24

static struct rig standby, primary;

static int setup(void **state)
{
    (void)state;
    rig_open(&standby);
    rig_open(&primary);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    rig_close(&standby);
    rig_close(&primary);
    return 0;
}

/* ---- keeping ---- */

/* The state of each transaction, indexed by the time of its txid. */
struct held {
    bool kept[TXNS];
    hlc_ts ts[TXNS];
};

static struct txid txid_of(uint64_t n)
{
    return txid_make(n, 0, 7);
}

static void append(enum record_kind kind, uint64_t n, hlc_ts ts)
{
    const struct commit_id commit = {ts, txid_of(n)};
    const struct txid none = {0};
    struct writer body = {0};
    if (kind == RECORD_SECURED)
        commit_id_write(&body, &commit);
    else
        writer_raw(&body, commit.txid.b, TXID_BYTES);
    rig_append(&standby, kind, kind == RECORD_KEPT ? &commit.txid : &none, 0, writer_blob(&body));
}

/* Interprets the records of a start in their order, as the core does. */
static bool restore(void *arg, const struct record *record)
{
    struct held *held = arg;
    struct reader r = reader_of(blob_bytes(record->body));
    struct commit_id c = {record->ts, record->txid};
    if (record->kind == RECORD_SECURED)
        assert_true(commit_id_read(&r, &c));
    else
        reader_raw(&r, c.txid.b, TXID_BYTES);
    assert_true(reader_done(&r));
    assert_true(record->kind != RECORD_KEPT || txid_equal(&c.txid, &record->txid));
    const uint64_t n = txid_ms(&c.txid);
    if (record->kind != RECORD_SECURED)
        held->kept[n] = record->kind == RECORD_KEPT;
    held->ts[n] = held->kept[n] ? c.ts : 0;
    return true;
}

static void expect_after_restart(const struct held *expected)
{
    struct held found = {0};
    rig_restart(&standby);
    assert_true(kv_store_each_note(standby.kv, restore, &found));
    assert_memory_equal(found.kept, expected->kept, sizeof found.kept);
    assert_memory_equal(found.ts, expected->ts, sizeof found.ts);
}

static void kept_writes_survive_any_applies_rollbacks_and_restarts(void **state)
{
    (void)state;
    struct held model = {0};
    struct prng p;
    prng_seed(&p, 1);
    for (hlc_ts step = 1; step <= 3000; step++) {
        const uint64_t n = prng_below(&p, TXNS), choice = prng_below(&p, 40);
        if (choice == 0) {
            expect_after_restart(&model);
        } else if (choice == 1) {
            rig_reconnect(&standby);
        } else if (choice < 6) {
            rig_apply(&standby, (uint32_t)prng_below(&p, 40), choice > 3 && step > 100);
        } else if (!model.kept[n]) {
            append(RECORD_KEPT, n, 0);
            model.kept[n] = true;
        } else if (choice % 2 == 0) {
            append(RECORD_SECURED, n, step);
            model.ts[n] = step;
        } else {
            append(RECORD_RELEASED, n, 0);
            model.kept[n] = false;
            model.ts[n] = 0;
        }
    }
    rig_apply(&standby, UINT32_MAX, true);
    expect_after_restart(&model);
}

static void writes_that_one_apply_keeps_and_releases_never_reach_a_table(void **state)
{
    (void)state;
    append(RECORD_KEPT, 1, 0);
    append(RECORD_SECURED, 1, 5);
    append(RECORD_RELEASED, 1, 0);
    rig_apply(&standby, UINT32_MAX, true);
    assert_int_equal(sqlite3_exec(standby.db, "SELECT * FROM kept", NULL, NULL, NULL),
                     SQLITE_ERROR);
    append(RECORD_KEPT, 2, 0);
    rig_apply(&standby, UINT32_MAX, true);
    rig_sql(&standby, "SELECT * FROM kept");
}

static void a_damaged_list_or_row_is_reported(void **state)
{
    (void)state;
    append(RECORD_KEPT, 1, 0);
    rig_apply(&standby, UINT32_MAX, true);
    struct record cut = {.body = blob_new(bytes_of_text("cut off"))};
    for (cut.kind = RECORD_SECURED; cut.kind <= RECORD_RELEASED; cut.kind++)
        assert_int_equal(standby.role.apply(standby.role.arg, &cut), SQLITE_CORRUPT);
    blob_unref(cut.body);
    rig_sql(&standby, "UPDATE kept SET txid = x'01'");
    sqlite3_close_v2(standby.db);
    kv_store_free(standby.kv);
    rig_connect(&standby);
    assert_int_equal(standby.role.load(standby.role.arg, standby.db), SQLITE_CORRUPT);
}

/* ---- replaying ---- */

/* Commits random writes at the primary, and adds them to the rows of a piece. The key "x" belongs
 * to another prefix. */
static void commit_any(struct prng *p, hlc_ts ts, struct writer *rows)
{
    static const char *const keys[] = {"m/a", "m/b", "m/c", "x"};
    struct op op[3];
    const uint32_t n = 1 + (uint32_t)prng_below(p, 3);
    for (uint32_t i = 0; i < n; i++) {
        const char *key = keys[prng_below(p, 4)];
        const uint64_t kind = prng_below(p, 6);
        op[i] = kind == 0   ? op_of(OP_DELETE, key)
                : kind == 1 ? op_put(key, "1000")
                            : op_add(key, (int64_t)prng_below(p, 100) - 50);
    }
    struct blob *writes = ops_encode(op, n);
    const struct kept_commit commit = {{ts, rig_write(&primary, ts, op, n)}, blob_bytes(writes)};
    kept_commit_write(rows, &commit);
    blob_unref(writes);
}

static void replay(hlc_ts from, hlc_ts to, const struct writer *rows)
{
    const struct op range = op_range(OP_READ_RANGE, "m/", "m0");
    struct blob *ranges = ops_encode(&range, 1);
    const struct filled_record f = {.map = 2,
                                    .follows = true,
                                    .replays = true,
                                    .from = from,
                                    .to = to,
                                    .ops = blob_bytes(ranges),
                                    .rows = writer_view(rows)};
    const struct txid id = record_id(0);
    rig_append(&standby, RECORD_FILLED, &id, to, filled_record_encode(&f));
    blob_unref(ranges);
}

/* The standby answers for all keys what the primary answers for the prefix. */
static void expect_same(const struct read_point *point)
{
    const struct op prefix = op_range(OP_READ_RANGE, "m/", "m0");
    const struct op all = op_range(OP_READ_RANGE, "a", "z");
    struct results a, b;
    assert_int_equal(rig_read_at(&primary, point, &prefix, 1, &a), ASSENT_OK);
    assert_int_equal(rig_read_at(&standby, point, &all, 1, &b), ASSENT_OK);
    assert_int_equal(a.n, b.n);
    assert_true(!point->feed || a.n > 0);
    for (uint32_t i = 0; i < a.n && i < b.n; i++) {
        const struct result *x = &a.result[i], *y = &b.result[i];
        assert_true(bytes_equal(x->key, y->key) && bytes_equal(x->value, y->value));
        assert_int_equal(x->found, y->found);
        assert_int_equal(x->version.ts, y->version.ts);
        assert_int_equal(x->version.applies, y->version.applies);
        assert_true(txid_equal(&x->version.txid, &y->version.txid));
    }
    results_free(&a);
    results_free(&b);
}

static void expect_same_history(int last)
{
    for (int at = 1; at <= last; at++)
        expect_same(&(struct read_point){.level = READ_EVENTUAL, .at = TS(at)});
    expect_same(
        &(struct read_point){.level = READ_EVENTUAL, .at = TS(last), .since = TS(1), .feed = true});
}

static void a_replay_gives_the_snapshots_and_the_feed_of_the_primary(void **state)
{
    (void)state;
    struct prng p;
    int now = 1;
    prng_seed(&p, 1);
    for (int piece = 0; piece < 20; piece++) {
        const int from = now, to = now + 2 + (int)prng_below(&p, 5);
        struct writer rows = {0};
        filled_head_write(&rows, &(struct filled_head){.upto = TS(to)});
        while (now < to)
            commit_any(&p, TS(++now), &rows);
        replay(TS(from), TS(to), &rows);
        writer_free(&rows);
        expect_same_history(now);
        if (prng_below(&p, 2) == 0)
            rig_apply(&standby, UINT32_MAX, true);
        if (prng_below(&p, 2) == 0)
            rig_restart(&standby);
    }
    rig_apply(&standby, UINT32_MAX, true);
    rig_restart(&standby);
    expect_same_history(now);
}

static void adds_with_one_timestamp_each_count_once(void **state)
{
    (void)state;
    const struct op add = op_add("m/a", 5);
    struct blob *writes = ops_encode(&add, 1);
    struct writer rows = {0};
    filled_head_write(&rows, &(struct filled_head){.upto = TS(2)});
    for (int i = 0; i < 3; i++)
        kept_commit_write(&rows, &(struct kept_commit){{TS(2), rig_write(&primary, TS(2), &add, 1)},
                                                       blob_bytes(writes)});
    replay(TS(1), TS(2), &rows);
    expect_same_history(2);
    rig_apply(&standby, UINT32_MAX, true);
    rig_restart(&standby);
    expect_same_history(2);
    writer_free(&rows);
    blob_unref(writes);
}

static void a_piece_that_is_cut_off_fails_the_store(void **state)
{
    (void)state;
    struct writer rows = {0};
    struct results results;
    struct prng p;
    const struct op read = op_of(OP_READ_KEY, "m/a");
    prng_seed(&p, 1);
    filled_head_write(&rows, &(struct filled_head){.upto = TS(2)});
    commit_any(&p, TS(2), &rows);
    rows.len--;
    replay(TS(1), TS(2), &rows);
    assert_int_equal(rig_read_at(&standby, &newest, &read, 1, &results), ASSENT_STORAGE);
    writer_free(&rows);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        TEST(kept_writes_survive_any_applies_rollbacks_and_restarts),
        TEST(writes_that_one_apply_keeps_and_releases_never_reach_a_table),
        TEST(a_damaged_list_or_row_is_reported),
        TEST(a_replay_gives_the_snapshots_and_the_feed_of_the_primary),
        TEST(adds_with_one_timestamp_each_count_once),
        TEST(a_piece_that_is_cut_off_fails_the_store),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
