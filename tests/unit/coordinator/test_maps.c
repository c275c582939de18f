/* The map at a coordinator: what it has promised, accepted and learnt of the next one is the same
 * after a restart between any two records, and maps that it missed come one after the other.
 *
 * Coordinator 1 is tested, 2 and 3 drive; participants 11 and 12 hold the one prefix. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "lib/protocol/rollback.h"
#include "lib/protocol/map.h"
#include "coordinator/core/core.h"

#define SECOND  UINT64_C(1000000)
#define BASE_MS UINT64_C(1700000000000)
#define P1      11
#define P2      12
#define STANDBY 14
#define RECORDS 8

#define MAP_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static struct {
    struct coordinator *c;
    struct effects effects;
    struct record disk[RECORDS];
    int records;
    uint64_t passed_ms;
    uint32_t lease_ms;
    int coordinators; /* 3 or 5 */
    bool has_standby;
    const struct coordinator_files *files;
} r;

static const struct ballot low = {4, 3, 1}, first = {5, 2, 1}, higher = {6, 2, 1}, last = {7, 3, 1};

/* Map n; from 2 on P1 is out. */
static struct map *map_of(uint32_t number)
{
    struct map *m = map_new(1);
    m->number = number;
    m->ceiling = hlc_from_ms(BASE_MS + number);
    m->driver = 2;
    m->made_ms = BASE_MS;
    m->closed_at[P1] = number == 1 ? 0 : 2;
    m->placement[0] =
        (struct map_placement){.replicas = 2,
                               .replica = {{P1, .state = number == 1 ? REPLICA_FULL : REPLICA_OUT},
                                           {P2, .state = REPLICA_FULL}}};
    return m;
}

static void step(struct event *e)
{
    e->now_us = SECOND + r.passed_ms * 1000;
    e->wall_ms = BASE_MS + r.passed_ms;
    coordinator_step(r.c, e, &r.effects);
}

static void stop_node(void)
{
    effects_free(&r.effects);
    coordinator_free(r.c);
    r.c = NULL;
}

/* With all that is on the disk. */
static void start(void)
{
    static const node_id participant[] = {P1, P2, STANDBY};
    struct map *map = map_of(1);
    const struct coordinator_config config = {.self = 1,
                                              .incarnation = 1,
                                              .epoch = 1,
                                              .coordinators = r.coordinators,
                                              .coordinator = {1, 2, 3, 4, 5},
                                              .participants = r.has_standby ? 3 : 2,
                                              .participant = participant,
                                              .retention_ms = 3600000,
                                              .txid_skew_ms = 300000,
                                              .clock_ahead_ms = 5000,
                                              .lease_ms = r.lease_ms,
                                              .map = map,
                                              .files = r.files,
                                              .seed = 1};
    r.c = coordinator_new(&config);
    map_free(map);
    effects_init(&r.effects);
    for (int i = 0; i < r.records; i++)
        assert_true(coordinator_restore(r.c, &r.disk[i]));
    coordinator_start(r.c, SECOND + r.passed_ms * 1000, BASE_MS + r.passed_ms, &r.effects);
    for (node_id node = 2; node <= 3; node++) {
        struct event up = {.kind = EVENT_PEER_UP, .peer = {.node = node, .incarnation = 1}};
        step(&up);
    }
    effects_free(&r.effects);
    effects_init(&r.effects);
}

static void restart(void)
{
    stop_node();
    start();
}

static int setup(void **state)
{
    (void)state;
    r.coordinators = 3;
    r.has_standby = false;
    r.files = NULL;
    r.lease_ms = 1200;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    stop_node();
    while (r.records > 0)
        blob_unref(r.disk[--r.records].body);
    r.passed_ms = 0;
    return 0;
}

static void receive(node_id from, struct msg *m)
{
    struct event e = {.kind = EVENT_MESSAGE, .from = addr_node(from), .msg = m};
    effects_free(&r.effects);
    effects_init(&r.effects);
    step(&e);
    msg_unref(m);
}

static void ask(uint32_t number, struct ballot ballot)
{
    struct map_ask a = {.number = number, .ballot = ballot};
    struct msg *m = msg_new(MSG_MAP_ASK, NULL);
    node_set_add(&a.close, P1);
    m->map.body = map_ask_encode(&a);
    receive(ballot.node, m);
}

static void tell(enum msg_type type, uint32_t number, struct ballot ballot)
{
    struct map *map = map_of(number);
    struct msg *m = msg_new(type, NULL);
    m->map.ballot = ballot;
    m->map.body = map_encode(map, true);
    map_free(map);
    receive(2, m);
}

/* Takes over `map`. */
static void tell_chosen(struct map *map)
{
    struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
    m->map.body = map_encode(map, true);
    map_free(map);
    receive(2, m);
}

/* What is sent at once, or only when a record is durable. */
static const struct msg *sent(enum msg_type type)
{
    const struct effect *effect;
    TAILQ_FOREACH (effect, &r.effects, link)
        if (effect->kind == EFFECT_SEND && effect->msg->type == type)
            return effect->msg;
    return NULL;
}

static const struct msg *must_send(enum msg_type type)
{
    const struct msg *m = sent(type);
    if (m == NULL) {
        fail_msg("no %s", msg_name(type));
        abort(); /* the compiler does not know that it does not come here */
    }
    return m;
}

/* The one record of this kind becomes durable. */
static void store(enum record_kind kind)
{
    struct effects before;
    struct effect *effect;
    int n = 0;
    effects_init(&before);
    TAILQ_CONCAT(&before, &r.effects, link);
    TAILQ_FOREACH (effect, &before, link) {
        if (effect->kind != EFFECT_PERSIST || effect->record.kind != kind)
            continue;
        assert_true(r.records < RECORDS);
        r.disk[r.records] = effect->record;
        blob_ref(r.disk[r.records++].body);
        TAILQ_CONCAT(&r.effects, &effect->then, link);
        struct event e = {
            .kind = EVENT_STORED,
            .stored = {.kind = kind, .txid = effect->record.txid, .ballot = effect->ballot}};
        step(&e);
        n++;
    }
    effects_free(&before);
    assert_int_equal(n, 1);
}

static struct map_promise promised(void)
{
    struct map_promise p;
    const struct msg *m = must_send(MSG_MAP_PROMISE);
    assert_true(map_promise_decode(blob_bytes(m->map.body), &p));
    return p;
}

static void a_restart_forgets_neither_promise_nor_acceptance_nor_map(void **state)
{
    (void)state;
    start();
    ask(2, first);
    assert_null(sent(MSG_MAP_PROMISE));
    store(RECORD_MAP_PROMISE);
    struct map_promise p = promised();
    assert_true(!p.refused && p.accepted == NULL && ballot_equal(p.ballot, first));
    map_promise_free(&p);

    restart();
    ask(2, low);
    p = promised();
    assert_true(p.refused && ballot_equal(p.promised, first));
    map_promise_free(&p);
    tell(MSG_MAP_PROPOSE, 2, higher);
    assert_null(sent(MSG_MAP_ACCEPTED));
    store(RECORD_MAP_ACCEPT);
    assert_non_null(sent(MSG_MAP_ACCEPTED));

    restart();
    ask(2, first);
    p = promised();
    assert_true(p.refused && ballot_equal(p.promised, higher));
    map_promise_free(&p);
    ask(2, last);
    store(RECORD_MAP_PROMISE);
    p = promised();
    assert_true(!p.refused && ballot_equal(p.accepted_ballot, higher));
    assert_int_equal(p.accepted->placement[0].replica[0].state, REPLICA_OUT);
    map_promise_free(&p);
    tell(MSG_MAP_CHOSEN, 2, first);
    assert_int_equal(coordinator_map(r.c)->number, 1);
    store(RECORD_MAP_CHOSEN);
    assert_int_equal(coordinator_map(r.c)->number, 2);

    restart();
    assert_int_equal(coordinator_map(r.c)->number, 2);
    ask(2, last); /* by one that has missed it */
    assert_null(sent(MSG_MAP_PROMISE));
    assert_non_null(sent(MSG_MAP_CHOSEN));
    ask(3, low); /* ballots begin anew with each map */
    store(RECORD_MAP_PROMISE);
    p = promised();
    assert_true(!p.refused && p.accepted == NULL);
    map_promise_free(&p);
}

/* P2's vote in a transaction of both. */
static void vote(uint64_t number)
{
    struct tx_head head = {
        .txid = txid_make(BASE_MS, 0, number), .home = {2, 1}, .epoch = 1, .set_hash = 0};
    struct msg *m = msg_new(MSG_VOTE, &head);
    m->vote.participants = (struct participants){2, {P1, P2}};
    m->vote.vote = (struct vote){VOTE_PREPARED, hlc_from_ms(BASE_MS), ASSENT_OK};
    receive(P2, m);
}

static bool writes(enum record_kind kind)
{
    const struct effect *effect;
    TAILQ_FOREACH (effect, &r.effects, link)
        if (effect->kind == EFFECT_PERSIST && effect->record.kind == kind)
            return true;
    return false;
}

static void who_has_promised_accepts_no_vote_that_the_map_closes(void **state)
{
    (void)state;
    start();
    vote(1);
    assert_true(writes(RECORD_ACCEPT));
    ask(2, first);
    store(RECORD_MAP_PROMISE);
    vote(2);
    assert_false(writes(RECORD_ACCEPT));
    restart();
    vote(3);
    assert_false(writes(RECORD_ACCEPT));
}

static void who_writes_a_map_with_other_coordinators_accepts_nothing_behind_it(void **state)
{
    (void)state;
    struct map *map = map_of(2);
    map->set = (struct map_set){2, BASE_MS, 2};
    start();
    tell_chosen(map);
    vote(1);
    assert_false(writes(RECORD_ACCEPT));
}

static void propose(uint64_t number, uint32_t epoch)
{
    struct tx_head head = {.txid = txid_make(BASE_MS, 0, number), .home = {2, 1}, .epoch = epoch};
    struct msg *m = msg_new(MSG_PROPOSE, &head);
    m->propose.ballot = first;
    m->propose.participants = (struct participants){2, {P1, P2}};
    for (int i = 0; i < 2; i++)
        m->propose.votes[i] = (struct vote){VOTE_PREPARED, hlc_from_ms(BASE_MS), ASSENT_OK};
    receive(2, m);
}

static void a_proposal_is_not_accepted_if_a_map_has_closed_its_participants(void **state)
{
    (void)state;
    start();
    tell_chosen(map_of(2));
    store(RECORD_MAP_CHOSEN);
    propose(1, 1);
    assert_false(writes(RECORD_ACCEPT));
    propose(2, 2);
    assert_true(writes(RECORD_ACCEPT));
}

static void who_has_missed_two_maps_gets_both(void **state)
{
    (void)state;
    start();
    tell(MSG_MAP_CHOSEN, 3, first);
    assert_int_equal(must_send(MSG_MAP_GET)->map_get.number, 2);
    tell(MSG_MAP_CHOSEN, 2, first);
    struct effects waiting; /* the next one comes before this one is durable */
    effects_init(&waiting);
    TAILQ_CONCAT(&waiting, &r.effects, link);
    tell(MSG_MAP_CHOSEN, 3, first);
    TAILQ_CONCAT(&r.effects, &waiting, link);
    store(RECORD_MAP_CHOSEN);
    assert_int_equal(coordinator_map(r.c)->number, 2);
    assert_int_equal(must_send(MSG_MAP_GET)->map_get.number, 3);
    tell(MSG_MAP_CHOSEN, 3, first);
    store(RECORD_MAP_CHOSEN);
    assert_int_equal(coordinator_map(r.c)->number, 3);
    restart();
    assert_int_equal(coordinator_map(r.c)->number, 3);
}

/* Either sender may have been removed from the cluster by the time that map 2 is durable. */
static void missed_maps_are_requested_from_every_sender(void **state)
{
    (void)state;
    start();
    tell(MSG_MAP_CHOSEN, 2, first);
    struct effects waiting;
    effects_init(&waiting);
    TAILQ_CONCAT(&waiting, &r.effects, link);
    struct map *later = map_of(3);
    for (node_id from = 2; from <= 3; from++) {
        struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
        m->map.body = map_encode(later, true);
        receive(from, m);
    }
    map_free(later);
    TAILQ_CONCAT(&r.effects, &waiting, link);
    store(RECORD_MAP_CHOSEN);

    struct node_set asked = {0};
    const struct effect *effect;
    TAILQ_FOREACH (effect, &r.effects, link)
        if (effect->kind == EFFECT_SEND && effect->msg->type == MSG_MAP_GET)
            node_set_add(&asked, effect->to.node);
    assert_true(node_set_has(&asked, 2));
    assert_true(node_set_has(&asked, 3));
}

static struct msg *promise_of_votes(const struct tx_head *head, struct ballot ballot)
{
    struct msg *m = msg_new(MSG_PROMISE, head);
    m->promise.ballot = ballot;
    m->promise.participants = (struct participants){2, {P1, P2}};
    for (int i = 0; i < 2; i++)
        m->promise.accepted[i].vote = (struct vote){VOTE_PREPARED, hlc_from_ms(BASE_MS), ASSENT_OK};
    return m;
}

/* A program asks that knows the cluster file only: map 1. The transaction began under map 2, which
 * has not closed it: two who know nothing of it and two of its votes are no abort. */
static void who_asks_for_an_outcome_does_not_say_under_which_map_it_began(void **state)
{
    (void)state;
    r.coordinators = 5;
    start();
    tell(MSG_MAP_CHOSEN, 2, first);
    store(RECORD_MAP_CHOSEN);
    struct tx_head head = {.txid = txid_make(BASE_MS, 0, 1), .epoch = 1};
    receive(0, msg_new(MSG_OUTCOME, &head));
    for (node_id node = 2; node <= 3; node++) { /* nobody leads it */
        const struct tx_head unknown = {.txid = head.txid};
        struct msg *m = msg_new(MSG_RESULT, &unknown);
        m->result.status = ASSENT_UNKNOWN;
        receive(node, m);
    }
    head.home = (struct home){4, 1};
    struct ballot ballot = must_send(MSG_PROMISE_ASK)->promise_ask.ballot;
    store(RECORD_PROMISE);
    head.epoch = 2;
    receive(2, promise_of_votes(&head, ballot));
    assert_null(sent(MSG_PROPOSE));
    receive(3, promise_of_votes(&head, ballot));
    assert_false(must_send(MSG_PROPOSE)->propose.whole_abort);
}

/* ---- what a map has decided ---- */

static const struct participants both = {2, {P1, P2}};

static struct tx_head head_of(uint64_t number)
{
    return (struct tx_head){.txid = txid_make(BASE_MS, 0, number), .home = {2, 1}, .epoch = 1};
}

/* Map 2, which lists transaction 1 as committed. */
static void learn_list(node_id driver)
{
    struct map *map = map_of(2);
    struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
    map->driver = driver;
    map->listed = 1;
    map->list = xcalloc(1, sizeof *map->list);
    map->list[0] =
        (struct map_listed){head_of(1), {OUTCOME_COMMITTED, hlc_from_ms(BASE_MS), 0}, both};
    m->map.body = map_encode(map, true);
    map_free(map);
    receive(2, m);
    store(RECORD_MAP_CHOSEN);
}

static void vote_of(node_id participant, uint64_t number)
{
    struct tx_head head = head_of(number);
    struct msg *m = msg_new(MSG_VOTE, &head);
    m->vote.participants = both;
    m->vote.vote = (struct vote){VOTE_PREPARED, hlc_from_ms(BASE_MS), ASSENT_OK};
    receive(participant, m);
}

/* Map 3, which closes P2, as coordinator 3 wants it; it names one transaction. */
static struct map_promise promise_three(uint64_t named)
{
    struct map_named asked = {head_of(named).txid, 1};
    struct map_ask a = {.number = 3, .ballot = last, .named = &asked, .n = 1};
    struct msg *m = msg_new(MSG_MAP_ASK, NULL);
    node_set_add(&a.close, P2);
    m->map.body = map_ask_encode(&a);
    receive(3, m);
    store(RECORD_MAP_PROMISE);
    return promised();
}

/* This coordinator has missed the promises for map 2, and has all votes of a transaction that this
 * map closed and did not list: who was in doubt has been told to abort. */
static void what_a_map_has_closed_is_not_committed_by_the_next_one(void **state)
{
    (void)state;
    start();
    vote_of(P1, 1);
    vote_of(P2, 1);
    tell(MSG_MAP_CHOSEN, 2, first);
    store(RECORD_MAP_CHOSEN);
    struct map_promise p = promise_three(1);
    for (uint32_t i = 0; i < p.n; i++) {
        assert_int_equal(p.held[i].participants.n, 0);
        assert_int_equal(p.held[i].head.epoch, 0);
        assert_int_equal(p.held[i].outcome.kind, OUTCOME_NONE);
    }
    assert_int_equal(p.n, 1); /* the answer about the one that was named */
    map_promise_free(&p);
}

static void who_comes_back_gets_the_map_before_all_that_goes_by_it(void **state)
{
    (void)state;
    start();
    learn_list(1);
    struct event up = {.kind = EVENT_PEER_UP, .peer = {.node = P2, .incarnation = 1}};
    effects_free(&r.effects);
    effects_init(&r.effects);
    step(&up);
    const struct effect *first_sent = TAILQ_FIRST(&r.effects);
    assert_true(first_sent->kind == EFFECT_SEND && first_sent->msg->type == MSG_MAP_CHOSEN);
    assert_non_null(sent(MSG_DECIDE));
}

/* As the store does it: notes take the place of older ones, and W deletes old maps but the last. */
static void keep_record(const struct record *record)
{
    int i = 0;
    while (i < r.records &&
           (r.disk[i].kind != record->kind || !txid_equal(&r.disk[i].txid, &record->txid)))
        i++;
    assert_true(i < RECORDS);
    if (i < r.records)
        blob_unref(r.disk[i].body);
    else
        r.records++;
    r.disk[i] = *record;
    if (record->body != NULL)
        blob_ref(record->body);
}

static void prune(hlc_ts watermark)
{
    uint32_t newest = coordinator_map(r.c)->number;
    for (int i = 0; i < r.records; i++) {
        struct record *old = &r.disk[i];
        if (old->kind != RECORD_MAP_CHOSEN || old->ts >= watermark ||
            record_id_number(&old->txid) == newest)
            continue;
        blob_unref(old->body);
        r.disk[i--] = r.disk[--r.records];
    }
}

static void store_all(void)
{
    struct effects before;
    struct effect *effect;
    effects_init(&before);
    TAILQ_CONCAT(&before, &r.effects, link);
    TAILQ_FOREACH (effect, &before, link) {
        const struct record *record = &effect->record;
        if (effect->kind != EFFECT_PERSIST)
            continue;
        keep_record(record);
        if (record->kind == RECORD_WATERMARK)
            prune(record->ts);
        struct event e = {.kind = EVENT_STORED,
                          .stored = {.kind = record->kind, .txid = record->txid}};
        step(&e);
    }
    effects_free(&before);
}

static void pass_hours(int hours)
{
    for (int minute = 0; minute < 60 * hours; minute++) {
        r.passed_ms += 60000;
        for (node_id node = 2; node <= 3; node++) {
            struct event clock = {.kind = EVENT_PEER_CLOCK, .peer = {.node = node}};
            step(&clock);
        }
        store_all();
        effects_free(&r.effects);
        effects_init(&r.effects);
    }
}

static hlc_ts watermark_after_seconds(int seconds, bool silent)
{
    struct coordinator_stats stats;
    for (int i = 0; i < seconds; i++) {
        for (node_id node = 2; node <= 3; node++)
            step(&(struct event){.kind = EVENT_PEER_CLOCK,
                                 .peer = {.node = node, .silent = silent}});
        r.passed_ms += 1000;
        step(&(struct event){.kind = EVENT_TICK});
        store_all();
    }
    coordinator_stats(r.c, &stats);
    return stats.watermark;
}

static void who_is_cut_off_forgets_nothing_until_it_could_be_asked(void **state)
{
    (void)state;
    start();
    hlc_ts before = watermark_after_seconds(10, false);
    assert_int_equal(watermark_after_seconds(7200, true), before);
    assert_int_equal(watermark_after_seconds(3, false), before);
    assert_true(watermark_after_seconds(5, false) > before);
}

/* By a participant that has just come back. */
static void inquire(node_id from, uint64_t number)
{
    struct event up = {.kind = EVENT_PEER_UP, .peer = {.node = from, .incarnation = 1}};
    step(&up);
    const struct tx_head head = head_of(number);
    struct msg *m = msg_new(MSG_INQUIRE, &head);
    m->inquire.participants = both;
    receive(from, m);
    const struct effect *effect = TAILQ_FIRST(&r.effects);
    struct event none = {.kind = EVENT_LOADED, .loaded = {.txid = head.txid}};
    if (effect != NULL && effect->kind == EFFECT_LOOKUP)
        step(&none);
}

/* The home leads a transaction under map 1, which map 2 has closed. The client has map 2. */
static void a_recovery_uses_the_map_of_the_leader_and_not_of_the_client(void **state)
{
    (void)state;
    start();
    tell(MSG_MAP_CHOSEN, 2, first);
    store(RECORD_MAP_CHOSEN);
    struct tx_head of_client = head_of(1);
    of_client.epoch = 2;
    struct msg *m = msg_new(MSG_PROMISE_ASK, &of_client);
    m->promise_ask.ballot = low;
    receive(3, m);
    store(RECORD_PROMISE);

    const struct tx_head of_leader = head_of(1);
    m = msg_new(MSG_PROPOSE, &of_leader);
    m->propose.ballot = low;
    m->propose.participants = both;
    for (int i = 0; i < both.n; i++)
        m->propose.votes[i] = (struct vote){VOTE_PREPARED, hlc_from_ms(BASE_MS), ASSENT_OK};
    receive(3, m);
    assert_true(TAILQ_EMPTY(&r.effects)); /* It does not accept the commit. */
    inquire(P1, 1);
    assert_true(outcome_expired(&must_send(MSG_DECIDE)->decide.outcome));
}

static void all_have_committed(uint64_t number)
{
    for (node_id node = P1; node <= P2; node++) {
        const struct tx_head head = head_of(number);
        struct msg *m = msg_new(MSG_DECIDED, &head);
        m->decided.outcome = OUTCOME_COMMITTED;
        receive(node, m);
    }
}

static void a_promise_tells_the_outcome_of_what_has_finished(void **state)
{
    (void)state;
    struct coordinator_stats stats;
    start();
    learn_list(1);
    all_have_committed(1);
    store_all();
    coordinator_stats(r.c, &stats);
    assert_int_equal(stats.unsettled, 0);
    struct map_promise p = promise_three(1);
    assert_int_equal(p.n, 1);
    assert_int_equal(p.held[0].outcome.kind, OUTCOME_COMMITTED);
    map_promise_free(&p);
}

/* The second transaction may have an outcome on the disk, without which the map could commit it. */
static void a_promise_waits_for_the_lookup_of_each_named_transaction(void **state)
{
    (void)state;
    struct map_named named[] = {{head_of(1).txid, 1}, {head_of(2).txid, 1}};
    const struct map_ask a = {.number = 2, .ballot = last, .named = named, .n = 2};
    struct msg *m = msg_new(MSG_MAP_ASK, NULL);
    start();
    coordinator_restored_until(r.c, BASE_MS);
    m->map.body = map_ask_encode(&a);
    receive(3, m);
    for (int i = 0; i < 2; i++)
        step(&(struct event){.kind = EVENT_LOADED, .loaded = {.txid = named[0].txid}});
    assert_false(writes(RECORD_MAP_PROMISE));
    step(&(struct event){.kind = EVENT_LOADED, .loaded = {.txid = named[1].txid}});
    assert_true(writes(RECORD_MAP_PROMISE));
}

/* It has no other record of the transaction than the map. */
static void what_a_map_has_decided_is_known_until_all_have_settled(void **state)
{
    (void)state;
    start();
    learn_list(2);
    tell(MSG_MAP_CHOSEN, 3, first);
    store(RECORD_MAP_CHOSEN);
    pass_hours(4);
    inquire(P1, 1);
    assert_int_equal(must_send(MSG_DECIDE)->decide.outcome.kind, OUTCOME_COMMITTED);
    restart();
    inquire(P1, 1);
    assert_int_equal(must_send(MSG_DECIDE)->decide.outcome.kind, OUTCOME_COMMITTED);
    inquire(P1, 2); /* closed, and not listed */
    assert_true(outcome_expired(&must_send(MSG_DECIDE)->decide.outcome));

    all_have_committed(1);
    pass_hours(4);
    inquire(P1, 2); /* which list had it, if any, nobody knows here any more */
    assert_null(sent(MSG_DECIDE));
    assert_non_null(sent(MSG_OUTCOME));
}

static void ask_for_lease(node_id node)
{
    struct msg *m = msg_new(MSG_LEASE_ASK, NULL);
    m->lease_ask.map = 1;
    receive(node, m);
}

/* It has missed maps that nobody keeps any more. The one that it gets closed everybody, as the
 * coordinators changed: its list has all that was open, so what it does not have cannot commit. */
static void a_map_that_closed_everybody_speaks_for_all_before_it(void **state)
{
    (void)state;
    start();
    struct map *map = map_of(5);
    struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
    map->set = (struct map_set){5, BASE_MS, 2};
    map->closed_at[P1] = map->closed_at[P2] = 5;
    m->map.oldest = true;
    m->map.body = map_encode(map, true);
    map_free(map);
    receive(2, m);
    store(RECORD_MAP_CHOSEN);
    inquire(P1, 1);
    assert_true(outcome_expired(&must_send(MSG_DECIDE)->decide.outcome));
}

static void reports_unheard(node_id coordinator, node_id node)
{
    struct node_set unheard = {};
    struct msg *m = msg_new(MSG_HEALTH, NULL);
    node_set_add(&unheard, node);
    m->health.sent_us = m->health.echo_us = SECOND + r.passed_ms * 1000;
    m->health.unheard = node_set_list(&unheard);
    receive(coordinator, m);
}

/* Time passes until the coordinator asks for promises for a map without P1, which is silent. */
static struct map_ask wait_for_ask(void)
{
    struct map_ask a;
    ask_for_lease(P1);
    r.passed_ms += r.lease_ms;
    while (sent(MSG_MAP_ASK) == NULL) {
        r.passed_ms += 100;
        assert_true(r.passed_ms < 60000);
        for (node_id other = 2; other <= 3 && sent(MSG_MAP_ASK) == NULL; other++)
            reports_unheard(other, P1);
        if (sent(MSG_MAP_ASK) == NULL)
            ask_for_lease(P2);
    }
    assert_true(map_ask_decode(blob_bytes(sent(MSG_MAP_ASK)->map.body), &a));
    return a;
}

static void promise_holding(node_id from, struct ballot ballot, struct map_held *held)
{
    struct msg *m = msg_new(MSG_MAP_PROMISE, NULL);
    m->map.body = map_promise_encode(
        &(struct map_promise){.number = 2, .ballot = ballot, .held = held, .n = held != NULL});
    receive(from, m);
}

/* Coordinator 2 has both votes; 3, which tells only when asked, has accepted an abort since. */
static void a_map_hears_all_who_promised_and_takes_the_highest_ballot(void **state)
{
    (void)state;
    const struct vote prepared = {VOTE_PREPARED, hlc_from_ms(BASE_MS), ASSENT_OK};
    struct accepted votes[2] = {{.vote = prepared}, {.vote = prepared}};
    struct map_held held = {.head = head_of(1), .participants = both, .accepted = votes};
    r.coordinators = 5;
    start();
    struct map_ask a = wait_for_ask();
    store(RECORD_MAP_PROMISE);
    promise_holding(2, a.ballot, &held);
    promise_holding(3, a.ballot, NULL);
    assert_null(sent(MSG_MAP_PROPOSE));
    must_send(MSG_MAP_ASK);
    store(RECORD_MAP_PROMISE);
    votes[0] = (struct accepted){first, {VOTE_ABORTED, 0, ASSENT_RECOVERED}};
    promise_holding(3, a.ballot, &held);
    struct map *map = map_decode(blob_bytes(must_send(MSG_MAP_PROPOSE)->map.body));
    assert_int_equal(map->listed, 1);
    assert_int_equal(map->list[0].outcome.kind, OUTCOME_ABORTED);
    map_free(map);
    map_ask_free(&a);
}

/* Coordinator 1 has one vote of transaction 1, and both of 2; coordinator 2 has forgotten, or never
 * known, either. */
static void what_one_has_forgotten_is_closed_or_stays_open(void **state)
{
    (void)state;
    start();
    vote_of(P2, 1);
    vote_of(P1, 2);
    vote_of(P2, 2);
    struct map_ask a = wait_for_ask();
    store(RECORD_MAP_PROMISE);
    assert_int_equal(a.n, 2);
    struct map_held held[2] = {{.head.txid = a.named[0].txid, .forgotten = true},
                               {.head.txid = a.named[1].txid, .forgotten = true}};
    const struct map_promise p = {.number = 2, .ballot = a.ballot, .held = held, .n = 2};
    struct msg *m = msg_new(MSG_MAP_PROMISE, NULL);
    m->map.body = map_promise_encode(&p);
    receive(2, m);
    struct map *map = map_decode(blob_bytes(must_send(MSG_MAP_PROPOSE)->map.body));
    assert_non_null(map);
    assert_int_equal(map->listed, 1);
    const struct txid second = head_of(2).txid;
    assert_true(txid_equal(&map->list[0].head.txid, &second));
    assert_int_equal(map->list[0].outcome.kind, OUTCOME_NONE);
    map_free(map);
    map_ask_free(&a);
}

static struct map *plan_others(void *arg, const struct map *now, struct bytes text,
                               assent_status *status, char *why, size_t why_size)
{
    (void)arg, (void)text, (void)status, (void)why, (void)why_size;
    struct map *m = map_copy(now);
    m->set = (struct map_set){.at = now->number + 1, .quorum = 2};
    return m;
}

static const char *no_name(void *arg, node_id node)
{
    (void)arg, (void)node;
    return NULL;
}

static struct blob *no_history(void *arg, const struct map *now, const struct map *next,
                               struct bytes restore)
{
    (void)restore;
    (void)arg, (void)now, (void)next;
    return NULL;
}

/* Others are ordered while this one has both votes of transaction 2, and all promise. */
static void order_others(node_id has_forgotten, hlc_ts ceiling)
{
    static const struct coordinator_files files = {
        .plan = plan_others, .name = no_name, .history = no_history};
    struct map_ask a;
    r.files = &files;
    start();
    vote_of(P1, 2);
    vote_of(P2, 2);
    ask_for_lease(P1);
    ask_for_lease(P2);
    struct event order = {.kind = EVENT_MESSAGE,
                          .from.conn = 1,
                          .client = &(struct client_name){"admin"},
                          .msg = msg_new(MSG_MAP_ORDER, NULL)};
    order.msg->map_order = (struct msg_map_order){1, 0, 10000, blob_new(bytes_of_text("others"))};
    step(&order);
    msg_unref(order.msg);
    assert_true(map_ask_decode(blob_bytes(must_send(MSG_MAP_ASK)->map.body), &a));
    store(RECORD_MAP_PROMISE);
    for (node_id node = 2; node <= 3; node++) {
        struct map_held held = {.head.txid = a.named[0].txid, .forgotten = node == has_forgotten};
        struct msg *m = msg_new(MSG_MAP_PROMISE, NULL);
        m->map.body = map_promise_encode(&(struct map_promise){
            .number = 2, .ballot = a.ballot, .ceiling = ceiling, .held = &held, .n = 1});
        receive(node, m);
    }
    map_ask_free(&a);
}

static void a_driver_with_a_slow_clock_dates_no_change_before_a_commit(void **state)
{
    (void)state;
    order_others(0, hlc_from_ms(BASE_MS + 3600000));
    struct map *map = map_decode(blob_bytes(must_send(MSG_MAP_PROPOSE)->map.body));
    assert_int_equal(map->set.ms, BASE_MS + 3600000);
    map_free(map);
}

static void coordinators_do_not_change_while_something_stays_open(void **state)
{
    (void)state;
    order_others(2, 0);
    assert_int_equal(must_send(MSG_MAP_ORDERED)->map_ordered.status, ASSENT_MAP_CHANGED);
    struct msg *chosen = msg_new(MSG_MAP_CHOSEN, NULL);
    chosen->map.body = blob_ref(must_send(MSG_MAP_PROPOSE)->map.body);
    receive(2, chosen);
    store(RECORD_MAP_CHOSEN);
    assert_int_equal(coordinator_map(r.c)->number, 2);
    assert_int_equal(coordinator_map(r.c)->set.at, 0);
    r.passed_ms += 2000;
    step(&(struct event){.kind = EVENT_TICK});
    must_send(MSG_PROMISE_ASK); /* although no participant has asked */
}

/* How many transactions the next map lists, for which coordinator 2 promises and holds nothing. */
static uint32_t listed_by_next_map(void)
{
    ask(3, last); /* a driver that gives up, so that this one has a map decided */
    struct map_ask a = wait_for_ask();
    store(RECORD_MAP_PROMISE);
    struct msg *m = msg_new(MSG_MAP_PROMISE, NULL);
    m->map.body = map_promise_encode(&(struct map_promise){.number = 3, .ballot = a.ballot});
    map_ask_free(&a);
    receive(2, m);
    struct map *map = map_decode(blob_bytes(must_send(MSG_MAP_PROPOSE)->map.body));
    uint32_t listed = map->listed;
    map_free(map);
    return listed;
}

static void start_with_an_open_transaction(node_id second)
{
    struct map *map = map_of(2);
    struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
    start();
    map->listed = 1;
    map->list = xcalloc(1, sizeof *map->list);
    *map->list = (struct map_listed){.head = head_of(1), .participants = {2, {P1, second}}};
    m->map.body = map_encode(map, true);
    map_free(map);
    receive(2, m);
    store(RECORD_MAP_CHOSEN);
}

static void settled_at(node_id node)
{
    struct msg *m = msg_new(MSG_SETTLED, NULL);
    m->settled.n = 1;
    m->settled.txid = xcalloc(1, sizeof *m->settled.txid);
    m->settled.txid[0] = head_of(1).txid;
    receive(node, m);
}

static void a_standby_is_released_when_all_have_settled_what_is_open(void **state)
{
    (void)state;
    r.has_standby = true;
    start_with_an_open_transaction(P2);
    settled_at(P1);
    inquire(STANDBY, 1);
    assert_null(sent(MSG_DECIDE));
    settled_at(P2);
    inquire(STANDBY, 1);
    assert_true(outcome_expired(&must_send(MSG_DECIDE)->decide.outcome));
}

static void a_standby_does_not_wait_for_a_removed_participant(void **state)
{
    (void)state;
    const node_id removed = STANDBY + 1;
    r.has_standby = true;
    start_with_an_open_transaction(removed);
    inquire(STANDBY, 1);
    assert_null(sent(MSG_DECIDE));
    settled_at(P1);
    inquire(STANDBY, 1);
    assert_true(outcome_expired(&must_send(MSG_DECIDE)->decide.outcome));
}

static void what_is_open_is_listed_again_until_all_have_settled(void **state)
{
    (void)state;
    start_with_an_open_transaction(P2);
    for (node_id upto = P1; upto <= P2; upto++) {
        restart();
        for (node_id node = P1; node <= upto; node++)
            settled_at(node);
        assert_int_equal(listed_by_next_map(), upto == P1);
    }
}

static void a_later_map_decides_what_one_has_left_open(void **state)
{
    (void)state;
    start();
    vote_of(P1, 1);
    for (uint32_t number = 2; number <= 3; number++) {
        struct map *map = map_of(number);
        struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
        map->listed = 1;
        map->list = xcalloc(1, sizeof *map->list);
        *map->list = (struct map_listed){.head = head_of(1), .participants = {2, {P1, P2}}};
        if (number == 3)
            map->list->outcome = (struct outcome){OUTCOME_COMMITTED, 7, ASSENT_OK};
        m->map.body = map_encode(map, true);
        map_free(map);
        receive(2, m);
        store(RECORD_MAP_CHOSEN);
    }
    inquire(P1, 1);
    assert_int_equal(must_send(MSG_DECIDE)->decide.outcome.kind, OUTCOME_COMMITTED);
}

/* Who is cut off has not heard that leases are shorter. */
/* What it says of the lease of `lost` when it promises this map. */
static uint64_t lease_left_us(uint32_t number, node_id lost)
{
    struct map_ask a = {.number = number, .ballot = first, .lost = true};
    struct msg *m = msg_new(MSG_MAP_ASK, NULL);
    node_set_add(&a.close, lost);
    m->map.body = map_ask_encode(&a);
    receive(2, m);
    store(RECORD_MAP_PROMISE);
    struct map_promise p = promised();
    uint64_t left_us = p.lease_left_us;
    map_promise_free(&p);
    return left_us;
}

static void a_restart_counts_the_longest_lease_that_there_has_been(void **state)
{
    (void)state;
    struct map *map = map_of(2);
    start();
    map->earlier.lease_ms_max = 30000;
    tell_chosen(map);
    store(RECORD_MAP_CHOSEN);
    restart();
    r.passed_ms += 2000;
    assert_int_equal(lease_left_us(3, P2), 28 * SECOND);
}

/* ---- fewer coordinators ---- */

/* Map 2, with one coordinator where three were. */
static void learn_fewer(node_id stays)
{
    const node_id participant[] = {P1, P2};
    const struct coordinator_members members = {.self = stays == 1,
                                                .coordinators = 1,
                                                .coordinator = &stays,
                                                .participants = 2,
                                                .participant = participant,
                                                .retention_ms = 3600000,
                                                .lease_ms = 1200,
                                                .txid_skew_ms = 300000,
                                                .clock_ahead_ms = 5000};
    struct map *map = map_of(2);
    struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
    map->set = (struct map_set){2, BASE_MS, 2};
    m->map.body = map_encode(map, true);
    map_free(map);
    coordinator_members(r.c, &members);
    receive(2, m);
    store(RECORD_MAP_CHOSEN);
}

/* Coordinator 2 reports for three seconds. Returns whether it counts as heard then. */
static bool is_heard_after_reports(bool echoes)
{
    for (int i = 0; i < 10; i++) {
        struct msg *m = msg_new(MSG_HEALTH, NULL);
        r.passed_ms += 300;
        m->health.sent_us = SECOND + r.passed_ms * 1000;
        m->health.echo_us = echoes ? m->health.sent_us - 1000 : 0;
        receive(2, m);
    }
    return coordinator_trouble(r.c, 2, SECOND + r.passed_ms * 1000).kind != TROUBLE_UNHEARD;
}

static void a_coordinator_that_only_sends_is_not_heard(void **state)
{
    struct event up = {.kind = EVENT_PEER_UP, .peer = {.node = 2, .incarnation = 1}};
    (void)state;
    start();
    step(&up);
    assert_false(is_heard_after_reports(false));
    assert_true(is_heard_after_reports(true));
}

static void repeated_stalls_of_a_link_make_a_participant_slow(void **state)
{
    (void)state;
    start();
    for (int i = 0; i < 3; i++) {
        struct msg *health = msg_new(MSG_HEALTH, NULL);
        r.passed_ms += 2000;
        health->health.failure = i < 2 ? HEALTH_UNANSWERED : HEALTH_WORKING;
        health->health.link_us = i < 2 ? 0 : 400000;
        receive(P1, health);
        ask_for_lease(P1);
    }
    assert_int_equal(coordinator_trouble(r.c, P1, SECOND + r.passed_ms * 1000).kind,
                     TROUBLE_SLOW_LINK);
}

static void a_coordinator_that_has_left_answers_an_older_map_with_its_own(void **state)
{
    (void)state;
    start();
    learn_fewer(2);
    tell_chosen(map_of(1));
    struct map *told = map_decode(blob_bytes(must_send(MSG_MAP_CHOSEN)->map.body));
    assert_int_equal(told->number, 2);
    tell_chosen(told);
    assert_null(sent(MSG_MAP_CHOSEN));
}

/* The others may have aborted it, and forgotten it since. */
static void votes_from_when_there_were_more_are_no_decision_of_the_last_one(void **state)
{
    struct coordinator_stats stats;
    (void)state;
    start();
    vote_of(P1, 1);
    store_all();
    vote_of(P2, 1);
    store_all();
    learn_fewer(1);
    r.coordinators = 1;
    restart();
    coordinator_stats(r.c, &stats);
    assert_int_equal(stats.undecided, 1);
    assert_int_equal(stats.committed, 0);
}

static void who_lacks_the_map_that_is_asked_for_sends_no_later_one(void **state)
{
    (void)state;
    for (uint32_t number = 2; number <= 5; number += 3) {
        struct map *map = map_of(number);
        r.disk[r.records++] =
            (struct record){.kind = RECORD_MAP_CHOSEN, .body = map_encode(map, true)};
        map_free(map);
    }
    start();
    for (uint32_t number = 2; number <= 5; number++) {
        struct msg *m = msg_new(MSG_MAP_GET, NULL);
        m->map_get.number = number;
        receive(2, m);
        assert_int_equal(sent(MSG_MAP_CHOSEN) != NULL, number == 2 || number == 5);
    }
}

static bool promises(uint32_t epoch)
{
    struct tx_head head = head_of(epoch);
    head.epoch = epoch;
    struct msg *m = msg_new(MSG_PROMISE_ASK, &head);
    m->promise_ask.ballot = first;
    receive(2, m);
    return writes(RECORD_PROMISE);
}

static void who_took_the_place_of_another_promises_nothing_about_its_time(void **state)
{
    (void)state;
    struct map *map = map_of(2);
    map_bear(map, 1, 2, BASE_MS);
    start();
    tell_chosen(map);
    store(RECORD_MAP_CHOSEN);
    assert_false(promises(1));
    assert_true(promises(2));
}

/* Map 3 has replaced the coordinators 1 and 2, and only map 5 is still kept. `open` is a
 * transaction that the map lists without an outcome, or 0. */
static void outlive_replacement(uint64_t open)
{
    struct map *map = map_of(5);
    struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
    map_bear(map, 1, 3, BASE_MS);
    map_bear(map, 2, 3, BASE_MS);
    map->closed_at[P1] = map->closed_at[P2] = 3;
    map->listed = open != 0;
    map->list = xcalloc(1, sizeof *map->list);
    map->list[0] = (struct map_listed){.head = head_of(open), .participants = both};
    m->map.oldest = true;
    m->map.body = map_encode(map, true);
    map_free(map);
    start();
    receive(2, m);
    store(RECORD_MAP_CHOSEN);
    pass_hours(4);
}

/* P1 inquires, the home knows nothing, and these two coordinators answer "forgotten". */
static bool is_aborted_by_forgetting(node_id one, node_id other)
{
    const struct tx_head head = head_of(1);
    inquire(P1, 1);
    struct msg *m = msg_new(MSG_RESULT, &head);
    m->result.status = ASSENT_UNKNOWN;
    receive(2, m);
    const struct ballot ballot = must_send(MSG_PROMISE_ASK)->promise_ask.ballot;
    const node_id from[] = {one, other};
    for (int i = 0; i < 2 && from[i] != 0; i++) {
        m = msg_new(MSG_PROMISE, &head);
        m->promise.ballot = ballot;
        m->promise.forgotten = true;
        receive(from[i], m);
    }
    return sent(MSG_DECIDE) != NULL && outcome_expired(&sent(MSG_DECIDE)->decide.outcome);
}

static void a_map_with_an_old_ceiling_is_stored_above_the_watermark(void **state)
{
    struct map *map = map_of(2);
    struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
    struct coordinator_stats stats;
    (void)state;
    start();
    pass_hours(4);
    coordinator_stats(r.c, &stats);
    assert_true(map->ceiling < stats.watermark);
    m->map.body = map_encode(map, true);
    map_free(map);
    receive(2, m);
    store(RECORD_MAP_CHOSEN);
    assert_true(r.disk[r.records - 1].ts > stats.watermark);
}

static void a_map_does_not_leave_open_what_a_quorum_has_forgotten(void **state)
{
    (void)state;
    start();
    vote_of(P1, 1);
    vote_of(P2, 1);
    assert_true(is_aborted_by_forgetting(2, 3));
    struct map_ask a = wait_for_ask();
    store(RECORD_MAP_PROMISE);
    assert_int_equal(a.n, 1);
    promise_holding(2, a.ballot,
                    &(struct map_held){.head.txid = a.named[0].txid, .forgotten = true});
    struct map *map = map_decode(blob_bytes(must_send(MSG_MAP_PROPOSE)->map.body));
    assert_non_null(map);
    assert_int_equal(map->listed, 0);
    map_free(map);
    map_ask_free(&a);
}

static void new_coordinators_release_a_participant_that_returns_after_the_retention(void **state)
{
    (void)state;
    outlive_replacement(0);
    assert_true(is_aborted_by_forgetting(2, 0));
}

static void new_coordinators_do_not_help_to_abort_what_is_open(void **state)
{
    (void)state;
    outlive_replacement(1);
    assert_false(is_aborted_by_forgetting(2, 3));
}

static void who_is_no_coordinator_any_more_leads_nothing(void **state)
{
    const struct tx_head head = {.txid = txid_make(BASE_MS, P1, 1), .home = {1, 1}, .epoch = 1};
    struct event up = {.kind = EVENT_PEER_UP, .peer = {.node = P1, .incarnation = 1}};
    const struct client_name client = {"app"};
    struct msg *m = msg_new(MSG_COMMIT, &head);
    struct event commit = {.kind = EVENT_MESSAGE, .from = {0, 1}, .client = &client, .msg = m};
    (void)state;
    start();
    step(&up);
    m->commit.participants = (struct participants){1, {P1}};
    m->commit.ops[0] = blob_new(bytes_of_text("put"));
    m->commit.timeout_ms = 1000;
    step(&commit);
    msg_unref(m);
    assert_non_null(sent(MSG_PREPARE));
    learn_fewer(2);
    effects_free(&r.effects);
    effects_init(&r.effects);
    step(&up);
    assert_null(sent(MSG_PREPARE));
}

/* ---- a transaction that a map closes and does not list ---- */

static struct tx_head lead_both(void)
{
    const struct tx_head head = {.txid = txid_make(BASE_MS, 0, 1), .home = {1, 1}, .epoch = 1};
    const struct client_name client = {"app"};
    struct msg *m = msg_new(MSG_COMMIT, &head);
    start();
    m->commit.participants = both;
    m->commit.timeout_ms = 500;
    for (int i = 0; i < both.n; i++) {
        step(
            &(struct event){.kind = EVENT_PEER_UP, .peer = {.node = both.id[i], .incarnation = 1}});
        m->commit.ops[i] = blob_new(bytes_of_text("put"));
    }
    step(&(struct event){.kind = EVENT_MESSAGE, .from = {0, 1}, .client = &client, .msg = m});
    msg_unref(m);
    must_send(MSG_PREPARE);
    return head;
}

/* Returns the ballot with which the coordinator then asks the others. */
static struct ballot learn_closing_map(void)
{
    tell_chosen(map_of(2));
    store(RECORD_MAP_CHOSEN);
    return must_send(MSG_PROMISE_ASK)->promise_ask.ballot;
}

static bool aborts_after(node_id from, struct msg *promise)
{
    struct coordinator_stats stats;
    receive(from, promise);
    coordinator_stats(r.c, &stats);
    return stats.aborted > 0;
}

static void the_leader_disregards_only_the_first_ballot(void **state)
{
    (void)state;
    const struct tx_head head = lead_both();
    const struct ballot ballot = learn_closing_map();
    struct msg *recovered = promise_of_votes(&head, ballot);
    recovered->promise.accepted[0].ballot = recovered->promise.accepted[1].ballot = low;
    assert_false(aborts_after(2, recovered));
    assert_true(aborts_after(3, promise_of_votes(&head, ballot)));
    assert_int_equal(must_send(MSG_RESULT)->result.status, ASSENT_MAP_CHANGED);
}

/* A participant repeats a vote to commit by itself, but it sends a refusal only once. */
static void a_refusal_that_was_ignored_for_a_map_is_requested_again(void **state)
{
    (void)state;
    const struct tx_head head = lead_both();
    struct msg *refusal = msg_new(MSG_VOTE, &head);
    refusal->vote.participants = both;
    refusal->vote.vote = (struct vote){VOTE_ABORTED, 0, ASSENT_STOPPING};
    ask(2, first);
    store(RECORD_MAP_PROMISE);
    assert_false(aborts_after(P1, msg_ref(refusal)));
    struct map *unchanged = map_of(1);
    unchanged->number = 2;
    unchanged->cause = MAP_AGAIN;
    tell_chosen(unchanged);
    store(RECORD_MAP_CHOSEN);
    must_send(MSG_PREPARE);
    assert_true(aborts_after(P1, refusal));
}

static void a_restarted_leader_disregards_no_votes(void **state)
{
    (void)state;
    const struct tx_head head = lead_both();
    struct msg *m = msg_new(MSG_INQUIRE, &head);
    restart();
    m->inquire.participants = both;
    receive(P2, m);
    assert_false(aborts_after(2, promise_of_votes(&head, learn_closing_map())));
}

static void a_leader_that_missed_a_map_disregards_no_votes(void **state)
{
    (void)state;
    const struct tx_head head = lead_both();
    struct map *map = map_of(3);
    struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
    m->map.body = map_encode(map, true);
    m->map.oldest = true;
    map_free(map);
    receive(2, m);
    store(RECORD_MAP_CHOSEN);
    const struct ballot ballot = must_send(MSG_PROMISE_ASK)->promise_ask.ballot;
    assert_false(aborts_after(2, promise_of_votes(&head, ballot)));
}

static void promises_from_before_the_map_prove_no_abort(void **state)
{
    (void)state;
    const struct tx_head head = lead_both();
    r.passed_ms += 600;
    step(&(struct event){.kind = EVENT_TICK});
    const struct ballot before = must_send(MSG_PROMISE_ASK)->promise_ask.ballot;
    tell_chosen(map_of(2));
    store(RECORD_MAP_CHOSEN);
    for (node_id node = 2; node <= 3; node++) {
        struct msg *m = msg_new(MSG_PROMISE, &head);
        m->promise.ballot = before;
        assert_false(aborts_after(node, m));
    }
}

static void a_recoverer_that_knows_no_participants_asks_again_after_a_map(void **state)
{
    (void)state;
    const struct tx_head head = {.txid = txid_make(BASE_MS, 0, 1), .home = {1, 1}, .epoch = 1};
    start();
    receive(0, msg_new(MSG_OUTCOME, &head));
    const struct ballot before = must_send(MSG_PROMISE_ASK)->promise_ask.ballot;
    assert_true(ballot_compare(learn_closing_map(), before) > 0);
}

/* ---- clocks ---- */

static hlc_ts ceiling_for(hlc_ts ts)
{
    struct msg *m = msg_new(MSG_LEASE_ASK, NULL);
    m->lease_ask.map = 1;
    m->lease_ask.ceiling = ts;
    receive(P1, m);
    store(RECORD_CEILING);
    return must_send(MSG_LEASE)->lease.ceiling;
}

static void a_clock_gets_into_ceilings_when_others_bear_it_out(void **state)
{
    (void)state;
    const uint64_t ahead_ms = 100000;
    r.passed_ms = ahead_ms; /* it is wrong */
    start();
    assert_true(ceiling_for(hlc_from_ms(BASE_MS + 10)) < hlc_from_ms(BASE_MS + 1000));
    for (node_id node = 2; node <= 3; node++) {
        struct event clock = {.kind = EVENT_PEER_CLOCK, .peer = {.node = node}};
        step(&clock);
    }
    assert_true(ceiling_for(hlc_from_ms(BASE_MS + 1000)) > hlc_from_ms(BASE_MS + ahead_ms));
}

/* ---- leases ---- */

static struct msg_lease lease_of(node_id node, hlc_ts ceiling)
{
    struct msg *m = msg_new(MSG_LEASE_ASK, NULL);
    m->lease_ask = (struct msg_lease_ask){.map = 1, .ceiling = ceiling};
    step(&(struct event){.kind = EVENT_PEER_UP, .peer = {.node = node, .incarnation = 1}});
    receive(node, m);
    return sent(MSG_LEASE) == NULL ? (struct msg_lease){0} : must_send(MSG_LEASE)->lease;
}

static void no_ceiling_is_granted_before_it_is_durable(void **state)
{
    (void)state;
    const hlc_ts wanted = hlc_from_ms(BASE_MS + 1000);
    start();
    assert_true(lease_of(P1, wanted).ceiling < wanted);
    struct msg_lease second = lease_of(P2, wanted);
    assert_true(second.lease_us > 0 && second.ceiling < wanted);
    effects_free(&r.effects);
    effects_init(&r.effects);
    step(&(struct event){.kind = EVENT_STORED, .stored = {.kind = RECORD_CEILING}});
    assert_true(must_send(MSG_LEASE)->lease.ceiling >= wanted);
}

static bool roll_renews(node_id node)
{
    struct msg *m = msg_new(MSG_ROLL, NULL);
    m->roll = (struct msg_roll){.lease = {.map = 1}, .nodes = {1, {node}}};
    receive(P2, m);
    return must_send(MSG_ROLL_LEASES)->roll.nodes.n == 1;
}

static void a_roll_renews_only_leases_that_were_asked_for_and_may_go_on(void **state)
{
    (void)state;
    start();
    assert_false(roll_renews(P1));
    lease_of(P1, 0);
    for (int i = 0; i < 3; i++) {
        r.passed_ms += 1000;
        assert_true(roll_renews(P1));
    }
    const struct rollback repair = {.stage = ROLLBACK_QUARANTINED, .incarnation = 1};
    receive(P1, rollback_msg(MSG_ROLLED_BACK, &repair));
    assert_false(roll_renews(P1));
    lease_of(P1, 0);
    assert_true(roll_renews(P1));
    ask(2, first);
    assert_false(roll_renews(P1));
}

static void a_promise_counts_a_lease_that_a_roll_has_renewed(void **state)
{
    (void)state;
    r.lease_ms = 5000;
    start();
    lease_of(P1, 0);
    r.passed_ms += 1000;
    assert_true(roll_renews(P1));
    r.passed_ms += 2000;
    assert_int_equal(lease_left_us(2, P1), 3 * SECOND);
}

/* ---- a coordinator that has missed a map ---- */

static struct tx_head head_under(uint32_t map)
{
    struct tx_head head = head_of(1);
    head.epoch = map;
    head.home.node = 4; /* It is not connected, so a recovery begins at once. */
    return head;
}

/* Whether the own promise and that of coordinator 2 make this one propose. */
static bool recovers(const struct tx_head *head)
{
    struct msg *m = msg_new(MSG_INQUIRE, head);
    m->inquire.participants = both;
    receive(P1, m);
    struct ballot ballot = must_send(MSG_PROMISE_ASK)->promise_ask.ballot;
    store(RECORD_PROMISE);
    receive(2, promise_of_votes(head, ballot));
    return sent(MSG_PROPOSE) != NULL;
}

/* Two of the former three coordinators are no majority of the new five. */
static void promises_are_not_counted_among_former_coordinators(void **state)
{
    (void)state;
    struct tx_head head = head_under(3);
    start();
    tell_chosen(map_of(3));
    assert_true(recovers(&head));
    struct map *map = map_of(3);
    map->set = (struct map_set){3, BASE_MS, 2};
    tell_chosen(map);
    head.txid = head_of(2).txid;
    assert_false(recovers(&head));
}

static void ask_for_promise(const struct tx_head *head)
{
    struct msg *m = msg_new(MSG_PROMISE_ASK, head);
    m->promise_ask.ballot = first;
    receive(first.node, m);
}

/* The recoverer may have missed the same map, and nobody would tell it. */
static void an_acceptor_that_awaits_a_map_joins_no_recovery_under_it(void **state)
{
    (void)state;
    const struct tx_head head = head_under(2);
    start();
    ask(2, first);
    store(RECORD_MAP_PROMISE);
    ask_for_promise(&head);
    assert_false(writes(RECORD_PROMISE));
    tell_chosen(map_of(2));
    store(RECORD_MAP_CHOSEN);
    ask_for_promise(&head);
    assert_true(writes(RECORD_PROMISE));
}

/* Map 2 has added participant 13, which is still in doubt when the others have acknowledged. */
static void a_participant_of_a_missed_map_is_not_taken_for_removed(void **state)
{
    (void)state;
    const struct tx_head head = head_under(2);
    struct coordinator_stats stats;
    start();
    struct msg *m = msg_new(MSG_INQUIRE, &head);
    m->inquire.participants = (struct participants){2, {P1, 13}};
    receive(P1, m);
    m = msg_new(MSG_PROMISE, &head);
    m->promise.ballot = must_send(MSG_PROMISE_ASK)->promise_ask.ballot;
    m->promise.outcome = (struct outcome){OUTCOME_COMMITTED, hlc_from_ms(BASE_MS), ASSENT_OK};
    receive(2, m);
    all_have_committed(1);
    r.passed_ms += 1000;
    step(&(struct event){.kind = EVENT_TICK});
    coordinator_stats(r.c, &stats);
    assert_int_equal(stats.unsettled, 1);
}

/* ---- the answer to a failover ---- */

static void follower_speaks(void)
{
    struct writer copies = {0};
    struct msg *m = msg_new(MSG_LEASE_ASK, NULL);
    writer_u16(&copies, 0);
    writer_u8(&copies, COPY_FOLLOWS);
    writer_u64(&copies, hlc_from_ms(BASE_MS));
    m->lease_ask.map = 2;
    m->lease_ask.copies = writer_blob(&copies);
    receive(P1, m);
}

/* Under map 2, P1 follows P2. The coordinator has heard only P1 since it started. */
static void start_with_follower(void)
{
    static const struct coordinator_files files = {.name = no_name, .history = no_history};
    struct map *map = map_of(2);
    map->placement[0].replica[0].state = REPLICA_FOLLOWING;
    map->placement[0].replica[0].follows = true;
    r.disk[r.records++] = (struct record){.kind = RECORD_MAP_CHOSEN, .body = map_encode(map, true)};
    map_free(map);
    r.files = &files;
    start();
    follower_speaks();
}

/* Without a cut, it only asks for the plan. */
static void send_failover(uint32_t map, hlc_ts cut)
{
    const uint8_t to[2] = {P1, 0}, prefixes[2] = {0, 0};
    struct event e = {.kind = EVENT_MESSAGE,
                      .from.conn = 1,
                      .client = &(struct client_name){"admin"},
                      .msg = msg_new(MSG_FAILOVER, NULL)};
    e.msg->failover = (struct msg_failover){.map = map,
                                            .timeout_ms = 60000,
                                            .cut = cut,
                                            .to = blob_new(bytes_of(to, 2)),
                                            .prefixes = blob_new(bytes_of(prefixes, 2))};
    effects_free(&r.effects);
    effects_init(&r.effects);
    step(&e);
    msg_unref(e.msg);
}

static void order_failover(uint32_t map)
{
    send_failover(map, hlc_from_ms(BASE_MS));
}

static assent_status plan_with_outdated_follower(void)
{
    struct msg *m = msg_new(MSG_LEASE_ASK, NULL);
    m->lease_ask.map = 1;
    receive(P1, m);
    send_failover(0, 0);
    return must_send(MSG_MAP_ORDERED)->map_ordered.status;
}

static void a_plan_waits_for_a_follower_to_confirm_a_new_map(void **state)
{
    (void)state;
    start_with_follower();
    r.passed_ms += 2000;
    assert_int_equal(plan_with_outdated_follower(), ASSENT_STOPPING);
    follower_speaks();
    send_failover(0, 0);
    assert_int_equal(must_send(MSG_MAP_ORDERED)->map_ordered.status, ASSENT_OK);
    r.passed_ms += 10000;
    assert_int_equal(plan_with_outdated_follower(), ASSENT_INVALID);
}

static void a_coordinator_that_cannot_judge_a_failover_does_not_refuse_it(void **state)
{
    (void)state;
    start_with_follower();
    order_failover(2);
    assert_int_equal(must_send(MSG_MAP_ORDERED)->map_ordered.status, ASSENT_STOPPING);
    ask_for_lease(P2);
    order_failover(3);
    assert_int_equal(must_send(MSG_MAP_ORDERED)->map_ordered.status, ASSENT_STOPPING);
    order_failover(2);
    assert_int_equal(must_send(MSG_MAP_ORDERED)->map_ordered.status, ASSENT_MAP_CHANGED);
}

/* P2 returns after the proposal has left, and the acceptances are lost on their way back. */
static void a_proposed_failover_is_answered_by_the_next_map(void **state)
{
    (void)state;
    struct map_ask a;
    start_with_follower();
    r.passed_ms += 2000;
    follower_speaks();
    order_failover(2);
    assert_true(map_ask_decode(blob_bytes(must_send(MSG_MAP_ASK)->map.body), &a));
    store(RECORD_MAP_PROMISE);
    promise_holding(2, a.ballot, NULL);
    map_ask_free(&a);
    struct map *proposed = map_decode(blob_bytes(must_send(MSG_MAP_PROPOSE)->map.body));
    for (int i = 0; i < 50; i++) {
        r.passed_ms += 100;
        ask_for_lease(P2);
        assert_null(sent(MSG_MAP_ORDERED));
    }
    tell_chosen(proposed);
    store(RECORD_MAP_CHOSEN);
    assert_int_equal(must_send(MSG_MAP_ORDERED)->map_ordered.status, ASSENT_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        MAP_TEST(a_restart_forgets_neither_promise_nor_acceptance_nor_map),
        MAP_TEST(who_has_promised_accepts_no_vote_that_the_map_closes),
        MAP_TEST(who_writes_a_map_with_other_coordinators_accepts_nothing_behind_it),
        MAP_TEST(a_proposal_is_not_accepted_if_a_map_has_closed_its_participants),
        MAP_TEST(who_has_missed_two_maps_gets_both),
        MAP_TEST(missed_maps_are_requested_from_every_sender),
        MAP_TEST(who_asks_for_an_outcome_does_not_say_under_which_map_it_began),
        MAP_TEST(who_comes_back_gets_the_map_before_all_that_goes_by_it),
        MAP_TEST(a_promise_tells_the_outcome_of_what_has_finished),
        MAP_TEST(a_promise_waits_for_the_lookup_of_each_named_transaction),
        MAP_TEST(what_a_map_has_decided_is_known_until_all_have_settled),
        MAP_TEST(what_a_map_has_closed_is_not_committed_by_the_next_one),
        MAP_TEST(a_map_hears_all_who_promised_and_takes_the_highest_ballot),
        MAP_TEST(what_one_has_forgotten_is_closed_or_stays_open),
        MAP_TEST(a_map_with_an_old_ceiling_is_stored_above_the_watermark),
        MAP_TEST(a_map_does_not_leave_open_what_a_quorum_has_forgotten),
        MAP_TEST(a_map_that_closed_everybody_speaks_for_all_before_it),
        MAP_TEST(votes_from_when_there_were_more_are_no_decision_of_the_last_one),
        MAP_TEST(a_driver_with_a_slow_clock_dates_no_change_before_a_commit),
        MAP_TEST(coordinators_do_not_change_while_something_stays_open),
        MAP_TEST(a_standby_is_released_when_all_have_settled_what_is_open),
        MAP_TEST(a_standby_does_not_wait_for_a_removed_participant),
        MAP_TEST(what_is_open_is_listed_again_until_all_have_settled),
        MAP_TEST(a_later_map_decides_what_one_has_left_open),
        MAP_TEST(a_coordinator_that_only_sends_is_not_heard),
        MAP_TEST(a_recovery_uses_the_map_of_the_leader_and_not_of_the_client),
        MAP_TEST(repeated_stalls_of_a_link_make_a_participant_slow),
        MAP_TEST(a_coordinator_that_has_left_answers_an_older_map_with_its_own),
        MAP_TEST(a_restart_counts_the_longest_lease_that_there_has_been),
        MAP_TEST(who_is_cut_off_forgets_nothing_until_it_could_be_asked),
        MAP_TEST(who_lacks_the_map_that_is_asked_for_sends_no_later_one),
        MAP_TEST(who_took_the_place_of_another_promises_nothing_about_its_time),
        MAP_TEST(new_coordinators_release_a_participant_that_returns_after_the_retention),
        MAP_TEST(new_coordinators_do_not_help_to_abort_what_is_open),
        MAP_TEST(who_is_no_coordinator_any_more_leads_nothing),
        MAP_TEST(a_clock_gets_into_ceilings_when_others_bear_it_out),
        MAP_TEST(no_ceiling_is_granted_before_it_is_durable),
        MAP_TEST(a_roll_renews_only_leases_that_were_asked_for_and_may_go_on),
        MAP_TEST(a_promise_counts_a_lease_that_a_roll_has_renewed),
        MAP_TEST(promises_are_not_counted_among_former_coordinators),
        MAP_TEST(an_acceptor_that_awaits_a_map_joins_no_recovery_under_it),
        MAP_TEST(a_participant_of_a_missed_map_is_not_taken_for_removed),
        MAP_TEST(a_coordinator_that_cannot_judge_a_failover_does_not_refuse_it),
        MAP_TEST(a_plan_waits_for_a_follower_to_confirm_a_new_map),
        MAP_TEST(a_proposed_failover_is_answered_by_the_next_map),
        MAP_TEST(the_leader_disregards_only_the_first_ballot),
        MAP_TEST(a_refusal_that_was_ignored_for_a_map_is_requested_again),
        MAP_TEST(a_restarted_leader_disregards_no_votes),
        MAP_TEST(a_leader_that_missed_a_map_disregards_no_votes),
        MAP_TEST(promises_from_before_the_map_prove_no_abort),
        MAP_TEST(a_recoverer_that_knows_no_participants_asks_again_after_a_map),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
