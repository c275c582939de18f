#include "tests/sim/config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/cluster/write.h"

#define HASTY_OPERATIONS 2500u /* one seed in fifty gets there */

static uint64_t between(struct prng *p, uint64_t low, uint64_t high)
{
    return low + prng_below(p, high - low + 1);
}

static bool one_in(struct prng *p, uint64_t n)
{
    return prng_below(p, n) == 0;
}

/* Each participant has keys of its own, or some replicate others, or some replicate all. */
static void draw_placements(struct workload_config *w, struct prng *p, int participants)
{
    bool replicated = one_in(p, 2), alone = one_in(p, 3);
    w->prefixes = 0;
    for (int i = 0; i < participants && !(replicated && alone); i++)
        snprintf(w->prefix[w->prefixes++], sizeof w->prefix[0], "p%d/", i + 1);
    if (replicated)
        snprintf(w->prefix[w->prefixes++], sizeof w->prefix[0], "r%d/",
                 (int)between(p, 2, (uint64_t)participants));
}

/* Clients of their own, and much to see. */
static void draw_watchers(struct workload_config *w, struct prng *p)
{
    w->watchers = (int)between(p, 0, 3);
    if (w->watchers == 0)
        return;
    w->clients += w->watchers;
    w->lists += (int)between(p, 0, WORKLOAD_KEYS_MAX - 8);
    w->weight[WORK_APPEND] += 5;
}

static void draw_workload(struct workload_config *w, struct prng *p, int participants)
{
    w->clients = (int)between(p, 2, 6);
    w->accounts = (int)between(p, 2, 6);
    w->lists = (int)between(p, 1, 8);
    w->registers = (int)between(p, 1, 3);
    w->counters = (int)between(p, 1, 2);
    for (int i = 0; i < WORKS; i++)
        w->weight[i] = one_in(p, 3) ? 0 : (uint32_t)between(p, 1, 10);
    if (one_in(p, 2)) /* transactions only: reads beside them take the time that faults are about */
        w->weight[WORK_READ_AT_LEVEL] = w->weight[WORK_SNAPSHOT_ACCOUNTS] = w->weight[WORK_WATCH] =
            0;
    else
        draw_watchers(w, p);
    w->weight[WORK_TRANSFER] += 2;
    w->weight[WORK_APPEND] += 2;
    w->think_us = between(p, 0, 3) * between(p, 1, 200000);
    w->timeout_us = one_in(p, 3) ? between(p, 100000, 1000000) : between(p, 1000000, 10000000);
    w->repeat_one_in = one_in(p, 2) ? (uint32_t)between(p, 2, 20) : 0;
    draw_placements(w, p, participants);
}

/* Replaces the prefixes with one or two majority prefixes, and perhaps one of another kind. Faults
 * of other kinds are rarer, so that there is time to commit between the takeovers. */
static void draw_majority(struct sim_config *c, uint64_t seed)
{
    struct workload_config *w = &c->workload;
    struct prng prng, *p = &prng;
    if (seed % SIM_MAJORITY_SEEDS != SIM_MAJORITY_SEED)
        return;
    prng_seed(p, seed ^ UINT64_C(0x3a10417e3a10417));
    c->majority = c->loses_replicas = true;
    c->participants = (int)between(p, 3, 5);
    c->duration_us += between(p, 2000000, 6000000);
    c->fault_every_us *= between(p, 1, 4);
    w->prefixes = 0;
    snprintf(w->prefix[w->prefixes++], sizeof w->prefix[0], "q%d/",
             one_in(p, 2) ? 3 : c->participants);
    if (one_in(p, 3))
        snprintf(w->prefix[w->prefixes++], sizeof w->prefix[0], "t%d/", c->participants);
    if (one_in(p, 2))
        snprintf(w->prefix[w->prefixes++], sizeof w->prefix[0], "%c%d/", one_in(p, 3) ? 'r' : 'p',
                 (int)between(p, 2, (uint64_t)c->participants));
}

/* In some of the runs that replicate something; from a source of its own, so that the others stay
 * what they are without it. */
static void draw_losses(struct sim_config *c, uint64_t seed)
{
    struct prng prng;
    prng_seed(&prng, seed ^ UINT64_C(0x1ea5e1ea5e1ea5e));
    if (c->workload.prefix[c->workload.prefixes - 1][0] == 'r' && !one_in(&prng, 3))
        c->loses_replicas = true;
    if (c->loses_replicas && one_in(&prng, 2)) /* who was dropped comes back under load */
        c->duration_us += between(&prng, 12000000, 25000000);
}

/* Some of the runs that lose replicas get orders, which are drawn from a source of their own. */
static void draw_orders(struct sim_config *c, uint64_t seed)
{
    struct prng prng;
    prng_seed(&prng, seed ^ UINT64_C(0x04de404de404de4));
    if (!c->loses_replicas || one_in(&prng, 3))
        return;
    c->order_every_us = between(&prng, 1500000, 6000000);
    if (c->duration_us < 12000000)
        c->duration_us += between(&prng, 6000000, 20000000);
}

/* In some of the runs with orders, from a source of its own, too. */
static void draw_spares(struct sim_config *c, uint64_t seed)
{
    struct prng prng;
    prng_seed(&prng, seed ^ UINT64_C(0x5e75e75e75e75e7));
    if (c->order_every_us > 0 && one_in(&prng, 2))
        c->spares = SIM_SPARES;
}

/* In some of the runs without orders, likewise; they then lose replicas. Half of them get orders of
 * their own, for other masters. */
static void draw_masters(struct sim_config *c, uint64_t seed)
{
    struct prng prng;
    prng_seed(&prng, seed ^ UINT64_C(0x3a57e23a57e23a5));
    if (c->order_every_us > 0 || !one_in(&prng, 4))
        return;
    c->masters = (int)between(&prng, 2, SIM_MASTERS);
    c->loses_replicas = true;
    if (one_in(&prng, 2))
        return;
    c->first_masters = (int)between(&prng, 1, (uint64_t)c->participants - 1);
    c->doomed = one_in(&prng, 2);
    c->order_every_us = between(&prng, 1500000, 6000000);
    if (c->duration_us < 12000000)
        c->duration_us += between(&prng, 6000000, 20000000);
}

/* In some of the runs that lose replicas, from a source of its own. */
static void draw_followers_and_roll(struct sim_config *c, uint64_t seed)
{
    struct prng prng;
    prng_seed(&prng, seed ^ UINT64_C(0xf0110f0110f0110));
    c->followers = c->loses_replicas && one_in(&prng, 2);
    c->roll = c->loses_replicas && one_in(&prng, c->followers ? 6 : 2);
}

/* In some of all runs, likewise. */
static void draw_backups(struct sim_config *c, uint64_t seed)
{
    struct prng prng;
    prng_seed(&prng, seed ^ UINT64_C(0xbac0bac0bac0bac));
    c->backups = one_in(&prng, 4);
}

/* Damage could erase the marks by which a restore is found. */
static void draw_restores(struct sim_config *c, uint64_t seed)
{
    c->restores = c->loses_replicas && seed % 3 == 0;
    if (c->restores && c->does[NEMESIS_DAMAGE]) {
        c->does[NEMESIS_DAMAGE] = false;
        c->does[NEMESIS_KILL] = true;
    }
}

void sim_config_draw(struct sim_config *c, uint64_t seed, int scale)
{
    static const int coordinators[] = {1, 1, 3, 3, 3, 5};
    struct prng prng, *p = &prng;
    prng_seed(p, seed ^ UINT64_C(0x5eed5eed5eed5eed));
    memset(c, 0, sizeof *c);
    c->coordinators = coordinators[prng_below(p, 6)];
    c->participants = (int)between(p, 2, 5);
    c->datacenters = c->coordinators > 1 ? c->coordinators : (int)between(p, 1, 3);
    c->coded = one_in(p, 8);
    for (int i = 0; i < c->datacenters; i++)
        c->one_way_us[i] = one_in(p, 3) ? 0 : (uint32_t)between(p, 100, 60000);
    c->jitter_us = (uint32_t)(one_in(p, 2) ? between(p, 0, 200) : between(p, 0, 30000));
    c->sync_us = (uint32_t)(one_in(p, 4) ? between(p, 1000, 20000) : between(p, 50, 500));
    c->in_doubt_ms = (uint32_t)between(p, 200, 2000);
    c->txid_skew_ms = (uint32_t)between(p, 2000, 12000);
    c->retention_ms = 4 * c->txid_skew_ms + (uint32_t)between(p, 0, 20000);
    c->duration_us = between(p, 2000000, 8000000) * (uint64_t)scale;
    c->fault_every_us = one_in(p, 10) ? 0 : between(p, 50000, 1500000);
    for (int i = 0; i < NEMESIS_KINDS; i++)
        c->does[i] = one_in(p, i >= NEMESIS_KILL_AT_STEP ? 3 : 4);
    c->does[prng_below(p, NEMESIS_KINDS)] = true;
    draw_workload(&c->workload, p, c->participants);
    c->workload.hasty_operations = HASTY_OPERATIONS * (uint64_t)scale;
    if (one_in(p, 4)) { /* the watermark is close behind */
        c->workload.timeout_us = between(p, 100000, 800000);
        c->txid_skew_ms = (uint32_t)(300 + c->workload.timeout_us / 1000);
        c->retention_ms = 4 * c->txid_skew_ms;
        c->duration_us = (3 * c->retention_ms + between(p, 0, 4000)) * 1000 * (uint64_t)scale;
    }
    if (one_in(p, 5)) /* who is in doubt is impatient */
        c->in_doubt_ms = (uint32_t)between(p, 5, 200);
    if (!one_in(p, 4)) /* otherwise no batch comes between */
        c->apply_step = one_in(p, 3) ? 5 : 1;
    c->all_long = seed % 2 == 1;
    c->places = seed % 7 == 3 ? 2 : 0;
    draw_majority(c, seed);
    draw_losses(c, seed);
    draw_orders(c, seed);
    draw_spares(c, seed);
    draw_masters(c, seed);
    draw_followers_and_roll(c, seed);
    draw_backups(c, seed);
    draw_restores(c, seed);
    c->targets = c->order_every_us > 0 && c->first_masters == 0 && seed % 7 < 4;
    /* A mere follower, which an order may promote, lists commits under other txids. */
    c->workload.true_txids = c->majority && c->order_every_us == 0;
}

void sim_config_calm(struct sim_config *c)
{
    *c = (struct sim_config){.coordinators = 1,
                             .participants = 2,
                             .datacenters = 1,
                             .coded = true,
                             .sync_us = 100,
                             .in_doubt_ms = IN_DOUBT_TIMEOUT_MS,
                             .txid_skew_ms = 1000,
                             .retention_ms = 4000,
                             .later_us = 1509000, /* what it costs must not be drawn */
                             .duration_us = 400000};
    c->workload = (struct workload_config){.clients = WORKLOAD_CLIENTS_MAX,
                                           .accounts = WORKLOAD_KEYS_MAX,
                                           .lists = 1,
                                           .registers = 1,
                                           .counters = 1,
                                           .timeout_us = 10000000,
                                           .prefixes = 2,
                                           .prefix = {"p1/", "p2/"}};
    c->workload.weight[WORK_TRANSFER] = 1;
}

void sim_config_late_follower(struct sim_config *c)
{
    sim_config_calm(c);
    c->participants = 3;
    c->loses_replicas = true;
    c->followers = c->stalls_followers = true;
    c->duration_us = 5000000;
    c->workload.clients = c->workload.prefixes = 1;
    c->workload.think_us = 20000;
    snprintf(c->workload.prefix[0], sizeof c->workload.prefix[0], "r2/");
    c->workload.weight[WORK_TRANSFER] = 0;
    c->workload.weight[WORK_APPEND] = 1;
}

/* ---- the cluster file ---- */

static struct cluster_node node(const struct sim_config *c, node_id id, enum role role, int number)
{
    struct cluster_node n = {.id = id,
                             .role = role,
                             .datacenter = number % c->datacenters,
                             .host = "127.0.0.1",
                             .port = (uint16_t)(6999 + id),
                             .keys = 1};
    snprintf(n.name, sizeof n.name, "%c%d", role == ROLE_COORDINATOR ? 'c' : 'p', number + 1);
    memset(n.key[0], id, sizeof n.key[0]);
    return n;
}

static void add_nodes(struct cluster *cluster, const struct sim_config *c)
{
    node_id id = 1;
    for (int i = 0; i < c->coordinators; i++)
        cluster->node[cluster->nodes++] = node(c, id++, ROLE_COORDINATOR, i);
    for (int i = 0; i < c->participants + c->doomed; i++)
        cluster->node[cluster->nodes++] = node(c, id++, ROLE_PARTICIPANT, i);
}

node_id sim_config_doomed(const struct sim_config *c)
{
    return c->doomed ? (node_id)(c->coordinators + c->participants + 1) : 0;
}

struct cluster_node sim_config_spare(const struct sim_config *c, int spare)
{
    struct cluster_node n = node(c, (node_id)(c->coordinators + c->participants + 1 + spare),
                                 ROLE_COORDINATOR, c->coordinators + spare);
    n.added = true;
    return n;
}

/* "p3/" is held by participant 3, "r4/" by the first four; the next one follows. "q4/" is like
 * "r4/", but is a majority prefix. So is "t5/", whose replicas are 5, 4 and 3, in that order. */
static void add_placements(struct cluster *cluster, const struct sim_config *c)
{
    for (int i = 0; i < c->workload.prefixes; i++) {
        struct placement *at = &cluster->placement[cluster->placements++];
        const char *prefix = c->workload.prefix[i];
        int number = atoi(prefix + 1), first = prefix[0] == 'p' ? number : 1;
        first = prefix[0] == 't' ? number - 2 : first;
        at->prefix = bytes_of_text(prefix);
        at->majority = prefix[0] == 'q' || prefix[0] == 't';
        for (int p = first; p <= number; p++)
            at->replica[at->replicas++] = (node_id)(c->coordinators + p);
        for (int k = 0; k < at->replicas; k++)
            at->ranked[k] = at->replica[prefix[0] == 't' ? at->replicas - 1 - k : k];
        int next = number % c->participants + 1;
        if (c->followers && at->replicas < c->participants)
            at->follower[at->followers++] = (node_id)(c->coordinators + next);
    }
    if (c->masters == 0)
        return;
    struct placement *at = &cluster->placement[cluster->placements++];
    at->prefix = bytes_of_text("m/");
    at->merge = true;
    for (int p = 1; p <= (c->first_masters > 0 ? c->first_masters : c->participants); p++)
        at->replica[at->replicas++] = (node_id)(c->coordinators + p);
    if (c->doomed)
        at->replica[at->replicas++] = sim_config_doomed(c);
}

void draft_add_clients(struct draft *d, char kind, int n)
{
    for (int i = 1; i <= n; i++) {
        struct cluster_client *k = &d->client[d->file.clients];
        snprintf(k->name, sizeof k->name, "%c%d", kind, i);
        k->keys = 1;
        k->admin = true;
        memset(k->key[0], 0x80 + d->file.clients++, sizeof k->key[0]);
    }
}

struct cluster *sim_config_cluster(const struct sim_config *c)
{
    struct draft *d = draft_new(c);
    memset(d->file.id, 0x51, sizeof d->file.id);
    add_nodes(&d->file, c);
    add_placements(&d->file, c);
    draft_add_clients(d, 'k', c->workload.clients);
    draft_add_clients(d, 'o', c->order_every_us > 0 ? SIM_ADMINS : 0);
    draft_add_clients(d, 'm', c->masters);
    draft_add_clients(d, 'b', c->backups);
    return sim_config_parse(draft_text(d));
}

struct draft *draft_new(const struct sim_config *c)
{
    struct draft *d = xcalloc(1, sizeof *d);
    d->file = (struct cluster){.id = {0x51},
                               .name = "sim",
                               .epoch = 1,
                               .in_doubt_timeout_ms = c->in_doubt_ms,
                               .retention_ms = c->retention_ms,
                               .clock_ahead_ms = CLOCK_AHEAD_MS_DEFAULT,
                               .txid_skew_ms = c->txid_skew_ms,
                               .lease_ms = LEASE_MS_DEFAULT,
                               .datacenters = c->datacenters,
                               .datacenter = d->datacenter,
                               .node = d->node,
                               .client = d->client,
                               .placement = d->placement};
    for (int i = 0; i < c->datacenters; i++)
        snprintf(d->datacenter[i], sizeof d->datacenter[i], "d%d", i + 1);
    return d;
}

struct draft *draft_of(const struct cluster *file)
{
    struct draft *d = xcalloc(1, sizeof *d);
    d->file = *file;
    d->file.placement =
        memcpy(d->placement, file->placement, (size_t)file->placements * sizeof *d->placement);
    d->file.client = memcpy(d->client, file->client, (size_t)file->clients * sizeof *d->client);
    d->file.node = memcpy(d->node, file->node, (size_t)file->nodes * sizeof *d->node);
    return d;
}

struct blob *draft_text(struct draft *d)
{
    struct writer text = {0};
    cluster_text(&d->file, &text);
    free(d);
    return writer_blob(&text);
}

struct cluster *sim_config_parse(struct blob *text)
{
    char why[512] = "";
    struct cluster *parsed =
        cluster_parse((const char *)text->data, text->len, "sim", why, sizeof why);
    blob_unref(text);
    if (parsed == NULL) {
        fprintf(stderr, "sim: the cluster file is refused: %s\n", why);
        abort();
    }
    return parsed;
}

void sim_config_say(const struct sim_config *c, struct sim *sim)
{
    static const char *const names[] = {
#define NEMESIS_NAME(name) #name,
        NEMESIS_MAP(NEMESIS_NAME)
#undef NEMESIS_NAME
    };
    char faults[SIM_LINE_BYTES] = "";
    size_t at = 0;
    for (int i = 0; i < NEMESIS_KINDS; i++)
        if (c->does[i] && c->fault_every_us > 0 && at < sizeof faults - 24)
            at += (size_t)snprintf(faults + at, sizeof faults - at, " %s", names[i]);
    sim_say(sim, "%d coordinators, %d participants, %d datacenters, %d clients, %d prefixes",
            c->coordinators, c->participants, c->datacenters, c->workload.clients,
            c->workload.prefixes);
    if (c->loses_replicas)
        sim_say(sim, "replicas stay away until they are dropped");
    if (c->order_every_us > 0)
        sim_say(sim, "another cluster file is ordered every %llu ms",
                (unsigned long long)c->order_every_us / 1000);
    if (c->masters > 0)
        sim_say(sim, "%d clients write a prefix with several masters", c->masters);
    if (c->first_masters > 0)
        sim_say(sim, "masters come and go%s", c->doomed ? ", and one is lost" : "");
    if (c->spares > 0)
        sim_say(sim, "coordinators come and go");
    if (c->roll)
        sim_say(sim, "leases are renewed through p1");
    if (c->followers)
        sim_say(sim, "prefixes have followers");
    if (c->majority)
        sim_say(sim, "some prefixes are written at a majority");
    if (c->backups)
        sim_say(sim, "backups are made");
    sim_say(sim, "faults every %llu ms:%s", (unsigned long long)(c->fault_every_us / 1000), faults);
}
