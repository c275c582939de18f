/* Drives a real core and its database adapter, keeps their log, and restarts them. */
#include <sys/param.h>

#include "participant/core/core.h"
#include "participant/database/adapter/part.h"
#include "participant/kv/resource.h"
#include "tests/sim/points/world.h"

#define BRANCH_MS 1000u

/* Returns the place of the id's record, whose kind is 0 if the log has none. */
static struct record *place_of(struct database *db, const struct txid *id)
{
    for (struct record *r = db->log; r < db->log + RECORDS; r++)
        if (r->kind == 0 || txid_equal(&r->txid, id))
            return r;
    abort();
}

static void make_durable(struct database *db, const struct record *record)
{
    if (record->kind == RECORD_CEILING) {
        db->ceiling = record->ts;
    } else if (record->kind == RECORD_WATERMARK) {
        db->floor = record->ts;
    } else {
        struct record *place = place_of(db, &record->txid);
        db->newest = MAX(db->newest, record->ts);
        blob_unref(place->body);
        *place = *record;
        place->kind = record->kind == RECORD_APPLIED ? RECORD_COMMITTED : record->kind;
        blob_ref(record->body);
    }
}

static void store(struct world *w, const struct action *a)
{
    struct database *db = a->db;
    struct effect *effect = TAILQ_FIRST(&db->storage), *send;
    const struct record *record = &effect->record;
    struct event e = {.kind = EVENT_STORED, .stored = {.kind = record->kind, .txid = record->txid}};
    TAILQ_REMOVE(&db->storage, effect, link);
    if (effect->kind == EFFECT_LOOKUP) {
        const struct record *found = place_of(db, &record->txid);
        const bool ended = found->kind == RECORD_COMMITTED || found->kind == RECORD_ABORTED;
        e = (struct event){.kind = EVENT_LOADED, .loaded = {record->txid, ended ? found : NULL}};
    } else if (effect->kind == EFFECT_PREPARE && fault(w, 40)) {
        e.stored.status = ASSENT_DISK_FULL;
    } else {
        make_durable(db, record);
    }
    TAILQ_FOREACH (send, &effect->then, link)
        sim_send_from(db, msg_ref(send->msg));
    node_step(db, e);
    effect_free(effect);
}

static void carry_out(struct database *db, struct effects *effects)
{
    struct effect *effect;
    while ((effect = TAILQ_FIRST(effects)) != NULL) {
        TAILQ_REMOVE(effects, effect, link);
        require(db->w, effect->kind != EFFECT_HALT, "the core halts");
        if (effect->kind == EFFECT_SEND) {
            sim_send_from(db, msg_ref(effect->msg));
            effect_free(effect);
            continue;
        }
        TAILQ_INSERT_TAIL(&db->storage, effect, link);
        sim_after(db->w, sim_latency_us(db->w),
                  (struct action){.run = store, .db = db, .incarnation = db->incarnation});
    }
}

static void crash(struct world *w, const struct action *a)
{
    (void)w;
    node_stop(a->db);
    node_start(a->db);
}

void node_step(struct database *db, struct event e)
{
    struct world *w = db->w;
    struct effects effects;
    const uint32_t holds = db->adapter->holds.n;
    effects_init(&effects);
    e.now_us = w->now_us;
    e.wall_ms = wall_ms(w) + db->ahead_ms;
    adapter_step(db->adapter, &e, &effects);
    carry_out(db, &effects);
    if (db->adapter->holds.n > holds)
        db->held_until_us = w->now_us + LIMIT_MS * UINT64_C(1000);
    for (const struct part *p = db->adapter->parts; p != NULL; p = p->hh.next)
        require(w, p->state != PART_HELD || w->now_us <= db->held_until_us,
                "a vote is held beyond the limit");
    if (fault(w, db->adapter->holds.n < holds ? 8 : 700))
        sim_after(w, below(w, 500), (struct action){.run = crash, .db = db});
}

void node_receive(struct world *w, const struct action *a)
{
    (void)w;
    node_step(a->db, (struct event){.kind = EVENT_MESSAGE,
                                    .from = addr_node(a->msg->type == MSG_READ ? 0 : HOME),
                                    .client = &(struct client_name){"app"},
                                    .msg = a->msg});
}

uint64_t node_deadline_us(const struct database *db)
{
    return MIN(adapter_deadline(db->adapter), participant_deadline(db->core));
}

static struct participant *core_of(void *arg)
{
    return ((struct database *)arg)->core;
}

static void core_step(void *arg, const struct event *e, struct effects *effects)
{
    participant_step(core_of(arg), e, effects);
}

static bool allows(void *arg, const char *client, const struct op *op, char *why)
{
    (void)arg, (void)client;
    *why = '\0';
    return op_is_for_database(op->kind) || op_is_write(op->kind);
}

static const char *name_of(void *arg, node_id node)
{
    (void)arg;
    (void)node;
    return "db";
}

static void warn(void *arg, const char *event, const char *sentence)
{
    (void)sentence;
    require(((struct database *)arg)->w,
            strcmp(event, "database.diverged") != 0 && strcmp(event, "database.lost_commits") != 0,
            "an intact database is reported as damaged");
}

void node_start(struct database *db)
{
    struct world *w = db->w;
    struct effects effects;
    const node_id self = (node_id)(FIRST_NODE + db->index);
    const uint64_t now_ms = wall_ms(w) + db->ahead_ms;
    const struct participant_config config = {.self = self,
                                              .incarnation = ++db->incarnation,
                                              .coordinators = 1,
                                              .coordinator = {HOME},
                                              .in_doubt_timeout_ms = 1000,
                                              .retention_ms = 120000,
                                              .clock_ahead_ms = 5000,
                                              .txid_skew_ms = 30000,
                                              .changes_max = 16};
    const struct adapter_host host = {.arg = db,
                                      .step = core_step,
                                      .submit = server_submit,
                                      .done = server_done,
                                      .cut = server_cut,

                                      .node_name = name_of,
                                      .warn = warn,
                                      .core = core_of};
    db->resource = kv_resource_new(
        &(struct kv_policy){.arg = db, .self = self, .database_key = "db", .allows = allows});
    const struct resource resource = kv_resource_ops(db->resource);
    db->core = participant_new(&config, &resource);
    db->adapter = adapter_new(
        &(struct adapter_config){.self = self, .dialect = SQL_POSTGRESQL, .floor = db->floor},
        &host);
    participant_restored(db->core, MAX(db->ceiling, db->newest), db->floor, now_ms);
    for (const struct record *r = db->log; r < db->log + RECORDS; r++)
        require(w,
                adapter_restore(db->adapter, r) &&
                    (r->kind != RECORD_PREPARED || participant_restore(db->core, r)),
                "a record cannot be read");
    effects_init(&effects);
    effects_init(&db->storage);
    participant_start(db->core, w->now_us, now_ms, &effects);
    adapter_start(db->adapter, BRANCH_MS, w->now_us, now_ms, &effects);
    carry_out(db, &effects);
    node_step(db, (struct event){.kind = EVENT_PEER_UP, .peer = {.node = HOME, .incarnation = 1}});
    node_step(db, (struct event){.kind = EVENT_PEER_CLOCK,
                                 .peer = {.node = HOME, .incarnation = 1, .rtt_us = 100}});
}

void node_stop(struct database *db)
{
    effects_free(&db->storage);
    adapter_free(db->adapter);
    participant_free(db->core);
    kv_resource_free(db->resource);
}
