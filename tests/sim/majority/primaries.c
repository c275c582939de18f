#include "tests/sim/majority/primaries.h"

#include "tests/sim/rig.h"

#define LOOK_US     20000u
#define TAKEOVER_US 4000000u /* A successor is awaited for this long. */

static struct primaries {
    struct sim_timer timer;
    uint64_t id;   /* of the prefix that is being harmed */
    uint32_t term; /* in which its primary was lost */
    uint64_t until_us;
} primaries;

static void later(void (*fire)(void *arg), uint64_t low_us, uint64_t high_us)
{
    rig_after(&primaries.timer, sim_between(&rig.sim, low_us, high_us), fire, NULL);
}

/* The prefix that is being harmed, or NULL if it has no primary now. */
static const struct map_placement *target(void)
{
    const struct map *map = rig_map();
    for (int i = 0; i < map->placements; i++)
        if (map->placement[i].majority.active && map->placement[i].majority.id == primaries.id)
            return &map->placement[i];
    return NULL;
}

/* The standby copies nothing, or gets no writes or no outcomes, or does not reach some member. */
static void hinder(const struct map_placement *m, node_id standby)
{
    const struct cluster *file = rig_file();
    const uint64_t us = sim_between(&rig.sim, 200000, 4000000);
    switch (sim_below(&rig.sim, 6)) {
    case 0:
    case 1:
        for (int i = 0; i < m->replicas; i++)
            nemesis_cut(m->replica[i].node, standby, us);
        break;
    case 2:
        for (int i = 0; i < file->coordinators; i++)
            if (!sim_one_in(&rig.sim, 4))
                nemesis_cut(file->coordinator[i], standby, us / 2);
        break;
    case 3:
        nemesis_cut(standby, m->replica[sim_below(&rig.sim, (uint64_t)m->replicas)].node, us);
        break;
    default:
        break;
    }
}

static void hinder_standbys(const struct map_placement *m)
{
    for (int i = 0; i < m->replicas; i++)
        if (m->replica[i].member && m->replica[i].state != REPLICA_FULL)
            hinder(m, m->replica[i].node);
}

static void on_round(void *arg);
static void on_strike(void *arg);

static void on_look(void *arg)
{
    (void)arg;
    const struct map_placement *m = target();
    if (m != NULL && m->majority.term == primaries.term && rig.sim.now_us < primaries.until_us) {
        later(on_look, LOOK_US, LOOK_US);
        return;
    }
    if (m != NULL && sim_one_in(&rig.sim, 3))
        hinder_standbys(m);
    if (sim_one_in(&rig.sim, 3))
        later(on_strike, 0, 400000);
    else
        later(on_round, 1000000, 6000000);
}

static void on_strike(void *arg)
{
    (void)arg;
    const struct map_placement *m = target();
    const struct map_replica *primary = m == NULL ? NULL : map_primary(m);
    if (primary == NULL) {
        later(on_round, 0, 1000000);
        return;
    }
    primaries.term = m->majority.term;
    primaries.until_us = rig.sim.now_us + TAKEOVER_US;
    if (sim_one_in(&rig.sim, 4))
        nemesis_kill(primary->node);
    else
        nemesis_interrupt(primary->node);
    later(on_look, LOOK_US, LOOK_US);
}

static void on_round(void *arg)
{
    (void)arg;
    const struct map *map = rig_map();
    primaries.id = map->placement[sim_below(&rig.sim, (uint64_t)map->placements)].majority.id;
    const struct map_placement *m = target();
    if (m == NULL) {
        later(on_round, 100000, 400000);
        return;
    }
    hinder_standbys(m);
    later(on_strike, 0, 2000000);
}

void primaries_start(void)
{
    if (rig.config.majority && rig.config.fault_every_us > 0)
        later(on_round, 500000, 3000000);
}

void primaries_stop(void)
{
    sim_clear(&rig.sim, &primaries.timer);
}
