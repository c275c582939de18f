/* participant/core/replication/fill: pieces, several at a time, and which are the last part, for
 * who copies and for who gives. Participant 11 is tested, 12 is the other replica of the one
 * prefix, coordinator 1 the home. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/limits.h"
#include "lib/protocol/map.h"
#include "participant/core/participant.h"
#include "participant/core/record.h"
#include "lib/base/bytes.h"

#define BASE_MS     UINT64_C(1700000000000)
#define SECOND      UINT64_C(1000000)
#define SELF        11
#define OTHER       12
#define HOME        1
#define INCARNATION 3

static struct {
    struct participant *p;
    struct effects effects;
    uint64_t now_us;
    bool locked;                   /* the next claim waits until one is released */
    void *waiter;                  /* its owner */
    struct record reached, filled; /* the last durable ones */
    hlc_ts begins;
    uint32_t former_claims;
} r;

/* ---- a resource that refuses nothing ---- */

struct claim {
    int unused;
};

static enum claim_state claim(void *arg, const struct tx_head *head, const struct msg_prepare *m,
                              void *owner, struct claim **out, struct refusal *refusal)
{
    (void)arg;
    (void)head;
    (void)m;
    (void)refusal;
    *out = xcalloc(1, sizeof **out);
    if (!r.locked)
        return CLAIM_HELD;
    r.locked = false;
    r.waiter = owner;
    return CLAIM_WAITING;
}

static enum claim_state claim_read(void *arg, const struct msg_read *m, void *owner,
                                   struct claim **out, struct refusal *refusal)
{
    (void)m;
    return claim(arg, NULL, NULL, owner, out, refusal);
}

static struct claim *claim_within(void *arg, struct blob *ops, struct blob *keys, void *owner)
{
    (void)arg, (void)ops, (void)keys, (void)owner;
    r.former_claims++;
    return xcalloc(1, sizeof(struct claim));
}

static void writers(void *arg, const struct claim *c, void (*each)(void *each_arg, void *owner),
                    void *each_arg)
{
    (void)arg, (void)c, (void)each, (void)each_arg;
}

static hlc_ts begins(void *arg, const struct claim *c)
{
    (void)arg, (void)c;
    return r.begins;
}

static const struct followed *not_followed(void *arg, const struct claim *c)
{
    (void)arg, (void)c;
    return NULL;
}

static bool shared(void *arg, const struct claim *c)
{
    (void)arg, (void)c;
    return true;
}

static bool placed(void *arg, struct claim *c, const struct participants *participants,
                   uint32_t map)
{
    (void)arg, (void)c, (void)participants;
    return map == participant_map(r.p)->number;
}

static void written(void *arg, const struct claim *c,
                    void (*each)(void *each_arg, struct bytes key), void *each_arg)
{
    (void)arg;
    (void)c;
    (void)each;
    (void)each_arg;
}

static struct blob *part(void *arg, int placement, struct bytes key)
{
    (void)arg;
    (void)placement;
    (void)key;
    return blob_new(bytes_of_text("ops"));
}

static bool is_piece(void *arg, struct bytes rows, hlc_ts from, hlc_ts to)
{
    (void)arg;
    return rows.len > 0 && from <= to;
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
    void *waiter = r.waiter;
    (void)arg;
    r.waiter = NULL;
    return waiter;
}

/* ---- events ---- */

static void step(struct event *e)
{
    e->now_us = r.now_us;
    e->wall_ms = BASE_MS + r.now_us / 1000;
    participant_step(r.p, e, &r.effects);
}

static void receive(node_id from, struct msg *m)
{
    struct event e = {.kind = EVENT_MESSAGE, .from = addr_node(from), .msg = m};
    step(&e);
    msg_unref(m);
}

static void clear(void)
{
    effects_free(&r.effects);
    effects_init(&r.effects);
}

/* The first record becomes durable, and what waited for it is sent. False: there is none. */
static bool store_one(void)
{
    struct effect *effect;
    struct effects stored;
    TAILQ_FOREACH (effect, &r.effects, link)
        if (effect->kind == EFFECT_PERSIST || effect->kind == EFFECT_PREPARE)
            break;
    if (effect == NULL)
        return false;
    struct event e = {.kind = EVENT_STORED,
                      .stored = {.kind = effect->record.kind, .txid = effect->record.txid}};
    if (e.stored.kind == RECORD_REACHED || e.stored.kind == RECORD_FILLED) {
        struct record *note = e.stored.kind == RECORD_REACHED ? &r.reached : &r.filled;
        blob_unref(note->body);
        *note = effect->record;
        blob_ref(note->body);
    }
    effects_init(&stored);
    TAILQ_REMOVE(&r.effects, effect, link);
    TAILQ_INSERT_TAIL(&stored, effect, link);
    TAILQ_CONCAT(&r.effects, &effect->then, link);
    step(&e);
    effects_free(&stored);
    return true;
}

static void store_all(void)
{
    while (store_one())
        continue;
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

static const struct effect *emitted(enum effect_kind kind, enum msg_type type)
{
    const struct effect *effect;
    TAILQ_FOREACH (effect, &r.effects, link)
        if (effect->kind == kind && (kind != EFFECT_SEND || effect->msg->type == type))
            return effect;
    return NULL;
}

static struct map *map_of(uint32_t number, enum replica_state self, enum replica_state other)
{
    struct map *m = map_new(1);
    m->number = number;
    m->placement[0] = (struct map_placement){
        .replicas = 2,
        .replica = {{SELF, .state = self, .since = number, .ts = hlc_from_ms(1)},
                    {OTHER, .state = other, .since = number, .ts = hlc_from_ms(1)}}};
    return m;
}

static void adopt(uint32_t number, enum replica_state self, enum replica_state other)
{
    struct map *map = map_of(number, self, other);
    struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
    m->map.body = map_encode(map, false);
    map_free(map);
    receive(HOME, m);
    assert_int_equal(participant_map(r.p)->number, number);
}

/* Takes the map, and restores what was durable before. */
static void begin_with(struct map *map)
{
    static const struct resource resource = {.claim = claim,
                                             .claim_read = claim_read,
                                             .claim_within = claim_within,
                                             .writers = writers,
                                             .begins = begins,
                                             .followed = not_followed,
                                             .shared = shared,
                                             .placed = placed,
                                             .written = written,
                                             .part = part,
                                             .is_piece = is_piece,
                                             .decided = decided,
                                             .release = release,
                                             .granted = granted};
    const struct participant_config config = {.self = SELF,
                                              .incarnation = INCARNATION,
                                              .coordinators = 1,
                                              .coordinator = {HOME},
                                              .in_doubt_timeout_ms = 1000,
                                              .retention_ms = 3600000,
                                              .clock_ahead_ms = 5000,
                                              .lease_ms = LEASE_MS_DEFAULT,
                                              .map = map,
                                              .seed = 1};
    static const node_id peer[] = {HOME, OTHER};
    effects_init(&r.effects);
    r.p = participant_new(&config, &resource);
    r.now_us = SECOND;
    map_free(map);
    assert_true(r.reached.body == NULL || participant_restore(r.p, &r.reached));
    assert_true(r.filled.body == NULL || participant_restore(r.p, &r.filled));
    participant_start(r.p, r.now_us, BASE_MS, &r.effects);
    for (int i = 0; i < 2; i++) {
        struct event e = {.kind = EVENT_PEER_UP, .peer = {.node = peer[i], .incarnation = 5}};
        step(&e);
    }
    store_all();
    clear();
}

static void begin(enum replica_state self, enum replica_state other)
{
    begin_with(map_of(1, self, other));
}

static void restart(void)
{
    struct map *map = map_copy(participant_map(r.p));
    effects_free(&r.effects);
    participant_free(r.p);
    begin_with(map);
}

static void commit(const struct tx_head *head)
{
    struct msg *m = msg_new(MSG_DECIDE, head);
    m->decide.outcome = (struct outcome){OUTCOME_COMMITTED, hlc_from_ms(BASE_MS + 2000), ASSENT_OK};
    m->decide.participants = (struct participants){2, {SELF, OTHER}};
    receive(HOME, m);
    store_all();
}

static int teardown(void **state)
{
    (void)state;
    effects_free(&r.effects);
    participant_free(r.p);
    blob_unref(r.reached.body);
    blob_unref(r.filled.body);
    memset(&r, 0, sizeof r);
    return 0;
}

/* ---- who copies ---- */

static const struct msg_fill_ask *asks(void)
{
    const struct effect *effect = emitted(EFFECT_SEND, MSG_FILL_ASK);
    if (effect == NULL) {
        fail_msg("it does not ask");
        abort(); /* the compiler does not know that it does not come here */
    }
    return &effect->msg->fill_ask;
}

/* Without rows; the next one begins with that key, NULL: all up to then has come. */
static struct blob *piece(const char *next, hlc_ts upto)
{
    const struct filled_head by_key = {.next = bytes_of_text(next == NULL ? "" : next)};
    const struct filled_head last = {.upto = upto};
    struct writer w = {0};
    filled_head_write(&w, next == NULL ? &last : &by_key);
    struct blob *rows = blob_new(writer_view(&w));
    writer_free(&w);
    return rows;
}

static void give_piece(uint64_t request, uint32_t number, hlc_ts to, const char *next)
{
    struct msg *m = msg_new(MSG_FILL, NULL);
    m->fill.request = request;
    m->fill.number = number;
    m->fill.to = to;
    m->fill.rows = piece(next, to);
    receive(OTHER, m);
}

/* All that there is. */
static void give(uint64_t request, hlc_ts to)
{
    give_piece(request, 1, to, NULL);
}

static void a_piece_from_before_it_joins_is_not_the_last_part(void **state)
{
    (void)state;
    begin(REPLICA_OUT, REPLICA_FULL);
    adopt(2, REPLICA_COPYING, REPLICA_FULL);
    assert_false(asks()->last);
    uint64_t request = asks()->request;
    clear();
    give(request, hlc_from_ms(BASE_MS));
    adopt(3, REPLICA_JOINING, REPLICA_FULL); /* before the piece is durable */
    store_all();
    assert_false(participant_is_whole(r.p, 0));
    clear();
    wait_us(SECOND / 4);
    assert_true(asks()->last);
    request = asks()->request;
    clear();
    give(request, hlc_from_ms(BASE_MS + 1));
    store_all();
    assert_true(participant_is_whole(r.p, 0));
}

static uint32_t records(void)
{
    const struct effect *effect;
    uint32_t n = 0;
    TAILQ_FOREACH (effect, &r.effects, link)
        n += effect->kind == EFFECT_PERSIST && effect->record.kind == RECORD_FILLED;
    return n;
}

static void store_piece(void)
{
    uint32_t before = records();
    while (records() == before)
        assert_true(store_one());
}

static bool asks_from(const char *key)
{
    return bytes_equal(blob_bytes(asks()->key), bytes_of_text(key));
}

static uint64_t begin_copy(void)
{
    begin(REPLICA_OUT, REPLICA_FULL);
    adopt(2, REPLICA_COPYING, REPLICA_FULL);
    uint64_t request = asks()->request;
    assert_int_equal(asks()->stored, 0);
    clear();
    return request;
}

static void pieces_are_stored_as_they_come(void **state)
{
    (void)state;
    hlc_ts to = hlc_from_ms(BASE_MS);
    uint64_t request = begin_copy();
    give_piece(request, 1, to, "b");
    give_piece(request, 2, to, "c");
    assert_int_equal(records(), 2);
    assert_null(emitted(EFFECT_SEND, MSG_FILL_ASK));
    store_piece();
    assert_int_equal(asks()->request, request);
    assert_int_equal(asks()->stored, 1);
    give_piece(request, 3, to, NULL);
    clear();
    wait_us(SECOND / 2); /* the last two are not durable yet: no round begins */
    assert_null(emitted(EFFECT_SEND, MSG_FILL_ASK));
}

static void what_comes_after_a_lost_piece_is_not_stored(void **state)
{
    (void)state;
    hlc_ts to = hlc_from_ms(BASE_MS);
    uint64_t request = begin_copy();
    give_piece(request, 1, to, "b");
    give_piece(request, 3, to, "d");
    give_piece(request, 1, to, "b");
    assert_int_equal(records(), 1);
    store_all();
    clear();
    wait_us(3 * SECOND);
    assert_int_not_equal(asks()->request, request);
    assert_int_equal(asks()->stored, 0);
    assert_int_equal(asks()->to, to);
    assert_true(asks_from("b"));
    request = asks()->request;
    clear();
    give_piece(request, 1, to, NULL);
    store_all();
    assert_int_equal(asks()->from, to);
}

/* The other end of a round that goes by the time of the changes. */
static void give_up_to(uint64_t request, uint32_t number, hlc_ts to, hlc_ts upto)
{
    struct msg *m = msg_new(MSG_FILL, NULL);
    m->fill.request = request;
    m->fill.number = number;
    m->fill.to = to;
    m->fill.rows = piece(NULL, upto);
    receive(OTHER, m);
}

static void a_round_is_over_when_all_up_to_its_time_has_come(void **state)
{
    (void)state;
    hlc_ts to = hlc_from_ms(BASE_MS);
    uint64_t request = begin_copy();
    give_up_to(request, 1, to, to - 9);
    give_up_to(request, 2, to, to - 4);
    store_all();
    clear();
    wait_us(3 * SECOND); /* the donor is silent */
    uint64_t bytes, total;
    assert_true(participant_copy(r.p, 0, &bytes, &total));
    assert_true(bytes > 0 && total >= bytes);
    assert_int_equal(asks()->from, to - 4);
    assert_int_equal(asks()->to, to);
    assert_null(asks()->key);
    request = asks()->request;
    clear();
    give_up_to(request, 1, to, to);
    store_all();
    assert_int_equal(asks()->from, to);
    assert_int_equal(asks()->to, 0);
}

static void what_is_no_piece_is_not_stored(void **state)
{
    (void)state;
    hlc_ts to = hlc_from_ms(BASE_MS);
    uint64_t request = begin_copy();
    give_up_to(request, 1, 1, 1); /* from an earlier time than it has: the resource refuses it */
    assert_int_equal(records(), 0);
    give_up_to(request, 1, to, to); /* nor is anything behind it */
    assert_int_equal(records(), 0);
    wait_us(SECOND / 4);
    assert_int_not_equal(asks()->request, request);
}

static void a_copy_does_not_resume_behind_a_stored_piece_up_to_timestamp_0(void **state)
{
    (void)state;
    struct blob *rows = piece("b", 0);
    const struct filled_record stored = {.map = 2, .rows = blob_bytes(rows)};
    r.filled = (struct record){.kind = RECORD_FILLED, .body = filled_record_encode(&stored)};
    blob_unref(rows);
    begin_with(map_of(2, REPLICA_COPYING, REPLICA_FULL));
    wait_us(3 * SECOND);
    assert_null(asks()->key);
}

static void who_loses_its_donor_goes_on_with_the_next(void **state)
{
    (void)state;
    struct event down = {.kind = EVENT_PEER_DOWN, .peer = {.node = OTHER}};
    struct event up = {.kind = EVENT_PEER_UP, .peer = {.node = OTHER, .incarnation = 6}};
    uint64_t request = begin_copy();
    give_piece(request, 1, hlc_from_ms(BASE_MS), "b");
    step(&down);
    store_all();
    step(&up);
    clear();
    wait_us(SECOND / 4);
    assert_true(asks_from("b"));
}

/* ---- a follower ---- */

static void give_follower(uint64_t request, hlc_ts to, uint32_t stale_us, bool more)
{
    struct msg *m = msg_new(MSG_FOLLOWED, NULL);
    struct blob *rows = piece(NULL, to), *row = blob_new(bytes_of_text(more ? "row" : ""));
    m->fill.request = request;
    m->fill.number = 1;
    m->fill.to = to;
    m->fill.stale_us = stale_us;
    m->fill.rows = blob_join(blob_bytes(rows), blob_bytes(row));
    blob_unref(rows);
    blob_unref(row);
    receive(OTHER, m);
}

static struct followed followed(void)
{
    struct followed f;
    assert_true(participant_follows(r.p, 0, &f));
    return f;
}

static void a_follower_says_how_far_it_is_when_that_is_durable(void **state)
{
    (void)state;
    uint64_t request = begin_copy();
    give(request, hlc_from_ms(BASE_MS));
    store_all();
    adopt(3, REPLICA_FOLLOWING, REPLICA_FULL);
    uint64_t asked_us = r.now_us;
    request = asks()->request;
    assert_int_equal(asks()->from, hlc_from_ms(BASE_MS));
    clear();
    wait_us(SECOND / 5);
    give_follower(request, hlc_from_ms(BASE_MS + 300), 20000, true);
    assert_int_equal(followed().upto, hlc_from_ms(BASE_MS));
    store_all();
    assert_int_equal(followed().upto, hlc_from_ms(BASE_MS + 300));
    assert_int_equal(followed().fresh_us, asked_us - 20000);
    clear();
    wait_us(SECOND / 5); /* rounds go on, and without news they need no record */
    give_follower(asks()->request, hlc_from_ms(BASE_MS + 500), 0, false);
    assert_int_equal(records(), 0);
    assert_int_equal(followed().upto, hlc_from_ms(BASE_MS + 500));
}

static enum copy_stage stage_told(void)
{
    struct blob *stages = fill_stages(r.p, false);
    struct reader told = reader_of(blob_bytes(stages));
    assert_int_equal(reader_u16(&told), 0);
    enum copy_stage stage = reader_u8(&told);
    blob_unref(stages);
    return stage;
}

static const struct msg_fill_ask *asks_for_versions(void)
{
    const struct effect *effect = emitted(EFFECT_SEND, MSG_FOLLOW_ASK);
    if (effect == NULL) {
        fail_msg("it does not ask for every version");
        abort();
    }
    return &effect->msg->fill_ask;
}

/* The donor has pruned the versions, so the follower asks again without them. */
static void lacks_versions(void)
{
    struct msg *m = msg_new(MSG_FILL, NULL);
    m->fill = (struct msg_fill){
        .request = asks_for_versions()->request, .number = 1, .status = ASSENT_PRUNED};
    clear();
    receive(OTHER, m);
    wait_us(SECOND / 4);
}

static void a_follower_cannot_go_back_from_a_last_part_without_versions(void **state)
{
    (void)state;
    give(begin_copy(), hlc_from_ms(BASE_MS));
    store_all();
    adopt(3, REPLICA_FOLLOWING, REPLICA_FULL);
    adopt(4, REPLICA_JOINING, REPLICA_FULL);
    assert_int_equal(stage_told(), COPY_FOLLOWS);
    adopt(5, REPLICA_FOLLOWING, REPLICA_FULL);
    assert_int_equal(followed().upto, hlc_from_ms(BASE_MS));
    clear();
    adopt(6, REPLICA_JOINING, REPLICA_FULL);
    store_all();
    lacks_versions();
    give_piece(asks()->request, 1, hlc_from_ms(BASE_MS + 300), "b");
    assert_int_equal(stage_told(), COPY_FAR);
    store_all();
    adopt(7, REPLICA_FOLLOWING, REPLICA_FULL); /* by what it had said before */
    assert_int_equal(followed().upto, 0);
    assert_int_equal(stage_told(), COPY_FAR);
}

/* It has followed up to BASE_MS + 100, and now joins under map 4. */
static void begin_promoted(void)
{
    give(begin_copy(), hlc_from_ms(BASE_MS));
    store_all();
    clear();
    adopt(3, REPLICA_FOLLOWING, REPLICA_FULL);
    give_follower(asks()->request, hlc_from_ms(BASE_MS + 100), 0, false);
    store_all();
    clear();
    adopt(4, REPLICA_JOINING, REPLICA_FULL);
    store_all();
}

static void a_follower_that_restarts_while_it_joins_can_go_back(void **state)
{
    (void)state;
    begin_promoted();
    restart();
    assert_int_equal(stage_told(), COPY_FOLLOWS);
    wait_us(SECOND / 4);
    assert_int_equal(asks_for_versions()->from, hlc_from_ms(BASE_MS + 100));
    adopt(5, REPLICA_FOLLOWING, REPLICA_FULL);
    assert_int_equal(followed().upto, hlc_from_ms(BASE_MS + 100));
}

static void a_follower_goes_back_from_the_middle_of_its_last_part(void **state)
{
    (void)state;
    const hlc_ts to = hlc_from_ms(BASE_MS + 900), upto = hlc_from_ms(BASE_MS + 400);
    begin_promoted();
    assert_true(asks_for_versions()->last);
    give_up_to(asks_for_versions()->request, 1, to, upto);
    store_all();
    assert_int_equal(stage_told(), COPY_FOLLOWS);
    restart();
    assert_int_equal(stage_told(), COPY_FOLLOWS);
    adopt(5, REPLICA_FOLLOWING, REPLICA_FULL);
    assert_int_equal(followed().upto, upto);
}

static void a_follower_joins_without_versions_that_its_donor_has_pruned(void **state)
{
    (void)state;
    begin_promoted();
    lacks_versions();
    assert_int_equal(asks()->from, hlc_from_ms(BASE_MS + 100));
    give_piece(asks()->request, 1, hlc_from_ms(BASE_MS + 300), "b");
    store_all();
    restart();
    assert_int_equal(stage_told(), COPY_FAR);
}

/* ---- a follower that takes over ---- */

static void who_takes_over_goes_back_before_it_votes(void **state)
{
    (void)state;
    const hlc_ts cut = hlc_from_ms(BASE_MS), upto = hlc_from_ms(BASE_MS + 900);
    begin(REPLICA_FOLLOWING, REPLICA_FULL);
    struct map *map = map_of(2, REPLICA_JOINING, REPLICA_OUT);
    map->placement[0].replica[0].ts = cut;
    map->placement[0].replica[0].apart = upto;
    struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
    m->map.body = map_encode(map, false);
    map_free(map);
    receive(HOME, m);
    const char *const next[] = {"b", NULL}; /* there is more than fits a piece */
    for (int i = 0; i < 2; i++) {
        const struct effect *read = emitted(EFFECT_READ, MSG_FILL);
        assert_true(read != NULL && read->point.then == cut && read->point.since == cut &&
                    read->point.at == upto);
        assert_true(read != NULL && read->point.resumes == (i > 0));
        struct event e = {.kind = EVENT_READ_DONE,
                          .read_done = {.token = read == NULL ? 0 : read->token,
                                        .results = piece(next[i], upto)}};
        clear();
        step(&e);
        blob_unref(e.read_done.results);
        assert_false(participant_is_whole(r.p, 0));
        store_all();
    }
    assert_true(participant_is_whole(r.p, 0));
    assert_null(emitted(EFFECT_SEND, MSG_FILL_ASK));
}

/* ---- who gives ---- */

/* The piece that is being read is there: its number; 0: none is. */
static uint32_t read_one(const char *next)
{
    const struct effect *effect = emitted(EFFECT_READ, MSG_FILL);
    if (effect == NULL)
        return 0;
    hlc_ts at = effect->point.at;
    struct event e = {.kind = EVENT_READ_DONE,
                      .read_done = {.token = effect->token, .results = piece(next, at)}};
    clear();
    step(&e);
    blob_unref(e.read_done.results);
    effect = emitted(EFFECT_SEND, MSG_FILL);
    return effect == NULL ? 0 : effect->msg->fill.number;
}

static void grant_lease(void)
{
    struct msg *m = msg_new(MSG_LEASE, NULL);
    m->lease = (struct msg_lease){.map = participant_map(r.p)->number,
                                  .sent_us = r.now_us,
                                  .lease_us = LEASE_MS_DEFAULT * 1000,
                                  .ceiling = hlc_from_ms(BASE_MS + 3000)};
    receive(HOME, m);
}

static void ask_for(uint64_t request, uint32_t stored)
{
    struct msg *m = msg_new(MSG_FILL_ASK, NULL);
    m->fill_ask = (struct msg_fill_ask){.request = request, .map = 2, .from = 1, .stored = stored};
    grant_lease();
    clear();
    receive(OTHER, m);
    store_all();
}

static void so_many_pieces_are_given_ahead(void **state)
{
    (void)state;
    begin(REPLICA_FULL, REPLICA_OUT);
    adopt(2, REPLICA_FULL, REPLICA_COPYING);
    ask_for(7, 0);
    for (uint32_t i = 1; i <= FILL_AHEAD; i++)
        assert_int_equal(read_one("next"), i);
    assert_int_equal(read_one("next"), 0);
    ask_for(6, 3); /* of an older request */
    assert_int_equal(read_one("next"), 0);
    ask_for(7, 1);
    assert_int_equal(read_one("next"), FILL_AHEAD + 1);
    assert_int_equal(read_one("next"), 0);
    ask_for(7, 3);
    assert_int_equal(read_one("next"), FILL_AHEAD + 2);
    assert_int_equal(read_one(NULL), FILL_AHEAD + 3);
    assert_int_equal(read_one(NULL), 0);
    ask_for(7, 4); /* it is over */
    assert_int_equal(read_one(NULL), 0);
}

static struct tx_head prepare(uint64_t number, uint32_t map);

static void a_follower_is_given_every_version(void **state)
{
    (void)state;
    begin(REPLICA_FULL, REPLICA_OUT);
    struct tx_head head = prepare(1, 1);
    adopt(2, REPLICA_FULL, REPLICA_FOLLOWING);
    commit(&head);
    ask_for(7, 0);
    const struct effect *read = emitted(EFFECT_READ, MSG_FILL);
    assert_true(read != NULL && read->point.versions);
    assert_int_equal(read_one(NULL), 0);
    assert_non_null(emitted(EFFECT_SEND, MSG_FOLLOWED));
}

/* The clocks of the coordinators were an hour ahead. */
static void a_timestamp_up_to_the_granted_ceiling_is_not_too_far_ahead(void **state)
{
    (void)state;
    const hlc_ts ahead = hlc_from_ms(BASE_MS + 3600000);
    char why[CLOCKS_WHY_BYTES];
    begin(REPLICA_FULL, REPLICA_FULL);
    assert_true(ts_refused(r.p, ahead, why, sizeof why));
    struct msg *m = msg_new(MSG_LEASE, NULL);
    m->lease = (struct msg_lease){.map = 1, .ceiling = ahead};
    receive(HOME, m);
    assert_false(ts_refused(r.p, ahead, why, sizeof why));
    assert_true(ts_refused(r.p, ahead + 1, why, sizeof why));
}

/* With a lease of 1.2 s that was asked for a second ago. */
static void begin_leased(enum replica_state other)
{
    struct msg *m = msg_new(MSG_LEASE, NULL);
    begin(REPLICA_FULL, other);
    m->lease = (struct msg_lease){
        .map = 1, .sent_us = r.now_us, .lease_us = 1200000, .ceiling = hlc_from_ms(BASE_MS + 3000)};
    r.now_us += SECOND;
    receive(HOME, m);
}

static bool reads_strongly(void)
{
    struct event e = {.kind = EVENT_MESSAGE,
                      .from.conn = 1,
                      .client = &(struct client_name){"app"},
                      .msg = msg_new(MSG_READ, NULL)};
    e.msg->read.level = READ_STRONG;
    e.msg->read.timeout_ms = 1000;
    clear();
    step(&e);
    msg_unref(e.msg);
    return emitted(EFFECT_READ, MSG_READ) != NULL;
}

static void a_lease_counts_from_when_it_was_asked_for(void **state)
{
    (void)state;
    begin_leased(REPLICA_FULL);
    assert_true(reads_strongly());
    r.now_us += SECOND / 5; /* the process stood still: no timer has run */
    assert_false(reads_strongly());
}

static void a_pause_is_reported_with_the_next_lease_request(void **state)
{
    (void)state;
    begin(REPLICA_FULL, REPLICA_FULL);
    wait_us(LEASE_ASK_US);
    assert_null(emitted(EFFECT_SEND, MSG_HEALTH));
    r.now_us += SECOND; /* The process stands still. */
    wait_us(0);
    const struct effect *report = emitted(EFFECT_SEND, MSG_HEALTH);
    assert_true(report != NULL && report->msg->health.paused_us >= SECOND - LEASE_ASK_US);
}

static void a_write_that_has_waited_through_a_pause_does_not_waive_the_lease(void **state)
{
    struct event waiting = {.kind = EVENT_TICK, .log_wait_us = SECOND};
    (void)state;
    begin(REPLICA_FULL, REPLICA_FULL);
    r.now_us += SECOND;
    step(&waiting);
    assert_int_equal(emitted(EFFECT_SEND, MSG_HEALTH)->msg->health.failure, HEALTH_WORKING);
    clear();
    r.now_us += LEASE_ASK_US;
    waiting.log_wait_us += LEASE_ASK_US;
    step(&waiting);
    assert_int_equal(emitted(EFFECT_SEND, MSG_HEALTH)->msg->health.failure, HEALTH_STALLED);
}

static void an_answer_that_has_waited_through_a_pause_does_not_waive_the_lease(void **state)
{
    struct msg *answer = msg_new(MSG_LEASE, NULL);
    (void)state;
    begin(REPLICA_FULL, REPLICA_FULL);
    answer->lease = (struct msg_lease){.map = 1, .sent_us = r.now_us};
    r.now_us += SECOND / 100;
    receive(HOME, answer);
    wait_us(LEASE_ASK_US);
    clear();
    r.now_us += SECOND; /* The process stands still, with a request unanswered. */
    wait_us(0);
    assert_int_equal(emitted(EFFECT_SEND, MSG_HEALTH)->msg->health.failure, HEALTH_WORKING);
    clear();
    wait_us(LEASE_ASK_US);
    assert_int_equal(emitted(EFFECT_SEND, MSG_HEALTH)->msg->health.failure, HEALTH_UNANSWERED);
}

static void a_slow_disk_is_written_again_until_it_is_fast(void **state)
{
    struct event slow = {.kind = EVENT_TICK, .log_wait_us = SECOND / 2};
    (void)state;
    begin(REPLICA_OUT, REPLICA_FULL);
    step(&slow);
    wait_us(LEASE_ASK_US);
    const struct effect *test = emitted(EFFECT_PERSIST, 0);
    assert_true(test != NULL && test->record.kind == RECORD_CEILING);
    store_all();
    clear();
    wait_us(LEASE_ASK_US);
    assert_null(emitted(EFFECT_PERSIST, 0));
}

static void a_full_disk_is_tested_with_a_write(void **state)
{
    struct event full = {.kind = EVENT_TICK, .disk_full = true};
    (void)state;
    begin(REPLICA_OUT, REPLICA_FULL);
    step(&full);
    wait_us(4 * SECOND);
    const struct effect *test = emitted(EFFECT_PERSIST, 0);
    assert_true(test != NULL && test->record.kind == RECORD_CEILING);
}

static void a_new_map_ends_a_lease(void **state)
{
    (void)state;
    begin_leased(REPLICA_FULL);
    adopt(2, REPLICA_FULL, REPLICA_OUT);
    store_all();
    assert_false(reads_strongly());
}

static void no_round_is_given_above_the_granted_ceiling(void **state)
{
    (void)state;
    begin_leased(REPLICA_COPYING);
    for (uint64_t ms = 3000; ms <= 3001; ms++) {
        struct msg *m = msg_new(MSG_FILL_ASK, NULL);
        m->fill_ask =
            (struct msg_fill_ask){.request = ms, .map = 1, .to = hlc_from_ms(BASE_MS + ms)};
        clear();
        receive(OTHER, m);
        store_all();
        assert_int_equal(emitted(EFFECT_READ, MSG_FILL) != NULL, ms == 3000);
    }
}

static void a_new_map_ends_what_is_given(void **state)
{
    (void)state;
    begin(REPLICA_FULL, REPLICA_OUT);
    adopt(2, REPLICA_FULL, REPLICA_COPYING);
    ask_for(7, 0);
    adopt(3, REPLICA_FULL, REPLICA_COPYING);
    assert_int_equal(read_one("next"), 1);
    const struct effect *effect;
    uint32_t refusals = 0;
    TAILQ_FOREACH (effect, &r.effects, link)
        refusals += effect->kind == EFFECT_SEND && effect->msg->type == MSG_FILL &&
                    effect->msg->fill.status == ASSENT_MAP_CHANGED;
    assert_int_equal(refusals, 1);
    assert_int_equal(read_one("next"), 0);
}

static struct tx_head prepare(uint64_t number, uint32_t map)
{
    struct tx_head head = {.txid = txid_make(BASE_MS, 0, number), .home = {HOME, 5}, .epoch = map};
    struct msg *m = msg_new(MSG_PREPARE, &head);
    m->prepare.participants = (struct participants){2, {SELF, OTHER}};
    m->prepare.time_left_ms = 8000;
    m->prepare.pin = INCARNATION;
    m->prepare.ops = blob_new(bytes_of_text("ops"));
    receive(HOME, m);
    store_all();
    assert_int_equal(emitted(EFFECT_SEND, MSG_VOTE) != NULL, r.waiter == NULL);
    clear();
    return head;
}

static bool gives_last_part(void)
{
    struct msg *m = msg_new(MSG_FILL_ASK, NULL);
    m->fill_ask = (struct msg_fill_ask){.request = 7, .map = 2, .last = true, .from = 1};
    clear();
    receive(OTHER, m);
    store_all();
    return emitted(EFFECT_READ, MSG_FILL) != NULL;
}

/* It was chosen by another donor, which knows outcomes that are in doubt here. */
static void a_round_of_another_donor_waits_for_what_is_in_doubt(void **state)
{
    (void)state;
    begin(REPLICA_FULL, REPLICA_OUT);
    struct tx_head head = prepare(1, 1);
    adopt(2, REPLICA_FULL, REPLICA_COPYING);
    struct msg *m = msg_new(MSG_FILL_ASK, NULL);
    m->fill_ask =
        (struct msg_fill_ask){.request = 7, .map = 2, .from = 1, .to = hlc_from_ms(BASE_MS + 3000)};
    grant_lease();
    clear();
    receive(OTHER, m);
    store_all();
    assert_null(emitted(EFFECT_READ, MSG_FILL));
    commit(&head);
    assert_non_null(emitted(EFFECT_READ, MSG_FILL));
}

static void who_waited_for_locks_is_judged_by_the_map_that_came_meanwhile(void **state)
{
    (void)state;
    begin(REPLICA_FULL, REPLICA_OUT);
    struct tx_head holder = prepare(1, 1);
    r.locked = true;
    prepare(2, 1);
    adopt(2, REPLICA_FULL, REPLICA_JOINING);
    clear();
    commit(&holder);
    const struct effect *vote = emitted(EFFECT_SEND, MSG_VOTE);
    assert_true(vote != NULL && vote->msg->vote.vote.reason == ASSENT_MAP_CHANGED);
}

static void a_new_prefix_is_not_copied_from_where_another_had_got_to(void **state)
{
    (void)state;
    const int same = 0, none = -1;
    begin(REPLICA_OUT, REPLICA_FULL);
    adopt(2, REPLICA_COPYING, REPLICA_FULL);
    give_piece(asks()->request, 1, hlc_from_ms(BASE_MS), "next");
    store_all();
    fill_moved(r.p, 1, &same);
    assert_non_null(r.p->fills.prefix[0].at.key);
    fill_moved(r.p, 1, &none);
    assert_null(r.p->fills.prefix[0].at.key);
}

static void who_has_voted_settles_before_it_asks_for_the_last_part_again(void **state)
{
    (void)state;
    const int none = -1;
    begin(REPLICA_OUT, REPLICA_FULL);
    adopt(2, REPLICA_JOINING, REPLICA_FULL);
    give(asks()->request, hlc_from_ms(BASE_MS));
    store_all();
    struct tx_head head = prepare(1, 2);
    struct map *split = map_of(2, REPLICA_JOINING, REPLICA_FULL);
    split->number = split->described = 3;
    fill_moved(r.p, 1, &none);
    r.p->effects = &r.effects;
    lease_adopt(r.p, split);
    wait_us(SECOND / 4);
    assert_null(emitted(EFFECT_SEND, MSG_FILL_ASK));
    commit(&head);
    wait_us(SECOND / 4);
    assert_true(asks()->last);
}

static void all_keys_are_never_the_last_part(void **state)
{
    (void)state;
    struct msg *m = msg_new(MSG_FILL, NULL);
    begin(REPLICA_OUT, REPLICA_FULL);
    adopt(2, REPLICA_JOINING, REPLICA_FULL);
    m->fill = (struct msg_fill){.request = asks()->request, .number = 1, .status = ASSENT_PRUNED};
    clear();
    receive(OTHER, m);
    wait_us(SECOND);
    assert_null(emitted(EFFECT_SEND, MSG_FILL_ASK));
    adopt(3, REPLICA_COPYING, REPLICA_FULL);
    assert_int_equal(asks()->from, 0);
}

/* The other one takes part in both: in the older one for other keys, as it held none of these. */
static void the_last_part_waits_for_what_began_under_an_older_map(void **state)
{
    (void)state;
    begin(REPLICA_FULL, REPLICA_OUT);
    struct tx_head older = prepare(1, 1);
    adopt(2, REPLICA_FULL, REPLICA_JOINING);
    prepare(2, 2);
    grant_lease();
    assert_false(gives_last_part());
    commit(&older);
    assert_true(gives_last_part());
}

/* ---- readers during a move ---- */

static void begin_reading(enum replica_state self, enum replica_state other)
{
    begin(self, other);
    r.begins = 0;
}

static void adopt_with(uint32_t number, struct map_replica self, struct map_replica other)
{
    struct map *map = map_of(number, self.state, other.state);
    struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
    self.node = SELF;
    other.node = OTHER;
    map->ceiling = self.ts;
    map->placement[0].replica[0] = self;
    map->placement[0].replica[1] = other;
    m->map.body = map_encode(map, false);
    map_free(map);
    receive(HOME, m);
}

static void a_donor_begins_no_round_before_its_first_lease(void **state)
{
    (void)state;
    struct msg *ask = msg_new(MSG_FILL_ASK, NULL), *lease = msg_new(MSG_LEASE, NULL);
    begin(REPLICA_FULL, REPLICA_OUT);
    adopt_with(2, (struct map_replica){.state = REPLICA_FULL, .ts = hlc_from_ms(BASE_MS)},
               (struct map_replica){.state = REPLICA_COPYING});
    ask->fill_ask = (struct msg_fill_ask){.request = 7, .map = 2};
    receive(OTHER, ask);
    store_all();
    assert_null(emitted(EFFECT_READ, MSG_FILL));
    lease->lease = (struct msg_lease){
        .map = 2, .sent_us = r.now_us, .lease_us = 1200000, .ceiling = hlc_from_ms(BASE_MS + 3000)};
    receive(HOME, lease);
    store_all();
    assert_non_null(emitted(EFFECT_READ, MSG_FILL));
}

static void a_piece_up_to_timestamp_0_is_not_stored(void **state)
{
    (void)state;
    begin(REPLICA_FULL, REPLICA_FULL);
    adopt_with(2, (struct map_replica){.state = REPLICA_COPYING},
               (struct map_replica){.state = REPLICA_FULL});
    const uint64_t request = asks()->request;
    clear();
    give_piece(request, 1, 0, "b");
    give_piece(request, 2, hlc_from_ms(BASE_MS), "c");
    assert_int_equal(records(), 0);
    wait_us(SECOND / 4);
    assert_null(asks()->key);
}

static void watch_from(enum msg_type type, hlc_ts since)
{
    static const struct client_name client = {"app"};
    struct msg *m = msg_new(type, NULL);
    struct event e = {.kind = EVENT_MESSAGE, .from = {.conn = 1}, .client = &client, .msg = m};
    m->watch.since = since;
    m->watch.ops = blob_new(bytes_of_text("ops"));
    clear();
    step(&e);
    msg_unref(m);
}

static bool history_serves_feed_from(hlc_ts since)
{
    r.former_claims = 0;
    watch_from(MSG_FEED, since);
    return r.former_claims > 0;
}

static void a_former_replica_serves_only_the_time_in_which_it_was_in_sync(void **state)
{
    (void)state;
    const hlc_ts synced = hlc_from_ms(1), left = hlc_from_ms(BASE_MS), cut = left - 100;
    const struct map_replica full = {.state = REPLICA_FULL}, out = {.ts = left};
    begin_reading(REPLICA_FULL, REPLICA_FULL);
    assert_false(history_serves_feed_from(synced));
    adopt_with(2, (struct map_replica){.state = REPLICA_LEAVING, .ts = left}, full);
    adopt_with(3, out, full);
    assert_false(history_serves_feed_from(synced - 1));
    assert_true(history_serves_feed_from(synced));
    assert_true(history_serves_feed_from(left - 1));
    const struct watch *w;
    TAILQ_FOREACH (w, &r.p->watches.list, link)
        assert_true(w->since != left - 1 || w->resolved == left);
    assert_false(history_serves_feed_from(left));

    /* A failover returns to a time before the move. */
    adopt_with(4, out,
               (struct map_replica){.state = REPLICA_JOINING, .ts = cut, .apart = left + 1});
    assert_true(history_serves_feed_from(cut - 1));
    assert_false(history_serves_feed_from(cut));
}

static void a_watch_from_before_a_copy_of_all_keys_is_behind(void **state)
{
    (void)state;
    const hlc_ts copied = hlc_from_ms(BASE_MS);
    const struct map_replica full = {.state = REPLICA_FULL};
    begin_reading(REPLICA_FULL, REPLICA_FULL);
    adopt_with(2, (struct map_replica){.state = REPLICA_COPYING}, full);
    give(asks()->request, copied);
    store_all();
    r.begins = copied + 10;
    adopt_with(3, (struct map_replica){.state = REPLICA_FULL, .ts = r.begins}, full);
    changes_missed(r.p->watches.changes, r.begins);
    watch_from(MSG_WATCH, copied - 1);
    const struct effect *refusal = emitted(EFFECT_SEND, MSG_WATCH_RESULT);
    assert_true(refusal != NULL && refusal->msg->watch_result.status == ASSENT_BEHIND);
    watch_from(MSG_WATCH, copied);
    assert_null(emitted(EFFECT_SEND, MSG_WATCH_RESULT));
    assert_int_equal(r.p->watches.n, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_piece_from_before_it_joins_is_not_the_last_part, teardown),
        cmocka_unit_test_teardown(pieces_are_stored_as_they_come, teardown),
        cmocka_unit_test_teardown(a_former_replica_serves_only_the_time_in_which_it_was_in_sync,
                                  teardown),
        cmocka_unit_test_teardown(a_watch_from_before_a_copy_of_all_keys_is_behind, teardown),
        cmocka_unit_test_teardown(what_comes_after_a_lost_piece_is_not_stored, teardown),
        cmocka_unit_test_teardown(a_round_is_over_when_all_up_to_its_time_has_come, teardown),
        cmocka_unit_test_teardown(what_is_no_piece_is_not_stored, teardown),
        cmocka_unit_test_teardown(a_follower_says_how_far_it_is_when_that_is_durable, teardown),
        cmocka_unit_test_teardown(a_follower_cannot_go_back_from_a_last_part_without_versions,
                                  teardown),
        cmocka_unit_test_teardown(a_follower_that_restarts_while_it_joins_can_go_back, teardown),
        cmocka_unit_test_teardown(a_follower_goes_back_from_the_middle_of_its_last_part, teardown),
        cmocka_unit_test_teardown(a_follower_joins_without_versions_that_its_donor_has_pruned,
                                  teardown),
        cmocka_unit_test_teardown(who_takes_over_goes_back_before_it_votes, teardown),
        cmocka_unit_test_teardown(who_loses_its_donor_goes_on_with_the_next, teardown),
        cmocka_unit_test_teardown(so_many_pieces_are_given_ahead, teardown),
        cmocka_unit_test_teardown(a_follower_is_given_every_version, teardown),
        cmocka_unit_test_teardown(a_timestamp_up_to_the_granted_ceiling_is_not_too_far_ahead,
                                  teardown),
        cmocka_unit_test_teardown(a_lease_counts_from_when_it_was_asked_for, teardown),
        cmocka_unit_test_teardown(a_pause_is_reported_with_the_next_lease_request, teardown),
        cmocka_unit_test_teardown(a_write_that_has_waited_through_a_pause_does_not_waive_the_lease,
                                  teardown),
        cmocka_unit_test_teardown(
            an_answer_that_has_waited_through_a_pause_does_not_waive_the_lease, teardown),
        cmocka_unit_test_teardown(a_slow_disk_is_written_again_until_it_is_fast, teardown),
        cmocka_unit_test_teardown(a_full_disk_is_tested_with_a_write, teardown),
        cmocka_unit_test_teardown(a_new_map_ends_a_lease, teardown),
        cmocka_unit_test_teardown(no_round_is_given_above_the_granted_ceiling, teardown),
        cmocka_unit_test_teardown(a_donor_begins_no_round_before_its_first_lease, teardown),
        cmocka_unit_test_teardown(a_piece_up_to_timestamp_0_is_not_stored, teardown),
        cmocka_unit_test_teardown(a_copy_does_not_resume_behind_a_stored_piece_up_to_timestamp_0,
                                  teardown),
        cmocka_unit_test_teardown(a_new_map_ends_what_is_given, teardown),
        cmocka_unit_test_teardown(a_round_of_another_donor_waits_for_what_is_in_doubt, teardown),
        cmocka_unit_test_teardown(who_waited_for_locks_is_judged_by_the_map_that_came_meanwhile,
                                  teardown),
        cmocka_unit_test_teardown(a_new_prefix_is_not_copied_from_where_another_had_got_to,
                                  teardown),
        cmocka_unit_test_teardown(who_has_voted_settles_before_it_asks_for_the_last_part_again,
                                  teardown),
        cmocka_unit_test_teardown(all_keys_are_never_the_last_part, teardown),
        cmocka_unit_test_teardown(the_last_part_waits_for_what_began_under_an_older_map, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
