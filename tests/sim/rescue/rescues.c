/* Each transaction writes a key of its own under two or three prefixes, and adds 1 to a counter
 * under each. The prefixes p1/ to p3/ have one participant each. Some runs also have r2/, which the
 * first two hold, or the majority prefix q3/. The nemesis is at work until the operator has
 * finished. */
#include "tests/sim/rescue/rescues.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "lib/cluster/plan.h"
#include "lib/wire/ops_codec.h"
#include "tests/sim/rescue/ledger.h"
#include "tests/sim/replicas.h"
#include "tests/sim/rig.h"

#define PARTICIPANTS  3
#define TXNS          120
#define ATTEMPTS_MAX  (8 * TXNS) /* A client repeats a transaction under a new id. */
#define PREFIX_BYTES  3
#define KEY_BYTES     16
#define TIMEOUT_US    2000000u
#define WARM_UP_US    1300000u
#define ROUND_US      400000u
#define COPIED_US     4000000u
#define FAULTY_ROUNDS 12  /* The operator's attempts before the faults stop, */
#define CALM_ROUNDS   300 /* and afterwards. */

struct attempt {
    const struct ledger_entry *entry;
    int txn;
};

struct disaster {
    struct ledger ledger;
    struct sim_operator operator;

    struct client client;
    struct sim_timer write;
    int txns, attempts;
    assent_txn *txn[TXNS];
    unsigned prefixes[TXNS]; /* a bit for each one that it writes */
    struct attempt attempt[ATTEMPTS_MAX];
    bool busy;
    assent_status status; /* of the last commit */

    bool replicated;
    unsigned lost; /* a bit for each coordinator */
    /* A rescue requires that they stay off. By then the last of their messages has arrived. */
    uint64_t gone_us;
    struct rescue_order order;
    struct cluster *next;
    struct map *rescue; /* once it is in force */
};

/* ---- the load ---- */

/* The key of a transaction, or that of the counter for a negative number. */
static struct bytes key_of(int prefix, int txn, char *text)
{
    const char *name = rig.config.workload.prefix[prefix];
    int n = txn < 0 ? snprintf(text, KEY_BYTES, "%.3ssum", name)
                    : snprintf(text, KEY_BYTES, "%.3s%03d", name, txn);
    return bytes_of(text, (size_t)n);
}

static void on_committed(struct call *call)
{
    struct disaster *d = call->arg;
    d->busy = false;
    d->status = call->pursuit.status;
}

static void on_write(void *arg)
{
    struct disaster *d = arg;
    char text[KEY_BYTES];
    const int number = d->txns++;
    assent_txn *txn = d->txn[number] = txn_new(NULL, client_view(&d->client));
    d->prefixes[number] = 7u & ~(1u << sim_below(&rig.sim, PARTICIPANTS + 1));
    if (d->replicated && sim_one_in(&rig.sim, 2))
        d->prefixes[number] |= 1u << PARTICIPANTS;
    for (int i = 0; i < rig.config.workload.prefixes; i++) {
        if ((d->prefixes[number] >> i & 1) == 0)
            continue;
        struct bytes key = key_of(i, number, text);
        assent_put(txn, key.data, key.len, "x", 1);
        key = key_of(i, -1, text);
        assent_add(txn, key.data, key.len, 1, NULL);
    }
    client_commit(&d->client, txn, TIMEOUT_US, on_committed, d);
    if (d->txns < TXNS)
        rig_after(&d->write, sim_below(&rig.sim, 40000), on_write, d);
}

/* The key tells which transaction it is: its client may be using another id by now. */
static void on_begun(void *arg, const struct ledger_entry *entry, struct blob *encoded)
{
    struct disaster *d = arg;
    struct ops ops = {0};
    char why[DETAIL_BYTES_MAX], text[KEY_BYTES];
    int number = -1;
    ops_decode(encoded, &ops, why, sizeof why);
    for (uint32_t i = 0; i < ops.n; i++) {
        const struct bytes key = ops.op[i].key;
        snprintf(text, sizeof text, "%.*s", (int)key.len, (const char *)key.data);
        if (isdigit((unsigned char)text[PREFIX_BYTES]))
            number = (int)strtol(text + PREFIX_BYTES, NULL, 10);
    }
    ops_free(&ops);
    if (number >= 0 && d->attempts < ATTEMPTS_MAX)
        d->attempt[d->attempts++] = (struct attempt){entry, number};
}

/* ---- the operator ---- */

static void force(struct disaster *d, const struct txid *txid)
{
    const uint64_t asked_us = rig.sim.now_us;
    struct findings f = operator_look(&d->operator, txid);
    const struct evidence *e = f.txn;
    enum outcome_kind outcome = evidence_advice(e);
    if (outcome == OUTCOME_NONE || sim_one_in(&rig.sim, 3))
        outcome = sim_one_in(&rig.sim, 2) ? OUTCOME_COMMITTED : OUTCOME_ABORTED;
    bool goes_on = operator_may_force(&d->operator, e, outcome);
    if (goes_on)
        ledger_check_force(&d->ledger, e, outcome, asked_us);
    for (int i = 0; goes_on && i < e->parts; i++) {
        const node_id node = e->part[i].node;
        if (e->part[i].account.state != DOUBT_PREPARED)
            continue;
        sim_say(&rig.sim, "the operator forces %s to %s at %s", sim_txid(txid).text,
                outcome == OUTCOME_COMMITTED ? "commit" : "abort",
                net_end_of(&rig.net, node)->name);
        goes_on = operator_force(&d->operator, e, outcome, node);
        if (goes_on && ledger_entry(&d->ledger, txid)->part[node].settled.kind != outcome)
            sim_fail(&rig.sim, "durable", "%s is confirmed as forced before that is durable",
                     sim_txid(txid).text);
        if (goes_on)
            sim_fault(&rig.sim, SIM_OUTCOME_FORCED);
    }
    findings_free(&f);
}

/* Returns how many transactions were in doubt. */
static uint32_t force_all(struct disaster *d)
{
    struct findings f = operator_list(&d->operator, DOUBT_IN_DOUBT);
    const uint32_t n = f.n;
    for (uint32_t i = 0; i < n && !rig.sim.failed; i++)
        if (!evidence_is_decidable(&f.txn[i]))
            force(d, &f.txn[i].head.txid);
    findings_free(&f);
    return n;
}

/* The cluster file in which every coordinator that will be lost has a new key. */
static void write_next_file(struct disaster *d)
{
    struct draft *draft = draft_of(rig.cluster);
    struct cluster_node *node = draft->node;
    for (int i = 0; i < rig.config.coordinators; i++) {
        node[i].replaced = (d->lost >> i & 1) != 0;
        node[i].key[0][0] ^= node[i].replaced ? 0xc0 : 0;
    }
    struct blob *text = draft_text(draft);
    d->next = sim_config_parse(blob_ref(text));
    d->order = (struct rescue_order){rig.cluster,         d->next,   text, d->replicated,
                                     ledger_check_rescue, &d->ledger};
}

/* While all is well, the nodes themselves must refuse both commands. The simulator makes one
 * coordinator at a time look silent, so this needs three. */
static void act_too_early(struct disaster *d)
{
    char why[DETAIL_BYTES_MAX];
    struct map *m = cluster_plan_rescue(rig.cluster, client_view(&d->client)->map, d->next, NULL,
                                        client_wall_ms(&d->client), why, sizeof why);
    m->text = blob_ref(d->order.text);
    operator_send(&d->operator, MSG_RESCUE, map_encode(m, true), 0);
    map_free(m);
    for (int i = 0; i < 4; i++)
        operator_send(&d->operator, MSG_FORCE,
                      force_encode(&d->txn[d->txns - 1]->txid,
                                   &(struct outcome){OUTCOME_ABORTED, 0, ASSENT_OK}),
                      0);
    bool obeyed = d->ledger.rescued;
    for (int i = 0; i < d->attempts; i++)
        obeyed |= d->attempt[i].entry->forced;
    if (obeyed)
        sim_fail(&rig.sim, "force", "a node obeys the operator although it hears a majority");
}

/* One attempt at the steps of the manual. True if the rescue is in force. */
static bool try_rescue(struct disaster *d)
{
    force_all(d);
    if (rig.sim.now_us < d->gone_us)
        sim_run_for(&rig.sim, d->gone_us - rig.sim.now_us);
    struct map *m = operator_run_rescue(&d->operator, &d->order);
    if (m == NULL)
        return false;
    map_free(d->rescue);
    d->rescue = m;
    return true;
}

/* ---- the end ---- */

static bool is_quiet(void)
{
    for (int i = 0; i < rig.machines; i++) {
        const struct machine *m = &rig.machine[i];
        if (m->state != MACHINE_RUNNING || !machine_storage_idle(m))
            return false;
        if (machine_is_coordinator(m) && machine_status(m, "replicas_away") != 0)
            return false;
        if (machine_status(m, "kept") != UINT64_MAX &&
            machine_status(m, "kept") + machine_status(m, "uncopied") > 0)
            return false;
        if (!machine_is_coordinator(m) && (rig_is_busy(m) || machine_status(m, "locks_held") != 0))
            return false;
    }
    return true;
}

/* Whether the coordinators have told the participants all that they can tell. */
static bool all_are_told(struct disaster *d)
{
    for (int i = 0; i < rig.config.coordinators; i++)
        if (machine_status(&rig.machine[i], "unsettled") !=
            machine_status(&rig.machine[i], "unaddressed"))
            return false;
    for (const struct ledger_entry *t = d->ledger.entries; t != NULL; t = t->hh.next)
        for (node_id id = 1; id < OPERATOR_NODES_MAX; id++)
            if (t->part[id].forced && !t->part[id].is_told && (d->rescue == NULL || t->handed_on))
                return false;
    return true;
}

static void settle(struct disaster *d, bool rescues)
{
    int round = 0;
    for (; round < CALM_ROUNDS && !rig.sim.failed; round++) {
        sim_run_for(&rig.sim, ROUND_US);
        bool in_force = !rescues || try_rescue(d);
        if (in_force && is_quiet() && all_are_told(d))
            break;
    }
    if (round == CALM_ROUNDS)
        sim_fail(&rig.sim, "I9", "the cluster does not recover after %s",
                 rescues ? "a rescue" : "its coordinators have returned");
}

/* Every key that the load has written is free again. */
static void check_progress(struct disaster *d)
{
    char text[KEY_BYTES];
    if (d->rescue != NULL)
        client_tell(&d->client, &(struct view){.map = d->rescue});
    client_die(&d->client);
    client_start(&d->client);
    d->status = ASSENT_UNKNOWN;
    for (int round = 0; round < FAULTY_ROUNDS && d->status != ASSENT_OK; round++) {
        assent_txn *txn = txn_new(NULL, client_view(&d->client));
        for (int i = 0; i < rig.config.workload.prefixes; i++) {
            struct bytes key = key_of(i, -1, text);
            assent_put(txn, key.data, key.len, "0", 1);
        }
        d->busy = true;
        client_commit(&d->client, txn, TIMEOUT_US, on_committed, d);
        while (d->busy && !rig.sim.failed)
            sim_run_for(&rig.sim, ROUND_US);
        assent_txn_free(txn);
    }
    if (d->status != ASSENT_OK)
        sim_fail(&rig.sim, "I9", "nothing commits any more: %s", assent_status_name(d->status));
}

/* A participant has exactly what its records say. A replica may have been copied from the other
 * one since, so there a transaction counts that either has committed, unless they differ. */
static void check_data(struct disaster *d, int prefix, const struct machine *m)
{
    char text[KEY_BYTES], value[32] = "0";
    int commits[TXNS] = {0}, sum = 0;
    bool split[TXNS] = {false}, any_split = false;
    for (const struct attempt *a = d->attempt; a < d->attempt + d->attempts; a++) {
        bool committed = a->entry->part[m->self->id].settled.kind == OUTCOME_COMMITTED;
        if ((d->prefixes[a->txn] >> prefix & 1) == 0)
            continue;
        for (node_id id = 1; prefix == PARTICIPANTS && id < OPERATOR_NODES_MAX; id++)
            committed |= a->entry->part[id].settled.kind == OUTCOME_COMMITTED;
        split[a->txn] |= prefix == PARTICIPANTS && ledger_splits_replicas(&d->ledger, a->entry);
        any_split |= split[a->txn];
        commits[a->txn] += committed;
        sum += committed;
    }
    for (int i = 0; i < d->txns && !rig.sim.failed; i++)
        if (!split[i] &&
            replicas_value(m, key_of(prefix, i, text), value, sizeof value) != (commits[i] > 0))
            sim_fail(&rig.sim, "data", "%s %s %s", m->self->name, commits[i] > 0 ? "lacks" : "has",
                     text);
    bool has = replicas_value(m, key_of(prefix, -1, text), value, sizeof value);
    if (!any_split && (has ? strtol(value, NULL, 10) : 0) != sum)
        sim_fail(&rig.sim, "data", "%s at %s is not %d", text, m->self->name, sum);
}

static void check_end(struct disaster *d)
{
    struct findings forced = operator_list(&d->operator, DOUBT_FORCED);
    struct findings mixed = operator_list(&d->operator, DOUBT_MIXED);
    ledger_check_end(&d->ledger, &forced, &mixed);
    for (uint32_t i = 0; i < mixed.n; i++)
        sim_fault(&rig.sim, SIM_OUTCOME_MIXED);
    findings_free(&forced);
    findings_free(&mixed);
    for (int i = 0; i < PARTICIPANTS; i++)
        check_data(d, i, rig_participant(1 + i));
    if (rig.config.majority)
        sim_run_for(&rig.sim, COPIED_US);
    for (int i = 0; i < 2 + rig.config.majority && d->replicated; i++)
        check_data(d, PARTICIPANTS, rig_participant(1 + i));
    if (!rig.sim.failed)
        check_progress(d);
}

/* ---- a run ---- */

static void lose_majority(struct disaster *d)
{
    sim_fault(&rig.sim, SIM_MAJORITY_LOST);
    d->gone_us = rig.sim.now_us + rig.net.silent_us + ROUND_US;
    for (int i = 0; i < rig.config.coordinators; i++)
        if ((d->lost >> i & 1) != 0) {
            machine_crash(&rig.machine[i], DISKS_LOSE_POWER);
            nemesis_remove(rig.machine[i].self->id);
        }
}

/* It is cut off a moment before or after the coordinators, so it knows less or more than others. */
static void lose_participant(void)
{
    if (sim_one_in(&rig.sim, 2))
        nemesis_remove(rig_participant(1 + (int)sim_below(&rig.sim, PARTICIPANTS))->self->id);
}

static void run(struct disaster *d)
{
    const bool rescues = !sim_one_in(&rig.sim, 3);
    sim_run_for(&rig.sim, WARM_UP_US);
    on_write(d);
    if (rig.config.coordinators > 1 && sim_one_in(&rig.sim, 4))
        act_too_early(d);
    nemesis_start();
    sim_run_for(&rig.sim, sim_below(&rig.sim, 1500000));
    lose_participant();
    sim_run_for(&rig.sim, sim_below(&rig.sim, sim_one_in(&rig.sim, 4) ? 2000000 : 100000));
    lose_majority(d);
    sim_run_for(&rig.sim, sim_below(&rig.sim, 200000));
    lose_participant();
    sim_run_for(&rig.sim, sim_below(&rig.sim, 3000000));
    sim_clear(&rig.sim, &d->write);
    for (int i = 0; rescues && i < rig.config.coordinators; i++) /* only those that are absent */
        nemesis_add(rig.machine[i].self->id, blob_bytes(d->order.text));
    const int rounds = (int)sim_between(&rig.sim, 1, FAULTY_ROUNDS);
    for (int i = 0; i < rounds && !rig.sim.failed; i++) {
        if (rescues ? try_rescue(d) : force_all(d) == 0)
            break;
        sim_run_for(&rig.sim, ROUND_US);
    }
    sim_say(&rig.sim, "all nodes that are not replaced return");
    for (int i = 0; i < rig.machines; i++)
        rig.machine[i].absent = false;
    sim_run_for(&rig.sim, sim_below(&rig.sim, 4000000));
    sim_say(&rig.sim, "faults stop");
    nemesis_stop(0);
    settle(d, rescues);
    if (rescues)
        sim_fault(&rig.sim, SIM_RESCUED);
    if (sim_one_in(&rig.sim, 2)) {
        nemesis_restart_all();
        settle(d, rescues);
    }
    if (!rig.sim.failed)
        check_end(d);
}

static void draw(struct disaster *d)
{
    static const int coordinators[] = {1, 3, 3, 5};
    struct sim_config *c = &rig.config;
    *c = (struct sim_config){.coordinators = coordinators[sim_below(&rig.sim, 4)],
                             .participants = PARTICIPANTS,
                             .datacenters = 3,
                             .txid_skew_ms = 60000,
                             .retention_ms = 3600000,
                             .loses_replicas = true};
    c->in_doubt_ms = (uint32_t)sim_between(&rig.sim, 200, 1500);
    c->sync_us = (uint32_t)sim_between(&rig.sim, 50, 5000);
    c->fault_every_us = sim_one_in(&rig.sim, 5) ? 0 : sim_between(&rig.sim, 200000, 2000000);
    for (int i = 0; i < NEMESIS_KINDS; i++)
        c->does[i] = sim_one_in(&rig.sim, 4);
    c->does[NEMESIS_KILL_AT_STEP] = true;
    /* These need a workload, a coordinator, or more than F right clocks. */
    c->does[NEMESIS_KILL_CLIENT] = c->does[NEMESIS_CUT_OFF_AT_STEP] = false;
    c->does[NEMESIS_CLOCK_JUMP] = false;
    d->replicated = sim_one_in(&rig.sim, 3);
    c->workload = (struct workload_config){.clients = 2,
                                           .prefixes = PARTICIPANTS + d->replicated,
                                           .prefix = {"p1/", "p2/", "p3/", "r2/"}};
    c->majority = d->replicated && rig.sim.seed % 2 == 0;
    if (c->majority)
        strcpy(c->workload.prefix[PARTICIPANTS], "q3/");
    while (__builtin_popcount(d->lost) <= c->coordinators / 2)
        d->lost = (unsigned)sim_below(&rig.sim, UINT64_C(1) << c->coordinators);
}

static void begin(struct disaster *d)
{
    draw(d);
    sim_config_say(&rig.config, &rig.sim);
    rig_open(sim_config_cluster(&rig.config));
    write_next_file(d);
    rig.net.coded = sim_one_in(&rig.sim, 4);
    rig_set_latencies(500, 60000);
    d->ledger = (struct ledger){.sim = &rig.sim, .begun = on_begun, .arg = d};
    for (int i = 0; i < rig.machines; i++)
        rig.machine[i].watch = ledger_machine_watch(&d->ledger);
    nemesis_init(NULL);
    rig_start_machines();
    rig_add_client(&d->client, (int)sim_below(&rig.sim, 3));
    d->client.watch = ledger_client_watch(&d->ledger);
    client_start(&d->client);
    operator_init(&d->operator, &rig.net, rig.cluster, &rig.cluster->client[1]);
}

static void end(struct disaster *d, unsigned recent)
{
    operator_free(&d->operator);
    rig_close(recent);
    nemesis_free();
    for (int i = 0; i < d->txns; i++)
        assent_txn_free(d->txn[i]);
    ledger_free(&d->ledger);
    map_free(d->rescue);
    blob_unref(d->order.text);
    cluster_free(d->next);
}

void rescue_seed(uint64_t seed, FILE *out, unsigned recent, struct run_result *result)
{
    struct disaster *d = xcalloc(1, sizeof *d);
    rig_init(seed, out);
    begin(d);
    run(d);
    for (int i = 0; i < SIM_FAULTS; i++)
        result->counts.faults[i] += rig.sim.faults[i];
    end(d, recent);
    free(d);
}
