#include "tools/common/everywhere.h"

#include <stdlib.h>

#include "clients/c/admin.h"

#define TIMEOUT_MS 2000u

/* The first key with the prefix that this placement has: *out, or false. */
static bool first_key(const struct cluster *c, int placement, struct bytes prefix,
                      struct writer *out)
{
    struct key_range *part;
    struct bytes own = c->placement[placement].prefix;
    struct bytes from = bytes_compare(own, prefix) > 0 ? own : prefix;
    uint32_t n = cluster_part(c, placement, from, &part);
    bool found = n > 0 && bytes_has_prefix(part[0].key, prefix);
    out->len = 0;
    if (found)
        writer_raw(out, part[0].key.data, part[0].key.len);
    free(part);
    return found;
}

static bool some_key(const struct cluster *c, int placement, const struct everywhere *keys,
                     struct writer *out)
{
    bool found = keys->n == 0 && first_key(c, placement, bytes_of(NULL, 0), out);
    for (int k = 0; k < keys->n && !found; k++)
        found = first_key(c, placement, blob_bytes(keys->prefix[k]), out);
    return found;
}

bool everywhere_has(const struct cluster *c, const struct everywhere *keys, int placement)
{
    struct writer key = {0};
    bool has = some_key(c, placement, keys, &key);
    writer_free(&key);
    return has;
}

/* A key for which the participant can be asked: *out, or false if it holds none of these. */
static bool key_at(const struct view *view, node_id node, const struct everywhere *keys,
                   struct writer *out)
{
    for (int i = 0; i < view->map->placements; i++) {
        const struct map_replica *r = map_replica(view->map, i, node);
        if (r != NULL && (r->state == REPLICA_FULL || r->member) &&
            some_key(view->cluster, i, keys, out))
            return true;
    }
    return false;
}

typedef assent_status (*question)(assent *db, struct bytes key, const assent_read_options *options,
                                  assent_list **out);

static void ask_all(assent *db, const struct everywhere *keys, const assent_read_options *options,
                    question ask)
{
    const struct view *view = admin_view(db);
    struct writer key = {0};
    for (int i = 0; i < view->cluster->nodes; i++) {
        const struct cluster_node *node = &view->cluster->node[i];
        assent_read_options at = *options;
        assent_list *list = NULL;
        if (node->role != ROLE_PARTICIPANT || node_set_has(&keys->away, node->id) ||
            !key_at(view, node->id, keys, &key))
            continue;
        at.where = node->name;
        at.timeout_ms = TIMEOUT_MS;
        ask(db, writer_view(&key), &at, &list);
        assent_list_free(list);
    }
    writer_free(&key);
}

static assent_status read_key(assent *db, struct bytes key, const assent_read_options *options,
                              assent_list **out)
{
    return assent_get_with(db, key.data, key.len, options, out);
}

/* Timestamps that wrong clocks have left ahead stay in one millisecond until time catches up, but
 * each backup needs a millisecond of its own. */
static void leave_millisecond_if_ahead(assent *db)
{
    const uint64_t ms = hlc_to_ms(assent_now(db));
    if (ms <= admin_cluster_ms(db) + admin_view(db)->cluster->clock_ahead_ms)
        return;
    assent_session *session = assent_session_new(db);
    assent_session_saw(session, hlc_from_ms(ms + 1));
    assent_session_free(session);
}

void everywhere_read(assent *db, const struct everywhere *keys, const assent_read_options *options)
{
    ask_all(db, keys, options, read_key);
    if (options->level == ASSENT_EVENTUAL)
        leave_millisecond_if_ahead(db);
}

static assent_status remember(assent *db, struct bytes key, const assent_read_options *options,
                              assent_list **out)
{
    struct writer end = {0};
    writer_raw(&end, key.data, key.len);
    writer_u8(&end, 0);
    assent_status status = admin_changes(db, key, writer_view(&end), 0, options, out);
    writer_free(&end);
    return status;
}

void everywhere_remember(assent *db, const struct everywhere *keys)
{
    ask_all(db, keys, &(assent_read_options){.level = ASSENT_EVENTUAL}, remember);
}
