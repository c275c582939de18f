/* Chooses what a seed contains, and takes it through its faults, the recovery and the checks. */
#include "tests/sim/databases/seed.h"

#include "tests/sim/databases/payments.h"

#define ANY_REPLACEMENT (OUTLASTS | RETURNS | LOSES_TWO)
#define ANY_TAKEOVER    (ON_COPY | SABOTAGE | LOSES_TWO)

struct world world;

/* A seed has each feature of `sometimes` with a chance of one in four. */
static const struct plan {
    unsigned always, sometimes;
} plans[DATABASE_PLANS] = {
    {STANDBYS | DISKS | OVERLOAD, 0},
    {FLAKY | MEDDLES, DISKS},
    {FLAKY | MEDDLES, 0},
    {FLAKY | MEDDLES | DRAINS, 0},
    {FLAKY | FAILS_OVER, DRAINS},
    {FLAKY | FAILS_OVER, 0},
    {FLAKY | SERVICE, DISKS},
    {FLAKY | SERVICE | SICK, 0},
    {POINTS | CALM, 0},
    {POINTS, DISKS},
    {POINTS, OVERLOAD},
    {REPLACES, ANY_REPLACEMENT | RESTARTS | DISKS | SABOTAGE},
    {REPLACES | UNNAMED, ANY_REPLACEMENT},
    {REPLACES | RETURNS, LOSES_TWO},
    {REPLACES | LOSES_TWO, RESTARTS},
    {REPLACES | OUTLASTS | LOSES_TWO, 0},
    {REPLACES | OUTLASTS | RESTARTS, 0},
    {STANDBYS, ANY_TAKEOVER},
    {STANDBYS | ON_COPY | SABOTAGE, 0},
    {STANDBYS | UNNAMED, ANY_TAKEOVER},
    {STANDBYS | BOUNCES, ANY_TAKEOVER},
    {GATEWAYS | STANDBYS, ANY_TAKEOVER | FAILS_OVER | BOUNCES | CALM},
    {GATEWAYS | REPLACES, ANY_REPLACEMENT | SABOTAGE | FAILS_OVER},
    {GATEWAYS | REPLACES | FAILS_OVER, SABOTAGE},
    {GATEWAYS, SABOTAGE},
};

void require(bool holds, const struct part *about, const char *violation)
{
    if (!holds)
        sim_fail(&rig.sim, violation, "%s",
                 about == NULL ? "see the trace" : about->txn->name.text);
}

bool fault(uint64_t n)
{
    return !has(CALM) && NOW_US >= world.faults_from_us && NOW_US < world.faults_until_us &&
           one_in(n);
}

uint64_t latency_us(void)
{
    return 1 + below(fault(200) ? 300000 : one_in(8) ? 8000 : 1500);
}

/* Stored votes can lack their manifests, so the first owner's do until it restarts. */
static void on_step(struct process *p, const struct event *e, struct effects *effects)
{
    const bool unnamed = has(UNNAMED) && p->id == FIRST_OWNER && world.upgraded_ms == 0;
    struct effect *effect;
    checks_stepped(p, e, effects);
    connections_check(p, e);
    TAILQ_FOREACH (effect, effects, link) {
        if (effect->kind != EFFECT_SEND)
            continue;
        if (unnamed) {
            blob_unref(effect->msg->manifest);
            effect->msg->manifest = NULL;
        }
        if (unnamed && has(STANDBYS) && effect->msg->type == MSG_NAME_BOUND)
            effect->to = addr_node(p->id); /* No connection leads there. */
        if (!has(ONE_OWNER) && effect->msg->type == MSG_VOTE && fault(25))
            nemesis_cut(p->id, effect->to.node, below(3 * SECOND_US));
    }
    if (has(ONE_OWNER) && e->kind == EVENT_STORED && fault(has(FLAKY) ? 60 : 300))
        machine_crash(p->machine, DISKS_LOSE_PROCESS);
}

static bool is_payload(struct bytes payload)
{
    return payload.len == TXID_BYTES;
}

static void begin(void)
{
    static const struct testbed_hooks hooks = {{.submit = connections_submit,
                                                .cut = connections_cut,
                                                .is_payload = is_payload,
                                                .drain = dba_drain_order,
                                                .move = dba_moved,
                                                .warn = checks_warned},
                                               connections_end,
                                               on_step};
    struct layout layout = {.retention_ms = has(OUTLASTS) ? 10000 : 40000,
                            .txid_skew_ms = 1000,
                            .coordinators = has(FLAKY) ? 1 : COORDINATORS,
                            .seat = {FIRST_OWNER}};
    layout.flavour[SHOP] = (enum server_flavour)below(2);
    layout.flavour[LEDGER] =
        has(SERVICE) ? SERVER_SERVICE : (enum server_flavour)below(has(MEDDLES) ? 3 : 2);
    layout.connections[LEDGER] = has(OVERLOAD) || (!has(CALM) && one_in(5));
    testbed_open(&layout, &hooks, !has(DISKS));
    sim_say(&rig.sim, "features %x, ledger of flavour %d", world.features, layout.flavour[LEDGER]);
    rig.net.jitter_us = one_in(4) ? 6000 : 1500;
    rig.net.silent_us = 2 * SECOND_US;
    rig.net.coded = has(DISKS);
    bed.server[SHOP].changed = bed.server[LEDGER].changed = checks_changed;
    bed.server[LEDGER].slots = has(OVERLOAD) && layout.flavour[LEDGER] != SERVER_MARIADB ? 24 : 0;
    server_prepare(&bed.server[LEDGER], "another program's", false, NULL);
    server_init(&world.copy, layout.flavour[LEDGER], rig.cluster->id);
    if (has(ON_COPY))
        bed.process[FIRST_OWNER + 1].server = &world.copy;
    rig.config.sync_us = has(FLAKY) && one_in(2) ? 40000 : 1000;
    for (struct machine *m = rig.machine; m < rig.machine + rig.machines; m++) {
        m->watch = checks_watch();
        m->sync_us = rig.config.sync_us;
        m->wall_offset_ms = has(POINTS) ? (int64_t)below(200) : 0;
    }
    for (int i = 0; i < COORDINATORS; i++)
        rig_start_client(&world.client[i], i);
    nemesis_init(NULL);
    nemesis_start();
}

/* The long gaps let the journal, the ids and the log expire. */
static uint64_t plan_flaky(void)
{
    uint64_t at_us = SECOND_US;
    for (int i = 0; i < 6; i++) {
        at_us += i > 0 && !has(SICK) && one_in(5) ? (40 + below(30)) * SECOND_US : 0;
        application_burst(at_us, one_in(2) ? 50000 : 2 * SECOND_US, 1 + below(8));
        for (int k = 0; k < 4; k++)
            testbed_after(at_us + below(4 * SECOND_US), dba_act, NULL);
        at_us += SECOND_US + below(6 * SECOND_US);
    }
    return at_us;
}

static uint64_t plan_points(void)
{
    application_burst(SECOND_US, 3 * SECOND_US / 2, 64);
    for (int i = 0; i < 3; i++)
        points_take(SECOND_US + below(SECOND_US / 8), 3 * SECOND_US / 2, i == 0 ? FIRST_OWNER : 0);
    return 5 * SECOND_US / 2;
}

static uint64_t plan_payments(void)
{
    application_burst(SECOND_US, 5 * SECOND_US, 30);
    return 7 * SECOND_US;
}

static void run_faults(void)
{
    static const enum nemesis_kind anywhere[] = {
        NEMESIS_KILL,      NEMESIS_POWER,     NEMESIS_STOP,         NEMESIS_CUT,
        NEMESIS_SLOW_LINK, NEMESIS_DISK_SLOW, NEMESIS_KILL_AT_STEP, NEMESIS_CUT_OFF_AT_STEP};
    if (has(AGES))
        keys_age();
    world.faults_until_us = has(FLAKY)      ? plan_flaky()
                            : has(POINTS)   ? plan_points()
                            : has(REPLACES) ? operator_plan_replacements()
                            : has(STANDBYS) ? operator_plan_takeovers()
                                            : plan_payments();
    world.faults_from_us += NOW_US;
    world.faults_until_us += NOW_US;
    if (has(GATEWAYS))
        keys_plan();
    if (has(PROMOTES))
        dba_promote(NULL);
    if (has(LOCKS))
        deadlocks_begin(MIN(world.faults_until_us + 5 * SECOND_US, 30 * SECOND_US));
    sim_run_for(&rig.sim, world.faults_from_us - NOW_US);
    for (size_t i = 0; i < sizeof anywhere / sizeof anywhere[0]; i++)
        rig.config.does[anywhere[i]] = one_in(4);
    rig.config.does[NEMESIS_RESET] = true;
    rig.config.does[NEMESIS_POWER_IN_A_WRITE] = rig.config.does[NEMESIS_POWER_IN_A_COMMIT] =
        has(DISKS);
    rig.config.does[NEMESIS_DISK_FULL] = rig.config.does[NEMESIS_DISK_ERROR] =
        has(DISKS) && one_in(4);
    rig.config.fault_every_us =
        has(CALM) ? 0 : (world.faults_until_us - NOW_US) / (1 + below(has(DISKS) ? 20 : 6));
    rig_machine(FIRST_OWNER)->full_one_in = has(CALM) || !has(ONE_OWNER) ? 0 : 20;
    nemesis_start();
    sim_run_for(&rig.sim, world.faults_until_us - NOW_US);
    rig_machine(FIRST_OWNER)->full_one_in = 0;
    nemesis_stop(0);
    sim_say(&rig.sim, "faults stop");
}

static bool commits(void)
{
    struct attempt *a = application_attempt(NULL);
    world.order.drained = false;
    application_add(a, SHOP, PLAIN, -1, false);
    application_add(a, LEDGER, PLAIN, -1, false);
    application_commit(a);
    sim_run_for(&rig.sim, SECOND_US);
    return a->committed_us != 0;
}

/* A slow block or a late command can prepare something at any time. */
static void await_late_work(void)
{
    const uint64_t until_us = world.faults_until_us + RECOVERY_US;
    while (!rig.sim.failed && NOW_US < until_us && !outcomes_are_settled())
        sim_run_for(&rig.sim, SECOND_US);
}

/* The recovery ends early once everything has been settled for some seconds. */
static void recover(void)
{
    const uint64_t until_us = world.faults_until_us + RECOVERY_US;
    for (int quiet = 0; quiet < 4 && NOW_US < until_us && !rig.sim.failed;) {
        sim_run_for(&rig.sim, SECOND_US);
        /* Only the scan after a successful one looks for commits that the server has lost. */
        const bool has_scanned = world.scan_works || !has(FAILS_OVER);
        quiet = outcomes_are_settled() && has_scanned ? quiet + 1 : 0;
    }
    while (!rig.sim.failed && !commits() && !world.is_server_refused)
        require(NOW_US < until_us, NULL, "nothing commits after the faults");
    for (int i = 0; has(POINTS) && i < 3; i++)
        points_take(0, 0, i == 0 ? FIRST_OWNER : 0);
    if (has(GATEWAYS))
        callers_ask_last();
    sim_run_for(&rig.sim, has(GATEWAYS | POINTS) ? 2 * SECOND_US : 0);
    await_late_work();
}

static void report(struct run_result *result)
{
    struct disks_stats disks;
    disks_stats(rig.disks, &disks);
    run_report(result);
    result->counts.databases = (struct database_stats){
        world.takeovers, world.refusals, world.points, world.answers,
        world.takeovers > 0 && disks.torn_writes > 0 && world.refusals > 0 && world.points > 0};
}

static void end(void)
{
    connections_reset(SHOP);
    connections_reset(LEDGER);
    testbed_close();
    nemesis_free();
    deadlocks_free();
    server_free(&world.copy);
    EACH_ATTEMPT (a)
        for (int i = 0; i < SIDES; i++)
            blob_unref(a->ops[i]);
    for (int i = 0; i < FIRST_INTENT + ATTEMPTS_MAX; i++)
        blob_unref(world.note[i]);
}

void database_seed(uint64_t seed, FILE *out, struct run_result *result)
{
    const struct plan *plan = &plans[seed % DATABASE_PLANS];
    memset(&world, 0, sizeof world);
    rig_init(seed, out);
    rig.config.retention_ms = UINT32_MAX;
    rig.sim.silent = out == NULL;
    world.features = plan->sometimes & (unsigned)below(UINT32_MAX);
    world.features = plan->always | (world.features & (unsigned)below(UINT32_MAX));
    if (has(CALM) && has(STANDBYS))
        world.features = GATEWAYS | STANDBYS | BOUNCES | CALM;
    if (seed / DATABASE_PLANS % 4 == 3 && !has(SERVICE | UNNAMED))
        world.features |= ORDERED;
    if (seed / DATABASE_PLANS % 8 == 7 && !has(SERVICE | ON_COPY))
        world.features |= LOCKS;
    if (seed / DATABASE_PLANS % 2 == 0 && has(SABOTAGE) && has(STANDBYS | REPLACES) &&
        !has(UNNAMED | FAILS_OVER))
        world.features |= HIDES;
    if (seed / DATABASE_PLANS % 8 == 5 &&
        !has(SERVICE | MEDDLES | FAILS_OVER | SABOTAGE | REPLACES))
        world.features |= PROMOTES;
    if (seed / DATABASE_PLANS % 4 == 2 && has(GATEWAYS) && !has(CALM))
        world.features |= AGES;
    world.usual = has(OVERLOAD) ? HOT_ROW : has(POINTS) ? PLAIN + (unsigned)below(4) : BRANCH;
    if (has(FLAKY))
        combiner_simulate();
    begin();
    run_faults();
    recover();
    deadlocks_finish();
    await_late_work();
    outcomes_check();
    points_check_and_free();
    if (has(GATEWAYS))
        callers_check_and_free();
    report(result);
    end();
}
