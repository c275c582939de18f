#include "tools/status/waits.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/cluster/fingerprint.h"
#include "lib/cluster/write.h"
#include "lib/protocol/failover.h"
#include "lib/protocol/hlc.h"
#include "lib/protocol/map.h"
#include "lib/system/clock.h"
#include "tools/common/show.h"
#include "tools/common/unanswered.h"
#include "tools/status/change_state.h"
#include "tools/status/majority_text.h"
#include "tools/status/readiness.h"

#define DOUBT_MS       2000u /* before that it is nothing to speak of */
#define PREFIXES_NAMED 3
#define START_MS       1000u /* A silence that began this early is measured from the start. */

struct seen {
    const struct view *view;
    bool other[PLACEMENTS_MAX]; /* has none of the keys that are asked about */
    const struct cluster_state *state;
    uint64_t silent_ms[NODES_MAX + 1]; /* to all coordinators that answer; 0: it is heard */
    struct node_set hung;              /* silent because their disks hang */
    struct node_set one_way;           /* silent because they receive nothing */
    int coordinators;                  /* that answer */
    struct wait *list;
    size_t n;
};

static struct wait *add(struct seen *s)
{
    s->list = xrealloc(s->list, (s->n + 2) * sizeof *s->list);
    memset(&s->list[s->n], 0, 2 * sizeof *s->list);
    return &s->list[s->n++];
}

__attribute__((format(printf, 2, 3))) static void put(struct wait *w, const char *format, ...)
{
    size_t len = strlen(w->text);
    va_list args;
    va_start(args, format);
    vsnprintf(w->text + len, sizeof w->text - len, format, args);
    va_end(args);
}

static void since(struct wait *w, uint64_t ms)
{
    command_time_text(hlc_from_ms(clock_wall_ms() - ms), w->since);
}

/* ---- what the nodes say ---- */

static const struct node_state *node_of(const struct seen *s, node_id node)
{
    return cluster_state_node(s->state, node);
}

static bool is_reachable(const struct seen *s, node_id node)
{
    return node_of(s, node)->reachable;
}

/* No coordinator that answers has ever been asked for a lease by it, and it has not just begun. */
static bool is_unleased(const struct seen *s, node_id node)
{
    const struct cluster *c = s->view->cluster;
    int witnesses = 0;
    for (int i = 0; i < c->coordinators; i++) {
        if (!is_reachable(s, c->coordinator[i]))
            continue;
        if (node_row_of(&node_of(s, c->coordinator[i])->unleased, node) == NULL)
            return false;
        witnesses++;
    }
    return witnesses > 0 && (s->silent_ms[node] != 0 || node_may_lack_leases(node_of(s, node)));
}

/* What to do about a participant that runs but counts as silent; NULL for any other. */
static const char *repair_of(const struct seen *s, node_id node)
{
    if (node_set_has(&s->hung, node))
        return "Repair its hung disk";
    return node_set_has(&s->one_way, node) ? "Repair its network connection" : NULL;
}

/* One that was restarted has not waited for as long as the others. */
static void look_at_silence(struct seen *s)
{
    int silent[NODES_MAX + 1] = {0}, listening = 0;
    EACH_NODE (node, s->state) {
        if (node->role != ROLE_COORDINATOR || !node->reachable)
            continue;
        s->coordinators++;
        listening += node->rolled_back == 0;
        EACH_ROW (row, &node->silent) {
            silent[row->id]++;
            if (node_row_of(&node->stalled_disk, row->id) != NULL)
                node_set_add(&s->hung, row->id);
            if (node_row_of(&node->unanswered, row->id) != NULL)
                node_set_add(&s->one_way, row->id);
            if (row->ms > s->silent_ms[row->id])
                s->silent_ms[row->id] = row->ms;
        }
    }
    for (int id = 1; id <= NODES_MAX; id++)
        if (silent[id] < listening)
            s->silent_ms[id] = 0;
}

/* ---- what there is to say ---- */

/* If no coordinator has answered, returns a participant whose file has other coordinators than the
 * view, and preferably one with a lease. */
static const struct node_state *newer_file_at(const struct cluster_state *state)
{
    const struct fingerprint own = fingerprint_of_coordinators(state->view->cluster);
    const struct node_state *newer = NULL;
    EACH_NODE (node, state) {
        if (node->reachable && node->role == ROLE_COORDINATOR)
            return NULL;
        if (node->coordinator_addresses != NULL &&
            strcmp(node->coordinator_addresses, own.text) != 0 &&
            (newer == NULL || node->has_lease != 0))
            newer = node;
    }
    return newer;
}

bool waits_is_misled(const struct cluster_state *state)
{
    const struct node_state *newer = newer_file_at(state);
    return newer != NULL && newer->has_lease != 0;
}

static void find_outdated_file(struct seen *s)
{
    const struct node_state *newer = newer_file_at(s->state);
    if (newer == NULL)
        return;
    put(add(s),
        "your cluster file may be out of date: none of its coordinators answers, and %s knows "
        "other ones. %s",
        newer->name,
        newer->file_of_map == 0
            ? UNANSWERED_GET_THE_FILE
            : "Save its file with 'assent map --save FILE', and use that instead");
}

static void find_majority(struct seen *s)
{
    const struct cluster *c = s->view->cluster;
    int needed = c->coordinators / 2 + 1;
    const char *between = "";
    bool any = false; /* else it is this machine that is cut off, or nothing runs */
    for (int i = 0; i < c->nodes; i++)
        any |= is_reachable(s, c->node[i].id);
    if (s->coordinators >= needed || !any)
        return;
    struct wait *w = add(s);
    put(w,
        "%d of %d coordinators can be reached from here, and %d must be there for a quorum: until "
        "then, transactions that span participants cannot commit and cluster changes cannot "
        "proceed. Start ",
        s->coordinators, c->coordinators, needed);
    for (int i = 0; i < c->coordinators; i++) {
        if (is_reachable(s, c->coordinator[i]))
            continue;
        put(w, "%s%s", between, view_node_name(s->view, c->coordinator[i]));
        between = " or ";
    }
    put(w, ". If they are permanently lost, run 'assent cluster recover");
    for (int i = 0; i < c->coordinators; i++)
        if (!is_reachable(s, c->coordinator[i]))
            put(w, " %s", view_node_name(s->view, c->coordinator[i]));
    put(w, "', or see 'assent help rescue'");
}

/* 'a/', 'b/' and 7 more */
static void put_prefixes(const struct seen *s, struct wait *w, const bool *which)
{
    int named = 0;
    for (int p = 0; p < s->view->map->placements; p++)
        if (which[p] && named++ < PREFIXES_NAMED)
            put(w, "%s%s", named == 1 ? "" : ", ",
                cluster_word_prefix(s->view->cluster->placement[p].prefix).text);
    if (named > PREFIXES_NAMED)
        put(w, " and %d more", named - PREFIXES_NAMED);
}

/* The full replicas, if all of them are silent. */
static int lost_holders(const struct seen *s, int placement, node_id holder[REPLICAS_MAX])
{
    const struct map_placement *m = &s->view->map->placement[placement];
    int n = 0;
    for (int i = 0; i < m->replicas; i++) {
        if (m->replica[i].state != REPLICA_FULL)
            continue;
        if (s->silent_ms[m->replica[i].node] == 0)
            return 0;
        holder[n++] = m->replica[i].node;
    }
    return n;
}

static struct way_out way_out_of(const struct seen *s, int placement, const char *preferred)
{
    const struct map_placement *m = &s->view->map->placement[placement];
    const struct cluster *c = s->view->cluster;
    node_id holder[REPLICAS_MAX];
    struct way_out way = {.lost = lost_holders(s, placement, holder) > 0};
    for (int i = 0; i < m->replicas; i++) {
        const struct map_replica *r = &m->replica[i];
        const struct cluster_node *node = cluster_node(c, r->node);
        if (node == NULL || !is_reachable(s, r->node))
            continue;
        const char *datacenter = c->datacenter[node->datacenter];
        bool wins = strcmp(datacenter, preferred) == 0;
        way.joins |= r->state == REPLICA_JOINING;
        /* A follower whose disk hangs still answers here, but it cannot be promoted. */
        if (s->silent_ms[r->node] != 0)
            continue;
        if (r->state == REPLICA_FOLLOWING && readiness_is_complete(s->state, r->node, placement) &&
            (way.follower == NULL || wins))
            way.follower = datacenter;
        if (failover_may_empty(m, r) && (way.empty == NULL || wins))
            way.empty = datacenter;
    }
    if (way.follower == NULL && failover_follower(m) != 0)
        way.unready = view_node_name(s->view, failover_follower(m));
    return way;
}

/* For a lost prefix that has no other participant yet. */
static void put_replacement(const struct seen *s, struct wait *w, int placement)
{
    node_id holder[REPLICAS_MAX];
    const int n = lost_holders(s, placement, holder);
    const struct map_replica *first =
        n == 0 ? NULL : map_replica(s->view->map, placement, holder[0]);
    if (first != NULL && first->going) {
        put(w, ". To do that, start or replace the participant that is to get them, then run");
        return;
    }
    bool followed = false;
    for (int p = 0; n > 0 && p < s->view->map->placements; p++)
        followed |= map_replica(s->view->map, p, holder[0]) != NULL && way_out_of(s, p, "").lost &&
                    way_out_of(s, p, "").follower != NULL;
    put(w, ". To do that, %srun 'assent node replace",
        followed ? "fail over its other prefixes, and then " : "");
    for (int i = 0; i < n; i++)
        put(w, " %s", view_node_name(s->view, holder[i]));
    put(w, " --accept-data-loss'. Or apply a file that assigns another participant, then run");
}

/* The command for those of the prefixes that can begin in one datacenter. */
static void put_giving_up(const struct seen *s, struct wait *w, const bool *which)
{
    const char *datacenter = NULL;
    int named = 0;
    for (int p = 0; p < s->view->map->placements && datacenter == NULL; p++)
        datacenter = which[p] ? way_out_of(s, p, "").empty : NULL;
    for (int p = 0; p < s->view->map->placements && named < PREFIXES_NAMED; p++) {
        const struct way_out way = way_out_of(s, p, datacenter == NULL ? "" : datacenter);
        if (!which[p] || way.joins || way.empty != datacenter)
            continue;
        if (named++ == 0) {
            put(w, ": if that is impossible, the keys are lost, and stay unavailable until you "
                   "restart the prefixes empty");
            if (datacenter == NULL)
                put_replacement(s, w, p);
            put(w, ": assent failover --empty %s", datacenter != NULL ? datacenter : "DATACENTER");
        }
        put(w, " %s", cluster_word_prefix(s->view->cluster->placement[p].prefix).text);
    }
}

/* Returns whether the followers in a datacenter can take all lost prefixes at one point. A node
 * reports only the progress of its slowest prefix, so the answer errs on the side of no. */
static bool has_common_point(const struct seen *s, const char *datacenter)
{
    const struct map *map = s->view->map;
    node_id holder[REPLICAS_MAX];
    hlc_ts cut = UINT64_MAX, began = 0;
    uint64_t furthest_ms = 0;
    int followers = 0;
    for (int p = 0; p < map->placements; p++)
        for (int i = 0; lost_holders(s, p, holder) > 0 && i < map->placement[p].replicas; i++) {
            const struct map_replica *r = &map->placement[p].replica[i];
            const struct node_state *node = node_of(s, r->node);
            if (r->state != REPLICA_FOLLOWING || !readiness_is_complete(s->state, r->node, p) ||
                strcmp(node->datacenter, datacenter) != 0)
                continue;
            followers++;
            cut = MIN(cut, node->follows_upto);
            began = MAX(began, r->ts);
            furthest_ms = MAX(furthest_ms, MAX(hlc_to_ms(node->follows_upto),
                                               clock_wall_ms() - s->silent_ms[holder[0]]));
        }
    return followers < 2 ||
           (began <= cut &&
            furthest_ms <=
                hlc_to_ms(cut) +
                    map_retention_ms_min(map, s->view->cluster->retention_ms) / FAILOVER_BACK_PART);
}

static void find_holder(struct seen *s, int placement, bool *said)
{
    const struct map *map = s->view->map;
    node_id holder[REPLICAS_MAX] = {0}, other[REPLICAS_MAX] = {0};
    bool which[PLACEMENTS_MAX] = {false};
    uint64_t least_ms = UINT64_MAX;
    int n = said[placement] ? 0 : lost_holders(s, placement, holder);
    if (n == 0 || map->placement[placement].majority.active)
        return;
    const struct way_out way = way_out_of(s, placement, "");
    for (int p = placement; p < map->placements; p++) { /* those with the same advice */
        which[p] = !s->other[p] && !map->placement[p].majority.active &&
                   lost_holders(s, p, other) == n &&
                   way_out_of(s, p, "").follower == way.follower &&
                   way_out_of(s, p, "").unready == way.unready &&
                   memcmp(other, holder, sizeof holder) == 0;
        said[p] |= which[p];
        memset(other, 0, sizeof other);
    }
    struct wait *w = add(s);
    put_prefixes(s, w, which);
    put(w, ": only ");
    for (int i = 0; i < n; i++) {
        put(w, "%s%s", i == 0 ? "" : " and ", view_node_name(s->view, holder[i]));
        least_ms = s->silent_ms[holder[i]] < least_ms ? s->silent_ms[holder[i]] : least_ms;
    }
    since(w, least_ms);
    w->node = n == 1 ? view_node_name(s->view, holder[0]) : NULL;
    put(w, " %s all of these keys, and %s silent since %s. ", n == 1 ? "has" : "have",
        n == 1 ? "is" : "are", w->since);
    if (n == 1 && repair_of(s, holder[0]) != NULL)
        put(w, "%s", repair_of(s, holder[0]));
    else
        put(w, "Start %s on its data directory", n == 1 ? "it" : "one of them");
    if (!readiness_has_quorum(s->state)) /* Every other remedy needs a new map. */
        return;
    if (way.follower != NULL && !has_common_point(s, way.follower))
        put(w, ", or have the followers take over, one prefix at a time: assent failover %s %s",
            way.follower, cluster_word_prefix(s->view->cluster->placement[placement].prefix).text);
    else if (way.follower != NULL)
        put(w, ", or have the followers take over: 'assent failover %s'", way.follower);
    else if (way.unready != NULL)
        put(w,
            ". The follower %s cannot take over, because it is silent or has not finished its "
            "initial copy",
            way.unready);
    else
        put_giving_up(s, w, which);
}

/* A silent full replica that `min-replicas` keeps from being dropped, beside others; or 0. */
static node_id kept_holder(const struct seen *s, int placement)
{
    const struct map_placement *m = &s->view->map->placement[placement];
    node_id silent = 0;
    int heard = 0;
    for (int i = 0; i < m->replicas; i++) {
        if (m->replica[i].state != REPLICA_FULL)
            continue;
        heard += s->silent_ms[m->replica[i].node] == 0;
        if (silent == 0 && s->silent_ms[m->replica[i].node] != 0)
            silent = m->replica[i].node;
    }
    bool kept = heard > 0 && heard < m->least && !s->view->cluster->placement[placement].merge;
    return kept ? silent : 0;
}

static void find_too_few(struct seen *s, int placement, bool *said)
{
    bool which[PLACEMENTS_MAX] = {false};
    node_id node = said[placement] ? 0 : kept_holder(s, placement);
    if (node == 0)
        return;
    for (int p = placement; p < s->view->map->placements; p++) {
        which[p] = !s->other[p] && kept_holder(s, p) == node;
        said[p] |= which[p];
    }
    struct wait *w = add(s);
    w->node = view_node_name(s->view, node);
    since(w, s->silent_ms[node]);
    put_prefixes(s, w, which);
    put(w,
        ": writes wait for %s, which is silent since %s, because dropping it would leave fewer "
        "than min-replicas. %s",
        w->node, w->since, repair_of(s, node) != NULL ? repair_of(s, node) : "Start it");
    if (readiness_has_quorum(s->state))
        put(w, ", or apply a lower min-replicas with 'assent prefix set PREFIX --min-replicas N'");
}

/* A copy waits for what its donors have in doubt, and for its own doubts. */
static void find_doubts(struct seen *s, int placement, bool *said)
{
    const struct map_placement *m = &s->view->map->placement[placement];
    const struct map_replica *copies = NULL;
    for (int i = 0; i < m->replicas; i++)
        if (m->replica[i].state == REPLICA_COPYING || m->replica[i].state == REPLICA_JOINING)
            copies = &m->replica[i];
    for (int i = 0; copies != NULL && i < m->replicas; i++) {
        const struct map_replica *r = &m->replica[i];
        const uint64_t ms = node_of(s, r->node)->in_doubt_oldest_ms;
        const char *txid = node_of(s, r->node)->in_doubt_oldest;
        if (said[r->node] || (r->state != REPLICA_FULL && r != copies) || ms < DOUBT_MS ||
            txid == NULL)
            continue;
        said[r->node] = true;
        struct wait *w = add(s);
        since(w, ms);
        w->node = view_node_name(s->view, r->node);
        snprintf(w->txid, sizeof w->txid, "%s", txid);
        put(w,
            "%s copies %s, and may have to wait for transaction %s, in doubt at %s since %s: run "
            "'assent resolve %s'",
            view_node_name(s->view, copies->node),
            cluster_word_prefix(s->view->cluster->placement[placement].prefix).text, txid, w->node,
            w->since, txid);
    }
}

static void find_no_donor(struct seen *s, int placement, bool *said)
{
    const struct map_placement *m = &s->view->map->placement[placement];
    for (int i = 0; i < m->replicas; i++) {
        node_id node = m->replica[i].node;
        node_id holder[REPLICAS_MAX];
        if (&m->replica[i] == map_primary(m)) /* It copies while it takes over. */
            continue;
        if (said[node] || !is_reachable(s, node) || lost_holders(s, placement, holder) > 0 ||
            node_row_of(&node_of(s, node)->no_donor, placement) == NULL)
            continue;
        said[node] = true;
        struct wait *w = add(s);
        w->node = view_node_name(s->view, node);
        const struct placement *p = &s->view->cluster->placement[placement];
        put(w, "%s copies %s, and %s: look for peer.unreachable and peer.refused in its log",
            w->node, cluster_word_prefix(p->prefix).text,
            p->merge ? "has not heard from every remaining master"
                     : "is connected to nobody who has all of these keys");
        if (p->merge)
            put(w, ". Start the unreachable master, or remove it from the prefix");
    }
}

static void find_majority_prefixes(struct seen *s)
{
    struct majority_nodes all;
    majority_nodes_init(&all, s->state);
    struct majority_line *lines = majority_lines(&all, MAJORITY_WAIT, s->other);
    for (const struct majority_line *line = lines; line->text != NULL; line++) {
        const struct map_replica *primary = map_primary(&s->view->map->placement[line->placement]);
        struct wait *w = add(s);
        put(w, "%s", line->text);
        if (primary != NULL && s->silent_ms[primary->node] != 0) {
            w->node = view_node_name(s->view, primary->node);
            since(w, s->silent_ms[primary->node]);
        }
    }
    majority_lines_free(lines);
}

static void find_unleased(struct seen *s)
{
    const struct cluster *c = s->view->cluster;
    for (int i = 0; i < c->nodes; i++) {
        if (!is_unleased(s, c->node[i].id))
            continue;
        struct wait *w = add(s);
        w->node = c->node[i].name;
        put(w,
            "no lost replica is dropped until %s has asked for a lease once: start or upgrade it",
            w->node);
    }
}

/* It runs, and those who decide do not hear it. */
static void find_unheard(struct seen *s)
{
    const struct cluster *c = s->view->cluster;
    for (int i = 0; i < c->nodes; i++) {
        const struct cluster_node *node = &c->node[i];
        if (node->role != ROLE_PARTICIPANT || !is_reachable(s, node->id))
            continue;
        if (s->silent_ms[node->id] != 0 && repair_of(s, node->id) == NULL) {
            struct wait *w = add(s);
            w->node = node->name;
            since(w, s->silent_ms[node->id]);
            const bool missed = node_of(s, node->id)->map / MAP_ERA < map_era(s->view->map->number);
            put(w, "%s runs, and no coordinator has heard it since %s: %s", node->name, w->since,
                missed ? "it has missed a recovery, so run 'assent rescue' to give it the new "
                         "coordinators"
                       : "look for peer.refused and peer.unreachable in its log and in theirs");
        }
        if (node_of(s, node->id)->disk_full != 0) {
            struct wait *w = add(s);
            w->node = node->name;
            put(w,
                "the disk of %s is full: it cannot write or catch up until there is room. Free "
                "some space, but delete nothing in its data directory",
                node->name);
        }
    }
}

static struct seen *see(const struct cluster_state *state)
{
    struct seen *s = xcalloc(1, sizeof *s);
    s->view = state->view;
    s->state = state;
    look_at_silence(s);
    return s;
}

struct way_out *waits_ways_out(const struct cluster_state *state, const char *preferred)
{
    struct seen *s = see(state);
    struct way_out *ways = xcalloc((size_t)state->view->map->placements + 1, sizeof *ways);
    for (int p = 0; p < state->view->map->placements; p++)
        ways[p] = way_out_of(s, p, preferred);
    free(s);
    return ways;
}

static void add_contact(const struct seen *s, node_id replica, struct contact *out)
{
    const struct cluster *c = s->view->cluster;
    node_id hears = 0;
    int silent = 0;
    for (int i = 0; i < c->coordinators; i++) {
        const struct node_state *node = node_of(s, c->coordinator[i]);
        const struct node_row *row = node_row_of(&node->silent, replica);
        if (!node->reachable)
            continue;
        if (row == NULL) {
            hears = c->coordinator[i];
            continue;
        }
        silent++;
        if (row->ms + START_MS < node->uptime_ms &&
            (out->silent_ms == 0 || row->ms < out->silent_ms))
            out->silent_ms = row->ms;
    }
    if (hears != 0 && silent <= c->coordinators / 2) {
        out->coordinator = view_node_name(s->view, hears);
        out->replica = view_node_name(s->view, replica);
    }
}

/* A primary that has not finished taking over commits nothing, although it responds. */
struct contact *waits_contacts(const struct cluster_state *state)
{
    const struct view *view = state->view;
    struct seen *s = see(state);
    struct contact *contacts = xcalloc((size_t)view->map->placements + 1, sizeof *contacts);
    for (int p = 0; p < view->map->placements; p++) {
        const struct map_placement *m = &view->map->placement[p];
        for (int i = 0; i < m->replicas; i++)
            if (m->replica[i].state == REPLICA_FULL &&
                !majority_is_taking_over(state, m->replica[i].node, p))
                add_contact(s, m->replica[i].node, &contacts[p]);
    }
    free(s);
    return contacts;
}

static void find_blocked_change(struct seen *s, const struct cluster_state *state)
{
    struct change_state change = change_state_of(state);
    if (change.blocked)
        put(add(s), "%s", change.summary);
    change_state_free(&change);
}

struct wait *waits_find(const struct cluster_state *state)
{
    return waits_find_for(state, NULL);
}

struct wait *waits_find_for(const struct cluster_state *state, const bool *other)
{
    const struct view *view = state->view;
    struct seen *s = see(state);
    for (int p = 0; other != NULL && p < view->map->placements; p++)
        s->other[p] = other[p];
    bool *said = xcalloc((size_t)view->map->placements + 2 * (NODES_MAX + 1), sizeof *said);
    s->list = xcalloc(1, sizeof *s->list);
    find_outdated_file(s);
    if (!waits_is_misled(state))
        find_majority(s);
    for (int p = 0; s->coordinators > 0 && p < view->map->placements; p++) {
        if (s->other[p])
            continue;
        find_holder(s, p, said);
        find_too_few(s, p, said);
        find_doubts(s, p, said + view->map->placements);
        find_no_donor(s, p, said + view->map->placements + NODES_MAX + 1);
    }
    if (s->coordinators > 0)
        find_majority_prefixes(s);
    find_unleased(s);
    find_unheard(s);
    if (other == NULL)
        find_blocked_change(s, state);
    struct wait *list = s->list;
    free(said);
    free(s);
    return list;
}

json_t *waits_json(const struct wait *wait)
{
    json_t *all = json_array();
    for (; wait->text[0] != '\0'; wait++) {
        json_t *json = json_pack("{s:s}", "text", wait->text);
        if (wait->node != NULL)
            json_object_set_new(json, "node", json_string(wait->node));
        if (wait->txid[0] != '\0')
            json_object_set_new(json, "transaction", json_string(wait->txid));
        if (wait->since[0] != '\0')
            json_object_set_new(json, "since", json_string(wait->since));
        json_array_append_new(all, json);
    }
    return all;
}

bool wait_same(const struct wait *a, const struct wait *b)
{
    return a->node == b->node && strcmp(a->txid, b->txid) == 0 &&
           strncmp(a->text, b->text, strcspn(a->text, ":")) == 0;
}
