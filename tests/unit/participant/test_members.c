/* participant/core/majority: the courses of events that few seeds of the simulator have. The
 * members of the one prefix are the participants from 11 on, and participant 11 is tested. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "participant/core/participant.h"
#include "participant/core/record.h"

#define BASE_MS   UINT64_C(1700000000000)
#define SECOND    UINT64_C(1000000)
#define HOME      1
#define SELF      11
#define PREFIX_ID 77

static struct {
    struct participant *p;
    struct effects effects;
    uint64_t now_us;
    uint32_t log_wait_us;
    struct map *map; /* the next one is made from it */
    struct record standing;
} r;

static hlc_ts at(uint64_t ms)
{
    return hlc_from_ms(BASE_MS + ms);
}

/* ---- a resource in which every transaction writes the prefix ---- */

struct claim {
    char unused;
};

static enum claim_state claim(void *arg, const struct tx_head *head, const struct msg_prepare *m,
                              void *owner, struct claim **out, struct refusal *refusal)
{
    (void)arg, (void)head, (void)m, (void)owner, (void)refusal;
    *out = xcalloc(1, sizeof **out);
    return CLAIM_HELD;
}

static void written(void *arg, const struct claim *c, void (*each)(void *, struct bytes),
                    void *each_arg)
{
    (void)arg, (void)c;
    each(each_arg, bytes_of_text("key"));
}

static bool each_write(void *arg, const struct client_name *client, struct blob *writes,
                       void (*each)(void *, struct bytes), void *each_arg)
{
    (void)client, (void)writes;
    written(arg, NULL, each, each_arg);
    return true;
}

static int placement_of(void *arg, struct bytes key)
{
    (void)arg, (void)key;
    return 0;
}

static struct blob *part(void *arg, int placement, struct bytes key)
{
    (void)arg, (void)placement, (void)key;
    return blob_new(bytes_of_text("ranges"));
}

static bool is_piece(void *arg, struct bytes rows, hlc_ts from, hlc_ts to)
{
    (void)arg, (void)rows;
    return from <= to;
}

static void decided(void *arg, struct claim *c)
{
    (void)arg, (void)c;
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

/* Makes a step, and then lets every record become durable. */
static void step(struct event e)
{
    struct effects own;
    struct effect *effect;
    effects_init(&own);
    e.now_us = r.now_us;
    e.log_wait_us = r.log_wait_us;
    e.wall_ms = BASE_MS + r.now_us / 1000;
    participant_step(r.p, &e, &own);
    while ((effect = TAILQ_FIRST(&own)) != NULL) {
        TAILQ_REMOVE(&own, effect, link);
        TAILQ_INSERT_TAIL(&r.effects, effect, link);
        assert_int_not_equal(effect->kind, EFFECT_HALT);
        if (effect->kind != EFFECT_PERSIST && effect->kind != EFFECT_PREPARE)
            continue;
        if (effect->record.kind == RECORD_STANDING) {
            blob_unref(r.standing.body);
            r.standing = effect->record;
            blob_ref(r.standing.body);
        }
        TAILQ_CONCAT(&r.effects, &effect->then, link);
        e.kind = EVENT_STORED;
        e.stored = (struct event_stored){.kind = effect->record.kind, .txid = effect->record.txid};
        participant_step(r.p, &e, &own);
    }
}

static void receive(node_id from, struct msg *m)
{
    step((struct event){.kind = EVENT_MESSAGE, .from = addr_node(from), .msg = m});
    msg_unref(m);
}

static void pass_ms(uint64_t ms)
{
    for (uint64_t i = 0; i < ms; i += 10) {
        r.now_us += 10000;
        step((struct event){.kind = EVENT_TICK});
    }
}

static void forget_sent(void)
{
    effects_free(&r.effects);
    effects_init(&r.effects);
}

/* The last such message since forget_sent(), or NULL. */
static const struct msg *sent(enum msg_type type, node_id to)
{
    const struct effect *effect;
    const struct msg *last = NULL;
    TAILQ_FOREACH (effect, &r.effects, link)
        if (effect->kind == EFFECT_SEND && effect->msg->type == type && effect->to.node == to)
            last = effect->msg;
    return last;
}

static const struct msg *must_send(enum msg_type type, node_id to)
{
    const struct msg *m = sent(type, to);
    if (m == NULL) {
        fail_msg("no %s was sent to %d", msg_name(type), to);
        abort();
    }
    return m;
}

/* ---- maps ---- */

static struct map_replica *replica(node_id node)
{
    return &r.map->placement[0].replica[node - SELF];
}

static void start(void)
{
    static const struct resource resource = {.claim = claim,
                                             .written = written,
                                             .each_write = each_write,
                                             .placement_of = placement_of,
                                             .part = part,
                                             .is_piece = is_piece,
                                             .decided = decided,
                                             .release = release,
                                             .granted = granted};
    const struct participant_config config = {.self = SELF,
                                              .incarnation = 1,
                                              .coordinators = 1,
                                              .coordinator = {HOME},
                                              .in_doubt_timeout_ms = 1000,
                                              .retention_ms = 3600000,
                                              .clock_ahead_ms = 5000,
                                              .lease_ms = 1200,
                                              .map = r.map};
    r.p = participant_new(&config, &resource);
    assert_true(r.standing.body == NULL || participant_restore(r.p, &r.standing));
    participant_start(r.p, r.now_us, BASE_MS + r.now_us / 1000, &r.effects);
    for (int node = SELF; node < SELF + r.map->placement[0].replicas; node++)
        step((struct event){
            .kind = EVENT_PEER_UP,
            .peer = {.node = (node_id)(node == SELF ? HOME : node), .incarnation = 5}});
    pass_ms(200);
}

/* The prefix has just been converted, so each standby's position is at(0). */
static void begin(int members, node_id primary)
{
    r.map = map_new(1);
    r.map->number = 2;
    struct map_placement *p = &r.map->placement[0];
    p->replicas = members;
    p->majority = (struct map_majority){true, true, false, true, PREFIX_ID, 2, 2, at(0)};
    for (int node = SELF; node < SELF + members; node++)
        *replica((node_id)node) =
            (struct map_replica){.node = (node_id)node,
                                 .state = node == primary ? REPLICA_FULL : REPLICA_FOLLOWING,
                                 .member = true,
                                 .ended = node == primary ? 0 : at(0)};
    r.now_us = SECOND;
    effects_init(&r.effects);
    start();
}

static void next_map(void)
{
    struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
    r.map->number++;
    m->map.body = map_encode(r.map, false);
    receive(HOME, m);
    assert_int_equal(participant_map(r.p)->number, r.map->number);
}

static void name_primary(node_id successor, hlc_ts ceiling)
{
    struct map_majority *m = &r.map->placement[0].majority;
    struct map_replica *primary = replica(map_primary(&r.map->placement[0])->node);
    primary->state = REPLICA_FOLLOWING;
    primary->ended = m->begins = r.map->ceiling = ceiling;
    primary->ended_term = m->founded ? 0 : m->term;
    replica(successor)->state = REPLICA_FULL;
    m->founded = false;
    m->term = m->changed = r.map->number + 1;
    next_map();
}

static int teardown(void **state)
{
    (void)state;
    effects_free(&r.effects);
    participant_free(r.p);
    map_free(r.map);
    blob_unref(r.standing.body);
    memset(&r, 0, sizeof r);
    return 0;
}

/* ---- messages ---- */

static struct tx_head head_of(uint64_t number)
{
    return (struct tx_head){.txid = txid_make(BASE_MS, 0, number), .home = {HOME, 5}, .epoch = 2};
}

static void keep(uint64_t number)
{
    const struct tx_head head = head_of(number);
    struct msg *m = msg_new(MSG_KEEP, &head);
    m->keep.participants = (struct participants){1, {SELF + 1}};
    m->keep.writes = blob_new(bytes_of_text("writes"));
    receive(HOME, m);
}

static void prepare(uint64_t number)
{
    const struct tx_head head = head_of(number);
    struct msg *m = msg_new(MSG_PREPARE, &head);
    m->prepare = (struct msg_prepare){.participants = {1, {SELF}},
                                      .time_left_ms = 8000,
                                      .pin = 1,
                                      .has_standbys = true,
                                      .ops = blob_new(bytes_of_text("ops"))};
    receive(HOME, m);
}

static void commit(uint64_t number, node_id primary, hlc_ts ts)
{
    const struct tx_head head = head_of(number);
    struct msg *m = msg_new(MSG_DECIDE, &head);
    m->decide.outcome = (struct outcome){OUTCOME_COMMITTED, ts, ASSENT_OK};
    m->decide.participants = (struct participants){1, {primary}};
    receive(HOME, m);
}

static void receive_members(enum msg_type type, node_id from, struct writer *body)
{
    struct msg *m = msg_new(type, NULL);
    m->members.body = writer_blob(body);
    receive(from, m);
}

static void report(node_id from, hlc_ts position)
{
    struct writer w = {0};
    const uint32_t term = r.map->placement[0].majority.term;
    standing_write(&w, &(struct standing){.id = PREFIX_ID, .term = term, .position = position});
    receive_members(MSG_STANDING, from, &w);
}

/* What the participant tells the other members next. */
static struct standing standing(void)
{
    struct standing own = {0};
    forget_sent();
    pass_ms(200);
    struct reader body = reader_of(blob_bytes(must_send(MSG_STANDING, SELF + 1)->members.body));
    assert_true(standing_read(&body, &own));
    return own;
}

static void collect(node_id from)
{
    struct writer w = {0};
    const uint32_t term = r.map->placement[0].majority.term;
    collect_write(&w, &(struct collect){.id = PREFIX_ID, .term = term, .request = 1});
    receive_members(MSG_COLLECT, from, &w);
}

/* Answers the last COLLECT to this member with a position and no commits. */
static void answer(node_id from, hlc_ts position)
{
    struct reader body = reader_of(blob_bytes(must_send(MSG_COLLECT, from)->members.body));
    struct writer w = {0};
    struct collect head = {0};
    assert_true(collect_read(&body, &head));
    head.position = position;
    collect_write(&w, &head);
    receive_members(MSG_COLLECTED, from, &w);
}

/* Answers the request for versions with a round that has no changes. */
static void give_round(node_id from, hlc_ts upto)
{
    struct writer rows = {0};
    struct msg *m = msg_new(MSG_FOLLOWED, NULL);
    filled_head_write(&rows, &(struct filled_head){.upto = upto});
    m->fill = (struct msg_fill){.request = must_send(MSG_FILL_ASK, from)->fill_ask.request,
                                .number = 1,
                                .to = upto,
                                .rows = writer_blob(&rows)};
    receive(from, m);
}

/* The first round may only make the participant raise its ceiling. */
static void give(node_id from, hlc_ts upto)
{
    give_round(from, upto);
    pass_ms(200);
    give_round(from, upto);
}

/* ---- a standby ---- */

static void a_standby_answers_a_successor_only_when_it_knows_its_outcomes(void **state)
{
    (void)state;
    struct collect head = {0};
    struct kept_commit kept = {0};
    begin(3, SELF + 1);
    keep(1);
    name_primary(SELF + 2, at(3000));
    collect(SELF + 2);
    pass_ms(300);
    assert_null(sent(MSG_COLLECTED, SELF + 2));
    commit(1, SELF + 1, at(500));
    struct reader body = reader_of(blob_bytes(must_send(MSG_COLLECTED, SELF + 2)->members.body));
    assert_true(collect_read(&body, &head) && kept_commit_read(&body, &kept));
    assert_int_equal(kept.id.ts, at(500));
}

/* After a rescue, no coordinator may be able to tell the outcome. */
static void a_standby_needs_no_outcome_once_it_has_copied_all_of_that_term(void **state)
{
    (void)state;
    begin(3, SELF + 1);
    keep(1);
    name_primary(SELF + 2, at(3000));
    name_primary(SELF + 1, at(5000));
    collect(SELF + 1);
    pass_ms(200);
    give(SELF + 1, at(2999));
    pass_ms(200);
    assert_null(sent(MSG_COLLECTED, SELF + 1));
    give(SELF + 1, at(3000));
    pass_ms(200);
    must_send(MSG_COLLECTED, SELF + 1);
}

static void secure(uint64_t number, hlc_ts ts)
{
    struct writer w = {0};
    commit_id_write(&w, &(struct commit_id){ts, head_of(number).txid});
    receive_members(MSG_SECURE, SELF + 1, &w);
}

static void assert_collects_only(node_id successor, hlc_ts ts)
{
    struct collect head = {0};
    struct kept_commit kept = {0};
    collect(successor);
    struct reader body = reader_of(blob_bytes(must_send(MSG_COLLECTED, successor)->members.body));
    assert_true(collect_read(&body, &head) && kept_commit_read(&body, &kept));
    assert_int_equal(kept.id.ts, ts);
    assert_false(kept_commit_read(&body, &kept));
}

static void a_standby_releases_a_commit_that_was_forced_after_its_term(void **state)
{
    (void)state;
    begin(5, SELF + 1);
    for (uint64_t i = 1; i <= 3; i++)
        keep(i);
    secure(1, at(3000));
    secure(2, at(3001));
    name_primary(SELF + 2, at(3000));
    secure(3, at(3002));
    assert_collects_only(SELF + 2, at(3000));
    name_primary(SELF + 3, at(5000));
    assert_collects_only(SELF + 3, at(3000));
}

static void a_standby_whose_disk_hangs_lets_the_others_answer_a_successor(void **state)
{
    (void)state;
    begin(5, SELF + 1);
    name_primary(SELF + 2, at(3000));
    r.log_wait_us = 10 * SECOND;
    collect(SELF + 2);
    assert_null(sent(MSG_COLLECTED, SELF + 2));
    r.log_wait_us = 0;
    pass_ms(200);
    must_send(MSG_COLLECTED, SELF + 2);
}

static void a_standby_refuses_the_writes_of_an_earlier_term(void **state)
{
    (void)state;
    begin(3, SELF + 1);
    keep(1);
    must_send(MSG_RECEIPT, HOME);
    name_primary(SELF + 2, at(3000));
    forget_sent();
    keep(2);
    assert_null(sent(MSG_RECEIPT, HOME));
}

static void a_standby_that_copies_all_keys_again_keeps_its_position(void **state)
{
    (void)state;
    struct collect head = {0};
    begin(3, SELF + 1);
    give(SELF + 1, at(700));
    replica(SELF)->state = REPLICA_COPYING;
    next_map();
    participant_free(r.p);
    start();
    name_primary(SELF + 2, at(3000));
    collect(SELF + 2);
    struct reader body = reader_of(blob_bytes(must_send(MSG_COLLECTED, SELF + 2)->members.body));
    assert_true(collect_read(&body, &head));
    assert_int_equal(head.position, at(700));
}

static void the_first_position_in_a_new_history_survives_a_restart(void **state)
{
    (void)state;
    begin(3, SELF + 1);
    replica(SELF)->ts = at(600);
    next_map();
    pass_ms(200);
    give(SELF + 1, at(700));
    assert_int_equal(standing().position, at(700));
    participant_free(r.p);
    start();
    assert_int_equal(standing().position, at(700));
}

/* ---- a successor ---- */

static void a_successor_copies_up_to_the_greatest_position_before_it_serves(void **state)
{
    (void)state;
    begin(3, SELF + 1);
    name_primary(SELF, at(3000));
    pass_ms(100);
    answer(SELF + 2, at(700));
    pass_ms(100);
    assert_false(participant_serves(r.p, 0));
    give(SELF + 2, at(700));
    assert_true(participant_serves(r.p, 0));
    assert_int_equal(standing().position, at(3000));
}

/* The first member may release a commit after its answer, but then a later position covers it. */
static void a_successor_among_five_reads_the_positions_of_the_same_members_again(void **state)
{
    (void)state;
    begin(5, SELF + 1);
    name_primary(SELF, at(3000));
    pass_ms(100);
    answer(SELF + 2, at(0));
    answer(SELF + 3, at(0));
    assert_false(participant_serves(r.p, 0));
    answer(SELF + 4, at(0));
    answer(SELF + 1, at(0));
    assert_false(participant_serves(r.p, 0));
    answer(SELF + 2, at(0));
    answer(SELF + 3, at(0));
    assert_true(participant_serves(r.p, 0));
}

static void a_successor_asks_another_majority_if_its_donor_sends_no_versions(void **state)
{
    (void)state;
    begin(5, SELF + 1);
    name_primary(SELF, at(3000));
    pass_ms(100);
    for (int round = 0; round < 2; round++) {
        answer(SELF + 2, at(700));
        answer(SELF + 3, at(0));
    }
    forget_sent();
    for (int i = 0; i < 40; i++) {
        report(SELF + 2, at(700));
        pass_ms(100);
    }
    must_send(MSG_FILL_ASK, SELF + 2);
    for (int round = 0; round < 2; round++) {
        answer(SELF + 3, at(0));
        answer(SELF + 4, at(0));
    }
    assert_true(participant_serves(r.p, 0));
}

static void a_successor_copies_from_a_member_that_has_answered(void **state)
{
    (void)state;
    begin(3, SELF + 1);
    report(SELF + 1, at(900));
    name_primary(SELF, at(3000));
    pass_ms(100);
    must_send(MSG_FILL_ASK, SELF + 1);
    answer(SELF + 2, at(700));
    pass_ms(100);
    give(SELF + 2, at(700));
    assert_true(participant_serves(r.p, 0));
}

static void a_deposed_primary_takes_the_end_of_its_term_as_its_position(void **state)
{
    (void)state;
    begin(3, SELF + 1);
    name_primary(SELF, at(1000));
    pass_ms(100);
    answer(SELF + 2, at(0));
    name_primary(SELF + 2, at(3000));
    assert_int_equal(standing().position, at(3000));
}

/* ---- a primary ---- */

static uint16_t settled(uint64_t number)
{
    struct msg *m = msg_new(MSG_SETTLE_ASK, NULL);
    m->settle_ask.n = 1;
    m->settle_ask.txid = xmalloc(sizeof *m->settle_ask.txid);
    m->settle_ask.txid[0] = head_of(number).txid;
    receive(HOME, m);
    const struct msg *reply = sent(MSG_SETTLED, HOME);
    return reply == NULL ? 0 : reply->settled.n;
}

static void a_primary_acknowledges_a_commit_in_no_way_before_it_is_copied(void **state)
{
    (void)state;
    begin(3, SELF);
    prepare(1);
    const hlc_ts ts = must_send(MSG_VOTE, HOME)->vote.vote.prepare_ts;
    commit(1, SELF, ts);
    commit(1, SELF, ts);
    prepare(1);
    report(SELF + 1, ts - 1);
    r.p->past.watermark = at(1); /* SETTLED names only transactions from before it. */
    assert_int_equal(settled(1), 0);
    assert_null(sent(MSG_DECIDED, HOME));
    report(SELF + 2, ts);
    must_send(MSG_DECIDED, HOME);
    assert_int_equal(settled(1), 1);
}

static void a_change_of_members_is_cleared_when_earlier_transactions_are_copied(void **state)
{
    (void)state;
    begin(4, SELF);
    prepare(1);
    const hlc_ts ts = must_send(MSG_VOTE, HOME)->vote.vote.prepare_ts + hlc_from_ms(2000);
    replica(SELF + 3)->member = false;
    r.map->placement[0].majority.changed = 3;
    next_map();
    pass_ms(200);
    report(SELF + 1, ts - 1);
    assert_true(standing().cleared < 3);
    commit(1, SELF, ts);
    assert_true(standing().cleared < 3);
    report(SELF + 1, at(9000));
    assert_int_equal(standing().cleared, 3);
}

static void a_primary_does_not_serve_a_paused_prefix(void **state)
{
    (void)state;
    begin(3, SELF);
    assert_true(participant_serves(r.p, 0));
    r.map->placement[0].majority.paused = true;
    next_map();
    assert_false(participant_serves(r.p, 0));
}

static void a_standby_releases_a_backlog_in_steps_that_outpace_new_commits(void **state)
{
    (void)state;
    const struct standing copied = {.id = PREFIX_ID, .term = 2, .copied = at(500)};
    struct writer w = {0};
    begin(3, SELF + 1);
    for (uint64_t i = 1; i <= 5000; i++) {
        keep(i);
        commit(i, SELF + 1, at(100) + i);
    }
    pass_ms(300);
    standing_write(&w, &copied);
    receive_members(MSG_STANDING, SELF + 1, &w);
    assert_int_equal(r.p->kept.n, 4500);
    for (uint64_t i = 5001; i <= 7000; i++)
        keep(i);
    pass_ms(110);
    assert_int_equal(r.p->kept.n, 4000);
    pass_ms(500);
    assert_int_equal(r.p->kept.n, 2000);
}

static const struct effect *last_read(void)
{
    const struct effect *effect, *last = NULL;
    TAILQ_FOREACH (effect, &r.effects, link)
        last = effect->kind == EFFECT_READ ? effect : last;
    if (last == NULL) {
        fail_msg("nothing was read");
        abort();
    }
    return last;
}

static void finish_read(uint64_t token, hlc_ts upto)
{
    struct writer w = {0};
    filled_head_write(&w, &(struct filled_head){.upto = upto});
    const struct event_read_done done = {.token = token, .results = writer_blob(&w)};
    forget_sent();
    step((struct event){.kind = EVENT_READ_DONE, .read_done = done});
    blob_unref(done.results);
}

static void take_first_piece(node_id asker, hlc_ts upto)
{
    struct msg *m = msg_new(MSG_FILL_ASK, NULL);
    m->fill_ask = (struct msg_fill_ask){.request = 1, .map = r.map->number, .from = at(0)};
    forget_sent();
    receive(asker, m);
    assert_false(last_read()->point.urgent);
    finish_read(last_read()->token, upto);
}

static void begin_with_backlog(void)
{
    begin(7, SELF);
    prepare(1);
    commit(1, SELF, at(100));
    replica(SELF + 1)->member = false;
    next_map();
    struct msg *m = msg_new(MSG_LEASE, NULL);
    m->lease = (struct msg_lease){.map = r.map->number, .ceiling = at(9000)};
    receive(HOME, m);
}

static void only_the_backlogs_of_four_standbys_are_read_without_throttling(void **state)
{
    (void)state;
    begin_with_backlog();
    for (unsigned i = 1; i <= 6; i++) {
        take_first_piece((node_id)(SELF + i), at(i));
        assert_int_equal(last_read()->point.urgent, i >= 2 && i <= 5);
    }
}

static void assert_effects(int reads, int pieces)
{
    const struct effect *effect;
    TAILQ_FOREACH (effect, &r.effects, link) {
        reads -= effect->kind == EFFECT_READ;
        pieces -= effect->kind == EFFECT_SEND;
    }
    assert_int_equal(reads, 0);
    assert_int_equal(pieces, 0);
}

static void standbys_at_one_position_share_the_reads_of_their_backlog(void **state)
{
    (void)state;
    begin_with_backlog();
    take_first_piece(SELF + 2, at(1));
    finish_read(last_read()->token, at(2));
    const uint64_t third = last_read()->token;
    take_first_piece(SELF + 3, at(1));
    assert_effects(0, 2);
    finish_read(third, at(3));
    assert_effects(1, 2);
    const uint64_t fourth = last_read()->token;
    fill_give_peer_down(r.p, SELF + 2);
    finish_read(fourth, at(4));
    assert_effects(1, 0);
    assert_int_equal(last_read()->point.since, at(3));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_standby_answers_a_successor_only_when_it_knows_its_outcomes),
        TEST(a_standby_needs_no_outcome_once_it_has_copied_all_of_that_term),
        TEST(a_standby_releases_a_backlog_in_steps_that_outpace_new_commits),
        TEST(a_standby_releases_a_commit_that_was_forced_after_its_term),
        TEST(a_standby_whose_disk_hangs_lets_the_others_answer_a_successor),
        TEST(a_standby_refuses_the_writes_of_an_earlier_term),
        TEST(a_standby_that_copies_all_keys_again_keeps_its_position),
        TEST(the_first_position_in_a_new_history_survives_a_restart),
        TEST(a_successor_copies_up_to_the_greatest_position_before_it_serves),
        TEST(a_successor_among_five_reads_the_positions_of_the_same_members_again),
        TEST(a_successor_asks_another_majority_if_its_donor_sends_no_versions),
        TEST(a_successor_copies_from_a_member_that_has_answered),
        TEST(a_deposed_primary_takes_the_end_of_its_term_as_its_position),
        TEST(a_primary_acknowledges_a_commit_in_no_way_before_it_is_copied),
        TEST(a_change_of_members_is_cleared_when_earlier_transactions_are_copied),
        TEST(standbys_at_one_position_share_the_reads_of_their_backlog),
        TEST(only_the_backlogs_of_four_standbys_are_read_without_throttling),
        TEST(a_primary_does_not_serve_a_paused_prefix),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
