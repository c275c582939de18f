#include "lib/cluster/older.h"

#include "lib/cluster/write.h"
#include "lib/protocol/map.h"

bool cluster_has_writes(const struct cluster *c)
{
    for (int i = 0; i < c->placements; i++)
        if (c->placement[i].has_writes)
            return true;
    return false;
}

const char *cluster_setting_beyond(const struct cluster *c, uint32_t understands)
{
    for (int i = 0; i < c->nodes && (understands & UNDERSTANDS_GROUPS) == 0; i++)
        if (c->node[i].database.has_combine)
            return "combine";
    return (understands & UNDERSTANDS_MAJORITY) == 0 && cluster_has_writes(c) ? "writes" : NULL;
}

static struct blob *older_text(const struct cluster *c, bool majority)
{
    const size_t size = (size_t)c->placements * sizeof *c->placement;
    const size_t nodes_size = (size_t)c->nodes * sizeof *c->node;
    struct cluster older = *c;
    struct writer text = {0};
    older.placement = memcpy(xmalloc(size), c->placement, size);
    older.node = memcpy(xmalloc(nodes_size), c->node, nodes_size);
    for (int i = 0; i < older.placements; i++)
        older.placement[i].majority &= majority;
    for (int i = 0; i < older.nodes; i++)
        older.node[i].database.combine = COMBINE_ON_REQUEST;
    cluster_text(&older, &text);
    free(older.placement);
    free(older.node);
    return writer_blob(&text);
}

struct blob *cluster_map_for_older(const struct cluster *active, struct bytes encoded,
                                   uint32_t understands)
{
    const bool majority = (understands & UNDERSTANDS_MAJORITY) != 0;
    const bool beyond = cluster_setting_beyond(active, understands) != NULL;
    struct map *m = beyond || !majority ? map_decode(encoded) : NULL;
    struct blob *older = NULL;
    if (m == NULL)
        return NULL;
    const bool rewrites = m->text != NULL && beyond;
    if (rewrites) {
        blob_unref(m->text);
        m->text = older_text(active, majority);
    }
    if (rewrites || (!majority && map_has_majority(m))) {
        for (int i = 0; i < m->placements && !majority; i++)
            m->placement[i].majority = (struct map_majority){0};
        older = map_encode(m, false);
    }
    map_free(m);
    return older;
}
