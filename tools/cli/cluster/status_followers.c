#include "tools/cli/cluster/status_followers.h"

#include "tools/common/show.h"
#include "tools/status/node_status.h"

/* What one says of all prefixes that it follows. */
struct said {
    uint64_t prefixes, far;
    uint64_t upto, behind_ms; /* of the one that is behind most */
    bool behind_known;
};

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

static bool hear(const struct view *view, const assent_node *node, struct said *out)
{
    *out = (struct said){0};
    if (!node->reachable || !node_status_number(node->text, "follows", &out->prefixes) ||
        is_only_standby(view, node->name))
        return false;
    node_status_number(node->text, "follows_far", &out->far);
    node_status_number(node->text, "follows_upto", &out->upto);
    out->behind_known = node_status_number(node->text, "follows_behind_ms", &out->behind_ms);
    return true;
}

void status_followers_print(const struct view *view, const assent_node *nodes, size_t n)
{
    char time[COMMAND_TIME_TEXT];
    struct said said;
    for (size_t i = 0; i < n; i++) {
        if (!hear(view, &nodes[i], &said))
            continue;
        printf("%s follows %llu prefix%s", nodes[i].name, (unsigned long long)said.prefixes,
               said.prefixes == 1 ? "" : "es");
        if (said.upto != 0)
            printf(", complete to %s", command_time_text(said.upto, time));
        if (said.behind_known)
            printf(", %.1f s behind", (double)said.behind_ms / 1000);
        if (said.far > 0)
            printf(", %llu not complete yet", (unsigned long long)said.far);
        printf("\n");
    }
}

json_t *status_followers_json(const struct view *view, const assent_node *nodes, size_t n)
{
    json_t *all = json_array();
    char time[COMMAND_TIME_TEXT];
    struct said said;
    for (size_t i = 0; i < n; i++) {
        if (!hear(view, &nodes[i], &said))
            continue;
        json_t *json = json_pack("{s:s, s:I, s:I}", "participant", nodes[i].name, "prefixes",
                                 (json_int_t)said.prefixes, "not_complete", (json_int_t)said.far);
        if (said.upto != 0)
            json_object_set_new(json, "complete_to",
                                json_string(command_time_text(said.upto, time)));
        if (said.behind_known)
            json_object_set_new(json, "behind_ms", json_integer((json_int_t)said.behind_ms));
        json_array_append_new(all, json);
    }
    return all;
}
