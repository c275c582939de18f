#include "coordinator/node.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/cluster/abandoned.h"
#include "lib/cluster/loss.h"
#include "lib/cluster/changes.h"
#include "lib/cluster/files.h"
#include "lib/cluster/plan.h"
#include "lib/protocol/map_history.h"
#include "coordinator/planning.h"
#include "coordinator/core/core.h"
#include "coordinator/store.h"
#include "lib/protocol/causes/stored_text.h"
#include "lib/wire/ops_codec.h"

struct coordinator_node {
    uint32_t places;
    struct coordinator *core;
    struct coordinator_store *store;
    const struct cluster *cluster;   /* in force */
    const struct cluster_node *self; /* as it was started */
    struct cluster_files files;
    struct coordinator_files ask;
    struct step_cache planning;
};

struct coordinator_node *coordinator_node_new(void)
{
    struct coordinator_node *n = xcalloc(1, sizeof *n);
    n->store = coordinator_store_new();
    return n;
}

void coordinator_node_set_places(struct coordinator_node *n, uint32_t places)
{
    n->places = places;
}

void coordinator_node_free(struct coordinator_node *n)
{
    if (n == NULL)
        return;
    coordinator_free(n->core);
    coordinator_store_free(n->store);
    cluster_files_free(&n->files);
    planning_free(&n->planning);
    free(n);
}

static struct store_role store_role(void *arg)
{
    struct coordinator_node *n = arg;
    return coordinator_store_role(n->store);
}

/* ---- new cluster files ---- */

static bool merges(void *arg, int placement)
{
    return ((const struct coordinator_node *)arg)->cluster->placement[placement].merge;
}

static struct map *plan(void *arg, const struct map *now, struct bytes text, assent_status *status,
                        char *why, size_t why_size)
{
    const struct coordinator_node *n = arg;
    *status = ASSENT_CONFIG;
    struct cluster *next =
        cluster_parse((const char *)text.data, text.len, "the file", why, why_size);
    struct map *m = next == NULL ? NULL : cluster_plan(n->cluster, now, next, why, why_size);
    cluster_free(next);
    return m;
}

static bool has_target(void *arg, const struct map *now)
{
    return planning_pending(&((struct coordinator_node *)arg)->planning, now);
}

static struct blob *next_step(void *arg, const struct map *now, const struct observed *observed,
                              int *empty)
{
    struct coordinator_node *n = arg;
    const struct plan_step *step =
        planning_next(&n->planning, &(struct view){.cluster = n->cluster, .map = now}, observed);
    *empty = step->kind == STEP_START_EMPTY ? step->placement : -1;
    return step->kind == STEP_ACTIVATE ? step->text : NULL;
}

static int participants_of(const struct cluster *cluster, node_id *out)
{
    int n = 0;
    for (int i = 0; i < cluster->nodes; i++)
        if (cluster->node[i].role == ROLE_PARTICIPANT)
            out[n++] = cluster->node[i].id;
    return n;
}

static struct node_set databases_of(const struct cluster *cluster)
{
    struct node_set databases = {0};
    for (int i = 0; i < cluster->nodes; i++)
        node_set_put(&databases, cluster->node[i].id, cluster_has_database(&cluster->node[i]));
    return databases;
}

static struct node_set services_of(const struct cluster *cluster)
{
    struct node_set services = {0};
    for (const struct cluster_node *n = cluster->node; n < cluster->node + cluster->nodes; n++)
        node_set_put(&services, n->id, n->database.dialect == SQL_SERVICE);
    return services;
}

static bool describe(void *arg, struct coordinator *core, const struct map *map, char *why,
                     size_t why_size)
{
    struct coordinator_node *n = arg;
    const struct cluster *next =
        cluster_files_take(&n->files, blob_bytes(map->text), why, why_size);
    node_id participant[NODES_MAX];
    if (next == NULL)
        return false;
    const struct cluster_node *self = cluster_node(next, n->self->id);
    const struct coordinator_members members = {.self = cluster_share_key(n->self, self),
                                                .coordinators = next->coordinators,
                                                .coordinator = next->coordinator,
                                                .participants = participants_of(next, participant),
                                                .participant = participant,
                                                .databases = databases_of(next),
                                                .services = services_of(next),
                                                .retention_ms = next->retention_ms,
                                                .lease_ms = next->lease_ms,
                                                .slow_replica_ms = next->slow_replica_ms,
                                                .txid_skew_ms = next->txid_skew_ms,
                                                .clock_ahead_ms = next->clock_ahead_ms};
    coordinator_members(core, &members);
    n->cluster = next;
    return true;
}

static const char *name(void *arg, node_id id)
{
    const struct cluster_node *node = cluster_node(((struct coordinator_node *)arg)->cluster, id);
    return node == NULL ? NULL : node->name;
}

static bool are_neighbors(void *arg, node_id a, node_id b)
{
    const struct cluster *cluster = ((struct coordinator_node *)arg)->cluster;
    const struct cluster_node *x = cluster_node(cluster, a), *y = cluster_node(cluster, b);
    return x != NULL && y != NULL && x->datacenter == y->datacenter;
}

/* Adds a line that begins with `words`, and lists the dropped replicas that have the fault. */
static void note_disks(const struct coordinator_node *n, const struct map *next, const char *words,
                       bool (*has_fault)(const struct coordinator *, node_id), struct writer *text)
{
    const size_t start = text->len;
    for (int i = 0; i < n->cluster->nodes; i++) {
        const struct cluster_node *node = &n->cluster->node[i];
        if (next->closed_at[node->id] != next->number || !has_fault(n->core, node->id))
            continue;
        if (text->len == start)
            writer_format(text, "%s%s%s", start == 0 ? "" : "\n", words, node->name);
        else
            writer_format(text, ", %s", node->name);
    }
}

static struct blob *history(void *arg, const struct map *now, const struct map *next,
                            struct bytes restore)
{
    const struct cluster *cluster = ((struct coordinator_node *)arg)->cluster;
    struct map_change change = {
        .number = next->number, .made_ms = next->made_ms, .cause = next->cause, .by = next->by};
    struct bytes file = blob_bytes(next->text);
    struct cluster *described = NULL;
    struct writer text = {0};
    char why[DETAIL_BYTES_MAX];
    if (next->described != now->described)
        described = cluster_parse((const char *)file.data, file.len, "the file", why, sizeof why);
    if (next->cause != MAP_ORDERED && next->cause != MAP_FAILOVER)
        snprintf(change.by.text, sizeof change.by.text, "%s", name(arg, next->driver));
    writer_raw(&text, restore.data, restore.len);
    if (next->cause == MAP_FAILOVER)
        loss_write_failover(&text, cluster, now, next);
    if (next->cause == MAP_LOST) {
        note_disks(arg, next, STORED_FULL_DISK, coordinator_hears_no_room, &text);
        note_disks(arg, next, "hung disk: ", coordinator_hears_hung_disk, &text);
    }
    cluster_changes(cluster, described, now, next, &text);
    change.text = writer_view(&text);
    struct blob *all = abandoned_history_add(cluster, described, now, next, change);
    writer_free(&text);
    cluster_free(described);
    return all;
}

static const struct cluster *cluster(void *arg)
{
    return ((struct coordinator_node *)arg)->cluster;
}

static const struct rollback *rollback(void *arg)
{
    const struct coordinator_node *n = arg;
    return coordinator_rollback(n->core, n->self->id);
}

/* ---- opening ---- */

static struct coordinator *core_new(struct coordinator_node *n, const struct node_start *start)
{
    const struct cluster *cluster = start->cluster;
    struct coordinator_config config = {.self = start->self->id,
                                        .incarnation = start->incarnation,
                                        .epoch = cluster->epoch,
                                        .set_hash = cluster->set_hash,
                                        .coordinators = cluster->coordinators,
                                        .retention_ms = cluster->retention_ms,
                                        .txid_skew_ms = cluster->txid_skew_ms,
                                        .clock_ahead_ms = cluster->clock_ahead_ms,
                                        .seed = start->seed};
    node_id participant[NODES_MAX];
    memcpy(config.coordinator, cluster->coordinator, sizeof config.coordinator);
    config.participants = participants_of(cluster, participant);
    config.participant = participant;
    config.databases = databases_of(cluster);
    config.services = services_of(cluster);
    config.places = n->places;
    config.decode = ops_decode;
    config.free_ops = ops_free;
    n->cluster = cluster;
    n->self = start->self;
    config.joins = start->self->replaced || start->self->added;
    n->ask = (struct coordinator_files){n,      plan,          describe,   name,     history,
                                        merges, are_neighbors, has_target, next_step};
    config.files = &n->ask;
    struct map *first = cluster_map(cluster);
    config.lease_ms = cluster->lease_ms;
    config.slow_replica_ms = cluster->slow_replica_ms;
    config.map = first;
    struct coordinator *core = coordinator_new(&config);
    map_free(first);
    return core;
}

static bool restore(void *arg, const struct record *record)
{
    struct coordinator_node *n = arg;
    return coordinator_restore(n->core, record);
}

struct epoch_check {
    const struct cluster *cluster;
    uint32_t undecided;
    bool foreign;   /* some are of another coordinator set */
    uint32_t epoch; /* theirs, if it is known */
};

static void check_epoch(void *arg, const struct coordinator_view *view)
{
    struct epoch_check *check = arg;
    if (view->outcome.kind != OUTCOME_NONE)
        return;
    check->undecided++;
    if (cluster_same_set(check->cluster, view->head.set_hash))
        return;
    check->foreign = true;
    if (view->head.epoch != 0)
        check->epoch = view->head.epoch;
}

static assent_status load(struct coordinator_node *n, const struct node_start *start)
{
    struct sqlite3 *db = log_store_db(start->store);
    const struct record watermark = {.kind = RECORD_WATERMARK, .ts = start->recovered.watermark};
    const struct record ceiling = {.kind = RECORD_CEILING, .ts = start->recovered.ceiling};
    uint64_t newest_ms;
    assent_status status = coordinator_store_newest_ms(n->store, db, &newest_ms);
    if (status != ASSENT_OK)
        return status;
    coordinator_restore(n->core, &watermark);
    coordinator_restore(n->core, &ceiling);
    coordinator_restored_until(n->core, newest_ms);
    return coordinator_store_each(n->store, db, restore, n);
}

static assent_status node_open(void *arg, const struct node_start *start, uint32_t *in_doubt,
                               char *why, size_t why_size)
{
    struct coordinator_node *n = arg;
    struct epoch_check check = {.cluster = start->cluster};
    n->core = core_new(n, start);
    assent_status status = load(n, start);
    if (status == ASSENT_STORAGE)
        snprintf(why, why_size,
                 "the database cannot be read: repair the disk and restart the node");
    else if (status != ASSENT_OK)
        snprintf(why, why_size,
                 "a record in the log is damaged; replace this node "
                 "(docs/guides/nodes.md), do not edit its database");
    if (status != ASSENT_OK)
        return status;
    coordinator_each(n->core, check_epoch, &check);
    if (check.foreign && coordinator_map(n->core)->described == 0) {
        snprintf(
            why, why_size,
            "%u transactions are not decided, some of epoch %u or another coordinator set, but "
            "the cluster file is of epoch %u: start all nodes with the old cluster file until "
            "they are decided",
            check.undecided, check.epoch, start->cluster->epoch);
        return ASSENT_CONFIG;
    }
    *in_doubt = check.undecided;
    return ASSENT_OK;
}

static void node_close(void *arg)
{
    struct coordinator_node *n = arg;
    coordinator_free(n->core);
    n->core = NULL;
}

static void start(void *arg, uint64_t now_us, uint64_t wall_ms, struct effects *effects)
{
    coordinator_start(((struct coordinator_node *)arg)->core, now_us, wall_ms, effects);
}

static void step(void *arg, const struct event *event, struct effects *effects)
{
    coordinator_step(((struct coordinator_node *)arg)->core, event, effects);
}

static void deny_order(void *arg, const struct event *e, const char *why, struct effects *effects)
{
    coordinator_deny_order(((struct coordinator_node *)arg)->core, e, why, effects);
}

static uint64_t deadline(void *arg)
{
    return coordinator_deadline(((struct coordinator_node *)arg)->core);
}

static void stop(void *arg)
{
    coordinator_stop(((struct coordinator_node *)arg)->core);
}

static bool idle(void *arg)
{
    struct coordinator_stats stats;
    coordinator_stats(((struct coordinator_node *)arg)->core, &stats);
    return stats.leading == 0 && stats.forgetting == 0;
}

/* Such a node counts as failed, but explains that itself. */
static bool is_quarantined(const struct coordinator_node *n, node_id node)
{
    return coordinator_rollback(n->core, node)->stage == ROLLBACK_QUARANTINED;
}

/* "silent.NODE MS" for each participant that is not heard. */
static void say_silent(const struct coordinator_node *n, uint64_t now_us, struct writer *text)
{
    char line[64];
    for (int i = 0; i < n->cluster->nodes; i++) {
        node_id id = n->cluster->node[i].id;
        uint64_t silent_us = n->cluster->node[i].role == ROLE_PARTICIPANT
                                 ? coordinator_silent_us(n->core, id, now_us)
                                 : 0;
        if (silent_us == 0 || is_quarantined(n, id))
            continue;
        int len = snprintf(line, sizeof line, "silent.%u %llu\n", (unsigned)id,
                           (unsigned long long)(silent_us / 1000));
        writer_raw(text, line, (size_t)len);
    }
}

/* "unleased.NODE 1" for each participant that keeps the map from changing. */
static void say_unleased(const struct coordinator_node *n, struct writer *text)
{
    const struct node_set unleased = coordinator_unleased(n->core);
    for (unsigned id = 1; id <= NODES_MAX; id++)
        if (node_set_has(&unleased, (node_id)id))
            writer_format(text, "unleased.%u 1\n", id);
}

/* "KIND.NODE MS" for each node that this coordinator cannot use. A participant that is simply not
 * heard has only its line "silent.NODE". */
static void say_troubles(const struct coordinator_node *n, uint64_t now_us, struct writer *text)
{
    static const char *const names[] = {
        [TROUBLE_UNHEARD] = "unheard",           [TROUBLE_UNANSWERED] = "unanswered",
        [TROUBLE_STALLED_DISK] = "stalled_disk", [TROUBLE_SLOW_DISK] = "slow_disk",
        [TROUBLE_SLOW_LINK] = "slow_link",       [TROUBLE_INTERRUPTED] = "interrupted",
        [TROUBLE_NO_ACCEPTOR] = "no_acceptor"};
    for (int i = 0; i < n->cluster->nodes; i++) {
        const struct cluster_node *node = &n->cluster->node[i];
        const struct node_trouble trouble = coordinator_trouble(n->core, node->id, now_us);
        if (coordinator_hears_no_room(n->core, node->id))
            writer_format(text, "full_disk.%u 1\n", (unsigned)node->id);
        if (coordinator_hears_handover(n->core, node->id, now_us))
            writer_format(text, "handover.%u 1\n", (unsigned)node->id);
        if (trouble.kind != TROUBLE_NONE && !is_quarantined(n, node->id) &&
            (trouble.kind != TROUBLE_UNHEARD || node->role == ROLE_COORDINATOR))
            writer_format(text, "%s.%u %u\n", names[trouble.kind], (unsigned)node->id,
                          trouble.delay_ms);
    }
}

static void say_abandoned(const struct coordinator_node *n, struct writer *text)
{
    struct bytes writes;
    if (abandoned_find(coordinator_map(n->core)->history, &writes))
        writer_format(text, "abandoned_writes %.*s\n", (int)writes.len, (const char *)writes.data);
}

static void say_change(struct coordinator_node *n, struct writer *text)
{
    const char *refusal = coordinator_step_refusal(n->core);
    writer_format(text, "change_pending %d\n", has_target(n, coordinator_map(n->core)));
    if (*refusal != '\0')
        writer_format(text, "change_refused %s\n", refusal);
}

static void status(void *arg, uint64_t now_us, struct writer *text)
{
    struct coordinator_stats s;
    char line[512];
    coordinator_stats(((struct coordinator_node *)arg)->core, &s);
    int n =
        snprintf(line, sizeof line,
                 "in_memory %u\nleading %u\nrecovering %u\nundecided %u\nunsettled %u\n"
                 "committed %llu\naborted %llu\nrecoveries %llu\nanswered %llu\n"
                 "watermark_ms %llu\nmap %u\nreplicas_away %u\nunaddressed %u\n",
                 s.in_memory, s.leading, s.recovering, s.undecided, s.unsettled,
                 (unsigned long long)s.committed, (unsigned long long)s.aborted,
                 (unsigned long long)s.recoveries, (unsigned long long)s.answered,
                 (unsigned long long)hlc_to_ms(s.watermark), s.map, s.replicas_away, s.unaddressed);
    writer_raw(text, line, (size_t)n);
    writer_format(text, "detours %llu\nvotes_asked %llu\n", (unsigned long long)s.detours,
                  (unsigned long long)s.votes_asked);
    if (rollback(arg)->stage != ROLLBACK_OVER) /* It listens to no other node. */
        return;
    refusals_status(coordinator_refusals(((struct coordinator_node *)arg)->core), "bottleneck",
                    now_us, text);
    say_abandoned(arg, text);
    say_change(arg, text);
    say_silent(arg, now_us, text);
    say_troubles(arg, now_us, text);
    say_unleased(arg, text);
}

static void durable(void *arg, const struct record *record)
{
    coordinator_store_durable(((struct coordinator_node *)arg)->store, record);
}

static assent_status lookup(void *arg, struct sqlite3 *db, const struct txid *txid, bool *found,
                            struct record *out)
{
    return coordinator_store_lookup(((struct coordinator_node *)arg)->store, db, txid, found, out);
}

struct node_role coordinator_node_role(struct coordinator_node *n)
{
    return (struct node_role){
        .role = ROLE_COORDINATOR,
        .program = "assent-coordinator",
        .summary = "Run a coordinator of an Assent cluster. A coordinator leads the transactions "
                   "of nearby clients, and stores the votes of all transactions.",
        .arg = n,
        .store_role = store_role,
        .open = node_open,
        .close = node_close,
        .start = start,
        .step = step,
        .deny_order = deny_order,
        .deadline = deadline,
        .stop = stop,
        .idle = idle,
        .status = status,
        .cluster = cluster,
        .rollback = rollback,
        .durable = durable,
        .lookup = lookup};
}
