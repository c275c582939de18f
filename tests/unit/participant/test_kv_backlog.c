/* The work that a donor does for each version must not grow with the backlog of its follower. */
#include "kv_fixture.h"

#include "participant/kv/store/state.h"

/* Each commit is in a slot of its own (tables/commits.c). */
#define TS(n) ((hlc_ts)(n) << 23)

static struct rig donor;

static int setup(void **state)
{
    (void)state;
    rig_open(&donor);
    kv_hints_enable(kv_tables_hints(donor.kv->tables));
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    rig_close(&donor);
    return 0;
}

static void overwrite(int first, int last, int keys)
{
    char key[16];
    for (int i = first; i <= last; i++) {
        snprintf(key, sizeof key, "k%d", i % keys);
        rig_put(&donor, TS(i), key, "v");
    }
    rig_apply(&donor, UINT32_MAX, true);
}

static struct blob *piece_at(const struct read_point *point)
{
    const struct op all = op_range(OP_READ_RANGE, "k", "l");
    struct blob *ops = ops_encode(&all, 1);
    struct kv_verdict verdict;
    kv_store_read(donor.kv, donor.db, point, ops, &verdict);
    assert_int_equal(verdict.status, ASSENT_OK);
    blob_unref(ops);
    return verdict.results;
}

static int count_old_read(unsigned event, void *reads, void *statement, void *sql)
{
    (void)event, (void)statement;
    *(int *)reads += strstr(sql, "FROM kv_old") != NULL;
    return 0;
}

static int old_reads_to_follow(hlc_ts from, hlc_ts to)
{
    struct filled_head head = {.upto = from};
    int reads = 0;
    sqlite3_trace_v2(donor.db, SQLITE_TRACE_STMT, count_old_read, &reads);
    while (head.upto < to) {
        struct blob *piece = piece_at(
            &(struct read_point){.at = to, .since = head.upto, .copy = true, .versions = true});
        struct reader r = reader_of(blob_bytes(piece));
        assert_true(filled_head_read(&r, &head));
        blob_unref(piece);
    }
    sqlite3_trace_v2(donor.db, 0, NULL, NULL);
    return reads;
}

static void a_version_takes_a_few_reads_however_long_the_backlog_is(void **state)
{
    (void)state;
    for (int done = 1, n = 200; n <= 20000; done += n, n *= 10) {
        overwrite(done + 1, done + n, 10);
        assert_in_range(old_reads_to_follow(TS(done), TS(done + n)), n / 2, n);
        rig_restart(&donor); /* The hints are lost. */
        assert_in_range(old_reads_to_follow(TS(done), TS(done + n)), n / 2, 3 * n);
        assert_in_range(old_reads_to_follow(TS(done), TS(done + n)), n / 2, n);
    }
}

static hlc_ts version_at(hlc_ts at)
{
    struct kv_view view = store_view(donor.kv);
    struct kv_cell cell;
    view.at = at;
    assert_int_equal(kv_view_get(&view, bytes_of_text("k0"), &cell), SQLITE_OK);
    return cell.version.ts;
}

static void a_wrong_hint_changes_no_result(void **state)
{
    (void)state;
    overwrite(1, 10, 2);
    for (int64_t id = 1; id <= 12; id++) { /* Other versions, another key, and no row. */
        kv_hints_add(kv_tables_hints(donor.kv->tables), bytes_of_text("k0"), TS(4), id);
        assert_int_equal(version_at(TS(4)), TS(4));
    }
}

static void no_hint_finds_a_version_that_a_failover_discarded(void **state)
{
    (void)state;
    overwrite(1, 6, 1);
    assert_int_equal(version_at(TS(1)), TS(1));
    struct blob *rows =
        piece_at(&(struct read_point){.at = TS(7), .since = TS(2), .copy = true, .then = TS(2)});
    const struct filled_record back = {
        .kept = TS(2), .apart = TS(7), .from = TS(2), .to = TS(7), .rows = blob_bytes(rows)};
    const struct txid id = record_id(0);
    rig_append(&donor, RECORD_FILLED, &id, TS(7), filled_record_encode(&back));
    blob_unref(rows);
    overwrite(8, 9, 1);
    assert_int_equal(version_at(TS(4)), TS(2));
}

/* Checks the first commit after `since`, and returns how many were collected from memory. */
static size_t collected_for(hlc_ts since, hlc_ts first)
{
    struct kv_commits_read r;
    struct kv_commit *commit;
    assert_int_equal(kv_commits_open(&r, &donor.kv->commits, &donor.kv->overlay, since, TS(99)),
                     SQLITE_OK);
    assert_int_equal(kv_commits_next(&r, &commit), SQLITE_ROW);
    assert_int_equal(commit->ts, first);
    const size_t collected = r.memory_n;
    kv_commits_close(&r);
    return collected;
}

static void unflushed_commits_are_scanned_again_only_when_a_piece_reaches_them(void **state)
{
    (void)state;
    overwrite(1, 10, 1);
    rig_put(&donor, TS(11), "k1", "v");
    assert_int_equal(collected_for(TS(1), TS(2)), 1);
    assert_int_equal(collected_for(TS(2), TS(3)), 0);
    rig_put(&donor, TS(3) + 1, "k2", "late");
    assert_int_equal(collected_for(TS(3), TS(3) + 1), 2);
    assert_int_equal(collected_for(TS(4), TS(5)), 1);
    assert_int_equal(collected_for(TS(5), TS(6)), 0);
    assert_int_equal(collected_for(TS(3), TS(3) + 1), 2);
    assert_int_equal(collected_for(TS(10), TS(11)), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        TEST(a_version_takes_a_few_reads_however_long_the_backlog_is),
        TEST(a_wrong_hint_changes_no_result),
        TEST(no_hint_finds_a_version_that_a_failover_discarded),
        TEST(unflushed_commits_are_scanned_again_only_when_a_piece_reaches_them),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
