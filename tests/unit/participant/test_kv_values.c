/* Long values (participant/kv/tables/values.h, tables/bodies.h) in a real log store on the
 * simulator's disks: none is lost, mixed up or left behind, and a very long one is written once. */
#include "kv_fixture.h"

#include "participant/kv/tables/bodies.h"
#include "tests/lib/values_owned.h"
#include "tests/sim/disks.h"

#define DIR       "/p1"
#define KEYS      4
#define OPS       3
#define STEPS     40
#define VERY_LONG 40000u

static const struct store_identity id = {.role = ROLE_PARTICIPANT, .node = 1, .name = "p1"};
static const char *const key_name[KEYS] = {"a", "b", "c", "d"};

static struct disks *disks;
static struct log_store *store;
static struct rig rig; /* its store and connection only */
static struct prng prng;
static uint8_t noise[2 * VERY_LONG];
static hlc_ts now;

static uint32_t below(uint32_t bound)
{
    return (uint32_t)prng_below(&prng, bound);
}

static int64_t number(const char *sql)
{
    sqlite3_stmt *s;
    assert_int_equal(sqlite3_prepare_v2(rig.db, sql, -1, &s, NULL), SQLITE_OK);
    assert_int_equal(sqlite3_step(s), SQLITE_ROW);
    int64_t n = sqlite3_column_int64(s, 0);
    sqlite3_finalize(s);
    return n;
}

/* ---- a node ---- */

static assent_status start(void)
{
    char why[512];
    rig.kv = kv_store_new();
    rig.role = kv_store_role(rig.kv);
    assent_status status =
        log_store_open(&store, disks_disk(disks), DIR, &id, &rig.role, why, sizeof why);
    rig.db = status == ASSENT_OK ? log_store_db(store) : NULL;
    return status;
}

static void mend_disk(void)
{
    disks_state(disks, DIR)->armed = false;
    disks_state(disks, DIR)->room = UINT64_MAX;
}

static void crash(void)
{
    disks_crash(disks, DIR, DISKS_LOSE_POWER);
    log_store_abandon(store);
    kv_store_free(rig.kv);
    mend_disk();
}

static void restart(void)
{
    crash();
    assert_int_equal(start(), ASSENT_OK);
}

static void begin(uint64_t seed)
{
    char why[512];
    const struct store_role role = kv_store_role(NULL);
    prng_seed(&prng, seed);
    for (size_t i = 0; i < sizeof noise; i++)
        noise[i] = (uint8_t)below(256);
    now = 0;
    disks = disks_new(seed);
    assert_int_equal(
        log_store_create(disks_disk(disks), DIR, &id, &role, DISKS_TAIL_BYTES, why, sizeof why),
        ASSENT_OK);
    assert_int_equal(start(), ASSENT_OK);
}

static void end(void)
{
    crash();
    disks_free(disks);
}

static uint64_t durable_rows(void)
{
    struct store_stats stats;
    log_store_stats(store, &stats);
    return stats.seq;
}

/* A batch of one record, which takes the body. Whether it is durable, after a restart if the disk
 * has failed. */
static bool append(enum record_kind kind, struct txid txid, hlc_ts ts, struct blob *body)
{
    const struct record record = {kind, txid, ts, body};
    uint64_t before = durable_rows();
    assent_status status = log_store_begin(store);
    if (status == ASSENT_OK && (status = log_store_append(store, &record)) == ASSENT_OK)
        status = log_store_commit(store);
    if (status == ASSENT_OK)
        kv_store_durable(rig.kv, &record);
    if (status == ASSENT_STORAGE || disks_state(disks, DIR)->dead)
        restart();
    blob_unref(body);
    assert_true(status != ASSENT_OK || durable_rows() > before);
    return durable_rows() > before;
}

static void apply_all(void)
{
    for (uint64_t left = 1; left > 0;)
        assert_int_equal(log_store_apply(store, UINT32_MAX, &left), ASSENT_OK);
}

static void to_format_3(void)
{
    assert_true(append(RECORD_LEASED, record_id(0), 0, NULL));
    apply_all();
    assert_int_equal(number("PRAGMA user_version"), 3);
}

static struct txid put(enum record_kind kind, const char *key, size_t len)
{
    struct op op = {.kind = OP_PUT, .key = bytes_of_text(key), .value = bytes_of(noise, len)};
    struct txid txid = rig_txid(&rig, 1);
    assert_true(append(kind, txid, ++now, rig_body(&txid, &op, 1)));
    return txid;
}

/* No bytes: it is not there. */
static void expect(const char *key, hlc_ts at, struct bytes value)
{
    const struct read_point point = {.level = READ_EVENTUAL, .at = at};
    struct op op = op_of(OP_READ_KEY, key);
    struct results results;
    assert_int_equal(rig_read_at(&rig, &point, &op, 1, &results), ASSENT_OK);
    assert_true(results.n == 1 && bytes_equal(results.result[0].value, value));
    results_free(&results);
}

/* ---- single cases ---- */

static void format_2_stays_and_its_values_are_read_in_format_4(void **state)
{
    (void)state;
    begin(1);
    put(RECORD_APPLIED, "a", VERY_LONG);
    struct txid in_doubt = put(RECORD_PREPARED, "b", VERY_LONG + 1);
    apply_all();
    assert_int_equal(number("PRAGMA user_version"), 2);
    to_format_3();
    put(RECORD_APPLIED, "c", KV_VALUES_SHORT);
    apply_all();
    assert_int_equal(number("PRAGMA user_version"), 3);
    put(RECORD_APPLIED, "a", KV_VALUES_SHORT + 1);
    assert_true(append(RECORD_COMMITTED, in_doubt, ++now, NULL));
    apply_all();
    assert_int_equal(number("PRAGMA user_version"), 4);
    assert_true(values_owned(rig.db));
    restart();
    expect("a", 1, bytes_of(noise, VERY_LONG));
    expect("a", now, bytes_of(noise, KV_VALUES_SHORT + 1));
    expect("b", now, bytes_of(noise, VERY_LONG + 1));
    end();
}

static void a_very_long_value_stays_where_it_was_first_written(void **state)
{
    (void)state;
    begin(1);
    to_format_3();
    struct txid txid = put(RECORD_PREPARED, "a", VERY_LONG);
    put(RECORD_APPLIED, "b", VERY_LONG + 1); /* so that id 1 is not given again */
    assert_int_equal(number("SELECT count(*) FROM log WHERE length(body) < 200"), 2);
    restart();
    apply_all();
    assert_in_range(number("SELECT length(body) FROM prepared"), 1, 200);
    assert_int_equal(log_store_write_back(store, true), ASSENT_OK);
    assert_true(append(RECORD_COMMITTED, txid, ++now, NULL));
    put(RECORD_APPLIED, "a", 1);
    apply_all();
    assert_int_equal(number("SELECT value FROM kv_old"), 1);
    assert_int_equal(number("SELECT max(id) FROM kv_values"), 2);
    expect("a", now - 1, bytes_of(noise, VERY_LONG));
    end();
}

static void what_bypassed_the_tail_is_missed_with_the_wal_until_it_is_applied(void **state)
{
    (void)state;
    for (int applied = 0; applied < 2; applied++) {
        begin(1);
        to_format_3();
        put(RECORD_APPLIED, "a", VERY_LONG);
        if (applied)
            apply_all();
        assert_int_equal(log_store_write_back(store, true), ASSENT_OK);
        crash();
        disks_lose(disks, DIR "/node.db-wal");
        assert_int_equal(start(), applied ? ASSENT_OK : ASSENT_CORRUPT);
        if (applied)
            expect("a", now, bytes_of(noise, VERY_LONG));
        end();
    }
}

static void a_log_whose_value_is_gone_or_another_is_refused(void **state)
{
    static const char *const damage[] = {"DELETE FROM kv_values",
                                         "UPDATE kv_values SET value = zeroblob(length(value))"};
    (void)state;
    for (int i = 0; i < 2; i++) {
        begin(1);
        to_format_3();
        put(RECORD_PREPARED, "a", VERY_LONG);
        rig_sql(&rig, damage[i]);
        disks_crash(disks, DIR, DISKS_LOSE_PROCESS);
        log_store_abandon(store);
        kv_store_free(rig.kv);
        assert_int_equal(start(), ASSENT_CORRUPT);
        end();
    }
}

static void a_short_form_with_any_bit_flipped_never_gives_the_body(void **state)
{
    (void)state;
    begin(1);
    to_format_3();
    struct kv_values v = {.db = rig.db};
    const struct op op[] = {op_put("a", "one"), op_add("n", 1), op_put("b", "two")};
    struct txid txid = rig_txid(&rig, 1);
    struct blob *body = rig_body(&txid, op, 3), *stored, *whole;
    assert_int_equal(kv_bodies_shorten(&v, blob_bytes(body), &stored), SQLITE_OK);
    for (uint32_t bit = 0; bit <= 8 * stored->len; bit++) {
        struct blob *flipped = blob_new(blob_bytes(stored));
        bool intact = bit == 8 * stored->len;
        if (!intact)
            flipped->data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        kv_bodies_lengthen(rig.db, blob_bytes(flipped), &whole);
        assert_int_equal(bytes_equal(blob_bytes(whole), blob_bytes(body)), intact);
        blob_unref(whole);
        blob_unref(flipped);
    }
    blob_unref(stored);
    blob_unref(body);
    kv_values_close(&v);
    end();
}

/* ---- any history ---- */

struct txn {
    struct txid txid;
    uint32_t n; /* 0: there is none */
    uint32_t key[OPS];
    struct op op[OPS];
};

static struct bytes was[STEPS + 2][KEYS]; /* by timestamp */
static struct txn prepared;
static hlc_ts watermark;

static struct txn any_txn(void)
{
    static const size_t lengths[] = {0, 10, 300, 9000, VERY_LONG, VERY_LONG};
    struct txn t = {.txid = rig_txid(&rig, 1), .n = 1 + below(OPS)};
    for (uint32_t i = 0; i < t.n; i++) {
        size_t len = lengths[below(6)];
        t.key[i] = below(KEYS);
        t.op[i] = op_of(len == 0 ? OP_DELETE : OP_PUT, key_name[t.key[i]]);
        t.op[i].value = bytes_of(noise + below(8), len); /* some are equal */
    }
    return t;
}

/* Now and then at the timestamp of the one before, which leaves no version of that. */
static bool commit(enum record_kind kind, const struct txn *t, struct blob *body)
{
    hlc_ts ts = now + (now == watermark || below(5) > 0);
    if (!append(kind, t->txid, ts, body))
        return false;
    memmove(was[ts], was[now], sizeof was[0]);
    now = ts;
    for (uint32_t i = 0; i < t->n; i++)
        was[now][t->key[i]] = t->op[i].value;
    return true;
}

static void decide(void)
{
    if (below(3) == 0
            ? append(RECORD_ABORTED, prepared.txid, 0, aborted_record_encode(ASSENT_TIMED_OUT))
            : commit(RECORD_COMMITTED, &prepared, NULL))
        prepared.n = 0;
}

static void any_step(void)
{
    static const struct store_step one = {.rows = 1};
    struct txn t = any_txn();
    uint32_t what = below(10);
    if (what < 4 && prepared.n > 0) {
        decide();
    } else if (what < 4) {
        if (append(RECORD_PREPARED, t.txid, now, rig_body(&t.txid, t.op, t.n)))
            prepared = t;
    } else if (what < 6) {
        commit(RECORD_APPLIED, &t, rig_body(&t.txid, t.op, t.n));
    } else if (what < 7) {
        watermark += below((uint32_t)(now - watermark + 1));
        rig_watermark(&rig, watermark);
    } else if (log_store_apply_step(store, 1 + below(6), &one) == ASSENT_STORAGE ||
               log_store_write_back(store, true) == ASSENT_STORAGE ||
               disks_state(disks, DIR)->dead) {
        restart();
    }
}

static void expect_history(void)
{
    for (hlc_ts at = watermark; at <= now; at++)
        for (int key = 0; at > 0 && key < KEYS; key++)
            expect(key_name[key], at, was[at][key]);
}

static void no_value_is_lost_or_left_behind_on_failing_and_full_disks(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        begin(seed);
        watermark = 0;
        assert_true(append(RECORD_LEASED, record_id(0), 0, NULL));
        disks_state(disks, DIR)->elsewhere = seed % 2 == 0;
        for (int i = 0; i < STEPS; i++) {
            uint32_t fault = below(8);
            if (fault == 0)
                disks_arm(disks, DIR, DISKS_FAULT_POWER, 1 + below(6));
            else if (fault < 3)
                disks_state(disks, DIR)->room = disks_used(disks, DIR) + below(2 * VERY_LONG);
            any_step();
            mend_disk();
            expect_history();
        }
        if (prepared.n > 0)
            decide();
        apply_all();
        expect_history();
        assert_true(values_owned(rig.db));
        end();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(format_2_stays_and_its_values_are_read_in_format_4),
        cmocka_unit_test(a_very_long_value_stays_where_it_was_first_written),
        cmocka_unit_test(what_bypassed_the_tail_is_missed_with_the_wal_until_it_is_applied),
        cmocka_unit_test(a_log_whose_value_is_gone_or_another_is_refused),
        cmocka_unit_test(a_short_form_with_any_bit_flipped_never_gives_the_body),
        cmocka_unit_test(no_value_is_lost_or_left_behind_on_failing_and_full_disks),
    };
    return cmocka_run_group_tests_name("kv_values", tests, NULL, NULL);
}
