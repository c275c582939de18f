#include "tests/sim/chosen.h"

#include <stdlib.h>
#include <string.h>

#include "lib/cluster/files.h"

#define IDS_MAX 24 /* node ids of a simulated cluster are small */

struct step {
    struct map *map;
    const struct cluster *file; /* in force by it */
};

/* The greatest ceilings that a coordinator has granted. */
struct granted {
    uint8_t key[NOISE_KEY_BYTES]; /* another one may take its id */
    uint64_t start;
    hlc_ts ever, before_start;
};

struct chosen {
    struct sim *sim;
    const struct net *net;
    struct step *step; /* by the map's number; a map of NULL: not known */
    uint32_t steps;    /* the greatest number, and one more */
    struct cluster_files files;
    uint32_t durable[IDS_MAX]; /* the newest map that a node has durably */
    uint32_t said[IDS_MAX];    /* and the one by which a participant says that it works */
    struct granted granted[IDS_MAX];
    uint32_t restored[IDS_MAX]; /* the newest map when its disk was restored, or 0 */
    struct chosen_stats stats;
};

struct chosen *chosen_new(const struct net *net, const struct cluster *cluster)
{
    struct chosen *c = xcalloc(1, sizeof *c);
    c->sim = net->sim;
    c->net = net;
    c->steps = cluster->epoch + 1;
    c->step = xcalloc(c->steps, sizeof *c->step);
    c->step[cluster->epoch] = (struct step){cluster_map(cluster), cluster};
    for (int i = 0; i < IDS_MAX; i++)
        c->durable[i] = cluster->epoch;
    return c;
}

void chosen_free(struct chosen *c)
{
    for (uint32_t i = 0; i < c->steps; i++)
        map_free(c->step[i].map);
    free(c->step);
    cluster_files_free(&c->files);
    free(c);
}

void chosen_restored(struct chosen *c, node_id node, uint32_t map)
{
    c->durable[node] = map;
    c->restored[node] = c->steps - 1;
    c->granted[node] = (struct granted){0};
}

const struct map *chosen_newest(const struct chosen *c)
{
    return c->step[c->steps - 1].map;
}

const struct cluster *chosen_file(const struct chosen *c)
{
    return c->step[c->steps - 1].file;
}

const struct map *chosen_map(const struct chosen *c, uint32_t number)
{
    return number < c->steps ? c->step[number].map : NULL;
}

const struct cluster *chosen_file_of(const struct chosen *c, uint32_t number)
{
    return c->step[number].file;
}

uint32_t chosen_held(const struct chosen *c, node_id node)
{
    return c->durable[node];
}

bool chosen_alone(const struct chosen *c)
{
    for (uint32_t i = 0; i < c->steps; i++)
        if (c->step[i].file != NULL && c->step[i].file->coordinators == 1)
            return true;
    return false;
}

uint32_t chosen_set(const struct chosen *c, node_id node, uint32_t epoch, int *f)
{
    uint32_t own = c->durable[node];
    const struct step *step = &c->step[epoch > own && epoch < c->steps ? epoch : own];
    *f = (step->file->coordinators - 1) / 2;
    return step->map->set.at;
}

bool chosen_has_set(const struct chosen *c, node_id node, uint32_t epoch)
{
    const struct map *map = chosen_map(c, epoch);
    return map == NULL || map->set.at <= c->durable[node];
}

struct chosen_stats chosen_stats(const struct chosen *c)
{
    return c->stats;
}

/* ---- one after the other ---- */

static void count_majority(struct chosen *c, const struct map *before, const struct map *map)
{
    for (int i = 0; i < map->placements; i++) {
        const struct map_majority *was = &before->placement[i].majority;
        const struct map_majority *is = &map->placement[i].majority;
        if (was->active != is->active)
            c->stats.conversions++;
        else if (was->term != is->term)
            c->stats.takeovers++;
        else if (was->changed != is->changed)
            c->stats.members++;
    }
}

static bool keep_a_full_one(const struct map_placement *before, const struct map_placement *now)
{
    if (before->majority.active && now->majority.active &&
        before->majority.term != now->majority.term)
        return true; /* The successor collects what it lacks. */
    for (int i = 0; i < before->replicas; i++)
        for (int k = 0; k < now->replicas; k++)
            if (before->replica[i].node == now->replica[k].node &&
                replica_goes_on(&before->replica[i], &now->replica[k]))
                return true;
    return false;
}

/* The keys of a prefix may have been under others by the file before: under the one that covers it,
 * and under longer ones that are there no more. */
static void check_kept(struct chosen *c, const struct step *before, const struct step *now)
{
    for (int i = 0; i < before->file->placements; i++) {
        const struct placement *was = &before->file->placement[i];
        for (int k = 0; k < now->file->placements; k++) {
            const struct placement *is = &now->file->placement[k];
            bool go_there = cluster_place(before->file, is->prefix) == was ||
                            cluster_place(now->file, was->prefix) == is;
            if (go_there && !keep_a_full_one(&before->map->placement[i], &now->map->placement[k]))
                sim_fail(c->sim, "map", "map %u: no replica of %.*s was full before",
                         now->map->number, (int)is->prefix.len, (const char *)is->prefix.data);
        }
    }
}

/* Who leaves, and is there, waits until the others are full, and goes when it knows. This and the
 * next check are about replica k of placement i. */
static void check_leaving(struct chosen *c, const struct map *before, const struct map *map, int i,
                          int k)
{
    const struct map_placement *p = &before->placement[i];
    enum replica_state was = p->replica[k].state, is = map->placement[i].replica[k].state;
    node_id node = p->replica[k].node;
    const char *name = net_end_of(c->net, node)->name;
    if (was == REPLICA_FULL && is == REPLICA_LEAVING && map_awaits(p))
        sim_fail(c->sim, "map", "map %u: %s leaves before the others are full", map->number, name);
    bool knows = was == REPLICA_LEAVING && c->said[node] >= before->number;
    if ((was == REPLICA_FULL || was == REPLICA_LEAVING) && is == REPLICA_OUT &&
        map->cause == MAP_LEFT && !knows)
        sim_fail(c->sim, "map", "map %u: %s is taken out before it knows that it leaves",
                 map->number, name);
}

/* The replica was full, and is no longer. */
static void check_demoted(struct chosen *c, const struct map *before, const struct step *now, int i,
                          int k)
{
    const struct map *map = now->map;
    const struct map_replica *r = &map->placement[i].replica[k];
    const struct net_end *end = net_end_of(c->net, r->node);
    const bool has_lease = machine_status(end->arg, "has_lease") == 1;
    /* What a master has committed nobody else may have. */
    if (now->file->placement[i].merge && !r->going && c->restored[r->node] == 0)
        sim_fail(c->sim, "map", "map %u drops the master %s", map->number, end->name);
    /* V5. A stale read shows it only if somebody reads there at that moment. */
    if (r->state == REPLICA_OUT && has_lease)
        sim_fail(c->sim, "lease", "map %u drops %s, which has a lease", map->number, end->name);
    /* A replica that becomes a standby is fenced. It has no lease, or has stored the pause. */
    if (r->member && map->closed_at[r->node] != map->number)
        sim_fail(c->sim, "T1", "map %u makes %s a standby without fencing it", map->number,
                 end->name);
    if (r->member && has_lease &&
        (!before->placement[i].majority.paused || c->durable[r->node] < before->number))
        sim_fail(c->sim, "lease", "map %u makes %s a standby, which may still serve", map->number,
                 end->name);
}

static void check_replicas(struct chosen *c, const struct map *before, const struct step *now)
{
    for (int i = 0; i < before->placements; i++)
        for (int k = 0; k < before->placement[i].replicas; k++) {
            const bool was_full = before->placement[i].replica[k].state == REPLICA_FULL;
            const bool is_full = now->map->placement[i].replica[k].state == REPLICA_FULL;
            c->stats.dropped += was_full && !is_full;
            c->stats.returned += !was_full && is_full;
            check_leaving(c, before, now->map, i, k);
            if (was_full && !is_full)
                check_demoted(c, before, now, i, k);
        }
}

/* One line for each prefix that is not held as the file says, or of which something changes. */
static void say(struct chosen *c, const struct step *before, const struct step *now)
{
    int64_t wall_ms = (int64_t)(MACHINE_WALL_START_MS + c->sim->now_us / 1000);
    sim_say(c->sim, "map %u, with the file of map %u, above %lld ms from here", now->map->number,
            now->map->described, (long long)hlc_to_ms(now->map->ceiling) - wall_ms);
    for (int i = 0; i < now->map->placements; i++) {
        const struct map_placement *p = &now->map->placement[i];
        const struct bytes prefix = now->file->placement[i].prefix;
        char text[SIM_LINE_BYTES - 64] = "";
        size_t at = 0;
        bool same = now->file == before->file &&
                    memcmp(p, &before->map->placement[i], sizeof *p) == 0 && !map_awaits(p);
        for (int k = 0; k < p->replicas && at < sizeof text - 32; k++)
            at += (size_t)snprintf(text + at, sizeof text - at, " %s %s%s%s",
                                   net_end_of(c->net, p->replica[k].node)->name,
                                   p->replica[k].member ? "member " : "",
                                   replica_state_name(p->replica[k].state),
                                   p->replica[k].going     ? ", to leave;"
                                   : p->replica[k].follows ? ", to follow;"
                                                           : ";");
        if (!same)
            sim_say(c->sim, "    %.*s%s%s", (int)prefix.len, (const char *)prefix.data, text,
                    p->majority.paused ? " paused" : "");
    }
}

static void follow(struct chosen *c, struct map *map)
{
    char why[512] = "";
    const struct step *before = &c->step[map->number - 1];
    struct step *now = &c->step[map->number];
    *now = (struct step){map, before->file};
    if (before->map == NULL) {
        sim_fail(c->sim, "map", "map %u is chosen, and nobody has the one before", map->number);
        return;
    }
    if (map->described == map->number)
        now->file = cluster_files_take(&c->files, blob_bytes(map->text), why, sizeof why);
    if (now->file == NULL) {
        sim_fail(c->sim, "map", "the file of map %u cannot be used: %s", map->number, why);
        return;
    }
    c->stats.maps++;
    c->stats.listed += map->listed;
    c->stats.sets += map->set.at == map->number;
    say(c, before, now);
    check_kept(c, before, now);
    if (map->described != before->map->described)
        return;
    check_replicas(c, before->map, now);
    count_majority(c, before->map, map);
}

/* ---- what is heard ---- */

const struct map *chosen_durable(struct chosen *c, const struct machine *m,
                                 const struct record *record)
{
    struct map *map = map_decode(blob_bytes(record->body));
    uint32_t number = map == NULL ? 0 : map->number;
    if (number > c->durable[m->self->id])
        c->durable[m->self->id] = number;
    if (map == NULL || !machine_is_coordinator(m)) {
        map_free(map);
        return NULL;
    }
    if (number >= c->steps) {
        c->step = xrealloc(c->step, (number + 1) * sizeof *c->step);
        while (c->steps <= number)
            c->step[c->steps++] = (struct step){0};
    }
    if (c->step[number].map == NULL) {
        follow(c, map);
        return map;
    }
    struct blob *was = map_encode(c->step[number].map, true);
    if (!bytes_equal(blob_bytes(was), blob_bytes(record->body)))
        sim_fail(c->sim, "map", "%s has another map %u", m->self->name, number);
    blob_unref(was);
    map_free(map);
    return NULL;
}

void chosen_used(struct chosen *c, const struct machine *m, uint32_t number)
{
    if (number > c->durable[m->self->id])
        sim_fail(c->sim, "durable", "%s goes by map %u, which is not durable there", m->self->name,
                 number);
}

/* A promise covers all that was granted, whatever restarts came between. */
static void check_ceiling(struct chosen *c, const struct machine *m, const struct msg *msg)
{
    struct granted *g = &c->granted[m->self->id];
    struct map_promise p;
    if (g->start != m->starts) {
        bool same = memcmp(g->key, m->self->key[0], sizeof g->key) == 0;
        g->before_start = g->ever = same ? g->ever : 0;
        g->start = m->starts;
        memcpy(g->key, m->self->key[0], sizeof g->key);
    }
    hlc_ts ceiling = msg->type == MSG_LEASE         ? msg->lease.ceiling
                     : msg->type == MSG_ROLL_LEASES ? msg->roll.lease.ceiling
                                                    : 0;
    if (ceiling > g->ever)
        g->ever = ceiling;
    if (msg->type != MSG_MAP_PROMISE || !map_promise_decode(blob_bytes(msg->map.body), &p))
        return;
    if (!p.refused && p.ceiling < g->before_start)
        sim_fail(c->sim, "ceiling", "%s promises map %u below a ceiling that it has granted",
                 m->self->name, p.number);
    map_promise_free(&p);
}

/* A request from before a restart can still arrive, so the newest map ever named counts. */
static void check_said(struct chosen *c, const struct cluster_node *node, uint32_t number)
{
    const struct map *map = chosen_map(c, number);
    if (number > c->said[node->id])
        c->said[node->id] = number;
    for (int i = 0; map != NULL && c->durable[node->id] < number && i < map->placements; i++) {
        const struct map_replica *r = map_replica(map, i, node->id);
        if (r != NULL && r->state == REPLICA_LEAVING)
            sim_fail(c->sim, "map", "%s confirms that it leaves before map %u is durable there",
                     node->name, number);
        if (r != NULL && r->state == REPLICA_FULL && map->placement[i].majority.paused)
            sim_fail(c->sim, "map", "%s confirms a pause before map %u is durable there",
                     node->name, number);
    }
}

/* R7. */
static void check_readmitted(struct chosen *c, const struct machine *m, enum msg_type type)
{
    const bool counts = type == MSG_ACCEPTED || type == MSG_PROMISE || type == MSG_MAP_PROMISE ||
                        type == MSG_MAP_ACCEPTED || type == MSG_LEASE;
    if (!counts || c->restored[m->self->id] == 0)
        return;
    const struct map_born *born = map_born(chosen_newest(c), m->self->id);
    if (born == NULL || born->at <= c->restored[m->self->id])
        sim_fail(c->sim, "R7", "%s sends %s before a map has readmitted it", m->self->name,
                 msg_name(type));
}

void chosen_sent(struct chosen *c, const struct machine *m, const struct msg *msg)
{
    bool map = msg->type == MSG_MAP_CHOSEN || msg->type == MSG_MAP_DELTA;
    struct reader r = reader_of(map ? blob_bytes(msg->map.body) : (struct bytes){0});
    if (map)
        chosen_used(c, m, reader_u32(&r));
    check_ceiling(c, m, msg);
    check_readmitted(c, m, msg->type);
    if (msg->type == MSG_LEASE_ASK)
        check_said(c, m->self, msg->lease_ask.map);
}

void chosen_ordered(struct chosen *c, uint32_t number, const struct blob *text)
{
    const struct map *map = chosen_map(c, number);
    if (map == NULL || !bytes_equal(blob_bytes(map->text), blob_bytes(text)))
        sim_fail(c->sim, "order", "map %u has another cluster file than the one that was ordered",
                 number);
}
