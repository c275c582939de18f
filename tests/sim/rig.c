#include "tests/sim/rig.h"

#include "tests/sim/trace.h"

#define LOOK_US 100000u

struct rig rig;

void rig_init(uint64_t seed, FILE *out)
{
    sim_init(&rig.sim, seed, out);
    trace_moves(&rig.sim);
    net_init(&rig.net, &rig.sim);
    rig.disks = disks_new(seed);
    rig.config = (struct sim_config){0};
    rig.machines = rig.clients = 0;
    rig.stopping = false;
}

void rig_open(struct cluster *cluster)
{
    rig.cluster = cluster;
    rig.oracle = oracle_new(&rig.net, cluster);
    for (int i = 0; i < cluster->nodes; i++)
        rig_add_machine(&cluster->node[i]);
}

void rig_close(unsigned recent)
{
    if (rig.sim.failed)
        sim_show_recent(&rig.sim, stderr, recent);
    for (int i = 0; i < rig.clients; i++)
        client_free(rig.client[i]);
    for (int i = 0; i < rig.machines; i++)
        machine_free(&rig.machine[i]);
    disks_free(rig.disks);
    oracle_free(rig.oracle);
    cluster_free(rig.cluster);
    sim_free(&rig.sim);
}

struct machine *rig_add_machine(const struct cluster_node *self)
{
    struct machine *m = &rig.machine[rig.machines++];
    machine_init(m, &rig.sim, rig.disks, &rig.net, rig.cluster, self);
    m->watch = oracle_machine_watch(rig.oracle);
    m->roll_forced = rig.config.roll;
    m->apply_step = rig.config.apply_step;
    m->all_long = rig.config.all_long;
    m->places = rig.config.places;
    if (rig.config.sync_us != 0)
        m->sync_us = rig.config.sync_us;
    return m;
}

void rig_start_machines(void)
{
    for (int i = 0; i < rig.machines; i++)
        machine_start(&rig.machine[i]);
}

void rig_add_client(struct client *c, int datacenter)
{
    client_init(c, &rig.sim, &rig.net, rig.cluster, &rig.cluster->client[rig.clients], datacenter);
    rig.client[rig.clients++] = c;
}

void rig_start_client(struct client *c, int datacenter)
{
    rig_add_client(c, datacenter);
    c->watch = oracle_client_watch(rig.oracle);
    client_start(c);
}

void rig_set_latencies(uint32_t low_us, uint32_t high_us)
{
    for (int a = 0; a < rig.cluster->datacenters; a++)
        for (int b = 0; b < rig.cluster->datacenters; b++)
            if (a != b)
                rig.net.latency_us[a][b] =
                    low_us == high_us ? low_us : (uint32_t)sim_between(&rig.sim, low_us, high_us);
}

void rig_after(struct sim_timer *t, uint64_t us, void (*fire)(void *arg), void *arg)
{
    t->fire = fire;
    t->arg = arg;
    sim_at(&rig.sim, t, rig.sim.now_us + us);
}

bool rig_await(uint64_t us, bool (*holds)(void))
{
    for (uint64_t at_us = 0; at_us < us && !rig.sim.failed; at_us += LOOK_US) {
        if (holds())
            return true;
        sim_run_for(&rig.sim, LOOK_US);
    }
    return false;
}

struct machine *rig_machine(node_id node)
{
    return net_end_of(&rig.net, node)->arg;
}

struct machine *rig_participant(int number)
{
    return &rig.machine[rig.cluster->coordinators + number - 1];
}

bool rig_is_busy(const struct machine *participant)
{
    return machine_status(participant, "in_doubt") != 0 ||
           machine_status(participant, "locking") != 0 ||
           machine_status(participant, "preparing") != 0 ||
           machine_status(participant, "deciding") != 0;
}

const struct map *rig_map(void)
{
    return chosen_newest(oracle_chosen(rig.oracle));
}

const struct cluster *rig_file(void)
{
    return chosen_file(oracle_chosen(rig.oracle));
}
