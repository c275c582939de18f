#include "tests/sim/masters.h"

#include <sqlite3.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/number.h"
#include "participant/kv/replication/kv_made.h"
#include "tests/sim/replicas.h"

#define KEY_TEXT    16
#define KEYS        6
#define THINK_US    100000u
#define TIMEOUT_US  3000000u
#define ISOLATED_US 4000000u

struct writer_client {
    struct masters *all;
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

struct masters {
    struct sim *sim;
    const struct sim_config *config;
    const struct oracle *oracle;
    struct writer_client writer[SIM_MASTERS];
    struct done *log;
    uint32_t n, room;
    bool stopping;
    struct net *net;
    struct sim_timer isolation;
    node_id isolated; /* its writes reach no other participant; 0: none is */
    bool prolonged;   /* because it was removed meanwhile */
};

static void think(struct writer_client *w)
{
    struct sim *sim = w->all->sim;
    if (!w->all->stopping)
        sim_at(sim, &w->timer, sim->now_us + sim_below(sim, THINK_US));
}

/* ---- writing ---- */

static void key_of(int key, char out[KEY_TEXT])
{
    snprintf(out, KEY_TEXT, "m/%d", key);
}

static void some_write(struct writer_client *w)
{
    struct masters *all = w->all;
    struct sim *sim = all->sim;
    uint64_t which = sim_below(sim, 8);
    struct done *d;
    char key[KEY_TEXT];
    if (all->n == all->room) {
        all->room = all->room == 0 ? 256 : 2 * all->room;
        all->log = xrealloc(all->log, all->room * sizeof *all->log);
    }
    d = &all->log[all->n];
    *d = (struct done){
        .open = w, .index = all->n++, .op = w->txn->n, .key = (int)sim_below(sim, KEYS)};
    d->kind = which == 0 ? OP_DELETE : which <= 2 ? OP_PUT : OP_ADD;
    d->number = 1 + (int64_t)sim_below(sim, 9);
    snprintf(d->value, sizeof d->value, "%s%u", sim_one_in(sim, 4) ? "x" : "", d->index);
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
    struct masters *all = w->all;
    sim_say(all->sim, "%s ends %s at a master: %s", w->client.end.name,
            sim_txid(&w->txn->txid).text, assent_status_name(call->pursuit.status));
    for (uint32_t i = 0; i < all->n; i++) {
        struct done *d = &all->log[i];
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
    struct masters *all = w->all;
    char key[NAME_BYTES_MAX + 16];
    if (all->stopping)
        return;
    w->txn = txn_new(NULL, client_view(&w->client));
    for (uint64_t n = 1 + sim_below(all->sim, 3); n > 0; n--)
        some_write(w);
    if (sim_one_in(all->sim, 5)) {
        snprintf(key, sizeof key, "%smixed", all->config->workload.prefix[0]);
        assent_put(w->txn, key, strlen(key), "x", 1);
    }
    client_commit(&w->client, w->txn, TIMEOUT_US, on_written, w);
}

/* ---- a master that is removed, and returns late ---- */

static const struct map_placement *masters_now(const struct masters *m)
{
    const struct chosen *chosen = oracle_chosen(m->oracle);
    const struct cluster *file = chosen_file(chosen);
    const struct placement *at = cluster_place(file, bytes_of_text("m/"));
    return &chosen_newest(chosen)->placement[at - file->placement];
}

static void isolate(struct masters *m, node_id node, bool cut)
{
    const struct net_end *master = net_end_of(m->net, node);
    for (int i = 0; i < m->net->ends; i++)
        if (m->net->end[i]->role == ROLE_PARTICIPANT && m->net->end[i] != master)
            net_cut(m->net, master->index, i, cut);
    m->isolated = cut ? node : 0;
    m->prolonged = false;
    sim_say(m->sim, "master %s is %s", master->name, cut ? "isolated" : "heard again");
}

/* Masters are isolated in turn. One that is removed meanwhile stays so for about the retention
 * time, so that the others may admit its last writes, refuse them, or disagree. */
static void on_isolation(void *arg)
{
    struct masters *m = arg;
    const struct map_placement *now = masters_now(m);
    uint64_t us = sim_below(m->sim, ISOLATED_US);
    bool removed = false;
    for (int i = 0; i < now->replicas; i++)
        removed |= now->replica[i].node == m->isolated && now->replica[i].going;
    if (removed && !m->prolonged) {
        m->prolonged = true;
        us = m->config->retention_ms * sim_between(m->sim, 500, 2000);
    } else if (m->isolated != 0) {
        isolate(m, m->isolated, false);
        us /= 4;
    } else if (m->stopping) {
        return;
    } else {
        isolate(m, now->replica[sim_below(m->sim, (uint64_t)now->replicas)].node, true);
    }
    sim_at(m->sim, &m->isolation, m->sim->now_us + us);
}

/* The first column of the first row; 0: there is none. */
static uint64_t query(const struct machine *at, const char *sql, uint64_t first, uint64_t second)
{
    sqlite3_stmt *s = NULL;
    uint64_t left = 1, found = 0;
    while (left > 0 && log_store_apply(at->start.store, UINT64_MAX, &left) == ASSENT_OK)
        continue;
    if (sqlite3_prepare_v2(log_store_db(at->start.store), sql, -1, &s, NULL) == SQLITE_OK) {
        sqlite3_bind_int64(s, 1, (sqlite3_int64)first);
        sqlite3_bind_int64(s, 2, (sqlite3_int64)second);
        found = sqlite3_step(s) == SQLITE_ROW ? (uint64_t)sqlite3_column_int64(s, 0) : 0;
    }
    sqlite3_finalize(s);
    return found;
}

/* Takes the writes out of the log that `master` says it refuses from `removed`. The oldest of them
 * must be older than the retention time. */
static void leave_out_refused(struct masters *m, const struct machine *master,
                              const struct machine *removed)
{
    static const char taken_sql[] = "SELECT number FROM kv_masters WHERE node = ?1";
    static const char oldest_sql[] =
        "SELECT min(ts) FROM kv_merges WHERE node = ?1 AND number > ?2";
    static const char number_sql[] = "SELECT number FROM kv_merges WHERE node = ?1 AND ts = ?2";
    const node_id node = removed->self->id;
    char line[32];
    uint32_t n = 0;
    snprintf(line, sizeof line, "refused_master.%u", (unsigned)node);
    if (machine_status(master, line) != 1 || removed->state != MACHINE_RUNNING)
        return;
    const uint64_t taken = query(master, taken_sql, node, 0);
    const uint64_t oldest_ms = hlc_to_ms(query(removed, oldest_sql, node, taken));
    if (oldest_ms > machine_status(master, "floor_ms"))
        sim_fail(m->sim, "masters", "%s refuses writes of %s that are within the retention time",
                 master->self->name, removed->self->name);
    for (uint32_t i = 0; i < m->n; i++)
        if (m->log[i].stamp.node != node ||
            query(removed, number_sql, node, m->log[i].stamp.ts) <= taken)
            m->log[n++] = m->log[i];
    sim_say(m->sim, "%u writes of %s are refused", m->n - n, removed->self->name);
    m->n = n;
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
static uint32_t committed(struct masters *m, node_id lost)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < m->n; i++) {
        struct outcome outcome = oracle_outcome(m->oracle, &m->log[i].txid);
        m->log[i].stamp.ts = outcome.commit_ts;
        const node_id master = m->log[i].stamp.node;
        const bool kept = master != lost && !oracle_may_be_lost(m->oracle, &m->log[i].txid, master);
        if (outcome.kind == OUTCOME_COMMITTED &&
            (kept || oracle_was_taken(m->oracle, master, outcome.commit_ts)))
            m->log[n++] = m->log[i];
    }
    return m->n = n;
}

static void check_key(struct masters *m, int key, const struct machine *master)
{
    struct value v = {.live = false};
    char name[KEY_TEXT], found[64];
    key_of(key, name);
    for (uint32_t i = 0; i < m->n; i++)
        if (m->log[i].key == key)
            replay(&v, &m->log[i]);
    bool live = replicas_value(m->sim, master, bytes_of_text(name), found, sizeof found);
    if (live != v.live || (live && strcmp(found, v.text) != 0))
        sim_fail(m->sim, "masters", "%s has %s at %s; a replay of all writes gives %s",
                 master->self->name, live ? found : "nothing", name, v.live ? v.text : "nothing");
}

void masters_check(struct masters *m, const struct machine *machine, int machines)
{
    if (m == NULL)
        return;
    const struct cluster *file = chosen_file(oracle_chosen(m->oracle));
    const struct placement *at = cluster_place(file, bytes_of_text("m/"));
    const node_id doomed = sim_config_doomed(m->config);
    if (committed(m, cluster_node(file, doomed) == NULL ? doomed : 0) > 0)
        qsort(m->log, m->n, sizeof *m->log, by_stamp);
    for (int i = 0; i < machines; i++)
        for (int k = 0; k < machines && machine[i].self->id == at->replica[0]; k++)
            leave_out_refused(m, &machine[i], &machine[k]);
    for (int i = 0; i < machines; i++)
        for (int k = 0; k < at->replicas; k++)
            for (int key = 0; key < KEYS && machine[i].self->id == at->replica[k]; key++)
                check_key(m, key, &machine[i]);
    sim_say(m->sim, "%u writes at masters are as a replay has them", m->n);
}

/* ---- set-up ---- */

struct masters *masters_new(struct sim *sim, struct net *net, const struct cluster *cluster,
                            const struct sim_config *config, const struct oracle *oracle)
{
    if (config->masters == 0)
        return NULL;
    struct masters *m = xcalloc(1, sizeof *m);
    const int first = config->workload.clients + (config->order_every_us > 0 ? SIM_ADMINS : 0);
    m->sim = sim;
    m->config = config;
    m->oracle = oracle;
    m->net = net;
    m->isolation = (struct sim_timer){.fire = on_isolation, .arg = m};
    for (int i = 0; i < config->masters; i++) {
        struct writer_client *w = &m->writer[i];
        w->all = m;
        w->timer = (struct sim_timer){.fire = on_timer, .arg = w};
        client_init(&w->client, sim, net, cluster, &cluster->client[first + i],
                    i % cluster->datacenters);
    }
    return m;
}

void masters_free(struct masters *m)
{
    if (m == NULL)
        return;
    for (int i = 0; i < m->config->masters; i++) {
        client_free(&m->writer[i].client);
        sim_clear(m->sim, &m->writer[i].timer);
        assent_txn_free(m->writer[i].txn);
    }
    sim_clear(m->sim, &m->isolation);
    free(m->log);
    free(m);
}

void masters_start(struct masters *m)
{
    for (int i = 0; m != NULL && i < m->config->masters; i++) {
        client_start(&m->writer[i].client);
        think(&m->writer[i]);
    }
    if (m != NULL && m->config->first_masters > 0 && !m->config->doomed &&
        m->config->fault_every_us > 0)
        sim_at(m->sim, &m->isolation, m->sim->now_us + sim_below(m->sim, ISOLATED_US));
}

void masters_stop(struct masters *m)
{
    if (m != NULL)
        m->stopping = true;
}

bool masters_idle(const struct masters *m)
{
    for (int i = 0; m != NULL && i < m->config->masters; i++)
        if (m->writer[i].txn != NULL)
            return false;
    return m == NULL || m->isolated == 0;
}
