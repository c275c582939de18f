/* The applications. They learn the owner from any coordinator, so their knowledge can be old. */
#include <stdio.h>
#include <sys/param.h>

#include "lib/wire/ops_codec.h"
#include "tests/sim/replacement/world.h"

static const uint8_t cluster[SQL_CLUSTER_BYTES];

static struct share share_of(struct world *w, node_id node, struct txid id)
{
    return (struct share){
        .node = node, .id = id, .name = sql_name_of(cluster, node, &id), .number = ++w->numbers};
}

static struct blob *statements(bool guarded, const struct sql_id *id)
{
    const struct sql_key key = sql_id_attach(sql_key_of("db"), id);
    struct writer statement = {0};
    sql_statement_write(&statement, bytes_of_text("SELECT 1"), 1, NULL, 0);
    const struct op op[] = {
        {.kind = OP_SQL, .key = bytes_of_text(key.text), .value = writer_view(&statement)},
        {.kind = OP_GUARD, .key = bytes_of_text("g")}};
    struct blob *ops = ops_encode(op, guarded ? 2 : 1);
    writer_free(&statement);
    return ops;
}

struct sql_id load_id(int id, const char *body)
{
    struct sql_id made = {.keep_ms = KEEP_MS};
    snprintf(made.hash, sizeof made.hash, "%028x0000", (unsigned)id);
    snprintf(made.body, sizeof made.body, "%s", body);
    return made;
}

static struct blob *branch(const struct transfer *t, const struct sql_id *id)
{
    const struct sql_key key = sql_key_mark(sql_id_attach(sql_key_of("db"), id),
                                            t->grouped && t->attempts == 1 ? SQL_MARK_GROUP : "");
    return ops_encode(&(struct op){.kind = OP_BRANCH,
                                   .key = bytes_of_text(key.text),
                                   .value = bytes_of(t->ledger.id.b, TXID_BYTES)},
                      1);
}

static struct node *any_coordinator(struct world *w)
{
    struct node *n = &w->node[1 + below(w, COORDINATORS)];
    return n->running ? n : &w->node[1 + n->id % COORDINATORS];
}

struct txid load_submit(struct node *home, struct transfer *t, const struct sql_id *in_ledger,
                        const struct sql_id *in_shop)
{
    struct world *w = home->w;
    const struct txid txid = txid_make(wall_ms(w), 0, prng_u64(&w->prng));
    t->txid[t->attempts] = txid;
    t->shop[t->attempts++] = share_of(w, SHOP, txid);
    if (!t->is_branch)
        t->ledger = share_of(w, coordinator_owner(home), txid);
    struct msg *m =
        msg_new(MSG_COMMIT, &(struct tx_head){.txid = txid,
                                              .home = {home->id, home->incarnation},
                                              .epoch = coordinator_map(home->coordinator)->number});
    m->commit = (struct msg_commit){
        .priority_ms = wall_ms(w),
        .timeout_ms = 500 + (uint32_t)below(w, 3000),
        .participants = {2, {SHOP, t->ledger.node}},
        .ops = {statements(false, in_shop),
                t->is_branch ? branch(t, in_ledger) : statements(t->guarded, in_ledger)}};
    net_request(home, m);
    return txid;
}

/* The ledger alone has to refuse a repeated id. Its journal has no row for a part that was rolled
 * back by hand, so in such a run the shop gets the id too, as it would from a gateway. */
static void submit(struct world *w, const struct action *a)
{
    struct node *home = any_coordinator(w);
    const struct sql_id id = load_id(a->transfer->id, "b0d1");
    const struct sql_id *sent = a->transfer->is_branch ? &id : NULL;
    if (home->running)
        load_submit(home, a->transfer, sent, w->sabotages ? sent : NULL);
}

static void prepare(struct world *w, const struct action *a)
{
    a->transfer->ledger.state = PREPARED;
    if (!fault(w, 6)) /* Otherwise the application dies. */
        sim_after(w,
                  w->standbys && fault(w, w->bounces ? 2 : 4) ? below(w, 3 * SECOND_US)
                                                              : sim_latency_us(w),
                  (struct action){.run = submit, .transfer = a->transfer});
}

static void name_part(struct world *w, struct transfer *t, const struct node *informant)
{
    t->ledger = share_of(w,
                         informant->running && !(w->standbys && fault(w, w->bounces ? 2 : 12))
                             ? coordinator_owner(informant)
                             : informant->file.seat[0],
                         sql_branch_id(wall_ms(w), 0, prng_u64(&w->prng)));
    t->ledger.proofless = w->standbys && t->is_branch && fault(w, 4);
}

struct transfer *load_branch(struct world *w, int id)
{
    struct transfer *t = &w->transfer[w->transfers++];
    *t = (struct transfer){.is_branch = true, .id = id};
    name_part(w, t, any_coordinator(w));
    t->ledger.state = PREPARED;
    return t;
}

void load_begin(struct world *w, const struct action *a)
{
    if (w->ids != NULL && a != NULL) {
        callers_begin(w);
        return;
    }
    struct transfer *t = &w->transfer[w->transfers++];
    const uint64_t pause_us = fault(w, 12) ? below(w, 5000000) : 0;
    t->is_branch = below(w, 2) == 0;
    t->grouped = t->is_branch && below(w, 3) == 0;
    t->guarded = !t->is_branch && below(w, 2) == 0;
    const struct node *informant = any_coordinator(w);
    const int distance = 2 + (int)below(w, 8);
    const struct transfer *earlier = &w->transfer[MAX(0, w->transfers - distance)];
    t->id = w->standbys && !w->released && fault(w, 6) ? earlier->id : w->transfers;
    name_part(w, t, informant);
    sim_after(w, t->is_branch ? pause_us : 0,
              (struct action){.run = t->is_branch ? prepare : submit, .transfer = t});
}

void load_hears(struct node *from, const struct msg *m)
{
    struct world *w = from->w;
    if (m->type == MSG_RESULT && m->result.status != ASSENT_OK)
        sim_trace(from, assent_status_name(m->result.status));
    if (m->type == MSG_READ_RESULT)
        points_hear(from, &m->read_result);
    if (m->type != MSG_RESULT ||
        !(m->result.status != ASSENT_OK && !assent_maybe_committed(m->result.status)))
        return;
    for (struct transfer *t = w->transfer; t < w->transfer + w->transfers; t++)
        if (t->grouped && t->attempts == 1 && txid_equal(&t->txid[0], &m->head.txid))
            submit(w, &(struct action){.transfer = t});
}
