/* What both roles share: the log, the effects, and starts and stops. */
#include <sys/param.h>

#include "participant/kv/resource.h"
#include "tests/sim/replacement/world.h"

const struct record *node_record(const struct node *n, enum record_kind kind,
                                 const struct txid *txid)
{
    for (size_t i = n->records; i-- > 0;)
        if (n->log[i].kind == kind && (txid == NULL || txid_equal(&n->log[i].txid, txid)))
            return &n->log[i];
    return NULL;
}

static void make_durable(struct node *n, const struct record *record)
{
    if (n->records % 64 == 0)
        n->log = xrealloc(n->log, (n->records + 64) * sizeof *n->log);
    n->log[n->records++] = *record;
    blob_ref(record->body);
}

static void look_up(struct node *n, const struct txid *txid)
{
    const struct record found =
        is_coordinator(n->id) ? coordinator_look_up(n, txid) : participant_look_up(n, txid);
    node_step(n, (struct event){.kind = EVENT_LOADED,
                                .loaded = {*txid, found.kind == 0 ? NULL : &found}});
    blob_unref(found.body);
}

static void store(struct world *w, const struct action *a)
{
    struct node *n = a->node;
    struct effect *effect = TAILQ_FIRST(&n->storage), *send;
    const struct record *record = &effect->record;
    (void)w;
    TAILQ_REMOVE(&n->storage, effect, link);
    if (effect->kind == EFFECT_LOOKUP) {
        look_up(n, &record->txid);
    } else {
        make_durable(n, record);
        TAILQ_FOREACH (send, &effect->then, link)
            net_send(n, send->to, msg_ref(send->msg));
        node_step(n, (struct event){.kind = EVENT_STORED,
                                    .stored = {.kind = record->kind,
                                               .txid = record->txid,
                                               .ballot = effect->ballot}});
    }
    effect_free(effect);
}

static void carry_out(struct node *n, struct effects *effects)
{
    struct effect *effect;
    while ((effect = TAILQ_FIRST(effects)) != NULL) {
        TAILQ_REMOVE(effects, effect, link);
        require(n->w, effect->kind != EFFECT_HALT, "a core halts");
        if (effect->kind == EFFECT_SEND) {
            net_send(n, effect->to, msg_ref(effect->msg));
            effect_free(effect);
            continue;
        }
        TAILQ_INSERT_TAIL(&n->storage, effect, link);
        sim_after(n->w, sim_latency_us(n->w),
                  (struct action){.run = store, .node = n, .incarnation = n->incarnation});
    }
}

void node_step(struct node *n, struct event e)
{
    struct effects effects;
    effects_init(&effects);
    e.now_us = n->w->now_us;
    e.wall_ms = wall_ms(n->w);
    int connected = 0;
    for (node_id id = 1; id <= COORDINATORS; id++)
        connected += n->w->link[id][n->id].up;
    n->confirmed |= is_coordinator(n->id) || connected > COORDINATORS / 2;
    e.unconfirmed = !n->confirmed;
    if (is_coordinator(n->id))
        coordinator_step(n->coordinator, &e, &effects);
    else
        adapter_step(n->adapter, &e, &effects);
    carry_out(n, &effects);
    if (is_coordinator(n->id) && n->w->ids != NULL)
        keys_observe(n);
}

uint64_t node_deadline_us(const struct node *n)
{
    if (!n->running || n->paused || n->misses_timers)
        return UINT64_MAX;
    return is_coordinator(n->id) ? coordinator_deadline(n->coordinator)
                                 : MIN(adapter_deadline(n->adapter), participant_deadline(n->core));
}

void node_start(struct node *n)
{
    struct effects effects;
    if (n->running)
        return;
    effects_init(&effects);
    effects_init(&n->storage);
    sim_trace(n, "starts");
    n->incarnation++;
    n->running = true;
    n->file = n->first_file;
    if (is_coordinator(n->id))
        coordinator_open(n, &effects);
    else
        participant_open(n, &effects);
    carry_out(n, &effects);
}

void node_stop(struct node *n)
{
    if (!n->running)
        return;
    sim_trace(n, "stops");
    for (node_id peer = 1; peer < NODES; peer++)
        net_cut(n->w, n->id, peer, 0);
    n->running = n->paused = n->confirmed = false;
    effects_free(&n->storage);
    if (is_coordinator(n->id)) {
        coordinator_free(n->coordinator);
        return;
    }
    adapter_free(n->adapter);
    participant_free(n->core);
    kv_resource_free(n->resource);
}

void node_erase(struct node *n)
{
    node_stop(n);
    while (n->records > 0)
        blob_unref(n->log[--n->records].body);
    free(n->log);
    n->log = NULL;
}
