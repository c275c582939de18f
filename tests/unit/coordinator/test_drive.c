/* The one coordinator of a cluster changes its map by itself: participants speak or are silent,
 * time goes on, and the replicas of the one prefix take the states that follow. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/protocol/failover.h"
#include "lib/protocol/map_history.h"
#include "coordinator/core/core.h"

#define BASE_MS UINT64_C(1700000000000)
#define NODES   16
#define P1      11
#define P2      12
#define P3      13
#define STEP_US UINT64_C(100000)

static struct {
    struct coordinator *c;
    uint64_t now_us;
    bool speaks[NODES];
    enum copy_stage stage[NODES];
    uint32_t knows[NODES]; /* the map; 0: the newest */
    uint64_t reached_us;   /* how far a follower is; 0: up to now */
    uint32_t described;
    struct blob *history;        /* as it was told last */
    uint32_t shown;              /* the newest map that the client was told of */
    struct msg_map_ordered told; /* the last answer to an order */
    char detail[DETAIL_BYTES_MAX + 1];
} r;

/* ---- a cluster file is the participants of the one prefix: "bc" for P2 and P3 ---- */

static bool names(struct bytes text, node_id node)
{
    return memchr(text.data, 'a' + node - P1, text.len) != NULL;
}

static struct map *fake_plan(void *arg, const struct map *now, struct bytes text,
                             assent_status *status, char *why, size_t why_size)
{
    struct map *m = map_new(1);
    struct map_placement *to = &m->placement[0];
    (void)arg;
    if (text.data[0] == '?') {
        map_free(m);
        *status = ASSENT_CONFIG;
        strncpy(why, "no such participant", why_size);
        return NULL;
    }
    *to = now->placement[0];
    to->replica[0].follows &= !names(text, P1);
    for (node_id node = P1; node <= P3; node++) {
        int i = 0;
        while (i < to->replicas && to->replica[i].node != node)
            i++;
        if (i < to->replicas)
            to->replica[i].going = !names(text, node);
        else if (names(text, node))
            to->replica[to->replicas++] = (struct map_replica){.node = node};
    }
    return m;
}

static bool fake_describe(void *arg, struct coordinator *c, const struct map *map, char *why,
                          size_t why_size)
{
    (void)arg;
    (void)c;
    (void)why;
    (void)why_size;
    r.described = map->described;
    return true;
}

static const char *fake_name(void *arg, node_id node)
{
    (void)arg;
    return node == P1 ? "p1" : node == P2 ? "p2" : NULL;
}

static struct blob *fake_history(void *arg, const struct map *now, const struct map *next,
                                 struct bytes restore)
{
    const struct map_change change = {.number = next->number,
                                      .made_ms = next->made_ms,
                                      .cause = next->cause,
                                      .by = next->by,
                                      .text = restore};
    (void)arg;
    return map_history_add(now->history, &change);
}

static const struct coordinator_files files = {
    .plan = fake_plan, .describe = fake_describe, .name = fake_name, .history = fake_history};

/* ---- the coordinator ---- */

/* The client hears of the map before the answer that speaks of it. */
static void tell_client(const struct msg *m)
{
    if (m->type == MSG_MAP_CHOSEN) {
        struct map *map = map_decode(blob_bytes(m->map.body));
        r.shown = map->number;
        map_free(map);
    } else if (m->type == MSG_MAP_ORDERED) {
        const struct blob *detail = m->map_ordered.detail;
        r.told = m->map_ordered;
        r.told.detail = NULL;
        r.history = blob_ref(m->map_ordered.history);
        snprintf(r.detail, sizeof r.detail, "%.*s", detail == NULL ? 0 : (int)detail->len,
                 detail == NULL ? "" : (const char *)detail->data);
        assert_int_equal(r.told.number, r.shown == 0 ? 1 : r.shown);
    }
}

static void step(struct event *e)
{
    struct effects effects;
    struct effect *effect;
    effects_init(&effects);
    e->now_us = r.now_us;
    e->wall_ms = BASE_MS + r.now_us / 1000;
    coordinator_step(r.c, e, &effects);
    TAILQ_FOREACH (effect, &effects, link) {
        if (effect->kind == EFFECT_SEND && effect->to.node == 0)
            tell_client(effect->msg);
        if (effect->kind != EFFECT_PERSIST)
            continue;
        struct event stored = {.kind = EVENT_STORED,
                               .stored = {.kind = effect->record.kind,
                                          .txid = effect->record.txid,
                                          .ballot = effect->ballot}};
        step(&stored);
    }
    effects_free(&effects);
}

static void speak(node_id node)
{
    struct writer copies = {0};
    struct msg *m = msg_new(MSG_LEASE_ASK, NULL);
    struct event e = {.kind = EVENT_MESSAGE, .from = addr_node(node), .msg = m};
    writer_u16(&copies, 0);
    writer_u8(&copies, (uint8_t)r.stage[node]);
    if (r.stage[node] == COPY_FOLLOWS)
        writer_u64(&copies,
                   hlc_from_ms(BASE_MS + (r.reached_us != 0 ? r.reached_us : r.now_us) / 1000));
    m->lease_ask.map = r.knows[node] != 0 ? r.knows[node] : coordinator_map(r.c)->number;
    m->lease_ask.ceiling = hlc_from_ms(BASE_MS + r.now_us / 1000);
    m->lease_ask.copies = blob_new(writer_view(&copies));
    writer_free(&copies);
    step(&e);
    msg_unref(m);
}

static void pass(uint64_t us)
{
    for (uint64_t until = r.now_us + us; r.now_us < until; r.now_us += STEP_US) {
        struct event tick = {.kind = EVENT_TICK};
        for (node_id node = 1; node < NODES; node++)
            if (r.speaks[node])
                speak(node);
        step(&tick);
    }
}

/* Takes the map. */
static void start_with(struct map *map)
{
    static const node_id participant[] = {P1, P2};
    struct effects effects;
    const struct coordinator_config config = {.self = 1,
                                              .incarnation = 1,
                                              .epoch = 1,
                                              .coordinators = 1,
                                              .coordinator = {1},
                                              .participants = 2,
                                              .participant = participant,
                                              .retention_ms = 3600000,
                                              .txid_skew_ms = 300000,
                                              .clock_ahead_ms = 5000,
                                              .lease_ms = 1200,
                                              .map = map,
                                              .files = &files,
                                              .seed = 1};
    r.c = coordinator_new(&config);
    map_free(map);
    effects_init(&effects);
    coordinator_start(r.c, r.now_us, BASE_MS, &effects);
    effects_free(&effects);
    r.speaks[P1] = r.speaks[P2] = true;
}

/* With this map, of which P1's replica has the state. */
static void start(enum replica_state p1)
{
    struct map *map = map_new(1);
    map->number = 1;
    map->placement[0].replicas = 2;
    map->placement[0].replica[0] = (struct map_replica){.node = P1, .state = p1};
    map->placement[0].replica[1] = (struct map_replica){.node = P2, .state = REPLICA_FULL};
    start_with(map);
}

static int end(void **state)
{
    (void)state;
    coordinator_free(r.c);
    memset(&r, 0, sizeof r);
    return 0;
}

static enum replica_state state_of(int i)
{
    return coordinator_map(r.c)->placement[0].replica[i].state;
}

static uint32_t away(void)
{
    struct coordinator_stats stats;
    coordinator_stats(r.c, &stats);
    return stats.replicas_away;
}

static void who_is_silent_is_dropped_and_comes_back(void **state)
{
    (void)state;
    start(REPLICA_FULL);
    pass(3000000);
    assert_int_equal(coordinator_map(r.c)->number, 1);
    r.speaks[P1] = false;
    pass(4000000);
    assert_int_equal(state_of(0), REPLICA_OUT);
    assert_int_equal(coordinator_map(r.c)->cause, MAP_LOST);
    assert_int_equal(away(), 1);
    r.speaks[P1] = true;
    pass(3000000);
    assert_int_equal(state_of(0), REPLICA_COPYING);
    r.stage[P1] = COPY_NEAR;
    pass(2000000);
    assert_int_equal(state_of(0), REPLICA_JOINING);
    r.stage[P1] = COPY_WHOLE;
    pass(2000000);
    assert_int_equal(state_of(0), REPLICA_FULL);
}

/* P1 follows P2. */
static void start_following(void)
{
    start(REPLICA_OUT);
    struct map *map = map_copy(coordinator_map(r.c));
    map->placement[0].replica[0].follows = true;
    coordinator_free(r.c);
    start_with(map);
    pass(3000000);
    assert_int_equal(state_of(0), REPLICA_COPYING);
    r.stage[P1] = COPY_NEAR;
    pass(1000000);
    assert_int_equal(state_of(0), REPLICA_FOLLOWING);
    r.stage[P1] = COPY_FOLLOWS;
}

/* Its prefix is not written there, so nobody waits for it when it is lost. */
static void a_follower_copies_follows_and_stays(void **state)
{
    (void)state;
    start_following();
    hlc_ts ts = coordinator_map(r.c)->placement[0].replica[0].ts;
    assert_int_equal(ts, coordinator_map(r.c)->ceiling);
    assert_int_equal(away(), 0);
    r.speaks[P1] = false;
    uint32_t number = coordinator_map(r.c)->number;
    pass(5000000);
    r.speaks[P1] = true;
    pass(5000000);
    assert_int_equal(coordinator_map(r.c)->number, number);
    r.stage[P1] = COPY_FAR; /* it was away for too long */
    pass(1000000);
    assert_int_equal(state_of(0), REPLICA_COPYING);
    assert_int_equal(coordinator_map(r.c)->placement[0].replica[0].ts, 0);
}

/* Orders that P1 takes over; 0: only asks. The timestamp that is told. */
static hlc_ts fail_over(hlc_ts cut, uint32_t map)
{
    static const struct client_name client = {"ops"};
    struct msg *m = msg_new(MSG_FAILOVER, NULL);
    struct event e = {.kind = EVENT_MESSAGE, .from = {.conn = 1}, .client = &client, .msg = m};
    const uint8_t p1[2] = {P1, 0}, first[2] = {0, 0};
    struct failover_plan plan;
    m->failover.request = 1;
    m->failover.map = map;
    m->failover.timeout_ms = 2000;
    m->failover.cut = cut;
    m->failover.to = blob_new(bytes_of(p1, 2));
    m->failover.prefixes = cut == 0 ? NULL : blob_new(bytes_of(first, 2));
    r.told.status = ASSENT_UNKNOWN;
    step(&e);
    msg_unref(m);
    if (cut != 0 || r.told.status != ASSENT_OK)
        return 0;
    assert_true(failover_plan_decode(blob_bytes(r.history), &plan));
    cut = plan.cut;
    assert_int_equal(plan.n, 1);
    assert_int_equal(plan.prefix[0].kind, FAILOVER_TAKES_OVER);
    failover_plan_free(&plan);
    blob_unref(r.history);
    r.history = NULL;
    return cut;
}

static void a_follower_takes_over_from_who_is_lost(void **state)
{
    (void)state;
    start_following();
    assert_int_equal(fail_over(0, 0), 0);
    assert_int_equal(r.told.status, ASSENT_INVALID);
    assert_non_null(strstr(r.detail, "nothing is lost"));
    r.speaks[P2] = false;
    r.stage[P1] = COPY_NEAR;
    pass(1500000);
    assert_int_equal(fail_over(0, 0), 0);
    assert_non_null(strstr(r.detail, "none is heard that has finished its first copy"));
    r.speaks[P2] = true;
    r.stage[P1] = COPY_FOLLOWS;
    pass(2000000); /* complete since it began */
    r.speaks[P2] = false;
    pass(1500000);
    uint32_t number = coordinator_map(r.c)->number;
    hlc_ts cut = fail_over(0, 0);
    assert_in_range(cut, coordinator_map(r.c)->placement[0].replica[0].ts,
                    hlc_from_ms(BASE_MS + r.now_us / 1000));
    fail_over(cut, number - 1);
    assert_int_equal(r.told.status, ASSENT_MAP_CHANGED);
    fail_over(cut, number);
    pass(2000000);
    assert_int_equal(r.told.status, ASSENT_OK);
    const struct map *m = coordinator_map(r.c);
    assert_int_equal(m->cause, MAP_FAILOVER);
    assert_int_equal(state_of(0), REPLICA_JOINING);
    assert_int_equal(state_of(1), REPLICA_OUT);
    assert_true(m->placement[0].replica[0].ts == cut && m->placement[0].replica[1].ts == cut);
    assert_true(m->placement[0].replica[1].apart == m->ceiling);
    fail_over(cut, number); /* the answer was lost */
    assert_int_equal(r.told.status, ASSENT_OK);
    pass(5000000); /* nobody else has it: it never stops joining */
    assert_int_equal(state_of(0), REPLICA_JOINING);
    r.stage[P1] = COPY_WHOLE;
    pass(2000000);
    assert_int_equal(state_of(0), REPLICA_FULL);
    assert_int_equal(coordinator_map(r.c)->placement[0].replica[0].apart, 0);
    r.speaks[P2] = true;
    pass(3500000);
    assert_int_equal(state_of(1), REPLICA_COPYING);
    assert_int_not_equal(coordinator_map(r.c)->placement[0].replica[1].apart, 0);
}

/* The time from when it speaks again until it is written; it copies during the second half. */
static uint64_t drop_and_wait(void)
{
    r.speaks[P1] = false;
    pass(3000000);
    assert_int_equal(state_of(0), REPLICA_OUT);
    uint64_t begun_us = r.now_us;
    r.speaks[P1] = true;
    r.stage[P1] = COPY_FAR;
    while (state_of(0) == REPLICA_OUT)
        pass(STEP_US);
    uint64_t out_us = r.now_us - begun_us;
    r.stage[P1] = COPY_NEAR;
    while (state_of(0) == REPLICA_COPYING)
        pass(STEP_US);
    uint64_t took_us = r.now_us - begun_us;
    assert_in_range(out_us, took_us * 2 / 5, took_us * 2 / 3);
    pass(1000000);
    r.stage[P1] = COPY_WHOLE;
    pass(1000000);
    assert_int_equal(state_of(0), REPLICA_FULL);
    return took_us;
}

static void who_is_lost_again_and_again_waits_longer(void **state)
{
    (void)state;
    start(REPLICA_FULL);
    pass(1000000);
    uint64_t last_us = drop_and_wait();
    assert_true(last_us < 3000000);
    for (int i = 0; i < 4; i++) {
        uint64_t took_us = drop_and_wait();
        assert_true(took_us > last_us * 3 / 2 && took_us < last_us * 5 / 2);
        last_us = took_us;
    }
    assert_true(drop_and_wait() < last_us * 3 / 2);
}

static void the_last_full_one_is_never_dropped(void **state)
{
    (void)state;
    start(REPLICA_FULL);
    pass(1000000);
    r.speaks[P1] = r.speaks[P2] = false;
    pass(5000000);
    assert_true(state_of(0) == REPLICA_FULL && state_of(1) == REPLICA_FULL);
}

static void order(const char *text, uint32_t described);

/* It may answer without one. */
static void who_never_asked_for_a_lease_is_not_dropped(void **state)
{
    const struct record leased = {.kind = RECORD_LEASED};
    start(REPLICA_FULL);
    r.speaks[P2] = false;
    pass(20000000);
    assert_int_equal(coordinator_map(r.c)->number, 1);
    order("bc", 0);
    assert_int_equal(r.told.status, ASSENT_CONFIG);
    assert_non_null(strstr(r.detail, "start or upgrade p2 first"));
    r.speaks[P2] = true;
    pass(1000000);
    r.speaks[P2] = false;
    pass(4000000);
    assert_int_equal(state_of(1), REPLICA_OUT);
    end(state);
    start(REPLICA_FULL); /* it has asked before this start */
    assert_true(coordinator_restore(r.c, &leased));
    r.speaks[P2] = false;
    pass(20000000);
    assert_int_equal(state_of(1), REPLICA_OUT);
}

static void who_joins_in_vain_copies_again_though_it_is_there(void **state)
{
    (void)state;
    start(REPLICA_JOINING);
    pass(5000000);
    assert_int_equal(state_of(0), REPLICA_COPYING);
    assert_int_equal(coordinator_map(r.c)->cause, MAP_COPIES);
}

static void order(const char *text, uint32_t described)
{
    static const struct client_name admin = {"admin"};
    struct msg *m = msg_new(MSG_MAP_ORDER, NULL);
    struct event e = {.kind = EVENT_MESSAGE, .from = {.conn = 77}, .client = &admin, .msg = m};
    m->map_order =
        (struct msg_map_order){++r.told.request, described, 10000, blob_new(bytes_of_text(text))};
    r.told.status = ASSENT_PENDING;
    step(&e);
    msg_unref(m);
}

static assent_status deny(const char *text, uint32_t described)
{
    struct msg *m = msg_new(MSG_MAP_ORDER, NULL);
    struct effects effects;
    struct effect *effect;
    m->map_order =
        (struct msg_map_order){++r.told.request, described, 10000, blob_new(bytes_of_text(text))};
    effects_init(&effects);
    coordinator_deny_order(r.c, &(struct event){.from.conn = 77, .msg = m}, "no admin", &effects);
    TAILQ_FOREACH (effect, &effects, link) {
        assert_int_equal(effect->kind, EFFECT_SEND);
        tell_client(effect->msg);
    }
    effects_free(&effects);
    msg_unref(m);
    return r.told.status;
}

static void an_order_is_not_denied_by_an_outdated_file_or_when_it_is_repeated(void **state)
{
    (void)state;
    start(REPLICA_FULL);
    pass(4000000);
    assert_int_equal(deny("ab", 0), ASSENT_DENIED);
    assert_string_equal(r.detail, "no admin");
    assert_int_equal(deny("ab", 9), ASSENT_STOPPING);
    order("ab", 0);
    pass(4000000);
    assert_int_equal(deny("ab", 0), ASSENT_OK);
}

/* "2 lost by c, 3 ordered by admin", as the coordinator tells a client. */
static const char *told_history(void)
{
    static const char *const cause[] = {"first", "lost", "copies", "again", "ordered", "left"};
    static char text[512];
    size_t n = 0;
    struct map_change change;
    struct msg *m = msg_new(MSG_MAP_ORDER, NULL);
    struct event e = {.kind = EVENT_MESSAGE, .from = {.conn = 77}, .msg = m};
    m->map_order.request = ++r.told.request;
    step(&e);
    msg_unref(m);
    struct reader history = reader_of(blob_bytes(r.history));
    text[0] = '\0';
    while (map_history_next(&history, &change))
        n += (size_t)snprintf(text + n, sizeof text - n, "%s%u %s", n == 0 ? "" : ", ",
                              change.number, cause[change.cause]);
    blob_unref(r.history);
    r.history = NULL;
    return text;
}

static void every_map_has_the_changes_before_it(void **state)
{
    (void)state;
    start(REPLICA_FULL);
    pass(3000000);
    assert_string_equal(told_history(), "");
    r.speaks[P1] = false;
    pass(4000000);
    assert_string_equal(told_history(), "2 lost");
    order("ab", 0);
    assert_int_equal(r.told.status, ASSENT_OK);
    r.speaks[P1] = true;
    pass(5000000);
    assert_string_equal(told_history(), "2 lost, 3 ordered, 4 copies");
    assert_int_equal(coordinator_map(r.c)->number, 4);
}

static void a_new_replica_is_filled_before_the_old_one_goes(void **state)
{
    (void)state;
    start(REPLICA_FULL);
    pass(1000000);
    r.speaks[P3] = true;
    order("bc", 0);
    assert_int_equal(r.told.status, ASSENT_OK);
    assert_true(r.described == 2 && r.told.number == 2);
    assert_int_equal(coordinator_map(r.c)->cause, MAP_ORDERED);
    pass(2000000);
    assert_int_equal(state_of(2), REPLICA_COPYING);
    r.stage[P3] = COPY_NEAR;
    pass(1000000);
    assert_int_equal(state_of(2), REPLICA_JOINING);
    assert_int_equal(state_of(0), REPLICA_FULL);
    r.stage[P3] = COPY_WHOLE;
    pass(200000);
    assert_int_equal(state_of(2), REPLICA_FULL);
    r.knows[P1] = coordinator_map(r.c)->number;
    pass(3000000);
    assert_int_equal(state_of(0), REPLICA_LEAVING); /* it may still answer reads */
    r.knows[P1] = 0;
    pass(1000000);
    assert_int_equal(state_of(0), REPLICA_OUT);
    assert_int_equal(coordinator_map(r.c)->cause, MAP_LEFT);
    assert_int_equal(coordinator_map(r.c)->closed_at[P1], coordinator_map(r.c)->number);
    pass(20000000);
    assert_int_equal(state_of(0), REPLICA_OUT);
    assert_int_equal(away(), 0); /* it has left */
}

static void an_order_by_somebody_who_compared_with_an_older_file_is_refused(void **state)
{
    (void)state;
    start(REPLICA_FULL);
    pass(1000000);
    order("?", 0);
    assert_int_equal(r.told.status, ASSENT_CONFIG);
    assert_int_equal(coordinator_map(r.c)->number, 1);
    order("ab", 0);
    assert_int_equal(r.told.status, ASSENT_OK);
    order("b", 0);
    assert_int_equal(r.told.status, ASSENT_MAP_CHANGED);
    order("ab", 0); /* the answer was lost */
    assert_int_equal(r.told.status, ASSENT_OK);
    assert_int_equal(coordinator_map(r.c)->number, 2);
    order("b", 2);
    assert_int_equal(r.told.status, ASSENT_OK);
    assert_int_equal(r.described, 3);
}

/* ---- a follower that shall become a participant ---- */

static void promote(void)
{
    static const struct client_name client = {"ops"};
    struct msg *m = msg_new(MSG_MAP_ORDER, NULL);
    struct event e = {.kind = EVENT_MESSAGE, .from = {.conn = 1}, .client = &client, .msg = m};
    m->map_order.timeout_ms = 2000;
    m->map_order.text = blob_new(bytes_of_text("a"));
    step(&e);
    msg_unref(m);
    assert_false(coordinator_map(r.c)->placement[0].replica[0].follows);
}

static void lose_the_full_one(void)
{
    r.speaks[P2] = false;
    r.reached_us = r.now_us;
}

static void a_follower_follows_while_nobody_has_the_last_part_for_it(void **state)
{
    (void)state;
    start_following();
    pass(2000000);
    lose_the_full_one();
    pass(1500000);
    r.knows[P1] = coordinator_map(r.c)->number;
    promote();
    pass(500000);
    assert_int_equal(state_of(0), REPLICA_FOLLOWING);
    r.knows[P1] = 0;
    pass(500000);
    assert_int_equal(state_of(0), REPLICA_FOLLOWING);
    assert_int_equal(fail_over(0, 0), hlc_from_ms(BASE_MS + r.reached_us / 1000));
    r.speaks[P2] = true;
    pass(500000);
    assert_int_equal(state_of(0), REPLICA_JOINING);
}

static void a_follower_that_joins_in_vain_follows_again(void **state)
{
    (void)state;
    start_following();
    pass(2000000);
    promote();
    lose_the_full_one();
    pass(500000);
    assert_int_equal(state_of(0), REPLICA_JOINING);
    pass(3000000);
    assert_int_equal(state_of(0), REPLICA_FOLLOWING);
    assert_int_equal(fail_over(0, 0), hlc_from_ms(BASE_MS + r.reached_us / 1000));
    r.speaks[P2] = true; /* to the coordinator only: writes must not wait for it again and again */
    pass(1000000);
    assert_int_equal(state_of(0), REPLICA_FOLLOWING);
    r.reached_us = 0;
    pass(500000);
    assert_int_equal(state_of(0), REPLICA_JOINING);
}

static void a_follower_that_is_lost_while_it_joins_can_still_take_over(void **state)
{
    (void)state;
    start_following();
    const hlc_ts began = coordinator_map(r.c)->placement[0].replica[0].ts;
    pass(2000000);
    promote();
    for (int i = 0; i < 10 && state_of(0) != REPLICA_JOINING; i++)
        pass(STEP_US);
    assert_int_equal(state_of(0), REPLICA_JOINING);
    r.stage[P1] = COPY_WHOLE; /* in a report under the map before, which no longer counts */
    r.knows[P1] = coordinator_map(r.c)->number - 1;
    pass(STEP_US);
    r.speaks[P1] = false;
    pass(2000000);
    assert_int_equal(state_of(0), REPLICA_FOLLOWING);
    assert_int_equal(coordinator_map(r.c)->placement[0].replica[0].ts, began);
    lose_the_full_one();
    pass(2000000);
    r.stage[P1] = COPY_FOLLOWS;
    r.knows[P1] = 0;
    r.speaks[P1] = true;
    pass(500000);
    assert_int_equal(fail_over(0, 0), hlc_from_ms(BASE_MS + r.reached_us / 1000));
}

static void no_follower_goes_back_to_before_it_began_to_follow(void **state)
{
    (void)state;
    start_following();
    pass(2000000);
    lose_the_full_one();
    pass(1500000);
    const struct map *m = coordinator_map(r.c);
    fail_over(m->placement[0].replica[0].ts - 1, m->number); /* another prefix stopped earlier */
    pass(2000000);
    assert_int_equal(r.told.status, ASSENT_INVALID);
    assert_non_null(strstr(r.detail, "no common recovery point"));
    assert_int_equal(state_of(0), REPLICA_FOLLOWING);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(who_is_silent_is_dropped_and_comes_back, end),
        cmocka_unit_test_teardown(a_follower_copies_follows_and_stays, end),
        cmocka_unit_test_teardown(a_follower_takes_over_from_who_is_lost, end),
        cmocka_unit_test_teardown(a_follower_follows_while_nobody_has_the_last_part_for_it, end),
        cmocka_unit_test_teardown(a_follower_that_joins_in_vain_follows_again, end),
        cmocka_unit_test_teardown(a_follower_that_is_lost_while_it_joins_can_still_take_over, end),
        cmocka_unit_test_teardown(no_follower_goes_back_to_before_it_began_to_follow, end),
        cmocka_unit_test_teardown(who_is_lost_again_and_again_waits_longer, end),
        cmocka_unit_test_teardown(the_last_full_one_is_never_dropped, end),
        cmocka_unit_test_teardown(who_never_asked_for_a_lease_is_not_dropped, end),
        cmocka_unit_test_teardown(who_joins_in_vain_copies_again_though_it_is_there, end),
        cmocka_unit_test_teardown(an_order_is_not_denied_by_an_outdated_file_or_when_it_is_repeated,
                                  end),
        cmocka_unit_test_teardown(every_map_has_the_changes_before_it, end),
        cmocka_unit_test_teardown(a_new_replica_is_filled_before_the_old_one_goes, end),
        cmocka_unit_test_teardown(an_order_by_somebody_who_compared_with_an_older_file_is_refused,
                                  end),
    };
    return cmocka_run_group_tests_name("drive", tests, NULL, NULL);
}
