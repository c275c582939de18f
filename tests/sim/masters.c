#include "tests/sim/masters.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/number.h"
#include "participant/kv/replication/kv_made.h"
#include "tests/sim/replicas.h"
#include "tests/sim/rig.h"

#define KEY_TEXT    16
#define KEYS        6
#define THINK_US    100000u
#define TIMEOUT_US  3000000u
#define ISOLATED_US 4000000u

struct writer_client {
    struct client client;
    struct sim_timer timer;
    assent_txn *txn; /* under way, or NULL */
};

struct done {
    const struct writer_client *open; /* whose transaction has not ended; NULL: it has */
    struct merge_stamp stamp;         /* its timestamp is known at the end */
    struct txid txid;
    uint32_t index;
    uint32_t op; /* Its position among the operations of the transaction. */
    enum op_kind kind;
    int key;
    int64_t number;
    char value[16];
};

static struct masters {
    struct writer_client writer[SIM_MASTERS];
    struct done *log;
    uint32_t n, room;
    struct sim_timer isolation;
    node_id isolated; /* its writes reach no other participant; 0: none is */
    bool prolonged;   /* because it was removed meanwhile */
} masters;

static void on_timer(void *arg);

static void think(struct writer_client *w)
{
    if (!rig.stopping)
        rig_after(&w->timer, sim_below(&rig.sim, THINK_US), on_timer, w);
}

/* ---- writing ---- */

static void key_of(int key, char out[KEY_TEXT])
{
    snprintf(out, KEY_TEXT, "m/%d", key);
}

static void some_write(struct writer_client *w)
{
    uint64_t which = sim_below(&rig.sim, 8);
    struct done *d;
    char key[KEY_TEXT];
    if (masters.n == masters.room) {
        masters.room = masters.room == 0 ? 256 : 2 * masters.room;
        masters.log = xrealloc(masters.log, masters.room * sizeof *masters.log);
    }
    d = &masters.log[masters.n];
    *d = (struct done){
        .open = w, .index = masters.n++, .op = w->txn->n, .key = (int)sim_below(&rig.sim, KEYS)};
    d->kind = which == 0 ? OP_DELETE : which <= 2 ? OP_PUT : OP_ADD;
    d->number = 1 + (int64_t)sim_below(&rig.sim, 9);
    snprintf(d->value, sizeof d->value, "%s%u", sim_one_in(&rig.sim, 4) ? "x" : "", d->index);
    key_of(d->key, key);
    if (d->kind == OP_PUT)
        assent_put(w->txn, key, strlen(key), d->value, strlen(d->value));
    else if (d->kind == OP_DELETE)
        assent_del(w->txn, key, strlen(key));
    else
        assent_add(w->txn, key, strlen(key), d->number, NULL);
}

/* Returns the master that received an operation. After the prefix has been split, one transaction
 * can write its two parts at different masters. */
static node_id master_of(const assent_txn *t, uint32_t op)
{
    for (int i = 0; i < t->parts; i++)
        for (uint32_t k = 0; k < t->part[i].n; k++)
            if (t->part[i].op[k] == op)
                return t->part[i].node;
    return 0;
}

/* It may have been placed anew, under another id. */
static void on_written(struct call *call)
{
    struct writer_client *w = call->arg;
    sim_say(&rig.sim, "%s ends %s at a master: %s", w->client.end.name,
            sim_txid(&w->txn->txid).text, assent_status_name(call->pursuit.status));
    for (uint32_t i = 0; i < masters.n; i++) {
        struct done *d = &masters.log[i];
        if (d->open != w)
            continue;
        d->open = NULL;
        d->txid = w->txn->txid;
        d->stamp.node = master_of(w->txn, d->op);
    }
    assent_txn_free(w->txn);
    w->txn = NULL;
    think(w);
}

/* Now and then with another prefix, so that it is in doubt for a while. */
static void on_timer(void *arg)
{
    struct writer_client *w = arg;
    char key[NAME_BYTES_MAX + 16];
    if (rig.stopping)
        return;
    w->txn = txn_new(NULL, client_view(&w->client));
    for (uint64_t n = 1 + sim_below(&rig.sim, 3); n > 0; n--)
        some_write(w);
    if (sim_one_in(&rig.sim, 5)) {
        snprintf(key, sizeof key, "%smixed", rig.config.workload.prefix[0]);
        assent_put(w->txn, key, strlen(key), "x", 1);
    }
    client_commit(&w->client, w->txn, TIMEOUT_US, on_written, w);
}

/* ---- a master that is removed, and returns late ---- */

static const struct map_placement *masters_now(void)
{
    const struct cluster *file = rig_file();
    const struct placement *at = cluster_place(file, bytes_of_text("m/"));
    return &rig_map()->placement[at - file->placement];
}

static void isolate(node_id node, bool cut)
{
    const struct net_end *master = net_end_of(&rig.net, node);
    for (int i = 0; i < rig.net.ends; i++)
        if (rig.net.end[i]->role == ROLE_PARTICIPANT && rig.net.end[i] != master)
            net_cut(&rig.net, master->index, i, cut);
    masters.isolated = cut ? node : 0;
    masters.prolonged = false;
    sim_say(&rig.sim, "master %s is %s", master->name, cut ? "isolated" : "heard again");
}

/* Masters are isolated in turn. One that is removed meanwhile stays so for about the retention
 * time, so that the others may admit its last writes, refuse them, or disagree. */
static void on_isolation(void *arg)
{
    (void)arg;
    const struct map_placement *now = masters_now();
    uint64_t us = sim_below(&rig.sim, ISOLATED_US);
    bool removed = false;
    for (int i = 0; i < now->replicas; i++)
        removed |= now->replica[i].node == masters.isolated && now->replica[i].going;
    if (removed && !masters.prolonged) {
        masters.prolonged = true;
        us = rig.config.retention_ms * sim_between(&rig.sim, 500, 2000);
    } else if (masters.isolated != 0) {
        isolate(masters.isolated, false);
        us /= 4;
    } else if (rig.stopping) {
        return;
    } else {
        isolate(now->replica[sim_below(&rig.sim, (uint64_t)now->replicas)].node, true);
    }
    rig_after(&masters.isolation, us, on_isolation, NULL);
}

/* Takes the writes out of the log that `master` says it refuses from `removed`. The oldest of them
 * must be older than the retention time. */
static void leave_out_refused(const struct machine *master, const struct machine *removed)
{
    const node_id node = removed->self->id;
    char line[32];
    uint32_t n = 0;
    snprintf(line, sizeof line, "refused_master.%u", (unsigned)node);
    if (machine_status(master, line) != 1 || removed->state != MACHINE_RUNNING)
        return;
    const uint64_t taken =
        replicas_query(master, 0, "SELECT number FROM kv_masters WHERE node = %u", node);
    const uint64_t oldest_ms = hlc_to_ms(replicas_query(
        removed, 0, "SELECT min(ts) FROM kv_merges WHERE node = %u AND number > %" PRIu64, node,
        taken));
    if (oldest_ms > machine_status(master, "floor_ms"))
        sim_fail(&rig.sim, "masters", "%s refuses writes of %s that are within the retention time",
                 master->self->name, removed->self->name);
    for (uint32_t i = 0; i < masters.n; i++)
        if (masters.log[i].stamp.node != node ||
            replicas_query(removed, 0,
                           "SELECT number FROM kv_merges WHERE node = %u AND ts = %" PRIu64, node,
                           masters.log[i].stamp.ts) <= taken)
            masters.log[n++] = masters.log[i];
    sim_say(&rig.sim, "%u writes of %s are refused", masters.n - n, removed->self->name);
    masters.n = n;
}

/* ---- judging ---- */

static int by_stamp(const void *a, const void *b)
{
    const struct done *x = a, *y = b;
    int order = kv_merge_order(&x->stamp, &y->stamp);
    return order != 0 ? order : (x->index > y->index) - (x->index < y->index);
}

struct value {
    bool live;
    char text[WIDE_TEXT_BYTES];
};

static void replay(struct value *v, const struct done *d)
{
    int64_t number = 0;
    if (d->kind == OP_PUT)
        snprintf(v->text, sizeof v->text, "%s", d->value);
    if (d->kind != OP_ADD)
        v->live = d->kind == OP_PUT;
    if (d->kind != OP_ADD || (v->live && !number_parse(bytes_of_text(v->text), &number)))
        return;
    number_text(number + d->number, v->text);
    v->live = true;
}

/* A master that is lost or restored takes along the writes that it has not passed on. */
static uint32_t committed(node_id lost)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < masters.n; i++) {
        struct outcome outcome = oracle_outcome(rig.oracle, &masters.log[i].txid);
        masters.log[i].stamp.ts = outcome.commit_ts;
        const node_id master = masters.log[i].stamp.node;
        const bool kept =
            master != lost && !oracle_may_be_lost(rig.oracle, &masters.log[i].txid, master);
        if (outcome.kind == OUTCOME_COMMITTED &&
            (kept || oracle_was_taken(rig.oracle, master, outcome.commit_ts)))
            masters.log[n++] = masters.log[i];
    }
    return masters.n = n;
}

static void check_key(int key, const struct machine *master)
{
    struct value v = {.live = false};
    char name[KEY_TEXT], found[64];
    key_of(key, name);
    for (uint32_t i = 0; i < masters.n; i++)
        if (masters.log[i].key == key)
            replay(&v, &masters.log[i]);
    bool live = replicas_value(master, bytes_of_text(name), found, sizeof found);
    if (live != v.live || (live && strcmp(found, v.text) != 0))
        sim_fail(&rig.sim, "masters", "%s has %s at %s; a replay of all writes gives %s",
                 master->self->name, live ? found : "nothing", name, v.live ? v.text : "nothing");
}

void masters_check(void)
{
    if (rig.config.masters == 0)
        return;
    const struct cluster *file = rig_file();
    const struct placement *at = cluster_place(file, bytes_of_text("m/"));
    const node_id doomed = sim_config_doomed(&rig.config);
    if (committed(cluster_node(file, doomed) == NULL ? doomed : 0) > 0)
        qsort(masters.log, masters.n, sizeof *masters.log, by_stamp);
    for (int i = 0; i < rig.machines; i++)
        leave_out_refused(rig_machine(at->replica[0]), &rig.machine[i]);
    for (int i = 0; i < at->replicas; i++)
        for (int key = 0; key < KEYS; key++)
            check_key(key, rig_machine(at->replica[i]));
    sim_say(&rig.sim, "%u writes at masters are as a replay has them", masters.n);
}

/* ---- set-up ---- */

void masters_start(void)
{
    masters = (struct masters){0};
    for (int i = 0; i < rig.config.masters; i++) {
        struct writer_client *w = &masters.writer[i];
        rig_add_client(&w->client, i % rig.cluster->datacenters);
        client_start(&w->client);
        think(w);
    }
    if (rig.config.first_masters > 0 && !rig.config.doomed && rig.config.fault_every_us > 0)
        rig_after(&masters.isolation, sim_below(&rig.sim, ISOLATED_US), on_isolation, NULL);
}

void masters_free(void)
{
    for (int i = 0; i < rig.config.masters; i++)
        assent_txn_free(masters.writer[i].txn);
    free(masters.log);
}

bool masters_idle(void)
{
    for (int i = 0; i < rig.config.masters; i++)
        if (masters.writer[i].txn != NULL)
            return false;
    return masters.isolated == 0;
}
