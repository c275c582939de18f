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

static struct blob *text_without_writes(const struct cluster *c)
{
    const size_t size = (size_t)c->placements * sizeof *c->placement;
    struct cluster older = *c;
    struct writer text = {0};
    older.placement = memcpy(xmalloc(size), c->placement, size);
    for (int i = 0; i < older.placements; i++)
        older.placement[i].majority = false;
    cluster_text(&older, &text);
    free(older.placement);
    return writer_blob(&text);
}

struct blob *cluster_map_for_older(const struct cluster *active, struct bytes encoded)
{
    struct map *m = map_decode(encoded);
    struct blob *older = NULL;
    if (m == NULL)
        return NULL;
    const bool rewrites = m->text != NULL && cluster_has_writes(active);
    if (rewrites) {
        blob_unref(m->text);
        m->text = text_without_writes(active);
    }
    if (rewrites || map_has_majority(m)) {
        for (int i = 0; i < m->placements; i++)
            m->placement[i].majority = (struct map_majority){0};
        older = map_encode(m, false);
    }
    map_free(m);
    return older;
}
