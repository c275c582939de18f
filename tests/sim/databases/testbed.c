#include "tests/sim/databases/testbed.h"

struct action {
    LIST_ENTRY(action) link;
    struct sim_timer timer;
    void (*run)(void *arg);
    void *arg;
};

struct testbed bed;

static void on_action(void *arg)
{
    struct action *a = arg;
    LIST_REMOVE(a, link);
    a->run(a->arg);
    free(a);
}

void testbed_after(uint64_t delay_us, void (*run)(void *arg), void *arg)
{
    struct action *a = xmalloc(sizeof *a);
    *a = (struct action){.timer = {.fire = on_action, .arg = a}, .run = run, .arg = arg};
    LIST_INSERT_HEAD(&bed.actions, a, link);
    sim_at(&rig.sim, &a->timer, rig.sim.now_us + delay_us);
}

/* ---- the cluster file ---- */

static struct cluster_node entry_of(node_id id, int seat)
{
    static const char *const urls[] = {[SQL_POSTGRESQL] = "postgresql://sim/db",
                                       [SQL_MARIADB] = "mariadb://sim/db",
                                       [SQL_SERVICE] = "https://sim/"};
    static const char *const names[] = {"c1", "c2", "c3", "shop", "ledger", "second", "third"};
    const enum side side = id == SHOP_NODE ? SHOP : LEDGER;
    const enum sql_dialect dialect = server_dialect(bed.layout.flavour[side]);
    const uint32_t connections = bed.layout.connections[side];
    struct cluster_node n = {.id = id,
                             .role = id < SHOP_NODE ? ROLE_COORDINATOR : ROLE_PARTICIPANT,
                             .datacenter = (id + 1) % COORDINATORS,
                             .host = "sim",
                             .port = id,
                             .keys = 1,
                             .replaced = id == bed.layout.replaced};
    snprintf(n.name, sizeof n.name, "%s",
             id == LAST_NODE ? "keys" : names[id < FIRST_OWNER ? id - 1 : SHOP_NODE + seat]);
    memset(n.set_key, id, sizeof n.set_key);
    memset(n.key[0], n.replaced ? 0x40 : id, sizeof n.key[0]);
    if (n.role == ROLE_PARTICIPANT && id != LAST_NODE)
        n.database = (struct cluster_database){
            .dialect = dialect,
            .url = urls[dialect],
            .connections = connections == 0 ? SQL_CONNECTIONS_DEFAULT : connections,
            .branch_timeout_ms = BRANCH_MS,
            .call_timeout_ms = SERVICE_CALL_MS_DEFAULT};
    snprintf(n.database.standby_of, sizeof n.database.standby_of, "%s", seat > 0 ? "ledger" : "");
    return n;
}

struct blob *testbed_file(void)
{
    struct draft *d = draft_new(&(struct sim_config){.datacenters = COORDINATORS,
                                                     .in_doubt_ms = 1000,
                                                     .retention_ms = bed.layout.retention_ms,
                                                     .txid_skew_ms = bed.layout.txid_skew_ms});
    d->placement[d->file.placements++] =
        (struct placement){.prefix = bytes_of_text(""), .replicas = 1, .replica = {LAST_NODE}};
    for (node_id id = 1; id <= LAST_NODE; id++)
        if (id <= bed.layout.coordinators || id == SHOP_NODE || id == LAST_NODE)
            d->node[d->file.nodes++] = entry_of(id, 0);
    for (int i = 0; i < SEATS && bed.layout.seat[i] != 0; i++)
        d->node[d->file.nodes++] = entry_of(bed.layout.seat[i], i);
    draft_add_clients(d, 'k', COORDINATORS);
    return draft_text(d);
}

struct sql_key testbed_key(enum side side, const struct sql_id *id)
{
    const enum sql_dialect dialect = server_dialect(bed.layout.flavour[side]);
    return sql_id_attach(sql_key_for(dialect, side == SHOP ? "shop" : "ledger"), id);
}

/* ---- database participants ---- */

static struct process *process_of(const void *participant)
{
    struct process *p = &bed.process[SHOP_NODE];
    while (p->machine->participant != participant)
        p++;
    return p;
}

static struct job *take_done(void)
{
    struct process *p = backend_arg();
    struct job *job = TAILQ_FIRST(&p->done);
    if (job != NULL)
        TAILQ_REMOVE(&p->done, job, link);
    return job;
}

void testbed_return(struct process *p, struct job *job)
{
    TAILQ_INSERT_TAIL(&p->done, job, link);
    sim_at(&rig.sim, &p->machine->wake, rig.sim.now_us);
}

static void step(void *participant, const struct event *e, struct effects *effects)
{
    struct process *p = process_of(participant);
    p->role.step(participant, e, effects);
    if (bed.hooks.stepped != NULL)
        bed.hooks.stepped(p, e, effects);
}

static void close_node(void *participant)
{
    struct process *p = process_of(participant);
    bed.hooks.ends(p);
    p->role.close(participant);
    database_node_free(p->node);
}

static void add_adapter(struct machine *m)
{
    struct process *p = &bed.process[m->self->id];
    TAILQ_INIT(&p->done);
    p->backend = bed.hooks.backend;
    p->backend.arg = p;
    p->backend.done = take_done;
    p->backend.connections.dialect = m->self->database.dialect;
    p->node = database_node_new(&p->backend, &m->role);
    p->role = m->role;
    m->role.step = step;
    m->role.close = close_node;
}

void testbed_open(const struct layout *layout, const struct testbed_hooks *hooks, bool in_memory)
{
    bed.layout = *layout;
    bed.hooks = *hooks;
    rig.cluster = sim_config_parse(testbed_file());
    rig.oracle = oracle_new(&rig.net, rig.cluster);
    for (enum side side = 0; side < SIDES; side++)
        server_init(&bed.server[side], layout->flavour[side], rig.cluster->id);
    for (node_id id = 1; id <= LAST_NODE; id++) {
        const enum side side = id == SHOP_NODE ? SHOP : LEDGER;
        bed.spare[id] = entry_of(id, 0);
        bed.spare[id].added = true;
        struct machine *m = rig_add_machine(&bed.spare[id]);
        bed.process[id] = (struct process){m, &bed.server[side], .id = id, .side = side};
        m->watch = (struct machine_watch){0};
        m->steady = true;
        m->in_memory = in_memory;
        m->extend_role = m->self->database.dialect != SQL_NONE ? add_adapter : NULL;
        if (id >= FIRST_OWNER && id != LAST_NODE)
            snprintf(m->end.name, sizeof m->end.name, "ledger%u", id);
        if (cluster_node(rig.cluster, id) != NULL)
            machine_install(m, rig.cluster);
    }
}

void testbed_close(void)
{
    struct action *a, *next;
    rig_close(0);
    LIST_FOREACH_SAFE (a, &bed.actions, link, next)
        free(a);
    LIST_INIT(&bed.actions);
    for (enum side side = 0; side < SIDES; side++)
        server_free(&bed.server[side]);
}
