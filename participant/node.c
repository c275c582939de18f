#include "participant/node.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/cluster/files.h"
#include "lib/cluster/fingerprint.h"
#include "lib/daemon/recorder/recorder.h"
#include "lib/daemon/rights.h"
#include "lib/protocol/map.h"
#include "participant/core/core.h"
#include "participant/kv/resource.h"
#include "participant/kv/store.h"
#include "participant/core/record.h"
#include "lib/wire/ops_codec.h"

struct participant_node {
    bool roll_forced;
    node_id self;
    const struct cluster_node *started_as;
    const struct cluster *cluster; /* in force */
    struct cluster_files files;
    struct participant_files ask;
    struct kv_resource *resource;
    struct kv_store *kv;
    struct participant *core;
    struct sql_key database_key;
    struct participant_database database;
    struct recorder *recorder; /* It is NULL unless the core is running. */
};

struct participant_node *participant_node_new(void)
{
    struct participant_node *n = xcalloc(1, sizeof *n);
    n->kv = kv_store_new();
    return n;
}

void participant_node_free(struct participant_node *n)
{
    if (n == NULL)
        return;
    participant_free(n->core);
    kv_resource_free(n->resource);
    kv_store_free(n->kv);
    cluster_files_free(&n->files);
    free(n);
}

void participant_node_with_database(struct participant_node *n,
                                    struct participant_database database)
{
    n->database = database;
}

void *participant_node_database(const struct participant_node *n)
{
    return n->database.arg;
}

static struct store_role store_role(void *arg)
{
    return kv_store_role(((struct participant_node *)arg)->kv);
}

/* ---- the resource's questions to the cluster file ---- */

static bool allows(void *arg, const char *client, const struct op *op, char *why)
{
    const struct participant_node *n = arg;
    return rights_allow_operation(&(struct requester){n->cluster, n->started_as, client}, op, why);
}

static bool shows_locks(void *arg, const struct client_name *name)
{
    const struct participant_node *n = arg;
    return rights_disclose(&(struct requester){n->cluster, n->started_as, name->text},
                           DISCLOSE_LOCKED_KEYS, NULL);
}

/* Prefixes of the map are in the cluster file's order. */
static int index_of(const struct participant_node *n, const struct placement *placement)
{
    return (int)(placement - n->cluster->placement);
}

static int copy_replicas(const struct participant_node *n, const struct placement *placement,
                         struct map_replica *out)
{
    if (placement == NULL)
        return 0;
    const struct map_placement *p = &participant_map(n->core)->placement[index_of(n, placement)];
    memcpy(out, p->replica, (size_t)p->replicas * sizeof *out);
    return p->replicas;
}

static int replicas(void *arg, struct bytes key, struct map_replica *out)
{
    const struct participant_node *n = arg;
    return copy_replicas(n, cluster_place(n->cluster, key), out);
}

static int replicas_range(void *arg, struct bytes key, struct bytes end, struct map_replica *out)
{
    const struct participant_node *n = arg;
    return copy_replicas(n, cluster_place_range(n->cluster, key, end), out);
}

static const char *distrusts(void *arg, const struct map_replica *own, bool eventual)
{
    return participant_distrusts(((struct participant_node *)arg)->core, own, eventual);
}

static bool whole(void *arg, struct bytes key)
{
    const struct participant_node *n = arg;
    return participant_is_whole(n->core, index_of(n, cluster_place(n->cluster, key)));
}

static bool followed(void *arg, struct bytes key, struct followed *out)
{
    const struct participant_node *n = arg;
    return participant_follows(n->core, index_of(n, cluster_place(n->cluster, key)), out);
}

static int placement_of(void *arg, struct bytes key)
{
    const struct participant_node *n = arg;
    const struct placement *placement = cluster_place(n->cluster, key);
    return placement == NULL ? -1 : index_of(n, placement);
}

static const struct map_majority *majority(void *arg, struct bytes key, bool *serves)
{
    const struct participant *core = ((const struct participant_node *)arg)->core;
    const int i = participant_has_majority(core) ? placement_of(arg, key) : -1;
    const struct map_majority *m = i < 0 ? NULL : &participant_map(core)->placement[i].majority;
    if (m == NULL || (!m->active && !m->paused))
        return NULL;
    *serves = participant_serves(core, i);
    return m;
}

static struct blob *part(void *arg, int placement, struct bytes key)
{
    const struct participant_node *n = arg;
    struct key_range *range;
    uint32_t count = cluster_part(n->cluster, placement, key, &range);
    struct op *op = xcalloc((size_t)count + 1, sizeof *op);
    for (uint32_t i = 0; i < count; i++)
        op[i] = (struct op){.kind = OP_READ_RANGE, .key = range[i].key, .end = range[i].end};
    struct blob *ops = ops_encode(op, count);
    free(op);
    free(range);
    return ops;
}

static bool merges(void *arg, struct bytes key)
{
    const struct participant_node *n = arg;
    const struct placement *placement = cluster_place(n->cluster, key);
    return placement != NULL && placement->merge;
}

static int by_key(const void *a, const void *b)
{
    return bytes_compare(((const struct op *)a)->key, ((const struct op *)b)->key);
}

static bool is_merged(void *arg, int placement)
{
    return ((const struct participant_node *)arg)->cluster->placement[placement].merge;
}

static struct blob *merged_with(void *arg, node_id other)
{
    const struct participant_node *n = arg;
    const struct map *map = participant_map(n->core);
    struct key_range **all = xcalloc((size_t)n->cluster->placements, sizeof *all);
    struct op *op = NULL;
    uint32_t count = 0;
    for (int i = 0; i < n->cluster->placements; i++) {
        if (!n->cluster->placement[i].merge || map_replica(map, i, n->self) == NULL ||
            map_replica(map, i, other) == NULL)
            continue;
        uint32_t more = cluster_part(n->cluster, i, bytes_of(NULL, 0), &all[i]);
        op = xrealloc(op, (count + more + 1) * sizeof *op);
        for (uint32_t k = 0; k < more; k++)
            op[count++] =
                (struct op){.kind = OP_READ_RANGE, .key = all[i][k].key, .end = all[i][k].end};
    }
    if (count > 0)
        qsort(op, count, sizeof *op, by_key);
    struct blob *ops = count == 0 ? NULL : ops_encode(op, count);
    for (int i = 0; i < n->cluster->placements; i++)
        free(all[i]);
    free(all);
    free(op);
    return ops;
}

static bool described(void *arg)
{
    const struct participant_node *n = arg;
    return participant_map(n->core)->described != 0;
}

static bool lacks_map(void *arg, uint32_t number)
{
    const struct participant_node *n = arg;
    return participant_map(n->core)->number < number;
}

/* ---- waits ---- */

static void report_to(void *arg, struct recorder *recorder)
{
    ((struct participant_node *)arg)->recorder = recorder;
}

static void contended(void *arg, const struct lock_request *r, struct bytes key,
                      const struct lock_request *other)
{
    const struct participant_node *n = arg;
    if (n->recorder == NULL || r->reader)
        return;
    if (other != NULL)
        recorder_blocked(n->recorder, &r->txid, key, &other->txid);
    else
        recorder_stage(n->recorder, &r->txid, STAGE_QUEUE);
}

static void paused(void *arg, const struct txid *txid)
{
    const struct participant_node *n = arg;
    if (n->recorder != NULL)
        recorder_stage(n->recorder, txid, STAGE_TAKEOVER);
}

/* ---- a new cluster file ---- */

/* The one in this node's datacenter, or 0. */
static node_id near_coordinator(const struct cluster *cluster, const struct participant_node *n)
{
    const struct cluster_node *self = cluster_node(cluster, n->self);
    node_id near = 0;
    for (int i = 0; self != NULL && i < cluster->coordinators; i++)
        if (cluster_node(cluster, cluster->coordinator[i])->datacenter == self->datacenter)
            near = cluster->coordinator[i];
    return near;
}

static bool describe(void *arg, const struct map *map, struct participant_terms *terms, int *from,
                     char *why, size_t why_size)
{
    struct participant_node *n = arg;
    const struct cluster *before = n->cluster;
    const struct cluster *next =
        cluster_files_take(&n->files, blob_bytes(map->text), why, why_size);
    if (next == NULL)
        return false;
    cluster_origins(before, next, from);
    *terms = (struct participant_terms){.coordinators = next->coordinators,
                                        .coordinator = next->coordinator,
                                        .near_coordinator = near_coordinator(next, n),
                                        .members = cluster_roll(next, n->self, n->roll_forced),
                                        .in_doubt_timeout_ms = next->in_doubt_timeout_ms,
                                        .clock_ahead_ms = next->clock_ahead_ms,
                                        .retention_ms = next->retention_ms,
                                        .lease_ms = next->lease_ms,
                                        .txid_skew_ms = next->txid_skew_ms};
    n->cluster = next;
    return true;
}

static const struct cluster *cluster(void *arg)
{
    return ((struct participant_node *)arg)->cluster;
}

static const struct rollback *rollback(void *arg)
{
    return participant_rollback(((struct participant_node *)arg)->core);
}

/* ---- opening ---- */

static struct participant *core_new(struct participant_node *n, const struct node_start *start)
{
    const struct cluster *cluster = start->cluster;
    struct participant_config config = {.self = start->self->id,
                                        .incarnation = start->incarnation,
                                        .coordinators = cluster->coordinators,
                                        .in_doubt_timeout_ms = cluster->in_doubt_timeout_ms,
                                        .retention_ms = cluster->retention_ms,
                                        .clock_ahead_ms = cluster->clock_ahead_ms,
                                        .txid_skew_ms = cluster->txid_skew_ms,
                                        .seed = start->seed};
    struct kv_policy policy = {.arg = n,
                               .self = start->self->id,
                               .placement_hash = cluster->placement_hash,
                               .allows = allows,
                               .replicas = replicas,
                               .replicas_range = replicas_range,
                               .described = described,
                               .lacks_map = lacks_map,
                               .whole = whole,
                               .distrusts = distrusts,
                               .merges = merges,
                               .merged_with = merged_with,
                               .is_merged = is_merged,
                               .followed = followed,
                               .part = part,
                               .placement_of = placement_of,
                               .contended = contended,
                               .paused = paused,
                               .majority = majority};
    memcpy(config.coordinator, cluster->coordinator, sizeof config.coordinator);
    n->cluster = cluster;
    n->self = start->self->id;
    n->started_as = start->self;
    config.near_coordinator = near_coordinator(cluster, n);
    n->roll_forced = start->roll_forced;
    config.members = cluster_roll(cluster, n->self, n->roll_forced);
    n->database_key =
        sql_key_for(start->self->database.dialect, cluster_database_name(start->self));
    policy.database_key = n->database.restore == NULL ? NULL : n->database_key.text;
    n->resource = kv_resource_new(&policy);
    struct resource resource = kv_resource_ops(n->resource);
    struct map *first = cluster_map(cluster);
    config.lease_ms = cluster->lease_ms;
    config.map = first;
    config.has_database = n->database.restore != NULL;
    n->ask = (struct participant_files){n, describe, shows_locks};
    config.files = &n->ask;
    struct participant *core = participant_new(&config, &resource);
    map_free(first);
    return core;
}

struct restoring {
    struct participant_node *node;
    const struct cluster *cluster;
    uint32_t in_doubt;
    uint32_t foreign; /* epoch of a record of another coordinator set, 0: none */
    bool damaged;
};

static bool restore_record(struct participant_node *n, const struct record *record)
{
    if (n->database.restore == NULL)
        return participant_restore(n->core, record);
    return n->database.restore(n->database.arg, record) &&
           (record->kind == RECORD_DATABASE || participant_restore(n->core, record));
}

static void restore(void *arg, const struct record *prepared)
{
    struct restoring *r = arg;
    struct prepared_record p;
    r->in_doubt++;
    if (!prepared_record_decode(blob_bytes(prepared->body), &p) ||
        !restore_record(r->node, prepared)) {
        r->damaged = true;
        return;
    }
    if (!cluster_same_set(r->cluster, p.head.set_hash))
        r->foreign = p.head.epoch;
}

static bool restore_note(void *arg, const struct record *record)
{
    struct participant_node *n = arg;
    return restore_record(n, record);
}

static assent_status node_open(void *arg, const struct node_start *start, uint32_t *in_doubt,
                               char *why, size_t why_size)
{
    struct participant_node *n = arg;
    struct restoring r = {.node = n, .cluster = start->cluster};
    const struct store_node *found = &start->recovered;
    hlc_ts from = found->ceiling > found->newest ? found->ceiling : found->newest;
    uint64_t newest_ms = kv_store_newest_ms(n->kv, log_store_db(start->store));
    n->core = core_new(n, start);
    if (newest_ms == UINT64_MAX) {
        snprintf(why, why_size,
                 "the database cannot be read: repair the disk and restart the node");
        return ASSENT_STORAGE;
    }
    participant_restored(n->core, from, found->watermark, newest_ms);
    if (!kv_store_each_note(n->kv, restore_note, n))
        r.damaged = true;
    kv_store_each_prepared(n->kv, restore, &r);
    for (node_id node = 1; node <= NODES_MAX; node++)
        participant_merged(n->core, node, kv_store_merged(n->kv, node));
    *in_doubt = r.in_doubt;
    if (r.damaged) {
        snprintf(why, why_size,
                 "a prepared record is damaged; replace this node "
                 "(docs/guides/nodes.md), do not edit its database");
        return ASSENT_CORRUPT;
    }
    if (r.foreign != 0 && participant_map(n->core)->described == 0) {
        snprintf(
            why, why_size,
            "%u transactions are in doubt, some of epoch %u or another coordinator set, but the "
            "cluster file is of epoch %u: start all nodes with the old cluster file until they "
            "are decided",
            r.in_doubt, r.foreign, start->cluster->epoch);
        return ASSENT_CONFIG;
    }
    return ASSENT_OK;
}

static void node_close(void *arg)
{
    struct participant_node *n = arg;
    n->recorder = NULL;
    participant_free(n->core);
    n->core = NULL;
    kv_resource_free(n->resource);
    n->resource = NULL;
}

/* ---- the core ---- */

static void start(void *arg, uint64_t now_us, uint64_t wall_ms, struct effects *effects)
{
    participant_start(((struct participant_node *)arg)->core, now_us, wall_ms, effects);
}

static void step(void *arg, const struct event *event, struct effects *effects)
{
    participant_step(((struct participant_node *)arg)->core, event, effects);
}

static uint64_t deadline(void *arg)
{
    return participant_deadline(((struct participant_node *)arg)->core);
}

static void stop(void *arg)
{
    participant_stop(((struct participant_node *)arg)->core);
}

static bool idle(void *arg)
{
    struct participant_stats s;
    participant_stats(((struct participant_node *)arg)->core, 0, &s);
    return s.locking == 0 && s.preparing == 0 && s.deciding == 0;
}

/* "copying.PREFIX BYTES TOTAL" for each prefix that is copied: its number in the cluster file, what
 * has come, and about how much there will be, or 0; "no_donor.PREFIX 1" where nobody gives it. */
static void say_copies(const struct participant *core, struct writer *text)
{
    char line[96];
    uint64_t bytes, total;
    for (int i = 0; i < participant_map(core)->placements; i++) {
        if (!participant_copy(core, i, &bytes, &total))
            continue;
        int n = snprintf(line, sizeof line, "copying.%d %llu %llu\n", i, (unsigned long long)bytes,
                         (unsigned long long)total);
        writer_raw(text, line, (size_t)n);
        if (!participant_has_donor(core, i)) {
            n = snprintf(line, sizeof line, "no_donor.%d 1\n", i);
            writer_raw(text, line, (size_t)n);
        }
    }
}

#define INCOMPLETE_LISTED 32 /* The status has limited room. */

/* Of all prefixes that are followed here: how many, and of these not complete; how far the last one
 * is, and for how long at most it may lack what somebody was told. */
static void say_followed(const struct participant *core, uint64_t now_us, struct writer *text)
{
    uint32_t n = 0, far = 0;
    uint64_t upto = UINT64_MAX, fresh_us = UINT64_MAX;
    char line[160];
    for (int i = 0; i < participant_map(core)->placements; i++) {
        struct followed f;
        if (!participant_follows(core, i, &f))
            continue;
        n++;
        far += f.upto == 0;
        if (f.upto == 0 && far <= INCOMPLETE_LISTED)
            writer_format(text, "incomplete.%d 1\n", i);
        upto = f.upto != 0 && f.upto < upto ? f.upto : upto;
        fresh_us = f.upto != 0 && f.fresh_us < fresh_us ? f.fresh_us : fresh_us;
    }
    if (n == 0)
        return;
    int len = snprintf(line, sizeof line, "follows %u\nfollows_far %u\n", n, far);
    if (far < n)
        len += snprintf(line + len, sizeof line - (size_t)len, "follows_upto %llu\n",
                        (unsigned long long)upto);
    if (far < n && fresh_us != 0)
        len += snprintf(line + len, sizeof line - (size_t)len, "follows_behind_ms %llu\n",
                        (unsigned long long)((now_us - fresh_us) / 1000));
    writer_raw(text, line, (size_t)len);
}

/* The kept writes and the unacknowledged commits of all majority prefixes, and "taking_over.PREFIX
 * 1" for each prefix whose primary this participant is becoming. */
static void say_majority(const struct participant *core, uint64_t now_us, struct writer *text)
{
    struct majority_stats s;
    if (!participant_has_majority(core))
        return;
    participant_majority_stats(core, now_us, &s);
    writer_format(text,
                  "kept %u\nkept_bytes %llu\nkept_in_doubt %u\nkept_in_doubt_oldest_ms %llu\n"
                  "kept_refused %llu\nuncopied %u\ntakeovers %u\n",
                  s.kept, (unsigned long long)s.kept_bytes, s.kept_in_doubt,
                  (unsigned long long)(s.kept_in_doubt_oldest_us / 1000),
                  (unsigned long long)s.kept_refused, s.uncopied, s.takeovers);
    for (int i = 0; i < participant_map(core)->placements; i++)
        if (participant_is_taking_over(core, i))
            writer_format(text, "taking_over.%d 1\n", i);
}

/* "keeps.N TIMESTAMP CLIENT" for each snapshot that somebody keeps readable. */
static void say_pins(const struct participant *core, struct writer *text)
{
    char line[96];
    const struct pin *pin;
    int pins = participant_pins(core, &pin);
    for (int i = 0; i < pins; i++) {
        int n = snprintf(line, sizeof line, "keeps.%d %llu %s\n", i, (unsigned long long)pin[i].ts,
                         pin[i].client.text);
        writer_raw(text, line, (size_t)n);
    }
}

/* "master.NODE TIMESTAMP" */
static void say_master(void *arg, node_id node, hlc_ts settled)
{
    char line[64];
    int n = snprintf(line, sizeof line, "master.%u %llu\n", (unsigned)node,
                     (unsigned long long)settled);
    writer_raw(arg, line, (size_t)n);
}

/* A replica copies from the others: from those, too, that the cluster file names no more. */
static struct node_set partners(void *arg)
{
    const struct participant_node *n = arg;
    const struct participants members = cluster_roll(n->cluster, n->self, n->roll_forced);
    struct node_set all = map_sharers(participant_map(n->core), n->self);
    for (int i = 0; i < members.n; i++)
        node_set_add(&all, members.id[i]);
    return all;
}

static void status(void *arg, uint64_t now_us, struct writer *text)
{
    struct participant_node *n = arg;
    struct participant_stats s;
    char line[1024], txid[TXID_TEXT_BYTES];
    participant_stats(n->core, now_us, &s);
    int len = snprintf(
        line, sizeof line,
        "in_doubt %u\nin_doubt_oldest_ms %llu\nlocking %u\npreparing %u\ndeciding %u\n"
        "in_memory %u\nreads_waiting %u\nwatches %u\nchanges_kept %u\nlocks_held %u\nlocks_waiting "
        "%u\nprepared %llu\n"
        "refused %llu\ncommitted %llu\naborted %llu\none_phase %llu\ninquiries %llu\nreads %llu\n"
        "floor_ms %llu\ncopied_bytes %llu\ncopies_refused %u\n",
        s.in_doubt, (unsigned long long)(s.in_doubt_oldest_us / 1000), s.locking, s.preparing,
        s.deciding, s.in_memory, s.reads_waiting, s.watches, s.changes,
        kv_resource_locks_held(n->resource), kv_resource_locks_waiting(n->resource),
        (unsigned long long)s.prepared, (unsigned long long)s.refused,
        (unsigned long long)s.committed, (unsigned long long)s.aborted,
        (unsigned long long)s.one_phase, (unsigned long long)s.inquiries,
        (unsigned long long)s.reads, (unsigned long long)hlc_to_ms(s.floor),
        (unsigned long long)s.copied_bytes, s.copies_refused);
    writer_raw(text, line, (size_t)len);
    writer_format(text, "timestamps_ahead_ms %llu\n", (unsigned long long)s.timestamps_ahead_ms);
    writer_format(text, "forced %u\nmixed %u\n", s.forced, s.mixed);
    writer_format(text, "divergent_writes %llu\n",
                  (unsigned long long)kv_store_divergent_writes(n->kv));
    if (s.in_doubt_oldest_us > 0) {
        len = snprintf(line, sizeof line, "in_doubt_oldest %s\n",
                       txid_text(&s.in_doubt_oldest, txid));
        writer_raw(text, line, (size_t)len);
    }
    writer_format(text, "has_lease %d\n", s.has_lease);
    writer_format(text, "file_of_map %u\n", participant_map(n->core)->described);
    if (participant_map(n->core)->described == 0)
        writer_format(text, "first_placement %s\n", fingerprint_of_placement(n->cluster).text);
    writer_format(text, "coordinator_addresses %s\n", fingerprint_of_coordinators(n->cluster).text);
    say_copies(n->core, text);
    say_followed(n->core, now_us, text);
    say_majority(n->core, now_us, text);
    say_pins(n->core, text);
    participant_each_master(n->core, say_master, text);
    for (int i = 0; i < n->cluster->nodes; i++)
        if (participant_refuses_master(n->core, n->cluster->node[i].id))
            writer_format(text, "refused_master.%u 1\n", (unsigned)n->cluster->node[i].id);
}

/* ---- the storage thread ---- */

static void check(void *arg, struct sqlite3 *db, struct record *record, struct blob *ops,
                  struct node_verdict *out)
{
    struct participant_node *n = arg;
    struct kv_verdict verdict = {0};
    kv_store_check(n->kv, db, &record->txid, ops, &verdict);
    *out = (struct node_verdict){.status = verdict.status,
                                 .detail = verdict.detail,
                                 .results = verdict.results,
                                 .op = verdict.op};
    if (verdict.status == ASSENT_OK)
        prepared_record_add_results(record, verdict.results);
}

static void durable(void *arg, const struct record *record)
{
    kv_store_durable(((struct participant_node *)arg)->kv, record);
}

static void read_keys(void *arg, struct sqlite3 *db, const struct read_point *point,
                      struct blob *ops, struct node_verdict *out)
{
    struct kv_verdict verdict = {0};
    kv_store_read(((struct participant_node *)arg)->kv, db, point, ops, &verdict);
    *out =
        (struct node_verdict){verdict.status, verdict.detail, verdict.results, verdict.reached, 0};
}

static assent_status lookup(void *arg, struct sqlite3 *db, const struct txid *txid, bool *found,
                            struct record *out)
{
    return kv_store_outcome(((struct participant_node *)arg)->kv, db, txid, found, out);
}

struct node_role participant_node_role(struct participant_node *n)
{
    return (struct node_role){.role = ROLE_PARTICIPANT,
                              .program = "assent-participant",
                              .summary =
                                  "Run a participant of an Assent cluster. A participant stores "
                                  "keys, votes on transactions, and applies their outcomes.",
                              .arg = n,
                              .store_role = store_role,
                              .open = node_open,
                              .close = node_close,
                              .report_to = report_to,
                              .start = start,
                              .step = step,
                              .deadline = deadline,
                              .stop = stop,
                              .idle = idle,
                              .status = status,
                              .cluster = cluster,
                              .partners = partners,
                              .rollback = rollback,
                              .check = check,
                              .durable = durable,
                              .read = read_keys,
                              .lookup = lookup};
}

struct participant *participant_node_core(void *n)
{
    return ((struct participant_node *)n)->core;
}
