/* participant/core/replication/merge: what another master has committed is taken once, in order,
 * and counts as taken only when it is durable; what is told to who asks; and when a new master
 * stores a piece (base.c). Participant 11 is tested, 12 is the other master of the one prefix,
 * coordinator 1 a home. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/limits.h"
#include "lib/protocol/map.h"
#include "participant/core/core.h"
#include "participant/core/record.h"
#include "tests/unit/participant/lease_fixture.h"

#define BASE_MS     UINT64_C(1700000000000)
#define SECOND      UINT64_C(1000000)
#define SELF        11
#define OTHER       12
#define THIRD       13
#define GONE        14
#define WATERMARK   hlc_from_ms(BASE_MS - 3600000)
#define HOME        1
#define INCARNATION 3

static struct {
    struct participant *p;
    struct effects effects;
    uint64_t now_us;
    bool locked;                  /* somebody in doubt has the keys */
    bool misplaced;               /* the keys are not placed here any more */
    struct blob *rollback;        /* The body of a ROLLBACK record in the log, or NULL. */
    hlc_ts oldest;                /* of the writes in an answer */
    const char *ranges[GONE + 1]; /* that are shared with each node */
} r;

/* ---- a resource where both are masters of all ---- */

struct claim {
    bool merges;
};

static enum claim_state claim(void *arg, const struct tx_head *head, const struct msg_prepare *m,
                              void *owner, struct claim **out, struct refusal *refusal)
{
    (void)arg;
    (void)m;
    (void)owner;
    if (r.locked || r.misplaced) {
        *refusal = (struct refusal){.status = r.locked ? ASSENT_CONFLICT : ASSENT_MAP_CHANGED};
        return CLAIM_REFUSED;
    }
    *out = xcalloc(1, sizeof **out);
    (*out)->merges = head->home.node != SELF;
    return CLAIM_HELD;
}

static void written(void *arg, const struct claim *c,
                    void (*each)(void *each_arg, struct bytes key), void *each_arg)
{
    (void)arg;
    (void)c;
    (void)each;
    (void)each_arg;
}

static bool merges(void *arg, const struct claim *c)
{
    (void)arg;
    return c->merges;
}

static struct blob *merged_with(void *arg, node_id other)
{
    (void)arg;
    return r.ranges[other] == NULL ? NULL : blob_new(bytes_of_text(r.ranges[other]));
}

static hlc_ts oldest_merge(void *arg, struct blob *ops, uint64_t after)
{
    (void)arg;
    (void)ops;
    (void)after;
    return r.oldest;
}

static bool is_merged(void *arg, int placement)
{
    (void)arg;
    (void)placement;
    return true;
}

static struct blob *part(void *arg, int placement, struct bytes key)
{
    (void)arg;
    (void)placement;
    return blob_join(bytes_of_text("from "), key);
}

static void decided(void *arg, struct claim *c)
{
    (void)arg;
    (void)c;
}

static void release(void *arg, struct claim *c)
{
    (void)arg;
    free(c);
}

static void *granted(void *arg)
{
    (void)arg;
    return NULL;
}

/* ---- events ---- */

static bool not_shared(void *, const struct claim *)
{
    return false; /* Each master commits by itself. */
}

static void step(struct event *e)
{
    e->now_us = r.now_us;
    e->wall_ms = BASE_MS + r.now_us / 1000;
    participant_step(r.p, e, &r.effects);
    serve_leases(r.p, &r.effects, e);
}

static void receive(node_id from, struct msg *m)
{
    struct event e = {.kind = EVENT_MESSAGE, .from = addr_node(from), .msg = m};
    step(&e);
    msg_unref(m);
}

static void wait_us(uint64_t us)
{
    uint64_t until = r.now_us + us;
    struct event e = {.kind = EVENT_TICK};
    while (participant_deadline(r.p) <= until) {
        if (participant_deadline(r.p) > r.now_us)
            r.now_us = participant_deadline(r.p);
        step(&e);
    }
    r.now_us = until;
}

static void clear(void)
{
    effects_free(&r.effects);
    effects_init(&r.effects);
}

static struct effect *emitted(enum effect_kind kind, enum msg_type type)
{
    struct effect *effect;
    TAILQ_FOREACH (effect, &r.effects, link)
        if (effect->kind == kind && (kind != EFFECT_SEND || effect->msg->type == type))
            return effect;
    return NULL;
}

static const struct effect *expect(enum effect_kind kind, enum msg_type type)
{
    const struct effect *effect = emitted(kind, type);
    if (effect == NULL) {
        fail_msg("no effect of kind %d, message %s", (int)kind, msg_name(type));
        abort();
    }
    return effect;
}

/* The record of the only EFFECT_PREPARE is durable, and those before it. */
static void store(void)
{
    struct effect *effect;
    TAILQ_FOREACH (effect, &r.effects, link) {
        if (effect->kind != EFFECT_PERSIST && effect->kind != EFFECT_PREPARE)
            continue;
        struct event e = {.kind = EVENT_STORED,
                          .stored = {.kind = effect->record.kind, .txid = effect->record.txid}};
        effect->kind = EFFECT_LOOKUP; /* is not found again */
        step(&e);
    }
}

static int begin_with(struct map_placement shared, node_id gone)
{
    static const struct resource resource = {.claim = claim,
                                             .written = written,
                                             .merges = merges,
                                             .merged_with = merged_with,
                                             .is_merged = is_merged,
                                             .oldest_merge = oldest_merge,
                                             .part = part,
                                             .decided = decided,
                                             .release = release,
                                             .granted = granted,
                                             .shared = not_shared};
    struct map map = {.placements = 1, .placement = &shared};
    map.closed_at[gone] = gone != 0;
    const struct participant_config config = {.self = SELF,
                                              .incarnation = INCARNATION,
                                              .map = &map,
                                              .coordinators = 1,
                                              .coordinator = {HOME},
                                              .in_doubt_timeout_ms = 1000,
                                              .retention_ms = 3600000,
                                              .clock_ahead_ms = 5000,
                                              .lease_ms = LEASE_MS_DEFAULT,
                                              .txid_skew_ms = 300000,
                                              .seed = 1};
    struct event up = {.kind = EVENT_PEER_UP, .peer = {.node = OTHER, .incarnation = 5}};
    effects_init(&r.effects);
    r.p = participant_new(&config, &resource);
    r.now_us = SECOND;
    r.ranges[SELF] = r.ranges[OTHER] = "ranges";
    if (r.rollback != NULL)
        participant_restore(r.p, &(struct record){.kind = RECORD_ROLLBACK, .body = r.rollback});
    participant_restored(r.p, hlc_from_ms(BASE_MS), WATERMARK, 0);
    participant_merged(r.p, OTHER, 7);
    participant_start(r.p, r.now_us, BASE_MS, &r.effects);
    step(&up);
    up.peer.node = HOME;
    step(&up);
    return 0;
}

static int begin(enum replica_state own, enum replica_state other)
{
    return begin_with(
        (struct map_placement){.replicas = 2,
                               .replica = {{SELF, .state = own}, {OTHER, .state = other}}},
        0);
}

static int setup(void **state)
{
    (void)state;
    return begin(REPLICA_FULL, REPLICA_FULL);
}

static int setup_new(void **state)
{
    (void)state;
    return begin(REPLICA_COPYING, REPLICA_FULL);
}

static int setup_donor(void **state)
{
    (void)state;
    return begin(REPLICA_FULL, REPLICA_COPYING);
}

static int teardown(void **state)
{
    (void)state;
    effects_free(&r.effects);
    participant_free(r.p);
    blob_unref(r.rollback);
    memset(&r, 0, sizeof r);
    return 0;
}

/* ---- who fetches ---- */

/* The question that is out: what it asks for. */
static uint64_t expect_question(uint64_t after)
{
    const struct effect *ask = expect(EFFECT_SEND, MSG_MERGE_ASK);
    assert_int_equal(ask->to.node, OTHER);
    assert_int_equal(ask->msg->merge_ask.after, after);
    uint64_t request = ask->msg->merge_ask.request;
    clear();
    return request;
}

static void answer(uint64_t request, uint64_t upto, hlc_ts ts, const char *ops)
{
    struct msg *m = msg_new(MSG_MERGED, NULL);
    m->merged.request = request;
    m->merged.upto = upto;
    m->merged.ts = ts;
    m->merged.ops = ops == NULL ? NULL : blob_new(bytes_of_text(ops));
    receive(OTHER, m);
}

static void what_comes_counts_when_it_is_durable(void **state)
{
    const hlc_ts theirs = hlc_from_ms(BASE_MS + 2000);
    (void)state;
    wait_us(100000);
    answer(expect_question(7), 9, theirs, "writes");
    const struct effect *prepare = expect(EFFECT_PREPARE, 0);
    assert_int_equal(prepare->record.kind, RECORD_APPLIED);
    assert_true(prepare->record.ts > theirs); /* and so is all that is committed from here on */
    assert_null(emitted(EFFECT_SEND, MSG_MERGE_ASK));
    assert_null(emitted(EFFECT_SEND, MSG_VOTE)); /* it is nobody's but its own */
    store();
    expect_question(9);
}

static void an_answer_counts_once(void **state)
{
    (void)state;
    wait_us(100000);
    uint64_t request = expect_question(7);
    answer(request, 9, 1, "writes");
    store();
    clear();
    answer(request, 9, 1, "writes");
    answer(request + 5, 10, 1, "writes");
    assert_null(emitted(EFFECT_PREPARE, 0));
}

static void what_is_refused_is_tried_again(void **state)
{
    (void)state;
    wait_us(100000);
    r.locked = true;
    answer(expect_question(7), 9, 1, "writes");
    assert_null(emitted(EFFECT_PREPARE, 0));
    wait_us(3 * SECOND);
    assert_null(emitted(EFFECT_PREPARE, 0));
    assert_null(emitted(EFFECT_SEND, MSG_MERGE_ASK));
    r.locked = false;
    wait_us(3 * SECOND);
    assert_non_null(emitted(EFFECT_PREPARE, 0));
    store();
    expect_question(9);
}

static void a_question_without_an_answer_is_put_again(void **state)
{
    (void)state;
    wait_us(100000);
    expect_question(7);
    wait_us(2 * SECOND);
    assert_null(emitted(EFFECT_SEND, MSG_MERGE_ASK));
    wait_us(2 * SECOND);
    expect_question(7);
}

/* ---- who gives ---- */

static void question(uint64_t request, uint64_t after)
{
    struct msg *m = msg_new(MSG_MERGE_ASK, NULL);
    m->merge_ask.request = request;
    m->merge_ask.after = after;
    receive(OTHER, m);
}

static void read_done(uint64_t upto, const char *ops)
{
    const struct effect *read = expect(EFFECT_READ, 0);
    struct event e = {.kind = EVENT_READ_DONE,
                      .read_done = {.token = read->token, .reached = {.told = upto}}};
    e.read_done.results = ops == NULL ? NULL : blob_new(bytes_of_text(ops));
    clear();
    step(&e);
    blob_unref(e.read_done.results);
}

static void commit_here(bool one_phase)
{
    const struct tx_head head = {.txid = txid_make(BASE_MS, one_phase ? SELF : 0, r.now_us),
                                 .home = {HOME, 1}};
    struct msg *m = msg_new(MSG_PREPARE, &head);
    m->prepare.participants = (struct participants){.n = 1, .id = {SELF}};
    m->prepare.time_left_ms = 1000;
    m->prepare.pin = INCARNATION;
    m->prepare.one_phase = one_phase;
    m->prepare.ops = blob_new(bytes_of_text("own"));
    receive(HOME, m);
}

static void a_question_waits_for_something_new(void **state)
{
    (void)state;
    question(1, 3);
    read_done(3, NULL);
    assert_null(emitted(EFFECT_SEND, MSG_MERGED));
    commit_here(true);
    assert_null(emitted(EFFECT_READ, 0));
    store();
    read_done(4, "own");
    const struct effect *told = expect(EFFECT_SEND, MSG_MERGED);
    assert_int_equal(told->msg->merged.request, 1);
    assert_int_equal(told->msg->merged.upto, 4);
    assert_non_null(told->msg->merged.ops);
}

/* What is prepared may commit at any time after its own. */
static void nothing_is_settled_after_who_is_in_doubt(void **state)
{
    (void)state;
    store(); /* the clock ceiling */
    commit_here(false);
    hlc_ts in_doubt = expect(EFFECT_PREPARE, 0)->record.ts;
    store();
    clear();
    question(1, 0);
    read_done(4, "own");
    const struct effect *told = expect(EFFECT_SEND, MSG_MERGED);
    assert_true(told->msg->merged.settled < in_doubt);
    assert_true(told->msg->merged.ts >= in_doubt);
}

/* It may lack what a third one has told here. */
static void nothing_is_forgotten_that_the_other_one_has_not_heard(void **state)
{
    (void)state;
    store(); /* the clock ceiling */
    wait_us(100000);
    answer(expect_question(7), 9, 1000, "writes");
    store();
    struct msg *m = msg_new(MSG_MERGED, NULL);
    m->merged = (struct msg_merged){.request = expect_question(9), .upto = 9, .settled = 500};
    receive(OTHER, m);
    assert_int_equal(expect(EFFECT_SEND, MSG_MERGE_ASK)->msg->merge_ask.heard, 500);
    m = msg_new(MSG_MERGE_ASK, NULL);
    m->merge_ask = (struct msg_merge_ask){.request = 1, .heard = 300};
    receive(OTHER, m);
    assert_int_equal(expect(EFFECT_READ, 0)->point.merge.settled, 300);
}

/* ---- a new master ---- */

/* The last one, read when the other one had committed up to this number. */
static void give_piece(uint64_t request, uint64_t upto)
{
    static uint64_t number[NODES_MAX + 1];
    struct writer w = {0};
    struct msg *m = msg_new(MSG_BASE, NULL);
    number[OTHER] = upto;
    base_head_write(&w, bytes_of(NULL, 0), number);
    m->base = (struct msg_base){request, writer_blob(&w)};
    receive(OTHER, m);
}

/* Or has: see store(). */
static bool stores_piece(void)
{
    const struct effect *effect;
    TAILQ_FOREACH (effect, &r.effects, link)
        if ((effect->kind == EFFECT_PERSIST || effect->kind == EFFECT_LOOKUP) &&
            effect->record.kind == RECORD_FILLED)
            return true;
    return false;
}

static void a_piece_waits_for_the_writes_that_are_in_it(void **state)
{
    (void)state;
    wait_us(100000);
    assert_null(emitted(EFFECT_SEND, MSG_BASE_ASK)); /* the other one may not know of this one */
    answer(expect_question(7), 7, 1, NULL);
    wait_us(100000);
    uint64_t request = expect(EFFECT_SEND, MSG_BASE_ASK)->msg->base_ask.request;
    uint64_t writes = expect_question(7);
    give_piece(request, 9);
    answer(writes, 9, 1, "writes");
    assert_false(stores_piece());
    store();
    assert_true(stores_piece());
    wait_us(100000);
    assert_true(participant_is_whole(r.p, 0));
}

static void a_piece_whose_writes_do_not_come_is_asked_for_again(void **state)
{
    (void)state;
    wait_us(100000);
    answer(expect_question(7), 7, 1, NULL);
    wait_us(100000);
    give_piece(expect(EFFECT_SEND, MSG_BASE_ASK)->msg->base_ask.request, 9);
    clear();
    wait_us(6 * SECOND);
    assert_false(stores_piece());
    assert_non_null(emitted(EFFECT_SEND, MSG_BASE_ASK));
}

static void nothing_is_forgotten_while_a_master_is_new(void **state)
{
    (void)state;
    store(); /* the clock ceiling */
    wait_us(100000);
    struct msg *m = msg_new(MSG_MERGED, NULL);
    m->merged = (struct msg_merged){.request = expect_question(7), .upto = 7, .settled = 500};
    receive(OTHER, m);
    assert_int_equal(expect(EFFECT_SEND, MSG_MERGE_ASK)->msg->merge_ask.heard, 0);
    m = msg_new(MSG_MERGE_ASK, NULL);
    m->merge_ask = (struct msg_merge_ask){.request = 1, .heard = 300};
    receive(OTHER, m);
    assert_int_equal(expect(EFFECT_READ, 0)->point.merge.settled, 0);
}

static void a_piece_is_given_by_the_same_map_only(void **state)
{
    (void)state;
    for (uint32_t map = 0; map < 2; map++) {
        struct msg *m = msg_new(MSG_BASE_ASK, NULL);
        m->base_ask = (struct msg_base_ask){.request = 4, .map = map, .keys = 8};
        clear();
        receive(OTHER, m);
        if (map == 0)
            read_done(0, "piece");
        assert_int_equal(expect(EFFECT_SEND, MSG_BASE)->msg->base.piece != NULL, map == 0);
    }
}

/* ---- masters that were removed ---- */

static void third_connects(void)
{
    step(&(struct event){.kind = EVENT_PEER_UP, .peer = {.node = THIRD, .incarnation = 5}});
}

/* THIRD was removed, and is down. */
static void begin_removed(enum replica_state own, hlc_ts full_since)
{
    r.ranges[THIRD] = "ranges";
    begin_with((struct map_placement){.replicas = 3,
                                      .replica = {{SELF, .state = own, .ts = full_since},
                                                  {OTHER, .state = REPLICA_FULL},
                                                  {THIRD, .state = REPLICA_OUT, .going = true}}},
               0);
}

/* The last question to a master for the writes of `of`, or for its own; 0: there is none. */
static uint64_t asked(node_id node, node_id of)
{
    const struct effect *effect;
    uint64_t request = 0;
    TAILQ_FOREACH (effect, &r.effects, link)
        if (effect->kind == EFFECT_SEND && effect->msg->type == MSG_MERGE_ASK &&
            effect->to.node == node && effect->msg->merge_ask.of == of)
            request = effect->msg->merge_ask.request;
    return request;
}

static void answer_of(node_id node, node_id of, hlc_ts settled, const char *ops)
{
    struct msg *m = msg_new(MSG_MERGED, NULL);
    m->merged =
        (struct msg_merged){.request = asked(node, of), .upto = 9, .settled = settled, .ts = 1};
    m->merged.ops = ops == NULL ? NULL : blob_new(bytes_of_text(ops));
    assert_int_not_equal(m->merged.request, 0);
    receive(node, m);
}

/* Whether writes from this time are taken when THIRD returns with them. */
static bool admits(hlc_ts oldest)
{
    r.oldest = oldest;
    third_connects();
    wait_us(100000);
    answer_of(THIRD, 0, 0, "writes");
    return emitted(EFFECT_PREPARE, 0) != NULL;
}

static void a_removed_master_that_returns_in_time_is_heard(void **state)
{
    (void)state;
    begin_removed(REPLICA_FULL, 0);
    assert_true(admits(WATERMARK + 1));
    assert_false(participant_refuses_master(r.p, THIRD));
}

static void a_removed_master_that_returns_late_is_heard_through_relays_only(void **state)
{
    (void)state;
    begin_removed(REPLICA_FULL, 0);
    assert_false(admits(WATERMARK));
    assert_true(participant_refuses_master(r.p, THIRD));
    wait_us(100000);
    answer_of(OTHER, THIRD, 0, "writes"); /* the other one has admitted them */
    assert_non_null(emitted(EFFECT_PREPARE, 0));
}

static void a_new_master_admits_nothing_of_a_removed_one(void **state)
{
    (void)state;
    begin_removed(REPLICA_COPYING, 0);
    assert_false(admits(hlc_from_ms(BASE_MS)));
    assert_false(participant_refuses_master(r.p, THIRD));
}

static void a_late_master_admits_nothing_that_was_forgotten_before_its_time(void **state)
{
    (void)state;
    begin_removed(REPLICA_FULL, hlc_from_ms(BASE_MS + 500));
    assert_false(admits(WATERMARK + hlc_from_ms(500)));
}

static void nothing_is_forgotten_beyond_what_a_relay_may_still_bring(void **state)
{
    (void)state;
    begin_removed(REPLICA_FULL, 0);
    commit_here(true);
    store();
    wait_us(100000);
    answer_of(OTHER, THIRD, WATERMARK - 5, NULL);
    answer_of(OTHER, 0, hlc_from_ms(BASE_MS), NULL);
    clear();
    struct msg *m = msg_new(MSG_MERGE_ASK, NULL);
    m->merge_ask = (struct msg_merge_ask){.request = 1, .heard = hlc_from_ms(BASE_MS)};
    receive(OTHER, m);
    assert_int_equal(expect(EFFECT_READ, 0)->point.merge.settled, WATERMARK - 5);
}

static void a_relay_says_up_to_when_it_refuses(void **state)
{
    (void)state;
    begin_removed(REPLICA_FULL, 0);
    struct msg *m = msg_new(MSG_MERGE_ASK, NULL);
    m->merge_ask = (struct msg_merge_ask){.request = 1, .of = THIRD};
    receive(OTHER, m);
    read_done(0, NULL);
    assert_int_equal(expect(EFFECT_SEND, MSG_MERGED)->msg->merged.settled, WATERMARK);
}

static void the_last_master_forgets_though_a_removed_one_is_still_a_node(void **state)
{
    (void)state;
    begin_with((struct map_placement){.replicas = 2,
                                      .replica = {{SELF, .state = REPLICA_FULL},
                                                  {OTHER, .state = REPLICA_OUT, .going = true}}},
               0);
    commit_here(true);
    store();
    clear();
    wait_us(SECOND);
    assert_int_equal(expect(EFFECT_READ, 0)->point.merge.settled, WATERMARK);
}

/* Its answer would move the number past writes to the other prefixes. */
static void a_relay_with_fewer_prefixes_is_asked_last(void **state)
{
    (void)state;
    r.ranges[THIRD] = "fewer ranges";
    begin_with((struct map_placement){.replicas = 3,
                                      .replica = {{SELF, .state = REPLICA_FULL},
                                                  {OTHER, .state = REPLICA_FULL},
                                                  {THIRD, .state = REPLICA_FULL}}},
               GONE);
    third_connects();
    wait_us(100000);
    assert_int_equal(asked(THIRD, GONE), 0);
    answer_of(OTHER, GONE, 0, NULL);
    wait_us(100000);
    assert_int_not_equal(asked(THIRD, GONE), 0);
}

static void writes_to_a_prefix_that_has_moved_away_do_not_block_the_rest(void **state)
{
    (void)state;
    wait_us(100000);
    r.misplaced = true;
    answer(expect_question(7), 9, 1, "writes");
    wait_us(100000);
    expect_question(7);
}

/* THIRD may have writes of the lost incarnation that the source of the initial copy lacks. */
static void a_restored_master_fetches_its_own_writes_from_every_other(void **state)
{
    (void)state;
    r.ranges[THIRD] = "ranges";
    r.rollback = rollback_encode(
        &(struct rollback){.stage = ROLLBACK_REPAIRING, .incarnation = INCARNATION - 1, .map = 1});
    begin_with((struct map_placement){.replicas = 3,
                                      .replica = {{SELF, .state = REPLICA_COPYING},
                                                  {OTHER, .state = REPLICA_FULL},
                                                  {THIRD, .state = REPLICA_FULL}}},
               0);
    third_connects();
    wait_us(100000);
    assert_int_not_equal(asked(OTHER, SELF), 0);
    assert_int_not_equal(asked(THIRD, SELF), 0);
}

/* Another master may have more of its writes than its disk has. */
static void a_restored_master_that_has_left_never_says_that_it_has_sent_all(void **state)
{
    (void)state;
    r.rollback = rollback_encode(
        &(struct rollback){.stage = ROLLBACK_OVER, .incarnation = INCARNATION - 1, .map = 1});
    begin_with((struct map_placement){.replicas = 2,
                                      .replica = {{SELF, .state = REPLICA_OUT, .going = true},
                                                  {OTHER, .state = REPLICA_FULL}}},
               0);
    store();
    clear();
    question(1, 0);
    read_done(1, "own");
    assert_int_equal(expect(EFFECT_SEND, MSG_MERGED)->msg->merged.settled, 0);
    clear();
    question(2, 1);
    wait_us(2 * SECOND);
    read_done(1, NULL);
    assert_null(emitted(EFFECT_SEND, MSG_MERGED));
}

static void a_new_master_copies_again_after_a_loss_was_accepted(void **state)
{
    (void)state;
    wait_us(100000);
    answer(expect_question(7), 7, 1, NULL);
    wait_us(100000);
    give_piece(expect(EFFECT_SEND, MSG_BASE_ASK)->msg->base_ask.request, 7);
    store();
    wait_us(100000);
    assert_true(participant_is_whole(r.p, 0));
    struct map *map = map_copy(participant_map(r.p));
    struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
    map->number = map->placement[0].replica[0].since = 2;
    m->map.body = map_encode(map, false);
    map_free(map);
    receive(HOME, m);
    assert_false(participant_is_whole(r.p, 0));
}

static void a_rollback_that_slow_clocks_have_dated_aborts_nothing(void **state)
{
    (void)state;
    r.rollback = rollback_encode(&(struct rollback){
        .stage = ROLLBACK_QUARANTINED, .incarnation = INCARNATION - 1, .to_ms = BASE_MS - 600000});
    begin(REPLICA_FULL, REPLICA_FULL);
    receive(HOME, msg_new(MSG_OUTCOME, &(struct tx_head){.txid = txid_make(BASE_MS, SELF, 1)}));
    assert_int_equal(expect(EFFECT_SEND, MSG_RESULT)->msg->result.status, ASSENT_EXPIRED);
}

static void a_restored_master_gets_its_writes_that_wait_for_a_lock(void **state)
{
    (void)state;
    wait_us(100000);
    r.locked = true;
    answer(expect_question(7), 9, 1, "writes");
    struct msg *m = msg_new(MSG_MERGE_ASK, NULL);
    m->merge_ask = (struct msg_merge_ask){.request = 1, .of = OTHER};
    receive(OTHER, m);
    r.locked = false;
    wait_us(SECOND);
    assert_null(emitted(EFFECT_READ, 0));
    store();
    wait_us(100000);
    expect(EFFECT_READ, 0);
}

static void the_last_full_master_relays_while_it_is_being_removed(void **state)
{
    (void)state;
    r.ranges[THIRD] = "ranges";
    begin_with((struct map_placement){.replicas = 3,
                                      .replica = {{SELF, .state = REPLICA_COPYING},
                                                  {OTHER, .state = REPLICA_FULL, .going = true},
                                                  {THIRD, .state = REPLICA_OUT, .going = true}}},
               0);
    wait_us(100000);
    assert_int_not_equal(asked(OTHER, THIRD), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define MERGE_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        MERGE_TEST(what_comes_counts_when_it_is_durable),
        MERGE_TEST(an_answer_counts_once),
        cmocka_unit_test_setup_teardown(a_new_master_copies_again_after_a_loss_was_accepted,
                                        setup_new, teardown),
        cmocka_unit_test_teardown(a_rollback_that_slow_clocks_have_dated_aborts_nothing, teardown),
        cmocka_unit_test_teardown(a_restored_master_fetches_its_own_writes_from_every_other,
                                  teardown),
        MERGE_TEST(a_restored_master_gets_its_writes_that_wait_for_a_lock),
        cmocka_unit_test_teardown(the_last_full_master_relays_while_it_is_being_removed, teardown),
        MERGE_TEST(what_is_refused_is_tried_again),
        MERGE_TEST(a_question_without_an_answer_is_put_again),
        MERGE_TEST(a_question_waits_for_something_new),
        MERGE_TEST(nothing_is_forgotten_that_the_other_one_has_not_heard),
        MERGE_TEST(nothing_is_settled_after_who_is_in_doubt),
        MERGE_TEST(writes_to_a_prefix_that_has_moved_away_do_not_block_the_rest),
        cmocka_unit_test_teardown(a_removed_master_that_returns_in_time_is_heard, teardown),
        cmocka_unit_test_teardown(a_removed_master_that_returns_late_is_heard_through_relays_only,
                                  teardown),
        cmocka_unit_test_teardown(a_new_master_admits_nothing_of_a_removed_one, teardown),
        cmocka_unit_test_teardown(a_late_master_admits_nothing_that_was_forgotten_before_its_time,
                                  teardown),
        cmocka_unit_test_teardown(nothing_is_forgotten_beyond_what_a_relay_may_still_bring,
                                  teardown),
        cmocka_unit_test_teardown(a_relay_says_up_to_when_it_refuses, teardown),
        cmocka_unit_test_teardown(the_last_master_forgets_though_a_removed_one_is_still_a_node,
                                  teardown),
        cmocka_unit_test_teardown(a_restored_master_that_has_left_never_says_that_it_has_sent_all,
                                  teardown),
        cmocka_unit_test_teardown(a_relay_with_fewer_prefixes_is_asked_last, teardown),
#define NEW_TEST(name, setup) cmocka_unit_test_setup_teardown(name, setup, teardown)
        NEW_TEST(a_piece_waits_for_the_writes_that_are_in_it, setup_new),
        NEW_TEST(a_piece_whose_writes_do_not_come_is_asked_for_again, setup_new),
        NEW_TEST(nothing_is_forgotten_while_a_master_is_new, setup_donor),
        NEW_TEST(a_piece_is_given_by_the_same_map_only, setup_donor),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
