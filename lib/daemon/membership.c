#include "lib/daemon/membership.h"

#include "lib/system/log.h"

#define PROBE_S 4u /* Coordinators redial their members several times within this period. */

void membership_refused(struct membership *m, node_id node, enum connect_cause cause)
{
    node_set_put(&m->refusers, node, cause == CONNECT_DISOWNED);
}

void membership_check(struct membership *m, struct transport *t, const struct cluster *cluster,
                      node_id self)
{
    const char *refuser = NULL;
    int present = 0;
    for (int i = 0; i < cluster->coordinators; i++) {
        const node_id node = cluster->coordinator[i];
        const bool connected = transport_peer(t, node) != NULL;
        present += connected || node == self;
        if (connected)
            node_set_drop(&m->refusers, node);
        if (node_set_has(&m->refusers, node))
            refuser = cluster_node(cluster, node)->name;
    }
    const bool alone = present <= cluster->coordinators / 2;
    m->admitted |= !alone;
    m->alone_s = alone && m->admitted ? m->alone_s + 1 : 0;
    const bool disowned = m->alone_s >= PROBE_S && refuser != NULL;
    if (disowned && !m->disowned)
        LOG(LOGGER_WARN, "daemon.not_a_member",
            "a coordinator's cluster file does not list this node with its key: the node was "
            "removed or replaced, or has not been added yet",
            LOG_TEXT("peer", refuser));
    m->disowned = disowned;
    if (m->alone_s == 0 || m->alone_s % PROBE_S != 0)
        return;
    for (int i = 0; i < cluster->coordinators; i++)
        if (cluster->coordinator[i] != self)
            transport_probe(t, cluster->coordinator[i]);
}
