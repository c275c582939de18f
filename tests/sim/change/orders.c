/* One turn of an admin: asks for the map, looks at it for a while, orders a changed file, waits
 * for the answer. Two may do so at the same time, and the coordinator that was asked may die. */
#include "tests/sim/change/orders.h"

#include <stdlib.h>
#include <string.h>

#include "lib/protocol/doubt.h"
#include "tests/sim/change/targets.h"
#include "tests/sim/rig.h"

#define LOOK_US   1000000u
#define SUCCESSOR 0xcc /* begins its key */
#define STRIKE_US 200000u
#define AMBUSH_US 500u
#define CARE_US   300000u
#define OFF_US    8000000u

struct admin {
    struct client client;
    struct sim_timer turn;   /* begins one */
    struct sim_timer order;  /* the file is made */
    struct sim_timer strike; /* the coordinator that was asked dies */
    struct call *call;       /* under way, or NULL */
};

/* A coordinator that is no part of the cluster at the beginning. */
struct spare {
    struct cluster_node entry;
    bool was_there; /* a file in force had it: its id is never given again */
};

static struct orders {
    struct admin admin[SIM_ADMINS];
    node_id lost; /* a coordinator whose place another one shall take; 0: none */
    uint8_t successors;
    node_id doomed;   /* a master that shall be lost for good; 0: none */
    bool master_lost; /* it is, and the file in force still has that node */
    struct spare spare[SIM_SPARES];
    struct sim_timer care;           /* of the machines of coordinators that come and go */
    uint64_t off_at_us[DRAFT_NODES]; /* by id: when it is switched off; 0: not known yet */
    struct sim_timer ambush; /* Waits until the coordinators are no longer those of `ambush_set`. */
    uint32_t ambush_set;
    uint64_t ambush_until_us;
    struct orders_stats stats;
    struct targets targets;
} orders;

/* ---- the file ---- */

static struct placement *some_placement(struct draft *d)
{
    return &d->placement[sim_below(&rig.sim, (uint64_t)d->file.placements)];
}

static int place_in(const node_id *list, int n, node_id node)
{
    for (int i = 0; i < n; i++)
        if (list[i] == node)
            return i;
    return -1;
}

static bool holds(const struct placement *p, node_id node)
{
    return place_in(p->replica, p->replicas, node) >= 0;
}

static bool follows(const struct placement *p, node_id node)
{
    return place_in(p->follower, p->followers, node) >= 0;
}

/* Nothing if it is not there. */
static void drop(node_id *list, int *n, node_id node)
{
    int at = place_in(list, *n, node);
    if (at >= 0)
        list[at] = list[--*n];
}

static void add_replica(struct draft *d, struct placement *p)
{
    const struct cluster_node *node = &d->file.node[sim_below(&rig.sim, (uint64_t)d->file.nodes)];
    if (node->role != ROLE_PARTICIPANT || holds(p, node->id) || p->replicas == REPLICAS_MAX)
        return;
    p->replica[p->replicas++] = node->id;
    drop(p->follower, &p->followers, node->id);
}

static void remove_replica(struct placement *p)
{
    uint64_t which = sim_below(&rig.sim, (uint64_t)p->replicas);
    if (p->replicas == 1)
        return;
    p->replica[which] = p->replica[--p->replicas];
    if (p->least > p->replicas)
        p->least = p->replicas;
}

/* One more or fewer, or one that was a participant. */
static void change_followers(struct draft *d, struct placement *p)
{
    const struct cluster_node *node = &d->file.node[sim_below(&rig.sim, (uint64_t)d->file.nodes)];
    if (node->role != ROLE_PARTICIPANT)
        return;
    if (follows(p, node->id)) {
        drop(p->follower, &p->followers, node->id);
        return;
    }
    if (holds(p, node->id) && p->replicas == 1)
        return;
    drop(p->replica, &p->replicas, node->id);
    p->least = p->least > p->replicas ? p->replicas : p->least;
    p->follower[p->followers++] = node->id;
}

static bool has_followers(const struct cluster *c)
{
    bool has = false;
    for (int i = 0; i < c->placements; i++)
        has |= c->placement[i].followers > 0;
    return has;
}

static void change_replicas(struct draft *d, struct placement *p)
{
    uint64_t how = sim_below(&rig.sim, 4);
    if (how != 0)
        add_replica(d, p);
    if (how != 1)
        remove_replica(p);
}

/* Of the whole lists, of one half of them, of what is one key or range of the workload, or of
 * nothing. */
static void split_off(struct draft *d, const struct placement *from)
{
    static const char *const parts[] = {"list/", "list/00", "list/001", "account/", "set/", "x"};
    const char *part = parts[sim_below(&rig.sim, sizeof parts / sizeof parts[0])];
    struct placement *p = &d->placement[d->file.placements];
    int len = snprintf(d->prefix, sizeof d->prefix, "%.*s%s", (int)from->prefix.len,
                       (const char *)from->prefix.data, part);
    const struct bytes prefix = bytes_of(d->prefix, (size_t)len);
    for (int i = 0; i < d->file.placements; i++)
        if (bytes_equal(d->placement[i].prefix, prefix))
            return;
    if (from->parent >= 0 || d->file.placements == DRAFT_PREFIXES)
        return;
    *p = *from;
    p->prefix = prefix;
    d->file.placements++;
    if (sim_one_in(&rig.sim, 2))
        change_replicas(d, p);
}

/* If it has other participants than the prefix that covers it, it first gets the same. */
static void take_out(struct draft *d)
{
    struct placement *p = some_placement(d);
    for (int i = 0; p->parent < 0 && i < d->file.placements; i++)
        p = &d->placement[i];
    if (p->parent < 0)
        return;
    struct placement *into = &d->placement[p->parent];
    if (p->followers + into->followers > 0) {
        p->followers = into->followers = 0;
        return;
    }
    bool same = p->replicas == into->replicas &&
                memcmp(p->replica, into->replica, (size_t)p->replicas * sizeof *p->replica) == 0;
    if (!same && !sim_one_in(&rig.sim, 8)) {
        memcpy(p->replica, into->replica, sizeof p->replica);
        p->replicas = into->replicas;
        p->least = into->least;
        return;
    }
    *p = d->placement[--d->file.placements];
}

static void change_client(struct draft *d)
{
    struct cluster_client *last = &d->client[d->file.clients - 1];
    if (strcmp(last->name, "z") == 0) {
        d->file.clients--;
        return;
    }
    last[1] = (struct cluster_client){.name = "z", .keys = 1};
    memset(last[1].key[0], 0xee, sizeof last[1].key[0]);
    d->file.clients++;
}

/* The retention stays at least what the run was planned with. */
static void change_times(struct draft *d, uint32_t retention_ms)
{
    d->file.lease_ms = (uint32_t)sim_between(&rig.sim, LEASE_MS_DEFAULT, 4 * LEASE_MS_DEFAULT);
    d->file.retention_ms = (uint32_t)sim_between(&rig.sim, retention_ms, 2 * retention_ms);
}

/* Keeps the order of preference among the replicas that remain, and puts new ones last. A prefix
 * with too few replicas ceases to be a majority prefix. */
static void rank_replicas(struct placement *p)
{
    node_id ranked[REPLICAS_MAX] = {0};
    int n = 0;
    p->majority &= p->replicas >= MAJORITY_MIN;
    for (int i = 0; i < 2 * REPLICAS_MAX; i++) {
        const node_id node = i < REPLICAS_MAX ? p->ranked[i] : p->replica[i - REPLICAS_MAX];
        if (holds(p, node) && place_in(ranked, n, node) < 0)
            ranked[n++] = node;
    }
    memcpy(p->ranked, ranked, sizeof ranked);
    p->least = p->majority ? 1 : p->least;
}

/* Changes the mode, the preferred primary, or the members. */
static void change_majority(struct draft *d, struct placement *p)
{
    const uint64_t how = sim_below(&rig.sim, 5);
    if (!p->majority || how == 0) {
        p->majority = !p->majority;
    } else if (how == 1) {
        const node_id first = p->ranked[0];
        node_id *other = &p->ranked[sim_between(&rig.sim, 1, (uint64_t)p->replicas - 1)];
        p->ranked[0] = *other;
        *other = first;
    } else {
        for (int i = 0; i < 3; i++)
            add_replica(d, p);
        while (p->replicas > MAJORITY_MIN && !sim_one_in(&rig.sim, 3))
            remove_replica(p);
    }
}

static struct blob *draft_end(struct draft *d)
{
    for (int i = 0; i < d->file.placements; i++)
        rank_replicas(&d->placement[i]);
    return draft_text(d);
}

/* Whether the file gives the lost one's place to its latest successor. */
static bool succeeds(const struct cluster *c)
{
    const struct cluster_node *node = cluster_node(c, orders.lost);
    return node->replaced && node->key[0][0] == SUCCESSOR && node->key[0][1] == orders.successors;
}

static struct blob *file_with_successor(const struct cluster *now)
{
    struct draft *d = draft_of(now);
    struct cluster_node *node = d->node;
    while (node->id != orders.lost)
        node++;
    node->replaced = true;
    node->keys = 1;
    memset(node->key[0], orders.lost, sizeof node->key[0]);
    node->key[0][0] = SUCCESSOR;
    node->key[0][1] = orders.successors;
    return draft_end(d);
}

static struct blob *changed_file(const struct cluster *now)
{
    struct draft *d = draft_of(now);
    struct placement *p = some_placement(d);
    if (rig.config.majority && !sim_one_in(&rig.sim, 3)) {
        change_majority(d, p);
        return draft_end(d);
    }
    if (has_followers(now) && sim_one_in(&rig.sim, 3)) {
        change_followers(d, p);
        return draft_end(d);
    }
    switch (sim_below(&rig.sim, 8)) {
    case 0:
    case 1:
        split_off(d, p);
        break;
    case 2:
    case 3:
        take_out(d);
        break;
    case 4:
        p->least = (int)sim_between(&rig.sim, 1, (uint64_t)p->replicas);
        break;
    case 5:
        change_client(d);
        change_times(d, rig.config.retention_ms);
        break;
    default:
        change_replicas(d, p);
        break;
    }
    return draft_end(d);
}

/* ---- masters that come and go ---- */

static int masters_at(const struct cluster *c)
{
    return (int)(cluster_place(c, bytes_of_text("m/")) - c->placement);
}

/* The first participant that never was one, if there is any. */
static void add_master(struct draft *d, struct placement *p, const struct view *view)
{
    for (int i = 0; i < d->file.nodes; i++)
        if (d->node[i].role == ROLE_PARTICIPANT &&
            map_replica(view->map, masters_at(view->cluster), d->node[i].id) == NULL) {
            p->replica[p->replicas++] = d->node[i].id;
            return;
        }
}

/* Some of the keys have a prefix of their own at times, with the same masters. */
static void place_part(struct draft *d, const struct placement *p, const struct cluster *now,
                       bool toggles)
{
    const struct bytes prefix = bytes_of_text("m/3");
    const struct placement *was = cluster_place(now, prefix);
    bool has = bytes_equal(was->prefix, prefix);
    struct placement *part = &d->placement[has ? was - now->placement : d->file.placements++];
    *part = *p;
    part->prefix = prefix;
    if (has == toggles)
        *part = d->placement[--d->file.placements];
}

/* The one that is lost is replaced, and then taken out of the nodes, as which it is the last. In
 * other runs those that go are there still, and tell the rest. */
static struct blob *file_with_masters(const struct view *view)
{
    struct draft *d = draft_of(view->cluster);
    struct placement *p = &d->placement[masters_at(view->cluster)];
    uint64_t how = sim_below(&rig.sim, 4);
    if (orders.master_lost && !holds(p, orders.doomed)) {
        d->file.nodes--;
    } else if (orders.master_lost) {
        drop(p->replica, &p->replicas, orders.doomed);
        add_master(d, p, view);
    } else if (how == 0) {
        change_client(d);
    } else {
        add_master(d, p, view);
        if (how == 1 && orders.doomed == 0)
            remove_replica(p);
    }
    place_part(d, p, view->cluster, sim_one_in(&rig.sim, 3));
    return draft_end(d);
}

/* Not in the middle of a transaction: nobody could tell what became of that. And not under the
 * first map, which stays until every participant has asked for a lease. */
static void lose_master(void)
{
    const struct machine *m = rig_machine(orders.doomed);
    if (rig_map()->number == 1 || m->absent || rig_is_busy(m))
        return;
    nemesis_remove(orders.doomed);
    orders.master_lost = true;
}

/* ---- coordinators that come and go ---- */

static void take_out_coordinator(struct draft *d)
{
    int at;
    do
        at = (int)sim_below(&rig.sim, (uint64_t)d->file.nodes);
    while (d->node[at].role != ROLE_COORDINATOR);
    d->file.nodes--;
    memmove(&d->node[at], &d->node[at + 1], (size_t)(d->file.nodes - at) * sizeof *d->node);
}

/* All connected coordinators must promise the change, so a disk stalls only once it is chosen. */
static void on_ambush(void *arg)
{
    (void)arg;
    const struct map *map = rig_map();
    if (map->set.at != orders.ambush_set) {
        node_id late = (node_id)sim_between(&rig.sim, 1, (node_id)rig.config.coordinators);
        if (late == map->driver)
            late = (node_id)(late % (node_id)rig.config.coordinators + 1);
        if (late != map->driver)
            nemesis_hold_back(late);
    } else if (rig.sim.now_us < orders.ambush_until_us) {
        rig_after(&orders.ambush, AMBUSH_US, on_ambush, NULL);
    }
}

/* Most changes of the coordinators leave one of them behind. */
static void leave_one_behind(void)
{
    uint64_t how = sim_below(&rig.sim, 4);
    if (how == 0)
        nemesis_keep_away();
    if (how < 2)
        return;
    orders.ambush_set = rig_map()->set.at;
    orders.ambush_until_us = rig.sim.now_us + LOOK_US;
    on_ambush(NULL);
}

/* With two more or two fewer. Those that come are started before the order, or by on_care. */
static struct blob *file_with_others(const struct cluster *now)
{
    /* who orders may know of them before anybody has noted that they are there */
    bool may_grow =
        !orders.spare[0].was_there && cluster_node(now, orders.spare[0].entry.id) == NULL;
    bool grows = may_grow && (now->coordinators == 1 || sim_one_in(&rig.sim, 2));
    if (!grows && now->coordinators == 1)
        return changed_file(now);
    struct draft *d = draft_of(now);
    for (int i = 0; i < 2; i++)
        if (grows)
            d->node[d->file.nodes++] = orders.spare[i].entry;
        else
            take_out_coordinator(d);
    struct blob *text = draft_end(d);
    if (rig.config.fault_every_us > 0)
        leave_one_behind();
    bool at_once = grows && sim_one_in(&rig.sim, 2);
    for (int i = 0; i < rig.config.spares && at_once; i++)
        nemesis_add(orders.spare[i].entry.id, blob_bytes(text));
    return text;
}

static bool has_file(const struct view *view, node_id coordinator)
{
    uint64_t map = machine_status(rig_machine(coordinator), "map");
    return map != UINT64_MAX && map >= view->map->described;
}

/* A coordinator that lacks the new file cannot pass it on, not even to itself. */
static bool knows_somebody(const struct net_end *e, const struct view *view)
{
    const struct cluster *file = view->cluster, *known = e->cluster;
    const struct chosen *chosen = oracle_chosen(rig.oracle);
    if (e->node != 0 && e->role == ROLE_PARTICIPANT) /* A restart forgets what is not durable. */
        known = chosen_file_of(chosen, chosen_held(chosen, e->node));
    for (int i = 0; e->up && i < file->coordinators; i++)
        if (cluster_node(known, file->coordinator[i]) != NULL &&
            has_file(view, file->coordinator[i]))
            return true;
    return false;
}

/* Who has heard of none of the present coordinators could not find them without the others: nodes
 * are waited for, programs are started with the new file. */
static bool all_know_somebody(const struct view *view)
{
    const struct net *net = &rig.net;
    for (int i = 0; i < net->ends; i++)
        if (cluster_node(view->cluster, net->end[i]->node) != NULL &&
            !knows_somebody(net->end[i], view))
            return false;
    for (int i = 0; i < net->ends; i++)
        if (net->end[i]->node == 0 && !knows_somebody(net->end[i], view))
            client_tell(net->end[i]->arg, view);
    return true;
}

/* When so many of those that stay know the map that they can go on alone. */
static void switch_off(const struct view *view, node_id node)
{
    const struct cluster *file = view->cluster;
    uint64_t *at_us = &orders.off_at_us[node];
    int know = 0;
    for (int i = 0; i < file->coordinators; i++)
        know += has_file(view, file->coordinator[i]);
    if (know <= file->coordinators / 2 || !all_know_somebody(view))
        return;
    if (*at_us == 0)
        *at_us = rig.sim.now_us + (sim_one_in(&rig.sim, 2) ? 0 : sim_below(&rig.sim, OFF_US));
    if (*at_us <= rig.sim.now_us)
        nemesis_remove(node);
}

/* By the file that is in force, as far as the admins know. */
static void on_care(void *arg)
{
    (void)arg;
    const struct view *view = client_view(&orders.admin[0].client);
    for (int i = 0; i < SIM_ADMINS; i++) {
        const struct view *other = client_view(&orders.admin[i].client);
        view = other->map->number > view->map->number ? other : view;
        client_ask_map(&orders.admin[i].client);
    }
    for (int i = 0; i < rig.config.spares; i++) {
        struct spare *s = &orders.spare[i];
        if (cluster_node(view->cluster, s->entry.id) != NULL) {
            s->was_there = true;
            nemesis_add(s->entry.id, blob_bytes(view->map->text));
        } else if (s->was_there) {
            switch_off(view, s->entry.id);
        }
    }
    for (node_id node = 1; node <= (node_id)rig.config.coordinators; node++)
        if (cluster_node(view->cluster, node) == NULL)
            switch_off(view, node);
    rig_after(&orders.care, CARE_US, on_care, NULL);
}

/* ---- targets ---- */

/* Each prefix of the participant moves to another one if it has no other replica. */
static void remove_participant(struct draft *d)
{
    const int at = (int)sim_below(&rig.sim, (uint64_t)d->file.nodes);
    const node_id id = d->node[at].id;
    int participants = 0;
    for (int i = 0; i < d->file.nodes; i++)
        participants += d->node[i].role == ROLE_PARTICIPANT;
    if (d->node[at].role != ROLE_PARTICIPANT || participants <= MAJORITY_MIN)
        return;
    memmove(&d->node[at], &d->node[at + 1], (size_t)(--d->file.nodes - at) * sizeof *d->node);
    for (struct placement *p = d->placement; p < d->placement + d->file.placements; p++) {
        drop(p->replica, &p->replicas, id);
        drop(p->follower, &p->followers, id);
        if (p->least == participants) /* Otherwise the next loop would never end. */
            p->least--;
        while (p->replicas < (p->majority ? MAJORITY_MIN : p->least))
            add_replica(d, p);
    }
}

/* Makes several changes, without regard to the order in which they are possible. */
static struct blob *distant_file(const struct cluster *now)
{
    struct draft *d = draft_of(now);
    for (int i = d->file.placements; i-- > 0;)
        if (d->placement[i].parent >= 0 && sim_one_in(&rig.sim, 2))
            d->placement[i] = d->placement[--d->file.placements];
    const struct placement *from = some_placement(d);
    for (int i = 0; i < 4 && !from->majority && from->followers == 0; i++)
        from = some_placement(d);
    if (!sim_one_in(&rig.sim, 4))
        split_off(d, from);
    if (sim_one_in(&rig.sim, 2))
        change_replicas(d, some_placement(d));
    if (sim_one_in(&rig.sim, 6))
        remove_participant(d);
    return draft_end(d);
}

/* A task command edits the target, `apply` replaces it, and `change cancel` ends it. */
static struct blob *next_target(const struct view *view)
{
    struct cluster_target pending;
    struct observed observed = {0};
    struct writer cancellation = {0};
    const bool has = target_read(blob_bytes(view->map->text), &pending);
    const struct cluster *base = has && !sim_one_in(&rig.sim, 4) ? pending.file : view->cluster;
    if (orders.lost == 0 && sim_one_in(&rig.sim, has ? 4 : 10))
        origin_write_cancellation(view, &cancellation);
    struct blob *wanted = orders.lost != 0       ? file_with_successor(base)
                          : cancellation.len > 0 ? writer_blob(&cancellation)
                          : rig.config.spares > 0 && sim_one_in(&rig.sim, 4)
                              ? file_with_others(base)
                          : sim_one_in(&rig.sim, 4) ? changed_file(base)
                                                    : distant_file(base);
    for (int i = 0; i < view->cluster->nodes; i++) {
        const node_id id = view->cluster->node[i].id;
        const bool up = rig_machine(id)->end.up;
        node_set_add(up ? &observed.heard : &observed.failed, id);
        node_set_put(&observed.informed, id, has_file(view, id));
    }
    target_free(&pending);
    return targets_submit(&orders.targets, view, wanted, &observed);
}

bool orders_reached(void)
{
    return !rig.config.targets || targets_check(&orders.targets);
}

/* ---- turns ---- */

/* Whether somebody was lost for good and has no successor yet. */
static bool orders_miss_somebody(void)
{
    return orders.lost != 0 || orders.master_lost;
}

static void on_turn(void *arg);

static void next_turn(struct admin *a)
{
    if (!rig.stopping || orders_miss_somebody())
        rig_after(&a->turn, sim_below(&rig.sim, 2 * SIM_ADMINS * rig.config.order_every_us),
                  on_turn, a);
}

static void on_ordered(struct call *call)
{
    struct admin *a = call->arg;
    assent_status status = call->order.status;
    a->call = NULL;
    sim_clear(&rig.sim, &a->strike);
    sim_say(&rig.sim, "%s's order ends %s, map %u: %.150s", a->client.end.name,
            assent_status_name(status), call->order.number, call->order.detail);
    if (status == ASSENT_OK)
        chosen_ordered(oracle_chosen(rig.oracle), call->order.number, call->text);
    orders.stats.accepted += status == ASSENT_OK;
    orders.stats.unknown += assent_maybe_committed(status) || status == ASSENT_NOT_SENT;
    orders.stats.refused +=
        status != ASSENT_OK && !assent_maybe_committed(status) && status != ASSENT_NOT_SENT;
    next_turn(a);
}

static void on_strike(void *arg)
{
    struct admin *a = arg;
    if (a->call->order.asked != 0)
        nemesis_kill(a->call->order.asked);
}

static void on_order(void *arg)
{
    struct admin *a = arg;
    const struct view *view = client_view(&a->client);
    bool missed = orders.lost != 0;
    if (missed && succeeds(view->cluster)) {
        nemesis_replace(blob_bytes(view->map->text));
        orders.lost = 0;
        next_turn(a);
        return;
    }
    orders.master_lost &= cluster_node(view->cluster, orders.doomed) != NULL;
    if (rig.stopping && !orders_miss_somebody())
        return;
    struct blob *text = rig.config.targets             ? next_target(view)
                        : missed                       ? file_with_successor(view->cluster)
                        : rig.config.first_masters > 0 ? file_with_masters(view)
                        : rig.config.spares > 0 && sim_one_in(&rig.sim, 3)
                            ? file_with_others(view->cluster)
                            : changed_file(view->cluster);
    a->call = client_order(&a->client, text, view, sim_between(&rig.sim, 500000, 15000000),
                           on_ordered, a);
    if (rig.config.fault_every_us > 0 && sim_one_in(&rig.sim, 5))
        rig_after(&a->strike, sim_below(&rig.sim, STRIKE_US), on_strike, a);
}

static void begin(struct admin *a)
{
    if (a->call != NULL)
        return;
    client_ask_map(&a->client);
    rig_after(&a->order, sim_below(&rig.sim, LOOK_US), on_order, a);
}

/* A cluster of three survives the permanent loss of one coordinator at a time, so the previous
 * replacement must be complete: every coordinator runs and has the file that names it. */
static bool replacement_is_complete(void)
{
    for (int a = 0; orders.successors > 0 && a < SIM_ADMINS; a++) {
        const struct view *view = client_view(&orders.admin[a].client);
        for (int i = 0; i < view->cluster->coordinators; i++)
            if (!has_file(view, view->cluster->coordinator[i]))
                return false;
    }
    return true;
}

static void on_turn(void *arg)
{
    struct admin *a = arg;
    struct admin *other = &orders.admin[SIM_ADMINS - 1 - (a - orders.admin)];
    bool both = sim_one_in(&rig.sim, 4);
    if (rig.config.fault_every_us > 0 && orders.lost == 0 && !rig.stopping &&
        sim_one_in(&rig.sim, 6) && replacement_is_complete()) {
        orders.lost = nemesis_lose();
        orders.successors = (uint8_t)(orders.successors + (orders.lost != 0));
    }
    if (orders.doomed != 0 && !rig.stopping && sim_one_in(&rig.sim, 2))
        lose_master();
    begin(a);
    if (both)
        begin(other);
}

/* ---- set-up ---- */

void orders_start(void)
{
    orders = (struct orders){0};
    if (rig.config.order_every_us == 0)
        return;
    orders.targets = (struct targets){.sim = &rig.sim, .chosen = oracle_chosen(rig.oracle)};
    orders.doomed = sim_config_doomed(&rig.config);
    for (int i = 0; i < rig.config.spares; i++)
        orders.spare[i].entry = sim_config_spare(&rig.config, i);
    for (int i = 0; i < SIM_ADMINS; i++) {
        struct admin *a = &orders.admin[i];
        rig_add_client(&a->client, i % rig.cluster->datacenters);
        client_start(&a->client);
        next_turn(a);
    }
    if (rig.config.spares > 0)
        rig_after(&orders.care, CARE_US, on_care, NULL);
}

void orders_free(void)
{
    writer_free(&orders.targets.ordered);
}

static void force(void *arg, node_id participant, const struct txid *txid,
                  const struct outcome *right)
{
    struct client *admin = arg;
    struct msg *m = msg_new(MSG_FORCE, NULL);
    m->doubt_ask.body = force_encode(txid, right);
    net_dial(&admin->end, participant);
    net_send(&admin->end, addr_node(participant), m);
    msg_unref(m);
}

bool orders_force_stranded(void)
{
    return rig.config.order_every_us > 0 &&
           oracle_stranded(rig.oracle, force, &orders.admin[0].client) > 0;
}

bool orders_need_all_coordinators(void)
{
    return orders_miss_somebody() || !replacement_is_complete();
}

bool orders_idle(void)
{
    for (int i = 0; i < SIM_ADMINS; i++)
        if (orders.admin[i].call != NULL)
            return false;
    return !orders_miss_somebody();
}

struct orders_stats orders_stats(void)
{
    orders.stats.steps = orders.targets.steps;
    return orders.stats;
}
