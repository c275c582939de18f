#include "tools/status/impairment_text.h"

#include <inttypes.h>
#include <stdlib.h>

#include "lib/cluster/write.h"

const char *impairment_cause_name(enum impairment_cause cause)
{
    static const char *const names[IMPAIRMENT_CAUSES] = {
        [IMPAIRMENT_NONE] = "none",           [IMPAIRMENT_HUNG_DISK] = "hung_disk",
        [IMPAIRMENT_SLOW_DISK] = "slow_disk", [IMPAIRMENT_CUT_LINK] = "cut_link",
        [IMPAIRMENT_SLOW_LINK] = "slow_link", [IMPAIRMENT_PAUSES] = "pauses",
        [IMPAIRMENT_FULL_DISK] = "full_disk"};
    return names[cause];
}

const char *replica_fate_name(enum replica_fate fate)
{
    static const char *const names[FATES] = {[FATE_DROPPED] = "dropped",
                                             [FATE_TOO_FEW_REPLICAS] = "kept_too_few_replicas",
                                             [FATE_DROPPING_OFF] = "kept_by_setting",
                                             [FATE_NOT_YET_DROPPED] = "kept_for_now"};
    return names[fate];
}

static const char *datacenter_of(const struct view *view, node_id node)
{
    return view->cluster->datacenter[cluster_node(view->cluster, node)->datacenter];
}

/* ---- what is wrong ---- */

static void put_link(struct writer *w, const struct view *view, const struct impairment *it)
{
    const char *node = view_node_name(view, it->node);
    const char *observer = view_node_name(view, it->observer);
    const char *near = datacenter_of(view, it->observer), *far = datacenter_of(view, it->node);
    if (near == far)
        writer_format(w, "a link within %s", near);
    else
        writer_format(w, "the link between %s and %s", near, far);
    if (it->cause == IMPAIRMENT_CUT_LINK)
        writer_format(w,
                      " is cut: %s has had no contact with %s for %" PRIu64
                      " s, although both are running.",
                      observer, node, it->ms / 1000);
    else
        writer_format(w,
                      " is slow or unstable: messages between %s and %s are %" PRIu64 " ms late.",
                      observer, node, it->ms);
}

static void put_node(struct writer *w, const struct view *view, const struct impairment *it)
{
    const char *node = view_node_name(view, it->node);
    if (it->cause == IMPAIRMENT_HUNG_DISK)
        writer_format(w, "the disk of %s hangs: it has completed no write for %.1f s.", node,
                      (double)it->ms / 1000);
    else if (it->cause == IMPAIRMENT_FULL_DISK)
        writer_format(w, "the disk of %s is full.", node);
    else if (it->cause == IMPAIRMENT_SLOW_DISK)
        writer_format(w, "the disk of %s is slow: a recent write took %" PRIu64 " ms.", node,
                      it->ms);
    else if (it->cause == IMPAIRMENT_CUT_LINK)
        writer_format(w,
                      "%s is cut off: it runs, but has had no two-way contact with a majority of "
                      "the coordinators for %" PRIu64 " s.",
                      node, it->ms / 1000);
    else if (it->cause == IMPAIRMENT_SLOW_LINK)
        writer_format(w,
                      "the links of %s are slow or unstable: its messages to a majority of the "
                      "coordinators are up to %" PRIu64 " ms late.",
                      node, it->ms);
    else
        writer_format(w, "%s stops responding repeatedly, most recently for %" PRIu64 " ms.", node,
                      it->ms);
}

/* ---- what the cluster has done ---- */

static void put_fate(struct writer *w, const struct view *view, const struct impairment *it,
                     enum replica_fate fate)
{
    static const struct {
        const char *verb, *reason;
    } words[FATES] = {
        [FATE_DROPPED] = {"has dropped", ""},
        [FATE_TOO_FEW_REPLICAS] = {"cannot drop", " because too few replicas would remain"},
        [FATE_DROPPING_OFF] = {"does not drop", " because times.slow-replica is off"},
        [FATE_NOT_YET_DROPPED] = {"has not yet dropped", ""},
    };
    int more = it->fate[fate].prefixes - 1;
    writer_format(w, " Assent %s %s from prefix %s", words[fate].verb,
                  view_node_name(view, it->fate[fate].node),
                  cluster_word_prefix(view->cluster->placement[it->fate[fate].first].prefix).text);
    if (more > 0)
        writer_format(w, " and %d more", more);
    writer_format(w, "%s, so writes to those keys %s.", words[fate].reason,
                  fate == FATE_DROPPED               ? "use the other replicas"
                  : impairment_is_failure(it->cause) ? "wait or fail"
                                                     : "are slow");
}

static void put_response(struct writer *w, const struct view *view, const struct impairment *it)
{
    bool link = it->observer != 0;
    bool coordinator = !link && cluster_node(view->cluster, it->node)->role == ROLE_COORDINATOR;
    if (coordinator && it->fate[FATE_DROPPED].prefixes > 0)
        writer_format(
            w, " %s is healthy, but its votes would take a detour through another datacenter.",
            view_node_name(view, it->fate[FATE_DROPPED].node));
    for (enum replica_fate fate = 0; fate < FATES; fate++)
        if (it->fate[fate].prefixes > 0)
            put_fate(w, view, it, fate);
    if (it->redirects)
        writer_format(w, link ? " Assent sends the affected clients to a coordinator that reaches "
                                "both ends."
                              : " Assent sends clients to another coordinator.");
    if (it->avoids)
        writer_format(w, link ? " Votes go to acceptors that avoid this link."
                              : " Votes go to the other coordinators.");
    if (it->redirects || it->avoids)
        return;
    if (link)
        writer_format(w, " No healthy coordinator is known to reach both ends.");
    else if (coordinator)
        writer_format(w, " Assent cannot avoid it because too few healthy coordinators remain.");
}

/* ---- the whole ---- */

static const char *remedy_of(enum impairment_cause cause)
{
    static const char *const remedies[IMPAIRMENT_CAUSES] = {
        [IMPAIRMENT_HUNG_DISK] = "Check the disk and the kernel log on that machine",
        [IMPAIRMENT_FULL_DISK] = "Free some space, but delete nothing in its data directory",
        [IMPAIRMENT_SLOW_DISK] = "Check the disk for errors and for load from other programs",
        [IMPAIRMENT_CUT_LINK] = "Check routes and firewalls in both directions, and look for "
                                "peer.unreachable and peer.refused in the nodes' logs",
        [IMPAIRMENT_SLOW_LINK] = "Check the network for congestion and packet loss",
        [IMPAIRMENT_PAUSES] = "Check that machine for CPU starvation, swapping and an unstable "
                              "network connection"};
    return remedies[cause];
}

char *impairment_text(const struct view *view, const struct impairment *it)
{
    struct writer w = {0};
    (it->observer != 0 ? put_link : put_node)(&w, view, it);
    put_response(&w, view, it);
    writer_format(&w, " %s.", remedy_of(it->cause));
    writer_u8(&w, 0);
    char *text = xstrdup((const char *)w.data);
    writer_free(&w);
    return text;
}

static json_t *actions_json(const struct impairment *it)
{
    json_t *actions = json_array();
    for (enum replica_fate fate = 0; fate < FATES; fate++)
        if (it->fate[fate].prefixes > 0)
            json_array_append_new(actions, json_string(replica_fate_name(fate)));
    if (it->redirects)
        json_array_append_new(actions, json_string("clients_redirected"));
    if (it->avoids)
        json_array_append_new(actions, json_string("acceptor_avoided"));
    return actions;
}

json_t *impairments_json(const struct view *view, const struct impairments *all)
{
    json_t *array = json_array();
    for (const struct impairment *it = all->item; it != NULL && it < all->item + all->n; it++) {
        char *text = impairment_text(view, it);
        json_t *nodes = json_array();
        for (int i = 0; i < view->cluster->nodes; i++)
            if (node_set_has(&it->ends, view->cluster->node[i].id))
                json_array_append_new(nodes, json_string(view->cluster->node[i].name));
        json_t *json = json_pack("{s:s, s:o, s:I, s:o, s:s}", "cause",
                                 impairment_cause_name(it->cause), "nodes", nodes, "ms",
                                 (json_int_t)it->ms, "actions", actions_json(it), "text", text);
        if (it->observer == 0)
            json_object_set_new(json, "node", json_string(view_node_name(view, it->node)));
        else
            json_object_set_new(json, "datacenters",
                                json_pack("[s, s]", datacenter_of(view, it->observer),
                                          datacenter_of(view, it->node)));
        json_array_append_new(array, json);
        free(text);
    }
    return array;
}
