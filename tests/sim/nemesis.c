/* Every harm is undone by a timer of its own, or by nemesis_stop. A machine that is down is started
 * again by the watch, which looks at all of them now and then. */
#include "tests/sim/nemesis.h"

#include <stdlib.h>
#include <string.h>

#include "tests/sim/steps.h"
#include "tests/sim/rig.h"

#define WATCH_US     50000u
#define MACHINES_MAX 24
#define STALL_US     4000000u
#define LONG_US      UINT64_C(20000000)
#define LEASE_PPM    15625 /* one clock so much slow and one so much fast: a 32nd */

/* Harms the files of a process that is not there. Returns whether it has done so. */
typedef bool (*damage_fn)(struct machine *m);

struct harm {
    struct harm *next;
    struct sim_timer timer;
    bool active;
    void (*undo)(struct harm *h);
    struct machine *machine;
    uint8_t cut[NET_ENDS_MAX][NET_ENDS_MAX]; /* links that this harm has cut */
    int from, to;
    int left; /* of a storm */
};

static struct nemesis {
    struct workload *workload;
    struct sim_timer next;
    struct sim_timer watch;
    struct sim_timer loss;
    struct harm *harms;
    uint64_t start_at_us[MACHINES_MAX];
    damage_fn damage[MACHINES_MAX]; /* done before the next start, or NULL */
    struct disks_copy *before_damage[MACHINES_MAX];
    struct disks_copy *old[MACHINES_MAX]; /* of some earlier start */
    uint64_t keep_down;
    struct machine *lost; /* for good, until another one has its place */
    bool stopped;
} nemesis;

static void on_undo(void *arg)
{
    struct harm *h = arg;
    h->active = false;
    h->undo(h);
}

static struct harm *harm_new(uint64_t for_us, void (*undo)(struct harm *h))
{
    struct harm **at = &nemesis.harms;
    while (*at != NULL && (*at)->active)
        at = &(*at)->next;
    struct harm *h = *at = *at != NULL ? *at : xcalloc(1, sizeof *h);
    *h = (struct harm){.next = h->next, .active = true, .undo = undo};
    rig_after(&h->timer, for_us, on_undo, h);
    return h;
}

static struct machine *some_machine(void)
{
    struct machine *m;
    do
        m = &rig.machine[sim_below(&rig.sim, (uint64_t)rig.machines)];
    while (m->absent);
    return m;
}

static struct machine *some_participant(void)
{
    struct machine *m;
    do
        m = some_machine();
    while (machine_is_coordinator(m));
    return m;
}

/* Those that are there. */
static int coordinators(struct machine **out)
{
    int all = 0;
    for (int i = 0; i < rig.machines; i++)
        if (machine_is_coordinator(&rig.machine[i]) && !rig.machine[i].absent)
            out[all++] = &rig.machine[i];
    return all;
}

static uint64_t a_while(void)
{
    return sim_one_in(&rig.sim, 4) ? sim_between(&rig.sim, 1000000, 12000000)
                                   : sim_between(&rig.sim, 1000, 1000000);
}

/* ---- processes ---- */

static void start_later(const struct machine *m, uint64_t us)
{
    nemesis.start_at_us[m - rig.machine] = rig.sim.now_us + us;
}

/* Of what the machine has sent last, some is lost with it. */
static void lose_messages(struct machine *m)
{
    while (net_reset(&rig.net, &m->end))
        continue;
}

static void crash(struct machine *m, enum disks_loss loss)
{
    if (m->absent)
        return; /* since it was chosen */
    sim_say(&rig.sim, "%s %s", m->self->name,
            loss == DISKS_LOSE_POWER ? "loses power" : "is killed");
    sim_fault(&rig.sim, loss == DISKS_LOSE_POWER ? SIM_POWER_LOST : SIM_PROCESS_KILLED);
    if (sim_one_in(&rig.sim, 2))
        lose_messages(m);
    machine_crash(m, loss);
    start_later(m, a_while());
}

/* Whoever has taken a step dies before it can take another one. */
static void kill_at_step(struct machine *m, struct machine *other)
{
    (void)other;
    sim_fault(&rig.sim, SIM_KILLED_AT_A_STEP);
    if (!sim_one_in(&rig.sim, 4))
        lose_messages(m);
    crash(m, sim_one_in(&rig.sim, 2) ? DISKS_LOSE_POWER : DISKS_LOSE_PROCESS);
    if (sim_one_in(&rig.sim, 2))
        start_later(m, sim_below(&rig.sim, 20000));
}

static void all_lose_power(void)
{
    sim_fault(&rig.sim, SIM_ALL_POWER_LOST);
    uint64_t back = a_while();
    for (int i = 0; i < rig.machines; i++) {
        machine_crash(&rig.machine[i], DISKS_LOSE_POWER);
        start_later(&rig.machine[i], back + sim_below(&rig.sim, 100000));
    }
}

static void undo_storm(struct harm *h)
{
    if (sim_one_in(&rig.sim, 2))
        lose_messages(h->machine);
    machine_crash(h->machine, sim_one_in(&rig.sim, 2) ? DISKS_LOSE_POWER : DISKS_LOSE_PROCESS);
    start_later(h->machine, sim_below(&rig.sim, 50000));
    if (--h->left > 0 && !nemesis.stopped) {
        h->active = true;
        rig_after(&h->timer, sim_between(&rig.sim, 1000, 400000), on_undo, h);
    }
}

static void storm(void)
{
    struct harm *h = harm_new(0, undo_storm);
    sim_fault(&rig.sim, SIM_RESTART_STORM);
    h->machine = some_machine();
    h->left = (int)sim_between(&rig.sim, 3, 8);
}

static void undo_pause(struct harm *h)
{
    machine_pause(h->machine, 0);
    net_pause(&h->machine->end, false);
}

static void pause_for(struct machine *m, uint64_t us)
{
    if (m->end.paused)
        return;
    struct harm *h = harm_new(us, undo_pause);
    sim_fault(&rig.sim, SIM_PAUSED);
    sim_say(&rig.sim, "%s pauses", m->self->name);
    h->machine = m;
    machine_pause(m, rig.sim.now_us + us);
    net_pause(&m->end, true);
}

static void pause_machine(void)
{
    struct machine *m = some_machine();
    pause_for(m, a_while());
}

/* Participants as they come, and at most F coordinators, or the only one: against more wrong clocks
 * nothing but time helps. Where coordinators come and go it is the first one. */
static struct machine *some_clock(void)
{
    int f = rig.config.spares > 0 ? 1 : (rig.config.coordinators - 1) / 2;
    struct machine *m;
    do
        m = some_machine();
    while (machine_is_coordinator(m) && m - rig.machine >= (f > 0 ? f : 1));
    return m;
}

static void clock_rate(void)
{
    struct machine *m = some_clock();
    const struct workload_config *w = &rig.config.workload;
    /* A lease protects only replicated keys, so the others must be right with any clock. */
    const bool needs_leases = rig.config.loses_replicas || w->prefix[w->prefixes - 1][0] == 'r';
    int32_t ppm = (int32_t)sim_between(&rig.sim, 1, needs_leases ? LEASE_PPM : 100000);
    bool slow = sim_one_in(&rig.sim, 2);
    sim_fault(&rig.sim, slow ? SIM_CLOCK_SLOW : SIM_CLOCK_FAST);
    machine_set_rate(m, slow ? -ppm : ppm);
}

static void clock_jump(void)
{
    struct machine *m = some_clock();
    int64_t ms = (int64_t)sim_between(&rig.sim, 1, sim_one_in(&rig.sim, 4) ? 600000 : 6000);
    bool back = sim_one_in(&rig.sim, 2);
    sim_fault(&rig.sim, back ? SIM_CLOCK_JUMPED_BACK : SIM_CLOCK_JUMPED_AHEAD);
    m->wall_offset_ms += back ? -ms : ms;
    if (ms % 2 == 1) {
        sim_fault(&rig.sim, SIM_JUMP_WITH_SLOW_PINGS);
        machine_slow_pings(m);
    }
    sim_say(&rig.sim, "%s's clock is off by %lld ms", m->self->name, (long long)m->wall_offset_ms);
}

static void all_clocks_move(int64_t by_ms)
{
    sim_say(&rig.sim, "all clocks move by %lld ms", (long long)by_ms);
    for (int i = 0; i < rig.machines; i++)
        rig.machine[i].wall_offset_ms += by_ms;
}

/* Less than txid-skew by what programs may put on top: they read at timestamps to come. */
static int64_t all_ahead_ms(void)
{
    return (int64_t)rig.config.txid_skew_ms - CLOCK_AHEAD_MS_DEFAULT - 500;
}

static void undo_all_clocks(struct harm *h)
{
    (void)h;
    all_clocks_move(-all_ahead_ms());
}

/* In one seed of eight all clocks are ahead from the beginning, by less than txid-skew, and are set
 * right in mid-run: what clients have heard by then must be no reason to refuse them, which
 * on_commit (workload.c) checks. */
static void all_clocks_ahead(void)
{
    if (rig.sim.seed % 8 != 5 || rig.config.fault_every_us == 0 || all_ahead_ms() <= 0)
        return;
    harm_new(rig.config.duration_us / 2, undo_all_clocks);
    sim_fault(&rig.sim, SIM_ALL_CLOCKS_AHEAD);
    all_clocks_move(all_ahead_ms());
}

/* ---- links ---- */

static void undo_cut(struct harm *h)
{
    for (int a = 0; a < rig.net.ends; a++)
        for (int b = 0; b < rig.net.ends; b++)
            if (h->cut[a][b] != 0)
                net_cut(&rig.net, a, b, false);
}

static void cut(struct harm *h, int from, int to)
{
    if (h->cut[from][to] != 0 || from == to)
        return;
    h->cut[from][to] = 1;
    net_cut(&rig.net, from, to, true);
}

static void cut_link(void)
{
    struct harm *h = harm_new(a_while(), undo_cut);
    int a = (int)sim_below(&rig.sim, (uint64_t)rig.net.ends);
    int b = (int)sim_below(&rig.sim, (uint64_t)rig.net.ends);
    bool both = sim_one_in(&rig.sim, 2);
    sim_fault(&rig.sim, both ? SIM_LINK_CUT : SIM_LINK_CUT_ONE_WAY);
    sim_say(&rig.sim, "cut %s %s %s", rig.net.end[a]->name, both ? "and" : "to",
            rig.net.end[b]->name);
    cut(h, a, b);
    if (both)
        cut(h, b, a);
}

/* Cuts between the ends of which `in` is true and the others. */
static void cut_groups(struct harm *h, const bool *in)
{
    for (int a = 0; a < rig.net.ends; a++)
        for (int b = 0; b < rig.net.ends; b++)
            if (in[a] != in[b])
                cut(h, a, b);
}

static void isolate(void)
{
    struct harm *h = harm_new(a_while(), undo_cut);
    int dc = (int)sim_below(&rig.sim, (uint64_t)rig.config.datacenters);
    bool in[NET_ENDS_MAX];
    sim_fault(&rig.sim, SIM_DATACENTER_ISOLATED);
    sim_say(&rig.sim, "datacenter %d is isolated", dc + 1);
    for (int i = 0; i < rig.net.ends; i++)
        in[i] = rig.net.end[i]->datacenter == dc;
    cut_groups(h, in);
}

static void split(void)
{
    struct harm *h = harm_new(a_while(), undo_cut);
    bool in[NET_ENDS_MAX];
    sim_fault(&rig.sim, SIM_SPLIT);
    sim_say(&rig.sim, "the network splits");
    for (int i = 0; i < rig.net.ends; i++)
        in[i] = sim_one_in(&rig.sim, 2);
    cut_groups(h, in);
}

/* Every end sees only its neighbours in a circle: majorities that overlap and differ. */
static void ring(void)
{
    struct harm *h = harm_new(a_while(), undo_cut);
    int ends = rig.net.ends, reach = 1 + ends / 4;
    sim_fault(&rig.sim, SIM_RING);
    sim_say(&rig.sim, "the network is a ring");
    for (int a = 0; a < ends; a++)
        for (int b = 0; b < ends; b++) {
            int distance = abs(a - b);
            distance = distance > ends - distance ? ends - distance : distance;
            if (distance > reach)
                cut(h, a, b);
        }
}

/* Long enough for a watermark to pass what was under way, if it is close behind. */
static uint64_t a_long_while(void)
{
    uint64_t retention_us = rig.config.retention_ms * UINT64_C(1000);
    if (retention_us > LONG_US / 2 || sim_one_in(&rig.sim, 2))
        return a_while();
    return sim_between(&rig.sim, retention_us, 3 * retention_us / 2 + LONG_US / 4);
}

/* One participant, and F coordinators with it, lose all links to the other coordinators; the other
 * participants see everybody. `busy` is among the others, if it is a coordinator. */
static void cut_off(const struct machine *participant, const struct machine *busy)
{
    struct harm *h = harm_new(a_long_while(), undo_cut);
    struct machine *coordinator[MACHINES_MAX];
    int all = coordinators(coordinator), f = (all - 1) / 2;
    bool with[MACHINES_MAX] = {false};
    sim_fault(&rig.sim, SIM_CUT_OFF_AT_A_STEP);
    sim_say(&rig.sim, "%s is cut off", participant->self->name);
    for (int k = 0; k < f; k++) {
        const struct machine *m = coordinator[sim_below(&rig.sim, (uint64_t)all)];
        with[m - rig.machine] = m != busy;
    }
    for (int i = 0; i < all; i++)
        for (int k = 0; k < rig.machines && !with[coordinator[i] - rig.machine]; k++) {
            if (&rig.machine[k] != participant && !with[k])
                continue;
            cut(h, coordinator[i]->end.index, rig.machine[k].end.index);
            cut(h, rig.machine[k].end.index, coordinator[i]->end.index);
        }
}

static void cut_off_at_step(struct machine *m, struct machine *other)
{
    const struct machine *participant = other != NULL && machine_is_coordinator(m) ? other : m;
    if (machine_is_coordinator(participant))
        participant = some_participant();
    cut_off(participant, participant == m ? other : m);
}

/* All links of one end, one by one, and then open again in another order. */
static void clog_links(void)
{
    int e = (int)sim_below(&rig.sim, (uint64_t)rig.net.ends);
    sim_fault(&rig.sim, SIM_CLOGGED);
    sim_say(&rig.sim, "the links of %s clog", rig.net.end[e]->name);
    for (int i = 0; i < rig.net.ends; i++) {
        if (i == e || !sim_one_in(&rig.sim, 2))
            continue;
        struct harm *h = harm_new(a_while(), undo_cut);
        cut(h, sim_one_in(&rig.sim, 2) ? e : i, sim_one_in(&rig.sim, 2) ? i : e);
    }
}

static void undo_slow(struct harm *h)
{
    rig.net.slow[h->from][h->to] = 0;
}

static void slow_link(void)
{
    struct harm *h = harm_new(a_while(), undo_slow);
    sim_fault(&rig.sim, SIM_LINK_SLOW);
    h->from = (int)sim_below(&rig.sim, (uint64_t)rig.net.ends);
    h->to = (int)sim_below(&rig.sim, (uint64_t)rig.net.ends);
    rig.net.slow[h->from][h->to] = (uint8_t)sim_between(&rig.sim, 1, 5);
}

/* ---- disks ---- */

static void disk_error(void)
{
    static const enum disks_fault faults[] = {DISKS_FAULT_WRITE_ERROR, DISKS_FAULT_SYNC_ERROR,
                                              DISKS_FAULT_READ_ERROR};
    static const enum sim_fault names[] = {SIM_DISK_WRITE_ERROR, SIM_DISK_SYNC_ERROR,
                                           SIM_DISK_READ_ERROR};
    struct machine *m = some_machine();
    uint64_t which = sim_below(&rig.sim, 3);
    sim_fault(&rig.sim, names[which]);
    sim_say(&rig.sim, "%s's disk will fail", m->self->name);
    m->disk_trouble = true;
    disks_arm(rig.disks, m->dir, faults[which], (uint32_t)sim_between(&rig.sim, 1, 60));
}

static void undo_full(struct harm *h)
{
    disks_state(rig.disks, h->machine->dir)->room = UINT64_MAX;
}

static void disk_full(void)
{
    struct harm *h = harm_new(a_while(), undo_full);
    h->machine = some_machine();
    sim_fault(&rig.sim, SIM_DISK_FULL);
    sim_say(&rig.sim, "%s's disk is full", h->machine->self->name);
    h->machine->disk_trouble = true;
    disks_state(rig.disks, h->machine->dir)->elsewhere = sim_one_in(&rig.sim, 3);
    disks_state(rig.disks, h->machine->dir)->room =
        disks_used(rig.disks, h->machine->dir) + sim_below(&rig.sim, 65536);
}

static void undo_slow_disk(struct harm *h)
{
    h->machine->sync_us = rig.config.sync_us;
}

static void undo_hung_disk(struct harm *h)
{
    machine_hang_disk(h->machine, 0);
}

/* Often long enough for a replica to be dropped, also one that is next to a hung coordinator. */
static void hang_disk(void)
{
    uint64_t us = sim_between(&rig.sim, 500000, 9000000);
    struct harm *h = harm_new(us, undo_hung_disk);
    h->machine = some_machine();
    sim_fault(&rig.sim, SIM_DISK_HUNG);
    sim_say(&rig.sim, "%s's disk hangs for %llu ms", h->machine->self->name,
            (unsigned long long)us / 1000);
    machine_hang_disk(h->machine, rig.sim.now_us + us);
}

static void slow_disk(void)
{
    if (sim_one_in(&rig.sim, 3)) {
        hang_disk();
        return;
    }
    struct harm *h = harm_new(a_while(), undo_slow_disk);
    h->machine = some_machine();
    sim_fault(&rig.sim, SIM_DISK_SLOW);
    h->machine->sync_us = (uint32_t)sim_between(&rig.sim, 20000, 300000);
}

/* A start looks at all pages, but not while it lacks the room to copy the write-ahead log. */
static bool flip_bit(struct machine *m)
{
    char what[128] = "";
    if (disks_state(rig.disks, m->dir)->room != UINT64_MAX || !disks_flip(rig.disks, m->dir, what))
        return false;
    sim_fault(&rig.sim, SIM_BIT_FLIPPED);
    sim_say(&rig.sim, "%s: bit flipped: %.120s", m->self->name, what);
    m->damaged = true;
    return true;
}

/* The database is of an earlier time than its tail. */
static bool put_old_copy(struct machine *m)
{
    char tail[64];
    struct disks_copy *old = nemesis.old[m - rig.machine];
    if (old == NULL)
        return false;
    snprintf(tail, sizeof tail, "%s/node.db.tail", m->dir);
    disks_load(rig.disks, m->dir, old, tail);
    sim_fault(&rig.sim, SIM_OLD_COPY_PUT_BACK);
    sim_say(&rig.sim, "%s: an old copy of its database is put back", m->self->name);
    m->damaged = true;
    return true;
}

/* The tail has all that the database lacks without it, unless a full disk was in the way, or the
 * process has ended in a checkpoint, which only a fault of the disk brings about here. */
static bool lose_wal(struct machine *m)
{
    char wal[64];
    snprintf(wal, sizeof wal, "%s/node.db-wal", m->dir);
    disks_lose(rig.disks, wal);
    sim_fault(&rig.sim, SIM_WRITE_AHEAD_LOG_LOST);
    sim_say(&rig.sim, "%s: its write-ahead log is lost", m->self->name);
    m->damaged = m->disk_trouble || m->needs_wal || disks_state(rig.disks, m->dir)->unmended;
    return true;
}

/* The node must serve what it acknowledged, or refuse to start. If it refuses, the operator puts
 * the disk back as it was, and the run goes on. */
static void damage(void)
{
    static const damage_fn kinds[] = {flip_bit, flip_bit, put_old_copy, lose_wal};
    struct machine *m = some_machine();
    if (m->state != MACHINE_RUNNING)
        return;
    nemesis.damage[m - rig.machine] = kinds[sim_below(&rig.sim, 4)];
    if (sim_one_in(&rig.sim, 2))
        machine_stop(m); /* everything is in the database, nothing in its log */
    else
        crash(m, DISKS_LOSE_PROCESS);
}

static void drop_copy(struct disks_copy **copy)
{
    disks_copy_free(*copy);
    *copy = NULL;
}

static void before_start(struct machine *m)
{

    int i = (int)(m - rig.machine);
    const damage_fn harm_files = nemesis.damage[i];
    nemesis.damage[i] = NULL;
    if (harm_files != NULL) {
        nemesis.before_damage[i] = disks_save(rig.disks, m->dir);
        if (!harm_files(m))
            drop_copy(&nemesis.before_damage[i]);
    } else if (rig.config.does[NEMESIS_DAMAGE] && sim_one_in(&rig.sim, 3)) {
        drop_copy(&nemesis.old[i]);
        nemesis.old[i] = disks_save(rig.disks, m->dir);
    }
}

static void put_back(struct machine *m)
{
    int i = (int)(m - rig.machine);
    if (nemesis.before_damage[i] == NULL)
        return;
    sim_say(&rig.sim, "%s's disk is put back", m->self->name);
    disks_load(rig.disks, m->dir, nemesis.before_damage[i], NULL);
    drop_copy(&nemesis.before_damage[i]);
    m->damaged = false;
    m->state = MACHINE_DOWN;
}

/* It has looked at all of its files: what it did not find harms nobody any more. */
static void after_start(struct machine *m)
{
    if (m->state != MACHINE_RUNNING)
        return;
    drop_copy(&nemesis.before_damage[m - rig.machine]);
    m->damaged = false;
}

/* ---- the watch ---- */

static void on_watch(void *arg)
{
    (void)arg;
    for (int i = 0; i < rig.machines; i++) {
        struct machine *m = &rig.machine[i];
        if ((nemesis.keep_down >> i & 1) != 0 || m == nemesis.lost || m->absent)
            continue;
        if (m->state == MACHINE_REFUSED)
            put_back(m);
        if (m->state == MACHINE_DOWN && nemesis.start_at_us[i] <= rig.sim.now_us) {
            before_start(m);
            machine_start(m);
            after_start(m);
            if (nemesis.start_at_us[i] == 0 || m->state == MACHINE_DOWN)
                start_later(m, sim_below(&rig.sim, 500000));
        }
    }
    rig_after(&nemesis.watch, WATCH_US, on_watch, NULL);
}

/* ---- one harm after the other ---- */

static void kill_one(void)
{
    crash(some_machine(), DISKS_LOSE_PROCESS);
}

static void power_off_one(void)
{
    crash(some_machine(), DISKS_LOSE_POWER);
}

static void power_off_in_a_write(void)
{
    disks_arm(rig.disks, some_machine()->dir, DISKS_FAULT_POWER,
              (uint32_t)sim_between(&rig.sim, 1, 40));
}

static void power_off_in_a_commit(void)
{
    disks_arm(rig.disks, some_machine()->dir, DISKS_FAULT_POWER_IN_A_COMMIT,
              (uint32_t)sim_between(&rig.sim, 1, 4));
}

static void stop_one(void)
{
    sim_fault(&rig.sim, SIM_STOPPED_CLEANLY);
    machine_stop(some_machine());
}

static void reset_one(void)
{
    net_reset(&rig.net, NULL);
}

static void replace_one(void)
{
    net_replace(&rig.net, rig.net.end[sim_below(&rig.sim, (uint64_t)rig.net.ends)]);
}

static void kill_client(void)
{
    int client = (int)sim_below(&rig.sim, (uint64_t)rig.config.workload.clients);
    workload_kill_client(nemesis.workload, client, a_while());
}

static void await_kill(void)
{
    steps_await(STEP_MESSAGE, kill_at_step);
    if (sim_one_in(&rig.sim, 2))
        steps_await(STEP_RECORD, kill_at_step);
}

static void await_cut_off(void)
{
    steps_await(STEP_MESSAGE, cut_off_at_step);
}

static void (*const harms[NEMESIS_KINDS])(void) = {
    [NEMESIS_KILL] = kill_one,
    [NEMESIS_POWER] = power_off_one,
    [NEMESIS_POWER_IN_A_WRITE] = power_off_in_a_write,
    [NEMESIS_ALL_POWER] = all_lose_power,
    [NEMESIS_RESTART_STORM] = storm,
    [NEMESIS_STOP] = stop_one,
    [NEMESIS_PAUSE] = pause_machine,
    [NEMESIS_CLOCK_RATE] = clock_rate,
    [NEMESIS_CLOCK_JUMP] = clock_jump,
    [NEMESIS_RESET] = reset_one,
    [NEMESIS_REPLACE] = replace_one,
    [NEMESIS_CUT] = cut_link,
    [NEMESIS_ISOLATE] = isolate,
    [NEMESIS_SPLIT] = split,
    [NEMESIS_RING] = ring,
    [NEMESIS_CLOG] = clog_links,
    [NEMESIS_SLOW_LINK] = slow_link,
    [NEMESIS_DISK_ERROR] = disk_error,
    [NEMESIS_DISK_FULL] = disk_full,
    [NEMESIS_DISK_SLOW] = slow_disk,
    [NEMESIS_DAMAGE] = damage,
    [NEMESIS_KILL_CLIENT] = kill_client,
    [NEMESIS_KILL_AT_STEP] = await_kill,
    [NEMESIS_CUT_OFF_AT_STEP] = await_cut_off,
    [NEMESIS_POWER_IN_A_COMMIT] = power_off_in_a_commit,
};

static void on_next(void *arg)
{
    (void)arg;
    enum nemesis_kind kind;
    do
        kind = (enum nemesis_kind)sim_below(&rig.sim, NEMESIS_KINDS);
    while (!rig.config.does[kind]);
    harms[kind]();
    rig_after(&nemesis.next, sim_below(&rig.sim, 2 * rig.config.fault_every_us), on_next, NULL);
}

/* The participant dies, or stands still, or sees no coordinator any more, or is only not heard by
 * them. */
void nemesis_lose_for(struct machine *m, uint64_t how, uint64_t us)
{
    sim_say(&rig.sim, "%s is lost for %llu ms", m->self->name, (unsigned long long)us / 1000);
    if (how == 0) {
        crash(m, DISKS_LOSE_POWER);
        start_later(m, us);
    } else if (how == 1) {
        pause_for(m, us);
    } else {
        struct harm *h = harm_new(us, undo_cut);
        struct machine *coordinator[MACHINES_MAX];
        int all = coordinators(coordinator);
        for (int i = 0; i < all; i++) {
            cut(h, m->end.index, coordinator[i]->end.index);
            if (how == 2)
                cut(h, coordinator[i]->end.index, m->end.index);
        }
    }
}

/* With leases: now and then one participant is lost for long enough to be dropped. */
static void on_loss(void *arg)
{
    (void)arg;
    uint64_t how = sim_below(&rig.sim, 4), us = sim_between(&rig.sim, 1300000, 5000000);
    struct machine *m = some_participant();
    rig_after(&nemesis.loss, sim_between(&rig.sim, 2000000, 15000000), on_loss, NULL);
    nemesis_lose_for(m, how, us);
}

void nemesis_init(struct workload *workload)
{
    nemesis = (struct nemesis){.workload = workload};
    steps_watch();
}

void nemesis_free(void)
{
    for (struct harm *h; (h = nemesis.harms) != NULL; free(h))
        nemesis.harms = h->next;
    for (int i = 0; i < rig.machines; i++) {
        disks_copy_free(nemesis.before_damage[i]);
        disks_copy_free(nemesis.old[i]);
    }
}

void nemesis_start(void)
{
    all_clocks_ahead();
    rig_after(&nemesis.watch, 0, on_watch, NULL);
    if (rig.config.fault_every_us > 0)
        rig_after(&nemesis.next, 500000, on_next, NULL);
    if (rig.config.fault_every_us > 0 && rig.config.loses_replicas)
        rig_after(&nemesis.loss, 500000, on_loss, NULL);
}

/* The followers miss the last writes, although they are only a moment behind when all else has
 * settled. The final reads must wait for them. */
static void stall_followers(void)
{
    struct harm *h = harm_new(STALL_US, undo_cut);
    for (int a = 0; a < rig.machines; a++)
        for (int b = 0; b < rig.machines; b++)
            if (!machine_is_coordinator(&rig.machine[a]) &&
                !machine_is_coordinator(&rig.machine[b]))
                cut(h, rig.machine[a].end.index, rig.machine[b].end.index);
}

void nemesis_stop(uint64_t down)
{
    sim_clear(&rig.sim, &nemesis.next);
    sim_clear(&rig.sim, &nemesis.loss);
    steps_clear();
    nemesis.stopped = true;
    nemesis.keep_down = down;
    for (struct harm *h = nemesis.harms; h != NULL; h = h->next)
        if (h->active) {
            sim_clear(&rig.sim, &h->timer);
            on_undo(h);
        }
    for (int i = 0; i < rig.machines; i++) {
        struct machine *m = &rig.machine[i];
        disks_state(rig.disks, m->dir)->armed = false;
        disks_state(rig.disks, m->dir)->room = UINT64_MAX;
        machine_right_clock(m);
        nemesis.start_at_us[i] = rig.sim.now_us + sim_below(&rig.sim, 200000);
        if ((down >> i & 1) != 0)
            machine_crash(m, DISKS_LOSE_POWER);
    }
    if (rig.config.stalls_followers)
        stall_followers();
}

static struct machine *some_coordinator(void)
{
    struct machine *coordinator[MACHINES_MAX];
    int all = coordinators(coordinator);
    return coordinator[sim_below(&rig.sim, (uint64_t)all)];
}

void nemesis_keep_away(void)
{
    if (nemesis.stopped)
        return;
    struct machine *m = some_coordinator();
    sim_fault(&rig.sim, SIM_COORDINATOR_HELD_BACK);
    crash(m, DISKS_LOSE_PROCESS);
    start_later(m, sim_between(&rig.sim, 1000000, 8000000));
}

/* A leader that is silent for over half a second has its transactions recovered by others. */
static void pause_other_coordinator(struct harm *h)
{
    struct machine *m = some_coordinator();
    if (!nemesis.stopped && m != h->machine)
        pause_for(m, sim_between(&rig.sim, 600000, 1400000));
}

/* It cannot vote, so the other participants of its transactions stay in doubt. */
static void stall_participant(struct harm *h)
{
    (void)h;
    struct harm *stall = nemesis.stopped ? NULL : harm_new(STALL_US, undo_slow_disk);
    if (stall == NULL)
        return;
    stall->machine = some_participant();
    stall->machine->sync_us = STALL_US;
}

void nemesis_hold_back(node_id coordinator)
{
    struct machine *m = rig_machine(coordinator);
    if (nemesis.stopped)
        return;
    harm_new(2 * STALL_US, undo_slow_disk)->machine = m;
    m->sync_us = 2 * STALL_US;
    sim_fault(&rig.sim, SIM_COORDINATOR_HELD_BACK);
    sim_say(&rig.sim, "%s's disk stalls", m->self->name);
    harm_new(sim_between(&rig.sim, 200000, 1000000), stall_participant);
    for (int i = 0; i < 4; i++)
        harm_new(sim_between(&rig.sim, 1000000, STALL_US), pause_other_coordinator)->machine = m;
}

node_id nemesis_lose(void)
{
    if (nemesis.stopped || nemesis.lost != NULL || rig.config.coordinators < 3 ||
        rig.config.spares > 0 || rig.config.restores)
        return 0;
    struct machine *m = &rig.machine[sim_below(&rig.sim, (uint64_t)rig.config.coordinators)];
    if (m->state != MACHINE_RUNNING || m->dying)
        return 0;
    sim_say(&rig.sim, "%s is lost for good", m->self->name);
    machine_crash(m, DISKS_LOSE_POWER);
    nemesis.lost = m;
    return m->self->id;
}

static void arrive(struct machine *m, struct bytes file)
{
    int i = (int)(m - rig.machine);
    drop_copy(&nemesis.before_damage[i]);
    drop_copy(&nemesis.old[i]);
    machine_arrive(m, file);
    start_later(m, sim_below(&rig.sim, 2000000));
}

void nemesis_replace(struct bytes file)
{
    struct machine *m = nemesis.lost;
    nemesis.lost = NULL;
    arrive(m, file);
}

void nemesis_add(node_id node, struct bytes file)
{
    struct machine *m = rig_machine(node);
    if (m->absent)
        arrive(m, file);
}

void nemesis_remove(node_id node)
{
    struct machine *m = rig_machine(node);
    if (m->absent)
        return;
    sim_say(&rig.sim, "%s is switched off for good", m->self->name);
    machine_crash(m, DISKS_LOSE_PROCESS);
    m->absent = true;
}

void nemesis_kill(node_id node)
{
    if (!nemesis.stopped)
        crash(rig_machine(node), DISKS_LOSE_PROCESS);
}

void nemesis_interrupt(node_id participant)
{
    const uint64_t how = sim_below(&rig.sim, 4);
    nemesis_lose_for(rig_machine(participant), how, sim_between(&rig.sim, 1300000, 5000000));
}

void nemesis_cut(node_id from, node_id to, uint64_t us)
{
    struct harm *h = harm_new(us, undo_cut);
    const struct machine *a = rig_machine(from), *b = rig_machine(to);
    sim_say(&rig.sim, "cut %s to %s for %llu ms", a->self->name, b->self->name,
            (unsigned long long)us / 1000);
    cut(h, a->end.index, b->end.index);
}

void nemesis_restart_all(void)
{
    for (int i = 0; i < rig.machines; i++)
        machine_crash(&rig.machine[i], DISKS_LOSE_PROCESS);
}

void nemesis_release(void)
{
    nemesis.keep_down = 0;
}
