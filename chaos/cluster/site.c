#include "chaos/cluster/site.h"

#include <assent/uv.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "chaos/application/deployment.h"
#include "chaos/cluster/interrupt.h"
#include "clients/c/admin.h"
#include "lib/cluster/write.h"
#include "lib/protocol/map.h"
#include "lib/protocol/sql/candidate.h"
#include "lib/system/file.h"
#include "tools/status/cluster_state.h"

#define LOOK_MS       2000
#define CLIENT_MS     15000 /* of calls without a time of their own */
#define OWNER_MS      500
#define LOOK_AGAIN_US 50000

uint64_t chaos_now_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

void chaos_sleep_us(uint64_t us)
{
    nanosleep(&(struct timespec){(time_t)(us / 1000000), (long)(us % 1000000) * 1000}, NULL);
}

/* ---- making the cluster ---- */

static bool start_services(struct site *s)
{
    char program[4096];
    if (scenario_services(s->scenario) == 0)
        return true;
    if (!process_sibling("assent-service", program, sizeof program)) {
        fprintf(stderr, "assent-chaos: the services workload needs assent-service next to this "
                        "program; install that package, or run 'make deps-services services'\n");
        return false;
    }
    s->services = services_start(s->scenario->seed);
    return s->services != NULL;
}

static bool log_service_calls(const struct site *s)
{
    char path[4200];
    if (s->services == NULL)
        return true;
    snprintf(path, sizeof path, "%s/services.log", s->dir);
    FILE *log = fopen(path, "we");
    if (log == NULL)
        fprintf(stderr, "assent-chaos: %s: %s\n", path, strerror(errno));
    ledger_log_to(services_ledger(s->services), log);
    return log != NULL;
}

/* `assent init` gives each database the same number of standbys, and each of them a port. */
static bool reserve_ports(struct site *s)
{
    const struct scenario *c = s->scenario;
    const int nodes =
        scenario_first_nodes(c) + PLAN_NEWCOMERS_MAX + c->servers * SCENARIO_STANDBYS_MAX;
    if (!ports_reserve(&s->ports, nodes + (c->servers > 0 ? DEPLOYMENT_PORTS : 0))) {
        fprintf(stderr, "assent-chaos: there are not enough free ports for the nodes\n");
        return false;
    }
    return c->servers == 0 || deployment_open(s, s->ports.first + nodes);
}

/* Keys, databases and a first cluster file, by the command that users have for it. */
static bool init_cluster(struct site *s)
{
    const struct scenario *c = s->scenario;
    char program[4096], names[SCENARIO_DATACENTERS_MAX * (NAME_BYTES_MAX + 1) + 1] = "";
    struct words argv = {0};
    size_t len = 0;
    if (!process_sibling("assent", program, sizeof program)) {
        fprintf(stderr, "assent-chaos: assent is not beside this program; build it with 'make', or "
                        "install both in the same directory\n");
        return false;
    }
    for (int i = 0; i < c->datacenters; i++)
        len += (size_t)snprintf(names + len, sizeof names - len, "%s%s", i == 0 ? "" : ",",
                                c->datacenter[i]);
    words_add(&argv, "%s", program);
    words_add(&argv, "init");
    words_add(&argv, "%s", s->dir);
    words_add(&argv, "--datacenters=%s", names);
    words_add(&argv, "--coordinators=%d", c->coordinators);
    words_add(&argv, "--participants-per-dc=%d", c->participants);
    words_add(&argv, "--base-port=%d", s->ports.first);
    for (int i = 0; s->services != NULL && i < RESERVATION_SERVICES; i++)
        words_add(&argv, "--service=%s=http://127.0.0.1:%d/", reservation_service_name(i),
                  services_port(s->services, i));
    for (int i = 0; i < c->databases; i++)
        words_add(&argv, "--database=%s", c->database[i]);
    if (s->deployment != NULL)
        deployment_add_options(s->deployment, &argv);
    const bool good = process_run(argv.word) == 0;
    words_free(&argv);
    return good;
}

/* Who holds "all/" in a datacenter: where nodes are lost for good, one that holds nothing alone. */
static node_id keeper(const struct cluster *c, const struct scenario *s, int dc)
{
    node_id found = 0;
    for (int i = 0; i < c->nodes; i++)
        if (cluster_holds_keys(&c->node[i]) && c->node[i].datacenter == dc &&
            (found == 0 || scenario_changes(s)))
            found = c->node[i].id;
    return found;
}

/* Gives the prefix `writes: majority` if the scenario asks for it. Its first replica is the
 * preferred primary, and each of the following datacenters has a standby. */
static void choose_writes(const struct cluster *c, const struct scenario *s, const char *prefix,
                          struct placement *p)
{
    p->majority = scenario_is_majority(s, prefix);
    if (!p->majority)
        return;
    int first = cluster_node(c, p->replica[0])->datacenter;
    for (p->replicas = 1; p->replicas < c->datacenters; p->replicas++)
        p->replica[p->replicas] = keeper(c, s, (first + p->replicas) % c->datacenters);
    memcpy(p->ranked, p->replica, sizeof p->ranked);
}

static bool is_restored(const struct scenario *s, const struct cluster_node *node)
{
    for (int i = 0; i < s->faults; i++)
        if (s->fault[i].kind == FAULT_SNAPSHOT_RESTORE &&
            strcmp(s->fault[i].target, node->name) == 0)
            return true;
    return false;
}

/* Only an application's gateways write receipts. */
static bool has_majority_receipts(const struct scenario *s)
{
    return scenario_has_application(s) && s->datacenters >= MAJORITY_MIN;
}

static bool may_have_primaries(const struct scenario *s)
{
    return s->placements > 0 || has_majority_receipts(s);
}

/* Adds "all/", on one participant of every datacenter, and "p/<name>/" on each. `text` keeps the
 * prefixes. Where nodes are lost for good two always have all: if a second one falls silent, too,
 * it is waited for. */
static void add_placements(struct cluster *c, const struct scenario *s,
                           char (*text)[SCENARIO_PREFIX_BYTES])
{
    struct placement all = {.prefix = bytes_of_text("all/"), .least = scenario_changes(s) ? 2 : 1};
    int n = 0;
    for (int i = 0; i < c->nodes; i++) {
        snprintf(text[i], sizeof text[i], "p/%s/", c->node[i].name);
        if (!cluster_holds_keys(&c->node[i]))
            continue;
        struct placement *own = &c->placement[c->placements++];
        *own = (struct placement){
            .prefix = bytes_of_text(text[i]), .replicas = 1, .replica = {c->node[i].id}};
        choose_writes(c, s, text[i], own);
    }
    all.merge = s->keeping == KEEPING_MASTERS;
    for (int dc = 0; dc < c->datacenters; dc++) {
        bool holds = dc == 0 || s->keeping == KEEPING_ALL || all.merge;
        if (holds)
            all.replica[all.replicas++] = keeper(c, s, dc);
        else if (s->keeping == KEEPING_FOLLOWERS)
            all.follower[all.followers++] = keeper(c, s, dc);
    }
    for (int i = 0; i < c->placements; i++) {
        if (bytes_equal(c->placement[i].prefix, bytes_of_text("_txn/")) &&
            !has_majority_receipts(s))
            continue;
        /* A node that will be restored gives up the unused prefix that `assent init` gave it. */
        if (c->placement[i].replicas == 1 &&
            is_restored(s, cluster_node(c, c->placement[i].replica[0])))
            continue;
        bool alone = false;
        for (int k = 0; k < all.replicas; k++)
            alone |= c->placement[i].replicas == 1 && c->placement[i].replica[0] == all.replica[k];
        if (!alone || !scenario_changes(s))
            c->placement[n++] = c->placement[i];
    }
    choose_writes(c, s, "all/", &all);
    c->placement[n++] = all;
    c->placements = n;
}

/* Behind the others. Its key is yet to be made, and only has to be one. */
static void add_newcomer(const struct site *s, struct cluster *c, int datacenter)
{
    const struct cluster_node last = c->node[c->nodes - 1];
    struct cluster_node *node = &c->node[c->nodes++];
    int number = 1;
    for (int i = 0; i < c->nodes - 1; i++)
        number += cluster_holds_keys(&c->node[i]) && c->node[i].datacenter == datacenter;
    *node = (struct cluster_node){.id = last.id + 1,
                                  .role = ROLE_PARTICIPANT,
                                  .datacenter = datacenter,
                                  .port = last.port + 1,
                                  .keys = 1};
    snprintf(node->name, sizeof node->name, "%.*s-p%hu", DATACENTER_BYTES_MAX,
             s->scenario->datacenter[datacenter], (uint16_t)number);
    snprintf(node->host, sizeof node->host, "%s", last.host);
    memset(node->key[0], 0xff, sizeof node->key[0]);
    memcpy(node->key[0], &node->id, sizeof node->id);
}

static void add_newcomers(const struct site *s, struct cluster *c)
{
    for (int i = 0; i < s->plan.n; i++)
        if (fault_brings_node(s->plan.fault[i].kind))
            add_newcomer(s, c, s->plan.fault[i].datacenter);
    for (int dc = 0; dc < c->datacenters; dc++)
        if ((s->scenario->spares >> dc & 1) != 0)
            add_newcomer(s, c, dc);
}

/* What `assent init` made, with the scenario's times and placements, and the nodes to come. */
static bool settle_cluster(struct site *s)
{
    char path[4200], why[512], text[SITE_NODES_MAX][SCENARIO_PREFIX_BYTES];
    struct writer whole = {0};
    snprintf(path, sizeof path, "%s/cluster.yaml", s->dir);
    struct cluster *made = cluster_load(path, why, sizeof why);
    if (made != NULL) {
        struct cluster c = *made;
        c.in_doubt_timeout_ms = s->scenario->in_doubt_ms;
        c.retention_ms = s->scenario->retention_ms;
        c.txid_skew_ms = s->scenario->txid_skew_ms;
        c.lease_ms = s->scenario->lease_ms;
        c.node = xcalloc((size_t)c.nodes + PLAN_NEWCOMERS_MAX, sizeof *c.node);
        memcpy(c.node, made->node, (size_t)c.nodes * sizeof *c.node);
        if (s->deployment != NULL)
            deployment_place_participants(s->deployment, &c);
        for (int i = 0; i < c.nodes; i++)
            if (c.node[i].database.dialect == SQL_SERVICE)
                c.node[i].database.call_timeout_ms = LEDGER_CALL_TIMEOUT_MS;
        c.placement = xcalloc((size_t)(c.placements + c.nodes + 1), sizeof *c.placement);
        memcpy(c.placement, made->placement, (size_t)c.placements * sizeof *c.placement);
        add_placements(&c, s->scenario, text);
        s->first = c.nodes;
        s->plan = plan_make(s->scenario, &c, s->scenario->seed);
        add_newcomers(s, &c);
        cluster_text(&c, &whole);
        s->cluster = cluster_parse((char *)whole.data, whole.len, path, why, sizeof why);
        free(c.node);
        free(c.placement);
        cluster_free(made);
        writer_free(&whole);
    }
    if (s->cluster == NULL)
        fprintf(stderr, "assent-chaos: %s\n", why);
    return s->cluster != NULL;
}

/* And the cluster file, which has them. */
static bool open_links(struct site *s)
{
    char path[4200], why[512];
    struct cluster first = *s->cluster;
    struct writer text = {0};
    if (s->deployment != NULL)
        deployment_open_links(s->deployment, why, sizeof why);
    else
        s->wan = wan_open(s->cluster, NULL, s->scenario->rtt_ms, why, sizeof why);
    if (s->wan == NULL) {
        fprintf(stderr, "assent-chaos: %s: %s\n", s->dir, why);
        return false;
    }
    struct link_change jitter = {
        .kind = LINK_JITTER, .ways = LINK_BOTH, .value = s->scenario->jitter_us};
    wan_change(s->wan, WAN_ANY, WAN_ANY, &jitter);
    snprintf(path, sizeof path, "%s/cluster.yaml", s->dir);
    first.nodes = s->first;
    wan_text(s->wan, &first, &text);
    bool good = file_replace(path, writer_view(&text));
    writer_free(&text);
    if (!good)
        fprintf(stderr, "assent-chaos: %s: %s\n", path, strerror(errno));
    return good;
}

/* ---- nodes ---- */

static bool open_clock(struct site *s, int node)
{
    static const uint8_t true_time[sizeof(int64_t)];
    struct process *p = &s->process[node];
    char path[4200];
    snprintf(path, sizeof path, "%s/%s.clock", s->dir, p->name);
    snprintf(p->clock_file, sizeof p->clock_file, "%.4000s", path);
    if (file_create(p->clock_file, 0644, bytes_of(true_time, sizeof true_time))) {
        int fd = open(p->clock_file, O_RDWR | O_CLOEXEC);
        void *map = mmap(NULL, sizeof(int64_t), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        if (fd >= 0)
            close(fd);
        if (map != MAP_FAILED) {
            s->clock[node] = map;
            return true;
        }
    }
    fprintf(stderr, "assent-chaos: %s: %s\n", p->clock_file, strerror(errno));
    return false;
}

static bool open_disk(struct site *s, int node)
{
    bool needed = false;
    for (int i = 0; i < s->plan.n; i++)
        needed |=
            s->plan.fault[i].kind == FAULT_SLOW_DISK || s->plan.fault[i].kind == FAULT_DISK_HANG;
    if (needed)
        s->disk[node] = disk_attach(&s->process[node], s->dir);
    return !needed || s->disk[node] != NULL;
}

static bool start_nodes(struct site *s)
{
    for (int i = 0; i < s->cluster->nodes; i++) {
        const struct cluster_node *node = &s->cluster->node[i];
        struct process *p = &s->process[s->nodes++];
        snprintf(p->name, sizeof p->name, "%s", node->name);
        p->role = node->role;
        snprintf(p->cluster_file, sizeof p->cluster_file, "%.3000s/cluster.yaml", s->dir);
        snprintf(p->data_dir, sizeof p->data_dir, "%.3000s/%s", s->dir, node->name);
        s->presence[i] = i < s->first ? NODE_HERE : NODE_LATER;
        if (!open_clock(s, i) || !open_disk(s, i))
            return false;
    }
    if (s->deployment != NULL && !deployment_prepare_participants(s->deployment))
        return false;
    for (int i = 0; i < s->first; i++)
        if (!process_start(&s->process[i]))
            return false;
    return s->deployment == NULL || deployment_start_gateways(s->deployment);
}

struct site *site_open(const struct scenario *scenario, const char *dir)
{
    struct site *s = xcalloc(1, sizeof *s);
    s->scenario = scenario;
    snprintf(s->dir, sizeof s->dir, "%s", dir);
    if (start_services(s) && reserve_ports(s) && init_cluster(s) && log_service_calls(s) &&
        settle_cluster(s) && open_links(s) && start_nodes(s))
        return s;
    site_stop(s);
    site_free(s);
    return NULL;
}

int site_node(const struct site *s, const char *name)
{
    for (int i = 0; i < s->nodes; i++)
        if (strcmp(s->process[i].name, name) == 0)
            return i;
    return -1;
}

bool site_runs(const struct site *s, int member)
{
    return member < SITE_NODES_MAX ? member < s->nodes : s->process[member].program != NULL;
}

int site_datacenter(const struct site *s, int member)
{
    return member < SITE_NODES_MAX ? s->cluster->node[member].datacenter
                                   : member_datacenter(s->scenario, member);
}

int site_end(const struct site *s, int member)
{
    if (member < SITE_NODES_MAX)
        return member;
    if (member < MEMBER_APP(0))
        return s->cluster->nodes + site_datacenter(s, member);
    int end = s->cluster->nodes + s->cluster->datacenters;
    for (int earlier = MEMBER_APP(0); earlier < member; earlier++)
        end += member_exists(s->scenario, earlier);
    return end;
}

int site_owner(const struct site *s, assent *observer, int database)
{
    if (!admin_learn_map(observer, OWNER_MS))
        return -1;
    const struct view *view = admin_view(observer);
    const struct cluster_node *node =
        cluster_node_named(view->cluster, s->scenario->server[database].name);
    if (node != NULL)
        node = cluster_node(view->cluster, map_owner(view->map, node->id));
    return node == NULL ? -1 : site_node(s, node->name);
}

/* A database server survives its datacenter, because no verdict is possible without its tables. */
static bool datacenter_is_lost(const struct site *s, int member)
{
    return member < MEMBER_SERVER(0) && (s->lost >> site_datacenter(s, member) & 1) != 0;
}

bool site_has(const struct site *s, int node)
{
    return s->presence[node] == NODE_HERE && !datacenter_is_lost(s, node);
}

bool site_may_start(const struct site *s, int node)
{
    return s->presence[node] <= NODE_LEAVING && !datacenter_is_lost(s, node);
}

int site_newcomer(const struct site *s, int datacenter)
{
    for (int i = s->first; i < s->nodes; i++)
        if (s->cluster->node[i].datacenter == datacenter && s->presence[i] == NODE_LATER)
            return i;
    return -1;
}

int site_participant(const struct site *s, int datacenter, int i)
{
    for (int node = 0; node < s->first; node++)
        if (s->cluster->node[node].role == ROLE_PARTICIPANT &&
            s->cluster->node[node].datacenter == datacenter && i-- == 0)
            return node;
    return -1;
}

void site_set_clock(struct site *s, int node, int64_t ahead_us)
{
    atomic_store(s->clock[node], ahead_us);
}

bool site_stop(struct site *s)
{
    if (s == NULL)
        return true;
    bool clean = s->deployment == NULL || deployment_stop_gateways(s->deployment);
    clean = process_stop_all(s->process, s->nodes) && clean && !s->ended_badly;
    wan_close(s->wan);
    s->wan = NULL;
    return clean;
}

void site_free(struct site *s)
{
    if (s == NULL)
        return;
    for (int i = 0; i < s->nodes; i++)
        if (s->clock[i] != NULL)
            munmap((void *)(uintptr_t)s->clock[i], sizeof(int64_t));
    for (int i = 0; i < s->nodes; i++)
        disk_unmap(s->disk[i]);
    deployment_free(s->deployment);
    services_free(s->services);
    cluster_free(s->cluster);
    plan_free(&s->plan);
    ports_release(&s->ports);
    free(s);
}

/* ---- clients and looking ---- */

static assent *open_client(const struct site *s, const char *datacenter, uv_loop_t *loop)
{
    char file[4300], key[4300];
    assent *db = NULL;
    snprintf(file, sizeof file, "%s/cluster.yaml", s->dir);
    snprintf(key, sizeof key, "%s/app.key", s->dir);
    assent_options options = {.cluster_file = file,
                              .client = "app",
                              .key_file = key,
                              .datacenter = datacenter,
                              .timeout_ms = CLIENT_MS};
    if ((loop == NULL ? assent_open(&db, &options) : assent_open_uv(&db, loop, &options)) ==
        ASSENT_OK)
        return db;
    fprintf(stderr, "assent-chaos: %s\n", assent_error());
    return NULL;
}

assent *site_client(const struct site *s, int datacenter)
{
    return open_client(s, s->scenario->datacenter[datacenter], NULL);
}

assent *site_client_uv(const struct site *s, int datacenter, uv_loop_t *loop)
{
    return open_client(s, s->scenario->datacenter[datacenter], loop);
}

assent *site_observer(const struct site *s)
{
    return open_client(s, NULL, NULL);
}

assent *site_observer_uv(const struct site *s, uv_loop_t *loop)
{
    return open_client(s, NULL, loop);
}

void site_look(const struct site *s, assent *observer, uint32_t timeout_ms, struct site_look *out)
{
    struct cluster_state *state = cluster_state_ask(observer, timeout_ms);
    *out = (struct site_look){.away = -1};
    EACH_NODE (n, state) {
        const uint64_t in_doubt = n->in_doubt, oldest = n->in_doubt_oldest_ms;
        int node = site_node(s, n->name), away = n->has.replicas_away ? (int)n->replicas_away : -1;
        out->answering += n->reachable;
        out->down +=
            node >= 0 && !n->reachable && !s->process[node].running && !datacenter_is_lost(s, node);
        out->copied_bytes += n->copied_bytes;
        out->kept += (int)(n->kept + n->uncopied);
        if (away > out->away)
            out->away = away;
        if (node < 0 || in_doubt == 0)
            continue;
        uint32_t *oldest_ms = &out->oldest_ms[s->cluster->node[node].datacenter];
        out->in_doubt += (int)in_doubt;
        if (oldest > *oldest_ms)
            *oldest_ms = oldest < UINT32_MAX ? (uint32_t)oldest : UINT32_MAX;
    }
    cluster_state_free(state);
}

/* How many others a node is connected to when all is well, and the observer. */
static int connections_of(const struct site *s, int node)
{
    int n = 1;
    for (int i = 0; i < s->nodes; i++)
        if (i != node && site_has(s, i) &&
            (s->process[i].role == ROLE_COORDINATOR || s->process[node].role == ROLE_COORDINATOR))
            n++;
    return n;
}

static bool all_ready(const struct site *s, assent *observer)
{
    struct cluster_state *state = cluster_state_ask(observer, LOOK_MS);
    bool good = true;
    EACH_NODE (n, state) {
        int node = site_node(s, n->name);
        if (node < 0 || !site_has(s, node))
            continue;
        if (!n->reachable || (int)n->connections < connections_of(s, node) || n->disk_full > 0 ||
            n->unleased.n > 0)
            good = false;
        if (participant_database(s->scenario, n->name) >= 0)
            good &= n->database_owner > 0 ? n->database_up > 0 : n->standby_ready > 0;
    }
    cluster_state_free(state);
    for (int gateway = MEMBER_GATEWAY(0); gateway < MEMBER_APP(0) && good; gateway++)
        good = !site_runs(s, gateway) || !site_has(s, gateway) ||
               deployment_gateway_is_ready(s->deployment, site_datacenter(s, gateway));
    return good;
}

bool site_learn_primaries(const struct site *s, assent *observer)
{
    return !may_have_primaries(s->scenario) || admin_learn_map(observer, LOOK_MS);
}

/* A majority prefix starts as one that is written at all replicas, until a map converts it. */
static bool modes_are_reached(const struct site *s, assent *observer)
{
    if (!may_have_primaries(s->scenario))
        return true;
    if (!site_learn_primaries(s, observer))
        return false;
    const struct map *map = admin_view(observer)->map;
    for (int i = 0; i < map->placements; i++)
        if (!map_mode_is_reached(&map->placement[i]))
            return false;
    return true;
}

/* A node that has ended will not become ready. */
static bool all_run(struct site *s)
{
    for (int i = 0; i < s->nodes; i++) {
        if (!site_has(s, i) || process_alive(&s->process[i]))
            continue;
        fprintf(stderr, "assent-chaos: %s has exited; see %s/log\n", s->process[i].name,
                s->process[i].data_dir);
        return false;
    }
    return true;
}

bool site_wait_ready(struct site *s, uint64_t bound_us)
{
    uint64_t end_us = chaos_now_us() + bound_us;
    assent *observer = site_observer(s);
    bool good = false;
    while (observer != NULL && !(good = all_ready(s, observer) && modes_are_reached(s, observer)) &&
           all_run(s) && !chaos_is_interrupted() && chaos_now_us() < end_us)
        chaos_sleep_us(LOOK_AGAIN_US);
    assent_close(observer);
    return good;
}
