/* Opens a real participant and its database adapter from their log. */
#include <sys/param.h>

#include "participant/kv/resource.h"
#include "tests/sim/replacement/world.h"

#define BRANCH_MS 3000u

static const node_id coordinators[COORDINATORS] = {1, 2, 3};

static struct participant *core_of(void *arg)
{
    return ((struct node *)arg)->core;
}

static void core_step(void *arg, const struct event *e, struct effects *effects)
{
    participant_step(core_of(arg), e, effects);
}

static bool allows(void *arg, const char *client, const struct op *op, char *why)
{
    (void)arg, (void)client;
    *why = '\0';
    return op_is_for_database(op->kind) || op_is_write(op->kind);
}

static const char *name_of(void *arg, node_id node)
{
    return file_has(&((struct node *)arg)->file, node) ? "db" : NULL;
}

static void warn(void *arg, const char *event, const char *sentence)
{
    struct world *w = ((struct node *)arg)->w;
    sim_trace(arg, sentence);
    for (struct transfer *t = w->transfer; t < w->transfer + w->transfers; t++)
        t->ledger.listed |= strcmp(event, "database.left_prepared") == 0 &&
                            strstr(sentence, t->ledger.name.text) != NULL &&
                            (t->ledger.reused || strstr(sentence, "connection was lost") == NULL);
}

static bool describe(void *arg, const struct map *map, struct participant_terms *terms, int *from,
                     char *why, size_t why_size)
{
    struct node *n = arg;
    (void)why_size;
    *why = '\0';
    for (int i = 0; i < map->placements; i++)
        from[i] = -1;
    memcpy(&n->file, map->text->data, sizeof n->file);
    *terms = (struct participant_terms){.coordinators = COORDINATORS,
                                        .coordinator = coordinators,
                                        .in_doubt_timeout_ms = 1000,
                                        .clock_ahead_ms = 5000,
                                        .txid_skew_ms = SKEW_MS,
                                        .retention_ms = RETENTION_MS,
                                        .lease_ms = LEASE_MS};
    return true;
}

static hlc_ts newest_ts(const struct node *n, enum record_kind kind)
{
    const struct record *r = node_record(n, kind, NULL);
    return r == NULL ? 0 : r->ts;
}

static void restore(struct node *n, const struct record *r)
{
    const bool open = r->kind == RECORD_PREPARED &&
                      node_record(n, RECORD_COMMITTED, &r->txid) == NULL &&
                      node_record(n, RECORD_ABORTED, &r->txid) == NULL;
    bool good = true;
    if (open || (r->kind == RECORD_DATABASE && node_record(n, r->kind, &r->txid) == r))
        good = adapter_restore(n->adapter, r);
    if (open || r->kind == RECORD_LEASED || r->kind == RECORD_MAP_CHOSEN)
        good = good && participant_restore(n->core, r);
    require(n->w, good, "a record cannot be read");
}

void participant_open(struct node *n, struct effects *effects)
{
    struct world *w = n->w;
    const hlc_ts floor = newest_ts(n, RECORD_WATERMARK);
    n->participant_files = (struct participant_files){.arg = n, .describe = describe};
    n->resource = kv_resource_new(
        &(struct kv_policy){.arg = n, .self = n->id, .database_key = "db", .allows = allows});
    const struct resource resource = kv_resource_ops(n->resource);
    struct map *first = map_new(0);
    first->number = 1;
    struct cluster_node entries[SEATS];
    const struct cluster file = coordinator_file(&n->first_file, entries);
    standbys_first(&file, first);
    n->core =
        participant_new(&(struct participant_config){.self = n->id,
                                                     .incarnation = n->incarnation,
                                                     .coordinators = COORDINATORS,
                                                     .coordinator = {1, 2, 3},
                                                     .near_coordinator = n->id == SHOP ? 3 : 1,
                                                     .in_doubt_timeout_ms = 1000,
                                                     .retention_ms = RETENTION_MS,
                                                     .clock_ahead_ms = 5000,
                                                     .txid_skew_ms = SKEW_MS,
                                                     .changes_max = 16,
                                                     .has_database = true,
                                                     .lease_ms = LEASE_MS,
                                                     .map = first,
                                                     .files = &n->participant_files,
                                                     .seed = prng_u64(&w->prng)},
                        &resource);
    map_free(first);
    n->adapter = adapter_new(
        &(struct adapter_config){.self = n->id,
                                 .dialect = SQL_POSTGRESQL,
                                 .floor = floor,
                                 .txid_skew_ms = SKEW_MS,
                                 .connections = n->id == SHOP ? 0 : w->connections,
                                 .standby = n->id != SHOP && n->id != n->first_file.seat[0]},
        &(struct adapter_host){.arg = n,
                               .step = core_step,
                               .submit = w->peak != NULL ? peak_submit : server_submit,
                               .done = server_done,
                               .cut = server_cut,
                               .node_name = name_of,
                               .warn = warn,
                               .core = core_of});
    participant_restored(n->core, MAX(newest_ts(n, RECORD_CEILING), newest_ts(n, RECORD_COMMITTED)),
                         floor, wall_ms(w));
    for (size_t i = 0; i < n->records; i++)
        restore(n, &n->log[i]);
    participant_start(n->core, w->now_us, wall_ms(w), effects);
    adapter_start(n->adapter, BRANCH_MS, w->now_us, wall_ms(w), effects);
}

struct record participant_look_up(const struct node *n, const struct txid *txid)
{
    static const enum record_kind kinds[] = {RECORD_COMMITTED, RECORD_APPLIED, RECORD_ABORTED};
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        const struct record *r = node_record(n, kinds[i], txid);
        if (r != NULL)
            return (struct record){r->kind == RECORD_ABORTED ? r->kind : RECORD_COMMITTED, *txid,
                                   r->ts, blob_ref(r->body)};
    }
    return (struct record){0};
}
