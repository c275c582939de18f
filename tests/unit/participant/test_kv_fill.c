/* participant/kv/replication/kv_fill: what a replica copies from another one is what that one has.
 * Two stores; each piece goes from one to the other as in FILL and FILLED. */
#include "kv_fixture.h"

#include "lib/cluster/cluster.h"
#include "lib/protocol/map.h"
#include "participant/kv/replication/kv_fill.h"
#include "tests/lib/values_owned.h"

#define TS(n) ((hlc_ts)(n) << 16)
/* Far enough apart to be forgotten one by one (tables/commits.c). */
#define SLOT(n) ((hlc_ts)(n) << 23)

static struct rig donor, asker;

static int setup(void **state)
{
    (void)state;
    rig_open(&donor);
    rig_open(&asker);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    rig_close(&donor);
    rig_close(&asker);
    return 0;
}

static void put_both(hlc_ts ts, const char *key, const char *value)
{
    struct op op = op_put(key, value);
    struct txid txid = rig_write(&donor, ts, &op, 1);
    rig_append(&asker, RECORD_APPLIED, &txid, ts, rig_body(&txid, &op, 1));
}

/* ---- a piece ---- */

static struct blob *piece_of(struct blob *ops, hlc_ts from, hlc_ts to)
{
    const struct read_point point = {.level = READ_EVENTUAL, .at = to, .since = from, .copy = true};
    struct kv_verdict verdict;
    kv_store_read(donor.kv, donor.db, &point, ops, &verdict);
    assert_int_equal(verdict.status, ASSENT_OK);
    assert_null(verdict.detail);
    assert_true(kv_fill_valid(blob_bytes(verdict.results), from, to));
    return verdict.results;
}

static void fill_as(struct blob *ops, hlc_ts from, hlc_ts to, struct blob *rows, bool follows)
{
    const struct filled_record record = {.map = 2,
                                         .follows = follows,
                                         .from = from,
                                         .to = to,
                                         .ops = from == 0 ? blob_bytes(ops) : bytes_of(NULL, 0),
                                         .rows = blob_bytes(rows)};
    const struct txid id = record_id(0);
    rig_append(&asker, RECORD_FILLED, &id, to, filled_record_encode(&record));
}

static void fill(struct blob *ops, hlc_ts from, hlc_ts to, struct blob *rows)
{
    fill_as(ops, from, to, rows, false);
}

static struct filled_head head_of(const struct blob *rows)
{
    struct reader r = reader_of(blob_bytes(rows));
    struct filled_head head;
    assert_true(filled_head_read(&r, &head));
    return head;
}

static struct blob *reads(const char *key, const char *end)
{
    struct op op = op_range(OP_READ_RANGE, key, end);
    return ops_encode(&op, 1);
}

/* All pieces of [key, end), each `times` times. The number of pieces. */
static int copy_times(const char *key, const char *end, hlc_ts from, hlc_ts to, int times)
{
    int pieces = 0;
    char next_key[64];
    do {
        struct blob *ops = reads(key, end), *rows = piece_of(ops, from, to);
        for (int i = 0; i < times; i++)
            fill(ops, from, to, rows);
        struct filled_head head = head_of(rows);
        assert_true(head.next.len < sizeof next_key);
        snprintf(next_key, sizeof next_key, "%.*s", (int)head.next.len,
                 (const char *)head.next.data);
        key = next_key;
        blob_unref(ops);
        blob_unref(rows);
        pieces++;
    } while (next_key[0] != '\0');
    return pieces;
}

static int copy(const char *key, const char *end, hlc_ts from, hlc_ts to)
{
    return copy_times(key, end, from, to, 1);
}

/* ---- what both have ---- */

/* Every live key with its version and value. */
static void expect_equal(const char *key, const char *end, uint32_t n)
{
    struct op op = op_range(OP_READ_RANGE, key, end);
    struct results a, b;
    rig_read(&donor, &op, 1, &a);
    rig_read(&asker, &op, 1, &b);
    assert_int_equal(a.n, n);
    assert_int_equal(b.n, n);
    for (uint32_t i = 0; i < n; i++) {
        const struct result *x = &a.result[i], *y = &b.result[i];
        assert_true(bytes_equal(x->key, y->key) && bytes_equal(x->value, y->value));
        assert_int_equal(x->version.ts, y->version.ts);
        assert_int_equal(x->version.applies, y->version.applies);
        assert_true(txid_equal(&x->version.txid, &y->version.txid));
    }
    results_free(&a);
    results_free(&b);
}

static void expect_holds(const char *key, const char *value)
{
    struct op op = op_of(OP_READ_KEY, key);
    struct results results;
    rig_read(&asker, &op, 1, &results);
    assert_int_equal(results.result[0].found, value != NULL);
    if (value != NULL)
        assert_true(bytes_equal(results.result[0].value, bytes_of_text(value)));
    results_free(&results);
}

/* From memory, from the tables, after a restart. */
static void expect_equal_throughout(const char *key, const char *end, uint32_t n)
{
    expect_equal(key, end, n);
    rig_apply(&asker, 1000, true);
    expect_equal(key, end, n);
    rig_restart(&asker);
    expect_equal(key, end, n);
}

/* ---- tests ---- */

static void a_piece_has_what_was_written_and_deleted_since(void **state)
{
    (void)state;
    put_both(TS(1), "a", "1");
    put_both(TS(1), "b", "1");
    put_both(TS(1), "c", "1");
    struct op add = op_add("b", 5);
    rig_write(&donor, TS(3), &add, 1);
    rig_write(&donor, TS(4), &add, 1);
    rig_delete(&donor, TS(5), "c");
    rig_put(&donor, TS(6), "d", "new");
    rig_put(&donor, TS(9), "a", "later");
    assert_int_equal(copy("a", "z", TS(2), TS(7)), 1);
    expect_holds("a", "1");
    expect_holds("b", "11");
    expect_holds("c", NULL);
    expect_holds("d", "new");
    copy("a", "z", TS(7), TS(9));
    expect_equal_throughout("a", "z", 3);
}

static void pieces_may_come_twice_and_not_change_what_is_newer(void **state)
{
    (void)state;
    put_both(TS(1), "a", "1");
    struct op add = op_add("a", 1);
    rig_write(&donor, TS(3), &add, 1);
    rig_delete(&donor, TS(3), "b");
    copy_times("a", "z", TS(2), TS(4), 2);
    put_both(TS(6), "b", "back");
    put_both(TS(6), "a", "own");
    copy("a", "z", TS(2), TS(4));
    expect_holds("a", "own");
    expect_holds("b", "back");
    expect_equal_throughout("a", "z", 2);
}

/* Deletions that the donor has forgotten cannot be told: what it does not tell is gone. */
/* A former replica serves the prefix as it was before the copy. */
static void what_a_copy_replaces_is_kept(void **state)
{
    (void)state;
    sqlite3_stmt *count;
    struct op op = op_put("a", "copied");
    put_both(TS(1), "a", "old");
    rig_write(&donor, TS(2), &op, 1);
    copy("a", "b", TS(1), TS(3));
    put_both(TS(4), "a", "new");
    expect_equal_throughout("a", "b", 1);
    assert_int_equal(
        sqlite3_prepare_v2(asker.db, "SELECT count(*), min(ts) FROM kv_old", -1, &count, NULL),
        SQLITE_OK);
    assert_int_equal(sqlite3_step(count), SQLITE_ROW);
    assert_int_equal(sqlite3_column_int(count, 0), 2);
    assert_int_equal(sqlite3_column_int64(count, 1), TS(1));
    sqlite3_finalize(count);
}

static void a_piece_that_begins_with_nothing_drops_what_the_donor_does_not_have(void **state)
{
    (void)state;
    for (int i = 0; i < 9; i++) {
        char key[] = {'k', (char)('1' + i), '\0'};
        put_both(TS(1), key, "1");
    }
    put_both(TS(1), "outside", "stays");
    rig_delete(&donor, TS(2), "k1");
    rig_delete(&donor, TS(2), "k5");
    rig_delete(&donor, TS(2), "k6");
    rig_delete(&donor, TS(2), "k9");
    rig_delete(&donor, TS(2), "outside");
    rig_put(&donor, TS(3), "k55", "new");
    copy_times("k", "l", 0, TS(4), 2);
    expect_holds("k1", NULL);
    expect_holds("k9", NULL);
    expect_holds("outside", "stays");
    expect_equal_throughout("k", "l", 6);
    /* Into a new database, and from one that has nothing. */
    rig_delete(&asker, TS(5), "outside");
    rig_close(&donor);
    rig_open(&donor);
    copy("k", "l", 0, TS(6));
    expect_equal_throughout("k", "l", 0);
}

static void a_long_range_comes_in_pieces(void **state)
{
    (void)state;
    enum { KEYS = 12, VALUE_BYTES = 200000 };
    char *value = xcalloc(1, VALUE_BYTES + 1);
    memset(value, 'v', VALUE_BYTES);
    for (int i = 0; i < KEYS; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%02d", i);
        rig_put(&donor, TS(2 + i), key, value);
        if (i % 3 == 0)
            rig_put(&asker, TS(1), key, "old");
    }
    rig_put(&asker, TS(1), "k00a", "to go");
    rig_put(&asker, TS(1), "k11a", "to go");
    free(value);
    assert_true(copy("k", "l", 0, TS(100)) > 1);
    expect_holds("k00a", NULL);
    expect_holds("k11a", NULL);
    for (int i = 0; i < KEYS; i++) {
        char key[16], behind[20];
        snprintf(key, sizeof key, "k%02d", i);
        snprintf(behind, sizeof behind, "%s!", key);
        expect_equal(key, behind, 1);
    }
}

/* ---- by the time of the changes ---- */

/* The donor gets a map with such a replica. */
static void map_with(uint32_t number, enum replica_state state, hlc_ts ceiling)
{
    struct map *map = map_new(1);
    const struct txid id = record_id(0);
    map->number = number;
    map->ceiling = ceiling;
    map->placement[0] = (struct map_placement){
        .replicas = 2, .replica = {{1, .state = REPLICA_FULL}, {2, .state = state}}};
    rig_append(&donor, RECORD_MAP_CHOSEN, &id, ceiling, map_encode(map, false));
    map_free(map);
}

/* A round, of which the pieces go by the time of the changes as far as they may; how many. */
static int copy_changes(const char *key, const char *end, hlc_ts from, hlc_ts to)
{
    struct blob *ops = reads(key, end);
    int pieces = 0;
    while (from < to) {
        struct blob *rows = piece_of(ops, from, to);
        const struct filled_head head = head_of(rows);
        assert_int_equal(head.next.len, 0);
        assert_true(head.upto > from);
        fill(ops, from, to, rows);
        from = head.upto;
        blob_unref(rows);
        pieces++;
    }
    blob_unref(ops);
    return pieces;
}

static uint32_t rows_in(const char *key, const char *end, hlc_ts from, hlc_ts to)
{
    struct blob *ops = reads(key, end), *rows = piece_of(ops, from, to);
    struct reader r = reader_of(blob_bytes(rows));
    struct filled_head head;
    uint8_t version[8 + TXID_BYTES + 4];
    uint32_t n = 0;
    assert_true(filled_head_read(&r, &head));
    for (; r.rest.len > 0 && !r.bad; n++) {
        reader_bytes(&r, KEY_BYTES_MAX);
        reader_u8(&r);
        reader_raw(&r, version, sizeof version);
        reader_bytes(&r, VALUE_BYTES_MAX);
    }
    assert_true(reader_done(&r));
    blob_unref(rows);
    blob_unref(ops);
    return n;
}

static void only_what_changed_is_looked_at(void **state)
{
    (void)state;
    put_both(TS(1), "k1", "a");
    put_both(TS(1), "k2", "a");
    map_with(2, REPLICA_OUT, TS(3));
    rig_put(&donor, TS(4), "k1", "b");
    rig_put(&donor, TS(5), "x", "outside");
    rig_put(&donor, TS(6), "k1", "c");
    rig_delete(&donor, TS(7), "k2");
    for (int i = 0; i < 3; i++) { /* in memory, in the tables, after a restart */
        assert_int_equal(rows_in("k", "l", TS(3), TS(9)), 2);
        assert_int_equal(rows_in("k", "l", TS(6), TS(9)), 1);
        assert_int_equal(rows_in("k", "l", TS(3), TS(5)), 0); /* k1 comes with the next round */
        i == 0 ? rig_apply(&donor, 1000, true) : rig_restart(&donor);
    }
    assert_int_equal(copy_changes("k", "l", TS(3), TS(9)), 1);
    expect_holds("x", NULL);
    expect_equal_throughout("k", "l", 1);
}

/* ---- a follower ---- */

/* What a follower gets next; it must be all up to `to`. */
static void follow(hlc_ts from, hlc_ts to)
{
    const struct read_point point = {
        .level = READ_EVENTUAL, .at = to, .since = from, .copy = true, .versions = true};
    struct blob *ops = reads("k", "l");
    struct kv_verdict verdict;
    kv_store_read(donor.kv, donor.db, &point, ops, &verdict);
    assert_int_equal(verdict.status, ASSENT_OK);
    assert_true(kv_fill_valid(blob_bytes(verdict.results), from, to));
    assert_int_equal(head_of(verdict.results).upto, to);
    fill_as(ops, from, to, verdict.results, true);
    verdict_free(&verdict);
    blob_unref(ops);
}

/* At every timestamp from one to before the other both read the same. */
static void expect_same_history(hlc_ts from, hlc_ts to)
{
    struct op op = op_range(OP_READ_RANGE, "k", "l");
    for (hlc_ts at = from; at < to; at += TS(1) / 2) {
        const struct read_point point = {.level = READ_EVENTUAL, .at = at};
        struct results a, b;
        assert_int_equal(rig_read_at(&donor, &point, &op, 1, &a), ASSENT_OK);
        assert_int_equal(rig_read_at(&asker, &point, &op, 1, &b), ASSENT_OK);
        assert_int_equal(a.n, b.n);
        for (uint32_t i = 0; i < a.n; i++) {
            assert_true(bytes_equal(a.result[i].value, b.result[i].value));
            assert_int_equal(a.result[i].version.ts, b.result[i].version.ts);
            assert_int_equal(a.result[i].version.applies, b.result[i].version.applies);
        }
        results_free(&a);
        results_free(&b);
    }
}

static void a_follower_has_every_state_that_the_donor_had(void **state)
{
    (void)state;
    struct op add = op_add("k3", 1);
    put_both(TS(1), "k1", "a");
    put_both(TS(1), "k2", "a");
    put_both(TS(1), "k3", "1");
    map_with(2, REPLICA_FOLLOWING, TS(2));
    rig_put(&donor, TS(3), "k1", "b");
    rig_put(&donor, TS(4), "k1", "c");
    rig_delete(&donor, TS(5), "k2");
    rig_write(&donor, TS(6), &add, 1);
    struct txid late = rig_txid(&donor, 5);
    rig_prepare(&donor, &late, TS(5), &add, 1);
    rig_put(&donor, TS(7), "k2", "again");
    rig_commit(&donor, &late, TS(5) + 1); /* below the add that came before it */
    rig_put(&donor, TS(9), "k1", "later");
    for (int i = 0; i < 3; i++) { /* in memory, in the tables, after a restart */
        follow(TS(2), TS(5));
        follow(TS(5), TS(8));
        expect_same_history(TS(2), TS(8) + 1);
        i == 0 ? rig_apply(&donor, 1000, true) : rig_restart(&donor);
        i == 0 ? rig_apply(&asker, 1000, true) : rig_restart(&asker);
    }
    follow(TS(8), TS(9));
    expect_same_history(TS(2), TS(10));
    expect_equal_throughout("k", "l", 3);
}

/* The asker follows k..l, holds x..y itself, and one transaction wrote both: both stay listed. */
static void what_is_followed_hides_no_commit_of_ones_own(void **state)
{
    (void)state;
    struct op ops[] = {op_put("k1", "a"), op_put("x1", "a")};
    map_with(2, REPLICA_FOLLOWING, TS(2));
    struct txid txid = rig_write(&donor, TS(3), &ops[0], 1);
    rig_append(&asker, RECORD_APPLIED, &txid, TS(3), rig_body(&txid, &ops[1], 1));
    follow(TS(2), TS(5));
    for (int i = 0; i < 2; i++) {
        const struct read_point point = {
            .level = READ_EVENTUAL, .at = TS(5), .since = TS(2), .copy = true, .versions = true};
        for (int part = 0; part < 2; part++) {
            struct blob *part_ops = part == 0 ? reads("k", "l") : reads("x", "y");
            struct kv_verdict verdict;
            kv_store_read(asker.kv, asker.db, &point, part_ops, &verdict);
            assert_int_equal(verdict.status, ASSENT_OK);
            assert_true(verdict.results->len > 40); /* more than its head */
            verdict_free(&verdict);
            blob_unref(part_ops);
        }
        rig_apply(&asker, 1000, true);
    }
}

/* ---- a follower that takes over, and who was lost ---- */

/* The asker's keys that were written after `since` become what they were at `kept`. */
static void take_back(hlc_ts kept, hlc_ts apart)
{
    const struct read_point point = {
        .level = READ_EVENTUAL, .at = apart, .since = kept, .copy = true, .then = kept};
    const struct txid id = record_id(0);
    struct blob *ops = reads("k", "l");
    struct kv_verdict verdict;
    kv_store_read(asker.kv, asker.db, &point, ops, &verdict);
    assert_int_equal(verdict.status, ASSENT_OK);
    const struct filled_record record = {.map = 3,
                                         .last = true,
                                         .kept = kept,
                                         .apart = apart,
                                         .from = kept,
                                         .to = apart,
                                         .rows = blob_bytes(verdict.results)};
    rig_append(&asker, RECORD_FILLED, &id, apart, filled_record_encode(&record));
    verdict_free(&verdict);
    blob_unref(ops);
}

static assent_status left_read(struct results *results)
{
    const struct read_point point = {.level = READ_EVENTUAL, .at = READ_NEWEST};
    struct op op = op_range(OP_READ_LEFT, "a", "z");
    op.limit = 100;
    return rig_read_at(&asker, &point, &op, 1, results);
}

static uint32_t left(const char *key, const char *value, hlc_ts ts)
{
    struct results results;
    uint32_t n = 0;
    assert_int_equal(left_read(&results), ASSENT_OK);
    for (uint32_t i = 0; i < results.n; i++) {
        const struct result *r = &results.result[i];
        bool same = key == NULL || (bytes_equal(r->key, bytes_of_text(key)) &&
                                    r->found == (value != NULL) && r->version.ts == ts);
        n += same && (key == NULL || value == NULL || bytes_equal(r->value, bytes_of_text(value)));
    }
    results_free(&results);
    return n;
}

/* What the donor has from after TS(4) on is lost; it is told that, and the follower goes back. */
static void who_takes_over_goes_back_and_keeps_the_rest_apart(void **state)
{
    (void)state;
    put_both(TS(1), "k1", "a");
    put_both(TS(1), "k2", "a");
    put_both(TS(1), "k4", "a");
    map_with(2, REPLICA_FOLLOWING, TS(2));
    rig_put(&donor, TS(3), "k1", "b");
    rig_put(&donor, TS(5), "k1", "c");
    rig_delete(&donor, TS(6), "k2");
    rig_put(&donor, TS(7), "k3", "new");
    rig_put(&donor, TS(8), "k1", "d");
    follow(TS(2), TS(8));
    take_back(TS(4), TS(9));
    struct results results;
    assert_int_equal(left_read(&results), ASSENT_OVERLOADED); /* it is not written down yet */
    for (int i = 0; i < 3; i++) { /* in memory, in the tables, once more after a restart */
        take_back(TS(4), TS(9));
        expect_holds("k1", "b");
        expect_holds("k2", "a");
        expect_holds("k3", NULL);
        expect_holds("k4", "a");
        i == 0 ? rig_apply(&asker, 1000, true) : rig_restart(&asker);
    }
    rig_apply(&asker, 1000, true);
    assert_int_equal(left(NULL, NULL, 0), 4);
    assert_int_equal(left("k1", "c", TS(5)) + left("k1", "d", TS(8)), 2);
    assert_int_equal(left("k2", NULL, TS(6)) + left("k3", "new", TS(7)), 2);
    rig_put(&asker, TS(10), "k1", "e"); /* and is written */
    rig_put(&asker, TS(11), "k1", "f");
    rig_apply(&asker, 1000, true);
    expect_holds("k1", "f");
}

static void long_values_are_kept_apart_as_others_are(void **state)
{
    (void)state;
    kv_store_all_long(asker.kv);
    rig_reconnect(&asker);
    put_both(TS(1), "k1", "a");
    map_with(2, REPLICA_FOLLOWING, TS(2));
    rig_put(&donor, TS(5), "k1", "b");
    rig_put(&donor, TS(6), "k1", "c");
    follow(TS(2), TS(8));
    rig_apply(&asker, 1000, true);
    take_back(TS(4), TS(9));
    rig_apply(&asker, 1000, true);
    expect_holds("k1", "a");
    assert_int_equal(left("k1", "b", TS(5)) + left("k1", "c", TS(6)), 2);
    rig_sql(&asker, "SELECT 1 FROM kv_values");
    assert_true(values_owned(asker.db));
}

/* Without a list of commits that reaches back far enough, all keys are looked at. */
static void who_takes_over_finds_what_changed_by_itself(void **state)
{
    (void)state;
    put_both(TS(1), "k1", "a");
    rig_put(&asker, TS(5), "k1", "b");
    rig_put(&asker, TS(6), "k2", "b");
    rig_apply(&asker, 1000, true);
    rig_sql(&asker, "DROP TABLE kv_commits; DROP TABLE kv_commits_since;"
                    "CREATE TABLE meta (newest); INSERT INTO meta VALUES (9 << 16)");
    rig_restart(&asker);
    take_back(TS(4), TS(9));
    expect_holds("k1", "a");
    expect_holds("k2", NULL);
}

/* After an accepted loss, the map's cut is only a lower bound of the donor's state. */
static void writes_that_the_donor_has_are_not_divergent(void **state)
{
    (void)state;
    put_both(TS(3), "k1", "a");
    put_both(TS(3), "k2", "a");
    put_both(TS(4), "k2", "b");
    rig_put(&asker, TS(5), "k2", "lost");
    rig_put(&asker, TS(5), "k3", "lost");
    rig_put(&donor, TS(6), "k3", "never copied");
    struct blob *ops = reads("k", "l"), *rows = piece_of(ops, 0, TS(20));
    const struct filled_record record = {.map = 2,
                                         .kept = TS(2),
                                         .apart = TS(9),
                                         .to = TS(20),
                                         .ops = blob_bytes(ops),
                                         .rows = blob_bytes(rows)};
    const struct txid id = record_id(0);
    for (int i = 0; i < 2; i++) /* A piece may arrive twice. */
        rig_append(&asker, RECORD_FILLED, &id, TS(20), filled_record_encode(&record));
    expect_equal_throughout("k", "l", 3);
    assert_int_equal(left("k2", "lost", TS(5)) + left("k3", "lost", TS(5)), 2);
    assert_int_equal(left(NULL, NULL, 0), 2);
    blob_unref(ops);
    blob_unref(rows);
}

static void a_copy_of_all_keys_takes_back_what_the_donor_never_had(void **state)
{
    (void)state;
    put_both(TS(1), "k1", "1");
    put_both(TS(1), "k2", "1");
    rig_put(&asker, TS(5), "k1", "lost");
    rig_delete(&asker, TS(6), "k2");
    copy_times("k", "l", 0, TS(20), 2);
    expect_equal_throughout("k", "l", 2);
    assert_int_equal(left("k1", "lost", TS(5)), 1);
}

/* The donor took over at TS(4), and the asker, which had more, copies all again. */
static void who_was_lost_has_what_the_others_have_and_the_rest_apart(void **state)
{
    (void)state;
    for (int i = 0; i < 5; i++) {
        char key[] = {'k', (char)('1' + i), '\0'};
        put_both(TS(1), key, "1");
    }
    rig_put(&asker, TS(5), "k1", "lost");
    rig_put(&asker, TS(6), "k1", "lost too");
    rig_delete(&asker, TS(7), "k2");
    rig_put(&asker, TS(7), "k3", "lost");
    rig_put(&asker, TS(7), "k9", "lost");
    rig_put(&donor, TS(12), "k3", "written since");
    rig_delete(&donor, TS(13), "k4");
    struct blob *ops = reads("k", "l"), *rows = piece_of(ops, 0, TS(20));
    const struct filled_record record = {.map = 4,
                                         .kept = TS(4),
                                         .apart = TS(10),
                                         .to = TS(20),
                                         .ops = blob_bytes(ops),
                                         .rows = blob_bytes(rows)};
    const struct txid id = record_id(0);
    for (int i = 0; i < 2; i++) /* a piece may come twice */
        rig_append(&asker, RECORD_FILLED, &id, TS(20), filled_record_encode(&record));
    blob_unref(rows);
    blob_unref(ops);
    expect_equal_throughout("k", "l", 4);
    assert_int_equal(left(NULL, NULL, 0), 5);
    assert_int_equal(left("k1", "lost", TS(5)) + left("k1", "lost too", TS(6)), 2);
    assert_int_equal(left("k2", NULL, TS(7)) + left("k3", "lost", TS(7)), 2);
    assert_int_equal(left("k9", "lost", TS(7)), 1);
}

/* Its database has keys, and no list of commits. */
static void what_an_older_program_has_committed_is_in_no_list(void **state)
{
    (void)state;
    put_both(TS(1), "k1", "a");
    rig_put(&donor, TS(4), "k2", "b");
    rig_apply(&donor, 1000, true);
    rig_sql(&donor, "DROP TABLE kv_commits; DROP TABLE kv_commits_since;"
                    "CREATE TABLE meta (newest); INSERT INTO meta VALUES (5 << 16)");
    rig_restart(&donor);
    rig_put(&donor, TS(6), "k3", "b");
    for (int i = 0; i < 2; i++) {
        assert_int_equal(rows_in("k", "l", TS(3), TS(7)), 2); /* by key */
        assert_int_equal(rows_in("k", "l", TS(5), TS(7)), 1);
        rig_apply(&donor, 1000, true);
        rig_restart(&donor);
    }
    assert_int_equal(copy("k", "l", TS(3), TS(7)), 1);
    expect_equal_throughout("k", "l", 3);
}

/* A copy that takes longer than deletions are remembered. */
static void while_a_replica_copies_no_change_is_forgotten(void **state)
{
    (void)state;
    put_both(SLOT(1), "k1", "a");
    put_both(SLOT(1), "k2", "a");
    map_with(2, REPLICA_OUT, SLOT(3));
    rig_put(&donor, SLOT(4), "k1", "b");
    map_with(3, REPLICA_COPYING, SLOT(5));
    rig_delete(&donor, SLOT(6), "k2");
    rig_apply(&donor, 1000, true);
    rig_restart(&donor);
    rig_watermark(&donor, SLOT(20));
    rig_put(&donor, SLOT(21), "x", "its apply prunes");
    rig_apply(&donor, 1000, true);
    struct op op = op_of(OP_READ_KEY, "k1");
    struct results results;
    const struct read_point old = {.level = READ_EVENTUAL, .at = SLOT(5)};
    assert_int_equal(rig_read_at(&donor, &old, &op, 1, &results), ASSENT_PRUNED);
    assert_int_equal(copy_changes("k", "l", SLOT(3), SLOT(22)), 1);
    expect_equal_throughout("k", "l", 1);
    /* An out one is not waited for: it copies all, if it is away for longer. */
    map_with(4, REPLICA_OUT, SLOT(22));
    rig_watermark(&donor, SLOT(23));
    rig_put(&donor, SLOT(24), "x", "its apply prunes");
    rig_apply(&donor, 1000, true);
    struct blob *ops = reads("k", "l");
    const struct read_point point = {
        .level = READ_EVENTUAL, .at = SLOT(25), .since = SLOT(3), .copy = true};
    struct kv_verdict verdict;
    kv_store_read(donor.kv, donor.db, &point, ops, &verdict);
    assert_int_equal(verdict.status, ASSENT_PRUNED);
    verdict_free(&verdict);
    blob_unref(ops);
}

/* As with a full disk: the first attempt to forget is rolled back. */
static void a_restart_knows_what_was_forgotten_at_the_second_attempt(void **state)
{
    (void)state;
    rig_put(&donor, SLOT(4), "k1", "b");
    rig_apply(&donor, 1000, true);
    rig_watermark(&donor, SLOT(20));
    rig_put(&donor, SLOT(21), "x", "its apply prunes");
    rig_apply(&donor, 1000, false);
    rig_apply(&donor, 1000, true);
    rig_restart(&donor);
    assert_int_equal(rows_in("k", "l", SLOT(3), SLOT(22)), 1);
}

static void a_transaction_is_told_whole(void **state)
{
    (void)state;
    enum { KEYS = 40, VALUE_BYTES = 90000 };
    char *value = xcalloc(1, VALUE_BYTES + 1), key[KEYS][16];
    struct op op[KEYS];
    memset(value, 'v', VALUE_BYTES);
    map_with(2, REPLICA_OUT, TS(1));
    for (int i = 0; i < KEYS; i++) {
        snprintf(key[i], sizeof key[i], "k%02d", i);
        op[i] = op_put(key[i], value);
    }
    rig_write(&donor, TS(2), op, KEYS); /* 3.5 MB */
    rig_write(&donor, TS(3), op, 5);
    rig_write(&donor, TS(4), op + 5, 5);
    rig_write(&donor, TS(5), op + 10, 5);
    assert_int_equal(copy_changes("k", "l", TS(1), TS(9)), 4);
    free(value);
    for (int i = 0; i < KEYS; i++) {
        char behind[16];
        snprintf(behind, sizeof behind, "k%02d!", i);
        expect_equal(key[i], behind, 1);
    }
}

static void random_write(struct prng *prng, hlc_ts ts)
{
    char key[8];
    snprintf(key, sizeof key, "%c%d", "kkkx"[prng_below(prng, 4)], (int)prng_below(prng, 12));
    struct op op = prng_below(prng, 3) == 0   ? op_of(OP_DELETE, key)
                   : prng_below(prng, 2) == 0 ? op_put(key, "1")
                                              : op_put(key, "2");
    rig_write(&donor, ts, &op, 1);
}

static void random_apply(struct prng *prng)
{
    uint64_t what = prng_below(prng, 12);
    if (what < 3)
        rig_apply(&donor, 1 + (uint32_t)prng_below(prng, 20), what > 0);
    else if (what == 3)
        rig_restart(&donor);
    else if (what == 4)
        rig_reconnect(&donor);
}

/* Rounds at any time, while the donor writes, applies, restarts; maps come and go. */
static void after_each_round_both_have_the_same(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct prng prng;
        hlc_ts from = TS(1), ts = TS(1);
        prng_seed(&prng, seed);
        map_with(2, REPLICA_OUT, ts);
        for (uint32_t number = 3; number < 9; number++) {
            for (uint64_t i = prng_below(&prng, 60); i > 0; i--) {
                random_write(&prng, ++ts);
                random_apply(&prng);
            }
            copy_changes("k", "l", from, ts);
            from = ts;
            struct blob *ops = reads("k", "l");
            struct results a, b;
            struct op op = op_range(OP_READ_RANGE, "k", "l");
            rig_read(&donor, &op, 1, &a);
            rig_read(&asker, &op, 1, &b);
            assert_int_equal(a.n, b.n);
            expect_equal("k", "l", a.n);
            results_free(&a);
            results_free(&b);
            blob_unref(ops);
            map_with(number, REPLICA_COPYING, ts);
            rig_apply(&asker, (uint32_t)prng_below(&prng, 9), true);
        }
        teardown(state);
        setup(state);
    }
}

/* ---- pieces that are none ---- */

static void what_is_no_piece_is_refused(void **state)
{
    (void)state;
    rig_put(&donor, TS(2), "k1", "a");
    rig_put(&donor, TS(3), "k2", "b");
    struct blob *ops = reads("k", "l"), *rows = piece_of(ops, TS(1), TS(4));
    struct bytes good = blob_bytes(rows);
    for (size_t len = 0; len < good.len; len++)
        if (len != 12 && len != 12 + 40) /* behind the head, and behind a row */
            assert_false(kv_fill_valid(bytes_of(good.data, len), TS(1), TS(4)));
    assert_false(kv_fill_valid(good, TS(1), TS(3))); /* it goes further than was asked for */
    assert_false(kv_fill_valid(good, TS(2), TS(4))); /* it has older rows */
    assert_false(kv_fill_valid(good, TS(5), TS(6)));
    blob_unref(rows);
    rows = piece_of(ops, 0, TS(4));
    uint8_t *copy = xcalloc(1, rows->len);
    memcpy(copy, rows->data, rows->len);
    copy[12 + 5] = '3'; /* k3 before k2 */
    assert_false(kv_fill_valid(bytes_of(copy, rows->len), 0, TS(4)));
    free(copy);
    blob_unref(rows);
    blob_unref(ops);
}

/* ---- nested prefixes ---- */

static const char nested[] =
    "cluster: {id: 000102030405060708090a0b0c0d0e0f, name: demo, epoch: 1}\n"
    "datacenters: [a]\n"
    "nodes:\n"
    "  - {id: 1, name: c1, role: coordinator, datacenter: a, address: '127.0.0.1:7101',\n"
    "     keys: [0000000000000000000000000000000000000000000000000000000000000001]}\n"
    "  - {id: 2, name: p1, role: participant, datacenter: a, address: '127.0.0.1:7102',\n"
    "     keys: [0000000000000000000000000000000000000000000000000000000000000002]}\n"
    "clients:\n"
    "  - {name: root, admin: true,\n"
    "     keys: [0000000000000000000000000000000000000000000000000000000000000003]}\n"
    "placement:\n"
    "  - {prefix: '', participants: [p1]}\n"
    "  - {prefix: 'k', participants: [p1]}\n"
    "  - {prefix: 'k/in/', participants: [p1]}\n"
    "  - {prefix: 'k/in/deep', participants: [p1]}\n"
    "  - {prefix: 'k\\xff', participants: [p1]}\n"
    "  - {prefix: '\\xff', participants: [p1]}\n";

/* Each key is in the part of the one prefix that cluster_place finds for it, from there on, too. */
static void parts_of_nested_prefixes_are_disjoint_and_have_every_key(void **state)
{
    (void)state;
    static const uint8_t letters[] = {0, '/', 'd', 'e', 'i', 'k', 'n', 'p', 0xff};
    static const char *const starts[] = {"", "k", "k/in/", "k/in/deep", "k\xff", "\xff"};
    char why[512] = "";
    struct cluster *c = cluster_parse(nested, sizeof nested - 1, "c.yaml", why, sizeof why);
    if (c == NULL)
        fail_msg("%s", why);
    assert_int_equal(c->placements, 6);
    struct prng prng;
    prng_seed(&prng, 1);
    for (int round = 0; round < 20000; round++) {
        uint8_t text[2][24];
        struct bytes key[2];
        for (int k = 0; k < 2; k++) {
            const char *start = starts[prng_below(&prng, 6)];
            size_t len = strlen(start);
            memcpy(text[k], start, len);
            for (uint64_t more = prng_below(&prng, 4) + (len == 0); more > 0; more--)
                text[k][len++] = letters[prng_below(&prng, sizeof letters)];
            key[k] = bytes_of(text[k], len);
        }
        const struct placement *of = cluster_place(c, key[0]);
        for (int i = 0; i < c->placements; i++) {
            bool here = &c->placement[i] == of;
            bool resumes = bytes_has_prefix(key[1], c->placement[i].prefix) && prng_below(&prng, 2);
            struct key_range *range;
            uint32_t in = 0, n = cluster_part(c, i, resumes ? key[1] : bytes_of(NULL, 0), &range);
            for (uint32_t r = 0; r < n; r++)
                in += bytes_compare(key[0], range[r].key) >= 0 &&
                      (range[r].end.len == 0 || bytes_compare(key[0], range[r].end) < 0);
            free(range);
            if (resumes)
                here = here && bytes_compare(key[0], key[1]) >= 0;
            assert_int_equal(in, here);
        }
    }
    cluster_free(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        TEST(a_piece_has_what_was_written_and_deleted_since),
        TEST(pieces_may_come_twice_and_not_change_what_is_newer),
        TEST(what_a_copy_replaces_is_kept),
        TEST(a_piece_that_begins_with_nothing_drops_what_the_donor_does_not_have),
        TEST(a_long_range_comes_in_pieces),
        TEST(only_what_changed_is_looked_at),
        TEST(a_follower_has_every_state_that_the_donor_had),
        TEST(what_is_followed_hides_no_commit_of_ones_own),
        TEST(who_takes_over_goes_back_and_keeps_the_rest_apart),
        TEST(long_values_are_kept_apart_as_others_are),
        TEST(who_takes_over_finds_what_changed_by_itself),
        TEST(writes_that_the_donor_has_are_not_divergent),
        TEST(a_copy_of_all_keys_takes_back_what_the_donor_never_had),
        TEST(who_was_lost_has_what_the_others_have_and_the_rest_apart),
        TEST(what_an_older_program_has_committed_is_in_no_list),
        TEST(while_a_replica_copies_no_change_is_forgotten),
        TEST(a_restart_knows_what_was_forgotten_at_the_second_attempt),
        TEST(a_transaction_is_told_whole),
        TEST(after_each_round_both_have_the_same),
        TEST(what_is_no_piece_is_refused),
        cmocka_unit_test(parts_of_nested_prefixes_are_disjoint_and_have_every_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
