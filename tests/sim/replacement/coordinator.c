/* Opens a real coordinator from its log, and stands in for its cluster files and its tables. */
#include <sys/param.h>

#include "coordinator/core/record.h"
#include "coordinator/name_table.h"
#include "lib/wire/ops_codec.h"
#include "tests/sim/replacement/world.h"

static const node_id coordinators[COORDINATORS] = {1, 2, 3};

static struct node_set databases_of(const struct file *file)
{
    struct node_set databases = {0};
    node_set_add(&databases, SHOP);
    for (int i = 0; i < SEATS && file->seat[i] != 0; i++)
        node_set_add(&databases, file->seat[i]);
    return databases;
}

/* A COMMIT cannot wait in a queue for longer than this. */
static uint32_t skew_ms(const struct world *w)
{
    return w->peak != NULL ? RETENTION_MS / 2 : SKEW_MS;
}

static int participants_of(const struct file *file)
{
    return 2 + (file->seat[1] != 0) + (file->seat[2] != 0);
}

struct cluster coordinator_file(const struct file *file, struct cluster_node entries[SEATS])
{
    struct cluster c = {.node = entries};
    for (node_id id = FIRST_OWNER; id < NODES; id++) {
        const uint8_t *seat = memchr(file->seat, id, SEATS);
        if (seat == NULL)
            continue;
        entries[c.nodes++] =
            (struct cluster_node){.id = id,
                                  .name = {(char)('a' + (seat - file->seat))},
                                  .database = {.dialect = SQL_POSTGRESQL,
                                               .standby_of = {seat == file->seat ? '\0' : 'a'}}};
    }
    return c;
}

node_id coordinator_owner(const struct node *n)
{
    return map_owner(coordinator_map(n->coordinator), n->file.seat[0]);
}

static struct map *plan(void *arg, const struct map *now, struct bytes text, assent_status *status,
                        char *why, size_t why_size)
{
    const struct node *n = arg;
    struct map *m = map_copy(now);
    struct file next;
    *status = ASSENT_OK;
    *why = '\0';
    memcpy(&next, text.data, sizeof next);
    blob_unref(m->text);
    m->text = NULL;
    struct cluster_node entries[2][SEATS];
    const struct cluster before = coordinator_file(&n->file, entries[0]),
                         after = coordinator_file(&next, entries[1]);
    m->candidates = 0;
    require(n->w, standbys_plan(&before, now, &after, m, why, why_size), "a file is refused");
    for (node_id id = 1; id <= COORDINATORS; id++)
        if (next.generation[id] != n->file.generation[id])
            map_bear(m, id, now->number + 1, 0);
    return m;
}

static bool describe(void *arg, struct coordinator *c, const struct map *map, char *why,
                     size_t why_size)
{
    struct node *n = arg;
    (void)why_size;
    *why = '\0';
    memcpy(&n->file, map->text->data, sizeof n->file);
    coordinator_members(
        c, &(struct coordinator_members){
               .self = n->file.generation[n->id] == n->generation,
               .coordinators = COORDINATORS,
               .coordinator = coordinators,
               .participants = participants_of(&n->file),
               .participant = (node_id[]){SHOP, n->file.seat[0], n->file.seat[1], n->file.seat[2]},
               .databases = databases_of(&n->file),
               .txid_skew_ms = skew_ms(n->w),
               .clock_ahead_ms = 5000,
               .retention_ms = RETENTION_MS,
               .lease_ms = LEASE_MS});
    return true;
}

static const char *name(void *arg, node_id node)
{
    (void)arg;
    (void)node;
    return "node";
}

static struct blob *history(void *arg, const struct map *now, const struct map *next,
                            struct bytes restore)
{
    struct world *w = ((struct node *)arg)->w;
    return w->ids == NULL ? NULL : keys_history(w, now, next, restore.len > 0);
}

static bool is_current(const struct node *n, const struct record *r)
{
    if (r->kind == RECORD_ACCEPT || r->kind == RECORD_PROMISE) {
        for (const struct record *later = r + 1; later < n->log + n->records; later++)
            if (later->kind == RECORD_FINISHED && txid_equal(&later->txid, &r->txid))
                return false;
        return true;
    }
    return r->kind != RECORD_FINISHED && node_record(n, r->kind, &r->txid) == r;
}

void coordinator_open(struct node *n, struct effects *effects)
{
    struct world *w = n->w;
    uint64_t newest_ms = 0;
    n->coordinator_files = (struct coordinator_files){
        .arg = n, .plan = plan, .describe = describe, .name = name, .history = history};
    n->coordinator = coordinator_new(&(struct coordinator_config){
        .self = n->id,
        .incarnation = n->incarnation,
        .epoch = 1,
        .coordinators = COORDINATORS,
        .coordinator = {1, 2, 3},
        .participants = participants_of(&n->file),
        .participant = (node_id[]){SHOP, n->file.seat[0], n->file.seat[1], n->file.seat[2]},
        .databases = databases_of(&n->file),
        .retention_ms = RETENTION_MS,
        .txid_skew_ms = skew_ms(n->w),
        .clock_ahead_ms = 5000,
        .lease_ms = LEASE_MS,
        .decode = ops_decode,
        .free_ops = ops_free,
        .joins = n->generation > 0,
        .files = &n->coordinator_files,
        .seed = prng_u64(&w->prng)});
    for (const struct record *r = n->log; r != NULL && r < n->log + n->records; r++) {
        if (r->kind >= RECORD_ACCEPT && r->kind <= RECORD_FINISHED)
            newest_ms = MAX(newest_ms, txid_ms(&r->txid));
        if (is_current(n, r))
            require(w, coordinator_restore(n->coordinator, r), "a record cannot be read");
    }
    coordinator_restored_until(n->coordinator, newest_ms);
    coordinator_start(n->coordinator, w->now_us, wall_ms(w), effects);
}

struct record coordinator_look_up(const struct node *n, const struct txid *txid)
{
    const struct record *watermark = node_record(n, RECORD_WATERMARK, NULL);
    const struct record *finished = node_record(n, RECORD_FINISHED, txid);
    struct record found = {.txid = *txid};
    if (finished != NULL && (watermark == NULL || txid_ms(txid) >= hlc_to_ms(watermark->ts))) {
        blob_ref(finished->body);
        return *finished;
    }
    for (size_t i = 0; i < n->records && txid_route(txid) != 0; i++)
        if (n->log[i].kind == RECORD_NAMES)
            name_table_search(&n->log[i], txid, &found.body);
    found.kind = found.body == NULL ? 0 : RECORD_NAMES;
    return found;
}
