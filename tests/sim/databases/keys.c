/* The receipts and keys of the payments, and the disasters that discard them. The real coordinators
 * record each disaster in a map. */
#include "tests/sim/databases/payments.h"

#define ORDER_US 300000u

assent_status keys_check(const struct payment *p, const struct txid *txid, bool commits)
{
    if (ids.disaster[ids.disasters].began_us != 0 || txid_ms(txid) < ids.recovered_ms)
        return ASSENT_UNREACHABLE;
    if (p->holder != NULL)
        return ASSENT_CONFLICT;
    return p->receipt.status == ASSENT_OK || (commits && NOW_US < p->fails_until_us)
               ? ASSENT_CHECK_FAILED
               : ASSENT_OK;
}

struct participants keys_databases(const struct payment *p, node_id ledger)
{
    return p->in_shop ? (struct participants){2, {SHOP_NODE, ledger}}
                      : (struct participants){p->in_ledger, {ledger}};
}

/* An abort leaves no evidence, so its loss lets keys commit, and so a repeat that seems new. */
void keys_write(struct payment *p, const struct id_result *version, bool commits)
{
    p->receipt = (struct id_result){.txid = version->txid,
                                    .ts = version->ts,
                                    .databases = version->databases,
                                    .receipt.committed = commits};
    if (!commits)
        return;
    require(p->key_ts == 0 && !(p->committed && p->in_ledger), NULL, "an id is applied twice");
    require(!p->told_aborted || (p->receipt_lost && (!p->in_ledger || p->careless)), NULL,
            "an id commits after it was reported as aborted");
    p->committed = true;
    p->key_ts = p->has_key ? version->ts : 0;
}

assent_status keys_prepare(const struct part *part)
{
    const struct payment *p = part->share->attempt->payment;
    return p == NULL || part->side == LEDGER ? ASSENT_OK : keys_check(p, &part->id, true);
}

void keys_follow(const struct part *part)
{
    const struct attempt *a = part->share->attempt;
    const enum server_state state = part->txn->state;
    struct payment *p = a->payment;
    if (p == NULL)
        return;
    p->part_lost |= part->lost || part->by_hand;
    p->applied |= part->side == LEDGER && state == IS_COMMITTED;
    if (part->side == SHOP)
        p->holder = state == IS_PREPARED ? part : NULL;
    if (part->side == SHOP && state == IS_COMMITTED)
        keys_write(p,
                   &(struct id_result){.txid = a->txid,
                                       .ts = oracle_outcome(rig.oracle, &a->txid).commit_ts,
                                       .databases = keys_databases(p, a->participants.id[LEDGER])},
                   true);
}

/* ---- disasters ---- */

/* The coordinators record each as a restore, and perhaps more than once. */
struct blob *keys_history(const struct blob *recorded)
{
    static const enum map_cause causes[] = {MAP_FAILOVER, MAP_AGAIN, MAP_ORDERED, MAP_FAILOVER};
    const struct disaster *d = ids.disaster;
    struct blob *history = NULL;
    struct map_change change;
    for (struct reader r = reader_of(blob_bytes(recorded)); map_history_next(&r, &change);) {
        struct blob *before = history;
        if (change.number != d->map)
            continue;
        change.text.len = d->kind < DISASTER_RESCUE ? change.text.len : 0;
        change.number = d->kind == DISASTER_RESCUE ? MAP_ERA : change.number;
        change.cause = causes[d++->kind];
        history = map_history_add(before, &change);
        blob_unref(before);
    }
    return history;
}

/* A restore keeps the receipts of rows. A rescue aborts what only databases have committed. */
static void discard(const struct disaster *d, struct payment *p)
{
    const bool has_rows = p->receipt.databases.n > 0;
    if (d->kind == DISASTER_RESCUE && !has_rows)
        return;
    if (d->keys && hlc_to_ms(p->key_ts) >= d->from_ms) {
        p->key_ts = 0;
        p->key_lost_us = NOW_US;
    }
    if (d->receipts && hlc_to_ms(p->receipt.ts) >= d->from_ms &&
        !(d->kind == DISASTER_RESTORE && has_rows)) {
        p->receipt = (struct id_result){.status = ASSENT_NOT_FOUND};
        p->receipt_lost_ms = p->receipt_lost ? p->receipt_lost_ms : WALL_MS;
        p->receipt_lost = true;
    }
}

bool keys_losses_known(const struct client *gateway)
{
    const struct disaster *d = &ids.disaster[ids.disasters];
    return d->began_us == 0 &&
           (ids.disasters == 0 || client_view(gateway)->map->number >= d[-1].map);
}

/* The first coordinator to adopt the map is often cut off before it can tell any other. */
void keys_observe(const struct machine *m)
{
    const struct map *map = rig_map();
    struct disaster *d = &ids.disaster[ids.disasters];
    if (d->order == NULL || !contains(map->history, d->order->data, d->order->len))
        return;
    sim_say(&rig.sim, "disaster %d discards: %.*s", d->kind, (int)d->order->len, d->order->data);
    d->map = map->number;
    ids.disasters++;
    ids.recovered_ms = WALL_MS;
    for (struct payment *p = ids.payment; p < ids.payment + ids.payments; p++) {
        discard(d, p);
        if (p->made_ms + 8000 > WALL_MS || has(AGES))
            testbed_after(1 + below(one_in(2) ? 20000 : SECOND_US), callers_repeat, p);
    }
    if (fault(2))
        nemesis_lose_for(rig_machine(m->self->id), 2 * below(2), SECOND_US);
}

/* The transactions in doubt are decided first. If that takes too long, the keys return unharmed. */
static void order_disaster(void *disaster)
{
    const struct bytes prefix[] = {ids.placement[0].prefix, ids.placement[1].prefix};
    struct client *c = &world.client[2];
    struct disaster *d = disaster;
    struct writer text = {0};
    if (d->order == NULL && bed.server[SHOP].prepared == 0) {
        loss_write(&text, prefix + !d->receipts, d->receipts + d->keys, d->from_ms);
        d->order = writer_blob(&text);
        if (fault(2)) /* This coordinator misses the loss. */
            nemesis_lose_for(rig_machine((node_id)(1 + below(COORDINATORS))), 2, 2 * SECOND_US);
    }
    if (d->map != 0 || (d->order == NULL && NOW_US > d->began_us + 4 * SECOND_US)) {
        d->began_us = 0;
        world.pending--;
        return;
    }
    application_owner(c);
    if (d->order != NULL)
        client_order(c, blob_ref(d->order), client_view(c), ORDER_US, ignore_reply, NULL);
    testbed_after(ORDER_US, order_disaster, d);
}

static void begin_disaster(void *unused)
{
    struct disaster *d = &ids.disaster[ids.disasters];
    (void)unused;
    if (d->began_us != 0)
        return;
    d->kind = (int)below(6) % 4;
    d->receipts = d->kind == DISASTER_RESCUE || !one_in(4);
    d->keys = d->kind == DISASTER_RESCUE || !d->receipts || one_in(2);
    d->began_us = NOW_US;
    /* The remainder makes each order's text unique. */
    d->from_ms = (WALL_MS - DISASTERS - (has(AGES) && one_in(2) ? 100000 : below(6000))) /
                     DISASTERS * DISASTERS +
                 (uint64_t)ids.disasters;
    world.pending++;
    testbed_after((ID_REPEAT_MS + 2) * UINT64_C(1000), order_disaster, d);
}

static void describe_cluster(void)
{
    ids.placement[0] = (struct placement){.prefix = bytes_of_text("_txn/"), .parent = -1};
    ids.placement[1] = (struct placement){.prefix = bytes_of_text("data/"), .parent = -1};
    ids.cluster =
        (struct cluster){.lease_ms = LEASE_MS_DEFAULT, .placements = 2, .placement = ids.placement};
}

void keys_age(void)
{
    describe_cluster();
    application_burst(2 * SECOND_US, SECOND_US, 8);
    if (one_in(3))
        testbed_after((4 + below(60)) * SECOND_US, begin_disaster, NULL);
    application_burst(65 * SECOND_US, SECOND_US, below(4));
    sim_run_for(&rig.sim, 70 * SECOND_US);
}

void keys_plan(void)
{
    const uint64_t from_us = MAX(world.faults_from_us, NOW_US + 2 * SECOND_US);
    describe_cluster();
    for (uint64_t i = has(CALM) ? 0 : below(has(AGES) ? DISASTERS : DISASTERS + 1); i > 0; i--)
        testbed_after(from_us - NOW_US + below(world.faults_until_us - from_us), begin_disaster,
                      NULL);
}
