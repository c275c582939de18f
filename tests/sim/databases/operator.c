/* The faults that strike the ledger's owner, and an operator who replaces the lost nodes. */
#include "tests/sim/databases/world.h"

#define FOREVER_US (1000 * SECOND_US)

enum blow { BLOW_CRASH, BLOW_PAUSE, BLOW_ISOLATE, BLOW_STOP, BLOW_NO_SERVER, BLOW_DESTROY, BLOWS };

struct machine *operator_owner(void)
{
    return rig_machine(map_owner(rig_map(), cluster_node_named(rig_file(), "ledger")->id));
}

static void order(void *unused);

static void on_ordered(struct call *call)
{
    require(call->order.status != ASSENT_CONFIG && call->order.status != ASSENT_INVALID, NULL,
            "a file is refused");
    for (node_id id = FIRST_OWNER; id < bed.layout.seat[0]; id++)
        require(cluster_node(rig_file(), id) != NULL ||
                    machine_status(rig_machine(id), "has_lease") != 1,
                NULL, "a replaced owner still has its lease");
    if (call->order.status == ASSENT_OK)
        world.pending--;
    else
        testbed_after(400000, order, NULL);
}

static void order(void *unused)
{
    struct client *c = &world.client[2];
    (void)unused;
    application_owner(c);
    client_order(c, testbed_file(), client_view(c), 3 * SECOND_US, on_ordered, NULL);
}

static void join(node_id id, uint64_t order_us)
{
    struct blob *file = testbed_file();
    machine_arrive(rig_machine(id), blob_bytes(file));
    blob_unref(file);
    world.pending++;
    testbed_after(order_us, order, NULL);
}

static void destroy(void *machine)
{
    struct machine *m = machine;
    while (net_reset(&rig.net, &m->end))
        continue;
    nemesis_remove(m->self->id);
}

/* The nemesis leaves an absent machine alone. */
static void suspend(struct machine *m, bool suspended)
{
    m->absent = suspended;
    machine_pause(m, suspended ? FOREVER_US : 0);
    net_pause(&m->end, suspended);
}

static void resume(void *machine)
{
    suspend(machine, false);
}

static void isolate(void *machine)
{
    for (node_id c = 1; c <= COORDINATORS; c++)
        net_cut(&rig.net, ((struct machine *)machine)->end.index, rig_machine(c)->end.index, true);
}

static void restart(void *machine)
{
    nemesis_lose_for(machine, BLOW_CRASH, below(SECOND_US));
}

/* ---- replacements ---- */

static void lose_owner(void *unused)
{
    struct machine *m = rig_machine(bed.layout.seat[0]);
    (void)unused;
    if (m->state == MACHINE_RUNNING && (has(RETURNS) || one_in(6)))
        suspend(m, true);
    else
        destroy(m);
    if (has(HIDES) && !has(RETURNS))
        dba_free_rows(m);
}

static void replace_coordinator(void *machine)
{
    bed.layout.replaced = ((struct machine *)machine)->self->id;
    join(bed.layout.replaced, 0);
}

/* The old owner may commit again between the successor's start and its own removal. */
static void replace_owner(void *unused)
{
    struct machine *lost = rig_machine(bed.layout.seat[0]++);
    const bool returns = lost->end.paused && has(RETURNS);
    const uint64_t order_us = returns ? 6 * SECOND_US + below(SECOND_US) : 0;
    if (!lost->end.paused && has(FAILS_OVER))
        dba_fail_over(unused);
    if (lost->end.paused)
        testbed_after(returns ? 0 : below(4 * SECOND_US), resume, lost);
    else
        dba_restore(lost->self->id);
    join(bed.layout.seat[0], order_us);
    if (one_in(2)) /* The successor has to do without the answers of one coordinator. */
        nemesis_cut((node_id)(1 + below(COORDINATORS)), bed.layout.seat[0], 3 * SECOND_US);
    if (returns) {
        application_burst(order_us - 8000, 8000, 4);
        application_burst(order_us, SECOND_US, 4);
        points_take(order_us - SECOND_US / 4, SECOND_US, lost->self->id);
    }
    if (returns && one_in(2))
        testbed_after(order_us - below(20000), isolate, lost);
    points_take(order_us, 2 * SECOND_US, bed.layout.seat[0]);
}

/* A lost coordinator is replaced before the owner, together with it, or never. */
static uint64_t plan_loss(uint64_t at_us, bool first)
{
    struct machine *coordinator = rig_machine((node_id)(1 + below(COORDINATORS)));
    const uint64_t gap_us = first && has(OUTLASTS) ? bed.layout.retention_ms * UINT64_C(1600)
                                                   : SECOND_US + below(2 * SECOND_US);
    application_burst(at_us - SECOND_US, SECOND_US, 6);
    application_burst(at_us - 15000, 15000, 6);
    testbed_after(at_us, lose_owner, NULL);
    if (first && has(LOSES_TWO))
        testbed_after(at_us, destroy, coordinator);
    if (first && has(LOSES_TWO) && !one_in(3))
        testbed_after(at_us + (one_in(2) ? gap_us : 1 + below(gap_us)), replace_coordinator,
                      coordinator);
    const uint64_t restart_us = at_us + gap_us - below(one_in(2) ? gap_us : 2 * SECOND_US);
    for (node_id id = 1; id <= COORDINATORS && has(RESTARTS); id++)
        testbed_after(restart_us, restart, rig_machine(id));
    testbed_after(at_us + gap_us, replace_owner, NULL);
    application_burst(at_us + gap_us, 2 * SECOND_US, 8);
    return at_us + gap_us;
}

uint64_t operator_plan_replacements(void)
{
    uint64_t at_us = plan_loss(3 * SECOND_US + below(SECOND_US), true);
    if (one_in(3)) /* The successor is lost too, perhaps before it has finished. */
        at_us = plan_loss(at_us + SECOND_US / 4 + below(2 * SECOND_US), false);
    return at_us + (has(RETURNS) ? 8 : 2) * SECOND_US;
}

/* ---- takeovers ---- */

static void fill_seat(void *seat)
{
    const node_id *all = bed.layout.seat;
    *(node_id *)seat = (node_id)(MAX(all[0], MAX(all[1], all[2])) + 1);
    join(*(node_id *)seat, 0);
}

static void upgrade(void *machine)
{
    machine_crash(machine, DISKS_LOSE_PROCESS);
    world.upgraded_ms = WALL_MS;
}

/* One blow in a seed may last forever, if a standby is ready. No disk is lost after that. */
static void strike(void *unused)
{
    struct machine *m = operator_owner();
    const node_id id = m->self->id;
    bool final = false;
    (void)unused;
    if (m->state != MACHINE_RUNNING || m->end.paused || id == world.gone)
        return;
    for (int i = 0; i < SEATS; i++)
        final |= bed.layout.seat[i] != id &&
                 machine_status(rig_machine(bed.layout.seat[i]), "standby_ready") == 1;
    final = final && world.gone == 0 && !has(BOUNCES) && (has(HIDES) || one_in(4));
    const bool keeps_disks = world.gone != 0 || (has(SABOTAGE | FAILS_OVER) && !final);
    const uint64_t blow = has(BOUNCES) ? BLOW_STOP : below(keeps_disks ? BLOW_DESTROY : BLOWS);
    const uint64_t for_us = final ? FOREVER_US : SECOND_US + below(4 * SECOND_US);
    sim_say(&rig.sim, "%s gets blow %d for %d ms", m->end.name, (int)blow, (int)(for_us / 1000));
    world.gone = final ? id : world.gone;
    points_take(0, 3 * SECOND_US, id);
    if (has(HIDES) && final && blow != BLOW_STOP && blow != BLOW_NO_SERVER)
        testbed_after(1, dba_free_rows, m);
    if (blow == BLOW_STOP && !final && for_us % 3 == 0) {
        questions_hand_over(id);
    } else if (blow == BLOW_STOP) {
        machine_stop(m);
    } else if (blow == BLOW_NO_SERVER) {
        world.serverless_until_us[id] = NOW_US + 2 * for_us;
    } else if (blow != BLOW_DESTROY && !final) {
        nemesis_lose_for(m, blow, for_us);
    } else if (blow == BLOW_PAUSE) {
        suspend(m, true);
    } else if (blow == BLOW_ISOLATE) {
        isolate(m);
    } else {
        destroy(m);
        dba_restore(id);
        for (int i = 0; i < SEATS; i++)
            if (bed.layout.seat[i] == id)
                testbed_after(for_us, fill_seat, &bed.layout.seat[i]);
    }
}

uint64_t operator_plan_takeovers(void)
{
    uint64_t at_us = 6 * SECOND_US;
    world.faults_from_us = at_us - SECOND_US;
    application_burst(SECOND_US / 2, SECOND_US / 4, 3);
    if (has(UNNAMED))
        testbed_after(SECOND_US, upgrade, rig_machine(FIRST_OWNER));
    for (int i = 1; i < SEATS; i++)
        testbed_after(3 * SECOND_US / 2, fill_seat, &bed.layout.seat[i]);
    if (has(FAILS_OVER))
        testbed_after(5 * SECOND_US / 2, dba_fail_over, NULL);
    application_burst(4 * SECOND_US, 1, 1);
    if (has(LOSES_TWO))
        testbed_after(at_us, destroy, rig_machine((node_id)(1 + below(COORDINATORS))));
    if (has(OVERLOAD))
        application_burst(at_us - SECOND_US / 2, SECOND_US / 2, 60);
    for (uint64_t i = has(BOUNCES) ? STRIKES : 1 + below(STRIKES); i > 0; i--) {
        application_burst(at_us - 15000, 15000, one_in(4) ? 0 : 4);
        application_burst(at_us, 3 * SECOND_US, 6);
        testbed_after(at_us, strike, NULL);
        points_take(at_us + below(SECOND_US), 2 * SECOND_US, 0);
        at_us += has(BOUNCES) ? 2 * SECOND_US : SECOND_US / 4 + below(4 * SECOND_US);
    }
    return at_us + 3 * SECOND_US;
}
