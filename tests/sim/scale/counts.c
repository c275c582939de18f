/* What a large cluster (layout.h) costs, counted in the simulator. Prints lines "name value".
 *
 *     counts load PARTICIPANTS DATACENTERS COORDINATORS     at rest, and for a transaction
 *     counts losses PARTICIPANTS DATACENTERS COORDINATORS   when replicas are lost
 *
 * The TRANSACTIONS are between the first participant and the last, so that in every cluster as many
 * share a sync. Exit status 1: one did not commit, or the cluster did not do what it must. */
#include <err.h>

#include "tests/sim/scale/layout.h"
#include "tests/sim/rig.h"

#define ONE_WAY_US   40000u   /* between any two datacenters */
#define WINDOW_US    3000000u /* whole rounds of everything that nodes repeat */
#define TRANSACTIONS 500
#define APART_US     4000u
#define LOOK_US      50000u
#define PATIENCE_US  20000000u
#define WATCHED      6 /* participants, the first: their leases are looked at */

struct counts {
    uint64_t messages[NODES_MAX + 1]; /* sent and received */
    uint64_t of_transactions;         /* messages between nodes */
    uint64_t records;                 /* of transactions */
    uint64_t map_bytes;               /* from c1 to participants */
    uint64_t committed;
};

struct world {
    struct layout layout;
    struct client client;
    struct counts counts;
};

static void on_sent(void *arg, struct machine *m, struct addr to, const struct msg *msg)
{
    struct world *w = arg;
    struct counts *c = &w->counts;
    c->messages[m->self->id]++;
    c->messages[to.node]++;
    c->of_transactions += to.node != 0 && (msg_has_head(msg->type) || msg->type == MSG_FORGET);
    if ((msg->type == MSG_MAP_CHOSEN || msg->type == MSG_MAP_DELTA) && m->self->id == 1 &&
        to.node > w->layout.coordinators)
        c->map_bytes += msg->map.body->len;
}

static void on_durable(void *arg, struct machine *m, const struct record *record)
{
    (void)m;
    ((struct world *)arg)->counts.records +=
        record->kind != RECORD_CEILING && record->kind != RECORD_WATERMARK;
}

static void run_for(uint64_t us)
{
    sim_run_for(&rig.sim, us);
    if (rig.sim.failed)
        errx(1, "%s: %s", rig.sim.check, rig.sim.failure);
}

static void world_begin(struct world *w)
{
    rig_init(1, NULL);
    rig_open(sim_config_parse(layout_text(&w->layout)));
    rig.net.coded = true;
    rig_set_latencies(ONE_WAY_US, ONE_WAY_US);
    for (struct machine *m = rig.machine; m < rig.machine + rig.machines; m++)
        m->watch = (struct machine_watch){.arg = w, .sent = on_sent, .durable = on_durable};
    rig_start_machines();
    rig_add_client(&w->client, 0);
    client_start(&w->client);
    run_for(WINDOW_US);
}

/* ---- transactions ---- */

static void on_committed(struct call *call)
{
    ((struct world *)call->arg)->counts.committed += call->pursuit.status == ASSENT_OK;
    assent_txn_free(call->txn);
}

static void add(assent_txn *txn, char kind, int prefix, int account, int64_t amount)
{
    char key[32];
    int len = snprintf(key, sizeof key, "%c%04d/%04d", kind, prefix, account);
    assent_add(txn, key, (size_t)len, amount, NULL);
}

static void begin_transfer(struct world *w, int account)
{
    assent_txn *txn = txn_new(NULL, client_view(&w->client));
    add(txn, 'p', 1, account, -1);
    add(txn, 'p', w->layout.participants, account, 1);
    client_commit(&w->client, txn, PATIENCE_US, on_committed, w);
}

static int connections_of(const struct net_end *end)
{
    int n = 0;
    for (node_id node = 1; node <= rig.cluster->nodes; node++)
        n += net_peer(end, node) != NULL;
    return n;
}

static uint64_t connections_made(void)
{
    uint64_t ends = 0;
    for (int i = 0; i < rig.net.ends; i++)
        ends += rig.net.end[i]->last_conn;
    return ends / 2;
}

static void say_rest(const struct world *w, const char *who, const struct machine *m)
{
    printf("%s_messages %.0f\n%s_connections %d\n", who,
           (double)w->counts.messages[m->self->id] * 1e6 / WINDOW_US, who, connections_of(&m->end));
}

static void count_load(struct world *w)
{
    w->counts = (struct counts){0};
    run_for(WINDOW_US);
    say_rest(w, "c1", &rig.machine[0]);
    say_rest(w, "p1", rig_participant(1));
    say_rest(w, "p2", rig_participant(2));

    uint64_t connections = connections_made();
    w->counts = (struct counts){0};
    for (int i = 0; i < TRANSACTIONS; i++) {
        begin_transfer(w, i);
        run_for(APART_US);
    }
    run_for(WINDOW_US - TRANSACTIONS * APART_US);
    if (w->counts.committed != TRANSACTIONS)
        errx(1, "only %d of %d transactions committed", (int)w->counts.committed, TRANSACTIONS);
    printf("transactions %d\nmessages %.1f\nrecords %.1f\nconnections_made %d\nclient_connections "
           "%d\n",
           TRANSACTIONS, (double)w->counts.of_transactions / TRANSACTIONS,
           (double)w->counts.records / TRANSACTIONS, (int)(connections_made() - connections),
           connections_of(&w->client.end));
}

/* ---- losses ---- */

/* Until a new map ends all leases, those of the others have no gap. */
static void check_leases(struct world *w, int lost, uint64_t map)
{
    for (int i = 1; i <= WATCHED && i <= w->layout.participants; i++)
        if (i != lost && machine_status(&rig.machine[0], "map") == map &&
            machine_status(rig_participant(i), "has_lease") != 1)
            errx(1, "p%d has no lease after p%d was lost", i, lost);
}

/* A participant has just been lost: how long a write to a prefix that it shares takes. */
static void count_drop(struct world *w, const char *name, int lost)
{
    uint64_t since_us = rig.sim.now_us, map = machine_status(&rig.machine[0], "map");
    w->counts = (struct counts){0};
    while (w->counts.committed == 0) {
        if (LIST_EMPTY(&w->client.calls)) { /* A recovery may abort the first attempt. */
            assent_txn *txn = txn_new(NULL, client_view(&w->client));
            add(txn, 'r', (lost - 1) % (w->layout.participants / 3) + 1, 0, 1);
            client_commit(&w->client, txn, PATIENCE_US, on_committed, w);
        }
        if (rig.sim.now_us - since_us > PATIENCE_US)
            errx(1, "nothing is written without p%d", lost);
        run_for(LOOK_US);
        check_leases(w, lost, map);
    }
    printf("%s_ms %d\n", name, (int)((rig.sim.now_us - since_us) / 1000));
    run_for(WINDOW_US);
    if (machine_status(&rig.machine[0], "replicas_away") != 1)
        errx(1, "others than p%d were dropped", lost);
    printf("%s_map_bytes %d\n", name, (int)w->counts.map_bytes / w->layout.participants);
}

static void await_return(struct world *w)
{
    uint64_t since_us = rig.sim.now_us;
    while (machine_status(&rig.machine[0], "replicas_away") != 0) {
        if (rig.sim.now_us - since_us > PATIENCE_US)
            errx(1, "a replica does not come back");
        run_for(LOOK_US);
    }
    client_ask_map(&w->client);
    run_for(WINDOW_US);
}

static void lose_power(struct world *w, const char *name, int number)
{
    machine_crash(rig_participant(number), DISKS_LOSE_POWER);
    count_drop(w, name, number);
    machine_start(rig_participant(number));
    await_return(w);
}

/* Where there are rolls p1 is a caller, and p2 and p3 are its members. */
static void count_losses(struct world *w)
{
    int cut_off = rig_participant(3)->end.index;
    lose_power(w, "member", 2);
    lose_power(w, "caller", 1);
    for (int i = 0; i < w->layout.coordinators; i++) {
        net_cut(&rig.net, i, cut_off, true);
        net_cut(&rig.net, cut_off, i, true);
    }
    count_drop(w, "cut", 3);
}

int main(int argc, char **argv)
{
    static struct world w;
    bool load = argc == 5 && strcmp(argv[1], "load") == 0;
    if (argc != 5 || (!load && strcmp(argv[1], "losses") != 0) ||
        !layout_parse(&w.layout, argv + 2))
        errx(64, "usage: counts load|losses PARTICIPANTS DATACENTERS COORDINATORS");
    world_begin(&w);
    (load ? count_load : count_losses)(&w);
    rig_close(0);
    return 0;
}
