/* The keys of a prefix of the next file are, in the one that is in force, under the longest prefix
 * that it begins with: its source. It goes on with the replicas of that one. Only the keys of a
 * prefix that is taken out come from elsewhere: they join those of the prefix that covers them,
 * where both have the same replicas, and nobody has to copy anything. */
#include "lib/cluster/plan.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/cluster/masters.h"
#include "lib/cluster/standbys.h"
#include "lib/cluster/write.h"
#include "lib/protocol/sql/candidate.h"

struct plan {
    const struct cluster *now, *next;
    const struct map *map;
    struct map *made;
    char *why;
    size_t why_size;
    bool rescue;
};

__attribute__((format(printf, 2, 3))) static bool refuse(struct plan *p, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(p->why, p->why_size, format, args);
    va_end(args);
    return false;
}

/* ---- what stays as it is ---- */

static bool identity_stays(struct plan *p)
{
    const struct cluster *now = p->now, *next = p->next;
    if (memcmp(now->id, next->id, sizeof now->id) != 0)
        return refuse(p, "this file is of another cluster, as its id says: make your changes in a "
                         "copy of the active file, which 'assent map --save FILE' writes");
    if (now->epoch != next->epoch)
        return refuse(p,
                      "epoch is %u in this file and %u in the cluster: write %u, because an online "
                      "change never changes the epoch",
                      next->epoch, now->epoch, now->epoch);
    return true;
}

static void remember_times(struct plan *p)
{
    const struct cluster *now = p->now;
    p->made->earlier = p->map->earlier;
    if (p->next->lease_ms != now->lease_ms || p->next->retention_ms != now->retention_ms)
        p->made->earlier = (struct map_earlier){map_lease_ms_max(p->map, now->lease_ms),
                                                map_retention_ms_min(p->map, now->retention_ms)};
}

/* ---- coordinators ---- */

static const struct cluster_node *coordinator_of(const struct cluster *c, node_id id)
{
    const struct cluster_node *node = cluster_node(c, id);
    return node != NULL && node->role == ROLE_COORDINATOR ? node : NULL;
}

/* Its first key is part of what a coordinator is. */
static bool keeps_its_place(struct plan *p, const struct cluster_node *was,
                            const struct cluster_node *is)
{
    char first[2 * NOISE_KEY_BYTES + 1], key[2 * NOISE_KEY_BYTES + 1];
    if (memcmp(is->set_key, was->set_key, NOISE_KEY_BYTES) == 0)
        return true;
    if (cluster_share_key(was, is))
        return refuse(p,
                      "coordinator %s has another first key: copy its keys from the active file, "
                      "which 'assent map --save FILE' writes",
                      was->name);
    bytes_hex(bytes_of(was->set_key, NOISE_KEY_BYTES), first);
    bytes_hex(bytes_of(is->key[0], NOISE_KEY_BYTES), key);
    return refuse(p,
                  "the entry of coordinator %s must keep the first key that it ever had: to "
                  "replace it, write "
                  "keys: [\"" CLUSTER_KEY_LOST "%s\", \"%s\"]",
                  was->name, first, key);
}

/* A file from before a replacement would bring back a coordinator that has forgotten its votes. */
static bool is_not_outdated(struct plan *p, const struct cluster_node *was,
                            const struct cluster_node *is)
{
    return is->replaced || !was->replaced || cluster_share_key(was, is) ||
           memcmp(is->set_key, was->set_key, NOISE_KEY_BYTES) != 0 ||
           refuse(p,
                  "this file is out of date, because it has the key of a coordinator %s that was "
                  "replaced: make your changes in a copy of the active file, which 'assent map "
                  "--save FILE' writes",
                  was->name);
}

/* Another one takes the place of a coordinator that was lost. The others must have decided all that
 * it may have had a part in, so they are asked one by one. */
static bool replace(struct plan *p, const struct cluster_node *is, int *replaced)
{
    if (p->now->coordinators == 1 && !p->rescue)
        return refuse(p,
                      "%s is the only coordinator, and what it has decided is lost with it: it "
                      "cannot be replaced by 'assent apply'. Use 'assent cluster recover %s'",
                      is->name, is->name);
    if ((*replaced)++ > 0 && !p->rescue)
        return refuse(p,
                      "%s is not the only coordinator with another key: replace the coordinators "
                      "one after the other",
                      is->name);
    map_bear(p->made, is->id, p->map->number + 1, 0);
    return true;
}

static bool add(struct plan *p, const struct cluster_node *is)
{
    if (!is->added)
        return refuse(p,
                      "%s is a new coordinator: write keys: [" CLUSTER_KEY_ADDED
                      ", new] and run: assent node init --cluster THIS FILE %s",
                      is->name, is->name);
    map_bear(p->made, is->id, p->map->number + 1, 0);
    return true;
}

/* Who was there keeps what a map has said of it. */
static void stay(struct plan *p, node_id id)
{
    const struct map_born *born = map_born(p->map, id);
    if (born != NULL)
        map_bear(p->made, id, born->at, born->ms);
}

static bool coordinators_change(struct plan *p)
{
    int replaced = 0, added = 0, left = p->now->coordinators;
    for (int i = 0; i < p->next->coordinators; i++) {
        const struct cluster_node *is = cluster_node(p->next, p->next->coordinator[i]);
        const struct cluster_node *was = coordinator_of(p->now, is->id);
        left -= was != NULL;
        added += was == NULL;
        if (was == NULL ? !add(p, is)
                        : !is_not_outdated(p, was, is) || !keeps_its_place(p, was, is))
            return false;
        if (was != NULL && cluster_share_key(was, is))
            stay(p, is->id);
        else if (was != NULL && !replace(p, is, &replaced))
            return false;
    }
    p->made->set = p->map->set;
    if (added + left == 0)
        return true;
    if (replaced > 0)
        return refuse(
            p,
            "replace a lost coordinator in a separate change, and add or remove others afterwards");
    if (added > 0 && left > p->now->coordinators / 2)
        return refuse(p,
                      "%d of %d coordinators would be removed while others are added: keep some "
                      "that know the past decisions, and change the rest afterwards",
                      left, p->now->coordinators);
    p->made->set = (struct map_set){p->map->number + 1, 0, (uint8_t)(p->now->coordinators / 2 + 1)};
    return true;
}

/* Votes and maps know a node by its id, and its database by its key. */
static bool nodes_are_themselves(struct plan *p)
{
    for (int i = 0; i < p->next->nodes; i++) {
        const struct cluster_node *is = &p->next->node[i], *was = cluster_node(p->now, is->id);
        if (was == NULL && p->map->closed_at[is->id] != 0)
            return refuse(p, "id %u belonged to a node that is gone: give %s a new one",
                          (unsigned)is->id, is->name);
        if (was != NULL && (was->role != is->role || strcmp(was->name, is->name) != 0))
            return refuse(p, "id %u belongs to %s %s: give %s a new one", (unsigned)is->id,
                          role_name(was->role), was->name, is->name);
        if (was != NULL && was->database.dialect != is->database.dialect)
            return refuse(
                p, "%s cannot get a %s, lose it or change its kind: add another node", is->name,
                was->database.dialect == SQL_SERVICE || is->database.dialect == SQL_SERVICE
                    ? "service"
                    : "database");
        if (was != NULL && is->role != ROLE_COORDINATOR && !cluster_share_key(was, is))
            return refuse(p,
                          "%s has another key, so it is another node: add that one under a new id "
                          "and name",
                          is->name);
    }
    return true;
}

/* ---- replicas ---- */

static struct map_replica *replica_of(struct map_placement *m, node_id node)
{
    for (int i = 0; i < m->replicas; i++)
        if (m->replica[i].node == node)
            return &m->replica[i];
    return NULL;
}

static bool is_among(const node_id *list, int n, node_id node)
{
    for (int i = 0; i < n; i++)
        if (list[i] == node)
            return true;
    return false;
}

static int by_node(const void *a, const void *b)
{
    return ((const struct map_replica *)a)->node - ((const struct map_replica *)b)->node;
}

/* What the map says of the keys under a prefix of the next file. */
static struct map_placement source_of(const struct plan *p, const struct placement *to)
{
    struct map_placement m = {.replicas = to->replicas};
    const struct placement *from = cluster_place(p->now, to->prefix);
    if (from != NULL)
        return p->map->placement[from - p->now->placement];
    for (int i = 0; i < to->replicas; i++)
        m.replica[i] = (struct map_replica){.node = to->replica[i], .state = REPLICA_FULL};
    return m;
}

static bool merges_alike(struct plan *p, const struct placement *to)
{
    const struct placement *from = cluster_place(p->now, to->prefix);
    if (from == NULL || from->merge == to->merge)
        return true;
    return refuse(p,
                  "%s would be written %s: merge cannot be %s while the cluster works; leave "
                  "it as it is, and restore a backup into a cluster that begins so",
                  cluster_word_prefix(to->prefix).text,
                  to->merge ? "at several masters" : "at all replicas together",
                  to->merge ? "put in" : "taken out");
}

/* Positions and kept writes belong to one prefix, and cannot be divided or added up. */
static bool refuse_for_majority(struct plan *p, struct bytes prefix, const char *what,
                                struct bytes majority)
{
    return refuse(p,
                  "%s cannot be %s while %s is written at a majority: apply a file with 'writes: "
                  "all' for that prefix first. The next file may set 'writes: majority' again",
                  cluster_word_prefix(prefix).text, what, cluster_word_prefix(majority).text);
}

/* A prefix keeps its mode, which the coordinators then change step by step. */
static bool keep_mode(struct plan *p, const struct placement *to, const struct map_placement *from,
                      struct map_placement *m)
{
    const struct placement *was = cluster_place(p->now, to->prefix);
    const bool same = was != NULL && bytes_equal(was->prefix, to->prefix);
    if (!same && from->majority.active)
        return refuse_for_majority(p, to->prefix, "added", was->prefix);
    if (same)
        m->majority = from->majority;
    cluster_want_mode(to, m);
    return true;
}

static bool place(struct plan *p, int placement)
{
    const struct placement *to = &p->next->placement[placement];
    struct map_placement from = source_of(p, to);
    struct map_placement *m = &p->made->placement[placement];
    struct map_replica all[2 * REPLICAS_MAX]; /* `to` has as many as REPLICAS_MAX together */
    int n = 0;
    bool full = false;
    if (!merges_alike(p, to))
        return false;
    for (int i = 0; i < from.replicas; i++) {
        all[n] = from.replica[i];
        all[n].follows = is_among(to->follower, to->followers, all[n].node);
        all[n].going = !all[n].follows && !is_among(to->replica, to->replicas, all[n].node);
        full |= all[n].state == REPLICA_FULL;
        n += !replica_has_left(&all[n]) ||
             (to->merge && cluster_masters_remember(p->next, all[n].node));
    }
    for (int i = 0; i < to->replicas; i++)
        if (replica_of(&from, to->replica[i]) == NULL)
            all[n++] = (struct map_replica){.node = to->replica[i], .state = REPLICA_OUT};
    for (int i = 0; i < to->followers; i++)
        if (replica_of(&from, to->follower[i]) == NULL)
            all[n++] = (struct map_replica){.node = to->follower[i], .follows = true};
    if (!full)
        return refuse(p, "%s has no full replica at present: wait until it has one",
                      cluster_word_prefix(to->prefix).text);
    if (n > REPLICAS_MAX)
        return refuse(p,
                      "%s would have %d replicas, with those that leave, and %d is the most: add "
                      "fewer, and the others when these have left",
                      cluster_word_prefix(to->prefix).text, n, REPLICAS_MAX);
    qsort(all, (size_t)n, sizeof *all, by_node);
    memcpy(m->replica, all, (size_t)n * sizeof *all);
    m->replicas = n;
    m->least = (uint8_t)to->least;
    return keep_mode(p, to, &from, m);
}

/* A replica that has left stays in the map until the next file. Unless it is a master, it still
 * counts if that file names it again, because it would catch up from where it left. */
static bool is_past(const struct map_replica *r, const struct placement *to)
{
    return replica_has_left(r) && (to->merge || !is_among(to->replica, to->replicas, r->node));
}

/* Whether all of both are full and stay, at the same nodes, apart from those that have left. */
static bool alike(struct map_placement *a, const struct map_placement *b,
                  const struct placement *to)
{
    int more = 0;
    for (int i = 0; i < a->replicas; i++)
        more += !is_past(&a->replica[i], to);
    for (int i = 0; i < b->replicas; i++) {
        const struct map_replica *x = &b->replica[i], *y = replica_of(a, x->node);
        if (is_past(x, to))
            continue;
        more--;
        if (y == NULL || x->state != REPLICA_FULL || y->state != REPLICA_FULL || x->going ||
            y->going)
            return false;
    }
    return more == 0;
}

/* The masters that have left a prefix are remembered by the one that takes in its keys. */
static bool keep_who_left(struct plan *p, const struct map_placement *gone,
                          const struct placement *to)
{
    struct map_placement *m = &p->made->placement[to - p->next->placement];
    for (int i = 0; i < gone->replicas; i++) {
        const struct map_replica *r = &gone->replica[i];
        if (replica_of(m, r->node) != NULL || !cluster_masters_remember(p->next, r->node))
            continue;
        if (m->replicas == REPLICAS_MAX)
            return refuse(p, "%s has had too many masters: take %s out of nodes",
                          cluster_word_prefix(to->prefix).text,
                          cluster_node(p->next, r->node)->name);
        m->replica[m->replicas++] = *r;
    }
    qsort(m->replica, (size_t)m->replicas, sizeof *m->replica, by_node);
    return true;
}

/* The keys of a prefix that the next file has no more. What is true since some map, or from some
 * time on, is true of all keys of a prefix since the later one. */
static bool join(struct plan *p, int placement)
{
    struct bytes prefix = p->now->placement[placement].prefix;
    const struct map_placement *gone = &p->map->placement[placement];
    const struct placement *to = cluster_place(p->next, prefix);
    if (to == NULL)
        return refuse(p, "no prefix covers the keys of %s any more: leave it in, its keys are kept",
                      cluster_word_prefix(prefix).text);
    if (bytes_equal(to->prefix, prefix))
        return true;
    if (to->merge != p->now->placement[placement].merge)
        return refuse(p,
                      "the keys of %s would join those of %s, and only one of the two has merge: "
                      "leave it in",
                      cluster_word_prefix(prefix).text, cluster_word_prefix(to->prefix).text);
    struct map_placement from = source_of(p, to);
    if (gone->majority.active || from.majority.active)
        return refuse_for_majority(p, prefix, "removed",
                                   gone->majority.active ? prefix : to->prefix);
    if (to->followers > 0 || p->now->placement[placement].followers > 0)
        return refuse(p,
                      "the keys of %s would join those of %s, and one of the two has followers, "
                      "which cannot follow both: remove the followers first",
                      cluster_word_prefix(prefix).text, cluster_word_prefix(to->prefix).text);
    if (!alike(&from, gone, to)) {
        const struct cluster_word out = cluster_word_prefix(prefix);
        const struct cluster_word into = cluster_word_prefix(to->prefix);
        return refuse(p,
                      "the keys of %s would join those of %s, but not all participants have both: "
                      "keep %s, with the same participants as %s, until all of these are full",
                      out.text, into.text, out.text, into.text);
    }
    struct map_placement *made = &p->made->placement[to - p->next->placement];
    for (int i = 0; i < made->replicas; i++) {
        struct map_replica *into = &made->replica[i];
        const struct map_replica *r = map_replica(p->map, placement, into->node);
        if (r != NULL && r->since != into->since) {
            into->since = r->since > into->since ? r->since : into->since;
            if (into->state == REPLICA_FULL)
                node_set_add(&p->made->mixing, into->node);
            if (into->since > p->made->mixing_since)
                p->made->mixing_since = into->since;
        }
        if (r != NULL && r->ts > into->ts)
            into->ts = r->ts;
    }
    return !to->merge || keep_who_left(p, gone, to);
}

static bool somebody_is_admin(struct plan *p)
{
    for (int i = 0; i < p->next->clients; i++)
        if (p->next->client[i].admin)
            return true;
    return refuse(p, "no client is admin in it, so nobody could change the cluster any more: leave "
                     "one with 'admin: true'");
}

static bool who_goes_holds_nothing(struct plan *p)
{
    for (int i = 0; i < p->made->placements; i++) {
        const struct map_placement *m = &p->made->placement[i];
        for (int k = 0; k < m->replicas; k++)
            if (cluster_node(p->next, m->replica[k].node) == NULL)
                return refuse(p,
                              "%s still holds keys of %s: take it out of the prefixes first, wait "
                              "until it has left, then take it out of nodes",
                              cluster_node(p->now, m->replica[k].node)->name,
                              cluster_word_prefix(p->next->placement[i].prefix).text);
    }
    return true;
}

struct map *cluster_plan(const struct cluster *now, const struct map *map,
                         const struct cluster *next, char *why, size_t why_size)
{
    if (map->placements != now->placements)
        abort(); /* it is the map of another file */
    struct plan p = {now, next, map, map_new(next->placements), why, why_size, false};
    bool good = identity_stays(&p) && nodes_are_themselves(&p) && coordinators_change(&p) &&
                somebody_is_admin(&p) && standbys_plan(now, map, next, p.made, why, why_size);
    for (int i = 0; i < next->placements && good; i++)
        good = place(&p, i);
    for (int i = 0; i < now->placements && good; i++)
        good = join(&p, i);
    if (!good || !who_goes_holds_nothing(&p) ||
        !cluster_masters_may_come(now, map, next, p.made, why, why_size)) {
        map_free(p.made);
        return NULL;
    }
    p.made->ceiling = map->ceiling;
    remember_times(&p);
    memcpy(p.made->closed_at, map->closed_at, sizeof map->closed_at);
    return p.made;
}

/* ---- a rescue ---- */

/* Lists as many of the other changes as fit. */
static void describe_differences(const struct plan *p, char *out, size_t size)
{
    struct cluster same = *p->next;
    same.node = xcalloc((size_t)same.nodes, sizeof *same.node);
    for (int i = 0; i < same.nodes; i++) {
        const struct cluster_node *was = coordinator_of(p->now, p->next->node[i].id);
        same.node[i] = was != NULL ? *was : p->next->node[i];
        same.node[i].datacenter = p->next->node[i].datacenter;
    }
    struct cluster_difference *all = cluster_compare(p->now, &same);
    const size_t room = size - sizeof "; and 12345 more";
    size_t len = 0;
    int left_out = 0;
    out[0] = '\0';
    for (const struct cluster_difference *d = all; d->text[0] != '\0'; d++) {
        if (len > 0 && len + 2 + strlen(d->text) > room)
            left_out++;
        else
            len += (size_t)snprintf(out + len, size - len, "%s%.*s", len == 0 ? "" : "; ",
                                    (int)room, d->text);
    }
    if (left_out > 0)
        snprintf(out + len, size - len, "; and %d more", left_out);
    free(all);
    free(same.node);
}

static bool only_coordinators_change(struct plan *p)
{
    bool same = p->now->nodes == p->next->nodes && p->map->placements == p->next->placements &&
                p->now->placement_hash == p->next->placement_hash;
    for (int i = 0; same && i < p->now->nodes; i++)
        same = p->now->node[i].id == p->next->node[i].id;
    for (int i = 0; same && i < p->now->placements; i++) {
        const struct placement *was = &p->now->placement[i], *is = &p->next->placement[i];
        same = was->merge == is->merge && was->least == is->least &&
               was->majority == is->majority && was->followers == is->followers &&
               memcmp(was->follower, is->follower, (size_t)is->followers * sizeof(node_id)) == 0;
    }
    if (same)
        return true;
    char differences[DETAIL_BYTES_MAX / 2];
    describe_differences(p, differences, sizeof differences);
    return refuse(p,
                  "its nodes or prefixes are not those of the active file. It differs in this: %s. "
                  "Save the active file with 'assent map --save "
                  "FILE', change only the lost coordinators there, and apply other changes "
                  "afterwards",
                  differences);
}

/* Gives those that are replaced the number and time of the map; one that stays is its driver. */
static bool majority_is_replaced(struct plan *p, const struct node_set *restored)
{
    struct map *m = p->made;
    int replaced = 0;
    m->driver = p->next->coordinator[0];
    for (int i = 0; i < p->next->coordinators; i++) {
        node_id id = p->next->coordinator[i];
        if (cluster_share_key(cluster_node(p->now, id), cluster_node(p->next, id)) &&
            (restored == NULL || !node_set_has(restored, id))) {
            m->driver = id;
        } else {
            map_bear(m, id, m->number, m->made_ms);
            replaced++;
        }
    }
    return replaced > p->now->coordinators / 2 ||
           refuse(p,
                  "it replaces %d of %d coordinators, which is no majority: in a copy of the "
                  "cluster file, write keys: [\"" CLUSTER_KEY_LOST
                  "ITS KEY\", new] for each lost coordinator, and run 'assent node init' for it. "
                  "To replace a minority, use 'assent "
                  "apply'",
                  replaced, p->now->coordinators);
}

struct map *cluster_plan_rescue(const struct cluster *now, const struct map *map,
                                const struct cluster *next, const struct node_set *restored,
                                uint64_t made_ms, char *why, size_t why_size)
{
    struct map *m = map_new(map->placements);
    struct plan p = {now, next, map, m, why, why_size, true};
    m->number = m->described = (map_era(map->number) + 1) * MAP_ERA;
    m->made_ms = made_ms;
    if (!identity_stays(&p) || !only_coordinators_change(&p) || !nodes_are_themselves(&p) ||
        !coordinators_change(&p) || !majority_is_replaced(&p, restored) || !somebody_is_admin(&p)) {
        map_free(m);
        return NULL;
    }
    m->cause = MAP_ORDERED;
    m->ceiling = map->ceiling;
    remember_times(&p);
    uint8_t quorum = (uint8_t)(now->coordinators / 2 + 1);
    bool larger_before = map->set.quorum > quorum && made_ms < map->set.ms + now->retention_ms;
    m->set = (struct map_set){m->number, made_ms, larger_before ? map->set.quorum : quorum};
    memcpy(m->placement, map->placement, (size_t)map->placements * sizeof *m->placement);
    memcpy(m->closed_at, map->closed_at, sizeof map->closed_at);
    for (int i = 0; i < now->nodes; i++)
        m->closed_at[now->node[i].id] = m->number;
    EACH_CANDIDATE (each, map) /* The lost coordinators may have chosen other owners. */
        map_add_candidate(m, (struct map_candidate){each->node, each->database,
                                                    each->term == 0 ? 0 : m->number,
                                                    MAX(each->fenced_ms, made_ms)});
    return m;
}
