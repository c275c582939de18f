/* The encodings of majority prefixes: needs, the messages between members, and the fields that a
 * map gains. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/prng.h"
#include "lib/protocol/majority.h"
#include "lib/protocol/rollback.h"

#define NODE(n) (1u << (n))

/* An active majority prefix. Bit N of `standbys` stands for node N. */
static struct map_placement set_of(node_id primary, unsigned standbys)
{
    struct map_placement p = {.least = 1, .majority = {.wanted = true, .active = true}};
    for (node_id node = 1; node < 32; node++)
        if (node == primary || (standbys & NODE(node)) != 0)
            p.replica[p.replicas++] = (struct map_replica){
                node, .state = node == primary ? REPLICA_FULL : REPLICA_FOLLOWING, .member = true};
    return p;
}

static bool met_by(const struct writer *needs, unsigned nodes)
{
    struct node_set set = {0};
    for (node_id node = 1; node < 32; node++)
        if ((nodes & NODE(node)) != 0)
            node_set_add(&set, node);
    return needs_met(writer_view(needs), &set);
}

/* ---- needs ---- */

static void receipts_and_the_primary_must_be_a_majority(void **state)
{
    (void)state;
    for (int members = MAJORITY_MIN; members <= REPLICAS_MAX; members++) {
        const unsigned standbys = NODE(members + 1) - NODE(2);
        const struct map_placement p = set_of(1, standbys);
        struct writer needs = {0};
        needs_add(&needs, &p);
        assert_true(needs_valid(writer_view(&needs)));
        /* The receipts of the primary and of a node outside the set must not count. */
        for (unsigned nodes = 0; nodes < NODE(members + 2); nodes += NODE(1))
            assert_int_equal(met_by(&needs, nodes),
                             2 * (1 + __builtin_popcount(nodes & standbys)) > members);
        writer_free(&needs);
    }
}

static void a_standby_that_copies_counts_but_a_follower_does_not(void **state)
{
    (void)state;
    struct map_placement p = set_of(2, NODE(1) | NODE(3));
    struct writer needs = {0};
    p.replica[0].state = REPLICA_COPYING;
    p.replica[p.replicas++] = (struct map_replica){4, .state = REPLICA_FOLLOWING, .follows = true};
    needs_add(&needs, &p);
    const struct node_set standbys = needs_standbys(writer_view(&needs));
    for (node_id node = 1; node <= 4; node++) {
        assert_int_equal(met_by(&needs, NODE(node)), node == 1 || node == 3);
        assert_int_equal(node_set_has(&standbys, node), node == 1 || node == 3);
    }
    writer_free(&needs);
}

static void every_set_of_standbys_is_counted_separately(void **state)
{
    (void)state;
    const struct map_placement a = set_of(1, NODE(2) | NODE(3)), b = set_of(1, NODE(3) | NODE(4));
    struct writer needs = {0};
    needs_add(&needs, &a);
    needs_add(&needs, &b);
    const size_t two_sets = needs.len;
    needs_add(&needs, &a);
    assert_int_equal(needs.len, two_sets);
    assert_false(met_by(&needs, NODE(2)));
    assert_false(met_by(&needs, NODE(4)));
    assert_true(met_by(&needs, NODE(2) | NODE(4)));
    assert_true(met_by(&needs, NODE(3)));
    writer_free(&needs);
}

static void malformed_needs_are_refused(void **state)
{
    (void)state;
    static const uint8_t bad[][6] = {
        {0, 2, 4, 0, 5, 0},     /* no receipt is needed */
        {3, 2, 4, 0, 5, 0},     /* more receipts than standbys */
        {1, 2, 4, 0, 4, 0},     /* a standby twice */
        {1, 2, 5, 0, 4, 0},     /* descending */
        {1, 2, 0, 0, 4, 0},     /* node 0 */
        {1, 2, 4, 0, 255, 255}, /* beyond NODES_MAX */
    };
    static const uint8_t good[] = {1, 2, 4, 0, 5, 0};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_false(needs_valid(bytes_of(bad[i], sizeof bad[i])));
    for (size_t len = 1; len <= sizeof good; len++)
        assert_int_equal(needs_valid(bytes_of(good, len)), len == sizeof good);
}

/* ---- messages between members ---- */

static struct commit_id any_commit(struct prng *p)
{
    return (struct commit_id){prng_u64(p) >> 1, txid_make(prng_u64(p) >> 16, 3, prng_u64(p))};
}

static void a_standing_is_read_whole_or_not_at_all(void **state)
{
    (void)state;
    const struct standing s = {UINT64_MAX - 1, 2, UINT64_C(3) << 40, UINT64_C(4) << 40, 5};
    struct standing back = {0};
    struct writer w = {0};
    standing_write(&w, &s);
    for (size_t len = 0; len <= w.len; len++) {
        struct reader r = reader_of(bytes_of(w.data, len));
        assert_int_equal(standing_read(&r, &back), len == w.len);
        assert_int_equal(r.bad, len > 0 && len < w.len);
    }
    assert_true(back.id == s.id && back.term == s.term && back.position == s.position);
    assert_true(back.copied == s.copied && back.cleared == s.cleared);
    writer_free(&w);
}

static void collected_commits_are_read_whole_or_not_at_all(void **state)
{
    (void)state;
    struct prng p;
    prng_seed(&p, 1);
    const struct collect c = {prng_u64(&p), 2, 3, any_commit(&p), true, prng_u64(&p)};
    const struct kept_commit k = {any_commit(&p), bytes_of_text("writes")};
    struct collect back = {0};
    struct kept_commit kept = {0};
    struct writer w = {0};
    collect_write(&w, &c);
    const size_t head = w.len;
    kept_commit_write(&w, &k);
    for (size_t len = 0; len <= w.len; len++) {
        struct reader r = reader_of(bytes_of(w.data, len));
        assert_int_equal(collect_read(&r, &back), len >= head);
        assert_int_equal(len >= head && kept_commit_read(&r, &kept), len == w.len);
        assert_int_equal(r.bad, len != head && len != w.len);
    }
    assert_true(back.id == c.id && back.term == c.term && back.request == c.request);
    assert_true(back.more && back.position == c.position);
    assert_int_equal(commit_id_compare(&back.after, &c.after), 0);
    assert_int_equal(commit_id_compare(&kept.id, &k.id), 0);
    assert_true(bytes_equal(kept.writes, k.writes));
    writer_free(&w);
}

static void commits_are_ordered_by_timestamp_and_then_by_txid(void **state)
{
    (void)state;
    const struct commit_id c[] = {{1, txid_make(9, 0, 0)},
                                  {UINT64_C(1) << 40, txid_make(1, 0, 0)},
                                  {UINT64_C(1) << 40, txid_make(2, 0, 0)}};
    for (int a = 0; a < 3; a++)
        for (int b = 0; b < 3; b++) {
            assert_int_equal(commit_id_compare(&c[a], &c[b]) < 0, a < b);
            assert_int_equal(commit_id_compare(&c[a], &c[b]) > 0, a > b);
        }
}

static void a_timestamp_that_sqlite_cannot_order_is_refused(void **state)
{
    (void)state;
    struct commit_id c = {.ts = (hlc_ts)INT64_MAX + 1};
    struct writer w = {0};
    commit_id_write(&w, &c);
    struct reader r = reader_of(writer_view(&w));
    assert_false(commit_id_read(&r, &c));
    assert_true(r.bad);
    writer_free(&w);
}

/* ---- maps ---- */

/* Returns a map with this prefix and an ordinary one, as its receiver decodes it. */
static struct map *sent(const struct map_placement *p)
{
    struct map *m = map_new(2);
    m->number = 7;
    m->placement[0] = *p;
    m->placement[1] =
        (struct map_placement){.replicas = 1, .replica = {{9, .state = REPLICA_FULL}}};
    struct blob *body = map_encode(m, true);
    for (size_t len = 0; len < body->len; len++)
        assert_null(map_decode(bytes_of(body->data, len)));
    struct map *back = map_decode(blob_bytes(body));
    blob_unref(body);
    map_free(m);
    return back;
}

static void a_map_keeps_every_field_of_a_majority_prefix(void **state)
{
    (void)state;
    struct prng r;
    prng_seed(&r, 1);
    for (unsigned flags = 0; flags < 16; flags++) {
        struct map_placement p = set_of(2, NODE(1) | NODE(3));
        const struct map_majority want = {(flags & 1) != 0,
                                          (flags & 2) != 0,
                                          (flags & 4) != 0,
                                          (flags & 8) != 0,
                                          prng_u64(&r),
                                          5,
                                          6,
                                          prng_u64(&r)};
        p.majority = want;
        for (int i = 0; i < p.replicas; i++) {
            p.replica[i].member = want.active;
            p.replica[i].rank = (uint8_t)(p.replicas - i);
            p.replica[i].ended = prng_u64(&r);
            p.replica[i].ended_term = (uint32_t)prng_u64(&r);
        }
        struct map *m = sent(&p);
        assert_non_null(m);
        assert_int_equal(m->placement[1].replica[0].node, 9);
        assert_int_equal(map_has_majority(m), (flags & 7) != 0);
        const struct map_majority *got = &m->placement[0].majority;
        for (int i = 0; i < p.replicas && map_has_majority(m); i++) {
            const struct map_replica *a = &p.replica[i], *b = &m->placement[0].replica[i];
            assert_true(got->wanted == want.wanted && got->active == want.active);
            assert_true(got->paused == want.paused && got->founded == want.founded);
            assert_true(got->id == want.id && got->begins == want.begins);
            assert_true(got->term == want.term && got->changed == want.changed);
            assert_true(a->rank == b->rank && a->member == b->member);
            assert_true(a->ended == b->ended && a->ended_term == b->ended_term);
        }
        map_free(m);
    }
}

static void a_map_with_an_impossible_set_is_refused(void **state)
{
    (void)state;
    const struct map_placement good = set_of(1, NODE(2) | NODE(3) | NODE(4));
    struct map_placement bad[] = {good, good, good, good, set_of(1, NODE(2))};
    bad[0].replica[1].state = REPLICA_FULL;      /* two primaries */
    bad[1].replica[0].state = REPLICA_FOLLOWING; /* no primary */
    bad[2].replica[0].member = false;            /* a primary outside the set */
    bad[3].majority.active = false;              /* members before the conversion */
    struct map *m = sent(&good);
    assert_non_null(m);
    map_free(m);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_null(sent(&bad[i]));
}

static void the_mode_is_reached_when_the_members_are_those_of_the_file(void **state)
{
    (void)state;
    const struct map_placement good = set_of(2, NODE(1) | NODE(3) | NODE(4));
    struct map_placement changing[] = {good, good, good, good, good};
    changing[0].majority.wanted = false;
    changing[1].majority.paused = true;
    changing[2].replica[3].going = true;
    changing[3].replica[3].follows = true;
    changing[4].replica[3].member = false;
    assert_true(map_mode_is_reached(&good));
    assert_int_equal(map_primary(&good)->node, 2);
    assert_int_equal(map_members(&changing[4]), 3);
    for (size_t i = 0; i < sizeof changing / sizeof *changing; i++)
        assert_false(map_mode_is_reached(&changing[i]));
}

static bool is_not_first(const void *arg, const struct map_replica *r)
{
    (void)arg;
    return r->node != 1;
}

static void standbys_replace_a_restored_primary_only_if_one_is_complete(void **state)
{
    (void)state;
    struct map_placement p = set_of(1, NODE(2) | NODE(3));
    const uint32_t second = 1u << 1, third = 1u << 2;
    assert_true(rollback_has_intact_copy(&p, second, is_not_first, NULL));
    assert_false(rollback_has_intact_copy(&p, second | third, is_not_first, NULL));
    p.replica[1].state = REPLICA_COPYING;
    assert_true(rollback_has_intact_copy(&p, 0, is_not_first, NULL));
    assert_false(rollback_has_intact_copy(&p, third, is_not_first, NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(receipts_and_the_primary_must_be_a_majority),
        cmocka_unit_test(a_standby_that_copies_counts_but_a_follower_does_not),
        cmocka_unit_test(every_set_of_standbys_is_counted_separately),
        cmocka_unit_test(standbys_replace_a_restored_primary_only_if_one_is_complete),
        cmocka_unit_test(malformed_needs_are_refused),
        cmocka_unit_test(a_standing_is_read_whole_or_not_at_all),
        cmocka_unit_test(collected_commits_are_read_whole_or_not_at_all),
        cmocka_unit_test(commits_are_ordered_by_timestamp_and_then_by_txid),
        cmocka_unit_test(a_timestamp_that_sqlite_cannot_order_is_refused),
        cmocka_unit_test(a_map_keeps_every_field_of_a_majority_prefix),
        cmocka_unit_test(a_map_with_an_impossible_set_is_refused),
        cmocka_unit_test(the_mode_is_reached_when_the_members_are_those_of_the_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
