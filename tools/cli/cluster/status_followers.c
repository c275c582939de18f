#include "tools/cli/cluster/status_followers.h"

#include "tools/common/show.h"

/* A standby copies as a follower does, but status_majority.c reports it. */
static bool is_only_standby(const struct view *view, const char *name)
{
    const struct cluster_node *node = cluster_node_named(view->cluster, name);
    bool standby = false;
    for (int p = 0; node != NULL && p < view->map->placements; p++) {
        const struct map_replica *r = map_replica(view->map, p, node->id);
        if (r != NULL && !r->member && (r->follows || r->state == REPLICA_FOLLOWING))
            return false;
        standby |= r != NULL && r->member;
    }
    return standby;
}

/* The node's own count includes the prefixes of which it is a standby. */
static uint64_t prefixes_followed(const struct view *view, const struct node_state *node)
{
    uint64_t n = node->follows;
    for (int p = 0; n > 1 && p < view->map->placements; p++) {
        const struct map_replica *r = map_replica(view->map, p, node->id);
        n -= r != NULL && r->member && r->state == REPLICA_FOLLOWING;
    }
    return n;
}

void status_followers_print(const struct cluster_state *state)
{
    char time[COMMAND_TIME_TEXT];
    EACH_NODE (node, state) {
        if (!node->has.follows || is_only_standby(state->view, node->name))
            continue;
        const uint64_t prefixes = prefixes_followed(state->view, node);
        printf("%s follows %llu prefix%s", node->name, (unsigned long long)prefixes,
               prefixes == 1 ? "" : "es");
        if (node->follows_upto != 0)
            printf(", complete to %s", command_time_text(node->follows_upto, time));
        if (node->has.follows_behind_ms)
            printf(", %.1f s behind", (double)node->follows_behind_ms / 1000);
        if (node->follows_far > 0)
            printf(", %llu not complete yet", (unsigned long long)node->follows_far);
        printf("\n");
    }
}

json_t *status_followers_json(const struct cluster_state *state)
{
    json_t *all = json_array();
    char time[COMMAND_TIME_TEXT];
    EACH_NODE (node, state) {
        if (!node->has.follows || is_only_standby(state->view, node->name))
            continue;
        json_t *json = json_pack("{s:s, s:I, s:I}", "participant", node->name, "prefixes",
                                 (json_int_t)prefixes_followed(state->view, node), "not_complete",
                                 (json_int_t)node->follows_far);
        if (node->follows_upto != 0)
            json_object_set_new(json, "complete_to",
                                json_string(command_time_text(node->follows_upto, time)));
        if (node->has.follows_behind_ms)
            json_object_set_new(json, "behind_ms",
                                json_integer((json_int_t)node->follows_behind_ms));
        json_array_append_new(all, json);
    }
    return all;
}
