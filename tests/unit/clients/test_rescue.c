/* What may be forced by what nodes say; how they answer; the map of a rescue, and who takes it. */
#include "tests/unit/clients/night_fixture.h"

#include "lib/cluster/plan.h"
#include "lib/protocol/evidence.h"
#include "lib/protocol/inquest.h"

static const struct outcome committed = {OUTCOME_COMMITTED, 50, ASSENT_OK},
                            aborted = {OUTCOME_ABORTED, 0, ASSENT_RECOVERED};

static struct testimony said[3]; /* by c1, p1 and p2 */
static struct evidence e;
static struct effects effects;

/* Both participants are in doubt; c1 knows nothing. */
static int setup(void **state)
{
    (void)state;
    said[0] = (struct testimony){.node = C1, .role = ROLE_COORDINATOR};
    for (int i = 0; i < 2; i++) {
        said[1 + i] = (struct testimony){
            .node = (node_id)(P1 + i),
            .role = ROLE_PARTICIPANT,
            .account = {.state = DOUBT_PREPARED, .head.epoch = 1, .participants = {2, {P1, P2}}}};
        said[1 + i].account.prepare_ts[i] = 10 + 10 * (hlc_ts)i;
    }
    effects_init(&effects);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    evidence_free(&e);
    effects_free(&effects);
    return 0;
}

/* Of the first n. */
static void assert_weighs(size_t n, node_id against_commit, node_id against_abort,
                          enum outcome_kind advice)
{
    evidence_free(&e);
    evidence_weigh(&e, &(struct txid){{0}}, said, n, 3);
    assert_int_equal(evidence_against(&e, OUTCOME_COMMITTED), against_commit);
    assert_int_equal(evidence_against(&e, OUTCOME_ABORTED), against_abort);
    assert_int_equal(evidence_advice(&e), advice);
}

static void votes_give_the_commit_that_coordinators_would(void **state)
{
    (void)state;
    assert_weighs(3, 0, 0, OUTCOME_COMMITTED);
    assert_int_equal(e.commit_ts, 20);
    assert_weighs(2, 0, 0, OUTCOME_NONE);
    assert_string_equal(evidence_part_word(&e.part[1]), "unknown");
    said[0].account = said[2].account; /* an acceptor has the vote of the one that is away */
    said[0].account.state = DOUBT_UNDER_WAY;
    assert_weighs(2, 0, 0, OUTCOME_COMMITTED);
    assert_int_equal(e.commit_ts, 20);
    assert_int_equal(e.in_doubt, 1);
}

static void an_outcome_anywhere_forbids_the_opposite(void **state)
{
    for (int i = 0; i < 3; i++) {
        setup(state);
        said[i].account = (struct doubt_account){.state = DOUBT_DECIDED, .outcome = committed};
        assert_weighs(3, 0, said[i].node, OUTCOME_COMMITTED);
        assert_int_equal(e.commit_ts, committed.commit_ts);
        said[i].account.outcome = aborted;
        assert_weighs(3, said[i].node, 0, OUTCOME_ABORTED);
    }
    said[0].account = (struct doubt_account){.state = DOUBT_DECIDED, .outcome = committed};
    assert_weighs(3, 0, 0, OUTCOME_NONE);
    assert_true(evidence_is_mixed(&e));
}

static void knowing_nothing_forbids_a_commit_unless_it_may_be_forgotten(void **state)
{
    (void)state;
    said[2].account = (struct doubt_account){.state = DOUBT_UNHEARD};
    assert_weighs(3, P2, 0, OUTCOME_ABORTED);
    said[2].account.state = DOUBT_FORGOTTEN;
    assert_weighs(3, 0, 0, OUTCOME_NONE);
}

static void a_forced_commit_that_a_participant_never_prepared_is_mixed(void **state)
{
    (void)state;
    said[1].account.state = DOUBT_DECIDED;
    said[1].account.outcome = committed;
    said[2].account = (struct doubt_account){.state = DOUBT_UNHEARD};
    assert_weighs(3, 0, P1, OUTCOME_COMMITTED); /* P2 may have answered before it prepared. */
    said[1].account.is_forced = true;
    assert_weighs(3, 0, 0, OUTCOME_NONE);
    assert_true(evidence_is_mixed(&e));
}

static void what_is_older_than_the_retention_and_a_coordinator_is_stranded(void **state)
{
    (void)state;
    struct map *map = map_new(0);
    said[2].head.majority = true;
    assert_weighs(3, 0, 0, OUTCOME_COMMITTED);
    evidence_date(&e, map, UINT64_MAX);
    map->born[map->borns++] = (struct map_born){.node = 1, .at = e.head.epoch + 1};
    evidence_date(&e, map, 0);
    assert_true(evidence_is_decidable(&e));
    evidence_date(&e, map, UINT64_MAX);
    assert_false(evidence_is_decidable(&e));
    map_free(map);
}

static void a_majority_that_anybody_hears_decides_but_not_over_a_rescue(void **state)
{
    (void)state;
    assert_weighs(3, 0, 0, OUTCOME_COMMITTED);
    assert_false(evidence_is_decidable(&e));
    said[2].head.majority = true;
    assert_weighs(3, 0, 0, OUTCOME_COMMITTED);
    assert_true(evidence_is_decidable(&e));
    said[0].head.map = MAP_ERA + 3;
    assert_weighs(3, 0, 0, OUTCOME_COMMITTED);
    assert_false(evidence_is_decidable(&e));
}

/* ---- answering ---- */

/* The last one sent; ASSENT_NOT_SENT: none. */
static struct msg_doubts answer(void)
{
    struct msg_doubts last = {.status = ASSENT_NOT_SENT};
    const struct effect *effect;
    TAILQ_FOREACH (effect, &effects, link)
        if (effect->kind == EFFECT_SEND)
            last = effect->msg->doubts;
    return last;
}

static bool second_is_in_memory(void *arg, const struct txid *txid, struct doubt_account *out)
{
    (void)arg;
    *out = said[1].account;
    return txid_ms(txid) == 2;
}

static void ask(struct inquests *all, struct bytes named)
{
    struct event ev = {.msg = msg_new(MSG_DOUBT_ASK, NULL)};
    ev.msg->doubt_ask.body = doubt_ask_encode(&(struct doubt_ask){.named = named});
    inquest_ask(all, &ev, &(struct inquest_witness){.account = second_is_in_memory}, &effects);
    msg_unref(ev.msg);
}

static void an_answer_waits_for_the_disk_and_few_may_wait(void **state)
{
    const struct txid id[] = {txid_make(1, 0, 0), txid_make(2, 0, 0), txid_make(3, 0, 0)};
    const enum doubt_state wanted[] = {DOUBT_DECIDED, DOUBT_PREPARED, DOUBT_FORGOTTEN};
    struct inquests all = {0};
    struct testimony t;
    (void)state;
    ask(&all, bytes_of(id, sizeof id));
    inquest_loaded(&all, &id[0], committed, true, &effects);
    inquest_loaded(&all, &id[1], aborted, false, &effects); /* somebody else's lookup */
    assert_int_equal(answer().status, ASSENT_NOT_SENT);
    inquest_loaded(&all, &id[2], (struct outcome){0}, true, &effects);
    struct reader r = reader_of(blob_bytes(answer().body));
    doubt_head_read(&r, &t.head);
    for (int i = 0; i < 3; i++) {
        doubt_account_read(&r, &t.account);
        assert_int_equal(t.account.state, wanted[i]);
    }
    assert_true(reader_done(&r));
    ask(&all, bytes_of(id, sizeof id - 1));
    assert_int_equal(answer().status, ASSENT_MALFORMED);
    for (int i = 0; i < 9; i++)
        ask(&all, bytes_of(id, sizeof id));
    assert_int_equal(answer().status, ASSENT_OVERLOADED);
    inquests_free(&all);
}

static void list_a_page_and_one(void *arg, const struct doubt_ask *question, struct writer *txids)
{
    (void)arg, (void)question;
    for (uint32_t ms = DOUBTS_MAX + 1; ms > 0; ms--) {
        const struct txid id = txid_make(ms, 0, 0);
        writer_raw(txids, id.b, TXID_BYTES);
    }
}

static void a_list_continues_after_the_named_transaction(void **state)
{
    struct txid last = {0};
    (void)state;
    for (int page = 0; page < 2; page++) {
        struct event ev = {.msg = msg_new(MSG_DOUBT_ASK, NULL)};
        struct doubt_head head;
        ev.msg->doubt_ask.body = doubt_ask_encode(
            &(struct doubt_ask){DOUBT_OPEN, DOUBTS_MAX, 0, bytes_of(last.b, TXID_BYTES)});
        inquest_ask(&(struct inquests){0}, &ev,
                    &(struct inquest_witness){.list = list_a_page_and_one}, &effects);
        msg_unref(ev.msg);
        struct reader r = reader_of(blob_bytes(answer().body));
        doubt_head_read(&r, &head);
        assert_int_equal(head.more, page == 0);
        assert_int_equal(r.rest.len / TXID_BYTES, page == 0 ? DOUBTS_MAX : 1);
        while (r.rest.len > 0)
            reader_raw(&r, last.b, TXID_BYTES);
    }
    assert_int_equal(txid_ms(&last), DOUBTS_MAX + 1);
}

/* ---- rescues ---- */

static char why[DETAIL_BYTES_MAX];

static struct map *rescue(uint32_t from, int lost, const char *holders, uint64_t ms)
{
    struct cluster *now = cluster_with(0, "p1, p2"), *next = cluster_with(lost, holders);
    struct map *map = cluster_map(now);
    map->number = from;
    map->placement[0].replica[1].state = REPLICA_OUT;
    struct map *m = cluster_plan_rescue(now, map, next, NULL, ms, why, sizeof why);
    if (m != NULL)
        m->text = blob_new(bytes_of_text("the file"));
    map_free(map);
    cluster_free(now);
    cluster_free(next);
    return m;
}

static void a_rescue_closes_all_and_leaves_replicas_as_they_are(void **state)
{
    struct map *m = rescue(MAP_ERA + 7, 2, "p1, p2", 1000);
    (void)state;
    if (m == NULL)
        abort();
    assert_int_equal(m->number, 2 * MAP_ERA);
    assert_true(map_is_rescue(m));
    assert_int_equal(m->driver, C3);
    assert_int_equal(m->borns, 2);
    assert_true(m->born[0].at == m->number && m->born[1].ms == 1000);
    assert_int_equal(m->placement[0].replica[1].state, REPLICA_OUT);
    /* under a map that only the lost ones had */
    assert_true(
        map_closes(m, &(struct tx_head){.epoch = MAP_ERA + 9}, &said[1].account.participants));
    map_free(m);
}

static void a_rescue_replaces_a_majority_and_does_no_more(void **state)
{
    (void)state;
    assert_null(rescue(1, 1, "p1, p2", 1000));
    assert_non_null(strstr(why, "1 of 3 coordinators"));
    assert_null(rescue(1, 2, "p1", 1000));
    assert_non_null(strstr(why, "nodes or prefixes"));
}

/* ASSENT_NOT_SENT: the node takes it. */
static assent_status offer(const struct map *m, const struct map *now, bool majority)
{
    struct event ev = {.msg = msg_new(MSG_RESCUE, NULL)};
    effects_free(&effects);
    ev.msg->doubt_ask.body = m == NULL ? NULL : map_encode(m, true);
    struct map *taken = inquest_rescue(&ev, now, majority, &effects);
    assert_int_equal(taken != NULL, answer().status == ASSENT_NOT_SENT);
    map_free(taken);
    msg_unref(ev.msg);
    return answer().status;
}

static void a_node_takes_one_rescue_and_none_beside_a_majority(void **state)
{
    struct map *first = map_new(0), *m = rescue(1, 2, "p1, p2", 1000),
               *other = rescue(1, 2, "p1, p2", 1001);
    (void)state;
    assert_int_equal(offer(m, first, false), ASSENT_NOT_SENT);
    assert_int_equal(offer(m, first, true), ASSENT_INVALID);
    assert_int_equal(offer(NULL, first, false), ASSENT_MALFORMED);
    assert_int_equal(offer(m, m, true), ASSENT_OK);
    assert_int_equal(offer(other, m, false), ASSENT_MAP_CHANGED);
    map_free(first);
    map_free(m);
    map_free(other);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(votes_give_the_commit_that_coordinators_would),
        TEST(an_outcome_anywhere_forbids_the_opposite),
        TEST(knowing_nothing_forbids_a_commit_unless_it_may_be_forgotten),
        TEST(a_forced_commit_that_a_participant_never_prepared_is_mixed),
        TEST(what_is_older_than_the_retention_and_a_coordinator_is_stranded),
        TEST(a_majority_that_anybody_hears_decides_but_not_over_a_rescue),
        TEST(a_list_continues_after_the_named_transaction),
        TEST(an_answer_waits_for_the_disk_and_few_may_wait),
        TEST(a_rescue_closes_all_and_leaves_replicas_as_they_are),
        TEST(a_rescue_replaces_a_majority_and_does_no_more),
        TEST(a_node_takes_one_rescue_and_none_beside_a_majority),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
