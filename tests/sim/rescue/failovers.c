/* Participants 1 and 4 hold a prefix each, in datacenter 1; 2 and 5 follow them, in datacenter 2.
 * Each transaction writes its number to both prefixes, under a key of its own. In some runs a file
 * has them change places, and the first datacenter is lost before or during the last part. The
 * followers may crash at that moment, too, and must still be able to take over. */
#include "tests/sim/rescue/failovers.h"

#include <stdlib.h>
#include <string.h>

#include "lib/protocol/failover.h"
#include "tests/sim/replicas.h"
#include "tests/sim/rig.h"

#define TXNS         150
#define FOLLOW_US    UINT64_C(20000000)
#define NOTED_US     1500000u /* then a restart knows how far it is by a clock that is believed */
#define LOST_US      2500000u
#define SETTLE_US    UINT64_C(120000000)
#define TIMEOUT_US   3000000u
#define PREFIXES     2
#define AGAIN_US     200000u
#define SWITCH_SEEDS 2
#define BULK_BYTES   FILL_PIECE_BYTES /* so each commit is a piece of its own */
#define BULK_TXNS    12

static const struct {
    const char *prefix;
    int holds, follows; /* number of the participant */
} parts[PREFIXES] = {{"p1/", 1, 2}, {"p4/", 4, 5}};

static struct over {
    struct client client;
    struct sim_timer write; /* the next transaction */
    int pairs;
    assent_txn *pair[TXNS];
    bool writes;
    struct sim_timer upset; /* something happens to a follower or coordinator that is left */
    struct sim_timer restart;
    struct machine *down;
    struct sim_timer again; /* asks once more */
    uint32_t map;           /* by which the plan was told */
    hlc_ts cut;
    hlc_ts taken;     /* what was committed after the cut and up to here is lost */
    uint64_t back_us; /* when the first datacenter came back */
    bool ordering, done;
    bool switches;           /* holders and followers shall change places */
    int bulk;                /* so many more transactions write a long value, too */
    struct sim_timer revive; /* followers that crashed during the switch start again */
    uint64_t pieces;         /* of last parts, sent so far */
    int orphans;             /* prefixes that need the failover */
    bool orphan[PREFIXES];   /* the others have changed places in time */
    struct blob *named;      /* the numbers of those that need it */
} over;

/* ---- the load ---- */

static void put(assent_txn *txn, int part, const char *name, const char *number, struct bytes value)
{
    char key[32];
    int n = snprintf(key, sizeof key, "%s%s%s", parts[part].prefix, name, number);
    assent_put(txn, key, (size_t)n, value.data, value.len);
}

static void on_write(void *arg)
{
    (void)arg;
    static const char bulk[BULK_BYTES];
    char number[16];
    if (!over.writes || over.pairs == TXNS)
        return;
    snprintf(number, sizeof number, "%03d", over.pairs);
    assent_txn *txn = over.pair[over.pairs++] = txn_new(NULL, client_view(&over.client));
    for (int i = 0; i < PREFIXES; i++) {
        put(txn, i, "", number, bytes_of_text(number));
        put(txn, i, "last", "", bytes_of_text(number));
        if (over.bulk > 0)
            put(txn, i, "bulk", number, bytes_of(bulk, sizeof bulk));
    }
    over.bulk -= over.bulk > 0;
    client_commit(&over.client, txn, TIMEOUT_US, NULL, NULL);
    rig_after(&over.write, sim_below(&rig.sim, 60000), on_write, NULL);
}

/* ---- faults ---- */

static void on_restart(void *arg)
{
    (void)arg;
    machine_start(over.down);
    over.down = NULL;
}

static void on_revive(void *arg)
{
    (void)arg;
    for (int i = 0; i < PREFIXES; i++)
        machine_start(rig_participant(parts[i].follows));
}

/* For a moment, or for long enough that the coordinators miss it. */
static void crash_follower(int part)
{
    machine_crash(rig_participant(parts[part].follows),
                  sim_one_in(&rig.sim, 2) ? DISKS_LOSE_POWER : DISKS_LOSE_PROCESS);
    const uint64_t most_us = sim_one_in(&rig.sim, 2) ? 600000 : 2 * LOST_US;
    rig_after(&over.revive, sim_between(&rig.sim, 10000, most_us), on_revive, NULL);
}

/* One at a time: two coordinators must be there for anything to be decided. */
static void on_upset(void *arg)
{
    (void)arg;
    struct machine *m = sim_one_in(&rig.sim, 3)
                            ? &rig.machine[1 + sim_below(&rig.sim, 2)]
                            : rig_participant(parts[sim_below(&rig.sim, PREFIXES)].follows);
    if (over.down == NULL && m->state == MACHINE_RUNNING && sim_one_in(&rig.sim, 2)) {
        machine_crash(m, sim_one_in(&rig.sim, 2) ? DISKS_LOSE_POWER : DISKS_LOSE_PROCESS);
        over.down = m;
        rig_after(&over.restart, sim_between(&rig.sim, 10000, 1500000), on_restart, NULL);
    } else if (m->state == MACHINE_RUNNING) {
        machine_pause(m, rig.sim.now_us + sim_between(&rig.sim, 10000, 900000));
    }
    rig_after(&over.upset, sim_between(&rig.sim, 200000, 4000000), on_upset, NULL);
}

/* ---- time ---- */

static const struct map_replica *replica_of(int part, int number)
{
    const struct map_replica *r = map_replica(rig_map(), part, rig_participant(number)->self->id);
    if (r == NULL)
        abort();
    return r;
}

static const struct map_replica *follower(int part)
{
    return replica_of(part, parts[part].follows);
}

/* Nodes that have just met do not believe their clocks yet: what they know is from long ago. */
static bool all_follow(void)
{
    for (int i = 0; i < PREFIXES; i++) {
        int number = over.switches && over.done ? parts[i].holds : parts[i].follows;
        const struct machine *m = rig_participant(number);
        uint64_t upto = machine_status(m, "follows_upto");
        if (replica_of(i, number)->state != REPLICA_FOLLOWING ||
            machine_status(m, "follows_far") != 0 || upto == UINT64_MAX ||
            upto < hlc_from_ms(MACHINE_WALL_START_MS + over.back_us / 1000))
            return false;
    }
    return true;
}

static bool all_took_over(void)
{
    return over.done && follower(0)->state == REPLICA_FULL && follower(1)->state == REPLICA_FULL;
}

static bool all_are_back(void)
{
    bool idle = true;
    for (int i = 0; i < rig.machines; i++)
        idle &= rig.machine[i].state == MACHINE_RUNNING && machine_storage_idle(&rig.machine[i]);
    return idle && replicas_whole() && all_follow();
}

/* ---- the failover ---- */

static void on_order(void *arg);

/* What the answer says is what must have happened. An order whose answer was lost is repeated, and
 * told to be done, or that the map has changed: then it is looked at again. */
static void on_ordered(struct call *call)
{
    const struct order *a = &call->order;
    struct failover_plan plan;
    sim_say(&rig.sim, "failover %s: %s %.150s", over.ordering ? "ordered" : "asked",
            assent_status_name(a->status), a->detail);
    if (over.ordering && a->status == ASSENT_OK) {
        over.done = true;
        return;
    }
    if (over.ordering && (assent_maybe_committed(a->status) || a->status == ASSENT_NOT_SENT)) {
        rig_after(&over.again, AGAIN_US, on_order, NULL);
        return;
    }
    bool told = a->status == ASSENT_OK && failover_plan_decode(blob_bytes(a->history), &plan);
    blob_unref(a->history);
    if (!told) {
        over.cut = 0;
        rig_after(&over.again, AGAIN_US, on_order, NULL);
        return;
    }
    bool all = plan.n == (uint32_t)over.orphans;
    for (uint32_t i = 0; i < plan.n; i++)
        all &= plan.prefix[i].kind == FAILOVER_TAKES_OVER;
    over.map = a->number;
    over.cut = all ? plan.cut : 0;
    failover_plan_free(&plan);
    rig_after(&over.again, all ? 0 : AGAIN_US, on_order, NULL);
}

/* Asks what would be lost, or orders the cut that was told. */
static void on_order(void *arg)
{
    (void)arg;
    struct writer to = {0};
    for (int i = 0; i < PREFIXES; i++)
        writer_u16(&to, rig_participant(parts[i].follows)->self->id);
    over.ordering = over.cut != 0;
    const struct order_config order = {
        .to = writer_blob(&to), .prefixes = over.named, .map = over.map, .cut = over.cut};
    client_request(&over.client, order, TIMEOUT_US, on_ordered, NULL);
}

/* ---- what is there ---- */

/* Returns whether exactly one of these rows has the key that a transaction wrote. */
static bool has_key(const struct machine *m, const char *rows, int part, int number)
{
    const uint64_t n = replicas_query(
        m, UINT64_MAX, "SELECT count(*) FROM (%s) WHERE key = CAST('%s%03d' AS BLOB)", rows,
        parts[part].prefix, number);
    if (n == UINT64_MAX)
        sim_fail(&rig.sim, "failover", "%s cannot be read: %s", m->self->name, rows);
    return n == 1;
}

enum fate { FATE_NONE, FATE_KEPT, FATE_LOST };

/* What must have become of a transaction. Clients go on by themselves when others took over. */
static enum fate fate_of(int part, int number)
{
    const struct outcome outcome = oracle_outcome(rig.oracle, &over.pair[number]->txid);
    if (outcome.kind != OUTCOME_COMMITTED)
        return FATE_NONE;
    if (!over.orphan[part])
        return FATE_KEPT;
    return outcome.commit_ts <= over.cut || outcome.commit_ts > over.taken ? FATE_KEPT : FATE_LOST;
}

/* Whether the holder or the follower of each prefix has what was committed up to the cut, or under
 * the new map, and nothing else. */
static void check_kept(bool holder)
{
    static const char sql[] = "SELECT key FROM kv WHERE value IS NOT NULL";
    for (int i = 0; i < over.pairs * PREFIXES && !rig.sim.failed; i++) {
        int part = i % PREFIXES, number = i / PREFIXES;
        struct machine *m = rig_participant(holder ? parts[part].holds : parts[part].follows);
        bool kept = fate_of(part, number) == FATE_KEPT;
        if (has_key(m, sql, part, number) != kept)
            sim_fail(&rig.sim, "failover", "%s %s %s%03d, which %s", m->self->name,
                     kept ? "lacks" : "has", parts[part].prefix, number,
                     kept ? "was not lost" : "was lost, or never committed");
    }
}

static void check_left(void)
{
    static const char sql[] = "SELECT key FROM kv_left";
    int lost = 0;
    for (int i = 0; i < over.pairs; i++)
        lost += fate_of(over.orphan[0] ? 0 : 1, i) == FATE_LOST;
    for (int i = 0; i < over.pairs * PREFIXES && lost > 0 && !rig.sim.failed; i++) {
        int part = i % PREFIXES, number = i / PREFIXES;
        struct machine *m = rig_participant(parts[part].holds);
        if (!over.orphan[part])
            continue;
        bool apart = fate_of(part, number) == FATE_LOST;
        if (has_key(m, sql, part, number) != apart)
            sim_fail(&rig.sim, "failover", "%s %s %s%03d apart", m->self->name,
                     apart ? "does not keep" : "keeps", parts[part].prefix, number);
    }
    sim_say(&rig.sim, "%d of %d transactions were lost, and are kept apart", lost, over.pairs);
}

/* ---- a run ---- */

static void on_sent(void *arg, struct machine *m, struct addr to, const struct msg *msg)
{
    oracle_machine_watch(rig.oracle).sent(arg, m, to, msg);
    over.pieces += msg->type == MSG_FILL && msg->fill.status == ASSENT_OK;
}

static void begin(uint64_t seed, FILE *out)
{
    rig_init(seed, out);
    rig.config = (struct sim_config){.coordinators = 3,
                                     .participants = 5,
                                     .datacenters = 3,
                                     .in_doubt_ms = 500,
                                     .txid_skew_ms = 60000,
                                     .retention_ms = 3600000,
                                     .loses_replicas = true,
                                     .followers = true};
    rig.config.workload.clients = 1;
    rig.config.workload.prefixes = PREFIXES;
    for (int i = 0; i < PREFIXES; i++)
        snprintf(rig.config.workload.prefix[i], sizeof rig.config.workload.prefix[i], "%s",
                 parts[i].prefix);
    rig_open(sim_config_cluster(&rig.config));
    rig_set_latencies(500, 60000);
    for (struct machine *m = rig.machine; m < rig.machine + rig.machines; m++) {
        m->watch.sent = on_sent;
        m->sync_us = (uint32_t)sim_between(&rig.sim, 50, 3000);
    }
    rig_start_machines();
    rig_start_client(&over.client, 1);
}

/* Everybody in the first datacenter. */
static void lose(void)
{
    machine_crash(&rig.machine[0], DISKS_LOSE_POWER);
    for (int i = 0; i < PREFIXES; i++)
        machine_crash(rig_participant(parts[i].holds), DISKS_LOSE_POWER);
}

static void order_switch(void)
{
    struct draft *d = draft_of(rig.cluster);
    for (int i = 0; i < PREFIXES; i++) {
        d->placement[i].replica[0] = rig_participant(parts[i].follows)->self->id;
        d->placement[i].follower[0] = rig_participant(parts[i].holds)->self->id;
    }
    client_order(&over.client, draft_text(d), client_view(&over.client), TIMEOUT_US, NULL, NULL);
}

static bool none_joins(void)
{
    return follower(0)->state != REPLICA_JOINING && follower(1)->state != REPLICA_JOINING;
}

static bool one_joins(void)
{
    return !none_joins();
}

static bool file_is_chosen(void)
{
    return !follower(0)->follows;
}

/* Orders the switch, and runs up to the very step in which the condition holds. */
static void switch_until(bool (*holds)(void))
{
    const uint64_t until_us = rig.sim.now_us + FOLLOW_US;
    order_switch();
    while (!rig.sim.failed && sim_step(&rig.sim, until_us))
        if (holds())
            return;
    sim_fail(&rig.sim, "failover", "the switch does not begin");
}

static void hold_back_rounds(bool held)
{
    for (int i = 0; i < PREFIXES; i++)
        net_cut(&rig.net, rig_participant(parts[i].holds)->end.index,
                rig_participant(parts[i].follows)->end.index, held);
}

/* By their own maps, which may be behind the chosen one. */
static bool one_knows_that_it_joins(void)
{
    for (int i = 0; i < PREFIXES; i++)
        if (follower(i)->state == REPLICA_JOINING &&
            machine_status(rig_participant(parts[i].follows), "follows") == UINT64_MAX)
            return true;
    return false;
}

/* The followers fall behind, so that their last parts have several pieces. */
static void lose_within_last_part(void)
{
    hold_back_rounds(true);
    over.bulk = BULK_TXNS;
    sim_run_for(&rig.sim, 500000);
    switch_until(one_knows_that_it_joins);
    hold_back_rounds(false);
    const uint64_t until_us = rig.sim.now_us + LOST_US;
    const uint64_t pieces = over.pieces + sim_between(&rig.sim, 1, BULK_TXNS / 2);
    while (over.pieces < pieces && sim_step(&rig.sim, until_us))
        continue;
    lose();
    /* Later than the holder: a full replica that is lost first is dropped, as any other. */
    sim_run_for(&rig.sim, sim_between(&rig.sim, 700000, 1500000));
    if (sim_one_in(&rig.sim, 2))
        crash_follower((int)sim_below(&rig.sim, PREFIXES));
}

/* A follower crashes as it begins to join, at the same time as its holder or earlier. */
static void lose_after_follower(void)
{
    hold_back_rounds(true);
    switch_until(one_joins);
    const int part = follower(0)->state == REPLICA_JOINING ? 0 : 1;
    sim_run_for(&rig.sim, sim_below(&rig.sim, 400000));
    crash_follower(part);
    if (sim_one_in(&rig.sim, 2))
        sim_run_for(&rig.sim, sim_below(&rig.sim, LOST_US));
    lose();
    hold_back_rounds(false);
}

static void lose_during_switch(void)
{
    uint64_t how = sim_below(&rig.sim, 6);
    if (how < 2) {
        switch_until(how == 0 ? file_is_chosen : one_joins);
        lose();
    } else if (how < 4) {
        lose_within_last_part();
    } else {
        lose_after_follower();
    }
}

/* Followers take over the prefixes that have not changed places. */
static void fail_over(void)
{
    struct writer named = {0};
    for (int i = 0; i < PREFIXES; i++) {
        over.orphan[i] = follower(i)->state != REPLICA_FULL;
        over.orphans += over.orphan[i];
        if (over.orphan[i])
            writer_u16(&named, (uint16_t)i);
    }
    over.named = writer_blob(&named);
    over.done = over.orphans == 0;
    if (!over.done)
        on_order(NULL);
    if (!rig_await(SETTLE_US, all_took_over))
        sim_fail(&rig.sim, "failover", "nobody takes over");
}

/* Who was lost is not asked. */
static bool all_settled(void)
{
    bool settled = over.down == NULL;
    for (int i = 0; i < rig.machines; i++) {
        const struct machine *m = &rig.machine[i];
        if (m->state != MACHINE_DOWN && !machine_is_coordinator(m))
            settled &= !rig_is_busy(m) && machine_storage_idle(m);
    }
    return settled;
}

static void calm(void)
{
    sim_clear(&rig.sim, &over.upset);
    sim_run_for(&rig.sim, 2000000); /* clients give up, and whoever waits for their answers */
    if (!rig_await(SETTLE_US, all_settled))
        sim_fail(&rig.sim, "failover", "transactions stay open");
}

static void run(void)
{
    if (!rig_await(FOLLOW_US, all_follow)) {
        sim_fail(&rig.sim, "failover", "the followers do not follow");
        return;
    }
    sim_run_for(&rig.sim, NOTED_US);
    over.writes = true;
    on_write(NULL);
    if (!over.switches)
        rig_after(&over.upset, sim_below(&rig.sim, 4000000), on_upset, NULL);
    sim_run_for(&rig.sim, sim_between(&rig.sim, 300000, over.switches ? 2000000 : 4000000));
    if (over.switches)
        lose_during_switch();
    else
        lose();
    sim_run_for(&rig.sim, LOST_US);
    if (over.switches) { /* by then it is clear which followers have become full */
        sim_run_for(&rig.sim, 2 * LOST_US);
        rig_await(FOLLOW_US, none_joins);
        rig_after(&over.upset, sim_below(&rig.sim, NOTED_US), on_upset, NULL);
    }
    over.writes = false;
    fail_over();
    calm();
    const int part = over.orphan[0] ? 0 : 1;
    over.taken = replica_of(part, parts[part].holds)->apart;
    if (!rig.sim.failed)
        check_kept(false);
    if (rig.sim.failed)
        return;
    over.back_us = rig.sim.now_us;
    machine_start(&rig.machine[0]);
    for (int i = 0; i < PREFIXES; i++)
        machine_start(rig_participant(parts[i].holds));
    if (!rig_await(SETTLE_US, all_are_back))
        sim_fail(&rig.sim, "failover", "the lost ones do not come back");
    if (!rig.sim.failed)
        replicas_check();
    if (!rig.sim.failed)
        check_kept(true);
    if (!rig.sim.failed)
        check_left();
}

void failover_seed(uint64_t seed, FILE *out, unsigned recent)
{
    over = (struct over){0};
    begin(seed, out);
    over.switches = seed % SWITCH_SEEDS == 0;
    run();
    rig_close(recent);
    blob_unref(over.named);
    for (int i = 0; i < over.pairs; i++)
        assent_txn_free(over.pair[i]);
}
