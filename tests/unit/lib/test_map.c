/* Maps and what coordinators say to decide one: bytes there and back, and every damage noticed or
 * harmless. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "lib/protocol/map_history.h"
#include "lib/base/prng.h"

static struct txid txid(uint64_t ms)
{
    return txid_make(1000 + ms, 0, ms);
}

static struct map *two_prefixes(void)
{
    struct map *m = map_new(2);
    m->number = 7;
    m->ceiling = 70;
    m->driver = 1;
    m->placement[0] =
        (struct map_placement){.replicas = 3,
                               .replica = {{4, .state = REPLICA_FULL},
                                           {5, .state = REPLICA_FULL},
                                           {6, .state = REPLICA_OUT, .since = 7, .ts = 60}}};
    m->placement[1] =
        (struct map_placement){.replicas = 1, .replica = {{4, .state = REPLICA_FULL}}};
    m->closed_at[6] = 7;
    m->listed = 2;
    m->list = xcalloc(2, sizeof *m->list);
    m->list[0] = (struct map_listed){
        {.txid = txid(1), .epoch = 6}, {OUTCOME_COMMITTED, 50, ASSENT_OK}, {2, {5, 6}}};
    m->list[1] = (struct map_listed){
        {.txid = txid(2), .epoch = 6}, {OUTCOME_ABORTED, 0, ASSENT_RECOVERED}, {0}};
    return m;
}

static void a_map_comes_back_as_it_was(void **state)
{
    (void)state;
    struct map *m = two_prefixes();
    struct blob *body = map_encode(m, true);
    struct map *again = map_decode(blob_bytes(body));
    assert_non_null(again);
    assert_int_equal(again->number, 7);
    assert_int_equal(again->ceiling, 70);
    assert_int_equal(again->placement[0].replica[2].state, REPLICA_OUT);
    assert_int_equal(again->closed_at[6], 7);
    assert_int_equal(map_find(again, &m->list[0].head.txid)->outcome.commit_ts, 50);
    assert_int_equal(map_find(again, &m->list[1].head.txid)->outcome.kind, OUTCOME_ABORTED);
    struct txid other = txid(3);
    assert_null(map_find(again, &other));
    struct blob *same = map_encode(again, true);
    assert_true(bytes_equal(blob_bytes(body), blob_bytes(same)));
    struct blob *bare = map_encode(again, false);
    struct map *without = map_decode(blob_bytes(bare));
    assert_int_equal(without->listed, 0);
    blob_unref(body);
    blob_unref(same);
    blob_unref(bare);
    map_free(m);
    map_free(again);
    map_free(without);
}

static void a_map_closes_older_transactions_of_a_closed_node(void **state)
{
    (void)state;
    struct map *m = two_prefixes();
    struct tx_head old = {.txid = txid(1), .epoch = 6}, new = {.txid = txid(1), .epoch = 7};
    struct tx_head alone = {.txid = txid_make(1000, 6, 1), .epoch = 6};
    const struct participants with = {2, {5, 6}}, without = {2, {4, 5}}, unknown = {0};
    assert_true(map_closes(m, &old, &with));
    assert_true(map_closes(m, &old, &unknown));
    assert_false(map_closes(m, &old, &without));
    assert_false(map_closes(m, &new, &with));
    assert_false(map_closes(m, &new, &unknown));
    assert_false(map_closes(m, &alone, &with));
    map_free(m);
}

static void every_prefix_keeps_a_full_replica(void **state)
{
    (void)state;
    struct map *m = two_prefixes(), *next = map_copy(m);
    next->number = 8;
    assert_null(map_follow_fault(m, next));
    next->placement[0].replica[0].state = REPLICA_OUT;
    assert_null(map_follow_fault(m, next));
    next->placement[0].replica[1].state = REPLICA_OUT;
    assert_non_null(map_follow_fault(m, next));
    next->placement[0].replica[2].state = REPLICA_FULL; /* it was not full before */
    assert_non_null(map_follow_fault(m, next));
    next->placement[0].replica[1].state = REPLICA_FULL;
    assert_null(map_follow_fault(m, next));
    next->number = 9;
    assert_non_null(map_follow_fault(m, next));
    map_free(m);
    map_free(next);
}

static struct map_promise full_promise(void)
{
    struct map_promise p = {.number = 8,
                            .ballot = {3, 1, 1},
                            .promised = {2, 2, 1},
                            .lease_left_us = 900000,
                            .ceiling = 77,
                            .accepted_ballot = {1, 2, 1},
                            .accepted = two_prefixes(),
                            .n = 2,
                            .held = xcalloc(2, sizeof(struct map_held))};
    p.held[0].head.txid = txid(4);
    p.held[0].participants = (struct participants){2, {5, 6}};
    p.held[0].accepted = xcalloc(2, sizeof *p.held[0].accepted);
    p.held[0].accepted[1].vote = (struct vote){VOTE_PREPARED, 40, ASSENT_OK};
    p.held[1].head.txid = txid(5);
    p.held[1].forgotten = true;
    return p;
}

static void questions_and_promises_come_back_as_they_were(void **state)
{
    (void)state;
    struct map_named named[] = {{txid(1), 0}, {txid(2), 7}};
    struct map_ask ask = {.number = 8, .ballot = {3, 1, 1}, .lost = true, .n = 2, .named = named},
                   back;
    node_set_add(&ask.close, 1);
    node_set_add(&ask.close, NODES_MAX);
    struct blob *body = map_ask_encode(&ask);
    assert_true(map_ask_decode(blob_bytes(body), &back));
    assert_true(node_set_covers(&ask.close, &back.close) &&
                node_set_covers(&back.close, &ask.close));
    assert_true(back.lost && back.n == 2 && txid_equal(&back.named[1].txid, &named[1].txid) &&
                back.named[1].epoch == 7);
    map_ask_free(&back);
    blob_unref(body);

    struct map_promise p = full_promise(), q;
    body = map_promise_encode(&p);
    assert_true(map_promise_decode(blob_bytes(body), &q));
    assert_int_equal(q.held[0].accepted[1].vote.prepare_ts, 40);
    assert_true(q.held[1].forgotten);
    struct blob *same = map_promise_encode(&q);
    assert_true(bytes_equal(blob_bytes(body), blob_bytes(same)));
    blob_unref(body);
    blob_unref(same);
    map_promise_free(&p);
    map_promise_free(&q);
}

/* Cut, or with other bytes in it: refused, or read without harm (under the sanitizers). */
static void damaged_bytes_do_no_harm(void **state)
{
    (void)state;
    struct map_promise p = full_promise(), q;
    struct blob *body = map_promise_encode(&p);
    struct prng prng;
    prng_seed(&prng, 1);
    for (uint32_t len = 0; len < body->len; len++)
        assert_false(map_promise_decode(bytes_of(body->data, len), &q));
    for (int i = 0; i < 20000; i++) {
        struct blob *bad = blob_new(blob_bytes(body));
        for (uint64_t k = prng_below(&prng, 4); k < 4; k++)
            bad->data[prng_below(&prng, bad->len)] = (uint8_t)prng_u64(&prng);
        if (map_promise_decode(blob_bytes(bad), &q))
            map_promise_free(&q);
        map_free(map_decode(blob_bytes(bad)));
        blob_unref(bad);
    }
    blob_unref(body);
    map_promise_free(&p);
}

static void the_history_of_a_map_has_its_last_changes(void **state)
{
    (void)state;
    struct map *m = two_prefixes();
    struct map_change change = {.cause = MAP_ORDERED, .by = {"app"}}, read;
    char text[32];
    for (change.number = 2; change.number < 2000; change.number++) {
        struct blob *before = m->history;
        change.text = bytes_of(text, (size_t)snprintf(text, sizeof text, "of %u", change.number));
        change.made_ms = change.number * UINT64_C(1000);
        m->history = map_history_add(before, &change);
        blob_unref(before);
        assert_true(m->history->len <= MAP_HISTORY_BYTES_MAX);
    }
    struct blob *body = map_encode(m, true);
    struct map *again = map_decode(blob_bytes(body));
    struct reader r = reader_of(blob_bytes(again->history));
    uint32_t n = 0, last = 0;
    while (map_history_next(&r, &read)) {
        assert_true(last == 0 || read.number == last + 1);
        last = read.number;
        n++;
    }
    assert_int_equal(last, 1999);
    assert_in_range(n, 500, 1500);
    assert_true(read.made_ms == 1999000 && read.cause == MAP_ORDERED);
    assert_string_equal(read.by.text, "app");
    assert_true(bytes_equal(read.text, bytes_of_text("of 1999")));
    m->history->data[12] = 99; /* a cause that there is not */
    struct blob *bad = map_encode(m, true);
    assert_null(map_decode(blob_bytes(bad)));
    blob_unref(bad);
    blob_unref(body);
    map_free(again);
    map_free(m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_map_comes_back_as_it_was),
        cmocka_unit_test(a_map_closes_older_transactions_of_a_closed_node),
        cmocka_unit_test(every_prefix_keeps_a_full_replica),
        cmocka_unit_test(questions_and_promises_come_back_as_they_were),
        cmocka_unit_test(damaged_bytes_do_no_harm),
        cmocka_unit_test(the_history_of_a_map_has_its_last_changes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
