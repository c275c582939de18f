/* The receipts and keys of the payments, and the disasters that discard them. The real coordinators
 * record each disaster in a map. */
#include <stdio.h>
#include <sys/param.h>

#include "tests/sim/replacement/ids.h"

#define ORDER_MS 300u

assent_status keys_check(struct world *w, const struct payment *p, const struct txid *txid,
                         bool commits)
{
    if (w->ids->disaster.began_us != 0 || txid_ms(txid) < w->ids->recovered_ms)
        return ASSENT_UNREACHABLE;
    if (p->holder != NULL)
        return ASSENT_CONFLICT;
    return p->receipt.status == ASSENT_OK || (commits && w->now_us < p->fails_until_us)
               ? ASSENT_CHECK_FAILED
               : ASSENT_OK;
}

struct participants keys_databases(const struct payment *p, node_id ledger)
{
    return p->in_shop ? (struct participants){2, {SHOP, ledger}}
                      : (struct participants){p->in_ledger, {ledger}};
}

/* An abort leaves no evidence, so its loss lets keys commit, and so a repeat that seems new. */
void keys_write(struct world *w, struct payment *p, const struct id_result *version, bool commits)
{
    p->receipt = (struct id_result){.txid = version->txid,
                                    .ts = version->ts,
                                    .databases = version->databases,
                                    .receipt.committed = commits};
    if (!commits)
        return;
    require(w, p->key_ts == 0 && !(p->committed && p->in_ledger), "an id is applied twice");
    require(w, !p->told_aborted || (p->receipt_lost && (!p->in_ledger || p->careless)),
            "an id commits after it was reported as aborted");
    p->committed = true;
    p->key_ts = p->has_key ? version->ts : 0;
}

assent_status keys_prepare(struct world *w, const struct transfer *t, const struct share *s)
{
    const assent_status status = keys_check(w, t->payment, &s->id, true);
    if (status == ASSENT_OK)
        t->payment->holder = s;
    return status;
}

void keys_finish(struct world *w, const struct transfer *t, const struct share *s)
{
    struct payment *p = t->payment;
    if (p->holder != s)
        return;
    p->holder = NULL;
    if (s->state == COMMITTED)
        keys_write(w, p,
                   &(struct id_result){.txid = s->id,
                                       .ts = MAX(t->commit_ts, hlc_from_ms(txid_ms(&s->id))),
                                       .databases = keys_databases(p, t->ledger.node)},
                   true);
}

/* ---- disasters ---- */

static int disasters_in(const struct map *m)
{
    struct map_change change;
    int n = 0;
    for (struct reader r = reader_of(blob_bytes(m->history)); map_history_next(&r, &change);)
        n += map_change_is_loss(&change);
    return n;
}

static void write_loss(const struct ids *ids, struct writer *out)
{
    const struct disaster *d = &ids->disaster;
    const struct bytes prefix[] = {ids->placement[0].prefix, ids->placement[1].prefix};
    loss_write(out, prefix + !d->receipts, d->receipts + d->keys, d->from_ms);
}

struct blob *keys_history(struct world *w, const struct map *now, const struct map *next,
                          bool ordered)
{
    const struct disaster *d = &w->ids->disaster;
    struct map_change change = {.number = next->number, .made_ms = next->made_ms};
    struct writer text = {0};
    if (ordered && d->ordered && disasters_in(now) == w->ids->disasters) {
        if (d->kind == DISASTER_FAILOVER || d->kind == DISASTER_RESTORE)
            write_loss(w->ids, &text);
        change.text = writer_view(&text);
        change.number = d->kind == DISASTER_RESCUE ? MAP_ERA : next->number;
        change.cause = d->kind == DISASTER_RESTORE  ? MAP_AGAIN
                       : d->kind == DISASTER_RESCUE ? MAP_ORDERED
                                                    : MAP_FAILOVER;
    }
    struct blob *history = map_history_add(now->history, &change);
    writer_free(&text);
    return history;
}

/* A restore keeps the receipts of rows. A rescue aborts what only databases have committed. */
static void discard(struct world *w, const struct disaster *d, struct payment *p)
{
    const bool has_rows = p->receipt.databases.n > 0;
    if (d->kind == DISASTER_RESCUE && !has_rows)
        return;
    if (d->keys && hlc_to_ms(p->key_ts) >= d->from_ms) {
        p->key_ts = 0;
        p->key_lost_us = w->now_us;
    }
    if (d->receipts && hlc_to_ms(p->receipt.ts) >= d->from_ms &&
        !(d->kind == DISASTER_RESTORE && has_rows)) {
        p->receipt = (struct id_result){.status = ASSENT_NOT_FOUND};
        p->receipt_lost = true;
    }
}

bool keys_losses_known(const struct world *w, const struct map *map)
{
    return w->ids->disaster.began_us == 0 && disasters_in(map) == w->ids->disasters;
}

/* The first coordinator to adopt the map is often cut off before it can tell anybody else. */
void keys_observe(struct node *n)
{
    struct world *w = n->w;
    struct ids *ids = w->ids;
    if (!ids->disaster.ordered || disasters_in(coordinator_map(n->coordinator)) <= ids->disasters)
        return;
    sim_trace(n, (const char *[]){"records a failover", "records a restore", "records a rescue",
                                  "records a failover without its span"}[ids->disaster.kind]);
    if (sim_traces)
        printf("    from %d ms: receipts %d, keys %d\n", (int)(ids->disaster.from_ms - WALL_MS),
               ids->disaster.receipts, ids->disaster.keys);
    for (int i = 0; i < ids->payments; i++)
        discard(w, &ids->disaster, &ids->payment[i]);
    ids->disaster = (struct disaster){0};
    ids->disasters++;
    ids->recovered_ms = wall_ms(w);
    const uint64_t cut_us = fault(w, 2) ? below(w, 2 * SECOND_US) : 0;
    for (node_id id = 1; id <= COORDINATORS && cut_us > 0; id++)
        net_cut(w, n->id, id, cut_us);
    ids->gateway[0].cut_until_us[n->id] = w->now_us + cut_us;
    callers_repeat_recent(w);
}

/* The transactions in doubt are decided first. If that takes too long, the keys return unharmed. */
static void order_disaster(struct world *w, const struct action *a)
{
    struct ids *ids = w->ids;
    struct node *n = &w->node[1 + below(w, COORDINATORS)];
    if (ids->disasters != (int)a->number)
        return;
    ids->disaster.ordered = true;
    for (int i = 0; i < ids->payments; i++)
        ids->disaster.ordered &= ids->payment[i].holder == NULL;
    if (!ids->disaster.ordered && w->now_us > ids->disaster.began_us + 4 * SECOND_US) {
        ids->disaster = (struct disaster){0};
        return;
    }
    if (ids->disaster.ordered && n->running) {
        struct writer text = {0};
        struct msg *m = msg_new(MSG_MAP_ORDER, NULL);
        write_loss(ids, &text);
        m->map_order =
            (struct msg_map_order){.described = coordinator_map(n->coordinator)->described,
                                   .timeout_ms = ORDER_MS / 10,
                                   .text = writer_blob(&text)};
        net_request(n, m);
    }
    sim_after(w, ORDER_MS * UINT64_C(1000), *a);
}

static void begin_disaster(struct world *w, const struct action *a)
{
    struct disaster *d = &w->ids->disaster;
    (void)a;
    if (d->began_us != 0)
        return;
    d->kind = (int)below(w, 6) % 4;
    d->receipts = d->kind == DISASTER_RESCUE || below(w, 4) != 0;
    d->keys = d->kind == DISASTER_RESCUE || !d->receipts || below(w, 2) == 0;
    d->began_us = w->now_us;
    d->from_ms = wall_ms(w) - below(w, 6000);
    sim_after(w, (ID_REPEAT_MS + 2) * UINT64_C(1000),
              (struct action){.run = order_disaster, .number = (uint32_t)w->ids->disasters});
}

void keys_plan(struct world *w)
{
    struct ids *ids = w->ids;
    const uint64_t from_us = MAX(w->faults_from_us, 2 * SECOND_US);
    ids->placement[0] = (struct placement){.prefix = bytes_of_text("_txn/"), .parent = -1};
    ids->placement[1] = (struct placement){.prefix = bytes_of_text("data/"), .parent = -1};
    ids->cluster =
        (struct cluster){.lease_ms = LEASE_MS, .placements = 2, .placement = ids->placement};
    for (uint64_t i = below(w, 4); i > 0; i--)
        sim_after(w, from_us + below(w, w->faults_until_us - from_us),
                  (struct action){.run = begin_disaster});
}
