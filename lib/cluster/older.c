#include "lib/cluster/older.h"

#include "lib/cluster/draft.h"
#include "lib/cluster/write.h"
#include "lib/protocol/map.h"
#include "lib/protocol/sql/candidate.h"

bool cluster_has_writes(const struct cluster *c)
{
    for (int i = 0; i < c->placements; i++)
        if (c->placement[i].has_writes)
            return true;
    return false;
}

const char *cluster_setting_beyond(const struct cluster *c, uint32_t understands)
{
    for (int i = 0; i < c->nodes && (understands & UNDERSTANDS_STANDBYS) == 0; i++)
        if (cluster_is_standby(&c->node[i]))
            return "standby-of";
    for (int i = 0; i < c->nodes && (understands & UNDERSTANDS_DRAINS) == 0; i++)
        if (c->node[i].database.has_drained)
            return "drained";
    for (int i = 0; i < c->nodes && (understands & UNDERSTANDS_GROUPS) == 0; i++)
        if (c->node[i].database.has_combine)
            return "combine";
    for (int i = 0; i < c->clients && (understands & UNDERSTANDS_CALL_RIGHTS) == 0; i++)
        for (int k = 0; k < c->client[i].grants; k++)
            if ((c->client[i].grant[k].rights & GRANTS_OF_CALLS) != 0)
                return grant_right_name(c->client[i].grant[k].rights & GRANTS_OF_CALLS);
    return (understands & UNDERSTANDS_MAJORITY) == 0 && cluster_has_writes(c) ? "writes" : NULL;
}

/* To such a client, a takeover looks like the replacement of the database's only participant. */
static void keep_only_owners(struct cluster *draft, const struct cluster *c, const struct map *m)
{
    for (const struct cluster_node *node = c->node; node < c->node + c->nodes; node++)
        if (map_candidate(m, node->id) != NULL ? map_is_standby(m, node->id)
                                               : cluster_is_standby(node))
            draft_remove_node(draft, node->id);
    for (struct cluster_node *node = draft->node; node < draft->node + draft->nodes; node++) {
        if (!cluster_is_standby(node))
            continue;
        for (struct cluster_node *to = draft->node; to < draft->node + draft->nodes; to++)
            for (int i = 0; i < to->routes; i++)
                if (strcmp(to->route[i].from, node->name) == 0)
                    memcpy(to->route[i].from, node->database.standby_of, sizeof node->name);
        memcpy(node->name, node->database.standby_of, sizeof node->name);
        *node->database.standby_of = '\0';
    }
}

static struct blob *older_text(const struct cluster *c, const struct map *m, uint32_t understands)
{
    struct cluster older;
    struct writer text = {0};
    draft_init(&older, c);
    if ((understands & UNDERSTANDS_STANDBYS) == 0)
        keep_only_owners(&older, c, m);
    for (int i = 0; i < older.placements && (understands & UNDERSTANDS_MAJORITY) == 0; i++)
        older.placement[i].majority = false;
    for (int i = 0; i < older.nodes && (understands & UNDERSTANDS_DRAINS) == 0; i++)
        older.node[i].database.drained = false;
    for (int i = 0; i < older.nodes && (understands & UNDERSTANDS_GROUPS) == 0; i++)
        older.node[i].database.combine = COMBINE_ON_REQUEST;
    for (int i = 0; i < c->clients && (understands & UNDERSTANDS_CALL_RIGHTS) == 0; i++)
        for (int k = 0; k < c->client[i].grants; k++) {
            const struct grant *g = &c->client[i].grant[k];
            draft_set_grant(&older.client[i], g->prefix, g->rights & ~GRANTS_OF_CALLS);
        }
    cluster_text(&older, &text);
    draft_free(&older);
    return writer_blob(&text);
}

struct blob *cluster_map_for_older(const struct cluster *active, struct bytes encoded,
                                   uint32_t understands)
{
    const bool majority = (understands & UNDERSTANDS_MAJORITY) != 0;
    const bool beyond = cluster_setting_beyond(active, understands) != NULL;
    const bool standbys = (understands & UNDERSTANDS_STANDBYS) != 0;
    struct map *m = beyond || !majority || !standbys ? map_decode(encoded) : NULL;
    struct blob *older = NULL;
    if (m == NULL)
        return NULL;
    const bool hides_candidates = !standbys && m->candidates > 0;
    if (hides_candidates) /* The client reads the file again only if this number changes. */
        m->described = map_roles_changed_at(m);
    const bool rewrites = m->described != 0 && beyond;
    if (rewrites) {
        blob_unref(m->text);
        m->text = older_text(active, m, understands);
    }
    if (hides_candidates)
        m->candidates = 0;
    if (rewrites || hides_candidates || (!majority && map_has_majority(m))) {
        for (int i = 0; i < m->placements && !majority; i++)
            m->placement[i].majority = (struct map_majority){0};
        older = map_encode(m, false);
    }
    map_free(m);
    return older;
}
