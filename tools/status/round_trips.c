#include "tools/status/round_trips.h"

#include <string.h>

#include "clients/c/admin.h"
#include "tools/status/node_status.h"

static void read_peers(struct round_trips *out, const struct cluster *cluster, int a,
                       const char *status)
{
    struct node_status_line line;
    uint64_t id, us;
    while (node_status_next(&status, "peer.", &line)) {
        if (!node_status_take_unsigned(&line.name, &id) || id > NODES_MAX ||
            !node_status_take_unsigned(&line.value, &us) || us == 0 || us > UINT32_MAX)
            continue;
        const struct cluster_node *peer = cluster_node(cluster, (node_id)id);
        if (peer == NULL)
            continue;
        const int b = peer->datacenter;
        if (out->us[a][b] == 0 || us < out->us[a][b])
            out->us[a][b] = out->us[b][a] = (uint32_t)us;
    }
}

void round_trips_measure(struct round_trips *out, const struct cluster *cluster,
                         const assent_node *nodes, size_t n)
{
    memset(out, 0, sizeof *out);
    for (size_t i = 0; i < n; i++) {
        const struct cluster_node *node = cluster_node_named(cluster, nodes[i].name);
        if (node != NULL && nodes[i].text[0] != '\0')
            read_peers(out, cluster, node->datacenter, admin_node_status(nodes, n, i));
    }
}
