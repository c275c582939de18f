#include "tools/cli/cluster/apply_modes.h"

#include "lib/cluster/write.h"
#include "tools/status/impairments.h"
#include "tools/status/majority_text.h"

#define PREFIXES_NAMED 5

void apply_modes_print(const struct view *now, const struct cluster *next, const struct map *plan)
{
    int n = 0;
    for (int p = 0; p < plan->placements; p++) {
        const struct placement *is = &next->placement[p];
        const struct placement *was = cluster_place(now->cluster, is->prefix);
        const struct map_replica *primary = map_primary(&plan->placement[p]);
        const bool converts = is->majority != (primary != NULL);
        const bool moves = is->majority && primary != NULL && primary->node != is->ranked[0] &&
                           was->ranked[0] != is->ranked[0];
        if (!(converts || moves) || n++ >= PREFIXES_NAMED)
            continue;
        printf("  %s pauses briefly while ", cluster_word_prefix(is->prefix).text);
        if (!is->majority)
            printf("its standbys become full replicas\n");
        else if (moves)
            printf("%s hands over to %s\n", view_node_name(now, primary->node),
                   cluster_node(next, is->ranked[0])->name);
        else
            printf("%s becomes its primary, and will then serve all of its strong reads\n",
                   cluster_node(next, is->ranked[0])->name);
    }
    if (n > PREFIXES_NAMED)
        printf("  %d more prefix%s briefly\n", n - PREFIXES_NAMED,
               n - PREFIXES_NAMED == 1 ? " pauses" : "es pause");
}

struct progress {
    const struct apply_wait *w;
    struct majority_nodes nodes;
    struct node_set unfit; /* The coordinators make none of these nodes a primary. */
};

static bool has_lost_participant(const struct progress *at, const struct placement *p)
{
    for (int i = 0; i < p->replicas; i++)
        if (node_set_has(&at->nodes.lost, p->replica[i]))
            return true;
    return false;
}

/* Returns the change to wait for. A conversion that a lost participant blocks, and the return to
 * the preferred primary, are waited for only if this command may have asked for them. */
static enum majority_change pending_change(const struct progress *at, int placement)
{
    const struct placement *is = &at->nodes.view->cluster->placement[placement];
    const struct placement *was = cluster_place(at->w->before, is->prefix);
    const bool same_mode = was != NULL && was->majority && bytes_equal(was->prefix, is->prefix);
    struct majority_state state;
    if (!majority_state_of(&at->nodes, placement, &state))
        return MAJORITY_STEADY;
    if (state.change == MAJORITY_STARTING && same_mode && !at->w->resumes &&
        has_lost_participant(at, is))
        return MAJORITY_STEADY;
    if (!map_mode_is_reached(&at->nodes.view->map->placement[placement]))
        return state.change;
    if (state.health == MAJORITY_LOST)
        return MAJORITY_STEADY;
    const bool asked = at->w->resumes || !same_mode || was->ranked[0] != state.preferred;
    if (state.change == MAJORITY_STEADY && state.primary != state.preferred && asked &&
        !node_set_has(&at->unfit, state.preferred))
        return MAJORITY_HANDOVER;
    return state.change;
}

struct apply_modes apply_modes_pending(const struct apply_wait *w,
                                       const struct cluster_state *state)
{
    const struct view *view = state->view;
    struct apply_modes modes = {0};
    struct progress at = {.w = w};
    int len = 0;
    if (!map_has_majority(view->map))
        return modes;
    majority_nodes_init(&at.nodes, state);
    at.unfit = at.nodes.lost;
    struct impairments impairments = impairments_find(state);
    for (size_t i = 0; i < impairments.n && !w->patient; i++)
        node_set_join(&at.unfit, &impairments.item[i].ends);
    impairments_free(&impairments);
    for (int p = 0; p < view->map->placements; p++) {
        const enum majority_change change = pending_change(&at, p);
        if (change != MAJORITY_STEADY && modes.pending++ == 0)
            len = snprintf(modes.text, sizeof modes.text, "%s: %s",
                           cluster_word_prefix(view->cluster->placement[p].prefix).text,
                           majority_change_text(change));
    }
    if (modes.pending > 1)
        snprintf(modes.text + len, sizeof modes.text - (size_t)len, " (and %d more)",
                 modes.pending - 1);
    return modes;
}
