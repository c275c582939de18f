/* sim [SEEDS [FIRST]]: so many runs of world.h must hold, and each planted bug must break one. */
#include <stdio.h>

#include "lib/base/mutant.h"
#include "participant/core/core.h"
#include "participant/kv/resource.h"
#include "tests/sim/database/world.h"
#include "lib/wire/ops_codec.h"

#define HOME         1
#define RETENTION_MS 120000u
#define BRANCH_MS    3000u
#define TIME_LEFT_MS 10000u
#define STEPS        2500
#define MUTANT_SEEDS 5000

enum mutant mutant_active;

static const struct participants both = {2, {SELF, SELF + 1}};
static const uint8_t cluster[SQL_CLUSTER_BYTES];

struct run {
    struct world w; /* first: the adapter's host gets one pointer */
    uint32_t incarnation;
    hlc_ts ceiling, floor;
    hlc_ts floor_emitted; /* The participant refuses older branches before it is durable. */
    struct effects storage;
    struct kv_resource *resource;
    struct participant *core;
    struct adapter *adapter;
};

static uint64_t wall_ms(const struct run *r)
{
    return WALL_MS + r->w.now_us / 1000;
}

/* By its txid, or its branch's id. */
static struct txn *txn_of(struct run *r, const struct txid *id)
{
    for (struct txn *t = r->w.txn; t < r->w.txn + r->w.txns; t++)
        if (txid_equal(&t->head.txid, id) || txid_equal(&t->id, id))
            return t;
    abort();
}

/* ---- the participant ---- */

static bool all_are(const struct txn *t, enum in_server state)
{
    return t->state == state && (t->twin == NULL || t->twin->state == state);
}

static bool any_lost(const struct txn *t)
{
    return t->lost || (t->twin != NULL && t->twin->lost);
}

static void heard(struct run *r, const struct msg *m)
{
    if (m->type == MSG_VOTE && txn_of(r, &m->head.txid)->vote.kind == VOTE_NONE) {
        struct txn *t = txn_of(r, &m->head.txid);
        t->vote = m->vote.vote;
        ids_check_vote(&r->w, t);
        require(&r->w, !t->meets_drain || t->vote.kind != VOTE_PREPARED,
                "a drained database votes for a new transaction");
        if (t->grouped) {
            t->twin->vote = t->vote;
            ids_check_vote(&r->w, t->twin);
        } else {
            branches_check_vote(&r->w, blob_bytes(m->vote.detail));
        }
        /* A restart repeats the logged vote, even if an abort has been carried out since (D2). */
        const bool repeated =
            t->outcome.kind == OUTCOME_ABORTED && (t->pin != r->incarnation || t->split);
        require(&r->w, t->vote.kind != VOTE_PREPARED || repeated || all_are(t, PREPARED),
                "a vote for what is not prepared");
        require(&r->w,
                t->vote.reason != ASSENT_SQL_FAILED || !sql_is_branch(&t->id) || t->twin != NULL ||
                    t->state != ABSENT || txid_ms(&t->id) < hlc_to_ms(r->floor_emitted) ||
                    r->w.now_us - t->sent_us >= SQL_BRANCH_WAIT_MS * UINT64_C(1000),
                "a branch is refused before its application had time to prepare it");
        require(&r->w,
                t->vote.reason != ASSENT_SQL_FAILED || t->twin != NULL || t->preparing_us == 0 ||
                    r->w.now_us - t->preparing_us >= SQL_BRANCH_WAIT_MS * UINT64_C(1000) ||
                    r->w.now_us - t->sent_us >= TIME_LEFT_MS * 3 / 4 * UINT64_C(1000),
                "a branch is refused while its prepare is running");
    } else if (m->type == MSG_DECIDED) {
        txn_of(r, &m->head.txid)->settled = true;
    } else if (m->type == MSG_READ_RESULT && m->read_result.request >= QUESTIONS) {
        ids_check_answer(&r->w, m);
    } else if (m->type == MSG_READ_RESULT && m->read_result.request >= OF_MEMBER) {
        branches_check_answer(&r->w, &r->w.txn[m->read_result.request - OF_MEMBER],
                              m->read_result.status);
    } else if (m->type == MSG_READ_RESULT && m->read_result.request >= 1 &&
               m->read_result.request <= TXNS) {
        const struct txn *t = &r->w.txn[m->read_result.request - 1];
        require(&r->w,
                t->restored || any_lost(t) ||
                    (m->read_result.status == ASSENT_UNKNOWN && r->w.loss_reported) ||
                    (r->w.service && t->diverged) || (t->twin != NULL && t->twin->restored) ||
                    (m->read_result.status == ASSENT_OK) == all_are(t, COMMITTED),
                "a client is told what its database has not done");
    }
}

static void carry_out(struct run *r, struct effects *effects)
{
    struct effect *effect;
    while ((effect = TAILQ_FIRST(effects)) != NULL) {
        TAILQ_REMOVE(effects, effect, link);
        require(&r->w, effect->kind != EFFECT_HALT, "the core halts");
        if (effect->kind == EFFECT_PERSIST && effect->record.kind == RECORD_WATERMARK)
            r->floor_emitted = effect->record.ts;
        if (effect->kind != EFFECT_SEND) {
            TAILQ_INSERT_TAIL(&r->storage, effect, link);
            continue;
        }
        heard(r, effect->msg);
        effect_free(effect);
    }
}

static void step(struct run *r, struct event e)
{
    struct effects effects;
    effects_init(&effects);
    e.now_us = r->w.now_us;
    e.wall_ms = wall_ms(r);
    if (r->w.violation == NULL)
        adapter_step(r->adapter, &e, &effects);
    drain_check(&r->w, r->adapter);
    carry_out(r, &effects);
}

static void deliver(struct run *r, node_id from, struct msg *m)
{
    step(r, (struct event){.kind = EVENT_MESSAGE,
                           .from = addr_node(from),
                           .client = &(struct client_name){"app"},
                           .msg = m});
    msg_unref(m);
}

static void core_step(void *arg, const struct event *e, struct effects *effects)
{
    participant_step(((struct run *)arg)->core, e, effects);
}

static struct participant *core_of(void *arg)
{
    return ((struct run *)arg)->core;
}

static bool allows(void *arg, const char *client, const struct op *op, char *why)
{
    (void)arg, (void)client;
    *why = '\0';
    return op_is_for_database(op->kind) || op_is_write(op->kind);
}

static bool is_payload(struct bytes payload)
{
    return payload.len == 1;
}

static const char *node_name(void *arg, node_id node)
{
    (void)arg;
    return node == SELF ? "db" : "other";
}

static void warn(void *arg, const char *event, const char *sentence)
{
    struct world *w = arg;
    char txid[TXID_TEXT_BYTES];
    w->loss_reported |= strcmp(event, "database.lost_commits") == 0;
    for (struct txn *t = w->txn; t < w->txn + w->txns; t++) {
        t->diverged |= strcmp(event, w->service ? "service.abandoned" : "database.diverged") == 0 &&
                       strstr(sentence, txid_text(&t->head.txid, txid)) != NULL;
        t->listed |= strstr(sentence, t->name.text) != NULL && strstr(sentence, "by hand") != NULL;
    }
}

static void start(struct run *r)
{
    r->w.order.moves = false; /* A participant starts with the active URL. */
    struct effects effects;
    const struct participant_config config = {.self = SELF,
                                              .incarnation = ++r->incarnation,
                                              .coordinators = 1,
                                              .coordinator = {HOME},
                                              .in_doubt_timeout_ms = 1000,
                                              .retention_ms = RETENTION_MS,
                                              .clock_ahead_ms = 5000,
                                              .txid_skew_ms = 30000,
                                              .changes_max = 16};
    r->resource = kv_resource_new(
        &(struct kv_policy){.arg = r, .self = SELF, .database_key = "db", .allows = allows});
    const struct resource resource = kv_resource_ops(r->resource);
    r->core = participant_new(&config, &resource);
    r->adapter = adapter_new(
        &(struct adapter_config){.self = SELF,
                                 .dialect = r->w.service ? SQL_SERVICE : SQL_POSTGRESQL,
                                 .floor = r->floor,
                                 .connections = r->w.service && r->incarnation % 3 == 2},
        &(struct adapter_host){r, core_step, server_submit, server_done, server_cut, node_name,
                               warn, is_payload, core_of, NULL, NULL, drain_order_of, drain_move});
    participant_restored(r->core, r->ceiling, r->floor, wall_ms(r));
    bool good = true;
    for (int id = 0; id < NOTES; id++)
        good = good && adapter_restore(r->adapter, &r->w.note[id]);
    for (const struct txn *t = r->w.txn; t < r->w.txn + r->w.txns; t++)
        if (t->prepared.kind != 0)
            good = good && adapter_restore(r->adapter, &t->prepared) &&
                   participant_restore(r->core, &t->prepared);
    require(&r->w, good, "a record cannot be read");
    effects_init(&effects);
    effects_init(&r->storage);
    TAILQ_INIT(&r->w.back);
    participant_start(r->core, r->w.now_us, wall_ms(r), &effects);
    adapter_start(r->adapter, BRANCH_MS, r->w.now_us, wall_ms(r), &effects);
    carry_out(r, &effects);
    step(r, (struct event){.kind = EVENT_PEER_UP, .peer = {HOME, 1}});
    step(r, (struct event){.kind = EVENT_PEER_CLOCK, .peer = {HOME, 1, 0, 100}});
}

/* The next start ends the database sessions of this one before it does anything. Calls to a service
 * can still arrive. */
static void die(struct run *r)
{
    r->w.works = r->w.service ? r->w.works : 0;
    for (int i = 0; i < r->w.works; i++)
        r->w.work[i].job = NULL;
    for (int i = 0; i < r->w.txns; i++) {
        r->w.txn[i].not_before_us = r->w.txn[i].preparing_us = 0;
        r->w.txn[i].commit_lost = false;
        r->w.txn[i].witnessed &= r->w.txn[i].noted;
    }
    effects_free(&r->storage);
    adapter_free(r->adapter);
    participant_free(r->core);
    kv_resource_free(r->resource);
}

/* ---- the log ---- */

static void keep(struct record *place, struct record record)
{
    blob_unref(place->body);
    *place = record;
    blob_ref(record.body);
}

static void make_durable(struct run *r, const struct record *record)
{
    if (record->kind == RECORD_CEILING) {
        r->ceiling = record->ts;
    } else if (record->kind == RECORD_WATERMARK) {
        r->floor = record->ts;
    } else if (record->kind == RECORD_DATABASE) {
        keep(&r->w.note[record_id_number(&record->txid)], *record);
        for (struct txn *t = r->w.txn; t < r->w.txn + r->w.txns; t++)
            t->noted |= *t->witness_row.text != '\0' &&
                        memmem(record->body->data, record->body->len, t->witness_row.text,
                               strlen(t->witness_row.text)) != NULL;
    } else if (record->kind == RECORD_APPLIED && !sql_is_branch(&record->txid)) {
        r->w.log_evidence[r->w.logged++] =
            (struct record){.kind = RECORD_COMMITTED, .txid = record->txid, .ts = record->ts};
    } else if (record->kind == RECORD_APPLIED) {
        txn_of(r, &record->txid)->branch_committed = true;
    } else if (record->kind == RECORD_PREPARED) {
        keep(&txn_of(r, &record->txid)->prepared, *record);
    } else {
        struct txn *t = txn_of(r, &record->txid);
        require(&r->w,
                t->prepared.kind == 0 || (t->grouped && record->kind == RECORD_ABORTED) ||
                    (r->w.service && t->diverged) ||
                    (t->state != PREPARED && (t->twin == NULL || t->twin->state != PREPARED)),
                "the log forgets what is still prepared");
        require(&r->w, t->prepared.kind != 0 || record->kind != RECORD_COMMITTED,
                "the log gets a commit twice");
        keep(&t->prepared, (struct record){0});
        keep(&t->ended, *record);
    }
}

static const struct record *look_up(struct run *r, const struct txid *id)
{
    static const struct record committed = {.kind = RECORD_COMMITTED};
    if (txid_ms(id) < hlc_to_ms(r->floor))
        return NULL;
    for (int i = r->w.logged; i-- > 0;)
        if (txid_equal(&r->w.log_evidence[i].txid, id))
            return &r->w.log_evidence[i];
    if (txid_route(id) != 0 && !sql_is_branch(id))
        return NULL;
    const struct txn *t = txn_of(r, id);
    if (sql_is_branch(id))
        return t->branch_committed ? &committed : NULL;
    return t->ended.kind == 0 ? NULL : &t->ended;
}

/* `dies`: nobody hears of it any more. */
static void storage_step(struct run *r, bool dies)
{
    struct effect *effect = TAILQ_FIRST(&r->storage), *send;
    if (effect == NULL || r->w.violation != NULL)
        return;
    const struct record *record = &effect->record;
    struct event e = {.kind = EVENT_STORED, .stored = {.kind = record->kind, .txid = record->txid}};
    TAILQ_REMOVE(&r->storage, effect, link);
    if (effect->kind == EFFECT_LOOKUP)
        e = (struct event){.kind = EVENT_LOADED,
                           .loaded = {record->txid, look_up(r, &record->txid)}};
    else if ((effect->kind == EFFECT_PREPARE || effect->refusable) && one_in(&r->w, 12))
        e.stored.status = ASSENT_DISK_FULL;
    else
        make_durable(r, record);
    if (!dies) {
        TAILQ_FOREACH (send, &effect->then, link)
            heard(r, send->msg);
        step(r, e);
    }
    effect_free(effect);
}

/* ---- programs and coordinators ---- */

static void begin(struct run *r)
{
    struct world *w = &r->w;
    struct txn *t = &w->txn[w->txns++];
    t->head = (struct tx_head){txid_make(wall_ms(r), 0, prng_u64(&w->prng)), {HOME, 1}, 1, 0};
    t->id = t->head.txid;
    t->caller = (int)prng_below(&w->prng, IDS);
    t->untagged = one_in(w, 4);
    if (w->service) {
        t->guard = (char)('0' + w->txns); /* It serves as the payload. */
    } else if (one_in(w, 2)) {
        t->guard = one_in(w, 3) ? ROW : one_in(w, 2) ? 'a' : 'b';
    } else {
        t->id = txid_make(wall_ms(r), SQL_BRANCH_ROUTE, prng_u64(&w->prng));
        t->state = one_in(w, 3) ? ABSENT : PREPARED;
        t->late = one_in(w, 3);
    }
    t->name = sql_name_of(cluster, SELF, &t->id);
    if (t->guard != 0 || w->txns == TXNS || one_in(w, 2))
        return;
    struct txn *twin = &w->txn[w->txns++];
    t->grouped = !t->untagged && !one_in(w, 3);
    *twin = *t;
    twin->caller = (t->caller + t->grouped) % IDS;
    twin->id = sql_branch_id(wall_ms(r), BRANCH_MS / 2, prng_u64(&w->prng));
    twin->name = sql_name_of(cluster, SELF, &twin->id);
    twin->twin = t;
    t->twin = twin;
}

static struct sql_key key_of(const struct txn *t, bool with_id)
{
    const struct sql_id id = id_of(t->caller);
    const struct sql_key key = sql_id_attach(sql_key_of("db"), with_id ? &id : NULL);
    return sql_key_mark(key, t->grouped ? SQL_MARK_GROUP : "");
}

static void send_prepare(struct run *r, struct txn *t)
{
    struct writer statement = {0};
    sql_statement_write(
        &statement, bytes_of_text(t->guard == ROW ? "UPDATE t SET n = 1 WHERE id = 7" : "SELECT 1"),
        1, NULL, 0);
    const struct sql_key key = key_of(t, !t->untagged);
    const struct sql_key second = key_of(t->grouped ? t->twin : t, t->grouped);
    const struct op op[] = {
        {.kind = OP_BRANCH, .key = bytes_of_text(key.text), .value = bytes_of(t->id.b, TXID_BYTES)},
        {.kind = OP_BRANCH,
         .key = bytes_of_text(second.text),
         .value = bytes_of((t->twin == NULL ? t : t->twin)->id.b, TXID_BYTES)},
        {.kind = OP_SQL, .key = bytes_of_text(key.text), .value = writer_view(&statement)},
        {.kind = OP_GUARD, .key = bytes_of(&t->guard, 1)},
        {.kind = OP_CALL, .key = bytes_of_text(key.text), .value = bytes_of(&t->guard, 1)}};
    struct msg *m = msg_new(MSG_PREPARE, &t->head);
    t->meets_drain |= t->pin == 0 && r->w.order.drained;
    t->sent_us = t->pin == 0 ? r->w.now_us : t->sent_us;
    t->pin = t->pin == 0 ? r->incarnation : t->pin;
    m->prepare = (struct msg_prepare){.participants = both,
                                      .priority_ms = txid_ms(&t->id),
                                      .ts = hlc_from_ms(wall_ms(r)),
                                      .time_left_ms = TIME_LEFT_MS,
                                      .pin = t->pin,
                                      .ops = r->w.service ? ops_encode(op + 4, 1)
                                             : sql_is_branch(&t->id)
                                                 ? ops_encode(op, t->twin == NULL ? 1 : 2)
                                                 : ops_encode(op + 2, t->guard == ROW ? 1 : 2)};
    writer_free(&statement);
    deliver(r, HOME, m);
}

static void send_read(struct run *r, const struct txn *t, enum op_kind kind, uint64_t request)
{
    struct msg *m = msg_new(MSG_READ, NULL);
    const struct sql_key key = key_of(t, request >= OF_MEMBER);
    m->read.request = request;
    m->read.ops = ops_encode(&(struct op){.kind = kind,
                                          .key = bytes_of_text(key.text),
                                          .value = bytes_of(t->head.txid.b, TXID_BYTES)},
                             1);
    deliver(r, 0, m);
}

static void coordinate(struct run *r, struct txn *t, bool faults)
{
    if (faults && t->late && t->state == PREPARED)
        return;
    if (t->outcome.kind == OUTCOME_NONE) {
        if (t->vote.kind == VOTE_ABORTED || !faults || one_in(&r->w, t->grouped ? 5 : 10))
            t->outcome = (struct outcome){OUTCOME_ABORTED, 0, ASSENT_RECOVERED};
        else if (t->vote.kind == VOTE_PREPARED)
            t->outcome = (struct outcome){OUTCOME_COMMITTED, t->vote.prepare_ts, ASSENT_OK};
        else
            send_prepare(r, t);
        if (t->grouped)
            t->twin->outcome = t->outcome;
    } else if (t->outcome.kind == OUTCOME_COMMITTED && t->grouped && one_in(&r->w, 8)) {
        t = one_in(&r->w, 2) ? t : t->twin;
        send_read(r, t, OP_FINISHED, OF_MEMBER + (uint64_t)(t - r->w.txn));
    } else if (t->outcome.kind == OUTCOME_COMMITTED && one_in(&r->w, 4)) {
        send_read(r, t, OP_FINISHED, (uint64_t)(t - r->w.txn) + 1);
    } else if (!t->settled && t->pin != 0) {
        struct msg *m = msg_new(MSG_DECIDE, &t->head);
        m->decide = (struct msg_decide){t->outcome, both};
        for (struct work *work = r->w.work; work < r->w.work + r->w.works; work++)
            if (work->txn == t)
                work->begin_by_us = 0;
        deliver(r, HOME, m);
    }
}

/* ---- a run ---- */

static void any_step(struct run *r, bool faults)
{
    struct world *w = &r->w;
    uint64_t what = prng_below(&w->prng, 100);
    struct txn *t = &w->txn[prng_below(&w->prng, (uint64_t)w->txns)];
    drain_step(w, faults);
    if (faults)
        branches_step(w, t);
    if (faults && sql_is_branch(&t->id) && t->state == ABSENT && one_in(w, 30)) {
        t->state = PREPARED; /* The application's prepare was slower than its commit request. */
    } else if (what < 2) {
        const uint64_t question = w->questions++;
        send_read(r, &(struct txn){.caller = (int)(question % IDS)}, OP_FINISHED,
                  QUESTIONS + question);
    } else if (what < 25) {
        storage_step(r, false);
    } else if (what < 55) {
        server_step(w, faults);
    } else if (what < 75) {
        coordinate(r, first_of(t), faults);
    } else if (what < 98 || !faults) {
        r->w.now_us += prng_below(&w->prng, faults && one_in(w, 100) ? 90000000 : 400000);
        step(r, (struct event){.kind = EVENT_TICK});
        for (const struct work *work = w->work; !w->service && work < w->work + w->works; work++)
            require(
                w,
                work->kind != JOB_RUN || work->done || work->job == NULL ||
                    w->now_us < work->begin_by_us,
                "statements wait for a connection although they are aborted or almost out of time");
    } else if (w->server_down || one_in(w, 12)) {
        w->server_down = !w->server_down;
    } else if (one_in(w, 6)) {
        storage_step(r, true);
        die(r);
        start(r);
    } else if (w->txns < TXNS && one_in(w, 2)) {
        do
            begin(r);
        while (w->sick && w->txns < TXNS && !one_in(w, 4));
    } else if (w->service) {
        t->by_hand = true;
        send_read(r, t, OP_ABANDON, TXNS + 1);
    } else {
        server_meddle(w, t);
    }
}

static bool has_outcome(struct txn *t)
{
    return t->restored ||
           (t->state == COMMITTED) == (first_of(t)->outcome.kind == OUTCOME_COMMITTED);
}

static void judge(struct run *r, struct txn *t)
{
    struct world *w = &r->w;
    bool agrees = (t->state == COMMITTED) == (first_of(t)->outcome.kind == OUTCOME_COMMITTED);
    bool twin_agrees = t->twin == NULL || has_outcome(t->twin);
    bool unknown = txid_ms(&t->id) < hlc_to_ms(r->floor) || (t->restored && sql_is_branch(&t->id));
    require(w, t->settled || t->pin == 0, "a transaction does not settle");
    if (t->state == PREPARED)
        require(w, t->listed && unknown, "something stays prepared");
    else if (!any_lost(t))
        require(w, agrees ? t->diverged != twin_agrees : t->by_hand && t->diverged,
                "the operator is not told the truth");
}

static uint64_t commits, listed, diverged;

/* What did not hold, or NULL. */
static const char *run_seed(uint64_t seed, bool service)
{
    static struct run r;
    r = (struct run){.w.now_us = 1, .w.service = service};
    prng_seed(&r.w.prng, seed);
    if (!service)
        combiner_simulate(&r.w);
    r.w.fails_over = one_in(&r.w, 3);
    r.w.drains = !service && seed % 4 == 0;
    r.w.sick = service && one_in(&r.w, 3);
    start(&r);
    begin(&r);
    for (int i = 0; i < 2 * STEPS && r.w.violation == NULL; i++)
        any_step(&r, i < STEPS);
    ids_judge(&r.w);
    die(&r);
    for (struct txn *t = r.w.txn; t < r.w.txn + r.w.txns; t++) {
        if (service)
            service_judge(&r.w, t);
        else
            judge(&r, t);
        commits += t->outcome.kind == OUTCOME_COMMITTED;
        listed += t->listed;
        diverged += t->diverged;
        blob_unref(t->prepared.body);
        blob_unref(t->ended.body);
    }
    for (int id = 0; id < NOTES; id++)
        blob_unref(r.w.note[id].body);
    return r.w.violation;
}

static bool is_found(enum mutant mutant, const char *name, bool service)
{
    const char *violation = NULL;
    int seed = 0;
    mutant_active = mutant;
    while (violation == NULL && seed < MUTANT_SEEDS)
        violation = run_seed((uint64_t)++seed, service);
    printf("%-28s seed %4d: %s\n", name, seed, violation == NULL ? "NOT FOUND" : violation);
    return violation != NULL;
}

int main(int argc, char **argv)
{
    unsigned long seeds = argc > 1 ? strtoul(argv[1], NULL, 10) : 1000, failed = 0, all = seeds;
    unsigned long first = argc > 2 ? strtoul(argv[2], NULL, 10) : 1;
    for (unsigned long seed = first; seed < first + seeds; seed++) {
        const char *database = run_seed(seed, false), *service = run_seed(seed, true);
        if ((database != NULL || service != NULL) && failed++ < 10)
            printf("seed %lu, with a %s: %s\n", seed, database != NULL ? "database" : "service",
                   database != NULL ? database : service);
    }
    printf("%lu commits, %lu left to the operator, %lu finished otherwise by hand\n",
           (unsigned long)commits, (unsigned long)listed, (unsigned long)diverged);
#define FIND(name, what) all++, failed += !is_found(MUTANT_##name, #name, service);
    bool service = false;
    DATABASE_MUTANT_MAP(FIND)
    GROUP_MUTANT_MAP(FIND)
    service = true;
    SERVICE_MUTANT_MAP(FIND)
    printf("%lu passed, %lu failed\n", all - failed, failed);
    return failed != 0;
}
